//! `blocked-consumer`: an open transaction keeps a consumer from reading.

use foldhash::fast::RandomState;
use indexmap::IndexMap;
use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_protocol::protocol::ApiKey;

use crate::bounded::{Recent, Table};
use crate::exchange::Exchange;
use crate::findings::evidence::Cited;
use crate::findings::finding::Findings;
use crate::findings::info::{Area, Info, Severity, Threshold};
use crate::findings::{Detector, Interest};
use crate::model::Models;
use crate::observation::{Client, Field, Observation, Place, Symbol};

static INFO: Info = Info {
    name: "blocked-consumer",
    severity: Severity::Warning,
    area: Area::Fetching,
    title: "An open transaction blocks a consumer",
    why: "A consumer that only reads committed records stops at the first record of the oldest open transaction. It \
          gets nothing after that, not even from other producers, and no error.",
    remedy: "Find the transaction with kafka-transactions.sh describe-producers or find-hanging, and end it: start its \
             producer again, or use abort. A lower transaction.timeout.ms of the producer ends it sooner.",
    source: "https://cwiki.apache.org/confluence/display/KAFKA/KIP-664%3A+Provide+tooling+to+detect+and+abort+hanging+\
             transactions",
    thresholds: &[&SECONDS],
};

static SECONDS: Threshold = Threshold {
    name: "blocked-consumer.seconds",
    default: 10,
    about: "time for which the last stable offset stands still",
};

#[derive(Debug, Default)]
pub(super) struct BlockedConsumer {
    /// The current block and the longest earlier one, by connection.
    cases: Table<(u64, Place), [Option<Block>; 2]>,
    /// The last response on each connection. Those of a session leave out partitions without news.
    answered: Recent<u64, Time>,
}

#[derive(Debug)]
struct Block {
    client: Client,
    cited: Cited,
    stable: i64,
    watermark: i64,
}

impl<'p> Detector<'p> for BlockedConsumer {
    fn info(&self) -> &'static Info {
        &INFO
    }

    fn interest(&self) -> Interest {
        Interest::Apis(&[ApiKey::FETCH])
    }

    fn exchange(&mut self, exchange: &Exchange<Observation<'p>>, models: &Models) {
        let Some((request, response)) = exchange.request().zip(exchange.response()) else { return };
        if request.top().int(Field::IsolationLevel) != Some(1) || request.is_replication {
            return;
        }
        self.answered.insert(response.connection, response.time);
        for (row, stable) in response.rows_with(Field::LastStableOffset) {
            let Some((place, watermark)) = row.place().zip(row.int(Field::HighWatermark)) else { continue };
            let offset = models.partitions.fetch_offset(response.connection, place);
            let is_blocked =
                (0..watermark).contains(&stable.int()) && offset.is_none_or(|offset| offset >= stable.int());
            let key = (response.connection, place);
            let Some([current, longest]) = (if is_blocked { self.cases.entry(key) } else { self.cases.find(&key) })
            else {
                continue;
            };
            if let Some(mut ended) = current.take_if(|block| block.stable != stable.int() || !is_blocked) {
                ended.cited.extend_to(response.time);
                if longest.as_ref().is_none_or(|longest| longest.cited.duration() < ended.cited.duration()) {
                    *longest = Some(ended);
                }
            }
            if is_blocked {
                let new =
                    || Block { client: response.sender(), cited: Cited::default(), stable: stable.int(), watermark };
                let block = current.get_or_insert_with(new);
                block.watermark = watermark;
                block.cited.add(response, Some(stable));
            }
        }
    }

    fn report(&self, findings: &mut Findings<'_>) {
        let min = findings.threshold(&SECONDS).saturating_mul(Time::SECOND);
        let mut worst = IndexMap::<(Client, Symbol), (i64, i64, &Block), RandomState>::default();
        for ((connection, (topic, partition)), [current, longest]) in findings.cases(&self.cases) {
            let current =
                current.as_ref().and_then(|it| Some((self.answered.get(connection)?.since(it.cited.times?.0), it)));
            let blocks = current.into_iter().chain(longest.as_ref().map(|block| (block.cited.duration(), block)));
            for (duration, block) in blocks.filter(|(duration, _)| *duration >= min) {
                let known = worst.entry((block.client, *topic)).or_insert((duration, *partition, block));
                if duration > known.0 {
                    *known = (duration, *partition, block);
                }
            }
        }
        for ((client, topic), (duration, partition, block)) in worst {
            let mut draft = findings.draft(&INFO, &block.cited);
            let (client, topic, duration) =
                (draft.client(client), draft.name("topic", topic), units::duration(duration));
            draft.filter("api=Fetch");
            let Block { stable, watermark, .. } = block;
            draft.finish(format!(
                "{client} was blocked for {duration} by an open transaction in {topic}[{partition}]: the last stable \
                 offset stayed at {stable}, the high watermark reached {watermark}"
            ));
        }
    }
}

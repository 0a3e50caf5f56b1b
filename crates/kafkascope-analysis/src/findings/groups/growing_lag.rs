//! `growing-lag`: a consumer is slower than the producers of a topic.

use foldhash::HashSet;
use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_protocol::protocol::ApiKey;

use crate::bounded::Table;
use crate::exchange::Exchange;
use crate::findings::evidence::Cited;
use crate::findings::finding::Findings;
use crate::findings::info::{Area, Info, Severity, Threshold};
use crate::findings::{Cases, Detector, Interest};
use crate::model::Models;
use crate::observation::Fact;
use crate::observation::Symbol;
use crate::observation::{Client, Field, Observation};

static INFO: Info = Info {
    name: "growing-lag",
    severity: Severity::Warning,
    area: Area::Groups,
    title: "A consumer falls behind",
    why: "The consumer reads fewer records than are produced, so they reach it later and later. Those that it hasn't \
          read when their retention ends are lost.",
    remedy: "Add consumers to the group, up to the number of partitions. Process records faster or in batches, and \
             check that {fetch.max.bytes} and {max.partition.fetch.bytes} aren't too low. The same goes for \
             {max.poll.records}.",
    source: "https://kafka.apache.org/documentation/#basic_ops_consumer_lag",
    thresholds: &[&RECORDS, &SECONDS],
};

static RECORDS: Threshold =
    Threshold { name: "growing-lag.records", default: 100, about: "records by which the lag of a topic grew" };
static SECONDS: Threshold =
    Threshold { name: "growing-lag.seconds", default: 10, about: "seconds during which the lag grew" };

#[derive(Debug, Default)]
pub(super) struct GrowingLag {
    /// By connection, topic and partition.
    partitions: Table<(u64, Symbol, i64), Partition>,
    /// The same from commits. Consumers that prefetch have fetched what they haven't processed yet.
    committed: Table<(u64, Symbol, i64), Partition>,
}

#[derive(Debug, Default)]
struct Partition {
    client: Option<Client>,
    lags: Lags,
    /// Responses in which the lag had doubled.
    cited: Cited,
    last_cited: i64,
}

impl Partition {
    fn add<'p>(&mut self, message: &Observation<'p>, fact: &Fact<'p>, lag: i64) {
        self.client = Some(message.sender());
        self.lags.add(message.time, lag);
        if self.cited.count == 0 || lag > self.last_cited.saturating_mul(2) {
            self.last_cited = lag;
            self.cited.add(message, Some(fact));
        }
    }
}

const SLOTS: usize = 8;

/// The smallest lag in each of several intervals, so that batches don't matter.
#[derive(Debug)]
struct Lags {
    start: Option<Time>,
    interval: i64,
    slots: [Option<i64>; SLOTS],
}

impl Default for Lags {
    fn default() -> Self {
        Self { start: None, interval: 1000 * Time::MILLISECOND, slots: [None; SLOTS] }
    }
}

impl Lags {
    fn add(&mut self, time: Time, lag: i64) {
        let age = time.since(*self.start.get_or_insert(time));
        let slot = loop {
            let slot = usize::try_from(age / self.interval).unwrap_or(0);
            if slot < SLOTS {
                break slot;
            }
            let mut pairs = self.slots.chunks(2).map(|pair| pair.iter().flatten().min().copied());
            self.slots = std::array::from_fn(|_| pairs.next().flatten());
            self.interval = self.interval.saturating_mul(2);
        };
        if let Some(slot) = self.slots.get_mut(slot) {
            *slot = Some(slot.map_or(lag, |smallest| smallest.min(lag)));
        }
    }

    /// First and last lag, and the time between them, if it grew all the time.
    fn growth(&self) -> Option<(i64, i64, i64)> {
        let mut filled = self.slots.iter().zip(0..).filter_map(|(lag, slot)| Some((slot, (*lag)?)));
        let (start, first) = filled.next()?;
        let (end, last) =
            filled.try_fold((start, first), |(_, previous), (slot, lag)| (lag > previous).then_some((slot, lag)))?;
        Some((first, last, (end - start) * self.interval))
    }
}

impl<'p> Detector<'p> for GrowingLag {
    fn info(&self) -> &'static Info {
        &INFO
    }

    fn interest(&self) -> Interest {
        Interest::Apis(&[ApiKey::FETCH, ApiKey::OFFSET_COMMIT])
    }

    fn exchange(&mut self, exchange: &Exchange<Observation<'p>>, models: &Models) {
        let Some(response) = exchange.response() else { return };
        if let Some(request) =
            exchange.request().filter(|it| it.key == Some(ApiKey::OFFSET_COMMIT) && response.error().is_none())
        {
            for (row, offset) in request.rows_with(Field::CommittedOffset) {
                let Some(place) = row.place() else { continue };
                let Some(partition) = models.partitions.get(place) else { continue };
                if let Some(lag) =
                    partition.lag(offset.int()).filter(|_| partition.last_stable_offset != Some(offset.int()))
                {
                    self.committed.row((request.connection, place.0, place.1)).1.add(request, offset, lag);
                }
            }
        }
        // Errors have no high watermark.
        for (row, end) in response.rows_with(Field::HighWatermark).filter(|(_, end)| end.int() >= 0) {
            let Some(place) = row.place() else { continue };
            let Some(offset) = models.partitions.fetch_offset(response.connection, place) else { continue };
            let state = self.partitions.row((response.connection, place.0, place.1)).1;
            // Consumers with isolation.level=read_committed can't read further than that.
            let is_blocked = row.int(Field::LastStableOffset) == Some(offset);
            let behind = end.int().saturating_sub(offset).saturating_sub(row.int(Field::Records).unwrap_or(0));
            let lag = if is_blocked { 0 } else { behind.max(0) };
            state.add(response, end, lag);
        }
    }

    fn report(&self, findings: &mut Findings<'_>) {
        let mut reported = HashSet::default();
        report(findings, &self.partitions, "api=Fetch", &mut reported);
        report(findings, &self.committed, "api in {Fetch, OffsetCommit}", &mut reported);
    }
}

fn report(
    findings: &mut Findings<'_>,
    partitions: &Table<(u64, Symbol, i64), Partition>,
    filter: &str,
    reported: &mut HashSet<(Client, Symbol)>,
) {
    let min_duration = findings.threshold(&SECONDS).saturating_mul(1000 * Time::MILLISECOND);
    let mut topics = Cases::<(Client, Symbol), Topic<'_>>::default();
    for ((_, topic, _), partition) in findings.cases(partitions) {
        if let Some((first, last, duration)) = partition.lags.growth()
            && let Some(client) = partition.client
            && duration >= min_duration
        {
            let topic = topics.row((client, *topic)).1;
            topic.partitions += 1;
            topic.first += first;
            topic.last += last;
            topic.duration = topic.duration.max(duration);
            topic.cited.get_or_insert(&partition.cited);
        }
    }
    let min = findings.threshold(&RECORDS);
    for ((client, name), topic) in topics.rows() {
        let Some(cited) = topic.cited.filter(|_| topic.last - topic.first >= min && reported.insert((*client, *name)))
        else {
            continue;
        };
        let mut draft = findings.draft(&INFO, cited);
        let client = draft.client(*client);
        let name = draft.name("topic", *name);
        draft.filter(filter);
        draft.finish(format!(
            "{client} falls behind on topic {name}: its lag in {} grew from {} to {} records in {}",
            units::counted(topic.partitions, "partition", "partitions"),
            topic.first,
            topic.last,
            units::duration(topic.duration),
        ));
    }
}

/// The partitions of a topic in which the lag of a client grew.
#[derive(Debug, Default)]
struct Topic<'c> {
    partitions: u64,
    first: i64,
    last: i64,
    duration: i64,
    cited: Option<&'c Cited>,
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::ApiKey;

    use crate::findings::tests::{Link, Scenario, int, summaries, text};

    /// 100 records are produced each second, and the consumer reads some of them.
    fn consume(per_second: i64, has_open_transaction: bool) -> Vec<String> {
        let mut scenario = Scenario::new();
        for second in 0..30 {
            let request = [
                ("topics[0].topic", text("orders")),
                ("topics[0].partitions[0].fetchOffset", int(second * per_second)),
                ("replicaId", int(-1)),
            ];
            let stable = if has_open_transaction { 0 } else { (second + 1) * 100 };
            let response = [
                ("responses[0].topic", text("orders")),
                ("responses[0].partitions[0].highWatermark", int((second + 1) * 100)),
                ("responses[0].partitions[0].lastStableOffset", int(stable)),
            ];
            scenario.exchange(Link("billing-1", 1, 1), ApiKey::FETCH, 11, &request, &response);
            scenario.wait(999);
        }
        summaries(&scenario.findings(), "growing-lag")
    }

    #[test]
    fn reports_slow_consumers() {
        let expected = "billing-1 falls behind on topic orders: its lag in 1 partition grew from 100 to 2060 records \
                        in 28 s";
        assert_eq!(consume(30, false), [expected]);
        assert!(consume(100, false).is_empty());
    }

    #[test]
    fn ignores_consumers_that_wait_for_transactions() {
        assert!(consume(0, true).is_empty());
    }
}

//! `skipped-records`: a group without offsets starts after the existing records.

use std::net::IpAddr;

use foldhash::HashMap;
use foldhash::fast::RandomState;
use indexmap::IndexMap;
use kafkascope_base::units;
use kafkascope_protocol::protocol::ApiKey;

use crate::bounded::Table;
use crate::findings::evidence::Cited;
use crate::findings::finding::Findings;
use crate::findings::info::{Area, Info, Severity};
use crate::findings::{Detector, Interest};
use crate::observation::{Client, Field, Observation, Place, Symbol};

static INFO: Info = Info {
    name: "skipped-records",
    severity: Severity::Note,
    area: Area::Groups,
    title: "A group starts at the end of a topic",
    why: "A group without committed offsets only gets the records that are produced after it has started. That is the \
          default of most clients. Offsets also expire when a group is empty for offsets.retention.minutes.",
    remedy: "[not KafkaJS] If it should read them, set {auto.offset.reset:start} to the earliest offset. [KafkaJS] If \
             it should read them, subscribe with fromBeginning. Once the group has committed offsets, use \
             kafka-consumer-groups.sh --reset-offsets.",
    source: "https://kafka.apache.org/documentation/#consumerconfigs_auto.offset.reset",
    thresholds: &[],
};

const LATEST: i64 = -1;
const EARLIEST: i64 = -2;

#[derive(Debug, Default)]
pub(super) struct SkippedRecords {
    /// Partitions without a committed offset.
    starts: Table<(IpAddr, Client, Place), Start>,
}

#[derive(Debug, Default)]
struct Start {
    group: Option<Symbol>,
    cited: Cited,
    /// The latest offset, once it was looked up.
    latest: Option<i64>,
    /// The first offset of the log, and the one at which the client began.
    first: i64,
    fetched: Option<i64>,
}

impl<'p> Detector<'p> for SkippedRecords {
    fn info(&self) -> &'static Info {
        &INFO
    }

    fn interest(&self) -> Interest {
        Interest::Apis(&[ApiKey::OFFSET_FETCH, ApiKey::LIST_OFFSETS, ApiKey::FETCH])
    }

    fn request(&mut self, request: &Observation<'p>) {
        if request.key == Some(ApiKey::FETCH) && self.starts.rows().len() > 0 {
            for (row, place) in request.partitions() {
                if let Some(start) = self.starts.find(&(request.client.ip(), request.sender(), place)) {
                    start.fetched = start.fetched.or(row.int(Field::FetchOffset));
                }
            }
        }
    }

    fn response(&mut self, response: &Observation<'p>, request: Option<&Observation<'p>>) {
        let key = |place| (response.client.ip(), response.sender(), place);
        match (response.key, request) {
            (Some(ApiKey::OFFSET_FETCH), Some(request)) if response.error().is_none() => {
                for (row, offset) in response.rows_with(Field::CommittedOffset).filter(|(_, offset)| offset.int() < 0) {
                    if let Some(start) = row.place().and_then(|place| self.starts.entry(key(place)))
                        && start.cited.count == 0
                    {
                        start.group = row.name(Field::Group).or(request.single(Field::Group));
                        start.cited.add(response, Some(offset));
                    }
                }
            }
            (Some(ApiKey::LIST_OFFSETS), Some(request)) => {
                let times = request.rows_with(Field::Timestamp);
                let times: HashMap<Place, i64> =
                    times.filter_map(|(row, time)| Some((row.place()?, time.int()))).collect();
                for (row, offset) in response.rows_with(Field::Offset) {
                    let Some((place, start)) = row.place().and_then(|it| Some((it, self.starts.find(&key(it))?)))
                    else {
                        continue;
                    };
                    match times.get(&place).copied() {
                        Some(LATEST) if start.fetched.is_none() => {
                            start.latest = Some(offset.int());
                            start.cited.add(response, Some(offset));
                        }
                        Some(EARLIEST) => start.first = offset.int().max(0),
                        _ => {}
                    }
                }
            }
            (Some(ApiKey::FETCH), _) if self.starts.rows().len() > 0 => {
                for (row, first) in response.rows_with(Field::LogStartOffset) {
                    if let Some(start) = row.place().and_then(|place| self.starts.find(&key(place))) {
                        start.first = start.first.max(first.int());
                    }
                }
            }
            _ => {}
        }
    }

    fn report(&self, findings: &mut Findings<'_>) {
        let mut topics = IndexMap::<(Symbol, Symbol), (i64, u64, &Cited), RandomState>::default();
        for ((_, _, (topic, _)), start) in findings.cases(&self.starts) {
            if let Some((group, latest)) = start.group.zip(start.latest)
                && start.fetched == Some(latest)
                && latest > start.first
            {
                let (records, partitions, _) = topics.entry((group, *topic)).or_insert((0, 0, &start.cited));
                (*records, *partitions) = (records.saturating_add(latest - start.first), *partitions + 1);
            }
        }
        for ((group, topic), (records, partitions, cited)) in topics {
            let mut draft = findings.draft(&INFO, cited);
            let (group, topic) = (draft.text(group), draft.name("topic", topic));
            draft.filter("api in {OffsetFetch, ListOffsets}");
            let records = units::counted(records.unsigned_abs(), "record", "records");
            let partitions = units::counted(partitions, "partition", "partitions");
            draft.finish(format!(
                "group {group} had no offsets for {topic} and started at the end, skipping up to {records} in {partitions}"
            ));
        }
    }
}

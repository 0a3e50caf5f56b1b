//! `split-keys`: producers send the same keys to different partitions.

use kafkascope_base::units;
use kafkascope_protocol::protocol::ApiKey;

use crate::bounded::Recent;
use crate::findings::evidence::Cited;
use crate::findings::finding::Findings;
use crate::findings::info::{Area, Info, Severity, Threshold};
use crate::findings::{Cases, Detector, Interest};
use crate::observation::{Client, Field, Observation, Symbol};

static INFO: Info = Info {
    name: "split-keys",
    severity: Severity::Warning,
    area: Area::Producing,
    title: "Producers send the same key to different partitions",
    why: "Libraries hash keys differently by default: Java with murmur2, librdkafka with CRC32, Sarama with FNV-1a. \
          Records with one key then lose their order, and compaction and joins no longer bring them together.",
    remedy: "Give all producers of the topic the same partitioner, usually that of Java: partitioner=murmur2_random in \
             librdkafka, Partitioners.DefaultPartitioner in KafkaJS 2, NewMurmur2Partitioner in Sarama. Check also \
             whether partitions were just added.",
    source: "https://kafka.apache.org/documentation/#producerconfigs_partitioner.class",
    thresholds: &[&COUNT],
};

static COUNT: Threshold = Threshold { name: "split-keys.count", default: 3, about: "keys that went to two partitions" };

#[derive(Debug, Default)]
pub(super) struct SplitKeys {
    /// By topic and hash. Only the first key of each uncompressed batch is read.
    keys: Recent<(Symbol, i64), Key, { 1 << 14 }>,
    cases: Cases<Symbol, Case>,
}

#[derive(Debug, Clone, Copy)]
struct Key {
    client: Client,
    partition: i64,
    is_counted: bool,
}

#[derive(Debug, Default)]
struct Case {
    cited: Cited,
    /// Two clients that disagree, with their partitions.
    example: Option<[(Client, i64); 2]>,
    /// One client spreads a key itself, so keys don't choose partitions in this topic.
    is_spread: bool,
}

impl<'p> Detector<'p> for SplitKeys {
    fn info(&self) -> &'static Info {
        &INFO
    }

    fn interest(&self) -> Interest {
        Interest::Apis(&[ApiKey::PRODUCE])
    }

    fn request(&mut self, request: &Observation<'p>) {
        let client = request.sender();
        for (row, hash) in request.rows_with(Field::Key) {
            let Some((topic, partition)) = row.place() else { continue };
            match self.keys.get_mut(&(topic, hash.int())) {
                None => drop(self.keys.insert((topic, hash.int()), Key { client, partition, is_counted: false })),
                Some(key) if key.partition == partition || key.is_counted && key.client != client => {}
                Some(key) if key.client == client => self.cases.row(topic).1.is_spread = true,
                Some(key) => {
                    key.is_counted = true;
                    let case = self.cases.row(topic).1;
                    case.cited.add(request, row.get(Field::Partition));
                    case.example.get_or_insert([(key.client, key.partition), (client, partition)]);
                }
            }
        }
    }

    fn report(&self, findings: &mut Findings<'_>) {
        let min = findings.threshold(&COUNT).unsigned_abs();
        for (topic, case) in findings.cases(&self.cases).filter(|(_, case)| case.cited.count >= min && !case.is_spread)
        {
            let Some([(one, first), (other, second)]) = case.example else { continue };
            let mut draft = findings.draft(&INFO, &case.cited);
            let (topic, one, other) = (draft.name("topic", *topic), draft.client_text(one), draft.client_text(other));
            draft.filter("api=Produce type=request");
            let keys = units::counted(case.cited.count, "key", "keys");
            draft.finish(format!(
                "{keys} of {topic} went to different partitions, probably by different partitioners: {one} sent one to \
                 {first}, {other} to {second}"
            ));
        }
    }
}

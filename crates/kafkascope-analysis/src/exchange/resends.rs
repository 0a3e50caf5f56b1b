//! Finds batches that a producer sends again.
//!
//! Idempotent producers number their batches, so a batch that is sent again has the same producer id, epoch, partition
//! and first sequence number.

use std::net::IpAddr;
use std::sync::Arc;

use arrayvec::ArrayVec;
use foldhash::{HashMap, HashMapExt};
use kafkascope_protocol::dissect::{Member, Span, Value, dissect};
use kafkascope_protocol::protocol::{ApiKey, Plan, Side};
use kafkascope_protocol::select::{FieldConsumer, FieldPath, FieldValue, PlanMap, ScopeId, Selection, Selector};
use kafkascope_protocol::wire;
use kafkascope_protocol::wire::batch::{BatchHeader, batch_header};
use kafkascope_traffic::conversation::Message;

/// A partition that a producer writes to. Clusters use the same producer ids, so the client's address is part of it.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Sequence {
    client: IpAddr,
    producer: i64,
    epoch: i16,
    /// Name or id.
    topic: Arc<[u8]>,
    partition: i64,
}

/// Identifies a batch.
#[derive(Debug)]
pub struct BatchId {
    sequence: Sequence,
    /// Sequence number of the first record.
    first: i32,
}

#[cfg(test)]
impl BatchId {
    pub fn numbered(first: i32) -> Self {
        let client = std::net::Ipv4Addr::LOCALHOST.into();
        Self { sequence: Sequence { client, producer: 1, epoch: 0, topic: Arc::default(), partition: 0 }, first }
    }
}

/// Whether a Produce request expects a response, and its batches.
#[derive(Debug, Default)]
pub struct ProduceInfo {
    pub has_acks_0: bool,
    pub batches: Vec<BatchId>,
}

/// Topics with longer names are invalid.
const MAX_TOPIC: usize = 249;

/// Reads [`ProduceInfo`] from requests.
#[derive(Debug, Default)]
pub struct ProduceReader<'p> {
    selections: PlanMap<'p, Selection<'p, Target>>,
}

#[derive(Debug, Clone, Copy)]
enum Target {
    Acks,
    Topic,
    Partition,
    Records,
}

impl<'p> ProduceReader<'p> {
    pub fn read(&mut self, message: &Message<'_, 'p>) -> ProduceInfo {
        let mut reader = BatchCollector { client: message.client.ip(), ..BatchCollector::default() };
        if let Some(plan) = message.layout.body.filter(|_| message.side() == Side::Request)
            && message.key() == Some(ApiKey::PRODUCE)
        {
            let selection = self.selections.get_or_insert_with(plan, || selection(plan));
            let mut selector = Selector::new(selection, message.frame, reader);
            dissect::<dyn kafkascope_protocol::dissect::Visitor>(&message.layout, message.frame, &mut selector);
            reader = selector.consumer;
        }
        reader.info
    }
}

fn selection(plan: &Plan) -> Selection<'_, Target> {
    let mut selection = Selection::new(plan);
    for (path, target) in [
        ("acks", Target::Acks),
        ("topicData[].name", Target::Topic),
        ("topicData[].topicId", Target::Topic),
        ("topicData[].partitionData[].index", Target::Partition),
        ("topicData[].partitionData[].records", Target::Records),
    ] {
        if let Some((path, _)) = FieldPath::parse(path) {
            selection.select(ScopeId::TOP, &path, target);
        }
    }
    selection
}

struct BatchCollector {
    client: IpAddr,
    topic: Arc<[u8]>,
    partition: i64,
    info: ProduceInfo,
}

impl Default for BatchCollector {
    fn default() -> Self {
        let client = std::net::Ipv4Addr::UNSPECIFIED.into();
        Self { client, topic: Arc::default(), partition: 0, info: ProduceInfo::default() }
    }
}

impl<'p> FieldConsumer<'p, Target> for BatchCollector {
    fn field(&mut self, target: &Target, _: Member<'p>, value: FieldValue<'_>, _: Span) {
        let FieldValue::Value(value) = value else { return };
        match (target, value) {
            (Target::Acks, Value::Int(acks)) => self.info.has_acks_0 = acks == 0,
            (Target::Topic, Value::String(name)) => self.topic = name.unwrap_or_default().into(),
            (Target::Topic, Value::Uuid(id)) => self.topic = id.into(),
            (Target::Partition, Value::Int(partition)) => self.partition = partition,
            // Requests have one batch per partition.
            (Target::Records, Value::Records(Some(batch))) => self.info.batches.extend(self.batch(batch)),
            _ => {}
        }
    }
}

impl BatchCollector {
    fn batch(&self, batch: &[u8]) -> Option<BatchId> {
        let BatchHeader { producer_id: producer, producer_epoch: epoch, base_sequence: first, .. } =
            wire::read(batch, batch_header)?;
        let is_idempotent = producer >= 0 && first >= 0;
        (is_idempotent && self.topic.len() <= MAX_TOPIC).then(|| {
            let (client, partition) = (self.client, self.partition);
            BatchId { sequence: Sequence { client, producer, epoch, topic: Arc::clone(&self.topic), partition }, first }
        })
    }
}

/// Batches remembered per partition. Idempotent producers have at most five in flight.
const RECENT: usize = 8;
/// Number of producers and partitions to remember; at most twice as many.
const MAX_SEQUENCES: usize = 1 << 15;

/// First sequence numbers with the requests that sent them.
type RecentBatches = ArrayVec<(i32, u64), RECENT>;

/// The latest batches of each producer.
#[derive(Debug, Default)]
pub(crate) struct SentBatches {
    recent: HashMap<Sequence, RecentBatches>,
    /// Entries that are dropped unless they are used again.
    old: HashMap<Sequence, RecentBatches>,
}

impl SentBatches {
    /// Remembers a batch, and returns the last request that sent it before.
    pub(crate) fn add(&mut self, batch: BatchId, request: u64) -> Option<u64> {
        let BatchId { sequence, first } = batch;
        if self.recent.len() >= MAX_SEQUENCES && !self.recent.contains_key(&sequence) {
            self.old = std::mem::replace(&mut self.recent, HashMap::new());
        }
        let old = &mut self.old;
        let batches = self.recent.entry(sequence);
        let batches = batches.or_insert_with_key(|sequence| old.remove(sequence).unwrap_or_default());
        if let Some((_, last)) = batches.iter_mut().find(|(sent, _)| *sent == first) {
            return Some(std::mem::replace(last, request));
        }
        if batches.is_full() {
            batches.remove(0);
        }
        batches.push((first, request));
        None
    }
}

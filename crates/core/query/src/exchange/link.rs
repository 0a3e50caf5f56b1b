//! What joining a message with others needs to know about it.

use std::hash::BuildHasher;
use std::net::{IpAddr, SocketAddr};

use foldhash::quality::FixedState;
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{ClusterKey, Member, Span, Value, leading_ints};
use kafkascope_protocol::protocol::{ApiKey, Meaning, Plan, Side};
use kafkascope_protocol::select::{FieldConsumer, FieldPath, FieldValue, PlanMap, ScopeId, Selection};
use kafkascope_protocol::wire::{self, batch::batch_header};
use kafkascope_traffic::conversation::Message;
use kafkascope_traffic::stream::ConnectionId;

use crate::filter::{Conditions, Elements};

/// A message, as far as it relates to others.
#[derive(Debug, Clone)]
pub struct Link {
    pub number: u64,
    pub time: Time,
    pub side: Side,
    pub connection: ConnectionId,
    pub broker: SocketAddr,
    /// For a response: the number of its request.
    pub request: Option<u64>,
    /// Brokers don't answer Produce requests with `acks=0`.
    pub expects_response: bool,
    /// See [`Message::is_forwarded`].
    pub is_forwarded: bool,
    /// The conditions of the filter that it meets.
    pub conditions: Conditions,
    /// The topics and partitions that match them.
    pub elements: Elements,
    /// It rejects a batch.
    pub(super) has_error: bool,
    /// The batches that may be sent again.
    pub(super) batches: Vec<SentBatch>,
}

impl Link {
    pub fn new(message: &Message<'_, '_>, expects_response: bool) -> Self {
        Self {
            number: message.index,
            time: message.time,
            side: message.side(),
            connection: message.connection,
            broker: message.broker,
            request: message.request.map(|request| request.request),
            expects_response,
            is_forwarded: message.is_forwarded(),
            conditions: Conditions::default(),
            elements: Elements::default(),
            has_error: false,
            batches: Vec::new(),
        }
    }

    /// Makes it the link of another message, and keeps its memory. `has_error` says that the message rejects a batch.
    pub fn reset(&mut self, message: &Message<'_, '_>, expects_response: bool, has_error: bool) {
        let mut batches = std::mem::take(&mut self.batches);
        batches.clear();
        *self = Self { has_error, batches, ..Self::new(message, expects_response) };
    }

    /// Adds a batch that may be sent again. `place` has a hash of its topic, and its partition.
    pub fn add_batch(&mut self, client: IpAddr, place: (u64, i32), identity: BatchIdentity, checksum: Option<u32>) {
        self.batches.push(SentBatch { id: BatchId::new(client, place, identity), checksum });
    }

    pub(super) fn size(&self) -> usize {
        size_of_val(&*self.batches) + self.elements.size()
    }
}

/// What a batch has in common with its resends to the same partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct BatchIdentity {
    /// -1 unless the producer is idempotent.
    pub producer: i64,
    pub epoch: i16,
    /// Sequence number of the first record or, without a producer id, the checksum.
    pub first: u32,
}

impl BatchIdentity {
    /// Requests have one batch per partition.
    pub fn of(records: &[u8]) -> Option<Self> {
        let header = wire::read(records, batch_header)?;
        let sequence = u32::try_from(header.base_sequence).ok().filter(|_| header.producer_id >= 0);
        let (producer, first) = sequence.map_or((-1, header.crc), |first| (header.producer_id, first));
        Some(Self { producer, epoch: header.producer_epoch, first })
    }
}

/// The checksum in the header of the first batch, unless that has a legacy format.
pub fn batch_checksum(records: &[u8]) -> Option<u32> {
    Some(wire::read(records, batch_header)?.crc)
}

/// A batch in a request. Its checksum tells it from another one with the same sequence number.
#[derive(Debug, Clone, Copy)]
pub(super) struct SentBatch {
    pub id: BatchId,
    pub checksum: Option<u32>,
}

/// Identifies a batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct BatchId {
    /// The lowest bit says whether the producer numbers its batches.
    hash: u64,
}

impl BatchId {
    /// The topic is a hash of its name or id. Clusters use the same producer ids, so the client's address counts too.
    pub(super) fn new(client: IpAddr, place: (u64, i32), identity: BatchIdentity) -> Self {
        Self {
            hash: FixedState::default().hash_one((client, place, identity)) << 1 | u64::from(identity.producer >= 0),
        }
    }

    pub(super) fn is_numbered(self) -> bool {
        self.hash & 1 == 1
    }
}

/// Reads links on one thread.
#[derive(Debug)]
pub struct LinkReader<'p> {
    finds_resends: bool,
    selections: PlanMap<'p, Selection<'p, Target>>,
}

#[derive(Debug, Clone, Copy)]
enum Target {
    Topic,
    Partition,
    Records,
    Error,
}

impl<'p> LinkReader<'p> {
    pub fn new(finds_resends: bool) -> Self {
        Self { finds_resends, selections: PlanMap::default() }
    }

    pub fn read(&mut self, message: &Message<'_, 'p>) -> Link {
        let plan = message.layout.body.filter(|_| message.key() == Some(ApiKey::PRODUCE));
        let has_acks_0 = has_acks_0(message);
        let link = Link::new(message, !has_acks_0);
        // Producers with acks=0 never retry.
        let Some(plan) = plan.filter(|_| self.finds_resends && !has_acks_0) else { return link };
        let selection = self.selections.get_or_insert_with(plan, || select(plan));
        let cluster = message.topics.known_cluster(message.broker, message.connection.0);
        let mut collector = Collector { link, client: message.client.ip(), cluster, topic: 0, partition: 0 };
        selection.read((&message.layout, message.frame), u64::MAX, &mut collector);
        collector.link
    }
}

/// Whether a message is a request that brokers don't answer.
pub fn has_acks_0(message: &Message<'_, '_>) -> bool {
    message.key() == Some(ApiKey::PRODUCE)
        && message.side() == Side::Request
        && message.layout.body.is_some()
        && leading_ints(&message.layout, message.frame, ["Acks"]) == [Some(0)]
}

fn select(plan: &Plan) -> Selection<'_, Target> {
    let mut selection = Selection::new(plan);
    if !selection.select_errors(Target::Error) {
        FieldPath::for_each(plan, |path, field, _| {
            let target = match field.meaning {
                Some(Meaning::Topic | Meaning::TopicId) => Target::Topic,
                Some(Meaning::Partition) => Target::Partition,
                _ if field.key() == "records" => Target::Records,
                _ => return,
            };
            selection.select(ScopeId::TOP, path, target);
        });
    }
    selection
}

struct Collector {
    link: Link,
    client: IpAddr,
    cluster: ClusterKey,
    topic: u64,
    partition: i32,
}

impl<'p> FieldConsumer<'p, Target> for Collector {
    fn field(&mut self, target: &Target, _: Member<'p>, value: FieldValue<'_>, _: Span) {
        let FieldValue::Value(value) = value else { return };
        match (target, value) {
            (Target::Error, Value::Int(code)) => self.link.has_error |= code != 0,
            (Target::Topic, Value::String(name)) => self.topic = FixedState::default().hash_one((self.cluster, name)),
            (Target::Topic, Value::Uuid(id)) => self.topic = FixedState::default().hash_one(id),
            (Target::Partition, Value::Int(partition)) => self.partition = partition as i32,
            (Target::Records, Value::Records(Some(batch))) => {
                if let Some(identity) = BatchIdentity::of(batch) {
                    self.link.add_batch(self.client, (self.topic, self.partition), identity, batch_checksum(batch));
                }
            }
            _ => {}
        }
    }

    fn reset(&mut self) {
        self.link.has_error = false;
        self.link.batches.clear();
        self.topic = 0;
        self.partition = 0;
    }
}

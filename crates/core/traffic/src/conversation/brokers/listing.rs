//! Reads the brokers of a Metadata response, and the partitions of that, a Produce response or a fetch.

use std::hash::BuildHasher;
use std::sync::Arc;

use foldhash::quality::FixedState;
use kafkascope_protocol::dissect::{
    BrokerIdentity, Fault, Member, MessageLayout, Span, TopicId, Value, Visitor, dissect,
};
use kafkascope_protocol::protocol::{Field, Meaning};

const MAX_BROKERS: usize = 1 << 10;
const MAX_PARTITIONS: usize = 1 << 16;
/// The maximum length of a domain name (RFC 1035).
const MAX_HOST: usize = 255;

#[derive(Debug)]
pub(super) struct ListedBroker {
    pub(super) id: i32,
    pub(super) host: Arc<str>,
    pub(super) port: u16,
}

#[derive(Debug, Clone, Copy, Default)]
pub(super) struct ListedPartition {
    /// The hash of the topic's name, if the message has it.
    pub(super) topic_name: Option<u64>,
    /// The hash of the topic's id, if the message has it.
    pub(super) topic_id: Option<u64>,
    pub(super) index: i64,
    pub(super) leader: Option<i64>,
    /// The leader's epoch.
    pub(super) epoch: Option<i64>,
    /// An error code follows the index, as in a Produce or Fetch response.
    pub(super) has_error: bool,
}

#[derive(Debug, Default)]
pub(super) struct Listing {
    wants_partitions: bool,
    brokers: Vec<ListedBroker>,
    partitions: Vec<ListedPartition>,
    /// The lowest and the highest id in the lists of replicas.
    replicas: Option<(i64, i64)>,
    node_id: Option<i32>,
    host: Option<Arc<str>>,
    /// The start of the next partition: it has the current topic.
    next: ListedPartition,
    is_done: bool,
    is_useless: bool,
}

impl ListedBroker {
    pub(super) fn identity(&self) -> BrokerIdentity {
        BrokerIdentity { id: Some(self.id), host: Some(self.host.clone()) }
    }
}

impl Listing {
    /// The brokers of a Metadata response, unless their list has a fault.
    pub(super) fn brokers(layout: &MessageLayout<'_>, frame: &[u8]) -> Vec<ListedBroker> {
        Self::default().read(layout, frame).brokers
    }

    /// The partitions of a message. There are none if it has a fault, or may be meant for a follower.
    pub(super) fn partitions(layout: &MessageLayout<'_>, frame: &[u8]) -> Vec<ListedPartition> {
        Self { wants_partitions: true, ..Self::default() }.read(layout, frame).partitions
    }

    /// Whether a partition of a Metadata response has a replica on another broker than this one.
    pub(super) fn has_other_replica(layout: &MessageLayout<'_>, frame: &[u8], broker: i32) -> bool {
        let replicas = Self { wants_partitions: true, ..Self::default() }.read(layout, frame).replicas;
        replicas.is_some_and(|range| range != (broker.into(), broker.into()))
    }

    fn read(mut self, layout: &MessageLayout<'_>, frame: &[u8]) -> Self {
        dissect::<dyn Visitor>(layout, frame, &mut self);
        if self.is_useless { Self::default() } else { self }
    }

    fn broker_field(&mut self, field: &Field, value: Value<'_>) {
        match (&*field.name, value) {
            ("NodeId", Value::Int(id)) => self.node_id = i32::try_from(id).ok().filter(|id| *id >= 0),
            ("Host", Value::String(Some(host))) if (1..=MAX_HOST).contains(&host.len()) => {
                self.host = str::from_utf8(host).ok().map(Arc::from);
            }
            ("Port", Value::Int(port)) => {
                if let (Some(id), Some(host), Ok(port)) = (self.node_id.take(), self.host.take(), u16::try_from(port)) {
                    self.brokers.push(ListedBroker { id, host, port });
                }
                self.is_done = self.brokers.len() == MAX_BROKERS;
            }
            // These follow the brokers.
            ("ClusterId" | "ControllerId" | "ErrorCode", _) => self.is_done = true,
            _ => {}
        }
    }

    fn partition_field(&mut self, field: &Field, value: Value<'_>) {
        let hash = |bytes: &[u8]| FixedState::default().hash_one(bytes);
        match (field.meaning, value) {
            (Some(Meaning::Topic), Value::String(name)) => self.next.topic_name = name.map(hash),
            (Some(Meaning::TopicId), Value::Uuid(id)) => {
                self.next.topic_id = (id != TopicId::default()).then(|| hash(&id));
            }
            (Some(Meaning::Partition), Value::Int(index)) if self.partitions.len() < MAX_PARTITIONS => {
                self.partitions.push(ListedPartition { index, ..self.next });
            }
            (Some(Meaning::Partition), Value::Int(_)) => self.is_done = true,
            // A client in a rack may have been sent to a follower.
            (_, Value::String(Some([_, ..]))) if &*field.name == "RackId" => self.is_useless = true,
            (_, Value::Int(number)) if let Some(partition) = self.partitions.last_mut() => match &*field.name {
                "LeaderId" => partition.leader = Some(number),
                "LeaderEpoch" | "CurrentLeaderEpoch" if number >= 0 => partition.epoch = Some(number),
                "ErrorCode" => partition.has_error |= number != 0,
                _ => {}
            },
            _ => {}
        }
    }
}

impl<'p> Visitor<'p> for Listing {
    fn value(&mut self, member: Member<'p>, value: Value<'_>, _: Span) {
        match member.field() {
            _ if self.is_done => {}
            Some(field) if self.wants_partitions => self.partition_field(field, value),
            Some(field) => self.broker_field(field, value),
            // In Metadata, only the lists of replicas have numbers as their elements.
            None => {
                if let Value::Int(id) = value {
                    let (lowest, highest) = self.replicas.unwrap_or((id, id));
                    self.replicas = Some((lowest.min(id), highest.max(id)));
                }
            }
        }
    }

    fn is_full(&self) -> bool {
        self.is_done
    }

    fn fault(&mut self, _: &Fault) {
        self.is_useless |= !self.is_done;
        self.is_done = true;
    }
}

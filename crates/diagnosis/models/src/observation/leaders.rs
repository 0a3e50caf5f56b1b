//! Reads the leaders of partitions from any message that has them.
//!
//! They aren't facts of an observation, because a Metadata response may list all partitions of a cluster, and usually
//! repeats an earlier one.

use std::collections::BTreeMap;
use std::hash::BuildHasher;
use std::sync::Arc;

use foldhash::HashMap;
use foldhash::quality::FixedState;
use kafkascope_protocol::dissect::{ClusterKey, Fault, Member, Scope, Span, Value, Visitor, dissect, topic_name};
use kafkascope_protocol::protocol::{Meaning, Plan};
use kafkascope_query::codes::{FENCED_LEADER_EPOCH, NOT_LEADER_OR_FOLLOWER};
use kafkascope_traffic::conversation::Message;
use smallvec::SmallVec;

use super::statements::MAX_REPLICAS;
use super::symbols::{Tag, TopicName};

/// The partitions whose leaders a message names.
#[derive(Debug, Default)]
pub(crate) struct LeaderList {
    pub topics: Vec<(TopicName, Vec<Led>)>,
    /// The ids of all leaders, sorted; -1 stands for partitions without one.
    pub nodes: Vec<i64>,
    /// For each broker with replicas, the position of one of its partitions: without a leader if there is one.
    replicas: BTreeMap<i32, (bool, usize, usize)>,
    /// The same for equal lists in Metadata responses.
    pub digest: Option<u64>,
    /// Approximate size in memory.
    pub(super) size: usize,
}

impl LeaderList {
    pub(crate) fn examples(&self) -> impl Iterator<Item = (i64, &TopicName, &Led)> {
        self.replicas.iter().filter_map(|(id, (_, topic, partition))| {
            let (topic, partitions) = self.topics.get(*topic)?;
            Some((i64::from(*id), topic, partitions.get(*partition)?))
        })
    }
}

/// A partition with its leader.
#[derive(Debug, Default)]
pub(crate) struct Led {
    pub partition: i64,
    pub leader: Option<i64>,
    pub epoch: Option<i32>,
    /// Sorted. Empty if the message doesn't have them.
    pub in_sync: SmallVec<i32, 4>,
    pub replicas: SmallVec<i32, 4>,
    pub error: i16,
}

/// When the leader in a message means something. Otherwise it is a default, which can be a valid id.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Validity {
    /// Also -1, for a partition without a leader.
    Always,
    WithoutError,
    /// With an error that says that another broker is the leader (KIP-951).
    AsRedirection,
}

impl Validity {
    /// `None` for messages without leaders.
    pub(super) fn of(plan: &Plan) -> Option<Self> {
        match &*plan.name {
            "MetadataResponse"
            | "DescribeTopicPartitionsResponse"
            | "LeaderAndIsrRequest"
            | "UpdateMetadataRequest" => Some(Self::Always),
            "AlterPartitionResponse"
            | "DescribeQuorumResponse"
            | "BeginQuorumEpochRequest"
            | "BeginQuorumEpochResponse"
            | "EndQuorumEpochResponse"
            | "VoteResponse" => Some(Self::WithoutError),
            "ProduceResponse"
            | "FetchResponse"
            | "FetchSnapshotResponse"
            | "ShareFetchResponse"
            | "ShareAcknowledgeResponse" => Some(Self::AsRedirection),
            _ => None,
        }
    }
}

/// Memory for the lists of one thread.
const MAX_CACHED: usize = 16 << 20;

type Versioned = (Option<i16>, Arc<LeaderList>);

/// Reads lists on one thread.
#[derive(Debug, Default)]
pub(super) struct LeaderReader {
    /// By the bytes of the topics in a Metadata response.
    cache: HashMap<Box<[u8]>, Versioned>,
    size: usize,
}

impl LeaderReader {
    /// `topics` are the bytes of a Metadata response after its brokers and controller, which vary at random.
    pub(super) fn read(
        &mut self,
        message: &Message<'_, '_>,
        cluster: ClusterKey,
        validity: Validity,
        topics: Option<&[u8]>,
    ) -> Arc<LeaderList> {
        let Some(topics) = topics else { return Arc::new(read(message, cluster, validity)) };
        let is_current = |topic: &TopicName| topic.tag == Tag::of_name(message, cluster, &topic.name).pack();
        if let Some((version, list)) = self.cache.get(topics)
            && *version == message.version()
            && list.topics.iter().all(|(topic, _)| is_current(topic))
        {
            return Arc::clone(list);
        }
        let mut list = read(message, cluster, validity);
        let generations: Vec<u32> = list.topics.iter().map(|(topic, _)| topic.tag).collect();
        list.digest = Some(FixedState::default().hash_one((topics, generations)));
        let (size, list) = (topics.len() + list.size, Arc::new(list));
        if self.size + size > MAX_CACHED {
            *self = Self::default();
        }
        self.size += size;
        self.cache.insert(topics.into(), (message.version(), Arc::clone(&list)));
        list
    }
}

fn read(message: &Message<'_, '_>, cluster: ClusterKey, validity: Validity) -> LeaderList {
    let mut reader = Reader { message, cluster, validity, state: State::default() };
    dissect::<dyn Visitor>(&message.layout, message.frame, &mut reader);
    let topics = reader.state.topics;
    let mut nodes: Vec<i64> = topics.iter().flat_map(|(_, all)| all).map(|led| led.leader.unwrap_or(-1)).collect();
    let size = 256 + topics.len() * 128 + nodes.len() * size_of::<Led>();
    nodes.sort_unstable();
    nodes.dedup();
    nodes.shrink_to_fit();
    let mut replicas = BTreeMap::new();
    for (topic, (_, partitions)) in topics.iter().enumerate() {
        for (partition, led) in partitions.iter().enumerate() {
            for id in &led.replicas {
                let example = (led.leader.is_some(), topic, partition);
                replicas.entry(*id).and_modify(|known| *known = example.min(*known)).or_insert(example);
            }
        }
    }
    LeaderList { topics, nodes, replicas, digest: None, size }
}

struct Reader<'r, 'm, 'p> {
    message: &'r Message<'m, 'p>,
    cluster: ClusterKey,
    validity: Validity,
    state: State,
}

#[derive(Default)]
struct State {
    topics: Vec<(TopicName, Vec<Led>)>,
    /// Number of open structs.
    depth: u32,
    /// The current topic and partition, each with the depth of its struct.
    topic: Option<(u32, TopicName)>,
    partition: Option<(u32, Led)>,
    error: i64,
    /// The current array has the in-sync replicas, or all.
    is_in_sync: bool,
    is_replicas: bool,
    has_fault: bool,
}

impl Reader<'_, '_, '_> {
    fn add(&mut self, mut led: Led) {
        let State { topics, topic: Some((_, topic)), error, has_fault: false, .. } = &mut self.state else { return };
        let is_valid = match self.validity {
            Validity::Always => led.leader.is_some(),
            Validity::WithoutError => *error == 0 && led.leader >= Some(0),
            Validity::AsRedirection => {
                matches!(*error, NOT_LEADER_OR_FOLLOWER | FENCED_LEADER_EPOCH) && led.leader >= Some(0)
            }
        };
        if is_valid {
            led.leader.take_if(|leader| *leader < 0);
            led.in_sync.sort_unstable();
            led.error = *error as i16;
            match topics.last_mut() {
                Some((last, partitions)) if last == topic => partitions.push(led),
                _ => topics.push((topic.clone(), vec![led])),
            }
        }
    }
}

impl<'p> Visitor<'p> for Reader<'_, '_, 'p> {
    fn enter(&mut self, scope: Scope<'p>, _: u32) {
        match scope {
            Scope::Struct(..) => self.state.depth += 1,
            Scope::Array(member, ..) => {
                self.state.is_in_sync = member.field().is_some_and(|field| matches!(field.key(), "isr" | "isrNodes"));
                self.state.is_replicas =
                    member.field().is_some_and(|field| matches!(field.key(), "replicas" | "replicaNodes"));
            }
            _ => {}
        }
    }

    fn leave(&mut self, scope: Scope<'p>, _: u32) {
        let (Scope::Struct(..), depth) = (scope, self.state.depth) else { return };
        if let Some((_, led)) = self.state.partition.take_if(|(own, _)| *own == depth) {
            self.add(led);
            self.state.error = 0;
        }
        self.state.topic.take_if(|(own, _)| *own == depth);
        self.state.depth = depth.saturating_sub(1);
    }

    fn value(&mut self, member: Member<'p>, value: Value<'_>, _: Span) {
        let state = &mut self.state;
        let led = state.partition.as_mut().map(|(_, led)| led);
        let Some(field) = member.field() else {
            if let (Some(led), Value::Int(node), true) = (led, value, state.is_in_sync || state.is_replicas) {
                let nodes = if state.is_in_sync { &mut led.in_sync } else { &mut led.replicas };
                if nodes.len() < MAX_REPLICAS {
                    nodes.push(node as i32);
                }
            }
            return;
        };
        match (field.meaning, value, led) {
            (Some(Meaning::Topic), Value::String(Some(name)), _) if topic_name(name).is_some() => {
                state.topic = Some((state.depth, TopicName::named(self.message, self.cluster, name)));
            }
            (Some(Meaning::TopicId), Value::Uuid(id), _) => {
                state.topic = Some(match &state.topic {
                    Some((depth, named)) => (*depth, TopicName::with_both(self.message, self.cluster, &named.name, id)),
                    None => (state.depth, TopicName::with_id(self.message, self.cluster, id)),
                });
            }
            (Some(Meaning::Partition), Value::Int(partition), _) => {
                state.partition = Some((state.depth, Led { partition, ..Led::default() }));
            }
            (_, Value::Int(code), _) if field.is_error_code && code != 0 => state.error = code,
            (_, Value::Int(number), Some(led)) => match field.key() {
                "leader" | "leaderId" => led.leader = Some(number),
                "leaderEpoch" => led.epoch = i32::try_from(number).ok().filter(|epoch| *epoch >= 0),
                _ => {}
            },
            _ => {}
        }
    }

    fn fault(&mut self, _: &Fault) {
        self.state.has_fault = true;
    }
}

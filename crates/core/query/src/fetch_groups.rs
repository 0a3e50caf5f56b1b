//! The groups of fetches that don't name one, as the models have [inferred](kafkascope_protocol::dissect::FetchGroups) them.
//!
//! Asking may take a pass over the capture, so only conditions and columns on groups do.

use kafkascope_protocol::dissect::{
    ConnectionGroups, GroupId, Member, Span, TopicId, TopicNames, Value, Visitor, dissect, uuid_text,
};
use kafkascope_protocol::protocol::{ApiKey, Meaning, Side};
use kafkascope_traffic::conversation::Message;

use crate::batch::Batch;
use crate::batch::history::History;
use crate::filter::{Topic, topic_in};

/// Whether a message is part of a consumer's fetch, but neither it nor its request names the group.
#[inline]
pub fn needs_inference(message: &Message<'_, '_>) -> bool {
    match message.key() {
        Some(ApiKey::FETCH) => !message.is_replication(),
        Some(ApiKey::SHARE_FETCH) => message.side() == Side::Response && message.request.is_none(),
        _ => false,
    }
}

/// The groups for which the connection of a fetch works.
#[derive(Debug, Clone, Copy)]
pub struct GroupsOfFetch<'m> {
    groups: &'m ConnectionGroups,
    names: &'m TopicNames,
}

impl<'m> GroupsOfFetch<'m> {
    /// `None` unless the message [needs that](needs_inference), and the models know a group.
    #[inline]
    pub fn of(message: &Message<'m, '_>) -> Option<Self> {
        if !needs_inference(message) {
            return None;
        }
        let groups = message.topics.fetch_groups()?.by_connection().get(&message.connection.0)?;
        Some(Self { groups, names: message.topics })
    }

    /// The group of all partitions, unless they differ.
    pub fn common(self) -> Option<&'m GroupId> {
        if let ConnectionGroups::One(group) = self.groups { Some(group) } else { None }
    }

    /// Like [`GroupsOfFetch::of`], only if the partitions of the connection differ in their groups.
    pub fn if_mixed(message: &Message<'m, '_>) -> Option<Self> {
        Self::of(message).filter(|groups| groups.common().is_none())
    }

    /// The group of a partition, whose topic is given by its id or else its name.
    pub fn of_partition(self, name: Option<&[u8]>, id: Option<TopicId>, partition: Option<i64>) -> Option<&'m GroupId> {
        let topics = match self.groups {
            ConnectionGroups::One(group) => return Some(group),
            ConnectionGroups::ByPartition(topics) => topics,
        };
        let partitions = match id {
            Some(id) => topics.get(uuid_text(id).as_bytes()).or_else(|| topics.get(self.names.name(id)?.as_bytes())),
            None => topics.get(name?),
        };
        partitions?.get(&partition?)
    }

    /// The groups of the partitions that the message names, each once. A fetch that names none is for all of its session.
    pub fn of_message(self, message: &Message<'_, '_>) -> Vec<&'m GroupId> {
        if let Some(group) = self.common() {
            return vec![group];
        }
        let mut reader = MessageReader { partitions: PartitionGroups::new(self), groups: Vec::new() };
        dissect::<dyn Visitor>(&message.layout, message.frame, &mut reader);
        if reader.groups.is_empty() {
            return self.groups.all();
        }
        let mut groups: Vec<_> = reader.groups.into_iter().flatten().collect();
        groups.sort_unstable();
        groups.dedup();
        groups
    }
}

/// The group of a batch that a consumer has fetched.
pub fn of_batch<'r>(message: &Message<'r, '_>, history: Option<&'r History>, batch: &Batch) -> Option<&'r GroupId> {
    if let Some(group) = history.and_then(|history| history.share_group.as_ref()) {
        return Some(group);
    }
    let name = batch.topic.as_deref().map(str::as_bytes);
    GroupsOfFetch::of(message)?.of_partition(name, batch.topic_id, batch.partition.map(Into::into))
}

/// Finds the groups of partitions while a fetch is decoded.
#[derive(Debug)]
pub struct PartitionGroups<'m> {
    of_fetch: GroupsOfFetch<'m>,
    /// The name and the id of the latest topic.
    name: Vec<u8>,
    id: Option<TopicId>,
}

impl<'m> PartitionGroups<'m> {
    pub fn new(of_fetch: GroupsOfFetch<'m>) -> Self {
        Self { of_fetch, name: Vec::new(), id: None }
    }

    pub fn start_topic(&mut self, topic: Topic<'_>) {
        match topic {
            Topic::Name(name) => name.clone_into(&mut self.name),
            Topic::Id(id) => self.id = Some(id),
        }
    }

    /// The group of a partition of the latest topic.
    pub fn of(&self, partition: i64) -> Option<&'m GroupId> {
        self.of_fetch.of_partition(Some(&self.name), self.id, Some(partition))
    }
}

struct MessageReader<'m> {
    partitions: PartitionGroups<'m>,
    /// The group of each partition.
    groups: Vec<Option<&'m GroupId>>,
}

impl<'p> Visitor<'p> for MessageReader<'_> {
    fn value(&mut self, member: Member<'p>, value: Value<'_>, _: Span) {
        match (member.field().and_then(|field| field.meaning), value) {
            (Some(Meaning::Topic | Meaning::TopicId), _) if let Some(topic) = topic_in(value) => {
                self.partitions.start_topic(topic);
            }
            (Some(Meaning::Partition), Value::Int(partition)) => self.groups.push(self.partitions.of(partition)),
            _ => {}
        }
    }
}

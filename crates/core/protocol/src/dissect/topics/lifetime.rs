//! When topics were created and deleted.

use std::net::SocketAddr;

use kafkascope_base::time::Time;

use super::{ClusterKey, TopicId, TopicNames, topic_name};

/// What a capture shows about the beginning and the end of a topic.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Lifetime {
    /// When a controller has confirmed its creation, or a broker has first listed its name again after a deletion.
    pub created: Option<Time>,
    /// When a controller has confirmed its deletion.
    pub deleted: Option<Time>,
    /// A newer topic has its name. The deletion between them needn't be in the capture.
    pub is_replaced: bool,
}

impl Lifetime {
    /// Whether the topic doesn't exist any more.
    pub fn is_deleted(self) -> bool {
        self.deleted.is_some() || self.is_replaced
    }
}

impl TopicNames {
    /// The lifetime of a [generation](super::Topic::generation) of a name, without looking ahead.
    pub fn lifetime(&self, cluster: ClusterKey, name: &[u8], generation: u32) -> Lifetime {
        let Ok(name) = str::from_utf8(name) else { return Lifetime::default() };
        self.table().lifetime((cluster, name), generation, self.version)
    }

    /// The generation that a name meant before it passed to this one.
    pub fn predecessor(&self, cluster: ClusterKey, name: &[u8], generation: u32) -> Option<u32> {
        self.table().predecessor((cluster, str::from_utf8(name).ok()?), generation, self.version)
    }

    /// Whether messages that give this topic by name may mean another one: the capture uses two ids that were given the name,
    /// and no broker has said which of them has it.
    pub fn is_ambiguous(&self, cluster: ClusterKey, name: &[u8], generation: u32) -> bool {
        str::from_utf8(name).is_ok_and(|name| self.table().is_ambiguous((cluster, name), generation, self.version))
    }

    /// The lifetime of a topic without a name. Only the metadata log can show its deletion.
    pub fn lifetime_of_id(&self, id: TopicId) -> Lifetime {
        Lifetime { deleted: self.table().removal(id, self.version), ..Lifetime::default() }
    }

    /// Notes that a controller has created a topic. Its id has to be [learned](TopicNames::learn) first. `requested` is the
    /// [version](TopicNames::version) at the request: a topic that had the name by then is another one.
    pub fn created(&mut self, name: &[u8], time: Time, requested: Option<u64>) {
        let Some(name) = topic_name(name) else { return };
        let name = (self.cluster, name);
        self.change(|table, _| table.created(name, time, requested));
    }

    /// Notes that a controller has deleted the topic that a name means. Its id has to be learned first.
    pub fn deleted(&mut self, name: &[u8], time: Time) {
        let Some(name) = topic_name(name) else { return };
        let name = (self.cluster, name);
        self.change(|table, _| table.deleted(name, time));
    }

    /// Notes that the metadata log has a topic's removal. That may have been long before the capture.
    pub fn removed(&mut self, id: TopicId, time: Time) {
        self.change(|table, _| table.removed(id, time));
    }

    /// Whether any topic was deleted, so that [`TopicNames::listed_without_id`] may have an effect.
    #[inline]
    pub fn has_deletions(&self) -> bool {
        self.has_deletions
    }

    /// Notes whether a broker says that a name `exists`, in a response without ids. A client may have created a deleted
    /// topic again by asking for it.
    pub fn listed_without_id(&mut self, name: &[u8], exists: bool, server: SocketAddr, time: Time) {
        let Some(name) = topic_name(name) else { return };
        let name = (self.cluster, name);
        if self.table().is_deleted(name) {
            self.change(|table, _| table.listed_without_id(name, exists, server, time));
        }
    }

    /// How often a name has passed to another topic, lost its topic or got a second one. A repeated response may mean more after that.
    pub fn turnovers(&self) -> u64 {
        self.table().turnovers
    }
}

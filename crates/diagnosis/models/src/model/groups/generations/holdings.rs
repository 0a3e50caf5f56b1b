//! Which partitions the captured members of a group hold. If those are all, the group has no other members that work.

use std::collections::BTreeMap;

use foldhash::HashMap;
use kafkascope_base::bounded::Table;
use kafkascope_protocol::protocol::ApiKey;

use super::Answer;
use crate::model::groups::protocol::{assigned_topics, is_heartbeat};
use crate::observation::{Field, Observation, Place, Symbol, Symbols};

/// The number of partitions of each topic, as Metadata has last listed them.
#[derive(Debug, Default)]
pub(in crate::model::groups) struct TopicSizes {
    by_topic: Table<Symbol, usize>,
    /// Most lists repeat the one before.
    last_digest: Option<u64>,
}

impl TopicSizes {
    pub(in crate::model::groups) fn learn(&mut self, response: &Observation<'_>, names: &mut Symbols) {
        let Some(list) = &response.leaders else { return };
        let is_repeated = list.digest.is_some() && list.digest == self.last_digest;
        if response.key != Some(ApiKey::METADATA) || is_repeated {
            return;
        }
        self.last_digest = list.digest;
        for (topic, partitions) in &list.topics {
            if let Some(size) = self.by_topic.entry(names.add_topic(topic)) {
                // A broker with older metadata lists fewer.
                *size = partitions.len().max(*size);
            }
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct Holdings {
    /// The sorted partitions of each member whose assignment was captured.
    by_member: HashMap<Symbol, Vec<Place>>,
    /// For each topic and partition, the number of members that hold it. Share consumers have them in common.
    holders: HashMap<Symbol, BTreeMap<i64, u32>>,
    /// The highest partition of each topic that a member has ever held.
    highest: HashMap<Symbol, i64>,
    /// The sum of the partitions of all members.
    size: usize,
    /// The topics in the last subscription of any member.
    pub subscribed: Vec<Symbol>,
}

/// How a response changes the partitions of a member.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Difference {
    None,
    Gain,
    Loss,
    /// Its partitions before or after aren't known.
    Unknown,
}

/// How much of their topics the members hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Share {
    /// All partitions that Metadata has listed.
    All,
    /// All partitions up to the highest one, but no Metadata says that it is the last.
    WithoutGaps,
    Part,
}

impl Holdings {
    /// The number of members whose partitions are known.
    pub(super) fn members(&self) -> usize {
        self.by_member.len()
    }

    /// The number of different partitions.
    pub(super) fn partitions(&self) -> usize {
        self.holders.values().map(BTreeMap::len).sum()
    }

    pub(super) fn has_partitions(&self) -> bool {
        self.size > 0
    }

    /// The number of partitions and topics that are kept.
    pub(super) fn size(&self) -> usize {
        self.size + self.highest.len() + self.subscribed.len()
    }

    pub(super) fn share(&self, sizes: &TopicSizes) -> Share {
        let exists = |topic: &Symbol| sizes.by_topic.get(topic).is_some_and(|size| *size > 0);
        if self.subscribed.iter().any(|topic| exists(topic) && !self.holders.contains_key(topic)) {
            return Share::Part;
        }
        let mut share = Share::All;
        for (topic, partitions) in &self.holders {
            let highest = self.highest.get(topic).and_then(|highest| usize::try_from(*highest).ok());
            if highest != partitions.len().checked_sub(1) {
                return Share::Part;
            }
            match sizes.by_topic.get(topic) {
                Some(size) if *size > partitions.len() => return Share::Part,
                Some(1..) => {}
                _ => share = Share::WithoutGaps,
            }
        }
        share
    }

    /// Applies the assignment in a response.
    pub(super) fn assign(&mut self, id: Symbol, answer: &Answer<'_, '_>) -> Difference {
        let Some(topics) = assigned_topics(answer.response) else { return Difference::None };
        let before = self.remove(id);
        // Streams groups assign tasks, and the assignments of classic members aren't always read.
        let lists_partitions = is_heartbeat(answer.request.key) && answer.response.has(Field::AssignedPartition);
        if topics > 0 && !lists_partitions {
            return if before.is_some_and(|before| before.is_empty()) { Difference::Gain } else { Difference::Unknown };
        }

        let mut after: Vec<Place> = answer.response.places(Field::AssignedTopic, Field::AssignedPartition).collect();
        after.sort_unstable();
        after.dedup();
        let difference = match before {
            None => Difference::Unknown,
            Some(before) if before.iter().any(|place| after.binary_search(place).is_err()) => Difference::Loss,
            Some(before) if before.len() < after.len() => Difference::Gain,
            Some(_) => Difference::None,
        };
        self.insert(id, after);
        difference
    }

    /// Gives a member these sorted partitions, and no others.
    pub(super) fn insert(&mut self, member: Symbol, partitions: Vec<Place>) {
        self.remove(member);
        for (topic, partition) in &partitions {
            *self.holders.entry(*topic).or_default().entry(*partition).or_default() += 1;
            let highest = self.highest.entry(*topic).or_insert(*partition);
            *highest = (*partition).max(*highest);
        }
        self.size += partitions.len();
        self.by_member.insert(member, partitions);
    }

    pub(super) fn remove(&mut self, member: Symbol) -> Option<Vec<Place>> {
        let partitions = self.by_member.remove(&member)?;
        self.size -= partitions.len();
        for (topic, partition) in &partitions {
            let Some(holders) = self.holders.get_mut(topic) else { continue };
            match holders.get_mut(partition) {
                Some(count @ 2..) => *count -= 1,
                _ => drop(holders.remove(partition)),
            }
            if holders.is_empty() {
                self.holders.remove(topic);
            }
        }
        Some(partitions)
    }
}

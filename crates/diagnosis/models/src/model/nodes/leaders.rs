//! The table of all partitions with their leaders, and the three kinds of messages that change it: lists such as Metadata
//! responses, decisions of the controller, and responses to Produce and Fetch.

use std::net::SocketAddr;

use kafkascope_base::bounded::{Recent, Table};
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

use super::leadership::{Leadership, Source};
use crate::model::Timeline;
use crate::observation::{Field, Observation, PartitionChange, Place, Symbol, Symbols};

const MAX_PARTITIONS: usize = 1 << 19;
const MAX_REMEMBERED_LISTS: usize = 1 << 12;
/// A repeated list is applied again after this time, to show that its state has lasted.
const CONFIRMATION_INTERVAL: Duration = Duration::from_seconds(5);

#[derive(Debug, Default)]
pub(super) struct Leaders {
    partitions: Table<Place, Option<Leadership>, MAX_PARTITIONS>,
    /// Grows with each change of a partition.
    revision: u64,
    /// Most lists are repeated again and again, and can be skipped if nothing has changed in between.
    applied_lists: Recent<ListKey, Applied, MAX_REMEMBERED_LISTS>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct ListKey {
    digest: u64,
    server: SocketAddr,
}

/// When a list was applied, and the revision after that.
#[derive(Debug)]
struct Applied {
    time: Time,
    revision: u64,
}

impl Leaders {
    pub(super) fn get(&self, place: Place) -> Option<&Leadership> {
        self.partitions.get(&place)?.as_ref()
    }

    pub(super) fn all(&self) -> impl Iterator<Item = (Place, &Leadership)> {
        self.partitions.rows().filter_map(|(place, slot)| Some((*place, slot.as_ref()?)))
    }

    pub(super) fn has_overflowed(&self) -> bool {
        self.partitions.has_overflowed()
    }

    /// Makes one topic of those that get the same symbol. Each partition keeps its newer leader.
    pub(super) fn unite(&mut self, united: impl Fn(Symbol) -> Symbol) {
        let named_in = |slot: &Option<Leadership>| slot.as_ref().map(|leadership| leadership.since().message);
        self.partitions.rekey(
            |(topic, partition)| (united(topic), partition),
            |kept, other| {
                if named_in(&other) > named_in(kept) {
                    *kept = other;
                }
            },
        );
    }

    /// Applies the leaders and replicas that a message names, if it has any.
    pub(super) fn apply_list(&mut self, message: &Observation<'_>, names: &mut Symbols, timeline: &mut Timeline) {
        let Some(list) = &message.leaders else { return };
        let key = list.digest.map(|digest| ListKey { digest, server: message.broker });
        if key.is_some_and(|key| self.was_just_applied(key, message.time)) {
            return;
        }

        let mut may_skip_repeats = true;
        for (topic, partitions) in &list.topics {
            let topic = names.add_topic(topic);
            for listed in partitions {
                let place = (topic, listed.partition);
                let Some(leadership) = self.entry(place, message) else { continue };
                if leadership.is_decision_spreading(message.time) {
                    may_skip_repeats = false;
                    continue;
                }
                let has_changed = leadership.apply_listed(listed, &mut Source { place, message, timeline });
                // Reports say when these states were last seen.
                may_skip_repeats &= !leadership.is_offline() && !leadership.is_under_replicated();
                self.revision += u64::from(has_changed);
            }
        }
        if may_skip_repeats && let Some(key) = key {
            self.applied_lists.insert(key, Applied { time: message.time, revision: self.revision });
        }
    }

    pub(super) fn apply_decision(
        &mut self,
        place: Place,
        change: &PartitionChange,
        message: &Observation<'_>,
        timeline: &mut Timeline,
    ) {
        let Some(leadership) = self.entry(place, message) else { return };
        leadership.apply_decision(change, &mut Source { place, message, timeline });
        self.revision += 1;
    }

    /// Corrects the leaders by what a node answers to Produce or Fetch.
    pub(super) fn correct_by_response(&mut self, response: &Observation<'_>, node: i64, timeline: &mut Timeline) {
        if !response.is_decoded {
            return;
        }
        let Some(answer) = response.answers else { return };
        for (row, place) in response.partitions() {
            let Some(Some(leadership)) = self.partitions.find(&place) else { continue };
            // The former leader serves a partition until it has learned of the change.
            let was_asked_before_change = answer.request <= leadership.since().message;
            if was_asked_before_change || leadership.is_decision_spreading(response.time) {
                continue;
            }
            if leadership.apply_answer(node, row.int(Field::Error), &mut Source { place, message: response, timeline })
            {
                self.revision += 1;
            }
        }
    }

    fn was_just_applied(&self, key: ListKey, now: Time) -> bool {
        let Some(applied) = self.applied_lists.get(&key) else { return false };
        applied.revision == self.revision && now - applied.time < CONFIRMATION_INTERVAL
    }

    /// The state of a partition, which begins with this message if it is new. `None` if the table is full.
    fn entry(&mut self, place: Place, message: &Observation<'_>) -> Option<&mut Leadership> {
        Some(self.partitions.entry(place)?.get_or_insert_with(|| Leadership::new(message)))
    }
}

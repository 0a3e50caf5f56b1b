//! Asks the group model about the messages of a ladder. It gets all messages to coordinators, shown or not.

use std::collections::VecDeque;

use foldhash::{HashMap, HashSet};
use kafkascope_index::{Entry, MessageBuffer, MessageIndex, Step};
use kafkascope_models::model::{Follower, Groups, Listener, Models, Observations, Observer, Rebalance};
use kafkascope_models::observation::{Field, Needs, Observation, Symbol};
use kafkascope_protocol::dissect::DecodeOptions;

use super::Generation;

/// Messages between two checks whether the rest of the capture matters.
const CHECK_INTERVAL: u64 = 64;

/// The senders of some messages, and the rebalances of their groups in that time.
#[derive(Default)]
pub(super) struct Membership {
    /// By the number of the request.
    participants: HashMap<u64, Option<usize>>,
    groups: HashSet<Symbol>,
    /// Each with the number of the first response that has it, in that order.
    generations: VecDeque<(u64, Generation)>,
}

pub(super) fn follower<'p>() -> Follower<'p> {
    Follower::new(Needs { groups: true, connections: true, ..Needs::default() })
}

impl Membership {
    /// Reads from the start of the capture until nothing can change for the `shown` messages. `None` if cancelled.
    pub(super) fn follow<'p>(
        index: &MessageIndex<'p>,
        decoding: DecodeOptions<'p>,
        shown: &[Entry],
        is_cancelled: &dyn Fn() -> bool,
    ) -> Option<Self> {
        let requests = shown.iter().filter(|entry| is_with_coordinator(entry)).map(request_of);
        let mut this = Self { participants: requests.map(|request| (request, None)).collect(), ..Self::default() };
        let Some((first, last)) = shown.first().zip(shown.last()).filter(|_| !this.participants.is_empty()) else {
            return Some(this);
        };
        let overlaps = |rebalance: &Rebalance| {
            rebalance.message <= last.index && (rebalance.message >= first.index || rebalance.end >= first.time)
        };
        let mut follower = follower();
        let mut observer = follower.observer(decoding.catalog, decoding.show_secrets);
        let (mut part, mut buffer) = (Observations::default(), MessageBuffer::sequential());
        let mut events = index.events(0, u64::MAX).0.into_iter().peekable();
        // A live capture may grow faster than it is read.
        for entry in index.entries(0, Step::Forward).take(index.len() as usize) {
            if entry.index % CHECK_INTERVAL == 0 {
                if is_cancelled() {
                    return None;
                }
                // A rebalance can change until a later one is complete.
                let latest = |group: &Symbol| follower.models.groups.last_draft(*group);
                let may_change = |rebalance: &Rebalance| overlaps(rebalance) || !rebalance.is_complete;
                if entry.index > last.index && !this.groups.iter().filter_map(latest).any(may_change) {
                    break;
                }
            }
            if entry.key.is_some_and(Groups::reads_api)
                && let Ok(message) = index.message(entry.index, &mut buffer)
            {
                while let Some((_, event)) = events.next_if(|(before, _)| *before <= entry.index) {
                    part.add_event(&event);
                }
                let observation = observer.read(&message, &mut part);
                Observer::add(&message, observation, &mut part);
                follower.merge(&mut part, &mut this);
            }
        }
        follower.conclude();
        let models = &follower.models;
        this.generations = models
            .groups
            .rebalances()
            .filter(|rebalance| this.groups.contains(&rebalance.group) && overlaps(rebalance))
            .map(|rebalance| (rebalance.message, generation(rebalance, models)))
            .collect();
        Some(this)
    }

    /// The participant that has sent a request or gets a response.
    pub(super) fn participant(&self, entry: &Entry) -> Option<usize> {
        *self.participants.get(&request_of(entry))?
    }

    /// Removes the generations that have begun up to a message.
    pub(super) fn take_generations(&mut self, message: u64) -> Vec<Generation> {
        let count = self.generations.partition_point(|(first, _)| *first <= message);
        self.generations.drain(..count).map(|(_, generation)| generation).collect()
    }
}

impl<'p> Listener<'p> for Membership {
    fn message(&mut self, message: &Observation<'p>, models: &Models) {
        if let Some(participant) = self.participants.get_mut(&message.index)
            && let Some(group) = message.single(Field::Group)
        {
            *participant = models.groups.sender(group, message);
            self.groups.insert(group);
        }
    }
}

fn is_with_coordinator(entry: &Entry) -> bool {
    entry.key.is_some_and(Groups::is_coordinator_api)
}

fn request_of(entry: &Entry) -> u64 {
    entry.request.unwrap_or(entry.index)
}

fn generation(rebalance: &Rebalance, models: &Models) -> Generation {
    Generation {
        group: models.names.text(rebalance.group),
        protocol: rebalance.protocol,
        number: rebalance.generation,
        cause: rebalance.cause(),
        client: rebalance.client().map(|client| models.names.client(client)),
        size: rebalance.size,
        duration: rebalance.duration(),
    }
}

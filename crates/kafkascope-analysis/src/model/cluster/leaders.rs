//! The leader and the in-sync replicas of each partition.

use std::net::SocketAddr;

use kafkascope_protocol::protocol::ApiKey;

use crate::bounded::{Recent, Table};
use crate::codes::NOT_LEADER_OR_FOLLOWER;
use crate::model::subject::Subject;
use crate::model::timeline::{EventKind, Timeline};
use crate::observation::{Field, Led, Observation, Place, Reference, Symbol, Symbols};

#[derive(Debug, Default)]
pub struct Leaders {
    partitions: Table<Place, Option<Leadership>, { 1 << 19 }>,
    /// Counts their changes.
    revision: u64,
    /// The revision after each list was applied, by its digest and sender. Most lists are repeated again and again.
    applied: Recent<(u64, SocketAddr), u64, { 1 << 12 }>,
}

#[derive(Debug)]
pub struct Leadership {
    leader: Option<i64>,
    /// The lowest leader epoch that it can have.
    epoch: Option<i32>,
    /// Empty if they aren't known.
    pub in_sync: Box<[i32]>,
    /// The first message with this leader and epoch, and its server.
    pub since: Reference,
    server: SocketAddr,
    /// The broker has said since then that it isn't the leader.
    is_disowned: bool,
    /// The id of its cluster, and whether another cluster has an indistinguishable topic.
    cluster: Option<Symbol>,
    is_ambiguous: bool,
}

impl Leadership {
    /// `None` if the partition has no leader, or has one that the capture doesn't show.
    pub fn leader(&self) -> Option<i64> {
        self.leader.filter(|_| !self.is_disowned && !self.is_ambiguous)
    }

    /// Also if that may be outdated.
    pub fn last_leader(&self) -> Option<i64> {
        self.leader
    }

    /// Returns whether anything has changed.
    fn update(&mut self, place: Place, led: &Led, message: &Observation<'_>, timeline: &mut Timeline) -> bool {
        // Brokers learn of a change one after the other. If the same one goes back, the topic was created again.
        if self.is_ambiguous || led.epoch.is_some() && led.epoch < self.epoch && message.broker != self.server {
            return false;
        }
        let mut note = |kind| timeline.add(Subject::ALL.place(place), kind, message.reference());
        if led.leader != self.leader {
            note(EventKind::Leader { before: self.leader, after: led.leader });
        }
        let is_new = led.leader != self.leader || led.epoch.is_some() && led.epoch != self.epoch;
        if is_new {
            (self.leader, self.epoch, self.is_disowned) = (led.leader, led.epoch, false);
            (self.since, self.server) = (message.reference(), message.broker);
        }
        let has_other_replicas = !led.in_sync.is_empty() && *led.in_sync != *self.in_sync;
        if has_other_replicas {
            let before = std::mem::replace(&mut self.in_sync, led.in_sync.as_slice().into());
            if !before.is_empty() {
                note(EventKind::InSync { before, after: self.in_sync.clone() });
            }
        }
        is_new || has_other_replicas
    }
}

impl Leaders {
    pub fn get(&self, place: Place) -> Option<&Leadership> {
        self.partitions.get(&place)?.as_ref()
    }

    pub fn leader(&self, place: Place) -> Option<i64> {
        self.get(place)?.leader()
    }

    pub fn all(&self) -> impl Iterator<Item = (Place, &Leadership)> {
        self.partitions.rows().filter_map(|(place, known)| Some((*place, known.as_ref()?)))
    }

    pub(super) fn has_overflowed(&self) -> bool {
        self.partitions.has_overflowed()
    }

    /// Makes one topic of those that get the same symbol.
    pub(in crate::model) fn unite(&mut self, united: impl Fn(Symbol) -> Symbol) {
        let age = |known: &Option<Leadership>| known.as_ref().map(|known| known.since.message);
        self.partitions.rekey(
            |(topic, number)| (united(topic), number),
            |one, other| {
                if age(&other) > age(one) {
                    *one = other;
                }
            },
        );
    }

    pub(super) fn message(&mut self, message: &Observation<'_>, names: &mut Symbols, timeline: &mut Timeline) {
        let Some(list) = &message.leaders else { return };
        let key = list.digest.map(|digest| (digest, message.broker));
        if key.and_then(|key| self.applied.get(&key)) == Some(&self.revision) {
            return;
        }
        let cluster = message.top().name(Field::Cluster);
        for (topic, partitions) in &list.topics {
            let topic = names.add_topic(topic);
            for led in partitions {
                let place = (topic, led.partition);
                let Some(known) = self.partitions.entry(place) else { continue };
                let known = known.get_or_insert_with(|| Leadership {
                    leader: led.leader,
                    epoch: led.epoch,
                    in_sync: led.in_sync.as_slice().into(),
                    since: message.reference(),
                    server: message.broker,
                    is_disowned: false,
                    cluster,
                    is_ambiguous: false,
                });
                known.is_ambiguous |= cluster.is_some_and(|id| *known.cluster.get_or_insert(id) != id);
                self.revision += u64::from(known.update(place, led, message, timeline));
            }
        }
        if let Some(key) = key {
            self.applied.insert(key, self.revision);
        }
    }

    /// Corrects the leaders by what a node answers to Produce and Fetch requests.
    pub(super) fn serve(&mut self, response: &Observation<'_>, node: i64, timeline: &mut Timeline) {
        let Some(answered) = response.answers.filter(|_| response.is_decoded) else { return };
        // Consumers may also fetch from followers.
        let needs_leader = response.key == Some(ApiKey::PRODUCE) || response.is_replication;
        for (row, place) in response.partitions() {
            let known = self.partitions.find(&place).and_then(Option::as_mut);
            // An earlier request may have been served before the last change.
            let Some(known) = known.filter(|known| known.since.message < answered.request) else { continue };
            match (row.int(Field::Error), known.leader == Some(node)) {
                (Some(NOT_LEADER_OR_FOLLOWER), true) => known.is_disowned = true,
                (None, true) => known.is_disowned = false,
                (None, false) if needs_leader => {
                    let epoch = known.epoch.map(|epoch| epoch.saturating_add(1));
                    let led = Led { partition: place.1, leader: Some(node), epoch, ..Led::default() };
                    self.revision += u64::from(known.update(place, &led, response, timeline));
                }
                _ => {}
            }
        }
    }
}

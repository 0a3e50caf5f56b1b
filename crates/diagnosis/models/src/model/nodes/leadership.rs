//! The leader, the replicas and the in-sync replicas (ISR) of one partition.

use std::mem;
use std::net::SocketAddr;

use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::codes::{FENCED_LEADER_EPOCH, LISTENER_NOT_FOUND, NOT_LEADER_OR_FOLLOWER};

use super::PROPAGATION;
use crate::model::{EventKind, Subject, Timeline};
use crate::observation::{EventType, Instance, Led, Observation, PartitionChange, Place, Reference};

/// The latest state of a partition. Its changes are in the [`Timeline`].
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
pub struct Leadership {
    leader: Option<i64>,
    /// A message has named the leader, or said that there is none.
    is_known: bool,
    /// The broker has since said that it isn't the leader, or the leader has no listener for the client.
    is_doubtful: bool,
    /// The lowest leader epoch that the partition can have.
    epoch: Option<i32>,
    since: Reference,
    /// The server of the message `since`.
    named_by: SocketAddr,
    replicas: Box<[i32]>,
    in_sync: Box<[i32]>,
    in_sync_since: Time,
    in_sync_confirmed: Time,
    /// When a list last had the partition, which it may do without a leader and an ISR.
    listed: Time,
    reassignment: Option<Box<Reassignment>>,
    was_offline: bool,
    /// When the metadata log last had a change of the partition.
    decided: Option<Time>,
    /// The leader in the latest list that had an epoch.
    told: Option<ToldLeader>,
    /// Clients have different leaders in the epoch of `told`. Brokers without disks name one in each client's zone.
    has_leader_per_client: bool,
}

#[derive(Debug, Clone, Copy)]
struct ToldLeader {
    leader: i64,
    epoch: i32,
    client: Instance,
}

/// A move of replicas, with the ids of their brokers.
#[derive(Debug)]
pub struct Reassignment {
    pub adding: Box<[i32]>,
    pub is_finished: bool,
}

/// A message about a partition, and the timeline for the changes that it shows.
pub(super) struct Source<'a, 'p> {
    pub place: Place,
    pub message: &'a Observation<'p>,
    pub timeline: &'a mut Timeline,
}

impl Source<'_, '_> {
    fn record(&mut self, event: EventKind) {
        self.timeline.add(Subject::ALL.place(self.place), event, self.message.reference());
    }

    fn record_text(&mut self, kind: EventType, text: impl Into<Box<str>>) {
        self.record(EventKind::Change(kind, text.into()));
    }
}

impl Leadership {
    /// The id of the leader. `None` if the partition has none, or has one that the capture doesn't show.
    pub fn leader(&self) -> Option<i64> {
        if self.is_doubtful || self.has_leader_per_client { None } else { self.leader }
    }

    /// The leader that was last named, even if it has refused the partition since.
    pub fn last_leader(&self) -> Option<i64> {
        self.leader
    }

    /// The first replica, which leads when the cluster is balanced.
    pub fn preferred_leader(&self) -> Option<i64> {
        self.replicas.first().copied().map(i64::from)
    }

    /// The first message with the current leader and epoch.
    pub fn since(&self) -> Reference {
        self.since
    }

    /// The server of the message [`Leadership::since`].
    pub fn named_by(&self) -> SocketAddr {
        self.named_by
    }

    /// When a message last named the leader, within a few seconds.
    pub fn confirmed(&self) -> Time {
        self.in_sync_confirmed.max(self.since.time)
    }

    /// The ids of the brokers with replicas; empty if they aren't known.
    pub fn replicas(&self) -> &[i32] {
        &self.replicas
    }

    /// The sorted ids in the ISR; empty if they aren't known.
    pub fn in_sync(&self) -> &[i32] {
        &self.in_sync
    }

    /// The ids of the replicas that aren't known to be in the ISR.
    pub fn out_of_sync(&self) -> impl Iterator<Item = i64> {
        self.replicas.iter().copied().filter(|id| !self.in_sync.contains(id)).map(i64::from)
    }

    /// The times of the first and, within a few seconds, the last message that had the current ISR.
    pub fn in_sync_times(&self) -> (Time, Time) {
        (self.in_sync_since, self.in_sync_confirmed)
    }

    /// When a message last had its ISR, or said that it has no leader, within a few seconds.
    pub fn last_seen(&self) -> Time {
        self.in_sync_confirmed.max(self.listed)
    }

    pub fn is_offline(&self) -> bool {
        self.is_known && self.leader.is_none()
    }

    /// Whether it had no leader at some time, or one that wasn't in sync.
    pub fn was_offline(&self) -> bool {
        self.was_offline
    }

    /// Whether it has a leader, but the ISR lacks replicas. Replicas that a reassignment is adding don't count.
    pub fn is_under_replicated(&self) -> bool {
        let adding = self.running_reassignment().map_or(0, |reassignment| reassignment.adding.len());
        self.leader.is_some() && !self.in_sync.is_empty() && self.in_sync.len() + adding < self.replicas.len()
    }

    pub(crate) fn last_reassignment(&self) -> Option<&Reassignment> {
        self.reassignment.as_deref()
    }

    pub fn running_reassignment(&self) -> Option<&Reassignment> {
        self.last_reassignment().filter(|reassignment| !reassignment.is_finished)
    }

    /// Whether some brokers may not have learned of the controller's last decision yet.
    pub(super) fn is_decision_spreading(&self, now: Time) -> bool {
        self.decided.is_some_and(|decided| now - decided < PROPAGATION)
    }
}

/// Learning from brokers. A returned `bool` says whether the leader, its epoch, the replicas or the ISR have changed.
impl Leadership {
    pub(super) fn new(message: &Observation<'_>) -> Self {
        Self {
            leader: None,
            is_known: false,
            is_doubtful: false,
            epoch: None,
            since: message.reference(),
            named_by: message.broker,
            replicas: Box::default(),
            in_sync: Box::default(),
            in_sync_since: message.time,
            in_sync_confirmed: message.time,
            listed: message.time,
            reassignment: None,
            was_offline: false,
            decided: None,
            told: None,
            has_leader_per_client: false,
        }
    }

    /// Applies the entry of the partition in a list such as a Metadata response.
    pub(super) fn apply_listed(&mut self, listed: &Led, source: &mut Source<'_, '_>) -> bool {
        let told = listed.leader.zip(listed.epoch).map(|(leader, epoch)| ToldLeader {
            leader,
            epoch,
            client: source.message.instance(),
        });
        if let Some((before, now)) = self.told.zip(told)
            && before.epoch == now.epoch
        {
            // In Kafka, each change of the leader starts another epoch. A topic with real replicas was created again.
            let differs_by_client = before.leader != now.leader && before.client != now.client;
            self.has_leader_per_client |= differs_by_client && listed.replicas.len() == 1;
            if self.has_leader_per_client {
                return false;
            }
        }
        // Brokers learn of a change one after the other. If the same one goes back in a list, the topic was created again.
        // A refusal names the leader from the state of its replica, which can be behind the broker's own lists.
        let has_older_epoch = listed.epoch.is_some() && listed.epoch < self.epoch;
        let is_refusal = matches!(i64::from(listed.error), NOT_LEADER_OR_FOLLOWER | FENCED_LEADER_EPOCH);
        if has_older_epoch && (is_refusal || source.message.broker != self.named_by) {
            return false;
        }
        self.told = told;
        self.has_leader_per_client = false;
        let mut has_changed = self.set_replicas(&listed.replicas, source);
        // The partition has a leader, but not for this listener.
        if i64::from(listed.error) == LISTENER_NOT_FOUND {
            self.is_doubtful = true;
            return has_changed;
        }
        let has_other_epoch = listed.epoch.is_some() && listed.epoch != self.epoch;
        if listed.leader != self.leader || has_other_epoch {
            self.set_leader(listed.leader, listed.epoch, source);
            has_changed = true;
        }
        self.is_known = true;
        self.was_offline |= listed.leader.is_none();
        self.listed = source.message.time;
        if !listed.in_sync.is_empty() {
            has_changed |= self.set_in_sync(&listed.in_sync, source);
        }
        has_changed
    }

    /// Applies what a node has answered for the partition in a response to Produce or Fetch.
    #[inline]
    pub(super) fn apply_answer(&mut self, node: i64, error: Option<i64>, source: &mut Source<'_, '_>) -> bool {
        if self.leader == Some(node) {
            match error {
                None => self.is_doubtful = false,
                Some(NOT_LEADER_OR_FOLLOWER) => self.is_doubtful = true,
                Some(_) => {}
            }
            return false;
        }
        // Consumers may also fetch from followers.
        let needs_leader = source.message.key == Some(ApiKey::PRODUCE) || source.message.is_replication;
        if error.is_some() || !needs_leader {
            return false;
        }
        // Two brokers take turns, although neither has refused the partition, and it has no second replica that could lead.
        let is_back = !self.is_doubtful && self.told.is_some_and(|told| told.leader == node);
        self.has_leader_per_client |= is_back && self.replicas.len() == 1;
        if self.has_leader_per_client {
            return false;
        }
        self.set_leader(Some(node), self.next_epoch(), source);
        true
    }

    fn next_epoch(&self) -> Option<i32> {
        self.epoch.map(|epoch| epoch.saturating_add(1))
    }

    fn set_leader(&mut self, leader: Option<i64>, epoch: Option<i32>, source: &mut Source<'_, '_>) {
        if self.is_known && leader != self.leader {
            source.record(EventKind::Leader { before: self.leader, after: leader });
        }
        self.leader = leader;
        self.epoch = epoch;
        self.is_known = true;
        self.is_doubtful = false;
        self.since = source.message.reference();
        self.named_by = source.message.broker;
    }

    fn set_in_sync(&mut self, sorted: &[i32], source: &mut Source<'_, '_>) -> bool {
        self.in_sync_confirmed = source.message.time;
        if *sorted == *self.in_sync {
            return false;
        }
        self.in_sync_since = source.message.time;
        let before = mem::replace(&mut self.in_sync, sorted.into());
        if !before.is_empty() {
            source.record(EventKind::InSync { before, after: sorted.into() });
        }
        true
    }

    fn set_replicas(&mut self, replicas: &[i32], source: &mut Source<'_, '_>) -> bool {
        if replicas.is_empty() || *replicas == *self.replicas {
            return false;
        }
        let before = mem::replace(&mut self.replicas, replicas.into());
        // Dropping the old replicas is the last step of a reassignment.
        if replicas.len() < before.len() {
            self.finish_reassignment();
        }
        if !before.is_empty() {
            source.record_text(EventType::Replicas, format!("replicas changed from {before:?} to {replicas:?}"));
        }
        true
    }
}

/// Learning from the controller.
impl Leadership {
    pub(super) fn apply_decision(&mut self, change: &PartitionChange, source: &mut Source<'_, '_>) {
        if source.message.is_of_metadata_log {
            self.decided = Some(source.message.time);
        }
        self.told = None;
        self.has_leader_per_client = false;
        self.decide_leader(change, source);
        self.decide_in_sync(change, source);
        self.decide_replicas(change, source);
    }

    fn decide_leader(&mut self, change: &PartitionChange, source: &mut Source<'_, '_>) {
        let Some(id) = change.leader else { return };
        let leader = (id >= 0).then_some(id);
        if !self.is_known && is_delta(change) {
            match leader {
                Some(id) => source.record_text(EventType::Leader, format!("leader is now broker {id}")),
                None => source.record_text(EventType::Leader, "no leader"),
            }
        }
        let stated_epoch = change.epoch.and_then(|epoch| i32::try_from(epoch).ok());
        let lowest_epoch = if leader == self.leader { self.epoch } else { self.next_epoch() };
        self.set_leader(leader, stated_epoch.or(lowest_epoch), source);
        self.was_offline |= leader.is_none() || change.is_unclean;
        if change.is_unclean {
            source.record_text(EventType::Election, format!("unclean election of broker {id}"));
        }
    }

    fn decide_in_sync(&mut self, change: &PartitionChange, source: &mut Source<'_, '_>) {
        let Some(mut in_sync) = change.in_sync.clone() else { return };
        in_sync.sort_unstable();
        if self.in_sync.is_empty() && is_delta(change) {
            source.record_text(EventType::InSync, format!("ISR is now {in_sync:?}"));
        }
        self.set_in_sync(&in_sync, source);
    }

    fn decide_replicas(&mut self, change: &PartitionChange, source: &mut Source<'_, '_>) {
        let was_moving = self.running_reassignment().is_some();
        if let Some(replicas) = &change.replicas {
            self.set_replicas(replicas, source);
        }
        if change.adding.is_none() && change.removing.is_none() {
            return;
        }
        let adding = change.adding.clone().unwrap_or_default();
        let removing = change.removing.clone().unwrap_or_default();
        let is_moving = !adding.is_empty() || !removing.is_empty();
        if is_moving && !was_moving {
            source.record_text(
                EventType::Reassignment,
                format!("reassignment adds replicas {adding:?} and removes {removing:?}"),
            );
            self.reassignment = Some(Box::new(Reassignment { adding, is_finished: false }));
        } else if !is_moving && (was_moving || is_delta(change)) {
            source.record_text(EventType::Reassignment, "reassignment has ended");
            self.finish_reassignment();
        }
    }

    fn finish_reassignment(&mut self) {
        if let Some(reassignment) = &mut self.reassignment {
            reassignment.is_finished = true;
        }
    }
}

/// Whether a decision only has the values that have changed, so that each is an event even if the old one isn't known. The
/// whole state of a partition comes with an epoch.
fn is_delta(change: &PartitionChange) -> bool {
    change.epoch.is_none()
}

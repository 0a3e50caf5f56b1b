//! The controllers: who votes, and who leads.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use kafkascope_base::bounded::Table;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::codes::INVALID_VOTER_KEY;

use super::MAX_BROKERS;
use super::api_keys::{BEGIN_QUORUM_EPOCH, LEADER_AND_ISR, STOP_REPLICA, UPDATE_METADATA, VOTE};
use crate::model::{Aspect, Coverage, Moment, Silence, Subject, Tally, Timeline};
use crate::observation::{EventType, Field, Observation};

const MAX_VOTERS: usize = 32;

#[derive(Debug, Default)]
pub struct Quorum {
    pub voters: BTreeSet<i64>,
    /// A message has listed all voters.
    pub has_all_voters: bool,
    /// The controller with the highest epoch that a message has named.
    pub leader: Option<ActiveController>,
    /// The controller is a broker that `ZooKeeper` has elected.
    pub is_zookeeper: bool,
    election: Election,
    addresses: Table<SocketAddr, VoterAddress, MAX_BROKERS>,
}

#[derive(Debug, Clone, Copy)]
pub struct ActiveController {
    pub id: i64,
    pub epoch: i64,
}

/// An election whose outcome no message has named yet.
#[derive(Debug, Default)]
struct Election {
    requests: Tally,
    last_request: Option<Moment>,
    longest_pause: Option<Silence>,
}

/// An address to which Vote or `BeginQuorumEpoch` requests were sent.
#[derive(Debug, Default)]
pub struct VoterAddress {
    /// The ids of the voters for which the requests were meant.
    pub expected: BTreeSet<i64>,
    /// The responses with `INVALID_VOTER_KEY`, by which a node says that it isn't that voter.
    pub refusals: Tally,
}

impl Quorum {
    /// The Vote requests since a leader was last named, or could have been in a message that is missing.
    pub fn open_votes(&self) -> &Tally {
        &self.election.requests
    }

    /// The longest time between two of the [open votes](Quorum::open_votes).
    pub fn longest_pause_between_votes(&self) -> Option<Silence> {
        self.election.longest_pause
    }

    pub fn voter_addresses(&self) -> impl Iterator<Item = (SocketAddr, &VoterAddress)> {
        self.addresses.rows().map(|(address, voter)| (*address, voter))
    }

    pub(super) fn message(&mut self, message: &Observation<'_>, coverage: &Coverage, timeline: &mut Timeline) {
        if matches!(message.key, Some(VOTE | BEGIN_QUORUM_EPOCH)) {
            self.learn_voters(message);
            if message.key == Some(VOTE) && message.is_request() {
                self.election.add(message, coverage);
            }
        }
        if let Some(controller) = named_controller(message) {
            self.learn_leader(controller, message, timeline);
        }
    }

    /// Takes a list of all voters.
    pub(super) fn set_voters(&mut self, voters: &[i64]) {
        if !voters.is_empty() {
            self.voters = voters.iter().copied().take(MAX_VOTERS).collect();
            self.has_all_voters = true;
        }
    }

    fn learn_voters(&mut self, message: &Observation<'_>) {
        let (_, address) = self.addresses.row(message.broker);
        if let Some(receiver) = first_value(message, Field::Voter) {
            add_voter(&mut address.expected, receiver);
            add_voter(&mut self.voters, receiver);
        }
        if let Some(sender) = first_value(message, Field::Sender) {
            add_voter(&mut self.voters, sender);
        }
        if let Some(error) = message.error_among(&[INVALID_VOTER_KEY]) {
            address.refusals.add(message, Some(error));
        }
    }

    fn learn_leader(&mut self, controller: ActiveController, message: &Observation<'_>, timeline: &mut Timeline) {
        self.is_zookeeper = matches!(message.key, Some(LEADER_AND_ISR | STOP_REPLICA | UPDATE_METADATA));
        if !self.is_zookeeper {
            add_voter(&mut self.voters, controller.id);
        }
        if self.leader.is_none_or(|known| controller.epoch > known.epoch) {
            let was_elected_in_capture = self.leader.is_some() || self.election.requests.count > 0;
            if was_elected_in_capture {
                let text = format!("controller {} is active in epoch {}", controller.id, controller.epoch);
                timeline.change(EventType::Election, Subject::ALL, text, message.reference());
            }
            self.leader = Some(controller);
        }
        self.election = Election::default();
    }
}

impl Election {
    fn add(&mut self, request: &Observation<'_>, coverage: &Coverage) {
        let pause = self.last_request.and_then(|last| coverage.between(last, request, Aspect::Messages));
        if let Some(pause) = pause {
            if self.longest_pause.is_none_or(|longest| pause.duration() >= longest.duration()) {
                self.longest_pause = Some(pause);
            }
        } else {
            // A missing message may have named a leader.
            *self = Self::default();
        }
        self.last_request = Some(Moment::of(request));
        self.requests.add(request, None);
    }
}

fn named_controller(message: &Observation<'_>) -> Option<ActiveController> {
    let id = first_value(message, Field::Controller)?;
    let epoch = first_value(message, Field::ControllerEpoch)?;
    // In other Fetch responses, these fields have the leaders of ordinary partitions.
    let is_served_from_metadata_log = message.is_of_metadata_log && !message.has(Field::Error);
    if message.key == Some(ApiKey::FETCH) && !is_served_from_metadata_log {
        return None;
    }
    Some(ActiveController { id, epoch })
}

/// The first value of a field, unless it is negative, which stands for an unknown id or epoch.
fn first_value(message: &Observation<'_>, field: Field) -> Option<i64> {
    let (_, fact) = message.rows_with(field).next()?;
    (fact.int() >= 0).then_some(fact.int())
}

fn add_voter(voters: &mut BTreeSet<i64>, id: i64) {
    if voters.len() < MAX_VOTERS {
        voters.insert(id);
    }
}

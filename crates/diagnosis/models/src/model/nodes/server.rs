//! An address that answers Kafka requests: a listener of a node, or a service or proxy in front of nodes.

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::ClusterKey;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::codes::REBOOTSTRAP_REQUIRED;

use super::api_keys::{BEGIN_QUORUM_EPOCH, BROKER_REGISTRATION, CONTROLLER_REGISTRATION, END_QUORUM_EPOCH, VOTE};
use super::delays::Delays;
use super::leadership::Leadership;
use super::periods::Periods;
use crate::model::Tally;
use crate::observation::{Field, Observation};

/// An address that answers for this many nodes is none of them.
const MAX_ROLES: usize = 8;
const MAX_FOLLOWERS: usize = 64;
/// Kafka's API keys are below this, which bounds the list of answered versions.
const MAX_APIS: i16 = 128;
/// Leaders move without a trace in the capture. This is a margin for a client that was told a leader to get to it.
const MAX_LEADER_AGE: Duration = Duration::from_seconds(15);

#[derive(Debug, Default)]
pub struct Server {
    cluster: ClusterKey,
    clues: NodeClues,
    offered_versions: Vec<(ApiKey, i64)>,
    offer: Tally,
    answered_versions: Vec<(ApiKey, i16)>,
    has_removed_versions: bool,
    is_controller: bool,
    first_response: Option<Time>,
    last_response: Time,
    responses: u64,
    /// The ApiVersions responses which say that the client has reached another node than it meant to (KIP-1242).
    wrong_node_responses: u64,
    /// The writes with `acks=0`.
    unanswered_writes: u64,
    delays: Delays,
    /// When it served partitions as their leader.
    pub(super) serving: Periods,
    /// When it said that it doesn't lead a partition.
    pub(super) declining: Periods,
}

/// What tells which node of its cluster a server is.
#[derive(Debug, Default)]
struct NodeClues {
    /// The node that is advertised at its address, as of `address_revision`.
    advertised: Option<i64>,
    address_revision: u64,
    roles: Vec<Role>,
    /// The first nodes that have fetched from it.
    followers: Vec<i64>,
}

/// A node for which a server has answered, as a leader or as the active controller.
#[derive(Debug)]
struct Role {
    node: i64,
    responses: u64,
}

/// What it has answered.
impl Server {
    /// The cluster of its last response.
    pub fn cluster(&self) -> ClusterKey {
        self.cluster
    }

    /// The times of its first and its last response.
    pub fn answering_period(&self) -> Option<(Time, Time)> {
        Some((self.first_response?, self.last_response))
    }

    /// The number of answered requests, plus writes with `acks=0`.
    pub fn requests(&self) -> u64 {
        self.responses + self.unanswered_writes
    }

    pub fn responses(&self) -> u64 {
        self.responses
    }

    /// Whether all of its responses say that it isn't the node that the client expected.
    pub fn has_only_denied_its_id(&self) -> bool {
        self.responses > 0 && self.wrong_node_responses == self.responses
    }

    pub fn delays(&self) -> &Delays {
        &self.delays
    }

    /// Whether it has answered requests that only controllers get.
    pub(crate) fn is_controller(&self) -> bool {
        self.is_controller
    }

    /// The periods in which it answered Produce or Fetch with `NOT_LEADER_OR_FOLLOWER` or `FENCED_LEADER_EPOCH`.
    pub fn declining_periods(&self) -> impl Iterator<Item = (Time, Time)> {
        self.declining.all()
    }

    /// The highest version of each API in its last ApiVersions response, sorted by key.
    pub fn offered_versions(&self) -> &[(ApiKey, i64)] {
        &self.offered_versions
    }

    pub fn has_offered_versions(&self) -> bool {
        !self.offered_versions.is_empty()
    }

    /// The first ApiVersions response that had the offered versions.
    pub fn offer(&self) -> &Tally {
        &self.offer
    }

    /// The highest version of an API that it offers.
    pub fn max_version(&self, api: ApiKey) -> Option<i64> {
        let position = self.offered_versions.binary_search_by_key(&api, |(key, _)| *key).ok()?;
        self.offered_versions.get(position).map(|(_, version)| *version)
    }

    /// The highest version in which it has answered each API.
    pub(crate) fn answered_versions(&self) -> &[(ApiKey, i16)] {
        &self.answered_versions
    }

    pub(crate) fn max_answered_version(&self, api: ApiKey) -> Option<i16> {
        self.answered_versions.iter().find(|(key, _)| *key == api).map(|(_, version)| *version)
    }

    /// Whether it has answered a version that Kafka 4 doesn't support.
    pub(crate) fn has_removed_versions(&self) -> bool {
        self.has_removed_versions
    }

    pub(super) fn count_unanswered_write(&mut self) {
        self.unanswered_writes += 1;
    }

    pub(super) fn response(&mut self, request: Option<&Observation<'_>>, response: &Observation<'_>) {
        self.first_response.get_or_insert(response.time);
        self.last_response = self.last_response.max(response.time);
        self.responses += 1;
        let Some(api @ ApiKey(0..MAX_APIS)) = response.key else { return };
        self.is_controller |= response.is_of_metadata_log || is_for_controllers(api);
        if let Some(request) = request {
            self.delays.add(request, response);
            self.has_removed_versions |= request.is_removed;
            match self.answered_versions.iter_mut().find(|(known, _)| *known == api) {
                Some((_, version)) => *version = request.version.max(*version),
                None => self.answered_versions.push((api, request.version)),
            }
        }
        if api != ApiKey::API_VERSIONS {
            return;
        }
        if response.rows_with(Field::Error).any(|(_, error)| error.int() == REBOOTSTRAP_REQUIRED) {
            self.wrong_node_responses += 1;
        }
        // A broker that doesn't know the version of the request only returns an error.
        if !response.has(Field::Error) && !response.is_incomplete {
            self.learn_offer(response);
        }
    }

    fn learn_offer(&mut self, response: &Observation<'_>) {
        let keys = response.rows_with(Field::ApiKey);
        let mut versions: Vec<_> =
            keys.filter_map(|(row, key)| Some((ApiKey(key.int() as i16), row.int(Field::MaxVersion)?))).collect();
        versions.sort_unstable();
        if !versions.is_empty() && versions != self.offered_versions {
            self.offered_versions = versions;
            self.offer = Tally::of(response, None);
        }
        self.offer.is_selected |= response.is_match;
    }
}

/// Which node it is.
impl Server {
    /// Node ids only mean something within a cluster, so a server that changes its cluster forgets them.
    pub(super) fn set_cluster(&mut self, cluster: ClusterKey) {
        if self.cluster != cluster {
            self.cluster = cluster;
            self.clues = NodeClues::default();
        }
    }

    /// The node that is advertised at its address. That is looked up once for each revision of the addresses.
    pub(super) fn advertised_node(&mut self, revision: u64, look_up: impl FnOnce() -> Option<i64>) -> Option<i64> {
        if self.clues.address_revision != revision {
            self.clues.address_revision = revision;
            self.clues.advertised = look_up();
        }
        self.clues.advertised
    }

    /// The node for which it has answered. A tenth may differ, because the capture can show a new leader late.
    pub(super) fn acting_node(&self) -> Option<i64> {
        let roles = &self.clues.roles;
        if roles.len() >= MAX_ROLES {
            return None;
        }
        let total: u64 = roles.iter().map(|role| role.responses).sum();
        roles.iter().find(|role| role.responses >= total - total / 10).map(|role| role.node)
    }

    /// The node that it must be if it serves a partition at this time. `None` if the partition may have moved since its
    /// leader was named: that was long ago, or before this server last gave up a partition.
    pub(super) fn implied_by(&self, leadership: &Leadership, time: Time) -> Option<i64> {
        let named = leadership.confirmed();
        let may_have_moved = time - named > MAX_LEADER_AGE || self.declining.last() >= Some(named);
        if may_have_moved { None } else { leadership.leader() }
    }

    /// Counts a response that only this node can have sent.
    pub(super) fn act_as(&mut self, node: i64) {
        let roles = &mut self.clues.roles;
        if let Some(role) = roles.iter_mut().find(|role| role.node == node) {
            role.responses += 1;
        } else if roles.len() < MAX_ROLES {
            roles.push(Role { node, responses: 1 });
        }
    }

    pub(super) fn is_followed_by(&self, node: i64) -> bool {
        self.clues.followers.contains(&node)
    }

    pub(super) fn add_follower(&mut self, node: i64) {
        if self.clues.followers.len() < MAX_FOLLOWERS && !self.is_followed_by(node) {
            self.clues.followers.push(node);
        }
    }
}

fn is_for_controllers(api: ApiKey) -> bool {
    matches!(
        api,
        VOTE | BEGIN_QUORUM_EPOCH
            | END_QUORUM_EPOCH
            | ApiKey::FETCH_SNAPSHOT
            | BROKER_REGISTRATION
            | ApiKey::BROKER_HEARTBEAT
            | CONTROLLER_REGISTRATION
    )
}

//! Learns from how servers answer, and above all from who serves or refuses a partition.

use kafkascope_base::duration::Duration;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::codes::{FENCED_LEADER_EPOCH, NOT_LEADER_OR_FOLLOWER};

use super::Nodes;
use super::node::sending_node;
use crate::model::{Coverage, Peers, Timeline};
use crate::observation::{Field, Observation, Place, Symbols};

/// Errors further apart are taken to have different causes. It is a margin over `retry.backoff.max.ms` (1 s).
const MAX_ERROR_PAUSE: Duration = Duration::from_seconds(5);
/// A leader with an idle consumer answers every `fetch.max.wait.ms` (500 ms in Java, 5 s in franz-go). Twice Java's
/// wait ends a period of serving.
const MAX_SERVING_PAUSE: Duration = Duration::SECOND;

/// A client that asks a broker for a partition that the broker doesn't lead, and the error code that it gets.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Misdirection {
    pub peers: Peers,
    pub place: Place,
    pub code: i64,
}

impl Nodes {
    /// Learns the leaders of the partitions in a response if the node at its address is known, and otherwise that node.
    pub(in crate::model) fn learn_from_serving(
        &mut self,
        request: &Observation<'_>,
        response: &Observation<'_>,
        timeline: &mut Timeline,
    ) {
        if !is_produce_or_fetch(response) {
            return;
        }
        let Some(cluster) = self.clusters.get(&response.cluster) else { return };
        let Some(server) = self.servers.entry(response.broker) else { return };
        server.set_cluster(cluster.key);
        let look_up = || cluster.roster.advertised_at(response.broker);
        if let Some(id) = server.advertised_node(self.address_revision, look_up) {
            self.leaders.correct_by_response(response, id, timeline);
            return;
        }

        if response.is_replication
            && let Some(follower) = sending_node(request)
        {
            server.add_follower(follower);
        }
        if !is_from_leader(request, response) {
            return;
        }
        let Some((_, place)) = response.partitions().next() else { return };
        let leader = if response.is_of_metadata_log {
            cluster.quorum.leader.map(|controller| controller.id)
        } else {
            self.leaders.get(place).and_then(|leadership| server.implied_by(leadership, response.time))
        };
        if let Some(leader) = leader {
            server.act_as(leader);
        }
    }

    /// Takes a message of a replica.
    pub(in crate::model) fn replication(&mut self, message: &Observation<'_>, coverage: &Coverage) {
        self.followers.message(message, coverage);
    }

    /// Takes any response, with its request if that was captured.
    pub(in crate::model) fn response(
        &mut self,
        request: Option<&Observation<'_>>,
        response: &Observation<'_>,
        names: &mut Symbols,
        timeline: &mut Timeline,
    ) {
        self.watch_server(request, response);
        if let Some(request) = request {
            self.learn_from_outcome(request, response, names, timeline);
        }
    }

    fn watch_server(&mut self, request: Option<&Observation<'_>>, response: &Observation<'_>) {
        let (_, server) = self.servers.row(response.broker);
        server.set_cluster(response.cluster);
        server.response(request, response);
        if !is_for_leader(response) {
            return;
        }
        let is_of_log = is_produce_or_fetch(response) && !response.is_of_metadata_log;
        if is_of_log && request.is_some_and(|request| is_from_leader(request, response)) {
            server.serving.add(response.time, MAX_SERVING_PAUSE);
        }
        // Brokers and controllers fetch, too, and find new leaders in other ways.
        let is_for_client = request.is_some() && !response.is_replication;
        for (row, error) in response.rows_with(Field::Error) {
            let code = error.int();
            if !matches!(code, NOT_LEADER_OR_FOLLOWER | FENCED_LEADER_EPOCH) {
                continue;
            }
            if is_of_log {
                server.declining.add(response.time, MAX_ERROR_PAUSE);
            }
            if is_for_client && let Some(place) = row.place() {
                let (_, bursts) = self.misdirections.row(Misdirection { peers: Peers::of(response), place, code });
                bursts.at(response.time, MAX_ERROR_PAUSE).add(response, Some(error));
            }
        }
    }
}

fn is_produce_or_fetch(message: &Observation<'_>) -> bool {
    matches!(message.key, Some(ApiKey::PRODUCE | ApiKey::FETCH))
}

/// Whether clients send requests of its API to the leaders of their partitions.
fn is_for_leader(message: &Observation<'_>) -> bool {
    const DELETE_RECORDS: ApiKey = ApiKey(21);
    const DESCRIBE_PRODUCERS: ApiKey = ApiKey(61);

    matches!(
        message.key,
        Some(
            ApiKey::PRODUCE
                | ApiKey::FETCH
                | ApiKey::LIST_OFFSETS
                | ApiKey::OFFSET_FOR_LEADER_EPOCH
                | ApiKey::SHARE_FETCH
                | ApiKey::SHARE_ACKNOWLEDGE
                | DELETE_RECORDS
                | DESCRIBE_PRODUCERS
        )
    )
}

/// Whether a response comes from the leader of its partitions. A consumer with a rack may be fetching from a follower.
fn is_from_leader(request: &Observation<'_>, response: &Observation<'_>) -> bool {
    !response.has(Field::Error) && !request.has(Field::Rack)
}

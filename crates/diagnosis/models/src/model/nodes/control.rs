//! Learns which nodes are in a cluster, and applies what controllers and administrators do to it.

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;

use super::api_keys::{BROKER_REGISTRATION, CONTROLLER_REGISTRATION};
use super::cluster::Cluster;
use super::leaders::Leaders;
use super::node::sending_node;
use super::roster::Recency;
use super::{Nodes, commands};
use crate::model::{Coverage, Offset, Subject, Timeline};
use crate::observation::{Field, NodeState, Observation, Resource, Statement, Symbols};

/// A node that starts or catches up reads old records of the metadata log. Beyond this margin, they are no events.
const MAX_NEWS_AGE: Duration = Duration::from_seconds(60);

impl Nodes {
    /// Learns what a message says about the nodes of its cluster, and about the decisions of the controller.
    pub(in crate::model) fn learn_membership(
        &mut self,
        message: &Observation<'_>,
        coverage: &Coverage,
        names: &mut Symbols,
        timeline: &mut Timeline,
    ) {
        if message.fault.is_some() {
            return;
        }
        let Some(cluster) = self.clusters.get_mut(&message.cluster) else { return };
        cluster.quorum.message(message, coverage, timeline);
        if let Some(id) = sending_node(message) {
            learn_sender(cluster, id, message, timeline);
        }
        if message.key == Some(ApiKey::METADATA) && !message.is_request() && message.is_decoded {
            let (_, ids) = self.cluster_ids.row(message.broker);
            ids.add(message);
            learn_broker_list(cluster, message, names, timeline);
        }
        if message.is_of_metadata_log && !message.is_request() {
            cluster.last_report = Some(message.time);
            cluster.last_log_response = Some(message.time);
        }
        if !message.statements.is_empty() && !is_registration(message) {
            self.apply_statements(message, names, timeline);
        }
    }

    /// Learns from the requests that only count with their responses: registrations, and the commands of administrators.
    pub(super) fn learn_from_outcome(
        &mut self,
        request: &Observation<'_>,
        response: &Observation<'_>,
        names: &mut Symbols,
        timeline: &mut Timeline,
    ) {
        if is_registration(request) && response.error().is_none() {
            self.apply_statements(request, names, timeline);
        }
        commands::record(request, response, names, timeline);
    }

    fn apply_statements(&mut self, message: &Observation<'_>, names: &mut Symbols, timeline: &mut Timeline) {
        let Some(cluster) = self.clusters.get_mut(&message.cluster) else { return };
        let applied_before = cluster.applied_offset;
        let now = controller_time(message);
        for (statement, record) in &message.statements {
            let mut recency = Recency::News;
            if let Some((offset, written)) = *record {
                let offset = Some(Offset::new(offset));
                // Each node fetches the same records.
                if offset <= applied_before {
                    continue;
                }
                cluster.applied_offset = cluster.applied_offset.max(offset);
                if now.is_none_or(|now| now - written >= MAX_NEWS_AGE) {
                    recency = Recency::History;
                }
            }
            apply_statement(statement, message, recency, cluster, &mut self.leaders, names, timeline);
        }
    }
}

/// Learns about a node from a request that it has sent.
fn learn_sender(cluster: &mut Cluster, id: i64, request: &Observation<'_>, timeline: &mut Timeline) {
    let is_broker_heartbeat = request.has(Field::WantsShutdown);
    let is_follower_fetch = request.key == Some(ApiKey::FETCH) && !request.is_of_metadata_log;
    let (_, node) = cluster.roster.nodes.row(id);
    node.host = Some(request.client.ip());
    node.is_broker |= is_broker_heartbeat || is_follower_fetch;

    let wants_shutdown = request.top().int(Field::WantsShutdown) == Some(1);
    if wants_shutdown || request.key == Some(ApiKey::CONTROLLED_SHUTDOWN) {
        cluster.roster.set_state(id, NodeState::ShuttingDown, request.reference(), Recency::News, timeline);
    }
}

/// Learns from the brokers in a complete Metadata response.
fn learn_broker_list(cluster: &mut Cluster, response: &Observation<'_>, names: &mut Symbols, timeline: &mut Timeline) {
    let replaced = cluster.views.add(response);
    let Some(list) = cluster.views.lists.get(&response.broker) else { return };
    cluster.roster.note_duties(response, &list.brokers);
    cluster.roster.note_absences(response, &list.brokers, names);
    if let Some(previous) = replaced {
        cluster.roster.apply_new_list(&previous, &list.brokers, response.reference(), timeline);
    } else if let Some(since) = list.responses.first() {
        cluster.roster.apply_repeated_list(&list.brokers, since, response.reference(), timeline);
    }
    cluster.last_report = Some(response.time);
}

fn apply_statement(
    statement: &Statement,
    message: &Observation<'_>,
    recency: Recency,
    cluster: &mut Cluster,
    leaders: &mut Leaders,
    names: &mut Symbols,
    timeline: &mut Timeline,
) {
    let reference = message.reference();
    match statement {
        Statement::Node(registration) => cluster.roster.register(registration, reference, recency, timeline),
        Statement::State(id, state) => cluster.roster.set_state(*id, *state, reference, recency, timeline),
        Statement::Alive(ids) => {
            let mut ids = ids.clone();
            ids.sort_unstable();
            cluster.roster.apply_new_list(&[], &ids, reference, timeline);
        }
        Statement::Voters(voters) => cluster.quorum.set_voters(voters),
        Statement::Partition(topic, change) => {
            let mut discarded = Timeline::default();
            let timeline = if recency == Recency::News { timeline } else { &mut discarded };
            leaders.apply_decision((names.add_topic(topic), change.partition), change, message, timeline);
        }
        Statement::Change(kind, resource, text) => {
            let resource = resource.as_ref().map(|name| names.add_resource(name, message.cluster));
            if recency == Recency::News {
                let subject = resource.map_or(Subject::ALL, |resource| Subject::ALL.resource(resource));
                let noun = match resource {
                    Some(Resource::Group(_)) => "group ",
                    Some(Resource::Transaction(_)) => "transactional id ",
                    Some(Resource::Topic(_)) | None => "",
                };
                timeline.change(*kind, subject, format!("{noun}{} {text}", subject.name(names)), reference);
            }
        }
    }
}

/// The time of a response from the metadata log by the controller's clock, which may differ from the capture's: that of its
/// newest record. Controllers write one twice a second. `None` if the node that fetches hasn't caught up.
fn controller_time(response: &Observation<'_>) -> Option<Time> {
    for (row, _) in response.partitions() {
        let Some(last_batch) = row.batches().last() else { continue };
        if row.int(Field::HighWatermark) > Some(last_batch.end()) {
            return None;
        }
        let (_, newest) = last_batch.timestamps?;
        return Some(Time::from_nanoseconds(newest.saturating_mul(Time::MILLISECOND)));
    }
    Some(response.time)
}

fn is_registration(message: &Observation<'_>) -> bool {
    matches!(message.key, Some(BROKER_REGISTRATION | CONTROLLER_REGISTRATION))
}

//! Follows the flows of the subjects in a scope: to their siblings, the other ends of their topics, and their brokers.

use std::net::{IpAddr, SocketAddr};

use foldhash::HashSet;
use kafkascope_findings::{Area, Finding};
use kafkascope_models::observation::{Instance, Symbol};
use kafkascope_models::scene::replicated;

use super::nodes;
use super::selection::Selection;
use super::values::id_stem;

#[derive(Debug, Default)]
pub(super) struct Focus {
    /// The clients that fit the scope.
    pub clients: HashSet<Instance>,
    /// The groups and topics that fit the scope, or that its clients use.
    pub groups: HashSet<Symbol>,
    pub topics: HashSet<Symbol>,
    /// All clients of these topics and groups, and the clients whose ids only differ by a number from a chosen one.
    pub neighbors: HashSet<Instance>,
    /// The hosts and the brokers of the neighbors, and of the failed connections that fit the scope.
    hosts: HashSet<IpAddr>,
    brokers: HashSet<SocketAddr>,
}

/// What a finding is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Distance {
    Subject,
    Neighborhood,
    Elsewhere,
}

/// A finding with its consequences, which are only shown together.
struct Family {
    findings: Vec<Finding>,
    /// The distance of the nearest one.
    distance: Distance,
}

impl Family {
    fn has_only_notes(&self) -> bool {
        !self.findings.iter().any(Finding::is_marked)
    }

    /// Mere notes about neighbors would only distract.
    fn is_relevant(&self) -> bool {
        self.distance == Distance::Subject || self.distance == Distance::Neighborhood && !self.has_only_notes()
    }
}

impl Focus {
    /// `None` without a scope, and if nothing fits it.
    pub(super) fn new(selection: Selection<'_>) -> Option<Self> {
        if selection.scope.is_all() {
            return None;
        }
        let mut focus = Self::default();
        focus.add_clients(selection);
        focus.add_topics(selection);
        focus.add_neighbors(selection);
        focus.add_failed_connections(selection);
        focus.topics.extend(selection.changed_topics());
        focus.groups.extend(selection.changed_groups());
        let has_traffic = !focus.hosts.is_empty() || !focus.topics.is_empty() || !focus.groups.is_empty();
        // A broker can be described even if it has no clients here.
        let has_broker =
            !selection.scope.chooses_flows() && selection.has_broker_name(nodes::all_names(selection.scene));
        (has_traffic || has_broker).then_some(focus)
    }

    fn add_clients(&mut self, selection: Selection<'_>) {
        for client in selection.clients() {
            self.clients.insert(client.instance);
            self.groups.extend(client.groups.iter().filter(|group| selection.has_group([**group])));
            let mut topics: Vec<Symbol> =
                client.roles().flat_map(|role| &role.places).map(|(topic, _)| *topic).collect();
            // Lookups are only a fallback, because Kafka Streams and some libraries look up topics that they don't use.
            if topics.is_empty() {
                topics.extend(client.activity.wanted.iter());
            }
            self.topics.extend(topics.into_iter().filter(|topic| selection.has_topic([*topic])));
        }
    }

    fn add_topics(&mut self, selection: Selection<'_>) {
        let scope = selection.scope;
        for ((topic, _), account) in selection.partitions() {
            self.topics.insert(topic);
            if scope.client.is_none() {
                self.groups.extend(selection.readers(account).filter_map(|reader| reader.group));
            }
        }
        if scope.topic.is_some() && scope.client.is_none() && scope.group.is_none() {
            let in_metadata = replicated(selection.models).map(|((topic, _), _)| topic);
            self.topics.extend(in_metadata.filter(|topic| selection.has_topic([*topic])));
        }
        let flows = &selection.scene.flows.topics;
        let aliases: Vec<_> = self.topics.iter().filter_map(|topic| flows.get(topic)?.alias).collect();
        self.topics.extend(aliases);
    }

    fn add_neighbors(&mut self, Selection { scene, models, .. }: Selection<'_>) {
        self.neighbors.extend(&self.clients);
        for flow in self.topics.iter().filter_map(|topic| scene.flows.topics.get(topic)) {
            self.neighbors.extend(&flow.producers);
            self.neighbors.extend(flow.readers.iter().flat_map(|reader| &reader.clients));
        }
        let stems: HashSet<_> = self.clients.iter().filter_map(|client| id_stem(&models.names, *client)).collect();
        for client in scene.description.clients.values() {
            let shares_group = client.groups.iter().any(|group| self.groups.contains(group));
            let is_sibling = id_stem(&models.names, client.instance).is_some_and(|stem| stems.contains(stem));
            if shares_group || is_sibling || self.neighbors.contains(&client.instance) {
                self.neighbors.insert(client.instance);
                self.hosts.insert(client.instance.host);
                self.brokers.extend(client.connections.iter().map(|connection| connection.broker));
            }
        }
    }

    /// Adds the hosts that never got to send a request. They have no groups or topics.
    fn add_failed_connections(&mut self, selection: Selection<'_>) {
        if selection.scope.group.is_some() || selection.scope.topic.is_some() {
            return;
        }
        for connection in selection.scene.connectivity.connections().filter(|connection| !connection.has_messages()) {
            if selection.has_client(connection.instance()) && selection.has_broker([connection.broker]) {
                self.hosts.insert(connection.client.ip());
                self.brokers.insert(connection.broker);
            }
        }
    }

    /// Keeps the findings about the focus with their causes and consequences, the nearest first. Returns the others.
    pub(super) fn remove_distant(&self, selection: Selection<'_>, findings: &mut Vec<Finding>) -> Vec<Finding> {
        let mut families: Vec<Family> = Vec::new();
        for finding in findings.drain(..) {
            let distance = self.distance(selection, &finding);
            // Consequences follow their cause.
            if finding.caused_by.is_some()
                && let Some(family) = families.last_mut()
            {
                family.distance = family.distance.min(distance);
                family.findings.push(finding);
            } else {
                families.push(Family { findings: vec![finding], distance });
            }
        }
        let (mut relevant, distant): (Vec<_>, Vec<_>) = families.into_iter().partition(Family::is_relevant);
        relevant.sort_by_cached_key(|family| (family.has_only_notes(), family.distance));
        findings.extend(relevant.into_iter().flat_map(|family| family.findings));
        distant.into_iter().flat_map(|family| family.findings).collect()
    }

    fn distance(&self, selection: Selection<'_>, finding: &Finding) -> Distance {
        if self.is_about_subject(selection, finding) {
            Distance::Subject
        } else if self.is_about_neighborhood(selection, finding) {
            Distance::Neighborhood
        } else {
            Distance::Elsewhere
        }
    }

    fn is_about_subject(&self, selection: Selection<'_>, finding: &Finding) -> bool {
        let about = &finding.about;
        if !selection.scope.chooses_flows() {
            return about.node.is_some_and(|(_, id)| selection.has_broker_name([id.to_string()]))
                || selection.has_broker(about.broker);
        }
        if selection.scope.topic.is_some() && !about.topics.is_empty() {
            return self.has_topic_of(finding);
        }
        let has_group = finding.subject.group.is_some_and(|group| self.groups.contains(&group));
        involves(finding, &self.clients) || has_group && (about.topics.is_empty() || self.has_topic_of(finding))
    }

    fn is_about_neighborhood(&self, selection: Selection<'_>, finding: &Finding) -> bool {
        let Finding { about, subject, .. } = finding;
        if self.has_topic_of(finding) || finding.info.area == Area::Cluster {
            return true;
        }
        let is_about_other_topics = !about.topics.is_empty() && selection.scope.chooses_flows();
        if involves(finding, &self.neighbors) && !is_about_other_topics {
            return true;
        }
        if subject.client_id().is_some() || subject.group.is_some() || subject.topic.is_some() {
            return false;
        }
        // A connection that fails has no client id, so it may be that of any client on its host.
        match subject.host {
            Some(host) => self.hosts.contains(&host),
            None => about.broker.is_none_or(|broker| self.brokers.contains(&broker)),
        }
    }

    fn has_topic_of(&self, finding: &Finding) -> bool {
        finding.about.topics.iter().any(|topic| self.topics.contains(topic))
    }
}

fn involves(Finding { about, .. }: &Finding, clients: &HashSet<Instance>) -> bool {
    about.clients.iter().any(|client| clients.contains(client))
        || about.peers.iter().any(|peers| clients.contains(&peers.instance))
}

//! The models: what a capture shows about each of Kafka's things.
//!
//! Each model has a folder, keeps a history of limited size, and answers questions about it. What needs several models belongs
//! in [`scene`](crate::scene), and a judgment belongs in a rule.
//!
//! Worker threads reduce messages to [`Observations`]. A [`Follower`] joins them to exchanges in capture order, and this file
//! passes them on to the models that the command [needs](Needs).

mod clients;
mod common;
mod connections;
mod coverage;
mod follower;
mod groups;
mod nodes;
mod observer;
mod partitions;
mod producers;
mod timeline;
mod violations;

use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::exchange::Exchange;
use kafkascope_traffic::conversation::{ConnectionEvent, ConnectionEventKind};

pub use self::clients::*;
pub use self::common::*;
pub use self::connections::*;
pub use self::coverage::*;
pub use self::follower::*;
pub use self::groups::*;
pub use self::nodes::*;
pub use self::observer::*;
pub use self::partitions::*;
pub use self::producers::*;
pub use self::timeline::*;
use self::violations::Known;
pub use self::violations::{
    Conformance, Expiry, First, Harm, Malformed, Rule, Sender, Violation, Violations, violation_layouts,
};
use crate::observation::{Distinct, Field, Needs, Observation, Symbol, Symbols};

/// What is known so far.
#[derive(Debug, Default)]
pub struct Models {
    pub connections: Connections,
    pub nodes: Nodes,
    pub clients: Clients,
    pub partitions: Partitions,
    pub groups: Groups,
    pub producers: Producers,
    pub coverage: Coverage,
    pub conformance: Conformance,
    /// The changes that the models have noticed, in capture order.
    pub timeline: Timeline,
    /// The texts of the symbols in all models.
    pub names: Symbols,
    /// The time of the latest message. Unlike the coverage, it is known whichever models are needed.
    end: Time,
}

impl Models {
    /// The topics that are written, read or committed.
    pub fn topics(&self) -> Distinct {
        Distinct::of_topics(&self.names, self.partitions.topics.rows().map(|(topic, _)| *topic))
    }

    /// Whether a topic doesn't exist any more when the messages of the models end, so that nothing in it waits to be read.
    /// A filter may select a range of time before its deletion.
    pub fn is_gone(&self, topic: Symbol) -> bool {
        if self.coverage.has_range() {
            self.names.was_deleted_by(topic, self.end)
        } else {
            self.names.is_deleted(topic)
        }
    }

    /// The connections to brokers, in the order in which they were opened.
    pub(crate) fn kafka_connections(&self) -> Vec<&Connection> {
        self.connections.of_kafka(&self.brokers(), None)
    }

    /// The connections to brokers that the filter selects.
    pub fn selected_connections(&self) -> Vec<&Connection> {
        if !self.coverage.filtering.has_filter() {
            return self.kafka_connections();
        }
        let is_in_time = |time: Time| self.coverage.selected.overlaps((time, time));
        self.connections.of_kafka(&self.brokers(), Some(&is_in_time))
    }

    fn brokers(&self) -> Brokers<'_> {
        self.connections.brokers(self.nodes.listeners(&self.names))
    }

    /// `frame` has the bytes of a Produce request, which are kept for recognizing retries.
    fn message(&mut self, message: &Observation<'_>, frame: Box<[u8]>, needs: Needs) {
        self.names.add_cluster(message.cluster);
        self.end = self.end.max(message.time);
        if needs.connections {
            self.coverage.message(message, &self.connections);
            self.connections.message(message);
        }
        if needs.connections || needs.leaders {
            self.nodes.learn_topology(message, &self.names);
        }
        if needs.leaders {
            self.nodes.learn_leaders(message, &mut self.names, &mut self.timeline);
        }
        if needs.groups && message.leaders.is_some() {
            self.groups.metadata(message, &mut self.names);
        }
        if needs.findings || !message.statements.is_empty() {
            self.nodes.learn_membership(message, &self.coverage, &mut self.names, &mut self.timeline);
        }
        if needs.findings {
            if message.is_replication {
                self.nodes.replication(message, &self.coverage);
            }
            self.clients.message(message, &self.connections);
            let known = Known {
                names: &self.names,
                nodes: &self.nodes,
                connections: &self.connections,
                coverage: &self.coverage,
            };
            self.conformance.message(message, &known, &self.partitions);
            if message.key == Some(ApiKey::PRODUCE) && message.has(Field::Error) {
                self.partitions.writes.expect_retries(message);
            }
        }
        if message.is_request() {
            self.request(message, frame, needs);
        }
    }

    fn request(&mut self, request: &Observation<'_>, frame: Box<[u8]>, needs: Needs) {
        if needs.groups {
            self.groups.request(request, needs, &self.coverage, &|instance| self.clients.last_fetch(instance));
        }
        if needs.partitions {
            self.partitions.request(request, needs);
        }
        if needs.findings {
            self.partitions.client_request(request);
            self.producers.request(request, &self.coverage);
            if request.key == Some(ApiKey::PRODUCE) {
                let new_batches = self.partitions.writes.request(request, frame, &self.coverage, &mut self.names);
                self.clients.send(request, new_batches);
            }
        }
    }

    fn exchange(&mut self, exchange: &Exchange<Observation<'_>>, needs: Needs) {
        if let Some(response) = exchange.response() {
            self.response(exchange.request(), response, needs);
        }
        if needs.connections {
            self.coverage.exchange(exchange);
            self.connections.exchange(exchange);
        }
        if needs.findings {
            self.client_exchange(exchange);
            self.producers.exchange(exchange, &self.coverage, &mut self.timeline);
            self.partitions.values.exchange(exchange, &self.names);
            let known = Known {
                names: &self.names,
                nodes: &self.nodes,
                connections: &self.connections,
                coverage: &self.coverage,
            };
            self.conformance.exchange(exchange, &known, &mut self.partitions, &self.names);
        }
        if needs.partitions
            && let Some(last) = exchange.response().or(exchange.request())
        {
            for ending in endings(exchange) {
                self.partitions.end_transaction(ending, &self.names);
                self.producers.end_transaction(ending, last, &mut self.timeline);
            }
        }
    }

    /// The pace of a client depends on what its fetches return, so the partitions come first.
    fn client_exchange(&mut self, exchange: &Exchange<Observation<'_>>) {
        if let Some(message) = exchange.request().or(exchange.response()) {
            let mut unknown = None;
            let activity =
                self.clients.instances.find(&message.instance()).unwrap_or_else(|| unknown.insert(Activity::default()));
            let served = self.partitions.client_exchange(exchange, activity, &self.coverage);
            activity.exchange(exchange, &served);
        }
        self.clients.exchange(exchange, &self.connections, &self.nodes, &self.names);
    }

    fn response<'p>(&mut self, request: Option<&Observation<'p>>, response: &Observation<'p>, needs: Needs) {
        if needs.groups
            && let Some(request) = request
        {
            self.group_response(request, response, needs);
        }
        if needs.partitions {
            self.partitions.response(request, response, &self.names, needs);
        }
        if needs.leaders
            && let Some(request) = request
        {
            self.nodes.learn_from_serving(request, response, &mut self.timeline);
        }
        if needs.findings {
            self.nodes.response(request, response, &mut self.names, &mut self.timeline);
        }
    }

    fn group_response<'p>(&mut self, request: &Observation<'p>, response: &Observation<'p>, needs: Needs) {
        let news = self.groups.response(request, response, needs);
        if let Some(NewRebalance { group, position }) = news.rebalance {
            self.timeline.add(Subject::ALL.group(group), EventKind::Rebalance(position), response.reference());
        }
        if needs.findings
            && let Some(instance) = news.assigned
        {
            self.clients.assign(instance, response.time);
        }
    }

    fn connection(&mut self, event: &ConnectionEvent, needs: Needs) {
        self.conformance.connection(event, &self.nodes);
        if matches!(event.kind, ConnectionEventKind::LostFraming { .. }) {
            return;
        }
        self.clients.connection(event);
        self.groups.connection(event);
        self.partitions.connection(event);
        self.producers.connection(event);
        if needs.connections {
            self.connections.event(event);
        }
    }

    /// What there was too much of to keep track.
    fn limits(&self) -> impl Iterator<Item = &'static str> {
        let of_names =
            [(self.names.has_overflowed, "names"), (self.names.topics().has_too_many_clusters(), "clusters")];
        of_names
            .into_iter()
            .chain(self.groups.limits())
            .chain(self.clients.limits())
            .chain(self.nodes.limits())
            .chain(self.producers.limits())
            .filter_map(|(is_reached, what)| is_reached.then_some(what))
            .chain(self.connections.network.limit())
            .chain(self.connections.limit())
            .chain(self.conformance.limits())
            .chain(self.partitions.limit())
            .chain(self.timeline.limit())
    }
}

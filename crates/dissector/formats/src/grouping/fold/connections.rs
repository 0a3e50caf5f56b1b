//! What clients did besides sending messages: they connected, were refused, sent encrypted data, and closed.
//!
//! The states of connections overtake messages that are still with the workers, so they only meet in the end.

mod wording;

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use foldhash::{HashMap, HashSet};
use kafkascope_base::time::Time;
use kafkascope_query::exchange::Exchange;
use kafkascope_query::filter::{Extent, Field, Filter, StreamFacts};
use kafkascope_query::names::is_usual_port;
use kafkascope_traffic::conversation::{ConnectionEvent, ConnectionEventKind, TLS};
use kafkascope_traffic::stream::{ConnectionId, Spans, Start, Transport};

use self::wording::{Aspect, Story};
use super::brokers::Brokers;
use super::clients::{ClientNumber, Clients};
use super::reading::Said;
use super::sample::Closing;
use super::tally::Tallies;

/// Further connections are left out.
const MAX_CONNECTIONS: usize = 1 << 16;

#[derive(Debug, Default)]
pub(super) struct Connections {
    /// The last state of each connection, by its first packet.
    transports: BTreeMap<u64, Arc<Transport>>,
    talks: HashMap<ConnectionId, Talk>,
    closings: HashMap<ConnectionId, Closing>,
    /// Protocols other than Kafka, of the client or of the server.
    protocols: HashMap<ConnectionId, &'static str>,
    /// Servers that have spoken Kafka, and the ports that they have advertised.
    brokers: HashSet<SocketAddr>,
    advertised_ports: HashSet<u16>,
    /// Hosts with selected exchanges.
    selected_hosts: HashSet<IpAddr>,
    /// The last packet of any connection.
    pub(super) end: Option<Time>,
    pub(super) has_overflowed: bool,
}

/// What the messages of a connection say about it.
#[derive(Debug, Clone, Copy)]
struct Talk {
    client: ClientNumber,
    address: SocketAddr,
    broker: SocketAddr,
    /// Requests that got no response don't count, unless there are no others.
    last_message: Time,
    has_client_id: bool,
    is_selected: bool,
}

impl Connections {
    pub(super) fn add_transport(&mut self, transport: Arc<Transport>) {
        self.end = self.end.max(Some(transport.last));
        if self.transports.len() < MAX_CONNECTIONS || self.transports.contains_key(&transport.opened.packet) {
            self.transports.insert(transport.opened.packet, transport);
        } else {
            self.has_overflowed = true;
        }
    }

    pub(super) fn add_event(&mut self, event: &ConnectionEvent) {
        let Some(connection) = event.connection.filter(|connection| is_followed(*connection)) else { return };
        match event.kind {
            ConnectionEventKind::Closed { by: Some(by), .. } => {
                self.closings.insert(connection, Closing { by, time: event.time });
            }
            ConnectionEventKind::OtherServer { name } | ConnectionEventKind::OtherProtocol { name: Some(name), .. } => {
                self.protocols.insert(connection, name);
            }
            _ => {}
        }
    }

    pub(super) fn add_exchange(&mut self, exchange: &Exchange<Said>, client: ClientNumber, is_selected: bool) {
        let Some(last) = exchange.halves().last() else { return };
        self.advertised_ports.extend(last.data.advertised.iter().map(|broker| broker.port));
        if !is_followed(last.link.connection) {
            return;
        }
        let address = SocketAddr::new(last.data.host, last.data.port);
        let talk = self.talks.entry(last.link.connection).or_insert_with(|| {
            self.brokers.insert(last.link.broker);
            Talk {
                client,
                address,
                broker: last.link.broker,
                last_message: last.link.time,
                has_client_id: false,
                is_selected: false,
            }
        });
        // A client may not have noticed that the broker has closed the connection.
        if exchange.response.is_some() || !exchange.outcome.is_lost() {
            talk.last_message = talk.last_message.max(last.link.time);
        }
        if is_selected && !talk.is_selected {
            self.selected_hosts.insert(address.ip());
        }
        // A response to a request from before the capture may have no client id.
        if is_selected && (!talk.is_selected || !talk.has_client_id) {
            talk.client = client;
            talk.has_client_id = !last.data.client_id.is_empty();
            talk.is_selected = true;
        }
    }

    pub(super) fn closing(&self, connection: ConnectionId) -> Option<Closing> {
        self.closings.get(&connection).copied()
    }

    pub(super) fn is_broker(&self, server: SocketAddr) -> bool {
        self.brokers.contains(&server) || self.advertised_ports.contains(&server.port()) || is_usual_port(server.port())
    }

    /// Whether a filter selects something that a host did at a time, and that has no messages.
    pub(super) fn selects(&self, filter: &Filter, ends: [SocketAddr; 2], connection: Option<u64>, time: Time) -> bool {
        let [client, broker] = ends;
        let facts = StreamFacts { stream: u32::MAX, connection, ends, client, broker, has_packet: &|_| false };
        let [conditions, _] = filter.stream_conditions(&facts);
        // What a host does before its first request may be the work of any of its clients.
        let is_about_clients = filter
            .conditions
            .iter()
            .all(|condition| condition.field.extent() == Extent::Client || condition.field == Field::Time);
        let is_related = is_about_clients && self.selected_hosts.contains(&client.ip());
        filter.evaluate(conditions | filter.time_conditions(time)).unwrap_or(is_related)
    }

    /// For clients whose captures end before others do: the latest of these ends.
    pub(super) fn ends_of_captures(&self, spans: &Spans) -> HashMap<ClientNumber, Time> {
        let mut ends: HashMap<ClientNumber, Time> = HashMap::default();
        for talk in self.talks.values() {
            if let Some(end) = spans.early_end(talk.address, talk.broker) {
                let known = ends.entry(talk.client).or_insert(end);
                *known = end.max(*known);
            }
        }
        ends
    }

    pub(super) fn fold(
        &self,
        filter: Option<&Filter>,
        clients: &mut Clients,
        brokers: &mut Brokers,
        tallies: &mut Tallies,
    ) {
        let mut stories: Vec<Story> = self.stories(&|story| self.is_to_broker(story), clients);
        if stories.is_empty() && self.talks.is_empty() {
            // Nothing says where the brokers are. Clients of HTTP offer application protocols.
            let may_be_kafka = |story: &Story| {
                let has_protocols = story.transport.tls.as_ref().is_some_and(|tls| tls.has_application_protocols);
                let is_other = story.protocol.is_some_and(|name| name != TLS);
                story.transport.is_kafka.is_none() && !is_other && !has_protocols
            };
            stories = self.stories(&may_be_kafka, clients);
            brokers.are_guessed = true;
        }
        for Story { transport, .. } in &stories {
            brokers.add_connection(transport.client.address.ip(), transport.server.address, !transport.has_failed());
        }
        for aspect in Aspect::ALL {
            let mut moments: Vec<_> = stories.iter().filter_map(|story| Some((story.moment(aspect)?, story))).collect();
            moments.sort_by_key(|(at, _)| *at);
            for (at, story) in moments {
                if filter.is_none_or(|filter| self.is_selected(filter, story, at.time)) {
                    tallies.add_happening(&story.happening(aspect, at, brokers));
                }
            }
        }
    }

    fn stories(&self, is_wanted: &dyn Fn(&Story) -> bool, clients: &mut Clients) -> Vec<Story> {
        let mut stories = Vec::new();
        for transport in self.transports.values().filter(|transport| transport.connection.is_none_or(is_followed)) {
            let talk = transport.connection.and_then(|connection| self.talks.get(&connection));
            let mut transport = Arc::clone(transport);
            if self.is_reversed(&transport, talk) {
                Arc::make_mut(&mut transport).reverse();
            }
            let mut story = Story {
                client: talk.map_or(ClientNumber::OTHERS, |talk| talk.client),
                last_message: talk.map(|talk| talk.last_message),
                protocol: transport.connection.and_then(|connection| self.protocols.get(&connection)).copied(),
                end_of_capture: self.end.unwrap_or(transport.last),
                transport,
            };
            if !is_wanted(&story) {
                continue;
            }
            if talk.is_none() {
                story.client = clients.add_host(story.transport.client.address.ip());
            }
            stories.push(story);
        }
        stories
    }

    /// Whether the first captured data of a connection was from the broker.
    fn is_reversed(&self, transport: &Transport, talk: Option<&Talk>) -> bool {
        let client = transport.client.address;
        let server = transport.server.address;
        match talk {
            _ if transport.start != Start::Missed => false,
            Some(talk) => talk.broker == client,
            None if self.is_broker(client) == self.is_broker(server) => client.port() < server.port(),
            None => self.is_broker(client),
        }
    }

    fn is_to_broker(&self, story: &Story) -> bool {
        let transport = &story.transport;
        let name = transport.tls.as_ref().and_then(|tls| tls.server_name.as_deref()).unwrap_or_default();
        let is_named = name.windows(5).any(|part| part == b"kafka");
        let is_other =
            story.protocol.is_some_and(|name| name != TLS) && !self.brokers.contains(&transport.server.address);
        let is_likely = !is_other && (is_named || self.is_broker(transport.server.address));
        story.last_message.is_some() || transport.is_kafka.unwrap_or(is_likely)
    }

    fn is_selected(&self, filter: &Filter, story: &Story, time: Time) -> bool {
        let transport = &story.transport;
        if let Some(talk) = transport.connection.and_then(|connection| self.talks.get(&connection)) {
            return talk.is_selected && filter.evaluate(filter.time_conditions(time)) != Some(false);
        }
        let ends = [transport.client.address, transport.server.address];
        self.selects(filter, ends, transport.connection.map(|connection| connection.0), time)
    }
}

/// Connections are numbered in order, so this limits all tables alike.
fn is_followed(connection: ConnectionId) -> bool {
    connection.0 <= MAX_CONNECTIONS as u64
}

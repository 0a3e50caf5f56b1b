//! Connections and attempts to connect: how they fared in TCP and TLS, who used them, and which servers are brokers.
//!
//! Each [`Connection`] is put together from its messages, and from reports on its TCP and TLS state, which may arrive
//! before or after the messages of their time. Connections to all servers are kept, because a later Metadata response may
//! show that a server is a broker. [`Network`] has the DNS lookups and ICMP errors around them.
//!
//! At 65,536 connections, a quarter is forgotten, starting with the connections that have ended without a problem.

mod brokers;
mod connection;
mod missed;
mod network;
mod progress;
mod trouble;
mod usage;

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use foldhash::{HashMap, HashSet};
use kafkascope_base::bounded::Table;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_pipeline::Limit;
use kafkascope_query::exchange::Exchange;
use kafkascope_traffic::capture::Notice;
use kafkascope_traffic::conversation::ConnectionEvent;
use kafkascope_traffic::stream::{Stage, Start, Transport};

pub use self::brokers::Brokers;
pub use self::connection::{Connection, Ticket, with_transports};
pub(crate) use self::network::DnsQuery;
pub use self::network::{IcmpError, LookupRun, Network};
pub use self::progress::Progress;
pub use self::trouble::{LastWait, LostRequest, RefusedLogin, Requests, SlowTransfer, Trouble};
pub(crate) use self::usage::{Purposes, Usage};
use crate::observation::{Observation, Symbol};

const MAX_CONNECTIONS: usize = 1 << 16;
/// Forgetting rebuilds the indexes, so many connections are forgotten at once.
const FORGOTTEN_AT_ONCE: usize = MAX_CONNECTIONS / 4;
/// A successor doesn't get connections that were silent for longer: their ends may not have been captured.
const MAX_SILENCE: Duration = Duration::from_seconds(3600);

#[derive(Debug, Default)]
pub struct Connections {
    all: Vec<Connection>,
    /// The positions of established connections in `all`.
    by_number: HashMap<u64, usize>,
    /// The positions of failed attempts in `all`, by the number of their first packet.
    attempts_by_packet: HashMap<u64, usize>,
    /// Servers that have spoken Kafka.
    speakers: Table<SocketAddr, ()>,
    /// In a successor, the traffic before this time is unknown.
    start: Option<Time>,
    has_forgotten: bool,
    /// The connections of live traffic whose unanswered requests may still get their responses.
    waiting: HashSet<u64>,
    pub network: Network,
}

impl Connections {
    /// The connections to any server, in no particular order.
    pub fn all(&self) -> &[Connection] {
        &self.all
    }

    pub fn get(&self, number: u64) -> Option<&Connection> {
        self.all.get(*self.by_number.get(&number)?)
    }

    /// Whether a connection has Kafka messages, or goes to a server that is likely to be a broker.
    pub(super) fn may_be_kafka(&self, connection: &Connection) -> bool {
        connection.may_be_kafka() || self.speakers.get(&connection.broker).is_some()
    }

    /// Whether there were too many connections to keep all that may be to brokers.
    pub fn has_forgotten(&self) -> bool {
        self.has_forgotten
    }

    /// `listeners` has the advertised ports, each with its address unless a name is advertised.
    pub fn brokers(&self, listeners: impl Iterator<Item = (Option<IpAddr>, i64)>) -> Brokers<'_> {
        Brokers::new(&self.speakers, listeners)
    }

    /// The connections to brokers, oldest first.
    ///
    /// With `is_selected_time`, the result is limited to the connections with messages that match the filter, and the
    /// connections that the same hosts failed to set up at a selected time.
    pub(crate) fn of_kafka(
        &self,
        brokers: &Brokers<'_>,
        is_selected_time: Option<&dyn Fn(Time) -> bool>,
    ) -> Vec<&Connection> {
        let mut connections: Vec<_> = self.all.iter().filter(|connection| brokers.serves(connection)).collect();
        if let Some(is_selected_time) = is_selected_time {
            let selected = connections.iter().filter(|connection| connection.is_selected);
            let hosts: HashSet<IpAddr> = selected.map(|connection| connection.client.ip()).collect();
            connections.retain(|connection| {
                let has_failed =
                    connection.has_failed() || connection.tls().is_some_and(|tls| tls.stage < Stage::Answered);
                connection.is_selected
                    || (has_failed && hosts.contains(&connection.client.ip()) && is_selected_time(connection.opened()))
            });
        }
        connections.sort_by_key(|connection| (connection.opened(), connection.number, connection.client));
        connections
    }

    pub(super) fn limit(&self) -> Option<&'static str> {
        (self.has_forgotten || self.speakers.has_overflowed()).then_some(Limit::Connections.name())
    }

    /// A model for the traffic from `start` on. It inherits the open connections, because clients only say once who they are.
    pub(super) fn successor(&self, start: Time, mut rename: impl FnMut(Symbol) -> Symbol) -> Self {
        let mut next = Self { start: Some(start), ..Self::default() };
        for connection in &self.all {
            let Some(number) = connection.number else { continue };
            let Some(transport) = &connection.transport else { continue };
            if transport.closed.is_some() || transport.is_final || start - transport.last > MAX_SILENCE {
                continue;
            }
            if connection.has_messages() {
                next.speakers.row(connection.broker);
            }
            next.by_number.insert(number, next.all.len());
            next.all.push(connection.successor(&mut rename));
        }
        next
    }

    pub(super) fn message(&mut self, message: &Observation<'_>) {
        let Some(connection) = self.entry(message.connection, message.client, message.broker) else { return };
        let is_first = !connection.has_messages();
        connection.add_message(message);
        if is_first {
            self.speakers.row(message.broker);
        }
    }

    /// Adds a message on the second leg of a proxy.
    pub(super) fn forwarded(&mut self, message: &Observation<'_>) {
        self.message(message);
        if let Some(connection) = self.entry(message.connection, message.client, message.broker) {
            connection.is_forwarded = true;
        }
    }

    pub(super) fn exchange(&mut self, exchange: &Exchange<Observation<'_>>) {
        if !self.waiting.is_empty()
            && let Some(request) = exchange.request().filter(|request| request.expects_response())
            && self.waiting.remove(&request.connection)
        {
            self.forget_last_wait(request.connection);
        }
        if let Some(resend) = exchange.resends
            && let Some(request) = exchange.request()
            && !resend.was_rejected
            && resend.connection.0 != request.connection
            && let Some(former) = self.find(resend.connection.0)
        {
            former.resent_elsewhere.get_or_insert(request.time);
        }
        if Trouble::is_in(exchange)
            && let Some(message) = exchange.request().or(exchange.response())
            && let Some(connection) = self.find(message.connection)
        {
            connection.trouble_mut().add(exchange);
        }
    }

    /// Adds a request of live traffic that is unanswered so far.
    pub(super) fn add_waiting(&mut self, exchange: &Exchange<Observation<'_>>) {
        let Some(number) = exchange.request().map(|request| request.connection) else { return };
        if let Some(connection) = self.find(number) {
            connection.trouble_mut().add_to_last_wait(exchange);
            self.waiting.insert(number);
        }
    }

    /// Forgets all that [`Connections::add_waiting`] has added.
    pub(super) fn forget_waiting(&mut self) {
        for number in std::mem::take(&mut self.waiting) {
            self.forget_last_wait(number);
        }
    }

    fn forget_last_wait(&mut self, number: u64) {
        if let Some(connection) = self.find(number) {
            connection.trouble_mut().forget_last_wait();
        }
    }

    pub(super) fn event(&mut self, event: &ConnectionEvent) {
        if let Some(number) = event.connection
            && let Some(connection) = self.entry(number.0, event.client, event.broker)
        {
            connection.add_event(event);
        }
    }

    pub(super) fn notice(&mut self, notice: Notice) {
        self.network.add(notice);
    }

    pub(super) fn transport(&mut self, mut transport: Arc<Transport>) {
        self.make_room();
        if self.is_start_unknown(&transport) {
            // Otherwise, rules would take the absence of its first messages for evidence.
            Arc::make_mut(&mut transport).start = Start::Missed;
        }
        let connection = match transport.connection {
            Some(number) => {
                self.withdraw_attempt(&transport);
                self.entry(number.0, transport.client.address, transport.server.address)
            }
            None if transport.has_failed() => self.attempt_entry(&transport),
            None => None,
        };
        if let Some(connection) = connection {
            connection.update_transport(transport);
        }
    }

    /// Whether a connection was established before this successor began, which didn't inherit how it started.
    fn is_start_unknown(&self, transport: &Transport) -> bool {
        let is_older = self.start.is_some_and(|start| transport.opened.time < start);
        if !is_older || transport.start != Start::Established {
            return false;
        }
        let inherited = transport.connection.and_then(|number| self.get(number.0)?.transport.as_ref());
        inherited.is_none_or(|inherited| inherited.start == Start::Missed)
    }

    /// Blanks the entry of an attempt that had seemed to fail, but has succeeded. Removing it would move all later entries.
    fn withdraw_attempt(&mut self, transport: &Transport) {
        if let Some(position) = self.attempts_by_packet.remove(&transport.opened.packet)
            && let Some(attempt) = self.all.get_mut(position)
        {
            let no_broker = SocketAddr::new(transport.server.address.ip(), 0);
            *attempt = Connection::new(None, transport.client.address, no_broker);
        }
    }

    fn attempt_entry(&mut self, transport: &Transport) -> Option<&mut Connection> {
        let position = *self.attempts_by_packet.entry(transport.opened.packet).or_insert_with(|| {
            self.all.push(Connection::new(None, transport.client.address, transport.server.address));
            self.all.len() - 1
        });
        self.all.get_mut(position)
    }

    fn find(&mut self, number: u64) -> Option<&mut Connection> {
        self.all.get_mut(*self.by_number.get(&number)?)
    }

    fn entry(&mut self, number: u64, client: SocketAddr, broker: SocketAddr) -> Option<&mut Connection> {
        self.make_room();
        let position = *self.by_number.entry(number).or_insert_with(|| {
            self.all.push(Connection::new(Some(number), client, broker));
            self.all.len() - 1
        });
        self.all.get_mut(position)
    }

    fn make_room(&mut self) {
        if self.all.len() >= MAX_CONNECTIONS {
            self.forget_oldest();
            self.rebuild_indexes();
        }
    }

    /// Forgets the oldest dispensable connections, and the oldest of the others if these aren't enough.
    #[cold]
    fn forget_oldest(&mut self) {
        let mut excess = FORGOTTEN_AT_ONCE;
        self.all.retain(|connection| {
            if excess == 0 || !connection.is_dispensable() {
                return true;
            }
            excess -= 1;
            self.has_forgotten |= connection.may_be_kafka();
            false
        });
        self.has_forgotten |= excess > 0;
        self.all.drain(..excess);
    }

    #[cold]
    fn rebuild_indexes(&mut self) {
        self.by_number.clear();
        self.attempts_by_packet.clear();
        for (position, connection) in self.all.iter().enumerate() {
            if let Some(number) = connection.number {
                self.by_number.insert(number, position);
            } else if let Some(transport) = &connection.transport {
                self.attempts_by_packet.insert(transport.opened.packet, position);
            }
        }
    }
}

//! One connection, from its first SYN to its end: who used it, how far the client got, and who closed it.

use std::mem;
use std::net::SocketAddr;
use std::sync::Arc;

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_query::codes::{SASL_AUTHENTICATION_FAILED, UNSUPPORTED_SASL_MECHANISM};
use kafkascope_query::names::is_usual_port;
use kafkascope_traffic::capture::Generator;
use kafkascope_traffic::conversation::{ConnectionEvent, ConnectionEventKind, TLS};
use kafkascope_traffic::stream::{Direction, Handshake, Mark, Stage, Start, Transport};

use super::missed::MissedBytes;
use super::progress::Progress;
use super::trouble::{LostRequest, Trouble};
use super::usage::Usage;
use crate::model::{Path, Peers, Tally};
use crate::observation::{Field, Instance, Observation, Reference, Symbol};

/// A broker that rejects a request closes the connection at once, or after `connection.failed.authentication.delay.ms`
/// (100 ms by default). The rest is a margin.
const MAX_CLOSE_DELAY: Duration = Duration::from_seconds(2);

/// A connection, or an attempt to connect.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
pub struct Connection {
    /// `None` if the connection wasn't established.
    pub number: Option<u64>,
    /// After a PROXY protocol header, this is the address of the original client.
    pub client: SocketAddr,
    pub broker: SocketAddr,
    /// The connection is the second leg of a proxy. No other model gets its messages.
    pub is_forwarded: bool,

    /// The latest state of TCP and TLS, with the broker as its server. `None` until a state is reported.
    pub transport: Option<Arc<Transport>>,
    missed_of_client: MissedBytes,
    missed_of_broker: MissedBytes,
    /// When the connection was closed, and by which side. This is only set if it has messages.
    pub closed: Option<(Time, Option<Side>)>,
    /// The connection has ended, and its bytes could be read.
    was_readable: bool,

    /// The protocol that the client spoke instead of Kafka.
    pub other_protocol: Option<&'static str>,
    /// The server closed the connection without an answer to that protocol, as brokers do.
    is_turned_away: bool,
    /// The protocol in which the server answered a Kafka request.
    pub other_server: Option<&'static str>,

    pub client_id: Option<Symbol>,
    /// The name and version that the client has sent in ApiVersions.
    pub software: Option<Symbol>,
    pub software_version: Option<Symbol>,
    /// The SASL mechanism and user of the latest login.
    pub mechanism: Option<Symbol>,
    pub user: Option<Symbol>,
    /// The Kerberos ticket of the latest login.
    pub ticket: Option<Ticket>,
    /// The last message, if it leaves a login unfinished.
    login_step: Option<LoginStep>,
    /// The first request for a SASL mechanism.
    pub login: Option<Reference>,
    /// The broker has answered a step of a login as only a listener with SASL does.
    pub has_sasl: bool,
    /// The client sent ApiVersions after the login, as Java does when the login has succeeded.
    pub greets_again: bool,

    /// The first message.
    pub first: Option<Reference>,
    /// The time of the last message.
    pub last: Time,
    last_request: Option<Time>,
    last_response: Option<Time>,
    pub(crate) usage: Usage,
    /// The correlation id of the last message.
    pub(crate) last_correlation: Option<i32>,
    /// The time of the last response, or of a later request that needs no response.
    pub(crate) answered: Option<Time>,
    /// When the client first sent a batch on another connection for which it had got no response on this one.
    pub(crate) resent_elsewhere: Option<Time>,
    /// A message of the connection matches the filter.
    pub is_selected: bool,

    pub progress: Progress,
    /// The first ApiVersions, Metadata or SaslHandshake request. Clients start with one of them.
    pub greeting: Option<Reference>,
    /// The first Produce, Fetch, OffsetCommit or Heartbeat request.
    pub first_use: Option<Reference>,
    /// The number of Produce requests, and the first one.
    pub produced: Option<(u64, Reference)>,
    /// The number of successful Metadata responses.
    pub(crate) metadata_responses: u64,
    trouble: Option<Box<Trouble>>,
}

/// The parts of a Kerberos ticket that say which key the broker needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Ticket {
    /// The principal of the service, with its realm.
    pub service: Symbol,
    pub key_version: Option<i64>,
}

#[derive(Debug, Clone, Copy)]
enum LoginStep {
    /// The broker has accepted the mechanism, and waits for a token.
    AcceptedHandshake(Reference),
    /// The client has sent a token without a Kafka header.
    BareToken(Reference),
}

/// Pairs connections with their states of TCP, and skips connections for which none was reported.
pub fn with_transports<'m>(connections: &[&'m Connection]) -> impl Iterator<Item = (&'m Connection, &'m Transport)> {
    connections.iter().filter_map(|connection| Some((*connection, connection.transport.as_deref()?)))
}

impl Connection {
    pub fn instance(&self) -> Instance {
        Instance { id: self.client_id, host: self.client.ip() }
    }

    pub fn peers(&self) -> Peers {
        Peers { instance: self.instance(), broker: self.broker }
    }

    pub fn path(&self) -> Path {
        (self.client.ip(), self.broker)
    }

    pub fn has_messages(&self) -> bool {
        self.first.is_some()
    }

    /// The time of the first packet, or else of the first message.
    pub fn opened(&self) -> Time {
        match &self.transport {
            Some(transport) => transport.opened.time,
            None => self.first.map_or_default(|first| first.time),
        }
    }

    /// Whether this is an attempt to connect that was refused or got no answer.
    pub fn has_failed(&self) -> bool {
        self.transport.as_ref().is_some_and(|transport| transport.has_failed())
    }

    /// Whether the capture has the TCP handshake.
    pub fn has_start(&self) -> bool {
        self.transport.as_ref().is_some_and(|transport| transport.start == Start::Established)
    }

    /// What its packets were generated from, unless they were captured.
    pub fn generator(&self) -> Option<Generator> {
        self.transport.as_ref()?.generator
    }

    /// Whether kafkascope has made up the packets, which then say nothing about the network.
    pub fn is_generated(&self) -> bool {
        self.generator().is_some()
    }

    /// Whether its addresses are made up too. `kafkascope encode` takes those that are reserved for documentation.
    pub fn has_made_up_addresses(&self) -> bool {
        self.is_generated() && matches!(self.broker, SocketAddr::V4(broker) if broker.ip().is_documentation())
    }

    pub fn tls(&self) -> Option<&Handshake> {
        self.transport.as_ref()?.tls.as_deref()
    }

    /// Whether the connection has carried requests in TLS that couldn't be read.
    pub fn is_undecrypted(&self) -> bool {
        if self.has_messages() || self.was_readable {
            return false;
        }
        if let Some(tls) = self.tls() {
            return may_have_response(tls);
        }
        self.other_protocol == Some(TLS) || self.transport.as_ref().is_some_and(|transport| transport.has_tls_records)
    }

    /// Whether the connection may have messages although none was found, because payload was cut off or masked.
    pub(crate) fn may_hide_messages(&self) -> bool {
        let has_unreadable_bytes = |transport: &Transport| transport.total(|sent| sent.unreadable_bytes) > 0;
        !self.has_messages() && self.transport.as_deref().is_some_and(has_unreadable_bytes)
    }

    /// How far the client has got, if any response that can't be read counts as work.
    pub fn apparent_progress(&self) -> Progress {
        if self.has_messages() {
            return self.progress;
        }
        let is_answered = match (self.tls(), &self.transport) {
            (Some(tls), _) => may_have_response(tls),
            (None, Some(transport)) => {
                let sent = &transport.server.sent;
                sent.unreadable_bytes > 0 || transport.start == Start::Missed && sent.segments > 0
            }
            (None, None) => false,
        };
        if is_answered { Progress::Working } else { Progress::None }
    }

    /// The protocol that the client spoke instead of Kafka, if the server closed the connection without an answer.
    pub fn rejected_protocol(&self) -> Option<&'static str> {
        if self.is_turned_away { self.other_protocol } else { None }
    }

    /// When the broker closed the connection, if that has messages.
    pub fn closed_by_broker(&self) -> Option<Time> {
        match self.closed {
            Some((time, Some(Side::Response))) => Some(time),
            _ => None,
        }
    }

    /// The first FIN or RST, and who has closed the connection: its sender, unless it answers a TLS alert.
    pub fn first_close(&self) -> Option<(Mark, Side)> {
        let transport = self.transport.as_ref()?;
        let sides = [(&transport.client, Side::Request), (&transport.server, Side::Response)];
        let closes = sides.into_iter().filter_map(|(peer, side)| Some((peer.sent.closed?, side)));
        // TCP's numbers have decided which one is first, whatever their times are.
        let is_later = |mark: &Mark| transport.closed.is_none_or(|first| first.time != mark.time);
        let (packet, sender) = closes.min_by_key(|(mark, _)| (is_later(mark), mark.time, mark.packet))?;
        let side = match transport.closed.filter(|first| first.time == packet.time).map(|first| first.by) {
            Some(Direction::Forward) => Side::Request,
            Some(Direction::Backward) => Side::Response,
            None => sender,
        };
        Some((packet, side))
    }

    /// Whether the client keeps sending data that isn't acknowledged. Its FIN would wait behind that data, so the capture
    /// doesn't show whether it has closed the connection.
    pub fn may_hide_close(&self) -> bool {
        let stall = self.transport.as_ref().and_then(|transport| transport.client.sent.last_stall);
        self.closed.is_none() && stall.is_some_and(|stall| stall.size > 0 && stall.repeats > 0)
    }

    /// Whether the broker's FIN may answer one of the client that the capture has lost.
    pub(crate) fn may_lack_close_of_client(&self) -> bool {
        let Some(transport) = &self.transport else { return false };
        transport.client.sent.closed.is_none() && transport.client.sent.has_unseen_end
    }

    /// For how long the connection had been unused when it was closed; `None` if a request was waiting. Later requests
    /// don't count, since clients that don't notice the end send another one.
    pub fn idle_before(&self, closed: Time) -> Option<Duration> {
        if self.first_lost_request().is_some_and(|lost| lost.request.time <= closed) {
            return None;
        }
        Some(closed - self.answered?)
    }

    /// What went wrong with the exchanges, if anything did.
    pub fn trouble(&self) -> Option<&Trouble> {
        self.trouble.as_deref()
    }

    /// The requests whose responses were due when the connection or the capture ended. The tally may be empty.
    pub fn due_requests(&self) -> Option<&Tally> {
        Some(&self.trouble()?.last_wait().due.tally)
    }

    /// The first request that certainly got no response.
    pub fn first_lost_request(&self) -> Option<LostRequest> {
        self.trouble()?.first_lost()
    }

    /// The request at which the broker closed the connection instead of answering.
    pub fn fatal_request(&self) -> Option<LostRequest> {
        let lost = self.first_lost_request()?;
        let closed = self.transport.as_ref()?.closed_by(Direction::Backward)?;
        closed.duration_since(lost.request.time).is_some_and(|time| time <= MAX_CLOSE_DELAY).then_some(lost)
    }

    /// The SaslHandshake response after which the client closed the connection, instead of sending a token.
    pub fn abandoned_handshake(&self) -> Option<Reference> {
        let Some(LoginStep::AcceptedHandshake(response)) = self.login_step else { return None };
        let (close, side) = self.first_close()?;
        (side == Side::Request && close.time >= response.time).then_some(response)
    }

    /// The bare token at which the broker closed the connection. After SaslHandshake v0, it has no other way to refuse a
    /// password or ticket.
    pub fn fatal_token(&self) -> Option<Reference> {
        let Some(LoginStep::BareToken(token)) = self.login_step else { return None };
        let (close, side) = self.first_close()?;
        let is_prompt = close.time.duration_since(token.time).is_some_and(|time| time <= MAX_CLOSE_DELAY);
        (side == Side::Response && is_prompt).then_some(token)
    }

    /// The time of the last message of one side.
    pub(crate) fn last_of(&self, side: Side) -> Option<Time> {
        if side == Side::Request { self.last_request } else { self.last_response }
    }

    /// When the capture has missed bytes that one side has sent.
    pub(crate) fn missed(&self, side: Side) -> &MissedBytes {
        if side == Side::Request { &self.missed_of_client } else { &self.missed_of_broker }
    }

    /// Whether the connection has Kafka messages, or a port that brokers use.
    pub(super) fn may_be_kafka(&self) -> bool {
        self.has_messages() || is_usual_port(self.broker.port())
    }

    /// Whether the connection is over, and no rule would find anything in it alone.
    pub(super) fn is_dispensable(&self) -> bool {
        let Some(transport) = &self.transport else { return false };
        if transport.has_failed() {
            return !self.may_be_kafka();
        }
        let is_healthy = transport.total(|sent| sent.retransmissions + sent.zero_windows) == 0
            && self.trouble.is_none()
            && self.tls().is_none_or(|tls| tls.alert.is_none());
        transport.closed.is_some() && (is_healthy || !self.may_be_kafka())
    }
}

/// Whether the server has answered a request in TLS, or too much is missing to rule that out.
fn may_have_response(tls: &Handshake) -> bool {
    tls.stage == Stage::Answered || tls.is_incomplete
}

/// The updates, in capture order.
impl Connection {
    pub(super) fn new(number: Option<u64>, client: SocketAddr, broker: SocketAddr) -> Self {
        Self {
            number,
            client,
            broker,
            is_forwarded: false,
            transport: None,
            missed_of_client: MissedBytes::default(),
            missed_of_broker: MissedBytes::default(),
            closed: None,
            was_readable: false,
            other_protocol: None,
            is_turned_away: false,
            other_server: None,
            client_id: None,
            software: None,
            software_version: None,
            mechanism: None,
            user: None,
            ticket: None,
            login_step: None,
            login: None,
            has_sasl: false,
            greets_again: false,
            first: None,
            last: Time::default(),
            last_request: None,
            last_response: None,
            usage: Usage::default(),
            last_correlation: None,
            answered: None,
            resent_elsewhere: None,
            is_selected: false,
            progress: Progress::None,
            greeting: None,
            first_use: None,
            produced: None,
            metadata_responses: 0,
            trouble: None,
        }
    }

    /// A copy without the trouble so far, for models that have other symbols for names.
    pub(super) fn successor(&self, mut rename: impl FnMut(Symbol) -> Symbol) -> Self {
        Self {
            transport: self.transport.clone(),
            missed_of_client: self.missed_of_client.clone(),
            missed_of_broker: self.missed_of_broker.clone(),
            client_id: self.client_id.map(&mut rename),
            software: self.software.map(&mut rename),
            software_version: self.software_version.map(&mut rename),
            mechanism: self.mechanism.map(&mut rename),
            user: self.user.map(&mut rename),
            ticket: self.ticket.map(|ticket| Ticket { service: rename(ticket.service), ..ticket }),
            usage: Usage::default(),
            trouble: None,
            ..*self
        }
    }

    #[inline]
    pub(super) fn add_message(&mut self, message: &Observation<'_>) {
        if !self.has_messages() {
            self.add_first_message(message);
        }
        self.client_id = self.client_id.or(message.client_id);
        self.last = message.time;
        self.last_correlation = message.framing.correlation;
        self.is_selected |= message.is_match;
        self.login_step = None;
        if message.is_request() {
            self.add_request(message);
        } else {
            self.add_response(message);
        }
    }

    /// The first message settles which end is the broker.
    fn add_first_message(&mut self, message: &Observation<'_>) {
        self.first = Some(message.reference());
        self.client = message.client;
        self.broker = message.broker;
        if self.orient() {
            mem::swap(&mut self.missed_of_client, &mut self.missed_of_broker);
        }
    }

    #[inline]
    fn add_request(&mut self, request: &Observation<'_>) {
        self.last_request = Some(request.time);
        self.usage.add(request);
        if !request.expects_response() {
            self.answered = Some(request.time);
        }
        match request.key {
            Some(ApiKey::PRODUCE) => self.add_produce(request),
            Some(ApiKey::FETCH | ApiKey::OFFSET_COMMIT | ApiKey::HEARTBEAT) => {
                self.first_use.get_or_insert(request.reference());
            }
            Some(ApiKey::METADATA) => {
                self.greeting.get_or_insert(request.reference());
            }
            Some(ApiKey::API_VERSIONS | ApiKey::SASL_HANDSHAKE) => {
                self.greeting.get_or_insert(request.reference());
                self.greets_again |= self.login.is_some() && request.key == Some(ApiKey::API_VERSIONS);
                self.identify_client(request);
                // The name of the mechanism may be cut off.
                if request.key == Some(ApiKey::SASL_HANDSHAKE) && request.is_incomplete {
                    self.login.get_or_insert(request.reference());
                }
            }
            // After SaslHandshake v0, SASL tokens have no header, and so no API key.
            Some(ApiKey::SASL_AUTHENTICATE) | None => self.identify_client(request),
            Some(_) => {}
        }
    }

    #[inline]
    fn add_produce(&mut self, request: &Observation<'_>) {
        self.first_use.get_or_insert(request.reference());
        let (count, _) = self.produced.get_or_insert((0, request.reference()));
        *count += 1;
        if !request.expects_response() {
            self.progress = Progress::Working;
        }
    }

    fn identify_client(&mut self, request: &Observation<'_>) {
        let name = |field| request.rows_with(field).find_map(|(_, fact)| fact.name());
        self.software = self.software.or(name(Field::SoftwareName));
        self.software_version = self.software_version.or(name(Field::SoftwareVersion));
        if let Some(mechanism) = name(Field::Mechanism) {
            self.mechanism = Some(mechanism);
            self.login.get_or_insert(request.reference());
        }
        self.user = name(Field::User).or(self.user);
        if let Some(service) = name(Field::Service) {
            self.ticket = Some(Ticket { service, key_version: request.top().int(Field::KeyVersion) });
        }
        if request.framing.is_token {
            self.login_step = Some(LoginStep::BareToken(request.reference()));
        }
    }

    #[inline]
    fn add_response(&mut self, response: &Observation<'_>) {
        self.last_response = Some(response.time);
        self.answered = Some(response.time);
        self.progress = self.progress.max(Progress::of(response.key));
        match response.key {
            Some(ApiKey::METADATA) if !response.has(Field::Error) => self.metadata_responses += 1,
            Some(ApiKey::SASL_HANDSHAKE | ApiKey::SASL_AUTHENTICATE)
                if response.is_decoded && !response.is_incomplete =>
            {
                let error = response.top().int(Field::Error);
                self.has_sasl |= matches!(error, None | Some(UNSUPPORTED_SASL_MECHANISM | SASL_AUTHENTICATION_FAILED));
                if response.key == Some(ApiKey::SASL_HANDSHAKE) && error.is_none() {
                    self.login_step = Some(LoginStep::AcceptedHandshake(response.reference()));
                }
            }
            _ => {}
        }
    }

    pub(super) fn trouble_mut(&mut self) -> &mut Trouble {
        self.trouble.get_or_insert_default()
    }

    pub(super) fn add_event(&mut self, event: &ConnectionEvent) {
        match event.kind {
            ConnectionEventKind::Closed { by, .. } => {
                self.closed = Some((event.time, by));
                self.was_readable = true;
            }
            ConnectionEventKind::OtherServer { name } => self.other_server = Some(name),
            ConnectionEventKind::OtherProtocol { name, is_answered, closed_by } => {
                self.was_readable = name != Some(TLS);
                self.other_protocol = name;
                self.is_turned_away = !is_answered && closed_by == Some(Side::Response);
            }
            ConnectionEventKind::Failed { .. } | ConnectionEventKind::LostFraming { .. } => {}
        }
    }

    /// Replaces the state of TCP and TLS, and notes whether bytes were missed since the previous state.
    pub(super) fn update_transport(&mut self, transport: Arc<Transport>) {
        let previous_report = self.transport.as_ref().map_or(transport.opened.time, |previous| previous.last);
        let period = (previous_report, transport.last);
        let [client_before, broker_before] = self.not_captured();
        self.transport = Some(transport);
        self.orient();
        let [client_now, broker_now] = self.not_captured();
        self.missed_of_client.update(client_before, client_now, period);
        self.missed_of_broker.update(broker_before, broker_now, period);
    }

    /// How much the capture has missed from the client, and from the broker.
    fn not_captured(&self) -> [u64; 2] {
        let Some(transport) = &self.transport else { return [0, 0] };
        [transport.client.sent.not_captured, transport.server.sent.not_captured]
    }

    /// Without the handshake, TCP doesn't know which end is the server. This makes the transport agree with the messages,
    /// or else with the ports. Returns whether it had to be reversed.
    fn orient(&mut self) -> bool {
        let Some(transport) = self.transport.as_mut().filter(|transport| transport.start == Start::Missed) else {
            return false;
        };
        if self.first.is_none() {
            self.client = transport.client.address;
            self.broker = transport.server.address;
            if is_likelier_broker_port(self.client.port(), self.broker.port()) {
                mem::swap(&mut self.client, &mut self.broker);
            }
        }
        let is_reversed = transport.client.address == self.broker;
        if is_reversed {
            Arc::make_mut(transport).reverse();
        }
        is_reversed
    }
}

/// A port that is usual for Kafka wins. Otherwise the lower one does, because clients get high ports.
fn is_likelier_broker_port(port: u16, other: u16) -> bool {
    if is_usual_port(port) == is_usual_port(other) { port < other } else { is_usual_port(port) }
}

//! Violations of the protocol: who broke which rule, at which bytes, and what the other side did next.
//!
//! Unlike the other models, this one judges while the messages pass, because a check needs their bytes. [`Conformance`] runs the
//! checks, each of which has a module, and [`Violations`] counts what they find. A check that compares messages keeps a limited
//! number of them, and stays silent about what the capture may have missed.

mod acknowledgments;
mod answers;
mod append;
mod appends;
mod batches;
mod charge;
mod commits;
mod conformance;
mod encoding;
mod fetched;
mod fetches;
mod figures;
mod first;
mod framing;
mod isolation;
mod login;
mod negotiation;
mod order;
mod refusals;
mod requests;
mod rounds;
mod sent_records;
mod sentences;
mod sequences;
mod sessions;
mod transactional;
mod uptimes;

use std::net::SocketAddr;

use foldhash::{HashMap, HashSet};
use kafkascope_base::bounded::SmallTable;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_query::codes::{MEMBER_ID_REQUIRED, REBALANCE_IN_PROGRESS};
use kafkascope_query::exchange::{Exchange, Outcome};
use kafkascope_traffic::conversation::{ConnectionEvent, ConnectionEventKind, Unanswered};

pub(super) use self::append::Known;
pub use self::commits::Expiry;
pub use self::conformance::Conformance;
pub use self::encoding::Malformed;
pub use self::figures::violation_layouts;
pub use self::first::First;
use super::{Citation, CitedField, Moment, Subject, Tally};
use crate::figure::{Figures, Filled};
use crate::observation::{Fact, Field, Instance, Observation, Symbol};

/// Violations whose outcome is awaited, and topics that one violation is linked by.
const MAX_AWAITED: usize = 1 << 16;
const MAX_TOPICS: usize = 16;
/// Any capture can end while a response is under way. A new group waits 3 s for more members by default.
const MAX_IN_FLIGHT: Duration = Duration::from_seconds(5);

/// A rule of the protocol.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Rule {
    /// The name of the finding, and the variant on its page.
    pub finding: &'static str,
    pub variant: &'static str,
    pub harm: Harm,
}

/// What breaking a rule does to the other side. The page of the finding has the source for that.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Harm {
    /// No peer is known to mind. A client that then closes its connection may simply be done.
    None,
    /// It would be harmful, but the capture can't exclude an innocent cause, such as compaction or a new broker.
    Unproven,
    /// Some peers refuse it. It is harmless if this one goes on.
    IfRefused,
    /// Some peers fail or get wrong data, even if this one goes on.
    Known,
}

/// Who sent a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Sender {
    Client(Instance),
    Broker(SocketAddr),
}

impl Sender {
    pub fn of(message: &Observation<'_>) -> Self {
        if message.is_request() { Self::Client(message.instance()) } else { Self::Broker(message.broker) }
    }

    pub fn side(self) -> Side {
        if matches!(self, Self::Client(_)) { Side::Request } else { Side::Response }
    }

    pub fn subject(self) -> Subject {
        match self {
            Self::Client(instance) => Subject::of(instance),
            Self::Broker(address) => Subject::ALL.broker(address),
        }
    }
}

/// The messages of one API in which one sender broke one rule.
#[derive(Debug, Default)]
pub struct Violation {
    pub messages: Tally,
    /// The version and the figures of the first message.
    pub version: First<i16>,
    pub figures: Option<Filled>,
    pub malformed: Option<Box<Malformed>>,
    /// The message that the first one contradicts.
    pub counterpart: Option<Citation>,
    /// What they affect, for finding their consequences.
    pub topics: Vec<Symbol>,
    /// How often the other side went on: a broker answered without an error, or a client sent another request.
    pub accepted: u64,
    /// How often a broker answered with an error about this flaw, and how often the connection was closed instead.
    pub rejected: u64,
    pub closed: u64,
    /// How many of the requests whose connection was closed had got a response with a wrong correlation id.
    closed_after_response: u64,
    /// How often a broker answered with an error about something else.
    pub failed_otherwise: u64,
    /// How many of the accepted requests the client only had to repeat, so that they had no effect yet.
    deferred: u64,
    /// How many requests a broker skipped, or left waiting until the capture ended.
    pub ignored: u64,
    /// Number of the last message, which can break a rule several times.
    last: u64,
}

impl Violation {
    /// Whether the other side mostly went on, and never refused it. The last response of a client is always followed by a close.
    pub fn is_accepted(&self) -> bool {
        self.rejected == 0 && self.accepted > 0 && self.accepted >= self.closed
    }

    /// Like [`Violation::is_accepted`], but the requests may have failed for other reasons.
    pub fn is_unopposed(&self) -> bool {
        let answered = self.accepted + self.failed_otherwise;
        self.rejected == 0 && answered > 0 && answered >= self.closed
    }

    /// How often the other side went on as if nothing was wrong.
    pub fn successes(&self) -> u64 {
        self.accepted - self.deferred
    }

    /// How often the other side closed the connection, and did nothing else.
    pub fn silent_closes(&self) -> u64 {
        self.closed - self.closed_after_response
    }

    /// Stores the figures of the first message, and marks those in which a later one differs.
    fn describe(&mut self, figures: impl Figures) -> &mut Self {
        self.add_figures(Filled::new(figures))
    }

    fn add_figures(&mut self, figures: Filled) -> &mut Self {
        match &mut self.figures {
            Some(first) => first.compare(&figures),
            None => self.figures = Some(figures),
        }
        self
    }

    /// Cites the other message of a contradiction, if this is the first one.
    pub(super) fn contradicts(&mut self, other: impl Into<Option<Citation>>) -> &mut Self {
        if self.messages.count == 1 && self.counterpart.is_none() {
            self.counterpart = other.into();
        }
        self
    }

    pub(super) fn affects(&mut self, topic: impl Into<Option<Symbol>>) -> &mut Self {
        let is_new = |topic: &Symbol| self.topics.len() < MAX_TOPICS && !self.topics.contains(topic);
        let topic = topic.into().filter(is_new);
        self.topics.extend(topic);
        self
    }
}

#[derive(Debug, Default)]
pub struct Violations {
    pub all: SmallTable<(Rule, Sender, Option<ApiKey>), Violation>,
    /// Rows that wait for a reaction: by the number of a request, and by the connection of a response.
    requests: HashMap<u64, Vec<u32>>,
    responses: HashMap<u64, Vec<u32>>,
    /// Requests in flight that were the oldest when a response with another correlation id came.
    misanswered: HashSet<u64>,
}

impl Violations {
    /// Counts a message that breaks a rule. A request can be added until its exchange is complete.
    pub(super) fn add<'p>(&mut self, rule: Rule, message: &Observation<'p>, fact: Option<&Fact<'p>>) -> &mut Violation {
        self.add_with(rule, message, || fact.map(|fact| CitedField::new(message.path(fact), fact.span)))
    }

    /// Like [`Violations::add`], for bytes that are no [`Fact`].
    #[cold]
    pub(super) fn add_with(
        &mut self,
        rule: Rule,
        message: &Observation<'_>,
        field: impl FnOnce() -> Option<CitedField>,
    ) -> &mut Violation {
        let (row, violation) = self.all.row((rule, Sender::of(message), message.key));
        if std::mem::replace(&mut violation.last, message.index) == message.index {
            return violation;
        }
        if message.version >= 0 {
            violation.version.add(message.version);
        }
        violation.messages.add_with(message, field);
        let (awaited, key) = match message.side {
            Side::Request => (&mut self.requests, message.index),
            Side::Response => (&mut self.responses, message.connection),
        };
        if awaited.len() < MAX_AWAITED {
            let rows = awaited.entry(key).or_default();
            if !rows.contains(&row) {
                rows.push(row);
            }
        }
        violation
    }

    pub(super) fn request(&mut self, request: &Observation<'_>) {
        if !self.responses.is_empty() {
            self.settle_responses(request.connection, |violation| violation.accepted += 1);
        }
    }

    /// Notes that a response with a wrong correlation id may be meant for this request.
    fn misanswer(&mut self, request: u64) {
        if self.misanswered.len() < MAX_AWAITED {
            self.misanswered.insert(request);
        }
    }

    /// Is called after all rules have seen the exchange.
    pub(super) fn exchange(&mut self, exchange: &Exchange<Observation<'_>>) {
        if self.requests.is_empty() && self.misanswered.is_empty() {
            return;
        }
        let Some(request) = exchange.request() else { return };
        let is_misanswered = self.misanswered.remove(&request.index);
        let response = exchange.response();
        let mut errors = response.into_iter().flat_map(|response| response.rows_with(Field::Error));
        let has_failed = errors.any(|(_, error)| !matches!(error.int(), MEMBER_ID_REQUIRED | REBALANCE_IN_PROGRESS));
        for row in self.requests.remove(&request.index).unwrap_or_default() {
            let rule = self.all.key(row).map(|(rule, ..)| rule);
            let is_refused = rule.zip(response).is_some_and(|(rule, response)| rule.is_refused_by(response));
            let violation = self.all.at(row);
            match exchange.outcome {
                Outcome::Answered if is_refused => violation.rejected += 1,
                Outcome::Answered if has_failed => violation.failed_otherwise += 1,
                Outcome::Answered => {
                    violation.accepted += 1;
                    violation.deferred += u64::from(response.is_some_and(|response| response.has(Field::Error)));
                }
                Outcome::Unanswered(Unanswered::Closed { .. }, _) => {
                    violation.closed += 1;
                    violation.closed_after_response += u64::from(is_misanswered);
                }
                _ if is_misanswered => {}
                Outcome::Unanswered(Unanswered::Skipped, _) => violation.ignored += 1,
                Outcome::Unanswered(Unanswered::EndOfCapture(_), end) if is_long_wait(request, end) => {
                    violation.ignored += 1;
                }
                _ => {}
            }
        }
    }

    pub(super) fn connection(&mut self, event: &ConnectionEvent) {
        if let (Some(connection), ConnectionEventKind::Closed { by, .. }) = (event.connection, event.kind) {
            let is_by_client = by == Some(Side::Request);
            self.settle_responses(connection.0, |violation| violation.closed += u64::from(is_by_client));
        }
    }

    fn settle_responses(&mut self, connection: u64, count: impl Fn(&mut Violation)) {
        for row in self.responses.remove(&connection).unwrap_or_default() {
            count(self.all.at(row));
        }
    }
}

fn is_long_wait(request: &Observation<'_>, end: Time) -> bool {
    let allowed = request.top().get(Field::MaxWait).map_or(0, Fact::nanoseconds);
    end - request.time > Duration::from_nanoseconds(allowed) + MAX_IN_FLIGHT
}

impl Citation {
    /// Cites an earlier message of this API.
    fn at(moment: Moment, key: ApiKey) -> Self {
        Self { message: moment.message, time: moment.time, key: Some(key), field: None }
    }
}

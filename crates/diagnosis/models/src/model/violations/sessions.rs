//! Follows each connection for the rules that span several of its messages.

use kafkascope_base::bounded::Recent;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_query::exchange::{Exchange, Outcome};
use kafkascope_traffic::conversation::{ConnectionEvent, ConnectionEventKind, Unanswered};
use kafkascope_traffic::stream::Mark;

use super::Violations;
use super::framing::Frames;
use super::login::Login;
use super::negotiation::{Closes, Negotiation};
use super::order::Order;
use super::rounds::{Membership, Rounds};
use super::uptimes::Uptimes;
use crate::model::{Nodes, Progress};
use crate::observation::{Field, Observation, Symbols};

/// Brokers close a connection at once, or after `connection.failed.authentication.delay.ms`.
const MAX_CLOSE: Duration = Duration::from_seconds(2);

#[derive(Debug, Default)]
pub(super) struct Sessions {
    open: Recent<u64, Box<Session>>,
    closes: Closes,
    rounds: Rounds,
    pub uptimes: Uptimes,
}

/// What is known of a connection since the last gap in it.
#[derive(Debug, Default)]
struct Session {
    start: Time,
    /// It is also kept over gaps.
    frames: Frames,
    order: Order,
    negotiation: Negotiation,
    login: Login,
    membership: Membership,
    /// The broker has served a request that needs a login, if it requires one.
    is_admitted: bool,
}

impl Session {
    /// `is_new` if nothing was sent on the connection before.
    fn new(start: Time, is_new: bool) -> Self {
        Self { start, order: Order::new(is_new), login: Login::new(is_new), ..Self::default() }
    }

    #[inline]
    fn message(&mut self, message: &Observation<'_>, violations: &mut Violations) {
        // A placeholder says neither what the real request contained, nor when it was sent.
        if message.framing.is_adrift || message.framing.is_placeholder {
            *self = Self { frames: std::mem::take(&mut self.frames), ..Self::new(message.time, false) };
        }
        self.frames.message(message, violations);
        if message.is_request() {
            let of_login = self.login.request(message, violations);
            let of_version = self.negotiation.request(message, violations);
            self.order.request(message, of_version.or(of_login), violations);
        } else {
            self.order.response(message, violations);
            self.negotiation.response(message, violations);
            Login::response(message, violations);
        }
    }
}

impl Sessions {
    pub(super) fn message(&mut self, message: &Observation<'_>, violations: &mut Violations) {
        if let Some(session) = self.open.get_mut(&message.connection) {
            return session.message(message, violations);
        }
        let mut session = Box::new(Session::new(message.time, message.is_request() && message.framing.is_first));
        session.message(message, violations);
        self.open.insert(message.connection, session);
        self.uptimes.opened(message.broker);
    }

    pub(super) fn exchange(
        &mut self,
        exchange: &Exchange<Observation<'_>>,
        names: &Symbols,
        violations: &mut Violations,
    ) {
        let Some(request) = exchange.request() else { return };
        let Some(session) = self.open.get_mut(&request.connection) else { return };
        match (exchange.response(), exchange.outcome) {
            // Even its version may be wrong: ApiVersions is refused in version 0, whichever was asked for.
            _ if request.framing.is_placeholder => {}
            (Some(response), _) => {
                session.negotiation.exchange(request, response, &mut self.closes, violations);
                session.login.exchange(request, response, violations);
                if !session.is_admitted && Progress::of(request.key) > Progress::Greeted {
                    session.is_admitted = !response.has(Field::Error);
                }
                let is_of_group = matches!(
                    request.key,
                    Some(ApiKey::JOIN_GROUP | ApiKey::SYNC_GROUP | ApiKey::HEARTBEAT | ApiKey::OFFSET_COMMIT)
                );
                // Names that didn't fit would all be the same.
                if is_of_group && !names.has_overflowed {
                    session.membership.exchange(request, response, violations);
                    self.rounds.exchange(request, response, violations);
                }
            }
            (None, Outcome::Unanswered(Unanswered::Skipped, _)) => session.order.skipped(request, violations),
            (None, Outcome::Unanswered(Unanswered::Closed { .. }, _)) => session.order.cut_off(request),
            _ => {}
        }
    }

    pub(super) fn lose_framing(
        &mut self,
        event: &ConnectionEvent,
        side: Side,
        packet: Mark,
        violations: &mut Violations,
    ) {
        if let Some(session) = event.connection.and_then(|connection| self.open.get_mut(&connection.0)) {
            session.frames.lose(side, packet, violations);
        }
    }

    /// Follows the outcomes of the connection's requests.
    pub(super) fn connection(&mut self, event: &ConnectionEvent, nodes: &Nodes, violations: &mut Violations) {
        let (Some(connection), ConnectionEventKind::Closed { by, .. }) = (event.connection, event.kind) else { return };
        let Some(session) = self.open.remove(&connection.0) else { return };
        session.frames.close(by, violations);
        self.uptimes.closed(event.broker, by, event.time);
        if by != Some(Side::Response) {
            return;
        }
        let Session { start, order, negotiation, login, is_admitted, .. } = *session;
        let Some((fatal, suspicion)) = order.fatal() else { return };
        let is_at_once = event.time.duration_since(fatal.request.time).is_some_and(|time| time <= MAX_CLOSE);
        if !is_at_once || login.has_failed() {
            return;
        }
        if let Some(suspicion) = suspicion {
            suspicion.file(violations).closed += 1;
        } else {
            self.closes.add(&fatal, start, is_admitted.then_some(&negotiation), nodes, violations);
        }
    }

    pub(super) fn limit(&self) -> Option<&'static str> {
        let is_reached = self.open.has_forgotten || self.closes.has_forgotten() || self.rounds.has_forgotten;
        is_reached.then_some("connections or groups for the rules of the protocol")
    }
}

//! What went wrong with the exchanges on a connection: missing responses, refused logins and slow transfers.

use std::collections::BTreeSet;

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::codes::ILLEGAL_SASL_STATE;
use kafkascope_query::exchange::{Exchange, Outcome};
use kafkascope_traffic::conversation::{Standing, Unanswered};

use crate::model::Tally;
use crate::observation::{Fact, Field, Observation, Reference, Symbol};

/// Faster transfers aren't kept, so that healthy connections need no [`Trouble`].
const MIN_SLOW_TRANSFER: Duration = Duration::SECOND;

#[derive(Debug, Default)]
pub struct Trouble {
    first_lost: Option<LostRequest>,
    skipped: Requests,
    last_wait: LastWait,
    refused_login: Option<RefusedLogin>,
    slowest_transfer: Option<SlowTransfer>,
}

/// A request that certainly got no response.
#[derive(Debug, Clone, Copy)]
pub struct LostRequest {
    pub request: Reference,
    pub version: i16,
    /// Kafka 4 doesn't support this version.
    pub is_removed: bool,
}

/// The requests that had no response when their connection or the capture ended. On live traffic, they may still wait.
#[derive(Debug, Default)]
pub struct LastWait {
    /// The requests that the broker had no reason to hold back.
    pub due: Requests,
    /// The requests that [count as unanswered](Exchange::is_unanswered).
    pub unanswered: Requests,
    /// Why the first of these has no response, and when its wait ended.
    pub end: Option<(Unanswered, Time)>,
}

/// Some requests, and the APIs among them.
#[derive(Debug, Default)]
pub struct Requests {
    pub tally: Tally,
    pub apis: BTreeSet<ApiKey>,
    /// Some are SASL tokens without a header, which have no API.
    pub has_tokens: bool,
    /// How many of them were still being sent when their connection ended.
    pub unfinished: u64,
    /// The size that the largest one has declared.
    pub largest: u64,
}

/// The responses that refuse a login, with an error code or in a SASL token.
#[derive(Debug)]
pub struct RefusedLogin {
    pub responses: Tally,
    /// The first error code.
    pub code: Option<i64>,
    /// What the token says, such as `invalid_token`.
    pub reason: Option<Symbol>,
    /// The broker's own explanation of the error code.
    pub message: Option<Symbol>,
    /// SaslHandshake got `ILLEGAL_SASL_STATE`: either the listener has no SASL, or the client had logged in before.
    pub is_unexpected_handshake: bool,
    /// The client has sent its SCRAM nonce twice.
    pub has_repeated_nonce: bool,
    /// The user name in the client's SCRAM token has a bare `=`.
    pub has_unescaped_user: bool,
}

/// An exchange whose bytes were under way for a long time.
#[derive(Debug, Clone, Copy)]
pub struct SlowTransfer {
    pub response: Reference,
    pub duration: Duration,
    /// The size of the request and the response together.
    pub bytes: u64,
}

impl Requests {
    pub fn append(&mut self, later: &Self) {
        self.tally.append(&later.tally);
        self.apis.extend(&later.apis);
        self.has_tokens |= later.has_tokens;
        self.unfinished += later.unfinished;
        self.largest = self.largest.max(later.largest);
    }

    fn add(&mut self, request: &Observation<'_>) {
        self.tally.add(request, None);
        self.apis.extend(request.key);
        self.has_tokens |= request.framing.is_token;
        self.unfinished += u64::from(request.is_unfinished);
        self.largest = self.largest.max(request.bytes);
    }
}

impl Trouble {
    pub(super) fn first_lost(&self) -> Option<LostRequest> {
        self.first_lost
    }

    /// The requests without a response although later requests got one.
    pub fn skipped(&self) -> &Requests {
        &self.skipped
    }

    pub fn last_wait(&self) -> &LastWait {
        &self.last_wait
    }

    pub fn refused_login(&self) -> Option<&RefusedLogin> {
        self.refused_login.as_ref()
    }

    /// The slowest transfer that matches the filter, or else the slowest of all.
    pub fn slowest_transfer(&self) -> Option<SlowTransfer> {
        self.slowest_transfer
    }

    /// Whether an exchange has anything for [`Trouble::add`].
    pub(super) fn is_in(exchange: &Exchange<Observation<'_>>) -> bool {
        if let Outcome::Unanswered(reason, _) = exchange.outcome {
            return reason != Unanswered::NotCaptured;
        }
        let Some(response) = exchange.response() else { return false };
        login_error(response).is_some() || slow_transfer_time(response).is_some()
    }

    pub(super) fn add(&mut self, exchange: &Exchange<Observation<'_>>) {
        if exchange.outcome.is_lost()
            && let Some(request) = exchange.request()
        {
            let lost =
                LostRequest { request: request.reference(), version: request.version, is_removed: request.is_removed };
            self.first_lost.get_or_insert(lost);
        }
        match (exchange.request(), exchange.outcome) {
            (Some(request), Outcome::Unanswered(Unanswered::Skipped, _)) => self.skipped.add(request),
            _ => self.add_to_last_wait(exchange),
        }
        if let Some(response) = exchange.response() {
            self.add_refused_login(exchange.request(), response);
            self.add_slow_transfer(exchange, response);
        }
    }

    pub(super) fn add_to_last_wait(&mut self, exchange: &Exchange<Observation<'_>>) {
        let (Some(request), Outcome::Unanswered(reason, end)) = (exchange.request(), exchange.outcome) else { return };
        let wait = &mut self.last_wait;
        if reason.standing() != Some(Standing::Held) {
            wait.due.add(request);
        }
        if exchange.is_unanswered() {
            wait.unanswered.add(request);
            wait.end.get_or_insert((reason, end));
        }
    }

    /// Forgets the requests of live traffic that were added while they waited.
    pub(super) fn forget_last_wait(&mut self) {
        self.last_wait = LastWait::default();
    }

    fn add_refused_login(&mut self, request: Option<&Observation<'_>>, response: &Observation<'_>) {
        let Some(error) = login_error(response) else { return };
        let code = (error.field == Field::Error).then(|| error.int());
        // Once a client has acknowledged the error in a token, Kafka refuses the same login with an error code.
        let in_token = self.refused_login.take_if(|login| login.code.is_none() && code.is_some());
        let login = self.refused_login.get_or_insert_with(|| RefusedLogin {
            responses: Tally::default(),
            code,
            reason: response.top().name(Field::Refusal).or(in_token.and_then(|login| login.reason)),
            message: response.top().name(Field::ErrorMessage),
            is_unexpected_handshake: response.key == Some(ApiKey::SASL_HANDSHAKE) && code == Some(ILLEGAL_SASL_STATE),
            has_repeated_nonce: request.is_some_and(|request| request.has(Field::RepeatedNonce)),
            has_unescaped_user: request.is_some_and(|request| request.has(Field::UnescapedUser)),
        });
        login.responses.add(response, Some(error));
    }

    fn add_slow_transfer(&mut self, exchange: &Exchange<Observation<'_>>, response: &Observation<'_>) {
        let Some(duration) = slow_transfer_time(response) else { return };
        let bytes = exchange.halves().map(|half| half.data.bytes).sum();
        let transfer = SlowTransfer { response: response.reference(), duration, bytes };
        let rank = |transfer: SlowTransfer| (transfer.response.is_match, transfer.duration);
        if self.slowest_transfer.is_none_or(|slowest| rank(slowest) < rank(transfer)) {
            self.slowest_transfer = Some(transfer);
        }
    }
}

fn login_error<'o, 'p>(response: &'o Observation<'p>) -> Option<&'o Fact<'p>> {
    let code = match response.key {
        Some(ApiKey::SASL_HANDSHAKE | ApiKey::SASL_AUTHENTICATE) => response.top().get(Field::Error),
        _ => None,
    };
    code.or_else(|| response.top().get(Field::Refusal))
}

fn slow_transfer_time(response: &Observation<'_>) -> Option<Duration> {
    let duration = Duration::from_nanoseconds(response.answers?.timing.transfer);
    let may_be_large =
        matches!(response.key, Some(ApiKey::PRODUCE | ApiKey::FETCH | ApiKey::SHARE_FETCH | ApiKey::METADATA));
    (duration >= MIN_SLOW_TRANSFER && may_be_large && !response.is_incomplete).then_some(duration)
}

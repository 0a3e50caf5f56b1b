//! An exchange that waits for its line.

use std::net::SocketAddr;

use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::Side;
use kafkascope_query::exchange::{self, Exchange, Half};
use kafkascope_query::summary::outline::{Outline, Sense, Term, hash_of};
use kafkascope_traffic::conversation::{AnsweredRequest, Standing, Unanswered};
use kafkascope_traffic::stream::ConnectionId;

use super::Occurrence;
use super::clients::ClientNumber;
use super::key::{Fate, LineKey, Outcome};
use super::reading::Said;

/// A client that closes its connection later than this has waited for the response, unless it is to a fetch.
const PATIENCE: i64 = Time::SECOND;
/// Without a response for this long, a request wasn't just cut off by the end of the capture. For a fetch, the time starts
/// when its `MaxWaitMs` is over.
const MIN_OVERDUE: i64 = 5 * Time::SECOND;

#[derive(Debug)]
pub(super) struct Sample {
    pub(super) key: LineKey,
    pub(super) at: Occurrence,
    pub(super) connection: ConnectionId,
    pub(super) broker: SocketAddr,
    pub(super) request: Option<Box<Half<Said>>>,
    pub(super) response: Option<Box<Half<Said>>>,
    /// How long the request was seen without a response.
    pub(super) unanswered_for: Option<i64>,
    /// The time since the client's previous request of the same API and subject; 0 if that isn't known.
    pub(super) pause: i64,
    /// By how many offsets the watermark of a partition is ahead, at most.
    pub(super) lead: Option<i64>,
}

/// The first FIN or RST of a connection.
#[derive(Debug, Clone, Copy)]
pub(super) struct Closing {
    pub(super) by: Side,
    pub(super) time: Time,
}

impl Sample {
    pub(super) fn new(exchange: Exchange<Said>, client: ClientNumber) -> Option<Self> {
        let first = exchange.halves().next()?;
        let at = Occurrence { time: first.link.time, number: first.link.number };
        // A response that the end of the capture has cut off lacks the rest of its values, so it counts as missing.
        let response = exchange.response().filter(|response| !response.is_cut).map(|response| &response.outline);
        let outcome = Outcome {
            fate: fate(&exchange),
            errors: response.map_or(0, |response| response.errors),
            has_failure: exchange.halves().any(|half| half.data.outline.has_failure || half.data.outline.is_faulty),
            is_malformed: exchange.halves().any(|half| half.data.outline.is_faulty),
            is_throttled: response.is_some_and(|response| response.is_throttled),
            is_unawaited: exchange.request().is_none() && first.link.request.is_some(),
            is_resend: exchange.resends.is_some(),
            is_replication: first.data.is_replication,
            has_records: response.is_some_and(|response| response.record_bytes > 0),
            ..Outcome::default()
        };
        let unanswered_for = match exchange.outcome {
            exchange::Outcome::Unanswered(_, until) => Some(until.since(at.time)),
            _ => None,
        };
        Some(Self {
            key: LineKey::new(client, first.data.action, outcome),
            at,
            connection: first.link.connection,
            broker: first.link.broker,
            unanswered_for,
            pause: 0,
            lead: None,
            request: exchange.request,
            response: exchange.response,
        })
    }

    pub(super) fn halves(&self) -> impl Iterator<Item = &Half<Said>> {
        self.request.as_deref().into_iter().chain(self.response.as_deref())
    }

    pub(super) fn size(&self) -> usize {
        size_of::<Self>() + self.halves().map(|half| size_of::<Half<Said>>() + half.size).sum::<usize>()
    }

    pub(super) fn answered(&self) -> Option<&AnsweredRequest> {
        self.response.as_ref()?.data.answered.as_ref()
    }

    /// The latency without what the request has waited by design, or behind others.
    pub(super) fn delay(&self) -> Option<i64> {
        self.answered()?.delay()
    }

    /// The latency without what the request has waited by design.
    pub(super) fn unwanted_latency(&self) -> Option<i64> {
        let answered = self.answered()?;
        Some(answered.latency()?.saturating_sub(answered.waited()?))
    }

    pub(super) fn records(&self) -> u64 {
        self.halves().map(|half| half.data.outline.records).sum()
    }

    pub(super) fn record_bytes(&self) -> u64 {
        self.halves().map(|half| half.data.outline.record_bytes).sum()
    }

    /// Hashes of the groups and transactions that the request names, or else of its topics.
    pub(super) fn names(&self) -> impl Iterator<Item = u64> {
        let outline = self.halves().next().map(|half| &half.data.outline);
        outline.into_iter().flat_map(|outline| {
            let terms = outline.all_terms();
            let has_subject = terms.iter().any(|term| matches!(term, Term::Text(Sense::Subject, _)));
            let wanted = if has_subject { Sense::Subject } else { Sense::Topic };
            terms.iter().filter_map(move |term| match term {
                Term::Text(sense, name) if *sense == wanted => Some(hash_of(outline.text(*name))),
                _ => None,
            })
        })
    }

    /// Notes for how long a request has been pending.
    pub(super) fn wait_until(&mut self, now: Time) {
        if self.response.is_none() && self.key.outcome.fate == Fate::Cut {
            self.unanswered_for.get_or_insert(now.since(self.at.time));
        }
    }

    /// Decides what a missing response means, and says so in its place. `longest_latency` is that of similar exchanges.
    pub(super) fn settle_fate(&mut self, closing: Option<Closing>, longest_latency: i64) {
        // The capture may end before the other side closes, too.
        if let Some(closing) = closing
            && matches!(self.key.outcome.fate, Fate::Closed | Fate::Cut)
        {
            self.key.outcome.fate = Fate::Closed;
            self.unanswered_for = Some(closing.time.since(self.at.time));
        }
        let closed_by = closing.map(|closing| closing.by);
        let Some(waited) = self.unanswered_for else { return };
        let max_wait = self.request.as_ref().map_or(0, |request| request.data.max_wait);
        let is_overdue = waited >= MIN_OVERDUE.saturating_add(max_wait).max(longest_latency.saturating_mul(2));
        let has_waited_in_vain = if self.key.action.is_fetch() { is_overdue } else { waited >= PATIENCE };
        let fate = &mut self.key.outcome.fate;
        *fate = match (*fate, closed_by) {
            (Fate::Cut, _) if is_overdue => Fate::Overdue,
            (Fate::Closed, Some(Side::Request)) if has_waited_in_vain => Fate::ClosedByClient,
            (Fate::Closed, Some(Side::Request)) => Fate::Abandoned,
            (Fate::Closed, Some(Side::Response)) => Fate::ClosedByBroker,
            (fate, _) => fate,
        };
    }

    /// What stands in place of a response that is missing or cut off.
    pub(super) fn instead_of_response(&self) -> Option<Outline> {
        let waited = self.unanswered_for;
        let mut outline = Outline::default();
        if self.key.outcome.fate == Fate::ClosedByBroker
            && let Some(waited) = waited
            && waited < 0
        {
            let phrase =
                outline.phrase().words("no response: sent ").number(Sense::Nanoseconds, waited.saturating_abs());
            phrase.words(" after the broker had closed the connection").end();
            return Some(outline);
        }
        let (words, waited) = match self.key.outcome.fate {
            Fate::Answered => return None,
            Fate::Cut => ("still in flight when the capture ends", None),
            Fate::NotRequested => ("no response requested", None),
            Fate::NotCaptured => ("response not captured", None),
            Fate::Skipped => ("no response, but later requests got one", None),
            Fate::Overdue => ("still no response after ", waited),
            Fate::Abandoned | Fate::ClosedByClient => ("no response: the client closed the connection after ", waited),
            Fate::ClosedByBroker => ("no response: the broker closed the connection after ", waited),
            Fate::Closed => ("no response: the connection was closed after ", waited),
        };
        match waited {
            Some(waited) => outline.phrase().words(words).number(Sense::Nanoseconds, waited.max(0)).end(),
            None => outline.phrase().words(words).end(),
        }
        Some(outline)
    }
}

fn fate(exchange: &Exchange<Said>) -> Fate {
    match exchange.outcome {
        exchange::Outcome::Answered if exchange.response().is_some_and(|response| response.is_cut) => Fate::Cut,
        exchange::Outcome::Answered => Fate::Answered,
        exchange::Outcome::NotRequested => Fate::NotRequested,
        exchange::Outcome::Unanswered(Unanswered::NotCaptured, _) => Fate::NotCaptured,
        exchange::Outcome::Unanswered(Unanswered::Skipped, _) => Fate::Skipped,
        exchange::Outcome::Unanswered(reason, _) if reason.standing() == Some(Standing::CutOff) => Fate::Closed,
        exchange::Outcome::Unanswered(Unanswered::Closed { .. }, _) => Fate::Closed,
        exchange::Outcome::Unanswered(Unanswered::EndOfCapture(_) | Unanswered::Waiting(_), _) => {
            if exchange.is_unanswered() { Fate::Overdue } else { Fate::Cut }
        }
        exchange::Outcome::Pending => Fate::Cut,
    }
}

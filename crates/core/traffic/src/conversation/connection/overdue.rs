//! Judges the requests that have no response, at the end of their connection or at a moment of live traffic.

use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;

use super::{KafkaConnection, Position};
use crate::capture::Names;
use crate::conversation::in_flight::{InFlightRequest, UnansweredRequest};
use crate::conversation::unanswered::{MAX_DUE, MIN_TIMEOUT, Standing, Unanswered};
use crate::stream::{Close, End};

/// A margin for a response to arrive after the broker has held it back for as long as it may.
const MARGIN: i64 = Time::SECOND;

/// The moment at which the requests of a connection are judged.
#[derive(Clone, Copy)]
pub(super) struct Moment<'n> {
    /// How the connection has ended, or would if the capture did.
    pub(super) end: End,
    pub(super) now: Time,
    pub(super) is_broker_silent: bool,
    /// The time of the latest bytes of a response that isn't complete yet.
    pub(super) response_under_way: Option<Time>,
    pub(super) names: &'n Names,
}

/// The wait for the next response of a connection.
#[derive(Clone, Copy)]
struct Wait {
    /// When the broker could begin to handle the request.
    start: Time,
    /// For how many nanoseconds after that it may hold back the response, if it may at all.
    allowed: Option<i64>,
    /// The request has records, whose fate only the response tells.
    is_write: bool,
}

impl Wait {
    fn of(request: &InFlightRequest) -> Self {
        // The other members of a group may have any timeout.
        let waits_for_group = matches!(request.key(), Some(ApiKey::JOIN_GROUP | ApiKey::SYNC_GROUP));
        let is_fetch = matches!(request.key(), Some(ApiKey::FETCH | ApiKey::SHARE_FETCH));
        let max_ms = request.wait.map(|wait| wait.max_ms).or(is_fetch.then_some(0));
        let for_records = max_ms.map(|max_ms| i64::from(max_ms) * Time::MILLISECOND);
        let allowed = if waits_for_group { Some(i64::MAX) } else { for_records };
        Self { start: request.time, allowed, is_write: request.key() == Some(ApiKey::PRODUCE) }
    }

    /// The time from which on the response is overdue.
    fn deadline(self, patience: i64) -> Time {
        self.start.after(self.allowed.unwrap_or(0)).after(patience)
    }

    fn standing(self, time: Time, patience: i64) -> Standing {
        if self.allowed.is_some() && time < self.deadline(MARGIN) {
            Standing::Held
        } else if time < self.deadline(patience) {
            Standing::Due
        } else {
            Standing::Overdue
        }
    }
}

impl KafkaConnection {
    /// The requests that would have no response if the capture ended now, without those whose responses it may lack.
    pub(in crate::conversation) fn open_requests(&self, end: End, now: Time, names: &Names) -> Vec<UnansweredRequest> {
        // Until it is clear what the bytes of the broker are, they may be any response.
        if self.is_waiting() {
            return Vec::new();
        }
        let (is_broker_silent, response_under_way) = (self.is_broker_silent(end), self.response_under_way());
        let mut requests = self.unanswered_at(Moment { end, now, is_broker_silent, response_under_way, names });
        requests.retain_mut(|(_, reason, time)| match *reason {
            Unanswered::NotCaptured => false,
            // Some proxies answer out of order.
            Unanswered::Skipped => now.since(*time) >= MAX_DUE,
            Unanswered::EndOfCapture(standing) => {
                *reason = Unanswered::Waiting(standing);
                true
            }
            Unanswered::Closed { .. } | Unanswered::Waiting(_) => true,
        });
        requests
    }

    /// Where responses begin doesn't matter if the broker has sent none.
    pub(super) fn is_broker_silent(&self, end: End) -> bool {
        self.responses.is_untouched() && !end.lacks_last_bytes(self.client.opposite())
    }

    /// All requests without a response.
    pub(super) fn unanswered_at(&self, moment: Moment<'_>) -> Vec<UnansweredRequest> {
        let Moment { end, now, .. } = moment;
        // A client that has closed the connection no longer waits, however late the broker closes its side.
        let end_of_waits = end.first.filter(|first| first.by == self.client).map_or(now, |first| first.time);
        // Nor can a response follow the broker's close. A client that sends after it hasn't noticed that.
        let until =
            |sent: Time| end.first.map(|first| first.time).filter(|closed| *closed >= sent).unwrap_or(end_of_waits);
        let may_lack_responses = self.may_lack_responses(moment);
        let reason = |wait: Wait| {
            if may_lack_responses { Unanswered::NotCaptured } else { self.reason(wait, until(wait.start), moment) }
        };

        let mut all: Vec<UnansweredRequest> = self.in_flight.skipped().collect();
        let mut awaited = self.in_flight.awaited().skip(moment.response_under_way.is_some().into()).peekable();
        if let Some(reason) = awaited.peek().map(|oldest| reason(Wait::of(oldest))) {
            all.extend(awaited.map(|request| (request.index, reason, until(request.time))));
        }
        for request in &self.unpairable {
            let wait = Wait { start: request.time, allowed: None, is_write: false };
            let reason = if request.is_cut { Unanswered::NotCaptured } else { reason(wait) };
            all.push((request.index, reason, until(request.time)));
        }
        all
    }

    fn may_lack_responses(&self, Moment { end, is_broker_silent, .. }: Moment<'_>) -> bool {
        let has_lost_place =
            self.responses.resynced || self.responses.position == Position::Unknown && !is_broker_silent;
        // The connection went on, or its end wasn't captured.
        let has_unseen_end = matches!(end.how, Close::Evicted | Close::Reused);
        end.is_one_way || self.in_flight.may_be_answered || has_lost_place || has_unseen_end
    }

    /// Why a wait has ended at a time, or goes on.
    fn reason(&self, wait: Wait, time: Time, Moment { end, response_under_way, names, .. }: Moment<'_>) -> Unanswered {
        let is_by_client = end.first.is_some_and(|first| first.by == self.client);
        if is_by_client || end.how != Close::EndOfCapture {
            // A client's timeout also runs while its request is queued or throttled.
            let patience = if wait.is_write && is_by_client { 0 } else { MIN_TIMEOUT };
            return Unanswered::Closed { is_by_client, standing: wait.standing(time, patience) };
        }
        if end.first.is_some() {
            return Unanswered::EndOfCapture(Standing::CutOff);
        }
        let wait = self.in_its_turn(wait, response_under_way);
        // If the capture has left out a response, the acknowledgment in any later request shows that.
        let newest = self.in_flight.awaited().next_back().map_or(wait.start, |request| request.time);
        match wait.standing(time, MAX_DUE) {
            Standing::Overdue if names.was_interrupted(newest..=wait.deadline(MAX_DUE)) => Unanswered::NotCaptured,
            standing => Unanswered::EndOfCapture(standing),
        }
    }

    /// A broker handles one request of a connection at a time.
    fn in_its_turn(&self, wait: Wait, response_under_way: Option<Time>) -> Wait {
        match response_under_way.map(|time| (time, false)).or(self.turn()) {
            Some((start, is_throttled)) if start > wait.start => {
                Wait { start, allowed: wait.allowed.or(is_throttled.then_some(0)), ..wait }
            }
            _ => wait,
        }
    }

    fn response_under_way(&self) -> Option<Time> {
        const SIZE_AND_CORRELATION_ID: usize = 8;
        let buffered = &self.responses.buffered;
        let has_begun = buffered.bytes.len() >= SIZE_AND_CORRELATION_ID || self.responses.truncated.is_some();
        buffered.chunks.last().filter(|_| has_begun).map(|chunk| chunk.time)
    }
}

//! Requests that have no response yet, and those that may never have one.
//!
//! Some clients give all requests the same correlation id. If the capture lacks one request or response of theirs, the
//! ids would shift all later pairs by one. The acknowledgments of TCP show where that is the case. Where they leave several
//! requests for a response, it gets none.

use std::collections::VecDeque;

use foldhash::{HashMap, HashMapExt};
use kafkascope_base::time::Time;
use kafkascope_protocol::answer::Digest;
use kafkascope_protocol::dissect::DecodeContext;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_protocol::wire::frame::correlation_id;

use super::client_id::StoredId;
use super::pool::Pool;
use super::timing::Wait;
use super::unanswered::Unanswered;
use crate::stream::TcpNumbers;

/// Maximum number of requests to remember per connection. Kafka clients have about 5 in flight.
const MAX_IN_FLIGHT: usize = 4096;
/// Number of requests to keep when memory is short.
const FEW: usize = 64;
/// Maximum number of skipped requests to remember, and for how many further responses.
const MAX_SKIPPED: usize = 64;
const MAX_LATER_RESPONSES: u64 = 16;

/// The requests of one connection that were not answered yet, oldest first.
#[derive(Debug, Default)]
pub(super) struct InFlightRequests {
    requests: VecDeque<InFlightRequest>,
    /// How many requests were removed.
    removed: u64,
    /// Requests by correlation id, counted from the first of the connection. Brokers answer in order, so it is only
    /// filled when a response doesn't match the oldest request.
    by_correlation: HashMap<i32, u64>,
    /// How many requests were entered into it.
    indexed: u64,
    /// Requests older than the last answered one, oldest first. Kept for a while, as some proxies answer out of order.
    skipped: VecDeque<SkippedRequest>,
    /// How many requests were answered.
    answered: u64,
    last_exchange: Option<LastExchange>,
    /// There may have been responses that weren't captured since the last request was answered.
    may_have_missed: bool,
    /// Responses since then were left out because live traffic was too fast, or came too early to be paired.
    pub(super) may_be_answered: bool,
    /// A response since then has had no request.
    pub(super) has_unmatched_response: bool,
    doubt: Doubt,
}

/// Why the next response may not answer the oldest request, although it has the same id.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Doubt {
    #[default]
    None,
    /// Up to so many further responses may have been in a gap.
    MissedResponses(usize),
    /// It answers a request that was in a gap.
    MissedRequest,
}

/// Where the last answered request and its response stand in TCP.
#[derive(Debug, Clone, Copy)]
struct LastExchange {
    request: TcpNumbers,
    response: TcpNumbers,
}

/// Whether earlier requests of the connection have had the correlation id of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum IdUse {
    New,
    /// The ids don't rise, or earlier requests are missing.
    MaybeUsed,
    /// The request before it had the same id.
    Repeated,
}

impl IdUse {
    #[inline]
    pub(super) fn after(previous: Option<i32>, correlation: i32, lacks_earlier_requests: bool) -> Self {
        if previous == Some(correlation) {
            Self::Repeated
        } else if lacks_earlier_requests || previous > Some(correlation) {
            Self::MaybeUsed
        } else {
            Self::New
        }
    }
}

/// A request that had no response yet when a later one was answered.
#[derive(Debug)]
struct SkippedRequest {
    request: InFlightRequest,
    reason: Unanswered,
    /// When that happened: capture time, and number of requests answered before.
    since: Time,
    answered: u64,
}

/// A request that won't be answered: message number, reason, and when that became apparent.
pub(super) type UnansweredRequest = (u64, Unanswered, Time);

/// A request that waits for its response.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
pub(super) struct InFlightRequest {
    /// Message number.
    pub(super) index: u64,
    pub(super) time: Time,
    /// The numbers of the segment with its first byte.
    pub(super) tcp: TcpNumbers,
    /// Nanoseconds from its first to its last byte, unless the time of one of its packets is in doubt.
    pub(super) transfer: Option<i64>,
    /// Index of the capture that the time is from.
    pub(super) capture: u16,
    pub(super) call: Call,
    pub(super) id: IdUse,
    /// Requests before it may be missing from the capture.
    pub(super) follows_gap: bool,
    pub(super) client_id: StoredId,
    /// Facts from earlier messages that determine how the response is decoded.
    pub(super) known: DecodeContext,
    /// What the response must have results for.
    pub(super) subjects: Option<Digest>,
    /// The sink's note for the response.
    pub(super) tag: u64,
    /// How long the broker may wait before it answers.
    pub(super) wait: Option<Wait>,
    pub(super) reads_metadata_log: ReadsMetadataLog,
    /// See [`Message::is_replication`](super::Message::is_replication).
    pub(super) is_replication: bool,
    /// The broker may not answer at all.
    pub(super) is_answer_optional: bool,
    /// A later request was answered first.
    pub(super) is_skipped: bool,
}

/// Whether a request asks for records of the metadata log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ReadsMetadataLog {
    Yes,
    No,
    /// The part with its topics may be missing.
    Unknown,
}

/// A request without a correlation id, so that no response can be paired with it.
#[derive(Debug, Clone, Copy)]
pub(super) struct Unpairable {
    /// Message number.
    pub(super) index: u64,
    pub(super) time: Time,
    /// The capture lacks the header. The broker has got it, and may have answered.
    pub(super) is_cut: bool,
}

/// What determines the layout of a response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Call {
    Api { key: ApiKey, version: i16, correlation: i32 },
    SaslToken,
}

impl InFlightRequest {
    pub(super) fn key(&self) -> Option<ApiKey> {
        if let Call::Api { key, .. } = self.call { Some(key) } else { None }
    }

    pub(super) fn correlation(&self) -> Option<i32> {
        match self.call {
            Call::Api { correlation, .. } => Some(correlation),
            Call::SaslToken => None,
        }
    }
}

impl InFlightRequests {
    #[inline]
    pub(super) fn push(&mut self, request: InFlightRequest, spare: &mut Pool<VecDeque<InFlightRequest>>) {
        if self.requests.capacity() == 0 {
            self.requests = spare.take();
        }
        if self.requests.len() >= MAX_IN_FLIGHT {
            // Clients have far fewer requests in flight, so the capture is probably missing responses.
            self.may_have_missed = true;
            self.skip(1, request.time);
        }
        self.requests.push_back(request);
    }

    /// Removes and returns the request that a response answers: the one with its correlation id, or else the oldest one
    /// if that is a SASL token. Brokers answer in order, so older requests are skipped.
    #[inline]
    pub(super) fn take(
        &mut self,
        response: &[u8],
        time: Time,
        tcp: TcpNumbers,
        spare: &mut Pool<VecDeque<InFlightRequest>>,
    ) -> Option<InFlightRequest> {
        let correlation = correlation_id(response);
        let position = match correlation.and_then(|correlation| self.position(correlation)) {
            Some(position) => position,
            None if self.requests.front().is_some_and(|request| request.call == Call::SaslToken) => 0,
            None => return self.take_skipped(correlation?),
        };
        if position > 0 {
            self.skip(position, time);
        }
        let request = self.remove_first();
        self.answered += 1;
        self.last_exchange = request.as_ref().map(|request| LastExchange { request: request.tcp, response: tcp });
        (self.may_have_missed, self.may_be_answered, self.has_unmatched_response) = (false, false, false);
        if self.requests.is_empty() {
            spare.give(std::mem::take(&mut self.requests));
            if self.by_correlation.capacity() > 0 {
                self.by_correlation = HashMap::new();
            }
        }
        request
    }

    #[cold]
    fn take_skipped(&mut self, correlation: i32) -> Option<InFlightRequest> {
        let is_own =
            |request: &InFlightRequest| request.id != IdUse::Repeated && request.correlation() == Some(correlation);
        let position = self.skipped.iter().position(|skipped| is_own(&skipped.request))?;
        self.skipped.remove(position).map(|skipped| skipped.request)
    }

    /// Whether a response was sent before the broker had any of the requests, so that its own is missing.
    #[inline]
    pub(super) fn are_later_than(&self, response: &[u8], tcp: TcpNumbers) -> bool {
        let Some(oldest) = self.requests.front().filter(|oldest| oldest.id != IdUse::New) else { return false };
        if self.has_skipped() && oldest.correlation() != correlation_id(response) {
            return false;
        }
        // Tools that make up packets may leave the acknowledgment as it is, so it must be seen to count.
        let has_advanced = self.last_exchange.is_some_and(|last| tcp.acknowledges(last.request));
        tcp.precedes(oldest.tcp) || (has_advanced && tcp.awaits(oldest.tcp))
    }

    /// Whether a response after a gap may answer a request with the same id that is still to be read.
    #[cold]
    pub(super) fn may_lack_request_of(&self, response: TcpNumbers) -> bool {
        self.requests.back().is_some_and(|newest| newest.id == IdUse::Repeated && response.acknowledges(newest.tcp))
    }

    /// Skips the requests whose responses were in the gap before a response, if they have its id. A client sends its next
    /// request when it has got a response, so each request that acknowledges more of the gap stands for one.
    #[cold]
    pub(super) fn skip_answered_in_gap(&mut self, response: TcpNumbers, time: Time) {
        let mut missed = 0;
        for (position, (earlier, later)) in self.requests.iter().zip(self.requests.iter().skip(1)).take(FEW).enumerate()
        {
            if later.correlation() != earlier.correlation() {
                break;
            }
            if !response.acknowledges(later.tcp) || later.tcp.acknowledges(response) {
                // With a gap in both directions, the response may answer a request that is missing.
                if later.follows_gap && earlier.tcp.acknowledgment != response.sequence {
                    missed = position + 1;
                }
                break;
            }
            let is_in_gap = self.last_exchange.is_none_or(|last| earlier.tcp.acknowledges(last.response));
            missed += usize::from(is_in_gap && later.tcp.acknowledgment != earlier.tcp.acknowledgment);
        }
        // The gap had at least one response, also if the client had sent all of these requests before it.
        let follows_answered = self.last_exchange.is_some() && self.oldest().is_some_and(|oldest| !oldest.follows_gap);
        if follows_answered && self.candidates(response) > 1 {
            missed = missed.max(1);
        }
        self.skip_namesakes(missed, time);
        if let further @ 1.. = self.candidates(response).saturating_sub(1) {
            self.doubt = Doubt::MissedResponses(further);
        }
    }

    /// Whether a gap hides which of the requests with one id a response answers.
    #[inline]
    pub(super) fn hides_request_of(&mut self, response: TcpNumbers, time: Time) -> bool {
        let follows_gap = self.oldest().is_some_and(|oldest| oldest.follows_gap && oldest.id == IdUse::Repeated);
        if follows_gap || self.is_in_doubt() {
            self.doubt = self.doubt_about(response, time);
        }
        self.is_in_doubt()
    }

    /// The answer of the last call of [`InFlightRequests::hides_request_of`].
    pub(super) fn is_in_doubt(&self) -> bool {
        self.doubt != Doubt::None
    }

    #[cold]
    fn doubt_about(&mut self, response: TcpNumbers, time: Time) -> Doubt {
        if let Doubt::MissedResponses(further) = self.doubt {
            let further = further.min(self.candidates(response).saturating_sub(1));
            if further == 0 {
                return Doubt::None;
            }
            // Whichever request it answers, the oldest one waits no longer.
            self.skip_namesakes(1, time);
            return Doubt::MissedResponses(further);
        }
        // The response to the missing request comes first, unless it has come already or is missing too.
        let has_had_its_turn = self.has_unmatched_response || self.may_have_missed || self.last_exchange.is_none();
        if has_had_its_turn { Doubt::None } else { Doubt::MissedRequest }
    }

    /// The number of requests with the id of the oldest one that the broker had got when it sent a response.
    fn candidates(&self, response: TcpNumbers) -> usize {
        let correlation = self.oldest().and_then(InFlightRequest::correlation);
        let is_candidate =
            |request: &&InFlightRequest| request.correlation() == correlation && response.acknowledges(request.tcp);
        self.requests.iter().take(FEW).take_while(is_candidate).count()
    }

    /// Skips the oldest requests for good, because a later response with their id would be that of a later request.
    fn skip_namesakes(&mut self, count: usize, time: Time) {
        for request in self.requests.iter_mut().take(count) {
            request.id = IdUse::Repeated;
        }
        self.may_have_missed |= count > 0;
        self.skip(count, time);
    }

    /// The oldest request, which the next response should answer.
    pub(super) fn oldest(&self) -> Option<&InFlightRequest> {
        self.requests.front()
    }

    /// Notes that responses since the last one may not have been captured.
    pub(super) fn miss_responses(&mut self) {
        self.may_have_missed = true;
        for skipped in &mut self.skipped {
            skipped.reason = Unanswered::NotCaptured;
        }
    }

    /// Whether [`InFlightRequests::next_unanswered`] may return something.
    pub(super) fn has_skipped(&self) -> bool {
        !self.skipped.is_empty()
    }

    /// Forgets the next skipped request whose response is no longer expected.
    pub(super) fn next_unanswered(&mut self) -> Option<UnansweredRequest> {
        let is_over = |skipped: &SkippedRequest| self.answered - skipped.answered > MAX_LATER_RESPONSES;
        if self.skipped.len() <= MAX_SKIPPED && !self.skipped.front().is_some_and(is_over) {
            self.skipped.shrink_to(2 * MAX_SKIPPED);
            return None;
        }
        self.skipped.pop_front().map(|skipped| (skipped.request.index, skipped.reason, skipped.since))
    }

    /// The skipped requests that a response may still refer to, oldest first.
    pub(super) fn skipped(&self) -> impl Iterator<Item = UnansweredRequest> {
        self.skipped.iter().map(|skipped| (skipped.request.index, skipped.reason, skipped.since))
    }

    /// The other requests that need a response, oldest first.
    pub(super) fn awaited(&self) -> impl DoubleEndedIterator<Item = &InFlightRequest> {
        self.requests.iter().filter(|request| !request.is_answer_optional)
    }

    /// API and version of the request with this correlation id.
    pub(super) fn find(&mut self, correlation: i32) -> Option<(ApiKey, i16)> {
        let position = self.position(correlation)?;
        match self.requests.get(position)?.call {
            Call::Api { key, version, .. } => Some((key, version)),
            Call::SaslToken => None,
        }
    }

    /// Memory in use, beyond what ordinary clients need.
    pub(super) fn memory(&self) -> usize {
        self.requests.capacity().saturating_sub(FEW) * size_of::<InFlightRequest>()
    }

    /// Skips all but the latest requests to free memory.
    pub(super) fn shrink(&mut self, time: Time) {
        self.may_have_missed = true;
        self.skip(self.requests.len().saturating_sub(FEW), time);
        self.requests.shrink_to_fit();
        self.by_correlation.shrink_to_fit();
    }

    fn position(&mut self, correlation: i32) -> Option<usize> {
        if self.requests.front()?.correlation() == Some(correlation) {
            return Some(0);
        }
        let indexed = self.indexed.max(self.removed);
        for (number, request) in (indexed..).zip(self.requests.range((indexed - self.removed) as usize..)) {
            if let Some(correlation) = request.correlation() {
                self.by_correlation.entry(correlation).or_insert(number);
            }
        }
        self.indexed = self.removed + self.requests.len() as u64;
        self.by_correlation.get(&correlation).map(|number| (number - self.removed) as usize)
    }

    /// Skips the oldest requests.
    #[cold]
    fn skip(&mut self, count: usize, since: Time) {
        let reason = if self.may_have_missed { Unanswered::NotCaptured } else { Unanswered::Skipped };
        for _ in 0..count {
            if let Some(request) = self.remove_first()
                && !request.is_answer_optional
            {
                let request = InFlightRequest { is_skipped: true, ..request };
                self.skipped.push_back(SkippedRequest { request, reason, since, answered: self.answered });
            }
        }
    }

    #[inline]
    fn remove_first(&mut self) -> Option<InFlightRequest> {
        let first = self.requests.front()?;
        if self.removed < self.indexed
            && let Some(correlation) = first.correlation()
            && self.by_correlation.get(&correlation) == Some(&self.removed)
        {
            self.by_correlation.remove(&correlation);
        }
        self.removed += 1;
        self.requests.pop_front()
    }
}

//! Pairs responses with their requests.

use std::num::{NonZeroI64, NonZeroU64};

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{Marks, MessageLayout, fit_response};
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_protocol::wire::frame::correlation_id;

use super::{Frame, Identity, KafkaConnection, Position, header_only};
use crate::conversation::context::has_replica_id;
use crate::conversation::in_flight::{Call, InFlightRequest};
use crate::conversation::message::{AnsweredRequest, MessageKind};
use crate::conversation::shared::{MessageSink, Shared};
use crate::conversation::stream::Origins;
use crate::conversation::timing::{Timing, is_empty_poll, waited};

/// A response that waits for its request.
#[derive(Debug)]
pub(super) struct EarlyResponse {
    bytes: Vec<u8>,
    /// Without its bytes.
    frame: Frame<'static>,
    origins: Origins,
    /// [`KafkaConnection::segments`] when it arrived.
    arrived: u64,
}

/// The previous response of a connection.
#[derive(Debug, Clone, Copy)]
pub(super) struct LastResponse {
    time: Time,
    /// Number and API of its request.
    request: Option<NonZeroU64>,
    key: Option<ApiKey>,
}

/// How long a response waits for its request, which may be after a gap that the reassembler has not given up on yet
/// (see [`stream`](crate::stream)): in data segments of the connection, and in nanoseconds of capture time.
const MAX_WAIT: (u64, i64) = (320, 3 * Time::SECOND);
/// The same if no request was seen yet: only the start of their stream may be delayed.
const MAX_WAIT_FOR_FIRST: (u64, i64) = (8, 200 * Time::MILLISECOND);
/// Responses, and bytes of them, that wait on one connection.
const MAX_EARLY: usize = 256;
const MAX_EARLY_BYTES: usize = 4 << 20;

impl KafkaConnection {
    /// Reports skipped requests that are no longer expected to be answered.
    #[cold]
    pub(super) fn report_unanswered<'p, S: MessageSink<'p> + ?Sized>(&mut self, shared: &mut Shared<'p, S>) {
        while let Some((request, reason, time)) = self.in_flight.next_unanswered() {
            shared.unanswered(self.connection.id, request, reason, time);
        }
    }

    pub(super) fn response<'p, S: MessageSink<'p> + ?Sized>(&mut self, shared: &mut Shared<'p, S>, frame: Frame<'_>) {
        if self.early.is_empty()
            && let Some(request) = &self.take_request(shared, &frame, frame.bytes)
        {
            self.matched_response(shared, frame, request);
            return;
        }
        // If the connection is older than the capture, its request most likely is as well. It can only come late if the
        // streams are delivered at different paces (see [`stream`](crate::stream)): then it is older than the response,
        // but not than the first captured request.
        let may_come_late = self.has_start || self.first_request.is_none_or(|first| first < frame.time);
        if !may_come_late {
            self.unmatched_response(shared, frame);
            return;
        }
        self.early.push_back(EarlyResponse {
            bytes: frame.bytes.to_vec(),
            frame: Frame { bytes: &[], ..frame },
            origins: shared.origins.clone(),
            arrived: self.segments,
        });
        if self.early.len() > MAX_EARLY || self.early_bytes() > MAX_EARLY_BYTES {
            self.release_early(shared, None);
        }
    }

    /// Removes the request that a response answers.
    fn take_request<S: ?Sized>(
        &mut self,
        shared: &mut Shared<'_, S>,
        frame: &Frame<'_>,
        bytes: &[u8],
    ) -> Option<InFlightRequest> {
        if frame.resynced || bytes.len() < 8 {
            self.in_flight.miss_responses();
        }
        self.in_flight.take(bytes, frame.time, &mut shared.spare.in_flight)
    }

    /// Emits early responses whose request has arrived or timed out; without a time, all of them.
    #[inline]
    pub(super) fn release_early<'p, S: MessageSink<'p> + ?Sized>(
        &mut self,
        shared: &mut Shared<'p, S>,
        now: Option<Time>,
    ) {
        if !self.early.is_empty() {
            self.retry_early(shared, now);
        }
    }

    #[cold]
    fn retry_early<'p, S: MessageSink<'p> + ?Sized>(&mut self, shared: &mut Shared<'p, S>, now: Option<Time>) {
        while let Some(early) = self.early.pop_front() {
            let request = self.take_request(shared, &early.frame, &early.bytes);
            let is_late = |(segments, time)| {
                now.is_none_or(|now| self.segments - early.arrived >= segments || now.since(early.frame.time) > time)
            };
            let has_expired = match (self.first_request, self.first_correlation) {
                _ if self.has_start => is_late(MAX_WAIT),
                (None, _) => is_late(MAX_WAIT_FOR_FIRST),
                // Clients count their requests, so this one was sent after the first that was captured.
                (_, Some(first)) if correlation_id(&early.bytes).is_none_or(|id| id <= first) => {
                    is_late((MAX_WAIT.0, 0))
                }
                _ => is_late(MAX_WAIT),
            };
            if request.is_none() && !has_expired {
                self.early.push_front(early);
                return;
            }
            shared.origins.clone_from(&early.origins);
            let frame = Frame { bytes: &early.bytes, ..early.frame };
            match request {
                Some(request) => self.matched_response(shared, frame, &request),
                None => self.unmatched_response(shared, frame),
            }
        }
    }

    fn matched_response<'p, S: MessageSink<'p> + ?Sized>(
        &mut self,
        shared: &mut Shared<'p, S>,
        frame: Frame<'_>,
        request: &InFlightRequest,
    ) {
        self.last_answered = self.last_answered.max(request.index);
        if self.in_flight.has_skipped() {
            self.report_unanswered(shared);
        }
        let Call::Api { key, version, correlation } = request.call else {
            self.token(shared, frame, Side::Response, request.known, Some(request));
            return;
        };
        let mut fit = fit_response(shared.catalog, key, version, frame.bytes, true, frame.missing());
        fit.layout.context = request.known;
        fit.layout.marks = Marks::NONE.with(Marks::REPLICATION, request.is_replication);
        fit.layout.flag_possible_secrets(shared.catalog, Some(key));
        self.context.response(request.index, (key, version), &fit.layout, frame.bytes);
        // Unsupported versions of ApiVersions are answered with version 0.
        let version = fit.layout.body.filter(|_| fit.assumed_version.is_none()).map_or(version, |plan| plan.version);
        let kind = MessageKind::Api { key: Some(key), version: Some(version), correlation: Some(correlation) };
        let identity = Identity { kind, fit: &fit, client_id: None };
        self.message(shared, frame, &identity, Some(request));
    }

    /// Emits a response whose request was not captured. Its API is that of the connection's fetch session, or the only
    /// one that it decodes as; else just the header is decoded.
    fn unmatched_response<'p, S: MessageSink<'p> + ?Sized>(&mut self, shared: &mut Shared<'p, S>, frame: Frame<'_>) {
        shared.counters.unmatched += 1;
        let (catalog, missing) = (shared.catalog, frame.missing());
        if self.expects_tokens {
            self.token(shared, frame, Side::Response, self.context.token(), None);
            return;
        }
        let fetch = self.context.fetch_session().and_then(|session| {
            let fit = fit_response(catalog, ApiKey::FETCH, session.version, frame.bytes, true, missing);
            session.includes(&fit.layout, frame.bytes).then_some(fit.layout.body).flatten()
        });
        let budget = &mut self.responses.buffered.budget;
        let identify = || (frame.gap == 0).then(|| shared.detector.identify_response(frame.bytes, budget)).flatten();
        let body = fetch.or_else(identify);
        let mut fit = header_only(catalog, Side::Response, missing);
        if let Some(plan) = body {
            fit.layout = MessageLayout { header: catalog.header_for(plan, Side::Response), body, ..fit.layout };
        }
        let (key, version) = (body.and_then(|plan| plan.api_key).map(ApiKey), body.map(|plan| plan.version));
        fit.layout.flag_possible_secrets(catalog, key);
        fit.layout.marks = Marks::NONE.with(Marks::REPLICATION, self.is_replica && key.is_none_or(has_replica_id));
        let kind = MessageKind::Api { key, version, correlation: correlation_id(frame.bytes) };
        let frame = Frame { resynced: frame.resynced || body.is_some(), ..frame };
        self.message(shared, frame, &Identity { kind, fit: &fit, client_id: None }, None);
    }

    /// The correlation id that an unmatched response should have. `None` if its request may not have been captured.
    pub(super) fn expected_correlation(&self, frame: &Frame<'_>) -> Option<i32> {
        let is_complete = self.requests.position != Position::Unknown
            && self.complete_from <= self.last_answered
            && (self.has_start || self.last_answered > 0);
        let oldest = self.in_flight.oldest().filter(|request| is_complete && request.time <= frame.time)?;
        match oldest.call {
            Call::Api { correlation, .. } if frame.bytes.len() >= 8 => Some(correlation),
            _ => None,
        }
    }

    /// Measures the times of a response.
    #[inline]
    pub(super) fn answer<S: ?Sized>(
        &mut self,
        shared: &Shared<'_, S>,
        frame: &Frame<'_>,
        layout: &MessageLayout<'_>,
        request: Option<&InFlightRequest>,
    ) -> Option<AnsweredRequest> {
        let last = self.last_response.replace(LastResponse {
            time: frame.time,
            request: request.and_then(|request| NonZeroU64::new(request.index)),
            key: request.and_then(InFlightRequest::key),
        });
        let request = request?;
        let latency = frame.time.since(request.time);
        let queued = last.map_or(0, |last| last.time.since(request.time)).min(latency).max(0);
        let last = last.filter(|_| queued > 0);
        let handled = latency - queued;
        if let Some(wait) = request.wait {
            self.empty_poll = is_empty_poll(wait, handled, layout, frame.bytes).then_some(frame.time);
        }
        let timing = Timing {
            is_cut: frame.is_cut,
            follows_gap: frame.follows_gap,
            queued,
            previous: last.and_then(|last| last.request),
            previous_key: last.and_then(|last| last.key),
            waited: request.wait.map_or(0, |wait| waited(wait, (frame.time, handled), layout, frame.bytes)),
            transfer: request.transfer.saturating_add(shared.origins.transfer(frame.time)),
            round_trip: self.connection.round_trip.and_then(NonZeroI64::new),
        };
        let InFlightRequest { index, wait, is_skipped, tag, .. } = *request;
        Some(AnsweredRequest { request: index, latency, wait, is_out_of_order: is_skipped, tag, timing })
    }

    /// The time of the oldest response that waits for its request.
    #[inline]
    pub(super) fn early_since(&self) -> Option<Time> {
        self.early.front().map(|early| early.frame.time)
    }

    pub(super) fn early_bytes(&self) -> usize {
        self.early.iter().map(|early| early.bytes.len()).sum()
    }
}

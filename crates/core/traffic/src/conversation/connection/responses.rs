//! Pairs responses with their requests.

use std::num::{NonZeroI64, NonZeroU64};

use kafkascope_base::time::Time;
use kafkascope_protocol::answer::Depth;
use kafkascope_protocol::dissect::{Marks, MessageLayout, fit_response, has_error_token, is_masked_response};
use kafkascope_protocol::protocol::{ApiKey, Plan, Side};
use kafkascope_protocol::wire::frame::correlation_id;

use super::secrets::{is_broker_token, seal_misplaced_token};
use super::{Frame, IdSource, Identity, KafkaConnection, Position, header_only};
use crate::conversation::context::has_replica_id;
use crate::conversation::in_flight::{Call, InFlightRequest, ReadsMetadataLog};
use crate::conversation::message::{AnsweredRequest, MessageKind};
use crate::conversation::search::{MAX_STEP, step};
use crate::conversation::shared::{MessageSink, Shared};
use crate::conversation::stream::Origins;
use crate::conversation::throttle::{Mute, Throttle};
use crate::conversation::timing::{Handling, Timing};
use crate::conversation::topics::names_metadata_log;
use crate::stream::TcpNumbers;

/// The first captured request of a connection that is older than the capture.
#[derive(Debug, Clone, Copy)]
pub(super) enum FirstRequest {
    Awaited,
    /// Many responses arrived without a request: the client's packets probably weren't captured.
    Absent,
    Seen {
        correlation: i32,
        time: Time,
        tcp: TcpNumbers,
        follows_gap: bool,
    },
}

impl FirstRequest {
    pub(super) fn give_up(&mut self) {
        if matches!(self, Self::Awaited) {
            *self = Self::Absent;
        }
    }
}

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
    mute: Mute,
    /// Its numbers, if they show all that the broker had got when it was done with the response.
    tcp: Option<TcpNumbers>,
}

/// How long a response waits for its request, which may be after a gap that the reassembler has not given up on yet
/// (see [`stream`](crate::stream)): in data segments of the connection, and in nanoseconds of capture time.
const MAX_WAIT: (u64, i64) = (320, 3 * Time::SECOND);
/// If more responses than this arrive without any request, over a longer time, the client's packets aren't captured.
const MAX_BEFORE_FIRST: (usize, i64) = (8, Time::SECOND);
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
            && !self.needs_later_requests(&frame)
            && let Some(request) = &self.take_request(shared, &frame, frame.bytes)
        {
            self.matched_response(shared, frame, request);
            return;
        }
        if self.early.is_empty() && self.lacks_request(&frame, frame.bytes) {
            self.unmatched_response(shared, frame);
            return;
        }
        self.early.push_back(EarlyResponse {
            bytes: frame.bytes.to_vec(),
            frame: Frame { bytes: &[], ..frame },
            origins: shared.origins.clone(),
            arrived: self.segments,
        });
        // A single response of any size may wait; it counts toward the limit for all buffers.
        if self.early.len() > MAX_EARLY || self.early_bytes() - frame.bytes.len() > MAX_EARLY_BYTES {
            self.first_request.give_up();
            self.release_early(shared, None);
        }
    }

    /// Whether only later requests can show which one a response answers.
    #[inline]
    fn needs_later_requests(&self, frame: &Frame<'_>) -> bool {
        frame.follows_gap && self.in_flight.may_lack_request_of(frame.tcp)
    }

    /// Whether the request of a response is known to be missing, so that the response needn't wait for it.
    fn lacks_request(&self, frame: &Frame<'_>, bytes: &[u8]) -> bool {
        let is_id_reused = self.in_flight.oldest().is_some_and(|oldest| oldest.correlation() == correlation_id(bytes));
        let is_for_other = || self.in_flight.are_later_than(bytes, frame.tcp) || self.in_flight.is_in_doubt();
        (is_id_reused && is_for_other()) || self.is_before_first_request(frame, bytes)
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
        if frame.follows_gap {
            self.in_flight.skip_answered_in_gap(frame.tcp, frame.time);
        }
        if self.in_flight.are_later_than(bytes, frame.tcp) {
            return self.unawaited.take(correlation_id(bytes)?, frame.tcp, self.last_answered);
        }
        if self.in_flight.hides_request_of(frame.tcp, frame.time) {
            return None;
        }
        if frame.marks.has(Marks::UNSIZED) {
            let start = [&[0; 4], bytes.get(..4)?].concat();
            return self.in_flight.take(&start, frame.time, frame.tcp, &mut shared.spare.in_flight);
        }
        let mut request = self.in_flight.take(bytes, frame.time, frame.tcp, &mut shared.spare.in_flight);
        if request.is_none() {
            request = self.unawaited.take(correlation_id(bytes)?, frame.tcp, self.last_answered);
        }
        request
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
            let waited = now.map(|now| now.since(early.frame.time));
            if self.early.len() >= MAX_BEFORE_FIRST.0 && waited > Some(MAX_BEFORE_FIRST.1) {
                self.first_request.give_up();
            }
            let has_expired = waited.is_none_or(|waited| {
                let is_awaited = !self.has_start && matches!(self.first_request, FirstRequest::Awaited);
                let is_late = self.segments - early.arrived >= MAX_WAIT.0 || waited > MAX_WAIT.1;
                (is_late && !is_awaited) || self.lacks_request(&early.frame, &early.bytes)
            });
            let is_undecided = !has_expired && self.needs_later_requests(&early.frame);
            let request = if is_undecided { None } else { self.take_request(shared, &early.frame, &early.bytes) };
            if request.is_none() && !has_expired && !self.in_flight.is_in_doubt() {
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
        mut frame: Frame<'_>,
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
        frame.cut_masked_end(shared, Side::Response, (key, version));
        let mut fit = fit_response(shared.catalog, key, version, frame.bytes, true, frame.missing());
        fit.layout.context = request.known;
        fit.layout.marks = frame
            .marks
            .with(Marks::REPLICATION, request.is_replication)
            .with(Marks::METADATA_LOG, request.reads_metadata_log == ReadsMetadataLog::Yes);
        seal_misplaced_token(shared.catalog, &mut fit.layout, frame.bytes);
        if let Some(subjects) = request.subjects.filter(|_| !frame.resynced) {
            let outline = shared.outliner.read(&fit.layout, frame.bytes, Depth::Subjects);
            let is_other = outline.is_some_and(|outline| outline.contradicts(subjects));
            fit.layout.marks = fit.layout.marks.with(Marks::OTHER_SUBJECTS, is_other);
        }
        fit.layout.flag_possible_secrets(shared.catalog, Some(key));
        if key == ApiKey::SASL_AUTHENTICATE {
            let is_refusal = has_error_token(shared.catalog, &fit.layout, frame.bytes);
            fit.layout.marks = fit.layout.marks.with(Marks::ERROR_TOKEN, is_refusal);
        }
        self.context.response(request.index, (key, version), &fit.layout, frame.bytes);
        // Unsupported versions of ApiVersions are answered with version 0.
        let version = fit.layout.body.filter(|_| fit.assumed_version.is_none()).map_or(version, |plan| plan.version);
        let kind = MessageKind::Api { key: Some(key), version: Some(version), correlation: Some(correlation) };
        let identity = Identity { kind, fit: &fit, client_id: IdSource::Stored(&request.client_id) };
        self.message(shared, frame, &identity, Some(request));
    }

    /// Whether the request of a response would have come before the first captured one, so that it can't come later.
    fn is_before_first_request(&self, frame: &Frame<'_>, bytes: &[u8]) -> bool {
        match (self.first_request, correlation_id(bytes)) {
            // Brokers answer in order.
            _ if self.has_start || self.last_answered > 0 => false,
            (FirstRequest::Awaited, _) => false,
            (FirstRequest::Absent, _) => true,
            (FirstRequest::Seen { tcp, .. }, _) if frame.tcp.precedes(tcp) => true,
            // Correlation ids are usually sequential. Otherwise, fall back on timestamps.
            (FirstRequest::Seen { correlation: first, .. }, Some(id)) if step(first, id) <= MAX_STEP => false,
            (FirstRequest::Seen { correlation: first, .. }, Some(id)) if step(id, first) <= MAX_STEP => true,
            (FirstRequest::Seen { time, .. }, _) => frame.time <= time,
        }
    }

    /// Whether a response without a request answers one that was sent before the capture began.
    fn answers_earlier_request(&self, frame: &Frame<'_>) -> bool {
        match self.first_request {
            FirstRequest::Awaited => !self.has_start && !self.requests.follows_gap,
            FirstRequest::Absent => false,
            FirstRequest::Seen { follows_gap, .. } => !follows_gap && self.is_before_first_request(frame, frame.bytes),
        }
    }

    /// Emits a response whose request was not captured. Unless its API is identified, just the header is decoded.
    fn unmatched_response<'p, S: MessageSink<'p> + ?Sized>(
        &mut self,
        shared: &mut Shared<'p, S>,
        mut frame: Frame<'_>,
    ) {
        if self.expects_tokens || is_broker_token(frame.bytes) {
            self.log_token(shared, "it comes from the broker while the client sends tokens, or looks like one");
            shared.counters.unmatched += 1;
            self.token(shared, frame, Side::Response, self.context.token(), None);
            return;
        }
        let is_earlier = self.answers_earlier_request(&frame);
        self.in_flight.has_unmatched_response |= !is_earlier;
        shared.counters.earlier_requests += u64::from(is_earlier);
        shared.counters.unmatched += u64::from(!is_earlier);
        let (catalog, identified) = (shared.catalog, self.identify(shared, &frame));
        let body = identified.map(|(plan, _)| plan);
        let (key, version) = (body.and_then(|plan| plan.api_key).map(ApiKey), body.map(|plan| plan.version));
        if let Some(api) = key.zip(version) {
            frame.cut_masked_end(shared, Side::Response, api);
        }
        let mut fit = header_only(catalog, Side::Response, &frame);
        if let Some(plan) = body {
            fit.layout = MessageLayout { header: catalog.header_for(plan, Side::Response), body, ..fit.layout };
        }
        fit.layout.flag_possible_secrets(catalog, key);
        // Consumers can't fetch the metadata log, so it shows the role before any request has.
        let is_for_replica =
            self.is_replica || key == Some(ApiKey::FETCH) && names_metadata_log(catalog, &fit.layout, frame.bytes);
        let client_id = self.client_ids.only();
        fit.layout.marks = frame
            .marks
            .with(Marks::REPLICATION, is_for_replica && key.is_none_or(has_replica_id))
            .with(Marks::CONFIRMED, !frame.resynced && body.is_some())
            .with(Marks::EARLIER_REQUEST, is_earlier)
            .with(Marks::UNKNOWN_CLIENT, client_id.is_none())
            .with(Marks::UNKNOWN_VERSION, identified.is_some_and(|(_, is_certain)| !is_certain));
        seal_misplaced_token(catalog, &mut fit.layout, frame.bytes);
        let kind = MessageKind::Api { key, version, correlation: correlation_id(frame.bytes) };
        let frame = Frame { resynced: frame.resynced || body.is_some(), ..frame };
        let client_id = client_id.as_ref().map_or(IdSource::Header(None), IdSource::Stored);
        self.message(shared, frame, &Identity { kind, fit: &fit, client_id }, None);
    }

    /// The API of a response without a request: that of the connection's fetch session, or the only one that it decodes
    /// as. The flag says whether the version is certain.
    fn identify<'p, S: ?Sized>(&mut self, shared: &mut Shared<'p, S>, frame: &Frame<'_>) -> Option<(&'p Plan, bool)> {
        if is_masked_response(frame.bytes) {
            self.log_unmatched(shared, None, "its body is masked");
            return None;
        }
        let fetch = self.context.fetch_session().and_then(|session| {
            let fit = fit_response(shared.catalog, ApiKey::FETCH, session.version, frame.bytes, true, frame.missing());
            session.includes(&fit.layout, frame.bytes).then_some(fit.layout.body).flatten()
        });
        if let Some(plan) = fetch {
            self.log_unmatched(shared, fetch, "it has the id of this connection's fetch session");
            return Some((plan, true));
        }
        if frame.gap > 0 {
            self.log_unmatched(shared, None, "a part of it is missing");
            return None;
        }
        let used = self.last_request.map(|(key, version, _)| (key, version));
        let identified = shared.detector.identify_response(frame.bytes, used, &mut self.responses.buffered.budget);
        let reason = match identified {
            Some((_, true)) => "it fits no other API",
            Some((_, false)) => "it fits no other API, and this is the newest of the versions that decode it alike",
            None => "it can't be narrowed down to one API and layout",
        };
        self.log_unmatched(shared, identified.map(|(plan, _)| plan), reason);
        identified
    }

    /// The correlation id that an unmatched response should have. `None` if its request may not have been captured.
    pub(super) fn expected_correlation(&self, frame: &Frame<'_>) -> Option<i32> {
        let is_complete = self.requests.position != Position::Unknown
            && self.complete_from <= self.last_answered
            && (self.has_start || self.last_answered > 0);
        if !is_complete || self.in_flight.are_later_than(frame.bytes, frame.tcp) || self.in_flight.is_in_doubt() {
            return None;
        }
        let oldest =
            self.in_flight.oldest().filter(|request| request.time <= frame.time && request.transfer.is_some())?;
        match oldest.call {
            Call::Api { correlation, .. } if frame.bytes.len() >= 8 => Some(correlation),
            _ => None,
        }
    }

    /// Measures the times of a response.
    #[inline]
    pub(super) fn answer<'p, S: ?Sized>(
        &mut self,
        shared: &mut Shared<'p, S>,
        frame: &Frame<'_>,
        layout: &MessageLayout<'p>,
        request: Option<&InFlightRequest>,
    ) -> Option<AnsweredRequest> {
        let throttle = Throttle::of(layout, frame.bytes);
        let measured_transfer = shared.origins.transfer(frame.time);
        let transfer = measured_transfer.unwrap_or(0);
        let last = self.last_response.replace(LastResponse {
            time: frame.time,
            request: request.and_then(|request| NonZeroU64::new(request.index)),
            key: request.and_then(InFlightRequest::key),
            mute: throttle.mute(frame.time.after(-transfer)),
            tcp: request
                .is_some_and(|request| transfer == 0 && frame.tcp.acknowledges(request.tcp))
                .then_some(frame.tcp),
        });
        let request = request?;
        let is_negative = frame.time < request.time;
        shared.counters.negative_latencies += u64::from(is_negative);
        let is_untimed = is_negative || request.transfer.is_none() || measured_transfer.is_none();
        let latency = (frame.time - request.time).nanoseconds();
        if !is_untimed {
            self.round_trip.add_latency(latency);
        }
        let queued = last.map_or(0, |last| self.queued_behind(&last, request)).clamp(0, latency);
        let mute = last.map_or(if self.has_start { Mute::Off } else { Mute::Unknown }, |last| last.mute);
        let last = last.filter(|_| queued > 0);
        let turn = request.time.after(queued).after(self.round_trip.estimate(self.connection.round_trip));
        let mut throttled = mute.part_of(turn.min(frame.time), frame.time);
        let round_trip = self.connection.round_trip.unwrap_or(0);
        let times = Handling { total: latency - queued - throttled, transfer, round_trip };
        let polled =
            request.wait.map_or(0, |wait| self.backlogs.waited(wait, times, &mut shared.picker, layout, frame.bytes));
        if let Some(held) = throttle.held_within(layout, times.total - polled) {
            throttled += held;
            self.last_response = self.last_response.map(|own| LastResponse { mute: Mute::Off, ..own });
        }
        let timing = Timing {
            is_cut: frame.is_cut,
            is_untimed,
            // A client that is throttled now may well have been before.
            follows_gap: frame.follows_gap || (mute == Mute::Unknown && throttle.is_announced()),
            queued,
            previous: last.and_then(|last| last.request),
            previous_key: last.and_then(|last| last.key),
            waited: throttled + polled,
            throttled,
            transfer: request.transfer.unwrap_or(0).saturating_add(transfer),
            round_trip: self.connection.round_trip.and_then(NonZeroI64::new),
        };
        self.backlogs.is_caught_up &= !layout.marks.has(Marks::RECORDS_NOT_LOGGED);
        let InFlightRequest { index, wait, is_skipped, tag, .. } = *request;
        Some(AnsweredRequest { request: index, latency, wait, is_out_of_order: is_skipped, tag, timing })
    }

    /// For how long a request had been at the broker when that sent the previous response. It is negative if it came later.
    #[inline]
    fn queued_behind(&mut self, last: &LastResponse, request: &InFlightRequest) -> i64 {
        let overlap = last.time.since(request.time);
        if overlap > 0 && last.tcp.is_some_and(|tcp| tcp.awaits(request.tcp)) {
            self.round_trip.add_crossing(overlap);
        }
        overlap.saturating_sub(self.round_trip.estimate(self.connection.round_trip))
    }

    pub(super) fn is_last_response_unmatched(&self) -> bool {
        self.last_response.is_some_and(|last| last.request.is_none())
    }

    /// From when on the broker could handle the next request, and whether a quota had held it up until then.
    pub(super) fn turn(&self) -> Option<(Time, bool)> {
        let last = self.last_response?;
        Some(if let Mute::Until(end) = last.mute { (end, true) } else { (last.time, false) })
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

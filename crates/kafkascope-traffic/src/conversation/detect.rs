//! Decides whether bytes are Kafka messages, by decoding them.
//!
//! Used for new connections, for finding the next frame after a gap, and for responses without a request.
//!
//! **Cost.** Detection tries many layouts at many positions, so hostile bytes could make it decode the same data over
//! and over. Therefore each decoded value is paid for from the stream's [`DecodeBudget`], which grows with every
//! received byte. Once it is spent nothing decodes, so nothing is detected until more data arrives.

use kafkascope_protocol::dissect::{
    DecodeBudget, DecodeOutcome, Member, MessageLayout, RequestHead, ResponseLayouts, Span, Value, Visitor,
    check_frame, dissect, is_convincing,
};
use kafkascope_protocol::protocol::{Catalog, Plan, Side};
use kafkascope_protocol::wire;
use kafkascope_protocol::wire::frame::{api_and_version, correlation_id, frame_size};

use super::in_flight::InFlightRequests;
use super::stream::BufferedStream;

/// Detects messages by decoding them.
#[derive(Debug)]
pub(super) struct Detector<'p> {
    catalog: &'p Catalog,
    max_frame: u32,
    responses: ResponseLayouts<'p>,
}

/// What starts at a position in a stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Detection {
    /// No message.
    No,
    /// Unknown until this many bytes are available.
    NeedMore(usize),
    /// A valid request header, but the body doesn't decode.
    HeaderOnly,
    /// A message that decodes completely.
    Message,
}

/// Frames are checked when they are complete or this many bytes are available.
const MAX_CHECKED: usize = 1 << 20;
/// Request versions this much newer than the newest known one are plausible.
const NEWER_VERSIONS: i16 = 8;
const MAX_CLIENT_ID: usize = 4096;
/// Frame size, API key, API version, correlation id, and the length of the client id.
const REQUEST_HEADER: usize = 14;

impl<'p> Detector<'p> {
    /// Frames larger than `max_frame` are not detected.
    pub(super) fn new(catalog: &'p Catalog, max_frame: u32) -> Self {
        Self { catalog, max_frame, responses: ResponseLayouts::new(catalog) }
    }

    /// The number of leading positions at which no frame starts, because the first byte of its size would be too large.
    /// These are nearly all in text and compressed data. They cost as much of the budget as other positions.
    pub(super) fn skip_large_sizes(&self, bytes: &[u8], budget: &mut DecodeBudget) -> usize {
        let [largest, ..] = self.max_frame.to_be_bytes();
        let with_sizes = bytes.get(..bytes.len().saturating_sub(3)).unwrap_or_default();
        let count = with_sizes.iter().position(|byte| *byte <= largest).unwrap_or(with_sizes.len());
        budget.spend(count as u64);
        count
    }

    /// Detects a request. `is_end` means that no more bytes will arrive.
    pub(super) fn request(&self, bytes: &[u8], is_end: bool, budget: &mut DecodeBudget) -> Detection {
        budget.spend(1);
        let (head, length) = match self.request_header(bytes, self.max_frame) {
            Ok(header) => header,
            Err(detection) => return detection,
        };
        let frame = bytes.get(..length).unwrap_or(bytes);
        // With an unusual client id, everything else must be valid, and a response must follow.
        let is_odd = !head.has_text_client_id() || head.client_id.is_some_and(|id| id.len() > MAX_CLIENT_ID);
        let needed = if is_odd { length } else { length.min(MAX_CHECKED) };
        if frame.len() < needed && (is_odd || !is_end) {
            return if needed > MAX_CHECKED { Detection::No } else { Detection::NeedMore(needed) };
        }
        let missing = (length - frame.len()) as u32;
        let fits = |outcome: DecodeOutcome| {
            // Truncated requests often decode from zeros, so they also need a client id, and a body up to the end of
            // the frame.
            let is_truncated =
                outcome.faults <= 1 && outcome.trailing == 0 && head.client_id.is_some_and(|id| !id.is_empty());
            if missing > 0 { is_truncated } else { is_convincing(head.key, outcome) }
        };
        let outcome = check_frame(self.catalog, (Side::Request, head.key, head.version), frame, missing, budget);
        match (outcome.is_some_and(fits), is_odd) {
            (true, false) => Detection::Message,
            (false, true) => Detection::No,
            _ => Detection::HeaderOnly,
        }
    }

    /// Reads a request header with a plausible frame size, API and version. Also returns the length of the frame.
    pub(super) fn request_header<'b>(
        &self,
        bytes: &'b [u8],
        max_frame: u32,
    ) -> Result<(RequestHead<'b>, usize), Detection> {
        let Some(size) = frame_size(bytes) else { return Err(Detection::NeedMore(4)) };
        if !(8..=max_frame).contains(&size) {
            return Err(Detection::No);
        }
        let length = size as usize + 4;
        let frame = bytes.get(..length).unwrap_or(bytes);
        let start = frame.get(4..).and_then(|request| wire::read(request, api_and_version));
        let Some((key, version)) = start else { return Err(Detection::NeedMore(8)) };
        let known = self.catalog.api_versions(key, Side::Request);
        if known.is_empty() || !(known.first..=known.last.saturating_add(NEWER_VERSIONS)).contains(&version) {
            return Err(Detection::No);
        }
        if let Some(head) = frame.get(4..).and_then(RequestHead::read) {
            return Ok((head, length));
        }
        let client_id = frame
            .get(12..)
            .and_then(|client_id| wire::read(client_id, wire::int16))
            .map_or(Some(0), |length| usize::try_from(length).ok());
        let needed = client_id.filter(|id| *id <= MAX_CLIENT_ID).map(|id| REQUEST_HEADER + id);
        Err(needed.filter(|needed| *needed <= length).map_or(Detection::No, Detection::NeedMore))
    }

    /// Detects a response to a request in flight or, unless `needs_request`, of any API.
    pub(super) fn response(
        &self,
        bytes: &[u8],
        in_flight: &mut InFlightRequests,
        needs_request: bool,
        budget: &mut DecodeBudget,
    ) -> Detection {
        budget.spend(1);
        let Some(size) = frame_size(bytes) else { return Detection::NeedMore(4) };
        if !(4..=self.max_frame).contains(&size) {
            return Detection::No;
        }
        let length = size as usize + 4;
        let Some(correlation) = correlation_id(bytes) else { return Detection::NeedMore(8) };
        let request = in_flight.find(correlation);
        // Other data can look like a large size, so don't wait for long frames that wouldn't be conclusive.
        if request.is_none() && (needs_request || length > MAX_CHECKED) {
            return Detection::No;
        }
        let Some(frame) = bytes.get(..length) else { return Detection::NeedMore(length) };
        let is_response = match request {
            Some((key, version)) => check_frame(self.catalog, (Side::Response, key, version), frame, 0, budget)
                .is_some_and(|outcome| is_convincing(key, outcome)),
            None => self.responses.fitting(frame, true, budget).next().is_some(),
        };
        if is_response { Detection::Message } else { Detection::No }
    }

    /// Identifies a complete response without a request: the newest version of the only API that it decodes as. `None`
    /// if there is no such API, or versions of it would decode to different fields.
    pub(super) fn identify_response(&self, frame: &[u8], budget: &mut DecodeBudget) -> Option<&'p Plan> {
        if frame.len() > MAX_CHECKED {
            return None;
        }
        let mut fitting = self.responses.fitting(frame, true, budget);
        let first = fitting.next()?;
        fitting.try_fold(first, |_, plan| (plan.api_key == first.api_key && plan.decodes_like(first)).then_some(plan))
    }

    /// Whether one of the first segments starts with a response, where no requests were captured. From a broker, any
    /// response is sufficient. From others it must have enough bytes to fit a single API only, and the next frame must
    /// be a response as well, with one of the next correlation ids.
    pub(super) fn starts_with_response(&self, stream: &mut BufferedStream, is_broker: bool) -> bool {
        const MAX_SEGMENTS: usize = 16;
        const MAX_RESPONSE: u32 = 256 << 10;
        /// Number of bytes that other data doesn't match by chance.
        const MIN_EVIDENCE: u64 = 40;
        /// Clients count their requests; a few may be answered elsewhere or never.
        const NEXT_IDS: std::ops::RangeInclusive<i32> = 1..=16;

        fn response(bytes: &[u8]) -> Option<&[u8]> {
            let size = frame_size(bytes).filter(|size| (4..=MAX_RESPONSE).contains(size))?;
            bytes.get(..size as usize + 4)
        }
        let BufferedStream { bytes, start, chunks, budget } = stream;
        chunks.iter().take(MAX_SEGMENTS).any(|chunk| {
            let bytes = bytes.get((chunk.start - *start) as usize..).unwrap_or_default();
            let Some(frame) = response(bytes) else { return false };
            let mut fitting = self.responses.fitting(frame, true, budget);
            let Some(plan) = fitting.next() else { return false };
            if is_broker {
                return true;
            }
            let is_unique = fitting.all(|other| other.api_key == plan.api_key);
            drop(fitting);
            let Some(next) = bytes.get(frame.len()..).and_then(response) else { return false };
            let ids = correlation_id(frame).zip(correlation_id(next));
            let step = ids.and_then(|(id, next)| next.checked_sub(id));
            is_unique
                && step.is_some_and(|step| NEXT_IDS.contains(&step))
                && evidence(self.catalog, plan, frame) >= MIN_EVIDENCE
                && self.responses.fitting(next, true, budget).next().is_some()
        })
    }
}

/// Bytes of a response that are constrained by the protocol: not text, not opaque.
fn evidence(catalog: &Catalog, plan: &Plan, frame: &[u8]) -> u64 {
    #[derive(Default)]
    struct Unconstrained(u64);
    impl<'p> Visitor<'p> for Unconstrained {
        fn value(&mut self, _: Member<'p>, value: Value<'_>, span: Span) {
            if matches!(value, Value::String(_) | Value::Bytes(_) | Value::Records(_) | Value::Uuid(_)) {
                self.0 += u64::from(span.len);
            }
        }
    }
    let mut unconstrained = Unconstrained::default();
    dissect::<dyn Visitor>(&MessageLayout::new(catalog, plan, Side::Response), frame, &mut unconstrained);
    (frame.len() as u64).saturating_sub(unconstrained.0)
}

#[cfg(test)]
#[cfg(debug_assertions)]
mod tests;

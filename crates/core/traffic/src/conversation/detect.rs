//! Decides whether bytes are Kafka messages, by decoding them.
//!
//! Used for new connections, for finding the next frame after a gap, and for responses without a request.
//!
//! **Cost.** Detection tries many layouts at many positions, so hostile bytes could make it decode the same data over
//! and over. Therefore each decoded value is paid for from the stream's [`DecodeBudget`], which grows with every
//! received byte. Once it is spent nothing decodes, so nothing is detected until more data arrives.

use kafkascope_protocol::dissect::{
    DecodeBudget, DecodeOutcome, Fault, FaultKind, Member, MessageLayout, Part, RequestHead, ResponseLayouts,
    SecretAccess, Span, Value, Visitor, check_frame, dissect, is_convincing, is_masked_response, masked_end,
};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Plan, Side};
use kafkascope_protocol::wire;
use kafkascope_protocol::wire::frame::{api_and_version, correlation_id, frame_size};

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
pub(super) const MAX_CHECKED: usize = 1 << 20;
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
        let (head, length) = match self.plausible_request(bytes) {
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

    /// Reads the header of a request that isn't larger than the limit. Also returns the length of the frame.
    pub(super) fn plausible_request<'b>(&self, bytes: &'b [u8]) -> Result<(RequestHead<'b>, usize), Detection> {
        self.request_header(bytes, self.max_frame)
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

    /// The correlation id and the length of a response that isn't larger than the limit.
    pub(super) fn plausible_response(&self, bytes: &[u8]) -> Option<(i32, usize)> {
        let size = frame_size(bytes).filter(|size| (4..=self.max_frame).contains(size))?;
        Some((correlation_id(bytes)?, size as usize + 4))
    }

    /// Whether a complete frame decodes as the response to a request.
    pub(super) fn is_response_to(
        &self,
        (key, version): (ApiKey, i16),
        frame: &[u8],
        budget: &mut DecodeBudget,
    ) -> bool {
        check_frame(self.catalog, (Side::Response, key, version), frame, 0, budget)
            .is_some_and(|outcome| is_convincing(key, outcome))
    }

    /// Whether a complete frame decodes as a response of any API, or is one that a slice has masked.
    pub(super) fn is_response(&self, frame: &[u8], budget: &mut DecodeBudget) -> bool {
        is_masked_response(frame) || self.responses.fitting(frame, true, budget).next().is_some()
    }

    /// Whether the beginning of a frame decodes up to its last byte.
    pub(super) fn fits_so_far(
        &self,
        (side, key, version): (Side, ApiKey, i16),
        bytes: &[u8],
        budget: &mut DecodeBudget,
    ) -> bool {
        let plan = self.catalog.api_plan(key, side, version).filter(|_| !budget.is_spent());
        let Some((plan, length)) = plan.zip(frame_size(bytes)) else { return false };
        let truncated = (length as usize).saturating_add(4).saturating_sub(bytes.len()) as u32;
        let mut prefix = Prefix { budget, has_fault: false };
        let layout = MessageLayout { truncated, ..MessageLayout::new(self.catalog, plan, side) };
        let outcome = dissect::<dyn Visitor>(&layout, bytes, &mut prefix);
        !prefix.has_fault && outcome.trailing == 0 && !budget.is_spent()
    }

    /// Identifies a complete response without a request as the only API that it decodes as. The version is that of
    /// `used`, a request on its connection, or else the newest one that fits; the flag says whether it is certain.
    /// `None` if there is no such API, its versions would decode to different fields, or masked bytes would decide.
    pub(super) fn identify_response(
        &self,
        frame: &[u8],
        used: Option<(ApiKey, i16)>,
        budget: &mut DecodeBudget,
    ) -> Option<(&'p Plan, bool)> {
        let mut versions: Vec<&Plan> = Vec::new();
        for plan in self.responses.fitting(frame, true, budget) {
            if versions.first().is_some_and(|first| first.api_key != plan.api_key) {
                return None;
            }
            versions.push(plan);
        }
        // Without a budget, the remaining APIs weren't tried.
        let newest = *versions.last().filter(|_| !budget.is_spent())?;
        if masked_end(self.catalog, &MessageLayout::new(self.catalog, newest, Side::Response), frame).is_some() {
            return None;
        }
        match versions.iter().find(|plan| plan.api_key.map(|key| (ApiKey(key), plan.version)) == used) {
            Some(plan) => Some((plan, true)),
            None => versions.iter().all(|plan| plan.decodes_like(newest)).then_some((newest, versions.len() == 1)),
        }
    }

    /// Whether a request with a client id starts anywhere in the buffered bytes.
    pub(super) fn contains_request(&self, stream: &mut BufferedStream) -> bool {
        let BufferedStream { bytes, budget, .. } = stream;
        let mut rest = bytes.as_slice();
        loop {
            rest = rest.get(self.skip_large_sizes(rest, budget)..).unwrap_or_default();
            let has_id = self.plausible_request(rest).is_ok_and(|(head, _)| has_client_id(&head));
            if has_id && self.request(rest, false, budget) == Detection::Message {
                return true;
            }
            let [_, next @ ..] = rest else { return false };
            rest = next;
        }
    }

    /// Whether one of the first segments starts with a response, where no requests were captured. From a broker, any
    /// response is sufficient. From others it must have enough bytes to fit a single API only, and the next frame must
    /// be a response as well, with one of the next correlation ids.
    pub(super) fn starts_with_response(&self, stream: &mut BufferedStream, is_broker: bool) -> bool {
        const MAX_SEGMENTS: usize = 16;
        const MAX_RESPONSE: u32 = 256 << 10;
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
            if is_broker {
                return self.is_response(frame, budget);
            }
            let Some(next) = bytes.get(frame.len()..).and_then(response) else { return false };
            let ids = correlation_id(frame).zip(correlation_id(next));
            let step = ids.and_then(|(id, next)| next.checked_sub(id));
            step.is_some_and(|step| NEXT_IDS.contains(&step))
                && self.is_unmistakable(frame, budget)
                && self.is_response(next, budget)
        })
    }

    /// Whether a frame is a response that other data doesn't match by chance.
    fn is_unmistakable(&self, frame: &[u8], budget: &mut DecodeBudget) -> bool {
        /// Number of bytes that the only fitting API must constrain.
        const MIN_EVIDENCE: u64 = 40;
        if is_masked_response(frame) {
            return true;
        }
        let mut fitting = self.responses.fitting(frame, true, budget);
        let Some(plan) = fitting.next() else { return false };
        fitting.all(|other| other.api_key == plan.api_key) && evidence(self.catalog, plan, frame) >= MIN_EVIDENCE
    }
}

/// Whether a request has a client id that other data is unlikely to look like.
pub(super) fn has_client_id(head: &RequestHead<'_>) -> bool {
    head.has_text_client_id() && head.client_id.is_some_and(|id| !id.is_empty())
}

/// Looks for faults other than the end of the bytes.
struct Prefix<'b> {
    budget: &'b mut DecodeBudget,
    has_fault: bool,
}

impl Visitor<'_> for Prefix<'_> {
    fn secret_access(&self) -> SecretAccess {
        // It only counts values, and the policy must not change which messages are found.
        SecretAccess::Internal
    }

    fn checks_only(&self) -> bool {
        true
    }

    fn value(&mut self, _: Member<'_>, _: Value<'_>, _: Span) {
        self.budget.spend(1);
    }

    fn part(&mut self, _: Part<'_>, _: Span) {
        self.budget.spend(1);
    }

    fn fault(&mut self, fault: &Fault) {
        self.budget.spend(1);
        self.has_fault |= !matches!(fault.kind, FaultKind::Truncated { .. });
    }

    fn is_full(&self) -> bool {
        self.budget.is_spent()
    }
}

/// Bytes of a response that are constrained by the protocol: not text, not opaque.
fn evidence(catalog: &Catalog, plan: &Plan, frame: &[u8]) -> u64 {
    #[derive(Default)]
    struct Unconstrained(u64);
    impl<'p> Visitor<'p> for Unconstrained {
        fn secret_access(&self) -> SecretAccess {
            // It only counts bytes, and the policy must not change what a response is taken for.
            SecretAccess::Internal
        }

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
mod tests;

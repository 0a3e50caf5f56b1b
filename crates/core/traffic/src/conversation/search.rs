//! Finds the next frame in a stream whose frame boundaries are unknown: at the start of a capture, and after a gap.
//!
//! Kafka has no marker for the start of a frame, and short frames occur by chance in other data. So a position isn't
//! taken until there is evidence, and the bytes before it are kept meanwhile:
//!
//! 1. **Proof** is a request that decodes and has a client id or neighbors, or a response with the correlation id of a
//!    pending request. It beats any other guess in the buffer.
//! 2. **A response without a request** must start a segment and decode, and the next response or request must have one
//!    of the next correlation ids.
//! 3. From such a frame, or from the end of the stream, the search goes **back** over the frames that end where it
//!    starts.
//!
//! No guess is taken from inside a frame that is still arriving and is valid so far.
//!
//! These messages can't be recovered:
//!
//! - SASL tokens without a Kafka header, if their SaslHandshake is missing
//! - damaged messages before the first intact one
//! - responses on a connection without any captured request, unless the broker is known from port 9092, `--port` or
//!   other connections
//! - on an unknown port, those of a connection that starts with more than 2 MiB of one message

use std::fmt;

use kafkascope_protocol::dissect::{DecodeBudget, RequestHead, is_masked_response};
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_protocol::wire::frame::{correlation_id, frame_size};

use super::detect::{Detection, Detector, MAX_CHECKED, has_client_id};
use super::in_flight::InFlightRequests;
use super::stream::Chunk;

/// How far a search has got. Positions are stream offsets.
#[derive(Debug)]
pub(super) struct Search {
    /// Where it began.
    origin: u64,
    scanned: u64,
    /// Positions before that which may still turn out to start a frame, in order.
    open: Vec<Candidate>,
    /// When the stream gets here, all positions are checked again: requests may come late, and the budget grows.
    repeat_at: u64,
}

#[derive(Debug, Clone, Copy)]
struct Candidate {
    start: u64,
    /// The bytes up to here are needed to decide.
    end: u64,
}

/// The result of a search, in bytes from the start of the buffer.
#[derive(Debug, Clone, Copy)]
pub(super) enum Found {
    Frame {
        at: usize,
        is_confirmed: bool,
        evidence: Evidence,
    },
    /// None yet. This many bytes are no longer needed.
    Nothing {
        useless: usize,
    },
}

/// What shows that a frame starts at a position.
#[derive(Debug, Clone, Copy)]
pub(super) enum Evidence {
    RequestWithClientId,
    RequestAtSegmentStart,
    UnconfirmedRequest,
    PendingCorrelationId,
    ResponseAtSegmentStart,
    LeadsToFrame,
    LeadsToEnd,
}

/// The text follows the word "because".
impl fmt::Display for Evidence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::RequestWithClientId => "a request with a client id decodes there",
            Self::RequestAtSegmentStart => {
                "a segment starts there with a request, and what follows can be the next one"
            }
            Self::UnconfirmedRequest => "a request decodes there, although nothing confirms it",
            Self::PendingCorrelationId => "a frame there has the correlation id of a pending request",
            Self::ResponseAtSegmentStart => "a segment starts there with a response, and the next message confirms it",
            Self::LeadsToFrame => "the sizes of frames lead from there to a message that was recognized",
            Self::LeadsToEnd => "the sizes of frames lead from there to the end of the captured bytes",
        })
    }
}

/// The buffered bytes of a stream, and what its connection knows.
pub(super) struct Searcher<'a, 'p> {
    pub(super) detector: &'a Detector<'p>,
    pub(super) side: Side,
    pub(super) bytes: &'a [u8],
    /// Stream offset of the first byte.
    pub(super) start: u64,
    pub(super) chunks: &'a [Chunk],
    pub(super) budget: &'a mut DecodeBudget,
    pub(super) in_flight: &'a mut InFlightRequests,
    /// Correlation id of the request that the next response after these bytes should answer.
    pub(super) next_request: Option<i32>,
    /// No bytes follow: the stream ends, or has a gap.
    pub(super) is_end: bool,
}

/// What starts at a position.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Verdict {
    No,
    /// Unknown until this many bytes are available.
    NeedMore(usize),
    /// A frame, unless there is proof of another one.
    Likely {
        is_confirmed: bool,
    },
    Proven,
}

/// Bytes that are kept before the first open candidate, for going back.
const MAX_KEPT: usize = 1 << 20;
const MAX_OPEN: usize = 64;
/// Size and correlation id.
const MIN_FRAME: usize = 8;
/// A response of this size that decodes as a single API is unlikely to be a false match.
const MIN_DISTINCTIVE: usize = 64;
/// Some clients count their requests over all connections, so the ids on one of them can be far apart.
pub(super) const MAX_STEP: i32 = 1 << 16;

/// How many requests a client has sent from one correlation id to another. Ids start again at 0 after `i32::MAX`.
pub(super) fn step(id: i32, later: i32) -> i32 {
    later.wrapping_sub(id) & i32::MAX
}

/// Whether two numbers look like consecutive correlation ids. Small numbers are everywhere, so they must be nearer.
pub(super) fn is_close(id: i32, next: i32) -> bool {
    id >= 0 && (1..=id.clamp(16, MAX_STEP)).contains(&step(id, next))
}

impl Search {
    pub(super) fn new(origin: u64) -> Self {
        Self { origin, scanned: origin, open: Vec::new(), repeat_at: origin }
    }
}

impl Searcher<'_, '_> {
    /// Continues a search with the bytes that are new since the last call.
    pub(super) fn run(&mut self, search: &mut Search) -> Found {
        let (length, end) = (self.bytes.len(), self.offset(self.bytes.len()));
        // Searching the same bytes again must be paid for by new ones.
        if self.is_end || end >= search.repeat_at {
            (search.scanned, search.repeat_at) = (self.start, end + length as u64 / 4);
            search.open.clear();
        }
        if let Some((at, is_confirmed)) = self.scan(search) {
            let first = self.go_back(at, self.correlation(at));
            let evidence = if first < at { Evidence::LeadsToFrame } else { self.evidence(at, is_confirmed) };
            return Found::Frame { at: first, is_confirmed: is_confirmed || first < at, evidence };
        }
        if self.is_end && self.side == Side::Response {
            let at = self.go_back(length, self.next_request);
            if at < length {
                return Found::Frame {
                    at,
                    is_confirmed: self.next_request.is_some() || self.offset(at) == search.origin,
                    evidence: Evidence::LeadsToEnd,
                };
            }
        }
        let needed = search.open.first().map_or(length, |first| self.position(first.start));
        let useless = needed.min(length.saturating_sub(MAX_KEPT));
        // The rest of the buffer has to be moved.
        Found::Nothing { useless: if useless >= length / 4 { useless } else { 0 } }
    }

    /// What [`Searcher::scan`] has accepted a position for.
    fn evidence(&mut self, at: usize, is_confirmed: bool) -> Evidence {
        if self.side == Side::Response {
            let is_pending = self.correlation(at).is_some_and(|id| self.in_flight.find(id).is_some());
            return if is_pending { Evidence::PendingCorrelationId } else { Evidence::ResponseAtSegmentStart };
        }
        if !is_confirmed {
            return Evidence::UnconfirmedRequest;
        }
        let has_id = RequestHead::read(self.from(at + 4)).is_some_and(|head| has_client_id(&head));
        if has_id { Evidence::RequestWithClientId } else { Evidence::RequestAtSegmentStart }
    }

    /// Checks the open candidates and the new positions. Returns the best frame, and whether it is confirmed.
    fn scan(&mut self, search: &mut Search) -> Option<(usize, bool)> {
        let mut earlier = std::mem::take(&mut search.open).into_iter();
        let (mut next, mut likely) = (self.position(search.scanned), None);
        loop {
            let at = match earlier.next() {
                Some(candidate) if candidate.end > self.offset(self.bytes.len()) => {
                    search.open.push(candidate);
                    continue;
                }
                Some(candidate) => self.position(candidate.start),
                None => {
                    next += self.detector.skip_large_sizes(self.from(next), self.budget);
                    if next + MIN_FRAME > self.bytes.len() {
                        search.scanned = self.offset(next);
                        return likely;
                    }
                    next += 1;
                    next - 1
                }
            };
            let verdict = match self.side {
                Side::Request => self.request(at),
                Side::Response => self.response(at, search.origin),
            };
            let needed = match verdict {
                Verdict::No => continue,
                Verdict::NeedMore(_) if self.is_end => continue,
                Verdict::NeedMore(needed) => needed,
                _ if self.is_enclosed(search, verdict) => 0,
                Verdict::Proven => return Some((at, true)),
                Verdict::Likely { is_confirmed } => {
                    likely = likely.or(Some((at, is_confirmed)));
                    let may_find_proof = self.side == Side::Request || self.in_flight.oldest().is_some();
                    if !may_find_proof || self.budget.is_spent() {
                        return likely;
                    }
                    continue;
                }
            };
            if search.open.len() < MAX_OPEN {
                search.open.push(Candidate { start: self.offset(at), end: self.offset(at + needed) });
            }
        }
    }

    fn request(&mut self, at: usize) -> Verdict {
        let bytes = self.from(at);
        self.budget.spend(1);
        let (head, length) = match self.detector.plausible_request(bytes) {
            Ok(header) => header,
            Err(Detection::NeedMore(needed)) => return Verdict::NeedMore(needed),
            Err(_) => return Verdict::No,
        };
        let (has_id, is_aligned) = (has_client_id(&head), self.is_boundary(at));
        match self.detector.request(bytes, self.is_end && is_aligned, self.budget) {
            Detection::Message => {}
            // Zeros look like the header of a request without a client id.
            Detection::NeedMore(needed) if has_id || is_aligned => return Verdict::NeedMore(needed),
            _ => return Verdict::No,
        }
        let Some(rest) = bytes.get(length..) else {
            let is_valid = self.detector.fits_so_far((Side::Request, head.key, head.version), bytes, self.budget);
            return if is_valid { Verdict::Proven } else { Verdict::Likely { is_confirmed: false } };
        };
        let is_followed = match self.detector.plausible_request(rest) {
            Ok(_) => true,
            Err(Detection::NeedMore(_)) => has_id || self.is_boundary(at + length),
            // A bare token follows.
            Err(_) => head.key == ApiKey::SASL_HANDSHAKE,
        };
        match (has_id, is_aligned, is_followed) {
            (true, _, true) | (_, true, true) => Verdict::Proven,
            (true, true, false) => Verdict::Likely { is_confirmed: false },
            (false, false, true) if head.key != ApiKey::PRODUCE => Verdict::Likely { is_confirmed: false },
            _ => Verdict::No,
        }
    }

    fn response(&mut self, at: usize, origin: u64) -> Verdict {
        let bytes = self.from(at);
        self.budget.spend(1);
        let Some((id, length)) = self.detector.plausible_response(bytes) else { return Verdict::No };
        let (request, is_aligned) = (self.in_flight.find(id), self.is_boundary(at));
        match (request, bytes.get(..length)) {
            (Some(api), Some(frame)) => {
                // It may be damaged, or of an unknown version.
                let fills_segments = is_aligned && id > 0 && self.is_boundary(at + length);
                let is_answer = fills_segments || self.detector.is_response_to(api, frame, self.budget);
                if is_answer { Verdict::Proven } else { Verdict::No }
            }
            (Some((key, version)), None) if bytes.len() >= MAX_CHECKED || (self.is_end && is_aligned) => {
                let is_valid = self.detector.fits_so_far((Side::Response, key, version), bytes, self.budget);
                // A wrong size has nothing to contradict it yet.
                if is_valid { Verdict::Likely { is_confirmed: !self.is_end } } else { Verdict::No }
            }
            (Some(_), None) => Verdict::NeedMore(length.min(MAX_CHECKED)),
            // Other data often looks like a large size, and would have to be kept.
            (None, _) if !is_aligned || (length > MAX_KEPT && self.offset(at) != origin) => Verdict::No,
            (None, None) => Verdict::NeedMore(length),
            (None, Some(frame)) => {
                let rest = self.from(at + length);
                let is_last = rest.len() < MIN_FRAME;
                let next =
                    if is_last { self.next_request } else { self.detector.plausible_response(rest).map(|(id, _)| id) };
                let is_likely = match next {
                    Some(next) if is_close(id, next) && (id > 0 || self.offset(at) == origin) => {
                        self.detector.is_response(frame, self.budget)
                    }
                    Some(_) => !is_last && self.is_distinctive(frame),
                    None => false,
                };
                match (is_likely, is_last) {
                    (true, _) => Verdict::Likely { is_confirmed: true },
                    // The next request may decide before more bytes arrive.
                    (false, true) => Verdict::NeedMore(length),
                    (false, false) => Verdict::No,
                }
            }
        }
    }

    /// Whether an open candidate, whose frame is still arriving, is better than a frame that was found inside of it.
    fn is_enclosed(&mut self, search: &Search, inner: Verdict) -> bool {
        let end = self.offset(self.bytes.len());
        search.open.iter().filter(|outer| outer.end > end).any(|outer| {
            let at = self.position(outer.start);
            let bytes = self.from(at);
            let api = match self.side {
                Side::Request => {
                    let head = self.detector.plausible_request(bytes).ok().filter(|(head, _)| has_client_id(head));
                    head.map(|(head, _)| (head.key, head.version))
                }
                Side::Response => correlation_id(bytes).and_then(|id| self.in_flight.find(id)),
            };
            match api {
                Some((key, version)) => {
                    // Records can contain requests, but hardly a response with the right id.
                    let may_win = inner != Verdict::Proven || (self.side == Side::Request && self.is_boundary(at));
                    may_win && self.detector.fits_so_far((self.side, key, version), bytes, self.budget)
                }
                None => inner != Verdict::Proven && outer.start == search.origin && self.correlation(at) > Some(0),
            }
        })
    }

    /// The first of the consecutive frames that end at a position. `next` is the correlation id that follows them.
    fn go_back(&mut self, end: usize, next: Option<i32>) -> usize {
        let client_id = RequestHead::read(self.from(end + 4)).and_then(|head| head.client_id);
        // In descending order. The last field of a frame can look like a frame too, so there may be several paths.
        let mut starts = vec![(end, next)];
        self.budget.spend(end as u64);
        for at in (0..end.saturating_sub(MIN_FRAME - 1)).rev() {
            let frame = frame_size(self.from(at)).and_then(|size| self.from(at).get(..(size as usize).checked_add(4)?));
            let Some(frame) = frame.filter(|frame| frame.len() >= MIN_FRAME) else { continue };
            let following = starts.binary_search_by(|(start, _)| (at + frame.len()).cmp(start)).ok();
            let Some((_, next)) = following.and_then(|number| starts.get(number).copied()) else { continue };
            let (id, is_aligned) = (self.correlation(at), self.is_boundary(at));
            let is_close = id.zip(next).is_some_and(|(id, next)| is_close(id, next));
            let is_frame = match self.side {
                Side::Request => RequestHead::read(self.from(at + 4)).is_some_and(|head| {
                    let decodes = |budget| self.detector.request(frame, false, budget) == Detection::Message;
                    head.client_id == client_id
                        && (has_client_id(&head) || is_close && (is_aligned || decodes(self.budget)))
                }),
                // Most fields that look like a frame have zeros where its id would be.
                Side::Response if id == Some(0) => {
                    let is_placed = is_close || next.is_none();
                    is_aligned
                        && ((is_placed && self.detector.is_response(frame, self.budget)) || self.is_distinctive(frame))
                }
                // Any two of three signs: its id, its position, and that it decodes.
                Side::Response if is_close && is_aligned => true,
                Side::Response if is_close || (is_aligned && id > Some(0)) => {
                    self.detector.is_response(frame, self.budget)
                }
                Side::Response => is_aligned && self.is_distinctive(frame),
            };
            if is_frame {
                starts.push((at, id));
            }
        }
        starts.last().map_or(end, |(start, _)| *start)
    }

    fn is_distinctive(&mut self, frame: &[u8]) -> bool {
        is_masked_response(frame)
            || frame.len() >= MIN_DISTINCTIVE && self.detector.identify_response(frame, None, self.budget).is_some()
    }
}

impl<'a> Searcher<'a, '_> {
    fn from(&self, at: usize) -> &'a [u8] {
        self.bytes.get(at..).unwrap_or_default()
    }

    fn offset(&self, at: usize) -> u64 {
        self.start + at as u64
    }

    fn position(&self, offset: u64) -> usize {
        offset.saturating_sub(self.start) as usize
    }

    /// Whether a segment starts at a position, or the last one ends there.
    fn is_boundary(&self, at: usize) -> bool {
        at == self.bytes.len() || self.chunks.binary_search_by_key(&self.offset(at), |chunk| chunk.start).is_ok()
    }

    /// The correlation id of a frame that starts at a position.
    fn correlation(&self, at: usize) -> Option<i32> {
        // In a request, API key and version come first.
        correlation_id(self.from(if self.side == Side::Request { at + 4 } else { at }))
    }
}

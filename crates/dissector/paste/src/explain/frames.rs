//! Finds how far pasted bytes are consecutive frames.
//!
//! The first size may be the correlation id of a response without a size, which the ranking decides. Unless the sizes lead
//! exactly to the end of the bytes, any of them may be wrong. Then the contents of the frames have to confirm them.

use kafkascope_protocol::dissect::{NullVisitor, RequestHead, ResponseLayouts, Visitor, dissect, fit_request};
use kafkascope_protocol::protocol::{ApiKey, Catalog};
use kafkascope_protocol::wire;
use kafkascope_protocol::wire::frame::api_and_version;

use super::ranking::split;
use super::readings::{Basis, Form, MAX_SIZE, framings, responses, responses_of};
use super::{Hint, Ranked, rank};
use crate::notation::frame_length;

/// One of this many frames at the start has to be confirmed. The others may be malformed.
const SAMPLE: usize = 3;
/// A client's other connections take some of its correlation ids.
const MAX_ID_STEP: i32 = 100;

/// The frames that bytes start with.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Frames {
    /// Offset after the last whole frame whose size can be trusted.
    pub end: usize,
    /// The bytes after that, if they are the start of another frame.
    pub cut: Option<CutFrame>,
}

/// A last frame whose end is missing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CutFrame {
    /// Too little is left to tell a request from a response.
    Stub,
    /// Its header continues those of earlier requests.
    Request,
    /// It has to be identified by itself.
    Other,
}

impl Frames {
    /// Finds the frames at the start of the bytes. A payload has none.
    pub fn find(layouts: &ResponseLayouts<'_>, bytes: &[u8], hint: &Hint) -> Self {
        let last = match whole_frames(bytes).last() {
            Some(last) if !matches!(hint, Hint::Payload(..)) => last,
            _ => return Self::default(),
        };
        let end = bytes.len() - last.after.len();
        let judge = Judge { layouts, hint };
        let reaches_end = last.after.is_empty();
        let is_confirmed = reaches_end || whole_frames(bytes).take(SAMPLE).any(|frame| judge.is_confirmed(frame));
        let would_split = last.bytes.len() < bytes.len();
        if !is_confirmed || would_split && judge.is_one_response(bytes, reaches_end) {
            return Self::default();
        }
        if reaches_end {
            return Self { end, cut: None };
        }
        if !judge.is_followed_by_frame(last) {
            // Its size may be too small, so the rest stays with it.
            return Self { end: end - last.bytes.len(), cut: None };
        }
        let cut = match int32_at(last.after, 8) {
            None => CutFrame::Stub,
            Some(_) if whole_frames(bytes).any(|frame| judge.is_later_request(frame, last.after)) => CutFrame::Request,
            Some(_) => CutFrame::Other,
        };
        Self { end, cut: Some(cut) }
    }
}

/// A frame according to its size.
#[derive(Clone, Copy)]
struct Frame<'b> {
    bytes: &'b [u8],
    /// The rest of the input.
    after: &'b [u8],
}

impl Frame<'_> {
    /// Whether this frame and the next have the correlation ids of consecutive responses. Zeros prove nothing.
    fn is_followed_by_next_id(self) -> bool {
        let (Some(id), Some(next)) = (int32_at(self.bytes, 4), int32_at(self.after, 4)) else { return false };
        next > 0 && frame_length(self.after).is_some() && (0..=MAX_ID_STEP).contains(&next.wrapping_sub(id))
    }
}

fn whole_frames(mut rest: &[u8]) -> impl Iterator<Item = Frame<'_>> {
    std::iter::from_fn(move || {
        let (bytes, after) = rest.split_at_checked(frame_length(rest)?)?;
        rest = after;
        Some(Frame { bytes, after })
    })
}

/// Compares frames with the schemas that the hint allows.
struct Judge<'a, 'p> {
    layouts: &'a ResponseLayouts<'p>,
    hint: &'a Hint,
}

impl<'p> Judge<'_, 'p> {
    /// Whether the contents of a frame would hardly match its size by chance.
    fn is_confirmed(&self, frame: Frame<'_>) -> bool {
        if self.is_request(frame.bytes) || self.have_same_client(frame.bytes, frame.after) {
            return true;
        }
        // Nearly any few bytes are some response. Those without names need the next correlation id, unless that is cut.
        let needs_no_names = *self.hint != Hint::None
            || frame.after.len() < 8
            || frame.is_followed_by_next_id()
            || frame.after.get(..8) == frame.bytes.get(..8);
        let responses = self.exact_responses(frame.bytes, Form::Complete);
        responses.iter().any(|(_, score)| needs_no_names || score.has_name())
    }

    /// Whether all bytes are one response without a size, whose correlation id only looks like one.
    fn is_one_response(&self, bytes: &[u8], reaches_end: bool) -> bool {
        let wholes = self.exact_responses(bytes, Form::Unsized);
        if wholes.is_empty() {
            return false;
        }
        let sample = || whole_frames(bytes).take(SAMPLE);
        let first = sample().next().map_or_default(|frame| frame.bytes);
        let frames = split::Split {
            reach_end: reaches_end,
            fit_hint: *self.hint == Hint::None || sample().all(|frame| self.is_response(frame.bytes)),
            are_sequence: sample().any(|frame| self.is_request(frame.bytes) || frame.is_followed_by_next_id()),
            names: self.exact_responses(first, Form::Complete).iter().map(|(_, score)| score.names).max().unwrap_or(0),
        };
        wholes.iter().any(|whole| split::outranks_frames(whole, &frames))
    }

    /// Whether a message ends with this frame, and the bytes after it start like another.
    fn is_followed_by_frame(&self, frame: Frame<'_>) -> bool {
        let catalog = self.layouts.catalog();
        let starts_with_size = match frame.after {
            [_, _, _, _, ..] => frame_length(frame.after).is_some_and(|length| length <= MAX_SIZE),
            part => part.starts_with(&[0]),
        };
        if !starts_with_size {
            return false;
        }
        if client_id(catalog, frame.after).is_some()
            || self.is_later_request(frame, frame.after)
            || frame.is_followed_by_next_id()
        {
            return true;
        }
        // The rest of a PLAIN token is a zero and text, which would pass for a size of some megabytes.
        let may_be_text = frame.after.get(1).is_some_and(|byte| *byte >= b' ');
        let may_be_response = request_head(catalog, frame.bytes).is_none_or(|head| head.key == ApiKey::PRODUCE)
            || *self.hint != Hint::None;
        !may_be_text && (self.is_request(frame.bytes) || may_be_response && self.is_response(frame.bytes))
    }

    /// Whether a frame is a valid response, in the version that was asked for, if any.
    fn is_response(&self, frame: &[u8]) -> bool {
        self.exact_responses(frame, Form::Complete).iter().any(|(reading, _)| reading.basis != Basis::OtherVersion)
    }

    /// Whether a frame is a valid request. Some clients send surplus bytes after it.
    fn is_request(&self, frame: &[u8]) -> bool {
        let catalog = self.layouts.catalog();
        let Some(head) = request_head(catalog, frame) else { return false };
        let layout = fit_request(catalog, head.key, head.version, frame, true, 0).layout;
        let outcome = dissect::<dyn Visitor>(&layout, frame, &mut NullVisitor);
        // Any run of zeros starts like a Produce request.
        outcome.is_exact() || head.key != ApiKey::PRODUCE && outcome.faults == 0 && outcome.undecoded == 0
    }

    /// Whether a cut frame has the client of an earlier request, or its API and version with a later correlation id.
    fn is_later_request(&self, earlier: Frame<'_>, cut: &[u8]) -> bool {
        let Some(head) = request_head(self.layouts.catalog(), earlier.bytes) else { return false };
        let call = cut.get(4..).and_then(|header| wire::read(header, api_and_version));
        let is_repeated =
            call == Some((head.key, head.version)) && int32_at(cut, 8).is_some_and(|id| id >= head.correlation);
        (is_repeated || self.have_same_client(earlier.bytes, cut))
            && (head.key != ApiKey::PRODUCE || self.is_request(earlier.bytes))
    }

    fn have_same_client(&self, one: &[u8], other: &[u8]) -> bool {
        let catalog = self.layouts.catalog();
        client_id(catalog, one).is_some_and(|id| Some(id) == client_id(catalog, other))
    }

    fn exact_responses(&self, bytes: &[u8], form: Form) -> Vec<Ranked<'p>> {
        let catalog = self.layouts.catalog();
        let framing = framings(bytes).into_iter().find(|framing| framing.form == form);
        let readings = match (self.hint, framing) {
            (Hint::ResponseOf(key, version), Some(framing)) => responses_of(catalog, bytes, framing, *key, *version),
            (Hint::None, Some(framing)) => responses(self.layouts, bytes, framing),
            _ => Vec::new(),
        };
        let mut ranked = rank(catalog, bytes, readings);
        ranked.retain(|(reading, score)| score.is_exact && (form == Form::Unsized || reading.has_header()));
        ranked
    }
}

/// The header of a frame, if it starts like a request of a known API.
pub(super) fn request_head<'b>(catalog: &Catalog, frame: &'b [u8]) -> Option<RequestHead<'b>> {
    RequestHead::read(frame.get(4..)?).filter(|head| catalog.api(head.key).is_some())
}

fn client_id<'b>(catalog: &Catalog, frame: &'b [u8]) -> Option<&'b [u8]> {
    request_head(catalog, frame).filter(RequestHead::has_text_client_id)?.client_id.filter(|id| !id.is_empty())
}

fn int32_at(bytes: &[u8], at: usize) -> Option<i32> {
    wire::read(bytes.get(at..)?, wire::int32)
}

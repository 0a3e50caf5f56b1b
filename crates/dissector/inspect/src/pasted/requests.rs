//! Pairs pasted responses with the requests that precede them.

use std::collections::HashMap;
use std::ops::Range;

use kafkascope_paste::explain::{CutFrame, Frames};
use kafkascope_paste::notation::frame_length;
use kafkascope_protocol::dissect::{
    MessageLayout, NullVisitor, RequestHead, Visitor, dissect, fit_request, fit_response, is_convincing,
};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use kafkascope_protocol::wire;
use kafkascope_protocol::wire::frame::SIZE_LENGTH;

/// A log of several connections has requests with the same correlation id. This many of them are told apart.
const MAX_WITH_ONE_ID: usize = 16;

/// The requests without a response.
#[derive(Debug, Default)]
pub(super) struct Requests {
    /// API and version by correlation id, the latest last.
    open: HashMap<i32, Vec<(ApiKey, i16)>>,
    /// The correlation id of the latest one.
    latest: Option<i32>,
}

/// The API and version of a response to an earlier request.
#[derive(Debug, Clone, Copy)]
pub(super) struct Paired {
    pub(super) call: (ApiKey, i16),
    pub(super) has_size: bool,
}

impl Requests {
    /// Splits a dump at responses to earlier requests and after its whole frames, and returns the parts with what is known of them.
    pub(super) fn split(
        &mut self,
        catalog: &Catalog,
        bytes: &[u8],
        frames: Frames,
    ) -> Vec<(Range<usize>, Option<Paired>)> {
        let mut parts = Vec::new();
        let (mut start, mut at) = (0, 0);
        while let Some(rest) = bytes.get(at..).filter(|rest| !rest.is_empty()) {
            let length = if at < frames.end { frame_length(rest).unwrap_or(rest.len()) } else { rest.len() };
            let end = at + length;
            let cut = if at == frames.end { frames.cut } else { None };
            let paired = match cut {
                Some(CutFrame::Stub) => None,
                _ => self.add(catalog, rest.get(..length).unwrap_or(rest), cut),
            };
            if paired.is_some() || at == frames.end {
                if start < at {
                    parts.push((start..at, None));
                }
                parts.push((at..end, paired));
                start = end;
            }
            at = end;
        }
        if start < bytes.len() {
            parts.push((start..bytes.len(), None));
        }
        parts
    }

    /// Remembers a request, or finds the request of a response.
    fn add(&mut self, catalog: &Catalog, frame: &[u8], cut: Option<CutFrame>) -> Option<Paired> {
        if cut == Some(CutFrame::Request) {
            let head = RequestHead::read(frame.get(SIZE_LENGTH..)?)?;
            self.remember(&head);
            return None;
        }
        let is_sized = frame_length(frame).is_some_and(|length| length >= frame.len());
        // The size may be missing.
        let starts: &[usize] = if is_sized { &[SIZE_LENGTH, 0] } else { &[0] };
        // The size of a flawless request is no correlation id, even if an earlier request has that number.
        let is_sized_request =
            frame_length(frame) == Some(frame.len()) && request(catalog, frame, SIZE_LENGTH, true).is_some();
        let response_starts: &[usize] = if is_sized_request || cut.is_some() { &[SIZE_LENGTH] } else { starts };
        let fits = |Paired { call: (key, version), has_size }: Paired| {
            is_exact(key, &fit_response(catalog, key, version, frame, has_size, 0).layout, frame)
        };
        // Of the open requests with an id: the latest one that the bytes fit, or else the latest of all.
        let best_with = |id: i32, has_size: bool| {
            let candidates = || Some(self.open.get(&id)?.iter().rev().map(move |&call| Paired { call, has_size }));
            Some((id, candidates()?.find(|paired| fits(*paired)).or(candidates()?.next())?))
        };
        let answered = response_starts
            .iter()
            .find_map(|start| best_with(wire::read(frame.get(*start..)?, wire::int32)?, *start > 0));
        // A response with a small correlation id can also be a valid Produce request.
        if !answered.is_some_and(|(_, paired)| fits(paired))
            && let Some(head) = starts.iter().find_map(|start| request(catalog, frame, *start, answered.is_some()))
        {
            self.remember(&head);
            return None;
        }
        // With a wrong correlation id, only the bytes show that it is the response.
        let latest = self.latest.take().and_then(|id| best_with(id, is_sized));
        let (id, paired) = answered.or(latest.filter(|(_, paired)| is_sized && fits(*paired)))?;
        let calls = self.open.get_mut(&id)?;
        calls.remove(calls.iter().rposition(|call| *call == paired.call)?);
        Some(paired)
    }

    fn remember(&mut self, head: &RequestHead<'_>) {
        let calls = self.open.entry(head.correlation).or_default();
        calls.drain(..usize::from(calls.len() >= MAX_WITH_ONE_ID));
        calls.push((head.key, head.version));
        self.latest = Some(head.correlation);
    }
}

fn is_exact(key: ApiKey, layout: &MessageLayout<'_>, frame: &[u8]) -> bool {
    is_convincing(key, dissect::<dyn Visitor>(layout, frame, &mut NullVisitor))
}

/// Reads the header of a request that starts here, if it certainly is one. It may be truncated or malformed.
fn request<'b>(catalog: &Catalog, frame: &'b [u8], start: usize, may_be_response: bool) -> Option<RequestHead<'b>> {
    let head = RequestHead::read(frame.get(start..)?)?;
    catalog.api_plan(head.key, Side::Request, head.version)?;
    if !head.has_text_client_id() || head.correlation < 0 {
        return None;
    }
    let fit = fit_request(catalog, head.key, head.version, frame, start > 0, 0);
    // Responses with a small correlation id start like requests with API key 0.
    let is_plausible = head.key.0 > 0 || head.client_id.is_some_and(|id| !id.is_empty());
    (start > 0 && is_plausible && !may_be_response || is_exact(head.key, &fit.layout, frame)).then_some(head)
}

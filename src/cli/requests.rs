//! Pairs pasted responses with the requests that precede them.

use std::collections::HashMap;
use std::ops::Range;

use kafkascope_protocol::dissect::{NullVisitor, RequestHead, dissect, fit_request, is_convincing};
use kafkascope_protocol::explain::Hint;
use kafkascope_protocol::paste::{frame_length, is_chain};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use kafkascope_protocol::wire;

/// Requests without a response, by correlation id.
#[derive(Debug, Default)]
pub(super) struct Requests(HashMap<i32, (ApiKey, i16)>);

impl Requests {
    /// Splits a dump at responses to earlier requests, and returns the parts with what is known of them.
    pub(super) fn split(&mut self, catalog: &Catalog, bytes: &[u8]) -> Vec<(Range<usize>, Hint)> {
        let mut parts = Vec::new();
        let is_chain = is_chain(bytes);
        let (mut start, mut at) = (0, 0);
        while let Some(rest) = bytes.get(at..).filter(|rest| !rest.is_empty()) {
            let length = frame_length(rest).filter(|_| is_chain).unwrap_or(rest.len());
            let end = at + length;
            if let Some((key, version)) = self.add(catalog, rest.get(..length).unwrap_or(rest)) {
                if start < at {
                    parts.push((start..at, Hint::None));
                }
                parts.push((at..end, Hint::ResponseOf(key, Some(version))));
                start = end;
            }
            at = end;
        }
        if start < bytes.len() {
            parts.push((start..bytes.len(), Hint::None));
        }
        parts
    }

    /// Remembers a request. Returns the API and version of a response to an earlier one.
    fn add(&mut self, catalog: &Catalog, frame: &[u8]) -> Option<(ApiKey, i16)> {
        let is_sized = frame_length(frame).is_some_and(|length| length >= frame.len());
        // The size may be missing.
        let starts: &[usize] = if is_sized { &[4, 0] } else { &[0] };
        for &start in starts {
            if let Some(head) = request(catalog, frame, start) {
                self.0.insert(head.correlation, (head.key, head.version));
                return None;
            }
        }
        if self.0.is_empty() {
            return None;
        }
        starts.iter().find_map(|start| self.0.remove(&wire::read(frame.get(*start..)?, wire::int32)?))
    }
}

/// Reads the header of a request that starts here, if it certainly is one. It may be truncated.
fn request<'b>(catalog: &Catalog, frame: &'b [u8], start: usize) -> Option<RequestHead<'b>> {
    let head = RequestHead::read(frame.get(start..)?)?;
    catalog.api_plan(head.key, Side::Request, head.version)?;
    if !head.has_text_client_id() || head.correlation < 0 {
        return None;
    }
    let fit = fit_request(catalog, head.key, head.version, frame, start > 0, 0);
    let is_exact = is_convincing(
        head.key,
        dissect::<dyn kafkascope_protocol::dissect::Visitor>(&fit.layout, frame, &mut NullVisitor),
    );
    // Responses with a small correlation id look like truncated requests with API key 0.
    let is_truncated = start > 0 && frame_length(frame) > Some(frame.len());
    (is_exact || is_truncated && head.key.0 > 0).then_some(head)
}

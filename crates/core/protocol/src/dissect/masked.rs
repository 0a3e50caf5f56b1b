//! Recognizes the bytes that a slice has overwritten.
//!
//! A slice keeps all lengths, so it has asterisks in the place of what it withholds. In a string, they are just its text.
//! Anywhere else they stand for unknown bytes, and would be read as numbers such as the error code 10794.

use std::ops::Range;

use super::{
    DecodeOptions, Fault, FaultKind, Member, MessageLayout, Part, SecretAccess, Span, Value, Visitor, after_client_id,
    dissect,
};
use crate::protocol::{Catalog, Side};
use crate::wire::WireErrorKind;
use crate::wire::frame::{SIZE_LENGTH, response_body_offset};

/// The byte with which a slice overwrites what it withholds.
pub const MASK: u8 = b'*';

/// Fewer asterisks at the end of a body may be a part of a real number.
const MIN_MASKED_END: usize = 8;

/// The bytes to mask or to search for secrets: those in a range, or all of them if the range doesn't fit. An empty result
/// would let a wrong range leave a secret where it is.
pub fn range_or_all(bytes: &mut [u8], range: Range<usize>) -> &mut [u8] {
    if bytes.get(range.clone()).is_none() {
        return bytes;
    }
    bytes.split_at_mut(range.end).0.split_at_mut(range.start).1
}

/// Whether there are bytes, and all of them are masked.
#[inline]
pub fn is_masked(bytes: &[u8]) -> bool {
    !bytes.is_empty() && bytes.iter().all(|byte| *byte == MASK)
}

/// Whether a record has nothing but asterisks, so that it proves nothing. Beside a readable value, `*` is a key like any other.
#[inline]
pub fn may_be_redacted_record(key: Option<&[u8]>, value: Option<&[u8]>) -> bool {
    match (key.unwrap_or_default(), value.unwrap_or_default()) {
        ([], only) | (only, []) => is_masked(only),
        (key, value) => is_masked(key) && is_masked(value),
    }
}

/// Whether a record has too many asterisks to be real data. In Avro, one of them is the number 21.
#[inline]
pub(super) fn is_redacted_record(key: Option<&[u8]>, value: Option<&[u8]>) -> bool {
    const MIN_LENGTH_ALONE: usize = 3;
    may_be_redacted_record(key, value)
        && match [key, value].map(|part| part.map_or(0, <[u8]>::len)) {
            [0, length] | [length, 0] => length >= MIN_LENGTH_ALONE,
            _ => true,
        }
}

/// A quick test that fails for most records that aren't redacted. `fields` start a few numbers before the key.
#[inline]
pub(super) fn has_mask_at_start(fields: &[u8]) -> bool {
    /// Attributes, two deltas and two lengths, each in its longest form, and one byte of contents.
    const START: usize = 1 + 10 + 5 + 5 + 5 + 1;
    fields.get(..START).unwrap_or(fields).contains(&MASK)
}

/// Whether only the size and the correlation id are left of a response. A slice leaves these of no other bytes.
pub fn is_masked_response(frame: &[u8]) -> bool {
    let Some((start, body)) = frame.split_at_checked(response_body_offset(true)) else { return false };
    is_masked(body) && !start.get(SIZE_LENGTH..).is_some_and(is_masked)
}

/// A quick test that fails for nearly all frames without a [masked end](masked_end).
#[inline]
pub fn may_have_masked_end(frame: &[u8]) -> bool {
    frame.ends_with(&[MASK; 2])
}

/// The offset from which a frame with a size is masked, if decoding it would read more than text from those bytes.
#[cold]
pub fn masked_end(catalog: &Catalog, layout: &MessageLayout<'_>, frame: &[u8]) -> Option<usize> {
    if !may_have_masked_end(frame) {
        return None;
    }
    let plan = layout.body?;
    let header_end = match layout.side {
        Side::Request => frame.len() - after_client_id(frame.get(SIZE_LENGTH..)?)?.len(),
        Side::Response => response_body_offset(true),
    };
    let after_header = frame.get(header_end..)?;
    let start = frame.len() - after_header.iter().rev().take_while(|byte| **byte == MASK).count();

    // In flexible versions, the count of tagged fields comes between the header's fields and the body.
    let has_tag_count = plan.flexible && after_header.starts_with(&[0]);
    let is_whole_body = start < frame.len() && start <= header_end + usize::from(has_tag_count);
    // After a body without fields, they are surplus bytes.
    if is_whole_body && plan.top().min_size > 0 {
        return Some(start);
    }
    if frame.len() - start < MIN_MASKED_END {
        return None;
    }
    // Only the place of compressed data matters.
    let options = DecodeOptions { max_inflate: Some(0), ..DecodeOptions::new(catalog) };
    let mut search = StructureSearch { options, frame, start: start as u32, is_found: false, masked_number: None };
    dissect::<dyn Visitor>(layout, frame, &mut search);
    if !search.is_found {
        return None;
    }
    // In a malformed message, a slice also masks the numbers that may spell a secret.
    Some(search.masked_number.map_or(start, |number| start.min(number as usize).max(header_end)))
}

/// Looks for numbers, counts, lengths and compressed data that start at an offset or later.
struct StructureSearch<'f, 'p> {
    options: DecodeOptions<'p>,
    frame: &'f [u8],
    start: u32,
    is_found: bool,
    /// The offset of the first number that consists of several asterisks.
    masked_number: Option<u32>,
}

impl StructureSearch<'_, '_> {
    fn note(&mut self, span: Span) {
        if span.buffer != 0 {
            return;
        }
        self.is_found |= span.start >= self.start;
        if span.len > 1 && self.frame.get(span.start as usize..span.end() as usize).is_some_and(is_masked) {
            self.masked_number.get_or_insert(span.start);
        }
    }
}

impl<'p> Visitor<'p> for StructureSearch<'_, 'p> {
    fn secret_access(&self) -> SecretAccess {
        // It keeps no value, and the policy must not change which bytes of a message are known.
        SecretAccess::Internal
    }

    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.options)
    }

    fn takes_plain_records(&self) -> bool {
        true
    }

    fn value(&mut self, _: Member<'p>, value: Value<'_>, span: Span) {
        if matches!(value, Value::Bool(_) | Value::Int(_) | Value::Uint(_) | Value::Float(_) | Value::Uuid(_)) {
            self.note(span);
        }
    }

    fn part(&mut self, part: Part<'_>, span: Span) {
        if matches!(part, Part::ArrayLength { .. } | Part::TaggedCount { .. } | Part::Compressed(_)) {
            self.note(span);
        }
    }

    fn fault(&mut self, fault: &Fault) {
        // Bytes after the last field, or too few for the next one, are a mistake whatever they were.
        let is_length =
            matches!(fault.kind, FaultKind::Wire(WireErrorKind::LengthTooLarge { .. }) | FaultKind::Truncated { .. });
        if is_length && fault.span.len > 0 {
            self.note(fault.span);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn masked_end_of(name: &str, version: i16, side: Side, parts: &[&[u8]]) -> Option<usize> {
        let catalog = Catalog::builtin();
        let message = parts.concat();
        let frame = [&(message.len() as u32).to_be_bytes(), &*message].concat();
        masked_end(&catalog, &MessageLayout::new(&catalog, catalog.plan(name, version).unwrap(), side), &frame)
    }

    #[test]
    fn a_range_that_does_not_fit_stands_for_all_bytes() {
        for (start, end, expected) in
            [(1, 3, b"a**d"), (2, 2, b"abcd"), (2, 5, b"****"), (3, 1, b"****"), (5, 5, b"****")]
        {
            let mut bytes = *b"abcd";
            range_or_all(&mut bytes, start..end).fill(MASK);
            assert_eq!(&bytes, expected, "{start}..{end}");
        }
    }

    #[test]
    fn a_masked_body_starts_after_the_header() {
        // The correlation id 42 is an asterisk too.
        assert_eq!(masked_end_of("HeartbeatResponse", 0, Side::Response, &[b"\0\0\0*", b"**"]), Some(8));
        assert_eq!(masked_end_of("HeartbeatResponse", 4, Side::Response, &[b"\0\0\0\x01\0", b"*******"]), Some(9));
        let header = b"\0\x03\0\x01\0\0\0\x01\0\x02**";
        assert_eq!(masked_end_of("MetadataRequest", 1, Side::Request, &[header, b"****"]), Some(16));
        assert_eq!(masked_end_of("ApiVersionsRequest", 0, Side::Request, &[header]), None);
        assert_eq!(masked_end_of("ApiVersionsRequest", 0, Side::Request, &[header, b"****"]), None);
    }

    #[test]
    fn asterisks_are_unknown_in_numbers_and_lengths_but_not_in_text() {
        let header = b"\0\x03\0\x01\0\0\0\x01\0\x01c";
        let request = |body: &[u8]| masked_end_of("MetadataRequest", 1, Side::Request, &[header, body]);
        assert_eq!(request(b"\0\0\0\x01\0\x0a**********"), None);
        assert_eq!(request(b"\0\0\0\x02\0\x01a**********"), Some(22));
        // Surplus bytes are a mistake of the sender, masked or not.
        assert_eq!(request(b"\0\0\0\x01\0\x01a**********"), None);

        let response = |body: &[u8]| masked_end_of("InitProducerIdResponse", 0, Side::Response, &[b"\0\0\0\x01", body]);
        assert_eq!(response(b"\0\0\0\0\0\0**********"), Some(14));
        assert_eq!(response(b"\0\0\0\0**\0\0********"), Some(12));
        assert_eq!(response(b"\0\0\0\0\0\0\0\0\0\0\0\0\0\x07**"), None);
    }
}

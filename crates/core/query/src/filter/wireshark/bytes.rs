//! Searches the bytes of a message, except for those that are withheld: otherwise, filters could guess secrets.

use std::ops::Range;

use kafkascope_protocol::dissect::{DecodeOptions, Member, Nesting, Part, Scope, Span, Value, Visitor, dissect};
use kafkascope_traffic::conversation::Message;

use super::super::{Condition, Field, Operator};
use crate::filter::field::wireshark::Kind;

/// Evaluates a condition such as `frame contains "text"`.
pub(in super::super) fn is_met(condition: &Condition, message: &Message<'_, '_>, decoding: DecodeOptions<'_>) -> bool {
    if condition.operator == Operator::Exists {
        return true;
    }
    let is_encrypted =
        message.tls.is_some() && matches!(condition.field, Field::Wireshark(field) if field.kind == Kind::WireBytes);
    // A regular expression gets no such shortcut: with anchors, its result would depend on withheld bytes.
    if is_encrypted || condition.operator == Operator::Contains && !condition.accepts_text(message.frame) {
        return false;
    }
    let decoding = DecodeOptions { decoders: None, ..decoding.with_topics(message.topics) };
    let mut withheld = Withheld { decoding, ranges: Vec::new(), batch_start: 0, is_in_batch: false };
    dissect::<dyn Visitor>(&message.layout, message.frame, &mut withheld);
    withheld.ranges.sort_unstable_by_key(|range| range.start);
    let (mut from, end) = (0, message.frame.len());
    withheld.ranges.into_iter().chain(std::iter::once(end..end)).any(|range| {
        let shown = message.frame.get(from..range.start);
        from = from.max(range.end);
        shown.is_some_and(|shown| condition.accepts_text(shown))
    })
}

/// Collects the parts of a frame that aren't shown.
struct Withheld<'p> {
    decoding: DecodeOptions<'p>,
    ranges: Vec<Range<usize>>,
    batch_start: usize,
    /// Something in the current batch is withheld after decompression. Compressed bytes often have it literally.
    is_in_batch: bool,
}

impl Withheld<'_> {
    fn add(&mut self, span: Span) {
        if span.buffer == 0 {
            self.ranges.push(span.start as usize..span.end() as usize);
        } else {
            self.is_in_batch = true;
        }
    }
}

impl<'p> Visitor<'p> for Withheld<'p> {
    fn enter(&mut self, scope: Scope<'p>, offset: u32) {
        if matches!(scope, Scope::Batch(_, _, Nesting::TopLevel)) {
            self.batch_start = offset as usize;
        }
    }

    fn leave(&mut self, scope: Scope<'p>, end: u32) {
        if matches!(scope, Scope::Batch(_, _, Nesting::TopLevel) | Scope::Message)
            && std::mem::take(&mut self.is_in_batch)
        {
            self.ranges.push(self.batch_start..end as usize);
        }
    }

    fn value(&mut self, _: Member<'p>, value: Value<'_>, span: Span) {
        if matches!(value, Value::Withheld(_)) {
            self.add(span);
        }
    }

    fn withheld(&mut self, _: Part<'static>, span: Span) {
        self.add(span);
    }

    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.decoding)
    }
}

//! Entry points of the decoder.
//!
//! They are never inlined, so that the compiler shares them between crates. Otherwise each crate would get its own copy of
//! the whole decoder for the same visitor.

use super::context::DecodeContext;
use super::primitive::integer;
use super::state::SecretPolicy;
use super::walk::{DecodeOutcome, MessageLayout, Walker};
use super::{Interest, Marks, Member, Part, Scope, SecretAccess, Span, Visitor};
use crate::protocol::{Field, Plan};
use crate::values::framing::RecordPart;
use crate::wire::Bytes;
use crate::wire::frame::header_offset;

/// Decodes a frame.
#[inline(never)]
pub fn dissect<'p, V: Visitor<'p> + ?Sized>(
    layout: &MessageLayout<'p>,
    frame: &[u8],
    visitor: &mut V,
) -> DecodeOutcome {
    let mut walker = Walker::new(visitor, layout.truncated, layout.context);
    walker.unsearched_frame = Some(frame);
    walker.select_policy(layout, frame);
    walker.frame(layout, frame);
    walker.outcome
}

/// Decodes a payload from a field, record or file, including its prefix: a version or record type as int16 or, in the
/// metadata log, frame version, record type and version as varints (KIP-631).
#[inline(never)]
pub fn dissect_payload<'p, V: Visitor<'p> + ?Sized>(plan: &'p Plan, payload: &[u8], visitor: &mut V) -> DecodeOutcome {
    let secret_policy = SecretPolicy::for_payload(visitor, plan, payload);
    let mut walker = Walker::new(visitor, 0, DecodeContext::default());
    walker.secret_policy = secret_policy;
    walker.standalone_payload(plan, payload);
    walker.outcome
}

/// Decodes consecutive record batches or legacy messages, as in a log segment. The last one may be incomplete. The
/// visitor must return [`Visitor::options`].
#[inline(never)]
pub fn dissect_records<'p, V: Visitor<'p> + ?Sized>(records: &[u8], visitor: &mut V) -> DecodeOutcome {
    let mut walker = Walker::new(visitor, 0, DecodeContext::default());
    walker.unsearched_frame = Some(records);
    let mut input = Bytes::new(records);
    walker.visitor.enter(Scope::Message, 0);
    if let Some(options) = walker.visitor.options() {
        walker.enter_unknown_topic(records, options);
        walker.batches(&mut input, options);
    }
    walker.emit_rest(&mut input, Part::Undecoded);
    walker.visitor.leave(Scope::Message, input.offset());
    walker.outcome
}

/// Like [`dissect_records`], but an incomplete last batch has the fields of its header, as far as they are there. In a
/// response, such a batch is only filling, but someone who pastes one wants to see it.
#[inline(never)]
pub fn dissect_pasted_records<'p>(records: &[u8], visitor: &mut (dyn Visitor<'p> + '_)) -> DecodeOutcome {
    let mut walker = Walker::new(visitor, 0, DecodeContext::default());
    walker.unsearched_frame = Some(records);
    let mut input = Bytes::new(records);
    walker.visitor.enter(Scope::Message, 0);
    if let Some(options) = walker.visitor.options() {
        walker.enter_unknown_topic(records, options);
        walker.batches_and_last_header(&mut input, options);
    }
    walker.emit_rest(&mut input, Part::Undecoded);
    walker.visitor.leave(Scope::Message, input.offset());
    walker.outcome
}

/// Decodes the value of a record, or its key, with the decoders of the visitor's options. Without a topic, eight bytes
/// that fit a schema aren't taken for a number.
#[inline(never)]
pub fn dissect_value<'p, V: Visitor<'p> + ?Sized>(topic: &[u8], part: RecordPart, bytes: &[u8], visitor: &mut V) {
    let mut walker = Walker::new(visitor, 0, DecodeContext::default());
    let at = Span { buffer: 0, start: 0, len: bytes.len() as u32 };
    walker.visitor.enter(Scope::Message, 0);
    if let Some(options) = walker.visitor.options() {
        let fields = options.catalog.plan("RecordBatch", 2).map_or_default(Plan::fields);
        let is_part = |field: &&Field| field.is_record_part() && field.key() == part.name();
        if let Some(field) = fields.iter().find(is_part) {
            walker.enter_topic(Some(topic), options);
            if let Some(schemas) = &mut walker.schemas {
                schemas.is_pasted = topic.is_empty();
            }
            walker.opaque(field, (part, None), bytes, at, options);
        }
    }
    walker.visitor.leave(Scope::Message, at.len);
}

/// Reads integer fields at the top level of a message, without decoding what follows them. `names`
/// must be in wire order.
pub fn leading_ints<const N: usize>(layout: &MessageLayout<'_>, frame: &[u8], names: [&str; N]) -> [Option<i64>; N] {
    if layout.marks.has(Marks::SEALED) {
        return [None; N];
    }
    let mut visitor = Skipping;
    let mut walker = Walker::<dyn Visitor>::new(&mut visitor, layout.truncated, DecodeContext::default());
    let (_, mut input) = Bytes::new(frame).split(header_offset(layout.has_size));
    let Some((header, plan)) = layout.header.zip(layout.body) else { return [None; N] };
    if walker.header(&mut input, layout.side, header).is_err() {
        return [None; N];
    }
    let values = plan.untagged(plan.top()).iter().map_while(|field| {
        if let Some((rest, number)) = integer(field.ty, input) {
            input = rest;
            return Some((field, Some(number)));
        }
        walker.value(&mut input, plan, Member::Field(field), field.nullable).ok().map(|()| (field, None))
    });
    let mut values = values.fuse();
    names.map(|name| values.find(|(field, _)| *field.name == *name).and_then(|(_, number)| number))
}

/// Passes over values.
pub(super) struct Skipping;

impl Visitor<'_> for Skipping {
    fn secret_access(&self) -> SecretAccess {
        // It keeps nothing, and the policy itself needs its result.
        SecretAccess::Internal
    }

    fn checks_only(&self) -> bool {
        true
    }

    fn interest(&self) -> Interest {
        Interest::None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::{Catalog, Side};

    #[test]
    fn reads_leading_ints() {
        let catalog = Catalog::builtin();
        let layout = MessageLayout::new(&catalog, catalog.plan("ProduceRequest", 9).unwrap(), Side::Request);
        let read = |tags: &[u8], body: &[u8]| {
            let request = [&[0, 0, 0, 9, 0, 0, 0, 1, 0, 1, b'c'], tags, body].concat();
            let frame = [&(request.len() as u32).to_be_bytes(), &*request].concat();
            leading_ints(&layout, &frame, ["Acks", "TimeoutMs"])
        };
        let body = [2, b't', 0xff, 0xff, 0, 0, 1, 0, 1, 0];
        assert_eq!(read(&[0], &body), [Some(-1), Some(256)]);
        assert_eq!(read(&[1, 5, 2, 9, 9], &body), [Some(-1), Some(256)]);
        assert_eq!(read(&[0], &body[..7]), [Some(-1), None]);
        assert_eq!(read(&[1, 5, 99], &body), [None, None]);
    }
}

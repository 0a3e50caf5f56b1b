//! Entry points of the decoder.

use super::context::DecodeContext;
use super::primitive::primitive;
use super::skip::Skipper;
use super::state::SecretPolicy;
use super::walk::{DecodeOutcome, MessageLayout, Walker};
use super::{Interest, NullVisitor, Part, Scope, Value, Visitor};
use crate::protocol::Plan;
use crate::wire::Bytes;

/// Decodes a frame.
pub fn dissect<'p, V: Visitor<'p> + ?Sized>(
    layout: &MessageLayout<'p>,
    frame: &[u8],
    visitor: &mut V,
) -> DecodeOutcome {
    let secret_policy = SecretPolicy::for_frame(visitor.options(), layout, frame);
    let mut walker = Walker::new(visitor, layout.truncated, layout.context);
    walker.secret_policy = secret_policy;
    walker.frame(layout, frame);
    walker.outcome
}

/// Decodes a payload from a field, record or file, including its prefix: a version or record type as int16 or, in the
/// metadata log, frame version, record type and version as varints (KIP-631).
pub fn dissect_payload<'p, V: Visitor<'p> + ?Sized>(plan: &'p Plan, payload: &[u8], visitor: &mut V) -> DecodeOutcome {
    let secret_policy = SecretPolicy::for_payload(visitor.options(), plan, payload);
    let mut walker = Walker::new(visitor, 0, DecodeContext::default());
    walker.secret_policy = secret_policy;
    walker.standalone_payload(plan, payload);
    walker.outcome
}

/// Decodes consecutive record batches or legacy messages, as in a log segment. The last one may be incomplete. The
/// visitor must return [`Visitor::options`].
pub fn dissect_records<'p, V: Visitor<'p> + ?Sized>(records: &[u8], visitor: &mut V) -> DecodeOutcome {
    let mut walker = Walker::new(visitor, 0, DecodeContext::default());
    let mut input = Bytes::new(records);
    walker.visitor.enter(Scope::Message, 0);
    if let Some(options) = walker.visitor.options() {
        walker.batches(&mut input, options);
    }
    walker.emit_rest(&mut input, Part::Undecoded);
    walker.visitor.leave(Scope::Message, input.offset());
    walker.outcome
}

/// Reads integer fields that come before the first array or struct of a message, without decoding the rest. `names`
/// must be in wire order.
pub(crate) fn leading_ints<const N: usize>(
    layout: &MessageLayout<'_>,
    frame: &[u8],
    names: [&str; N],
) -> [Option<i64>; N] {
    let Some((plan, mut input)) = layout.body.zip(after_header(layout, frame)) else { return [None; N] };
    let values = plan.untagged(plan.top()).iter().map_while(|field| {
        let (rest, value) = primitive(field.ty, input).ok().filter(|(_, value)| !matches!(value, Value::NullStruct))?;
        input = rest;
        Some((field, value))
    });
    let mut values = values.fuse();
    names.map(|name| match values.find(|(field, _)| *field.name == *name)? {
        (_, Value::Int(number)) => Some(number),
        _ => None,
    })
}

fn after_header<'b>(layout: &MessageLayout<'_>, frame: &'b [u8]) -> Option<Bytes<'b>> {
    let (plan, bytes) = (layout.header?, frame.get(if layout.has_size { 4 } else { 0 }..)?);
    Skipper { plan, interest: Interest::None }.structure(bytes, plan.top()).map(Bytes::new).or_else(|| {
        // The header has tagged fields or faults.
        let mut input = Bytes::new(bytes);
        Walker::new(&mut NullVisitor, layout.truncated, layout.context).header(&mut input, layout.side, plan).ok()?;
        Some(input)
    })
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

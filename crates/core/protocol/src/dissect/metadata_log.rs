//! Recognizes the metadata log, whose records have passwords and SCRAM credentials.
//!
//! The decoder finds the name of its topic only if all fields before it are right, and batches may come without one. So
//! none of the signs here depends on decoding the message up to its records.

use super::payload::metadata_type;
use super::secrets::responses::has_sensitive_configuration;
use super::secrets::shapes::without_size;
use super::topics::CLUSTER_METADATA;
use super::walk::{MessageLayout, Walker};
use super::{
    DecodeOptions, Marks, Member, NullVisitor, Part, SecretAccess, Span, Value, Visitor, dissect_payload,
    dissect_records, payload_plan,
};
use crate::protocol::{Catalog, Plan, SchemaKind, Side};

pub(super) const METADATA_LOG: &[u8] = b"__cluster_metadata";
/// The first byte of each value in the metadata log.
const FRAME_VERSION: u8 = 1;

/// Whether a frame is a response for the metadata log: its request names that log, or its own start does.
#[inline]
pub(super) fn is_response_of_log(layout: &MessageLayout<'_>, frame: &[u8]) -> bool {
    if layout.side == Side::Request {
        return false;
    }
    layout.marks.has(Marks::METADATA_LOG)
        || layout.body.is_some_and(can_carry_log) && starts_with_log(without_size(layout, frame))
}

/// Whether a response has records, and is recent enough for KRaft.
#[inline]
pub(super) fn can_carry_log(response: &Plan) -> bool {
    response.flexible && response.has_records()
}

/// Whether a response, without its size, has the name or id of the metadata log about where its first topic belongs. Kafka
/// fetches that log alone.
pub(super) fn starts_with_log(message: &[u8]) -> bool {
    /// It starts after the correlation id, and has room for a few surplus bytes before the topic.
    const PLACE: std::ops::Range<usize> = 4..44;
    let place = message.get(PLACE).unwrap_or_default();
    // Few bytes are the last one of the id or the name, so this is faster than a search for each.
    memchr::memchr2_iter(1, b'a', place).any(|last| {
        let start = place.get(..=last).unwrap_or_default();
        start.ends_with(&CLUSTER_METADATA) || start.ends_with(METADATA_LOG)
    })
}

impl<'p, V: Visitor<'p> + ?Sized> Walker<'_, 'p, V> {
    /// Sets the topic for batches that come without its name.
    pub(super) fn enter_unknown_topic(&mut self, records: &[u8], options: DecodeOptions<'p>) {
        if self.withholds_secrets() && has_secret_records(records, options) {
            self.enter_topic(Some(METADATA_LOG), options);
            self.withhold_in_batches(records, options);
        } else {
            self.enter_topic(None, options);
        }
    }
}

/// Whether any value is exactly a metadata record of a type that can hold a secret, or the batches have a damaged one.
fn has_secret_records(records: &[u8], options: DecodeOptions<'_>) -> bool {
    let options = DecodeOptions { decoders: None, ..options };
    let mut finder = Finder { options, has_found: false };
    let outcome = dissect_records::<dyn Visitor>(records, &mut finder);
    finder.has_found || !outcome.is_exact() && has_sensitive_configuration(records)
}

struct Finder<'p> {
    options: DecodeOptions<'p>,
    has_found: bool,
}

impl<'p> Visitor<'p> for Finder<'p> {
    fn secret_access(&self) -> SecretAccess {
        // It finds the records that have to be withheld, and keeps none of them.
        SecretAccess::Internal
    }

    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.options)
    }

    fn part(&mut self, part: Part<'_>, _: Span) {
        // An incomplete last batch is no fault, and has no values.
        self.has_found |= matches!(part, Part::Partial(bytes) if has_sensitive_configuration(bytes));
    }

    fn value(&mut self, _: Member<'p>, value: Value<'_>, _: Span) {
        let Value::Bytes(Some(bytes @ [FRAME_VERSION, ..])) = value else { return };
        let Some(plan) = record_plan(self.options.catalog, bytes).filter(|plan| plan.has_secrets()) else { return };
        let is_exact = dissect_payload::<dyn Visitor>(plan, bytes, &mut NullVisitor).is_exact();
        self.has_found |= is_exact || has_sensitive_configuration(bytes);
    }
}

fn record_plan<'p>(catalog: &'p Catalog, value: &[u8]) -> Option<&'p Plan> {
    let schema = catalog.record_schema("metadata", SchemaKind::Metadata, metadata_type(value)?)?;
    payload_plan(catalog, &schema.name, value)
}

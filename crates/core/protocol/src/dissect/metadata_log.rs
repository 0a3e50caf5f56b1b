//! Recognizes batches of the metadata log by their contents. Without their topic's name, its secrets would be shown as the
//! values of ordinary records.

use super::payload::metadata_type;
use super::walk::Walker;
use super::{
    DecodeOptions, Member, NullVisitor, SecretAccess, Span, Value, Visitor, dissect_payload, dissect_records,
    payload_plan,
};
use crate::protocol::{Catalog, Plan, SchemaKind};

const METADATA_LOG: &[u8] = b"__cluster_metadata";
/// The first byte of each value in the metadata log.
const FRAME_VERSION: u8 = 1;

impl<'p, V: Visitor<'p> + ?Sized> Walker<'_, 'p, V> {
    /// Sets the topic for batches that come without its name.
    pub(super) fn enter_unknown_topic(&mut self, records: &[u8], options: DecodeOptions<'p>) {
        if self.withholds_secrets() && has_secret_records(records, options) {
            self.enter_topic(Some(METADATA_LOG), options);
        } else {
            self.enter_topic(None, options);
        }
    }
}

/// Whether any value is exactly a metadata record of a type that can hold a secret.
fn has_secret_records(records: &[u8], options: DecodeOptions<'_>) -> bool {
    let options = DecodeOptions { decoders: None, ..options };
    let mut finder = Finder { options, has_found: false };
    dissect_records::<dyn Visitor>(records, &mut finder);
    finder.has_found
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

    fn value(&mut self, _: Member<'p>, value: Value<'_>, _: Span) {
        let Value::Bytes(Some(bytes @ [FRAME_VERSION, ..])) = value else { return };
        let Some(plan) = record_plan(self.options.catalog, bytes).filter(|plan| plan.has_secrets()) else { return };
        self.has_found |= dissect_payload::<dyn Visitor>(plan, bytes, &mut NullVisitor).is_exact();
    }
}

fn record_plan<'p>(catalog: &'p Catalog, value: &[u8]) -> Option<&'p Plan> {
    let schema = catalog.record_schema("metadata", SchemaKind::Metadata, metadata_type(value)?)?;
    payload_plan(catalog, &schema.name, value)
}

//! Protobuf without a schema: a message that declares no fields, so that the wire format alone is decoded.

use crate::record_schemas::proto::Definitions;

use super::RecordSchema;
use crate::protocol::{Plan, Struct};

/// Full name of that message.
const NAME: &str = "kafkascope.Schemaless";

pub(crate) fn schema() -> Result<RecordSchema, String> {
    let text = "syntax = \"proto3\"; package kafkascope; message Schemaless {}";
    RecordSchema::protobuf(&Definitions::from_text("protobuf", text, &mut |_| Ok(None))?, Some(NAME))
}

/// Whether a message belongs to the schema without fields.
#[inline]
pub(crate) fn is_schemaless(message: &Struct) -> bool {
    &*message.name == NAME
}

/// Whether a plan belongs to the schema without fields.
pub fn is_schemaless_plan(plan: &Plan) -> bool {
    plan.struct_named(NAME.as_bytes()).is_some()
}

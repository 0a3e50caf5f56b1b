//! Minimal instances: numbers are 0, booleans false, strings and bytes empty, arrays have exactly one element. Nothing
//! is null, and tagged fields are absent.

use super::{Datum, Instance, RecordBatch};
use crate::protocol::{ApiKey, Plan, SchemaKind, Struct, Type};

/// Creates the minimal instance of a message. Records fields contain one empty batch of 61 bytes, or nothing in
/// versions without batches (Produce before v3, Fetch before v4).
pub fn minimal(plan: &Plan) -> Instance {
    instance(plan, plan.top())
}

fn instance(plan: &Plan, of: &Struct) -> Instance {
    let fields = plan.untagged(of).iter().map(|field| datum(plan, field.ty)).collect();
    Instance { fields, tagged: Vec::new() }
}

fn datum(plan: &Plan, ty: Type) -> Datum {
    match ty {
        Type::Bool => Datum::Bool(false),
        Type::Int8
        | Type::Int16
        | Type::Uint16
        | Type::Int32
        | Type::Uint32
        | Type::Int64
        | Type::Varint
        | Type::Varlong
        | Type::Decimal
        | Type::Integer
        | Type::Unsigned
        | Type::Protobuf(_)
        | Type::Value(..) => Datum::Int(0),
        Type::Float64 => Datum::Float(0.0),
        Type::Uuid => Datum::Uuid([0; 16]),
        // SASL tokens can't be encoded: their delimiters depend on the mechanism.
        Type::String | Type::CompactString | Type::Text | Type::SaslName | Type::Json | Type::Jwt | Type::Oid => {
            Datum::String(Some(Vec::new()))
        }
        Type::Bytes | Type::CompactBytes | Type::Raw => Datum::Bytes(Some(Vec::new())),
        Type::Records | Type::CompactRecords if predates_batches(plan) => Datum::Records(Some(Vec::new())),
        Type::Records | Type::CompactRecords => Datum::Records(Some(RecordBatch::default().encode())),
        Type::Struct(id) => Datum::Struct(Some(instance(plan, plan.structure(id)))),
        Type::Array(id) | Type::CompactArray(id) => Datum::Array(Some(vec![datum(plan, plan.element(id).ty)])),
    }
}

/// Whether records have format 0 or 1, without batches.
pub(super) fn predates_batches(plan: &Plan) -> bool {
    newest_magic(plan) < 2
}

/// The newest record format that a message can carry.
pub fn newest_magic(plan: &Plan) -> u8 {
    if !matches!(plan.kind, SchemaKind::Request | SchemaKind::Response) {
        return 2;
    }
    match (plan.api_key.map(ApiKey), plan.version) {
        (Some(ApiKey::PRODUCE | ApiKey::FETCH), 0 | 1) => 0,
        (Some(ApiKey::PRODUCE), 2) | (Some(ApiKey::FETCH), 2 | 3) => 1,
        _ => 2,
    }
}

//! Schemas of payloads, by the name that the user gives.

use kafkascope_protocol::dissect::{PayloadVersion, newest_matching_plan, payload_version};
use kafkascope_protocol::protocol::{Catalog, Plan, SchemaKind};
use kafkascope_protocol::wire;
use kafkascope_protocol::wire::Bytes;

use super::HintError;

/// Kinds of payloads whose schema is determined by their record type: name, module and kind of schema.
pub(super) const PAYLOAD_KINDS: [(&str, &str, SchemaKind); 5] = [
    ("kraft-record", "metadata", SchemaKind::Metadata),
    ("remote-log-record", "storage", SchemaKind::Metadata),
    ("offsets-key", "group-coordinator", SchemaKind::CoordinatorKey),
    ("txn-key", "transaction-coordinator", SchemaKind::CoordinatorKey),
    ("share-key", "share-coordinator", SchemaKind::CoordinatorKey),
];

/// Kinds of SASL tokens: name and mechanism. The first byte determines the step; all SCRAM mechanisms have the same
/// steps.
const TOKENS: [(&str, &str); 3] =
    [("sasl-plain", "PLAIN"), ("sasl-scram", "SCRAM-SHA-256"), ("sasl-oauthbearer", "OAUTHBEARER")];

/// Finds the schema of a payload by name or kind. Without a version, the one stated in the payload is used.
pub(super) fn hinted_plan<'p>(
    catalog: &'p Catalog,
    bytes: &[u8],
    name: &str,
    version: Option<i16>,
) -> Result<&'p Plan, HintError> {
    if let Some((_, mechanism)) = TOKENS.iter().find(|(token, _)| *token == name) {
        return catalog.token_plan(mechanism, bytes).ok_or(HintError::InvalidToken(mechanism));
    }
    let name = match PAYLOAD_KINDS.iter().find(|(payload, ..)| *payload == name) {
        Some((payload, module, kind)) => {
            let record_type = record_type(bytes, *kind).ok_or(HintError::MissingVersion)?;
            let schema = i16::try_from(record_type).ok().and_then(|key| catalog.record_schema(module, *kind, key));
            let unknown = || HintError::UnknownRecordType { kind: (*payload).to_owned(), record_type };
            &*schema.ok_or_else(unknown)?.name
        }
        None => name,
    };
    let schema = catalog.schema(name).ok_or_else(|| HintError::UnknownSchema(name.to_owned()))?;
    let newest = catalog.plan(name, schema.valid.last).ok_or_else(|| HintError::UnknownSchema(name.to_owned()))?;
    let stated = match version {
        Some(version) => i64::from(version),
        None => match payload_version(newest, bytes) {
            PayloadVersion::Version(found) => found,
            PayloadVersion::Unversioned => return Ok(newest_matching_plan(catalog, newest, bytes)),
            PayloadVersion::Truncated => return Err(HintError::MissingVersion),
        },
    };
    let plan = i16::try_from(stated).ok().and_then(|version| catalog.plan(name, version));
    plan.ok_or_else(|| HintError::UnknownVersion {
        name: schema.name.to_string(),
        version: stated,
        known: catalog.versions(name).to_string(),
    })
}

fn record_type(bytes: &[u8], kind: SchemaKind) -> Option<i64> {
    let input = Bytes::new(bytes);
    if kind == SchemaKind::CoordinatorKey {
        return wire::int16(input).ok().map(|(_, record_type)| record_type.into());
    }
    let (rest, _) = wire::uvarint(input).ok()?;
    wire::uvarint(rest).ok().map(|(_, record_type)| record_type.into())
}

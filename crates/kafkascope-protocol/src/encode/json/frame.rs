//! Headers and bodies from JSON.

use serde_json::Value;

use super::Converter;
use super::batches::Codecs;
use super::members::{Converted, Object};
use crate::encode::write::{EncodeError, encode, mismatch, with_size};
use crate::encode::{Datum, Instance};
use crate::protocol::{ApiKey, Catalog, Plan, Side};

/// Encodes the members `header` and `body` of an object. Unlike [`exported_message`](crate::encode::exported_message),
/// it ignores all other members and explanations, and doesn't compress batches.
pub fn frame_from_json(catalog: &Catalog, key: ApiKey, side: Side, version: i16, json: &Value) -> Converted<Vec<u8>> {
    let unknown = || EncodeError::UnknownMessage { key, side, version };
    let body_plan = catalog.api_plan(key, side, version).ok_or_else(unknown)?;
    let header_plan = catalog.header_for(body_plan, side).ok_or_else(unknown)?;
    let header = header(catalog, header_plan, key, version, json.get("header"))?;
    let body = encode(body_plan, &instance(catalog, body_plan, json.get("body"), Codecs::Remove)?)?;
    with_size(&[&header, &body])
}

/// Encodes a header with this API key and version, whatever the JSON says.
pub(crate) fn header(
    catalog: &Catalog,
    plan: &Plan,
    key: ApiKey,
    version: i16,
    json: Option<&Value>,
) -> Converted<Vec<u8>> {
    let mut header = instance(catalog, plan, json, Codecs::Apply)?;
    for (path, number) in [("requestApiKey", key.0), ("requestApiVersion", version)] {
        if let Some(datum) = header.at_mut(plan, path) {
            *datum = Datum::Int(number.into());
        }
    }
    encode(plan, &header)
}

/// Converts a header, body or payload. Without JSON, all fields get their defaults.
pub(crate) fn instance(catalog: &Catalog, plan: &Plan, json: Option<&Value>, codecs: Codecs) -> Converted<Instance> {
    let Some(schema) = catalog.schema_for(&plan.name, plan.version) else { return mismatch("a known schema") };
    let empty = Value::Object(Object::new());
    Converter { schema, plan, keeps_defaults: false, codecs }.instance(plan.top(), json.unwrap_or(&empty))
}

//! Headers and bodies from JSON.

use serde_json::Value;

use super::Converter;
use super::batches::Codecs;
use super::members::Converted;
use crate::encode::Datum;
use crate::encode::error::{EncodeError, mismatch};
use crate::encode::value::{Json, Object};
use crate::encode::write::{Writer, encode, with_size};
use crate::protocol::{ApiKey, Catalog, Plan, Side};

/// Encodes the members `header` and `body` of an object. Unlike [`exported_message`](crate::encode::exported_message),
/// it ignores all other members and explanations, and doesn't compress batches.
pub fn frame_from_json(catalog: &Catalog, key: ApiKey, side: Side, version: i16, json: &Value) -> Converted<Vec<u8>> {
    let unknown = || EncodeError::UnknownMessage { key, side, version };
    let body_plan = catalog.api_plan(key, side, version).ok_or_else(unknown)?;
    let header_plan = catalog.header_for(body_plan, side).ok_or_else(unknown)?;
    let json = Json::from(json);
    let header = header(catalog, header_plan, key, version, json.get("header"))?;
    let body = body(catalog, body_plan, json.get("body"), Codecs::Remove)?;
    with_size(&[&header, &body])
}

/// Encodes a header with this API key and version, whatever the JSON says.
pub(crate) fn header(
    catalog: &Catalog,
    plan: &Plan,
    key: ApiKey,
    version: i16,
    json: Option<&Json>,
) -> Converted<Vec<u8>> {
    let empty = Json::Object(Object::default());
    let mut header = converter(catalog, plan, Codecs::Apply)?.instance(plan.top(), json.unwrap_or(&empty))?;
    for (path, number) in [("requestApiKey", key.0), ("requestApiVersion", version)] {
        if let Some(datum) = header.at_mut(plan, path) {
            *datum = Datum::Int(number.into());
        }
    }
    encode(plan, &header)
}

/// Encodes the fields of a body or payload. Without JSON, all of them get their defaults.
pub(crate) fn body(catalog: &Catalog, plan: &Plan, json: Option<&Json>, codecs: Codecs) -> Converted<Vec<u8>> {
    let empty = Json::Object(Object::default());
    let mut writer = Writer::new(plan);
    converter(catalog, plan, codecs)?.write_struct(&mut writer, plan.top(), json.unwrap_or(&empty))?;
    Ok(writer.finish())
}

fn converter<'p>(catalog: &'p Catalog, plan: &'p Plan, codecs: Codecs) -> Converted<Converter<'p>> {
    let Some(schema) = catalog.schema_for(&plan.name, plan.version) else { return mismatch("a known schema") };
    Ok(Converter { schema, plan, keeps_defaults: false, codecs })
}

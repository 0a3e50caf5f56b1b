//! Headers and bodies from JSON.

use super::Converter;
use super::members::Converted;
use crate::encode::Datum;
use crate::encode::error::mismatch;
use crate::encode::value::{Json, Object};
use crate::encode::write::{Writer, encode};
use crate::protocol::{ApiKey, Catalog, Plan};

/// Encodes a header with this API key and version, whatever the JSON says.
pub(crate) fn header(
    catalog: &Catalog,
    plan: &Plan,
    key: ApiKey,
    version: i16,
    json: Option<&Json>,
) -> Converted<Vec<u8>> {
    let empty = Json::Object(Object::default());
    let mut header = converter(catalog, plan)?.instance(plan.top(), json.unwrap_or(&empty))?;
    for (path, number) in [("requestApiKey", key.0), ("requestApiVersion", version)] {
        if let Some(datum) = header.at_mut(plan, path) {
            *datum = Datum::Int(number.into());
        }
    }
    encode(plan, &header)
}

/// Encodes the fields of a body or payload. Without JSON, all of them get their defaults.
pub(crate) fn body(catalog: &Catalog, plan: &Plan, json: Option<&Json>) -> Converted<Vec<u8>> {
    let empty = Json::Object(Object::default());
    let mut writer = Writer::new(plan);
    converter(catalog, plan)?.write_struct(&mut writer, plan.top(), json.unwrap_or(&empty))?;
    Ok(writer.finish())
}

fn converter<'p>(catalog: &'p Catalog, plan: &'p Plan) -> Converted<Converter<'p>> {
    let Some(schema) = catalog.schema_for(&plan.name, plan.version) else { return mismatch("a known schema") };
    Ok(Converter { schema, plan, keeps_defaults: false })
}

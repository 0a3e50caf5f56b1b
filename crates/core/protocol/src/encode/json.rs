//! Instances from JSON, in the form that `kafkascope export` prints (see docs/reference/formats.md).
//!
//! Missing fields get the default of their schema. Keys that start with `_` are explanations and are ignored, except
//! for those with bytes that aren't stored elsewhere: unknown tagged fields, and strings that aren't UTF-8.

pub(super) mod batches;
pub(super) mod frame;
mod legacy;
pub(super) mod members;
mod stream;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::Value;
use uuid::Uuid;

use self::batches::records;
use self::members::{Converted, base64, bytes, int64, integer, number, objects, text, wrong};
use super::error::mismatch;
use super::value::{Json, Object};
use super::{Datum, Instance, Tagged};
use crate::protocol::{Field, Plan, Schema, Struct, Type};

const NOT_NULL: &str = "a value, not null";

/// Converts an object to the values of a message or header. `schema` is the one that `plan` was built from.
pub fn from_json(schema: &Schema, plan: &Plan, json: &Value) -> Converted<Instance> {
    Converter { schema, plan, keeps_defaults: false }.instance(plan.top(), &json.into())
}

/// Like [`from_json`], but a tagged field is also written if it has its default.
pub(super) fn with_all_tags(schema: &Schema, plan: &Plan, json: &Value) -> Converted<Instance> {
    Converter { schema, plan, keeps_defaults: true }.instance(plan.top(), &json.into())
}

struct Converter<'p> {
    schema: &'p Schema,
    plan: &'p Plan,
    keeps_defaults: bool,
}

impl Converter<'_> {
    fn instance(&self, of: &Struct, json: &Json) -> Converted<Instance> {
        let object = self.members(of, json)?;
        let mut instance = Instance::default();
        for field in self.plan.untagged(of) {
            instance.fields.push(self.field(field, object)?);
        }
        for field in self.plan.tagged(of) {
            instance.tagged.extend(self.tagged_field(field, object)?);
        }
        instance.tagged.extend(objects(object, "_unknownTaggedFields", unknown_tag)?);
        instance.tagged.sort_by_key(Tagged::tag);
        Ok(instance)
    }

    /// The object for a struct, if it has only fields and explanations.
    fn members<'j>(&self, of: &Struct, json: &'j Json) -> Converted<&'j Object> {
        let Json::Object(object) = json else { return mismatch("an object") };
        for key in object.keys() {
            let is_known = || self.plan.untagged(of).iter().chain(self.plan.tagged(of)).any(|field| field.key() == key);
            if key.starts_with("_undecoded") || !key.starts_with('_') && !is_known() {
                return wrong(key, "a field of this version");
            }
        }
        Ok(object)
    }

    fn tagged_field(&self, field: &Field, object: &Object) -> Converted<Option<Tagged>> {
        let key = field.key();
        if !object.contains_key(key) && !object.contains_key(&format!("_{key}Base64")) {
            return Ok(None);
        }
        let datum = self.field(field, object)?;
        // Like Kafka, omit tagged fields with their default.
        if !self.keeps_defaults && datum == self.field(field, &Object::default())? {
            return Ok(None);
        }
        Ok(Some(Tagged::Known(field.tag.unwrap_or_default(), datum)))
    }

    fn field(&self, field: &Field, object: &Object) -> Converted<Datum> {
        let key = field.key();
        let datum = match object.get(key) {
            Some(Json::Null) if !field.nullable => mismatch(NOT_NULL),
            Some(json) => self.datum(field.ty, json),
            None => {
                let default = self.schema.default_json(&field.path, self.plan.version);
                let default = default.and_then(|json| Json::from_text(json.as_bytes())).unwrap_or_default();
                self.datum(field.ty, &default)
            }
        };
        let mut datum = datum.map_err(|error| error.inside(key))?;
        restore_strings(&mut datum, key, object)?;
        Ok(datum)
    }

    fn datum(&self, ty: Type, json: &Json) -> Converted<Datum> {
        let datum = match (ty, json) {
            (Type::Bool, Json::Bool(flag)) => Some(Datum::Bool(*flag)),
            (Type::Float64, _) => float(json).map(Datum::Float),
            (Type::Uuid, Json::String(text)) => uuid(text).map(Datum::Uuid),
            (Type::String | Type::CompactString, Json::Null) => Some(Datum::String(None)),
            (Type::String | Type::CompactString, _) => Some(Datum::text(text(json, ty.as_str())?)),
            (Type::Bytes | Type::CompactBytes, Json::Null) => Some(Datum::Bytes(None)),
            (Type::Bytes | Type::CompactBytes, _) => Some(Datum::Bytes(Some(base64(json)?))),
            (Type::Records | Type::CompactRecords, Json::Null) => Some(Datum::Records(None)),
            (Type::Records | Type::CompactRecords, _) => Some(Datum::Records(Some(records(json)?))),
            (Type::Struct(_), Json::Null) => Some(Datum::Struct(None)),
            (Type::Struct(id), _) => Some(Datum::Struct(Some(self.instance(self.plan.structure(id), json)?))),
            (Type::Array(_) | Type::CompactArray(_), Json::Null) => Some(Datum::Array(None)),
            (Type::Array(id) | Type::CompactArray(id), Json::Array(elements)) => {
                let ty = self.plan.element(id).ty;
                let element = |(index, json): (usize, &Json)| match json {
                    Json::Null => wrong(&format!("[{index}]"), NOT_NULL),
                    _ => self.datum(ty, json).map_err(|error| error.at(index)),
                };
                Some(Datum::Array(Some(elements.iter().enumerate().map(element).collect::<Converted<_>>()?)))
            }
            (Type::Int64 | Type::Varlong, _) => int64(json).map(Datum::Int),
            // The encoder checks the range.
            _ => integer(json).map(Datum::Int),
        };
        datum.map_or_else(|| mismatch(ty.as_str()), Ok)
    }
}

fn unknown_tag(object: &Object) -> Converted<Tagged> {
    match (number(object, "tag")?, bytes(object, "value")?) {
        (Some(tag), Some(value)) => Ok(Tagged::Unknown(tag, value)),
        _ => mismatch("tag and value"),
    }
}

/// Puts back the bytes of a field's strings that aren't UTF-8.
fn restore_strings(datum: &mut Datum, key: &str, object: &Object) -> Converted<()> {
    match datum {
        Datum::String(text) => {
            if let Some(raw) = bytes(object, &format!("_{key}Base64"))? {
                *text = Some(raw);
            }
        }
        Datum::Array(Some(elements)) => {
            objects(object, &format!("_{key}Base64"), |entry| {
                if let Some(element) = number::<usize>(entry, "index")?.and_then(|index| elements.get_mut(index)) {
                    *element = Datum::String(bytes(entry, "value")?);
                }
                Ok(())
            })?;
        }
        _ => {}
    }
    Ok(())
}

fn float(json: &Json) -> Option<f64> {
    match json.as_str() {
        Some("NaN") => Some(f64::NAN),
        Some("Infinity") => Some(f64::INFINITY),
        Some("-Infinity") => Some(f64::NEG_INFINITY),
        _ => json.as_f64(),
    }
}

/// Reads 32 hex digits, with or without dashes, or Kafka's 22 characters of base64.
fn uuid(text: &str) -> Option<[u8; 16]> {
    if let Ok(id) = Uuid::try_parse(text) {
        return Some(id.into_bytes());
    }
    URL_SAFE_NO_PAD.decode(text).ok()?.try_into().ok()
}

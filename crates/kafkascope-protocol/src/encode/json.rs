//! Instances from JSON, in the form that `kafkascope export` prints (see docs/formats.md).
//!
//! Missing fields get the default of their schema. Keys that start with `_` are explanations and are ignored, except
//! for those with bytes that aren't stored elsewhere: unknown tagged fields, and strings that aren't UTF-8.

use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use kafkascope_base::sort::ColdSort;
use serde_json::{Map, Value};

use super::write::{EncodeError, mismatch};
use super::{Datum, Instance, Record, RecordBatch, Tagged};
use crate::protocol::{Field, Plan, Schema, Struct, Type};

type Object = Map<String, Value>;
type Converted<T> = Result<T, EncodeError>;

/// Converts an object to the values of a message or header. `schema` is the one that `plan` was built from.
pub fn from_json(schema: &Schema, plan: &Plan, json: &Value) -> Converted<Instance> {
    Converter { schema, plan, keeps_defaults: false }.instance(plan.top(), json)
}

/// Like [`from_json`], but a tagged field is also written if it has its default.
pub(super) fn with_all_tags(schema: &Schema, plan: &Plan, json: &Value) -> Converted<Instance> {
    Converter { schema, plan, keeps_defaults: true }.instance(plan.top(), json)
}

struct Converter<'p> {
    schema: &'p Schema,
    plan: &'p Plan,
    keeps_defaults: bool,
}

impl Converter<'_> {
    fn instance(&self, of: &Struct, json: &Value) -> Converted<Instance> {
        let Value::Object(object) = json else { return mismatch("an object") };
        let (untagged, tagged) = (self.plan.untagged(of), self.plan.tagged(of));
        for key in object.keys() {
            let is_known = || untagged.iter().chain(tagged).any(|field| field.key() == key);
            if key.starts_with("_undecoded") || !key.starts_with('_') && !is_known() {
                return wrong(key, "a field of this version");
            }
        }
        let mut instance = Instance::default();
        for field in untagged {
            instance.fields.push(self.field(field, object)?);
        }
        for field in tagged.iter().filter(|field| object.contains_key(field.key())) {
            let datum = self.field(field, object)?;
            // Like Kafka, omit tagged fields with their default.
            if self.keeps_defaults || datum != self.field(field, &Object::new())? {
                instance.tagged.push(Tagged::Known(field.tag.unwrap_or_default(), datum));
            }
        }
        for unknown in array(object, "_unknownTaggedFields") {
            let tag = unknown.get("tag").and_then(Value::as_u64).and_then(|tag| u32::try_from(tag).ok());
            let (Some(tag), Some(value)) = (tag, unknown.get("value").and_then(decoded)) else {
                return wrong("_unknownTaggedFields", "tag and value");
            };
            instance.tagged.push(Tagged::Unknown(tag, value));
        }
        instance.tagged.cold_sort_by_key(Tagged::tag);
        Ok(instance)
    }

    fn field(&self, field: &Field, object: &Object) -> Converted<Datum> {
        let key = field.key();
        let datum = match object.get(key) {
            Some(Value::Null) if !field.nullable => mismatch("a value, not null"),
            Some(json) => self.datum(field.ty, json),
            None => {
                let default = self.schema.default_json(&field.path, self.plan.version);
                let default = default.and_then(|json| serde_json::from_str(&json).ok()).unwrap_or_default();
                self.datum(field.ty, &default)
            }
        };
        let mut datum = datum.map_err(|error| error.inside(key))?;
        // The bytes of strings that aren't UTF-8.
        match (object.get(&format!("_{key}Base64")), &mut datum) {
            (Some(json @ Value::String(_)), Datum::String(text)) => *text = decoded(json),
            (Some(Value::Array(texts)), Datum::Array(Some(elements))) => {
                for text in texts {
                    let index = text.get("index").and_then(Value::as_u64).and_then(|index| usize::try_from(index).ok());
                    if let Some(element) = index.and_then(|index| elements.get_mut(index)) {
                        *element = Datum::String(text.get("value").and_then(decoded));
                    }
                }
            }
            _ => {}
        }
        Ok(datum)
    }

    fn datum(&self, ty: Type, json: &Value) -> Converted<Datum> {
        let datum = match (ty, json) {
            (Type::Bool, Value::Bool(flag)) => Some(Datum::Bool(*flag)),
            (Type::Float64, _) => float(json).map(Datum::Float),
            (Type::Uuid, Value::String(text)) => uuid(text).map(Datum::Uuid),
            (Type::String | Type::CompactString, Value::Null) => Some(Datum::String(None)),
            (Type::String | Type::CompactString, Value::String(text)) if is_withheld(text) => {
                return mismatch("the value, which was withheld");
            }
            (Type::String | Type::CompactString, Value::String(text)) => Some(Datum::text(text)),
            (Type::Bytes | Type::CompactBytes, Value::Null) => Some(Datum::Bytes(None)),
            (Type::Bytes | Type::CompactBytes, _) => match decoded(json) {
                None => return mismatch("base64"),
                bytes => Some(Datum::Bytes(bytes)),
            },
            (Type::Records | Type::CompactRecords, Value::Null) => Some(Datum::Records(None)),
            (Type::Records | Type::CompactRecords, _) => Some(Datum::Records(Some(records(json)?))),
            (Type::Struct(_), Value::Null) => Some(Datum::Struct(None)),
            (Type::Struct(id), _) => Some(Datum::Struct(Some(self.instance(self.plan.structure(id), json)?))),
            (Type::Array(_) | Type::CompactArray(_), Value::Null) => Some(Datum::Array(None)),
            (Type::Array(id) | Type::CompactArray(id), Value::Array(elements)) => {
                let ty = self.plan.element(id).ty;
                let element = |(index, json): (usize, &Value)| match json {
                    Value::Null => wrong(&format!("[{index}]"), "a value, not null"),
                    _ => self.datum(ty, json).map_err(|error| error.at(index)),
                };
                Some(Datum::Array(Some(elements.iter().enumerate().map(element).collect::<Converted<_>>()?)))
            }
            // The encoder checks the range.
            _ => json.as_i64().map(Datum::Int),
        };
        datum.map_or_else(|| mismatch(ty.as_str()), Ok)
    }
}

#[cold]
fn wrong<T>(key: &str, expected: &'static str) -> Converted<T> {
    mismatch(expected).map_err(|error: EncodeError| error.inside(key))
}

/// Whether a text is the replacement for a withheld secret.
fn is_withheld(text: &str) -> bool {
    text.starts_with("<withheld: ") && text.ends_with(" bytes>")
}

fn float(json: &Value) -> Option<f64> {
    match json.as_str() {
        Some("NaN") => Some(f64::NAN),
        Some("Infinity") => Some(f64::INFINITY),
        Some("-Infinity") => Some(f64::NEG_INFINITY),
        _ => json.as_f64(),
    }
}

fn uuid(text: &str) -> Option<[u8; 16]> {
    URL_SAFE_NO_PAD.decode(text).ok()?.try_into().ok()
}

fn decoded(json: &Value) -> Option<Vec<u8>> {
    STANDARD.decode(json.as_str()?).ok()
}

fn array<'v>(object: &'v Object, key: &str) -> &'v [Value] {
    object.get(key).and_then(Value::as_array).map(Vec::as_slice).unwrap_or_default()
}

/// Encodes a records field: base64 of its bytes, or an array of batches. They are written without compression.
fn records(json: &Value) -> Converted<Vec<u8>> {
    let Value::Array(batches) = json else { return decoded(json).map_or_else(|| mismatch("record batches"), Ok) };
    let mut bytes = Vec::new();
    for (index, json) in batches.iter().enumerate() {
        let Value::Object(object) = json else { return wrong(&format!("[{index}]"), "a record batch") };
        match object.get("_partial").and_then(decoded) {
            Some(partial) => bytes.extend(partial),
            None => bytes.extend(batch(object).map_err(|error| error.at(index))?.encode()),
        }
    }
    Ok(bytes)
}

fn batch(object: &Object) -> Converted<RecordBatch> {
    /// The bits of `attributes` that name the codec.
    const COMPRESSION: i16 = 7;
    if number(object, "magic", 2_i8)? != 2 || object.keys().any(|key| key.starts_with("_undecoded")) {
        return mismatch("a record batch of format 2");
    }
    let base_offset = number(object, "baseOffset", 0_i64)?;
    let json = array(object, "records");
    let first_time = json.first().and_then(|record| record.get("timestamp")).and_then(Value::as_i64).unwrap_or(-1);
    let base_timestamp = number(object, "baseTimestamp", first_time)?;
    let mut records = Vec::with_capacity(json.len());
    for (index, json) in json.iter().enumerate() {
        let next_delta = records.last().map_or(0, |last: &Record| last.offset_delta.wrapping_add(1));
        let record = record(json, next_delta, base_offset, base_timestamp);
        records.push(record.map_err(|error| error.at(index).inside("records"))?);
    }
    let last_delta = records.last().map_or(0, |record| record.offset_delta);
    let last_time = records.iter().map(|record| record.timestamp_delta).max();
    let last_time = last_time.map_or(0, |delta| base_timestamp.wrapping_add(delta));
    Ok(RecordBatch {
        base_offset,
        partition_leader_epoch: number(object, "partitionLeaderEpoch", -1)?,
        attributes: number(object, "attributes", 0)? & !COMPRESSION,
        last_offset_delta: number(object, "lastOffsetDelta", last_delta)?,
        base_timestamp,
        max_timestamp: number(object, "maxTimestamp", last_time)?,
        producer_id: number(object, "producerId", -1)?,
        producer_epoch: number(object, "producerEpoch", -1)?,
        base_sequence: number(object, "baseSequence", -1)?,
        records,
    })
}

fn record(json: &Value, next_delta: i32, base_offset: i64, base_timestamp: i64) -> Converted<Record> {
    let Value::Object(object) = json else { return mismatch("a record") };
    let offset = number(object, "offset", base_offset.wrapping_add(next_delta.into()))?;
    let Ok(offset_delta) = i32::try_from(offset.wrapping_sub(base_offset)) else {
        return mismatch("an offset near the batch's baseOffset");
    };
    let timestamp = number(object, "timestamp", base_timestamp)?;
    let mut headers = Vec::new();
    for header in array(object, "headers") {
        let Value::Object(header) = header else { return mismatch("headers with key and value") };
        headers.push((content(header, "key")?.unwrap_or_default(), content(header, "value")?));
    }
    Ok(Record {
        timestamp_delta: timestamp.wrapping_sub(base_timestamp),
        offset_delta,
        key: content(object, "key")?,
        value: content(object, "value")?,
        headers,
    })
}

/// A key or value: text, or base64 under a key that says so.
fn content(object: &Object, key: &str) -> Converted<Option<Vec<u8>>> {
    let bytes = match (object.get(key), object.get(&format!("{key}Base64"))) {
        (Some(Value::String(text)), _) if !is_withheld(text) => Some(text.as_bytes().to_vec()),
        (None, Some(json)) if json.is_string() => decoded(json),
        (None | Some(Value::Null), None) => return Ok(None),
        _ => None,
    };
    bytes.map_or_else(|| wrong(key, "text or base64"), |it| Ok(Some(it)))
}

fn number<T: TryFrom<i64>>(object: &Object, key: &str, default: T) -> Converted<T> {
    let Some(json) = object.get(key) else { return Ok(default) };
    let number = json.as_i64().and_then(|number| T::try_from(number).ok());
    number.map_or_else(|| wrong(key, "a number in range"), Ok)
}

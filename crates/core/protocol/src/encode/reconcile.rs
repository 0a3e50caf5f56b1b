//! Brings JSON into the one form that the converter reads, and makes sure that nothing in it gets lost.
//!
//! People spell keys in several ways, and write names for codes and objects for payloads. These are replaced.
//!
//! `export` states some facts twice: an error's code and name, a payload's bytes and fields. The [converter](super::json)
//! reads only one of each. This pass runs before it. It fills in that one if only the other is given, objects if the two
//! differ, and refuses unknown keys. Values of a wrong type are left to the converter.
//!
//! | key | its copy | if they differ |
//! | --- | --- | --- |
//! | `apiVersion`, `api` | `header.requestApiVersion`, `header.requestApiKey` | The key is used, with a warning. |
//! | `header.correlationId`, `header.clientId` | `correlationId`, `clientId` | The key is used, with a warning. |
//! | `errorCode` | `_errorCode` | The key is used, with a warning. |
//! | the records of a batch | `crc`, `batchLength`, `recordsCount` | The records are used, with a warning. |
//! | `attributes` | `_compression` and the other flags | It is an error. |
//! | `api`, `name`, `value`, the bytes of a payload | `apiKey`, `_nameBase64`, `valueBase64`, its fields | It is an error. |
//! | `topicId`, `key`, `value` | `_topicId`, `_decoded`, `_readable` | This can't be checked, so there is always a warning. |

mod choice;
mod codes;
mod computed;
mod decoded;
mod fields;
mod offsets;
mod payloads;
mod records;

use std::collections::BTreeSet;

use self::choice::Group;
use self::codes::code_of;
use self::fields::{fields, find_field, find_spelled, no_such_field, wrong_shape};
use self::payloads::Source;
use super::encoded::Omitted;
use super::error::{EncodeError, invalid};
use super::json::frame::{body, header};
use super::json::members::{Converted, base64, bytes, integer, number, objects, wrong};
use super::keys::{check_keys, is_undecoded, respell};
use super::precision::{has_witness, looks_rounded};
use super::value::{Json, Object};
use crate::dissect::Codec;
use crate::protocol::{
    ApiKey, Catalog, EnumerationId, Field, FieldRole, Plan, SchemaKind, Secret, Side, Struct, TopicField, Type,
};

const UNKNOWN_TAGS: &str = "_unknownTaggedFields";

/// Decodes a payload to the JSON object that `export` has for it. With a side, the payload is a message without its size.
pub type PayloadJson = fn(&Catalog, &Plan, Option<Side>, &[u8]) -> Vec<u8>;

pub(super) struct Reconciler<'c> {
    pub(super) catalog: &'c Catalog,
    payload_json: PayloadJson,
    /// The numbers of the message weren't rounded.
    is_precise: bool,
    /// The current values only explain the bytes of a payload, so they may be rounded or incomplete.
    is_explanation: bool,
    /// Number of payloads around the current values.
    depth: u32,
    group: Group,
    /// The message is from Kafka's request log, which leaves out some values.
    pub(super) is_logged: bool,
    pub(super) warnings: BTreeSet<String>,
    pub(super) omitted: Omitted,
}

impl<'c> Reconciler<'c> {
    pub(super) fn new(catalog: &'c Catalog, payload_json: PayloadJson, message: &Object) -> Self {
        Self {
            catalog,
            payload_json,
            is_precise: has_witness(message),
            is_explanation: false,
            depth: 0,
            group: Group::default(),
            is_logged: false,
            warnings: BTreeSet::new(),
            omitted: Omitted::default(),
        }
    }

    pub(super) fn warn(&mut self, text: impl Into<String>) {
        self.warnings.insert(text.into());
    }

    fn omit_records(&mut self) {
        self.omitted.records = true;
        self.warn("the request log doesn't contain records; writing the message without them");
    }

    /// Reconciles and encodes `header`, `body` and `_trailing`. `version` is the one for the header.
    pub(super) fn encode_message(
        &mut self,
        plan: &Plan,
        side: Side,
        version: i16,
        message: &mut Object,
    ) -> Converted<Vec<u8>> {
        let key = ApiKey(plan.api_key.unwrap_or_default());
        let header_plan =
            self.catalog.header_for(plan, side).ok_or(EncodeError::UnknownMessage { key, side, version })?;
        self.part(header_plan, message, "header")?;
        self.part(plan, message, "body")?;
        for (field, number, source) in [("requestApiKey", key.0, "api"), ("requestApiVersion", version, "apiVersion")] {
            let stated = message.get("header").and_then(|header| header.get(field)).and_then(integer);
            if stated.is_some_and(|stated| stated != i64::from(number)) {
                let source = if self.depth == 0 { source } else { payloads::SCHEMA };
                self.warn(format!("header.{field} differs from {source}; using {source}"));
            }
        }
        let header = header(self.catalog, header_plan, key, version, message.get("header"));
        let mut encoded = header.map_err(|error| error.inside("header"))?;
        let body = body(self.catalog, plan, message.get("body"));
        encoded.extend(body.map_err(|error| error.inside("body"))?);
        encoded.extend(bytes(message, "_trailing")?.unwrap_or_default());
        Ok(encoded)
    }

    /// Reconciles the header or the body of a message.
    fn part(&mut self, plan: &Plan, message: &mut Object, key: &str) -> Converted<()> {
        let Some(Json::Object(part)) = message.get_mut(key) else { return Ok(()) };
        self.structure(plan, plan.top(), part).map_err(|error| error.inside(key))
    }

    pub(super) fn structure(&mut self, plan: &Plan, of: &Struct, object: &mut Object) -> Converted<()> {
        if of.too_deep && !self.is_explanation {
            return Err(invalid("nested too deeply"));
        }
        respell(object, &|name| find_spelled(plan, of, name).map(Field::key))?;
        // This happens to a request in a version of ApiVersions that the broker doesn't know.
        if self.is_logged && object.is_empty() && plan.kind == SchemaKind::Request && !plan.untagged(of).is_empty() {
            self.omitted.values = true;
            self.warn(format!("the request log has no values for this {}; writing the defaults", of.name));
        }
        self.group.learn(plan, of, object);
        let mut additions = Vec::new();
        for (key, json) in object.iter_mut() {
            match find_field(plan, of, key) {
                Some(field) => self.field(plan, field, json).map_err(|error| error.inside(key))?,
                None => additions.push(key.to_owned()),
            }
        }
        if !self.is_explanation {
            fields(plan, of).filter(|field| has_records(field)).for_each(|field| self.check_computed(field, object));
        }
        additions.iter().try_for_each(|key| self.addition(plan, of, key, object))
    }

    fn field(&mut self, plan: &Plan, field: &Field, json: &mut Json) -> Converted<()> {
        if self.is_logged {
            self.check_logged(field, json);
        }
        if field.role == FieldRole::Payload && json.is_object() {
            *json = self.encode_payload(Source::Field { field, codec: Codec::NONE }, json)?;
            return Ok(());
        }
        self.value(plan, field.ty, field.enumeration, json)
    }

    /// Warns about the values that Kafka logs in the place of records and secrets.
    fn check_logged(&mut self, field: &Field, json: &Json) {
        let is_hidden = match json.as_str() {
            Some("") if has_records(field) => return self.omit_records(),
            Some("") => field.secret == Secret::Always,
            Some("[hidden]") => field.secret != Secret::No,
            _ => false,
        };
        if is_hidden {
            self.warn(format!("the request log may have hidden the real {}; writing what it has instead", field.key()));
        }
    }

    fn value(&mut self, plan: &Plan, ty: Type, codes: Option<EnumerationId>, json: &mut Json) -> Converted<()> {
        match (ty, &mut *json) {
            (_, Json::Null) => Ok(()),
            (Type::Struct(id), Json::Object(object)) => self.structure(plan, plan.structure(id), object),
            (Type::Array(id) | Type::CompactArray(id), Json::Array(elements)) => {
                let of = plan.element(id);
                for (index, element) in elements.iter_mut().enumerate() {
                    self.value(plan, of.ty, of.enumeration, element).map_err(|error| error.at(index))?;
                }
                Ok(())
            }
            _ if self.is_explanation => Ok(()),
            (Type::Struct(_) | Type::Array(_) | Type::CompactArray(_), _) => Err(wrong_shape(plan, ty)),
            (Type::Records | Type::CompactRecords, batches) => self.batches(plan, batches),
            (_, Json::String(name)) if let Some(codes) = codes => {
                *json = code_as_json(ty, code_of(self.catalog.enumerations(), codes, name)?);
                Ok(())
            }
            (Type::Int64 | Type::Varlong, number) => self.check_precision(number),
            _ => Ok(()),
        }
    }

    fn check_precision(&mut self, json: &Json) -> Converted<()> {
        let Json::Number(number) = json else { return Ok(()) };
        if self.is_precise || !looks_rounded(json) {
            return Ok(());
        }
        // Kafka logs integers exactly.
        if self.is_logged && number.is_i64() {
            self.warn("taking large integers as exact, which they aren't if the log has passed through jq 1.6");
            return Ok(());
        }
        let problem = if number.is_i64() { "looks rounded" } else { "is out of range or rounded" };
        Err(invalid(format!("{number} {problem}, as by jq 1.6; use jq 1.7, or write the exact number as a string")))
    }

    /// Handles a key that isn't a field.
    fn addition(&mut self, plan: &Plan, of: &Struct, key: &str, object: &mut Object) -> Converted<()> {
        if self.is_explanation && (is_undecoded(key) || key == UNKNOWN_TAGS) {
            return Ok(());
        }
        if key == UNKNOWN_TAGS {
            return check_unknown_tags(plan, of, object);
        }
        if key == "_topicId"
            && let Some(id) = fields(plan, of).find(|field| field.topic == Some(TopicField::Id))
        {
            return self.topic_name(id, object);
        }
        let explained = |suffix: &str| find_field(plan, of, key.strip_prefix('_')?.strip_suffix(suffix)?);
        match explained("") {
            Some(field) if field.role == FieldRole::Payload => {
                let source = Source::of_field(plan, of, field, object);
                return self.payload(source, field.key(), object);
            }
            Some(field) if let Some(codes) = field.enumeration => return self.code_name(field, codes, key, object),
            _ => {}
        }
        if let Some(field) = explained("Base64") {
            return check_string_bytes(field, key, object);
        }
        if explained("SizeInBytes").is_some_and(has_records) {
            return Ok(());
        }
        // The request log has this key instead of the records (KIP-673).
        if let Some(field) = key.strip_suffix("SizeInBytes").and_then(|name| find_spelled(plan, of, name))
            && has_records(field)
            && (self.is_logged || !object.contains_key(field.key()))
        {
            if number::<u32>(object, key)? != Some(0) && !object.contains_key(field.key()) {
                self.omit_records();
            }
            object.remove(key);
            return Ok(());
        }
        Err(no_such_field(self.catalog, plan, of, key))
    }

    /// The name came from another message, so there is no telling whether it was edited.
    fn topic_name(&mut self, id: &Field, object: &Object) -> Converted<()> {
        if !object.contains_key(id.key()) {
            return Err(
                invalid(format!("a name doesn't determine the topic's id; add {}", id.key())).inside("_topicId")
            );
        }
        self.warn("the names in _topicId aren't encoded, only the ids");
        Ok(())
    }

    fn code_name(&mut self, field: &Field, codes: EnumerationId, key: &str, object: &mut Object) -> Converted<()> {
        let name = object.get(key).and_then(Json::as_str).unwrap_or_default();
        let named = code_of(self.catalog.enumerations(), codes, name);
        match number(object, field.key())? {
            None => object.insert(field.key(), code_as_json(field.ty, named.map_err(|error| error.inside(key))?)),
            Some(code) if named == Ok(code) => {}
            Some(_) => self.warn(format!("{key} differs from {0}; using {0}", field.key())),
        }
        Ok(())
    }
}

fn has_records(field: &Field) -> bool {
    matches!(field.ty, Type::Records | Type::CompactRecords)
}

/// The values of some booleans have names too, such as `COMMIT`.
fn code_as_json(ty: Type, code: i64) -> Json {
    match (ty, code) {
        (Type::Bool, 0 | 1) => Json::Bool(code == 1),
        _ => Json::integer(code),
    }
}

fn check_unknown_tags(plan: &Plan, of: &Struct, object: &Object) -> Converted<()> {
    let mut seen = BTreeSet::new();
    objects(object, UNKNOWN_TAGS, |unknown| {
        if !of.flexible {
            return Err(invalid(format!("{} v{} has no tagged fields", plan.name, plan.version)));
        }
        check_keys(unknown, &["tag", "value"])?;
        let Some(tag) = number::<u32>(unknown, "tag")? else { return wrong("tag", "a number") };
        if let Some(field) = plan.tagged_field(of, tag) {
            return Err(invalid(format!("{tag} is the tag of {}", field.key())).inside("tag"));
        }
        if !seen.insert(tag) {
            return Err(invalid(format!("tag {tag} occurs twice")).inside("tag"));
        }
        Ok(())
    })?;
    Ok(())
}

/// Compares the bytes of strings that aren't UTF-8 with their text, which has replacement characters.
fn check_string_bytes(field: &Field, key: &str, object: &Object) -> Converted<()> {
    let compare = |text: Option<&Json>, encoded: Option<&Json>| {
        let raw = base64(encoded.unwrap_or(&Json::Null))?;
        if text.and_then(Json::as_str) == Some(&String::from_utf8_lossy(&raw)) {
            return Ok(());
        }
        Err(contradicts(field.key()))
    };
    let is_string = matches!(field.ty, Type::String | Type::CompactString);
    match object.get(field.key()) {
        None if is_string => bytes(object, key).map(drop),
        text if is_string => compare(text, object.get(key)).map_err(|error| error.inside(key)),
        Some(Json::Array(texts)) => {
            objects(object, key, |entry| {
                check_keys(entry, &["index", "value"])?;
                let text = number::<usize>(entry, "index")?.and_then(|index| texts.get(index));
                compare(text, entry.get("value"))
            })?;
            Ok(())
        }
        _ => Err(contradicts(field.key()).inside(key)),
    }
}

fn contradicts(other: &str) -> EncodeError {
    invalid(format!("contradicts {other}; delete the one that you didn't edit"))
}

//! Makes sure that no edit of exported JSON gets lost.
//!
//! `export` states some facts twice: an error's code and name, a payload's bytes and fields. The [converter](super::json)
//! reads only one of each. This pass runs before it. It fills in that one if only the other is given, objects if the two
//! differ, and refuses unknown keys. Values of a wrong type are left to the converter.

mod decoded;
mod payloads;
mod records;

use std::collections::BTreeSet;

use kafkascope_base::suggest::did_you_mean;
use serde_json::Value;

use self::payloads::Source;
use super::json::batches::Codecs;
use super::json::frame::{header, instance};
use super::json::members::{Converted, Object, base64, bytes, integer, number, objects, wrong};
use super::precision::looks_rounded;
use super::write::{EncodeError, encode, invalid};
use crate::protocol::{ApiKey, Catalog, Field, FieldRole, Plan, Side, Struct, TopicField, Type};

const UNKNOWN_TAGS: &str = "_unknownTaggedFields";

/// Decodes a payload to the JSON object that `export` has for it. With a side, the payload is a message without its size.
pub type PayloadJson = fn(&Catalog, &Plan, Option<Side>, &[u8]) -> Vec<u8>;

pub(super) struct Reconciler<'c> {
    catalog: &'c Catalog,
    payload_json: PayloadJson,
    /// The message shows that its numbers weren't rounded.
    is_precise: bool,
    /// The current values only explain the bytes of a payload, so they may be rounded or incomplete.
    is_explanation: bool,
    /// Number of payloads around the current values.
    depth: u32,
    pub(super) warnings: BTreeSet<String>,
}

impl<'c> Reconciler<'c> {
    pub(super) fn new(catalog: &'c Catalog, payload_json: PayloadJson, is_precise: bool) -> Self {
        Self { catalog, payload_json, is_precise, is_explanation: false, depth: 0, warnings: BTreeSet::new() }
    }

    pub(super) fn warn(&mut self, text: impl Into<String>) {
        self.warnings.insert(text.into());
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
        let body =
            instance(self.catalog, plan, message.get("body"), Codecs::Apply).and_then(|body| encode(plan, &body));
        encoded.extend(body.map_err(|error| error.inside("body"))?);
        encoded.extend(bytes(message, "_trailing")?.unwrap_or_default());
        Ok(encoded)
    }

    /// Reconciles the header or the body of a message.
    fn part(&mut self, plan: &Plan, message: &mut Object, key: &str) -> Converted<()> {
        let Some(Value::Object(part)) = message.get_mut(key) else { return Ok(()) };
        self.structure(plan, plan.top(), part).map_err(|error| error.inside(key))
    }

    pub(super) fn structure(&mut self, plan: &Plan, of: &Struct, object: &mut Object) -> Converted<()> {
        if of.too_deep && !self.is_explanation {
            return Err(invalid("nested too deeply"));
        }
        let mut additions = Vec::new();
        for (key, json) in &mut *object {
            match find_field(plan, of, key) {
                Some(field) => self.value(plan, field.ty, json).map_err(|error| error.inside(key))?,
                None => additions.push(key.clone()),
            }
        }
        additions.iter().try_for_each(|key| self.addition(plan, of, key, object))
    }

    fn value(&mut self, plan: &Plan, ty: Type, json: &mut Value) -> Converted<()> {
        match (ty, json) {
            (Type::Int64 | Type::Varlong, json) => self.check_precision(json),
            (Type::Struct(id), Value::Object(object)) => self.structure(plan, plan.structure(id), object),
            (Type::Array(id) | Type::CompactArray(id), Value::Array(elements)) => {
                for (index, element) in elements.iter_mut().enumerate() {
                    self.value(plan, plan.element(id).ty, element).map_err(|error| error.at(index))?;
                }
                Ok(())
            }
            (Type::Records | Type::CompactRecords, batches) if !self.is_explanation => self.batches(plan, batches),
            _ => Ok(()),
        }
    }

    fn check_precision(&self, json: &Value) -> Converted<()> {
        if self.is_precise || self.is_explanation || !looks_rounded(json) {
            return Ok(());
        }
        let problem = if json.is_i64() { "looks rounded" } else { "is out of range or rounded" };
        Err(invalid(format!("{json} {problem}, as by jq 1.6; use jq 1.7, or write the exact number as a string")))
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
            Some(field) if field.enumeration.is_some() => return self.code_name(field, key, object),
            _ => {}
        }
        if let Some(field) = explained("Base64") {
            return check_string_bytes(field, key, object);
        }
        if explained("SizeInBytes").is_some() {
            return Ok(());
        }
        let problem = format!("{} v{} has no such field", plan.name, plan.version);
        Err(unknown_key(key, &problem, &fields(plan, of).map(Field::key).collect::<Vec<_>>()))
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

    fn code_name(&mut self, field: &Field, key: &str, object: &Object) -> Converted<()> {
        let Some(code) = number(object, field.key())? else {
            return Err(invalid(format!("names aren't encoded; add {} as a number", field.key())).inside(key));
        };
        let names = field.enumeration.and_then(|id| self.catalog.enumerations().get(id));
        if names.and_then(|names| names.label(code)) != object.get(key).and_then(Value::as_str) {
            self.warn(format!("{key} differs from {0}; using {0}", field.key()));
        }
        Ok(())
    }
}

fn fields<'p>(plan: &'p Plan, of: &Struct) -> impl Iterator<Item = &'p Field> + use<'p> {
    plan.untagged(of).iter().chain(plan.tagged(of))
}

fn find_field<'p>(plan: &'p Plan, of: &Struct, key: &str) -> Option<&'p Field> {
    fields(plan, of).find(|field| field.key() == key)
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
    let compare = |text: Option<&Value>, encoded: Option<&Value>| {
        let raw = base64(encoded.unwrap_or(&Value::Null))?;
        if text.and_then(Value::as_str) == Some(&String::from_utf8_lossy(&raw)) {
            return Ok(());
        }
        Err(contradicts(field.key()))
    };
    let is_string = matches!(field.ty, Type::String | Type::CompactString);
    match object.get(field.key()) {
        None if is_string => bytes(object, key).map(drop),
        text if is_string => compare(text, object.get(key)).map_err(|error| error.inside(key)),
        Some(Value::Array(texts)) => {
            objects(object, key, |entry| {
                let text = number::<usize>(entry, "index")?.and_then(|index| texts.get(index));
                compare(text, entry.get("value"))
            })?;
            Ok(())
        }
        _ => Err(contradicts(field.key()).inside(key)),
    }
}

pub(super) fn check_keys(object: &Object, known: &[&str]) -> Converted<()> {
    match object.keys().find(|key| !known.contains(&key.as_str())) {
        Some(key) => Err(unknown_key(key, "unknown key", known)),
        None => Ok(()),
    }
}

fn unknown_key(key: &str, problem: &str, known: &[&str]) -> EncodeError {
    const MAX_SHOWN: usize = 100;
    let key: String = key.chars().take(MAX_SHOWN).collect();
    if is_undecoded(&key) {
        return invalid("these bytes weren't decoded; replace them with fields").inside(&key);
    }
    invalid(format!("{problem}{}", did_you_mean(&key, known.iter().copied()))).inside(&key)
}

/// If an object has several such keys, they are numbered.
fn is_undecoded(key: &str) -> bool {
    key.starts_with("_undecoded") || key.starts_with("_trailing")
}

fn contradicts(other: &str) -> EncodeError {
    invalid(format!("contradicts {other}; delete the one that you didn't edit"))
}

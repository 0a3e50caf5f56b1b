//! Example instances: typical values from `schemas/examples.json`, one element in most arrays. Tagged fields are
//! absent unless they are asked for.

use std::sync::LazyLock;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Map, Value, json};

use super::Instance;
use super::json::with_all_tags;
use super::minimal::newest_magic;
use super::write::{Header, frame, payload, prefix};
use crate::protocol::{
    ApiKey, Catalog, Field, PayloadCondition, PayloadSchema, Plan, Schema, SchemaKind, Side, Struct, Type,
};

static EXAMPLES: LazyLock<Value> =
    LazyLock::new(|| serde_json::from_str(include_str!("../../schemas/examples.json")).unwrap_or_default());

/// Maximum nesting of payloads: an envelope contains a request, which could be an envelope.
const MAX_DEPTH: u32 = 3;

/// Which fields of an example have values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ExampleFields {
    /// The fields that clients and brokers usually fill.
    Usual,
    /// The usual ones and all tagged fields, but no records.
    Tagged,
    /// All but the tagged fields: nothing is null, and no array is empty. Such values may contradict each other.
    AllUntagged,
    /// All fields, including the tagged ones. Such values may contradict each other.
    All,
}

impl ExampleFields {
    fn has_tags(self) -> bool {
        matches!(self, Self::Tagged | Self::All)
    }

    fn is_filled(self) -> bool {
        matches!(self, Self::AllUntagged | Self::All)
    }
}

/// The body of an example. `None` if a value doesn't fit its field, which is only possible with the user's schemas.
pub fn example(catalog: &Catalog, plan: &Plan, fields: ExampleFields) -> Option<Instance> {
    Examples { fields, ..Examples::new(catalog, plan, 0)? }.body()
}

/// Encodes an example of a request or response. `None` if the version is unknown, or a value doesn't fit its field,
/// which is only possible with the user's schemas.
pub fn example_frame(catalog: &Catalog, key: ApiKey, side: Side, version: i16) -> Option<Vec<u8>> {
    Examples::new(catalog, catalog.api_plan(key, side, version)?, 0)?.frame(key, side)
}

/// Like [`example_frame`], but with every tagged field of the version, and without records. Also `None` if the version
/// has no tagged fields.
pub fn tagged_example_frame(catalog: &Catalog, key: ApiKey, side: Side, version: i16) -> Option<Vec<u8>> {
    let plan = catalog.api_plan(key, side, version).filter(|plan| has_tags(plan, plan.top()))?;
    Examples { fields: ExampleFields::Tagged, ..Examples::new(catalog, plan, 0)? }.frame(key, side)
}

/// Whether a struct, or one in it, has tagged fields.
fn has_tags(plan: &Plan, of: &Struct) -> bool {
    !plan.tagged(of).is_empty() || plan.untagged(of).iter().any(|field| contains_tags(plan, field.ty))
}

fn contains_tags(plan: &Plan, ty: Type) -> bool {
    match ty {
        Type::Struct(id) => has_tags(plan, plan.structure(id)),
        Type::Array(id) | Type::CompactArray(id) => contains_tags(plan, plan.element(id).ty),
        _ => false,
    }
}

struct Examples<'c> {
    catalog: &'c Catalog,
    schema: &'c Schema,
    plan: &'c Plan,
    depth: u32,
    fields: ExampleFields,
}

impl<'c> Examples<'c> {
    fn new(catalog: &'c Catalog, plan: &'c Plan, depth: u32) -> Option<Self> {
        let schema = catalog.schema_for(&plan.name, plan.version)?;
        Some(Self { catalog, schema, plan, depth, fields: ExampleFields::Usual })
    }

    fn frame(&self, key: ApiKey, side: Side) -> Option<Vec<u8>> {
        let header = Header { correlation_id: 7, client_id: Some(b"checkout-1".to_vec()), tagged: Vec::new() };
        frame(self.catalog, key, side, self.plan.version, &header, &self.body()?).ok()
    }

    fn body(&self) -> Option<Instance> {
        with_all_tags(self.schema, self.plan, &self.instance(self.plan.top())).ok()
    }

    fn instance(&self, of: &Struct) -> Value {
        let tagged = if self.fields.has_tags() { self.plan.tagged(of) } else { &[] };
        let fields = self.plan.untagged(of).iter().chain(tagged);
        Value::Object(fields.map(|field| (field.key().to_owned(), self.field(field))).collect::<Map<_, _>>())
    }

    fn field(&self, field: &Field) -> Value {
        let leads_to_tags = field.tag.is_some() || contains_tags(self.plan, field.ty);
        let needs_contents = self.fields.is_filled() || self.fields.has_tags() && leads_to_tags;
        let element = match field.ty {
            Type::Array(id) | Type::CompactArray(id) => Some(self.plan.element(id).ty),
            Type::Struct(_) => None,
            _ => return self.value(field, field.ty, field.nullable && !self.fields.is_filled()),
        };
        match (known_value(field, field.ty, field.nullable), element) {
            (Some(Value::Null), _) if field.nullable && !needs_contents => Value::Null,
            (Some(array @ Value::Array(_)), Some(_)) if !needs_contents => array,
            (_, Some(ty)) => json!([self.value(field, ty, false)]),
            (_, None) => self.value(field, field.ty, false),
        }
    }

    /// An example for a field, or for the elements of an array, which are never null.
    fn value(&self, field: &Field, ty: Type, nullable: bool) -> Value {
        match ty {
            Type::Struct(id) => return self.instance(self.plan.structure(id)),
            Type::Array(id) | Type::CompactArray(id) => {
                return json!([self.value(field, self.plan.element(id).ty, false)]);
            }
            Type::Records | Type::CompactRecords => return self.records(field),
            _ => {}
        }
        let from_table = |table: &str, name: &str| EXAMPLES.get(table)?.get(name).cloned();
        let default = || {
            let text = self.schema.default_json(&field.path, self.plan.version)?;
            let is_trivial = matches!(&*text, "0" | "0.0" | "false" | "\"\"" | "[]");
            serde_json::from_str(&text).ok().filter(|_| !is_trivial)
        };
        let entity = || from_table("entities", field.entity.as_deref()?);
        let enumeration = || from_table("enumerations", &self.catalog.enumerations().get(field.enumeration?)?.name);
        let candidates: [&dyn Fn() -> Option<Value>; 5] =
            [&|| known_value(field, ty, nullable), &|| self.payload(field), &default, &entity, &enumeration];
        let mut values = candidates.iter().filter_map(|candidate| candidate());
        values.find(|value| fits(value, ty, nullable)).unwrap_or_else(|| fallback(field, ty))
    }

    /// The batches of a records field, in the newest format that the version allows.
    fn records(&self, field: &Field) -> Value {
        let Some(Value::Array(mut batches)) = known_value(field, field.ty, false) else { return json!("") };
        if self.fields == ExampleFields::Tagged {
            return json!("");
        }
        let magic = newest_magic(self.plan);
        for batch in batches.iter_mut().filter_map(Value::as_object_mut) {
            batch.insert("magic".to_owned(), magic.into());
            if magic == 0 {
                let records = batch.get_mut("records").and_then(Value::as_array_mut).into_iter().flatten();
                records.filter_map(Value::as_object_mut).for_each(|record| drop(record.remove("timestamp")));
            }
        }
        Value::Array(batches)
    }

    /// The contents of a bytes field with a separate schema, in base64.
    fn payload(&self, field: &Field) -> Option<Value> {
        let is_usable = |payload: &&PayloadSchema| {
            !payload.is_compressed
                && matches!(payload.condition, PayloadCondition::Always | PayloadCondition::ProtocolType("consumer"))
        };
        let name = self.catalog.payloads(&field.path).iter().find(is_usable)?.schema;
        if self.depth >= MAX_DEPTH {
            return None;
        }
        let depth = self.depth + 1;
        let bytes = if name == PayloadSchema::REQUEST {
            let version = self.catalog.current_versions("MetadataRequest").last;
            let inner = Self::new(self.catalog, self.catalog.plan("MetadataRequest", version)?, depth)?;
            inner.frame(ApiKey::METADATA, Side::Request)?.get(4..)?.to_vec()
        } else {
            let plan = self.catalog.plan(name, self.catalog.current_versions(name).last)?;
            if matches!(plan.kind, SchemaKind::Token | SchemaKind::Protobuf) {
                return None;
            }
            payload(plan, &prefix(plan), &Self::new(self.catalog, plan, depth)?.body()?).ok()?
        };
        Some(Value::String(STANDARD.encode(bytes)))
    }
}

/// Looks up a field by its path, then by shorter and shorter ends of it.
fn known_value(field: &Field, ty: Type, nullable: bool) -> Option<Value> {
    let fields = EXAMPLES.get("fields")?;
    let mut rest = &*field.path;
    loop {
        let is_array = matches!(ty, Type::Array(_) | Type::CompactArray(_));
        if let Some(value) = fields.get(rest).filter(|value| is_array || fits(value, ty, nullable)) {
            return Some(value.clone());
        }
        rest = rest.split_once('.')?.1;
    }
}

/// Whether a value can be encoded as a type. Fields in different messages can have the same name.
fn fits(value: &Value, ty: Type, nullable: bool) -> bool {
    match value {
        Value::Null => nullable,
        Value::Bool(_) => ty == Type::Bool,
        Value::Number(number) => match (ty, number.as_i64()) {
            (Type::Int8, Some(number)) => i8::try_from(number).is_ok(),
            (Type::Int16, Some(number)) => i16::try_from(number).is_ok(),
            (Type::Uint16, Some(number)) => u16::try_from(number).is_ok(),
            (Type::Int32, Some(number)) => i32::try_from(number).is_ok(),
            (Type::Uint32, Some(number)) => u32::try_from(number).is_ok(),
            (Type::Float64, _) | (Type::Int64, Some(_)) => true,
            _ => false,
        },
        Value::String(text) => match ty {
            Type::String | Type::CompactString => true,
            Type::Uuid => text.len() == 22,
            Type::Bytes | Type::CompactBytes => STANDARD.decode(text).is_ok(),
            _ => false,
        },
        Value::Array(_) => matches!(ty, Type::Records | Type::CompactRecords),
        Value::Object(_) => false,
    }
}

/// The value of fields without an example.
fn fallback(field: &Field, ty: Type) -> Value {
    match ty {
        Type::Bool => json!(false),
        Type::Float64 => json!(0.5),
        Type::Uuid => json!("AAAAAAAAAAAAAAAAAAAAAA"),
        Type::String | Type::CompactString => json!(field.key()),
        Type::Bytes | Type::CompactBytes | Type::Records | Type::CompactRecords => json!(""),
        _ => json!(0),
    }
}

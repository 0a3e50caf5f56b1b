//! Searches the schemas for the fields that a JSON path such as `topics.name` can stand for.

use std::collections::BTreeSet;
use std::fmt;

use kafkascope_protocol::protocol::{Catalog, Primitive, Schema, SchemaField, SchemaKind, Secret, TypeName, json_name};

use super::{FieldType, SASL_TOKEN};
use crate::filter::value::EXPECTED_TIMESTAMP;
use crate::filter::{Operand, Operator, Pattern, Value, record};

/// The names that lead to fields in the JSON of a message's body.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JsonPath {
    pub keys: Vec<Box<str>>,
    /// It was typed with `body.`, so it is the whole path of one field. Otherwise, it is the end of any.
    pub is_from_root: bool,
}

impl JsonPath {
    pub fn at_any_depth(keys: Vec<Box<str>>) -> Self {
        Self { keys, is_from_root: false }
    }

    pub fn from_root(keys: Vec<Box<str>>) -> Self {
        Self { keys, is_from_root: true }
    }

    /// Whether it names the field that has these keys from the body on. Case doesn't matter.
    #[inline]
    pub fn leads_to<'k>(&self, keys: impl DoubleEndedIterator<Item = &'k str>) -> bool {
        let mut keys = keys.rev();
        // In JSON, the contents of a payload have its name with an underscore.
        let mut own = self.keys.iter().rev().map(|own| own.strip_prefix('_').unwrap_or(own));
        let is_end = own.all(|own| keys.next().is_some_and(|key| key.eq_ignore_ascii_case(own)));
        is_end && (!self.is_from_root || keys.next().is_none())
    }
}

impl fmt::Display for JsonPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", if self.is_from_root { "body." } else { "" }, self.keys.join("."))
    }
}

fn is_message(schema: &Schema) -> bool {
    matches!(schema.kind, SchemaKind::Request | SchemaKind::Response)
}

/// Whether a schema is that of records or of a payload.
fn is_data(schema: &Schema) -> bool {
    !is_message(schema) && schema.kind != SchemaKind::Header
}

/// The keys of the APIs whose requests or responses have records.
fn apis_with_records(catalog: &Catalog) -> impl Iterator<Item = i16> {
    let has_records = |schema: &Schema| {
        let mut found = false;
        visit(schema, &schema.fields, &mut Vec::new(), &mut |_, field| {
            found |= matches!(field.ty, TypeName::Primitive(Primitive::Records));
        });
        found
    };
    catalog
        .schemas()
        .filter(move |schema| is_message(schema) && has_records(schema))
        .filter_map(|schema| schema.api_key)
}

/// Whether any message has a field that this path leads to.
pub fn is_known(path: &JsonPath, catalog: &Catalog) -> bool {
    let mut messages = catalog.schemas().filter(|schema| is_message(schema));
    messages.any(|schema| has_path(schema, path, |_| true)) || is_in_contents(path, catalog)
}

/// Whether a request can have a field with this path, outside of records and payloads.
pub(super) fn is_in_requests(path: &JsonPath, catalog: &Catalog) -> bool {
    let mut requests = catalog.schemas().filter(|schema| schema.kind == SchemaKind::Request);
    requests.any(|schema| has_path(schema, path, |_| true))
}

/// Whether a message with records, or the other one of its exchange, has a field with this path outside of them.
pub(in crate::filter) fn is_beside_records(path: &JsonPath, catalog: &Catalog) -> bool {
    let messages = catalog.schemas().filter(|schema| is_message(schema));
    let mut keys =
        messages.filter(|schema| has_path(schema, path, |_| true)).filter_map(|schema| schema.api_key).peekable();
    if keys.peek().is_none() {
        return false;
    }
    let with_records: Vec<i16> = apis_with_records(catalog).collect();
    keys.any(|key| with_records.contains(&key))
}

/// The type of the fields that a path can stand for.
pub(in crate::filter) fn type_of(path: &JsonPath, catalog: &Catalog) -> FieldType {
    use Primitive::{Int8, Int16, Int32, Int64, Uint16};
    if record::split_path(path).is_some() {
        return FieldType::Datum;
    }
    // Paths can continue in payloads, so only the last key is compared.
    let Some(key) = path.keys.last() else { return FieldType::Any };
    let last = JsonPath::at_any_depth(vec![key.clone()]);
    let is_other =
        |field: &SchemaField| !matches!(field.ty, TypeName::Primitive(Int8 | Int16 | Int32 | Int64 | Uint16));
    match &**key {
        // Records have a varint for it.
        "timestamp" => FieldType::Timestamp,
        _ if catalog.schemas().any(|schema| has_path(schema, &last, is_other)) => FieldType::Any,
        "errorCode" => FieldType::Code("ErrorCode"),
        key if key.ends_with("Timestamp") => FieldType::Timestamp,
        key if key.ends_with("Ms") => FieldType::Milliseconds,
        key if key.ends_with("Bytes") => FieldType::Size,
        _ => FieldType::Integer,
    }
}

/// What filters compare a field of a schema with.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// Also the length of an array of structs.
    Integer,
    Float,
    Flag,
    Text,
    /// A struct can only be null.
    Struct,
}

impl Kind {
    fn of(ty: &TypeName) -> Self {
        use Primitive::{Bool, Bytes, Double, Float64, Json, Jwt, Oid, Raw, Records, SaslName, Text, Uuid};
        match ty {
            TypeName::Array(element) if matches!(**element, TypeName::Struct(_)) => Self::Integer,
            TypeName::Array(element) => Self::of(element),
            TypeName::Struct(_) => Self::Struct,
            TypeName::Primitive(Bool) => Self::Flag,
            TypeName::Primitive(Float64 | Double) => Self::Float,
            TypeName::Primitive(
                Primitive::String | Bytes | Raw | Records | Uuid | Text | SaslName | Json | Jwt | Oid,
            ) => Self::Text,
            TypeName::Primitive(_) => Self::Integer,
        }
    }
}

/// Why no field with this path can ever meet a comparison with a value, which comes with its text.
pub(in crate::filter) fn misfit(
    path: &JsonPath,
    operator: Operator,
    (text, value): (&str, &Value),
    catalog: &Catalog,
) -> Option<String> {
    let is_equality = operator == Operator::Equal;
    // Paths can continue in payloads, so only the last key is compared.
    let key = path.keys.last()?;
    let last = JsonPath::at_any_depth(vec![key.clone()]);
    let any = |is_suitable: &dyn Fn(&SchemaField) -> bool| {
        catalog.schemas().any(|schema| has_path(schema, &last, is_suitable))
    };
    let has_code = |field: &SchemaField, pattern: &Pattern| {
        let mut codes = catalog.enumerations().of_name(&field.name).flat_map(|enumeration| &enumeration.codes);
        codes.any(|code| code.name.eq_ignore_ascii_case(text) || pattern.matches(code.name.as_bytes()))
    };
    let is_uuid = |field: &SchemaField| matches!(field.ty, TypeName::Primitive(Primitive::Uuid));
    let fits = |field: &SchemaField| match (Kind::of(&field.ty), value) {
        // A malformed message may have null for any string.
        (kind, Value::Null) => !field.nullable.is_empty() || kind == Kind::Text && !is_uuid(field),
        (Kind::Flag, _) => {
            let can_hold = [false, true].into_iter().any(|flag| Operand::flag(flag).meets(operator, value));
            can_hold && (is_equality || operator.is_ordering())
        }
        (kind, _) if operator.is_ordering() => !matches!(kind, Kind::Text | Kind::Struct),
        (Kind::Struct, _) => false,
        (Kind::Integer, Value::Any(pattern, number)) => is_equality && number.is_some() || has_code(field, pattern),
        (Kind::Float, Value::Any(_, number)) => !is_equality || number.is_some() || text.parse::<f64>().is_ok(),
        (Kind::Text | Kind::Integer | Kind::Float, _) => true,
    };
    if any(&fits) {
        return None;
    }
    let has = |kind: Kind| any(&|field| Kind::of(&field.ty) == kind);
    let has_codes = any(&|field| catalog.enumerations().of_name(&field.name).next().is_some());
    Some(match operator {
        _ if has(Kind::Text) && matches!(value, Value::Null) => format!("{key} is never null"),
        _ if has(Kind::Text) => format!("{key} is text; use =, contains or matches"),
        _ if has(Kind::Flag) => "expected = true or = false".to_owned(),
        _ if !has(Kind::Integer) && !has(Kind::Float) => format!("{key} is a struct; name one of its fields"),
        Operator::Equal if type_of(path, catalog) == FieldType::Timestamp => EXPECTED_TIMESTAMP.to_owned(),
        Operator::Equal if has_codes => "expected a number, or the name of one of its codes".to_owned(),
        Operator::Equal => "expected a number".to_owned(),
        _ => format!("{key} is a number; use =, <, > or a range such as `in {{1..5}}`"),
    })
}

/// Whether a field with this path can be in records or payloads.
pub(super) fn is_in_contents(path: &JsonPath, catalog: &Catalog) -> bool {
    if path.is_from_root {
        let is_body = |schema: &Schema| is_message(schema) || &*schema.name == SASL_TOKEN;
        // No schema of ours has the names inside of a key or value.
        let inside = record::split_path(path).map_or(0, |(_, names)| names.len());
        let keys = path.keys.get(..path.keys.len() - inside).unwrap_or_default();
        return leads_into_contents(keys, is_body, catalog)
            || catalog.schemas().any(|schema| is_data(schema) && is_body(schema) && has_path(schema, path, |_| true));
    }
    let is_in_data =
        |path: &JsonPath| catalog.schemas().any(|schema| is_data(schema) && has_path(schema, path, |_| true));
    // The beginning of the path can be in a message, and the rest in its records.
    let is_split = |at: usize| {
        let (outer, inner) = path.keys.split_at(at);
        let [outer, inner] = [outer, inner].map(|keys| JsonPath::at_any_depth(keys.to_vec()));
        is_in_data(&inner) && catalog.schemas().any(|schema| has_path(schema, &outer, holds_contents))
    };
    record::split_path(path).is_some()
        || path.keys.len() <= MAX_DEPTH && (is_in_data(path) || (1..path.keys.len()).any(is_split))
}

/// Whether keys lead from the top of some schemas to records or a payload, and on from the top of those to a field.
fn leads_into_contents(keys: &[Box<str>], is_outer: fn(&Schema) -> bool, catalog: &Catalog) -> bool {
    (1..keys.len().min(MAX_DEPTH)).any(|at| {
        let (outer, inner) = keys.split_at(at);
        let [outer, inner] = [outer, inner].map(|keys| JsonPath::from_root(keys.to_vec()));
        if !catalog.schemas().any(|schema| is_outer(schema) && has_path(schema, &outer, holds_contents)) {
            return false;
        }
        // The schemas of records have them in an array, which has no key of its own in JSON.
        let in_array = |array: &str| JsonPath::from_root([&[array.into()], inner.keys.as_slice()].concat());
        let mut paths = vec![in_array("batches"), inner.clone()];
        // JSON has the key and the value of a legacy message in a record, as for a batch.
        if record::split_path(&JsonPath::at_any_depth(inner.keys.clone())).is_none() {
            paths.push(in_array("messages"));
        }
        catalog.schemas().any(|schema| is_data(schema) && paths.iter().any(|path| has_path(schema, path, |_| true)))
            || leads_into_contents(&inner.keys, is_data, catalog)
    })
}

/// Whether a path can lead to several values in one message.
pub(super) fn is_repeated(path: &JsonPath, catalog: &Catalog) -> bool {
    let mut is_repeated = is_in_contents(path, catalog);
    for schema in catalog.schemas().filter(|schema| is_message(schema)) {
        visit(schema, &schema.fields, &mut Vec::new(), &mut |keys, field| {
            let is_list = matches!(field.ty, TypeName::Array(_)) && schema.members(field).is_empty();
            is_repeated |= (keys.len() > 1 || is_list) && path.leads_to(keys.iter().map(|key| &**key));
        });
    }
    is_repeated
}

/// Whether a path is a single name that fields have in structs of different names.
pub(in crate::filter) fn is_ambiguous(path: &JsonPath, catalog: &Catalog) -> bool {
    let ([name], false) = (path.keys.as_slice(), path.is_from_root) else { return false };
    let mut parents = BTreeSet::new();
    for schema in catalog.schemas().filter(|schema| schema.kind != SchemaKind::Header) {
        visit(schema, &schema.fields, &mut Vec::new(), &mut |keys, _| {
            if let Some((last, outer)) = keys.split_last()
                && **last == **name
            {
                parents.insert(outer.last().cloned());
            }
        });
    }
    parents.len() > 1
}

/// Whether a path can lead to a field of `secrets.tsv`, or to a part of a record that is named like a secret.
pub(in crate::filter) fn may_hold_secret(path: &JsonPath, catalog: &Catalog) -> bool {
    let in_record = record::split_path(path).map_or_default(|(_, names)| names);
    if catalog.is_sensitive(in_record.join(".").as_bytes()) {
        return true;
    }
    // The fields of a payload have paths of their own, which follow that of the bytes that hold it.
    let is_bytes = |field: &SchemaField| matches!(field.ty, TypeName::Primitive(Primitive::Bytes | Primitive::Raw));
    let starts_payload = |at: &usize| {
        let outer = JsonPath::at_any_depth(path.keys.get(at - 1..*at).unwrap_or_default().to_vec());
        catalog.schemas().any(|schema| has_path(schema, &outer, is_bytes))
    };
    let last_keys = path.keys.len().saturating_sub(MAX_DEPTH).max(1)..path.keys.len();
    last_keys.filter(starts_payload).chain([0]).any(|at| {
        let inner = JsonPath::at_any_depth(path.keys.get(at..).unwrap_or_default().to_vec());
        catalog.schemas().any(|schema| leads_to_secret(schema, &inner))
    })
}

/// Whether a path is the end of that of a secret field in a schema.
fn leads_to_secret(schema: &Schema, path: &JsonPath) -> bool {
    Secret::fields_of(&schema.name).any(|secret| {
        let (mut fields, mut keys) = (schema.fields.as_slice(), Vec::new());
        for name in secret.split('.') {
            let Some(field) = fields.iter().find(|field| *field.name == *name) else { return false };
            keys.push(field.json.as_deref().map_or_else(|| json_name(name), str::to_owned));
            fields = schema.members(field);
        }
        path.leads_to(keys.iter().map(String::as_str))
    })
}

/// Whether a field can contain records or a payload.
fn holds_contents(field: &SchemaField) -> bool {
    matches!(field.ty, TypeName::Primitive(Primitive::Records | Primitive::Bytes | Primitive::Raw))
}

/// Whether a schema has a suitable field that `path` leads to.
fn has_path(schema: &Schema, path: &JsonPath, is_suitable: impl Fn(&SchemaField) -> bool) -> bool {
    // Making the paths of all fields takes long, and most schemas lack the name.
    if !path.keys.last().is_none_or(|key| may_have_key(schema, &schema.fields, key.trim_start_matches('_'), MAX_DEPTH))
    {
        return false;
    }
    let mut found = false;
    visit(schema, &schema.fields, &mut Vec::new(), &mut |keys, field| {
        found |= path.leads_to(keys.iter().map(|key| &**key)) && is_suitable(field);
    });
    found
}

/// Whether the name of a field starts with a key. Its name in JSON may lack an ending.
fn may_have_key(schema: &Schema, fields: &[SchemaField], key: &str, depth: usize) -> bool {
    fields.iter().any(|field| {
        let start = field.json.as_deref().unwrap_or(&field.name).get(..key.len());
        start.is_some_and(|start| start.eq_ignore_ascii_case(key))
            || depth > 1 && may_have_key(schema, schema.members(field), key, depth - 1)
    })
}

/// The names of all fields, as in JSON output.
pub(in crate::filter) fn all_keys(catalog: &Catalog) -> BTreeSet<String> {
    let mut all = BTreeSet::new();
    for schema in catalog.schemas().filter(|schema| schema.kind != SchemaKind::Header) {
        visit(schema, &schema.fields, &mut Vec::new(), &mut |keys, _| all.extend(keys.last().cloned()));
    }
    all
}

/// Maximum depth of nested fields.
const MAX_DEPTH: usize = 12;

/// Passes each field and its path to a function.
fn visit(
    schema: &Schema,
    fields: &[SchemaField],
    keys: &mut Vec<String>,
    found: &mut impl FnMut(&[String], &SchemaField),
) {
    for field in fields {
        // Records have absolute offsets and timestamps instead of deltas.
        let name = if field.hidden { field.name.strip_suffix("Delta") } else { None };
        if field.hidden && name.is_none() {
            continue;
        }
        keys.push(field.json.as_deref().map_or_else(|| json_name(name.unwrap_or(&field.name)), str::to_owned));
        found(keys, field);
        if keys.len() < MAX_DEPTH {
            visit(schema, schema.members(field), keys, found);
        }
        keys.pop();
    }
}

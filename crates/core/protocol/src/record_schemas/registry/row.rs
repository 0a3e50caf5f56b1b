//! The JSON objects of Confluent's REST API, which other registries and the `_schemas` topic share.

use std::fmt;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kafkascope_base::text::{display_text, one_line};
use serde_json::Value;
use uuid::Uuid;

use super::{LookupError, Payload, Reference, Registered, SchemaType};

/// A schema and the names that it has. Which names are present depends on the call and the server.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Row {
    /// May include a context.
    pub subject: Option<String>,
    /// Version of the subject.
    pub version: Option<i32>,
    /// Unique within the context.
    pub id: Option<u64>,
    /// The same in all contexts.
    pub guid: Option<[u8; 16]>,
    /// The version is soft-deleted.
    pub is_deleted: bool,
    /// With references as they were registered.
    schema: Result<Registered, String>,
}

impl Row {
    /// Reads an object with the key `schema`. Returns `None` for anything else.
    pub fn from_json(json: &Value) -> Option<Self> {
        let text = json.get("schema")?;
        let string = |key| json.get(key).and_then(Value::as_str);
        let md5 = || STANDARD.decode(string("md5")?).ok()?.try_into().ok();
        Some(Self {
            subject: string("subject").map(str::to_owned),
            version: number(json, "version"),
            id: number(json, "id"),
            guid: string("guid").and_then(guid).or_else(md5),
            is_deleted: json.get("deleted").and_then(Value::as_bool).unwrap_or(false),
            schema: schema(json, text),
        })
    }

    /// Whether the schema uses others.
    pub fn has_references(&self) -> bool {
        self.schema.as_ref().is_ok_and(|schema| !schema.references.is_empty())
    }

    /// Returns the schema. References without a context get that of the row's subject.
    pub fn into_schema(self) -> Result<Registered, LookupError> {
        let mut schema = self.schema.map_err(LookupError::Unusable)?;
        let context = Subject::parse(self.subject.as_deref().unwrap_or_default()).context;
        for reference in &mut schema.references {
            let target = Subject::parse(&reference.subject);
            let has_context = target.name.len() < reference.subject.len();
            reference.subject = if has_context { target } else { Subject { context, ..target } }.to_string();
        }
        Ok(schema)
    }
}

/// The schema in a file that holds a registry's answer, or that answer's `schema` as a JSON string.
/// `None` for other JSON.
pub(in crate::record_schemas) fn saved_schema(json: &Value, wanted: SchemaType) -> Result<Option<String>, String> {
    let is_answer = |json: &Value| json.get("type").is_none() && json.get("schema").is_some();
    let answer = match json {
        // No name of a type has these.
        Value::String(text) => return Ok(text.contains(['{', '[', '"']).then(|| text.clone())),
        Value::Array(rows) if rows.iter().any(is_answer) => {
            return Err("this is a list of a registry's schemas; use it with --registry".to_owned());
        }
        _ if is_answer(json) => json,
        _ if json.get("type").is_some() => return Ok(None),
        _ => {
            return ServerError::from_json(json).map_or(Ok(None), |ServerError { code, message }| {
                Err(format!("the file has an error of the registry instead of a schema: {message} (code {code})"))
            });
        }
    };
    let mut answer = answer.clone();
    // After `jq '.schema |= fromjson'`.
    if let Some(schema) = answer.get_mut("schema").filter(|schema| !schema.is_string()) {
        *schema = schema.to_string().into();
    }
    let Some(row) = Row::from_json(&answer) else { return Ok(None) };
    let Registered { ty, text, .. } = row.schema?;
    let (language, rule) = match ty {
        _ if ty == wanted => return Ok(Some(text)),
        SchemaType::Avro => ("an Avro schema", "avro:FILE"),
        SchemaType::Protobuf => ("a Protobuf schema", "protobuf:FILE"),
        SchemaType::Json => ("a JSON Schema", "json"),
    };
    Err(format!("this answer of a registry has {language}; use the format {rule}"))
}

/// A subject, split into context and name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Subject<'s> {
    /// Without the leading dot, so that the default context is empty.
    pub context: &'s str,
    /// The name within the context.
    pub name: &'s str,
}

impl<'s> Subject<'s> {
    /// Splits `:.context:name`. Any other text is a name in the default context.
    pub fn parse(text: &'s str) -> Self {
        let (context, name) = match text.strip_prefix(":.") {
            Some(rest) => rest.split_once(':').unwrap_or((rest, "")),
            None => ("", text),
        };
        Self { context, name }
    }
}

/// Omits the default context.
impl fmt::Display for Subject<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.context.is_empty() { f.write_str(self.name) } else { write!(f, ":.{}:{}", self.context, self.name) }
    }
}

/// The body of an error response.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct ServerError {
    /// An HTTP status, often with two more digits.
    pub code: u64,
    /// Shortened, and safe to print.
    pub message: String,
}

impl ServerError {
    /// Reads an object with the key `error_code`. Returns `None` for anything else.
    pub fn from_json(json: &Value) -> Option<Self> {
        let message = json.get("message").and_then(Value::as_str).unwrap_or_default();
        Some(Self { code: number(json, "error_code")?, message: one_line(&shortened(message, 200)) })
    }
}

fn schema(json: &Value, text: &Value) -> Result<Registered, String> {
    let ty = match json.get("schemaType") {
        None | Some(Value::Null) => SchemaType::Avro,
        Some(Value::String(name)) => match name.to_ascii_uppercase().as_str() {
            "AVRO" | "" => SchemaType::Avro,
            "PROTOBUF" => SchemaType::Protobuf,
            "JSON" => SchemaType::Json,
            _ => return Err(format!("unknown schema type {}", display_text(shortened(name, 40).as_bytes()))),
        },
        Some(_) => return Err("`schemaType` in the registry's entry isn't a string".to_owned()),
    };
    let text = text.as_str().ok_or("`schema` in the registry's entry isn't a string")?.to_owned();
    let references = match json.get("references") {
        None | Some(Value::Null) => Some(Vec::new()),
        Some(list) => list.as_array().and_then(|list| list.iter().map(reference).collect()),
    };
    let references = references.ok_or("a reference in the registry's entry has no name, subject or version")?;
    Ok(Registered { ty, text, references, payload: payload(json) })
}

/// Follows the rules that a serializer runs, unless its own settings override `disabled`.
fn payload(json: &Value) -> Payload {
    let has = |object: &Value, key: &str, text: &str| object.get(key).and_then(Value::as_str) == Some(text);
    let Some(rule_set) = json.get("ruleSet").filter(|rule_set| !has(rule_set, "enableAt", "NONE")) else {
        return Payload::Plain;
    };
    let mut payload = Payload::Plain;
    for rule in rule_set.get("encodingRules").and_then(Value::as_array).into_iter().flatten() {
        let is_disabled = rule.get("disabled") == Some(&Value::Bool(true));
        if is_disabled || has(rule, "mode", "READ") || has(rule, "kind", "CONDITION") {
            continue;
        }
        if has(rule, "type", "ENCRYPT_PAYLOAD") {
            return Payload::Encrypted;
        }
        payload = Payload::Transformed;
    }
    payload
}

fn reference(json: &Value) -> Option<Reference> {
    let string = |key| json.get(key).and_then(Value::as_str).map(str::to_owned);
    Some(Reference { name: string("name")?, subject: string("subject")?, version: number(json, "version")? })
}

/// Reads an integer, which may be quoted, or end in `.0` after a trip through a spreadsheet or data frame.
pub(in crate::record_schemas) fn number<T: TryFrom<i64>>(json: &Value, key: &str) -> Option<T> {
    let value = json.get(key)?;
    let text = value.as_str().map_or_else(|| value.as_number().map(ToString::to_string), |text| Some(text.into()))?;
    text.trim().trim_end_matches(".0").parse::<i64>().ok()?.try_into().ok()
}

fn guid(text: &str) -> Option<[u8; 16]> {
    Uuid::try_parse(text).ok().map(Uuid::into_bytes)
}

fn shortened(text: &str, length: usize) -> String {
    text.chars().take(length).chain(text.chars().nth(length).map(|_| '…')).collect()
}

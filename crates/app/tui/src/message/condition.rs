//! Filter conditions and columns for selected messages and fields.

use kafkascope_base::text::is_unsafe;
use kafkascope_inspect::decoded::DecodedMessage;
use kafkascope_inspect::node_path::field_path;
use kafkascope_protocol::dissect::{NodeKind, Scope, TopicId, Value, uuid_text, value_of};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Field, Type};
use kafkascope_query::filter::{entity_field, find_field, is_header_name, literal, pattern_of, quote};
use kafkascope_traffic::conversation::Message;

/// A field and its value, both as written in a filter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Condition {
    pub(crate) field: String,
    pub(crate) value: String,
}

impl Condition {
    fn new(field: &str, value: &dyn ToString) -> Self {
        Self { field: field.to_owned(), value: value.to_string() }
    }

    /// The filter for the messages that meet it, or for all others.
    pub(crate) fn filter(&self, is_excluded: bool) -> String {
        format!("{} {} {}", self.field, if is_excluded { "!=" } else { "==" }, self.value)
    }

    /// Conditions that a message meets, with the key of each in the menu.
    pub(crate) fn of_message(message: &Message<'_, '_>, catalog: &Catalog) -> Vec<(char, Self)> {
        let name = |key: ApiKey| catalog.api(key).map_or_else(|| key.0.to_string(), |api| api.name.clone());
        let mut conditions = Vec::new();
        conditions.extend(message.key().map(|key| ('a', Self::new("api", &name(key)))));
        let client_id = message.client_id().and_then(|id| id.get(false).ok());
        conditions.extend(client_id.map(|id| ('i', Self::new("client_id", &quote(&pattern_of(id))))));
        conditions.push(('c', Self::new("client", &message.client.ip())));
        conditions.push(('b', Self::new("broker", &message.broker)));
        conditions.push(('n', Self::new("connection", &message.connection.0)));
        conditions
    }

    /// Condition that matches a field's value.
    ///
    /// # Errors
    /// Why that isn't possible, as a sentence.
    pub(crate) fn of_node(message: &DecodedMessage<'_>, node: u32, catalog: &Catalog) -> Result<Self, String> {
        let no_value = || format!("{} has no value to filter by", message.name(node));
        if message.is_secret(node) {
            return Err(format!("{} is a secret", message.name(node)));
        }
        let path = field_path(message, node).ok_or_else(no_value)?;
        if message.tree.value_plan(node as usize).is_some() {
            if literal(&path) != path || path.contains(is_unsafe) {
                return Err(format!("the path of {} has characters that filters can't have", message.name(node)));
            }
            if let Some(label) = message.describer().label_of(node as usize) {
                return Ok(Self::new(&path, &literal(&label)));
            }
        }
        let Some(NodeKind::Value(member)) = message.kind(node) else { return Err(no_value()) };
        let (value, number) = match value_of(member.ty(), message.bytes(node)) {
            Some(Value::Int(number)) => (number.to_string(), Some(number)),
            Some(Value::Uint(number)) => (number.to_string(), None),
            Some(Value::Float(_)) => (message.describer().line(node as usize).value, None),
            Some(Value::NullStruct) if matches!(member.ty(), Type::Value(..)) => ("null".to_owned(), None),
            Some(Value::Bool(flag)) => (flag.to_string(), None),
            Some(Value::Uuid(id)) => (quote(&uuid_text(id)), None),
            Some(Value::String(Some(content)) | Value::Bytes(Some(content))) => (quote(&pattern_of(content)), None),
            _ => return Err(no_value()),
        };
        let field = field_of(message, node);
        let code = |number| {
            let codes = catalog.enumerations().get(member.enumeration()?)?;
            codes.code(number).map(|code| code.name.clone())
        };
        if let Some(error) = number.filter(|number| *number != 0 && field.is_some_and(|field| field.is_error_code)) {
            return Ok(Self::new("error", &code(error).unwrap_or(value)));
        }
        if path == "records.headers.value"
            && let Some(field) = header_field(message, node)
        {
            return Ok(Self::new(&field, &value));
        }
        // Messages that can name a topic in two ways leave one of them empty.
        let is_empty = matches!(message.value(node), Some(Value::String(Some([]))))
            || message.value(node) == Some(Value::Uuid(TopicId::default()));
        let api = code_of_api(number, catalog).filter(|_| path == "header.requestApiKey");
        Ok(Self::new(filter_name(&path, field.filter(|_| !is_empty)), &api.unwrap_or(value)))
    }
}

/// The filter field whose column has the value of a node. An array of structs stands for its length.
///
/// # Errors
/// Why there is none, as a sentence.
pub(crate) fn column_of(message: &DecodedMessage<'_>, node: u32) -> Result<String, String> {
    if message.is_secret(node) {
        return Err(format!("{} is a secret", message.name(node)));
    }
    let no_value = || format!("{} has no value for a column; select a field", message.name(node));
    let path = field_path(message, node).filter(|path| !path.contains(is_unsafe)).ok_or_else(no_value)?;
    let is_in_value = message.tree.value_plan(node as usize).is_some();
    match message.kind(node) {
        Some(NodeKind::Value(_) | NodeKind::Null(_)) if !is_in_value => {}
        Some(NodeKind::Scope(Scope::Array(..) | Scope::Payload(..))) => {
            return Ok(filter_name(&path, None).to_owned());
        }
        Some(NodeKind::Value(_) | NodeKind::Null(_)) => return Ok(path),
        _ if is_in_value && message.describer().label_of(node as usize).is_some() => return Ok(path),
        _ => return Err(no_value()),
    }
    Ok(match path.as_str() {
        "records.headers.value" => header_field(message, node).unwrap_or(path),
        // Filters have the sums of these and the bases of their batch.
        "records.offsetDelta" | "records.timestampDelta" => path.trim_end_matches("Delta").to_owned(),
        // The paths of lengths and unused fields would stand for others.
        _ if field_of(message, node).is_some_and(|field| field.hidden) => return Err(no_value()),
        _ => filter_name(&path, field_of(message, node).filter(|_| !path.starts_with("records."))).to_owned(),
    })
}

/// The field that a node is the value of, or an element of.
fn field_of<'p>(message: &DecodedMessage<'p>, node: u32) -> Option<&'p Field> {
    let own = |node| message.kind(node)?.member()?.field();
    own(node).or_else(|| own(message.parent(node)?))
}

/// What filters call the field at a path. With a `field`, it can be a name such as `topic`, which all APIs have.
fn filter_name<'n>(path: &'n str, field: Option<&Field>) -> &'n str {
    match path {
        "header.requestApiKey" => "api",
        "header.requestApiVersion" => "version",
        "header.correlationId" => "correlation_id",
        "header.clientId" => "client_id",
        _ => field.and_then(entity_field).unwrap_or_else(|| match path.strip_prefix("body.") {
            Some(inner) if find_field(inner).is_none() => inner,
            // Without the prefix, it would be another field.
            _ => path,
        }),
    }
}

/// The filter field for the header that has this value, if its name can be typed.
fn header_field(message: &DecodedMessage<'_>, value: u32) -> Option<String> {
    let mut members = message.tree.children(message.parent(value)? as usize).map(|member| member as u32);
    let key = members.find(|member| message.name(*member) == "key" && !message.is_secret(*member))?;
    let name = str::from_utf8(message.bytes(key)).ok()?;
    let field = format!("records.headers.{name}");
    (is_header_name(name) && literal(&field) == field && !name.contains(is_unsafe)).then_some(field)
}

fn code_of_api(key: Option<i64>, catalog: &Catalog) -> Option<String> {
    let key = ApiKey(i16::try_from(key?).ok()?);
    catalog.api(key).map(|api| api.name.clone())
}

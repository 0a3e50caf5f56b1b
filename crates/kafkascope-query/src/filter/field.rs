//! The fields that a filter can name.

use std::collections::BTreeSet;
use std::fmt;

use kafkascope_protocol::protocol::{
    self, Catalog, Meaning, Primitive, Schema, SchemaField, SchemaKind, TypeName, json_name,
};
use kafkascope_protocol::select::FieldPath;

use super::wireshark::{self, WiresharkField};

/// A property of messages.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Field {
    /// Any text of the message's line in `list`.
    Line,
    Index,
    Packet,
    Time,
    Size,
    Side,
    Api,
    Version,
    CorrelationId,
    Client,
    Broker,
    /// Client or broker.
    Address,
    Connection,
    ClientId,
    Cluster,
    Software,
    User,
    Tls,
    Replicated,
    Forwarded,
    Latency,
    Throttle,
    Queued,
    Waited,
    Delay,
    Transfer,
    RoundTrip,
    ProxyTime,
    Unanswered,
    Resent,
    Topic,
    Partition,
    Group,
    Member,
    Transaction,
    ProducerId,
    Acks,
    Codec,
    Records,
    RecordSize,
    RecordAge,
    Offset,
    Error,
    Fault,
    Gap,
    Guessed,
    Assumed,
    /// The value of a record's header with this name.
    Header(Box<str>),
    /// A field of the message itself, by the end of its JSON path.
    Path(FieldPath),
    Wireshark(&'static WiresharkField),
}

/// Type of a field's values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FieldType {
    /// True if present.
    Flag,
    Number,
    /// Bytes, with units such as `kB` and `MiB`.
    Size,
    /// Nanoseconds, with units such as `ms`.
    Duration,
    /// A point in time or a time of day.
    Time,
    Text,
    /// The name or id of a topic.
    Topic,
    /// `request` or `response`.
    Side,
    /// A name or key.
    Api,
    /// A code of an enumeration, by name or number.
    Code(&'static str),
    /// An IP address, network or port.
    Address,
    /// An integer in a message, which may be a code with a name.
    Integer,
    /// An integer in a message that is a time in milliseconds.
    Milliseconds,
    /// An integer in a message that counts milliseconds since 1970.
    Timestamp,
    /// Depends on the message.
    Any,
    /// In the key or value of a record: depends on its schema.
    Datum,
}

/// Where the value of a field comes from, which determines when it is known.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Source {
    /// The message without its body.
    Envelope,
    /// One of the client's first requests. Applies to all later messages of the connection.
    Connection,
    /// Both the request and its response.
    Exchange,
    /// The body. Fields of a request also apply to its response.
    Subject,
    /// The body of the message itself.
    Body,
}

/// A field with a name.
#[derive(Debug)]
pub struct FieldInfo {
    pub name: &'static str,
    pub field: Field,
    pub ty: FieldType,
    pub source: Source,
    pub about: &'static str,
}

const fn info(name: &'static str, field: Field, ty: FieldType, source: Source, about: &'static str) -> FieldInfo {
    FieldInfo { name, field, ty, source, about }
}

/// All fields with a name, in the order of docs/filter.md.
pub static FIELDS: &[FieldInfo] = {
    use Source::{Body, Connection, Envelope, Exchange, Subject};
    &[
        info("index", Field::Index, FieldType::Number, Envelope, "message number"),
        info("packet", Field::Packet, FieldType::Number, Envelope, "number of a packet that carried it"),
        info("time", Field::Time, FieldType::Time, Envelope, "when the last byte was captured"),
        info("size", Field::Size, FieldType::Size, Envelope, "size of the frame"),
        info("type", Field::Side, FieldType::Side, Envelope, "request or response"),
        info("api", Field::Api, FieldType::Api, Envelope, "API, by name or key"),
        info("version", Field::Version, FieldType::Number, Envelope, "API version"),
        info("correlation_id", Field::CorrelationId, FieldType::Number, Envelope, "correlation id"),
        info("client", Field::Client, FieldType::Address, Envelope, "client address"),
        info("broker", Field::Broker, FieldType::Address, Envelope, "broker address"),
        info("address", Field::Address, FieldType::Address, Envelope, "client or broker address"),
        info("connection", Field::Connection, FieldType::Number, Envelope, "connection number"),
        info("client_id", Field::ClientId, FieldType::Text, Envelope, "client id"),
        info("cluster", Field::Cluster, FieldType::Text, Envelope, "id of the broker's cluster"),
        info("software", Field::Software, FieldType::Text, Connection, "client library and version"),
        info("user", Field::User, FieldType::Text, Connection, "user that authenticated with SASL"),
        info("tls", Field::Tls, FieldType::Flag, Envelope, "decrypted with a key log"),
        info("replicated", Field::Replicated, FieldType::Flag, Envelope, "part of the replication between brokers"),
        info("forwarded", Field::Forwarded, FieldType::Flag, Envelope, "on the second leg of a proxy"),
        info("latency", Field::Latency, FieldType::Duration, Envelope, "time from request to response"),
        info("queued", Field::Queued, FieldType::Duration, Envelope, "part of it until the previous response"),
        info("waited", Field::Waited, FieldType::Duration, Envelope, "part of it spent waiting for data or members"),
        info("delay", Field::Delay, FieldType::Duration, Envelope, "the rest of the latency"),
        info("transfer", Field::Transfer, FieldType::Duration, Envelope, "first to last byte of request and response"),
        info("rtt", Field::RoundTrip, FieldType::Duration, Envelope, "TCP round trip to the broker"),
        info("proxy_time", Field::ProxyTime, FieldType::Duration, Envelope, "time spent in a proxy"),
        info("throttle", Field::Throttle, FieldType::Duration, Body, "time that the broker asks the client to pause"),
        info("unanswered", Field::Unanswered, FieldType::Flag, Exchange, "request without a response"),
        info("resent", Field::Resent, FieldType::Flag, Exchange, "request with batches that were sent before"),
        info("topic", Field::Topic, FieldType::Topic, Subject, "topic, by name or id"),
        info("partition", Field::Partition, FieldType::Number, Subject, "partition number"),
        info("group", Field::Group, FieldType::Text, Subject, "consumer, share or streams group"),
        info("member", Field::Member, FieldType::Text, Subject, "member id or static instance id"),
        info("transaction", Field::Transaction, FieldType::Text, Subject, "transactional id"),
        info("producer_id", Field::ProducerId, FieldType::Number, Subject, "producer id"),
        info("acks", Field::Acks, FieldType::Code("Acks"), Subject, "acknowledgements requested by the producer"),
        info("codec", Field::Codec, FieldType::Code("CompressionType"), Subject, "compression of batches"),
        info("records", Field::Records, FieldType::Number, Subject, "number of records"),
        info("records.size", Field::RecordSize, FieldType::Size, Body, "key, value and headers, uncompressed"),
        info("records.age", Field::RecordAge, FieldType::Duration, Body, "time from its timestamp to its message"),
        info("offset", Field::Offset, FieldType::Number, Subject, "offset in a partition"),
        info("error", Field::Error, FieldType::Code("ErrorCode"), Body, "error code other than 0"),
        info("fault", Field::Fault, FieldType::Flag, Body, "invalid bytes"),
        info("gap", Field::Gap, FieldType::Flag, Envelope, "bytes in or just before it are missing from the capture"),
        info("guessed", Field::Guessed, FieldType::Flag, Envelope, "message start or API was guessed"),
        info("assumed", Field::Assumed, FieldType::Flag, Envelope, "unknown version, decoded as the newest known one"),
    ]
};

/// Other names of fields.
static ALIASES: &str = include_str!("../../data/filter-aliases.tsv");

/// Finds a field by its name or an alias, ignoring case. For a field of Wireshark, it is the closest of ours.
pub fn find(name: &str) -> Option<&'static FieldInfo> {
    if let Some(field) = wireshark::find(name) {
        return FIELDS.iter().find(|info| Some(&info.field) == field.own.as_ref());
    }
    let name = aliases().find(|(alias, _)| alias.eq_ignore_ascii_case(name)).map_or(name, |(_, name)| name);
    FIELDS.iter().find(|info| info.name.eq_ignore_ascii_case(name))
}

fn aliases() -> impl Iterator<Item = (&'static str, &'static str)> {
    ALIASES.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.split_once('\t'))
}

/// Returns the name of the filter field for a message field that names a topic, group, transaction or producer.
pub fn entity_field(field: &protocol::Field) -> Option<&'static str> {
    match field.meaning? {
        Meaning::Topic | Meaning::TopicId => Some("topic"),
        Meaning::Group => Some("group"),
        Meaning::Transaction => Some("transaction"),
        Meaning::Producer => Some("producer_id"),
        _ => None,
    }
}

/// Whether `records.headers.NAME` is about the header with this name, not about the keys or values of all headers.
pub fn is_header_name(name: &str) -> bool {
    !["", "key", "value"].iter().any(|own| name.eq_ignore_ascii_case(own))
}

impl Field {
    /// Whether it can be in records or payloads.
    pub fn is_in_contents(&self, catalog: &Catalog) -> bool {
        match self {
            Self::Path(path) => is_in_contents(path, catalog),
            Self::Wireshark(field) => field.is_in_records(),
            field => matches!(field, Self::Header(_) | Self::RecordSize | Self::RecordAge),
        }
    }

    /// Itself, or what stands in for a field of Wireshark.
    pub fn own(&self) -> &Self {
        if let Self::Wireshark(WiresharkField { own: Some(own), .. }) = self { own } else { self }
    }

    pub fn source(&self) -> Source {
        if let Self::Wireshark(field) = self {
            return field.source();
        }
        FIELDS.iter().find(|info| info.field == *self).map_or(Source::Body, |info| info.source)
    }
}

impl fmt::Display for Field {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Path(path) => f.write_str(&path.keys.join(".")),
            Self::Wireshark(field) => f.write_str(field.name),
            Self::Header(name) => write!(f, "records.headers.{name}"),
            _ => f.write_str(FIELDS.iter().find(|info| info.field == *self).map_or("text", |info| info.name)),
        }
    }
}

fn is_message(schema: &Schema) -> bool {
    matches!(schema.kind, SchemaKind::Request | SchemaKind::Response)
}

/// The keys of the APIs whose requests or responses have records.
pub(super) fn apis_with_records(catalog: &Catalog) -> impl Iterator<Item = i16> {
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

/// Whether any message has a field whose JSON path ends with this path.
pub fn is_known(path: &FieldPath, catalog: &Catalog) -> bool {
    let mut messages = catalog.schemas().filter(|schema| is_message(schema));
    messages.any(|schema| has_path(schema, path, |_| true)) || is_in_contents(path, catalog)
}

/// The type of the fields that a path can stand for.
pub(super) fn type_of(path: &FieldPath, catalog: &Catalog) -> FieldType {
    use Primitive::{Int8, Int16, Int32, Int64, Uint16};
    if super::datum::split(path).is_some() {
        return FieldType::Datum;
    }
    // Paths can continue in payloads, so only the last key is compared.
    let Some(key) = path.keys.last() else { return FieldType::Any };
    let last = FieldPath { keys: vec![key.clone()], ..FieldPath::default() };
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

/// Whether such a field can be in records or payloads.
fn is_in_contents(path: &FieldPath, catalog: &Catalog) -> bool {
    let is_in_data = |path: &FieldPath| {
        let mut schemas = catalog.schemas().filter(|schema| !is_message(schema) && schema.kind != SchemaKind::Header);
        schemas.any(|schema| has_path(schema, path, |_| true))
    };
    // The beginning of the path can be in a message, and the rest in its records.
    let is_split = |at: usize| {
        let (outer, inner) = path.keys.split_at(at);
        let [outer, inner] = [outer, inner].map(|keys| FieldPath { keys: keys.to_vec(), ..FieldPath::default() });
        is_in_data(&inner) && catalog.schemas().any(|schema| has_path(schema, &outer, holds_contents))
    };
    super::datum::split(path).is_some()
        || path.keys.len() <= MAX_DEPTH && (is_in_data(path) || (1..path.keys.len()).any(is_split))
}

/// Whether a field can contain records or a payload.
fn holds_contents(field: &SchemaField) -> bool {
    matches!(field.ty, TypeName::Primitive(Primitive::Records | Primitive::Bytes | Primitive::Raw))
}

/// Whether a schema has a suitable field whose path ends with `path`.
fn has_path(schema: &Schema, path: &FieldPath, is_suitable: impl Fn(&SchemaField) -> bool) -> bool {
    let mut found = false;
    visit(schema, &schema.fields, &mut Vec::new(), &mut |keys, field| {
        found |= path.is_end_of(keys.iter().map(|key| &**key)) && is_suitable(field);
    });
    found
}

/// The names of all fields, as in JSON output.
pub(super) fn all_keys(catalog: &Catalog) -> BTreeSet<String> {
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
        let name = field.name.strip_suffix("Delta").filter(|_| field.hidden);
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

#[cfg(test)]
mod tests;

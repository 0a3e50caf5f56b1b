//! The columns of each table.

use clap::ValueEnum;
use kafkascope_document::{Cell, CellRef, ColumnType};
use kafkascope_protocol::dissect::DecodedValue;
use kafkascope_protocol::protocol::{Catalog, Side};
use kafkascope_protocol::values::Tally;
use kafkascope_query::history::History;
use kafkascope_query::names::code_name;
use kafkascope_query::records::{Batch, Decoded, Record};
use kafkascope_render::fields::FieldRow;
use kafkascope_render::json;
use kafkascope_traffic::conversation::{AnsweredRequest, Message, MessageKind};

use super::message::References;

/// The tables for `export --table`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Table {
    /// One row per message
    Messages,
    /// One row per request and its response
    Exchanges,
    /// One row per record batch
    Batches,
    /// One row per record
    Records,
    /// One row per field, with its byte range
    Fields,
}

/// A column.
pub(crate) struct Column {
    pub(crate) name: &'static str,
    pub(crate) ty: ColumnType,
    /// In the table of exchanges: which message has the value. By default the request, or the response without one.
    pub(crate) side: Option<Side>,
    varies: Varies,
    get: Getter,
}

/// How often a column's value can change.
#[derive(Clone, Copy)]
enum Varies {
    ByBatch,
    ByRow,
    /// It is the same for all [plain](Record::is_plain) records.
    UnlessPlain,
}

pub(super) type Getter = for<'r> fn(&Row<'r, '_>) -> CellRef<'r>;

/// What a row is made of.
pub(crate) struct Row<'r, 'p> {
    pub(super) message: &'r Message<'r, 'p>,
    pub(super) catalog: &'p Catalog,
    pub(super) client_id: Option<&'r str>,
    /// Name of the capture.
    pub(super) source: Option<&'r str>,
    pub(super) connection: &'r Addresses,
    pub(super) references: &'r References,
    /// The message as JSON, and its body.
    pub(super) json: &'r [u8],
    pub(super) body: Option<&'r str>,
    /// Number of faults.
    pub(super) faults: u64,
    pub(super) history: Option<&'r History>,
    pub(super) batch: &'r Batch,
    pub(super) record: &'r Record,
    pub(super) leaf: &'r FieldRow<'r>,
    /// Counters for the record's problems, incremented if the row is printed.
    pub(crate) tallies: &'r [&'r Tally],
    /// The last row was another record of the same batch, and both or neither are plain. Or it was another field of
    /// the same message.
    pub(super) continues_last: bool,
    pub(super) is_plain: bool,
    pub(super) table: Table,
    /// The values of the columns that the user has added.
    pub(super) fields: &'r [Cell],
}

impl<'r> Row<'r, '_> {
    /// The values of all columns. In the table of exchanges, those that come from the other message are null.
    #[inline]
    pub(crate) fn cells(&self) -> impl Iterator<Item = CellRef<'r>> {
        let get = |column: &Column| {
            if self.table.takes(column.side, self.message) { (column.get)(self) } else { CellRef::Null }
        };
        self.table.columns().iter().map(get).chain(self.fields.iter().map(Into::into))
    }

    /// The value of one column.
    #[inline]
    pub(super) fn cell(&self, number: usize) -> CellRef<'r> {
        let columns = self.table.columns();
        match columns.get(number) {
            Some(column) if self.table.takes(column.side, self.message) => (column.get)(self),
            Some(_) => CellRef::Null,
            None => self.fields.get(number - columns.len()).map_or(CellRef::Null, Into::into),
        }
    }

    /// The function that reads a column, if its value can change in rows that continue this one.
    #[inline]
    pub(super) fn varying(&self, column: usize) -> Option<Getter> {
        let column = self.table.columns().get(column)?;
        let is_varying = match column.varies {
            Varies::ByBatch => false,
            Varies::ByRow => true,
            Varies::UnlessPlain => !self.is_plain,
        };
        is_varying.then_some(column.get)
    }
}

/// The addresses of a connection as text.
pub(super) struct Addresses {
    client_ip: String,
    broker_ip: String,
    /// Unlike the number of the connection, this is the same in other captures.
    both: String,
}

impl Addresses {
    pub(super) fn of(message: &Message<'_, '_>) -> Self {
        let (client, broker) = (message.client, message.broker);
        Self {
            client_ip: client.ip().to_string(),
            broker_ip: broker.ip().to_string(),
            both: format!("{client}-{broker}"),
        }
    }
}

const fn column(name: &'static str, ty: ColumnType, get: Getter) -> Column {
    Column { name, ty, side: None, varies: Varies::ByBatch, get }
}

const fn of(side: Side, name: &'static str, ty: ColumnType, get: Getter) -> Column {
    Column { side: Some(side), ..column(name, ty, get) }
}

const fn varying(name: &'static str, ty: ColumnType, get: Getter) -> Column {
    Column { varies: Varies::ByRow, ..column(name, ty, get) }
}

const fn unless_plain(name: &'static str, ty: ColumnType, get: Getter) -> Column {
    Column { varies: Varies::UnlessPlain, ..column(name, ty, get) }
}

const SOURCE: Column = column("source", ColumnType::Text, |row| CellRef::text(row.source));
const MESSAGE: Column = column("message", ColumnType::Int, |row| CellRef::count(row.message.index));
const CONNECTION: Column = column("connection", ColumnType::Text, |row| text(&row.connection.both));
const TIME: Column = column("time", ColumnType::Time, |row| CellRef::time(row.message.time));
const API: Column = column("api", ColumnType::Text, |row| match (row.message.kind, row.message.key()) {
    (MessageKind::SaslToken, _) => text("SaslToken"),
    (_, key) => key.and_then(|key| row.catalog.api(key)).map_or(CellRef::Null, |api| text(&api.name)),
});
const API_KEY: Column = column("api_key", ColumnType::Int, |row| CellRef::int(row.message.key().map(|key| key.0)));
const API_VERSION: Column = column("api_version", ColumnType::Int, |row| CellRef::int(row.message.version()));
const CORRELATION_ID: Column = column("correlation_id", ColumnType::Int, |row| CellRef::int(row.message.correlation()));
const CLIENT_ID: Column = column("client_id", ColumnType::Text, |row| CellRef::text(row.client_id));
const CLIENT_IP: Column = column("client_ip", ColumnType::Text, |row| text(&row.connection.client_ip));
const CLIENT_PORT: Column =
    column("client_port", ColumnType::Int, |row| CellRef::Int(row.message.client.port().into()));
const BROKER_IP: Column = column("broker_ip", ColumnType::Text, |row| text(&row.connection.broker_ip));
const BROKER_PORT: Column =
    column("broker_port", ColumnType::Int, |row| CellRef::Int(row.message.broker.port().into()));
const TOPICS: Column = column("topics", ColumnType::Texts, |row| CellRef::Texts(&row.references.topics));
const TOPIC: Column = column("topic", ColumnType::Text, |row| CellRef::text(row.batch.topic.as_deref()));
const PARTITION: Column = column("partition", ColumnType::Int, |row| CellRef::int(row.batch.partition));
const CODEC: Column =
    column("codec", ColumnType::Text, |row| CellRef::text(row.batch.info.map(|info| info.codec().name())));
const PRODUCER_ID: Column = column("producer_id", ColumnType::Int, |row| CellRef::int(row.batch.producer_id));

fn size<'r>(row: &Row<'r, '_>) -> CellRef<'r> {
    CellRef::count(row.message.size())
}

fn time<'r>(row: &Row<'r, '_>, get: fn(&AnsweredRequest) -> Option<i64>) -> CellRef<'r> {
    row.message.request.as_ref().and_then(get).map_or(CellRef::Null, milliseconds)
}

const LATENCY: Column = of(Side::Response, "latency_ms", ColumnType::Float, |row| time(row, AnsweredRequest::latency));
const QUEUED: Column = of(Side::Response, "queued_ms", ColumnType::Float, |row| time(row, AnsweredRequest::queued));
const WAITED: Column = of(Side::Response, "waited_ms", ColumnType::Float, |row| time(row, AnsweredRequest::waited));
const DELAY: Column = of(Side::Response, "delay_ms", ColumnType::Float, |row| time(row, AnsweredRequest::delay));
const TRANSFER: Column =
    of(Side::Response, "transfer_ms", ColumnType::Float, |row| time(row, AnsweredRequest::transfer));
const RTT: Column = of(Side::Response, "rtt_ms", ColumnType::Float, |row| time(row, AnsweredRequest::round_trip));
const FORWARDED: Column = column("forwarded", ColumnType::Flag, |row| CellRef::Flag(row.message.is_forwarded()));
const PROXY_TIME: Column = of(Side::Response, "proxy_time_ms", ColumnType::Float, |row| {
    row.message.proxy_time().map_or(CellRef::Null, milliseconds)
});
const ABORTED: Column = column("aborted", ColumnType::Flag, |row| CellRef::flag(row.batch.history.is_aborted));

fn code<'r>(row: &Row<'r, '_>, enumeration: &str, code: Option<i64>) -> CellRef<'r> {
    CellRef::text(code.map(|code| code_name(row.catalog, enumeration, code)))
}

fn milliseconds(nanoseconds: i64) -> CellRef<'static> {
    // Exact for up to 104 days.
    #[allow(clippy::cast_precision_loss)]
    CellRef::Float(nanoseconds as f64 / 1e6)
}

fn error<'r>(row: &Row<'r, '_>) -> CellRef<'r> {
    CellRef::text(row.references.error.as_deref())
}

fn body<'r>(row: &Row<'r, '_>) -> CellRef<'r> {
    CellRef::text(row.body)
}

fn faults<'r>(row: &Row<'r, '_>) -> CellRef<'r> {
    CellRef::count(row.faults)
}

fn text(text: &str) -> CellRef<'_> {
    CellRef::Text(text.into())
}

/// A key or value as JSON. A part of one is left out, because queries would take it for the whole.
fn decoded(decoded: &Decoded) -> CellRef<'_> {
    match decoded.whole() {
        None => CellRef::Null,
        Some(DecodedValue::Json(json)) => text(json),
        Some(DecodedValue::Text(text)) => {
            let mut quoted = Vec::new();
            json::string(&mut quoted, text);
            CellRef::text(String::from_utf8(quoted).ok())
        }
    }
}

fn readable(decoded: &Decoded) -> CellRef<'_> {
    CellRef::text(decoded.readable.as_ref().filter(|_| !decoded.is_partial))
}

static MESSAGES: &[Column] = &[
    SOURCE,
    MESSAGE,
    CONNECTION,
    TIME,
    column("time_ns", ColumnType::Int, |row| CellRef::Int(row.message.time.nanoseconds())),
    column("type", ColumnType::Text, |row| text(row.message.side().as_str())),
    API,
    API_KEY,
    API_VERSION,
    CORRELATION_ID,
    CLIENT_ID,
    CLIENT_IP,
    CLIENT_PORT,
    BROKER_IP,
    BROKER_PORT,
    column("size", ColumnType::Int, size),
    LATENCY,
    column("request", ColumnType::Int, |row| {
        row.message.request.map_or(CellRef::Null, |request| CellRef::count(request.request))
    }),
    column("error", ColumnType::Text, error),
    TOPICS,
    column("gap", ColumnType::Int, |row| CellRef::count(row.message.missing)),
    column("guessed", ColumnType::Flag, |row| CellRef::Flag(row.message.inferred)),
    column("faults", ColumnType::Int, faults),
    column("body", ColumnType::Text, body),
    QUEUED,
    WAITED,
    DELAY,
    TRANSFER,
    RTT,
    FORWARDED,
    PROXY_TIME,
];

static EXCHANGES: &[Column] = &[
    SOURCE,
    of(Side::Request, "request", ColumnType::Int, |row| CellRef::count(row.message.index)),
    of(Side::Response, "response", ColumnType::Int, |row| CellRef::count(row.message.index)),
    CONNECTION,
    TIME,
    of(Side::Response, "response_time", ColumnType::Time, |row| CellRef::time(row.message.time)),
    API,
    API_KEY,
    API_VERSION,
    CORRELATION_ID,
    CLIENT_ID,
    CLIENT_IP,
    CLIENT_PORT,
    BROKER_IP,
    BROKER_PORT,
    of(Side::Request, "request_size", ColumnType::Int, size),
    of(Side::Response, "response_size", ColumnType::Int, size),
    LATENCY,
    WAITED,
    of(Side::Response, "error", ColumnType::Text, error),
    TOPICS,
    of(Side::Request, "request_faults", ColumnType::Int, faults),
    of(Side::Response, "response_faults", ColumnType::Int, faults),
    of(Side::Request, "request_body", ColumnType::Text, body),
    of(Side::Response, "response_body", ColumnType::Text, body),
    // These two are in neither message.
    column("outcome", ColumnType::Text, |_| CellRef::Null),
    column("resends", ColumnType::Int, |_| CellRef::Null),
    QUEUED,
    DELAY,
    TRANSFER,
    RTT,
    FORWARDED,
    PROXY_TIME,
];

static BATCHES: &[Column] = &[
    SOURCE,
    MESSAGE,
    CONNECTION,
    TIME,
    column("type", ColumnType::Text, |row| text(row.message.side().as_str())),
    TOPIC,
    PARTITION,
    column("base_offset", ColumnType::Int, |row| CellRef::int(row.batch.base_offset)),
    column("records", ColumnType::Int, |row| CellRef::count(row.batch.records)),
    column("size", ColumnType::Int, |row| CellRef::count(row.batch.size)),
    column("format", ColumnType::Int, |row| CellRef::int(row.batch.info.map(|info| info.magic))),
    CODEC,
    column("max_timestamp", ColumnType::Time, |row| {
        row.batch.info.map_or(CellRef::Null, |info| CellRef::timestamp(info.max_timestamp))
    }),
    PRODUCER_ID,
    column("producer_epoch", ColumnType::Int, |row| CellRef::int(row.batch.producer_epoch)),
    column("base_sequence", ColumnType::Int, |row| CellRef::int(row.batch.base_sequence)),
    column("transactional", ColumnType::Flag, |row| {
        row.batch.info.map_or(CellRef::Null, |info| CellRef::Flag(info.is_transactional()))
    }),
    column("control", ColumnType::Flag, |row| {
        row.batch.info.map_or(CellRef::Null, |info| CellRef::Flag(info.is_control()))
    }),
    column("crc_valid", ColumnType::Flag, |row| {
        row.batch.info.map_or(CellRef::Null, |info| CellRef::Flag(info.crc_valid))
    }),
    column("faults", ColumnType::Int, |row| CellRef::count(row.batch.faults)),
    ABORTED,
    FORWARDED,
];

static RECORDS: &[Column] = &[
    SOURCE,
    MESSAGE,
    CONNECTION,
    TIME,
    column("type", ColumnType::Text, |row| text(row.message.side().as_str())),
    TOPIC,
    PARTITION,
    varying("offset", ColumnType::Int, |row| CellRef::int(row.record.offset)),
    varying("timestamp", ColumnType::Time, |row| CellRef::timestamp(row.record.timestamp)),
    PRODUCER_ID,
    CODEC,
    varying("key", ColumnType::Text, |row| CellRef::text(row.record.key.as_text())),
    varying("value", ColumnType::Text, |row| CellRef::text(row.record.value.as_text())),
    varying("key_bytes", ColumnType::Bytes, |row| CellRef::bytes(row.record.key.as_binary())),
    varying("value_bytes", ColumnType::Bytes, |row| CellRef::bytes(row.record.value.as_binary())),
    varying("headers", ColumnType::Headers, |row| CellRef::Headers(&row.record.headers)),
    unless_plain("faults", ColumnType::Int, |row| CellRef::count(row.record.faults)),
    unless_plain("control", ColumnType::Text, |row| code(row, "ControlRecordType", row.record.control.map(Into::into))),
    ABORTED,
    column("action", ColumnType::Text, |row| CellRef::text(row.history.map(|history| history.role.name()))),
    CLIENT_ID,
    column("error", ColumnType::Text, |row| code(row, "ErrorCode", row.batch.history.error)),
    column("resends", ColumnType::Int, |row| {
        row.history.and_then(|history| history.resends).map_or(CellRef::Null, CellRef::count)
    }),
    column("end_to_end_ms", ColumnType::Float, |row| {
        row.batch.history.produced.map_or(CellRef::Null, |time| milliseconds(row.message.time.since(time)))
    }),
    unless_plain("key_decoded", ColumnType::Text, |row| decoded(&row.record.key_decoded)),
    unless_plain("value_decoded", ColumnType::Text, |row| decoded(&row.record.value_decoded)),
    unless_plain("key_schema", ColumnType::Text, |row| CellRef::text(row.record.key_decoded.schema.as_ref())),
    unless_plain("value_schema", ColumnType::Text, |row| CellRef::text(row.record.value_decoded.schema.as_ref())),
    unless_plain("key_note", ColumnType::Text, |row| CellRef::text(row.record.key_decoded.note.as_ref())),
    unless_plain("value_note", ColumnType::Text, |row| CellRef::text(row.record.value_decoded.note.as_ref())),
    unless_plain("key_readable", ColumnType::Text, |row| readable(&row.record.key_decoded)),
    unless_plain("value_readable", ColumnType::Text, |row| readable(&row.record.value_decoded)),
    FORWARDED,
];

/// A message has hundreds of these rows, so they repeat as little of it as possible.
static FIELDS: &[Column] = &[
    MESSAGE,
    API,
    varying("path", ColumnType::Text, |row| text(row.leaf.path)),
    varying("type", ColumnType::Text, |row| text(row.leaf.ty)),
    varying("buffer", ColumnType::Int, |row| CellRef::Int(row.leaf.buffer.into())),
    varying("offset", ColumnType::Int, |row| CellRef::Int(row.leaf.offset.into())),
    varying("length", ColumnType::Int, |row| CellRef::Int(row.leaf.length.into())),
    varying("hex", ColumnType::Text, |row| CellRef::text(row.leaf.hex)),
    varying("value", ColumnType::Text, |row| CellRef::text(row.leaf.value)),
    varying("label", ColumnType::Text, |row| CellRef::text(row.leaf.label)),
];

impl Table {
    /// Whether its rows are parts of messages.
    pub(super) fn splits_messages(self) -> bool {
        self.has_records() || self == Self::Fields
    }

    /// Whether its rows are batches or records.
    pub fn has_records(self) -> bool {
        matches!(self, Self::Batches | Self::Records)
    }

    /// Whether a column with this [`Column::side`] has a value from a message.
    #[inline]
    pub(super) fn takes(self, side: Option<Side>, message: &Message<'_, '_>) -> bool {
        self != Self::Exchanges || side.is_none_or(|side| side == message.side())
    }

    pub(crate) fn columns(self) -> &'static [Column] {
        match self {
            Self::Messages => MESSAGES,
            Self::Exchanges => EXCHANGES,
            Self::Batches => BATCHES,
            Self::Records => RECORDS,
            Self::Fields => FIELDS,
        }
    }
}

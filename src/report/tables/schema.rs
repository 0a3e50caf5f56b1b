//! The columns of each table.

use std::sync::Arc;

use clap::ValueEnum;
use kafkascope_analysis::history::History;
use kafkascope_analysis::names::code_name;
use kafkascope_analysis::records::{Batch, Decoded, Record};
use kafkascope_analysis::sheet::{Cell, ColumnType};
use kafkascope_protocol::dissect::DecodedValue;
use kafkascope_protocol::protocol::{Catalog, Side};
use kafkascope_protocol::render::json;
use kafkascope_traffic::conversation::{AnsweredRequest, Message, MessageKind};

use super::message::References;

/// The tables for `export --table`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Table {
    /// One row per message
    Messages,
    /// One row per request and its response
    Exchanges,
    /// One row per record batch
    Batches,
    /// One row per record
    Records,
}

/// A column.
pub(crate) struct Column {
    pub(crate) name: &'static str,
    pub(crate) ty: ColumnType,
    /// In the table of exchanges: which message has the value. By default the request, or the response without one.
    pub(crate) side: Option<Side>,
    pub(super) get: fn(&Row<'_, '_>) -> Cell,
}

/// What a row is made of.
pub(crate) struct Row<'r, 'p> {
    pub(super) message: &'r Message<'r, 'p>,
    pub(super) catalog: &'p Catalog,
    pub(super) show_secrets: bool,
    /// Name of the capture.
    pub(super) source: Option<&'r Arc<str>>,
    /// Client and broker.
    pub(super) connection: &'r Arc<str>,
    pub(super) references: &'r References,
    /// The body as JSON.
    pub(super) body: Option<&'r str>,
    /// Number of faults.
    pub(super) faults: u64,
    pub(super) history: Option<&'r History>,
    pub(super) batch: &'r Batch,
    pub(super) record: &'r Record,
}

const fn column(name: &'static str, ty: ColumnType, get: fn(&Row<'_, '_>) -> Cell) -> Column {
    Column { name, ty, side: None, get }
}

const fn of(side: Side, name: &'static str, ty: ColumnType, get: fn(&Row<'_, '_>) -> Cell) -> Column {
    Column { name, ty, side: Some(side), get }
}

const SOURCE: Column = column("source", ColumnType::Text, |row| row.source.cloned().map_or(Cell::Null, Cell::Text));
const MESSAGE: Column = column("message", ColumnType::Int, |row| Cell::count(row.message.index));
const CONNECTION: Column = column("connection", ColumnType::Text, |row| Cell::Text(Arc::clone(row.connection)));
const TIME: Column = column("time", ColumnType::Time, |row| Cell::time(row.message.time));
const API: Column = column("api", ColumnType::Text, |row| match (row.message.kind, row.message.key()) {
    (MessageKind::SaslToken, _) => Cell::text("SaslToken"),
    (_, key) => key.and_then(|key| row.catalog.api(key)).map_or(Cell::Null, |api| Cell::text(&api.name)),
});
const API_KEY: Column = column("api_key", ColumnType::Int, |row| Cell::int(row.message.key().map(|key| key.0)));
const API_VERSION: Column = column("api_version", ColumnType::Int, |row| Cell::int(row.message.version()));
const CORRELATION_ID: Column = column("correlation_id", ColumnType::Int, |row| Cell::int(row.message.correlation()));
const CLIENT_ID: Column = column("client_id", ColumnType::Text, |row| {
    row.message.client_id().map_or(Cell::Null, |id| Cell::text(&id.text(row.show_secrets)))
});
const CLIENT_IP: Column = column("client_ip", ColumnType::Text, |row| Cell::text(&row.message.client.ip().to_string()));
const CLIENT_PORT: Column = column("client_port", ColumnType::Int, |row| Cell::Int(row.message.client.port().into()));
const BROKER_IP: Column = column("broker_ip", ColumnType::Text, |row| Cell::text(&row.message.broker.ip().to_string()));
const BROKER_PORT: Column = column("broker_port", ColumnType::Int, |row| Cell::Int(row.message.broker.port().into()));
const TOPICS: Column = column("topics", ColumnType::Texts, |row| Cell::Texts(row.references.topics()));
const TOPIC: Column = column("topic", ColumnType::Text, |row| row.batch.topic.clone().map_or(Cell::Null, Cell::Text));
const PARTITION: Column = column("partition", ColumnType::Int, |row| Cell::int(row.batch.partition));
const CODEC: Column =
    column("codec", ColumnType::Text, |row| row.batch.info.map_or(Cell::Null, |info| Cell::text(info.codec().name())));
const PRODUCER_ID: Column = column("producer_id", ColumnType::Int, |row| Cell::int(row.batch.producer_id));

fn size(row: &Row<'_, '_>) -> Cell {
    Cell::count(row.message.size())
}

fn time(row: &Row<'_, '_>, get: fn(&AnsweredRequest) -> Option<i64>) -> Cell {
    row.message.request.as_ref().and_then(get).map_or(Cell::Null, milliseconds)
}

const LATENCY: Column = of(Side::Response, "latency_ms", ColumnType::Float, |row| time(row, AnsweredRequest::latency));
const QUEUED: Column = of(Side::Response, "queued_ms", ColumnType::Float, |row| time(row, AnsweredRequest::queued));
const WAITED: Column = of(Side::Response, "waited_ms", ColumnType::Float, |row| time(row, AnsweredRequest::waited));
const DELAY: Column = of(Side::Response, "delay_ms", ColumnType::Float, |row| time(row, AnsweredRequest::delay));
const TRANSFER: Column =
    of(Side::Response, "transfer_ms", ColumnType::Float, |row| time(row, AnsweredRequest::transfer));
const RTT: Column = of(Side::Response, "rtt_ms", ColumnType::Float, |row| time(row, AnsweredRequest::round_trip));
const ABORTED: Column =
    column("aborted", ColumnType::Flag, |row| row.batch.history.is_aborted.map_or(Cell::Null, Cell::Flag));

fn code(row: &Row<'_, '_>, enumeration: &str, code: Option<i64>) -> Cell {
    code.map_or(Cell::Null, |code| Cell::text(&code_name(row.catalog, enumeration, code)))
}

fn milliseconds(nanoseconds: i64) -> Cell {
    // Exact for up to 104 days.
    #[allow(clippy::cast_precision_loss)]
    Cell::Float(nanoseconds as f64 / 1e6)
}

fn error(row: &Row<'_, '_>) -> Cell {
    row.references.error.clone().map_or(Cell::Null, Cell::Text)
}

fn body(row: &Row<'_, '_>) -> Cell {
    row.body.map_or(Cell::Null, Cell::text)
}

fn faults(row: &Row<'_, '_>) -> Cell {
    Cell::count(row.faults)
}

fn text(text: Option<&String>) -> Cell {
    text.map_or(Cell::Null, |text| Cell::text(text))
}

/// A key or value as JSON. A part of one is left out, because queries would take it for the whole.
fn decoded(decoded: &Decoded) -> Cell {
    match decoded.whole() {
        None => Cell::Null,
        Some(DecodedValue::Json(text)) => Cell::text(text),
        Some(DecodedValue::Text(text)) => {
            let mut quoted = Vec::new();
            json::string(&mut quoted, text);
            Cell::text(&String::from_utf8_lossy(&quoted))
        }
    }
}

static MESSAGES: &[Column] = &[
    SOURCE,
    MESSAGE,
    CONNECTION,
    TIME,
    column("time_ns", ColumnType::Int, |row| Cell::Int(row.message.time.nanoseconds())),
    column("type", ColumnType::Text, |row| Cell::text(row.message.side().as_str())),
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
        row.message.request.map_or(Cell::Null, |request| Cell::count(request.request))
    }),
    column("error", ColumnType::Text, error),
    TOPICS,
    column("gap", ColumnType::Int, |row| Cell::count(row.message.missing)),
    column("guessed", ColumnType::Flag, |row| Cell::Flag(row.message.inferred)),
    column("faults", ColumnType::Int, faults),
    column("body", ColumnType::Text, body),
    QUEUED,
    WAITED,
    DELAY,
    TRANSFER,
    RTT,
];

static EXCHANGES: &[Column] = &[
    SOURCE,
    of(Side::Request, "request", ColumnType::Int, |row| Cell::count(row.message.index)),
    of(Side::Response, "response", ColumnType::Int, |row| Cell::count(row.message.index)),
    CONNECTION,
    TIME,
    of(Side::Response, "response_time", ColumnType::Time, |row| Cell::time(row.message.time)),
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
    column("outcome", ColumnType::Text, |_| Cell::Null),
    column("resends", ColumnType::Int, |_| Cell::Null),
    QUEUED,
    DELAY,
    TRANSFER,
    RTT,
];

static BATCHES: &[Column] = &[
    SOURCE,
    MESSAGE,
    CONNECTION,
    TIME,
    column("type", ColumnType::Text, |row| Cell::text(row.message.side().as_str())),
    TOPIC,
    PARTITION,
    column("base_offset", ColumnType::Int, |row| Cell::int(row.batch.base_offset)),
    column("records", ColumnType::Int, |row| Cell::count(row.batch.records)),
    column("size", ColumnType::Int, |row| Cell::count(row.batch.size)),
    column("format", ColumnType::Int, |row| Cell::int(row.batch.info.map(|info| info.magic))),
    CODEC,
    column("max_timestamp", ColumnType::Time, |row| {
        row.batch.info.map_or(Cell::Null, |info| Cell::timestamp(info.max_timestamp))
    }),
    PRODUCER_ID,
    column("producer_epoch", ColumnType::Int, |row| Cell::int(row.batch.producer_epoch)),
    column("base_sequence", ColumnType::Int, |row| Cell::int(row.batch.base_sequence)),
    column("transactional", ColumnType::Flag, |row| {
        row.batch.info.map_or(Cell::Null, |info| Cell::Flag(info.is_transactional()))
    }),
    column("control", ColumnType::Flag, |row| row.batch.info.map_or(Cell::Null, |info| Cell::Flag(info.is_control()))),
    column("crc_valid", ColumnType::Flag, |row| row.batch.info.map_or(Cell::Null, |info| Cell::Flag(info.crc_valid))),
    column("faults", ColumnType::Int, |row| Cell::count(row.batch.faults)),
    ABORTED,
];

static RECORDS: &[Column] = &[
    SOURCE,
    MESSAGE,
    CONNECTION,
    TIME,
    column("type", ColumnType::Text, |row| Cell::text(row.message.side().as_str())),
    TOPIC,
    PARTITION,
    column("offset", ColumnType::Int, |row| Cell::int(row.record.offset)),
    column("timestamp", ColumnType::Time, |row| Cell::timestamp(row.record.timestamp)),
    PRODUCER_ID,
    CODEC,
    column("key", ColumnType::Text, |row| row.record.key.text()),
    column("value", ColumnType::Text, |row| row.record.value.text()),
    column("key_bytes", ColumnType::Bytes, |row| row.record.key.bytes()),
    column("value_bytes", ColumnType::Bytes, |row| row.record.value.bytes()),
    column("headers", ColumnType::Headers, |row| Cell::Headers(row.record.headers.clone())),
    column("faults", ColumnType::Int, |row| Cell::count(row.record.faults)),
    column("control", ColumnType::Text, |row| code(row, "ControlRecordType", row.record.control.map(Into::into))),
    ABORTED,
    column("action", ColumnType::Text, |row| row.history.map_or(Cell::Null, |history| Cell::text(history.role.name()))),
    CLIENT_ID,
    column("error", ColumnType::Text, |row| code(row, "ErrorCode", row.batch.history.error)),
    column("resends", ColumnType::Int, |row| {
        row.history.and_then(|history| history.resends).map_or(Cell::Null, Cell::count)
    }),
    column("end_to_end_ms", ColumnType::Float, |row| {
        row.batch.history.produced.map_or(Cell::Null, |time| milliseconds(row.message.time.since(time)))
    }),
    column("key_decoded", ColumnType::Text, |row| decoded(&row.record.key_decoded)),
    column("value_decoded", ColumnType::Text, |row| decoded(&row.record.value_decoded)),
    column("key_schema", ColumnType::Text, |row| text(row.record.key_decoded.schema.as_ref())),
    column("value_schema", ColumnType::Text, |row| text(row.record.value_decoded.schema.as_ref())),
    column("key_note", ColumnType::Text, |row| text(row.record.key_decoded.note.as_ref())),
    column("value_note", ColumnType::Text, |row| text(row.record.value_decoded.note.as_ref())),
];

impl Table {
    /// Whether its rows are parts of messages.
    pub(crate) fn has_records(self) -> bool {
        matches!(self, Self::Batches | Self::Records)
    }

    pub(crate) fn columns(self) -> &'static [Column] {
        match self {
            Self::Messages => MESSAGES,
            Self::Exchanges => EXCHANGES,
            Self::Batches => BATCHES,
            Self::Records => RECORDS,
        }
    }
}

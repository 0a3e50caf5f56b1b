//! The columns that each table has by default. Most are fields of filters, and only named here.

use clap::ValueEnum;
use kafkascope_document::{CellRef, ColumnType, Contents};
use kafkascope_protocol::dissect::Cut;
use kafkascope_protocol::dissect::DecodedValue;
use kafkascope_protocol::dissect::uuid_text;
use kafkascope_protocol::protocol::Side;
use kafkascope_query::filter::find_field;
use kafkascope_query::names::code_name;
use kafkascope_query::records::Decoded;
use kafkascope_render::json;

use super::TableFormat;
use super::column::{Column, Getter, Source, Varies};
use super::row::{Row, milliseconds};
use crate::escape::is_changed_in_cell;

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

/// The declaration of a column.
struct Spec {
    name: &'static str,
    side: Option<Side>,
    value: SpecValue,
}

enum SpecValue {
    /// The field with this name.
    Field(&'static str),
    /// A value that only tables have.
    Own(ColumnType, Source),
}

const fn field(name: &'static str) -> Spec {
    Spec { name, side: None, value: SpecValue::Field(name) }
}

const fn spec(name: &'static str, ty: ColumnType, source: Source) -> Spec {
    Spec { name, side: None, value: SpecValue::Own(ty, source) }
}

const fn column(name: &'static str, ty: ColumnType, get: Getter) -> Spec {
    spec(name, ty, Source::Own(Varies::ByBatch, get))
}

const fn varying(name: &'static str, ty: ColumnType, get: Getter) -> Spec {
    spec(name, ty, Source::Own(Varies::ByRow, get))
}

const fn unless_plain(name: &'static str, ty: ColumnType, get: Getter) -> Spec {
    spec(name, ty, Source::Own(Varies::UnlessPlain, get))
}

impl Spec {
    /// The column of an exchange that has the value of one of its messages.
    const fn of(self, side: Side, name: &'static str) -> Self {
        Self { name, side: Some(side), value: self.value }
    }

    fn resolve(&self) -> Option<Column> {
        let column = match self.value {
            SpecValue::Field(name) => {
                find_field(name).and_then(|info| Column::of_envelope(self.name, &info.field, info.ty))?
            }
            SpecValue::Own(ty, source) => Column { name: self.name.to_owned(), ty, side: None, source },
        };
        Some(Column { side: self.side, ..column })
    }
}

const SOURCE: Spec = column("source", ColumnType::Text, |row| CellRef::text(row.source));
const CONNECTION: Spec = column("connection", ColumnType::Text, |row| text(&row.connection.both));
const ERROR: Spec =
    spec("error", ColumnType::Text, Source::Decoded(|row| CellRef::text(row.references.error.as_deref())));
const TOPICS: Spec = spec("topics", ColumnType::Texts, Source::Decoded(|row| CellRef::Texts(&row.references.topics)));
const FAULTS: Spec = spec("faults", ColumnType::Int, Source::Decoded(|row| CellRef::count(row.faults)));
const BODY: Spec = spec("body", ColumnType::Text, Source::Decoded(|row| CellRef::text(row.body)));
const TOPIC: Spec = column("topic", ColumnType::Text, |row| CellRef::text(row.batch.topic.as_deref()));
const TOPIC_ID: Spec = column("topic_id", ColumnType::Text, topic_id);
const PARTITION: Spec = column("partition", ColumnType::Int, |row| CellRef::int(row.batch.partition));
const CODEC: Spec =
    column("codec", ColumnType::Text, |row| CellRef::text(row.batch.info.map(|info| info.codec().name())));
const PRODUCER_ID: Spec = column("producer_id", ColumnType::Int, |row| CellRef::int(row.batch.producer_id));
const ABORTED: Spec = column("aborted", ColumnType::Flag, |row| CellRef::flag(row.batch.history.is_aborted));

fn code<'r>(row: &Row<'r, '_>, enumeration: &str, code: Option<i64>) -> CellRef<'r> {
    CellRef::text(code.map(|code| code_name(row.decoding.catalog, enumeration, code)))
}

fn topic_id<'r>(row: &Row<'r, '_>) -> CellRef<'r> {
    row.batch.topic_id_in(row.message).map_or(CellRef::Null, |id| CellRef::Text(uuid_text(id).into()))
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

static MESSAGES: &[Spec] = &[
    SOURCE,
    field("message"),
    CONNECTION,
    field("time"),
    field("time_ns"),
    field("type"),
    field("api"),
    field("api_key"),
    field("api_version"),
    field("correlation_id"),
    field("client_id"),
    field("client_ip"),
    field("client_port"),
    field("broker_ip"),
    field("broker_port"),
    field("size"),
    field("latency_ms"),
    field("request"),
    ERROR,
    TOPICS,
    column("gap", ColumnType::Int, |row| CellRef::count(row.message.missing)),
    field("guessed"),
    FAULTS,
    BODY,
    field("queued_ms"),
    field("waited_ms"),
    field("delay_ms"),
    field("transfer_ms"),
    field("rtt_ms"),
    field("forwarded"),
    field("proxy_time_ms"),
    column("cut_by", ColumnType::Text, |row| CellRef::text(row.message.cut().map(Cut::name))),
];

static EXCHANGES: &[Spec] = &[
    SOURCE,
    field("index").of(Side::Request, "request"),
    field("index").of(Side::Response, "response"),
    CONNECTION,
    field("time"),
    field("time").of(Side::Response, "response_time"),
    field("api"),
    field("api_key"),
    field("api_version"),
    field("correlation_id"),
    field("client_id"),
    field("client_ip"),
    field("client_port"),
    field("broker_ip"),
    field("broker_port"),
    field("size").of(Side::Request, "request_size"),
    field("size").of(Side::Response, "response_size"),
    field("latency_ms"),
    field("waited_ms"),
    ERROR.of(Side::Response, "error"),
    TOPICS,
    FAULTS.of(Side::Request, "request_faults"),
    FAULTS.of(Side::Response, "response_faults"),
    BODY.of(Side::Request, "request_body"),
    BODY.of(Side::Response, "response_body"),
    spec("outcome", ColumnType::Text, Source::Outcome),
    spec("resends", ColumnType::Int, Source::Resends),
    field("queued_ms"),
    field("delay_ms"),
    field("transfer_ms"),
    field("rtt_ms"),
    field("forwarded"),
    field("proxy_time_ms"),
];

static BATCHES: &[Spec] = &[
    SOURCE,
    field("message"),
    CONNECTION,
    field("time"),
    field("type"),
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
    field("forwarded"),
    TOPIC_ID,
    column("uncompressed_size", ColumnType::Int, |row| {
        row.batch.uncompressed_size().map_or(CellRef::Null, CellRef::count)
    }),
];

static RECORDS: &[Spec] = &[
    SOURCE,
    field("message"),
    CONNECTION,
    field("time"),
    field("type"),
    TOPIC,
    PARTITION,
    varying("offset", ColumnType::Int, |row| CellRef::int(row.record.offset)),
    varying("timestamp", ColumnType::Time, |row| CellRef::timestamp(row.record.timestamp)),
    PRODUCER_ID,
    CODEC,
    varying("key", ColumnType::Text, |row| CellRef::text(row.record.key.as_text())),
    varying("value", ColumnType::Text, |row| CellRef::text(row.record.value.as_text())),
    varying("key_bytes", ColumnType::Bytes, |row| exact_bytes(row, &row.record.key)),
    varying("value_bytes", ColumnType::Bytes, |row| exact_bytes(row, &row.record.value)),
    varying("headers", ColumnType::Headers, |row| CellRef::Headers(&row.record.headers)),
    unless_plain("faults", ColumnType::Int, |row| CellRef::count(row.record.faults)),
    unless_plain("control", ColumnType::Text, |row| code(row, "ControlRecordType", row.record.control.map(Into::into))),
    ABORTED,
    column("action", ColumnType::Text, |row| CellRef::text(row.history.map(|history| history.role.name()))),
    field("client_id"),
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
    field("forwarded"),
    // A fault may have kept the value from being read.
    varying("tombstone", ColumnType::Flag, |row| {
        CellRef::flag((row.record.faults == 0).then_some(matches!(row.record.value, Contents::Null)))
    }),
    TOPIC_ID,
];

/// A message has hundreds of these rows, so they repeat as little of it as possible.
static FIELDS: &[Spec] = &[
    field("message"),
    field("api"),
    varying("path", ColumnType::Text, |row| text(row.leaf.path)),
    varying("type", ColumnType::Text, |row| text(row.leaf.ty)),
    varying("buffer", ColumnType::Int, |row| CellRef::Int(row.leaf.buffer.into())),
    varying("offset", ColumnType::Int, |row| CellRef::Int(row.leaf.offset.into())),
    varying("length", ColumnType::Int, |row| CellRef::Int(row.leaf.length.into())),
    varying("hex", ColumnType::Text, |row| CellRef::text(row.leaf.hex)),
    varying("value", ColumnType::Text, |row| CellRef::text(row.leaf.value)),
    varying("label", ColumnType::Text, |row| CellRef::text(row.leaf.label)),
];

/// The bytes of a key or value, unless its column of text has it exactly.
fn exact_bytes<'r>(row: &Row<'r, '_>, contents: &'r Contents) -> CellRef<'r> {
    if row.layout.format == TableFormat::Csv
        && let Some(text) = contents.as_text()
        && is_changed_in_cell(text)
    {
        return CellRef::Bytes(text.as_bytes());
    }
    CellRef::bytes(contents.as_binary())
}

impl Table {
    /// Whether its rows are parts of messages.
    pub(super) fn splits_messages(self) -> bool {
        self.has_records() || self == Self::Fields
    }

    /// Whether its rows are batches or records.
    pub fn has_records(self) -> bool {
        matches!(self, Self::Batches | Self::Records)
    }

    /// Its name on the command line.
    pub fn name(self) -> String {
        self.to_possible_value().map(|value| value.get_name().to_owned()).unwrap_or_default()
    }

    /// The names of its columns that are fields of filters.
    pub fn fields(self) -> impl Iterator<Item = &'static str> {
        let is_field = |spec: &&Spec| matches!(spec.value, SpecValue::Field(name) if name == spec.name);
        self.specs().iter().filter(is_field).map(|spec| spec.name)
    }

    /// The columns that it has unless others are chosen.
    pub(super) fn columns(self) -> Vec<Column> {
        self.specs().iter().filter_map(Spec::resolve).collect()
    }

    fn specs(self) -> &'static [Spec] {
        match self {
            Self::Messages => MESSAGES,
            Self::Exchanges => EXCHANGES,
            Self::Batches => BATCHES,
            Self::Records => RECORDS,
            Self::Fields => FIELDS,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_named_field_is_in_the_envelope() {
        for spec in Table::value_variants().iter().flat_map(|table| table.specs()) {
            assert!(spec.resolve().is_some(), "{}", spec.name);
        }
    }
}

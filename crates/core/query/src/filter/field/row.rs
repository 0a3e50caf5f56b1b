//! The kinds of rows, and the getters of the fields that have one value in each batch, record or field.

use std::borrow::Cow;

use kafkascope_protocol::dissect::{DecodedValue, uuid_text};
use kafkascope_render::fields::FieldRow;
use kafkascope_render::json;
use kafkascope_traffic::conversation::Message;

use crate::batch::history::History;
use crate::batch::{Batch, Decoded, Record};
use crate::cell::{CellRef, Contents};
use crate::fetch_groups;
use crate::filter::record::RecordHead;

/// What a command prints a line for. It decides what the name of a field means.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RowKind {
    Messages,
    Exchanges,
    Batches,
    Records,
    /// The leaves of a message's tree.
    Fields,
}

impl RowKind {
    pub const ALL: [Self; 5] = [Self::Messages, Self::Exchanges, Self::Batches, Self::Records, Self::Fields];

    /// The name of its table.
    pub fn name(self) -> &'static str {
        match self {
            Self::Messages => "messages",
            Self::Exchanges => "exchanges",
            Self::Batches => "batches",
            Self::Records => "records",
            Self::Fields => "fields",
        }
    }

    /// Whether its rows are batches or records.
    pub fn has_records(self) -> bool {
        matches!(self, Self::Batches | Self::Records)
    }

    /// The kinds whose fields its rows can name. Of two fields with one name, that of the earlier kind is meant.
    pub(super) fn visible(self) -> &'static [Self] {
        match self {
            Self::Messages => &[Self::Messages, Self::Exchanges],
            Self::Exchanges => &[Self::Exchanges, Self::Messages],
            Self::Batches => &[Self::Batches, Self::Messages, Self::Records, Self::Exchanges],
            Self::Records => &[Self::Records, Self::Messages, Self::Batches, Self::Exchanges],
            Self::Fields => &[Self::Fields, Self::Messages, Self::Exchanges],
        }
    }
}

/// What the values of a row are read from. The parts that its kind lacks are empty.
#[derive(Clone, Copy)]
pub struct RowData<'r, 'p> {
    pub message: &'r Message<'r, 'p>,
    pub history: Option<&'r History>,
    pub batch: &'r Batch,
    pub record: &'r Record,
    pub leaf: &'r FieldRow<'r>,
    /// Whether the output changes a text. If so, the columns of bytes have the exact one.
    pub is_changed: fn(&str) -> bool,
}

/// The parts of a [`RowData`] that a row lacks.
#[derive(Debug, Default)]
pub struct EmptyRow {
    batch: Batch,
    record: Record,
    leaf: FieldRow<'static>,
}

impl EmptyRow {
    /// A row that has only its message so far.
    pub fn of<'r, 'p>(&'r self, message: &'r Message<'r, 'p>, history: Option<&'r History>) -> RowData<'r, 'p> {
        RowData { message, history, batch: &self.batch, record: &self.record, leaf: &self.leaf, is_changed: |_| false }
    }
}

/// Reads the value that a row has in a column. A code is its number.
pub type ReadCell = for<'r> fn(&RowData<'r, '_>) -> CellRef<'r>;

/// Reads the one value that a batch, a record or a leaf has.
#[derive(Debug, Clone, Copy)]
pub struct RowGetter {
    pub varies: Varies,
    pub get: ReadCell,
}

/// How often a value can change. Tables only format it again if it may have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Varies {
    ByBatch,
    ByRow,
    /// It is the same for all [plain](Record::is_plain) records.
    UnlessPlain,
}

pub(super) const fn by_batch(get: ReadCell) -> RowGetter {
    RowGetter { varies: Varies::ByBatch, get }
}

pub(super) const fn by_row(get: ReadCell) -> RowGetter {
    RowGetter { varies: Varies::ByRow, get }
}

pub(super) const fn unless_plain(get: ReadCell) -> RowGetter {
    RowGetter { varies: Varies::UnlessPlain, get }
}

pub(super) fn topic_id<'r>(row: &RowData<'r, '_>) -> CellRef<'r> {
    CellRef::text(row.batch.topic_id_in(row.message).map(uuid_text))
}

pub(super) fn group<'r>(row: &RowData<'r, '_>) -> CellRef<'r> {
    let group = fetch_groups::of_batch(row.message, row.history, row.batch);
    group.map_or(CellRef::Null, |group| CellRef::Text(String::from_utf8_lossy(group)))
}

pub(super) fn end_to_end<'r>(row: &RowData<'r, '_>) -> CellRef<'r> {
    let Some(produced) = row.batch.history.produced else { return CellRef::Null };
    CellRef::milliseconds(row.message.time.since(produced))
}

pub(super) fn age<'r>(row: &RowData<'r, '_>) -> CellRef<'r> {
    let head = RecordHead { offset: 0, timestamp: row.record.timestamp, captured: row.message.time };
    match head.age() {
        None | Some(RecordHead::AGE_OUT_OF_RANGE) => CellRef::Null,
        Some(age) => CellRef::milliseconds(age),
    }
}

pub(super) fn is_tombstone<'r>(row: &RowData<'r, '_>) -> CellRef<'r> {
    // A fault may have kept the value from being read.
    if row.record.faults > 0 {
        return CellRef::Null;
    }
    CellRef::Flag(matches!(row.record.value, Contents::Null))
}

/// The bytes of a key or value, unless its column of text has it exactly.
pub(super) fn exact_bytes<'r>(row: &RowData<'r, '_>, contents: &'r Contents) -> CellRef<'r> {
    match contents.as_text() {
        Some(text) if (row.is_changed)(text) => CellRef::Bytes(text.as_bytes()),
        _ => CellRef::bytes(contents.as_binary()),
    }
}

/// A key or value as JSON. A part of one is left out, because queries would take it for the whole.
pub(super) fn decoded(decoded: &Decoded) -> CellRef<'_> {
    match decoded.whole() {
        None => CellRef::Null,
        Some(DecodedValue::Json(json)) => CellRef::Text(Cow::Borrowed(json)),
        Some(DecodedValue::Text(text)) => {
            let mut quoted = Vec::new();
            json::string(&mut quoted, text);
            CellRef::text(String::from_utf8(quoted).ok())
        }
    }
}

pub(super) fn readable(decoded: &Decoded) -> CellRef<'_> {
    if decoded.is_partial { CellRef::Null } else { CellRef::text(decoded.readable.as_ref()) }
}

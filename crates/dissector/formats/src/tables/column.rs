//! A column of a table, and where its values come from.

use kafkascope_document::ColumnType;
use kafkascope_protocol::protocol::Side;
use kafkascope_protocol::values::framing::RecordPart;
use kafkascope_query::filter::{
    EnvelopeGetter, ExchangeGetter, Extent, Field, FieldInfo, FieldType, Getter, ReadCell, RowGetter, RowKind, Varies,
    WholeGetter, WholeValue,
};
use kafkascope_traffic::conversation::Message;

use super::Table;

#[derive(Debug, Clone)]
pub(crate) struct Column {
    pub(super) name: String,
    pub(super) ty: ColumnType,
    /// In the table of exchanges: which message has the value. By default the request, or else the response.
    pub(super) side: Option<Side>,
    pub(crate) source: Source,
    /// Set if it has the text of a record's key or value.
    pub(super) part: Option<RecordPart>,
}

#[derive(Debug, Clone, Copy)]
pub(crate) enum Source {
    /// A field that is known without decoding the body.
    Envelope(EnvelopeGetter, FieldType),
    /// A field of the batch, the record or the leaf.
    Row(RowGetter),
    /// Like [`Source::Row`], for a code of this enumeration. It is written by its name.
    Code(RowGetter, &'static str),
    Whole(WholeGetter),
    Exchange(ExchangeGetter),
    /// The field `connection` as its two addresses. Unlike its number, they are the same in other captures.
    Ends,
    /// The first value of the field `error`.
    FirstError,
    /// The values of the field `topic`, as a list.
    Topics,
    /// The value at this position in [`Row::added`].
    Added(usize),
    /// The part of a record at this position in [`TableLayout::in_records`](super::TableLayout).
    InRecord(usize),
}

impl Column {
    pub(super) fn new(name: &str, ty: ColumnType, source: Source) -> Self {
        Self { name: name.to_owned(), ty, side: None, source, part: None }
    }

    /// A column that a table has by default.
    pub(super) fn usual(name: &str, info: &FieldInfo, table: Table) -> Option<Self> {
        let (ty, source) = match info.field {
            Field::Connection => (ColumnType::Text, Source::Ends),
            Field::Error if !table.has_records() => (ColumnType::Text, Source::FirstError),
            Field::Topic if !table.has_records() => (ColumnType::Texts, Source::Topics),
            _ => return Self::of_field(name, &info.field, info.ty, table),
        };
        let side = if table == Table::Exchanges { info.only_in } else { None };
        Some(Self { side, ..Self::new(name, ty, source) })
    }

    /// `None` unless the field has a getter for its one value in each row of the table.
    pub(super) fn of_field(name: &str, field: &Field, ty: FieldType, table: Table) -> Option<Self> {
        let source = match (field.getter(), field.in_row(), ty) {
            (_, Some(getter), FieldType::Code(codes)) if table.is_row_of(field) => Source::Code(getter, codes),
            (_, Some(getter), _) if table.is_row_of(field) => Source::Row(getter),
            (Getter::Envelope(EnvelopeGetter::Packets | EnvelopeGetter::BothAddresses), ..) => return None,
            (Getter::Envelope(getter), ..) => Source::Envelope(getter, ty),
            (Getter::Whole(getter), ..) if !table.splits_messages() => Source::Whole(getter),
            (Getter::Exchange(getter), ..) if table == Table::Exchanges => Source::Exchange(getter),
            _ => return None,
        };
        let part = match field {
            Field::Key => Some(RecordPart::Key),
            Field::Value => Some(RecordPart::Value),
            _ => None,
        };
        Some(Self { part, ..Self::new(name, column_type(ty), source) })
    }

    /// Whether its value is taken from the JSON of the message, or depends on the faults that are found by writing that.
    pub(super) fn needs_body(&self) -> bool {
        match self.source {
            Source::Whole(getter) => getter.value != WholeValue::Hex,
            source => matches!(source, Source::FirstError | Source::Topics),
        }
    }

    /// Whether a message gives it a value.
    #[inline]
    pub(super) fn takes(&self, message: &Message<'_, '_>) -> bool {
        self.side.is_none_or(|side| side == message.side())
    }

    /// The function that reads its value, if it has one of its own.
    pub(super) fn getter(&self) -> Option<ReadCell> {
        if let Source::Row(getter) = self.source { Some(getter.get) } else { None }
    }

    /// Whether its value can change in rows that continue one whose record is or isn't plain.
    #[inline]
    pub(super) fn varies(&self, is_plain: bool) -> bool {
        match self.source {
            Source::Row(getter) | Source::Code(getter, _) => match getter.varies {
                Varies::ByBatch => false,
                Varies::ByRow => true,
                Varies::UnlessPlain => !is_plain,
            },
            Source::InRecord(_) => true,
            _ => false,
        }
    }
}

impl Table {
    /// Whether the value that a field has [in a row](Field::in_row) is that of the rows of this table.
    fn is_row_of(self, field: &Field) -> bool {
        match field.extent() {
            Extent::Row(RowKind::Fields) => self == Self::Fields,
            Extent::Row(RowKind::Records) | Extent::Record => self == Self::Records,
            _ => self.has_records(),
        }
    }
}

/// The type of a column with one value of a field.
pub(super) fn column_type(ty: FieldType) -> ColumnType {
    match ty {
        FieldType::Flag => ColumnType::Flag,
        FieldType::Number
        | FieldType::Count
        | FieldType::Size
        | FieldType::ApiKey
        | FieldType::Port
        | FieldType::EpochNanoseconds => ColumnType::Int,
        FieldType::Duration | FieldType::DurationInMilliseconds => ColumnType::Float,
        FieldType::Time | FieldType::Timestamp => ColumnType::Time,
        FieldType::Bytes => ColumnType::Bytes,
        FieldType::Headers => ColumnType::Headers,
        // Integers in messages may be codes, which have names.
        FieldType::Text
        | FieldType::Topic
        | FieldType::Side
        | FieldType::Api
        | FieldType::Code(_)
        | FieldType::Address
        | FieldType::Host
        | FieldType::Integer
        | FieldType::Milliseconds
        | FieldType::Any
        | FieldType::Datum => ColumnType::Text,
    }
}

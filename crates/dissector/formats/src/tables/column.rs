//! A column of a table, and where its values come from.

use kafkascope_document::{CellRef, ColumnType};
use kafkascope_protocol::protocol::Side;
use kafkascope_query::filter::{self, EnvelopeGetter, ExchangeFacts, Field, FieldType};
use kafkascope_traffic::conversation::Message;

use super::row::Row;

#[derive(Debug, Clone)]
pub(crate) struct Column {
    pub(super) name: String,
    pub(super) ty: ColumnType,
    /// In the table of exchanges: which message has the value. By default the request, or else the response.
    pub(super) side: Option<Side>,
    pub(crate) source: Source,
}

#[derive(Debug, Clone, Copy)]
pub(crate) enum Source {
    /// A field that is known without decoding the body.
    Envelope(EnvelopeGetter, FieldType),
    /// A value that only tables have.
    Own(Varies, Getter),
    /// Like [`Source::Own`], but the whole message has to be decoded for it.
    Decoded(Getter),
    /// The value at this position in [`Row::added`].
    Added(usize),
    /// The part of a record at this position in [`TableLayout::in_records`](super::TableLayout).
    InRecord(usize),
    /// A field that is a property of exchanges.
    Exchange(fn(ExchangeFacts) -> bool),
    /// What became of a request. Neither of the messages has that.
    Outcome,
    /// The request that has sent the same batch before.
    Resends,
}

/// How often a column's value can change.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Varies {
    ByBatch,
    ByRow,
    /// It is the same for all [plain](kafkascope_query::records::Record::is_plain) records.
    UnlessPlain,
}

pub(crate) type Getter = for<'r> fn(&Row<'r, '_>) -> CellRef<'r>;

impl Column {
    /// `None` unless the field has one value in the envelope.
    pub(super) fn of_envelope(name: &str, field: &Field, ty: FieldType) -> Option<Self> {
        match field.getter() {
            filter::Getter::Envelope(EnvelopeGetter::Packets | EnvelopeGetter::BothAddresses) => None,
            filter::Getter::Envelope(getter) => Some(Self {
                name: name.to_owned(),
                ty: column_type(ty),
                side: None,
                source: Source::Envelope(getter, ty),
            }),
            _ => None,
        }
    }

    /// Whether a message gives it a value.
    #[inline]
    pub(super) fn takes(&self, message: &Message<'_, '_>) -> bool {
        self.side.is_none_or(|side| side == message.side())
    }

    /// The function that reads its value, if it has one of its own.
    pub(super) fn getter(&self) -> Option<Getter> {
        if let Source::Own(_, get) = self.source { Some(get) } else { None }
    }

    /// Whether its value can change in rows that continue one whose record is or isn't plain.
    #[inline]
    pub(super) fn varies(&self, is_plain: bool) -> bool {
        match self.source {
            Source::Own(Varies::ByRow, _) | Source::InRecord(_) => true,
            Source::Own(Varies::UnlessPlain, _) => !is_plain,
            _ => false,
        }
    }
}

/// The type of a column with one value of a field.
pub(super) fn column_type(ty: FieldType) -> ColumnType {
    match ty {
        FieldType::Flag => ColumnType::Flag,
        FieldType::Number | FieldType::Size | FieldType::ApiKey | FieldType::Port | FieldType::EpochNanoseconds => {
            ColumnType::Int
        }
        FieldType::Duration | FieldType::DurationInMilliseconds => ColumnType::Float,
        FieldType::Time => ColumnType::Time,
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
        | FieldType::Timestamp
        | FieldType::Any
        | FieldType::Datum => ColumnType::Text,
    }
}

//! What a row is made of, and the value of each column in it.

use std::net::IpAddr;

use kafkascope_document::CellRef;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_protocol::values::Tally;
use kafkascope_protocol::values::framing::RecordPart;
use kafkascope_query::filter::{EnvelopeValue, RowData, WholeValue};
use kafkascope_query::names::code_name;
use kafkascope_query::records::Record;
use kafkascope_traffic::conversation::Message;

use super::TableLayout;
use super::added::AddedValue;
use super::column::{Column, Source};
use super::message::References;
use crate::rows;

pub(crate) struct Row<'r, 'p> {
    pub(super) layout: &'r TableLayout,
    pub(super) data: RowData<'r, 'p>,
    pub(super) decoding: &'r DecodeOptions<'p>,
    pub(super) connection: &'r Addresses,
    pub(super) references: &'r References,
    /// The message as JSON, and its body.
    pub(super) json: &'r [u8],
    pub(super) body: Option<&'r str>,
    /// Number of faults.
    pub(super) faults: u64,
    /// Counters for the record's problems, incremented if the row is printed.
    pub(crate) tallies: &'r [&'r Tally],
    /// The last row was another record of the same batch, and both or neither are plain. Or it was another field of
    /// the same message.
    pub(super) continues_last: bool,
    pub(super) is_plain: bool,
    /// It is about a topic whose name is inferred.
    pub(super) has_inferred_topic: bool,
    /// The values of [`TableLayout::added`].
    pub(super) added: &'r [AddedValue],
}

impl<'r> Row<'r, '_> {
    /// The values of all columns. In the table of exchanges, those that come from the other message are null.
    #[inline]
    pub(crate) fn cells(&self) -> impl Iterator<Item = CellRef<'r>> {
        self.layout
            .columns
            .iter()
            .map(|column| if column.takes(self.data.message) { self.cell(column) } else { CellRef::Null })
    }

    #[expect(clippy::inline_always, reason = "a call would take as long as reading most values")]
    #[inline(always)]
    pub(super) fn cell(&self, column: &Column) -> CellRef<'r> {
        match column.source {
            Source::Envelope(getter, ty) => match getter.value(ty, self.data.message, self.decoding) {
                None | Some(EnvelopeValue::Unnamed) => CellRef::Null,
                Some(EnvelopeValue::Flag(flag)) => CellRef::Flag(flag),
                Some(EnvelopeValue::Number(number)) => CellRef::Int(number),
                Some(EnvelopeValue::Duration(nanoseconds)) => CellRef::milliseconds(nanoseconds),
                Some(EnvelopeValue::Time(time)) => CellRef::time(time),
                Some(EnvelopeValue::Text(text)) => CellRef::Text(text),
                Some(EnvelopeValue::Host(ip)) => CellRef::Text(self.host(ip).into()),
                Some(EnvelopeValue::Address(address)) => CellRef::Text(address.to_string().into()),
            },
            Source::Row(getter) => (getter.get)(&self.data),
            Source::Code(getter, codes) => match (getter.get)(&self.data) {
                CellRef::Int(code) => CellRef::Text(code_name(self.decoding.catalog, codes, code).into()),
                other => other,
            },
            // The JSON is written only once for all columns.
            Source::Whole(getter) => match getter.value {
                _ if !getter.applies_to(self.data.message) => CellRef::Null,
                WholeValue::Body => CellRef::text(self.body),
                WholeValue::Faults => CellRef::count(self.faults),
                WholeValue::Hex => getter.get(self.data.message, *self.decoding),
            },
            Source::Ends => CellRef::Text(self.connection.both.as_str().into()),
            Source::FirstError => CellRef::text(self.references.error.as_deref()),
            Source::Topics => CellRef::Texts(&self.references.topics),
            Source::Added(position) => self.added.get(position).map_or(CellRef::Null, AddedValue::cell),
            Source::InRecord(position) => self
                .layout
                .in_records
                .get(position)
                .map_or(CellRef::Null, |part| part.read(self.data.record, self.layout.format)),
            Source::Exchange(_) => CellRef::Null,
        }
    }

    /// Like [`Row::cells`], for an output without columns of bytes: a key or value that is no text has its bytes, and the
    /// columns `key_bytes` and `value_bytes` are text in base64.
    pub(crate) fn cells_with_bytes(&self) -> impl Iterator<Item = CellRef<'r>> {
        self.layout.columns.iter().map(|column| match (self.cell(column), column.part) {
            (CellRef::Null, Some(RecordPart::Key)) => CellRef::bytes(self.data.record.key.as_binary()),
            (CellRef::Null, Some(RecordPart::Value)) => CellRef::bytes(self.data.record.value.as_binary()),
            (bytes @ CellRef::Bytes(_), _) => CellRef::Text(rows::plain(&bytes, str::to_owned).into()),
            (cell, _) => cell,
        })
    }

    /// The record of a row in the table of records.
    pub(crate) fn record(&self) -> &'r Record {
        self.data.record
    }

    /// The text of one of the connection's hosts.
    fn host(&self, ip: IpAddr) -> &'r str {
        if ip == self.data.message.client.ip() { &self.connection.client_ip } else { &self.connection.broker_ip }
    }
}

/// The addresses of a connection as text.
pub(super) struct Addresses {
    client_ip: String,
    broker_ip: String,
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

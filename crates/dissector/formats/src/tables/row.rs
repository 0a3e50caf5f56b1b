//! What a row is made of, and the value of each column in it.

use std::net::IpAddr;

use kafkascope_document::CellRef;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_protocol::values::Tally;
use kafkascope_query::filter::EnvelopeValue;
use kafkascope_query::history::History;
use kafkascope_query::records::{Batch, Found, Record};
use kafkascope_render::fields::FieldRow;
use kafkascope_traffic::conversation::Message;

use super::TableLayout;
use super::added::AddedValue;
use super::column::{Column, Source};
use super::conditions::RowConditions;
use super::message::References;

pub(crate) struct Row<'r, 'p> {
    pub(super) layout: &'r TableLayout,
    pub(super) message: &'r Message<'r, 'p>,
    pub(super) decoding: &'r DecodeOptions<'p>,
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
            .map(|column| if column.takes(self.message) { self.cell(column) } else { CellRef::Null })
    }

    #[allow(clippy::inline_always, reason = "a call would take as long as reading most values")]
    #[inline(always)]
    pub(super) fn cell(&self, column: &Column) -> CellRef<'r> {
        match column.source {
            Source::Envelope(getter, ty) => match getter.value(ty, self.message, self.decoding) {
                None | Some(EnvelopeValue::Unnamed) => CellRef::Null,
                Some(EnvelopeValue::Flag(flag)) => CellRef::Flag(flag),
                Some(EnvelopeValue::Number(number)) => CellRef::Int(number),
                Some(EnvelopeValue::Duration(nanoseconds)) => milliseconds(nanoseconds),
                Some(EnvelopeValue::Time(time)) => CellRef::time(time),
                Some(EnvelopeValue::Text(text)) => CellRef::Text(text),
                Some(EnvelopeValue::Host(ip)) => CellRef::Text(self.host(ip).into()),
                Some(EnvelopeValue::Address(address)) => CellRef::Text(address.to_string().into()),
            },
            Source::Own(_, get) | Source::Decoded(get) => get(self),
            Source::Added(position) => self.added.get(position).map_or(CellRef::Null, AddedValue::cell),
            Source::InRecord(position) => self
                .layout
                .in_records
                .get(position)
                .map_or(CellRef::Null, |part| part.read(self.record, self.layout.format)),
            Source::Exchange(_) | Source::Outcome | Source::Resends => CellRef::Null,
        }
    }

    /// Whether it meets the conditions on its columns.
    #[inline]
    pub(super) fn is_selected(&self) -> bool {
        self.layout.conditions.as_ref().is_none_or(|conditions| self.meets(conditions))
    }

    /// This stays out of line, so that a table without conditions makes no call for each row.
    #[inline(never)]
    fn meets(&self, conditions: &RowConditions) -> bool {
        let cell = |position: usize| conditions.columns.get(position).map_or(CellRef::Null, |column| self.cell(column));
        conditions.accept(cell)
    }

    /// The record of a row in the table of records.
    pub(crate) fn found(&self) -> Found<'r> {
        Found::Record(self.batch, self.record, self.tallies)
    }

    /// The text of one of the connection's hosts.
    fn host(&self, ip: IpAddr) -> &'r str {
        if ip == self.message.client.ip() { &self.connection.client_ip } else { &self.connection.broker_ip }
    }
}

/// The addresses of a connection as text.
pub(super) struct Addresses {
    client_ip: String,
    broker_ip: String,
    /// Unlike the number of the connection, this is the same in other captures.
    pub(super) both: String,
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

pub(super) fn milliseconds(nanoseconds: i64) -> CellRef<'static> {
    // Exact for up to 104 days.
    #[allow(clippy::cast_precision_loss)]
    CellRef::Float(nanoseconds as f64 / 1e6)
}

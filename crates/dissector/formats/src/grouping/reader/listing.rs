//! What columns show besides the values that are grouped by: Wireshark's fields, nulls, and further values of a field.

use kafkascope_base::time::Time;
use kafkascope_pipeline::Rows;
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary, Member, Value, Withheld, producer_ids};
use kafkascope_protocol::protocol;
use kafkascope_protocol::repair::Repairer;
use kafkascope_query::filter::{Candidate, Field, WiresharkField};
use kafkascope_traffic::conversation::Message;

use super::Reader;
use crate::grouping::dimension::{Grouping, Origin};
use crate::grouping::key::Atom;
use crate::grouping::nest::Nest;
use crate::grouping::part::GroupingPart;

/// Fills the cells of `nest`. `start` is the time of the first packet.
pub(in crate::grouping) fn list<'p>(
    grouping: &Grouping,
    message: &Message<'_, 'p>,
    (decoding, start): (DecodeOptions<'p>, Time),
    nest: &mut Nest,
    repairer: &mut Repairer,
) -> FaultSummary {
    let reads_records = grouping.reads_records || grouping.has(|dimension| dimension.field == Field::Fault);
    let options = DecodeOptions { internal_only: !reads_records, ..decoding.with_topics(message.topics) };
    // Nothing is counted, because these rows aren't selected.
    let part = &mut GroupingPart::default();
    let flush = &mut |_: &mut GroupingPart| {};
    let mut reader = Reader::new(grouping, (message, Rows::default()), options, nest, (part, flush));
    if grouping.has(|dimension| dimension.origin != Origin::Envelope) {
        reader = reader.read_trusted(repairer, |reader| reader.list_envelope(start));
    } else {
        reader.list_envelope(start);
    }
    reader.finish();
    reader.faults
}

impl<'p> Reader<'_, 'p> {
    /// Adds a value to those fields of Wireshark that stand for it.
    fn list_foreign(&mut self, value: Value<'_>, has_value: impl Fn(&WiresharkField, &[&str]) -> bool) {
        for (number, dimension) in self.dimensions() {
            let Field::Wireshark(field) = dimension.field else { continue };
            if !has_value(field, self.cursor.keys()) {
                continue;
            }
            let text;
            let atom = match value {
                Value::Int(value) => Atom::Int(value),
                Value::Bytes(Some(bytes)) if field.is_binary() => {
                    text = base16ct::lower::encode_string(bytes);
                    Atom::text(&text)
                }
                Value::String(Some(bytes)) | Value::Bytes(Some(bytes)) => Atom::Text(bytes),
                Value::Withheld(length) => {
                    text = Withheld(length as usize).to_string();
                    Atom::text(&text)
                }
                _ => Atom::Null,
            };
            self.nest.set(number, atom);
        }
    }

    pub(super) fn list_field(&mut self, field: &protocol::Field, member: Member<'p>, value: Value<'_>) {
        let Some(plan) = self.message.layout.body else { return };
        if self.payloads > 0 || self.record.is_some() {
            return;
        }
        if self.batch.is_some() {
            // In the old formats, the offset of a batch is that of its record, which follows.
            let is_old = field.path.starts_with("MessageSet.");
            return self.list_foreign(value, |foreign, keys| {
                !is_old && foreign.is_in_records() && foreign.is_in_batch_at(keys, field.key())
            });
        }
        self.list_foreign(value, |foreign, keys| foreign.is_in_body_at(plan, keys, field, member.ty()));
        // Groupings only count the offsets of records, but a column also has those in the body.
        if let Some(role) = Field::Offset.role_of(&Candidate::new(plan, field, member))
            && let Some(offset) = role.read(value)
        {
            self.set_reading(&Field::Offset, offset);
        }
    }

    pub(super) fn list_batch(&mut self, batch: &[u8]) {
        for id in producer_ids(batch) {
            self.list_foreign(Value::Int(id), |foreign, _| foreign.is_producer());
        }
    }

    /// A record only has deltas of these. In a request, the offset isn't yet that in the log.
    pub(super) fn list_record(&mut self, offset: i64, timestamp: i64) {
        self.list_foreign(Value::Int(offset), |foreign, keys| foreign.is_in_batch_at(keys, "offset"));
        for (number, dimension) in self.dimensions().filter(|(_, dimension)| dimension.origin != Origin::Timestamp) {
            let Field::Path(path) = &dimension.field else { continue };
            for (key, atom) in [("offset", Atom::Int(offset)), ("timestamp", Atom::timestamp(timestamp))] {
                if self.cursor.is_at(path, Some(key)) {
                    self.nest.set(number, atom);
                }
            }
        }
    }

    /// A field of a record.
    pub(super) fn list_contents(&mut self, member: Member<'p>, value: Value<'_>) {
        let Some(key) = member.field().map(protocol::Field::key) else { return };
        if let Some(part) = self.record_part(member) {
            self.list_foreign(value, |foreign, _| foreign.is_in_batch_at(&["records"], key));
            if member.field().is_some_and(|field| field.hidden) {
                self.path(Some(key), member, value);
            }
            if let (Some(number), Value::Bytes(None)) = (self.whole(part), value) {
                self.nest.set(number, Atom::Null);
            }
        } else if self.cursor.is_in_record_header() {
            self.list_foreign(value, |foreign, keys| foreign.is_in_batch_at(keys, key));
        }
    }
}

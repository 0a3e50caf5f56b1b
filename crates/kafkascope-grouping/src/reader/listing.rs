//! What columns show besides the values that are grouped by: Wireshark's fields, nulls, and further values of a field.

use std::fmt::Write as _;

use kafkascope_base::time::Time;
use kafkascope_pipeline::Rows;
use kafkascope_protocol::dissect::{
    DecodeOptions, FaultSummary, Member, Value, Visitor, Withheld, dissect, producer_ids,
};
use kafkascope_protocol::protocol;
use kafkascope_query::filter::{Field, Role, WiresharkField, role};
use kafkascope_traffic::conversation::Message;

use super::Reader;
use crate::dimension::{Grouping, Origin};
use crate::key::Atom;
use crate::nest::Nest;
use crate::part::GroupingPart;

/// Fills the cells of `nest`. `start` is the time of the first packet.
pub(crate) fn list<'p>(
    grouping: &Grouping,
    message: &Message<'_, 'p>,
    (decoding, start): (DecodeOptions<'p>, Time),
    nest: &mut Nest,
) -> FaultSummary {
    let reads_records = grouping.reads_records || grouping.has(|it| it.field == Field::Fault);
    let options = DecodeOptions { internal_only: !reads_records, ..decoding.with_topics(message.topics) };
    // Nothing is counted, because these rows aren't selected.
    let (part, flush) = (&mut GroupingPart::default(), &mut |_: &mut GroupingPart| {});
    let mut reader = Reader::new(grouping, (message, Rows::default()), options, nest, (part, flush));
    reader.list_envelope(start);
    if grouping.has(|it| it.origin != Origin::Envelope) {
        dissect::<dyn Visitor>(&message.layout, message.frame, &mut reader);
    }
    reader.finish();
    reader.faults
}

impl<'p> Reader<'_, 'p> {
    fn list_envelope(&mut self, start: Time) {
        let Some(zone) = self.nest.cells.as_ref().map(|cells| cells.zone.clone()) else { return };
        let message = self.message;
        for (number, dimension) in self.dimensions() {
            let texts = match dimension.field {
                Field::Wireshark(field) => field.texts_in(message, (start, &zone), self.options.show_secrets),
                Field::Packet => message.packets.iter().map(u64::to_string).collect(),
                Field::Address => vec![message.client.to_string(), message.broker.to_string()],
                // With its nanoseconds.
                Field::Time => {
                    let mut text = String::new();
                    zone.write(&mut text, message.time);
                    vec![text]
                }
                _ => {
                    self.envelope([(number, dimension)].into_iter());
                    continue;
                }
            };
            for text in texts {
                self.nest.set(number, Atom::text(&text));
            }
        }
    }

    /// Adds a value to those fields of Wireshark that stand for it.
    fn list_foreign(&mut self, value: Value<'_>, is_it: impl Fn(&WiresharkField, &[&str]) -> bool) {
        for (number, dimension) in self.dimensions() {
            let Field::Wireshark(field) = dimension.field else { continue };
            if !is_it(field, &self.keys) {
                continue;
            }
            let mut text = String::new();
            let atom = match value {
                Value::Int(value) => Atom::Int(value),
                Value::Bytes(Some(bytes)) if field.is_binary() => {
                    // Writing to a string can't fail.
                    let _ = bytes.iter().try_for_each(|byte| write!(text, "{byte:02x}"));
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
        let Some(plan) = self.message.layout.body.filter(|_| self.payloads == 0 && self.record.is_none()) else {
            return;
        };
        if self.batch.is_some() {
            // In the old formats, the offset of a batch is that of its record, which follows.
            let is_old = field.path.starts_with("MessageSet.");
            return self
                .list_foreign(value, |it, keys| !is_old && it.is_in_records() && it.is_in_batch_at(keys, field.key()));
        }
        self.list_foreign(value, |it, keys| it.is_in_body_at(plan, keys, field, member.ty()));
        if let (Some(Role::Number | Role::FetchOffset), Value::Int(offset @ 0..)) =
            (role(&Field::Offset, plan, field, member.ty(), &[]), value)
        {
            self.set(&Field::Offset, Atom::Int(offset));
        }
    }

    pub(super) fn list_batch(&mut self, batch: &[u8]) {
        for id in producer_ids(batch) {
            self.list_foreign(Value::Int(id), |it, _| it.is_producer());
        }
    }

    /// A record only has deltas of these. In a request, the offset isn't yet that in the log.
    pub(super) fn list_record(&mut self, offset: i64, timestamp: i64) {
        self.list_foreign(Value::Int(offset), |it, keys| it.is_in_batch_at(keys, "offset"));
        for (number, dimension) in self.dimensions().filter(|(_, it)| it.origin != Origin::Timestamp) {
            let Field::Path(path) = &dimension.field else { continue };
            for (key, atom) in [("offset", Atom::Int(offset)), ("timestamp", Atom::timestamp(timestamp))] {
                if path.is_end_of(self.keys.iter().copied().chain([key])) {
                    self.nest.set(number, atom);
                }
            }
        }
    }

    /// A field of a record.
    pub(super) fn list_contents(&mut self, member: Member<'p>, value: Value<'_>) {
        let Some(key) = member.field().map(protocol::Field::key) else { return };
        if let Some(part) = self.record_part(member) {
            self.list_foreign(value, |it, _| it.is_in_batch_at(&["records"], key));
            if member.field().is_some_and(|field| field.hidden) {
                self.path(Some(key), member, value);
            }
            if let (Some(number), Value::Bytes(None)) = (self.whole(part), value) {
                self.nest.set(number, Atom::Null);
            }
        } else if matches!(*self.keys, [.., "records", "headers"]) {
            self.list_foreign(value, |it, keys| it.is_in_batch_at(keys, key));
        }
    }
}

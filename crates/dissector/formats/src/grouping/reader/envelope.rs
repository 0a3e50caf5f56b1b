//! The values that are known without decoding the body of a message.

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::filter::{EnvelopeGetter, EnvelopeValue, Field, FieldType, Getter, UNKNOWN, WholeGetter};

use super::Reader;
use crate::grouping::dimension::Origin;
use crate::grouping::key::Atom;

const NANOSECONDS_PER_MICROSECOND: i64 = 1000;

impl Reader<'_, '_> {
    /// Gives each dimension in the envelope the one value that the message is counted for.
    pub(super) fn group_envelope(&mut self) {
        let message = self.message;
        for (number, dimension) in self.dimensions() {
            if let Origin::Interval(length) = dimension.origin {
                let time = message.time.nanoseconds();
                let interval_start = time.saturating_sub(time.rem_euclid(length));
                self.nest.set(number, time_atom(interval_start));
            } else if let Getter::Envelope(getter) = dimension.field.getter() {
                self.set_single_value(number, dimension.ty, getter);
            } else if let Getter::Whole(getter) = dimension.field.getter() {
                self.set_whole(number, getter);
            } else if let Field::Wireshark(field) = dimension.field
                && let Some(value) = field.number_in(message)
            {
                self.nest.set(number, self.number(dimension.ty, value));
            }
        }
    }

    /// Gives each column in the envelope all of its values. `start` is the time of the first packet.
    pub(super) fn list_envelope(&mut self, start: Time) {
        let Some(zone) = self.nest.cells.as_ref().map(|cells| cells.zone.clone()) else { return };
        let message = self.message;
        for (number, dimension) in self.dimensions() {
            if let Field::Wireshark(field) = dimension.field {
                self.set_texts(number, field.texts_in(message, (start, &zone), self.options.show_secrets));
            }
            if let Getter::Whole(getter) = dimension.field.getter() {
                self.set_whole(number, getter);
            }
            let Getter::Envelope(getter) = dimension.field.getter() else { continue };
            match getter {
                EnvelopeGetter::Packets => {
                    message.packets.iter().for_each(|packet| self.nest.set(number, Atom::Int(packet.cast_signed())));
                }
                EnvelopeGetter::BothAddresses => {
                    self.set_texts(number, [message.client.to_string(), message.broker.to_string()]);
                }
                // As text, a time keeps its nanoseconds.
                EnvelopeGetter::Time(get) if dimension.ty == FieldType::Time => {
                    let Some(time) = get(message) else { continue };
                    let mut text = String::new();
                    zone.write(&mut text, time);
                    self.nest.set(number, Atom::text(&text));
                }
                EnvelopeGetter::Flag(_)
                | EnvelopeGetter::Number(_)
                | EnvelopeGetter::TimeSpent(_)
                | EnvelopeGetter::Named { .. }
                | EnvelopeGetter::Text(_)
                | EnvelopeGetter::Time(_)
                | EnvelopeGetter::MissingBytes
                | EnvelopeGetter::Address(_)
                | EnvelopeGetter::ConnectionNumber
                | EnvelopeGetter::ClientId => self.set_single_value(number, dimension.ty, getter),
            }
        }
    }

    /// Sets the dimension at position `number`, if the message has a value for it.
    #[inline]
    fn set_single_value(&mut self, number: usize, ty: FieldType, getter: EnvelopeGetter) {
        let Some(value) = getter.value(ty, self.message, &self.options) else { return };
        let atom = match &value {
            EnvelopeValue::Flag(flag) => Atom::Flag(*flag),
            EnvelopeValue::Number(number) => self.number(ty, *number),
            EnvelopeValue::Duration(nanoseconds) => Atom::Duration(*nanoseconds),
            EnvelopeValue::Time(time) => time_atom(time.nanoseconds()),
            EnvelopeValue::Text(text) => Atom::text(text),
            EnvelopeValue::Unnamed => Atom::text(UNKNOWN),
            EnvelopeValue::Host(ip) => Atom::Address(*ip, None),
            EnvelopeValue::Address(address) => Atom::Address(address.ip(), Some(address.port())),
        };
        self.nest.set(number, atom);
    }

    fn set_whole(&mut self, number: usize, getter: WholeGetter) {
        let cell = getter.get(self.message, DecodeOptions { internal_only: false, ..self.options });
        if !cell.is_empty() {
            self.nest.set(number, Atom::from(&cell));
        }
    }

    fn set_texts(&mut self, number: usize, texts: impl IntoIterator<Item = String>) {
        for text in texts {
            self.nest.set(number, Atom::text(&text));
        }
    }
}

fn time_atom(nanoseconds: i64) -> Atom<'static> {
    Atom::Time(nanoseconds.div_euclid(NANOSECONDS_PER_MICROSECOND))
}

//! The values that are known without decoding the body of a message.

use std::net::SocketAddr;

use kafkascope_base::time::Time;
use kafkascope_query::filter::{Ends, EnvelopeGetter, Field, FieldType, Getter};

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
            } else if dimension.origin == Origin::Host {
                self.nest.set(number, Atom::Address(message.client.ip(), None));
            } else if let Getter::Envelope(getter) = dimension.field.getter() {
                self.set_single_value(number, dimension.ty, getter);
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
            let Getter::Envelope(getter) = dimension.field.getter() else { continue };
            match getter {
                EnvelopeGetter::Packets => self.set_texts(number, message.packets.iter().map(u64::to_string)),
                EnvelopeGetter::BothAddresses => {
                    self.set_texts(number, [message.client.to_string(), message.broker.to_string()]);
                }
                // As text, a time keeps its nanoseconds.
                EnvelopeGetter::Time(get) => {
                    let mut text = String::new();
                    zone.write(&mut text, get(message));
                    self.nest.set(number, Atom::text(&text));
                }
                EnvelopeGetter::Flag(_)
                | EnvelopeGetter::Number(_)
                | EnvelopeGetter::TimeSpent(_)
                | EnvelopeGetter::Named { .. }
                | EnvelopeGetter::Text(_)
                | EnvelopeGetter::Address(_)
                | EnvelopeGetter::ConnectionNumber
                | EnvelopeGetter::ClientId => self.set_single_value(number, dimension.ty, getter),
            }
        }
    }

    /// Sets the dimension at position `number`, if the message has a value for it.
    #[inline]
    fn set_single_value(&mut self, number: usize, ty: FieldType, getter: EnvelopeGetter) {
        let message = self.message;
        let bytes;
        let text;
        let atom = match getter {
            EnvelopeGetter::Flag(get) => Some(Atom::Flag(get(message))),
            EnvelopeGetter::Number(get) | EnvelopeGetter::TimeSpent(get) => {
                get(message).map(|value| self.number(ty, value))
            }
            EnvelopeGetter::Named { name, .. } => Some(Atom::text(name(message, self.options.catalog))),
            EnvelopeGetter::Time(get) => Some(time_atom(get(message).nanoseconds())),
            EnvelopeGetter::Address(get) => Some(address_atom(get(&Ends::of(message)))),
            EnvelopeGetter::BothAddresses => Some(address_atom(message.client)),
            EnvelopeGetter::ConnectionNumber => i64::try_from(message.connection.0).ok().map(Atom::Int),
            EnvelopeGetter::Packets => message.packets.last().map(|packet| Atom::Int(packet.cast_signed())),
            EnvelopeGetter::Text(get) => {
                bytes = get(message);
                text = bytes.as_deref().map(String::from_utf8_lossy);
                text.as_deref().map(Atom::text)
            }
            EnvelopeGetter::ClientId => {
                text = message.client_id().map(|id| id.text(self.options.show_secrets));
                text.as_deref().map(Atom::text)
            }
        };
        if let Some(atom) = atom {
            self.nest.set(number, atom);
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

fn address_atom(address: SocketAddr) -> Atom<'static> {
    Atom::Address(address.ip(), Some(address.port()))
}

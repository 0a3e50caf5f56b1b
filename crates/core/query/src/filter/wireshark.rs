//! Evaluates conditions on the fields of Wireshark, whose table is in [`super::field::wireshark`].

pub(super) mod bytes;
pub(super) mod hints;
pub(super) mod literal;
mod values;

use std::net::SocketAddr;

use kafkascope_protocol::protocol::Side;
use kafkascope_traffic::conversation::Message;

use super::field::wireshark::{End, Kind};
use super::{Condition, EnvelopeGetter, Field, FieldType, Getter, Operand, Operator, WiresharkField};

impl WiresharkField {
    pub(super) fn allows(&self, operator: Operator) -> bool {
        if self.is_whole_message() {
            return matches!(operator, Operator::Contains | Operator::Matches);
        }
        self.ty.allows(operator) || self.ty == FieldType::Api
    }

    /// The value of a field that has a single number in each message.
    pub fn number_in(&self, message: &Message<'_, '_>) -> Option<i64> {
        match self.kind {
            Kind::Length => Some(i64::try_from(message.size()).ok()? - 4),
            // Wireshark shows a message in the packet that completes it.
            Kind::Packet => message.packets.iter().max().map(|packet| packet.cast_signed()),
            Kind::Stream => message.names.streams().find(message.connection.0, |_| true).map(i64::from),
            Kind::Port(end) => end.of(message).next().map(|address| address.port().into()),
            Kind::Header(_) => {
                let Getter::Envelope(getter) = self.own.as_ref()?.getter() else { return None };
                let (EnvelopeGetter::Number(get) | EnvelopeGetter::Named { number: get, .. }) = getter else {
                    return None;
                };
                get(message)
            }
            Kind::Time(_)
            | Kind::Ipv4(_)
            | Kind::Ipv6(_)
            | Kind::WireBytes
            | Kind::Bytes
            | Kind::Meaning(_)
            | Kind::Named(_)
            | Kind::Error
            | Kind::Record(_) => None,
        }
    }

    /// Evaluates a condition on a field of the envelope.
    #[inline(never)]
    pub(super) fn is_met(&self, condition: &Condition, message: &Message<'_, '_>, show_secrets: bool) -> bool {
        let asks_presence = condition.operator == Operator::Exists;
        match self.kind {
            Kind::Header(Some(side)) if side != message.side() => false,
            Kind::Header(_) if self.own == Some(Field::ClientId) => match message.client_id() {
                Some(id) if let Ok(id) = id.get(show_secrets) => condition.accepts_text(id),
                _ => asks_presence && message.key().is_some(),
            },
            Kind::Ipv4(_) if asks_presence => message.broker.is_ipv4(),
            Kind::Ipv6(_) if asks_presence => message.broker.is_ipv6(),
            Kind::Ipv4(end) | Kind::Ipv6(end) | Kind::Port(end) => {
                end.of(message).any(|address| condition.accepts(Operand::Address(address)))
            }
            Kind::Stream => message
                .names
                .streams()
                .find(message.connection.0, |stream| condition.accepts_number(stream.into()))
                .is_some(),
            Kind::Header(_) | Kind::Length | Kind::Packet => {
                self.number_in(message).is_some_and(|number| condition.accepts_number(number))
            }
            // Conditions on times use our own field, and the other kinds aren't in the envelope.
            Kind::Time(_)
            | Kind::WireBytes
            | Kind::Bytes
            | Kind::Meaning(_)
            | Kind::Named(_)
            | Kind::Error
            | Kind::Record(_) => false,
        }
    }
}

impl End {
    fn of(self, message: &Message<'_, '_>) -> impl Iterator<Item = SocketAddr> {
        let client = if message.side() == Side::Request { Self::Sender } else { Self::Receiver };
        let ends = [(self == client, message.client), (self != client, message.broker)];
        ends.into_iter().filter(move |(is_it, _)| *is_it || self == Self::Either).map(|(_, address)| address)
    }
}

//! Conditions that TCP streams and packets meet without any message.

use std::net::SocketAddr;

use kafkascope_base::time::Time;

use super::field::wireshark::{End, Kind};
use super::field::{Ends, EnvelopeGetter, Getter, WiresharkField};
use super::{Condition, Conditions, Field, Filter, Operand, Operator, Value};

/// What is known of a TCP stream.
pub struct StreamFacts<'a> {
    /// Wireshark's `tcp.stream`.
    pub stream: u32,
    /// Our number, if the connection has one.
    pub connection: Option<u64>,
    /// The addresses in its packets.
    pub ends: [SocketAddr; 2],
    pub client: SocketAddr,
    pub broker: SocketAddr,
    /// Whether the packet with a number is one of its own.
    pub has_packet: &'a dyn Fn(u64) -> bool,
}

impl Filter {
    /// Evaluates the conditions on addresses, ports and numbers, for each of the two senders.
    pub fn stream_conditions(&self, facts: &StreamFacts<'_>) -> [Conditions; 2] {
        let [one, other] = facts.ends;
        [[one, other], [other, one]].map(|ends| Conditions {
            evaluated: self.select(|condition| is_met(condition, facts, ends).is_some()),
            met: self.select(|condition| is_met(condition, facts, ends) == Some(true)),
        })
    }

    /// Evaluates the conditions on the time of a packet.
    pub fn time_conditions(&self, time: Time) -> Conditions {
        let met = self.select(|condition| {
            condition.field == Field::Time && condition.accepts(Operand::CaptureTime(time, &self.zone))
        });
        Conditions { evaluated: self.conditions_on(&Field::Time), met }
    }
}

/// Whether the packets from the first of `ends` to the second meet a condition. `None` if only messages can tell.
fn is_met(condition: &Condition, facts: &StreamFacts<'_>, ends: [SocketAddr; 2]) -> Option<bool> {
    if let Field::Wireshark(field) = condition.field {
        return is_met_in_wireshark(field, condition, facts, ends);
    }
    let Getter::Envelope(getter) = condition.field.getter() else { return None };
    let StreamFacts { client, broker, connection, .. } = *facts;
    match getter {
        EnvelopeGetter::Address(get) => Some(condition.accepts(Operand::Address(get(&Ends { client, broker })))),
        EnvelopeGetter::BothAddresses => {
            Some([client, broker].into_iter().any(|end| condition.accepts(Operand::Address(end))))
        }
        EnvelopeGetter::ConnectionNumber => {
            Some(connection.is_some_and(|number| condition.accepts_number(number.cast_signed())))
        }
        EnvelopeGetter::Packets => has_listed_packet(condition, facts),
        EnvelopeGetter::Flag(_)
        | EnvelopeGetter::Number(_)
        | EnvelopeGetter::TimeSpent(_)
        | EnvelopeGetter::Named { .. }
        | EnvelopeGetter::Text(_)
        | EnvelopeGetter::Time(_)
        | EnvelopeGetter::MissingBytes
        | EnvelopeGetter::ClientId => None,
    }
}

fn is_met_in_wireshark(
    field: &WiresharkField,
    condition: &Condition,
    facts: &StreamFacts<'_>,
    [sender, receiver]: [SocketAddr; 2],
) -> Option<bool> {
    let asks_presence = condition.operator == Operator::Exists;
    let accepts = |address: SocketAddr| condition.accepts(Operand::Address(address));
    match field.kind {
        Kind::Packet => has_listed_packet(condition, facts),
        Kind::Stream => Some(condition.accepts_number(facts.stream.into())),
        Kind::WireBytes if asks_presence && field.name == "tcp" => Some(true),
        Kind::Ipv4(_) if asks_presence => Some(sender.is_ipv4()),
        Kind::Ipv6(_) if asks_presence => Some(sender.is_ipv6()),
        Kind::Ipv4(end) | Kind::Ipv6(end) | Kind::Port(end) => {
            Some(end != End::Receiver && accepts(sender) || end != End::Sender && accepts(receiver))
        }
        Kind::Header(_)
        | Kind::Length
        | Kind::Time(_)
        | Kind::WireBytes
        | Kind::Bytes
        | Kind::Meaning(_)
        | Kind::Named(_)
        | Kind::Error
        | Kind::Record(_) => None,
    }
}

/// Whether the stream has one of the packets that a condition lists. `None` if the condition is about a range.
fn has_listed_packet(condition: &Condition, facts: &StreamFacts<'_>) -> Option<bool> {
    if condition.operator != Operator::Equal {
        return None;
    }
    let mut has_packet = false;
    for value in &condition.values {
        let Value::Number(number) = value else { return None };
        let number = u64::try_from(*number).ok()?;
        has_packet = has_packet || (facts.has_packet)(number);
    }
    Some(has_packet)
}

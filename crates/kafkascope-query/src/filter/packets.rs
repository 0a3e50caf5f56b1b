//! Conditions that TCP streams and packets meet without any message.

use std::net::SocketAddr;

use kafkascope_base::time::Time;

use super::wireshark::{End, Kind};
use super::{Condition, Conditions, Field, Filter, Operator, Value};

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
            evaluated: self.bits(|condition| is_met(condition, facts, ends).is_some()),
            met: self.bits(|condition| is_met(condition, facts, ends) == Some(true)),
        })
    }

    /// Evaluates the conditions on the time of a packet.
    pub fn time_conditions(&self, time: Time) -> Conditions {
        let met = self.bits(|condition| condition.field == Field::Time && condition.accepts_time(time, &self.zone));
        Conditions { evaluated: self.conditions_on(&Field::Time), met }
    }
}

/// `None` if only messages can tell.
fn is_met(condition: &Condition, facts: &StreamFacts<'_>, [sender, receiver]: [SocketAddr; 2]) -> Option<bool> {
    let asks_presence = condition.operator == Operator::Exists;
    let has_packet = || {
        let is_own = |value: &Value| if let Value::Number(it) = value { u64::try_from(*it).ok() } else { None };
        let numbers: Vec<u64> = condition.values.iter().map(is_own).collect::<Option<_>>()?;
        (condition.operator == Operator::Equal).then(|| numbers.into_iter().any(facts.has_packet))
    };
    Some(match condition.field {
        Field::Client => condition.accepts_address(facts.client),
        Field::Broker => condition.accepts_address(facts.broker),
        Field::Address => [facts.client, facts.broker].into_iter().any(|address| condition.accepts_address(address)),
        Field::Connection => facts.connection.is_some_and(|number| condition.accepts_number(number.cast_signed())),
        Field::Packet => has_packet()?,
        Field::Wireshark(field) => match field.kind {
            Kind::Packet => has_packet()?,
            Kind::Stream => condition.accepts_number(facts.stream.into()),
            Kind::WireBytes if asks_presence && field.name == "tcp" => true,
            Kind::Ipv4(_) if asks_presence => sender.is_ipv4(),
            Kind::Ipv6(_) if asks_presence => sender.is_ipv6(),
            Kind::Ipv4(end) | Kind::Ipv6(end) | Kind::Port(end) => {
                let accepts =
                    |it: SocketAddr| condition.accepts_address(it) || condition.accepts_number(it.port().into());
                end != End::Receiver && accepts(sender) || end != End::Sender && accepts(receiver)
            }
            _ => return None,
        },
        _ => return None,
    })
}

//! The values of Wireshark's fields, for columns like those of `tshark -T fields`.

use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::{self, Plan, Type};
use kafkascope_traffic::conversation::Message;

use crate::filter::field::wireshark::{Clock, Kind};
use crate::filter::{Candidate, Field, Role, WiresharkField};
use crate::zone::Zone;

impl WiresharkField {
    /// Its values, if they are known without decoding the message. `start` is the time of the first packet.
    pub fn texts_in(&self, message: &Message<'_, '_>, (start, zone): (Time, &Zone), show_secrets: bool) -> Vec<String> {
        let seconds = |time: i64| {
            let (sign, time, second) =
                (if time < 0 { "-" } else { "" }, time.unsigned_abs(), Time::SECOND.unsigned_abs());
            vec![format!("{sign}{}.{:09}", time / second, time % second)]
        };
        match self.kind {
            Kind::Header(Some(side)) if side != message.side() => Vec::new(),
            Kind::Header(_) if self.own == Some(Field::ClientId) => {
                Vec::from_iter(message.client_id().map(|id| id.text(show_secrets).into_owned()))
            }
            Kind::Time(Clock::Epoch) => seconds(message.time.nanoseconds()),
            Kind::Time(Clock::Relative) => seconds(message.time.since(start)),
            Kind::Time(Clock::Calendar) => {
                let mut text = String::new();
                zone.write(&mut text, message.time);
                vec![text]
            }
            Kind::Ipv4(end) | Kind::Ipv6(end) | Kind::Port(end) => {
                let mut ends: Vec<_> = end.of(message).collect();
                // The sender comes first.
                if message.side() == protocol::Side::Response {
                    ends.reverse();
                }
                let texts = ends.into_iter().filter_map(|address| match self.kind {
                    Kind::Port(_) => Some(address.port().to_string()),
                    kind => (address.is_ipv4() == matches!(kind, Kind::Ipv4(_))).then(|| address.ip().to_string()),
                });
                texts.collect()
            }
            Kind::Header(_) | Kind::Length | Kind::Packet | Kind::Stream => {
                Vec::from_iter(self.number_in(message).map(|number| number.to_string()))
            }
            Kind::WireBytes | Kind::Bytes | Kind::Meaning(_) | Kind::Named(_) | Kind::Error | Kind::Record(_) => {
                Vec::new()
            }
        }
    }

    /// Whether it stands for a field outside of batches and payloads, below the fields `outer`.
    pub fn is_in_body_at(&self, plan: &Plan, outer: &[&str], field: &protocol::Field, ty: Type) -> bool {
        let first = outer.first().map(|key| Box::from(*key));
        self.role_of(&Candidate { plan, field, ty, keys: first.as_slice() }) == Some(Role::Plain)
    }

    /// Whether tshark prints its values in hex.
    pub fn is_binary(&self) -> bool {
        self.is_whole_message() || matches!(self.kind, Kind::Record(path) if path != ["headers", "key"])
    }
}

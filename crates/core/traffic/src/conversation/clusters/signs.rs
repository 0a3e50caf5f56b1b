//! Reads what a message says about its cluster.

use std::net::IpAddr;

use kafkascope_protocol::dissect::{
    Fault, Member, MessageLayout, SecretAccess, Span, TopicId, Value, Visitor, dissect,
};
use kafkascope_protocol::protocol::{Meaning, Side};

/// The values up to the cluster id, which comes before the many topics of a Metadata response.
#[derive(Debug, Default)]
pub(super) struct Signs {
    pub(super) cluster_id: Option<Box<[u8]>>,
    /// Advertised addresses and ports. A host that is a name has no address.
    pub(super) brokers: Vec<(Option<IpAddr>, u16)>,
    pub(super) topic: Option<TopicId>,
    /// It has neither an error code nor a fault.
    pub(super) is_success: bool,
    host: Option<IpAddr>,
    is_request: bool,
    is_done: bool,
}

const MAX_BROKERS: usize = 1 << 10;
/// Kafka's own ids have 22 characters.
const MAX_ID: usize = 255;

impl Signs {
    pub(super) fn read(layout: &MessageLayout<'_>, frame: &[u8]) -> Self {
        let mut signs = Self { is_success: true, is_request: layout.side == Side::Request, ..Self::default() };
        dissect::<dyn Visitor>(layout, frame, &mut signs);
        signs
    }
}

impl<'p> Visitor<'p> for Signs {
    fn secret_access(&self) -> SecretAccess {
        // The connection has sealed a request with a secret. Otherwise the part that isn't read would be searched for one.
        if self.is_request { SecretAccess::Internal } else { SecretAccess::Withheld }
    }

    fn value(&mut self, member: Member<'p>, value: Value<'_>, _: Span) {
        let Some(field) = member.field().filter(|_| !self.is_done) else { return };
        match (&*field.name, value) {
            ("ClusterId", Value::String(id)) => {
                self.cluster_id = id.filter(|id| (1..=MAX_ID).contains(&id.len())).map(Into::into);
                self.is_done = true;
            }
            ("Host", Value::String(host)) => self.host = host.and_then(|host| str::from_utf8(host).ok()?.parse().ok()),
            ("Port", Value::Int(port)) if self.brokers.len() < MAX_BROKERS => {
                self.brokers.extend(u16::try_from(port).map(|port| (self.host, port)));
            }
            // The ids 0 and 1 are reserved, and the same in every cluster.
            (_, Value::Uuid(id)) if field.meaning == Some(Meaning::TopicId) && u128::from_be_bytes(id) > 1 => {
                self.topic.get_or_insert(id);
            }
            (_, Value::Int(code)) if field.is_error_code => self.is_success &= code == 0,
            _ => {}
        }
    }

    fn is_full(&self) -> bool {
        self.is_done
    }

    fn fault(&mut self, _: &Fault) {
        (self.is_success, self.is_done) = (false, true);
    }
}

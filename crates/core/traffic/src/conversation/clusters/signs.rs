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
    access: SecretAccess,
    is_done: bool,
}

const MAX_BROKERS: usize = 1 << 10;
/// Kafka's own ids have 22 characters.
const MAX_ID: usize = 255;

impl Signs {
    /// `known_id` is a cluster id that an earlier response has stated.
    pub(super) fn read(layout: &MessageLayout<'_>, frame: &[u8], known_id: Option<&[u8]>) -> Self {
        // To withhold secrets, the decoder would walk through the whole message, and search a part that isn't read.
        let signs = Self::read_with(SecretAccess::Internal, layout, frame);
        // Only the cluster id is ever shown. In a misread response, a new one may be a secret. The connection has sealed a
        // request with one.
        let may_be_secret =
            layout.side == Side::Response && signs.cluster_id.as_deref().is_some_and(|id| Some(id) != known_id);
        if may_be_secret { Self::read_with(SecretAccess::Withheld, layout, frame) } else { signs }
    }

    fn read_with(access: SecretAccess, layout: &MessageLayout<'_>, frame: &[u8]) -> Self {
        let mut signs = Self { is_success: true, access, ..Self::default() };
        dissect::<dyn Visitor>(layout, frame, &mut signs);
        signs
    }
}

impl<'p> Visitor<'p> for Signs {
    fn secret_access(&self) -> SecretAccess {
        self.access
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

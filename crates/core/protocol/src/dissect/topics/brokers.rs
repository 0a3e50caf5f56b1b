//! Which broker answers at each address. This is kept, versioned and looked ahead for together with the names of topics.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use foldhash::HashMap;

use super::{LookAhead, TopicNames, read_until};

/// Further addresses stay unknown.
const MAX_SERVERS: usize = 1 << 14;

/// What a capture proves about the broker at an address.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct BrokerIdentity {
    /// The node id. It is unknown if several brokers have had the address.
    pub id: Option<i32>,
    /// The advertised host. It is unknown if these brokers advertise different ones.
    pub host: Option<Arc<str>>,
}

/// The identities that each address has had, with the version from which on they are known. A later one only forgets a
/// part of the one before, so an address has at most three.
#[derive(Debug, Clone, Default)]
pub(super) struct Brokers(HashMap<SocketAddr, Vec<(u64, BrokerIdentity)>>);

impl BrokerIdentity {
    fn common_part(&self, other: &Self) -> Self {
        Self {
            id: if self.id == other.id { self.id } else { None },
            host: if self.host == other.host { self.host.clone() } else { None },
        }
    }
}

impl TopicNames {
    /// The broker at an address. It looks ahead to the end, because any later message may show a second broker there.
    pub fn broker(&self, server: SocketAddr) -> BrokerIdentity {
        if let Some(ahead) = &self.shared.brokers_ahead {
            return read_until(ahead, &|_| false).known_broker(server).unwrap_or_default();
        }
        let ahead = self.read_ahead(&|_| false);
        self.report().has_asked_for_broker = true;
        // The messages may have overtaken a look-ahead that has stopped at its limit.
        let latest = ahead.as_ref().filter(|ahead| ahead.version >= self.version).unwrap_or(self);
        latest.known_broker(server).unwrap_or_default()
    }

    /// Whether a [broker](TopicNames::broker) was looked up in what may be only a part of the capture.
    pub fn has_asked_for_broker(&self) -> bool {
        self.report().has_asked_for_broker
    }

    /// A [fork](TopicNames::fork) that has all its brokers from a reader of the whole capture, which only starts if somebody
    /// asks for one. That saves the other readers a walk through each new Metadata response.
    #[must_use]
    pub fn leaving_brokers_to(&self, ahead: impl LookAhead + 'static) -> Self {
        self.fork_with(self.shared.ahead.clone(), Some(Arc::new(Mutex::new(ahead))))
    }

    /// Whether a reader has to [prove brokers](TopicNames::prove_broker).
    #[inline]
    pub fn needs_brokers(&self) -> bool {
        self.shared.brokers_ahead.is_none()
    }

    fn known_broker(&self, server: SocketAddr) -> Option<BrokerIdentity> {
        let table = self.table();
        let (_, identity) = table.brokers.0.get(&server)?.iter().rfind(|(since, _)| *since <= self.version)?;
        Some(identity.clone())
    }

    /// Notes proof that a broker answers at an address. Of contradicting proofs, only what they have in common remains.
    pub fn prove_broker(&mut self, server: SocketAddr, proven: &BrokerIdentity) {
        let known = self.known_broker(server);
        let identity = known.as_ref().map_or_else(|| proven.clone(), |known| known.common_part(proven));
        let has_room = known.is_some() || self.table().brokers.0.len() < MAX_SERVERS;
        if !has_room || known.as_ref() == Some(&identity) {
            return;
        }
        self.change(|table, _| {
            let version = table.next_version();
            table.brokers.0.entry(server).or_default().push((version, identity));
        });
    }
}

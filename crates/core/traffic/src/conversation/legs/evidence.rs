//! What it takes to prove that one connection forwards another.

use std::hash::BuildHasher;
use std::net::{IpAddr, SocketAddr};

use foldhash::HashSet;
use foldhash::fast::FixedState;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;

use crate::conversation::Message;
use crate::conversation::context::leading_int;

/// Bytes of a message that are compared. They include the checksum of the first batch.
const COMPARED: u64 = 512;
const MAX_ROUTES: usize = 1 << 12;

/// The rounds in a row of two connections.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Rounds {
    lookups: u8,
    unanswered: u8,
    common: u8,
    individual: u8,
    /// When the last one ended.
    end: Option<Time>,
}

impl Rounds {
    /// Exchanges that were in flight together are one coincidence, so only the first of them counts, or the first
    /// individual one.
    pub(super) fn add(&mut self, (start, end): (Time, Time), weight: Weight) {
        if self.end > Some(start) && (weight != Weight::Individual || self.individual > 0) {
            return;
        }
        let count = match weight {
            Weight::Lookup => &mut self.lookups,
            Weight::Unanswered => &mut self.unanswered,
            Weight::Common => &mut self.common,
            Weight::Individual => &mut self.individual,
        };
        (*count, self.end) = (count.saturating_add(1), Some(end));
    }

    /// After a contradiction it takes twice as much, because chance gets further tries.
    pub(super) fn prove(self, relation: Relation, is_doubted: bool) -> bool {
        // A client that writes the same records to two clusters has these, too, but gets different answers to lookups.
        let unanswered = if relation <= Relation::Through || self.lookups >= 2 { self.unanswered } else { 0 };
        let points = u16::from(self.lookups.min(2))
            + u16::from(unanswered)
            + u16::from(self.common)
            + 3 * u16::from(self.individual);
        let needed = match relation {
            Relation::Known => 1,
            Relation::Through => 2,
            Relation::Unknown if self.individual == 0 && unanswered == 0 => return false,
            Relation::Local | Relation::Unknown => 5,
        };
        points >= if is_doubted { 2 * needed } else { needed }
    }
}

/// How easily two connections have the same exchange without a proxy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Weight {
    /// Any broker gives the same response, and clients ask several at once.
    Lookup,
    /// A Produce request with `acks=0`.
    Unanswered,
    /// Two instances of an application can have it with the same broker.
    Common,
    /// It has something that a cluster gives out once: an offset, or the id of a member, producer or session.
    Individual,
}

impl Weight {
    pub(super) fn of(response: &Message<'_, '_>) -> Self {
        let has = |name| leading_int(&response.layout, response.frame, name).is_some_and(|value| value != 0);
        match response.key() {
            Some(ApiKey::PRODUCE) => Self::Individual,
            _ if has("ErrorCode") => Self::Lookup,
            Some(ApiKey::FETCH) if has("SessionId") => Self::Individual,
            Some(
                ApiKey::JOIN_GROUP
                | ApiKey::SYNC_GROUP
                | ApiKey::HEARTBEAT
                | ApiKey::CONSUMER_GROUP_HEARTBEAT
                | ApiKey::SHARE_GROUP_HEARTBEAT
                | ApiKey::STREAMS_GROUP_HEARTBEAT
                | ApiKey::SHARE_FETCH
                | ApiKey::INIT_PRODUCER_ID
                | ApiKey::END_TXN,
            ) => Self::Individual,
            Some(ApiKey::FETCH | ApiKey::LIST_OFFSETS | ApiKey::OFFSET_FETCH | ApiKey::OFFSET_COMMIT) => Self::Common,
            _ => Self::Lookup,
        }
    }
}

/// What the addresses of a possible front and back suggest, the strongest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Relation {
    /// Other connections have proven this route.
    Known,
    /// The back leaves the host at which the front ends, or names the same client in a PROXY protocol header.
    Through,
    /// The same within one host, where that is true of any two connections.
    Local,
    /// Nothing, as with a transparent proxy or one with several addresses.
    Unknown,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Ends {
    pub(super) client: SocketAddr,
    pub(super) server: SocketAddr,
}

impl Ends {
    /// Both legs only have the same server if a transparent proxy runs beside the client or the broker.
    pub(super) fn may_lead_to(self, back: Self) -> bool {
        let (host, proxy) = (self.client.ip(), back.client.ip());
        self.server != back.server || host == proxy || proxy.is_loopback() && !host.is_loopback()
    }
}

/// The proxies that were proven.
#[derive(Debug, Default)]
pub(super) struct Routes {
    /// Where each listens, the address from which it connects, and the broker.
    known: HashSet<(SocketAddr, IpAddr, SocketAddr)>,
    /// The first two without the port, if they are neither the client's address nor the broker's.
    hosts: HashSet<(IpAddr, IpAddr)>,
}

impl Routes {
    pub(super) fn learn(&mut self, front: Ends, back: Ends) {
        if self.known.len() >= MAX_ROUTES {
            *self = Self::default();
        }
        self.known.insert((front.server, back.client.ip(), back.server));
        if front.server.ip() != back.server.ip() && front.client.ip() != back.client.ip() {
            self.hosts.insert((front.server.ip(), back.client.ip()));
        }
    }

    pub(super) fn relation(&self, front: Ends, back: Ends) -> Relation {
        let (entry, exit) = (front.server.ip(), back.client.ip());
        let is_one_host = entry == exit || entry.is_loopback() || self.hosts.contains(&(entry, exit));
        let is_within = if entry.is_loopback() { back.server.ip().is_loopback() } else { front.client.ip() == exit };
        if front.server == back.server {
            Relation::Unknown
        } else if self.known.contains(&(front.server, exit, back.server)) {
            Relation::Known
        } else if front.client == back.client || is_one_host && !is_within {
            Relation::Through
        } else if is_one_host {
            Relation::Local
        } else {
            Relation::Unknown
        }
    }
}

/// The size, API, version and correlation id of a request.
pub(super) type Head = [u8; 12];

/// Stands for the bytes of a message.
#[derive(Debug, Clone, Copy)]
pub(super) struct Digest {
    pub(super) head: Head,
    /// `None` if some of the compared bytes weren't captured.
    hash: Option<u64>,
}

impl Digest {
    pub(super) fn of(message: &Message<'_, '_>) -> Self {
        // The legs may have different logins, so that only one of them has a copy masked.
        let compared = message.as_sent().frame.get(..message.size().min(COMPARED) as usize);
        let head = message.frame.first_chunk().copied().unwrap_or_default();
        Self { head, hash: compared.map(|bytes| FixedState::default().hash_one(bytes)) }
    }

    pub(super) fn is_complete(&self) -> bool {
        self.hash.is_some()
    }

    pub(super) fn may_equal(&self, other: &Self) -> bool {
        self.head == other.head && self.hash.zip(other.hash).is_none_or(|(one, other)| one == other)
    }
}

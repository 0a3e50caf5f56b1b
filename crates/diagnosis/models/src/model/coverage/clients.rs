//! The coverage of clients and hosts, which is that of all connections that they may have used.
//!
//! It depends on the whole capture and on other models. So it isn't updated with each message, but indexed when a scene is
//! built. Without that index, no client counts as watched.

use std::cmp::max_by_key;
use std::net::{IpAddr, SocketAddr};

use foldhash::{HashMap, HashSet};

use super::{Coverage, Recorded, Silence, Watched};
use crate::model::connections::Connection;
use crate::observation::{Instance, Place, Symbol, Symbols};
use kafkascope_base::dev_assert;

/// Why fetches of a partition may not have been recognized, the most specific reason first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Blind {
    TopicId,
    /// A fetch session that began before the capture only names a partition once that has records to return.
    EarlierSession,
    Gap,
    Encrypted,
}

impl Blind {
    pub fn text(self) -> &'static str {
        match self {
            Self::TopicId => "some topics are only known by id",
            Self::EarlierSession => "a fetch session began before the capture",
            Self::Gap => "packets are missing or truncated",
            Self::Encrypted => "some connections aren't decrypted",
        }
    }
}

/// Where the capture was taken, as far as the hosts and brokers in it show that.
#[derive(Debug, Default)]
pub(crate) struct Vantage {
    /// The hosts of the applications that each broker has exchanged messages with.
    pub hosts_by_broker: HashMap<SocketAddr, HashSet<IpAddr>>,
    /// Hosts that the capture only shows with one broker of a larger cluster, as a capture at that broker does.
    pub partly_seen_hosts: HashSet<IpAddr>,
    /// The capture was taken at the one host that all of its clients run on.
    pub is_of_one_host: bool,
}

/// What [`Coverage`] looks up to answer questions about clients and hosts.
#[derive(Debug, Default)]
pub(crate) struct ClientIndex {
    vantage: Vantage,
    clients: HashMap<Instance, ClientCoverage>,
    /// What hides the fetches of each host. Every entry is repeated under `None`, which stands for any host.
    blind_spots: HashSet<(Option<IpAddr>, Blind)>,
    unresolved_fetches: HashSet<UnresolvedFetch>,
}

#[derive(Debug, Clone, Copy)]
struct ClientCoverage {
    /// The period of the connection that was captured until the latest time, including its gaps.
    recorded: Recorded,
    /// `None` if any connection of the client may have missed messages.
    watched: Option<Watched>,
    /// No message of the client is truncated.
    has_contents: bool,
}

/// A host fetches a partition of a topic whose name and id the capture doesn't link.
#[derive(Debug, PartialEq, Eq, Hash)]
struct UnresolvedFetch {
    /// `None` stands for any host.
    host: Option<IpAddr>,
    partition: i64,
    topic: KnownBy,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum KnownBy {
    Name,
    Id,
    NameAndId,
}

impl KnownBy {
    fn of(topic: Symbol, names: &Symbols) -> Self {
        if names.generation(topic).is_none() {
            Self::Id
        } else if names.topic_id(topic).is_none() {
            Self::Name
        } else {
            Self::NameAndId
        }
    }
}

impl ClientCoverage {
    fn add(&mut self, connection: Self) {
        self.recorded = max_by_key(self.recorded, connection.recorded, |recorded| recorded.end());
        self.watched = match (self.watched, connection.watched) {
            (Some(known), Some(new)) => Some(max_by_key(known, new, |watched| watched.end())),
            _ => None,
        };
        self.has_contents &= connection.has_contents;
    }
}

impl ClientIndex {
    pub(crate) fn new(coverage: &Coverage, connections: &[&Connection], vantage: Vantage) -> Self {
        let mut index = Self { vantage, ..Self::default() };
        for connection in connections.iter().filter(|connection| connection.is_undecrypted()) {
            index.add_blind_spot(connection.client.ip(), Blind::Encrypted);
        }
        for connection in connections.iter().filter(|connection| connection.has_messages()) {
            index.add_connection(connection, coverage);
        }
        index
    }

    fn add_connection(&mut self, connection: &Connection, coverage: &Coverage) {
        let client = connection.instance();
        // If the client uses TLS, any undecrypted connection of its host may be its own.
        let lacks_keys =
            connection.tls().is_some() && self.blind_spots.contains(&(Some(client.host), Blind::Encrypted));
        let covered = ClientCoverage {
            recorded: coverage.messages(connection),
            watched: if lacks_keys { None } else { coverage.throughout(connection) },
            has_contents: coverage.has_whole_messages(connection),
        };
        self.clients.entry(client).and_modify(|known| known.add(covered)).or_insert(covered);
    }

    pub(crate) fn add_blind_spot(&mut self, host: IpAddr, blind: Blind) {
        self.blind_spots.extend([(None, blind), (Some(host), blind)]);
    }

    /// Notes that a consumer on a host has named a partition in its fetches.
    pub(crate) fn add_fetch(&mut self, host: IpAddr, (topic, partition): Place, names: &Symbols) {
        let topic = KnownBy::of(topic, names);
        if topic != KnownBy::NameAndId {
            self.unresolved_fetches.extend([None, Some(host)].map(|host| UnresolvedFetch { host, partition, topic }));
        }
    }

    /// Whether a host may fetch a partition by the id of a topic that is only known by name, or the other way round.
    fn has_alias(&self, host: Option<IpAddr>, (topic, partition): Place, names: &Symbols) -> bool {
        let alias = match KnownBy::of(topic, names) {
            KnownBy::Name => KnownBy::Id,
            KnownBy::Id => KnownBy::Name,
            KnownBy::NameAndId => return false,
        };
        self.unresolved_fetches.contains(&UnresolvedFetch { host, partition, topic: alias })
    }
}

impl Coverage {
    /// Builds the index of clients, unless it is up to date.
    pub(crate) fn index_clients(&self, build: impl FnOnce() -> ClientIndex) {
        self.clients.get_or_init(build);
    }

    fn index(&self) -> Option<&ClientIndex> {
        dev_assert!(self.clients.get().is_some(), "clients are only indexed for a scene");
        self.clients.get()
    }

    fn of_client(&self, client: Instance) -> Option<&ClientCoverage> {
        self.index()?.clients.get(&client)
    }

    /// The proof for what a client never did: all of its messages in the time of the capture are known.
    pub fn client(&self, client: Instance) -> Option<Watched> {
        self.of_client(client)?.watched
    }

    /// Whether all messages of a client were captured in full.
    pub fn has_contents(&self, client: Instance) -> bool {
        self.of_client(client).is_some_and(|covered| covered.watched.is_some() && covered.has_contents)
    }

    /// The period in which the traffic of a client was captured, including gaps.
    pub fn client_period(&self, client: Instance) -> Option<Recorded> {
        Some(self.of_client(client)?.recorded)
    }

    /// Whether the capture was taken at the one host of its clients, and so has their requests to all brokers.
    pub(crate) fn is_of_one_host(&self) -> bool {
        self.index().is_some_and(|index| index.vantage.is_of_one_host)
    }

    /// Whether the capture has messages between an application on a host and a broker.
    pub(crate) fn has_path(&self, host: IpAddr, broker: SocketAddr) -> bool {
        let hosts = self.index().and_then(|index| index.vantage.hosts_by_broker.get(&broker));
        hosts.is_some_and(|hosts| hosts.contains(&host))
    }

    /// Whether the clients of a host may use brokers that are outside the capture.
    pub fn is_partly_seen(&self, host: IpAddr) -> bool {
        self.index().is_none_or(|index| index.vantage.partly_seen_hosts.contains(&host))
    }

    /// Whether a client may have spent a silence with a broker outside the capture: it has left its connection, and the
    /// capture wouldn't show where it went.
    pub fn may_have_moved(&self, silence: Silence, host: IpAddr) -> bool {
        silence.former_connection().is_some() && self.is_partly_seen(host)
    }

    /// What may hide that a host, or with `None` any host, fetches a partition. The question is about hosts because an
    /// application can commit and fetch with different client ids.
    pub fn hidden_fetches(&self, names: &Symbols, host: Option<IpAddr>, place: Place) -> impl Iterator<Item = Blind> {
        let applies = move |blind: &Blind| {
            let Some(index) = self.index() else { return true };
            match blind {
                Blind::TopicId => index.has_alias(host, place, names),
                _ => index.blind_spots.contains(&(host, *blind)),
            }
        };
        [Blind::TopicId, Blind::EarlierSession, Blind::Gap, Blind::Encrypted].into_iter().filter(applies)
    }
}

//! Which hosts have reached which brokers, and what kept them from it.
//!
//! [`Connectivity`] is the first part of a scene. It picks the connections to brokers, and indexes them once for all rules.

mod encrypted;
mod listeners;
mod lookups;
mod reachability;
mod vantage;

use std::net::{IpAddr, SocketAddr};

use foldhash::fast::RandomState;
use foldhash::{HashMap, HashSet};
use indexmap::IndexMap;
use kafkascope_base::time::Time;

pub use self::encrypted::{Encrypted, Traffic};
pub use self::listeners::ListenerSecurity;
pub use self::lookups::Lookup;
pub use self::reachability::{Advertisement, Reachability};
use super::attempts::Attempts;
use super::nodes::{Outage, Pauses, Restarts, outages, pauses};
use crate::model::{Brokers, Connection, IcmpError, Library, LostRequest, Models, Path, Progress, RefusedLogin};
use crate::observation::{Client, Symbol, Symbols};

/// The port that brokers use by default.
const KAFKA_PORT: u16 = 9092;

#[derive(Debug)]
pub struct Connectivity<'m> {
    pub models: &'m Models,
    pub outages: Vec<Outage>,
    pub restarts: Restarts<'m>,
    pub pauses: Pauses<'m>,
    brokers: Brokers<'m>,
    /// The connections to brokers, in the order in which they were opened.
    all: Vec<&'m Connection>,
    by_path: IndexMap<Path, Vec<&'m Connection>, RandomState>,
    failed_attempts: Vec<Attempts>,
    lookups: Vec<Lookup<'m>>,
    reached_ports: HashSet<ReachedPort>,
    /// The furthest that each client of a host has got. `None` stands for any client of that host.
    progress: HashMap<(IpAddr, Option<Client>), Progress>,
    /// The library of some clients is `None` if they have different ones.
    libraries: HashMap<ClientPattern, Option<Library>>,
}

/// A broker port to which a connection was established.
#[derive(Debug, PartialEq, Eq, Hash)]
struct ReachedPort {
    port: u16,
    is_ipv6: bool,
}

/// The clients with a host and a client id. `None` matches any.
#[derive(Debug, PartialEq, Eq, Hash)]
struct ClientPattern {
    host: Option<IpAddr>,
    id: Option<Symbol>,
}

/// Why a broker may not support the version of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum VersionConflict {
    /// The broker only offers or has only answered versions up to `latest`.
    TooNew { latest: i64 },
    /// Kafka 4 has removed the version, and the broker has answered no such version.
    Removed,
}

impl<'m> Connectivity<'m> {
    /// This also indexes the coverage of clients, so that [`Coverage`](crate::model::Coverage) can answer for them.
    pub fn new(models: &'m Models) -> Self {
        // Connections whose messages are all outside of a range of time would look as if they had none.
        let only_selected = models.coverage.has_range();
        let all = if only_selected { models.selected_connections() } else { models.kafka_connections() };
        models.coverage.index_clients(|| vantage::client_index(models, &all));

        let mut by_path = IndexMap::<Path, Vec<&Connection>, RandomState>::default();
        for connection in &all {
            by_path.entry(connection.path()).or_default().push(connection);
        }
        let failed_attempts = Attempts::find(models, &by_path.values().map(Vec::as_slice).collect::<Vec<_>>());
        let outages = outages(models, &failed_attempts);
        let restarts = Restarts::new(&models.nodes, &failed_attempts, &outages);
        Self {
            models,
            brokers: models.connections.brokers(models.nodes.listeners(&models.names)),
            pauses: pauses(models, &all),
            lookups: lookups::of_brokers(models, &all, &restarts),
            reached_ports: reached_ports(&all),
            progress: furthest_progress(&all),
            libraries: common_libraries(&all, &models.names),
            outages,
            restarts,
            all,
            by_path,
            failed_attempts,
        }
    }

    pub fn brokers(&self) -> &Brokers<'m> {
        &self.brokers
    }

    /// All connections that a finding or a remark about Kafka can rest on, in no particular order. If no broker is known,
    /// any connection may be one to a broker, unless it is known to have another protocol.
    pub fn concerning_kafka(&self) -> Vec<&'m Connection> {
        let concerns_kafka = |connection: &&Connection| {
            let is_turned_away = connection.rejected_protocol().is_some() && self.is_to_broker(connection);
            let is_unidentified = connection.tls().is_some() || self.all.is_empty();
            self.brokers.serves(connection) || is_turned_away || is_unidentified && connection.may_be_to_broker()
        };
        self.models.connections.all().iter().filter(concerns_kafka).collect()
    }

    /// Whether the server of a connection is a broker, whatever its client has sent.
    pub fn is_to_broker(&self, connection: &Connection) -> bool {
        connection.broker.port() == KAFKA_PORT
            || connection.generator().is_some()
            || self.brokers.has(connection.broker)
            || !self.on_path(connection.path()).is_empty()
    }

    /// The names that were looked up to reach brokers, also with search domains.
    pub fn names_of_brokers(&self) -> impl Iterator<Item = &'m str> {
        lookups::names_of_brokers(self.models, &self.all, &self.restarts).into_iter()
    }

    /// The connections of clients, oldest first. The second legs of proxies are left out, since they repeat what clients do.
    pub fn connections(&self) -> impl Iterator<Item = &'m Connection> {
        self.all_legs().filter(|connection| !connection.is_forwarded)
    }

    /// The connections including the second legs of proxies, for questions about the network.
    pub fn all_legs(&self) -> impl Iterator<Item = &'m Connection> {
        self.all.iter().copied()
    }

    /// Each pair of a host and a broker, with its connections and attempts, oldest first.
    pub fn paths(&self) -> impl Iterator<Item = (Path, &[&'m Connection])> {
        self.by_path.iter().map(|(path, connections)| (*path, connections.as_slice()))
    }

    /// The connections and attempts from one host to one broker, oldest first.
    pub fn on_path(&self, path: Path) -> &[&'m Connection] {
        self.by_path.get(&path).map_or(&[], Vec::as_slice)
    }

    /// When a client went on with another connection, although the capture has no end of the one with its overdue requests.
    pub fn abandoned(&self, connection: &Connection) -> Option<Time> {
        /// This bounds the work. A client that has given up connects again at once.
        const MAX_COMPARED: usize = 256;

        let asked = connection.due_requests()?.first()?;
        let resent = connection.resent_elsewhere.filter(|time| *time > asked);
        if !connection.may_hide_close() {
            return resent;
        }
        let on_path = self.on_path(connection.path());
        let mut later =
            on_path.iter().skip(on_path.partition_point(|other| other.opened() <= asked)).take(MAX_COMPARED);
        let successor = later.find(|other| other.has_start() && other.instance() == connection.instance());
        successor.map(|other| other.opened()).into_iter().chain(resent).min()
    }

    pub fn failed_attempts(&self) -> &[Attempts] {
        &self.failed_attempts
    }

    /// The DNS lookups of brokers' names that have failed or changed their result.
    pub fn lookups(&self) -> &[Lookup<'m>] {
        &self.lookups
    }

    pub fn icmp_error(&self, connection: &Connection) -> Option<IcmpError> {
        self.models.connections.network.icmp_error(connection.client, connection.broker)
    }

    /// Whether the port of an IPv6 address was reached with IPv4, or the other way round. Clients try all addresses of a
    /// name, so failures at this address may then be harmless.
    pub fn has_other_family(&self, broker: SocketAddr) -> bool {
        self.reached_ports.contains(&ReachedPort { port: broker.port(), is_ipv6: !broker.is_ipv6() })
    }

    /// Builds an index of what else is known about the addresses that hosts try to reach.
    pub fn reachability(&self) -> Reachability<'m> {
        Reachability::new(self.models, &self.all, &self.lookups)
    }

    /// Builds an index of the listeners that work with and without TLS and SASL.
    pub fn listener_security(&self) -> ListenerSecurity {
        ListenerSecurity::new(self.models.connections.all(), self.connections())
    }

    /// Why a broker may not support the version of a request that it hasn't answered.
    pub fn version_conflict(&self, broker: SocketAddr, lost: LostRequest) -> Option<VersionConflict> {
        let Some(server) = self.models.nodes.server(broker) else {
            return lost.is_removed.then_some(VersionConflict::Removed);
        };
        if let Some(api) = lost.request.key
            && let Some(latest) = server.max_version(api).max(server.max_answered_version(api).map(i64::from))
            && latest < i64::from(lost.version)
        {
            return Some(VersionConflict::TooNew { latest });
        }
        (lost.is_removed && !server.has_removed_versions()).then_some(VersionConflict::Removed)
    }

    pub fn refused_logins(&self) -> impl Iterator<Item = (&'m Connection, &'m RefusedLogin)> {
        self.connections().filter_map(|connection| Some((connection, connection.trouble()?.refused_login()?)))
    }

    /// The furthest that a client of a host, or with `None` any of its clients, has got with any broker.
    pub fn progress(&self, host: IpAddr, client: Option<Client>) -> Progress {
        self.progress.get(&(host, client)).copied().unwrap_or(Progress::None)
    }

    /// The library of the clients with this host and id, if it is known and the same for all. `None` matches any.
    pub fn client_library(&self, host: Option<IpAddr>, id: Option<Symbol>) -> Option<Library> {
        *self.libraries.get(&ClientPattern { host, id })?
    }
}

/// The library of a connection's client, by the software name in ApiVersions or else by its client id.
pub fn connection_library(connection: &Connection, names: &Symbols) -> Option<Library> {
    let by_software = connection.software.and_then(|name| Library::of_software(names.bytes(name)));
    by_software.or_else(|| Library::of_client_id(names.bytes(connection.client_id?)))
}

fn reached_ports(connections: &[&Connection]) -> HashSet<ReachedPort> {
    connections
        .iter()
        .filter(|connection| !connection.has_failed())
        .map(|connection| ReachedPort { port: connection.broker.port(), is_ipv6: connection.client.is_ipv6() })
        .collect()
}

fn furthest_progress(connections: &[&Connection]) -> HashMap<(IpAddr, Option<Client>), Progress> {
    let mut progress = HashMap::default();
    for connection in connections {
        let instance = connection.instance();
        for client in [None, Some(instance.client())] {
            let furthest = progress.entry((instance.host, client)).or_insert(Progress::None);
            *furthest = connection.apparent_progress().max(*furthest);
        }
    }
    progress
}

fn common_libraries(connections: &[&Connection], names: &Symbols) -> HashMap<ClientPattern, Option<Library>> {
    let mut libraries = HashMap::default();
    for connection in connections {
        let Some(library) = connection_library(connection, names) else { continue };
        for host in [Some(connection.client.ip()), None] {
            for id in [connection.client_id, None] {
                let common = libraries.entry(ClientPattern { host, id }).or_insert(Some(library));
                if *common != Some(library) {
                    *common = None;
                }
            }
        }
    }
    libraries
}

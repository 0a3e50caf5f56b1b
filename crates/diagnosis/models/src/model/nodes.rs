//! The brokers and controllers of a capture.
//!
//! **What it knows:** which nodes each cluster has and when they left and came back, which node answers at an address and
//! how fast, the leader and the replicas of each partition, and how far each follower has got.
//!
//! **How:** Metadata responses are all that a capture of clients has. A capture of brokers adds registrations, heartbeats,
//! the metadata log and the fetches of followers. Between such statements, it shows who serves or refuses a partition.
//!
//! **Bounds:** a state is that of the last message that had it, and may have changed since. Host names aren't resolved.
//! [`Nodes::limits`] tells when there were more nodes, addresses or partitions than its tables hold.
//!
//! Node ids repeat between clusters, so each [`Cluster`] has its own nodes and quorum. Tables of addresses and partitions
//! are shared: the symbol of a topic already says which cluster it is in.
//!
//! This file has the queries. The modules `topology`, `control` and `serving` feed the model.

mod address;
mod api_keys;
mod cluster;
mod commands;
mod control;
mod delays;
mod departure;
mod duty;
mod followers;
mod leaders;
mod leadership;
mod node;
mod periods;
mod quorum;
mod roster;
mod server;
mod serving;
mod topology;
mod views;

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use foldhash::HashMap;
use kafkascope_base::bounded::{SmallTable, Table};
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::ClusterKey;

pub use self::address::{HostPort, address_of};
pub use self::cluster::Cluster;
pub use self::delays::{Delays, SlowResponse};
pub(crate) use self::departure::LostContact;
pub use self::departure::{Departure, SHUTDOWN};
pub(crate) use self::followers::ReplicaFetcher;
pub use self::followers::{Divergence, Followers, Replica, ReplicaProgress, ReplicaSilence, SlowFetch};
use self::leaders::Leaders;
pub use self::leadership::{Leadership, Reassignment};
pub use self::node::{Absence, ClusterNode, Downtime};
pub use self::quorum::{ActiveController, Quorum, VoterAddress};
pub use self::server::Server;
pub use self::serving::Misdirection;
pub use self::topology::Detour;
pub use self::views::{BrokerList, ClusterAnswers, ClusterIds, SharedAddress};
use super::{Bursts, Tally};
use crate::observation::{Instance, Place, Symbol, Symbols};

const MAX_BROKERS: usize = 1 << 10;
/// Brokers learn of a change one after the other. For this margin, a message with the old state is taken to be outdated.
const PROPAGATION: Duration = Duration::from_seconds(2);

#[derive(Debug, Default)]
pub struct Nodes {
    /// The clusters with captured messages.
    clusters: BTreeMap<ClusterKey, Cluster>,
    servers: Table<SocketAddr, Server, MAX_BROKERS>,
    cluster_ids: Table<SocketAddr, ClusterIds, MAX_BROKERS>,
    advertised: Table<HostPort, Tally>,
    /// Grows whenever a node is advertised. Until it does, a server needn't look up again which node it is.
    address_revision: u64,
    detours: SmallTable<(Instance, HostPort), Option<Detour>>,
    leaders: Leaders,
    followers: Followers,
    misdirections: SmallTable<Misdirection, Bursts>,
}

/// The ids of a leader in another rack than a consumer's, and of an in-sync follower in the consumer's rack.
#[derive(Debug, Clone, Copy)]
pub(crate) struct NearerReplica {
    pub leader: i64,
    pub follower: i64,
}

/// Clusters, nodes and their addresses.
impl Nodes {
    pub fn clusters(&self) -> impl ExactSizeIterator<Item = &Cluster> {
        self.clusters.values()
    }

    pub fn cluster(&self, key: ClusterKey) -> Option<&Cluster> {
        self.clusters.get(&key)
    }

    /// The cluster that answers at an address or, if none does, the only one that can have a node there.
    pub fn cluster_at(&self, address: SocketAddr) -> Option<&Cluster> {
        if let Some(server) = self.server(address) {
            return self.cluster(server.cluster());
        }
        if let Some(cluster) = only(self.clusters()) {
            return Some(cluster);
        }
        only(self.clusters().filter(|cluster| cluster.roster.stated_at(address).is_some()))
    }

    /// The id of the node at an address: by what nodes advertise and register, by what the address has served, or by its
    /// host.
    pub fn id_at(&self, address: SocketAddr) -> Option<i64> {
        let roster = &self.cluster_at(address)?.roster;
        if let Some(id) = roster.stated_at(address) {
            return Some(id);
        }
        let Some(server) = self.server(address) else { return roster.on_host(address.ip()) };
        // No node follows itself.
        let is_possible = |id: &i64| !server.is_followed_by(*id);
        server.acting_node().filter(is_possible).or_else(|| roster.on_host(address.ip()).filter(is_possible))
    }

    /// The cluster and the id of the node at an address, which together identify it in the capture.
    pub fn key_at(&self, address: SocketAddr) -> Option<(ClusterKey, i64)> {
        Some((self.cluster_at(address)?.key, self.id_at(address)?))
    }

    pub fn node_at(&self, address: SocketAddr) -> Option<&ClusterNode> {
        self.cluster_at(address)?.node(self.id_at(address)?)
    }

    /// Whether the node ids at two addresses are known and equal, as they are for two listeners of one node.
    pub fn have_same_id(&self, one: SocketAddr, other: SocketAddr) -> bool {
        self.id_at(one).is_some_and(|id| self.id_at(other) == Some(id))
    }

    pub fn server(&self, address: SocketAddr) -> Option<&Server> {
        self.servers.get(&address)
    }

    /// The addresses that have answered, in the order of their first responses.
    pub fn servers(&self) -> impl Iterator<Item = (SocketAddr, &Server)> {
        self.servers.rows().map(|(address, server)| (*address, server))
    }

    pub fn servers_of(&self, cluster: ClusterKey) -> impl Iterator<Item = (SocketAddr, &Server)> {
        self.servers().filter(move |(_, server)| server.cluster() == cluster)
    }

    /// The cluster ids in the Metadata responses of each address.
    pub fn cluster_ids(&self) -> impl Iterator<Item = (SocketAddr, &ClusterIds)> {
        self.cluster_ids.rows().map(|(address, ids)| (*address, ids))
    }

    pub fn cluster_ids_at(&self, address: SocketAddr) -> Option<&ClusterIds> {
        self.cluster_ids.get(&address)
    }

    /// The addresses to which Metadata and `FindCoordinator` have sent clients, with these responses.
    pub fn advertised(&self) -> impl Iterator<Item = (HostPort, &Tally)> {
        self.advertised.rows().map(|(address, responses)| (*address, responses))
    }

    pub fn is_advertised(&self, address: HostPort) -> bool {
        self.advertised.get(&address).is_some()
    }

    /// The advertised IP addresses, which are unknown for host names, and ports.
    pub(crate) fn listeners(&self, names: &Symbols) -> impl Iterator<Item = (Option<IpAddr>, i64)> {
        self.advertised().map(|(address, _)| (address.ip(names), address.port))
    }

    /// The addresses in NodeEndpoints that differ from those in Metadata, for each client that got them.
    pub fn detours(&self) -> impl Iterator<Item = &Detour> {
        self.detours.rows().filter_map(|(_, detour)| detour.as_ref())
    }
}

/// Leaders and followers of partitions.
impl Nodes {
    pub fn leadership(&self, place: Place) -> Option<&Leadership> {
        self.leaders.get(place)
    }

    /// All partitions whose leader or replicas a message has named, including those of deleted topics.
    pub fn leaderships(&self) -> impl Iterator<Item = (Place, &Leadership)> {
        self.leaders.all()
    }

    pub fn leader(&self, place: Place) -> Option<i64> {
        self.leadership(place)?.leader()
    }

    /// The number of replicas that reassignments add or have added to each broker, by its cluster and id.
    pub fn added_replicas(&self, names: &Symbols) -> HashMap<(ClusterKey, i64), u64> {
        let mut counts = HashMap::default();
        for ((topic, _), leadership) in self.leaderships() {
            let Some(reassignment) = leadership.last_reassignment() else { continue };
            for id in &reassignment.adding {
                *counts.entry((names.cluster(topic), i64::from(*id))).or_default() += 1;
            }
        }
        counts
    }

    /// An in-sync replica of a partition in this rack, if the leader is in another one.
    pub(super) fn nearer_replica(&self, cluster: ClusterKey, place: Place, rack: &str) -> Option<NearerReplica> {
        let cluster = self.cluster(cluster)?;
        let leadership = self.leadership(place)?;
        let leader = leadership.leader()?;
        if cluster.rack(leader)? == rack {
            return None;
        }
        let mut in_sync = leadership.in_sync().iter().copied().map(i64::from);
        let follower = in_sync.rfind(|id| cluster.rack(*id) == Some(rack))?;
        Some(NearerReplica { leader, follower })
    }

    /// The responses that tell a client that it hasn't asked the leader.
    pub fn misdirections(&self) -> impl Iterator<Item = (Misdirection, &Bursts)> {
        self.misdirections.rows().map(|(misdirection, responses)| (*misdirection, responses))
    }

    pub fn followers(&self) -> &Followers {
        &self.followers
    }

    /// The followers that had to truncate their logs.
    pub fn divergences(&self) -> impl Iterator<Item = (Replica, &Divergence)> {
        self.followers.divergences()
    }

    /// The period from the first to the last answered fetch of any follower.
    pub(crate) fn replication_period(&self) -> Option<(Time, Time)> {
        let periods = self.followers.fetchers().filter_map(|(_, fetcher)| fetcher.responses.times);
        periods.reduce(|(start, end), (first, last)| (start.min(first), end.max(last)))
    }
}

impl Nodes {
    /// Makes one topic of those that get the same symbol.
    pub(super) fn unite(&mut self, united: impl Fn(Symbol) -> Symbol) {
        self.followers.unite(&united);
        self.leaders.unite(united);
    }

    /// For each limit, whether it was reached, and what there was too much of.
    pub fn limits(&self) -> [(bool, &'static str); 5] {
        let has_too_many_brokers = self.clusters().any(Cluster::has_overflowed)
            || self.servers.has_overflowed()
            || self.advertised.has_overflowed();
        let has_too_many_periods = self.clusters().flat_map(Cluster::nodes).any(|(_, node)| node.duty.has_forgotten())
            || self.servers().any(|(_, server)| server.declining.has_forgotten());
        [
            (self.followers.has_overflowed(), "replicas"),
            (has_too_many_brokers, "brokers"),
            (has_too_many_periods, "periods of leadership"),
            (self.leaders.has_overflowed(), "partitions"),
            (self.misdirections.has_overflowed(), "different errors"),
        ]
    }
}

/// The item, if there is exactly one.
fn only<T>(mut items: impl Iterator<Item = T>) -> Option<T> {
    let first = items.next()?;
    items.next().is_none().then_some(first)
}

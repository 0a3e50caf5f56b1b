//! Guesses the cluster of a server without proof from what it has in common with other servers.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::BuildHasher;
use std::net::{IpAddr, SocketAddr};

use foldhash::quality::FixedState;
use foldhash::{HashMap, HashSet};
use kafkascope_protocol::dissect::{ClusterKey, TopicId, TopicNames};

/// What servers can have in common.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Tie {
    Topic(TopicId),
    /// A host with the hash of a client id.
    Client(IpAddr, u64),
    /// The server's own host: a broker has several listeners.
    Machine(IpAddr),
    /// Its own host, or that of a client.
    Host(IpAddr),
}

impl Tie {
    const WEAKEST: u8 = 3;

    fn weakness(self) -> u8 {
        match self {
            Self::Topic(_) => 0,
            Self::Client(..) => 1,
            Self::Machine(_) => 2,
            Self::Host(_) => Self::WEAKEST,
        }
    }
}

/// Ties and advertised brokers together. Further ones are ignored, so their servers are left to proof.
const MAX_SIZE: usize = 1 << 17;

#[derive(Debug, Default)]
pub(super) struct Ties {
    servers: BTreeMap<SocketAddr, HashSet<Tie>>,
    /// The clusters with an id, and the ports and addresses that they advertise.
    clusters: BTreeMap<ClusterKey, BTreeSet<(u16, Option<IpAddr>)>>,
    /// How many of them had appeared when each server last served partitions.
    services: HashMap<SocketAddr, usize>,
    /// The most brokers that each cluster has listed at once.
    listed: HashMap<ClusterKey, usize>,
    /// Pairs of addresses that NAT translates into each other.
    pub(super) translated: BTreeSet<(SocketAddr, SocketAddr)>,
    size: usize,
    /// The size at the last guess.
    settled: usize,
}

impl Ties {
    pub(super) fn has_cluster(&self, cluster: ClusterKey) -> bool {
        self.clusters.contains_key(&cluster)
    }

    pub(super) fn has_several_clusters(&self) -> bool {
        self.clusters.len() > 1
    }

    /// Other responses than Metadata name only some nodes, such as the active controller.
    pub(super) fn add_cluster(&mut self, cluster: ClusterKey, brokers: &[(Option<IpAddr>, u16)], are_all: bool) {
        if are_all && !brokers.is_empty() {
            let listed = self.listed.entry(cluster).or_default();
            *listed = brokers.len().max(*listed);
        }
        let known = self.clusters.entry(cluster).or_default();
        for (ip, port) in brokers {
            self.size += usize::from(self.size < MAX_SIZE && known.insert((*port, *ip)));
        }
    }

    pub(super) fn add_connection(&mut self, server: SocketAddr, host: IpAddr, client_id: Option<&[u8]>) {
        let client = Tie::Client(host, FixedState::default().hash_one(client_id));
        for tie in [client, Tie::Machine(server.ip()), Tie::Host(server.ip()), Tie::Host(host)] {
            self.add(server, tie);
        }
    }

    pub(super) fn add_topic(&mut self, server: SocketAddr, topic: TopicId) {
        self.add(server, Tie::Topic(topic));
    }

    pub(super) fn add_service(&mut self, server: SocketAddr) {
        if self.servers.contains_key(&server) {
            self.services.insert(server, self.clusters.len());
        }
    }

    pub(super) fn has_list_since_service(&self, server: SocketAddr) -> bool {
        self.servers.contains_key(&server) && self.services.get(&server).copied().unwrap_or(0) < self.clusters.len()
    }

    fn add(&mut self, server: SocketAddr, tie: Tie) {
        self.size += usize::from(self.size < MAX_SIZE && self.servers.entry(server).or_default().insert(tie));
    }

    /// Guesses the clusters of all servers without proof. Before the end, all belong to the only cluster so far, because
    /// their ties may not have shown yet.
    pub(super) fn settle(&mut self, names: &mut TopicNames, is_end: bool) {
        // Waiting for a share of new ties keeps the work linear.
        let is_due = self.has_several_clusters() && self.size > self.settled + self.settled / 128;
        if self.clusters.is_empty() || !is_end && !is_due {
            return;
        }
        self.settled = self.size;
        let (mut owners, mut open) = (Owners::default(), BTreeSet::new());
        for (cluster, brokers) in &self.clusters {
            let hosts = brokers.iter().filter_map(|(_, ip)| ip.filter(|ip| !ip.is_loopback()));
            owners.add(*cluster, hosts.flat_map(|ip| [Tie::Machine(ip), Tie::Host(ip)]));
        }
        for server in self.servers.keys() {
            match names.proven_cluster(*server, u64::MAX) {
                Some(cluster) => owners.add(cluster, self.of(*server, Tie::WEAKEST)),
                None => open.extend([*server]),
            }
            for tie in self.of(*server, 0) {
                if let Tie::Topic(topic) = tie
                    && let Some(cluster) = names.cluster_of_topic(topic)
                {
                    owners.add(cluster, [tie]);
                }
            }
        }
        for (server, other) in &self.translated {
            let candidates = owners.0.get(&Tie::Machine(other.ip())).filter(|it| it.len() == 1);
            if let Some(&cluster) = candidates.and_then(BTreeSet::first)
                && open.remove(server)
            {
                names.guess_cluster(*server, cluster);
                owners.add(cluster, self.of(*server, Tie::WEAKEST));
            }
        }
        let direct = self.direct_ports();
        for weakness in 0..=Tie::WEAKEST {
            let placed = self.services.keys().filter(|it| !open.contains(it));
            let serving = counts(placed.map(|it| (names.known_cluster(*it, u64::MAX), it.port())));
            for family in self.families(&open, weakness) {
                let ties = family.iter().flat_map(|server| self.of(*server, weakness));
                let mut candidates: BTreeSet<_> =
                    ties.filter_map(|tie| owners.0.get(&tie)).flatten().copied().collect();
                let ports = || family.iter().map(SocketAddr::port);
                // A broker that has stopped isn't listed either, but it serves nothing afterwards.
                let goes_on =
                    |cluster: &ClusterKey| family.iter().any(|it| self.services.get(it) > Some(&cluster.0.into()));
                if weakness == Tie::WEAKEST || candidates.len() > 1 || weakness > 0 && candidates.iter().any(goes_on) {
                    candidates.retain(|cluster| !ports().any(|port| direct.contains(&(*cluster, port))));
                }
                // A common host is too little to give a cluster more servers of partitions on a port than it has brokers.
                if weakness == Tie::WEAKEST {
                    let own = counts(family.iter().filter(|it| self.services.contains_key(it)).map(SocketAddr::port));
                    candidates.retain(|cluster| {
                        let mut totals =
                            own.iter().map(|(port, count)| count + serving.get(&(*cluster, *port)).unwrap_or(&0));
                        self.listed.get(cluster).is_none_or(|listed| totals.all(|total| total <= *listed))
                    });
                }
                if candidates.len() > 1 {
                    candidates.retain(|cluster| ports().all(|port| self.advertises_name(*cluster, port)));
                }
                let Some(cluster) = candidates.first().filter(|_| candidates.len() == 1) else { continue };
                for server in family {
                    names.guess_cluster(server, *cluster);
                    owners.add(*cluster, self.of(server, Tie::WEAKEST));
                    open.remove(&server);
                }
            }
        }
        for server in open {
            names.guess_cluster(server, ClusterKey::UNKNOWN);
        }
    }

    fn of(&self, server: SocketAddr, weakness: u8) -> impl Iterator<Item = Tie> {
        self.servers.get(&server).into_iter().flatten().copied().filter(move |tie| tie.weakness() <= weakness)
    }

    /// Divides servers into the sets that ties up to a weakness connect.
    fn families(&self, servers: &BTreeSet<SocketAddr>, weakness: u8) -> Vec<Vec<SocketAddr>> {
        let (mut holders, mut left, mut all) =
            (HashMap::<Tie, Vec<SocketAddr>>::default(), servers.clone(), Vec::new());
        for server in servers {
            self.of(*server, weakness).for_each(|tie| holders.entry(tie).or_default().push(*server));
        }
        while let Some(first) = left.pop_first() {
            let (mut family, mut reached) = (Vec::new(), vec![first]);
            while let Some(server) = reached.pop() {
                let related = self.of(server, weakness).filter_map(|tie| holders.remove(&tie)).flatten();
                reached.extend(related.filter(|other| left.remove(other)));
                family.push(server);
            }
            all.push(family);
        }
        all
    }

    fn advertises_name(&self, cluster: ClusterKey, port: u16) -> bool {
        self.clusters.get(&cluster).is_some_and(|brokers| brokers.contains(&(port, None)))
    }

    /// The ports on which the packets have the addresses that a cluster advertises. It would have listed any other
    /// broker there.
    fn direct_ports(&self) -> HashSet<(ClusterKey, u16)> {
        let brokers = self.clusters.iter().flat_map(|(cluster, brokers)| brokers.iter().map(|it| (*cluster, *it)));
        brokers
            .filter(|(_, (port, ip))| ip.is_some_and(|ip| self.servers.contains_key(&(ip, *port).into())))
            .map(|(cluster, (port, _))| (cluster, port))
            .filter(|(cluster, port)| self.listed.contains_key(cluster) && !self.advertises_name(*cluster, *port))
            .collect()
    }
}

fn counts<K: Ord>(keys: impl Iterator<Item = K>) -> BTreeMap<K, usize> {
    let mut counts = BTreeMap::new();
    keys.for_each(|key| *counts.entry(key).or_default() += 1);
    counts
}

/// The clusters that have each tie.
#[derive(Debug, Default)]
struct Owners(HashMap<Tie, BTreeSet<ClusterKey>>);

impl Owners {
    fn add(&mut self, cluster: ClusterKey, ties: impl IntoIterator<Item = Tie>) {
        for tie in ties {
            self.0.entry(tie).or_default().insert(cluster);
        }
    }
}

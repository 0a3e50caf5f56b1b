//! Learns which broker answers at each address.
//!
//! Proof is the address in a Metadata response. Host names aren't resolved, and NAT changes addresses, so there are two
//! more proofs: a server's cluster has only one broker, which has its port; or it answers as the leader of a partition.

mod listing;

use std::hash::BuildHasher;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use foldhash::quality::FixedState;
use foldhash::{HashMap, HashSet};
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{BrokerIdentity, ClusterKey, TopicNames};
use kafkascope_protocol::protocol::{ApiKey, Side};

use self::listing::{ListedBroker, ListedPartition, Listing};
use super::clusters::Sighting;

/// A successful write only proves the leader of a Metadata response that is at most this old, because the leader may
/// have changed unseen. A fetch needs no such limit, because its request names the leader's epoch.
const MAX_AGE: i64 = 10 * Time::SECOND;
/// After each new list of leaders, so many messages of a connection are compared with it.
const TRIES: u8 = 16;
/// The number of partitions of a Fetch request that are looked for in its response.
const MAX_FETCHED: usize = 8;
/// The limit of each table. A full one starts again, which only delays proof.
const MAX_ENTRIES: usize = 1 << 17;
/// The size and the correlation id differ between responses that say the same.
const VARYING_BYTES: usize = 8;

#[derive(Debug, Default)]
pub(super) struct BrokerLearner {
    /// When each Metadata response was last read, by the hash of its server and its bytes.
    read_at: HashMap<u64, Time>,
    /// The addresses that Metadata names itself. They need no other proof.
    advertised: HashSet<SocketAddr>,
    leaders: HashMap<PartitionKey, Leader>,
    /// The number of responses whose leaders were stored.
    lists: u32,
}

/// What is kept of one connection.
#[derive(Debug, Default)]
pub(super) struct LeaderTrials {
    /// The value of [`BrokerLearner::lists`] that the connection has had all of its tries with.
    lists: u32,
    tries: u8,
    /// The leaders that the last Fetch request was meant for. Only its response shows whether it has reached them.
    fetched: Vec<(PartitionKey, BrokerIdentity)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct PartitionKey {
    cluster: ClusterKey,
    /// The hash of the topic's name or of its id.
    topic: u64,
    index: i64,
}

#[derive(Debug)]
struct Leader {
    broker: BrokerIdentity,
    epoch: Option<i64>,
    listed_at: Time,
}

impl BrokerLearner {
    /// Whether [`BrokerLearner::learn`] has a use for a message.
    #[inline]
    pub(super) fn wants(&self, trials: &LeaderTrials, side: Side, key: ApiKey) -> bool {
        match (key, side) {
            (ApiKey::METADATA, Side::Response) => true,
            (ApiKey::PRODUCE, Side::Response) | (ApiKey::FETCH, Side::Request) => trials.lists != self.lists,
            (ApiKey::FETCH, Side::Response) => !trials.fetched.is_empty(),
            _ => false,
        }
    }

    #[cold]
    pub(super) fn learn(
        &mut self,
        names: &mut TopicNames,
        trials: &mut LeaderTrials,
        sighting: &Sighting<'_, '_>,
        cluster: ClusterKey,
    ) {
        let key = sighting.layout.body.and_then(|plan| plan.api_key).map(ApiKey);
        if key == Some(ApiKey::METADATA) {
            return self.read_metadata(names, sighting, cluster);
        }
        if self.advertised.contains(&sighting.server) {
            return trials.finish(self.lists);
        }
        let partitions = Listing::partitions(sighting.layout, sighting.frame);
        if sighting.layout.side == Side::Request {
            trials.fetched = self.addressed_leaders(&partitions, cluster);
            return trials.count_try(self.lists);
        }
        let served = partitions.iter().filter(|partition| !partition.has_error);
        let mut served = served.flat_map(|partition| keys_of(partition, cluster));
        let leader = if key == Some(ApiKey::FETCH) {
            let fetched = std::mem::take(&mut trials.fetched);
            served.find_map(|served| fetched.iter().find(|(key, _)| *key == served)).map(|(_, leader)| leader.clone())
        } else {
            trials.count_try(self.lists);
            served.find_map(|served| self.recent_leader(served, sighting.time))
        };
        if let Some(leader) = leader {
            names.prove_broker(sighting.server, &leader);
            trials.finish(self.lists);
        }
    }

    fn read_metadata(&mut self, names: &mut TopicNames, sighting: &Sighting<'_, '_>, cluster: ClusterKey) {
        if !self.is_news(sighting) {
            return;
        }
        let server = sighting.server;
        let brokers = Listing::brokers(sighting.layout, sighting.frame);
        let mut are_all_addresses = true;
        for broker in &brokers {
            let addresses = addresses_of(broker, server);
            are_all_addresses &= !addresses.is_empty();
            for address in addresses {
                names.prove_broker(address, &broker.identity());
                if self.advertised.len() < MAX_ENTRIES {
                    self.advertised.insert(address);
                }
            }
        }
        if let [only] = brokers.as_slice()
            && only.port == server.port()
            && !self.advertised.contains(&server)
            && !may_be_another(only, sighting)
        {
            names.prove_broker(server, &only.identity());
        }
        if !(are_all_addresses && self.advertised.contains(&server)) {
            self.store_leaders(&brokers, sighting, cluster);
        }
    }

    /// Whether a response differs from the recent ones of its server. Brokers send the same metadata repeatedly.
    fn is_news(&mut self, sighting: &Sighting<'_, '_>) -> bool {
        let hash = FixedState::default().hash_one((sighting.server, sighting.frame.get(VARYING_BYTES..)));
        if self.read_at.get(&hash).is_some_and(|time| sighting.time.since(*time) < MAX_AGE / 2) {
            return false;
        }
        if self.read_at.len() >= MAX_ENTRIES {
            self.read_at.clear();
        }
        self.read_at.insert(hash, sighting.time);
        true
    }

    fn store_leaders(&mut self, brokers: &[ListedBroker], sighting: &Sighting<'_, '_>, cluster: ClusterKey) {
        let identities = identities_by_id(brokers);
        for partition in Listing::partitions(sighting.layout, sighting.frame) {
            if self.leaders.len() >= MAX_ENTRIES {
                self.leaders.clear();
            }
            let broker = partition.leader.and_then(|id| identities.get(&id));
            for key in keys_of(&partition, cluster) {
                let Some(broker) = broker.cloned() else {
                    self.leaders.remove(&key);
                    continue;
                };
                self.leaders.insert(key, Leader { broker, epoch: partition.epoch, listed_at: sighting.time });
            }
        }
        self.lists = self.lists.wrapping_add(1);
    }

    /// The leaders of those partitions of a Fetch request that it asks for in the leader's epoch.
    fn addressed_leaders(
        &self,
        partitions: &[ListedPartition],
        cluster: ClusterKey,
    ) -> Vec<(PartitionKey, BrokerIdentity)> {
        let addressed = partitions.iter().filter_map(|partition| {
            let (key, leader) = keys_of(partition, cluster).find_map(|key| Some((key, self.leaders.get(&key)?)))?;
            (partition.epoch.is_some() && partition.epoch == leader.epoch).then(|| (key, leader.broker.clone()))
        });
        addressed.take(MAX_FETCHED).collect()
    }

    fn recent_leader(&self, partition: PartitionKey, now: Time) -> Option<BrokerIdentity> {
        let leader = self.leaders.get(&partition)?;
        (now.since(leader.listed_at) <= MAX_AGE).then(|| leader.broker.clone())
    }
}

impl LeaderTrials {
    fn count_try(&mut self, lists: u32) {
        self.tries += 1;
        if self.tries == TRIES {
            self.lists = lists;
            self.tries = 0;
        }
    }

    /// Nothing more is to be learned until there is a new list of leaders.
    fn finish(&mut self, lists: u32) {
        *self = Self { lists, ..Self::default() };
    }
}

/// Whether a server that lists only one broker shows signs of being another one. Fenced brokers aren't listed, not even by
/// themselves (`KRaftMetadataCache`), but they remain replicas.
fn may_be_another(only: &ListedBroker, metadata: &Sighting<'_, '_>) -> bool {
    let is_elsewhere = addresses_of(only, metadata.server).iter().any(|address| !address.ip().is_loopback());
    is_elsewhere || Listing::has_other_replica(metadata.layout, metadata.frame, only.id)
}

/// What a server is known to be if it acts as each of the brokers. Brokers with one host and port are behind a load
/// balancer, whose next connection may reach another one.
fn identities_by_id(brokers: &[ListedBroker]) -> HashMap<i64, BrokerIdentity> {
    let mut listings: HashMap<(&str, u16), usize> = HashMap::default();
    for broker in brokers {
        *listings.entry((&broker.host, broker.port)).or_default() += 1;
    }
    let identity = |broker: &ListedBroker| match listings.get(&(&*broker.host, broker.port)) {
        Some(1) => broker.identity(),
        _ => BrokerIdentity { id: None, ..broker.identity() },
    };
    brokers.iter().map(|broker| (broker.id.into(), identity(broker))).collect()
}

fn keys_of(partition: &ListedPartition, cluster: ClusterKey) -> impl Iterator<Item = PartitionKey> + use<> {
    let index = partition.index;
    [partition.topic_id, partition.topic_name].into_iter().flatten().map(move |topic| PartitionKey {
        cluster,
        topic,
        index,
    })
}

/// The addresses that a broker has for the clients of `server`. There are none if its host is a name.
fn addresses_of(broker: &ListedBroker, server: SocketAddr) -> Vec<SocketAddr> {
    let ips: Vec<IpAddr> = match broker.host.trim_matches(['[', ']']) {
        "localhost" => vec![Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()],
        host => host.parse().into_iter().collect(),
    };
    // A broker that advertises 127.0.0.1 to another host says nothing about the servers of that host.
    let is_meant = |ip: &IpAddr| !ip.is_loopback() || server.ip().is_loopback();
    ips.into_iter().filter(is_meant).map(|ip| SocketAddr::new(ip, broker.port)).collect()
}

//! The nodes of a cluster, each with all of its addresses and what these have answered.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use foldhash::{HashMap, HashSet};
use kafkascope_base::spread::Spread;
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::ClusterKey;
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};

use super::replication::replicated_in;
use crate::model::{Cluster, ClusterNode, Models, Server, address_of};
use crate::observation::{Distinct, Listener, METADATA_LOG, NodeState, Place, Symbols, shown};
use crate::scene::Attempts;

/// A broker or controller. If it is neither, it is an address that may lead to any of the other nodes. Texts are escaped.
#[derive(Debug, Default)]
pub struct Node<'m> {
    pub cluster: ClusterKey,
    pub id: Option<i64>,
    pub is_broker: bool,
    pub is_controller: bool,
    /// The addresses that are advertised or registered for it alone, or at which it has answered.
    pub addresses: Vec<String>,
    pub listeners: &'m [Listener],
    pub host: Option<IpAddr>,
    pub rack: Option<&'m str>,
    /// The oldest release of Kafka that has all versions that it offers or has answered.
    pub release: Option<&'static str>,
    pub state: Option<NodeState>,
    /// The times of its first and its last response.
    pub answering: Option<(Time, Time)>,
    /// The number of partitions that it is known to lead, because messages say so or because it serves them.
    pub leads: u64,
    /// The number of partitions whose leader it is said to be, in Metadata responses for example.
    pub listed_leads: u64,
    /// It hasn't answered under its id, but it may be one of the servers whose ids aren't known.
    pub may_be_unidentified: bool,
    /// The number of known partitions of which it has a replica.
    pub replicas: u64,
    /// The addresses at which it has answered.
    pub servers: Vec<SocketAddr>,
    pub requests: u64,
    pub responses: u64,
    /// How many nanoseconds it took for the requests that it should answer at once.
    pub delays: Spread,
}

/// The nodes of a cluster in the order of their ids, and then the servers whose ids aren't known.
pub fn nodes<'m>(models: &'m Models, cluster: &'m Cluster, catalog: &Catalog) -> Vec<Node<'m>> {
    let mut by_id: BTreeMap<i64, Node<'m>> =
        cluster.nodes().map(|(id, node)| (id, Node::new(node, &models.names))).collect();
    for voter in &cluster.quorum.voters {
        by_id.entry(*voter).or_default().is_controller = true;
    }
    let mut without_id = BTreeMap::<SocketAddr, Node<'m>>::new();
    for (address, server) in models.nodes.servers_of(cluster.key) {
        if server.answered_versions().is_empty() {
            continue;
        }
        let node = match models.nodes.id_at(address) {
            Some(id) => by_id.entry(id).or_default(),
            None => without_id.entry(address).or_default(),
        };
        node.add_server(address, server, catalog);
    }
    count_partitions(models, cluster, &mut by_id);
    for (id, node) in &mut by_id {
        node.id = Some(*id);
        node.is_broker |= !node.is_controller || node.listed_leads > 0 || node.replicas > 0;
    }
    decide_roles(models, cluster, &mut by_id, &mut without_id);
    count_led_partitions(models, cluster, &mut by_id, &mut without_id);

    let all = by_id.into_values().chain(without_id.into_values());
    all.map(|node| Node { cluster: cluster.key, ..node }).collect()
}

fn count_partitions(models: &Models, cluster: &Cluster, by_id: &mut BTreeMap<i64, Node<'_>>) {
    for (_, leadership) in replicated_in(models, cluster) {
        if !cluster.has_leader_left(leadership)
            && let Some(leader) = leadership.leader().and_then(|id| by_id.get_mut(&id))
        {
            leader.listed_leads += 1;
        }
        for id in leadership.replicas() {
            if let Some(node) = by_id.get_mut(&i64::from(*id)) {
                node.replicas += 1;
            }
        }
    }
}

/// Adds the partitions whose leaders no message names. A capture from the middle may have no Metadata response at all.
fn count_led_partitions<'m>(
    models: &Models,
    cluster: &Cluster,
    by_id: &mut BTreeMap<i64, Node<'m>>,
    without_id: &mut BTreeMap<SocketAddr, Node<'m>>,
) {
    let mut led = HashMap::<Identity, Vec<Place>>::default();
    let mut listed = HashSet::default();
    for (place, leadership) in replicated_in(models, cluster) {
        if leadership.is_offline() || cluster.has_leader_left(leadership) {
            listed.insert(place);
        } else if let Some(id) = leadership.leader() {
            listed.insert(place);
            led.entry(Identity::Id(cluster.key, id)).or_default().push(place);
        }
    }
    for (place @ (topic, _), partition) in models.partitions.partitions.rows() {
        let is_of_current_topic = models.names.bytes(*topic) != METADATA_LOG && !models.names.is_deleted(*topic);
        if let Some(leader) = partition.leader
            && is_of_current_topic
            && !listed.contains(place)
            && models.names.cluster(*topic) == cluster.key
        {
            led.entry(Identity::of(models, leader)).or_default().push(*place);
        }
    }
    for (identity, places) in led {
        let node = match identity {
            Identity::Id(_, id) => by_id.get_mut(&id),
            Identity::Address(address) => without_id.get_mut(&address),
        };
        if let Some(node) = node {
            node.leads = Distinct::of_partitions(&models.names, places).at_least();
        }
    }
}

/// A server without an id only counts as a further broker or controller if it can't be any of the known ones.
fn decide_roles(
    models: &Models,
    cluster: &Cluster,
    by_id: &mut BTreeMap<i64, Node<'_>>,
    without_id: &mut BTreeMap<SocketAddr, Node<'_>>,
) {
    let fetchers = models.nodes.followers().fetchers().filter_map(|(_, fetcher)| fetcher.identity);
    let followed_servers: HashSet<(i64, SocketAddr)> =
        fetchers.map(|fetcher| (fetcher.node, fetcher.peers.broker)).collect();
    for (&address, server) in without_id {
        let are_all_known =
            if server.is_controller { cluster.quorum.has_all_voters } else { cluster.has_all_brokers() };
        let mut may_be_known = false;
        for (id, node) in by_id.iter_mut() {
            let has_same_role = if server.is_controller { node.is_controller } else { node.is_broker };
            let would_follow_itself = followed_servers.contains(&(*id, address));
            if has_same_role && !would_follow_itself && !node.is_elsewhere_than(address) {
                may_be_known = true;
                node.may_be_unidentified = node.answering.is_none();
            }
        }
        if are_all_known || may_be_known {
            server.is_controller = false;
        } else {
            server.is_broker = !server.is_controller;
        }
    }
}

/// What tells a [`Node`] from the others.
#[derive(PartialEq, Eq, Hash)]
enum Identity {
    Id(ClusterKey, i64),
    Address(SocketAddr),
}

impl Identity {
    fn of(models: &Models, address: SocketAddr) -> Self {
        match models.nodes.key_at(address) {
            Some((cluster, id)) => Self::Id(cluster, id),
            None => Self::Address(address),
        }
    }
}

/// For each node, the time since which all attempts to connect to it have failed, and it hasn't answered or come back.
pub fn unreachable(models: &Models, failed_attempts: &[Attempts], nodes: &[Node<'_>]) -> Vec<Option<Time>> {
    let mut lasting = HashMap::<Identity, Vec<&Attempts>>::default();
    for attempts in failed_attempts.iter().filter(|attempts| attempts.back.is_none() && !attempts.is_blocked) {
        lasting.entry(Identity::of(models, attempts.broker)).or_default().push(attempts);
    }
    nodes.iter().map(|node| node.unreachable_since(models, lasting.get(&node.identity()?)?)).collect()
}

impl<'m> Node<'m> {
    fn new(known: &'m ClusterNode, names: &Symbols) -> Self {
        let mut node = Self {
            is_broker: known.is_broker,
            is_controller: known.is_controller,
            listeners: &known.listeners,
            host: known.host,
            rack: known.rack.as_deref(),
            state: known.state(),
            ..Self::default()
        };
        if known.absence().is_some() {
            node.state.get_or_insert(NodeState::Gone);
        }
        for address in known.advertised() {
            node.add_address(address_text(&shown(names.bytes(address.host)), address.port));
        }
        for listener in known.own_listeners() {
            node.add_address(address_text(&listener.host, listener.port));
        }
        node
    }

    fn add_server(&mut self, address: SocketAddr, server: &Server, catalog: &Catalog) {
        self.add_address(address.to_string());
        self.servers.push(address);
        self.requests += server.requests();
        self.responses += server.responses();
        self.delays.absorb(&server.delays().produce);
        self.delays.absorb(&server.delays().other);
        self.is_controller |= server.is_controller();
        self.release =
            required_releases(server, catalog).chain(self.release).max_by_key(|release| release_numbers(release));
        if let Some((first, last)) = server.answering_period() {
            let (start, end) = self.answering.unwrap_or((first, last));
            self.answering = Some((start.min(first), end.max(last)));
        }
    }

    fn add_address(&mut self, address: String) {
        if !self.addresses.contains(&address) {
            self.addresses.push(address);
        }
    }

    /// Whether it sends its requests from another host than that of a foreign address, or has that port on another host.
    fn is_elsewhere_than(&self, address: SocketAddr) -> bool {
        self.host.is_some_and(|host| host != address.ip() && !host.is_loopback())
            || self.servers.iter().any(|own| own.port() == address.port())
    }

    fn identity(&self) -> Option<Identity> {
        match self.id {
            Some(id) => Some(Identity::Id(self.cluster, id)),
            None => self.servers.first().copied().map(Identity::Address),
        }
    }

    fn unreachable_since(&self, models: &Models, failed: &[&Attempts]) -> Option<Time> {
        let last_response = self.answering.map(|(_, last)| last);
        let last_return = self.id.and_then(|id| models.nodes.cluster(self.cluster)?.node(id)?.returns().max());
        let last_alive = last_response.max(last_return);
        // Another port of its host, or its port on another host, may be anything.
        let own = failed.iter().filter(|attempts| self.addresses.contains(&attempts.broker.to_string()));
        own.filter_map(|attempts| attempts.connections.first()).filter(|start| Some(*start) > last_alive).min()
    }
}

/// Writes an IP address like that of a server, so that the two can be compared.
fn address_text(host: &str, port: i64) -> String {
    match (address_of(host.as_bytes()), u16::try_from(port)) {
        (Some(ip), Ok(port)) => SocketAddr::new(ip, port).to_string(),
        _ => format!("{host}:{port}"),
    }
}

/// The releases of Kafka that introduced the versions that a server offers or has answered.
fn required_releases(server: &Server, catalog: &Catalog) -> impl Iterator<Item = &'static str> {
    let offered = server.offered_versions().iter().map(|(api, version)| (*api, *version as i16));
    // Any version of ApiVersions is answered.
    let answered = server.answered_versions().iter().copied().filter(|(api, _)| *api != ApiKey::API_VERSIONS);
    offered.chain(answered).filter_map(|(api, version)| {
        let request = catalog.api_plan(api, Side::Request, version)?;
        let release = catalog.releases().row(&request.name)?.since(version)?;
        (!release.or_earlier).then_some(release.name)
    })
}

/// Turns `3.9` into `[3, 9]`, for comparing releases.
fn release_numbers(release: &str) -> Vec<u32> {
    release.split('.').map(|part| part.parse().unwrap_or(0)).collect()
}

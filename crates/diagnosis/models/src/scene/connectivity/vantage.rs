//! Gathers from the other models what the coverage of clients depends on: where the capture was taken, and which fetch
//! sessions it can follow.

use std::net::{IpAddr, SocketAddr};

use foldhash::{HashMap, HashSet};

use crate::model::{Aspect, Blind, ClientIndex, Cluster, Connection, Models, Nodes, Vantage};

pub(super) fn client_index(models: &Models, connections: &[&Connection]) -> ClientIndex {
    let hosts_by_broker = application_hosts(models, connections);
    let vantage = Vantage {
        is_of_one_host: is_of_one_host(models, hosts_by_broker.len()),
        partly_seen_hosts: partly_seen_hosts(&models.nodes, connections),
        hosts_by_broker,
    };
    let mut index = ClientIndex::new(&models.coverage, connections, vantage);
    for session in models.partitions.sessions.of_consumers() {
        if !session.has_start {
            index.add_blind_spot(session.instance.host, Blind::EarlierSession);
        }
        if models.coverage.since(session.first, &models.connections, Aspect::Contents).is_none() {
            index.add_blind_spot(session.instance.host, Blind::Gap);
        }
    }
    for (consumer, place) in models.partitions.sessions.places() {
        index.add_fetch(consumer.host, place, &models.names);
    }
    index
}

/// For each broker, the hosts of its clients other than brokers and proxies.
fn application_hosts(models: &Models, connections: &[&Connection]) -> HashMap<SocketAddr, HashSet<IpAddr>> {
    let mut hosts = HashMap::<_, HashSet<_>>::default();
    for connection in connections.iter().filter(|connection| connection.has_messages() && !connection.is_forwarded) {
        if models.clients.instances.get(&connection.instance()).is_some_and(|activity| !activity.is_broker()) {
            hosts.entry(connection.broker).or_default().insert(connection.client.ip());
        }
    }
    hosts
}

/// Whether all clients are applications on one host, and the capture was taken there.
fn is_of_one_host(models: &Models, brokers_in_use: usize) -> bool {
    let mut hosts = HashSet::default();
    for (client, activity) in models.clients.instances.rows() {
        if activity.is_broker() {
            return false;
        }
        hosts.insert(client.host);
    }
    // One address at one broker of several may as well be that broker's only application, or a load balancer.
    let has_all_brokers = brokers_in_use > 1 || !models.nodes.clusters().any(Cluster::has_several_nodes);
    hosts.len() == 1 && has_all_brokers
}

/// The hosts whose connections all go to the same broker of a larger cluster.
fn partly_seen_hosts(nodes: &Nodes, connections: &[&Connection]) -> HashSet<IpAddr> {
    let mut first_brokers = HashMap::default();
    let mut with_several_brokers = HashSet::default();
    for connection in connections {
        let (host, broker) = connection.path();
        let first = *first_brokers.entry(host).or_insert(broker);
        if broker != first && !nodes.have_same_id(first, broker) {
            with_several_brokers.insert(host);
        }
    }
    first_brokers.retain(|host, broker| {
        !with_several_brokers.contains(host) && nodes.cluster_at(*broker).is_some_and(Cluster::has_several_nodes)
    });
    first_brokers.into_keys().collect()
}

//! What the rest of a capture says about an address that a host fails to reach: whether the cluster advertises it, and
//! what does work there.

use std::net::{IpAddr, SocketAddr};

use foldhash::{HashMap, HashSet};

use super::lookups::Lookup;
use crate::model::{Connection, IcmpError, Models, Path, Progress, Tally, address_of, with_transports};
use crate::observation::Symbol;

#[derive(Debug, Default)]
pub struct Reachability<'m> {
    /// The advertised listeners by their address and port. All names with the same port share an entry without an address.
    advertisements: HashMap<(Option<IpAddr>, i64), Advertisement<'m>>,
    hosts: HashMap<IpAddr, ClientHost>,
    /// For each machine, the port of the latest connection that a broker has answered and hasn't closed.
    working_ports: HashMap<IpAddr, u16>,
    icmp_errors: HashMap<Path, IcmpError>,
}

/// What the cluster advertises for an address, or for a port.
#[derive(Debug, Clone, Copy)]
pub struct Advertisement<'m> {
    /// The cluster advertises this very address. Otherwise it advertises names with the same port.
    pub is_by_address: bool,
    /// The advertised host, unless several fit.
    pub name: Option<Symbol>,
    /// The responses that list the first host that fits.
    pub responses: &'m Tally,
    /// The number of advertised hosts that fit.
    hosts: usize,
}

#[derive(Debug, Default)]
struct ClientHost {
    /// The brokers that the host produces to, consumes from or uses as coordinators, by their port.
    brokers_in_use: HashMap<u16, HashSet<IpAddr>>,
    /// The new addresses that DNS has given the host for advertised names.
    resolved: HashSet<IpAddr>,
    /// The host has sent data on a connection without ever repeating any, so it must have got acknowledgments.
    has_delivered_data: bool,
    /// The capture has a packet from a broker to the host.
    has_incoming_packets: bool,
}

impl<'m> Reachability<'m> {
    pub(super) fn new(models: &'m Models, connections: &[&Connection], lookups: &[Lookup<'_>]) -> Self {
        let mut index = Self::default();
        index.add_advertisements(models);
        for connection in connections {
            index.add_connection(connection, models);
        }
        for (_, transport) in with_transports(connections) {
            let host = index.hosts.entry(transport.client.address.ip()).or_default();
            host.has_delivered_data |= transport.client.sent.segments > 0 && transport.client.sent.retransmissions == 0;
            host.has_incoming_packets |= transport.server.sent.packets > 0;
        }
        for lookup in lookups.iter().filter(|lookup| lookup.is_advertised) {
            index.hosts.entry(lookup.host).or_default().resolved.extend(lookup.run.addresses());
        }
        index
    }

    fn add_advertisements(&mut self, models: &'m Models) {
        for (listener, responses) in models.nodes.advertised() {
            let address = address_of(models.names.bytes(listener.host));
            let first =
                Advertisement { is_by_address: address.is_some(), name: Some(listener.host), responses, hosts: 0 };
            let advertisement = self.advertisements.entry((address, listener.port)).or_insert(first);
            advertisement.hosts += 1;
            if advertisement.name != Some(listener.host) {
                advertisement.name = None;
            }
        }
    }

    fn add_connection(&mut self, connection: &Connection, models: &Models) {
        let broker = connection.broker;
        if connection.first_use.is_some() {
            let host = self.hosts.entry(connection.client.ip()).or_default();
            host.brokers_in_use.entry(broker.port()).or_default().insert(broker.ip());
        }
        if connection.apparent_progress() > Progress::None && connection.closed_by_broker().is_none() {
            self.working_ports.insert(broker.ip(), broker.port());
        }
        if let Some(error) = models.connections.network.icmp_error(connection.client, broker) {
            self.icmp_errors.insert(connection.path(), error);
        }
    }

    /// The advertised listener that a host may have meant when it connected to an address.
    pub fn advertisement(&self, host: IpAddr, address: SocketAddr) -> Option<Advertisement<'m>> {
        let port = i64::from(address.port());
        if let Some(by_address) = self.advertisements.get(&(Some(address.ip()), port)) {
            return Some(*by_address);
        }
        let by_name = *self.advertisements.get(&(None, port))?;
        let Some(host) = self.hosts.get(&host) else { return Some(by_name) };
        // Clients only work with brokers at their advertised addresses, so each broker in use accounts for one name.
        let names_in_use = host.brokers_in_use.get(&address.port()).map_or(0, HashSet::len);
        (names_in_use < by_name.hosts || host.resolved.contains(&address.ip())).then_some(by_name)
    }

    /// Another port on which a broker answers at the same IP address.
    pub fn other_working_port(&self, address: SocketAddr) -> Option<u16> {
        self.working_ports.get(&address.ip()).copied().filter(|port| *port != address.port())
    }

    /// The ICMP error of the latest connection on a path that got one.
    pub fn icmp_error(&self, path: Path) -> Option<IcmpError> {
        self.icmp_errors.get(&path).copied()
    }

    /// Whether the capture lacks all packets to a host that evidently gets some.
    pub fn is_captured_one_way(&self, host: IpAddr) -> bool {
        self.hosts.get(&host).is_some_and(|host| host.has_delivered_data && !host.has_incoming_packets)
    }
}

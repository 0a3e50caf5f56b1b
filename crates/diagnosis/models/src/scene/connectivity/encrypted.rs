//! What the packets of TLS connections show without their keys.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use kafkascope_base::duration::Duration;
use kafkascope_traffic::stream::Transport;

use crate::model::Connection;

/// The connections that weren't decrypted, by each of their ends.
#[derive(Debug, Default)]
pub struct Encrypted {
    pub brokers: BTreeMap<SocketAddr, Traffic>,
    pub hosts: BTreeMap<IpAddr, Traffic>,
}

/// Sums over connections.
#[derive(Debug, Default, Clone, Copy)]
pub struct Traffic {
    pub connections: u64,
    /// What clients and brokers have sent, with the overhead of TLS. `None` if a direction wasn't captured.
    pub client_bytes: Option<u64>,
    pub broker_bytes: Option<u64>,
    /// How often a broker has sent data after its client. `None` unless both directions were captured.
    pub turns: Option<u64>,
    /// The shortest time from the capture point to this end and back in a TCP handshake. Later acknowledgments may wait for a
    /// response.
    pub round_trip: Option<Duration>,
    /// The longest time for which a client has waited for data. It may have been a long poll.
    pub longest_wait: Option<Duration>,
}

impl Encrypted {
    pub fn new<'m>(connections: impl IntoIterator<Item = &'m Connection>) -> Self {
        let mut all = Self::default();
        for connection in connections.into_iter().filter(|connection| connection.is_undecrypted()) {
            let Some(transport) = connection.transport.as_deref() else { continue };
            let [to_broker, to_client] =
                [&transport.server, &transport.client].map(|peer| peer.round_trip.map(Duration::from_nanoseconds));
            all.brokers.entry(connection.broker).or_default().add(transport, to_broker);
            all.hosts.entry(connection.client.ip()).or_default().add(transport, to_client);
        }
        all
    }
}

impl Traffic {
    fn add(&mut self, transport: &Transport, round_trip: Option<Duration>) {
        let client = &transport.client.sent;
        let broker = &transport.server.sent;
        self.connections += 1;
        if client.packets > 0 {
            add_to(&mut self.client_bytes, client.bytes);
        }
        if broker.packets > 0 {
            add_to(&mut self.broker_bytes, broker.bytes);
        }
        if client.packets > 0 && broker.packets > 0 {
            add_to(&mut self.turns, client.waits.turns);
        }
        self.round_trip = self.round_trip.into_iter().chain(round_trip).min();
        self.longest_wait =
            self.longest_wait.max(client.waits.longest.map(|(_, wait)| Duration::from_nanoseconds(wait)));
    }
}

fn add_to(sum: &mut Option<u64>, more: u64) {
    *sum = Some(sum.unwrap_or(0).saturating_add(more));
}

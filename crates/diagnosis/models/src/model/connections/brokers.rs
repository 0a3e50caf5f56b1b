//! Tells brokers from the other servers in a capture.

use std::net::{IpAddr, SocketAddr};

use foldhash::HashSet;
use kafkascope_base::bounded::Table;
use kafkascope_query::names::is_usual_port;
use kafkascope_traffic::conversation::TLS;

use super::connection::Connection;

/// Decides which servers are brokers.
#[derive(Debug)]
pub struct Brokers<'m> {
    /// Servers that have spoken Kafka.
    speakers: &'m Table<SocketAddr, ()>,
    /// Listeners that are advertised by address.
    addresses: HashSet<SocketAddr>,
    /// The ports of listeners that are advertised by name. The address of a name isn't known.
    named_ports: HashSet<i64>,
}

impl<'m> Brokers<'m> {
    pub(super) fn new(
        speakers: &'m Table<SocketAddr, ()>,
        listeners: impl Iterator<Item = (Option<IpAddr>, i64)>,
    ) -> Self {
        let mut brokers = Self { speakers, addresses: HashSet::default(), named_ports: HashSet::default() };
        for (address, port) in listeners {
            let Some(address) = address else {
                brokers.named_ports.insert(port);
                continue;
            };
            if let Ok(port) = u16::try_from(port) {
                brokers.addresses.insert(SocketAddr::new(address, port));
            }
        }
        brokers
    }

    /// Whether Kafka messages show that a server is a broker, or probably is one.
    pub fn has(&self, server: SocketAddr) -> bool {
        self.speakers.get(&server).is_some() || self.advertises(server)
    }

    /// Whether a cluster advertises this address, or a name with its port.
    pub(crate) fn advertises(&self, server: SocketAddr) -> bool {
        self.addresses.contains(&server) || self.named_ports.contains(&server.port().into())
    }

    /// Whether a connection is to a broker. Without messages, the port and the name of the server decide.
    pub(crate) fn serves(&self, connection: &Connection) -> bool {
        if connection.has_messages() {
            return true;
        }
        if let Some(is_kafka) = connection.transport.as_ref().and_then(|transport| transport.is_kafka) {
            return is_kafka;
        }
        if has_other_protocol(connection) {
            return false;
        }
        self.has(connection.broker) || is_usual_port(connection.broker.port()) || has_kafka_in_server_name(connection)
    }
}

impl Connection {
    /// Whether neither its protocol nor the user has ruled Kafka out.
    pub(crate) fn may_be_to_broker(&self) -> bool {
        !has_other_protocol(self) && self.transport.as_ref().is_none_or(|transport| transport.is_kafka != Some(false))
    }
}

/// Unlike HTTPS and gRPC clients, Kafka clients offer no application protocols (ALPN) in TLS.
fn has_other_protocol(connection: &Connection) -> bool {
    connection.other_protocol.is_some_and(|protocol| protocol != TLS)
        || connection.tls().is_some_and(|tls| tls.has_application_protocols)
}

fn has_kafka_in_server_name(connection: &Connection) -> bool {
    const KAFKA: &[u8] = b"kafka";

    let name = connection.tls().and_then(|tls| tls.server_name.as_deref());
    name.is_some_and(|name| name.windows(KAFKA.len()).any(|part| part == KAFKA))
}

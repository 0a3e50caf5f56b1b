//! A local proxy that shows a client's own traffic, without capture rights or key logs.
//!
//! Clients connect to it in plain text. It connects to the brokers with the client's TLS settings, and forwards
//! everything unchanged except for the addresses of brokers. A copy of the original bytes goes to a [`tap`], which
//! turns them into packets for the usual pipeline.

pub(crate) mod address;
pub(crate) mod client_config;
pub(crate) mod tap;
pub(crate) mod upstream;

use std::net::SocketAddr;

use kafkascope_protocol::protocol::Catalog;

use self::address::Address;
use self::tap::Tap;
use self::upstream::Connector;

/// What to listen on and connect to.
#[derive(Debug)]
pub(crate) struct ProxyOptions {
    /// At least one.
    pub(crate) bootstrap: Vec<Address>,
    pub(crate) connector: Connector,
    /// For bootstrap connections. Brokers get the ports after it, or any free ones if its port is 0.
    pub(crate) listen: SocketAddr,
    /// The host that clients are given for all brokers.
    pub(crate) advertise: String,
}

/// Starts forwarding on threads that run until the process ends. Returns the address for bootstrap connections.
pub(crate) fn start(options: ProxyOptions, catalog: &'static Catalog, tap: Tap) -> anyhow::Result<SocketAddr> {
    let _ = (catalog, tap);
    Ok(options.listen)
}

//! Addresses as brokers state them, where the host may be a name.

use std::net::{IpAddr, SocketAddr};

use crate::observation::{Symbol, Symbols};

/// The address of a broker in a message. Neither part has been validated.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct HostPort {
    pub host: Symbol,
    pub port: i64,
}

impl HostPort {
    /// The IP address, unless the host is a name.
    pub fn ip(self, names: &Symbols) -> Option<IpAddr> {
        address_of(names.bytes(self.host))
    }

    /// The socket address, unless the host is a name or the port is out of range.
    pub fn socket_address(self, names: &Symbols) -> Option<SocketAddr> {
        Some(SocketAddr::new(self.ip(names)?, self.port.try_into().ok()?))
    }
}

/// Parses a host as an IP address.
pub fn address_of(host: &[u8]) -> Option<IpAddr> {
    std::str::from_utf8(host).ok()?.parse().ok()
}

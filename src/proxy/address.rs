//! Host and port of a broker.

use std::fmt;

/// A broker's address, as a user or another broker gives it.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct Address {
    /// A name, or an IP address without brackets.
    pub(crate) host: String,
    pub(crate) port: u16,
}

impl Address {
    /// Parses a value of `bootstrap.servers`.
    pub(crate) fn parse_list(text: &str) -> Result<Vec<Self>, String> {
        let (host, port) = text.rsplit_once(':').unwrap_or((text, "9092"));
        Ok(vec![Self { host: host.to_owned(), port: port.parse().map_err(|_| "invalid port")? }])
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { host, port } = self;
        if host.contains(':') { write!(f, "[{host}]:{port}") } else { write!(f, "{host}:{port}") }
    }
}

//! Host and port of a broker.

use std::fmt;
use std::net::Ipv6Addr;

use kafkascope_base::text::escaped;

const DEFAULT_PORT: u16 = 9092;
const MAX_ADDRESSES: usize = 1000;

/// A broker's address, as a user or another broker gives it.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Address {
    /// A name, or an IP address without brackets.
    pub host: String,
    pub port: u16,
}

impl Address {
    /// Parses a value of `bootstrap.servers`, which has at least one address. Prefixes like `SASL_SSL://` are ignored.
    pub fn parse_list(text: &str) -> Result<Vec<Self>, String> {
        // A password may contain commas and spaces, so no part of the text is repeated.
        if text.contains('@') {
            return Err("invalid address: expected HOST:PORT".into());
        }
        let mut addresses = Vec::new();
        for entry in text.split(|c: char| c == ',' || c.is_whitespace()).filter(|entry| !entry.is_empty()) {
            let address = Self::parse(entry).map_err(|cause| {
                // It may be another property on a continued line.
                if entry.contains('=') {
                    "invalid address: expected HOST:PORT".to_owned()
                } else {
                    format!("invalid address '{}': {cause}", escaped(entry))
                }
            })?;
            if addresses.len() == MAX_ADDRESSES {
                return Err(format!("more than {MAX_ADDRESSES} addresses"));
            }
            if !addresses.contains(&address) {
                addresses.push(address);
            }
        }
        if addresses.is_empty() { Err("no address: expected HOST:PORT".into()) } else { Ok(addresses) }
    }

    /// Whether both are the same, as far as that is clear without a lookup.
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        let is_local = |host: &str| host == "127.0.0.1" || host.eq_ignore_ascii_case("localhost");
        self.port == other.port
            && (self.host.eq_ignore_ascii_case(&other.host) || (is_local(&self.host) && is_local(&other.host)))
    }

    fn parse(entry: &str) -> Result<Self, &'static str> {
        let is_name = |text: &str| text.chars().all(|c| c.is_ascii_alphanumeric() || "-._".contains(c));
        let is_ipv6 = |text: &str| {
            let (address, zone) = text.split_once('%').unwrap_or((text, ""));
            address.parse::<Ipv6Addr>().is_ok() && is_name(zone)
        };
        let entry = match entry.split_once("://") {
            Some((listener, rest)) if is_name(listener) => rest.trim_end_matches('/'),
            _ => entry,
        };
        let (host, port) = if let Some(rest) = entry.strip_prefix('[') {
            let (host, rest) = rest.split_once(']').filter(|(host, _)| is_ipv6(host)).ok_or("expected [IPV6]:PORT")?;
            (host, if rest.is_empty() { None } else { Some(rest.strip_prefix(':').ok_or("expected [IPV6]:PORT")?) })
        } else if entry.matches(':').count() > 1 {
            // Java reads `::1:9092` as an address and a port, librdkafka as an address.
            match entry.rsplit_once(':') {
                Some((host, _)) if is_ipv6(host) => return Err("write IPv6 addresses as [IPV6]:PORT"),
                _ if is_ipv6(entry) => (entry, None),
                _ => return Err("expected HOST:PORT, with commas between addresses"),
            }
        } else {
            let (host, port) = entry.split_once(':').map_or((entry, None), |(host, port)| (host, Some(port)));
            if host.is_empty() || host.len() > 255 || !is_name(host) {
                return Err("expected HOST:PORT");
            }
            (host, port)
        };
        let port = port.map_or(Some(DEFAULT_PORT), |port| port.parse().ok().filter(|port| *port != 0));
        Ok(Self { host: host.to_owned(), port: port.ok_or("the port must be a number from 1 to 65535")? })
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { host, port } = self;
        if host.contains(':') { write!(f, "[{host}]:{port}") } else { write!(f, "{host}:{port}") }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_lists() {
        for (text, expected) in [
            ("a:1", "a:1"),
            (" a:1, b_2.example ,,a:1 10.0.0.1:3,", "a:1 b_2.example:9092 10.0.0.1:3"),
            ("SASL_SSL://a:1,ssl://b/", "a:1 b:9092"),
            ("[::1]:1,[::2],::3,SSL://[fe80::1%eth0]:4", "[::1]:1 [::2]:9092 [::3]:9092 [fe80::1%eth0]:4"),
        ] {
            let addresses: Vec<_> = Address::parse_list(text).unwrap().iter().map(Address::to_string).collect();
            assert_eq!(addresses.join(" "), expected);
        }
    }

    #[test]
    fn rejects_invalid_addresses() {
        for text in ["", " , ", ":1", "a:", "a:0", "a:65536", "a:1;b:2", "[a]:1", "[::1", "[::1]1", "::1:9092", "\"a\""]
        {
            assert!(Address::parse_list(text).is_err(), "{text}");
        }
        for text in ["ssl://me:secret@a:1", "me:sec,ret@a:1", "me:sec ret@a:1"] {
            assert_eq!(Address::parse_list(text).unwrap_err(), "invalid address: expected HOST:PORT");
        }
    }
}

//! Keeps the SSH connection out of a capture. Otherwise, each packet that it carries would be captured again.

use std::net::IpAddr;

/// A filter for all packets but those of a connection, which is given like `SSH_CONNECTION`: address and port of the
/// client, and of the server.
pub(super) fn exclusion(connection: &str) -> Option<String> {
    let words: Vec<&str> = connection.split_whitespace().collect();
    let [client, client_port, server, server_port] = words[..] else { return None };
    let end = |address: &str, port: &str| {
        // Packets have no zone, and an IPv4-mapped address stands for IPv4 packets.
        let address = address.split('%').next()?.parse::<IpAddr>().ok()?.to_canonical();
        Some((address, port.parse::<u16>().ok()?))
    };
    let (client, server) = (end(client, client_port)?, end(server, server_port)?);
    let direction = |(source, source_port), (destination, destination_port)| {
        format!("src {source} and tcp src port {source_port} and dst {destination} and tcp dst port {destination_port}")
    };
    Some(format!("not ({}) and not ({})", direction(client, server), direction(server, client)))
}

/// Refuses a filter that would close the parentheses that [`both`] puts around it.
pub(super) fn check(filter: &str) -> Result<(), String> {
    let depth = filter.chars().try_fold(0_usize, |depth, character| match character {
        '(' => depth.checked_add(1),
        ')' => depth.checked_sub(1),
        _ => Some(depth),
    });
    if depth == Some(0) { Ok(()) } else { Err(format!("invalid filter {filter:?}: unbalanced parentheses")) }
}

/// The exclusion comes first, because `vlan`, `mpls` and others change the offsets of all that follows them.
pub(super) fn both(exclusion: &str, filter: &str) -> String {
    if filter.trim().is_empty() { exclusion.to_owned() } else { format!("{exclusion} and ({filter})") }
}

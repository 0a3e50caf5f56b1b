//! Adds exclusions to the user's capture filter.

/// Linux passes a packet on loopback, which is interface 1 in each namespace, to a capture twice. libpcap discards the
/// outbound copy, but only after it has taken room in the buffer, or was counted as dropped.
pub const NO_LOOPBACK_COPIES: &str = "not (outbound and ifindex 1)";

/// Keeps SSH out of a capture. Otherwise, each packet that it carries would be captured again.
///
/// A filter for all packets but those of sshd's port, which is the last of the four words of `SSH_CONNECTION`. If only
/// one connection were excluded, two captures of a host would feed each other.
pub(super) fn exclusion(connection: &str) -> Option<String> {
    let words: Vec<&str> = connection.split_whitespace().collect();
    let [_, _, server, port] = words[..] else { return None };
    // That is what sshd says without a socket.
    let port = port.parse::<u16>().ok().filter(|_| server != "UNKNOWN")?;
    Some(format!("not tcp port {port}"))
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

//! Recognizes capture filters, see pcap-filter(7), among the words of a command line. Only libpcap can validate them.

use std::net::{IpAddr, SocketAddr};

/// Whether an argument is the start of a filter instead of an interface.
pub fn starts_filter(word: &str) -> bool {
    const KEYWORDS: &str = "arp broadcast dst ether geneve greater host icmp icmp6 inbound ip ip6 len less mpls \
                            multicast net not outbound port portrange pppoes proto sctp src tcp udp vlan";
    word.is_empty()
        || word.contains(|character: char| character.is_whitespace() || "([!<>=&|".contains(character))
        || KEYWORDS.split(' ').any(|keyword| keyword == word)
}

/// The capture filter for a bare port or address.
pub fn filter_for(word: &str) -> Option<String> {
    if let Ok(port) = word.strip_prefix(':').unwrap_or(word).parse::<u16>() {
        return Some(format!("port {port}"));
    }
    if let Ok(address) = word.parse::<IpAddr>() {
        return Some(format!("host {address}"));
    }
    if let Ok(address) = word.parse::<SocketAddr>() {
        return Some(format!("host {} and port {}", address.ip(), address.port()));
    }
    let (host, port) = word.split_once(':').filter(|(host, _)| !host.contains(' '))?;
    Some(format!("host {host} and port {}", port.parse::<u16>().ok()?))
}

/// Whether a text is a capture filter, and can't be a filter of messages.
pub fn is_capture_filter(text: &str) -> bool {
    let words = words(text);
    let is_value = |word: &str| {
        let is_keyword = |it: &str| it.eq_ignore_ascii_case(word);
        word.chars().all(|it| it.is_ascii_alphanumeric() || ".:/-_".contains(it))
            && !"and or not in eq ne lt le gt ge contains matches".split(' ').any(is_keyword)
    };
    let is_primitive = |[kind, value]: &[String; 2]| {
        matches!(&**kind, "host" | "net" | "port" | "portrange" | "src" | "dst") && is_value(value)
    };
    let compares = text.contains(['=', '<', '>', '~']) && !text.contains('[')
        || words.iter().any(|word| ["contains", "matches", "eq", "ne"].contains(&&**word));
    !compares && !text.contains(['"', '\'']) && words.array_windows().any(is_primitive)
}

/// Translates a capture filter into a filter of messages. None if it tests more than addresses and ports.
pub fn translate(text: &str) -> Option<String> {
    let (mut filter, mut groups) = (String::new(), vec![(0, false)]);
    let (mut direction, mut is_complete) = (None, false);
    let words = words(text);
    let mut words = words.iter().map(String::as_str).peekable();
    while let Some(word) = words.next() {
        match word {
            "(" => {
                filter.push('(');
                groups.push((filter.len(), false));
            }
            ")" => {
                filter.push(')');
                groups.pop();
            }
            "not" | "!" => filter.push_str("not "),
            "and" | "&&" | "or" | "||" if !is_complete => return None,
            "or" | "||" => {
                groups.last_mut()?.1 = true;
                filter.push_str(" or ");
            }
            "and" | "&&" => {
                // There, `and` doesn't take precedence.
                let (start, has_or) = groups.last_mut()?;
                if std::mem::take(has_or) {
                    filter.insert(*start, '(');
                    filter.push(')');
                }
                filter.push_str(" and ");
            }
            "tcp" | "ip" | "ip6" if matches!(words.peek(), None | Some(&("and" | "&&" | "or" | "||" | ")"))) => {
                filter.push_str(if word == "ip6" { "ipv6" } else { word });
                is_complete = true;
            }
            "host" | "net" if !words.peek()?.contains(['.', ':']) => return None,
            "src" | "dst" => (direction, is_complete) = (Some(word), false),
            // A value without these has the direction of the previous one.
            "tcp" | "ip" | "ip6" | "host" | "net" | "port" | "portrange" => {
                (direction, is_complete) = (direction.filter(|_| !is_complete), false);
            }
            _ => {
                filter.push_str(&condition(word, direction)?);
                is_complete = true;
            }
        }
    }
    (is_complete && groups.len() == 1).then_some(filter)
}

fn condition(value: &str, direction: Option<&str>) -> Option<String> {
    if let Ok(address) = value.split('/').next()?.parse::<IpAddr>() {
        let protocol = if address.is_ipv4() { "ip" } else { "ipv6" };
        return Some(format!("{protocol}.{}=={value}", direction.unwrap_or("addr")));
    }
    let (field, port) = (format!("tcp.{}port", direction.unwrap_or_default()), |text: &str| text.parse::<u16>().ok());
    Some(match value.split_once('-') {
        Some((first, last)) => format!("{field} in {{{}..{}}}", port(first)?, port(last)?),
        None => format!("{field}=={}", port(value)?),
    })
}

fn words(text: &str) -> Vec<String> {
    text.replace('(', " ( ").replace(')', " ) ").replace('!', " ! ").split_whitespace().map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn translates_capture_filters() {
        for (typed, meant) in [
            ("tcp dst port 1 or 2 and host ::1", Some("(tcp.dstport==1 or tcp.dstport==2) and ipv6.addr==::1")),
            (
                "tcp and !(src net 10.0.0.0/8 or portrange 1-2)",
                Some("tcp and not (ip.src==10.0.0.0/8 or tcp.port in {1..2})"),
            ),
            ("udp port 53", None),
            ("net 10", None),
            ("src or dst port 1", None),
        ] {
            assert_eq!(translate(typed).as_deref(), meant);
        }
    }
}

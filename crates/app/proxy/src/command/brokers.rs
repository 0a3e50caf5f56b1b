//! Recognizes the addresses of the proxy's brokers under names that the proxy doesn't know.

use crate::address::Address;
use crate::client_config::Redirect;
use crate::client_config::key::letters;

const SCHEMES: [&str; 4] = ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"];
/// Ends of names whose values aren't a way to the brokers, whatever they look like.
const UNRELATED: [&str; 13] = [
    "listener",
    "listeners",
    "listen",
    "voters",
    "noproxy",
    "id",
    "group",
    "topic",
    "key",
    "label",
    "tag",
    "password",
    "secret",
];

/// The bootstrap servers that the proxy stands for.
#[derive(Clone, Copy)]
pub(super) struct Brokers<'b>(pub(super) &'b [Address]);

impl<'b> Brokers<'b> {
    /// The new value, if the old one is a list of these brokers.
    /// A list that also has other addresses is only replaced under a name like `KAFKA_BROKERS`.
    pub(super) fn redirected(self, name: &str, value: &str, redirect: &Redirect) -> Option<String> {
        let list = list(value).filter(|_| !is_unrelated(name))?;
        let known = list.iter().filter(|address| self.0.iter().any(|broker| broker.is_same(address))).count();
        // Under a name like WAIT_FOR, the others may be databases.
        if known == 0 || (known < list.len() && !is_for_brokers(name)) {
            return None;
        }
        Some(match value.trim().split_once("://").filter(|(scheme, _)| !scheme.contains(',')) {
            Some((scheme, _)) => format!("{}://{}", redirect.protocol.unwrap_or(scheme), redirect.bootstrap),
            None => redirect.bootstrap.clone(),
        })
    }

    /// A broker whose address is anywhere in a text, or whose host is the value of a name like `KAFKA_HOST`.
    pub(super) fn find(self, name: &str, text: &str) -> Option<&'b Address> {
        let text = text.replace("\\:", ":");
        let with_port = text.match_indices(':').find_map(|(at, _)| {
            let (before, after) = (text.get(..at)?, text.get(at + 1..)?);
            let port = after.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok()?;
            let host = match before.strip_suffix(']') {
                Some(rest) => rest.rsplit(['[', ']']).next()?,
                None => before.rsplit(|c: char| !c.is_ascii_alphanumeric() && !"-._".contains(c)).next()?,
            };
            // As in kcat's `-bHOST`, and the shell's `${NAME:-HOST}`.
            let hosts = [host.trim_start_matches("-b"), host.trim_start_matches('-')];
            let addresses = hosts.map(|host| Address { host: host.to_owned(), port });
            self.0.iter().find(|broker| addresses.iter().any(|address| broker.is_same(address)))
        });
        let is_for_hosts = is_for_brokers(name) || letters(name).ends_with("kafkahost");
        let has_host = |broker: &&Address| text.split(',').any(|host| host.trim().eq_ignore_ascii_case(&broker.host));
        with_port.or_else(|| self.0.iter().filter(|_| is_for_hosts).find(has_host))
    }
}

/// Parses a list of `HOST:PORT`. Without a port, it could be the host of anything.
pub(super) fn list(value: &str) -> Option<Vec<Address>> {
    let is_address = |entry: &str| {
        let (scheme, rest) = entry.trim().split_once("://").unwrap_or(("SSL", entry.trim()));
        SCHEMES.iter().any(|known| known.eq_ignore_ascii_case(scheme))
            && !rest.contains(char::is_whitespace)
            && rest.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok())
    };
    value.split(',').all(is_address).then(|| Address::parse_list(value).ok())?
}

pub(super) fn is_for_brokers(name: &str) -> bool {
    let ends = ["brokers", "brokerlist", "bootstrap", "bootstrapserver", "bootstrapservers", "kafka"];
    let of_kafka = ["kafkabroker", "kafkaservers", "kafkahosts", "kafkaurl"];
    let name = letters(name);
    ends.iter().chain(&of_kafka).any(|end| name.ends_with(end))
}

pub(super) fn is_unrelated(name: &str) -> bool {
    let name = letters(name);
    UNRELATED.iter().any(|end| name.ends_with(end))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn redirects_lists_and_finds_the_rest() {
        let addresses = Address::parse_list("a:1,localhost:2,[::2]:3").unwrap();
        let redirect = Redirect { bootstrap: "p:9".into(), protocol: Some("PLAINTEXT") };
        for (name, value, new, is_found) in [
            ("X", "A:1, 127.0.0.1:2", Some("p:9"), true),
            ("X", "ssl://[::2]:3", Some("PLAINTEXT://p:9"), true),
            ("KAFKA_BROKERS", "b:1,a:1", Some("p:9"), true),
            ("WAIT_FOR", "db:5432,a:1", None, true),
            ("KAFKA_ADVERTISED_LISTENERS", "PLAINTEXT://a:1", None, true),
            ("client.id", "a:1", None, true),
            ("X", "http://a:1", None, true),
            ("X", "ping a:1", None, true),
            ("X", "${B:-a\\:1}", None, true),
            ("KAFKA_HOST", "a", None, true),
            ("DB_HOST", "a", None, false),
            ("KAFKA_BROKERS", "a:12,ba:1,b.a:1", None, false),
        ] {
            let brokers = Brokers(&addresses);
            assert_eq!(brokers.redirected(name, value, &redirect).as_deref(), new, "{value}");
            assert_eq!(brokers.find(name, value).is_some(), is_found, "{value}");
        }
    }
}

//! Who sent the requests: client ids on hosts.

use std::net::IpAddr;

use foldhash::HashMap;
use foldhash::fast::RandomState;
use indexmap::{Equivalent, IndexSet};
use kafkascope_query::row::MAX_CLIENT_ID;
use kafkascope_query::summary::write_text;

/// Further clients share their lines.
const MAX_CLIENTS: usize = 10_000;
/// The same for the bytes of their ids.
const MAX_ID_BYTES: usize = 8 << 20;

/// A position in [`Clients`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct ClientNumber(u32);

impl ClientNumber {
    /// All clients for which there was no room.
    pub(super) const OTHERS: Self = Self(u32::MAX);
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Client<Id = Box<[u8]>> {
    /// As filters name it. Empty if it has none, or if it isn't known.
    pub(super) id: Id,
    pub(super) host: IpAddr,
    /// It is a proxy that passes on the requests of the client with this id.
    pub(super) is_forwarded: bool,
}

impl Equivalent<Client> for Client<&[u8]> {
    fn equivalent(&self, other: &Client) -> bool {
        *self.id == *other.id && self.host == other.host && self.is_forwarded == other.is_forwarded
    }
}

impl Client {
    /// The id, escaped.
    pub(super) fn name(&self) -> String {
        let mut name = String::new();
        write_text(&mut name, &self.id, MAX_CLIENT_ID);
        name
    }
}

#[derive(Debug, Default)]
pub(super) struct Clients {
    all: IndexSet<Client, RandomState>,
    id_bytes: usize,
    /// From the capture, escaped.
    host_names: HashMap<IpAddr, String>,
    pub(super) has_overflowed: bool,
    /// There was no room for clients that aren't selected.
    has_strangers: bool,
}

impl Clients {
    pub(super) fn add(&mut self, client: &Client<&[u8]>) -> ClientNumber {
        if let Some(number) = self.find(client) {
            return number;
        }
        if self.all.len() >= MAX_CLIENTS || self.id_bytes >= MAX_ID_BYTES {
            self.has_overflowed = true;
            return ClientNumber::OTHERS;
        }
        self.id_bytes += client.id.len();
        let owned = Client { id: client.id.into(), host: client.host, is_forwarded: client.is_forwarded };
        let (position, _) = self.all.insert_full(owned);
        ClientNumber(position as u32)
    }

    /// For a client that isn't selected. It leaves half of the room to those that are.
    pub(super) fn add_if_roomy(&mut self, client: &Client<&[u8]>) -> ClientNumber {
        if self.all.len() < MAX_CLIENTS / 2 && self.id_bytes < MAX_ID_BYTES / 2 {
            return self.add(client);
        }
        let number = self.find(client);
        self.has_strangers |= number.is_none();
        number.unwrap_or(ClientNumber::OTHERS)
    }

    pub(super) fn find(&self, client: &Client<&[u8]>) -> Option<ClientNumber> {
        self.all.get_index_of(client).map(|number| ClientNumber(number as u32))
    }

    /// Whether the sender of every message so far is known.
    pub(super) fn is_complete(&self) -> bool {
        !self.has_overflowed && !self.has_strangers
    }

    /// Stands for what a host did without sending a request.
    pub(super) fn add_host(&mut self, host: IpAddr) -> ClientNumber {
        self.add(&Client { id: &[], host, is_forwarded: false })
    }

    pub(super) fn get(&self, number: ClientNumber) -> Option<&Client> {
        self.all.get_index(number.0 as usize)
    }

    pub(super) fn name_host(&mut self, host: IpAddr, name: &str) {
        if self.host_names.len() < MAX_CLIENTS {
            self.host_names.entry(host).or_insert_with(|| name.to_owned());
        }
    }

    pub(super) fn host_name(&self, host: IpAddr) -> String {
        self.host_names.get(&host).cloned().unwrap_or_else(|| host.to_string())
    }
}

/// Replaces the numbers and random parts of a client id: `worker-12-3f2a9c` becomes `worker-*`.
pub(super) fn stem(name: &str) -> String {
    let mut stem = String::new();
    for part in name.split_inclusive(|character: char| !character.is_ascii_alphanumeric()) {
        let word = part.trim_end_matches(|character: char| !character.is_ascii_alphanumeric());
        let separator = part.get(word.len()..).unwrap_or_default();
        let letters = word.trim_end_matches(|character: char| character.is_ascii_digit());
        if is_random(word, &stem) || letters.is_empty() && !word.is_empty() {
            match stem.strip_suffix("*-") {
                Some(before) => stem.truncate(before.len() + 1),
                None => stem.push('*'),
            }
        } else {
            stem.extend([letters, if letters.len() < word.len() { "*" } else { "" }]);
        }
        stem.push_str(separator);
    }
    stem
}

/// Whether a word looks like a part of a UUID or of a pod's name. `before` is the stem of the words before it.
fn is_random(word: &str, before: &str) -> bool {
    let is_digit = |character: char| character.is_ascii_digit();
    let is_hex = word.len() >= 4 && word.bytes().all(|byte| byte.is_ascii_hexdigit());
    // The first word names the application, as in `s3sink` or `feed`, unless the id is a UUID.
    if before.is_empty() {
        return is_hex && word.len() >= 8;
    }
    let has_inner_digit = word.trim_end_matches(is_digit).contains(is_digit);
    is_hex && (word.contains(is_digit) || before.ends_with("*-")) || has_inner_digit && word.len() >= 5
}

#[cfg(test)]
mod tests {
    use super::stem;

    #[test]
    fn stems_have_no_numbers_or_random_parts() {
        assert_eq!(stem("worker-12"), "worker-*");
        assert_eq!(stem("consumer-app2-1-020eb1a9-d634-4bcd-abcd-2ce0e09c9e95"), "consumer-app*");
        assert_eq!(stem("broker-1-fetcher-0"), "broker-*-fetcher-*");
        assert_eq!(stem("api-7d9f8x6c5b-x2k4p.producer"), "api-*.producer");
        assert_eq!(stem("020eb1a9-d634-4bcd-abcd-2ce0e09c9e95"), "*");
        for name in ["b2b-api", "s3sink-api", "feed-api", "api-k8s", "news-feed"] {
            assert_eq!(stem(name), name);
        }
        assert_eq!(stem("rdkafka"), "rdkafka");
        assert_eq!(stem("größe--"), "größe--");
    }
}

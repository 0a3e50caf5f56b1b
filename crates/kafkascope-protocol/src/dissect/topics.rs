//! Topic names by topic id.

use std::sync::{Arc, PoisonError, RwLock};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use foldhash::HashMap;

/// Topic names by topic id, as learned from messages.
///
/// Clones share one table, but each sees only the names that were known when it was made: a message decoded later, on
/// another thread, shows the same names as one decoded in capture order.
#[derive(Debug, Clone, Default)]
pub struct TopicNames {
    table: Arc<RwLock<HashMap<TopicId, Entry>>>,
    lists: Arc<RwLock<Vec<TopicList>>>,
    /// Number of names learned so far.
    version: u64,
}

#[derive(Debug)]
struct Entry {
    /// The version that added the name.
    since: u64,
    name: Arc<str>,
}

/// The topics of a fetch session.
pub type TopicList = Arc<[Arc<str>]>;

/// The id of a topic (KIP-516).
pub type TopicId = [u8; 16];

/// Maximum number of names. Further ones are ignored.
const MAX_TOPICS: usize = 1 << 16;
/// The longest topic name that Kafka allows, in bytes.
const MAX_NAME: usize = 249;
/// Null id, as in requests that use names.
const NO_TOPIC: TopicId = [0; 16];
/// The id of the topic `__cluster_metadata`, the same in every cluster (KIP-595).
const CLUSTER_METADATA: TopicId = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1];

impl TopicNames {
    /// The name of a topic: letters, digits, `.`, `_` and `-` only.
    pub fn name(&self, id: [u8; 16]) -> Option<Arc<str>> {
        if id == CLUSTER_METADATA {
            return Some("__cluster_metadata".into());
        }
        if self.version == 0 {
            return None;
        }
        let table = self.table.read().unwrap_or_else(PoisonError::into_inner);
        table.get(&id).filter(|entry| entry.since <= self.version).map(|entry| entry.name.clone())
    }

    /// Stores a list of topics and returns its number. All clones can look it up.
    pub fn add_list(&self, list: TopicList) -> Option<u16> {
        let mut lists = self.lists.write().unwrap_or_else(PoisonError::into_inner);
        let number = u16::try_from(lists.len()).ok()?;
        lists.push(list);
        Some(number)
    }

    /// Looks up a list by the number that [`TopicNames::add_list`] returned.
    pub fn list(&self, number: u16) -> Option<TopicList> {
        self.lists.read().unwrap_or_else(PoisonError::into_inner).get(usize::from(number)).cloned()
    }

    /// Number of names learned; two clones with the same number see the same names.
    pub fn version(&self) -> u64 {
        self.version
    }

    /// Adds a name if Kafka would allow it. Topic ids are never reused, so the first name of an id stays.
    pub fn insert(&mut self, id: TopicId, name: &[u8]) {
        let mut table = self.table.write().unwrap_or_else(PoisonError::into_inner);
        if table.len() < MAX_TOPICS
            && !table.contains_key(&id)
            && let Some(name) = topic_name(name).filter(|_| id != NO_TOPIC && id != CLUSTER_METADATA)
        {
            self.version += 1;
            table.insert(id, Entry { since: self.version, name: name.into() });
        }
    }
}

/// Returns the name if Kafka allows it.
pub fn topic_name(bytes: &[u8]) -> Option<&str> {
    let is_legal = |byte: &u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-');
    let fits = (1..=MAX_NAME).contains(&bytes.len()) && bytes.iter().all(is_legal);
    std::str::from_utf8(bytes).ok().filter(|_| fits)
}

/// Formats a UUID like Kafka: 22 characters of base64url.
pub fn uuid_text(bytes: [u8; 16]) -> String {
    URL_SAFE_NO_PAD.encode(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(number: u32) -> TopicId {
        let mut id = [7; 16];
        id[..4].copy_from_slice(&number.to_be_bytes());
        id
    }

    #[test]
    fn clones_see_the_names_known_when_they_were_made() {
        let mut names = TopicNames::default();
        names.insert(NO_TOPIC, b"nothing");
        names.insert(id(0), b"first");
        let earlier = names.clone();
        names.insert(id(1), b"second");
        names.insert(id(0), b"renamed");
        assert_eq!(names.name(id(0)).as_deref(), Some("first"));
        assert_eq!(names.name(id(1)).as_deref(), Some("second"));
        assert_eq!(earlier.name(id(0)).as_deref(), Some("first"));
        assert_eq!(earlier.name(id(1)), None);
        assert_eq!(names.name(NO_TOPIC), None);
    }

    #[test]
    fn number_of_topics_is_limited() {
        let mut names = TopicNames::default();
        for number in 0..=MAX_TOPICS as u32 {
            names.insert(id(number), b"topic");
        }
        assert!(names.name(id(MAX_TOPICS as u32 - 1)).is_some());
        assert_eq!(names.name(id(MAX_TOPICS as u32)), None);
    }

    #[test]
    fn accepts_only_legal_topic_names() {
        // org.apache.kafka.common.internals.Topic: at most 249 of these characters.
        assert_eq!(topic_name(b"orders.v2_eu-1"), Some("orders.v2_eu-1"));
        assert_eq!(topic_name(&[b'x'; 249]).map(str::len), Some(249));
        for wrong in [b"".as_slice(), b"a b", b"a\x1b[31m", "\u{e9}".as_bytes(), &[b'x'; 250], b"\xff"] {
            assert_eq!(topic_name(wrong), None);
        }
    }

    #[test]
    fn knows_the_metadata_topic_by_its_fixed_id() {
        let mut names = TopicNames::default();
        names.insert(CLUSTER_METADATA, b"other");
        assert_eq!(names.name(CLUSTER_METADATA).as_deref(), Some("__cluster_metadata"));
    }
}

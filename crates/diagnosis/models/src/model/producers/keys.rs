//! Whether producers agree on the partitions of keys. It compares the first key of each batch.

use kafkascope_base::bounded::{Recent, SmallTable};

use crate::model::Tally;
use crate::observation::{Client, Field, Observation, Row, Symbol, key_hash};

/// A key is compared with at least this many of the latest ones.
const MAX_KEYS: usize = 1 << 14;

#[derive(Debug, Default)]
pub(super) struct Keys {
    pub topics: SmallTable<Symbol, SplitKeys>,
    latest: Recent<Key, KeyUse, MAX_KEYS>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct Key {
    topic: Symbol,
    hash: i64,
}

/// Who sent a key where.
#[derive(Debug, Clone, Copy)]
struct KeyUse {
    first: KeyPlacement,
    /// The first other client that has sent it elsewhere.
    other: Option<KeyPlacement>,
}

/// A client, and the partition to which it sent a key.
#[derive(Debug, Clone, Copy)]
pub struct KeyPlacement {
    pub client: Client,
    pub partition: i64,
}

/// The keys of a topic that went to several partitions.
#[derive(Debug, Default)]
pub struct SplitKeys {
    /// A request for each key on which two clients disagree.
    pub requests: Tally,
    /// Where the first of these keys went.
    pub example: Option<[KeyPlacement; 2]>,
    /// One client has sent a key to several partitions itself.
    pub is_spread: bool,
}

impl Keys {
    /// Adds a Produce request.
    pub(super) fn request(&mut self, request: &Observation<'_>) {
        for (batch, hash) in request.rows_with(Field::Key) {
            // librdkafka spreads empty keys like null ones.
            if hash.int() != key_hash(b"") {
                self.add(request, batch, hash.int());
            }
        }
    }

    fn add<'p>(&mut self, request: &Observation<'p>, batch: Row<'_, 'p>, hash: i64) {
        let Some((topic, partition)) = batch.place() else { return };
        let placement = KeyPlacement { client: request.sender(), partition };
        let key = Key { topic, hash };
        let Some(known) = self.latest.get_mut(&key) else {
            self.latest.insert(key, KeyUse { first: placement, other: None });
            return;
        };
        let is_moved = |earlier: KeyPlacement| earlier.client == placement.client && earlier.partition != partition;
        if is_moved(known.first) || known.other.is_some_and(is_moved) {
            let (_, split) = self.topics.row(topic);
            split.is_spread = true;
        } else if known.first.partition != partition && known.other.is_none() {
            known.other = Some(placement);
            let (_, split) = self.topics.row(topic);
            split.requests.add(request, batch.get(Field::Partition));
            split.example.get_or_insert([known.first, placement]);
        }
    }
}

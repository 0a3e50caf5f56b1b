//! Recognizes messages that are sent again and again, such as heartbeats and metadata, to decode them only once.

use std::hash::BuildHasher;
use std::ptr;

use foldhash::quality::RandomState;
use foldhash::{HashMap, HashMapExt};
use kafkascope_protocol::protocol::Side;
use kafkascope_protocol::wire::frame::frame_size;
use kafkascope_traffic::conversation::Message;

/// Results for recent messages that had no faults.
#[derive(Debug)]
pub struct RepeatedMessages<T> {
    hasher: RandomState,
    /// Hashes of recent messages. Results are kept from the second time on.
    seen: Box<[u64; 1024]>,
    results: HashMap<u64, (Context, Box<[u8]>, T)>,
    /// Size of the results in memory.
    size: usize,
}

/// Everything that a decoded message depends on, except for the correlation id.
#[derive(Debug, Clone, Copy)]
pub struct Key<'m> {
    hash: u64,
    context: Context,
    contents: &'m [u8],
}

/// The address of the plan, the API version, and the version of the topic names.
type Context = (usize, Option<i16>, u64);

/// Size from which on all results are dropped.
const MAX_SIZE: usize = 2 << 20;
/// The same for their number, so that they stay in the CPU cache.
const MAX_RESULTS: usize = 1024;
/// Larger messages that may contain records aren't repeated: they do contain some.
const MAX_WITH_RECORDS: usize = 512;

impl<T> Default for RepeatedMessages<T> {
    fn default() -> Self {
        Self { hasher: RandomState::default(), seen: Box::new([0; 1024]), results: HashMap::new(), size: 0 }
    }
}

impl<T> RepeatedMessages<T> {
    /// `None` if the message is unlikely to be repeated, or depends on earlier messages.
    #[inline]
    pub fn key<'m>(&self, message: &Message<'m, '_>) -> Option<Key<'m>> {
        let (layout, frame) = (&message.layout, message.frame);
        let plan = layout.body.filter(|_| layout.header.is_some())?;
        let has_valid_size = frame_size(frame).is_some_and(|size| size as usize + 4 == frame.len());
        let may_have_records = plan.has_records() && frame.len() > MAX_WITH_RECORDS;
        if !has_valid_size || may_have_records || !layout.context.is_empty() {
            return None;
        }
        let after_correlation = match layout.side {
            Side::Request => 12,
            Side::Response => 8,
        };
        let contents = frame.get(after_correlation..)?;
        let context = (ptr::from_ref(plan).addr(), message.version(), message.topics.version());
        Some(Key { hash: self.hasher.hash_one((context, contents)), context, contents })
    }

    #[inline]
    pub fn get(&self, key: Option<Key<'_>>) -> Option<&T> {
        let key = key?;
        let (context, contents, result) = self.results.get(&key.hash)?;
        (*context == key.context && **contents == *key.contents).then_some(result)
    }

    /// Notes that a message was decoded. Returns whether it was before, so that its result is worth keeping.
    pub fn is_repetition(&mut self, Key { hash, .. }: Key<'_>) -> bool {
        let slot = hash as usize % self.seen.len();
        self.seen.get_mut(slot).is_some_and(|seen| std::mem::replace(seen, hash) == hash)
    }

    /// Adds a result with `length` bytes on the heap.
    pub fn insert(&mut self, key: Key<'_>, result: T, length: usize) {
        let size = size_of::<T>() + length + key.contents.len();
        if size > MAX_SIZE {
            return;
        }
        if self.size + size > MAX_SIZE || self.results.len() >= MAX_RESULTS {
            self.results.clear();
            self.size = 0;
        }
        self.size += size;
        self.results.insert(key.hash, (key.context, key.contents.into(), result));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_hashes_are_not_enough() {
        let (mut repeated, key) =
            (RepeatedMessages::default(), Key { hash: 7, context: (1, Some(1), 1), contents: b"a" });
        repeated.insert(key, "result", 0);
        assert_eq!(repeated.get(Some(key)), Some(&"result"));
        assert_eq!(repeated.get(Some(Key { contents: b"b", ..key })), None);
        assert_eq!(repeated.get(Some(Key { context: (2, Some(1), 1), ..key })), None);
    }
}

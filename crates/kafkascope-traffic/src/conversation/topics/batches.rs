//! Names an id by a batch that is seen under both: produced by one client, and fetched by another or by a replica.
//!
//! Equal batches can also be in different topics: a producer writes the same record to both in the same millisecond,
//! or a mirror copies it. But a batch is produced before it is fetched, so both Produce requests show that in time, and
//! such a batch proves nothing.

use std::collections::hash_map::Entry;
use std::hash::BuildHasher;
use std::sync::Arc;

use foldhash::HashMap;
use foldhash::quality::RandomState;
use kafkascope_protocol::dissect::{BatchInfo, Evidence, TopicId, TopicNames};
use kafkascope_protocol::protocol::Side;
use kafkascope_protocol::wire::{self, batch::batch_header};

use super::{Carried, Lesson, TopicRef};

/// The latest batches, by a hash of their broker's host, partition number and header.
#[derive(Debug, Default)]
pub(super) struct Batches {
    hasher: RandomState,
    new: HashMap<u64, Seen>,
    old: HashMap<u64, Seen>,
}

/// Where a batch was seen.
#[derive(Debug, Default)]
struct Seen {
    name: Option<Arc<[u8]>>,
    id: Option<TopicId>,
    /// Known once it was fetched.
    offset: Option<i64>,
    /// It is in several topics, or has given its proof.
    is_spent: bool,
}

/// At least this many batches are kept, and at most twice as many.
const MAX_BATCHES: usize = 1 << 15;
/// Of a partition in one message, this many are enough.
const MAX_PER_PARTITION: usize = 8;

impl Batches {
    pub(super) fn message(&mut self, names: &mut TopicNames, lesson: &Lesson<'_, '_>, partitions: &[Carried<'_>]) {
        let is_produced = lesson.layout.side == Side::Request;
        let mut complete = Vec::new();
        for Carried { topic, partition, records } in partitions {
            // A transaction writes the same marker to all of its partitions.
            let batches = BatchInfo::batches(records).take(MAX_PER_PARTITION).filter(|(info, _)| !info.is_control());
            for header in batches.filter_map(|(_, batch)| wire::read(batch, batch_header)) {
                let producer = (header.producer_id, header.base_sequence);
                let contents = (header.crc, header.batch_length, header.base_timestamp, producer);
                let key = self.hasher.hash_one((lesson.broker, partition, contents));
                let seen = self.entry(key);
                seen.add(*topic, (!is_produced).then_some(header.base_offset));
                if !seen.is_spent && seen.name.is_some() && seen.id.is_some() {
                    complete.push(key);
                }
            }
        }
        // Only now, because the message may have the batch in another topic too.
        for key in complete {
            if let Some(Seen { name: Some(name), id: Some(id), is_spent: is_spent @ false, .. }) =
                self.new.get_mut(&key)
            {
                names.learn(*id, name, Evidence::Current(lesson.time));
                *is_spent = true;
            }
        }
    }

    fn entry(&mut self, key: u64) -> &mut Seen {
        if self.new.len() >= MAX_BATCHES {
            self.old.clear();
            std::mem::swap(&mut self.old, &mut self.new);
        }
        match self.new.entry(key) {
            Entry::Occupied(seen) => seen.into_mut(),
            Entry::Vacant(place) => place.insert(self.old.remove(&key).unwrap_or_default()),
        }
    }
}

impl Seen {
    /// `offset` is that of a fetched batch.
    fn add(&mut self, topic: TopicRef<'_>, offset: Option<i64>) {
        let is_first = self.name.is_none() && self.id.is_none();
        let (is_known, is_same) = match topic {
            // No topic has a longer name, so it isn't worth the memory.
            TopicRef::Name(name) if name.len() > usize::from(u8::MAX) => (true, false),
            TopicRef::Name(name) => (self.name.is_some(), **self.name.get_or_insert_with(|| name.into()) == *name),
            TopicRef::Id(id) => (self.id.is_some(), *self.id.get_or_insert(id) == id),
        };
        let is_elsewhere = match offset {
            Some(offset) => *self.offset.get_or_insert(offset) != offset,
            // Unless it is sent again to the same topic, this is a copy.
            None => !is_first && !is_known,
        };
        self.is_spent |= !is_same || is_elsewhere;
    }
}

//! Names an id by a batch that is seen under both, at the same offset: produced by one client, and fetched by another or
//! by a replica. The offset of a produced batch is that in the response.
//!
//! Equal batches can also be in different topics: a producer writes the same record to both in the same millisecond,
//! or a mirror copies it. But a batch is produced before it is fetched, so both Produce requests show that in time, and
//! such a batch proves nothing.

use std::collections::hash_map::Entry;
use std::hash::BuildHasher;
use std::sync::Arc;

use foldhash::HashMap;
use foldhash::quality::RandomState;
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{BatchInfo, TopicId, TopicNames};
use kafkascope_protocol::protocol::Side;
use kafkascope_protocol::wire::{self, batch::batch_header};

use super::{Carried, Lesson, TopicRef, infer_name};

/// The latest batches, by a hash of their broker's host, partition number and header.
#[derive(Debug, Default)]
pub(super) struct Batches {
    hasher: RandomState,
    new: HashMap<u64, Seen>,
    old: HashMap<u64, Seen>,
    /// Produced batches without an offset yet, by [`Batches::exchange`].
    pending: HashMap<u64, u64>,
    /// The ids that it has named, until the learner takes them.
    pub(super) inferred: Vec<TopicId>,
}

/// Where a batch was seen, and at which offset if that is known.
#[derive(Debug, Default)]
struct Seen {
    name: Option<(Arc<[u8]>, Option<i64>)>,
    id: Option<(TopicId, Option<i64>)>,
    is_produced: bool,
    /// When it was fetched first.
    fetched: Option<Time>,
    /// The batch is ambiguous, or has already resolved an id.
    is_spent: bool,
}

/// At least this many batches are kept, and at most twice as many.
const MAX_BATCHES: usize = 1 << 15;
/// Of a partition in one message, this many are enough.
const MAX_PER_PARTITION: usize = 8;

impl Batches {
    /// Adds the batches of a Produce request or of a response to a fetch.
    pub(super) fn message(&mut self, names: &mut TopicNames, lesson: &Lesson<'_, '_>, partitions: &[Carried<'_>]) {
        let is_produced = lesson.layout.side == Side::Request;
        let mut proofs = Vec::new();
        for carried @ Carried { topic, partition, records, .. } in partitions {
            // A transaction writes the same marker to all of its partitions.
            let batches = BatchInfo::batches(records).take(MAX_PER_PARTITION).filter(|(info, _)| !info.is_control());
            for header in batches.filter_map(|(_, batch)| wire::read(batch, batch_header)) {
                let producer = (header.producer_id, header.base_sequence);
                let contents = (header.crc, header.batch_length, header.base_timestamp, producer);
                let key = self.hasher.hash_one((lesson.broker.ip(), partition, contents));
                let seen = self.entry(key);
                seen.note_time(*topic, is_produced, lesson.time);
                if seen.add(*topic, (!is_produced).then_some(header.base_offset)) {
                    proofs.push(key);
                }
                if is_produced {
                    // Some requests are never answered.
                    if self.pending.len() >= MAX_BATCHES {
                        self.pending.clear();
                    }
                    self.pending.entry(self.exchange(lesson, carried)).or_insert(key);
                }
            }
        }
        // Only now, because the message may have the batch in another topic too.
        for key in proofs {
            let inferred = self.entry(key).prove(names, lesson);
            self.inferred.extend(inferred);
        }
    }

    pub(super) fn awaits_offsets(&self) -> bool {
        !self.pending.is_empty()
    }

    /// Adds the offsets of a Produce response.
    pub(super) fn acknowledge(&mut self, names: &mut TopicNames, lesson: &Lesson<'_, '_>, partitions: &[Carried<'_>]) {
        for carried in partitions {
            if let Some(key) = self.pending.remove(&self.exchange(lesson, carried))
                && carried.base_offset >= 0
                && let seen = self.entry(key)
                && seen.add(carried.topic, Some(carried.base_offset))
            {
                let inferred = seen.prove(names, lesson);
                self.inferred.extend(inferred);
            }
        }
    }

    /// A hash of a partition that is the same in a request and its response.
    fn exchange(&self, lesson: &Lesson<'_, '_>, carried: &Carried<'_>) -> u64 {
        let correlation = match lesson.layout.side {
            Side::Request => wire::frame::request_start(lesson.frame).map(|(.., correlation)| correlation),
            Side::Response => wire::frame::correlation_id(lesson.frame),
        };
        self.hasher.hash_one((lesson.connection, correlation, carried.topic, carried.partition))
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
    /// A batch that is produced under a new name or id is a copy if it was produced or fetched before. The times decide
    /// that, because the first requests of a connection are found late.
    fn note_time(&mut self, topic: TopicRef<'_>, is_produced: bool, time: Time) {
        if !is_produced {
            self.fetched.get_or_insert(time);
            return;
        }
        let is_new = if let TopicRef::Id(_) = topic { self.id.is_none() } else { self.name.is_none() };
        self.is_spent |= is_new && (self.is_produced || self.fetched.is_some_and(|fetched| fetched <= time));
        self.is_produced = true;
    }

    /// Adds a place of the batch, without an offset if it is being produced. Returns whether that completes a proof.
    fn add(&mut self, topic: TopicRef<'_>, offset: Option<i64>) -> bool {
        let (is_same, known) = match topic {
            TopicRef::Name(name) => {
                // No topic has a longer name, so it isn't worth the memory.
                let start = || (name.get(..usize::from(u8::MAX)).unwrap_or(name).into(), None);
                let (known, offset) = self.name.get_or_insert_with(start);
                (**known == *name, offset)
            }
            TopicRef::Id(id) => {
                let (known, offset) = self.id.get_or_insert((id, None));
                (*known == id, offset)
            }
        };
        self.is_spent |= !is_same || offset.is_some_and(|offset| *known.get_or_insert(offset) != offset);
        matches!((&self.name, &self.id), (Some((_, Some(one))), Some((_, Some(other)))) if one == other && !self.is_spent)
    }

    /// Returns the id if it had no name before.
    fn prove(&mut self, names: &mut TopicNames, lesson: &Lesson<'_, '_>) -> Option<TopicId> {
        let Self { name: Some((name, _)), id: Some((id, _)), is_spent: is_spent @ false, .. } = self else {
            return None;
        };
        *is_spent = true;
        infer_name(names, *id, name, lesson.time).then_some(*id)
    }
}

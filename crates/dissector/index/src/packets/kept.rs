//! Keeps a message decoded while other packets have parts of it.
//!
//! A tree is many times as large as its message, so a message leaves as soon as its stream has gone past it. If a
//! retransmission needs it again, it stays for as long as there is room. So it is decoded three times at most while that lasts.

use std::collections::BTreeMap;

use foldhash::HashMap;
use kafkascope_protocol::dissect::TreeMemory;

use super::finder::MessageStream;
use super::parts::Part;
use super::visible::Fields;

/// Messages that stay decoded for the next packets: their number, and their bytes apart from the latest.
const MAX_KEPT: usize = 1024;
const MAX_KEPT_BYTES: usize = 32 << 20;

#[derive(Debug, Default)]
pub(super) struct KeptMessages<'p> {
    /// By their numbers.
    all: BTreeMap<u64, Fields<'p>>,
    /// The sum of their sizes.
    size: usize,
    progress: HashMap<MessageStream, Progress>,
    /// That of the last message which had to be decoded for a single packet.
    spare: TreeMemory,
}

/// How far the packets of a stream have got.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Progress {
    message: u64,
    is_at_end: bool,
}

impl<'p> KeptMessages<'p> {
    pub(super) fn take(&mut self, number: u64) -> Option<Fields<'p>> {
        let fields = self.all.remove(&number)?;
        self.size -= fields.frame.len();
        Some(fields)
    }

    pub(super) fn spare_memory(&mut self) -> TreeMemory {
        std::mem::take(&mut self.spare)
    }

    /// Takes a message after one of its parts was dissected.
    pub(super) fn give_back(&mut self, fields: Fields<'p>, part: &Part) {
        let reached = Progress { message: fields.number, is_at_end: part.is_last() };
        let known = self.progress.entry(fields.stream).or_default();
        let before = std::mem::replace(known, reached.max(*known));
        if reached.message > before.message {
            self.take(before.message);
        }
        if part.is_whole() {
            self.spare = fields.into_memory();
        } else if !reached.is_at_end || reached <= before {
            self.add(fields);
        }
    }

    /// Adds a message. If there is no room, those that are farthest from it leave.
    fn add(&mut self, fields: Fields<'p>) {
        while self.all.len() >= MAX_KEPT || self.size > MAX_KEPT_BYTES {
            let ends = self.all.keys().next().into_iter().chain(self.all.keys().next_back());
            let Some(&farthest) = ends.max_by_key(|number| number.abs_diff(fields.number)) else { break };
            self.take(farthest);
        }
        self.size += fields.frame.len();
        self.all.insert(fields.number, fields);
    }
}

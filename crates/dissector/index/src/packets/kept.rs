//! Keeps a message decoded while other packets have parts of it.
//!
//! A tree is many times as large as its message, so a message leaves soon after its last packet. If a retransmission needs
//! it after that, it stays for as long as there is room, so that more retransmissions don't decode it again and again.

use std::collections::BTreeMap;

use super::visible::Fields;

/// Messages that stay decoded for the next packets: their number, and their bytes apart from the latest.
const MAX_KEPT: usize = 1024;
const MAX_KEPT_BYTES: usize = 32 << 20;
/// A second copy of a packet, as from another interface, comes within this many packets.
const COPY_DISTANCE: u64 = 16;

#[derive(Debug, Default)]
pub(super) struct KeptMessages<'p> {
    /// By their numbers.
    all: BTreeMap<u64, Kept<'p>>,
    /// The sum of their sizes.
    size: usize,
}

#[derive(Debug)]
struct Kept<'p> {
    fields: Fields<'p>,
    /// The last packet for which it is expected to be needed. `None` if it was decoded for a later one.
    until: Option<u64>,
}

impl<'p> KeptMessages<'p> {
    pub(super) fn get(&self, number: u64) -> Option<&Fields<'p>> {
        self.all.get(&number).map(|kept| &kept.fields)
    }

    /// Drops the messages that have ended before a packet.
    pub(super) fn advance_to(&mut self, packet: u64) {
        let has_ended = |_: &u64, kept: &mut Kept<'p>| kept.until.is_some_and(|until| until < packet);
        for (_, ended) in self.all.extract_if(.., has_ended) {
            self.size -= ended.fields.frame.len();
        }
    }

    /// Adds a message that was decoded for a packet. If there is no room, those that are farthest from it leave.
    pub(super) fn add(&mut self, fields: Fields<'p>, packet: u64) {
        while self.all.len() >= MAX_KEPT || self.size > MAX_KEPT_BYTES {
            let ends = self.all.keys().next().into_iter().chain(self.all.keys().next_back());
            let Some(&farthest) = ends.max_by_key(|number| number.abs_diff(fields.number)) else { break };
            self.size -= self.all.remove(&farthest).map_or(0, |kept| kept.fields.frame.len());
        }
        self.size += fields.frame.len();
        let until = Some(fields.last_packet + COPY_DISTANCE).filter(|until| packet <= *until);
        self.all.insert(fields.number, Kept { fields, until });
    }
}

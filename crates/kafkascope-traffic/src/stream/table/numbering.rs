//! Counts TCP streams as Wireshark does: from 0 by their first packets, including those that never carry data.

use std::sync::Arc;

use foldhash::HashMap;

use crate::capture::{Segment, StreamNumbers};
use crate::stream::flow::{Endpoint, Key};

/// At least this many streams are remembered, and at most twice as many. Those in the table of connections don't
/// depend on it.
const REMEMBERED: usize = 28_000;

#[derive(Debug, Default)]
pub(super) struct Numbering {
    pub(super) numbers: Arc<StreamNumbers>,
    next: u32,
    recent: HashMap<Key, Stream>,
    older: HashMap<Key, Stream>,
}

#[derive(Debug, Clone, Copy)]
struct Stream {
    number: u32,
    /// The initial sequence numbers of both endpoints, as far as they are known.
    initial: [Option<u32>; 2],
}

impl Numbering {
    pub(super) fn get(&self, key: Key) -> Option<u32> {
        self.recent.get(&key).or_else(|| self.older.get(&key)).map(|stream| stream.number)
    }

    /// Returns the stream of a segment. Has to see all SYNs, and all segments that aren't of a known connection.
    #[inline(never)]
    pub(super) fn count(&mut self, segment: &Segment<'_>) -> u32 {
        let (key, side) = Key::of(segment);
        let oriented = |[low, high]: [Option<u32>; 2]| if side == Endpoint::Low { [low, high] } else { [high, low] };
        let is_reused = |stream: &Stream| {
            let [own, _] = oriented(stream.initial);
            segment.syn && own.is_some_and(|initial| initial != segment.sequence)
        };
        let known = self.recent.get(&key).or_else(|| self.older.get(&key)).copied().filter(|it| !is_reused(it));
        let Stream { number, initial } = known.unwrap_or(Stream { number: self.next, initial: [None; 2] });
        self.next = self.next.saturating_add(known.is_none().into());
        let [own, peer] = oriented(initial);
        let own = own.or(Some(segment.sequence.wrapping_sub((!segment.syn).into())));
        let peer = peer.or(segment.acknowledgment.map(|next| next.wrapping_sub(1)));
        if self.recent.len() >= REMEMBERED {
            std::mem::swap(&mut self.recent, &mut self.older);
            self.recent.clear();
        }
        self.recent.insert(key, Stream { number, initial: oriented([own, peer]) });
        number
    }
}

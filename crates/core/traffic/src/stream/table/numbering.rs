//! Counts TCP streams as Wireshark does: from 0 by their first packets, including those that never carry data.
//!
//! The numbers can differ from those of Wireshark 4.0 in four cases: all TCP headers of a connection are invalid or
//! truncated; both sides send a SYN without ACK; two networks have connections with the same addresses and ports, which Wireshark
//! mixes; or an ICMP error quotes the SYN of an earlier connection with the same
//! ports.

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
    pub(super) fn count(&mut self, key: Key, side: Endpoint, segment: &Segment<'_>) -> u32 {
        let mut stream = self.stream_of(key, side, segment);
        let (own, peer) = stream.initial_numbers(side);
        own.get_or_insert(segment.sequence.wrapping_sub((!segment.syn).into()));
        *peer = peer.or(segment.acknowledgment.map(|next| next.wrapping_sub(1)));
        self.remember(key, stream);
        stream.number
    }

    /// The same for a segment that ICMP quotes. Wireshark doesn't take a stream's first sequence numbers from it.
    pub(super) fn count_quoted(&mut self, segment: &Segment<'_>) {
        let (key, side) = Key::of(segment);
        let stream = self.stream_of(key, side, segment);
        self.remember(key, stream);
    }

    /// On known ports, only a SYN without ACK starts a stream. A SYN-ACK with another sequence number corrects it.
    fn stream_of(&mut self, key: Key, side: Endpoint, segment: &Segment<'_>) -> Stream {
        if let Some(mut stream) = self.recent.get(&key).or_else(|| self.older.get(&key)).copied() {
            let (own, _) = stream.initial_numbers(side);
            if !segment.syn || own.is_none_or(|initial| initial == segment.sequence) {
                return stream;
            }
            if segment.acknowledgment.is_some() {
                *own = Some(segment.sequence);
                return stream;
            }
        }
        let number = self.next;
        self.next = number.saturating_add(1);
        Stream { number, initial: [None; 2] }
    }

    fn remember(&mut self, key: Key, stream: Stream) {
        if self.recent.len() >= REMEMBERED {
            std::mem::swap(&mut self.recent, &mut self.older);
            self.recent.clear();
        }
        self.recent.insert(key, stream);
    }
}

impl Stream {
    /// The initial sequence numbers of a sender and of its peer.
    fn initial_numbers(&mut self, side: Endpoint) -> (&mut Option<u32>, &mut Option<u32>) {
        let [low, high] = &mut self.initial;
        if side == Endpoint::Low { (low, high) } else { (high, low) }
    }
}

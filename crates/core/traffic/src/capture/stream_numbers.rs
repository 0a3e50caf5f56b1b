//! The numbers by which Wireshark knows the connections of a capture.

use std::collections::BTreeSet;
use std::sync::{PoisonError, RwLock};

/// Later connections have no number, so that endless live traffic takes at most 16 MiB.
const MAX_CONNECTIONS: usize = 1 << 22;
const MAX_COPIES: usize = 1 << 16;

/// Wireshark's `tcp.stream` of each connection.
#[derive(Debug, Default)]
pub struct StreamNumbers(RwLock<Tables>);

#[derive(Debug, Default)]
struct Tables {
    /// In the order of our own numbers.
    streams: Vec<u32>,
    /// Pairs of a stream and its copy on the other side of NAT.
    copies: BTreeSet<(u32, u32)>,
}

impl StreamNumbers {
    /// The first stream of a connection that is wanted. It has several if it was captured on both sides of NAT.
    pub fn find(&self, connection: u64, is_wanted: impl Fn(u32) -> bool) -> Option<u32> {
        let tables = self.0.read().unwrap_or_else(PoisonError::into_inner);
        let first = *tables.streams.get(usize::try_from(connection).ok()?.checked_sub(1)?)?;
        let copies = tables.copies.range((first, 0)..=(first, u32::MAX)).map(|(_, copy)| *copy);
        [first].into_iter().chain(copies).find(|stream| is_wanted(*stream))
    }

    pub(crate) fn add(&self, connection: u64, stream: u32) {
        let streams = &mut self.0.write().unwrap_or_else(PoisonError::into_inner).streams;
        if streams.len() < MAX_CONNECTIONS && streams.len() as u64 + 1 == connection {
            streams.push(stream);
        }
    }

    pub(crate) fn add_copy(&self, stream: u32, copy: u32) {
        let copies = &mut self.0.write().unwrap_or_else(PoisonError::into_inner).copies;
        if copies.len() < MAX_COPIES {
            copies.insert((stream, copy));
        }
    }
}

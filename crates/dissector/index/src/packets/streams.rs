//! The TCP streams of an index, by Wireshark's number.

use foldhash::HashMap;

use super::stream::Stream;
use crate::footprint::footprint;

/// Open streams that are kept although all their packets are forgotten. Later packets need their first sequence numbers.
const MAX_IDLE: usize = 1 << 16;

#[derive(Debug, Default)]
pub(super) struct Streams {
    /// Those since packets were last forgotten, which have consecutive numbers from `first_recent` on. A stream that
    /// only ICMP has quoted has a number, but no segments.
    recent: Vec<Option<Stream>>,
    first_recent: u32,
    earlier: HashMap<u32, Stream>,
}

impl Streams {
    pub(super) fn get(&self, number: u32) -> Option<&Stream> {
        match number.checked_sub(self.first_recent) {
            Some(position) => self.recent.get(position as usize)?.as_ref(),
            None => self.earlier.get(&number),
        }
    }

    pub(super) fn get_mut(&mut self, number: u32) -> Option<&mut Stream> {
        match number.checked_sub(self.first_recent) {
            Some(position) => self.recent.get_mut(position as usize)?.as_mut(),
            None => self.earlier.get_mut(&number),
        }
    }

    pub(super) fn get_or_create(&mut self, number: u32, create: impl FnOnce() -> Stream) -> Option<&mut Stream> {
        let Some(position) = number.checked_sub(self.first_recent) else {
            return Some(self.earlier.entry(number).or_insert_with(create));
        };
        while self.recent.len() <= position as usize {
            if self.recent.len() == self.recent.capacity() {
                self.recent.reserve_exact(self.recent.len() / 8 + 4);
            }
            self.recent.push(None);
        }
        Some(self.recent.get_mut(position as usize)?.get_or_insert_with(create))
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (u32, &Stream)> {
        let recent = self.recent.iter().zip(self.first_recent..=u32::MAX);
        let recent = recent.filter_map(|(stream, number)| Some((number, stream.as_ref()?)));
        recent.chain(self.earlier.iter().map(|(number, stream)| (*number, stream)))
    }

    /// Drops the streams that have ended within the packets up to this number.
    pub(super) fn forget(&mut self, packets: u64) {
        let first = self.first_recent;
        self.first_recent = first.saturating_add(self.recent.len() as u32);
        let recent = (first..self.first_recent).zip(std::mem::take(&mut self.recent));
        self.earlier.extend(recent.filter_map(|(number, stream)| Some((number, stream?))));
        self.earlier.retain(|_, stream| stream.last_packet > packets || !stream.is_closed());

        let last_packets = self.earlier.values().map(|stream| stream.last_packet);
        let mut idle: Vec<u64> = last_packets.filter(|last| *last <= packets).collect();
        if let Some(surplus) = idle.len().checked_sub(MAX_IDLE + 1) {
            let (_, newest_dropped, _) = idle.select_nth_unstable(surplus);
            self.earlier.retain(|_, stream| stream.last_packet > *newest_dropped);
        }
        for stream in self.earlier.values_mut() {
            stream.forget(packets);
        }
    }

    pub(super) fn memory(&self) -> usize {
        self.iter().map(|(_, stream)| stream.heap_memory()).sum::<usize>()
            + self.recent.capacity() * size_of::<Option<Stream>>()
            + footprint::<(u32, Stream)>(self.earlier.len())
    }
}

//! One direction of a connection: its buffered bytes, and the packets that they came from.

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::DecodeBudget;

use super::pool::Pool;
use crate::capture::{InterfaceId, Location};
use crate::stream::{Origin, TcpNumbers};

/// Bytes of a stream that were not decoded yet.
#[derive(Debug, Default)]
pub(super) struct BufferedStream {
    pub(super) bytes: Vec<u8>,
    /// Stream offset of the first buffered byte.
    pub(super) start: u64,
    /// Where the buffered bytes, and those being processed, came from.
    pub(super) chunks: Vec<Chunk>,
    /// Budget for detection, which grows with the received bytes.
    pub(super) budget: DecodeBudget,
}

/// Bytes that came with one packet and are contiguous in the capture.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Chunk {
    /// Stream offset of the first byte.
    pub start: u64,
    /// Stream offset after the last byte.
    pub end: u64,
    /// Packet number.
    pub packet: u64,
    /// Packet time.
    pub time: Time,
    /// See [`Origin::is_untimed`]. This only serves to measure exchanges, so an index needn't keep it.
    pub is_untimed: bool,
    /// Position of the first byte in the capture.
    pub place: Location,
    /// Number of the TLS record that contained them, from 1 in its direction; 0 without TLS.
    pub tls_record: u32,
    /// They start a message, and others before it may be missing from the capture.
    pub follows_gap: bool,
    /// Where their segment stands in TCP. This only serves to pair messages, so an index needn't keep it.
    pub tcp: TcpNumbers,
}

/// Whether these are the chunks of a request that `encode` has made up. Only its header says anything about the real one.
#[inline]
pub fn is_placeholder(chunks: &[Chunk]) -> bool {
    chunks.first().is_some_and(|chunk| chunk.place.interface == InterfaceId::PLACEHOLDER)
}

impl Chunk {
    pub(super) fn new(origin: Origin, length: usize) -> Self {
        let Origin { packet, time, is_untimed, offset, place, record, tcp } = origin;
        Self {
            start: offset,
            end: offset + length as u64,
            packet,
            time,
            is_untimed,
            place,
            tls_record: record,
            follows_gap: false,
            tcp,
        }
    }

    /// Where its bytes came from.
    pub(super) fn origin(self) -> Origin {
        let Self { start, packet, time, is_untimed, place, tls_record, tcp, .. } = self;
        Origin { packet, time, is_untimed, offset: start, place, record: tls_record, tcp }
    }

    /// The part between two stream offsets.
    fn within(self, start: u64, end: u64) -> Self {
        let (start, end) = (self.start.max(start), self.end.min(end));
        Self { start, end, place: self.place.after(start - self.start), ..self }
    }
}

/// Where the bytes of a message came from. Reused for each message.
#[derive(Debug, Clone, Default)]
pub(super) struct Origins {
    /// In stream order.
    pub(super) chunks: Vec<Chunk>,
    /// Packet numbers, sorted.
    pub(super) packets: Vec<u64>,
}

impl Origins {
    /// Nanoseconds from the first byte to the last one, at `end`. `None` if the time of a packet is in doubt, or if the
    /// clock was set back on the way.
    #[inline]
    pub(super) fn transfer(&self, end: Time) -> Option<i64> {
        /// The packets of several interfaces aren't written in the order of their times.
        const MAX_JITTER: i64 = 100 * Time::MILLISECOND;
        let steps_back = |[one, next]: &[Chunk; 2]| one.packet < next.packet && one.time.since(next.time) > MAX_JITTER;
        if self.chunks.array_windows().any(steps_back) {
            return None;
        }
        self.chunks.iter().try_fold(0, |longest, chunk| (!chunk.is_untimed).then(|| end.since(chunk.time).max(longest)))
    }

    /// Drops the origins of the bytes from a stream offset on.
    pub(super) fn truncate(&mut self, end: u64) {
        self.chunks.retain(|chunk| chunk.start < end);
        if let Some(last) = self.chunks.last_mut() {
            last.end = last.end.min(end);
        }
        self.packets = self.chunks.iter().map(|chunk| chunk.packet).collect();
        self.packets.sort_unstable();
        self.packets.dedup();
    }

    /// Index of the capture with the last byte.
    pub(super) fn capture(&self) -> u16 {
        self.chunks.last().map_or(0, |chunk| chunk.place.capture)
    }
}

impl BufferedStream {
    /// Notes the origin of bytes that are processed next.
    pub(super) fn receive(&mut self, chunk: Chunk) {
        self.budget.earn((chunk.end - chunk.start) as usize);
        self.chunks.push(chunk);
    }

    /// Appends bytes to the buffer, which grows to `needed` bytes at most if they suffice.
    pub(super) fn append(&mut self, bytes: &[u8], needed: usize) {
        let length = self.bytes.len() + bytes.len();
        if length > self.bytes.capacity() {
            let capacity = (self.bytes.capacity() * 2).min(needed).max(length);
            self.bytes.reserve_exact(capacity - self.bytes.len());
        }
        self.bytes.extend_from_slice(bytes);
    }

    /// The capacity that the buffer would have grown to. A reused one may have more, depending on other threads.
    fn own_capacity(&self, needed: usize) -> usize {
        let length = self.bytes.len();
        if length == 0 { 0 } else { length.next_power_of_two().min(needed).max(length) }
    }

    /// Memory in use, while the buffer grows to `needed` bytes.
    pub(super) fn memory(&self, needed: usize) -> usize {
        self.own_capacity(needed) + self.chunks.capacity() * size_of::<Chunk>()
    }

    /// Frees what [`BufferedStream::memory`] doesn't count, unless it can be subtracted from `allowance`.
    pub(super) fn trim(&mut self, needed: usize, allowance: &mut usize) {
        let capacity = self.own_capacity(needed);
        match allowance.checked_sub(self.bytes.capacity().saturating_sub(capacity)) {
            Some(left) => *allowance = left,
            None => self.bytes.shrink_to(capacity),
        }
    }

    /// The buffered bytes of each packet.
    pub(super) fn segments(&self) -> impl Iterator<Item = (Origin, &[u8])> {
        let segment = move |chunk: &Chunk| {
            let (start, end) = ((chunk.start - self.start) as usize, (chunk.end - self.start) as usize);
            (chunk.origin(), self.bytes.get(start..end).unwrap_or_default())
        };
        self.chunks.iter().map(segment)
    }

    /// Collects the origins of the bytes between two stream offsets, as far as they were captured, and returns the time
    /// of the latest packet.
    pub(super) fn origins(&self, start: u64, end: u64, origins: &mut Origins) -> Time {
        let Origins { chunks, packets } = origins;
        chunks.clear();
        packets.clear();
        if let [chunk] = &*self.chunks
            && chunk.start < end
            && start < chunk.end
        {
            chunks.push(chunk.within(start, end));
            packets.push(chunk.packet);
            return chunk.time;
        }
        let first = self.chunks.partition_point(|chunk| chunk.end <= start);
        let mut time = None;
        for chunk in self.chunks.iter().skip(first).take_while(|chunk| chunk.start < end) {
            chunks.push(chunk.within(start, end));
            packets.push(chunk.packet);
            time = time.max(Some(chunk.time));
        }
        packets.sort_unstable();
        packets.dedup();
        time.unwrap_or_default()
    }

    /// Drops the origins of bytes before a stream offset.
    pub(super) fn drop_before(&mut self, at: u64, spare: &mut Pool<Vec<Chunk>>) {
        if self.chunks.last().is_none_or(|last| last.end <= at) {
            // Most connections are idle most of the time.
            spare.give(std::mem::take(&mut self.chunks));
        } else {
            let done = self.chunks.partition_point(|chunk| chunk.end <= at);
            self.chunks.drain(..done);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn capacity_of_a_reused_buffer_is_limited_instead_of_counted() {
        let mut stream = BufferedStream { bytes: Vec::with_capacity(10_000), ..BufferedStream::default() };
        stream.append(&[0; 1000], 5000);
        assert_eq!([5000, 1010].map(|needed| stream.memory(needed)), [1024, 1010]);
        let mut allowance = 10_000;
        stream.trim(5000, &mut allowance);
        assert_eq!((stream.bytes.capacity(), allowance), (10_000, 1024));
        stream.trim(5000, &mut allowance);
        assert_eq!(stream.bytes.capacity(), 1024);
    }
}

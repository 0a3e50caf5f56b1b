//! The ways in which pcapng reports dropped packets.

use super::bytes::ByteOrder;
use super::packet::Options;

/// Options of an Interface Statistics Block.
const COMMENT: u16 = 1;
const RECEIVED: u16 = 4;
const DROPPED_BY_INTERFACE: u16 = 5;
const DROPPED_BY_SYSTEM: u16 = 7;

/// In an Interface Statistics Block, options follow the interface and an eight-byte time.
const OPTIONS_START: usize = 12;

/// The name of Linux's loopback interface. Other systems call theirs `lo0`.
const LINUX_LOOPBACK: &str = "lo";

/// Whether libpcap counts each packet of such a capture twice. Linux passes a packet on loopback to a capture when it is
/// sent, and again when it is received. libpcap delivers only the second one.
pub fn counts_copies(interface: &str, filter: &str) -> bool {
    interface == LINUX_LOOPBACK && !filter.contains("inbound") && !filter.contains("outbound")
}

/// The number of packets for a count that [has copies](counts_copies).
pub fn without_loopback_copies(count: u64) -> u64 {
    count.div_ceil(2)
}

/// The packets that were dropped on one interface.
#[derive(Debug, Default)]
pub(super) struct Drops {
    /// libpcap counts each of its packets twice.
    has_copies: bool,
    /// The latest statistics. They count from the start of the capture.
    by_interface: u64,
    by_system: u64,
    /// The sum of what each packet says was lost before it.
    between_packets: u64,
}

impl Drops {
    pub(super) fn of_interface(name: &[u8], filter: &[u8]) -> Self {
        let has_copies = counts_copies(&String::from_utf8_lossy(name), &String::from_utf8_lossy(filter));
        Self { has_copies, ..Self::default() }
    }

    /// Statistics and packets report the same losses, and either may be ahead of the other.
    pub(super) fn total(&self) -> u64 {
        self.by_interface.saturating_add(self.by_system).max(self.between_packets)
    }

    pub(super) fn add_before_packet(&mut self, count: u64) {
        self.between_packets = self.between_packets.saturating_add(count);
    }

    /// Reads the body of an Interface Statistics Block. A count that it lacks stays as it was.
    pub(super) fn read_statistics(&mut self, body: &[u8], order: ByteOrder) {
        let options = || Options { options: body.get(OPTIONS_START..).unwrap_or_default(), order };
        // dumpcap writes libpcap's count as it is.
        let has_copies =
            self.has_copies && options().any(|(code, text)| code == COMMENT && text == b"Counters provided by dumpcap");
        for (code, value) in options() {
            let Some(count) = value.as_array().map(|&count| order.u64(count)) else { continue };
            let count = if has_copies { without_loopback_copies(count) } else { count };
            match code {
                DROPPED_BY_INTERFACE => self.by_interface = count,
                DROPPED_BY_SYSTEM => self.by_system = count,
                _ => {}
            }
        }
    }
}

/// Lets the statistics in each file of a ring count from the start of that file. Otherwise, the drops of one file would
/// be counted again for each later one.
#[derive(Debug, Default)]
pub struct CountsPerFile {
    /// For each interface and option.
    counters: foldhash::HashMap<(u32, u16), Counter>,
}

#[derive(Debug, Default)]
struct Counter {
    latest: u64,
    in_earlier_files: u64,
}

impl CountsPerFile {
    /// Notes that the following blocks go to another file.
    pub fn begin_file(&mut self) {
        for counter in self.counters.values_mut() {
            counter.in_earlier_files = counter.latest;
        }
    }

    /// Returns a whole Interface Statistics Block without what earlier files have counted.
    pub fn rewrite(&mut self, block: &[u8], order: ByteOrder) -> Vec<u8> {
        /// More than the interfaces of any live capture need.
        const MAX_COUNTERS: usize = 1 << 16;
        /// The type and the length of the block precede its body.
        const BODY_START: usize = 8;

        let mut rewritten = block.to_vec();
        let [_, _, interface] = order.words(block).unwrap_or_default();
        let mut position = BODY_START + OPTIONS_START;
        for (code, value) in (Options { options: block.get(position..).unwrap_or_default(), order }) {
            let start = position + 4;
            position = start + super::bytes::padded(value.len());
            if matches!(code, RECEIVED | DROPPED_BY_INTERFACE | DROPPED_BY_SYSTEM)
                && self.counters.len() < MAX_COUNTERS
                && let (Some(&count), Some(place)) = (value.as_array(), rewritten.get_mut(start..start + 8))
            {
                let counter = self.counters.entry((interface, code)).or_default();
                counter.latest = order.u64(count);
                let count = counter.latest.saturating_sub(counter.in_earlier_files);
                place.copy_from_slice(&if order == ByteOrder::Big { count.to_be_bytes() } else { count.to_le_bytes() });
            }
        }
        rewritten
    }
}

//! Splits a capture into its blocks while it arrives, without decoding them.

mod packets;
mod times;

use std::io::{self, Read};

use kafkascope_traffic::capture::{ByteOrder, own_blocks};

pub(super) use self::packets::Links;
pub(super) use self::times::PacketTimes;
use crate::DEFAULT_SNAP_LENGTH;

/// Bytes that are read at once, at most: all that the pipe from a capturing program can hold.
pub(super) const READ_SIZE: usize = 1 << 20;

/// The bytes of a capture that were read and not consumed yet. They are read in place, because traffic can be as fast as
/// a few copies.
#[derive(Debug)]
pub(super) struct Blocks {
    format: Format,
    buffer: Vec<u8>,
    start: usize,
    end: usize,
}

/// The format of a capture, as far as its blocks have shown it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Format {
    Unknown,
    Pcap(ByteOrder),
    PcapNg(ByteOrder),
    /// Unknown data, copied unchanged.
    Other,
}

/// A part of a capture that must not be split.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// A section header, which replaces the preamble.
    Section,
    /// Needed to read later packets.
    Preamble,
    /// Names of hosts, which are repeated in each file as far as there is room.
    Names,
    Packet,
    /// The counts of an interface since the start of the capture.
    Statistics,
    /// Says until when no packet has come.
    Clock,
    Other,
}

const SECTION_HEADER: [u8; 4] = [0x0a, 0x0d, 0x0d, 0x0a];
const PCAP_HEADER: usize = 24;
/// Larger blocks are treated as damage.
const BLOCK_LIMIT: usize = 128 << 20;

impl Blocks {
    pub(super) fn new() -> Self {
        Self { format: Format::Unknown, buffer: Vec::new(), start: 0, end: 0 }
    }

    pub(super) fn format(&self) -> Format {
        self.format
    }

    /// Reads once, and returns the number of new bytes.
    pub(super) fn read_from(&mut self, source: &mut impl Read) -> io::Result<usize> {
        if self.start > 0 {
            self.buffer.copy_within(self.start..self.end, 0);
            self.end -= self.start;
            self.start = 0;
        }
        // Only a block that is larger than any packet makes the buffer grow.
        self.buffer.resize(READ_SIZE.max(self.end + READ_SIZE / 2), 0);
        let count = source.read(self.buffer.split_at_mut(self.end).1)?;
        self.end += count;
        Ok(count)
    }

    /// The next block, if it is complete. It has to be [consumed](Blocks::consume) before the next call.
    pub(super) fn next(&mut self) -> Option<(Kind, usize)> {
        self.next_after(0)
    }

    /// Like [`Blocks::next`], after complete blocks of this length that aren't consumed yet.
    pub(super) fn next_after(&mut self, length: usize) -> Option<(Kind, usize)> {
        self.format.next(self.buffer.get(self.start + length..self.end)?)
    }

    pub(super) fn unconsumed(&self) -> &[u8] {
        self.buffer.get(self.start..self.end).unwrap_or_default()
    }

    pub(super) fn unconsumed_mut(&mut self) -> &mut [u8] {
        self.buffer.get_mut(self.start..self.end).unwrap_or_default()
    }

    /// Replaces the next block, which has a packet and this length, with one that says that packets are left out. Pcap has
    /// no such block.
    pub(super) fn interrupt(&mut self, length: usize) {
        let mark = self.format.interruption().filter(|mark| mark.len() <= length).unwrap_or_default();
        self.consume(length - mark.len());
        if let Some(place) = self.unconsumed_mut().get_mut(..mark.len()) {
            place.copy_from_slice(&mark);
        }
    }

    /// Removes up to `count` bytes from the start, and returns them.
    pub(super) fn consume(&mut self, count: usize) -> &[u8] {
        let start = self.start;
        self.start = self.end.min(start + count);
        self.buffer.get(start..self.start).unwrap_or_default()
    }
}

impl Format {
    /// The block which says that packets are left out.
    pub(super) fn interruption(self) -> Option<Vec<u8>> {
        if let Self::PcapNg(order) = self { Some(own_blocks::interruption(order)) } else { None }
    }

    /// Finds the next part and its length, if it is complete.
    pub(super) fn next(&mut self, bytes: &[u8]) -> Option<(Kind, usize)> {
        if *self == Self::Unknown || matches!(self, Self::Pcap(_)) && is_pcap_header(bytes) {
            let format = format(bytes)?;
            if matches!(format, Self::Pcap(_)) {
                bytes.get(..PCAP_HEADER)?;
                *self = format;
                return Some((Kind::Section, PCAP_HEADER));
            }
            *self = format;
        }
        let (kind, length) = match *self {
            Self::Pcap(order) => {
                let [_seconds, _fraction, length, original] = order.words(bytes)?;
                let is_damaged = length > original.max(DEFAULT_SNAP_LENGTH);
                (Kind::Packet, if is_damaged { usize::MAX } else { 16_usize.saturating_add(length as usize) })
            }
            Self::PcapNg(_) => {
                if bytes.starts_with(&SECTION_HEADER) {
                    // Each section has its own byte order.
                    *self = format(bytes)?;
                }
                let Self::PcapNg(order) = *self else { return Some((Kind::Other, bytes.len())) };
                let [kind, length] = order.words(bytes)?;
                let kind = match kind {
                    _ if bytes.starts_with(&SECTION_HEADER) => Kind::Section,
                    1 => Kind::Preamble,
                    4 => Kind::Names,
                    5 => Kind::Statistics,
                    2 | 3 | 6 => Kind::Packet,
                    own_blocks::CLOCK => Kind::Clock,
                    _ => Kind::Other,
                };
                (kind, length as usize)
            }
            Self::Unknown | Self::Other => (Kind::Other, bytes.len()),
        };
        if !(4..=BLOCK_LIMIT).contains(&length) {
            // Copy the rest unchanged.
            *self = Self::Other;
            return (!bytes.is_empty()).then_some((Kind::Other, bytes.len()));
        }
        (length <= bytes.len()).then_some((kind, length))
    }
}

/// Whether a further file begins, as when tcpdump is started again. A time could look like the magic, but not like its version too.
fn is_pcap_header(bytes: &[u8]) -> bool {
    matches!((format(bytes), bytes.get(4..8)), (Some(Format::Pcap(_)), Some([2, 0, 4, 0] | [0, 2, 0, 4])))
}

/// Recognizes the format by the first bytes; none if there are too few.
fn format(bytes: &[u8]) -> Option<Format> {
    let magic = bytes.first_chunk::<4>()?;
    Some(match magic {
        &SECTION_HEADER => match bytes.get(8..12)? {
            [0x4d, 0x3c, 0x2b, 0x1a] => Format::PcapNg(ByteOrder::Little),
            [0x1a, 0x2b, 0x3c, 0x4d] => Format::PcapNg(ByteOrder::Big),
            _ => Format::Other,
        },
        [0xd4, 0xc3, 0xb2, 0xa1] | [0x4d, 0x3c, 0xb2, 0xa1] => Format::Pcap(ByteOrder::Little),
        [0xa1, 0xb2, 0xc3, 0xd4] | [0xa1, 0xb2, 0x3c, 0x4d] => Format::Pcap(ByteOrder::Big),
        _ => Format::Other,
    })
}

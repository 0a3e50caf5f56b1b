//! What the index remembers of a TCP segment.

use kafkascope_traffic::capture::Segment;
use kafkascope_traffic::stream::Notes;

/// Bits of stream offsets that [`Placed::lap`] leaves out. Sequence numbers have them, and two more.
pub(super) const LAP_BITS: u32 = 30;

/// What is known of a segment.
#[derive(Debug, Clone, Copy)]
pub(super) struct Placed {
    pub(super) is_from_first: bool,
    pub(super) notes: Notes,
    /// Its stream offset is near to this many times 2 to the power of [`LAP_BITS`].
    pub(super) lap: u64,
    /// If its payload may be TLS records: how many of its bytes continue an earlier one.
    pub(super) continued: Option<u32>,
}

/// The fields of a TCP header that rows need.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Header {
    pub(super) sequence: u32,
    pub(super) acknowledgment: u32,
    pub(super) flags_and_window: [u8; 4],
    /// Bytes of payload, captured or not.
    pub(super) length: u32,
}

impl Header {
    pub(super) fn new(segment: &Segment<'_>, flags_and_window: [u8; 4]) -> Self {
        let length = (segment.payload.len() as u32).saturating_add(segment.truncated);
        Self {
            sequence: segment.sequence,
            acknowledgment: segment.acknowledgment.unwrap_or(0),
            flags_and_window,
            length,
        }
    }

    pub(super) fn has(&self, flag: u8) -> bool {
        self.flags_and_window[1] & flag != 0
    }
}

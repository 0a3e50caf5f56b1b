//! Finds the next packet after damage.
//!
//! - pcapng: the next block of a known type whose leading and trailing lengths agree.
//! - pcap, snoop: the next two plausible records in a row, or one that ends exactly at the end of the file.
//!
//! A capture file carried inside a packet satisfies these rules too. If the packet around it is damaged, its
//! packets are reported as if they were the file's own.

use std::io::{self, Read};

use kafkascope_base::work;

use super::window::Window;

/// Number of bytes looked at from each position. Longer records and blocks are not found.
pub(super) const LOOK_AHEAD: usize = 320 * 1024;

/// Moves the window to the next position accepted by `is_start`; returns false if there is none.
///
/// `is_start` gets [`LOOK_AHEAD`] bytes, fewer only at the end of the input. To keep the search linear, it must look
/// at a constant number of them.
pub(super) fn find_next<R: Read>(window: &mut Window<R>, is_start: impl Fn(&[u8]) -> bool) -> io::Result<bool> {
    const STEP: usize = 128 * 1024;
    window.consume(1);
    loop {
        let bytes = window.fill(STEP + LOOK_AHEAD)?;
        let is_end = bytes.len() < STEP + LOOK_AHEAD;
        let end = if is_end { bytes.len() } else { STEP };
        let found = (0..end).find(|&at| {
            let rest = bytes.get(at..).unwrap_or_default();
            is_start(rest.get(..LOOK_AHEAD).unwrap_or(rest))
        });
        work::add(found.unwrap_or(end));
        window.consume(found.unwrap_or(end));
        if found.is_some() || is_end {
            return Ok(found.is_some());
        }
    }
}

//! Which bytes a spool has. One with a capacity wraps around, and overwrites its oldest bytes.

use std::io;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use crate::capture::temporary::Share;

/// What the writer of a spool shares with its readers. Offsets count all bytes that were ever appended.
#[derive(Debug)]
pub(super) struct Extent {
    /// The largest size of the file, which isn't 0.
    pub(super) capacity: Option<u64>,
    /// The part of the capacity for bytes that are written, but weren't read yet.
    pub(super) lead: u64,
    pub(super) share: Share,
    /// Bytes before this offset may have been overwritten.
    start: AtomicU64,
    end: AtomicU64,
    /// Bytes were refused for lack of space.
    pub(super) is_out_of_space: AtomicBool,
}

impl Extent {
    pub(super) fn new(capacity: Option<u64>, lead: u64, share: Share) -> Self {
        let (start, end, is_out_of_space) = Default::default();
        Self { capacity, lead, share, start, end, is_out_of_space }
    }

    /// Where the byte at an offset is in the file, and how many of `length` bytes follow it there.
    pub(super) fn place(&self, offset: u64, length: usize) -> (u64, usize) {
        let Some(capacity) = self.capacity else { return (offset, length) };
        let position = offset % capacity;
        (position, (capacity - position).min(length as u64) as usize)
    }

    /// Runs a write of these offsets. Readers learn before it what it overwrites, and after it what it has added.
    pub(super) fn write(&self, offsets: Range<u64>, write: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
        if let Some(capacity) = self.capacity {
            self.start.fetch_max(offsets.end.saturating_sub(capacity), Ordering::SeqCst);
        }
        write()?;
        self.end.store(offsets.end, Ordering::SeqCst);
        self.share.grow_to(offsets.end.min(self.capacity.unwrap_or(u64::MAX)));
        Ok(())
    }

    /// Fills as much of a buffer as there are bytes from an offset on, and returns their number. `read` gets positions
    /// in the file.
    pub(super) fn read(
        &self,
        buffer: &mut [u8],
        offset: u64,
        read: impl Fn(&mut [u8], u64) -> io::Result<usize>,
    ) -> io::Result<usize> {
        // After the end, the file has older bytes.
        let wanted = self.end.load(Ordering::SeqCst).saturating_sub(offset).min(buffer.len() as u64) as usize;
        let mut done = 0;
        while done < wanted {
            let (position, length) = self.place(offset + done as u64, wanted - done);
            match read(buffer.get_mut(done..done + length).unwrap_or_default(), position)? {
                0 => break,
                count => done += count,
            }
        }
        // Only now, because the bytes may have been overwritten while they were read.
        if offset < self.start.load(Ordering::SeqCst) {
            return Err(io::Error::other("newer packets have replaced this data in the temporary file"));
        }
        Ok(done)
    }
}

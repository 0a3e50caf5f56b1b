//! A sliding buffer over an input.

use std::io::{self, Read};

use kafkascope_base::work;

/// Large enough to make reads cheap, small enough for the CPU cache.
const DEFAULT_SIZE: usize = 512 * 1024;

/// The part of an input that is in memory, from the first byte that isn't consumed.
pub(super) struct Window<R> {
    reader: R,
    buffer: Vec<u8>,
    start: usize,
    end: usize,
    offset: u64,
    /// What reading ahead has run into. It is reported when these bytes are needed.
    failure: Option<io::Error>,
}

impl<R: Read> Window<R> {
    pub(super) fn new(reader: R) -> Self {
        Self { reader, buffer: vec![0; DEFAULT_SIZE], start: 0, end: 0, offset: 0, failure: None }
    }

    /// Frees the buffer, and replaces the input. The offset stays.
    pub(super) fn release(&mut self, reader: R) {
        *self = Self { reader, buffer: Vec::new(), start: 0, end: 0, offset: self.offset, failure: None };
    }

    pub(super) fn input(&mut self) -> &mut R {
        &mut self.reader
    }

    /// Offset of the window in the input.
    pub(super) fn offset(&self) -> u64 {
        self.offset
    }

    pub(super) fn bytes(&self) -> &[u8] {
        self.buffer.get(self.start..self.end).unwrap_or_default()
    }

    /// Up to `count` bytes before and after the start of the window, as far as they are in memory.
    pub(super) fn around(&self, count: usize) -> &[u8] {
        self.buffer.get(self.start.saturating_sub(count)..self.end.min(self.start + count)).unwrap_or_default()
    }

    /// Reads until the window has `count` bytes, and returns all it has; fewer than `count` only at the end of the
    /// input.
    ///
    /// Never waits for more than `count`, so that live input is processed immediately.
    pub(super) fn fill(&mut self, count: usize) -> io::Result<&[u8]> {
        while self.end - self.start < count {
            if self.read_some(count)? == 0 {
                break;
            }
        }
        Ok(self.bytes())
    }

    /// As [`Window::fill`], for bytes that aren't needed yet.
    pub(super) fn fill_ahead(&mut self, count: usize) {
        if self.failure.is_none() {
            self.failure = self.fill(count).err();
        }
    }

    /// Removes up to `count` bytes from the start.
    pub(super) fn consume(&mut self, count: usize) {
        let count = count.min(self.end - self.start);
        self.start += count;
        self.offset += count as u64;
    }

    #[cold]
    fn read_some(&mut self, wanted: usize) -> io::Result<usize> {
        if let Some(failure) = self.failure.take() {
            return Err(failure);
        }
        if self.end == self.buffer.len() {
            let kept = self.end - self.start;
            // Moves at most four times as many bytes as were consumed, even if little is consumed at a time.
            if self.start > kept / 4 {
                work::add(kept);
                self.buffer.copy_within(self.start..self.end, 0);
                (self.start, self.end) = (0, kept);
            } else {
                // Grows with the input, not to the length that a damaged header claims.
                let most = wanted.saturating_add(wanted / 4).max(DEFAULT_SIZE);
                let size = self.buffer.len().saturating_mul(2).min(most);
                self.buffer.resize(size, 0);
            }
        }
        loop {
            let free = self.buffer.get_mut(self.end..).unwrap_or_default();
            match self.reader.read(free) {
                Ok(count) => {
                    self.end = self.end.saturating_add(count).min(self.buffer.len());
                    return Ok(count);
                }
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
    }
}

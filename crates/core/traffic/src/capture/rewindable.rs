//! Reads the start of a stream a second time, from memory.

use std::io::{self, Cursor, Read};
use std::mem;
use std::sync::{Arc, Mutex};

use kafkascope_base::threads::lock;

use super::container::Input as BoxedReader;

/// Compressed data can be of any length without containing a single byte.
const MAX_TAKEN: usize = 16 << 20;

/// A reader that outlives the decoders that have begun to read it. Clones share it.
#[derive(Clone)]
pub(super) struct Rewindable(Arc<Mutex<Recording>>);

struct Recording {
    reader: BoxedReader,
    /// All that was read, unless it is forgotten.
    taken: Option<Vec<u8>>,
}

impl Rewindable {
    /// Keeps what is read in memory, until another method decides about it.
    pub(super) fn new(reader: BoxedReader) -> Self {
        Self(Arc::new(Mutex::new(Recording { reader, taken: Some(Vec::new()) })))
    }

    /// Keeps nothing any more.
    pub(super) fn forget(self) {
        lock(&self.0).taken = None;
    }

    /// All bytes from the start, unless some are forgotten. The clones end here.
    pub(super) fn rewind(self) -> Option<BoxedReader> {
        let mut recording = lock(&self.0);
        let taken = recording.taken.take()?;
        let rest = mem::replace(&mut recording.reader, Box::new(io::empty()));
        Some(Box::new(Cursor::new(taken).chain(rest)))
    }
}

impl Read for Rewindable {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut recording = lock(&self.0);
        let count = recording.reader.read(buffer)?;
        match &mut recording.taken {
            Some(taken) if taken.len() < MAX_TAKEN => taken.extend_from_slice(buffer.get(..count).unwrap_or_default()),
            taken => *taken = None,
        }
        Ok(count)
    }
}

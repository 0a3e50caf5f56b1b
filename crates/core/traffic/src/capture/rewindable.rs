//! Reads the start of a stream a second time.

use std::io::{self, Cursor, Read};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Compressed data can be of any length without containing a single byte.
const MAX_TAKEN: usize = 16 << 20;

/// A reader that outlives the decoders that have begun to read it. Clones share it.
#[derive(Clone)]
pub struct Rewindable(Arc<Mutex<Recording>>);

struct Recording {
    reader: Box<dyn Read + Send>,
    /// All that was read, until it is known whether that is needed again.
    taken: Option<Vec<u8>>,
}

impl Rewindable {
    /// Keeps what is read until [`Rewindable::rewind`].
    pub fn new(reader: Box<dyn Read + Send>) -> Self {
        Self(Arc::new(Mutex::new(Recording { reader, taken: Some(Vec::new()) })))
    }

    /// All bytes from the start, unless too many were read. Only one of the result and the clones may be read afterwards.
    pub fn rewind(self) -> Option<Box<dyn Read + Send>> {
        let taken = self.lock().taken.take()?;
        Some(Box::new(Cursor::new(taken).chain(self)))
    }

    fn lock(&self) -> MutexGuard<'_, Recording> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Read for Rewindable {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let Recording { reader, taken } = &mut *self.lock();
        let count = reader.read(buffer)?;
        match taken {
            Some(bytes) if bytes.len() < MAX_TAKEN => bytes.extend_from_slice(buffer.get(..count).unwrap_or_default()),
            _ => *taken = None,
        }
        Ok(count)
    }
}

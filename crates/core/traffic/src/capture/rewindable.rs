//! Reads a stream a second time: its start from memory, or all of it from a temporary file.

use std::io::{self, Cursor, Read};
use std::mem;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::container::Input as BoxedReader;
use super::file::CaptureFile;
use super::source::{FileReader, Spool};

/// Compressed data can be of any length without containing a single byte.
const MAX_TAKEN: usize = 16 << 20;

/// A reader that outlives the decoders that have begun to read it. Clones share it.
#[derive(Clone)]
pub(super) struct Rewindable(Arc<Shared>);

struct Shared {
    recording: Mutex<Recording>,
    /// The copy can't take more. This needs no lock, which a thread may hold while it waits for bytes.
    is_full: AtomicBool,
}

struct Recording {
    reader: BoxedReader,
    /// The first `copied` bytes.
    copy: Option<Spool>,
    copied: u64,
    max_copied: u64,
    /// All that was read after these, unless it is forgotten.
    taken: Option<Vec<u8>>,
}

impl Rewindable {
    /// Keeps what is read in memory, until another method decides about it.
    pub(super) fn new(reader: BoxedReader) -> Self {
        let recording = Recording { reader, copy: None, copied: 0, max_copied: 0, taken: Some(Vec::new()) };
        Self(Arc::new(Shared { recording: Mutex::new(recording), is_full: AtomicBool::new(false) }))
    }

    /// Keeps nothing any more.
    pub(super) fn forget(self) {
        self.lock().taken = None;
    }

    /// Keeps all bytes in a temporary file, until that has `limit` bytes or [is full](Rewindable::is_full).
    pub(super) fn start_copy(&self, limit: u64) {
        let mut recording = self.lock();
        recording.copy = Spool::new().ok();
        recording.max_copied = limit;
        self.save(&mut recording);
    }

    /// Whether the copy has ended. Further bytes are kept in memory, so reading has to stop.
    pub(super) fn is_full(&self) -> bool {
        self.0.is_full.load(Ordering::Relaxed)
    }

    fn save(&self, recording: &mut Recording) {
        if let Recording { copy: Some(copy), copied, max_copied, taken: Some(taken), .. } = recording
            && copied < max_copied
            && copy.append(taken).is_ok()
        {
            *copied += taken.len() as u64;
            taken.clear();
        } else {
            self.0.is_full.store(true, Ordering::Relaxed);
        }
    }

    /// The copy, which has all that was read unless it is full.
    pub(super) fn copy(&self) -> Option<Arc<CaptureFile>> {
        self.lock().copy.as_ref()?.source("").file().ok()
    }

    /// All bytes from the start, unless some are forgotten. The clones end here.
    pub(super) fn rewind(self) -> Option<BoxedReader> {
        let copy = self.copy();
        let mut recording = self.lock();
        let taken = recording.taken.take()?;
        let start: BoxedReader = match copy {
            Some(file) => Box::new(FileReader::new(file, None).take(recording.copied)),
            None if recording.copied > 0 => return None,
            None => Box::new(io::empty()),
        };
        let rest = mem::replace(&mut recording.reader, Box::new(io::empty()));
        Some(Box::new(start.chain(Cursor::new(taken)).chain(rest)))
    }

    fn lock(&self) -> MutexGuard<'_, Recording> {
        self.0.recording.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Read for Rewindable {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut recording = self.lock();
        let count = recording.reader.read(buffer)?;
        let is_copying = recording.copy.is_some();
        match &mut recording.taken {
            Some(taken) if is_copying || taken.len() < MAX_TAKEN => {
                taken.extend_from_slice(buffer.get(..count).unwrap_or_default());
            }
            taken => *taken = None,
        }
        if is_copying && !self.is_full() {
            self.save(&mut recording);
        }
        Ok(count)
    }
}

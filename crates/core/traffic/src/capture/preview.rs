//! Looks ahead in an input without consuming it.

use std::io::{self, Cursor, Read};
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::background::{Chunks, read_in_background};
use super::container::{Input, unpacked};
use super::file::CaptureFile;
use super::source::FileReader;
use super::waiting::Waitable;

/// How long to wait for the preview of a pipe, which may be live.
const PATIENCE: Duration = Duration::from_secs(2);

/// An input of which a [`Preview`] can be taken once.
pub(super) struct Previewable {
    pub(super) reader: Waitable,
    /// Everything that was read so far, as long as a preview is possible.
    consumed: Option<Vec<u8>>,
}

/// The start of an input, or all of it.
pub(super) enum Preview {
    File(Arc<CaptureFile>),
    Pipe(Vec<u8>),
}

impl Previewable {
    /// For a pipe.
    pub(super) fn new(reader: Input) -> Self {
        Self { reader: Waitable::new(reader), consumed: Some(Vec::new()) }
    }

    /// For a file, which can be read twice instead.
    pub(super) fn without_preview(reader: Input) -> Self {
        Self { reader: Waitable::new(reader), consumed: None }
    }

    /// Stops keeping data for a preview.
    pub(super) fn forgo_preview(&mut self) {
        self.consumed = None;
    }

    /// The preview has about `limit` bytes at most.
    pub(super) fn preview(&mut self, limit: usize) -> Option<Preview> {
        let mut bytes = self.consumed.take()?;
        let consumed = bytes.len();
        let mut reader: Input = Box::new(std::mem::replace(&mut self.reader, Waitable::new(Box::new(io::empty()))));
        let chunks = read_in_background(&mut reader).unwrap_or_else(|refused| refused.unwind());
        let deadline = Instant::now() + PATIENCE;
        let mut error = None;
        while bytes.len() < limit
            && let Ok(chunk) = chunks.recv_timeout(deadline.saturating_duration_since(Instant::now()))
        {
            match chunk {
                Ok(chunk) => bytes.extend(chunk),
                Err(failure) => error = Some(failure),
            }
        }
        let current = Cursor::new(bytes.get(consumed..).unwrap_or_default().to_vec());
        self.reader = Waitable::new(Box::new(Chunks { current, error, rest: chunks }));
        Some(Preview::Pipe(bytes))
    }
}

impl Read for Previewable {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.reader.read(buffer)?;
        if let Some(bytes) = &mut self.consumed {
            bytes.extend_from_slice(buffer.get(..count).unwrap_or_default());
        }
        Ok(count)
    }
}

impl Preview {
    /// Reads it from the start, decompressed.
    pub(super) fn open(&self) -> Option<Box<dyn Read + '_>> {
        Some(match self {
            Self::File(file) => unpacked(Box::new(FileReader::new(file.clone(), None))).ok()?.0,
            Self::Pipe(bytes) => Box::new(bytes.as_slice()),
        })
    }
}

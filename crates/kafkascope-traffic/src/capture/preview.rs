//! Looks ahead in an input without consuming it.

use std::fs::File;
use std::io::{self, Cursor, Read};
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::background::{Chunks, read_in_background};
use super::container::{Input, unpacked};
use super::source::FileReader;

/// How long to wait for the preview of a pipe, which may be live.
const PATIENCE: Duration = Duration::from_secs(2);

/// An input of which a [`Preview`] can be taken once.
pub(super) struct Previewable {
    reader: Input,
    origin: Option<Origin>,
}

enum Origin {
    File(Arc<File>),
    /// Everything that was read so far.
    Pipe(Vec<u8>),
}

/// The start of an input, or all of it.
pub(super) struct Preview(Origin);

impl Previewable {
    /// `file` is what `reader` reads, unless that is a pipe.
    pub(super) fn new(reader: Input, file: Option<Arc<File>>) -> Self {
        Self { reader, origin: Some(file.map_or(Origin::Pipe(Vec::new()), Origin::File)) }
    }

    /// The file that it reads, until there was a preview.
    pub(super) fn file(&self) -> Option<Arc<File>> {
        if let Some(Origin::File(file)) = &self.origin { Some(file.clone()) } else { None }
    }

    /// Stops keeping data for a preview.
    pub(super) fn forgo_preview(&mut self) {
        self.origin = None;
    }

    /// Of a pipe, the preview has about `limit` bytes at most.
    pub(super) fn preview(&mut self, limit: usize) -> Option<Preview> {
        let mut origin = self.origin.take()?;
        if let Origin::Pipe(bytes) = &mut origin {
            let consumed = bytes.len();
            let chunks = read_in_background(std::mem::replace(&mut self.reader, Box::new(io::empty())));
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
            self.reader = Box::new(Chunks { current, error, rest: chunks });
        }
        Some(Preview(origin))
    }
}

impl Read for Previewable {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.reader.read(buffer)?;
        if let Some(Origin::Pipe(bytes)) = &mut self.origin {
            bytes.extend_from_slice(buffer.get(..count).unwrap_or_default());
        }
        Ok(count)
    }
}

impl Preview {
    /// Reads it from the start, decompressed.
    pub(super) fn open(&self) -> Option<Box<dyn Read + '_>> {
        Some(match &self.0 {
            Origin::File(file) => unpacked(Box::new(FileReader::new(file.clone(), None))).ok()?.0,
            Origin::Pipe(bytes) => Box::new(bytes.as_slice()),
        })
    }
}

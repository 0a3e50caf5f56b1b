//! Reads pieces of captures again, many small ones with a single system call.

use std::io;

use crate::capture::{Location, Source};
use crate::conversation::Chunk;

/// A piece of a capture can't be read again.
#[derive(Debug, thiserror::Error)]
#[error("cannot read {name}: {source} (byte {offset})")]
pub struct RereadError {
    /// Name of the capture.
    pub name: String,
    /// File offset.
    pub offset: u64,
    /// The underlying error.
    pub source: io::Error,
}

/// A copy of a part of a capture. By default, it stays empty.
#[derive(Debug, Default)]
pub struct Window {
    is_enabled: bool,
    place: Location,
    bytes: Vec<u8>,
    /// Where the last read ended.
    last: u64,
}

/// A [`Window`] starts with this size, and doubles as long as it is read to its end.
const MIN_WINDOW: usize = 1 << 10;
const MAX_WINDOW: usize = 128 << 10;
/// Larger pieces are read directly.
const MAX_PIECE: usize = 8 << 10;
/// Pieces at most this far apart are read at once. Packet headers and an acknowledgment fit in between.
const MAX_DISTANCE: u64 = 256;

impl Window {
    /// A window for pieces in ascending order.
    pub fn enabled() -> Self {
        Self { is_enabled: true, ..Self::default() }
    }

    /// Fills the buffer. Reads ahead if the last piece or the window ended shortly before this one.
    pub fn read_at(&mut self, sources: &[Source], place: Location, buffer: &mut [u8]) -> Result<(), RereadError> {
        if !self.is_enabled || buffer.len() > MAX_PIECE {
            return read_at(sources, place, buffer);
        }
        let last = std::mem::replace(&mut self.last, place.offset + buffer.len() as u64);
        let is_after = |end| place.offset.checked_sub(end).is_some_and(|distance| distance <= MAX_PIECE as u64);
        let continues = place.source == self.place.source && is_after(self.place.offset + self.bytes.len() as u64);
        let overlaps = self.get(place, 1).is_some();
        if (continues || overlaps || is_after(last)) && self.get(place, buffer.len()).is_none() {
            let size = if continues || overlaps { 2 * self.bytes.len() } else { 0 };
            self.place = place;
            self.bytes.resize(size.clamp(MIN_WINDOW, MAX_WINDOW).max(buffer.len()), 0);
            let source = sources.get(usize::from(place.source));
            // After an error, reading the piece alone says what is wrong.
            let length = source.and_then(|source| source.read_up_to(&mut self.bytes, place.offset).ok());
            self.bytes.truncate(length.unwrap_or(0));
        }
        let Some(bytes) = self.get(place, buffer.len()) else { return read_at(sources, place, buffer) };
        buffer.copy_from_slice(bytes);
        Ok(())
    }

    fn get(&self, place: Location, length: usize) -> Option<&[u8]> {
        let start = place.offset.checked_sub(self.place.offset).filter(|_| place.source == self.place.source)?;
        self.bytes.get(usize::try_from(start).ok()?..)?.get(..length)
    }
}

/// Appends the bytes of the chunks. Adjacent chunks are read together with what is between them.
pub fn append_chunks(
    sources: &[Source],
    chunks: &[Chunk],
    buffer: &mut Vec<u8>,
    window: &mut Window,
) -> Result<(), RereadError> {
    let is_near = |chunk: &Chunk, next: &Chunk| {
        let distance = next.place.offset.checked_sub(chunk.place.offset + chunk.end - chunk.start);
        next.place.source == chunk.place.source && distance.is_some_and(|distance| distance <= MAX_DISTANCE)
    };
    for run in chunks.chunk_by(is_near) {
        let ([first, ..], [.., last]) = (run, run) else { continue };
        let start = buffer.len();
        let length = last.place.offset - first.place.offset + last.end - last.start;
        buffer.resize(start + length as usize, 0);
        window.read_at(sources, first.place, buffer.get_mut(start..).unwrap_or_default())?;
        let mut end = start;
        for chunk in run {
            let from = start + (chunk.place.offset - first.place.offset) as usize;
            let length = (chunk.end - chunk.start) as usize;
            buffer.copy_within(from..from + length, end);
            end += length;
        }
        buffer.truncate(end);
    }
    Ok(())
}

/// Fills the buffer with the bytes at a place.
pub fn read_at(sources: &[Source], place: Location, buffer: &mut [u8]) -> Result<(), RereadError> {
    let read = match sources.get(usize::from(place.source)) {
        Some(source) => source.read_at(buffer, place.offset),
        None => Err(io::ErrorKind::NotFound.into()),
    };
    read.map_err(|source| RereadError { name: name_of(sources, place), offset: place.offset, source })
}

/// The name of the capture that has a place.
pub fn name_of(sources: &[Source], place: Location) -> String {
    sources.get(usize::from(place.source)).map(|source| source.name().to_owned()).unwrap_or_default()
}

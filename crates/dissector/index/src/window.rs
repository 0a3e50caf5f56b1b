//! Reads pieces of captures, many small ones with a single system call.

use std::io;

use kafkascope_traffic::capture::{Location, Source};

use super::error::IndexError;

/// A copy of a part of a capture. By default, it stays empty.
#[derive(Debug, Default)]
pub(super) struct Window {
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

impl Window {
    pub(super) fn enabled() -> Self {
        Self { is_enabled: true, ..Self::default() }
    }

    /// Fills the buffer. Reads ahead if the last piece or the window ended shortly before this one.
    pub(super) fn read_at(&mut self, sources: &[Source], place: Location, buffer: &mut [u8]) -> Result<(), IndexError> {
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

pub(super) fn read_at(sources: &[Source], place: Location, buffer: &mut [u8]) -> Result<(), IndexError> {
    let read = match sources.get(usize::from(place.source)) {
        Some(source) => source.read_at(buffer, place.offset),
        None => Err(io::ErrorKind::NotFound.into()),
    };
    read.map_err(|source| IndexError::Io { name: name_of(sources, place), offset: place.offset, source })
}

pub(super) fn name_of(sources: &[Source], place: Location) -> String {
    sources.get(usize::from(place.source)).map_or_default(|source| source.name().to_owned())
}

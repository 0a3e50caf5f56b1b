//! Decompressed copies of files, for reading packets again. They share one temporary file, and so one descriptor.

use std::io::{self, Read};
use std::sync::{Arc, Mutex, PoisonError, RwLock};

use super::file::CaptureFile;
use super::source::{Source, Spool};

/// The temporary file with the copies of a set of captures.
#[derive(Debug, Clone)]
pub(super) struct Copies {
    spool: Arc<Mutex<Spool>>,
    /// Reads the spool without waiting for its writers.
    stored: Source,
}

/// The decompressed bytes of a file, as far as it has been read.
#[derive(Debug)]
pub(super) struct FileCopy {
    pub(super) original: Arc<CaptureFile>,
    copies: Copies,
    /// In order, and without gaps. Files that overlap in time are read in turns, so their extents alternate.
    extents: RwLock<Vec<Extent>>,
}

/// A part of a copy that is contiguous in the spool.
#[derive(Debug, Clone, Copy)]
struct Extent {
    /// Offsets in the copy.
    start: u64,
    end: u64,
    /// Offset of its start in the spool.
    stored_at: u64,
}

impl Copies {
    pub(super) fn new() -> io::Result<Self> {
        let spool = Spool::new()?;
        Ok(Self { stored: spool.source(""), spool: Arc::new(Mutex::new(spool)) })
    }

    /// Starts an empty copy.
    pub(super) fn add(&self, original: Arc<CaptureFile>) -> FileCopy {
        FileCopy { original, copies: self.clone(), extents: RwLock::default() }
    }
}

impl FileCopy {
    /// Like [`Source::read_up_to`].
    pub(super) fn read_up_to(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        let mut length = 0;
        while let Some(rest @ [_, ..]) = buffer.get_mut(length..) {
            let position = offset + length as u64;
            let Some(extent) = self.extent_at(position) else { break };
            let count = (extent.end - position).min(rest.len() as u64) as usize;
            let stored_at = extent.stored_at + (position - extent.start);
            self.copies.stored.read_at(rest.get_mut(..count).unwrap_or_default(), stored_at)?;
            length += count;
        }
        Ok(length)
    }

    fn extent_at(&self, position: u64) -> Option<Extent> {
        let extents = self.extents.read().unwrap_or_else(PoisonError::into_inner);
        extents.get(extents.partition_point(|extent| extent.end <= position)).copied()
    }

    /// Stores the bytes that start at `offset`, except for those that an earlier reader of the file has stored.
    fn store(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        let mut extents = self.extents.write().unwrap_or_else(PoisonError::into_inner);
        let start = extents.last().map_or(0, |extent| extent.end);
        let known = start.checked_sub(offset).and_then(|known| usize::try_from(known).ok());
        let Some(new @ [_, ..]) = known.and_then(|known| bytes.get(known..)) else { return Ok(()) };
        let stored_at = self.copies.spool.lock().unwrap_or_else(PoisonError::into_inner).append(new)?;
        let end = start + new.len() as u64;
        match extents.last_mut() {
            Some(last) if last.stored_at + (last.end - last.start) == stored_at => last.end = end,
            _ => extents.push(Extent { start, end, stored_at }),
        }
        Ok(())
    }
}

/// Fills a copy with everything that is read.
pub(super) struct Copying<R> {
    reader: R,
    copy: Arc<FileCopy>,
    offset: u64,
}

impl<R> Copying<R> {
    /// `reader` returns the decompressed file from its start.
    pub(super) fn new(reader: R, copy: Arc<FileCopy>) -> Self {
        Self { reader, copy, offset: 0 }
    }
}

impl<R: Read> Read for Copying<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.reader.read(buffer)?;
        self.copy.store(buffer.get(..count).unwrap_or_default(), self.offset)?;
        self.offset += count as u64;
        Ok(count)
    }
}

//! The file of a slice before it has been checked.

use std::fs::File;
use std::io::{self, Seek, Write};
use std::sync::Arc;

use kafkascope_traffic::capture::temporary::private_file;

/// Bytes that are collected for one write.
const BUFFER: usize = 256 << 10;

/// Where a slice goes.
pub struct Target<'a> {
    /// Its errors name the output.
    pub out: &'a mut dyn Write,
    /// The file behind `out`, if nobody sees it before the caller publishes it. The slice is then checked in place, and
    /// needs no other room.
    pub unpublished: Option<Arc<File>>,
}

/// A slice that is being written.
pub(super) struct Draft<'a> {
    target: Target<'a>,
    /// Takes the place of the target until the slice is accepted, because a pipe can't take anything back.
    temporary: Option<File>,
    /// Whole blocks that aren't written yet.
    pub(super) blocks: Vec<u8>,
}

impl<'a> Draft<'a> {
    pub(super) fn new(target: Target<'a>) -> io::Result<Self> {
        let mut draft = Self::unchecked(target);
        if draft.target.unpublished.is_none() {
            draft.temporary =
                Some(private_file().map_err(|error| io::Error::other(format!("{error}, or write to a regular file")))?);
        }
        Ok(draft)
    }

    /// For a slice that isn't read again.
    pub(super) fn unchecked(target: Target<'a>) -> Self {
        Self { target, temporary: None, blocks: Vec::new() }
    }

    /// Writes the blocks if there are enough of them.
    pub(super) fn write_some(&mut self) -> io::Result<()> {
        if self.blocks.len() < BUFFER { Ok(()) } else { self.write_all() }
    }

    pub(super) fn write_all(&mut self) -> io::Result<()> {
        match &mut self.temporary {
            Some(file) => file.write_all(&self.blocks).map_err(|error| temporary_error(&error))?,
            None => self.target.out.write_all(&self.blocks)?,
        }
        self.blocks.clear();
        Ok(())
    }

    /// The file with all that was written.
    pub(super) fn file(&mut self) -> io::Result<&File> {
        self.target.out.flush()?;
        let file = self.temporary.as_ref().or(self.target.unpublished.as_deref());
        file.ok_or_else(|| io::Error::other("cannot read the result again"))
    }

    /// Starts anew.
    pub(super) fn clear(&mut self) -> io::Result<()> {
        let mut file = self.file()?;
        file.set_len(0)?;
        file.rewind()
    }

    /// Leaves the slice in the target.
    pub(super) fn accept(self) -> io::Result<()> {
        let Some(mut file) = self.temporary else { return Ok(()) };
        file.rewind().map_err(|error| temporary_error(&error))?;
        io::copy(&mut file, self.target.out).map(drop)
    }
}

fn temporary_error(error: &io::Error) -> io::Error {
    let advice = "write to a regular file, or set TMPDIR to a folder with room";
    io::Error::other(format!("cannot use a temporary file: {error}; {advice}"))
}

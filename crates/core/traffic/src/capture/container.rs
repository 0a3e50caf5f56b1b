//! Compressed captures: gzip, zstd and lz4, detected by their first bytes.
//!
//! They are decompressed as streams, so memory use doesn't depend on their size. References: RFC 1952 (gzip), RFC 8878
//! (zstd), the LZ4 frame format of lz4.org.

use std::io::{self, BufRead, BufReader, Cursor, Read};

use lz4_flex::frame::{Error as Lz4Error, FrameDecoder};
use zstd::zstd_safe::zstd_sys::ZSTD_ErrorCode::ZSTD_error_frameParameter_windowTooLarge as WindowTooLarge;

use self::gzip::GzipMembers;
use super::file::Lost;

mod gzip;

/// Maximum number of nested formats.
const MAX_DEPTH: usize = 2;
/// Maximum size of a read. When gzip data is damaged, the decoder drops what it decompressed for the current read.
const MAX_READ: usize = 2 * 1024;

const MAX_MAGIC_LENGTH: usize = 4;
/// Bytes to read for detecting the format. zstd and lz4 can only be told apart after any skippable frames.
const PEEK_LENGTH: usize = 64 * 1024;

/// An input that may be decompressed.
pub(crate) type Input = Box<dyn Read + Send>;

/// A compression format.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Container {
    Gzip,
    Zstd,
    Lz4,
}

impl Container {
    /// Recognizes a format by its first bytes.
    pub(super) fn of(start: &[u8]) -> Option<Self> {
        match start {
            [0x1f, 0x8b, ..] => Some(Self::Gzip),
            [0x28, 0xb5, 0x2f, 0xfd, ..] => Some(Self::Zstd),
            // Parallel compressors start with a skippable frame, which is the same in both formats, but more common
            // here.
            [0x50..=0x5f, 0x2a, 0x4d, 0x18, rest @ ..] => match after_skippable(rest).and_then(Self::of) {
                Some(Self::Lz4) => Some(Self::Lz4),
                _ => Some(Self::Zstd),
            },
            [0x04, 0x22, 0x4d, 0x18, ..] => Some(Self::Lz4),
            _ => None,
        }
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Gzip => "gzip",
            Self::Zstd => "zstd",
            Self::Lz4 => "lz4",
        }
    }

    fn unpacked(self, reader: Input) -> io::Result<Input> {
        let reader = BufReader::new(reader);
        let unpacked: Input = match self {
            Self::Gzip => Box::new(GzipMembers::new(Box::new(reader))),
            Self::Zstd => Box::new(zstd::Decoder::with_buffer(reader)?),
            Self::Lz4 => Box::new(Lz4Frames(Some(FrameDecoder::new(Watched { reader, ended: false })))),
        };
        Ok(Box::new(Unpacked { container: self, reader: unpacked }))
    }
}

/// Returns the data after a skippable frame. `rest` starts with the length of the frame.
fn after_skippable(rest: &[u8]) -> Option<&[u8]> {
    let (&length, data) = rest.split_first_chunk()?;
    data.get(u32::from_le_bytes(length) as usize..)
}

/// Decompresses an input, and returns whether it was compressed.
///
/// # Errors
/// When the first bytes can't be read.
pub fn unpacked(reader: Input) -> io::Result<(Input, bool)> {
    let (reader, containers) = unpacked_from(reader)?;
    Ok((reader, !containers.is_empty()))
}

/// Like [`unpacked`], but returns the formats that it was compressed with, the outer one first.
pub(super) fn unpacked_from(mut reader: Input) -> io::Result<(Input, Vec<Container>)> {
    let mut found = Vec::new();
    for _ in 0..MAX_DEPTH {
        let (start, whole) = peeked(reader)?;
        reader = whole;
        let Some(container) = Container::of(&start) else { break };
        found.push(container);
        reader = container.unpacked(reader)?;
    }
    Ok((reader, found))
}

/// Returns the first bytes of an input, and the input including them.
fn peeked(mut reader: Input) -> io::Result<(Vec<u8>, Input)> {
    let (mut start, mut length) = (vec![0; PEEK_LENGTH], 0);
    // Don't wait for more bytes than needed.
    while length < MAX_MAGIC_LENGTH {
        match reader.read(start.get_mut(length..).unwrap_or_default()) {
            Ok(0) => break,
            Ok(count) => length += count,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    start.truncate(length);
    let whole = Cursor::new(start.clone()).chain(reader);
    Ok((start, Box::new(whole)))
}

/// Adds the name of the format to errors.
struct Unpacked {
    container: Container,
    reader: Input,
}

impl Read for Unpacked {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = buffer.len().min(MAX_READ);
        let read = self.reader.read(buffer.get_mut(..length).unwrap_or_default());
        read.map_err(|error| match error.kind() {
            io::ErrorKind::Interrupted => error,
            _ if Lost::is_cause_of(&error) => error,
            kind => {
                let name = self.container.name();
                let zstd_error = error.get_ref().and_then(|cause| cause.downcast_ref::<zstd::Error>());
                // The window is held in memory, so the decoder limits it.
                if zstd_error.is_some_and(|cause| cause.is(WindowTooLarge)) {
                    const TEXT: &str = "the zstd data needs a window of more than 128 MiB; decompress it first: \
                                        zstd -d --long=31";
                    return io::Error::new(kind, TEXT);
                }
                let what = if kind == io::ErrorKind::UnexpectedEof { "is truncated" } else { "is damaged" };
                io::Error::new(kind, format!("the {name} data {what} ({error})"))
            }
        })
    }
}

/// Joins short reads, each of which would be a system call for a spool. Only for inputs that never wait for data.
pub(super) struct Filling {
    reader: Input,
    /// Occurred after the data that was returned last.
    error: Option<io::Error>,
}

impl Filling {
    pub(super) fn new(reader: Input) -> Self {
        Self { reader, error: None }
    }
}

impl Read for Filling {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut length = 0;
        while let (None, Some(rest @ [_, ..])) = (&self.error, buffer.get_mut(length..)) {
            match self.reader.read(rest) {
                Ok(0) => break,
                Ok(count) => length += count,
                Err(error) => self.error = Some(error),
            }
        }
        self.error.take_if(|_| length == 0).map_or(Ok(length), Err)
    }
}

/// Decodes the frames of an lz4 file, each with a new decoder because block sizes differ. None at the end.
struct Lz4Frames<R: BufRead>(Option<FrameDecoder<Watched<R>>>);

impl<R: BufRead> Read for Lz4Frames<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while let Some(decoder) = &mut self.0 {
            // The decoder returns 0 at the end of a frame, even if the frame is truncated.
            let count = match decoder.read(buffer) {
                Ok(count) => count,
                Err(error) => {
                    let skipped = error.get_ref().and_then(|error| error.downcast_ref());
                    let Some(&Lz4Error::SkippableFrame(length)) = skipped else { return Err(error) };
                    // The decoder has consumed the frame's header.
                    let length = u64::from(length);
                    if io::copy(&mut decoder.get_mut().take(length), &mut io::sink())? < length {
                        return Err(io::ErrorKind::UnexpectedEof.into());
                    }
                    0
                }
            };
            if count > 0 || buffer.is_empty() {
                return Ok(count);
            }
            let watched = decoder.get_mut();
            if watched.ended {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            let is_last = watched.reader.fill_buf()?.is_empty();
            self.0 = self.0.take().filter(|_| !is_last).map(|decoder| FrameDecoder::new(decoder.into_inner()));
        }
        Ok(0)
    }
}

/// Remembers whether a read reached the end.
struct Watched<R> {
    reader: R,
    ended: bool,
}

impl<R: Read> Read for Watched<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.reader.read(buffer)?;
        self.ended |= count == 0 && !buffer.is_empty();
        Ok(count)
    }
}

#[cfg(test)]
mod tests;

//! Recognizes the captures that a command has marked as its own, with a comment on the file. Unlike recorded ones, they
//! can be made again.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::path::Path;

/// The pcapng block type that starts a file, and each further file that was appended to it.
const SECTION_HEADER: u32 = 0x0a0d_0d0a;
/// In the body of that block, the byte order, the version and the length of the section precede the options.
const FIRST_OPTION: usize = 16;
/// The header of a slice has the names of its topics.
const MAX_HEADER: u32 = 32 << 20;
const COMMENT: u16 = 1;
const APPLICATION: u16 = 4;

/// Whether a regular file has nothing but a capture that any version of kafkascope has written with this comment.
pub(super) fn has_mark(path: &Path, mark: &str) -> bool {
    examine(path, mark).unwrap_or(false)
}

/// Fails unless the whole file consists of blocks.
fn examine(path: &Path, mark: &str) -> io::Result<bool> {
    let mut file = BufReader::with_capacity(1 << 16, File::open(path)?);
    let (kind, length) = read_block_start(&mut file)?;
    if kind != SECTION_HEADER || length > MAX_HEADER {
        return Ok(false);
    }
    let mut header = vec![0; length as usize];
    file.read_exact(&mut header)?;
    read_block_end(&mut file, length)?;
    if !is_marked(&header, mark) {
        return Ok(false);
    }
    while !file.fill_buf()?.is_empty() {
        let (kind, length) = read_block_start(&mut file)?;
        if kind == SECTION_HEADER {
            return Ok(false);
        }
        file.seek_relative(length.into())?;
        read_block_end(&mut file, length)?;
    }
    Ok(true)
}

/// A program that merges captures may keep the comment, but adds its own name.
fn is_marked(header: &[u8], mark: &str) -> bool {
    let mut rest = header.get(FIRST_OPTION..).unwrap_or_default();
    let (mut has_comment, mut is_ours) = (false, false);
    while let Some((code, value)) = take_option(&mut rest) {
        match code {
            COMMENT => has_comment |= value == mark.as_bytes(),
            APPLICATION => is_ours = value.starts_with(b"kafkascope "),
            _ => {}
        }
    }
    has_comment && is_ours
}

/// Returns the code and the value of the next option, which is padded to four bytes.
fn take_option<'h>(options: &mut &'h [u8]) -> Option<(u16, &'h [u8])> {
    let (&[code_low, code_high, low, high], rest) = options.split_first_chunk()?;
    let length = usize::from(u16::from_le_bytes([low, high]));
    *options = rest.get(length.next_multiple_of(4)..)?;
    Some((u16::from_le_bytes([code_low, code_high]), rest.get(..length)?))
}

/// The type, and the length at both ends of a block.
const AROUND_BODY: u32 = 12;

/// Returns the type of a block, and the length of its body.
fn read_block_start(file: &mut impl Read) -> io::Result<(u32, u32)> {
    let kind = read_u32(file)?;
    Ok((kind, read_u32(file)?.checked_sub(AROUND_BODY).ok_or(io::ErrorKind::InvalidData)?))
}

fn read_block_end(file: &mut impl Read, body_length: u32) -> io::Result<()> {
    if read_u32(file)? == body_length + AROUND_BODY { Ok(()) } else { Err(io::ErrorKind::InvalidData.into()) }
}

fn read_u32(file: &mut impl Read) -> io::Result<u32> {
    let mut bytes = [0; 4];
    file.read_exact(&mut bytes)?;
    Ok(u32::from_le_bytes(bytes))
}

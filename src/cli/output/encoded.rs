//! Recognizes the captures that `encode` has written. Unlike recorded ones, they can be made again.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek};
use std::path::Path;

use kafkascope_formats::encoded_capture::EncodedCapture;
use kafkascope_protocol::protocol::Catalog;

/// The pcapng block type that starts a file, and each further file that was appended to it.
const SECTION_HEADER: u32 = 0x0a0d_0d0a;
/// The offset of the options in that block.
const FIRST_OPTION: usize = 24;
/// The options that `encode` writes end within this many bytes.
const MAX_HEADER: u64 = 1024;

/// Whether a file has nothing but the output of `encode`, from any version of kafkascope.
pub(super) fn is_written_by_encode(path: &Path) -> bool {
    // Opening a named pipe would wait for its writer.
    path.is_file() && examine(path).unwrap_or(false)
}

fn examine(path: &Path) -> io::Result<bool> {
    let mut file = BufReader::new(File::open(path)?);
    let mut header = Vec::new();
    file.by_ref().take(MAX_HEADER).read_to_end(&mut header)?;
    let mut own_header = Vec::new();
    EncodedCapture::new(&Catalog::builtin(), &mut own_header);
    if Signature::of(&header).is_none_or(|signature| Some(signature) != Signature::of(&own_header)) {
        return Ok(false);
    }
    file.rewind()?;
    Ok(count_sections(&mut file)? == 1)
}

/// The first two options of a file. A program that merges captures may keep the comment, but adds its own name.
#[derive(PartialEq, Eq)]
struct Signature<'h> {
    comment: &'h [u8],
    /// The name without the version.
    program: &'h [u8],
}

impl<'h> Signature<'h> {
    fn of(header: &'h [u8]) -> Option<Self> {
        let mut options = header.get(FIRST_OPTION..)?;
        let comment = take_option(&mut options)?;
        let program = take_option(&mut options)?.split(|byte| *byte == b' ').next()?;
        Some(Self { comment, program })
    }
}

/// Returns the value of the next option, which follows its code and its length, and is padded to four bytes.
fn take_option<'h>(options: &mut &'h [u8]) -> Option<&'h [u8]> {
    let (&[_, _, low, high], rest) = options.split_first_chunk()?;
    let length = usize::from(u16::from_le_bytes([low, high]));
    *options = rest.get(length.next_multiple_of(4)..)?;
    rest.get(..length)
}

/// Fails unless the whole file consists of blocks.
fn count_sections(file: &mut impl BufRead) -> io::Result<u64> {
    let mut sections = 0;
    while !file.fill_buf()?.is_empty() {
        if read_u32(file)? == SECTION_HEADER {
            sections += 1;
        }
        // The length stands at both ends of a block, and includes itself and the type.
        let length = read_u32(file)?;
        let body = length.checked_sub(12).ok_or(io::ErrorKind::InvalidData)?;
        io::copy(&mut file.by_ref().take(body.into()), &mut io::sink())?;
        if read_u32(file)? != length {
            return Err(io::ErrorKind::InvalidData.into());
        }
    }
    Ok(sections)
}

fn read_u32(file: &mut impl Read) -> io::Result<u32> {
    let mut bytes = [0; 4];
    file.read_exact(&mut bytes)?;
    Ok(u32::from_le_bytes(bytes))
}

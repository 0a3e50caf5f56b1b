//! The gzip format (RFC 1952), as Java's `GZIPInputStream` reads it.

use nom::Parser;
use nom::bytes::streaming::{take, take_till};
use nom::number::streaming::{le_u8, le_u16, le_u32};

use super::fault::{Problem, Rule};
use super::field::FieldShape::{Checksum, Code, Data, Flags, Group, Magic, Number, Text};
use super::field::{BitField, ContainerField as Field, Remark};
use super::magic::GZIP as MAGIC_NUMBER;
use super::reader::{Reader, Step};
use crate::dissect::inflate::{self, DeflateEnd, InflateError};

const DEFLATE: u64 = 8;

static MEMBER: Field = Field::new("member", Group, "header, deflate stream and trailer");
static MAGIC: Field = Field::new("magic", Magic, "the magic number of gzip, 1f8b");
static METHOD: Field = Field::new("method", Code(&[(DEFLATE, "deflate")]), "how the data is compressed (CM)");
static FLAGS: Field = Field::new(
    "flags",
    Flags(&[IS_TEXT, HAS_CHECKSUM, HAS_EXTRA, HAS_NAME, HAS_COMMENT, RESERVED]),
    "which optional fields follow (FLG)",
);
static TIME: Field = Field::new("time", Number, "seconds since 1970, or 0 for none (MTIME)");
static EXTRA_FLAGS: Field =
    Field::new("extra_flags", Code(&[(2, "best compression"), (4, "fastest")]), "how hard the compressor tried (XFL)");
static SYSTEM: Field = Field::new(
    "system",
    Code(&[(0, "FAT"), (3, "Unix"), (7, "Macintosh"), (11, "NTFS"), (255, "unknown")]),
    "where the data was compressed (OS)",
);
static EXTRA_LENGTH: Field = Field::new("extra_length", Number, "size of the extra field (XLEN)");
static EXTRA: Field = Field::new("extra", Data, "subfields for other programs");
static NAME: Field = Field::new("file_name", Text, "ends with a zero byte");
static COMMENT: Field = Field::new("comment", Text, "ends with a zero byte");
static HEADER_CHECKSUM: Field = Field::new("header_checksum", Checksum, "lower half of the header's CRC-32");
static DATA: Field = Field::new("data", Data, "deflate stream (RFC 1951)");
static CONTENT_CHECKSUM: Field = Field::new("content_checksum", Checksum, "CRC-32 of the decompressed data");
static CONTENT_SIZE: Field = Field::new("content_size", Number, "size of the decompressed data (ISIZE)");

const IS_TEXT: BitField = BitField::new(0x01, "text", "Whether the data is probably text (FTEXT)");
const HAS_CHECKSUM: BitField = BitField::new(0x02, "header checksum", "Whether the header has a checksum (FHCRC)");
const HAS_EXTRA: BitField = BitField::new(0x04, "extra field", "Whether the header has an extra field (FEXTRA)");
const HAS_NAME: BitField = BitField::new(0x08, "file name", "Whether the header has a file name (FNAME)");
const HAS_COMMENT: BitField = BitField::new(0x10, "comment", "Whether the header has a comment (FCOMMENT)");
const RESERVED: BitField = BitField::new(0xe0, "reserved", "Must be 0");

static ZLIB_HEADER: Rule = Rule {
    expected: "a raw deflate stream",
    found: "the header of zlib",
    cause: "gzip has its own header and trailer instead of those of zlib",
};

/// Reads concatenated members.
pub(super) fn members(reader: &mut Reader<'_, '_>) -> Step {
    if !reader.wants_rows() {
        // Kafka reads all that the library accepts.
        let start = reader.out.len();
        let result = inflate::gzip(reader.input.as_slice(), reader.limit, reader.out);
        if result != Err(InflateError::Damaged) {
            reader.accept(&DATA, reader.input.len(), 0);
            return result;
        }
        reader.out.truncate(start);
    }
    if is_zlib_header(reader.input.as_slice()) {
        return Err(reader.fail_ahead(&MAGIC, MAGIC_NUMBER.len(), Problem::Magic(Some("a zlib stream"))));
    }
    for index in 0.. {
        reader.group(&MEMBER, index, member)?;
        // Java takes anything but a valid header for the end of the data.
        if !Reader::accepts(reader.compression, reader.input, header) {
            break;
        }
    }
    Ok(())
}

fn member(reader: &mut Reader<'_, '_>) -> Step {
    header(reader)?;
    let start = reader.out.len();
    deflate_stream(reader)?;
    let content = reader.output_since(start);
    let (right_checksum, right_size) = (crc32fast::hash(content), content.len() as u64);
    let checksum = reader.parse(&CONTENT_CHECKSUM, le_u32)?;
    let is_intact = reader.verify(checksum, right_checksum.into());
    let size = reader.parse(&CONTENT_SIZE, le_u32)?;
    reader.verify(size, right_size).and(is_intact)
}

fn header(reader: &mut Reader<'_, '_>) -> Step {
    let start = reader.input;
    reader.magic(&MAGIC, MAGIC_NUMBER)?;
    let method = reader.parse(&METHOD, le_u8)?;
    reader.verify(method, DEFLATE)?;
    let flags = reader.parse(&FLAGS, le_u8)?;
    if RESERVED.is_set(flags.number) {
        reader.remark(flags, Remark::Unusual);
    }
    reader.parse(&TIME, le_u32)?;
    reader.parse(&EXTRA_FLAGS, le_u8)?;
    reader.parse(&SYSTEM, le_u8)?;
    if HAS_EXTRA.is_set(flags.number) {
        let length = reader.parse(&EXTRA_LENGTH, le_u16)?;
        reader.data(&EXTRA, length.number, length).1?;
    }
    for (flag, text) in [(HAS_NAME, &NAME), (HAS_COMMENT, &COMMENT)] {
        if flag.is_set(flags.number) {
            reader.parse(text, (take_till(|byte| byte == 0), take(1_usize)).map(|_| 0_u8))?;
        }
    }
    if HAS_CHECKSUM.is_set(flags.number) {
        let (covered, _) = start.split(start.len() - reader.input.len());
        let checksum = reader.parse(&HEADER_CHECKSUM, le_u16)?;
        reader.verify(checksum, (crc32fast::hash(covered.as_slice()) as u16).into())?;
    }
    Ok(())
}

/// Only inflating the stream shows where it ends.
fn deflate_stream(reader: &mut Reader<'_, '_>) -> Step {
    let mut rest = reader.input.as_slice();
    let end = inflate::raw_deflate(&mut rest, reader.limit, reader.out);
    let size = if end.is_ok() { reader.input.len() - rest.len() } else { reader.input.len() };
    let data = reader.accept(&DATA, size, 0);
    match end {
        Ok(DeflateEnd::FinalBlock) => Ok(()),
        Ok(DeflateEnd::OutOfInput) => {
            Err(reader.fail_ahead(&DATA, 0, Problem::Unclosed("the end of the last deflate block")))
        }
        Err(InflateError::Damaged) if is_zlib_header(data.bytes.as_slice()) => {
            Err(reader.fail(data, Problem::Breaks(&ZLIB_HEADER)))
        }
        Err(error) => reader.blame(data, Err(error)),
    }
}

/// Whether data starts like a zlib stream with the usual window of 32 KiB (RFC 1950).
fn is_zlib_header(data: &[u8]) -> bool {
    matches!(data, [0x78, 0x01 | 0x5e | 0x9c | 0xda, ..])
}

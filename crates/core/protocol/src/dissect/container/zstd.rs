//! Zstandard frames (RFC 8878), as `ZstdInputStreamNoFinalizer` of zstd-jni reads them.

use nom::Parser;
use nom::number::streaming::{le_u8, le_u16, le_u24, le_u32, le_u64};

use super::fault::{DICTIONARY, Problem, RESERVED_BITS, Rule};
use super::field::FieldShape::{Checksum, Data, Flags, Group, Magic, Number};
use super::field::{BitField, ContainerField as Field, Remark};
use super::magic::ZSTD as MAGIC_NUMBER;
use super::reader::{Read, Reader, Step};
use crate::dissect::inflate::InflateError;
use crate::dissect::inflate::zstd::{self as library, MAX_BLOCK, SMALL_FRAME};

const MAX_WINDOW: u64 = 128 << 20;
/// The exponent of a window counts from 1 KiB.
const MIN_WINDOW_LOG: u64 = 10;

static FRAME: Field = Field::new("frame", Group, "header and blocks");
static MAGIC: Field = Field::new("magic", Magic, "the magic number of a zstd frame, 28b52ffd");
static DESCRIPTOR: Field = Field::new(
    "frame_descriptor",
    Flags(&[DICTIONARY_FLAG, HAS_CHECKSUM, RESERVED, UNUSED, IS_SINGLE_SEGMENT, SIZE_FLAG]),
    "which optional fields the frame has",
);
pub(super) static WINDOW: Field =
    Field::new("window_descriptor", Flags(&[MANTISSA, EXPONENT]), "how far back the blocks may refer");
static DICTIONARY_ID: Field = Field::new("dictionary_id", Number, "the dictionary that the blocks refer to; 0 is none");
static CONTENT_SIZE: Field = Field::new("content_size", Number, "size of the decompressed data");
static OFFSET_CONTENT_SIZE: Field =
    Field::new("content_size", Number, "size of the decompressed data; 256 less is stored");
static BLOCK: Field = Field::new("block", Group, "a header and its data");
static BLOCK_HEADER: Field =
    Field::new("block_header", Flags(&[IS_LAST, BLOCK_TYPE, BLOCK_SIZE]), "size and form of the data");
static DATA: Field = Field::new("data", Data, "");
static CONTENT_CHECKSUM: Field =
    Field::new("content_checksum", Checksum, "lower half of the xxHash-64 of the decompressed data");

const DICTIONARY_FLAG: BitField = BitField::new(0x03, "dictionary id flag", "The dictionary id has 0, 1, 2 or 4 bytes");
const HAS_CHECKSUM: BitField = BitField::new(0x04, "content checksum", "Whether a checksum follows the last block");
const RESERVED: BitField = BitField::new(0x08, "reserved", "Must be 0");
const UNUSED: BitField = BitField::new(0x10, "unused", "");
const IS_SINGLE_SEGMENT: BitField =
    BitField::new(0x20, "single segment", "Whether the content size replaces the window descriptor");
const SIZE_FLAG: BitField =
    BitField::new(0xc0, "content size flag", "The content size has 0 (1 in a single segment), 2, 4 or 8 bytes");

const MANTISSA: BitField = BitField::new(0x07, "mantissa", "Adds this many eighths");
const EXPONENT: BitField = BitField::new(0xf8, "exponent", "The window has 1 KiB, doubled this many times");

const IS_LAST: BitField = BitField::new(0x00_0001, "last block", "Whether the frame ends with this block");
const BLOCK_TYPE: BitField = BitField::new(0x00_0006, "type", "0 raw, 1 one repeated byte (RLE), 2 compressed")
    .with_values(&["raw", "RLE", "compressed", "reserved"]);
const BLOCK_SIZE: BitField = BitField::new(0xff_fff8, "size", "Number of bytes in the data, or of repetitions in RLE");
const RLE_BLOCK: u64 = 1;
const RESERVED_BLOCK: u64 = 3;

static RESERVED_TYPE: Rule = Rule {
    expected: "a block type from 0 to 2",
    found: "3",
    cause: "the header is wrong, or the size of the block before it",
};
static WRONG_CHECKSUM: Rule = Rule {
    expected: "the content checksum of the decompressed data",
    found: "a different one",
    cause: "the sender wrote a wrong value, or the data was changed afterwards",
};

/// Whether a walk passes the blocks to the library.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Inflation {
    /// The library has accepted all frames.
    Done,
    /// The library has failed, and the walk has to show where.
    BlockByBlock,
}

struct Header<'b> {
    descriptor: u64,
    /// A single segment has none.
    window: Option<u64>,
    content_size: Option<Read<'b>>,
}

pub(super) fn frames(reader: &mut Reader<'_, '_>) -> Step {
    /// Kafka only notices an incomplete frame if no other has ended in the same piece of its input.
    const INPUT_BUFFER: usize = MAX_BLOCK + 3;
    let start = reader.out.len();
    let inflation = match library::frames(reader.input.as_slice(), reader.limit, reader.out) {
        Ok(()) if reader.wants_rows() => Inflation::Done,
        Err(InflateError::Damaged) => Inflation::BlockByBlock,
        Err(_) if reader.wants_rows() => Inflation::BlockByBlock,
        result => {
            reader.accept(&DATA, reader.input.len(), 0);
            return result;
        }
    };
    if inflation == Inflation::BlockByBlock {
        reader.out.truncate(start);
    }
    let is_one_piece = reader.input.len() <= INPUT_BUFFER;
    any_frame(reader, 0, inflation)?;
    let mut index = 1;
    while !reader.input.is_empty() {
        let frame_start = reader.input.offset();
        let result = any_frame(reader, index, inflation);
        let ends_early = reader.fault.as_ref().is_some_and(|placed| placed.fault.is_early_end());
        if result == Err(InflateError::Damaged) && ends_early && is_one_piece && reader.has_all_records() {
            reader.fault = None;
            reader.remark_on_group(frame_start, Remark::Incomplete);
            break;
        }
        result?;
        index += 1;
    }
    Ok(())
}

fn any_frame(reader: &mut Reader<'_, '_>, index: u64, inflation: Inflation) -> Step {
    if reader.is_at_skippable_frame() {
        return reader.skippable_frame(index);
    }
    if index > 0 && !MAGIC_NUMBER.starts_with(reader.input.split(MAGIC_NUMBER.len()).0.as_slice()) {
        return Err(reader.fail_ahead(&MAGIC, reader.input.len(), Problem::Trailing));
    }
    reader.group(&FRAME, index, |reader| frame(reader, inflation))
}

fn frame(reader: &mut Reader<'_, '_>, inflation: Inflation) -> Step {
    let header = header(reader)?;
    let start = reader.out.len();
    if inflation == Inflation::BlockByBlock {
        library::start_frame(&header.plain(), reader.limit, reader.out)?;
    }
    let mut is_last = false;
    let mut index = 0;
    while !is_last {
        if reader.input.is_empty() {
            return Err(reader.fail_ahead(&BLOCK_HEADER, 0, Problem::Unclosed("a block that is marked as the last")));
        }
        reader.group(&BLOCK, index, |reader| block(reader, &header, inflation).map(|last| is_last = last))?;
        index += 1;
    }
    let has_right_size = match header.content_size {
        Some(size) if inflation == Inflation::Done => reader.verify(size, size.number),
        Some(size) => reader.verify(size, (reader.out.len() - start) as u64),
        None => Ok(()),
    };
    if HAS_CHECKSUM.is_set(header.descriptor) {
        let checksum = reader.parse(&CONTENT_CHECKSUM, le_u32)?;
        if inflate(reader, checksum, inflation).is_err() {
            reader.remark(checksum, Remark::Wrong);
            return Err(reader.fail(checksum, Problem::Breaks(&WRONG_CHECKSUM)));
        }
        reader.remark(checksum, Remark::Valid);
    }
    has_right_size
}

fn header<'b>(reader: &mut Reader<'b, '_>) -> Step<Header<'b>> {
    /// A size of two bytes counts from here, since one byte is enough below that.
    const SIZE_OFFSET: u32 = 256;
    reader.magic(&MAGIC, MAGIC_NUMBER)?;
    let descriptor = reader.parse(&DESCRIPTOR, le_u8)?;
    if RESERVED.is_set(descriptor.number) {
        reader.refuse(descriptor, Problem::Breaks(&RESERVED_BITS));
    }
    let is_single_segment = IS_SINGLE_SEGMENT.is_set(descriptor.number);
    let window = if is_single_segment { None } else { Some(reader.parse(&WINDOW, le_u8)?) };
    let dictionary = match DICTIONARY_FLAG.of(descriptor.number) {
        0 => None,
        1 => Some(reader.parse(&DICTIONARY_ID, le_u8)?),
        2 => Some(reader.parse(&DICTIONARY_ID, le_u16)?),
        _ => Some(reader.parse(&DICTIONARY_ID, le_u32)?),
    };
    let content_size = match SIZE_FLAG.of(descriptor.number) {
        0 if !is_single_segment => None,
        0 => Some(reader.parse(&CONTENT_SIZE, le_u8)?),
        1 => Some(reader.parse(&OFFSET_CONTENT_SIZE, le_u16.map(|stored| u32::from(stored) + SIZE_OFFSET))?),
        2 => Some(reader.parse(&CONTENT_SIZE, le_u32)?),
        _ => Some(reader.parse(&CONTENT_SIZE, le_u64)?),
    };
    if let Some(window) = window {
        check_window(reader, window, content_size);
    }
    if let Some(id) = dictionary.filter(|id| id.number != 0) {
        reader.refuse(id, Problem::Breaks(&DICTIONARY));
    }
    Ok(Header { descriptor: descriptor.number, window: window.map(|window| window.number), content_size })
}

fn check_window<'b>(reader: &mut Reader<'b, '_>, window: Read<'b>, content_size: Option<Read<'b>>) {
    /// The library can't even parse a header with a larger window.
    const MAX_WINDOW_LOG: u64 = 31;
    let size = window_size(window.number);
    if size <= MAX_WINDOW {
        return;
    }
    let needs_no_window = content_size.is_some_and(|size| size.number <= SMALL_FRAME);
    if needs_no_window && MIN_WINDOW_LOG + EXPONENT.of(window.number) <= MAX_WINDOW_LOG {
        reader.remark(window, Remark::Unusual);
    } else {
        reader.refuse(window, Problem::LargeWindow { size, max: MAX_WINDOW });
    }
}

/// The number of bytes that a window descriptor stands for.
pub(super) fn window_size(descriptor: u64) -> u64 {
    let base: u64 = 1 << (MIN_WINDOW_LOG + EXPONENT.of(descriptor));
    base + base / 8 * MANTISSA.of(descriptor)
}

/// Returns whether it is the last block.
fn block(reader: &mut Reader<'_, '_>, frame: &Header<'_>, inflation: Inflation) -> Step<bool> {
    let header = reader.parse(&BLOCK_HEADER, le_u24)?;
    let (ty, size) = (BLOCK_TYPE.of(header.number), BLOCK_SIZE.of(header.number));
    if ty == RESERVED_BLOCK {
        return Err(reader.fail(header, Problem::Breaks(&RESERVED_TYPE)));
    }
    let max = frame.window.map_or(MAX_WINDOW, window_size).min(MAX_BLOCK as u64);
    if size > max && inflation == Inflation::BlockByBlock {
        return Err(reader.fail(header, Problem::LargeBlock { size, max }));
    }
    let (data, is_whole) = reader.data(&DATA, if ty == RLE_BLOCK { 1 } else { size }, header);
    let result = inflate(reader, header, inflation).and_then(|()| inflate(reader, data, inflation));
    reader.blame(if data.bytes.is_empty() { header } else { data }, result).and(is_whole)?;
    Ok(IS_LAST.is_set(header.number))
}

fn inflate(reader: &mut Reader<'_, '_>, read: Read<'_>, inflation: Inflation) -> Step {
    match inflation {
        Inflation::Done => Ok(()),
        Inflation::BlockByBlock => library::continue_frame(read.bytes.as_slice(), reader.limit, reader.out),
    }
}

impl Header<'_> {
    /// A header without the fields that the walk checks, so that the library only judges the blocks and the checksum.
    fn plain(&self) -> Vec<u8> {
        /// Decoders should support this much (RFC 8878, 3.1.1.1.2).
        const USUAL_WINDOW: u64 = 8 << 20;
        let window = self.window.filter(|window| window_size(*window) <= MAX_WINDOW).unwrap_or_else(|| {
            let needed = self.content_size.map_or(MAX_WINDOW, |size| size.number.clamp(USUAL_WINDOW, MAX_WINDOW));
            (u64::from(needed.next_power_of_two().ilog2()) - MIN_WINDOW_LOG) << EXPONENT.mask.trailing_zeros()
        });
        [MAGIC_NUMBER, &[(self.descriptor & HAS_CHECKSUM.mask) as u8, window as u8]].concat()
    }
}

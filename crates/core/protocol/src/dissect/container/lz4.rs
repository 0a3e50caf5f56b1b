//! The LZ4 frame format (<https://github.com/lz4/lz4/blob/dev/doc/lz4_Frame_format.md>), as Kafka's
//! `Lz4BlockInputStream` reads it.

use nom::number::streaming::{le_u8, le_u32, le_u64};
use twox_hash::XxHash32;

use super::fault::{ContainerFault, DICTIONARY, Problem, RESERVED_BITS, Rule};
use super::field::FieldShape::{Checksum, Data, Flags, Group, Magic, Number};
use super::field::{BitField, ContainerField as Field, Remark};
use super::magic::LZ4 as MAGIC_NUMBER;
use super::reader::{Read, Reader, Step};
use crate::dissect::inflate;
use crate::wire::{self, Bytes};

static FRAME: Field = Field::new("frame", Group, "header, blocks and end mark");
static MAGIC: Field = Field::new("magic", Magic, "the magic number of an LZ4 frame, 04224d18");
static FLAGS: Field = Field::new(
    "flags",
    Flags(&[HAS_DICTIONARY, RESERVED_FLAG, HAS_CHECKSUM, HAS_SIZE, HAS_BLOCK_CHECKSUMS, BLOCK_MODE, VERSION]),
    "options of the frame (FLG)",
);
static BLOCK_DESCRIPTOR: Field =
    Field::new("block_descriptor", Flags(&[RESERVED_LOW, MAX_SIZE, RESERVED_HIGH]), "limits the blocks (BD)");
static CONTENT_SIZE: Field = Field::new("content_size", Number, "size of the decompressed data");
static DICTIONARY_ID: Field = Field::new("dictionary_id", Number, "the dictionary that the blocks refer to");
static HEADER_CHECKSUM: Field =
    Field::new("header_checksum", Checksum, "second byte of the xxHash-32 from the flags on (HC)");
static BLOCK: Field = Field::new("block", Group, "a size and its data");
static BLOCK_SIZE: Field = Field::new("block_size", Flags(&[SIZE, IS_UNCOMPRESSED]), "size and form of the data");
static DATA: Field = Field::new("data", Data, "");
static BLOCK_CHECKSUM: Field = Field::new("block_checksum", Checksum, "xxHash-32 of the data as it is stored");
static END_MARK: Field = Field::new("end_mark", Number, "a block size of 0 ends the blocks");
static CONTENT_CHECKSUM: Field = Field::new("content_checksum", Checksum, "xxHash-32 of the decompressed data");

const HAS_DICTIONARY: BitField = BitField::new(0x01, "dictionary", "Whether the header has a dictionary id");
const RESERVED_FLAG: BitField = BitField::new(0x02, "reserved", "Must be 0");
const HAS_CHECKSUM: BitField = BitField::new(0x04, "content checksum", "Whether a checksum follows the end mark");
const HAS_SIZE: BitField = BitField::new(0x08, "content size", "Whether the header has the decompressed size");
const HAS_BLOCK_CHECKSUMS: BitField = BitField::new(0x10, "block checksums", "Whether a checksum follows each block");
const BLOCK_MODE: BitField = BitField::new(0x20, "blocks", "Linked blocks refer to earlier ones, which Kafka refuses")
    .with_values(&["linked", "independent"]);
const VERSION: BitField = BitField::new(0xc0, "version", "Must be 1");

const RESERVED_LOW: BitField = BitField::new(0x0f, "reserved", "Must be 0");
const MAX_SIZE: BitField = BitField::new(0x70, "maximum size", "Limit of a decompressed block: 4 to 7")
    .with_values(&["code 0", "code 1", "code 2", "code 3", "64 KiB", "256 KiB", "1 MiB", "4 MiB"]);
const RESERVED_HIGH: BitField = BitField::new(0x80, "reserved", "Must be 0");

const SIZE: BitField = BitField::new(0x7fff_ffff, "size", "Number of bytes in the data");
const IS_UNCOMPRESSED: BitField = BitField::new(0x8000_0000, "uncompressed", "Whether the data is stored as it is");

static OTHER_VERSION: Rule = Rule {
    expected: "version 1 in the highest two bits of the flags",
    found: "another version",
    cause: "the bits may be in the wrong order",
};
static LINKED_BLOCKS: Rule = Rule {
    expected: "independent blocks (flag 0x20)",
    found: "linked (dependent) blocks",
    cause: "Kafka can't read linked blocks, which many LZ4 libraries write by default",
};
static SMALL_BLOCKS: Rule = Rule {
    expected: "a block descriptor from 0x40 to 0x70",
    found: "a lower size code",
    cause: "only the codes 4 to 7 exist",
};
static SECOND_FRAME: Rule =
    Rule { expected: "all records in one frame", found: "several frames", cause: "Kafka only reads the first frame" };
static EMPTY_BLOCK: Rule = Rule {
    expected: "a block with data",
    found: "an uncompressed block of 0 bytes",
    cause: "Kafka takes it for the end mark, and misses the records after it",
};
static LATE_MATCH: Rule = Rule {
    expected: "a block that ends with 5 literal bytes",
    found: "a match in its last 5 bytes",
    cause: "the block format requires that, and Kafka's library refuses this block",
};

/// Ways to write a frame that other libraries read, and Kafka doesn't.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::dissect) enum Lz4Option {
    Flags,
    HeaderChecksum,
    SeveralFrames,
}

/// The option that a fault is about, unless the data is damaged.
pub(in crate::dissect) fn refused_lz4_option(fault: ContainerFault) -> Option<Lz4Option> {
    if fault.is_early_end() {
        None
    } else if *fault.field == FLAGS || *fault.field == BLOCK_DESCRIPTOR {
        Some(Lz4Option::Flags)
    } else if *fault.field == HEADER_CHECKSUM {
        Some(Lz4Option::HeaderChecksum)
    } else {
        (fault.problem == Problem::Breaks(&SECOND_FRAME)).then_some(Lz4Option::SeveralFrames)
    }
}

pub(super) struct Header<'b> {
    flags: u64,
    max_block_size: u64,
    content_size: Option<Read<'b>>,
}

/// Reads the first frame. Kafka stops after it, so later ones are only read if records are missing.
pub(super) fn frames(reader: &mut Reader<'_, '_>) -> Step {
    if reader.is_at_skippable_frame() {
        return Err(reader.fail_ahead(&MAGIC, MAGIC_NUMBER.len(), Problem::Magic(Some("a skippable frame"))));
    }
    reader.group(&FRAME, 0, frame)?;
    let lacks_records = !reader.input.is_empty() && !reader.has_all_records();
    for index in 1.. {
        if lacks_records && reader.is_at(MAGIC_NUMBER) {
            reader.refuse_ahead(&MAGIC, MAGIC_NUMBER.len(), Problem::Breaks(&SECOND_FRAME));
            reader.group(&FRAME, index, frame)?;
        } else if reader.is_at_skippable_frame() && Reader::accepts(reader.compression, reader.input, skippable_frame) {
            reader.skippable_frame(index)?;
        } else {
            break;
        }
    }
    Ok(())
}

fn skippable_frame(reader: &mut Reader<'_, '_>) -> Step {
    reader.skippable_frame(0)
}

fn frame(reader: &mut Reader<'_, '_>) -> Step {
    let header = header(reader)?;
    let start = reader.out.len();
    let mut index = 0;
    while wire::read(reader.input.as_slice(), wire::fixed32).is_some_and(|size| SIZE.is_set(size.into())) {
        reader.group(&BLOCK, index, |reader| block(reader, &header, start))?;
        index += 1;
    }
    end_mark(reader)?;
    // Kafka skips the size and the checksum of the content. A size of 0 means that it is unknown.
    if let Some(size) = header.content_size.filter(|size| size.number > 0) {
        reader.compare(size, (reader.out.len() - start) as u32);
    }
    if HAS_CHECKSUM.is_set(header.flags) {
        let checksum = reader.parse(&CONTENT_CHECKSUM, le_u32)?;
        if reader.wants_rows() {
            reader.compare(checksum, hash(reader.output_since(start)));
        }
    }
    Ok(())
}

fn header<'b>(reader: &mut Reader<'b, '_>) -> Step<Header<'b>> {
    const MIN_SIZE_CODE: u64 = 4;
    let start = reader.input;
    reader.magic(&MAGIC, MAGIC_NUMBER)?;
    let flags = reader.parse(&FLAGS, le_u8)?;
    if VERSION.of(flags.number) != 1 {
        return Err(reader.fail(flags, Problem::Breaks(&OTHER_VERSION)));
    } else if !BLOCK_MODE.is_set(flags.number) {
        reader.refuse(flags, Problem::Breaks(&LINKED_BLOCKS));
    } else if HAS_DICTIONARY.is_set(flags.number) {
        reader.refuse(flags, Problem::Breaks(&DICTIONARY));
    } else if RESERVED_FLAG.is_set(flags.number) {
        reader.refuse(flags, Problem::Breaks(&RESERVED_BITS));
    }
    let descriptor = reader.parse(&BLOCK_DESCRIPTOR, le_u8)?;
    let size_code = MAX_SIZE.of(descriptor.number);
    if size_code < MIN_SIZE_CODE {
        return Err(reader.fail(descriptor, Problem::Breaks(&SMALL_BLOCKS)));
    } else if RESERVED_LOW.is_set(descriptor.number) || RESERVED_HIGH.is_set(descriptor.number) {
        reader.refuse(descriptor, Problem::Breaks(&RESERVED_BITS));
    }
    let content_size = if HAS_SIZE.is_set(flags.number) { Some(reader.parse(&CONTENT_SIZE, le_u64)?) } else { None };
    if HAS_DICTIONARY.is_set(flags.number) {
        reader.parse(&DICTIONARY_ID, le_u32)?;
    }
    header_checksum(reader, start.split(start.len() - reader.input.len()).0)?;
    Ok(Header { flags: flags.number, max_block_size: 1 << (8 + 2 * size_code), content_size })
}

/// Old clients included the magic number in the checksum (KIP-57), so Kafka ignores it in format 0.
fn header_checksum(reader: &mut Reader<'_, '_>, header: Bytes<'_>) -> Step {
    let second_byte = |bytes: Bytes<'_>| u64::from((hash(bytes.as_slice()) >> 8) as u8);
    let checksum = reader.parse(&HEADER_CHECKSUM, le_u8)?;
    let (right, found) = (second_byte(header.split(MAGIC_NUMBER.len()).1), checksum.number);
    let covers_magic = found != right && found == second_byte(header);
    if reader.compression.magic == 0 && covers_magic {
        reader.remark(checksum, Remark::CoversMagic);
    } else if reader.compression.magic == 0 || found == right {
        reader.compare(checksum, right as u32);
    } else {
        let problem =
            if covers_magic { Problem::CoversMagic { right, found } } else { Problem::Wrong { right, found } };
        reader.remark(checksum, Remark::Wrong);
        reader.refuse(checksum, problem);
    }
    Ok(())
}

/// `frame_start` is where the frame's output starts.
fn block(reader: &mut Reader<'_, '_>, header: &Header<'_>, frame_start: usize) -> Step {
    let max = header.max_block_size;
    let size_field = reader.parse(&BLOCK_SIZE, le_u32)?;
    let mut number = size_field.number;
    if SIZE.of(number) > max {
        let swapped = u64::from((number as u32).swap_bytes());
        if !(1..=max.min(reader.input.len() as u64)).contains(&SIZE.of(swapped)) {
            return Err(reader.fail(size_field, Problem::LargeBlock { size: SIZE.of(number), max }));
        }
        reader.refuse(size_field, Problem::Wrong { right: swapped, found: number });
        number = swapped;
    }
    let (data, is_whole) = reader.data(&DATA, SIZE.of(number), size_field);
    let stored = data.bytes.as_slice();
    let start = reader.out.len();
    let result = if IS_UNCOMPRESSED.is_set(number) {
        inflate::copy(stored, reader.limit, reader.out)
    } else {
        let dictionary = if BLOCK_MODE.is_set(header.flags) { start } else { frame_start };
        inflate::lz4::block(stored, max as usize, dictionary, reader.limit, reader.out)
    };
    reader.blame(data, result).and(is_whole)?;
    if reader.out.len() == start {
        reader.remark(data, Remark::Empty);
    } else if has_late_match(stored, reader.output_since(start)) {
        let room = (max as usize).saturating_sub(reader.out.len() - start);
        if inflate::lz4::has_enough_after_matches(stored, room) {
            reader.remark(data, Remark::LateMatch);
        } else {
            reader.refuse(data, Problem::Breaks(&LATE_MATCH));
        }
    }
    if HAS_BLOCK_CHECKSUMS.is_set(header.flags) {
        let checksum = reader.parse(&BLOCK_CHECKSUM, le_u32)?;
        reader.verify(checksum, hash(stored).into())?;
    }
    Ok(())
}

/// The last bytes of a block must be literals, which are the same before and after decompression.
fn has_late_match(stored: &[u8], content: &[u8]) -> bool {
    const LAST_LITERALS: usize = 5;
    content.last_chunk::<LAST_LITERALS>().is_some_and(|end| !stored.ends_with(end))
}

fn end_mark(reader: &mut Reader<'_, '_>) -> Step {
    let mark = reader.parse(&END_MARK, le_u32)?;
    if mark.number == 0 {
        return Ok(());
    }
    // The format takes this for an empty block.
    if reader.compression.records.is_some() && !reader.has_all_records() {
        return Err(reader.fail(mark, Problem::Breaks(&EMPTY_BLOCK)));
    }
    reader.compare(mark, 0);
    Ok(())
}

fn hash(bytes: &[u8]) -> u32 {
    XxHash32::oneshot(0, bytes)
}

//! Snappy, as `SnappyInputStream` of snappy-java reads it: that library's framing (xerial), or a single raw block, which
//! librdkafka and others write.

mod wrong_header;

use nom::number::streaming::be_u32;

use self::wrong_header::WrongHeader;
use super::fault::{Problem, Rule};
use super::field::FieldShape::{Data, Group, Int32, Magic, Varint};
use super::field::{ContainerField as Field, Remark};
use super::magic::{SNAPPY_JAVA as MAGIC_NUMBER, other_format};
use super::reader::{Reader, Step};
use crate::dissect::inflate::{self, InflateError};
use crate::wire;

/// Where a chunk may start, these bytes announce another header.
const MAGIC_START: &[u8] = b"\x82SNA";
const ONLY_VERSION: u64 = 1;

static HEADER: Field = Field::new("header", Group, "the framing of snappy-java (xerial)");
static MAGIC: Field = Field::new("magic", Magic, "the magic number of snappy-java");
static VERSION: Field = Field::new("version", Int32, "version of the framing");
static COMPATIBLE_VERSION: Field = Field::new("compatible_version", Int32, "oldest version that can read it");
static CHUNK: Field = Field::new("chunk", Group, "a length and a snappy block");
static CHUNK_LENGTH: Field = Field::new("chunk_length", Int32, "size of the block");
static CONTENT_SIZE: Field = Field::new("content_size", Varint, "size of the decompressed block");
static DATA: Field = Field::new("data", Data, "literals and copies");
/// A fault's name for the start of data that has neither form.
static START: Field = Field::new("magic", Magic, "a snappy block or the header of snappy-java");

static EMPTY_CHUNK: Rule = Rule {
    expected: "a chunk length of at least 1",
    found: "0",
    cause: "the unused rest of a buffer was sent, or the stream has an end mark that snappy-java doesn't know",
};
static OLD_VERSION: Rule = Rule {
    expected: "a version of at least 1",
    found: "a lower one",
    cause: "Kafka checks the version in each header but the first",
};

pub(super) fn stream(reader: &mut Reader<'_, '_>) -> Step {
    let (input, filled) = (reader.input, reader.out.len());
    let result = as_kafka_reads(reader);
    if result != Err(InflateError::Damaged) {
        return result;
    }
    // After a mistake in the header, Kafka fails in bytes that are sound.
    let suspects = WrongHeader::suspects(input.as_slice());
    if suspects.is_empty() {
        return result;
    }
    for header in suspects {
        reader.restart(input, filled);
        if header.read_stream(reader).is_ok() {
            return Ok(());
        }
    }
    reader.restart(input, filled);
    as_kafka_reads(reader)
}

fn as_kafka_reads(reader: &mut Reader<'_, '_>) -> Step {
    if !reader.is_at(MAGIC_NUMBER) {
        return raw_block(reader);
    }
    reader.group(&HEADER, 0, |reader| header(reader, false))?;
    chunks(reader)
}

/// Reads all that follows the first header.
fn chunks(reader: &mut Reader<'_, '_>) -> Step {
    let mut headers = 1;
    let mut chunks = 0;
    // Kafka takes a part of a length for the end of the data.
    while reader.input.len() >= size_of::<u32>() {
        if reader.is_at(MAGIC_START) {
            let start = reader.input.offset();
            reader.group(&HEADER, headers, |reader| header(reader, true))?;
            reader.remark_on_group(start, Remark::Repeated);
            headers += 1;
        } else {
            reader.group(&CHUNK, chunks, chunk)?;
            chunks += 1;
        }
    }
    Ok(())
}

fn header(reader: &mut Reader<'_, '_>, is_repeated: bool) -> Step {
    let magic = reader.bytes(&MAGIC, MAGIC_NUMBER.len())?;
    let version = reader.parse(&VERSION, be_u32)?;
    let compatible = reader.parse(&COMPATIBLE_VERSION, be_u32)?;
    if is_repeated && magic.bytes.as_slice() == MAGIC_NUMBER && (version.number as u32).cast_signed() < 1 {
        reader.refuse(version, Problem::Breaks(&OLD_VERSION));
        return Ok(());
    }
    for read in [version, compatible].into_iter().filter(|read| read.number != ONLY_VERSION) {
        reader.compare(read, ONLY_VERSION as u32);
    }
    Ok(())
}

fn chunk(reader: &mut Reader<'_, '_>) -> Step {
    let length = reader.parse(&CHUNK_LENGTH, be_u32)?;
    if length.number == 0 {
        return Err(reader.fail(length, Problem::Breaks(&EMPTY_CHUNK)));
    }
    let available = reader.input.len() as u64;
    let swapped = u64::from((length.number as u32).swap_bytes());
    if length.number > available && swapped <= available {
        reader.refuse(length, Problem::Wrong { right: swapped, found: length.number });
        return block(reader, swapped as usize);
    }
    let is_whole = reader.check_length(length.number, length);
    block(reader, length.number as usize).and(is_whole)
}

fn raw_block(reader: &mut Reader<'_, '_>) -> Step {
    if let Some(format) = other_format(reader.input.as_slice()) {
        return Err(reader.fail_ahead(&START, size_of::<u32>(), Problem::Magic(Some(format))));
    }
    block(reader, reader.input.len())
}

/// Reads a block of up to `length` bytes: <https://github.com/google/snappy/blob/main/format_description.txt>.
fn block(reader: &mut Reader<'_, '_>, length: usize) -> Step {
    let (block, _) = reader.input.split(length);
    let Ok((elements, stated_size)) = wire::uvarlong(block) else {
        let problem = if block.is_empty() { Problem::Ends(0) } else { Problem::Damaged(reader.out.len() as u32) };
        return Err(reader.fail_ahead(&CONTENT_SIZE, block.len(), problem));
    };
    let size = reader.accept(&CONTENT_SIZE, block.len() - elements.len(), stated_size);
    let data = reader.accept(&DATA, elements.len(), 0);
    let start = reader.out.len();
    let result = inflate::snappy::block(block.as_slice(), reader.limit, reader.out);
    reader.blame(data, result)?;
    reader.verify(size, (reader.out.len() - start) as u64)
}

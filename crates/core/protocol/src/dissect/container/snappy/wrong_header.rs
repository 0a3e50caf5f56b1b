//! Mistakes in the header of snappy-java's framing. They show in where the compressed data really starts.

use super::{CHUNK_LENGTH, HEADER, MAGIC_NUMBER, block, chunks, header};
use crate::dissect::container::fault::{Problem, Rule};
use crate::dissect::container::field::{ContainerField, FieldShape};
use crate::dissect::container::reader::{Reader, Step};

const MAGIC_SIZE: usize = MAGIC_NUMBER.len();
const HEADER_SIZE: usize = MAGIC_SIZE + 2 * size_of::<u32>();
/// The size of a header whose versions are written as int64.
const MAX_SIZE: usize = MAGIC_SIZE + 2 * size_of::<u64>();

static WRONG_HEADER: ContainerField = ContainerField::new("header", FieldShape::Data, "the framing of snappy-java");

const LAYOUT: &str = "a header has the bytes 82 53 4e 41 50 50 59 00 and twice the int32 1, and each block after it \
                      has its length";
const VERSIONS: &str = "two versions in the header of snappy-java";

static NO_HEADER: Rule = Rule { expected: "the header of snappy-java", found: "only its chunks", cause: LAYOUT };
static WRONG_MAGIC: Rule =
    Rule { expected: "the magic number in the header of snappy-java", found: "other bytes", cause: LAYOUT };
static NO_VERSIONS: Rule = Rule { expected: VERSIONS, found: "none", cause: LAYOUT };
static LENGTH_FOR_VERSION: Rule = Rule { expected: VERSIONS, found: "the length of the block", cause: LAYOUT };
static TOO_SHORT: Rule = Rule { expected: "16 bytes in the header of snappy-java", found: "fewer", cause: LAYOUT };
static TOO_LONG: Rule = Rule { expected: "16 bytes in the header of snappy-java", found: "more", cause: LAYOUT };
static NO_LENGTH: Rule =
    Rule { expected: "a chunk length after the header of snappy-java", found: "a block without one", cause: LAYOUT };

/// What a sender may have written in place of the header.
#[derive(Debug, Clone, Copy)]
pub(super) enum WrongHeader {
    /// This many bytes precede chunks.
    BeforeChunks(usize, &'static Rule),
    /// This many bytes precede a single block without a length.
    BeforeBlock(usize, &'static Rule),
    /// The header is right, but the length of the only chunk is missing.
    NoChunkLength,
}

impl WrongHeader {
    /// The mistakes that could explain data which Kafka refuses. Only decompressing the rest confirms one.
    pub(super) fn suspects(data: &[u8]) -> Vec<Self> {
        let has_magic = data.starts_with(MAGIC_NUMBER);
        let Some(size) = (0..=MAX_SIZE).find(|size| data.get(*size..).is_some_and(are_chunks)) else {
            return if has_magic { Self::before_block(data) } else { Vec::new() };
        };
        let rule = match size {
            0 => &NO_HEADER,
            _ if !has_magic => &WRONG_MAGIC,
            HEADER_SIZE => return Vec::new(),
            MAGIC_SIZE => &NO_VERSIONS,
            _ if size < HEADER_SIZE => &TOO_SHORT,
            _ => &TOO_LONG,
        };
        vec![Self::BeforeChunks(size, rule)]
    }

    fn before_block(data: &[u8]) -> Vec<Self> {
        let mut suspects = vec![Self::BeforeBlock(MAGIC_SIZE, &NO_VERSIONS)];
        let Some(version) = data.get(MAGIC_SIZE..HEADER_SIZE).and_then(<[u8]>::first_chunk) else { return suspects };
        if u32::from_be_bytes(*version) as usize == data.len() - HEADER_SIZE {
            suspects.push(Self::BeforeBlock(HEADER_SIZE, &LENGTH_FOR_VERSION));
        } else {
            suspects.push(Self::NoChunkLength);
        }
        suspects
    }

    /// Notes the fault, and reads the data as its sender meant it.
    pub(super) fn read_stream(self, reader: &mut Reader<'_, '_>) -> Step {
        match self {
            Self::BeforeChunks(size, rule) | Self::BeforeBlock(size, rule) => {
                // A missing header has no bytes, so its fault is at the chunk length that stands in its place.
                let marked = if size == 0 { size_of::<u32>() } else { size };
                reader.refuse_ahead(&WRONG_HEADER, marked, Problem::Breaks(rule));
                reader.accept(&WRONG_HEADER, size, 0);
            }
            Self::NoChunkLength => {
                reader.group(&HEADER, 0, |reader| header(reader, false))?;
                reader.refuse_ahead(&CHUNK_LENGTH, 0, Problem::Breaks(&NO_LENGTH));
            }
        }
        match self {
            Self::BeforeChunks(..) => chunks(reader),
            Self::BeforeBlock(..) | Self::NoChunkLength => block(reader, reader.input.len()),
        }
    }
}

/// Whether the data consists of one or more lengths, each followed by as many bytes.
fn are_chunks(mut data: &[u8]) -> bool {
    while let Some((length, rest)) = data.split_first_chunk() {
        let length = u32::from_be_bytes(*length) as usize;
        match rest.get(length..) {
            _ if length == 0 => return false,
            Some([]) => return true,
            Some(next) => data = next,
            None => return false,
        }
    }
    false
}

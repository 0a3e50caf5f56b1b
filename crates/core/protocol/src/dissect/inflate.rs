//! The codecs and their libraries, with a size limit. Output produced before an error is kept.

pub(super) mod lz4;
pub(super) mod room;
pub(super) mod snappy;
pub(super) mod zstd;

use flate2::{Decompress, FlushDecompress, Status};
use kafkascope_base::work;

/// Compression codec, as encoded in the attributes of a batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Codec(pub u8);

impl Codec {
    /// Not compressed.
    pub const NONE: Self = Self(0);
    /// gzip.
    pub const GZIP: Self = Self(1);
    /// Snappy.
    pub const SNAPPY: Self = Self(2);
    /// LZ4.
    pub const LZ4: Self = Self(3);
    /// Zstandard.
    pub const ZSTD: Self = Self(4);
    /// Used by AWS Glue within values. No field of Kafka can have this number.
    pub(super) const ZLIB: Self = Self(0x85);

    /// Extracts the codec from the attributes of a batch or message.
    pub fn from_attributes(attributes: i16) -> Self {
        const CODEC_MASK: u16 = 0b111;
        Self((attributes.cast_unsigned() & CODEC_MASK) as u8)
    }

    /// Whether any Kafka release supports the codec.
    pub(super) fn is_known(self) -> bool {
        self.0 <= Self::ZSTD.0
    }

    /// Name of the codec in Kafka's configuration.
    pub fn name(self) -> &'static str {
        match self {
            Self::NONE => "none",
            Self::GZIP => "gzip",
            Self::SNAPPY => "snappy",
            Self::LZ4 => "lz4",
            Self::ZSTD => "zstd",
            Self::ZLIB => "zlib",
            _ => "unknown",
        }
    }
}

/// Reasons why data can't be decompressed completely.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum InflateError {
    /// Unknown codec.
    UnknownCodec,
    /// The data is damaged or truncated.
    Damaged,
    /// The output exceeds this number of bytes.
    Limit(u32),
}

/// Appends data that isn't compressed.
pub(super) fn copy(data: &[u8], limit: usize, out: &mut Vec<u8>) -> Result<(), InflateError> {
    out.extend_from_slice(data);
    truncate_to(limit, out)
}

/// Truncates the output to the limit. Decoders call this after each piece that they append.
fn truncate_to(limit: usize, out: &mut Vec<u8>) -> Result<(), InflateError> {
    room::wait_for(out.len());
    if out.len() <= limit {
        return Ok(());
    }
    out.truncate(limit);
    Err(InflateError::Limit(limit as u32))
}

/// Appends `length` bytes, starting `distance` bytes before the end. The ranges may overlap: a distance of 1 repeats
/// the last byte.
fn repeat(distance: usize, length: usize, out: &mut Vec<u8>) {
    let start = out.len() - distance;
    let mut left = length;
    while left > 0 {
        // Bytes appended so far continue the pattern, so they can be copied as well.
        let count = left.min(out.len() - start);
        out.extend_from_within(start..start + count);
        left -= count;
    }
}

/// Appends zeros for a decoder to overwrite.
fn grow(out: &mut Vec<u8>, length: usize) {
    work::add(length);
    room::wait_for(out.len() + length);
    out.resize(out.len() + length, 0);
}

const WINDOW_BITS: u8 = 15;

/// Decompresses concatenated streams of zlib (RFC 1950).
pub(super) fn zlib(input: &[u8], limit: u32, out: &mut Vec<u8>) -> Result<(), InflateError> {
    concatenated(input, limit as usize, out, || Decompress::new(true))
}

/// Decompresses concatenated members of gzip (RFC 1952).
pub(super) fn gzip(input: &[u8], limit: usize, out: &mut Vec<u8>) -> Result<(), InflateError> {
    concatenated(input, limit, out, || Decompress::new_gzip(WINDOW_BITS))
}

/// Decompresses a deflate stream (RFC 1951), and removes it from the input.
pub(super) fn raw_deflate(input: &mut &[u8], limit: usize, out: &mut Vec<u8>) -> Result<DeflateEnd, InflateError> {
    deflate(Decompress::new(false), input, limit, out)
}

/// Why a deflate stream without an error ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum DeflateEnd {
    FinalBlock,
    OutOfInput,
}

fn concatenated(
    mut input: &[u8],
    limit: usize,
    out: &mut Vec<u8>,
    start: fn() -> Decompress,
) -> Result<(), InflateError> {
    while deflate(start(), &mut input, limit, out)? == DeflateEnd::FinalBlock {
        if input.is_empty() {
            return Ok(());
        }
    }
    Err(InflateError::Damaged)
}

fn deflate(
    mut stream: Decompress,
    input: &mut &[u8],
    limit: usize,
    out: &mut Vec<u8>,
) -> Result<DeflateEnd, InflateError> {
    const MIN_STEP: usize = 1 << 10;
    const MAX_STEP: usize = 64 << 10;
    const TYPICAL_RATIO: usize = 16;
    let start = out.len();
    // The room has to be zeroed first, and a stream that follows others may be one of many short ones.
    let step = if start == 0 { input.len().saturating_mul(TYPICAL_RATIO).clamp(MIN_STEP, MAX_STEP) } else { MIN_STEP };
    let mut filled = start;
    let result = loop {
        if filled == out.len() {
            // One byte beyond the limit shows that there is more output.
            grow(out, step.max(filled - start).min((limit + 1).saturating_sub(filled)));
        }
        let (taken_before, given_before) = (stream.total_in(), stream.total_out());
        let status = stream.decompress(input, out.get_mut(filled..).unwrap_or_default(), FlushDecompress::None);
        let (taken, given) = (stream.total_in() - taken_before, stream.total_out() - given_before);
        *input = input.get(taken as usize..).unwrap_or_default();
        filled += given as usize;
        match status {
            _ if filled > limit => break Err(InflateError::Limit(limit as u32)),
            Ok(Status::StreamEnd) => break Ok(DeflateEnd::FinalBlock),
            Ok(_) if taken + given > 0 => {}
            Ok(_) => break Ok(DeflateEnd::OutOfInput),
            Err(_) => break Err(InflateError::Damaged),
        }
    };
    out.truncate(filled.min(limit));
    result
}

#[cfg(test)]
mod tests;

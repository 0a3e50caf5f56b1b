//! Decompression of record batches, with a size limit. Output produced before an error is kept.

mod lz4;
mod snappy;

use std::cell::RefCell;

use flate2::{Decompress, FlushDecompress, Status};
use kafkascope_base::work;
use zstd::zstd_safe::{DCtx, InBuffer, OutBuffer, ResetDirective};

/// Compression codec, as encoded in the attributes of a batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Codec(pub u8);

impl Codec {
    /// Not compressed.
    pub const NONE: Self = Self(0);
    pub(super) const GZIP: Self = Self(1);
    pub(super) const SNAPPY: Self = Self(2);
    pub(super) const LZ4: Self = Self(3);
    pub(super) const ZSTD: Self = Self(4);
    /// Used by AWS Glue within values. No field of Kafka can have this number.
    pub(super) const ZLIB: Self = Self(0x85);

    /// Extracts the codec from the attributes of a batch or message.
    pub(crate) fn from_attributes(attributes: i16) -> Self {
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

/// Decompresses `input` and appends the output to `out`, up to a total of `limit` bytes. `magic` is the record format;
/// old clients wrote a variant of lz4.
pub fn inflate(codec: Codec, magic: u8, input: &[u8], limit: u32, out: &mut Vec<u8>) -> Result<(), InflateError> {
    let max = limit as usize;
    match codec {
        Codec::GZIP | Codec::SNAPPY | Codec::LZ4 | Codec::ZSTD if max == 0 => Err(InflateError::Limit(limit)),
        Codec::GZIP => deflate(input, max, out, || Decompress::new_gzip(WINDOW_BITS)),
        Codec::SNAPPY => snappy::inflate(input, max, out),
        Codec::LZ4 => lz4::inflate(input, magic, max, out),
        Codec::ZSTD => zstd(input, max, out),
        _ => Err(InflateError::UnknownCodec),
    }
}

/// Truncates the output to the limit.
fn truncate_to(limit: usize, out: &mut Vec<u8>) -> Result<(), InflateError> {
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
    out.resize(out.len() + length, 0);
}

const WINDOW_BITS: u8 = 15;

/// Like [`inflate`], for zlib (RFC 1950).
pub(super) fn zlib(input: &[u8], limit: u32, out: &mut Vec<u8>) -> Result<(), InflateError> {
    deflate(input, limit as usize, out, || Decompress::new(true))
}

/// Decompresses concatenated members of gzip (RFC 1952) or zlib.
fn deflate(input: &[u8], limit: usize, out: &mut Vec<u8>, start: fn() -> Decompress) -> Result<(), InflateError> {
    let step = input.len().saturating_mul(16).clamp(1 << 10, 64 << 10);
    let mut rest = input;
    let mut stream = start();
    // Bytes after `filled` are zeroed and reused by the next member.
    let mut filled = out.len();
    let result = loop {
        if filled == out.len() {
            // One byte beyond the limit shows that there is more output.
            grow(out, step.max(filled).min(limit + 1 - filled));
        }
        let (taken_before, given_before) = (stream.total_in(), stream.total_out());
        let status = stream.decompress(rest, out.get_mut(filled..).unwrap_or_default(), FlushDecompress::None);
        let (taken, given) = (stream.total_in() - taken_before, stream.total_out() - given_before);
        rest = rest.get(taken as usize..).unwrap_or_default();
        filled += given as usize;
        match status {
            _ if filled > limit => break Ok(()),
            Ok(Status::StreamEnd) if rest.is_empty() => break Ok(()),
            Ok(Status::StreamEnd) => stream = start(),
            Ok(_) if taken + given > 0 => {}
            _ => break Err(InflateError::Damaged),
        }
    };
    out.truncate(filled);
    truncate_to(limit, out).and(result)
}

thread_local! {
    /// Creating a context takes longer than decompressing a small batch.
    static ZSTD: RefCell<Option<DCtx<'static>>> = const { RefCell::new(None) };
}

/// Decompresses concatenated zstd frames (RFC 8878). Like Kafka, supports windows of up to 128 MiB; memory is allocated
/// as they fill.
fn zstd(input: &[u8], limit: usize, out: &mut Vec<u8>) -> Result<(), InflateError> {
    ZSTD.with_borrow_mut(|context| {
        if context.is_none() {
            *context = DCtx::try_create();
        }
        let context = context.as_mut().ok_or(InflateError::Damaged)?;
        context.reset(ResetDirective::SessionOnly).map_err(|_| InflateError::Damaged)?;
        zstd_frames(context, input, limit, out)
    })
}

/// Decompresses block by block, since a call that fails discards its output.
fn zstd_frames(context: &mut DCtx<'static>, input: &[u8], limit: usize, out: &mut Vec<u8>) -> Result<(), InflateError> {
    /// Maximum decompressed size of a block.
    const BLOCK: usize = 128 << 10;
    /// Magic number and first byte of the frame header, which determines the header's size.
    const HEADER: usize = 5;
    let mut rest = input;
    let mut wanted = HEADER;
    loop {
        let block = rest.get(..wanted).unwrap_or(rest);
        out.reserve(BLOCK);
        let filled = out.len();
        let mut source = InBuffer::around(block);
        let mut target = OutBuffer::around_pos(out, filled);
        let next = context.decompress_stream(&mut target, &mut source).map_err(|_| InflateError::Damaged)?;
        let taken = source.pos();
        truncate_to(limit, out)?;
        rest = rest.get(taken..).unwrap_or_default();
        match next {
            0 if rest.is_empty() => return Ok(()),
            0 => wanted = HEADER,
            // Truncated: more input is needed, but there is none.
            _ if taken == 0 && out.len() == filled => return Err(InflateError::Damaged),
            _ => wanted = next,
        }
    }
}

#[cfg(test)]
mod tests;

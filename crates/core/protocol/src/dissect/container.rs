//! The containers of compressed data: the headers, lengths and checksums around what the libraries inflate.
//!
//! Kafka's Java classes decide what is right, also where they differ from a format's specification. What they refuse is a
//! [`ContainerFault`], and what only other clients refuse is a [`Remark`].
//!
//! The libraries of gzip and zstd read their containers themselves, so those are only walked for rows or after a failure.
//! The walks of snappy and LZ4 find the blocks for their libraries.

mod fault;
mod field;
mod gzip;
mod lz4;
mod magic;
mod outcome;
mod reader;
mod row_text;
mod snappy;
mod zstd;

pub use self::fault::ContainerFault;
pub use self::field::{BitField, ContainerField, ContainerRow, FieldShape, Remark};
pub(super) use self::lz4::{Lz4Option, refused_lz4_option};
use self::magic::other_format;
pub(super) use self::outcome::{Compression, Outcome, PlacedFault, PlacedRow, Rows};
use self::reader::Reader;
use super::inflate::{Codec, InflateError};
use crate::wire::Bytes;

/// A way to frame the data of a codec that is as common as the one which `encode` uses by default.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CodecFraming {
    /// One block of snappy without the header of snappy-java, as librdkafka writes it.
    RawSnappy,
    /// A frame of zstd that doesn't state the size of its content, as Java's client writes it.
    StreamedZstd,
}

impl CodecFraming {
    /// The framing of compressed data, unless it is the default.
    pub(super) fn of(codec: Codec, data: &[u8]) -> Option<Self> {
        /// The flags for the size of the content and for a single segment, which implies a size (RFC 8878, 3.1.1.1.1).
        const HAS_SIZE: u8 = 0xe0;
        match (codec, data.strip_prefix(magic::ZSTD)) {
            (Codec::SNAPPY, _) if !data.is_empty() && other_format(data).is_none() => Some(Self::RawSnappy),
            (Codec::ZSTD, Some([flags, ..])) if flags & HAS_SIZE == 0 => Some(Self::StreamedZstd),
            _ => None,
        }
    }

    /// The codec that it belongs to.
    pub fn codec(self) -> Codec {
        match self {
            Self::RawSnappy => Codec::SNAPPY,
            Self::StreamedZstd => Codec::ZSTD,
        }
    }

    /// Its name in JSON.
    pub fn name(self) -> &'static str {
        match self {
            Self::RawSnappy => "raw",
            Self::StreamedZstd => "streamed",
        }
    }
}

/// Decompresses `input` and appends the output to `out`, up to a total of `limit` bytes. `magic` is the record format;
/// old clients wrote a variant of lz4. It also succeeds for some containers that Kafka refuses, if no data is lost.
pub fn inflate(codec: Codec, magic: u8, input: &[u8], limit: u32, out: &mut Vec<u8>) -> Result<(), InflateError> {
    let compression = Compression { codec, magic, records: None };
    read(compression, Bytes::new(input), limit, out, Rows::Unwanted).result
}

/// Like [`inflate`], with the faults of the container and, if they are wanted, its rows.
pub(super) fn read(compression: Compression, data: Bytes<'_>, limit: u32, out: &mut Vec<u8>, rows: Rows) -> Outcome {
    let mut reader = Reader::new(compression, data, limit as usize, out, rows);
    let result = match compression.codec {
        // Brokers don't open a batch without records.
        codec if codec.is_known() && compression.records == Some(0) && data.is_empty() => Ok(()),
        Codec::GZIP | Codec::SNAPPY | Codec::LZ4 | Codec::ZSTD if limit == 0 => Err(InflateError::Limit(limit)),
        Codec::GZIP => gzip::members(&mut reader),
        Codec::SNAPPY => snappy::stream(&mut reader),
        Codec::LZ4 => lz4::frames(&mut reader),
        Codec::ZSTD => zstd::frames(&mut reader),
        _ => Err(InflateError::UnknownCodec),
    };
    reader.finish(result)
}

/// The row of the length that precedes the compressed value of a legacy message.
pub(super) fn value_length(length: i32) -> ContainerRow {
    static LENGTH: ContainerField = ContainerField::new("length", FieldShape::Int32, "number of bytes in the value");
    ContainerRow::new(&LENGTH, length.cast_unsigned().into())
}

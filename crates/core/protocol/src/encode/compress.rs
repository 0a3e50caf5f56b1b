//! Compression of records. Source: `org.apache.kafka.common.compress`.

use std::io::Write;

use flate2::Compression;
use flate2::write::GzEncoder;
use lz4_flex::frame::{BlockMode, BlockSize, FrameEncoder, FrameInfo};
use twox_hash::XxHash32;

use super::error::{EncodeError, invalid};
use crate::dissect::{Codec, CodecFraming};

/// Compresses the records of a batch, or the inner messages of a legacy message. `magic` is their format.
pub fn compress(codec: Codec, magic: u8, bytes: Vec<u8>) -> Result<Vec<u8>, EncodeError> {
    let compressed = match codec.0 {
        0 => Some(bytes),
        1 => Some(gzip(&bytes)),
        2 => snappy(&bytes),
        3 => lz4(&bytes, magic),
        4 if magic < 2 => return Err(invalid("zstd needs a batch with magic 2")),
        4 => zstd::bulk::compress(&bytes, zstd::DEFAULT_COMPRESSION_LEVEL).ok(),
        unknown => return Err(invalid(format!("unknown codec {unknown}")).inside("attributes")),
    };
    compressed.ok_or_else(|| invalid(format!("cannot compress the records with {}", codec.name())))
}

/// Compresses the records of a batch with another framing than [`compress`] has.
pub(super) fn compress_framed(framing: CodecFraming, bytes: &[u8]) -> Result<Vec<u8>, EncodeError> {
    let compressed = match framing {
        CodecFraming::RawSnappy => snap::raw::Encoder::new().compress_vec(bytes).ok(),
        CodecFraming::StreamedZstd => zstd_without_size(bytes),
    };
    compressed.ok_or_else(|| invalid(format!("cannot compress the records with {}", framing.codec().name())))
}

fn zstd_without_size(bytes: &[u8]) -> Option<Vec<u8>> {
    let mut compressor = zstd::bulk::Compressor::new(zstd::DEFAULT_COMPRESSION_LEVEL).ok()?;
    compressor.include_contentsize(false).ok()?;
    compressor.compress(bytes).ok()
}

pub(super) fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
    // Writing into a vector cannot fail.
    encoder.write_all(bytes).and_then(|()| encoder.finish()).unwrap_or_default()
}

/// The stream format of snappy-java: a header with two versions, then blocks with their lengths.
fn snappy(bytes: &[u8]) -> Option<Vec<u8>> {
    const HEADER: &[u8] = b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01";
    const BLOCK: usize = 32 << 10;
    let mut encoder = snap::raw::Encoder::new();
    let mut stream = HEADER.to_vec();
    for chunk in bytes.chunks(BLOCK) {
        let block = encoder.compress_vec(chunk).ok()?;
        stream.extend((block.len() as u32).to_be_bytes());
        stream.extend(block);
    }
    Some(stream)
}

fn lz4(bytes: &[u8], magic: u8) -> Option<Vec<u8>> {
    /// The header's checksum follows the magic number and two bytes of flags.
    const CHECKSUM: usize = 6;
    // Kafka refuses linked blocks.
    let info = FrameInfo::new().block_mode(BlockMode::Independent).block_size(BlockSize::Max64KB);
    let mut encoder = FrameEncoder::with_frame_info(info, Vec::new());
    encoder.write_all(bytes).ok()?;
    // Kafka's writer leaves the content size out of the header. This one does if a block goes out before the end.
    encoder.flush().ok()?;
    let mut frame = encoder.finish().ok()?;
    if magic == 0 {
        // Readers of this format expect a checksum that also covers the magic number (KIP-57).
        let hash = XxHash32::oneshot(0, frame.get(..CHECKSUM)?);
        *frame.get_mut(CHECKSUM)? = (hash >> 8) as u8;
    }
    Some(frame)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The headers are those of `Lz4BlockOutputStream` with its defaults.
    #[test]
    fn lz4_has_the_header_of_kafkas_writer() {
        for length in [0, 1, 1000, 64 << 10, 200_000] {
            for (magic, checksum) in [(0, 0x1a), (1, 0x82), (2, 0x82)] {
                let frame = lz4(&vec![b'x'; length], magic).unwrap();
                assert_eq!(frame[..7], [0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, checksum], "{length} bytes");
            }
        }
    }
}

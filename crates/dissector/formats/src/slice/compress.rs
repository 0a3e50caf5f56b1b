//! Compression to an exact size, so that redacted batches are as long as before.
//!
//! Redacted data compresses better than the original. The difference is filled in ways that the formats provide for.

mod lz4_block;

use std::io::Write;

use flate2::Compression;
use flate2::write::DeflateEncoder;
use kafkascope_protocol::dissect::Codec;
use twox_hash::XxHash32;

const FILLER: u8 = b'*';

/// Compresses data to `size` bytes. `original` is what the data was decompressed from. Returns `None` if there is no
/// such encoding.
pub(super) fn compress_to(codec: Codec, data: &[u8], original: &[u8], size: usize) -> Option<Vec<u8>> {
    let compressed = match codec.0 {
        1 => gzip(data, size),
        2 => snappy(data, original, size),
        3 => lz4(data, size),
        4 => zstd(data, size),
        _ => None,
    };
    compressed.filter(|compressed| compressed.len() == size)
}

/// A gzip member (RFC 1952), filled with a file name.
fn gzip(data: &[u8], size: usize) -> Option<Vec<u8>> {
    const HEADER: usize = 10;
    const TRAILER: usize = 8;
    const HAS_NAME: u8 = 8;
    let (deflated, padding) = [Compression::new(6), Compression::best()].into_iter().find_map(|level| {
        let mut encoder = DeflateEncoder::new(Vec::new(), level);
        encoder.write_all(data).ok()?;
        let deflated = encoder.finish().ok()?;
        let padding = size.checked_sub(HEADER + deflated.len() + TRAILER)?;
        Some((deflated, padding))
    })?;
    let mut out = Vec::with_capacity(size);
    out.extend([0x1f, 0x8b, 8, if padding > 0 { HAS_NAME } else { 0 }, 0, 0, 0, 0, 0, 0xff]);
    if let Some(name) = padding.checked_sub(1) {
        out.resize(out.len() + name, FILLER);
        out.push(0);
    }
    out.extend(deflated);
    out.extend(crc32fast::hash(data).to_le_bytes());
    out.extend((data.len() as u32).to_le_bytes());
    Some(out)
}

/// A snappy block, with the framing of the Java library if the original has it.
fn snappy(data: &[u8], original: &[u8], size: usize) -> Option<Vec<u8>> {
    const XERIAL: &[u8] = b"\x82SNAPPY\0";
    const VERSIONS: &[u8] = &[0, 0, 0, 1, 0, 0, 0, 1];
    if !original.starts_with(XERIAL) {
        return snappy_block(data, size);
    }
    let length = size.checked_sub(XERIAL.len() + VERSIONS.len() + 4)?;
    let block = snappy_block(data, length)?;
    Some([XERIAL, VERSIONS, &(length as u32).to_be_bytes(), &block].concat())
}

/// A snappy block, filled by encoding its length and the end of the data inefficiently.
fn snappy_block(data: &[u8], size: usize) -> Option<Vec<u8>> {
    /// The length of the data can take up to five bytes.
    const MAX_PREAMBLE: usize = 5;
    let whole = snap::raw::Encoder::new().compress_vec(data).ok()?;
    let padding = size.checked_sub(whole.len())?;
    let (preamble, elements) = whole.split_at_checked(preamble_size(&whole))?;
    let mut out = preamble.to_vec();
    if padding <= MAX_PREAMBLE - preamble.len() {
        if let Some(last) = out.last_mut().filter(|_| padding > 0) {
            *last |= 0x80;
            out.resize(preamble.len() + padding - 1, 0x80);
            out.push(0);
        }
        out.extend_from_slice(elements);
        return Some(out);
    }
    // The length of a literal can take four bytes more than it has to. Short data may not compress without its end.
    let mut tails = [padding.div_ceil(3), data.len()].into_iter().chain(1..=MAX_SHORT_TAIL);
    tails.find_map(|tail| snappy_with_tail(data, tail, out.clone(), size))
}

const MAX_SHORT_TAIL: usize = 32;

fn preamble_size(block: &[u8]) -> usize {
    block.iter().take_while(|byte| **byte >= 0x80).count() + 1
}

/// Completes a snappy block of `size` bytes, in which the last `tail` bytes of the data are literals.
fn snappy_with_tail(data: &[u8], tail: usize, mut out: Vec<u8>, size: usize) -> Option<Vec<u8>> {
    let (head, tail) = data.split_at_checked(data.len().checked_sub(tail)?)?;
    let head = snap::raw::Encoder::new().compress_vec(head).ok()?;
    out.extend_from_slice(head.get(preamble_size(&head)..)?);
    let mut left = tail;
    while !left.is_empty() {
        let overhead = size.checked_sub(out.len() + left.len())?;
        // The last literal must be able to take the rest.
        let (length, overhead) = match overhead {
            0..=5 => (left.len(), overhead),
            6..=9 => (1, overhead - 5),
            _ => (1, 5),
        };
        let (literal, rest) = left.split_at_checked(length)?;
        literal_header(length - 1, overhead, &mut out)?;
        out.extend_from_slice(literal);
        left = rest;
    }
    (out.len() == size).then_some(out)
}

/// Writes the tag of a literal and its length minus one, in `size` bytes.
fn literal_header(length: usize, size: usize, out: &mut Vec<u8>) -> Option<()> {
    let bytes = size.checked_sub(1)?;
    let fits = if bytes == 0 { length < 60 } else { bytes <= 4 && length >> (8 * bytes) == 0 };
    if !fits {
        return None;
    }
    out.push(if bytes == 0 { (length as u8) << 2 } else { (59 + bytes as u8) << 2 });
    out.extend(length.to_le_bytes().iter().take(bytes));
    Some(())
}

/// An LZ4 frame, filled with a skippable one. Smaller gaps are filled with a checksum, and by compressing the last
/// block less well.
fn lz4(data: &[u8], size: usize) -> Option<Vec<u8>> {
    const BLOCK: usize = 64 << 10;
    const NOT_COMPRESSED: u32 = 1 << 31;
    /// Magic number, independent blocks of up to 64 KiB, and the checksum of these flags: without and with a checksum
    /// of the data.
    const HEADERS: [[u8; 7]; 2] =
        [[0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82], [0x04, 0x22, 0x4d, 0x18, 0x64, 0x40, 0xa7]];
    let push_block = |bytes: &[u8], compressed: &[u8], out: &mut Vec<u8>| {
        let (stored, flag) = if compressed.len() < bytes.len() { (compressed, 0) } else { (bytes, NOT_COMPRESSED) };
        out.extend((stored.len() as u32 | flag).to_le_bytes());
        out.extend_from_slice(stored);
    };
    let (first, last) = data.split_at_checked(data.len().saturating_sub(1) / BLOCK * BLOCK)?;
    let mut start = Vec::new();
    first.chunks(BLOCK).for_each(|bytes| push_block(bytes, &lz4_flex::block::compress(bytes), &mut start));
    lz4_block::encodings(last).find_map(|compressed| {
        let mut blocks = start.clone();
        if !last.is_empty() {
            push_block(last, &compressed, &mut blocks);
        }
        HEADERS.into_iter().enumerate().find_map(|(checksums, header)| {
            let mut out = [&header, &*blocks, &[0; 4]].concat();
            if checksums > 0 {
                out.extend(XxHash32::oneshot(0, data).to_le_bytes());
            }
            (out.len() == size || fill_with_skippable_frame(&mut out, size)).then_some(out)
        })
    })
}

/// LZ4 and zstd have the same skippable frames. Returns false if there is no room for one.
fn fill_with_skippable_frame(out: &mut Vec<u8>, size: usize) -> bool {
    const MAGIC_NUMBER: u32 = 0x184d_2a50;
    let Some(length) = size.checked_sub(out.len() + 8) else { return false };
    out.extend([MAGIC_NUMBER, length as u32].into_iter().flat_map(u32::to_le_bytes));
    out.resize(size, FILLER);
    true
}

/// A zstd frame (RFC 8878), filled with a skippable one. Smaller gaps are filled with empty blocks and a dictionary id
/// of 0, which means none.
fn zstd(data: &[u8], size: usize) -> Option<Vec<u8>> {
    const EMPTY_BLOCK: [u8; 3] = [0; 3];
    const DESCRIPTOR: usize = 4;
    const SINGLE_SEGMENT: u8 = 0x20;
    let (mut out, padding) = [3, 12].into_iter().find_map(|level| {
        let compressed = ::zstd::bulk::compress(data, level).ok()?;
        let padding = size.checked_sub(compressed.len())?;
        Some((compressed, padding))
    })?;
    if fill_with_skippable_frame(&mut out, size) {
        return Some(out);
    }
    let descriptor = out.get_mut(DESCRIPTOR)?;
    let is_single = *descriptor & SINGLE_SEGMENT != 0;
    let content_size = match *descriptor >> 6 {
        0 => usize::from(is_single),
        flag => 1 << flag,
    };
    let dictionary = padding % 3;
    *descriptor |= dictionary as u8;
    let id = DESCRIPTOR + 1 + usize::from(!is_single);
    let blocks = id + dictionary + content_size;
    out.splice(id..id, std::iter::repeat_n(0, dictionary));
    out.splice(blocks..blocks, EMPTY_BLOCK.repeat(padding / 3));
    Some(out)
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::dissect::inflate;

    use super::*;

    /// Text that compresses like redacted records: runs of asterisks between numbers.
    fn data(length: usize) -> Vec<u8> {
        let mut state = 1_u32;
        let mut data = Vec::new();
        while data.len() < length {
            state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
            data.extend(state.to_be_bytes());
            data.resize(data.len() + (state >> 26) as usize, FILLER);
        }
        data.truncate(length);
        data
    }

    /// Data without any pattern, as compressed by common programs.
    fn incompressible(codec: u8, length: usize) -> usize {
        let mut data = vec![0; length];
        fastrand::Rng::with_seed(1).fill(&mut data);
        match codec {
            1 => {
                let mut encoder = flate2::write::GzEncoder::new(Vec::new(), Compression::default());
                encoder.write_all(&data).unwrap();
                encoder.finish().unwrap().len()
            }
            2 => snap::raw::Encoder::new().compress_vec(&data).unwrap().len(),
            3 => {
                let mut encoder = lz4_flex::frame::FrameEncoder::new(Vec::new());
                encoder.write_all(&data).unwrap();
                // Keeps the content size out of the header, as Kafka's writer does.
                encoder.flush().unwrap();
                encoder.finish().unwrap().len()
            }
            _ => ::zstd::bulk::compress(&data, 3).unwrap().len(),
        }
    }

    /// The original was a single literal, such as a record with a UUID.
    #[test]
    fn fills_short_snappy_blocks() {
        for length in 1..50 {
            let data = [&[44, 0, 0, 0, 1, 32], &*vec![FILLER; length], &[0]].concat();
            let block = snappy_block(&data, data.len() + 2).unwrap();
            assert_eq!(block.len(), data.len() + 2);
            assert_eq!(snap::raw::Decoder::new().decompress_vec(&block).unwrap(), data);
        }
    }

    /// Records end with numbers, in which the compressor finds short matches.
    #[test]
    fn fills_small_gaps_in_lz4_frames() {
        let mut random = fastrand::Rng::with_seed(1);
        for _ in 0..300 {
            let mut data = data(200);
            data.extend((0..random.usize(..40)).map(|_| random.choice([0, 0, 0xff, 7]).unwrap()));
            // The header, the size of the block and the end mark.
            let smallest = 7 + 4 + lz4_flex::block::compress(&data).len() + 4;
            for size in smallest..smallest + 8 {
                let mut inflated = Vec::new();
                inflate(Codec(3), 2, &compress_to(Codec(3), &data, b"", size).unwrap(), 1 << 20, &mut inflated)
                    .unwrap();
                assert_eq!(inflated, data);
            }
        }
    }

    /// Two masked messages of format 0, which Kafka's writer had compressed to a frame of 67 bytes.
    #[test]
    fn compresses_short_lz4_blocks_as_well_as_kafka() {
        let data = kafkascope_testing::hex(
            "00000000000061b6000000127cd101910000000000042a2a2a2affffffff\
             000000000000620500000012a26a21720000000000042a2a2a2a00000000",
        );
        let mut inflated = Vec::new();
        inflate(Codec(3), 2, &compress_to(Codec(3), &data, b"", 67).unwrap(), 1 << 20, &mut inflated).unwrap();
        assert_eq!(inflated, data);
    }

    #[test]
    fn compresses_to_the_exact_size() {
        for length in [1, 2, 3, 20, 300, 5000, 100_000] {
            let data = data(length);
            for codec in 1..=4 {
                let largest = incompressible(codec, length);
                let compress = |size| compress_to(Codec(codec), &data, b"", size);
                let (mut too_small, mut smallest) = (0, largest);
                while smallest - too_small > 1 {
                    let size = too_small.midpoint(smallest);
                    *if compress(size).is_some() { &mut smallest } else { &mut too_small } = size;
                }
                // Every size that the original can have, which is more than the smallest one.
                let step = ((largest - smallest) / 10).max(1);
                for size in (smallest..smallest + 20).chain((smallest..=largest).step_by(step)) {
                    if size > largest {
                        continue;
                    }
                    let compressed =
                        compress(size).unwrap_or_else(|| panic!("codec {codec}, {length} bytes in {size}"));
                    let mut inflated = Vec::new();
                    inflate(Codec(codec), 2, &compressed, 1 << 20, &mut inflated).unwrap();
                    assert!(inflated == data, "codec {codec}, {length} bytes in {size}");
                }
            }
        }
    }
}

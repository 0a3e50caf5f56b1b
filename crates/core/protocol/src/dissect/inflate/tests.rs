use std::io::Write;

use super::{Codec, InflateError, work};
use crate::dissect::inflate;

const ALL: u32 = 1 << 30;

/// Decompresses input and returns the output even if it is incomplete.
fn inflated(codec: u8, magic: u8, input: &[u8], limit: u32) -> (Vec<u8>, Result<(), InflateError>) {
    let mut out = Vec::new();
    let result = inflate(Codec(codec), magic, input, limit, &mut out);
    (out, result)
}

#[track_caller]
fn whole(codec: u8, input: &[u8], expected: &[u8]) {
    let (out, result) = inflated(codec, 2, input, ALL);
    assert_eq!((out.len(), result), (expected.len(), Ok(())));
    assert_eq!(out, expected);
}

/// Expects an error after the given output.
#[track_caller]
fn damaged(codec: u8, input: &[u8], expected: &[u8]) {
    let (out, result) = inflated(codec, 2, input, ALL);
    assert_eq!(
        (String::from_utf8_lossy(&out), result),
        (String::from_utf8_lossy(expected), Err(InflateError::Damaged))
    );
}

/// Text with a moderate compression ratio.
fn text(length: usize) -> Vec<u8> {
    let words = (0u32..).flat_map(|number| format!("{:x} order ", number.wrapping_mul(2_654_435_761)).into_bytes());
    words.take(length).collect()
}

fn gzipped(content: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
    encoder.write_all(content).unwrap();
    encoder.finish().unwrap()
}

fn lz4_frame(info: lz4_flex::frame::FrameInfo, content: &[u8]) -> Vec<u8> {
    let mut encoder = lz4_flex::frame::FrameEncoder::with_frame_info(info, Vec::new());
    encoder.write_all(content).unwrap();
    encoder.finish().unwrap()
}

#[test]
fn unknown_codecs() {
    for codec in [5, 6, 7] {
        assert_eq!(inflated(codec, 2, b"abc", ALL), (vec![], Err(InflateError::UnknownCodec)));
    }
}

#[test]
fn gzip_members() {
    let text = text(300_000);
    whole(1, &gzipped(&text), &text);
    whole(1, &[gzipped(&text), gzipped(b""), gzipped(b"end")].concat(), &[&text, &b"end"[..]].concat());
    damaged(1, b"", b"");
    damaged(1, b"not gzip", b"");
    // Java ignores what isn't another member.
    whole(1, &[gzipped(b"one"), b"junk".to_vec()].concat(), b"one");
}

#[test]
fn damaged_gzip() {
    let content = text(300_000);
    let whole = gzipped(&content);
    let mut longest = 0;
    for length in (0..whole.len()).step_by(997).chain([whole.len() - 8, whole.len() - 1]) {
        let (out, result) = inflated(1, 2, &whole[..length], ALL);
        assert_eq!(result, Err(InflateError::Damaged));
        assert!(content.starts_with(&out) && out.len() >= longest);
        longest = out.len();
    }
    assert_eq!(longest, content.len());
    // The last four bytes are the size of the content (RFC 1952). A wrong size must not allocate memory.
    let mut changed = whole;
    let last = changed.len() - 1;
    changed[last] = 0xff;
    damaged(1, &changed, &content);
}

/// A literal "abc" and a copy of 9 bytes at distance 3.
const SNAPPY: &[u8] = &[12, 2 << 2, b'a', b'b', b'c', (9 - 4) << 2 | 1, 3];

#[test]
fn snappy_raw() {
    whole(2, SNAPPY, b"abcabcabcabc");
    whole(2, &[0], b"");
    let content = text(200_000);
    whole(2, &snap::raw::Encoder::new().compress_vec(&content).unwrap(), &content);
    // Copies with distances of one, two and four bytes. With a limit, the elements are decoded individually.
    let all = [18, 2 << 2, b'a', b'b', b'c', 1, 3, 3 << 2 | 2, 2, 0, 6 << 2 | 3, 7, 0, 0, 0];
    whole(2, &all, b"abcabcacacabcacaca");
    assert_eq!(inflated(2, 2, &all, 17), (b"abcabcacacabcacac".to_vec(), Err(InflateError::Limit(17))));
}

#[test]
fn damaged_snappy() {
    damaged(2, b"", b"");
    damaged(2, &SNAPPY[..4], b"ab");
    damaged(2, &SNAPPY[..6], b"abc");
    // Distance 0, and a distance beyond the start.
    damaged(2, &[12, 2 << 2, b'a', b'b', b'c', 1, 0], b"abc");
    damaged(2, &[12, 2 << 2, b'a', b'b', b'c', 1, 4], b"abc");
    // More and fewer bytes than the preamble states.
    damaged(2, &[13, 2 << 2, b'a', b'b', b'c', (9 - 4) << 2 | 1, 3], b"abcabcabcabc");
    damaged(2, &[2, 2 << 2, b'a', b'b', b'c'], b"abc");
    // A length of 4 GiB must not allocate memory.
    damaged(2, &[0xff, 0xff, 0xff, 0xff, 0x0f, 2 << 2, b'a', b'b', b'c'], b"abc");
    damaged(2, &[0xff; 9], b"");
    let content = text(200_000);
    let whole = snap::raw::Encoder::new().compress_vec(&content).unwrap();
    for length in (1..whole.len()).step_by(1009) {
        let (out, result) = inflated(2, 2, &whole[..length], ALL);
        assert_eq!(result, Err(InflateError::Damaged));
        assert!(content.starts_with(&out) && out.len() + 8 >= length, "{} of {length}", out.len());
    }
}

/// `SnappyOutputStream`: magic number, version 1, compatible version 1, blocks of up to 32 KiB with a length prefix.
#[test]
fn snappy_with_java_framing() {
    let header = b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01";
    let chunk = [&(SNAPPY.len() as u32).to_be_bytes(), SNAPPY].concat();
    whole(2, header, b"");
    whole(2, &[&header[..], &chunk, &chunk].concat(), &b"abc".repeat(8));
    // Two concatenated streams, and an empty chunk.
    whole(2, &[&header[..], &chunk, header, &chunk].concat(), &b"abc".repeat(8));
    damaged(2, &[&header[..], &chunk, &[0; 4], &chunk].concat(), &b"abc".repeat(4));
    damaged(2, &header[..12], b"");
    whole(2, &[&header[..], &chunk, &[0, 0]].concat(), &b"abc".repeat(4));
    damaged(2, &[&header[..], &chunk, &chunk[..9]].concat(), &[&b"abc".repeat(4)[..], b"abc"].concat());
    damaged(2, &[&header[..], &[0xff; 4], SNAPPY].concat(), b"abcabcabcabc");
}

#[test]
fn lz4_frames() {
    use lz4_flex::frame::{BlockMode, BlockSize, FrameInfo};
    let content = text(300_000);
    let plain = FrameInfo::new();
    for info in [
        plain.clone(),
        plain.clone().block_mode(BlockMode::Linked).block_size(BlockSize::Max64KB),
        plain.clone().block_checksums(true).content_checksum(true),
        plain.clone().content_size(Some(content.len() as u64)).block_size(BlockSize::Max4MB),
    ] {
        whole(3, &lz4_frame(info, &content), &content);
    }
    let small = lz4_frame(plain, b"abc");
    whole(3, &[&small[..], &small].concat(), b"abcabc");
    // A skippable frame: magic number, length, content.
    whole(3, &[&small[..], &[0x5f, 0x2a, 0x4d, 0x18, 2, 0, 0, 0, 1, 1]].concat(), b"abc");
    damaged(3, b"", b"");
}

/// A frame with version 1 and independent blocks of 64 KiB. The header checksum is the second byte of the descriptor's
/// xxHash-32.
fn by_hand(blocks: &[u8]) -> Vec<u8> {
    [&[0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82][..], blocks].concat()
}

#[test]
fn damaged_lz4() {
    // A sequence with 3 literals and a match of 9 bytes, then one with 5 literals.
    let block = [0x35, b'a', b'b', b'c', 3, 0, 0x50, b'v', b'w', b'x', b'y', b'z'];
    let good = by_hand(&[&[12, 0, 0, 0][..], &block, &[0; 4]].concat());
    let content = b"abcabcabcabcvwxyz";
    whole(3, &good, content);
    // Without the end mark, and truncated within a block.
    damaged(3, &good[..good.len() - 4], content);
    damaged(3, &good[..good.len() - 2], content);
    damaged(3, &good[..good.len() - 6], b"abcabcabcabcvwx");
    damaged(3, &good[..14], b"ab");
    damaged(3, &good[..5], b"");
    // Distance 0, and a distance beyond the start.
    for distance in [0, 4] {
        let mut changed = good.clone();
        changed[15] = distance;
        damaged(3, &changed, b"abc");
    }
    // Unsupported version, and a reserved block size.
    for (place, value) in [(4, 0xa0), (5, 0x30)] {
        let mut changed = good.clone();
        changed[place] = value;
        damaged(3, &changed, b"");
    }
    // An uncompressed block that exceeds the maximum block size.
    let long = by_hand(&[&[1, 0, 1, 0x80][..], &b"a".repeat(65537), &[0; 4]].concat());
    assert_eq!(inflated(3, 2, &long, ALL).1, Err(InflateError::Damaged));
}

#[test]
fn zstd_frames() {
    let content = text(400_000);
    let sized = zstd::bulk::compress(&content, 3).unwrap();
    // Streaming doesn't store the content size in the header.
    let stream = zstd::stream::encode_all(&content[..], 19).unwrap();
    whole(4, &sized, &content);
    whole(4, &stream, &content);
    whole(4, &[&sized[..], &stream, &sized].concat(), &content.repeat(3));
    // A skippable frame and an empty frame.
    let skipped = [0x50, 0x2a, 0x4d, 0x18, 2, 0, 0, 0, 9, 9];
    whole(4, &[&skipped[..], &zstd::bulk::compress(b"", 3).unwrap(), &stream].concat(), &content);
    damaged(4, b"", b"");
    damaged(4, b"not zstd", b"");
    damaged(4, &[zstd::bulk::compress(b"one", 3).unwrap(), b"junk.".to_vec()].concat(), b"one");
}

#[test]
fn damaged_zstd_keeps_previous_blocks() {
    const BLOCK: usize = 128 << 10;
    let content = text(5 * BLOCK);
    for whole in [zstd::bulk::compress(&content, 3).unwrap(), zstd::stream::encode_all(&content[..], 3).unwrap()] {
        let mut longest = 0;
        for length in (0..whole.len()).step_by(1013) {
            let (out, result) = inflated(4, 2, &whole[..length], ALL);
            assert_eq!(result, Err(InflateError::Damaged));
            assert!(content.starts_with(&out) && out.len() >= longest);
            longest = out.len();
        }
        assert!(longest >= 4 * BLOCK);
        // The context is reusable after an error.
        self::whole(4, &whole, &content);
    }
}

#[test]
fn limits_are_exact() {
    let content = text(300_000);
    let xerial = {
        let blocks = content.chunks(32 << 10).flat_map(|chunk| {
            let block = snap::raw::Encoder::new().compress_vec(chunk).unwrap();
            [&(block.len() as u32).to_be_bytes()[..], &block].concat()
        });
        b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01".iter().copied().chain(blocks).collect()
    };
    let inputs: [(u8, Vec<u8>); 5] = [
        (1, gzipped(&content)),
        (2, snap::raw::Encoder::new().compress_vec(&content).unwrap()),
        (2, xerial),
        (3, lz4_frame(lz4_flex::frame::FrameInfo::new(), &content)),
        (4, zstd::bulk::compress(&content, 3).unwrap()),
    ];
    for (codec, input) in inputs {
        for limit in [0, 1, 65_536, 100_000, 299_999] {
            let (out, result) = inflated(codec, 2, &input, limit);
            assert_eq!(result, Err(InflateError::Limit(limit)), "codec {codec}");
            assert!(out == content[..limit as usize], "codec {codec}, {limit}");
            assert!(out.capacity() <= 2 * limit as usize + (256 << 10), "codec {codec}: {}", out.capacity());
        }
        assert_eq!(inflated(codec, 2, &input, 300_000), (content.clone(), Ok(())));
    }
}

/// Changes every byte of each codec's input.
#[test]
fn damaged_data_stays_within_the_limit() {
    let content = [text(600), vec![7; 600]].concat();
    let inputs = [
        (1, gzipped(&content)),
        (2, snap::raw::Encoder::new().compress_vec(&content).unwrap()),
        (3, lz4_frame(lz4_flex::frame::FrameInfo::new(), &content)),
        (4, zstd::bulk::compress(&content, 3).unwrap()),
    ];
    for (codec, input) in inputs {
        for place in 0..input.len() {
            for mask in [1, 2, 8, 0x80, 0xff] {
                let mut changed = input.clone();
                changed[place] ^= mask;
                let (out, _) = inflated(codec, 2, &changed, 5000);
                assert!(out.len() <= 5000);
                assert!(inflated(codec, 2, &changed[..place], 5000).0.len() <= 5000);
            }
        }
    }
}

/// Empty members, frames and blocks after a large one must not cost as much as the large one.
#[test]
fn work_is_linear_in_input_and_output() {
    let content = vec![0; 8 << 20];
    let lz4 = |content: &[u8]| lz4_frame(lz4_flex::frame::FrameInfo::new(), content);
    let snappy = |content: &[u8]| {
        let block = snap::raw::Encoder::new().compress_vec(content).unwrap();
        [&(block.len() as u32).to_be_bytes()[..], &block].concat()
    };
    let skippable = [&0x184d_2a50_u32.to_le_bytes()[..], &[0; 4]].concat();
    let cases = [
        (1, gzipped(&content), gzipped(b"")),
        (2, [&b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01"[..], &snappy(&content)].concat(), snappy(b"")),
        (3, lz4(&content), lz4(b"")),
        (3, lz4(&content), skippable.clone()),
        (4, zstd::bulk::compress(&content, 3).unwrap(), zstd::bulk::compress(b"", 3).unwrap()),
        (4, zstd::bulk::compress(&content, 3).unwrap(), skippable),
    ];
    for (codec, first, empty) in cases {
        let input = [first, empty.repeat(20_000)].concat();
        work::take();
        whole(codec, &input, &content);
        let work = work::take();
        assert!(work <= 4 * content.len() + 255 * input.len(), "codec {codec}: {work}");
    }
}

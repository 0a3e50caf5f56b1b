use std::io::Write;

use super::super::{CaptureError, Captures, OpenError, Reread};
use super::*;

/// Creates a pcap file with random packets, which doesn't compress well.
fn pcap(packets: u32) -> Vec<u8> {
    let mut random = fastrand::Rng::with_seed(7);
    let mut bytes = vec![0xd4, 0xc3, 0xb2, 0xa1, 2, 0, 4, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 4, 0, 1, 0, 0, 0];
    for second in 0..packets {
        for word in [second, 0, 100, 100] {
            bytes.extend(word.to_le_bytes());
        }
        bytes.extend((0..100).map(|_| random.u8(..)));
    }
    bytes
}

fn compress(container: Container, bytes: &[u8]) -> Vec<u8> {
    match container {
        Container::Gzip => {
            let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
            encoder.write_all(bytes).unwrap();
            encoder.finish().unwrap()
        }
        Container::Zstd => zstd::encode_all(bytes, 3).unwrap(),
        Container::Lz4 => {
            let mut encoder = lz4_flex::frame::FrameEncoder::new(Vec::new());
            encoder.write_all(bytes).unwrap();
            encoder.finish().unwrap()
        }
    }
}

const ALL: [Container; 3] = [Container::Gzip, Container::Zstd, Container::Lz4];

/// Reads all packets up to an error. If the capture can be read again, also reads each packet from its location.
fn read(bytes: Vec<u8>, reread: Reread) -> Result<(Vec<Vec<u8>>, Option<CaptureError>), OpenError> {
    let mut captures = Captures::new();
    captures.add_stream("-", Cursor::new(bytes), reread)?;
    let source = captures.sources().remove(0);
    let mut packets = Vec::new();
    loop {
        match captures.next() {
            Ok(Some(packet)) => {
                if reread == Reread::Yes {
                    let mut bytes = vec![0; packet.data.len()];
                    source.read_at(&mut bytes, packet.place.offset).unwrap();
                    assert_eq!(bytes, packet.data);
                }
                packets.push(packet.data.to_vec());
            }
            Ok(None) => return Ok((packets, None)),
            Err(damage) => return Ok((packets, Some(damage.error))),
        }
    }
}

#[test]
fn decompresses_concatenated_and_nested_data() {
    let plain = pcap(2000);
    let expected = read(plain.clone(), Reread::No).unwrap().0;
    assert_eq!(expected.len(), 2000);
    let (first, second) = plain.split_at(70_001);
    for outer in ALL {
        let pieces = [compress(outer, first), compress(outer, b""), compress(outer, second)].concat();
        for bytes in [compress(outer, &plain), pieces.clone()] {
            for reread in [Reread::No, Reread::Yes] {
                let (packets, error) = read(bytes.clone(), reread).unwrap();
                assert!(error.is_none(), "{outer:?}: {error:?}");
                assert!(packets == expected, "{outer:?}");
            }
        }
        for inner in ALL {
            let bytes = compress(outer, &compress(inner, &plain));
            assert!(read(bytes.clone(), Reread::Yes).unwrap().0 == expected, "{outer:?} {inner:?}");
            // The limit is two levels.
            let error = read(compress(outer, &bytes), Reread::No).unwrap_err();
            let is_recognized = error.to_string().starts_with("-: not a capture file: looks like ");
            assert!(is_recognized, "{error}");
        }
    }
    // Skippable frames can be anywhere. Parallel compressors write one at the start.
    for container in [Container::Zstd, Container::Lz4] {
        let skipped: [&[u8]; 3] = [
            &[0x50, 0x2a, 0x4d, 0x18, 4, 0, 0, 0, 9, 9, 9, 9],
            &[0x5f, 0x2a, 0x4d, 0x18, 0, 0, 0, 0],
            &[0x57, 0x2a, 0x4d, 0x18, 2, 0, 0, 0, 1, 1],
        ];
        let pieces =
            [skipped[0], &compress(container, first), skipped[1], skipped[2], &compress(container, second), skipped[0]];
        let (packets, error) = read(pieces.concat(), Reread::No).unwrap();
        assert!(error.is_none(), "{container:?}: {error:?}");
        assert!(packets == expected, "{container:?}");
        let long =
            [&[0x50, 0x2a, 0x4d, 0x18], &60_000_u32.to_le_bytes()[..], &vec![0; 60_000], &pieces.concat()].concat();
        assert!(read(long, Reread::No).unwrap().0 == expected, "{container:?}");
        let truncated = pieces.concat();
        let error = read(truncated[..truncated.len() - 2].to_vec(), Reread::No).unwrap().1.unwrap();
        assert!(error.to_string().contains("data is truncated"), "{container:?}: {error}");
    }
}

#[test]
fn finds_most_packets_before_damage_in_gzip() {
    let plain = pcap(2000);
    let expected = read(plain.clone(), Reread::No).unwrap().0;
    // Without compression, data is stored in blocks at known positions. Block type 3 is invalid (RFC 1951).
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::none());
    encoder.write_all(&plain[..100_000]).unwrap();
    encoder.flush().unwrap();
    let mut bytes = encoder.get_ref().clone();
    bytes.extend([0x07; 64]);
    let (packets, error) = read(bytes, Reread::No).unwrap();
    assert!(error.unwrap().to_string().contains("the gzip data is damaged"));
    assert_eq!(packets[..], expected[..packets.len()]);
    let complete = (100_000 - 24) / 116;
    assert!(packets.len() >= complete - MAX_READ.div_ceil(116), "{} of {complete}", packets.len());
}

#[test]
fn ignores_the_file_extension() {
    let mut file = tempfile::Builder::new().suffix(".pcap").tempfile().unwrap();
    file.write_all(&compress(Container::Lz4, &pcap(3))).unwrap();
    let mut captures = Captures::open([file.path()], Reread::Yes).unwrap();
    let mut count = 0;
    while captures.next().unwrap().is_some() {
        count += 1;
    }
    assert_eq!((count, captures.length()), (3, None));
}

/// Large windows are rejected to limit memory. The error suggests what to do.
#[test]
fn rejects_large_zstd_windows() {
    let mut encoder = zstd::Encoder::new(Vec::new(), 1).unwrap();
    encoder.window_log(28).unwrap();
    encoder.write_all(&pcap(20)).unwrap();
    let error = read(encoder.finish().unwrap(), Reread::No).unwrap_err().to_string();
    assert!(error.contains("window of more than 128 MiB") && error.contains("zstd -d --long=31"), "{error}");
}

#[test]
fn finds_packets_before_truncation() {
    let plain = pcap(400);
    let expected = read(plain.clone(), Reread::No).unwrap().0;
    for container in ALL {
        // Several pieces, so that some are complete. Truncation between two of them is only an error in the capture.
        let pieces: Vec<Vec<u8>> = plain.chunks(5_000).map(|piece| compress(container, piece)).collect();
        let complete = pieces.concat();
        let ends: Vec<usize> = pieces
            .iter()
            .scan(0, |end, piece| {
                *end += piece.len();
                Some(*end)
            })
            .collect();
        for end in (4..complete.len()).step_by(997).chain(ends.iter().copied()) {
            let found = read(complete[..end].to_vec(), Reread::No);
            let Ok((packets, error)) = found else {
                let error = found.unwrap_err();
                assert!(end < pieces[0].len(), "{container:?} {end}: {error}");
                continue;
            };
            // All packets in complete pieces are found.
            let available = ends.iter().filter(|complete| **complete <= end).count() * 5_000;
            let available = available.min(plain.len());
            assert!(packets.len() >= available.saturating_sub(24) / 116, "{container:?} {end}: {}", packets.len());
            assert!(packets[..] == expected[..packets.len()], "{container:?} {end}");
            if !ends.contains(&end) {
                let error = error.unwrap();
                assert!(!error.is_unreadable());
                assert!(error.to_string().contains("data is truncated"), "{container:?} {end}: {error}");
            }
        }
    }
}

#[test]
fn trailing_garbage_is_an_error() {
    for container in ALL {
        let bytes = [&compress(container, &pcap(5))[..], b"not compressed data"].concat();
        let (packets, error) = read(bytes, Reread::No).unwrap();
        assert_eq!(packets.len(), 5, "{container:?}");
        assert!(error.unwrap().to_string().contains("read error"), "{container:?}");
    }
}

#[test]
fn containers_never_panic() {
    let mut random = fastrand::Rng::with_seed(3);
    for container in ALL {
        let complete = compress(container, &pcap(20));
        for _ in 0..40 {
            let mut bytes = complete.clone();
            for _ in 0..random.usize(1..4) {
                let at = random.usize(4..bytes.len());
                bytes[at] = random.u8(..);
            }
            let _ = read(bytes, Reread::No);
        }
    }
}

#[test]
fn joined_reads_return_all_data_before_an_error() {
    let plain = pcap(2000);
    let packed = compress(Container::Gzip, &plain);
    let truncated = || unpacked(Box::new(Cursor::new(packed[..100_000].to_vec()))).unwrap().0;
    let mut expected = Vec::new();
    truncated().read_to_end(&mut expected).unwrap_err();
    let (mut reader, mut buffer) = (Filling::new(truncated()), vec![0; plain.len()]);
    assert_eq!(reader.read(&mut buffer).unwrap(), expected.len());
    assert!(expected.len() > 90_000 && buffer[..expected.len()] == plain[..expected.len()]);
    assert!(reader.read(&mut buffer).unwrap_err().to_string().starts_with("the gzip data is truncated"));
}

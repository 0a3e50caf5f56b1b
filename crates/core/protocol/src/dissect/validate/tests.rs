use std::io::Write;

use fastrand::Rng;
use lz4_flex::frame::{BlockMode, FrameEncoder, FrameInfo};

use super::*;
use crate::dissect::Codec;
use crate::encode::{LegacyMessage, Record, RecordBatch};

const PRODUCE: Carrier = Carrier::Produce { version: 9, is_transactional: false };
const OLD_PRODUCE: Carrier = Carrier::Produce { version: 2, is_transactional: false };
const FETCH: Carrier = Carrier::Fetch(11);

fn batch() -> RecordBatch {
    let record = Record { key: Some(b"k".into()), value: Some(b"value".into()), ..Record::default() };
    RecordBatch::new(0, 1000, vec![record; 2])
}

fn random(rng: &mut Rng) -> RecordBatch {
    let bytes = |rng: &mut Rng| (0..rng.usize(1..200)).map(|_| rng.u8(..)).collect::<Vec<_>>();
    let records = (0..rng.usize(1..9)).map(|_| Record {
        timestamp_delta: rng.i64(-1000..1 << 40),
        offset_delta: 0,
        key: rng.bool().then(|| bytes(rng)),
        value: Some(bytes(rng)),
        headers: (0..rng.usize(..3)).map(|_| (bytes(rng), rng.bool().then(|| bytes(rng)))).collect(),
    });
    RecordBatch::new(0, 1 << 40, records.collect())
}

/// Replaces the records of a batch, and gives it the right length and checksum.
fn with_data(batch: &RecordBatch, codec: u8, data: &[u8]) -> Vec<u8> {
    let mut bytes = [&batch.encode()[..61], data].concat();
    bytes[8..12].copy_from_slice(&(data.len() as u32 + 49).to_be_bytes());
    bytes[22] |= codec;
    BatchInfo::repair_checksum(&mut bytes);
    bytes
}

fn lz4(data: &[u8], mode: BlockMode) -> Vec<u8> {
    let mut encoder = FrameEncoder::with_frame_info(FrameInfo::new().block_mode(mode), Vec::new());
    encoder.write_all(data).unwrap();
    // Keeps the content size out of the header, as Kafka's writer does.
    encoder.flush().unwrap();
    encoder.finish().unwrap()
}

fn compress(batch: &RecordBatch, codec: u8) -> Vec<u8> {
    let data = &batch.encode()[61..];
    match codec {
        0 => data.to_vec(),
        1 => batch.encode_gzip()[61..].to_vec(),
        2 => snap::raw::Encoder::new().compress_vec(data).unwrap(),
        3 => lz4(data, BlockMode::Independent),
        _ => zstd::encode_all(data, 1).unwrap(),
    }
}

fn texts(records: &[u8], carrier: Carrier) -> Vec<String> {
    validate(records, carrier).flaws.into_iter().map(|flaw| flaw.text).collect()
}

#[track_caller]
fn has(records: &[u8], carrier: Carrier, rule: &str, bytes: Range<usize>, text: &str) {
    let flaws = validate(records, carrier).flaws;
    let is_right = matches!(&*flaws, [it] if it.rule == rule && it.bytes == bytes && it.text.contains(text));
    assert!(is_right, "{rule} {bytes:?} {text}: {flaws:#?}");
}

/// The expected numbers are what lz4-java 1.11.2 does with its native library, as in Kafka 4.4.0.
#[test]
fn lz4_blocks_with_few_last_literals_are_refused_only_if_kafka_refuses_them() {
    let sequence = |literals: u8, matched: Option<u16>| {
        let more =
            |length: u16| length.checked_sub(15).map(|rest| [vec![255; rest as usize / 255], vec![(rest % 255) as u8]]);
        let code = matched.map_or(0, |length| length - 4);
        let mut bytes = vec![literals.min(15) << 4 | code.min(15) as u8];
        bytes.extend(more(literals.into()).into_iter().flatten().flatten());
        bytes.extend((0..literals).map(|index| b'A' + index));
        if matched.is_some() {
            bytes.extend([literals.min(9), 0]);
            bytes.extend(more(code).into_iter().flatten().flatten());
        }
        bytes
    };
    let empty = lz4(b"", BlockMode::Independent);
    let (header, end_mark) = empty.split_at(empty.len() - 4);
    for (literals, matched, fewest) in [(8, 18, 5), (8, 19, 4), (8, 400, 3), (14, 18, 0), (14, 19, 3), (15, 18, 5)] {
        for last in 0..=5 {
            let block = [sequence(literals, Some(matched)), sequence(last, None)].concat();
            let frame = [header, &(block.len() as u32).to_le_bytes(), &block, end_mark].concat();
            let flaws = validate(&with_data(&batch(), 3, &frame), PRODUCE).flaws;
            let has = |rule: &str| flaws.iter().any(|flaw| flaw.rule == rule && flaw.text.contains("5 literal bytes"));
            let expected = (last < fewest, (fewest..5).contains(&last));
            assert_eq!((has("compression"), has("container")), expected, "{literals} {matched} {last}");
        }
    }
}

#[test]
fn names_seeded_mistakes_and_accepts_valid_batches() {
    let mut rng = Rng::with_seed(4);
    for _ in 0..200 * kafkascope_testing::thoroughness() {
        let (batch, codec) = (random(&mut rng), rng.u8(..5));
        let valid = with_data(&batch, codec, &compress(&batch, codec));
        let (carrier, length) = (if rng.bool() { PRODUCE } else { FETCH }, valid.len() as u32 - 12);
        assert_eq!(texts(&valid, carrier), [""; 0]);
        let mut values = Vec::new();
        Validator::new(None).validate(&valid, carrier, &mut |record| values.push(record.value.map(<[u8]>::to_vec)));
        assert!(values.iter().eq(batch.records.iter().map(|record| &record.value)));
        let right = crc32c::crc32c(&valid[21..]);
        for (at, value, cause) in [
            (17, crc32fast::hash(&valid[21..]), "it is a CRC-32 where format 2 needs CRC-32C"),
            (17, crc32c::crc32c(&valid[61..]), "it starts at Records instead of Attributes"),
            (17, crc32c::crc32c(&valid[21..61]), "it doesn't cover the records"),
            (17, right.swap_bytes(), "it is little-endian"),
            (17, !right, "inversion"),
            (17, 0, "it isn't filled in"),
            (8, length + 12, "it counts the offset and itself"),
            (8, length + 4, "it counts itself"),
            (8, length - 49, "it only counts the records"),
        ] {
            let mut wrong = valid.clone();
            wrong[at..at + 4].copy_from_slice(&value.to_be_bytes());
            has(&wrong, carrier, if at == 8 { "length" } else { "crc" }, at..at + 4, cause);
        }
        let other = (codec + rng.u8(1..5)) % 5;
        let actual = if codec == 0 { "aren't compressed" } else { Codec(codec).name() };
        has(&with_data(&batch, other, &compress(&batch, codec)), carrier, "codec", 21..23, actual);
        // A changed byte has no cause.
        let (mut damaged, at) = (valid.clone(), rng.usize(21..valid.len()));
        damaged[at] ^= rng.u8(1..);
        std::assert_matches!(&*texts(&damaged, carrier), [text] if !text.contains("because"));
        BatchInfo::repair_checksum(&mut damaged);
        assert!(validate(&damaged, carrier).flaws.iter().all(|flaw| flaw.bytes.end <= damaged.len()));
        assert_eq!(texts(&valid[..rng.usize(..valid.len())], FETCH), [""; 0]);
    }
}

#[test]
fn names_wrong_encodings_of_records() {
    let one = RecordBatch::new(0, 0, vec![Record::default()]);
    let cases: [(&[u8], _, _, _); 10] = [
        (b"\x08\0\0\0\x01\x04hi\0", "record", 61..62, "Length of record 0 is 08 where the zigzag varint for 8 is 10"),
        (b"\x09\0\0\0\x01k\x02hi\0", "record", 61..62, "all varints are unsigned"),
        (b"\0\0\0\x08\0\0\0\x01\x04hi\0", "record", 61..65, "their lengths are int32"),
        (b"\x1c\0\0\0\xff\xff\xff\xff\0\0\0\x02hi\0", "record", 65..69, "keys and values are int32"),
        (b"\x0e\0\0\0\x01\x04hi", "record", 69..69, "HeadersCount is missing"),
        (b"\x12\0\0\0\x01\x04hi\0", "record", 61..62, "their lengths count themselves"),
        (b"\x18\0\0\0\x01\x04hi\0", "record", 61..62, "Length of record 0 is 12, but its fields take 8 B"),
        (b"\0\0\0\x01\x10\0\0\0\x01\x04hi\0", "count", 61..65, "a second RecordsCount"),
        (b"\x14\0\0\0\x01\x04hi\x02\x01\x01", "header-key", 70..71, "can't be null"),
        (b"\x0c\0\0\0\x01\x01\0\x0c\0\0\x02\x01\x01\0", "count", 57..61, "RecordsCount is 1, but the batch has 2"),
    ];
    for (data, rule, bytes, text) in cases {
        has(&with_data(&one, 0, data), PRODUCE, rule, bytes, text);
    }
}

#[test]
fn names_forms_of_codecs_that_kafka_refuses() {
    let (batch, plain) = (batch(), compress(&batch(), 0));
    let mut zlib = flate2::write::ZlibEncoder::new(Vec::new(), flate2::Compression::fast());
    let mut snappy = snap::write::FrameEncoder::new(Vec::new());
    zlib.write_all(&plain).and(snappy.write_all(&plain)).unwrap();
    let (zlib, frame) = (zlib.finish().unwrap(), compress(&batch, 3));
    let (start, end) = plain.split_at(9);
    for (codec, data, rule, text) in [
        (1, zlib[2..zlib.len() - 4].to_vec(), "compression", "raw deflate"),
        (1, zlib, "compression", "zlib"),
        (2, snappy.into_inner().unwrap(), "compression", "framing format"),
        (3, lz4_flex::block::compress(&plain), "compression", "are a raw LZ4 block"),
        (3, lz4_flex::block::compress_prepend_size(&plain), "compression", "a size and"),
    ] {
        has(&with_data(&batch, codec, &data), PRODUCE, rule, 61..61 + data.len(), text);
    }
    let unclosed = with_data(&batch, 3, &frame[..frame.len() - 4]);
    has(&unclosed, PRODUCE, "compression", unclosed.len()..unclosed.len(), "expected the end mark");
    let frames = [start, end].map(|part| lz4(part, BlockMode::Independent));
    let second = 61 + frames[0].len();
    has(&with_data(&batch, 3, &frames.concat()), PRODUCE, "lz4-frames", second..second + 4, "several");
    let padded = with_data(&batch, 3, &[&frame[..], &[0; 5]].concat());
    has(&padded, PRODUCE, "container", padded.len() - 5..padded.len(), "Kafka ignores the last 5 bytes");
    has(&with_data(&batch, 3, &lz4(&plain, BlockMode::Linked)), PRODUCE, "lz4-flags", 65..66, "linked");
    let mut old = frame.clone();
    old[6] = twox_hash::XxHash32::oneshot(0, &frame[..6]).to_le_bytes()[1];
    has(&with_data(&batch, 3, &old), FETCH, "lz4-checksum", 67..68, "covers the magic number");
    has(&with_data(&batch, 7, &plain), FETCH, "codec", 21..23, "codec 7");
}

#[test]
fn checks_headers() {
    let changed = |change: fn(&mut RecordBatch)| {
        let mut batch = batch();
        change(&mut batch);
        batch.encode()
    };
    let (valid, size) = (batch().encode(), batch().encode().len());
    let transaction = Carrier::Produce { version: 9, is_transactional: true };
    for (records, carrier, rule, bytes) in [
        (Vec::new(), PRODUCE, "no-batch", 0..0),
        (valid.repeat(2), PRODUCE, "several-batches", size..size + 8),
        (valid.repeat(2), FETCH, "order", size..size + 8),
        (valid.clone(), OLD_PRODUCE, "format", 16..17),
        (valid.clone(), Carrier::Fetch(3), "format", 16..17),
        (valid.clone(), transaction, "not-transactional", 21..23),
        (valid[..50].to_vec(), PRODUCE, "length", 8..12),
        (RecordBatch::default().encode(), PRODUCE, "empty", 57..61),
        (changed(|it| it.base_offset = 5), PRODUCE, "base-offset", 0..8),
        (changed(|it| it.last_offset_delta = 2), PRODUCE, "last-offset-delta", 23..27),
        (changed(|it| it.last_offset_delta = 0), FETCH, "last-offset-delta", 23..27),
        (changed(|it| it.records[1].offset_delta = 0), PRODUCE, "offset-delta", 77..78),
        (changed(|it| it.records[1].offset_delta = 2), FETCH, "offset-delta", 77..78),
        (changed(|it| it.max_timestamp = 0), PRODUCE, "max-timestamp", 35..43),
        (changed(|it| it.max_timestamp = -1), FETCH, "max-timestamp", 35..43),
        (changed(|it| it.attributes = 0x8), PRODUCE, "timestamp-type", 21..23),
        (changed(|it| it.attributes = 0x10), transaction, "producer", 43..51),
        (changed(|it| it.producer_id = 0), PRODUCE, "producer", 53..57),
    ] {
        has(&records, carrier, rule, bytes, "");
    }
    let zstd = with_data(&batch(), 4, &compress(&batch(), 4));
    has(&zstd, Carrier::Produce { version: 6, is_transactional: false }, "zstd", 21..23, "v7");
    // What compaction leaves, and what Apache Kafka accepts and returns.
    for (records, carrier) in [
        (changed(|it| (it.last_offset_delta, it.records[1].offset_delta, it.max_timestamp) = (9, 7, 2000)), FETCH),
        (with_data(&RecordBatch { last_offset_delta: 9, ..RecordBatch::default() }, 3, &[]), FETCH),
        (changed(|it| it.max_timestamp = -1), PRODUCE),
        (zstd, Carrier::Fetch(4)),
    ] {
        assert_eq!(texts(&records, carrier), [""; 0]);
    }
}

#[test]
fn checks_markers() {
    let marker = |attributes, key: Option<&[u8]>, value: Option<&[u8]>| {
        let record = Record { key: key.map(Into::into), value: value.map(Into::into), ..Record::default() };
        RecordBatch { attributes, producer_id: 1, ..RecordBatch::new(0, 0, vec![record]) }.encode()
    };
    let (commit, epoch) = (Some(&[0, 0, 0, 1][..]), Some(&[0; 6][..]));
    assert_eq!(texts(&marker(0x30, commit, epoch), FETCH), [""; 0]);
    assert_eq!(texts(&marker(0x20, Some(&[0, 0, 0, 2]), None), FETCH), [""; 0]);
    has(&marker(0x30, commit, None), FETCH, "marker", 70..71, "value of its transaction marker is null");
    has(&marker(0x30, commit, Some(&[0; 2])), FETCH, "marker", 70..71, "has 2 B");
    has(&marker(0x30, None, epoch), FETCH, "marker", 65..66, "key of its control record is null");
    has(&marker(0x20, commit, epoch), FETCH, "marker", 21..23, "transactional");
    has(&marker(0x30, commit, epoch), Carrier::Produce { version: 9, is_transactional: true }, "control", 21..23, "");
}

#[test]
fn checks_legacy_messages() {
    let message =
        |offset, timestamp| LegacyMessage { offset, timestamp, value: Some(b"x".into()), ..Default::default() };
    let wrapper = LegacyMessage::gzip(6, &[message(0, Some(1)), message(1, Some(1))]);
    assert!(texts(&wrapper.encode(), OLD_PRODUCE).is_empty() && texts(&wrapper.encode(), Carrier::Fetch(2)).is_empty());
    let unnumbered = LegacyMessage::gzip(0, &[message(0, Some(1)), message(0, Some(1))]).encode();
    assert_eq!(texts(&unnumbered, OLD_PRODUCE), [""; 0]);
    let mut crc = message(0, None).encode();
    let other = crc32c::crc32c(&crc[16..]);
    crc[12..16].copy_from_slice(&other.to_be_bytes());
    for (records, carrier, text) in [
        (wrapper.encode(), PRODUCE, "need format 2"),
        (wrapper.encode(), Carrier::Fetch(1), "needs Fetch v2"),
        (unnumbered, FETCH, "must be above 0"),
        (crc, FETCH, "it is a CRC-32C where format 0 needs CRC-32"),
        (LegacyMessage::gzip(6, std::slice::from_ref(&wrapper)).encode(), OLD_PRODUCE, "can't nest"),
        (LegacyMessage::gzip(1, &[message(0, None), message(1, Some(1))]).encode(), OLD_PRODUCE, "Magic of inner"),
        (LegacyMessage::gzip(0, &[message(0, None), message(1, None)]).encode(), FETCH, "its last inner message"),
        (LegacyMessage::gzip(0, &[]).encode(), OLD_PRODUCE, "whole messages"),
    ] {
        std::assert_matches!(&*texts(&records, carrier), [it] if it.contains(text), "{:?}", texts(&records, carrier));
    }
}

#[test]
fn counts_the_records_beyond_the_limit_of_a_message() {
    let batch = RecordBatch::new(0, 0, vec![Record { value: Some(vec![0; 1 << 20]), ..Record::default() }]);
    let records = with_data(&batch, 4, &compress(&batch, 4));
    assert_eq!(validate(&records, PRODUCE).unread_records, 0, "a high ratio alone is no reason");
    let mut validator = Validator::new(Some(5 << 19));
    let fields = [(); 3].map(|()| validator.validate(&records, PRODUCE, &mut |_| {}));
    assert_eq!(fields.each_ref().map(|found| found.unread_records), [0, 0, 1]);
    assert!(fields.iter().all(|found| found.flaws.is_empty()));
}

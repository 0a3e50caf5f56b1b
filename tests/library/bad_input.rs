//! Damaged captures and other files: reading never panics, all undamaged messages are found, and the exit code is right
//! (2: can't be opened, 3: damaged or truncated).

use std::fs;

use kafkascope_formats::ndjson::NdjsonWriter;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_testing::encapsulation::{block, pcap_records};
use kafkascope_testing::json::Json;
use kafkascope_testing::{project_path, thoroughness};
use kafkascope_traffic::capture::{CaptureError, CaptureReader};
use kafkascope_traffic::conversation::{Message, MessageReader, MessageSink, Options};

/// The messages in a file, as JSON, and the error that ended reading.
struct Decoded {
    lines: Vec<String>,
    error: Option<CaptureError>,
}

fn decode(catalog: &Catalog, file: &[u8]) -> Decoded {
    struct Lines<'p> {
        writer: NdjsonWriter<'p>,
        lines: Vec<String>,
    }
    impl<'p> MessageSink<'p> for Lines<'p> {
        fn message(&mut self, message: &Message<'_, 'p>) {
            let mut line = Vec::new();
            self.writer.message(&mut line, message);
            self.lines.push(String::from_utf8(line).unwrap());
        }
    }
    let lines = Lines {
        writer: NdjsonWriter::new(DecodeOptions { show_secrets: true, ..DecodeOptions::new(catalog) }),
        lines: Vec::new(),
    };
    let mut session = MessageReader::new(catalog, Options::default(), lines);
    let mut error = None;
    match CaptureReader::new(file) {
        Err(unreadable) => error = Some(unreadable),
        Ok(mut reader) => loop {
            match reader.next() {
                Ok(Some(packet)) => session.packet(&packet),
                Ok(None) => break,
                Err(damage) => {
                    error = Some(damage);
                    break;
                }
            }
        },
    }
    session.finish();
    Decoded { lines: std::mem::take(&mut session.sink().lines), error }
}

impl Decoded {
    /// The exit code of the program for this file.
    fn code(&self) -> i32 {
        self.error.as_ref().map_or(0, |error| if error.is_unreadable() { 2 } else { 3 })
    }

    /// Parses all lines, which must be valid JSON without duplicate keys.
    fn parse(&self) -> Vec<Json> {
        self.lines.iter().map(|line| parse_message(line)).collect()
    }
}

/// Parses the JSON of a message.
fn parse_message(line: &str) -> Json {
    let json = Json::read(line.as_bytes()).unwrap_or_else(|error| panic!("{error}: {line}"));
    std::assert_matches!(json.at("type").text(), Some("request" | "response"), "{line}");
    json
}

/// A record of a pcap file.
#[derive(Clone)]
struct Record {
    seconds: u32,
    microseconds: u32,
    captured: u32,
    original: u32,
    data: Vec<u8>,
}

/// Reads the file header and the first records of one of the project's captures.
fn records(name: &str, count: usize) -> (Vec<u8>, Vec<Record>) {
    let (header, records) = pcap_records(&fs::read(project_path("captures").join(name)).unwrap());
    let parse = |record: Vec<u8>| {
        let number = |at: usize| u32::from_le_bytes(record[at..at + 4].try_into().unwrap());
        let data = record[16..].to_vec();
        Record { seconds: number(0), microseconds: number(4), captured: number(8), original: number(12), data }
    };
    (header, records.into_iter().take(count).map(parse).collect())
}

fn pcap(header: &[u8], records: &[Record]) -> Vec<u8> {
    let mut file = header.to_vec();
    for record in records {
        for number in [record.seconds, record.microseconds, record.captured, record.original] {
            file.extend(number.to_le_bytes());
        }
        file.extend(&record.data);
    }
    file
}

/// Creates the blocks of a pcapng file: section header, Ethernet interface, and an enhanced packet per record.
fn blocks(records: &[Record]) -> Vec<Vec<u8>> {
    let section = block(0x0a0d_0d0a, &[&0x1a2b_3c4d_u32.to_le_bytes()[..], &[1, 0, 0, 0], &[0xff; 8]].concat());
    let interface = block(1, &[1, 0, 0, 0, 0, 0, 4, 0]);
    let packet = |record: &Record| {
        let time = u64::from(record.seconds) * 1_000_000 + u64::from(record.microseconds);
        let (high, low) = ((time >> 32) as u32, time as u32);
        let mut body = Vec::new();
        for number in [0, high, low, record.captured, record.original] {
            body.extend(number.to_le_bytes());
        }
        body.extend(&record.data);
        block(6, &body)
    };
    [section, interface].into_iter().chain(records.iter().map(packet)).collect()
}

/// Runs `export` and returns the exit code, the number of output lines, and standard error.
fn run(file: &[u8]) -> (i32, usize, String) {
    let mut capture = tempfile::NamedTempFile::new().unwrap();
    std::io::Write::write_all(&mut capture, file).unwrap();
    let output = assert_cmd::cargo::cargo_bin_cmd!("kafkascope").arg("export").arg(capture.path()).output().unwrap();
    let lines = output.stdout.split(|byte| *byte == b'\n').count() - 1;
    (output.status.code().expect("killed by a signal"), lines, String::from_utf8(output.stderr).unwrap())
}

const SMALL: &str = "39-sarama-0.10.pcap";

#[test]
fn rejects_files_that_are_not_captures() {
    let gzip = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 3];
    let cases: [(&[u8], &str); 6] = [
        (b"", "empty"),
        (b"GET / HTTP/1.1\r\n\r\n", "text"),
        (&gzip, "gzip"),
        (b"CLIENT_RANDOM 00 11\n", "key log"),
        (b"\x7fELF\x02\x01\x01\0\0\0\0\0\0\0\0\0", "program"),
        (&[0; 64], "unknown format"),
    ];
    for (file, name) in cases {
        let (code, lines, errors) = run(file);
        assert_eq!((code, lines), (2, 0), "{name}: {errors}");
        assert!(errors.starts_with("kafkascope: "), "{errors}");
        if name != "gzip" {
            assert!(errors.contains(name), "{name}: {errors}");
        }
    }
}

/// Truncates a file at every byte and checks which messages are found. `ends` has the positions between records, with
/// the number of packets before each.
fn check_truncated(file: &[u8], header: usize, ends: &[(usize, u64)]) {
    let catalog = Catalog::builtin();
    let whole = decode(&catalog, file);
    assert!(whole.error.is_none() && whole.lines.len() > 8, "{}", whole.lines.len());
    // The last packet of each message.
    let needed: Vec<i64> =
        whole.parse().iter().map(|line| line.at("packets").elements().last().unwrap().int().unwrap()).collect();
    for length in 0..file.len() {
        let decoded = decode(&catalog, &file[..length]);
        let is_end = ends.iter().any(|(end, _)| *end == length);
        let expected = if length < header {
            2
        } else if is_end {
            0
        } else {
            3
        };
        assert_eq!(decoded.code(), expected, "truncated to {length} bytes: {:?}", decoded.error);
        let packets = ends.iter().rfind(|(end, _)| *end <= length).map_or(0, |(_, packets)| packets.cast_signed());
        let before = needed.iter().take_while(|needed| **needed <= packets).count();
        assert!(decoded.lines.len() >= before, "truncated to {length} bytes");
        assert_eq!(decoded.lines[..before], whole.lines[..before], "truncated to {length} bytes");
        for line in decoded.lines[before..].iter().map(|line| parse_message(line)) {
            assert!(line.at("gap").int().is_some(), "truncated to {length} bytes: {line:?}");
        }
    }
}

#[test]
fn pcap_truncated_at_every_byte() {
    let (header, records) = records(SMALL, 32);
    let ends: Vec<(usize, u64)> =
        (0..=records.len()).map(|count| (pcap(&header, &records[..count]).len(), count as u64)).collect();
    check_truncated(&pcap(&header, &records), 24, &ends);
}

#[test]
fn pcapng_truncated_at_every_byte() {
    let (_, records) = records(SMALL, 32);
    let blocks = blocks(&records);
    let ends: Vec<(usize, u64)> =
        (1..=blocks.len()).map(|count| (blocks[..count].concat().len(), count.saturating_sub(2) as u64)).collect();
    check_truncated(&blocks.concat(), ends[0].0, &ends);
}

#[test]
fn reports_truncated_captures() {
    let (header, records) = records(SMALL, 24);
    let file = pcap(&header, &records);
    let catalog = Catalog::builtin();
    for (length, code) in [(10, 2), (24, 0), (30, 3), (file.len() - 1, 3), (file.len(), 0)] {
        let decoded = decode(&catalog, &file[..length]);
        let (found, lines, errors) = run(&file[..length]);
        assert_eq!((found, lines), (code, decoded.lines.len()), "{errors}");
        assert_eq!(errors.contains("truncated"), code != 0, "{errors}");
    }
}

#[test]
fn original_length_below_captured_length() {
    let (header, mut records) = records(SMALL, 24);
    let catalog = Catalog::builtin();
    let whole = decode(&catalog, &pcap(&header, &records));
    for record in &mut records {
        record.original = 1;
    }
    let decoded = decode(&catalog, &pcap(&header, &records));
    assert!(decoded.error.is_none());
    assert_eq!(decoded.lines, whole.lines);
}

#[test]
fn empty_packets() {
    let (header, mut records) = records(SMALL, 24);
    let catalog = Catalog::builtin();
    let whole = decode(&catalog, &pcap(&header, &records));
    let mut empty = records[0].clone();
    (empty.captured, empty.data) = (0, Vec::new());
    // An empty packet at the start only changes packet numbers.
    records.insert(0, empty.clone());
    let decoded = decode(&catalog, &pcap(&header, &records));
    assert_eq!(decoded.code(), 0);
    assert_eq!(decoded.lines.len(), whole.lines.len());
    for (line, before) in decoded.parse().iter().zip(whole.parse()) {
        let numbers =
            |line: &Json| line.at("packets").elements().iter().map(|number| number.int().unwrap()).collect::<Vec<_>>();
        assert_eq!(numbers(line), numbers(&before).iter().map(|number| number + 1).collect::<Vec<_>>());
        assert_eq!(line.at("body"), before.at("body"));
    }
    // Only empty packets.
    let (code, lines, errors) = run(&pcap(&header, &vec![empty; 8]));
    assert_eq!((code, lines), (0, 0), "{errors}");
    assert!(errors.contains("no Kafka messages found"), "{errors}");
}

#[test]
fn skips_records_with_invalid_length() {
    let (header, records) = records(SMALL, 24);
    let catalog = Catalog::builtin();
    let before = decode(&catalog, &pcap(&header, &records[..16]));
    let without: Vec<_> = records[..16].iter().chain(&records[17..]).cloned().collect();
    let expected = decode(&catalog, &pcap(&header, &without));
    for length in [u32::MAX, 1 << 31, 1 << 30, 1 << 28] {
        let mut records = records.clone();
        records[16].captured = length;
        let file = pcap(&header, &records);
        let decoded = decode(&catalog, &file);
        assert_eq!(decoded.code(), 3, "{length}");
        assert_eq!(decoded.lines, before.lines, "{length}");
        let (code, lines, errors) = run(&file);
        // The program continues after the damaged record.
        assert_eq!((code, lines), (3, expected.lines.len()), "{errors}");
        assert!(errors.contains(&length.to_string()) || errors.contains("truncated"), "{errors}");
    }
}

#[test]
fn ignores_unknown_blocks() {
    let (_, records) = records(SMALL, 24);
    let catalog = Catalog::builtin();
    let blocks = blocks(&records);
    let whole = decode(&catalog, &blocks.concat());
    let mut with_others = Vec::new();
    for (number, packet) in blocks.iter().enumerate() {
        with_others.extend(packet);
        let kind = [0x0bac, 0xffff_ffff, 0x8000_0001, 0x0000_0063][number % 4];
        with_others.extend(block(kind, &vec![0xaa; number * 7]));
    }
    let decoded = decode(&catalog, &with_others);
    assert!(decoded.error.is_none(), "{:?}", decoded.error);
    assert_eq!(decoded.lines, whole.lines);
}

#[test]
fn detects_wrong_block_lengths() {
    let (_, records) = records(SMALL, 24);
    let catalog = Catalog::builtin();
    let blocks = blocks(&records);
    let before = decode(&catalog, &blocks[..18].concat());
    let right = u32::try_from(blocks[18].len()).unwrap();
    for wrong in [0, 4, 11, 12, 28, right - 1, right + 2, right + 4, right - 4, u32::MAX, u32::MAX - 3] {
        for (at, field) in [(4, "leading"), (blocks[18].len() - 4, "trailing")] {
            let mut blocks = blocks.clone();
            blocks[18][at..at + 4].copy_from_slice(&wrong.to_le_bytes());
            let decoded = decode(&catalog, &blocks.concat());
            assert_eq!(decoded.code(), 3, "{wrong} {field}");
            assert_eq!(decoded.lines, before.lines, "{wrong} {field}");
        }
    }
}

/// Changes a few random bytes.
fn corrupt(file: &[u8], seed: u64) -> Vec<u8> {
    let mut generator = fastrand::Rng::with_seed(seed);
    let mut corrupt = file.to_vec();
    for _ in 0..generator.usize(1..6) {
        let place = generator.usize(..corrupt.len());
        corrupt[place] = match generator.u8(..4) {
            0 => corrupt[place] ^ (1 << generator.u8(..8)),
            1 => 0,
            2 => 0xff,
            _ => generator.u8(..),
        };
    }
    corrupt
}

#[test]
fn corrupt_captures() {
    let catalog = Catalog::builtin();
    let names =
        [SMALL, "39-sarama-sasl-v0-scram.pcap", "39-java-0.9.0.1-gzip.pcap", "44-java-acks0.pcap", "44-any-sll2.pcap"];
    let mut messages = 0;
    for (number, name) in (0..).zip(names) {
        let (header, records) = records(name, 60);
        let file = pcap(&header, &records);
        for seed in 0..30 * u64::from(thoroughness()) {
            messages += decode(&catalog, &corrupt(&file, 1000 * number + seed)).parse().len();
        }
        let file = blocks(&records).concat();
        for seed in 0..15 * u64::from(thoroughness()) {
            messages += decode(&catalog, &corrupt(&file, 1000 * number + 500 + seed)).parse().len();
        }
    }
    // Most messages are still found.
    assert!(messages > 2_500, "{messages}");
}

#[test]
fn corrupt_payloads() {
    // Packet headers are unchanged, so that all changes affect messages.
    let catalog = Catalog::builtin();
    let mut faults = 0;
    for name in [SMALL, "44-java-acks0.pcap", "44-java-tokens.pcap"] {
        let (header, records) = records(name, 60);
        for seed in 0..30 * u64::from(thoroughness()) {
            let mut records = records.clone();
            let mut generator = fastrand::Rng::with_seed(seed);
            for _ in 0..4 {
                let number = generator.usize(..records.len());
                let data = &mut records[number].data;
                // Ethernet, IPv4 and TCP with timestamps.
                if data.len() > 66 {
                    let place = generator.usize(66..data.len());
                    data[place] =
                        if generator.bool() { generator.u8(..) } else { [0, 0x7f, 0x80, 0xff][generator.usize(..4)] };
                }
            }
            let lines = decode(&catalog, &pcap(&header, &records)).parse();
            faults += lines.iter().filter(|line| !line.at("faults").elements().is_empty()).count();
        }
    }
    assert!(faults > 15, "{faults}");
}

#[test]
fn text_output_of_corrupt_captures() {
    let (header, records) = records(SMALL, 60);
    let file = pcap(&header, &records);
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("corrupt.pcap");
    for seed in 0..4 * u64::from(thoroughness()) {
        fs::write(&path, corrupt(&file, 77_000 + seed)).unwrap();
        for arguments in [&["show"][..], &["show", "--verbose"], &["export", "--format", "tree"]] {
            let output = assert_cmd::cargo::cargo_bin_cmd!("kafkascope").args(arguments).arg(&path).output().unwrap();
            let errors = String::from_utf8(output.stderr).unwrap();
            std::assert_matches!(output.status.code(), Some(0 | 2 | 3), "{seed} {arguments:?}: {errors}");
            assert!(std::str::from_utf8(&output.stdout).is_ok());
        }
    }
}

//! TLS captures with key logs, also with missing packets or late secrets.

use std::collections::BTreeMap;
use std::io::Cursor;
use std::path::PathBuf;

use kafkascope_protocol::protocol::{Catalog, Side};
use kafkascope_testing::encapsulation::pcap_records;
use kafkascope_testing::{key_log, project_path, report};
use kafkascope_traffic::capture::{Captures, Reread};
use kafkascope_traffic::conversation::{Message, MessageReader, MessageSink, Options};
use kafkascope_traffic::stream::{KeyLog, TlsCounters};

/// A decrypted message.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Decoded {
    /// Client, whether it's a response, bytes.
    frame: (String, bool, Vec<u8>),
    /// Schema and other properties.
    properties: String,
    packets: Vec<u64>,
    /// Inferred, truncated or without its request.
    is_uncertain: bool,
}

#[derive(Default)]
struct Collector(Vec<Decoded>);

impl MessageSink<'_> for Collector {
    fn message(&mut self, message: &Message<'_, '_>) {
        let is_response = message.side() == Side::Response;
        let is_unmatched = is_response && message.request.is_none();
        let body = message.layout.body.map(|plan| (&plan.name, plan.version));
        self.0.push(Decoded {
            frame: (message.client.to_string(), is_response, message.frame.to_vec()),
            properties: format!("{:?} {body:?} {:?} {:?}", message.kind, message.client_id(), message.tls),
            packets: message.packets.to_vec(),
            is_uncertain: message.inferred || message.missing > 0 || is_unmatched,
        });
    }
}

/// Decodes a capture. Returns sorted messages, counters, and the number of errors while reading.
fn decode(catalog: &Catalog, capture: &[u8], log: &[u8]) -> (Vec<Decoded>, TlsCounters, u32) {
    let mut captures = Captures::new();
    captures.add_stream("-", Cursor::new(capture.to_vec()), Reread::No).unwrap();
    let mut keys = KeyLog::default();
    keys.add(log);
    let mut reader = MessageReader::new(catalog, Options::default(), Collector::default());
    reader.use_keys(keys);
    if captures.may_have_secrets() {
        reader.expect_keys();
    }
    let mut damage = 0;
    loop {
        match captures.next() {
            Ok(Some(packet)) => reader.packet(&packet),
            Ok(None) => break,
            Err(_) => damage += 1,
        }
    }
    for secrets in captures.last_secrets() {
        reader.learn(secrets);
    }
    reader.finish();
    let counters = reader.tls();
    let mut found = std::mem::take(&mut reader.sink().0);
    found.sort();
    (found, counters, damage)
}

/// Finds all TLS captures in pcap format. Returns path, contents, and key log.
fn captures() -> Vec<(PathBuf, Vec<u8>, Vec<u8>)> {
    let mut found = Vec::new();
    for file in std::fs::read_dir(project_path("captures")).unwrap() {
        let path = file.unwrap().path();
        if path.extension().is_some_and(|extension| extension == "pcap")
            && let Some(log) = key_log(&path)
        {
            let (pcap, log) = (std::fs::read(&path).unwrap(), std::fs::read(log).unwrap());
            found.push((path, pcap, log));
        }
    }
    found.sort();
    std::assert_matches!(found[..], [_, ..]);
    found
}

/// Removes single packets. Remaining messages must not change, and few others may get lost.
#[test]
fn tolerates_missing_packets() {
    let catalog = Catalog::builtin();
    let mut problems = Vec::new();
    for (path, pcap, log) in captures() {
        let name = path.file_name().unwrap().to_str().unwrap().to_owned();
        let (expected, ..) = decode(&catalog, &pcap, &log);
        let mut sent: BTreeMap<_, usize> = BTreeMap::new();
        let mut frames: BTreeMap<_, usize> = BTreeMap::new();
        for message in &expected {
            *sent.entry((message.frame.clone(), message.properties.clone())).or_default() += 1;
            *frames.entry(message.frame.clone()).or_default() += 1;
        }
        let (header, packets) = pcap_records(&pcap);
        let mut undecrypted = 0;
        for lost in 0..packets.len() {
            let kept = packets.iter().enumerate().filter(|(number, _)| *number != lost).map(|(_, packet)| &packet[..]);
            let remaining = [&header[..]].into_iter().chain(kept).collect::<Vec<_>>().concat();
            let (found, counters, damage) = decode(&catalog, &remaining, &log);
            if counters.wrong_secrets + counters.partly_decrypted > 0 || damage > 0 {
                problems.push(format!("{name} without packet {}: {counters:?}", lost + 1));
            }
            let mut missing = sent.clone();
            // Responses may be reported without their request: then only the frame is equal.
            let mut missing_frames = frames.clone();
            for message in &found {
                if let Some(count) = missing_frames.get_mut(&message.frame) {
                    *count = count.saturating_sub(1);
                }
                let key = (message.frame.clone(), message.properties.clone());
                match missing.get_mut(&key).filter(|count| **count > 0) {
                    Some(count) => *count -= 1,
                    None if message.is_uncertain => {}
                    None => problems.push(format!("{name} without packet {}: {}", lost + 1, message.properties)),
                }
            }
            let has_incomplete_handshake = counters.incomplete_handshakes + counters.without_handshake > 0;
            undecrypted += usize::from(has_incomplete_handshake);
            let missing_frames: usize = missing_frames.values().sum();
            let in_packet = expected.iter().filter(|message| message.packets.contains(&(lost as u64 + 1))).count();
            if !has_incomplete_handshake && missing_frames > in_packet.max(1) + 2 {
                problems.push(format!("{name} without packet {}: {missing_frames} messages are missing", lost + 1));
            }
        }
        // Only the hello messages are required. In one capture, each of them has three packets.
        let connections: std::collections::BTreeSet<_> = expected.iter().map(|message| &message.frame.0).collect();
        if undecrypted > 6 * connections.len() {
            problems.push(format!("{name}: {undecrypted} packets are required for decryption"));
        }
    }
    report(&problems);
}

#[test]
fn ignores_invalid_lines_in_key_logs() {
    let catalog = Catalog::builtin();
    let path = project_path("captures/44-sarama-tls12-aes256gcm-rsa.pcap");
    let (pcap, log) = (std::fs::read(&path).unwrap(), std::fs::read(key_log(&path).unwrap()).unwrap());
    let (expected, ..) = decode(&catalog, &pcap, &log);
    let noise =
        [&b"CLIENT_RANDOM 00 11\n# a comment\n\nhello\nCLIENT_RANDOM\n"[..], &log, b"\nCLIENT_RANDOM zz zz\n"].concat();
    let (found, counters, _) = decode(&catalog, &pcap, &noise);
    assert_eq!(found, expected);
    assert_eq!(counters.invalid_lines, 4);
    assert_eq!(counters.decrypted, 4);
}

/// eCapture writes such lines, and no secrets of the handshake, if it doesn't recognize the cipher.
#[test]
fn decrypts_with_secrets_of_64_bytes() {
    let catalog = Catalog::builtin();
    for (path, pcap, log) in captures() {
        let (expected, ..) = decode(&catalog, &pcap, &log);
        for padding in ["0", "a"] {
            let pad = |line: &str| match line.split_whitespace().collect::<Vec<_>>()[..] {
                [label, _, secret] if label.ends_with("_0") => line.to_owned() + &padding.repeat(128 - secret.len()),
                _ => line.to_owned(),
            };
            let lines = str::from_utf8(&log).unwrap().lines().filter(|line| !line.contains("HANDSHAKE"));
            let padded = lines.map(pad).collect::<Vec<_>>().join("\n");
            assert!(decode(&catalog, &pcap, padded.as_bytes()).0 == expected, "{} {padding}", path.display());
        }
    }
}

/// Splits a little-endian pcapng file into blocks with their types.
fn blocks(bytes: &[u8]) -> Vec<(u32, Vec<u8>)> {
    let (mut blocks, mut rest) = (Vec::new(), bytes);
    while rest.len() >= 12 {
        let word = |at: usize| u32::from_le_bytes(rest[at..at + 4].try_into().unwrap());
        let (block, after) = rest.split_at(word(4) as usize);
        blocks.push((word(0), block.to_vec()));
        rest = after;
    }
    blocks
}

fn decode_blocks(catalog: &Catalog, blocks: &[(u32, Vec<u8>)]) -> (Vec<Decoded>, TlsCounters, u32) {
    decode(catalog, &blocks.iter().flat_map(|(_, block)| block.clone()).collect::<Vec<u8>>(), &[])
}

/// Connections wait for secrets, so Decryption Secrets Blocks can be anywhere in the file.
#[test]
fn decryption_secrets_can_be_anywhere() {
    const SECRETS: u32 = 10;
    const PACKET: u32 = 6;
    let catalog = Catalog::builtin();
    let bytes = std::fs::read(project_path("captures/44-aiokafka-tls13-ng-secrets.pcapng")).unwrap();
    let (secrets, rest): (Vec<_>, Vec<_>) = blocks(&bytes).into_iter().partition(|(kind, _)| *kind == SECRETS);
    std::assert_matches!(secrets[..], [_, ..]);
    let first = rest.iter().position(|(kind, _)| *kind == PACKET).unwrap();
    let at = |place: usize, more: &[(u32, Vec<u8>)]| {
        let (before, after) = rest.split_at(place);
        decode_blocks(&catalog, &[before, &secrets, more, after].concat())
    };
    let (expected, counters, damage) = at(first, &[]);
    assert!(!expected.is_empty() && counters.decrypted > 0 && damage == 0);
    // Before a packet with an unknown interface.
    let mut broken = rest[first].1.clone();
    broken[8..12].copy_from_slice(&9_u32.to_le_bytes());
    let (found, _, damage) = at(first, &[(PACKET, broken)]);
    assert!(found == expected && damage == 1, "{} of {}, {damage}", found.len(), expected.len());
    // After the first connection's hello messages.
    let (found, _, _) = at(first + 8, &[]);
    assert!(found.len() == expected.len(), "{} of {}", found.len(), expected.len());
    // At the end of the file, for closed connections.
    let (found, _, _) = at(rest.len(), &[]);
    assert!(found == expected, "{} of {}", found.len(), expected.len());
    // At the end of the file, for open connections.
    let open: Vec<_> = rest[..first + 20].to_vec();
    let (early, _, _) = decode_blocks(&catalog, &[&rest[..first], &secrets, &rest[first..first + 20]].concat());
    let (late, _, _) = decode_blocks(&catalog, &[&open[..], &secrets].concat());
    assert!(!early.is_empty() && late == early, "{} of {}", late.len(), early.len());
}

/// Its start, its packets and its key log.
type Parts = (Vec<u8>, Vec<Vec<u8>>, Vec<u8>);

fn captures_of_1_3() -> Vec<Parts> {
    let of_1_3 = captures().into_iter().filter(|(path, ..)| path.to_string_lossy().contains("tls13"));
    let mut all: Vec<Parts> = Vec::new();
    for (_, pcap, log) in of_1_3 {
        let (header, packets) = pcap_records(&pcap);
        all.push((header, packets, log));
    }
    let blocks = blocks(&std::fs::read(project_path("captures/44-aiokafka-tls13-ng-secrets.pcapng")).unwrap());
    let of = |kinds: &[u32]| -> Vec<Vec<u8>> {
        blocks.iter().filter(|(kind, _)| kinds.contains(kind)).map(|(_, block)| block.clone()).collect()
    };
    let log =
        of(&[10]).iter().flat_map(|block| block[16..block.len() - 4].to_vec()).filter(|byte| *byte != 0).collect();
    all.push((of(&[0x0a0d_0d0a, 1]).concat(), of(&[6]), log));
    all
}

/// TLS records span several packets, so many of these cuts fall inside a record.
#[test]
fn tls_1_3_can_start_at_any_packet() {
    let (catalog, all) = (Catalog::builtin(), captures_of_1_3());
    let mut problems = Vec::new();
    let wrong_log = format!("CLIENT_TRAFFIC_SECRET_0 {} {}", "01".repeat(32), "5a".repeat(48));
    for (number, (header, packets, log)) in all.iter().enumerate() {
        let from = |start: usize| [&header[..], &packets[start..].concat()].concat();
        let (mut whole, ..) = decode(&catalog, &from(0), log);
        whole.sort_by_key(|message| message.packets.clone());
        for start in 1..packets.len() {
            let (found, ..) = decode(&catalog, &from(start), log);
            let mut ends = BTreeMap::new();
            for message in &whole {
                // It is completely there if the previous one of its stream ends in the capture.
                let previous = ends.insert((&message.frame.0, message.frame.1), *message.packets.last().unwrap());
                let is_there = previous.is_some_and(|end| end > start as u64);
                let is_same = |it: &&Decoded| it.frame == message.frame;
                match found.iter().find(is_same) {
                    Some(it) if it.is_uncertain || it.properties == message.properties => {}
                    None if !is_there => {}
                    other => {
                        problems.push(format!("capture {number} from {start}: {other:?} for {}", message.properties));
                    }
                }
            }
            let invented =
                found.iter().filter(|it| !it.is_uncertain && !whole.iter().any(|known| known.frame == it.frame));
            problems.extend(invented.map(|it| format!("capture {number} from {start}: invented {}", it.properties)));
        }
        let (wrong, counters, _) = decode(&catalog, &from(packets.len() / 2), wrong_log.as_bytes());
        assert!(wrong.is_empty() && counters.undecrypted() > 0, "capture {number}: {counters:?}");
    }
    report(&problems);
}

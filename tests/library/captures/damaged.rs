//! Captures with missing packets: all messages are correct, and truncated ones are correct up to the gap.

use std::collections::BTreeMap;
use std::fs::File;

use kafkascope_testing::compare::{Extent, difference};
use kafkascope_testing::json::Json;
use kafkascope_testing::{export, is_header_only, port, project_path, read, report};
use kafkascope_traffic::capture::CaptureReader;

/// Client port, direction and correlation id, which are unique in these captures.
type Key = (i64, String, Option<i64>);

fn by_key(messages: &[Json]) -> BTreeMap<Key, &Json> {
    let key = |message: &Json| {
        let side = message.at("type").text().unwrap().to_owned();
        (port(message.at("client")), side, message.at("correlationId").int())
    };
    let all: BTreeMap<Key, &Json> = messages.iter().map(|message| (key(message), message)).collect();
    assert_eq!(all.len(), messages.len(), "duplicate key");
    all
}

/// Compares the messages of a damaged capture with the undamaged one.
fn compare_with_base(messages: &[Json], base: &BTreeMap<Key, &Json>, problems: &mut Vec<String>) {
    for (key, message) in by_key(messages) {
        let Some(original) = base.get(&key) else {
            problems.push(format!("{key:?}: not in the original capture"));
            continue;
        };
        let is_truncated = *message.at("gap") != Json::Null;
        let extent = if is_truncated { Extent::Prefix } else { Extent::Complete };
        if !is_truncated && !message.at("faults").elements().is_empty() {
            problems.push(format!("{key:?}: unexpected faults: {:?}", message.at("faults")));
        }
        if is_header_only(message) {
            continue;
        }
        for part in ["header", "body"] {
            if let Some(difference) = difference(original.at(part), message.at(part), extent) {
                problems.push(format!("{key:?}: {part}{difference}"));
            }
        }
        if let Some(other) =
            ["api", "apiVersion", "size"].iter().find(|member| original.at(member) != message.at(member))
        {
            problems.push(format!("{key:?}: different {other}: {:?}", message.at(other)));
        }
    }
}

/// A missing range of a stream: source and destination port, start and end.
pub(super) struct Lost {
    pub(super) ports: (i64, i64),
    pub(super) start: i64,
    pub(super) end: i64,
}

impl Lost {
    pub(super) fn all() -> Vec<Self> {
        let damage = Json::read(&read(&project_path("tests/data/capture-files/44-java-txn-lost.damage.json"))).unwrap();
        let lost = |range: &Json| {
            let number = |name: &str| range.at(name).int().unwrap();
            let start = number("stream_offset");
            Self { ports: (number("src_port"), number("dst_port")), start, end: start + number("len") }
        };
        damage.at("lost").elements().iter().map(lost).collect()
    }
}

#[test]
fn lost_segments() {
    let (messages, base) =
        (export(&project_path("captures/44-java-txn-lost.pcap")), export(&project_path("captures/44-java-txn.pcap")));
    let base = by_key(&base);
    let mut problems = Vec::new();
    compare_with_base(&messages, &base, &mut problems);
    report(&problems);

    // The lost ranges determine which messages are found, inferred, or only have a header.
    let lost = Lost::all();
    let found = by_key(&messages);
    let range_of = |key: &Key| {
        let number = |name: &str| base[key].at(name).int().unwrap();
        (number("streamOffset"), number("streamOffset") + number("size"))
    };
    let in_stream =
        |key: &Key, lost: &Lost| if key.1 == "request" { lost.ports.0 == key.0 } else { lost.ports.1 == key.0 };
    let is_lost = |key: &Key| {
        let (start, end) = range_of(key);
        lost.iter().any(|lost| in_stream(key, lost) && lost.start < end && start < lost.end)
    };
    for key in base.keys() {
        // Every lost segment is a complete message, so there are no truncated messages.
        assert_eq!(found.contains_key(key), !is_lost(key), "{key:?}");
        let Some(message) = found.get(key) else { continue };
        assert_eq!(*message.at("gap"), Json::Null);
        let follows_gap = lost.iter().any(|lost| in_stream(key, lost) && lost.end == range_of(key).0);
        let request = (key.0, "request".to_owned(), key.2);
        let has_lost_request = key.1 == "response" && is_lost(&request);
        assert_eq!(*message.at("request") == Json::Null, key.1 == "request" || has_lost_request, "{key:?}");
        assert!(has_lost_request || !is_header_only(message), "{key:?}");
        let is_inferred = follows_gap || (has_lost_request && !is_header_only(message));
        assert_eq!(*message.at("guessed") != Json::Null, is_inferred, "{key:?}");
    }
    assert_eq!((base.len(), found.len()), (162, 162 - lost.len()));
}

#[test]
fn capture_without_start() {
    let (messages, base) =
        (export(&project_path("captures/44-java-txn-nosyn.pcap")), export(&project_path("captures/44-java-txn.pcap")));
    let mut problems = Vec::new();
    compare_with_base(&messages, &by_key(&base), &mut problems);
    report(&problems);
    // Counted independently: 101 complete frames, of which the first one in each stream without SYN is inferred; 50
    // exchanges.
    let count = |is: fn(&Json) -> bool| messages.iter().filter(|message| is(message)).count();
    assert_eq!(messages.len(), 101);
    assert_eq!(count(|message| *message.at("guessed") != Json::Null), 6);
    assert_eq!(count(|message| *message.at("gap") != Json::Null), 0);
    assert_eq!(count(|message| *message.at("request") != Json::Null), 50);
}

/// Packets contain a single message in this capture, so a message has the gaps of its packets.
#[test]
fn snap_length_causes_gaps() {
    let path = project_path("captures/44-snaplen96-java.pcap");
    let mut reader = CaptureReader::new(File::open(&path).unwrap()).unwrap();
    let mut missing_bytes = vec![0];
    while let Some(packet) = reader.next().unwrap() {
        missing_bytes.push(packet.original_length - packet.data.len() as u32);
    }
    let (mut truncated, mut of_several_packets) = (0, 0);
    for message in export(&path) {
        let packets = message.at("packets").elements();
        let missing_in_packet = |packet: &Json| missing_bytes[usize::try_from(packet.int().unwrap()).unwrap()];
        let missing: u32 = packets.iter().map(missing_in_packet).sum();
        assert_eq!(message.at("gap").int().unwrap_or(0), i64::from(missing), "{message:?}");
        truncated += u32::from(missing > 0);
        of_several_packets += u32::from(missing > 0 && packets.len() > 1);
    }
    assert_eq!((truncated, of_several_packets), (42, 1));
}

//! Clocks that jump, run backwards or are far off: messages don't change, and no latency is negative.

use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

use jiff::Timestamp;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_testing::encapsulation::{ip_packets, pcapng_of_nanoseconds};
use kafkascope_testing::json::Json;
use kafkascope_testing::{port, project_path, read, report};
use kafkascope_traffic::conversation::Options;
use tempfile::TempDir;

use super::variants::{by_position, compare};
use crate::decoded::decode;

const SECOND: i128 = 1_000_000_000;
const HOUR: i128 = 3600 * SECOND;

/// Packets with timestamps in nanoseconds.
fn packets() -> Vec<(i128, Vec<u8>)> {
    let packets = ip_packets(&read(&project_path("captures/44-java-none.pcap")));
    let nanoseconds = |time: [u8; 8]| {
        let (words, _) = time.as_chunks::<4>();
        let [seconds, micros] = [words[0], words[1]].map(|word| i128::from(u32::from_le_bytes(word)));
        seconds * SECOND + micros * 1000
    };
    packets.into_iter().map(|(time, ip)| (nanoseconds(time), ip)).collect()
}

/// Creates a capture whose timestamps count from `start`, a Unix time in seconds.
fn capture(start: i64, packets: &[(i128, Vec<u8>)]) -> Vec<u8> {
    let ticks = |time: i128| u64::try_from(time - i128::from(start) * SECOND).unwrap();
    pcapng_of_nanoseconds(start, packets.iter().map(|(time, ip)| (ticks(*time), &ip[..])))
}

/// Variants of the timestamps: name, start of the clock, timestamps.
fn clocks(packets: &[(i128, Vec<u8>)]) -> Vec<(&'static str, i64, Vec<i128>)> {
    let count = packets.len();
    let times: Vec<i128> = packets.iter().map(|(time, _)| *time).collect();
    let step = |from: usize, by: i128| (0..count).map(|at| times[at] + if at < from { 0 } else { by }).collect();
    let moved = |to: i128| times.iter().map(|time| time - times[0] + to).collect();
    vec![
        ("backwards", 0, times.iter().rev().copied().collect()),
        ("all equal", 0, vec![times[0]; count]),
        ("three hours back", 0, step(count / 2, -3 * HOUR)),
        ("three hours forward", 0, step(count / 2, 3 * HOUR)),
        ("alternating", 0, (0..count).map(|at| times[at] + (at % 3) as i128 * HOUR).collect()),
        ("1970", 0, moved(0)),
        ("before 1970", -86_400 * 366, moved(-86_400 * 366 * SECOND)),
        ("2106", 0, moved((i128::from(u32::MAX) - 1) * SECOND)),
        ("to the end of 2262", i64::from(u32::MAX), moved(i128::from(i64::MAX) - times[count - 1] + times[0])),
        ("beyond 2262", i64::from(u32::MAX), moved(i128::from(i64::MAX) - 1000)),
        ("far beyond", i64::MAX / 4, moved(i128::from(i64::MAX / 4) * SECOND)),
        ("far before", i64::MIN / 4, moved(i128::from(i64::MIN / 4) * SECOND)),
    ]
}

/// Limits a time to the supported range.
fn clamped(time: i128) -> i128 {
    time.clamp(i64::MIN.into(), i64::MAX.into())
}

/// Converts milliseconds to microseconds.
fn microseconds(milliseconds: &Json) -> i128 {
    match milliseconds {
        Json::Int(number) => i128::from(*number) * 1000,
        Json::Float(number) => (number * 1000.0).round() as i128,
        other => panic!("{other:?}"),
    }
}

/// Checks times and latencies of messages against their packets. Only a message without a latency may have another time.
/// Returns the number of unknown latencies.
fn compare_times(name: &str, messages: &[Json], times: &[i128]) -> usize {
    let time_of = |message: &Json| {
        let packets = message.at("packets").elements().iter();
        packets.map(|packet| clamped(times[usize::try_from(packet.int().unwrap()).unwrap() - 1])).max().unwrap()
    };
    let by_index: BTreeMap<i64, i128> =
        messages.iter().map(|message| (message.at("index").int().unwrap(), time_of(message))).collect();
    let mut unknown = 0;
    let measured: BTreeSet<i64> = messages
        .iter()
        .filter(|message| *message.at("latencyMs") != Json::Null)
        .flat_map(|message| [message.at("index").int().unwrap(), message.at("request").int().unwrap()])
        .collect();
    for message in messages {
        let time = time_of(message);
        let text: Timestamp = message.at("time").text().unwrap().parse().unwrap();
        let is_timed = measured.contains(&message.at("index").int().unwrap());
        assert!(text.as_nanosecond() == time || !is_timed && ESTIMATED.contains(&name), "{name}");
        match message.at("request").int() {
            Some(request) if is_timed => {
                let latency = (time - by_index[&request]).min(i64::MAX.into()) / 1000;
                // Limited by the precision of a JSON number.
                let found = microseconds(message.at("latencyMs"));
                assert!(latency >= 0 && (found - latency).abs() <= 1, "{name}: {found}, not {latency}");
            }
            request => unknown += usize::from(request.is_some()),
        }
    }
    unknown
}

/// The clocks in which packets are out of line with their neighbors on both sides.
const ESTIMATED: [&str; 2] = ["backwards", "alternating"];

#[test]
fn messages_dont_depend_on_the_clock() {
    let catalog = Catalog::builtin();
    let packets = packets();
    let base = decode(&catalog, vec![capture(0, &packets)], Options::default(), &[]);
    let base = by_position(&base.messages);
    assert!(base.len() > 40);
    let folder = TempDir::new().unwrap();
    for (name, start, times) in clocks(&packets) {
        let retimed: Vec<_> = times.iter().zip(&packets).map(|(time, (_, ip))| (*time, ip.clone())).collect();
        let file = capture(start, &retimed);
        let decoded = decode(&catalog, vec![file.clone()], Options::default(), &[]);
        assert!(by_position(&decoded.messages) == base, "{name}");
        let unknown = compare_times(name, &decoded.messages, &times);
        let goes_back = times.windows(2).any(|pair| clamped(pair[1]) < clamped(pair[0]));
        assert!(goes_back || unknown == 0, "{name}: {unknown}");
        assert!(name != "backwards" || unknown > 20, "{unknown}");

        // Text output has no minus sign either, and names the cause.
        let path = folder.path().join("clock.pcapng");
        std::fs::write(&path, file).unwrap();
        let run = |arguments: &[&str]| {
            let output =
                Command::new(assert_cmd::cargo::cargo_bin!("kafkascope")).args(arguments).arg(&path).output().unwrap();
            assert!(output.status.success(), "{name}: {output:?}");
            (String::from_utf8(output.stdout).unwrap(), String::from_utf8(output.stderr).unwrap())
        };
        let (list, notes) = run(&["list"]);
        let mut latencies = list.lines().filter_map(|line| line.split_once(" ← ")).map(|(_, rest)| rest.split("  "));
        assert!(latencies.all(|mut cells| cells.all(|cell| !cell.trim_start().starts_with('-'))), "{list}");
        assert_eq!(notes.contains("timestamp") || notes.contains("clock"), goes_back, "{name}: {notes}");
        for text in [list, run(&["show", "--time-zone", "Asia/Kolkata"]).0, run(&["show", "--time-zone", "-11:30"]).0] {
            // No negative i64 interpreted as u64.
            assert!(!text.contains("1844674"), "{name}: {text}");
        }
    }
}

/// Removes the names of topic ids. They are learned from responses, which can come after all requests here.
fn without_topic_names(value: &Json) -> Json {
    match value {
        Json::Object(members) => {
            let kept = members.iter().filter(|(key, _)| key != "_topicId");
            Json::Object(kept.map(|(key, value)| (key.clone(), without_topic_names(value))).collect())
        }
        Json::Array(elements) => Json::Array(elements.iter().map(without_topic_names).collect()),
        value => value.clone(),
    }
}

#[test]
fn merges_captures_with_different_clocks() {
    let catalog = Catalog::builtin();
    let packets = packets();
    let base = decode(&catalog, vec![capture(0, &packets)], Options::default(), &[]).messages;
    let brokers: Vec<i64> = base.iter().map(|message| port(message.at("broker"))).collect();
    let is_sent_by_broker = |ip: &[u8]| brokers.contains(&u16::from_be_bytes([ip[20], ip[21]]).into());
    let (to_client, to_broker): (Vec<_>, Vec<_>) = packets.iter().cloned().partition(|(_, ip)| is_sent_by_broker(ip));
    assert!(to_client.len() > 30 && to_broker.len() > 30);
    for (name, by) in [
        ("the same clock", 0),
        ("20 us later", 20_000),
        ("20 us earlier", -20_000),
        ("half a second earlier", -SECOND / 2),
        ("three hours later", 3 * HOUR),
        ("three hours earlier", -3 * HOUR),
    ] {
        let later: Vec<_> = to_client.iter().map(|(time, ip)| (time + by, ip.clone())).collect();
        for swapped in [false, true] {
            let mut files = vec![capture(0, &later), capture(0, &to_broker)];
            if swapped {
                files.reverse();
            }
            let decoded = decode(&catalog, files, Options::default(), &[]);
            let mut problems = Vec::new();
            let [found, expected] = [&decoded.messages, &base].map(|messages| {
                let messages: Vec<_> = messages.iter().map(without_topic_names).collect();
                by_position(&messages)
            });
            if by < -3 * SECOND {
                // The reader doesn't wait that long for requests, so responses are inferred or only have a header.
                assert!(found.keys().eq(expected.keys()), "{name}");
                let is_marked =
                    |message: &Json| *message.at("guessed") != Json::Null || *message.at("body") == Json::Null;
                let differs = found.iter().filter(|(place, message)| expected[place] != **message);
                let unmarked: Vec<_> = differs.filter(|(_, message)| !is_marked(message)).collect();
                assert!(unmarked.is_empty(), "{name}: {unmarked:?}");
                continue;
            }
            compare(name, &found, &expected, &mut problems);
            report(&problems);
            // Packets are merged by time, and in the order of the files for equal times.
            let mut merged = [&later[..], &to_broker[..]];
            if swapped {
                merged.reverse();
            }
            let mut times: Vec<i128> = merged.concat().iter().map(|(time, _)| *time).collect();
            times.sort_unstable();
            let unknown = compare_times(name, &decoded.messages, &times);
            assert!(by.abs() <= 20_000 || unknown > 20, "{name}: {unknown}");
            assert!(!(0..=20_000).contains(&by) || unknown == 0, "{name}: {unknown}");
        }
    }
}

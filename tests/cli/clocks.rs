//! A clock that TCP contradicts gives no duration and no finding. The reference is the capture with its true times.

use std::collections::{BTreeMap, BTreeSet};

use kafkascope_testing::encapsulation::{ip_packets, pcap, pcapng_of_nanoseconds};
use kafkascope_testing::{project_path, read};
use serde_json::Value;
use tempfile::NamedTempFile;

use crate::kafkascope;

const MILLISECOND: i64 = 1_000_000;

/// A time in nanoseconds, and an IPv4 packet.
type Packet = (i64, Vec<u8>);

fn packets_of(name: &str) -> Vec<Packet> {
    let timed = |(time, ip): ([u8; 8], Vec<u8>)| {
        let [seconds, micros] = [0, 1].map(|word| i64::from(u32::from_le_bytes(time.as_chunks().0[word])));
        ((seconds * 1_000_000 + micros) * 1000, ip)
    };
    ip_packets(&read(&project_path("captures").join(name))).into_iter().map(timed).collect()
}

fn is_from_broker(ip: &[u8]) -> bool {
    ip[20..22] == 9092_u16.to_be_bytes()
}

fn has_data(ip: &[u8]) -> bool {
    ip.len() > 20 + usize::from(ip[32] >> 4) * 4
}

/// A capture, and what the program says about it.
struct Said {
    file: NamedTempFile,
    /// The latency of each response. The key is its client and its correlation id.
    latencies: BTreeMap<String, Value>,
    notes: String,
    findings: BTreeSet<String>,
}

impl Said {
    fn of(packets: &[Packet]) -> Self {
        Self::of_file(&pcapng_of_nanoseconds(0, packets.iter().map(|(time, ip)| (time.cast_unsigned(), &ip[..]))))
    }

    fn of_file(capture: &[u8]) -> Self {
        let file = NamedTempFile::new().unwrap();
        std::fs::write(&file, capture).unwrap();
        let run = |arguments: &[&str]| kafkascope(arguments).arg(file.path()).output().unwrap();
        let export = run(&["export", "-f", "type=response"]);
        let responses = serde_json::Deserializer::from_slice(&export.stdout).into_iter::<Value>().map(Result::unwrap);
        let latency = |it: Value| (format!("{} {}", it["client"], it["correlationId"]), it["latencyMs"].clone());
        let findings: Vec<Value> = serde_json::from_slice(&run(&["check", "--format", "json"]).stdout).unwrap();
        Self {
            latencies: responses.map(latency).collect(),
            notes: String::from_utf8(export.stderr.clone()).unwrap(),
            findings: findings.iter().map(|finding| finding["name"].to_string()).collect(),
            file,
        }
    }

    fn text(&self, arguments: &[&str]) -> String {
        String::from_utf8(kafkascope(arguments).arg(self.file.path()).output().unwrap().stdout).unwrap()
    }

    /// Asserts that it claims nothing else than the truth. Returns the number of latencies that it doesn't know.
    fn unknown_beside(&self, truth: &Self, case: &str) -> usize {
        assert!(self.findings.is_subset(&truth.findings), "{case}: {:?}", self.findings);
        assert!(self.latencies.keys().eq(truth.latencies.keys()), "{case}");
        let differing = self.latencies.iter().filter(|(key, latency)| truth.latencies[*key] != **latency);
        differing.inspect(|(key, latency)| assert!(latency.is_null(), "{case}: {key} took {latency}")).count()
    }

    fn closers(&self) -> Vec<String> {
        let rows: Vec<Value> =
            serde_json::from_str(&self.text(&["stats", "--by", "connection", "--format", "json"])).unwrap();
        let closers: BTreeSet<_> = rows.iter().map(|row| format!("{} {}", row["client"], row["closed_by"])).collect();
        closers.into_iter().collect()
    }
}

#[test]
fn one_wrong_timestamp_costs_only_the_latencies_near_it() {
    let packets = packets_of("44-java-none.pcap");
    let truth = Said::of(&packets);
    assert!(!truth.notes.contains("unknown"), "{}", truth.notes);
    let mut random = fastrand::Rng::with_seed(1);
    let carriers: Vec<usize> = (4..packets.len() - 8).filter(|at| has_data(&packets[*at].1)).collect();
    for milliseconds in [3_600_000, 40_000, -40_000, -3_600_000].repeat(3) {
        let (at, mut changed) = (carriers[random.usize(..carriers.len())], packets.clone());
        changed[at].0 += milliseconds * MILLISECOND;
        let (said, case) = (Said::of(&changed), format!("packet {at} by {milliseconds} ms"));
        assert!((1..=3).contains(&said.unknown_beside(&truth, &case)), "{case}");
        assert!(said.notes.contains("1 packet with a timestamp that TCP contradicts"), "{case}: {}", said.notes);
        assert!(!said.notes.contains("out of time order"), "{case}: {}", said.notes);
    }
}

#[test]
fn directions_with_different_clocks_give_no_latency() {
    let packets = packets_of("44-kafkajs-gzip.pcap");
    let truth = Said::of(&packets);
    assert!(truth.closers().iter().all(|closer| closer.ends_with("\"client\"")), "{:?}", truth.closers());
    for (milliseconds, is_sorted) in [(37_000, false), (-37_000, false), (50, false), (300, true), (-300, true)] {
        let shifted =
            |(time, ip): &Packet| (time + i64::from(is_from_broker(ip)) * milliseconds * MILLISECOND, ip.clone());
        let mut changed: Vec<_> = packets.iter().map(shifted).collect();
        if is_sorted {
            changed.sort_by_key(|(time, _)| *time);
        }
        let (said, case) = (Said::of(&changed), format!("{milliseconds} ms, sorted: {is_sorted}"));
        assert_eq!(said.unknown_beside(&truth, &case), truth.latencies.len(), "{case}");
        assert!(said.notes.contains("the clocks of the two directions differ"), "{case}: {}", said.notes);
        assert_eq!(said.closers(), truth.closers(), "{case}");
        let slice = kafkascope(&["slice", "-o", "-"]).arg(said.file.path()).output().unwrap().stdout;
        assert_eq!(Said::of_file(&slice).latencies, said.latencies, "the slice of {case}");
    }
}

#[test]
fn a_difference_within_a_millisecond_is_no_contradiction() {
    let mut packets = packets_of("44-kafkajs-gzip.pcap");
    packets.iter_mut().filter(|(_, ip)| is_from_broker(ip)).for_each(|(time, _)| *time += 900_000);
    let said = Said::of(&packets);
    assert!(said.latencies.values().all(Value::is_number) && !said.notes.contains("unknown"), "{}", said.notes);
}

#[test]
fn nanoseconds_in_a_file_for_microseconds_give_no_latency() {
    let packets = packets_of("44-kafkajs-gzip.pcap");
    let stamp =
        |time: i64| [time / 1_000_000_000, time % 1_000_000_000].map(|word| u32::try_from(word).unwrap().to_le_bytes());
    let unmarked = packets.iter().map(|(time, ip)| (stamp(*time).concat().try_into().unwrap(), ip.clone()));
    let (said, truth) = (Said::of_file(&pcap(101, unmarked)), Said::of(&packets));
    assert_eq!(said.unknown_beside(&truth, ""), truth.latencies.len());
    assert!(said.notes.contains(&format!("{} packets with an invalid timestamp", packets.len())), "{}", said.notes);
    let times = ["export", "--format", "csv", "--fields", "time"];
    assert_eq!(said.text(&times), truth.text(&times));
}

#[test]
fn a_clock_that_is_set_back_gives_no_negative_duration() {
    let packets = packets_of("44-java-none.pcap");
    let mut random = fastrand::Rng::with_seed(1);
    for _ in 0..6 {
        let (at, mut changed) = (random.usize(1..packets.len()), packets.clone());
        changed[at..].iter_mut().for_each(|(time, _)| *time -= 60_000 * MILLISECOND);
        let said = Said::of(&changed);
        assert!(said.latencies.values().all(|latency| latency.as_f64().is_none_or(|it| it >= 0.0)), "{at}");
        assert!(!said.text(&["list", "--fold"]).contains(" for -"), "{at}");
        let deltas = said.text(&["list", "--time", "delta"]);
        assert!(deltas.lines().all(|line| !line.split_whitespace().nth(1).unwrap().starts_with('-')), "{at}");
        for table in ["connection", "rebalance", "api"] {
            assert!(!said.text(&["stats", "--by", table, "--format", "json"]).contains("_ms\":-"), "{table} at {at}");
        }
        assert!(!said.text(&["describe", "--format", "json"]).contains("duration_ms\":-"), "{at}");
    }
}

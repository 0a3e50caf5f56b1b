//! A lost or cut packet makes a figure vaguer, but never different. The whole capture is the oracle.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::net::{Ipv4Addr, SocketAddrV4};

use kafkascope_testing::encapsulation::pcap_records;
use kafkascope_testing::{capture_path, random_trials, read, report, seeded, thoroughness};
use serde_json::Value;
use tempfile::TempDir;

use crate::{elements, json_lines, output_for, piped, stdout};

/// Offsets may be 2 s old, so a loss in the last seconds of a capture can change a lag.
const LAST_SECONDS: u32 = 3;
/// Two messages, such as the markers of two partitions, may show one event this far apart.
const MARGIN_MS: f64 = 50.0;
/// Words that say less than the truth, and what they may stand for.
const VAGUE_WORDS: [(&str, &[&str]); 2] =
    [("member gone", &["member left", "member timed out"]), ("unconfirmed", &["committed", "aborted", "open"])];

/// A table of `stats`: the keys that identify a row, and those of its figures.
struct Table {
    by: &'static str,
    subject: &'static [&'static str],
    figures: &'static [&'static str],
}

const GROUP_TABLES: &[Table] = &[
    Table { by: "group", subject: &["group"], figures: &["lag", "rebalances", "rebalance_max_ms"] },
    Table { by: "group,topic,partition", subject: &["group", "topic", "partition"], figures: &["lag"] },
    Table { by: "rebalance", subject: &["group", "generation"], figures: &["duration_ms", "members", "cause"] },
    Table { by: "member", subject: &["group", "member"], figures: &["state"] },
];
const TRANSACTION_TABLES: &[Table] =
    &[Table { by: "transaction", subject: &["transaction", "time"], figures: &["duration_ms", "outcome", "ended_by"] }];

#[derive(Debug, Clone, PartialEq)]
enum Figure {
    Unknown,
    Word(String),
    Range(f64, f64),
}

impl Figure {
    fn of(row: &Value, key: &str) -> Self {
        let Some(number) = row[key].as_f64() else {
            return row[key].as_str().map_or(Self::Unknown, |word| Self::Word(word.to_owned()));
        };
        let is_partial = key == "lag" && row["partitions_without_lag"].as_u64() > Some(0);
        match row[format!("{key}_bound")].as_str() {
            Some("at most") => Self::Range(f64::NEG_INFINITY, number),
            Some(_) => Self::Range(number, f64::INFINITY),
            None if is_partial || row["start_captured"] == false => Self::Range(number, f64::INFINITY),
            None => Self::Range(number, number),
        }
    }

    fn agrees_with(&self, truth: &Self, margin: f64) -> bool {
        match (self, truth) {
            (Self::Range(low, high), Self::Range(true_low, true_high)) => {
                *low <= true_high + margin && *true_low <= high + margin
            }
            (Self::Word(word), Self::Word(truth)) => {
                word == truth || VAGUE_WORDS.iter().any(|(vague, all)| vague == word && all.contains(&truth.as_str()))
            }
            _ => true,
        }
    }
}

/// The table, the row and the key of a figure.
type Name = (&'static str, Vec<String>, &'static str);

/// What the reports say about a capture.
struct Said {
    figures: BTreeMap<Name, Figure>,
    warnings: BTreeSet<String>,
}

impl Said {
    fn about(capture: &[u8], tables: &[Table]) -> Self {
        let folder = TempDir::new().unwrap();
        let path = folder.path().join("capture.pcap");
        fs::write(&path, capture).unwrap();
        let run = |command: &[&str]| -> Value {
            let output = stdout(&[command, &["-q", "--format", "json", path.to_str().unwrap()]].concat());
            serde_json::from_str(&output).unwrap()
        };
        let mut figures = BTreeMap::new();
        for table in tables {
            for row in elements(&run(&["stats", "--by", table.by])) {
                let subject: Vec<String> = table.subject.iter().map(|key| row[*key].to_string()).collect();
                let named = |key: &&'static str| ((table.by, subject.clone(), *key), Figure::of(row, key));
                figures.extend(table.figures.iter().map(named));
            }
        }
        let findings = run(&["check"]);
        let warnings = elements(&findings).filter(|finding| finding["severity"] != "note");
        Self { figures, warnings: warnings.map(|finding| finding["name"].to_string()).collect() }
    }

    fn contradictions(&self, whole: &Self) -> Vec<String> {
        let mut found = Vec::from_iter(self.warnings.difference(&whole.warnings).cloned());
        for (name @ (.., key), figure) in &self.figures {
            let margin = if key.ends_with("_ms") { MARGIN_MS } else { 0.0 };
            if let Some(truth) = whole.figures.get(name)
                && !figure.agrees_with(truth, margin)
            {
                found.push(format!("{name:?} is {figure:?} instead of {truth:?}"));
            }
        }
        found
    }

    /// The names of the figures of the whole capture that are vaguer or missing.
    fn blurred<'w>(&self, whole: &'w Self) -> Vec<&'w Name> {
        let is_blurred = |(name, truth): &(&Name, &Figure)| self.figures.get(*name) != Some(*truth);
        whole.figures.iter().filter(is_blurred).map(|(name, _)| name).collect()
    }
}

/// The sender and the receiver of a packet.
type Direction = (SocketAddrV4, SocketAddrV4);

/// A record of a pcap file with Ethernet, IPv4 and TCP.
struct Packet {
    record: Vec<u8>,
    second: u32,
    direction: Direction,
    sequence: u32,
    has_data: bool,
}

impl Packet {
    fn new(record: &[u8]) -> Self {
        let headers = etherparse::LaxSlicedPacket::from_ethernet(&record[16..]).unwrap();
        let (Some(etherparse::LaxNetSlice::Ipv4(ip)), Some(etherparse::TransportSlice::Tcp(tcp))) =
            (headers.net, headers.transport)
        else {
            panic!("the recording has only TCP over IPv4");
        };
        let end = |address: [u8; 4], port| SocketAddrV4::new(Ipv4Addr::from(address), port);
        Self {
            second: u32::from_le_bytes(record[..4].try_into().unwrap()),
            direction: (
                end(ip.header().source(), tcp.source_port()),
                end(ip.header().destination(), tcp.destination_port()),
            ),
            sequence: tcp.sequence_number(),
            has_data: !tcp.payload().is_empty(),
            record: record.to_vec(),
        }
    }

    fn cut_to(&self, length: usize) -> Vec<u8> {
        let mut record = self.record[..self.record.len().min(16 + length)].to_vec();
        let captured = record.len() as u32 - 16;
        record[8..12].copy_from_slice(&captured.to_le_bytes());
        record
    }
}

#[derive(Debug)]
enum Damage {
    /// The packets at these positions are lost.
    Lost(BTreeSet<usize>),
    SnapLength(usize),
    OneWay(Direction),
}

struct Recording {
    header: Vec<u8>,
    packets: Vec<Packet>,
}

impl Recording {
    fn read(name: &str) -> Self {
        let (header, records) = pcap_records(&read(&capture_path(name)));
        Self { header, packets: records.iter().map(|record| Packet::new(record)).collect() }
    }

    /// The positions of the packets with data whose loss leaves a hole between the sequence numbers of their direction.
    fn traceable(&self) -> Vec<usize> {
        let last: BTreeMap<Direction, u32> = self.packets.iter().map(|it| (it.direction, it.sequence)).collect();
        let end = self.packets.last().unwrap().second - LAST_SECONDS;
        let mut begun = BTreeSet::new();
        let mut is_traceable = |packet: &Packet| {
            let is_first = begun.insert(packet.direction);
            !is_first && packet.has_data && packet.second < end && last[&packet.direction] != packet.sequence
        };
        (0..self.packets.len()).filter(|at| is_traceable(&self.packets[*at])).collect()
    }

    /// Each kind in turn. What a connection says last is seldom repeated, so a single lost packet is such a one.
    fn damages(&self) -> Vec<Damage> {
        let (traceable, mut random) = (self.traceable(), seeded());
        let mut damages = Vec::new();
        for _ in 0..thoroughness() {
            let mut draw = || random.usize(..traceable.len());
            let [single, burst, one_way] = [draw(), draw(), draw()];
            let direction = self.packets[traceable[single]].direction;
            let last = traceable.iter().copied().rfind(|at| self.packets[*at].direction == direction);
            damages.extend([
                Damage::Lost(last.into_iter().collect()),
                Damage::Lost(traceable.iter().copied().skip(burst).take(random.usize(2..=40)).collect()),
                Damage::Lost(traceable.iter().copied().filter(|_| random.u8(..100) == 0).collect()),
                Damage::OneWay(self.packets[traceable[one_way]].direction),
                Damage::SnapLength(random.usize(96..400)),
            ]);
        }
        damages
    }

    fn with(&self, damage: &Damage) -> Vec<u8> {
        let mut capture = self.header.clone();
        for (position, packet) in self.packets.iter().enumerate() {
            match damage {
                Damage::Lost(positions) if positions.contains(&position) => {}
                Damage::OneWay(direction) if packet.direction == *direction => {}
                Damage::SnapLength(length) => capture.extend(packet.cut_to(*length)),
                _ => capture.extend(&packet.record),
            }
        }
        capture
    }
}

fn assert_vaguer_but_not_different(name: &str, tables: &[Table]) {
    let recording = Recording::read(name);
    let whole = Said::about(&read(&capture_path(name)), tables);
    let (mut problems, mut blurred) = (Vec::new(), 0);
    for damage in recording.damages() {
        let part = Said::about(&recording.with(&damage), tables);
        problems.extend(part.contradictions(&whole).iter().map(|problem| format!("{damage:?}: {problem}")));
        blurred += part.blurred(&whole).len();
    }
    report(&problems);
    assert_ne!(blurred, 0, "the damage has changed nothing");
}

#[test]
fn figures_of_classic_groups_only_get_vaguer() {
    assert_vaguer_but_not_different("lab-classic", GROUP_TABLES);
}

#[test]
fn figures_of_groups_with_epochs_only_get_vaguer() {
    assert_vaguer_but_not_different("lab-epochs", GROUP_TABLES);
}

#[test]
fn figures_of_transactions_only_get_vaguer() {
    assert_vaguer_but_not_different("lab-writers", TRANSACTION_TABLES);
}

#[test]
fn a_loss_on_the_connection_of_one_group_leaves_the_other_groups_exact() {
    let recording = Recording::read("lab-classic");
    let whole = Said::about(&read(&capture_path("lab-classic")), GROUP_TABLES);
    for group in random_trials(["eager-rdkafka", "cooperative-java", "static-classic", "move-classic"], 2) {
        let filter = format!("Heartbeat response group={group}");
        let heartbeat = json_lines(output_for(&["export", "-f", &filter], "lab-classic")).pop().unwrap();
        let [broker, client] = ["broker", "client"].map(|key| heartbeat[key].as_str().unwrap().parse().unwrap());

        let part = Said::about(&recording.with(&Damage::OneWay((broker, client))), GROUP_TABLES);
        report(&part.contradictions(&whole));
        let blurred: BTreeSet<&str> = part.blurred(&whole).iter().map(|(_, row, _)| row[0].trim_matches('"')).collect();
        assert_eq!(blurred, BTreeSet::from([group]));
    }
}

/// KafkaJS gives its producer and its consumer one client id. The producer sends 30 records in one request.
#[test]
fn a_lost_write_of_a_client_that_otherwise_only_reads_is_not_none() {
    let recording = Recording::read("44-kafkajs-gzip");
    let exchanges = json_lines(output_for(&["export", "-f", "Produce"], "44-kafkajs-gzip"));
    let [request, response] = [0, 1].map(|at| exchanges[at]["packets"][0].as_u64().unwrap() as usize - 1);
    for lost in [vec![request], vec![request, response]] {
        let capture = recording.with(&Damage::Lost(lost.into_iter().collect()));
        let description: Value =
            serde_json::from_slice(&piped(&["describe", "-q", "--format", "json", "-"], capture)).unwrap();
        let topic = &description["flows"]["topics"][0];
        assert_eq!(topic["consumers"][0]["totals"]["fetched"]["offsets"], 30);
        assert_ne!(topic["totals"]["written"]["is_exact"], true, "{topic}");
    }
}

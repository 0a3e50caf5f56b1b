//! How a capture was taken changes no fact, and less evidence gives fewer claims.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::{LazyLock, OnceLock};

use kafkascope_models::model::Fate;
use kafkascope_models::scene::Connectivity;
use kafkascope_models::scene::Description;
use kafkascope_protocol::dissect::Decoders;
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_testing::{capture_path, listed_captures, read, report};

use super::{Link, Scenario, analyze_files};
use crate::{Severity, Thresholds};

/// What an analysis says about a capture.
#[derive(Debug, PartialEq)]
struct Said {
    /// The names of warnings and errors.
    warnings: BTreeSet<String>,
    /// The numbers of acknowledged, duplicated, lost and skipped records.
    records: [u64; 4],
    /// Three percentiles for each broker.
    delays: Vec<[Option<i64>; 3]>,
}

fn said(files: Vec<Vec<u8>>) -> Said {
    analyze_files(files, &Decoders::default(), None, |analysis| {
        let findings = crate::check(analysis, &Thresholds::default()).findings;
        let warnings = findings.iter().filter(|it| it.severity > Severity::Note).map(|it| it.info.name.to_owned());
        let description = Description::new(&Connectivity::new(analysis.models()));
        let accounts = || description.partitions.values();
        let writers = || accounts().flat_map(|it| &it.writers);
        let records = [
            writers().map(|it| it.stream.fates.get(Fate::Acknowledged)).sum(),
            writers().map(|it| it.duplicates).sum(),
            accounts().filter_map(|it| it.lost).sum(),
            accounts().flat_map(|it| &it.readers).filter_map(|it| it.skipped).sum(),
        ];
        let delays = analysis.models().nodes.servers().map(|(_, server)| &server.delays().other);
        let delays = delays.map(|delays| [50, 95, 100].map(|percent| delays.percentile(percent)));
        Said { warnings: warnings.collect(), records, delays: delays.collect() }
    })
}

/// A little-endian pcap file.
struct Pcap<'b> {
    header: &'b [u8],
    packets: Vec<&'b [u8]>,
}

fn word(bytes: &[u8]) -> u32 {
    u32::from_le_bytes(bytes[..4].try_into().unwrap())
}

impl<'b> Pcap<'b> {
    fn new(bytes: &'b [u8]) -> Self {
        let (header, mut rest) = bytes.split_at(24);
        let packets = std::iter::from_fn(|| rest.split_off(..16 + word(rest.get(8..12)?) as usize)).collect();
        Self { header, packets }
    }

    /// With a number of copies of the packet at each position.
    fn with(&self, mut copies: impl FnMut(usize) -> usize) -> Vec<u8> {
        let mut file = self.header.to_vec();
        self.packets.iter().enumerate().for_each(|(at, packet)| file.extend(packet.repeat(copies(at))));
        file
    }
}

/// A recorded cause or incident.
struct Recording {
    path: PathBuf,
    bytes: Vec<u8>,
    /// What is said about the unchanged capture. The first test that needs it finds it out for all.
    said: OnceLock<Said>,
}

static RECORDINGS: LazyLock<Vec<Recording>> = LazyLock::new(|| {
    let rows = ["Provoked problems", "First finding"].map(listed_captures);
    let paths = rows.iter().flatten().map(|row| capture_path(&row[0]));
    let all = paths.map(|path| Recording { bytes: read(&path), path, said: OnceLock::new() });
    let is_pcap = |it: &Recording| matches!(word(&it.bytes), 0xa1b2_c3d4 | 0xa1b2_3c4d);
    all.filter(is_pcap).collect()
});

/// Compares each recording with a changed copy of it.
fn compare(
    holds: impl Fn(&Path, &Said, &Said) -> bool,
    change: impl Fn(&Pcap<'_>, &mut fastrand::Rng) -> Vec<Vec<u8>>,
) {
    assert!(RECORDINGS.len() > 40, "{}", RECORDINGS.len());
    let mut wrong = Vec::new();
    for Recording { path, bytes, said: whole } in RECORDINGS.iter() {
        let whole = whole.get_or_init(|| said(vec![bytes.clone()]));
        let changed = said(change(&Pcap::new(bytes), &mut fastrand::Rng::with_seed(0)));
        if !holds(path, whole, &changed) {
            wrong.push(format!("{}: {changed:?} instead of {whole:?}", path.display()));
        }
    }
    report(&wrong);
}

fn is_the_same(_: &Path, whole: &Said, changed: &Said) -> bool {
    whole.warnings == changed.warnings && whole.records == changed.records
}

/// The warnings that a part of a capture may have although the whole doesn't: the capture, the finding, and why it is
/// true of that part.
const NEW_WARNINGS: &[(&str, &str, &str)] = &[(
    "sasl-to-plain-java-broker.pcap.gz",
    "sasl-failure",
    "without the start of the connection, the refused handshake may be a second one at a listener with SASL",
)];

fn claims_no_more(capture: &Path, whole: &Said, part: &Said) -> bool {
    let is_permitted =
        |warning: &String| NEW_WARNINGS.iter().any(|(file, name, _)| capture.ends_with(file) && name == warning);
    part.warnings.difference(&whole.warnings).all(is_permitted)
        && part.records.iter().zip(whole.records).all(|(part, whole)| *part <= whole)
}

#[test]
fn a_late_start_adds_no_claim() {
    compare(claims_no_more, |pcap, random| {
        let start = pcap.packets.len() * random.usize(20..50) / 100;
        vec![pcap.with(|at| (at >= start).into())]
    });
}

#[test]
fn dropped_packets_add_no_claim() {
    compare(claims_no_more, |pcap, random| vec![pcap.with(|_| (random.u8(..50) > 0).into())]);
}

#[test]
fn a_missing_middle_adds_no_claim() {
    compare(claims_no_more, |pcap, _| vec![pcap.with(|at| (at * 3 / pcap.packets.len() != 1).into())]);
}

/// The broker has answered within 1 ms.
#[test]
fn a_response_in_a_gap_is_not_missing() {
    let bytes = read(&capture_path("advertised-unreachable-java-client.pcap.gz"));
    let part = Pcap::new(&bytes).with(|at| (!(12..=21).contains(&(at + 1))).into());
    assert!(!said(vec![part]).warnings.contains("unanswered-requests"));
}

#[test]
fn mirrored_packets_change_nothing() {
    compare(is_the_same, |pcap, _| vec![pcap.with(|_| 2)]);
}

/// Five minutes ahead or behind. The timestamps of records stay as they are.
#[test]
fn another_clock_changes_nothing() {
    let is_the_same_with_delays = |_: &Path, whole: &Said, changed: &Said| whole == changed;
    for shift in [300, -300] {
        compare(is_the_same_with_delays, |pcap, _| {
            let mut file = pcap.header.to_vec();
            for packet in &pcap.packets {
                file.extend(word(packet).wrapping_add_signed(shift).to_le_bytes());
                file.extend(&packet[4..]);
            }
            vec![file]
        });
    }
}

#[test]
fn rotation_changes_nothing() {
    compare(is_the_same, |pcap, random| {
        let size = pcap.packets.len() * random.usize(34..50) / 100 + 1;
        (0..3).rev().map(|file| pcap.with(|at| (at / size == file).into())).collect()
    });
}

/// Its file ends with a request under way, before the other one or long after it.
#[test]
fn a_neighbour_changes_nothing() {
    for milliseconds in [1000..3000, 600_000..900_000] {
        compare(is_the_same, |pcap, random| {
            let (mut other, link) = (Scenario::new(), Link("neighbour", 1, 251));
            other.time = u64::from(word(pcap.packets[0])) * 1_000_000;
            other.exchange(link, ApiKey::LIST_OFFSETS, 5, &[], &[]);
            other.wait(random.u64(milliseconds.clone()));
            other.request(link, ApiKey::LIST_OFFSETS, 5, &[]);
            vec![pcap.with(|_| 1), other.capture]
        });
    }
}

/// The request is in the first file, and its connection has no packet in the second one.
#[test]
fn a_request_waits_until_the_end_of_the_files_that_continue_its_own() {
    for (pause, port, is_continued) in [(3000, 2, true), (100, 3, true), (3000, 3, false)] {
        let mut scenario = Scenario::new();
        scenario.request(Link("shop", 1, 1), ApiKey::METADATA, 7, &[]);
        scenario.exchange(Link("report", 2, 1), ApiKey::METADATA, 7, &[], &[]);
        let first = scenario.capture.clone();
        scenario.capture.truncate(24);
        for wait in [pause, 10_000] {
            scenario.wait(wait);
            scenario.exchange(Link("report", port, 1), ApiKey::METADATA, 7, &[], &[]);
        }
        assert_eq!(
            said(vec![first, scenario.capture]).warnings.contains("unanswered-requests"),
            is_continued,
            "{pause} {port}"
        );
    }
}

#[test]
fn a_lost_exchange_of_another_client_hides_no_unanswered_request() {
    let mut scenario = Scenario::new();
    scenario.request(Link("shop", 1, 1), ApiKey::METADATA, 7, &[]);
    for round in 0..20 {
        scenario.missed_if(round == 1, |it| it.exchange(Link("report", 2, 2), ApiKey::LIST_OFFSETS, 5, &[], &[]));
        scenario.wait(3000);
    }
    assert!(said(vec![scenario.capture]).warnings.contains("unanswered-requests"));
}

#[test]
fn legs_are_paired_if_the_file_of_the_second_begins_later() {
    let mut scenario = Scenario::new();
    let mut files = vec![std::mem::take(&mut scenario.capture); 2];
    let legs = [(200, Link("shop", 1, 50)), (50, Link("shop", 2, 1))];
    for id in 0..40 {
        for (leg, side) in [(0, Side::Request), (1, Side::Request), (1, Side::Response), (0, Side::Response)] {
            // Heartbeat v0.
            let request = [0, 0, 0, 21, 0, 12, 0, 0, 0, 0, 0, id, 0, 1, b'c', 0, 1, b'g', 0, 0, 0, 1, 0, 1, b'm'];
            let response = [0, 0, 0, 6, 0, 0, 0, id, 0, 0];
            scenario.host = legs[leg].0;
            scenario.wait(1);
            scenario.segment(legs[leg].1, side, 0x18, if side == Side::Request { &request } else { &response });
            files[leg].extend(scenario.capture.drain(..).filter(|_| leg == 0 || id >= 20));
        }
        scenario.wait(3000);
    }
    assert_eq!(analyze_files(files, &Decoders::default(), None, |it| it.models().coverage.selected.forwarded), 40);
}

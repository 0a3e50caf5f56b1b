//! The whole as the oracle: `all-hosts` has a rolling restart as all hosts saw it, and what one host's share of the packets
//! says must agree with that.
//!
//! A figure from one host is null, equals the figure from all, or is a part of it. Only counts of what the capture has,
//! and totals that aren't marked as exact, may be parts. Rates aren't compared, because each is over its own period.

use std::collections::BTreeMap;
use std::fs;
use std::sync::LazyLock;

use kafkascope_testing::{capture_path, read, report};
use serde_json::Value;
use tempfile::TempDir;

use crate::{elements, stdout};

/// Hosts by the last byte of their addresses in 10.83.0.0/24.
const CONTROLLER: u8 = 9;
const BROKERS: [u8; 3] = [11, 12, 13];
const PRODUCER: u8 = 50;
const CONSUMERS: [u8; 2] = [61, 62];

/// Counts of messages or records in the capture. A host has its share of them.
const COUNTS: [&str; 8] = ["sent", "acknowledged", "resent", "fetched", "committed", "records", "bytes", "commits"];
/// Claims about the fate of records. A host can't have another one than the whole.
const VERDICTS: [&str; 9] = [
    "failed",
    "lost",
    "duplicates",
    "possible_duplicates",
    "reordered",
    "deleted_unread",
    "fetched_again",
    "skipped",
    "lag",
];

/// The JSON of `describe` and of `check --all`.
struct View {
    described: Value,
    findings: Value,
}

static WHOLE: LazyLock<View> = LazyLock::new(|| View::of(&read(&capture_path("all-hosts"))));
static HOSTS: LazyLock<BTreeMap<u8, View>> = LazyLock::new(|| {
    let capture = read(&capture_path("all-hosts"));
    let hosts = [CONTROLLER, PRODUCER].into_iter().chain(BROKERS).chain(CONSUMERS);
    hosts.map(|host| (host, View::of(&packets_of(host, &capture)))).collect()
});
static TRUTH: LazyLock<Value> =
    LazyLock::new(|| serde_json::from_slice(&read(&capture_path("all-hosts.truth.json"))).unwrap());

impl View {
    fn of(capture: &[u8]) -> Self {
        let folder = TempDir::new().unwrap();
        let path = folder.path().join("view.pcap");
        fs::write(&path, capture).unwrap();
        let run = |command: &[&str]| {
            let output = stdout(&[command, &["-q", "--format", "json", path.to_str().unwrap()]].concat());
            serde_json::from_str(&output).unwrap()
        };
        Self { described: run(&["describe"]), findings: run(&["check", "--all"]) }
    }

    /// The partitions of `orders`, by number.
    fn partitions(&self) -> BTreeMap<String, &Value> {
        let partitions = elements(&self.described["partitions"]).filter(|partition| partition["topic"] == "orders");
        partitions.map(|partition| (partition["partition"].to_string(), partition)).collect()
    }

    fn client(&self, host: u8) -> Option<&Value> {
        elements(&self.described["clients"]).find(|client| client["host"] == address(host))
    }

    fn flow(&self) -> Option<&Value> {
        elements(&self.described["flows"]["topics"]).find(|topic| topic["topic"] == "orders")
    }
}

fn address(host: u8) -> String {
    format!("10.83.0.{host}")
}

/// What a host would have captured, from a little-endian pcap file with Ethernet and IPv4.
pub(crate) fn packets_of(host: u8, capture: &[u8]) -> Vec<u8> {
    let (header, mut rest) = capture.split_at(24);
    let mut view = header.to_vec();
    while !rest.is_empty() {
        let length = u32::from_le_bytes(rest[8..12].try_into().unwrap()) as usize;
        let (record, after) = rest.split_at(16 + length);
        let source_and_destination = &record[16 + 14 + 12..][..8];
        if source_and_destination.chunks(4).any(|ip| ip == [10, 83, 0, host]) {
            view.extend(record);
        }
        rest = after;
    }
    view
}

/// The figures of a part that contradict those of the whole.
fn contradictions(subject: &str, part: &Value, whole: &Value) -> Vec<String> {
    let exceeds = |key: &&str| part[*key].as_u64() > whole[*key].as_u64();
    let differs = |key: &&str| match part[format!("{key}_bound")].as_str() {
        Some("at least") => exceeds(key),
        Some(_) => part[*key].as_u64() < whole[*key].as_u64(),
        None => !part[*key].is_null() && part[*key] != whole[*key],
    };
    let wrong = COUNTS.into_iter().filter(exceeds).chain(VERDICTS.into_iter().filter(differs));
    wrong.map(|key| format!("{subject}: {key} is {}, but {} from all hosts", part[key], whole[key])).collect()
}

#[test]
fn the_whole_equals_the_truth() {
    let partitions = WHOLE.partitions();
    assert_eq!(partitions.len(), 3);
    for (number, partition) in partitions {
        let [reader] = &partition["readers"].as_array().unwrap()[..] else { panic!("{partition}") };
        assert_eq!(partition["acknowledged"], TRUTH["acknowledged"][&number], "{partition}");
        assert_eq!(reader["fetched"], TRUTH["records"][&number], "{partition}");
        assert_eq!(reader["committed"], TRUTH["committed"][&number], "{partition}");
        assert_eq!(partition["duplicates"], TRUTH["duplicates"], "{partition}");
        for harm in [&partition["failed"], &partition["lost"], &reader["skipped"], &reader["lag"]] {
            assert_eq!(*harm, 0, "{partition}");
        }
    }
    for host in CONSUMERS {
        let received: u64 =
            TRUTH["received"][address(host)].as_object().unwrap().values().filter_map(Value::as_u64).sum();
        assert_eq!(WHOLE.client(host).unwrap()["consumer"]["records"], received);
    }
    assert!(elements(&WHOLE.findings).all(|finding| finding["severity"] == "note"), "{}", WHOLE.findings);
}

#[test]
fn no_host_has_a_problem_or_a_broker_that_the_whole_lacks() {
    for (host, view) in &*HOSTS {
        for finding in elements(&view.findings).filter(|it| it["severity"] != "note" || it["is_marked"] == true) {
            assert!(elements(&WHOLE.findings).any(|known| known["name"] == finding["name"]), "{host}: {finding}");
        }
        for broker in elements(&view.described["cluster"]["brokers"]).filter(|broker| !broker["id"].is_null()) {
            for address in elements(&broker["addresses"]) {
                assert_eq!(broker["id"], TRUTH["brokers"][address.as_str().unwrap()], "{host}: {broker}");
            }
        }
    }
}

#[test]
fn partitions_and_readers_agree_with_the_whole() {
    let (whole, mut problems) = (WHOLE.partitions(), Vec::new());
    for (host, view) in &*HOSTS {
        for (number, partition) in view.partitions() {
            let subject = format!("at {}, orders[{number}]", address(*host));
            problems.extend(contradictions(&subject, partition, whole[&number]));
            for reader in elements(&partition["readers"]) {
                problems.extend(contradictions(&format!("{subject}, reader"), reader, &whole[&number]["readers"][0]));
            }
        }
    }
    report(&problems);
}

#[test]
fn clients_agree_with_the_whole() {
    let mut problems = Vec::new();
    for (client, role) in [(PRODUCER, "producer"), (CONSUMERS[0], "consumer"), (CONSUMERS[1], "consumer")] {
        let whole = &WHOLE.client(client).unwrap()[role];
        for (host, view) in &*HOSTS {
            let subject = format!("at {}, the {role} {}", address(*host), address(client));
            let Some(part) = view.client(client) else { continue };
            problems.extend(contradictions(&subject, &part[role], whole));
        }
        // Its own host has all of its traffic.
        let own = &HOSTS[&client].client(client).unwrap()[role];
        assert!(COUNTS.iter().all(|key| own[key] == whole[key]), "{own} differs from {whole}");
    }
    report(&problems);
}

/// Each record is acknowledged by one broker, and fetched from one.
#[test]
fn the_shares_of_the_brokers_add_up_to_the_truth() {
    for (number, records) in TRUTH["records"].as_object().unwrap() {
        let shares: Vec<&Value> = BROKERS.iter().filter_map(|host| HOSTS[host].partitions().remove(number)).collect();
        let acknowledged: u64 = shares.iter().filter_map(|share| share["acknowledged"].as_u64()).sum();
        let readers = shares.iter().flat_map(|share| elements(&share["readers"]));
        let fetched: u64 = readers.filter_map(|reader| reader["fetched"].as_u64()).sum();
        assert_eq!([acknowledged, fetched], [records.as_u64().unwrap(); 2], "orders[{number}]");
    }
}

/// The records that a topic's or a consumer's row covers. Without a group, a row is only about its own clients.
fn records_of(row: &Value) -> u64 {
    let sum = |counts: &Value| -> u64 {
        elements(&row["totals"]["partitions"]).filter_map(|number| counts[number.to_string()].as_u64()).sum()
    };
    if row["clients"].is_null() || !row["group"].is_null() {
        return sum(&TRUTH["records"]);
    }
    elements(&row["clients"]).map(|client| sum(&TRUTH["received"][client["host"].as_str().unwrap()])).sum()
}

/// The topic was empty at the start, and the group has fetched and committed all of it at the end.
#[test]
fn totals_are_true_for_the_partitions_that_they_name() {
    let whole = WHOLE.flow().unwrap();
    assert_eq!(whole["totals"]["written"]["offsets"], records_of(whole));
    let mut problems = Vec::new();
    let views = HOSTS.iter().map(|(host, view)| (address(*host), view)).chain([("all hosts".to_owned(), &*WHOLE)]);
    for (place, view) in views {
        let Some(flow) = view.flow() else { continue };
        for row in [flow].into_iter().chain(elements(&flow["consumers"])) {
            let partitions = &row["totals"]["partitions"];
            let written = elements(partitions).filter_map(|number| TRUTH["records"][number.to_string()].as_u64()).sum();
            let consumed = records_of(row);
            for (key, truth) in [("written", written), ("fetched", consumed), ("committed", consumed), ("lag", 0)] {
                let total = &row["totals"][key];
                let Some(offsets) = total["offsets"].as_u64() else { continue };
                if offsets > truth || offsets < truth && total["is_exact"] == true {
                    problems.push(format!("at {place}, {key} of {partitions} is {total}, but really {truth}"));
                }
            }
        }
    }
    report(&problems);
}

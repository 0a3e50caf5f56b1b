//! The coordinator as the judge of rebalances. The lab has recorded groups at work, each member on its own host, and has
//! taken the truth from the brokers' logs. `tools/lab/judge.py` also compares lag, transactions and periods with it.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use kafkascope_testing::encapsulation::pcap_records;
use kafkascope_testing::{project_path, read, report};
use serde_json::Value;
use tempfile::TempDir;

use crate::hosts::packets_of;
use crate::{elements, stdout};

const RECORDINGS: [&str; 2] = ["lab-classic", "lab-epochs"];
/// The logs have whole milliseconds, at the start and at the end.
const RESOLUTION_MS: f64 = 2.0;

struct Recording {
    capture: Vec<u8>,
    truth: Value,
}

impl Recording {
    fn read(name: &str) -> Self {
        let truth = serde_json::from_slice(&read(&path_of(name, "truth.json"))).unwrap();
        Self { capture: read(&path_of(name, "pcap.gz")), truth }
    }

    fn true_rebalances(&self) -> impl Iterator<Item = &Value> {
        elements(&self.truth["rebalances"])
    }

    /// The figures of a row that contradict the logs.
    fn contradictions(&self, row: &Value) -> Vec<String> {
        let Some(truth) = self.true_rebalances().find(|truth| key(truth) == key(row)) else {
            return vec![format!("no such rebalance: {row}")];
        };
        let mut wrong = Vec::new();
        let time = |what: &str, at: usize| truth[what][at].as_f64().unwrap_or(f64::INFINITY) * 1000.0;
        let shortest = time("end", 0) - time("start", 1) - RESOLUTION_MS;
        let longest = time("end", 1) - time("start", 0) + RESOLUTION_MS;
        if let Some(duration) = row["duration_ms"].as_f64() {
            let bound = &row["duration_ms_bound"];
            if (duration < shortest && bound != "at least") || (duration > longest && bound != "at most") {
                wrong.push("duration_ms");
            }
        }
        let has_cause = |key: &str, value: &Value| elements(&truth["causes"]).any(|cause| cause[key] == *value);
        let is_gone = ["member left", "member timed out"].iter().any(|name| has_cause("name", &Value::from(*name)));
        if !(row["cause"].is_null() || has_cause("name", &row["cause"]) || (row["cause"] == "member gone" && is_gone)) {
            wrong.push("cause");
        }
        if !row["client_id"].is_null() && !has_cause("client", &row["client_id"]) {
            wrong.push("client_id");
        }
        if !row["members"].is_null() && row["members"] != truth["members"] {
            wrong.push("members");
        }
        wrong.iter().map(|key| format!("{key} of {row} contradicts {truth}")).collect()
    }
}

fn path_of(recording: &str, extension: &str) -> PathBuf {
    project_path("tests/data/generations").join(format!("{recording}.{extension}"))
}

fn key(rebalance: &Value) -> (&str, i64) {
    (rebalance["group"].as_str().unwrap(), rebalance["generation"].as_i64().unwrap())
}

fn rebalances(capture: &[u8], folder: &Path) -> Vec<Value> {
    let path = folder.join("part.pcap");
    fs::write(&path, capture).unwrap();
    serde_json::from_str(&stdout(&["stats", "-q", "--json", "--by", "rebalance", path.to_str().unwrap()])).unwrap()
}

#[test]
fn the_whole_has_each_rebalance_with_its_duration_and_cause() {
    let folder = TempDir::new().unwrap();
    let (mut all, mut explained) = (0, 0);
    for recording in RECORDINGS.map(Recording::read) {
        let rows = rebalances(&recording.capture, folder.path());
        let reached = recording.true_rebalances().filter(|truth| truth["reached"] == true);
        assert_eq!(rows.iter().map(key).collect::<BTreeSet<_>>(), reached.map(key).collect());
        report(&rows.iter().flat_map(|row| recording.contradictions(row)).collect::<Vec<_>>());

        let is_exact = |row: &Value| row["duration_ms"].is_number() && row["duration_ms_bound"].is_null();
        let is_explained =
            |row: &&Value| row["cause"] == "member timed out" || (row["cause"].is_string() && is_exact(row));
        all += rows.len();
        explained += rows.iter().filter(is_explained).count();
    }
    assert!(all > 30 && explained * 100 >= all * 95, "{explained} of {all}");
}

#[test]
fn no_host_contradicts_the_coordinator() {
    let folder = TempDir::new().unwrap();
    let (mut problems, mut bounds) = (Vec::new(), 0);
    for recording in RECORDINGS.map(Recording::read) {
        for host in 1..=u8::MAX {
            let part = packets_of(host, &recording.capture);
            let is_only_header = part.len() == 24;
            if is_only_header {
                continue;
            }
            for row in rebalances(&part, folder.path()) {
                bounds += usize::from(row["duration_ms_bound"] == "at least");
                problems.extend(recording.contradictions(&row).iter().map(|problem| format!("host {host}: {problem}")));
            }
        }
    }
    report(&problems);
    assert!(bounds > 30, "{bounds}");
}

#[test]
fn each_format_marks_a_bound() {
    let path = path_of("lab-classic", "pcap.gz");
    let print = |format| stdout(&["stats", "-q", "--by", "rebalance", "--format", format, path.to_str().unwrap()]);
    for (format, mark) in [("text", "≤ "), ("markdown", "| ≤ "), ("csv", ",at most"), ("json", r#"_bound":"at most""#)]
    {
        let text = print(format);
        let timeouts: Vec<_> = text.lines().filter(|line| line.contains("member timed out")).collect();
        assert!(!timeouts.is_empty() && timeouts.iter().all(|line| line.contains(mark)), "{text}");
    }
}

/// The topic of the share group grows in epoch 10, and the coordinator assigns the new partitions in epoch 11.
#[test]
fn the_epoch_that_sets_up_share_state_is_no_change_of_a_topic() {
    let (header, records) = pcap_records(&Recording::read("lab-epochs").capture);
    let folder = TempDir::new().unwrap();
    for skipped in [0, records.len() / 4] {
        let rows = rebalances(&[header.clone(), records[skipped..].concat()].concat(), folder.path());
        let row = rows.iter().find(|row| key(row) == ("share-rdkafka", 11)).unwrap();
        assert_eq!(row["cause"], Value::Null, "{skipped}");
    }
}

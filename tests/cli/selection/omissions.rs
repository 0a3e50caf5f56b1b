//! Every command says what its filter couldn't search, and what it has left out by surprise.

use serde_json::{Value as Json, json};

use super::TRANSACTIONS;
use crate::{json_values, kafkascope, stdout};

const COMMANDS: [&str; 12] = [
    "list -j 1",
    "list -j 4",
    "list --exchanges",
    "list --fold",
    "show",
    "export",
    "records",
    "stats",
    "stats --by records.key",
    "check",
    "packets",
    "slice",
];

fn stderr(command: &str, more: &[&str]) -> String {
    let words: Vec<&str> = command.split(' ').chain(more.iter().copied()).collect();
    String::from_utf8(kafkascope(&words).assert().success().get_output().stderr.clone()).unwrap()
}

fn assert_counted(key: &str, expected: usize, arguments: &[&str]) {
    for command in COMMANDS {
        let summary = json_values(stderr(command, &[&["-q", "--summary", "json"], arguments].concat())).remove(0);
        assert_eq!(summary[key], expected, "{command}");
    }
}

#[test]
fn counts_messages_that_are_too_large() {
    let capture = "captures/44-kafkajs-gzip.pcap";
    let batches = json_values(stdout(&["export", "-q", "--table", "batches", capture]));
    let mut compressed: Vec<&Json> =
        batches.iter().filter(|batch| batch["codec"] == "gzip").map(|batch| &batch["message"]).collect();
    compressed.dedup();
    assert!(compressed.len() > 1);
    assert_counted("too_large", compressed.len(), &["--max-inflate", "1", "-f", "not records.key=none", capture]);
}

#[test]
fn counts_messages_that_are_encrypted() {
    let folder = tempfile::tempdir().unwrap();
    let [registry, capture] = ["registry.json", "encrypted.pcapng"].map(|name| folder.path().join(name));
    let rules = json!({"encodingRules": [{"kind": "TRANSFORM", "type": "ENCRYPT_PAYLOAD", "disabled": false}]});
    let schema = json!({"type": "record", "name": "Payment", "fields": [{"name": "id", "type": "int"}]});
    let row =
        json!({"id": 1, "subject": "payments-value", "version": 1, "schema": schema.to_string(), "ruleSet": rules});
    std::fs::write(&registry, json!([row]).to_string()).unwrap();
    let partition = json!({"index": 0, "records": [{"valueBase64": "AAAAAAHtFRxJUMui+A=="}]});
    let body = json!({"acks": 0, "topicData": [{"name": "payments", "partitionData": [partition]}]});
    let request = json!({"api": "Produce", "apiVersion": 9, "type": "request", "body": body});
    let [registry, capture] = [&registry, &capture].map(|path| path.to_str().unwrap());
    kafkascope(&["encode", "--format", "pcapng", "-o", capture]).write_stdin(request.to_string()).assert().success();
    for command in ["list", "list --exchanges", "records"] {
        let notes = stderr(command, &["--registry", registry, "-f", "not value.id=1", capture]);
        assert!(notes.contains("couldn't search all records of 1 message: encrypted"), "{command}: {notes}");
    }
}

#[test]
fn counts_messages_within_the_second_that_is_left_out() {
    let messages = json_values(stdout(&["export", "-q", "-f", "Produce request", TRANSACTIONS]));
    let second = |message: &Json| message["time"].as_str().unwrap()[.."2026-11-29T18:49:31".len()].to_owned();
    let first = second(&messages[0]);
    let within = messages.iter().filter(|message| second(message) == first).count();
    // An exchange that ends after the second matches anyway, so these have other counts.
    let of_exchanges = ["list --exchanges", "list --fold", "packets", "slice"];
    for command in COMMANDS.into_iter().filter(|command| !of_exchanges.contains(command)) {
        let notes = |operator| {
            stderr(command, &["-f", &format!("index=1 or Produce request time{operator}{first}Z"), TRANSACTIONS])
        };
        assert!(notes(">").contains(&format!("time>= would select {within} more")), "{command}: {}", notes(">"));
        assert!(!notes(">=").contains("time>="), "{command}");
    }
}

#[cfg(unix)]
#[test]
fn says_that_a_recording_ignores_the_filter() {
    for (filter, leaves_out) in [("Produce", true), ("size>0", false)] {
        let folder = tempfile::tempdir().unwrap();
        let saved = folder.path().join("saved.pcapng");
        let options = ["--list", "-f", filter, "-w", saved.to_str().unwrap()];
        let notes = String::from_utf8(super::commands::live(TRANSACTIONS, &options).stderr).unwrap();
        assert_eq!(notes.contains("-w has saved all traffic"), leaves_out, "{notes}");
    }
}

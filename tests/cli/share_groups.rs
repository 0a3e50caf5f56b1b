//! What a share consumer has acquired and acknowledged, and other records that aren't fetched for an application.

use serde_json::{Value, json};

use crate::{elements, json_for, json_lines, output_for, piped, words_for};

const RELEASE: &str = "share-release";
const LIMIT: &str = "share-record-limit";

/// These values of each selected record.
fn records(fields: &str, filter: &str, capture: &str) -> Value {
    let rows = json_lines(output_for(&["export", "--records", "--fields", fields, "-f", filter], capture));
    rows.iter().map(|row| fields.split(',').map(|field| row[field].clone()).collect::<Value>()).collect()
}

#[test]
fn a_record_has_the_delivery_count_of_its_own_range() {
    // The response has all 8 records, and the ranges 1-1 and 6-7.
    assert_eq!(
        records("offset,acquired,deliveryCount", "index=32 offset in {0, 1, 5, 6}", LIMIT),
        json!([[0, false, null], [1, true, 2], [5, false, null], [6, true, 1]])
    );
    for name in ["deliveryCount", "delivery_count", "acquiredRecords.deliveryCount"] {
        assert_eq!(records("message,offset", &format!("{name}>1"), LIMIT), json!([[32, 1], [36, 6]]), "{name}");
    }
    assert_eq!(output_for(&["list", "--fields", "index", "-f", "ShareFetch deliveryCount>1"], LIMIT), "32\n36\n");
}

#[test]
fn records_that_are_not_acquired_are_marked() {
    let text = output_for(&["records", "-f", "index=34"], RELEASE);
    let is_marked: Vec<bool> = text.lines().map(|line| line.contains("not acquired")).collect();
    assert_eq!(is_marked, [true, true, false, true, true, true], "{text}");
    assert!(text.lines().nth(2).unwrap().contains("delivery count 2"), "{text}");
    assert_eq!(records("acquired", "offset=80", "groups-and-peek")[0], json!([null]));
}

#[test]
fn only_acquired_records_count_as_fetched() {
    let counts = |arguments: &[&str], key: &str| -> Vec<u64> {
        let rows = json_for(&[&["stats", "-f", "ShareFetch", "--by"], arguments].concat(), RELEASE);
        elements(&rows).filter_map(|row| row[key].as_u64()).filter(|count| *count > 0).collect()
    };
    assert_eq!(counts(&["topic"], "records_fetched"), [7]);
    assert_eq!(counts(&["topic,group"], "records"), [7]);
    assert_eq!(counts(&["records.size,group"], "records"), [7]);
    assert_eq!(counts(&["topic", "--interval", "1h"], "records_fetched"), [7]);
    assert_eq!(counts(&["deliveryCount"], "records"), [6, 1]);
    assert_eq!(counts(&["acquired"], "records"), [7, 5]);
}

#[test]
fn the_line_of_an_acknowledgement_names_each_release_and_rejection() {
    let summary = |index: &str, capture| words_for(&["list", "--fields", "summary", "-m", index], capture);
    assert_eq!(
        summary("29", RELEASE),
        "group queue, session epoch 1, REJECT jobs[0] at 4, RELEASE jobs[0] at 2, ACCEPT jobs[0] at 0-1,3,5"
    );
    assert_eq!(
        summary("33", LIMIT),
        "group runners, tasks[0], session epoch 3, REJECT tasks[0] at 1, RELEASE tasks[0] at 6, ACCEPT tasks[0] at 7"
    );
}

#[test]
fn the_records_of_a_snapshot_are_neither_produced_nor_counted() {
    let partition = json!({ "unalignedRecords": [{ "records": [{ "value": "a" }] }] });
    let body = json!({ "topics": [{ "name": "log", "partitions": [partition] }] });
    let response = json!({ "api": "FetchSnapshot", "apiVersion": 0, "type": "response", "body": body });
    let capture = piped(&["encode", "--format=pcapng"], response.to_string());
    let run = |arguments: &[&str]| json_lines(piped(&[arguments, &["-q", "-"]].concat(), capture.clone()));
    assert_eq!(run(&["export", "--records", "--fields=action"]), [json!({ "action": "snapshot" })]);
    let counted = |by: &str| {
        let rows = piped(&["stats", "-q", "--format=json", "--by", by, "-"], capture.clone());
        serde_json::from_slice::<Value>(&rows).unwrap()[0]["records"].clone()
    };
    assert_eq!(counted("topic,type"), 0);
    assert_eq!(counted("action"), 1);
}

//! Fetches and their records have the group for which the reports count them.

use std::collections::BTreeMap;

use kafkascope::Capture;
use kafkascope_testing::{capture_path, read};
use serde_json::{Value, json};

use crate::topic_laws::PARTIAL;
use crate::{elements, json_for, kafkascope, output_for, piped, stdout};

const GROUPS: &str = "groups-and-peek";

/// How often each line occurs.
fn tally(output: &str) -> Vec<(&str, usize)> {
    let mut counts = BTreeMap::new();
    output.lines().for_each(|line| *counts.entry(line).or_default() += 1);
    counts.into_iter().collect()
}

#[test]
fn a_fetched_record_has_the_group_of_its_consumer() {
    let records = |filter| output_for(&["records", "--fields", "client_id,group", "-f", filter], GROUPS);
    assert_eq!(tally(&records("index>0")), [("biller\tbilling", 81), ("peek\t", 81), ("refunder\tsupport", 12)]);
    assert_eq!(tally(&records("group=billing")), [("biller\tbilling", 81)]);
    assert_eq!(tally(&records("not group")), [("peek\t", 81)]);
    assert_eq!(tally(&output_for(&["records", "--fields", "group"], "share-release")), [("queue", 12)]);
}

#[test]
fn clients_with_one_id_and_host_keep_their_own_groups() {
    assert_eq!(
        tally(&output_for(&["records", "--fields", "group", "-f", "Fetch topic=two"], "two-groups")),
        [("audit", 300), ("billing", 300)]
    );
}

#[test]
fn a_group_selects_both_messages_of_its_fetches() {
    let fetches = |filter| output_for(&["list", "--fields", "index", "-f", filter], GROUPS);
    assert!(fetches("Fetch client_id=biller").lines().count() > 2);
    assert_eq!(fetches("Fetch group=billing"), fetches("Fetch client_id=biller"));
    let columns = output_for(&["list", "--fields", "client_id,group", "-f", "Fetch"], GROUPS);
    let different: Vec<&str> = tally(&columns).into_iter().map(|(line, _)| line).collect();
    assert_eq!(different, ["biller\tbilling", "peek\t", "refunder\tsupport"]);
}

#[test]
fn reports_and_the_library_count_the_same_records() {
    let topics = json_for(&["stats", "--by", "topic", "-f", "group=billing"], GROUPS);
    assert_eq!(topics[0]["records_fetched"], 81);
    let rows = json_for(&["stats", "--by", "group,topic"], GROUPS);
    let row = elements(&rows).find(|row| row["group"] == "billing").unwrap();
    assert_eq!((&row["topic"], &row["records"]), (&json!("invoices"), &json!(81)));
    let capture = Capture::open(capture_path(GROUPS)).unwrap().with_filter("group=billing").unwrap();
    assert_eq!(capture.records().unwrap().count(), 81);
}

#[test]
fn a_pipe_says_what_it_has_missed() {
    let notes = |arguments: &[&str], code| {
        let mut command = kafkascope(&[arguments, &["-"]].concat());
        let result = command.write_stdin(read(&capture_path(GROUPS))).assert().code(code);
        String::from_utf8(result.get_output().stderr.clone()).unwrap()
    };
    let of_filter = notes(&["records", "-f", "group=billing"], PARTIAL);
    assert!(
        of_filter.contains("1 message that went by before they could be inferred to be fetches of group \"billing\""),
        "{of_filter}"
    );
    let of_column = notes(&["records", "--fields", "group"], PARTIAL);
    assert!(of_column.contains("the fetches of group \"billing\" and 1 other are shown without it"), "{of_column}");
    notes(&["records", "-f", "group=nonesuch"], 0);
    notes(&["list", "-f", "group=billing OffsetCommit"], 0);
}

#[test]
fn a_report_from_a_pipe_is_that_of_the_file() {
    let arguments = ["stats", "--by", "group,topic", "--format", "csv"];
    let from_pipe = piped(&[&arguments[..], &["-q", "-"]].concat(), read(&capture_path(GROUPS)));
    assert_eq!(String::from_utf8(from_pipe).unwrap(), output_for(&arguments, GROUPS));
}

/// One connection fetches the topics `a` and `b`, and its client commits them for the groups `one` and `two`.
fn fetches_for_two_groups() -> Vec<u8> {
    let exchange = |api: &str, version: i64, request: Value, response: Value| {
        let half = |side, body| json!({ "api": api, "apiVersion": version, "type": side, "body": body });
        format!("{}\n{}\n", half("request", request), half("response", response))
    };
    let asked = ["a", "b"].map(|topic| json!({ "topic": topic, "partitions": [{ "fetchOffset": 0 }] }));
    let partition = json!({ "highWatermark": 1, "records": [{ "records": [{ "value": "v" }] }] });
    let answered = ["a", "b"].map(|topic| json!({ "topic": topic, "partitions": [partition] }));
    let fetch = exchange("Fetch", 12, json!({ "topics": asked }), json!({ "responses": answered }));
    let commits = [("one", "a"), ("two", "b")].map(|(group, topic)| {
        let topics = json!([{ "name": topic, "partitions": [{ "committedOffset": 1 }] }]);
        let request = json!({ "groupId": group, "generationIdOrMemberEpoch": 1, "memberId": group, "topics": topics });
        exchange("OffsetCommit", 8, request, json!({ "topics": [{ "name": topic, "partitions": [{}] }] }))
    });
    piped(&["encode", "--format=pcapng"], fetch + &commits.concat())
}

#[test]
fn each_partition_of_a_fetch_has_its_own_group() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, fetches_for_two_groups()).unwrap();
    let run = |arguments: &[&str]| stdout(&[arguments, &["-q", file.path().to_str().unwrap()]].concat());
    assert_eq!(run(&["records", "--fields=topic,group"]), "a\tone\nb\ttwo\n");
    assert_eq!(run(&["records", "--fields=topic", "-f", "group=one"]), "a\n");
    assert_eq!(run(&["records", "--fields=topic", "-f", "not group=one"]), "b\n");
    assert_eq!(run(&["list", "--fields=group", "-f", "Fetch group=two"]), "one,two\none,two\n");
    let rows: Value = serde_json::from_str(&run(&["stats", "--by=group,topic", "--format=json"])).unwrap();
    let counts: Value = elements(&rows).map(|row| json!([row["group"], row["topic"], row["records"]])).collect();
    assert_eq!(counts, json!([["one", "a", 1], ["two", "b", 1]]));
}

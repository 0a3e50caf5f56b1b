//! Filters on topics whose names are inferred, or come late in a stream.

use std::process::Output;

use kafkascope_testing::{capture_path, read};
use serde_json::{Value, json};

use crate::{json_lines, kafkascope};

const ORDERS: &str = "EwmgvZ3XQiKdLi84KCwuPg";
const PARTIAL: Option<i32> = Some(3);

pub(crate) fn exchange(api: &str, version: i16, request: Value, response: Value) -> String {
    let message = |side, body| json!({ "api": api, "apiVersion": version, "type": side, "body": body });
    format!("{}\n{}\n", message("request", request), message("response", response))
}

/// Three records are written to partition 0 by id before Metadata names the topic `orders`, and one after that.
fn late_name() -> Vec<u8> {
    let write = |offset: i64| {
        let written = json!([{ "topicId": ORDERS, "partitionData": [{ "records": [{ "records": [{}] }] }] }]);
        let acknowledged = json!([{ "topicId": ORDERS, "partitionResponses": [{ "baseOffset": offset }] }]);
        exchange("Produce", 13, json!({ "acks": -1, "topicData": written }), json!({ "responses": acknowledged }))
    };
    let name = exchange("Metadata", 12, json!({}), json!({ "topics": [{ "name": "orders", "topicId": ORDERS }] }));
    let messages = [write(0), write(1), write(2), name, write(3)].concat();
    kafkascope(&["encode", "--format", "pcapng"]).write_stdin(messages).output().unwrap().stdout
}

fn piped(arguments: &[&str], capture: &[u8]) -> Output {
    kafkascope(arguments).arg("-").write_stdin(capture).output().unwrap()
}

fn notes(output: &Output) -> &str {
    str::from_utf8(&output.stderr).unwrap()
}

#[test]
fn a_stream_counts_the_messages_that_its_filter_has_missed() {
    let capture = late_name();
    for (command, filter, missed) in [
        ("list", "topic=orders", 6),
        ("list", "orders", 6),
        ("list", "topic in {orders, other}", 6),
        ("list", "topic=ord* Produce request", 3),
        ("list", "not topic=orders", 6),
        ("export", "topic=orders response", 3),
        ("records", "topic=orders", 3),
    ] {
        let output = piped(&[command, "-f", filter], &capture);
        let note = format!("couldn't judge {missed} messages that went by before the name of topic orders was known");
        assert!(notes(&output).contains(&note), "{filter}: {}", notes(&output));
        assert_eq!(output.status.code(), PARTIAL, "{filter}");
    }
    let output = piped(&["list", "-q", "--summary", "json", "-f", "topic=orders"], &capture);
    assert_eq!(json_lines(output.stderr)[0]["missed_before_name"], 6);
}

#[test]
fn a_stream_is_whole_if_no_name_would_have_changed_it() {
    let capture = late_name();
    let by_id = format!("topic={ORDERS}");
    for filter in ["topic=other", "topic=orders partition=7", "topic=orders Fetch", &by_id, "Produce"] {
        for command in ["list", "records"] {
            let output = piped(&[command, "-f", filter], &capture);
            assert_eq!(output.status.code(), Some(0), "{command} {filter}: {}", notes(&output));
        }
    }
}

#[test]
fn a_stream_counts_the_messages_of_an_inferred_name() {
    let output = piped(&["list", "-f", "topic=reviews"], &read(&capture_path("fetch-by-id")));
    assert!(notes(&output).contains("before the name of topic reviews could be inferred"), "{}", notes(&output));
    assert_eq!(output.status.code(), PARTIAL);
}

/// The consumer commits by name, and only the end of the capture allows inferring the id.
#[test]
fn a_stream_counts_the_messages_with_the_name_of_an_id_in_its_filter() {
    let path = capture_path("fetch-by-id");
    let arguments = ["list", "--fields", "index", "-f", "topic=hsc-rcUFQMifJXXwXbEwqQ OffsetCommit request"];
    let commits = kafkascope(&arguments).arg(&path).output().unwrap().stdout;
    let note = format!(
        "couldn't judge {} messages that went by before the id of",
        commits.split(|it| *it == b'\n').count() - 1
    );
    let output = piped(&arguments, &read(&path));
    assert!(notes(&output).contains(&note), "{note}: {}", notes(&output));
    assert_eq!(output.status.code(), PARTIAL);
}

const STATS: [&str; 7] = ["stats", "--by", "topic", "--format", "json", "-f", "topic=orders"];

fn records_produced(output: &Output) -> Value {
    serde_json::from_slice::<Value>(&output.stdout).unwrap()[0]["records_produced"].clone()
}

#[test]
fn a_report_reads_a_pipe_like_a_file() {
    let capture = late_name();
    let output = piped(&STATS, &capture);
    assert_eq!((records_produced(&output), output.status.code()), (4.into(), Some(0)));
    // The last response is cut.
    let output = piped(&STATS, &capture[..capture.len() - 10]);
    assert_eq!((records_produced(&output), output.status.code()), (4.into(), PARTIAL));
}

#[test]
#[cfg(unix)]
fn without_room_for_a_copy_a_report_is_partial() {
    let program = kafkascope(&[]).get_program().to_owned();
    for limit in ["export TMPDIR=/nonexistent", "ulimit -f 1"] {
        let mut command = assert_cmd::Command::new("sh");
        command.args(["-c", &format!("{limit}; exec \"$@\" -"), "sh"]).arg(&program).args(STATS);
        let output = command.write_stdin(late_name()).output().unwrap();
        assert_eq!((records_produced(&output), output.status.code()), (1.into(), PARTIAL), "{limit}");
        assert!(notes(&output).contains("couldn't judge 6 messages"), "{}", notes(&output));
    }
}

/// The consumer fetches 87 records by id, and commits for `reviews`.
#[test]
fn every_output_marks_an_inferred_name() {
    let run = |arguments: &[&str]| {
        let mut command = kafkascope(arguments);
        command.args(["-f", "topic=reviews Fetch response"]).arg(capture_path("fetch-by-id"));
        let output = command.assert().success().get_output().clone();
        assert!(notes(&output).contains("topic hsc-rcUFQMifJXXwXbEwqQ is reviews"), "{arguments:?}");
        output.stdout
    };
    for (arguments, key) in [
        (&["export"][..], "topicInferred"),
        (&["export", "--format", "tree"], "topicInferred"),
        (&["export", "--table", "messages"], "topic_inferred"),
        (&["export", "--table", "exchanges"], "topic_inferred"),
        (&["export", "--table", "batches"], "topic_inferred"),
        (&["export", "--table", "fields"], "topic_inferred"),
        (&["list", "--fields", "topic", "--format", "ndjson"], "topic_inferred"),
        (&["list", "--fold", "--format", "ndjson"], "topic_inferred"),
        (&["records", "--format", "ndjson"], "topic_inferred"),
    ] {
        let mut lines = json_lines(run(arguments));
        lines.retain(|line| line.to_string().contains("reviews"));
        assert!(!lines.is_empty() && lines.iter().all(|line| line[key] == true), "{arguments:?}");
    }
    let groups: Value = serde_json::from_slice(&run(&["stats", "--by", "topic,api", "--format", "json"])).unwrap();
    assert_eq!([&groups[0]["topic"], &groups[0]["topic_inferred"]], [&json!("reviews"), &json!(true)]);
    let records = String::from_utf8(run(&["records"])).unwrap();
    assert_eq!(records.matches("topic name inferred").count(), 87);
    for arguments in [&["list"][..], &["show"], &["stats", "--by", "topic,client_id"]] {
        let text = String::from_utf8(run(arguments)).unwrap().to_lowercase();
        assert!(text.contains("reviews") && text.contains("topic name inferred"), "{arguments:?}");
    }
    assert!(String::from_utf8(run(&["export", "--format", "csv"])).unwrap().contains("reviews"));
}

/// Without a filter, lines have the id.
#[test]
fn an_inferred_name_does_not_hide_its_id_from_a_search() {
    let count = |arguments: &[&str], word: &str| {
        let output = kafkascope(arguments).arg(capture_path("fetch-by-id")).output().unwrap();
        String::from_utf8(output.stdout).unwrap().lines().filter(|line| line.contains(word)).count()
    };
    let with_id = count(&["list"], "hsc-rcUFQMifJXXwXbEwqQ");
    assert!(with_id > 0);
    assert_eq!(count(&["list", "-f", "hsc-rcUFQMifJXXwXbEwqQ"], "reviews"), with_id);
    for filter in ["hsc-rcUFQMifJXXwXbEwqQ", "hsc-rcUF", "topic=hsc-rcUF*"] {
        assert_eq!(count(&["records", "-f", filter], "reviews["), 87, "{filter}");
    }
}

#[test]
fn a_fold_joins_what_came_before_and_after_a_name() {
    let text = String::from_utf8(piped(&["list", "--fold"], &late_name()).stdout).unwrap();
    assert!(text.contains("orders[0]: 1 record") && text.contains("offset 0 rising to 3"), "{text}");
    assert!(!text.contains(" and orders"), "{text}");
}

#[test]
fn a_slice_has_the_messages_of_an_inferred_name_but_does_not_state_it() {
    let mut command = kafkascope(&["slice", "-f", "topic=reviews"]);
    let slice = command.arg(capture_path("fetch-by-id")).assert().success().get_output().stdout.clone();
    let rows: Value = serde_json::from_slice(&piped(&STATS[..5], &slice).stdout).unwrap();
    let found = ["topic", "records_fetched", "topic_id"].map(|key| rows[0][key].clone());
    assert_eq!(found, [json!("reviews"), json!(87), Value::Null]);
}

#[test]
fn exported_messages_with_an_inferred_name_can_be_encoded() {
    let mut command = kafkascope(&["export", "-f", "topic=reviews Fetch", "-c", "4"]);
    let messages = command.arg(capture_path("fetch-by-id")).output().unwrap().stdout;
    assert!(json_lines(messages.clone()).iter().any(|message| message["topicInferred"] == true));
    kafkascope(&["encode", "--format", "hex"]).write_stdin(messages).assert().success();
}

#[test]
fn a_grouping_has_one_row_for_each_topic() {
    let arguments = ["stats", "--by", "topic,api", "--format", "json"];
    let rows = |output: Output| {
        let all: Vec<Value> = serde_json::from_slice(&output.stdout).unwrap();
        let produced = all.into_iter().filter(|row| row["api"] == "Produce");
        produced.map(|row| json!([row["topic"], row["records"], row["deleted"]])).collect::<Vec<_>>()
    };
    assert_eq!(rows(piped(&arguments, &late_name())), [json!(["orders", 4, false])]);
    // The first topic gets 3 records, and the second 5.
    let output = kafkascope(&arguments).arg(capture_path("recreated")).output().unwrap();
    let mut found = rows(output);
    found.sort_by_key(Value::to_string);
    assert_eq!(found, [json!(["orders", 3, true]), json!(["orders", 5, false])]);
}

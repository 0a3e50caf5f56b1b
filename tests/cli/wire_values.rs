//! Values from the wire that are out of range, misread or easy to mistake for names.

use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::Capture;
use serde_json::{Value, json};

use crate::{encoded, json_lines, output_for, piped};

/// What a command prints for a capture of a request and its response.
fn printed(arguments: &[&str], (api, version): (&str, i16), request: &Value, response: &Value) -> String {
    let mut capture = Capture::new(&[]);
    for (side, body) in [(Side::Request, request), (Side::Response, response)] {
        let message =
            json!({"api": api, "apiVersion": version, "type": side.as_str(), "correlationId": 1, "body": body});
        capture.push(side, &encoded(&message), &[]);
    }
    String::from_utf8(piped(&[arguments, &["-q", "-"]].concat(), capture.bytes)).unwrap()
}

#[test]
fn a_timestamp_in_microseconds_has_its_real_age_or_none() {
    // The capture is from 1,700,000,000 s, so this is just under 19,656,250 days ahead.
    let batch = json!({"records": [{"timestamp": 1_700_000_000_000_000_i64, "key": "k", "value": "v"}]});
    let request = json!({"acks": 1, "topicData": [{"name": "t", "partitionData": [{"index": 0, "records": [batch]}]}]});
    let run = |arguments: &[&str]| printed(arguments, ("Produce", 7), &request, &json!({}));

    let folded = run(&["list", "--fold"]);
    assert!(folded.contains("first record dated 19656249 d 23 h in the future"), "{folded}");
    assert_eq!(run(&["list", "--fields", "index,records.age", "-f", "records.age<0"]).lines().next(), Some("1\t"));
    let rows: Value = serde_json::from_str(&run(&["stats", "--by", "records.key", "--format", "json"])).unwrap();
    assert_eq!(rows[0]["records"], 1);
    for key in ["age_min_ms", "age_mean_ms", "age_max_ms"] {
        assert_eq!(rows[0].get(key), Some(&Value::Null), "{key}");
    }
}

#[test]
fn asking_whether_a_group_is_a_classic_one_is_no_failure() {
    let request = json!({"groupIds": ["g"]});
    let response = json!({"groups": [{"groupId": "g", "errorCode": 69}]});
    let run = |arguments: &[&str]| printed(arguments, ("ConsumerGroupDescribe", 0), &request, &response);

    let rows: Value = serde_json::from_str(&run(&["stats", "--by", "error", "--format", "json"])).unwrap();
    assert_eq!(rows[0]["routine"], 1, "{rows}");
    assert!(!run(&["describe", "--all"]).contains("Failed requests"));
}

#[test]
fn a_time_after_the_year_2262_is_exact() {
    let list = printed(&["list"], ("RenewDelegationToken", 1), &json!({}), &json!({"expiryTimestampMs": i64::MAX}));
    assert!(list.contains("expires 292278994-08-17T07:12:55.807Z"), "{list}");
}

#[test]
fn columns_and_groups_leave_out_misread_values() {
    let name = "wrong-compact-length";
    assert_eq!(json_lines(output_for(&["export", "-m", "2"], name))[0]["body"]["throttleTimeMs"], 4_915_200);
    assert_eq!(output_for(&["list", "--fields", "index,throttle,fault"], name), "1\t\tfalse\n2\t\ttrue\n");
    for arguments in [
        &["list", "--fold", "--fields", "throttleTimeMs"][..],
        &["stats", "--by", "throttleTimeMs"],
        &["export", "--table", "messages", "--fields", "throttle"],
    ] {
        let output = output_for(arguments, name);
        assert!(!output.contains("4915200"), "{output}");
    }
}

#[test]
fn a_failed_partition_is_named_by_its_topic_alone() {
    let partitions = json!([
        {"partitionIndex": 0, "metadata": "", "errorCode": 29},
        {"partitionIndex": 1, "metadata": "note", "errorCode": 29},
    ]);
    let response = json!({"errorCode": 29, "topics": [{"name": "orders", "partitions": partitions}]});
    let list = printed(&["list"], ("OffsetFetch", 7), &json!({"groupId": "g", "topics": null}), &response);
    assert!(list.contains(" orders[0,1], whole response: TOPIC_AUTHORIZATION_FAILED"), "{list}");
}

#[test]
fn a_failed_topic_without_a_name_is_named_by_its_id() {
    let id = "AV89tFq_TAWF-pOVZ4YZKg";
    let request = json!({"topics": [{"name": null, "topicId": id}]});
    let response = json!({"responses": [{"name": null, "topicId": id, "errorCode": 100}]});
    let list = printed(&["list"], ("DeleteTopics", 6), &request, &response);
    assert!(list.contains(&format!("{id}: UNKNOWN_TOPIC_ID")), "{list}");
}

#[test]
fn a_message_that_is_read_again_is_counted_once() {
    // Message 337 is a malformed Metadata request. It is read again, up to its misread values.
    let arguments = ["stats", "-q", "--tour", "-m", "337", "--by", "topic", "--interval", "1s", "--format", "json"];
    let rows: Vec<Value> = serde_json::from_slice(&piped(&arguments, Vec::new())).unwrap();
    let counts: Vec<_> = rows.iter().map(|row| json!([row["time"], row["messages"]])).collect();
    assert_eq!(counts, [json!(["2026-11-29T10:00:20Z", 1])]);
}

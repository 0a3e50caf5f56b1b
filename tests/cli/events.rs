//! `list --events` says who has changed what.

use serde_json::{Value, json};

use crate::{capture, elements, json_for, json_lines, output_for, stderr_of_usage_error};

const CHANGES: &str = "settings-and-acls";

fn events(filter: &str) -> Vec<Value> {
    json_lines(output_for(&["list", "--events", "--format", "ndjson", "-f", filter], CHANGES))
}

fn messages<'e>(events: impl IntoIterator<Item = &'e Value>) -> Value {
    events.into_iter().map(|event| event["message"].clone()).collect()
}

#[test]
fn an_event_has_the_host_and_the_new_value() {
    let text = output_for(&["list", "--events", "-f", "topic=audit"], CHANGES);
    let lines: Vec<String> =
        text.lines().map(|line| crate::words(line.trim_start().split_once(' ').unwrap().1)).collect();
    let expected = [
        r#"config "ops" at 127.0.0.7 sent IncrementalAlterConfigs: TOPIC audit: SET retention.ms=3600000 [#1]"#,
        r#"acl "ops" at 127.0.0.7 sent CreateAcls: ALLOW User:bob READ on TOPIC audit [#5]"#,
        r#"offsets "rewind" at 127.0.0.7 set the offsets of group "workers" in audit[0] to 47 [#25]"#,
    ];
    assert_eq!(lines[1..], expected);
}

#[test]
fn no_event_has_a_secret() {
    for arguments in
        [&["list", "--events"][..], &["list", "--events", "--format=ndjson"], &["describe", "--format=json"]]
    {
        let output = output_for(arguments, CHANGES);
        assert!(output.contains("ssl.key.password") && !output.contains("made-up-key-pass"), "{output}");
    }
}

#[test]
fn a_filter_keeps_the_events_of_its_topic_or_group() {
    assert_eq!(messages(&events("topic=audit")), json!([1, 5, 25]));
    assert_eq!(messages(&events("topic=ledger")), json!([3]));
    assert_eq!(messages(&events("group=workers")), json!([9, 25]));
    assert_eq!(messages(&events("group=audit")), json!([7]));
    assert_eq!(messages(&events("not topic=audit")), json!([3, 7, 9, 11]));
}

#[test]
fn a_description_has_the_events_of_its_topic_or_group() {
    for (option, name) in [("topic", "audit"), ("topic", "ledger"), ("group", "workers")] {
        let description = json_for(&["describe", &format!("--{option}={name}")], CHANGES);
        let expected = messages(&events(&format!("{option}={name}")));
        // The others are the connections of its clients.
        let changes = elements(&description["events"]).filter(|event| event["packet"].is_null());
        assert_eq!(messages(changes), expected, "{name}");
    }
    assert!(output_for(&["describe", "--topic=audit"], CHANGES).contains("retention.ms=3600000"));
}

#[test]
fn each_line_of_json_is_one_event() {
    let all = events("index>0");
    let kinds: Vec<&Value> = all.iter().map(|event| &event["kind"]).collect();
    assert_eq!(kinds, ["config", "config", "acl", "acl", "config", "config", "offsets"]);
    assert_eq!(all[0]["host"], "127.0.0.7");
    let refusal = stderr_of_usage_error(&["list", "--events", "--format=csv", &capture(CHANGES)]);
    assert!(refusal.contains("ndjson"), "{refusal}");
}

//! A topic that was created again is two topics in all reports.

mod script;

use serde_json::{Value, json};

use self::script::{LAGGING_BROKER, LEADER, NEW_ID, OLD_ID, Script};
use crate::{elements, json_for, output_for, words_for};

const RECORDED: &str = "created-again.pcapng.gz";
const UNKNOWN_TOPIC: i64 = 3;

/// The values of a key in all rows.
fn column(rows: &Value, key: &str) -> Value {
    elements(rows).map(|row| row[key].clone()).collect()
}

/// The only topic in a description that is deleted, or isn't.
fn flow(description: &Value, is_deleted: bool) -> &Value {
    let flows: Vec<_> =
        elements(&description["flows"]["topics"]).filter(|flow| flow["deleted"] == is_deleted).collect();
    assert_eq!(flows.len(), 1, "{description}");
    flows[0]
}

fn totals<'v>(flow: &'v Value, group: &str) -> &'v Value {
    &elements(&flow["consumers"]).find(|consumer| consumer["group"] == group).unwrap()["totals"]
}

fn exactly(offsets: u64) -> Value {
    json!({ "offsets": offsets, "is_exact": true })
}

#[test]
fn text_says_which_topic_is_deleted() {
    let cases: [(&[&str], &[&str]); 7] = [
        (
            &["describe", "--topic", "carts"],
            &[
                "carts (deleted) cart-svc",
                "carts[1] (deleted) 17",
                "reads carts (deleted, 2 partitions seen), carts (2 partitions)",
                "writes carts (deleted, 2 partitions seen), carts (2 partitions)",
                "topic carts (deleted) sent 21 records",
                "topic carts sent 51 records",
            ],
        ),
        (&["describe", "--group", "cartg"], &["reads carts (deleted): 20 records"]),
        (&["describe", "--format", "html"], &["carts (deleted)"]),
        (&["stats"], &["carts - 51 102", "carts deleted 22 40"]),
        (&["stats", "--by", "topic"], &["carts - 51 102", "carts deleted 22 40"]),
        (&["stats", "--by", "topic", "--format", "markdown"], &["| Cluster | Note |", " | deleted |"]),
        (&["stats", "--by", "partition"], &["carts deleted 1 - 18", "carts - 1 1 41"]),
    ];
    for (arguments, parts) in cases {
        let output = words_for(arguments, RECORDED);
        for part in parts {
            assert!(output.contains(part), "{arguments:?} lacks {part}: {output}");
        }
    }
}

#[test]
fn programs_get_a_flag_and_the_plain_name() {
    let topics = json_for(&["stats", "--by", "topic"], "recreated.pcap.gz");
    assert_eq!(column(&topics, "topic"), json!(["orders", "orders"]));
    assert_eq!(column(&topics, "records_produced"), json!([5, 3]));
    assert_eq!(column(&topics, "deleted"), json!([false, true]));
    assert_eq!(column(&json_for(&["stats"], "recreated.pcap.gz")["topics"], "deleted"), json!([false, true]));

    let csv = output_for(&["stats", "--by", "partition", "--format", "csv"], "recreated.pcap.gz");
    // The bounds of the three lags follow the flag.
    let ends: Vec<_> =
        csv.lines().map(|line| [line.split(',').next().unwrap(), line.rsplit(',').nth(3).unwrap()]).collect();
    assert_eq!(ends, [["topic", "deleted"], ["orders", "true"], ["orders", "false"]]);

    let partitions = &json_for(&["describe"], "recreated.pcap.gz")["partitions"];
    assert_eq!(column(partitions, "deleted"), json!([true, false]));
    assert_eq!(column(partitions, "topic_id"), json!(["qkLS5mtdRgygEwz3OMQdYg", "_iJWhWK2QViIOviAZLkeiA"]));
}

#[test]
fn a_deleted_topic_has_no_lag() {
    let description = json_for(&["describe"], RECORDED);
    for group in ["cart-java", "cartg"] {
        assert_eq!(totals(flow(&description, true), group)["lag"], Value::Null);
    }
    let groups = json_for(&["stats", "--by", "group"], RECORDED);
    assert_eq!(column(&groups, "group"), json!(["cartg", "cart-java"]));
    assert_eq!(column(&groups, "lag"), json!([null, 18]));
    assert_eq!(column(&groups, "partitions_without_lag"), json!([2, null]));
    assert_eq!(column(&json_for(&["stats", "--by", "partition"], RECORDED), "lag"), json!([null, null, 4, 14]));
}

#[test]
fn a_range_before_the_deletion_has_a_lag() {
    let groups = json_for(&["stats", "--by", "group", "-f", "index<120"], RECORDED);
    assert_eq!(column(&groups, "lag"), json!([5, 3]));
}

#[test]
fn no_consumer_is_behind_in_a_deleted_topic() {
    let findings = |is_deleted: bool| {
        let mut script = Script::default();
        for second in 0..40 {
            script.wait(1000);
            script.fetch(second..second + 1, 1000 * (second + 1));
        }
        if is_deleted {
            script.delete();
        }
        column(&script.json(&["check"]), "name")
    };
    assert!(elements(&findings(false)).any(|name| name == "growing-lag"));
    assert!(elements(&findings(true)).all(|name| name != "growing-lag"));
}

#[test]
fn offsets_of_the_deleted_topic_do_not_count_in_the_new_one() {
    let description = json_for(&["describe"], RECORDED);
    assert_eq!(totals(flow(&description, false), "cart-java")["committed"], exactly(33));
    assert_eq!(totals(flow(&description, false), "cartg")["committed"], Value::Null);

    let text = words_for(&["describe", "--topic", "carts"], RECORDED);
    assert!(!text.contains("to a lower offset") && !text.contains("committed offset 41"), "{text}");
    let (_, new_topic) = text.split_once("topic carts sent 51").unwrap();
    assert!(new_topic.contains("sent CreateTopics"), "{text}");
}

#[test]
fn a_batch_that_is_sent_again_to_the_new_topic_counts_once() {
    let text = words_for(&["describe", "--client", "java-carts"], RECORDED);
    assert!(text.contains(": 36 records from") && text.contains("36 acknowledged, 1 record retry"), "{text}");
}

/// A group reads 40 records of a topic that only has a name, which is then deleted and created again.
fn created_again_without_ids() -> Script {
    let mut script = Script::default();
    script.fetch(0..40, 40);
    script.commit(40, 0);
    script.delete();
    script.create();
    script
}

#[test]
fn commits_count_from_where_a_consumer_starts_over() {
    let mut script = created_again_without_ids();
    script.commit(40, 0);
    script.fetch_out_of_range(40);
    // The new log grows beyond the old offset.
    script.fetch(0..50, 60);
    script.commit(40, 0);
    script.commit(50, 0);
    let description = script.json(&["describe"]);
    assert_eq!(totals(flow(&description, false), "billing")["committed"], exactly(50));
    assert_eq!(totals(flow(&description, false), "billing")["group_lag"], exactly(10));
    assert_eq!(totals(flow(&description, true), "billing")["committed"], exactly(40));
}

#[test]
fn a_first_commit_within_the_new_log_counts() {
    let mut script = created_again_without_ids();
    script.fetch(0..40, 45);
    script.commit(40, 0);
    assert_eq!(column(&script.json(&["stats", "--by", "group"]), "lag"), json!([5]));
}

#[test]
fn a_commit_that_is_answered_after_the_creation_moves_no_group() {
    for (is_deletion_captured, error) in [(true, 0), (true, UNKNOWN_TOPIC), (false, UNKNOWN_TOPIC)] {
        let mut script = Script::default();
        script.metadata(LEADER, OLD_ID, 1);
        script.fetch(0..40, 40);
        script.commit(30, 0);
        if is_deletion_captured {
            script.delete();
        }
        script.commit_around(40, error, |script| script.metadata(LEADER, NEW_ID, 1));
        let description = script.json(&["describe"]);
        assert_eq!(totals(flow(&description, true), "billing")["committed"]["offsets"], 30, "error {error}");
    }
}

#[test]
fn commits_after_an_offset_beyond_the_log_are_a_lower_bound() {
    let mut script = Script::default();
    script.commit(40, 0);
    script.fetch(0..5, 5);
    script.commit(5, 0);
    script.fetch(5..8, 8);
    script.commit(8, 0);
    let description = script.json(&["describe"]);
    assert_eq!(totals(flow(&description, false), "billing")["committed"], json!({ "offsets": 3, "is_exact": false }));
}

#[test]
fn advice_knows_that_the_topic_was_created_again() {
    let findings = json_for(&["check"], RECORDED);
    let named = |name: &'static str| elements(&findings).filter(move |finding| finding["name"] == name);
    assert_eq!(named("unknown-topic").count(), 4);
    for finding in named("unknown-topic") {
        assert!(
            finding["summary"].as_str().unwrap().ends_with("by \"cleanup-job\". A new topic has its name."),
            "{finding}"
        );
        assert!(!finding["remedy"].as_str().unwrap().contains("create"), "{finding}");
    }
    assert_eq!(named("offset-out-of-range").count(), 2);
    for finding in named("offset-out-of-range") {
        assert!(finding["summary"].as_str().unwrap().contains("had been deleted and created again"), "{finding}");
        assert!(!finding["remedy"].as_str().unwrap().contains("Where did"), "{finding}");
    }
}

#[test]
fn only_a_missing_topic_is_advised_to_be_created() {
    let check = |before: fn(&mut Script), after: fn(&mut Script)| {
        let mut script = Script::default();
        before(&mut script);
        for _ in 0..8 {
            script.wait(1000);
            script.produce(UNKNOWN_TOPIC);
        }
        after(&mut script);
        script.text(&["check", "--all"])
    };
    let text = check(Script::delete, |_| {});
    assert!(text.contains("create it again") && !text.contains("A new topic"), "{text}");

    let text = check(Script::delete, |script| {
        script.create();
        script.delete();
    });
    assert!(text.contains("create it again") && !text.contains("A new topic"), "{text}");

    let text = check(|script| script.metadata(LEADER, OLD_ID, 1), |script| script.metadata(LEADER, NEW_ID, 1));
    assert!(text.contains("after it was deleted") && text.contains("A new topic has its name"), "{text}");
    assert!(!text.contains("create it"), "{text}");

    let text = check(|_| {}, Script::create);
    assert!(text.contains("Then create it first") && !text.contains("create what is missing"), "{text}");
}

#[test]
fn no_offsets_are_skipped_from_one_topic_to_the_other() {
    let mut script = created_again_without_ids();
    script.fetch_out_of_range(40);
    script.fetch(50..51, 51);
    let text = script.text(&["check", "--all"]);
    assert!(text.contains("asked for an offset of orders[0]") && !text.contains("skipped"), "{text}");
}

#[test]
fn a_subscription_includes_the_next_topic_with_its_name() {
    let mut script = Script::default();
    script.delete();
    script.rebalance_around(Script::create);
    let text = script.text(&["check", "--all"]);
    assert!(!text.contains("foreign-assignment"), "{text}");
}

#[test]
fn a_lagging_broker_changes_nothing_in_the_new_topic() {
    let old_new_old = [(LEADER, OLD_ID, 5), (LEADER, NEW_ID, 3), (LAGGING_BROKER, OLD_ID, 5)];
    let new_old_new = [(LEADER, NEW_ID, 3), (LAGGING_BROKER, OLD_ID, 5), (LEADER, NEW_ID, 3)];
    for listings in [old_new_old, new_old_new] {
        let mut script = Script::default();
        for (broker, id, partitions) in listings {
            script.metadata(broker, id, partitions);
        }
        script.produce(0);
        let description = script.json(&["describe"]);
        assert_eq!(flow(&description, false)["topic_id"], NEW_ID);
        assert_eq!(flow(&description, false)["partition_count"], 3);
        assert_eq!(column(&description["replicas"], "partition"), json!([0, 1, 2]));

        // Only partition 0 has records. Rows only name their topic if clients have also asked for the other one.
        let text = script.text(&["describe", "--topic", "orders"]).replace("orders[", "").replace(']', "");
        assert!(text.contains("text 14 B 1 1 2 1 Client"), "{text}");
    }
}

#[test]
fn topics_with_one_name_and_state_are_told_apart() {
    let mut script = Script::default();
    for _ in 0..2 {
        script.produce(0);
        script.delete();
        script.create();
    }
    let text = script.text(&["describe"]);
    assert!(text.contains("orders (deleted) ") && text.contains("orders (deleted, topic 2 with this name) "), "{text}");

    let folder = tempfile::tempdir().unwrap();
    let listing = folder.path().join("listing");
    std::fs::write(&listing, [OLD_ID, NEW_ID].map(|id| format!("Topic: orders\tTopicId: {id}\n")).concat()).unwrap();
    let mut script = Script::default();
    script.produce_by_id(OLD_ID);
    script.produce_by_id(NEW_ID);
    let listing = format!("--topics={}", listing.display());
    assert!(script.text(&["describe", &listing]).contains(&format!("orders (id {NEW_ID})")));
    assert!(script.text(&["stats", &listing]).contains(&format!("orders id {NEW_ID} 1")));
}

#[test]
fn accepted_records_show_that_a_deleted_name_is_back() {
    let mut script = Script::default();
    script.metadata(LEADER, OLD_ID, 1);
    script.produce(0);
    script.delete();
    script.wait(5000);
    script.produce(UNKNOWN_TOPIC);
    script.fetch(0..5, 5);
    script.fetch(5..7, 9);
    script.metadata(LEADER, NEW_ID, 1);
    let rows = script.json(&["stats", "--by", "topic"]);
    let fetched = |is_deleted: bool| {
        let row = elements(&rows).find(|row| row["deleted"] == is_deleted).unwrap();
        json!([row["topic_id"], row["records_fetched"]])
    };
    assert_eq!([fetched(true), fetched(false)], [json!([OLD_ID, 0]), json!([NEW_ID, 7])]);
}

#[test]
fn a_stream_counts_the_subscriptions_that_it_has_missed() {
    let mut script = Script::default();
    script.rebalance_around(|_| {});
    script.metadata(LEADER, NEW_ID, 1);
    let output = script.output(&["list", "-f", &format!("topic={NEW_ID}")]);
    // The subscription, its response, the assignment, and the request for the metadata.
    let notes = String::from_utf8(output.stderr).unwrap();
    assert!(notes.contains("couldn't judge 4 messages"), "{notes}");
}

/// Nothing says whether the commit is for the first topic or the second one.
#[test]
fn a_commit_is_compared_with_neither_of_two_given_ids() {
    let mut script = Script::default();
    script.produce_by_id(OLD_ID);
    script.produce_by_id(NEW_ID);
    script.commit(0, 0);
    let listing = tempfile::NamedTempFile::new().unwrap();
    let line = |id| format!("Topic: orders\tTopicId: {id}\tPartitionCount: 1\tReplicationFactor: 1\tConfigs: \n");
    std::fs::write(&listing, line(OLD_ID) + &line(NEW_ID)).unwrap();
    let rows = script.json(&["stats", "--by", "group", "--topics", listing.path().to_str().unwrap()]);
    assert_eq!(column(&rows, "lag"), json!([null]));
}

//! The lag in `stats --by group,topic,partition` and in its sums. `tools/lab/judge.py` compares it with the brokers' logs.

use std::collections::BTreeSet;

use kafkascope_testing::{capture_path, project_path, read};
use serde_json::{Value, json};

use crate::{capture, elements, json_for, output_for, piped, stderr, stderr_of_usage_error, words_for};

const BY_PARTITION: &str = "--by=group,topic,partition";
const BY_TOPIC: &str = "--by=group,topic";
const BY_NUMBER: &str = "--by=group,partition";

/// Exact lags and both bounds, topics by id and by inferred names, deletions, several clusters, and share groups.
const CAPTURES: [&str; 10] = [
    "consumer-lag",
    "many-topics",
    "fetch-by-id",
    "created-again.pcapng.gz",
    "group-deleted",
    "coordinator-moved-away",
    "partition-moved-away",
    "two",
    "load-balancer",
    "44-java-share-console",
];

fn rows(options: &[&str], name: &str) -> Vec<Value> {
    elements(&json_for(&[&["stats"], options].concat(), name)).cloned().collect()
}

/// Some columns of the rows that have a lag.
fn lags(options: &[&str], name: &str, keys: &[&str]) -> Value {
    let with_lag = rows(options, name).into_iter().filter(|row| !row["lag"].is_null());
    with_lag.map(|row| keys.iter().map(|key| row[key].clone()).collect::<Value>()).collect()
}

/// The group, topic, partition and lag in each line of `kafka-consumer-groups --describe`, with the largest lag first.
fn described() -> Vec<Value> {
    let text = std::fs::read_to_string(project_path("tests/data/consumers/consumer-lag.txt")).unwrap();
    let mut described = Vec::new();
    for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with("GROUP")) {
        let [group, topic, partition, _, _, lag, ..] = line.split_whitespace().collect::<Vec<_>>()[..] else {
            panic!()
        };
        described.push(json!([group, topic, partition.parse::<u64>().unwrap(), lag.parse::<u64>().unwrap()]));
    }
    described.sort_by_key(|row| std::cmp::Reverse(row[3].as_u64()));
    described
}

#[test]
fn equals_kafka_consumer_groups_in_any_order_of_the_fields() {
    for (by, group) in
        [(BY_PARTITION, "group"), ("--by=topic,partition,group", "group"), ("--by=Partition,group.id,topic", "group")]
    {
        assert_eq!(lags(&[by], "consumer-lag", &[group, "topic", "partition", "lag"]), json!(described()), "{by}");
    }
    assert_eq!(
        lags(&[BY_TOPIC], "consumer-lag", &["group", "topic", "lag", "lag_bound"]),
        json!([
            ["new-group", "orders", 255, null],
            ["classic-group", "orders", 210, null],
            ["tx-group", "payments", 0, null]
        ])
    );
}

#[test]
fn sorts_by_lag_unless_another_column_is_named() {
    let all = rows(&[BY_PARTITION], "consumer-lag");
    assert_eq!(rows(&[BY_PARTITION, "--sort=lag"], "consumer-lag"), all);
    assert_eq!(rows(&[BY_PARTITION, "--sort=Lag", "--top=2"], "consumer-lag"), all[..2]);
    assert!(all[described().len()..].iter().all(|row| row["lag"].is_null()));

    let by_records = rows(&[BY_PARTITION, "--sort=records"], "consumer-lag");
    assert!(by_records.is_sorted_by(|one, next| one["records"].as_u64() >= next["records"].as_u64()));
    assert!(by_records.len() == all.len() && all.iter().all(|row| by_records.contains(row)));

    let by_unknown = rows(&[BY_TOPIC, "--sort=partitions_without_lag"], "many-topics");
    let unknown: Vec<_> = by_unknown.iter().map(|row| row["partitions_without_lag"].as_u64()).collect();
    assert!(unknown[0] > Some(0) && unknown.is_sorted_by(|one, next| one >= next), "{unknown:?}");
}

#[test]
fn other_groupings_have_no_lag() {
    for options in [
        &["--by=group,topic,client_id"][..],
        &["--by=group,topic", "--interval=1s"],
        &["--by=topic,partition"],
        &["--by=topic"],
    ] {
        assert!(rows(options, "consumer-lag").iter().all(|row| row.get("lag").is_none()), "{options:?}");
        let error = stderr_of_usage_error(&[&["stats", "--tour", "--sort=lag"], options].concat());
        assert!(error.contains("no lag") && error.contains("--by group,topic,partition"), "{error}");
    }
}

/// The least and the most that the lag of a row can be.
fn range(row: &Value) -> (u64, u64) {
    match (row["lag"].as_u64(), row["lag_bound"].as_str()) {
        (None, _) => (0, u64::MAX),
        (Some(lag), None) => (lag, lag),
        (Some(lag), Some("at least")) => (lag, u64::MAX),
        (Some(lag), _) => (0, lag),
    }
}

/// A sum must be what its known parts come to, and a bound unless all of them are exact.
fn assert_sum(sum: &Value, parts: &[&Value]) {
    let known = || parts.iter().filter(|part| !part["lag"].is_null());
    let least: u64 = known().map(|part| range(part).0).sum();
    let most = known().map(|part| range(part).1).fold(0, u64::saturating_add);
    match (sum["lag"].as_u64(), sum["lag_bound"].as_str()) {
        (None, _) => assert!(known().all(|part| part["lag_bound"] == "at most"), "{sum} of {parts:?}"),
        (Some(lag), Some("at least")) => assert_eq!(lag, least, "{sum} of {parts:?}"),
        (Some(lag), Some(_)) => assert_eq!(lag, most, "{sum} of {parts:?}"),
        (Some(lag), None) => assert_eq!((lag, lag), (least, most), "{sum} of {parts:?}"),
    }
    if !sum["partitions_without_lag"].is_null() {
        assert_eq!(range(sum).1, u64::MAX, "{sum}");
    }
}

#[test]
fn sums_agree_with_their_parts() {
    for name in CAPTURES {
        let [partitions, topics, numbers, groups] =
            [BY_PARTITION, BY_TOPIC, BY_NUMBER, "--by=group"].map(|by| rows(&[by], name));
        let check = |sums: &[Value], parts: &[Value], keys: &[&str]| {
            for sum in sums {
                let is_part = |part: &&Value| keys.iter().all(|key| part[key] == sum[key]);
                assert_sum(sum, &parts.iter().filter(is_part).collect::<Vec<_>>());
            }
        };
        check(&topics, &partitions, &["group", "cluster", "topic", "deleted"]);
        check(&groups, &topics, &["group", "cluster"]);
        check(&groups, &partitions, &["group", "cluster"]);
        if name != "two" {
            check(&numbers, &partitions, &["group", "partition"]);
        }
    }
}

#[test]
fn equals_the_table_of_partitions_for_each_group() {
    for name in CAPTURES {
        let all = rows(&[BY_PARTITION], name);
        let figures = |rows: &[Value], group: Option<&str>, lag: &str| -> BTreeSet<String> {
            let own = rows.iter().filter(|row| !row[lag].is_null() && group.is_none_or(|group| row["group"] == group));
            let keys = ["cluster", "topic", "deleted", "partition", lag, &format!("{lag}_bound")];
            own.map(|row| keys.iter().map(|key| row[key].clone()).collect::<Value>().to_string()).collect()
        };
        for group in all.iter().filter_map(|row| row["group"].as_str()).collect::<BTreeSet<_>>() {
            let filter = format!("--filter=group={group}");
            let expected = figures(&rows(&["--by=partition", &filter], name), None, "group_lag");
            assert_eq!(figures(&all, Some(group), "lag"), expected, "{group} in {name}");
            assert_eq!(figures(&rows(&[BY_PARTITION, &filter], name), None, "lag"), expected, "{group} in {name}");
        }
    }
}

#[test]
fn pipes_and_threads_change_no_lag() {
    for name in CAPTURES {
        let figures = |rows: Vec<Value>| -> BTreeSet<String> {
            let keys = ["group", "cluster", "topic", "partition", "lag", "lag_bound"];
            let with_lag = rows.iter().filter(|row| !row["lag"].is_null());
            with_lag.map(|row| keys.iter().map(|key| row[key].clone()).collect::<Value>().to_string()).collect()
        };
        let from_file = rows(&[BY_PARTITION, "-j1"], name);
        assert_eq!(rows(&[BY_PARTITION, "-j4"], name), from_file, "{name}");
        let output = piped(&["stats", BY_PARTITION, "--format=json", "-"], read(&capture_path(name)));
        assert_eq!(figures(serde_json::from_slice(&output).unwrap()), figures(from_file), "{name}");
    }
}

#[test]
fn filters_select_rows_and_mark_the_lag() {
    let keys = ["group", "topic", "partition", "lag"];
    for (filter, column, value) in [
        ("group=new-group", 0, json!("new-group")),
        ("topic=payments", 1, json!("payments")),
        ("partition=1", 2, json!(1)),
    ] {
        let expected: Value = described().into_iter().filter(|row| row[column] == value).collect();
        assert_eq!(lags(&[BY_PARTITION, "-f", filter], "consumer-lag", &keys), expected, "{filter}");
        assert_eq!(rows(&[BY_PARTITION, "-f", filter], "consumer-lag")[0]["unfiltered"], json!(["lag", "lag_bound"]));
    }
    let text = words_for(&["stats", BY_TOPIC, "-f", "group=new-group"], "consumer-lag");
    assert!(text.contains("for the selected commits and fetches) group topic Lag new-group orders 255"), "{text}");
}

/// `carts` is deleted at 4.7 s, and created again at 7.8 s.
#[test]
fn only_the_topic_that_exists_at_the_end_has_a_lag() {
    let deleted = |options: &[&str]| -> BTreeSet<bool> {
        let found = lags(&[&[BY_PARTITION], options].concat(), "created-again.pcapng.gz", &["deleted"]);
        elements(&found).map(|row| row[0] == true).collect()
    };
    assert_eq!(deleted(&[]), BTreeSet::from([false]));
    assert_eq!(deleted(&["--to=+4s"]), BTreeSet::from([true]));
    // It is the topic that was deleted, and not the group.
    assert!(words_for(&["stats", BY_TOPIC], "created-again.pcapng.gz").contains("cart-java carts deleted"));
}

#[test]
fn deleted_groups_and_share_groups_have_none() {
    for (name, group) in [("group-deleted", "del"), ("44-java-share-console", "sg1")] {
        let own: Vec<_> = rows(&[BY_PARTITION], name).into_iter().filter(|row| row["group"] == group).collect();
        assert!(!own.is_empty() && own.iter().all(|row| row["lag"].is_null()), "{own:?}");
    }
}

#[test]
fn each_cluster_has_its_own_rows() {
    let found = lags(&[BY_TOPIC], "two", &["cluster", "lag"]);
    let clusters: BTreeSet<_> = elements(&found).map(Value::to_string).collect();
    assert_eq!(Vec::from_iter(clusters), [r#"["MkU3OEVBNTcwNTJENDM2Qk",0]"#, r#"["c2hvcC1jbHVzdGVyLTAwMQ",0]"#]);
    // Both clusters have a partition 0 for this group, and no topic tells them apart.
    assert!(rows(&[BY_NUMBER], "two").iter().all(|row| row["lag"].is_null()));
}

#[test]
fn a_lag_that_rests_on_an_inferred_name_says_so() {
    let found = lags(&[BY_TOPIC], "fetch-by-id", &["topic", "topic_inferred"]);
    assert_eq!(found, json!([["reviews", true]]));
    assert!(stderr(&["stats", BY_TOPIC, &capture("fetch-by-id")]).contains("inferred"));
}

#[test]
fn each_format_marks_a_bound() {
    for (format, mark) in
        [("text", "≥ "), ("markdown", "| ≥ "), ("csv", ",at least"), ("json", r#""lag_bound":"at least""#)]
    {
        let text = output_for(&["stats", BY_PARTITION, "--top=1", "--format", format], "commit-each");
        assert!(text.contains(mark), "{text}");
    }
}

//! `describe` and `list --events`, against what the clients and Kafka's tools have said.

use std::fs;

use kafkascope_testing::{capture_path, project_path};
use serde_json::{Value, json};

use crate::{elements, output_for, stdout, words_for};

fn described(options: &[&str], name: &str) -> Value {
    serde_json::from_str(&output_for(&[&["describe", "--format", "json"], options].concat(), name)).unwrap()
}

fn fields(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

fn assert_has(found: &Value, expected: &Value) {
    for (key, value) in fields(expected).filter(|(key, _)| *key != "readers") {
        assert_eq!(&found[key], value, "{key} in {found}");
    }
}

#[test]
fn settings_and_counts_equal_those_of_the_clients() {
    let names = "crash duplicates-answered duplicates-unanswered inside-batch lost rejected resend-idempotent \
                 resend-never-arrived skipped transactions settings-start";
    for name in names.split(' ') {
        let truth = fs::read(capture_path(name).with_file_name(format!("{name}.truth.json"))).unwrap();
        let (truth, found): (Value, _) = (serde_json::from_slice(&truth).unwrap(), described(&[], name));
        for (id, expected) in truth["clients"].as_object().unwrap() {
            let client = elements(&found["clients"]).find(|it| it["client_id"] == **id).unwrap();
            for (key, value) in fields(&expected["wire"]) {
                assert_has(&client["settings"][key], &json!({ "value": value, "basis": "wire" }));
            }
            for (key, value) in fields(&expected["estimates"]) {
                let own = &client["settings"][key]["value"];
                let is_near =
                    own.as_u64().zip(value.as_u64()).is_some_and(|(own, real)| own.abs_diff(real) <= real / 4);
                // A linger time that every record has waited looks like the offset of another clock.
                let is_unknown = own.is_null() && key == "linger.ms" && client["producer"]["queue_ms_p50"].is_null();
                assert!(is_near || own == value || is_unknown, "{id}: {key} is {value}, not {own}");
            }
            assert!(
                elements(&expected["absent"]).all(|key| client["settings"][key.as_str().unwrap()].is_null()),
                "{client}"
            );
            for role in ["producer", "consumer"].into_iter().filter(|role| !expected[role].is_null()) {
                assert_has(&client[role], &expected[role]);
                let total: f64 = fields(&client[role]["time_percent"]).map(|(_, share)| share.as_f64().unwrap()).sum();
                assert!((total - 100.0).abs() < 0.01, "{client}");
            }
        }
        for expected in elements(&truth["partitions"]) {
            let is_same = |it: &&Value| it["topic"] == expected["topic"] && it["partition"] == expected["partition"];
            let partition = elements(&found["partitions"]).find(is_same).unwrap();
            assert_has(partition, expected);
            for reader in elements(&expected["readers"]) {
                assert_has(elements(&partition["readers"]).find(|it| it["group"] == reader["group"]).unwrap(), reader);
            }
        }
    }
}

#[test]
fn leaders_and_replicas_equal_those_of_kafka_topics() {
    for (moment, options, count) in [("before", &["--to", "+13"][..], 6), ("after", &[], 7)] {
        let found = described(&[options, &["--topic", "orders"]].concat(), "failover");
        let text = fs::read_to_string(project_path(&format!("tests/data/brokers/failover.{moment}.txt"))).unwrap();
        assert_eq!([elements(&found["replicas"]).count(), text.lines().count() - 1], [count; 2]);
        for line in text.lines().skip(1) {
            let numbers = |key| {
                line.split('\t')
                    .find_map(|it| it.strip_prefix(key))
                    .unwrap()
                    .split(',')
                    .map(|it| it.parse().unwrap())
                    .collect()
            };
            let [number, leader, replicas, mut in_sync]: [Vec<i64>; 4] =
                ["Partition: ", "Leader: ", "Replicas: ", "Isr: "].map(numbers);
            in_sync.sort_unstable();
            let partition = elements(&found["replicas"]).find(|it| it["partition"] == number[0]).unwrap();
            assert_has(partition, &json!({ "leader": leader[0], "replicas": replicas, "in_sync": in_sync }));
        }
    }
}

#[test]
fn events_follow_the_steps_of_the_administrator() {
    let text = output_for(&["list", "--events"], "failover");
    let steps = [
        "broker 3 was fenced",
        "AlterPartitionReassignments",
        "has ended",
        "SET retention.ms",
        "to 7 partitions",
        "DeleteTopics: scratch",
        "offsets of group \"reports\"",
        "User:alice",
    ];
    assert!(steps.map(|step| text.find(step).unwrap()).is_sorted(), "{text}");
    let filtered = output_for(&["list", "--events", "-f", "topic=orders partition=5"], "failover");
    assert!(
        filtered.contains(" orders[5]: leader changed from broker 3 to broker 1") && !filtered.contains("scratch"),
        "{filtered}"
    );
}

#[test]
fn only_the_lookups_of_brokers_are_shown() {
    for command in [&["list", "--events"][..], &["describe", "--format", "json"], &["check", "--format", "html"]] {
        let text = output_for(command, "dns");
        assert!(text.contains("NXDOMAIN for broker-1.shop.example") && text.contains("administratively prohibited"));
        assert!(!text.contains("secret-intranet"));
    }
    let folder = tempfile::tempdir().unwrap();
    let slice = folder.path().join("slice.pcapng");
    output_for(&["slice", "-o", slice.to_str().unwrap()], "dns");
    assert!(!String::from_utf8_lossy(&fs::read(slice).unwrap()).contains("secret-intranet"));
}

#[test]
fn the_first_finding_is_the_provoked_cause() {
    for (name, expected) in [
        ("blocked-loop", "24 s after its timestamp"),
        ("commit-each", "commits after every record. Its 225 commits"),
        ("disk-full", "KAFKA_STORAGE_ERROR 5 times"),
        ("ghost-member", "without leaving the group"),
        ("idle-reaper", "after an idle time of at least 15 s"),
        ("kafkajs-5s", "returns empty after up to 5 s"),
        ("listener-swap", "lacks the listener that clients use"),
        ("log-shorter", "345 offsets"),
        ("no-wscale", "window scaling is off"),
        ("old-protocol", "format 0"),
        ("small-fetch", "32.0 KiB. Most fetches were cut off at that limit, and a fetch took a round trip of 80 ms"),
    ] {
        let found: Value = serde_json::from_str(&output_for(&["check", "--format", "json"], name)).unwrap();
        let statement = ["headline", "summary"].map(|key| found[0][key].as_str().unwrap()).join(". ");
        assert!(statement.contains(expected), "{name}: {found}");
    }
}

#[test]
fn options_choose_subjects_in_all_formats() {
    for format in ["text", "markdown", "html"] {
        let text = output_for(&["describe", "--client", "prices*", "--format", format], "crash");
        assert!(
            text.contains("129 distinct records fetched, 53 refetched by its group") && !text.contains("search-dd9 at"),
            "{text}"
        );
    }
    assert!(output_for(&["describe", "--group", "nobody"], "crash").starts_with("Nothing matches"));
}

#[test]
fn sums_and_absences_say_what_they_cover() {
    for (options, name, expected) in [
        (["--group", "ride-board"], "earlier-session", "ridetimes: fetches unknown"),
        (["--topic", "alerts"], "unread-partition", "alerts[1]: records were sent, but no consumer in this capture"),
        (["--group", "books"], "move-saturates", "14 records fetched from 1 of its 3 partitions, none twice; lag 79"),
    ] {
        let text = words_for(&[&["describe"], &options[..]].concat(), name);
        assert!(text.contains(expected), "{text}");
    }
}

#[test]
fn gaps_and_equal_records_are_no_losses_or_duplicates() {
    for name in ["fetch-gap", "fetch-tail"] {
        assert_has(&described(&[], name)["partitions"][0]["readers"][0], &json!({ "skipped": null, "has_gap": true }));
    }
    for name in ["two-producers", "two-clusters"] {
        assert_eq!(described(&[], name)["partitions"][0]["duplicates"], 0);
    }
}

#[test]
fn two_groups_with_one_client_id_are_two_readers() {
    let found = described(&[], "two-groups");
    for group in ["billing", "audit"] {
        let all_readers = elements(&found["partitions"]).flat_map(|partition| elements(&partition["readers"]));
        let readers: Vec<_> = all_readers.filter(|reader| reader["group"] == group).collect();
        let sum = |key: &str| readers.iter().map(|reader| reader[key].as_u64().unwrap()).sum::<u64>();
        assert_eq!((sum("fetched"), sum("fetched_again")), (300, 0), "{group}");
    }
}

/// Without the assignments, nothing tells whose fetches are whose. Each group has still read all 300 records.
#[test]
fn fetches_of_unknown_groups_with_one_client_id_are_not_called_unique() {
    let folder = tempfile::tempdir().unwrap();
    let slice = folder.path().join("slice.pcapng");
    let slice = slice.to_str().unwrap();
    output_for(&["slice", "-f", "api in {Fetch, OffsetCommit}", "-o", slice], "two-groups");
    let text = crate::words(&stdout(&["describe", "-q", slice]));
    assert!(text.contains("300 distinct records fetched, 300 also on another connection"), "{text}");
    assert!(!text.contains("none twice"), "{text}");
}

#[test]
fn an_inferred_name_is_marked_and_only_exported_for_a_filter_on_topics() {
    let name = "fetch-by-id";
    let text = words_for(&["describe", "--topic", "reviews"], name);
    assert!(
        text.contains("reads reviews (name inferred, ") && text.contains("\"review-service\": 87 records fetched"),
        "{text}"
    );
    let found = described(&["--topic", "reviews"], name);
    let id = found["partitions"][0]["inferred_topic_id"].as_str().unwrap();
    assert_eq!(described(&[&format!("--topic={id}")], name), found);
    for command in [&["check"][..], &["stats"], &["stats", "--by", "group"]] {
        assert!(
            words_for(command, name).contains(&format!("Inferred from fetches and commits: topic {id} is reviews"))
        );
    }
    let fetches = output_for(&["export", "-f", "api=Fetch type=request"], name);
    assert!(fetches.contains(id) && !fetches.contains("reviews"));
}

#[test]
fn failed_connections_belong_to_their_host() {
    let text = words_for(&["describe", "--client", "search"], "bystander");
    let (own, of_host) = text.split_once(" host ").unwrap();
    assert!(!own.contains("couldn't") && of_host.contains("couldn't connect to 10.82.0.61"), "{text}");
}

#[test]
fn a_broker_that_went_away_leads_nothing() {
    let found = described(&[], "stale-leaders");
    let leads: Vec<_> = elements(&found["cluster"]["brokers"]).map(|it| it["leads"].as_u64().unwrap()).collect();
    assert_eq!(leads, [2, 0, 4]);
    let text = words_for(&["describe", "--topic", "chat"], "stale-leaders");
    assert!(text.contains("2: leader 3, ISR [1, 3] when last seen at 52.4 s"), "{text}");
    assert!(words_for(&["describe", "--all"], "stale-leaders").contains("9 not seen since their leader went away"));
}

#[test]
fn logins_and_lag_are_those_in_the_log_of_a_static_member() {
    let text = words_for(&["describe", "--all", "--client", "tracking-1"], "reauthentication");
    assert!(text.contains("(#3), logged in as ") && text.contains("SCRAM-SHA-512; similar events follow"), "{text}");
    assert!(text.contains("(5 of its 9 partitions)") && text.contains(" lag 0 "), "{text}");
    // Most fetches were cut out, so the commits have moved much further than these.
    assert!(text.contains("group tracking ≥ 182 "), "{text}");
    let text = words_for(&["check", "-f", "client_id=tracking-1"], "reauthentication");
    assert!(text.contains("20 times in 1 min 11 s, and 6 of these logins came around the end of a session"), "{text}");
}

#[test]
fn a_producer_that_waits_for_a_response_does_not_look_idle() {
    let text = output_for(&["describe"], "mtu-black-hole-kafkajs-client");
    assert!(text.contains("got no response to #15, and sent no Produce in the last 52.8 s"), "{text}");
}

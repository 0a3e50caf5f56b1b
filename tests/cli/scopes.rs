//! What the figures and states of `describe` and `check` cover, against the clients' logs and counts of single records.

use serde_json::Value;

use crate::{output_for, words_for};

/// The producer's log has 196 events, of which the processor charged 51 again. The broker leads one partition of each topic.
#[test]
fn at_one_broker_a_row_compares_the_same_partitions() {
    let text = words_for(&["describe"], "one-of-three");
    assert!(text.contains("fees usage-processor 3 seen 51 none captured"), "{text}");
    // The group commits three partitions here but fetches only one, so its row has no fetches.
    assert!(text.contains("usage-events usage-api 3 seen 196 group usage-processor ≥ "), "{text}");
    let records = output_for(&["records", "-f", "topic=orders"], "one-of-three");
    let count = |role| records.lines().filter(|line| line.split_whitespace().nth(1) == Some(role)).count();
    let row = format!("1 of 3 seen {} fulfilment-1 {} 0", count("produced"), count("fetched"));
    assert!(count("fetched") > 10 && text.contains(&row), "{row}: {text}");
    assert!(text.contains("2 10.86.0.12:9092 answering other brokers"), "{text}");
}

#[test]
fn the_totals_in_json_name_their_partitions() {
    let found: Value = serde_json::from_str(&output_for(&["describe", "--format", "json"], "one-of-three")).unwrap();
    let topics = found["flows"]["topics"].as_array().unwrap();
    let orders = topics.iter().find(|topic| topic["topic"] == "orders").unwrap();
    assert_eq!(orders["totals"]["partitions"], serde_json::json!([0, 1, 2]));
    let reader = &orders["consumers"][0]["totals"];
    assert_eq!(reader["partitions"], serde_json::json!([0]));
    assert!(reader["committed"].is_null() && reader["written"] == reader["fetched"], "{reader}");
}

/// The times in `all-hosts.truth.json` are those at which the lab stopped each broker, counted from the first packet.
#[test]
fn a_restart_takes_one_sentence_unless_all_is_asked_for() {
    let text = words_for(&["describe"], "all-hosts");
    for (broker, stopped) in [(1, "17.5"), (2, "37.9"), (3, "59.3")] {
        let sentence = format!("Broker {broker} restarted: it began a controlled shutdown at {stopped} s");
        assert_eq!(text.matches(&sentence).count(), 1, "{text}");
    }
    let all = words_for(&["describe", "--all"], "all-hosts");
    for routine in ["connected to", "ISR shrank", "replicates from"] {
        assert!(!text.contains(routine) && all.contains(routine), "{routine}: {text}\n{all}");
    }
    assert!(text.contains("228 group billing 228 228") && text.contains(" lag 0 when last seen "), "{text}");
}

#[test]
fn a_broker_is_found_by_its_host() {
    let by_host = output_for(&["describe", "--broker", "10.86.0.11"], "one-of-three");
    assert_eq!(by_host, output_for(&["describe", "--broker", "1"], "one-of-three"));
}

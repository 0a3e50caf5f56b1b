//! What the figures and states of `describe` and `check` cover, against the clients' logs and counts of single records.

use serde_json::{Value, json};

use crate::{output_for, piped, words, words_for};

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

/// The client is on another host, so nothing answers at the advertised address.
#[test]
fn a_broker_that_answers_at_another_address_than_it_advertises_names_both() {
    let text = words_for(&["describe"], "advertised-localhost-java-client");
    assert!(text.contains("1 localhost:9098 21 answering at 10.78.0.10:9098"), "{text}");
}

/// By KIP-1242, that error in ApiVersions means that the address leads to another node than the client expected.
#[test]
fn an_address_that_leads_to_another_node_does_not_show_that_its_broker_answers() {
    let response = |connection: u32, broker: &str, api: &str, version: i16, body: Value| {
        json!({"type": "response", "connection": connection, "client": format!("10.0.0.9:{}", 40000 + connection),
            "broker": broker, "api": api, "version": version, "body": body})
    };
    let brokers = [1, 2].map(|id| json!({"nodeId": id, "host": format!("10.0.0.{id}"), "port": 9092}));
    let describe = |error_codes: &[i16]| {
        let mut messages = vec![response(0, "10.0.0.1:9092", "Metadata", 12, json!({"brokers": brokers}))];
        for (code, connection) in error_codes.iter().zip(1..) {
            messages.push(response(connection, "10.0.0.2:9092", "ApiVersions", 5, json!({"errorCode": code})));
        }
        let capture = piped(&["encode", "--format=pcapng"], Value::from(messages).to_string());
        words(&String::from_utf8(piped(&["describe", "-"], capture)).unwrap())
    };
    let text = describe(&[129, 129]);
    assert!(text.contains("2 10.0.0.2:9092 2 the address only returns REBOOTSTRAP_REQUIRED"), "{text}");
    let text = describe(&[129, 0]);
    assert!(text.contains("2 10.0.0.2:9092 2 answering"), "{text}");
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
    assert!(text.contains("228 group billing 228 228") && text.contains(" lag 0 latency "), "{text}");
}

#[test]
fn a_broker_is_found_by_its_host() {
    let by_host = output_for(&["describe", "--broker", "10.86.0.11"], "one-of-three");
    assert_eq!(by_host, output_for(&["describe", "--broker", "1"], "one-of-three"));
}

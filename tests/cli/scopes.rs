//! What the figures and states of `describe` and `check` cover, against the clients' logs and counts of single records.

use kafkascope_testing::capture_path;
use serde_json::Value;

use crate::stdout;

fn run(arguments: &[&str], name: &str) -> String {
    stdout(&[arguments, &["-q", capture_path(name).to_str().unwrap()]].concat())
}

fn words(arguments: &[&str], name: &str) -> String {
    run(arguments, name).split_whitespace().collect::<Vec<_>>().join(" ")
}

/// The producer's log has 196 events, of which the processor charged 51 again. The broker leads one partition of each topic.
#[test]
fn at_one_broker_a_row_compares_the_same_partitions() {
    let text = words(&["describe"], "one-of-three");
    assert!(text.contains("fees usage-processor 3 seen 51 none captured"), "{text}");
    // The group commits three partitions here but fetches only one, so its row has no fetches.
    assert!(text.contains("usage-events usage-api 3 seen 196 group usage-processor ≥ "), "{text}");
    let records = run(&["records", "-f", "topic=orders"], "one-of-three");
    let count = |role| records.lines().filter(|line| line.split_whitespace().nth(1) == Some(role)).count();
    let row = format!("1 of 3 seen {} fulfilment-1 {} 0", count("produced"), count("fetched"));
    assert!(count("fetched") > 10 && text.contains(&row), "{row}: {text}");
    assert!(text.contains("2 10.86.0.12:9092 answering other brokers"), "{text}");
}

#[test]
fn the_totals_in_json_name_their_partitions() {
    let found: Value = serde_json::from_str(&run(&["describe", "--format", "json"], "one-of-three")).unwrap();
    let topics = found["flows"]["topics"].as_array().unwrap();
    let orders = topics.iter().find(|topic| topic["topic"] == "orders").unwrap();
    assert_eq!(orders["totals"]["partitions"], serde_json::json!([0, 1, 2]));
    let reader = &orders["consumers"][0]["totals"];
    assert_eq!(reader["partitions"], serde_json::json!([0]));
    assert!(reader["committed"].is_null() && reader["written"] == reader["fetched"], "{reader}");
}

/// Its log has "queue full" every second from 11 s on.
#[test]
fn a_client_that_stands_still_is_never_called_free_of_problems() {
    for command in ["check", "describe"] {
        let text = words(&[command], "full-queue");
        assert!(text.contains("o rule matched, but not every client makes progress"), "{text}");
        assert!(text.contains("sent no Produce in the last 33.6 s"), "{text}");
    }
    let text = words(&["describe", "--topic", "access-logs"], "full-queue");
    assert!(text.contains("610 records from 0.1 s to 11.1 s, all acknowledged") && !text.contains("unread"), "{text}");
    assert!(words(&["describe", "--topic", "orders"], "full-queue").contains("No rule matched in these flows"));
}

/// The times in `all-hosts.truth.json` are those at which the lab stopped each broker, counted from the first packet.
#[test]
fn a_restart_takes_one_sentence_unless_all_is_asked_for() {
    let text = words(&["describe"], "all-hosts");
    for (broker, stopped) in [(1, "17.5"), (2, "37.9"), (3, "59.3")] {
        let sentence = format!("Broker {broker} restarted: it began a controlled shutdown at {stopped} s");
        assert_eq!(text.matches(&sentence).count(), 1, "{text}");
    }
    let all = words(&["describe", "--all"], "all-hosts");
    for routine in ["connected to", "ISR shrank", "replicates from"] {
        assert!(!text.contains(routine) && all.contains(routine), "{routine}: {text}\n{all}");
    }
    assert!(text.contains("228 group billing 228 228") && text.contains(" lag 0 when last seen "), "{text}");
}

#[test]
fn a_name_of_another_kind_leads_to_its_option() {
    let by_host = run(&["describe", "--broker", "10.86.0.11"], "one-of-three");
    assert_eq!(by_host, run(&["describe", "--broker", "1"], "one-of-three"));
    for (option, name, expected) in [
        ("--group", "fulfilment", "try --client fulfilment-1"),
        ("--client", "orders", "try --topic orders"),
        ("--client", "10.86.0.103:40000", "try --client 10.86.0.103"),
        ("--broker", "10.86.0.103", "try --client 10.86.0.103"),
    ] {
        let text = words(&["describe", option, name], "one-of-three");
        assert!(text.starts_with("Nothing matches") && text.contains(expected), "{text}");
    }
}

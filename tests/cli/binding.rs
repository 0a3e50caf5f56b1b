//! Conditions on the headers of records, on topics by name or id, and on replication.

use std::collections::BTreeSet;

use kafkascope_testing::project_path;
use serde_json::Value;

use crate::{json_lines, stdout};

const MANY_TOPICS: &str = "captures/many-topics.pcap.gz";
const ORDERS: &str = "eVWXgplBQ_iI3BpGLp2BJg";

fn run(arguments: &[&str], capture: &str) -> String {
    stdout(&[arguments, &["-q", project_path(capture).to_str().unwrap()]].concat())
}

fn lines(arguments: &[&str], capture: &str) -> Vec<Value> {
    json_lines(run(arguments, capture))
}

fn numbers(arguments: &[&str], capture: &str) -> BTreeSet<u64> {
    run(arguments, capture)
        .lines()
        .filter_map(|line| line.trim_start().split([' ', '!']).next()?.parse().ok())
        .collect()
}

type Expected<'e> = &'e dyn Fn(&Value) -> bool;

#[test]
fn headers_of_records_match_by_name() {
    let capture = "captures/tour.pcapng";
    let all = lines(&["records", "--format", "ndjson"], capture);
    let header = |record: &Value, name: &str| {
        record["headers"]
            .as_array()
            .unwrap()
            .iter()
            .find(|header| header["key"] == name)
            .map(|one| one["value"].clone())
    };
    let is = |name, value: &'static str| move |record: &Value| header(record, name).is_some_and(|own| own == value);
    let cases: [(&str, Expected<'_>); 7] = [
        ("records.headers.trace=t-3", &is("trace", "t-3")),
        ("records.headers.key=trace records.headers.value=t-3", &is("trace", "t-3")),
        ("records.headers.key=empty records.headers.value=t-0", &|_| false),
        ("records.headers.Trace", &|_| false),
        ("records.headers.nul=null", &|record| header(record, "nul").is_some()),
        ("records.headers.trace=t-0 records.headers.empty=\"\"", &|one| {
            is("trace", "t-0")(one) && is("empty", "")(one)
        }),
        ("records.headers.key=trace records.headers.key=nul", &|one| {
            header(one, "trace").and(header(one, "nul")).is_some()
        }),
    ];
    for (filter, expected) in cases {
        let expected: Vec<&Value> = all.iter().filter(|record| expected(record)).collect();
        let selected = lines(&["records", "--format", "ndjson", "-f", filter], capture);
        assert!(selected.iter().eq(expected.iter().copied()), "{filter}");
        if !filter.contains("key=nul") {
            let messages = expected.iter().map(|record| record["message"].as_u64().unwrap());
            let with_records = format!("{filter} and (Produce request or Fetch)");
            assert_eq!(numbers(&["list", "-f", &with_records], capture), messages.collect(), "{filter}");
        }
    }
}

#[test]
fn name_and_id_select_the_same() {
    for command in [&["list"][..], &["records"], &["stats", "--by", "partition"]] {
        let select = |filter: &str| run(&[command, &["-f", filter]].concat(), MANY_TOPICS);
        let expected = select("topic=orders");
        assert!(expected.lines().count() > 2);
        assert_eq!(select(&format!("topic={ORDERS}")), expected, "{command:?}");
    }
    let list = |filter: &str| numbers(&["list", "-f", filter], MANY_TOPICS);
    assert_eq!(list("topic!=79559782-9941-43f8-88dc-1a462e9d8126"), list("not topic=orders"));
    assert!(list("topic=eVWX*").is_empty());
}

#[test]
fn ids_without_a_name_match() {
    let all = lines(&["export", "-f", "api=Fetch response"], MANY_TOPICS);
    let unnamed = |message: &Value| -> Vec<String> {
        let topics =
            message["body"]["responses"].as_array().unwrap().iter().filter(|topic| topic["_topicId"].is_null());
        topics.filter_map(|topic| Some(topic["topicId"].as_str()?.to_owned())).collect()
    };
    let id = all.iter().flat_map(unnamed).min().unwrap();
    let having = all.iter().filter(|message| unnamed(message).contains(&id));
    let selected = numbers(&["list", "-f", &format!("topic={id}")], MANY_TOPICS);
    assert!(selected.is_superset(&having.map(|message| message["index"].as_u64().unwrap()).collect()));
    assert_eq!(numbers(&["list", "-f", &format!("topic={}*", &id[..10])], MANY_TOPICS), selected);
}

#[test]
fn followers_replicate() {
    let all = lines(&["records", "--format", "ndjson"], MANY_TOPICS);
    let has_id = |record: &&Value| record["client_id"].as_str().is_some_and(|id| id.contains("-fetcher-"));
    // A response whose request came before the capture has no client id of its own.
    let connections: BTreeSet<_> = all.iter().filter(has_id).map(|record| record["connection"].as_str()).collect();
    let is_follower = |record: &&Value| connections.contains(&record["connection"].as_str());
    let (followers, others): (Vec<&Value>, Vec<&Value>) = all.iter().partition(is_follower);
    for (filter, expected) in [("replicated", followers), ("not replicated", others)] {
        let selected = lines(&["records", "--format", "ndjson", "-f", filter], MANY_TOPICS);
        assert!(!expected.is_empty() && selected.iter().eq(expected), "{filter}");
    }
}

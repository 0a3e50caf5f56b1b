//! Conditions that are about the same topic, partition, record or header: compares with a walk over the exported JSON.

use std::collections::{BTreeMap, BTreeSet};

use kafkascope_testing::project_path;
use serde_json::Value;

use crate::stdout;

const MANY_TOPICS: &str = "captures/many-topics.pcap.gz";
const ORDERS: &str = "eVWXgplBQ_iI3BpGLp2BJg";

fn run(arguments: &[&str], capture: &str) -> String {
    stdout(&[arguments, &["-q", project_path(capture).to_str().unwrap()]].concat())
}

fn lines(arguments: &[&str], capture: &str) -> Vec<Value> {
    run(arguments, capture).lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn numbers(arguments: &[&str], capture: &str) -> BTreeSet<u64> {
    run(arguments, capture)
        .lines()
        .filter_map(|line| line.trim_start().split([' ', '!']).next()?.parse().ok())
        .collect()
}

/// The values in an object of a message and in those around it, by the names of filter fields.
type Row = BTreeMap<&'static str, String>;

fn walk(value: &Value, parent: &str, mut row: Row, rows: &mut Vec<Row>) {
    match value {
        Value::Array(elements) => elements.iter().for_each(|element| walk(element, parent, row.clone(), rows)),
        Value::Object(members) => {
            for (key, member) in members {
                let field = match (parent, key.as_str()) {
                    ("headers", "key") => "records.headers.key",
                    ("headers", "value") => "records.headers.value",
                    ("records", "key") => "records.key",
                    ("records", "offset") => "offset",
                    ("records", "_compression") => "codec",
                    (_, "name" | "topic" | "_topicId") => "topic",
                    (_, "topicId") if !row.contains_key("topic") => "topic",
                    (_, "partition" | "partitionIndex" | "index") => "partition",
                    (_, "errorCode") if member != 0 => "error",
                    _ => continue,
                };
                let text = member.as_str().map_or_else(|| member.to_string(), str::to_owned);
                // Binary keys can't be typed.
                if !text.contains(char::is_control) {
                    row.insert(field, text);
                }
            }
            // The topics in records of `__consumer_offsets` aren't those of the message.
            for (key, member) in members.iter().filter(|(key, _)| !matches!(key.as_str(), "_key" | "_value")) {
                walk(member, key, row.clone(), rows);
            }
            rows.push(row);
        }
        _ => {}
    }
}

struct Message {
    number: u64,
    request: Option<u64>,
    rows: Vec<Row>,
}

fn messages(filter: &str, capture: &str) -> Vec<Message> {
    let message = |json: &Value| {
        let mut rows = Vec::new();
        walk(&json["body"], "", Row::new(), &mut rows);
        Message { number: json["index"].as_u64().unwrap(), request: json["request"].as_u64(), rows }
    };
    lines(&["export", "-f", filter], capture).iter().map(message).collect()
}

type Conditions<'c> = [(&'static str, &'c str); 2];
type Expected<'e> = &'e dyn Fn(&Value) -> bool;

fn having(messages: &[Message], conditions: &[(&str, &str)]) -> BTreeSet<u64> {
    let meets = |row: &Row| conditions.iter().all(|(field, value)| row.get(field).is_some_and(|own| own == value));
    messages.iter().filter(|message| message.rows.iter().any(meets)).map(|message| message.number).collect()
}

/// Two values that one message has in different places, and two that one has in the same place.
fn samples<'m>(messages: &'m [Message], [one, other]: [&'static str; 2]) -> [Conditions<'m>; 2] {
    let pairs = |message: &'m Message| -> BTreeSet<(&String, &String)> {
        message.rows.iter().filter_map(|row| row.get(one).zip(row.get(other))).collect()
    };
    let sample = |message: &'m Message| {
        let pairs = pairs(message);
        let values = |field| message.rows.iter().filter_map(move |row| row.get(field));
        let mut all = values(one).flat_map(|first| values(other).map(move |second| (first, second)));
        let apart = all.find(|pair| !pairs.contains(pair))?;
        Some([apart, *pairs.first()?].map(|(first, second)| [(one, first.as_str()), (other, second.as_str())]))
    };
    messages.iter().rev().find_map(sample).unwrap_or_else(|| panic!("no message has several of {one} and {other}"))
}

fn text(scope: &str, conditions: &Conditions<'_>) -> String {
    conditions.iter().fold(scope.to_owned(), |text, (field, value)| format!("{text} {field}={value:?}"))
}

#[test]
fn selects_the_messages_with_such_an_element() {
    for (capture, scope, all_fields) in [
        (MANY_TOPICS, "api=Fetch response", &[["topic", "records.key"], ["offset", "records.key"]][..]),
        (MANY_TOPICS, "api=OffsetCommit request", &[["topic", "partition"]]),
        ("captures/tour.pcapng", "api=DescribeTopicPartitions response", &[["topic", "error"]]),
        (
            "captures/tour.pcapng",
            "api=Produce request",
            &[["records.headers.key", "records.headers.value"], ["records.key", "records.headers.key"]],
        ),
    ] {
        let all = messages(scope, capture);
        for conditions in all_fields.iter().flat_map(|fields| samples(&all, *fields)) {
            let filter = text(scope, &conditions);
            assert_eq!(numbers(&["list", "-f", &filter], capture), having(&all, &conditions), "{filter}");
        }
    }
}

#[test]
fn responses_have_the_partitions_of_their_requests() {
    let scope = "api in {Fetch, Produce, OffsetCommit}";
    let all = messages(scope, MANY_TOPICS);
    for conditions in samples(&all, ["topic", "partition"]) {
        let (own, filter) = (having(&all, &conditions), text(scope, &conditions));
        let matches =
            |message: &&Message| own.contains(&message.number) || message.request.is_some_and(|one| own.contains(&one));
        let expected: BTreeSet<u64> = all.iter().filter(matches).map(|message| message.number).collect();
        for jobs in ["1", "3"] {
            assert_eq!(numbers(&["list", "-j", jobs, "-f", &filter], MANY_TOPICS), expected, "{filter}");
        }
        let exchanges = all.iter().filter(matches).map(|message| message.request.unwrap_or(message.number));
        assert_eq!(numbers(&["list", "--exchanges", "-f", &filter], MANY_TOPICS), exchanges.collect(), "{filter}");
    }
}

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
            assert_eq!(numbers(&["list", "-f", filter], capture), messages.collect(), "{filter}");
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
    let all = messages("api=Fetch response", MANY_TOPICS);
    let topics = all.iter().flat_map(|message| &message.rows).filter_map(|row| row.get("topic"));
    let id = topics.filter(|topic| topic.len() == ORDERS.len() && topic.contains(char::is_uppercase)).min().unwrap();
    let selected = numbers(&["list", "-f", &format!("topic={id}")], MANY_TOPICS);
    assert!(selected.is_superset(&having(&all, &[("topic", id)])));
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

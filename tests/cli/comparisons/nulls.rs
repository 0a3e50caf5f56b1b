//! `=null` selects what has null in the export, for every field that is null somewhere.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::pcapng;
use kafkascope_testing::{data, hex, project_path, report};
use serde_json::Value;
use tempfile::TempDir;

use crate::{json_values, stdout};

/// Adds the paths of all nulls, each after a dot.
fn find_nulls(value: &Value, path: &str, found: &mut BTreeSet<String>) {
    match value {
        Value::Null => _ = found.insert(path.to_owned()),
        Value::Array(elements) => elements.iter().for_each(|element| find_nulls(element, path, found)),
        // No path leads through a forwarded message, but those within it work.
        Value::Object(members) if let Some(body) = members.get("body") => find_nulls(body, "", found),
        Value::Object(members) => {
            for (name, member) in members {
                find_nulls(member, &format!("{path}.{}", name.trim_start_matches('_')), found);
            }
        }
        _ => {}
    }
}

struct Exported {
    index: u64,
    /// API, version and side.
    schema: String,
    nulls: BTreeSet<String>,
}

/// Compares the filter with the export, for the paths that haven't been tried.
fn problems(capture: &str, tried: &mut BTreeSet<String>) -> Vec<String> {
    let read = |message: &Value| {
        let mut nulls = BTreeSet::new();
        for (part, path) in [("body", ""), ("header", ".header")] {
            message.get(part).filter(|part| part.is_object()).inspect(|part| find_nulls(part, path, &mut nulls));
        }
        let schema = format!("{} {} {}", message["api"], message["apiVersion"], message["type"]);
        Exported { index: message["index"].as_u64().unwrap(), schema, nulls }
    };
    let messages: Vec<_> = json_values(stdout(&["export", "-q", capture])).iter().map(read).collect();
    let mut problems = Vec::new();
    for path in messages.iter().flat_map(|message| &message.nulls).filter(|path| tried.insert((*path).clone())) {
        let has_null = |message: &&Exported| message.nulls.iter().any(|own| own.ends_with(path));
        let expected: Vec<_> = messages.iter().filter(has_null).map(|message| message.index).collect();
        // A response without such a field has that of its request.
        let schemas: BTreeSet<_> = messages.iter().filter(has_null).map(|message| &message.schema).collect();
        // By itself, `records` is the number of records.
        let filter = format!("{}=null", if path == ".records" { "body.records" } else { &path[1..] });
        let listed = stdout(&["list", "-q", "--fields", "index", "-f", &filter, capture]);
        let listed: BTreeSet<u64> = listed.lines().map(|index| index.parse().unwrap()).collect();
        let selected =
            messages.iter().filter(|message| schemas.contains(&message.schema) && listed.contains(&message.index));
        let selected: Vec<_> = selected.map(|message| message.index).collect();
        if selected != expected {
            problems.push(format!("{filter} in {capture}: {selected:?} instead of {expected:?}"));
        }
    }
    problems
}

#[test]
fn in_real_traffic() {
    let files = fs::read_dir(project_path("captures")).unwrap().map(|file| file.unwrap().path());
    let captures: BTreeSet<_> =
        files.map(|path| path.to_str().unwrap().to_owned()).filter(|path| path.contains(".pcap")).collect();
    let mut tried = BTreeSet::new();
    report(&captures.iter().flat_map(|capture| problems(capture, &mut tried)).collect::<Vec<_>>());
    assert!(tried.contains(".subscribedTopicNames") && tried.iter().any(|path| path.ends_with(".headers.value")));
}

#[test]
fn in_the_columns_of_a_table() {
    let rows = |filter: &str| json_values(stdout(&["export", "-q", "--table", "records", "--tour", "-f", filter]));
    let all = rows("");
    for column in ["control", "topic_id", "key_note", "offset"] {
        let with_null = all.iter().filter(|row| row[column].is_null()).count();
        assert_eq!(rows(&format!("{column}=null")).len(), with_null, "{column}");
    }
}

#[test]
fn in_the_messages_of_all_apis() {
    let lines: Vec<Value> = data("oracle/messages.jsonl.gz");
    let mut frames: BTreeMap<(&str, i64), [Vec<Vec<u8>>; 2]> = BTreeMap::new();
    for line in &lines {
        let sides = frames.entry((line["api"].as_str().unwrap(), line["version"].as_i64().unwrap())).or_default();
        sides[usize::from(line["type"] == "response")].push(hex(line["frame_hex"].as_str().unwrap()));
    }
    let mut by_api: BTreeMap<&str, Vec<(Side, Vec<u8>)>> = BTreeMap::new();
    for ((api, _), [requests, responses]) in frames {
        for (request, mut response) in requests.into_iter().zip(responses) {
            // The response gets the correlation id of the request.
            response[4..8].copy_from_slice(&request[8..12]);
            by_api.entry(api).or_default().extend([(Side::Request, request), (Side::Response, response)]);
        }
    }
    let folder = TempDir::new().unwrap();
    let (mut all, mut count) = (Vec::new(), 0);
    for (api, frames) in by_api {
        let path = folder.path().join(format!("{api}.pcapng"));
        fs::write(&path, pcapng(&frames, &[])).unwrap();
        // The header is the same for all.
        let mut tried = BTreeSet::from_iter((count > 0).then(|| ".header.clientId".to_owned()));
        all.extend(problems(path.to_str().unwrap(), &mut tried));
        count += tried.len();
    }
    report(&all);
    assert!(count > 200, "{count}");
}

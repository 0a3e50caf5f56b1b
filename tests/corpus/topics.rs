//! Compares the names shown for topic ids with the broker's log.

use std::collections::{BTreeMap, BTreeSet};

use kafkascope_testing::json::Json;

use crate::Capture;

/// Collects a value and all nested objects.
fn objects<'j>(value: &'j Json, found: &mut Vec<&'j Json>) {
    collect(value, found, &|_| true);
}

/// Like `objects`, but without payloads decoded from `bytes` fields.
fn message_objects<'j>(value: &'j Json, found: &mut Vec<&'j Json>) {
    collect(value, found, &|key| !key.starts_with('_'));
}

fn collect<'j>(value: &'j Json, found: &mut Vec<&'j Json>, is_wanted: &dyn Fn(&str) -> bool) {
    match value {
        Json::Object(members) => {
            found.push(value);
            members.iter().filter(|(key, _)| is_wanted(key)).for_each(|(_, member)| collect(member, found, is_wanted));
        }
        Json::Array(elements) => elements.iter().for_each(|element| collect(element, found, is_wanted)),
        _ => {}
    }
}

/// The topic id and name in an object.
fn topic(object: &Json) -> (Option<&str>, Option<&str>) {
    let id = object.at("topicId").text().filter(|id| *id != "AAAAAAAAAAAAAAAAAAAAAA");
    let names = ["name", "topicName", "topic"].map(|key| object.at(key).text());
    (id, names.into_iter().flatten().find(|name| !name.is_empty()))
}

/// This topic has the same id in all clusters (KIP-595).
const CLUSTER_METADATA: (&str, &str) = ("AAAAAAAAAAAAAAAAAAAAAQ", "__cluster_metadata");

/// Checks that names are shown from the first message that contains both id and name.
pub(crate) fn check(capture: &Capture, log: &[Json]) -> Vec<String> {
    let mut logged = Vec::new();
    for line in log {
        objects(line, &mut logged);
    }
    let pairs = logged.into_iter().map(topic).filter_map(|(id, name)| Some((id?.to_owned(), name?.to_owned())));
    let mut names: BTreeMap<String, String> = pairs.collect();
    names.insert(CLUSTER_METADATA.0.to_owned(), CLUSTER_METADATA.1.to_owned());
    let mut known: BTreeSet<String> = BTreeSet::from([CLUSTER_METADATA.0.to_owned()]);
    let mut problems = Vec::new();
    for message in &capture.messages {
        let mut found = Vec::new();
        objects(message.at("body"), &mut found);
        let mut plain = Vec::new();
        message_objects(message.at("body"), &mut plain);
        let pairs = plain.iter().map(|object| topic(object)).filter(|(_, name)| name.is_some());
        known.extend(pairs.filter_map(|(id, _)| id).map(str::to_owned));
        // Names are also learned from TopicRecord in the metadata log. Other records use `topicName` instead of `name`.
        let records = found.iter().filter(|object| *object.at("name") != Json::Null).map(|object| topic(object));
        for (id, name) in records.filter_map(|(id, name)| Some((id?, name?))) {
            known.insert(id.to_owned());
            names.entry(id.to_owned()).or_insert_with(|| name.to_owned());
        }
        for object in found {
            let shown = object.at("_topicId").text();
            let expected = match topic(object) {
                // A connection that is recognized late also gets the names that others have learned in the meantime.
                (Some(id), None) if known.contains(id) || shown.is_some() => names.get(id).map(String::as_str),
                _ => None,
            };
            if shown != expected {
                let number = message.at("index").int().unwrap();
                problems.push(format!("#{number}: topic {shown:?}, not {expected:?}"));
            }
        }
    }
    problems
}

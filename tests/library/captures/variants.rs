//! Variants of a capture: other link types and file formats, reordered and duplicated segments.

use std::collections::BTreeMap;

use kafkascope_testing::json::Json;
use kafkascope_testing::{export, port, project_path, report};

/// Identifies a message: client port, direction, stream offset, and the number of previous messages at that offset.
pub(crate) type Position = (i64, String, i64, usize);

/// Messages by position, without times, message numbers and packets, which can differ. Responses refer to the position
/// of their request.
pub(crate) fn by_position(messages: &[Json]) -> BTreeMap<Position, Json> {
    let mut all: BTreeMap<Position, Json> = BTreeMap::new();
    let mut positions = BTreeMap::new();
    let position = |message: &Json, times| {
        let side = message.at("type").text().unwrap().to_owned();
        (port(message.at("client")), side, message.at("streamOffset").int().unwrap(), times)
    };
    for message in messages {
        let times = (0..2).find(|times| !all.contains_key(&position(message, *times))).unwrap();
        positions.insert(message.at("index").int().unwrap(), position(message, times));
        all.insert(position(message, times), message.clone());
    }
    for message in all.values_mut() {
        let Json::Object(members) = message else { panic!("{message:?}") };
        for (key, value) in members.iter_mut() {
            if let ("request", Some(index)) = (key.as_str(), value.int()) {
                *value = Json::String(format!("{:?}", positions[&index]));
            }
        }
        let differing = ["index", "time", "connection", "packets", "interfaces", "latencyMs"];
        members.retain(|(key, _)| !differing.contains(&key.as_str()));
    }
    all
}

pub(crate) fn compare(
    name: &str,
    variant: &BTreeMap<Position, Json>,
    base: &BTreeMap<Position, Json>,
    problems: &mut Vec<String>,
) {
    assert!(!base.is_empty(), "{name}");
    for position in base.keys().chain(variant.keys()) {
        match (variant.get(position), base.get(position)) {
            (Some(variant), Some(base)) if variant == base => {}
            (Some(_), Some(_)) => problems.push(format!("{name}: different message at {position:?}")),
            (None, _) => problems.push(format!("{name}: no message at {position:?}")),
            (_, None) => problems.push(format!("{name}: unexpected message at {position:?}")),
        }
    }
}

#[test]
fn variants_have_the_same_messages() {
    let base = by_position(&export(&project_path("captures/44-mss-librdkafka.pcap")));
    let mut problems = Vec::new();
    for variant in ["reordered.pcap", "shuffled.pcap", "duplicated.pcap", "ng-interfaces.pcapng"] {
        let name = format!("44-mss-librdkafka-{variant}");
        compare(&name, &by_position(&export(&project_path("captures").join(&name))), &base, &mut problems);
    }
    report(&problems);
}

//! Properties of the encoder, on the messages that Apache Kafka's own classes wrote.

use kafkascope_formats::ndjson::{PastedMessage, write_pasted};
use kafkascope_protocol::dissect::{DecodeOptions, MessageLayout};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use kafkascope_render::json_import::message_from_json;
use kafkascope_testing::{hex, oracle};
use serde_json::{Value, json};

/// Frames of the oracle, with their JSON.
fn samples(catalog: &Catalog) -> impl Iterator<Item = (Vec<u8>, Value)> {
    oracle().iter().map(|sample| {
        let key = ApiKey(sample.at("api_key").int().unwrap() as i16);
        let version = sample.at("version").int().unwrap() as i16;
        let side = if sample.at("type").text() == Some("request") { Side::Request } else { Side::Response };
        let frame = hex(sample.at("frame_hex").text().unwrap());
        let layout = MessageLayout::new(catalog, catalog.api_plan(key, side, version).unwrap(), side);
        let about = PastedMessage { key: Some(key), version: Some(version), ..PastedMessage::default() };
        let mut line = Vec::new();
        write_pasted(
            &mut line,
            DecodeOptions { show_secrets: true, ..DecodeOptions::new(catalog) },
            about,
            &layout,
            &frame,
        );
        (frame, serde_json::from_slice(&line).unwrap())
    })
}

/// The JSON pointers of all values without children.
fn leaves(json: &Value, pointer: &str) -> Vec<String> {
    match json {
        Value::Object(members) => {
            members.iter().flat_map(|(key, member)| leaves(member, &format!("{pointer}/{key}"))).collect()
        }
        Value::Array(elements) => elements
            .iter()
            .enumerate()
            .flat_map(|(index, element)| leaves(element, &format!("{pointer}/{index}")))
            .collect(),
        _ => vec![pointer.to_owned()],
    }
}

#[test]
fn gives_the_bytes_that_kafka_wrote() {
    let catalog = Catalog::builtin();
    for (frame, mut json) in samples(&catalog) {
        let names_codec =
            |pointer: &String| pointer.ends_with("/_compression") && json.pointer(pointer).unwrap() != "none";
        let is_compressed = leaves(&json, "").iter().any(names_codec);
        let encoded = message_from_json(&catalog, &mut json).unwrap_or_else(|error| panic!("{error}: {json}"));
        assert!(is_compressed || encoded.frame == frame, "{json}");
    }
}

#[test]
fn a_random_edit_changes_the_bytes_or_is_reported() {
    const COMPUTED: [&str; 5] = ["/crc", "/_crcValid", "/batchLength", "/recordsCount", "SizeInBytes"];
    let replacements = json!([null, true, 0, 1, -1, 300, i64::MIN, i64::MAX, 0.5, "", "AAAA", "gzip", [], [{}], {}]);
    let catalog = Catalog::builtin();
    let mut random = fastrand::Rng::with_seed(1);
    for (_, json) in samples(&catalog) {
        let before = message_from_json(&catalog, &mut json.clone()).unwrap();
        let mut pointers = leaves(&json["body"], "/body");
        pointers.retain(|pointer| !COMPUTED.iter().any(|key| pointer.ends_with(key)));
        for pointer in random.choose_multiple(pointers, 6) {
            let mut edited = json.clone();
            let new = random.choice(replacements.as_array().unwrap()).unwrap();
            let old = std::mem::replace(edited.pointer_mut(&pointer).unwrap(), new.clone());
            if old == *new || old.is_f64() && old.as_f64() == new.as_f64() {
                continue;
            }
            if let Ok(after) = message_from_json(&catalog, &mut edited) {
                // Flaws that the sample already had say nothing about the edit.
                let is_reported = !after.warnings.is_subset(&before.warnings);
                assert!(after.frame != before.frame || is_reported, "{pointer} = {new} in {json}");
            }
        }
    }
}

/// Writes keys in snake case or in capitals. Those with `_` explain others, and stay as `export` writes them.
fn respell(json: &mut Value, random: &mut fastrand::Rng) {
    if let Value::Array(elements) = json {
        for element in elements {
            respell(element, random);
        }
    }
    let Value::Object(members) = json else { return };
    for (mut key, mut member) in std::mem::take(members) {
        if !key.starts_with('_') && key != "faults" {
            respell(&mut member, random);
            key = if random.bool() { snake_case(&key) } else { key.to_uppercase() };
        }
        members.insert(key, member);
    }
}

fn snake_case(key: &str) -> String {
    let mut snake = String::new();
    for letter in key.chars() {
        if letter.is_ascii_uppercase() {
            snake.push('_');
        }
        snake.push(letter.to_ascii_lowercase());
    }
    snake
}

#[test]
fn the_spelling_of_keys_does_not_change_the_bytes() {
    let catalog = Catalog::builtin();
    let mut random = fastrand::Rng::with_seed(2);
    for (_, mut json) in samples(&catalog) {
        let usual = message_from_json(&catalog, &mut json.clone()).unwrap();
        respell(&mut json, &mut random);
        let respelled = message_from_json(&catalog, &mut json).unwrap_or_else(|error| panic!("{error}: {json}"));
        assert_eq!(respelled.frame, usual.frame, "{json}");
    }
}

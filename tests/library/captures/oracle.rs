//! Messages written by Kafka's own classes, with the JSON of Kafka's converters.

use std::collections::BTreeMap;

use kafkascope_protocol::dissect::{DecodeOptions, dissect, fit_request, fit_response};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use kafkascope_render::json::{JsonWriter, close_bracket};
use kafkascope_testing::capture::pcapng;
use kafkascope_testing::compare::{Extent, difference};
use kafkascope_testing::json::Json;
use kafkascope_testing::{hex, oracle, report};
use kafkascope_traffic::conversation::Options;

use crate::decoded::decode;

#[test]
fn json_matches_kafkas_converters() {
    let catalog = Catalog::builtin();
    let mut problems = Vec::new();
    let messages = oracle();
    for message in messages {
        let number = |name: &str| message.at(name).int().unwrap();
        let frame = hex(message.at("frame_hex").text().unwrap());
        let (key, version) = (ApiKey(number("api_key") as i16), number("version") as i16);
        let is_request = message.at("type").text() == Some("request");
        let fit = if is_request { fit_request } else { fit_response }(&catalog, key, version, &frame, true, 0);
        let mut out = b"{".to_vec();
        let mut writer =
            JsonWriter::new(DecodeOptions { show_secrets: true, ..DecodeOptions::new(&catalog) }, &mut out);
        dissect(&fit.layout, &frame, &mut writer);
        let faults = writer.into_faults();
        close_bracket(&mut out, b'}');
        let ours = Json::read(&out).unwrap();

        let mut differs = |what: String| {
            let name = message.at("api").text().unwrap();
            problems.push(format!("{name} v{version} {}: {what}", message.at("type").text().unwrap()));
        };
        let converted = message.at("json");
        if let Some(difference) = difference(converted, ours.at("body"), Extent::Complete) {
            differs(difference);
        } else if keys(converted) != keys(ours.at("body")) {
            differs("different order of keys".to_owned());
        }
        if *message.at("json_log") != Json::Null
            && let Some(difference) = difference(message.at("json_log"), ours.at("body"), Extent::Complete)
        {
            differs(format!("log: {difference}"));
        }
        if !faults.is_empty() {
            differs(format!("{faults:?}"));
        }
        if ours.at("header").at("correlationId") != message.at("correlation_id") {
            differs("different correlation id".to_owned());
        }
        if is_request && ours.at("header").at("clientId") != message.at("client_id") {
            differs("different client id".to_owned());
        }
    }
    report(&problems);
    assert_eq!(messages.len(), 4440);
}

/// The keys from Kafka's schemas in order, with brackets for objects. Records are skipped: their format is ours.
fn keys(json: &Json) -> Vec<&str> {
    fn collect<'j>(json: &'j Json, keys: &mut Vec<&'j str>) {
        match json {
            Json::Object(members) => {
                keys.push("{");
                for (key, value) in members.iter().filter(|(key, _)| !key.starts_with('_')) {
                    keys.push(key);
                    let is_records = matches!(key.as_str(), "records" | "unalignedRecords") && *value != Json::Null;
                    if !is_records {
                        collect(value, keys);
                    }
                }
                keys.push("}");
            }
            Json::Array(elements) => elements.iter().for_each(|element| collect(element, keys)),
            _ => {}
        }
    }
    let mut keys = Vec::new();
    collect(json, &mut keys);
    keys
}

/// Combines the messages into a single connection: several pipelined requests, then their responses, in segments that
/// aren't aligned with frames.
#[test]
fn pipelined_exchanges() {
    let catalog = Catalog::builtin();
    let mut by_version: BTreeMap<_, [Vec<&Json>; 2]> = BTreeMap::new();
    for message in oracle() {
        let side = usize::from(message.at("type").text() == Some("response"));
        by_version.entry((message.at("api_key").int(), message.at("version").int())).or_default()[side].push(message);
    }
    // SaslHandshake v0 is followed by tokens without a header.
    by_version.remove(&(Some(17), Some(0)));
    let mut exchanges: Vec<[&Json; 2]> = Vec::new();
    for [requests, responses] in by_version.values() {
        exchanges.extend(requests.iter().zip(responses).map(|(request, response)| [*request, *response]));
    }
    fastrand::Rng::with_seed(1).shuffle(&mut exchanges);

    let mut segments = Vec::new();
    let mut expected: [Vec<(&Json, i64)>; 2] = Default::default();
    let mut correlation = 0_i32;
    for exchanges in exchanges.chunks(7) {
        let mut sent = [Vec::new(), Vec::new()];
        for exchange in exchanges {
            correlation += 1;
            // Produce requests with acks=0 have no response.
            let is_unanswered = *exchange[0].at("json").at("acks") == Json::Int(0);
            for side in 0..2 - usize::from(is_unanswered) {
                let mut frame = hex(exchange[side].at("frame_hex").text().unwrap());
                let place = if side == 0 { 8 } else { 4 };
                frame[place..place + 4].copy_from_slice(&correlation.to_be_bytes());
                sent[side].extend(frame);
                expected[side].push((exchange[side], correlation.into()));
            }
        }
        for (side, bytes) in [Side::Request, Side::Response].into_iter().zip(&sent) {
            segments.extend(bytes.chunks(1460).map(|segment| (side, segment.to_vec())));
        }
    }
    // Kafka's random messages have the same texts as secrets and as error messages.
    let options = Options { show_secrets: true, ..Options::default() };
    let decoded = decode(&catalog, vec![pcapng(&segments, &[])], options, &[]);

    let mut problems = Vec::new();
    for (side, expected) in ["request", "response"].into_iter().zip(&expected) {
        let mut found: Vec<&Json> =
            decoded.messages.iter().filter(|message| message.at("type").text() == Some(side)).collect();
        found.sort_by_key(|message| message.at("streamOffset").int());
        assert_eq!(found.len(), expected.len());
        for (ours, (theirs, correlation)) in found.into_iter().zip(expected) {
            let is_other = [("api_key", "apiKey"), ("version", "apiVersion")]
                .iter()
                .any(|(key, own)| theirs.at(key) != ours.at(own))
                || ours.at("correlationId").int() != Some(*correlation);
            let fault = ours.at("faults").elements().first().map(|fault| format!("{fault:?}"));
            let found = fault.or_else(|| difference(theirs.at("json"), ours.at("body"), Extent::Complete));
            if let Some(difference) = found.or_else(|| is_other.then(|| "different message".to_owned())) {
                problems.push(format!("{side} {:?} {:?}: {difference}", theirs.at("api"), theirs.at("version")));
            }
        }
    }
    report(&problems);
    assert!(decoded.messages.len() > 4000, "{}", decoded.messages.len());
}

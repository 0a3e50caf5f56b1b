//! Payloads in messages. Their schema depends on the API, the group's protocol type, the assignor, or the topic.

mod assignors;
mod handwritten;
mod hostile;
mod metrics;
mod old_formats;

use kafkascope_protocol::dissect::{DecodeOptions, Tree, dissect_payload, payload_plan};
use kafkascope_protocol::encode::{self, Datum, Instance};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Plan, Side};
use kafkascope_render::json::{JsonWriter, close_bracket};
use kafkascope_testing::json::Json;
use kafkascope_testing::{data, hex as bytes};

use crate::records::support;

/// Payloads of these kinds from the oracle.
fn oracle(kinds: &[&str]) -> Vec<Json> {
    let all = data::<Json>("oracle/nested.jsonl.gz");
    all.into_iter().filter(|line| kinds.contains(&line.at("kind").text().unwrap())).collect()
}

/// Decodes a payload and checks its tree. Returns the JSON and the number of faults.
fn decode_payload(catalog: &Catalog, name: &str, payload: &[u8]) -> (Json, usize) {
    let plan = payload_plan(catalog, name, payload).unwrap_or_else(|| panic!("{name} has no such version"));
    let mut tree = Tree::with_options(DecodeOptions::new(catalog));
    let outcome = dissect_payload(plan, payload, &mut tree);
    support::check(&tree, payload);
    let mut out = vec![b'{'];
    let mut writer = JsonWriter::new(DecodeOptions { show_secrets: true, ..DecodeOptions::new(catalog) }, &mut out);
    dissect_payload(plan, payload, &mut writer);
    assert_eq!(writer.into_faults(), tree.faults());
    close_bracket(&mut out, b'}');
    let json = Json::read(&out).unwrap_or_else(|error| panic!("{error}: {}", String::from_utf8_lossy(&out)));
    assert!(crate::has_first_fault(&tree, outcome.faults));
    (json, tree.faults().len())
}

/// Encodes a minimal message with some fields set. Returns the JSON of its body and the number of faults.
fn message(catalog: &Catalog, (key, side, version): (ApiKey, Side, i16), fields: &[(&str, Datum)]) -> (Json, usize) {
    let plan = catalog.api_plan(key, side, version).unwrap();
    let body = instance(plan, fields);
    let frame = encode::frame(catalog, key, side, version, &encode::Header::default(), &body).unwrap();
    let layout = support::layout(catalog, key, side, version);
    support::tree(catalog, &layout, &frame);
    let (json, faults) = support::json(catalog, &layout, &frame);
    (json.at("body").clone(), faults.len())
}

fn instance(plan: &Plan, fields: &[(&str, Datum)]) -> Instance {
    let mut body = encode::minimal(plan);
    for (path, datum) in fields {
        *body.at_mut(plan, path).unwrap_or_else(|| panic!("{} has no {path}", plan.name)) = datum.clone();
    }
    body
}

fn payload(catalog: &Catalog, name: &str, version: i16, fields: &[(&str, Datum)]) -> Vec<u8> {
    let plan = catalog.plan(name, version).unwrap();
    encode::payload(plan, &encode::prefix(plan), &instance(plan, fields)).unwrap()
}

fn blob(value: &[u8]) -> Datum {
    Datum::Bytes(Some(value.to_vec()))
}

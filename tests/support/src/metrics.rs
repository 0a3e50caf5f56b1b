//! Client metrics (KIP-714) with the JSON of the official Protocol Buffers library.

use crate::json::Json;
use crate::{data, hex};

/// Metrics with the JSON of the official library.
pub fn samples() -> Vec<(String, Vec<u8>, Json)> {
    let all: Vec<Json> = data("otlp/metrics.jsonl.gz");
    let sample = |line: &Json| {
        let name = line.at("name").text().unwrap().to_owned();
        (name, hex(line.at("hex").text().unwrap()), line.at("json").clone())
    };
    let samples: Vec<_> = all.iter().map(sample).collect();
    assert_eq!(samples.len(), 190);
    samples
}

/// Whether two values are equal, regardless of the order of members. Our members that start with `_` are ignored.
pub fn is_same(ours: &Json, theirs: &Json) -> bool {
    match (ours, theirs) {
        (Json::Object(ours), Json::Object(theirs)) => {
            let ours: Vec<_> = ours.iter().filter(|(key, _)| !key.starts_with('_')).collect();
            ours.len() == theirs.len()
                && theirs.iter().all(|(key, value)| ours.iter().any(|(name, own)| name == key && is_same(own, value)))
        }
        (Json::Array(ours), Json::Array(theirs)) => {
            ours.len() == theirs.len() && ours.iter().zip(theirs).all(|(ours, theirs)| is_same(ours, theirs))
        }
        (Json::Float(ours), Json::Float(theirs)) => ours.to_bits() == theirs.to_bits(),
        _ => ours == theirs,
    }
}

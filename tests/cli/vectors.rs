//! `kafkascope layout --format ndjson`: test vectors. `.ci/vectors` gives them to Kafka's own classes.

use std::collections::BTreeSet;
use std::fs;

use kafkascope::protocol::Side;
use kafkascope_testing::{catalog, hex};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::{kafkascope, stderr_of_usage_error, stdout};

fn vectors(arguments: &[&str]) -> Vec<Value> {
    let text = stdout(&[&["layout", "--format", "ndjson"], arguments].concat());
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

/// A text such as `Metadata 9 request edges`.
fn name(vector: &Value) -> String {
    ["api", "apiVersion", "type", "_instance"].map(|key| vector[key].to_string().replace('"', "")).join(" ")
}

fn bytes(vector: &Value) -> Vec<u8> {
    hex(vector["_hex"].as_str().unwrap())
}

#[test]
fn every_message_has_three_vectors_that_encode_to_their_bytes() {
    let folder = TempDir::new().unwrap();
    let file = folder.path().join("vectors.ndjson");
    stdout(&["layout", "--all", "--format", "ndjson", "-o", file.to_str().unwrap()]);
    let text = fs::read_to_string(&file).unwrap();
    let vectors: Vec<Value> = text.lines().map(|line| serde_json::from_str(line).unwrap()).collect();

    let mut expected = BTreeSet::new();
    for api in catalog().apis() {
        for side in [Side::Request, Side::Response] {
            let known = catalog().api_versions(api.key, side);
            for version in known.first..=known.last {
                let name = |instance| format!("{} {version} {} {instance}", api.name, side.as_str());
                expected.extend(["minimal", "example", "edges"].map(name));
            }
        }
    }
    assert_eq!(vectors.len(), expected.len());
    assert_eq!(vectors.iter().map(name).collect::<BTreeSet<_>>(), expected);

    let encoded = kafkascope(&["encode", "--format", "raw"]).arg(&file).assert().success();
    let warnings = String::from_utf8_lossy(&encoded.get_output().stderr);
    assert!(!warnings.contains("malformed") && !warnings.contains("surplus"), "{warnings}");
    let mut rest = encoded.get_output().stdout.as_slice();
    for vector in &vectors {
        rest = rest.strip_prefix(bytes(vector).as_slice()).unwrap_or_else(|| panic!("{}", name(vector)));
    }
    assert!(rest.is_empty());
}

#[test]
fn minimal_and_example_are_those_of_the_layout_page() {
    let vectors = vectors(&["Fetch", "response", "--version", "12"]);
    assert_eq!(vectors.len(), 3);
    for (vector, options) in vectors.iter().zip([&[][..], &["--example"]]) {
        let page = stdout(&[&["layout", "Fetch", "response", "--version", "12", "--format", "hex"], options].concat());
        assert_eq!(vector["_hex"], page.split_whitespace().collect::<String>());
    }
}

#[test]
fn edges_have_what_decoders_get_wrong() {
    let response = &vectors(&["Metadata", "response", "--version", "12"])[2];
    let body = &response["body"];
    assert_eq!((&body["throttleTimeMs"], &body["clusterId"]), (&json!(i32::MAX), &Value::Null));
    let [full, sparse] = body["brokers"].as_array().unwrap().as_slice() else { panic!("{body}") };
    assert_eq!((&full["nodeId"], &sparse["nodeId"]), (&json!(i32::MAX), &json!(i32::MIN)));
    assert_eq!((full["rack"].as_str().unwrap().len(), &sparse["rack"]), (127, &Value::Null));
    assert_eq!(body["topics"][0]["partitions"][0]["isrNodes"].as_array().unwrap().len(), 127);
    // The correlation id, and one tagged field with the tag 300 and three bytes (KIP-482).
    assert_eq!(bytes(response)[4..15], hex("7fffffff01ac0203fffefd"));

    // The highest number is the default of this tagged field, so Kafka wouldn't write it.
    let fetch = &vectors(&["Fetch", "request", "--version", "18"])[2];
    assert_eq!(fetch["body"]["topics"][0]["partitions"][0]["highWatermark"], i64::MIN);
}

#[test]
fn arguments_select_vectors() {
    let names = |arguments: &[&str]| vectors(arguments).iter().map(name).collect::<Vec<_>>();
    let expected = ["SaslHandshake 0 request example", "SaslHandshake 1 request example"];
    assert_eq!(names(&["--all", "SaslHandshakeRequest", "--example"]), expected);
    assert_eq!(names(&["--all", "SaslHandshake"]).len(), 12);
    assert_eq!(names(&["SaslHandshake"]).len(), 6);
    assert!(stderr_of_usage_error(&["layout", "Framing", "--format", "ndjson"]).contains("no test vectors"));
    let pages = ["layout", "--all", "Fetch", "--format", "html", "-o", "folder"];
    assert!(stderr_of_usage_error(&pages).contains("leave out --all"));
}

//! `encode --format pcapng`.

use serde_json::{Value, json};

use super::{exported, piped, request, reread, stderr};
use crate::{kafkascope, stdout};

fn response(api: &str, version: i16) -> Value {
    json!({ "api": api, "apiVersion": version, "type": "response" })
}

#[test]
fn keeps_times_addresses_and_pairs() {
    for capture in ["44-java-ipv6.pcap", "39-sarama-sasl-v0-scram.pcap"] {
        let original = exported(capture, &["--show-secrets"]);
        let copy = reread(&original.clone().into());
        assert_eq!(copy.len(), original.len());
        for (copy, original) in copy.iter().zip(&original) {
            for key in ["time", "client", "broker", "api", "apiVersion", "request", "header", "faults"] {
                assert_eq!(copy[key], original[key], "{key} of {original}");
            }
        }
    }
}

#[test]
fn responses_get_a_request_if_they_have_none() {
    let unacknowledged = request("Produce", 3, &json!({ "acks": 0 }));
    let heartbeat = request("Heartbeat", 1, &json!({}));
    let messages = reread(&json!([response("Produce", 5), unacknowledged, heartbeat, response("Heartbeat", 1)]));
    let outline = |message: &Value| json!([message["api"], message["apiVersion"], message["request"]]);
    assert_eq!(
        messages.iter().map(outline).collect::<Value>(),
        json!([
            ["Produce", 5, null],
            ["Produce", 5, 1],
            ["Produce", 3, null],
            ["Heartbeat", 1, null],
            ["Heartbeat", 1, 4]
        ])
    );
    let mismatched = json!([heartbeat, response("Heartbeat", 2)]).to_string();
    assert!(stderr(&["encode", "--format=pcapng"], &mismatched, 2).contains("would be read as Heartbeat v1"));
}

#[test]
fn a_refusal_in_version_0_answers_any_version_of_api_versions() {
    let mut refusal = response("ApiVersions", 0);
    refusal["body"] = json!({ "errorCode": 35 });
    assert_eq!(reread(&json!([request("ApiVersions", 4, &json!({})), refusal]))[1]["request"], 1);
}

#[test]
fn diff_finds_the_edit() {
    let folder = tempfile::tempdir().unwrap();
    let [before, after] = [1, 2].map(|generation| {
        let path = folder.path().join(format!("{generation}.pcapng")).display().to_string();
        let message = request("Heartbeat", 4, &json!({ "generationId": generation }));
        piped(&["encode", "--format=pcapng", "-o", &path], message.to_string());
        path
    });
    let report: Value =
        serde_json::from_str(&stdout(&["diff", "-m", "1,1", "--format=json", &before, &after])).unwrap();
    assert_eq!(report["fields"].as_array().unwrap().len(), 1);
    assert!(report["fields"][0]["after"]["path"].as_str().unwrap().ends_with("generationId"), "{report}");
}

fn check(capture: Vec<u8>, options: &[&str]) -> String {
    let output = kafkascope(&[&["check", "--all", "-"], options].concat()).write_stdin(capture).output().unwrap();
    String::from_utf8(output.stdout).unwrap().split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn placeholders_are_no_evidence() {
    let mut responses = exported("44-java-ipv6.pcap", &["-f", "type=response"]);
    let mut refusal = response("ApiVersions", 0);
    refusal["body"] = json!({ "errorCode": 35, "apiKeys": [{ "apiKey": 18, "maxVersion": 3 }] });
    responses.push(refusal);
    let capture = piped(&["encode", "--format=pcapng"], Value::from(responses).to_string());
    let slice = piped(&["slice", "--redact=records", "-"], capture.clone());
    for capture in [capture, slice] {
        let report = check(capture, &["--only=protocol"]);
        assert!(report.contains("no findings"), "{report}");
    }
}

#[test]
fn a_flaw_is_not_called_harmless() {
    // The subscription lacks its user data.
    let protocols = json!([{ "name": "range", "metadata": "AAAAAAABAAF0" }]);
    let join = request("JoinGroup", 5, &json!({ "groupId": "g", "protocolType": "consumer", "protocols": protocols }));
    for error in [0, 79] {
        let mut answer = response("JoinGroup", 5);
        answer["body"] =
            json!({ "errorCode": error, "generationId": 1, "protocolName": "range", "leader": "a", "memberId": "b" });
        let report = check(piped(&["encode", "--format=pcapng"], json!([join, answer]).to_string()), &[]);
        assert!(report.contains("malformed-request"), "{report}");
        assert!(!report.contains("harm"), "{report}");
    }
}

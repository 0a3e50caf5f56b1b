//! `slice`: captures that can be shared.

mod copies;
mod extras;
mod masked;
mod packets;

use std::fs;
use std::io::{Read, Write};
use std::path::Path;

use kafkascope::encode_request;
use kafkascope_protocol::encode::{Record, RecordBatch};
use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::Capture;
use kafkascope_testing::project_path;
use serde_json::json;
use tempfile::TempDir;

use crate::{frame, kafkascope, stdout};

/// Saves a slice, and returns the report.
fn slice(arguments: &[&str], capture: &Path, result: &Path) -> String {
    let files = ["-o", result.to_str().unwrap(), capture.to_str().unwrap()];
    let output = kafkascope(&[&["slice"], arguments, &files].concat()).assert().success().get_output().clone();
    String::from_utf8(output.stderr).unwrap()
}

#[test]
fn withholds_secrets_everywhere() {
    let folder = TempDir::new().unwrap();
    let (path, result) = (folder.path().join("a.pcapng"), folder.path().join("b.pcapng"));
    let password = "open-sesame";
    let configs = json!([
        { "name": "ssl.keystore.password", "configOperation": 0, "value": password },
        { "name": "retention.ms", "configOperation": 0, "value": "86400000" },
    ]);
    let resources = json!([{ "resourceType": 4, "resourceName": "1", "configs": configs }]);
    let change = json!({ "body": { "resources": resources, "validateOnly": false } });
    // The password is also the name of a topic, in an earlier message.
    let topics = json!({ "body": { "topics": [{ "name": format!("x-{password}") }] } });
    let mut capture = Capture::new(&[b"the password is open-sesame"]);
    capture.push(Side::Request, &encode_request("Metadata", 9, &topics).unwrap(), &[b"open-sesame", b"harmless"]);
    capture.push(Side::Request, &encode_request("IncrementalAlterConfigs", 1, &change).unwrap(), &[]);
    fs::write(&path, &capture.bytes).unwrap();
    let contains = |text: &str| fs::read(&result).unwrap().windows(text.len()).any(|part| part == text.as_bytes());

    let report = slice(&[], &path, &result);
    assert_eq!(
        report,
        "kafkascope: saved 2 messages in generated packets; withheld: 1 secret, 1 secret in another place; left out: packet comments\n"
    );
    assert!(!contains("open-s") && !contains("sesame"));
    assert!(contains("86400000") && contains("aaannaaannaaa") && !contains("harmless"));

    let report = slice(&["--redact", "none"], &path, &result);
    assert_eq!(report, "kafkascope: saved 2 messages in generated packets; nothing is withheld, not even passwords\n");
    assert!(contains(password) && contains("harmless"));
}

/// A password is withheld even if the login isn't saved, and in the encodings in which it is often found.
#[test]
fn withholds_secrets_of_messages_that_are_not_saved() {
    let folder = TempDir::new().unwrap();
    let (path, result) = (folder.path().join("a.pcapng"), folder.path().join("b.pcapng"));
    let jaas =
        r#"org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="open-sesame";"#;
    let configs = json!([{ "name": "sasl.jaas.config", "configOperation": 0, "value": jaas }]);
    let resources = json!([{ "resourceType": 4, "resourceName": "1", "configs": configs }]);
    let change = json!({ "body": { "resources": resources, "validateOnly": false } });
    // Hex, and "alice:open-sesame" in base64.
    let copies = ["open-sesame", "6f70656e2d736573616d65", "YWxpY2U6b3Blbi1zZXNhbWU="];
    let topics: Vec<_> = copies.iter().map(|name| json!({ "name": name })).collect();
    let names = json!({ "header": { "clientId": "open-sesame" }, "body": { "topics": topics } });
    let mut capture = Capture::new(&[]);
    capture.push(Side::Request, &encode_request("Metadata", 9, &names).unwrap(), &[]);
    capture.push(Side::Request, &encode_request("IncrementalAlterConfigs", 1, &change).unwrap(), &[]);
    fs::write(&path, &capture.bytes).unwrap();

    let report = slice(&["-f", "api=Metadata"], &path, &result);
    assert_eq!(report, "kafkascope: saved 1 message in generated packets; withheld: 4 secrets in other places\n");
    let saved = fs::read(&result).unwrap();
    for part in ["open-s", "sesame", "6f7065", "616d65", "b3Blbi1", "zZXNhb"] {
        assert!(!saved.windows(part.len()).any(|window| window == part.as_bytes()), "{part}");
    }
}

/// The header of every file contains this word.
/// Produce requests have no secrets as a rule, so this one is only found when earlier messages are written.
#[test]
fn withholds_secrets_that_are_found_late() {
    let folder = TempDir::new().unwrap();
    let (path, result) = (folder.path().join("a.pcapng"), folder.path().join("b.pcapng"));
    let topics = json!({ "body": { "topics": [{ "name": "x-open-sesame" }] } });
    // A ConfigRecord v0 for broker 1.
    let value = b"\x01\x04\0\x04\x021\x16ssl.keystore.password\x0copen-sesame\0".to_vec();
    let batch = RecordBatch::new(0, 0, vec![Record { value: Some(value), ..Record::default() }]).encode();
    let head = b"\0\0\0\x03\0\0\0\x09\0\0\xff\xff\0\x01\0\0\0\0\0\0\0\x01\0\x12__cluster_metadata\0\0\0\x01\0\0\0\0";
    let mut capture = Capture::new(&[]);
    capture.push(Side::Request, &encode_request("Metadata", 9, &topics).unwrap(), &[]);
    capture.push(Side::Request, &frame(&[head, &frame(&[&batch])]), &[]);
    fs::write(&path, &capture.bytes).unwrap();

    let report = slice(&[], &path, &result);
    assert_eq!(
        report,
        "kafkascope: saved 2 messages in generated packets; withheld: 1 secret, 1 secret in another place\n"
    );
    assert!(!fs::read(&result).unwrap().windows(6).any(|part| part == b"sesame"));
}

#[test]
fn accepts_the_name_of_the_program_as_a_password() {
    let folder = TempDir::new().unwrap();
    let (path, result) = (folder.path().join("a.pcapng"), folder.path().join("b.pcapng"));
    let configs = json!([{ "name": "ssl.key.password", "configOperation": 0, "value": "kafkascope" }]);
    let resources = json!([{ "resourceType": 4, "resourceName": "1", "configs": configs }]);
    let change = json!({ "body": { "resources": resources, "validateOnly": false } });
    let mut capture = Capture::new(&[]);
    capture.push(Side::Request, &encode_request("IncrementalAlterConfigs", 1, &change).unwrap(), &[]);
    fs::write(&path, &capture.bytes).unwrap();
    assert_eq!(slice(&[], &path, &result), "kafkascope: saved 1 message in generated packets; withheld: 1 secret\n");
}

#[test]
fn saves_exchanges_and_connections() {
    let folder = TempDir::new().unwrap();
    let (tour, result) = (project_path("captures/tour.pcapng"), folder.path().join("slice.pcapng"));
    let count =
        |filter: &str, path: &Path| stdout(&["export", "-q", "-f", filter, path.to_str().unwrap()]).lines().count();
    slice(&["-f", "api=Produce type=response error"], &tour, &result);
    let failed = count("api=Produce type=response error", &tour);
    assert!(failed > 0);
    assert_eq!(count("api=Produce type=request", &result), failed);
    assert_eq!(count("api=Produce type=response error", &result), failed);
    assert_eq!(count("not Metadata", &result), 2 * failed);

    slice(&["-f", "api=Produce type=response error", "--connections"], &tour, &result);
    assert!(count("api=ApiVersions", &result) > 0);
    assert_eq!(count("api=Produce type=response error", &result), failed);
}

#[test]
fn writes_nothing_without_a_match() {
    let folder = TempDir::new().unwrap();
    let (tour, result) = (project_path("captures/tour.pcapng"), folder.path().join("slice.pcapng"));
    let arguments = ["slice", "-q", "-f", "topic=nothing", "-o", result.to_str().unwrap(), tour.to_str().unwrap()];
    let output = kafkascope(&arguments).assert().code(2).get_output().clone();
    assert_eq!(String::from_utf8(output.stderr).unwrap(), "kafkascope: nothing written: no message matches\n");
    assert!(!result.exists());
}

/// A Produce request with one gzip batch, of which `missing` bytes aren't sent.
fn compressed_produce(value: &[u8], missing: usize) -> Vec<u8> {
    let record = Record { value: Some(value.to_vec()), ..Record::default() };
    let mut batch = RecordBatch::new(0, 0, vec![record]).encode();
    let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::best());
    gzip.write_all(&batch.split_off(61)).unwrap();
    batch.extend(gzip.finish().unwrap());
    let length = |bytes: usize| (bytes as u32).to_be_bytes();
    batch.splice(8..12, length(batch.len() - 12));
    batch[22] = 1;
    // Version 3 without a client id, for partition 0 of topic `t`.
    let head = b"\0\0\0\x03\0\0\0\x09\0\0\xff\xff\0\x01\0\0\0\0\0\0\0\x01\0\x01t\0\0\0\x01\0\0\0\0";
    [&length(head.len() + 4 + batch.len())[..], head, &length(batch.len()), &batch[..batch.len() - missing]].concat()
}

#[test]
fn withholds_passwords_in_incomplete_compressed_batches() {
    let folder = TempDir::new().unwrap();
    let (path, result) = (folder.path().join("a.pcapng"), folder.path().join("b.pcapng"));
    let has_password = |path: &Path| {
        let (bytes, mut text) = (fs::read(path).unwrap(), Vec::new());
        for start in memchr::memmem::find_iter(&bytes, b"\x1f\x8b") {
            let mut gzip = flate2::read::GzDecoder::new(&bytes[start..]).take(40);
            let _ = gzip.read_to_end(&mut text);
        }
        memchr::memmem::find(&text, b"sesame").is_some()
    };
    for option in [r#"user_a@b.org="open\-sesame""#, "password='open-sesame'", "password = open-sesame"] {
        let configs = json!([{ "name": "sasl.jaas.config", "value": format!("Module required {option};") }]);
        let change = json!({ "body": { "resources": [{ "resourceType": 4, "configs": configs }] } });
        let mut capture = Capture::new(&[]);
        capture.push(Side::Request, &encode_request("IncrementalAlterConfigs", 1, &change).unwrap(), &[]);
        capture.push(Side::Request, &compressed_produce(&b"open-sesame ".repeat(20), 4), &[]);
        fs::write(&path, &capture.bytes).unwrap();
        slice(&[], &path, &result);
        assert!(has_password(&path) && !has_password(&result), "{option}");
    }
}

#[test]
fn keeps_topic_names_and_who_closed_the_connection() {
    let folder = TempDir::new().unwrap();
    let (path, result) = (project_path("captures/44-java-failover.pcap"), folder.path().join("slice.pcapng"));
    let report = slice(&["-f", "unanswered Produce", "--summary", "json"], &path, &result);
    // Four requests, and a Metadata exchange.
    assert_eq!(serde_json::from_str::<serde_json::Value>(&report).unwrap()["saved"], 6);
    let list = stdout(&["list", "--exchanges", "-f", "Produce topic=orders", result.to_str().unwrap()]);
    assert_eq!(list.matches("no answer, connection closed").count(), 4, "{list}");
}

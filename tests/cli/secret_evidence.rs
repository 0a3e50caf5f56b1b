//! Without evidence of a secret nothing is withheld, and evidence never changes which messages there are.

use std::fs;

use fastrand::Rng;
use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::Capture;
use serde_json::{Value, json};
use tempfile::NamedTempFile;

use crate::{frame, json_lines, stdout};

/// The token of PLAIN for the user `alice` and the password `hunter2`.
const TOKEN: &str = "AGFsaWNlAGh1bnRlcjI=";

fn request(api: &str, version: i16, id: usize, client: &str, body: &Value) -> Vec<u8> {
    let message = json!({ "header": { "correlationId": id, "clientId": client }, "body": body });
    kafkascope::encode_request(api, version, &message).unwrap()
}

fn response(api: &str, version: i16, id: usize, body: &Value) -> Vec<u8> {
    kafkascope::encode_response(api, version, &json!({ "header": { "correlationId": id }, "body": body })).unwrap()
}

fn log_in(capture: &mut Capture) {
    let steps =
        [("SaslHandshake", json!({ "mechanism": "PLAIN" })), ("SaslAuthenticate", json!({ "authBytes": TOKEN }))];
    for (id, (api, body)) in steps.iter().enumerate() {
        capture.push(Side::Request, &request(api, 1, id, "app", body), &[]);
        capture.push(Side::Response, &response(api, 1, id, &json!({})), &[]);
    }
}

fn run(arguments: &[&str], capture: &Capture) -> String {
    let file = NamedTempFile::new().unwrap();
    fs::write(&file, &capture.bytes).unwrap();
    stdout(&[arguments, &[file.path().to_str().unwrap()]].concat())
}

fn export(options: &[&str], capture: &Capture) -> Vec<Value> {
    json_lines(run(&[&["export"], options].concat(), capture))
}

/// Logins fail or stay unfinished, client ids change, and segments end anywhere.
#[test]
fn valid_messages_come_out_in_any_order() {
    let exchanges = [
        ("SaslHandshake", 1, json!({ "mechanism": "COMPANY-KEY" }), json!({})),
        ("SaslHandshake", 1, json!({ "mechanism": "no such name" }), json!({})),
        ("SaslAuthenticate", 2, json!({ "authBytes": TOKEN }), json!({ "errorCode": 58 })),
        ("FindCoordinator", 0, json!({ "key": "billing" }), json!({})),
        ("Metadata", 12, json!({ "topics": [{ "name": "orders" }] }), json!({})),
        ("Produce", 9, json!({ "acks": 1 }), json!({})),
        ("AlterConfigs", 2, json!({}), json!({})),
    ];
    let mut random = Rng::with_seed(1);
    let mut capture = Capture::new(&[]);
    let mut expected = Vec::new();
    for id in 0..300 {
        let (api, version, asked, answered) = random.choice(&exchanges).unwrap();
        let client = random.choice(["app", "other", ""]).unwrap();
        for (side, bytes) in [
            (Side::Request, request(api, *version, id, client, asked)),
            (Side::Response, response(api, *version, id, answered)),
        ] {
            let (first, second) = bytes.split_at(random.usize(2..bytes.len()));
            capture.push(side, first, &[]);
            capture.push(side, second, &[]);
            expected.push(json!([api, version, bytes.len(), []]));
        }
    }
    for options in [&[][..], &["--show-secrets"]] {
        let outline =
            |message: &Value| json!([message["api"], message["apiVersion"], message["size"], message["faults"]]);
        assert_eq!(export(options, &capture).iter().map(outline).collect::<Vec<_>>(), expected);
    }
}

#[test]
fn malformed_requests_without_secrets_show_all_bytes_even_after_a_login() {
    let mut capture = Capture::new(&[]);
    for (api, version, body) in [
        ("ApiVersions", 3, json!({ "clientSoftwareName": "my-client", "clientSoftwareVersion": "1.2.3" })),
        ("Metadata", 12, json!({ "topics": [{ "name": "orders" }, { "name": "payments" }] })),
        ("Fetch", 11, json!({ "topics": [{ "topic": "orders" }] })),
        ("Produce", 7, json!({ "acks": 1, "topicData": [{ "name": "orders" }] })),
        ("CreateTopics", 4, json!({ "topics": [{ "name": "orders" }] })),
        // Two long names resemble a token of PLAIN.
        ("LeaveGroup", 0, json!({ "groupId": "g".repeat(33), "memberId": "m".repeat(36) })),
    ] {
        let valid = request(api, version, 7, "app", &body);
        for offset in 17..valid.len() {
            let byte = valid[offset];
            for instead in [&[][..], &[byte, byte], &[byte.wrapping_add(1)]] {
                log_in(&mut capture);
                capture.push(Side::Request, &frame(&[&valid[4..offset], instead, &valid[offset + 1..]]), &[]);
                capture.reconnect();
            }
        }
    }
    let messages = export(&["-f", "not api=SaslAuthenticate"], &capture);
    assert!(messages.iter().filter(|message| message["faults"] != json!([])).count() > 100);
    assert_eq!(messages.iter().find(|message| message.to_string().contains("withheld")), None);
}

#[test]
fn shows_unknown_tags_and_names_a_null_token() {
    let tagged = frame(&[b"\0\x10\0\x03\0\0\0\x02\0\x01c\0\x01\x63\x0cvendor-field"]);
    let null_token = frame(&[b"\0\x24\0\x01\0\0\0\x02\0\x01c\xff\xff\xff\xff"]);
    for (bytes, expected) in [(tagged, "tag_99"), (null_token, "null")] {
        let tree = kafkascope::decode_request(&bytes).unwrap().to_string();
        assert!(tree.contains(expected) && !tree.contains("withheld"), "{tree}");
    }
}

#[test]
fn withholds_a_response_that_a_wrong_size_has_swallowed() {
    let first = response("Metadata", 1, 5, &json!({}));
    let second = response("CreateDelegationToken", 1, 6, &json!({ "hmac": TOKEN }));
    let both = kafkascope::decode_response(&frame(&[&first[4..], &second]), "Metadata", 1).unwrap();
    assert!(both.to_string().contains(&format!("<withheld: {} bytes>", second.len())), "{both}");
}

#[test]
fn withholds_a_password_that_the_size_of_the_previous_request_reaches_into() {
    let configs = json!([{ "name": "ssl.key.password", "value": "hunter2" }]);
    let body = json!({ "resources": [{ "resourceType": 4, "resourceName": "1", "configs": configs }] });
    let change = request("AlterConfigs", 1, 1, "app", &body);
    let hello = request("ApiVersions", 0, 0, "app", &json!({}));
    let mut capture = Capture::new(&[]);
    for swallowed in 1..=change.len() {
        log_in(&mut capture);
        let too_large = frame(&[&hello[4..], &change[..swallowed]]);
        capture.push(Side::Request, &too_large[..hello.len()], &[]);
        capture.push(Side::Request, &change, &[]);
        capture.reconnect();
    }
    // In base64, at each alignment.
    let has_password =
        |text: String| ["hunter", "aHVudGVy", "dW50ZXIy", "bnRlcj"].iter().any(|part| text.contains(part));
    assert!(!has_password(run(&["export"], &capture)) && has_password(run(&["export", "--show-secrets"], &capture)));
}

#[test]
fn withholds_a_request_that_has_lost_its_header() {
    let configs = json!([{ "name": "ssl.key.password", "value": "Hunter2-Passw0rd" }]);
    for (count, version, header_size) in [(1, 1, 17), (3, 1, 17), (1, 2, 18)] {
        let resources = vec![json!({ "resourceType": 4, "resourceName": "1", "configs": configs }); count];
        let whole = request("AlterConfigs", version, 3, "app", &json!({ "resources": resources }));
        let mut capture = Capture::new(&[]);
        capture.push(Side::Request, &request("ApiVersions", 0, 1, "app", &json!({})), &[]);
        capture.push(Side::Request, &frame(&[&whole[header_size..]]), &[]);
        let search = |option| export(&[option, "-f", "frame contains \"Passw0rd\""], &capture).len();
        assert_eq!((search("-q"), search("--show-secrets")), (0, 1), "{count} in v{version}");
    }
}

#[test]
fn the_answer_to_acks_0_has_a_request() {
    let mut capture = Capture::new(&[]);
    for id in 1..=3 {
        capture.push(Side::Request, &request("Produce", 7, id, "app", &json!({ "acks": 0 })), &[]);
    }
    capture.push(Side::Response, &response("Produce", 7, 2, &json!({})), &[]);
    let answer = &export(&[], &capture)[3];
    assert_eq!(json!([answer["api"], answer["apiVersion"], answer["request"]]), json!(["Produce", 7, 2]));
    for view in [&["list"][..], &["list", "--exchanges"], &["list", "--fold"]] {
        let text = run(view, &capture);
        assert!(!text.contains("request not") && !text.contains("no answer"), "{text}");
    }
}

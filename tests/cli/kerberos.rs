//! Kerberos logins: names and versions are shown, cipher texts and checksums aren't.
//!
//! The expected values are from `klist`, `kvno` and the broker's log.

use std::fs;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::pcapng;
use kafkascope_testing::leaks::Leaks;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::{capture, frame, kafkascope, stdout};

const CAPTURES: [&str; 3] = ["kerberos-java", "kerberos-kcat", "kerberos-raw"];
const SUMMARY: &str = "GSSAPI, ticket for kafka/kafka1.shop.test@SHOP.TEST, key version 7";

/// A token that was opened.
struct Token {
    bytes: Vec<u8>,
    fields: Value,
}

fn tokens(capture: &str) -> Vec<Token> {
    let mut tokens = Vec::new();
    for line in stdout(&["export", "-q", "--show-secrets", capture]).lines() {
        let body = serde_json::from_str::<Value>(line).unwrap()["body"].take();
        for key in ["authBytes", "token"] {
            if let Some(fields) = body.get(format!("_{key}")) {
                tokens.push(Token { bytes: decoded(&body[key]), fields: fields.clone() });
            }
        }
    }
    tokens
}

fn decoded(base64: &Value) -> Vec<u8> {
    STANDARD.decode(base64.as_str().unwrap()).unwrap()
}

fn secrets(tokens: &[Token]) -> Leaks {
    let pointers = ["/ticket/cipher", "/authenticator/cipher", "/cipher", "/checksum"];
    let values = tokens.iter().flat_map(|token| pointers.iter().filter_map(|pointer| token.fields.pointer(pointer)));
    let secrets: Vec<Vec<u8>> = values.map(decoded).collect();
    assert!(secrets.len() >= 4);
    Leaks::new(secrets.iter().flat_map(|secret| secret.array_windows().copied()).collect())
}

fn explain(options: &[&str], bytes: &[u8]) -> String {
    let output = kafkascope(&[&["explain", "-r", "-"], options].concat()).write_stdin(bytes).output().unwrap();
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

fn authenticate(token: &[u8]) -> Vec<u8> {
    frame(&[b"\0\x24\0\0\0\0\0\x07\0\x04shop", &frame(&[token])])
}

#[test]
fn shows_the_ticket_and_the_security_layer() {
    for name in CAPTURES {
        assert!(stdout(&["list", "-q", &capture(name)]).contains(SUMMARY), "{name}");
        let ticket = &tokens(&capture(name))[0].fields;
        assert_eq!(ticket["mechanismOid"], "1.2.840.113554.1.2.2");
        let shown = ["realm", "servicePrincipal", "keyVersion", "encryptionType"].map(|key| &ticket["ticket"][key]);
        assert_eq!(json!(shown), json!(["SHOP.TEST", ["kafka", "kafka1.shop.test"], 7, 18]), "{name}");
    }
    let java = capture("kerberos-java");
    assert!(stdout(&["list", "-q", &java]).contains("GSSAPI, security layer none, as checkout@SHOP.TEST"));
    let tree = stdout(&["show", "-q", "-m", "5", &java]);
    assert!(tree.contains("18 (aes256-cts-hmac-sha1-96)"), "{tree}");
    assert!(tree.contains("[APPLICATION 14] 713, SEQUENCE 709, [0] 3, INTEGER 1"), "{tree}");
}

#[test]
fn no_output_has_a_cipher_text_or_a_checksum() {
    let commands: [&[&str]; 8] = [
        &["show"],
        &["show", "--format", "hex"],
        &["show", "--format", "html"],
        &["export"],
        &["export", "--format", "tree"],
        &["export", "--table", "fields"],
        &["slice", "-o", "-"],
        &["slice", "--packets", "-o", "-"],
    ];
    for capture in CAPTURES.map(capture) {
        let secrets = secrets(&tokens(&capture));
        for command in commands {
            let output = kafkascope(command).arg(&capture).output().unwrap();
            assert!(!output.stdout.is_empty(), "{command:?}");
            assert_eq!(secrets.find_in_any_notation(&output.stdout), None, "{command:?} {capture}");
        }
    }
}

#[test]
fn slices_keep_the_names_unless_all_is_redacted() {
    let folder = TempDir::new().unwrap();
    let slice = folder.path().join("slice.pcapng");
    let slice = slice.to_str().unwrap();
    for capture in CAPTURES.map(capture) {
        for level in ["secrets", "records"] {
            stdout(&["slice", "--redact", level, "-o", slice, &capture]);
            assert!(stdout(&["list", "-q", slice]).contains(SUMMARY), "{level} {capture}");
        }
        stdout(&["slice", "--redact", "all", "-o", slice, &capture]);
        let contents = String::from_utf8_lossy(&fs::read(slice).unwrap()).to_lowercase();
        assert!(!contents.contains("shop.test"), "{capture}");
        assert_eq!(tokens(slice)[0].fields["ticket"]["keyVersion"], 7);
    }
}

#[test]
fn pasted_tokens_are_opened() {
    let tokens = tokens(&capture("kerberos-kcat"));
    let secrets = secrets(&tokens);
    for (token, field) in tokens.iter().zip(["\"kafka1.shop.test\"", "AP-REP", "SecurityLayers", "SecurityLayers"]) {
        let response = frame(&[b"\0\0\0\x07\0\0\xff\xff", &frame(&[&token.bytes])]);
        for bytes in [token.bytes.clone(), frame(&[&token.bytes]), authenticate(&token.bytes), response] {
            let text = explain(&[], &bytes);
            assert!(text.contains(field), "{text}");
            assert_eq!(secrets.find_in_any_notation(text.as_bytes()), None);
        }
    }
}

#[test]
fn an_incomplete_token_stays_withheld_whole() {
    let tokens = tokens(&capture("kerberos-kcat"));
    let cut = &tokens[0].bytes[..400];
    let text = explain(&[], cut);
    assert!(text.contains("like a Kerberos token") && text.contains("<withheld: 400 bytes>"), "{text}");
    let text = explain(&["--as", "SaslGssapiRequest"], cut);
    assert!(text.contains("<withheld: 400 bytes>") && !text.contains("SHOP"), "{text}");
}

/// All of the incomplete token counts as a secret, also the plain bytes that it shares with the other one.
#[test]
fn a_slice_can_have_a_token_and_an_incomplete_copy() {
    let token = &tokens(&capture("kerberos-kcat"))[0].bytes;
    let capture = pcapng(&[(Side::Request, authenticate(token)), (Side::Request, authenticate(&token[..400]))], &[]);
    let list = kafkascope(&["list", "-q", "-"]).write_stdin(capture.clone()).assert().success();
    assert!(String::from_utf8_lossy(&list.get_output().stdout).contains(SUMMARY));
    let slice = kafkascope(&["slice", "-o", "-", "-"]).write_stdin(capture).assert().success();
    assert_eq!(secrets(&tokens(&crate::capture("kerberos-kcat"))).find(&slice.get_output().stdout), None);
}

#[test]
fn tokens_of_the_broker_are_withheld_with_a_wrong_correlation_id() {
    let tokens = tokens(&capture("kerberos-kcat"));
    let secrets = secrets(&tokens);
    for token in &tokens {
        let response = frame(&[b"\0\0\0\x03\0\0\xff\xff", &frame(&[&token.bytes]), &[0; 8]]);
        // Metadata and Heartbeat. The second response also has a byte too many.
        let requests: [&[u8]; 2] =
            [b"\0\x03\0\x01\0\0\0\x03\0\x01c\0\0\0\0", b"\0\x0c\0\0\0\0\0\x03\0\x01c\0\0\0\0\0\0\0\0"];
        for (request, response) in requests.into_iter().zip([response.clone(), frame(&[&response[4..], &[7]])]) {
            let capture = pcapng(&[(Side::Request, frame(&[request])), (Side::Response, response)], &[]);
            for command in [&["export", "--table", "fields"][..], &["show"], &["slice"], &["slice", "--packets"]] {
                let output = kafkascope(&[command, &["-"]].concat()).write_stdin(capture.clone()).output().unwrap();
                assert!(output.status.success());
                assert_eq!(secrets.find_in_any_notation(&output.stdout), None, "{command:?}");
            }
        }
    }
}

#[test]
fn a_session_id_that_starts_like_a_wrap_token_is_shown() {
    let header = serde_json::json!({"correlationId": 1});
    let body = serde_json::json!({"sessionId": 0x0504_00ff, "responses": [{"topic": "orders"}]});
    let request = kafkascope::encode_request("Fetch", 11, &serde_json::json!({"header": header, "body": {}}));
    let response = kafkascope::encode_response("Fetch", 11, &serde_json::json!({"header": header, "body": body}));
    let capture = pcapng(&[(Side::Request, request.unwrap()), (Side::Response, response.unwrap())], &[]);
    let output = kafkascope(&["export", "-m", "2", "-"]).write_stdin(capture).output().unwrap();
    let message: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(message["body"]["responses"][0]["topic"], "orders");
}

#[test]
fn a_ticket_without_a_handshake_is_named() {
    let capture = capture("kerberos-no-handshake");
    for command in [&["list"][..], &["list", "--fold"], &["check"]] {
        let text = stdout(&[command, &["-q", &capture]].concat());
        assert!(text.contains("kafka/kafka-1.shop.test@SHOP.TEST"), "{text}");
    }
}

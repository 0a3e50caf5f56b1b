//! Secrets are withheld in all output formats, including those in decoded tokens.

use std::fs;

use assert_cmd::Command;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kafkascope_protocol::dissect::{self, DecodeOptions, Member, Part, Span, Visitor};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use kafkascope_testing::capture::Capture;
use serde_json::Value;
use tempfile::TempDir;

use crate::stdout;

/// Runs a command with a capture.
fn run(arguments: &[&str], capture: &str) -> String {
    let capture = format!("{}/captures/{capture}.pcap", env!("CARGO_MANIFEST_DIR"));
    let output = Command::cargo_bin("kafkascope").unwrap().args(arguments).arg(capture).output().unwrap();
    String::from_utf8(output.stdout).unwrap()
}

/// The SASL tokens in a capture, decoded and as bytes.
fn tokens(capture: &str) -> Vec<(Value, Vec<u8>)> {
    let mut tokens = Vec::new();
    for line in run(&["export", "--show-secrets"], capture).lines() {
        let message: Value = serde_json::from_str(line).unwrap();
        let (field, decoded) = match message["api"].as_str() {
            Some("SaslToken") => ("token", "_token"),
            Some("SaslAuthenticate") => ("authBytes", "_authBytes"),
            _ => continue,
        };
        let bytes = STANDARD.decode(message["body"][field].as_str().unwrap()).unwrap();
        tokens.push((message["body"][decoded].clone(), bytes));
    }
    tokens
}

fn hex(bytes: &[u8]) -> String {
    let digits = bytes.iter().flat_map(|byte| [byte >> 4, byte & 15]);
    digits.map(|digit| char::from_digit(digit.into(), 16).unwrap()).collect()
}

/// Texts that must not be printed: the secrets in tokens, and the tokens themselves.
fn secrets(capture: &str) -> Vec<String> {
    let mut secrets = Vec::new();
    for (decoded, bytes) in tokens(capture).into_iter().filter(|(_, bytes)| !bytes.is_empty()) {
        for key in ["password", "salt", "proof", "serverSignature"] {
            if let Some(secret) = decoded[key].as_str() {
                secrets.extend([secret.to_owned(), STANDARD.encode(secret), hex(secret.as_bytes())]);
            }
        }
        secrets.extend([STANDARD.encode(&bytes), hex(&bytes[..bytes.len().min(12)])]);
    }
    secrets
}

#[test]
fn withholds_secrets_in_tokens() {
    let captures = [
        ("39-sarama-sasl-v0-scram", 16),
        ("44-franz-sasl-scram256", 32),
        ("44-java-sasl-plain", 10),
        ("44-java-sasl-oauth", 10),
        ("44-java-tokens", 0),
    ];
    for (capture, count) in captures {
        let all = tokens(capture);
        assert!(count == 0 || all.len() == count, "{capture}: {}", all.len());
        let secrets = secrets(capture);
        std::assert_matches!(secrets[..], [_, ..]);
        for arguments in [&["list"][..], &["show"], &["show", "-v"], &["export"], &["export", "--format", "tree"]] {
            let output = run(arguments, capture);
            for secret in &secrets {
                assert!(!output.contains(secret), "{arguments:?} of {capture} shows {secret}");
            }
            // The JSON Web Token is unsecured, so its tree has no signature to withhold.
            let has_no_secret = arguments[0] == "list" || (arguments != ["export"] && capture == "44-java-sasl-oauth");
            assert!(has_no_secret || output.contains("<withheld: "), "{arguments:?} of {capture}");
        }
        // Make sure that the search above works: the secrets are shown on request.
        let output = run(&["show", "--show-secrets"], capture);
        let shown = |secret: &str| output.contains(secret);
        for (decoded, _) in &all {
            for key in ["password", "salt", "proof", "serverSignature"] {
                assert!(decoded[key].as_str().is_none_or(shown), "{capture}: {key}");
            }
        }
    }
}

/// Runs `explain` with a token.
fn explain(arguments: &[&str], token: &[u8]) -> String {
    crate::stdout(&[&["explain", "-q"], arguments, &[&STANDARD.encode(token)]].concat())
}

#[test]
fn withholds_secrets_in_pasted_tokens() {
    let opaque = b"n,,\x01auth=Bearer vF9dft4qmTc2Nvb3RlckBhbHRhdmlzdGEuY29tCg==\x01\x01";
    let cases: [(&str, &[u8], &str, &str); 6] = [
        ("sasl-plain", b"\0alice\0throwaway", "alice", "throwaway"),
        ("sasl-scram", b"n,,n=alice,r=fyko+d2lbbFgONRv9qkxdawL", "fyko+d2lbbFgONRv9qkxdawL", "-"),
        ("sasl-scram", b"c=biws,r=abcdef,p=v0X8v3Bz2T0CJGbJQyF0X+HI4Ts=", "abcdef", "v0X8v3Bz2T0CJGbJQyF0X"),
        ("sasl-oauthbearer", opaque, "Bearer", "vF9dft4qmTc2Nvb3"),
        ("sasl-oauthbearer", b"{\"status\":\"invalid_token\"}", "invalid_token", "-"),
        // A token of another mechanism: undecoded bytes can be secret.
        ("sasl-scram", b"nobody\0throwaway", "n, y or p=", "throwaway"),
    ];
    for (name, token, shown, withheld) in cases {
        for format in ["text", "json", "tree"] {
            let output = explain(&["--as", name, "--format", format], token);
            assert!(output.contains(shown), "{name} as {format}: {output}");
            if withheld == "-" {
                continue;
            }
            let hidden = [withheld.to_owned(), STANDARD.encode(token), hex(&token[token.len() - 8..])];
            assert!(!hidden.iter().any(|hidden| output.contains(hidden)), "{name} as {format}: {output}");
            assert!(output.contains("<withheld: "), "{name} as {format}: {output}");
        }
    }
}

/// Tokens aren't decoded if the mechanism is unknown.
#[test]
fn withholds_tokens_of_unknown_mechanisms() {
    // SaslAuthenticate v0: key 36, version 0, correlation id 1, client id "c", and the token of PLAIN.
    let token = b"\0alice\0throwaway";
    let mut request = vec![0, 36, 0, 0, 0, 0, 0, 1, 0, 1, b'c', 0, 0, 0, token.len() as u8];
    request.extend(token);
    for format in ["text", "json", "tree"] {
        let output = explain(&["--format", format], &request);
        assert!(output.contains("<withheld: 16 bytes>"), "{output}");
        assert!(!output.contains("alice") && !output.contains(&STANDARD.encode(token)), "{output}");
    }
}

#[test]
fn withholds_client_ids_that_include_a_password() {
    let folder = TempDir::new().unwrap();
    let path = folder.path().join("secret.pcapng");
    // SaslAuthenticate v0, whose client id has the length of the whole rest.
    let rest = b"cli\0\0\0\x0e\0alice\0hunter2";
    let request = [&[0, 0, 0, 31, 0, 36, 0, 0, 0, 0, 0, 1, 0, 21][..], rest].concat();
    let mut capture = Capture::new(&[]);
    capture.push(Side::Request, &request, &[]);
    fs::write(&path, &capture.bytes).unwrap();
    let path = path.to_str().unwrap();
    for arguments in [
        &["list"][..],
        &["list", "--exchanges"],
        &["list", "--fold"],
        &["stats"],
        &["describe"],
        &["export"],
        &["show"],
    ] {
        let text = stdout(&[arguments, &[path]].concat());
        assert!(text.contains("withheld") && !text.contains("ter2"), "{arguments:?}: {text}");
    }
}

/// Undecoded requests in envelopes can contain secrets.
#[test]
fn withholds_undecoded_envelopes() {
    // Envelope v0 (key 58, flexible): a request with the unknown key 999 as compact bytes, no principal, an address.
    let inner = [&[3, 231, 0, 0, 0, 0, 0, 2, 0, 1, b'c'][..], b"throwaway"].concat();
    let mut request = vec![0, 58, 0, 0, 0, 0, 0, 1, 0, 1, b'c', 0, inner.len() as u8 + 1];
    request.extend(&inner);
    request.extend([0, 5, 127, 0, 0, 1, 0]);
    for format in ["text", "json", "tree"] {
        let output = explain(&["--format", format], &request);
        assert!(output.contains("<withheld: 20 bytes>"), "{output}");
        assert!(!output.contains(&STANDARD.encode(&inner)) && !output.contains(&hex(&inner)), "{output}");
    }
}

/// The expected results are those of `loggableValue` in Kafka 4.4, unless a comment says otherwise.
#[test]
fn withholds_configurations_unless_known_to_be_public() {
    let (topic, broker, logger, metrics, group) = (2, 4, 8, 16, 32);
    for (resource, name, value, is_shown) in [
        (broker, "log.retention.ms", "86400000", true),
        (broker, "leader.replication.throttled.rate", "1000000", true),
        (broker, "sasl.oauthbearer.client.credentials.client.id", "billing", true),
        (broker, "listener.name.internal.ssl.keystore.location", "/etc/kafka.jks", true),
        (broker, "listener.name.internal.plain.sasl.login.class", "org.example.Login", true),
        (broker, "listener.name.internal.plain.sasl.jaas.config", "hunter2", false),
        (broker, "listener.name.internal.plugin.log.dir", "hunter2", false),
        (broker, "sasl.oauthbearer.assertion.private.key.passphrase", "hunter2", false),
        (broker, "delegation.token.master.key", "hunter2", false),
        (broker, "rsm.config.storage.azure.account.key", "hunter2", false),
        (topic, "cleanup.policy", "compact,delete", true),
        (topic, "vendor.encryption", "hunter2", false),
        (group, "consumer.session.timeout.ms", "45000", true),
        (metrics, "interval.ms", "30000", true),
        (logger, "kafka.security.CredentialProvider", "DEBUG", true),
        // Kafka would log this one.
        (logger, "rsm.config.key", "hunter2", false),
    ] {
        let resources =
            serde_json::json!([{ "resourceType": resource, "configs": [{ "name": name, "value": value }] }]);
        for (api, version) in [("AlterConfigs", 0), ("AlterConfigs", 2), ("IncrementalAlterConfigs", 1)] {
            let request = serde_json::json!({ "body": { "resources": resources } });
            let frame = kafkascope::encode_request(api, version, &request).unwrap();
            let tree = kafkascope::decode_request(&frame).unwrap().to_string();
            assert_eq!(tree.contains(value), is_shown, "{tree}");
        }
    }
}

#[test]
fn withholds_configurations_in_envelopes_and_the_metadata_log() {
    let capture = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/security/config-secrets.pcapng");
    // In the request, its envelope and the record.
    assert_eq!(stdout(&["show", "--show-secrets", capture]).matches("CANARY-azurekey").count(), 3);
    for command in [
        &["show"][..],
        &["export"],
        &["export", "--table", "records"],
        &["export", "--table", "fields"],
        &["export", "--exchanges"],
        &["slice"],
    ] {
        let output = crate::kafkascope(command).arg(capture).assert().success().get_output().stdout.clone();
        let output = String::from_utf8_lossy(&output);
        assert!(output.len() > 1000, "{command:?}");
        // As text, in hex, and in base64 at each alignment.
        for canary in ["CANARY", "43414e415259", "Q0FOQVJZ", "NBTkFSW", "DQU5BUl"] {
            assert!(!output.contains(canary), "{command:?} has {canary}");
        }
    }
}

const PASSWORD: &str = "Hunter2-Passw0rd";

/// Whether an output has the start of the password as text, hex or base64.
fn has_password(output: &[u8]) -> bool {
    let output = String::from_utf8_lossy(output);
    let in_base64 = (0..3).any(|shift| output.contains(&STANDARD.encode(&PASSWORD[shift..shift + 9])));
    in_base64 || output.contains(&PASSWORD[..7]) || output.replace(' ', "").contains(&hex(&PASSWORD.as_bytes()[..5]))
}

fn alter_password(version: i16) -> Vec<u8> {
    let configs = serde_json::json!([{ "name": "ssl.key.password", "value": PASSWORD }]);
    let body = serde_json::json!({ "body": { "resources": [{ "resourceType": 4, "configs": configs }] } });
    kafkascope::encode_request("IncrementalAlterConfigs", version, &body).unwrap()
}

fn login(version: i16, token: &str) -> Vec<u8> {
    let token = serde_json::json!({ "body": { "authBytes": STANDARD.encode(token) } });
    kafkascope::encode_request("SaslAuthenticate", version, &token).unwrap()
}

/// Overwrites the withheld bytes in a copy of a frame.
struct Mask<'p>(DecodeOptions<'p>, Vec<u8>);

impl<'p> Visitor<'p> for Mask<'p> {
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.0)
    }

    fn value(&mut self, _: Member<'p>, value: dissect::Value<'_>, span: Span) {
        if let dissect::Value::Withheld(length) = value {
            self.1[(span.end() - length) as usize..span.end() as usize].fill(b'*');
        }
    }

    fn withheld(&mut self, _: Part<'static>, span: Span) {
        self.1[span.start as usize..span.end() as usize].fill(b'*');
    }
}

fn has_part_of_password(bytes: &[u8]) -> bool {
    PASSWORD.as_bytes().windows(4).any(|part| bytes.windows(4).any(|window| window == part))
}

/// A client that mixes up API keys or versions. Some layouts have a string or numbers where the password is.
#[test]
fn withholds_passwords_under_any_api_key_and_version() {
    let catalog = Catalog::builtin();
    let (plain, bearer) = (format!("\0alice\0{PASSWORD}"), format!("n,,\x01auth=Bearer {PASSWORD}\x01\x01"));
    let (mut checked, mut leaks) = (0, Vec::new());
    let frames = [alter_password(0), alter_password(1), login(1, &plain), login(2, &plain), login(2, &bearer)];
    // Without the last tag buffer, and with a stray byte.
    let rest = &login(2, &plain)[4..];
    let damaged = [crate::frame(&[&rest[..rest.len() - 1]]), crate::frame(&[rest, b"\0"])];
    for (index, mut frame) in frames.into_iter().chain(damaged).enumerate() {
        for (key, version) in (0..100_i16).flat_map(|key| (0..20_i16).map(move |version| (key, version))) {
            frame[4..8].copy_from_slice(&[key.to_be_bytes(), version.to_be_bytes()].concat());
            let layout = dissect::fit_request(&catalog, ApiKey(key), version, &frame, true, 0).layout;
            // Nothing tells a valid request from another one.
            if dissect::dissect(&layout, &frame, &mut dissect::NullVisitor).is_exact() {
                continue;
            }
            let mut mask = Mask(DecodeOptions::new(&catalog), frame.clone());
            dissect::dissect(&layout, &frame, &mut mask);
            leaks.extend(has_part_of_password(&mask.1).then_some((index, key, version)));
            checked += usize::from(layout.body.is_some());
        }
    }
    assert!(leaks.is_empty() && checked > 1000, "{checked}: {leaks:?}");
}

/// A wrong length of a name moves the counts, lengths and numbers after it into the password.
#[test]
fn no_number_spells_a_part_of_a_password() {
    let catalog = Catalog::builtin();
    let configs = serde_json::json!([{ "name": "ssl.key.password", "value": PASSWORD }]);
    let topics = serde_json::json!({ "body": { "topics": [{ "name": "first", "configs": configs }] } });
    let resources = serde_json::json!({ "body": { "resources": [{ "resourceName": "first", "configs": configs }] } });
    let mut frames = Vec::new();
    for (api, body) in
        [("CreateTopics", &topics), ("AlterConfigs", &resources), ("IncrementalAlterConfigs", &resources)]
    {
        let valid = kafkascope::encode_request(api, if api == "CreateTopics" { 4 } else { 0 }, body).unwrap();
        let name = valid.windows(5).position(|bytes| bytes == b"first").unwrap();
        for length in 6..valid.len() - name {
            frames.push([&valid[..name - 1], &[length as u8], &valid[name..]].concat());
        }
    }
    // A token without its length.
    frames.push(crate::frame(&[b"\0\x24\0\x01\0\0\0\x02\0\x01c", PASSWORD.as_bytes()]));
    let numbers = PASSWORD.as_bytes().windows(4).map(|part| i32::from_be_bytes(part.try_into().unwrap()).to_string());
    let numbers: Vec<String> = numbers.collect();
    let has_number = |text: String| numbers.iter().any(|number| text.contains(number));
    let mut revealing = 0;
    for frame in frames {
        let [key, version] = [4, 6].map(|at| i16::from_be_bytes([frame[at], frame[at + 1]]));
        let layout = dissect::fit_request(&catalog, ApiKey(key), version, &frame, true, 0).layout;
        let mut mask = Mask(DecodeOptions::new(&catalog), frame.clone());
        dissect::dissect(&layout, &frame, &mut mask);
        let message = kafkascope::decode_request(&frame).unwrap();
        assert!(!has_part_of_password(&mask.1) && !has_number(message.to_string()), "{message}");
        assert!(!message.to_string().contains("<withheld: 0 bytes>"), "{message}");
        revealing += usize::from(has_number(message.show_secrets().to_string()));
    }
    // Each API reads every part of the password as a number once.
    assert!(revealing > 3 * numbers.len(), "{revealing}");
}

#[test]
fn slices_have_no_part_of_a_mislabelled_password() {
    let folder = TempDir::new().unwrap();
    let path = folder.path().join("mislabelled.pcapng");
    let mut capture = Capture::new(&[]);
    capture.push(Side::Request, &crate::frame(&[b"\0\x12\0\0\0\0\0\x01\0\x01c"]), &[]);
    capture.push(Side::Response, &crate::frame(&[b"\0\0\0\x01\0\0\0\0\0\0"]), &[]);
    // As LeaderAndIsr v0 and Fetch v4, which have runs of int32 fields.
    for (mut frame, key, version) in [(alter_password(0), 4, 0), (login(1, &format!("\0alice\0{PASSWORD}")), 1, 4)] {
        frame[4..12].copy_from_slice(&[0, key, 0, version, 0, 0, 1, key]);
        capture.push(Side::Request, &frame, &[]);
    }
    fs::write(&path, &capture.bytes).unwrap();
    for level in ["none", "secrets", "records", "all"] {
        let output = crate::kafkascope(&["slice", "--redact", level]).arg(&path).assert().success();
        assert_eq!(has_part_of_password(&output.get_output().stdout), level == "none", "{level}");
    }
}

#[test]
fn withholds_strings_with_control_characters_in_faulty_requests() {
    let token = [b"\0\x18\x01alice\x01", PASSWORD.as_bytes()].concat();
    // SaslAuthenticate v2 of an unknown mechanism as Produce, with a stray byte or without its last one.
    for (version, end) in [(3, &[0, 0][..]), (9, &[0, 0]), (9, &[])] {
        let frame = crate::frame(&[&[0, 0, 0, version], b"\0\0\0\x02\0\x01c", &token, end]);
        let message = kafkascope::decode_request(&frame).unwrap();
        assert!(!has_password(message.to_string().as_bytes()), "{message}");
        assert!(message.show_secrets().to_string().contains(PASSWORD));
    }
    // A valid FindCoordinator request.
    let frame = crate::frame(&[b"\0\x0a\0\0\0\0\0\x02\0\x01c\0\x07orders\t"]);
    assert!(kafkascope::decode_request(&frame).unwrap().to_string().contains("orders"));
}

#[test]
fn does_not_take_any_string_for_a_sasl_token() {
    // ApiVersions v3 without ClientSoftwareVersion.
    let frame = crate::frame(&[b"\0\x12\0\x03\0\0\0\x02\0\x01c\0\x09myclient\0"]);
    let tree = kafkascope::decode_request(&frame).unwrap().to_string();
    assert!(tree.contains("myclient") && !tree.contains("withheld"), "{tree}");
}

#[test]
fn shows_what_the_snap_length_left_of_a_valid_request() {
    let catalog = Catalog::builtin();
    // FindCoordinator v0, whose key ends in the missing bytes or after them, and SaslAuthenticate v0.
    for (key, length, is_shown) in [(10, &[0, 16][..], true), (10, &[0, 17], true), (36, &[0, 0, 0, 16], false)] {
        let frame = crate::frame(&[&[0, key, 0, 0], b"\0\0\0\x02\0\x01c", length, PASSWORD.as_bytes()]);
        let frame = &frame[..frame.len() - 6];
        let layout = dissect::fit_request(&catalog, ApiKey(key.into()), 0, frame, true, 6).layout;
        let mut mask = Mask(DecodeOptions::new(&catalog), frame.to_vec());
        dissect::dissect(&layout, frame, &mut mask);
        assert_eq!(has_part_of_password(&mask.1), is_shown, "{key}, {length:?}");
    }
}

#[test]
fn withholds_undecoded_bytes_on_evidence_and_says_how_to_see_them() {
    let request =
        |key_and_version: &[u8], body: &[&[u8]]| crate::frame(&[key_and_version, b"\0\0\0\x02\0\x01c", &body.concat()]);
    let password = PASSWORD.as_bytes();
    let token = &[b"\0alice\0", password].concat();
    let tag = &[1, 99, token.len() as u8];
    for (what, frame) in [
        ("unknown API", request(b"\x03\xe7\0\0", &[password])),
        ("unknown version", request(b"\0\x03\0\x63", &[password])),
        ("damage", request(b"\0\x03\0\x01", &[b"\0\0\0\x01\x04\0", token])),
        ("trailing bytes", request(b"\0\x03\0\x01", &[b"\0\0\0\0", token])),
        ("next token", request(b"\0\x11\0\0", &[b"\0\x03KEY", &crate::frame(&[password])])),
        ("tag in the header", request(b"\0\x10\0\x03", &[tag, token, b"\0"])),
        ("tag in the body", request(b"\0\x10\0\x03", &[b"\0", tag, token])),
    ] {
        let folder = TempDir::new().unwrap();
        let path = folder.path().join("faulty.pcapng");
        let mut capture = Capture::new(&[]);
        capture.push(Side::Request, &crate::frame(&[b"\0\x12\0\0\0\0\0\x01\0\x01c"]), &[]);
        capture.push(Side::Response, &crate::frame(&[b"\0\0\0\x01\0\0\0\0\0\0"]), &[]);
        capture.push(Side::Request, &frame, &[]);
        fs::write(&path, &capture.bytes).unwrap();
        let run = |command: &str| {
            let output = crate::kafkascope(&command.split(' ').collect::<Vec<_>>()).arg(&path).output().unwrap();
            [output.stdout, output.stderr].concat()
        };
        for (command, option) in [
            ("show", "--show-secrets"),
            ("show --format html", "--show-secrets"),
            ("export", "--show-secrets"),
            ("slice", "--redact none"),
        ] {
            let output = run(command);
            assert!(!has_password(&output), "{what}: {command}");
            assert!(String::from_utf8_lossy(&output).contains(option), "{what}: {command}");
            assert!(has_password(&run(&format!("{command} {option}"))), "{what}: {command} {option}");
        }
    }
}

#[test]
fn shows_a_few_stray_bytes_and_the_fields_of_a_faulty_request() {
    let frame = crate::frame(&[b"\0\x03\0\x01\0\0\0\x02\0\x01c\0\0\0\x01\0\x06orders\x01\x02\x03"]);
    let tree = kafkascope::decode_request(&frame).unwrap().to_string();
    assert!(tree.contains("orders") && tree.contains("trailing") && !tree.contains("withheld"), "{tree}");
}

#[test]
fn withholds_values_that_a_response_marks_as_sensitive() {
    let config = |name: &str, is_sensitive: bool| {
        let synonyms = serde_json::json!([{ "name": "log.retention.ms", "value": format!("{name}-synonym") }]);
        let value = format!("{name}-value");
        serde_json::json!({ "name": name, "value": value, "isSensitive": is_sensitive, "synonyms": synonyms })
    };
    for (api, list, versions) in [("DescribeConfigs", "results", 0..=4), ("CreateTopics", "topics", 5..=7)] {
        for version in versions {
            let has_synonyms = api == "DescribeConfigs" && version > 0;
            let mut configs = [config("before", false), config("licence", true), config("after", false)];
            for config in configs.iter_mut().filter(|_| !has_synonyms) {
                config.as_object_mut().unwrap().remove("synonyms");
            }
            let response = serde_json::json!({ "body": { list: [{ "configs": configs }] } });
            let frame = kafkascope::encode_response(api, version, &response).unwrap();
            let tree = kafkascope::decode_response(&frame, api, version).unwrap().to_string();
            assert!(!tree.contains("licence-") && tree.contains("before-value"), "{tree}");
            assert!(tree.contains("after-value") && tree.contains("after-synonym") == has_synonyms, "{tree}");
        }
    }
}

#[test]
fn withholds_oauthbearer_extensions_unless_known_to_be_public() {
    let token = format!("n,,\x01auth=Bearer abc\x01logicalCluster=lkc-4711\x01apiKey={PASSWORD}\x01\x01");
    let output = explain(&["--as", "sasl-oauthbearer"], token.as_bytes());
    assert!(output.contains("lkc-4711") && output.contains("apiKey") && !output.contains(PASSWORD), "{output}");
}

fn in_security_capture(command: &str, capture: &str) -> String {
    let path = format!("{}/tests/data/security/{capture}.pcap", env!("CARGO_MANIFEST_DIR"));
    stdout(&command.split(' ').chain([path.as_str()]).collect::<Vec<_>>())
}

#[test]
fn a_login_with_a_wrong_api_key_is_withheld_and_named() {
    let list = in_security_capture("list", "wrong-key");
    assert_eq!(list.matches("body withheld").count(), 2, "{list}");
    assert!(!list.contains("Zq7") && !in_security_capture("export", "wrong-key").contains("Zq7"));
    assert!(
        in_security_capture("show", "wrong-key").contains("looks like a SASL token, which belongs in SaslAuthenticate")
    );
    assert!(in_security_capture("show --show-secrets", "wrong-key").contains("Zq7wXk9vRt2mYp4sLh6n"));
}

#[test]
fn a_token_without_a_handshake_has_no_header() {
    let token: Value = serde_json::from_str(in_security_capture("export -m 3", "bare-token").trim()).unwrap();
    assert_eq!((&token["api"], &token["correlationId"]), (&"SaslToken".into(), &Value::Null));
    assert_eq!(token["body"]["token"], "<withheld: 25 bytes>");
    let findings = in_security_capture("check", "bare-token");
    assert!(findings.contains("sasl-sequence") && findings.contains("SASL token"), "{findings}");
}

/// The captures differ in a password that the snap length has cut off.
#[test]
fn withholds_the_checksums_of_cut_packets() {
    let [one, other] = ["snapped-a", "snapped-b"].map(|name| in_security_capture("show --packet 8", name));
    assert_eq!(one, other);
    let [one, other] =
        ["snapped-a", "snapped-b"].map(|name| in_security_capture("show --show-secrets --packet 8", name));
    assert_ne!(one, other);
}

#[test]
fn names_the_mistake_in_a_login_without_reading_its_token() {
    let valid = login(2, &format!("\0alice\0{PASSWORD}"));
    let output = explain(&[], &crate::frame(&[&valid[4..valid.len() - 1]]));
    assert!(output.contains("mistake: the body lacks the tagged-fields byte at its end"), "{output}");
    assert!(!has_password(output.as_bytes()), "{output}");
}

#[test]
fn a_malformed_configuration_needs_show_secrets_for_its_repair() {
    let valid = alter_password(1);
    let malformed = crate::frame(&[&valid[4..valid.len() - 1]]);
    let output = explain(&[], &malformed);
    assert!(output.contains("--show-secrets shows the mistake") && !has_password(output.as_bytes()), "{output}");
    assert!(explain(&["--show-secrets"], &malformed).contains("the body lacks the tagged-fields byte"));
}

/// Valid requests have no secret, even before the end of a login.
#[test]
fn shows_valid_requests_that_interrupt_a_login() {
    let folder = TempDir::new().unwrap();
    let path = folder.path().join("early.pcapng");
    let mut capture = Capture::new(&[]);
    capture.push(Side::Request, &crate::frame(&[b"\0\x11\0\x01\0\0\0\x01\0\x01c\0\x05PLAIN"]), &[]);
    capture.push(Side::Request, &crate::frame(&[b"\0\x11\0\x01\0\0\0\x02\0\x01c\0\x06GSSAPI"]), &[]);
    capture.push(Side::Request, &crate::frame(&[b"\0\x03\0\x01\0\0\0\x03\0\x01c\0\0\0\x01\0\x06orders"]), &[]);
    fs::write(&path, &capture.bytes).unwrap();
    let list = stdout(&["list", path.to_str().unwrap()]);
    assert!(list.contains("GSSAPI") && list.contains("orders") && !list.contains("withheld"), "{list}");
}

#[test]
fn shows_client_ids_that_end_in_a_newline() {
    assert!(in_security_capture("list", "newline-id").contains(r"billing\n"));
    let findings = in_security_capture("check", "newline-id");
    let filter = findings.split("(list -f '").nth(1).unwrap().split("')").next().unwrap();
    let path = format!("{}/tests/data/security/newline-id.pcap", env!("CARGO_MANIFEST_DIR"));
    assert!(stdout(&["export", "-f", filter, &path]).contains(r#""clientId":"billing\n""#), "{filter}");
}

#[test]
fn withheld_client_ids_can_be_selected_and_shown() {
    let folder = TempDir::new().unwrap();
    let path = folder.path().join("odd.pcapng");
    let mut capture = Capture::new(&[]);
    capture.push(Side::Request, &crate::frame(&[b"\0\x12\0\0\0\0\0\x01\0\x08bill\0ing"]), &[]);
    capture.push(Side::Response, &crate::frame(&[b"\0\0\0\x01\0\0\0\0\0\0"]), &[]);
    fs::write(&path, &capture.bytes).unwrap();
    let path = path.to_str().unwrap();
    assert_eq!(stdout(&["export", "-f", r#"client_id="(withheld)""#, path]).lines().count(), 2);
    assert!(!stdout(&["list", path]).contains("bill") && stdout(&["list", "--show-secrets", path]).contains("bill"));
}

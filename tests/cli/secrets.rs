//! Secrets are withheld in all output formats, including those in decoded tokens.

use std::fs;

use assert_cmd::Command;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kafkascope::protocol::Side;
use serde_json::Value;
use tempfile::TempDir;

use crate::capture::Capture;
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
        assert!(!secrets.is_empty());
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
    for arguments in [&["list"][..], &["list", "--exchanges"], &["stats"], &["export"], &["show"]] {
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
    let capture = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/defects/config-secrets.pcapng");
    // In the request, its envelope and the record.
    assert_eq!(stdout(&["show", "--show-secrets", capture]).matches("CANARY-azurekey").count(), 3);
    for command in [&["show"][..], &["export"], &["export", "--table", "records"], &["slice"]] {
        let output = crate::kafkascope(command).arg(capture).assert().success().get_output().stdout.clone();
        let output = String::from_utf8_lossy(&output);
        assert!(output.len() > 1000, "{command:?}");
        // As text, and in base64 at each alignment.
        for canary in ["CANARY", "Q0FOQVJZ", "NBTkFSW", "DQU5BUl"] {
            assert!(!output.contains(canary), "{command:?} has {canary}");
        }
    }
}

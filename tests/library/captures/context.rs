//! Payloads that are decoded with information from other messages: SASL tokens, and group metadata in old versions.

use kafkascope_testing::json::Json;
use kafkascope_testing::{export, lines, project_path, read};

/// The SASL tokens in a capture: connection, mechanism, decoded token.
fn tokens(name: &str) -> Vec<(i64, String, Json)> {
    let mut tokens = Vec::new();
    for message in export(&project_path("captures").join(name)) {
        let (field, decoded) = match message.at("api").text() {
            Some("SaslAuthenticate") => ("authBytes", "_authBytes"),
            Some("SaslToken") => ("token", "_token"),
            _ => continue,
        };
        let body = message.at("body");
        assert_eq!(message.at("faults").elements().len(), 0);
        if body.at(field).text() == Some("") {
            continue;
        }
        let mechanism = message.at("mechanism").text().unwrap().to_owned();
        tokens.push((message.at("connection").int().unwrap(), mechanism, body.at(decoded).clone()));
    }
    tokens
}

#[test]
fn decodes_plain_tokens() {
    let all = tokens("44-java-sasl-plain.pcap");
    assert_eq!(all.len(), 5);
    for (_, mechanism, token) in all {
        assert_eq!(mechanism, "PLAIN");
        assert_eq!(token, Json::read(br#"{"username":"alice","password":"throwaway"}"#).unwrap());
    }
}

/// Checks the four SCRAM messages of each connection (RFC 5802): the server's nonce extends the client's, and proofs
/// have the size of the hash.
fn check_scram(name: &str, hash: &str, proof: usize, user: &str) {
    let all = tokens(name);
    let scram: Vec<_> = all.iter().filter(|(_, mechanism, _)| mechanism == hash).collect();
    assert!(!scram.is_empty() && scram.len() % 4 == 0, "{name}: {}", scram.len());
    let mut by_connection = std::collections::BTreeMap::<i64, Vec<&Json>>::new();
    for (connection, _, token) in scram {
        by_connection.entry(*connection).or_default().push(token);
    }
    for steps in by_connection.values().flat_map(|tokens| tokens.chunks(4)) {
        let [client_first, server_first, client_final, server_final] = steps else { panic!("{name}: {steps:?}") };
        let text = |token: &Json, key: &str| token.at(key).text().unwrap().to_owned();
        assert_eq!(text(client_first, "username"), user);
        assert!(text(server_first, "nonce").starts_with(&text(client_first, "nonce")));
        assert_eq!(server_first.at("iterations").int(), Some(4096));
        assert_eq!(server_first.at("nonce"), client_final.at("nonce"));
        assert_eq!(text(client_final, "channelBinding"), "biws");
        assert_eq!(text(client_final, "proof").len(), proof);
        assert_eq!(text(server_final, "serverSignature").len(), proof);
    }
}

#[test]
fn decodes_scram_tokens() {
    check_scram("44-franz-sasl-scram256.pcap", "SCRAM-SHA-256", 44, "alice");
    // After SaslHandshake v0 the tokens have no header.
    check_scram("39-sarama-sasl-v0-scram.pcap", "SCRAM-SHA-256", 44, "alice");
    check_scram("44-kafkapython-sasl-scram512.pcap", "SCRAM-SHA-512", 88, "alice");
}

#[test]
fn decodes_delegation_token_authentication() {
    let all = tokens("44-java-tokens.pcap");
    let created = lines(&read(&project_path("tests/expected/44-java-tokens/requests.jsonl.gz")));
    let created: Vec<&str> = created.iter().filter_map(|line| line.at("response").at("tokenId").text()).collect();
    let first =
        all.iter().find(|(_, mechanism, token)| mechanism == "SCRAM-SHA-256" && token.at("username").text().is_some());
    let (_, _, token) = first.unwrap();
    assert_eq!(token.at("tokenAuth").text(), Some("true"));
    // The username is the id of a token created by the broker.
    assert!(created.contains(&token.at("username").text().unwrap()), "{token:?}");
    assert!(all.iter().any(|(_, mechanism, _)| mechanism == "PLAIN"));
}

#[test]
fn decodes_bearer_tokens() {
    let all = tokens("44-java-sasl-oauth.pcap");
    assert_eq!(all.len(), 5);
    for (_, mechanism, token) in all {
        assert_eq!(mechanism, "OAUTHBEARER");
        let [pair] = token.at("pairs").elements() else { panic!("{token:?}") };
        assert_eq!(*pair.at("header"), Json::read(br#"{"alg":"none"}"#).unwrap());
        assert_eq!(pair.at("claims").at("sub").text(), Some("admin"));
        assert_eq!((pair.at("name").text(), pair.at("scheme").text()), (Some("auth"), Some("Bearer")));
    }
}

#[test]
fn decodes_group_metadata_without_protocol_type() {
    for name in ["39-aiokafka-zstd.pcap", "39-java-0.10.2.2-none.pcap", "39-sarama-0.10.pcap", "39-kafkajs-none.pcap"] {
        let (mut members, mut assignments) = (0, 0);
        for message in export(&project_path("captures").join(name)) {
            let body = message.at("body");
            match (message.at("api").text(), message.at("type").text()) {
                (Some("JoinGroup"), Some("response")) => {
                    assert!(message.at("apiVersion").int() < Some(7), "{name}");
                    for member in body.at("members").elements() {
                        assert!(!member.at("_metadata").at("topics").elements().is_empty(), "{name}: {member:?}");
                        members += 1;
                    }
                }
                (Some("SyncGroup"), Some("request")) => {
                    assert!(message.at("apiVersion").int() < Some(5), "{name}");
                    for assignment in body.at("assignments").elements() {
                        let partitions = assignment.at("_assignment").at("assignedPartitions").elements();
                        assert!(!partitions.is_empty(), "{name}: {assignment:?}");
                        assignments += 1;
                    }
                }
                (Some("SyncGroup"), Some("response")) => {
                    let partitions = body.at("_assignment").at("assignedPartitions").elements();
                    assert!(!partitions.is_empty(), "{name}: {body:?}");
                    assignments += 1;
                }
                _ => {}
            }
        }
        assert!(members > 0 && assignments > 1, "{name}: {members} members, {assignments} assignments");
    }
}

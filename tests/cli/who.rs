//! Brokers by id and name, and clients by process and pod.

use std::collections::{BTreeMap, BTreeSet};

use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::Capture;
use kafkascope_testing::{project_path, read};
use serde_json::{Value, json};

use crate::{frame, json_values, kafkascope, stdout};

/// The id and name at each address. Each address has only one line.
fn brokers(capture: &str) -> BTreeMap<String, (Option<i64>, String)> {
    let text = stdout(&["list", "-q", "--fields", "broker,broker_id,broker_name", capture]);
    let lines: BTreeSet<Vec<&str>> = text.lines().map(|line| line.split('\t').collect()).collect();
    let brokers: BTreeMap<_, _> =
        lines.iter().map(|cells| (cells[0].to_owned(), (cells[1].parse().ok(), cells[2].to_owned()))).collect();
    assert_eq!(brokers.len(), lines.len());
    brokers
}

#[test]
fn brokers_have_the_ids_of_their_settings() {
    let truth: Value =
        serde_json::from_slice(&read(&project_path("tests/data/clusters/all-hosts.truth.json"))).unwrap();
    let found = brokers("tests/data/clusters/all-hosts.pcap.gz");
    let known: BTreeMap<&String, i64> = found.iter().filter_map(|(address, (id, _))| Some((address, (*id)?))).collect();
    assert_eq!(json!(known), truth["brokers"]);
    assert_eq!(found["10.83.0.12:9092"].1, "10.83.0.12");
}

/// Behind NAT and a load balancer, only the leaders of partitions show who answers.
#[test]
fn brokers_are_known_at_addresses_that_they_do_not_advertise() {
    for (capture, addresses) in [("kubernetes", 11), ("load-balancer", 7)] {
        let found = brokers(&format!("tests/data/clusters/{capture}.pcap.gz"));
        assert_eq!(found.len(), addresses);
        for (address, (id, _)) in &found {
            // The host or else the port ends with the broker's id. Those for bootstrapping end with 0, or are the balancer's 9092.
            let (host, port) = address.split_once(':').unwrap();
            let numbered = if port.len() == 5 { port } else { host };
            let expected = numbered[numbered.len() - 1..].parse().ok().filter(|id| *id > 0);
            assert_eq!(*id, expected, "{capture}: {address}");
        }
    }
}

#[test]
fn behind_one_address_with_several_brokers_the_id_is_unknown() {
    let expected = [("10.82.0.50:9092".to_owned(), (None, "10.82.0.50".to_owned()))];
    assert_eq!(brokers("tests/data/clusters/one-lb.pcap.gz"), expected.into());
}

fn encoded(messages: &[Value]) -> Vec<Vec<u8>> {
    let bytes = |message: &Value| {
        kafkascope(&["encode", "--format", "raw"])
            .write_stdin(message.to_string())
            .assert()
            .success()
            .get_output()
            .stdout
            .clone()
    };
    messages.iter().map(bytes).collect()
}

fn message(api: &str, side: &str, body: &Value) -> Value {
    json!({"api": api, "apiVersion": 11, "type": side, "correlationId": 1, "body": body})
}

/// The id and name of a server at 10.0.0.1:9092 that sends this metadata, and then has these exchanges.
fn id_with(metadata: &Value, exchanges: &[Vec<Value>]) -> Value {
    let lookup = vec![message("Metadata", "request", &json!({})), message("Metadata", "response", metadata)];
    let mut capture = Capture::new(&[]);
    for exchange in [&lookup].into_iter().chain(exchanges) {
        for (side, frame) in [Side::Request, Side::Response].into_iter().zip(encoded(exchange)) {
            capture.push(side, &frame, &[]);
        }
        capture.reconnect();
    }
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, capture.bytes).unwrap();
    // The first message is before any proof.
    let first =
        stdout(&["export", "-q", "-m", "1", "--fields", "broker_id,broker_name", file.path().to_str().unwrap()]);
    json_values(first.as_bytes()).remove(0)
}

/// Lists two brokers, of which broker N leads partition N in epoch 7.
fn two_brokers(hosts: [&str; 2]) -> Value {
    let brokers = [1, 2].map(|id| json!({"nodeId": id, "host": hosts[id - 1], "port": 9092}));
    let partitions = [1, 2].map(|id| json!({"partitionIndex": id, "leaderId": id, "leaderEpoch": 7}));
    json!({"brokers": brokers, "topics": [{"name": "shop", "partitions": partitions}]})
}

/// Without an error code, there is no response.
fn fetch(partition: i64, epoch: i64, rack: &str, error: Option<i64>) -> Vec<Value> {
    let asked = json!([{"topic": "shop", "partitions": [{"partition": partition, "currentLeaderEpoch": epoch}]}]);
    let mut exchange = vec![message("Fetch", "request", &json!({"topics": asked, "rackId": rack}))];
    if let Some(error) = error {
        let answered = json!([{"topic": "shop", "partitions": [{"partitionIndex": partition, "errorCode": error}]}]);
        exchange.push(message("Fetch", "response", &json!({"responses": answered})));
    }
    exchange
}

#[test]
fn only_a_served_fetch_from_the_current_leader_proves_a_broker_with_a_name() {
    const OK: Option<i64> = Some(0);
    const NOT_LEADER: Option<i64> = Some(6);
    let id_after = |exchanges: &[Vec<Value>]| id_with(&two_brokers(["kafka-1", "kafka-2"]), exchanges);
    let unknown = json!({"broker_id": null, "broker_name": null});
    assert_eq!(id_after(&[fetch(2, 7, "", OK)]), json!({"broker_id": 2, "broker_name": "kafka-2"}));
    assert_eq!(id_after(&[]), unknown);
    assert_eq!(id_after(&[fetch(2, 7, "", None)]), unknown, "the client has only copied the epoch");
    assert_eq!(id_after(&[fetch(2, 7, "", NOT_LEADER)]), unknown, "the name leads to another broker");
    assert_eq!(id_after(&[fetch(2, 6, "", OK)]), unknown, "another epoch may have had another leader");
    assert_eq!(id_after(&[fetch(2, 7, "zone-a", OK)]), unknown, "a client in a rack may fetch from a follower");
    assert_eq!(id_after(&[fetch(2, 7, "", OK), fetch(1, 7, "", OK)]), unknown, "the address leads to both");
    let behind_balancer = id_with(&two_brokers(["balancer"; 2]), &[fetch(2, 7, "", OK)]);
    assert_eq!(behind_balancer, json!({"broker_id": null, "broker_name": "balancer"}));
}

#[test]
fn a_fenced_broker_is_not_taken_for_the_only_one_that_it_lists() {
    let id = |host: &str, replicas: &[i64]| {
        let partitions = json!([{"partitionIndex": 0, "leaderId": 2, "replicaNodes": replicas}]);
        let brokers = json!([{"nodeId": 2, "host": host, "port": 9092}]);
        let metadata = json!({"brokers": brokers, "topics": [{"name": "shop", "partitions": partitions}]});
        id_with(&metadata, &[])["broker_id"].as_i64()
    };
    assert_eq!(id("kafka", &[2]), Some(2));
    assert_eq!(id("localhost", &[2]), Some(2));
    assert_eq!(id("kafka-2", &[2, 1]), None);
    assert_eq!(id("10.0.0.2", &[2]), None);
}

const REQUEST: [u8; 11] = [0, 18, 0, 0, 0, 0, 0, 1, 0, 1, b'c'];
const RESPONSE: [u8; 10] = [0, 0, 0, 1, 0, 0, 0, 0, 0, 0];

fn add_exchange(capture: &mut Capture, of_request: &[&str], of_response: &[&str]) {
    for (side, body, comments) in [(Side::Request, &REQUEST[..], of_request), (Side::Response, &RESPONSE, of_response)]
    {
        capture.push(side, &frame(&[body]), &comments.iter().map(|comment| comment.as_bytes()).collect::<Vec<_>>());
    }
}

fn printed(arguments: &[&str], capture: &[u8]) -> String {
    let output = kafkascope(&[arguments, &["-q", "-"]].concat()).write_stdin(capture).assert().success();
    String::from_utf8_lossy(&output.get_output().stdout).into_owned()
}

/// The comments follow the format strings of the tools.
#[test]
fn a_connection_has_the_process_that_sends_its_requests() {
    let ptcpdump =
        ["PID: 4711\nCmd: /usr/bin/java\nArgs: java -Dpassword=Zq7w", "PodName: shop-0\nPodNamespace: default"];
    let mut capture = Capture::new(&[]);
    add_exchange(&mut capture, &ptcpdump, &["PID: 99\nCmd: /opt/broker\nArgs: broker"]);
    capture.reconnect();
    add_exchange(&mut capture, &["rustnet process=kcat pid=12 direction=outgoing"], &["rustnet direction=outgoing"]);
    capture.reconnect();
    add_exchange(&mut capture, &[], &[]);
    capture.reconnect();
    add_exchange(&mut capture, &[], &["PID=77"]);

    let expected =
        ["4711\tjava\tshop-0\n", "12\tkcat\t\n", "\t\t\n"].map(|line| line.repeat(2)).concat() + "\t\t\n77\t\t\n";
    assert_eq!(printed(&["list", "--fields", "pid,process,pod"], &capture.bytes), expected);
    assert_eq!(
        printed(&["list", "--fields", "index", "-f", "pod=shop-* or process=kcat"], &capture.bytes),
        "1\n2\n3\n4\n"
    );
    assert_eq!(printed(&["list"], &capture.bytes).lines().count(), 9, "comments have lines of their own");
    for command in ["list", "show", "export", "packets", "slice", "describe"] {
        assert!(!printed(&[command], &capture.bytes).contains("Zq7w"), "{command}");
    }
}

/// The headers follow `struct pktap_header` and `struct pktap_v2_hdr` of XNU.
#[test]
fn both_versions_of_pktap_name_the_process() {
    const RAW_IP: u8 = 12;
    let mut first = vec![0; 108];
    (first[0], first[4], first[8]) = (108, 1, RAW_IP);
    first[52..60].copy_from_slice(b"\x67\x12\0\0kcat");
    let mut second = vec![0; 48];
    (second[0], second[4], second[6], second[38]) = (48, 40, RAW_IP, 0x08);
    second[28..30].copy_from_slice(b"\x67\x12");
    second[40..44].copy_from_slice(b"kcat");

    let mut plain = Capture::new(&[]);
    add_exchange(&mut plain, &[], &[]);
    for header in [first, second] {
        let mut capture = [0xa1b2_c3d4_u32, 0x0004_0002, 0, 0, 65_535, 258].map(u32::to_le_bytes).concat();
        // The section and the interface come first.
        let mut rest = &plain.bytes[48..];
        while !rest.is_empty() {
            let word = |at: usize| u32::from_le_bytes(rest[at..at + 4].try_into().unwrap()) as usize;
            let packet = [&header, &rest[28..28 + word(20)]].concat();
            capture.extend([1, 0, packet.len() as u32, packet.len() as u32].map(u32::to_le_bytes).concat());
            capture.extend(packet);
            rest = &rest[word(4)..];
        }
        assert_eq!(printed(&["list", "--fields", "pid,process"], &capture), "4711\tkcat\n".repeat(2));
    }
}

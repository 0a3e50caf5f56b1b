use std::sync::LazyLock;

use kafkascope_protocol::dissect::Tree;
use serde_json::{Value as Json, json};

use super::*;
use crate::test_frames::{CATALOG, encode, key};

static REWRITER: LazyLock<Rewriter> = LazyLock::new(|| Rewriter::new(&CATALOG));

/// Gives each node `host`, and the port 100 plus its id; controllers 200. Returns the frame and the notes.
fn rewritten(api: &str, version: i16, frame: &[u8], host: &str) -> (Vec<u8>, Vec<String>) {
    let local = |node: Node, _| {
        let port = (node.id as u16).saturating_add(if node.is_controller { 200 } else { 100 });
        Ok(Address { host: host.to_owned(), port })
    };
    let result = REWRITER.rewrite((key(api), version), frame, local).unwrap();
    let mut out = Vec::new();
    result.write(frame, &mut out).unwrap();
    (out, result.notes)
}

fn encoded(api: &str, version: i16, body: &Json) -> Vec<u8> {
    encode(api, Side::Response, version, 0, body)
}

/// A response with these brokers, and an error with the node -1 where that is possible.
fn response(api: &str, version: i16, brokers: [(&str, u16); 2]) -> Vec<u8> {
    let id = if api == "DescribeCluster" { "brokerId" } else { "nodeId" };
    let mut nodes: Vec<Json> =
        (1..).zip(brokers).map(|(node, (host, port))| json!({ id: node, "host": host, "port": port })).collect();
    nodes.push(json!({ id: -1, "host": "", "port": -1 }));
    let mut body = match api {
        "Metadata" | "DescribeCluster" => json!({ "brokers": nodes }),
        "FindCoordinator" if version < 4 => nodes[0].clone(),
        "FindCoordinator" => json!({ "coordinators": nodes }),
        _ => json!({ "nodeEndpoints": nodes, "responses": [{}, {}] }),
    };
    if CATALOG.api_plan(key(api), Side::Response, version).unwrap().flexible {
        body["_unknownTaggedFields"] = json!([{ "tag": 77, "value": "AQID" }]);
    }
    encoded(api, version, &body)
}

/// From the schemas of Kafka 4.4.
const VERSIONS_WITH_ADDRESSES: [(&str, i16, i16); 7] = [
    ("Metadata", 0, 13),
    ("FindCoordinator", 0, 6),
    ("DescribeCluster", 0, 2),
    ("Produce", 10, 13),
    ("Fetch", 16, 18),
    ("ShareFetch", 1, 2),
    ("ShareAcknowledge", 1, 2),
];

#[test]
fn rewrites_all_versions_as_if_the_broker_had_sent_the_local_addresses() {
    // The sizes of tagged fields grow and shrink beyond one byte.
    let long = "b".repeat(130);
    for (api, first, last) in VERSIONS_WITH_ADDRESSES {
        let key = key(api);
        for version in first..=last {
            assert!(REWRITER.applies_to(key, version));
            for (real, local) in [("broker.example.com", "127.0.0.1"), (&long, "l"), ("b", &long)] {
                let frame = response(api, version, [(real, 9092), (real, 9093)]);
                let expected = response(api, version, [(local, 101), (local, 102)]);
                assert_eq!(rewritten(api, version, &frame, local), (expected, Vec::new()), "{api} v{version}");
            }
        }
    }
    assert!(!REWRITER.applies_to(ApiKey::PRODUCE, 9) && !REWRITER.applies_to(ApiKey::FETCH, 15));
}

/// A new field with an address has to be added to the proxy, or to this list.
#[test]
fn knows_all_ports_in_responses() {
    let mut others = std::collections::BTreeSet::new();
    for api in CATALOG.apis() {
        let plan = CATALOG.api_plan(api.key, Side::Response, CATALOG.api_versions(api.key, Side::Response).last);
        let is_other = |field: &&Field| &*field.name == "Port" && role(field).is_none();
        others.extend(plan.iter().flat_map(|plan| plan.fields()).filter(is_other).map(|_| api.name.as_str()));
    }
    let expected = [
        "BeginQuorumEpoch",
        "DescribeQuorum",
        "EndQuorumEpoch",
        "FetchSnapshot",
        "StreamsGroupDescribe",
        "StreamsGroupHeartbeat",
        "UpdateRaftVoter",
        "Vote",
    ];
    assert_eq!(Vec::from_iter(others), expected);
}

#[test]
fn controllers_get_other_ports_than_brokers_with_their_ids() {
    let body = |host: &str, port: u16| json!({ "endpointType": 2, "brokers": [{ "brokerId": 1, "host": host, "port": port }] });
    let (frame, _) = rewritten("DescribeCluster", 1, &encoded("DescribeCluster", 1, &body("c", 9093)), "l");
    assert_eq!(frame, encoded("DescribeCluster", 1, &body("l", 201)));
}

#[test]
fn caps_only_the_versions_of_apis_with_addresses() {
    let body = |metadata: i16| {
        let keys = [(3, metadata), (1, 12), (11, 99), (10_000, 99)];
        json!({ "apiKeys": keys.map(|(key, max)| json!({ "apiKey": key, "minVersion": 0, "maxVersion": max })) })
    };
    for version in [0, 3, 4] {
        let (frame, notes) = rewritten("ApiVersions", version, &encoded("ApiVersions", version, &body(99)), "l");
        assert_eq!(frame, encoded("ApiVersions", version, &body(13)));
        assert!(notes[0].starts_with("clients are offered at most Metadata v13 instead of v99: "), "{notes:?}");
    }
    let unsupported = json!({ "errorCode": 35, "apiKeys": [{ "apiKey": 18, "minVersion": 0, "maxVersion": 2 }] });
    let frame = encoded("ApiVersions", 0, &unsupported);
    assert_eq!(rewritten("ApiVersions", 4, &frame, "l"), (frame, Vec::new()));
}

#[test]
fn a_tagged_field_that_ends_within_an_endpoint_is_noted() {
    // The size of `NodeEndpoints` leaves out the rack and the tags of its element.
    let frame = b"\0\0\0\x25\0\0\0\x3b\0\0\0\0\0\0\0\0\0\0\0\x01\x01\0\x10\x02\0\0\0\x01\x07broker\0\0\x23\x84\0\0";
    let (_, notes) = rewritten("Fetch", 16, frame, "l");
    assert!(notes[0].starts_with("a Fetch v16 response can't be decoded completely"), "{notes:?}");
}

#[test]
fn a_response_of_an_unknown_layout_is_unchanged_and_noted() {
    let frame = [0, 0, 0, 7, 0, 0, 0, 1, 0xff, 0xff, 0xff];
    let (same, notes) = rewritten("Metadata", 99, &frame, "l");
    assert_eq!(same, frame);
    assert!(notes[0].starts_with("a Metadata v99 response can't be decoded completely"), "{notes:?}");
}

#[test]
fn damaged_responses_stay_frames_and_valid_ones_stay_valid() {
    let mut random = fastrand::Rng::with_seed(3);
    for (api, _, version) in VERSIONS_WITH_ADDRESSES {
        let original = response(api, version, [("one.example.com", 9092), ("two", 9093)]);
        for _ in 0..200 {
            let mut frame = original.clone();
            frame[random.usize(4..original.len())] = random.u8(..);
            let (changed, _) = rewritten(api, version, &frame, "localhost");
            assert_eq!(changed[..4], (changed.len() as u32 - 4).to_be_bytes());
            let faults = |frame: &[u8]| {
                let layout = fit_response(&CATALOG, key(api), version, frame, true, 0).layout;
                dissect::<dyn Visitor>(&layout, frame, &mut Tree::default()).faults
            };
            assert!(faults(&frame) > 0 || faults(&changed) == 0, "{api}: {frame:02x?}");
        }
    }
}

use kafkascope_protocol::protocol::Side;
use serde_json::json;

use super::*;
use crate::test_frames::encode;

fn request(api: &str, version: i16, correlation: i32, body: &serde_json::Value) -> Vec<u8> {
    encode(api, Side::Request, version, correlation, body)
}

fn seen(stream: &[u8], mut step: impl FnMut() -> usize) -> Vec<Seen> {
    let (catalog, mut scanner, mut all, mut rest) = (Catalog::builtin(), RequestScanner::default(), Vec::new(), stream);
    while !rest.is_empty() {
        let (now, later) = rest.split_at(step().min(rest.len()));
        scanner.push(&catalog, now, |seen| all.push(seen));
        rest = later;
    }
    all
}

fn answered(key: i16, version: i16, correlation: i32) -> Seen {
    Seen::Request(Request { correlation, key: ApiKey(key), version })
}

#[test]
fn finds_requests_however_the_stream_is_split() {
    let topics: Vec<_> = (0..200).map(|number| json!({ "name": format!("topic-{number}") })).collect();
    let stream = [
        request("Metadata", 9, 1, &json!({ "topics": topics })),
        request("Produce", 3, 2, &json!({ "acks": 0 })),
        request("Produce", 12, 3, &json!({ "acks": 0, "transactionalId": "t", "topicData": topics })),
        vec![0, 0, 0, 0],
        request("Produce", 12, 4, &json!({ "acks": -1, "topicData": topics })),
        request("SaslHandshake", 1, 5, &json!({ "mechanism": "GSSAPI" })),
        vec![0, 0, 0, 9, 0x27, 0x10, 0, 7, 0, 0, 0, 6, 0xff],
    ]
    .concat();
    let expected = [
        answered(3, 9, 1),
        answered(0, 12, 4),
        Seen::HostBoundLogin("GSSAPI"),
        answered(17, 1, 5),
        answered(10000, 7, 6),
    ];
    let mut random = fastrand::Rng::with_seed(1);
    for longest in [1, 3, 50, 2000, usize::MAX] {
        assert_eq!(seen(&stream, || random.usize(1..=longest)), expected);
    }
}

#[test]
fn stops_at_a_negative_size() {
    let stream = [vec![0xff; 4], request("Metadata", 9, 1, &json!({}))].concat();
    assert_eq!(seen(&stream, || 5), []);
}

#[test]
fn random_streams_give_the_same_requests_in_any_pieces() {
    let mut random = fastrand::Rng::with_seed(2);
    for _ in 0..100 {
        let stream: Vec<u8> = (0..600).map(|_| if random.u8(..4) == 0 { random.u8(..40) } else { 0 }).collect();
        assert_eq!(seen(&stream, || random.usize(1..9)), seen(&stream, || usize::MAX));
    }
}

#[test]
fn a_response_drops_the_requests_before_its_own() {
    let mut pending = Pending::default();
    for (correlation, key) in [(7, 0), (8, 3), (8, 18)] {
        pending.add(Request { correlation, key: ApiKey(key), version: 0 });
    }
    let keys = [99, 8, 7, 8, 8].map(|correlation| pending.answer(correlation).map(|request| request.key.0));
    assert_eq!(keys, [None, Some(3), None, Some(18), None]);
}

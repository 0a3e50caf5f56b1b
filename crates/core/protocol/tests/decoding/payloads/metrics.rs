//! Client metrics (KIP-714), compared with the JSON of the official Protocol Buffers library.

use kafkascope_protocol::encode::Datum;
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use kafkascope_testing::json::Json;
use kafkascope_testing::metrics::{is_same, samples};

use super::support::compress;
use super::{blob, bytes, decode_payload, message};

#[test]
fn metrics_match_protobuf_library() {
    let catalog = Catalog::builtin();
    for (name, payload, expected) in samples() {
        let (json, faults) = decode_payload(&catalog, "MetricsData", &payload);
        assert_eq!(faults, 0, "{name}");
        assert!(is_same(json.at("body"), &expected), "{name}\n{:?}\n{expected:?}", json.at("body"));
    }
}

#[test]
fn keeps_unknown_fields() {
    let catalog = Catalog::builtin();
    // Metric: field 1 "m"; field 13 varint 300; field 1000 (four bytes); field 99 "abc"; field 5 an empty gauge.
    let metric = bytes("0a016d 68ac02 c53e01020304 9a0603616263 2a00");
    let inside = |payload: Vec<u8>| [&[0x12, payload.len() as u8][..], &payload].concat();
    let scope = inside(metric);
    let resource = inside(scope);
    let payload = [&[0x0a, resource.len() as u8][..], &resource].concat();
    let (json, faults) = decode_payload(&catalog, "MetricsData", &payload);
    assert_eq!(faults, 0);
    let metric = super::support::at(json.at("body"), "resourceMetrics[0].scopeMetrics[0].metrics[0]");
    let expected = r#"{"name":"m","gauge":{},"_unknownTaggedFields":[
        {"tag":13,"value":"rAI="},{"tag":1000,"value":"AQIDBA=="},{"tag":99,"value":"YWJj"}]}"#;
    assert_eq!(*metric, Json::read(expected.as_bytes()).unwrap());
}

#[test]
fn decompresses_pushed_metrics() {
    let catalog = Catalog::builtin();
    for (name, payload, expected) in samples() {
        for codec in 0..5 {
            let metrics = compress(codec, &payload);
            let fields = [("compressionType", Datum::Int(codec.into())), ("metrics", blob(&metrics))];
            let (body, faults) = message(&catalog, (ApiKey(72), Side::Request, 0), &fields);
            assert_eq!(faults, 0, "{name} {codec}");
            assert!(is_same(body.at("_metrics"), &expected), "{name} {codec}");
        }
        // Unknown codecs aren't decoded.
        for codec in [5, 127, -1, -128] {
            let fields = [("compressionType", Datum::Int(codec)), ("metrics", blob(&payload))];
            let (body, faults) = message(&catalog, (ApiKey(72), Side::Request, 0), &fields);
            assert_eq!((faults, body.at("_metrics")), (0, &Json::Null));
        }
    }
    // Without metrics, nothing is decoded.
    let (body, faults) = message(&catalog, (ApiKey(72), Side::Request, 0), &[]);
    assert_eq!((faults, body.at("_metrics")), (0, &Json::Null));
}

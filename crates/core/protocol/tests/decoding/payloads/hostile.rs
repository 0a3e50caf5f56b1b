//! Truncated, corrupted and malicious payloads: decoding never panics, the tree covers every byte, and JSON is valid.

use kafkascope_protocol::dissect::{DecodeOptions, FaultKind, NodeKind, Part, Tree, dissect_payload};
use kafkascope_protocol::encode::Datum;
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use kafkascope_testing::json::Json;
use kafkascope_testing::{data, thoroughness};

use super::{blob, bytes, decode_payload, message, support};

/// Small payloads of all formats without a schema in Kafka, and of some others.
fn samples() -> Vec<(&'static str, Vec<u8>)> {
    let mut samples = Vec::new();
    for (kind, name) in [
        ("connect-metadata", "ConnectMetadata"),
        ("connect-assignment", "ConnectAssignment"),
        ("streams-assignment", "AssignmentInfo"),
        ("streams-subscription", "SubscriptionInfoData"),
    ] {
        let mut versions = Vec::new();
        for line in super::oracle(&[kind]) {
            let payload = bytes(line.at("hex").text().unwrap());
            if !versions.contains(&line.at("version").int()) && payload.len() < 400 {
                versions.push(line.at("version").int());
                samples.push((name, payload));
            }
        }
    }
    samples.push(("StickyAssignorUserData", bytes("00000001 0001 74 00000002 00000000 00000005 00000007")));
    let metrics = data::<Json>("otlp/metrics.jsonl.gz");
    let metrics = metrics.iter().map(|line| bytes(line.at("hex").text().unwrap()));
    samples.extend(
        metrics.filter(|payload| (100..700).contains(&payload.len())).take(12).map(|payload| ("MetricsData", payload)),
    );
    assert!(samples.len() > 30, "{}", samples.len());
    samples
}

#[test]
fn truncated_at_every_byte() {
    let catalog = Catalog::builtin();
    for (name, payload) in samples() {
        // The version is required.
        for length in 4..payload.len() {
            let (_, faults) = decode_payload(&catalog, name, &payload[..length]);
            // Protocol Buffers can end after any field.
            assert!(faults > 0 || matches!(name, "MetricsData" | "StickyAssignorUserData"), "{name} {length}");
        }
    }
}

#[test]
fn each_byte_changed() {
    let catalog = Catalog::builtin();
    for (name, payload) in samples() {
        // Don't change the version at the start.
        for place in 4..payload.len() {
            for mask in [0x01, 0x06, 0x80] {
                let mut corrupted = payload.clone();
                corrupted[place] ^= mask;
                decode_payload(&catalog, name, &corrupted);
            }
        }
    }
}

#[test]
fn random_bytes() {
    let catalog = Catalog::builtin();
    let mut generator = fastrand::Rng::with_seed(714);
    for _ in 0..200 * thoroughness() {
        // Small numbers are more likely to be valid keys and lengths.
        let max = if generator.bool() { 0x30 } else { 0xff };
        let random: Vec<u8> = (0..generator.usize(..120)).map(|_| generator.u8(..=max)).collect();
        decode_payload(&catalog, "MetricsData", &random);
        for codec in 0..5 {
            let fields = [("compressionType", Datum::Int(codec)), ("metrics", blob(&random))];
            message(&catalog, (ApiKey(72), Side::Request, 0), &fields);
        }
    }
}

fn faults(catalog: &Catalog, payload: &[u8]) -> Vec<FaultKind> {
    let mut tree = Tree::with_options(DecodeOptions::new(catalog));
    dissect_payload(catalog.plan("MetricsData", 0).unwrap(), payload, &mut tree);
    support::check(&tree, payload);
    tree.faults().iter().map(|fault| fault.kind).collect()
}

/// Encodes a length-delimited Protocol Buffers field.
fn sized(number: u8, inside: &[u8]) -> Vec<u8> {
    let mut field = vec![number << 3 | 2];
    let mut length = inside.len();
    while length >= 0x80 {
        field.push(length as u8 | 0x80);
        length >>= 7;
    }
    field.push(length as u8);
    field.extend_from_slice(inside);
    field
}

/// Recursive values are decoded up to a maximum depth.
#[test]
fn nesting_depth_is_limited() {
    let catalog = Catalog::builtin();
    for depth in [5, 100, 20_000] {
        // AnyValue -> ArrayValue -> AnyValue …
        let value = (0..depth).fold(sized(1, b"x"), |inner, _| sized(5, &sized(1, &inner)));
        let attribute = sized(1, &[sized(1, b"k"), sized(2, &value)].concat());
        let payload = sized(1, &sized(1, &attribute));
        let expected: &[FaultKind] = if depth > 20 { &[FaultKind::TooDeep] } else { &[] };
        assert_eq!(faults(&catalog, &payload), expected, "{depth}");
        decode_payload(&catalog, "MetricsData", &payload);
    }
}

/// The first occurrence is decoded, the second one is kept as an unknown field and reported.
#[test]
fn duplicate_fields() {
    let catalog = Catalog::builtin();
    let resource = [sized(3, b"a"), sized(3, b"b")].concat();
    let payload = sized(1, &resource);
    assert_eq!(faults(&catalog, &payload), [FaultKind::DuplicateField { number: 3 }]);
    let (json, _) = decode_payload(&catalog, "MetricsData", &payload);
    let resource = &json.at("body").at("resourceMetrics").elements()[0];
    assert_eq!(resource.at("schemaUrl").text(), Some("a"));
    assert_eq!(resource.at("_unknownTaggedFields").elements()[0].at("value").text(), Some("Yg=="));
}

/// Field 0, the end of no group, unknown wire types, and a number that is too large.
#[test]
fn invalid_field_keys() {
    let catalog = Catalog::builtin();
    for (key, hex) in [(2, "02"), (0x0c, "0c"), (0x0e, "0e"), (0x0f, "0f"), (1 << 32, "8080808010")] {
        let payload = [bytes(hex), vec![0; 3]].concat();
        assert_eq!(faults(&catalog, &payload), [FaultKind::FieldKey { key }], "{hex}");
        let (json, _) = decode_payload(&catalog, "MetricsData", &payload);
        assert!(json.at("body").at("_undecoded").text().is_some());
    }
}

/// Interleaved repeated fields are decoded in linear time.
#[test]
fn interleaved_repeated_fields() {
    let catalog = Catalog::builtin();
    // ScopeMetrics with an unknown field after each metric.
    let pieces = [sized(2, &[]), vec![0x78, 1]].concat().repeat(20_000);
    let payload = sized(1, &sized(2, &pieces));
    let (json, faults) = decode_payload(&catalog, "MetricsData", &payload);
    let scope = support::at(json.at("body"), "resourceMetrics[0].scopeMetrics[0]");
    assert_eq!((faults, scope.at("metrics").elements().len()), (0, 20_000));
    assert_eq!(scope.at("_unknownTaggedFields").elements().len(), 20_000);
    // Two alternating repeated fields.
    let alternating = [sized(7, &[]), sized(5, &[])].concat().repeat(10_000);
    let gauge = sized(5, &sized(1, &alternating));
    let payload = sized(1, &sized(2, &sized(2, &gauge)));
    let (json, faults) = decode_payload(&catalog, "MetricsData", &payload);
    let point = support::at(json.at("body"), "resourceMetrics[0].scopeMetrics[0].metrics[0].gauge.dataPoints[0]");
    let lengths = ["attributes", "exemplars"].map(|key| point.at(key).elements().len());
    assert_eq!((faults, lengths), (0, [10_000; 2]));
}

/// The JSON must not have duplicate keys, and must contain all bytes.
#[test]
fn interleaved_invalid_utf8() {
    let catalog = Catalog::builtin();
    let keys = [sized(3, b"\xff"), sized(1, b"s"), sized(3, b"\xfe")].concat();
    let payload = sized(1, &sized(1, &sized(3, &keys)));
    let (json, faults) = decode_payload(&catalog, "MetricsData", &payload);
    let entity = support::at(json.at("body"), "resourceMetrics[0].resource.entityRefs[0]");
    let values: Vec<_> = entity.at("_idKeysBase64").elements().iter().map(|text| text.at("value").text()).collect();
    assert_eq!((faults, values), (0, vec![Some("/w=="), Some("/g==")]));
    assert_eq!(entity.at("idKeys").elements().len(), 2);
}

/// Data is decompressed and decoded up to the limit, with a single fault.
#[test]
fn compression_bomb() {
    let catalog = Catalog::builtin();
    let zeros = sized(1, &sized(3, &vec![b'x'; 100 << 20]));
    let metrics = support::compress(4, &zeros);
    let plan = catalog.api_plan(ApiKey(72), Side::Request, 0).unwrap();
    let body = super::instance(plan, &[("compressionType", Datum::Int(4)), ("metrics", blob(&metrics))]);
    let header = kafkascope_protocol::encode::Header::default();
    let frame = kafkascope_protocol::encode::frame(&catalog, ApiKey(72), Side::Request, 0, &header, &body).unwrap();
    let layout = support::layout(&catalog, ApiKey(72), Side::Request, 0);
    let (tree, _) = support::tree(&catalog, &layout, &frame);
    assert!(tree.buffers()[0].len() <= 64 << 20, "{}", tree.buffers()[0].len());
    let kinds: Vec<FaultKind> = tree.faults().iter().map(|fault| fault.kind).collect();
    std::assert_matches!(kinds[..], [FaultKind::Inflate { .. }], "{kinds:?}");
    let undecoded = tree.nodes().iter().filter(|node| matches!(node.kind, NodeKind::Part(Part::Undecoded(_)))).count();
    assert_eq!(undecoded, 1);
}

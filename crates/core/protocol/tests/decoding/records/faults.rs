//! Faults of invalid batches, and what is decoded in spite of them.

use kafkascope_protocol::dissect::{Fault, Tree};
use kafkascope_protocol::encode::{Record, RecordBatch};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_testing::json::Json;

use super::support::{at, batch, compress, fetched, json, layout, message, sealed, tree};

/// A fault: path, name, type, expected, found, and a part of the cause.
type ExpectedFault = (&'static str, &'static str, &'static str, &'static str, &'static str, &'static str);

/// Checks the faults of a Fetch response with these records, followed by a valid batch. Returns the records field as
/// JSON.
#[track_caller]
fn check(records: &[u8], expected: &[ExpectedFault]) -> Vec<Json> {
    let catalog = Catalog::builtin();
    let (layout, frame) = fetched(&catalog, &[records, &valid_batch()].concat());
    let (tree, _) = tree(&catalog, &layout, &frame);
    compare(&tree, expected);
    let (json, faults) = json(&catalog, &layout, &frame);
    assert_eq!(faults, tree.faults());
    at(json.at("body"), "responses[0].partitions[0].records").elements().to_vec()
}

#[track_caller]
fn compare(tree: &Tree<'_>, expected: &[ExpectedFault]) {
    let properties = |fault: &Fault| {
        let path = fault.path.strip_prefix("responses[0].partitions[0].records").unwrap_or(&fault.path).to_owned();
        [path, fault.name.clone(), fault.ty.clone(), fault.expected(), fault.found()]
    };
    let found: Vec<_> = tree.faults().iter().map(properties).collect();
    let wanted: Vec<_> =
        expected.iter().map(|fault| [fault.0, fault.1, fault.2, fault.3, fault.4].map(str::to_owned)).collect();
    assert_eq!(found, wanted);
    for (fault, expected) in tree.faults().iter().zip(expected) {
        assert!(fault.cause().contains(expected.5), "{}", fault.cause());
    }
}

fn valid_batch() -> Vec<u8> {
    let value = |text: &str| Record { value: Some(text.as_bytes().to_vec()), ..Record::default() };
    RecordBatch::new(100, 1000, vec![value("one"), value("two")]).encode()
}

/// The values of the records in a batch.
fn values(batch: &Json) -> Vec<Option<&str>> {
    batch.at("records").elements().iter().map(|record| record.at("value").text()).collect()
}

const BOTH: [Option<&str>; 2] = [Some("one"), Some("two")];

#[test]
fn wrong_checksum() {
    let mut wrong = valid_batch();
    wrong[17..21].fill(0);
    let right = u32::from_be_bytes(valid_batch()[17..21].try_into().unwrap());
    let checksum = format!("checksum {right:#010x}");
    let batches = check(
        &wrong,
        &[("[0].crc", "Crc", "uint32", checksum.leak(), "a different one", "the checksum isn't filled in")],
    );
    assert_eq!(batches[0].at("_crcValid"), &Json::Bool(false));
    assert_eq!((values(&batches[0]), values(&batches[1])), (BOTH.to_vec(), BOTH.to_vec()));
}

#[test]
fn unknown_format() {
    let mut wrong = valid_batch();
    wrong[16] = 3;
    // The start of the next batch is unknown.
    let batches = check(&wrong, &[("", "magic", "int8", "magic 0, 1 or 2", "3", "no records")]);
    assert!(batches[0].at("_undecoded").text().is_some());
}

#[test]
fn wrong_batch_length() {
    for (length, found) in [(48u32, "48"), (0, "0"), (u32::MAX, "-1")] {
        let mut wrong = valid_batch();
        wrong[8..12].copy_from_slice(&length.to_be_bytes());
        let batches = check(&wrong, &[("", "batch_length", "int32", "a length of at least 49", found, "not a batch")]);
        assert_eq!(batches.len(), 1);
    }
    let mut old = message(0, 0, 7, None, Some(b"v"));
    old[11] = 13;
    check(&old, &[("", "batch_length", "int32", "a length of at least 14", "13", "not a batch")]);
}

#[test]
fn wrong_record_count() {
    let records = &valid_batch()[61..];
    let batches =
        check(&batch(0, 3, records), &[("[0].records", "Records", "[]Record", "3 records", "2 records", "count")]);
    assert_eq!((values(&batches[0]), values(&batches[1])), (BOTH.to_vec(), BOTH.to_vec()));
    let one = format!("1 record and {} extra bytes", records.len() / 2);
    let batches =
        check(&batch(0, 1, records), &[("[0].records", "Records", "[]Record", "1 record", one.leak(), "count")]);
    assert_eq!((values(&batches[0]), values(&batches[1])), (vec![Some("one")], BOTH.to_vec()));
    let none = format!("0 records and {} extra bytes", records.len());
    check(&batch(0, -1, records), &[("[0].records", "Records", "[]Record", "-1 records", none.leak(), "count")]);
    check(&batch(0, 0, &[]), &[]);
}

/// A record with length 10: attributes, two deltas, null key, a value of one byte, no headers, and three extra bytes.
const LONG: [u8; 11] = [20, 0, 0, 0, 1, 2, b'v', 0, 9, 9, 9];

#[test]
fn wrong_record_length() {
    let batches = check(
        &batch(0, 2, &[&LONG[..], &valid_batch()[61..][10..]].concat()),
        &[(
            "[0].records[0].length",
            "Length",
            "varint",
            "a record of 10 bytes",
            "3 extra bytes",
            "length of the record is wrong",
        )],
    );
    assert_eq!(values(&batches[0]), [Some("v"), Some("two")]);

    // The record ends in its value, and the next one is decoded.
    let short = [10, 0, 0, 0, 1, 10, b'v'];
    let batches = check(
        &batch(0, 2, &[&short[..=5], &valid_batch()[61..][10..]].concat()),
        &[("[0].records[0].value", "Value", "raw", "a length of at most 0", "5", "length")],
    );
    assert_eq!(values(&batches[0]), [None, Some("two")]);

    // A length beyond the end of the batch, and a negative one.
    for (length, found) in [(40u8, "20"), (1, "-1")] {
        let batches = check(
            &batch(0, 1, &[length, 0, 0]),
            &[("[0].records[0].length", "Length", "varint", "a length of at most 2", found, "length")],
        );
        assert_eq!(values(&batches[1]), BOTH);
    }
}

#[test]
fn offset_delta_out_of_range() {
    let mut wrong = valid_batch();
    wrong[23..27].copy_from_slice(&0u32.to_be_bytes());
    let batches = check(
        &sealed(wrong),
        &[("[0].records[1].offsetDelta", "OffsetDelta", "varint", "a delta from 0 to 0", "1", "last offset delta")],
    );
    assert_eq!(batches[0].at("records").elements()[1].at("offset").int(), Some(101));
}

#[test]
fn invalid_headers() {
    // Attributes, deltas, null key, null value, and a header count without headers.
    for (encoded, count) in [(20, "10"), (1, "-1")] {
        let body = [0, 0, 0, 1, 1, encoded];
        let records = [&[body.len() as u8 * 2][..], &body].concat();
        check(
            &batch(0, 1, &records),
            &[(
                "[0].records[0].headersCount",
                "HeadersCount",
                "varint",
                "at most 0 elements in the remaining 0 bytes",
                count,
                "count",
            )],
        );
    }
    // Header keys can't be null.
    let body = [0, 0, 0, 1, 1, 2, 1, 1];
    let records = [&[body.len() as u8 * 2][..], &body].concat();
    check(
        &batch(0, 1, &records),
        &[("[0].records[0].headers[0].key", "Key", "raw", "a non-null value", "null", "not nullable")],
    );
}

#[test]
fn unknown_codec() {
    let batches = check(&batch(5, 1, b"abc"), &[("[0]", "records", "bytes", "a codec from 0 to 4", "5", "newer")]);
    assert_eq!(batches[0].at("_compression").text(), Some("unknown"));
    assert_eq!(values(&batches[1]), BOTH);
}

#[test]
fn invalid_compressed_data() {
    let records = valid_batch()[61..].repeat(40);
    for codec in 1..=3 {
        let mut compressed = compress(codec, &records);
        compressed.truncate(compressed.len() / 2);
        let catalog = Catalog::builtin();
        let (layout, frame) = fetched(&catalog, &batch(codec, 80, &compressed));
        let (tree, _) = tree(&catalog, &layout, &frame);
        // Missing records aren't reported as another fault.
        let [fault] = tree.faults() else { panic!("{:?}", tree.faults()) };
        assert!(fault.cause().contains("cut off"), "{fault:?}");
        let (json, _) = json(&catalog, &layout, &frame);
        let batches = at(json.at("body"), "responses[0].partitions[0].records").elements();
        assert!(values(&batches[0]).len() > 1, "decompressed records are decoded");
    }
    let batches = check(
        &batch(4, 1, b"no stream"),
        &[("[0]", "magic", "bytes", "the magic number of a zstd frame, 28b52ffd", "other bytes", "another codec")],
    );
    assert_eq!(values(&batches[1]), BOTH);
}

#[test]
fn decoding_continues_after_invalid_batch() {
    let catalog = Catalog::builtin();
    let (layout, frame) = fetched(&catalog, &batch(0, 1, &[40, 1, 2]));
    let (tree, outcome) = tree(&catalog, &layout, &frame);
    assert_eq!((outcome.faults, outcome.trailing), (1, 0));
    // Everything except the invalid record is decoded.
    assert_eq!((outcome.undecoded, tree.nodes()[0].span.len as usize), (2, frame.len()));
}

#[test]
fn mixed_formats() {
    let batches = check(
        &[
            message(0, 0, 7, Some(b"k"), Some(b"zero")),
            message(1, 0, 8, None, Some(b"one")),
            valid_batch(),
            message(1, 8, 9, Some(b""), None),
        ]
        .concat(),
        &[],
    );
    let magics: Vec<_> = batches.iter().map(|batch| batch.at("magic").int().unwrap()).collect();
    assert_eq!(magics, [0, 1, 2, 1, 2]);
    let record = |index: usize| &batches[index].at("records").elements()[0];
    assert_eq!(*record(0), Json::read(br#"{"offset":7,"timestamp":-1,"key":"k","value":"zero"}"#).unwrap());
    assert_eq!(*record(1), Json::read(br#"{"offset":8,"timestamp":1000,"key":null,"value":"one"}"#).unwrap());
    assert_eq!(*record(3), Json::read(br#"{"offset":9,"timestamp":1000,"key":"","value":null}"#).unwrap());
    assert_eq!(batches[3].at("_timestampType").text(), Some("LogAppendTime"));
}

/// In compressed sets of format 1, offsets start at 0, and the outer message has the offset of the last one (KIP-31).
#[test]
fn compressed_message_sets() {
    let set = [message(1, 0, 0, None, Some(b"a")), message(1, 0, 2, None, Some(b"b"))].concat();
    let offsets = |batch: &Json| -> Vec<i64> {
        batch.at("records").elements().iter().map(|record| record.at("offset").int().unwrap()).collect()
    };
    let batches = check(&message(1, 1, 42, None, Some(&compress(1, &set))), &[]);
    assert_eq!((values(&batches[0]), offsets(&batches[0])), (vec![Some("a"), Some("b")], vec![40, 42]));
    // Format 0 has absolute offsets.
    let set = [message(0, 0, 40, None, Some(b"a")), message(0, 0, 42, None, Some(b"b"))].concat();
    let batches = check(&message(0, 2, 42, None, Some(&compress(2, &set))), &[]);
    assert_eq!((values(&batches[0]), offsets(&batches[0])), (vec![Some("a"), Some("b")], vec![40, 42]));
    // A truncated set in a valid compressed stream.
    let catalog = Catalog::builtin();
    let (layout, frame) = fetched(&catalog, &message(0, 2, 42, None, Some(&compress(2, &set[..set.len() - 1]))));
    let (tree, _) = tree(&catalog, &layout, &frame);
    compare(&tree, &[("[0]", "message", "Message", "a length of at most 14", "15", "length is wrong")]);
}

#[test]
fn null_and_empty_values() {
    let header = |name: &[u8], value: Option<&[u8]>| (name.to_vec(), value.map(<[u8]>::to_vec));
    let record = Record {
        timestamp_delta: -5,
        key: Some(vec![]),
        headers: vec![header(b"", None), header(b"h", Some(b"")), header(b"\xff", Some(b"\xfe"))],
        ..Record::default()
    };
    let batches = check(&RecordBatch::new(7, 1000, vec![Record::default(), record]).encode(), &[]);
    let expected = br#"[{"offset":7,"timestamp":1000,"key":null,"value":null,"headers":[]},
        {"offset":8,"timestamp":995,"key":"","value":null,"headers":[{"key":"","value":null},{"key":"h","value":""},
        {"keyBase64":"/w==","valueBase64":"/g=="}]}]"#;
    assert_eq!(*batches[0].at("records"), Json::read(expected).unwrap());
}

/// Only responses can end with a partial batch.
#[test]
fn partial_batch_in_request() {
    use kafkascope_protocol::encode::{self, Datum, Header};
    use kafkascope_protocol::protocol::{ApiKey, Side};
    let catalog = Catalog::builtin();
    let (key, side, version) = (ApiKey::PRODUCE, Side::Request, 3);
    let plan = catalog.api_plan(key, side, version).unwrap();
    let mut body = encode::minimal(plan);
    let records = [&valid_batch()[..], &valid_batch()[..70]].concat();
    *body.at_mut(plan, "topicData[0].partitionData[0].records").unwrap() = Datum::Records(Some(records));
    let frame = encode::frame(&catalog, key, side, version, &Header::default(), &body).unwrap();
    let (tree, _) = tree(&catalog, &layout(&catalog, key, side, version), &frame);
    let path = "topicData[0].partitionData[0].records";
    let length = format!("{}", valid_batch().len() - 12);
    compare(&tree, &[(path, "batch_length", "int32", "a length of at most 58", length.leak(), "length is wrong")]);
}

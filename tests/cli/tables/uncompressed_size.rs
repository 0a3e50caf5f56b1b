//! The column `uncompressed_size` in the table of batches.

use std::io::Read;

use base64::prelude::{BASE64_STANDARD, Engine};
use kafkascope_protocol::dissect::BatchInfo;
use kafkascope_protocol::encode::{Record, RecordBatch};
use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::Capture;
use kafkascope_testing::{frame, project_path, string};
use parquet::file::reader::SerializedFileReader;
use parquet::record::RowAccessor;
use serde_json::{Value, json};

use crate::{capture, elements, json_lines, kafkascope, output_for, piped};

/// The bytes before the records in a batch of format 2.
const HEADER: usize = 61;

/// A capture of one Produce request v3.
fn produced(records: &[u8]) -> Vec<u8> {
    let one = 1_i32.to_be_bytes();
    let size = u32::try_from(records.len()).unwrap().to_be_bytes();
    let header = [&[0, 0, 0, 3, 0, 0, 0, 1][..], &string(b"shop"), &[255, 255, 0, 1, 0, 0, 9, 0]].concat();
    let mut capture = Capture::new(&[]);
    for segment in frame(&[&header, &one, &string(b"orders"), &one, &[0; 4], &size, records]).chunks(30_000) {
        capture.push(Side::Request, segment, &[]);
    }
    capture.bytes
}

fn sizes(records: &[u8], options: &[&str]) -> Vec<Option<usize>> {
    let output = piped(&[&["export", "--table=batches", "-"], options].concat(), produced(records));
    json_lines(output).iter().map(|row| serde_json::from_value(row["uncompressed_size"].clone()).unwrap()).collect()
}

fn batch() -> RecordBatch {
    RecordBatch::new(0, 1_700_000_000_000, vec![Record { value: Some(b"hello".repeat(50)), ..Record::default() }])
}

/// The length of the key or value of a record or header; -1 if it is null.
fn length(parent: &Value, name: &str) -> i64 {
    let decoded = || Some(BASE64_STANDARD.decode(parent[format!("{name}Base64")].as_str()?).unwrap().len());
    parent[name].as_str().map(str::len).or_else(decoded).map_or(-1, |length| length.try_into().unwrap())
}

fn varint_size(number: i64) -> i64 {
    let zigzag = (number << 1) ^ (number >> 63);
    i64::from(zigzag.max(1).ilog2() / 7 + 1)
}

/// The size of a record, from the specification of its format.
fn record_size(record: &Value, batch: &Value) -> i64 {
    let number = |value: &Value| value.as_i64().unwrap();
    let format = number(&batch["magic"]);
    if format < 2 {
        // Offset, size, CRC, magic, attributes and two lengths. Format 1 adds a timestamp.
        return 26 + 8 * format + length(record, "key").max(0) + length(record, "value").max(0);
    }
    let key_and_value = |parent: &Value| -> i64 {
        ["key", "value"]
            .map(|name| length(parent, name))
            .iter()
            .map(|length| varint_size(*length) + length.max(&0))
            .sum()
    };
    let attributes = 1;
    let timestamp = varint_size(number(&record["timestamp"]) - number(&batch["baseTimestamp"]));
    let offset = varint_size(number(&record["offset"]) - number(&batch["baseOffset"]));
    let header_count = varint_size(elements(&record["headers"]).count().try_into().unwrap());
    let headers: i64 = elements(&record["headers"]).map(key_and_value).sum();
    let contents = attributes + timestamp + offset + key_and_value(record) + header_count + headers;
    varint_size(contents) + contents
}

#[test]
fn is_the_sum_of_the_records_in_all_formats_and_codecs() {
    let mut seen = std::collections::BTreeSet::new();
    for name in super::CAPTURES.into_iter().chain([
        "39-java-0.9.0.1-snappy.pcap",
        "44-kafkago-snappy.pcap",
        "44-kafkajs-gzip.pcap",
    ]) {
        let path = project_path("captures").join(name);
        let messages = super::read(&path, &[]);
        let batches: Vec<_> = messages.iter().flat_map(super::batches).collect();
        let rows = super::table(&path, "batches");
        assert_eq!(rows.len(), batches.len());
        for (row, (_, _, batch)) in rows.iter().zip(batches) {
            let expected: i64 = elements(&batch["records"]).map(|record| record_size(record, batch)).sum();
            assert_eq!(row["uncompressed_size"], expected, "{row}");
            let kind = if row["control"] == true { "control" } else { row["codec"].as_str().unwrap() };
            seen.insert(format!("{} {kind}", row["format"]));
        }
    }
    for kind in ["0 gzip", "0 snappy", "1 none", "2 none", "2 gzip", "2 snappy", "2 lz4", "2 zstd", "2 control"] {
        assert!(seen.contains(kind), "no {kind} in {seen:?}");
    }
}

#[test]
fn is_what_gzip_gives() {
    let compressed = batch().encode_gzip();
    let expected = flate2::read::GzDecoder::new(&compressed[HEADER..]).read_to_end(&mut Vec::new()).unwrap();
    assert_eq!(sizes(&[compressed, batch().encode()].concat(), &[]), [Some(expected); 2]);
}

#[test]
fn is_null_unless_all_data_was_decompressed() {
    let whole = batch().encode().len() - HEADER;
    let compressed = batch().encode_gzip();
    let changed = |change: fn(&mut Vec<u8>)| {
        let mut bytes = compressed.clone();
        change(&mut bytes);
        let length = u32::try_from(bytes.len() - 12).unwrap();
        bytes[8..12].copy_from_slice(&length.to_be_bytes());
        BatchInfo::repair_checksum(&mut bytes);
        bytes
    };
    let damaged = changed(|bytes| bytes[75..83].fill(0));
    let cut = changed(|bytes| bytes.truncate(bytes.len() - 12));
    let unknown_codec = changed(|bytes| bytes[22] = 7);
    let records = [damaged, cut, unknown_codec, compressed.clone()].concat();
    assert_eq!(sizes(&records, &[]), [None, None, None, Some(whole)]);

    // The limit is that of the message. The decoder stops reporting faults after the first 1,000.
    let limit = format!("--max-inflate={}", whole + 100);
    let found = sizes(&compressed.repeat(1100), &[&limit]);
    assert_eq!(found, [vec![Some(whole)], vec![None; 1099]].concat());
}

#[test]
fn is_a_column_like_any_other() {
    let sizes = |options: &[&str]| -> Vec<i64> {
        let rows = json_lines(output_for(&[&["export", "--table=batches"], options].concat(), "tour.pcapng"));
        rows.iter().map(|row| row["uncompressed_size"].as_i64().unwrap()).collect()
    };
    let all = sizes(&[]);
    assert_eq!(sizes(&["--fields=uncompressed_size"]), all);
    let large: Vec<i64> = all.iter().copied().filter(|size| *size > 2048).collect();
    assert!(!large.is_empty() && large.len() < all.len());
    assert_eq!(sizes(&["-f", "uncompressed_size>2KiB"]), large);

    let csv = output_for(&["export", "--table=batches", "--format=csv"], "tour.pcapng");
    let last: Vec<_> = csv.lines().map(|line| line.rsplit(',').next().unwrap()).collect();
    assert_eq!(last[0], "uncompressed_size");
    assert_eq!(last[1..].iter().map(|size| size.parse().unwrap()).collect::<Vec<i64>>(), all);

    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("batches.parquet");
    kafkascope(&["export", "--table=batches", "--format=parquet", &capture("tour.pcapng"), "-o"])
        .arg(&path)
        .assert()
        .success();
    let rows = SerializedFileReader::new(std::fs::File::open(path).unwrap()).unwrap().into_iter().map(Result::unwrap);
    assert_eq!(rows.map(|row| row.get_long(row.len() - 1).unwrap()).collect::<Vec<_>>(), all);
}

/// The headers of these batches state their sizes anyway.
#[test]
fn says_nothing_more_about_batches_with_secrets() {
    let rows = json_lines(output_for(
        &["export", "--table=batches", "-f", "topic=__cluster_metadata"],
        "config-secrets.pcapng",
    ));
    assert_ne!(rows.len(), 0);
    for row in rows {
        assert_eq!(row["uncompressed_size"], json!(row["size"].as_u64().unwrap() - HEADER as u64), "{row}");
    }
}

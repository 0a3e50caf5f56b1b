//! One damaged batch among many sound ones is seen by every command.

use kafkascope_protocol::dissect::BatchInfo;
use kafkascope_protocol::encode::{Record, RecordBatch};
use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::Capture;
use kafkascope_testing::{frame, report, string};
use serde_json::{Value, json};
use tempfile::NamedTempFile;

use crate::{kafkascope, outputs, stdout};

const EXCHANGES: i32 = 200;
const DAMAGED_EXCHANGE: i32 = 177;

fn sound(offset: i32) -> RecordBatch {
    RecordBatch::new(
        offset.into(),
        1_700_000_000_000,
        vec![Record { value: Some(b"hello".repeat(50)), ..Record::default() }],
    )
}

fn wrong_crc(batch: &RecordBatch) -> Vec<u8> {
    let mut bytes = batch.encode_gzip();
    bytes[17] ^= 1;
    bytes
}

/// The CRC is right, so only decompressing shows the damage.
fn broken_gzip(batch: &RecordBatch) -> Vec<u8> {
    let mut bytes = batch.encode_gzip();
    bytes[75..83].fill(0);
    BatchInfo::repair_checksum(&mut bytes);
    bytes
}

/// The start of a message about partition 0 of `orders`.
fn one_partition() -> Vec<u8> {
    [&1_i32.to_be_bytes()[..], &string(b"orders"), &1_i32.to_be_bytes(), &[0; 4]].concat()
}

fn sized(bytes: &[u8]) -> Vec<u8> {
    [&(bytes.len() as u32).to_be_bytes(), bytes].concat()
}

/// Produce v3, or Fetch v4 by a consumer or a follower, and the response.
fn exchange(carrier: Carrier, number: i32, records: &[u8]) -> [Vec<u8>; 2] {
    let id = number.to_be_bytes();
    let offset = i64::from(number).to_be_bytes();
    let replica: i32 = match carrier {
        Carrier::Producer => {
            let request = frame(&[
                &[0, 0, 0, 3],
                &id,
                &string(b"shop"),
                &[255, 255, 0, 1, 0, 0, 9, 0],
                &one_partition(),
                &sized(records),
            ]);
            return [request, frame(&[&id, &one_partition(), &[0; 2], &offset, &[255; 8], &[0; 4]])];
        }
        Carrier::Consumer => -1,
        Carrier::Follower => 2,
    };
    let limit = 1_000_000_i32.to_be_bytes();
    let request = frame(&[
        &[0, 1, 0, 4],
        &id,
        &string(b"reader"),
        &replica.to_be_bytes(),
        &[0; 8],
        &limit,
        &[0],
        &one_partition(),
        &offset,
        &limit,
    ]);
    let end = i64::from(EXCHANGES).to_be_bytes();
    [request, frame(&[&id, &[0; 4], &one_partition(), &[0; 2], &end, &end, &[0; 4], &sized(records)])]
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Carrier {
    Producer,
    Consumer,
    Follower,
}

const CARRIERS: [Carrier; 3] = [Carrier::Producer, Carrier::Consumer, Carrier::Follower];

impl Carrier {
    fn damaged_message(self) -> i32 {
        2 * DAMAGED_EXCHANGE + if self == Self::Producer { 1 } else { 2 }
    }

    fn capture(self, damage: fn(&RecordBatch) -> Vec<u8>) -> NamedTempFile {
        let mut capture = Capture::new(&[]);
        for number in 0..EXCHANGES {
            let batch = sound(if self == Self::Producer { 0 } else { number });
            let records = if number == DAMAGED_EXCHANGE { damage(&batch) } else { batch.encode_gzip() };
            let [request, response] = exchange(self, number, &records);
            capture.push(Side::Request, &request, &[]);
            capture.push(Side::Response, &response, &[]);
        }
        let file = NamedTempFile::new().unwrap();
        std::fs::write(&file, capture.bytes).unwrap();
        file
    }
}

/// The number of malformed messages in the closing summary.
fn faulty(line: &str, file: &NamedTempFile) -> Value {
    let arguments: Vec<&str> = line.split_whitespace().collect();
    let output = kafkascope(&arguments).arg("--summary=json").arg(file.path()).output().unwrap();
    let summary = str::from_utf8(&output.stderr).unwrap().lines().last().unwrap_or_default();
    serde_json::from_str::<Value>(summary).map_or_else(|_| summary.into(), |summary| summary["faulty"].clone())
}

#[test]
fn every_output_counts_a_wrong_crc() {
    // These have no closing summary of one capture, or need a terminal or traffic.
    const UNTRIED: [&str; 5] = ["slice", "diff", "open", "live", "proxy"];
    let root = kafkascope::cli::declaration();
    let reads_captures = |command: &&clap::Command| {
        command.get_arguments().any(|option| option.get_long() == Some("tour") && !option.is_hide_set())
    };
    let commands =
        root.get_subcommands().filter(reads_captures).filter(|command| !UNTRIED.contains(&command.get_name()));
    let lines: Vec<String> = commands
        .flat_map(|command| [vec![command.get_name().to_owned()], outputs::of_command(command)].concat())
        .collect();
    assert!(lines.iter().any(|line| line == "list --fold"), "{lines:?}");

    let file = Carrier::Consumer.capture(wrong_crc);
    // These copy the bytes of messages without decoding them.
    let copies_bytes = |line: &&String| line.starts_with("show --format") && line.ends_with("--show-secrets");
    let counts = lines.iter().filter(|line| !copies_bytes(line)).map(|line| (line, faulty(line, &file)));
    report(
        &counts.filter(|(_, count)| *count != 1).map(|(line, count)| format!("{line}: {count}")).collect::<Vec<_>>(),
    );
}

#[test]
fn the_list_marks_a_wrong_crc_as_with_the_filter() {
    for carrier in CARRIERS {
        let file = carrier.capture(wrong_crc);
        let lines = |options: &[&str]| -> Vec<String> {
            let list = stdout(&[&["list", file.path().to_str().unwrap()], options].concat());
            list.lines().filter(|line| line.contains('!')).map(crate::words).collect()
        };
        let marked = lines(&[]);
        assert!(
            matches!(&marked[..], [line] if line.starts_with(&format!("{}!", carrier.damaged_message()))),
            "{marked:?}"
        );
        assert_eq!(marked, lines(&["-f", "fault"]));
        assert_eq!(faulty("stats", &file), 1, "{carrier:?}");
    }
}

#[test]
fn check_opens_every_batch() {
    for carrier in CARRIERS {
        let file = carrier.capture(broken_gzip);
        let output = kafkascope(&["check", "--only=protocol", "--fail-on=warning", "--format=json"])
            .arg(file.path())
            .assert()
            .code(1);
        let findings: Value = serde_json::from_slice(&output.get_output().stdout).unwrap();
        let found: Vec<_> = crate::elements(&findings)
            .map(|finding| json!([finding["name"], finding["count"], finding["evidence"][0]["message"]]))
            .collect();
        assert_eq!(found, [json!(["corrupt-batch", 1, carrier.damaged_message()])], "{carrier:?}");
    }
}

#[test]
fn check_counts_the_same_faults_as_the_filter() {
    let wrong_offset_delta = |batch: &RecordBatch| {
        let mut batch = batch.clone();
        batch.records[0].offset_delta = 5;
        batch.encode_gzip()
    };
    let file = Carrier::Consumer.capture(wrong_offset_delta);
    assert_eq!([faulty("check", &file), faulty("list -f fault", &file)], [1, 1]);
}

#[test]
fn check_counts_the_records_that_it_may_not_decompress() {
    let file = Carrier::Producer.capture(RecordBatch::encode_gzip);
    let report =
        |options: &[&str]| crate::words(&stdout(&[&["check", file.path().to_str().unwrap()], options].concat()));
    assert!(report(&["--max-inflate=100"]).contains("Incomplete: 200 records not decompressed"));
    assert!(!report(&[]).contains("Incomplete"));
}

#[test]
fn check_reads_the_whole_batches_of_a_response_that_is_cut() {
    let records = [wrong_crc(&sound(0)), sound(1).encode()].concat();
    let [request, response] = exchange(Carrier::Consumer, 0, &records);
    let mut capture = Capture::new(&[]);
    capture.push(Side::Request, &request, &[]);
    capture.push(Side::Response, &response[..response.len() - 100], &[]);
    let findings = crate::piped(&["check", "--only=corrupt-batch", "--format=json", "-"], capture.bytes);
    let findings: Value = serde_json::from_slice(&findings).unwrap();
    assert_eq!(crate::elements(&findings).map(|finding| &finding["evidence"][0]["message"]).collect::<Vec<_>>(), [2]);
}

#[test]
fn a_wrong_crc_at_the_start_of_a_snapshot_is_a_fault() {
    use base64::Engine;
    let records = base64::engine::general_purpose::STANDARD.encode(wrong_crc(&sound(0)));
    let topics = json!([{ "name": "__cluster_metadata", "partitions": [{ "unalignedRecords": records }] }]);
    let response = json!({ "api": "FetchSnapshot", "apiVersion": 0, "type": "response", "body": { "topics": topics } });
    let capture = crate::piped(&["encode", "--format=pcapng"], response.to_string());
    assert_eq!(crate::piped(&["list", "-f", "fault", "--fields=type", "-"], capture), b"response\n");
}

//! `kafkascope list --exchanges`.

use std::collections::BTreeMap;
use std::fs;

use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::Capture;
use kafkascope_testing::json::Json;
use kafkascope_testing::{lines, project_path};
use tempfile::TempDir;

use crate::{frame, kafkascope, stdout};

/// The lines without their header, by the number in front.
fn rows(output: &str) -> BTreeMap<i64, String> {
    let parse = |line: &str| {
        let number = line.split([' ', '!']).find(|word| !word.is_empty()).unwrap();
        (number.parse().unwrap(), line.to_owned())
    };
    output.lines().skip(1).filter(|line| !line.starts_with("--")).map(parse).collect()
}

/// What the line of an exchange must contain, according to `export`.
fn expected(messages: &[Json]) -> BTreeMap<i64, Vec<String>> {
    let mut exchanges: BTreeMap<i64, Vec<String>> = BTreeMap::new();
    for message in messages {
        let number = message.at("index").int().unwrap();
        let request = message.at("request").int();
        let texts = exchanges.entry(request.unwrap_or(number)).or_default();
        texts.extend(message.at("api").text().map(|api| format!(" {api} ")));
        if message.at("type").text() == Some("response") && request.is_none() {
            texts.push("requested before the capture".to_owned());
        }
        if message.at("body").at("acks").int() == Some(0) {
            texts.push("→ no response requested".to_owned());
        }
        let error = message.at("body").at("_errorCode").text();
        texts.extend(error.filter(|error| *error != "NONE").map(str::to_owned));
    }
    exchanges
}

#[test]
fn rows_match_exported_messages() {
    for name in ["28-zk", "39-sarama-sasl-v0-scram", "44-java-acks0", "44-java-txn", "44-midstream-java"] {
        let path = project_path("captures").join(format!("{name}.pcap")).to_str().unwrap().to_owned();
        let messages = lines(stdout(&["export", &path]).as_bytes());
        let rows = rows(&stdout(&["list", "--exchanges", &path]));
        let expected = expected(&messages);
        assert!(rows.keys().eq(expected.keys()), "{name}");
        for (number, texts) in expected {
            let row = &rows[&number];
            assert!(texts.iter().all(|text| row.contains(text)), "{name}: {row} {texts:?}");
            assert!(!row.contains("no answer"), "{name}: {row}");
        }
    }
}

#[test]
fn long_polls_do_not_look_slow() {
    let path = project_path("captures/44-java-txn.pcap").to_str().unwrap().to_owned();
    let output = stdout(&["list", "--exchanges", &path]);
    let fetches: Vec<_> = output.lines().filter(|line| line.contains("waited 500 of 500 ms")).collect();
    assert!(fetches.len() > 3, "{output}");
    // The column has the whole latency, as in all lists.
    let latency = |line: &str| line.split_once(" ms  ").unwrap().0.rsplit(' ').next().unwrap().parse::<f64>().unwrap();
    assert!(fetches.iter().all(|line| (500.0..520.0).contains(&latency(line))), "{output}");
    assert!(!stdout(&["list", "-q", "-f", "Fetch delay>20ms", &path]).contains("waited 500"));
    // Other fetches could have waited, but didn't.
    let waited = stdout(&["list", "--exchanges", "-f", "waited", &path]);
    assert!(waited.lines().skip(1).all(|line| line.contains("waited ")), "{waited}");
}

/// The handshake of the coordinator's connection took 98 ms, and the broker delays a group's first rebalance by 3 s.
#[test]
fn the_wait_for_a_group_excludes_the_network() {
    let path = project_path("captures/commit-each.pcap.gz").to_str().unwrap().to_owned();
    let time = |filter: &str, field: &str| -> f64 {
        stdout(&["list", "-q", "-f", filter, "--fields", field, &path]).trim().parse().unwrap()
    };
    assert!(time("JoinGroup error=MEMBER_ID_REQUIRED", "waited") < 0.001);
    assert!((2950.0..3050.0).contains(&time("index=12", "waited")));
    assert!((90.0..110.0).contains(&time("index=12", "delay")));
}

/// A Produce v7 request with one batch of an idempotent producer.
fn produce(correlation: u8, sequence: u8) -> Vec<u8> {
    let record = [0x0e, 0, 0, 0, 1, 2, b'v', 0];
    let checked = [
        // Attributes, last offset delta, timestamps, producer id, epoch, first sequence number, number of records.
        &[0; 2 + 4 + 8 + 8][..],
        &[0, 0, 0, 0, 0, 0, 0, 9, 0, 0, 0, 0, 0, sequence, 0, 0, 0, 1],
        &record,
    ]
    .concat();
    let length = (checked.len() + 9) as u32;
    let crc = crc32c::crc32c(&checked).to_be_bytes();
    let batch = [&[0; 8], &length.to_be_bytes()[..], &[0xff; 4], &[2], &crc, &checked].concat();
    frame(&[
        &[0, 0, 0, 7, 0, 0, 0, correlation, 0, 3],
        b"cli\xff\xff\xff\xff\0\0\x75\x30\0\0\0\x01\0\x06orders\0\0\0\x01\0\0\0\x02",
        &(batch.len() as u32).to_be_bytes(),
        &batch,
    ])
}

fn produced(correlation: u8, offset: u8) -> Vec<u8> {
    frame(&[
        &[0, 0, 0, correlation],
        b"\0\0\0\x01\0\x06orders\0\0\0\x01\0\0\0\x02\0\0\0\0\0\0\0\0\0",
        &[offset],
        &[0xff; 8],
        &[0; 8 + 4],
    ])
}

/// The texts after the columns.
fn texts(output: &str) -> Vec<String> {
    let rows = rows(output).into_values();
    rows.map(|row| row.split_once("orders[2]").unwrap().1.to_owned()).collect()
}

#[test]
fn shows_what_was_sent_again() {
    let mut capture = Capture::new(&[]);
    capture.push(Side::Request, &produce(1, 0), &[]);
    capture.push(Side::Response, &produced(1, 40), &[]);
    capture.push(Side::Request, &produce(2, 1), &[]);
    capture.push(Side::Request, &produce(3, 2), &[]);
    capture.reconnect();
    capture.push(Side::Request, &produce(4, 1), &[]);
    capture.push(Side::Response, &produced(4, 41), &[]);
    capture.push(Side::Request, &produce(5, 3), &[]);

    let folder = TempDir::new().unwrap();
    let path = folder.path().join("resent.pcapng");
    fs::write(&path, &capture.bytes).unwrap();
    let path = path.to_str().unwrap();
    let output = stdout(&["list", "--exchanges", path]);
    let expected = [
        ": 1 record, 69 B → orders[2]: offset 40",
        ": 1 record, 69 B → no answer, resent as #5",
        ": 1 record, 69 B → no answer, connection closed",
        ": 1 record, 69 B → orders[2]: offset 41",
        ": 1 record, 69 B → capture ended",
    ];
    assert_eq!(texts(&output), expected, "{output}");
    assert!(rows(&output)[&5].contains("resends #3, orders[2]"), "{output}");

    // Piped input isn't held back, so the row is written before the request is sent again.
    let piped = kafkascope(&["list", "--exchanges", "-"]).write_stdin(capture.bytes).output().unwrap();
    let piped = String::from_utf8(piped.stdout).unwrap();
    assert_eq!(texts(&piped)[1], ": 1 record, 69 B → no answer, connection closed", "{piped}");

    let numbers = |filter| {
        let output = stdout(&["list", "--exchanges", "-f", filter, path]);
        rows(&output).into_keys().collect::<Vec<_>>()
    };
    assert_eq!(numbers("unanswered"), [3, 4]);
    assert_eq!(numbers("resent"), [5]);
    assert_eq!(numbers("unanswered or resent"), [3, 4, 5]);
    assert_eq!(numbers("producer_id=9 latency > 0.1ms"), [1, 5]);
    assert_eq!(rows(&stdout(&["list", "--exchanges", "-c", "2", path])).into_keys().collect::<Vec<_>>(), [1, 3]);
}

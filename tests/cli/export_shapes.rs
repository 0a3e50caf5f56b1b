//! The table of fields, the JSON tree and exchanges as JSON. `tests/corpus/agreement.rs` compares them on all captures.

use std::fs;
use std::sync::LazyLock;

use kafkascope::encode_response;
use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::pcapng;
use kafkascope_testing::{hex, project_path};
use serde_json::{Value, json};

use crate::{frame, kafkascope, stderr_of_usage_error, stdout};

/// The lines of `export` with these options, for a capture on standard input.
fn export(options: &str, capture: &[u8]) -> Vec<Value> {
    let mut command = kafkascope(&["export", "-"]);
    let output = command.args(options.split_whitespace()).write_stdin(capture).assert().success();
    serde_json::Deserializer::from_slice(&output.get_output().stdout).into_iter().map(Result::unwrap).collect()
}

fn sample(name: &str) -> Vec<u8> {
    fs::read(project_path("captures").join(name)).unwrap()
}

fn columns(row: &Value, names: &[&str]) -> Value {
    names.iter().map(|name| row[name].clone()).collect()
}

/// All objects in a value that have this key.
fn with_key<'v>(value: &'v Value, key: &str) -> Vec<&'v Value> {
    let children: Vec<&Value> = match value {
        Value::Array(elements) => elements.iter().collect(),
        Value::Object(members) => members.values().collect(),
        _ => Vec::new(),
    };
    let own = value.get(key).and(Some(value));
    own.into_iter().chain(children.into_iter().flat_map(|child| with_key(child, key))).collect()
}

fn produce(correlation: i32, acks: i16, batch: &Value) -> (Side, Vec<u8>) {
    let partitions = [0, 1].map(|index| json!({ "index": index, "records": [batch] }));
    let body = json!({ "acks": acks, "topicData": [{ "name": "t", "partitionData": partitions }] });
    let header = json!({ "correlationId": correlation });
    let message = json!({ "type": "request", "api": "Produce", "apiVersion": 9, "header": header, "body": body });
    // Unlike the library, the program compresses batches.
    let encoded = kafkascope(&["encode", "--format", "raw"]).write_stdin(message.to_string()).assert().success();
    (Side::Request, encoded.get_output().stdout.clone())
}

/// Refuses partition 1, and writes partition 0 at an offset that a double can't hold.
fn produced(correlation: i32) -> (Side, Vec<u8>) {
    let partitions = json!([{ "index": 1, "errorCode": 6, "baseOffset": -1 }, { "index": 0, "baseOffset": 9_007_199_254_740_993_i64 }]);
    let body = json!({ "responses": [{ "name": "t", "partitionResponses": partitions }] });
    let message = json!({ "header": { "correlationId": correlation }, "body": body });
    (Side::Response, encode_response("Produce", 9, &message).unwrap())
}

fn two_records(attributes: i16) -> Value {
    json!({ "attributes": attributes, "records": [{ "key": "gone", "value": null }, { "valueBase64": "//4=" }] })
}

#[test]
fn each_byte_is_in_one_row() {
    let request = frame(&[&hex("0003 0009 00000007 ffff 00  02 026f 00  01 00 00  01 07 02 cafe")]);
    let rows = export("--table fields", &pcapng(&[(Side::Request, request)], &[]));
    let rows: Value = rows.iter().map(|row| columns(row, &["path", "offset", "hex", "value", "label"])).collect();
    let expected = json!([
        ["frame.size", 0, "00000017", "23", null],
        ["header.requestApiKey", 4, "0003", "3", "Metadata"],
        ["header.requestApiVersion", 6, "0009", "9", null],
        ["header.correlationId", 8, "00000007", "7", null],
        ["header.clientId", 12, "ffff", null, null],
        ["header._taggedFields", 14, "00", "0", null],
        ["body.topics._length", 15, "02", "2", null],
        ["body.topics[0].name", 16, "026f", "o", null],
        ["body.topics[0]._taggedFields", 18, "00", "0", null],
        ["body.allowAutoTopicCreation", 19, "01", "true", null],
        ["body.includeClusterAuthorizedOperations", 20, "00", "false", null],
        ["body.includeTopicAuthorizedOperations", 21, "00", "false", null],
        ["body._taggedFields", 22, "01", "1", null],
        ["body._unknownTaggedFields[0].tag", 23, "07", "7", null],
        ["body._unknownTaggedFields[0]._size", 24, "02", "2", null],
        ["body._unknownTaggedFields[0].value", 25, "cafe", null, null],
    ]);
    assert_eq!(rows, expected);
}

#[test]
fn compressed_records_are_rows_of_their_own_buffer() {
    const GZIP: i16 = 1;
    let frames = [produce(1, -1, &two_records(GZIP))];
    let rows = export("--table fields", &pcapng(&frames, &[]));
    let of_frame: String =
        rows.iter().filter(|row| row["buffer"] == 0).map(|row| row["hex"].as_str().unwrap()).collect();
    assert_eq!(hex(&of_frame), frames[0].1);
    for (path, expected) in [
        ("[0].key._length", json!([2, "08", "4"])),
        ("[0].key", json!([2, "676f6e65", "gone"])),
        ("[0].value", json!([2, "", null])),
        ("[1].value", json!([2, "fffe", null])),
    ] {
        let path = format!("body.topicData[0].partitionData[1].records[0].records{path}");
        let row = rows.iter().find(|row| row["path"] == path).unwrap();
        assert_eq!(columns(row, &["buffer", "hex", "value"]), expected);
    }
}

#[test]
fn rows_mark_a_wrong_checksum_and_a_missing_end() {
    let rows = export("--table fields", &fs::read(project_path("tests/data/malformed/crc.pcap")).unwrap());
    let wrong: Vec<_> = rows.iter().filter(|row| row["label"] == "fault").map(|row| &row["path"]).collect();
    assert_eq!(wrong, ["body.topicData[0].partitionData[0].records[0].crc"; 3]);
    let rows = export("--table fields -m 1", &sample("44-snaplen96-java.pcap"));
    assert_eq!(rows.iter().position(|row| row["label"] == "truncated"), Some(rows.len() - 1));
}

#[test]
fn rows_mark_secrets_and_misread_values() {
    let logins = export("--table fields -f SaslAuthenticate", &sample("44-java-sasl-plain.pcap"));
    let password = logins.iter().find(|row| row["path"] == "body._authBytes.password").unwrap();
    assert_eq!(columns(password, &["hex", "value", "label"]), json!([null, null, "withheld"]));

    let rows = export("--table fields -m 2", &sample("wrong-compact-length.pcap.gz"));
    assert!(rows.iter().any(|row| row["path"] == "body.throttleTimeMs"));
    for row in rows {
        // The length at offset 10 is one too small.
        assert_eq!(row["label"] == "unreadable", row["offset"].as_u64().unwrap() >= 10, "{row}");
    }
}

#[test]
fn trees_have_wire_numbers_and_text() {
    let trees = export("--format tree", &pcapng(&[produce(1, -1, &two_records(0))], &[]));
    let nodes = with_key(&trees[0], "name");
    let values = |name: &str| -> Vec<Value> {
        nodes.iter().filter(|node| node["name"] == name).map(|node| columns(node, &["value", "wire", "text"])).collect()
    };
    // One topic, two partitions, and a batch header of 61 bytes with records of 11 and 9.
    assert_eq!(values("length")[..3], [json!([1, 2, null]), json!([2, 3, null]), json!([81, 82, null])]);
    assert_eq!(values("key")[0], json!(["Z29uZQ==", null, "gone"]));
    assert_eq!(values("value")[1], json!(["//4=", null, null]));
}

/// Requests 1 and 2 get the responses 3 and 4. Request 5 wants none, and request 6 gets none.
static PIPELINED: LazyLock<Vec<u8>> = LazyLock::new(|| {
    let [plain, gzip] = [0, 1].map(two_records);
    let frames = [
        produce(1, -1, &plain),
        produce(2, 1, &gzip),
        produced(1),
        produced(2),
        produce(3, 0, &plain),
        produce(4, 1, &plain),
    ];
    pcapng(&frames, &[])
});

#[test]
fn only_acknowledged_records_have_log_offsets() {
    let offsets = |line: &Value| with_key(line, "headers").iter().map(|record| record["_logOffset"].clone()).collect();
    let found: Vec<Value> = export("--exchanges", &PIPELINED).iter().map(offsets).collect();
    let answered = json!([9_007_199_254_740_993_i64, 9_007_199_254_740_994_i64, null, null]);
    let unanswered = json!([null, null, null, null]);
    assert_eq!(json!(found), json!([answered, answered, unanswered, unanswered]));
}

#[test]
fn selections_give_whole_exchanges() {
    for (selection, expected) in [
        ("-m 1", json!([[1, 3]])),
        ("-m 4", json!([[2, 4]])),
        ("-m 3-5,1-3", json!([[1, 3], [2, 4], [5, null]])),
        ("-m 4- --count 1", json!([[2, 4]])),
        ("-f acks=-1", json!([[1, 3]])),
        ("-f error", json!([[1, 3], [2, 4]])),
    ] {
        let lines = export(&format!("--exchanges {selection}"), &PIPELINED);
        let numbers = lines.iter().map(|line| json!([line["request"]["index"], line["response"]["index"]]));
        assert_eq!(numbers.collect::<Value>(), expected, "{selection}");
        let rows = export(&format!("--table exchanges {selection}"), &PIPELINED);
        assert_eq!(rows.iter().map(|row| columns(row, &["request", "response"])).collect::<Value>(), expected);
        assert_eq!(rows[0]["outcome"], "answered", "{selection}");
    }
    let missing =
        kafkascope(&["export", "--exchanges", "-m", "7", "-"]).write_stdin(PIPELINED.clone()).assert().failure();
    assert!(String::from_utf8_lossy(&missing.get_output().stderr).contains("there is no message 7"));
}

#[test]
fn exchanges_have_each_message_as_export_writes_it() {
    let log_offset = regex::Regex::new(r#","_logOffset":[0-9]+"#).unwrap();
    for (name, format) in [("44-midstream-java", "ndjson"), ("44-java-sasl-plain", "ndjson"), ("44-java-acks0", "tree")]
    {
        let path = format!("captures/{name}.pcap");
        let exchanges = stdout(&["export", "--exchanges", "--format", format, &path]);
        let exchanges = log_offset.replace_all(&exchanges, "");
        let members = exchanges.lines().map(|line| &line["{\"request\":".len()..line.len() - 1]);
        let mut halves: Vec<&str> =
            members.flat_map(|line| line.split(",\"response\":")).filter(|half| *half != "null").collect();
        let messages = stdout(&["export", "--format", format, &path]);
        let mut messages: Vec<&str> = messages.lines().collect();
        halves.sort_unstable();
        messages.sort_unstable();
        assert_eq!(halves, messages, "{name}");
    }
}

#[test]
fn records_have_no_trees() {
    let error = stderr_of_usage_error(&["live", "lo", "--records", "--export=tree"]);
    assert!(error.contains("records can't be written as tree"), "{error}");
}

#[test]
fn shapes_in_the_help_have_the_keys_that_it_names() {
    let help = stdout(&["export", "-h"]);
    let examples =
        help.lines().filter_map(|line| line.strip_prefix("  kafkascope export shop.pcapng")?.split_once("  "));
    assert_eq!(examples.clone().count(), 5, "{help}");
    for (options, comment) in examples {
        let first = &export(options, &PIPELINED)[0];
        let mut keys = comment.split(' ').filter_map(|word| word.strip_prefix('.'));
        assert!(keys.all(|key| first.get(key).is_some()), "{comment}: {first}");
    }
}

/// Run by `.ci/run`.
#[test]
#[ignore = "needs DuckDB"]
fn duckdb_adds_up_the_fields_of_each_message() {
    // Packets of the truncated messages keep 128 bytes, of which 66 are headers.
    const QUERY: &str = "
        SELECT count(*), count(*) FILTER (total = if(gap > 0, 62, size) AND digits = 2 * total AND stated = size - 4)
        FROM 'messages.parquet' FULL JOIN (
            SELECT message, sum(length) AS total, sum(if(label = 'withheld', 2 * length, len(hex))) AS digits,
                ('0x' || first(hex ORDER BY \"offset\"))::BIGINT AS stated
            FROM 'fields.parquet' WHERE buffer = 0 GROUP BY message
        ) USING (message)";
    let folder = tempfile::tempdir().unwrap();
    for table in ["messages", "fields"] {
        let file = folder.path().join(format!("{table}.parquet"));
        stdout(&["export", "captures/tour.pcapng", "--table", table, "-o", file.to_str().unwrap()]);
    }
    let messages = stdout(&["export", "captures/tour.pcapng"]).lines().count();
    let mut duckdb = assert_cmd::Command::new("duckdb");
    duckdb.args(["-list", "-noheader", "-c", QUERY]).current_dir(folder.path());
    duckdb.assert().success().stdout(format!("{messages}|{messages}\n"));
}

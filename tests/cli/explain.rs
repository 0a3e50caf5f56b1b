//! `kafkascope explain`.

use std::fmt::{self, Write};
use std::sync::LazyLock;

use assert_cmd::Command;
use kafkascope_paste::explain::{Finding, Hint, HintError, explain};
use kafkascope_protocol::dissect::{DecodeOptions, Tree, dissect_payload};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_render::json::{JsonWriter, close_bracket};
use kafkascope_testing::{data, hex as bytes};
use serde_json::Value;

/// Output and exit code.
struct Run {
    out: String,
    err: String,
    code: i32,
}

fn run_with(arguments: &[&str], input: &[u8]) -> Run {
    let mut command = Command::cargo_bin("kafkascope").unwrap();
    let output = command.arg("explain").args(arguments).write_stdin(input).output().unwrap();
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
    Run { out: text(output.stdout), err: text(output.stderr), code: output.status.code().unwrap() }
}

fn run(arguments: &[&str]) -> Run {
    run_with(arguments, b"")
}

/// Each frame must be explained without searching the rest of the input, which would take a minute.
#[test]
fn explains_many_frames_in_linear_time() {
    let frame = bytes("0000000a 0012 0000 00000001 ffff");
    let all = frame.repeat(10_000);
    let catalog = Catalog::builtin();
    let messages = explain(&catalog, &all, &Hint::None).unwrap();
    let mut end = 0;
    for (message, number) in messages.zip(1..) {
        assert_eq!((message.start, message.end), ((number - 1) * frame.len(), number * frame.len()));
        end = message.end;
    }
    assert_eq!(end, all.len());
    let truncated = &all[..all.len() - 1];
    assert_eq!(explain(&catalog, truncated, &Hint::None).unwrap().count(), all.len() / frame.len());
}

/// A minimal message in hex, written by Kafka's own classes.
fn minimal(api: &str, version: i16, direction: &str) -> String {
    static ALL: LazyLock<Vec<Value>> = LazyLock::new(|| data("oracle/minimal.jsonl.gz"));
    let is_it = |line: &&Value| line["api"] == api && line["version"] == version && line["type"] == direction;
    ALL.iter().find(is_it).unwrap()["frame_hex"].as_str().unwrap().to_owned()
}

/// Formats each byte with a function.
fn format_bytes(bytes: &[u8], one: impl Fn(&mut String, usize, u8) -> fmt::Result) -> String {
    let mut text = String::new();
    bytes.iter().enumerate().for_each(|(index, byte)| one(&mut text, index, *byte).unwrap());
    text
}

const GOLDEN: [(&str, &str, &str, &str); 4] = [
    (
        "DescribeCluster",
        "request",
        include_str!("../data/seeds/describe_cluster/request.hex"),
        include_str!("../data/seeds/describe_cluster/request.tree.txt"),
    ),
    (
        "DescribeCluster",
        "response",
        include_str!("../data/seeds/describe_cluster/response.hex"),
        include_str!("../data/seeds/describe_cluster/response.tree.txt"),
    ),
    (
        "DescribeConfigs",
        "request",
        include_str!("../data/seeds/describe_configs/request.hex"),
        include_str!("../data/seeds/describe_configs/request.tree.txt"),
    ),
    (
        "DescribeConfigs",
        "response",
        include_str!("../data/seeds/describe_configs/response.hex"),
        include_str!("../data/seeds/describe_configs/response.tree.txt"),
    ),
];

#[test]
fn decodes_golden_messages() {
    for (api, direction, hex, tree) in GOLDEN {
        let hint: &[&str] = if direction == "response" { &["--response-of", api] } else { &[] };
        let found = run_with(&[hint, &["-"]].concat(), hex.as_bytes());
        assert_eq!(crate::without_notes(&found.out).trim_end(), tree.trim_end(), "{api} {direction}");
        assert_eq!(found.code, 0);
        assert_eq!(found.err, format!("kafkascope: read as hex: {} bytes\n", bytes(hex).len()));
    }
}

#[test]
fn detects_golden_responses() {
    let found = run(&[GOLDEN[1].2]);
    assert_eq!(found.code, 0, "{}", found.err);
    assert!(found.out.starts_with("DescribeClusterResponse message v2"), "{}", found.out);
    // Mostly zeros, which may match other responses as well.
    let found = run(&[GOLDEN[3].2]);
    assert_eq!(found.code, 0, "{}", found.err);
    assert!(found.out.starts_with("DescribeConfigsResponse message v4 [0x0000, 35B]"), "{}", found.out);
    assert!(found.err.contains("probably DescribeConfigsResponse v4;"), "{}", found.err);
}

#[test]
fn detects_notations() {
    let hex = minimal("Metadata", 12, "request");
    let frame = bytes(&hex);
    let expected = run(&["-q", &hex]).out;
    assert!(expected.starts_with("MetadataRequest message v12 [0x0000, "), "{expected}");
    let notations = [
        (
            "a string with escapes",
            format!("b\"{}\"", format_bytes(&frame, |text, _, byte| write!(text, "\\x{byte:02x}"))),
        ),
        (
            "an array of hex numbers",
            format!("{{{}}}", format_bytes(&frame, |text, _, byte| write!(text, "0x{byte:02x}, "))),
        ),
        (
            "an array of decimal numbers",
            format!("[{}]", format_bytes(&frame, |text, _, byte| write!(text, "{}, ", byte.cast_signed()))),
        ),
        ("hex", format_bytes(&frame, |text, _, byte| write!(text, "{byte:02X}:"))),
        (
            "a hex dump",
            format_bytes(&frame, |text, index, byte| {
                if index % 16 == 0 {
                    write!(text, "\n{index:08x}:").unwrap();
                }
                write!(text, "{}{byte:02x}", if index % 2 == 0 { " " } else { "" })
            }),
        ),
    ];
    for (notation, text) in notations {
        let found = run_with(&[], text.as_bytes());
        assert_eq!(found.out, expected, "{text}");
        assert_eq!(found.err, format!("kafkascope: read as {notation}: {} bytes\n", frame.len()));
        assert_eq!(run(&["-q", &text]).out, expected, "as an argument: {text}");
    }
    let found = run_with(&["-"], &frame);
    assert_eq!((found.out, found.code), (expected.clone(), 0));
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("frame.txt");
    std::fs::write(&path, &hex).unwrap();
    assert_eq!(run(&["-r", path.to_str().unwrap()]).out, expected);
}

#[test]
fn several_frames() {
    let all =
        [minimal("ApiVersions", 4, "request"), minimal("Metadata", 12, "request"), minimal("Fetch", 17, "request")];
    let found = run(&[&all.concat()]);
    let roots: Vec<_> = found.out.lines().filter(|line| line.contains(" message v")).collect();
    assert_eq!(roots.len(), 3, "{}", found.out);
    for (root, name) in
        roots.iter().zip(["ApiVersionsRequest message v4", "MetadataRequest message v12", "FetchRequest message v17"])
    {
        assert!(root.starts_with(name), "{root}");
    }
    assert_eq!(found.code, 0);
    let found = run(&["--format", "json", &all.concat()]);
    assert_eq!(found.out.lines().count(), 3);
}

#[test]
fn truncated_requests_show_where_they_end() {
    // Requests can be truncated anywhere after the header.
    let hex = minimal("DescribeConfigs", 4, "request");
    for end in (2 * 16..hex.len() - 2).step_by(2) {
        let found = run(&["-q", &hex[..end]]);
        assert_eq!(found.code, 0, "{end}: {}", found.err);
        assert!(found.out.starts_with("DescribeConfigsRequest message v4"), "{end}: {}", found.out);
        assert!(found.out.contains("!!"), "{end}: {}", found.out);
    }
}

#[test]
fn other_protocols() {
    let cases: [(&[u8], &str); 5] = [
        (b"GET / HTTP/1.1\r\nHost: broker:9092\r\n\r\n", "an HTTP request (GET)"),
        (b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03\xaa\xbb\xcc\xdd", "a TLS record (handshake: ClientHello"),
        (b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\x00\x00\x12\x04", "an HTTP/2 preface"),
        (b"\x15\x03\x03\x00\x02\x02\x28", "a TLS record (alert: handshake_failure"),
        (b"SSH-2.0-OpenSSH_9.6\r\n", "an SSH greeting"),
    ];
    for (input, expected) in cases {
        let hex = format_bytes(input, |text, _, byte| write!(text, "{byte:02x} "));
        let found = run(&[&hex]);
        assert_eq!((found.out.as_str(), found.code), ("", 2), "{expected}");
        assert!(found.err.contains(&format!("this looks like {expected}")), "{}", found.err);
    }
}

#[test]
fn reports_position_of_invalid_hex() {
    let found = run(&["00 00 0g 12"]);
    assert_eq!((found.out.as_str(), found.code), ("", 2));
    assert!(found.err.contains("bad hex at character 8 (line 1, column 8): found"), "{}", found.err);
    for empty in ["", "  \n", "# only a comment\n"] {
        let found = run_with(&["-"], empty.as_bytes());
        assert_eq!((found.out.as_str(), found.code), ("", 2));
        assert!(found.err.contains("nothing to decode: found no hex"), "{}", found.err);
    }
    let found = run(&["-r", "no/such/file"]);
    assert_eq!(found.code, 2);
    let expected = format!("cannot read no/such/file: {}", crate::open_error("no/such/file"));
    assert!(found.err.contains(&expected), "{}", found.err);
}

/// All payloads in the oracle that have a schema, by name and by kind.
#[test]
fn payloads() {
    let catalog = Catalog::builtin();
    let (mut by_name, mut by_kind) = (0, 0);
    for line in data::<Value>("oracle/nested.jsonl.gz") {
        let (kind, payload) = (line["kind"].as_str().unwrap(), bytes(line["hex"].as_str().unwrap()));
        let is_known = |name: &&str| catalog.schema(name).is_some();
        let Some(name) = line["name"].as_str().filter(is_known) else { continue };
        // These are batches.
        if kind == "control-batch" {
            continue;
        }
        let version = line["version"].as_i64().unwrap();
        for hint in [name, kind] {
            let by = Hint::Payload(hint.to_owned(), None);
            let mut all = match explain(&catalog, &payload, &by) {
                Ok(all) => all,
                Err(HintError::UnknownSchema(_)) if hint == kind => continue,
                Err(error) => panic!("{hint} v{version}: {error}"),
            };
            let Finding::Payload(plan) = all.next().unwrap().finding else { panic!("{hint} isn't a payload") };
            let found = (&*plan.name, i64::from(plan.version));
            assert!(found.0 == name && (found.1 == version || is_ambiguous(kind)), "{hint} v{version}: {found:?}");
            assert!(dissect_payload(plan, &payload, &mut Tree::default()).is_exact(), "{hint} v{version}");
            by_name += usize::from(hint == name);
            by_kind += usize::from(hint == kind);
        }
        if line["json_by"] == "kafka" && catalog.plan(name, version as i16).is_some() {
            let plan = catalog.plan(name, version as i16).unwrap();
            let mut json = vec![b'{'];
            let mut writer =
                JsonWriter::new(DecodeOptions { show_secrets: true, ..DecodeOptions::new(&catalog) }, &mut json);
            dissect_payload(plan, &payload, &mut writer);
            close_bracket(&mut json, b'}');
            let value: Value = serde_json::from_slice(&json).unwrap();
            assert_eq!(without_ours(value["body"].clone()), line["json"], "{name} v{version}");
        }
    }
    assert!(by_name > 600 && by_kind > 300, "{by_name} by name, {by_kind} by kind");
}

/// Whether the payload doesn't contain its version, so that several versions match.
fn is_ambiguous(kind: &str) -> bool {
    kind == "control-record"
}

/// Removes members that Kafka's own converters don't print.
fn without_ours(value: Value) -> Value {
    match value {
        Value::Object(members) => {
            let kept = members.into_iter().filter(|(key, _)| !key.starts_with('_'));
            kept.map(|(key, value)| (key, without_ours(value))).collect()
        }
        Value::Array(elements) => elements.into_iter().map(without_ours).collect(),
        other => other,
    }
}

/// Strings that aren't valid UTF-8 are followed by their bytes.
#[test]
fn trees_have_bytes_of_invalid_utf8() {
    // A Metadata request v1 of client `\xff` for the topic `\xfea`.
    let text = run(&["--request", "--format", "tree", "00000013 0003 0001 00000007 0001 ff 00000001 0002 fe61"]).out;
    let _: serde_json::Value = serde_json::from_str(&text).unwrap();
    assert!(text.contains("\"value\":\"\u{fffd}\",\"valueBase64\":\"/w==\","), "{text}");
    assert!(text.contains("\"value\":\"\u{fffd}a\",\"valueBase64\":\"/mE=\","), "{text}");
}

fn export_records(bytes: &[u8]) -> Value {
    let found = run_with(&["-q", "--as", "record-batch", "--format", "json", "-"], bytes);
    assert_eq!((found.code, found.err.as_str()), (0, ""));
    serde_json::from_str(&found.out).unwrap()
}

/// Batches written and decoded by Kafka's own classes.
#[test]
fn batches_without_a_frame() {
    let mut chain = Vec::new();
    let mut count = 0;
    for line in data::<Value>("oracle/nested.jsonl.gz") {
        if line["kind"] != "control-batch" {
            continue;
        }
        let batch = bytes(line["hex"].as_str().unwrap());
        let found = export_records(&batch);
        let (ours, kafkas) = (&found["records"][0], &line["batches"][0]);
        assert_eq!((&found["size"], &found["faults"]), (&batch.len().into(), &serde_json::json!([])));
        for key in ["baseOffset", "partitionLeaderEpoch", "magic", "crc", "maxTimestamp", "producerId", "producerEpoch"]
        {
            assert_eq!(ours[key], kafkas[key], "{key}");
        }
        assert_eq!((&ours["_crcValid"], &ours["_isControlBatch"]), (&true.into(), &true.into()));
        for (our, their) in [("offset", "offset"), ("timestamp", "timestamp"), ("_control", "controlType")] {
            assert_eq!(ours["records"][0][our], kafkas["records"][0][their], "{our}");
        }
        chain.extend(batch);
        count += 1;
    }
    assert!(count >= 5, "{count}");
    // All batches together, followed by a partial one.
    let (complete, last) = (chain.len(), chain[..40].to_vec());
    chain.extend(last);
    let found = export_records(&chain);
    let records = found["records"].as_array().unwrap();
    assert_eq!(records.len(), count + 1);
    assert_eq!(records[count].as_object().unwrap().keys().collect::<Vec<_>>(), ["_partial"]);
    assert_eq!(found["faults"], serde_json::json!([]));

    let hex = format_bytes(&chain, |text, _, byte| write!(text, "{byte:02x} "));
    let shown = run(&["--as", "record-batch", &hex]);
    assert!(shown.out.starts_with(&format!("Records records [0x0000, {}B]\n+-- RecordBatch[0] ", chain.len())));
    assert!(shown.out.contains(&format!("\n+-- RecordBatch[{count}] RecordBatch = struct [0x{complete:04x}, 40B]\n")));
    // The last field that is whole is the base timestamp, which ends at byte 35.
    let line = shown.out.lines().last().unwrap();
    assert!(line.contains("partial_batch") && line.contains(&format!("[0x{:04x}, 5B]", complete + 35)), "{line}");

    // Without the option, they are recognized.
    let found = run(&[&hex[..3 * 78]]);
    assert!(found.code == 0 && found.out.starts_with("Records records"), "{}", found.err);

    chain[17] ^= 1;
    let found = export_records(&chain);
    assert_eq!(found["records"][0]["_crcValid"], false);
    assert_eq!(found["faults"].as_array().unwrap().len(), 1);
}

/// Formats 0 and 1: offset, size, CRC-32, magic, attributes, timestamp (format 1), key, value.
#[test]
fn old_messages_without_a_frame() {
    let message = |magic: u8, offset: u8| {
        let mut body = vec![magic, 0];
        body.extend(if magic == 1 { vec![0, 0, 1, 0x8b, 0xcf, 0xe5, 0x68, 0] } else { Vec::new() });
        body.extend(b"\xff\xff\xff\xff\0\0\0\x02hi");
        let size = body.len() as u8 + 4;
        [&[0, 0, 0, 0, 0, 0, 0, offset, 0, 0, 0, size][..], &crc32fast::hash(&body).to_be_bytes(), &body].concat()
    };
    let found = export_records(&[message(0, 5), message(1, 6)].concat());
    assert_eq!(found["faults"], serde_json::json!([]));
    let record = |index: usize| found["records"][index]["records"][0].clone();
    assert_eq!((&record(0)["offset"], &record(0)["value"]), (&5.into(), &"hi".into()));
    assert_eq!((&record(1)["offset"], &record(1)["timestamp"]), (&6.into(), &1_700_000_000_000_i64.into()));
}

#[test]
fn requests_truncated_in_header() {
    let hex = minimal("Metadata", 12, "request");
    for end in (2 * 8..hex.len()).step_by(2) {
        let truncated = &hex[..end];
        let found = run(&[truncated]);
        assert!(found.out.starts_with("MetadataRequest message v12 ["), "{end}: {}", found.out);
        assert!(found.out.contains("!! size int32: expected 33 bytes after the size"), "{end}: {}", found.out);
        assert!(found.err.contains("decoded as a truncated MetadataRequest v12"), "{end}: {}", found.err);
        // Without the hint, the rest may belong to another message, and is withheld if that could hold secrets.
        let decoded =
            |tree: &str| tree.lines().filter(|line| !line.contains("undecoded")).collect::<Vec<_>>().join("\n");
        assert_eq!(decoded(&run(&["-q", "--request", truncated]).out), decoded(&found.out), "{end}");
        // The same without the size.
        let bare = &hex[8..end];
        let found = run(&["-q", "--request", bare]);
        assert!(found.out.starts_with("MetadataRequest message v12 ["), "{bare}: {}", found.out);
        assert!(!found.out.contains("Frame"), "{bare}: {}", found.out);
    }
}

#[test]
fn file_names_as_input_are_an_error() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("segment.log");
    std::fs::write(&path, [0; 10]).unwrap();
    let path = path.to_str().unwrap();
    let found = run(&[path]);
    assert_eq!(
        (found.code, found.err),
        (2, format!("kafkascope: {path} is a file; to read it: kafkascope explain -r {path}\n"))
    );
}

#[test]
fn numbers_from_error_messages() {
    let tls = "369295616 is not a frame size, but the bytes 16 03 01 00: the start of a TLS handshake. A client with \
               TLS is connecting to a plaintext listener: use the port of a TLS listener, or set security.protocol to \
               PLAINTEXT or SASL_PLAINTEXT if records and logins may be unencrypted.\n";
    for input in ["Invalid receive (size = 369295616 larger than 104857600)", "369295616"] {
        let found = run(&[input]);
        assert_eq!((found.out.as_str(), found.err.as_str(), found.code), (tls, "", 0), "{input}");
    }
    let found = run(&["--format=json", "unknown API key 1195725856"]);
    let json: Value = serde_json::from_str(&found.out).unwrap();
    assert!(json["explanation"].as_str().unwrap().contains("47 45 54 20: an HTTP request (GET)"), "{json}");
    // Bytes in the same text are decoded as well.
    let found =
        run(&["Correlation id for response (2) does not match request (1)\nsent 0000000a 0012 0000 00000001 ffff"]);
    assert!(found.out.starts_with("ApiVersionsRequest message v0"), "{}", found.out);
    assert!(found.err.contains("expected the response to request 1, but received that to request 2"), "{}", found.err);
}

#[test]
fn very_short_bodies_are_decoded_in_every_notation() {
    let of_three_bytes = [
        "noGroups = []byte{\n\t1, // no groups\n\t0, // flag\n\t0, // tags\n}",
        "new byte[] {1, 0, 0}",
        "let body = vec![1, 0, 0];",
        "Uint8Array(3) [ 1, 0, 0 ]",
        r"b'\x01' + b'\x00\x00'",
        "body=010000",
        "2026-01-01 10:00:00 DEBUG body 01 00 00",
        "AQAA",
        "body: AQAA",
        r#"Buffer.from("AQAA", "base64")"#,
    ];
    let of_one_byte = ["0", "body: 00", "AA==", "<Buffer 00>", "<<0>>", "uint8_t body[1] = {0x00};", "bytes([0])"];
    for (name, hex, texts) in
        [("DescribeGroupsRequest:5", "010000", &of_three_bytes[..]), ("ListGroupsRequest:3", "00", &of_one_byte)]
    {
        let expected = run(&["--as", name, hex]).out;
        assert!(expected.starts_with(name.split(':').next().unwrap()), "{expected}");
        for text in texts {
            assert_eq!(run_with(&["--as", name], text.as_bytes()).out, expected, "{text}");
        }
    }
}

#[test]
fn printable_values_are_not_taken_for_notations() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("string.avsc");
    std::fs::write(&path, "\"string\"").unwrap();
    let avro = format!("avro:{}", path.display());
    let document = r#"{"id":7,"qty":[49,50,51,52,53,54,55,56]}"#;
    for (format, input, expected, is_ambiguous) in [
        ("json", document, serde_json::from_str(document).unwrap(), false),
        ("json", "[1, 2]\n", serde_json::json!([1, 2]), false),
        ("json", "7b7d", serde_json::json!({}), false),
        ("json", "3132", 12.into(), true),
        ("string", "Hello, world", "Hello, world".into(), false),
        // The length 17 is a quotation mark.
        (&avro, "\"AbCdEfGhIjKlMnOpQ", "AbCdEfGhIjKlMnOpQ".into(), false),
    ] {
        let run = run_with(&["--format", "json", "--as", "value", "--decode", format], input.as_bytes());
        let line: Value = serde_json::from_str(&run.out).unwrap();
        assert_eq!(line["_decoded"]["value"], expected, "{input}");
        assert_eq!(run.err.contains("could also be the data"), is_ambiguous, "{input}");
    }
    for (format, damaged, cause) in
        [("long", "0000002a", "expected 8 bytes, found 4"), ("protobuf", "0a 09 61 62 63 64", "at most 4, found 9")]
    {
        let run = run(&["--as", "value", "--decode", format, damaged]);
        assert!(run.out.contains(cause), "{}", run.out);
    }
    let run = run_with(&["--format", "json", "--decode", "json"], document.as_bytes());
    assert!(run.out.contains(document), "{}", run.out);
}

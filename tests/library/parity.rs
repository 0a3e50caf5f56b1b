//! The library and the program get the same sound, truncated, malformed and edited messages, and must give the same
//! JSON, bytes, refusals and warnings.

use std::collections::BTreeSet;
use std::io::Cursor;
use std::path::Path;

use kafkascope::analysis::check_exchange;
use kafkascope::{
    Capture, Message, decode_request, decode_response, encode_request, encode_request_with_warnings, encode_response,
    encode_response_with_warnings, minimal_request, minimal_response,
};
use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::{self, pcapng};
use kafkascope_testing::{frame, read};
use serde_json::{Value, json};

/// The keys of `export` for which the library has methods and fields. Any other one must be in its JSON too.
#[rustfmt::skip]
const CONTEXT: &[&str] = &[
    "index", "time", "connection", "client", "broker", "type", "api", "apiKey", "apiVersion", "correlationId",
    "clientId", "mechanism", "size", "packets", "streamOffset", "request", "latencyMs",
];

const BATCH: &str = "/body/topicData/0/partitionData/0/records/0";

/// The bytes and the warnings, or the error.
type Outcome = Result<(Vec<u8>, Vec<String>), String>;

fn run(arguments: &[&str], input: impl Into<Vec<u8>>) -> std::process::Output {
    assert_cmd::cargo::cargo_bin_cmd!("kafkascope").args(arguments).write_stdin(input).output().unwrap()
}

fn encoded_by_program(json: &Value) -> Outcome {
    let output = run(&["encode", "--format", "raw"], json.to_string());
    let stderr = String::from_utf8(output.stderr).unwrap().replace("kafkascope: line 1: ", "");
    if !output.status.success() {
        return Err(stderr.trim_end().to_owned());
    }
    Ok((output.stdout, stderr.lines().map(str::to_owned).collect()))
}

/// Encodes JSON as the type of a message.
fn encoded_by_library(message: &Message, json: &Value) -> Outcome {
    let (api, version) = (message.api_key().unwrap(), message.version().unwrap());
    let (plain, encoded) = if message.is_request() {
        (encode_request(api, version, json), encode_request_with_warnings(api, version, json))
    } else {
        (encode_response(api, version, json), encode_response_with_warnings(api, version, json))
    };
    assert_eq!(plain.ok().as_ref(), encoded.as_ref().ok().map(|encoded| &encoded.frame));
    encoded.map(|encoded| (encoded.frame, encoded.warnings)).map_err(|error| error.to_string())
}

/// Each message of a capture, with its line of `export`.
fn read_by_both(capture: &[u8]) -> Vec<(Message, Value)> {
    let stdout = run(&["export", "-"], capture).stdout;
    let lines: Vec<Value> = serde_json::Deserializer::from_slice(&stdout).into_iter().map(Result::unwrap).collect();
    let open = || Capture::from_reader(Cursor::new(capture.to_vec())).unwrap();
    let messages: Vec<_> = open().map(|message| message.unwrap().decoded).collect();
    assert_eq!(messages.len(), lines.len());
    // With a filter, messages take another way through the library.
    let filtered = open().with_filter("size>=0").unwrap().map(|message| message.unwrap().decoded.to_json());
    assert!(filtered.eq(messages.iter().map(Message::to_json)));
    messages.into_iter().zip(lines).collect()
}

fn without_context(line: &Value) -> Value {
    let mut members = line.as_object().unwrap().clone();
    members.retain(|key, _| !CONTEXT.contains(&key.as_str()));
    if line["faults"] == json!([]) && line.get("leftOut").is_none() {
        members.remove("faults");
    }
    members.into()
}

fn produce(batch: &Value, version: i16) -> Vec<u8> {
    let body = json!({ "acks": 1, "topicData": [{ "name": "t", "partitionData": [{ "records": batch }] }] });
    encode_request("Produce", version, &json!({ "body": body })).unwrap()
}

fn with_version(mut request: Vec<u8>, version: i16) -> Vec<u8> {
    request[6..8].copy_from_slice(&version.to_be_bytes());
    request
}

/// Requests with what the recorded captures lack: a newer version, surplus and masked bytes, a wrong checksum, an
/// integer that looks rounded, and more than the limit for decompression.
fn unusual_requests() -> Vec<Vec<u8>> {
    let metadata = minimal_request("Metadata", 12).unwrap();
    let mut masked = minimal_request("Heartbeat", 0).unwrap();
    let body_start = decode_request(&masked).unwrap().field("groupId").unwrap().range.start;
    masked[body_start..].fill(b'*');
    let mut corrupt = produce(&json!([{ "value": "v" }]), 7);
    let value = corrupt.len() - 2;
    corrupt[value] = b'w';
    vec![
        with_version(metadata.clone(), 99),
        frame(&[&metadata[4..], b"\0"]),
        masked,
        corrupt,
        produce(&json!({ "producerId": "1234567890123456800", "records": [{}] }), 9),
        produce(&json!({ "compression": "zstd", "records": [{ "value": "a".repeat(17 << 20) }] }), 9),
    ]
}

fn captures() -> Vec<Vec<u8>> {
    let recorded = [
        "44-snaplen96-java.pcap",
        "44-midstream-java.pcap",
        "44-java-sasl-plain.pcap",
        "39-java-0.9.0.1-snappy.pcap",
        "wrong-compact-length.pcap.gz",
    ];
    let metadata = minimal_request("Metadata", 12).unwrap();
    let login = minimal_request("SaslAuthenticate", 2).unwrap();
    let mut unfinished = capture::Capture::new(&[]);
    for request in [&metadata, &frame(&[&login[4..], b"hunter2"]), &metadata[..metadata.len() - 3]] {
        unfinished.push(Side::Request, request, &[]);
    }
    unfinished.reconnect();
    let recorded = recorded.into_iter().map(|name| read(&Path::new("captures").join(name)));
    recorded.chain([unfinished.bytes]).collect()
}

/// Compares the JSON, and what both make of it. Returns that.
fn compare(message: &Message, line: &Value) -> Outcome {
    let json = message.to_json();
    assert!(json == without_context(line), "{message:?} differs from {:.2000}", line.to_string());
    assert_eq!(json!(message.assumed_version()), line["assumedVersion"]);
    assert_eq!(json!(message.unreadable_from()), line["_unreadableFrom"]);
    assert_eq!(message.is_guessed(), line["guessed"] == true);
    let outcome = encoded_by_library(message, &json);
    assert_eq!(outcome, encoded_by_program(line), "{message:?}");
    outcome
}

#[test]
fn library_and_program_agree() {
    let mut kinds = BTreeSet::new();
    for (message, line) in captures().iter().flat_map(|capture| read_by_both(capture)) {
        assert_eq!(message.to_json(), without_context(&line));
        // Each comparison starts the program, so it gets one message of each kind.
        let keys: Vec<_> = without_context(&line).as_object().unwrap().keys().cloned().collect();
        if message.version().is_some() && kinds.insert((keys, message.api(), message.is_request())) {
            let is_refused = compare(&message, &line).is_err();
            assert!(is_refused || line.get("gap").is_none(), "{line}");
        }
    }
    let mut keys: BTreeSet<_> = kinds.into_iter().flat_map(|(keys, ..)| keys).collect();

    for request in unusual_requests() {
        let first = minimal_request("ApiVersions", 3).unwrap();
        let capture = pcapng(&[(Side::Request, first), (Side::Request, request.clone())], &[]);
        let stdout = run(&["export", "-m", "2", "-"], capture).stdout;
        let line = serde_json::from_slice(&stdout).unwrap();
        if let Ok((bytes, _)) = compare(&decode_request(&request).unwrap(), &line) {
            assert_eq!(bytes, request);
        }
        keys.extend(without_context(&line).as_object().unwrap().keys().cloned());
    }
    let marks = "gap cutBy faults leftOut guessed assumedVersion _unreadableFrom _trailing _withheld _precision";
    let missing: Vec<_> = marks.split(' ').filter(|mark| !keys.contains(*mark)).collect();
    assert_eq!(missing, [""; 0]);

    compare_edits();
}

/// Each edit is refused or gets a warning, although none of them can be written as it is.
fn compare_edits() {
    let failure = json!({ "body": { "errorCode": "REBALANCE_IN_PROGRESS" } });
    let records = json!([{ "value": "v" }]);
    let frames = [
        (Side::Request, encode_request("Heartbeat", 4, &json!({ "body": { "groupId": "g" } })).unwrap()),
        (Side::Response, encode_response("Heartbeat", 4, &failure).unwrap()),
        (Side::Request, produce(&records, 9)),
        (Side::Request, produce(&json!({ "compression": "lz4", "records": records }), 9)),
        (Side::Request, produce(&records, 2)),
    ];
    let messages = read_by_both(&pcapng(&frames, &[]));
    let [request, response, plain, compressed, old] = &messages[..] else { panic!("{messages:?}") };
    for ((message, line), object, key, value, expected) in [
        (response, "/body", "_errorCode", json!("UNKNOWN_MEMBER_ID"), Ok("using errorCode")),
        (request, "/header", "requestApiVersion", json!(3), Ok("using apiVersion")),
        (plain, BATCH, "crc", json!(1), Ok("always computed")),
        (plain, BATCH, "batchLength", json!(1), Ok("always computed")),
        (plain, BATCH, "recordsCount", json!(2), Ok("recordsCount differs")),
        (plain, BATCH, "_crcValid", json!(false), Ok("writing a valid CRC")),
        (plain, "/body/topicData/0/partitionData/0", "_recordsSizeInBytes", json!(1), Ok("always computed")),
        (compressed, BATCH, "crc", json!(1), Ok("always computed")),
        (compressed, BATCH, "_framing", json!("raw"), Ok("ignoring _framing")),
        (old, BATCH, "crc", json!(1), Ok("always computed")),
        (old, BATCH, "batchLength", json!(1), Ok("always computed")),
        (plain, BATCH, "_compression", json!("gzip"), Err("contradicts attributes")),
        (plain, BATCH, "producerId", json!(1_234_567_890_123_456_800_i64), Err("looks rounded")),
    ] {
        assert_eq!(compare(message, line), Ok((message.frame().to_vec(), Vec::new())));
        let [ours, theirs] = [message.to_json(), line.clone()].map(|mut json| {
            json.pointer_mut(object).unwrap()[key] = value.clone();
            json
        });
        let outcome = encoded_by_library(message, &ours);
        assert_eq!(outcome, encoded_by_program(&theirs), "{key}");
        let is_reported = match (&outcome, expected) {
            (Ok((_, warnings)), Ok(text)) => warnings.iter().any(|warning| warning.contains(text)),
            (Err(error), Err(text)) => error.contains(text),
            _ => false,
        };
        assert!(is_reported, "{key}: {outcome:?}");
    }
}

#[test]
fn truncated_messages_are_not_encoded() {
    let capture = Capture::open("captures/44-snaplen96-java.pcap").unwrap().map(Result::unwrap);
    let truncated: Vec<_> = capture.filter(|it| it.missing > 0 && it.decoded.version().is_some()).collect();
    assert!(truncated.iter().any(|message| (message.number, message.missing) == (45, 25)));
    for message in truncated {
        let error = encoded_by_library(&message.decoded, &message.decoded.to_json()).unwrap_err();
        assert!(error.starts_with("gap: bytes of this message are missing"), "{error}");
    }
}

#[test]
fn an_assumed_version_is_told_and_does_not_pass() {
    let request = minimal_request("Metadata", 9).unwrap();
    let response = minimal_response("Metadata", 9).unwrap();
    check_exchange(&request, None).unwrap();
    assert_eq!(decode_request(&request).unwrap().assumed_version(), None);
    for version in [99, 9_i16.swap_bytes()] {
        let request = with_version(request.clone(), version);
        let decoded = decode_request(&request).unwrap();
        assert_eq!((decoded.version(), decoded.assumed_version()), (Some(version), Some(9)));
        assert_eq!(decoded.decode_response(&response).unwrap().assumed_version(), Some(9));
        assert_eq!(decode_response(&response, "Metadata", version).unwrap().assumed_version(), Some(9));
        let violations = check_exchange(&request, None).unwrap_err().to_string();
        assert!(violations.contains(&format!("unknown version {version} of Metadata")), "{violations}");
    }
}

#[test]
fn a_replaced_version_gets_a_warning() {
    let encode = |version| encode_response_with_warnings("Heartbeat", version, &json!({ "apiVersion": 3 })).unwrap();
    assert_eq!(encode(3).warnings, [""; 0]);
    assert!(encode(4).warnings[0].ends_with("using version 4"));
}

#[test]
fn a_fault_is_printed_with_its_path() {
    let whole = minimal_request("Metadata", 1).unwrap();
    let mut request = whole.clone();
    request[decode_request(&whole).unwrap().field("topics[0].name").unwrap().range.start] = 1;
    let fault = &decode_request(&request).unwrap().faults()[0];
    assert!(fault.is_mistake && fault.to_string().ends_with(" (at topics[0].name)"), "{fault}");
}

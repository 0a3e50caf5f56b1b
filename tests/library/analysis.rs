//! The feature `analysis`, used as other crates use it.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::io::{Cursor, Read};

use kafkascope::analysis::{Record, Role, Severity, check_exchange};
use kafkascope::{Capture, CapturedMessage, Error, RecordSchemas, encode_request, encode_response, minimal_request};
use kafkascope_testing::project_path;
use serde_json::{Value, json};

const TOUR: &str = "captures/tour.pcapng";

fn open(path: &str) -> Capture {
    Capture::open(project_path(path)).unwrap()
}

fn messages(capture: Capture) -> Vec<CapturedMessage> {
    capture.collect::<Result<_, _>>().unwrap()
}

fn records(capture: Capture) -> Vec<Record> {
    capture.records().unwrap().collect::<Result<_, _>>().unwrap()
}

/// The values that the program prints as JSON.
fn printed(arguments: &[&str]) -> Vec<Value> {
    let output = assert_cmd::cargo::cargo_bin_cmd!("kafkascope").args(arguments).assert().success();
    serde_json::Deserializer::from_slice(&output.get_output().stdout).into_iter().map(Result::unwrap).collect()
}

#[test]
fn filter_selects_the_same_messages_as_a_loop() {
    let all = messages(open(TOUR));
    let is_wanted = |it: &&CapturedMessage| it.decoded.api() == Some("Produce") && it.decoded.is_request();
    let facts = |it: &CapturedMessage| (it.number, it.time, it.decoded.to_json(), it.decoded.to_string());
    let expected: Vec<_> = all.iter().filter(is_wanted).map(facts).collect();
    assert!(expected.len() > 5);
    let filtered = messages(open(TOUR).with_filter("api=Produce").unwrap().with_filter("type=request").unwrap());
    assert_eq!(filtered.iter().map(facts).collect::<Vec<_>>(), expected);
    assert_eq!(
        messages(open(TOUR).with_filter("size>=0").unwrap()).iter().map(facts).collect::<Vec<_>>(),
        all.iter().map(facts).collect::<Vec<_>>()
    );
}

#[test]
fn filter_relates_times_to_the_capture() {
    let all = messages(open("captures/44-java-none.pcap"));
    let (first, middle) = (all[0].time.to_string(), all[all.len() / 2].time);
    assert_eq!(first[..10], middle.to_string()[..10]);
    let filter = format!("time >= \"{}\"", middle.to_string()[11..].trim_end_matches('Z'));
    let later = messages(open("captures/44-java-none.pcap").with_filter(&filter).unwrap());
    assert_eq!(later.len(), all.iter().filter(|it| it.time >= middle).count());
}

#[test]
fn filter_sees_values_through_their_schemas() {
    let schemas = RecordSchemas::new().with_rule("*:value=string").unwrap();
    let capture = open("captures/44-java-none.pcap").with_schemas(&schemas);
    let found = messages(capture.with_filter("api=Produce type=request").unwrap());
    assert!(found[0].decoded.to_json().to_string().contains("_decoded"));
}

#[test]
fn the_fields_of_records_select_records_and_are_refused_for_messages() {
    const TRANSACTIONS: &str = "captures/44-java-txn.pcap";
    let records = |filter| open(TRANSACTIONS).with_filter(filter).unwrap().records().unwrap().map(Result::unwrap);
    let committed: Vec<_> =
        records("index>0").filter(|record| record.aborted != Some(true) && !record.is_control).collect();
    assert!((1..records("index>0").count()).contains(&committed.len()));
    assert_eq!(records("not aborted not control").collect::<Vec<_>>(), committed);

    let mut messages = open(TRANSACTIONS).with_filter("not aborted").unwrap();
    std::assert_matches!(messages.next(), Some(Err(Error::Filter { .. })));
    assert!(messages.next().is_none());
    std::assert_matches!(open(TRANSACTIONS).with_filter("aborted").unwrap().analyze(), Err(Error::Filter { .. }));
}

#[test]
fn misuse_is_an_error() {
    let error = open(TOUR).with_filter("api=Prodcue").err().unwrap();
    assert!(matches!(error, Error::Filter { .. }) && error.to_string().contains("Produce"), "{error}");
    let error = open(TOUR).with_filter("unanswered").err().unwrap();
    assert!(error.to_string().contains("a property of exchanges"), "{error}");

    let long = (0..40).map(|number| format!("size={number}")).collect::<Vec<_>>().join(" or ");
    let error = open(TOUR).with_filter(&long).unwrap().with_filter(&long).err().unwrap();
    assert!(error.to_string().contains("at most 60 conditions"), "{error}");

    let started = |mut capture: Capture| {
        capture.next().unwrap().unwrap();
        capture
    };
    std::assert_matches!(started(open(TOUR)).analyze(), Err(Error::Started));
    std::assert_matches!(started(open(TOUR)).records(), Err(Error::Started));
    std::assert_matches!(started(open(TOUR)).with_filter("error"), Err(Error::Started));
    let filtered = started(open(TOUR).with_filter("error").unwrap());
    std::assert_matches!(filtered.with_key_log("captures/44-kafkajs-tls13-chacha.keylog"), Err(Error::Started));
}

#[test]
fn merges_by_time_and_counts_repeated_packets_once() {
    let paths = ["captures/44-java-txn.pcap", "captures/44-java-none.pcap"];
    let merged = messages(Capture::merge(paths).unwrap());
    assert_eq!(merged.len(), paths.iter().map(|path| open(path).count()).sum::<usize>());
    assert!(merged.is_sorted_by_key(|message| message.time));
    assert_eq!(Capture::merge([paths[0]; 2]).unwrap().count(), open(paths[0]).count());
    std::assert_matches!(Capture::merge([paths[0], "missing.pcap"]), Err(Error::Open(_)));
}

#[test]
fn consumer_gets_the_records_at_the_offsets_that_the_producer_got() {
    let all = records(open("captures/44-java-none.pcap"));
    let of = |role: Role| -> HashMap<_, _> {
        let records = all.iter().filter(|it| it.role == role);
        records.map(|it| ((&it.topic, it.partition, it.offset), (&it.key, &it.value, &it.headers))).collect()
    };
    assert_eq!(of(Role::Produced).len(), 60);
    assert_eq!(of(Role::Produced), of(Role::Fetched));
    let selected = records(open("captures/44-java-none.pcap").with_filter("records.key=key-3").unwrap());
    let expected: Vec<_> = all.iter().filter(|it| it.key.as_deref() == Some(b"key-3")).cloned().collect();
    assert_eq!((selected.len(), selected), (2, expected));
}

#[test]
fn records_are_those_of_the_program() {
    let paths = ["captures/44-java-txn.pcap", "captures/coordinator-aborts.pcap.gz"];
    let all = records(Capture::merge(paths).unwrap());
    let rows = printed(&["records", "--format", "ndjson", paths[0], paths[1]]);
    assert_eq!(all.len(), rows.len());
    for (record, row) in all.iter().zip(&rows) {
        let ours = json!([record.topic, record.partition, record.offset, record.aborted, record.error]);
        assert_eq!(ours, json!([row["topic"], row["partition"], row["offset"], row["aborted"], row["error"]]));
        assert_eq!(record.is_control, !row["control"].is_null());
    }
    assert!(all.iter().any(|it| it.aborted == Some(true)));
    assert!(all.iter().any(|it| it.is_control));
}

#[test]
fn key_log_applies_to_records() {
    let path = "captures/44-kafkajs-tls13-chacha.pcap";
    assert_eq!(records(open(path)), []);
    std::assert_matches!(
        records(open(path).with_key_log("captures/44-kafkajs-tls13-chacha.keylog").unwrap())[..],
        [_, ..]
    );
    assert_eq!(open(path).analyze().unwrap().inconclusive, Some("no Kafka messages"));
}

#[test]
fn damage_is_reported() {
    let bytes = std::fs::read(project_path("captures/44-java-none.pcap")).unwrap();
    let cut = || Capture::from_reader(Cursor::new(bytes[..bytes.len() - 10].to_vec())).unwrap();
    let (records, errors): (Vec<_>, Vec<_>) = cut().records().unwrap().partition(Result::is_ok);
    std::assert_matches!(errors[..], [Err(Error::Damaged(_))], "{errors:?}");
    assert_eq!(records.len(), 120);
    assert!(cut().analyze().unwrap().is_damaged);
}

/// A consumer fetches 87 records by id, and commits for `reviews`.
#[test]
fn a_filter_on_a_topic_finds_its_inferred_name() {
    let path = kafkascope_testing::capture_path("fetch-by-id");
    let from_file = || Capture::open(&path).unwrap().with_filter("topic=reviews").unwrap();
    let bytes = std::fs::read(&path).unwrap();
    let from_reader =
        || Capture::from_reader(Cursor::new(bytes.clone())).unwrap().with_filter("topic=reviews").unwrap();

    let found = records(from_file());
    assert_eq!(found.len(), 87);
    assert!(found.iter().all(|it| it.topic_inferred && it.topic_id.as_deref() == Some("hsc-rcUFQMifJXXwXbEwqQ")));
    let marked = messages(from_file()).into_iter().filter(|message| message.topic_inferred);
    assert_eq!(
        marked.filter_map(|it| it.decoded.api().map(str::to_owned)).collect::<HashSet<_>>(),
        ["Fetch".into()].into()
    );

    let mut streamed = from_reader().records().unwrap();
    assert_eq!(streamed.by_ref().count(), 0);
    assert!(streamed.missing().unwrap().iter().any(|note| note.contains("couldn't judge 87 messages")));
    assert_eq!(
        from_reader().analyze().unwrap().description["flows"],
        from_file().analyze().unwrap().description["flows"]
    );
}

#[test]
fn wrong_and_missing_records_are_marked() {
    let mut bytes = std::fs::read(project_path("captures/44-java-none.pcap")).unwrap();
    let key = bytes.windows(5).position(|it| it == b"key-3").unwrap();
    bytes[key] = b'K';
    let all = records(Capture::from_reader(Cursor::new(bytes)).unwrap());
    let changed = all.iter().find(|it| it.key.as_ref().is_some_and(|key| key[0] == b'K')).unwrap();
    assert!(changed.is_damaged);
    assert!(all.iter().all(|it| !it.is_damaged || it.message == changed.message));

    let missing = |path: &str| {
        let mut records = open(path).records().unwrap();
        assert_eq!(records.missing(), None);
        records.by_ref().for_each(drop);
        records.missing().unwrap().join(", ")
    };
    assert_eq!(missing("captures/44-java-none.pcap"), "");
    assert!(missing("captures/44-snaplen96-java.pcap").contains("truncated messages"));
    assert!(missing("captures/44-java-tls13-nokeys.pcap").contains("not decrypted"));
}

#[test]
fn dropping_an_iterator_ends_the_reading() {
    /// Empty packets without end. The channel closes when it is dropped.
    struct Endless(#[expect(dead_code, reason = "it is only dropped")] std::sync::mpsc::Sender<()>);
    impl Read for Endless {
        fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
            std::io::repeat(0).read(buffer)
        }
    }
    let (sender, closed) = std::sync::mpsc::channel();
    let start = Cursor::new(std::fs::read(project_path("captures/44-java-none.pcap")).unwrap());
    let capture = Capture::from_reader(start.chain(Endless(sender))).unwrap();
    drop(capture.with_filter("topic=none").unwrap().records().unwrap());
    assert_eq!(
        closed.recv_timeout(std::time::Duration::from_mins(2)),
        Err(std::sync::mpsc::RecvTimeoutError::Disconnected)
    );
}

#[test]
fn report_has_the_findings_and_the_description_of_the_program() {
    let report = open(TOUR).analyze().unwrap();
    assert_eq!(report.description, printed(&["describe", "--format", "json", TOUR])[0]);
    let findings = printed(&["check", "--format", "json", TOUR]).remove(0);
    let theirs = findings.as_array().unwrap().iter().map(|it| json!([it["name"], it["summary"], it["remedy"]]));
    let ours = report.findings.iter().map(|it| json!([it.name, it.summary, it.advice]));
    assert_eq!(ours.collect::<Value>(), theirs.collect::<Value>());

    let first = &report.findings[0];
    assert_eq!((first.name, first.severity, &*first.messages), ("authorization-failed", Severity::Error, &[324][..]));
    assert!(messages(open(TOUR).with_filter(&first.filter).unwrap()).iter().any(|it| it.number == 324));
    assert!(report.to_string().contains("\nExamined 341 messages"), "{report}");
    assert_eq!((report.inconclusive, report.is_damaged), (None, false));

    let nothing = open(TOUR).with_filter("client_id=nobody").unwrap().analyze().unwrap();
    assert_eq!((nothing.findings.len(), nothing.inconclusive), (0, Some("no message matches the filter")));
}

/// Each is taken out of its connection, so rules that need the rest must not fire.
#[test]
fn exchanges_of_real_clients_and_brokers_conform() {
    let without_id = |frame: &[u8], at: usize| [&frame[..at], &frame[at + 4..]].concat();
    let mut checked = HashSet::new();
    let mut seen = HashSet::new();
    let mut found = BTreeSet::new();
    for entry in std::fs::read_dir(project_path("captures")).unwrap() {
        let path = entry.unwrap().path();
        if path.extension().is_none_or(|extension| extension != "pcap") {
            continue;
        }
        let all = messages(Capture::open(&path).unwrap());
        for response in all.iter().filter(|it| it.missing == 0 && it.decoded.correlation_id().is_some()) {
            let Some(request) = all.iter().find(|it| Some(it.number) == response.request && it.missing == 0) else {
                continue;
            };
            seen.insert((request.decoded.api(), request.decoded.version()));
            for answer in [Some(response.decoded.frame()), None] {
                // Clients repeat most of their exchanges.
                let is_new =
                    checked.insert((without_id(request.decoded.frame(), 8), answer.map(|frame| without_id(frame, 4))));
                if is_new && let Err(violations) = check_exchange(request.decoded.frame(), answer) {
                    let capture = path.file_name().unwrap().display();
                    let names: Vec<_> = violations.findings.iter().map(|finding| finding.name).collect();
                    found.insert(format!("{capture} #{}: {}", request.number, names.join(", ")));
                }
            }
        }
    }
    // In a request for all topics, librdkafka writes the count as four bytes instead of one.
    assert_eq!(Vec::from_iter(found), ["44-librdkafka-admin.pcap #12: malformed-request"]);
    assert!(seen.len() > 100, "{}", seen.len());
}

fn violation(request: &[u8], response: Option<&[u8]>) -> (Vec<&'static str>, String) {
    let violations = check_exchange(request, response).unwrap_err();
    assert!(!violations.to_string().contains("show -m"), "a test has no capture to show: {violations}");
    (violations.findings.iter().map(|it| it.name).collect(), violations.to_string())
}

#[test]
fn names_what_is_wrong_with_an_exchange() {
    let all = messages(open("captures/44-java-none.pcap").with_filter("api=Produce").unwrap());
    let request = all[0].decoded.clone();
    let response = &all.iter().find(|it| it.request == Some(all[0].number)).unwrap().decoded;
    let version = request.version().unwrap();

    let mut corrupt = request.frame().to_vec();
    corrupt[request.fields().find(|it| it.path.ends_with("crc")).unwrap().range.start] ^= 1;
    assert_eq!(violation(&corrupt, None).0, ["corrupt-batch"]);

    let mut other = response.to_json();
    other["body"]["responses"][0]["partitionResponses"][0]["index"] = json!(77);
    let other = encode_response("Produce", version, &other).unwrap();
    assert_eq!(violation(request.frame(), Some(&other)).0, ["mismatched-response"]);

    let handshake = encode_request("SaslHandshake", 1, &json!({ "body": { "mechanism": "PLAIN" } })).unwrap();
    let refusal = json!({ "body": { "errorCode": 33, "mechanisms": ["PLAIN"] } });
    let refusal = encode_response("SaslHandshake", 1, &refusal).unwrap();
    assert_eq!(violation(&handshake, Some(&refusal)).0, ["sasl-sequence"]);

    let mut unasked = response.frame().to_vec();
    unasked[7] ^= 0x40;
    assert!(violation(request.frame(), Some(&unasked)).1.contains("correlation id"));
}

#[test]
fn bytes_that_cannot_be_examined_dont_pass() {
    let request = minimal_request("ListGroups", 4).unwrap();
    let response = kafkascope::minimal_response("ListGroups", 4).unwrap();
    check_exchange(&request, Some(&response)).unwrap();
    for length in 0..request.len() {
        assert_ne!(violation(&request[..length], None).1, "");
    }
    for length in 0..response.len() {
        assert_ne!(violation(&request, Some(&response[..length])).1, "");
    }
    for wrong in [&request[4..], &[&request[..], &[0]].concat(), b"GET / HTTP/1.1\r\n\r\n"] {
        assert_ne!(violation(wrong, None).1, "");
    }
}

#[test]
fn diagnostic_has_no_secret() {
    let body = json!({ "body": { "authBytes": "AGFsaWNlAGh1bnRlcjJodW50ZXIy" } });
    let request = encode_request("SaslAuthenticate", 2, &body).unwrap();
    for position in 0..request.len() {
        let mut wrong = request.clone();
        wrong[position] = wrong[position].wrapping_sub(1);
        let text = check_exchange(&wrong, None).err().map_or_default(|it| it.to_string());
        assert!(!text.contains("unter") && !text.contains("6e 74 65"), "{text}");
    }
}

//! Each message has one verdict in all outputs, and one mistake gives one fault.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::AtomicBool;

use kafkascope_index::{Indexer, MessageBuffer, MessageIndex};
use kafkascope_protocol::dissect::{
    DecodeOptions, FaultKind, MessageLayout, NodeKind, Scope, Span, Tree, Verdict, dissect,
};
use kafkascope_protocol::protocol::{Catalog, Side};
use kafkascope_protocol::repair::{Reception, Repairer};
use kafkascope_testing::capture::{Capture, pcapng};
use kafkascope_testing::{capture_path, project_path, report};
use kafkascope_traffic::capture::{Captures, Reread};
use kafkascope_traffic::conversation::Options;
use serde_json::{Value, json};

use crate::{encoded, frame, json_lines, kafkascope};

const CLIENTS: [&str; 5] = ["44-java-none", "44-franz-zstd", "44-sarama-lz4", "44-kafkajs-gzip", "44-kafkapython-gzip"];

/// A real message, with its request if it is a response.
struct Sample<'p> {
    name: String,
    layout: MessageLayout<'p>,
    frame: Vec<u8>,
    request: Option<Vec<u8>>,
}

fn index<'p>(catalog: &'p Catalog, path: &std::path::Path) -> MessageIndex<'p> {
    let index = MessageIndex::new(catalog);
    Indexer::new(&index, Captures::open([path], Reread::Yes).unwrap(), Options::default()).run(&AtomicBool::new(false));
    index
}

/// The last small message of each type and version that five client libraries have exchanged.
fn samples(catalog: &Catalog) -> Vec<Sample<'_>> {
    let mut samples = BTreeMap::new();
    for client in CLIENTS {
        let index = index(catalog, &capture_path(client));
        let frame = |number| index.message(number, &mut MessageBuffer::default()).unwrap().frame.to_vec();
        for number in 1..=index.len() {
            let mut buffer = MessageBuffer::default();
            let message = index.message(number, &mut buffer).unwrap();
            let plan = message.layout.body.unwrap();
            if message.frame.len() < 500 && !plan.has_secrets() {
                let name = format!("{} v{}", plan.name, plan.version);
                let request = message.request.map(|request| frame(request.request));
                samples.insert(name.clone(), Sample { name, layout: message.layout, frame: frame(number), request });
            }
        }
    }
    samples.into_values().collect()
}

fn tree<'p>(options: DecodeOptions<'p>, layout: &MessageLayout<'p>, frame: &[u8]) -> Tree<'p> {
    let mut tree = Tree::with_options(options);
    dissect(layout, frame, &mut tree);
    tree
}

/// The message with each field of its body left out, written twice, and one too high.
fn mistakes<'p>(options: DecodeOptions<'p>, sample: &Sample<'p>) -> Vec<Vec<u8>> {
    let tree = tree(options, &sample.layout, &sample.frame);
    let body = tree.nodes().iter().skip_while(|node| !matches!(node.kind, NodeKind::Scope(Scope::Body(_))));
    let fields = body.filter(|node| node.is_leaf() && node.span.buffer == 0 && node.span.len > 0);
    let damage = |span: Span| {
        let (start, end) = (span.start as usize, span.end() as usize);
        let value = &sample.frame[start..end];
        let mut higher = value.to_vec();
        higher[value.len() - 1] = value[value.len() - 1].wrapping_add(1);
        [Vec::new(), value.repeat(2), higher]
            .map(|instead| frame(&[&sample.frame[4..start], &instead, &sample.frame[end..]]))
    };
    fields.flat_map(|node| damage(node.span)).collect()
}

fn run(arguments: &[&str], input: &[u8]) -> String {
    let output = kafkascope(arguments).args(["-q", "-"]).write_stdin(input).assert().success();
    String::from_utf8(output.get_output().stdout.clone()).unwrap()
}

fn objects(arguments: &[&str], input: &[u8]) -> Vec<Value> {
    json_lines(run(arguments, input))
}

#[test]
fn one_mistake_hides_nothing_and_gives_one_fault() {
    let catalog = Catalog::builtin();
    let options = DecodeOptions::new(&catalog);
    let mut problems = Vec::new();
    let mut malformed = 0;
    for sample in samples(&catalog) {
        for damaged in mistakes(options, &sample) {
            let tree = tree(options, &sample.layout, &damaged);
            let mut fail = |problem: String| problems.push(format!("{}: {problem}: {damaged:02x?}", sample.name));
            malformed += u32::from(tree.verdict().is_malformed());
            // A damaged batch also has a wrong checksum, and a wrong length damages the part after it too.
            let plan = sample.layout.body.unwrap();
            let allowed = if plan.has_records() || plan.has_payloads() { 2 } else { 1 };
            if tree.faults().len() > allowed {
                fail(format!("{} faults", tree.faults().len()));
            }
            if tree.nodes().iter().any(|node| node.is_withheld) {
                fail("withheld".to_owned());
            }
            if Verdict::of_message(options, &sample.layout, &damaged) != tree.verdict() {
                fail("another verdict without a tree".to_owned());
            }
            if tree.verdict() == Verdict::HarmlessFlaw
                && let Some(diagnosis) = Repairer::default().diagnose(options, &sample.layout, &damaged)
                && let Some(Reception::Different(text)) = diagnosis.reception
            {
                fail(format!("harmless, but Kafka reads {text}"));
            }
        }
    }
    report(&problems);
    assert!(malformed > 1000, "{malformed}");
}

#[test]
fn zeros_after_real_messages_are_harmless() {
    let catalog = Catalog::builtin();
    let mut problems = Vec::new();
    for sample in samples(&catalog) {
        for length in [1, 2, 4, 100] {
            let padded = frame(&[&sample.frame[4..], &vec![0; length]]);
            if Verdict::of_message(DecodeOptions::new(&catalog), &sample.layout, &padded) != Verdict::HarmlessFlaw {
                problems.push(format!("{} with {length} zeros: {padded:02x?}", sample.name));
            }
        }
    }
    report(&problems);
}

#[test]
fn all_outputs_have_the_same_verdict() {
    let catalog = Catalog::builtin();
    // Lists verify batches, but don't look into records.
    let options = DecodeOptions { internal_only: true, ..DecodeOptions::new(&catalog) };
    let mut dice = fastrand::Rng::with_seed(91_733);
    let mut capture = Capture::new(&[]);
    let mut expected = BTreeSet::new();
    let mut count = 0;
    for sample in samples(&catalog) {
        let Some(damaged) = dice.choice(mistakes(options, &sample)) else { continue };
        let is_malformed = |options| tree(options, &sample.layout, &damaged).verdict().is_malformed();
        if is_malformed(options) != is_malformed(DecodeOptions::new(&catalog)) {
            continue;
        }
        for (frame, side) in sample.request.iter().chain([&damaged]).zip([Side::Request, Side::Response]) {
            capture.push(side, frame, &[]);
            count += 1;
        }
        capture.reconnect();
        expected.extend(is_malformed(options).then_some(count));
    }
    assert!(expected.len() > 20, "{expected:?}");
    let capture = capture.bytes;
    let numbers = |arguments: &[&str], key: &str, sound: Value| -> BTreeSet<u64> {
        let all = objects(arguments, &capture);
        all.iter().filter(|object| object["faults"] != sound).map(|object| object[key].as_u64().unwrap()).collect()
    };
    assert_eq!(numbers(&["export"], "index", json!([])), expected);
    assert_eq!(numbers(&["export", "--format=tree", "--show-secrets"], "index", json!([])), expected);
    assert_eq!(numbers(&["export", "-f", "fault"], "index", Value::Null), expected);
    assert_eq!(numbers(&["export", "--table=messages"], "message", json!(0)), expected);
    let list = run(&["list"], &capture);
    let marked = list.lines().filter(|line| line.contains("fault at"));
    assert_eq!(
        marked.map(|line| line.split('!').next().unwrap().trim().parse().unwrap()).collect::<BTreeSet<u64>>(),
        expected
    );
    for command in ["list", "export", "stats"] {
        let output = kafkascope(&[command, "--summary=json", "-"]).write_stdin(capture.clone()).output().unwrap();
        let summary = str::from_utf8(&output.stderr).unwrap().lines().last().unwrap();
        assert_eq!(serde_json::from_str::<Value>(summary).unwrap()["faulty"], expected.len(), "{command}");
    }
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, &capture).unwrap();
    let index = index(&catalog, file.path());
    assert_eq!(
        (1..=count).filter(|number| index.entry(*number).unwrap().has_faults).collect::<BTreeSet<_>>(),
        expected
    );
}

/// The list doesn't read the batches of a sound message, but its fault must be one that the tree has.
#[test]
fn all_outputs_cite_the_same_fault() {
    let catalog = Catalog::builtin();
    let options = DecodeOptions::new(&catalog);
    let mut damaged = Capture::new(&[]);
    let request = produce();
    let layout = MessageLayout::new(&catalog, catalog.plan("ProduceRequest", 7).unwrap(), Side::Request);
    for frame in mistakes(options, &Sample { name: String::new(), layout, frame: request.clone(), request: None }) {
        damaged.push(Side::Request, &request, &[]);
        damaged.push(Side::Request, &frame, &[]);
        damaged.reconnect();
    }
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, &damaged.bytes).unwrap();
    let malformed = std::fs::read_dir(project_path("tests/data/malformed")).unwrap().map(|entry| entry.unwrap().path());
    let mut compared = 0;
    for path in malformed.filter(|path| !path.ends_with("README.md")).chain([file.path().to_owned()]) {
        let capture = std::fs::read(&path).unwrap();
        let index = index(&catalog, &path);
        let exported = objects(&["export"], &capture);
        let shown = run(&["show", "-f", "fault"], &capture);
        for line in run(&["list"], &capture).lines() {
            let Some((_, cited)) = line.split_once("fault at ") else { continue };
            let place = cited.split_once(": ").unwrap().0;
            let number: u64 = line.split('!').next().unwrap().trim().parse().unwrap();
            let name = format!("{}: {line}", path.display());

            // The terminal UI draws this tree, and `check` reports this diagnosis.
            let mut buffer = MessageBuffer::default();
            let message = index.message(number, &mut buffer).unwrap();
            let tree = tree(options, &message.layout, message.frame);
            let first = tree.faults().iter().find(|fault| fault.kind.is_mistake()).unwrap();
            assert!(place.ends_with(&format!("0x{:04x}", first.span.start)), "{name}");
            let diagnosis = Repairer::default().diagnose(options, &message.layout, message.frame);
            if let Some(fault) = diagnosis.and_then(|diagnosis| diagnosis.fault) {
                assert!(tree.faults().iter().any(|own| own.span == fault.span), "{name}: {fault:?}");
            }

            let object = exported.iter().find(|object| object["index"] == number).unwrap();
            assert_eq!(object["faults"][0]["offset"], first.span.start, "{name}");
            let mut rows = shown.lines().skip_while(|row| !row.starts_with(&format!("#{number} ")));
            assert!(rows.find(|row| row.contains("!! ")).unwrap().contains(&format!("[{place},")), "{name}");
            compared += 1;
        }
    }
    assert!(compared > 100, "{compared}");
}

#[test]
fn json_says_from_where_values_are_misread() {
    for (name, number, surplus) in [("wrong-compact-length", "2", 7), ("commit-of-other-version", "21", 12)] {
        let capture = std::fs::read(capture_path(name)).unwrap();
        let [message] = &objects(&["export", "-m", number], &capture)[..] else { panic!("{name}") };
        assert_eq!(
            (&message["faults"][0]["path"], &message["faults"][0]["length"]),
            (&json!("_trailing"), &json!(surplus))
        );
        let place = format!("unreadable from 0x{:04x}", message["_unreadableFrom"].as_u64().unwrap());
        assert!(run(&["list", "-f", "fault"], &capture).contains(&place), "{name}");
        assert_eq!(encoded(message), kafkascope_testing::hex(&run(&["show", "--format=hex", "-m", number], &capture)));
    }
}

#[test]
fn the_surplus_bytes_of_librdkafka_are_harmless() {
    let capture = std::fs::read(capture_path("mock-rdkafka")).unwrap();
    let with_surplus: Vec<Value> = objects(&["export", "-f", "api=Metadata"], &capture)
        .into_iter()
        .filter(|message| message["_trailing"].is_string())
        .collect();
    for side in ["request", "response"] {
        assert!(with_surplus.iter().any(|message| message["type"] == side));
    }
    assert!(with_surplus.iter().all(|message| message["faults"] == json!([])));
}

/// Kafka's generated reader throws "Tag 1 is not valid for version 12", and passes over tags that no version has.
#[test]
fn a_tag_of_a_later_version_is_malformed() {
    let fetch = encoded(&json!({"api": "Fetch", "apiVersion": 12, "type": "request"}));
    let with_tag =
        |tag: u8| pcapng(&[(Side::Request, frame(&[&fetch[4..fetch.len() - 1], &[1, tag, 13], &[0; 13]]))], &[]);
    let message = &objects(&["export"], &with_tag(1))[0];
    assert_eq!(message["faults"][0]["found"], "tag 1 (ReplicaState) of version 15");
    assert_eq!(message.get("_unreadableFrom"), None);
    assert!(run(&["check", "--only=protocol"], &with_tag(1)).contains("malformed-request"));
    assert_eq!(objects(&["export"], &with_tag(77))[0]["faults"], json!([]));
}

/// A Produce v7 request with two batches of five records each.
fn produce() -> Vec<u8> {
    let batch = json!({"records": vec![json!({"value": "abcdefgh"}); 5]});
    let partitions = [0, 1].map(|index| json!({"index": index, "records": [batch]}));
    let body = json!({"acks": -1, "timeoutMs": 30_000, "topicData": [{"name": "orders", "partitionData": partitions}]});
    encoded(
        &json!({"api": "Produce", "apiVersion": 7, "type": "request", "header": {"clientId": "shop"}, "body": body}),
    )
}

#[test]
fn check_reports_a_request_whose_acks_are_misread_or_unreadable() {
    let request = produce();
    // Without the null for its transactional id, the upper half of the timeout is read as acks=0.
    for transactional_id in [&[][..], &[0xff, 0], &[0x7f, 0]] {
        let mut capture = Capture::new(&[]);
        capture.push(Side::Request, &frame(&[&request[4..18], transactional_id, &request[20..]]), &[]);
        capture.reconnect();
        assert!(
            run(&["check", "--only=protocol"], &capture.bytes).contains("malformed-request"),
            "{transactional_id:?}"
        );
    }
}

#[test]
fn decoding_resumes_after_a_sound_record_and_in_the_next_batch() {
    let catalog = Catalog::builtin();
    let layout = MessageLayout::new(&catalog, catalog.plan("ProduceRequest", 7).unwrap(), Side::Request);
    let mut request = produce();
    let values: Vec<usize> = (0..request.len()).filter(|at| request[*at..].starts_with(b"abcdefgh")).collect();
    for record in [0, 1, 3, 5] {
        request[values[record] - 1] = 0x7e;
    }
    let tree = tree(DecodeOptions::new(&catalog), &layout, &request);
    let faults = tree.faults().iter().filter(|fault| !matches!(fault.kind, FaultKind::Crc { .. }));
    assert_eq!(faults.map(|fault| fault.span.start as usize).collect::<Vec<_>>(), [values[0], values[3], values[5]]);
    let rows = objects(&["export", "--table=records"], &pcapng(&[(Side::Request, request)], &[]));
    let damaged: Vec<usize> = (0..rows.len()).filter(|row| rows[*row]["faults"] == 1).collect();
    assert_eq!(damaged, [0, 1, 3, 5]);
}

#[test]
fn a_pasted_response_in_another_version_has_a_fault() {
    let request =
        encoded(&json!({"api": "FindCoordinator", "apiVersion": 1, "type": "request", "header": {"clientId": "shop"}}));
    let body = json!({"nodeId": 1, "host": "broker-1", "port": 9092});
    let response = encoded(&json!({"api": "FindCoordinator", "apiVersion": 0, "type": "response", "body": body}));
    let output = kafkascope(&["explain", "--format=json"]).write_stdin([request, response].concat()).output().unwrap();
    let last: Value = serde_json::from_str(str::from_utf8(&output.stdout).unwrap().lines().last().unwrap()).unwrap();
    assert_eq!((&last["type"], last["faults"].as_array().unwrap().len()), (&json!("response"), 1), "{last}");
}

#[test]
fn the_size_of_a_malformed_paste_is_not_taken_for_a_version() {
    // The length of the client id is one too low.
    let hex = "0000002c0003000d00000001000174730002000000000000000000000000000000000a7374726963742d747300010000";
    let text = crate::stdout(&["explain", "--request", hex]);
    assert!(text.starts_with("MetadataRequest message v13") && !text.contains("withheld"), "{text}");
}

#[test]
fn names_the_missing_version_of_a_subscription() {
    let start = b"\0\x0b\0\0\0\0\0\x01\0\x01c\0\x01g\0\0\x75\x30\0\0\0\x08consumer\0\0\0\x01\0\x05range";
    let request = frame(&[start, &frame(&[b"\0\0\0\x01\0\x06orders\0\0\0\0"])]);
    let shown = run(&["show"], &pcapng(&[(Side::Request, request)], &[]));
    assert!(
        shown.contains("possible mistake: the version at the start of protocols[0].metadata is missing"),
        "{shown}"
    );
}

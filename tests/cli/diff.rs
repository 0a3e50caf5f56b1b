//! `diff`, against the settings in `tests/data/diff/README.md`, and the bytes of `show`.

use std::fs;
use std::io::Read;

use flate2::read::GzDecoder;
use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::pcapng;
use kafkascope_testing::{hex, project_path};
use serde_json::{Value, json};
use tempfile::NamedTempFile;

use crate::{capture, frame, kafkascope, stderr_of_usage_error, stdout};

fn diff(arguments: &[&str]) -> Value {
    serde_json::from_str(&stdout(&[&["diff", "--format", "json"], arguments].concat())).unwrap()
}

fn changes(diff: &Value) -> Vec<&Value> {
    diff["subjects"].as_array().unwrap().iter().flat_map(|it| it["changes"].as_array().unwrap()).collect()
}

fn first_change(library: &str, variant: &str) -> Value {
    changes(&diff(&[&capture(library), &capture(&format!("{library}-{variant}"))]))[0].clone()
}

fn saved(bytes: &[u8]) -> (NamedTempFile, String) {
    let file = NamedTempFile::new().unwrap();
    fs::write(&file, bytes).unwrap();
    let path = file.path().to_str().unwrap().to_owned();
    (file, path)
}

/// A capture of requests in version 0, each with its API key and body.
fn requests(requests: &[(u8, &[u8])]) -> Vec<u8> {
    let frames = requests.iter().zip(1..).map(|((key, body), correlation)| {
        (Side::Request, frame(&[&[0, *key, 0, 0, 0, 0, 0, correlation], b"\0\x03app", body]))
    });
    pcapng(&frames.collect::<Vec<_>>(), &[])
}

#[test]
fn stated_settings_come_first() {
    for (library, variant, expected) in [
        ("librdkafka", "acks", json!(["acks", ["all"], [1]])),
        ("librdkafka", "session", json!(["session.timeout.ms", [30000], [20000]])),
        ("python", "gzip", json!(["compression.type", ["none"], ["gzip"]])),
        ("python", "min-bytes", json!(["fetch.min.bytes", [1], [5000]])),
    ] {
        let it = first_change(library, variant);
        assert_eq!(json!([it["name"], it["before"]["values"], it["after"]["values"]]), expected);
    }
}

#[test]
fn other_settings_show_as_estimates_or_effects() {
    let change = changes(&diff(&[&capture("linger-100ms"), &capture("linger-300ms")]))[0].clone();
    assert_eq!([&change["name"], &change["kind"]], ["linger.ms", "estimate"]);
    for (side, setting) in [("before", 100.0), ("after", 300.0)] {
        assert!((change[side]["value"].as_f64().unwrap() / setting - 1.0).abs() < 0.1, "{change}");
    }
    // Two records of 160 bytes fit into a batch.
    let found = diff(&[&capture("linger-100ms"), &capture("java-batch")]);
    let effect = changes(&found).into_iter().find(|it| it["kind"] == "measure").unwrap();
    assert_eq!(json!([effect["name"], effect["after"]["value"]]), json!(["producer.records_per_request", 2.0]));
}

#[test]
fn equal_settings_show_no_difference() {
    let (one, other) = (capture("linger-100ms"), capture("java-again"));
    assert_eq!(diff(&[&one, &other])["differs"], false);
    assert!(stdout(&["diff", &one, &other]).contains("No difference beyond noise"));
}

#[test]
fn halves_equal_the_whole() {
    for whole in ["linger-100ms", "librdkafka", "python"].map(capture) {
        let mut bytes = Vec::new();
        GzDecoder::new(fs::File::open(&whole).unwrap()).read_to_end(&mut bytes).unwrap();
        let mut middle = 24;
        while middle < bytes.len() / 2 {
            middle += 16 + u32::from_le_bytes(bytes[middle + 8..][..4].try_into().unwrap()) as usize;
        }
        for (half, lacks_start) in [(&bytes[24..middle], false), (&bytes[middle..], true)] {
            let (_file, half) = saved(&[&bytes[..24], half].concat());
            for found in [diff(&[&whole, &half]), diff(&[&half, &whole])] {
                assert_eq!(found["differs"], false, "{found}");
                assert_eq!(found.to_string().contains("session.timeout.ms"), lacks_start, "{found}");
            }
        }
    }
}

#[test]
fn libraries_are_matched_by_role() {
    let (java, other) = (capture("linger-100ms"), capture("librdkafka"));
    let text = stdout(&["diff", &java, &other]);
    assert!(text.contains("java-out → confluent-kafka-out (matched by role: same topics)\n  software"), "{text}");
    assert!(text.contains("java-in → confluent-kafka-in (matched by role: same group)\n  software"), "{text}");
    assert!(text.lines().skip(2).all(|line| line.chars().count() <= 100 || line.contains(".pcap")), "{text}");
    assert!(changes(&diff(&[&java, &other])).iter().all(|it| it["kind"] != "measure"), "{text}");
}

#[test]
fn says_if_nothing_is_in_common() {
    let (_file, other) = saved(&requests(&[(18, b"")]));
    let text = stdout(&["diff", &capture("linger-100ms"), &other]);
    assert!(text.contains("Nothing in common") && text.contains("only seen after: app (1 request)"), "{text}");
}

#[test]
fn new_findings_are_shown() {
    let [healthy, broken] =
        ["near.pcap", "pcap"].map(|end| project_path(&format!("tests/data/topics/unknown-topic.{end}")));
    let found = diff(&[healthy.to_str().unwrap(), broken.to_str().unwrap()]);
    let finding = &found["findings"][0];
    assert_eq!((&finding["name"], &finding["before"]), (&json!("unknown-topic"), &Value::Null), "{found}");
}

/// The first exchange of a capture is too short to rule out any of the six serious findings of the merged captures.
#[test]
fn findings_that_may_be_new_are_differences() {
    let broken = [
        "security/sasl-failure",
        "connections/unreachable-broker",
        "producers/resent-batches",
        "connections/not-kafka",
        "topics/unknown-topic",
    ]
    .map(|name| project_path(&format!("tests/data/{name}.pcap")));
    let broken = broken.each_ref().map(|path| path.to_str().unwrap());
    let folder = tempfile::tempdir().unwrap();
    let paths = ["before.pcapng", "after.pcapng"].map(|name| folder.path().join(name));
    let [before, after] = paths.each_ref().map(|path| path.to_str().unwrap());
    kafkascope(&["slice", "-c", "1", "-o", before, broken[0]]).assert().success();
    kafkascope(&[&["slice", "-o", after][..], &broken].concat()).assert().success();

    let text = stdout(&["diff", before, after]);
    assert!(text.contains("findings that may be new") && !text.contains("No difference"), "{text}");
    assert!(text.contains("Left out: 1 more difference (use --all)"), "{text}");
    assert!(!stdout(&["diff", "--all", before, after]).contains("Left out"));
}

#[test]
fn messages_differ_by_field() {
    let bytes = requests(&[(3, b"\0\0\0\x01\0\x01a"), (3, b"\0\0\0\x02\0\x04<b>|\0\x01a")]);
    let (_file, path) = saved(&bytes);
    let found = diff(&["-m", "1", "-m", "2", &path]);
    let [id, topic] = &found["fields"].as_array().unwrap()[..] else { panic!("{found}") };
    assert_eq!(
        id["after"],
        json!({ "path": "header.correlationId", "text": "2", "offset": 8, "length": 4, "buffer": 0 })
    );
    let added = json!({ "path": "topics[0]", "text": "<b>|", "offset": 21, "length": 6, "buffer": 0 });
    assert_eq!(*topic, json!({ "before": null, "after": added }));
    for format in ["markdown", "html"] {
        assert!(!stdout(&["diff", "-m1,2", "--format", format, &path]).contains("<b>|"));
    }
    for files in [&["-"][..], &["-", &path]] {
        let output = kafkascope(&["diff", "-m2,1"]).args(files).write_stdin(&*bytes).output().unwrap();
        assert!(String::from_utf8(output.stdout).unwrap().contains("2 [0x0008, 4B] → 1 [0x0008, 4B]"));
    }
    assert!(stdout(&["diff", "-m1,1", &path]).contains("No difference"));
}

#[test]
fn bytes_are_those_of_the_frame() {
    let (_file, path) = saved(&requests(&[(18, b"")]));
    let show = |format| stdout(&["show", "--format", format, &path]);
    assert_eq!(hex(&show("hex").replace([' ', '\n'], "")), b"\0\0\0\x0d\0\x12\0\0\0\0\0\x01\0\x03app");
    assert_eq!(show("raw").as_bytes(), hex(&show("hex")));
    for format in ["hex", "rust", "go", "python", "c"] {
        let output = kafkascope(&["explain"]).write_stdin(show(format)).output().unwrap();
        assert!(String::from_utf8(output.stdout).unwrap().contains("v0 [0x0000, 17B]"), "{format}");
    }
}

#[test]
fn each_message_gets_its_own_variable() {
    let (_file, path) = saved(&requests(&[(18, b""), (18, b""), (18, b"")]));
    for (format, name) in [("rust", "let bytes#:"), ("go", "bytes# :="), ("python", "data# ="), ("c", "char bytes#[")] {
        let code = stdout(&["show", "--format", format, &path]);
        assert_eq!(["", "_2", "_3"].map(|suffix| code.matches(&name.replace('#', suffix)).count()), [1; 3], "{code}");
        let output = kafkascope(&["explain"]).write_stdin(code.rsplit("\n\n").next().unwrap()).output().unwrap();
        assert!(String::from_utf8(output.stdout).unwrap().contains("v0 [0x0000, 17B]"), "{format}");
    }
}

#[test]
fn does_not_reveal_whether_secrets_are_equal() {
    let login = b"\0\0\0\x0a\0u\0hunter2";
    let [equal, different] = [login, b"\0\0\0\x0a\0u\0hunter3"].map(|second| {
        let (_file, path) = saved(&requests(&[(36, login), (36, second)]));
        let comparison: serde_json::Value =
            serde_json::from_str(&stdout(&["diff", "-m1,2", "--format", "json", &path])).unwrap();
        ["differs", "is_complete", "fields"].map(|key| comparison[key].clone())
    });
    assert_eq!(equal, different);
}

#[test]
fn secrets_are_withheld() {
    let (_file, path) = saved(&requests(&[(36, b"\0\0\0\x0a\0u\0hunter2"), (36, b"\0\0\0\x0a\0u\0hunter3")]));
    for format in ["text", "json", "markdown", "html"] {
        let text = stdout(&["diff", "-m1,2", "--format", format, &path]);
        assert!(text.contains("withheld") && !text.contains("hunter") && !text.contains("from byte"), "{text}");
    }
    assert!(!stdout(&["diff", "-m1,2", "--show-secrets", &path]).contains("withheld"));
    kafkascope(&["show", "--format", "hex", &path]).assert().code(2).stdout("");
    assert!(stdout(&["show", "--format", "hex", "--show-secrets", &path]).contains("68 75 6e 74 65 72 32"));
}

#[test]
fn wrong_arguments_are_explained() {
    let file = &*capture("linger-100ms");
    for (arguments, error) in [
        (&[file][..], "needs two captures"),
        (&[file, file, file], "needs two captures"),
        (&["-", "-"], "only one capture"),
        (&["--follow", file, file], "--follow can't"),
        (&["-m1", file], "two messages"),
        (&["-m1-2", file], "two messages"),
        (&["-m1,2", "-f", "error", file], "--filter"),
        (&["-m1,9999", file], "linger-100ms.pcap.gz: there is no message 9999"),
    ] {
        assert!(stderr_of_usage_error(&[&["diff"], arguments].concat()).contains(error), "{arguments:?}");
    }
}

#[test]
fn slices_have_no_round_trips() {
    let whole = "captures/commit-each.pcap.gz";
    let (_file, slice) = saved(&kafkascope(&["slice", "--from", "+8s", whole]).output().unwrap().stdout);
    let diff = diff(&[whole, &slice]);
    assert!(diff["after"]["messages"].as_u64() > Some(100));
    assert!(changes(&diff).iter().all(|change| !change["name"].as_str().unwrap().contains("round_trip")));
}

#[test]
fn findings_follow_a_renamed_group() {
    let diff = diff(&["captures/44-java-sasl-plain.pcap", "captures/44-java-sasl-oauth.pcap"]);
    assert!(diff["findings"].as_array().unwrap().iter().all(|finding| finding["name"] != "classic-protocol"));
}

#[test]
fn fields_that_were_not_captured_are_not_removed() {
    let diff = diff(&["-m2", "-m2", "captures/44-java-none.pcap", "captures/44-snaplen96-java.pcap"]);
    assert_eq!(diff["is_complete"], false);
    assert!(diff["fields"].as_array().unwrap().iter().all(|field| !field["after"].is_null()));
}

#[test]
fn surplus_bytes_are_one_difference() {
    let request = frame(&[&hex("0012 0000 00000001 0001 61")]);
    let mut padded = frame(&[&request[4..], b"surplus"]);
    padded[11] = 2;
    let file = NamedTempFile::new().unwrap();
    fs::write(&file, pcapng(&[(Side::Request, request), (Side::Request, padded)], &[])).unwrap();
    let path = file.path().to_str().unwrap();
    let fields = diff(&["-m", "1", "-m", "2", path, path])["fields"].clone();
    let added = fields.as_array().unwrap().iter().filter(|field| field["before"].is_null());
    assert_eq!(added.map(|field| &field["after"]["length"]).collect::<Vec<_>>(), [7]);
}

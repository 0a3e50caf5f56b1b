//! `--filter`, `--from` and `--to`: times, secrets, Wireshark's fields, errors and notes. `selection` has what is selected.

use kafkascope::{encode_request, encode_response};
use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::pcapng;
use serde_json::{Value, json};

use crate::{capture, frame, kafkascope, stderr_of_usage_error, stdout};

fn messages(arguments: &[&str]) -> Vec<Value> {
    let output = kafkascope(arguments).output().unwrap().stdout;
    output.split(|byte| *byte == b'\n').filter_map(|line| serde_json::from_slice(line).ok()).collect()
}

fn number(message: &Value) -> u64 {
    message["index"].as_u64().unwrap()
}

#[test]
fn selects_a_range_of_time() {
    let capture = capture("tour.pcapng");
    let all = messages(&["export", &capture]);
    let time = |message: &Value| message["time"].as_str().unwrap().to_owned();
    let (from, to) = (time(&all[20]), time(&all[60]));
    let expected = all.iter().filter(|message| (&from..&to).contains(&&time(message)));
    assert!(messages(&["export", "--from", &from, "--to", &to, &capture]).iter().eq(expected));
    // Together with a filter, whose `or` must not include everything.
    let expected = all.iter().filter(|message| message["api"] == "Fetch" && time(message) < to);
    assert!(messages(&["export", "--to", &to, "-f", "fetch or fetch", &capture]).iter().eq(expected));
}

#[test]
fn all_commands_select_a_range_of_time() {
    let capture = capture("tour.pcapng");
    let all = messages(&["export", &capture]);
    let time = |message: &Value| message["time"].as_str().unwrap().to_owned();
    let (from, to) = (time(&all[88]), time(&all[152]));
    let run = |arguments: &[&str]| {
        let output = kafkascope(&[arguments, &["--from", &from, "--to", &to, &capture]].concat()).output().unwrap();
        String::from_utf8(output.stdout).unwrap()
    };
    let selected: Vec<&Value> = all.iter().filter(|message| (&from..&to).contains(&&time(message))).collect();
    let numbers: Vec<u64> = selected.iter().map(|message| number(message)).collect();
    let requests = selected.iter().filter(|message| message["type"] == "request").count();
    assert!(requests > 20 && selected.len() - requests > 20);

    let first_column = |text: &str| -> Vec<u64> {
        text.lines().filter_map(|line| line.split_whitespace().next()?.parse().ok()).collect()
    };
    assert_eq!(first_column(&run(&["list"])), numbers);
    assert_eq!(first_column(&run(&["list", "--exchanges"])).len(), requests);
    let list = numbers.iter().map(u64::to_string).collect::<Vec<_>>().join(",");
    assert_eq!(run(&["show"]), stdout(&["show", "-m", &list, &capture]));
    let stats: Value = serde_json::from_str(&run(&["stats", "--by", "api", "--format", "json"])).unwrap();
    let sum = |key: &str| stats.as_array().unwrap().iter().map(|row| row[key].as_u64().unwrap()).sum::<u64>();
    assert_eq!((sum("requests") as usize, sum("responses") as usize), (requests, selected.len() - requests));
    let findings: Value = serde_json::from_str(&run(&["check", "--format", "json"])).unwrap();
    let evidence = findings.as_array().unwrap().iter().flat_map(|finding| finding["evidence"].as_array().unwrap());
    let cited: Vec<u64> = evidence.map(|evidence| evidence["message"].as_u64().unwrap()).collect();
    assert!(!cited.is_empty() && cited.iter().all(|number| numbers.contains(number)));
}

#[test]
fn explains_errors() {
    let capture = capture("tour.pcapng");
    let error = |arguments: &[&str]| stderr_of_usage_error(&[&["list", &capture], arguments].concat());
    assert_eq!(
        error(&["-f", "api=Prodce"]),
        "kafkascope: unknown API; did you mean Produce?\n  api=Prodce\n      ^^^^^^\n"
    );
    assert!(error(&["-f", "unanswered"]).contains("--exchanges"));
    assert!(error(&["--from", "noon"]).starts_with("kafkascope: invalid --from: expected a time such as"));
    for hostile in ["(".repeat(10_000), "a ".repeat(10_000), "topic matches \"((a{99}){99}){99}\"".to_owned()] {
        assert!(error(&["-f", &hostile]).lines().next().unwrap().len() < 200);
    }
}

#[test]
fn secrets_do_not_match() {
    let capture = capture("44-java-sasl-plain.pcap");
    let is_password = |message: &&Value| message["body"]["_authBytes"]["password"].is_string();
    let shown = messages(&["export", "--show-secrets", &capture]);
    let password = shown.iter().find(is_password).unwrap()["body"]["_authBytes"]["password"].as_str().unwrap();
    for filter in [format!("password={password}"), "password = \"*\"".to_owned(), format!("{password:?}")] {
        assert_eq!(stdout(&["list", "-f", &filter, &capture]), "", "{filter}");
    }
    assert_ne!(stdout(&["list", "--show-secrets", "-f", &format!("password={password}"), &capture]), "");
}

#[test]
fn undecoded_records_can_not_be_searched() {
    // They may be those of the metadata log, which contain passwords.
    let capture = capture("tour.pcapng");
    assert_ne!(stdout(&["list", "-f", "responses.partitions.records", &capture]), "");
    assert_eq!(stdout(&["list", "-f", "responses.partitions.records matches \".\"", &capture]), "");
}

fn numbers(filter: &str, name: &str) -> Vec<u64> {
    messages(&["export", "-f", filter, &capture(name)]).iter().map(number).collect()
}

#[test]
fn finds_topics_in_subscriptions_and_assignments() {
    assert!(numbers("SyncGroup topic=zt partition=2", "28-zk.pcap").contains(&208));
    std::assert_matches!(numbers("JoinGroup request topic=zt", "28-zk.pcap")[..], [_, ..]);
    std::assert_matches!(numbers("SyncGroup partition=3", "28-zk.pcap")[..], []);
}

/// The Produce request 13 and the `ListOffsets` requests 39 and 40 have this timeout, and wait 25.8, 11.9 and 12.2 ms.
#[test]
fn a_response_has_the_fields_of_its_request() {
    assert_eq!(numbers("timeoutMs=30000 latency>10ms", "44-java-none.pcap"), [14, 41, 42]);
}

#[test]
fn counts_records_once_for_several_conditions() {
    let expected = numbers("records=1", "tour.pcapng");
    std::assert_matches!(expected[..], [_, ..]);
    assert_eq!(numbers("records>0 records<2", "tour.pcapng"), expected);
}

/// The record of #90 has an older timestamp than the request, but was only produced by #88.
#[test]
fn caught_up_consumers_wait() {
    let all = messages(&["export", &capture("28-zk.pcap")]);
    let is_slow = |message: &&Value| message["api"] == "Fetch" && message["latencyMs"].as_f64() > Some(400.0);
    let slow: Vec<u64> = all.iter().filter(is_slow).map(number).collect();
    assert!(slow.contains(&90));
    assert_eq!(numbers("Fetch waited>400ms", "28-zk.pcap"), slow);
}

fn notes(arguments: &[&str], name: &str) -> String {
    String::from_utf8(kafkascope(arguments).arg(capture(name)).assert().success().get_output().stderr.clone()).unwrap()
}

#[test]
fn says_when_exchanges_would_answer_the_question() {
    for (filter, note) in [
        (
            "Produce not error",
            Some("a request never has error, so requests are selected whatever their responses have"),
        ),
        ("request error", Some("a request never has error; `kafkascope list --exchanges` joins")),
        ("size>60 error", Some("size is that of the response here")),
        ("Fetch offset=0 latency>1ms", Some("Fetch responses have their own offset")),
        ("index=77 index=78", Some("a request and its response match together; see `kafkascope list --exchanges`")),
        ("index=77 index=79", None),
        ("Produce response not error", None),
        ("response size>60 error", None),
        ("timeoutMs=30000 error", None),
        ("size>60", None),
    ] {
        for command in [&["list"][..], &["export"], &["stats"]] {
            let notes = notes(&[command, &["-f", filter]].concat(), "44-java-errors-part.pcap");
            assert_eq!(notes.contains("--exchanges"), note.is_some(), "{command:?} {filter}: {notes}");
            assert!(notes.contains(note.unwrap_or_default()), "{command:?} {filter}: {notes}");
        }
        let notes = notes(&["list", "--exchanges", "-f", filter], "44-java-errors-part.pcap");
        assert!(!notes.contains("--exchanges"), "{filter}: {notes}");
    }
}

#[test]
fn notes_do_not_contradict_the_result() {
    let on_records = notes(&["stats", "--by", "records.key", "-f", "request error"], "44-java-errors-part.pcap");
    assert!(!on_records.contains("never has"), "{on_records}");
    let on_requests = notes(&["list", "-f", "request not error"], "44-java-txn.pcap");
    assert!(on_requests.contains("--exchanges") && !on_requests.contains("`response`"), "{on_requests}");
    let on_rows = notes(&["stats", "--by", "topic", "-f", "Produce offset=8"], "44-java-txn.pcap");
    assert!(!on_rows.contains("no message"), "{on_rows}");
    let on_columns = notes(&["list", "--fields", "timeoutMs", "-f", "timeoutMs=30000 response"], "44-java-txn.pcap");
    assert!(on_columns.contains("without the fields of its request"), "{on_columns}");
}

#[test]
fn topics_have_rows_if_only_their_produce_responses_match() {
    let file = capture("44-java-errors-part.pcap");
    let rows = messages(&["export", "--table", "exchanges", &file]);
    let refused = rows.iter().filter(|row| row["api"] == "Produce" && row["error"].is_string());
    let mut expected: Vec<String> = refused.map(|row| row["topics"][0].to_string()).collect();
    expected.sort();
    for table in ["topic", "partition"] {
        let arguments = ["stats", "--by", table, "-f", "Produce error", &file];
        let rows: Vec<Value> = serde_json::from_str(&stdout(&[&arguments[..], &["--json"]].concat())).unwrap();
        let mut topics: Vec<String> = rows.iter().map(|row| row["topic"].to_string()).collect();
        topics.sort();
        assert_eq!(topics, expected, "{table}");
        assert!(stdout(&arguments).contains("Produced records aren't counted"), "{table}");
    }
}

/// Together, the requests are larger than what may be kept of them.
#[test]
fn responses_have_the_records_of_many_large_pending_requests() {
    const COUNT: u64 = 40;
    let frame = |side, id: u64| {
        let header = json!({ "correlationId": id });
        let record = json!({ "key": format!("k{}", id % 2), "value": "v".repeat(1 << 20) });
        let topic = json!({ "name": "t", "partitionData": [{ "records": [{ "records": [record] }] }] });
        let frame = match side {
            Side::Request => {
                encode_request("Produce", 9, &json!({ "header": header, "body": { "acks": 1, "topicData": [topic] } }))
            }
            Side::Response => encode_response("Produce", 9, &json!({ "header": header, "body": {} })),
        };
        (side, frame.unwrap())
    };
    let frames: Vec<_> = [Side::Request, Side::Response]
        .into_iter()
        .flat_map(|side| (1..=COUNT).map(move |id| frame(side, id)))
        .collect();
    let segments =
        frames.iter().flat_map(|(side, frame)| frame.chunks(60_000).map(|segment| (*side, segment.to_vec())));
    let segments: Vec<_> = segments.collect();
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, pcapng(&segments, &[])).unwrap();
    let expected: Vec<u64> = (COUNT + 1..=2 * COUNT).step_by(2).collect();
    for jobs in ["1", "3"] {
        let found = messages(&["export", "-j", jobs, "-f", "response records.key=k1", file.path().to_str().unwrap()]);
        assert_eq!(found.iter().map(number).collect::<Vec<_>>(), expected, "{jobs} threads");
    }
}

#[test]
fn help_needs_no_file() {
    for command in [&[][..], &["list"], &["check"], &["export"]] {
        assert!(crate::stdout(&[command, &["-f", "help"]].concat()).contains("correlation_id"));
        assert!(crate::stderr_of_usage_error(&[command, &["-f", "error"]].concat()).contains("<FILE>"));
    }
}

#[test]
fn files_pipes_and_slices_agree_across_midnight() {
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/capture-files/midnight.pcap");
    let all = crate::stdout(&["export", file]);
    let (before, after) = (all.matches("T23:59:").count(), all.matches("T00:00:").count());
    assert!(before > 0 && after > 0 && before + after == 32);
    for (range, expected) in [
        ("--from 23:59", 32),
        ("--from 00:00", after),
        ("--to 00:00", before),
        ("--from 23:59 --to 00:01", 32),
        ("--from +0s --to +2min", 32),
    ] {
        let run = |arguments: &[&str], input: Vec<u8>| {
            crate::kafkascope(arguments).args(range.split(' ')).write_stdin(input).output().unwrap().stdout
        };
        let count = |lines: Vec<u8>| String::from_utf8(lines).unwrap().lines().count();
        assert_eq!(count(run(&["export", file], Vec::new())), expected, "{range}");
        assert_eq!(count(run(&["export", "-"], std::fs::read(file).unwrap())), expected, "{range}");
        assert_eq!(count(run(&["export", "-"], run(&["slice", file], Vec::new()))), expected, "{range}");
    }
}

#[test]
fn wiresharks_fields_are_about_one_message() {
    let file = capture("44-java-txn.pcap");
    let list = |filter| stdout(&["list", "-f", filter, &file]);
    for (theirs, ours) in [
        ("kafka.request_key == 0", "Produce request"),
        ("kafka.response_key != 0", "response not Produce"),
        ("kafka.response_key not in {0, 3}", "response not Produce not Metadata"),
        ("not kafka.response_key in {0, 3}", "request or not Produce not Metadata"),
        ("kafka.len in {0..60}", "size <= 64"),
        ("tcp.dstport == 9092 && ip.src == 127.0.0.0/8", "request broker = :9092"),
        ("tcp.stream == 0", "connection = 1"),
        ("kafka.required_acks", "acks request"),
        ("kafka.message_key matches \"^KEY-3$\"", "records.key = key-3 (Produce request or Fetch)"),
    ] {
        assert!(list(ours).lines().count() > 1, "{ours}");
        assert_eq!(list(theirs), list(ours), "{theirs}");
    }
}

/// Message 228 replicates commits of the offsets 16, 0 and 7. tshark 4.6 has 1, 1, 1, 2 and 3 as its `kafka.offset`.
#[test]
fn wiresharks_fields_are_not_found_in_keys_and_values() {
    let selected = |condition: &str| numbers(&format!("index=228 {condition}"), "28-zk.pcap");
    assert_eq!(selected("records.value.offset=16"), [228]);
    assert_eq!(selected("kafka.offset == 3"), [228]);
    assert_eq!(selected("kafka.offset != 16"), [228]);
    std::assert_matches!(selected("kafka.offset in {16, 0, 7}")[..], []);
}

#[test]
fn searches_in_bytes_skip_secrets() {
    let file = capture("44-java-sasl-plain.pcap");
    let count = |filter, option| messages(&["export", option, "-f", filter, &file]).len();
    assert!(count("SaslAuthenticate frame contains \"alice\"", "-q") > 0);
    for filter in [r#"frame contains "throwaway""#, r#"tcp contains "alice\0t""#, r#"kafka matches "alice\\x00.""#] {
        assert_eq!((count(filter, "-q"), count(filter, "--show-secrets") > 0), (0, true), "{filter}");
    }
}

#[test]
fn searches_in_bytes_match_no_part_of_withheld_ones() {
    let secret = b"QZ-XW#JK";
    let header = |key: i16, id: u8| [&key.to_be_bytes()[..], &[0, 0, 0, 0, 0, id, 0, 1, b'c']].concat();
    let token = [&[0, 0, 0, 15][..], b"\0alice\0", secret].concat();
    let frames = [
        frame(&[&[0, 17, 0, 1, 0, 0, 0, 1, 0, 1, b'c', 0, 5], b"PLAIN"]),
        // A password, the body of an unknown API, and bytes after the last field.
        frame(&[&header(36, 2), &token]),
        frame(&[&header(999, 3), secret]),
        frame(&[&header(18, 4), secret]),
    ];
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, pcapng(&frames.clone().map(|frame| (Side::Request, frame)), &[])).unwrap();
    let matches = |parts: &[&[u8]], option| {
        let hex = |part: &[u8]| part.iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().join(":");
        let filter: Vec<_> = parts.iter().map(|part| format!("frame contains {}", hex(part))).collect();
        let path = file.path().to_str().unwrap();
        messages(&["export", option, "-f", &filter.join(" or "), path]).iter().map(number).collect::<Vec<_>>()
    };
    for (index, frame) in (1..).zip(&frames).skip(1) {
        let edge = frame.len() - secret.len();
        let parts: Vec<_> = (edge - 2..frame.len())
            .flat_map(|start| (start.max(edge) + 1..=frame.len()).map(move |end| &frame[start..end]))
            .collect();
        assert_eq!(matches(&parts, "-q"), [0; 0], "{index}");
        assert_eq!(matches(&[&frame[..12]], "-q"), [index]);
        assert_eq!(matches(&[frame], "--show-secrets"), [index]);
    }
}

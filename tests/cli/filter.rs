//! `--filter`, `--from` and `--to`: compares the selected messages with the exported JSON.

use std::collections::HashSet;

use kafkascope::protocol::Side;
use kafkascope_testing::capture::pcapng;
use kafkascope_testing::project_path;
use serde_json::Value;

use crate::{frame, kafkascope, stderr_of_usage_error, stdout};

fn capture(name: &str) -> String {
    project_path("captures").join(name).to_str().unwrap().to_owned()
}

fn messages(arguments: &[&str]) -> Vec<Value> {
    let output = kafkascope(arguments).output().unwrap().stdout;
    output.split(|byte| *byte == b'\n').filter_map(|line| serde_json::from_slice(line).ok()).collect()
}

fn number(message: &Value) -> u64 {
    message["index"].as_u64().unwrap()
}

/// Calls a function with the path and value of each leaf.
fn leaves(value: &Value, path: &mut Vec<String>, found: &mut dyn FnMut(&[String], &Value)) {
    match value {
        Value::Object(members) => {
            for (key, member) in members {
                path.push(key.clone());
                leaves(member, path, found);
                path.pop();
            }
        }
        Value::Array(elements) => elements.iter().for_each(|element| leaves(element, path, found)),
        _ => found(path, value),
    }
}

/// Whether a field whose path ends with `keys` has this value.
fn has(message: &Value, keys: &[&str], expected: &Value) -> bool {
    let mut has = false;
    leaves(&message["body"], &mut Vec::new(), &mut |path, value| {
        has |= value == expected && path.len() >= keys.len() && path[path.len() - keys.len()..] == *keys;
    });
    has
}

/// Whether a message has an error code other than 0, not counting records and payloads.
fn has_error(message: &Value) -> bool {
    let mut has = false;
    leaves(&message["body"], &mut Vec::new(), &mut |path, value| {
        let is_code = path.last().is_some_and(|key| !key.starts_with('_') && key.to_lowercase().ends_with("errorcode"));
        let is_own = !path.iter().any(|key| key.starts_with('_') || key == "records");
        has |= is_code && is_own && value.as_i64().is_some_and(|code| code != 0);
    });
    has
}

type Expected = fn(&Value) -> bool;

#[test]
fn selects_the_same_messages_as_the_json() {
    let capture = capture("tour.pcapng");
    let all = messages(&["export", &capture]);
    // The last column: whether responses also match conditions on their requests.
    let filters: &[(&str, Expected, bool)] = &[
        ("api=Produce type=request", |message| message["api"] == "Produce" && message["type"] == "request", false),
        ("latency > 2ms", |message| message["latencyMs"].as_f64().is_some_and(|latency| latency > 2.0), false),
        ("size >= 1kB or gap", |message| message["size"].as_u64() >= Some(1000) || message["gap"].is_u64(), false),
        ("error", has_error, false),
        ("transactionalId = null", |message| has(message, &["transactionalId"], &Value::Null), false),
        ("maxWaitMs = 0.5s", |message| has(message, &["maxWaitMs"], &500.into()), false),
        ("tcp.port == 9092", |message| message["broker"].as_str().unwrap().ends_with(":9092"), false),
        ("error = COORDINATOR_LOAD_IN_PROGRESS", |message| has(message, &["errorCode"], &14.into()), false),
        ("not (error or request)", |message| message["type"] == "response" && !has_error(message), false),
        (
            "group = g848",
            |message| {
                let keys: [&[&str]; 3] = [&["groupId"], &["coordinatorKeys"], &["coordinators", "key"]];
                keys.into_iter().any(|key| has(message, key, &"g848".into()))
            },
            true,
        ),
        ("codec = zstd", |message| has(message, &["_compression"], &"zstd".into()), true),
        ("acks = all", |message| has(message, &["acks"], &(-1).into()), true),
        ("records.offset = 3", |message| has(message, &["records", "offset"], &3.into()), false),
        ("partitionIndex = 1", |message| has(message, &["partitionIndex"], &1.into()), false),
        (
            "records.headers.key contains trace",
            |message| {
                let mut has = false;
                leaves(&message["body"], &mut Vec::new(), &mut |path, value| {
                    has |= path.ends_with(&["records".to_owned(), "headers".to_owned(), "key".to_owned()])
                        && value.as_str().is_some_and(|key| key.contains("trace"));
                });
                has
            },
            false,
        ),
    ];
    for (filter, expected, includes_responses) in filters {
        let own: HashSet<u64> = all.iter().filter(|message| expected(message)).map(number).collect();
        let is_answer = |message: &&Value| {
            *includes_responses && message["request"].as_u64().is_some_and(|request| own.contains(&request))
        };
        let expected = all.iter().filter(|message| own.contains(&number(message)) || is_answer(message));
        let expected: Vec<&Value> = expected.collect();
        assert!(!expected.is_empty(), "{filter}");
        for jobs in ["7", "2", "1"] {
            let selected = messages(&["export", "-f", filter, "--jobs", jobs, &capture]);
            assert!(selected.iter().eq(expected.iter().copied()), "{filter}, {jobs} threads");
            let first = messages(&["export", "-f", filter, "--jobs", jobs, "--count", "3", &capture]);
            assert!(first.iter().eq(expected.iter().copied().take(3)), "first 3 of {filter}, {jobs} threads");
        }
    }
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
fn explains_why_nothing_matches() {
    let capture = capture("tour.pcapng");
    let output = kafkascope(&["list", "-f", "topic=nowhere", &capture]).assert().success();
    let error = String::from_utf8_lossy(&output.get_output().stderr).into_owned();
    assert!(error.contains("no message matches the filter\n"), "{error}");
    let output = kafkascope(&["list", "-f", "clientSoftwareName=x", &capture]).assert().success();
    assert!(!String::from_utf8_lossy(&output.get_output().stderr).contains("none has the field"));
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
    assert!(!numbers("JoinGroup request topic=zt", "28-zk.pcap").is_empty());
    assert!(numbers("SyncGroup partition=3", "28-zk.pcap").is_empty());
}

#[test]
fn counts_records_once_for_several_conditions() {
    let expected = numbers("records=1", "tour.pcapng");
    assert!(!expected.is_empty());
    assert_eq!(numbers("records>0 records<2", "tour.pcapng"), expected);
}

/// The record of #90 has an older timestamp than the request, but was only produced by #88.
#[test]
fn caught_up_consumers_wait() {
    assert!(numbers("Fetch waited>400ms", "28-zk.pcap").contains(&90));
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
        ("kafka.len in {0..60}", "size <= 64"),
        ("tcp.dstport == 9092 && ip.src == 127.0.0.0/8", "request broker = :9092"),
        ("tcp.stream == 0", "connection = 1"),
        ("kafka.required_acks", "acks request"),
        ("kafka.message_key matches \"^KEY-3$\"", "records.key = key-3"),
    ] {
        assert!(list(ours).lines().count() > 1, "{ours}");
        assert_eq!(list(theirs), list(ours), "{theirs}");
    }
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

//! The identity of topics: names from proof, from later in a file and from `--topics`.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use kafkascope_testing::{project_path, read};
use serde_json::{Value, json};

use crate::topic_filters::exchange;
use crate::{kafkascope, stderr_of_usage_error, stdout};

const PRODUCTION: &str = "captures/topic-ids.pcap.gz";
pub(crate) const DESCRIBED: &str = "tests/data/topics/described.txt.gz";
const RECREATED: &str = "tests/data/topics/recreated.pcap.gz";
/// Java writes it by id, and other clients read it by name.
const PRICES: &str = "4rbUfcCNROmw08Di0zNvYw";
const TRANSACTIONS: &str = "mQIEEe6TRfSpM088Kh6Y4Q";
const ADVICE: &str = "only known by id; for names, add --topics kafka://";

/// Names by id, according to Kafka.
pub(crate) fn truth() -> BTreeMap<String, String> {
    let text = String::from_utf8(read(&project_path(DESCRIBED))).unwrap();
    let pair = |line: &str| match line.split(['\t', ' ']).collect::<Vec<_>>()[..] {
        ["Topic:", name, "TopicId:", id, ..] => Some((id.to_owned(), name.to_owned())),
        _ => None,
    };
    text.lines().filter_map(pair).collect()
}

/// The rows of `stats --by topic`, and what is said about them.
fn topics(arguments: &[&str], input: Option<Vec<u8>>) -> (Vec<Value>, String) {
    let mut command = kafkascope(&[&["stats", "--by", "topic", "--format", "json"], arguments].concat());
    let output = command.write_stdin(input.unwrap_or_default()).assert().success().get_output().clone();
    (serde_json::from_slice(&output.stdout).unwrap(), String::from_utf8(output.stderr).unwrap())
}

fn row<'r>(rows: &'r [Value], topic: &str) -> &'r Value {
    rows.iter().find(|row| row["topic"] == topic).unwrap_or_else(|| panic!("no row for {topic}"))
}

fn text(path: &Path) -> &str {
    path.to_str().unwrap()
}

#[test]
fn proven_names_are_those_of_the_cluster() {
    let (truth, (rows, notes)) = (truth(), topics(&[PRODUCTION], None));
    let named = rows.iter().filter(|row| row["topic_id"].is_string() && row["topic_id"] != row["topic"]);
    let named: BTreeSet<&str> = named
        .inspect(|row| assert_eq!(row["topic"], truth[row["topic_id"].as_str().unwrap()]))
        .map(|row| row["topic"].as_str().unwrap())
        .collect();
    for name in ["prices", "CDC_accounts", "payments", "events.web.dlq", "__consumer_offsets", "__transaction_state"] {
        assert!(named.contains(name), "{name}");
    }
    let unnamed = rows.iter().filter(|row| row["topic_id"] == row["topic"]).count();
    assert_eq!(notes.matches(&format!("{unnamed} topics are {ADVICE}")).count(), 1, "{notes}");
}

#[test]
fn a_late_name_applies_from_the_first_message() {
    let (mut with_id, mut produced) = (0, 0);
    for line in stdout(&["export", "-f", "produce request", PRODUCTION]).lines() {
        let message: Value = serde_json::from_str(line).unwrap();
        for topic in message["body"]["topicData"].as_array().unwrap().iter().filter(|it| it["topicId"] == PRICES) {
            assert_eq!(topic["_topicId"], "prices", "{}", message["index"]);
            with_id += 1;
            let partitions = topic["partitionData"].as_array().unwrap();
            produced += partitions.iter().map(|it| it["records"][0]["recordsCount"].as_u64().unwrap()).sum::<u64>();
        }
    }
    let by_name = stdout(&["list", "-f", "produce request topic=prices", PRODUCTION]);
    assert_eq!(by_name.matches(" Produce ").count(), with_id);
    assert_eq!(row(&topics(&[PRODUCTION], None).0, "prices")["records_produced"], produced);
    // Replicas fetch this topic for seconds before a transaction ends.
    assert!(!stdout(&["list", PRODUCTION]).contains(TRANSACTIONS));
}

#[test]
fn a_pipe_is_not_read_ahead_but_has_the_same_statistics() {
    let piped = || read(&project_path(PRODUCTION));
    let lines = kafkascope(&["list", "-"]).write_stdin(piped()).output().unwrap();
    assert!(String::from_utf8(lines.stdout).unwrap().contains(TRANSACTIONS));
    let (from_file, from_pipe) = (topics(&[PRODUCTION], None).0, topics(&["-"], Some(piped())).0);
    assert_eq!(from_file.len(), from_pipe.len());
    for expected in &from_file {
        let found = row(&from_pipe, expected["topic"].as_str().unwrap());
        for key in ["records_produced", "records_fetched", "records_replicated", "bytes", "topic_id"] {
            assert_eq!(found[key], expected[key], "{expected}");
        }
    }
    let lags = |path, input| {
        let mut command = kafkascope(&["stats", "--by", "partition", "--format", "json", path]);
        let rows: Vec<Value> = serde_json::from_slice(&command.write_stdin(input).output().unwrap().stdout).unwrap();
        rows.iter().map(|row| format!("{} {} {}", row["topic"], row["partition"], row["lag"])).collect::<Vec<_>>()
    };
    assert_eq!(lags("-", piped()), lags(PRODUCTION, Vec::new()));
}

/// A client writes a record and commits an offset, twice before and twice after the topic's name is seen.
#[test]
fn a_description_counts_what_came_before_a_late_name() {
    let topics = |key: &str, partition: Value| json!([{ "topicId": PRICES, key: [partition] }]);
    let write_and_commit = |offset: i64| {
        let written = topics("partitionData", json!({ "records": [{ "records": [{}] }] }));
        let acknowledged = topics("partitionResponses", json!({ "baseOffset": offset }));
        let committed = topics("partitions", json!({ "committedOffset": offset }));
        let commit = json!({ "groupId": "g", "memberId": "m", "topics": committed });
        exchange("Produce", 13, json!({ "acks": -1, "topicData": written }), json!({ "responses": acknowledged }))
            + &exchange("OffsetCommit", 10, commit, json!({ "topics": topics("partitions", json!({})) }))
    };
    let name = exchange("Metadata", 12, json!({}), json!({ "topics": [{ "name": "prices", "topicId": PRICES }] }));
    let messages = [write_and_commit(0), write_and_commit(1), name, write_and_commit(2), write_and_commit(3)].concat();
    let capture = kafkascope(&["encode", "--format", "pcapng"]).write_stdin(messages).output().unwrap().stdout;
    let description = kafkascope(&["describe", "-"]).write_stdin(capture).output().unwrap().stdout;
    let description = String::from_utf8(description).unwrap();
    assert!(
        description.contains("prices (1 partition seen): 4 records") && description.contains("≥ 3"),
        "{description}"
    );
}

#[test]
fn looking_ahead_does_not_depend_on_threads() {
    for command in ["list", "export", "check"] {
        assert!(stdout(&[command, "-j1", PRODUCTION]) == stdout(&[command, "-j4", PRODUCTION]), "{command}");
    }
}

#[test]
fn all_sources_name_every_topic() {
    let (truth, folder) = (truth(), tempfile::tempdir().unwrap());
    let [logs, slice, settings] = ["logs", "slice.pcapng", "config.toml"].map(|name| folder.path().join(name));
    for (id, name) in &truth {
        let partition = logs.join(format!("{name}-0"));
        fs::create_dir_all(&partition).unwrap();
        fs::write(partition.join("partition.metadata"), format!("version: 0\ntopic_id: {id}")).unwrap();
    }
    fs::write(&settings, "[topics]\npaths = [\"logs\"]\n").unwrap();
    stdout(&["slice", "--topics", DESCRIBED, "-o", text(&slice), PRODUCTION]);
    let (expected, _) = topics(&["--topics", DESCRIBED, PRODUCTION], None);
    for row in &expected {
        assert_eq!(row["topic"], truth[row["topic_id"].as_str().unwrap()]);
    }
    for (arguments, input) in [
        (&["--topics", text(&logs), PRODUCTION][..], None),
        (&["--topics", text(&slice), PRODUCTION], None),
        (&["--config", text(&settings), PRODUCTION], None),
        (&["--topics", DESCRIBED, "-"], Some(read(&project_path(PRODUCTION)))),
        (&[text(&slice)], None),
    ] {
        let (rows, notes) = topics(arguments, input);
        assert_eq!(rows, expected, "{arguments:?}");
        assert!(!notes.contains("--topics"), "{notes}");
    }
    let examined = format!(", {} topics", expected.len());
    assert!(stdout(&["check", "--topics", DESCRIBED, PRODUCTION]).contains(&examined));
}

#[test]
fn a_slice_has_only_the_names_that_it_needs_and_may_show() {
    let names_in = |arguments: &[&str]| {
        let mut command = kafkascope(&[&["slice", "--topics", DESCRIBED, PRODUCTION], arguments].concat());
        let bytes = command.assert().success().get_output().stdout.clone();
        let slice = String::from_utf8_lossy(&bytes);
        truth().into_values().filter(|name| slice.contains(name)).collect::<Vec<_>>()
    };
    assert_eq!(names_in(&["-f", "client_id=gateway-main", "--redact", "records"]), ["prices"]);
    assert_eq!(names_in(&["--redact", "all"]), [""; 0]);
}

#[test]
fn a_slice_keeps_responses_to_requests_from_before_the_capture() {
    let filter = "fetch response not latency";
    let slice = kafkascope(&["slice", "-f", filter, PRODUCTION]).assert().success().get_output().stdout.clone();
    let listed = kafkascope(&["list", "-f", filter, "-"]).write_stdin(slice).output().unwrap().stdout;
    let count = |lines: &str| lines.matches(" Fetch ").count();
    let expected = count(&stdout(&["list", "-f", filter, PRODUCTION]));
    assert!(expected > 5);
    assert_eq!(count(&String::from_utf8(listed).unwrap()), expected);
}

#[test]
fn the_capture_wins_against_a_file() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("topics.txt");
    fs::write(&file, format!("Topic: wrong\tTopicId: {PRICES}\tPartitionCount: 1\n")).unwrap();
    let (rows, notes) = topics(&["--topics", text(&file), PRODUCTION], None);
    assert_eq!(rows, topics(&[PRODUCTION], None).0);
    assert!(notes.contains(&format!("contradicts the capture, which wins: topic {PRICES} is prices, not wrong")));

    fs::write(&file, "Topic: prices\tTopicId: qkLS5mtdRgygEwz3OMQdYg\tPartitionCount: 1\n").unwrap();
    let (rows, notes) = topics(&["--topics", text(&file), PRODUCTION], None);
    assert_eq!(rows, topics(&[PRODUCTION], None).0);
    assert!(notes.contains(&format!("prices has the id {PRICES}, not qkLS5mtdRgygEwz3OMQdYg")), "{notes}");
}

#[test]
fn says_why_a_path_has_no_names() {
    for (path, reason) in [
        ("Cargo.toml", "not the output of `kafka-topics --describe`"),
        ("src", "no TOPIC-N/partition.metadata in this folder"),
        ("missing.txt", "cannot take topic names from missing.txt"),
        ("tests/data/topics/unknown-topic.pcap", "this capture doesn't name any topic id"),
    ] {
        let error = stderr_of_usage_error(&["list", "--topics", path, PRODUCTION]);
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn a_topic_that_is_created_again_is_another_topic() {
    let expected = [("_iJWhWK2QViIOviAZLkeiA", 5), ("qkLS5mtdRgygEwz3OMQdYg", 3)];
    let (rows, _) = topics(&[RECREATED], None);
    assert_eq!(rows.len(), 2);
    for (row, (id, records)) in rows.iter().zip(expected) {
        let found = ["topic", "topic_id", "records_produced", "records_fetched"].map(|key| row[key].clone());
        assert_eq!(found, [Value::from("orders"), id.into(), records.into(), records.into()]);
        let filter = format!("produce topic={id}");
        assert_eq!(stdout(&["records", "-f", &filter, "--format", "value", RECREATED]), "x\n".repeat(records));
    }
    assert!(stdout(&["check", RECREATED]).contains(" 2 topics"));
}

/// Messages 18 and 218 give `txn` different ids, and the capture has no DeleteTopics for it.
#[test]
fn a_topic_with_a_new_id_has_replaced_the_old_one() {
    let found: Value =
        serde_json::from_str(&stdout(&["describe", "--tour", "--topic", "txn", "--format", "json"])).unwrap();
    let partitions = found["replicas"].as_array().unwrap();
    assert_eq!(partitions.iter().filter(|partition| partition["topic"] == "txn").count(), 1);
    let text = crate::words(&stdout(&["describe", "--tour", "--topic", "txn"]));
    assert!(text.contains("Largest 0 1 ≥ 46 none text, empty, tombstones 106 B Client"), "{text}");
}

#[test]
fn replication_and_routine_come_after_applications() {
    let stats: Value = serde_json::from_str(&stdout(&["stats", "--format", "json", PRODUCTION])).unwrap();
    let clients = stats["clients"].as_array().unwrap();
    let last: BTreeSet<_> = clients.iter().rev().take(2).map(|row| row["client_id"].as_str().unwrap()).collect();
    assert_eq!(last, BTreeSet::from(["broker-1-fetcher-0", "broker-3-fetcher-0"]));
    let prices = row(stats["topics"].as_array().unwrap(), "prices");
    let [sent, fetched, replicated, all] =
        ["bytes_in", "bytes_out", "bytes_replicated", "bytes"].map(|key| prices[key].as_u64().unwrap());
    // The topic has three replicas.
    assert_eq!((replicated, all), (2 * sent, 3 * sent + fetched));
    let error = &stats["errors"][0];
    assert_eq!((&error["error"], &error["routine"]), (&"CONCURRENT_TRANSACTIONS".into(), &error["count"]));
    assert_eq!(stats["total"]["errors"], 0);
    let lines = stdout(&["list", "--color", "always", "-f", "error response", PRODUCTION]);
    assert!(
        lines.contains("CONCURRENT_TRANSACTIONS") && !lines.contains("\x1b[31m") && !lines.contains(";31m"),
        "{lines}"
    );
}

#[test]
fn the_lag_of_a_partition_is_that_of_its_slowest_reader() {
    // The end of the log and the last fetch of each consumer, from the messages alone.
    let (mut end, mut positions) = (0, BTreeMap::new());
    for line in stdout(&["export", "-f", "fetch response", PRODUCTION]).lines() {
        let message: Value = serde_json::from_str(line).unwrap();
        let topics = message["body"]["responses"].as_array().into_iter().flatten();
        let prices = topics.filter(|topic| topic["topic"] == "prices");
        for partition in prices.flat_map(|topic| topic["partitions"].as_array().unwrap()) {
            if partition["partitionIndex"] == 8 {
                end = end.max(partition["highWatermark"].as_i64().unwrap());
                let batches = partition["records"].as_array().into_iter().flatten();
                let next =
                    batches.filter_map(|it| Some(it["baseOffset"].as_i64()? + it["lastOffsetDelta"].as_i64()? + 1));
                positions.extend(next.max().map(|next| (message["connection"].as_i64(), next)));
            }
        }
    }
    let lags: BTreeSet<i64> = positions.values().map(|position| end - position).collect();
    assert_eq!(lags.len(), 2);
    let rows: Vec<Value> =
        serde_json::from_str(&stdout(&["stats", "--by", "partition", "--format", "json", PRODUCTION])).unwrap();
    let partition = rows.iter().find(|row| row["topic"] == "prices" && row["partition"] == 8).unwrap();
    assert_eq!((partition["lag"].as_i64(), &partition["lag_client"]), (lags.last().copied(), &"checkout".into()));
}

#[test]
fn misread_bytes_are_no_topic() {
    let capture = kafkascope_testing::capture_path("misread-topic-id.pcapng");
    for command in [&["list"][..], &["list", "--fold"], &["show"], &["check"], &["stats"], &["describe"], &["export"]] {
        let output = kafkascope(command).arg(&capture).output().unwrap();
        let notes = String::from_utf8(output.stderr).unwrap();
        assert!(notes.contains("1 message with faults") && !notes.contains("only known by id"), "{command:?}: {notes}");
    }
}

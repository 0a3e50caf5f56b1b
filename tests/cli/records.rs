//! `kafkascope records`, and filters that select records.

use kafkascope_testing::project_path;
use serde_json::{Value, json};

use crate::{json_lines, stdout};

/// Its scenario is in the README beside it.
fn lag() -> String {
    project_path("captures/consumer-lag.pcap.gz").to_str().unwrap().to_owned()
}

fn records(filter: &str, keys: &[&str]) -> Vec<Value> {
    let text = stdout(&["records", "--format", "ndjson", "-f", filter, &lag()]);
    let rows = text.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    rows.map(|row| keys.iter().map(|key| row[key].clone()).collect()).collect()
}

#[test]
fn tells_the_life_of_a_record() {
    let text = stdout(&["records", "-f", "records.key=a1", &lag()]);
    let lines: Vec<String> =
        text.lines().map(|line| line.split_whitespace().skip(1).collect::<Vec<_>>().join(" ")).collect();
    let expected = [
        "produced tx-producer payments[0]@7 a1 aborted-1 (aborted)",
        "fetched tx-group-0 payments[0]@7 a1 aborted-1 (3.1 s later, aborted)",
    ];
    assert_eq!(lines, expected);
}

#[test]
fn marks_markers_and_aborted_records() {
    let record = |offset: i64| json!([offset, null, offset > 5]);
    let produced: Vec<Value> = [0, 1, 2, 3, 4, 6, 7, 8].map(record).into();
    let keys = ["offset", "control", "aborted"];
    assert_eq!(records("topic=payments Produce", &keys), produced);
    let mut fetched = produced;
    fetched.insert(5, json!([5, "COMMIT", false]));
    fetched.push(json!([9, "ABORT", false]));
    assert_eq!(records("topic=payments Fetch", &keys), fetched);
}

#[test]
fn conditions_apply_to_each_record() {
    let keys = ["action", "partition", "offset"];
    let life = |partition, offset| ["produced", "fetched", "fetched"].map(|action| json!([action, partition, offset]));
    assert_eq!(records("topic=orders partition=1 offset=57", &keys), life(1, 57));
    assert_eq!(records("topic=orders partition=2 records.offset=99", &keys), life(2, 99));
    // Fetch responses have all three partitions.
    assert_eq!(records("topic=orders offset=3 not partition in {0, 1}", &keys), life(2, 3));
    assert_eq!(
        records("offset>=159 or records.key=c0 type=request", &["topic", "offset"]),
        [json!(["orders", 159]), json!(["payments", 0])]
    );
}

#[test]
fn a_word_selects_the_records_that_show_it() {
    let capture = project_path("captures/44-java-txn.pcap");
    let lines = |options: &[&str]| -> Vec<String> {
        let text = stdout(&[&["records", "-v", capture.to_str().unwrap()], options].concat());
        text.lines().map(crate::words).collect()
    };
    let all = lines(&[]);
    for word in ["key-3", "KEY-11", "trace=t-0", "fetched", "txn[0]@4", "marker"] {
        let (with, without): (Vec<_>, Vec<_>) =
            all.iter().cloned().partition(|line| line.to_lowercase().contains(&word.to_lowercase()));
        assert!(!with.is_empty() && !without.is_empty(), "{word}");
        assert_eq!(lines(&["-f", &format!("(\"{word}\")")]), with, "{word}");
        assert_eq!(lines(&["-f", &format!("not \"{word}\"")]), without, "{word}");
    }
    assert_eq!(lines(&["-f", "key-3 produced"]), lines(&["-f", "Produce records.key contains key-3"]));
    // Only the line of the message has its version.
    assert_eq!(lines(&["-f", "v18"]), lines(&["-f", "version=18"]));
    let first = stdout(&["export", "--table", "records", "-f", "key-3", "-c", "1", capture.to_str().unwrap()]);
    assert_eq!(first.lines().count(), 1);
}

#[test]
fn statistics_count_the_selected_records() {
    let counts = |table, filter| {
        let rows: Value =
            serde_json::from_str(&stdout(&["stats", "--by", table, "--format", "json", "-f", filter, &lag()])).unwrap();
        rows.as_array()
            .unwrap()
            .iter()
            .map(|row| json!([row["records_produced"], row["records_fetched"]]))
            .collect::<Vec<_>>()
    };
    for table in ["topic", "partition"] {
        assert_eq!(counts(table, "topic=orders partition=1"), [json!([140, 200])]);
        assert_eq!(counts(table, "topic=orders partition=2 offset>=95"), [json!([65, 10])]);
        assert_eq!(counts(table, "records.value=\"aborted-*\""), [json!([3, 3])]);
        assert_eq!(counts(table, "topic!=orders"), [json!([8, 8])]);
    }
}

#[test]
fn prints_values_alone() {
    let values =
        stdout(&["records", "--format", "value", "-f", "topic=payments Fetch offset>=4", "--count", "3", &lag()]);
    assert_eq!(values, "committed-4\naborted-0\naborted-1\n");
}

#[test]
fn selected_requests_get_their_offsets() {
    let table = stdout(&["export", "--table", "batches", "--format", "ndjson", "-m", "121", &lag()]);
    let batch: Value = serde_json::from_str(&table).unwrap();
    assert_eq!((&batch["base_offset"], &batch["aborted"]), (&json!(6), &json!(true)));
}

#[test]
fn legacy_records_have_the_offsets_that_consumers_see() {
    for name in ["39-java-0.9.0.1-gzip.pcap", "39-java-0.10.2.2-none.pcap"] {
        let text = stdout(&["records", "--format", "ndjson", project_path("captures").join(name).to_str().unwrap()]);
        let rows = json_lines(&text);
        let of = |action: &str| {
            let rows = rows.iter().filter(|row| row["action"] == action);
            rows.map(|row| json!([row["partition"], row["offset"], row["value"]]).to_string())
                .collect::<std::collections::BTreeSet<_>>()
        };
        assert!(of("produced").len() > 3 && of("produced") == of("fetched"), "{name}");
    }
}

#[test]
fn decodes_internal_topics_like_export() {
    fn collect(value: &Value, found: &mut Vec<[Value; 2]>) {
        match value {
            Value::Object(record) if record.contains_key("_key") => {
                found.push(["_key", "_value"].map(|part| value[part].clone()));
            }
            Value::Object(members) => members.values().for_each(|member| collect(member, found)),
            Value::Array(elements) => elements.iter().for_each(|element| collect(element, found)),
            _ => {}
        }
    }
    let capture = project_path("tests/data/topics/internal-topics.pcap.gz");
    let run = |arguments: &[&str]| -> Vec<Value> {
        let text = stdout(&[arguments, &[capture.to_str().unwrap()]].concat());
        json_lines(&text)
    };
    let mut expected = Vec::new();
    collect(&Value::Array(run(&["export"])), &mut expected);
    // Transaction markers are not data records.
    expected.retain(|[key, _]| key.as_object().unwrap().keys().ne(["type"]));
    let parse = |cell: &Value| cell.as_str().map_or(Value::Null, |text| serde_json::from_str(text).unwrap());
    let rows = run(&["records", "--format", "ndjson"]);
    let decoded = rows.iter().map(|row| ["key_decoded", "value_decoded"].map(|column| parse(&row[column])));
    assert!(expected.len() > 10);
    assert_eq!(decoded.filter(|[key, _]| !key.is_null()).collect::<Vec<_>>(), expected);
}

#[test]
fn withholds_secrets_in_the_metadata_log() {
    let capture = project_path("tests/data/security/config-secrets.pcapng");
    let run = |more: &[&str]| stdout(&[&["records", capture.to_str().unwrap()], more].concat());
    assert!(run(&["--show-secrets"]).contains("\"value\":\"CANARY"));
    // A search would give a secret away letter by letter.
    assert_ne!(run(&["--show-secrets", "-f", "canary"]), "");
    assert_eq!([run(&["-f", "canary"]), run(&["-f", "not canary"])], [String::new(), run(&[])]);
    for format in ["text", "ndjson", "value"] {
        let text = run(&["--format", format]);
        assert!(text.contains("resourceName") && !text.contains("CANARY"), "{format}");
    }
}

#[test]
fn shows_timestamps_and_headers() {
    let capture = project_path("captures/tour.pcapng");
    let line = stdout(&[
        "records",
        "-v",
        "-c",
        "1",
        "--time-zone",
        "+01:00",
        "-f",
        "records.key=key-0",
        capture.to_str().unwrap(),
    ]);
    // The producer has set 1700000000000.
    let expected = r#"2023-11-14T23:13:20.000+01:00  [trace=t-0, ümläut="\x00\x01\xff", empty="", nul=null]  key-0"#;
    assert!(line.contains(expected), "{line}");
}

/// Most records are ruled out without being rendered. A field that only records have turns that off.
#[test]
fn a_search_for_text_finds_what_rendering_every_record_finds() {
    let tour = kafkascope_testing::project_path("captures/tour.pcapng");
    let records = |filter: &str| crate::stdout(&["records", "-q", "-v", "-f", filter, tour.to_str().unwrap()]);
    let all = records("index>0");
    let words: Vec<Vec<char>> = all.split_whitespace().map(|word| word.chars().collect()).collect();
    let (mut random, mut found) = (fastrand::Rng::with_seed(1), 0);
    for _ in 0..40 {
        let word = &words[random.usize(..words.len())];
        let start = random.usize(..word.len());
        let part = String::from_iter(&word[start..word.len().min(start + random.usize(2..9))]).to_uppercase();
        let quoted = kafkascope_query::filter::quote(&part);
        let sieved = records(&quoted);
        assert_eq!(sieved, records(&format!("{quoted} and (control or not control)")), "{quoted}");
        found += usize::from(!sieved.is_empty());
    }
    assert!(found > 15, "{found}");
}

//! With a filter, each figure of a report counts the selected messages, or is marked and doesn't change.
//!
//! The tables come from the declaration of `--by`, and the marks from those of the columns, by way of the key `unfiltered`.
//! A column without a mark fails until `counts` can compute it from what `export` selects.

mod counts;

use std::collections::BTreeSet;

use kafkascope_report::stats::StatsTable;
use kafkascope_testing::report;
use serde_json::{Value, json};

use self::counts::Selection;
use crate::outputs::names;

/// Three brokers, of which one replicates from another.
const FAILOVER: &str = "captures/44-java-failover.pcap";
/// Three groups that lag, a transaction, and two topics.
const LAG: &str = "captures/consumer-lag.pcap.gz";
const RANGE: &str = "--from +2s --to +7s";

/// A capture, a filter without spaces, and a range of time. Each may be empty.
const CASES: [(&str, &str, &str); 10] = [
    (FAILOVER, "broker=127.0.0.1:9093", ""),
    (LAG, "partition=1", ""),
    (LAG, "topic=payments", ""),
    (LAG, "client_id=new-group", ""),
    (LAG, "api=Fetch", ""),
    (LAG, "api=Produce", ""),
    (LAG, "api=OffsetCommit", ""),
    (LAG, "error", ""),
    (LAG, "", RANGE),
    (LAG, "client_id=classic-group", RANGE),
];

fn text(line: &str) -> String {
    crate::stdout(&line.split_whitespace().chain(["--quiet"]).collect::<Vec<_>>())
}

fn parsed(line: &str) -> Value {
    serde_json::from_str(&text(&format!("{line} --format json"))).unwrap()
}

/// The arguments that select, and those of the report that marked figures have to agree with.
fn arguments((capture, filter, range): (&str, &str, &str)) -> [String; 2] {
    if filter.is_empty() {
        return [format!("{range} {capture}"), capture.to_owned()];
    }
    [format!("-f {filter} {range} {capture}"), format!("{range} {capture}")]
}

fn marked_keys(object: &Value) -> Vec<&str> {
    let keys = object["unfiltered"].as_array().into_iter().flatten();
    keys.map(|key| key.as_str().unwrap()).collect()
}

/// The keys that say what a row of a table is about.
fn naming_keys(table: &str) -> &'static [&'static str] {
    match table {
        "api" => &["api"],
        "client" => &["client_id"],
        "topic" => &["topic", "topic_id", "inferred_topic_id", "cluster", "deleted"],
        "partition" => &["topic", "partition", "topic_id", "inferred_topic_id", "cluster", "deleted"],
        "group" => &["group", "cluster"],
        "rebalance" => &["group", "cluster", "generation"],
        "error" => &["error"],
        "connection" => &["connection", "client", "broker", "leg"],
        "broker" => &["broker", "cluster"],
        "member" => &["group", "member"],
        "transaction" => &["transaction", "message"],
        _ => panic!("say what the rows of --by {table} are about"),
    }
}

/// A filter chooses the consumers and partitions of these lags, so [`lags_are_those_of_the_selected_readers`] has them.
fn is_of_selected_readers(table: &str, key: &str) -> bool {
    matches!(table, "group" | "partition") && key.contains("lag")
}

/// Returns what is wrong with a table, and how many rows it has.
fn check_table(table: &str, case: (&str, &str, &str), selection: &Selection) -> (Vec<String>, usize) {
    let [rows, all_rows] = arguments(case).map(|arguments| parsed(&format!("stats --by {table} {arguments}")));
    let (rows, all_rows) = (rows.as_array().unwrap(), all_rows.as_array().unwrap());
    let naming = naming_keys(table);
    let (_, filter, range) = case;
    let has_whole_clients = filter.starts_with("client_id=") && range.is_empty();
    let mut problems = Vec::new();
    for row in rows {
        let marked = marked_keys(row);
        let unfiltered = all_rows.iter().find(|other| naming.iter().all(|key| other[key] == row[key]));
        for (key, value) in row.as_object().unwrap() {
            let key = key.as_str();
            // Only a filter for clients leaves all of their requests to judge by.
            if key == "kafka4" {
                assert_eq!(*value, json!(has_whole_clients.then_some("ok")), "{case:?}");
                continue;
            }
            if key == "unfiltered" || naming.contains(&key) || is_of_selected_readers(table, key) {
                continue;
            }
            let expected = if marked.contains(&key) {
                unfiltered.map(|row| counts::Expected::Exactly(row[key].clone()))
            } else {
                selection.expected(table, row, key)
            };
            match expected {
                Some(expected) if expected.agrees_with(value) => {}
                // With only a range, the models get just the selected messages. The other cases find such a column marked.
                None if filter.is_empty() && !marked.contains(&key) => {}
                _ => problems.push(format!("{case:?} --by {table}: {key} is {value}, not {expected:?}, in {row}")),
            }
        }
    }
    (problems, rows.len())
}

#[test]
fn figures_of_stats_count_the_selected_messages_or_are_marked_and_unchanged() {
    let tables = names::<StatsTable>();
    let mut without_rows: BTreeSet<&String> = tables.iter().collect();
    let mut problems = Vec::new();
    for case @ (capture, _, range) in CASES {
        let [selecting, _] = arguments(case);
        let selection = Selection::export(&selecting, &format!("{range} {capture}"));
        for table in &tables {
            let (more, rows) = check_table(table, case, &selection);
            problems.extend(more);
            if rows > 0 {
                without_rows.remove(table);
            }
        }

        let [total, whole] = arguments(case).map(|arguments| parsed(&format!("stats {arguments}"))["total"].take());
        for (key, value) in total.as_object().unwrap().iter().filter(|(key, _)| *key != "unfiltered") {
            let is_marked = marked_keys(&total).contains(&key.as_str());
            let expected = if is_marked { whole[key].clone() } else { selection.total(key) };
            assert_eq!(*value, expected, "{case:?}: {key}");
        }
    }
    report(&problems);
    assert!(without_rows.is_empty(), "no case has rows of {without_rows:?}");
}

/// The partitions of `orders` end at the offsets 120, 140 and 160.
#[test]
fn lags_are_those_of_the_selected_readers() {
    let column = |options: &str, key: &str| -> Value {
        parsed(&format!("stats {options} {LAG}")).as_array().unwrap().iter().map(|row| row[key].clone()).collect()
    };
    let lags = |group: &str| -> Vec<i64> {
        let commits = text(&format!("export -f api=OffsetCommit&&request&&group={group} {LAG}"));
        let commit: Value = serde_json::from_str(commits.lines().last().unwrap()).unwrap();
        let partitions = commit["body"]["topics"][0]["partitions"].as_array().unwrap();
        let committed = |number| partitions.iter().find(|entry| entry["partitionIndex"] == number).unwrap();
        (0..)
            .zip([120, 140, 160])
            .map(|(number, end)| end - committed(number)["committedOffset"].as_i64().unwrap())
            .collect()
    };
    let classic = lags("classic-group");
    assert_eq!(column("--by partition -f group=classic-group", "lag"), json!(classic));
    assert_eq!(column("--by group -f group=classic-group", "lag"), json!([classic.iter().sum::<i64>()]));
    assert_eq!(column("--by group -f group=classic-group&&partition=1", "lag"), json!([classic[1]]));
    assert_eq!(column("--by partition -f api=Produce&&topic=orders", "lag"), json!([null, null, null]));
}

/// People see the columns that JSON lists as `unfiltered` under a mark, and no others.
#[test]
fn no_table_for_people_mixes_marked_and_other_figures() {
    for table in names::<StatsTable>() {
        let titles = |line: &str| -> Vec<String> { line.trim_matches('|').split('|').map(str::to_owned).collect() };
        let whole = text(&format!("stats --by {table} --format markdown {LAG}"));
        assert!(!whole.contains("whole capture"), "{whole}");
        let filtered = format!("stats --by {table} -f client_id=* {LAG}");
        let csv = text(&format!("{filtered} --format csv"));
        let keys = csv.lines().next().unwrap().split(',');
        let key_of: Vec<(String, &str)> = titles(whole.lines().next().unwrap()).into_iter().zip(keys).collect();
        let rows = parsed(&filtered);
        let marked = marked_keys(&rows[0]);
        assert_eq!(csv.lines().next().unwrap().ends_with(",unfiltered"), !marked.is_empty());

        let markdown = text(&format!("{filtered} --format markdown"));
        let mut is_under_mark = false;
        let mut seen = BTreeSet::new();
        for paragraph in markdown.split("\n\n") {
            if !paragraph.starts_with('|') {
                is_under_mark = paragraph.contains("whole capture");
                continue;
            }
            for title in titles(paragraph.lines().next().unwrap()) {
                let (_, key) = key_of.iter().find(|(known, _)| *known == title).unwrap();
                let is_right = marked.contains(key) == is_under_mark || naming_keys(&table).contains(key);
                assert!(is_right, "{key} in\n{markdown}");
                seen.insert(*key);
            }
            is_under_mark = false;
        }
        for (key, value) in rows[0].as_object().unwrap() {
            assert!(seen.contains(key.as_str()) || value.is_null() || key == "unfiltered", "{key} in\n{markdown}");
        }
    }
}

/// Whether a value equals the whole one, apart from the subjects that its lists leave out.
fn is_part_of(part: &Value, whole: &Value) -> bool {
    match (part, whole) {
        // A mark depends on the findings that the filter selects.
        (Value::Object(members), _) => {
            members.iter().all(|(key, member)| key == "is_marked" || is_part_of(member, &whole[key]))
        }
        (Value::Array(subjects), Value::Array(all)) if subjects.iter().all(Value::is_object) => {
            subjects.iter().all(|subject| all.iter().any(|other| is_part_of(subject, other)))
        }
        _ => part == whole,
    }
}

#[test]
fn a_filter_chooses_the_subjects_of_a_description_but_changes_none() {
    // Its rates leave out transaction markers, also in the partitions that the filter doesn't select.
    let transactions = ("captures/coordinator-aborts.pcap.gz", "partition=1", "");
    for case in CASES.into_iter().chain([transactions]).filter(|(_, filter, _)| !filter.is_empty()) {
        let [part, whole] = arguments(case).map(|arguments| parsed(&format!("describe {arguments}")));
        for (key, member) in part.as_object().unwrap().iter().filter(|(key, _)| *key != "unfiltered") {
            assert!(marked_keys(&part).contains(&key.as_str()), "{key}");
            assert!(is_part_of(member, &whole[key]), "{case:?}: {key} is\n{member}\nbut was\n{}", whole[key]);
        }
        assert_ne!(part["clients"], json!([]), "{case:?}");

        let (_, _, range) = case;
        let mark = if range.is_empty() { "(whole capture)" } else { "(all messages in the selected range)" };
        let [part, whole] =
            arguments(case).map(|arguments| text(&format!("describe --all --format markdown {arguments}")));
        let paragraphs: Vec<&str> = part.split("\n\n").collect();
        for pair in paragraphs.windows(2).filter(|pair| pair[1].starts_with('|') || pair[1].starts_with("- *")) {
            let is_finding = pair[1].starts_with("- **!**");
            assert!(pair[usize::from(is_finding)].contains(mark), "{case:?}: {pair:#?}");
            if is_finding {
                continue;
            }
            // The filter chooses among the events, too.
            let figures = pair[1].lines().filter(|line| line.starts_with("- *") && !line.starts_with("- *events*"));
            for line in figures {
                assert!(whole.contains(line), "{case:?}: {line}");
            }
        }
    }
}

#[test]
fn a_description_only_lists_the_selected_brokers() {
    let brokers = parsed(&format!("describe -f broker=127.0.0.1:9092 {FAILOVER}"))["flows"]["brokers"].take();
    let chosen = brokers.as_array().unwrap().iter().filter(|broker| broker["is_marked"] == false);
    assert_eq!(chosen.map(|broker| broker["id"].clone()).collect::<Value>(), json!([1]));
}

/// The broker has refused one request, which this filter selects without its response.
#[test]
fn findings_say_in_every_format_that_they_count_the_whole_capture() {
    let arguments = "--all -f client_id=nokey&&request captures/tour.pcapng";
    let findings = parsed(&format!("check {arguments}"));
    let all = parsed("check --all captures/tour.pcapng");
    assert_ne!(findings, json!([]));
    for finding in findings.as_array().unwrap() {
        let summary =
            finding["summary"].as_str().unwrap().strip_suffix(" The figures are unfiltered (whole capture).").unwrap();
        let unfiltered = all.as_array().unwrap().iter().find(|other| other["summary"] == summary).unwrap();
        assert_eq!(marked_keys(finding), ["summary", "count", "evidence", "headline"]);
        assert_eq!((&finding["count"], &finding["evidence"]), (&unfiltered["count"], &unfiltered["evidence"]));
    }
    for format in names::<kafkascope_report::findings::CheckFormat>() {
        let [filtered, whole] = [arguments, "--all captures/tour.pcapng"]
            .map(|arguments| crate::words(&text(&format!("check --format {format} {arguments}"))));
        assert!(filtered.contains("(whole capture") && !whole.contains("(whole capture"), "{format}");
        assert!(!filtered.contains("Examined"), "{format}");
    }
}

#[test]
fn other_reports_mark_what_ignores_the_filter() {
    for (line, mark) in [
        (format!("list --events {LAG}"), "Summary (whole capture)"),
        (format!("list --fold {LAG}"), "Hosts and brokers (whole capture): "),
        (format!("list --fold {LAG}"), "(whole connections, regardless of the filter)"),
        (format!("list --fold --format ndjson {LAG}"), r#""unfiltered":["summary"]"#),
        (format!("diff {LAG} {FAILOVER}"), "(whole capture)"),
        (format!("diff --format json {LAG} {FAILOVER}"), r#""unfiltered":["differs","findings","subjects"]"#),
        (format!("stats {LAG}"), " packets (whole capture)"),
        (format!("describe --format html {LAG}"), "Offsets over time (whole capture)"),
        (format!("describe --count 30 {LAG}"), "(whole capture up to --count)"),
    ] {
        assert!(text(&format!("{line} -f client_id=*")).contains(mark), "{line}");
        assert!(!text(&line).contains(mark), "{line}");
    }
}

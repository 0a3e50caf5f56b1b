//! The laws of names: a column of a table has the same name and meaning in `-f`, `--fields` and `stats --by`.

use std::collections::{BTreeMap, BTreeSet};

use clap::ValueEnum;
use kafkascope_formats::tables::Table;
use kafkascope_query::filter::{FIELDS, FieldType, RowKind, find_field_in, quote};
use serde_json::{Value, json};

use crate::{json_lines, json_values, kafkascope, piped, stderr, stderr_of_usage_error, stdout};

const TRANSACTIONS: &[&str] = &["captures/44-java-txn.pcap"];

/// Each column has a value in one of these, which come with their options.
const CAPTURES: &[&[&str]] = &[
    TRANSACTIONS,
    &["tests/data/values/values.pcapng.gz", "--registry", "tests/data/values/registry.json"],
    &["tests/data/malformed/crc.pcap"],
    &["tests/data/clusters/proxy.pcap"],
    &["captures/44-snaplen96-java.pcap"],
    &["captures/44-java-txn-lost.pcap"],
    &["captures/44-java-failover.pcap"],
    &["captures/tour.pcapng"],
    &["tests/data/groups/share-release.pcap.gz"],
    &["captures/44-java-txn.pcap", "--decode", "*:key=long"],
];

fn export(table: Table, options: &[&str], capture: &[&str]) -> Vec<Value> {
    json_values(stdout(&[&["export", "-q", "--table", table.rows().name()], options, capture].concat()))
}

/// What tells a row from the others. A filter on topics can change other columns, because it makes names be inferred.
fn identities<'r>(rows: impl IntoIterator<Item = &'r Value>) -> Vec<String> {
    let keys = ["message", "request", "response", "partition", "offset", "base_offset", "timestamp", "key"];
    rows.into_iter().map(|row| json!(keys.map(|key| &row[key])).to_string()).collect()
}

fn has_value(cell: &Value) -> bool {
    !cell.is_null() && *cell != false && *cell != 0 && *cell != 0.0 && *cell != json!([])
}

/// A value as it is typed, unless it is a list, or has a wildcard.
fn typed(cell: &Value) -> Option<String> {
    match cell {
        Value::Bool(_) | Value::Number(_) => Some(cell.to_string()),
        Value::String(text) if !text.is_empty() && !text.contains(['*', '\0']) && text.len() < 2000 => {
            Some(quote(text))
        }
        _ => None,
    }
}

/// A record whose key has a readable form, and one that announces a header that isn't there.
fn rare_records() -> tempfile::NamedTempFile {
    let day = json!({"schema": {"type": "int32", "name": "org.apache.kafka.connect.data.Date"}, "payload": 20_717});
    let mut capture = produced(&[json!([{"key": day.to_string()}, {"value": "last"}])]);
    let value = capture.windows(4).position(|bytes| bytes == b"last").unwrap();
    capture[value + 4] = 2;
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, capture).unwrap();
    file
}

/// Tries each column in the first capture in which it has a value.
fn check_filters(table: Table) {
    let mut untried: BTreeSet<&str> = table.column_names().collect();
    let mut failures = Vec::new();
    let generated = rare_records();
    for capture in CAPTURES.iter().copied().chain([&[generated.path().to_str().unwrap()][..]]) {
        if untried.is_empty() {
            break;
        }
        let rows = export(table, &[], capture);
        for name in untried.extract_if(.., |name| rows.iter().any(|row| has_value(&row[*name]))) {
            let mut check = |filter: String, is_selected: &dyn Fn(&Value) -> bool| {
                let expected = identities(rows.iter().filter(|row| is_selected(&row[name])));
                let found = identities(&export(table, &["-f", &filter], capture));
                if found != expected {
                    failures.push(format!(
                        "{filter}: {} rows instead of {} in {capture:?}",
                        found.len(),
                        expected.len()
                    ));
                }
            };
            let cells = || rows.iter().map(|row| &row[name]);
            if let Some((text, value)) =
                cells().filter(|cell| has_value(cell)).find_map(|cell| Some((typed(cell)?, cell)))
            {
                check(format!("{name}={text}"), &|cell| cell == value);
            }
            if !cells().any(Value::is_null) {
                continue;
            }
            // In a filter, these also have the bytes that the table leaves to another column.
            if !matches!(name, "key" | "value") {
                check(format!("{name}=null"), &Value::is_null);
            }
            // Whether 0 counts depends on the field, and two of the names are directions.
            let has_zero = cells().any(|cell| cell.as_f64() == Some(0.0) || cell == "");
            if !has_zero && !matches!(name, "key" | "value" | "request" | "response") {
                check(name.to_owned(), &has_value);
            }
        }
    }
    assert_eq!(failures, Vec::<String>::new());
    assert_eq!(untried, BTreeSet::new(), "add a capture in which these columns have a value");
}

#[test]
fn the_columns_of_messages_select_their_rows() {
    check_filters(Table::Messages);
}

#[test]
fn the_columns_of_exchanges_select_their_rows() {
    check_filters(Table::Exchanges);
}

#[test]
fn the_columns_of_batches_select_their_rows() {
    check_filters(Table::Batches);
}

#[test]
fn the_columns_of_records_select_their_rows() {
    check_filters(Table::Records);
}

#[test]
fn every_field_of_a_kind_of_rows_can_be_a_column_of_its_table() {
    for table in Table::value_variants().iter().filter(|table| **table != Table::Messages) {
        let names: Vec<&str> = FIELDS.iter().filter(|info| info.rows == table.rows()).map(|info| info.name).collect();
        let rows = export(*table, &["-c", "1", "--fields", &names.join(",")], TRANSACTIONS);
        assert_eq!(rows[0].as_object().unwrap().len(), names.len(), "{table:?}");
    }
}

/// How much of a measure each value of a field has.
fn grouped(name: &str, measure: &str, capture: &[&str]) -> BTreeMap<String, u64> {
    let output = stdout(&[&["stats", "-q", "--format", "json", "--by", name], capture].concat());
    let rows: Vec<Value> = serde_json::from_str(&output).unwrap();
    let counts = rows.iter().map(|row| (row[name].to_string(), row[measure].as_u64().unwrap()));
    counts.filter(|(_, count)| *count > 0).collect()
}

#[test]
fn groupings_count_the_records_that_have_each_value_of_a_column() {
    let of_records = FIELDS.iter().filter(|info| info.rows.has_records());
    let is_meant = |name: &str| find_field_in(RowKind::Messages, name).is_none();
    // Groupings shorten long texts, and write times and bytes in their own way.
    let is_short = |ty| matches!(ty, FieldType::Flag | FieldType::Number | FieldType::Size | FieldType::Code(_));
    let names = of_records.filter(|info| is_meant(info.name) && is_short(info.ty)).map(|info| info.name);
    let names: BTreeSet<&str> = names.chain(["action", "topic_id", "value_schema"]).collect();
    for name in names {
        let capture = CAPTURES[usize::from(name == "value_schema")];
        let filter = if name == "control" { "index>0" } else { "not control" };
        let mut expected = BTreeMap::new();
        for row in export(Table::Records, &["--fields", name, "-f", filter], capture) {
            *expected.entry(row[name].to_string()).or_default() += 1;
        }
        assert_eq!(grouped(name, "records", capture), expected, "{name}");
    }
}

#[test]
fn each_outcome_in_the_manual_can_be_asked_for() {
    let manual = std::fs::read_to_string(kafkascope_testing::project_path("docs/reference/formats.md")).unwrap();
    let sentence = manual.split_once("`outcome` is ").unwrap().1.split_once(" if ").unwrap().0;
    // It begins in the middle of its connections.
    let capture = "captures/topic-ids.pcap.gz";
    let all = export(Table::Exchanges, &["--fields", "outcome"], &[capture]);
    let mut selected = Vec::new();
    for outcome in sentence.split('`').skip(1).step_by(2) {
        let rows =
            export(Table::Exchanges, &["--fields", "outcome", "-f", &format!("outcome='{outcome}'")], &[capture]);
        assert!(rows.iter().all(|row| row["outcome"] == outcome), "{outcome}");
        selected.extend(rows);
    }
    assert!(selected.len() == all.len() && all.iter().any(|row| row["outcome"] == "request not captured"));
}

#[test]
fn both_messages_of_an_exchange_count_for_its_outcome() {
    let capture = &["captures/44-java-failover.pcap"];
    let mut expected = BTreeMap::new();
    for row in export(Table::Exchanges, &["--fields", "request,response,outcome"], capture) {
        let messages = ["request", "response"].into_iter().filter(|side| !row[side].is_null()).count();
        *expected.entry(row["outcome"].to_string()).or_default() += messages as u64;
    }
    assert!(expected.len() > 1);
    assert_eq!(grouped("outcome", "messages", capture), expected);
    assert!(stderr_of_usage_error(&["stats", "--by", "outcome", "--to", "+1s", capture[0]]).contains("cuts exchanges"));
}

#[test]
fn a_batch_is_selected_by_its_own_fields_together_with_those_of_a_record() {
    let with_key = export(Table::Batches, &["-f", "key=key-1"], TRANSACTIONS);
    let records = with_key[0]["records"].as_u64().unwrap();
    let expected: Vec<_> = with_key.iter().filter(|row| row["records"] == records).cloned().collect();
    assert_eq!(export(Table::Batches, &["-f", &format!("key=key-1 records={records}")], TRANSACTIONS), expected);
    assert_eq!(export(Table::Batches, &["-f", "key=key-1 records=999"], TRANSACTIONS), [Value::Null; 0]);
}

#[test]
fn count_limits_the_rows_of_batches_and_records() {
    for table in [Table::Batches, Table::Records] {
        for filter in ["index>0", "action=fetched"] {
            let all = export(table, &["-f", filter], TRANSACTIONS);
            assert_eq!(export(table, &["-f", filter, "-c", "2", "-j", "3"], TRANSACTIONS), all[..2], "{table:?}");
        }
    }
}

#[test]
fn a_path_from_the_root_is_one_field() {
    let listed = |options: &[&str]| stdout(&[&["list", "-q"], options, &["captures/tour.pcapng"]].concat());
    // Only the topics in this response have an error code.
    assert_eq!(listed(&["-m", "22", "--fields", "body.errorCode"]), "\n");
    assert_eq!(listed(&["-m", "22", "--fields", "body.topics.errorCode"]).matches(',').count(), 2);
    assert_eq!(listed(&["-m", "22", "--fields", "index", "-f", "errorCode=3"]), "22\n");
    assert_eq!(listed(&["-m", "22", "--fields", "index", "-f", "body.errorCode=3"]), "");
    let produced = listed(&["--fields", "index", "-f", "Produce records.key=key-1"]);
    assert!(produced.lines().count() > 1);
    assert_eq!(
        listed(&["--fields", "index", "-f", "body.topicData.partitionData.records.records.key=key-1"]),
        produced
    );
    for path in ["body.partitionMaxBytes", "body.records.key"] {
        assert!(
            stderr_of_usage_error(&["list", "-f", &format!("{path}=1"), "--tour"]).contains("at any depth"),
            "{path}"
        );
    }
}

/// A capture with one Produce request for each list of records.
fn produced(requests: &[Value]) -> Vec<u8> {
    let request = |records| {
        let topics = json!([{"name": "t", "partitionData": [{"records": [{"records": records}]}]}]);
        format!("{}\n", json!({"api": "Produce", "apiVersion": 9, "type": "request", "body": {"topicData": topics}}))
    };
    piped(&["encode", "--format", "pcapng"], requests.iter().map(request).collect::<String>())
}

fn printed(line: &str, capture: &[u8]) -> String {
    String::from_utf8(piped(&line.split(' ').chain(["-"]).collect::<Vec<_>>(), capture)).unwrap()
}

#[test]
fn a_comma_in_one_of_several_values_is_escaped() {
    let capture = produced(&[
        json!([{"key": "a"}, {"key": "b"}]),
        json!([{"key": "a,b"}]),
        json!([{"key": "a\\"}, {"key": "b"}]),
    ]);
    assert_eq!(printed("list --fields records.key", &capture), "a,b\na\\,b\na\\\\,b\n");
    let csv = printed("list --fields records.key --format csv", &capture);
    assert_eq!(csv, "records.key\n\"a,b\"\n\"a\\,b\"\n\"a\\\\,b\"\n");
    assert_eq!(printed(r#"list --fields index -f records.key="a\,b""#, &capture), "2\n");
}

#[test]
fn records_of_one_line_are_printed_as_they_are_and_the_others_are_counted() {
    let capture = produced(&[json!([
        {"key": "a,b", "value": r#"{"say":"\"hi\""}"#},
        {"key": "tab", "value": "a\tb"},
        {"key": "a\tb", "value": "two\nlines"},
        {"key": "binary", "valueBase64": "/w=="},
    ])]);
    let output = kafkascope(&["records", "--fields", "key,value", "-"]).write_stdin(&*capture).output().unwrap();
    let expected = "a,b\t{\"say\":\"\\\"hi\\\"\"}\ntab\ta\tb\na\\tb\ttwo\\nlines\nbinary\t\\xff\n";
    assert_eq!(String::from_utf8_lossy(&output.stdout), expected);
    assert!(String::from_utf8_lossy(&output.stderr).contains("wrote backslash escapes in 2 records"));
    assert_eq!(json_lines(printed("records --fields key --format ndjson -c 1", &capture)), [json!({"key": "a,b"})]);
    assert_eq!(
        printed("export --records --fields value --format csv -f value=two*", &capture),
        "value\n\"two\nlines\"\n"
    );
}

#[test]
fn invisible_characters_reach_kcat_as_they_are() {
    let capture = produced(&[json!([{"key": "k", "value": "\u{1f469}\u{200d}\u{1f4bb}"}])]);
    assert_eq!(printed("records --fields key,value", &capture), "k\t\u{1f469}\u{200d}\u{1f4bb}\n");
}

#[test]
fn the_last_of_two_members_with_one_name_counts() {
    let capture = produced(&[json!([{"value": r#"{"a":1,"a":2}"#}])]);
    assert_eq!(printed("records --fields value.a", &capture), "2\n");
    assert_eq!(printed("list --fields value.a", &capture), "2\n");
}

#[test]
fn hex_has_the_bytes_of_the_table_of_fields() {
    let login = &["captures/39-sarama-sasl-v0-scram.pcap"];
    let mut expected = BTreeMap::<u64, String>::new();
    for leaf in export(Table::Fields, &["-f", "buffer=0"], login) {
        let withheld = "**".repeat(usize::try_from(leaf["length"].as_u64().unwrap()).unwrap());
        *expected.entry(leaf["message"].as_u64().unwrap()).or_default() += leaf["hex"].as_str().unwrap_or(&withheld);
    }
    assert!(expected.values().any(|hex| hex.contains("**")));
    let rows = export(Table::Messages, &["--fields", "hex"], login);
    assert!(rows.iter().map(|row| row["hex"].as_str().unwrap()).eq(expected.values()));
    assert_eq!(export(Table::Messages, &["-f", "hex contains \"**\"", "--show-secrets"], login), [Value::Null; 0]);
}

#[test]
fn the_closing_line_does_not_say_that_doubled_rows_were_counted_once() {
    let notes = stderr(&["export", "--records", "tests/data/clusters/proxy.pcap"]);
    assert!(notes.contains("a proxy forwarded") && !notes.contains("counted once"), "{notes}");
}

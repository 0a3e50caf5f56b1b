//! `list --fields`, the columns of `records`, and the reasons for empty results.

use std::collections::BTreeSet;

use kafkascope_testing::project_path;
use serde_json::Value;

use crate::{stderr, stderr_of_usage_error, stdout};

const JAVA: &str = "captures/44-java-none.pcap";
const PLAIN: &str = "captures/44-java-sasl-plain.pcap";
const PRODUCTION: &str = "captures/topic-ids.pcap.gz";

fn rows(fields: &str, arguments: &[&str]) -> Vec<Vec<String>> {
    let text = stdout(&[&["list", "--fields", fields], arguments].concat());
    text.lines().map(|line| line.split('\t').map(str::to_owned).collect()).collect()
}

/// The values at the end of a path, which passes through arrays.
fn values(json: &Value, path: &[&str]) -> Vec<String> {
    match (json, path) {
        (Value::Array(elements), _) => elements.iter().flat_map(|element| values(element, path)).collect(),
        (Value::Object(members), [key, rest @ ..]) => members.get(*key).map_or_default(|it| values(it, rest)),
        (Value::String(text), []) => vec![text.clone()],
        (Value::Null, []) => vec![String::new()],
        (other, []) => vec![other.to_string()],
        _ => Vec::new(),
    }
}

#[test]
fn values_are_those_of_the_export() {
    const RECORD: &str = "body.topicData.partitionData.records.records";
    let columns = [
        ("index", "index".to_owned()),
        ("time", "time".to_owned()),
        ("packet", "packets".to_owned()),
        ("client", "client".to_owned()),
        ("client_id", "clientId".to_owned()),
        ("clientId", "clientId".to_owned()),
        ("size", "size".to_owned()),
        ("timeoutMs", "body.timeoutMs".to_owned()),
        ("topic", "body.topicData._topicId".to_owned()),
        ("partition", "body.topicData.partitionData.index".to_owned()),
        ("crc", "body.topicData.partitionData.records.crc".to_owned()),
        ("records.offset", format!("{RECORD}.offset")),
        ("records.key", format!("{RECORD}.key")),
        ("records.headers.key", format!("{RECORD}.headers.key")),
    ];
    let selection = ["-f", "Produce request", JAVA];
    let found = rows(&columns.each_ref().map(|(field, _)| *field).join(","), &selection);
    let exported = stdout(&[&["export"], &selection[..]].concat());
    assert!(!found.is_empty() && found.len() == exported.lines().count());
    for (row, line) in found.iter().zip(exported.lines()) {
        let message: Value = serde_json::from_str(line).unwrap();
        for (cell, (field, path)) in row.iter().zip(&columns) {
            assert_eq!(*cell, values(&message, &path.split('.').collect::<Vec<_>>()).join(","), "{field}");
        }
    }
}

#[test]
fn records_of_old_formats_have_one_offset_each() {
    let found =
        rows("records,records.offset,kafka.offset", &["-f", "Produce request", "-c1", "captures/39-sarama-0.10.pcap"]);
    let offsets: Vec<_> = (0..found[0][0].parse().unwrap()).map(|offset: u32| offset.to_string()).collect();
    assert_eq!(found[0][1..], [offsets.join(","), offsets.join(",")]);
}

#[test]
fn the_command_line_of_tshark_prints_what_tshark_does() {
    let fields = "frame.number frame.time_epoch frame.time_relative ip.src tcp.port kafka.request_key kafka.client_id \
                  kafka.topic_name kafka.error kafka.producer_id kafka.required_acks";
    let mut arguments =
        vec!["-r", "captures/39-java-0.11.0.3-lz4.pcap", "-Y", "frame.number in {9, 17}", "-T", "fields"];
    arguments.extend(fields.split(' ').flat_map(|field| ["-e", field]));
    // From tshark 4.0.
    let expected = "9\t1795977166.866849000\t0.039667000\t127.0.0.1\t9092,42866\t\t\told-0.11.0.3-lz4\t0,0\t\t\n\
                    17\t1795977166.901170000\t0.073988000\t127.0.0.1\t42868,9092\t0\told-p\told-0.11.0.3-lz4\t\t-1\t1\n";
    assert_eq!(stdout(&arguments), expected);
}

#[test]
fn messages_inherit_from_requests_that_are_not_listed() {
    let found = rows("type,group,user", &["-f", "JoinGroup response", "-c", "1", PLAIN]);
    let request: Value = serde_json::from_str(&stdout(&["export", "-f", "JoinGroup", "-c", "1", PLAIN])).unwrap();
    assert_eq!(found, [["response", request["body"]["groupId"].as_str().unwrap(), "alice"]]);
}

#[test]
fn threads_and_inheritance_change_no_selection() {
    let filter = "topic=payments or error";
    let found = rows("index,group,topic,records.key", &["-j1", "-f", filter, PRODUCTION]);
    assert_eq!(found, rows("index,group,topic,records.key", &["-j4", "-f", filter, PRODUCTION]));
    let listed = stdout(&["list", "-f", filter, PRODUCTION]);
    let numbers = listed.lines().skip(1).map(|line| line.split_whitespace().next().unwrap().trim_end_matches('!'));
    assert!(!found.is_empty() && found.iter().map(|row| &row[0]).eq(numbers));
}

#[test]
fn secrets_are_withheld() {
    let cells =
        |option| rows("password,authBytes,username", &[option, "-f", "SaslAuthenticate", "-c1", PLAIN]).remove(0);
    assert_eq!(cells("-q"), ["<withheld: 9 bytes>", "<withheld: 16 bytes>", "alice"]);
    assert_eq!(cells("--show-secrets"), ["throwaway", r"\x00alice\x00throwaway", "alice"]);
}

#[test]
fn wrong_fields_are_explained() {
    for (field, expected) in
        [("topc", "did you mean topic"), ("frame.len", "use size"), ("resent", "--exchanges"), ("", "unknown")]
    {
        let error = stderr_of_usage_error(&["list", "--fields", field, JAVA]);
        assert!(error.contains(expected), "{error}");
    }
    assert!(stderr(&["list", "--fields", "api,value.typo", JAVA]).contains("has a value for value.typo"));
    assert!(stderr_of_usage_error(&["live", "lo", "--fields", "topc"]).contains("unknown field"));
}

#[test]
fn the_topics_of_records_start_in_one_column() {
    let text = stdout(&["records", "-f", "topic=payments", project_path(PRODUCTION).to_str().unwrap()]);
    let columns: BTreeSet<_> = text.lines().map(|line| line.find(" payments[").unwrap()).collect();
    assert!(columns.len() == 1 && text.contains("replicated") && text.contains("produced"), "{text}");
}

#[test]
fn an_empty_result_names_topics_that_are_only_known_by_id() {
    for command in ["list", "records"] {
        let notes = stderr(&[command, "-f", "topic=missing", PRODUCTION]);
        assert!(notes.contains("matches the filter; some topics are only known by id"), "{notes}");
        assert_eq!(notes.matches("--topics").count(), 1, "{notes}");
    }
    assert!(!stderr(&["list", "-f", "topic=missing", JAVA]).contains("--topics"));
}

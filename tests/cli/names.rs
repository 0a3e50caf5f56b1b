//! What is printed can be searched for and chosen as a column, under any name that is printed for it.

use std::collections::BTreeSet;

use clap::ValueEnum;
use kafkascope_formats::tables::Table;
use kafkascope_protocol::protocol::Side;
use kafkascope_query::filter::{FIELDS, RowKind, quote};
use serde_json::{Value, json};

use crate::{json_values, kafkascope, stderr, stderr_of_usage_error, stdout};

/// kafkajs writes 30 records in message 5. It gets them in message 26, and none in message 30.
const SMALL: &str = "captures/44-kafkajs-gzip.pcap";
const TRANSACTIONS: &str = "captures/44-java-txn.pcap";
const LOGIN: &str = "captures/39-sarama-sasl-v0-scram.pcap";
const VALUES: &str = "tests/data/values/values.pcapng.gz";

fn rows(line: &str, capture: &str) -> Vec<Value> {
    json_values(stdout(&line.split(' ').chain(["-q", capture]).collect::<Vec<_>>()))
}

fn selected(filter: &str, capture: &str) -> Vec<u64> {
    stdout(&["list", "-q", "--fields", "index", "-f", filter, capture])
        .lines()
        .map(|line| line.parse().unwrap())
        .collect()
}

/// A capture with processes, and with responses that are out of turn.
fn processes_and_late_responses() -> tempfile::NamedTempFile {
    let mut capture = kafkascope_testing::capture::Capture::new(&[]);
    let message = |id: i32| json!({"header": {"correlationId": id}, "body": {}});
    for id in [1, 2, 3] {
        let request = kafkascope::encode_request("Heartbeat", 4, &message(id)).unwrap();
        capture.push(
            Side::Request,
            &request,
            &[b"PID: 4711\nCmd: /usr/bin/java", b"PodName: shop-0\nPodNamespace: default"],
        );
    }
    for id in [2, 1, 99] {
        capture.push(Side::Response, &kafkascope::encode_response("Heartbeat", 4, &message(id)).unwrap(), &[]);
    }
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, capture.bytes).unwrap();
    file
}

/// A value that `export --fields` has printed.
struct Printed<'c> {
    capture: &'c str,
    value: Value,
    /// The messages that have it.
    messages: Vec<u64>,
}

/// The longest value in a column, because that is where several values would be joined.
fn longest_value<'c>(name: &str, rows: &[Value], capture: &'c str) -> Option<Printed<'c>> {
    let values = |row: &Value| row[name].as_array().cloned().unwrap_or_else(|| vec![row[name].clone()]);
    let present = rows.iter().flat_map(values).filter(|value| !value.is_null() && *value != false);
    let value = present.max_by_key(|value| value.to_string().len())?;
    let messages = (1..).zip(rows).filter(|(_, row)| values(row).contains(&value)).map(|(number, _)| number).collect();
    Some(Printed { capture, value, messages })
}

#[test]
fn every_name_of_a_field_is_a_column_whose_values_select_their_messages() {
    let generated = processes_and_late_responses();
    let captures = [
        LOGIN,
        TRANSACTIONS,
        "captures/44-aiokafka-tls13-ng-secrets.pcapng",
        "captures/44-java-failover.pcap",
        "captures/44-java-txn-lost.pcap",
        "captures/wrong-compact-length.pcap.gz",
        "tests/data/clusters/proxy.pcap",
        "tests/data/producers/throttling.pcap",
        "captures/44-snaplen96-java.pcap",
        "tests/data/security/wrong-key.pcap",
        generated.path().to_str().unwrap(),
    ];
    let of_messages = FIELDS.iter().filter(|info| info.is_of_messages());
    let names = of_messages.flat_map(|info| [info.name].into_iter().chain(info.other_names()));
    // `key` is only for filters. The others are rounded, have no unit, or are text with wildcards.
    let is_unfit =
        |name: &str| ["key", "records.age", "summary", "body", "hex"].contains(&name) || has_form_in_milliseconds(name);
    let names: Vec<&str> = names.filter(|name| !is_unfit(name)).collect();
    for names in names.chunks(60) {
        let tables = captures.map(|capture| rows(&format!("export --names --fields {}", names.join(",")), capture));
        for name in names {
            let candidates =
                captures.iter().zip(&tables).filter_map(|(capture, rows)| longest_value(name, rows, capture));
            let Printed { capture, value, messages } = candidates
                .max_by_key(|printed| printed.value.to_string().len())
                .unwrap_or_else(|| panic!("add a capture in which {name} has a value"));
            let filter = format!("{name}={}", value.as_str().map_or_else(|| value.to_string(), quote));
            let found = stdout(&["list", "-q", "--names", "--fields", "index", "-f", &filter, capture]);
            let found: Vec<u64> = found.lines().map(|line| line.parse().unwrap()).collect();
            let missed: Vec<&u64> = messages.iter().filter(|number| !found.contains(number)).collect();
            assert!(missed.is_empty(), "{filter} misses {missed:?} in {capture}");
        }
    }
}

#[test]
fn a_field_with_several_values_is_an_array_with_each_of_them_once() {
    // The response to the leader of a group names it twice, and two topics have partition 0.
    let [joined] = &rows("export -m 112 --fields group,member,memberId", "captures/tour.pcapng")[..] else { panic!() };
    let id = "kpy-020eb1a9-d634-490c-94ef-33e907caf4aa";
    assert_eq!(*joined, json!({"group": ["kp1"], "member": [id], "memberId": [id, id]}));
    assert_eq!(stdout(&["list", "-q", "-m", "112", "--fields", "member", "captures/tour.pcapng"]), format!("{id}\n"));
    assert_eq!(rows("export -m 22 --fields partition", "captures/tour.pcapng"), [json!({"partition": [0, 1, 2]})]);
    // A record has one transaction.
    assert_eq!(rows("export -m 17 --records --fields transaction", TRANSACTIONS)[0], json!({"transaction": "tx-p"}));
}

fn has_form_in_milliseconds(name: &str) -> bool {
    FIELDS.iter().any(|info| info.name == name && info.other_names().any(|other| other.ends_with("_ms")))
}

#[test]
fn every_column_of_every_table_can_be_chosen_and_keeps_its_values() {
    for table in Table::value_variants() {
        let table = table.to_possible_value().unwrap().get_name().to_owned();
        let whole = rows(&format!("export --table {table} -m 5-6"), SMALL);
        let header = stdout(&["export", "-q", "--table", &table, "--format", "csv", "-m", "1", SMALL]);
        let reversed: Vec<&str> = header.lines().next().unwrap().split(',').rev().collect();
        let chosen = reversed.join(",");
        assert_eq!(rows(&format!("export --table {table} -m 5-6 --fields {chosen}"), SMALL), whole, "{table}");
        let header =
            stdout(&["export", "-q", "--table", &table, "--format", "csv", "-m", "1", "--fields", &chosen, SMALL]);
        assert_eq!(header.lines().next().unwrap(), chosen);
    }
}

#[test]
fn every_plain_key_of_a_message_is_a_field_with_its_value() {
    let messages = rows("export", SMALL);
    let is_plain = |value: &Value| !value.is_object() && !value.is_array();
    let keys = messages.iter().flat_map(|message| message.as_object().unwrap()).filter(|(_, value)| is_plain(value));
    let keys: BTreeSet<&str> = keys.map(|(key, _)| key.as_str()).filter(|key| *key != "time").collect();
    let chosen = rows(&format!("export --fields {}", Vec::from_iter(keys.clone()).join(",")), SMALL);
    for (message, row) in messages.iter().zip(&chosen) {
        for key in &keys {
            let [whole, chosen] = [message, row].map(|object| &object[key]);
            let is_same = whole == chosen
                || whole.as_f64().zip(chosen.as_f64()).is_some_and(|(one, other)| (one - other).abs() < 1e-9);
            assert!(is_same, "{key}: {whole} and {chosen}");
        }
    }
    assert_eq!(chosen.len(), 32);
}

#[test]
fn the_name_decides_the_unit() {
    // tshark has the request at 0.048998 s, and the response at 0.052955 s.
    let row = &rows("export -m 6 --fields api,api_key,latency_ms,broker,broker_ip,broker_port,topic,acks", SMALL)[0];
    let expected = json!({"api": "Produce", "api_key": 0, "latency_ms": 3.957, "broker": "127.0.0.1:9092",
        "broker_ip": "127.0.0.1", "broker_port": 9092, "topic": ["t-44-kafkajs-gzip"], "acks": -1});
    assert_eq!(*row, expected);
    assert_eq!(selected("latency_ms>3.9 latency_ms<4", SMALL), selected("latency>3900us latency<4ms", SMALL));
    assert_eq!(selected("latencyMs>5s", SMALL), [30]);
    assert_eq!(selected("client_port>51511 client_port<51513", SMALL), selected("client=:51512", SMALL));
    let csv = stdout(&["list", "-q", "-m", "6", "--fields", "message,api_version,topic", "--format", "csv", SMALL]);
    assert_eq!(csv, "message,api_version,topic\n6,7,t-44-kafkajs-gzip\n");
}

#[test]
fn columns_of_tables_work_in_filters() {
    assert_eq!(selected("connection=127.0.0.1:51512-127.0.0.1:9092", SMALL), selected("connection=1", SMALL));
    assert_eq!(selected("topics=t-44-kafkajs-gzip", SMALL), selected("topic=t-44-kafkajs-gzip", SMALL));
    assert_eq!(selected("base_sequence>=-1", SMALL), [5, 6, 26]);
    assert_eq!(selected("faults>0", "tests/data/malformed/crc.pcap"), [3, 5, 7]);
    let tokens = rows("export --format ndjson --table messages", LOGIN);
    let tokens = tokens.iter().filter(|row| row["api"] == "SaslToken").map(|row| row["message"].as_u64().unwrap());
    assert_eq!(selected("api=SaslToken", LOGIN), tokens.collect::<Vec<_>>());
}

#[test]
fn the_columns_of_a_table_select_its_rows() {
    const TOUR: &str = "captures/tour.pcapng";
    type IsSelected = fn(&Value) -> bool;
    let cases: [(&str, &str, IsSelected); 17] = [
        ("records", "topic=txn aborted", |row| row["topic"] == "txn" && row["aborted"] == true),
        ("records", "action=fetched or tombstone", |row| row["action"] == "fetched" || row["tombstone"] == true),
        ("records", "error=INVALID_RECORD", |row| row["error"] == "INVALID_RECORD"),
        ("records", "not error", |row| row["error"].is_null()),
        ("exchanges", "response>330", |row| row["response"].as_u64() > Some(330)),
        ("batches", "base_offset=7", |row| row["base_offset"] == 7),
        ("exchanges", "Produce request_size>1kB", |row| {
            row["api"] == "Produce" && row["request_size"].as_u64() > Some(1000)
        }),
        ("exchanges", "outcome!=answered", |row| row["outcome"] != "answered"),
        ("records", "aborted or client_id=old-p", |row| row["aborted"] == true || row["client_id"] == "old-p"),
        ("records", "not aborted not control", |row| row["aborted"] != true && row["control"].is_null()),
        ("records", "offset=null", |row| row["offset"].is_null()),
        ("batches", "size>600 records>5", |row| row["size"].as_u64() > Some(600) && row["records"].as_u64() > Some(5)),
        ("batches", "transactional or response.size=0", |row| row["transactional"] == true),
        ("batches", "request.size>0", |row| row["type"] == "request"),
        ("exchanges", "outcome!=answered or api=Fetch", |row| row["outcome"] != "answered" || row["api"] == "Fetch"),
        ("fields", "api=Produce (offset=4 or path=body.acks)", |row| {
            row["api"] == "Produce" && (row["offset"] == 4 || row["path"] == "body.acks")
        }),
        ("fields", "path=body.acks", |row| row["path"] == "body.acks"),
    ];
    for (table, filter, is_selected) in cases {
        let all = rows(&format!("export --table {table}"), TOUR);
        let expected: Vec<Value> = all.iter().filter(|row| is_selected(row)).cloned().collect();
        assert!((1..all.len()).contains(&expected.len()), "{filter}");
        assert_eq!(json_values(stdout(&["export", "-q", "--table", table, "-f", filter, TOUR])), expected, "{filter}");
        if table == "records" {
            assert_eq!(stdout(&["records", "-q", "-f", filter, TOUR]).lines().count(), expected.len(), "{filter}");
        }
    }
    let late = rows("export --records --fields end_to_end_ms -f end_to_end_ms>1686", "captures/44-java-txn.pcap");
    assert!(late.contains(&json!({"end_to_end_ms": 1686.07})));
    assert!(late.iter().all(|row| row["end_to_end_ms"].as_f64() > Some(1686.0)));
    assert!(stderr_of_usage_error(&["list", "-f", "outcome=answered", TOUR]).contains("list --exchanges"));
    for (table, filter, expected) in [
        ("exchanges", "outcome=answerd", "one of: answered, "),
        ("records", "action=produce", "one of: produced, "),
        ("records", "timestamp>2028", "such as 2028-01-01"),
    ] {
        assert!(
            stderr_of_usage_error(&["export", "--table", table, "-f", filter, TOUR]).contains(expected),
            "{filter}"
        );
    }
    for filter in ["not aborted", "control", "action=fetched", "value_schema=4"] {
        assert!(stderr_of_usage_error(&["list", "-f", filter, TOUR]).contains("`kafkascope records`"), "{filter}");
    }
}

#[test]
fn a_condition_on_a_column_leaves_out_rows_that_inherit() {
    let exported = |fields: &str| {
        let filter = "body contains cooperative";
        stdout(&["export", "-q", "--format", "csv", "--fields", fields, "-f", filter, TRANSACTIONS]).lines().count()
    };
    assert_eq!([exported("index"), exported("index,transaction")], [3, 3]);
}

#[test]
fn an_exchange_without_a_response_has_the_number_of_its_request() {
    let found = rows("export --exchanges --fields request,response -f request=9", "captures/44-java-acks0.pcap");
    assert_eq!(found, [json!({"request": 9, "response": null})]);
}

#[test]
fn a_note_says_where_a_count_is_not_about_rows() {
    let notes = stderr(&["export", "--table", "fields", "-f", "path=body.acks", "-c", "3", TRANSACTIONS]);
    assert!(notes.contains("--count counts messages"), "{notes}");
}

#[test]
fn a_column_of_parquet_can_have_any_name() {
    let name = "records.headers.a b;";
    let file =
        kafkascope(&["export", "-q", "--records", "--fields", name, "--format", "parquet", SMALL]).unwrap().stdout;
    assert!(file.windows(name.len()).any(|bytes| bytes == name.as_bytes()));
}

#[test]
fn values_work_as_they_are_printed() {
    let unanswered = rows("export --exchanges --fields request -f response=null", "captures/44-java-acks0.pcap");
    assert!(unanswered.contains(&json!({"request": 9})));
    for (typed, meant) in [
        ("compression=gzip", "codec=gzip"),
        ("time>0.04", "time>+40ms"),
        ("latency_ms=null", "type=request"),
        ("latency_ms!=null", "response"),
    ] {
        let meant = selected(meant, SMALL);
        assert!((1..32).contains(&meant.len()), "{typed}");
        assert_eq!(selected(typed, SMALL), meant, "{typed}");
    }
    assert_eq!(
        selected("headers.h=v", "captures/tour.pcapng"),
        selected("records.headers.h=v", "captures/tour.pcapng")
    );
    assert!(selected("headers.h=v", "captures/tour.pcapng").contains(&91));
}

#[test]
fn headings_alone_are_still_text() {
    assert_eq!(selected("no records", SMALL), selected("\"no\" records", SMALL));
    std::assert_matches!(selected("number", SMALL)[..], []);
}

#[test]
fn a_count_of_none_is_0() {
    assert_eq!(selected("records=0", SMALL), [30]);
    assert_eq!(selected("topic=t-44-kafkajs-gzip records=0", SMALL), [30]);
    assert_eq!(selected("Fetch response records<31", SMALL), [26, 30]);
    assert_eq!(selected("Fetch records", SMALL), [26]);
    assert_eq!(stdout(&["list", "-q", "-m", "26,29,30", "--fields", "records", SMALL]), "30\n\n0\n");
    assert_eq!(selected("forgottenTopicsData=0", SMALL), selected("Fetch", SMALL));
    std::assert_matches!(selected("forgottenTopicsData", SMALL)[..], []);
    std::assert_matches!(selected("records=0", "tests/data/malformed/missing-tags.pcap.gz")[..], []);
}

#[test]
fn messages_inherit_from_requests_that_are_not_selected() {
    let whole = stdout(&["list", "-q", "--fields", "user,acks", LOGIN]);
    let last = selected("Produce response", LOGIN)[0];
    let expected = whole.lines().nth(last as usize - 1).unwrap();
    assert!(expected.split('\t').all(|cell| !cell.is_empty()), "{expected}");
    let number = last.to_string();
    assert_eq!(stdout(&["list", "-q", "-m", &number, "--fields", "user,acks", LOGIN]).trim_end(), expected);
    let csv =
        stdout(&["export", "-q", "-f", &format!("index={last}"), "--fields", "user,acks", "--format", "csv", LOGIN]);
    assert_eq!(csv.lines().nth(1).unwrap(), expected.replace('\t', ","));
}

#[test]
fn a_column_that_is_not_about_each_row_is_refused() {
    for (line, reason) in [
        ("--records --fields size", "has no value of size for each row"),
        ("--table batches --fields records.key", "has no value of records.key for each row"),
        ("--exchanges --fields size", "write request.size or response.size"),
        ("--exchanges --fields user", "has no value of user for each row"),
        ("--fields api,api", "api is named twice"),
        ("--records --fields tombstne", "did you mean tombstone"),
    ] {
        let error =
            stderr_of_usage_error(&["export"].into_iter().chain(line.split(' ')).chain([SMALL]).collect::<Vec<_>>());
        assert!(error.contains(reason), "{line}: {error}");
    }
}

#[test]
fn columns_lead_into_each_record() {
    let whole = rows("export --records --registry tests/data/values/registry.json", VALUES);
    let chosen =
        rows("export --records --registry tests/data/values/registry.json --fields records.value.customer.id", VALUES);
    let id =
        |row: &Value| serde_json::from_str::<Value>(row["value_decoded"].as_str()?).ok()?["customer"]["id"].as_i64();
    let pairs: Vec<_> = whole.iter().zip(&chosen).filter_map(|(row, chosen)| Some((id(row)?, chosen))).collect();
    assert!(pairs.len() > 3);
    for (id, row) in pairs {
        assert_eq!(row["records.value.customer.id"], id);
    }
}

/// Records with the keys `tomb`, which has no value, `bin`, whose value is no text, and `head`, which has a null header.
fn odd_records() -> tempfile::NamedTempFile {
    let records = json!([{"key": "tomb", "value": null}, {"key": "bin", "valueBase64": "/wA="},
        {"key": "head", "value": "text", "headers": [{"key": "empty", "value": null}, {"key": "trace", "value": "7c1d55e0"}]}]);
    let partition = json!({"index": 0, "records": [{"records": records}]});
    let body = json!({"acks": 1, "topicData": [{"name": "shop", "partitionData": [partition]}]});
    let request = json!({"api": "Produce", "apiVersion": 9, "type": "request", "body": body});
    let output = kafkascope(&["encode", "--format", "pcapng"]).write_stdin(request.to_string()).assert().success();
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, &output.get_output().stdout).unwrap();
    file
}

#[test]
fn a_binary_value_is_no_tombstone() {
    let file = odd_records();
    let capture = file.path().to_str().unwrap();
    let expected =
        [("tomb", true), ("bin", false), ("head", false)].map(|(key, is)| json!({"key": key, "tombstone": is}));
    assert_eq!(rows("export --records --fields key,tombstone", capture), expected);
    assert_eq!(rows("export --records --fields key,tombstone -f tombstone=true", capture), expected[..1]);
    assert_eq!(rows("export --records --fields key,tombstone -f tombstone=false", capture), expected[1..]);
}

#[test]
fn a_name_of_several_fields_says_which_have_matched() {
    let file = odd_records();
    let capture = file.path().to_str().unwrap();
    for command in [&["list"][..], &["list", "--exchanges"], &["stats"]] {
        let notes = |filter| stderr(&[command, &["-f", filter, capture]].concat());
        assert!(notes("value=null").contains("has matched headers.value and records.value\n"), "{command:?}");
        assert!(notes("value=text").contains("has matched records.value\n"), "{command:?}");
        assert!(!notes("records.value=null").contains("several"), "{command:?}");
    }
    // Among records, it is their own.
    assert_eq!(rows("export --records --fields key -f value=null", capture), [json!({"key": "tomb"})]);
}

#[test]
fn a_near_filter_is_named_only_if_it_matches() {
    let file = odd_records();
    let odd = file.path().to_str().unwrap();
    for (filter, capture, near) in [
        ("7c1d55e0", odd, Some("records.headers.value contains 7c1d55e0")),
        ("records.value contains 7c1d", odd, Some("records.headers.value contains 7c1d")),
        ("Produce and topic=sho", odd, Some("Produce and topic contains sho")),
        ("topic=SHOP", odd, Some("topic matches \"(?i)SHOP\"")),
        ("Fetch and topic=sho", odd, None),
        ("7c1d55e1", odd, None),
        ("broker=1", SMALL, Some("broker_id=1")),
        ("broker=2", SMALL, None),
        ("throttle=0", SMALL, Some("not throttle")),
    ] {
        let notes = stderr(&["list", "-f", filter, capture]);
        let named = notes.lines().find_map(|line| line.strip_prefix("kafkascope: this filter does match: "));
        assert_eq!(named, near, "{filter}: {notes}");
        assert!(near.is_none_or(|near| !selected(near, capture).is_empty()));
    }
    assert!(!stderr(&["list", "-f", "broker=1", "--from", "+1h", SMALL]).contains("does match"));
    let among_records = stderr(&["records", "-f", "offset=99 and topic=t-44", SMALL]);
    assert!(!among_records.contains("does match"), "{among_records}");
    assert!(stderr(&["records", "-f", "topic=t-44", SMALL]).contains("does match: topic contains t-44"));
}

#[test]
fn a_message_that_was_selected_for_a_fault_shows_it_and_is_counted() {
    // Three batches have a wrong checksum.
    for (line, reason) in [
        ("list", Some("checksum")),
        ("list --exchanges", Some("checksum")),
        ("list --fields summary", Some("checksum")),
        ("list --fold", Some("malformed field")),
        ("list --fields api", None),
        ("export --fields api", None),
        ("stats", None),
        ("stats --by api", None),
    ] {
        let arguments = line.split(' ').chain(["-f", "fault", "--summary", "json", "tests/data/malformed/crc.pcap"]);
        let output = kafkascope(&arguments.collect::<Vec<_>>()).output().unwrap();
        assert_eq!(json_values(&output.stderr)[0]["faulty"], 3, "{line}");
        assert!(reason.is_none_or(|reason| String::from_utf8_lossy(&output.stdout).contains(reason)), "{line}");
    }
}

#[test]
fn a_request_without_a_header_ends_with_its_connection() {
    let mut capture = kafkascope_testing::capture::Capture::new(&[]);
    capture.push(Side::Request, &crate::frame(&[&[0, 18, 0, 0, 0, 0, 0, 1, 0, 1, b'c']]), &[]);
    capture.push(Side::Response, &crate::frame(&[&[0, 0, 0, 1, 0, 0, 0, 0, 0, 0]]), &[]);
    capture.push(Side::Request, &crate::frame(&[&[0, 3, 0, 1, 0, 0, 0, 2, 0]]), &[]);
    capture.reconnect();
    let output =
        kafkascope(&["export", "-q", "--exchanges", "--fields", "outcome", "-"]).write_stdin(capture.bytes).output();
    assert_eq!(
        json_values(&output.unwrap().stdout),
        [json!({"outcome": "answered"}), json!({"outcome": "connection closed"})]
    );
}

/// Replaces the table with a header in a page of the manual.
fn assert_table(page: &str, header: &str, rows: impl Iterator<Item = String>) {
    let path = kafkascope_testing::project_path(page);
    let text = std::fs::read_to_string(&path).unwrap();
    let (before, rest) = text.split_once(&format!("{header}\n")).unwrap();
    let (separator, rest) = rest.split_once('\n').unwrap();
    let (_, after) = rest.split_once("\n\n").unwrap();
    kafkascope_testing::assert_file(
        &path,
        &format!("{before}{header}\n{separator}\n{}\n{after}", rows.collect::<String>()),
    );
}

#[test]
fn the_manual_has_its_names_from_the_table_of_fields() {
    let quoted =
        |names: &mut dyn Iterator<Item = &str>| names.map(|name| format!("`{name}`")).collect::<Vec<_>>().join(", ");
    let lines = |kinds: &'static [RowKind]| {
        FIELDS.iter().filter(|info| kinds.contains(&info.rows)).map(|info| {
            let of_forms = info.forms.iter().map(|form| form.names[0]);
            format!("| {} | {} |\n", quoted(&mut [info.name].into_iter().chain(of_forms)), info.about)
        })
    };
    assert_table("docs/reference/fields.md", "| field | value |", lines(&[RowKind::Messages]));
    assert_table("docs/reference/formats.md", "| field of an exchange | value |", lines(&[RowKind::Exchanges]));
    assert_table("docs/reference/formats.md", "| field of a batch | value |", lines(&[RowKind::Batches]));
    assert_table("docs/reference/formats.md", "| field of a record | value |", lines(&[RowKind::Records]));
    assert_table("docs/reference/formats.md", "| field of a leaf | value |", lines(&[RowKind::Fields]));

    let tables = Table::value_variants().iter();
    let tables = tables.map(|table| format!("| {} | {} |\n", table.rows().name(), quoted(&mut table.column_names())));
    assert_table("docs/reference/formats.md", "| table | columns |", tables);
}

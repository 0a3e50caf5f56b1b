//! `stats --by FIELD`, the tables of members and transactions, and the sizes and ages of records.
//! `tests/other_tools/groupings.py` compares the sums with SQL.

mod lag;

use std::collections::BTreeMap;
use std::io::Write;

use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::pcapng;
use serde_json::{Value, json};

use crate::{frame, json_lines, stderr_of_usage_error, stdout};

const TOUR: &str = "captures/tour.pcapng";
const BROKER: &str = "captures/many-topics.pcap.gz";

fn run(command: &str, capture: &str) -> String {
    stdout(&command.split(' ').chain([capture]).collect::<Vec<_>>())
}

fn rows(options: &str, capture: &str) -> Vec<Value> {
    serde_json::from_str(&run(&format!("stats --format=json {options}"), capture)).unwrap()
}

/// Some columns of each row.
fn table(options: &str, capture: &str, columns: &[&str]) -> Value {
    rows(options, capture)
        .iter()
        .map(|row| columns.iter().map(|column| row[column].clone()).collect::<Value>())
        .collect()
}

fn lines(command: &str, capture: &str) -> Vec<Value> {
    json_lines(run(command, capture))
}

#[test]
fn rows_count_the_messages_that_their_filters_select() {
    let fields = "user software group transaction acks codec error fault replicated maxWaitMs isolationLevel";
    for field in fields.split(' ') {
        let capture =
            if field == "user" { "captures/44-java-sasl-plain.pcap" } else { "captures/44-java-errors-part.pcap" };
        let rows = rows(&format!("--by={field} --sort=messages --top=4"), capture);
        assert!(rows.iter().any(|row| !row[field].is_null()), "{field}");
        for row in rows.iter().filter(|row| !row[field].is_null()) {
            // A response matches all fields of its request, but isn't counted for their paths.
            let side = if field.contains(char::is_uppercase) { "request" } else { "" };
            let filter = format!("{field} = {} {side}", row[field]);
            assert_eq!(row["messages"], stdout(&["export", "-f", &filter, capture]).lines().count(), "{filter}");
        }
    }
}

#[test]
fn errors_count_for_their_own_partitions() {
    let capture = "tests/data/brokers/failover.pcap.gz";
    let mut expected = BTreeMap::<i64, i64>::new();
    for message in lines("export -f Fetch", capture) {
        let topics = message["body"]["responses"].as_array().into_iter().flatten();
        for partition in topics.flat_map(|topic| topic["partitions"].as_array().unwrap()) {
            *expected.entry(partition["partitionIndex"].as_i64().unwrap()).or_default() +=
                i64::from(partition["errorCode"] != 0);
        }
    }
    expected.retain(|_, count| *count > 0);
    let mut found = BTreeMap::new();
    for row in rows("--by=topic,partition -f Fetch", capture)
        .iter()
        .filter(|row| row["errors"] != 0 && !row["partition"].is_null())
    {
        *found.entry(row["partition"].as_i64().unwrap()).or_default() += row["errors"].as_i64().unwrap();
    }
    assert!(expected.len() > 1);
    assert_eq!(found, expected);
}

#[test]
fn results_are_the_same_for_any_number_of_threads() {
    for by in ["records.key,client_id", "group,host", "topic,codec"] {
        assert_eq!(rows(&format!("--by={by} -j1"), BROKER), rows(&format!("--by={by} -j4"), BROKER), "{by}");
    }
}

#[test]
fn sorts_and_cuts_the_tables() {
    for (by, column) in [("api", "p99_ms"), ("client", "bytes"), ("partition", "lag"), ("connection", "requests")] {
        let mut all = rows(&format!("--by={by}"), BROKER);
        all.sort_by(|one, other| other[column].as_f64().partial_cmp(&one[column].as_f64()).unwrap());
        assert_eq!(rows(&format!("--by={by} --sort={column} --top=3"), BROKER), all[..3], "{by}");
    }
}

#[test]
fn sorts_by_the_longest_latency_or_delay() {
    let mut messages = json_lines(run("export", TOUR));
    messages.sort_by(|one, other| other["latencyMs"].as_f64().partial_cmp(&one["latencyMs"].as_f64()).unwrap());
    let slowest: Value = messages[..3].iter().map(|message| json!([message["index"]])).collect();
    assert_eq!(table("--by=index,api --sort=latency --top=3", TOUR, &["index"]), slowest);

    for by in ["api", "api,host"] {
        for (name, key) in [("latency", "latency_max_ms"), ("delay", "max_ms")] {
            let expected = rows(&format!("--by={by} --sort={key}"), TOUR);
            assert_eq!(rows(&format!("--by={by} --sort={name}"), TOUR), expected, "{by} {name}");
        }
    }
}

#[test]
fn counts_the_connections_that_tcp_left_open() {
    let mut connections = rows("--by=connection", TOUR);
    connections.retain(|row| !row["requests"].is_null());
    let open = connections.iter().filter(|row| row["end"] == "open").count();
    assert!(open > 0 && open < connections.len());
    assert_eq!(table("--by=host", TOUR, &["connections", "open"]), json!([[connections.len(), open]]));
}

fn varint(out: &mut Vec<u8>, number: usize) {
    let mut rest = number * 2;
    while rest >= 128 {
        out.push(rest as u8 | 128);
        rest >>= 7;
    }
    out.push(rest as u8);
}

/// A capture of a Produce request with these keys and values in a gzip batch. Each has the header `h=v`, and a
/// timestamp in the year 2100.
fn produced(records: &[(&str, &str)]) -> tempfile::NamedTempFile {
    let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    for (position, (key, value)) in records.iter().enumerate() {
        let (mut length, mut record) = (Vec::new(), vec![0, 0]);
        varint(&mut record, position);
        for part in [key, value] {
            varint(&mut record, part.len());
            record.extend(part.bytes());
        }
        record.extend(b"\x02\x02h\x02v");
        varint(&mut length, record.len());
        gzip.write_all(&[length, record].concat()).unwrap();
    }
    let (count, time) = (records.len() as u32, 4_102_444_800_000_i64.to_be_bytes());
    let start = [0, 0, 0, 0, 2, 0, 0, 0, 0, 0, 1];
    let rest = frame(&[
        &start,
        &(count - 1).to_be_bytes(),
        &time,
        &time,
        &[255; 14],
        &count.to_be_bytes(),
        &gzip.finish().unwrap(),
    ]);
    let mut batch = [&[0; 8], &*rest].concat();
    kafkascope_protocol::dissect::BatchInfo::repair_checksum(&mut batch);
    let head = b"\0\0\0\x03\0\0\0\x01\0\x01p\xff\xff\0\0\0\0\x03\xe8\0\0\0\x01\0\x01t\0\0\0\x01\0\0\0\0";
    let mut file = tempfile::NamedTempFile::new().unwrap();
    file.write_all(&pcapng(&[(Side::Request, frame(&[head, &frame(&[&batch])]))], &[])).unwrap();
    file
}

#[test]
fn finds_records_by_size_age_and_timestamp() {
    let file = produced(&[("small", "x"), ("large", &"x".repeat(800_000))]);
    let capture = file.path().to_str().unwrap();
    for (filter, expected) in [
        ("records.size>500kB&&size<20kB", json!([["large", 800_007]])),
        ("records.size=8", json!([["small", 8]])),
        ("records.size>500kB&&records.key=small", json!([])),
        ("records.age<-1d&&records.size<1kB", json!([["small", 8]])),
        ("records.age>0", json!([])),
        ("records.timestamp=2100-01-01&&records.timestamp=4102444800000", json!([["small", 8], ["large", 800_007]])),
        ("records.timestamp<2100-01-01T00:00:00Z", json!([])),
    ] {
        assert_eq!(
            table(&format!("--by=records.key -f {filter}"), capture, &["records.key", "largest_record"]),
            expected,
            "{filter}"
        );
        assert_eq!(lines(&format!("export -f {filter}"), capture).is_empty(), expected == json!([]), "{filter}");
    }
}

#[test]
fn combines_the_values_of_one_element() {
    let file = produced(&[
        ("a", r#"{"items":[{"sku":"x","n":1},{"sku":"y","n":2},{"sku":"x","n":1}]}"#),
        ("b", r#"{"items":[{"sku":"x","n":1}]}"#),
    ]);
    let fields = ["records.value.items.sku", "records.value.items.n", "records.headers.h", "records"];
    let found = table(&format!("--by={}", fields[..3].join(",")), file.path().to_str().unwrap(), &fields);
    assert_eq!(found, json!([["x", 1, "v", 2], ["y", 2, "v", 1]]));
}

#[test]
fn groups_by_fields_of_values_with_schemas() {
    let (capture, options) =
        ("tests/data/values/values.pcapng.gz", "--registry=tests/data/values/registry.json -f topic=orders");
    let mut expected = BTreeMap::<String, i64>::new();
    for record in lines(&format!("export --table=records --format=ndjson {options}"), capture) {
        let value: Value = serde_json::from_str(record["value_decoded"].as_str().unwrap_or("null")).unwrap();
        *expected.entry(value["status"].to_string()).or_default() += 1;
    }
    let rows = rows(&format!("--by=records.value.status {options}"), capture);
    let found = rows.iter().map(|row| (row["records.value.status"].to_string(), row["records"].as_i64().unwrap()));
    assert!(expected.len() > 2);
    assert_eq!(found.collect::<BTreeMap<_, _>>(), expected);
}

#[test]
fn keys_stay_text_and_secrets_are_withheld() {
    let file = produced(&[("=1+1|<b>\x1b[2J\n", "")]);
    for (format, expected) in [("text", r"=1+1|<b>\x1b[2J\n"), ("csv", "\"'=1+1|<b>"), ("markdown", r"\|")] {
        let text = run(&format!("stats --by=records.key --format={format}"), file.path().to_str().unwrap());
        assert!(text.contains(expected) && !text.contains('\x1b'), "{text}");
    }
    let capture = "captures/44-java-sasl-plain.pcap";
    let secret =
        rows("--by=password --show-secrets --sort=password", capture)[0]["password"].as_str().unwrap().to_owned();
    for by in ["password", "authBytes"] {
        assert!(!run(&format!("stats --by={by}"), capture).contains(&secret));
    }
}

#[test]
fn explains_mistakes() {
    for (options, expected) in [
        ("--by=tpic", "did you mean topic"),
        ("--by=topics", "did you mean topic"),
        ("--by=records.kye", "did you mean records.key"),
        ("--by=key", "records.key"),
        ("--by=api,api", "api twice"),
        ("--by=api --sort=byts", "did you mean bytes"),
        ("--by=rebalance,api", "can't be combined"),
        ("--top=3", "add --by"),
    ] {
        let error = stderr_of_usage_error(&["stats", TOUR].into_iter().chain(options.split(' ')).collect::<Vec<_>>());
        assert!(error.contains(expected), "{options}: {error}");
    }
}

#[test]
fn members_have_the_lag_that_kafka_reports() {
    let mut expected = BTreeMap::<&str, (Vec<String>, i64)>::new();
    for line in include_str!("../data/consumers/consumer-lag.txt").lines().filter(|line| line.contains("-group")) {
        let cells: Vec<&str> = line.split_whitespace().collect();
        let (partitions, lag) = expected.entry(cells[0]).or_default();
        partitions.push(format!("{}-{}", cells[1], cells[2]));
        *lag += cells[5].parse::<i64>().unwrap();
    }
    let expected: Value = expected.iter().map(|(group, (partitions, lag))| json!([group, partitions, lag])).collect();
    assert_eq!(table("--by=member", "captures/consumer-lag.pcap.gz", &["group", "partitions", "lag"]), expected);
}

#[test]
fn members_from_before_the_capture_are_known_by_their_commits() {
    let mut expected = BTreeMap::<String, i64>::new();
    for exchange in lines(
        "export --table=exchanges --format=ndjson --columns=request.body.memberId -f OffsetCommit&&response",
        BROKER,
    ) {
        *expected.entry(exchange["request_body_memberId"].to_string()).or_default() += 1;
    }
    let members = rows("--by=member -f OffsetCommit", BROKER);
    let found = members.iter().map(|row| (row["member"].to_string(), row["commits"].as_i64().unwrap()));
    assert_eq!(found.collect::<BTreeMap<_, _>>(), expected);
    assert!(members.iter().any(|row| row["partitions_from"] == "commits"));
}

#[test]
fn transactions_show_who_ended_them() {
    let (aborted, committed) = (["aborted", "producer"], ["committed", "producer"]);
    let expected = json!([
        aborted,
        committed,
        aborted,
        committed,
        ["aborted", "coordinator"],
        ["aborted", "successor"],
        committed
    ]);
    assert_eq!(table("--by=transaction", "captures/coordinator-aborts.pcap.gz", &["outcome", "ended_by"]), expected);
}

/// By the brokers' logs, a successor aborted the transaction after 827 to 850 ms. Its producer found out 2 s later.
#[test]
fn an_end_txn_without_a_response_may_have_come_too_late() {
    let folder = tempfile::tempdir().unwrap();
    let one_host = folder.path().join("one-host.pcapng");
    let one_host = one_host.to_str().unwrap();
    stdout(&["slice", "-q", "-f", "client_id=tx-java-4", "-o", one_host, "tests/data/generations/lab-writers.pcap.gz"]);
    // The last packet is the response. A block of pcapng ends with its length.
    let blocks = std::fs::read(one_host).unwrap();
    let last_length = u32::from_le_bytes(*blocks.last_chunk().unwrap()) as usize;
    std::fs::write(one_host, &blocks[..blocks.len() - last_length]).unwrap();

    let [row] = &rows("--by=transaction", one_host)[..] else { panic!("expected one transaction") };
    assert_eq!((&row["outcome"], &row["ended_by"]), (&json!("unconfirmed"), &Value::Null));
    assert_eq!(row["duration_ms_bound"], "at least");
    assert!(row["duration_ms"].as_f64().unwrap() < 827.0, "{row}");
}

/// The coordinator's own log has the partitions of each transaction, also those on other brokers.
#[test]
fn transactions_equal_the_log_of_their_coordinator() {
    let capture = "captures/topic-ids.pcap.gz";
    let mut expected = BTreeMap::new();
    for record in lines("export --table=records --format=ndjson -f topic=__transaction_state", capture) {
        let value: Value = serde_json::from_str(record["value_decoded"].as_str().unwrap()).unwrap();
        // PrepareCommit and PrepareAbort, with the next epoch.
        if let Some(status @ (2 | 3)) = value["transactionStatus"].as_i64() {
            let topics = value["transactionPartitions"].as_array().unwrap().iter();
            let count: usize = topics.map(|topic| topic["partitionIds"].as_array().unwrap().len()).sum();
            let producer = (value["producerId"].as_i64(), value["producerEpoch"].as_i64().unwrap() - 1);
            expected.insert(producer, (status == 2, count));
        }
    }
    let mut compared = 0;
    for row in rows("--by=transaction", capture).iter().filter(|row| row["start_captured"] == true) {
        if let Some(logged) = expected.get(&(row["producer_id"].as_i64(), row["producer_epoch"].as_i64().unwrap())) {
            assert_eq!((row["outcome"] == "committed", row["partitions"].as_array().unwrap().len()), *logged, "{row}");
            compared += 1;
        }
    }
    assert!(compared >= 1, "{compared} of {}", expected.len());
}

#[test]
fn lookups_of_coordinators_count_by_their_type() {
    for (capture, group, transaction) in
        [("captures/28-zk.pcap", "zg", "ztx"), ("captures/44-java-txn.pcap", "g-txn", "tx-p")]
    {
        let found = table(
            "--by=group,transaction --sort=group -f FindCoordinator&&client_id!=admin*",
            capture,
            &["group", "transaction"],
        );
        assert_eq!(found, json!([[group, null], [null, transaction]]));
    }
}

#[test]
fn transactions_whose_start_was_lost_are_marked() {
    let [whole, lossy] = ["", "-lost"].map(|end| rows("--by=transaction", &format!("captures/44-java-txn{end}.pcap")));
    let (started, others): (Vec<_>, Vec<_>) = lossy.iter().partition(|row| row["start_captured"] == true);
    assert!(!started.is_empty() && !others.is_empty());
    for row in started {
        assert!(whole.iter().any(|other| other["time"] == row["time"]), "{row}");
    }
    // The responses to two EndTxn requests are lost. The other transactions keep their outcomes.
    let outcomes = |rows: &[Value]| Vec::from_iter([0, 1, 2, 3, 6].map(|epoch| rows[epoch]["outcome"].clone()));
    assert_eq!(outcomes(&lossy), outcomes(&whole));
}

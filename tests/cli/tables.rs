//! `kafkascope export --table`.

mod uncompressed_size;

use std::path::Path;
use std::{fs, str};

use kafkascope_formats::tables::Table;
use kafkascope_testing::{key_log_option, project_path};
use serde_json::{Value, json};

use crate::{kafkascope, stderr_of_usage_error, stdout};

/// Legacy and current record formats, all codecs, TLS, SASL, unmatched and truncated messages.
const CAPTURES: [&str; 10] = [
    "28-zk.pcap",
    "39-java-0.10.2.2-none.pcap",
    "39-java-0.9.0.1-gzip.pcap",
    "39-java-0.11.0.3-lz4.pcap",
    "44-franz-zstd.pcap",
    "44-java-txn.pcap",
    "44-java-failover.pcap",
    "44-kafkapython-tls12-cbc.pcap",
    "44-java-sasl-plain.pcap",
    "44-snaplen96-java.pcap",
];

fn read(path: &Path, options: &[&str]) -> Vec<Value> {
    let keys = key_log_option(path);
    let mut arguments = vec!["export", "-q", path.to_str().unwrap()];
    arguments.extend(keys.as_deref());
    arguments.extend(options);
    let output = kafkascope(&arguments).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    str::from_utf8(&output.stdout).unwrap().lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn table_names() -> Vec<String> {
    crate::outputs::names::<Table>()
}

fn table(path: &Path, name: &str) -> Vec<Value> {
    read(path, &["--table", name])
}

/// `2026-11-29T18:32:43.718424000Z` without its last three digits.
fn microseconds(time: &Value) -> String {
    format!("{}Z", &time.as_str().unwrap()[..26])
}

#[test]
fn tables_of_messages_have_the_values_of_export() {
    for name in CAPTURES {
        let path = project_path("captures").join(name);
        let (messages, rows) = (read(&path, &[]), table(&path, "messages"));
        assert_eq!(messages.len(), rows.len(), "{name}");
        for (message, row) in messages.iter().zip(&rows) {
            assert_eq!(row["source"], path.to_str().unwrap());
            for (column, member) in [
                ("message", "index"),
                ("type", "type"),
                ("api", "api"),
                ("api_key", "apiKey"),
                ("api_version", "apiVersion"),
                ("correlation_id", "correlationId"),
                ("client_id", "clientId"),
                ("size", "size"),
                ("request", "request"),
            ] {
                assert_eq!(row[column], message[member], "{name}: {column} of {}", message["index"]);
            }
            assert_eq!(row["time"], microseconds(&message["time"]));
            assert_eq!(row["gap"], message.get("gap").cloned().unwrap_or(json!(0)));
            assert_eq!(row["guessed"], message.get("guessed").is_some());
            assert_eq!(row["faults"], message["faults"].as_array().unwrap().len());
            let client = format!("{}:{}", row["client_ip"].as_str().unwrap(), row["client_port"]);
            assert_eq!(message["client"], client);
            assert_eq!(row["connection"], format!("{client}-{}", message["broker"].as_str().unwrap()));
            let body = row["body"].as_str().map(|body| serde_json::from_str(body).unwrap());
            assert_eq!(body, message.get("body").cloned(), "{name}: body of {}", message["index"]);
            let latency = |value: &Value| value.as_f64().map(|latency| (latency * 1000.0).trunc());
            assert_eq!(latency(&row["latency_ms"]), latency(&message["latencyMs"]));
            let errors = errors(&message["body"]);
            assert_eq!(row["error"].as_str(), errors.first().copied(), "{name}: error of {}", message["index"]);
        }
    }
}

/// Names of error codes other than 0, in message order.
fn errors(value: &Value) -> Vec<&str> {
    match value {
        Value::Array(elements) => elements.iter().flat_map(errors).collect(),
        Value::Object(members) => {
            let errors = members.iter().flat_map(|(key, value)| {
                let own = value.as_str().filter(|_| key.starts_with('_') && key.ends_with("rrorCode"));
                own.into_iter().chain(errors(value))
            });
            errors.collect()
        }
        _ => Vec::new(),
    }
}

/// Record batches with topic and partition.
fn batches(message: &Value) -> Vec<(Value, Value, &Value)> {
    let mut found = Vec::new();
    let body = &message["body"];
    let topics = body.get("topicData").or_else(|| body.get("responses")).and_then(Value::as_array);
    for topic in topics.into_iter().flatten() {
        let names = ["_topicId", "name", "topic", "topicId"].into_iter().filter_map(|key| topic.get(key));
        let name = names.into_iter().next().cloned().unwrap_or_default();
        let partitions = topic.get("partitionData").or_else(|| topic.get("partitions")).and_then(Value::as_array);
        for partition in partitions.into_iter().flatten() {
            let index = partition.get("index").or_else(|| partition.get("partitionIndex")).cloned().unwrap_or_default();
            let batches = partition.get("records").and_then(Value::as_array).into_iter().flatten();
            let is_batch = |batch: &&Value| batch.get("baseOffset").is_some();
            found.extend(batches.filter(is_batch).map(|batch| (name.clone(), index.clone(), batch)));
        }
    }
    found
}

/// The offset in the response to a Produce request.
fn assigned(messages: &[Value], request: &Value, topic: &Value, partition: &Value) -> Option<i64> {
    let response = messages.iter().find(|message| message["request"] == request["index"])?;
    let is_topic = |entry: &&Value| ["_topicId", "name", "topicId"].iter().any(|key| entry[key] == *topic);
    let partitions =
        response["body"]["responses"].as_array()?.iter().find(is_topic)?["partitionResponses"].as_array()?;
    partitions.iter().find(|entry| entry["index"] == *partition && entry["errorCode"] == 0)?["baseOffset"].as_i64()
}

#[test]
fn tables_of_batches_and_records_have_the_values_of_export() {
    let mut counts = (0, 0);
    for name in CAPTURES {
        let path = project_path("captures").join(name);
        let messages = read(&path, &[]);
        let (batch_rows, record_rows) = (table(&path, "batches"), table(&path, "records"));
        let (mut batch_rows, mut record_rows) = (batch_rows.iter(), record_rows.iter());
        for message in &messages {
            // Old formats have several batches for a partition.
            let mut before = std::collections::HashMap::new();
            for (topic, partition, batch) in batches(message) {
                let records: Vec<&Value> = batch["records"].as_array().into_iter().flatten().collect();
                let records: Vec<&Value> =
                    records.into_iter().filter(|record| record.get("offset").is_some()).collect();
                let row = batch_rows.next().unwrap();
                assert_eq!(row["message"], message["index"]);
                assert_eq!((&row["topic"], &row["partition"]), (&topic, &partition), "{name}");
                let base = if message["type"] == "request" {
                    let sent = before.entry((topic.clone(), partition.clone())).or_insert(0);
                    let earlier = std::mem::replace(sent, *sent + i64::try_from(records.len()).unwrap());
                    assigned(&messages, message, &topic, &partition).map(|base| base + earlier)
                } else {
                    batch["baseOffset"].as_i64()
                };
                assert_eq!(row["base_offset"].as_i64(), base, "{name}");
                assert_eq!(row["size"], batch["batchLength"].as_i64().unwrap() + 12);
                assert_eq!(row["format"], batch["magic"]);
                assert_eq!(row["codec"], batch["_compression"]);
                assert_eq!(row["crc_valid"], batch["_crcValid"]);
                assert_eq!(row["records"], records.len());
                let producer = batch.get("producerId").filter(|id| **id != -1).cloned().unwrap_or_default();
                assert_eq!(row["producer_id"], producer);
                for (position, record) in (0..).zip(records) {
                    let row = record_rows.next().unwrap();
                    assert_eq!((&row["topic"], &row["partition"]), (&topic, &partition));
                    // Brokers ignore the offsets in requests.
                    let delta = record["offset"].as_i64().unwrap() - batch["baseOffset"].as_i64().unwrap();
                    let delta = if message["type"] == "request" { position } else { delta };
                    assert_eq!(
                        (row["offset"].as_i64(), &row["codec"]),
                        (base.map(|base| base + delta), &batch["_compression"])
                    );
                    assert_eq!(row["producer_id"], producer);
                    let same = |row: &Value, record: &Value, text: &str, bytes: &str, base64: &str| {
                        assert_eq!(row[text], record.get(text).cloned().unwrap_or_default());
                        assert_eq!(row[bytes], record.get(base64).cloned().unwrap_or_default());
                    };
                    same(row, record, "key", "key_bytes", "keyBase64");
                    same(row, record, "value", "value_bytes", "valueBase64");
                    let headers = record.get("headers").and_then(Value::as_array).cloned().unwrap_or_default();
                    assert_eq!(row["headers"].as_array().unwrap().len(), headers.len());
                    for (own, header) in row["headers"].as_array().unwrap().iter().zip(&headers) {
                        assert_eq!(own["key"], header["key"]);
                        same(own, header, "value", "value_bytes", "valueBase64");
                    }
                    counts.1 += 1;
                }
                counts.0 += 1;
            }
        }
        assert_eq!((batch_rows.next(), record_rows.next()), (None, None), "{name}");
    }
    assert!(counts.0 > 100 && counts.1 > 500, "{counts:?}");
}

#[test]
fn tables_of_exchanges_combine_both_messages() {
    for name in CAPTURES {
        let path = project_path("captures").join(name);
        let (messages, rows) = (read(&path, &[]), table(&path, "exchanges"));
        let requests = messages.iter().filter(|message| message["type"] == "request").count();
        let unmatched =
            messages.iter().filter(|message| message["type"] == "response" && message.get("request").is_none());
        assert_eq!(rows.len(), requests + unmatched.count(), "{name}");
        let find = |number: &Value| number.as_u64().map(|number| &messages[number as usize - 1]);
        for row in rows {
            let (request, response) = (find(&row["request"]), find(&row["response"]));
            assert_eq!(row["request_size"], request.map_or(Value::Null, |request| request["size"].clone()));
            assert_eq!(row["response_size"], response.map_or(Value::Null, |response| response["size"].clone()));
            assert_eq!(row["time"], microseconds(&request.or(response).unwrap()["time"]));
            assert_eq!(row["api"], request.or(response).unwrap()["api"]);
            assert_eq!(row["outcome"] == "answered", request.is_some() && response.is_some());
            if let (Some(request), Some(response)) = (request, response) {
                assert_eq!(response["request"], request["index"]);
            }
        }
    }
}

#[test]
fn all_columns_are_documented() {
    let page = fs::read_to_string(project_path("docs/reference/formats.md")).unwrap();
    let path = project_path("captures/44-java-txn.pcap");
    for name in &table_names() {
        for column in table(&path, name).first().unwrap().as_object().unwrap().keys() {
            assert!(page.contains(&format!("`{column}`")), "{column}");
        }
    }
}

#[test]
fn csv_has_the_same_rows() {
    let path = project_path("captures/44-java-txn.pcap");
    let path = path.to_str().unwrap();
    for table in &table_names() {
        let json = stdout(&["export", "--table", table, path]);
        let csv = stdout(&["export", "--table", table, "--format", "csv", path]);
        assert_eq!(csv.lines().count(), json.lines().count() + 1);
        let row: Value = serde_json::from_str(json.lines().next().unwrap()).unwrap();
        // serde_json sorts keys.
        let mut names: Vec<&str> = csv.lines().next().unwrap().split(',').collect();
        names.sort_unstable();
        assert_eq!(names, row.as_object().unwrap().keys().collect::<Vec<_>>());
    }
}

#[test]
fn columns_can_be_added() {
    let path = project_path("captures/44-java-txn.pcap");
    let messages = read(&path, &[]);
    let rows = read(&path, &["--columns", "body.transactionalId,packets,body.topicData[].name"]);
    for (message, row) in messages.iter().zip(&rows) {
        assert_eq!(row["body_transactionalId"], message["body"].get("transactionalId").cloned().unwrap_or_default());
        assert_eq!(row["packets"], message["packets"].to_string());
        let topics = message["body"].get("topicData").and_then(Value::as_array);
        let names = topics.map(|topics| topics.iter().filter_map(|topic| topic.get("name")).collect::<Vec<_>>());
        assert_eq!(row["body_topicData_name"], json!(names.map(|names| json!(names).to_string())));
    }
    let exchanges = read(&path, &["--table", "exchanges", "--columns", "response.body.throttleTimeMs"]);
    assert!(exchanges.iter().any(|row| row["response_body_throttleTimeMs"] == "0"));

    let path = path.to_str().unwrap();
    for (columns, expected) in [
        ("size", "already has this column"),
        ("body.tiemoutMs", "no message has this field"),
        ("clientIdd", "did you mean clientId"),
        ("a b", "expected a path"),
    ] {
        let error = stderr_of_usage_error(&["export", "--columns", columns, path]);
        assert!(error.contains(expected), "{error}");
    }
    let error = stderr_of_usage_error(&["export", "--table", "exchanges", "--columns", "body.acks", path]);
    assert!(error.contains("start the path with request. or response."), "{error}");
}

#[test]
fn rows_name_the_capture_they_come_from() {
    let folder = tempfile::tempdir().unwrap();
    let names = ["44-java-none.pcap", "44-kafkapython-tls12-cbc.pcap"];
    let [first, second] = names.map(|name| {
        let path = folder.path().join(name);
        fs::copy(project_path("captures").join(name), &path).unwrap();
        path
    });
    let keys = key_log_option(&project_path("captures").join(names[1])).unwrap();
    let rows = read(&first, &[second.to_str().unwrap(), &keys]);
    let expected = [table(&first, "messages").len(), read(&second, &["--table", "messages", &keys]).len()];
    let rows_of = |path: &Path| {
        let rows =
            stdout(&["export", "-q", "--table", "messages", &keys, first.to_str().unwrap(), second.to_str().unwrap()]);
        rows.lines().filter(|row| row.contains(&format!("\"source\":{}", serde_json::json!(path)))).count()
    };
    assert_eq!([rows_of(&first), rows_of(&second)], expected);
    assert_eq!(rows.len(), expected.iter().sum::<usize>());
}

#[test]
fn secrets_are_withheld() {
    for name in ["44-java-sasl-plain.pcap", "44-java-tokens.pcap", "44-kafkapython-sasl-scram512.pcap"] {
        let path = project_path("captures").join(name);
        let path = path.to_str().unwrap();
        for table in &table_names() {
            let count = |options: &[&str]| {
                let output = stdout(&[&["export", "-q", "--table", table, path], options].concat());
                // The table of fields says it in a column of its own.
                output.matches("<withheld: ").count() + output.matches(r#""label":"withheld""#).count()
            };
            let has_only_records = matches!(table.as_str(), "batches" | "records");
            assert!(count(&[]) > 0 || has_only_records, "{name} {table}");
            assert_eq!(count(&["--show-secrets"]), 0);
        }
    }
}

#[test]
#[cfg(feature = "parquet")]
fn parquet_has_the_values_of_json() {
    use base64::Engine;
    use kafkascope::Time;
    use parquet::file::reader::SerializedFileReader;
    use parquet::record::{Field, Row};

    fn value(field: &Field) -> Value {
        match field {
            Field::Null => Value::Null,
            Field::Bool(flag) => json!(flag),
            Field::Long(number) => json!(number),
            // Parsed like the other one, which may be off by the last bit.
            Field::Double(number) => format!("{number:?}").parse().unwrap(),
            Field::Str(text) => json!(text),
            Field::Bytes(bytes) => json!(base64::engine::general_purpose::STANDARD.encode(bytes)),
            Field::TimestampMicros(time) => {
                json!(microseconds(&json!(Time::from_nanoseconds(time * 1000).to_string())))
            }
            Field::ListInternal(list) => list.elements().iter().map(value).collect(),
            Field::Group(members) => object(members),
            _ => panic!("{field:?}"),
        }
    }
    fn object(row: &Row) -> Value {
        row.get_column_iter().map(|(name, field)| (name.clone(), value(field))).collect()
    }

    let folder = tempfile::tempdir().unwrap();
    for capture in ["44-java-txn.pcap", "39-java-0.9.0.1-gzip.pcap", "44-franz-zstd.pcap"] {
        let path = project_path("captures").join(capture);
        for name in &table_names() {
            let output = folder.path().join(name);
            read(&path, &["--format", "parquet", "--table", name, "-o", output.to_str().unwrap()]);
            let reader = SerializedFileReader::new(fs::File::open(output).unwrap()).unwrap();
            let rows: Vec<Value> = reader.into_iter().map(|row| object(&row.unwrap())).collect();
            assert!(!rows.is_empty() && rows == table(&path, name), "{capture}: {name}");
        }
    }
}

//! Captures that are made from Kafka's request log, and what the reports make of them.

use serde_json::{Value, json};

use super::{piped, stderr};

const CONNECTION: &str = "10.0.0.2:9092-10.0.0.1:51234-0-7";
const TIME: &str = "2026-01-31T12:00:01.500000000Z";

/// In the form of Kafka's `RequestConvertToJson`.
fn entry((key, version): (i16, i16), id: i64, request: &Value, response: &Value) -> Value {
    let header = json!({ "requestApiKey": key, "requestApiVersion": version, "correlationId": id, "clientId": "shop" });
    json!({
        "isForwarded": false, "requestHeader": header, "request": request, "response": response,
        "connection": CONNECTION, "totalTimeMs": 250.0,
    })
}

fn heartbeat(id: i64) -> Value {
    entry((12, 0), id, &json!({ "groupId": "billing" }), &json!({ "errorCode": 0 }))
}

/// A log with an entry every second.
fn log(entries: &[Value]) -> String {
    let line =
        |(second, entry)| format!("[2026-01-31 12:00:{second:02},000] DEBUG Completed request:{entry} (logger)\n");
    (1..).zip(entries).map(line).collect::<Vec<_>>().concat()
}

fn capture(input: &str) -> Vec<u8> {
    piped(&["encode", "--format=pcapng"], input)
}

fn report(arguments: &[&str], capture: &[u8]) -> String {
    String::from_utf8(piped(&[arguments, &["-"]].concat(), capture)).unwrap()
}

fn first_json(arguments: &[&str], capture: &[u8]) -> Value {
    serde_json::Deserializer::from_str(&report(arguments, capture)).into_iter().next().unwrap().unwrap()
}

fn encoding_notes(input: &str) -> String {
    stderr(&["encode", "--format=pcapng"], input, 0)
}

/// A healthy client writes five records four times, fetches them, and commits them.
fn healthy_log() -> String {
    let mut entries = Vec::new();
    for offset in [0, 5, 10, 15] {
        let batch = json!({ "index": 0, "recordsSizeInBytes": 101 });
        let produce = json!({ "acks": -1, "topicData": [{ "name": "orders", "partitionData": [batch] }] });
        let written = json!({ "responses": [{ "name": "orders", "partitionResponses": [{ "baseOffset": offset }] }] });
        entries.push(entry((0, 7), offset, &produce, &written));

        let fetch = json!({ "topics": [{ "topic": "orders", "partitions": [{ "fetchOffset": offset }] }] });
        let partition =
            json!({ "highWatermark": offset + 5, "lastStableOffset": offset + 5, "recordsSizeInBytes": 101 });
        let fetched = json!({ "responses": [{ "topic": "orders", "partitions": [partition] }] });
        entries.push(entry((1, 11), offset + 1, &fetch, &fetched));

        let topics = json!([{ "name": "orders", "partitions": [{ "committedOffset": offset + 5 }] }]);
        let committed = json!({ "topics": [{ "name": "orders", "partitions": [{ "errorCode": 0 }] }] });
        entries.push(entry((8, 7), offset + 2, &json!({ "groupId": "billing", "topics": topics }), &committed));
    }
    log(&entries)
}

#[test]
fn reads_the_time_in_text_and_json_layouts() {
    let line = format!("Completed request:{}", heartbeat(1));
    for input in [
        format!("2026-01-31 12:00:01,500 DEBUG {line} (kafka.request.logger) [data-plane-kafka-network-thread-0]"),
        json!({ "@timestamp": "2026-01-31T13:00:01.500+01:00", "message": line }).to_string(),
        json!({ "instant": { "epochSecond": 1_769_860_801, "nanoOfSecond": 500_000_000 }, "message": line })
            .to_string(),
        json!({ "timestamp": 1_769_860_801_500_i64, "formattedMessage": line }).to_string(),
        json!({ "timestamp": 1_769_860_801.5, "short_message": line }).to_string(),
        json!({ "log": format!("[2026-01-31 13:00:01,499] DEBUG {line} (logger)\n"), "time": TIME }).to_string(),
    ] {
        let response = first_json(&["export", "-m", "2"], &capture(&input));
        assert_eq!((&response["time"], &response["latencyMs"]), (&json!(TIME), &json!(250.0)), "{input}");
    }
}

#[test]
fn says_when_it_makes_up_a_time() {
    let without_time = format!("DEBUG Completed request:{}\n", heartbeat(2));
    assert!(encoding_notes(&without_time).starts_with("line 1: found no time"));
    assert!(encoding_notes(&heartbeat(1).to_string()).starts_with("line 1: found no time"));
    assert!(encoding_notes(&(log(&[heartbeat(1)]) + &without_time)).contains("line 2: found no time"));
    assert!(encoding_notes(&format!("12:00:01.500 {without_time}")).contains("found no date"));

    let request = json!({ "api": "ListGroups", "apiVersion": 0, "type": "request" });
    let mut with_time = request.clone();
    with_time["time"] = TIME.into();
    assert!(encoding_notes(&format!("{with_time}\n{request}")).starts_with("line 2: only some messages have a time"));
}

#[test]
fn records_that_the_log_leaves_out_are_unknown_also_in_slices() {
    let whole = capture(&healthy_log());
    let slices =
        [&["slice", "-o", "-", "-"][..], &["slice", "--packets", "-o", "-", "-"]].map(|slice| piped(slice, &*whole));
    for capture in slices.iter().chain([&whole]) {
        let findings = report(&["check", "--all"], capture);
        assert!(findings.starts_with("Examined 24 messages") && !findings.contains("proxy"), "{findings}");
        assert!(findings.contains("the network, which a request log lacks"), "{findings}");
        assert!(findings.contains("Incomplete: 8 messages without records"), "{findings}");

        let topic = &first_json(&["stats", "--by", "topic", "--format", "json"], capture)[0];
        assert_eq!(topic["topic"], "orders");
        assert!(["records_produced", "records_fetched", "bytes"].iter().all(|key| topic[key].is_null()), "{topic}");
        let grouped = &first_json(&["stats", "--by", "client_id,topic", "--format", "json"], capture)[0];
        assert_eq!(grouped.get("records"), Some(&Value::Null));

        let client = &first_json(&["describe", "--format", "json"], capture)["clients"][0];
        assert_eq!([client["producer"].get("records"), client["consumer"].get("records")], [Some(&Value::Null); 2]);
        for command in [&["describe", "--topic=orders"][..], &["list"], &["list", "--fold"]] {
            let text = report(command, capture);
            assert!(
                ["no records", "0 records", "0 acknowledged", "none twice", "accepted"]
                    .iter()
                    .all(|claim| !text.contains(claim)),
                "{text}"
            );
        }
    }
}

/// The response had all 900 records, but nothing in the log says so.
#[test]
fn the_offset_before_unknown_records_gives_no_lag() {
    let fetch = json!({ "topics": [{ "topic": "orders", "partitions": [{ "fetchOffset": 0 }] }] });
    let partition = json!({ "highWatermark": 900, "lastStableOffset": 900, "recordsSizeInBytes": 9000 });
    let fetched = json!({ "responses": [{ "topic": "orders", "partitions": [partition] }] });
    let capture = capture(&log(&[entry((1, 11), 1, &fetch, &fetched)]));
    let partitions = first_json(&["stats", "--by", "partition", "--format", "json"], &capture);
    assert_eq!(partitions[0].get("lag"), Some(&Value::Null));
    assert!(!report(&["describe"], &capture).contains("900"));
}

#[test]
fn only_a_capture_of_the_proxy_speaks_of_one() {
    let request = json!({ "api": "Metadata", "apiVersion": 4, "type": "request", "broker": "10.0.0.2:9092" });
    let mut capture = capture(&json!({ "request": request, "response": { "body": {} } }).to_string());
    assert!(report(&["check"], &capture).contains("any real network"));
    // These are the bytes of the TCP option in the proxy's stored captures.
    while let Some(start) = capture.windows(4).position(|option| option == b"\xfd\x04KJ") {
        capture[start + 3] = b'S';
    }
    assert!(report(&["check"], &capture).contains("between the proxy and the brokers"));
}

/// Kafka logs a request in a version of ApiVersions that it doesn't know without its values.
#[test]
fn defaults_in_the_place_of_values_are_nobodys_mistake() {
    let refused = entry((18, 4), 1, &json!({}), &json!({ "errorCode": 35 }));
    assert!(!report(&["check", "--all"], &capture(&log(&[refused]))).contains("clientSoftwareName"));
}

#[test]
fn a_forwarded_request_is_in_an_envelope() {
    let direct =
        entry((19, 4), 1, &json!({ "topics": [{ "name": "orders" }] }), &json!({ "topics": [{ "name": "orders" }] }));
    let mut forwarded = direct.clone();
    forwarded["isForwarded"] = true.into();
    forwarded["connection"] = "10.0.0.2:9093-10.0.0.2:40000-0-1".into();
    let listed = report(&["list", "-f", "request", "--fields", "api"], &capture(&log(&[forwarded, direct])));
    assert!(listed.ends_with("Envelope\nCreateTopics\n"), "{listed}");
}

#[test]
fn large_integers_of_the_log_are_exact() {
    const NANOSECONDS: i64 = 1_790_000_000_000_000_000;
    let request = json!({ "topics": [{ "name": "orders", "partitions": [{ "timestamp": NANOSECONDS }] }] });
    let exported = first_json(&["export"], &capture(&log(&[entry((2, 2), 1, &request, &json!({}))])));
    assert_eq!(exported["body"]["topics"][0]["partitions"][0]["timestamp"], NANOSECONDS);
}

/// Brokers without disks name a leader in each client's zone, all in one epoch.
#[test]
fn leaders_that_differ_by_client_are_no_changes() {
    let events = |epochs: [u8; 2]| {
        let entries = [1, 2].into_iter().zip(epochs).map(|(zone, epoch)| {
            let partition =
                json!({ "leaderId": zone, "leaderEpoch": epoch, "replicaNodes": [zone], "isrNodes": [zone] });
            let response = json!({ "clusterId": "one", "topics": [{ "name": "orders", "partitions": [partition] }] });
            let mut entry = entry((3, 9), 1, &json!({ "topics": [{ "name": "orders" }] }), &response);
            entry["connection"] = format!("10.0.0.2:9092-10.0.{zone}.1:51234-0-7").into();
            entry
        });
        report(&["list", "--events"], &capture(&log(&entries.collect::<Vec<_>>())))
    };
    assert!(events([0, 1]).contains("leader changed from broker 1 to broker 2"));
    assert!(!events([0, 0]).contains("orders"));
}

#[test]
fn a_future_record_of_an_internal_topic_has_no_schema_id() {
    let records = |topic: &str| {
        let partitions = json!([{ "records": [{ "keyBase64": "AGN4eA==", "valueBase64": "AABhYmM=" }] }]);
        let body = json!({ "responses": [{ "topic": topic, "partitions": partitions }] });
        let response = json!({ "api": "Fetch", "apiVersion": 12, "type": "response", "body": body });
        report(&["records"], &capture(&response.to_string()))
    };
    assert!(records("orders").contains("probably schema 6382179"));
    assert!(records("__consumer_offsets").trim_end().ends_with("0000616263"));
}

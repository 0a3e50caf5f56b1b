//! All reports measure the lag from where a consumer is, and say the same about one that doesn't get past a batch.

use serde_json::{Value, json};

use crate::kafkascope;

const LOG_END: i64 = 100;

/// One consumer of `t[0]`, which fetches once a second.
#[derive(Default)]
struct Consumer {
    lines: Vec<Value>,
    /// Its requests are those of a fetch session, and leave out an offset that hasn't changed.
    has_session: bool,
    last_offset: Option<i64>,
}

impl Consumer {
    fn add(&mut self, kind: &str, body: &Value) {
        let exchange = self.lines.len() / 2;
        let time = format!("2026-01-31T12:00:{exchange:02}.{}Z", self.lines.len() % 2);
        self.lines.push(json!({
            "time": time, "api": "Fetch", "apiVersion": 11, "type": kind, "correlationId": exchange, "clientId": "shop",
            "body": body,
        }));
    }

    fn ask(&mut self, offset: i64) {
        let is_implied = self.last_offset.replace(offset) == Some(offset) && self.has_session;
        let topics = json!([{ "topic": "t", "partitions": [{ "fetchOffset": offset, "partitionMaxBytes": 1 << 20 }] }]);
        let epoch = if self.has_session { json!(self.lines.len() / 2) } else { json!(-1) };
        let topics = if is_implied { json!([]) } else { topics };
        self.add("request", &json!({ "replicaId": -1, "sessionEpoch": epoch, "topics": topics }));
    }

    fn fetch(&mut self, offset: i64, batch: &Value) {
        self.ask(offset);
        let partition = json!({ "highWatermark": LOG_END, "lastStableOffset": LOG_END, "records": [batch] });
        self.add("response", &json!({ "responses": [{ "topic": "t", "partitions": [partition] }] }));
    }

    /// What a command prints, with single spaces.
    fn report(&self, arguments: &[&str]) -> String {
        let run = |arguments: &[&str], input: Vec<u8>| {
            kafkascope(arguments).write_stdin(input).assert().get_output().stdout.clone()
        };
        let json: Vec<String> = self.lines.iter().map(Value::to_string).collect();
        let capture = run(&["encode", "--format=pcapng"], json.join("\n").into());
        let text = String::from_utf8(run(&[arguments, &["-q", "-"]].concat(), capture)).unwrap();
        crate::words(&text)
    }

    /// The lag in `describe` and in `stats`.
    fn lags(&self) -> [Value; 2] {
        let json = |arguments| serde_json::from_str::<Value>(&self.report(arguments)).unwrap();
        let description = json(&["describe", "--format=json"][..]);
        let partitions = json(&["stats", "--by=partition", "--format=json"][..]);
        [description["flows"]["topics"][0]["consumers"][0]["lag"].clone(), partitions[0]["lag"].clone()]
    }
}

fn records(first: i64, end: i64) -> Value {
    json!({ "baseOffset": first, "records": (first..end).map(|_| json!({ "value": "v" })).collect::<Value>() })
}

/// Compaction keeps the header of a producer's last batch, even if it has removed all of its records.
fn emptied(first: i64, end: i64) -> Value {
    json!({ "baseOffset": first, "lastOffsetDelta": end - first - 1, "records": [] })
}

#[test]
fn a_consumer_that_does_not_get_past_a_batch_is_stuck_and_lags() {
    for has_session in [false, true] {
        for batch in [emptied(34, LOG_END), emptied(34, 35), records(34, LOG_END)] {
            let mut consumer = Consumer { has_session, ..Consumer::default() };
            consumer.fetch(0, &records(0, 34));
            (0..20).for_each(|_| consumer.fetch(34, &batch));

            assert_eq!(consumer.lags(), [66, 66], "{batch}");
            let findings = consumer.report(&["check"]);
            assert!(findings.contains("offset 34 of t[0]") && findings.contains("[stuck-consumer]"), "{findings}");
            let description = consumer.report(&["describe"]);
            assert!(description.contains("keeps fetching from offset 34 of t[0]"), "{description}");
            let folded = consumer.report(&["list", "--fold"]);
            assert!(folded.contains("(66 after the last fetch); from the same offset again"), "{folded}");
            assert!(!(description + &folded).contains("earlier offset"));
        }
    }
}

#[test]
fn a_consumer_that_gets_past_an_empty_batch_is_healthy() {
    let mut consumer = Consumer::default();
    consumer.fetch(0, &records(0, 34));
    consumer.fetch(34, &emptied(34, 60));
    consumer.fetch(60, &records(60, LOG_END));
    assert_eq!(consumer.lags(), [0, 0]);
    assert!(!consumer.report(&["check", "--all"]).contains("stuck"));
    assert!(consumer.report(&["describe", "--all"]).contains("consumer 74 working"));
}

#[test]
fn the_last_request_says_where_a_consumer_is() {
    let mut consumer = Consumer::default();
    consumer.fetch(0, &records(0, LOG_END));
    consumer.fetch(0, &records(0, LOG_END));
    assert_eq!(consumer.lags(), [100, 100]);

    consumer.ask(LOG_END);
    assert_eq!(consumer.lags(), [0, 0]);
    consumer.add("response", &json!({}));
    consumer.ask(70);
    assert_eq!(consumer.lags(), [30, 30]);
}

#[test]
fn a_response_without_its_request_repeats_nothing() {
    let mut consumer = Consumer::default();
    consumer.fetch(0, &records(0, 50));
    consumer.fetch(50, &records(50, LOG_END));
    consumer.lines.remove(2);
    assert_eq!(consumer.lags(), [0, 0]);
    assert!(!consumer.report(&["list", "--fold"]).contains("same offset again"));
}

#[test]
fn an_offset_out_of_range_is_no_position() {
    let mut consumer = Consumer::default();
    consumer.fetch(90, &records(90, LOG_END));
    consumer.ask(0);
    let partition = json!({ "errorCode": "OFFSET_OUT_OF_RANGE", "highWatermark": -1 });
    consumer.add("response", &json!({ "responses": [{ "topic": "t", "partitions": [partition] }] }));
    let [described, _] = consumer.lags();
    assert_eq!(described, Value::Null);
}

#[test]
fn a_consumer_without_commits_only_has_a_fetch_lag() {
    let mut consumer = Consumer::default();
    consumer.fetch(0, &records(0, 40));
    let description = consumer.report(&["describe", "--all"]);
    assert!(description.contains("Fetch lag") && description.contains(" fetch lag 60 "), "{description}");
    assert!(!description.contains(" Lag "), "{description}");
    let partitions: Value =
        serde_json::from_str(&consumer.report(&["stats", "--by=partition", "--format=json"])).unwrap();
    assert_eq!([&partitions[0]["group_lag"], &partitions[0]["fetch_lag"]], [&Value::Null, &json!(60)]);
}

#[test]
fn a_consumer_that_reads_ahead_and_keeps_going_back_is_where_it_returns_to() {
    let mut consumer = Consumer::default();
    for _ in 0..6 {
        consumer.fetch(30, &records(30, 70));
        consumer.fetch(70, &records(70, LOG_END));
    }
    assert_eq!(consumer.lags(), [70, 70]);
    let folded = consumer.report(&["list", "--fold"]);
    assert_eq!(folded.matches("(70 after the last fetch)").count(), 2, "{folded}");
}

#[test]
fn the_fetch_lag_is_unknown_while_fetches_fail() {
    let mut consumer = Consumer::default();
    consumer.fetch(0, &records(0, 40));
    consumer.ask(40);
    let partition = json!({ "errorCode": "UNSUPPORTED_COMPRESSION_TYPE", "highWatermark": -1 });
    consumer.add("response", &json!({ "responses": [{ "topic": "t", "partitions": [partition] }] }));
    assert_eq!(consumer.lags(), [Value::Null, Value::Null]);

    consumer.fetch(40, &records(40, 50));
    assert_eq!(consumer.lags(), [50, 50]);
}

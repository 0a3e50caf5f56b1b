//! All commands give the same answer to the same question: from a file, a pipe and the index, on any number of threads.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use kafkascope_testing::project_path;
use serde_json::Value;
use tempfile::TempDir;

use crate::kafkascope;

/// How a capture is read.
#[derive(Debug, Clone, Copy)]
struct Way<'a> {
    path: &'a Path,
    is_piped: bool,
    jobs: &'static str,
}

impl Way<'_> {
    fn output(self, arguments: &[&str]) -> std::process::Output {
        let mut command = kafkascope(arguments);
        command.args(["-q", "--jobs", self.jobs]);
        if self.is_piped {
            command.arg("-").pipe_stdin(self.path).unwrap()
        } else {
            command.arg(self.path)
        };
        command.output().unwrap()
    }

    fn text(self, arguments: &[&str]) -> String {
        let output = self.output(arguments);
        assert!(output.status.success(), "{self:?} {arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    }

    fn json(self, arguments: &[&str]) -> Vec<Value> {
        serde_json::Deserializer::from_str(&self.text(arguments)).into_iter().map(Result::unwrap).collect()
    }

    fn stats(self, table: &str) -> Vec<Value> {
        self.json(&["stats", "--by", table, "--format", "json"])[0].as_array().unwrap().clone()
    }

    /// The lines of `list`, without the header and comments.
    fn lines(self, arguments: &[&str]) -> Vec<String> {
        let text = self.text(&[&["list"], arguments].concat());
        text.lines().skip(1).filter(|line| !line.starts_with("--")).map(str::to_owned).collect()
    }

    /// The messages that `slice` selects in its index.
    fn sliced(self, filter: &str) -> Vec<Value> {
        let folder = TempDir::new().unwrap();
        let path = folder.path().join("slice.pcapng");
        if self.output(&["slice", "-f", filter, "-o", path.to_str().unwrap()]).status.success() {
            Way { path: &path, is_piped: false, jobs: "1" }.json(&["export"])
        } else {
            Vec::new()
        }
    }
}

fn sum(rows: &[Value], key: &str) -> usize {
    rows.iter().map(|row| row[key].as_u64().unwrap() as usize).sum()
}

/// Asserts that all answers are equal, and returns it.
#[track_caller]
fn agreed<T: PartialEq + std::fmt::Debug, const N: usize>(way: Way<'_>, answers: [T; N]) -> T {
    assert!(answers.iter().all(|answer| *answer == answers[0]), "{way:?}: {answers:#?}");
    answers.into_iter().next().unwrap()
}

#[derive(Debug, PartialEq)]
struct Answers {
    messages: usize,
    errors: usize,
    resends: usize,
    rebalances: usize,
    /// Produced, fetched and replicated records, by topic.
    topics: BTreeMap<String, [usize; 3]>,
    /// The latencies above 100 ms, in microseconds.
    slow: BTreeSet<i64>,
}

fn ask(way: Way<'_>) -> Answers {
    let table = |name| way.json(&["export", "--table", name, "--format", "ndjson"]);
    let (exported, messages, exchanges) = (way.json(&["export"]), table("messages"), table("exchanges"));
    let (apis, groups) = (way.stats("api"), way.stats("group"));
    let with = |rows: &[Value], key: &str| rows.iter().filter(|row| !row[key].is_null()).count();
    let microseconds = |rows: &[Value], key: &str| -> BTreeSet<i64> {
        let times = rows.iter().filter_map(|row| row[key].as_f64()).filter(|time| *time > 100.0);
        times.map(|time| (time * 1000.0).round() as i64).collect()
    };
    let slow = microseconds(&exported, "latencyMs");
    // Lists agree on the text in their column.
    let column = |arguments: &[&str]| -> BTreeSet<String> {
        let header = way.text(&[&["list", "-f", "latency>100ms"], arguments].concat());
        let latency = |line: &str| {
            let words: Vec<&str> = line.split_whitespace().collect();
            words.windows(2).find(|pair| ["ms", "s"].contains(&pair[1])).map(|pair| pair.join(" "))
        };
        header.lines().skip(1).filter_map(latency).collect()
    };
    agreed(way, [column(&[]), column(&["--exchanges"])]);
    for row in &exchanges {
        let parts = ["queued_ms", "waited_ms", "delay_ms"].map(|key| row[key].as_f64());
        if let (Some(latency), Some(parts)) = (row["latency_ms"].as_f64(), parts.into_iter().sum::<Option<f64>>()) {
            assert!((latency - parts).abs() < 1e-6, "{way:?}: {row}");
        }
    }
    let largest = |rows: &[Value], key: &str| {
        rows.iter().filter_map(|row| row[key].as_f64()).map(|time| (time * 1000.0).round() as i64).max()
    };
    agreed(way, [largest(&exchanges, "delay_ms"), largest(&messages, "delay_ms"), largest(&apis, "max_ms")]);

    let by_topic = |rows: Vec<Value>, count: &dyn Fn(&Value, &str) -> usize| {
        let mut topics = BTreeMap::<String, [usize; 3]>::new();
        for row in rows {
            let counts = topics.entry(row["topic"].as_str().unwrap().to_owned()).or_default();
            for (sum, action) in counts.iter_mut().zip(["produced", "fetched", "replicated"]) {
                *sum += count(&row, action);
            }
        }
        topics.retain(|_, counts| *counts != [0; 3]);
        topics
    };
    let counted = |row: &Value, action: &str| row[format!("records_{action}")].as_u64().unwrap() as usize;
    let listed = |row: &Value, action: &str| {
        usize::from(row["action"] == action && row["control"].is_null() && row["forwarded"] == false)
    };
    let records = way.json(&["records", "--format", "ndjson"]);
    let resent: BTreeSet<_> =
        records.iter().filter(|row| !row["resends"].is_null()).map(|row| row["message"].as_u64()).collect();
    let is_produce = |message: &&Value| message["api"] == "Produce" && message["type"] == "request";
    let has_error = |message: &&Value| message["type"] == "response" && has_error_code(&message["body"]);
    Answers {
        messages: agreed(
            way,
            [
                exported.len(),
                messages.len(),
                way.lines(&[]).len(),
                sum(&apis, "requests") + sum(&apis, "responses") + with(&exported, "forwarded"),
                way.sliced("index").len(),
            ],
        ),
        errors: agreed(
            way,
            [
                exported.iter().filter(has_error).count(),
                with(&messages, "error"),
                with(&exchanges, "error"),
                way.lines(&["-f", "error"]).len(),
                sum(&apis, "errors") + sum(&way.stats("error"), "routine"),
            ],
        ),
        resends: agreed(
            way,
            [
                with(&exchanges, "resends"),
                resent.len(),
                way.lines(&["--exchanges", "-f", "resent"]).len(),
                way.sliced("resent").iter().filter(is_produce).count(),
            ],
        ),
        rebalances: agreed(way, [sum(&groups, "rebalances"), way.stats("rebalance").len()]),
        topics: agreed(
            way,
            [
                by_topic(way.stats("topic"), &counted),
                by_topic(way.stats("partition"), &counted),
                by_topic(table("records"), &listed),
                by_topic(records, &listed),
            ],
        ),
        slow: agreed(
            way,
            [
                slow,
                microseconds(&messages, "latency_ms"),
                microseconds(&exchanges, "latency_ms"),
                microseconds(&way.sliced("latency>100ms"), "latencyMs"),
            ],
        ),
    }
}

fn has_error_code(value: &Value) -> bool {
    match value {
        Value::Object(members) => members.iter().any(|(key, value)| {
            (key == "errorCode" || key.ends_with("ErrorCode")) && *value != 0 || has_error_code(value)
        }),
        Value::Array(elements) => elements.iter().any(has_error_code),
        _ => false,
    }
}

fn file(path: &Path) -> Way<'_> {
    Way { path, is_piped: false, jobs: "1" }
}

/// Asks in all ways, and compares the counts that `check` states.
fn answers(name: &str) -> Answers {
    let path = project_path(name);
    let answers = ask(file(&path));
    for (is_piped, jobs) in [(false, "3"), (true, "1"), (true, "3")] {
        assert_eq!(ask(Way { path: &path, is_piped, jobs }), answers, "{name}");
    }
    let report = file(&path).text(&["check", "--all"]);
    let counted = file(&path).lines(&["-f", "not forwarded"]).len();
    assert!(report.contains(&format!(" {counted} messages")), "{report}");
    answers
}

fn finding(name: &str, finding: &str) -> Option<String> {
    let findings = file(&project_path(name)).json(&["check", "--format", "json"]).remove(0);
    findings
        .as_array()?
        .iter()
        .find(|found| found["name"] == finding)
        .map(|found| found["summary"].as_str().unwrap().to_owned())
}

#[test]
fn agree_on_a_failover() {
    let answers = answers("captures/44-java-failover.pcap");
    assert!(answers.resends >= 4 && answers.errors > 0 && !answers.slow.is_empty(), "{answers:?}");
}

#[test]
fn agree_on_connections_without_a_start() {
    assert!(answers("captures/44-java-txn-nosyn.pcap").rebalances > 0);
}

#[test]
fn agree_that_proxies_do_not_resend() {
    let name = "tests/data/clusters/proxy.pcap";
    assert_eq!((answers(name).resends, finding(name, "resent-batches")), (0, None));
}

#[test]
fn agree_that_forwarded_records_count_once() {
    let path = project_path("tests/data/clusters/load-balancer.pcap.gz");
    let way = Way { path: &path, is_piped: false, jobs: "2" };
    let topics = way.stats("topic");
    assert_eq!([sum(&topics, "records_produced"), sum(&topics, "records_fetched")], [120, 120]);
    assert_eq!([sum(&way.stats("api,topic"), "records"), sum(&way.stats("forwarded"), "records")], [240, 480]);
    assert!(!way.text(&["check", "--format", "json"]).contains("refetched-records"));

    let messages = way.json(&["export"]);
    for message in &messages {
        let is_from_proxy = message["client"].as_str().unwrap().starts_with("10.90.0.50:");
        assert_eq!(message["forwarded"] == true, is_from_proxy, "{}", message["index"]);
    }
    // The first exchange took 84.489 ms before the proxy, and 41.847 ms behind it.
    assert_eq!(messages[3]["proxyTimeMs"], 42.642);
    for filter in ["Produce forwarded", "Produce proxy_time > 10ms"] {
        let sliced = way.sliced(filter).iter().filter(|it| it["api"] == "Produce" && it["type"] == "request").count();
        assert!(agreed(way, [sliced, way.lines(&["--exchanges", "-f", filter]).len()]) > 0);
    }
}

#[test]
fn agree_on_retries_without_idempotence() {
    let name = "tests/data/producers/plain-retry.pcap";
    assert_eq!(answers(name).resends, 4);
    assert!(finding(name, "resent-batches").unwrap().contains("repeated batches in 4 requests"));
}

#[test]
fn agree_that_replication_is_not_consumption() {
    let topics = answers("tests/data/consumers/replica-as-consumer.pcap").topics;
    assert!(
        topics.values().any(|[produced, fetched, replicated]| (*produced, *fetched) == (5, 5) && *replicated >= 5),
        "{topics:?}"
    );
}

#[test]
fn agree_on_a_rebalance_loop() {
    let name = "tests/data/groups/rebalance-loop.pcap";
    let rebalances = answers(name).rebalances;
    assert!(
        finding(name, "rebalance-loop").unwrap().contains(&format!("rebalanced {rebalances} times")),
        "{rebalances}"
    );
}

#[test]
fn lag_is_that_of_kafkas_own_tool() {
    let described = std::fs::read_to_string(project_path("tests/data/consumers/consumer-lag.txt")).unwrap();
    let (mut groups, mut partitions) = (BTreeMap::new(), BTreeMap::new());
    for line in described.lines().filter(|line| !line.is_empty() && !line.starts_with("GROUP")) {
        let words: Vec<&str> = line.split_whitespace().collect();
        let lag: i64 = words[5].parse().unwrap();
        *groups.entry(words[0].to_owned()).or_insert(0) += lag;
        let worst = partitions.entry(format!("{}{}", words[1], words[2])).or_insert(0);
        *worst = lag.max(*worst);
    }
    let path = project_path("captures/consumer-lag.pcap.gz");
    let lags = |table, key: fn(&Value) -> String| -> BTreeMap<String, i64> {
        file(&path).stats(table).iter().map(|row| (key(row), row["lag"].as_i64().unwrap())).collect()
    };
    assert_eq!(lags("group", |row| row["group"].as_str().unwrap().to_owned()), groups);
    assert_eq!(lags("partition", |row| format!("{}{}", row["topic"].as_str().unwrap(), row["partition"])), partitions);
    // Watermarks come from messages that don't match.
    let one = file(&path).json(&["stats", "--by", "group", "--format", "json", "-f", "group=new-group partition=1"]);
    assert_eq!(one[0][0]["lag"], 90);
}

#[test]
fn queued_time_is_not_the_brokers() {
    let path = project_path("captures/44-java-sasl-plain.pcap");
    let pushes = file(&path).json(&["export", "--table", "exchanges", "--format", "ndjson", "-f", "queued>400ms"]);
    let log = std::fs::File::open(project_path("tests/expected/44-java-sasl-plain/requests.jsonl.gz")).unwrap();
    let log = std::io::read_to_string(flate2::read::GzDecoder::new(log)).unwrap();
    std::assert_matches!(pushes[..], [_, ..]);
    for push in pushes {
        let mut logged = log.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
        let entry = logged.find(|entry| {
            entry["connection"] == push["client_port"] && entry["correlationId"] == push["correlation_id"]
        });
        let handled = push["latency_ms"].as_f64().unwrap() - push["queued_ms"].as_f64().unwrap();
        assert!((handled - entry.unwrap()["totalTimeMs"].as_f64().unwrap()).abs() < 5.0, "{push}");
    }
    assert!(file(&path).lines(&["-f", "queued>400ms"])[0].ends_with("queued 471 ms after Fetch #69"));
}

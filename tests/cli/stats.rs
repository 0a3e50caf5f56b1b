//! `kafkascope stats`: compares all numbers with the messages that `export` prints.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use assert_cmd::cargo::cargo_bin_cmd;
use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::Capture;
use kafkascope_testing::json::Json;
use kafkascope_testing::{export, key_log_option, project_path};
use tempfile::TempDir;

use crate::{frame, kafkascope, stdout};

/// Different clients, protocols of groups, record formats, errors and gaps.
const CAPTURES: [&str; 14] = [
    "28-zk.pcap",
    "39-java-0.9.0.1-gzip.pcap",
    "39-java-0.10.2.2-none.pcap",
    "39-sarama-0.10.pcap",
    "39-sarama-sasl-v0-scram.pcap",
    "44-franz-zstd.pcap",
    "44-java-admin-topics.pcap",
    "44-java-consumer-protocol.pcap",
    "44-java-errors-part.pcap",
    "44-java-share-console.pcap",
    "44-java-streams-protocol-1.pcap",
    "44-java-txn.pcap",
    "44-java-txn-nosyn.pcap",
    "44-kafkajs-tls13-chacha.pcap",
];

fn stats(capture: &Path, arguments: &[&str]) -> Json {
    let mut command = cargo_bin_cmd!("kafkascope");
    let command = command.env_remove("SSLKEYLOGFILE").args(["stats", "--show-secrets", "--format", "json"]);
    let output = command.args(arguments).args(key_log_option(capture)).arg(capture).output().unwrap();
    assert!(output.status.success(), "{}: {}", capture.display(), String::from_utf8_lossy(&output.stderr));
    Json::read(&output.stdout).unwrap()
}

/// Numbers of a row, by name.
type Row = BTreeMap<&'static str, i64>;
type Rows = BTreeMap<String, Row>;

fn number(value: &Json) -> f64 {
    match value {
        Json::Int(number) => f64::from(i32::try_from(*number).unwrap()),
        Json::Float(number) => *number,
        other => panic!("{other:?}"),
    }
}

fn count<T>(items: impl IntoIterator<Item = T>) -> i64 {
    items.into_iter().map(|_| 1).sum()
}

/// A name, or the JSON of another key.
fn name(value: &Json) -> String {
    value.text().map_or_else(|| format!("{value:?}"), str::to_owned)
}

fn names(value: &Json) -> BTreeSet<String> {
    value.elements().iter().map(name).collect()
}

/// The same columns of a printed table. What the capture doesn't show is null there, and has the count 0 here.
fn rows(table: &Json, key: &str, columns: &[&'static str]) -> Rows {
    let row = |row: &Json| columns.iter().map(|column| (*column, row.at(column).int().unwrap_or(0))).collect();
    table.elements().iter().map(|object| (name(object.at(key)), row(object))).collect()
}

/// The error codes in a body other than 0.
fn error_codes(body: &Json, codes: &mut BTreeSet<i64>) {
    match body {
        Json::Object(members) => {
            for (key, value) in members.iter().filter(|(key, _)| !key.starts_with('_') && key != "records") {
                let code = value.int().filter(|code| *code != 0 && key.to_lowercase().ends_with("errorcode"));
                codes.extend(code);
                error_codes(value, codes);
            }
        }
        Json::Array(elements) => elements.iter().for_each(|element| error_codes(element, codes)),
        _ => {}
    }
}

fn errors(message: &Json) -> BTreeSet<i64> {
    let mut codes = BTreeSet::new();
    if message.at("type").text() == Some("response") {
        error_codes(message.at("body"), &mut codes);
    }
    codes
}

/// The steps of protocols that are in these captures.
fn is_routine(message: &Json, code: i64) -> bool {
    matches!((&*api(message), code), ("Heartbeat", 27) | ("ApiVersions", 35) | (_, 51 | 79 | 84))
}

fn api(message: &Json) -> String {
    message.at("api").text().unwrap_or("unknown").to_owned()
}

/// Counts messages by a key.
fn traffic(messages: &[Json], key: impl Fn(&Json) -> String) -> Rows {
    let mut rows = Rows::new();
    for message in messages {
        let row = rows.entry(key(message)).or_default();
        let is_request = message.at("type").text() == Some("request");
        *row.entry("requests").or_default() += i64::from(is_request);
        *row.entry("responses").or_default() += i64::from(!is_request);
        *row.entry("errors").or_default() += i64::from(errors(message).iter().any(|code| !is_routine(message, *code)));
        *row.entry("bytes").or_default() += message.at("size").int().unwrap();
    }
    rows
}

const TRAFFIC: [&str; 4] = ["requests", "responses", "errors", "bytes"];

/// The topic of an entry in a Produce or Fetch message.
fn topic(entry: &Json) -> String {
    let names = ["name", "topic", "_topicId", "topicId"].map(|key| entry.at(key).text());
    names.into_iter().flatten().next().unwrap().to_owned()
}

#[derive(Debug, Default, PartialEq)]
struct Topic {
    records: [i64; 2],
    bytes: i64,
    batches: i64,
    clients: [BTreeSet<String>; 2],
}

fn topics(messages: &[Json]) -> BTreeMap<String, Topic> {
    let mut topics: BTreeMap<String, Topic> = BTreeMap::new();
    for message in messages {
        let is_fetch = usize::from(api(message) != "Produce");
        let body = message.at("body");
        let entries = match (api(message).as_str(), message.at("type").text().unwrap()) {
            ("Produce", "request") => body.at("topicData"),
            ("Fetch" | "ShareFetch", "request") => body.at("topics"),
            ("Fetch" | "ShareFetch", "response") => body.at("responses"),
            _ => continue,
        };
        let request = message
            .at("request")
            .int()
            .map_or(message, |number| &messages[usize::try_from(number).unwrap() - 1])
            .at("body");
        let is_replica = request.at("replicaId").int().or(request.at("replicaState").at("replicaId").int()) >= Some(0);
        for entry in entries.elements() {
            let row = topics.entry(topic(entry)).or_default();
            if !is_replica {
                row.clients[is_fetch].insert(name(message.at("clientId")));
            }
            let partitions = entry.at("partitionData").elements().iter().chain(entry.at("partitions").elements());
            for batch in partitions.flat_map(|partition| partition.at("records").elements()) {
                row.bytes += batch.at("batchLength").int().unwrap() + 12;
                if *batch.at("_isControlBatch") != Json::Bool(true) {
                    row.batches += i64::from(batch.at("magic").int() == Some(2));
                    row.records[is_fetch] += if is_replica { 0 } else { count(batch.at("records").elements()) };
                }
            }
        }
    }
    topics
}

/// Groups with the numbers of their members, generations and rebalances.
fn groups(messages: &[Json]) -> Rows {
    let mut members: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    let mut generations: BTreeMap<String, BTreeSet<i64>> = BTreeMap::new();
    let mut joined: BTreeMap<String, BTreeSet<i64>> = BTreeMap::new();
    let mut requests = BTreeMap::new();
    for message in messages {
        let body = message.at("body");
        if message.at("type").text() == Some("request") {
            let listed = body.at("groups").elements().iter().filter(|_| api(message) == "OffsetFetch");
            let all = [body].into_iter().chain(listed).filter_map(|body| body.at("groupId").text());
            for group in all.filter(|group| !group.is_empty()) {
                let left = body.at("members").elements().iter().filter(|_| api(message) == "LeaveGroup");
                let ids = [body].into_iter().chain(left).filter_map(|member| member.at("memberId").text());
                members.entry(group.to_owned()).or_default().extend(ids.filter(|id| !id.is_empty()).map(str::to_owned));
                let keys = ["generationId", "generationIdOrMemberEpoch", "memberEpoch"];
                let generation = keys.into_iter().find_map(|key| body.at(key).int()).unwrap_or(0);
                generations.entry(group.to_owned()).or_default().extend(Some(generation).filter(|number| *number > 0));
                joined.entry(group.to_owned()).or_default();
                requests.insert(message.at("index").int().unwrap(), (group.to_owned(), generation));
            }
        } else if let Some((group, requested)) = message.at("request").int().and_then(|request| requests.get(&request))
            && errors(message).is_empty()
        {
            let generation = match api(message).as_str() {
                "JoinGroup" => body.at("generationId").int(),
                // A streams group has epoch 1 before its first assignment.
                "StreamsGroupHeartbeat" if body.at("memberEpoch").int() == Some(1) => None,
                name if name.ends_with("GroupHeartbeat") => {
                    body.at("memberEpoch").int().filter(|epoch| epoch > requested)
                }
                _ => None,
            };
            joined.get_mut(group).unwrap().extend(generation.filter(|number| *number > 0));
        }
    }
    let row = |(group, members): (String, BTreeSet<String>)| {
        let generations = &generations[&group];
        let span = generations.last().map_or(0, |last| last - generations.first().unwrap() + 1);
        let row = [("members", count(&members)), ("generations", span), ("rebalances", count(&joined[&group]))];
        (group, row.into())
    };
    members.into_iter().map(row).collect()
}

/// The oldest version of each API that Kafka 4 supports.
fn oldest_versions() -> BTreeMap<String, i64> {
    let text = fs::read_to_string(project_path("crates/core/protocol/schemas/versions.tsv")).unwrap();
    let mut lines = text.lines().map(|line| line.split('\t').collect::<Vec<_>>());
    let release = lines.next().unwrap().iter().position(|title| title.starts_with("4.")).unwrap();
    let requests = lines.filter(|cells| cells[1] == "request" && !cells[release].is_empty());
    let first = |versions: &str| versions.trim_end_matches('!').split('-').next().unwrap().parse().unwrap_or(i64::MAX);
    requests.map(|cells| (cells[3].trim_end_matches("Request").to_owned(), first(cells[release]))).collect()
}

#[test]
fn numbers_match_exported_messages() {
    let oldest = oldest_versions();
    for capture in CAPTURES {
        let path = project_path("captures").join(capture);
        let messages = export(&path);
        let all = stats(&path, &[]);
        let sum = |key| traffic(&messages, |_| String::new())[""][key];
        for key in TRAFFIC {
            assert_eq!(all.at("total").at(key).int(), Some(sum(key)), "{capture}: {key}");
        }

        assert_eq!(rows(all.at("apis"), "api", &TRAFFIC), traffic(&messages, api), "{capture}");
        for row in all.at("apis").elements() {
            check_latencies(capture, row, &messages);
        }

        let client = |message: &Json| name(message.at("clientId"));
        assert_eq!(rows(all.at("clients"), "client_id", &TRAFFIC), traffic(&messages, client), "{capture}");
        for row in all.at("clients").elements() {
            let own = messages.iter().filter(|message| client(message) == name(row.at("client_id")));
            let address = |message: &Json| message.at("client").text().unwrap().rsplit_once(':').unwrap().0.to_owned();
            let addresses: BTreeSet<_> = own.clone().map(address).map(|ip| ip.replace(['[', ']'], "")).collect();
            assert_eq!(names(row.at("addresses")), addresses, "{capture}");
            let requests = own.filter(|message| message.at("type").text() == Some("request"));
            let refused: BTreeSet<String> = requests
                .filter_map(|message| Some((api(message), message.at("apiVersion").int()?)))
                .filter(|(api, version)| oldest.get(api).is_some_and(|oldest| version < oldest))
                .map(|(api, version)| format!("{api} v{version}"))
                .collect();
            assert_eq!(row.at("kafka4").text(), Some(if refused.is_empty() { "ok" } else { "refused" }), "{capture}");
            assert_eq!(names(row.at("oldest")), refused, "{capture}");
        }

        let row = |row: &Json| Topic {
            records: ["records_produced", "records_fetched"].map(|key| row.at(key).int().unwrap()),
            bytes: row.at("bytes").int().unwrap(),
            batches: row.at("batches").int().unwrap(),
            clients: [names(row.at("producers")), names(row.at("consumers"))],
        };
        let found: BTreeMap<_, _> =
            all.at("topics").elements().iter().map(|topic| (name(topic.at("topic")), row(topic))).collect();
        assert_eq!(found, topics(&messages), "{capture}");

        let columns = ["members", "generations", "rebalances"];
        assert_eq!(rows(all.at("groups"), "group", &columns), groups(&messages), "{capture}");

        let mut by_code: BTreeMap<i64, (i64, BTreeSet<String>, BTreeSet<String>)> = BTreeMap::new();
        for message in &messages {
            for code in errors(message) {
                let (count, apis, clients) = by_code.entry(code).or_default();
                *count += 1;
                apis.insert(api(message));
                clients.insert(client(message));
            }
        }
        let mut expected: Vec<_> = by_code.into_values().collect();
        let row = |row: &Json| (row.at("count").int().unwrap(), names(row.at("apis")), names(row.at("clients")));
        let mut found: Vec<_> = all.at("errors").elements().iter().map(row).collect();
        expected.sort();
        found.sort();
        assert_eq!(found, expected, "{capture}");

        let broker = |message: &Json| name(message.at("broker"));
        assert_eq!(rows(&stats(&path, &["--by", "broker"]), "broker", &TRAFFIC), traffic(&messages, broker));
        let connection = |message: &Json| name(message.at("connection"));
        let found = rows(&stats(&path, &["--by", "connection"]), "connection", &TRAFFIC);
        assert_eq!(found, traffic(&messages, connection));
    }
}

/// Compares the delays of an API whose responses never wait by design: the time since the request, or since the
/// previous response on the connection if that was later.
fn check_latencies(capture: &str, row: &Json, messages: &[Json]) {
    let name = row.at("api").text().unwrap();
    if ["Fetch", "ShareFetch", "JoinGroup", "SyncGroup"].contains(&name) {
        return;
    }
    let (mut previous, mut latencies) = (BTreeMap::new(), Vec::new());
    for response in messages.iter().filter(|message| message.at("type").text() == Some("response")) {
        let time: jiff::Timestamp = response.at("time").text().unwrap().parse().unwrap();
        let before = previous.insert(response.at("connection").int(), time);
        if api(response) == name && *response.at("latencyMs") != Json::Null {
            let since = before.map_or(f64::MAX, |before| time.duration_since(before).as_secs_f64() * 1000.0);
            latencies.push(number(response.at("latencyMs")).min(since));
        }
    }
    latencies.retain(|latency| *latency >= 0.0);
    latencies.sort_by(f64::total_cmp);
    if latencies.is_empty() {
        assert_eq!(*row.at("max_ms"), Json::Null);
        return;
    }
    for (key, percent) in [("p50_ms", 50), ("p95_ms", 95), ("p99_ms", 99), ("max_ms", 100)] {
        let rank = (percent * latencies.len()).div_ceil(100);
        let (found, expected) = (number(row.at(key)), latencies[rank - 1]);
        assert!((found - expected).abs() <= 0.002 + expected / 1000.0, "{capture}: {name} {key} {found} {expected}");
    }
}

#[test]
fn intervals_add_up_to_the_whole() {
    let path = project_path("captures/44-java-txn.pcap");
    let messages = export(&path);
    let intervals = stats(&path, &["--interval", "100ms"]);
    let sum = |key| intervals.elements().iter().map(|row| row.at(key).int().unwrap()).sum::<i64>();
    let total = &traffic(&messages, |_| String::new())[""];
    assert_eq!(TRAFFIC.map(|key| (key, sum(key))), TRAFFIC.map(|key| (key, total[key])));
    // Intervals without messages are listed as well.
    assert!(intervals.elements().iter().any(|row| row.at("requests").int() == Some(0)));
}

#[test]
fn the_overview_explains_the_delay_and_how_to_get_all_rows() {
    let text = stdout(&["-q", "stats", project_path("captures/tour.pcapng").to_str().unwrap()]);
    assert!(
        text.contains("\nDelay is the latency without waits for data, members, quotas or earlier requests\n"),
        "{text}"
    );
    assert!(text.contains("API (8 of 33)") && text.ends_with("add --by api, --by client and so on\n"), "{text}");
}

#[test]
fn all_formats_have_the_same_rows() {
    let path = project_path("captures/44-java-txn.pcap");
    let path = path.to_str().unwrap();
    let print = |format: &str| stdout(&["-q", "stats", "--by", "api", "--format", format, path]);
    let count = Json::read(print("json").as_bytes()).unwrap().elements().len();
    assert!(count > 5);
    // Text has a note below the rows.
    assert_eq!(print("text").lines().count(), count + 2);
    assert_eq!(print("csv").lines().count(), count + 1);
    assert_eq!(print("markdown").lines().count(), count + 2);
    assert!(print("csv").starts_with("api,requests,responses,errors,bytes,p50_ms,p95_ms,p99_ms,max_ms,"));
    kafkascope(&["stats", "--format", "csv", path]).assert().code(2);
}

/// A Produce v0 request without records.
fn produce(correlation: u32, client_id: &[u8], topics: &[Vec<u8>]) -> Vec<u8> {
    let mut body =
        [&[0, 0, 0, 0], correlation.to_be_bytes().as_slice(), &(client_id.len() as u16).to_be_bytes(), client_id]
            .concat();
    body.extend([0, 1, 0, 0, 0, 100]);
    body.extend((topics.len() as u32).to_be_bytes());
    for topic in topics {
        body.extend((topic.len() as u16).to_be_bytes());
        body.extend(topic);
        body.extend([0; 4]);
    }
    frame(&[&body])
}

#[test]
fn hostile_names_are_escaped_and_shortened() {
    let folder = TempDir::new().unwrap();
    let path = folder.path().join("hostile.pcapng");
    let mut capture = Capture::new(&[]);
    capture.push(Side::Request, &produce(1, b"cli", &[b"\x1b]0;title\x07\xe2\x80\xae|,\"".to_vec()]), &[]);
    capture.push(Side::Request, &produce(2, "x".repeat(32_000).as_bytes(), &[vec![b'y'; 32_000]]), &[]);
    fs::write(&path, &capture.bytes).unwrap();
    let path = path.to_str().unwrap();
    for format in ["text", "csv", "markdown", "json"] {
        let text = stdout(&["-q", "stats", "--by", "topic", "--format", format, path]);
        assert!(!text.chars().any(|c| (c.is_control() && c != '\n') || c == '\u{202e}'), "{format}");
        assert!(text.contains("title"), "{format}: {text:.300}");
    }
    let overview = stdout(&["-q", "stats", path]);
    assert!(overview.lines().all(|line| line.chars().count() < 400), "{overview}");
}

#[test]
fn names_are_neither_formulas_nor_markup() {
    let folder = TempDir::new().unwrap();
    let path = folder.path().join("hostile.pcapng");
    let mut capture = Capture::new(&[]);
    let names = ["=1+1", "-2+3", "a;=1+1", "<img src=x>", "![x](y)"];
    capture.push(Side::Request, &produce(1, b"@SUM(A1)", &names.map(|name| name.as_bytes().to_vec())), &[]);
    fs::write(&path, &capture.bytes).unwrap();
    let lines = |format| {
        let text = stdout(&["-q", "stats", "--by", "topic", "--format", format, path.to_str().unwrap()]);
        text.lines().map(str::to_owned).collect::<Vec<_>>()
    };
    let csv = lines("csv");
    for (line, start) in csv.iter().skip(1).zip(["\"'=1+1\",", "\"'-2+3\",", "\"a;=1+1\",", "<img src=x>,"]) {
        assert!(line.starts_with(start) && line.contains(",'@SUM(A1),"), "{line}");
    }
    let markdown = lines("markdown");
    assert!(markdown[5].starts_with("| \\<img src=x> |") && markdown[6].starts_with("| !\\[x](y) |"), "{markdown:?}");
}

#[test]
fn counts_all_members_of_a_large_request() {
    const MEMBERS: u32 = 50_000;
    let folder = TempDir::new().unwrap();
    let path = folder.path().join("members.pcapng");
    // LeaveGroup v3.
    let mut request = [&[0, 13, 0, 3, 0, 0, 0, 1, 0, 1, b'c', 0, 1, b'g'][..], &MEMBERS.to_be_bytes()].concat();
    for member in 0..MEMBERS {
        request.extend([&[0, 30][..], format!("{member:030}").as_bytes(), &[0xff, 0xff]].concat());
    }
    let mut capture = Capture::new(&[]);
    for segment in frame(&[&request]).chunks(60_000) {
        capture.push(Side::Request, segment, &[]);
    }
    fs::write(&path, &capture.bytes).unwrap();
    for jobs in ["1", "2"] {
        let text = stdout(&["-q", "stats", "--by", "group", "--format", "csv", "-j", jobs, path.to_str().unwrap()]);
        assert_eq!(text.lines().nth(1), Some("g,classic,50000,,,,,,,,,"));
    }
}

#[test]
fn tables_have_a_maximum_size() {
    const TOPICS: usize = 66_000;
    let folder = TempDir::new().unwrap();
    let path = folder.path().join("topics.pcapng");
    let topics: Vec<Vec<u8>> = (0..TOPICS).map(|number| format!("{number:06}").into_bytes()).collect();
    let mut capture = Capture::new(&[]);
    capture.push(Side::Request, &produce(1, b"cli", &[b"first".to_vec()]), &[]);
    for segment in produce(2, b"cli", &topics).chunks(60_000) {
        capture.push(Side::Request, segment, &[]);
    }
    fs::write(&path, &capture.bytes).unwrap();
    let path = path.to_str().unwrap();
    let print = |jobs| stdout(&["-q", "stats", "--by", "topic", "--format", "json", "--jobs", jobs, path]);
    let expected = print("1");
    let table = Json::read(expected.as_bytes()).unwrap();
    assert_eq!(table.elements().len(), (1 << 16) + 1);
    assert_eq!(*table.elements().last().unwrap().at("others"), Json::Bool(true));
    assert!(["7", "2"].into_iter().all(|jobs| print(jobs) == expected));
    let notes = kafkascope(&["stats", "--by", "topic", path]).output().unwrap().stderr;
    assert!(String::from_utf8(notes).unwrap().contains("too many topics to track"));
}

#[test]
fn empty_captures_have_empty_tables() {
    let folder = TempDir::new().unwrap();
    let path = folder.path().join("empty.pcapng");
    fs::write(&path, Capture::new(&[]).bytes).unwrap();
    let path = path.to_str().unwrap();
    assert_eq!(stdout(&["-q", "stats", path]), "No Kafka messages in 2 packets\n");
    assert_eq!(stdout(&["-q", "stats", "--by", "api", "--format", "json", path]), "[]\n");
    assert_eq!(stdout(&["-q", "stats", "--by", "rebalance", path]), "No rebalances in the capture\n");
    assert_eq!(stdout(&["-q", "stats", "--by", "group", "-f", "error", path]), "No groups match the filter\n");
    assert_eq!(stdout(&["-q", "stats", "--interval", "1s", "--format", "json", path]), "[]\n");
    assert_eq!(stdout(&["-q", "stats", "--format", "json", path]).matches('[').count(), 7);
}

#[test]
fn bytes_are_those_that_crossed_the_wire() {
    let capture = project_path("tests/data/figures/oversized-request.pcap.gz");
    let path = capture.to_str().unwrap();
    let packets = stdout(&["packets", "-q", "--format", "ndjson", path]);
    let payload = |packet: &str| Json::read(packet.as_bytes()).unwrap().at("tcp").at("length").int().unwrap();
    let sent: i64 = packets.lines().filter(|packet| !packet.contains("retransmitted")).map(payload).sum();

    let total = stats(&capture, &[]).at("total").at("bytes").int().unwrap();
    assert_eq!(total, sent);
    for rows in [["--by", "api"], ["--by", "client"], ["--by", "api,broker"], ["--interval", "10s"]] {
        let table = stats(&capture, &rows);
        assert_eq!(table.elements().iter().filter_map(|row| row.at("bytes").int()).sum::<i64>(), sent, "{rows:?}");
    }
    assert!(stdout(&["stats", "-q", path]).contains("12 messages cut off by a closed connection"));
    let folded = stdout(&["list", "-q", "--fold", path]);
    assert!(folded.contains("declared per message") && !folded.contains("bytes missing"), "{folded}");
}

/// Requests queue up behind those that the slow broker is handling, so their latency is far above their delay.
#[test]
fn latencies_are_those_of_the_exported_responses() {
    let capture = project_path("tests/data/brokers/slow-broker-kafkajs-client.pcap.gz");
    let exported =
        stdout(&["list", "-q", "-f", "api=Produce latency", "--fields", "latency_ms", capture.to_str().unwrap()]);
    let mut latencies: Vec<f64> = exported.lines().map(|latency| latency.parse().unwrap()).collect();
    latencies.sort_by(f64::total_cmp);
    for by in ["api", "api,api_version"] {
        let table = stats(&capture, &["-f", "api=Produce", "--by", by]);
        for (key, percent) in [("p50", 50), ("p95", 95), ("p99", 99), ("max", 100)] {
            let expected = latencies[(latencies.len() * percent).div_ceil(100) - 1];
            let found = number(table.elements()[0].at(&format!("latency_{key}_ms")));
            assert!((found - expected).abs() <= expected / 100.0, "{by}, {key}: {found}, not {expected}");
        }
    }
}

#[test]
fn a_request_without_a_header_is_of_no_client() {
    let mut capture = Capture::new(&[]);
    capture.push(Side::Request, &frame(&[&[0, 18, 0, 0, 0, 0, 0, 1, 0, 1, b'c']]), &[]);
    capture.push(Side::Response, &frame(&[&[0, 0, 0, 1, 0, 0, 0, 0, 0, 0]]), &[]);
    capture.push(Side::Request, &frame(&[&[0, 3, 0, 12, 0, 0]]), &[]);
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, capture.bytes).unwrap();
    let report = stats(file.path(), &[]);
    assert_eq!((report.at("total").at("requests").int(), report.at("clients").elements().len()), (Some(2), 1));
}

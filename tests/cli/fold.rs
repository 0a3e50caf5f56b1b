//! `kafkascope list --fold`.

use std::collections::BTreeSet;
use std::fs;

use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::Capture;
use kafkascope_testing::json::Json;
use kafkascope_testing::{lines, project_path, string};
use tempfile::TempDir;

use crate::{capture, frame, kafkascope, stderr_of_usage_error, stdout};

const IN_FLIGHT: &str = "→ still in flight when the capture ends";

/// The output for a capture, with single spaces between the columns.
fn folded(path: &str, options: &[&str]) -> String {
    let text = stdout(&[&["list", "--fold", path], options].concat());
    text.lines().map(|line| crate::words(line) + "\n").collect()
}

/// The headings and lines below the titles of the columns.
fn table(output: &str) -> Vec<&str> {
    output.lines().skip_while(|line| !line.starts_with("Count ")).skip(1).collect()
}

fn folded_capture(capture: &Capture, options: &[&str]) -> String {
    let folder = TempDir::new().unwrap();
    let file = folder.path().join("made.pcapng");
    fs::write(&file, &capture.bytes).unwrap();
    folded(file.to_str().unwrap(), options)
}

/// The numbers in front of the lines of `list`.
fn numbers(arguments: &[&str]) -> Vec<i64> {
    let output = kafkascope(arguments).output().unwrap();
    std::assert_matches!(output.status.code(), Some(0 | 3), "{arguments:?}: {output:?}");
    let text = String::from_utf8(output.stdout).unwrap();
    let first_words = text.lines().filter_map(|line| line.split([' ', '!']).find(|word| !word.is_empty()));
    first_words.filter_map(|word| word.parse().ok()).collect()
}

fn exchange_lines(path: &str, options: &[&str]) -> Vec<Json> {
    let output = kafkascope(&[&["list", "--fold", "--format", "ndjson", path], options].concat()).output().unwrap();
    lines(&output.stdout).into_iter().filter(|line| line.at("kind").text() == Some("exchange")).collect()
}

/// Checks all counts, and the filters of a number of random lines, or of all lines.
fn assert_exact(path: &str, options: &[&str], trials: Option<usize>) {
    let all = numbers(&[&["list", "--exchanges", path], options].concat());
    let lines = exchange_lines(path, options);
    let sum: i64 = lines.iter().map(|line| line.at("count").int().unwrap()).sum();
    assert_eq!(sum, i64::try_from(all.len()).unwrap(), "{path} {options:?}");
    let mut unclaimed: BTreeSet<i64> = all.into_iter().collect();
    for line in kafkascope_testing::random_trials(&lines, trials.unwrap_or(lines.len())) {
        let filter = line.at("filter").text().unwrap();
        let selected = numbers(&["list", "--exchanges", "-f", filter, path]);
        assert_eq!(i64::try_from(selected.len()).ok(), line.at("count").int(), "{path}: {filter}");
        assert!(selected.contains(&line.at("first_number").int().unwrap()), "{path}: {filter}");
        assert!(selected.iter().all(|number| unclaimed.remove(number)), "{path}: {filter}");
    }
    assert!(trials.is_some() || unclaimed.is_empty(), "{path}: {unclaimed:?}");
}

#[test]
fn counts_add_up_and_filters_select_their_exchanges() {
    let mut captures: Vec<String> = fs::read_dir(project_path("captures"))
        .unwrap()
        .map(|entry| entry.unwrap().path().to_str().unwrap().to_owned())
        .filter(|path| path.contains(".pcap"))
        .collect();
    captures.sort();
    for path in &captures {
        assert_exact(path, &[], Some(2));
    }
}

#[test]
fn filters_are_exact_for_interleaved_lines_and_within_a_selection() {
    // It begins in the middle, and fetches with and without records take turns.
    let path = capture("44-midstream-java");
    assert_exact(&path, &[], None);
    assert_exact(&path, &["-f", "Fetch index>40"], None);
    assert_exact(&path, &["--count", "20"], None);
}

#[test]
fn a_filter_selects_both_requests_and_responses() {
    let path = capture("small-fetch");
    let lines = exchange_lines(&path, &[]);
    let selected = lines.iter().flat_map(|line| numbers(&["list", "-f", line.at("filter").text().unwrap(), &path]));
    let mut selected: Vec<i64> = selected.collect();
    selected.sort_unstable();
    assert_eq!(selected, numbers(&["list", &path]));
}

/// The captures' READMEs say what happened in them.
#[test]
fn causes_are_on_the_first_screen() {
    let cases = [
        (
            "small-fetch",
            "32.0 KiB, last batch incomplete, fetch lag up to 19,984 offsets per partition (16,780 after the last fetch)",
        ),
        ("one-lb", "broker 1 at 10.82.0.50:9092, broker 2 at 10.82.0.50:9092"),
        ("ibp", "the broker closed the connection after 0.6 to 6.1 ms; request version 17"),
        ("ghost-member", "latency up to 41.7 s"),
        ("idle-reaper", "closed by the broker, had been open for 15 to 15.2 s, last exchange completed 15 s earlier"),
        ("listener-swap", "connect to 10.82.0.11:9094, 10.82.0.12:9094 or 10.82.0.13:9094 → refused"),
        ("idle-drop-kafkajs-client", "didn't acknowledge a keep-alive for 10.2 s"),
        ("dns-msk", "The capture has no connection to a broker."),
        ("no-wscale", "accepted, without window scaling"),
        ("dns", "DNS broker-1.shop.example → NXDOMAIN"),
        ("tls12-expired-java-client", "TLS alert from the client"),
        ("44-java-tls13-nokeys", "not decrypted"),
    ];
    for (name, text) in cases {
        let output = folded(&capture(name), &[]);
        assert!(output.lines().take(40).any(|line| line.contains(text)), "{name}: {text}\n{output}");
    }
}

#[test]
fn errors_come_first_and_healthy_replication_is_one_line() {
    let output = folded(&capture("ibp"), &[]);
    let lines = table(&output);
    assert!(lines[0].starts_with("\"broker-1003-fetcher-0\" at 10.82.0.13: missing responses"), "{output}");
    assert_eq!(lines[lines.len() - 3], "replication, 2 clients at 10.82.0.11, 10.82.0.12");
    assert!(lines[lines.len() - 1].ends_with(IN_FLIGHT), "{output}");
}

#[test]
fn contents_of_records_only_appear_as_fields() {
    let path = capture("tour.pcapng");
    assert!(!folded(&path, &[]).contains("key-"));
    let output = folded(&path, &["--fields", "records.key,body.maxWaitMs"]);
    assert!(
        output.contains("records.key=(none), key-0 or 47 other values") && output.contains("body.maxWaitMs=500"),
        "{output}"
    );

    let output = kafkascope(&["list", "--fold", "--fields", "rackId", &capture("small-fetch")]).output().unwrap();
    assert!(String::from_utf8_lossy(&output.stderr).contains("no folded message has a value for rackId"));
}

#[test]
fn connections_explain_missing_responses_and_own_bare_tokens() {
    // The broker closes its side, and the client never does.
    let output = folded(&capture("tour.pcapng"), &["-f", "client_id=librd Metadata"]);
    assert!(output.contains("→ no response: the broker closed the connection after 1.0 ms"), "{output}");

    let output = folded(&capture("39-sarama-sasl-v0-scram"), &[]);
    assert!(output.contains(" SaslToken ") && !output.contains("no client id"), "{output}");
}

#[test]
fn format_needs_fold() {
    let path = capture("small-fetch");
    assert!(stderr_of_usage_error(&["list", "--format", "text", &path]).contains("--fold"));
    assert!(stdout(&["list", "--exchanges", "--format", "ndjson", &path]).starts_with('{'));
}

/// A client that commits offsets for partitions of the topic `t`, with `OffsetCommit` v2.
struct Committer {
    capture: Capture,
    correlation: u32,
    /// The group of commits, and the error code of their responses.
    group: String,
    error: u16,
}

impl Committer {
    fn new() -> Self {
        Self { capture: Capture::new(&[]), correlation: 0, group: "g".to_owned(), error: 0 }
    }

    /// The response follows after `latency` milliseconds.
    fn commit(&mut self, client_id: &[u8], offsets: &[(u32, u64)], latency: u64) {
        self.correlation += 1;
        let correlation = self.correlation.to_be_bytes();
        let topic = [&[0, 0, 0, 1][..], &string(b"t"), &(offsets.len() as u32).to_be_bytes()].concat();
        let mut request =
            [&[0, 8, 0, 2][..], &correlation, &string(client_id), &string(self.group.as_bytes())].concat();
        request.extend([&[0, 0, 0, 1][..], &string(b"m"), &[0xff; 8], &topic].concat());
        let mut response = [&correlation[..], &topic].concat();
        for (partition, offset) in offsets {
            request.extend([&partition.to_be_bytes()[..], &offset.to_be_bytes(), &[0, 0]].concat());
            response.extend([&partition.to_be_bytes()[..], &self.error.to_be_bytes()].concat());
        }
        self.capture.push(Side::Request, &frame(&[&request]), &[]);
        self.capture.wait(latency);
        self.capture.push(Side::Response, &frame(&[&response]), &[]);
    }

    /// Sends Heartbeat v0.
    fn heartbeat(&mut self, client_id: &[u8]) {
        self.correlation += 1;
        let correlation = self.correlation.to_be_bytes();
        let body = [&string(b"g")[..], &[0, 0, 0, 1], &string(b"m")].concat();
        self.capture.push(Side::Request, &frame(&[&[0, 12, 0, 0], &correlation, &string(client_id), &body]), &[]);
        self.capture.push(Side::Response, &frame(&[&correlation, &[0, 0]]), &[]);
    }

    /// Sends Fetch v2 for a partition of `t`.
    fn fetch(&mut self, offset: u64) {
        self.correlation += 1;
        let header = [&[0, 1, 0, 2][..], &self.correlation.to_be_bytes(), &string(b"app")].concat();
        let partition = [&[0; 4][..], &offset.to_be_bytes(), &[0, 16, 0, 0]].concat();
        let (max_wait, min_bytes) = (500_u32.to_be_bytes(), 1_u32.to_be_bytes());
        let body = [&[0xff; 4][..], &max_wait, &min_bytes, &[0, 0, 0, 1], &string(b"t"), &[0, 0, 0, 1], &partition];
        self.capture.push(Side::Request, &frame(&[&header, &body.concat()]), &[]);
    }

    /// Answers the last fetch with a message of 34 bytes in format 1, and further bytes.
    fn deliver(&mut self, offset: u64, high_watermark: u64, tail: &[u8]) {
        let content = [&[1, 0][..], &[0; 8], &[0xff; 8]].concat();
        let message = [&offset.to_be_bytes()[..], &[0, 0, 0, 22], &crc32fast::hash(&content).to_be_bytes(), &content];
        let records = [&message.concat(), tail].concat();
        let partition = [&[0; 6][..], &high_watermark.to_be_bytes(), &(records.len() as u32).to_be_bytes(), &records];
        let body = [&[0; 4][..], &[0, 0, 0, 1], &string(b"t"), &[0, 0, 0, 1], &partition.concat()].concat();
        self.capture.push(Side::Response, &frame(&[&self.correlation.to_be_bytes(), &body]), &[]);
    }

    fn lines(&self) -> Vec<String> {
        let output = folded_capture(&self.capture, &[]);
        table(&output).into_iter().filter(|line| !line.contains(" connect ")).map(str::to_owned).collect()
    }
}

#[test]
fn the_order_of_partitions_splits_nothing_and_one_that_stands_still_is_named() {
    let mut client = Committer::new();
    for step in 0..30 {
        let mut offsets = [(0, 100 + step), (1, 22), (2, 500 + 2 * step)];
        offsets.rotate_left(step as usize % 3);
        client.commit(b"app", &offsets, 0);
        client.capture.wait(1000);
    }
    let line = "30× 0.0–29.0 s 1 s 0.7 ms #1 OffsetCommit group g, t[0-2] at rising offsets \
                (the last 30 commits for t[1] were all 22) → ok";
    assert_eq!(client.lines(), ["\"app\" at 10.0.0.9", line]);
}

#[test]
fn outliers_changes_and_rewinds_get_lines_of_their_own() {
    let mut client = Committer::new();
    for step in 0..60 {
        let offset = if step == 50 { 3 } else { step };
        client.commit(b"app", &[(0, offset)], if step == 10 { 900 } else { 0 });
        client.capture.wait(if step < 40 { 200 } else { 2000 });
    }
    let lines = client.lines();
    let expected = [
        ("\"app\" at 10.0.0.9: goes back to earlier offsets, traffic changes over time, some slow responses", ""),
        ("40× 0.0–8.9 s", "t[0] at offset 0 rising to 40 → ok"),
        ("1× 2.0 s 900 ms", "t[0] at offset 10 → ok; unusually slow"),
        ("18× 10.9–46.9 s", "t[0] at offset 41 rising to 59 → ok"),
        ("1× 28.9 s", "t[0] at offset 3 → ok; back to an earlier offset"),
    ];
    let fits = |(line, (start, end)): (&String, (&str, &str))| line.starts_with(start) && line.ends_with(end);
    assert!(lines.len() == expected.len() && lines.iter().zip(expected).all(fits), "{lines:#?}");
}

#[test]
fn clients_that_are_alike_share_lines_and_a_silent_one_comes_first() {
    let mut clients = Committer::new();
    for step in 0..30 {
        for worker in (0..5).filter(|worker| *worker != 3 || step < 10) {
            clients.commit(format!("worker-{worker}").as_bytes(), &[(worker, step)], 0);
        }
        clients.capture.wait(1000);
    }
    let lines = clients.lines();
    assert_eq!(lines.len(), 4, "{lines:#?}");
    assert_eq!(lines[0], "\"worker-3\" at 10.0.0.9: silent for the last 20.1 s");
    assert_eq!(lines[2], "\"worker-*\", 4 clients at 10.0.0.9");
    assert!(
        lines[3].starts_with("120× 0.0–29.1 s 1 s/client ") && lines[3].ends_with("t[0-2,4] at rising offsets → ok"),
        "{lines:#?}"
    );
}

#[test]
fn a_pause_hides_no_later_change() {
    let mut client = Committer::new();
    for step in 0..100 {
        let latency = if step < 60 { 2 } else { 70 };
        client.commit(b"app", &[(0, step)], latency);
        client.capture.wait(if step == 19 { 10_000 } else { 500 - latency });
    }
    let lines = client.lines();
    let counts: Vec<&str> = lines.iter().skip(1).filter_map(|line| line.split(' ').next()).collect();
    assert_eq!(counts, ["20×", "40×", "40×"], "{lines:#?}");
}

#[test]
fn failed_requests_are_no_pause() {
    let mut client = Committer::new();
    for step in 0..120 {
        client.error = if (40..80).contains(&step) { 16 } else { 0 };
        client.commit(b"app", &[(0, step)], 0);
        client.capture.wait(500);
    }
    let lines = client.lines();
    assert!(lines.len() == 3 && lines[1].starts_with("80× ") && lines[1].ends_with("→ ok"), "{lines:#?}");
}

#[test]
fn a_gap_between_slow_heartbeats_is_no_silence() {
    let mut clients = Committer::new();
    for step in 0..50 {
        clients.commit(b"app", &[(0, step)], 0);
    }
    for second in 0..79 {
        if second % 10 == 0 {
            clients.heartbeat(b"app");
        }
        clients.heartbeat(b"other");
        clients.capture.wait(1000);
    }
    let lines = clients.lines();
    assert!(lines.contains(&"\"app\" at 10.0.0.9".to_owned()), "{lines:#?}");
}

#[test]
fn clients_that_stop_different_apis_stay_apart() {
    let mut clients = Committer::new();
    // Whoever opens the connection differs from the others.
    clients.heartbeat(b"first");
    for step in 0..40 {
        for (name, keeps_committing) in [(b"w-1", true), (b"w-2", false)] {
            if step < 25 || keeps_committing {
                clients.commit(name, &[(0, step)], 0);
            }
            if step < 25 || !keeps_committing {
                clients.heartbeat(name);
            }
        }
        clients.capture.wait(1000);
    }
    let text = clients.lines().join("\n");
    assert!(text.contains("\"w-1\" at 10.0.0.9: no Heartbeat for the last 15"), "{text}");
    assert!(text.contains("\"w-2\" at 10.0.0.9: no OffsetCommit for the last 15"), "{text}");
}

/// The open request is Fetch v2.
#[test]
fn an_open_fetch_is_overdue_only_after_its_own_maximum_wait() {
    for (max_wait, is_overdue) in [(30_000_u32, false), (500, true)] {
        let mut clients = Committer::new();
        let partition = [&[0, 0, 0, 1][..], &[0; 12], &[0, 16, 0, 0]].concat();
        let body = [&[0xff; 4][..], &max_wait.to_be_bytes(), &[0, 0, 0, 1, 0, 0, 0, 1], &string(b"t"), &partition];
        let fetch = frame(&[&[0, 1, 0, 2, 0, 0, 0, 9], &string(b"app"), &body.concat()]);
        clients.capture.push(Side::Request, &fetch, &[]);
        // A packet without data shows for how long the capture went on.
        clients.capture.wait(20_000);
        clients.capture.push(Side::Response, &[], &[]);
        let text = clients.lines().join("\n");
        assert_eq!(text.contains("still no response after 20 s"), is_overdue, "{text}");
    }
}

#[test]
fn long_values_that_start_alike_are_told_apart() {
    let mut client = Committer::new();
    for step in 0..10 {
        client.group = format!("{}-{}", "x".repeat(70), step % 5);
        client.commit(b"app", &[(0, step)], 0);
    }
    let output = folded_capture(&client.capture, &["--fields", "body.groupId"]);
    let (_, values) = output.split_once("body.groupId=").unwrap();
    assert!(values.matches("x…#").count() == 2 && values.contains(" or 3 other values"), "{output}");
}

#[test]
fn shared_line_names_the_partition_of_a_stuck_client() {
    let mut clients = Committer::new();
    for step in 0..30 {
        for worker in 0..3 {
            clients.commit(format!("worker-{worker}").as_bytes(), &[(worker, if worker == 1 { 22 } else { step })], 0);
        }
        clients.capture.wait(1000);
    }
    let lines = clients.lines();
    assert!(lines[1].ends_with("(the last 30 commits of one client for t[1] were all 22) → ok"), "{lines:#?}");
}

/// The messages are Metadata v0 and `OffsetFetch` v1.
#[test]
fn topics_keep_their_partitions_and_brokers_their_addresses() {
    let array = |elements: &[Vec<u8>]| [&(elements.len() as u32).to_be_bytes()[..], &elements.concat()].concat();
    let broker = |id: u32, host: &[u8], port: u32| [&id.to_be_bytes()[..], &string(host), &port.to_be_bytes()].concat();
    let topic = |name: &[u8], partitions: &[u32]| {
        let numbers: Vec<Vec<u8>> = partitions.iter().map(|number| number.to_be_bytes().to_vec()).collect();
        [string(name), array(&numbers)].concat()
    };
    let mut capture = Capture::new(&[]);
    capture.push(Side::Request, &frame(&[&[0, 3, 0, 0, 0, 0, 0, 1], &string(b"app"), &array(&[])]), &[]);
    let brokers = array(&[broker(1, b"c", 9092), broker(2, b"a", 9094), broker(3, b"b", 9093)]);
    capture.push(Side::Response, &frame(&[&[0, 0, 0, 1], &brokers, &array(&[])]), &[]);
    let topics = array(&[topic(b"items", &[0, 1]), topic(b"orders", &[0, 1, 2])]);
    capture.push(Side::Request, &frame(&[&[0, 9, 0, 1, 0, 0, 0, 2], &string(b"app"), &string(b"g"), &topics]), &[]);
    let output = folded_capture(&capture, &[]);
    assert!(output.contains("broker 1 at c:9092, broker 2 at a:9094 and broker 3 at b:9093"), "{output}");
    assert!(output.contains("items[0,1] and orders[0-2]"), "{output}");
}

#[test]
fn odd_client_ids_stay_text_and_have_exact_filters() {
    let mut clients = Committer::new();
    for id in [&b"a*"[..], b"ab", b"\"q\" \\", b"", "\u{202e}x".as_bytes(), b"\x1b[31m", b"\xff"] {
        clients.commit(id, &[(0, 1)], 0);
    }
    assert!(!clients.lines().concat().contains(['\x1b', '\u{202e}']));
    let folder = TempDir::new().unwrap();
    let file = folder.path().join("ids.pcapng");
    fs::write(&file, &clients.capture.bytes).unwrap();
    assert_exact(file.to_str().unwrap(), &[], None);
}

#[test]
fn clients_beyond_the_limit_are_merged_and_counted() {
    let mut clients = Committer::new();
    for number in 0..10_020 {
        clients.commit(format!("c-{number}").as_bytes(), &[], 0);
    }
    let folder = TempDir::new().unwrap();
    let file = folder.path().join("many.pcapng");
    fs::write(&file, &clients.capture.bytes).unwrap();
    let output = kafkascope(&["list", "--fold", file.to_str().unwrap()]).output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    // The first client differs from the others, because it has opened the connection.
    assert!(text.contains("\"c-*\", 9,999 clients at") && text.contains("all other clients\n"), "{text}");
    assert!(text.contains(" 9,999× ") && text.contains(" 20× "), "{text}");
    assert!(String::from_utf8_lossy(&output.stderr).contains("too many clients to track"));
}

#[test]
fn a_fetch_in_flight_is_not_counted_with_results() {
    let mut client = Committer::new();
    for offset in 0..10 {
        client.fetch(offset);
        client.deliver(offset, 25, &[]);
    }
    client.fetch(10);
    let lines = client.lines();
    // The consumer is at 1 after its first fetch, and at 10 after the last one.
    let answered =
        "offset 0 rising to 9 → 1 record, 34 B, fetch lag up to 24 offsets per partition (15 after the last fetch)";
    assert!(lines[1].starts_with("10× ") && lines[1].ends_with(answered), "{lines:#?}");
    assert!(lines[2].starts_with("1× ") && lines[2].ends_with(&format!("offset 10 {IN_FLIGHT}")), "{lines:#?}");
}

#[test]
fn padding_is_no_incomplete_batch() {
    for (next_offset, is_incomplete) in [(-1_i64, false), (1, true)] {
        let mut client = Committer::new();
        client.fetch(0);
        client.deliver(0, 1, &[&next_offset.to_be_bytes()[..], &[0, 0, 0, 61], &[0; 22]].concat());
        let lines = client.lines();
        assert!(lines[1].contains("1 record, 68 B") && lines[1].ends_with("no fetch lag"), "{lines:#?}");
        assert_eq!(lines[1].contains("last batch incomplete"), is_incomplete, "{lines:#?}");
    }
}

#[test]
fn the_broker_has_not_waited_for_the_records_of_a_malformed_response() {
    let mut client = Committer::new();
    client.fetch(0);
    client.capture.wait(300);
    // The records are longer than the response.
    let partition = [&[0; 6][..], &1_u64.to_be_bytes(), &[0, 0, 0, 99], &[0; 34]].concat();
    let body = [&[0; 4][..], &[0, 0, 0, 1], &string(b"t"), &[0, 0, 0, 1], &partition].concat();
    client.capture.push(Side::Response, &frame(&[&[0, 0, 0, 1], &body]), &[]);
    let lines = client.lines();
    assert!(lines[0].ends_with("malformed messages") && !lines[1].contains("waited"), "{lines:#?}");
}

#[test]
fn the_higher_of_two_latencies_is_named() {
    let mut client = Committer::new();
    client.commit(b"app", &[(0, 1)], 10);
    client.commit(b"app", &[(0, 2)], 150);
    let lines = client.lines();
    assert!(lines[1].starts_with("2× ") && lines[1].contains("latency up to 15"), "{lines:#?}");
}

#[test]
fn a_request_that_is_queued_behind_a_slow_one_is_slow_too() {
    let mut client = Committer::new();
    for _ in 0..20 {
        client.heartbeat(b"app");
    }
    let body = [&string(b"app")[..], &string(b"g"), &[0, 0, 0, 1], &string(b"m")].concat();
    for correlation in [21, 22] {
        client.capture.push(Side::Request, &frame(&[&[0, 12, 0, 0, 0, 0, 0, correlation], &body]), &[]);
    }
    client.capture.wait(2000);
    for correlation in [21, 22] {
        client.capture.push(Side::Response, &frame(&[&[0, 0, 0, correlation], &[0, 0]]), &[]);
    }
    let lines = client.lines();
    assert!(lines[1].starts_with("20× ") && lines[1].ends_with("→ ok"), "{lines:#?}");
    assert!(lines[2].starts_with("2× ") && lines[2].contains("unusually slow"), "{lines:#?}");
}

#[test]
fn a_fault_names_its_field_and_is_no_error_response() {
    let mut client = Committer::new();
    // This Heartbeat ends after its generation.
    let body = [&string(b"app")[..], &string(b"g"), &[0, 0, 0, 1]].concat();
    client.capture.push(Side::Request, &frame(&[&[0, 12, 0, 0, 0, 0, 0, 1], &body]), &[]);
    client.capture.push(Side::Response, &frame(&[&[0, 0, 0, 1], &[0, 0]]), &[]);
    let lines = client.lines();
    assert_eq!(lines[0], "\"app\" at 10.0.0.9: malformed messages");
    assert!(lines[1].ends_with("malformed field memberId → ok"), "{lines:#?}");
}

/// The capture's README names its hosts.
#[test]
fn the_first_line_has_the_hosts_and_the_only_address_of_a_broker() {
    let output = folded(&capture("small-fetch"), &[]);
    let first = "All Kafka traffic is between 10.81.25.2 and 10.81.1.11. \
                 Broker addresses in use: 10.81.1.11:9092 (broker 1).\n";
    assert!(output.starts_with(first) && output.matches(":9092").count() == 1, "{output}");
}

#[test]
fn an_arrow_only_precedes_the_response() {
    for name in ["tour.pcapng", "44-java-failover", "many-topics", "44-java-tls13-nokeys"] {
        for line in table(&folded(&capture(name), &[])) {
            assert!(line.matches('→').count() <= 1 && !line.contains('|'), "{name}: {line}");
        }
    }
}

#[test]
fn a_capture_of_one_direction_shows_no_mute_client() {
    let output = folded(&capture("responses-only"), &[]);
    assert!(output.contains("→ accepted\n") && !output.contains("sends nothing"), "{output}");
}

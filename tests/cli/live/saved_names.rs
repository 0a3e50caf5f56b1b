//! A recording knows the names of topics that were given while it was made. These tests need no privileges.

use std::fs;
use std::path::Path;
use std::process::Command;

use kafkascope_live::Recorder;
use kafkascope_os::files::Readers;
use kafkascope_protocol::dissect::uuid_of;
use kafkascope_testing::{project_path, read};
use serde_json::{Value, json};

use super::installed;
use super::start::Host;
use crate::tui::Terminal;
use crate::{kafkascope, piped, stderr, stderr_of_usage_error, stdout};

const ORDERS: &str = "eVWXgplBQ_iI3BpGLp2BJg";
const UNUSED: &str = "mQIEEe6TRfSpM088Kh6Y4Q";
const REQUESTS: usize = 100;

/// A pcapng file in which a client writes to a topic that no message names.
fn traffic() -> Vec<u8> {
    let topics = json!([{ "topicId": ORDERS, "partitionData": [{ "records": [{ "records": [{}] }] }] }]);
    let request = |number: usize| {
        let header = json!({ "correlationId": number, "clientId": "shop" });
        let body = json!({ "timeoutMs": 30_000, "topicData": topics });
        json!({ "api": "Produce", "apiVersion": 13, "type": "request", "header": header, "body": body }).to_string()
    };
    piped(&["encode", "--format", "pcapng"], (0..REQUESTS).map(request).collect::<Vec<_>>().join("\n"))
}

/// A host whose capturing program delivers this capture, with the listing `topics.txt`.
fn host(capture: &[u8]) -> Host {
    let host = Host::with("tcpdump", &["cat traffic"]);
    fs::write(host.path("traffic"), capture).unwrap();
    let listing = format!("Topic: orders TopicId: {ORDERS}\nTopic: unused TopicId: {UNUSED}\n");
    fs::write(host.path("topics.txt"), listing).unwrap();
    host
}

fn text(path: &Path) -> &str {
    path.to_str().unwrap()
}

/// The number of messages about `orders`.
fn named(arguments: &[&str]) -> usize {
    stdout(&[&["list", "--fields", "topic"], arguments].concat()).matches("orders").count()
}

/// Records the traffic, and gives the names after this share of it.
fn record_with_late_names(path: &Path, percent: usize) {
    let traffic = traffic();
    let (before, after) = traffic.split_at(traffic.len() * percent / 100);
    let mut recorder = Recorder::create(Readers::Owner, path, None, false).unwrap();
    recorder.take(before).unwrap();
    let pair = |id: &str, name: &str| (uuid_of(id.as_bytes()).unwrap(), name.into());
    recorder.topic_saver().save(&vec![pair(ORDERS, "orders"), pair(UNUSED, "unused")]);
    recorder.take(after).unwrap();
}

#[test]
fn a_file_has_the_names_of_the_option_and_of_the_settings() {
    for source in ["--topics topics.txt", "--config settings.toml"] {
        let host = host(&traffic());
        fs::write(host.path("settings.toml"), "[topics]\npaths = [\"topics.txt\"]\n").unwrap();
        let notes = host.finish(host.start(&format!("any -w saved.pcapng {source}")), Some(0));
        assert!(!notes.contains("names of topics"), "{notes}");
        let saved = host.path("saved.pcapng");
        assert_eq!(named(&[text(&saved)]), REQUESTS, "{source}");

        // Its comments are those of a slice, but it can't be made again.
        let error = stderr_of_usage_error(&["slice", "--tour", "-o", text(&saved)]);
        assert!(error.contains("is a capture"), "{error}");
    }
}

#[test]
fn each_file_of_a_ring_has_the_names() {
    let host = host(&traffic());
    let more = (0..500).map(|number| format!("Topic: topic-{number} TopicId: {number:021}A\n"));
    fs::write(host.path("more.txt"), more.collect::<Vec<_>>().concat()).unwrap();
    let arguments = "any -w ring.pcapng --ring-size 10K --topics topics.txt --topics more.txt";
    let notes = host.finish(host.start(arguments), Some(0));
    assert_eq!(notes.matches("in each file of the ring, in addition to --ring-size").count(), 1, "{notes}");
    let files = (1..).map(|number| host.path(&format!("ring_{number:05}.pcapng"))).take_while(|file| file.exists());
    let counts: Vec<usize> = files.map(|file| named(&[text(&file)])).collect();
    assert!((2..5).contains(&counts.len()), "{counts:?}");
    assert_eq!(counts.iter().sum::<usize>(), REQUESTS);
}

#[test]
fn a_recording_through_tcpdump_has_names_and_drops() {
    let original = project_path("captures/topic-ids.pcap.gz");
    let host = Host::with("tcpdump", &["cat traffic", "echo 7 packets dropped by kernel >&2"]);
    fs::write(host.path("traffic"), read(&original)).unwrap();
    let topics = stdout(&["list", "-q", "-f", "Produce", "--fields", "topic", text(&original)]);
    let id = topics.split([',', '\n']).find(|topic| uuid_of(topic.as_bytes()).is_some()).unwrap();
    fs::write(host.path("topics.txt"), format!("Topic: given TopicId: {id}\n")).unwrap();
    host.finish(host.start("eth7 -w saved.pcap --topics topics.txt"), Some(0));
    let saved = host.path("saved.pcap");
    assert_eq!(
        stdout(&["list", "-q", "-f", "Produce", "--fields", "topic", text(&saved)]),
        topics.replace(id, "given")
    );
    assert_eq!(stdout(&["packets", "-q", text(&saved)]), stdout(&["packets", "-q", text(&original)]));
    assert!(stderr(&["list", text(&saved)]).contains("7 packets dropped during capture"));
}

#[test]
fn all_readers_find_appended_names() {
    for percent in [50, 100] {
        let folder = tempfile::tempdir().unwrap();
        let [saved, unnamed, slice] = ["saved", "unnamed", "slice"].map(|name| folder.path().join(name));
        record_with_late_names(&saved, percent);
        fs::write(&unnamed, traffic()).unwrap();

        assert_eq!(named(&[text(&saved)]), REQUESTS);
        assert_eq!(named(&["-j1", "-f", "topic=orders", text(&saved)]), REQUESTS);
        assert_eq!(named(&["--topics", text(&saved), text(&unnamed)]), REQUESTS);
        assert!(!stderr(&["list", text(&saved)]).contains("only known by id"));

        let rows = piped(&["stats", "--by", "topic", "--format", "json", "-"], read(&saved));
        let rows: Value = serde_json::from_slice(&rows).unwrap();
        assert_eq!(rows[0]["topic"], "orders", "after {percent} %");
        assert_eq!(rows[0]["records_produced"], REQUESTS);

        let first = kafkascope::Capture::open(&saved).unwrap().next().unwrap().unwrap();
        assert_eq!(first.decoded.to_json()["body"]["topicData"][0]["_topicId"], "orders");

        for packets in [&[][..], &["--packets"]] {
            let arguments = [&["slice", text(&saved), "-o", text(&slice)], packets].concat();
            let notes = stderr(&arguments);
            assert!(!notes.contains("host names"), "{notes}");
            assert_eq!(named(&[text(&slice)]), REQUESTS);
            assert!(!String::from_utf8_lossy(&read(&slice)).contains("unused"));
        }
    }
}

#[test]
fn a_pipe_has_the_names_of_each_file_in_it() {
    let folder = tempfile::tempdir().unwrap();
    let saved = folder.path().join("saved");
    record_with_late_names(&saved, 0);
    let empty = kafkascope_testing::capture::pcapng(&[], &[]);
    let output = kafkascope(&["list", "--fields", "topic", "-"]).write_stdin([empty, read(&saved)].concat()).output();
    assert_eq!(String::from_utf8(output.unwrap().stdout).unwrap().matches("orders").count(), REQUESTS);
}

#[test]
fn the_terminal_ui_finds_names_after_the_last_packet() {
    let folder = tempfile::tempdir().unwrap();
    let saved = folder.path().join("saved");
    record_with_late_names(&saved, 100);
    let Some(terminal) = Terminal::start("appended", (120, 30), &format!("kafkascope '{}'", text(&saved))) else {
        return;
    };
    terminal.expect(&["orders[0]"]);
    terminal.quit();
}

#[test]
fn other_programs_read_the_same_packets() {
    let folder = tempfile::tempdir().unwrap();
    let unnamed = folder.path().join("unnamed");
    fs::write(&unnamed, traffic()).unwrap();
    let Some(tcpdump) = installed("tcpdump") else { return kafkascope_testing::skip("tcpdump is not installed") };
    let packets = |path: &Path| {
        let output = Command::new(&tcpdump).args(["-n", "-r", "-"]).stdin(fs::File::open(path).unwrap()).output();
        let output = output.unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        output.stdout
    };
    for percent in [0, 50, 100] {
        let saved = folder.path().join(format!("saved-{percent}"));
        record_with_late_names(&saved, percent);
        assert!(packets(&saved) == packets(&unnamed), "after {percent} %");
    }
}

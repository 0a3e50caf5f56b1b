//! `--debug` logs each guess with its reason, and changes nothing else.

use std::fs;
use std::process::{Command, Output, Stdio};

use kafkascope_testing::twins::{self, SECRETS, requests};
use tempfile::NamedTempFile;

const PLAIN: &str = "captures/44-aiokafka-acks0.pcap";
const TLS_1_3: &str = "captures/44-kafkajs-tls13-chacha";
const TLS_1_2: &str = "captures/44-kafkapython-tls12-cbc";
/// A Metadata request of version 0 for the topic `hidden`.
const PASTED: &str = "00000017 0003 0000 00000001 0001 61 00000001 0006 68696464656e";

fn run(arguments: &[&str]) -> Output {
    crate::kafkascope(arguments).env_remove("SSLKEYLOGFILE").output().unwrap()
}

/// The lines that `--debug` adds to a command. It must change nothing else.
fn decisions(arguments: &[&str]) -> Vec<String> {
    let plain = run(arguments);
    let logged = run(&[arguments, &["--debug"]].concat());
    assert!(plain.stdout == logged.stdout && plain.status == logged.status, "{arguments:?}");
    let stderr = String::from_utf8(logged.stderr).unwrap();
    let (added, others): (Vec<_>, Vec<_>) = stderr.lines().partition(|line| line.starts_with("kafkascope: debug: "));
    assert_eq!(others, str::from_utf8(&plain.stderr).unwrap().lines().collect::<Vec<_>>());
    added.into_iter().map(str::to_owned).collect()
}

#[track_caller]
fn assert_has(lines: &[String], text: &str) {
    assert!(lines.iter().any(|line| line.contains(text)), "{text}: {lines:#?}");
}

fn file_with(bytes: &[u8]) -> NamedTempFile {
    let file = NamedTempFile::new().unwrap();
    fs::write(&file, bytes).unwrap();
    file
}

/// A pcap file with one TCP segment from 10.0.0.1:40000 to 10.0.0.2 for each payload, and no handshake.
fn capture_to(port: u16, payloads: &[&[u8]]) -> NamedTempFile {
    const RAW_IP: u32 = 101;
    let mut bytes = [0xa1b2_c3d4, 0x0004_0002, 0, 0, 65_535, RAW_IP].map(u32::to_le_bytes).concat();
    let mut sequence = 1000_u32;
    for payload in payloads {
        let length = 40 + payload.len() as u16;
        bytes.extend([1_700_000_000, sequence, length.into(), length.into()].map(u32::to_le_bytes).concat());
        bytes.extend(
            [&[0x45, 0], &length.to_be_bytes()[..], &[0, 0, 0, 0, 64, 6, 0, 0, 10, 0, 0, 1, 10, 0, 0, 2]].concat(),
        );
        bytes.extend([40_000, port].map(u16::to_be_bytes).concat());
        bytes.extend([sequence, 1, 0x5018_ffff, 0].map(u32::to_be_bytes).concat());
        bytes.extend(*payload);
        sequence += payload.len() as u32;
    }
    file_with(&bytes)
}

fn name(file: &NamedTempFile) -> &str {
    file.path().to_str().unwrap()
}

fn metadata_request() -> Vec<u8> {
    crate::frame(&[b"\0\x03\0\0\0\0\0\x01\0\x06client", b"\0\0\0\x01\0\x06hidden"])
}

#[test]
fn says_why_a_connection_is_kafka_or_not() {
    let lines = decisions(&["list", "-q", name(&capture_to(7000, &[&metadata_request()]))]);
    assert_has(&lines, ": read as pcap, because of the magic number");
    assert_has(
        &lines,
        "packet 1, connection 1 (10.0.0.1:40000 <-> 10.0.0.2:7000): Kafka with the broker 10.0.0.2:7000, because a \
         segment starts with bytes that decode as a request",
    );
    assert!(!lines.concat().contains("hidden"), "{lines:#?}");

    let http = capture_to(7000, &[b"GET /hidden HTTP/1.1\r\nHost: hidden\r\n\r\n"]);
    let lines = decisions(&["list", name(&http)]);
    assert_has(&lines, "not Kafka, because no request or response was recognized before it ended; it starts like HTTP");
    assert!(!lines.concat().contains("hidden"), "{lines:#?}");
    assert_has(&decisions(&["list", "--decode-as", "7000=none", name(&http)]), "ignored, because --decode-as says");
}

#[test]
fn says_where_a_stream_was_resumed() {
    let end_of_earlier_message = b"end of a message";
    let capture = capture_to(9092, &[end_of_earlier_message, &metadata_request()]);
    assert_has(
        &decisions(&["list", name(&capture)]),
        "packet 2, connection 1 (10.0.0.1:40000 <-> 10.0.0.2:9092): at byte 16 of the requests, decoding resumes, \
         because a request with a client id decodes there",
    );
}

#[test]
fn says_where_a_damaged_file_was_resumed() {
    let request = metadata_request();
    let mut bytes = fs::read(capture_to(9092, &[&request, &request, &request])).unwrap();
    let second_record = 24 + 16 + 40 + request.len();
    bytes.splice(second_record..second_record, [0xff; 20]);
    let expected = format!("resumed at byte {} with packet 2, because a plausible record starts", second_record + 20);
    assert_has(&decisions(&["list", name(&file_with(&bytes))]), &expected);
}

#[test]
fn says_which_secret_fitted_without_showing_it() {
    for (name, secret) in [(TLS_1_3, "SERVER_TRAFFIC_SECRET_0 for TLS 1.3"), (TLS_1_2, "(CLIENT_RANDOM) for TLS 1.2")] {
        let key_log = format!("{name}.keylog");
        let lines = decisions(&["list", "--keylog", &key_log, &format!("{name}.pcap")]);
        assert_has(&lines, "TLS, because its first bytes are the header of a TLS record");
        assert_has(&lines, secret);
        assert_has(&lines, "decrypted, because a record authenticates with these secrets");
        let log = lines.concat().to_lowercase();
        let keys = fs::read_to_string(key_log).unwrap().to_lowercase();
        assert!(keys.split_whitespace().filter(|word| word.len() >= 64).all(|hex| !log.contains(&hex[..16])));
    }
}

#[test]
fn says_why_no_secret_fitted() {
    let capture = format!("{TLS_1_3}.pcap");
    assert_has(&decisions(&["list", &capture]), "not decrypted, because there is no key log");
    let lines = decisions(&["list", "--keylog", &format!("{TLS_1_2}.keylog"), &capture]);
    assert_has(&lines, "because no secrets are logged for the random of its ClientHello");
}

#[test]
fn says_how_a_paste_was_read() {
    let lines = decisions(&["explain", PASTED]);
    assert_has(&lines, "the input is read as hex (27 bytes), because it has hex digits");
    assert_has(&lines, "identified as MetadataRequest v0, because its header names that API, and it fits every byte");
    assert!(!lines.concat().contains("hidden") && !lines.concat().contains("6869"), "{lines:#?}");
}

#[test]
fn says_why_the_rest_of_a_paste_is_not_decoded() {
    let lines = decisions(&["explain", "0000000a001200000000000100000000000a00120000000000020000000000200012"]);
    assert_has(&lines, "not decoded, because the last frame is truncated");
}

/// Topics by id make `list` read ahead, HTML reads the capture again, and `slice` checks its result.
#[test]
fn further_passes_repeat_no_decision() {
    const CAPTURE: &str = "tests/data/topics/unknown-topic.pcap";
    let once = decisions(&["list", CAPTURE]);
    assert_has(&once, "Kafka with the broker");
    assert!(once.iter().enumerate().all(|(at, line)| !once[..at].contains(line)), "{once:#?}");
    let folder = tempfile::tempdir().unwrap();
    let slice = folder.path().join("slice.pcapng");
    for command in [&["check", "--format", "html"][..], &["slice", "--redact", "all", "-o", slice.to_str().unwrap()]] {
        let stderr = run(&[&["-q", "--debug"], command, &[CAPTURE]].concat()).stderr;
        let lines = str::from_utf8(&stderr).unwrap().lines().filter(|line| line.contains(": debug: "));
        assert_eq!(lines.collect::<Vec<_>>(), once, "{command:?}");
    }
}

#[test]
fn shows_no_secret_even_if_the_results_do() {
    let requests: Vec<_> = requests::mistakes(0).into_iter().step_by(10).collect();
    let [capture, _] = twins::captures(&requests, &[]);
    let output = run(&["export", "-q", "--debug", "--show-secrets", name(&file_with(&capture))]);
    let [results, log] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    assert!(results.contains(SECRETS[0]) && log.contains("Kafka with the broker"));
    assert!(!log.contains(SECRETS[0]));
}

#[test]
fn closed_standard_error_changes_nothing() {
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    let mut command = Command::new(env!("CARGO_BIN_EXE_kafkascope"));
    let output = command.args(["--debug", "list", PLAIN]).stdin(Stdio::null()).stderr(writer).output().unwrap();
    assert!(output.status.success() && output.stdout == run(&["list", PLAIN]).stdout);
}

#[cfg(unix)]
#[test]
fn terminal_ui_needs_standard_error_elsewhere() {
    use std::io::{BufRead, BufReader};

    let first_line = |is_redirected: bool| {
        let terminal = nix::pty::openpty(None, None).unwrap();
        let [ours, theirs] = [terminal.master, terminal.slave].map(fs::File::from);
        let stderr = if is_redirected { Stdio::piped() } else { theirs.try_clone().unwrap().into() };
        let mut command = Command::new(env!("CARGO_BIN_EXE_kafkascope"));
        // The missing file ends the command right after the check.
        command.args(["open", "--debug", "missing.pcap"]).env("TERM", "xterm").stdout(theirs).stderr(stderr);
        let output = command.output().unwrap();
        assert!(!output.status.success());
        if is_redirected {
            return String::from_utf8(output.stderr).unwrap();
        }
        BufReader::new(ours).lines().next().unwrap().unwrap()
    };
    assert!(first_line(false).contains("--debug would write over the terminal UI; send it to a file with 2>FILE"));
    assert!(first_line(true).contains("cannot open missing.pcap"));
}

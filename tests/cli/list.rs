//! `kafkascope list`, and commands without a subcommand.

#[cfg(unix)]
use std::collections::BTreeSet;
use std::fs;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Output, Stdio};

use kafkascope_formats::list::{ListOptions, ListWriter};
use kafkascope_protocol::protocol::{Catalog, Side};
use kafkascope_testing::capture::Capture;
use kafkascope_testing::encapsulation::block;
use kafkascope_traffic::capture::CaptureReader;
use kafkascope_traffic::conversation::{Message, MessageReader, MessageSink, Options};
use tempfile::TempDir;
use unicode_width::UnicodeWidthStr;

use crate::frame;

const CLIENT: Side = Side::Request;
const BROKER: Side = Side::Response;

fn write_file(folder: &TempDir, name: &str, bytes: &[u8]) -> String {
    let path = folder.path().join(name);
    fs::write(&path, bytes).unwrap();
    path.into_os_string().into_string().unwrap()
}

fn request(key: u8, version: u8, correlation: u32, body: &[u8]) -> Vec<u8> {
    frame(&[&[0, key, 0, version], &correlation.to_be_bytes(), &[0, 3], b"cli", body])
}

fn response(correlation: u32, body: &[u8]) -> Vec<u8> {
    frame(&[&correlation.to_be_bytes(), body])
}

/// The body of a Metadata v0 request.
fn metadata_request(topic: &[u8]) -> Vec<u8> {
    [&[0, 0, 0, 1, 0, topic.len() as u8], topic].concat()
}

fn metadata_response(topic: &[u8]) -> Vec<u8> {
    let broker = [&[0, 0, 0, 1, 0, 0, 0, 1, 0, 1], b"h".as_slice(), &[0, 0, 0x23, 0x84]].concat();
    let topics = [&[0, 0, 0, 1, 0, 0, 0, topic.len() as u8], topic, &[0, 0, 0, 1]].concat();
    let partition = [0, 0, 0, 0, 0, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0];
    [broker.as_slice(), &topics, &partition].concat()
}

/// A Produce v0 request with one message of format 0: offset, size, checksum, magic, attributes, null key, value.
const PRODUCE: &[u8] = b"\0\x01\0\0\0\x64\0\0\0\x01\0\x06orders\0\0\0\x01\0\0\0\x01\0\0\0\x1b\
    \0\0\0\0\0\0\0\0\0\0\0\x0f\xd2\x0c\xbf\xf5\0\0\xff\xff\xff\xff\0\0\0\x01v";
const NOT_LEADER: &[u8] = b"\0\0\0\x01\0\x06orders\0\0\0\x01\0\0\0\x01\0\x06\xff\xff\xff\xff\xff\xff\xff\xff";

fn sample() -> Capture {
    let mut capture = Capture::new(&[]);
    capture.push(CLIENT, &request(3, 0, 7, &metadata_request(b"orders")), &[]);
    capture.push(BROKER, &response(7, &metadata_response(b"orders")), &[]);
    capture.push(CLIENT, &request(0, 0, 8, PRODUCE), &[b"produce to the wrong broker"]);
    capture.push(BROKER, &response(8, NOT_LEADER), &[]);
    capture
}

const SAMPLE: &str = "\
\x20 No.        Time Client                      Broker        API          Ver Corr  Size  Latency  Summary
    1    0.001400 cli        10.0.0.9:51522 → 10.0.0.1:9092 Metadata      v0    7    29           topics: orders
    2    0.002100 cli        10.0.0.9:51522 ← 10.0.0.1:9092 Metadata      v0    7    59   0.7 ms  \
     1 broker, orders (1 partition)
-- produce to the wrong broker --
    3    0.002800 cli        10.0.0.9:51522 → 10.0.0.1:9092 Produce       v0    8    74           \
     orders[1]: 1 record, 27 B, acks leader
    4    0.003500 cli        10.0.0.9:51522 ← 10.0.0.1:9092 Produce       v0    8    38   0.7 ms  \
     orders[1]: NOT_LEADER_OR_FOLLOWER
";

fn kafkascope() -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_kafkascope"));
    command.env_remove("NO_COLOR").env("COLUMNS", "60");
    command
}

fn run(arguments: &[&str]) -> Output {
    kafkascope().args(arguments).output().unwrap()
}

fn stdout(output: &Output) -> String {
    String::from_utf8(output.stdout.clone()).unwrap()
}

fn stderr(output: &Output) -> String {
    String::from_utf8(output.stderr.clone()).unwrap()
}

#[test]
fn prints_one_line_per_message() {
    let folder = TempDir::new().unwrap();
    let path = write_file(&folder, "sample.pcapng", &sample().bytes);
    let output = run(&["list", &path]);
    assert_eq!((stdout(&output).as_str(), stderr(&output).as_str()), (SAMPLE, ""));
    assert_eq!(output.status.code(), Some(0));
}

#[test]
fn list_is_the_default_command() {
    let folder = TempDir::new().unwrap();
    let path = write_file(&folder, "sample.pcapng", &sample().bytes);
    let joined = format!("-r{path}");
    for arguments in [
        &[path.as_str()] as &[_],
        &["--port", "9092", &path],
        &["--port=9092", &path],
        &["-q", "--color", "never", &path],
        &["-r", &path],
        &[&joined],
        &["list", "-r", &path],
        &["--port", "9092", "list", &path],
        &["--", &path],
    ] {
        assert_eq!(stdout(&run(arguments)), SAMPLE);
    }
    let first_two = stdout(&run(&["-c", "2", &path]));
    assert_eq!(first_two, SAMPLE.split_inclusive('\n').take(3).collect::<String>());
    assert_eq!(stdout(&run(&["-c1", &path])).lines().count(), 2);
    let show = stdout(&run(&["--color", "never", "show", "-r", &path]));
    assert!(show.starts_with("#1 "), "{show}");
}

#[test]
fn decode_as_selects_the_protocol() {
    let folder = TempDir::new().unwrap();
    let path = write_file(&folder, "sample.pcapng", &sample().bytes);
    let of_client = |text: &str| text.matches("10.0.0.9:51522").count();
    let lines = |arguments: &[&str]| of_client(&stdout(&run(&[&["list"], arguments, &[path.as_str()]].concat())));
    let all = of_client(SAMPLE);
    assert_eq!(lines(&["--decode-as", "9092=kafka"]), all);
    assert_eq!(lines(&["--decode-as", "9092=none"]), 0);
    assert_eq!(lines(&["--decode-as", "127.0.0.1:9092=none"]), all);
    assert_eq!(lines(&["--port", "9092", "--decode-as", "9092=none", "--decode-as", "9092=kafka"]), all);
    for wrong in ["9092", "9092=http", "92000=kafka", "broker:9092=kafka", "::1=kafka"] {
        let output = run(&["list", "--decode-as", wrong, &path]);
        assert_eq!(output.status.code(), Some(2), "{wrong}");
        assert!(stderr(&output).contains(wrong), "{}", stderr(&output));
    }
}

#[test]
fn dash_is_standard_input() {
    let folder = TempDir::new().unwrap();
    let path = write_file(&folder, "sample.pcapng", &sample().bytes);
    for arguments in [&["-"] as &[_], &["-r", "-"], &["list", "-"]] {
        let input = fs::File::open(&path).unwrap();
        let output = kafkascope().args(arguments).stdin(input).output().unwrap();
        assert_eq!(stdout(&output), SAMPLE);
    }
}

#[test]
fn files_named_like_commands_need_a_path() {
    let folder = TempDir::new().unwrap();
    write_file(&folder, "list", &sample().bytes);
    write_file(&folder, "lst", &sample().bytes);
    for name in ["./list", "lst"] {
        let output = kafkascope().current_dir(folder.path()).arg(name).output().unwrap();
        assert_eq!(stdout(&output), SAMPLE);
    }
}

#[test]
fn missing_arguments_print_usage() {
    let output = run(&[]);
    assert_eq!((output.status.code(), stdout(&output).as_str()), (Some(2), ""));
    assert!(stderr(&output).contains("Usage: kafkascope"), "{}", stderr(&output));
    for options in [&["-q"] as &[_], &["list"], &["-c", "3"]] {
        let output = kafkascope().args(options).output().unwrap();
        assert_eq!(output.status.code(), Some(2));
        assert!(stderr(&output).contains("<FILE>"), "{}", stderr(&output));
    }
    let help = run(&["--help"]);
    assert_eq!(help.status.code(), Some(0));
    assert!(stdout(&help).contains("list"));
}

#[test]
fn suggests_commands_for_typos() {
    let output = run(&["lst", "x.pcap"]);
    assert_eq!(output.status.code(), Some(2));
    assert!(stderr(&output).contains("'list'"), "{}", stderr(&output));
    let output = run(&["exprt", "x.pcap"]);
    assert!(stderr(&output).contains("'export'"), "{}", stderr(&output));
}

#[test]
fn reports_unreadable_files() {
    let folder = TempDir::new().unwrap();
    let missing = folder.path().join("none.pcap");
    let output = run(&[missing.to_str().unwrap()]);
    assert_eq!((output.status.code(), stdout(&output).as_str()), (Some(2), ""));
    let expected = format!("kafkascope: cannot open {}: {}", missing.display(), crate::open_error(&missing));
    assert!(stderr(&output).starts_with(&expected), "{}", stderr(&output));

    let text = write_file(&folder, "notes.txt", b"This is a text file without any packets.");
    let output = run(&[&text]);
    assert_eq!((output.status.code(), stdout(&output).as_str()), (Some(2), ""));
    assert!(stderr(&output).contains("notes.txt: not a capture file: looks like text"), "{}", stderr(&output));
}

#[test]
fn lists_messages_before_damage() {
    let folder = TempDir::new().unwrap();
    let mut capture = sample();
    capture.bytes.truncate(capture.bytes.len() - 21);
    let path = write_file(&folder, "truncated.pcapng", &capture.bytes);
    let output = run(&[&path]);
    assert_eq!(output.status.code(), Some(3));
    let expected: Vec<&str> = SAMPLE.lines().take(5).collect();
    assert_eq!(stdout(&output).lines().collect::<Vec<_>>(), expected);
    assert!(stderr(&output).starts_with(&format!("kafkascope: {path}: ")), "{}", stderr(&output));
}

#[test]
fn closed_output_pipe_is_not_an_error() {
    let folder = TempDir::new().unwrap();
    let mut capture = Capture::new(&[]);
    for correlation in 0..5000 {
        capture.push(CLIENT, &request(3, 0, correlation, &metadata_request(b"orders")), &[]);
        capture.push(BROKER, &response(correlation, &metadata_response(b"orders")), &[]);
    }
    let path = write_file(&folder, "long.pcapng", &capture.bytes);
    let mut child = kafkascope().arg(&path).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut line = String::new();
    let mut reader = BufReader::new(child.stdout.take().unwrap());
    reader.read_line(&mut line).unwrap();
    drop(reader);
    let output = child.wait_with_output().unwrap();
    assert!(line.contains("Summary"), "{line}");
    assert_eq!((output.status.code(), stderr(&output).as_str()), (Some(0), ""));
}

#[test]
fn colors_add_no_information() {
    let folder = TempDir::new().unwrap();
    let path = write_file(&folder, "sample.pcapng", &sample().bytes);
    let colored = stdout(&run(&["--color", "always", &path]));
    assert!(colored.contains("\u{1b}[33morders[1]: NOT_LEADER_OR_FOLLOWER\u{1b}[0m"), "{colored}");
    let mut plain = String::new();
    let mut rest = colored.as_str();
    while let Some((before, after)) = rest.split_once('\u{1b}') {
        plain.push_str(before);
        rest = after.split_once('m').unwrap().1;
    }
    plain.push_str(rest);
    let trimmed: Vec<&str> = plain.lines().map(str::trim_end).collect();
    assert_eq!(trimmed, SAMPLE.lines().collect::<Vec<_>>());
}

#[test]
fn escapes_control_characters() {
    let folder = TempDir::new().unwrap();
    let topic = b"a\x1b]0;t\x07\xe2\x80\xae\xff\r\n";
    let mut capture = Capture::new(&[]);
    let frame = request(3, 0, 7, &metadata_request(topic));
    let comment = "a \u{1b}[31mchapter\u{202e}\r\n\r\n of two lines";
    capture.push(CLIENT, &frame, &[comment.as_bytes()]);
    capture.push(BROKER, &response(7, &metadata_response(topic)), &[]);
    let output = run(&[&write_file(&folder, "faults.pcapng", &capture.bytes)]);
    let text = stdout(&output);
    assert!(text.contains(r"topics: a\x1b]0;t\x07\u{202e}\xff\r\n"), "{text}");
    assert!(text.contains("-- a \\x1b[31mchapter\\u{202e} --\n-- of two lines --\n"), "{text}");
    assert!(!text.chars().any(|c| (c.is_control() && c != '\n') || c == '\u{202e}'), "{text:?}");
}

#[test]
fn marks_unusual_messages() {
    let folder = TempDir::new().unwrap();
    let mut capture = sample();
    capture.push(CLIENT, &request(3, 0, 9, &[0, 0, 0, 1, 1, 156, 1, 2, 3]), &[]);
    capture.push(BROKER, &response(99, &[1, 2, 3]), &[]);
    capture.push(CLIENT, &request(120, 5, 10, &[1, 2, 3]), &[]);
    let output = run(&[&write_file(&folder, "faults.pcapng", &capture.bytes)]);
    let text = stdout(&output);
    let find = |what: &str| text.lines().find(|line| line.contains(what)).unwrap_or_else(|| panic!("{what}: {text}"));
    let fault = find("fault at");
    assert!(fault.ends_with("! fault at 0x0015: length 412, but 3 left"), "{fault}");
    assert!(fault.starts_with("    5! "), "{fault}");
    assert!(find("request not seen").contains(" ? "), "{text}");
    assert!(find("#120").ends_with("! unknown API or version, 3 B undecoded"), "{text}");
    assert!(!text.lines().take(6).any(|line| line.contains('!')), "{text}");
}

#[test]
fn reports_responses_that_are_out_of_turn() {
    let folder = TempDir::new().unwrap();
    let mut capture = sample();
    for correlation in [9, 10, 11] {
        capture.push(CLIENT, &request(3, 0, correlation, &metadata_request(b"orders")), &[]);
    }
    for correlation in [10, 9, 99] {
        capture.push(BROKER, &response(correlation, &metadata_response(b"orders")), &[]);
    }
    let path = write_file(&folder, "turns.pcapng", &capture.bytes);
    let list = stdout(&run(&["list", &path]));
    let notes: Vec<_> = list.lines().skip(9).map(|line| line.split_once('!').map(|(_, notes)| notes)).collect();
    assert_eq!(notes.len(), 3, "{list}");
    assert!(notes[0].is_none() && notes[1].is_some_and(|line| line.ends_with("! out of order")), "{list}");
    assert!(notes[2].is_some_and(|line| line.contains("! request not seen (expected 11)")), "{list}");
    let trees = stdout(&run(&["show", &path]));
    assert!(trees.contains(", answers #5 after 2.800 ms, out of order\n"), "{trees}");
    assert!(trees.contains(", correlation id 99, expected 11\n"), "{trees}");
    let json = stdout(&run(&["export", &path]));
    assert!(json.contains(r#""request":5,"latencyMs":2.800,"outOfOrder":true,"#), "{json}");
    assert!(json.contains(r#""expectedCorrelationId":11,"#), "{json}");
    assert_eq!(json.matches("outOfOrder").count() + json.matches("expectedCorrelationId").count(), 2, "{json}");
}

/// Lists a capture for a terminal of this width.
fn lines_in(path: &str, width: usize) -> String {
    struct Lines<'p> {
        writer: ListWriter<'p>,
        out: Vec<u8>,
    }
    impl<'p> MessageSink<'p> for Lines<'p> {
        fn message(&mut self, message: &Message<'_, 'p>) {
            self.writer.message(&mut self.out, message);
        }
        fn comment(&mut self, _: u64, text: &str) {
            self.writer.comment(&mut self.out, text);
        }
    }
    let catalog = Catalog::builtin();
    let writer = ListWriter::new(&catalog, ListOptions { width: Some(width), ..ListOptions::default() });
    let mut messages = MessageReader::new(&catalog, Options::default(), Lines { writer, out: Vec::new() });
    let mut reader = CaptureReader::new(fs::File::open(path).unwrap()).unwrap();
    while let Some(packet) = reader.next().unwrap() {
        messages.packet(&packet);
    }
    messages.finish();
    String::from_utf8(std::mem::take(&mut messages.sink().out)).unwrap()
}

#[test]
fn lines_fit_the_terminal() {
    let folder = TempDir::new().unwrap();
    let mut capture = sample();
    let wide = "表".repeat(40);
    capture.push(CLIENT, &request(3, 0, 9, &metadata_request(wide.as_bytes())), &[wide.repeat(9).as_bytes()]);
    capture.push(CLIENT, &request(3, 0, 9, &[0, 0, 0, 1, 1, 156, 1, 2, 3]), &[]);
    let path = write_file(&folder, "sample.pcapng", &capture.bytes);
    for width in [80, 96, 100, 116, 120, 140, 200] {
        let text = lines_in(&path, width);
        assert!(text.lines().all(|line| line.width() <= width), "{width}:\n{text}");
        assert!(text.lines().any(|line| line.width() > width - 3), "{width}:\n{text}");
        // The mark is shown even if there is no space for the explanation.
        assert!(text.lines().last().unwrap().contains("! fault at"), "{width}:\n{text}");
    }
    assert_eq!(
        lines_in(&path, 80).lines().take(3).collect::<Vec<_>>(),
        [
            " No.      Time Client           API           Latency  Summary",
            "   1  0.000000 10.0.0.9:51522 → Metadata               topics: orders",
            "   2  0.000700 10.0.0.9:51522 ← Metadata       0.7 ms  1 broker, orders (1 part…",
        ]
    );
}

#[cfg(unix)]
#[test]
fn columns_on_a_terminal_stay_in_place_and_keep_addresses_whole() {
    let capture = kafkascope_testing::project_path("captures/commit-each.pcap.gz");
    let address = regex::Regex::new(r"[.…\d]*\.\d+:\d+").unwrap();
    for (options, width) in [(&[][..], 80), (&[], 100), (&[], 120), (&["--exchanges"], 80)] {
        let text = crate::pty::stdout(&[&["list", capture.to_str().unwrap()], options].concat(), width);
        let (header, rows) = text.split_once('\n').unwrap();
        let [api, latency] = ["API", "Latency"].map(|title| header.find(title).unwrap());
        for row in rows.lines() {
            let letters: Vec<char> = row.chars().collect();
            assert!(letters[api - 1] == ' ' && letters[api].is_ascii_uppercase(), "{width}: {row}");
            assert!(!row.contains(" ← ") || letters[latency + "Latency".len() - 1] == 's', "{width}: {row}");
            assert!(address.find_iter(row).all(|found| found.as_str().starts_with("10.81.")), "{width}: {row}");
        }
    }
}

#[cfg(unix)]
#[test]
fn clients_on_a_terminal_stay_distinct() {
    let capture = kafkascope_testing::project_path("captures/44-java-streams-protocol-1.pcap");
    let capture = capture.to_str().unwrap();
    let ids = crate::stdout(&["list", "--fields", "client_id", capture]);
    for (command, column, width) in
        [(&["list"][..], 2, 80), (&["list"], 2, 120), (&["list", "--fields", "api,api,client_id"], 2, 50)]
    {
        let text = crate::pty::stdout(&[command, &[capture]].concat(), width);
        let shown = text.lines().skip(1).map(|line| line.split_whitespace().nth(column).unwrap());
        let pairs: BTreeSet<(&str, &str)> = ids.lines().zip(shown).collect();
        let (whole, short): (BTreeSet<&str>, BTreeSet<&str>) = pairs.iter().copied().unzip();
        assert!(short.iter().any(|name| name.contains('…')), "{pairs:?}");
        assert_eq!([whole.len(), short.len()], [pairs.len(); 2], "{width}: {pairs:?}");
    }
}

/// Runs a command that must fail without changing its input. Returns the error.
fn expect_refusal(arguments: &[&str], input: &str) -> String {
    let before = fs::read(input).unwrap();
    let output = run(arguments);
    assert_eq!(output.status.code(), Some(2), "{arguments:?}: {}", stderr(&output));
    assert_eq!(fs::read(input).unwrap(), before, "{arguments:?}");
    stderr(&output)
}

#[test]
fn refuses_to_overwrite_inputs() {
    let folder = TempDir::new().unwrap();
    let path = write_file(&folder, "sample.pcapng", &sample().bytes);
    let other = |name: &str| folder.path().join(name).into_os_string().into_string().unwrap();
    let roundabout =
        format!("{}/../{}/sample.pcapng", folder.path().display(), folder.path().file_name().unwrap().display());
    fs::hard_link(&path, other("hard")).unwrap();
    #[cfg(unix)]
    std::os::unix::fs::symlink(&path, other("soft")).unwrap();
    let names = [path.clone(), roundabout, other("hard"), other("soft")];
    for name in names.iter().filter(|name| Path::new(name.as_str()).exists()) {
        for command in ["list", "show", "export"] {
            let error = expect_refusal(&[command, &path, "-o", name], &path);
            assert!(error.contains("it is the input"), "{error}");
        }
        assert!(expect_refusal(&["list", "-r", name, "-o", &path], &path).contains("it is the input"));
    }
    let output = kafkascope().args(["list", "-", "-o", &path]).stdin(fs::File::open(&path).unwrap()).output().unwrap();
    assert_eq!((output.status.code(), fs::read(&path).unwrap().len()), (Some(2), sample().bytes.len()));

    let hex = write_file(&folder, "bytes.hex", b"0000000f 0012 0000 00000007 0001 63 0000");
    expect_refusal(&["explain", "-r", &hex, "-o", &hex], &hex);

    // Other files are overwritten.
    for _ in 0..2 {
        let output = run(&["list", &path, "-o", &other("list.txt")]);
        assert_eq!((output.status.code(), fs::read_to_string(other("list.txt")).unwrap().as_str()), (Some(0), SAMPLE));
    }
}

#[test]
fn reports_missing_messages() {
    let folder = TempDir::new().unwrap();
    let path = write_file(&folder, "sample.pcapng", &sample().bytes);
    for (arguments, missing) in [
        (&["-m", "9"] as &[_], "9"),
        (&["-m", "2", "-m", "5", "-m", "7"], "5, 7"),
        (&["-m", "2-3,5-6"], "5-6"),
        (&["-m", "2,5,6,7,8,9,10,11,12,13,14-"], "5, 6, 7, 8, 9, 10, 11, 12, and 2 more"),
        (&["-m", "2,5-"], "5-"),
    ] {
        let output = run(&[&["show", path.as_str()], arguments].concat());
        assert_eq!(output.status.code(), Some(2));
        let expected = format!("kafkascope: there is no message {missing}: the capture has 4 messages\n");
        assert!(stderr(&output).ends_with(&expected), "{}", stderr(&output));
        assert_eq!(stdout(&output).starts_with("#2 "), arguments[1].starts_with('2'));
    }
    assert_eq!(run(&["show", &path, "-m", "0"]).status.code(), Some(2));
    assert_eq!(run(&["show", &path, "-m", "4"]).status.code(), Some(0));
    assert_eq!(run(&["show", &path, "-m", "3-9"]).status.code(), Some(0));
    assert_eq!(run(&["show", &path, "-c", "1", "-m", "1", "-m", "4"]).status.code(), Some(0));
}

#[test]
fn selects_messages_by_number() {
    let folder = TempDir::new().unwrap();
    let path = write_file(&folder, "sample.pcapng", &sample().bytes);
    for (selection, expected) in [
        ("2", "2"),
        ("2-3", "2 3"),
        ("3-", "3 4"),
        ("1,3", "1 3"),
        ("1-2,4-", "1 2 4"),
        ("2-18446744073709551615", "2 3 4"),
    ] {
        let lines = stdout(&run(&["export", &path, "-m", selection]));
        let found = lines.lines().map(|line| line.strip_prefix("{\"index\":").unwrap().split(',').next().unwrap());
        assert_eq!(found.collect::<Vec<_>>().join(" "), expected, "{selection}");
        let trees = stdout(&run(&["show", &path, "-m", selection]));
        let found = trees.lines().filter_map(|line| line.strip_prefix('#')).map(|line| line.split(' ').next().unwrap());
        assert_eq!(found.collect::<Vec<_>>().join(" "), expected, "{selection}");
    }
    for wrong in ["0", "-1", "+3", "3-2", "a", "", "1-0", "2--3", "99999999999999999999"] {
        assert_eq!(run(&["show", &path, "-m", wrong]).status.code(), Some(2), "{wrong}");
    }
}

#[test]
fn finds_help_in_several_ways() {
    let output = run(&["help", "show"]);
    assert_eq!((output.status.code(), output.stdout.clone()), (Some(0), run(&["show", "--help"]).stdout));
    assert_eq!(run(&["help"]).stdout, run(&["--help"]).stdout);
}

#[test]
fn reports_errors_while_printing_help() {
    if let Ok(full) = fs::OpenOptions::new().write(true).open("/dev/full") {
        let output = kafkascope().arg("--help").stdout(full).output().unwrap();
        assert_eq!(output.status.code(), Some(2));
        assert!(stderr(&output).starts_with("kafkascope: cannot write the help: "), "{}", stderr(&output));
    } else if cfg!(target_os = "linux") {
        kafkascope_testing::skip("there is no /dev/full");
    }
}

#[test]
fn reports_numbers_out_of_range() {
    let folder = TempDir::new().unwrap();
    let path = write_file(&folder, "sample.pcapng", &sample().bytes);
    for arguments in [
        ["list", "-c", "0"],
        ["list", "-c", "-1"],
        ["list", "--port", "-1"],
        ["list", "--max-frame", "-1"],
        ["export", "--max-inflate", "-5"],
        ["show", "-m", "0"],
        ["show", "-m", "-1"],
        ["layout", "--version", "-x"],
    ] {
        let output = run(&[&arguments[..], &[&path]].concat());
        assert_eq!(output.status.code(), Some(2), "{arguments:?}");
        let error = stderr(&output);
        let is_number = arguments[2] != "-x";
        assert_eq!(error.contains(&format!("invalid value '{}'", arguments[2])), is_number, "{error}");
        assert!(!error.contains("no Kafka messages found") && (!is_number || !error.contains("'-- -")), "{error}");
    }
}

#[test]
fn dash_is_standard_output() {
    let folder = TempDir::new().unwrap();
    let path = write_file(&folder, "sample.pcapng", &sample().bytes);
    let output = kafkascope().current_dir(folder.path()).args(["list", &path, "-o", "-"]).output().unwrap();
    assert_eq!((output.status.code(), stdout(&output).as_str()), (Some(0), SAMPLE));
    assert!(!folder.path().join("-").exists());
}

#[test]
fn counts_messages_with_faults() {
    let folder = TempDir::new().unwrap();
    let mut capture = sample();
    capture.push(CLIENT, &request(3, 0, 9, &[0, 0, 0, 1, 1, 156, 1, 2, 3]), &[]);
    capture.push(CLIENT, &request(3, 0, 10, &[0, 0, 0, 9]), &[]);
    // The checksum doesn't fit this value.
    capture.push(CLIENT, &request(0, 0, 11, &[PRODUCE.strip_suffix(b"v").unwrap(), b"w"].concat()), &[]);
    let path = write_file(&folder, "faults.pcapng", &capture.bytes);
    for arguments in [&["list"] as &[_], &["export"], &["export", "--format", "tree"], &["show"]] {
        assert_eq!(stderr(&run(&[arguments, &[&path]].concat())), "kafkascope: 3 messages with faults\n");
    }
    // Only selected messages are decoded.
    assert_eq!(stderr(&run(&["show", &path, "-m", "5"])), "kafkascope: 1 message with faults\n");
    assert_eq!(stderr(&run(&["show", &path, "-m", "1"])), "");
}

/// The summary starts before column 100 and is aligned, even after long names and comments.
#[test]
fn piped_output_has_fixed_columns() {
    let folder = TempDir::new().unwrap();
    let mut capture = sample();
    // IncrementalAlterConfigs v0 without resources, only to be validated.
    capture.push(CLIENT, &request(44, 0, 9, &[0, 0, 0, 0, 1]), &["c".repeat(60_000).as_bytes()]);
    let text = stdout(&run(&[&write_file(&folder, "wide.pcapng", &capture.bytes)]));
    let summary = text.lines().next().unwrap().find("Summary").unwrap();
    assert!(summary < 99, "{text}");
    let mut lines = text.lines().filter(|line| !line.starts_with("-- ")).map(|line| line.chars().skip(summary - 1));
    // A name that is wider than its column only takes the space after it.
    assert!(lines.all(|mut rest| rest.next().is_none_or(|c| c == ' ') && rest.next() != Some(' ')), "{text}");
    assert!(text.contains(" IncrementalAlterConfigs "), "{text}");
    assert!(text.lines().all(|line| line.width() < 500), "comments are truncated");
}

/// A long host name in the middle of a capture widens a column, but only from there on.
#[test]
fn columns_grow_in_capture_order() {
    const HALF: usize = 3000;
    let folder = TempDir::new().unwrap();
    let mut capture = Capture::new(&[]);
    let metadata = request(3, 0, 1, &metadata_request(b"orders"));
    (0..HALF).for_each(|_| capture.push(CLIENT, &metadata, &[]));
    let name = b"\x01\0\x31\0\x0a\0\0\x01broker-10.rack-7.eu-west-1.kafka.example.com\0\0\0\0\0\0\0\0";
    capture.bytes.extend(block(4, name));
    (0..HALF).for_each(|_| capture.push(CLIENT, &metadata, &[]));
    let path = write_file(&folder, "names.pcapng", &capture.bytes);
    for jobs in ["1", "2", "7"] {
        let text = stdout(&run(&["list", "--names", "--jobs", jobs, &path]));
        let columns: Vec<_> = text.lines().skip(1).map(|line| line.find("Metadata").unwrap()).collect();
        let (before, after) = columns.split_at(HALF);
        assert!(before.iter().all(|column| *column == before[0]), "{jobs}");
        assert!(after.len() == HALF && after.iter().all(|column| *column == after[0]), "{jobs}");
        assert!(before[0] < after[0], "{jobs}: {} {}", before[0], after[0]);
    }
}

#[test]
fn times_are_relative_absolute_or_differences() {
    let folder = TempDir::new().unwrap();
    let path = write_file(&folder, "sample.pcapng", &sample().bytes);
    let times = |arguments: &[&str]| {
        let text = stdout(&run(&[&["list", &path], arguments].concat()));
        let rows = text.lines().skip(1).filter(|line| !line.starts_with("-- "));
        rows.map(|row| row[7..].split(" cli ").next().unwrap().trim().to_owned()).collect::<Vec<_>>()
    };
    assert_eq!(times(&["--time", "relative"]), ["0.001400", "0.002100", "0.002800", "0.003500"]);
    for jobs in ["1", "3"] {
        assert_eq!(times(&["--time", "delta", "--jobs", jobs]), ["", "0.000700", "0.000700", "0.000700"]);
    }
    let (utc, india) = (times(&["--time=absolute"]), times(&["--time=absolute", "--time-zone=+05:30"]));
    let minutes = |time: &str| time[..2].parse::<i32>().unwrap() * 60 + time[3..5].parse::<i32>().unwrap();
    assert_eq!((minutes(&india[0]) - minutes(&utc[0])).rem_euclid(24 * 60), 330);
    assert_eq!(utc[0][5..], india[0][5..]);
}

#[test]
fn truncation_keeps_error_names_separate() {
    let folder = TempDir::new().unwrap();
    let mut capture = Capture::new(&[]);
    capture.push(CLIENT, &request(18, 0, 7, &[]), &[]);
    // UNSUPPORTED_VERSION and the versions of one API.
    capture.push(BROKER, &response(7, &[0, 35, 0, 0, 0, 1, 0, 18, 0, 0, 0, 4]), &[]);
    let path = write_file(&folder, "fallback.pcapng", &capture.bytes);
    for width in 76..130 {
        let text = lines_in(&path, width);
        let (_, after) = text.split_once("UNSUPPORT").unwrap_or_else(|| panic!("{width}: {text}"));
        let after = after.trim_start_matches(|letter: char| letter == '_' || letter.is_ascii_uppercase());
        assert!(["\n", "…\n", ", ", ",\n", ",…\n"].iter().any(|start| after.starts_with(start)), "{width}: {text}");
    }
}

#[test]
fn the_last_event_of_a_partition_has_its_present_leader() {
    let exchange = |(id, leader): (i32, i32)| {
        let brokers = [1, 2].map(|node| serde_json::json!({ "nodeId": node, "host": "b", "port": 9091 + node }));
        let partition =
            serde_json::json!({ "leaderId": leader, "leaderEpoch": id, "replicaNodes": [1, 2], "isrNodes": [1, 2] });
        let body =
            serde_json::json!({ "brokers": brokers, "topics": [{ "name": "rides", "partitions": [partition] }] });
        [("request", serde_json::json!({})), ("response", body)].map(|(side, body)| {
            serde_json::json!({ "api": "Metadata", "apiVersion": 7, "type": side, "correlationId": id, "body": body })
        })
    };
    let messages = serde_json::json!([(1, 1), (2, 2), (3, 1), (4, 2)].map(exchange).concat());
    let encoded =
        crate::kafkascope(&["encode", "--format", "pcapng"]).write_stdin(messages.to_string()).assert().success();
    let listed = crate::kafkascope(&["list", "--events", "-"])
        .write_stdin(encoded.get_output().stdout.clone())
        .assert()
        .success();
    let text = String::from_utf8_lossy(&listed.get_output().stdout).into_owned();
    let changes: Vec<_> =
        text.lines().filter_map(|line| Some(line.split_once("rides[0]: leader changed from ")?.1)).collect();
    assert_eq!(changes, ["broker 1 to broker 2 [#4]", "broker 2 to broker 1 [#6]", "broker 1 to broker 2 [#8]"]);
}

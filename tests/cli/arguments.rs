//! `-r`, `-m`, `-o` and `-w` mean the same in every command that has them, and all outputs have the same guards.

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::{Command, Output};

use kafkascope_testing::sample_path;
use tempfile::{TempDir, tempdir};

use crate::pty;

/// A working directory with a capture, and a request as JSON and in hex.
struct Folder(TempDir);

impl Folder {
    fn new() -> Self {
        let folder = Self(tempdir().unwrap());
        fs::copy(sample_path("tour.pcapng"), folder.path("tour")).unwrap();
        fs::write(folder.path("request.json"), r#"{"api":"Metadata","apiVersion":12,"type":"request"}"#).unwrap();
        fs::write(folder.path("request.hex"), "0000000b 0012 0000 00000007 0001 63").unwrap();
        folder
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn read(&self, name: &str) -> Vec<u8> {
        fs::read(self.path(name)).unwrap()
    }

    /// Creates a command from words that are separated by spaces. They may end in `< FILE`.
    fn command(&self, line: &str) -> Command {
        let (arguments, input) = line.split_once(" < ").unwrap_or((line, "/dev/null"));
        let mut command = Command::new(env!("CARGO_BIN_EXE_kafkascope"));
        command.current_dir(self.0.path()).args(arguments.split(' ')).stdin(File::open(self.path(input)).unwrap());
        command.env_remove("SSLKEYLOGFILE").env_remove("KAFKASCOPE_CONFIG");
        command
    }

    fn run(&self, line: &str) -> Output {
        self.command(line).output().unwrap()
    }

    /// The standard output of a command that has to succeed.
    fn stdout(&self, line: &str) -> Vec<u8> {
        let output = self.run(line);
        assert!(output.status.success(), "{line}: {}", output.stderr.escape_ascii());
        output.stdout
    }
}

fn assert_refused(line: &str, output: &Output, reason: &str) {
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(2) && error.contains(reason), "{line}: {error}");
    assert!(output.stdout.is_empty(), "{line}");
}

#[test]
fn binary_data_goes_to_pipes_but_not_to_terminals() {
    let folder = Folder::new();
    for command in [
        "slice tour -c 1",
        "show tour -c 1 --format raw",
        "encode request.json --format raw",
        "encode request.json --format pcapng",
        #[cfg(feature = "parquet")]
        "export tour -c 1 --format parquet",
    ] {
        for options in ["-q", "-o -", "-o - --force", "-o /dev/stdout", "-o /dev/fd/1"] {
            let line = format!("{command} {options}");
            assert_refused(&line, &pty::output(folder.command(&line), 80), "binary data to a terminal");
            assert!(folder.stdout(&line).contains(&0), "{line}");
        }
        assert!(pty::output(folder.command(&format!("{command} -o /dev/null")), 80).status.success(), "{command}");
    }
    assert!(pty::output(folder.command("slice -f help"), 80).status.success());
}

#[test]
fn packets_are_not_recorded_to_a_terminal() {
    let folder = Folder::new();
    for (name, reason) in [("/dev/stdout", "binary data to a terminal"), ("-", "needs the name of a file")] {
        let line = format!("live no-such-0 --list -w {name}");
        assert_refused(&line, &pty::output(folder.command(&line), 80), reason);
    }
}

#[test]
fn encode_only_replaces_its_own_captures() {
    let folder = Folder::new();
    let line = "encode request.json --format pcapng -o out";
    folder.stdout(line);
    folder.stdout(line);
    let encoded = folder.read("out");
    let appended = [encoded.clone(), folder.read("tour")].concat();
    for recorded in [folder.read("tour"), folder.stdout("slice tour -c 1"), appended] {
        fs::write(folder.path("out"), &recorded).unwrap();
        assert_refused(line, &folder.run(line), "it is a capture");
        assert!(folder.read("out") == recorded);
        folder.stdout(&format!("{line} --force"));
        assert_eq!(folder.read("out"), encoded);
    }
}

#[test]
fn every_way_to_name_an_input_reads_and_protects_it() {
    let folder = Folder::new();
    let of_captures = ["list", "show", "records", "packets", "export", "stats", "describe", "check", "slice"];
    let of_captures = of_captures.map(|command| (format!("{command} -c 2"), "tour"));
    let others = [("encode".to_owned(), "request.json"), ("explain".to_owned(), "request.hex")];
    for (command, file) in of_captures.into_iter().chain(others) {
        let expected = folder.stdout(&format!("{command} - < {file}"));
        assert!(folder.stdout(&format!("{command} -r - -o - < {file}")) == expected, "{command}");
        assert!(!folder.stdout(&format!("{command} -r {file}")).is_empty(), "{command}");
        for source in ["-r", "-r - <", "- <"] {
            let line = format!("{command} --force -o {file} {source} {file}");
            assert_refused(&line, &folder.run(&line), "it is the input");
        }
    }
}

#[test]
fn messages_are_selected_by_number() {
    let folder = Folder::new();
    assert_eq!(folder.stdout("list tour -m 200"), folder.stdout("list tour -f index=200"));
    assert_eq!(folder.stdout("list tour -m 5,8-9 --fields index"), b"5\n8\n9\n");
    assert_eq!(folder.stdout("slice tour -m 5"), folder.stdout("slice tour -f index=5"));
    let records = folder.stdout("records tour -m 280 --format ndjson");
    std::assert_matches!(records[..], [_, ..]);
    assert_eq!(records, folder.stdout("records tour -f index=280 --format ndjson"));
    for line in ["list tour -m 9999", "records tour -m 9999", "slice tour -m 5,9999"] {
        assert_refused(line, &folder.run(line), "there is no message 9999");
    }
    // The response isn't selected, but the request must not look unanswered.
    for view in ["--exchanges", "--fold", "--events"] {
        assert_eq!(
            folder.stdout(&format!("list tour -m 5 {view}")),
            folder.stdout(&format!("list tour -f index=5 {view}"))
        );
    }
}

#[test]
fn documentation_needs_no_valid_schemas_or_filters() {
    let folder = Folder::new();
    for (line, options) in [
        ("completions bash", "--schemas missing"),
        ("man", "--schemas missing"),
        ("list -f help", "--schemas missing --decode avro:missing"),
        ("check --list", "--decode avro:missing -f size=="),
    ] {
        assert_eq!(folder.stdout(&format!("{line} {options}")), folder.stdout(line), "{line}");
    }
}

#[test]
fn a_file_that_is_not_read_gets_a_note() {
    let output = Folder::new().run("-r tour layout Metadata");
    assert!(output.status.success());
    assert_eq!(output.stderr, b"kafkascope: --read has no effect on this command\n");
}

#[test]
fn values_are_escaped_for_a_terminal_of_any_name_and_width() {
    let folder = Folder::new();
    let batches = r#"[{"records":[{"value":"A\u001b[31mB"}]}]"#;
    let body = format!(r#"{{"topicData":[{{"name":"t","partitionData":[{{"records":{batches}}}]}}]}}"#);
    let request = format!(r#"{{"api":"Produce","apiVersion":9,"type":"request","body":{body}}}"#);
    fs::write(folder.path("produce.json"), request).unwrap();
    folder.stdout("encode produce.json --format pcapng -o produce");
    assert_eq!(folder.stdout("records produce --format value"), b"A\x1b[31mB\n");
    for (options, width) in [("-q", 0), ("-o -", 80), ("-o /dev/fd/1", 80)] {
        let shown = pty::output(folder.command(&format!("records produce --format value {options}")), width).stdout;
        assert!(shown.contains(&b'B') && !shown.contains(&0x1b), "{options}: {}", shown.escape_ascii());
    }
}

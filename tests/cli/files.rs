//! Output files never replace inputs, failed commands keep older results, and special files never block the program.

use std::fs::{self, File};
use std::io::{Read, Write};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::thread::{self, sleep};
use std::time::{Duration, Instant};

use crate::live::interrupt;
use crate::outputs::commands;
use kafkascope_testing::{project_path, sample_path};
use tempfile::{TempDir, tempdir};

/// Timeout for commands.
const TIMEOUT: Duration = Duration::from_mins(1);

/// A working directory with a copy of a capture.
struct Folder(TempDir);

impl Folder {
    fn new() -> Self {
        let folder = tempdir().unwrap();
        fs::copy(sample_path("tour.pcapng"), folder.path().join("tour.pcapng")).unwrap();
        Self(folder)
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    fn names(&self) -> Vec<String> {
        fs::read_dir(self.0.path()).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect()
    }

    fn fifo(&self, name: &str) {
        assert!(Command::new("mkfifo").arg(self.path(name)).status().unwrap().success());
    }

    /// Copies a program. Another process does it, because programs that other tests start at the same time would
    /// inherit the open file, and Linux doesn't run files that are open for writing.
    fn install(&self, program: &Path, name: &str) {
        let copy = Command::new("install").args([program, &self.path(name)]).status();
        assert!(copy.unwrap().success());
    }

    /// Creates a command from arguments separated by spaces.
    fn command(&self, arguments: &str) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_kafkascope"));
        command.current_dir(self.0.path()).args(arguments.split_whitespace());
        command.env_remove("SSLKEYLOGFILE").env_remove("KAFKASCOPE_CONFIG");
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    /// Runs a command that must end by itself. Returns the exit code and standard error.
    fn run(&self, arguments: &str) -> (Option<i32>, String) {
        let output = finish(self.command(arguments).spawn().unwrap());
        (output.status.code(), String::from_utf8(output.stderr).unwrap())
    }
}

/// Waits for a process and collects its output.
fn finish(mut child: Child) -> Output {
    let start = Instant::now();
    // Read standard output, so that the pipe doesn't fill up.
    let stdout = child.stdout.take().map(|mut stdout| {
        thread::spawn(move || {
            let mut bytes = Vec::new();
            stdout.read_to_end(&mut bytes).unwrap();
            bytes
        })
    });
    while child.try_wait().unwrap().is_none() {
        if start.elapsed() > TIMEOUT {
            child.kill().unwrap();
        }
        sleep(Duration::from_millis(5));
    }
    let stdout = stdout.map_or_default(|reader| reader.join().unwrap());
    Output { stdout, ..child.wait_with_output().unwrap() }
}

/// What a command needs to get as far as its output. None if it never writes to `-o`.
fn arguments_to_write(command: &str) -> Option<&'static str> {
    Some(match command {
        "open" => return None,
        "list" | "packets" | "show" | "records" | "export" | "stats" | "describe" | "check" | "slice" => "tour.pcapng",
        "diff" => "tour.pcapng tour.pcapng",
        "explain" => "00",
        "encode" => "--format pcapng",
        "live" => "no-such-0",
        "layout" | "schema show" => "Fetch",
        "schema diff" => "Fetch 11 12",
        "schema error" => "3",
        "schema fetch" => "http://127.0.0.1:1",
        "completions" => "zsh",
        "proxy" | "man" | "schema list" => "",
        _ => panic!("add the arguments of `{command}`"),
    })
}

#[test]
fn captures_and_key_logs_are_only_replaced_by_force() {
    let folder = Folder::new();
    let packets = fs::read(sample_path("tour.pcapng")).unwrap();
    let keys = format!("# agent\nCLIENT_RANDOM {} {}\n", "0a".repeat(32), "5b".repeat(48)).into_bytes();
    let with_output = |name: &str| Some((format!("{name} {} -o keep", arguments_to_write(name)?), "keep"));
    let mut cases: Vec<_> = commands().iter().filter_map(|(name, _)| with_output(name)).collect();
    cases.push(("tour.pcapng -o keep".to_owned(), "keep"));
    cases.push(("slice --packets --redact none tour.pcapng -o keep".to_owned(), "keep"));
    cases.push(("man --all .".to_owned(), "kafkascope.1"));
    for (bytes, why) in [(&packets, "it is a capture"), (&keys, "it is a TLS key log")] {
        for (arguments, name) in &cases {
            fs::write(folder.path(name), bytes).unwrap();
            let (code, error) = folder.run(arguments);
            assert!(code == Some(2) && error.contains(why) && error.contains("--force"), "{arguments}: {error}");
            assert!(fs::read(folder.path(name)).unwrap() == *bytes, "{arguments}");
        }
        assert_eq!(folder.run("tour.pcapng -c 1 -o keep --force").0, Some(0));
        assert!(folder.read("keep").contains("ApiVersions"));
    }
    assert!(folder.run("tour.pcapng -o tour.pcapng --force").1.contains("it is the input"));
}

#[test]
fn a_slice_only_replaces_one_that_can_be_made_again() {
    let folder = Folder::new();
    folder.fifo("fifo");
    for (script, is_replaced) in [
        ("$K slice -c 9 --tour -o old", true),
        ("$K slice -c 9 tour.pcapng >old", true),
        ("$K slice -c 9 --packets tour.pcapng -o old", true),
        ("$K slice -c 9 --packets --redact none tour.pcapng -o old", true),
        ("gzip <tour.pcapng >packed; $K slice -c 9 --redact all packed -o old", true),
        ("cat tour.pcapng | $K slice -c 9 - -o old", false),
        ("$K slice -c 9 --packets --redact none - -o old <tour.pcapng", false),
        ("cat tour.pcapng >fifo & $K slice -c 9 tour.pcapng fifo -o old", false),
        ("$K slice -c 9 --tour | $K slice --packets --redact none - -o old", false),
        ("$K slice -c 9 --tour | cat - tour.pcapng >old", false),
        ("$K slice -c 9 --tour | gzip >old", false),
        ("$K export -c 2 --tour | $K encode --format pcapng -o old", false),
    ] {
        let mut shell = Command::new("sh");
        shell.args(["-ec", script]).env("K", env!("CARGO_BIN_EXE_kafkascope")).current_dir(folder.path("."));
        assert!(shell.output().unwrap().status.success(), "{script}");
        let old = fs::read(folder.path("old")).unwrap();
        assert_eq!(folder.run("slice -c 1 --tour -o old").0, Some(if is_replaced { 0 } else { 2 }), "{script}");
        assert_eq!(fs::read(folder.path("old")).unwrap() != old, is_replaced, "{script}");
        assert_eq!(folder.run("slice -c 1 --tour -o old --force").0, Some(0));
        assert!(!folder.run("slice old").1.contains("comments"), "the mark is no foreign comment");
        fs::remove_file(folder.path("old")).unwrap();
    }
}

#[test]
fn slices_are_private() {
    let folder = Folder::new();
    fs::write(folder.path("old"), "").unwrap();
    for name in ["old", "new"] {
        assert_eq!(folder.run(&format!("slice tour.pcapng -c 1 -o {name}")).0, Some(0));
        assert_eq!(folder.path(name).metadata().unwrap().mode() & 0o777, 0o600);
    }
}

#[test]
fn the_extension_chooses_the_format_of_export() {
    let folder = Folder::new();
    let written = |options: &str, name: &str| {
        folder.run(&format!("export tour.pcapng -c 2 {options} -o {name}"));
        fs::read(folder.path(name)).unwrap()
    };
    assert_eq!(written("-q", "a.CSV"), written("--format csv", "a"));
    assert_eq!(written("--table exchanges", "b.csv"), written("--table exchanges --format csv", "b"));
    assert!(written("--format ndjson", "c.csv").starts_with(b"{"));
    #[cfg(feature = "parquet")]
    assert!(written("-q", "d.parquet").starts_with(b"PAR1"));
    assert!(folder.run("export tour.pcapng --pretty -o e.csv").1.contains("--pretty indents JSON"));
    assert!(!folder.path("e.csv").exists());
}

#[test]
fn pretty_writes_the_lines_as_one_document() {
    let folder = Folder::new();
    for options in ["-c 30", "--format tree -m 324", "--table records -f key-3", "--table exchanges -c 9", "-f size=1"]
    {
        folder.run(&format!("export tour.pcapng {options} -o lines"));
        folder.run(&format!("export tour.pcapng {options} --pretty -o document"));
        let lines = folder.read("lines").lines().map(|line| serde_json::from_str(line).unwrap()).collect();
        let document = folder.read("document");
        assert_eq!(serde_json::from_str::<serde_json::Value>(&document).unwrap(), serde_json::Value::Array(lines));
        assert!(document == "[]\n" || document.starts_with("[\n  {\n    \""), "{options}");
    }
}

#[test]
fn says_when_json_is_written_as_lines() {
    for (arguments, is_said) in [
        ("export --format json", true),
        ("export -q --format json -o a.json", true),
        ("export -o a.json", true),
        ("records --format json", true),
        ("packets --format json", true),
        ("show --packet 1-2 --format json", true),
        ("show --packet 1 --format json", false),
        ("export", false),
        ("export -q --format json", false),
        ("export --format json -o a.jsonl", false),
        ("export --format json --pretty -o a.json", false),
        ("records --format json --pretty", false),
        ("stats --format json -o a.json", false),
    ] {
        let (_, error) = Folder::new().run(&format!("{arguments} tour.pcapng -c 2"));
        assert!(error.contains("one line of JSON per") == is_said && !error.contains("error"), "{arguments}: {error}");
    }
}

#[test]
fn notes_an_extension_of_another_format() {
    let note = |arguments: &str| {
        let (_, error) = Folder::new().run(&arguments.replace("IN", "tour.pcapng -c 2"));
        error.lines().find_map(|line| Some(line.split_once(" gets ")?.1.to_owned())).unwrap_or_default()
    };
    for (arguments, expected) in [
        ("IN -o a.pcap.gz", "text, not a capture; to save packets, use `kafkascope slice`"),
        ("check IN -o a.HTML", "text, not a web page; use --format html"),
        ("check IN --format json -o a.xml", "JSON, not XML; use --format junit"),
        ("export IN --format ndjson -o a.csv", "JSON, not CSV; use --format csv"),
        ("list IN --json -o a.csv", "JSON, not CSV; use --format csv"),
        ("export IN -o a.csv", ""),
        ("export IN -q -o a.xlsx", "JSON, not a spreadsheet; convert the output of `kafkascope export --format csv`"),
        (
            "live no-such-0 -q --export -o a.csv",
            "JSON, not CSV; save packets with -w; then use `kafkascope export --format csv`",
        ),
        ("export IN -o a.json.gz", "uncompressed data; leave out .gz, and run gzip on the file"),
        ("records IN -o a.csv", "text, not CSV; use `kafkascope export --table records --format csv`"),
        ("stats IN -o a.csv", "text, not CSV; use --format csv with --by or --interval"),
        ("slice IN -o a.json", "a capture, not JSON; use `kafkascope export`"),
        ("slice IN -o a.pcap", "pcapng; if a program needs pcap, convert with: editcap -F pcap IN OUT"),
        ("schema show Fetch -o a.json", "text, not JSON; use --json"),
        ("layout Fetch -o a.csv", "text, not CSV; this command has no such format"),
        ("live no-such-0 -o a.pcap", "text, not a capture; to save packets, use -w"),
        ("live no-such-0 -w a.json", "a capture, not JSON; -w saves packets, and -o what is printed"),
        ("check IN --format sarif -o a.json", ""),
        ("records IN --format value -o a.json", ""),
        ("export IN -o a.jsonl", ""),
        ("slice IN -o a.pcapng", ""),
        ("IN -o a.out", ""),
        ("IN -q -o a.csv", ""),
    ] {
        assert_eq!(note(arguments), expected, "{arguments}");
    }
}

#[test]
fn refuses_to_replace_inputs() {
    let folder = Folder::new();
    fs::write(folder.path("keys.log"), "# keys\n").unwrap();
    fs::hard_link(folder.path("keys.log"), folder.path("link.log")).unwrap();
    fs::write(folder.path("config.toml"), "[screen]\n").unwrap();
    let schema = project_path("crates/core/protocol/schemas/messages/FetchRequest.json");
    fs::create_dir_all(folder.path("drafts/new")).unwrap();
    fs::copy(schema, folder.path("drafts/new/FetchRequest.json")).unwrap();
    for (arguments, input) in [
        ("list tour.pcapng --keylog keys.log -o link.log", "keys.log"),
        ("layout Fetch --config config.toml -o config.toml", "config.toml"),
        ("list tour.pcapng --schemas drafts -o drafts/new/FetchRequest.json", "drafts/new/FetchRequest.json"),
        (
            "schema diff drafts/new/FetchRequest.json:4 Fetch -o drafts/new/FetchRequest.json",
            "drafts/new/FetchRequest.json",
        ),
    ] {
        let before = folder.read(input);
        let (code, error) = folder.run(arguments);
        assert_eq!((code, folder.read(input)), (Some(2), before), "{arguments}: {error}");
        assert!(error.contains(&format!("it is the input {input}")), "{arguments}: {error}");
    }
    let mut command = folder.command("list tour.pcapng -o keys.log");
    assert_eq!(command.env("SSLKEYLOGFILE", "link.log").status().unwrap().code(), Some(2));
    assert_eq!(folder.read("keys.log"), "# keys\n");
    // As `kafkascope list tour.pcapng >> tour.pcapng` in a shell.
    let results = File::options().append(true).open(folder.path("tour.pcapng")).unwrap();
    assert_eq!(folder.command("list tour.pcapng").stdout(results).status().unwrap().code(), Some(2));
    assert!(fs::read(folder.path("tour.pcapng")).unwrap() == fs::read(sample_path("tour.pcapng")).unwrap());
}

#[test]
fn failed_commands_leave_older_results() {
    let folder = Folder::new();
    fs::write(folder.path("out"), "older").unwrap();
    for arguments in ["show tour.pcapng -m 5,9999 -o out", "list missing.pcap -o out", "explain 00 -o out"] {
        assert_eq!(folder.run(arguments).0, Some(2), "{arguments}");
        assert_eq!((folder.read("out"), folder.names().len()), ("older".to_owned(), 2), "{arguments}");
    }
    // Concatenated pcapng files are valid. This one takes a while.
    fs::write(folder.path("long.pcapng"), fs::read(sample_path("tour.pcapng")).unwrap().repeat(400)).unwrap();
    let child = folder.command("export long.pcapng -o out").spawn().unwrap();
    let start = Instant::now();
    while folder.names().len() < 4 {
        assert!(start.elapsed() < TIMEOUT);
        sleep(Duration::from_millis(1));
    }
    interrupt(&child);
    let output = finish(child);
    // Terminated by the signal.
    assert_eq!(output.status.code(), None, "{}", String::from_utf8_lossy(&output.stderr));
    assert_eq!((folder.read("out"), folder.names().len()), ("older".to_owned(), 3));
}

#[test]
fn interrupted_output_ends_with_a_complete_line() {
    let folder = Folder::new();
    let name = sample_path("44-java-errors-part.pcap");
    // Trees of more than 64 KiB, which are written in parts.
    for length in [100_000, 1_500_000, 2_600_000] {
        let mut child = folder.command("export --format tree").arg(&name).spawn().unwrap();
        let mut stdout = child.stdout.take().unwrap();
        let mut text = vec![0; length];
        stdout.read_exact(&mut text).unwrap();
        interrupt(&child);
        stdout.read_to_end(&mut text).unwrap();
        assert_eq!(text.last(), Some(&b'\n'), "{length}: {}", text.len());
        finish(child);
    }
}

#[test]
fn results_of_live_input_are_written_immediately() {
    let folder = Folder::new();
    let mut child = folder.command("list - -o out").stdin(Stdio::piped()).spawn().unwrap();
    let mut stdin = child.stdin.take().unwrap();
    stdin.write_all(&fs::read(folder.path("tour.pcapng")).unwrap()).unwrap();
    let start = Instant::now();
    while !folder.path("out").exists() || !folder.read("out").contains("TLS without keys") {
        assert!(start.elapsed() < TIMEOUT);
        sleep(Duration::from_millis(5));
    }
    interrupt(&child);
    finish(child);
    assert!(folder.read("out").ends_with('\n'));
}

#[test]
fn special_files_never_block() {
    let folder = Folder::new();
    folder.fifo("nobody");
    let cases = [
        ("list tour.pcapng --keylog /dev/zero", "cannot read the key log /dev/zero: larger than"),
        ("list tour.pcapng --keylog nobody", "cannot read the key log nobody: it isn't a regular file"),
        ("list tour.pcapng --schemas nobody", "cannot read nobody"),
        ("explain -r nobody", "cannot read nobody: it isn't a regular file"),
        ("list /dev/zero", "not a capture file"),
        ("list tour.pcapng -o .", "cannot write .: it is a folder"),
        ("list tour.pcapng -o no/such/file", "cannot write no/such/file: no such folder"),
    ];
    // In parallel, because some wait until the program gives up.
    thread::scope(|scope| {
        for (arguments, message) in cases {
            let folder = &folder;
            scope.spawn(move || {
                let (code, error) = folder.run(arguments);
                assert_eq!(code, Some(2), "{arguments}: {error}");
                assert!(error.contains(message), "{arguments}: {error}");
            });
        }
    });
    let child = folder.command("list tour.pcapng").env("SSLKEYLOGFILE", "nobody").spawn().unwrap();
    assert_eq!(finish(child).status.code(), Some(0));
    let reader = thread::spawn({
        let path = folder.path("nobody");
        move || fs::read_to_string(path).unwrap()
    });
    assert_eq!(folder.run("list tour.pcapng -o nobody").0, Some(0));
    assert!(reader.join().unwrap().contains("TLS without keys"));
}

/// Uses a fake dumpcap.
#[test]
fn live_capture_with_extreme_values() {
    let folder = Folder::new();
    fs::create_dir(folder.path("bin")).unwrap();
    fs::write(folder.path("script"), "#!/bin/sh\ncommand -p cat tour.pcapng\n").unwrap();
    folder.install(&folder.path("script"), "bin/dumpcap");
    // A copy with its own PATH finds no kafkascope-capture, built or installed. That would require privileges.
    folder.install(Path::new(env!("CARGO_BIN_EXE_kafkascope")), "bin/kafkascope");
    let path = folder.path("bin");
    let run = |arguments: &str| {
        let mut command = Command::new(folder.path("bin/kafkascope"));
        command.current_dir(folder.0.path()).env("PATH", &path).args(["live", "lo", "--list", "-o", "out"]);
        let output = command.args(arguments.split_whitespace()).output().unwrap();
        (output.status.code(), String::from_utf8(output.stderr).unwrap())
    };
    for arguments in ["--duration 18446744073709551615", "--size 18446744073709551615 -w packets --ring-size 1T"] {
        let (code, error) = run(arguments);
        assert_eq!(code, Some(0), "{error}");
        assert!(folder.read("out").contains("TLS without keys"));
    }
    assert!(fs::read(folder.path("packets_00001")).unwrap() == fs::read(sample_path("tour.pcapng")).unwrap());
    fs::write(folder.path("keys.log"), "# keys\n").unwrap();
    for arguments in ["-w keys.log --force --keylog keys.log", "-w out --force"] {
        let (code, error) = run(arguments);
        assert_eq!(code, Some(2), "{error}");
        assert!(error.contains("packets would replace it"), "{error}");
    }
    assert_eq!(folder.read("keys.log"), "# keys\n");
}

#[cfg(target_os = "linux")]
#[test]
fn output_file_is_written_on_a_terminal_too() {
    let (folder, mut script) = (Folder::new(), Command::new("script"));
    let command = format!("'{}' tour.pcapng -c 1 -o out", env!("CARGO_BIN_EXE_kafkascope"));
    script.args(["-qec", &command, "/dev/null"]).current_dir(folder.0.path()).env("TERM", "xterm");
    let child = script.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
    let Ok(child) = child else { return kafkascope_testing::skip("`script` isn't installed") };
    assert!(finish(child).status.success());
    assert!(folder.read("out").contains("ApiVersions"));
}

/// The cells of this terminal would require 100 GB. It's created by `script` from util-linux.
#[cfg(target_os = "linux")]
#[test]
fn limits_the_size_of_the_terminal() {
    let folder = Folder::new();
    let program = env!("CARGO_BIN_EXE_kafkascope");
    let command = format!("ulimit -v 4000000; stty cols 65535 rows 65535; '{program}' tour.pcapng");
    let child = Command::new("script")
        .args(["-qec", &command, "/dev/null"])
        .current_dir(folder.0.path())
        .env("TERM", "xterm-256color")
        // With colors, the program asks for the background first, and the key would be read as the answer.
        .env("NO_COLOR", "1")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn();
    let Ok(mut child) = child else { return kafkascope_testing::skip("`script` isn't installed") };
    child.stdin.take().unwrap().write_all(b"q").unwrap();
    let output = finish(child);
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && text.contains("tour.pcapng"), "{text}");
}

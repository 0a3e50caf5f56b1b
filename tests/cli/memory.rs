//! The memory for large messages hardly depends on the number of threads.
//!
//! Commands, formats and tables come from the declaration of the command line, so a new one is tried without a change here.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::Duration;

use assert_cmd::cargo::cargo_bin;
use kafkascope_protocol::encode::Record;
use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::Capture;
use kafkascope_testing::report;

use crate::jobs::{capture_of, produce};
use crate::secret_twins::{CAPTURE, input_of};

/// No output needs less for the test's capture, even with two threads.
const LEAST_MB: u64 = 40;
/// They take seconds for each megabyte, so they only get the first messages.
const SLOW_FORMATS: [&str; 6] = [
    "show --format dump",
    "show --format hex",
    "show --format rust",
    "show --format go",
    "show --format python",
    "show --format c",
];
/// The exit code for options that don't go together.
const USAGE_ERROR: i32 = 2;

/// What 14 more threads may add.
fn allowance_megabytes(line: &str) -> u64 {
    const BUFFERS: u64 = 100;
    /// The rows of fields are many times as large as their messages, and each thread may have some waiting.
    const WAITING_ROWS: u64 = 90;
    /// Up to eight threads encode a row group each.
    const ROW_GROUPS: u64 = 150;
    let extras = [("--table fields", WAITING_ROWS), ("--format parquet", ROW_GROUPS)];
    BUFFERS + extras.iter().filter(|(option, _)| line.contains(option)).map(|(_, extra)| extra).sum::<u64>()
}

/// The highest resident memory of a command line, or `None` if it is refused.
fn peak_megabytes(line: &str, jobs: &str, capture: &Path) -> Option<u64> {
    let mut command = Command::new(cargo_bin!("kafkascope"));
    command.args(line.split_whitespace()).args(["--jobs", jobs]).arg(capture);
    if SLOW_FORMATS.iter().any(|format| line.contains(format)) {
        command.args(["--count", "2"]);
    }
    let mut child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    let mut kilobytes = 0;
    loop {
        let status = fs::read_to_string(format!("/proc/{}/status", child.id())).unwrap();
        if let Some(peak) = status.lines().find_map(|line| line.strip_prefix("VmHWM:")) {
            kilobytes = peak.trim().trim_end_matches(" kB").parse().unwrap();
        }
        match child.try_wait().unwrap().map(|status| status.code()) {
            None => sleep(Duration::from_millis(2)),
            Some(Some(USAGE_ERROR)) => return None,
            // The code 1 says that there are findings.
            Some(Some(0 | 1)) => return Some(kilobytes / 1024),
            Some(code) => panic!("{line}: exit code {code:?}"),
        }
    }
}

/// Each format of each command that reads one capture, alone and with each table or `--exchanges`.
fn outputs() -> Vec<String> {
    let mut lines = Vec::new();
    let declaration = kafkascope::cli::declaration();
    for command in declaration.get_subcommands().filter(|command| input_of(command.get_name()) == Some(CAPTURE)) {
        let uses = |name: &str| -> Vec<String> {
            match command.get_arguments().find(|option| option.get_long() == Some(name)) {
                Some(option) if option.get_action().takes_values() => {
                    option.get_possible_values().iter().map(|value| format!("--{name} {}", value.get_name())).collect()
                }
                Some(_) => vec![format!("--{name}")],
                None => Vec::new(),
            }
        };
        let mut formats = uses("format");
        if formats.is_empty() {
            formats.push(String::new());
        }
        for unit in [vec![String::new()], uses("exchanges"), uses("table")].concat() {
            lines.extend(formats.iter().map(|format| format!("{} {format} {unit}", command.get_name())));
        }
    }
    lines
}

#[test]
fn more_threads_add_little_memory_to_any_output() {
    // Workers may render the first kind of message as trees, and only the reading thread the second.
    let requests = [(6, 1600), (12, 2000)].map(|(count, records)| {
        let record = Record { value: Some("v".repeat(1200).into()), ..Record::default() };
        produce(vec![record; records]).repeat(count)
    });
    let capture = capture_of(&requests.concat(), 60_000);
    let mut problems = Vec::new();
    let mut tried = 0;
    for line in outputs() {
        let Some(many) = peak_megabytes(&line, "16", capture.path()) else { continue };
        tried += 1;
        let allowance = allowance_megabytes(&line);
        if many <= LEAST_MB + allowance {
            continue;
        }
        let few = peak_megabytes(&line, "2", capture.path()).unwrap();
        if many > few + allowance {
            problems.push(format!("{line}: {few} MB with 2 jobs, but {many} MB with 16"));
        }
    }
    report(&problems);
    assert!(tried > 30, "only {tried} outputs");
}

/// The tree of such a message takes 10 MB, and its last packet is often another thread's.
#[test]
fn the_trees_of_packets_keep_no_message_that_has_ended() {
    let request = produce(vec![Record { value: Some("twelve bytes".into()), ..Record::default() }; 15_000]);
    let mut capture = Capture::new(&[]);
    for _ in 0..40 {
        request.chunks(30_000).for_each(|payload| capture.push(Side::Request, payload, &[]));
        capture.reconnect();
    }
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, capture.bytes).unwrap();
    let peak = peak_megabytes("show --packet 1-", "2", file.path()).unwrap();
    assert!(peak < 200, "{peak} MB");
}

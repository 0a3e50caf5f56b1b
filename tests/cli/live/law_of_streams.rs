//! A command that prints at its end gives the result of the saved file, from a pipe and from an interface.
//!
//! The interface has a stand-in for tcpdump, so these tests need no privileges.

use std::fs;
use std::io::Write;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::thread;

use kafkascope_testing::{project_path, random_trials, read, report};
use kafkascope_traffic::capture::CaptureReader;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;

use super::start::Host;
use super::wait_until;
use crate::topic_laws::corpus;
use crate::{outputs, stderr_of_usage_error};

/// Reports name their input, so the file, the pipe and the interface all have this name.
const NAME: &str = "eth0";
/// A topic is named after its first messages.
const LATE_NAME: &str = "tests/data/topics/late-name.pcapng.gz";
/// Both clusters have the topic `heartbeats`, and their ids come late.
const TWO_CLUSTERS: &str = "tests/data/clusters/mirror-middle.pcap.gz";
const INFERRED_NAME: &str = "tests/data/figures/ids-and-names.pcap.gz";
/// It begins with its connections, and has names instead of ids.
const PLAIN: &str = "captures/44-kafkajs-gzip.pcap";
const PARTIAL: Option<i32> = Some(3);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Via {
    File,
    Pipe,
    Interface,
}

#[derive(Debug, PartialEq, Eq)]
struct Outcome {
    code: Option<i32>,
    output: Vec<u8>,
}

/// Traffic that a program can read in each way.
struct Traffic {
    host: Host,
    bytes: Vec<u8>,
    /// The pipe and the interface stay open after the last packet.
    is_endless: bool,
}

impl Traffic {
    fn new(bytes: Vec<u8>, is_endless: bool) -> Self {
        let wait = if is_endless { "exec sleep 600" } else { "" };
        let host = Host::with("tcpdump", &["[ \"$1\" = -D ] && exec echo 1.lo 2.eth0", "cat file/eth0", wait]);
        for folder in ["file", "pipe"] {
            fs::create_dir(host.path(folder)).unwrap();
        }
        fs::write(host.path("file/eth0"), &bytes).unwrap();
        std::os::unix::fs::symlink("/dev/stdin", host.path("pipe/eth0")).unwrap();
        Self { host, bytes, is_endless }
    }

    fn of(capture: impl AsRef<Path>) -> Self {
        Self::new(read(&project_path("").join(capture)), false)
    }

    fn run(&self, via: Via, line: &str) -> Outcome {
        self.run_after("", via, line).0
    }

    /// Runs a command of the shell first. Also returns standard error.
    fn run_after(&self, setup: &str, via: Via, line: &str) -> (Outcome, String) {
        let (folder, input) = match via {
            Via::File => ("file", NAME.to_owned()),
            Via::Pipe => ("pipe", NAME.to_owned()),
            Via::Interface => ("", format!("-i {NAME}")),
        };
        let mut command = Command::new("/bin/sh");
        command.args(["-c", &format!("{setup}\nexec \"$0\" {line} {input}")]).arg(self.host.path("kafkascope"));
        command.current_dir(self.host.path(folder)).env("PATH", self.host.path(""));
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let mut pipe = child.stdin.take().unwrap();
        let output = thread::scope(|scope| {
            let writer = scope.spawn(move || {
                // A limit may close the pipe early.
                let _ = pipe.write_all(if via == Via::Pipe { &self.bytes } else { &[] });
                self.is_endless.then_some(pipe)
            });
            let output = child.wait_with_output().unwrap();
            drop(writer.join());
            output
        });
        let errors = String::from_utf8_lossy(&output.stderr).into_owned();
        (Outcome { code: output.status.code(), output: output.stdout }, errors)
    }

    fn text(&self, line: &str) -> String {
        String::from_utf8(self.run(Via::File, line).output).unwrap()
    }

    /// The file with the packets up to this one.
    fn saved_up_to(&self, packet: u64) -> Self {
        let mut reader = CaptureReader::new(self.bytes.as_slice()).unwrap();
        while reader.next().unwrap().unwrap().number < packet {}
        Self::new(self.bytes[..reader.offset() as usize].to_vec(), false)
    }

    /// The ways in which a command gives another result than for a file.
    fn differences(&self, line: &str, file: &Self) -> Vec<String> {
        let expected = file.run(Via::File, line);
        let differs = |via: &Via| self.run(*via, line) != expected;
        [Via::Pipe, Via::Interface].into_iter().filter(differs).map(|via| format!("{line}: {via:?} differs")).collect()
    }
}

/// A line for each command, flag and format for which the program says that only ctrl-c brings the result.
fn lines_that_print_at_their_end() -> Vec<String> {
    let takes_interface = |command: &clap::Command| command.get_arguments().any(|it| it.get_short() == Some('i'));
    let commands = outputs::commands().into_iter();
    let commands = commands.filter(|(name, command)| takes_interface(command) && !matches!(&**name, "live" | "open"));
    let mut lines: Vec<String> =
        commands.flat_map(|(name, it)| [vec![name], outputs::of_command(&it)].concat()).collect();
    let with_values = ["show --packet 2-", "stats --by cluster,broker_id", "export --records --format parquet"];
    lines.extend(with_values.map(str::to_owned));
    let empty = Traffic::new(Vec::new(), false);
    fs::write(empty.host.path("file/eth0"), kafkascope_testing::capture::pcapng(&[], &[])).unwrap();
    lines.retain(|line| empty.run_after("", Via::Interface, line).1.contains("ctrl-c ends the capture"));
    lines
}

#[test]
fn results_are_those_of_the_file() {
    let lines = lines_that_print_at_their_end();
    let promised =
        "stats, describe, check, packets, list --fold, list --events, show --format html, export --format parquet";
    for line in promised.split(", ") {
        assert!(lines.iter().any(|found| found == line), "{line} isn't among {lines:?}");
    }
    let drawn = random_trials(corpus(), 3).into_iter();
    let captures: Vec<PathBuf> = [LATE_NAME, INFERRED_NAME].map(PathBuf::from).into_iter().chain(drawn).collect();
    let mut problems = Vec::new();
    for (number, capture) in captures.iter().enumerate() {
        let traffic = Traffic::of(capture);
        // The first one is small enough for all lines.
        for line in if number == 0 { lines.clone() } else { random_trials(lines.clone(), 8) } {
            let differences = traffic.differences(&line, &traffic).into_iter();
            problems.extend(differences.map(|difference| format!("{}, {difference}", capture.display())));
        }
    }
    report(&problems);
}

#[test]
fn two_clusters_stay_apart() {
    let traffic = Traffic::of(TWO_CLUSTERS);
    let rows = traffic.text("stats --by topic");
    assert_eq!(rows.lines().filter(|row| row.starts_with("heartbeats ")).count(), 2, "{rows}");
    report(&["stats --by topic", "describe --format json"].map(|line| traffic.differences(line, &traffic)).concat());
}

#[test]
fn a_stream_that_is_longer_than_its_copy_is_read_to_its_end() {
    let traffic = Traffic::of(PLAIN);
    // The unit is 512 bytes. The last copy has room for the header, and nothing else.
    for setup in ["export TMPDIR=/nonexistent", "ulimit -f 0", "ulimit -f 1", "ulimit -f 8"] {
        for via in [Via::Pipe, Via::Interface] {
            for line in ["stats", "describe --format json", "export --records --format parquet"] {
                assert_eq!(traffic.run_after(setup, via, line).0, traffic.run(Via::File, line), "{setup}: {line}");
            }
        }
    }
}

#[test]
fn what_came_too_late_for_a_longer_stream_is_counted() {
    let late = Traffic::of(LATE_NAME);
    // A list from a pipe shows the id where a list from the file has the name.
    let topics = |via| String::from_utf8(late.run(via, "list --fields topic").output).unwrap();
    let unnamed = topics(Via::Pipe).lines().zip(topics(Via::File).lines()).filter(|(id, name)| id != name).count();
    assert!(unnamed > 1);
    let of_names = format!("{unnamed} messages went by before the name of topic orders was known");
    for (traffic, line, expected) in [
        (&late, "export --fields index,topic --format parquet", of_names.as_str()),
        (&Traffic::of(TWO_CLUSTERS), "describe", "the cluster of 1"),
        (&Traffic::of(INFERRED_NAME), "list --fold", "went by before the name of topic follows"),
        (&Traffic::of(PLAIN), "stats --by cluster", "went by before the cluster of 127.0.0.1"),
    ] {
        for via in [Via::Pipe, Via::Interface] {
            let (outcome, errors) = traffic.run_after("ulimit -f 2", via, line);
            assert!(outcome.code == PARTIAL && errors.contains(expected), "{line}: {:?}, {errors}", outcome.code);
            assert!(errors.contains("TMPDIR"), "{errors}");
        }
    }
}

#[test]
fn a_limit_ends_a_stream_with_the_packet_that_has_reached_it() {
    let endless = Traffic::new(read(&project_path(PLAIN)), true);
    let last_packet_of = |selection: &str| {
        let last = |line: &str| line.split(',').map(|packet| packet.parse::<u64>().unwrap()).max();
        endless.text(&format!("list --fields packet {selection}")).lines().filter_map(last).max().unwrap()
    };
    let mut reader = CaptureReader::new(endless.bytes.as_slice()).unwrap();
    let start = reader.peek_time().unwrap().unwrap();
    let mut packets = std::iter::from_fn(|| reader.next().unwrap().map(|packet| (packet.number, packet.time)));
    let (after_20_ms, _) = packets.find(|(_, time)| time.since(start) >= 20_000_000).unwrap();
    let trials = [
        ("stats -m 2-5", last_packet_of("-m 5")),
        ("check --all -m 2-5", last_packet_of("-m 5")),
        ("describe -c 7", last_packet_of("-m 7")),
        ("stats -c 2 -f Produce", last_packet_of("-c 2 -f Produce")),
        ("list --fold -m 1-6", last_packet_of("-m 6")),
        ("list --fold -c 1 -f Produce", last_packet_of("-c 1 -f 'Produce response'")),
        ("list --events -m 1-6", last_packet_of("-m 6")),
        ("show --format html -m 3", last_packet_of("-m 3")),
        // The exchange of a request needs its response, and so does the offset of a record.
        ("export --exchanges --pretty -m 1", last_packet_of("-m 2")),
        ("export --records --pretty -c 1", last_packet_of("-c 1 -f 'Produce response'")),
        ("export --table batches --pretty -c 1", last_packet_of("-c 1 -f 'Produce response'")),
        ("show --packet 4-6", 6),
        ("packets -c 9", 9),
        ("packets -c 2 -f Produce", last_packet_of("-c 1 -f Produce")),
        ("packets -c 2 -f tcp.stream==0", 2),
        ("packets -m 3", last_packet_of("-m 3")),
        ("describe --to +20ms", after_20_ms),
        ("packets --to +20ms", after_20_ms),
        ("list --fields index,api --to +20ms", after_20_ms),
    ];
    report(&trials.map(|(line, packet)| endless.differences(line, &endless.saved_up_to(packet))).concat());

    let slice = endless.run(Via::Pipe, "slice -m 3").output;
    assert_eq!(Traffic::new(slice, false).text("list --fields type"), "request\nresponse\n");
}

#[test]
fn a_time_that_repeats_each_day_ends_no_stream() {
    let traffic = Traffic::of(PLAIN);
    let start = traffic.text("list -m 1 --fields time");
    let minute = &start[11..16];
    // The period leaves out the minute of the first message, so it has the first packet after its end.
    let packets = |line: &str| {
        let (_, errors) = traffic.run_after("", Via::Pipe, &format!("stats -q --summary json {line}"));
        serde_json::from_str::<Value>(&errors).unwrap()["packets"].as_u64().unwrap()
    };
    assert_eq!(packets(&format!("--to {minute}")), 1);
    assert_eq!(packets(&format!("--from {minute}:59 --to {minute}")), packets(""));
}

#[test]
fn a_silent_interface_ends_at_its_time() {
    let silent = Traffic::new(kafkascope_testing::capture::pcapng(&[], &[]), true);
    assert_eq!(silent.run(Via::Interface, "stats --to 2026-01-01").code, Some(0));
}

#[test]
fn a_limit_does_not_shorten_a_redirected_file() {
    let traffic = Traffic::of(LATE_NAME);
    let line = "stats --by topic -m 1-2";
    let redirected = traffic.run_after("exec <../file/eth0", Via::Pipe, &format!("{line} - #")).0;
    assert!(redirected == traffic.run(Via::File, line) && redirected != traffic.run(Via::Pipe, line));
}

#[test]
fn an_error_about_the_copy_names_the_variable() {
    let traffic = Traffic::of(PLAIN);
    for setup in ["export TMPDIR=/nonexistent", "ulimit -f 1"] {
        for (via, line) in [(Via::Interface, "packets"), (Via::Pipe, "slice"), (Via::Pipe, "check --format html")] {
            let (outcome, errors) = traffic.run_after(setup, via, line);
            assert!(outcome.code != Some(0) && errors.contains("TMPDIR"), "{setup}, {line}: {errors}");
        }
    }
}

#[test]
fn no_signal_leaves_a_temporary_file() {
    use Signal::{SIGALRM, SIGHUP, SIGPROF, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGVTALRM, SIGXCPU};

    for signal in [SIGALRM, SIGHUP, SIGPROF, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGVTALRM, SIGXCPU] {
        let folder = tempfile::tempdir().unwrap();
        let mut command = Command::new("/bin/sh");
        command.args(["-c", "ulimit -c 0; exec \"$0\" stats -o out -", env!("CARGO_BIN_EXE_kafkascope")]);
        let mut child = command.current_dir(&folder).stdin(Stdio::piped()).spawn().unwrap();
        let mut pipe = child.stdin.take().unwrap();
        pipe.write_all(&read(&project_path(PLAIN))).unwrap();
        wait_until("the temporary file", || folder.path().read_dir().unwrap().count() == 1);
        kill(Pid::from_raw(child.id().cast_signed()), signal).unwrap();
        // The tests may run with ignored signals, which the program must keep ignoring.
        let trap = format!("kill -{} $$", signal as i32);
        let is_ignored =
            Command::new("/bin/sh").args(["-c", &format!("ulimit -c 0; {trap}")]).status().unwrap().success();
        let _open = (!is_ignored).then_some(pipe);
        assert_eq!(child.wait().unwrap().signal(), (!is_ignored).then_some(signal as i32));
        assert_eq!(folder.path().read_dir().unwrap().count(), usize::from(is_ignored), "{signal}");
    }
}

#[test]
fn an_interface_can_be_a_number_or_a_pipe() {
    let traffic = Traffic::of(PLAIN);
    let all = traffic.run(Via::File, "export");
    // The rest of each line is a comment.
    assert_eq!(traffic.run(Via::Pipe, "export -i - #"), all);
    assert_eq!(traffic.run(Via::Pipe, "export -i"), all);
    assert_eq!(traffic.run(Via::Pipe, "live --export -w saved"), all);
    assert_eq!(traffic.run(Via::Pipe, "export saved #"), all);
    assert_eq!(traffic.run(Via::Pipe, "packets --packets 7 -i"), traffic.saved_up_to(7).run(Via::File, "packets"));
    assert_eq!(Traffic::new(traffic.bytes.clone(), true).run(Via::Pipe, "stats --duration 1s -i").code, Some(0));
    assert_eq!(Traffic::new(Vec::new(), true).run(Via::Pipe, "stats --duration 1ms -i").code, Some(0));
    assert!(stderr_of_usage_error(&["list", "-i", "-", "--capture-filter", "tcp"]).contains("can't apply to a pipe"));
    assert!(stderr_of_usage_error(&["list", "-i", "lo", "-i", "eth0"]).contains("-i any"));

    let host =
        Host::with("tcpdump", &["[ $1 = -D ] && exec printf '1.lo [Up]\\n2.eth7 [Up]'", "echo \"$@\" >words; exit 1"]);
    host.finish(host.run("list -i 2 -s 0"), Some(2));
    let words = fs::read_to_string(host.path("words")).unwrap();
    assert!(words.contains("-i eth7 ") && words.contains("-s 262144 "), "{words}");
}

#[test]
fn a_pipe_as_an_interface_names_what_it_cannot_split() {
    let pcap = read(&project_path(PLAIN));
    let damaged = [&pcap[..], &[0, 0, 1 << 24, 60].map(u32::to_le_bytes).concat()].concat();
    let traffic = Traffic::new(damaged, true);
    let (outcome, errors) = traffic.run_after("", Via::Pipe, "live --export -w saved");
    assert!(outcome.code == PARTIAL && errors.contains("a packet has an impossible length"), "{errors}");
    assert_eq!(outcome.output, Traffic::of(PLAIN).run(Via::File, "export").output);
    assert_eq!(traffic.run(Via::Pipe, "export saved #").output, outcome.output);

    let snoop = Traffic::new(kafkascope_testing::encapsulation::snoop(&[]), true);
    let (outcome, errors) = snoop.run_after("", Via::Pipe, "list --packets 3 -i");
    assert!(outcome.code == Some(2) && errors.contains("it isn't pcap or pcapng"), "{errors}");
}

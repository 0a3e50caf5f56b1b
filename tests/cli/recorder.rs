//! The flight recorder, and `live --check` over a long time. A stand-in for tcpdump passes on real incidents at other times.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Read, Write};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::Duration;

use kafkascope_testing::encapsulation::{ip_packets, pcap};
use kafkascope_testing::{capture_path, project_path, read};
use kafkascope_traffic::capture::CaptureReader;
use tempfile::TempDir;

use crate::{stderr_of_usage_error, stdout};

/// 2027-01-15T08:00:00Z.
const START: u32 = 1_800_000_000;
const RAW: u32 = 101;
const RING: [&str; 6] = ["-w", "shop.pcap", "--ring-size", "100k", "--ring-files", "12"];

type Packets = Vec<([u8; 8], Vec<u8>)>;

fn outage() -> Packets {
    ip_packets(&read(&project_path("tests/data/brokers/broker-killed-kafkajs-client.pcap.gz")))
}

fn example(name: &str) -> Packets {
    ip_packets(&read(&capture_path(name)))
}

fn healthy() -> Packets {
    example("authorization-failed.near")
}

struct Session {
    folder: TempDir,
    child: Child,
    input: Option<File>,
    lines: Receiver<String>,
    printed: Vec<String>,
    /// The records of all packets so far.
    sent: Vec<u8>,
    copies: u8,
}

impl Session {
    fn start(setup: &str, arguments: &[&str]) -> Self {
        // Without kafkascope-capture beside it.
        let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
        fs::hard_link(env!("CARGO_BIN_EXE_kafkascope"), folder.path().join("kafkascope")).unwrap();
        Self::start_in(folder, setup, arguments)
    }

    /// Ends the program with SIGKILL, and returns its folder.
    fn kill(mut self) -> TempDir {
        self.child.kill().unwrap();
        self.child.wait().unwrap();
        // The stand-in may still be reading it.
        fs::remove_file(self.folder.path().join("input")).unwrap();
        self.folder
    }

    fn start_in(folder: TempDir, setup: &str, arguments: &[&str]) -> Self {
        nix::unistd::mkfifo(&folder.path().join("input"), nix::sys::stat::Mode::S_IRWXU).unwrap();
        let script = format!(
            r#"printf '#!/bin/sh\nexec %s <input\n' "$(command -v cat)" >tcpdump; chmod +x tcpdump; {setup}
               PATH=$PWD exec ./kafkascope live eth0 "$@""#
        );
        let mut command = Command::new("sh");
        command.args(["-c", &script, "sh"]).args(arguments).current_dir(folder.path());
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let (output, (sender, lines)) = (BufReader::new(child.stdout.take().unwrap()), channel());
        thread::spawn(move || output.lines().try_for_each(|line| sender.send(line.unwrap())));
        let mut input = File::options().write(true).open(folder.path().join("input")).unwrap();
        input.write_all(&pcap(RAW, [])).unwrap();
        Self { folder, child, input: Some(input), lines, printed: Vec::new(), sent: Vec::new(), copies: 0 }
    }

    /// Sends packets as new connections that start some seconds after [`START`].
    fn send(&mut self, packets: &Packets, second: u32) {
        self.copies += 1;
        let seconds = |time: &[u8; 8]| u32::from_le_bytes(time[..4].try_into().unwrap());
        let moved = packets.iter().cloned().map(|(mut time, mut ip)| {
            let later = seconds(&time) - seconds(&packets[0].0) + START + second;
            time[..4].copy_from_slice(&later.to_le_bytes());
            // Only the ports of clients are this high.
            for port in ip[20..24].chunks_mut(2).filter(|port| port[0] >= 128) {
                port[0] = 128 + (port[0] - 128 + self.copies) % 128;
            }
            // With the same sequence numbers, they would be the same packets behind NAT.
            for position in [24, 28] {
                ip[position] = ip[position].wrapping_add(self.copies);
            }
            (time, ip)
        });
        let records = pcap(RAW, moved).split_off(24);
        // After an error, the program doesn't read the rest.
        let _ = self.input.as_mut().unwrap().write_all(&records);
        self.sent.extend(records);
    }

    /// Waits for a line with this start.
    fn expect(&mut self, start: &str) {
        loop {
            let line = self.lines.recv_timeout(Duration::from_mins(2));
            self.printed.push(line.unwrap_or_else(|_| panic!("no '{start}' in {:#?}", self.printed)));
            if self.printed.last().unwrap().starts_with(start) {
                return;
            }
        }
    }

    /// Returns the exit code, all output and the errors.
    fn end(&mut self) -> (Option<i32>, String, String) {
        self.input = None;
        self.printed.extend(self.lines.iter());
        let mut errors = String::new();
        self.child.stderr.take().unwrap().read_to_string(&mut errors).unwrap();
        (self.child.wait().unwrap().code(), self.printed.join("\n"), errors)
    }

    fn incidents(&self) -> Vec<PathBuf> {
        entries(self.folder.path()).into_iter().filter(|path| path.is_dir()).collect()
    }
}

fn entries(folder: &Path) -> Vec<PathBuf> {
    let mut paths: Vec<_> = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect();
    paths.sort();
    paths
}

fn captures(folder: &Path) -> Vec<PathBuf> {
    entries(folder).into_iter().filter(|path| path.extension().is_some_and(|it| it == "pcap")).collect()
}

fn records(folder: &Path) -> Vec<u8> {
    captures(folder).iter().flat_map(|path| records_of(path)).collect()
}

/// The packets of a whole recording, as the stand-in has sent them.
fn records_of(path: &Path) -> Vec<u8> {
    let (mut reader, mut packets) = (CaptureReader::new(File::open(path).unwrap()).unwrap(), Packets::new());
    while let Some(packet) = reader.next().unwrap() {
        let microseconds = packet.time.nanoseconds() / 1000;
        let time =
            [microseconds / 1_000_000, microseconds % 1_000_000].map(|it| u32::try_from(it).unwrap().to_le_bytes());
        packets.push((time.concat().try_into().unwrap(), packet.data.to_vec()));
    }
    pcap(RAW, packets).split_off(24)
}

fn contains(all: &[u8], part: &[u8]) -> bool {
    memchr::memmem::find(all, part).is_some()
}

#[test]
fn keeps_each_return_of_a_fault() {
    let mut session = Session::start("", &[&RING[..], &["--keep-on", "warning", "--keep-max", "3"]].concat());
    let (outage, healthy, mut wanted) = (outage(), healthy(), Vec::new());
    // The models still know the first outage during the second, and neither during the third.
    for start in [0, 220, 86_400] {
        session.send(&healthy, start);
        let from = session.sent.len();
        session.send(&outage, start + 20);
        wanted.push(session.sent[from..].to_vec());
        session.expect("Keeping incident");
        session.send(&healthy, start + 160);
        session.expect("Kept ");
    }
    session.send(&outage, 90_000);
    session.expect("Not kept: --keep-max 3 is reached");
    session.send(&outage, 90_100);
    let (code, output, errors) = session.end();
    assert_eq!(code, Some(0), "{errors}");
    assert!(output.contains("--- 2027-01-15T08:0") && output.contains("(again)"), "{output}");
    assert_eq!(captures(session.folder.path()).len(), 12);

    let incidents = session.incidents();
    assert_eq!(incidents.len(), 3, "{incidents:?}");
    for (number, folder) in incidents.iter().enumerate() {
        let name = folder.file_name().unwrap().to_str().unwrap();
        let minute = ["15T0800", "15T080", "16T0800"][number];
        assert!(name.starts_with(&format!("shop_2027-01-{minute}")), "{name}");
        let kept = records(folder);
        assert!(contains(&session.sent, &kept));
        // The second outage repeats the offsets of the first, which is evidence of a further problem.
        for (other, packets) in wanted.iter().enumerate().filter(|(other, _)| (number, *other) != (1, 0)) {
            assert_eq!(contains(&kept, packets), other == number, "outage {other} in {name}");
        }
        // Its citations are those of the kept files.
        let files = captures(folder);
        let checked =
            stdout(&[&["check"][..], &files.iter().map(|it| it.to_str().unwrap()).collect::<Vec<_>>()].concat());
        let checked = checked.replace("--all shows everything; ", "").replace("--explain NAME", "check --explain NAME");
        let report = fs::read_to_string(folder.join("report.txt")).unwrap();
        let (live, later) = report.split_once("--- In the kept files").unwrap();
        assert!(live.contains("[broker-outage]") && !live.contains("packets "), "{report}");
        assert!(checked.contains("[broker-outage]") && later.ends_with(&checked), "{report}\n{checked}");
        assert!(!report.contains("too small") && !report.contains("end before"), "{report}");
    }
}

#[test]
fn continues_after_sigkill_and_leaves_incidents_alone() {
    let arguments = ["-w", "shop.pcap", "--ring-size", "20k", "--ring-files", "3", "--keep-on", "error"];
    let contents = |folder: &Path| entries(folder).into_iter().map(|path| (read(&path), path)).collect::<Vec<_>>();
    let mut session = Session::start("", &arguments);
    session.send(&example("authorization-failed"), 0);
    session.expect("Keeping incident");
    let [incident] = session.incidents().try_into().unwrap();
    let folder = session.kill();
    let (kept, last) = (contents(&incident), captures(folder.path()).pop().unwrap());

    // At the same time, so that the folder would get the same name.
    let mut session = Session::start_in(folder, "", &arguments);
    session.send(&example("authorization-failed"), 0);
    session.expect("Keeping incident");
    session.send(&outage(), 10);
    let (code, _, errors) = session.end();
    assert_eq!(code, Some(0), "{errors}");
    assert!(errors.contains(&format!("the ring continues after {}", last.file_name().unwrap().display())), "{errors}");
    let ring = captures(session.folder.path());
    assert!(ring.len() == 3 && ring[0] > last, "{ring:?}");
    assert_eq!(contents(&incident), kept);
    let other = session.incidents().into_iter().find(|folder| *folder != incident).unwrap();
    assert!(captures(&other)[0].file_name() > last.file_name());
}

/// Only root can give files away. For others, the variables must change nothing.
#[test]
fn files_are_private_and_the_callers_under_sudo() {
    let setup = "umask 0; export SUDO_UID=64045 SUDO_GID=64046;";
    let mut session = Session::start(setup, &[&RING[..], &["--keep-on", "error"]].concat());
    session.send(&example("authorization-failed"), 0);
    assert_eq!(session.end().0, Some(0));
    let probe = tempfile::tempfile_in(session.folder.path()).unwrap();
    let _ = std::os::unix::fs::fchown(&probe, Some(64_045), Some(64_046));
    let expected = probe.metadata().unwrap();
    let [incident] = session.incidents().try_into().unwrap();
    for path in [captures(session.folder.path()), entries(&incident), vec![incident]].concat() {
        let (about, mode) = (path.metadata().unwrap(), if path.is_dir() { 0o700 } else { 0o600 });
        assert_eq!(
            (about.uid(), about.gid(), about.mode() & 0o777),
            (expected.uid(), expected.gid(), mode),
            "{path:?}"
        );
    }
}

#[test]
fn lasting_fault_is_kept_once() {
    let mut session = Session::start("", &[&RING[..], &["--keep-on", "error"]].concat());
    let denied = example("authorization-failed");
    session.send(&denied, 0);
    session.expect("Keeping incident 1 of at most 10");
    for second in (30..1000).step_by(30) {
        session.send(&denied, second);
    }
    let (code, output, errors) = session.end();
    assert_eq!(code, Some(0), "{errors}");
    assert!(!output.contains("(again)"), "{output}");
    assert_eq!(session.incidents().len(), 1, "{output}");
    assert!(session.incidents()[0].to_str().unwrap().ends_with("Z_authorization-failed"));
}

#[test]
fn steadily_growing_lag_is_reported_once() {
    let mut session = Session::start("", &["--check"]);
    let slowly = example("growing-lag").into_iter().map(|(time, ip)| {
        let [seconds, fraction] = [0, 4].map(|at| u64::from(u32::from_le_bytes(time[at..at + 4].try_into().unwrap())));
        let later = (seconds % 100_000 * 1_000_000 + fraction) * 10;
        ((((later % 1_000_000) << 32) | (later / 1_000_000)).to_le_bytes(), ip)
    });
    session.send(&slowly.collect(), 0);
    let (_, output, _) = session.end();
    assert!(output.contains("[growing-lag]") && !output.contains("(again)"), "{output}");
}

#[test]
fn lower_and_known_findings_keep_nothing() {
    let known = tempfile::NamedTempFile::new().unwrap();
    let capture = project_path("tests/data/security/authorization-failed.pcap");
    fs::write(&known, stdout(&["check", "--format", "json", capture.to_str().unwrap()])).unwrap();
    let arguments = ["--keep-on", "error", "--baseline", known.path().to_str().unwrap()];
    let mut session = Session::start("", &[&RING[..], &arguments].concat());
    session.send(&example("authorization-failed"), 0);
    session.send(&example("throttling"), 100);
    let (code, output, errors) = session.end();
    assert_eq!(code, Some(0), "{errors}");
    assert!(output.contains("[throttling]") && !output.contains("[authorization-failed]"), "{output}");
    assert_eq!(session.incidents(), Vec::<PathBuf>::new());
}

#[test]
fn report_says_what_a_small_ring_has_lost() {
    let arguments = ["-w", "shop.pcap", "--ring-size", "200", "--ring-files", "2", "--keep-on", "warning"];
    let mut session = Session::start("", &arguments);
    session.send(&example("throttling"), 0);
    // On a busy machine, the rules have used up their share of the time, and only run again for a later packet.
    session.send(&healthy()[..1].to_vec(), 25);
    session.expect("Keeping incident");
    session.send(&healthy(), 30);
    session.end();
    let [folder] = session.incidents().try_into().unwrap();
    assert_eq!(captures(&folder).len(), 4);
    let report = fs::read_to_string(folder.join("report.txt")).unwrap();
    assert!(
        report.contains("the ring is too small") && report.contains("They end before the incident does"),
        "{report}"
    );
}

#[test]
fn full_disk_ends_it_and_leaves_whole_files() {
    let arguments = ["-w", "shop.pcap", "--ring-size", "10M", "--ring-files", "2", "--keep-on", "error"];
    let mut session = Session::start("ulimit -f 200;", &arguments);
    session.send(&example("authorization-failed"), 0);
    session.expect("Keeping incident");
    let first = session.sent.len();
    for second in 10..30 {
        session.send(&healthy(), second);
    }
    let (code, _, errors) = session.end();
    assert_eq!(code, Some(3), "{errors}");
    assert!(errors.contains("kafkascope: cannot write shop_00001.pcap: File too large"), "{errors}");
    let [folder] = session.incidents().try_into().unwrap();
    let kept = records(&folder);
    assert!(kept.len() > first && kept.len() < session.sent.len() && session.sent.starts_with(&kept));
    assert_eq!(records_of(&captures(&folder)[0]), kept);
    assert!(fs::read_to_string(folder.join("report.txt")).unwrap().contains("[authorization-failed]"));
}

#[test]
fn keeping_needs_a_ring_and_findings() {
    for (arguments, cause) in [
        (&["--keep-on", "warning", "-w", "shop.pcap", "--ring-size", "1M"][..], "--ring-files"),
        (&[&RING[..], &["--keep-on", "warning", "--list"]].concat(), "cannot be used with '--list'"),
        (&[&RING[..], &["--keep-on", "fatal"]].concat(), "invalid value 'fatal'"),
        (&[&RING[..], &["--keep-max", "3"]].concat(), "--keep-on"),
    ] {
        let error = stderr_of_usage_error(&[&["live", "no-such-0"], arguments].concat());
        assert!(error.contains(cause), "{error}");
    }
}

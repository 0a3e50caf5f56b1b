//! A recording outlives its viewers. A stand-in for tcpdump passes on generated packets, so the saved bytes are known.

#[cfg(target_os = "linux")]
mod disk;

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Read, Write};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::Side;
use kafkascope_traffic::capture::LinkType;
use kafkascope_traffic::pcapng::{self, GeneratedTcp, Resolution};
use tempfile::TempDir;

use crate::frame;
use crate::live::{script, wait_until};
use crate::tui::Terminal;

/// Runs `live` in a folder, where it finds the stand-in and no `kafkascope-capture`.
const LIVE: &str = r#"env PATH="$PWD" ./kafkascope live test0"#;

struct Interface {
    folder: TempDir,
    /// Open from the first packets until the capture ends.
    input: Option<File>,
    tcp: GeneratedTcp,
    sent: Vec<u8>,
    exchanges: u32,
}

impl Interface {
    fn new() -> Self {
        let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
        fs::hard_link(env!("CARGO_BIN_EXE_kafkascope"), folder.path().join("kafkascope")).unwrap();
        nix::unistd::mkfifo(&folder.path().join("input"), nix::sys::stat::Mode::S_IRWXU).unwrap();
        let cat = crate::live::installed("cat").unwrap();
        script(&folder.path().join("tcpdump"), &format!("exec {} <input", cat.display()));
        let tcp = GeneratedTcp::new(([10, 0, 0, 1], 40_000).into(), ([10, 0, 0, 2], 9092).into(), 0);
        Self { folder, input: None, tcp, sent: Vec::new(), exchanges: 0 }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn print(&self, arguments: &str) -> Child {
        let mut command = Command::new("sh");
        command.args(["-c", &format!("exec {LIVE} {arguments}")]).current_dir(self.folder.path());
        command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap()
    }

    fn browse(&self, name: &str, command: &str) -> Option<Terminal> {
        Terminal::start(name, (159, 40), &format!("cd '{}'; {command}", self.folder.path().display()))
    }

    /// Sends Heartbeat exchanges of about 10 kB each.
    fn send(&mut self, exchanges: u32) {
        let mut out = Vec::new();
        if self.sent.is_empty() {
            self.input = Some(File::options().write(true).open(self.path("input")).unwrap());
            pcapng::section_header(&mut out, None, None);
            pcapng::interface(&mut out, LinkType::RAW, Resolution::Nanoseconds);
            self.tcp.handshake(&mut out, Time::default());
        }
        for number in self.exchanges..self.exchanges + exchanges {
            let (id, time) = (number.to_be_bytes(), Time::from_nanoseconds(i64::from(number) * Time::SECOND));
            let request = frame(&[b"\0\x0c\0\0", &id, b"\0\x03app\x27\x10", &[b'g'; 10_000], b"\0\0\0\x01\0\x01m"]);
            self.tcp.data(&mut out, Side::Request, &request, time);
            self.tcp.data(&mut out, Side::Response, &frame(&[&id, &[0, 0]]), time);
        }
        self.exchanges += exchanges;
        // The program may have ended.
        let _ = self.input.as_mut().unwrap().write_all(&out);
        self.sent.extend(out);
    }

    #[track_caller]
    fn wait_until_saved(&self, name: &str) {
        let is_complete = || fs::metadata(self.path(name)).is_ok_and(|file| file.len() == self.sent.len() as u64);
        wait_until("the recording", is_complete);
        assert!(fs::read(self.path(name)).unwrap() == self.sent);
    }

    #[track_caller]
    fn wait_until_in_ring(&self) {
        // The last response, with its correlation id.
        let last = &self.sent[self.sent.len() - 80..];
        wait_until("the ring", || {
            let paths = fs::read_dir(self.path("ring")).unwrap().map(|entry| entry.unwrap().path());
            paths.filter_map(|path| fs::read(path).ok()).any(|bytes| bytes.ends_with(last))
        });
    }
}

fn exit_code(child: &mut Child) -> Option<i32> {
    wait_until("the end", || child.try_wait().unwrap().is_some());
    child.wait().unwrap().code()
}

/// Sends packets until the program says something after its first line, which it does when it next prints.
fn first_error(interface: &mut Interface, child: &mut Child) -> String {
    let mut errors = BufReader::new(child.stderr.take().unwrap());
    interface.send(5);
    let mut line = String::new();
    errors.read_line(&mut line).unwrap();
    assert!(line.contains("listening on test0"), "{line}");
    line.clear();
    errors.read_line(&mut line).unwrap();
    line
}

#[test]
fn closed_pipe_ends_only_the_output() {
    for output in ["--list", "--export", "--exchanges"] {
        let mut interface = Interface::new();
        let mut child = interface.print(&format!("{output} -w a.pcapng"));
        drop(child.stdout.take());
        let error = first_error(&mut interface, &mut child);
        assert_eq!(error, "kafkascope: the output was closed; the recording to a.pcapng goes on\n");
        interface.send(100);
        interface.wait_until_saved("a.pcapng");
        interface.input = None;
        assert_eq!(exit_code(&mut child), Some(0));
    }
}

#[test]
fn count_still_ends_a_recording_whose_pipe_is_closed() {
    let mut interface = Interface::new();
    let mut child = interface.print("--list --count 100 -w a.pcapng");
    drop(child.stdout.take());
    assert!(first_error(&mut interface, &mut child).contains("goes on"));
    interface.send(45);
    assert_eq!(exit_code(&mut child), Some(0));
    interface.wait_until_saved("a.pcapng");
}

#[test]
fn closed_pipe_ends_the_program_without_a_recording() {
    let mut interface = Interface::new();
    let mut child = interface.print("--list");
    drop(child.stdout.take());
    wait_until("the end", || {
        interface.send(1);
        child.try_wait().unwrap().is_some()
    });
    assert_eq!(exit_code(&mut child), Some(0));
}

#[test]
fn blocked_output_misses_packets_that_are_saved() {
    let mut interface = Interface::new();
    let mut child = interface.print("--export -j1 --buffer 1 --summary json -w a.pcapng");
    interface.send(2000);
    interface.wait_until_saved("a.pcapng");
    interface.input = None;
    let (mut printed, mut errors) = (String::new(), String::new());
    child.stdout.take().unwrap().read_to_string(&mut printed).unwrap();
    child.stderr.take().unwrap().read_to_string(&mut errors).unwrap();
    assert_eq!(exit_code(&mut child), Some(0), "{errors}");
    assert!(printed.lines().count() < 4000);

    let summary = |text: &str| serde_json::from_str::<serde_json::Value>(text.lines().last().unwrap()).unwrap();
    let count = |text: &str, key: &str| summary(text)[key].as_u64().unwrap();
    let mut list = crate::kafkascope(&["list", "--summary", "json"]);
    let saved = String::from_utf8(list.arg(interface.path("a.pcapng")).output().unwrap().stderr).unwrap();
    let skipped = count(&saved, "packets") - count(&errors, "packets");
    assert_eq!((count(&saved, "messages"), count(&errors, "dropped_packets")), (4000, skipped));
    assert!(errors.contains(&format!("{skipped} packets count as dropped only because the output")), "{errors}");
}

#[test]
fn ui_forgets_with_its_ring_and_says_when_that_fails() {
    let mut interface = Interface::new();
    fs::create_dir(interface.path("ring")).unwrap();
    let command = format!("{LIVE} -w ring/a.pcapng --ring-size 100k --ring-files 2");
    let Some(terminal) = interface.browse("ring", &command) else { return };
    interface.send(1000);
    interface.wait_until_in_ring();
    terminal.expect(&["2000 messages", " forgotten", "recording to the ring", "following"]);
    terminal.press(&["C-z"]);
    terminal.expect(&["nothing is recorded while suspended"]);

    fs::rename(interface.path("ring"), interface.path("moved")).unwrap();
    interface.send(20);
    // The screen is blank for a moment while it is drawn again, so the absence of a word proves nothing.
    let has_failed = |screen: &str| screen.contains("recording failed") && !screen.contains("following");
    let screen = terminal.wait("the status doesn't say that recording failed", has_failed);
    assert!(!["recording to", " live ", "damaged"].iter().any(|claim| screen.contains(claim)), "{screen}");
    terminal.press(&["q"]);
    terminal.expect(&["the captured packets aren't saved"]);
    terminal.press(&["q"]);
    terminal.expect(&["no such folder", "ENDED 3"]);
}

#[test]
fn recording_needs_no_temporary_folder() {
    let mut interface = Interface::new();
    let Some(terminal) = interface.browse("no-folder", &format!("TMPDIR=missing {LIVE} -w a.pcapng")) else { return };
    interface.send(1);
    terminal.expect(&["cannot create a temporary file", "display stopped, still recording"]);
    interface.send(100);
    interface.wait_until_saved("a.pcapng");
    interface.input = None;
    let screen = terminal.expect(&["recording ended"]);
    assert!(!["still recording", "following", " live "].iter().any(|claim| screen.contains(claim)), "{screen}");
}

#[test]
fn the_ui_prints_the_json_summary_for_each_kind_of_input() {
    let mut interface = Interface::new();
    fs::copy(kafkascope_testing::project_path("captures/tour.pcapng"), interface.path("tour")).unwrap();
    let live = format!("{LIVE} -w a.pcapng");
    let runs = [("./kafkascope open tour", 341), ("cat tour | ./kafkascope open -", 341), (&live, 6)];
    for (number, (command, messages)) in runs.into_iter().enumerate() {
        let command = format!("{command} -q --summary json 2>summary");
        let Some(terminal) = interface.browse(&format!("summary-{number}"), &command) else { return };
        if command.starts_with(&live) {
            interface.send(3);
        }
        terminal.expect(&[&format!(" {messages} messages"), "finding"]);
        terminal.quit();
        let summary: serde_json::Value = serde_json::from_slice(&fs::read(interface.path("summary")).unwrap()).unwrap();
        assert_eq!((&summary["messages"], &summary["dropped_packets"]), (&messages.into(), &0.into()), "{command}");
    }
}

#[test]
fn the_json_summary_has_the_drops_that_tcpdump_only_prints() {
    let mut interface = Interface::new();
    let cat = crate::live::installed("cat").unwrap();
    script(&interface.path("tcpdump"), &format!("{} <input; echo 7 packets dropped by kernel >&2", cat.display()));
    let child = interface.print("--list -q --summary json");
    interface.send(1);
    interface.input = None;
    let summary: serde_json::Value = serde_json::from_slice(&child.wait_with_output().unwrap().stderr).unwrap();
    assert_eq!(summary["dropped_packets"], 7);
}

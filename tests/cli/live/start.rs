//! How a capture starts, with stand-ins for the capturing programs. These tests need no privileges.

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use tempfile::TempDir;

use super::{interrupt, script, wait_until};
use crate::tui::Terminal;

const ANNOUNCE: &str = "echo 'tcpdump: listening on any, link-type PKTAP' >&2";
/// Writes no header, like Apple's tcpdump on an idle `any`. It also ends when its folder is removed.
const IDLE: &str =
    "trap ': >ended; exit' TERM; exec 2>/dev/null; : >running; while [ -e running ]; do sleep 0.05; done";

/// A folder with kafkascope and one capturing program.
pub(super) struct Host(TempDir);

impl Host {
    pub(super) fn with(program: &str, steps: &[&str]) -> Self {
        let host = Self(tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap());
        fs::hard_link(env!("CARGO_BIN_EXE_kafkascope"), host.path("kafkascope")).unwrap();
        script(&host.path(program), &format!("PATH='{}'\n{}", std::env::var("PATH").unwrap(), steps.join("\n")));
        host
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    pub(super) fn start(&self, arguments: &str) -> Child {
        self.run(&format!("live {arguments}"))
    }

    pub(super) fn run(&self, line: &str) -> Child {
        self.command(line).spawn().unwrap()
    }

    pub(super) fn command(&self, line: &str) -> Command {
        let mut command = Command::new(self.path("kafkascope"));
        command.args(line.split(' ')).current_dir(&self.0).env("PATH", self.0.path());
        command.stdout(Stdio::null()).stderr(File::create(self.path("errors")).unwrap());
        command
    }

    /// Waits for the end, and returns standard error.
    #[track_caller]
    pub(super) fn finish(&self, mut child: Child, code: Option<i32>) -> String {
        wait_until("the end", || child.try_wait().unwrap().is_some());
        let errors = fs::read_to_string(self.path("errors")).unwrap();
        assert_eq!(child.wait().unwrap().code(), code, "{errors}");
        errors
    }

    #[track_caller]
    fn wait_for(&self, file: &str, ending: &str) {
        let is_there = || fs::read_to_string(self.path(file)).is_ok_and(|text| text.ends_with(ending));
        wait_until(&format!("{ending:?} in {file}"), is_there);
    }
}

#[test]
fn duration_ends_a_capture_without_a_header() {
    let hosts = [ANNOUNCE, ""].map(|first| Host::with("tcpdump", &[first, IDLE]));
    let children = hosts.each_ref().map(|host| host.start("any --duration 1s -w saved"));
    for (host, child) in hosts.iter().zip(children) {
        host.finish(child, Some(0));
        assert_eq!(crate::stdout(&["export", host.path("saved").to_str().unwrap()]), "");
    }
}

#[test]
fn ctrl_c_ends_a_capture_without_a_header() {
    let listening = "kafkascope: listening on any with the capture filter \"port 1\", snap length 96\n";
    for (first, said) in [(ANNOUNCE, listening), ("", "")] {
        let host = Host::with("tcpdump", &[first, IDLE]);
        let child = host.start("any port 1 -s 96");
        host.wait_for("running", "");
        host.wait_for("errors", said);
        interrupt(&child);
        assert_eq!(host.finish(child, Some(0)).contains("listening"), first == ANNOUNCE);
    }
}

#[test]
fn quitting_before_the_header_ends_the_program() {
    let host = Host::with("tcpdump", &[ANNOUNCE, IDLE]);
    let command = format!(r#"cd '{}'; PATH="$PWD" ./kafkascope live pktap7"#, host.0.path().display());
    let Some(terminal) = Terminal::start("no-header", (120, 30), &command) else { return };
    terminal.expect(&["pktap7"]);
    host.wait_for("running", "");
    terminal.quit();
    host.wait_for("ended", "");
}

#[test]
fn idle_program_ends_when_kafkascope_is_killed() {
    let host = Host::with("tcpdump", &[ANNOUNCE, IDLE]);
    let mut child = host.start("any");
    host.wait_for("running", "");
    host.wait_for("errors", "\n");
    child.kill().unwrap();
    host.finish(child, None);
    host.wait_for("ended", "");
}

#[test]
fn scripts_are_not_told_what_it_listens_to() {
    let host = Host::with("tcpdump", &[&format!("cat '{}'", super::CAPTURE)]);
    for (arguments, is_said) in [("any", true), ("any -q", false), ("any --summary json", false)] {
        assert_eq!(host.finish(host.start(arguments), Some(0)).contains("listening on any"), is_said, "{arguments}");
    }
}

#[test]
fn ends_with_the_numbers_of_packets_drops_and_messages() {
    let summary = crate::kafkascope(&["list", "--summary", "json", super::CAPTURE]).output().unwrap().stderr;
    let summary: serde_json::Value = serde_json::from_slice(&summary).unwrap();
    for (report, drops) in [("7 packets dropped by kernel", "7 dropped"), ("", "drops unknown")] {
        let host = Host::with("tcpdump", &[&format!("cat '{}'; echo {report} >&2", super::CAPTURE)]);
        let totals = format!("{} packets read, {drops}, {} Kafka messages\n", summary["packets"], summary["messages"]);
        let errors = host.finish(host.start("any"), Some(0));
        assert!(errors.ends_with(&totals), "{errors}");
        assert_eq!(host.finish(host.start("any -q"), Some(0)), "");
    }
}

#[test]
fn an_old_libpcap_may_count_drops_twice() {
    let refuse = "case \"$*\" in *ifindex*) echo 'tcpdump: syntax error' >&2; exit 1; esac";
    let host = Host::with(
        "tcpdump",
        &[refuse, &format!("cat '{}'", super::CAPTURE), "echo '8 packets dropped by kernel' >&2"],
    );
    let errors = host.finish(host.start("any"), Some(0));
    assert!(errors.contains(" packets read, at most 8 dropped"), "{errors}");
}

#[test]
fn tcpdump_is_tried_if_dumpcap_cannot_be_run() {
    let with_dumpcap = |tcpdump: &str| {
        let host = Host::with("tcpdump", &[tcpdump]);
        fs::write(host.path("dumpcap"), "#!/bin/sh").unwrap();
        host
    };
    let host = with_dumpcap(&format!("cat '{}'", super::CAPTURE));
    assert!(host.finish(host.start("any"), Some(0)).contains("Kafka messages"));
    let host = with_dumpcap("echo 'socket: Operation not permitted' >&2; exit 1");
    let errors = host.finish(host.start("eth7"), Some(2));
    assert!(errors.contains("dumpcap: Permission denied") && errors.contains("tcpdump may not capture"), "{errors}");
}

#[test]
fn refusals_come_with_advice() {
    let syntax = "can't parse filter expression: syntax error";
    for (refusal, arguments, ending) in [
        ("ioctl(SIOCIFCREATE): Operation not permitted", "any", "run: sudo kafkascope live any"),
        (syntax, "lo 9092", "write: port 9092"),
        (syntax, "lo kafka:9092", "write: host kafka and port 9092"),
        (syntax, "lo port 1 --export tree", "write: --export=tree"),
        (syntax, "lo tree", syntax),
        (syntax, "lo topic=orders", "use: -f topic=orders"),
        ("No such device exists", "/etc/passwd", "use: kafkascope open /etc/passwd"),
        ("No such device exists", "--export tree lo", "write: --export=tree"),
        ("No such device exists", "9092", "write: any port 9092"),
    ] {
        let host = Host::with("tcpdump", &["[ $1 = -D ] && exit", &format!("echo \"tcpdump: {refusal}\" >&2; exit 1")]);
        let errors = host.finish(host.start(arguments), Some(2));
        assert!(errors.trim_end().ends_with(ending) && !errors.contains("listening"), "{errors}");
    }
}

#[cfg(target_os = "linux")]
#[test]
fn says_when_the_interface_of_a_namespace_is_down() {
    use std::io::Write;

    let probe = Command::new("unshare").args("-rn ip link set lo up".split(' ')).output();
    if !probe.is_ok_and(|output| output.status.success()) {
        return kafkascope_testing::skip("cannot create a network namespace");
    }
    let host = Host::with("kafkascope-capture", &[ANNOUNCE, IDLE]);
    let mut shell =
        Command::new("unshare").args(["-rn", "sh"]).current_dir(&host.0).stdin(Stdio::piped()).spawn().unwrap();
    let mut commands = shell.stdin.take().unwrap();
    writeln!(commands, "./kafkascope live lo >/dev/null 2>inside &").unwrap();
    host.wait_for("inside", "the interface lo is down\n");
    let outside = host.start(&format!("--pid {} lo", shell.id()));
    for (state, said) in [("down", "lo is down\n"), ("up", "lo is up again\n"), ("down", "lo is down\n")] {
        writeln!(commands, "ip link set lo {state}").unwrap();
        host.wait_for("inside", said);
        host.wait_for("errors", said);
    }
    writeln!(commands, "kill $!; wait; exit").unwrap();
    shell.wait().unwrap();
    host.finish(outside, Some(0));
}

//! `kafkascope live --ssh` with a stand-in for `ssh` that runs the remote command on this host.

use std::fs;
use std::net::{TcpListener, TcpStream};
use std::path::PathBuf;
use std::process::Command;
use std::thread;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tempfile::TempDir;

use crate::live::{LOOPBACK, Running, can_capture, installed, reference, replay_over, script, wait_until};
use crate::tui::Terminal;

/// The end of the stand-in: its last argument is the command.
const LOG_IN: &str = r#"for command; do :; done; exec sh -c "$command""#;
const WITHOUT_LIBPCAP: &str = r#"[ "$1" = --version ] || exit 69"#;
const REFUSING: &str = r#"[ "$1" = --version ] || { echo "tcpdump: You don't have permission" >&2; exit 1; }"#;
/// The header of a pcap file, for `printf`.
const HEADER: &str = r"\324\303\262\241\2\0\4\0\0\0\0\0\0\0\0\0\0\0\4\0\1\0\0\0";

/// A folder with the programs of both hosts, which is also the remote home.
struct Host(TempDir);

impl Host {
    /// A host where nothing can capture.
    fn new() -> Self {
        let host = Self(tempfile::tempdir().unwrap());
        host.install("ssh", &format!(r#"cd; printf '%s\n' "$@" > ssh.arguments; printf 'Welcome\nhere'; {LOG_IN}"#));
        host.install("kafkascope-capture", WITHOUT_LIBPCAP);
        host.install("tcpdump", REFUSING);
        host.install("sudo", "echo 'sudo: a password is required' >&2; exit 1");
        host
    }

    /// A host whose tcpdump notes its arguments and id, writes a header, and runs until SIGTERM.
    fn idle() -> Self {
        let host = Self::new();
        // A child that was just forked still has the shell's handler, which would swallow SIGTERM.
        let text = format!(
            r#"case $1 in --version | -d) exit;; esac
            printf '%s\0' "$@" > arguments; echo $$ > pid
            trap 'kill -KILL $!' TERM
            sleep 600 >/dev/null 2>&1 &
            printf '{HEADER}'
            wait $! 2>/dev/null; : > ended; echo 7 packets dropped by kernel >&2"#
        );
        host.install("tcpdump", &text);
        host
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    fn install(&self, name: &str, text: &str) {
        script(&self.path(name), text);
    }

    fn kafkascope(&self) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_kafkascope"));
        command.env("PATH", format!("{}:{}", self.0.path().display(), std::env::var("PATH").unwrap()));
        command.env("HOME", self.0.path()).env("SSH_CONNECTION", "::1 50000 ::1 22");
        command
    }

    fn start(&self, arguments: &[&str]) -> Running {
        let arguments = [&["--ssh", "broker7", "--export"], arguments].concat();
        Running::start_at(&mut self.kafkascope(), &arguments, &self.path("recorded"))
    }

    fn error(&self, arguments: &[&str]) -> String {
        let output = self.kafkascope().args(["live", "--ssh", "broker7"]).args(arguments).output().unwrap();
        let error = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(2), "{error}");
        error
    }
}

/// The real programs.
fn capturing_programs() -> Vec<PathBuf> {
    if !can_capture() {
        return Vec::new();
    }
    let tcpdump = installed("tcpdump").filter(|_| nix::unistd::geteuid().is_root());
    if tcpdump.is_none() {
        kafkascope_testing::skip("capturing with tcpdump needs it, and root");
    }
    [Some(env!("CARGO_BIN_EXE_kafkascope-capture").into()), tcpdump].into_iter().flatten().collect()
}

fn host_with(program: &std::path::Path) -> Host {
    let host = Host::new();
    host.install(program.file_name().unwrap().to_str().unwrap(), &format!(r#"exec '{}' "$@""#, program.display()));
    host
}

#[test]
fn captures_all_but_the_port_of_sshd() {
    let (expected, turns) = reference();
    let run = |program: PathBuf| {
        let host = host_with(&program);
        // Both have Kafka messages. The first stands for the connection of another capture.
        let [ssh, other] = [(); 2].map(|()| {
            let listener = TcpListener::bind("127.0.0.1:0").unwrap();
            (TcpStream::connect(listener.local_addr().unwrap()).unwrap(), listener.accept().unwrap().0)
        });
        let [ssh_port, other_port] = [&ssh, &other].map(|(client, _)| client.peer_addr().unwrap().port());
        let mut command = host.kafkascope();
        command.env("SSH_CONNECTION", format!("::ffff:127.0.0.1 1 ::ffff:127.0.0.1 {ssh_port}"));
        let filter = format!("tcp port {other_port} or tcp port {ssh_port} or (vlan and port {ssh_port})");
        let arguments = ["--ssh", "broker7", LOOPBACK, &filter, "--export"];
        let running = Running::start_at(&mut command, &arguments, &host.path("recorded"));
        replay_over(&turns, ssh);
        replay_over(&turns, other);
        let (output, lines) = running.end();
        let error = String::from_utf8(output.stderr).unwrap();
        assert_eq!((output.status.code(), lines.len()), (Some(0), expected.len()), "{error}");
        assert!(lines.iter().all(|line| line.contains(&format!("\"127.0.0.1:{other_port}\""))));
        let path = host.path(program.file_name().unwrap().to_str().unwrap());
        assert!(error.starts_with(&format!("kafkascope: running on broker7: {} ", path.display())), "{error}");
    };
    thread::scope(|scope| {
        for program in capturing_programs() {
            scope.spawn(|| run(program));
        }
    });
}

#[test]
fn explains_wrong_interfaces_and_filters() {
    for program in capturing_programs() {
        let host = host_with(&program);
        let error = host.error(&["eth7"]);
        assert!(error.starts_with("kafkascope: cannot capture on broker7:eth7: no such interface; available: "));
        assert!(error.contains(LOOPBACK), "{error}");
        let error = host.error(&[LOOPBACK, "prt", "7"]);
        assert!(error.contains("syntax error") && error.lines().count() == 1, "{error}");
    }
}

#[test]
fn arguments_stay_data_and_drops_are_reported() {
    let host = Host::idle();
    let (interface, filter) = ("-z x';: >made;'", "$(: >made) `: >made` \\ $capture\n: >made");
    let (output, _) = host.start(&[&format!("--interface={interface}"), filter]).end();
    let error = String::from_utf8(output.stderr).unwrap();
    assert!(output.status.success() && error.contains(", 7 dropped, "), "{error}");
    let arguments = host.read("arguments");
    assert!(arguments.contains(&format!("\0-i\0{interface}\0")), "{arguments}");
    assert!(arguments.contains("\0--\0not tcp port 22 and ") && arguments.ends_with(&format!(" and ({filter})\0")));
    assert!(!host.path("made").exists() && host.path("ended").exists());
    let arguments = host.read("ssh.arguments");
    assert!(arguments.starts_with("-T\n") && arguments.ends_with("\n--\nbroker7\nsh\n"), "{arguments}");
}

#[test]
fn overrides_settings_that_prevent_a_command() {
    let host = Host::idle();
    host.start(&[]).end();
    let arguments = host.read("ssh.arguments");
    let expected = "-oIgnoreUnknown=*\n-oSessionType=default\n-oStdinNull=no\n-oForkAfterAuthentication=no\n";
    assert!(arguments.contains(expected), "{arguments}");
}

#[test]
fn idle_capture_ends_when_kafkascope_is_killed() {
    let host = Host::idle();
    let running = host.start(&["tcp", "port", "9092"]);
    let arguments = host.read("arguments");
    let filter = "not (outbound and ifindex 1) and (not tcp port 22 and (tcp port 9092))\0";
    assert!(arguments.contains("\0-i\0any\0") && arguments.ends_with(filter), "{arguments}");
    assert!(!host.path("ended").exists());
    running.signal(Signal::SIGKILL);
    running.wait();
    wait_until("the end of tcpdump", || host.path("ended").exists());
}

#[test]
fn uses_sudo_if_it_needs_no_password() {
    let host = Host::idle();
    fs::rename(host.path("tcpdump"), host.path("permitted")).unwrap();
    host.install("tcpdump", &format!(r#"[ "$SUDO_USER" = test ] && exec ./permitted "$@"; {REFUSING}"#));
    let path = host.path("tcpdump").display().to_string();
    let error = host.error(&[]);
    assert!(
        error.contains(&format!("on that host, run `sudo setcap cap_net_raw,cap_net_admin=eip {path}`")),
        "{error}"
    );
    assert!(error.contains("(sudo: a password is required)") && error.contains("without a password"), "{error}");
    for (sudo, expected) in [
        ("echo 'sudo: unable to resolve host'; echo 'sudo: sorry, you must have a tty to run sudo'", "!requiretty"),
        ("echo 'sudo: account validation failure'", "(sudo: account validation failure)"),
        (r#"shift; exec "$@""#, "also with sudo"),
    ] {
        host.install("sudo", &format!("exec >&2; {sudo}; exit 1"));
        let error = host.error(&[]);
        assert!(error.contains(expected) && !error.contains("without a password"), "{error}");
    }
    // Like the real one, it doesn't pass on signals of the user.
    host.install("sudo", r#"[ "$1" = -n ] && shift && SUDO_USER=test "$@"; exit"#);
    let (output, _) = host.start(&[]).end();
    let error = String::from_utf8(output.stderr).unwrap();
    assert!(error.contains(&format!("running on broker7: sudo -n {path} ")) && error.contains(" -Z "), "{error}");
    assert!(output.status.success() && host.path("ended").exists(), "{error}");
}

#[test]
fn lost_connection_is_an_error() {
    let host = Host::idle();
    host.install("ssh", "cd; sh; echo 'Connection to broker7 closed by remote host.' >&2; exit 255");
    let running = host.start(&[]);
    kill(Pid::from_raw(host.read("pid").trim().parse().unwrap()), Signal::SIGTERM).unwrap();
    let (output, _) = running.wait();
    let error = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(3), "{error}");
    assert!(error.contains("before the last packets arrived: Connection to broker7 closed"), "{error}");
}

#[test]
fn failures_come_with_advice() {
    let host = Host::new();
    assert!(host.error(&["port 1) or (tcp"]).ends_with("unbalanced parentheses\n"));
    let output = host.kafkascope().args(["live", "--ssh=-v"]).output().unwrap();
    assert!(String::from_utf8(output.stderr).unwrap().contains("invalid host"));
    assert!(!host.path("ssh.arguments").exists());
    let output = host.kafkascope().env("PATH", host.path("empty")).args(["live", "--ssh=a"]).output().unwrap();
    assert!(output.stderr.ends_with(b"; install OpenSSH's client\n"), "{output:?}");
    for (ssh, expected) in [
        (
            "echo 'ssh: connect to host broker7 port 22: Connection refused' >&2; exit 255",
            "port 22: Connection refused; check that `ssh` can log in",
        ),
        (
            "echo 'This account is currently not available.'; exit 1",
            "cannot connect to broker7: This account is currently not available; the account must be able to run `sh`",
        ),
        ("exec yes welcome", "cannot connect to broker7: the login shell prints too much"),
        ("read -r line; kill -INT $PPID; exec sleep 600", "cannot connect to broker7: interrupted"),
        (
            "{ echo 'command() { return 1; }'; cat; } | sh",
            "neither kafkascope-capture nor tcpdump is installed there; install tcpdump on that host",
        ),
    ] {
        host.install("ssh", ssh);
        let error = host.error(&[]);
        assert!(error.trim_end().ends_with(expected), "{error}");
    }
}

#[test]
fn ssh_can_ask_questions_before_the_ui_starts() {
    for signals in ["default", "ignore"] {
        let host = Host::idle();
        let ask = "printf Password: >/dev/tty; until read -r word </dev/tty; do sleep 0.05; done";
        host.install("ssh", &format!(r#"cd; {ask}; [ "$word" = secret ] || exit 255; {LOG_IN}"#));
        let home = host.0.path().display();
        let command =
            format!("env --{signals}-signal=TTIN,TTOU HOME='{home}' PATH='{home}':$PATH kafkascope live --ssh broker7");
        let Some(terminal) = Terminal::start(&format!("ssh-{signals}"), (120, 30), &command) else { return };
        terminal.expect(&["Password:"]);
        terminal.press(&["secret", "Enter"]);
        terminal.expect(&["broker7:any"]);
        wait_until("tcpdump", || host.path("pid").exists());
        terminal.quit();
        wait_until("the end of tcpdump", || host.path("ended").exists());
    }
}

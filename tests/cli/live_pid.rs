//! `kafkascope live --pid` with network namespaces of their own. Tests are skipped unless they can create these.

use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::os::fd::AsFd;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::thread;

use kafkascope_live::EXIT_NAMESPACE;
use tempfile::TempDir;

use crate::live::hangs::{Talk, broker};
use crate::live::processes::{assert_all_are_ours, processes, talk_until_found};
use crate::live::{Running, Turn, can_capture, installed, reference, replay, script, wait_until};
use crate::stderr_of_usage_error;

const KAFKASCOPE: &str = env!("CARGO_BIN_EXE_kafkascope");
const CAPTURE: &str = env!("CARGO_BIN_EXE_kafkascope-capture");
/// An ordinary user and their group.
const USER: u32 = 64_045;

/// A process in a new network namespace.
struct Container(Child);

impl Container {
    /// Root creates the namespace, and the process belongs to [`USER`].
    fn of_root() -> Option<Self> {
        Self::start(Command::new("unshare"), &format!("setpriv --reuid {USER} --regid {USER} --clear-groups"))
    }

    /// [`USER`] creates it in a user namespace, where they have the id `inside`.
    fn rootless(inside: u32) -> Option<Self> {
        let mut unshare = Command::new("unshare");
        unshare.uid(USER).gid(USER).arg(format!("--map-user={inside}")).arg("--keep-caps");
        Self::start(unshare, "")
    }

    fn start(mut unshare: Command, launcher: &str) -> Option<Self> {
        if !can_capture() {
            return None;
        }
        let commands = format!("ip link set lo up && exec {launcher} sh -c 'echo ready; exec cat'");
        unshare.args(["--net", "sh", "-c", &commands]).stdin(Stdio::piped()).stdout(Stdio::piped());
        let container = unshare.spawn().ok().map(Self).and_then(|mut container| {
            BufReader::new(container.0.stdout.take()?).lines().next()?.ok()?;
            Some(container)
        });
        if container.is_none() {
            kafkascope_testing::skip("creating namespaces needs root, unshare, setpriv and ip");
        }
        container
    }

    fn pid(&self) -> String {
        self.0.id().to_string()
    }

    /// Replays a connection in the namespace.
    fn replay(&self, turns: &[Turn]) {
        self.within(|| replay(turns, &TcpListener::bind("127.0.0.1:0").unwrap()));
    }

    fn within<T: Send>(&self, work: impl FnOnce() -> T + Send) -> T {
        let namespace = File::open(format!("/proc/{}/ns/net", self.pid())).unwrap();
        thread::scope(|scope| {
            let entered = scope.spawn(|| {
                rustix::thread::move_into_link_name_space(namespace.as_fd(), None).unwrap();
                work()
            });
            entered.join().unwrap()
        })
    }
}

impl Drop for Container {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

/// A folder of [`USER`] with these programs.
fn folder_with(programs: &[&str]) -> TempDir {
    let folder = tempfile::Builder::new().permissions(fs::Permissions::from_mode(0o700)).tempdir().unwrap();
    for program in programs {
        if fs::hard_link(program, folder.path().join(Path::new(program).file_name().unwrap())).is_err() {
            copy(program, folder.path());
        }
    }
    std::os::unix::fs::chown(&folder, Some(USER), Some(USER)).unwrap();
    folder
}

/// If this process wrote the file, children of other tests could inherit it, and running it would fail.
fn copy(program: &str, to: &Path) {
    assert!(Command::new("cp").arg(program).arg(to).status().unwrap().success());
}

#[test]
fn captures_only_the_namespace_until_its_process_ends() {
    let Some(mut container) = Container::of_root() else { return };
    let (expected, turns) = reference();
    let folder = tempfile::tempdir().unwrap();
    let arguments = ["--pid", &container.pid(), "tcp", "or", "udp", "--export"];
    let running = Running::start_at(&mut Command::new(KAFKASCOPE), &arguments, &folder.path().join("recorded"));
    replay(&turns, &TcpListener::bind("127.0.0.1:0").unwrap());
    container.replay(&turns);
    container.0.kill().unwrap();
    let (output, lines) = running.wait();
    let error = String::from_utf8(output.stderr).unwrap();
    assert_eq!((output.status.code(), lines.len()), (Some(0), expected.len()), "{error}");
    assert!(error.contains(&format!("kafkascope: process {} has ended\n", container.pid())), "{error}");
}

#[test]
fn owner_of_a_rootless_container_needs_no_rights() {
    let Some(container) = Container::rootless(0) else { return };
    let (expected, turns) = reference();
    let folder = folder_with(&[KAFKASCOPE, CAPTURE]);
    let mut command = Command::new(folder.path().join("kafkascope"));
    command.uid(USER).gid(USER).env_clear();
    let running = Running::start_at(&mut command, &["--pid", &container.pid(), "--export"], &folder.path().join("a"));
    container.replay(&turns);
    let (output, lines) = running.end();
    assert_eq!((output.status.code(), lines.len()), (Some(0), expected.len()));
}

#[test]
fn without_libpcap_tcpdump_runs_in_the_namespace() {
    let Some(tcpdump) = installed("tcpdump") else { return kafkascope_testing::skip("tcpdump is not installed") };
    let (expected, turns) = reference();
    let run = |container: Option<Container>, user: u32| {
        let Some(container) = container else { return };
        let folder = folder_with(&[KAFKASCOPE, CAPTURE]);
        let path = |name: &str| folder.path().join(name);
        fs::rename(path("kafkascope-capture"), path("real")).unwrap();
        script(&path("kafkascope-capture"), r#"[ "$2" = -- ] && exec "${0%/*}/real" "$@"; exit 69"#);
        symlink(&tcpdump, path("tcpdump")).unwrap();
        let command = || {
            let mut command = Command::new(path("kafkascope"));
            command.uid(user).gid(user).env_clear().env("PATH", folder.path());
            command
        };
        let error = command().args(["live", "--pid", &container.pid(), "eth7"]).output().unwrap().stderr;
        let error = String::from_utf8(error).unwrap();
        assert!(error.contains(": no such interface; available: ") && error.contains("lo"), "{error}");
        let running = Running::start_at(&mut command(), &["--pid", &container.pid(), "--export"], &path("recorded"));
        container.replay(&turns);
        let (output, lines) = running.end();
        assert_eq!((output.status.code(), lines.len()), (Some(0), expected.len()));
    };
    thread::scope(|scope| {
        scope.spawn(|| run(Container::of_root(), 0));
        scope.spawn(|| run(Container::rootless(1000), USER));
    });
}

#[test]
fn rights_of_the_file_open_no_namespace() {
    let Some(container) = Container::of_root() else { return };
    let folder = folder_with(&[]);
    for (name, grant) in
        [("set-uid", ["chmod", "4755"]), ("setcap", ["setcap", "cap_net_raw,cap_sys_admin,cap_sys_ptrace=eip"])]
    {
        let program = folder.path().join(name);
        copy(CAPTURE, &program);
        let run = |arguments: &[&str]| Command::new(&program).uid(USER).gid(USER).args(arguments).output().unwrap();
        let is_granted = Command::new(grant[0]).arg(grant[1]).arg(&program).status().is_ok_and(|end| end.success());
        if !is_granted || !run(&["-i", "lo", "-c", "0"]).status.success() {
            kafkascope_testing::skip(&format!("{name} has no effect in {}", folder.path().display()));
            continue;
        }
        for rest in [&["-i", "lo", "-c", "0"][..], &["-D"], &["--", "true"]] {
            let output = run(&[&["--pid", &container.pid()], rest].concat());
            assert_eq!(output.status.code(), Some(EXIT_NAMESPACE.into()), "{name} {rest:?}");
            assert!(output.stderr.ends_with(b"use sudo\n") && output.stdout.is_empty(), "{output:?}");
        }
        // Another program gets none of them either, even if there is no namespace to enter.
        let mut own = Command::new("cat").uid(USER).gid(USER).stdin(Stdio::piped()).spawn().unwrap();
        let status = run(&["--pid", &own.id().to_string(), "--", "cat", "/proc/self/status"]).stdout;
        own.wait().unwrap();
        let status = String::from_utf8(status).unwrap();
        assert!(status.contains(&format!("Uid:{}\n", format!("\t{USER}").repeat(4))), "{name}: {status}");
        assert!(status.contains("CapPrm:\t0000000000000000\n"), "{name}: {status}");
    }
}

#[test]
fn explains_unsuitable_processes() {
    let error = |pid: &str| stderr_of_usage_error(&["live", "--pid", pid, "--list"]);
    assert_eq!(error("4194305"), "kafkascope: cannot capture in process 4194305: no such process\n");
    assert!(error("0").contains("isn't running"));
    assert!(error("broker").contains("docker inspect"));
    let mut zombie = Command::new("true").spawn().unwrap();
    let pid = zombie.id().to_string();
    wait_until("a zombie", || fs::read_to_string(format!("/proc/{pid}/stat")).unwrap().contains(") Z "));
    assert_eq!(error(&pid), format!("kafkascope: cannot capture in process {pid}: it has ended\n"));
    zombie.wait().unwrap();
    let shared = stderr_of_usage_error(&["live", "--pid", &std::process::id().to_string(), "no-such-0", "--list"]);
    assert!(shared.contains("has no network namespace of its own"), "{shared}");
}

#[test]
fn clients_in_the_namespace_have_their_process() {
    let Some(container) = Container::of_root() else { return };
    let folder = tempfile::tempdir().unwrap();
    let (arguments, recorded) = (["--pid", &container.pid(), "--export", "--fields", "pid"], folder.path().join("a"));
    let running = Running::start_at(&mut Command::new(KAFKASCOPE), &arguments, &recorded);
    talk_until_found(&mut container.within(|| Talk::to(&broker().0)), &running);
    running.end();
    assert_all_are_ours(&recorded);
}

/// The user can't enter the namespace without its user namespace, so the sockets come from `/proc`.
#[test]
fn the_process_of_another_user_stays_empty_with_one_note() {
    let Some(container) = Container::rootless(0) else { return };
    let folder = folder_with(&[KAFKASCOPE, CAPTURE]);
    let mut command = Command::new(folder.path().join("kafkascope"));
    command.uid(USER).gid(USER).env_clear();
    let (arguments, recorded) = (["--pid", &container.pid(), "--export", "--fields", "pid"], folder.path().join("a"));
    let running = Running::start_at(&mut command, &arguments, &recorded);
    let mut talk = container.within(|| Talk::to(&broker().0));
    wait_until("the lookup", || fs::read(&recorded).unwrap().windows(7).any(|bytes| bytes == b" hidden"));
    talk.exchange(1);
    let (output, lines) = running.end();
    assert_eq!((output.status.code(), lines.len()), (Some(0), 2));
    assert_eq!(String::from_utf8_lossy(&output.stderr).matches("for lack of permission").count(), 1);
    assert_eq!(Vec::from_iter(processes(&recorded)), [","]);
}

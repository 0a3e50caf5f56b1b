//! Ctrl-C while a pipe is read.

use std::io::{Read, Write};
use std::os::unix::process::ExitStatusExt;
use std::process::{Child, ChildStdin, Command, Output, Stdio};
use std::{fs, thread};

use kafkascope_testing::{project_path, sample_path};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;

const NOTE: &str = "1 pipe interrupted before the end";

/// A pcapng block of 64 KiB that readers skip.
fn filler() -> Vec<u8> {
    let length = (1_u32 << 16).to_le_bytes();
    [&0x8000_0001_u32.to_le_bytes()[..], &length, &vec![0; (1 << 16) - 12], &length].concat()
}

/// Starts a command, and returns when it has read a capture from a pipe that stays open.
fn start(arguments: &str, out: impl Into<Stdio>) -> (Child, ChildStdin) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_kafkascope"));
    command.args(arguments.split(' ')).arg("-").current_dir(project_path("captures"));
    let mut child = command.stdin(Stdio::piped()).stdout(out).stderr(Stdio::piped()).spawn().unwrap();
    let mut input = child.stdin.take().unwrap();
    input.write_all(&fs::read(sample_path("tour.pcapng")).unwrap()).unwrap();
    // This is more than the pipe and the reader's buffer hold.
    input.write_all(&filler().repeat(32)).unwrap();
    (child, input)
}

fn send(child: &Child, signal: Signal) {
    kill(Pid::from_raw(child.id().cast_signed()), signal).unwrap();
}

/// Interrupts a command. `writer` gets the pipe afterwards, and returns it to keep it open.
fn interrupted(arguments: &str, writer: fn(ChildStdin) -> Option<ChildStdin>) -> Output {
    let out = tempfile::NamedTempFile::new().unwrap();
    let (child, input) = start(arguments, out.reopen().unwrap());
    send(&child, Signal::SIGINT);
    let writer = thread::spawn(move || writer(input));
    let output = child.wait_with_output().unwrap();
    writer.join().unwrap();
    assert_eq!(output.status.signal(), Some(Signal::SIGINT as i32), "{arguments}: {output:?}");
    Output { stdout: fs::read(out).unwrap(), ..output }
}

#[test]
fn reports_say_that_they_are_partial() {
    for command in ["stats", "check --fail-on error", "describe", "diff tour.pcapng"] {
        let text = String::from_utf8(interrupted(command, Some).stdout).unwrap();
        assert!(crate::words(&text).contains(NOTE), "{command}: {text}");
    }
    let summary: Value = serde_json::from_slice(&interrupted("stats -q --summary json", Some).stderr).unwrap();
    assert!(summary["complete"] == false && summary["packets"] == 654, "{summary}");
}

#[test]
fn documents_are_completed() {
    serde_json::from_slice::<Value>(&interrupted("export --pretty", Some).stdout).unwrap();
    assert!(interrupted("export --format parquet", Some).stdout.ends_with(b"PAR1"));
    for command in ["slice", "packets"] {
        let whole = crate::piped(&[command, "-"], fs::read(sample_path("tour.pcapng")).unwrap());
        let output = interrupted(command, Some);
        assert!(output.stdout == whole && String::from_utf8_lossy(&output.stderr).contains(NOTE), "{command}");
    }
}

#[test]
fn the_writer_may_stay_silent_die_or_go_on() {
    let go_on = |mut input: ChildStdin| {
        while input.write_all(&filler()).is_ok() {}
        None
    };
    let writers: [fn(ChildStdin) -> Option<ChildStdin>; 3] = [Some, |_| None, go_on];
    for writer in writers {
        let output = interrupted("list --fold", writer);
        assert!(String::from_utf8_lossy(&output.stdout).contains("Produce"));
        let notes = String::from_utf8_lossy(&output.stderr);
        assert!(notes.contains(NOTE) && notes.lines().count() == 1, "{notes}");
    }
}

#[test]
fn a_second_ctrl_c_ends_a_blocked_command() {
    let (mut child, _input) = start("show --packet 1-654", Stdio::piped());
    send(&child, Signal::SIGINT);
    child.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
    send(&child, Signal::SIGINT);
    assert_eq!(child.wait().unwrap().signal(), Some(Signal::SIGINT as i32));
}

#[test]
fn other_signals_end_the_command_without_a_report() {
    let (child, _input) = start("stats", Stdio::piped());
    send(&child, Signal::SIGTERM);
    let output = child.wait_with_output().unwrap();
    assert_eq!((output.status.signal(), output.stdout.len()), (Some(Signal::SIGTERM as i32), 0));
}

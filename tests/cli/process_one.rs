//! Signals for the first process of a container, which only gets those that it handles.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, Command, Stdio};

use kafkascope_testing::{sample_path, skip};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::live::wait_until;

const NAMESPACE: [&str; 4] = ["--user", "--pid", "--fork", "--kill-child"];

/// None if the system allows no namespaces.
fn start(arguments: &str) -> Option<Child> {
    if !Command::new("unshare").args(NAMESPACE).arg("true").status().is_ok_and(|status| status.success()) {
        skip("cannot create a namespace for processes");
        return None;
    }
    let mut command = Command::new("unshare");
    command.args(NAMESPACE).arg(env!("CARGO_BIN_EXE_kafkascope")).args(arguments.split(' '));
    Some(command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap())
}

/// Sends a signal as soon as the program handles it, and returns the exit code.
fn end(mut unshare: Child, signal: Signal) -> Option<i32> {
    let handling_program = || {
        let children = fs::read_to_string(format!("/proc/{0}/task/{0}/children", unshare.id())).ok()?;
        let id: i32 = children.trim().parse().ok()?;
        let status = fs::read_to_string(format!("/proc/{id}/status")).ok()?;
        let caught = u64::from_str_radix(status.split_once("SigCgt:")?.1.split_whitespace().next()?, 16).ok()?;
        (status.contains("kafkascope") && caught >> (signal as i32 - 1) & 1 == 1).then_some(Pid::from_raw(id))
    };
    wait_until("a handler", || handling_program().is_some());
    kill(handling_program().unwrap(), signal).unwrap();
    wait_until("the end", || unshare.try_wait().unwrap().is_some());
    unshare.wait().unwrap().code()
}

#[test]
fn signals_end_a_command_that_waits_for_its_input() {
    for arguments in ["check -", "slice -", "explain", "encode"] {
        for signal in [Signal::SIGINT, Signal::SIGTERM, Signal::SIGQUIT] {
            let Some(unshare) = start(arguments) else { return };
            assert_eq!(end(unshare, signal), Some(128 + signal as i32), "{arguments}: {signal}");
        }
    }
}

#[test]
fn signals_end_a_command_that_reads_a_pipe() {
    for signal in [Signal::SIGINT, Signal::SIGTERM] {
        let Some(mut unshare) = start("list -f index=1 -") else { return };
        unshare.stdin.as_mut().unwrap().write_all(&fs::read(sample_path("tour.pcapng")).unwrap()).unwrap();
        BufReader::new(unshare.stdout.as_mut().unwrap()).read_line(&mut String::new()).unwrap();
        assert_eq!(end(unshare, signal), Some(128 + signal as i32), "{signal}");
    }
}

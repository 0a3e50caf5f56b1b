//! The process of a local client, in live output and in recordings.

use std::collections::BTreeSet;
use std::fs;
use std::process::{Command, Stdio};

use super::hangs::{Talk, broker};
use super::{Running, can_capture};
use crate::stdout;

/// The row that `--fields pid,process` exports for this process.
fn own_row() -> String {
    format!("{},{}", std::process::id(), fs::read_to_string("/proc/self/comm").unwrap().trim())
}

/// The distinct processes of the messages in a file.
pub(crate) fn processes(path: &std::path::Path) -> BTreeSet<String> {
    let rows = stdout(&["export", "-q", "--format", "csv", "--fields", "pid,process", path.to_str().unwrap()]);
    rows.lines().skip(1).map(str::to_owned).collect()
}

/// Talks until a capture of only this connection, with `--export --fields pid`, prints a process.
pub(crate) fn talk_until_found(talk: &mut Talk, running: &Running) {
    for correlation in 1.. {
        talk.exchange(correlation);
        let [_, response] = [running.line(), running.line()];
        if response.contains(&format!("\"pid\":{}", std::process::id())) {
            return;
        }
        assert!(response.contains("\"pid\":null") && correlation < 5000, "{response}");
        std::thread::sleep(std::time::Duration::from_millis(20));
    }
}

/// Checks that all messages of a recording belong to this process.
pub(crate) fn assert_all_are_ours(recorded: &std::path::Path) {
    assert_eq!(processes(recorded), BTreeSet::from([own_row()]));
}

#[test]
fn a_recording_credits_the_process_that_has_opened_the_connection() {
    if !can_capture() {
        return;
    }
    for is_open_before in [false, true] {
        let ((listener, filter), folder) = (broker(), tempfile::tempdir().unwrap());
        let recorded = folder.path().join("recorded");
        let earlier = is_open_before.then(|| Talk::to(&listener));
        // It is newer and has fewer descriptors, so it is searched first.
        let mut heir = earlier.as_ref().map(|talk| {
            let descriptor = std::os::fd::AsRawFd::as_raw_fd(&talk.client);
            let socket = std::os::fd::OwnedFd::from(talk.client.try_clone().unwrap());
            let keep = format!("exec {descriptor}>&1 >/dev/null; exec cat");
            Command::new("bash").args(["-c", &keep]).stdin(Stdio::piped()).stdout(socket).spawn().unwrap()
        });
        let running = Running::start(&[&filter, "--export", "--fields", "pid"], &recorded);
        let mut talk = earlier.unwrap_or_else(|| Talk::to(&listener));
        talk_until_found(&mut talk, &running);
        assert_eq!(running.end().0.status.code(), Some(0));
        assert_all_are_ours(&recorded);
        heir.as_mut().map(|heir| heir.wait().unwrap());
    }
}

#[test]
fn each_file_of_a_ring_has_the_processes_of_open_connections() {
    if !can_capture() {
        return;
    }
    let ((listener, filter), folder) = (broker(), tempfile::tempdir().unwrap());
    let files = || BTreeSet::from_iter(fs::read_dir(folder.path()).unwrap().map(|entry| entry.unwrap().path()));
    let arguments = [super::LOOPBACK, &filter, "--export", "--fields", "pid", "--ring-size", "20k"];
    let mut command = Command::new(env!("CARGO_BIN_EXE_kafkascope"));
    let running = Running::spawn(&mut command, &arguments, &folder.path().join("ring.pcapng"));
    super::wait_until("the first file", || folder.path().join("ring_00001.pcapng").exists());
    let mut talk = Talk::to(&listener);
    talk_until_found(&mut talk, &running);
    (10_000..10_300).for_each(|correlation| talk.exchange(correlation));
    running.end();
    assert!(files().len() > 2, "{:?}", files());
    assert_all_are_ours(files().iter().nth_back(1).unwrap());
}

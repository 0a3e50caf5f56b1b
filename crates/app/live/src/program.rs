//! A child process that writes a capture to its standard output, and messages to its standard error.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::process::{Child, ChildStderr, ChildStdout, Command, Stdio};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use kafkascope_base::threads;

#[cfg(unix)]
use super::watchdog::Watchdog;
use super::{IsOver, TICK, lock};

/// Number of lines to keep.
const NOTES: usize = 32;
/// Maximum length of a line.
const NOTE_LENGTH: u64 = 1024;

/// A running program.
#[derive(Debug)]
pub(super) struct Program {
    child: Mutex<Child>,
    /// Time for it to end after it was asked to, or after it has closed its output.
    grace: Duration,
    /// The last lines of its standard error.
    notes: Arc<Mutex<Vec<String>>>,
    reader: Option<JoinHandle<()>>,
    #[cfg(unix)]
    watchdog: Option<Watchdog>,
}

impl Program {
    pub(super) fn spawn(command: &mut Command, grace: Duration) -> io::Result<(Self, ChildStdout)> {
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
        let stdout = child.stdout.take().ok_or(io::ErrorKind::BrokenPipe)?;
        #[cfg(target_os = "linux")]
        kafkascope_traffic::capture::enlarge_pipe(&stdout);
        let notes = Arc::<Mutex<Vec<String>>>::default();
        let reader = child.stderr.take().map(|stderr| {
            let notes = notes.clone();
            threads::spawn(move || read_notes(stderr, &notes))
        });
        let program = Self {
            child: Mutex::new(child),
            grace,
            notes,
            reader,
            #[cfg(unix)]
            watchdog: None,
        };
        Ok((program, stdout))
    }

    /// Starts a program that signals from the terminal don't reach. It still doesn't outlive this process.
    #[cfg(unix)]
    pub(super) fn spawn_apart(command: &mut Command, grace: Duration) -> io::Result<(Self, ChildStdout)> {
        std::os::unix::process::CommandExt::process_group(command, 0);
        let (mut program, stdout) = Self::spawn(command, grace)?;
        program.watchdog = Watchdog::start(program.id());
        Ok((program, stdout))
    }

    #[cfg(not(unix))]
    pub(super) fn spawn_apart(command: &mut Command, grace: Duration) -> io::Result<(Self, ChildStdout)> {
        Self::spawn(command, grace)
    }

    #[cfg(unix)]
    pub(super) fn id(&self) -> u32 {
        lock(&self.child).id()
    }

    pub(super) fn grace(&self) -> Duration {
        self.grace
    }

    /// Waits until it captures, and returns its output so far. None if it ends before that, or the wait is over.
    pub(super) fn wait_for_start(&self, stdout: &mut ChildStdout, is_over: IsOver<'_>) -> Option<Vec<u8>> {
        while !wait_for(stdout, TICK) {
            // Most programs write a header at once. On `any`, Apple's tcpdump writes it with the first packet.
            if lock(&self.notes).iter().any(|note| note.contains("listening on ")) {
                return Some(Vec::new());
            }
            if is_over() {
                return None;
            }
        }
        let mut first = vec![0; 1 << 16];
        let count = loop {
            match stdout.read(&mut first) {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                read => break read.ok()?,
            }
        };
        first.truncate(count);
        (count > 0).then_some(first)
    }

    /// Writes to its standard input. If it has ended, its output tells why.
    pub(super) fn send(&self, text: &str) {
        if let Some(stdin) = &mut lock(&self.child).stdin {
            let _ = stdin.write_all(text.as_bytes());
        }
    }

    /// Asks it to end: by closing its standard input if that is a pipe, or else with a signal.
    pub(super) fn stop(&self) {
        let stdin = lock(&self.child).stdin.take();
        if stdin.is_none() {
            self.terminate();
        }
    }

    /// Sends SIGTERM. This isn't permitted if it runs as another user; it then ends when its output is closed.
    pub(super) fn terminate(&self) {
        let mut child = lock(&self.child);
        // If it has ended, its process id may have been reused.
        if matches!(child.try_wait(), Ok(None)) {
            #[cfg(unix)]
            let _ = nix::sys::signal::kill(
                nix::unistd::Pid::from_raw(child.id().cast_signed()),
                nix::sys::signal::Signal::SIGTERM,
            );
            #[cfg(not(unix))]
            let _ = child.kill();
        }
    }

    pub(super) fn kill(&self) {
        let _ = lock(&self.child).kill();
    }

    /// Waits for it and returns its exit code. Kills it if it doesn't end in time.
    pub(super) fn wait(&self) -> Option<i32> {
        let deadline = Instant::now() + self.grace;
        let code = loop {
            let mut child = lock(&self.child);
            match child.try_wait() {
                Ok(Some(status)) => break status.code(),
                Ok(None) if Instant::now() < deadline => {}
                // Don't wait for a program that can't be killed.
                _ => break child.kill().and_then(|()| child.wait()).ok().and_then(|status| status.code()),
            }
            drop(child);
            thread::sleep(Duration::from_millis(2));
        };
        // A grandchild may keep the pipe open.
        let deadline = deadline.min(Instant::now() + super::GRACE);
        while self.reader.as_ref().is_some_and(|reader| !reader.is_finished()) && Instant::now() < deadline {
            thread::sleep(Duration::from_millis(2));
        }
        code
    }

    pub(super) fn notes(&self) -> Vec<String> {
        lock(&self.notes).clone()
    }

    /// Returns the notes so far, and forgets them.
    pub(super) fn take_notes(&self) -> Vec<String> {
        std::mem::take(&mut lock(&self.notes))
    }
}

fn read_notes(stderr: ChildStderr, notes: &Mutex<Vec<String>>) {
    let mut stderr = BufReader::new(stderr);
    loop {
        let mut line = Vec::new();
        match stderr.by_ref().take(NOTE_LENGTH).read_until(b'\n', &mut line) {
            Ok(0) | Err(_) => return,
            Ok(_) => {}
        }
        let line = String::from_utf8_lossy(&line).trim().to_owned();
        if !line.is_empty() {
            let mut notes = lock(notes);
            if notes.len() >= NOTES {
                notes.remove(0);
            }
            notes.push(line);
        }
    }
}

/// Waits until data or the end can be read. Returns false on timeout.
#[cfg(unix)]
pub(super) fn wait_for(stdout: &ChildStdout, longest: Duration) -> bool {
    use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
    use std::os::fd::AsFd;

    let longest = PollTimeout::try_from(longest.max(Duration::from_millis(1))).unwrap_or(PollTimeout::ZERO);
    // For errors other than signals, reading reports the cause.
    match poll(&mut [PollFd::new(stdout.as_fd(), PollFlags::POLLIN)], longest) {
        Ok(count) => count > 0,
        Err(error) => error != nix::errno::Errno::EINTR,
    }
}

/// The end of the program ends the read here.
#[cfg(not(unix))]
pub(super) fn wait_for(_: &ChildStdout, _: Duration) -> bool {
    true
}

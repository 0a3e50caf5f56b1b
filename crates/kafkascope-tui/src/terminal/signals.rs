//! Signals, and closing of the terminal.
//!
//! Signals wake the UI thread, which restores the terminal and returns. If it doesn't, because its output is blocked or
//! the terminal is gone, the process is ended without it.

use std::fs::File;
use std::io::{self, IsTerminal, stdin};
use std::os::fd::AsFd;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI32, Ordering};
use std::sync::mpsc::channel;
use std::thread::{sleep, spawn};
use std::time::{Duration, Instant};

use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::signal::{SigSet, Signal};
use signal_hook::consts::{SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGWINCH};
use signal_hook::low_level::raise;

/// Time for the UI thread to return before the process is ended.
const EXIT_TIMEOUT: Duration = Duration::from_millis(500);
/// Time for restoring the terminal after that. It may not accept output any more.
const RESTORE_TIMEOUT: Duration = Duration::from_millis(300);
/// Interval for checking that the terminal still exists, in milliseconds.
const POLL_INTERVAL: u16 = 500;
/// Time for signals to arrive that were sent while the process was stopped.
const SIGNAL_TIMEOUT: Duration = Duration::from_millis(50);

/// Receives signals on separate threads.
#[derive(Debug, Clone)]
pub(crate) struct SignalHandler(Arc<State>);

#[derive(Debug)]
struct State {
    /// Restores the terminal.
    restore: fn() -> io::Result<()>,
    /// The signal that ends the UI, or 0.
    end: AtomicI32,
    /// Whether to suspend the process.
    suspend: AtomicBool,
    /// Whether the terminal is in use.
    has_terminal: AtomicBool,
    /// Whether the UI has returned.
    has_returned: AtomicBool,
}

/// Blocks SIGTSTP so that the UI can wait for it. Call this before starting threads, which inherit the mask.
///
/// With a handler instead, the process would stop even where nothing could resume it.
pub(crate) fn block_suspend() {
    let _ = suspend_signal().thread_block();
}

fn suspend_signal() -> SigSet {
    SigSet::from(Signal::SIGTSTP)
}

impl SignalHandler {
    /// Starts handling signals. `restore` restores the terminal.
    ///
    /// # Errors
    /// When signals can't be handled.
    pub(crate) fn start(restore: fn() -> io::Result<()>) -> io::Result<Self> {
        let handler = Self(Arc::new(State {
            restore,
            end: AtomicI32::new(0),
            suspend: AtomicBool::new(false),
            has_terminal: AtomicBool::new(true),
            has_returned: AtomicBool::new(false),
        }));
        let mut signals = signal_hook::iterator::Signals::new([SIGTERM, SIGHUP, SIGINT, SIGQUIT])?;
        let state = handler.clone();
        spawn(move || signals.forever().for_each(|signal| state.end(signal)));
        let state = handler.clone();
        spawn(move || {
            while suspend_signal().wait().is_ok() {
                state.0.suspend.store(true, Ordering::Relaxed);
                wake();
            }
        });
        let state = handler.clone();
        spawn(move || {
            if is_gone() {
                state.end(SIGHUP);
            }
        });
        Ok(handler)
    }

    /// The signal that ends the UI.
    pub(crate) fn end_signal(&self) -> Option<i32> {
        Some(self.0.end.load(Ordering::Relaxed)).filter(|signal| *signal != 0)
    }

    /// Returns true once after SIGTSTP.
    pub(crate) fn take_suspend(&self) -> bool {
        self.0.suspend.swap(false, Ordering::Relaxed)
    }

    /// Sets whether the terminal is in use.
    pub(crate) fn set_terminal(&self, has_terminal: bool) {
        self.0.has_terminal.store(has_terminal, Ordering::Relaxed);
    }

    /// Whether the terminal is in use.
    pub(crate) fn has_terminal(&self) -> bool {
        self.0.has_terminal.load(Ordering::Relaxed)
    }

    /// Notes that the UI has returned. From now on, signals end the process.
    pub(crate) fn set_returned(&self) {
        self.0.has_returned.store(true, Ordering::Relaxed);
    }

    /// Suspends the process. Returns when it's resumed.
    pub(crate) fn suspend(&self) -> io::Result<()> {
        let signal = suspend_signal();
        signal.thread_unblock()?;
        let stopped = nix::sys::signal::raise(Signal::SIGTSTP);
        signal.thread_block()?;
        stopped?;
        // A signal that ends a suspended process also resumes it.
        let since = Instant::now();
        while self.end_signal().is_none() && since.elapsed() < SIGNAL_TIMEOUT {
            sleep(Duration::from_millis(5));
        }
        Ok(())
    }

    /// Asks the UI to end, and ends the process if it doesn't.
    fn end(&self, signal: i32) {
        self.0.end.store(signal, Ordering::Relaxed);
        let has_returned = || self.0.has_returned.load(Ordering::Relaxed);
        if !has_returned() {
            wake();
            let since = Instant::now();
            while since.elapsed() < EXIT_TIMEOUT {
                sleep(Duration::from_millis(5));
                if has_returned() {
                    return;
                }
            }
        }
        if self.has_terminal() {
            let (done, is_done) = channel();
            let restore = self.0.restore;
            spawn(move || done.send(restore()));
            let _ = is_done.recv_timeout(RESTORE_TIMEOUT);
        }
        kafkascope_os::files::remove_unpublished();
        std::process::exit(128 + signal);
    }
}

/// Longest sleep of the UI thread, which can be [woken](wake).
pub(crate) const LONGEST_SLEEP: Duration = Duration::from_hours(1);

/// Wakes the UI thread, which waits for changes of the terminal's size as well as for keys.
pub(crate) fn wake() {
    // The mask is inherited, and programs such as perf block the signal.
    let _ = SigSet::from(Signal::SIGWINCH).thread_unblock();
    let _ = raise(SIGWINCH);
}

/// Waits until the terminal is gone. Returns false if that can't be detected.
fn is_gone() -> bool {
    let Ok(terminal) = keyboard() else { return false };
    loop {
        // Errors and hangups are reported without asking for any event.
        let mut polled = [PollFd::new(terminal.as_fd(), PollFlags::empty())];
        match poll(&mut polled, PollTimeout::from(POLL_INTERVAL)) {
            Ok(0) | Err(nix::errno::Errno::EINTR) => {}
            Ok(_) => {
                let [terminal] = polled;
                let is_gone = |events: PollFlags| events.intersects(PollFlags::POLLHUP | PollFlags::POLLERR);
                return terminal.revents().is_some_and(is_gone);
            }
            Err(_) => return false,
        }
    }
}

/// Opens the terminal that keys are read from.
fn keyboard() -> io::Result<File> {
    let stdin = stdin();
    if stdin.is_terminal() { Ok(File::from(stdin.as_fd().try_clone_to_owned()?)) } else { File::open("/dev/tty") }
}

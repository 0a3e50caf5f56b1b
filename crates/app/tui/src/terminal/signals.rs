//! Turns signals into events.
//!
//! After a signal that ends it, the UI thread restores the terminal, finishes its saves, and returns. If it doesn't restore
//! the terminal, for example because its output is blocked, the process is ended without it.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::thread::{Builder, sleep};
use std::time::{Duration, Instant};

use kafkascope_base::threads::Refused;

use nix::sys::signal::{SigSet, Signal, killpg, raise};
use nix::unistd::{getpgrp, tcgetpgrp};
pub(crate) use signal_hook::consts::SIGHUP;
use signal_hook::consts::{SIGALRM, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGVTALRM, SIGWINCH, SIGXCPU};
use signal_hook::iterator::{Handle, Signals};

use super::{Incoming, Sink, modes, screen};

/// Without a handler, these would end the process and leave the terminal raw.
const ENDING: [i32; 9] = [SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGALRM, SIGVTALRM, SIGXCPU];
/// Time for the UI thread to return before the process is ended.
const EXIT_TIMEOUT: Duration = Duration::from_secs(2);
/// Time for restoring the terminal after that. It may not accept output any more.
const RESTORE_TIMEOUT: Duration = Duration::from_millis(300);
/// Time for completing recordings after SIGHUP, once the UI has returned.
const HANGUP_TIMEOUT: Duration = Duration::from_secs(5);
/// A signal that comes this soon after the first one only repeats it, as when `timeout` signals a process and its group.
const REPETITION: Duration = Duration::from_millis(300);
/// Time for signals to arrive that were sent while the process was stopped.
const SIGNAL_TIMEOUT: Duration = Duration::from_millis(50);

/// Receives signals on separate threads.
#[derive(Clone)]
pub(super) struct SignalHandler(Arc<State>);

struct State {
    send: Sink,
    registered: Handle,
    /// Whether the UI was asked to end.
    is_ending: AtomicBool,
    /// The next SIGTSTP is the one that the UI has sent to its own job.
    is_stopping_job: AtomicBool,
    /// When the UI has restored the terminal to finish a save.
    released: OnceLock<Instant>,
    /// Whether the UI has returned.
    has_returned: AtomicBool,
}

/// Blocks SIGTSTP so that the UI can wait for it. Call this before starting threads, which inherit the mask.
///
/// With a handler instead, the process would stop even where nothing could resume it.
pub(super) fn prepare() {
    let _ = suspend_signal().thread_block();
}

fn suspend_signal() -> SigSet {
    SigSet::from(Signal::SIGTSTP)
}

impl SignalHandler {
    /// Starts handling the signals that end or suspend the UI.
    pub(super) fn start(send: Sink) -> io::Result<Self> {
        let signals = Signals::new(ENDING)?;
        kafkascope_os::signals::take_over(&ENDING);
        let handler = Self(Arc::new(State {
            send,
            registered: signals.handle(),
            is_ending: AtomicBool::new(false),
            is_stopping_job: AtomicBool::new(false),
            released: OnceLock::new(),
            has_returned: AtomicBool::new(false),
        }));
        let receiver = handler.clone();
        Builder::new().spawn(move || receiver.receive(signals)).map_err(Refused)?;
        let state = Arc::clone(&handler.0);
        let wait_for_suspending = move || {
            while suspend_signal().wait().is_ok() {
                if !state.is_stopping_job.swap(false, Ordering::Relaxed) {
                    (state.send)(Incoming::Suspend);
                }
            }
        };
        Builder::new().spawn(wait_for_suspending).map_err(Refused)?;
        Ok(handler)
    }

    /// Also reports changes of the size. From the start, they could interrupt the query for the background color.
    pub(super) fn watch_size(&self) -> io::Result<()> {
        self.0.registered.add_signal(SIGWINCH)
    }

    fn receive(&self, mut signals: Signals) {
        // The mask is inherited, and programs such as perf block this signal.
        let _ = SigSet::from(Signal::SIGWINCH).thread_unblock();
        for signal in signals.forever() {
            match signal {
                SIGWINCH => (self.0.send)(Incoming::Resize(screen::area())),
                _ => self.end(signal),
            }
        }
    }

    pub(super) fn is_ending(&self) -> bool {
        self.0.is_ending.load(Ordering::Relaxed)
    }

    /// Notes that the UI has taken a signal, but needs time for a save.
    pub(super) fn set_released(&self) {
        self.0.released.get_or_init(Instant::now);
    }

    /// Notes that the UI has returned. From now on, signals end the process.
    pub(super) fn set_returned(&self) {
        self.0.has_returned.store(true, Ordering::Relaxed);
    }

    /// Stops the other processes of a pipeline, as Ctrl-Z does outside of raw mode. The shell waits for all of them.
    fn stop_job(&self) {
        let job = getpgrp();
        if tcgetpgrp(io::stdout()) != Ok(job) {
            return;
        }
        self.0.is_stopping_job.store(true, Ordering::Relaxed);
        if killpg(job, Signal::SIGTSTP).is_ok() {
            // This process gets the signal too, and must not take it for another request.
            wait_until(RESTORE_TIMEOUT, || !self.0.is_stopping_job.load(Ordering::Relaxed));
        }
    }

    /// Suspends the process with its job. Returns when it's resumed.
    pub(super) fn suspend(&self) -> io::Result<()> {
        // The signal is pending until it is unblocked. If the shell resumes the job before that, the signal is discarded.
        raise(Signal::SIGTSTP)?;
        self.stop_job();
        let signal = suspend_signal();
        signal.thread_unblock()?;
        signal.thread_block()?;
        // A signal that ends a suspended process also resumes it.
        wait_until(SIGNAL_TIMEOUT, || self.is_ending());
        self.0.is_stopping_job.store(false, Ordering::Relaxed);
        Ok(())
    }

    /// Asks the UI to end, and ends the process if it doesn't.
    pub(super) fn end(&self, signal: i32) {
        let has_returned = || self.0.has_returned.load(Ordering::Relaxed);
        if !has_returned() {
            let released = self.0.released.get();
            if released.is_some_and(|since| signal == SIGHUP || since.elapsed() < REPETITION) {
                return;
            }
            self.0.is_ending.store(true, Ordering::Relaxed);
            (self.0.send)(Incoming::End(signal));
            if wait_until(EXIT_TIMEOUT, || has_returned() || released.is_none() && self.0.released.get().is_some()) {
                return;
            }
            if let Ok(restoring) = Builder::new().spawn(modes::leave) {
                wait_until(RESTORE_TIMEOUT, || restoring.is_finished());
            }
        } else if signal == SIGHUP {
            // One closed terminal is reported several times: by a read, by the shell and by the kernel.
            sleep(HANGUP_TIMEOUT);
        }
        kafkascope_os::files::remove_unpublished();
        std::process::exit(128 + signal);
    }
}

/// Returns whether the condition was met in time.
fn wait_until(timeout: Duration, is_met: impl Fn() -> bool) -> bool {
    let since = Instant::now();
    while !is_met() && since.elapsed() < timeout {
        sleep(Duration::from_millis(5));
    }
    is_met()
}

//! Ctrl-C and SIGTERM for commands that print. The terminal UI handles signals itself.

use std::io::{self, Write};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

use anyhow::Context;

/// Locked while a message is being written.
static MESSAGE: Mutex<()> = Mutex::new(());
/// Set when the process ends after the current message.
static IS_ENDING: AtomicBool = AtomicBool::new(false);
/// Counts starts and ends of writes, so it is odd during one.
static WRITES: AtomicU64 = AtomicU64::new(0);
/// Time after which a blocked write is given up: nobody reads the output.
const WRITE_TIMEOUT: Duration = Duration::from_secs(2);

/// Runs a write that may block. Only that cuts the last message short; slow decoding doesn't.
pub fn writing<T>(write: impl FnOnce() -> T) -> T {
    WRITES.fetch_add(1, Ordering::Relaxed);
    let result = write();
    WRITES.fetch_add(1, Ordering::Relaxed);
    result
}

/// Defers the end of the process while it exists, see [`defer`].
type Deferred = MutexGuard<'static, ()>;

/// Defers the end of the process until the guard is dropped, so that output ends with a complete message.
pub fn defer() -> Deferred {
    while IS_ENDING.load(Ordering::Relaxed) {
        thread::sleep(WRITE_TIMEOUT);
    }
    MESSAGE.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A writer that [defers](defer) the end of the process from each write to the next flush.
pub struct WholeMessages<W> {
    out: W,
    incomplete: Option<Deferred>,
}

impl<W> WholeMessages<W> {
    pub fn new(out: W) -> Self {
        Self { out, incomplete: None }
    }
}

impl<W: Write> Write for WholeMessages<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.incomplete.get_or_insert_with(defer);
        self.out.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        let _complete = self.incomplete.take();
        self.out.flush()
    }
}

/// Ends the process on a signal, after the current message and `clean_up`. With `stop`, the first signal only sets
/// that.
pub fn listen(stop: Option<Arc<AtomicBool>>, clean_up: fn()) -> anyhow::Result<()> {
    imp::listen(stop, clean_up).context("cannot handle signals")
}

/// Ends the process as a signal does. Shells look at that to know whether the user has interrupted it.
pub fn die_of(signal: i32) -> ! {
    if !is_process_one() {
        // It only fails for unknown signals.
        let _ = signal_hook::low_level::emulate_default_handler(signal);
    }
    signal_hook::low_level::exit(128 + signal)
}

/// The first process of a container gets no signal that it has no handler for, not even from itself.
fn is_process_one() -> bool {
    cfg!(unix) && std::process::id() == 1
}

pub(crate) use self::imp::protect_temporary_files;
#[cfg(unix)]
pub use self::imp::{ending, ignores_hangup, prepare, take_over};

#[cfg(unix)]
mod imp {
    use std::io;
    use std::process::Command;
    use std::sync::atomic::{AtomicBool, Ordering};
    use std::sync::{Arc, Mutex, Once, OnceLock};
    use std::thread::{Builder, sleep};
    use std::time::{Duration, Instant};

    use kafkascope_base::threads::{self, lock};
    use signal_hook::consts::{
        SIGABRT, SIGALRM, SIGHUP, SIGINT, SIGPROF, SIGQUIT, SIGSYS, SIGTERM, SIGTRAP, SIGUSR1, SIGUSR2, SIGVTALRM,
        SIGXCPU, SIGXFSZ,
    };
    use signal_hook::flag;
    use signal_hook::iterator::Signals;

    use super::{IS_ENDING, MESSAGE, WRITE_TIMEOUT, WRITES, die_of, is_process_one};

    /// Signals within this time are one request to stop: `timeout` signals its command, and then the whole process group.
    const SAME_REQUEST: Duration = Duration::from_millis(100);

    /// For process 1: the signals that end other processes, and whether each still ends this one.
    static FATAL: OnceLock<Vec<(i32, Arc<AtomicBool>)>> = OnceLock::new();

    /// The signals whose handlers clean up themselves.
    static TAKEN_OVER: Mutex<Vec<i32>> = Mutex::new(Vec::new());

    /// The signals that end this process unless it handles them. Those of crashes can't be handled.
    pub fn ending() -> Vec<i32> {
        let mut signals = vec![SIGINT, SIGTERM, SIGQUIT, SIGUSR1, SIGUSR2, SIGALRM, SIGVTALRM, SIGPROF, SIGXCPU];
        signals.extend([SIGABRT, SIGTRAP, SIGSYS]);
        #[cfg(target_os = "linux")]
        {
            use nix::libc::{SIGIO, SIGPWR, SIGRTMAX, SIGRTMIN, SIGSTKFLT};
            signals.extend([SIGIO, SIGPWR, SIGSTKFLT].into_iter().chain(SIGRTMIN()..=SIGRTMAX()));
        }
        signals.retain(|signal| status_ignores(*signal) != Some(true));
        signals.extend((ignores_hangup() == Some(false)).then_some(SIGHUP));
        signals
    }

    /// From now on, a signal that nothing has [taken over](take_over) removes the temporary files before it ends the process.
    pub(crate) fn protect_temporary_files() {
        static STARTED: Once = Once::new();
        STARTED.call_once(|| {
            // Without this, a signal only leaves a file, which is no reason not to write it.
            let Ok(mut signals) = Signals::new([0; 0]) else { return };
            let handle = signals.handle();
            let receive = move || {
                let is_fatal = |signal: &i32| !lock(&TAKEN_OVER).contains(signal);
                if let Some(signal) = signals.forever().find(is_fatal) {
                    crate::files::remove_unpublished();
                    crate::progress::remove();
                    die_of(signal);
                }
            };
            if Builder::new().spawn(receive).is_ok() {
                // Debuggers reserve some.
                let handled: Vec<i32> = ending().into_iter().filter(|it| handle.add_signal(*it).is_ok()).collect();
                spare_process_one(&handled);
            }
        });
    }

    /// Call it before anything is written.
    pub fn prepare() {
        // Without a handler, a file that exceeds `ulimit -f` ends the process. With one, writing fails.
        let _ = flag::register(SIGXFSZ, Arc::default());
        prepare_process_one();
    }

    /// Lets signals end process 1 like any other, until a handler [takes them over](take_over).
    fn prepare_process_one() {
        if !is_process_one() {
            return;
        }
        let register = |signal| {
            let is_fatal = Arc::new(AtomicBool::new(true));
            flag::register_conditional_shutdown(signal, 128 + signal, Arc::clone(&is_fatal)).ok()?;
            Some((signal, is_fatal))
        };
        let hangup = (ignores_hangup() == Some(false)).then_some(SIGHUP);
        let signals = [SIGINT, SIGTERM, SIGQUIT, SIGUSR1, SIGUSR2, SIGALRM, SIGXCPU].into_iter().chain(hangup);
        FATAL.get_or_init(|| signals.filter_map(register).collect());
    }

    /// Says that these signals have just got a handler.
    pub fn take_over(signals: &[i32]) {
        lock(&TAKEN_OVER).extend(signals);
        spare_process_one(signals);
    }

    fn spare_process_one(signals: &[i32]) {
        for (_, is_fatal) in FATAL.get().into_iter().flatten().filter(|(signal, _)| signals.contains(signal)) {
            is_fatal.store(false, Ordering::SeqCst);
        }
    }

    pub(super) fn listen(mut stop: Option<Arc<AtomicBool>>, clean_up: fn()) -> io::Result<()> {
        let mut signals = Signals::new([SIGINT, SIGTERM])?;
        if ignores_hangup() == Some(false) {
            signals.add_signal(SIGHUP)?;
        }
        take_over(&[SIGINT, SIGTERM, SIGHUP]);
        threads::spawn(move || {
            loop {
                let Some(signal) = signals.wait().next() else { continue };
                match stop.take() {
                    Some(stop) => {
                        stop.store(true, Ordering::Relaxed);
                        sleep(SAME_REQUEST);
                        signals.pending().for_each(drop);
                    }
                    None => end(signal, &mut signals, clean_up),
                }
            }
        });
        Ok(())
    }

    /// Whether the process runs under `nohup`, which a handler would undo. Asking `sigaction` would need unsafe code.
    pub fn ignores_hangup() -> Option<bool> {
        status_ignores(SIGHUP).or_else(child_ignores_hangup)
    }

    /// For systems without `/proc`: a child inherits that a signal is ignored, and then survives it.
    fn child_ignores_hangup() -> Option<bool> {
        let output = Command::new("/bin/sh").args(["-c", "kill -HUP $$"]).env_clear().output().ok()?;
        Some(output.status.success())
    }

    fn status_ignores(signal: i32) -> Option<bool> {
        static IGNORED: OnceLock<Option<u128>> = OnceLock::new();
        let read = || {
            let status = std::fs::read_to_string("/proc/self/status").ok()?;
            u128::from_str_radix(status.split_once("SigIgn:")?.1.split_whitespace().next()?, 16).ok()
        };
        IGNORED.get_or_init(read).map(|mask| mask & 1 << (signal - 1) != 0)
    }

    fn end(signal: i32, signals: &mut Signals, clean_up: fn()) {
        IS_ENDING.store(true, Ordering::Relaxed);
        let (mut since, mut writes) = (Instant::now(), 0);
        let mut complete = MESSAGE.try_lock();
        while complete.is_err() && since.elapsed() < WRITE_TIMEOUT && signals.pending().next().is_none() {
            sleep(Duration::from_millis(5));
            complete = MESSAGE.try_lock();
            let before = std::mem::replace(&mut writes, WRITES.load(Ordering::Relaxed));
            if writes != before || writes.is_multiple_of(2) {
                since = Instant::now();
            }
        }
        clean_up();
        die_of(signal);
    }
}

#[cfg(not(unix))]
mod imp {
    use std::io;
    use std::sync::Arc;
    use std::sync::atomic::AtomicBool;

    use signal_hook::consts::{SIGINT, SIGTERM};
    use signal_hook::flag;

    pub(crate) fn protect_temporary_files() {}

    pub(super) fn listen(stop: Option<Arc<AtomicBool>>, _: fn()) -> io::Result<()> {
        let Some(stop) = stop else { return Ok(()) };
        for signal in [SIGINT, SIGTERM] {
            flag::register_conditional_shutdown(signal, 128 + signal, stop.clone())?;
            flag::register(signal, stop.clone())?;
        }
        Ok(())
    }
}

//! What signals do to a command.
//!
//! After Ctrl-C while a pipe is read, the command completes its result for what has arrived, and then dies of the
//! signal.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock};

use kafkascope_os::{files, progress, signals};
use kafkascope_traffic::capture::InputDescription;

/// Set by the signal that ends the input.
static STOP: LazyLock<Arc<AtomicBool>> = LazyLock::new(Arc::default);
/// Whether Ctrl-C ends a pipe first, and the process only after its result.
static IS_DEFERRED: AtomicBool = AtomicBool::new(false);

/// The flag with which inputs have to be opened.
pub(super) fn stop() -> Arc<AtomicBool> {
    Arc::clone(&STOP)
}

/// Handles signals for a command that reads this input.
pub(super) fn listen(input: InputDescription, follow: bool) -> anyhow::Result<()> {
    // A signal is the regular end of following, so the command succeeds.
    if follow {
        return handle_signals(Some(stop()));
    }
    if input.is_transient() { defer_ctrl_c() } else { handle_signals(None) }
}

/// Ends the process on a signal without leaving incomplete messages, temporary files or capturing programs. With
/// `stop`, the first signal only sets that.
pub(super) fn handle_signals(stop: Option<Arc<AtomicBool>>) -> anyhow::Result<()> {
    signals::listen(stop, clean_up)
}

/// Says that the input has been read. Unless Ctrl-C has ended it, the next one is meant for the remaining work.
pub(super) fn end_of_input() {
    if !STOP.load(Ordering::Relaxed) {
        IS_DEFERRED.store(false, Ordering::Relaxed);
    }
}

/// Ends the process if Ctrl-C was deferred. Shells and scripts know from this that the result is partial.
pub(super) fn finish() {
    if IS_DEFERRED.load(Ordering::Relaxed) && STOP.load(Ordering::Relaxed) {
        die_of(signal_hook::consts::SIGINT);
    }
}

/// Removes what a process that dies of a signal would leave behind.
fn clean_up() {
    files::remove_unpublished();
    progress::remove();
    #[cfg(unix)]
    kafkascope_live::stop_all();
}

fn die_of(signal: i32) {
    clean_up();
    signals::die_of(signal);
}

#[cfg(unix)]
fn defer_ctrl_c() -> anyhow::Result<()> {
    use anyhow::Context;
    use kafkascope_base::threads;
    use signal_hook::consts::SIGINT;

    IS_DEFERRED.store(true, Ordering::Relaxed);
    let mut signals = register().context("cannot handle signals")?;
    threads::spawn(move || {
        let mut signals = signals.forever();
        let Some(first) = signals.next() else { return };
        if first == SIGINT && IS_DEFERRED.load(Ordering::Relaxed) {
            die_of(signals.next().unwrap_or(first));
            return;
        }
        // Any other signal ends the process as it does for a file: after the current message.
        if handle_signals(None).is_err() || signal_hook::low_level::raise(first).is_err() {
            die_of(first);
        }
    });
    Ok(())
}

#[cfg(unix)]
fn register() -> std::io::Result<signal_hook::iterator::Signals> {
    use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};

    // The handler itself sets the flag. A thread could come too late if the writer dies of the same Ctrl-C.
    signal_hook::flag::register(SIGINT, stop())?;
    let signals = signal_hook::iterator::Signals::new([SIGINT, SIGTERM])?;
    if signals::ignores_hangup() == Some(false) {
        signals.add_signal(SIGHUP)?;
    }
    signals::take_over(&[SIGINT, SIGTERM, SIGHUP]);
    Ok(signals)
}

/// Nothing ends the wait for a pipe here, so Ctrl-C has to end the process.
#[cfg(not(unix))]
fn defer_ctrl_c() -> anyhow::Result<()> {
    handle_signals(None)
}

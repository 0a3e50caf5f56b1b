//! A line on the terminal that shows how far a long command has got.
//!
//! Everything else that is written to the terminal goes through [`hidden`], so that the two never mix.

use std::io::{self, Write};
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use kafkascope_base::units;

/// The line appears when nothing was written to the terminal for this long.
const SILENCE: Duration = Duration::from_secs(1);
const INTERVAL: Duration = Duration::from_millis(100);

struct Terminal {
    is_shown: bool,
    last_output: Option<Instant>,
}

static TERMINAL: Mutex<Terminal> = Mutex::new(Terminal { is_shown: false, last_output: None });

fn terminal() -> MutexGuard<'static, Terminal> {
    TERMINAL.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Terminal {
    fn draw(&mut self, text: &str) {
        if std::mem::replace(&mut self.is_shown, !text.is_empty()) || self.is_shown {
            // The cursor stays at the start, so that the output of other programs in a pipe replaces the line.
            let _ = io::stderr().write_all(format!("\r\x1b[K{text}\r").as_bytes());
        }
    }
}

/// Removes the line while something else is written to the terminal.
pub fn hidden<T>(write: impl FnOnce() -> T) -> T {
    let mut terminal = terminal();
    terminal.draw("");
    let result = write();
    terminal.last_output = Some(Instant::now());
    result
}

/// Removes the line before the process ends, unless another thread is writing.
pub fn remove() {
    if let Ok(mut terminal) = TERMINAL.try_lock() {
        terminal.draw("");
    }
}

/// Shows the line until it is dropped.
#[derive(Debug)]
pub struct Progress(Option<(Sender<()>, JoinHandle<()>)>);

impl Progress {
    /// `describe` returns the current text.
    pub fn start(describe: impl Fn() -> String + Send + 'static) -> Self {
        let (stop, stopped) = mpsc::channel();
        terminal().last_output = Some(Instant::now());
        let thread = thread::Builder::new().spawn(move || {
            while stopped.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout) {
                let mut terminal = terminal();
                if terminal.last_output.is_none_or(|last| last.elapsed() >= SILENCE) {
                    terminal.draw(&describe());
                }
            }
            terminal().draw("");
        });
        // Without a thread, there is no line.
        Self(thread.ok().map(|thread| (stop, thread)))
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if let Some((stop, thread)) = self.0.take() {
            drop(stop);
            // A panic has been reported already.
            let _ = thread.join();
        }
    }
}

/// `reading 42 % (1.2 GiB of 2.9 GiB)`. The size of compressed files isn't known.
pub fn reading(done: u64, total: Option<u64>) -> String {
    let size = |bytes| {
        let mut text = String::new();
        units::bytes(&mut text, bytes);
        text
    };
    match total.filter(|total| *total >= done.max(1)) {
        Some(total) => format!("reading {} % ({} of {})", done.saturating_mul(100) / total, size(done), size(total)),
        None => format!("reading ({})", size(done)),
    }
}

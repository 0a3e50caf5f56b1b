//! Replaces signal handling on systems without signals.

use std::io;
use std::time::Duration;

/// Never receives a signal.
#[derive(Debug, Clone)]
pub(crate) struct SignalHandler;

/// Longest sleep of the UI thread, which only keys can wake.
pub(crate) const LONGEST_SLEEP: Duration = Duration::from_millis(50);

pub(crate) fn wake() {}

pub(crate) fn block_suspend() {}

#[allow(clippy::unused_self, clippy::unnecessary_wraps, reason = "has the same interface as with signals")]
impl SignalHandler {
    pub(crate) fn start(_: fn() -> io::Result<()>) -> io::Result<Self> {
        Ok(Self)
    }

    pub(crate) fn end_signal(&self) -> Option<i32> {
        None
    }

    pub(crate) fn take_suspend(&self) -> bool {
        false
    }

    pub(crate) fn set_terminal(&self, _: bool) {}

    pub(crate) fn has_terminal(&self) -> bool {
        true
    }

    pub(crate) fn set_returned(&self) {}

    pub(crate) fn suspend(&self) -> io::Result<()> {
        Ok(())
    }
}

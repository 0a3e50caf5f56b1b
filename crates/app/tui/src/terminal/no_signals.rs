//! Replaces signal handling on systems without signals.

use std::io;

use super::{Incoming, Sink};

/// Stands for a closed terminal, so that the exit code is the same as on Unix.
pub(crate) const SIGHUP: i32 = 1;

/// Never receives a signal.
#[derive(Clone)]
pub(super) struct SignalHandler(Sink);

pub(super) fn prepare() {}

#[expect(clippy::unused_self, clippy::unnecessary_wraps, reason = "has the same interface as with signals")]
impl SignalHandler {
    pub(super) fn start(send: Sink) -> io::Result<Self> {
        Ok(Self(send))
    }

    pub(super) fn watch_size(&self) -> io::Result<()> {
        Ok(())
    }

    pub(super) fn set_released(&self) {}

    pub(super) fn set_returned(&self) {}

    pub(super) fn end(&self, signal: i32) {
        (self.0)(Incoming::End(signal));
    }
}

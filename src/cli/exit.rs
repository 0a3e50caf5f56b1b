//! How a command ends, and the exit code for that.

use std::io;

use anyhow::bail;
use kafkascope_os::notes::Notes;

use super::terminal::log;

/// How a successful command ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum End {
    Done,
    /// There are findings that `--fail-on` asks for.
    Found,
    /// An input is damaged or truncated; everything readable was processed.
    Damaged,
    /// Messages of a stream went by before a name or a cluster was known that the result depends on.
    Partial,
    /// A signal ended the terminal UI, or the command of a proxy.
    Signal(i32),
    /// The command of a proxy has failed with this exit code.
    Command(u8),
}

impl End {
    /// This end, unless it is [`End::Done`] and an earlier step has had another.
    pub(super) fn or(self, earlier: Option<Self>) -> Self {
        if self == Self::Done { earlier.unwrap_or(self) } else { self }
    }
}

/// Reports an error and returns the exit code.
pub(super) fn code(outcome: anyhow::Result<End>) -> u8 {
    match outcome {
        Ok(End::Done) => 0,
        Ok(End::Found) => 1,
        Ok(End::Damaged | End::Partial) => 3,
        Ok(End::Command(code)) => code,
        // The convention of shells.
        Ok(End::Signal(signal)) => u8::try_from(signal).map_or(u8::MAX, |signal| signal.saturating_add(128)),
        Err(error) if is_broken_pipe(&error) => 0,
        Err(error) => {
            log(&format!("{error:#}"));
            2
        }
    }
}

pub(super) fn is_broken_pipe(error: &anyhow::Error) -> bool {
    let mut causes = error.chain().filter_map(|cause| cause.downcast_ref::<io::Error>());
    causes.any(|cause| cause.kind() == io::ErrorKind::BrokenPipe)
}

/// Fails if a proxy couldn't save everything. Its notes have the reason.
pub(super) fn check_recording(notes: &Notes) -> anyhow::Result<()> {
    if notes.has_recording_failed() {
        bail!("the recording is incomplete");
    }
    Ok(())
}

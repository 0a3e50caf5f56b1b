//! Prints the packets of a recording. Neither a slow nor a closed output affects what is saved.

use std::io::{self, Write};

use kafkascope_pipeline::Summary;

use crate::cli::terminal::log;

/// Bytes of packets that wait for the viewer, if the source has no option for the size of its buffer.
pub(in crate::cli) const DEFAULT_BACKLOG: usize = 32 << 20;

/// Runs a format with an output whose failure is put off for as long as the recording of this `name` goes on.
pub(super) fn outlast_output(
    out: &mut dyn Write,
    name: String,
    is_recording: &dyn Fn() -> bool,
    format: impl FnOnce(&mut dyn Write) -> io::Result<Summary>,
) -> io::Result<Summary> {
    let mut out = OptionalOutput { out, name, is_recording, failure: None };
    let summary = format(&mut out)?;
    match out.failure {
        Some(error) if error.kind() != io::ErrorKind::BrokenPipe => Err(error),
        _ => Ok(summary),
    }
}

/// An output that discards everything after its first failure.
struct OptionalOutput<'a> {
    out: &'a mut dyn Write,
    /// That of the recording.
    name: String,
    is_recording: &'a dyn Fn() -> bool,
    failure: Option<io::Error>,
}

impl OptionalOutput<'_> {
    fn attempt(&mut self, write: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> io::Result<()> {
        if self.failure.is_some() {
            return Ok(());
        }
        let Err(error) = write(self.out) else { return Ok(()) };
        if !(self.is_recording)() {
            return Err(error);
        }
        // A signal would wait for the rest of the message until it is flushed.
        let _ = self.out.flush();
        let cause = match error.kind() {
            io::ErrorKind::BrokenPipe => "the output was closed".to_owned(),
            _ => error.to_string(),
        };
        log(&format!("{cause}; the recording to {} goes on", self.name));
        self.failure = Some(error);
        Ok(())
    }
}

impl Write for OptionalOutput<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.attempt(|out| out.write_all(bytes))?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.attempt(|out| out.flush())
    }
}

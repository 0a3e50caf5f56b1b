//! Prints the packets of a recording. Neither a slow nor a closed output affects what is saved.

use std::io::{self, Write};

use kafkascope_base::units::counted;
use kafkascope_live::Relayed;
use kafkascope_pipeline::Summary;

use super::Recording;
use crate::cli::args::Common;
use crate::cli::common;

/// Bytes of packets that wait for the viewer, if the source has no option for the size of its buffer.
pub(in crate::cli) const DEFAULT_BACKLOG: usize = 32 << 20;

impl Recording {
    /// Lets a viewer that prints say when it starts to miss packets.
    pub(in crate::cli) fn report_first_skip(relayed: Relayed, common: &Common) -> Relayed {
        if common.quiet {
            return relayed;
        }
        relayed.on_first_skip(|| common::log("the output can't keep up and skips packets; -w isn't affected"))
    }

    /// Adds the packets that only the viewer has missed to its summary, because its results lack them.
    pub(in crate::cli) fn count_skipped(&self, summary: &mut Summary, common: &Common) {
        let skipped = self.relay.skipped();
        if skipped > 0 {
            summary.drops = summary.drops.saturating_add(skipped);
            let packets = counted(skipped, "packet counts", "packets count");
            common::note(&format!("{packets} as dropped only because the output couldn't keep up"), common);
        }
    }

    /// Runs a format to the end of the capture, even if its output fails while `is_recording`. The messages must still
    /// be read, because `--count` and `--keep-on` depend on them.
    pub(in crate::cli) fn outlast_output(
        &self,
        out: &mut dyn Write,
        is_recording: &dyn Fn() -> bool,
        format: impl FnOnce(&mut dyn Write) -> io::Result<Summary>,
    ) -> io::Result<Summary> {
        let mut out = OptionalOutput { out, name: self.name(), is_recording, failure: None };
        let summary = format(&mut out)?;
        match out.failure {
            Some(error) if error.kind() != io::ErrorKind::BrokenPipe => Err(error),
            _ => Ok(summary),
        }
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
        common::log(&format!("{cause}; the recording to {} goes on", self.name));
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

//! `-i -`, and `-i` with a named pipe.

use anyhow::bail;
use kafkascope_live::{Clock, DEFAULT_SNAP_LENGTH, PipeFeed, PipeStop};
use kafkascope_tui::Subject;

use crate::cli::args::InterfaceArgs;
use crate::cli::context::Context;
use crate::cli::exit::End;
use crate::cli::session::{Control, Origin, Session, Source};

/// Reads the pipe until it ends, a limit is reached, or the user ends the session.
pub(super) fn capture(interface: &InterfaceArgs, session: Session<'_>, context: &Context) -> anyhow::Result<End> {
    let options = interface.options();
    let of_capturing_program = [
        ("a capture filter", interface.capture_filter.is_some()),
        ("--snaplen", options.snap_length != DEFAULT_SNAP_LENGTH),
        ("--promiscuous", options.promiscuous),
    ];
    if let Some((option, _)) = of_capturing_program.into_iter().find(|(_, is_given)| *is_given) {
        bail!("{option} can't apply to a pipe; give it to the program that captures");
    }
    let buffer = (interface.buffer as usize) << 20;
    let source = Source { duration: interface.limits.duration, buffer, origin: Origin::Pipe, clock: Clock::System };
    let subject = Subject { name: options.interface.clone(), ..Subject::default() };
    let recording = session.recording();
    session.run(subject, source, || {
        let recorder = recording.as_ref().map(|recording| recording.start(context)).transpose()?;
        Ok(PipeFeed::new(&options, context.input.topics.brokers().own_login().as_ref(), recorder))
    })
}

impl Control for PipeStop {
    fn drain(&self) {
        self.stop();
    }
}

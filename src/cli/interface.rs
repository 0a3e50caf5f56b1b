//! Opens a network interface for `live`, and for the commands that get `-i` in place of a file.

mod hints;
mod pipe;

use kafkascope_base::units::plural;
use kafkascope_live::{Place, Stop};
use kafkascope_tui::Subject;

use super::args::{InterfaceArgs, LimitArgs};
use super::context::Context;
use super::exit::End;
use super::session::{Control, Origin, Session, Source, Totals, start_limit};
use super::terminal::log;

/// Captures until a limit is reached, or the user ends the session.
pub(super) fn capture(interface: &InterfaceArgs, session: Session<'_>, context: &Context) -> anyhow::Result<End> {
    let mut options = interface.options();
    if !interface.is_elsewhere() {
        if kafkascope_live::is_pipe(&options.interface) {
            return pipe::capture(interface, session, context);
        }
        options.interface = kafkascope_live::interface_with_number(&options.interface).unwrap_or(options.interface);
    }
    let explain = |error| hints::explain(error, &options, &context.input);
    // `ssh` may ask questions, so this precedes the terminal UI.
    let note = |text: &str| context.terminal.note(text);
    let place = Place::reach(interface.pid, interface.ssh.as_deref(), &options, &note).map_err(explain)?;
    let source = Source {
        duration: interface.limits.duration,
        buffer: (interface.buffer as usize) << 20,
        origin: if interface.ssh.is_none() { Origin::LocalInterface } else { Origin::RemoteInterface },
        clock: place.clock(),
    };

    let listening = place.listening(&options);
    let subject = Subject { name: place.name(&options), listening: Some(listening.clone()), ..Subject::default() };
    let recording = session.recording();
    let has_notes = !session.is_interactive() && !context.terminal.is_quiet;
    let needs_ctrl_c = session.waits_for_end() && interface.limits == LimitArgs::default();
    let is_over = start_limit(source.duration);
    let start = || {
        let mut live = place.start(&options, &is_over).map_err(explain)?;
        if let Some(login) = context.input.topics.brokers().own_login() {
            live.mask(&login);
        }
        if let Some(recording) = &recording {
            live.record(recording.start(context)?, &options);
        }
        if has_notes && !live.is_stopped() {
            // A program that reads the summary may expect nothing else from a capture without problems.
            if !context.output.style.has_json_summary {
                log(&listening.text());
                if needs_ctrl_c {
                    log("ctrl-c ends the capture and prints the result; to set a limit, add --duration");
                }
            }
            listening.report_link(log);
        }
        let stop = live.stop();
        Ok((live.into_feed(), stop))
    };
    session.run(subject, source, start)
}

impl Control for Stop {
    fn drain(&self) {
        self.drain();
    }

    fn stop(&self) {
        self.stop();
    }

    fn notes(&self) -> Vec<String> {
        Vec::from_iter(self.cause())
    }

    fn count_drops(&self) -> Option<u64> {
        self.count_drops()
    }

    fn totals(&self, Totals { packets, messages }: Totals, has_json_summary: bool) -> Option<String> {
        // A program that reads the summary may expect nothing else, unless that lacks the drops.
        if has_json_summary {
            return self.drops();
        }
        let drops = match self.count_drops() {
            None => "drops unknown".to_owned(),
            Some(drops @ 1..) if self.may_count_copies() => format!("at most {drops} dropped"),
            Some(drops) => format!("{drops} dropped"),
        };
        let packets = plural(packets, "packet(s) read");
        Some(format!("{packets}, {drops}, {}", plural(messages, "Kafka message(s)")))
    }
}

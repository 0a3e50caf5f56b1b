//! Shows packets as they arrive from an interface or a proxy, until a limit is reached or the user ends it.

mod modes;

use std::cell::Cell;
use std::io::Read;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Once, OnceLock};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::bail;
use kafkascope_base::threads;
use kafkascope_base::units;
use kafkascope_live::{Backlog, Clock, Relay, RelayOptions, RelayState, Room};
use kafkascope_pipeline::Summary;
use kafkascope_traffic::capture::{CaptureError, Captures, EndTime, OpenError, Reread, Spool};
use kafkascope_tui::{Document, InputControl, Subject};

use super::args::SessionArgs;
use super::context::Context;
use super::exit::{self, End};
use super::open::Timeouts;
use super::reading::Reader;
use super::recording::Recording;
use super::terminal::log;
use super::{interruption, open};

/// How often to check whether the session has to end.
const TICK: Duration = Duration::from_millis(50);
/// A source gets this long to start, even if `--duration` is shorter.
const TIME_TO_START: Duration = Duration::from_secs(3);
/// Less than this is always on its way.
const NOTABLE_BACKLOG: u64 = 1 << 20;

/// A session whose options are valid.
pub(super) struct Session<'a> {
    context: &'a Context,
    recording: Option<Recording>,
    /// None for the terminal UI.
    reader: Option<Reader<'a>>,
}

/// What a session has to know about its source of packets.
#[derive(Clone, Copy)]
pub(super) struct Source {
    /// The time after which the session ends it.
    pub(super) duration: Option<Duration>,
    /// Bytes of packets that can wait to be shown.
    pub(super) buffer: usize,
    pub(super) origin: Origin,
    /// The clock that the packets have their times from.
    pub(super) clock: Clock,
}

/// Where the packets of a source come from.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    /// The age of a packet shows how full the buffer is, so a command that prints can give up busy connections in time.
    LocalInterface,
    /// Packets may be late for other reasons, such as the network.
    RemoteInterface,
    Proxy,
    /// Packets may be of any age.
    Pipe,
}

/// A session whose source is about to deliver.
struct Running<'a> {
    context: &'a Context,
    recording: Option<Recording>,
    source: Source,
}

/// Ends a source of packets from any thread.
pub(super) trait Control: Clone + Send + Sync + 'static {
    /// Ends it after all packets up to now.
    fn drain(&self);

    /// Ends it when nobody needs the last packets.
    fn stop(&self) {
        self.drain();
    }

    /// Like [`Control::drain`], but only ends the packets, if the source does more than to capture them.
    fn end_recording(&self) {
        self.drain();
    }

    /// What the packets themselves don't show, such as why it has ended.
    fn notes(&self) -> Vec<String> {
        Vec::new()
    }

    /// Ends it, and returns how many packets it has dropped, if it reports that apart from them.
    fn count_drops(&self) -> Option<u64> {
        None
    }

    /// The last line of a session, if the source has one.
    fn totals(&self, read: Totals, has_json_summary: bool) -> Option<String> {
        let _ = (read, has_json_summary);
        None
    }
}

/// What a session has read, before any filter of messages.
#[derive(Debug, Clone, Copy)]
pub(super) struct Totals {
    pub(super) packets: u64,
    pub(super) messages: u64,
}

impl Totals {
    fn of(summary: &Summary) -> Self {
        Self { packets: summary.packets.packets, messages: summary.messages.messages }
    }
}

/// A source in the terminal UI, and its recording.
struct ShownSource<C> {
    control: C,
    relay: Relay,
    is_recorded: bool,
    closing: Once,
}

impl<C: Control> InputControl for ShownSource<C> {
    fn drain(&self) {
        self.control.end_recording();
    }

    fn close(&self) {
        self.closing.call_once(|| {
            if self.is_recorded {
                return complete(&self.relay, &self.control);
            }
            self.control.stop();
            // The count of lost packets has to be complete.
            if self.relay.backlog().full_disk.is_some() {
                self.relay.wait();
            }
        });
    }

    fn backlog(&self) -> Backlog {
        self.relay.backlog()
    }
}

impl<'a> Session<'a> {
    /// The session of `live` or `proxy`. Reports invalid options before anything is started.
    pub(super) fn prepare(arguments: &SessionArgs, context: &'a Context) -> anyhow::Result<Self> {
        let recording = Recording::prepare(arguments, context)?;
        if !arguments.asks_to_print() && context.terminal.is_interactive() {
            if context.output.is_named() {
                bail!("-o needs --list or --export; to save packets, use -w FILE");
            }
            return Self::browsing(recording, context);
        }
        let mut printer = modes::printer(arguments, recording.as_ref(), context)?;
        if let Some(recording) = recording.clone() {
            printer = recording.outlast_output(printer);
        }
        Self::printing(Reader::of(printer.traits, printer.write, context)?, recording, context)
    }

    /// A session in the terminal UI.
    pub(super) fn browsing(recording: Option<Recording>, context: &'a Context) -> anyhow::Result<Self> {
        // A source may start threads before the UI does.
        open::prepare(context)?;
        // No packet has to wait for the answer, and a failure doesn't cost an earlier recording.
        context.input.topics.ask_brokers()?;
        Ok(Self { context, recording, reader: None })
    }

    /// A session that prints. From here on, a signal ends its capture, and the reader still completes its result.
    pub(super) fn printing(
        reader: Reader<'a>,
        recording: Option<Recording>,
        context: &'a Context,
    ) -> anyhow::Result<Self> {
        // A start that fails later has already pushed a file out of the ring.
        context.output.check_writable()?;
        interruption::handle_signals(Some(interruption::stop()))?;
        Ok(Self { context, recording, reader: Some(reader) })
    }

    /// Whether it runs in the terminal UI.
    pub(super) fn is_interactive(&self) -> bool {
        self.reader.is_none()
    }

    /// Whether it shows nothing before the source has ended.
    pub(super) fn waits_for_end(&self) -> bool {
        self.reader.as_ref().is_some_and(|reader| reader.waits_for_end)
    }

    /// Where the source has to save its packets.
    pub(super) fn recording(&self) -> Option<Recording> {
        self.recording.clone()
    }

    /// Shows the capture that `start` returns.
    pub(super) fn run<F: Read + Send + 'static, C: Control>(
        self,
        subject: Subject,
        source: Source,
        start: impl FnOnce() -> anyhow::Result<(F, C)> + Send,
    ) -> anyhow::Result<End> {
        let running = Running { context: self.context, recording: self.recording, source };
        match self.reader {
            Some(reader) => running.print(reader, &subject.name, start()?),
            None => running.browse(subject, start),
        }
    }
}

impl Running<'_> {
    fn print(
        &self,
        reader: Reader<'_>,
        name: &str,
        (feed, control): (impl Read + Send + 'static, impl Control),
    ) -> anyhow::Result<End> {
        let context = self.context;
        // Opening waits for the header, which may only come with the first packet.
        self.watch(control.clone());
        let captures = self.open_for_printing(name, feed, reader.reread).map_err(anyhow::Error::from);
        self.note_topics();
        let totals = Cell::new(None);
        let amend = |summary: &mut Summary| {
            // The text has them in the totals. Asking before the end would cut a recording short.
            let is_still_recording = summary.is_at_limit && self.recording.is_some();
            if context.output.style.has_json_summary && !summary.stopped_early && !is_still_recording {
                add_reported_drops(summary, &control);
            }
            if let Some(recording) = &self.recording {
                recording.count_skipped(summary);
            }
            totals.set(Some(Totals::of(summary)));
        };
        let end = captures.and_then(|captures| (reader.read)(captures, &amend));
        let end = match &self.recording {
            Some(recording) => end_recording(recording, &control, end)?,
            None => end?,
        };
        // A broker may have named its first topics meanwhile.
        self.note_topics();
        for note in control.notes() {
            context.terminal.note(&note);
        }
        if let Some(totals) = totals.get() {
            self.report_totals(&control, totals);
        }
        Ok(end)
    }

    fn note_topics(&self) {
        if let Some(recording) = &self.recording {
            recording.note_topics();
        }
    }

    fn report_totals(&self, control: &impl Control, totals: Totals) {
        if let Some(line) = control.totals(totals, self.context.output.style.has_json_summary) {
            self.context.terminal.note(&line);
        }
    }

    fn browse<F: Read + Send + 'static, C: Control>(
        &self,
        subject: Subject,
        start: impl FnOnce() -> anyhow::Result<(F, C)> + Send,
    ) -> anyhow::Result<End> {
        let context = self.context;
        let name = subject.name.clone();
        let relay = self.recording.as_ref().map_or_default(|recording| recording.relay.clone());
        let is_recorded = self.recording.is_some();
        let switch = self.recording.as_ref().map_or_default(|recording| recording.switch.clone());
        switch.use_clock(self.source.clock);
        let started = OnceLock::new();
        let open = || {
            let (feed, control) = start()?;
            started.get_or_init(|| control.clone());
            if self.source.duration.is_some() || self.end_time().is_some() {
                self.watch(control.clone());
            }
            let captures = self.open_for_ui(&name, switch.control(feed), &relay);
            let source = ShownSource { control, relay: relay.clone(), is_recorded, closing: Once::new() };
            match captures {
                // The recording doesn't need the temporary file.
                Err(error) if !(is_read_error(&error) && is_recorded && relay.is_running()) => {
                    source.close();
                    Err(error.into())
                }
                captures => Ok(Document::live(&name, captures, Arc::new(source))),
            }
        };
        let recorded_file = self.recording.as_ref().map(Recording::path);
        let subject = Subject {
            recording: self.recording.as_ref().map(Recording::name),
            relay: relay.clone(),
            switch: Some(switch.clone()),
            inputs: context.output.guards().inputs.iter().cloned().chain(recorded_file).collect(),
            ..subject
        };
        let report_totals = |summary: &mut Summary| {
            let Some(control) = started.get() else { return };
            let backlog = relay.backlog();
            for note in backlog_notes(&backlog, &subject) {
                context.terminal.note(&note);
            }
            if let Some(recording) = &self.recording {
                recording.note_filter(None);
            }
            self.note_topics();
            self.report_totals(control, Totals::of(summary));
            add_reported_drops(summary, control);
            summary.stopped_early |= backlog.missed() > 0;
            if !is_recorded {
                summary.drops = summary.drops.saturating_add(backlog.missed());
            }
        };
        open::show_and_report(open, subject.clone(), Timeouts::PROGRAM, &report_totals, context)
    }

    /// Starts to read a source. With a recording, it is read to its end even if this fails.
    fn open_for_printing(
        &self,
        name: &str,
        feed: impl Read + Send + 'static,
        reread: Reread,
    ) -> Result<Captures, OpenError> {
        let mut captures = Captures::new();
        if self.source.origin == Origin::LocalInterface {
            captures.use_system_buffer(self.source.buffer as u64);
        }
        let feed: Box<dyn Read + Send> = match &self.recording {
            Some(recording) => Box::new(recording.report_first_skip(recording.relay.start(feed, self.source.buffer))),
            None => Box::new(feed),
        };
        if self.source.origin == Origin::Pipe {
            captures.add_stream(name, feed, reread)?;
        } else {
            captures.add_live(name, feed, reread)?;
        }
        captures.end_at(self.context.input.limit.clone());
        Ok(captures)
    }

    /// Like [`Running::open_for_printing`], but the packets are copied to a temporary file as they arrive.
    fn open_for_ui(&self, name: &str, feed: impl Read + Send + 'static, relay: &Relay) -> Result<Captures, OpenError> {
        // Whoever asks for a ring wants to limit the use of the disk.
        let copy_limit = self.recording.as_ref().and_then(Recording::copy_limit);
        let ends_with_viewer = self.recording.is_none();
        let start = |room| relay.start_with(feed, RelayOptions { room, ends_with_viewer });
        let has_room =
            |spool: &Spool| spool.source(name).capacity().is_none_or(|bytes| bytes > self.source.buffer as u64);
        let mut captures = Captures::new();
        match Spool::with_lead(copy_limit) {
            Ok(spool) if has_room(&spool) => captures.add_copied_live(spool.source(name), start(Room::Copy(spool)))?,
            // More packets can wait in memory than in the copy of a small ring. Without a copy, only a recording goes on.
            _ => {
                if let Some(bytes) = copy_limit {
                    captures.limit_spools(bytes);
                }
                captures.add_live(name, start(Room::Memory(self.source.buffer)), Reread::Yes)?;
            }
        }
        Ok(captures)
    }

    /// The time at which the source ends even if no packet shows that it has come.
    fn end_time(&self) -> Option<EndTime> {
        if self.source.origin == Origin::Pipe {
            return None;
        }
        self.context.input.limit.time.clone()
    }

    /// Ends the capture after its duration, at its end time, or when a signal was received.
    fn watch(&self, control: impl Control) {
        let Source { duration, clock, .. } = self.source;
        let (is_over, end_time, start) = (limit(duration), self.end_time(), Instant::now());
        let has_passed = move |end: &EndTime| start.elapsed() >= TIME_TO_START && end.has_passed(clock.now());
        threads::spawn(move || {
            while !is_over() && !end_time.as_ref().is_some_and(has_passed) {
                thread::sleep(TICK);
            }
            control.drain();
        });
    }
}

/// Includes the drops that a program only reports at its end. Its packets may have some or all of them too.
fn add_reported_drops(summary: &mut Summary, control: &impl Control) {
    summary.drops = summary.drops.max(control.count_drops().unwrap_or(0));
}

/// Says what the terminal UI hasn't decoded because it was behind the traffic.
fn backlog_notes(backlog: &Backlog, subject: &Subject) -> Vec<String> {
    let size = |bytes| units::text(units::bytes, bytes);
    let mut notes = Vec::new();
    if backlog.skipped > 0 {
        let missed = subject.missed(backlog.skipped);
        notes.push(format!("{missed} at the limit of {} behind the traffic", size(backlog.limit)));
    }
    if backlog.waiting >= NOTABLE_BACKLOG {
        notes.push(format!("the last {} of packets weren't decoded", size(backlog.waiting)));
    }
    notes
}

/// Completes the recording of a session that prints, and returns how the session has ended.
fn end_recording(recording: &Recording, control: &impl Control, printed: anyhow::Result<End>) -> anyhow::Result<End> {
    let relay = &recording.relay;
    complete(relay, control);
    if let Some(failure) = relay.unseen_failure() {
        log(&failure);
    }
    let end = match printed {
        Err(error) if exit::is_broken_pipe(&error) => End::Done,
        printed => printed?,
    };
    Ok(if matches!(relay.state(), RelayState::Failed(_)) { End::Damaged } else { end })
}

/// Ends a source that is being recorded, and waits until all of its packets are saved.
fn complete(relay: &Relay, control: &impl Control) {
    if relay.is_running() {
        control.end_recording();
    }
    relay.wait();
}

/// Whether the bytes of a capture couldn't be read or copied, as opposed to not being a capture.
fn is_read_error(error: &OpenError) -> bool {
    matches!(error, OpenError::Spool { .. } | OpenError::Capture { error: CaptureError::Io { .. }, .. })
}

/// Returns a test for whether to give up on a source that hasn't started yet. Its time counts from now.
pub(super) fn start_limit(duration: Option<Duration>) -> impl Fn() -> bool {
    limit(duration.map(|duration| duration.max(TIME_TO_START)))
}

/// Returns a test for whether `duration` has passed, or a signal was received.
fn limit(duration: Option<Duration>) -> impl Fn() -> bool {
    let start = Instant::now();
    let is_interrupted = interruption::stop();
    move || duration.is_some_and(|duration| start.elapsed() >= duration) || is_interrupted.load(Ordering::Relaxed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_closing_lines_name_the_limit_and_what_was_left() {
        let backlog = Backlog { limit: 4 << 30, waiting: 1000, ..Backlog::default() };
        let subject = Subject { recording: Some("a.pcapng".to_owned()), ..Subject::default() };
        assert_eq!(backlog_notes(&backlog, &subject), [""; 0]);
        assert_eq!(
            backlog_notes(&Backlog { skipped: 7, waiting: 3 << 20, ..backlog }, &subject),
            [
                "7 packets not shown at the limit of 4.0 GiB behind the traffic",
                "the last 3.0 MiB of packets weren't decoded"
            ]
        );
    }
}

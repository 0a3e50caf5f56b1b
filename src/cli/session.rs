//! What `live` and `proxy` share: shows packets as they arrive, until a limit is reached or the user ends it.

use std::cell::Cell;
use std::io::Read;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Once, OnceLock};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::bail;
use kafkascope_base::threads;
use kafkascope_base::units;
use kafkascope_formats::format::Format;
use kafkascope_formats::grouping::FieldColumns;
use kafkascope_formats::records::{self, RecordsFormat};
use kafkascope_formats::tables::{Precedence, Table, TableFormat, TableLayout};
use kafkascope_formats::{exchanges, list, ndjson};
use kafkascope_live::{Backlog, Clock, Relay, RelayOptions, RelayState, Room};
use kafkascope_pipeline::Summary;
use kafkascope_protocol::values::Patience;
use kafkascope_report::findings::Watching;
use kafkascope_report::{describe, events};
use kafkascope_traffic::capture::{CaptureError, Captures, OpenError, Reread, Spool};
use kafkascope_traffic::stream::KeyLog;
use kafkascope_tui::{Document, InputControl, Subject};

use super::args::SessionArgs;
use super::context::Context;
use super::exit::{self, End};
use super::open::Timeouts;
use super::reading::{self, FormatTraits, Write};
use super::recording::{self, DEFAULT_BACKLOG, Recording};
use super::terminal::log;
use super::{check, export, filter, interruption, open};

/// How often to check whether the session has to end.
const TICK: Duration = Duration::from_millis(50);
/// A source gets this long to start, even if `--duration` is shorter.
const TIME_TO_START: Duration = Duration::from_secs(3);
/// Less than this is always on its way.
const NOTABLE_BACKLOG: u64 = 1 << 20;

/// A session whose options are valid.
pub(super) struct Session<'a> {
    arguments: &'a SessionArgs,
    context: &'a Context,
    recording: Option<Recording>,
    /// None for the terminal UI.
    printing: Option<Printing>,
    /// Bytes of packets that can wait to be shown.
    pub(super) buffer: usize,
    /// Whether the age of a packet shows how full that buffer is, so that a command that prints can give up busy
    /// connections in time.
    pub(super) may_give_up: bool,
    /// The clock that the packets have their times from.
    pub(super) clock: Clock,
}

struct Printing {
    watching: Watching,
    /// The fields of `--fields`, as text or as JSON.
    columns: Option<FieldColumns>,
    table: Option<TableLayout>,
    keys: KeyLog,
    is_interrupted: Arc<AtomicBool>,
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
    /// Reports invalid options before anything is started. From here on, a signal ends a session that prints.
    pub(super) fn prepare(arguments: &'a SessionArgs, context: &'a Context) -> anyhow::Result<Self> {
        let table = table(arguments, context)?;
        let recording = Recording::prepare(arguments, context)?;
        let check = arguments.check;
        let columns = if table.is_some() { None } else { filter::columns(&arguments.fields, context)? };
        if !arguments.asks_to_print() && context.terminal.is_interactive() {
            if context.output.is_named() {
                bail!("-o needs --list or --export; to save packets, use -w FILE");
            }
            // A source may start threads before the UI does.
            open::prepare(context)?;
            // No packet has to wait for the answer, and a failure doesn't cost an earlier recording.
            context.input.topics.ask_brokers()?;
            return Ok(Self {
                arguments,
                context,
                recording,
                printing: None,
                buffer: DEFAULT_BACKLOG,
                may_give_up: false,
                clock: Clock::System,
            });
        }
        // A start that fails later has already pushed a file out of the ring.
        context.output.check_writable()?;
        let mut watching = Watching::default();
        if check || arguments.describe {
            watching.thresholds = context.input.settings()?.thresholds;
        }
        if check {
            watching.only = check::only(&arguments.only)?;
            watching.baseline = check::baseline(arguments.baseline.as_deref())?;
        }
        let keys = reading::prepare(traits(arguments), context)?;
        let printing = Printing { watching, columns, table, keys, is_interrupted: Arc::default() };
        interruption::handle_signals(Some(Arc::clone(&printing.is_interrupted)))?;
        Ok(Self {
            arguments,
            context,
            recording,
            printing: Some(printing),
            buffer: DEFAULT_BACKLOG,
            may_give_up: false,
            clock: Clock::System,
        })
    }

    /// Whether it runs in the terminal UI.
    pub(super) fn is_interactive(&self) -> bool {
        self.printing.is_none()
    }

    /// Where the source has to save its packets.
    pub(super) fn recording(&self) -> Option<Recording> {
        self.recording.clone()
    }

    /// Returns a test for whether to give up on a source that hasn't started yet. Its time counts from now.
    pub(super) fn start_limit(&self) -> impl Fn() -> bool + Sync + use<> {
        let is_interrupted = self.printing.as_ref().map(|printing| Arc::clone(&printing.is_interrupted));
        limit(self.arguments.duration.map(|duration| duration.max(TIME_TO_START)), is_interrupted)
    }

    /// Shows the capture that `start` returns.
    pub(super) fn run<F: Read + Send + 'static, C: Control>(
        mut self,
        subject: Subject,
        start: impl FnOnce() -> anyhow::Result<(F, C)> + Send,
    ) -> anyhow::Result<End> {
        match self.printing.take() {
            Some(printing) => self.run_printing(printing, &subject, start()?),
            None => self.run_interactive(subject, start),
        }
    }

    fn run_printing(
        &self,
        printing: Printing,
        subject: &Subject,
        (feed, control): (impl Read + Send + 'static, impl Control),
    ) -> anyhow::Result<End> {
        let Self { arguments, context, .. } = *self;
        // Opening waits for the header, which may only come with the first packet.
        watch(control.clone(), arguments.duration, Some(Arc::clone(&printing.is_interrupted)));
        let captures = self.open_for_printing(&subject.name, feed).map_err(anyhow::Error::from);
        self.note_topics();
        let totals = Cell::new(None);
        let end = captures.and_then(|captures| self.print(captures, printing, subject, &control, &totals));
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
            recording.note_topics(self.context);
        }
    }

    fn report_totals(&self, control: &impl Control, totals: Totals) {
        if let Some(line) = control.totals(totals, self.context.output.style.has_json_summary) {
            self.context.terminal.note(&line);
        }
    }

    fn run_interactive<F: Read + Send + 'static, C: Control>(
        &self,
        subject: Subject,
        start: impl FnOnce() -> anyhow::Result<(F, C)> + Send,
    ) -> anyhow::Result<End> {
        let Self { arguments, context, .. } = *self;
        let name = subject.name.clone();
        let relay = self.recording.as_ref().map(|recording| recording.relay.clone()).unwrap_or_default();
        let is_recorded = self.recording.is_some();
        let switch = self.recording.as_ref().map(|recording| recording.switch.clone()).unwrap_or_default();
        switch.use_clock(self.clock);
        let started = OnceLock::new();
        let open = || {
            let (feed, control) = start()?;
            started.get_or_init(|| control.clone());
            watch(control.clone(), arguments.duration, None);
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
        let subject = Subject {
            recording: self.recording.as_ref().map(Recording::name),
            relay: relay.clone(),
            switch: Some(switch.clone()),
            inputs: context.output.guards().inputs.iter().chain(&arguments.write).cloned().collect(),
            ..subject
        };
        let report_totals = |summary: &mut Summary| {
            let Some(control) = started.get() else { return };
            let backlog = relay.backlog();
            for note in backlog_notes(&backlog, &subject) {
                context.terminal.note(&note);
            }
            if is_recorded {
                Recording::note_filter(None, context);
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
    fn open_for_printing(&self, name: &str, feed: impl Read + Send + 'static) -> Result<Captures, OpenError> {
        let mut captures = self.captures();
        if self.may_give_up {
            captures.use_system_buffer(self.buffer as u64);
        }
        if let Some(recording) = &self.recording {
            let relayed = recording.relay.start(feed, self.buffer);
            captures.add_live(name, Recording::report_first_skip(relayed, self.context), Reread::No)?;
        } else {
            captures.add_live(name, feed, Reread::No)?;
        }
        Ok(captures)
    }

    /// Like [`Session::open_for_printing`], but the packets are copied to a temporary file as they arrive.
    fn open_for_ui(&self, name: &str, feed: impl Read + Send + 'static, relay: &Relay) -> Result<Captures, OpenError> {
        // Whoever asks for a ring wants to limit the use of the disk.
        let copy_limit = self.recording.as_ref().and_then(Recording::copy_limit);
        let ends_with_viewer = self.recording.is_none();
        let start = |room| relay.start_with(feed, RelayOptions { room, ends_with_viewer });
        let has_room = |spool: &Spool| spool.source(name).capacity().is_none_or(|bytes| bytes > self.buffer as u64);
        let mut captures = self.captures();
        match Spool::with_lead(copy_limit) {
            Ok(spool) if has_room(&spool) => captures.add_copied_live(spool.source(name), start(Room::Copy(spool)))?,
            // More packets can wait in memory than in the copy of a small ring. Without a copy, only a recording goes on.
            _ => {
                if let Some(bytes) = copy_limit {
                    captures.limit_spools(bytes);
                }
                captures.add_live(name, start(Room::Memory(self.buffer)), Reread::Yes)?;
            }
        }
        Ok(captures)
    }

    fn captures(&self) -> Captures {
        let mut captures = Captures::new();
        if let Some(recording) = &self.recording {
            captures.keep_hellos(recording.hellos.clone());
        }
        captures
    }

    /// Prints messages until the capture ends, and then sets `totals`.
    fn print(
        &self,
        captures: Captures,
        printing: Printing,
        subject: &Subject,
        control: &impl Control,
        totals: &Cell<Option<Totals>>,
    ) -> anyhow::Result<End> {
        let Self { arguments, context, .. } = *self;
        let recording = self.recording.as_ref();
        let Printing { watching, columns, table, keys, .. } = printing;
        let check: Write<'_> = &|input, options, out| recording::watch(recording, &watching, input, options, out);
        let records_format = if arguments.export.is_some() { RecordsFormat::Ndjson } else { RecordsFormat::Text };
        let records: Write<'_> = &|input, options, out| records::write(input, records_format, options, out);
        let describe: Write<'_> = &|input, options, out| describe::watch(input, &watching.thresholds, options, out);
        let lines: Write<'_> = &|input, options, out| match (&table, &columns) {
            (Some(layout), _) => export::write_table(layout, input, options, out),
            (None, Some(columns)) => list::fields::write(input, columns, options, out),
            (None, None) => (lines(arguments).write)(input, options, out),
        };
        let format: Write<'_> = match (arguments.check, arguments.records) {
            (true, _) => check,
            (_, true) if table.is_none() => records,
            _ if arguments.describe => describe,
            _ => lines,
        };
        let format: Write<'_> = &|input, options, out| {
            let mut summary = format(input, options, out)?;
            // The text has them in the totals. Asking before the end would cut a recording short.
            if context.output.style.has_json_summary && !summary.stopped_early {
                add_reported_drops(&mut summary, control);
            }
            Ok(summary)
        };
        let beside_recording: Write<'_> = &|input, options, out| {
            let Some(recording) = recording else { return format(input, options, out) };
            // A proxy goes on when its recording has failed.
            let has_failed = || subject.proxy.as_ref().is_some_and(|proxy| proxy.notes.has_recording_failed());
            let is_recording = || recording.relay.is_running() && !has_failed();
            let omissions = input.omissions();
            let mut summary = recording.outlast_output(out, &is_recording, |out| format(input, options, out))?;
            recording.count_skipped(&mut summary, context);
            Recording::note_filter(omissions.as_deref(), context);
            Ok(summary)
        };
        let counting: Write<'_> = &|input, options, out| {
            beside_recording(input, options, out).inspect(|summary| totals.set(Some(Totals::of(summary))))
        };
        // Packets are dropped while nothing reads them.
        let traits = FormatTraits { patience: Patience::Brief, ..traits(arguments) };
        reading::write(captures, keys, traits, counting, context)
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

/// The table for `--export` with `--fields`. Fails for formats that records and fields don't have.
fn table(arguments: &SessionArgs, context: &Context) -> anyhow::Result<Option<TableLayout>> {
    let has_fields = !arguments.fields.is_empty();
    match arguments.export {
        Some(format) if format.name != ndjson::FORMAT.name && (arguments.records || has_fields) => {
            let what = if arguments.records { "records" } else { "fields" };
            bail!("{what} can't be written as {}; use --export without a format", format.name)
        }
        None if has_fields && (arguments.records || arguments.exchanges) => {
            bail!("the fields of exchanges and records are a table; add --export")
        }
        Some(_) if has_fields => {}
        _ => return Ok(None),
    }
    let (table, precedence) = match (arguments.records, arguments.exchanges) {
        (true, _) => (Table::Records, Precedence::Table),
        (_, true) => (Table::Exchanges, Precedence::Fields),
        _ => (Table::Messages, Precedence::Fields),
    };
    export::choose(TableLayout::new(table, TableFormat::Ndjson), &arguments.fields, precedence, context).map(Some)
}

/// The format of messages, unless findings or records are printed.
fn lines(arguments: &SessionArgs) -> &'static Format {
    match arguments.export {
        Some(format) if arguments.exchanges => exchanges::json_format(format),
        Some(format) => format,
        None if arguments.events => &events::FORMAT,
        None if arguments.exchanges => &exchanges::FORMAT,
        None => &list::FORMAT,
    }
}

fn traits(arguments: &SessionArgs) -> FormatTraits {
    if arguments.check || arguments.describe || arguments.records {
        FormatTraits { selects_records: arguments.records, ..FormatTraits::default() }
    } else {
        FormatTraits::of(lines(arguments))
    }
}

/// Ends the capture after `duration` or when a signal was received.
fn watch(control: impl Control, duration: Option<Duration>, is_interrupted: Option<Arc<AtomicBool>>) {
    if duration.is_none() && is_interrupted.is_none() {
        return;
    }
    let is_over = limit(duration, is_interrupted);
    threads::spawn(move || {
        while !is_over() {
            thread::sleep(TICK);
        }
        control.drain();
    });
}

/// Returns a test for whether `duration` has passed, or a signal was received.
fn limit(duration: Option<Duration>, is_interrupted: Option<Arc<AtomicBool>>) -> impl Fn() -> bool {
    let start = Instant::now();
    move || {
        duration.is_some_and(|duration| start.elapsed() >= duration)
            || is_interrupted.as_ref().is_some_and(|signal| signal.load(Ordering::Relaxed))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_closing_lines_name_the_limit_and_what_was_left() {
        let backlog = Backlog { limit: 4 << 30, waiting: 1000, ..Backlog::default() };
        let subject = Subject { recording: Some("a.pcapng".to_owned()), ..Subject::default() };
        assert!(backlog_notes(&backlog, &subject).is_empty());
        assert_eq!(
            backlog_notes(&Backlog { skipped: 7, waiting: 3 << 20, ..backlog }, &subject),
            [
                "7 packets not shown at the limit of 4.0 GiB behind the traffic",
                "the last 3.0 MiB of packets weren't decoded"
            ]
        );
    }
}

//! What `live` and `proxy` share: shows packets as they arrive, until a limit is reached or the user ends it.

use std::io::Read;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::bail;
use kafkascope_analysis::grouping::FieldColumns;
use kafkascope_formats::format::Format;
use kafkascope_formats::records::{self, RecordsFormat};
use kafkascope_formats::{exchanges, list};
use kafkascope_protocol::values::Patience;
use kafkascope_report::findings::Watching;
use kafkascope_report::{describe, events};
use kafkascope_traffic::capture::{Captures, Reread};
use kafkascope_traffic::stream::KeyLog;
use kafkascope_tui::{self as tui, Subject};

use super::args::{Common, SessionArgs};
use super::common::{self, End};
use super::filter::{self, FormatTraits};
use super::input::{self, Write};
use super::recording::{self, Recording};
use super::{check, open, topics, values};

/// How often to check whether the session has to end.
const TICK: Duration = Duration::from_millis(50);

/// A session whose options are valid.
pub(super) struct Session<'a> {
    arguments: &'a SessionArgs,
    common: &'a Common,
    recording: Option<Recording>,
    /// None for the terminal UI.
    printing: Option<Printing>,
    /// Size of the buffer in which packets wait on this host, if it drops them when it is full.
    pub(super) system_buffer: Option<u64>,
}

struct Printing {
    watching: Watching,
    columns: Option<FieldColumns>,
    keys: KeyLog,
    is_interrupted: Arc<AtomicBool>,
}

/// Ends a source of packets from any thread.
pub(super) trait Control: Clone + Send + 'static {
    /// Ends it after all packets up to now.
    fn drain(&self);

    /// Ends it when nobody needs the last packets.
    fn stop(&self) {
        self.drain();
    }

    /// What the packets themselves don't show: why it has ended, and losses.
    fn notes(&self) -> Vec<String> {
        Vec::new()
    }
}

impl<'a> Session<'a> {
    /// Reports invalid options before anything is started. From here on, a signal ends a session that prints.
    pub(super) fn prepare(arguments: &'a SessionArgs, common: &'a Common) -> anyhow::Result<Self> {
        let recording = Recording::prepare(arguments, common)?;
        values::decoders(common)?;
        let SessionArgs { check, describe, events, list, records, exchanges, export, .. } = *arguments;
        let columns = filter::columns(&arguments.fields, common)?;
        let list = list || columns.is_some();
        if !(check || describe || events || list || records || exchanges || export.is_some())
            && common::is_interactive()
        {
            if common.output.is_some() {
                bail!("-o needs --list or --export; to save packets, use -w FILE");
            }
            filter::filter(common)?;
            // A source may start threads before the UI does.
            tui::prepare();
            return Ok(Self { arguments, common, recording, printing: None, system_buffer: None });
        }
        common::check_output(common)?;
        // A start that fails later has already pushed a file out of the ring. Opening a pipe would be noticed by its reader.
        if common::file(common).is_some_and(|path| path.is_file() || path.is_dir() || !path.exists()) {
            common::output(common, false)?;
        }
        let mut watching = Watching::default();
        if check || arguments.describe {
            watching.thresholds = check::thresholds(common)?;
        }
        if check {
            watching.only = check::only(&arguments.only)?;
            watching.baseline = check::baseline(arguments.baseline.as_deref())?;
        }
        filter::for_format(common, traits(arguments))?;
        let printing = Printing { watching, columns, keys: input::keys(common)?, is_interrupted: Arc::default() };
        topics::given(common, &printing.keys)?;
        common::handle_signals(Some(Arc::clone(&printing.is_interrupted)))?;
        Ok(Self { arguments, common, recording, printing: Some(printing), system_buffer: None })
    }

    /// Whether it runs in the terminal UI.
    pub(super) fn is_interactive(&self) -> bool {
        self.printing.is_none()
    }

    /// Where the source has to save its packets.
    pub(super) fn recording(&self) -> Option<Recording> {
        self.recording.clone()
    }

    /// Shows the capture that `start` returns.
    pub(super) fn run<F: Read + Send + 'static, C: Control>(
        self,
        subject: Subject,
        start: impl FnOnce() -> anyhow::Result<(F, C)> + Send,
    ) -> anyhow::Result<End> {
        let Self { arguments, common, recording, printing, system_buffer } = self;
        let name = subject.name.clone();
        let hellos = recording.as_ref().map(|recording| recording.hellos.clone());
        let open = |again, is_interrupted| {
            let (feed, control) = start()?;
            let mut captures = Captures::new();
            captures.add_live(&name, feed, again)?;
            if let Some(bytes) = system_buffer {
                captures.use_system_buffer(bytes);
            }
            if let Some(hellos) = hellos {
                captures.keep_hellos(hellos);
            }
            watch(control.clone(), arguments.duration, is_interrupted);
            anyhow::Ok((captures, control))
        };
        if let Some(printing) = printing {
            let (captures, control) = open(Reread::No, Some(Arc::clone(&printing.is_interrupted)))?;
            let end = print(captures, printing, recording.as_ref(), arguments, common)?;
            for note in control.notes() {
                common::note(&note, common);
            }
            return Ok(end);
        }
        let recording = recording.as_ref().map(Recording::name);
        let is_transient = recording.is_none();
        let open = || {
            let (captures, control) = open(Reread::Yes, None)?;
            Ok((captures, move || if is_transient { control.stop() } else { control.drain() }))
        };
        let inputs = common.inputs.iter().chain(&arguments.write).cloned().collect();
        open::show(open, Subject { recording, is_transient, inputs, ..subject }, true, common)
    }
}

/// Prints messages until the capture ends.
fn print(
    captures: Captures,
    printing: Printing,
    recording: Option<&Recording>,
    arguments: &SessionArgs,
    common: &Common,
) -> anyhow::Result<End> {
    let Printing { watching, columns, keys, .. } = printing;
    let check: Write<'_> = &|input, options, out| recording::watch(recording, &watching, input, options, out);
    let records: Write<'_> = &|input, options, out| records::write(input, RecordsFormat::Text, options, out);
    let describe: Write<'_> = &|input, options, out| describe::watch(input, &watching.thresholds, options, out);
    let lines: Write<'_> = &|input, options, out| match &columns {
        Some(columns) => list::fields::write(input, columns, options, out),
        None => (lines(arguments).write)(input, options, out),
    };
    let format: Write<'_> = match (arguments.check, arguments.records) {
        (true, _) => check,
        (_, true) => records,
        _ if arguments.describe => describe,
        _ => lines,
    };
    // Packets are dropped while nothing reads them.
    let traits = FormatTraits { patience: Patience::Brief, ..traits(arguments) };
    input::write(captures, keys, (true, traits), &[], format, common)
}

/// The format of messages, unless findings or records are printed.
fn lines(arguments: &SessionArgs) -> &'static Format {
    arguments.export.unwrap_or(if arguments.events {
        &events::FORMAT
    } else if arguments.exchanges {
        &exchanges::FORMAT
    } else {
        &list::FORMAT
    })
}

fn traits(arguments: &SessionArgs) -> FormatTraits {
    if arguments.check || arguments.describe || arguments.records {
        FormatTraits::default()
    } else {
        FormatTraits::of(lines(arguments))
    }
}

/// Ends the capture after `duration` or when a signal was received.
fn watch(control: impl Control, duration: Option<Duration>, is_interrupted: Option<Arc<AtomicBool>>) {
    // A time that the clock can't represent never comes.
    let deadline = duration.and_then(|duration| Instant::now().checked_add(duration));
    if deadline.is_none() && is_interrupted.is_none() {
        return;
    }
    thread::spawn(move || {
        let is_over = || deadline.is_some_and(|deadline| Instant::now() >= deadline);
        let is_interrupted = || is_interrupted.as_ref().is_some_and(|signal| signal.load(Ordering::Relaxed));
        while !is_over() && !is_interrupted() {
            thread::sleep(TICK);
        }
        control.drain();
    });
}

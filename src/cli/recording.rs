//! `-w`: where `live` and `proxy` save packets.

mod flight;
mod incident;
mod report;
mod viewer;

use std::path::{Path, PathBuf};
use std::sync::{Arc, Once, OnceLock};
use std::{io, thread};

use kafkascope_base::units::{self, counted};
use kafkascope_findings::Severity;
use kafkascope_formats::format::FormatOptions;
use kafkascope_live::{Keeper, Recorder, Relay, Relayed, Ring, Switch, TopicSaver};
use kafkascope_os::notes::Notes;
use kafkascope_pipeline::{Input, Summary};
use kafkascope_query::filter::OmissionCounter;
use kafkascope_report::findings::{self, Watching};

use self::flight::Flight;
use self::report::Reporter;
pub(super) use self::viewer::DEFAULT_BACKLOG;
use super::args::SessionArgs;
use super::context::Context;
use super::file_type::{FileType, missing_compression};
use super::output::RecordingFiles;
use super::reading::Printer;
use super::terminal::{Terminal, log};

/// A recording whose options are valid. Nothing is written before it is started.
#[derive(Debug, Clone)]
pub(super) struct Recording {
    files: RecordingFiles,
    terminal: Terminal,
    is_view_filtered: bool,
    /// The severity from which incidents are kept, and how many.
    keep: Option<(Severity, u32)>,
    /// Set when it is started.
    keeper: Arc<OnceLock<Keeper>>,
    topic_saver: Arc<OnceLock<TopicSaver>>,
    note_on_topics: Arc<Once>,
    /// Reads the source that saves the packets, so that it never waits for their viewer.
    pub(super) relay: Relay,
    /// With it, the user of the terminal UI stops and starts the recording.
    pub(super) switch: Switch,
    /// A proxy goes on when its recording has failed, and only says so here.
    pub(super) proxy_notes: Arc<OnceLock<Arc<Notes>>>,
}

/// The terminal UI's copy of a ring is as large as the ring, within these limits.
/// As much again may wait in it. Decrypted TLS and reassembled IP fragments each have another such file.
const MIN_COPY: u64 = 4 << 20;
const MAX_COPY: u64 = 1 << 30;

impl Recording {
    /// None without `-w`.
    pub(super) fn prepare(arguments: &SessionArgs, context: &Context) -> anyhow::Result<Option<Self>> {
        let Some(path) = arguments.write.clone() else { return Ok(None) };
        let ring = arguments.ring_size.map(|size| Ring { size, files: arguments.ring_files });
        let files = context.output.recording(&path, ring)?;
        if let Some(text) = mismatch(&path) {
            context.terminal.note(&format!("{} gets {text}", path.display()));
        }
        if ring.is_some()
            && let Some(last) = Recorder::last_of_ring(&path)?
        {
            let limit = arguments.ring_files.map(|count| format!("; earlier files count for --ring-files {count}"));
            context.terminal.note(&format!("the ring continues after {}{}", last.display(), limit.unwrap_or_default()));
        }
        let keep = arguments.keep_on.map(|severity| (severity, arguments.keep_max));
        Ok(Some(Self {
            files,
            terminal: context.terminal,
            is_view_filtered: context.input.filter.is_some(),
            keep,
            keeper: Arc::default(),
            topic_saver: Arc::default(),
            note_on_topics: Arc::new(Once::new()),
            relay: Relay::default(),
            switch: Switch::default(),
            proxy_notes: Arc::default(),
        }))
    }

    /// Creates the first file. The names of `--topics` must have been read, because it starts with them.
    pub(super) fn start(&self, context: &Context) -> io::Result<Recorder> {
        let mut recorder = self.files.create()?;
        recorder.obey(self.switch.clone());
        self.keeper.get_or_init(|| recorder.keeper());
        context.input.topics.save(self.topic_saver.get_or_init(|| recorder.topic_saver()));
        Ok(recorder)
    }

    /// Says once if the names of topics more than double the size of the ring.
    pub(super) fn note_topics(&self) {
        let Some(saver) = self.topic_saver.get() else { return };
        if self.files.ring.is_some_and(|ring| saver.size() > ring.size) {
            let size = units::text(units::bytes, saver.size());
            let note = format!("the names of topics take {size} in each file of the ring, in addition to --ring-size");
            self.note_on_topics.call_once(|| self.terminal.note(&note));
        }
    }

    /// The size of the terminal UI's copy of the packets. It has no limit without a ring.
    pub(super) fn copy_limit(&self) -> Option<u64> {
        let Ring { size, files } = self.files.ring?;
        let total = files.map_or(u64::MAX, |files| size.saturating_mul(files.into()));
        Some(total.clamp(MIN_COPY, MAX_COPY))
    }

    pub(super) fn path(&self) -> PathBuf {
        self.files.path.clone()
    }

    /// For messages to the user.
    pub(super) fn name(&self) -> String {
        let path = self.files.path.display();
        if self.files.ring.is_some() { format!("the ring {path}") } else { path.to_string() }
    }

    /// Lets a viewer that prints say when it starts to miss packets.
    pub(super) fn report_first_skip(&self, relayed: Relayed) -> Relayed {
        if self.terminal.is_quiet {
            return relayed;
        }
        relayed.on_first_skip(|| log("the output can't keep up and skips packets; -w isn't affected"))
    }

    /// Says that the recording has more than was shown. `omissions` are those of the filter, if they were counted.
    pub(super) fn note_filter(&self, omissions: Option<&OmissionCounter>) {
        if self.is_view_filtered && omissions.is_none_or(OmissionCounter::has_rejected) {
            self.terminal.note(
                "-w has saved all traffic, also what the filter left out; `kafkascope slice -f` saves a part of it",
            );
        }
    }

    /// Adds the packets that only the viewer has missed to its summary, because its results lack them.
    pub(super) fn count_skipped(&self, summary: &mut Summary) {
        let skipped = self.relay.backlog().skipped;
        if skipped > 0 {
            summary.drops = summary.drops.saturating_add(skipped);
            let packets = counted(skipped, "packet counts", "packets count");
            self.terminal.note(&format!("{packets} as dropped only because the output couldn't keep up"));
        }
    }

    /// Lets a printer run to the end of the capture, even if its output fails while packets are saved. The messages must
    /// still be read, because `--count` and `--keep-on` depend on them.
    pub(super) fn outlast_output(self, printer: Printer) -> Printer {
        Printer::new(printer.traits, move |input, options, out| {
            let has_failed = || self.proxy_notes.get().is_some_and(|notes| notes.has_recording_failed());
            let is_recording = || self.relay.is_running() && !has_failed();
            let omissions = input.omissions();
            let summary =
                viewer::outlast_output(out, self.name(), &is_recording, |out| (printer.write)(input, options, out))?;
            self.note_filter(omissions.as_deref());
            Ok(summary)
        })
    }
}

/// `--check`: writes findings as they appear. With `--keep-on`, it also keeps the files around them.
pub(super) fn watch(
    recording: Option<&Recording>,
    watching: &Watching,
    input: Input<'_, 'static>,
    options: &FormatOptions<'static>,
    out: &mut dyn io::Write,
) -> io::Result<Summary> {
    let keeping = recording.and_then(|it| Some((it, it.keep?, it.keeper.get()?)));
    let (Some((recording, keep, keeper)), Input::Captures(live)) = (keeping, &input) else {
        return findings::watch(input, watching, options, out, &mut |_, _| Ok(()));
    };
    let reporter = &Reporter::new(live, &watching.thresholds, options);
    thread::scope(|scope| {
        let mut flight = Flight::new(&recording.files.path, keep, keeper, reporter, scope);
        findings::watch(input, watching, options, out, &mut |round, out| flight.update(round, out))
    })
}

/// What the file gets, if its name announces something else.
fn mismatch(path: &Path) -> Option<String> {
    match FileType::announced_by(path) {
        None | Some(FileType::Capture) => missing_compression(path),
        Some(other) => {
            Some(format!("a capture, not {}; -w saves packets, and -o what is printed", other.description().name))
        }
    }
}

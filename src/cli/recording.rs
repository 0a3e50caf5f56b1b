//! `-w`: where `live` and `proxy` save packets.

mod flight;
mod incident;
mod report;
mod viewer;

use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::{io, thread};

use anyhow::bail;
use kafkascope_findings::Severity;
use kafkascope_formats::format::FormatOptions;
use kafkascope_live::{Keeper, Recorder, Relay, Ring, Switch};
use kafkascope_os::files::find_same;
use kafkascope_pipeline::{Input, Summary};
use kafkascope_report::findings::{self, Watching};
use kafkascope_traffic::stream::OpenHellos;

use self::flight::Flight;
use self::report::Reporter;
pub(super) use self::viewer::DEFAULT_BACKLOG;
use super::args::{Common, SessionArgs};
use super::{common, destination};

/// A recording whose options are valid. Nothing is written before it is started.
#[derive(Debug, Clone)]
pub(super) struct Recording {
    path: PathBuf,
    ring: Option<Ring>,
    overwrite: bool,
    /// The severity from which incidents are kept, and how many.
    keep: Option<(Severity, u32)>,
    /// Set when it is started.
    keeper: Arc<OnceLock<Keeper>>,
    /// What later files of a ring need of earlier ones. The reader of the packets has to fill it.
    pub(super) hellos: OpenHellos,
    /// Reads the source that saves the packets, so that it never waits for their viewer.
    pub(super) relay: Relay,
    /// With it, the user of the terminal UI stops and starts the recording.
    pub(super) switch: Switch,
}

/// The terminal UI's copy of a ring is as large as the ring, within these limits.
const MIN_COPY: u64 = 4 << 20;
const MAX_COPY: u64 = 1 << 30;

impl Recording {
    /// None without `-w`.
    pub(super) fn prepare(arguments: &SessionArgs, common: &Common) -> anyhow::Result<Option<Self>> {
        let Some(path) = arguments.write.clone() else { return Ok(None) };
        let ring = arguments.ring_size.map(|size| Ring { size, files: arguments.ring_files });
        check_path(&path, ring.is_some(), common)?;
        destination::note_recording(&path, common);
        if ring.is_some()
            && let Some(last) = Recorder::last_of_ring(&path)?
        {
            let limit = arguments.ring_files.map(|count| format!("; earlier files count for --ring-files {count}"));
            common::note(&format!("the ring continues after {}{}", last.display(), limit.unwrap_or_default()), common);
        }
        let keep = arguments.keep_on.map(|severity| (severity, arguments.keep_max));
        Ok(Some(Self {
            path,
            ring,
            overwrite: common.force,
            keep,
            keeper: Arc::default(),
            hellos: OpenHellos::default(),
            relay: Relay::default(),
            switch: Switch::default(),
        }))
    }

    /// Creates the first file.
    pub(super) fn start(&self) -> io::Result<Recorder> {
        let mut recorder = Recorder::create(&self.path, self.ring, self.overwrite)?;
        recorder.repeat(self.hellos.clone());
        recorder.obey(self.switch.clone());
        self.keeper.get_or_init(|| recorder.keeper());
        Ok(recorder)
    }

    /// The size of the terminal UI's copy of the packets. It has no limit without a ring.
    pub(super) fn copy_limit(&self) -> Option<u64> {
        let Ring { size, files } = self.ring?;
        let total = files.map_or(u64::MAX, |files| size.saturating_mul(files.into()));
        Some(total.clamp(MIN_COPY, MAX_COPY))
    }

    /// For messages to the user.
    pub(super) fn name(&self) -> String {
        let path = self.path.display();
        if self.ring.is_some() { format!("the ring {path}") } else { path.to_string() }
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
        let mut flight = Flight::new(&recording.path, keep, keeper, reporter, scope);
        findings::watch(input, watching, options, out, &mut |round, out| flight.update(round, out))
    })
}

/// Refuses to record packets to a file that the command uses in another way.
fn check_path(path: &Path, is_ring: bool, common: &Common) -> anyhow::Result<()> {
    let name = path.display();
    if path.as_os_str() == "-" {
        bail!("-w needs the name of a file; `kafkascope-capture` writes packets to standard output");
    }
    for other in common.inputs.iter().chain(&common.output) {
        if Recorder::may_write(path, is_ring, other) || find_same(Some(path), [other]).is_some() {
            let why = if is_ring { "it may be a file of the ring" } else { "packets would replace it: -w" };
            bail!("cannot use {}: {why} {name}; name another file", other.display());
        }
    }
    Ok(())
}

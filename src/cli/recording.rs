//! `-w`: where `live` and `proxy` save packets.

use std::io;
use std::path::{Path, PathBuf};

use anyhow::bail;
use kafkascope_analysis::pipeline::{Input, Summary};
use kafkascope_findings::Thresholds;
use kafkascope_io::live::{Recorder, Ring};
use kafkascope_io::os::files::{Readers, find_same};
use kafkascope_report::findings;
use kafkascope_report::format::FormatOptions;

use super::args::{Common, SessionArgs};

/// A recording whose options are valid. Nothing is written before it is started.
#[derive(Debug, Clone)]
pub(super) struct Recording {
    path: PathBuf,
    ring: Option<Ring>,
    overwrite: bool,
    readers: Readers,
}

impl Recording {
    /// None without `-w`.
    pub(super) fn prepare(arguments: &SessionArgs, common: &Common) -> anyhow::Result<Option<Self>> {
        let Some(path) = arguments.write.clone() else { return Ok(None) };
        let ring = arguments.ring_size.map(|size| Ring { size, files: arguments.ring_files });
        check_path(&path, ring.is_some(), common)?;
        Ok(Some(Self { path, ring, overwrite: arguments.force, readers: common.readers }))
    }

    /// Creates the first file.
    pub(super) fn start(&self) -> io::Result<Recorder> {
        Recorder::create_for(self.readers, &self.path, self.ring, self.overwrite)
    }

    /// For messages to the user.
    pub(super) fn name(&self) -> String {
        let path = self.path.display();
        if self.ring.is_some() { format!("the ring {path}") } else { path.to_string() }
    }
}

/// `--check`: writes findings as they appear.
pub(super) fn watch(
    _: Option<&Recording>,
    (thresholds, _): (&Thresholds, &Common),
    input: Input<'_, 'static>,
    options: &FormatOptions<'static>,
    out: &mut dyn io::Write,
) -> io::Result<Summary> {
    findings::watch(input, thresholds, options, out)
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

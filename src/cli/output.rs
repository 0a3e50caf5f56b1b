//! Where results go, and whether they may.
//!
//! Standard output, the files of `-o` and `-w`, and the pages in a folder all pass [`Destination::new`], which has the
//! guards.

mod style;

use std::io::{self, Write};
use std::path::{Path, PathBuf};

use anyhow::bail;
use kafkascope_formats::encoded_capture;
use kafkascope_live::{Recorder, Ring};
use kafkascope_os::files::{self, Readers, Replace, find_same};
use kafkascope_traffic::pcapng::SLICED_FROM_FILES_COMMENT;

pub(super) use self::style::Style;
use super::exit::End;
use super::file_type::FileType;
use super::interruption;
use super::terminal::Terminal;

/// A file or stream that has passed the guards. Nothing is written before it is opened.
#[derive(Debug)]
struct Destination {
    /// None for standard output.
    path: Option<PathBuf>,
    readers: Readers,
    replace: Replace,
}

/// What the guards have to know.
#[derive(Debug)]
pub(super) struct Guards {
    /// Files that the command reads, or that another run would miss. Not even `--force` replaces them.
    pub(super) inputs: Vec<PathBuf>,
    pub(super) is_forced: bool,
    pub(super) terminal: Terminal,
}

/// How the contents of a file were made. That decides what they may replace, and who may read them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    /// Lines, tables or pages about the input.
    Results,
    /// Results about the traffic through a proxy, which TLS would have hidden.
    Proxied,
    /// Packets from another capture.
    Sliced,
    /// Packets that were generated from JSON.
    Encoded,
    /// Packets of `-w`.
    Recorded,
}

impl Destination {
    /// Refuses to send binary data to a terminal, to write to an input, and to replace a file that can't be made again.
    /// `-w` replaces no file at all, which [`RecordingFiles::create`] ensures in the same step as it creates one.
    fn new(path: Option<&Path>, file_type: FileType, origin: Origin, guards: &Guards) -> anyhow::Result<Self> {
        if file_type.is_binary() && guards.terminal.output_device(path).is_terminal() {
            let remedy = if origin == Origin::Recorded { "-w FILE" } else { "-o FILE or a pipe" };
            bail!("cannot write binary data to a terminal; use {remedy}");
        }
        refuse_inputs(path, &guards.inputs)?;
        let replace = match origin {
            _ if guards.is_forced => Replace::Anything,
            Origin::Recorded => Replace::Nothing,
            Origin::Sliced => Replace::Marked(SLICED_FROM_FILES_COMMENT),
            Origin::Encoded => Replace::Marked(encoded_capture::FILE_COMMENT),
            Origin::Results | Origin::Proxied => Replace::Results,
        };
        if let Some(path) = path {
            replace.check(path)?;
        }
        let readers = if origin == Origin::Results { Readers::Usual } else { Readers::Owner };
        Ok(Self { path: path.map(Path::to_owned), readers, replace })
    }

    fn open(&self) -> io::Result<files::Output> {
        match &self.path {
            Some(path) => files::Output::create(self.readers, path, self.replace),
            None => files::Output::stdout(),
        }
    }

    fn write(&self, text: &str) -> io::Result<()> {
        let mut writer = self.open()?;
        writer.write_all(text.as_bytes())?;
        writer.publish()
    }
}

fn refuse_inputs(path: Option<&Path>, inputs: &[PathBuf]) -> anyhow::Result<()> {
    if let Some(input) = find_same(path, inputs) {
        let output = path.map_or_else(|| "to standard output".to_owned(), |path| path.display().to_string());
        bail!("cannot write {output}: it is the input {}", input.display());
    }
    Ok(())
}

/// What `-o` names.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Target {
    /// There is no `-o`. Most commands then write to standard output.
    Default,
    Stdout,
    File(PathBuf),
    Folder(PathBuf),
}

impl Target {
    pub(super) fn new(option: Option<&Path>) -> Self {
        match option {
            None => Self::Default,
            Some(path) if path.as_os_str() == "-" || path.as_os_str() == "/dev/stdout" => Self::Stdout,
            Some(path) => Self::File(path.to_owned()),
        }
    }

    pub(super) fn file(&self) -> Option<&Path> {
        if let Self::File(path) = self { Some(path) } else { None }
    }
}

/// Where a command writes its results, and what they look like.
#[derive(Debug)]
pub(super) struct Output {
    target: Target,
    destination: Destination,
    guards: Guards,
    pub(super) style: Style,
}

impl Output {
    /// Applies the guards, so that a command is refused before it has read, captured or started anything.
    pub(super) fn new(
        target: Target,
        file_type: FileType,
        origin: Origin,
        guards: Guards,
        style: Style,
    ) -> anyhow::Result<Self> {
        let destination = Destination::new(target.file(), file_type, origin, &guards)?;
        Ok(Self { target, destination, guards, style })
    }

    /// Adds inputs that only other files name, such as the certificates in a client's settings.
    pub(super) fn protect(&mut self, inputs: impl IntoIterator<Item = PathBuf>) -> anyhow::Result<()> {
        self.guards.inputs.extend(inputs);
        refuse_inputs(self.file(), &self.guards.inputs)
    }

    pub(super) fn target(&self) -> &Target {
        &self.target
    }

    /// The file of `-o`, unless that is standard output.
    pub(super) fn file(&self) -> Option<&Path> {
        self.target.file()
    }

    /// Whether the command line has `-o`, even as `-o -`.
    pub(super) fn is_named(&self) -> bool {
        self.target != Target::Default
    }

    /// The terminal UI needs these for the files that its user names later.
    pub(super) fn guards(&self) -> &Guards {
        &self.guards
    }

    /// Opens the output. A file only gets its name when the caller [publishes](files::Output::publish) it.
    pub(super) fn open(&self) -> anyhow::Result<files::Output> {
        // An input may have been created in the meantime, as key logs are.
        refuse_inputs(self.file(), &self.guards.inputs)?;
        Ok(self.destination.open()?)
    }

    /// Fails now if the file couldn't be created later.
    pub(super) fn check_writable(&self) -> anyhow::Result<()> {
        // The reader of a named pipe would take the attempt for the end of its input.
        if self.file().is_some_and(|path| path.is_file() || path.is_dir() || !path.exists()) {
            self.open()?;
        }
        Ok(())
    }

    /// Writes the whole result of a command.
    pub(super) fn print(&self, text: &str) -> anyhow::Result<End> {
        interruption::handle_signals(None)?;
        self.destination.write(text)?;
        Ok(End::Done)
    }

    /// Writes one file of a command that fills a folder.
    pub(super) fn write_page(&self, path: &Path, text: &str) -> anyhow::Result<()> {
        Ok(Destination::new(Some(path), FileType::Text, Origin::Results, &self.guards)?.write(text)?)
    }

    /// Applies the guards to `-w`. Its files must also stay clear of those that don't exist yet, such as that of `-o`.
    pub(super) fn recording(&self, path: &Path, ring: Option<Ring>) -> anyhow::Result<RecordingFiles> {
        if path.as_os_str() == "-" {
            bail!("-w needs the name of a file; `kafkascope-capture` writes packets to standard output");
        }
        let results = match &self.target {
            Target::Stdout => Some(PathBuf::from("/dev/stdout")),
            target => target.file().map(Path::to_owned),
        };
        for other in self.guards.inputs.iter().chain(&results) {
            if Recorder::may_write(path, ring.is_some(), other) || find_same(Some(path), [other]).is_some() {
                let why = if ring.is_some() { "it may be a file of the ring" } else { "packets would replace it: -w" };
                bail!("cannot use {}: {why} {}; name another file", other.display(), path.display());
            }
        }
        let Destination { readers, replace, .. } =
            Destination::new(Some(path), FileType::Capture, Origin::Recorded, &self.guards)?;
        Ok(RecordingFiles { path: path.to_owned(), ring, readers, replace })
    }
}

/// The file or ring of `-w`, which has passed the guards.
#[derive(Debug, Clone)]
pub(super) struct RecordingFiles {
    pub(super) path: PathBuf,
    pub(super) ring: Option<Ring>,
    readers: Readers,
    replace: Replace,
}

impl RecordingFiles {
    /// Creates the first file.
    pub(super) fn create(&self) -> io::Result<Recorder> {
        Recorder::create(self.readers, &self.path, self.ring, self.replace == Replace::Anything)
    }
}

/// Writes a file into the folder of an incident. It needs no guards, because this process has created that folder. If
/// writing fails, an earlier version stays.
pub(super) fn write_incident_file(path: &Path, text: &str) -> io::Result<()> {
    Destination { path: Some(path.to_owned()), readers: Readers::Owner, replace: Replace::Name }.write(text)
}

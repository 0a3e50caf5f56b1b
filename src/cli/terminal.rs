//! The user's terminal: which standard streams lead to it, and the notes that it gets on standard error.
//!
//! No other module of the command line asks the system whether something is a terminal.

use std::io::{self, IsTerminal, Write};
use std::path::Path;

use kafkascope_base::text::is_unsafe;
use kafkascope_base::user_info::arguments::hidden;
use kafkascope_os::progress::{self, Progress};
use kafkascope_os::signals;

/// The standard streams of the process.
#[derive(Debug, Clone, Copy)]
pub(super) struct Terminal {
    pub(super) stdin: Device,
    pub(super) stdout: Device,
    pub(super) stderr: Device,
    /// `--quiet` hides notes and progress.
    pub(super) is_quiet: bool,
    /// `--debug` may write to standard error at any time.
    pub(super) is_debugging: bool,
}

/// What a stream is connected to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Device {
    FileOrPipe,
    /// A terminal that can only print text.
    DumbTerminal,
    /// A terminal that can move its cursor.
    FullTerminal,
}

impl Terminal {
    pub(super) fn detect() -> Self {
        Self {
            stdin: Device::of(&io::stdin()),
            stdout: Device::of(&io::stdout()),
            stderr: Device::of(&io::stderr()),
            is_quiet: false,
            is_debugging: false,
        }
    }

    /// Whether standard output can show the terminal UI.
    pub(super) fn is_interactive(self) -> bool {
        self.stdout == Device::FullTerminal
    }

    /// Whether standard error leads to the terminal of standard output.
    pub(super) fn is_shared_with_stderr(self) -> bool {
        self.stdout.is_terminal() && self.stderr.is_terminal() && !are_outputs_on_different_devices()
    }

    /// What the file of `-o` leads to, or else standard output.
    pub(super) fn output_device(self, file: Option<&Path>) -> Device {
        file.map_or(self.stdout, Device::at)
    }

    /// Writes a message unless `--quiet` is given.
    pub(super) fn note(self, text: &str) {
        if !self.is_quiet {
            log(text);
        }
    }

    /// Shows how far the command has got if it takes long, and standard error is a terminal.
    pub(super) fn progress(self, describe: impl Fn() -> String + Send + 'static) -> Option<Progress> {
        (!self.is_quiet && self.stderr == Device::FullTerminal).then(|| Progress::start(describe))
    }
}

impl Device {
    fn of(stream: &impl IsTerminal) -> Self {
        if !stream.is_terminal() {
            return Self::FileOrPipe;
        }
        let is_dumb = std::env::var_os("TERM").map_or(cfg!(unix), |term| term.is_empty() || term == "dumb");
        if is_dumb { Self::DumbTerminal } else { Self::FullTerminal }
    }

    /// What a path such as `/dev/tty` leads to.
    #[cfg(unix)]
    fn at(path: &Path) -> Self {
        use std::os::unix::fs::FileTypeExt;

        // Opening a named pipe would wait for its reader.
        if !path.metadata().is_ok_and(|about| about.file_type().is_char_device()) {
            return Self::FileOrPipe;
        }
        std::fs::File::options().append(true).open(path).map_or(Self::FileOrPipe, |file| Self::of(&file))
    }

    /// What a path leads to. The names of Windows for its console aren't recognized.
    #[cfg(not(unix))]
    fn at(_: &Path) -> Self {
        Self::FileOrPipe
    }

    pub(super) fn is_terminal(self) -> bool {
        self != Self::FileOrPipe
    }

    /// The width of a terminal. `COLUMNS` overrides it, but only there: what files and pipes get must not depend on
    /// the terminal.
    pub(super) fn width(self) -> Option<usize> {
        if !self.is_terminal() {
            return None;
        }
        let wanted =
            std::env::var("COLUMNS").ok().and_then(|columns| columns.parse().ok()).filter(|columns| *columns > 0);
        wanted.or_else(|| terminal_size::terminal_size().map(|(width, _)| width.0)).map(usize::from)
    }

    /// The height of a terminal.
    pub(super) fn height(self) -> Option<usize> {
        if !self.is_terminal() {
            return None;
        }
        terminal_size::terminal_size().map(|(_, height)| height.0.into())
    }
}

/// Whether standard output and standard error are known to be different devices, as after `2>/dev/pts/3`.
#[cfg(unix)]
fn are_outputs_on_different_devices() -> bool {
    use std::os::fd::{AsFd, BorrowedFd};
    use std::os::unix::fs::MetadataExt;

    let device =
        |stream: BorrowedFd<'_>| Some(std::fs::File::from(stream.try_clone_to_owned().ok()?).metadata().ok()?.rdev());
    let (Some(stdout), Some(stderr)) = (device(io::stdout().as_fd()), device(io::stderr().as_fd())) else {
        return false;
    };
    // It has a number of its own, but stands for whichever terminal the process has.
    let is_alias = Path::new("/dev/tty").metadata().is_ok_and(|alias| [stdout, stderr].contains(&alias.rdev()));
    stdout != stderr && !is_alias
}

/// A process has only one console.
#[cfg(not(unix))]
fn are_outputs_on_different_devices() -> bool {
    false
}

/// Writes a message to standard error, escaped: file names, arguments and captured bytes may be part of it.
pub(super) fn log(text: &str) {
    let text = hidden(text);
    // Nothing can be done about a closed standard error.
    let _ = progress::hidden(|| signals::writing(|| writeln!(io::stderr(), "kafkascope: {}", visible(&text))));
}

/// Escapes everything that could control a terminal, except for line breaks.
pub(super) fn visible(text: &str) -> String {
    let mut visible = String::with_capacity(text.len());
    for character in text.chars() {
        if character != '\n' && is_unsafe(character) {
            visible.extend(character.escape_default());
        } else {
            visible.push(character);
        }
    }
    visible
}

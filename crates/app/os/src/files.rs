//! Writes files without losing their previous contents.

use std::fmt;
use std::fs::{self, OpenOptions};
use std::io::{self, BufWriter, IsTerminal, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use same_file::Handle;
use tempfile::TempPath;

pub use self::content::Content;
use crate::{progress, signals};

mod content;
mod mark;
#[cfg(test)]
mod tests;

/// Returns the input that is the same file as `output`, regardless of their names. No output means standard output, and
/// the input `-` standard input.
pub fn find_same<'a>(output: Option<&Path>, inputs: impl IntoIterator<Item = &'a PathBuf>) -> Option<&'a PathBuf> {
    let output = regular(output.map_or_else(Handle::stdout, open))?;
    inputs.into_iter().find(|input| {
        let input = if input.as_os_str() == "-" { Handle::stdin() } else { open(input) };
        regular(input).is_some_and(|input| input == output)
    })
}

fn open(path: &Path) -> io::Result<Handle> {
    // Opening a pipe would wait for its other end.
    if fs::metadata(path)?.is_file() { Handle::from_path(path) } else { Err(io::ErrorKind::InvalidInput.into()) }
}

fn regular(handle: io::Result<Handle>) -> Option<Handle> {
    handle.ok().filter(|handle| handle.as_file().metadata().is_ok_and(|about| about.is_file()))
}

/// Standard output, or a file, pipe or device that is written.
///
/// A regular file is written under a temporary name in the same folder until it is [published](Output::publish). If
/// that never happens, an existing file stays as it was.
pub struct Output {
    writer: Box<dyn Write + Send>,
    /// The path for messages; none for standard output.
    path: Option<PathBuf>,
    unpublished: Option<Unpublished>,
    is_terminal: bool,
}

/// Who may read a file that is written.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Readers {
    /// Those of the file that it replaces, or as the umask says.
    #[default]
    Usual,
    /// On Unix only the user, even if it replaces a file. Under sudo, that is the caller.
    Owner,
}

/// What a file that is written may replace.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Replace {
    Nothing,
    /// Any file but a capture or a key log, which can't be made again.
    #[default]
    Results,
    /// Also a capture that kafkascope has marked with this comment.
    Marked(&'static str),
    /// All captures, too.
    Captures,
    Anything,
    /// Whatever has the name. A link isn't followed, because the folder may belong to another user.
    Name,
}

impl Replace {
    /// For a file that the user has named.
    pub fn new(is_capture: bool, is_forced: bool) -> Self {
        match (is_forced, is_capture) {
            (true, _) => Self::Anything,
            (false, true) => Self::Captures,
            (false, false) => Self::Results,
        }
    }

    /// Tells ahead of writing whether a file is protected by its content.
    ///
    /// # Errors
    /// If it is.
    pub fn check(self, path: &Path) -> io::Result<()> {
        self.check_content(path).map_err(|error| cannot_write(Some(path), &error))
    }

    fn check_content(self, path: &Path) -> io::Result<()> {
        let Some(why) = self.objection(path) else { return Ok(()) };
        Err(io::Error::other(format!("it {why}; choose another name, or replace it with --force")))
    }

    /// Why the content of a file protects it: "is a capture".
    pub fn objection(self, path: &Path) -> Option<&'static str> {
        if !matches!(self, Self::Results | Self::Marked(_) | Self::Captures) || is_descriptor(path) {
            return None;
        }
        match Content::of(path) {
            Content::Capture => match self {
                Self::Captures => None,
                Self::Marked(comment) if mark::has_mark(path, comment) => None,
                _ => Some("is a capture"),
            },
            Content::KeyLog => Some("is a TLS key log"),
            // If it can't be written either, --force is no help.
            Content::Unknown if OpenOptions::new().write(true).open(path).is_ok() => {
                Some("may contain a capture (it is an archive, or unreadable)")
            }
            _ => None,
        }
    }
}

struct Unpublished {
    file: TempPath,
    handle: Arc<fs::File>,
    target: PathBuf,
    replace: Replace,
}

/// Tells other processes that a file is being written. The system releases it however the process ends.
#[derive(Debug)]
pub struct Lock(Arc<fs::File>);

impl Lock {
    pub fn is_held(path: &Path) -> bool {
        let is_held = |file: fs::File| matches!(file.try_lock_shared(), Err(fs::TryLockError::WouldBlock));
        path.is_file() && fs::File::open(path).is_ok_and(is_held)
    }
}

impl Drop for Lock {
    fn drop(&mut self) {
        // Closing isn't enough while a child that is being started has a copy of the descriptor.
        let _ = self.0.unlock();
    }
}

/// Creates a folder for [`Readers::Owner`].
///
/// # Errors
/// When it exists, or can't be created.
pub fn create_private_folder(path: &Path) -> io::Result<()> {
    #[cfg(unix)]
    {
        use std::os::unix::fs::{DirBuilderExt, lchown};
        fs::DirBuilder::new().mode(0o700).create(path)?;
        if let Some((user, group)) = sudo_caller() {
            // Some file systems have no owners.
            let _ = lchown(path, Some(user), group);
        }
        Ok(())
    }
    #[cfg(not(unix))]
    fs::create_dir(path)
}

/// The user who has become root with sudo, and their group.
#[cfg(unix)]
fn sudo_caller() -> Option<(u32, Option<u32>)> {
    let number = |name: &str| std::env::var(name).ok()?.parse().ok();
    nix::unistd::geteuid().is_root().then_some((number("SUDO_UID")?, number("SUDO_GID")))
}

/// The folder that a file is in.
pub fn folder_of(path: &Path) -> &Path {
    path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// Temporary names of outputs. Stale entries do no harm: the names are random.
static TEMPORARY: Mutex<Vec<PathBuf>> = Mutex::new(Vec::new());

/// Removes unpublished files. Call it before ending the process in a way that doesn't drop values.
pub fn remove_unpublished() {
    for path in temporary().drain(..) {
        // Published files don't have these names any more.
        let _ = fs::remove_file(path);
    }
}

fn temporary() -> MutexGuard<'static, Vec<PathBuf>> {
    TEMPORARY.lock().unwrap_or_else(PoisonError::into_inner)
}

const BUFFER: usize = 1 << 16;

impl Output {
    /// Standard output; buffered unless it is a terminal.
    ///
    /// # Errors
    /// When the process has too many open files.
    pub fn stdout() -> io::Result<Self> {
        // [`io::Stdout`] has its own buffer, which keeps the end of a line when a signal interrupts writing.
        #[cfg(unix)]
        let stdout = fs::File::from(std::os::fd::AsFd::as_fd(&io::stdout()).try_clone_to_owned()?);
        #[cfg(not(unix))]
        let stdout = io::stdout();
        let is_terminal = stdout.is_terminal();
        let writer: Box<dyn Write + Send> =
            if is_terminal { Box::new(stdout) } else { Box::new(BufWriter::with_capacity(BUFFER, stdout)) };
        Ok(Self { writer, path: None, unpublished: None, is_terminal })
    }

    /// Opens a path for writing, for these readers. A file that is replaced keeps its permissions.
    ///
    /// Pipes and devices are written to directly.
    ///
    /// # Errors
    /// When nothing can be written there.
    pub fn create(readers: Readers, path: &Path, replace: Replace) -> io::Result<Self> {
        Self::open(readers, path, replace).map_err(|error| cannot_write(Some(path), &error))
    }

    fn open(readers: Readers, path: &Path, replace: Replace) -> io::Result<Self> {
        let output = |file: Arc<fs::File>, unpublished| {
            let is_terminal = file.is_terminal();
            let writer: Box<dyn Write + Send> =
                if is_terminal { Box::new(file) } else { Box::new(BufWriter::with_capacity(BUFFER, file)) };
            Self { writer, path: Some(path.to_owned()), unpublished, is_terminal }
        };
        let existing = match fs::metadata(path) {
            _ if replace == Replace::Name => None,
            Ok(about) if about.is_file() && !is_descriptor(path) => Some(about),
            // Windows would only say that access is denied.
            Ok(about) if about.is_dir() => return Err(io::ErrorKind::IsADirectory.into()),
            Ok(_) => return Ok(output(OpenOptions::new().append(true).open(path)?.into(), None)),
            // The link itself would be replaced.
            Err(_) if path.is_symlink() => return Err(io::Error::other("it links to a missing file")),
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            Err(error) => return Err(error),
        };
        let target = match &existing {
            Some(_) if replace == Replace::Nothing => return Err(io::ErrorKind::AlreadyExists.into()),
            Some(_) => {
                // A write-protected file isn't replaced either.
                OpenOptions::new().write(true).open(path)?;
                replace.check_content(path)?;
                fs::canonicalize(path)?
            }
            // Without a slash at the end, which would only fail later.
            None => path.components().collect(),
        };
        let mut builder = tempfile::Builder::new();
        builder.prefix(".kafkascope-");
        // The umask applies, as to any new file. A replacement must not be readable before it has the mode of its original.
        #[cfg(unix)]
        let mode = if readers == Readers::Owner || existing.is_some() { 0o600 } else { 0o666 };
        #[cfg(unix)]
        builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(mode));
        signals::protect_temporary_files();
        // Locked, so that a signal can't end the process between the two steps.
        let mut names = temporary();
        let (file, temporary_path) = builder.tempfile_in(folder_of(&target))?.into_parts();
        names.push(temporary_path.to_path_buf());
        drop(names);
        if let Some(about) = existing.filter(|_| readers == Readers::Usual) {
            // Only root can give files away; others own what they write.
            #[cfg(unix)]
            let _ = {
                use std::os::unix::fs::{MetadataExt, fchown};
                fchown(&file, Some(about.uid()), Some(about.gid()))
            };
            file.set_permissions(about.permissions())?;
        }
        #[cfg(unix)]
        if let Some((user, group)) = sudo_caller().filter(|_| readers == Readers::Owner) {
            // Some file systems have no owners.
            let _ = std::os::unix::fs::fchown(&file, Some(user), group);
        }
        let handle = Arc::new(file);
        Ok(output(Arc::clone(&handle), Some(Unpublished { file: temporary_path, handle, target, replace })))
    }

    /// Locks a file before it is published, if its file system can. On Windows, a lock would keep readers out.
    pub fn lock(&self) -> Option<Lock> {
        let handle = &self.unpublished.as_ref()?.handle;
        (cfg!(unix) && handle.try_lock().is_ok()).then(|| Lock(Arc::clone(handle)))
    }

    /// The file that is being written, for reading it again or starting anew before it is published. Pipes and devices
    /// have none.
    pub fn draft(&self) -> Option<Arc<fs::File>> {
        self.unpublished.as_ref().map(|unpublished| Arc::clone(&unpublished.handle))
    }

    /// Flushes the output and gives the file its name. Output that others read while it grows is published early, and
    /// again at its end.
    ///
    /// # Errors
    /// When writing fails, or when another file took the name and must not be replaced.
    pub fn publish(&mut self) -> io::Result<()> {
        self.flush()?;
        let Some(Unpublished { file, target, replace, .. }) = self.unpublished.take() else { return Ok(()) };
        // A capture may have got the name in the meantime.
        replace.check(&target)?;
        let published =
            if replace == Replace::Nothing { file.persist_noclobber(&target) } else { file.persist(&target) };
        published.map_err(|error| cannot_write(self.path.as_deref(), &error.error))
    }
}

impl Write for Output {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        // In pieces, so that a slow reader can be told from none.
        let piece = bytes.get(..BUFFER).unwrap_or(bytes);
        let mut write = || signals::writing(|| self.writer.write(piece));
        if self.is_terminal { progress::hidden(write) } else { write() }
            .map_err(|error| cannot_write(self.path.as_deref(), &error))
    }

    fn flush(&mut self) -> io::Result<()> {
        signals::writing(|| self.writer.flush()).map_err(|error| cannot_write(self.path.as_deref(), &error))
    }
}

impl fmt::Debug for Output {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Output").field("path", &self.path).finish_non_exhaustive()
    }
}

/// Whether a path refers to something that is already open, such as `/dev/stderr`. It may be a regular file, to which
/// others write as well.
fn is_descriptor(path: &Path) -> bool {
    ["/dev/fd", "/dev/stdout", "/dev/stderr", "/proc"].iter().any(|start| path.starts_with(start))
}

fn cannot_write(path: Option<&Path>, error: &io::Error) -> io::Error {
    let why = match error.kind() {
        io::ErrorKind::NotFound => "no such folder".to_owned(),
        io::ErrorKind::PermissionDenied => "permission denied".to_owned(),
        io::ErrorKind::AlreadyExists => "it exists already; choose another name".to_owned(),
        io::ErrorKind::IsADirectory => "it is a folder".to_owned(),
        io::ErrorKind::StorageFull => "no space left".to_owned(),
        _ => error.to_string(),
    };
    let name = path.map_or_else(|| "to standard output".to_owned(), |path| path.display().to_string());
    io::Error::new(error.kind(), format!("cannot write {name}: {why}"))
}

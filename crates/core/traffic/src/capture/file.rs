//! Regular files that don't need a descriptor all the time, so that any number of them can be read together.
//!
//! A reopened file must still have the same first and last bytes, because rings reuse names and inodes.

use std::collections::VecDeque;
use std::fs::{self, File};
use std::hash::{DefaultHasher, Hasher};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::SystemTime;

use super::positioned::read_up_to;

/// The first files stay open, so they can be read even after their removal. A ring removes its first files first.
const KEPT: usize = 64;
/// All other files share this many descriptors. macOS allows a process 256, and `diff` reads two sets of captures.
const SHARED: usize = 16;
/// Bytes at each end of a file by which it is recognized.
const SAMPLE: u64 = 4096;

/// A regular file with a capture, possibly compressed.
#[derive(Debug)]
pub(super) struct CaptureFile {
    access: Access,
    /// The state of the file when it was first opened.
    state: FileState,
    /// A hash of the file's first and last bytes at that time, which identifies it later. Its inode number can't: a ring
    /// overwrites its files in place, and new files get the numbers of removed ones.
    digest: u64,
}

#[derive(Debug)]
enum Access {
    Kept(Arc<File>),
    ByPath {
        path: PathBuf,
        /// It is alive as long as the file is among the recent ones, or is being read.
        descriptor: Mutex<Weak<File>>,
        recent: Arc<RecentFiles>,
    },
}

/// What the system says about the content of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct FileState {
    pub(super) length: u64,
    modified: Option<SystemTime>,
}

/// Why a file that was opened before can't be read any more.
#[derive(Debug, thiserror::Error)]
pub(super) enum Lost {
    #[error("the file has been removed or renamed since it was opened")]
    Removed,
    #[error("the file has been replaced or modified since it was opened")]
    Changed,
    #[error("cannot open the file again: {0}")]
    Inaccessible(io::Error),
}

/// Limits the descriptors of a set of captures.
#[derive(Debug, Default)]
pub(super) struct Descriptors {
    kept: usize,
    recent: Arc<RecentFiles>,
}

/// Keeps the files open that were opened last.
#[derive(Debug, Default)]
struct RecentFiles(Mutex<VecDeque<Arc<File>>>);

impl Descriptors {
    /// Takes over a file that was opened at `path`.
    pub(super) fn adopt(&mut self, file: File, path: &Path) -> io::Result<CaptureFile> {
        let file = Arc::new(file);
        if self.kept < KEPT {
            self.kept += 1;
            return CaptureFile::kept(file);
        }
        // A program that uses the library may change its working directory.
        let path = std::path::absolute(path)?;
        let descriptor = Mutex::new(self.recent.add(&file));
        CaptureFile::new(&file, Access::ByPath { path, descriptor, recent: Arc::clone(&self.recent) })
    }
}

impl RecentFiles {
    fn add(&self, file: &Arc<File>) -> Weak<File> {
        let mut files = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if files.len() >= SHARED {
            files.pop_front();
        }
        files.push_back(Arc::clone(file));
        Arc::downgrade(file)
    }
}

impl CaptureFile {
    /// A file that stays open.
    pub(super) fn kept(file: Arc<File>) -> io::Result<Self> {
        Self::new(&Arc::clone(&file), Access::Kept(file))
    }

    fn new(file: &File, access: Access) -> io::Result<Self> {
        let state = FileState::of(file)?;
        Ok(Self { access, state, digest: digest(file, state.length)? })
    }

    /// Its state when it was first opened.
    pub(super) fn first_state(&self) -> FileState {
        self.state
    }

    /// Returns the open file. Callers must not keep it, or it couldn't be closed.
    ///
    /// # Errors
    /// With [`Lost`] if it was closed, and its path no longer leads to the same content.
    pub(super) fn descriptor(&self) -> io::Result<Arc<File>> {
        let (path, descriptor, recent) = match &self.access {
            Access::Kept(file) => return Ok(Arc::clone(file)),
            Access::ByPath { path, descriptor, recent } => (path, descriptor, recent),
        };
        let mut descriptor = descriptor.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(file) = descriptor.upgrade() {
            return Ok(file);
        }
        let file = Arc::new(self.open_again(path).map_err(io::Error::other)?);
        *descriptor = recent.add(&file);
        Ok(file)
    }

    /// Checks that it still starts with what it had when it was first opened.
    ///
    /// # Errors
    /// With [`Lost`] if it doesn't.
    pub(super) fn verify(&self) -> io::Result<()> {
        let file = self.descriptor()?;
        if self.has_same_ends(&file)? { Ok(()) } else { Err(io::Error::other(Lost::Changed)) }
    }

    fn has_same_ends(&self, file: &File) -> io::Result<bool> {
        Ok(digest(file, self.state.length)? == self.digest)
    }

    fn open_again(&self, path: &Path) -> Result<File, Lost> {
        // Opening a pipe would wait for its other end.
        if !fs::metadata(path)?.is_file() {
            return Err(Lost::Changed);
        }
        let file = File::open(path)?;
        let state = FileState::of(&file)?;
        let is_untouched_or_longer = state == self.state || state.length > self.state.length;
        if is_untouched_or_longer && self.has_same_ends(&file)? { Ok(file) } else { Err(Lost::Changed) }
    }
}

/// Hashes both ends of the first `length` bytes of a file.
fn digest(file: &File, length: u64) -> io::Result<u64> {
    let mut hasher = DefaultHasher::new();
    let size = length.min(SAMPLE);
    let mut sample = vec![0; size as usize];
    for offset in [0, length - size] {
        let count = read_up_to(file, &mut sample, offset)?;
        hasher.write(sample.get(..count).unwrap_or_default());
    }
    Ok(hasher.finish())
}

impl FileState {
    pub(super) fn of(file: &File) -> io::Result<Self> {
        let metadata = file.metadata()?;
        Ok(Self { length: metadata.len(), modified: metadata.modified().ok() })
    }
}

impl Lost {
    pub(super) fn is_cause_of(error: &io::Error) -> bool {
        matches!(error.get_ref(), Some(cause) if cause.is::<Self>())
    }
}

impl From<io::Error> for Lost {
    fn from(error: io::Error) -> Self {
        if error.kind() == io::ErrorKind::NotFound { Self::Removed } else { Self::Inaccessible(error) }
    }
}

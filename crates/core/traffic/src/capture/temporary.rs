//! Temporary files, and the one budget that they share.
//!
//! Together, they take a little less than half of the space that would be free without them. So neither an endless pipe
//! nor a small file that decompresses to terabytes fills a disk, and their packets can still be saved to the same one.

use std::fs::File;
use std::io;
use std::sync::atomic::{AtomicU64, Ordering};

/// Creates a file in the folder for temporary files that only its owner can read. It has no name, so the system removes
/// it when the process ends.
pub fn private_file() -> io::Result<File> {
    let file = tempfile::tempfile().map_err(|error| in_folder(&error))?;
    // On Linux, it has the mode of any new file. Some file systems have no modes.
    #[cfg(unix)]
    let _ = file.set_permissions(std::os::unix::fs::PermissionsExt::from_mode(0o600));
    Ok(file)
}

/// Adds the place and the remedy to an error of a temporary file.
pub(super) fn in_folder(error: &io::Error) -> io::Error {
    let folder = std::env::temp_dir();
    let folder = folder.display();
    let text = match error.kind() {
        io::ErrorKind::StorageFull => format!("not enough space in {folder}; set TMPDIR to a folder on a larger disk"),
        io::ErrorKind::QuotaExceeded => format!("your quota in {folder} is used up; set TMPDIR to another disk"),
        io::ErrorKind::FileTooLarge => format!("a file in {folder} can't be any larger; check `ulimit -f` and TMPDIR"),
        io::ErrorKind::NotFound => format!("there is no folder {folder}; set TMPDIR to another one"),
        _ => format!("{error} in {folder}; set TMPDIR to another folder"),
    };
    io::Error::new(error.kind(), text)
}

/// The bytes that are free on the disk of a file. `u64::MAX` if there is no known limit.
#[cfg(unix)]
#[allow(clippy::useless_conversion, clippy::allow_attributes, reason = "the types of counts differ between systems")]
pub fn free_space(file: &File) -> u64 {
    match nix::sys::statvfs::fstatvfs(file) {
        // A file system without a size, such as a tmpfs without a limit, reports no blocks at all.
        Ok(about) if about.blocks() > 0 => {
            u64::from(about.blocks_available()).saturating_mul(u64::from(about.fragment_size()))
        }
        _ => u64::MAX,
    }
}

/// The bytes that are free on the disk of a file. `u64::MAX` if there is no known limit.
#[cfg(not(unix))]
pub fn free_space(_: &File) -> u64 {
    u64::MAX
}

/// What temporary files take of their disk.
#[derive(Debug)]
pub struct Budget {
    used: AtomicU64,
    free_space: fn(&File, u64) -> u64,
}

/// The budget of this process.
pub(super) static BUDGET: Budget = Budget::new(|file, _| free_space(file));

/// The size of one file, which counts for a budget until this is dropped.
#[derive(Debug)]
pub(super) struct Share {
    budget: &'static Budget,
    size: AtomicU64,
}

impl Budget {
    /// `free_space` gets one of the files, and the size of all.
    pub const fn new(free_space: fn(&File, u64) -> u64) -> Self {
        Self { used: AtomicU64::new(0), free_space }
    }
}

impl Share {
    pub(super) fn new(budget: &'static Budget) -> Self {
        Self { budget, size: AtomicU64::new(0) }
    }

    pub(super) fn size(&self) -> u64 {
        self.size.load(Ordering::Relaxed)
    }

    /// The size of all other files.
    pub(super) fn others(&self) -> u64 {
        self.budget.used.load(Ordering::Relaxed).saturating_sub(self.size())
    }

    pub(super) fn grow_to(&self, size: u64) {
        let before = self.size.fetch_max(size, Ordering::Relaxed);
        self.budget.used.fetch_add(size.saturating_sub(before), Ordering::Relaxed);
    }

    /// How many more bytes all files together may take. `file` is one of them.
    pub(super) fn room(&self, file: &File) -> u64 {
        let used = self.budget.used.load(Ordering::Relaxed);
        let half = (self.budget.free_space)(file, used).saturating_add(used) / 2;
        // A save can be a little larger than its copy, because the packets of pcapng have longer headers than those of pcap.
        (half - half / 32).saturating_sub(used)
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.budget.used.fetch_sub(self.size(), Ordering::Relaxed);
    }
}

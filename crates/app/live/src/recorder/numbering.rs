//! The names of a ring's files, and what earlier runs have left under them.
//!
//! A second recorder refuses a ring that is in use, except on Windows and on file systems without locks.

use std::collections::{BTreeMap, VecDeque};
use std::path::{Path, PathBuf};
use std::{fs, io};

use kafkascope_os::files::{Content, Lock, folder_of};
use kafkascope_traffic::capture::{CaptureError, CaptureReader};

/// Larger numbers may be dates and times, unless they continue this one: `shop_261129.pcap` must not be deleted.
const MAX_NUMBER: u64 = 99_999;

/// What has the name of a ring's file, by number. The folders of incidents aren't entered.
pub(super) struct Earlier(BTreeMap<u64, PathBuf>);

impl Earlier {
    /// A folder that can't be listed may still take files. If it doesn't, creating the first one says why.
    pub(super) fn find(path: &Path) -> io::Result<Self> {
        let entries = fs::read_dir(folder_of(path)).into_iter().flatten().flatten();
        let numbers = entries.filter_map(|entry| number_of(path, &entry.path()));
        let mut earlier = Self(numbers.filter(|it| *it > 0).map(|it| (it, numbered(path, it))).collect());
        earlier.check_unused()?;
        let end = (MAX_NUMBER..u64::MAX).find(|it| !earlier.0.contains_key(it));
        earlier.0.retain(|number, _| Some(*number) < end);
        Ok(earlier)
    }

    /// 0 if there is none.
    pub(super) fn highest(&self) -> u64 {
        self.0.last_key_value().map_or(0, |(number, _)| *number)
    }

    /// Two recorders would delete each other's files.
    fn check_unused(&self) -> io::Result<()> {
        let Some(path) = self.0.values().rfind(|path| Lock::is_held(path)) else { return Ok(()) };
        let text = format!("another process is recording to {}; end it, or give -w another name", path.display());
        Err(io::Error::new(io::ErrorKind::ResourceBusy, text))
    }

    /// Removes the last file if it has no packets, so that a series of failed starts doesn't push out those that have.
    pub(super) fn remove_empty(&mut self) {
        if let Some(last) = self.0.last_entry().filter(|last| is_regular(last.get()) && lacks_packets(last.get())) {
            // If it stays, it takes no room.
            let _ = fs::remove_file(last.remove());
        }
    }

    /// The numbers of those that a recorder can have written, oldest first.
    pub(super) fn captures(&self) -> VecDeque<u64> {
        let is_ours = |path: &Path| is_regular(path) && (Content::of(path) == Content::Capture || lacks_packets(path));
        self.0.iter().filter(|(_, path)| is_ours(path)).map(|(number, _)| *number).collect()
    }
}

fn is_regular(path: &Path) -> bool {
    path.symlink_metadata().is_ok_and(|about| about.is_file())
}

fn lacks_packets(path: &Path) -> bool {
    let first = |file| CaptureReader::new(file)?.peek_time();
    fs::File::open(path).is_ok_and(|file| matches!(first(file), Ok(None) | Err(CaptureError::Empty)))
}

/// Inserts a number into a file name: `shop.pcapng` becomes `shop_00007.pcapng`.
pub(super) fn numbered(path: &Path, number: u64) -> PathBuf {
    let mut name = path.file_stem().unwrap_or_default().to_owned();
    name.push(format!("_{number:05}"));
    if let Some(extension) = path.extension() {
        name.push(".");
        name.push(extension);
    }
    path.with_file_name(name)
}

/// The number that gives `path` the file name of `other`.
pub(super) fn number_of(path: &Path, other: &Path) -> Option<u64> {
    let number = other.file_stem()?.to_string_lossy().rsplit_once('_')?.1.parse().ok()?;
    (numbered(path, number).file_name() == other.file_name()).then_some(number)
}

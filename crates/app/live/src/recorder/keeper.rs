//! Keeps files of a ring in a folder of their own, where the ring doesn't delete them.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::{fs, io};

use kafkascope_base::time::Time;
use kafkascope_traffic::capture::{Captures, Reread};

use super::{Writer, lock};

/// Takes files out of a ring while another thread writes it.
#[derive(Debug, Clone)]
pub struct Keeper(pub(super) Arc<Mutex<Writer>>);

/// The files that were kept.
#[derive(Debug, Default)]
pub struct Kept {
    /// Oldest first.
    pub files: Vec<PathBuf>,
    /// Later ones weren't kept, because there were as many as the ring has.
    pub is_cut: bool,
}

#[derive(Debug)]
pub(super) struct Keeping {
    folder: PathBuf,
    /// By their numbers in the ring.
    files: BTreeMap<u64, PathBuf>,
    /// Number of new files that may still be added.
    room: u32,
    is_cut: bool,
}

impl Keeper {
    /// Keeps the files with packets from a time on, and those that follow until [`Keeper::release`]. Further calls before
    /// that add earlier files to the same folder. Those of earlier runs aren't kept: the gap would look like an outage.
    ///
    /// # Errors
    /// When a file can neither be linked nor moved.
    pub fn keep(&self, folder: &Path, from: Time) -> io::Result<()> {
        let writer = &mut *lock(&self.0);
        let own = writer.files.iter().filter(|number| **number >= writer.first_number);
        let files: Vec<_> = own.map(|number| (*number, writer.path_of(*number))).collect();
        let Writer { number: current, ring, keeping, .. } = writer;
        let room = ring.and_then(|ring| ring.files).unwrap_or(u32::MAX);
        let keeping = keeping.get_or_insert_with(|| Keeping {
            folder: folder.to_owned(),
            files: BTreeMap::new(),
            room,
            is_cut: false,
        });
        let newest = keeping.files.last_key_value().map_or(*current, |(number, _)| *number);
        for (number, path) in files.into_iter().rev().filter(|(number, _)| *number <= newest) {
            keeping.add(&path, number)?;
            if keeping.files.get(&number).and_then(|kept| first_time(kept)).is_some_and(|first| first <= from) {
                break;
            }
        }
        Ok(())
    }

    /// Stops keeping files. Nothing more is written to those that were kept.
    pub fn release(&self) -> Kept {
        let mut writer = lock(&self.0);
        let Some(Keeping { files, is_cut, .. }) = writer.keeping.take() else { return Kept::default() };
        writer.is_sealed |= files.contains_key(&writer.number);
        Kept { files: files.into_values().collect(), is_cut }
    }
}

impl Keeping {
    /// Adds a file that the ring has just begun.
    pub(super) fn follow(&mut self, path: &Path, number: u64) -> io::Result<()> {
        self.is_cut = self.room == 0;
        self.room = self.room.saturating_sub(1);
        if self.is_cut { Ok(()) } else { self.add(path, number) }
    }

    /// A link takes neither time nor space, and leaves the ring whole. Some file systems have none.
    fn add(&mut self, path: &Path, number: u64) -> io::Result<()> {
        if self.files.contains_key(&number) {
            return Ok(());
        }
        let kept = self.folder.join(path.file_name().unwrap_or_default());
        match fs::hard_link(path, &kept).or_else(|_| fs::rename(path, &kept)) {
            Ok(()) => drop(self.files.insert(number, kept)),
            // Someone else has taken it.
            Err(_) if !path.exists() => {}
            Err(error) => {
                let text = format!("cannot keep {} in {}: {error}", path.display(), self.folder.display());
                return Err(io::Error::new(error.kind(), text));
            }
        }
        Ok(())
    }
}

fn first_time(path: &Path) -> Option<Time> {
    Captures::open([path], Reread::No).ok()?.peek_time().ok()?
}

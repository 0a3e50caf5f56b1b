//! Files that the user saves to.

use std::fmt;
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use kafkascope_base::text::sanitize;
use kafkascope_os::files::{Output, Readers, Replace, find_same};
use kafkascope_traffic::capture::temporary::free_space;

/// A file to save to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Target {
    path: PathBuf,
    /// The name as typed.
    shown: String,
    /// The file exists and will be replaced.
    pub(crate) exists: bool,
    pub(crate) readers: Readers,
    replace: Replace,
}

impl Target {
    /// Takes a path, in which `~/` is the home folder. `inputs` can't be written to.
    ///
    /// # Errors
    /// Why the file can't be written, as a sentence.
    pub(crate) fn new(text: &str, inputs: &[PathBuf], replace: Replace) -> Result<Self, String> {
        if text.is_empty() {
            return Err("not saved: no file name".to_owned());
        }
        let shown = sanitize(text);
        let path = typed_path(text);
        let exists = match fs::metadata(&path) {
            Ok(about) if about.is_dir() => return Err(format!("{shown} is a folder; give the name of a file")),
            Ok(about) if !about.is_file() => return Err(format!("{shown} isn't a regular file; choose another name")),
            Ok(_) if find_same(Some(&path), inputs).is_some() => {
                return Err(format!("{shown} is in use; choose another name"));
            }
            outcome => outcome.is_ok(),
        };
        if let Some(why) = replace.objection(&path) {
            return Err(format!("{shown} {why}; choose another name"));
        }
        let replace = if exists { replace } else { Replace::Nothing };
        Ok(Self { path, shown, exists, readers: Readers::Usual, replace })
    }

    /// Makes all messages about the file name its format, if its extension suggests another one.
    pub(crate) fn note_format(&mut self, format: &str) {
        if self.path.extension().is_some_and(|extension| !extension.eq_ignore_ascii_case(format)) {
            self.shown = format!("{} (format: {format})", self.shown);
        }
    }

    /// The path without links, which is the same however the user has named an existing file.
    pub(crate) fn real_path(&self) -> PathBuf {
        self.path.canonicalize().unwrap_or_else(|_| self.path.clone())
    }

    /// Returns a target that may replace the capture which was just saved to this one.
    pub(crate) fn again(self) -> Self {
        Self { exists: true, replace: Replace::Captures, ..self }
    }

    /// Removes what was just saved here, if a capture of about this size only fits on the disk in its place.
    pub(crate) fn make_room_for(&mut self, size: u64) {
        let Ok(file) = fs::File::open(&self.path) else { return };
        let (free, length) = (free_space(&file), file.metadata().map_or(0, |about| about.len()));
        // A save has longer headers than the packets of pcap.
        if free < size + size / 4 && free + length >= size {
            // A link would lead nowhere afterwards.
            self.path = self.real_path();
            // If it stays, saving fails, and says why.
            let _ = fs::remove_file(&self.path);
        }
    }

    /// Opens the file. It appears under its name, or replaces the existing one, when it is published.
    pub(crate) fn create(&self) -> Result<Output, String> {
        Output::create(self.readers, &self.path, self.replace).map_err(|error| sentence(&error))
    }

    /// Writes the whole file.
    pub(crate) fn write(&self, content: &[u8]) -> Result<(), String> {
        let mut file = self.create()?;
        file.write_all(content).and_then(|()| file.publish()).map_err(|error| sentence(&error))
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.shown)
    }
}

/// The path that the user has typed, in which `~/` is the home folder.
pub(crate) fn typed_path(text: &str) -> PathBuf {
    let home = std::env::var_os("HOME").filter(|home| !home.is_empty());
    match (text.strip_prefix("~/"), home) {
        (Some(rest), Some(home)) => Path::new(&home).join(rest),
        _ => PathBuf::from(text),
    }
}

/// An error of an [`Output`] as it is shown.
pub(crate) fn sentence(error: &io::Error) -> String {
    sanitize(&error.to_string())
}

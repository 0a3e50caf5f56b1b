//! A capture that is part of the program, and is named in the place of a file, as `-` names standard input.

use std::fs::File;
use std::io::{self, Write};
use std::path::Path;
use std::sync::OnceLock;

use super::temporary::private_file;

/// A capture in the program's own memory.
#[derive(Debug, Clone, Copy)]
pub struct BuiltInCapture {
    /// The path that stands for it.
    pub path: &'static str,
    /// What results call it, as the source of a message.
    pub name: &'static str,
    /// The contents of a capture file.
    pub bytes: &'static [u8],
}

static OFFERED: OnceLock<BuiltInCapture> = OnceLock::new();

impl BuiltInCapture {
    /// From now on, [`open_input`](super::open_input) takes its path for this capture. A process has at most one, so
    /// later calls do nothing.
    pub fn offer(self) {
        OFFERED.get_or_init(|| self);
    }

    pub(super) fn at(path: &Path) -> Option<Self> {
        OFFERED.get().copied().filter(|capture| path.as_os_str() == capture.path)
    }

    /// Copies it to a file without a name, so that it can be read again and at any position, like any other.
    pub(super) fn to_file(self) -> io::Result<File> {
        let mut file = private_file()?;
        file.write_all(self.bytes)?;
        Ok(file)
    }
}

//! `--tour`: an example capture inside the program.
//!
//! It becomes one of the files of the command line, so that no command has to know about it.

use std::path::{Path, PathBuf};

use clap::ArgMatches;
use kafkascope_traffic::capture::BuiltInCapture;

/// Its path is the option itself, so a printed command that names the files can be typed.
pub(super) const PATH: &str = "--tour";

static BYTES: &[u8] = include_bytes!("../../captures/tour.pcapng");

/// How many files precede `--tour`, if it was given. `diff` depends on their order.
pub(super) fn position(matches: &ArgMatches) -> Option<usize> {
    if !matches.get_flag("tour") {
        return None;
    }
    let matches = matches.subcommand().map_or(matches, |(_, command)| command);
    let tour = matches.index_of("tour");
    let lists = matches.ids().filter(|id| matches!(id.as_str(), "read" | "files"));
    let files = lists.filter_map(|id| matches.indices_of(id.as_str())).flatten();
    Some(files.filter(|file| Some(*file) < tour).count())
}

/// Adds the tour to the files of a command line.
pub(super) fn insert(files: &mut Vec<PathBuf>, position: usize) {
    BuiltInCapture { path: PATH, name: "tour.pcapng", bytes: BYTES }.offer();
    // A real file can have the same name.
    for file in files.iter_mut().filter(|file| file.as_os_str() == PATH) {
        *file = Path::new(".").join(PATH);
    }
    files.insert(position.min(files.len()), PATH.into());
}

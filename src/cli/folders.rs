//! Finds the arguments that are captures. On Windows, a pattern stands for the paths that match.

#[cfg(windows)]
use std::{
    io,
    path::{Path, PathBuf},
};

#[cfg(windows)]
use kafkascope_traffic::capture::OpenError;
pub(super) use kafkascope_traffic::capture::is_capture;

/// The shells of Windows pass `*.pcap` on as it is. Only captures are expanded: `*` also occurs in filters and names.
#[cfg(windows)]
pub(super) fn expand_wildcards(paths: &[PathBuf]) -> Result<Vec<PathBuf>, OpenError> {
    Ok(paths.iter().map(|path| matching(path)).collect::<Result<Vec<_>, _>>()?.concat())
}

#[cfg(windows)]
fn matching(path: &Path) -> Result<Vec<PathBuf>, OpenError> {
    // `?` is also part of a prefix such as `\\?\C:`.
    let is_pattern = |text: &&str| text.trim_start_matches(r"\\?\").contains(['*', '?']);
    let Some(pattern) = path.to_str().filter(is_pattern) else { return Ok(vec![path.to_owned()]) };
    let failure = |source| OpenError::File { name: pattern.to_owned(), source };
    // As in other programs of Windows, brackets are ordinary characters, and case doesn't matter.
    let options = glob::MatchOptions { case_sensitive: false, ..glob::MatchOptions::new() };
    let paths =
        glob::glob_with(&pattern.replace('[', "[[]"), options).map_err(|error| failure(io::Error::other(error.msg)))?;
    let paths: Vec<PathBuf> = paths.collect::<Result<_, _>>().map_err(|error| failure(io::Error::other(error)))?;
    if paths.is_empty() { Err(failure(io::Error::other("no file matches"))) } else { Ok(paths) }
}

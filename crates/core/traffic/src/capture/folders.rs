//! A folder stands for the captures in it.
//!
//! Hidden files are left out. The folder is listed once, so `--follow` doesn't read files that appear later.

use std::io;
use std::path::{Path, PathBuf};

use super::own_comments::SYNTHETIC_COMMENT;
use super::{Captures, OpenError, Reread};

/// Replaces each folder by its captures, in the order of their names. Subfolders are left out: those of the flight
/// recorder repeat its packets.
///
/// # Errors
/// If a folder can't be read, has no captures, or has slices among other captures.
pub fn expand_folders(paths: &[PathBuf]) -> Result<Vec<PathBuf>, OpenError> {
    let mut files = Vec::new();
    for path in paths {
        if path.as_os_str() != "-" && path.is_dir() {
            let name = path.display().to_string();
            files.extend(captures_in(path).map_err(|source| OpenError::File { name, source })?);
        } else {
            files.push(path.clone());
        }
    }
    Ok(files)
}

/// A capture that may have been meant by a path that doesn't exist: `shop.pcapng` or `shop.pcap.gz` for `shop.pcap`.
pub fn with_other_extension(path: &Path) -> Option<PathBuf> {
    let stem = path.file_stem()?.to_str()?;
    let has_stem = |name: &str| name.strip_prefix(stem).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'));
    // The parent of a bare name is empty, and can't be listed.
    let entries = Path::new(".").join(path.parent()?).read_dir().ok()?;
    let names = entries.flatten().filter_map(|entry| entry.file_name().into_string().ok());
    names.filter(|name| has_stem(name)).map(|name| path.with_file_name(name)).filter(|file| is_capture(file)).min()
}

fn captures_in(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in folder.read_dir()? {
        let entry = entry?;
        if !entry.file_name().as_encoded_bytes().starts_with(b".") && is_capture(&entry.path()) {
            files.push(entry.path());
        }
    }
    if files.is_empty() {
        return Err(io::Error::other("the folder has no captures (subfolders aren't searched)"));
    }
    files.sort();
    // Its packets differ from the originals, so merging wouldn't recognize them.
    if let Some(slice) = files.iter().find(|file| is_slice(file)).filter(|_| !files.iter().all(|file| is_slice(file))) {
        let name = slice.display();
        return Err(io::Error::other(format!(
            "{name} is a slice, and may repeat the other captures; name the files that you want"
        )));
    }
    Ok(files)
}

fn is_slice(path: &Path) -> bool {
    Captures::open([path], Reread::No).is_ok_and(|it| it.comments().any(|comment| comment == SYNTHETIC_COMMENT))
}

/// A file with the name of a capture counts even if it can't be read, so that it isn't silently missing. An empty one
/// has just been started.
pub fn is_capture(path: &Path) -> bool {
    let name = path.to_string_lossy().to_lowercase();
    let name = [".gz", ".zst", ".lz4"].iter().find_map(|suffix| name.strip_suffix(suffix)).unwrap_or(&name);
    // tcpdump numbers its files after the extension.
    let name = name.trim_end_matches(|it: char| it.is_ascii_digit());
    let is_named = [".pcap", ".pcapng", ".cap", ".snoop"].iter().any(|suffix| name.ends_with(suffix));
    path.metadata().is_ok_and(|it| it.is_file() && it.len() > 0)
        && (is_named || Captures::open([path], Reread::No).is_ok())
}

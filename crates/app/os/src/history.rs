//! The filters that the user has entered in earlier runs.
//!
//! They are only a convenience, so a file that can't be read or written counts as empty, without an error.

use std::ffi::OsString;
use std::fs;
use std::io::{self, Write};
use std::path::PathBuf;

use kafkascope_base::small_file;
use kafkascope_base::text::is_unsafe;

const MAX_FILTERS: usize = 100;
/// A longer filter wasn't typed, and could make the file too large to be read.
const MAX_FILTER_BYTES: usize = 10_000;
const MAX_FILE_BYTES: u64 = 1 << 20;
const FILE: &str = "filters";

/// A file with one filter in each line, and the latest at the end.
#[derive(Debug, Clone)]
pub struct FilterHistory {
    folder: PathBuf,
}

impl FilterHistory {
    /// The history in the user's state folder, as in the XDG Base Directory Specification; on Windows, that is
    /// `%LOCALAPPDATA%`. `variable` looks up environment variables.
    pub fn locate(variable: impl Fn(&str) -> Option<OsString>) -> Option<Self> {
        let folder = |name: &str| variable(name).map(PathBuf::from).filter(|path| path.is_absolute());
        let usual = || if cfg!(windows) { folder("LOCALAPPDATA") } else { Some(folder("HOME")?.join(".local/state")) };
        Some(Self { folder: folder("XDG_STATE_HOME").or_else(usual)?.join("kafkascope") })
    }

    pub fn load(&self) -> Vec<String> {
        let path = self.folder.join(FILE);
        // Reading a pipe would wait.
        if !self.is_in_own_folder() || !path.is_file() {
            return Vec::new();
        }
        let content = small_file::read(&path, MAX_FILE_BYTES).unwrap_or_default();
        let text = String::from_utf8_lossy(&content);
        let mut filters: Vec<String> = text.lines().filter(|line| can_be_kept(line)).map(str::to_owned).collect();
        filters.split_off(filters.len().saturating_sub(MAX_FILTERS))
    }

    /// Makes a filter the latest one. The file is read again, because other instances may have added to it.
    pub fn add(&self, filter: &str) {
        if !can_be_kept(filter) || !self.is_in_own_folder() {
            return;
        }
        let mut filters = self.load();
        filters.retain(|earlier| earlier != filter);
        filters.push(filter.to_owned());
        filters.drain(..filters.len().saturating_sub(MAX_FILTERS));
        let _ = self.write(&filters);
    }

    fn write(&self, filters: &[String]) -> io::Result<()> {
        let mut folders = fs::DirBuilder::new();
        #[cfg(unix)]
        std::os::unix::fs::DirBuilderExt::mode(&mut folders, 0o700);
        folders.recursive(true).create(&self.folder)?;
        // Only its owner can read a temporary file.
        let mut file = tempfile::NamedTempFile::new_in(&self.folder)?;
        file.write_all((filters.join("\n") + "\n").as_bytes())?;
        file.persist(self.folder.join(FILE))?;
        Ok(())
    }

    /// Under sudo, `HOME` may still be that of the caller, who could then neither change the file nor create others
    /// beside it.
    #[cfg(unix)]
    fn is_in_own_folder(&self) -> bool {
        use std::os::unix::fs::MetadataExt;

        let user = nix::unistd::geteuid();
        let mut owners = self.folder.ancestors().filter_map(|folder| Some(fs::metadata(folder).ok()?.uid()));
        // Whoever owns an outer folder could lead root to any other one with a link.
        if user.is_root() { owners.all(|owner| owner == 0) } else { owners.next() == Some(user.as_raw()) }
    }

    #[cfg(not(unix))]
    #[expect(clippy::unused_self, reason = "only Unix has sudo, which keeps the environment of another user")]
    fn is_in_own_folder(&self) -> bool {
        true
    }
}

fn can_be_kept(filter: &str) -> bool {
    (1..=MAX_FILTER_BYTES).contains(&filter.len()) && !filter.contains(is_unsafe)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    fn history_in(folder: &Path) -> FilterHistory {
        FilterHistory::locate(|name| (name == "XDG_STATE_HOME").then(|| folder.into())).unwrap()
    }

    #[test]
    fn keeps_the_last_hundred_filters_of_all_instances_once_each() {
        let folder = tempfile::tempdir().unwrap();
        let instances = [history_in(folder.path()), history_in(folder.path())];
        for number in (0..120).chain([50]) {
            instances[number % 2].add(&format!("index={number}"));
        }
        let expected = (20..120).filter(|number| *number != 50).chain([50]).map(|number| format!("index={number}"));
        assert_eq!(instances[0].load(), expected.collect::<Vec<_>>());
    }

    #[test]
    fn damaged_or_unwritable_files_count_as_empty() {
        let folder = tempfile::tempdir().unwrap();
        let (history, file) = (history_in(folder.path()), folder.path().join("kafkascope/filters"));
        fs::create_dir_all(&file).unwrap();
        history.add("fault");
        assert_eq!(history.load(), [""; 0]);
        fs::remove_dir(&file).unwrap();
        fs::write(&file, "error\n\n\x1b[2J\n\0\ngap").unwrap();
        history.add("fault");
        assert_eq!(history.load(), ["error", "gap", "fault"]);
        assert_eq!(fs::read_dir(folder.path().join("kafkascope")).unwrap().count(), 1);
    }

    #[cfg(unix)]
    #[test]
    fn only_the_user_can_read_it() {
        use std::os::unix::fs::MetadataExt;

        let home = tempfile::tempdir().unwrap();
        FilterHistory::locate(|name| (name == "HOME").then(|| home.path().into())).unwrap().add("fault");
        assert_eq!(fs::metadata(home.path().join(".local/state/kafkascope/filters")).unwrap().mode() & 0o777, 0o600);
    }

    #[cfg(unix)]
    #[test]
    fn nothing_is_written_into_the_folder_of_another_user() {
        let own = tempfile::tempdir().unwrap();
        // Root can give a folder away. All others can write into one that belongs to root.
        let foreign = match std::os::unix::fs::chown(own.path(), Some(65_534), None) {
            Ok(()) if nix::unistd::geteuid().is_root() => own.path().join("state"),
            _ => Path::new("/tmp").join(own.path().file_name().unwrap()).with_extension("state"),
        };
        history_in(&foreign).add("fault");
        assert!(!foreign.exists());
    }
}

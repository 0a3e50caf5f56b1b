#![allow(clippy::unwrap_used, clippy::panic, clippy::indexing_slicing, reason = "a test fails by panicking")]

use std::thread;

use tempfile::tempdir;

use super::*;

fn names(folder: &Path) -> Vec<String> {
    let mut names: Vec<String> =
        fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    names.sort();
    names
}

#[test]
fn replaces_a_file_only_when_published() {
    let folder = tempdir().unwrap();
    let path = folder.path().join("out");
    for (before, after) in [(None, "first"), (Some("first"), "second")] {
        let read = || fs::read_to_string(&path).ok();
        let mut abandoned = Output::create(&path, true).unwrap();
        abandoned.write_all(&vec![b'x'; 2 * BUFFER]).unwrap();
        drop(abandoned);
        assert_eq!(read().as_deref(), before);
        let mut output = Output::create(&path, true).unwrap();
        output.write_all(after.as_bytes()).unwrap();
        output.flush().unwrap();
        assert_eq!(read().as_deref(), before);
        output.publish().unwrap();
        assert_eq!(read().as_deref(), Some(after));
        assert_eq!(names(folder.path()), ["out"]);
    }
}

#[test]
fn published_output_grows() {
    let folder = tempdir().unwrap();
    let path = folder.path().join("out");
    let mut output = Output::create(&path, true).unwrap();
    output.publish().unwrap();
    for expected in ["a", "aa", "aaa"] {
        output.write_all(b"a").unwrap();
        output.flush().unwrap();
        assert_eq!(fs::read_to_string(&path).unwrap(), expected);
    }
}

#[test]
fn keeps_files_that_must_not_be_replaced() {
    let folder = tempdir().unwrap();
    let path = folder.path().join("out");
    let mut late = Output::create(&path, false).unwrap();
    fs::write(&path, "precious").unwrap();
    let expected = format!("cannot write {}: it exists already; choose another name", path.display());
    assert_eq!(Output::create(&path, false).unwrap_err().to_string(), expected);
    assert_eq!(late.publish().unwrap_err().to_string(), expected);
    assert_eq!(fs::read_to_string(&path).unwrap(), "precious");
    assert_eq!(names(folder.path()), ["out"]);
}

#[test]
fn says_why_nothing_can_be_written() {
    let folder = tempdir().unwrap();
    for (path, why) in [(folder.path().to_owned(), "it is a folder"), (folder.path().join("no/x"), "no such folder")] {
        let error = Output::create(&path, true).unwrap_err().to_string();
        assert_eq!(error, format!("cannot write {}: {why}", path.display()));
    }
}

#[test]
fn removes_temporary_files_of_a_process_that_ends() {
    let folder = tempdir().unwrap();
    let path = folder.path().join("out");
    let output = Output::create(&path, true).unwrap();
    assert_eq!(names(folder.path()).len(), 1);
    // Not remove_unpublished(): other tests have files as well.
    let ours = temporary().iter().filter(|temporary| temporary.starts_with(folder.path())).count();
    assert_eq!(ours, 1);
    drop(output);
    assert!(names(folder.path()).is_empty());
}

#[test]
fn finds_inputs_by_any_name() {
    let folder = tempdir().unwrap();
    let [input, other, link] = ["input", "other", "link"].map(|name| folder.path().join(name));
    fs::write(&input, "x").unwrap();
    fs::write(&other, "x").unwrap();
    fs::hard_link(&input, &link).unwrap();
    let inputs = [folder.path().join("missing"), other.clone(), input.clone()];
    assert_eq!(find_same(Some(&link), &inputs), Some(&input));
    assert_eq!(find_same(Some(&input), &inputs), Some(&input));
    assert_eq!(find_same(Some(&link), &inputs[..2]), None);
    assert_eq!(find_same(Some(&folder.path().join("missing")), &inputs), None);
}

#[cfg(unix)]
mod unix {
    use std::os::unix::fs::{PermissionsExt, symlink};
    use std::process::Command;

    use super::*;

    fn fifo(folder: &Path, name: &str) -> PathBuf {
        let path = folder.join(name);
        assert!(Command::new("mkfifo").arg(&path).status().unwrap().success());
        path
    }

    #[test]
    fn writes_to_pipes_and_devices() {
        let folder = tempdir().unwrap();
        let path = fifo(folder.path(), "fifo");
        // A pipe isn't an input file, and checking it must not wait for a writer.
        assert_eq!(find_same(Some(&path), [&path]), None);
        let reader = thread::spawn({
            let path = path.clone();
            move || fs::read_to_string(path).unwrap()
        });
        let mut output = Output::create(&path, true).unwrap();
        output.write_all(b"piped").unwrap();
        output.publish().unwrap();
        drop(output);
        assert_eq!(reader.join().unwrap(), "piped");
        assert_eq!(names(folder.path()), ["fifo"]);
        Output::create(Path::new("/dev/null"), false).unwrap().publish().unwrap();
        if cfg!(target_os = "linux") {
            let mut full = Output::create(Path::new("/dev/full"), true).unwrap();
            full.write_all(b"x").unwrap();
            assert_eq!(full.publish().unwrap_err().to_string(), "cannot write /dev/full: no space left");
        }
    }

    #[test]
    fn keeps_links_and_permissions() {
        let folder = tempdir().unwrap();
        let [path, link, broken] = ["out", "link", "broken"].map(|name| folder.path().join(name));
        fs::write(&path, "before").unwrap();
        fs::set_permissions(&path, PermissionsExt::from_mode(0o640)).unwrap();
        symlink("out", &link).unwrap();
        symlink("missing", &broken).unwrap();
        let mut output = Output::create(&link, true).unwrap();
        output.write_all(b"after").unwrap();
        output.publish().unwrap();
        assert!(link.is_symlink());
        assert_eq!(fs::read_to_string(&path).unwrap(), "after");
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o640);
        let error = Output::create(&broken, true).unwrap_err().to_string();
        assert!(error.ends_with("it links to a missing file"), "{error}");
    }
}

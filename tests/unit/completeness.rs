//! A test in a module that its program leaves out would never run.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use kafkascope_testing::project_path;

#[test]
fn every_test_of_the_crate_is_in_this_program() {
    let program = env!("CARGO_CRATE_NAME");
    let mut folders = entries(&project_path("crates")).map(|group| group.join(program).join("src"));
    let mut missing = tests_in(&folders.find(|folder| folder.is_dir()).unwrap());
    assert!(!missing.is_empty());

    let list = Command::new(env::current_exe().unwrap()).arg("--list").output().unwrap().stdout;
    for path in str::from_utf8(&list).unwrap().lines().filter_map(|line| line.strip_suffix(": test")) {
        let listed = path.rsplit("::").next().unwrap();
        if let Some(position) = missing.iter().position(|name| name == listed) {
            missing.remove(position);
        }
    }
    assert!(missing.is_empty(), "add the modules of these tests to tests/unit/{program}.rs: {missing:?}");
}

/// The names of the tests in a source file, or in all files below a folder.
fn tests_in(path: &Path) -> Vec<String> {
    if path.is_dir() {
        return entries(path).flat_map(|entry| tests_in(&entry)).collect();
    }
    if path.extension().is_none_or(|extension| extension != "rs") {
        return Vec::new();
    }
    let name = |test: &str| test.split_once("fn ").unwrap().1.split_once('(').unwrap().0.to_owned();
    fs::read_to_string(path).unwrap().split("#[test]").skip(1).map(name).collect()
}

fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path())
}

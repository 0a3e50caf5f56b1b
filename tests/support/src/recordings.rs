//! Finds the repository's captures, whichever subject they are filed under.

use std::path::PathBuf;

use crate::project_path;

/// The folders in `tests/data` that have captures.
const SUBJECTS: &[&str] = &[
    "advice",
    "brokers",
    "capture-files",
    "clusters",
    "connections",
    "consumers",
    "diff",
    "figures",
    "generations",
    "groups",
    "malformed",
    "network",
    "producers",
    "security",
    "topics",
];

fn subjects() -> impl Iterator<Item = PathBuf> {
    SUBJECTS.iter().map(|subject| project_path("tests/data").join(subject))
}

/// The capture with this name, with or without its extension, in `captures/` or `tests/data`.
pub fn capture_path(name: &str) -> PathBuf {
    // Samples come first, because some have a symbolic link of the same name, which is a text file on Windows.
    std::iter::once(project_path("captures"))
        .chain(subjects())
        .flat_map(|folder| ["", ".pcap", ".pcap.gz"].map(|end| folder.join(format!("{name}{end}"))))
        .find(|path| path.is_file())
        .unwrap_or_else(|| panic!("no capture {name}"))
}

/// The cells of the table rows under a heading, in the README of every subject. The first is the capture's name.
pub fn listed_captures(heading: &str) -> Vec<Vec<String>> {
    let mut rows = Vec::new();
    for folder in subjects() {
        let readme = std::fs::read_to_string(folder.join("README.md")).unwrap();
        let sections = readme.split("\n## ").filter(|section| section.lines().next() == Some(heading));
        for line in sections.flat_map(str::lines).filter(|line| line.starts_with("| `") || line.starts_with("| [`")) {
            let name = line.split('`').nth(1).unwrap();
            let cells = std::iter::once(name).chain(line.split('|').skip(2).map(str::trim));
            rows.push(cells.map(str::to_owned).collect::<Vec<String>>());
        }
    }
    assert!(!rows.is_empty(), "no captures under {heading}");
    rows
}

/// The path of a file in `captures/`.
pub fn sample_path(name: &str) -> PathBuf {
    project_path("captures").join(name)
}

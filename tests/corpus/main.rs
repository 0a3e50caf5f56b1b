//! Checks all captures in a folder: `captures/`, or the one in `KAFKASCOPE_CAPTURES`.
//!
//! Each capture has its own tests. README.md lists the files with expected results.
#![cfg(test)]
#![expect(clippy::cast_possible_wrap, reason = "lengths and counts in tests are small")]

mod agreement;
mod batches;
mod counts;
mod encoding;
mod findings;
mod fuzz;
mod golden;
mod history;
mod indexing;
mod invariants;
mod locations;
mod midstream;
mod observations;
mod parts;
mod record_counts;
mod requests;
mod resets;
mod roundtrip;
mod saving;
mod shortcuts;
mod slices;
#[expect(unreachable_pub, reason = "it's a separate crate")]
#[path = "../../fuzz/src/lib.rs"]
mod targets;
mod topics;

use std::path::{Path, PathBuf};
use std::process::{ExitCode, Output};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;

use kafkascope_testing::json::Json;
use kafkascope_testing::{key_log, lines, project_path, read, report};
use libtest_mimic::{Arguments, Trial};

fn main() -> ExitCode {
    let named = std::env::var_os("KAFKASCOPE_CAPTURES").filter(|folder| !folder.is_empty());
    let is_own = named.is_none();
    let folder = named.map_or_else(|| project_path("captures"), PathBuf::from);
    let mut captures = find(&folder);
    let mut tests: Vec<Trial> = captures.iter().map(|capture| agreement::test(capture, &[])).collect();
    tests.extend(captures.iter().map(|capture| findings::test(capture)));
    if is_own {
        tests.extend(find(&project_path("tests/data")).iter().map(|capture| findings::test(capture)));
        // The compressed ones are the manual's incidents, which have their own tests.
        captures.retain(|path| path.extension().is_some_and(|extension| extension != "gz"));
        for entry in std::fs::read_dir(project_path("tests/expected")).unwrap() {
            let path = entry.unwrap().path();
            let has_capture = captures.iter().any(|capture| expected_folder(capture) == path);
            assert!(has_capture || path.is_file(), "{} has no capture", path.display());
        }
    }
    if captures.is_empty() {
        eprintln!("no captures in {}", folder.display());
        return ExitCode::FAILURE;
    }
    let totals = Arc::new(Totals::default());
    let test = |path: PathBuf| {
        let name = path.strip_prefix(&folder).unwrap_or(&path).display().to_string();
        let totals = Arc::clone(&totals);
        let copy = path.clone();
        let later = trial(format!("{name} started later"), move || midstream::check(&copy));
        let copy = path.clone();
        let observed = trial(format!("{name} as models see it"), move || observations::check(&copy));
        let copy = path.clone();
        let encoded = trial(format!("{name} encoded again"), move || encoding::check(&copy));
        let copy = path.clone();
        let sliced = trial(format!("{name} in slices"), move || parts::check(&copy));
        let whole = trial(name, move || check(&path, is_own, &totals));
        [whole, later, observed, encoded, sliced]
    };
    tests.extend(captures.into_iter().flat_map(test));
    if is_own {
        tests.extend(agreement::other_tests());
        tests.extend(fuzz::tests());
        tests.push(history::test());
        tests.push(resets::test());
    }
    let conclusion = libtest_mimic::run(&Arguments::from_args(), tests);
    let [captures, messages, exchanges] =
        [&totals.captures, &totals.messages, &totals.exchanges].map(|count| count.load(Ordering::Relaxed));
    println!("checked {captures} captures in {}: {messages} messages", folder.display());
    encoding::print_totals();
    println!("compared {exchanges} exchanges with request logs\n");
    conclusion.exit_code()
}

/// Makes a test of a function that panics if it fails. With `KAFKASCOPE_TIMES`, it prints its time as libtest does.
fn trial(name: String, run: impl FnOnce() + Send + 'static) -> Trial {
    Trial::test(name.clone(), move || {
        let start = Instant::now();
        run();
        if std::env::var_os("KAFKASCOPE_TIMES").is_some() {
            println!("\ntest {name} ... ok <{:.3}s>", start.elapsed().as_secs_f64());
        }
        Ok(())
    })
}

/// Totals for the captures that passed.
#[derive(Default)]
struct Totals {
    captures: AtomicUsize,
    messages: AtomicUsize,
    exchanges: AtomicUsize,
}

/// Finds all captures in a folder and its subfolders, in order.
fn find(folder: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).unwrap_or_else(|error| panic!("{}: {error}", folder.display()));
    let mut paths: Vec<PathBuf> = entries.map(|entry| entry.unwrap().path()).collect();
    paths.sort();
    for path in paths.iter().filter(|path| path.extension().is_some_and(|extension| extension == "expected")) {
        let has_capture = paths.iter().any(|other| other != path && expected_folder(other) == *path);
        assert!(has_capture, "{} has no capture", path.display());
    }
    let captures = |path: PathBuf| match path.is_dir() {
        true => find(&path),
        false if is_capture(&path) => vec![path],
        false => Vec::new(),
    };
    paths.into_iter().flat_map(captures).collect()
}

/// By name: a capture that no longer opens must fail instead of being left out.
fn is_capture(path: &Path) -> bool {
    let name = path.file_name().unwrap().to_string_lossy();
    let extension = name.rsplit('.').find(|part| !["gz", "zst", "lz4"].contains(part));
    matches!(extension, Some("pcap" | "pcapng" | "cap" | "snoop"))
}

/// The folder with the expected results for a capture: in `tests/expected` for a sample, otherwise beside it.
fn expected_folder(capture: &Path) -> PathBuf {
    let name = capture.file_name().unwrap().to_string_lossy();
    let stem = name.split(".pcap").next().unwrap();
    if capture.starts_with(project_path("captures")) {
        project_path("tests/expected").join(stem)
    } else {
        capture.with_file_name(format!("{stem}.expected"))
    }
}

/// A capture and the program's output for it.
struct Capture {
    path: PathBuf,
    /// The output of `list`.
    list: String,
    /// The output of `export --show-secrets`.
    messages: Vec<Json>,
    /// The exit code and standard error of `export`.
    summary: String,
}

impl Capture {
    fn new(path: PathBuf) -> Self {
        let list = run(&path, &["list"]);
        let export = run(&path, &["export", "--show-secrets"]);
        let code = export.status.code().unwrap();
        let summary = format!("exit {code}\n{}", String::from_utf8(export.stderr).unwrap());
        std::assert_matches!(code, 0 | 3, "{summary}");
        Self { path, list: String::from_utf8(list.stdout).unwrap(), messages: lines(&export.stdout), summary }
    }

    fn expected(&self) -> PathBuf {
        expected_folder(&self.path)
    }

    /// The lines of an expected result, which may be compressed, or `None` if it doesn't exist.
    fn expected_lines(&self, name: &str) -> Option<Vec<Json>> {
        let paths = [name.to_owned(), format!("{name}.gz")].map(|name| self.expected().join(name));
        paths.iter().find(|path| path.exists()).map(|path| lines(&read(path)))
    }
}

/// Runs the program in the folder of a capture, so that the output only contains the file name.
fn run(capture: &Path, arguments: &[&str]) -> Output {
    let key_log = key_log(capture).map(|log| format!("--keylog={}", log.file_name().unwrap().display()));
    assert_cmd::cargo::cargo_bin_cmd!("kafkascope")
        .current_dir(capture.parent().unwrap())
        .env_remove("SSLKEYLOGFILE")
        .env_remove("COLUMNS")
        .args(arguments)
        .args(key_log)
        .arg(capture.file_name().unwrap())
        .output()
        .unwrap()
}

fn check(path: &Path, is_own: bool, totals: &Totals) {
    invariants::check(path);
    shortcuts::check(path);
    history::check(path);
    slices::check(path);
    let capture = Capture::new(path.to_owned());
    let mut problems = golden::check(&capture, is_own);
    problems.extend(record_counts::check(&capture));
    if let Some(log) = capture.expected_lines("requests.jsonl") {
        let exchanges = requests::check(&capture, &log, &mut problems);
        problems.extend(topics::check(&capture, &log));
        totals.exchanges.fetch_add(exchanges, Ordering::Relaxed);
    }
    if let Some(dump) = capture.expected_lines("batches.jsonl") {
        batches::check(&capture, dump);
    }
    counts::check(&capture, &mut problems);
    report(&problems);
    totals.captures.fetch_add(1, Ordering::Relaxed);
    totals.messages.fetch_add(capture.messages.len(), Ordering::Relaxed);
}

//! What the tests of all crates share.
#![expect(clippy::missing_panics_doc, reason = "a test fails by panicking")]
#![expect(missing_docs, clippy::return_self_not_must_use, reason = "only tests use it")]

pub mod calls;
pub mod capture;
pub mod compare;
pub mod encapsulation;
mod export;
pub mod heartbeats;
pub mod http_server;
pub mod json;
pub mod leaks;
pub mod metrics;
mod recordings;
mod trials;
pub mod twins;

use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use flate2::read::GzDecoder;
use kafkascope_protocol::protocol::Catalog;
use serde::de::DeserializeOwned;

pub use self::export::{export, is_header_only, key_log, key_log_option, port};
use self::json::Json;
pub use self::recordings::{capture_path, listed_captures, sample_path};
pub use self::trials::{random_trials, seeded, thoroughness};

/// A path in the repository.
pub fn project_path(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).unwrap().join(path)
}

/// The embedded schemas. Tests share them, because a catalog parses each schema on first use.
pub fn catalog() -> &'static Catalog {
    static CATALOG: LazyLock<Catalog> = LazyLock::new(Catalog::builtin);
    &CATALOG
}

/// A text in all encodings and with all line ends.
pub fn variants(text: &str) -> Vec<Vec<u8>> {
    let mut files = Vec::new();
    for end in ["\n", "\r\n", "\r", "\r\r\n"] {
        let text = text.replace('\n', end);
        let marked = format!("\u{feff}{text}");
        files.push(marked.encode_utf16().flat_map(u16::to_le_bytes).collect());
        files.push(marked.encode_utf16().flat_map(u16::to_be_bytes).collect());
        files.extend([marked.into_bytes(), text.into_bytes()]);
    }
    files
}

/// Parses one JSON value per line.
pub fn lines(text: &[u8]) -> Vec<Json> {
    values(text)
}

fn values<T: DeserializeOwned>(text: &[u8]) -> Vec<T> {
    let lines = text.split(|byte| *byte == b'\n').filter(|line| !line.is_empty());
    let read = |line| {
        serde_json::from_slice(line).unwrap_or_else(|error| panic!("{error}: {}", String::from_utf8_lossy(line)))
    };
    lines.map(read).collect()
}

/// Parses the lines of a file in `tests/data`.
pub fn data<T: DeserializeOwned>(name: &str) -> Vec<T> {
    values(&read(&project_path("tests/data").join(name)))
}

/// Reads a file, and decompresses it if its name ends in `.gz`.
pub fn read(path: &Path) -> Vec<u8> {
    let bytes = std::fs::read(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    if path.extension().is_none_or(|extension| extension != "gz") {
        return bytes;
    }
    let mut unpacked = Vec::new();
    GzDecoder::new(&bytes[..]).read_to_end(&mut unpacked).unwrap();
    unpacked
}

/// A request or response with its length in front.
pub fn frame(parts: &[&[u8]]) -> Vec<u8> {
    let body = parts.concat();
    [&(body.len() as u32).to_be_bytes(), body.as_slice()].concat()
}

/// A string as versions without the flexible encoding have it.
pub fn string(text: &[u8]) -> Vec<u8> {
    [&(text.len() as u16).to_be_bytes(), text].concat()
}

/// Parses hex digits, with or without whitespace.
pub fn hex(text: &str) -> Vec<u8> {
    let digits: String = text.split_whitespace().collect();
    (0..digits.len()).step_by(2).map(|at| u8::from_str_radix(&digits[at..at + 2], 16).unwrap()).collect()
}

/// Messages written by Kafka's own classes, see `tests/data/oracle`.
pub fn oracle() -> &'static [Json] {
    static MESSAGES: LazyLock<Vec<Json>> = LazyLock::new(|| data("oracle/messages.jsonl.gz"));
    &MESSAGES
}

/// Fails with a list of problems if there are any.
pub fn report(problems: &[String]) {
    let shown: Vec<_> = problems.iter().take(40).map(String::as_str).collect();
    assert!(problems.is_empty(), "{} problems:\n{}", problems.len(), shown.join("\n"));
}

/// Says why a test can't run on this machine. Fails if `KAFKASCOPE_NO_SKIP` is set, because `cargo test` hides the
/// output of tests that pass.
#[track_caller]
pub fn skip(reason: &str) {
    assert!(!is_set("KAFKASCOPE_NO_SKIP"), "{reason} (KAFKASCOPE_NO_SKIP=0 skips this test)");
    eprintln!("SKIPPED: {reason}");
}

fn is_set(variable: &str) -> bool {
    std::env::var_os(variable).is_some_and(|value| !value.is_empty() && value != "0")
}

/// Compares a text with its file, or writes the file if `KAFKASCOPE_BLESS` is set. Returns the first difference.
pub fn difference_from_file(path: &Path, actual: &str) -> Option<String> {
    let expected = std::fs::read_to_string(path).ok();
    if expected.as_deref() == Some(actual) {
        return None;
    }
    if is_set("KAFKASCOPE_BLESS") {
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, actual).unwrap();
        return None;
    }
    let expected = expected.unwrap_or_default();
    let line = actual.split('\n').zip(expected.split('\n')).take_while(|(actual, expected)| actual == expected).count();
    let [actual, expected] = [actual, &expected].map(|text| text.split('\n').nth(line).unwrap_or("(end)"));
    let [actual, expected] = [actual, expected].map(|line| line.chars().take(300).collect::<String>());
    let place = format!("{}:{}", path.display(), line + 1);
    Some(format!("{place} (KAFKASCOPE_BLESS=1 updates it):\n  actual   {actual}\n  expected {expected}"))
}

/// Fails if there is a [`difference_from_file`].
pub fn assert_file(path: &Path, actual: &str) {
    report(difference_from_file(path, actual).as_slice());
}

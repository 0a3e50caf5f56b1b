//! Compares the output for a capture with golden files, which show reviewers how a change affects the output.
//!
//! ```text
//! KAFKASCOPE_BLESS=1 cargo test --test corpus
//! ```
//!
//! updates them. To add `list.txt`, `tree.txt` or `messages.json`, create an empty file first.

use kafkascope_testing::difference_from_file;
use serde_json::Value;

use crate::{Capture, run};

/// Compares the output with existing files. `summary.txt` is required for the project's own captures.
pub(crate) fn check(capture: &Capture, is_own: bool) -> Vec<String> {
    let expected = capture.expected();
    let mut differences = Vec::new();
    let mut compare = |file: &str, is_required: bool, print: &dyn Fn() -> String| {
        let path = expected.join(file);
        if is_required || path.exists() {
            differences.extend(difference_from_file(&path, &print()));
        }
    };
    compare("list.txt", false, &|| capture.list.clone());
    compare("summary.txt", is_own, &|| capture.summary.clone());
    let printed = |arguments: &[&str]| String::from_utf8(run(&capture.path, arguments).stdout).unwrap();
    compare("messages.ndjson", false, &|| printed(&["export"]));
    compare("messages.json", false, &|| indented(&printed(&["export"])));
    compare("tree.txt", false, &|| printed(&["show", "--count", "12"]));
    differences
}

/// The first four messages as an indented array, which is readable in a diff.
fn indented(export: &str) -> String {
    let messages: Vec<Value> = export.lines().take(4).map(|line| serde_json::from_str(line).unwrap()).collect();
    format!("{}\n", serde_json::to_string_pretty(&messages).unwrap())
}

//! Compares the output for a capture with golden files, which show reviewers how a change affects the output.
//!
//! ```text
//! KAFKASCOPE_BLESS=1 cargo test --test corpus
//! ```
//!
//! updates them. To add `messages.ndjson` or `tree.txt`, create an empty file first.

use kafkascope_testing::difference_from_file;

use crate::{Capture, run};

/// Compares the output with existing files. `list.txt` and `summary.txt` are required for the project's own captures.
pub(crate) fn check(capture: &Capture, is_own: bool) -> Vec<String> {
    let expected = capture.expected();
    let mut differences = Vec::new();
    let mut compare = |file: &str, is_required: bool, print: &dyn Fn() -> String| {
        let path = expected.join(file);
        if is_required || path.exists() {
            differences.extend(difference_from_file(&path, &print()));
        }
    };
    compare("list.txt", is_own, &|| capture.list.clone());
    compare("summary.txt", is_own, &|| capture.summary.clone());
    let printed = |arguments: &[&str]| String::from_utf8(run(&capture.path, arguments).stdout).unwrap();
    compare("messages.ndjson", false, &|| printed(&["export"]));
    compare("tree.txt", false, &|| printed(&["show", "--count", "12"]));
    differences
}

//! `kafkascope man`.

use std::fs;
use std::process::Command;

use kafkascope_testing::project_path;
use tempfile::TempDir;

use crate::{stderr_of_usage_error, stdout};

#[test]
fn the_manual_page_has_the_exit_codes_and_variables_of_the_reference() {
    let page = stdout(&["man"]);
    let reference = fs::read_to_string(project_path("docs/reference/commands.md")).unwrap();
    for (heading, section) in [("## Exit codes", "EXIT STATUS"), ("### Environment variables", "ENVIRONMENT")] {
        let (_, table) = reference.split_once(heading).unwrap();
        let rows = table.lines().skip_while(|line| !line.starts_with("| ---")).skip(1);
        let first_cells = rows.map_while(|row| row.strip_prefix("| ")?.split(" | ").next());
        let terms: Vec<&str> = first_cells.flat_map(|cell| cell.split(", ")).collect();
        assert!(terms.len() >= 5, "{heading}");
        let text = page.split(".SH ").find(|text| text.trim_start_matches('"').starts_with(section)).unwrap();
        for term in terms {
            assert!(text.contains(&format!("\\fB{}", term.trim_matches(['`', '*']))), "{term}: {text}");
        }
    }
}

#[cfg(unix)]
#[test]
fn a_terminal_gets_text_instead_of_roff() {
    let shown = crate::pty::stdout(&["man", "schema", "diff"], 100);
    assert!(shown.starts_with("Compare two versions") && shown.contains("--descriptions"), "{shown}");
}

#[test]
fn prints_manual_pages() {
    assert!(stdout(&["man"]).contains(r"kafkascope\-list(1)"));
    let page = stdout(&["man", "schema", "diff"]);
    assert!(page.contains(r"kafkascope\-schema\-diff \- Compare two versions"), "{page}");
    assert!(stderr_of_usage_error(&["man", "nothing"]).contains("unknown command 'nothing'"));

    let folder = TempDir::new().unwrap();
    assert_eq!(stdout(&["man", "--all", folder.path().to_str().unwrap()]), "");
    // Every page that another one refers to exists.
    for entry in fs::read_dir(folder.path()).unwrap() {
        let page = fs::read_to_string(entry.unwrap().path()).unwrap();
        for name in page.lines().filter_map(|line| line.strip_suffix("(1)")) {
            assert!(folder.path().join(format!("{}.1", name.replace('\\', ""))).exists(), "{name}");
        }
    }
}

#[test]
#[ignore = "needs mandoc"]
fn mandoc_has_no_objections() {
    let folder = TempDir::new().unwrap();
    stdout(&["man", "--all", folder.path().to_str().unwrap()]);
    let pages: Vec<_> = fs::read_dir(folder.path()).unwrap().map(|entry| entry.unwrap().path()).collect();
    assert!(pages.len() >= 25);
    let linted = Command::new("mandoc").args(["-T", "lint"]).args(pages).output().unwrap();
    assert!(linted.status.success(), "{}", String::from_utf8_lossy(&linted.stdout));
}

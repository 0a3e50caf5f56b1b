//! `kafkascope completions` and `kafkascope man`.

use std::fs;

use kafkascope_testing::project_path;
use tempfile::TempDir;

use crate::{stderr_of_usage_error, stdout};

#[test]
fn prints_completions_for_all_shells() {
    for shell in ["bash", "elvish", "fish", "powershell", "zsh"] {
        let script = stdout(&["completions", shell]);
        assert!(script.contains("kafkascope") && script.contains("exchanges"), "{shell}");
    }
}

/// What bash offers for the last word of a line.
#[cfg(unix)]
fn offered_by_bash(line: &str) -> String {
    let folder = TempDir::new().unwrap();
    fs::write(folder.path().join("script"), stdout(&["completions", "bash"])).unwrap();
    fs::write(folder.path().join("shop.pcap"), "").unwrap();
    let test = format!(
        "source ./script; COMP_WORDS=(kafkascope {line}); COMP_CWORD=$((${{#COMP_WORDS[@]}} - 1))
        _kafkascope kafkascope ${{COMP_WORDS[COMP_CWORD]}} ${{COMP_WORDS[COMP_CWORD - 1]}}; echo \"${{COMPREPLY[@]}}\""
    );
    let mut bash = std::process::Command::new("bash");
    let output = bash.current_dir(folder.path()).args(["--norc", "-c", &test]).output().unwrap();
    String::from_utf8(output.stdout).unwrap().trim_end().to_owned()
}

/// `layout` doesn't read captures, so it has no filter.
#[cfg(unix)]
#[test]
fn bash_completes_options_that_have_an_effect() {
    assert_eq!(offered_by_bash("list --ex"), "--exchanges");
    assert_eq!(offered_by_bash("list --fi"), "--fields --filter");
    assert_eq!(offered_by_bash("layout --fi"), "");
}

#[cfg(unix)]
#[test]
fn bash_completes_fields_findings_and_apis() {
    for (line, offered) in [
        ("list --fields correl", "correlation_id"),
        ("list -f correl", "correlation_id"),
        ("stats --by rebal", "rebalance"),
        ("check --explain rebalance-l", "rebalance-loop"),
        ("live --only protoco", "protocol"),
        ("layout ListOff", "ListOffsets"),
        ("layout RecordB", "RecordBatch"),
        ("schema show ListOff", "ListOffsets"),
        ("explain --response-of ListOff", "ListOffsets"),
        // Files are only offered where they are taken.
        ("list --keylog sho", "shop.pcap"),
        ("stats --sort sho", "sho"),
    ] {
        assert_eq!(offered_by_bash(line), offered, "{line}");
    }
}

#[test]
fn the_manual_page_has_the_exit_codes_and_variables_of_the_reference() {
    let page = stdout(&["man"]);
    let reference = fs::read_to_string(project_path("docs/reference.md")).unwrap();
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

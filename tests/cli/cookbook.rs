//! Runs the commands in the documentation and in `tests/transcripts`, and compares their output with the page.
//! `KAFKASCOPE_BLESS=1 cargo test --test cli cookbook` updates it.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use kafkascope_testing::project_path;
use tempfile::TempDir;

use crate::pty;

/// A folder with links to the contents of the project, where commands can write files.
fn workplace() -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    for entry in fs::read_dir(project_path("")).unwrap() {
        let entry = entry.unwrap();
        std::os::unix::fs::symlink(entry.path(), folder.path().join(entry.file_name())).unwrap();
    }
    folder
}

/// The columns of code that fit a page, if its commands run on a terminal of that width.
fn width_of(file: &str) -> Option<usize> {
    match file {
        // GitHub shows it 830 pixels wide.
        "README.md" => Some(96),
        "docs/cookbook.md" => Some(120),
        _ => None,
    }
}

/// Runs a command line as a shell does. A failure must be expected by the line, as in `COMMAND || echo $?`.
fn run(line: &str, folder: &Path, width: Option<usize>) -> String {
    let programs = Path::new(env!("CARGO_BIN_EXE_kafkascope")).parent().unwrap();
    let path = format!("{}:{}", programs.display(), std::env::var("PATH").unwrap());
    let mut command = Command::new("bash");
    command.args(["-o", "pipefail", "-c", line]).current_dir(folder).env("PATH", path).stdin(Stdio::null());
    command.env_remove("COLUMNS").env_remove("KAFKASCOPE_CONFIG").env_remove("SSLKEYLOGFILE");
    let output = match width {
        Some(width) => pty::output(command, width),
        None => command.output().unwrap(),
    };
    // SIGPIPE ends the programs before `head`.
    let has_succeeded = matches!(output.status.code(), Some(0 | 141));
    assert!(has_succeeded, "{line}: {}\n{}", output.status, String::from_utf8_lossy(&output.stderr));
    assert!(!output.stdout.is_empty() || line.contains(" -o ") || line.contains(" > "), "{line} prints nothing");
    String::from_utf8(output.stdout).unwrap()
}

/// The page with the output that its commands print now: all lines between a command and the next one, or the end of
/// its code block.
fn updated(page: &str, has_duckdb: bool, width: Option<usize>) -> String {
    let folder = workplace();
    let mut text = String::new();
    let mut is_output = false;
    for line in page.lines() {
        if line == "```" {
            is_output = false;
        }
        if is_output && !line.starts_with("$ ") {
            continue;
        }
        text += line;
        text.push('\n');
        if let Some(command) = line.strip_prefix("$ ") {
            is_output = has_duckdb || !command.starts_with("duckdb ");
            if is_output {
                let terminal = if command.starts_with("duckdb ") { None } else { width };
                text += &run(command, folder.path(), terminal);
            }
        }
    }
    text
}

/// Compares a page with what its commands print now.
fn check(file: &str, has_duckdb: bool) {
    let path = project_path(file);
    let page = fs::read_to_string(&path).unwrap();
    let width = width_of(file);
    let page = updated(&page, has_duckdb, width);
    kafkascope_testing::assert_file(&path, &page);
    // Other text is wrapped when it is shown.
    let code = page.split("```").skip(1).step_by(2).flat_map(str::lines);
    let wide: Vec<&str> = code.filter(|line| width.is_some_and(|width| line.chars().count() > width)).collect();
    assert!(wide.is_empty(), "{file} has lines that don't fit a page: {wide:#?}");
}

#[test]
fn commands_print_what_the_documentation_says() {
    for page in pages() {
        check(&page, false);
    }
}

/// The README and the pages of the manual.
fn pages() -> Vec<String> {
    let pages_in = |folder: &'static str| {
        let names = fs::read_dir(project_path(folder)).unwrap().map(|entry| entry.unwrap().file_name());
        let pages = names.filter(|name| Path::new(name).extension().is_some_and(|extension| extension == "md"));
        pages.map(move |name| format!("{folder}/{}", name.display()))
    };
    ["docs", "docs/reference"].into_iter().flat_map(pages_in).chain(["README.md".to_owned()]).collect()
}

/// The anchors that GitHub gives to the headings of a page.
fn anchors(page: &str) -> Vec<String> {
    let headings = page.split("```").step_by(2).flat_map(str::lines).filter(|line| line.starts_with('#'));
    let anchor = |heading: &str| {
        let title = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
        title.replace(|it: char| !it.is_alphanumeric() && !"-_".contains(it), "")
    };
    headings.map(anchor).collect()
}

#[test]
fn links_lead_to_files_and_headings() {
    let link = regex::Regex::new(r"\]\(([^):#\s]*)(?:#([^)]+))?\)").unwrap();
    let others = [
        "CHANGELOG.md",
        "CONTRIBUTING.md",
        "SECURITY.md",
        "captures/README.md",
        "tests/data/README.md",
        ".ci/README.md",
        "benches/README.md",
        "examples/spark/README.md",
        "crates/diagnosis/findings/src/rules/README.md",
        "crates/dissector/paste/README.md",
        "crates/diagnosis/models/README.md",
    ];
    let mut broken = Vec::new();
    for page in pages().into_iter().chain(others.map(str::to_owned)) {
        let path = project_path(&page);
        for found in link.captures_iter(&fs::read_to_string(&path).unwrap()) {
            let target = if found[1].is_empty() { path.clone() } else { path.with_file_name(&found[1]) };
            let has = |anchor: regex::Match<'_>| {
                anchors(&fs::read_to_string(&target).unwrap()).iter().any(|it| it == anchor.as_str())
            };
            if !target.exists() || !found.get(2).is_none_or(has) {
                broken.push(format!("{page}: {}", &found[0]));
            }
        }
    }
    kafkascope_testing::report(&broken);
}

#[test]
fn commands_print_what_the_transcripts_say() {
    for page in fs::read_dir(project_path("tests/transcripts")).unwrap() {
        check(&format!("tests/transcripts/{}", page.unwrap().file_name().display()), false);
    }
}

/// Run by `.ci/run`.
#[test]
#[ignore = "needs DuckDB"]
fn duckdb_prints_what_the_documentation_says() {
    check("docs/export.md", true);
}

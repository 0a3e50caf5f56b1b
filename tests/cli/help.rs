//! Compares help pages with the files in `tests/help`. `KAFKASCOPE_BLESS=1 cargo test --test cli help`
//! updates them.

use std::process::{Command, Stdio};

use kafkascope_testing::{difference_from_file, project_path, report};

/// Prints a help page. Without a terminal, it's 100 columns wide.
fn help(program: &str, arguments: &[&str]) -> String {
    let mut command = Command::new(program);
    command.env_remove("COLUMNS").env_remove("KAFKASCOPE_CONFIG").stdin(Stdio::null()).args(arguments);
    let output = command.output().unwrap();
    assert!(output.status.success() && output.stderr.is_empty(), "{arguments:?}");
    let page = String::from_utf8(output.stdout).unwrap();
    // The address of the repository differs between forks.
    page.replace(concat!("issues.\n", env!("CARGO_PKG_REPOSITORY"), "\n"), "issues.\n")
}

/// The subcommands that a long help page lists before its arguments and options.
fn subcommands(page: &str) -> Vec<&str> {
    // The program's page lists them by task, and a command's page under one heading.
    let is_of_program = page.contains("\nMain uses:");
    let lines = page.lines().skip_while(|line| !is_of_program && *line != "Commands:");
    let lines = lines.take_while(|line| !matches!(*line, "Arguments:" | "Options:"));
    let rows = lines.filter_map(|line| line.strip_prefix("  ")).filter(|row| !row.starts_with(' '));
    rows.filter_map(|row| row.split_whitespace().next()).filter(|name| *name != "help").collect()
}

/// Compares the pages of a command and its subcommands with their files.
fn check(program: &str, name: &str, command: &[&str], different: &mut Vec<String>) {
    let short = help(program, &[command, &["-h"]].concat());
    let long = help(program, &[command, &["--help"]].concat());
    for (file, page) in [(format!("{name}-short.txt"), &short), (format!("{name}.txt"), &long)] {
        different.extend(difference_from_file(&project_path("tests/help").join(&file), page));
    }
    if let (Some(examples), Some(options)) = (long.find("\nExamples:"), long.find("\nOptions:")) {
        assert!(command.is_empty() || examples < options, "{name} --help has its examples at the end");
    }
    assert!(short.lines().count() < 24, "{name} -h leaves no line for the prompt:\n{short}");
    // clap wraps the page of the capturing program for the terminal.
    let is_wrapped = name == "kafkascope-capture";
    assert!(is_wrapped || short.lines().all(|line| line.chars().count() <= 80), "{name} -h is too wide:\n{short}");
    for subcommand in subcommands(&long) {
        check(program, &format!("{name}-{subcommand}"), &[command, &[subcommand]].concat(), different);
    }
}

#[test]
fn help_pages_match_their_files() {
    let mut different = Vec::new();
    check(env!("CARGO_BIN_EXE_kafkascope"), "kafkascope", &[], &mut different);
    check(env!("CARGO_BIN_EXE_kafkascope-capture"), "kafkascope-capture", &[], &mut different);
    report(&different);
}

#[cfg(unix)]
#[test]
fn help_is_the_same_under_the_name_on_windows() {
    use std::os::unix::process::CommandExt;
    let (main, capture) = (env!("CARGO_BIN_EXE_kafkascope"), env!("CARGO_BIN_EXE_kafkascope-capture"));
    for (program, arguments) in [(main, &["schema", "diff", "-h"][..]), (capture, &["-h"])] {
        let output = Command::new(program).arg0(format!("{program}.exe")).args(arguments).output().unwrap();
        let page = String::from_utf8(output.stdout).unwrap();
        assert!(page.contains("Usage: kafkascope") && !page.contains(".exe"), "{page}");
    }
}

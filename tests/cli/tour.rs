//! `--tour` stands for `captures/tour.pcapng`, also where there is no such file.

use std::fs;
use std::process::Output;

use kafkascope_testing::project_path;
use tempfile::TempDir;

/// Runs a command in a folder that has `other.pcap`, and `tour.pcapng` only if the line names it.
fn run(line: &str) -> Output {
    let folder = TempDir::new().unwrap();
    fs::copy(project_path("captures/44-kafkajs-gzip.pcap"), folder.path().join("other.pcap")).unwrap();
    if line.contains("tour.pcapng") {
        fs::copy(project_path("captures/tour.pcapng"), folder.path().join("tour.pcapng")).unwrap();
    }
    crate::kafkascope(&[]).args(line.split_whitespace()).current_dir(&folder).output().unwrap()
}

fn assert_same_as_the_file(line: &str) {
    let built_in = run(line);
    let from_file = run(&line.replace("--tour", "tour.pcapng"));
    // Some results repeat the argument, whose length moves their columns.
    let text = |bytes: &[u8]| crate::words(&String::from_utf8_lossy(bytes).replace("--tour", "tour.pcapng"));
    assert!(built_in.status.success() && !built_in.stdout.is_empty(), "{line}: {}", text(&built_in.stderr));
    assert!(text(&built_in.stdout) == text(&from_file.stdout), "{line}");
    assert_eq!(text(&built_in.stderr), text(&from_file.stderr), "{line}");
}

#[test]
fn each_command_reads_the_tour_or_refuses_it() {
    for command in kafkascope::cli::declaration().get_subcommands() {
        let reads_captures = command.get_positionals().any(|argument| argument.get_id() == "files");
        let name = command.get_name();
        let arguments = match name {
            // The terminal UI has its own test, and clap's `help` takes no options.
            "open" | "help" => continue,
            "diff" => "other.pcap",
            "layout" => "Fetch",
            "schema" => "list",
            "completions" => "bash",
            _ => "",
        };
        let line = format!("{name} {arguments} --tour");
        if reads_captures {
            assert_same_as_the_file(&line);
        } else {
            let output = run(&line);
            let error = String::from_utf8(output.stderr).unwrap();
            assert!(output.status.code() == Some(2) && error.contains("'--tour' is not an option"), "{line}: {error}");
        }
    }
}

#[test]
fn the_tour_keeps_its_place_and_can_be_read_again() {
    for line in [
        "--tour",
        "list --tour -m 20",
        "list other.pcap --tour",
        "diff --tour other.pcap",
        "diff --tour -m 1 -m 3",
        "show --tour --packet 35",
        "slice --tour --packets -m 20",
        "check --tour --format html",
        "export --tour --format csv",
        "list --tour --json -c 3",
    ] {
        assert_same_as_the_file(line);
    }
}

#[test]
fn the_next_command_of_describe_works() {
    let description = String::from_utf8(run("describe --tour").stdout).unwrap();
    let next = description.lines().find_map(|line| line.strip_prefix("Next: kafkascope ")).unwrap();
    assert!(next.ends_with(" --tour") && run(next).status.success(), "{next}");
}

#[test]
fn a_file_can_have_the_name_of_the_option() {
    let folder = TempDir::new().unwrap();
    fs::copy(project_path("captures/44-kafkajs-gzip.pcap"), folder.path().join("--tour")).unwrap();
    let tour = project_path("captures/tour.pcapng");
    let count = |arguments: &[&str]| {
        let output = crate::kafkascope(arguments).current_dir(&folder).output().unwrap();
        String::from_utf8(output.stdout).unwrap().lines().count()
    };
    assert_eq!(count(&["export", "--", "--tour"]), 32);
    assert_eq!(count(&["export", "--tour", "--", "--tour"]), count(&["export", tour.to_str().unwrap(), "./--tour"]));
}

#[cfg(unix)]
#[test]
fn the_terminal_ui_opens_the_tour_and_saves_it() {
    let folder = TempDir::new().unwrap();
    let command = format!("cd '{}'; kafkascope --tour", folder.path().display());
    let Some(terminal) = crate::tui::Terminal::start("built-in-tour", (120, 40), &command) else { return };
    let exported = run("export tour.pcapng").stdout;
    let count = crate::json_lines(&exported).len();
    terminal.expect(&[&format!("{count} messages"), "ApiVersionsRequest"]);
    terminal.press(&["s", "a", "j", "C-u", "all.json", "Enter"]);
    terminal.expect(&[&format!("saved {count} messages")]);
    let saved = crate::json_values(fs::read(folder.path().join("all.json")).unwrap());
    assert_eq!(crate::elements(&saved[0]).count(), count);
}

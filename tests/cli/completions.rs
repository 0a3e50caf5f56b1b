//! `kafkascope completions`, tested by typing into the real shells.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use tempfile::TempDir;

use crate::stdout;
use crate::tui::Terminal;

/// What is typed before Tab, and the arguments that the program gets after it, with `|` between them.
const CASES: &[(&str, &str)] = &[
    // Commands
    ("descr", "describe"),
    ("-q --color never descr", "-q|--color|never|describe"),
    ("schema err", "schema|error"),
    ("help descr", "help|describe"),
    ("shop.pcap descr", "shop.pcap|descr"),
    // Options
    ("--keyl", "--keylog"),
    ("list --exch", "list|--exchanges"),
    ("check shop.pcap --fail-o", "check|shop.pcap|--fail-on"),
    ("shop.pcap --keyl", "shop.pcap|--keylog"),
    ("shop.pcap old/deep.pcap -q --keyl", "shop.pcap|old/deep.pcap|-q|--keylog"),
    ("live eth0 --snapl", "live|eth0|--snaplen"),
    ("schema diff --descr", "schema|diff|--descriptions"),
    ("--keylog check list --exch", "--keylog|check|list|--exchanges"),
    // `layout` doesn't read captures, so it has no key log.
    ("layout --keyl", "layout|--keyl"),
    // Values of options
    ("--color nev", "--color|never"),
    ("shop.pcap --color nev", "shop.pcap|--color|never"),
    ("list shop.pcap --color nev", "list|shop.pcap|--color|never"),
    ("--color=nev", "--color=never"),
    ("export --format parq", "export|--format|parquet"),
    ("export --format=parq", "export|--format=parquet"),
    ("live --export=ndj", "live|--export=ndjson"),
    ("list --fields correl", "list|--fields|correlation_id"),
    ("list -f correl", "list|-f|correlation_id"),
    ("list -f topic=correl", "list|-f|topic=correl"),
    ("stats --by rebal", "stats|--by|rebalance"),
    ("check --explain rebalance-l", "check|--explain|rebalance-loop"),
    ("live --only protoco", "live|--only|protocol"),
    ("explain --response-of ListOff", "explain|--response-of|ListOffsets"),
    // Values of arguments
    ("layout ListOff", "layout|ListOffsets"),
    ("layout RecordB", "layout|RecordBatch"),
    ("layout Fetch resp", "layout|Fetch|response"),
    ("schema show ListOff", "schema|show|ListOffsets"),
    ("completions zs", "completions|zsh"),
    // Files as arguments
    ("shop", "shop.pcap"),
    ("my", "my capture.pcap"),
    ("check sho", "check|shop.pcap"),
    ("check my", "check|my capture.pcap"),
    ("check my\\ c", "check|my capture.pcap"),
    ("check 'my c", "check|my capture.pcap"),
    ("check -q old/", "check|-q|old/deep.pcap"),
    ("shop.pcap my", "shop.pcap|my capture.pcap"),
    ("my\\ capture.pcap sho", "my capture.pcap|shop.pcap"),
    ("list --color=never my", "list|--color=never|my capture.pcap"),
    ("diff shop.pcap my", "diff|shop.pcap|my capture.pcap"),
    // Files as values
    ("--keylog my", "--keylog|my capture.pcap"),
    ("shop.pcap --keylog my", "shop.pcap|--keylog|my capture.pcap"),
    ("list --keylog sho", "list|--keylog|shop.pcap"),
    ("list --keylog my", "list|--keylog|my capture.pcap"),
    ("list --keylog=old/", "list|--keylog=old/deep.pcap"),
    ("list --keylog=my", "list|--keylog=my capture.pcap"),
    ("list --topics my", "list|--topics|my capture.pcap"),
    ("list --registry my", "list|--registry|my capture.pcap"),
    ("layout Fetch -o my", "layout|Fetch|-o|my capture.pcap"),
    // Files are only offered where they are taken.
    ("stats --sort sho", "stats|--sort|sho"),
];

#[test]
fn prints_completions_for_all_shells() {
    for shell in ["bash", "elvish", "fish", "powershell", "zsh"] {
        let script = stdout(&["completions", shell]);
        assert!(script.contains("kafkascope") && script.contains("exchanges"), "{shell}");
    }
}

#[test]
fn bash_completes() {
    assert_completes("bash", "--norc", "source ~/_kafkascope");
}

#[test]
#[ignore = "needs zsh"]
fn zsh_completes() {
    assert_completes("zsh", "-f", "fpath=(~ $fpath); autoload -U compinit; compinit -u -D");
}

#[test]
#[ignore = "needs fish"]
fn fish_completes() {
    assert_completes("fish", "--no-config", "source ~/_kafkascope");
}

/// A home folder with the script, some files in `work`, and a `kafkascope` that only notes its arguments in `calls`.
fn home_for(shell: &str) -> TempDir {
    let home = TempDir::new().unwrap();
    let path = |name: &str| home.path().join(name);
    fs::write(path("_kafkascope"), stdout(&["completions", shell])).unwrap();
    fs::write(path("kafkascope"), "#!/bin/sh\nIFS='|'; echo \"$*\" >>~/calls\n").unwrap();
    fs::set_permissions(path("kafkascope"), fs::Permissions::from_mode(0o755)).unwrap();
    fs::create_dir_all(path("work/old")).unwrap();
    for name in ["calls", "work/shop.pcap", "work/my capture.pcap", "work/old/deep.pcap"] {
        fs::write(path(name), "").unwrap();
    }
    home
}

fn assert_completes(shell: &str, options: &str, setup: &str) {
    let home = home_for(shell);
    let folder = home.path().display();
    let command =
        format!("cd '{folder}/work'; env -i HOME='{folder}' PATH='{folder}':\"$PATH\" TERM=screen {shell} {options}");
    let Some(terminal) = Terminal::start(&format!("completes-{shell}"), (120, 40), &command) else { return };
    terminal.press(&[setup, "Enter"]);

    let calls = || fs::read_to_string(home.path().join("calls")).unwrap();
    let mut failures = Vec::new();
    for (index, (typed, expected)) in CASES.iter().enumerate() {
        // The bash of macOS can't be told to leave out files.
        let may_differ = cfg!(target_os = "macos") && shell == "bash" && typed.contains("--sort");
        terminal.press(&[&format!("kafkascope {typed}\t\r")]);
        terminal.wait(&format!("{shell} didn't run: {typed}"), |_| calls().matches('\n').count() > index);
        let completed = calls().lines().last().unwrap().to_owned();
        if completed != *expected && !may_differ {
            failures.push(format!("{typed}: {completed} instead of {expected}"));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

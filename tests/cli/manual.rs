//! `kafkascope completions` and `kafkascope man`.

use std::fs;

use tempfile::TempDir;

use crate::{stderr_of_usage_error, stdout};

#[test]
fn prints_completions_for_all_shells() {
    for shell in ["bash", "elvish", "fish", "powershell", "zsh"] {
        let script = stdout(&["completions", shell]);
        assert!(script.contains("kafkascope") && script.contains("exchanges"), "{shell}");
    }
}

/// `layout` doesn't read captures, so it has no filter.
#[cfg(unix)]
#[test]
fn bash_completes_options_that_have_an_effect() {
    let folder = TempDir::new().unwrap();
    let script = folder.path().join("kafkascope");
    fs::write(&script, stdout(&["completions", "bash"])).unwrap();
    let complete = |command: &str, word: &str| {
        let test = format!(
            "source '{}'; COMP_WORDS=(kafkascope {command} {word}); COMP_CWORD=2
            _kafkascope kafkascope {word} {command}; echo \"${{COMPREPLY[@]}}\"",
            script.display()
        );
        let output = std::process::Command::new("bash").args(["--norc", "-c", &test]).output().unwrap();
        String::from_utf8(output.stdout).unwrap().trim_end().to_owned()
    };
    assert_eq!(complete("list", "--ex"), "--exchanges");
    assert_eq!(complete("list", "--fi"), "--fields --filter");
    assert_eq!(complete("layout", "--fi"), "");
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

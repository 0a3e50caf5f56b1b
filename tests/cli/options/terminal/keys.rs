//! Options of the terminal UI whose effect isn't in the text of its first screen.

use super::start;
use crate::options::Fixtures;
use crate::options::effects::{KEYS, Trial};
use crate::tui::Terminal;

/// Opens the UI without and with an option. `check` is told whether the option was given.
fn without_and_with(option: &str, check: impl Fn(Terminal, bool)) {
    let fixtures = Fixtures::new();
    std::fs::copy(fixtures.words(KEYS).concat(), fixtures.path("other.keylog")).unwrap();
    for (options, is_given) in [("", false), (option, true)] {
        let line = format!("open --verbose {options} {}", Trial::default().capture);
        let Some(terminal) = start(&fixtures, &format!("keys-{is_given}"), &line) else { return };
        terminal.expect(&["32 messages", "ApiVersionsRequest"]);
        check(terminal, is_given);
    }
}

pub(super) fn removes_colors(option: &str) {
    let color = regex::Regex::new(r"\x1b\[(\d+;)*3[1-68]").unwrap();
    without_and_with(&format!("{option} never"), |terminal, is_given| {
        let screen = String::from_utf8(terminal.tmux(&["capture-pane", "-e", "-p"]).stdout).unwrap();
        assert_eq!(color.is_match(&screen), !is_given, "{screen}");
    });
}

pub(super) fn allows_replacing_a_key_log(option: &str) {
    without_and_with(option, |terminal, is_given| {
        terminal.press(&["s", "a", "j", "C-u", "other.keylog", "Enter"]);
        terminal.expect(&[if is_given { "replace it?" } else { "is a TLS key log" }]);
        if is_given {
            terminal.press(&["y"]);
            terminal.expect(&["saved 32 messages"]);
        }
    });
}

pub(super) fn suppresses_notes(option: &str) {
    without_and_with(option, |terminal, is_given| {
        assert_eq!(terminal.quit().contains("--verbose has no effect"), !is_given);
    });
}

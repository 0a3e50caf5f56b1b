//! Options of the terminal UI whose effect isn't in the text of its first screen.

use super::start;
use crate::options::Fixtures;
use crate::options::effects::{KEYS, Trial};

#[test]
fn color_force_and_quiet_have_their_effects() {
    let fixtures = Fixtures::new();
    std::fs::copy(fixtures.words(KEYS).concat(), fixtures.path("other.keylog")).unwrap();
    let color = regex::Regex::new(r"\x1b\[(\d+;)*3[1-68]").unwrap();
    for (options, are_given) in [("", false), ("--color never --force --quiet", true)] {
        let line = format!("open --verbose {options} {}", Trial::default().capture);
        let Some(terminal) = start(&fixtures, &format!("keys-{are_given}"), &line) else { return };
        terminal.expect(&["32 messages", "ApiVersionsRequest"]);
        let screen = String::from_utf8(terminal.tmux(&["capture-pane", "-e", "-p"]).stdout).unwrap();
        let has_colors = color.is_match(&screen);
        assert_eq!(has_colors, !are_given, "{screen}");

        terminal.press(&["s", "a", "j", "C-u", "other.keylog", "Enter"]);
        terminal.expect(&[if are_given { "replace it?" } else { "is a TLS key log" }]);
        if are_given {
            terminal.press(&["y"]);
            terminal.expect(&["saved 32 messages"]);
        }
        assert_eq!(terminal.quit().contains("--verbose has no effect"), !are_given);
    }
}

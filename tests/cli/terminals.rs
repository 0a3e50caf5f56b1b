//! The terminal UI with unusual keys, clipboards, and terminals that go away. Skipped if tmux isn't installed.

use std::fs;
use std::path::Path;

use crate::tui::{Terminal, gate, process, signal};

const SIZE: (u16, u16) = (120, 40);
const TOUR: &str = "kafkascope captures/tour.pcapng";
/// The keypad's middle key, an extra mouse button, and a report of the color scheme.
const UNKNOWN: &str = "\x1b[E\x1b[<128;5;5M\x1b[?997;1n";
/// The start of a mouse report.
const INCOMPLETE: &str = "\x1b[<0;1";

/// Sends text as it is, in one piece.
fn send(terminal: &Terminal, text: &str) {
    assert!(terminal.tmux(&["set-buffer", text, ";", "paste-buffer", "-d"]).status.success());
}

/// A command that writes its process id to a file.
fn noting_process(command: &str, file: &Path) -> String {
    format!("sh -c 'echo $$ > {}; exec {command}'", file.display())
}

#[test]
fn goes_on_after_unknown_and_incomplete_sequences() {
    for (name, sequence) in [("unknown", UNKNOWN), ("incomplete", INCOMPLETE)] {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("process");
        let (wait, send_input) = gate(folder.path());
        let command = format!("({wait}; cat captures/tour.pcapng) | {}", noting_process("kafkascope -", &file));
        let Some(terminal) = Terminal::start(name, SIZE, &command) else { return };
        terminal.expect(&["? help"]);
        send(&terminal, sequence);
        send_input();
        terminal.expect(&["341 messages"]);
        terminal.tmux(&["resize-window", "-x", "130", "-y", "50"]);
        terminal.wait("not resized", |screen| screen.lines().nth(49).is_some_and(|line| line.contains("? help")));
        terminal.press(&["Up", ":7", "Enter"]);
        terminal.expect(&[" 7/341"]);
        send(&terminal, sequence);
        assert!(signal("TERM", &process(&file)));
        terminal.expect(&["ENDED 143"]);
    }
}

#[test]
fn leaves_typing_to_the_shell_while_suspended() {
    let command = format!("bash -c 'set -m; {TOUR}; echo ASKING; read line; echo GOT $line; read line; fg'");
    let Some(terminal) = Terminal::start("shell", SIZE, &command) else { return };
    terminal.expect(&["1/341"]);
    send(&terminal, &format!("\x1a{UNKNOWN}"));
    terminal.expect(&["ASKING"]);
    terminal.press(&["query", "Enter"]);
    terminal.expect(&["GOT query"]);
    terminal.press(&["Enter"]);
    terminal.expect(&["1/341"]);
    terminal.press(&["j"]);
    terminal.expect(&["2/341"]);
    terminal.quit();
}

#[test]
fn ctrl_z_stops_the_whole_pipeline() {
    let pipeline = "(cat captures/tour.pcapng; exec sleep 50) | kafkascope -";
    let command = format!("bash -c 'set -m; {pipeline}; echo ASKING; read line; fg'");
    let Some(terminal) = Terminal::start("pipeline", SIZE, &command) else { return };
    terminal.expect(&["341 messages"]);
    terminal.press(&["C-z"]);
    terminal.expect(&["ASKING"]);
    terminal.press(&["Enter"]);
    terminal.expect(&["341 messages"]);
    terminal.press(&[":7", "Enter"]);
    terminal.expect(&[" 7/341"]);
}

#[test]
fn terminal_without_a_size_gets_the_size_of_the_variables() {
    let command = format!("stty rows 0 cols 0; LINES=30 COLUMNS=100 {TOUR}");
    let Some(terminal) = Terminal::start("no-size", SIZE, &command) else { return };
    let screen = terminal.expect(&["341 messages", "? help"]);
    assert!(screen.lines().nth(29).unwrap().contains("? help"), "{screen}");
    assert!(screen.lines().all(|line| line.chars().count() <= 100), "{screen}");
}

#[test]
fn closed_terminal_ends_with_129() {
    // While the first shell of the terminal lives, the program gets no SIGHUP, and must notice in another way.
    for (name, first_shell, program) in [
        ("hangup", "true", TOUR),
        ("no-hangup", "trap '' HUP", TOUR),
        ("piped-hangup", "trap '' HUP", "cat captures/tour.pcapng | kafkascope -"),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("code");
        let command = format!("{first_shell}; (trap : HUP; {program}; echo $? > '{}'); exit", file.display());
        let Some(terminal) = Terminal::start(name, SIZE, &command) else { return };
        terminal.expect(&["341 messages"]);
        send(&terminal, INCOMPLETE);
        terminal.tmux(&["kill-server"]);
        let code = || fs::read_to_string(&file).unwrap_or_default();
        terminal.wait("still running", |_| code().ends_with('\n'));
        assert_eq!(code(), "129\n", "{name}");
    }
}

/// These sequences give what Windows reports for `AltGr`: the symbol, with ctrl and alt.
#[test]
fn alt_gr_symbols_are_bound_and_typed() {
    let Some(terminal) = Terminal::start("alt-gr", SIZE, TOUR) else { return };
    terminal.expect(&["1/341"]);
    send(&terminal, &['/', '@', '{', '\\', '€'].map(|symbol| format!("\x1b[{};7u", u32::from(symbol))).concat());
    terminal.expect(&["@{\\€"]);
}

#[test]
fn works_without_the_mouse() {
    let folder = tempfile::tempdir().unwrap();
    let settings = folder.path().join("settings.toml");
    fs::write(&settings, "[screen]\nmouse = false\n").unwrap();
    let command = format!("{TOUR} --config '{}'", settings.display());
    let Some(terminal) = Terminal::start("no-mouse", SIZE, &command) else { return };
    terminal.expect(&["1/341"]);
    assert_eq!(terminal.tmux(&["display", "-p", "#{mouse_any_flag}"]).stdout, b"0\n");
    terminal.quit();
}

/// By default, tmux ignores OSC 52.
#[test]
fn copies_to_the_buffer_of_tmux() {
    let Some(terminal) = Terminal::start("copy", SIZE, TOUR) else { return };
    terminal.expect(&["ApiVersionsRequest message v5"]);
    terminal.press(&["Enter", "c", "h"]);
    terminal.wait("nothing was copied", |_| terminal.tmux(&["show-buffer"]).stdout.starts_with(b"00"));
    terminal.expect(&["copied"]);
}

#[test]
fn asks_before_a_named_pipe_is_discarded() {
    let folder = tempfile::tempdir().unwrap();
    let (wait, end_input) = gate(folder.path());
    let [pipe, saved] = ["traffic", "saved.pcapng"].map(|name| folder.path().join(name).display().to_string());
    let command = format!("mkfifo {pipe}; ( (cat captures/tour.pcapng; {wait}) > {pipe} & ); kafkascope {pipe}");
    let Some(terminal) = Terminal::start("named", SIZE, &command) else { return };
    terminal.expect(&["341/341", ", following"]);
    terminal.press(&["q"]);
    terminal.expect(&["aren't saved"]);
    terminal.press(&["s", &saved, "Enter"]);
    terminal.expect(&["kafkascope: saved 654 packets"]);
    end_input();
}

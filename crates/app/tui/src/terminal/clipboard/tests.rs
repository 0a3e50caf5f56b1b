//! Scripts stand in for the programs. Their folder is the whole `PATH`, so no real one can run.

use std::fs;

use super::Delivery::{Clipboard, TmuxBuffer, Unconfirmed};
use super::*;

/// Notes how it was called, and keeps its input.
const WORKS: &str = r#"echo "${0##*/}" "$@" > call; cat > content"#;

struct Machine {
    folder: tempfile::TempDir,
    timeout: Duration,
}

impl Machine {
    fn with(programs: &[&str]) -> Self {
        let machine = Self { folder: tempfile::tempdir().unwrap(), timeout: Duration::from_secs(40) };
        for name in programs {
            machine.install(name, WORKS);
        }
        machine
    }

    fn install(&self, name: &str, body: &str) {
        let path = std::env::var("PATH").unwrap();
        let script = format!("#!/bin/sh\nPATH='{path}'; cd '{}'\n{body}", self.folder.path().display());
        // If this process wrote the file, the child of another test could inherit it, and keep it from being run.
        let write = ["-c", r#"printf '%s\n' "$1" > "$0"; chmod +x "$0""#, name, &script];
        assert!(Command::new("sh").args(write).current_dir(&self.folder).status().unwrap().success());
    }

    fn copy(&self, variables: &str, content: &[u8]) -> Delivery {
        let variable = |name: &str| match name {
            "PATH" => Some(self.folder.path().into()),
            _ => variables.split(' ').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('=')).map(OsString::from),
        };
        fs::write(self.folder.path().join("call"), "").unwrap();
        Session { variable: &variable, timeout: self.timeout }.copy(content)
    }

    fn read(&self, name: &str) -> Vec<u8> {
        fs::read(self.folder.path().join(name)).unwrap()
    }
}

#[test]
fn chooses_the_program_by_the_environment() {
    let machine = Machine::with(&["clip.exe", "wl-copy", "xclip", "xsel", "tmux"]);
    for (variables, delivery, call) in [
        ("DISPLAY=", Unconfirmed, ""),
        ("DISPLAY=:0 TMUX=a", Clipboard, "xclip -selection clipboard"),
        ("DISPLAY=:0 WAYLAND_DISPLAY=a", Clipboard, "wl-copy --type text/plain"),
        ("DISPLAY=:0 WSL_DISTRO_NAME=a", Clipboard, "clip.exe"),
        ("SSH_TTY=a DISPLAY=:0 WAYLAND_DISPLAY=a WSL_DISTRO_NAME=a", Unconfirmed, ""),
        ("SSH_TTY=a DISPLAY=localhost:10.0", Clipboard, "xclip -selection clipboard"),
        ("SSH_TTY=a TMUX=a", TmuxBuffer, "tmux load-buffer -w -"),
    ] {
        assert_eq!(machine.copy(variables, b"text"), delivery, "{variables}");
        assert_eq!(String::from_utf8_lossy(&machine.read("call")).trim(), call, "{variables}");
    }
}

#[test]
fn leaves_the_clipboard_of_a_remote_machine_alone() {
    let machine = Machine::with(&["pbcopy"]);
    assert_eq!(machine.copy("SSH_CONNECTION=a", b"text"), Unconfirmed);
    machine.install("tmux", "cat; echo -SSH_CONNECTION");
    assert_eq!(machine.copy("TMUX=a", b"text"), Clipboard);
    machine.install("tmux", "cat; echo SSH_CONNECTION=a");
    assert_eq!(machine.copy("TMUX=a", b"text"), TmuxBuffer);
}

#[test]
fn encodes_for_each_program() {
    let machine = Machine::with(&["pbcopy", "clip.exe", "xsel", "tmux"]);
    let everything = "WSL_INTEROP=a DISPLAY=:0 TMUX=a";
    for (variables, content, delivery, expected) in [
        ("", "a€".as_bytes(), Clipboard, "a€".as_bytes()),
        (everything, "ab€".as_bytes(), Clipboard, b"a\0b\0\xac\x20"),
        (everything, "日本".as_bytes(), Clipboard, "日本".as_bytes()),
        (everything, b"a\0b", TmuxBuffer, b"a\0b"),
        (everything, b"\xff", TmuxBuffer, b"\xff"),
    ] {
        assert_eq!(machine.copy(variables, content), delivery);
        assert_eq!(machine.read("content"), expected);
    }
}

#[test]
fn tries_the_next_program_after_a_failure() {
    let machine = Machine::with(&[]);
    machine.install("xclip", "cat; exit 1");
    machine.install("xsel", "exit 0");
    machine.install("tmux", r#"[ "$2" != -w ] && cat > content"#);
    let content = vec![b'a'; 2 << 20];
    assert_eq!(machine.copy("DISPLAY=:0 TMUX=a", &content), TmuxBuffer);
    assert_eq!(machine.read("content").len(), content.len());
}

#[test]
fn waits_neither_for_forks_nor_for_hanging_programs() {
    let mut machine = Machine::with(&[]);
    let stay = "while [ -e call ]; do sleep 1; done";
    machine.install("pbcopy", &format!("cat; {stay} &"));
    assert_eq!(machine.copy("", b"text"), Clipboard);
    machine.install("xclip", stay);
    machine.timeout = Duration::from_millis(50);
    for length in [1, 2 << 20] {
        assert_eq!(machine.copy("DISPLAY=:0", &vec![0; length]), Unconfirmed);
    }
}

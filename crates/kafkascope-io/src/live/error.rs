//! Errors of live captures, with instructions for fixing them.

use std::io;

use super::tool::Tool;
use super::{EXIT_NOT_PERMITTED, EXIT_UNAVAILABLE};

/// Why capturing fails. Contains output of other programs, which may have any characters.
#[derive(Debug, thiserror::Error)]
pub enum LiveError {
    /// No capturing program is installed.
    #[error("cannot {what}: {}", no_usable_tool(.unusable))]
    NoTool {
        /// The action that failed.
        what: String,
        /// Messages of installed programs that can't capture.
        unusable: Vec<String>,
    },
    /// A program is installed but can't capture; another one may.
    #[error("{message}")]
    Unavailable {
        /// Its message.
        message: String,
    },
    /// The user isn't allowed to capture.
    #[error("cannot capture on {interface}: permission denied; run: {remedy}")]
    NotPermitted {
        /// The interface.
        interface: String,
        /// A command that fixes this.
        remedy: String,
    },
    /// The program can't be started.
    #[error("cannot run {program}: {message}")]
    CannotRun {
        /// Its path.
        program: String,
        /// Cause and remedy.
        message: String,
    },
    /// The program failed.
    #[error("cannot {what}: {message}")]
    Failed {
        /// The action that failed.
        what: String,
        /// Message of the program.
        message: String,
    },
}

impl LiveError {
    /// Interprets the exit code and last messages of a program.
    pub(super) fn of(tool: &Tool, interface: Option<&str>, code: Option<i32>, notes: &[String]) -> Self {
        let message = last_words(notes);
        let lower = notes.join(" ").to_lowercase();
        let is_code = |wanted: u8| tool.is_own() && code == Some(i32::from(wanted));
        if is_code(EXIT_UNAVAILABLE) {
            return Self::Unavailable { message };
        }
        let what = interface.map_or("list interfaces".to_owned(), |interface| format!("capture on {interface}"));
        let is_refused = is_code(EXIT_NOT_PERMITTED) || (!tool.is_own() && lower.contains("permi"));
        match interface {
            Some(interface) if is_refused => {
                Self::NotPermitted { interface: interface.to_owned(), remedy: remedy(tool) }
            }
            _ if tool.is_own() => Self::Failed { what, message },
            _ => Self::Failed { what, message: format!("{}: {message}", tool.name()) },
        }
    }

    pub(super) fn cannot_run(tool: &Tool, error: &io::Error) -> Self {
        let mut message = error.to_string();
        if error.kind() == io::ErrorKind::PermissionDenied {
            // The system refuses to start a file whose capabilities it can't grant.
            message.push_str(
                "; a file with capabilities runs only where they may be had: give a container --cap-add=NET_RAW \
                 --cap-add=NET_ADMIN",
            );
        }
        Self::CannotRun { program: tool.path().display().to_string(), message }
    }
}

/// Returns a command that allows the program to capture.
fn remedy(tool: &Tool) -> String {
    let path = tool.path().canonicalize().unwrap_or_else(|_| tool.path().to_owned());
    let path = quoted(&path.display().to_string());
    if cfg!(target_os = "linux") {
        format!("sudo setcap cap_net_raw,cap_net_admin=eip {path}")
    } else {
        "sudo chown $(id -un) /dev/bpf*".to_owned()
    }
}

/// Quotes a path for a shell.
fn quoted(path: &str) -> String {
    let is_plain = |character: char| character.is_ascii_alphanumeric() || "/._-+".contains(character);
    if path.chars().all(is_plain) { path.to_owned() } else { format!("'{}'", path.replace('\'', r"'\''")) }
}

/// Finds the message that explains why a program ended.
pub(super) fn last_words(notes: &[String]) -> String {
    // The cause comes first, then advice.
    let first = notes.iter().find(|note| !is_usual(note)).or(notes.last());
    first.map_or_else(|| "the capturing program ended".to_owned(), |note| plain(note))
}

/// Whether a line is a normal message or warning of tcpdump or dumpcap.
fn is_usual(note: &str) -> bool {
    let parts = [
        "listening on ",
        "Capturing on ",
        "File: ",
        "Packets captured: ",
        "Packets received/dropped ",
        "packets captured",
        "packets received by filter",
        "packets dropped by ",
        "WARNING",
        "Warning",
    ];
    parts.iter().any(|part| note.contains(part))
}

/// Removes the name of the program, which is part of our own message.
fn plain(note: &str) -> String {
    let names = ["kafkascope-capture: ", "dumpcap: ", "tcpdump: "];
    let name = names.iter().find(|name| note.starts_with(**name)).map_or(0, |name| name.len());
    note.get(name..).unwrap_or(note).to_owned()
}

fn no_usable_tool(unusable: &[String]) -> String {
    match unusable {
        [] => "kafkascope-capture is missing: build it with `cargo build --release` or `cargo install`, or install \
               dumpcap or tcpdump"
            .to_owned(),
        unusable => format!("{}; to use another program, install dumpcap or tcpdump", unusable.join("; ")),
    }
}

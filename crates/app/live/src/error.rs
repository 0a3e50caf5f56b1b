//! Errors of live captures, with instructions for fixing them.

use std::io;
use std::path::Path;

use kafkascope_traffic::capture::CaptureError;

use super::tool::Tool;
use super::{EXIT_NAMESPACE, EXIT_NOT_PERMITTED, EXIT_UNAVAILABLE, permission};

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
    #[error("cannot capture on {interface}: permission denied; {remedy}")]
    NotPermitted {
        /// The interface.
        interface: String,
        /// What to do about it.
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
        /// What it has refused.
        cause: FailureCause,
    },
}

/// Why a capturing program has failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FailureCause {
    /// The interface doesn't exist.
    NoInterface,
    /// The capture filter has `vlan`, which libpcap doesn't support on this interface.
    NoVlanSupport,
    /// The capture filter is invalid.
    Filter,
    /// Anything else.
    Other,
}

impl FailureCause {
    /// The programs have the same exit code for all of these, so only their message tells.
    fn of(message: &str) -> Self {
        let has_any = |parts: &[&str]| parts.iter().any(|part| message.contains(part));
        if has_any(&["No such device", "no device named", "no such interface"]) {
            Self::NoInterface
        } else if has_any(&["no VLAN support"]) {
            Self::NoVlanSupport
        } else if has_any(&["filter", "syntax error"]) {
            Self::Filter
        } else {
            Self::Other
        }
    }
}

impl LiveError {
    /// Interprets the exit code and last messages of a program.
    pub(super) fn of(tool: &Tool, interface: Option<&str>, code: Option<i32>, notes: &[String]) -> Self {
        let message = last_words(notes);
        let cause = FailureCause::of(&message);
        let lower = notes.join(" ").to_lowercase();
        let is_code = |wanted: u8| tool.is_own() && code == Some(i32::from(wanted));
        if is_code(EXIT_UNAVAILABLE) {
            return Self::Unavailable { message };
        }
        if let Some(pid) = tool.pid() {
            // `setcap` wouldn't help.
            let is_ours = tool.is_own() || code == Some(EXIT_NAMESPACE.into());
            let message = if is_ours { message } else { format!("{}: {message}", tool.name()) };
            return Self::Failed { what: format!("capture in process {pid}"), message, cause };
        }
        let what = interface.map_or("list interfaces".to_owned(), |interface| format!("capture on {interface}"));
        let is_refused = is_code(EXIT_NOT_PERMITTED) || (!tool.is_own() && lower.contains("permi"));
        match interface {
            Some(interface) if is_refused => {
                // For `any`, macOS creates an interface. Only root may do that, whatever the rights on any file.
                let needs_root = lower.contains("siocifcreate") || (cfg!(target_os = "macos") && interface == "any");
                let remedy = if needs_root {
                    format!("run: sudo kafkascope live {}", quoted(interface))
                } else {
                    permission::remedy(tool.path())
                };
                Self::NotPermitted { interface: interface.to_owned(), remedy }
            }
            _ if tool.is_own() => Self::Failed { what, message, cause },
            _ => Self::Failed { what, message: format!("{}: {message}", tool.name()), cause },
        }
    }

    pub(super) fn cannot_run(tool: &Tool, error: &io::Error) -> Self {
        let mut message = error.to_string();
        if let Some(advice) = execution_advice(tool.path(), error) {
            message = format!("{message}; {advice}");
        }
        Self::CannotRun { program: tool.path().display().to_string(), message }
    }
}

/// Packets can't be saved. Whoever reads the feed gets this as a read error.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub struct RecordingError(io::Error);

impl RecordingError {
    /// Finds it in an error of a live capture.
    pub fn find_in(error: &CaptureError) -> Option<&Self> {
        let CaptureError::Io { source, .. } = error else { return None };
        source.get_ref()?.downcast_ref()
    }

    pub(super) fn wrap(error: io::Error) -> io::Error {
        io::Error::new(error.kind(), Self(error))
    }
}

/// Says why the system has refused to start a program, and what would allow it.
#[cfg(unix)]
fn execution_advice(program: &Path, error: &io::Error) -> Option<String> {
    use std::os::unix::fs::MetadataExt;

    use nix::errno::Errno;

    match Errno::from_raw(error.raw_os_error()?) {
        // The system refuses to start a file whose capabilities it can't grant.
        Errno::EPERM => Some(
            "a file with capabilities runs only where they may be had: give a container --cap-add=NET_RAW \
             --cap-add=NET_ADMIN"
                .to_owned(),
        ),
        Errno::EACCES => program.metadata().ok().and_then(|file| group_advice(file.mode(), file.gid())),
        _ => None,
    }
}

/// Names the group of a file that only its members may run, as Debian can install dumpcap.
#[cfg(unix)]
pub(super) fn group_advice(mode: u32, group: u32) -> Option<String> {
    use nix::unistd::{Gid, Group};

    const RUN_BY_GROUP: u32 = 0o010;
    const RUN_BY_OTHERS: u32 = 0o001;

    // Nobody should be told to join the group of root.
    if mode & RUN_BY_GROUP == 0 || mode & RUN_BY_OTHERS != 0 || group == 0 {
        return None;
    }
    let known = Group::from_gid(Gid::from_raw(group)).ok().flatten();
    let name = quoted(&known.map_or_else(|| group.to_string(), |known| known.name));
    let how = if cfg!(target_os = "linux") { format!(" with `sudo usermod -aG {name} $USER`") } else { String::new() };
    Some(format!("it is reserved for the group {name}: join that{how}, and log in again"))
}

#[cfg(not(unix))]
fn execution_advice(_: &Path, _: &io::Error) -> Option<String> {
    None
}

/// Quotes an argument for a POSIX shell.
pub(super) fn quoted(word: &str) -> String {
    let is_plain = |character: char| character.is_ascii_alphanumeric() || "/._-+".contains(character);
    let is_plain = !word.is_empty() && word.chars().all(is_plain);
    if is_plain { word.to_owned() } else { format!("'{}'", word.replace('\'', r"'\''")) }
}

/// Whether libpcap's name of a source isn't that of a network interface: USB, Bluetooth, netfilter and others.
pub fn is_other_source(name: &str) -> bool {
    ["bluetooth", "usbmon", "nflog", "nfqueue", "dbus-", "rdma"].iter().any(|other| name.starts_with(other))
}

/// Words it like `kafkascope-capture`, from the list of tcpdump or dumpcap: `1.eth0 [Up]` or `1. eth0`.
pub(super) fn no_such_interface(list: &[String]) -> String {
    let listed = list.iter().filter_map(|line| super::listed_interface(line));
    let names = listed.map(|(_, name)| name).filter(|name| !is_other_source(name));
    format!("no such interface; available: {}", names.collect::<Vec<_>>().join(", "))
}

/// Finds the message that explains why a program ended.
pub(super) fn last_words(notes: &[String]) -> String {
    let words = unusual(notes).or_else(|| notes.last().map(|note| plain(note)));
    words.unwrap_or_else(|| "the capturing program ended".to_owned())
}

/// Finds the first message that a program doesn't always print. The cause comes first, then advice.
pub(super) fn unusual(notes: &[String]) -> Option<String> {
    notes.iter().find(|note| !is_usual(note)).map(|note| plain(note))
}

/// Whether a line is a normal message or warning of tcpdump or dumpcap.
fn is_usual(note: &str) -> bool {
    let parts = [
        "listening on ",
        "data link type ",
        "dropped privs to ",
        "Capturing on ",
        "File: ",
        "Packets captured: ",
        "Packets received/dropped ",
        "packet captured",
        "packets captured",
        " received by filter",
        " dropped by ",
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
    let others = if cfg!(windows) { "Wireshark with Npcap, which has dumpcap" } else { "dumpcap or tcpdump" };
    match unusable {
        [] => format!(
            "kafkascope-capture is missing: build it with `cargo build --release` or `cargo install`, or install {others}"
        ),
        unusable => format!("{}; to use another program, install {others}", unusable.join("; ")),
    }
}

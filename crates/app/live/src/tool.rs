//! Finds and runs capturing programs.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use kafkascope_traffic::capture::drops::counts_copies;

use super::drops::Copies;
use super::filter::{self, NO_LOOPBACK_COPIES};
use super::{LiveError, LiveOptions};

/// An installed capturing program.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Tool {
    kind: Kind,
    path: PathBuf,
    via: Via,
    /// Its filter starts with [`NO_LOOPBACK_COPIES`].
    excludes_copies: bool,
}

/// What starts a program.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Via {
    Nothing,
    /// `kafkascope-capture` at this path enters the network namespace of a process.
    Namespace {
        own: PathBuf,
        pid: u32,
    },
    /// `sudo`, called by this user.
    Sudo {
        user: String,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Own,
    Dumpcap,
    Tcpdump,
}

/// In order of preference.
const KINDS: [Kind; 3] = [Kind::Own, Kind::Dumpcap, Kind::Tcpdump];
/// The same on other hosts.
pub(super) const REMOTE: [Kind; 2] = [Kind::Own, Kind::Tcpdump];

/// The argument for listing interfaces.
pub(super) const LIST: &str = "-D";

/// Tries programs until one is able to capture.
pub(super) fn try_tools<T>(
    what: &str,
    tools: Vec<Tool>,
    mut attempt: impl FnMut(&Tool) -> Result<T, LiveError>,
) -> Result<T, LiveError> {
    let mut unusable = Vec::new();
    // The first program that can't be started. Its remedy matters if the others may not capture either.
    let mut refusal = None;
    for tool in tools {
        let outcome = attempt(&tool);
        let path = tool.path.display();
        match &outcome {
            Ok(_) => log::debug!(
                "using {path} to {what}, because it is the first that works of {}",
                KINDS.map(Kind::name).join(", ")
            ),
            Err(error) => log::debug!("not using {path} to {what}: {error}"),
        }
        match outcome {
            Err(LiveError::Unavailable { message }) => unusable.push(message),
            Err(error @ LiveError::CannotRun { .. }) => refusal = refusal.or(Some(error)),
            Err(LiveError::NotPermitted { remedy, .. })
                if let Some(LiveError::CannotRun { program, message }) = &refusal =>
            {
                let message = format!("{message}; {} may not capture either; {remedy}", tool.name());
                return Err(LiveError::CannotRun { program: program.clone(), message });
            }
            outcome => return outcome,
        }
    }
    Err(refusal.unwrap_or_else(|| LiveError::NoTool { what: what.to_owned(), unusable }))
}

/// The installed programs, to be run in the network namespace of a process. Entering it needs `kafkascope-capture`.
pub(super) fn installed_for(pid: u32) -> Option<Vec<Tool>> {
    let tools = installed();
    let via = Via::Namespace { own: tools.iter().find(|tool| tool.is_own())?.path.clone(), pid };
    Some(tools.into_iter().map(|tool| tool.via(via.clone())).collect())
}

/// The installed programs.
pub(super) fn installed() -> Vec<Tool> {
    let beside = std::env::current_exe().ok().into_iter().flat_map(|program| {
        let whole = program.canonicalize().ok();
        [Some(program), whole].into_iter().flatten().filter_map(|path| path.parent().map(Path::to_path_buf))
    });
    let beside: Vec<PathBuf> = beside.collect();
    let find = |kind: Kind| find_program(kind.name(), if kind == Kind::Own { &beside } else { &[] });
    KINDS.into_iter().filter_map(|kind| find(kind).map(|path| Tool::new(kind, path))).collect()
}

/// Looks for a program in the `first` folders, and then in those of the system.
pub(super) fn find_program(name: &str, first: &[PathBuf]) -> Option<PathBuf> {
    let on_path: Vec<PathBuf> = std::env::var_os("PATH").iter().flat_map(std::env::split_paths).collect();
    // These folders aren't on the PATH of normal users.
    let system: Vec<PathBuf> = if cfg!(windows) {
        std::env::var_os("ProgramFiles").iter().map(|folder| Path::new(folder).join("Wireshark")).collect()
    } else {
        ["/usr/sbin", "/sbin", "/usr/local/sbin"].map(PathBuf::from).into()
    };
    let name = format!("{name}{}", std::env::consts::EXE_SUFFIX);
    let folders = first.iter().chain(&on_path).chain(&system).filter(|folder| !folder.as_os_str().is_empty());
    folders.map(|folder| folder.join(&name)).find(|path| path.is_file())
}

impl Tool {
    pub(super) fn new(kind: Kind, path: PathBuf) -> Self {
        Self { kind, path, via: Via::Nothing, excludes_copies: false }
    }

    pub(super) fn via(self, via: Via) -> Self {
        Self { via, ..self }
    }

    /// The same program with a filter that needs Linux and libpcap 1.10. None if it has no use for that.
    pub(super) fn without_loopback_copies(&self, options: &LiveOptions) -> Option<Self> {
        let can_exclude = self.copies(options) == Copies::OfLoopback && filter::check(&options.filter).is_ok();
        can_exclude.then(|| Self { excludes_copies: true, ..self.clone() })
    }

    /// The packets that its count of drops has twice.
    pub(super) fn copies(&self, options: &LiveOptions) -> Copies {
        if self.is_own() || self.excludes_copies {
            Copies::None
        } else if counts_copies(&options.interface, &options.filter) {
            Copies::All
        } else if options.interface == "any" {
            Copies::OfLoopback
        } else {
            Copies::None
        }
    }

    /// The process whose network namespace it runs in.
    pub(super) fn pid(&self) -> Option<u32> {
        if let Via::Namespace { pid, .. } = self.via { Some(pid) } else { None }
    }

    /// The command line that runs it with these arguments.
    pub(super) fn words(&self, arguments: &[String]) -> Vec<OsString> {
        let path = self.path.clone().into();
        let mut words = match &self.via {
            Via::Nothing => vec![path],
            Via::Namespace { pid, .. } if self.is_own() => vec![path, format!("--pid={pid}").into()],
            Via::Namespace { own, pid } => vec![own.into(), format!("--pid={pid}").into(), "--".into(), path],
            Via::Sudo { .. } => vec!["sudo".into(), "-n".into(), path],
        };
        words.extend(arguments.iter().map(OsString::from));
        words
    }

    pub(super) fn command(&self, arguments: &[String]) -> Command {
        let mut words = self.words(arguments).into_iter();
        let mut command = Command::new(words.next().unwrap_or_default());
        // A pipe without a writer is as empty as /dev/null, which a chroot may not have.
        command.args(words).stdin(std::io::pipe().map_or_else(|_| Stdio::null(), |(reader, _)| reader.into()));
        command
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn name(&self) -> &'static str {
        self.kind.name()
    }

    pub(super) fn is_own(&self) -> bool {
        self.kind == Kind::Own
    }

    /// Whether its output contains the number of dropped packets.
    pub(super) fn reports_drops(&self) -> bool {
        self.kind != Kind::Tcpdump
    }

    /// How long the system may hold back packets that the program wouldn't fetch when it ends: its buffer timeout and a
    /// margin. tcpdump's `--immediate-mode` has none, but its buffer holds only a few hundred packets.
    pub(super) fn lag(&self) -> Duration {
        Duration::from_millis(match self.kind {
            Kind::Own => 0,
            Kind::Dumpcap => 600,
            Kind::Tcpdump => 1200,
        })
    }

    /// Arguments for capturing to standard output.
    pub(super) fn arguments(&self, options: &LiveOptions) -> Vec<String> {
        let LiveOptions { interface, filter, snap_length, buffer, promiscuous, packets, bytes: _ } = options;
        let mut arguments: Vec<String> = Vec::new();
        let mut add = |words: &[&str]| arguments.extend(words.iter().map(|word| (*word).to_owned()));
        let filter = &if self.excludes_copies {
            // libpcap filters the first packets itself, and only finds the number of their interface in this header.
            add(&["-y", "LINUX_SLL2"]);
            filter::both(NO_LOOPBACK_COPIES, filter)
        } else {
            filter.clone()
        };
        // Join values of the user to their option where possible, because they may start with a dash.
        match self.kind {
            Kind::Own => {
                add(&[&format!("--interface={interface}"), &format!("--filter={filter}")]);
                add(&["-s", &snap_length.to_string(), "-B", &buffer.to_string()]);
                if *promiscuous {
                    add(&["--promiscuous"]);
                }
            }
            Kind::Dumpcap => {
                add(&["-q", "-i", interface, "-f", filter, "-w", "-"]);
                add(&["-s", &snap_length.to_string(), "-B", &buffer.to_string()]);
                if !*promiscuous {
                    add(&["-p"]);
                }
            }
            Kind::Tcpdump => {
                add(&["-n", "-U", "-i", interface, "-w", "-"]);
                // In KiB.
                add(&["-s", &snap_length.to_string(), "-B", &(u64::from(*buffer) * 1024).to_string()]);
                if !*promiscuous {
                    add(&["-p"]);
                }
            }
        }
        if let Some(packets) = packets {
            add(&["-c", &packets.to_string()]);
        }
        if self.kind == Kind::Tcpdump {
            // Only the user who it switches to can end it.
            if let Via::Sudo { user } = &self.via {
                add(&["-Z", user]);
            }
            add(&["--", filter]);
        }
        arguments
    }

    /// Arguments for only opening the interface and compiling the filter.
    pub(super) fn trial_arguments(&self, options: &LiveOptions) -> Vec<String> {
        if self.is_own() {
            return self.arguments(&LiveOptions { packets: Some(0), ..options.clone() });
        }
        [vec!["-d".to_owned()], self.arguments(options)].concat()
    }
}

impl Kind {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Own => "kafkascope-capture",
            Self::Dumpcap => "dumpcap",
            Self::Tcpdump => "tcpdump",
        }
    }
}

#[cfg(test)]
impl Tool {
    pub(super) fn of(name: &str, path: &Path) -> Self {
        let kind = KINDS.into_iter().find(|kind| kind.name() == name).unwrap();
        Self::new(kind, path.to_owned())
    }
}

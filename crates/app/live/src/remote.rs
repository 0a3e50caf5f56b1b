//! Captures on another host, through the user's `ssh`.
//!
//! One connection finds a program that may capture there, and then carries its output. So a password is asked for once.
//!
//! It needs OpenSSH 7.6 or later, and was tested with 9.2 on Linux. The user's settings apply, except for port
//! forwardings. The remote capture ends with this process; after a network failure, it runs until sshd notices. All of
//! its connections are always decoded, because a slow network would look like a full buffer.

mod shell;
#[cfg(unix)]
mod terminal;

#[cfg(test)]
mod tests;

use std::collections::HashSet;
use std::io;

use super::error::{self, quoted};
use super::tool::{self, Tool, Via};
use super::{Capturing, Clock, FailureCause, IsOver, Live, LiveError, LiveOptions, filter};
use shell::{Answer, Shell};

/// Warnings may precede the cause.
const MAX_SUDO_LINES: usize = 4;

/// A connection to a host that is ready to capture.
#[derive(Debug)]
pub(crate) struct Remote {
    shell: Shell,
    tool: Tool,
    /// Their filter excludes the connection.
    options: LiveOptions,
    clock: Clock,
}

impl Remote {
    /// Logs in to `[USER@]HOST`, and chooses a capturing program. `ssh` may ask questions on the terminal; `note`
    /// receives its other messages, which may contain any characters.
    ///
    /// # Errors
    /// When the login fails or is interrupted, or no program can capture with these options.
    pub(crate) fn connect(host: &str, options: &LiveOptions, note: &dyn Fn(&str)) -> Result<Self, LiveError> {
        let what = format!("capture on {host}:{}", options.interface);
        let failed = |message, cause| LiveError::Failed { what: what.clone(), message, cause };
        check_host(host).map_err(|message| failed(message, FailureCause::Other))?;
        filter::check(&options.filter).map_err(|message| failed(message, FailureCause::Filter))?;
        let mut shell = Shell::log_in(host, note)?;
        let mut prepare = || {
            // These folders aren't on the PATH of commands that ssh runs.
            let folders = "/usr/local/bin:/usr/local/sbin:/usr/sbin:/sbin:$HOME/.cargo/bin:$HOME/.local/bin";
            let connection = shell.ask(&format!("PATH=$PATH:{folders}; echo \"$SSH_CONNECTION\""))?;
            let exclusion = filter::exclusion(connection.line()).unwrap_or_else(|| {
                note(&format!("{host} has no addresses in SSH_CONNECTION; excluding all traffic of port 22"));
                "not tcp port 22".to_owned()
            });
            let mut tool = choose(&mut shell, options)?;
            if let Some(better) = tool.without_loopback_copies(options)
                && shell.ask(&format!("{} >/dev/null", line(&better, &better.trial_arguments(options))))?.code == 0
            {
                tool = better;
            }
            Ok::<_, io::Error>((tool, exclusion, read_clock(&mut shell)?))
        };
        let (tool, exclusion, clock) = prepare().map_err(|error| match error.downcast() {
            Ok(TrialFailure { message, cause }) => failed(message, cause),
            Err(error) => failed(error.to_string(), FailureCause::Other),
        })?;
        log::debug!("using {} on {host}, because it is the first program there that may capture", line(&tool, &[]));
        let options = LiveOptions { filter: filter::both(&exclusion, &options.filter), ..options.clone() };
        Ok(Self { shell, tool, options, clock })
    }

    /// The clock of that host.
    pub(super) fn clock(&self) -> Clock {
        self.clock
    }

    /// The command that captures there, as a line for `sh`.
    pub(crate) fn command(&self) -> String {
        line(&self.tool, &self.tool.arguments(&self.options))
    }

    /// Starts the capture and waits until the interface is open.
    pub(super) fn start(self, is_over: IsOver<'_>) -> Result<Live, LiveError> {
        let command = self.command();
        let (program, stdout) = self.shell.run(&command);
        Live::open(Capturing::new(self.tool, program, true, &self.options), stdout, &self.options, is_over)
    }
}

/// Compares the host's clock with ours. If it doesn't tell the time, the two are assumed to agree.
fn read_clock(shell: &mut Shell) -> io::Result<Clock> {
    let asked = Clock::System.now();
    let date = shell.ask("date +%s.%N")?;
    Ok(Clock::of_host(date.line(), asked, Clock::System.now()).unwrap_or_default())
}

/// Refuses what `ssh` would take for an option, or could pass to the shell of a `ProxyCommand`.
fn check_host(host: &str) -> Result<(), String> {
    // `ssh` would send it to the host as a part of the user's name.
    if host.trim_start_matches("ssh://").rsplit_once('@').is_some_and(|(user, _)| user.contains(':')) {
        return Err("the host takes no password; ssh asks for it".to_owned());
    }
    let is_allowed = |character: char| character.is_alphanumeric() || "._-@:/[]%+".contains(character);
    if host.chars().all(is_allowed)
        && !host.is_empty()
        && !host.split(['@', '/', '[']).any(|part| part.starts_with('-'))
    {
        return Ok(());
    }
    Err("invalid host; use [USER@]HOST or ssh://[USER@]HOST:PORT, and put options into ~/.ssh/config".to_owned())
}

/// Finds a program that can capture: one that the user may run, or else one that `sudo` runs without a password.
fn choose(shell: &mut Shell, options: &LiveOptions) -> io::Result<Tool> {
    let mut unusable = Vec::new();
    let mut refused = Vec::new();
    for kind in tool::REMOTE {
        let found = shell.ask(&format!("command -v {}", kind.name()))?;
        if found.code != 0 {
            continue;
        }
        let tool = Tool::new(kind, found.line().into());
        match try_out(shell, &tool, options)? {
            Trial::Works => return Ok(tool),
            Trial::Refused => refused.push(tool),
            Trial::NotStarted(lines) => {
                unusable.push(format!("cannot run {}: {}", tool.name(), error::last_words(&lines)));
            }
            Trial::NoLibpcap => unusable.push(format!("{} was built without libpcap", tool.name())),
        }
    }
    let Some(first) = refused.first() else {
        let missing = "neither kafkascope-capture nor tcpdump is installed there";
        let cause = if unusable.is_empty() { missing.to_owned() } else { unusable.join("; ") };
        return Err(io::Error::other(format!("{cause}; install tcpdump on that host")));
    };
    let user = shell.ask("id -un")?.line().to_owned();
    let (mut of_sudo, mut is_root_refused) = (Vec::new(), false);
    for tool in &refused {
        let tool = tool.clone().via(Via::Sudo { user: user.clone() });
        match try_out(shell, &tool, options)? {
            Trial::Works => return Ok(tool),
            Trial::Refused => is_root_refused = true,
            Trial::NotStarted(lines) => of_sudo.extend(lines.into_iter().take(MAX_SUDO_LINES)),
            Trial::NoLibpcap => {}
        }
    }
    if is_root_refused {
        return Err(io::Error::other("permission denied, also with sudo; a container needs the capability NET_RAW"));
    }
    Err(io::Error::other(refusal(&quoted(&first.path().to_string_lossy()), &user, of_sudo)))
}

/// Repeats what sudo has said, and advises a change in sudoers only if that is about it.
fn refusal(path: &str, user: &str, mut of_sudo: Vec<String>) -> String {
    let mut seen = HashSet::new();
    of_sudo.retain(|line| seen.insert(line.clone()));
    let said = of_sudo.join("; ");
    let other_way = if said.contains("must have a tty") {
        format!(", or add `Defaults:{user} !requiretty` to sudoers")
    } else if ["password", "authentication", "not allowed", "not in the sudoers"].iter().any(|it| said.contains(it)) {
        format!(", or let {user} run `sudo {path}` without a password")
    } else {
        String::new()
    };
    let cause = if said.is_empty() { said } else { format!(" ({said})") };
    format!("permission denied{cause}; on that host, run `sudo setcap cap_net_raw,cap_net_admin=eip {path}`{other_way}")
}

/// Whether a program can capture.
enum Trial {
    Works,
    Refused,
    /// With what was printed instead.
    NotStarted(Vec<String>),
    NoLibpcap,
}

/// What a program has said, if another one wouldn't do better.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
struct TrialFailure {
    message: String,
    cause: FailureCause,
}

/// Lets a program open the interface and compile the filter. Fails if another program wouldn't do better.
fn try_out(shell: &mut Shell, tool: &Tool, options: &LiveOptions) -> io::Result<Trial> {
    let mut run = |arguments: &[String]| shell.ask(&format!("{} >/dev/null", line(tool, arguments)));
    let version = run(&["--version".to_owned()])?;
    if version.code != 0 {
        return Ok(Trial::NotStarted(version.lines));
    }
    let Answer { code, lines } = run(&tool.trial_arguments(options))?;
    if code == 0 {
        return Ok(Trial::Works);
    }
    match LiveError::of(tool, Some(&options.interface), Some(code), &lines) {
        LiveError::NotPermitted { .. } => Ok(Trial::Refused),
        LiveError::Failed { cause: cause @ FailureCause::NoInterface, .. } if !tool.is_own() => {
            let listed = shell.ask(&line(tool, &[tool::LIST.to_owned()]))?;
            Err(io::Error::other(TrialFailure { message: error::no_such_interface(&listed.lines), cause }))
        }
        LiveError::Failed { message, cause, .. } => Err(io::Error::other(TrialFailure { message, cause })),
        _ => Ok(Trial::NoLibpcap),
    }
}

/// A command for `sh` that runs a program.
fn line(tool: &Tool, arguments: &[String]) -> String {
    let words: Vec<String> = tool.words(arguments).iter().map(|word| quoted(&word.to_string_lossy())).collect();
    words.join(" ")
}

//! A POSIX shell on another host.
//!
//! The login shell there only has to start `sh`, which reads commands from its standard input. So the quoting rules of
//! other shells don't matter.

use std::io::{self, Read};
use std::process::{ChildStdout, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use signal_hook::SigId;
use signal_hook::consts::{SIGINT, SIGTERM};

use crate::program::{Program, wait_for};
use crate::{FailureCause, LiveError};

/// Overrides what a user's settings may have for interactive logins. A terminal would damage the capture.
const OPTIONS: [&str; 9] = [
    "-T",
    "-oRemoteCommand=none",
    "-oClearAllForwardings=yes",
    // An existing master is still used.
    "-oControlMaster=no",
    // A lost connection must not look like an idle interface.
    "-oServerAliveInterval=15",
    // The next three are new in OpenSSH 8.7. This replaces the user's own list, so it has to cover that too.
    "-oIgnoreUnknown=*",
    "-oSessionType=default",
    "-oStdinNull=no",
    "-oForkAfterAuthentication=no",
];

/// Starts the line after the output of a command, which has its exit code.
const MARK: &str = "kafkascope-exit-code=";
/// Maximum output of a command, or of the login scripts.
const OUTPUT: usize = 1 << 20;
/// Time for the last packets to arrive after the end of the capture.
const GRACE: Duration = Duration::from_secs(10);
/// Interval for looking after `ssh` while it is silent.
const TICK: Duration = Duration::from_millis(50);

/// Runs `$capture` until the shell's standard input ends. That is how it is asked to stop, and it also happens when this
/// process is killed or the connection is closed, for which sshd sends no signal. A user can't signal sudo, but its child
/// once that has dropped its privileges.
const WATCHDOG: &str = r"{
exec 3<&0
$capture </dev/null 3<&- &
p=$!
{
    read -r line <&3
    for attempt in 1 2 3 4 5; do
        kill $(cat /proc/$p/task/$p/children || pgrep -P $p) || kill $p && break
        sleep 1
    done
} >/dev/null 2>&1 &
wait $p
code=$?
kill $! 2>/dev/null
exit $code
}
";

/// `ssh` with a shell at its other end, which ends when this is dropped.
#[derive(Debug)]
pub(super) struct Shell {
    ssh: Program,
    stdout: ChildStdout,
}

/// The result of a command.
#[derive(Debug)]
pub(super) struct Answer {
    pub(super) code: i32,
    /// Standard output and standard error, without empty lines.
    pub(super) lines: Vec<String>,
}

impl Answer {
    /// The last line.
    pub(super) fn line(&self) -> &str {
        self.lines.last().map_or("", String::as_str)
    }
}

impl Shell {
    /// Starts `ssh`, and waits until the shell answers.
    pub(super) fn log_in(host: &str, note: &dyn Fn(&str)) -> Result<Self, LiveError> {
        let mut command = Command::new("ssh");
        command.args(OPTIONS).args(["--", host, "sh"]).stdin(Stdio::piped());
        // Ctrl-c would end it before the last packets have arrived.
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        let (ssh, stdout) = Program::spawn(&mut command, GRACE).map_err(|error| {
            let advice = if error.kind() == io::ErrorKind::NotFound { "; install OpenSSH's client" } else { "" };
            LiveError::CannotRun { program: "ssh".to_owned(), message: format!("{error}{advice}") }
        })?;
        let mut shell = Self { ssh, stdout };
        let relay = |ssh: &Program| ssh.take_notes().iter().for_each(|line| note(line));
        // What the login scripts print becomes the output of this command.
        match shell.exchange(":", &relay) {
            Ok(_) => relay(&shell.ssh),
            Err(error) => {
                return Err(LiveError::Failed {
                    what: format!("connect to {host}"),
                    message: error.to_string(),
                    cause: FailureCause::Other,
                });
            }
        }
        Ok(shell)
    }

    /// Runs a command and waits for its end.
    pub(super) fn ask(&mut self, command: &str) -> io::Result<Answer> {
        self.exchange(command, &|_| {})
    }

    /// Runs a last command, which writes to the returned pipe until the program is stopped.
    pub(super) fn run(self, command: &str) -> (Program, ChildStdout) {
        self.ssh.take_notes();
        self.ssh.send(&WATCHDOG.replacen("$capture", command, 1));
        (self.ssh, self.stdout)
    }

    /// Runs a command, and calls `idle` now and then until it ends.
    fn exchange(&mut self, command: &str, idle: &dyn Fn(&Program)) -> io::Result<Answer> {
        let signals = Signals::catch()?;
        #[cfg(unix)]
        let mut terminal = super::terminal::Terminal::of(self.ssh.id());
        self.ssh.send(&format!("{{ {command}\n}} </dev/null 2>&1; printf '\\n%s%s\\n' {MARK} $?\n"));
        let mut output = Output::default();
        let mut buffer = [0; 4096];
        let problem = loop {
            if signals.has_arrived.load(Ordering::Relaxed) {
                break "interrupted";
            }
            if output.length > OUTPUT {
                break "the login shell prints too much";
            }
            if !wait_for(&self.stdout, TICK) {
                idle(&self.ssh);
                #[cfg(unix)]
                terminal.lend_if_needed();
                continue;
            }
            match self.stdout.read(&mut buffer) {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Ok(0) | Err(_) => return Err(io::Error::other(self.cause_of_end(output.lines))),
                Ok(count) => {
                    if let Some(code) = output.take(buffer.get(..count).unwrap_or_default()) {
                        return Ok(Answer { code, lines: output.lines });
                    }
                }
            }
        };
        #[cfg(unix)]
        terminal.terminate_group();
        self.ssh.terminate();
        self.ssh.wait();
        Err(io::Error::other(problem))
    }

    /// Explains why `ssh` has ended, from its messages and the output of the login shell.
    fn cause_of_end(&self, output: Vec<String>) -> String {
        let Some(code) = self.ssh.wait() else { return "interrupted".to_owned() };
        let advice = if code == 255 { "check that `ssh` can log in" } else { "the account must be able to run `sh`" };
        let mut lines = self.ssh.take_notes();
        lines.extend(output.into_iter().next_back());
        let text = if lines.is_empty() { "ssh has ended".to_owned() } else { lines.join("\n") };
        format!("{}; {advice}", text.trim_end_matches('.'))
    }
}

/// The output of a command so far.
#[derive(Default)]
struct Output {
    lines: Vec<String>,
    incomplete: Vec<u8>,
    length: usize,
}

impl Output {
    /// Adds bytes. Returns the exit code when it has arrived.
    fn take(&mut self, bytes: &[u8]) -> Option<i32> {
        self.length += bytes.len();
        for part in bytes.split_inclusive(|byte| *byte == b'\n') {
            self.incomplete.extend(part);
            if part.ends_with(b"\n") {
                let line = String::from_utf8_lossy(&std::mem::take(&mut self.incomplete)).trim().to_owned();
                if let Some(code) = line.strip_prefix(MARK).and_then(|code| code.parse().ok()) {
                    return Some(code);
                }
                if !line.is_empty() {
                    self.lines.push(line);
                }
            }
        }
        None
    }
}

/// Notices ctrl-c and SIGTERM while it exists, which don't reach `ssh`.
struct Signals {
    has_arrived: Arc<AtomicBool>,
    handlers: [SigId; 2],
}

impl Signals {
    fn catch() -> io::Result<Self> {
        let has_arrived = Arc::<AtomicBool>::default();
        let register = |signal| signal_hook::flag::register(signal, has_arrived.clone());
        let handlers = [register(SIGINT)?, register(SIGTERM)?];
        #[cfg(unix)]
        kafkascope_os::signals::take_over(&[SIGINT, SIGTERM]);
        Ok(Self { has_arrived, handlers })
    }
}

impl Drop for Signals {
    fn drop(&mut self) {
        for handler in self.handlers {
            signal_hook::low_level::unregister(handler);
        }
    }
}

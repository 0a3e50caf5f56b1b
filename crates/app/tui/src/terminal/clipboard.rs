//! Copies with the system's clipboard program or with tmux. Unlike a terminal, they say whether it has worked.

use std::ffi::OsString;
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::channel;
use std::thread;
use std::time::{Duration, Instant};

#[cfg(test)]
#[cfg(unix)]
mod tests;

/// Time for each program, which may wait for a display that is gone.
const TIMEOUT: Duration = Duration::from_secs(3);

/// Where a copy is known to be.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Delivery {
    Clipboard,
    TmuxBuffer,
    /// No program has taken it, so it depends on whether the terminal obeys OSC 52.
    Unconfirmed,
}

impl Delivery {
    /// Says where a copy has gone, as far as that is known.
    pub(crate) fn describe(self, what: &str) -> String {
        match self {
            Self::Clipboard => format!("copied {what}"),
            Self::TmuxBuffer => format!("copied {what} to tmux's buffer"),
            Self::Unconfirmed => format!("sent {what} to the terminal (OSC 52); not all terminals accept that"),
        }
    }
}

/// Passes the content to the first program that takes it. Blocks for up to [`TIMEOUT`] for each one that hangs.
pub(crate) fn copy(content: &[u8]) -> Delivery {
    // Unit tests must leave the developer's clipboard alone.
    if cfg!(test) {
        return Delivery::Unconfirmed;
    }
    Session { variable: &|name| std::env::var_os(name), timeout: TIMEOUT }.copy(content)
}

/// A program that copies its standard input.
#[derive(Debug, Clone, Copy)]
struct Program {
    name: &'static str,
    arguments: &'static [&'static str],
    encoding: Encoding,
}

const PBCOPY: Program = Program { name: "pbcopy", arguments: &[], encoding: Encoding::Utf8 };
const CLIP: Program = Program { name: "clip.exe", arguments: &[], encoding: Encoding::Utf16 };
/// Without a type, wl-copy guesses one from the content, which editors may then refuse.
const WL_COPY: Program = Program { name: "wl-copy", arguments: &["--type", "text/plain"], encoding: Encoding::Bytes };
const XCLIP: Program = Program { name: "xclip", arguments: &["-selection", "clipboard"], encoding: Encoding::Bytes };
const XSEL: Program = Program { name: "xsel", arguments: &["--clipboard", "--input"], encoding: Encoding::Utf8 };
/// With `-w`, tmux also offers the buffer to its own terminal.
const TMUX: Program = Program { name: "tmux", arguments: &["load-buffer", "-w", "-"], encoding: Encoding::Bytes };
/// Before version 3.2, tmux refuses `-w`.
const OLD_TMUX: Program = Program { arguments: &["load-buffer", "-"], ..TMUX };

/// What a program reads.
#[derive(Debug, Clone, Copy)]
enum Encoding {
    Bytes,
    Utf8,
    /// Without a byte order mark, which clip.exe would copy too. It guesses the encoding, and can take ASCII for UTF-16.
    Utf16,
}

impl Encoding {
    /// Returns `None` if the program could cut or alter the content.
    fn encode(self, content: &[u8]) -> Option<Vec<u8>> {
        let text = str::from_utf8(content).ok().filter(|text| !text.contains('\0'));
        match self {
            Self::Bytes => Some(content.to_vec()),
            Self::Utf8 => text.map(Vec::from),
            Self::Utf16 => {
                let units: Vec<u16> = text?.encode_utf16().collect();
                // Only the zero bytes of Latin characters set UTF-16 apart from a code page.
                let latin = units.iter().filter(|unit| **unit <= 0xff).count();
                (latin * 2 > units.len()).then(|| units.into_iter().flat_map(u16::to_le_bytes).collect())
            }
        }
    }
}

/// The user's session, as its environment variables describe it.
struct Session<'a> {
    variable: &'a dyn Fn(&str) -> Option<OsString>,
    timeout: Duration,
}

impl Session<'_> {
    fn copy(&self, content: &[u8]) -> Delivery {
        let succeeds = |program| self.feed(program, content);
        if self.clipboard_programs().into_iter().any(succeeds) {
            return Delivery::Clipboard;
        }
        // For empty input, tmux reports success without making a buffer.
        if self.has("TMUX") && !content.is_empty() && [TMUX, OLD_TMUX].into_iter().any(succeeds) {
            return Delivery::TmuxBuffer;
        }
        Delivery::Unconfirmed
    }

    /// The programs that reach the user's clipboard if they are installed, the best one first.
    fn clipboard_programs(&self) -> Vec<Program> {
        if self.is_remote() {
            return if self.has_forwarded_display() { vec![XCLIP, XSEL] } else { Vec::new() };
        }
        let mut programs = Vec::new();
        if cfg!(windows) || self.has("WSL_DISTRO_NAME") || self.has("WSL_INTEROP") {
            programs.push(CLIP);
        }
        programs.push(PBCOPY);
        if self.has("WAYLAND_DISPLAY") {
            programs.push(WL_COPY);
        }
        if self.has("DISPLAY") {
            programs.extend([XCLIP, XSEL]);
        }
        programs
    }

    fn has(&self, name: &str) -> bool {
        (self.variable)(name).is_some_and(|value| !value.is_empty())
    }

    fn is_remote(&self) -> bool {
        ["SSH_CONNECTION", "SSH_CLIENT", "SSH_TTY"].into_iter().any(|name| self.has(name))
            || (self.has("TMUX") && self.is_attached_over_ssh())
    }

    /// `ssh -X` sets a display with a host, such as `localhost:10.0`. The machine's own is `:0` or a path.
    fn has_forwarded_display(&self) -> bool {
        let display = (self.variable)("DISPLAY").unwrap_or_default();
        let is_host = |host: &str| !matches!(host, "" | "unix") && !host.starts_with('/');
        display.to_string_lossy().rsplit_once(':').is_some_and(|(host, _)| is_host(host))
    }

    /// Programs in tmux keep the variables that they started with. Only tmux knows from where the user has attached.
    fn is_attached_over_ssh(&self) -> bool {
        let mut command = self.command(TMUX.name, &["show-environment", "SSH_CONNECTION"]);
        let Ok(mut child) = command.stdout(Stdio::piped()).spawn() else { return false };
        let output = child.stdout.take();
        let line = self.complete(child, || BufReader::new(output?).lines().next()?.ok());
        line.is_some_and(|line| line.starts_with("SSH_CONNECTION="))
    }

    /// Returns whether the program has taken all of the content, and succeeded.
    fn feed(&self, program: Program, content: &[u8]) -> bool {
        let Some(encoded) = program.encoding.encode(content) else { return false };
        let mut command = self.command(program.name, program.arguments);
        if program.name == PBCOPY.name {
            // It takes the encoding from the locale.
            command.env("LANG", "en_US.UTF-8").env("LC_ALL", "en_US.UTF-8");
        }
        let Ok(mut child) = command.stdin(Stdio::piped()).spawn() else { return false };
        let input = child.stdin.take();
        self.complete(child, move || input?.write_all(&encoded).ok()).is_some()
    }

    /// A command without access to the screen or the captured input.
    fn command(&self, name: &str, arguments: &[&str]) -> Command {
        let mut command = Command::new(name);
        command.args(arguments).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        if let Some(path) = (self.variable)("PATH") {
            command.env("PATH", path);
        }
        // On X11 and Wayland, a forked process holds the copy. It has to survive the signals that end the UI.
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        command
    }

    /// Returns the result of `transfer`, which uses a pipe of the child, if both succeed in time.
    fn complete<T: Send + 'static>(
        &self,
        mut child: Child,
        transfer: impl FnOnce() -> Option<T> + Send + 'static,
    ) -> Option<T> {
        let since = Instant::now();
        let (done, transferred) = channel();
        // Without a thread, nothing is received.
        let _ = thread::Builder::new().spawn(move || done.send(transfer()));
        let result = transferred.recv_timeout(self.timeout).ok().flatten();
        loop {
            match child.try_wait() {
                Ok(Some(status)) => return if status.success() { result } else { None },
                Ok(None) if since.elapsed() < self.timeout => thread::sleep(Duration::from_millis(5)),
                _ => break,
            }
        }
        let _ = child.kill();
        // Even a killed process can take long to end.
        let _ = thread::Builder::new().spawn(move || child.wait());
        None
    }
}

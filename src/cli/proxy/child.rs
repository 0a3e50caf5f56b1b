//! Runs a command with the same terminal, and passes signals on to it.
//!
//! SIGKILL can't be passed on. It leaves the command running, and the copy of its settings in place.

use std::ffi::OsStr;
use std::path::Path;
use std::process::{Child, ExitStatus};
use std::{env, io};

pub(super) use self::imp::Signals;
use crate::cli::exit::End;

/// The end of this process for that of the command.
pub(super) fn end(status: ExitStatus) -> End {
    #[cfg(unix)]
    if let Some(signal) = std::os::unix::process::ExitStatusExt::signal(&status) {
        return End::Signal(signal);
    }
    // Windows has larger codes.
    End::Command(status.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(u8::MAX))
}

/// Whether it is certain that there is no such program. Windows has more rules for finding one.
pub(super) fn is_missing(program: &OsStr) -> bool {
    if program.as_encoded_bytes().contains(&b'/') {
        return cfg!(unix) && !Path::new(program).is_file();
    }
    cfg!(unix) && env::var_os("PATH").is_some_and(|path| !env::split_paths(&path).any(|it| it.join(program).is_file()))
}

#[cfg(unix)]
mod imp {
    use std::os::unix::process::ExitStatusExt;
    use std::process::{Command, Stdio};
    use std::time::Duration;
    use std::{mem, thread};

    use kafkascope_os::signals::{ending, take_over};
    use nix::libc::siginfo_t;
    use nix::sys::signal::{Signal, kill};
    use nix::unistd::{Pid, getpgid, getpgrp};
    use signal_hook::consts::{SIGALRM, SIGCHLD, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2};
    use signal_hook::iterator::SignalsInfo;
    use signal_hook::iterator::exfiltrator::WithRawSiginfo;

    use super::{Child, ExitStatus, io};

    /// `timeout` and service managers signal this process first, and the others a moment later.
    const SPREAD: Duration = Duration::from_millis(30);

    /// While this exists, signals don't end the process.
    pub(in crate::cli::proxy) struct Signals(SignalsInfo<WithRawSiginfo>);

    impl Signals {
        pub(in crate::cli::proxy) fn catch() -> io::Result<Self> {
            let usual = [SIGALRM, SIGCHLD, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2];
            let caught = SignalsInfo::new(usual)?;
            // Debuggers reserve some.
            let others = ending().into_iter().filter(|signal| caught.add_signal(*signal).is_ok());
            let signals: Vec<i32> = usual.into_iter().chain(others).collect();
            take_over(&signals);
            Ok(Self(caught))
        }

        /// Passes signals on until the command has ended. Its id can't be reused before that.
        pub(in crate::cli::proxy) fn wait(&mut self, child: &mut Child) -> io::Result<ExitStatus> {
            let pid = Pid::from_raw(child.id().cast_signed());
            let mut witness = Witness::start();
            loop {
                if let Some(status) = child.try_wait()? {
                    return Ok(status);
                }
                let mut caught: Vec<_> = self.0.wait().filter(is_for_command).collect();
                if caught.is_empty() && !witness.has_signal() {
                    continue;
                }
                thread::sleep(SPREAD);
                caught.extend(self.0.pending().filter(is_for_command));
                let of_group = mem::replace(&mut witness, Witness::start()).end();
                let received = of_group.filter(|_| getpgid(Some(pid)) == Ok(getpgrp()));
                for info in caught.iter().filter(|info| Some(info.si_signo) != received) {
                    // A command that has changed its user may refuse them.
                    let _ = Signal::try_from(info.si_signo).and_then(|signal| kill(pid, signal));
                }
            }
        }
    }

    /// An idle process in the same group. Nothing else tells whether a signal was sent to the whole group, so that the
    /// command has it already. In a group of its own, the command would lose the terminal.
    struct Witness(Option<Child>);

    impl Witness {
        /// Without a shell, all signals are passed on.
        fn start() -> Self {
            let mut command = Command::new("/bin/sh");
            // The trap avoids a core dump.
            command.args(["-c", "trap 'exit 3' QUIT; read line"]).env_clear();
            Self(command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().ok())
        }

        fn has_signal(&mut self) -> bool {
            self.0.as_mut().and_then(|child| child.try_wait().ok()?).and_then(Self::signal).is_some()
        }

        /// Closes its input, and returns the signal that it got before that.
        fn end(&mut self) -> Option<i32> {
            let mut child = self.0.take()?;
            if child.try_wait().ok()?.is_none() {
                // It may have been stopped with its group.
                let _ = kill(Pid::from_raw(child.id().cast_signed()), Signal::SIGCONT);
            }
            Self::signal(child.wait().ok()?)
        }

        fn signal(status: ExitStatus) -> Option<i32> {
            status.signal().or(status.code().filter(|code| *code == SIGQUIT))
        }
    }

    impl Drop for Witness {
        fn drop(&mut self) {
            self.end();
        }
    }

    /// A terminal sends the signals of its keys to the command, too, and many programs take a second one as an order
    /// to quit without cleaning up.
    fn is_for_command(info: &siginfo_t) -> bool {
        #[cfg(any(target_os = "linux", target_os = "android"))]
        let is_from_terminal = info.si_code == nix::libc::SI_KERNEL;
        #[cfg(not(any(target_os = "linux", target_os = "android")))]
        let is_from_terminal = info.si_pid == 0;
        match info.si_signo {
            SIGCHLD => false,
            SIGINT | SIGQUIT => !is_from_terminal,
            _ => true,
        }
    }
}

#[cfg(not(unix))]
mod imp {
    use std::sync::Arc;

    use signal_hook::consts::SIGINT;

    use super::{Child, ExitStatus, io};

    /// The console sends ctrl-c to the command, too.
    pub(in crate::cli::proxy) struct Signals;

    impl Signals {
        pub(in crate::cli::proxy) fn catch() -> io::Result<Self> {
            signal_hook::flag::register(SIGINT, Arc::default()).map(|_| Self)
        }

        pub(in crate::cli::proxy) fn wait(&mut self, child: &mut Child) -> io::Result<ExitStatus> {
            child.wait()
        }
    }
}

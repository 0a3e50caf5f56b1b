//! Runs a command with the same terminal, and passes signals on to it.

use std::ffi::OsStr;
use std::path::Path;
use std::process::{Child, ExitStatus};
use std::{env, io};

pub(super) use self::imp::Signals;
use crate::cli::common::End;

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
    use kafkascope_io::os::signals::ignores_hangup;
    use nix::libc::siginfo_t;
    use nix::sys::signal::{Signal, kill};
    use nix::unistd::Pid;
    use signal_hook::consts::{SIGALRM, SIGCHLD, SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGXFSZ};
    use signal_hook::iterator::SignalsInfo;
    use signal_hook::iterator::exfiltrator::WithRawSiginfo;

    use super::{Child, ExitStatus, io};

    /// While this exists, signals don't end the process.
    pub(in crate::cli::proxy) struct Signals(SignalsInfo<WithRawSiginfo>);

    impl Signals {
        pub(in crate::cli::proxy) fn catch() -> io::Result<Self> {
            let hangup = (ignores_hangup() == Some(false)).then_some(SIGHUP);
            let signals = [SIGALRM, SIGCHLD, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGXFSZ];
            SignalsInfo::new(signals.into_iter().chain(hangup)).map(Self)
        }

        /// Passes signals on until the command has ended. Its id can't be reused before that.
        pub(in crate::cli::proxy) fn wait(&mut self, child: &mut Child) -> io::Result<ExitStatus> {
            let pid = Pid::from_raw(child.id().cast_signed());
            loop {
                if let Some(status) = child.try_wait()? {
                    return Ok(status);
                }
                for info in self.0.wait().filter(is_for_command) {
                    // A command that has changed its user may refuse them.
                    let _ = Signal::try_from(info.si_signo).and_then(|signal| kill(pid, signal));
                }
            }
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
            SIGCHLD | SIGXFSZ => false,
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

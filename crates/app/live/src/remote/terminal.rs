//! Lets `ssh` ask for a password although it runs in a process group of its own.
//!
//! The system stops a background group that uses the terminal. Like a shell's `fg`, this moves it to the foreground.
//! Doing that in advance would stop a pager that reads our output.

use std::fs::{self, File};
use std::io::{self, IsTerminal};

use nix::sys::signal::{SigSet, SigmaskHow, Signal as MaskedSignal};
use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, getpgrp, kill_process_group, waitid};
use rustix::termios::{tcgetpgrp, tcsetpgrp};

/// The controlling terminal. It returns to this process when this is dropped.
pub(super) struct Terminal {
    /// A child that leads its group, and that nobody has waited for.
    child: Option<Pid>,
    lent: Option<File>,
}

impl Terminal {
    pub(super) fn of(child: u32) -> Self {
        let child = Pid::from_raw(child.cast_signed());
        let lend = |child| {
            let terminal = File::open("/dev/tty").ok()?;
            (tcgetpgrp(&terminal) == Ok(getpgrp()) && tcsetpgrp(&terminal, child).is_ok()).then_some(terminal)
        };
        // Without a pipe, there is no pager.
        let is_needed_now = ignores_stops().unwrap_or_else(|| io::stdout().is_terminal());
        Self { child, lent: child.filter(|_| is_needed_now).and_then(lend) }
    }

    /// Gives the terminal to the child if it was stopped. In the background, this stops this process, too.
    pub(super) fn lend_if_needed(&mut self) {
        let Some(child) = self.child else { return };
        if !matches!(waitid(WaitId::Pid(child), WaitIdOptions::STOPPED | WaitIdOptions::NOHANG), Ok(Some(_))) {
            return;
        }
        if self.lent.is_none() {
            self.lent = File::open("/dev/tty").ok().filter(|terminal| tcsetpgrp(terminal, child).is_ok());
        }
        if self.lent.is_some() {
            let _ = kill_process_group(child, Signal::CONT);
        } else {
            // Nobody can answer.
            self.terminate_group();
        }
    }

    /// Ends the child and what it has started, such as the `ssh` for a jump host.
    pub(super) fn terminate_group(&self) {
        let Some(child) = self.child else { return };
        for signal in [Signal::TERM, Signal::CONT] {
            let _ = kill_process_group(child, signal);
        }
    }
}

/// Whether children inherit that the system can't stop them, as in a command of tmux. Only Linux can say without unsafe
/// code.
fn ignores_stops() -> Option<bool> {
    let status = fs::read_to_string("/proc/self/status").ok()?;
    let mask = u128::from_str_radix(status.split_once("SigIgn:")?.1.split_whitespace().next()?, 16).ok()?;
    Some([Signal::TTIN, Signal::TTOU].iter().any(|signal| mask & 1 << (signal.as_raw() - 1) != 0))
}

impl Drop for Terminal {
    fn drop(&mut self) {
        let Some(terminal) = &self.lent else { return };
        // A process in the background may only take the terminal while it blocks this signal.
        if let Ok(mask) = SigSet::from(MaskedSignal::SIGTTOU).thread_swap_mask(SigmaskHow::SIG_BLOCK) {
            let _ = tcsetpgrp(terminal, getpgrp());
            let _ = mask.thread_set_mask();
        }
    }
}

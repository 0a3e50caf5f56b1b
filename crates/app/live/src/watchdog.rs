//! Ends a capturing program when this process ends without having stopped it.
//!
//! tcpdump and dumpcap only notice a closed pipe when they write, which on an idle interface is never.

use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};

/// A shell that terminates its process group when our end of its input is closed. Dropping it calls that off.
#[derive(Debug)]
pub(super) struct Watchdog(Child);

impl Watchdog {
    /// Joins the process group that a program leads, so that its id can't be reused. None if there is no shell.
    pub(super) fn start(leader: u32) -> Option<Self> {
        let mut command = Command::new("/bin/sh");
        command.args(["-c", "read line; kill -TERM 0"]).env_clear().process_group(leader.cast_signed());
        command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().ok().map(Self)
    }
}

impl Drop for Watchdog {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

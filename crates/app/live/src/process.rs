//! A process in whose network namespace to capture.

use std::fs::{self, File};
use std::io::{Read, Seek};

use super::{FailureCause, LiveError};

/// A running process on Linux, for example that of a container.
#[derive(Debug)]
pub(crate) struct Process {
    pid: u32,
    /// `/proc/PID/stat`. It keeps referring to this process when the id is reused.
    stat: File,
}

impl Process {
    /// Finds a process by its id.
    ///
    /// # Errors
    /// When it isn't running, or this isn't Linux.
    pub(crate) fn find(pid: u32) -> Result<Self, LiveError> {
        let failed = |message: &str| LiveError::Failed {
            what: format!("capture in process {pid}"),
            message: message.to_owned(),
            cause: FailureCause::Other,
        };
        if cfg!(not(target_os = "linux")) {
            return Err(failed("only Linux has network namespaces; use --ssh with the host of the container"));
        }
        let process = match File::open(format!("/proc/{pid}/stat")) {
            Ok(stat) => Self { pid, stat },
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Err(failed("no such process")),
            Err(error) => return Err(failed(&error.to_string())),
        };
        if process.is_running() { Ok(process) } else { Err(failed("it has ended")) }
    }

    /// Whether it is known to be in the network namespace of this process.
    pub(crate) fn shares_network(&self) -> bool {
        let namespace = |process: &str| fs::read_link(format!("/proc/{process}/ns/net")).ok();
        namespace(&self.pid.to_string()).is_some_and(|other| Some(other) == namespace("self"))
    }

    pub(super) fn id(&self) -> u32 {
        self.pid
    }

    /// Whether it exists and isn't a zombie.
    pub(super) fn is_running(&self) -> bool {
        let (mut file, mut stat) = (&self.stat, Vec::new());
        if file.rewind().and_then(|()| file.read_to_end(&mut stat)).is_err() {
            return false;
        }
        // The state follows the name, which is in parentheses and can contain any byte.
        let state = stat.rsplit(|byte| *byte == b')').next().and_then(|rest| rest.get(1));
        !matches!(state, None | Some(b'Z' | b'X'))
    }
}

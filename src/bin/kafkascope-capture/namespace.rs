//! Enters the network namespace of another process.
//!
//! In a rootless container without subordinate user ids, the fallback to tcpdump needs `sudo`.

use std::ffi::OsString;
use std::fs::{self, File};
use std::io;
use std::os::fd::AsFd;
use std::os::unix::fs::MetadataExt;
use std::os::unix::process::CommandExt;
use std::process::Command;

use kafkascope_live::EXIT_NAMESPACE;
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};

use crate::{Failure, Identity, privileges};

/// Enters the network namespace of a process with the rights of the caller, as `nsenter` could.
///
/// # Errors
/// When the process doesn't exist, or the caller isn't allowed to.
pub(crate) fn enter(pid: u32) -> Result<Identity, Failure> {
    // Whoever gave this file its rights allowed capturing in the namespace that a user already has.
    privileges::drop_rights_of_file()?;
    join(pid).map_err(|error| {
        let text = match error.kind() {
            io::ErrorKind::NotFound => "no such process".to_owned(),
            io::ErrorKind::PermissionDenied if nix::unistd::getuid().is_root() => {
                "permission denied; entering its network namespace needs CAP_SYS_ADMIN and CAP_SYS_PTRACE".to_owned()
            }
            io::ErrorKind::PermissionDenied => {
                "permission denied; only root or the owner of a rootless container may enter its network namespace: \
                 use sudo"
                    .to_owned()
            }
            _ => format!("cannot enter its network namespace: {error}"),
        };
        Failure { exit: EXIT_NAMESPACE, text }
    })
}

/// Replaces this process by another capturing program. Only returns if that fails.
pub(crate) fn execute(program: &OsString, arguments: &[OsString], identity: Identity) -> Failure {
    if identity == Identity::NamespaceOwner
        && let Err(failure) = privileges::pass_on_capture_rights()
    {
        return failure;
    }
    let error = Command::new(program).args(arguments).exec();
    Failure { exit: EXIT_NAMESPACE, text: format!("cannot run {}: {error}", program.display()) }
}

fn join(pid: u32) -> io::Result<Identity> {
    let Some(network) = other_namespace(pid, "net")? else { return Ok(Identity::Unchanged) };
    let join_network = || move_into_link_name_space(network.as_fd(), Some(LinkNameSpaceType::Network));
    let Err(refusal) = join_network() else { return Ok(Identity::Unchanged) };
    // The user who created a user namespace may join it, and then has all capabilities for the namespaces it owns.
    let Ok(Some(user)) = other_namespace(pid, "user") else { return Err(refusal.into()) };
    move_into_link_name_space(user.as_fd(), Some(LinkNameSpaceType::User))?;
    join_network()?;
    Ok(Identity::NamespaceOwner)
}

/// Opens a namespace of a process, unless this process is in it.
fn other_namespace(pid: u32, kind: &str) -> io::Result<Option<File>> {
    let namespace = File::open(format!("/proc/{pid}/ns/{kind}"))?;
    let (other, own) = (namespace.metadata()?, fs::metadata(format!("/proc/self/ns/{kind}"))?);
    Ok(((other.dev(), other.ino()) != (own.dev(), own.ino())).then_some(namespace))
}

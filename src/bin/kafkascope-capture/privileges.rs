//! Drops privileges once the interface is open.

use crate::Failure;
use kafkascope::capture::live::EXIT_FAILED;

/// Drops all privileges permanently: root becomes the user who called `sudo`, or nobody, and capabilities are cleared.
///
/// # Errors
/// When the system refuses.
pub(crate) fn drop_privileges() -> Result<(), Failure> {
    switch_user()?;
    #[cfg(target_os = "linux")]
    clear_capabilities().map_err(|error| failure(&format!("cannot clear capabilities: {error}")))?;
    Ok(())
}

fn failure(text: &str) -> Failure {
    Failure { exit: EXIT_FAILED, text: text.to_owned() }
}

/// Switches to another user if this is root.
fn switch_user() -> Result<(), Failure> {
    use nix::errno::Errno;
    use nix::unistd::{Gid, Uid, User, geteuid, getuid, setgid, setuid};

    if !geteuid().is_root() {
        return Ok(());
    }
    let number = |name: &str| std::env::var(name).ok()?.parse::<u32>().ok().filter(|number| *number > 0);
    let (user, group) = if !getuid().is_root() {
        // The program is set-uid: back to the caller.
        (getuid(), nix::unistd::getgid())
    } else if let (Some(user), Some(group)) = (number("SUDO_UID"), number("SUDO_GID")) {
        (Uid::from_raw(user), Gid::from_raw(group))
    } else {
        let nobody = User::from_name("nobody").ok().flatten();
        nobody.map_or((Uid::from_raw(65534), Gid::from_raw(65534)), |nobody| (nobody.uid, nobody.gid))
    };
    // Supplementary groups can only be dropped as root. nix has no setgroups for Apple's systems.
    #[cfg(not(target_vendor = "apple"))]
    let outcome = nix::unistd::setgroups(&[group]).and_then(|()| setgid(group)).and_then(|()| setuid(user));
    #[cfg(target_vendor = "apple")]
    let outcome = setgid(group).and_then(|()| setuid(user));
    match outcome {
        // In a container, root may not have the capability to switch users, and then no others either.
        Ok(()) | Err(Errno::EPERM) => Ok(()),
        Err(error) => Err(failure(&format!("cannot switch to another user: {error}"))),
    }
}

#[cfg(target_os = "linux")]
fn clear_capabilities() -> Result<(), caps::errors::CapsError> {
    use caps::CapSet;

    // Clearing inheritable capabilities clears ambient ones, too.
    [CapSet::Effective, CapSet::Inheritable, CapSet::Permitted].into_iter().try_for_each(|set| caps::clear(None, set))
}

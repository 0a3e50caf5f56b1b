//! Drops privileges: those of the file before entering a namespace, and all once the interface is open.

#[cfg(target_os = "linux")]
use rustix::thread::{self, CapabilitiesSecureBits, CapabilitySet, CapabilitySets};

use crate::{Failure, Identity};
use kafkascope_live::EXIT_FAILED;

/// Drops all privileges permanently: root becomes the user who called `sudo`, or nobody, and capabilities are cleared.
///
/// # Errors
/// When the system refuses.
#[cfg_attr(not(all(feature = "live", libpcap)), allow(dead_code, reason = "without libpcap nothing is captured"))]
pub(crate) fn drop_privileges(identity: Identity) -> Result<(), Failure> {
    // The other users of a user namespace belong to its container.
    if identity == Identity::Unchanged {
        switch_user()?;
    }
    #[cfg(target_os = "linux")]
    set_capabilities(CapabilitySet::empty())?;
    Ok(())
}

/// Permanently drops what set-uid, set-gid and `setcap` gave this process. The rights of the caller remain.
///
/// # Errors
/// When the system refuses.
#[cfg(target_os = "linux")]
pub(crate) fn drop_rights_of_file() -> Result<(), Failure> {
    use nix::unistd::{getgid, getuid, setresgid, setresuid};

    let (user, group) = (getuid(), getgid());
    let outcome = setresgid(group, group, group).and_then(|()| setresuid(user, user, user));
    outcome.map_err(|error| failure(&format!("cannot switch to the calling user: {error}")))?;
    // See capabilities(7): root gets all capabilities with any file, and others keep their ambient ones.
    let is_root_special =
        thread::capabilities_secure_bits().is_ok_and(|bits| !bits.contains(CapabilitiesSecureBits::NO_ROOT));
    if user.is_root() && is_root_special {
        return Ok(());
    }
    let is_ambient = |capability: &CapabilitySet| thread::capability_is_in_ambient_set(*capability) == Ok(true);
    set_capabilities(CapabilitySet::all().iter().filter(is_ambient).collect())
}

/// Lets the next program capture even if it doesn't run as root of the user namespace.
///
/// # Errors
/// When the system refuses.
#[cfg(target_os = "linux")]
pub(crate) fn pass_on_capture_rights() -> Result<(), Failure> {
    let rights = CapabilitySet::NET_RAW | CapabilitySet::NET_ADMIN;
    set_capabilities(rights)?;
    let outcome = rights.iter().try_for_each(|right| thread::configure_capability_in_ambient_set(right, true));
    outcome.map_err(|error| failure(&format!("cannot pass on capabilities: {error}")))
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

/// Drops all other capabilities, including ambient ones.
#[cfg(target_os = "linux")]
fn set_capabilities(set: CapabilitySet) -> Result<(), Failure> {
    let sets = CapabilitySets { effective: set, permitted: set, inheritable: set };
    thread::set_capabilities(None, sets).map_err(|error| failure(&format!("cannot drop capabilities: {error}")))
}

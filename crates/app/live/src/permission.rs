//! What a user who may not capture has to do.

use std::path::Path;

use super::error::quoted;
use super::tool;

const IN_CONTAINER: &str = "start a container as root, with the capabilities NET_RAW and NET_ADMIN\n\
    tip: docker run --user=0 --cap-add=NET_RAW --cap-add=NET_ADMIN ...\n\
    tip: kubectl debug --profile=netadmin --custom=FILE ..., where FILE has \
    {\"securityContext\":{\"runAsUser\":0,\"runAsNonRoot\":false}}";

/// What decides the advice on Linux.
#[derive(Debug, Clone, Copy)]
struct System {
    is_root: bool,
    has_sudo: bool,
    has_setcap: bool,
}

/// Says how to allow a program to capture.
pub(super) fn remedy(program: &Path) -> String {
    if cfg!(windows) {
        // Npcap can be installed for administrators only.
        return "run: powershell Start-Process cmd -Verb RunAs".to_owned();
    }
    if cfg!(not(target_os = "linux")) {
        return "run: sudo chown $(id -un) /dev/bpf*".to_owned();
    }
    let is_installed = |name| tool::find_program(name, &[]).is_some();
    let system = System { is_root: is_root(), has_sudo: is_installed("sudo"), has_setcap: is_installed("setcap") };
    remedy_on_linux(&program.canonicalize().unwrap_or_else(|_| program.to_owned()), system)
}

fn remedy_on_linux(program: &Path, system: System) -> String {
    let setcap = format!("setcap cap_net_raw,cap_net_admin=eip {}", quoted(&program.display().to_string()));
    match system {
        // Root is only refused if the capability was taken from it, and no file can give that back.
        System { is_root: true, .. } | System { has_sudo: false, has_setcap: false, .. } => IN_CONTAINER.to_owned(),
        System { has_sudo: true, .. } => format!("run: sudo {setcap}"),
        System { has_sudo: false, .. } => format!("as root, run: {setcap}"),
    }
}

#[cfg(unix)]
fn is_root() -> bool {
    nix::unistd::geteuid().is_root()
}

#[cfg(not(unix))]
fn is_root() -> bool {
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn advises_only_what_can_work() {
        let advice = |is_root, has_sudo, has_setcap| {
            remedy_on_linux(Path::new("/opt/my tools/capture"), System { is_root, has_sudo, has_setcap })
        };
        let setcap = "setcap cap_net_raw,cap_net_admin=eip '/opt/my tools/capture'";
        assert_eq!(advice(false, true, true), format!("run: sudo {setcap}"));
        assert_eq!(advice(false, false, true), format!("as root, run: {setcap}"));
        for in_container in [advice(false, false, false), advice(true, true, true)] {
            assert!(in_container.contains("--cap-add=NET_RAW") && in_container.contains("--custom"));
            assert!(!in_container.contains("sudo") && !in_container.contains("setcap"));
        }
    }
}

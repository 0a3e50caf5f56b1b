//! The share of the system that this process gets. Failures are ignored: everything works without these changes.

use std::num::NonZeroUsize;

/// The address space that each job may need for its stack and its buffers, with a margin for large messages.
const SPACE_PER_JOB: u64 = 64 << 20;
/// glibc's limit on the number of arenas.
const ARENA_LIMIT: &str = "MALLOC_ARENA_MAX";
/// Says that [`limit_arenas`] has set that. glibc removes its own variable if the file of the program gives it privileges.
const RESTARTED: &str = "KAFKASCOPE_RESTARTED";

/// Starts the program anew if `ulimit -v` is set, with a limit on glibc's arenas. Call it before anything else.
///
/// glibc's allocator reserves 64 MiB of address space for each thread, up to eight times for each core, even if that leaves
/// nothing to allocate. Only a variable that it reads at the start changes that without unsafe code.
pub fn limit_arenas() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    {
        use std::env;
        use std::os::unix::process::CommandExt;

        const ARENA_SIZE: u64 = 64 << 20;

        let Some(space) = address_space() else { return };
        if env::var_os(ARENA_LIMIT).is_some() || env::var_os(RESTARTED).is_some() {
            return;
        }
        let (Ok(program), mut arguments) = (env::current_exe(), env::args_os()) else { return };
        let arenas = (space / 4 / ARENA_SIZE).max(1);
        let mut command = std::process::Command::new(program);
        command.arg0(arguments.next().unwrap_or_default()).args(arguments);
        let _ = command.env(ARENA_LIMIT, arenas.to_string()).env(RESTARTED, "1").exec();
    }
}

/// Keeps the variables of [`limit_arenas`] from a user's command, whose allocator they would change.
pub fn restore_environment(command: &mut std::process::Command) {
    if std::env::var_os(RESTARTED).is_some() {
        command.env_remove(ARENA_LIMIT).env_remove(RESTARTED);
    }
}

/// The jobs that were asked for, or one for each core, but no more than `ulimit -v` has room for.
pub fn jobs(wanted: Option<NonZeroUsize>) -> NonZeroUsize {
    let wanted = wanted.or_else(|| std::thread::available_parallelism().ok()).unwrap_or(NonZeroUsize::MIN);
    let room = address_space().and_then(|space| usize::try_from(space / SPACE_PER_JOB).ok());
    NonZeroUsize::new(wanted.get().min(room.unwrap_or(usize::MAX))).unwrap_or(NonZeroUsize::MIN)
}

/// The limit of `ulimit -v` in bytes. Other systems than Linux don't enforce it, or count differently.
fn address_space() -> Option<u64> {
    #[cfg(target_os = "linux")]
    return rustix::process::getrlimit(rustix::process::Resource::As).current;
    #[cfg(not(target_os = "linux"))]
    return None;
}

/// Lets the threads that exist already go before this one, and before those that it starts from now on.
pub fn lower_priority() {
    // Elsewhere, the priority is that of the whole process.
    #[cfg(target_os = "linux")]
    let _ = rustix::process::nice(10);
}

/// Allows as many open files as the system permits. The usual limits are 256 and 1,024.
pub fn raise_file_limit() {
    #[cfg(unix)]
    {
        use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
        /// macOS reports no hard limit, but may refuse more than this.
        const OPEN_MAX: u64 = 10_240;
        let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
        let set = |current| setrlimit(Resource::Nofile, Rlimit { current, maximum });
        if set(maximum).is_err() && current.is_some_and(|current| current < OPEN_MAX) {
            let _ = set(Some(OPEN_MAX));
        }
    }
}

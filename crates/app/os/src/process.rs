//! The share of the system that this process gets. Failures are ignored: everything works without these changes.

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

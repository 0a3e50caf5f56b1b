//! Tells input that is still being captured from input that is only being passed through a pipe.

use std::fs::File;
use std::time::{Duration, Instant, UNIX_EPOCH};

use kafkascope_base::time::Time;

/// How the bytes of a capture arrive.
#[derive(Debug)]
pub(super) enum Arrival {
    /// They are all there.
    File,
    /// With the time that was spent waiting for it.
    Pipe(File, Duration),
    /// Any reader. It is taken for live if its packets are recent.
    Stream,
    /// An interface, or a file that is followed.
    Live,
}

/// A program that writes an old capture into a pipe gets this long to catch up.
const PATIENCE: Duration = Duration::from_millis(100);
/// Packets that are younger are live traffic.
const RECENT: Duration = Duration::from_mins(1);

impl Arrival {
    pub(super) fn pipe(file: &File) -> Self {
        #[cfg(target_os = "linux")]
        enlarge_pipe(file);
        file.try_clone().map_or(Self::Live, |file| Self::Pipe(file, Duration::ZERO))
    }

    pub(super) fn standard_input() -> Self {
        #[cfg(target_os = "linux")]
        enlarge_pipe(&std::io::stdin());
        #[cfg(unix)]
        if let Ok(descriptor) = std::os::fd::AsFd::as_fd(&std::io::stdin()).try_clone_to_owned() {
            return Self::Pipe(descriptor.into(), Duration::ZERO);
        }
        Self::Live
    }

    /// Whether the next bytes may take long. `last_packet` is the time of the one before them.
    pub(super) fn is_stalled(&mut self, last_packet: Time) -> bool {
        let is_live = || {
            let captured = UNIX_EPOCH + Duration::from_nanos(last_packet.nanoseconds().unsigned_abs());
            captured.elapsed().unwrap_or_else(|error| error.duration()) < RECENT
        };
        let (pipe, waited) = match self {
            Self::File => return false,
            Self::Stream => return is_live(),
            Self::Live => return true,
            Self::Pipe(pipe, _) if is_readable(pipe, Duration::ZERO) => return false,
            Self::Pipe(pipe, waited) => (pipe, waited),
        };
        let start = Instant::now();
        let is_stalled = is_live() || *waited >= PATIENCE || !is_readable(pipe, PATIENCE.saturating_sub(*waited));
        *waited = if is_stalled { Duration::ZERO } else { *waited + start.elapsed() };
        is_stalled
    }
}

/// Lets a pipe hold more than the default of 64 KiB, which can be a single packet. Does nothing for other files.
#[cfg(target_os = "linux")]
pub fn enlarge_pipe(pipe: &impl std::os::fd::AsFd) {
    /// The default of `/proc/sys/fs/pipe-max-size`.
    const SIZE: i32 = 1 << 20;
    // A small pipe is only slower.
    let _ = nix::fcntl::fcntl(pipe, nix::fcntl::FcntlArg::F_SETPIPE_SZ(SIZE));
}

#[cfg(unix)]
fn is_readable(pipe: &File, timeout: Duration) -> bool {
    use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
    let mut pipes = [PollFd::new(std::os::fd::AsFd::as_fd(pipe), PollFlags::POLLIN)];
    poll(&mut pipes, PollTimeout::try_from(timeout).unwrap_or(PollTimeout::ZERO)).is_ok_and(|count| count > 0)
}

#[cfg(not(unix))]
fn is_readable(_: &File, _: Duration) -> bool {
    false
}

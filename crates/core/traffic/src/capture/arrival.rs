//! Tells input that is still being captured from input that is only being passed through a pipe.

use std::fmt::Debug;
use std::io::{self, Read};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, UNIX_EPOCH};

use kafkascope_base::time::Time;

use super::container::Input;
use super::description::{Flow, InputDescription};
use super::file::CaptureFile;

/// How the bytes of a capture arrive.
#[derive(Debug, Clone)]
pub(super) enum Arrival {
    /// They are all there.
    File,
    FollowedFile,
    /// Standard input is a regular file. It is given if the capture begins at its first byte.
    Redirected(Option<Arc<CaptureFile>>),
    /// `waited` is the time for which results have been held back for it.
    Pipe {
        pipe: Arc<dyn Waitable>,
        pace: Pace,
        waited: Duration,
    },
    /// Any reader. It can't say whether it has more bytes.
    Reader(Pace),
    /// They are all in a file that can't be opened again, such as the temporary copy of a stream.
    Copied(CopyEnd),
    /// An interface or a proxy.
    Live,
}

/// A pipe, or a copy that is still growing.
pub(super) trait Waitable: Debug + Send + Sync {
    /// Whether bytes or the end arrive in time.
    fn is_readable(&self, timeout: Duration) -> bool;

    /// Whether it has ended after a request to stop.
    fn is_interrupted(&self) -> bool {
        false
    }
}

/// How the stream of a copy has ended.
#[derive(Debug, Clone)]
pub(super) enum CopyEnd {
    Complete,
    /// A request to stop has ended a pipe, maybe within a packet.
    Interrupted,
    /// A request to stop has ended a followed file, which is its regular end.
    Followed,
    Failed(Arc<io::Error>),
}

/// Results wait this long in all for a program that writes an old capture into a pipe.
const PATIENCE: Duration = Duration::from_millis(100);
/// Reads that take this long together show that the writer waits for traffic itself, in one pause or in many short ones.
const STALL: Duration = Duration::from_millis(400);
/// A shorter read has only copied bytes that were there.
const MIN_PAUSE: Duration = Duration::from_millis(1);
/// Packets that are younger are live traffic.
const RECENT: Duration = Duration::from_mins(1);

impl Arrival {
    pub(super) fn pipe(pipe: Arc<dyn Waitable>) -> Self {
        Self::Pipe { pipe, pace: Pace::default(), waited: Duration::ZERO }
    }

    pub(super) fn description(&self, has_ended: bool) -> InputDescription {
        let flow = match self {
            Self::File => return InputDescription::FILE,
            Self::Copied(_) => return InputDescription::COPY,
            Self::FollowedFile => return InputDescription::FOLLOWED_FILE,
            Self::Redirected(_) => Flow::Finite,
            Self::Live => Flow::Stream,
            Self::Pipe { pace, .. } | Self::Reader(pace) if pace.is_stream() || self.is_interrupted() => Flow::Stream,
            Self::Pipe { .. } | Self::Reader(_) if has_ended => Flow::Finite,
            Self::Pipe { .. } | Self::Reader(_) => Flow::Opening,
        };
        InputDescription::read_once(flow)
    }

    /// The measurements of an input whose flow isn't known in advance.
    pub(super) fn pace(&self) -> Option<&Pace> {
        match self {
            Self::Pipe { pace, .. } | Self::Reader(pace) => Some(pace),
            Self::File | Self::FollowedFile | Self::Redirected(_) | Self::Copied(_) | Self::Live => None,
        }
    }

    /// Takes the time of a packet as evidence of the flow.
    pub(super) fn observe(&self, packet: Time) {
        if let Some(pace) = self.pace()
            && is_recent(packet)
        {
            *pace.state() = PaceState::Stream;
        }
    }

    /// Whether it is a pipe that has ended after a request to stop.
    pub(super) fn is_interrupted(&self) -> bool {
        match self {
            Self::Pipe { pipe, .. } => pipe.is_interrupted(),
            Self::Copied(end) => matches!(end, CopyEnd::Interrupted),
            _ => false,
        }
    }

    /// Whether the next bytes may take long. `last_packet` is the time of the one before them.
    pub(super) fn is_stalled(&mut self, last_packet: Time) -> bool {
        let (pipe, waited) = match self {
            Self::File | Self::Redirected(_) | Self::Copied(_) => return false,
            Self::Reader(_) => return is_recent(last_packet),
            Self::FollowedFile | Self::Live => return true,
            Self::Pipe { pipe, .. } if pipe.is_readable(Duration::ZERO) => return false,
            Self::Pipe { pipe, waited, .. } => (pipe, waited),
        };
        let start = Instant::now();
        let is_stalled =
            is_recent(last_packet) || *waited >= PATIENCE || !pipe.is_readable(PATIENCE.saturating_sub(*waited));
        *waited = if is_stalled { Duration::ZERO } else { *waited + start.elapsed() };
        is_stalled
    }
}

pub(super) fn is_recent(packet: Time) -> bool {
    let captured = UNIX_EPOCH + Duration::from_nanos(packet.nanoseconds().unsigned_abs());
    captured.elapsed().unwrap_or_else(|error| error.duration()) < RECENT
}

/// Times the reads of a pipe. Other threads can ask it, because the one that reads is blocked when the pipe stalls.
#[derive(Debug, Clone, Default)]
pub struct Pace(Arc<Mutex<PaceState>>);

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum PaceState {
    /// Waiting for the header says nothing: `ssh host cat old.pcap` takes time to start, too.
    #[default]
    BeforeHeader,
    /// `waited` is the sum of the pauses before the current read, if there is one.
    Undecided {
        waited: Duration,
        reading_since: Option<Instant>,
    },
    Stream,
}

impl Pace {
    /// Whether the pipe has turned out to be a [`Flow::Stream`].
    pub fn is_stream(&self) -> bool {
        *self.state() == PaceState::Stream
    }

    /// Returns a reader whose reads are timed after [`Pace::start`].
    pub(super) fn timing(&self, reader: Input) -> Input {
        Box::new(Timed { reader, pace: self.clone() })
    }

    pub(super) fn start(&self) {
        *self.state() = PaceState::Undecided { waited: Duration::ZERO, reading_since: None };
    }

    fn begin_read(&self) {
        if let PaceState::Undecided { reading_since, .. } = &mut *self.state() {
            *reading_since = Some(Instant::now());
        }
    }

    fn end_read(&self) {
        if let PaceState::Undecided { waited, reading_since } = &mut *self.state()
            && let Some(start) = reading_since.take()
            && start.elapsed() >= MIN_PAUSE
        {
            *waited += start.elapsed();
        }
    }

    /// Brings the state up to date, and returns it.
    fn state(&self) -> MutexGuard<'_, PaceState> {
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if matches!(*state, PaceState::Undecided { waited, reading_since: Some(start) } if waited + start.elapsed() >= STALL)
        {
            *state = PaceState::Stream;
        }
        state
    }
}

struct Timed {
    reader: Input,
    pace: Pace,
}

impl Read for Timed {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.pace.begin_read();
        let result = self.reader.read(buffer);
        self.pace.end_read();
        result
    }
}

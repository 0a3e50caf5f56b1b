//! Time that passes in a stream without any segment.

use kafkascope_base::time::Time;

/// Acknowledged missing bytes are given up after this time.
pub(super) const GAP_TIMEOUT: i64 = 2 * Time::SECOND;
/// After this time without a segment, nothing is waited for. A sender has then tried about five times to retransmit
/// what the network has lost.
pub(crate) const MAX_SILENCE: i64 = 10 * Time::SECOND;

/// The time since the last segment of a stream.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Silence {
    /// The time of that segment.
    pub(crate) start: Time,
    /// In nanoseconds.
    pub(crate) duration: i64,
}

impl Silence {
    /// The time that a packet would have now.
    pub(crate) fn now(self) -> Time {
        self.start.after(self.duration)
    }

    /// Whether a wait that began at this time is over, unless the network is known to be at fault.
    pub(crate) fn has_outlasted(self, since: Time) -> bool {
        self.ends_all_waits() || self.now().since(since) >= GAP_TIMEOUT
    }

    pub(crate) fn ends_all_waits(self) -> bool {
        self.duration >= MAX_SILENCE
    }
}

//! What the rules about unacknowledged data share.

use kafkascope_traffic::stream::{Mark, Stall, Transport};

use crate::prelude::*;

/// Questions about a [`Stall`], which is a time in which a segment or a keep-alive got no acknowledgment.
pub(super) trait StallExt {
    /// For how long the acknowledgment was missing.
    fn waited(&self) -> Duration;

    /// For how long the connection had no packets before the stall.
    fn idle_before(&self) -> Duration;

    fn end(&self) -> Time;

    /// Whether data was waiting for the acknowledgment, and not just a keep-alive.
    fn has_data(&self) -> bool;

    /// Whether the connection was still open when the stall began. The last FIN may go unanswered without harm.
    fn began_while_open(&self, transport: &Transport) -> bool;

    /// The packets that prove the stall: the first one, and its last retransmission.
    fn evidence(&self) -> impl Iterator<Item = Mark>;
}

impl StallExt for Stall {
    fn waited(&self) -> Duration {
        Duration::from_nanoseconds(self.duration)
    }

    fn idle_before(&self) -> Duration {
        Duration::from_nanoseconds(self.idle)
    }

    fn end(&self) -> Time {
        self.start.time + self.waited()
    }

    fn has_data(&self) -> bool {
        self.size > 0
    }

    fn began_while_open(&self, transport: &Transport) -> bool {
        transport.closed.is_none_or(|closed| closed.time > self.start.time)
    }

    fn evidence(&self) -> impl Iterator<Item = Mark> {
        [self.start].into_iter().chain(self.last_repeat)
    }
}

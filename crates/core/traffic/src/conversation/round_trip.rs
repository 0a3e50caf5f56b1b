//! The round trip from the capture point to the broker, which is no part of the time that a request is queued.
//!
//! A request still has to travel when it is captured, and the response before it has already done so. So the two can overlap
//! by a round trip although the broker was done with the first exchange when the second began.

use kafkascope_base::time::Time;

/// A shorter round trip is that within the broker's host or rack, and is lost in the noise of timestamps.
const MIN_ROUND_TRIP: i64 = Time::MILLISECOND;

/// What the exchanges of a connection show about its round trip, in nanoseconds.
#[derive(Debug, Clone, Copy)]
pub(super) struct RoundTrip {
    at_least: i64,
    at_most: i64,
}

impl RoundTrip {
    pub(super) const UNKNOWN: Self = Self { at_least: 0, at_most: i64::MAX };

    /// Adds the latency of an exchange.
    #[inline]
    pub(super) fn add_latency(&mut self, latency: i64) {
        self.at_most = self.at_most.min(latency);
    }

    /// Adds the time from a request to a response that the broker sent before it had that request.
    pub(super) fn add_crossing(&mut self, overlap: i64) {
        self.at_least = self.at_least.max(overlap);
    }

    /// The best estimate, given the round trip of the handshake.
    #[inline]
    pub(super) fn estimate(self, of_handshake: Option<i64>) -> i64 {
        let estimate = of_handshake.unwrap_or(self.at_least).min(self.at_most);
        if estimate < MIN_ROUND_TRIP { 0 } else { estimate }
    }
}

//! Where a stream ends although more packets would arrive.

use std::fmt;
use std::sync::{Arc, OnceLock};

use kafkascope_base::time::Time;

/// The packet that reaches any of these is the last one of a stream. Files have no use for them.
#[derive(Debug, Clone, Default)]
pub struct StreamLimit {
    /// The number of the last message.
    pub message: Option<u64>,
    /// The number of the last packet.
    pub packet: Option<u64>,
    /// The first time that isn't wanted.
    pub time: Option<EndTime>,
}

/// A time that may depend on that of the first packet, as `+5s` does. Clones share that packet.
#[derive(Clone)]
pub struct EndTime {
    resolve: Arc<dyn Fn(Time) -> Time + Send + Sync>,
    resolved: Arc<OnceLock<Time>>,
}

impl StreamLimit {
    /// Whether it can end a stream at all.
    pub fn is_set(&self) -> bool {
        self.message.is_some() || self.packet.is_some() || self.time.is_some()
    }

    /// Call it after each packet, with the number of messages so far.
    pub(super) fn is_reached(&self, packet: u64, time: Time, messages: u64) -> bool {
        self.time.as_ref().is_some_and(|end| time >= *end.resolved.get_or_init(|| (end.resolve)(time)))
            || self.packet.is_some_and(|last| packet >= last)
            || self.message.is_some_and(|last| messages >= last)
    }
}

impl EndTime {
    /// `resolve` gets the time of the first packet.
    pub fn new(resolve: impl Fn(Time) -> Time + Send + Sync + 'static) -> Self {
        Self { resolve: Arc::new(resolve), resolved: Arc::default() }
    }

    /// Whether a packet that was captured now would reach it.
    pub fn has_passed(&self, now: Time) -> bool {
        now >= self.resolved.get().copied().unwrap_or_else(|| (self.resolve)(now))
    }
}

impl fmt::Debug for EndTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("EndTime").field(&self.resolved.get()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_relative_time_only_passes_after_the_first_packet() {
        let at = |seconds: i64| Time::from_nanoseconds(seconds * Time::SECOND);
        let end = EndTime::new(|first| first.after(5 * Time::SECOND));
        let limit = StreamLimit { time: Some(end.clone()), ..StreamLimit::default() };
        assert!(!end.has_passed(at(1000)));
        assert_eq!([100, 104, 105].map(|time| limit.is_reached(1, at(time), 0)), [false, false, true]);
        assert_eq!([104, 105].map(|now| end.has_passed(at(now))), [false, true]);
    }
}

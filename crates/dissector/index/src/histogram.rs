//! Traffic per interval, counted from the index without reading any message again.

use std::ops::AddAssign;

use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::Side;

use super::{Entry, MessageIndex};

/// The traffic of an interval, as `stats --interval` counts it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Bucket {
    pub requests: u64,
    /// What crossed the wire, in both directions.
    pub bytes: u64,
    /// The longest delay of a response, in nanoseconds.
    pub delay: Option<u64>,
    /// Responses with an error code that isn't routine.
    pub errors: u64,
    /// The longest latency of a response, in nanoseconds.
    pub latency: Option<u64>,
}

impl AddAssign for Bucket {
    fn add_assign(&mut self, other: Self) {
        self.requests += other.requests;
        self.bytes += other.bytes;
        self.delay = self.delay.max(other.delay);
        self.errors += other.errors;
        self.latency = self.latency.max(other.latency);
    }
}

/// Divides time into numbered intervals of equal length.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Intervals {
    /// Start of interval 0.
    pub origin: Time,
    /// In nanoseconds; positive.
    pub length: i64,
}

impl Intervals {
    pub fn number(self, time: Time) -> i64 {
        time.since(self.origin).div_euclid(self.length)
    }

    pub fn start(self, number: i64) -> Time {
        self.origin.after(number.saturating_mul(self.length))
    }
}

/// The buckets of a range of intervals. Its size doesn't depend on the capture.
#[derive(Debug, Clone)]
pub struct Histogram {
    pub intervals: Intervals,
    first: i64,
    buckets: Vec<Bucket>,
    /// Times of the earliest and the latest message, also outside of the range.
    pub times: Option<(Time, Time)>,
    /// Number of messages added.
    pub messages: u64,
}

impl Histogram {
    pub fn new(intervals: Intervals, first: i64, count: usize) -> Self {
        Self { intervals, first, buckets: vec![Bucket::default(); count], times: None, messages: 0 }
    }

    pub fn get(&self, number: i64) -> Option<Bucket> {
        self.buckets.get(self.position(number)?).copied()
    }

    pub fn buckets(&self) -> &[Bucket] {
        &self.buckets
    }

    fn position(&self, number: i64) -> Option<usize> {
        number.checked_sub(self.first)?.try_into().ok()
    }

    pub fn add(&mut self, index: &MessageIndex<'_>, entry: &Entry) {
        let (earliest, latest) = self.times.unwrap_or((entry.time, entry.time));
        self.times = Some((earliest.min(entry.time), latest.max(entry.time)));
        self.messages += 1;
        let position = self.position(self.intervals.number(entry.time));
        if let Some(bucket) = position.and_then(|position| self.buckets.get_mut(position)) {
            let latency = index.latency(entry);
            let delay = latency.and_then(|latency| entry.timing.delay(latency));
            *bucket += Bucket {
                requests: (entry.side == Side::Request).into(),
                bytes: index.wire_size(entry),
                delay: delay.and_then(|delay| delay.try_into().ok()),
                errors: entry.has_errors.into(),
                latency: latency.and_then(|latency| latency.try_into().ok()),
            };
        }
    }
}

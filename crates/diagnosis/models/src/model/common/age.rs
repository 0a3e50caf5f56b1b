//! The age of a record.

use std::ops::{Add, Sub};

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

/// The time from a record's timestamp to a packet. It compares two clocks, so unlike a [`Duration`] it can be negative.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Age(i64);

impl Age {
    pub(crate) fn at(time: Time, timestamp_ms: i64) -> Self {
        Self(time.since(Time::from_nanoseconds(timestamp_ms.saturating_mul(Time::MILLISECOND))))
    }

    /// The record's timestamp, if it has this age at a time.
    pub(crate) fn timestamp(self, time: Time) -> Time {
        time.after(self.0.saturating_neg())
    }

    /// How long the record can have waited anywhere. That is no time if it is stamped in the future.
    pub fn wait(self) -> Duration {
        Duration::from_nanoseconds(self.0)
    }

    /// Its size without the sign.
    pub fn abs(self) -> Duration {
        Duration::from_nanoseconds(self.0.saturating_abs())
    }

    /// By how much it exceeds another one.
    pub fn excess_over(self, other: Self) -> Duration {
        Duration::from_nanoseconds(self.0.saturating_sub(other.0))
    }
}

impl super::times::Nanoseconds for Age {
    fn from_nanoseconds(nanoseconds: i64) -> Self {
        Self(nanoseconds)
    }

    fn nanoseconds(self) -> i64 {
        self.0
    }
}

impl Add<Duration> for Age {
    type Output = Self;

    fn add(self, duration: Duration) -> Self {
        Self(self.0.saturating_add(duration.nanoseconds()))
    }
}

impl Sub<Duration> for Age {
    type Output = Self;

    fn sub(self, duration: Duration) -> Self {
        Self(self.0.saturating_sub(duration.nanoseconds()))
    }
}

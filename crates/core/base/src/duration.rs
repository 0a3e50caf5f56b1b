//! Lengths of time.

use std::fmt;
use std::iter::Sum;
use std::ops::{Add, AddAssign, Div, Mul, Neg, Sub, SubAssign};

use crate::time::Time;
use crate::units;

/// The difference between two capture times, printed like `1.5 s`.
///
/// Unlike the standard library's type, it can be negative, because the clock of a capture can step back. Its arithmetic
/// saturates, because timeouts from the wire can have any value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Duration(i64);

impl Duration {
    /// No time.
    pub const ZERO: Self = Self(0);
    /// The resolution of capture times.
    pub const NANOSECOND: Self = Self(1);
    /// The unit of Kafka's timeouts.
    pub const MILLISECOND: Self = Self(Time::MILLISECOND);
    /// One second.
    pub const SECOND: Self = Self(Time::SECOND);
    /// About 292 years.
    pub const MAX: Self = Self(i64::MAX);

    /// Converts from nanoseconds.
    #[inline]
    pub const fn from_nanoseconds(nanoseconds: i64) -> Self {
        Self(nanoseconds)
    }

    /// Converts from milliseconds.
    #[inline]
    pub const fn from_milliseconds(milliseconds: i64) -> Self {
        Self(milliseconds.saturating_mul(Time::MILLISECOND))
    }

    /// Converts from seconds.
    #[inline]
    pub const fn from_seconds(seconds: i64) -> Self {
        Self(seconds.saturating_mul(Time::SECOND))
    }

    /// The exact length.
    #[inline]
    pub const fn nanoseconds(self) -> i64 {
        self.0
    }

    /// Whole milliseconds, rounded toward zero.
    #[inline]
    pub const fn milliseconds(self) -> i64 {
        self.0 / Time::MILLISECOND
    }

    /// Whole seconds, rounded toward zero.
    #[inline]
    pub const fn seconds(self) -> i64 {
        self.0 / Time::SECOND
    }

    /// Whether it is longer than [`Duration::ZERO`].
    #[inline]
    pub const fn is_positive(self) -> bool {
        self.0 > 0
    }

    /// The length without its sign.
    #[inline]
    #[must_use]
    pub const fn abs(self) -> Self {
        Self(self.0.saturating_abs())
    }
}

impl fmt::Display for Duration {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.pad(&units::duration(self.0))
    }
}

impl Add for Duration {
    type Output = Self;

    #[inline]
    fn add(self, other: Self) -> Self {
        Self(self.0.saturating_add(other.0))
    }
}

impl Sub for Duration {
    type Output = Self;

    #[inline]
    fn sub(self, other: Self) -> Self {
        Self(self.0.saturating_sub(other.0))
    }
}

impl AddAssign for Duration {
    #[inline]
    fn add_assign(&mut self, other: Self) {
        *self = *self + other;
    }
}

impl SubAssign for Duration {
    #[inline]
    fn sub_assign(&mut self, other: Self) {
        *self = *self - other;
    }
}

impl Neg for Duration {
    type Output = Self;

    #[inline]
    fn neg(self) -> Self {
        Self(self.0.saturating_neg())
    }
}

impl Mul<i64> for Duration {
    type Output = Self;

    #[inline]
    fn mul(self, factor: i64) -> Self {
        Self(self.0.saturating_mul(factor))
    }
}

/// The divisor must not be zero.
impl Div<i64> for Duration {
    type Output = Self;

    #[inline]
    fn div(self, divisor: i64) -> Self {
        Self(self.0.saturating_div(divisor))
    }
}

impl Sum for Duration {
    fn sum<I: Iterator<Item = Self>>(durations: I) -> Self {
        durations.fold(Self::ZERO, Add::add)
    }
}

// `Time` is a part of the stable API, but `Duration` isn't.
#[doc(hidden)]
impl Sub for Time {
    type Output = Duration;

    #[inline]
    fn sub(self, earlier: Self) -> Duration {
        Duration(self.since(earlier))
    }
}

#[doc(hidden)]
impl Add<Duration> for Time {
    type Output = Self;

    #[inline]
    fn add(self, duration: Duration) -> Self {
        self.after(duration.0)
    }
}

#[doc(hidden)]
impl Sub<Duration> for Time {
    type Output = Self;

    #[inline]
    fn sub(self, duration: Duration) -> Self {
        self.after(duration.0.saturating_neg())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_that_steps_back_gives_a_negative_duration() {
        let first = Time::from_nanoseconds(2_000_000_000);
        let second = Time::from_nanoseconds(500_000_000);
        assert_eq!((second - first).milliseconds(), -1500);
        assert_eq!((second - first).abs().to_string(), "1.5 s");
        assert_eq!(first - Duration::from_milliseconds(1500), second);
    }

    #[test]
    fn a_huge_timeout_saturates() {
        let timeout = Duration::from_milliseconds(i64::MAX);
        assert_eq!(timeout * 2 + Duration::SECOND, Duration::MAX);
        assert_eq!((Time::from_nanoseconds(1) + timeout).nanoseconds(), i64::MAX);
    }
}

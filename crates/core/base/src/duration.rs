//! Lengths of time.

use std::fmt;
use std::iter::Sum;
use std::ops::{Add, AddAssign, Div, Mul, Sub, SubAssign};

use crate::time::Time;
use crate::units;

/// A length of time, printed like `1.5 s`. It is never negative.
///
/// Its arithmetic saturates at both ends, because timeouts from the wire can have any value, and the clock of a capture
/// can step back. So subtracting times suits a comparison with a limit. A figure for the user comes from
/// [`Time::duration_since`], which has no value then.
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

    /// Converts from nanoseconds. A negative number gives [`Duration::ZERO`].
    #[inline]
    pub const fn from_nanoseconds(nanoseconds: i64) -> Self {
        Self(if nanoseconds < 0 { 0 } else { nanoseconds })
    }

    /// Converts from milliseconds.
    #[inline]
    pub const fn from_milliseconds(milliseconds: i64) -> Self {
        Self::from_nanoseconds(milliseconds.saturating_mul(Time::MILLISECOND))
    }

    /// Converts from seconds.
    #[inline]
    pub const fn from_seconds(seconds: i64) -> Self {
        Self::from_nanoseconds(seconds.saturating_mul(Time::SECOND))
    }

    /// The exact length.
    #[inline]
    pub const fn nanoseconds(self) -> i64 {
        self.0
    }

    /// Whole milliseconds, rounded down.
    #[inline]
    pub const fn milliseconds(self) -> i64 {
        self.0 / Time::MILLISECOND
    }

    /// Whole seconds, rounded down.
    #[inline]
    pub const fn seconds(self) -> i64 {
        self.0 / Time::SECOND
    }

    /// Whether it is longer than [`Duration::ZERO`].
    #[inline]
    pub const fn is_positive(self) -> bool {
        self.0 > 0
    }

    /// By how much the longer one is longer.
    #[inline]
    #[must_use]
    pub const fn abs_diff(self, other: Self) -> Self {
        Self((self.0 - other.0).abs())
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
        Self::from_nanoseconds(self.0.saturating_sub(other.0))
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

impl Mul<i64> for Duration {
    type Output = Self;

    #[inline]
    fn mul(self, factor: i64) -> Self {
        Self::from_nanoseconds(self.0.saturating_mul(factor))
    }
}

/// The divisor must not be zero.
impl Div<i64> for Duration {
    type Output = Self;

    #[inline]
    fn div(self, divisor: i64) -> Self {
        Self::from_nanoseconds(self.0.saturating_div(divisor))
    }
}

impl Sum for Duration {
    fn sum<I: Iterator<Item = Self>>(durations: I) -> Self {
        durations.fold(Self::ZERO, Add::add)
    }
}

// `Time` is a part of the stable API, but `Duration` isn't.
#[doc(hidden)]
impl Time {
    /// The time since an earlier one. `None` if that is later, because the clock was set back in between.
    #[inline]
    pub fn duration_since(self, earlier: Self) -> Option<Duration> {
        (self >= earlier).then(|| self - earlier)
    }

    /// The time between the two, whichever is earlier.
    #[inline]
    pub fn abs_diff(self, other: Self) -> Duration {
        Duration(self.since(other).saturating_abs())
    }
}

#[doc(hidden)]
impl Sub for Time {
    type Output = Duration;

    #[inline]
    fn sub(self, earlier: Self) -> Duration {
        Duration::from_nanoseconds(self.since(earlier))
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
    fn a_clock_that_steps_back_gives_no_duration() {
        let first = Time::from_nanoseconds(2_000_000_000);
        let second = Time::from_nanoseconds(500_000_000);
        assert_eq!(second.duration_since(first), None);
        assert_eq!(first.duration_since(second), Some(Duration::from_milliseconds(1500)));
        assert_eq!(second.abs_diff(first).to_string(), "1.5 s");
        let negatives =
            [second - first, Duration::SECOND * -1, Duration::ZERO - Duration::SECOND, Duration::from_seconds(-1)];
        assert_eq!(negatives, [Duration::ZERO; 4]);
        assert_eq!(first - Duration::from_milliseconds(1500), second);
    }

    #[test]
    fn a_huge_timeout_saturates() {
        let timeout = Duration::from_milliseconds(i64::MAX);
        assert_eq!(timeout * 2 + Duration::SECOND, Duration::MAX);
        assert_eq!((Time::from_nanoseconds(1) + timeout).nanoseconds(), i64::MAX);
    }
}

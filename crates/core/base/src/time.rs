//! Timestamps with nanosecond precision.

use std::fmt;
use std::time::{Duration, SystemTime};

/// A capture time with nanoseconds, printed as in RFC 3339: `2026-11-29T10:00:00.123456789Z`.
///
/// Converts to [`SystemTime`]. Times are clamped to the years 1677 to 2262.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Time(i64);

impl Time {
    /// Nanoseconds in a second.
    #[doc(hidden)]
    pub const SECOND: i64 = 1_000_000_000;
    /// Nanoseconds in a millisecond.
    #[doc(hidden)]
    pub const MILLISECOND: i64 = 1_000_000;
    /// Length of the text written by [`Time::write_rfc3339`].
    #[doc(hidden)]
    pub const TEXT_LENGTH: usize = 30;

    /// Before every other time.
    pub const MIN: Self = Self::from_nanoseconds(i64::MIN);

    /// After every other time.
    pub const MAX: Self = Self::from_nanoseconds(i64::MAX);

    /// Converts from nanoseconds since 1970-01-01T00:00:00Z.
    pub const fn from_nanoseconds(nanoseconds: i64) -> Self {
        Self(nanoseconds)
    }

    /// As [`Time::from_nanoseconds`], clamping values that are out of range.
    #[doc(hidden)]
    pub fn saturating_from(nanoseconds: i128) -> Self {
        let held = nanoseconds.clamp(i128::from(i64::MIN), i128::from(i64::MAX));
        Self(held as i64)
    }

    /// Nanoseconds since 1970-01-01T00:00:00Z, negative before it.
    pub const fn nanoseconds(self) -> i64 {
        self.0
    }

    /// Nanoseconds from `earlier` to this time; negative if `earlier` is later.
    pub const fn since(self, earlier: Self) -> i64 {
        self.0.saturating_sub(earlier.0)
    }

    /// Adds `nanoseconds`.
    #[must_use]
    pub const fn after(self, nanoseconds: i64) -> Self {
        Self(self.0.saturating_add(nanoseconds))
    }

    /// The number of whole periods of `nanoseconds` since 1970.
    #[doc(hidden)]
    pub fn period(self, nanoseconds: i64) -> i64 {
        self.0.div_euclid(nanoseconds.max(1))
    }

    /// Formats the time as in RFC 3339, in UTC and with nanoseconds: `2026-11-29T10:00:00.123456789Z`.
    #[doc(hidden)]
    pub fn write_rfc3339(self, buffer: &mut [u8; Self::TEXT_LENGTH]) -> &str {
        *buffer = self.rfc3339_bytes();
        str::from_utf8(buffer).unwrap_or_default()
    }

    /// The text of [`Time::write_rfc3339`].
    pub fn rfc3339_bytes(self) -> [u8; Self::TEXT_LENGTH] {
        let seconds = self.0.div_euclid(Self::SECOND);
        let second_of_day = seconds.rem_euclid(86_400);
        let (year, month, day) = civil_date(seconds.div_euclid(86_400));
        let mut text = *b"0000-00-00T00:00:00.000000000Z";
        write_digits::<4>(&mut text[..4], year);
        write_digits::<2>(&mut text[5..], month);
        write_digits::<2>(&mut text[8..], day);
        write_digits::<2>(&mut text[11..], second_of_day / 3600);
        write_digits::<2>(&mut text[14..], second_of_day / 60 % 60);
        write_digits::<2>(&mut text[17..], second_of_day % 60);
        write_digits::<9>(&mut text[20..], self.0.rem_euclid(Self::SECOND));
        text
    }
}

#[inline]
fn write_digits<const COUNT: usize>(out: &mut [u8], value: i64) {
    let Some(digits) = out.first_chunk_mut::<COUNT>() else { return };
    let mut rest = value.cast_unsigned() as u32;
    for digit in digits.iter_mut().rev() {
        *digit = b'0' + (rest % 10) as u8;
        rest /= 10;
    }
}

impl fmt::Display for Time {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.write_rfc3339(&mut [0; Self::TEXT_LENGTH]))
    }
}

impl From<Time> for SystemTime {
    fn from(time: Time) -> Self {
        let distance = Duration::from_nanos(time.0.unsigned_abs());
        if time.0 < 0 { Self::UNIX_EPOCH - distance } else { Self::UNIX_EPOCH + distance }
    }
}

/// Converts days since 1970-01-01 to year, month and day.
pub fn civil_date(days_since_1970: i64) -> (i64, i64, i64) {
    // Counting from 0000-03-01 puts the leap day at the end of a year, and 400 years always have 146,097 days.
    const DAYS_FROM_YEAR_0: i64 = 719_468;
    const DAYS_IN_400_YEARS: i64 = 146_097;

    let days = days_since_1970 + DAYS_FROM_YEAR_0;
    let era = days.div_euclid(DAYS_IN_400_YEARS);
    let day_of_era = days.rem_euclid(DAYS_IN_400_YEARS);
    let leap_days = day_of_era / 1_460 - day_of_era / 36_524 + day_of_era / 146_096;
    let year_of_era = (day_of_era - leap_days) / 365;
    let day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    // From March, every five months have 153 days.
    let month_from_march = (5 * day_of_year + 2) / 153;
    let day = day_of_year - (153 * month_from_march + 2) / 5 + 1;
    let month = (month_from_march + 2) % 12 + 1;
    let year = era * 400 + year_of_era + i64::from(month <= 2);
    (year, month, day)
}

//! The clock that gives the packets of a live source their times.

use std::time::{Duration, Instant, SystemTime};

use kafkascope_base::time::Time;

/// Tells the time that a packet would get now.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Clock {
    /// The clock of this host.
    #[default]
    System,
    /// The clock of another host, which is this many nanoseconds ahead.
    Ahead(i64),
    /// A clock that showed this time at that instant, and ignores later changes of the system's clock.
    Steady(Time, Instant),
}

impl Clock {
    /// A clock that starts with the system's time, and never goes back.
    pub fn steady() -> Self {
        Self::Steady(Self::System.now(), Instant::now())
    }

    pub fn now(self) -> Time {
        let nanoseconds = |duration: Duration| i64::try_from(duration.as_nanos()).unwrap_or(i64::MAX);
        match self {
            Self::System => Time::from_nanoseconds(nanoseconds(SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default())),
            Self::Ahead(offset) => Self::System.now().after(offset),
            Self::Steady(start, instant) => start.after(nanoseconds(instant.elapsed())),
        }
    }

    /// The clock of a host where `date +%s.%N` has printed `date`, between two times of this host.
    pub(super) fn of_host(date: &str, asked: Time, answered: Time) -> Option<Self> {
        let (seconds, fraction) = date.split_once('.')?;
        let second = Time::from_nanoseconds(seconds.parse::<i64>().ok()?.checked_mul(Time::SECOND)?);
        let (earliest, latest) = match fraction.parse() {
            Ok(nanoseconds) if fraction.len() == 9 => (second.after(nanoseconds), second.after(nanoseconds)),
            // Not every `date` knows `%N`.
            _ => (second, second.after(Time::SECOND)),
        };
        let least = earliest.since(answered);
        let most = latest.since(asked);
        // Most clocks are synchronized more precisely than this measures.
        Some(if (least..=most).contains(&0) { Self::System } else { Self::Ahead(least.midpoint(most)) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn measures_the_clock_of_another_host() {
        let [asked, answered] = [100_200, 100_400].map(|time| Time::from_nanoseconds(time * Time::MILLISECOND));
        let ahead = |milliseconds| Some(Clock::Ahead(milliseconds * Time::MILLISECOND));
        for (date, expected) in [
            ("100.250000000", Some(Clock::System)),
            ("100.N", Some(Clock::System)),
            ("100.900000000", ahead(600)),
            ("40.", ahead(-59_800)),
            ("sh: date: not found", None),
            ("99999999999999.0", None),
        ] {
            assert_eq!(Clock::of_host(date, asked, answered), expected, "{date}");
        }
    }
}

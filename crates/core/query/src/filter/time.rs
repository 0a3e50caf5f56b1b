//! Times as users type them, and which moment of a capture they mean.

use kafkascope_base::quantity::{DURATIONS, scaled};
use kafkascope_base::time::Time;

use super::Operator;
use crate::zone::Zone;

pub(super) const DAY: i64 = 86_400 * Time::SECOND;

/// A point in time as precise as it was typed: `18:49:31` lasts a second.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TimeRange {
    /// In nanoseconds since the origin.
    pub(super) start: i64,
    pub(super) length: i64,
    pub(super) origin: Origin,
}

/// What a time counts from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    Epoch,
    FirstPacket,
    /// This time of each day, in nanoseconds since midnight.
    Daily(i64),
}

/// Tells whether a capture has a packet at or after a time. `None` if it is still growing.
pub(crate) type Reaches<'a> = &'a dyn Fn(Time) -> Option<bool>;

impl TimeRange {
    /// Parses a time of day, a date with or without one, a Unix time, or `+5s`. Without an offset, it is in `zone`.
    pub fn parse(text: &str, zone: &Zone) -> Option<Self> {
        // Kafka logs `[2026-11-29 18:49:31,250]`.
        let text = text.trim().trim_start_matches('[').trim_end_matches(']');
        if text.starts_with('+') {
            let start = DURATIONS.parse(text, Some(Time::SECOND))?;
            return Some(Self { start, length: 1, origin: Origin::FirstPacket });
        }
        // Go logs `2026/11/29`.
        let text = text.replace(',', ".").replace('/', "-").to_ascii_uppercase();
        let absolute = |(start, length)| Self { start, length, origin: Origin::Epoch };
        if let Some((start, length)) = time_of_day(&text) {
            return Some(Self { start, length, origin: Origin::Daily(0) });
        }
        let Some((date, clock)) = text.split_once(['T', ' ']) else {
            let day =
                || zone.parse(&text, 0, "").zip(zone.parse(&text, DAY, "")).map(|(start, end)| (start, end - start));
            return unix_time(text.trim_start_matches('@')).or_else(|| text.contains('-').then(day)?).map(absolute);
        };
        let (clock, offset) = clock.split_at(clock.find(['Z', 'U', '+', '-']).unwrap_or(clock.len()));
        let (since_midnight, length) = time_of_day(clock.trim())?;
        Some(absolute((zone.parse(date, since_midnight, if offset == "UTC" { "Z" } else { offset })?, length)))
    }

    /// Only its first nanosecond.
    pub(super) fn instant(self) -> Self {
        Self { length: 1, ..self }
    }

    /// Counts a time such as `+5s` from 1970 instead.
    pub(super) fn since_epoch(self) -> Self {
        Self { origin: Origin::Epoch, ..self }
    }

    /// Extends it to the end of a later time of the same kind.
    pub(super) fn through(self, last: Self) -> Option<Self> {
        let length = last.start.checked_sub(self.start)?.checked_add(last.length)?;
        (self.origin == last.origin && length > 0).then_some(Self { length, ..self })
    }

    /// The moment that is meant in a capture that starts at `first`.
    ///
    /// A time of day is on the first day, unless it had passed by then and the capture goes on after midnight. Then it
    /// is on the next day if the capture gets closer to it there.
    pub fn resolve(self, first: Time, zone: &Zone, reaches: Reaches<'_>) -> Time {
        match self.origin {
            Origin::Epoch => Time::from_nanoseconds(self.start),
            Origin::FirstPacket => first.after(self.start),
            Origin::Daily(_) => {
                let [today, midnight, tomorrow] = [self.start, DAY, DAY + self.start].map(|at| zone.on_day(first, at));
                let passed = first.since(today);
                let is_tomorrow = passed >= self.length
                    && reaches(midnight.max(tomorrow.after(-passed))).unwrap_or(tomorrow.since(first) < passed);
                if is_tomorrow { tomorrow } else { today }
            }
        }
    }

    /// [`resolve_times`](super::Filter::resolve_times) leaves no times of day in conditions on timestamps, so no zone is needed.
    #[inline(never)]
    pub(super) fn accepts_timestamp(self, operator: Operator, milliseconds: i64) -> bool {
        let time = Time::from_nanoseconds(milliseconds.saturating_mul(Time::MILLISECOND));
        milliseconds >= 0 && self.accepts(operator, time, &Zone::utc())
    }

    pub(super) fn accepts(self, operator: Operator, time: Time, zone: &Zone) -> bool {
        let time = match self.origin {
            Origin::Daily(origin) => (zone.time_of_day(time) - origin).rem_euclid(DAY),
            Origin::Epoch => time.nanoseconds(),
            // It is only left unresolved in a capture without packets.
            Origin::FirstPacket => return false,
        };
        let end = self.start.saturating_add(self.length);
        match operator {
            Operator::Equal => (self.start..end).contains(&time),
            Operator::Less => time < self.start,
            Operator::LessOrEqual => time < end,
            Operator::Greater => time >= end,
            Operator::GreaterOrEqual => time >= self.start,
            Operator::Exists | Operator::Contains | Operator::Matches => false,
        }
    }
}

/// Parses `18:49`, `18:49:31` or `18:49:31.25` into nanoseconds since midnight and the length of the last unit.
pub(super) fn time_of_day(text: &str) -> Option<(i64, i64)> {
    let mut parts = text.splitn(3, ':');
    let mut unit = |limit: i64| parts.next()?.parse::<i64>().ok().filter(|value| (0..limit).contains(value));
    let start = (unit(24)? * 60 + unit(60)?) * 60 * Time::SECOND;
    let Some(seconds) = parts.next() else { return Some((start, 60 * Time::SECOND)) };
    let (seconds, length) =
        with_precision(seconds, Time::SECOND).filter(|(seconds, _)| *seconds < 61 * Time::SECOND)?;
    Some((start + seconds, length))
}

/// Parses a time since 1970. Between 2001 and 2262, the number of digits tells the unit.
fn unix_time(text: &str) -> Option<(i64, i64)> {
    let unit = match text.find('.').unwrap_or(text.len()) {
        10 => Time::SECOND,
        13 => Time::MILLISECOND,
        16 => 1_000,
        19 => 1,
        _ => return None,
    };
    with_precision(text, unit)
}

/// Parses a decimal number of units into nanoseconds, and the length of its last digit.
fn with_precision(number: &str, unit: i64) -> Option<(i64, i64)> {
    let decimals = number.split_once('.').map_or(0, |(_, fraction)| fraction.len());
    let length = unit / 10_i64.checked_pow(u32::try_from(decimals).ok()?)?;
    (length > 0).then_some((scaled(number, unit)?, length))
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    pub(in crate::filter) fn time(text: &str) -> Time {
        Time::from_nanoseconds(text.parse::<jiff::Timestamp>().unwrap().as_nanosecond().try_into().unwrap())
    }

    #[test]
    fn parses_times_of_logs() {
        let zone: Zone = "+01:00".parse().unwrap();
        let parse = |text| Some(TimeRange::parse(text, &zone)?.resolve(time("2026-11-29T18:36:50Z"), &zone, &|_| None));
        for text in [
            "[2026-11-29 19:36:51,174]",
            "2026/11/29 19:36:51.174",
            "2026-11-29 18:36:51.174 UTC",
            "2026-11-29 13:36:51.174 -0500",
            "19:36:51,174",
            "1795977411.174",
            "1795977411174",
            "+1174ms",
            "+1.174",
        ] {
            assert_eq!(parse(text), Some(time("2026-11-29T18:36:51.174Z")), "{text}");
        }
        assert_eq!(parse("2026-11-30"), Some(time("2026-11-29T23:00:00Z")));
        for text in ["", "5", "1836", "01/02/2026 10:00", "6:36 PM", "2026-11-29 19:36 CET", "24:00", "-5s", "+-5s"] {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}

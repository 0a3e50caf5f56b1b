//! Times as users type them, and which moment of a capture they mean.

use kafkascope_base::quantity::{DURATIONS, scaled};
use kafkascope_base::time::Time;

use super::{Condition, Expression, Field, Filter, Operator, Value};
use crate::zone::Zone;

const DAY: i64 = 86_400 * Time::SECOND;

/// A point in time as precise as it was typed: `18:49:31` lasts a second.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TimeRange {
    /// In nanoseconds since the origin.
    start: i64,
    length: i64,
    origin: Origin,
}

/// What a time counts from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Origin {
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

    /// [`Filter::resolve_times`] leaves no times of day in conditions on timestamps, so no zone is needed.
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

impl Filter {
    /// Relates the times to a capture that starts at `first`. Call it once, before messages are matched.
    ///
    /// A range between two times of day applies to every day, and may include midnight. A single bound is
    /// [one moment](TimeRange::resolve).
    pub fn resolve_times(&mut self, first: Time, reaches: Reaches<'_>) {
        let has_bound = |is_lower| self.conditions.iter().any(|condition| daily_bound(condition, is_lower).is_some());
        let has_range = has_bound(true) && has_bound(false);
        wrap_at_midnight(&self.expression, &mut self.conditions);
        for Condition { field, operator, values } in &mut self.conditions {
            for value in values {
                if let Value::Time(time) = value
                    && (time.origin == Origin::FirstPacket
                        || *field != Field::Time
                        || operator.is_ordering() && !has_range)
                {
                    (time.start, time.origin) = (time.resolve(first, &self.zone, reaches).nanoseconds(), Origin::Epoch);
                }
            }
        }
    }
}

/// The time of day in a condition that is a lower or an upper bound.
fn daily_bound(condition: &Condition, is_lower: bool) -> Option<TimeRange> {
    let (Field::Time, &[Value::Time(time)]) = (&condition.field, &*condition.values) else { return None };
    let is_greater = matches!(condition.operator, Operator::Greater | Operator::GreaterOrEqual);
    (time.origin == Origin::Daily(0) && condition.operator.is_ordering() && is_greater == is_lower).then_some(time)
}

/// Lets the day start at the lower bound of each range that ends before it: `time >= 23:59 and time < 00:01`.
fn wrap_at_midnight(expression: &Expression, conditions: &mut [Condition]) {
    let (mut open, mut required) = (vec![expression], Vec::new());
    while let Some(expression) = open.pop() {
        match expression {
            Expression::Condition(number) => required.push(usize::from(*number)),
            Expression::And(operands) => open.extend(operands),
            Expression::Or(operands) => operands.iter().for_each(|operand| wrap_at_midnight(operand, conditions)),
            Expression::Not(operand) => wrap_at_midnight(operand, conditions),
        }
    }
    let bound = |is_lower| required.iter().find_map(|at| Some((*at, daily_bound(conditions.get(*at)?, is_lower)?)));
    let (Some(lower), Some(upper)) = (bound(true), bound(false)) else { return };
    let origin = lower.1.start;
    if upper.1.start + upper.1.length > origin {
        return;
    }
    for (at, time) in [lower, upper] {
        if let Some(condition) = conditions.get_mut(at) {
            let start = (time.start - origin).rem_euclid(DAY);
            condition.values = vec![Value::Time(TimeRange { start, origin: Origin::Daily(origin), ..time })];
        }
    }
}

/// Parses `18:49`, `18:49:31` or `18:49:31.25` into nanoseconds since midnight and the length of the last unit.
fn time_of_day(text: &str) -> Option<(i64, i64)> {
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
    Some((scaled(number, unit)?, length)).filter(|_| length > 0)
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::Catalog;

    use super::*;
    use crate::filter::Conditions;

    fn time(text: &str) -> Time {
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

    /// The hours that a filter selects in a capture with a message at each of these hours after a midnight.
    fn selected(text: &str, hours: std::ops::RangeInclusive<i64>, is_live: bool) -> Vec<i64> {
        let (zone, at) = (Zone::utc(), |hour: i64| time("2026-11-29T00:00:00Z").after(hour * DAY / 24));
        let mut filter = Filter::parse(text, &Catalog::builtin(), &zone).unwrap();
        filter.resolve_times(at(*hours.start()), &|time| (!is_live).then_some(at(*hours.end()) >= time));
        let met = |hour| filter.bits(|condition| condition.accepts_time(at(hour), &zone));
        hours.filter(|hour| filter.evaluate(Conditions { evaluated: !0, met: met(*hour) }).unwrap()).collect()
    }

    #[test]
    fn times_of_day_work_across_midnight() {
        for (filter, expected) in [
            ("time >= 23:00", &[23, 24, 25, 26][..]),
            ("time >= 20:00", &[22, 23, 24, 25, 26]),
            ("time >= 01:00", &[25, 26]),
            ("time < 01:00", &[22, 23, 24]),
            ("time < 23:00", &[22]),
            ("time < 05:00", &[22, 23, 24, 25, 26]),
            ("time >= 23:00 time < 01:00", &[23, 24]),
            ("time > 23:00 time <= 01:00", &[24, 25]),
            ("time >= 23:00 or time < 01:00", &[23, 24]),
            ("not (time >= 23:00 time < 01:00)", &[22, 25, 26]),
            ("time >= +1h time < 02:00", &[23, 24, 25]),
        ] {
            for is_live in [false, true] {
                assert_eq!(selected(filter, 22..=26, is_live), expected, "{filter}");
            }
        }
        assert_eq!(selected("time >= 03:00", 18..=19, false), [18, 19]);
        assert_eq!(selected("time >= 05:00", 8..=30, false), [29, 30]);
        assert_eq!(selected("time >= 02:00 time < 03:00", 0..=60, false), [2, 26, 50]);
    }
}

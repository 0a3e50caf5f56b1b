//! Relates the times in a filter to a capture.

use kafkascope_base::time::Time;

use super::time::{DAY, Origin, Reaches, TimeRange};
use super::{Condition, Expression, Field, Filter, Operator, Value};

impl Filter {
    /// Relates the times to a capture that starts at `first`. Call it once, before messages are matched.
    ///
    /// A range between two times of day applies to every day, and may include midnight. A single bound is
    /// [one moment](TimeRange::resolve).
    pub fn resolve_times(&mut self, first: Time, reaches: Reaches<'_>) {
        let has_range = self.has_daily_range();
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

    /// Whether a time repeats each day in this filter, instead of being one moment.
    pub fn repeats_daily(&self, time: TimeRange) -> bool {
        matches!(time.origin, Origin::Daily(_)) && self.has_daily_range()
    }

    fn has_daily_range(&self) -> bool {
        let has_bound = |is_lower| self.conditions.iter().any(|condition| daily_bound(condition, is_lower).is_some());
        has_bound(true) && has_bound(false)
    }

    /// Says that a range includes midnight, because its bounds may only have been swapped.
    pub(super) fn note_on_midnight(&self) -> Option<String> {
        if !self.conditions.iter().any(|condition| daily_bound(condition, false).is_some()) {
            return None;
        }
        let mut conditions = self.conditions.clone();
        wrap_at_midnight(&self.expression, &mut conditions);
        let is_moved = |value: &Value| matches!(value, Value::Time(TimeRange { origin: Origin::Daily(1..), .. }));
        let has_wrapped = conditions.iter().flat_map(|condition| &condition.values).any(is_moved);
        has_wrapped.then(|| "the end time is before the start time, so the period runs past midnight".to_owned())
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
    let bounds = |is_lower| -> Vec<(usize, TimeRange)> {
        required.iter().filter_map(|at| Some((*at, daily_bound(conditions.get(*at)?, is_lower)?))).collect()
    };
    // All bounds are moved, so that neither their order nor a repetition matters.
    let (lower, upper) = (bounds(true), bounds(false));
    let Some(origin) = lower.iter().map(|(_, time)| time.start).min() else { return };
    if upper.is_empty() || upper.iter().any(|(_, time)| time.start + time.length > origin) {
        return;
    }
    for (at, time) in lower.into_iter().chain(upper) {
        if let Some(condition) = conditions.get_mut(at) {
            let start = (time.start - origin).rem_euclid(DAY);
            condition.values = vec![Value::Time(TimeRange { start, origin: Origin::Daily(origin), ..time })];
        }
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::Catalog;

    use super::*;
    use crate::filter::time::tests::time;
    use crate::filter::{ConditionSet, Conditions, Operand};
    use crate::zone::Zone;

    /// The hours that a filter selects in a capture with a message at each of these hours after a midnight.
    fn selected(text: &str, hours: std::ops::RangeInclusive<i64>, is_live: bool) -> Vec<i64> {
        let (zone, at) = (Zone::utc(), |hour: i64| time("2026-11-29T00:00:00Z").after(hour * DAY / 24));
        let mut filter = Filter::parse(text, &Catalog::builtin(), &zone).unwrap();
        filter.resolve_times(at(*hours.start()), &|time| (!is_live).then_some(at(*hours.end()) >= time));
        let met = |hour| filter.select(|condition| condition.accepts(Operand::CaptureTime(at(hour), &zone)));
        hours
            .filter(|hour| filter.evaluate(Conditions { evaluated: ConditionSet::ALL, met: met(*hour) }).unwrap())
            .collect()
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
            ("time >= 23:00 time < 01:00 time >= 23:00", &[23, 24]),
            ("time < 02:00 time >= 22:00 time < 01:00 time >= 23:00", &[23, 24]),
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

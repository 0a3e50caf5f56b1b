//! Compares values of messages with those of a condition.

use std::net::SocketAddr;

use kafkascope_base::time::Time;

use super::{Condition, Operator, Pattern, Value};
use crate::zone::Zone;

impl Condition {
    pub fn accepts_number(&self, number: i64) -> bool {
        self.accepts_range(number, number)
    }

    /// A count of none is 0, but it doesn't meet the name of its field alone.
    pub(super) fn accepts_count(&self, count: i64) -> bool {
        (count > 0 || self.operator != Operator::Exists) && self.accepts_number(count)
    }

    /// Whether a number from `first` to `last` is accepted.
    pub(super) fn accepts_range(&self, first: i64, last: i64) -> bool {
        let accepts = |expected: i64| match self.operator {
            Operator::Equal => (first..=last).contains(&expected),
            Operator::Less => first < expected,
            Operator::LessOrEqual => first <= expected,
            Operator::Greater => last > expected,
            Operator::GreaterOrEqual => last >= expected,
            Operator::Exists | Operator::Contains | Operator::Matches => false,
        };
        self.accepts(|value| match value {
            Value::Number(expected) | Value::Any(_, Some(expected)) => accepts(*expected),
            Value::Range(low, high) => first <= *high && last >= *low,
            Value::Time(range) => range.accepts_timestamp(self.operator, first),
            _ => false,
        })
    }

    /// The numbers among its values, and the ends of its ranges.
    pub(super) fn numbers(&self) -> impl Iterator<Item = i64> {
        self.values
            .iter()
            .flat_map(|value| match *value {
                Value::Number(number) => [Some(number), None],
                Value::Range(low, high) => [Some(low), Some(high)],
                _ => [None, None],
            })
            .flatten()
    }

    pub(super) fn accepts_float(&self, number: f64) -> bool {
        super::datum::accepts_digits(self, format!("{number:?}").as_bytes())
    }

    pub(super) fn accepts_text(&self, text: &[u8]) -> bool {
        self.accepts(|value| match value {
            Value::Text(pattern) | Value::Any(pattern, _) => self.compares_text() && pattern.matches(text),
            // As with the list of its numbers, which are texts too.
            Value::Range(low, high) => str::from_utf8(text).is_ok_and(|text| {
                text.parse().is_ok_and(|number: i64| (*low..=*high).contains(&number) && number.to_string() == text)
            }),
            _ => false,
        })
    }

    /// Like [`Condition::accepts_text`], for names of codes, whose case doesn't matter.
    pub(super) fn accepts_name(&self, name: &str) -> bool {
        self.accepts(|value| match value {
            Value::Any(Pattern::Exact(expected), _) if self.compares_text() => {
                name.as_bytes().eq_ignore_ascii_case(expected)
            }
            _ => self.accepts_text(name.as_bytes()),
        })
    }

    /// Whether one of the values is a text.
    pub fn has_text(&self) -> bool {
        self.values.iter().any(|value| matches!(value, Value::Text(_)))
    }

    /// Whether the condition is `= null`.
    pub(super) fn accepts_null(&self) -> bool {
        self.values.iter().any(|value| matches!(value, Value::Any(Pattern::Exact(text), _) if **text == *b"null"))
    }

    pub(super) fn accepts_time(&self, time: Time, zone: &Zone) -> bool {
        self.accepts(|value| matches!(value, Value::Time(range) if range.accepts(self.operator, time, zone)))
    }

    pub(super) fn accepts_address(&self, address: SocketAddr) -> bool {
        self.accepts(|value| matches!(value, Value::Address(range) if range.contains(address)))
            || self.accepts_number(address.port().into())
    }

    /// Whether the text of the condition is in a line.
    pub fn is_in(&self, line: &str) -> bool {
        let is_in = |text: &[u8]| std::str::from_utf8(text).is_ok_and(|text| line.contains(text));
        self.accepts(|value| matches!(value, Value::Text(Pattern::Exact(text)) if is_in(text)))
    }

    /// Whether one of the values is accepted. Without values, everything is.
    fn accepts(&self, accepts: impl Fn(&Value) -> bool) -> bool {
        self.operator == Operator::Exists || self.values.iter().any(accepts)
    }

    fn compares_text(&self) -> bool {
        matches!(self.operator, Operator::Equal | Operator::Contains | Operator::Matches)
    }
}

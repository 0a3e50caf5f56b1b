//! The comparison of a value with those of a condition. Readers of messages only say what kind of [`Operand`] they have.
//!
//! docs/filter.md has the rules, and `tests/cli/comparisons.rs` tries them on each kind.

mod decimal;
mod literal;
mod times;

use std::cmp::Ordering;
use std::net::SocketAddr;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kafkascope_base::time::Time;

use self::decimal::Decimal;
pub(super) use self::literal::Literal;
pub(super) use self::times::Period;
use super::{Condition, Operator, Pattern, Value};
use crate::cell::CellRef;
use crate::zone::Zone;

/// One value that a message has.
#[derive(Debug, Clone, Copy)]
pub enum Operand<'a> {
    Null,
    /// A boolean in a key or value. Unlike those of the protocol, it is no number.
    Bool(bool),
    /// A number of the protocol, or the length of an array.
    Integer(i64),
    /// A number of the protocol that has a name, whose case doesn't matter.
    Code(&'a str, i64),
    /// A number in a key, value or header, of any size. Patterns apply to its digits.
    Digits(&'a [u8]),
    Float(f32),
    Double(f64),
    /// A string, or bytes that are printed as they are.
    Text(&'a [u8]),
    /// Bytes that are printed as something else, such as a `long`. They have no order, even if they look like digits.
    Encoded(&'a [u8]),
    /// Bytes in a key or value. JSON has them in base64, even if they are text.
    Bytes(&'a [u8]),
    /// A date, a time or a symbol in a key or value. Trees show its number beside the text, so either may be typed.
    Labeled(&'a [u8], i64),
    /// A length of time with its unit, such as `90.5s`.
    Duration(&'a [u8]),
    Address(SocketAddr),
    /// The time of a packet, and the zone of times of day.
    CaptureTime(Time, &'a Zone),
}

impl Condition {
    /// Whether an operand meets the condition.
    pub fn accepts(&self, operand: Operand<'_>) -> bool {
        if self.operator == Operator::Exists {
            return !matches!(operand, Operand::Null);
        }
        self.values.iter().any(|value| operand.meets(self.operator, value))
    }

    #[inline]
    pub fn accepts_number(&self, number: i64) -> bool {
        self.accepts(Operand::Integer(number))
    }

    #[inline]
    pub(super) fn accepts_text(&self, text: &[u8]) -> bool {
        self.accepts(Operand::Text(text))
    }

    /// Whether the value that a row or an exchange has in a column meets the condition.
    pub fn accepts_cell(&self, cell: &CellRef<'_>) -> bool {
        const MICROSECONDS_PER_MILLISECOND: i64 = 1000;
        match *cell {
            CellRef::Null => false,
            CellRef::Flag(flag) if self.operator == Operator::Exists => flag,
            CellRef::Flag(flag) => self.accepts_number(flag.into()),
            CellRef::Int(number) | CellRef::Duration(number) => self.accepts_number(number),
            CellRef::Size(bytes) => self.accepts_number(bytes.cast_signed()),
            CellRef::Float(milliseconds) => self.accepts_number((milliseconds * 1e6).round() as i64),
            CellRef::Time(microseconds) => self.accepts_number(microseconds / MICROSECONDS_PER_MILLISECOND),
            CellRef::Text(ref text) => self.accepts_text(text.as_bytes()),
            CellRef::Bytes(bytes) => self.accepts(Operand::Bytes(bytes)),
            CellRef::Texts(texts) | CellRef::Names(texts) => {
                texts.iter().any(|text| self.accepts_text(text.as_bytes()))
            }
            CellRef::Headers(headers) => self.accepts_count(i64::try_from(headers.len()).unwrap_or(i64::MAX)),
            CellRef::List(cells) => cells.iter().any(|cell| self.accepts_cell(&cell.into())),
        }
    }

    /// A count of none is 0, but it doesn't meet the name of its field alone.
    pub(super) fn accepts_count(&self, count: i64) -> bool {
        (count > 0 || self.operator != Operator::Exists) && self.accepts_number(count)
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

    /// Whether one of the values is a text.
    pub fn has_text(&self) -> bool {
        self.values.iter().any(|value| matches!(value, Value::Text(_)))
    }

    /// Whether the text of the condition is in a line.
    pub fn is_in(&self, line: &str) -> bool {
        let is_in = |text: &[u8]| str::from_utf8(text).is_ok_and(|text| line.contains(text));
        self.operator == Operator::Exists
            || self.values.iter().any(|value| matches!(value, Value::Text(Pattern::Exact(text)) if is_in(text)))
    }
}

impl Operator {
    /// Whether it holds for an operand that is less than, equal to or greater than a value. `None` is neither.
    fn holds(self, order: Option<Ordering>) -> bool {
        order.is_some_and(|order| match self {
            Self::Equal => order.is_eq(),
            Self::Less => order.is_lt(),
            Self::LessOrEqual => order.is_le(),
            Self::Greater => order.is_gt(),
            Self::GreaterOrEqual => order.is_ge(),
            Self::Exists | Self::Contains | Self::Matches => false,
        })
    }
}

impl Operand<'_> {
    /// A boolean of the protocol.
    pub(super) fn flag(flag: bool) -> Self {
        Self::Code(name_of(flag), flag.into())
    }

    pub(super) fn meets(self, operator: Operator, value: &Value) -> bool {
        match (value, self) {
            (Value::Number(wanted), Self::Integer(number) | Self::Code(_, number)) => {
                operator.holds(Some(number.cmp(wanted)))
            }
            (Value::Number(_) | Value::Range(..), Self::Address(address)) => {
                Self::Integer(address.port().into()).meets(operator, value)
            }
            (Value::Range(low, high), _) => {
                Operator::GreaterOrEqual.holds(self.order(Literal::Integer(*low)))
                    && Operator::LessOrEqual.holds(self.order(Literal::Integer(*high)))
            }
            (Value::Any(Pattern::Exact(text), integer), _) if operator.is_ordering() => {
                operator.holds(self.order(Literal::new(text, *integer)))
            }
            (Value::Any(Pattern::Exact(text), integer), _) => self.equals(text, Literal::new(text, *integer)),
            (Value::Text(pattern) | Value::Any(pattern, _), _) => !operator.is_ordering() && self.matches(pattern),
            (Value::Date(period), Self::Text(text) | Self::Labeled(text, _)) => operator.holds(period.place_of(text)),
            (Value::Null, Self::Null) => true,
            (Value::Time(range), Self::Integer(number) | Self::Code(_, number)) => {
                range.accepts_timestamp(operator, number)
            }
            (Value::Time(range), Self::CaptureTime(time, zone)) => range.accepts(operator, time, zone),
            (Value::Address(range), Self::Address(address)) => range.contains(address),
            _ => false,
        }
    }

    /// Whether it is the value that was `typed`.
    fn equals(self, typed: &[u8], literal: Literal<'_>) -> bool {
        let has_same_value = || Operator::Equal.holds(self.order(literal));
        match self {
            Self::Bool(flag) => typed.eq_ignore_ascii_case(name_of(flag).as_bytes()),
            Self::Code(name, _) => typed.eq_ignore_ascii_case(name.as_bytes()) || has_same_value(),
            Self::Float(number) if !number.is_finite() => typed == text_of(number).as_bytes(),
            Self::Double(number) if !number.is_finite() => typed == text_of(number).as_bytes(),
            // The key `007` isn't `7`.
            Self::Text(text) if literal.is_number() => text == typed,
            Self::Labeled(_, number) if literal.is_number() => Self::Integer(number).equals(typed, literal),
            // Only a time has several spellings.
            Self::Text(text) if !text.first().is_some_and(u8::is_ascii_digit) => text == typed,
            Self::Text(text) | Self::Labeled(text, _) | Self::Digits(text) | Self::Duration(text) => {
                text == typed || has_same_value()
            }
            Self::Encoded(bytes) => bytes == typed,
            Self::Bytes(bytes) => bytes == typed || STANDARD.decode(typed).is_ok_and(|meant| meant == bytes),
            Self::Integer(_) | Self::Float(_) | Self::Double(_) => has_same_value(),
            Self::Null | Self::Address(_) | Self::CaptureTime(..) => false,
        }
    }

    /// Whether it is less than, equal to or greater than a literal. `None` if the two have no order.
    fn order(self, literal: Literal<'_>) -> Option<Ordering> {
        match (self, literal) {
            (Self::Integer(number) | Self::Code(_, number), Literal::Integer(wanted)) => Some(number.cmp(&wanted)),
            // The condition has the year as a date too.
            (Self::Labeled(text, _), Literal::Integer(year)) if times::is_year_for(text, year) => None,
            (Self::Text(text) | Self::Labeled(text, _), Literal::Text(wanted)) => {
                Decimal::parse(text).is_none().then(|| times::order(text, wanted))
            }
            (Self::Integer(number) | Self::Code(_, number) | Self::Labeled(_, number), _) => {
                literal.order_of_digits(itoa::Buffer::new().format(number).as_bytes())
            }
            (Self::Digits(text) | Self::Text(text), _) => literal.order_of_digits(text),
            (Self::Float(number), _) => number.partial_cmp(&literal.float()?),
            (Self::Double(number), _) => number.partial_cmp(&literal.float()?),
            (Self::Duration(text), _) => Some(Literal::Text(text).duration()?.cmp(&literal.duration()?)),
            (
                Self::Null
                | Self::Bool(_)
                | Self::Encoded(_)
                | Self::Bytes(_)
                | Self::Address(_)
                | Self::CaptureTime(..),
                _,
            ) => None,
        }
    }

    /// Whether it has a text, and that matches.
    fn matches(self, pattern: &Pattern) -> bool {
        match self {
            Self::Text(text)
            | Self::Digits(text)
            | Self::Encoded(text)
            | Self::Bytes(text)
            | Self::Labeled(text, _)
            | Self::Duration(text) => pattern.matches(text),
            Self::Bool(flag) => pattern.matches(name_of(flag).as_bytes()),
            Self::Code(name, _) => pattern.matches(name.as_bytes()),
            Self::Float(number) => pattern.matches(text_of(number).as_bytes()),
            Self::Double(number) => pattern.matches(text_of(number).as_bytes()),
            Self::Null | Self::Integer(_) | Self::Address(_) | Self::CaptureTime(..) => false,
        }
    }
}

fn name_of(flag: bool) -> &'static str {
    if flag { "true" } else { "false" }
}

/// The shortest text of a floating-point number. Those that aren't finite have their names in our JSON.
fn text_of(number: impl std::fmt::Debug) -> String {
    format!("{number:?}").replace("inf", "Infinity")
}

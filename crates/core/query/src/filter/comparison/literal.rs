//! A value in a filter whose field may have any type.

use std::cmp::Ordering;
use std::str::FromStr;

use kafkascope_base::quantity::DURATIONS;

use super::decimal::Decimal;

#[derive(Debug, Clone, Copy)]
pub(in crate::filter) enum Literal<'t> {
    Integer(i64),
    /// Any other number.
    Decimal(&'t [u8]),
    Text(&'t [u8]),
}

impl<'t> Literal<'t> {
    /// `integer` is what the parser has read the text as. It may have been hexadecimal.
    pub(in crate::filter) fn new(text: &'t [u8], integer: Option<i64>) -> Self {
        match integer {
            Some(integer) => Self::Integer(integer),
            None if Decimal::parse(text).is_some() => Self::Decimal(text),
            None => Self::Text(text),
        }
    }

    pub(in crate::filter) fn is_number(self) -> bool {
        !matches!(self, Self::Text(_))
    }

    /// Whether the number in a text is less, equal or greater. `None` unless both are numbers.
    pub(super) fn order_of_digits(self, digits: &[u8]) -> Option<Ordering> {
        let operand = Decimal::parse(digits)?;
        self.with_text(|own| Some(operand.compare(Decimal::parse(own.as_bytes())?)))
    }

    /// The nearest floating-point number. So `0.1` equals the number that is printed as 0.1.
    pub(super) fn float<F: FromStr>(self) -> Option<F> {
        if !self.is_number() {
            return None;
        }
        self.with_text(|own| own.parse().ok())
    }

    /// Its nanoseconds, if it is a duration such as `90s`.
    pub(super) fn duration(self) -> Option<i64> {
        self.with_text(|own| DURATIONS.parse(own, None))
    }

    fn with_text<T>(self, read: impl FnOnce(&str) -> Option<T>) -> Option<T> {
        match self {
            Self::Integer(integer) => read(itoa::Buffer::new().format(integer)),
            Self::Decimal(text) | Self::Text(text) => read(str::from_utf8(text).ok()?),
        }
    }
}

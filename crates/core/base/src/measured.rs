//! Figures that say how they relate to the truth, because a capture seldom has all of the traffic.

use std::fmt;

/// How a figure relates to the true value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Bound {
    /// It is the true value.
    Exact,
    /// The true value is this or more.
    AtLeast,
    /// The true value is this or less.
    AtMost,
}

impl Bound {
    /// What stands before a bound in a sentence, and what JSON and CSV say of it.
    pub fn words(self) -> Option<&'static str> {
        match self {
            Self::Exact => None,
            Self::AtLeast => Some("at least"),
            Self::AtMost => Some("at most"),
        }
    }

    /// What stands before a bound in a table.
    pub fn sign(self) -> Option<char> {
        match self {
            Self::Exact => None,
            Self::AtLeast => Some('≥'),
            Self::AtMost => Some('≤'),
        }
    }

    /// The bound of a sum or a maximum of two figures. Opposite bounds say nothing about either.
    pub fn and(self, other: Self) -> Option<Self> {
        match (self, other) {
            (Self::Exact, bound) | (bound, Self::Exact) => Some(bound),
            _ if self == other => Some(self),
            _ => None,
        }
    }
}

/// An exact figure or a bound. An unknown figure is `None`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Measured<T> {
    /// The figure. No output shows it without its bound.
    pub value: T,
    /// How it relates to the true value.
    pub bound: Bound,
}

impl<T> Measured<T> {
    /// The true value.
    pub fn exact(value: T) -> Self {
        Self { value, bound: Bound::Exact }
    }

    /// A lower bound.
    pub fn at_least(value: T) -> Self {
        Self { value, bound: Bound::AtLeast }
    }

    /// An upper bound.
    pub fn at_most(value: T) -> Self {
        Self { value, bound: Bound::AtMost }
    }

    /// Whether the figure is the true value.
    pub fn is_exact(&self) -> bool {
        self.bound == Bound::Exact
    }

    /// The least that the true value can be, if that is known. Only this may be held against a threshold.
    pub fn minimum(self) -> Option<T> {
        (self.bound != Bound::AtMost).then_some(self.value)
    }

    /// Converts the figure by a function that keeps the order of values.
    pub fn map<U>(self, convert: impl FnOnce(T) -> U) -> Measured<U> {
        Measured { value: convert(self.value), bound: self.bound }
    }
}

/// `2.5 s`, `at least 2.5 s` or `at most 2.5 s`.
impl<T: fmt::Display> fmt::Display for Measured<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.bound.words() {
            Some(words) => write!(f, "{words} {}", self.value),
            None => self.value.fmt(f),
        }
    }
}

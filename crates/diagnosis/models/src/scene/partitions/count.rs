//! Figures that know what they cover.
//!
//! A [`Count`] has its unit in its type, so records can't be added to offsets. Its period is the whole capture: what was
//! seen for a shorter time, or with gaps, is a lower bound. A [`Balance`](crate::scene::Balance) adds the partitions.

use std::fmt;
use std::marker::PhantomData;

use kafkascope_base::units::{self, amount};

use crate::model::Watched;

/// What a [`Count`] counts.
pub trait Unit: Copy {
    const NOUN: &'static str;
}

/// What applications write and read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Records {}

/// Positions in a log. Transaction markers, aborted records and the holes from compaction have offsets, too.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Offsets {}

impl Unit for Records {
    const NOUN: &'static str = "record";
}

impl Unit for Offsets {
    const NOUN: &'static str = "offset";
}

/// An exact number, or a lower bound. What is unknown is `None`, never a count of 0.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Count<U> {
    value: u64,
    is_exact: bool,
    unit: PhantomData<U>,
}

impl<U: Unit> Count<U> {
    /// It is exact if the coverage has `watched` all that it counts. `None` for a lower bound of 0, which says nothing.
    pub fn new(value: u64, watched: Option<Watched>) -> Option<Self> {
        Self::with_exactness(value, watched.is_some())
    }

    fn with_exactness(value: u64, is_exact: bool) -> Option<Self> {
        (is_exact || value > 0).then_some(Self { value, is_exact, unit: PhantomData })
    }

    /// The sum of some parts. It is a lower bound if any part is one, or is unknown.
    pub fn sum(parts: impl IntoIterator<Item = Option<Self>>) -> Option<Self> {
        let mut total = None;
        let mut is_exact = true;
        for part in parts {
            is_exact &= part.is_some_and(Self::is_exact);
            if let Some(part) = part {
                total = Some(part.value.saturating_add(total.unwrap_or(0)));
            }
        }
        Self::with_exactness(total?, is_exact)
    }

    /// The number, or the least that it can be.
    pub fn at_least(self) -> u64 {
        self.value
    }

    pub fn is_exact(self) -> bool {
        self.is_exact
    }

    /// `1,277` or `≥ 1,277`, for a column whose heading has the unit.
    pub fn figure(self) -> String {
        let number = units::text(units::grouped, self.value);
        if self.is_exact { number } else { format!("≥ {number}") }
    }
}

/// `1,277 records` or `at least 1,277 records`.
impl<U: Unit> fmt::Display for Count<U> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bound = if self.is_exact { "" } else { "at least " };
        write!(f, "{bound}{}", amount(self.value, U::NOUN))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sum_is_only_exact_if_all_its_parts_are() {
        let text = |parts: &[Option<Count<Records>>]| Count::sum(parts.iter().copied()).map(|sum| sum.to_string());
        let (exact, bound) = (|value| Count::with_exactness(value, true), |value| Count::with_exactness(value, false));
        assert_eq!(text(&[exact(1000), exact(277)]).unwrap(), "1,277 records");
        assert_eq!(text(&[exact(0), exact(0)]).unwrap(), "0 records");
        assert_eq!(text(&[exact(3), bound(2)]).unwrap(), "at least 5 records");
        assert_eq!(text(&[exact(1), None]).unwrap(), "at least 1 record");
        assert_eq!([text(&[exact(0), None]), text(&[bound(0)]), text(&[])], [None, None, None]);
    }
}

//! Positions in the log of a partition.

use std::fmt;
use std::ops::{Add, Sub};

use crate::figure::{Figure, single_figures};

/// A position in the log of a partition.
///
/// The difference of two offsets is not a number of records: transaction markers and compacted records take offsets too.
/// The arithmetic saturates, because offsets from the wire can have any value.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Offset(i64);

impl Offset {
    /// The start of a new partition.
    pub const ZERO: Self = Self(0);
    pub const MIN: Self = Self(i64::MIN);
    pub const MAX: Self = Self(i64::MAX);

    pub const fn new(offset: i64) -> Self {
        Self(offset)
    }

    pub const fn get(self) -> i64 {
        self.0
    }

    /// Kafka sends negative numbers in the place of offsets that don't exist.
    pub(crate) const fn is_valid(self) -> bool {
        self.0 >= 0
    }
}

single_figures! {
    Offset: |offset: Offset| Figure::Number(offset.0.into());
}

impl fmt::Display for Offset {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(formatter)
    }
}

impl Sub for Offset {
    type Output = i64;

    fn sub(self, earlier: Self) -> i64 {
        self.0.saturating_sub(earlier.0)
    }
}

impl Add<i64> for Offset {
    type Output = Self;

    fn add(self, distance: i64) -> Self {
        Self(self.0.saturating_add(distance))
    }
}

impl Sub<i64> for Offset {
    type Output = Self;

    fn sub(self, distance: i64) -> Self {
        Self(self.0.saturating_sub(distance))
    }
}

//! Sets of the conditions of a filter, and what is known about their results.
#![expect(clippy::inline_always, reason = "each is one instruction, and runs for each value even without optimization")]

use super::Condition;

/// Some conditions of a filter, by their positions in [`Filter::conditions`](super::Filter::conditions).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct ConditionSet(u64);

/// Which conditions were evaluated, and which of these are met.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct Conditions {
    pub evaluated: ConditionSet,
    pub met: ConditionSet,
}

impl ConditionSet {
    pub const EMPTY: Self = Self(0);
    pub const ALL: Self = Self(u64::MAX);
    /// The number of conditions that a set has room for.
    pub const CAPACITY: usize = 64;

    #[inline(always)]
    pub fn one(number: u8) -> Self {
        Self(1 << number)
    }

    pub(super) fn of(conditions: &[Condition], is_selected: impl Fn(&Condition) -> bool) -> Self {
        let mut set = Self::EMPTY;
        for (number, condition) in conditions.iter().enumerate() {
            if is_selected(condition) {
                set.insert(number as u8);
            }
        }
        set
    }

    /// All conditions of a filter that has so many.
    #[inline(always)]
    pub(super) fn first(count: usize) -> Self {
        if count < Self::CAPACITY { Self((1 << count) - 1) } else { Self::ALL }
    }

    /// Restores a set from [`ConditionSet::to_tag`].
    #[inline(always)]
    pub fn from_tag(tag: u64) -> Self {
        Self(tag)
    }

    /// The set as the tag that a request passes to its response.
    #[inline(always)]
    pub fn to_tag(self) -> u64 {
        self.0
    }

    #[inline(always)]
    pub fn is_empty(self) -> bool {
        self.0 == 0
    }

    #[inline(always)]
    pub(crate) fn has_several(self) -> bool {
        self.0 & self.0.wrapping_sub(1) != 0
    }

    #[inline(always)]
    pub fn contains(self, number: u8) -> bool {
        self.0 & 1 << number != 0
    }

    #[inline(always)]
    pub fn contains_all(self, other: Self) -> bool {
        other.0 & !self.0 == 0
    }

    #[inline(always)]
    pub fn intersects(self, other: Self) -> bool {
        self.0 & other.0 != 0
    }

    #[inline(always)]
    #[must_use]
    pub fn union(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }

    #[inline(always)]
    #[must_use]
    pub fn intersection(self, other: Self) -> Self {
        Self(self.0 & other.0)
    }

    #[inline(always)]
    #[must_use]
    pub fn without(self, other: Self) -> Self {
        Self(self.0 & !other.0)
    }

    #[inline(always)]
    pub fn insert(&mut self, number: u8) {
        self.0 |= 1 << number;
    }

    #[inline(always)]
    pub fn insert_all(&mut self, other: Self) {
        self.0 |= other.0;
    }

    #[inline(always)]
    pub fn numbers(self) -> Numbers {
        Numbers(self.0)
    }

    /// The same conditions, once so many others are put before them.
    pub(super) fn after(self, count: usize) -> Self {
        Self(self.0 << count)
    }
}

/// The numbers in a [`ConditionSet`], in rising order.
#[derive(Debug)]
pub struct Numbers(u64);

impl Iterator for Numbers {
    type Item = u8;

    #[inline(always)]
    fn next(&mut self) -> Option<u8> {
        if self.0 == 0 {
            return None;
        }
        let number = self.0.trailing_zeros() as u8;
        self.0 &= self.0 - 1;
        Some(number)
    }
}

impl Conditions {
    /// The results for conditions that are met. Nothing is known about the others.
    #[inline(always)]
    pub fn all_met(met: ConditionSet) -> Self {
        Self { evaluated: met, met }
    }

    /// Keeps the results of some conditions.
    #[inline(always)]
    #[must_use]
    pub fn only(self, kept: ConditionSet) -> Self {
        Self { evaluated: self.evaluated.intersection(kept), met: self.met.intersection(kept) }
    }

    /// Forgets the results of some conditions.
    #[inline(always)]
    #[must_use]
    pub fn without(self, open: ConditionSet) -> Self {
        Self { evaluated: self.evaluated.without(open), met: self.met.without(open) }
    }
}

impl std::ops::BitOr for Conditions {
    type Output = Self;

    /// Combines the results for a request and its response: one of them has to meet a condition.
    #[inline(always)]
    fn bitor(self, other: Self) -> Self {
        Self { evaluated: self.evaluated.union(other.evaluated), met: self.met.union(other.met) }
    }
}

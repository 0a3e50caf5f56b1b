//! Sets of offsets, as ranges.

use std::mem;
use std::ops::Range;

use rangemap::RangeSet;

use super::offset::Offset;

/// Each transaction marker leaves a hole between records, so the number of ranges needs a limit.
const MAX_RANGES: usize = 1024;

/// A set of offsets. Beyond 1,024 ranges, it forgets where the lowest ones were, but still counts their offsets.
#[derive(Debug, Clone, Default)]
pub struct Ranges {
    /// The highest range, or an empty one if there is none. Most sets have no other and grow at its end, so it is kept
    /// outside of the tree.
    highest: Range<Offset>,
    lower: RangeSet<Offset>,
    /// The number of offsets, including the forgotten ones.
    len: u64,
    /// From the first forgotten offset to the last one.
    forgotten: Range<Offset>,
    is_approximate: bool,
}

/// The number of offsets in a range; 0 if it ends before it starts.
pub(crate) fn length(range: &Range<Offset>) -> u64 {
    if range.is_empty() { 0 } else { range.end.get().abs_diff(range.start.get()) }
}

/// The smallest range that contains two others.
pub(crate) fn enclosing(one: &Range<Offset>, other: &Range<Offset>) -> Range<Offset> {
    one.start.min(other.start)..one.end.max(other.end)
}

fn intersection(one: &Range<Offset>, other: &Range<Offset>) -> Range<Offset> {
    one.start.max(other.start)..one.end.min(other.end)
}

impl Ranges {
    pub fn len(&self) -> u64 {
        self.len
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The range from the first offset to the last one.
    pub fn span(&self) -> Option<Range<Offset>> {
        if self.highest.is_empty() {
            return None;
        }
        let lowest = if self.has_forgotten() { &self.forgotten } else { self.lower.first().unwrap_or(&self.highest) };
        Some(lowest.start..self.highest.end)
    }

    /// The offset after the last one.
    pub fn end(&self) -> Option<Offset> {
        (!self.highest.is_empty()).then_some(self.highest.end)
    }

    pub fn has_forgotten(&self) -> bool {
        !self.forgotten.is_empty()
    }

    /// Whether [`Ranges::len`] may be too low: offsets were added among the forgotten ones, and were taken to be in the set.
    pub(crate) fn is_approximate(&self) -> bool {
        self.is_approximate
    }

    /// The parts of a range that are in the set, as far as they are remembered.
    pub fn within(&self, range: Range<Offset>) -> impl Iterator<Item = Range<Offset>> {
        let candidates = self.lower.overlapping(range.clone()).chain([&self.highest]);
        candidates.map(move |known| intersection(known, &range)).filter(|part| !part.is_empty())
    }

    /// How many offsets of a range are in the set.
    pub fn count(&self, range: Range<Offset>) -> u64 {
        if self.lower.is_empty() || range.start >= self.highest.start {
            return length(&intersection(&self.highest, &range));
        }
        self.within(range).map(|part| length(&part)).sum()
    }

    /// How many offsets from `start` on are in the set.
    pub(crate) fn count_from(&self, start: Offset) -> u64 {
        self.count(start..Offset::MAX)
    }

    /// How many offsets of a range aren't in the set.
    pub fn missing(&self, range: Range<Offset>) -> u64 {
        length(&range) - self.count(range)
    }

    /// Returns how many of the offsets were in the set before.
    pub(crate) fn insert(&mut self, mut range: Range<Offset>) -> u64 {
        let offered = length(&range);
        if offered > 0 && self.has_forgotten() && range.start < self.forgotten.end {
            self.is_approximate = true;
            range.start = self.forgotten.end;
        }
        if range.is_empty() {
            return offered;
        }
        let added = if range.start == self.highest.end && !self.highest.is_empty() {
            self.highest.end = range.end;
            length(&range)
        } else {
            self.merge(range)
        };
        self.len = self.len.saturating_add(added);
        if self.lower.len() >= MAX_RANGES {
            self.forget_lowest();
        }
        offered - added
    }

    /// Adds another set. Returns how many offsets were in both.
    pub(crate) fn absorb(&mut self, other: &Self) -> u64 {
        if self.is_empty() && !self.has_forgotten() && !other.has_forgotten() {
            self.clone_from(other);
            return 0;
        }
        self.is_approximate |= other.is_approximate;
        let mut overlap = if other.has_forgotten() { self.absorb_forgotten(other) } else { 0 };
        for range in other.remembered() {
            overlap = overlap.saturating_add(self.insert(range.clone()));
        }
        overlap
    }

    /// Returns how many of the offsets were in the set.
    pub(crate) fn remove(&mut self, range: Range<Offset>) -> u64 {
        let removed = self.count(range.clone());
        if removed > 0 {
            self.edit_tree(|tree| tree.remove(range));
            self.len = self.len.saturating_sub(removed);
        }
        removed
    }

    fn remembered(&self) -> impl Iterator<Item = &Range<Offset>> {
        self.lower.iter().chain([&self.highest])
    }

    /// Adds a range that isn't empty. Returns the number of new offsets.
    fn merge(&mut self, range: Range<Offset>) -> u64 {
        let added = self.missing(range.clone());
        if self.highest.is_empty() {
            self.highest = range;
        } else if range.start > self.highest.end {
            self.lower.insert(mem::replace(&mut self.highest, range));
        } else if range.start >= self.highest.start || (self.lower.is_empty() && range.end >= self.highest.start) {
            self.highest = enclosing(&self.highest, &range);
        } else if added > 0 {
            self.edit_tree(|tree| tree.insert(range));
        }
        added
    }

    /// Changes a set that isn't empty while all of its ranges are in the tree.
    fn edit_tree(&mut self, edit: impl FnOnce(&mut RangeSet<Offset>)) {
        self.lower.insert(mem::take(&mut self.highest));
        edit(&mut self.lower);
        if let Some(highest) = self.lower.last().cloned() {
            self.lower.remove(highest.clone());
            self.highest = highest;
        }
    }

    /// Counts the offsets that another set has forgotten. Returns the most that can have been in both sets.
    fn absorb_forgotten(&mut self, other: &Self) -> u64 {
        let forgotten = other.len.saturating_sub(other.remembered().map(length).sum());
        let mut unknown = other.forgotten.clone();
        let mut overlap = 0;
        if let Some(span) = self.span() {
            overlap = length(&intersection(&span, &unknown)).min(forgotten).min(self.len);
            unknown.start = unknown.start.min(span.start);
        }
        self.is_approximate |= overlap > 0;
        self.len = self.len.saturating_add(forgotten - overlap);
        self.mark_forgotten(unknown);
        overlap
    }

    fn forget_lowest(&mut self) {
        if let Some(lowest) = self.lower.first().cloned() {
            self.lower.remove(lowest.clone());
            self.mark_forgotten(lowest);
        }
    }

    fn mark_forgotten(&mut self, range: Range<Offset>) {
        self.forgotten = if self.has_forgotten() { enclosing(&self.forgotten, &range) } else { range };
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn offsets(range: Range<i64>) -> Range<Offset> {
        Offset::new(range.start)..Offset::new(range.end)
    }

    #[test]
    fn behaves_like_a_set() {
        let mut random = fastrand::Rng::with_seed(7);
        for _ in 0..200 {
            let mut ranges = Ranges::default();
            let mut set = BTreeSet::new();
            for _ in 0..40 {
                let start = random.i64(-5..200);
                let range = start..start + random.i64(-2..20);
                let known = range.clone().filter(|offset| set.contains(offset)).count() as u64;
                assert_eq!(ranges.count(offsets(range.clone())), known);
                if random.u8(..12) == 0 {
                    assert_eq!(ranges.remove(offsets(range.clone())), known);
                    set.retain(|offset| !range.contains(offset));
                } else {
                    assert_eq!(ranges.insert(offsets(range.clone())), known);
                    set.extend(range);
                }
                assert_eq!(ranges.len(), set.len() as u64);
                let members = ranges.within(offsets(-10..300)).flat_map(|part| part.start.get()..part.end.get());
                assert!(members.eq(set.iter().copied()));
            }
        }
    }

    #[test]
    fn counts_dropped_ranges_and_says_when_they_matter() {
        let mut ranges = Ranges::default();
        for start in (0..30_000).step_by(3) {
            ranges.insert(offsets(start..start + 2));
        }
        let mut union = Ranges::default();
        assert_eq!(union.absorb(&ranges), 0);
        assert_eq!((union.len(), union.span(), union.is_approximate()), (20_000, Some(offsets(0..29_999)), false));
        assert_eq!((union.absorb(&ranges), union.len()), (20_000, 20_000));
        assert_eq!(ranges.remembered().count(), MAX_RANGES);
        assert_eq!(ranges.insert(offsets(3..5)), 2);
        assert!(ranges.is_approximate());
    }
}

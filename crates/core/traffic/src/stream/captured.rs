//! Which bytes of a stream the capture has had, so that a byte that comes too late is counted only once.

use std::ops::Range;

/// Beyond this, the first two ranges are joined, so that late bytes between them count as retransmitted.
const MAX_RANGES: usize = 16;

/// The captured positions of a stream. Only streams with a gap or with discarded bytes have one.
#[derive(Debug, Default)]
pub(super) struct Captured {
    /// Sorted, and apart from each other.
    ranges: Vec<Range<i64>>,
    /// The position after the latest gap. What was delivered since then may not be in `ranges` yet.
    pub(super) resumed: u64,
}

impl Captured {
    /// Adds positions, and returns how many of them are new.
    pub(super) fn insert(&mut self, range: Range<i64>) -> u64 {
        if range.is_empty() {
            return 0;
        }
        let first = self.ranges.partition_point(|known| known.end < range.start);
        let last = self.ranges.partition_point(|known| known.start <= range.end);
        let mut joined = range;
        let mut known_length = 0;
        for known in self.ranges.drain(first..last) {
            joined = joined.start.min(known.start)..joined.end.max(known.end);
            known_length += known.end.abs_diff(known.start);
        }
        let new_length = joined.end.abs_diff(joined.start) - known_length;
        self.ranges.insert(first, joined);
        if self.ranges.len() > MAX_RANGES
            && let [oldest, second, ..] = self.ranges.as_mut_slice()
        {
            second.start = oldest.start;
            self.ranges.remove(0);
        }
        new_length
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_position_is_new_once() {
        let mut captured = Captured::default();
        let new = [10..20, 30..40, 12..18, 15..35, 5..45, 45..46, 7..7].map(|range| captured.insert(range));
        assert_eq!(new, [10, 10, 0, 10, 10, 1, 0]);
    }

    #[test]
    fn only_the_oldest_gaps_are_forgotten() {
        let mut captured = Captured::default();
        for start in 0..100 {
            captured.insert(start * 10..start * 10 + 5);
        }
        assert_eq!(captured.ranges.len(), MAX_RANGES);
        assert_eq!([5..10, 985..990].map(|gap| captured.insert(gap)), [0, 5]);
    }
}

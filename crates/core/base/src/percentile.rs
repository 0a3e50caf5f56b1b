//! Percentiles by the nearest-rank method: each is one of the values, never an interpolation.

/// The position of a percentile among `count` values in ascending order. The smallest value has rank 1.
pub fn rank(count: u64, percent: u8) -> u64 {
    let rank = (u128::from(count) * u128::from(percent)).div_ceil(100);
    rank.max(1) as u64
}

/// The smallest value that this percentage of the values doesn't exceed. Reorders the values.
pub fn percentile<T: Copy + Ord>(values: &mut [T], percent: u8) -> Option<T> {
    select(values, rank(values.len() as u64, percent) - 1)
}

/// Like [`percentile`], but ranks count from the largest value. That only matters if the percentage falls between two
/// values, as the median of an even number of them does: this function then returns the larger one.
pub fn upper_percentile<T: Copy + Ord>(values: &mut [T], percent: u8) -> Option<T> {
    let count = values.len() as u64;
    select(values, count.checked_sub(rank(count, 100_u8.saturating_sub(percent)))?)
}

fn select<T: Copy + Ord>(values: &mut [T], index: u64) -> Option<T> {
    if index >= values.len() as u64 {
        return None;
    }
    Some(*values.select_nth_unstable(index as usize).1)
}

/// The value with a [`rank`] in a histogram: values in ascending order, each with how often it occurs.
pub fn value_at_rank<T>(histogram: impl IntoIterator<Item = (T, u64)>, rank: u64) -> Option<T> {
    let mut seen = 0_u64;
    for (value, count) in histogram {
        seen = seen.saturating_add(count);
        if seen >= rank {
            return Some(value);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn agrees_with_counting_in_the_sorted_values() {
        let mut random = fastrand::Rng::with_seed(1);
        for count in 0..=120 {
            let mut values: Vec<i8> = (0..count).map(|_| random.i8(-40..40)).collect();
            let mut sorted = values.clone();
            sorted.sort_unstable();
            let histogram: Vec<_> = sorted.chunk_by(i8::eq).map(|run| (run[0], run.len() as u64)).collect();
            let at_most = |limit: i8| sorted.partition_point(|value| *value <= limit);
            let below = |limit: i8| sorted.partition_point(|value| *value < limit);
            for percent in 0..=100 {
                let share = count * usize::from(percent);
                let lower = sorted.iter().copied().find(|value| at_most(*value) * 100 >= share);
                let upper = sorted.iter().copied().rfind(|value| below(*value) * 100 <= share);
                assert_eq!(percentile(&mut values, percent), lower, "{percent} % of {count}");
                assert_eq!(upper_percentile(&mut values, percent), upper, "{percent} % of {count}");
                assert_eq!(value_at_rank(histogram.iter().copied(), rank(count as u64, percent)), lower);
            }
        }
    }
}

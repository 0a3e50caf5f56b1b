//! Stable sorting with one copy of the algorithm.
//!
//! The standard library compiles about 7 kB for each call in the source. That only pays for work per message.

use std::cmp::Ordering;

/// Sorts that run once per report or schema.
pub trait SmallCodeSort<T> {
    /// Like [`slice::sort_by`].
    fn small_code_sort_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    /// Like [`slice::sort_by_cached_key`].
    fn small_code_sort_by_key<K: Ord>(&mut self, key: impl FnMut(&T) -> K);
}

impl<T> SmallCodeSort<T> for [T] {
    fn small_code_sort_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        let order = order(self.len(), &mut |one, other| {
            self.get(one).zip(self.get(other)).map_or(Ordering::Equal, |(one, other)| compare(one, other))
        });
        permute(order, &mut |one, other| self.swap(one, other));
    }

    fn small_code_sort_by_key<K: Ord>(&mut self, key: impl FnMut(&T) -> K) {
        let keys: Vec<K> = self.iter().map(key).collect();
        let order = order(keys.len(), &mut |one, other| keys.get(one).cmp(&keys.get(other)));
        permute(order, &mut |one, other| self.swap(one, other));
    }
}

/// For each position, that of the element that belongs there.
fn order(length: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<usize> {
    let mut order: Vec<usize> = (0..length).collect();
    order.sort_by(|one, other| compare(*one, *other));
    order
}

/// Follows each cycle once. A finished position refers to itself.
fn permute(mut order: Vec<usize>, swap: &mut dyn FnMut(usize, usize)) {
    for start in 0..order.len() {
        let mut position = start;
        while let Some(source) = order.get_mut(position).map(|source| std::mem::replace(source, position))
            && source != start
        {
            swap(position, source);
            position = source;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn agrees_with_the_stable_sort_of_the_standard_library() {
        let mut random = fastrand::Rng::with_seed(1);
        for length in 0..200 {
            let items: Vec<(u8, usize)> = (0..length).map(|position| (random.u8(..20), position)).collect();
            let [mut expected, mut by_key, mut compared] = [items.clone(), items.clone(), items];
            expected.sort_by_key(|item| item.0);
            by_key.small_code_sort_by_key(|item| item.0);
            compared.small_code_sort_by(|one, other| one.0.cmp(&other.0));
            assert_eq!((&by_key, &compared), (&expected, &expected));
        }
    }
}

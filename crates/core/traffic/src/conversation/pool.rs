//! A pool of allocations that aren't in use.

use std::collections::VecDeque;

/// Empty lists that connections reuse. This avoids allocations for each message, and memory held by idle connections or
/// after a large frame.
#[derive(Debug, Default)]
pub(super) struct Pool<T> {
    spare: Vec<T>,
}

/// Number of lists, and size of a list in bytes.
const MAX_LISTS: usize = 16;
const MAX_SIZE: usize = 1 << 20;

/// A list that can be pooled.
pub(super) trait Reusable: Default {
    /// Clears the list and returns its capacity in bytes.
    fn reset(&mut self) -> usize;
}

impl<T> Reusable for Vec<T> {
    fn reset(&mut self) -> usize {
        self.clear();
        self.capacity() * size_of::<T>()
    }
}

impl<T> Reusable for VecDeque<T> {
    fn reset(&mut self) -> usize {
        self.clear();
        self.capacity() * size_of::<T>()
    }
}

impl<T: Reusable> Pool<T> {
    pub(super) fn take(&mut self) -> T {
        self.spare.pop().unwrap_or_default()
    }

    pub(super) fn give(&mut self, mut list: T) {
        if (1..=MAX_SIZE).contains(&list.reset()) && self.spare.len() < MAX_LISTS {
            self.spare.push(list);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_few_small_lists() {
        let mut pool = Pool::default();
        for _ in 0..100 {
            pool.give(vec![1_u8; 1000]);
        }
        assert_eq!(pool.spare.len(), MAX_LISTS);
        assert!(pool.take().is_empty() && pool.spare.len() == MAX_LISTS - 1);
        pool.give(Vec::with_capacity(MAX_SIZE + 1));
        pool.give(Vec::new());
        assert_eq!(pool.spare.len(), MAX_LISTS - 1);
    }
}

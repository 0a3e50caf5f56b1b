//! Estimates of memory that are the same in every run.

/// The bytes of a collection with this many elements, if it has grown by doubling.
///
/// Actual capacities differ between runs: that of a hash map depends on its random seed once entries are removed, and that of
/// the last page on when other threads have copied it.
pub(crate) fn footprint<T>(len: usize) -> usize {
    len.next_power_of_two() * size_of::<T>()
}

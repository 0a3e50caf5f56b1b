//! Helpers for all parts of the scene.

use kafkascope_base::duration::Duration;

/// A map in the order of its first insertions, so that output doesn't depend on hashes.
pub(crate) type Ordered<K, V> = indexmap::IndexMap<K, V, foldhash::fast::RandomState>;

/// The percentage, rounded down. It is 0 if `whole` is.
pub fn percent(part: impl Into<i128>, whole: impl Into<i128>) -> u64 {
    (part.into() * 100).checked_div(whole.into()).and_then(|percent| percent.try_into().ok()).unwrap_or(0)
}

/// The [`percent`] of a time.
pub fn percent_of_time(part: Duration, whole: Duration) -> u64 {
    percent(part.nanoseconds(), whole.nanoseconds())
}

//! Counts the work of parsing, so that tests can check that it is linear without looking at a clock.

#[cfg(test)]
thread_local! {
    static WORK: std::cell::Cell<usize> = const { std::cell::Cell::new(0) };
}

/// Adds characters that were looked at. Does nothing outside of tests.
#[inline]
pub(super) fn add(count: usize) {
    #[cfg(test)]
    WORK.set(WORK.get() + count);
    let _ = count;
}

/// Returns the count of this thread and resets it.
#[cfg(test)]
pub(super) fn take() -> usize {
    WORK.take()
}

//! The memory for lines and their values.

/// Bytes that all lines may take together.
const CAPACITY: usize = 96 << 20;

/// What is left of that memory. Nothing is given back, so what fits depends only on the order of the exchanges.
#[derive(Debug)]
pub(super) struct Room {
    left: usize,
    pub(super) is_exhausted: bool,
}

impl Default for Room {
    fn default() -> Self {
        Self { left: CAPACITY, is_exhausted: false }
    }
}

impl Room {
    /// Returns whether there is room for something optional.
    pub(super) fn take(&mut self, bytes: usize) -> bool {
        self.is_exhausted |= bytes > self.left;
        if !self.is_exhausted {
            self.left -= bytes;
        }
        !self.is_exhausted
    }

    /// Counts something that is kept in any case.
    pub(super) fn charge(&mut self, bytes: usize) {
        self.left = self.left.saturating_sub(bytes);
    }
}

//! Keeps the memory for large messages from growing with the number of cores.

/// How many bytes of messages may be rendered at the same time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Budget {
    /// Larger messages are rendered by the reading thread, so that only one of them is in memory.
    pub max_parallel_size: usize,
    /// What all workers share. They have as much again for what they [inflate](crate::inflating).
    pub total: usize,
}

/// Workers that may take a batch of any size.
pub(crate) const MIN_WORKERS: usize = 2;

impl Budget {
    /// For results that are about as large as their messages, or are passed on in parts.
    pub const USUAL: Self = Self { max_parallel_size: 16 << 20, total: 16 << 20 };
    /// A tree takes ten times the size of a message with ordinary records, and more with small ones. A second large tree
    /// would mostly wait in memory until the text of the first one is written.
    pub const TREES: Self = Self { max_parallel_size: 2 << 20, total: 6 << 20 };

    /// How many workers may render batches of this size.
    pub(crate) fn workers(self, size: usize) -> usize {
        (self.total / size.max(1)).max(MIN_WORKERS)
    }
}

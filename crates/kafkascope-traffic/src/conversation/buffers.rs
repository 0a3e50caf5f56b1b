//! Buffers for frames that span packets. Sinks can keep large ones instead of copying the frame.

use std::collections::VecDeque;
use std::ops::{Deref, Range};
use std::sync::Arc;

use super::pool::Pool;

/// Smaller frames are cheaper to copy than to share.
pub(super) const MIN_SHARED: usize = 64 << 10;
/// Limits for large buffers that no connection uses.
const MAX_SPARE: usize = 32;
const MAX_SPARE_SIZE: usize = 32 << 20;

/// Bytes of a stream. The buffer is used again when all clones are dropped.
#[derive(Debug, Clone)]
pub struct SharedBuffer(Arc<Vec<u8>>);

impl SharedBuffer {
    pub(super) fn new(bytes: Vec<u8>) -> Self {
        Self(Arc::new(bytes))
    }

    /// Where a frame is in the buffer. `None` if it is elsewhere, or too small to be worth keeping the buffer for.
    #[inline]
    pub fn range_of(&self, frame: &[u8]) -> Option<Range<usize>> {
        let start = self.0.element_offset(frame.first().filter(|_| frame.len() >= MIN_SHARED)?)?;
        Some(start..start + frame.len())
    }

    /// Size in memory.
    pub fn memory(&self) -> usize {
        self.0.capacity()
    }
}

impl Deref for SharedBuffer {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.0
    }
}

/// Buffers that no connection uses. The pages of a new large one would take longer to map than to fill.
#[derive(Debug, Default)]
pub(super) struct Buffers {
    pub(super) small: Pool<Vec<u8>>,
    /// The latest comes last. Sinks may still use them.
    large: VecDeque<SharedBuffer>,
}

impl Buffers {
    /// An empty buffer for a frame of this size, although maybe with less capacity.
    pub(super) fn take(&mut self, size: usize) -> Vec<u8> {
        if size < MIN_SHARED {
            return self.small.take();
        }
        // Much larger buffers are left for larger frames.
        let is_usable = |buffer: &SharedBuffer| Arc::strong_count(&buffer.0) == 1 && buffer.memory() / 4 <= size;
        let usable = self.large.iter().enumerate().filter(|(_, buffer)| is_usable(buffer));
        let best = usable.max_by_key(|(_, buffer)| buffer.memory().min(size)).map(|(position, _)| position);
        let mut buffer = best.and_then(|best| Arc::into_inner(self.large.remove(best)?.0)).unwrap_or_default();
        buffer.clear();
        buffer
    }

    pub(super) fn give(&mut self, buffer: SharedBuffer) {
        self.large.push_back(buffer);
        let mut size: usize = self.large.iter().map(SharedBuffer::memory).sum();
        while (size > MAX_SPARE_SIZE || self.large.len() > MAX_SPARE)
            && let Some(oldest) = self.large.pop_front()
        {
            size -= oldest.memory();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_buffer_is_only_reused_when_sinks_are_done_with_it() {
        let (mut buffers, kept) = (Buffers::default(), SharedBuffer::new(vec![7; 1 << 20]));
        buffers.give(kept.clone());
        assert_eq!(buffers.take(1 << 20).capacity(), 0);
        assert_eq!(kept.range_of(&kept[5..5 + MIN_SHARED]), Some(5..5 + MIN_SHARED));
        assert_eq!((kept.range_of(&kept[..100]), kept.range_of(&vec![7; MIN_SHARED])), (None, None));
        drop(kept);
        assert_eq!(buffers.take(MIN_SHARED).capacity(), 0);
        let reused = buffers.take(1 << 20);
        assert_eq!((reused.len(), reused.capacity()), (0, 1 << 20));
    }

    #[test]
    fn spare_memory_is_limited() {
        let mut buffers = Buffers::default();
        for size in [MIN_SHARED; 100].into_iter().chain([10 << 20; 10]) {
            buffers.give(SharedBuffer::new(Vec::with_capacity(size)));
            assert!(buffers.large.len() <= MAX_SPARE);
        }
        assert_eq!(buffers.large.len(), 3);
    }
}

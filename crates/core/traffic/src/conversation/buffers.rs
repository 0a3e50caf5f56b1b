//! Buffers for frames that span packets. Sinks can keep all but small ones instead of copying the frame.

use std::collections::VecDeque;
use std::ops::{Deref, Range};
use std::sync::Arc;

use super::pool::Pool;

/// Smaller frames are cheaper to copy than to share.
pub(super) const MIN_SHARED: usize = 4 << 10;
/// Smaller buffers are allocated at once, in one of a few sizes. Larger ones grow as their bytes arrive.
const MIN_LARGE: usize = 64 << 10;
const CLASSES: usize = (MIN_LARGE / MIN_SHARED).ilog2() as usize + 1;
/// Memory for the spare buffers of one of these sizes.
const MAX_CLASS_SIZE: usize = 2 << 20;
/// Limit for what is allocated at once between two checks of the memory. A few bytes can announce a large frame.
const MAX_RESERVED: usize = 16 << 20;
/// The number of large buffers that are kept while no connection uses them.
const MAX_SPARE: usize = 32;
/// A large spare buffer is freed once this many bytes of buffers were given back, counting its own. So the spare ones take no
/// more than that, and what a burst has needed doesn't stay for the rest of the capture.
const MAX_SPARE_AGE: u64 = 32 << 20;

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

    fn is_unused(&self) -> bool {
        Arc::strong_count(&self.0) == 1
    }

    fn into_empty(self) -> Option<Vec<u8>> {
        let mut bytes = Arc::into_inner(self.0)?;
        bytes.clear();
        Some(bytes)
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
    /// Spare buffers, the latest last. Sinks may still be using these and the large ones.
    medium: [VecDeque<SharedBuffer>; CLASSES],
    large: VecDeque<LargeSpare>,
    /// The total size of the buffers that were given back so far.
    given: u64,
    /// See [`MAX_RESERVED`].
    pub(super) reserved: usize,
}

#[derive(Debug)]
struct LargeSpare {
    buffer: SharedBuffer,
    /// [`Buffers::given`] before it was given back.
    since: u64,
}

impl Buffers {
    /// An empty buffer for a frame of this size, although maybe with less capacity.
    pub(super) fn take(&mut self, size: usize) -> Vec<u8> {
        if size < MIN_SHARED {
            return self.small.take();
        }
        if size < MIN_LARGE {
            let capacity = size.next_power_of_two();
            let spare = self.class(capacity).and_then(|class| {
                // Without a sink that keeps them, the latest one is still in the cache.
                let latest = class.pop_back_if(|buffer| buffer.is_unused());
                latest.or_else(|| class.pop_front_if(|buffer| buffer.is_unused()))?.into_empty()
            });
            return spare.unwrap_or_else(|| {
                self.reserved = self.reserved.saturating_add(capacity);
                Vec::with_capacity(if self.reserved <= MAX_RESERVED { capacity } else { 0 })
            });
        }
        // Much larger buffers are left for larger frames.
        let is_usable = |buffer: &SharedBuffer| buffer.is_unused() && buffer.memory() / 4 <= size;
        let usable = self.large.iter().map(|spare| &spare.buffer).enumerate().filter(|(_, buffer)| is_usable(buffer));
        let best = usable.max_by_key(|(_, buffer)| buffer.memory().min(size)).map(|(position, _)| position);
        best.and_then(|best| self.large.remove(best)?.buffer.into_empty()).unwrap_or_default()
    }

    /// The spare buffers with about this capacity, unless it is large.
    fn class(&mut self, capacity: usize) -> Option<&mut VecDeque<SharedBuffer>> {
        let class = (capacity / MIN_SHARED).checked_ilog2().unwrap_or(0);
        self.medium.get_mut(class as usize).filter(|_| capacity <= MIN_LARGE)
    }

    pub(super) fn give(&mut self, buffer: SharedBuffer) {
        let capacity = buffer.memory();
        if let Some(class) = self.class(capacity) {
            if class.len() * capacity >= MAX_CLASS_SIZE {
                class.pop_front();
            }
            class.push_back(buffer);
        } else {
            self.large.push_back(LargeSpare { buffer, since: self.given });
        }
        self.given += capacity as u64;
        while let Some(oldest) = self.large.front()
            && (self.given - oldest.since > MAX_SPARE_AGE || self.large.len() > MAX_SPARE)
        {
            self.large.pop_front();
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
        assert_eq!(buffers.take(MIN_LARGE).capacity(), 0);
        let reused = buffers.take(1 << 20);
        assert_eq!((reused.len(), reused.capacity()), (0, 1 << 20));
    }

    #[test]
    fn medium_buffers_are_reused_in_the_order_in_which_sinks_release_them() {
        let mut buffers = Buffers::default();
        let [first, second] = [(); 2].map(|()| SharedBuffer::new(buffers.take(5000)));
        let address = first.as_ptr();
        buffers.give(first.clone());
        buffers.give(second.clone());
        let third = buffers.take(8000);
        assert!(third.capacity() == 8192 && ![address, second.as_ptr()].contains(&third.as_ptr()));
        drop(first);
        let fourth = buffers.take(8000);
        assert_eq!(fourth.as_ptr(), address);
        (0..1000).for_each(|_| buffers.give(second.clone()));
        assert_eq!(buffers.class(8192).unwrap().len() * 8192, MAX_CLASS_SIZE);
    }

    #[test]
    fn announced_sizes_reserve_limited_memory() {
        let mut buffers = Buffers::default();
        assert_eq!((0..1000).map(|_| buffers.take(60_000).capacity()).sum::<usize>(), MAX_RESERVED);
    }

    #[test]
    fn large_buffers_are_freed_when_only_smaller_frames_follow() {
        let mut buffers = Buffers::default();
        buffers.give(SharedBuffer::new(Vec::with_capacity(1 << 20)));
        let medium = SharedBuffer::new(Vec::with_capacity(32 << 10));
        (0..31 * 32).for_each(|_| buffers.give(medium.clone()));
        assert_eq!(buffers.large.len(), 1);
        buffers.give(medium);
        assert_eq!(buffers.large.len(), 0);
    }

    #[test]
    fn spare_memory_is_limited() {
        let mut buffers = Buffers::default();
        for size in [2 * MIN_LARGE; 100].into_iter().chain([10 << 20; 10]) {
            buffers.give(SharedBuffer::new(Vec::with_capacity(size)));
            assert!(buffers.large.len() <= MAX_SPARE);
        }
        assert_eq!(buffers.large.len(), 3);
    }
}

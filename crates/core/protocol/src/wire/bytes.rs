//! Parser input: a slice with its offset in the buffer.

use std::iter::{Copied, Enumerate};
use std::slice::Iter;

use nom::{Input, Needed};

/// A slice of a buffer, with the offset of its first byte in that buffer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bytes<'a> {
    bytes: &'a [u8],
    offset: u32,
}

impl<'a> Bytes<'a> {
    /// Creates the input for a whole buffer, which must be smaller than 4 GiB.
    #[inline]
    pub fn new(bytes: &'a [u8]) -> Self {
        Self { bytes, offset: 0 }
    }

    /// Creates the input for a part of a buffer that starts at `offset`.
    #[inline]
    pub fn at(bytes: &'a [u8], offset: u32) -> Self {
        Self { bytes, offset }
    }

    /// Offset of the first byte in the buffer.
    #[inline]
    pub fn offset(self) -> u32 {
        self.offset
    }

    /// Number of remaining bytes.
    #[inline]
    pub fn len(self) -> usize {
        self.bytes.len()
    }

    /// Whether all bytes have been consumed.
    #[inline]
    pub fn is_empty(self) -> bool {
        self.bytes.is_empty()
    }

    /// The remaining bytes.
    #[inline]
    pub fn as_slice(self) -> &'a [u8] {
        self.bytes
    }

    /// Splits after `count` bytes, or at the end if there are fewer.
    #[inline]
    pub fn split(self, count: usize) -> (Self, Self) {
        let (first, rest) = self.bytes.split_at(count.min(self.bytes.len()));
        (Self { bytes: first, offset: self.offset }, Self { bytes: rest, offset: self.offset + first.len() as u32 })
    }
}

impl<'a> Input for Bytes<'a> {
    type Item = u8;
    type Iter = Copied<Iter<'a, u8>>;
    type IterIndices = Enumerate<Self::Iter>;

    #[inline]
    fn input_len(&self) -> usize {
        self.bytes.len()
    }

    #[inline]
    fn take(&self, index: usize) -> Self {
        self.split(index).0
    }

    #[inline]
    fn take_from(&self, index: usize) -> Self {
        self.split(index).1
    }

    #[inline]
    fn take_split(&self, index: usize) -> (Self, Self) {
        let (first, rest) = self.split(index);
        (rest, first)
    }

    fn position<P: Fn(u8) -> bool>(&self, predicate: P) -> Option<usize> {
        self.bytes.iter().position(|&byte| predicate(byte))
    }

    #[inline]
    fn iter_elements(&self) -> Self::Iter {
        self.bytes.iter().copied()
    }

    #[inline]
    fn iter_indices(&self) -> Self::IterIndices {
        self.iter_elements().enumerate()
    }

    #[inline]
    fn slice_index(&self, count: usize) -> Result<usize, Needed> {
        if self.bytes.len() >= count { Ok(count) } else { Err(Needed::new(count - self.bytes.len())) }
    }
}

//! Keeps an index bounded if the temporary copy of its capture is.
//!
//! The index forgets a quarter of the copy at a time, and keeps between two and three quarters. The last quarter is for
//! what is read ahead, and for messages that began earlier. Whoever derives something from all messages has to start
//! again each time, so large steps keep that work proportional to the input.

use std::collections::VecDeque;

use kafkascope_base::time::Time;

use super::packets::RecordCounts;

/// What an index no longer has. The rest looks like a capture that starts there, but numbers keep counting.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Forgotten {
    /// The messages up to this number.
    pub messages: u64,
    /// The packets up to this number.
    pub packets: u64,
    /// The time of the last of these packets.
    pub until: Option<Time>,
}

/// The end of a part of the capture that is forgotten at once.
#[derive(Debug)]
pub(super) struct Boundary {
    pub(super) forgotten: Forgotten,
    pub(super) counts: RecordCounts,
}

/// Decides when to forget what.
#[derive(Debug)]
pub(super) struct Schedule {
    /// Bytes from one boundary to the next.
    step: u64,
    /// The offset of the next one.
    next: u64,
    /// Oldest first.
    boundaries: VecDeque<Boundary>,
}

/// The number of complete parts that are kept.
const KEPT_PARTS: usize = 2;

impl Schedule {
    /// For a copy that has room for this many bytes.
    pub(super) fn new(capacity: u64) -> Self {
        let step = capacity / 4;
        Self { step, next: step, boundaries: VecDeque::new() }
    }

    /// Whether a part is complete when this many bytes were read.
    pub(super) fn is_due(&self, offset: u64) -> bool {
        offset >= self.next
    }

    /// Ends a part. Returns the end of the one that has to be forgotten for it.
    pub(super) fn add(&mut self, boundary: Boundary) -> Option<Boundary> {
        self.next += self.step;
        self.boundaries.push_back(boundary);
        if self.boundaries.len() > KEPT_PARTS { self.boundaries.pop_front() } else { None }
    }
}

//! Holds back the first lines for a terminal until the widths of their columns are known.

use std::time::{Duration, Instant};

/// Lines that are held back at most, and for how long.
const MAX_HELD: usize = 1000;
const PATIENCE: Duration = Duration::from_millis(300);

/// Items that wait to be written.
#[derive(Debug)]
pub(crate) struct Lookahead<T> {
    held: Vec<T>,
    /// `None` once items no longer wait.
    since: Option<Instant>,
}

impl<T> Lookahead<T> {
    /// Live results are read while they are written, so they never wait.
    pub(crate) fn new(is_live: bool) -> Self {
        Self { held: Vec::new(), since: (!is_live).then(Instant::now) }
    }

    pub(crate) fn push(&mut self, item: T) {
        self.held.push(item);
    }

    /// Takes the items, unless they should wait for more.
    pub(crate) fn take_due(&mut self) -> Vec<T> {
        let waits = self.since.is_some_and(|since| self.held.len() < MAX_HELD && since.elapsed() < PATIENCE);
        if waits || self.held.is_empty() { Vec::new() } else { self.take_all() }
    }

    pub(crate) fn take_all(&mut self) -> Vec<T> {
        self.since = None;
        std::mem::take(&mut self.held)
    }
}

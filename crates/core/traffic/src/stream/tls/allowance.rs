//! Limits the work of all failed searches in a key log together.
//!
//! Work is counted as in [`search`](super::search), so the results for a file don't depend on the clock. Only failures
//! cost anything. Successes, traffic and the time of a live capture make up for them, so that a key log that fits keeps being
//! searched.

use kafkascope_base::time::Time;

/// What may be spent in a row. That is enough for up to 200 connections and a key log of 100,000.
const FULL: i64 = 6_000_000_000;
/// A connection that is found makes up for this many that aren't.
const FAILURES_PER_SUCCESS: u64 = 8;
/// What a byte of TLS adds.
const PER_BYTE: u64 = 16;
/// A live capture adds this part of its time.
const TIME_DIVISOR: i64 = 20;

/// The work that failed searches may still cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Allowance {
    /// It is negative if the last search took more than was left.
    left: i64,
}

impl Default for Allowance {
    fn default() -> Self {
        Self { left: FULL }
    }
}

impl Allowance {
    #[cfg(test)]
    pub(super) fn of(left: i64) -> Self {
        Self { left }
    }

    pub(super) fn left(self) -> u64 {
        self.left.try_into().unwrap_or(0)
    }

    /// Whether enough is left to take up skipped connections. Collecting their records takes work too.
    pub(super) fn has_recovered(self) -> bool {
        self.left >= FULL / 4
    }

    pub(super) fn spend(&mut self, work: u64) {
        self.left = self.left.saturating_sub_unsigned(work);
    }

    /// Notes that a connection was found, whose failure would have taken this much work.
    pub(super) fn reward(&mut self, work: u64) {
        self.add(work.saturating_mul(FAILURES_PER_SUCCESS));
    }

    pub(super) fn add_bytes(&mut self, bytes: u64) {
        self.add(bytes.saturating_mul(PER_BYTE));
    }

    /// Only for live captures: a file may have any times.
    pub(super) fn add_time(&mut self, from: Time, until: Time) {
        self.add((until.since(from) / TIME_DIVISOR).try_into().unwrap_or(0));
    }

    fn add(&mut self, work: u64) {
        self.left = self.left.saturating_add_unsigned(work).min(FULL);
    }
}

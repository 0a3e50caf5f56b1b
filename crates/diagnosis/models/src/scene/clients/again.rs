//! How many records a consumer has fetched more than once, and why.

/// Seeks are wasteful if they fetch each record this many more times on average, which triples the traffic.
const WASTEFUL_REPEATS: u64 = 2;
/// Records that the application probably got twice stand out from one in this many.
const NOTABLE_HELD: u64 = 100;
/// Records that two clients read at the same time stand out from one in this many.
const NOTABLE_CONCURRENT: u64 = 2;

/// Records that were fetched again, by cause. The wire doesn't show whether the application got them twice.
#[derive(Debug, Clone, Copy, Default)]
pub struct Again {
    pub seek: u64,
    pub rebalance: u64,
    pub restart: u64,
    /// Another client of the group reads the partition at the same time.
    pub concurrent: u64,
    /// The records after a rebalance or restart that were more than a prefetch, see
    /// `Reading::held`.
    pub held: u64,
    /// The records, of any cause, that it got once, and another client of the group too.
    pub of_others: u64,
}

impl Again {
    pub fn causes(&self) -> [(&'static str, u64); 4] {
        [("seek", self.seek), ("rebalance", self.rebalance), ("restart", self.restart), ("concurrent", self.concurrent)]
    }

    pub fn total(&self) -> u64 {
        self.causes().iter().map(|(_, count)| count).sum()
    }

    /// The records that the same client had fetched before.
    pub fn own(&self) -> u64 {
        self.total().saturating_sub(self.of_others)
    }

    /// Whether going back has tripled the traffic.
    pub fn is_wasteful(&self, distinct: u64) -> bool {
        self.seek > 0 && self.seek >= distinct.saturating_mul(WASTEFUL_REPEATS)
    }

    /// Whether it is more than the prefetches that every consumer drops when it pauses, seeks, rebalances or closes.
    pub fn stands_out(&self, distinct: u64) -> bool {
        let is_one_in = |records: u64, many: u64| records > 0 && records.saturating_mul(many) >= distinct;
        self.is_wasteful(distinct)
            || is_one_in(self.held, NOTABLE_HELD)
            || is_one_in(self.concurrent, NOTABLE_CONCURRENT)
    }

    #[must_use]
    pub fn plus(self, other: Self) -> Self {
        Self {
            seek: self.seek + other.seek,
            rebalance: self.rebalance + other.rebalance,
            restart: self.restart + other.restart,
            concurrent: self.concurrent + other.concurrent,
            held: self.held + other.held,
            of_others: self.of_others + other.of_others,
        }
    }
}

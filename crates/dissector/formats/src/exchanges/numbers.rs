//! Selects whole exchanges by the number of either message.

use kafkascope_pipeline::Numbers;
use kafkascope_protocol::protocol::Side;
use kafkascope_query::exchange::Exchange;
use kafkascope_traffic::conversation::Message;

#[derive(Debug, Clone)]
pub struct NumberedExchanges {
    /// Empty for all exchanges.
    ranges: Vec<Numbers>,
    /// How many of the numbers haven't been in a complete exchange yet. `None` if they have no end.
    outstanding: Option<u64>,
}

impl NumberedExchanges {
    pub fn new(mut ranges: Vec<Numbers>) -> Self {
        ranges.sort_unstable_by_key(|range| range.first());
        let outstanding = if ranges.is_empty() { None } else { count_distinct(&ranges) };
        Self { ranges, outstanding }
    }

    pub(super) fn selects_all(&self) -> bool {
        self.ranges.is_empty()
    }

    fn contains(&self, number: u64) -> bool {
        self.selects_all() || self.ranges.iter().any(|range| range.contains(number))
    }

    /// Whether a message is known to be in a selected exchange.
    pub(super) fn selects(&self, message: &Message<'_, '_>) -> bool {
        self.contains(message.index) || message.request.is_some_and(|answered| self.contains(answered.request))
    }

    /// Like [`Self::selects`], but also true for a request whose response may still get one of the numbers.
    pub(super) fn may_select(&self, message: &Message<'_, '_>) -> bool {
        let is_ahead = |range: &Numbers| range.first() > message.index;
        self.selects(message) || message.side() == Side::Request && self.ranges.last().is_some_and(is_ahead)
    }

    /// Takes note of a complete exchange, and returns whether it is selected.
    pub fn accept<T>(&mut self, exchange: &Exchange<T>) -> bool {
        let selected = exchange.halves().filter(|half| self.contains(half.link.number)).count() as u64;
        self.outstanding = self.outstanding.map(|outstanding| outstanding.saturating_sub(selected));
        selected > 0
    }

    pub fn is_done(&self) -> bool {
        self.outstanding == Some(0)
    }
}

/// Counts the numbers in sorted ranges, which may overlap.
fn count_distinct(ranges: &[Numbers]) -> Option<u64> {
    let mut count = 0;
    let mut highest = 0;
    for range in ranges {
        let last = range.last()?;
        let before_new_ones = range.first().saturating_sub(1).max(highest);
        count += last.saturating_sub(before_new_ones);
        highest = highest.max(last);
    }
    Some(count)
}

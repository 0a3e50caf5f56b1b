//! Selects exchanges: a condition is met if the request or the response meets it.

use super::pairing::{Exchange, Input, Item};
use crate::filter::{Conditions, ConnectionConditions, Field, Matcher};

/// A filter for exchanges.
pub struct ExchangeFilter<'p> {
    pub matcher: Matcher<'p>,
    unanswered: u64,
    resent: u64,
    connections: ConnectionConditions,
    has_matched: bool,
}

impl<'p> ExchangeFilter<'p> {
    pub fn new(matcher: Matcher<'p>) -> Self {
        let filter = matcher.filter();
        Self {
            unanswered: filter.conditions_on(&Field::Unanswered),
            resent: filter.conditions_on(&Field::Resent),
            connections: ConnectionConditions::new(filter),
            matcher,
            has_matched: false,
        }
    }

    /// Adds conditions that hold for the connection of a message.
    pub fn add_connection(&mut self, input: &mut Input) {
        if let Input::Message(half) = input {
            self.connections.apply(half.connection, &mut half.conditions);
        }
    }

    /// Whether an exchange matches. Packet comments never do.
    pub fn matches(&mut self, item: &Item) -> bool {
        let Item::Exchange(exchange) = item else { return false };
        let matches = self.matcher.filter().evaluate(self.conditions(exchange)) == Some(true);
        self.has_matched |= matches;
        matches
    }

    fn conditions(&self, exchange: &Exchange) -> Conditions {
        let unanswered = if exchange.is_unanswered() { self.unanswered } else { 0 };
        let resent = if exchange.resends.is_some() { self.resent } else { 0 };
        let own = Conditions { evaluated: self.unanswered | self.resent, met: unanswered | resent };
        let halves = [exchange.request.as_deref(), exchange.response()];
        halves.into_iter().flatten().fold(own, |all, half| all | half.conditions)
    }

    pub fn explain_no_match(&self) -> Option<String> {
        self.matcher.explain_no_match().filter(|_| !self.has_matched)
    }
}

//! Selects exchanges: a condition is met if the request or the response meets it.

use super::{Exchange, Link};
use crate::filter::{ConditionSet, Conditions, ConnectionConditions, Field, Filter, Getter, Source};

/// Evaluates a exchange filter whose links have the conditions of their messages.
#[derive(Debug)]
pub struct ExchangeFilter<'f> {
    filter: &'f Filter,
    /// Conditions on the exchange itself, such as `unanswered`.
    on_exchange: ConditionSet,
    /// Conditions that select one message of an exchange.
    separate: ConditionSet,
    /// Conditions such as `time > 10:00`.
    after_periods: ConditionSet,
    connections: ConnectionConditions,
}

impl<'f> ExchangeFilter<'f> {
    pub fn new(filter: &'f Filter) -> Self {
        Self {
            filter,
            on_exchange: filter.conditions_from(Source::Exchange),
            separate: filter.select(|condition| {
                matches!(condition.field, Field::Side | Field::Index | Field::Packet | Field::Wireshark(_))
            }),
            after_periods: filter.after_periods(),
            connections: ConnectionConditions::new(filter),
        }
    }

    /// Applies conditions on the time to each message alone. Otherwise, a range matches all exchanges that overlap it.
    #[must_use]
    pub fn with_separate_times(self) -> Self {
        Self { separate: self.separate.union(self.filter.conditions_on(&Field::Time)), ..self }
    }

    /// Whether the result depends on resends.
    pub fn needs_resends(&self) -> bool {
        !self.on_exchange.is_empty()
    }

    /// Adds the conditions that hold for the connection of a message. To be called for all messages, in order.
    pub fn add_connection(&mut self, link: &mut Link) {
        self.connections.apply(link.connection, &mut link.conditions);
    }

    /// Whether a request matches by itself, before its outcome is known.
    pub fn matches_already(&self, request: &Link) -> bool {
        let Link { conditions, elements, .. } = request;
        self.filter.evaluate(*conditions) == Some(true)
            || self.filter.is_complete(*conditions) && self.filter.matches(*conditions, [elements])
    }

    /// Call it once for each exchange, because it counts the omissions.
    pub fn matches<T>(&self, exchange: &Exchange<T>) -> bool {
        let conditions = self.conditions(exchange);
        for half in exchange.halves() {
            self.count_unsearched(&half.link, conditions);
        }
        self.judge(exchange, conditions, None)
    }

    /// Whether one message of an exchange matches: conditions on its type and number apply to it alone. Call it once for
    /// each message.
    pub fn matches_half<T>(&self, exchange: &Exchange<T>, half: &Link) -> bool {
        let both = self.conditions(exchange);
        // Its records also decide on the other message.
        self.count_unsearched(half, both.without(self.separate));
        let met = both.met.without(self.separate).union(half.conditions.met.intersection(self.separate));
        self.judge(exchange, Conditions { met, ..both }, Some(half))
    }

    fn count_unsearched(&self, half: &Link, conditions: Conditions) {
        if let Some(reason) = half.elements.unsearched
            && let Some(omissions) = self.filter.omissions()
            && self.filter.is_in_doubt(conditions, reason)
        {
            omissions.add_unsearched(reason);
        }
    }

    /// Decides on an exchange or on one `half`, and counts the messages that `time >= …` would add.
    fn judge<T>(&self, exchange: &Exchange<T>, conditions: Conditions, half: Option<&Link>) -> bool {
        let is_match = self.matches_with(exchange, conditions);
        let (false, Some(omissions)) = (is_match, self.filter.omissions()) else { return is_match };
        omissions.add_rejected();
        if self.after_periods.is_empty() {
            return false;
        }
        let periods_of = |link: &Link| self.filter.periods_with(self.after_periods, link.time);
        let mut periods = exchange.halves().fold(ConditionSet::EMPTY, |all, half| all.union(periods_of(&half.link)));
        if let Some(half) = half {
            periods = periods.without(self.separate).union(periods_of(half));
        }
        if !periods.is_empty() && self.matches_with(exchange, conditions | Conditions::all_met(periods)) {
            omissions.add_within_period(if half.is_some() { 1 } else { exchange.halves().count() as u64 });
        }
        false
    }

    fn matches_with<T>(&self, exchange: &Exchange<T>, conditions: Conditions) -> bool {
        self.filter.matches(conditions, exchange.links().map(|link| &link.elements))
    }

    fn conditions<T>(&self, exchange: &Exchange<T>) -> Conditions {
        let mut own = Conditions { evaluated: self.on_exchange, met: ConditionSet::EMPTY };
        for number in self.on_exchange.numbers() {
            if let Some(condition) = self.filter.conditions.get(usize::from(number))
                && let Getter::Exchange(get) = condition.field.getter()
                && condition.accepts_cell(&get(exchange.facts()))
            {
                own.met.insert(number);
            }
        }
        exchange.links().fold(own, |all, link| all | link.conditions)
    }
}

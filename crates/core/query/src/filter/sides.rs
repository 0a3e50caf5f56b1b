//! Notes for filters that may have been meant for exchanges, but select requests and responses apart.

use std::sync::atomic::Ordering;

use kafkascope_protocol::protocol::{ApiKey, Side};

use super::{Condition, ConditionSet, Conditions, Field, Filter, Source};

const EXCHANGES: &str = "`kafkascope list --exchanges`";

impl Filter {
    /// The results of the conditions on `type`, and of those on fields that a message in this direction never has.
    pub fn conditions_of_side(&self, side: Side) -> Conditions {
        let on_side = self.conditions_on(&Field::Side);
        let accepting = self.select(|condition| condition.accepts_number((side == Side::Response).into()));
        let absent = if side == Side::Request { self.only_in_responses } else { self.only_in_requests };
        Conditions { evaluated: on_side.union(absent), met: on_side.intersection(accepting) }
    }

    /// The conditions that have the same result for a request and its response.
    pub fn shared_conditions(&self) -> ConditionSet {
        use Field::{Address, Api, Broker, Client, ClientId, Connection, CorrelationId, Tls, Version};
        self.select(|Condition { field, .. }| {
            matches!(field, Address | Api | Broker | Client | ClientId | Connection | CorrelationId | Tls | Version)
                || matches!(field, Field::Replicated | Field::Forwarded)
                || field.source() == Source::Connection
        })
    }

    fn may_select(&self, side: Side) -> bool {
        self.evaluate(self.conditions_of_side(side)) != Some(false)
    }

    /// Says what differs from the result for exchanges, if users are likely to expect that one.
    pub fn note_on_sides(&self) -> Option<String> {
        let plain = self.expression.plain_conditions();
        let negated = self.expression.conditions().without(plain);
        if self.may_select(Side::Request) {
            let field = self.first_field(negated.intersection(self.only_in_responses))?;
            let alternative = if self.may_select(Side::Response) { "add `response`, or " } else { "" };
            return Some(format!(
                "a request never has {field}, so requests are selected whatever their responses have; {alternative}use \
                 {EXCHANGES}"
            ));
        }
        let field = self.first_field(plain.intersection(self.only_in_responses))?;
        if !self.may_select(Side::Response) {
            return Some(format!("a request never has {field}; {EXCHANGES} joins requests with their responses"));
        }
        // With `response`, the user has said whose they are.
        if !self.conditions_on(&Field::Side).is_empty() {
            return None;
        }
        let field = self.first_field(self.select(|condition| matches!(condition.field, Field::Size | Field::Fault)))?;
        Some(format!("{field} is that of the response here; {EXCHANGES} also tries that of its request"))
    }

    /// Says that conditions weren't tried on the requests of an API, if the filter only asks for responses.
    pub(super) fn note_on_shadowed_fields(&self, api: &str, conditions: ConditionSet) -> Option<String> {
        if self.may_select(Side::Request) {
            return None;
        }
        let field = self.first_field(conditions)?;
        Some(format!("{api} responses have their own {field}; {EXCHANGES} also tries that of their requests"))
    }

    /// Says that a filter for records has a field that produced ones lack.
    pub(super) fn note_on_produced_records(&self) -> Option<String> {
        let field = self.field_of_produce_responses(ConditionSet::ALL.without(self.conditions_on(&Field::Error)))?;
        Some(format!("only fetched records can match {field}, because produced ones are in requests"))
    }

    /// Says that a table doesn't count the records of the Produce responses that were selected.
    pub fn note_on_counted_records(&self) -> Option<String> {
        let is_missing = self.omissions()?.lacks_produce_request.load(Ordering::Relaxed);
        is_missing.then(|| {
            format!("Produced records aren't counted, because they are in requests, {}", self.why_no_requests())
        })
    }

    /// Like [`Filter::note_on_counted_records`], for a table of single records. These have the errors of their responses.
    pub fn note_on_listed_records(&self) -> Option<String> {
        if self.note_on_produced_records().is_some() { self.note_on_counted_records() } else { None }
    }

    /// Says that a table doesn't count the bytes of the requests whose responses were selected.
    pub fn note_on_counted_bytes(&self) -> Option<String> {
        let is_missing = self.omissions()?.lacks_request.load(Ordering::Relaxed);
        is_missing.then(|| {
            format!("Bytes to brokers aren't counted, because they are in requests, {}", self.why_no_requests())
        })
    }

    fn why_no_requests(&self) -> String {
        match self.first_field(self.expression.plain_conditions().intersection(self.only_in_responses)) {
            Some(field) => format!("which never have {field}"),
            None => "which the filter doesn't select".to_owned(),
        }
    }

    /// A field in some conditions that only responses have, unless the filter leaves out Produce anyway.
    fn field_of_produce_responses(&self, conditions: ConditionSet) -> Option<&Field> {
        let on_api = self.conditions_on(&Field::Api);
        let met = self.select(|condition| condition.accepts_number(ApiKey::PRODUCE.0.into())).intersection(on_api);
        if self.evaluate(Conditions { evaluated: on_api, met }) == Some(false) {
            return None;
        }
        self.first_field(conditions.intersection(self.only_in_responses))
    }

    /// The field of the first of some conditions.
    fn first_field(&self, conditions: ConditionSet) -> Option<&Field> {
        self.conditions.get(usize::from(conditions.numbers().next()?)).map(|condition| &condition.field)
    }
}

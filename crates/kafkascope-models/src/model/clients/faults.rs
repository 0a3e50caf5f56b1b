//! Invalid bytes, by who sent them.

use std::net::SocketAddr;

use kafkascope_protocol::dissect::Fault;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::codes::{MEMBER_ID_REQUIRED, REBALANCE_IN_PROGRESS};
use kafkascope_traffic::conversation::Unanswered;

use crate::bounded::SmallTable;
use crate::exchange::{Exchange, Outcome};
use crate::model::tally::{CitedField, Tally};
use crate::observation::{Field, Instance, Observation};

#[derive(Debug, Default)]
pub struct Faults {
    pub requests: SmallTable<(Instance, Option<ApiKey>), Malformed>,
    /// By broker, with the first fault.
    pub responses: SmallTable<(SocketAddr, Option<ApiKey>), Malformed>,
}

#[derive(Debug, Default)]
pub struct Malformed {
    pub messages: Tally,
    /// The first fault.
    pub fault: Option<Box<Fault>>,
    /// The most severe reaction.
    pub reaction: Reaction,
}

/// What a broker did with a malformed request.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reaction {
    #[default]
    Accepted,
    Unknown,
    Rejected,
    Closed,
}

impl Faults {
    pub(super) fn has_overflowed(&self) -> bool {
        self.requests.has_overflowed() || self.responses.has_overflowed()
    }

    pub(super) fn exchange(&mut self, exchange: &Exchange<Observation<'_>>) {
        // Without its request, the version of a response is a guess.
        if let Some((response, fault)) =
            exchange.request().filter(|it| !it.is_incomplete).and(exchange.response()).and_then(with_fault)
            && !is_passed_on(fault)
        {
            self.responses.row((response.broker, response.key)).1.add(response, fault);
        }
        let Some((request, fault)) = exchange.request().and_then(with_fault) else { return };
        let mut errors = exchange.response().into_iter().flat_map(|response| response.rows_with(Field::Error));
        let is_rejected = errors.any(|(_, error)| !matches!(error.int(), MEMBER_ID_REQUIRED | REBALANCE_IN_PROGRESS));
        let malformed = self.requests.row((request.instance(), request.key)).1;
        malformed.add(request, fault);
        malformed.reaction = malformed.reaction.max(match exchange.outcome {
            Outcome::Answered if is_rejected => Reaction::Rejected,
            Outcome::Answered => Reaction::Accepted,
            Outcome::Unanswered(Unanswered::Closed, _) => Reaction::Closed,
            _ => Reaction::Unknown,
        });
    }
}

impl Malformed {
    fn add(&mut self, message: &Observation<'_>, fault: &Fault) {
        self.messages.add_with(message, || Some(CitedField::new(fault.path.clone(), fault.span)));
        self.fault.get_or_insert_with(|| Box::new(fault.clone()));
    }
}

fn with_fault<'o, 'p>(message: &'o Observation<'p>) -> Option<(&'o Observation<'p>, &'o Fault)> {
    let fault = message.fault.as_deref().filter(|fault| !fault.kind.is_limit())?;
    (!message.is_incomplete && !message.has_corrupt_batch).then_some((message, fault))
}

/// Brokers return the records of producers and the subscriptions and assignments of members as they got them.
fn is_passed_on(fault: &Fault) -> bool {
    let parts = [".records[", ".records.", "metadata.", "assignment."];
    let path = fault.path.to_ascii_lowercase();
    parts.iter().any(|part| path.contains(part))
}

//! Invalid bytes, by who sent them.

use std::net::SocketAddr;

use kafkascope_protocol::dissect::Fault;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::codes::{MEMBER_ID_REQUIRED, REBALANCE_IN_PROGRESS};
use kafkascope_traffic::conversation::Unanswered;

use crate::bounded::SmallTable;
use crate::exchange::{Exchange, Outcome};
use crate::model::subject::Subject;
use crate::model::tally::{CitedField, Tally};
use crate::observation::{Field, Instance, Observation};

#[derive(Debug, Default)]
pub struct Faults {
    pub requests: SmallTable<(Instance, Option<ApiKey>), Malformed>,
    /// By broker, with the first fault.
    pub responses: SmallTable<(SocketAddr, Option<ApiKey>), Malformed>,
    /// By an instance or broker, with the topic.
    pub batches: SmallTable<Subject, Corrupt>,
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

/// Messages with corrupt batches, and the numbers of these batches.
#[derive(Debug, Default)]
pub struct Corrupt {
    pub messages: Tally,
    pub wrong_crcs: u64,
    /// With an unknown codec or a wrong number of records.
    pub invalid_contents: u64,
    /// With an invalid length or magic byte.
    pub invalid_headers: u64,
    /// Number of the last message, which can have several partitions.
    last: u64,
}

impl Faults {
    pub(super) fn has_overflowed(&self) -> bool {
        self.requests.has_overflowed() || self.responses.has_overflowed() || self.batches.has_overflowed()
    }

    pub(super) fn message(&mut self, message: &Observation<'_>) {
        if !message.has_corrupt_batch {
            return;
        }
        let sender =
            if message.is_request() { Subject::of(message.instance()) } else { Subject::ALL.broker(message.broker) };
        let fields = [Field::WrongCrcs, Field::InvalidContents, Field::InvalidBatch];
        for (row, fact) in fields.into_iter().flat_map(|field| message.rows_with(field)) {
            let corrupt = self.batches.row(Subject { topic: row.name(Field::Topic), ..sender }).1;
            *match fact.field {
                Field::WrongCrcs => &mut corrupt.wrong_crcs,
                Field::InvalidContents => &mut corrupt.invalid_contents,
                _ => &mut corrupt.invalid_headers,
            } += fact.int().unsigned_abs();
            if std::mem::replace(&mut corrupt.last, message.index) != message.index {
                corrupt.messages.add(message, Some(fact));
            }
        }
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

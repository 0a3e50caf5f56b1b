//! Passes each message, exchange and closed connection to all checks of the protocol.

use kafkascope_query::exchange::Exchange;
use kafkascope_traffic::conversation::{ConnectionEvent, ConnectionEventKind};

use super::answers::Answers;
use super::append::Known;
use super::appends::Appends;
use super::batches::Corrupt;
use super::commits::{AcknowledgedCommits, Expiry};
use super::encoding::{MemberData, add_malformed};
use super::sessions::Sessions;
use super::{Violations, requests};
use crate::model::{Nodes, Partitions, Subject};
use crate::observation::{Observation, Symbol, Symbols};

/// The checks of the protocol, and what they have found.
#[derive(Debug, Default)]
pub struct Conformance {
    pub violations: Violations,
    sessions: Sessions,
    appends: Appends,
    answers: Answers,
    commits: AcknowledgedCommits,
    member_data: MemberData,
}

impl Conformance {
    /// The corrupt batches of each instance or broker in each topic.
    pub fn corrupt_batches(&self) -> impl Iterator<Item = (&Subject, &Corrupt)> {
        self.appends.batches.corrupt.rows()
    }

    /// The first commit of a group that was gone after the retention that its client had asked for.
    pub fn expired_commit(&self, group: Symbol) -> Option<&Expiry> {
        self.commits.expired.get(&group)?.as_ref()
    }

    /// Whether a member left a group right after it got malformed data from another member.
    pub fn was_abandoned(&self, group: Symbol) -> bool {
        self.member_data.abandoned.get(&group).is_some()
    }

    pub(crate) fn message(&mut self, message: &Observation<'_>, known: &Known<'_>, partitions: &Partitions) {
        self.appends.message(message, known, &partitions.writes, &mut self.violations);
        self.sessions.message(message, &mut self.violations);
        if message.is_request() && !message.framing.is_placeholder {
            self.violations.request(message);
            self.member_data.request(message);
            requests::check(message, &mut self.violations);
        }
    }

    /// It tells `partitions` when offsets that looked like a truncation were a mistake of the broker.
    pub(crate) fn exchange(
        &mut self,
        exchange: &Exchange<Observation<'_>>,
        known: &Known<'_>,
        partitions: &mut Partitions,
        names: &Symbols,
    ) {
        let violations = &mut self.violations;
        self.sessions.exchange(exchange, names, violations);
        self.appends.exchange(exchange, known, &mut partitions.writes, violations);
        self.answers.exchange(exchange, names, partitions, violations);
        self.commits.exchange(exchange, names, &self.sessions.uptimes, violations);
        self.member_data.exchange(exchange);
        add_malformed(exchange, names, violations);
        violations.exchange(exchange);
    }

    pub(crate) fn connection(&mut self, event: &ConnectionEvent, nodes: &Nodes) {
        if let ConnectionEventKind::LostFraming { side, packet } = event.kind {
            return self.sessions.lose_framing(event, side, packet, &mut self.violations);
        }
        self.sessions.connection(event, nodes, &mut self.violations);
        self.violations.connection(event);
        self.member_data.connection(event);
    }

    /// What there was too much of to keep track.
    pub(crate) fn limits(&self) -> impl Iterator<Item = &'static str> {
        let limits = [
            self.appends.has_overflowed().then_some("producers of partitions"),
            self.answers.fetches.has_overflowed().then_some("consumers of partitions"),
            self.violations.all.has_overflowed().then_some("violations of the protocol"),
            self.sessions.limit(),
        ];
        limits.into_iter().flatten()
    }
}

//! A coordinator returns what it has acknowledged for a commit.

use std::net::SocketAddr;

use kafkascope_base::bounded::{Recent, SmallTable};
use kafkascope_base::duration::Duration;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::exchange::Exchange;

use super::answers::whole;
use super::figures::inconsistent_log::ForgottenCommit;
use super::uptimes::{Continuity, Uptimes};
use super::{Harm, Rule, Violations};
use crate::model::{Citation, Moment, Offset};
use crate::observation::{Field, Observation, Place, Row, Symbol, Symbols};

const FORGOTTEN: Rule = Rule { finding: "inconsistent-log", variant: "forgotten-commit", harm: Harm::Known };

/// Later, a client that wasn't captured is too likely to have deleted it, or committed the same offset. A consumer that
/// restarts may have to wait for a session timeout.
const MAX_AGE_IF_GONE: Duration = Duration::from_seconds(10);
const MAX_AGE: Duration = Duration::from_seconds(60);
/// DeleteTopics, DeleteGroups and OffsetDelete.
const DELETIONS: [ApiKey; 3] = [ApiKey(20), ApiKey(42), ApiKey(47)];

#[derive(Debug, Default)]
pub(super) struct AcknowledgedCommits {
    latest: Recent<(Symbol, Place), Commit>,
    /// The first expired commit of each group.
    pub expired: SmallTable<Symbol, Option<Expiry>>,
}

/// The first commit of a group that was gone after the retention that its client had asked for.
#[derive(Debug)]
pub struct Expiry {
    /// The RetentionTimeMs of the commit.
    pub retention: i64,
    pub topic: Symbol,
    /// The OffsetCommit request, and the OffsetFetch response without it.
    pub commit: Citation,
    pub lookup: Citation,
}

#[derive(Debug)]
struct Commit {
    broker: SocketAddr,
    request: Moment,
    response: Moment,
    /// The retention in milliseconds, if the client has chosen it.
    retention: Option<i64>,
    offset: i64,
    has_epoch: bool,
    has_metadata: bool,
}

impl AcknowledgedCommits {
    pub(super) fn exchange(
        &mut self,
        exchange: &Exchange<Observation<'_>>,
        names: &Symbols,
        uptimes: &Uptimes,
        violations: &mut Violations,
    ) {
        let Some(request) = exchange.request() else { return };
        let response = || whole(exchange, names).map(|(_, response)| response);
        match request.key {
            Some(ApiKey::OFFSET_COMMIT | ApiKey::TXN_OFFSET_COMMIT) => self.commit(request, response()),
            // Version 0 reads the offsets in ZooKeeper.
            Some(ApiKey::OFFSET_FETCH)
                if request.version > 0
                    && let Some(response) = response() =>
            {
                self.fetch(request, response, uptimes, violations);
            }
            Some(key) if DELETIONS.contains(&key) => self.latest = Recent::default(),
            _ => {}
        }
    }

    fn commit(&mut self, request: &Observation<'_>, response: Option<&Observation<'_>>) {
        let is_stored = request.key == Some(ApiKey::OFFSET_COMMIT) && request.version > 0;
        let accepted = response.filter(|response| is_stored && !response.has(Field::Error));
        for (row, offset) in request.rows_with(Field::CommittedOffset) {
            let Some(key) = row.name(Field::Group).zip(row.place()) else { continue };
            // The retention then counts from a time that may be long ago.
            let is_dated = row.int(Field::CommitTimestamp).is_some_and(|time| time != -1);
            if let Some(response) = accepted
                && offset.int() >= 0
                && !is_dated
            {
                let commit = Commit {
                    broker: response.broker,
                    request: Moment::of(request),
                    response: Moment::of(response),
                    retention: request.top().int(Field::Retention).filter(|retention| *retention != -1),
                    offset: offset.int(),
                    has_epoch: row.get(Field::CommittedEpoch).is_some(),
                    has_metadata: row.get(Field::CommittedMetadata).is_some(),
                };
                self.latest.insert(key, commit);
            } else {
                self.latest.remove(&key);
            }
        }
    }

    fn fetch(
        &mut self,
        request: &Observation<'_>,
        response: &Observation<'_>,
        uptimes: &Uptimes,
        violations: &mut Violations,
    ) {
        for (row, offset) in response.rows_with(Field::CommittedOffset) {
            let group = row.name(Field::Group).or_else(|| request.single(Field::Group));
            let Some((group, place)) = group.zip(row.place()) else { continue };
            let Some(commit) = self.latest.get(&(group, place)) else { continue };
            if row.get(Field::Error).is_some()
                || commit.broker != response.broker
                || request.index < commit.response.message
            {
                continue;
            }
            if offset.int() == -1
                && let Some(expiry) = commit.expiry(place.0, response)
            {
                self.expired.row(group).1.get_or_insert(expiry);
                continue;
            }
            let Some((field, harm)) = commit.loss(row, response, uptimes) else { continue };
            let violation = violations.add(Rule { harm, ..FORGOTTEN }, response, Some(offset));
            violation.affects(place.0).describe(ForgottenCommit {
                place,
                owner: group,
                field,
                offset: Offset::new(commit.offset),
                message: commit.response.message,
                is_unproven: harm == Harm::Unproven,
            });
            violation.contradicts(Citation::at(commit.response, ApiKey::OFFSET_COMMIT));
        }
    }
}

impl Commit {
    /// `None` unless its own retention has passed at the time of an OffsetFetch response.
    fn expiry(&self, topic: Symbol, lookup: &Observation<'_>) -> Option<Expiry> {
        let age = (lookup.time - self.request.time).milliseconds();
        let retention = self.retention.filter(|retention| *retention <= age)?;
        let commit = Citation::at(self.request, ApiKey::OFFSET_COMMIT);
        Some(Expiry { retention, topic, commit, lookup: Citation::of(lookup) })
    }

    /// The field that its row in an OffsetFetch response lacks.
    fn loss(&self, row: Row<'_, '_>, lookup: &Observation<'_>, uptimes: &Uptimes) -> Option<(&'static str, Harm)> {
        let offset = row.int(Field::CommittedOffset)?;
        let age = lookup.time - self.response.time;
        if offset == -1 && age <= MAX_AGE_IF_GONE {
            let harm = match uptimes.since(self.broker, self.response.time) {
                Continuity::Running => Harm::Known,
                Continuity::Unknown => Harm::Unproven,
                Continuity::Stopped => return None,
            };
            return Some(("CommittedOffset", harm));
        }
        if offset != self.offset || age > MAX_AGE {
            return None;
        }
        if self.has_metadata && row.get(Field::CommittedMetadata).is_none() {
            return Some(("Metadata", Harm::Known));
        }
        // Consumers only need it to notice a truncation, which many other brokers never have.
        let lacks_epoch = self.has_epoch && lookup.version >= 5 && row.get(Field::CommittedEpoch).is_none();
        lacks_epoch.then_some(("CommittedLeaderEpoch", Harm::None))
    }
}

//! A coordinator returns what it has acknowledged for a commit.

use std::net::SocketAddr;

use kafkascope_base::bounded::Recent;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;

use super::{Rule, Violations};
use crate::observation::{Field, Observation, Place, Symbol};

const FORGOTTEN: Rule = Rule { finding: "inconsistent-log", variant: "forgotten-commit", is_tolerable: false };

/// Later, a client that wasn't captured is too likely to have deleted it, or committed the same offset. A consumer that
/// restarts may have to wait for a session timeout.
const MAX_AGE_IF_GONE: i64 = 10 * Time::SECOND;
const MAX_AGE: i64 = 60 * Time::SECOND;
/// DeleteTopics, DeleteGroups and OffsetDelete.
const DELETIONS: [ApiKey; 3] = [ApiKey(20), ApiKey(42), ApiKey(47)];
const PARTS: [(Field, &str); 2] =
    [(Field::CommittedEpoch, "CommittedLeaderEpoch"), (Field::CommittedMetadata, "Metadata")];

#[derive(Debug, Default)]
pub(super) struct Commits(Recent<(Symbol, Place), Commit, { 1 << 14 }>);

#[derive(Debug)]
struct Commit {
    broker: SocketAddr,
    /// Of the response.
    message: u64,
    time: Time,
    offset: i64,
    /// Which of [`PARTS`] it had.
    parts: [bool; 2],
}

impl Commits {
    pub(super) fn exchange(
        &mut self,
        request: &Observation<'_>,
        response: &Observation<'_>,
        violations: &mut Violations,
    ) {
        match request.key {
            Some(ApiKey::OFFSET_COMMIT | ApiKey::TXN_OFFSET_COMMIT) => self.commit(request, response),
            // Version 0 reads the offsets in ZooKeeper.
            Some(ApiKey::OFFSET_FETCH) if request.version > 0 => self.fetch(request, response, violations),
            Some(key) if DELETIONS.contains(&key) => *self = Self::default(),
            _ => {}
        }
    }

    fn commit(&mut self, request: &Observation<'_>, response: &Observation<'_>) {
        let is_stored =
            request.key == Some(ApiKey::OFFSET_COMMIT) && request.version > 0 && !response.has(Field::Error);
        for (row, offset) in request.rows_with(Field::CommittedOffset) {
            let Some(key) = row.name(Field::Group).zip(row.place()) else { continue };
            if is_stored && offset.int() >= 0 {
                let (broker, message, time) = (response.broker, response.index, response.time);
                let parts = PARTS.map(|(field, _)| row.get(field).is_some());
                self.0.insert(key, Commit { broker, message, time, offset: offset.int(), parts });
            } else {
                self.0.remove(&key);
            }
        }
    }

    fn fetch(&self, request: &Observation<'_>, response: &Observation<'_>, violations: &mut Violations) {
        for (row, offset) in response.rows_with(Field::CommittedOffset).filter(|it| it.0.get(Field::Error).is_none()) {
            let key = row.name(Field::Group).or_else(|| request.single(Field::Group)).zip(row.place());
            let Some(((group, place), commit)) = key.and_then(|key| Some((key, self.0.get(&key)?))) else { continue };
            let max_age = if offset.int() == -1 { MAX_AGE_IF_GONE } else { MAX_AGE };
            let is_current = commit.message < request.index && response.time.since(commit.time) <= max_age;
            let lost = PARTS.into_iter().zip(commit.parts).find(|((field, _), was_set)| {
                *was_set && row.get(*field).is_none() && (*field != Field::CommittedEpoch || response.version >= 5)
            });
            let field = match offset.int() {
                _ if !is_current || commit.broker != response.broker => continue,
                -1 => "CommittedOffset",
                same if same == commit.offset
                    && let Some(((_, name), _)) = lost =>
                {
                    name
                }
                _ => continue,
            };
            let violation = violations.add(FORGOTTEN, response, Some(offset)).affects(place.0).with("place", place);
            violation.with("field", field.to_owned()).with("owner", group).with("offset", commit.offset);
            violation.with("message", commit.message.to_string());
        }
    }
}

//! An offset that a broker has acknowledged belongs to that record.
//!
//! Unless the log is truncated in between, the next batch must get later offsets, and a fetch must return the record unchanged.

use kafkascope_base::bounded::Table;
use kafkascope_base::duration::Duration;

use super::append::{Acknowledged, Append, Known, RECENTLY};
use super::figures::inconsistent_log::{ChangedRecord, ReusedOffsets};
use super::sent_records::SentRecords;
use super::{Harm, Rule, Violations};
use crate::model::{Offset, Writes};
use crate::observation::{BatchIdentity, Field, Observation, Place, RecordDigest};

const OVERLAP: Rule = Rule { finding: "inconsistent-log", variant: "", harm: Harm::Known };
const CHANGED: Rule = Rule { finding: "inconsistent-log", variant: "changed-record", harm: Harm::Known };
/// A new topic or broker can have the same values with other timestamps.
const RESTAMPED: Rule = Rule { harm: Harm::Unproven, ..CHANGED };

/// Too short for a partition to get another leader and come back without an error.
const AT_ONCE: Duration = Duration::from_seconds(2);
/// For how long fetched records are compared.
const MAX_AGE: Duration = Duration::from_seconds(30);
/// The names of [`RecordDigest::parts`].
const PARTS: [&str; 3] = ["key", "value", "headers"];

#[derive(Debug, Default)]
pub(super) struct Acknowledgments {
    last: Table<Place, Option<Last>>,
    records: SentRecords,
}

/// The latest acknowledged batch of a partition.
#[derive(Debug, Clone, Copy)]
struct Last {
    acknowledged: Acknowledged,
    identity: Option<BatchIdentity>,
    /// It was below the end of the one before it.
    went_back: bool,
}

impl Acknowledgments {
    pub(super) fn has_overflowed(&self) -> bool {
        self.last.has_overflowed()
    }

    /// Returns whether the broker has given out offsets again although its log wasn't truncated.
    pub(super) fn append(&mut self, append: &Append<'_, '_>, known: &Known<'_>, violations: &mut Violations) -> bool {
        let Some(slot) = self.last.entry(append.place) else { return false };
        let last = slot.take();
        let Some((now, response)) = append.acknowledged().zip(append.response) else { return false };
        let identity = append.row.carried().and_then(|carried| carried.identity);
        let overlapped = last.filter(|last| {
            // Logs are only truncated between batches.
            let limit = if now.offset > last.acknowledged.offset { RECENTLY } else { AT_ONCE };
            now.offset < last.acknowledged.end
                && needs_later_offsets(append, identity, last, known)
                && known.is_same_log(append.place, &last.acknowledged, response, limit)
        });
        *slot = Some(Last { acknowledged: now, identity, went_back: overlapped.is_some() });

        if let Some(carried) = append.row.carried() {
            self.records.add(append.place, now, append.request.digests_of(carried.examined));
        }

        let Some(Last { acknowledged: before, went_back, .. }) = overlapped else { return false };
        // Once, 0 can be the start of a topic that was created again.
        if now.offset == 0 && !went_back {
            return false;
        }
        let violation = append.blame_broker(violations, OVERLAP, response, Field::BaseOffset);
        violation.describe(ReusedOffsets {
            place: append.place,
            offset: Offset::new(now.offset),
            first: Offset::new(before.offset),
            last: Offset::new(before.end - 1),
            expected: Offset::new(before.end),
        });
        violation.contradicts(before.citation());
        true
    }

    /// Reports the first record of each partition in a Fetch response that differs from the one that was acknowledged.
    pub(super) fn fetched(
        &self,
        response: &Observation<'_>,
        known: &Known<'_>,
        writes: &Writes,
        violations: &mut Violations,
    ) {
        for (row, digests) in response.digests() {
            let Some(place @ (topic, _)) = row.place() else { continue };
            if writes.logs.get(&place).is_none_or(|log| log.truncation.is_some()) {
                continue;
            }
            for (batch, sent, fetched) in self.records.pairs(place, digests) {
                let is_unchanged = sent.parts == fetched.parts && !is_restamped(sent, fetched);
                if is_unchanged || !known.is_same_log(place, &batch.acknowledged, response, MAX_AGE) {
                    continue;
                }
                let Some(parts) = changed_parts(sent, fetched) else { continue };
                let rule = if is_restamped(sent, fetched) { RESTAMPED } else { CHANGED };
                let violation = violations.add(rule, response, row.get(Field::Records)).affects(topic);
                let message = batch.acknowledged.moment.message;
                violation.describe(ChangedRecord { place, offset: Offset::new(fetched.offset), parts, message });
                violation.contradicts(batch.acknowledged.citation());
                break;
            }
        }
    }
}

impl Last {
    /// Whether a batch has the next sequence number of the same producer.
    fn is_followed_by(&self, next: BatchIdentity) -> bool {
        let Some(own) = self.identity else { return false };
        let next_sequence = i64::from(own.first) + (self.acknowledged.end - self.acknowledged.offset);
        own.producer == next.producer && own.epoch == next.epoch && i64::from(next.first) == next_sequence
    }
}

/// Whether a batch needs offsets of its own, after those of the last one, from a broker that has run since then.
fn needs_later_offsets(
    append: &Append<'_, '_>,
    identity: Option<BatchIdentity>,
    last: &Last,
    known: &Known<'_>,
) -> bool {
    let previous = last.acknowledged;
    if append.request.connection == previous.moment.connection {
        // An idempotent batch that is sent again gets its old offsets.
        let idempotent = identity.filter(|batch| batch.producer >= 0);
        return idempotent.is_none_or(|batch| last.is_followed_by(batch));
    }
    // The responses on different connections have no order, and the same batch may be captured on two of them.
    let may_be_earlier = append.offset.is_none_or(|base| base.saturating_add(append.records) <= previous.offset);
    let is_other_batch = identity.zip(last.identity).is_some_and(|(now, before)| now != before);
    // A restart of the broker would have closed the connection.
    let first_message = known.connections.get(append.request.connection).and_then(|connection| connection.first);
    let was_connected = first_message.is_some_and(|first| first.message < previous.moment.message);
    !may_be_earlier && is_other_batch && was_connected
}

fn is_restamped(sent: &RecordDigest, fetched: &RecordDigest) -> bool {
    fetched.timestamp.is_some() && sent.timestamp != fetched.timestamp
}

/// Lists the parts of a record that have changed: `key and headers`.
fn changed_parts(sent: &RecordDigest, fetched: &RecordDigest) -> Option<String> {
    let mut changed = Vec::new();
    for (index, name) in PARTS.into_iter().enumerate() {
        if sent.parts.get(index) != fetched.parts.get(index) {
            changed.push(name);
        }
    }
    if is_restamped(sent, fetched) {
        changed.push("timestamp");
    }
    // With neither its timestamp nor its value left, it can be a record of another topic.
    let may_be_unrelated = changed.contains(&"value") && sent.timestamp != fetched.timestamp;
    if changed.is_empty() || may_be_unrelated {
        return None;
    }
    Some(changed.join(" and "))
}

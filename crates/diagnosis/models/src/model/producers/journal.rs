//! Each transaction, with its partitions and outcome. Rules only need the longest ones, so this is kept on demand.
//!
//! A transaction refers to its entry by position. That is `None` if the journal isn't kept or is full.

use std::collections::BTreeSet;

use foldhash::HashSet;
use kafkascope_base::bounded::Table;
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::ClusterKey;
use kafkascope_protocol::protocol::ApiKey;

use super::transaction::{OpenTime, ProducerEpoch, Transaction, TransactionOutcome};
use crate::observation::{Field, Instance, Observation, Place, Reference, Symbol, Symbols};

const MAX_ENTRIES: usize = 1 << 16;
/// The limit of the partitions in all entries together.
const MAX_PLACES: usize = 1 << 20;

#[derive(Debug, Default)]
pub(super) struct Journal {
    pub is_kept: bool,
    entries: Vec<JournalEntry>,
    /// With `transaction.version=2` (KIP-890), leaders add partitions, and each transaction has an epoch of its own.
    added_by_leaders: Table<(ClusterKey, ProducerEpoch), AddedPartitions>,
    place_count: usize,
}

#[derive(Debug, Clone)]
pub struct JournalEntry {
    /// The transactional id.
    pub id: Symbol,
    pub instance: Instance,
    pub producer: Option<ProducerEpoch>,
    /// The transaction's first request in the capture.
    pub first: Reference,
    /// It began with that request: the capture has its coordinator and the end of the transaction before.
    pub has_start: bool,
    /// The times of the messages that showed the end of the transaction before, and its own or else its last request.
    pub(crate) previous_end: Time,
    pub(crate) last: Time,
    /// No other transaction has its epoch, because its end has bumped that (KIP-890).
    pub(crate) has_own_epoch: bool,
    pub places: BTreeSet<Place>,
    /// Records that brokers have acknowledged.
    pub records: u64,
    /// `None` unless the capture shows that it has ended.
    pub open_time: Option<OpenTime>,
    pub outcome: Option<TransactionOutcome>,
    /// One of its messages matches the filter.
    pub is_selected: bool,
}

/// The partitions that leaders have added to one transaction.
#[derive(Debug, Default)]
struct AddedPartitions {
    first_request: Option<Reference>,
    places: BTreeSet<Place>,
}

impl JournalEntry {
    /// Whether the capture only has the request that ends the transaction.
    pub(crate) fn has_only_end(&self) -> bool {
        self.first.key == Some(ApiKey::END_TXN)
    }

    fn complete_with(&mut self, added: &AddedPartitions, names: &Symbols) {
        let Some(first) = added.first_request else { return };
        // Leaders name the topics that are only known by their ids here, so these would be listed twice.
        self.places.retain(|(topic, _)| names.generation(*topic).is_some());
        self.places.extend(&added.places);
        if first.message >= self.first.message {
            return;
        }
        let earlier_by = self.first.time - first.time;
        if let Some(open_time) = self.open_time {
            self.open_time = Some(open_time.longer_by(earlier_by));
        } else if self.has_only_end() {
            self.open_time = Some(OpenTime::exactly(earlier_by));
        }
        self.first = first;
    }
}

impl Journal {
    /// The entries, completed with what leaders have added.
    pub(super) fn entries(&self, names: &Symbols) -> impl Iterator<Item = JournalEntry> {
        self.entries.iter().cloned().map(|mut entry| {
            if let Some(producer) = entry.producer
                && let Some(added) = self.added_by_leaders.get(&(entry.first.cluster, producer))
            {
                entry.complete_with(added, names);
            }
            if entry.has_only_end() {
                entry.has_start = false;
            }
            entry
        })
    }

    pub(super) fn has_overflowed(&self) -> bool {
        self.entries.len() >= MAX_ENTRIES || self.place_count >= MAX_PLACES || self.added_by_leaders.has_overflowed()
    }

    /// Notes the partitions that a leader has added to transactions with `AddPartitionsToTxn`.
    pub(super) fn add_from_leader(&mut self, request: &Observation<'_>, response: &Observation<'_>) {
        let errors = response.rows_with(Field::Error);
        let failed_ids: HashSet<Option<Symbol>> = errors.map(|(row, _)| row.name(Field::Transaction)).collect();
        let has_failed_as_a_whole = failed_ids.contains(&None);
        if has_failed_as_a_whole {
            return;
        }
        // Looking a field up takes as long as the array of partitions is, so it is done once for each topic.
        for (row, topic) in request.rows_with(Field::Topic) {
            // Only the versions for brokers have this field.
            let is_adding = row.int(Field::ValidateOnly) == Some(i64::from(false));
            if !is_adding || failed_ids.contains(&row.name(Field::Transaction)) {
                continue;
            }
            let Some(producer) = ProducerEpoch::read(row) else { continue };
            let (_, added) = self.added_by_leaders.row((request.cluster, producer));
            added.first_request.get_or_insert(request.reference());
            let Some(topic) = topic.name() else { continue };
            for partition in row.all(Field::AddedPartition) {
                if self.place_count < MAX_PLACES && added.places.insert((topic, partition.int())) {
                    self.place_count += 1;
                }
            }
        }
    }

    /// Returns the position of the new entry.
    pub(super) fn begin(
        &mut self,
        request: &Observation<'_>,
        producer: Option<ProducerEpoch>,
        has_start: bool,
        previous_end: Time,
    ) -> Option<usize> {
        let position = self.entries.len();
        if !self.is_kept || position >= MAX_ENTRIES {
            return None;
        }
        self.entries.push(JournalEntry {
            id: request.top().name(Field::Transaction)?,
            instance: request.instance(),
            producer,
            first: request.reference(),
            has_start,
            previous_end,
            last: request.time,
            has_own_epoch: bumps_epoch(request),
            places: BTreeSet::new(),
            records: 0,
            open_time: None,
            outcome: None,
            is_selected: request.is_match,
        });
        Some(position)
    }

    /// Adds the partitions and records of a producer's request, except for those with errors.
    pub(super) fn extend(
        &mut self,
        position: Option<usize>,
        request: &Observation<'_>,
        response: Option<&Observation<'_>>,
    ) {
        let Some(entry) = position.and_then(|position| self.entries.get_mut(position)) else { return };
        entry.is_selected |= request.is_match || response.is_some_and(|response| response.is_match);
        entry.last = entry.last.max(request.time);
        let errors = response.into_iter().flat_map(|response| response.rows_with(Field::Error));
        let failed: HashSet<Place> = errors.filter_map(|(row, _)| row.place()).collect();

        let written = request.places(Field::Topic, Field::Partition);
        let added = request.places(Field::Topic, Field::AddedPartition);
        for place in written.chain(added).filter(|place| !failed.contains(place)) {
            if self.place_count < MAX_PLACES && entry.places.insert(place) {
                self.place_count += 1;
            }
        }
        if request.key == Some(ApiKey::PRODUCE) && response.is_some() {
            for (batch, _) in request.partitions().filter(|(_, place)| !failed.contains(place)) {
                entry.records += batch.carried().map_or(0, |carried| carried.all.records);
            }
        }
    }

    /// Copies the outcome of a transaction that `message` has ended.
    pub(super) fn end(&mut self, transaction: &Transaction, open_time: OpenTime, message: &Observation<'_>) {
        let Some(entry) = self.entry(transaction.entry) else { return };
        entry.is_selected |= message.is_match && message.key == Some(ApiKey::END_TXN);
        entry.outcome = transaction.outcome;
        let epoch = entry.producer.map(|producer| producer.epoch);
        entry.has_own_epoch = bumps_epoch(message) && message.top().int(Field::ProducerEpoch) == epoch;
        (_, entry.last) = transaction.period();
        if transaction.outcome.is_some() {
            entry.open_time = Some(open_time);
        }
    }

    /// Replaces the bounds of a duration by the time in the transaction's marker, if that lies between them.
    pub(super) fn date_end(&mut self, position: Option<usize>, time: Time) {
        let Some(entry) = self.entry(position) else { return };
        let duration = time - entry.first.time;
        if let Some(known) = &mut entry.open_time
            && known.most.is_some_and(|most| (known.least..most).contains(&duration))
        {
            *known = OpenTime { has_timed_out: known.has_timed_out, ..OpenTime::exactly(duration) };
        }
    }

    /// Sets the outcome of an entry, unless it is known.
    pub(super) fn confirm(&mut self, position: Option<usize>, outcome: TransactionOutcome) {
        let Some(entry) = self.entry(position) else { return };
        if matches!(entry.outcome, None | Some(TransactionOutcome::Unconfirmed)) {
            entry.outcome = Some(outcome);
        }
    }

    fn entry(&mut self, position: Option<usize>) -> Option<&mut JournalEntry> {
        self.entries.get_mut(position?)
    }
}

/// Whether a request ends a transaction in a way that gives its producer a new epoch.
fn bumps_epoch(request: &Observation<'_>) -> bool {
    request.key == Some(ApiKey::END_TXN) && request.version >= 5
}

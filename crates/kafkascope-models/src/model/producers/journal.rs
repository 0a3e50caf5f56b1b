//! Each transaction, with its partitions and outcome. Rules only need the longest ones, so this is kept on demand.

use std::collections::BTreeSet;

use foldhash::HashSet;
use kafkascope_base::bounded::Table;
use kafkascope_protocol::dissect::ClusterKey;
use kafkascope_protocol::protocol::ApiKey;

use crate::observation::{Field, Instance, Observation, Place, Reference, Symbol, Symbols};

/// A cluster, and the id and epoch of a producer in it.
type Producer = (ClusterKey, (i64, i64));

#[derive(Debug, Default)]
pub struct Journal {
    entries: Vec<JournalEntry>,
    /// With `transaction.version=2` (KIP-890), leaders add partitions, and each transaction has an epoch of its own.
    added: Table<Producer, (Option<Reference>, BTreeSet<Place>)>,
    pub(in crate::model) is_kept: bool,
    /// Number of partitions in all entries.
    places: usize,
}

#[derive(Debug, Clone)]
pub struct JournalEntry {
    pub id: Symbol,
    pub instance: Instance,
    /// The producer's id and epoch.
    pub producer: Option<(i64, i64)>,
    /// Its first request in the capture.
    pub first: Reference,
    /// The capture shows that it began there, because it has its coordinator and the end of the one before.
    pub has_start: bool,
    pub places: BTreeSet<Place>,
    /// Records that brokers have acknowledged.
    pub records: u64,
    /// In nanoseconds, once it has ended at a known time.
    pub duration: Option<i64>,
    pub outcome: Option<TransactionOutcome>,
    pub is_selected: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TransactionOutcome {
    /// Only a producer can commit.
    Committed,
    Aborted(Option<Ender>),
    /// The producer asked for its end, but got no response.
    Unconfirmed,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ender {
    Producer,
    /// A new producer with the same transactional id.
    Successor,
    Coordinator,
}

const MAX_ENTRIES: usize = 1 << 16;
const MAX_PLACES: usize = 1 << 20;

impl Journal {
    /// The entries, completed with what leaders have added.
    pub fn entries(&self, names: &Symbols) -> impl Iterator<Item = JournalEntry> {
        self.entries.iter().cloned().map(|mut entry| {
            if let Some((Some(first), places)) =
                entry.producer.and_then(|producer| self.added.get(&(entry.first.cluster, producer)))
            {
                // Leaders have the names of topics that are only known by their ids.
                entry.places.retain(|(topic, _)| names.generation(*topic).is_some());
                entry.places.extend(places);
                if first.message < entry.first.message {
                    let is_only_end = entry.first.key == Some(ApiKey::END_TXN);
                    let rest = entry.duration.or(is_only_end.then_some(0));
                    entry.duration = rest.map(|rest| rest.saturating_add(entry.first.time.since(first.time)));
                    entry.first = *first;
                }
            }
            entry.has_start &= entry.first.key != Some(ApiKey::END_TXN);
            entry
        })
    }

    /// Notes the partitions that a leader has added to transactions.
    pub(super) fn add(&mut self, request: &Observation<'_>, response: &Observation<'_>) {
        let failed: HashSet<_> =
            response.rows_with(Field::Error).map(|(row, _)| row.name(Field::Transaction)).collect();
        // Looking a field up takes as long as the array of partitions is, so it is done once for each topic.
        for (row, topic) in request.rows_with(Field::Topic).filter(|_| !failed.contains(&None)) {
            if row.int(Field::ValidateOnly) == Some(0)
                && !failed.contains(&row.name(Field::Transaction))
                && let Some(producer) = row.int(Field::ProducerId).zip(row.int(Field::ProducerEpoch))
            {
                let (first, places) = self.added.row((request.cluster, producer)).1;
                first.get_or_insert(request.reference());
                for place in row.all(Field::AddedPartition).filter_map(|number| Some((topic.name()?, number.int()))) {
                    self.places += usize::from(self.places < MAX_PLACES && places.insert(place));
                }
            }
        }
    }

    pub(super) fn has_overflowed(&self) -> bool {
        self.entries.len() >= MAX_ENTRIES || self.places >= MAX_PLACES || self.added.has_overflowed()
    }

    /// Returns the position of the new entry.
    pub(super) fn begin(
        &mut self,
        request: &Observation<'_>,
        producer: Option<(i64, i64)>,
        has_start: bool,
    ) -> Option<usize> {
        let id = request.top().name(Field::Transaction).filter(|_| self.is_kept && self.entries.len() < MAX_ENTRIES)?;
        self.entries.push(JournalEntry {
            id,
            instance: request.instance(),
            producer,
            first: request.reference(),
            has_start,
            places: BTreeSet::new(),
            records: 0,
            duration: None,
            outcome: None,
            is_selected: request.is_match,
        });
        Some(self.entries.len() - 1)
    }

    pub(super) fn extend(
        &mut self,
        entry: Option<usize>,
        request: &Observation<'_>,
        response: Option<&Observation<'_>>,
    ) {
        let Some(entry) = entry.and_then(|entry| self.entries.get_mut(entry)) else { return };
        entry.is_selected |= request.is_match || response.is_some_and(|response| response.is_match);
        let errors = response.into_iter().flat_map(|response| response.rows_with(Field::Error));
        let failed: HashSet<Place> = errors.filter_map(|(row, _)| row.place()).collect();
        for place in request
            .places(Field::Topic, Field::Partition)
            .chain(request.places(Field::Topic, Field::AddedPartition))
            .filter(|place| !failed.contains(place))
        {
            self.places += usize::from(self.places < MAX_PLACES && entry.places.insert(place));
        }
        if request.key == Some(ApiKey::PRODUCE) && response.is_some() {
            let written = request.partitions().filter(|(_, place)| !failed.contains(place));
            entry.records += written.filter_map(|(row, _)| Some(row.carried()?.all.records)).sum::<u64>();
        }
    }

    /// Sets the outcome of an entry, unless it is known.
    pub(super) fn confirm(&mut self, entry: Option<usize>, outcome: TransactionOutcome) {
        if let Some(entry) = entry.and_then(|entry| self.entries.get_mut(entry)) {
            entry.outcome = entry.outcome.filter(|known| *known != TransactionOutcome::Unconfirmed).or(Some(outcome));
        }
    }

    pub(super) fn end(
        &mut self,
        entry: Option<usize>,
        outcome: Option<TransactionOutcome>,
        duration: Option<i64>,
        message: &Observation<'_>,
    ) {
        if let Some(entry) = entry.and_then(|entry| self.entries.get_mut(entry)) {
            (entry.outcome, entry.duration) = (outcome, duration);
            entry.is_selected |= message.is_match && message.key == Some(ApiKey::END_TXN);
        }
    }
}

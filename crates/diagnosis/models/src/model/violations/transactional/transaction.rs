//! The open transactions, and what each has done with its partitions.
//!
//! A producer whose batch is refused can abort its transaction by asking for a new epoch (KIP-360). It then has to repeat
//! the whole transaction. If it resumes with the refused batch instead, it commits only a part. So the next transaction
//! keeps a hash of that batch, and compares its own first batch with it.

use std::hash::BuildHasher;
use std::net::SocketAddr;

use foldhash::HashMap;
use foldhash::quality::FixedState;
use kafkascope_base::bounded::SmallTable;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_protocol::wire::batch::RECORD_BATCH_OVERHEAD;

use crate::model::violations::append::Append;
use crate::model::{Moment, ProducerEpoch};
use crate::observation::{Field, Observation, Place, Symbol};

/// From this version on, Produce adds its partitions to the transaction (KIP-890).
const PRODUCE_ADDS_PARTITIONS: i16 = 12;
/// From this version on, EndTxn returns a new epoch, and can be repeated with the old one (KIP-890).
pub(super) const END_TXN_BUMPS_EPOCH: i16 = 5;
/// Partitions of all open transactions.
const MAX_PARTITIONS: usize = 1 << 18;
/// Bytes by which the records of a batch are recognized.
const HASHED_BYTES: usize = 1024;

/// The transaction of each transactional id, if it was captured from its start.
#[derive(Debug, Default)]
pub(super) struct OpenTransactions {
    by_id: SmallTable<Symbol, Option<Transaction>>,
    partition_count: usize,
    /// A transaction was dropped because of [`MAX_PARTITIONS`].
    has_dropped: bool,
}

impl OpenTransactions {
    pub(super) fn has_overflowed(&self) -> bool {
        self.by_id.has_overflowed() || self.has_dropped
    }

    /// Returns `false` if there are too many other ids.
    pub(super) fn make_room_for(&mut self, id: Symbol) -> bool {
        self.by_id.entry(id).is_some()
    }

    pub(super) fn get(&self, id: Symbol) -> Option<&Transaction> {
        self.by_id.get(&id)?.as_ref()
    }

    /// The transaction, which then has this partition. At the limit, it is dropped instead.
    pub(super) fn with_partition(&mut self, id: Symbol, place: Place) -> Option<&mut Transaction> {
        if self.partition_count >= MAX_PARTITIONS {
            self.has_dropped |= self.by_id.get(&id).is_some();
            self.end(id);
            return None;
        }
        let transaction = self.by_id.find(&id)?.as_mut()?;
        transaction.partitions.entry(place).or_insert_with(|| {
            self.partition_count += 1;
            Partition::default()
        });
        Some(transaction)
    }

    /// The id must not have an open transaction.
    pub(super) fn begin(&mut self, id: Symbol, transaction: Transaction) {
        if let Some(slot) = self.by_id.find(&id) {
            self.partition_count += transaction.partitions.len();
            *slot = Some(transaction);
        }
    }

    pub(super) fn end(&mut self, id: Symbol) -> Option<Transaction> {
        let ended = self.by_id.find(&id)?.take()?;
        self.partition_count -= ended.partitions.len();
        Some(ended)
    }
}

#[derive(Debug)]
pub(super) struct Transaction {
    /// The response after which it began.
    pub(super) start: Moment,
    /// The API of that response: InitProducerId or EndTxn.
    pub(super) start_api: ApiKey,
    /// The sender of that response.
    pub(super) coordinator: SocketAddr,
    pub(super) producer: Option<ProducerEpoch>,
    pub(super) aborted: Option<Aborted>,
    partitions: HashMap<Place, Partition>,
}

/// The previous transaction, which the producer has aborted by asking for a new epoch.
#[derive(Debug, Clone, Copy)]
pub(super) struct Aborted {
    pub(super) epoch: i64,
    pub(super) records: i64,
    /// A partition in which the producer went on after these records, instead of repeating them.
    pub(super) resumed_in: Option<Place>,
}

impl Transaction {
    /// The transaction that can begin after an accepted InitProducerId or EndTxn request.
    pub(super) fn after(
        api: ApiKey,
        request: &Observation<'_>,
        response: &Observation<'_>,
        previous: Option<Self>,
    ) -> Self {
        let keeps_epoch = api == ApiKey::END_TXN && request.version < END_TXN_BUMPS_EPOCH;
        let mut next = Self {
            start: Moment::of(response),
            start_api: api,
            coordinator: response.broker,
            producer: if keeps_epoch { producer(request) } else { producer(response) },
            aborted: None,
            partitions: HashMap::default(),
        };
        // If the request names the producer, it only asks for a new epoch.
        if api == ApiKey::INIT_PRODUCER_ID
            && let Some(previous) = previous
            && previous.producer == producer(request)
        {
            next.remember_aborted(previous);
        }
        next
    }

    fn remember_aborted(&mut self, aborted: Self) {
        let records = aborted.partitions.values().map(|partition| partition.records).fold(0, i64::saturating_add);
        self.aborted = aborted.producer.map(|producer| Aborted { epoch: producer.epoch, records, resumed_in: None });
        self.partitions = aborted.partitions;
        for partition in self.partitions.values_mut() {
            *partition = partition.after_abort();
        }
    }

    /// Notes that `AddPartitionsToTxn` has named a partition.
    pub(super) fn add(&mut self, place: Place) {
        if let Some(partition) = self.partitions.get_mut(&place) {
            partition.is_added = true;
        }
    }

    pub(super) fn has_added(&self, place: Place) -> bool {
        self.partitions.get(&place).is_some_and(|partition| partition.is_added)
    }

    pub(super) fn first_partition_never_added(&self) -> Option<Place> {
        let missing = self.partitions.iter().filter(|(_, partition)| partition.needs_adding && !partition.is_added);
        missing.map(|(place, _)| *place).min()
    }

    /// Notes a batch that the broker has appended.
    pub(super) fn acknowledge(&mut self, append: &Append<'_, '_>) {
        let Some(partition) = self.partitions.get_mut(&append.place) else { return };
        partition.needs_adding |= needs_adding(append.request) && append.request.broker == self.coordinator;
        if partition.records == 0 {
            partition.first_batch = hash_of_records(append);
        }
        partition.records = partition.records.saturating_add(append.records);
        partition.refused_batch = None;

        if let Some(resuming_batch) = partition.resuming_batch.take()
            && partition.first_batch == Some(resuming_batch)
            && let Some(aborted) = &mut self.aborted
        {
            aborted.resumed_in.get_or_insert(append.place);
        }
    }

    /// Notes a batch that the broker has refused.
    pub(super) fn refuse(&mut self, append: &Append<'_, '_>) {
        let Some(partition) = self.partitions.get_mut(&append.place) else { return };
        if partition.records > 0 && partition.refused_batch.is_none() {
            partition.refused_batch = hash_of_records(append);
        }
    }
}

/// What a transaction has done with one partition. Batches are known by their hashes.
#[derive(Debug, Default)]
struct Partition {
    is_added: bool,
    /// It was written in a version that needs adding, at the coordinator's address and so with the same clock.
    needs_adding: bool,
    /// The number of records that were acknowledged.
    records: i64,
    /// The first batch that was acknowledged.
    first_batch: Option<u64>,
    /// The first batch that was refused since the last acknowledged one.
    refused_batch: Option<u64>,
    /// The batch at which the aborted transaction failed. It is kept until any batch is acknowledged.
    resuming_batch: Option<u64>,
}

impl Partition {
    /// What the next transaction starts with.
    fn after_abort(&self) -> Self {
        // If the refused batch equals the first one, resuming looks like repeating.
        let refused_batch = self.refused_batch.filter(|refused| self.first_batch != Some(*refused));
        Self { resuming_batch: self.resuming_batch.or(refused_batch), ..Self::default() }
    }
}

/// Whether `AddPartitionsToTxn` has to precede a Produce request.
pub(super) fn needs_adding(produce: &Observation<'_>) -> bool {
    produce.version < PRODUCE_ADDS_PARTITIONS
}

pub(super) fn producer(message: &Observation<'_>) -> Option<ProducerEpoch> {
    let fields = message.top();
    Some(ProducerEpoch { id: fields.int(Field::ProducerId)?, epoch: fields.int(Field::ProducerEpoch)? })
}

fn hash_of_records(append: &Append<'_, '_>) -> Option<u64> {
    let records = append.bytes()?.get(RECORD_BATCH_OVERHEAD..)?;
    Some(FixedState::default().hash_one((records.len(), records.get(..HASHED_BYTES).unwrap_or(records))))
}

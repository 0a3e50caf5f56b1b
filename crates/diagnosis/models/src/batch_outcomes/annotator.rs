//! Fills in the histories of waiting batches from responses, markers and the lists of aborted transactions.
//!
//! When a transaction ends, waiting batches with another epoch keep an unknown outcome: they belong to a transaction
//! whose end wasn't captured.

use std::cmp::Reverse;

use foldhash::{HashMap, HashSet};
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::exchange::Exchange;
use kafkascope_query::history::BatchHistory;

use super::queue::{OpenBatch, Queue, Source, TransactionKey};
use crate::model::{Ending, Listener, Models, Offset, Partitions, Sign, TransactionMarker, endings};
use crate::observation::{Batch, Field, Observation, Place};

/// The value of `isolation.level=read_committed` on the wire.
const READ_COMMITTED: i64 = 1;

pub(super) struct Annotator<'q, 'p> {
    pub queue: &'q mut Queue<'p>,
}

impl<'p> Listener<'p> for Annotator<'_, 'p> {
    fn message(&mut self, message: &Observation<'p>, _: &Models) {
        if !message.is_request() {
            return;
        }
        for batch in message.partitions().flat_map(|(row, _)| row.batches()) {
            self.queue.add_batch(message.index, batch, BatchHistory::default(), Source::Produced(message.cluster));
        }
    }

    fn exchange(&mut self, exchange: &Exchange<Observation<'p>>, models: &Models) {
        for ending in endings(exchange) {
            self.end_produced(ending, exchange.number());
        }
        match (exchange.request(), exchange.response()) {
            (Some(request), _) if request.key == Some(ApiKey::PRODUCE) => {
                self.add_produce_outcome(request, exchange);
            }
            (request, Some(response)) => self.add_fetched(request, response, models),
            (_, None) => {}
        }
    }
}

impl Annotator<'_, '_> {
    /// Gives each batch of a Produce request its offset or error.
    fn add_produce_outcome(&mut self, request: &Observation<'_>, exchange: &Exchange<Observation<'_>>) {
        let Some(waiting) = self.queue.message(request.index) else { return };
        waiting.awaits_response = false;
        waiting.kept.history.resends = exchange.resends.map(|resend| resend.request);

        let Some(response) = exchange.response() else { return };
        let assigned: HashMap<Place, Offset> = Partitions::assigned_offsets(response).collect();
        let errors: HashMap<Place, i64> =
            response.rows_with(Field::Error).filter_map(|(row, error)| Some((row.place()?, error.int()))).collect();
        let mut histories = waiting.kept.history.batches.iter_mut();
        for (row, place) in request.partitions() {
            for (batch, history) in row.batches().iter().zip(&mut histories) {
                history.offset = assigned.get(&place).and_then(|base| base.get().checked_add(batch.offset));
                history.error = errors.get(&place).copied();
            }
        }
    }

    /// Ends the transaction of produced batches. `request` is the number of the message that shows the end.
    fn end_produced(&mut self, ending: Ending, request: u64) {
        let transaction = TransactionKey { producer: ending.producer, source: Source::Produced(ending.cluster) };
        let epochs_since = |batch: &OpenBatch| ending.epoch - i64::from(batch.epoch);
        let is_aborted = !ending.is_commit;
        match ending.sign {
            Sign::Request => {
                self.queue.close_all(transaction, |batch| (epochs_since(batch) == 0).then_some(is_aborted));
            }
            Sign::Marker => {
                // The next transaction can have this epoch, but isn't accepted before the markers are written.
                let is_earlier = |batch: &&OpenBatch| {
                    batch.message < request && (epochs_since(batch) > 0 || self.queue.is_answered(batch.message))
                };
                let count = self.queue.open_batches(transaction).take_while(is_earlier).count();
                let outcome = |batch: &OpenBatch| can_be_own_marker(epochs_since(batch)).then_some(is_aborted);
                self.queue.close_oldest(count, transaction, outcome);
            }
            // Neither says which transaction has ended: a commit may have been missed.
            Sign::NewEpoch | Sign::FetchedMarker => {}
        }
    }

    fn add_fetched(&mut self, request: Option<&Observation<'_>>, response: &Observation<'_>, models: &Models) {
        if let Some(group) = request.and_then(|request| request.top().name(Field::Group))
            && let Some(waiting) = self.queue.message(response.index)
        {
            waiting.kept.history.share_group = Some(models.names.bytes(group).into());
        }
        let isolation = request.and_then(|request| request.top().int(Field::IsolationLevel));
        let mut lists = aborted_transactions(response);
        for (row, place) in response.partitions() {
            // Brokers list aborted transactions only for consumers of committed records.
            let mut aborted = match lists.remove(&place) {
                Some(list) => Some(AbortedProducers::new(list)),
                None if isolation == Some(READ_COMMITTED) => Some(AbortedProducers::default()),
                None => None,
            };
            let source = Source::Fetched { connection: response.connection, place };
            for batch in row.batches() {
                let history = BatchHistory {
                    produced: models.partitions.produced(place, batch),
                    is_aborted: aborted.as_mut().map(|aborted| aborted.advance_to(batch)),
                    ..BatchHistory::default()
                };
                self.queue.add_batch(response.index, batch, history, source);
                if let Some(marker) = TransactionMarker::of(batch) {
                    self.end_fetched(marker, Offset::new(batch.offset), source);
                }
            }
        }
    }

    /// Ends the transaction of fetched batches by its marker at `offset`.
    fn end_fetched(&mut self, marker: TransactionMarker, offset: Offset, source: Source) {
        self.queue.close_all(TransactionKey { producer: marker.producer, source }, |batch| {
            let epochs_since = marker.epoch.wrapping_sub(batch.epoch);
            let is_part = batch.offset < offset && can_be_own_marker(epochs_since.into());
            is_part.then_some(!marker.is_commit)
        });
    }
}

/// A marker has the epoch of its transaction or the next one: see [`Sign::Marker`].
fn can_be_own_marker(epochs_since_batch: i64) -> bool {
    matches!(epochs_since_batch, 0 | 1)
}

/// An entry in the list of aborted transactions of a Fetch response.
struct AbortedTransaction {
    first_offset: Offset,
    producer: i64,
}

fn aborted_transactions(response: &Observation<'_>) -> HashMap<Place, Vec<AbortedTransaction>> {
    let mut lists = HashMap::<Place, Vec<_>>::default();
    for (row, first_offset) in response.rows_with(Field::AbortedFrom) {
        if let Some(place) = row.place()
            && let Some(producer) = row.int(Field::AbortedProducer)
        {
            let first_offset = Offset::new(first_offset.int());
            lists.entry(place).or_default().push(AbortedTransaction { first_offset, producer });
        }
    }
    lists
}

/// Applies such a list as a consumer does: a producer's batches are aborted from the listed offset to its next marker.
#[derive(Default)]
struct AbortedProducers {
    /// The transactions that haven't been reached yet. The next one is at the end.
    upcoming: Vec<AbortedTransaction>,
    current: HashSet<i64>,
}

impl AbortedProducers {
    fn new(mut list: Vec<AbortedTransaction>) -> Self {
        list.sort_unstable_by_key(|transaction| Reverse(transaction.first_offset));
        Self { upcoming: list, current: HashSet::default() }
    }

    /// Goes on to the next batch of the partition. Returns whether its records were aborted.
    fn advance_to(&mut self, batch: &Batch) -> bool {
        let end = Offset::new(batch.offset) + i64::from(batch.records);
        while let Some(reached) = self.upcoming.pop_if(|next| next.first_offset < end) {
            self.current.insert(reached.producer);
        }
        if let Some(marker) = TransactionMarker::of(batch) {
            self.current.remove(&marker.producer);
        }
        batch.transaction.is_some_and(|(producer, _)| self.current.contains(&producer))
    }
}

//! Producers: how they send, which of their batches fail, where their keys go, and their transactions.
//!
//! The model learns from Produce exchanges and from those with transaction coordinators. It keeps sums for each producer
//! and topic, and the state of each transactional id, in tables of limited size. What became of the records in each
//! partition is in [`Writes`](crate::model::Writes).

mod endings;
mod failures;
mod journal;
mod keys;
mod sending;
mod topic_writer;
mod transaction;
mod transactional_id;
mod transactions;

use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::exchange::Exchange;
use kafkascope_traffic::conversation::ConnectionEvent;

pub(crate) use self::endings::{Ending, Sign, TransactionMarker, endings};
use self::failures::FailedBatches;
pub use self::failures::{BatchSize, Oversized, RepeatedRequests, SequenceError, UnansweredWriter};
pub use self::journal::JournalEntry;
use self::keys::Keys;
pub use self::keys::{KeyPlacement, SplitKeys};
use self::sending::Sending;
pub use self::sending::{ACKS_ALL, AcksSetting, ProduceBurst, TextBatches};
pub use self::topic_writer::TopicWriter;
pub use self::transaction::{Ender, OpenTime, ProducerEpoch, Transaction, TransactionOutcome};
pub use self::transactional_id::TransactionalId;
pub use self::transactions::{Fenced, TransactionalProducer, Transactions};
use crate::model::{Coverage, Peers, Tally, Timeline};
use crate::observation::{Observation, Symbol};

#[derive(Debug, Default)]
pub struct Producers {
    pub transactions: Transactions,
    sending: Sending,
    failures: FailedBatches,
    keys: Keys,
}

impl Producers {
    /// The bursts of small batches from each producer to each broker: at most the latest and the longest earlier one.
    pub fn bursts_of_small_batches(&self) -> impl Iterator<Item = (&Peers, &ProduceBurst)> {
        let by_peers = self.sending.bursts.rows();
        let all = by_peers.flat_map(|(peers, bursts)| [(peers, &bursts.current), (peers, &bursts.earlier)]);
        all.filter(|(_, burst)| burst.has_small_batches())
    }

    /// The Produce requests outside of transactions, by their `acks`.
    pub fn requests_by_acks(&self) -> impl Iterator<Item = (&AcksSetting, &Tally)> {
        self.sending.by_acks.rows()
    }

    /// The uncompressed batches that mostly consist of printable characters.
    pub fn uncompressed_text(&self) -> impl Iterator<Item = (&TopicWriter, &TextBatches)> {
        self.sending.text.rows()
    }

    /// The batches that brokers refused for their size.
    pub fn oversized_batches(&self) -> impl Iterator<Item = (&TopicWriter, &Oversized)> {
        self.failures.oversized.rows()
    }

    /// The responses that refused a batch for its sequence number, although no earlier batch had just been refused.
    pub fn sequence_errors(&self) -> impl Iterator<Item = (&SequenceError, &Tally)> {
        self.failures.sequence_errors.rows()
    }

    /// The requests that repeat batches which no broker had refused.
    pub fn repeated_requests(&self) -> impl Iterator<Item = (&UnansweredWriter, &RepeatedRequests)> {
        self.failures.repeated.rows()
    }

    /// The topics in which a key went to several partitions.
    pub fn split_keys(&self) -> impl Iterator<Item = (&Symbol, &SplitKeys)> {
        self.keys.topics.rows()
    }

    /// Keeps every transaction from now on, and not only the longest one of each transactional id.
    pub(super) fn keep_journal(&mut self) {
        self.transactions.keep_journal();
    }

    pub(super) fn request(&mut self, request: &Observation<'_>, coverage: &Coverage) {
        self.transactions.request(request, coverage);
        if request.key == Some(ApiKey::PRODUCE) {
            self.sending.request(request);
            self.keys.request(request);
        }
    }

    pub(super) fn exchange(
        &mut self,
        exchange: &Exchange<Observation<'_>>,
        coverage: &Coverage,
        timeline: &mut Timeline,
    ) {
        self.failures.exchange(exchange);
        self.transactions.exchange(exchange, coverage, timeline);
    }

    /// Adds one of the [`endings()`] of an exchange, whose last message is `message`.
    pub(super) fn end_transaction(&mut self, ending: Ending, message: &Observation<'_>, timeline: &mut Timeline) {
        self.transactions.end_by_marker(ending, message, timeline);
    }

    pub(super) fn connection(&mut self, event: &ConnectionEvent) {
        self.transactions.connection(event);
    }

    /// For each limit, whether it was reached, and what it limits.
    pub(super) fn limits(&self) -> [(bool, &'static str); 5] {
        [
            (self.keys.topics.has_overflowed(), "keys and values"),
            (self.sending.has_overflowed(), "producers"),
            (self.failures.has_overflowed(), "failed batches"),
            (self.transactions.has_too_many_ids(), "transactional ids"),
            (self.transactions.has_full_journal(), "transactions"),
        ]
    }
}

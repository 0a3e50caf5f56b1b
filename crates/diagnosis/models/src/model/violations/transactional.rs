//! What a transactional producer has to tell its coordinator, and which epochs the coordinator may accept.
//!
//! This module has the rules. What they know about each transaction is in [`transaction`].

mod transaction;

use kafkascope_base::bounded::SmallTable;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_protocol::wire;
use kafkascope_protocol::wire::batch::batch_header;
use kafkascope_query::codes::INVALID_TXN_STATE;

use self::transaction::{END_TXN_BUMPS_EPOCH, OpenTransactions, Transaction, needs_adding, producer};
use super::append::{Append, Known, RECENTLY};
use super::figures::broken_transaction::{Bumped, NotAdded};
use super::figures::inconsistent_log::FencedRequest;
use super::figures::invalid_batch::FlawedBatch;
use super::{Harm, Rule, Violations};
use crate::model::{Aspect, Citation, ProducerEpoch};
use crate::observation::{Field, Observation, Symbol};

const BUMPED: Rule = Rule { finding: "broken-transaction", variant: "", harm: Harm::Known };
const NOT_ADDED: Rule = Rule { finding: "broken-transaction", variant: "not-added", harm: Harm::Known };
const NEVER_ADDED: Rule = Rule { finding: "broken-transaction", variant: "never-added", harm: Harm::Known };
const OUTSIDE: Rule = Rule { finding: "invalid-batch", variant: "not-transactional", harm: Harm::Known };
const FENCED: Rule = Rule { finding: "inconsistent-log", variant: "fenced-request", harm: Harm::Known };

/// The path, position and size of the field of a batch that marks it as transactional.
const ATTRIBUTES: (&str, u32, u32) = ("attributes", 21, 2);

#[derive(Debug, Default)]
pub(super) struct Transactional {
    open: OpenTransactions,
    /// The transactional id of each producer that has added a partition.
    ids: SmallTable<i64, Option<Symbol>>,
}

impl Transactional {
    pub(super) fn has_overflowed(&self) -> bool {
        self.open.has_overflowed() || self.ids.has_overflowed()
    }

    /// Notes the partitions that a producer adds to its transaction.
    pub(super) fn request(&mut self, request: &Observation<'_>) {
        if request.key != Some(ApiKey::ADD_PARTITIONS_TO_TXN) {
            return;
        }
        let id = transactional_id(request);
        if let Some(known_id) = producer(request).and_then(|producer| self.ids.entry(producer.id)) {
            *known_id = id;
        }
        let Some(id) = id else { return };
        for place in request.places(Field::Topic, Field::AddedPartition) {
            if let Some(transaction) = self.open.with_partition(id, place) {
                transaction.add(place);
            }
        }
    }

    /// Notes what became of the records that were produced to one partition.
    pub(super) fn append(&mut self, append: &Append<'_, '_>, known: &Known<'_>, violations: &mut Violations) {
        let Append { request, place, .. } = *append;
        let Some((producer_id, epoch)) = append.row.batches().first().and_then(|batch| batch.transaction) else {
            return self.check_is_outside(append, violations);
        };
        let sender = ProducerEpoch { id: producer_id, epoch: epoch.into() };
        let Some(id) = transactional_id(request) else { return };
        if self.open.get(id).is_none_or(|transaction| transaction.producer != Some(sender)) {
            return;
        }
        let Some(transaction) = self.open.with_partition(id, place) else { return };
        if request.index <= transaction.start.message {
            return;
        }

        let was_refused_as_not_added =
            append.error == Some(INVALID_TXN_STATE) && needs_adding(request) && !transaction.has_added(place);
        if append.offset.is_some() {
            transaction.acknowledge(append);
        } else if was_refused_as_not_added {
            // Otherwise, the capture may lack the request that added it.
            if known.coverage.between(transaction.start, request, Aspect::Requests).is_some() {
                append.blame_client(violations, NOT_ADDED, ATTRIBUTES).describe(NotAdded { id, place });
            }
        } else if append.is_failed {
            transaction.refuse(append);
        }
    }

    /// Checks a request to the coordinator, and notes where one transaction ends and the next can begin.
    pub(super) fn exchange(
        &mut self,
        request: &Observation<'_>,
        response: Option<&Observation<'_>>,
        known: &Known<'_>,
        violations: &mut Violations,
    ) {
        let Some(api) = request.key else { return };
        let ends_transaction = match api {
            ApiKey::INIT_PRODUCER_ID | ApiKey::END_TXN => true,
            ApiKey::ADD_PARTITIONS_TO_TXN | ApiKey::ADD_OFFSETS_TO_TXN => false,
            _ => return,
        };
        let Some(id) = transactional_id(request) else { return };
        if !self.open.make_room_for(id) {
            return;
        }
        let Some(response) = response.filter(|response| !response.is_incomplete && response.fault.is_none()) else {
            // The request may have ended the transaction, and the start of the next one is unknown.
            if ends_transaction {
                self.open.end(id);
            }
            return;
        };
        if response.has(Field::Error) {
            return;
        }

        if api != ApiKey::INIT_PRODUCER_ID
            && let Some(transaction) = self.open.get(id)
        {
            Accepted { id, transaction, request, response }.check(known, violations);
        }
        if ends_transaction {
            let previous = self.open.end(id);
            self.open.begin(id, Transaction::after(api, request, response, previous));
        }
    }

    /// Checks that a batch without the transactional bit isn't meant for an open transaction. If its request has a
    /// transactional id, the rules for batches have reported it already.
    fn check_is_outside(&self, append: &Append<'_, '_>, violations: &mut Violations) {
        const PROBLEM: &str = "Attributes don't mark it as transactional, but its producer has added the partition to a \
                               transaction. Consumers get its records even if that is aborted";
        if self.ids.rows().len() == 0 || append.request.has(Field::Transaction) {
            return;
        }
        let Some(header) = append.bytes().and_then(|bytes| wire::read(bytes, batch_header)) else { return };
        let sender = ProducerEpoch { id: header.producer_id, epoch: header.producer_epoch.into() };
        let Some(Some(id)) = self.ids.get(&sender.id) else { return };
        let Some(transaction) = self.open.get(*id) else { return };
        if transaction.producer == Some(sender) && transaction.has_added(append.place) {
            let figures = FlawedBatch { place: append.place, problem: PROBLEM.to_owned(), is_produced: true };
            append.blame_client(violations, OUTSIDE, ATTRIBUTES).describe(figures);
        }
    }
}

/// A request about an open transaction, which the coordinator has accepted.
struct Accepted<'a, 'o> {
    id: Symbol,
    transaction: &'a Transaction,
    request: &'a Observation<'o>,
    response: &'a Observation<'o>,
}

impl Accepted<'_, '_> {
    fn check(&self, known: &Known<'_>, violations: &mut Violations) {
        let Self { id, transaction, request, response } = *self;
        let Some(sender) = producer(request) else { return };
        let Some(current) = transaction.producer else { return };
        if sender.id != current.id || request.index < transaction.start.message {
            return;
        }
        if sender.epoch < current.epoch && self.had_to_be_fenced() {
            let violation = violations.add(FENCED, response, None);
            violation.describe(FencedRequest { id, epoch: sender.epoch, known_epoch: current.epoch });
            violation.contradicts(Citation::at(transaction.start, transaction.start_api));
        }
        let is_own_end = request.key == Some(ApiKey::END_TXN) && sender == current;
        let has_all_requests = transaction.start.connection == request.connection
            && known.coverage.between(transaction.start, request, Aspect::Requests).is_some();
        if is_own_end && has_all_requests {
            self.check_partitions_were_added(violations);
            self.check_commit_is_whole(current.epoch, violations);
        }
    }

    /// Whether the coordinator certainly had to refuse the request, given that it has an older epoch.
    fn had_to_be_fenced(&self) -> bool {
        let Self { transaction, request, response, .. } = *self;
        let may_be_retry = request.key == Some(ApiKey::END_TXN) && request.version >= END_TXN_BUMPS_EPOCH;
        let knows_epoch =
            response.broker == transaction.coordinator && response.time - transaction.start.time <= RECENTLY;
        knows_epoch && !may_be_retry
    }

    fn check_partitions_were_added(&self, violations: &mut Violations) {
        let Self { id, transaction, request, .. } = *self;
        let Some(place @ (topic, _)) = transaction.first_partition_never_added() else { return };
        let violation = violations.add(NEVER_ADDED, request, request.top().get(Field::Transaction));
        violation.affects(topic).describe(NotAdded { id, place });
    }

    /// Checks that the producer doesn't commit the rest of a transaction whose start was aborted.
    fn check_commit_is_whole(&self, epoch: i64, violations: &mut Violations) {
        let Self { id, transaction, request, .. } = *self;
        let Some(aborted) = transaction.aborted else { return };
        let Some(place @ (topic, _)) = aborted.resumed_in else { return };
        let committed = request.top().get(Field::Committed);
        if committed.is_some_and(|flag| flag.int() == 1) {
            let violation = violations.add(BUMPED, request, committed).affects(topic);
            violation.describe(Bumped { id, before: aborted.epoch, epoch, records: aborted.records, place });
            violation.contradicts(Citation::at(transaction.start, transaction.start_api));
        }
    }
}

fn transactional_id(request: &Observation<'_>) -> Option<Symbol> {
    request.top().name(Field::Transaction)
}

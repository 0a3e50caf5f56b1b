//! All transactional ids. Finds the id that a message or connection belongs to, and counts the errors that fence producers.

use kafkascope_base::bounded::{Recent, SmallTable};
use kafkascope_base::duration::Duration;
use kafkascope_protocol::dissect::ClusterKey;
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_query::codes::{INVALID_PRODUCER_EPOCH, PRODUCER_FENCED};
use kafkascope_query::exchange::Exchange;
use kafkascope_traffic::conversation::{ConnectionEvent, ConnectionEventKind};
use kafkascope_traffic::stream::ConnectionId;

use super::endings::Ending;
use super::journal::{Journal, JournalEntry};
use super::transaction::ProducerEpoch;
use super::transactional_id::{Call, Effect, TransactionalId};
use crate::model::{Coverage, Details, EventKind, Subject, Tally, Timeline};
use crate::observation::{Field, Instance, Observation, Symbol, Symbols};

#[derive(Debug, Default)]
pub struct Transactions {
    ids: SmallTable<Symbol, TransactionalId>,
    fenced: SmallTable<TransactionalProducer, Fenced>,
    journal: Journal,
    /// The transactional id of each producer id, which is all that a marker names.
    by_producer: Recent<(ClusterKey, i64), Symbol>,
    /// The transactional id that was last used on each connection.
    by_connection: Recent<u64, Symbol>,
}

/// A client and one of its transactional ids.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct TransactionalProducer {
    pub instance: Instance,
    pub id: Symbol,
}

/// Errors that fence a producer.
#[derive(Debug, Default)]
pub struct Fenced {
    pub responses: Tally,
    pub codes: Details<i64>,
    /// The producers that took over.
    pub successors: Details<Instance>,
    /// The timeouts after which the coordinator had aborted its transactions.
    pub timeouts: Details<Duration>,
}

impl Transactions {
    pub fn ids(&self) -> impl Iterator<Item = (&Symbol, &TransactionalId)> {
        self.ids.rows()
    }

    pub fn id(&self, name: Symbol) -> Option<&TransactionalId> {
        self.ids.get(&name)
    }

    /// The producers that got `PRODUCER_FENCED` or `INVALID_PRODUCER_EPOCH`.
    pub fn fenced_producers(&self) -> impl Iterator<Item = (&TransactionalProducer, &Fenced)> {
        self.fenced.rows()
    }

    /// Every transaction, if the command needs details.
    pub(crate) fn journal(&self, names: &Symbols) -> impl Iterator<Item = JournalEntry> {
        self.journal.entries(names)
    }

    pub(super) fn keep_journal(&mut self) {
        self.journal.is_kept = true;
    }

    pub(super) fn has_full_journal(&self) -> bool {
        self.journal.has_overflowed()
    }

    pub(super) fn has_too_many_ids(&self) -> bool {
        self.ids.has_overflowed()
            || self.fenced.has_overflowed()
            || self.by_producer.has_forgotten
            || self.by_connection.has_forgotten
    }

    pub(super) fn request(&mut self, request: &Observation<'_>, coverage: &Coverage) {
        let Some(name) = transactional_id(request) else { return };
        let Some(id) = self.ids.entry(name) else { return };
        // Clients may use a connection for several transactional ids. It then counts for all but the last one forever.
        if self.by_connection.insert(request.connection, name) != Some(name) {
            id.connections += 1;
        }
        id.request(request, coverage);
    }

    pub(super) fn connection(&mut self, event: &ConnectionEvent) {
        let Some(ConnectionId(connection)) = event.connection else { return };
        let Some(name) = self.by_connection.remove(&connection) else { return };
        // Producers connect again if a broker closes the connection.
        let is_closed_by_client = matches!(event.kind, ConnectionEventKind::Closed { by: Some(Side::Request), .. });
        if is_closed_by_client && let Some(id) = self.ids.find(&name) {
            id.connections = id.connections.saturating_sub(1);
        }
    }

    pub(super) fn exchange(
        &mut self,
        exchange: &Exchange<Observation<'_>>,
        coverage: &Coverage,
        timeline: &mut Timeline,
    ) {
        let Some(request) = exchange.request() else { return };
        if self.journal.is_kept
            && request.has(Field::AddedPartition)
            && let Some(response) = exchange.response()
        {
            self.journal.add_from_leader(request, response);
        }

        let Some(name) = transactional_id(request) else { return };
        let Some(id) = self.ids.find(&name) else { return };
        let call = Call::new(request, exchange.response());
        match id.call(&call, coverage, &mut self.journal) {
            Effect::Work => {
                if let Some(producer) = call.producer {
                    self.by_producer.insert((request.cluster, producer.id), name);
                }
            }
            Effect::ForcedAbort => add_abort(name, request, timeline),
            Effect::Other => {}
        }
        if let Some(response) = exchange.response() {
            self.count_fencing(name, call.producer, response);
        }
    }

    pub(super) fn end_by_marker(&mut self, ending: Ending, message: &Observation<'_>, timeline: &mut Timeline) {
        let Some(&name) = self.by_producer.get(&(ending.cluster, ending.producer)) else { return };
        let Some(id) = self.ids.find(&name) else { return };
        if id.end_by_marker(ending, message, &mut self.journal) == Effect::ForcedAbort {
            add_abort(name, message, timeline);
        }
    }

    fn count_fencing(&mut self, name: Symbol, producer: Option<ProducerEpoch>, response: &Observation<'_>) {
        let Some(error) = response.error_among(&[PRODUCER_FENCED, INVALID_PRODUCER_EPOCH]) else { return };
        let (_, fenced) = self.fenced.row(TransactionalProducer { instance: response.instance(), id: name });
        fenced.responses.add(response, Some(error));
        fenced.codes.add(error.int());
        let (Some(id), Some(producer)) = (self.ids.get(&name), producer) else { return };
        match id.exceeded_timeout(producer) {
            Some(timeout) => fenced.timeouts.add(timeout),
            None => fenced.successors.extend(id.successor(producer)),
        }
    }
}

fn add_abort(id: Symbol, message: &Observation<'_>, timeline: &mut Timeline) {
    timeline.add(Subject::ALL.transaction(id), EventKind::Abort, message.reference());
}

/// The transactional id in a producer's request.
fn transactional_id(request: &Observation<'_>) -> Option<Symbol> {
    match request.key? {
        ApiKey::PRODUCE
        | ApiKey::INIT_PRODUCER_ID
        | ApiKey::ADD_PARTITIONS_TO_TXN
        | ApiKey::ADD_OFFSETS_TO_TXN
        | ApiKey::TXN_OFFSET_COMMIT
        | ApiKey::END_TXN => request.top().name(Field::Transaction),
        _ => None,
    }
}

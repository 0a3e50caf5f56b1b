//! The longest transaction of each transactional id, among those whose length the capture proves.

use foldhash::HashMap;
use kafkascope_base::duration::Duration;
use kafkascope_protocol::dissect::ClusterKey;
use kafkascope_protocol::protocol::ApiKey;

use crate::model::{Concern, Models, OpenTime, Transaction, TransactionalId, Watched, before_numbers};
use crate::observation::{Instance, Symbol};

/// The longest transaction of an id, or the one that its producer has abandoned.
#[derive(Debug)]
pub struct LongestTransaction<'m> {
    pub id: Symbol,
    pub transaction: &'m Transaction,
    pub open: OpenTime,
    /// The proof that the capture has its first write.
    pub start: Option<Watched>,
    /// If its producer has closed all connections without ending it: the period in which that producer was watched.
    pub abandoned: Option<Watched>,
    /// The duration of the longest transaction that its application has committed, under any of its ids.
    pub longest_committed: Duration,
}

/// The transactional ids that only differ in their numbers. Some applications take a new id for each transaction.
#[derive(Debug, PartialEq, Eq, Hash)]
struct Application<'m> {
    cluster: ClusterKey,
    prefix: &'m [u8],
}

impl<'m> Application<'m> {
    fn of(models: &'m Models, id: Symbol) -> Self {
        Self { cluster: models.names.cluster(id), prefix: before_numbers(models.names.bytes(id)) }
    }
}

/// Returns at most one transaction for each id whose coordinator was captured.
pub fn longest_transactions(models: &Models) -> Vec<LongestTransaction<'_>> {
    let ids = || models.producers.transactions.ids().filter(|(_, id)| id.has_coordinator());
    let mut committed = HashMap::<Application<'_>, Duration>::default();
    for (name, id) in ids() {
        let longest = committed.entry(Application::of(models, *name)).or_default();
        *longest = id.longest_committed().max(*longest);
    }
    let mut all = Vec::new();
    for (name, id) in ids() {
        let longest_committed = committed.get(&Application::of(models, *name)).copied().unwrap_or_default();
        all.extend(longest_of_id(models, *name, id, longest_committed));
    }
    all
}

fn longest_of_id<'m>(
    models: &Models,
    name: Symbol,
    id: &'m TransactionalId,
    longest_committed: Duration,
) -> Option<LongestTransaction<'m>> {
    // A transaction only counts as open for as long as the capture would have shown its end.
    let watched = id.watched(name, models);
    let open = if watched.is_some() { id.open_transaction() } else { None };
    let now = watched.map_or_default(Watched::end);

    let abandoned = match open {
        Some(open) if id.is_disconnected() => models.coverage.client(open.instance),
        _ => None,
    };
    let ended = if abandoned.is_some() { None } else { id.longest_ended_transaction() };
    let candidates =
        ended.into_iter().chain(open).filter(|transaction| !may_have_ended_unseen(models, name, transaction));
    let transaction = candidates.max_by_key(|transaction| transaction.rank(now))?;
    let first_api = transaction.requests.citations.first().and_then(|first| first.key);
    let has_start = transaction.has_start && !may_have_begun_elsewhere(models, transaction.instance, first_api);
    let (began, _) = transaction.period();
    let start = models.watched(Concern::Transaction(name), (transaction.previous_end, began));
    Some(LongestTransaction {
        id: name,
        transaction,
        open: transaction.open_time(now),
        start: if has_start { start } else { None },
        abandoned,
        longest_committed,
    })
}

/// With `transaction.version=2` (KIP-890), a producer doesn't tell its coordinator that it begins a transaction. So the
/// first write may have gone to a broker outside of the capture.
pub(super) fn may_have_begun_elsewhere(models: &Models, producer: Instance, first_api: Option<ApiKey>) -> bool {
    matches!(first_api, Some(ApiKey::PRODUCE | ApiKey::TXN_OFFSET_COMMIT))
        && models.coverage.is_partly_seen(producer.host)
}

/// Whether the capture may have missed an earlier end: in a loss, or while the producer changed its connection to the coordinator.
fn may_have_ended_unseen(models: &Models, id: Symbol, transaction: &Transaction) -> bool {
    models.watched(Concern::Outcome(id), transaction.period()).is_none()
        || transaction.reconnection.is_some_and(|gap| models.coverage.confirm(gap, &models.connections).is_none())
}

//! How exchanges show the end of a transaction. Transactions, their offsets and their records all go by this.

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::ClusterKey;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::exchange::Exchange;

use super::transaction::ProducerEpoch;
use crate::observation::{Batch, Field, Observation, Row};

/// A transaction of a producer has ended, if it had one.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Ending {
    /// Each cluster numbers its producers from 0.
    pub cluster: ClusterKey,
    pub producer: i64,
    /// The epoch in the message. The [`Sign`] says how it relates to that of the transaction.
    pub epoch: i64,
    pub is_commit: bool,
    pub sign: Sign,
    /// The timestamp of a fetched marker, by the clock of its broker.
    pub written: Option<Time>,
}

/// The kind of message that shows the end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Sign {
    /// The coordinator has accepted the producer's request. The epoch is that of the transaction.
    Request,
    /// The coordinator has given out a new epoch, after aborting what was open.
    NewEpoch,
    /// The coordinator has a marker written. It has the next epoch if the producer was fenced, and always with
    /// `transaction.version=2` (KIP-890).
    Marker,
    /// A consumer or follower gets such a marker, maybe much later.
    FetchedMarker,
}

/// A control batch that ends a transaction in one partition.
#[derive(Debug, Clone, Copy)]
pub(crate) struct TransactionMarker {
    pub producer: i64,
    pub epoch: i16,
    pub is_commit: bool,
    written: Option<Time>,
}

impl TransactionMarker {
    /// Values of Kafka's `ControlRecordType`.
    const ABORT: i16 = 0;
    const COMMIT: i16 = 1;

    pub(crate) fn of(batch: &Batch) -> Option<Self> {
        let is_commit = match batch.control? {
            Self::ABORT => false,
            Self::COMMIT => true,
            _ => return None,
        };
        let (producer, epoch) = batch.transaction?;
        let written = batch.timestamps.map(|(_, latest)| Time::default() + Duration::from_milliseconds(latest));
        Some(Self { producer, epoch, is_commit, written })
    }
}

/// The ends of transactions that an exchange shows.
pub(crate) fn endings(exchange: &Exchange<Observation<'_>>) -> Vec<Ending> {
    let Some(first) = exchange.request().or(exchange.response()) else { return Vec::new() };
    let cluster = first.cluster;
    match (first.key, exchange.request(), exchange.response()) {
        (Some(ApiKey::END_TXN), Some(request), Some(response)) if is_success(response) => {
            Vec::from_iter(Ending::read(cluster, request.top(), Sign::Request))
        }
        (Some(ApiKey::INIT_PRODUCER_ID), Some(_), Some(response)) if is_success(response) => {
            Vec::from_iter(Ending::read(cluster, response.top(), Sign::NewEpoch))
        }
        // The outcome is final by then, whatever the leader answers.
        (Some(ApiKey::WRITE_TXN_MARKERS), Some(request), _) => {
            let markers = request.rows_with(Field::Committed);
            markers.filter_map(|(marker, _)| Ending::read(cluster, marker, Sign::Marker)).collect()
        }
        (Some(ApiKey::FETCH), _, Some(response)) => {
            let markers = response.batches.iter().filter_map(TransactionMarker::of);
            markers.map(|marker| Ending::fetched(cluster, marker)).collect()
        }
        _ => Vec::new(),
    }
}

impl Ending {
    /// When a fetched marker was written, if it is that of the transaction with this epoch. Later epochs are those of later
    /// transactions, and so may be the same one.
    pub(super) fn decided(self, transaction: ProducerEpoch) -> Option<Time> {
        let is_own = self.producer == transaction.id && self.epoch == transaction.epoch.saturating_add(1);
        if is_own { self.written } else { None }
    }

    fn read(cluster: ClusterKey, row: Row<'_, '_>, sign: Sign) -> Option<Self> {
        let producer = row.int(Field::ProducerId)?;
        let epoch = row.int(Field::ProducerEpoch)?;
        Some(Self { cluster, producer, epoch, is_commit: is_commit(row), sign, written: None })
    }

    fn fetched(cluster: ClusterKey, marker: TransactionMarker) -> Self {
        let TransactionMarker { producer, epoch, is_commit, written } = marker;
        Self { cluster, producer, epoch: epoch.into(), is_commit, sign: Sign::FetchedMarker, written }
    }
}

/// Whether an `EndTxn` request or a marker in `WriteTxnMarkers` commits its transaction.
pub(super) fn is_commit(row: Row<'_, '_>) -> bool {
    row.int(Field::Committed) == Some(i64::from(true))
}

fn is_success(response: &Observation<'_>) -> bool {
    response.is_decoded && response.error().is_none()
}

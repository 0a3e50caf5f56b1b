//! How exchanges show the end of a transaction. Transactions, their offsets and their records all go by this.

use kafkascope_protocol::dissect::ClusterKey;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::exchange::Exchange;

use crate::observation::{Field, Observation, Row};

/// A transaction of a producer has ended, if it had one.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Ending {
    /// Each cluster numbers its producers from 0.
    pub cluster: ClusterKey,
    pub producer: i64,
    /// As in the message.
    pub epoch: i64,
    pub is_commit: bool,
    pub sign: Sign,
}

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

pub(crate) fn endings(exchange: &Exchange<Observation<'_>>) -> Vec<Ending> {
    let cluster = exchange.halves().next().map(|half| half.data.cluster).unwrap_or_default();
    let ending = |row: Row<'_, '_>, sign| {
        let (producer, epoch) = row.int(Field::ProducerId).zip(row.int(Field::ProducerEpoch))?;
        Some(Ending { cluster, producer, epoch, is_commit: row.int(Field::Committed) == Some(1), sign })
    };
    let (request, response) = (exchange.request(), exchange.response());
    let accepted = || request.zip(response).filter(|(_, response)| response.is_decoded && response.error().is_none());
    match request.or(response).and_then(|message| message.key) {
        Some(ApiKey::END_TXN) => {
            Vec::from_iter(accepted().and_then(|(request, _)| ending(request.top(), Sign::Request)))
        }
        Some(ApiKey::INIT_PRODUCER_ID) => {
            Vec::from_iter(accepted().and_then(|(_, response)| ending(response.top(), Sign::NewEpoch)))
        }
        // The outcome is final by then, whatever the leader answers.
        Some(ApiKey::WRITE_TXN_MARKERS) => {
            let markers = request.into_iter().flat_map(|request| request.rows_with(Field::Committed));
            markers.filter_map(|(row, _)| ending(row, Sign::Marker)).collect()
        }
        Some(ApiKey::FETCH) => {
            let batches = response.into_iter().flat_map(|response| &response.batches);
            let markers =
                batches.filter_map(|batch| batch.control.filter(|kind| matches!(kind, 0 | 1)).zip(batch.transaction));
            let sign = Sign::FetchedMarker;
            markers
                .map(|(kind, (producer, epoch))| Ending {
                    cluster,
                    producer,
                    epoch: epoch.into(),
                    is_commit: kind == 1,
                    sign,
                })
                .collect()
        }
        _ => Vec::new(),
    }
}

//! Identifies record batches.

use std::net::IpAddr;

use crate::findings::observation::{Fact, Field, Observation};
use crate::findings::symbols::Symbol;

/// Identifies a batch. Clusters use the same producer ids, so the client's address is part of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct BatchId {
    pub(super) address: IpAddr,
    /// -1 unless the producer is idempotent.
    pub(super) producer: i64,
    pub(super) epoch: i64,
    pub(super) topic: Symbol,
    pub(super) partition: i64,
    /// Sequence number of the first record or, without a producer id, the checksum.
    pub(super) first: i64,
}

/// The batches of a Produce request that can be recognized if they are sent again.
pub(super) fn batches<'o, 'p>(request: &'o Observation<'p>) -> impl Iterator<Item = (BatchId, &'o Fact<'p>)> {
    let numbered = request.rows_with(Field::Sequence).filter(|(_, first)| first.int() >= 0);
    // Producers with acks=0 never retry.
    let others = request.rows_with(Field::Checksum).filter(|_| request.expects_response());
    numbered.chain(others).filter_map(|(row, first)| {
        let batch = BatchId {
            address: request.client.ip(),
            producer: row.int(Field::ProducerId).unwrap_or(-1),
            epoch: row.int(Field::ProducerEpoch).unwrap_or(-1),
            topic: row.name(Field::Topic)?,
            partition: row.int(Field::Partition)?,
            first: first.int(),
        };
        Some((batch, first))
    })
}

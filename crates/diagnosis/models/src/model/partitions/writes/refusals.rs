//! The partitions that have just refused records. An application that sends a record without a key again may pick another.

use kafkascope_base::bounded::Recent;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

use crate::model::TopicWriter;
use crate::observation::{Instance, Observation, Place, Symbol};

/// For this long after a refusal, all records of the producer for the topic are read. It is a margin for the backoff of
/// an application.
const MAX_BACKOFF: Duration = Duration::from_seconds(30);

#[derive(Debug, Default)]
pub(super) struct Refusals {
    /// The number of the partition that has refused each record.
    partitions: Recent<RefusedRecord, i64>,
    last_by_writer: Recent<TopicWriter, Time>,
    /// The time of the last refusal of all, which saves healthy traffic a lookup.
    last: Option<Time>,
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct RefusedRecord {
    writer: TopicWriter,
    /// A hash of its key, value and headers.
    contents: u64,
}

impl Refusals {
    pub(super) fn add(&mut self, response: &Observation<'_>, place: Place, hashes: impl Iterator<Item = u64>) {
        let (topic, partition) = place;
        let writer = TopicWriter::of(response, topic);
        self.last = self.last.max(Some(response.time));
        self.last_by_writer.insert(writer, response.time);
        for contents in hashes {
            self.partitions.insert(RefusedRecord { writer, contents }, partition);
        }
    }

    /// Whether any records were refused shortly before a request.
    pub(super) fn has_recent(&self, request: &Observation<'_>) -> bool {
        self.last.is_some_and(|refusal| request.time - refusal <= MAX_BACKOFF)
    }

    /// Whether a request may have records that a topic has refused.
    pub(super) fn are_recent(&self, request: &Observation<'_>, topic: Symbol) -> bool {
        let last = self.last_by_writer.get(&TopicWriter::of(request, topic));
        last.is_some_and(|refusal| request.time - *refusal <= MAX_BACKOFF)
    }

    /// The partition of a topic that has refused a record which is now sent again.
    pub(super) fn take(&mut self, instance: Instance, topic: Symbol, contents: u64) -> Option<Place> {
        let former = self.partitions.remove(&RefusedRecord { writer: TopicWriter { instance, topic }, contents })?;
        Some((topic, former))
    }
}

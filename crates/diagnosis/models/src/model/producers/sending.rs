//! What Produce requests show about the settings of a producer: its batching, `acks` and compression.

use kafkascope_base::bounded::{SmallTable, Table};
use kafkascope_base::duration::Duration;

use super::topic_writer::TopicWriter;
use crate::model::{Bursts, Peers, Tally};
use crate::observation::{Field, Observation};

/// The value of `acks=all` on the wire.
pub const ACKS_ALL: i64 = -1;

/// A longer pause ends a burst. This is a wide margin over the default `linger.ms` of 5 ms.
const MAX_PAUSE: Duration = Duration::from_milliseconds(100);
/// An eighth of Java's default `batch.size`.
const MAX_SMALL_BATCH_BYTES: u64 = 2048;
/// A batch of text isn't all printable, because each record has some bytes of lengths and deltas.
const MIN_PERCENT_PRINTABLE: i64 = 80;

#[derive(Debug, Default)]
pub(super) struct Sending {
    /// A burst that has ended is only kept if its batches were small, so that a longer, healthy one can't displace it.
    pub bursts: SmallTable<Peers, Bursts<ProduceBurst>>,
    pub by_acks: Table<AcksSetting, Tally>,
    pub text: Table<TopicWriter, TextBatches>,
}

/// Produce requests to one broker in quick succession.
#[derive(Debug, Default)]
pub struct ProduceBurst {
    pub requests: Tally,
    /// The number of requests with just one record.
    pub singles: u64,
    pub records: u64,
    pub batches: u64,
    pub bytes: u64,
}

/// A value of `acks` with which a producer has written to a topic.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct AcksSetting {
    pub writer: TopicWriter,
    pub acks: i64,
}

/// Uncompressed batches of text.
#[derive(Debug, Default)]
pub struct TextBatches {
    pub batches: Tally,
    pub bytes: u64,
}

impl ProduceBurst {
    /// Whether its average batch is far below the default `batch.size`.
    pub(super) fn has_small_batches(&self) -> bool {
        self.bytes <= self.batches.saturating_mul(MAX_SMALL_BATCH_BYTES)
    }
}

impl AsRef<Tally> for ProduceBurst {
    fn as_ref(&self) -> &Tally {
        &self.requests
    }
}

impl Sending {
    pub(super) fn has_overflowed(&self) -> bool {
        self.bursts.has_overflowed() || self.by_acks.has_overflowed() || self.text.has_overflowed()
    }

    /// Adds a Produce request.
    pub(super) fn request(&mut self, request: &Observation<'_>) {
        self.count_acks(request);
        self.count_text(request);
        self.add_to_burst(request);
    }

    fn count_acks(&mut self, request: &Observation<'_>) {
        let Some(acks) = request.top().get(Field::Acks) else { return };
        // Transactions require `acks=all`, so their producers have made no choice.
        if request.top().get(Field::Transaction).is_some() {
            return;
        }
        for topic in request.rows_with(Field::Topic).filter_map(|(_, topic)| topic.name()) {
            let setting = AcksSetting { writer: TopicWriter::of(request, topic), acks: acks.int() };
            let (_, requests) = self.by_acks.row(setting);
            requests.add(request, Some(acks));
        }
    }

    fn count_text(&mut self, request: &Observation<'_>) {
        for (partition, percent_printable) in request.rows_with(Field::Text) {
            if percent_printable.int() >= MIN_PERCENT_PRINTABLE
                && let Some(topic) = partition.name(Field::Topic)
                && let Some(carried) = partition.carried()
            {
                let (_, text) = self.text.row(TopicWriter::of(request, topic));
                text.batches.add(request, Some(percent_printable));
                text.bytes += carried.all.bytes;
            }
        }
    }

    fn add_to_burst(&mut self, request: &Observation<'_>) {
        let records: u64 = request.carried.iter().map(|carried| carried.all.records).sum();
        if records == 0 || request.is_incomplete {
            return;
        }
        let (_, bursts) = self.bursts.row(Peers::of(request));
        let burst = bursts.at_keeping(request.time, MAX_PAUSE, ProduceBurst::has_small_batches);
        let first_batch = request.rows_with(Field::Records).next().map(|(_, field)| field);
        burst.requests.add(request, first_batch);
        burst.singles += u64::from(records == 1);
        burst.records += records;
        // Requests have one batch per partition.
        burst.batches += request.carried.len() as u64;
        burst.bytes += request.carried.iter().map(|carried| carried.all.bytes).sum::<u64>();
    }
}

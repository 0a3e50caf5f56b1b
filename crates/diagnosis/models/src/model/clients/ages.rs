//! How old records are when they are sent or fetched.
//!
//! The age of a sent record is the time that it has waited in the producer, provided that the producer stamped it on
//! arrival, with a correct clock. Applications can set any timestamp, so the signs against that are counted too.

use std::ops::RangeInclusive;

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

use super::timestamps::{FetchedTimestamps, Implausible, Timestamp, is_wall_clock};
use crate::model::{Age, Sample, Tally, Times};
use crate::observation::{Batch, Field, Observation, Row};

/// A margin for comparing a timestamp with the time of a request, which takes a moment to reach the capture point.
const ORDER_MARGIN: Duration = Duration::from_milliseconds(50);
/// Clocks that NTP keeps in step differ by less.
const MAX_CLOCK_SKEW: Duration = Duration::from_milliseconds(10);
/// The default of `delivery.timeout.ms` in librdkafka, after which a waiting record fails. Java's is shorter.
const MAX_QUEUE_TIME: Duration = Duration::from_seconds(300);

/// A batch none of whose records were sent before.
#[derive(Debug, Clone, Copy)]
pub(crate) struct NewBatch<'o, 'p> {
    /// Its partition in the request.
    pub row: Row<'o, 'p>,
    /// When the producer sent its previous batch to that partition.
    pub previous: Option<Time>,
}

/// The ages of the records of one producer or consumer.
#[derive(Debug, Default)]
pub struct Ages {
    /// The age of the first record of each batch.
    pub batches: Times<Age>,
    /// The age of each record that a consumer has fetched.
    pub fetched: RecordAges,
    /// For each Produce request, the age of the oldest record that may have waited for just that request.
    pub requests: Sample<Duration>,
    /// The record with the highest age in `requests`.
    pub oldest: Option<OldestRecord>,
    /// Number of batches with a record that is older than the previous request for their partition. Either they have
    /// queued up, or their timestamps aren't the times at which the producer got them.
    pub predating: u64,
    /// Numbers of batches in the message formats 0 and 1, indexed by their magic byte.
    pub legacy: [u64; 2],
    pub implausible: Option<Box<Implausible>>,
    /// The lowest age of any record that was sent. The producer's clock is at most this late.
    youngest: Option<Age>,
    /// Number of sent batches with timestamps in whole seconds.
    rounded_batches: u64,
    /// Number of sent batches that are older than the client's first message.
    replayed_batches: u64,
    /// Number of Produce requests with plausible timestamps.
    stamped_requests: u64,
    /// Number of Produce requests with a timestamp that their host has fetched before.
    copied_requests: u64,
}

/// The ages of single records. Only the headers of batches are read, so a record's timestamp is known to lie between the
/// first and the highest one of its batch.
#[derive(Debug, Default)]
pub struct RecordAges {
    at_least: Times<Age>,
    at_most: Times<Age>,
}

impl RecordAges {
    /// The range in which the median lies.
    pub fn median_range(&self) -> Option<RangeInclusive<Age>> {
        Some(self.at_least.median()?..=self.at_most.median()?)
    }

    /// An estimate of the median, which is right if the records of a batch came at a steady pace.
    pub(crate) fn middle_of_median_range(&self) -> Option<Age> {
        let (lowest, highest) = self.median_range()?.into_inner();
        Some(lowest + highest.excess_over(lowest) / 2)
    }

    /// The median within 10 %. `None` if the batches span too much time for that.
    pub fn median(&self) -> Option<Age> {
        let (lowest, highest) = self.median_range()?.into_inner();
        if highest.excess_over(lowest) / 2 > lowest.abs().min(highest.abs()) / 10 {
            return None;
        }
        self.middle_of_median_range()
    }

    pub fn max(&self) -> Option<Age> {
        self.at_most.max
    }

    /// Adds some records of a batch whose first record has this age.
    pub(in crate::model) fn add(&mut self, batch: &Batch, first_age: Age, records: u64) {
        let Some((first, highest)) = batch.timestamps else { return };
        let span = Duration::from_milliseconds(highest.saturating_sub(first));
        self.at_most.add_repeated(first_age, records);
        self.at_least.add_repeated(first_age - span, records);
    }
}

/// The record that may have waited longest in a producer.
#[derive(Debug)]
pub struct OldestRecord {
    pub request: Tally,
    /// How much younger the youngest record of its batch was.
    pub batch_span: Duration,
}

/// A batch whose first record may have waited in the producer.
struct WaitingBatch<'o, 'p> {
    row: Row<'o, 'p>,
    age: Age,
    span: Duration,
}

impl Ages {
    /// Whether nothing shows that the timestamps of sent records are rounded, replayed, or copied from fetched ones.
    pub(crate) fn may_be_own(&self) -> bool {
        /// Only the bounds of batches are compared, so few copies are recognized, and some match by chance.
        const MAX_COPIED_PERCENT: u64 = 25;

        let are_copied = self.copied_requests * 100 > self.stamped_requests * MAX_COPIED_PERCENT;
        !are_copied && !self.is_majority(self.rounded_batches) && !self.is_majority(self.replayed_batches)
    }

    /// Whether most of this age was spent in the producer: its youngest record shows that a wrong clock explains at most
    /// a quarter of it.
    pub fn is_wait(&self, age: Duration) -> bool {
        let tolerated_clock_error = MAX_CLOCK_SKEW.max(age / 4);
        self.may_be_own() && self.youngest.is_some_and(|youngest| youngest.abs() <= tolerated_clock_error)
    }

    /// Whether the usual ages of sent records are the times that they have spent in the producer.
    pub(crate) fn are_fresh(&self) -> bool {
        self.batches.median().map(Age::wait).is_some_and(|age| age < MAX_QUEUE_TIME && self.is_wait(age))
    }

    /// Whether most batches were already waiting when the previous one was sent.
    pub fn are_queued(&self) -> bool {
        self.is_majority(self.predating) && self.are_fresh()
    }

    fn is_majority(&self, batches: u64) -> bool {
        batches * 2 > self.batches.count
    }

    /// Adds a sent or fetched batch. Returns the age of its first record if the timestamp is plausible.
    pub(in crate::model) fn add<'p>(
        &mut self,
        message: &Observation<'p>,
        row: Row<'_, 'p>,
        batch: &Batch,
    ) -> Option<Age> {
        if let Some(count) = self.legacy.get_mut(usize::from(batch.magic)) {
            *count += 1;
        }
        let (timestamp, _) = batch.timestamps?;
        if !is_wall_clock(message.time) {
            return None;
        }
        if let Some(kind) = Timestamp::judge(timestamp, message) {
            let topic = row.name(Field::Topic);
            let implausible = self.implausible.get_or_insert_with(|| {
                Box::new(Implausible { batches: Tally::default(), kind, topic, timestamp, alike: Tally::default() })
            });
            implausible.batches.sample(message, row.get(Field::Records));
            if implausible.kind == kind && implausible.topic == topic {
                implausible.alike.sample(message, row.get(Field::Records));
            }
            return None;
        }
        let age = Age::at(message.time, timestamp);
        self.batches.add(age);
        Some(age)
    }

    /// Adds the batches that a request sends for the first time. Returns how long a record may have waited for it.
    pub(super) fn send<'p>(
        &mut self,
        client_start: Time,
        request: &Observation<'p>,
        batches: Vec<NewBatch<'_, 'p>>,
        fetched: &FetchedTimestamps,
    ) -> Option<Duration> {
        let mut is_stamped = false;
        let mut is_copied = false;
        let mut oldest: Option<WaitingBatch<'_, 'p>> = None;
        for NewBatch { row, previous: previous_request } in batches {
            let Some(batch) = row.batches().first() else { continue };
            let Some(age) = self.add(request, row, batch) else { continue };
            let Some((first, last)) = batch.timestamps else { continue };
            is_stamped = true;
            is_copied = is_copied || fetched.contains(request, first) || fetched.contains(request, last);
            self.rounded_batches += u64::from(is_whole_second(first) && is_whole_second(last));

            let span = Duration::from_milliseconds(last.saturating_sub(first));
            let youngest = age - span;
            self.youngest = Some(self.youngest.map_or(youngest, |known| known.min(youngest)));

            let was_stamped_before = |time: Time| age.timestamp(request.time) + ORDER_MARGIN < time;
            let is_replayed = was_stamped_before(client_start);
            let is_predating = previous_request.is_some_and(was_stamped_before);
            self.replayed_batches += u64::from(is_replayed);
            self.predating += u64::from(is_predating);

            let may_have_waited = !is_replayed && !is_predating && age.wait() < MAX_QUEUE_TIME;
            if may_have_waited && oldest.as_ref().is_none_or(|oldest| age >= oldest.age) {
                oldest = Some(WaitingBatch { row, age, span });
            }
        }
        self.stamped_requests += u64::from(is_stamped);
        self.copied_requests += u64::from(is_copied);

        let WaitingBatch { row, age, span } = oldest?;
        let age = age.wait();
        if self.requests.max.is_none_or(|max| age > max) {
            self.oldest = Some(OldestRecord { request: Tally::of(request, row.get(Field::Records)), batch_span: span });
        }
        self.requests.add(age);
        Some(age)
    }
}

fn is_whole_second(timestamp_ms: i64) -> bool {
    timestamp_ms % 1000 == 0
}

//! How old records are when they are sent or fetched, and whether their timestamps can be believed. Times are in
//! nanoseconds.

use kafkascope_base::time::{Time, civil_date};
use kafkascope_base::units;

use crate::model::sample::Sample;
use crate::model::tally::Tally;
use crate::observation::{Batch, Field, Observation, Row, Symbol};

#[derive(Debug, Default)]
pub struct Ages {
    /// Of the first record of each batch, and of the oldest one of each Produce request.
    pub batches: Sample,
    pub requests: Sample,
    /// The request with the oldest record, and how much younger the youngest record of that batch was.
    pub oldest: Option<(Tally, i64)>,
    /// Batches with a record that is older than the previous request for their partition. Either they have queued up,
    /// or their timestamps aren't the times at which the producer got them.
    pub predating: u64,
    /// Batches in the formats 0 and 1.
    pub legacy: [u64; 2],
    pub implausible: Option<Box<Implausible>>,
}

#[derive(Debug)]
pub struct Implausible {
    pub batches: Tally,
    /// Of the first one. The timestamp is as on the wire.
    pub kind: Timestamp,
    pub topic: Option<Symbol>,
    pub timestamp: i64,
}

/// What is odd about a timestamp.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Timestamp {
    /// It is about now in another unit.
    Unit(&'static str),
    Future,
    /// Older than the default of `retention.ms` when it is sent.
    Expired,
}

const DAY: i64 = 86_400_000;
/// Requests take a moment to reach the capture point, and clocks differ a little.
const SLACK: i64 = 50 * Time::MILLISECOND;
/// The default of `delivery.timeout.ms` in librdkafka. That of Java is shorter.
const MAX_QUEUE: i64 = 300 * Time::SECOND;

impl Implausible {
    /// What Kafka takes the timestamp for.
    pub fn date(&self) -> String {
        let (year, ..) = civil_date(self.timestamp / DAY);
        if year > 2200 { format!("the year {year}") } else { units::text(units::time, self.timestamp) }
    }
}

impl Timestamp {
    fn judge(timestamp: i64, message: &Observation<'_>) -> Option<Self> {
        let now = message.time.nanoseconds() / Time::MILLISECOND;
        let is_recent = |time: i64| time.abs_diff(now) < 3650 * DAY.unsigned_abs();
        let units = [
            (timestamp.saturating_mul(1000), "seconds"),
            (timestamp / 1000, "microseconds"),
            (timestamp / 1_000_000, "nanoseconds"),
        ];
        match now.saturating_sub(timestamp) {
            _ if !is_recent(timestamp)
                && let Some((_, unit)) = units.iter().find(|it| is_recent(it.0)) =>
            {
                Some(Self::Unit(unit))
            }
            ..-60_000 => Some(Self::Future),
            age => (age > 7 * DAY && message.is_request()).then_some(Self::Expired),
        }
    }
}

impl Ages {
    /// Whether the ages of sent records are the times that they have spent in the producer, as far as timestamps show.
    pub fn are_waits(&self) -> bool {
        self.predating * 2 <= self.batches.count
            && self.batches.median().is_some_and(|age| (0..MAX_QUEUE).contains(&age))
    }

    /// Returns the age of the batch if its timestamp is plausible.
    pub(in crate::model) fn add<'p>(
        &mut self,
        message: &Observation<'p>,
        row: Row<'_, 'p>,
        batch: &Batch,
    ) -> Option<i64> {
        if let Some(count) = self.legacy.get_mut(usize::from(batch.magic)) {
            *count += 1;
        }
        let (timestamp, _) = batch.timestamps?;
        // Captures that were made from dumps have no real times.
        if message.time.nanoseconds() < 3650 * DAY * Time::MILLISECOND {
            return None;
        }
        if let Some(kind) = Timestamp::judge(timestamp, message) {
            let first = || Implausible { batches: Tally::default(), kind, topic: row.name(Field::Topic), timestamp };
            self.implausible.get_or_insert_with(|| Box::new(first())).batches.sample(message, row.get(Field::Records));
            return None;
        }
        let age = message.time.nanoseconds().saturating_sub(timestamp.saturating_mul(Time::MILLISECOND));
        self.batches.add(age);
        Some(age)
    }

    /// Adds the batches that a request sends for the first time, each with the time of the previous one for its
    /// partition. Returns how long a record has waited for the request.
    pub(super) fn send<'o, 'p: 'o>(
        &mut self,
        request: &Observation<'p>,
        rows: impl Iterator<Item = (Row<'o, 'p>, Option<Time>)>,
    ) -> Option<i64> {
        let waits = rows.filter_map(|(row, previous)| {
            let batch = row.batches().first()?;
            let age = self.add(request, row, batch)?;
            let predates = previous.is_some_and(|previous| age > request.time.since(previous).saturating_add(SLACK));
            self.predating += u64::from(predates);
            (!predates && age < MAX_QUEUE).then_some((age, row, batch.timestamps?))
        });
        let (age, row, (first, last)) = waits.max_by_key(|(age, ..)| *age)?;
        if Some(age) > self.requests.max {
            let span = last.saturating_sub(first).saturating_mul(Time::MILLISECOND);
            self.oldest = Some((Tally::of(request, row.get(Field::Records)), span));
        }
        self.requests.add(age);
        Some(age)
    }
}

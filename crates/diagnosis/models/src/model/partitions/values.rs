//! Keys and values that don't fit their schemas. Each record counts once, however often it is sent and fetched.
//!
//! Worker threads have decoded them, if the user has named a registry or a format. This model adds up their counts for
//! each topic, and keeps the first records with each defect.

mod decoded;
mod seen;

use foldhash::{HashMap, HashSet};
use kafkascope_base::bounded::Table;
use kafkascope_protocol::values::framing::RecordPart;
use kafkascope_query::exchange::{Exchange, Outcome};

use self::decoded::FoundBatch;
pub use self::decoded::{BadRecord, BadRecords, Decoded};
use self::seen::{Seen, Sighting};
use crate::model::{Offset, Partitions};
use crate::observation::values::{BatchValues, Obstacle};
use crate::observation::{Field, Observation, Place, Symbol, Symbols};

const MAX_TOPICS: usize = 1 << 12;
/// Further reasons for not examining keys and values are only counted.
const MAX_OBSTACLES: usize = 4;

#[derive(Debug, Default)]
pub struct Values {
    topics: Table<Symbol, DecodedTopic, MAX_TOPICS>,
    seen: Seen,
    skipped: SkippedValues,
}

#[derive(Debug, Default)]
struct DecodedTopic {
    keys: Decoded,
    values: Decoded,
}

/// The keys or the values of a topic. They have separate schemas.
#[derive(Debug, Clone, Copy)]
pub struct TopicPart<'m> {
    pub topic: Symbol,
    pub part: RecordPart,
    pub decoded: &'m Decoded,
}

/// The numbers of keys and values that couldn't be decoded, through no fault of theirs.
#[derive(Debug, Default)]
pub struct SkippedValues {
    pub by_obstacle: Table<Obstacle, u64, MAX_OBSTACLES>,
    /// Keys and values with [`Obstacle::NoSchema`].
    pub without_schema: u64,
}

impl Values {
    /// The keys and then the values of each topic.
    pub fn parts(&self) -> impl Iterator<Item = TopicPart<'_>> {
        self.topics.rows().flat_map(|(&topic, DecodedTopic { keys, values })| {
            [
                TopicPart { topic, part: RecordPart::Key, decoded: keys },
                TopicPart { topic, part: RecordPart::Value, decoded: values },
            ]
        })
    }

    pub fn skipped(&self) -> &SkippedValues {
        &self.skipped
    }

    pub(crate) fn has_overflowed(&self) -> bool {
        self.topics.has_overflowed() || self.seen.has_forgotten
    }

    pub(crate) fn exchange(&mut self, exchange: &Exchange<Observation<'_>>, names: &Symbols) {
        if let Some(request) = exchange.request().filter(|request| request.is_verified()) {
            self.add_produced(request, exchange, names);
        }
        if let Some(response) = exchange.response().filter(|response| response.is_verified()) {
            for (place, field, batch) in response.verified() {
                let sighting = Sighting::At(Offset::new(batch.offset));
                self.add(FoundBatch { message: response, field, place, batch, sighting }, names);
            }
        }
    }

    /// Adds the batches of a Produce request, except for the refused ones, which no consumer gets.
    fn add_produced(&mut self, request: &Observation<'_>, exchange: &Exchange<Observation<'_>>, names: &Symbols) {
        let mut assigned = HashMap::<Place, Offset>::default();
        let mut refused = HashSet::<Place>::default();
        if let Some(response) = exchange.response() {
            assigned.extend(Partitions::assigned_offsets(response));
            refused.extend(response.rows_with(Field::Error).filter_map(|(row, _)| row.place()));
        }
        for (place, field, batch) in request.verified() {
            if refused.contains(&place) {
                continue;
            }
            let sighting = match assigned.get(&place).and_then(|base| base.get().checked_add(batch.offset)) {
                Some(offset) => Sighting::At(Offset::new(offset)),
                None if exchange.outcome == Outcome::NotRequested => Sighting::Unacknowledged,
                None => Sighting::Unanswered,
            };
            self.add(FoundBatch { message: request, field, place, batch, sighting }, names);
        }
    }

    fn add(&mut self, found: FoundBatch<'_, '_>, names: &Symbols) {
        let FoundBatch { place: (name, _), batch, .. } = found;
        // Kafka's own topics have their own formats, which can start like a schema id.
        if names.bytes(name).starts_with(b"__") {
            return;
        }
        let Some(topic) = self.topics.entry(name) else { return };
        let [key_subject, value_subject] = &batch.subjects;
        topic.keys.learn_subject(key_subject);
        topic.values.learn_subject(value_subject);

        let is_new = self.seen.add(found.place, batch, found.sighting);
        for bad in &batch.described {
            let decoded = match bad.part {
                RecordPart::Key => &mut topic.keys,
                RecordPart::Value => &mut topic.values,
            };
            if is_new {
                decoded.add_bad_record(found, bad);
            } else {
                decoded.complete_bad_record(found, bad);
            }
        }
        if is_new {
            topic.keys.counts.add(&batch.keys);
            topic.values.counts.add(&batch.values);
            self.skipped.add(batch);
        }
    }
}

impl SkippedValues {
    fn add(&mut self, batch: &BatchValues) {
        for (obstacle, count) in &batch.skipped {
            let (_, total) = self.by_obstacle.row(obstacle.clone());
            *total += count;
            if matches!(obstacle, Obstacle::NoSchema(_)) {
                self.without_schema += count;
            }
        }
    }
}

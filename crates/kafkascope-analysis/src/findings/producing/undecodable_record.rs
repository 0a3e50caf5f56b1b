//! `undecodable-record`: keys and values that a consumer can't deserialize.

mod seen;
#[cfg(test)]
mod tests;
mod text;

use std::net::IpAddr;

use arrayvec::ArrayVec;
use foldhash::{HashMap, HashSet};
use kafkascope_base::units::counted;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_protocol::values::framing::RecordPart;
use kafkascope_protocol::values::registry::SchemaId;

use self::seen::{Seen, Sighting};
use crate::bounded::Table;
use crate::exchange::{Exchange, Outcome};
use crate::findings::evidence::{Cited, CitedField};
use crate::findings::finding::Findings;
use crate::findings::info::{Area, Info, Severity, Threshold, Thresholds};
use crate::findings::{Cases, Detector, Interest, Unexamined};
use crate::model::{Models, Partitions};
use crate::observation::values::{BadValue, BatchValues, Counts, Defect, Detail, MAX_DESCRIBED, Obstacle, Subject};
use crate::observation::{BatchIdentity, Fact, Field, Observation, Place, Symbol};

static INFO: Info = Info {
    name: "undecodable-record",
    severity: Severity::Error,
    area: Area::Producing,
    title: "Keys or values that consumers can't deserialize",
    why: "Brokers accept any bytes, so the producer sees no error. A consumer fails at such a record each time that it \
          gets there, with \"Unknown magic byte!\", \"Error deserializing Avro message for id\" or another \
          RecordDeserializationException. Records are only examined with --registry or --decode.",
    remedy: "Fix the producer: it must write the data with the schema that consumers use for it. Move stuck consumers \
             past the record (kafka-consumer-groups.sh --reset-offsets --to-offset), or let them send such records to \
             a topic for dead letters.",
    source: "https://docs.confluent.io/platform/current/schema-registry/fundamentals/serdes-develop/index.html#wire-format",
    thresholds: &[&PERCENT],
};

static PERCENT: Threshold = Threshold {
    name: "undecodable-record.percent",
    default: 66,
    about: "share of a topic's keys or values with a known schema, from which the others need one even without a subject",
};

/// Reasons for not examining keys and values that are named.
const MAX_OBSTACLES: usize = 4;
/// A topic has few schemas at a time, whereas plain numbers look like many different ids.
const MAX_IDS: usize = 4;

#[derive(Debug, Default)]
pub(super) struct UndecodableRecord {
    topics: Cases<Symbol, [Part; 2]>,
    seen: Seen,
    skipped: Table<Obstacle, u64, MAX_OBSTACLES>,
    /// Keys and values with [`Obstacle::NoSchema`].
    without_schema: u64,
    /// Records that weren't decompressed.
    unread: u64,
}

/// The keys or the values of a topic.
#[derive(Debug, Default)]
struct Part {
    counts: Counts,
    subject: Subject,
    /// For each of [`Defect::ALL`].
    cases: [Option<Box<Case>>; Defect::ALL.len()],
    /// The first ids that aren't in the registry.
    unknown_ids: ArrayVec<SchemaId, { MAX_IDS + 1 }>,
}

#[derive(Debug, Default)]
struct Case {
    cited: Cited,
    records: Vec<Record>,
}

/// One of the first records of a case.
#[derive(Debug)]
struct Record {
    bad: BadValue,
    partition: i64,
    /// `None` until a response has it.
    offset: Option<i64>,
    batch: BatchIdentity,
    /// Client id and host of the Produce request.
    producer: Option<(Option<Symbol>, IpAddr)>,
}

/// A batch in a message.
#[derive(Clone, Copy)]
struct Found<'o, 'p> {
    message: &'o Observation<'p>,
    field: &'o Fact<'p>,
    place: Place,
    batch: &'o BatchValues,
    sighting: Sighting,
}

impl UndecodableRecord {
    fn produce(&mut self, request: &Observation<'_>, exchange: &Exchange<Observation<'_>>, models: &Models) {
        let response = || exchange.response().into_iter();
        let assigned: HashMap<Place, i64> = response().flat_map(Partitions::assigned_offsets).collect();
        let errors = response().flat_map(|response| response.rows_with(Field::Error));
        let rejected: HashSet<Place> = errors.filter_map(|(row, _)| row.place()).collect();
        for (place, field, batch) in request.verified().filter(|(place, ..)| !rejected.contains(place)) {
            let sighting = match assigned.get(&place).and_then(|base| base.checked_add(batch.offset)) {
                Some(offset) => Sighting::At(offset),
                None if exchange.outcome == Outcome::NotRequested => Sighting::Unacknowledged,
                None => Sighting::Unanswered,
            };
            self.add(Found { message: request, field, place, batch, sighting }, models);
        }
    }

    fn add(&mut self, found: Found<'_, '_>, models: &Models) {
        let Found { place, batch, sighting, .. } = found;
        // Kafka's own topics have their own formats, which can start like a schema id.
        if models.names.bytes(place.0).starts_with(b"__") {
            return;
        }
        let Some([keys, values]) = self.topics.entry(place.0) else { return };
        let is_new = self.seen.add(place, batch, sighting);
        for bad in &batch.described {
            let part = if bad.part == RecordPart::Key { &mut *keys } else { &mut *values };
            part.describe(found, bad, is_new);
        }
        for (part, subject) in [&mut *keys, &mut *values].into_iter().zip(&batch.subjects) {
            if *subject > part.subject {
                part.subject = subject.clone();
            }
        }
        if !is_new {
            return;
        }
        keys.counts.add(&batch.keys);
        values.counts.add(&batch.values);
        self.unread += batch.unread;
        for (obstacle, count) in &batch.skipped {
            *self.skipped.row(obstacle.clone()).1 += count;
            self.without_schema += if *obstacle == Obstacle::Limit { 0 } else { *count };
        }
    }

    fn parts(&self) -> impl Iterator<Item = &Part> {
        self.topics.rows().flat_map(|(_, parts)| parts)
    }
}

impl Part {
    /// Keeps one of the first records, or adds what another message says about it.
    fn describe(&mut self, found: Found<'_, '_>, bad: &BadValue, is_new: bool) {
        let Found { message, place: (_, partition), batch, sighting, .. } = found;
        let Some(case) = self.cases.get_mut(bad.detail.defect() as usize) else { return };
        let case = case.get_or_insert_default();
        let offset = sighting.offset().and_then(|offset| offset.checked_add(bad.delta));
        let producer = message.is_request().then(|| (message.client_id, message.client.ip()));
        if !is_new {
            let is_same = |record: &&mut Record| match record.offset.zip(offset) {
                _ if record.partition != partition => false,
                Some((known, offset)) => known == offset,
                None => record.batch == batch.identity && record.bad.delta == bad.delta,
            };
            if let Some(record) = case.records.iter_mut().find(is_same) {
                (record.offset, record.producer) = (record.offset.or(offset), record.producer.or(producer));
            }
            return;
        }
        if let Detail::UnknownSchema(id) = bad.detail
            && !self.unknown_ids.contains(&id)
            && !self.unknown_ids.is_full()
        {
            self.unknown_ids.push(id);
        }
        if case.records.len() < MAX_DESCRIBED {
            case.cited.add_bytes(message, cited_field(found, bad));
            case.records.push(Record { bad: bad.clone(), partition, offset, batch: batch.identity, producer });
        }
        case.cited.extend_to(message.time);
    }

    fn case(&self, defect: Defect) -> Option<&Case> {
        self.cases.get(defect as usize)?.as_deref().filter(|case| !case.records.is_empty())
    }

    /// Whether consumers expect a schema id.
    fn needs_schemas(&self, percent: i64) -> bool {
        // Apicurio's deserializers read its framing.
        let has_no_id = self.counts.with(Defect::Unframed) > self.counts.apicurio;
        self.subject == Subject::Registered && has_no_id || self.most_have_schemas(percent)
    }

    fn most_have_schemas(&self, percent: i64) -> bool {
        let known = self.counts.decoded + self.counts.with(Defect::Misfit);
        let all = known + self.counts.with(Defect::Unframed) + self.counts.ambiguous;
        self.counts.decoded > 0 && known * 100 >= all.saturating_mul(percent.max(0).cast_unsigned())
    }

    /// `None` if the defect is what plain data looks like.
    fn severity(&self, part: RecordPart, defect: Defect, percent: i64) -> Option<Severity> {
        let first = self.case(defect)?.records.first()?;
        let plain = self.counts.with(Defect::Unframed) + self.counts.ambiguous;
        // Some binary data starts like a schema id by chance.
        let named = self.counts.decoded + self.counts.with(Defect::Misfit) + self.counts.with(Defect::UnknownSchema);
        let has_decoded = self.counts.decoded > 0;
        match &first.bad.detail {
            _ if defect == Defect::Unframed => self.needs_schemas(percent).then_some(Severity::Error),
            // Numbers have no prefix that other data could have by chance.
            Detail::NotScalar(..) => Some(if has_decoded { Severity::Error } else { Severity::Warning }),
            _ if !has_decoded && named <= plain => None,
            // A rule for a topic also applies to its keys, which are often plain text.
            Detail::Misfit(misfit) if !has_decoded && misfit.is_of_rule => {
                (part == RecordPart::Value).then_some(Severity::Warning)
            }
            Detail::Misfit(_) => Some(Severity::Error),
            _ => (has_decoded || self.unknown_ids.len() <= MAX_IDS).then_some(Severity::Warning),
        }
    }
}

/// The bad bytes or, if they are compressed, their batch.
fn cited_field(Found { message, field, batch, .. }: Found<'_, '_>, bad: &BadValue) -> CitedField {
    let path = format!("{}[{}]", message.path(field), batch.number);
    let path = if batch.is_legacy { path } else { format!("{path}.records[{}].{}", bad.index, bad.part.name()) };
    let span = bad.span.unwrap_or(batch.span);
    CitedField { path, offset: span.start, length: span.len }
}

impl<'p> Detector<'p> for UndecodableRecord {
    fn info(&self) -> &'static Info {
        &INFO
    }

    fn interest(&self) -> Interest {
        Interest::Apis(&[ApiKey::PRODUCE, ApiKey::FETCH, ApiKey::SHARE_FETCH])
    }

    fn exchange(&mut self, exchange: &Exchange<Observation<'p>>, models: &Models) {
        if let Some(request) = exchange.request().filter(|request| request.is_verified()) {
            self.produce(request, exchange, models);
        }
        if let Some(message) = exchange.response().filter(|response| response.is_verified()) {
            for (place, field, batch) in message.verified() {
                self.add(Found { message, field, place, batch, sighting: Sighting::At(batch.offset) }, models);
            }
        }
    }

    fn report(&self, findings: &mut Findings<'_>) {
        findings.is_limited |= self.seen.has_forgotten;
        let percent = findings.threshold(&PERCENT);
        for (topic, parts) in findings.cases(&self.topics) {
            for (name, part) in [RecordPart::Key, RecordPart::Value].into_iter().zip(parts) {
                for defect in Defect::ALL {
                    if let Some(severity) = part.severity(name, defect, percent) {
                        text::write(findings, (*topic, name, part), defect, severity);
                    }
                }
            }
        }
    }

    fn unexamined(&self, unexamined: &mut Unexamined, thresholds: &Thresholds) {
        let percent = thresholds.get(&PERCENT);
        // Only the registry can say whether a topic with nothing but such values has a schema.
        let may_need_schemas = |part: &&Part| {
            self.without_schema > 0 || part.subject == Subject::Registered || part.needs_schemas(percent)
        };
        let unjudged = || self.parts().filter(|part| !part.needs_schemas(percent));
        let ambiguous = self.parts().filter(may_need_schemas).map(|part| part.counts.ambiguous);
        let unreported = |part: &&Part| part.severity(RecordPart::Value, Defect::UnknownSchema, percent).is_none();
        let unknown = self.parts().filter(unreported).map(|part| part.counts.with(Defect::UnknownSchema));
        let skipped = self.skipped.rows().map(|(obstacle, count)| match obstacle {
            Obstacle::NoSchema(reason) => (*count, reason.as_str()),
            Obstacle::Limit => (*count, "beyond a limit of the decoder"),
        });
        let others = [
            (self.skipped.others().copied().unwrap_or(0), "other reasons"),
            (unknown.sum(), "plain data, or schemas that aren't in the registry"),
            (ambiguous.sum(), "8 bytes, which may be a plain number"),
            (unjudged().map(|part| part.counts.apicurio).sum(), "framing of Apicurio 2, which needs --decode"),
        ];
        for (count, reason) in skipped.chain(others).filter(|(count, _)| *count > 0) {
            let subject = counted(count, "key or value", "keys or values");
            unexamined.texts.push(format!("{subject} not examined ({reason})"));
        }
        let without_answer = || {
            unjudged().filter_map(|part| match &part.subject {
                Subject::Unknown(reason) => Some((part.counts.with(Defect::Unframed) - part.counts.apicurio, reason)),
                _ => None,
            })
        };
        if let Some((_, reason)) = without_answer().find(|(count, _)| *count > 0) {
            let subject = counted(without_answer().map(|(count, _)| count).sum(), "key or value", "keys or values");
            unexamined.texts.push(format!("{subject} without a schema id may need one ({reason})"));
        }
        if self.unread > 0 {
            let subject = counted(self.unread, "record", "records");
            unexamined.texts.push(format!("{subject} not decompressed (see --max-inflate)"));
        }
        let examined: u64 = self.parts().map(|part| part.counts.decoded + part.counts.with(Defect::Misfit)).sum();
        unexamined.lacks_schemas |= self.without_schema >= examined.max(1);
    }
}

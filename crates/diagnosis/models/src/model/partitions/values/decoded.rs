//! The results of decoding the keys or the values of one topic, with the first records that have each defect.

use arrayvec::ArrayVec;
use kafkascope_protocol::record_schemas::registry::SchemaId;

use super::seen::Sighting;
use crate::model::{CitedField, Offset, Tally};
use crate::observation::values::{BadValue, BatchValues, Counts, Defect, Detail, MAX_DESCRIBED, Subject};
use crate::observation::{BatchIdentity, Fact, Instance, Observation, Place};

/// A topic has few schemas at a time, whereas plain numbers look like many different ids.
const FEW_IDS: usize = 4;

#[derive(Debug, Default)]
pub struct Decoded {
    pub counts: Counts,
    pub subject: Subject,
    /// The bad records, in the order of [`Defect::ALL`].
    by_defect: [Option<Box<BadRecords>>; Defect::ALL.len()],
    /// The first ids that aren't in the registry.
    unknown_ids: ArrayVec<SchemaId, { FEW_IDS + 1 }>,
}

/// The first records with one defect, and their messages.
#[derive(Debug, Default)]
pub struct BadRecords {
    pub messages: Tally,
    pub records: Vec<BadRecord>,
}

#[derive(Debug)]
pub struct BadRecord {
    pub bad: BadValue,
    pub partition: i64,
    /// `None` until a response has it.
    pub offset: Option<Offset>,
    pub batch: BatchIdentity,
    /// Client id and host of the Produce request.
    pub producer: Option<Instance>,
}

/// A batch in a message.
#[derive(Clone, Copy)]
pub(super) struct FoundBatch<'o, 'p> {
    pub message: &'o Observation<'p>,
    /// The field with the records of its partition.
    pub field: &'o Fact<'p>,
    pub place: Place,
    pub batch: &'o BatchValues,
    pub sighting: Sighting,
}

impl Decoded {
    /// The records with a defect, if there are any.
    pub fn bad_records(&self, defect: Defect) -> Option<&BadRecords> {
        let known = self.by_defect.get(defect as usize)?.as_deref()?;
        (!known.records.is_empty()).then_some(known)
    }

    pub fn has_few_unknown_ids(&self) -> bool {
        self.unknown_ids.len() <= FEW_IDS
    }

    /// Keeps the most definite answer of the registry.
    pub(super) fn learn_subject(&mut self, subject: &Subject) {
        if *subject > self.subject {
            self.subject = subject.clone();
        }
    }

    /// Adds a record that no earlier message had.
    pub(super) fn add_bad_record(&mut self, found: FoundBatch<'_, '_>, bad: &BadValue) {
        if let Detail::UnknownSchema(id) = bad.detail
            && !self.unknown_ids.contains(&id)
            && !self.unknown_ids.is_full()
        {
            self.unknown_ids.push(id);
        }
        let Some(known) = self.records_like(bad) else { return };
        known.messages.is_selected |= found.message.is_match;
        known.messages.extend_to(found.message.time);
        if known.records.len() < MAX_DESCRIBED {
            let (_, partition) = found.place;
            known.messages.add_with(found.message, || Some(found.cite(bad)));
            known.records.push(BadRecord {
                bad: bad.clone(),
                partition,
                offset: found.offset_of(bad),
                batch: found.batch.identity,
                producer: found.producer(),
            });
        }
    }

    /// Adds what another message says about a known record: a fetch has its offset, and a request its producer.
    pub(super) fn complete_bad_record(&mut self, found: FoundBatch<'_, '_>, bad: &BadValue) {
        let Some(known) = self.records_like(bad) else { return };
        known.messages.is_selected |= found.message.is_match;
        if let Some(record) = known.records.iter_mut().find(|record| record.is_same(found, bad)) {
            record.offset = record.offset.or(found.offset_of(bad));
            record.producer = record.producer.or(found.producer());
        }
    }

    fn records_like(&mut self, bad: &BadValue) -> Option<&mut BadRecords> {
        Some(self.by_defect.get_mut(bad.detail.defect() as usize)?.get_or_insert_default())
    }
}

impl BadRecord {
    fn is_same(&self, found: FoundBatch<'_, '_>, bad: &BadValue) -> bool {
        let (_, partition) = found.place;
        if self.partition != partition {
            return false;
        }
        match (self.offset, found.offset_of(bad)) {
            (Some(known), Some(offset)) => known == offset,
            _ => self.batch == found.batch.identity && self.bad.delta == bad.delta,
        }
    }
}

impl FoundBatch<'_, '_> {
    fn offset_of(self, bad: &BadValue) -> Option<Offset> {
        let Sighting::At(base) = self.sighting else { return None };
        base.get().checked_add(bad.delta).map(Offset::new)
    }

    fn producer(self) -> Option<Instance> {
        self.message.is_request().then(|| self.message.instance())
    }

    /// Cites the bad bytes or, if they are compressed, their batch.
    fn cite(self, bad: &BadValue) -> CitedField {
        let mut path = format!("{}[{}]", self.message.path(self.field), self.batch.number);
        if !self.batch.is_legacy {
            path = format!("{path}.records[{}].{}", bad.index, bad.part.name());
        }
        CitedField::new(path, bad.span.unwrap_or(self.batch.span))
    }
}

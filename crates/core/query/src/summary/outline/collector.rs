//! Collects the values of a rule as phrases.

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{Codec, Marks, RecordsOverview, Value};
use kafkascope_protocol::protocol::Side;
use kafkascope_protocol::select::FieldValue;
use kafkascope_protocol::wire::{self, batch::batch_header};
use kafkascope_traffic::conversation::Message;

use super::draft::{Draft, OutlineSlot};
use super::phrases::{Outline, Place, Term, Text, Watermark, hash_of};
use crate::names::code_name;
use crate::summary::errors::StructLabels;
use crate::summary::frame::Frame;
use crate::summary::interpreter::{Collector, Element, State};
use crate::summary::program::Program;
use crate::summary::sense::Sense;
use crate::summary::slot::{AnySlot, Content, MAX_TEXTS, Names, SlotPlan};

/// Elements and errors of a message that get phrases.
const MAX_ELEMENTS: usize = 1 << 16;

/// Makes the outline of one message.
pub(super) struct PhraseCollector<'s, 'm, 'p> {
    pub(super) program: &'s Program<'p>,
    pub(super) message: &'s Message<'m, 'p>,
    pub(super) found: Found,
    pub(super) scratch: &'s mut Scratch,
    pub(super) outline: &'s mut Outline,
}

/// What was seen of the message so far, apart from its phrases.
#[derive(Debug, Default)]
pub(super) struct Found {
    elements: usize,
    /// The first timestamp of the oldest batch.
    oldest_batch: Option<i64>,
    /// The last topic and partition that were named, and the offsets of that partition.
    topic: Text,
    partition: i64,
    high_watermark: Option<i64>,
    last_stable: Option<i64>,
    first_offset: Option<i64>,
    next_offset: Option<i64>,
}

/// Lists that are reused for each message to avoid allocations.
#[derive(Debug, Default)]
pub(super) struct Scratch {
    draft: Vec<Term>,
    codes: Vec<i64>,
    /// Codecs and other properties of batches, which get phrases of their own.
    batch_words: Vec<&'static str>,
}

impl Collector for PhraseCollector<'_, '_, '_> {
    type Slot = OutlineSlot;

    fn clear(&mut self) {
        self.found = Found::default();
        self.scratch.codes.clear();
        self.scratch.batch_words.clear();
        self.outline.clear();
    }

    fn fill(&mut self, filled: &mut OutlineSlot, plan: &SlotPlan, value: &FieldValue<'_>, _: bool, names: Names<'_>) {
        // Requests name any mix of partitions. A list in a response, such as an assignment, means something as a whole.
        if let FieldValue::Value(Value::Int(partition)) = value
            && plan.many
            && plan.sense == Sense::Partition
            && self.message.side() == Side::Request
        {
            if self.has_room() {
                filled.add_element(&[&[Term::Number(Sense::Partition, *partition)]]);
            }
            return;
        }
        if let Some(number) = plan.single_number(value, names) {
            let is_duration = plan.sense == Sense::Nanoseconds;
            filled.number = Some(if is_duration { number.saturating_mul(Time::MILLISECOND) } else { number });
            if plan.sense == Sense::Partition {
                self.found.partition = number;
            }
            return;
        }
        filled.slot.add(plan, value, false, names);
        if let (FieldValue::Value(Value::Records(Some(bytes))), Content::Records(batches)) =
            (value, filled.slot.content())
        {
            self.add_batches(bytes, &batches);
        }
        // The watermarks of its partitions need the name of a topic.
        let is_topic = plan.sense == Sense::Topic && !plan.many;
        if is_topic && self.program.has_watermarks && filled.is_filled() && !self.outline.is_incomplete {
            self.found.topic = self.outline.write(|out| filled.slot.write(plan, out));
        }
    }

    fn add_element(&mut self, block: &mut OutlineSlot, element: Element<'_, OutlineSlot>) {
        let Element { frame, has_failed, .. } = element;
        let high_watermark = self.found.high_watermark.take();
        let last_stable = self.found.last_stable.take();
        let first_offset = self.found.first_offset.take();
        let next_offset = self.found.next_offset.take();
        // An outer element is still needed for the inner ones that had room.
        let has_elements = frame.slots.iter().any(OutlineSlot::has_elements);
        if has_failed || !has_elements && !self.has_room() {
            return;
        }
        if let Some(high) = high_watermark {
            let Found { topic, partition, .. } = self.found;
            let place = Place { topic: hash_of(self.outline.text(topic)), partition, generation: 0 };
            self.outline.watermarks.push(Watermark { place, topic, high, last_stable, first_offset, next_offset });
        }
        let mut draft = Draft::new(&mut self.scratch.draft, self.outline);
        let mut has_text = false;
        for piece in &frame.plan.pieces {
            has_text |= draft.add_piece(&frame, piece);
        }
        if has_text {
            draft.expand(frame.slots, |_, parts| block.add_element(&parts));
        }
    }

    fn add_errors(&mut self, open: &[StructLabels], bytes: &[u8], names: Names<'_>) {
        let Some(own) = open.last() else { return };
        for code in own.codes() {
            self.outline.has_failure |= own.has_failure();
            if !self.has_room() {
                return;
            }
            if !self.scratch.codes.contains(&code) && self.scratch.codes.len() < MAX_TEXTS as usize {
                self.scratch.codes.push(code);
                self.outline.errors ^= hash_of(code);
            }
            let name = StructLabels::name_of(open, bytes, names.topics);
            let number = own.number();
            let mut phrase = self.outline.phrase();
            if !name.is_empty() {
                phrase = phrase.text(if number.is_some() { Sense::Topic } else { Sense::Plain }, &name);
            }
            if let Some(number) = number {
                phrase = phrase.words("[").number(Sense::Partition, number).words("]");
            }
            if !name.is_empty() || number.is_some() {
                phrase = phrase.words(": ");
            }
            let code_name = code_name(names.catalog, "ErrorCode", code);
            if code_name.parse::<i64>().is_ok() {
                phrase = phrase.words("error ");
            }
            phrase = phrase.words(&code_name);
            let explanation = own.message(bytes);
            if !explanation.is_empty() {
                phrase = phrase.words(" (").text(Sense::Plain, explanation.trim_end_matches('.')).words(")");
            }
            phrase.end();
        }
    }

    fn set_high_watermark(&mut self, offset: i64) {
        self.found.high_watermark = Some(offset);
    }

    fn set_last_stable(&mut self, offset: i64) {
        self.found.last_stable = Some(offset);
    }
}

impl PhraseCollector<'_, '_, '_> {
    /// Adds the phrases of the message itself, and those that every outline can have.
    pub(super) fn finish(&mut self, state: &State<OutlineSlot>) {
        if let Some(frame) = state.top_frame(self.program) {
            let has_all_values = !state.anomalies.is_incomplete && !self.outline.is_incomplete;
            self.add_pieces(&frame, has_all_values && self.scratch.codes.is_empty());
        }
        let Self { program, message, found, scratch, outline } = self;
        // Without the rest, nothing shows which records a partition has.
        if state.anomalies.is_incomplete {
            outline.watermarks.clear();
        }
        for word in &scratch.batch_words {
            outline.phrase().words(word).end();
        }
        if let Some(oldest) = found.oldest_batch {
            let age = message.time.period(Time::MILLISECOND).saturating_sub(oldest);
            outline.phrase().words("first record ").number(Sense::Age, age).words(" old").end();
        }
        if outline.phrases.iter().all(|phrase| phrase.place.is_none())
            && let Some(topics) = message.session_topics()
        {
            for topic in topics.iter() {
                let start = outline.terms.len();
                let topic = outline.store(topic);
                outline.terms.push(Term::Text(Sense::Topic, topic));
                outline.end_phrase(start, true);
            }
        }
        if state.throttle_ms > 0 {
            outline.is_throttled = true;
            let throttle = state.throttle_ms.saturating_mul(Time::MILLISECOND);
            outline.phrase().words("throttled for ").number(Sense::Nanoseconds, throttle).end();
        }
        let is_ok = program.has_errors()
            && message.side() == Side::Response
            && !state.anomalies.is_incomplete
            && !message.layout.marks.has(Marks::OTHER_SUBJECTS);
        if is_ok && outline.phrases.is_empty() {
            outline.phrase().words("ok").end();
        }
        if message.topics.has_generations() {
            let cluster = message.topics.known_cluster(message.broker, message.connection.0);
            outline.add_generations(|name| message.topic_generation(cluster, name.as_bytes()));
        }
    }

    fn add_pieces(&mut self, frame: &Frame<'_, OutlineSlot>, is_complete: bool) {
        for piece in frame.pieces(is_complete) {
            let mut draft = Draft::new(&mut self.scratch.draft, self.outline);
            if !draft.add_piece(frame, piece) {
                continue;
            }
            draft.expand(frame.slots, |outline, parts| {
                let start = outline.terms.len();
                for part in parts {
                    outline.terms.extend_from_slice(part);
                }
                if outline.terms.len() > start {
                    outline.end_phrase(start, false);
                }
            });
        }
    }

    /// Counts an element, and returns whether there is room for it.
    fn has_room(&mut self) -> bool {
        self.found.elements += 1;
        self.outline.is_incomplete |= self.found.elements > MAX_ELEMENTS;
        !self.outline.is_incomplete
    }

    fn add_batches(&mut self, bytes: &[u8], batches: &RecordsOverview) {
        if bytes.is_empty() {
            return;
        }
        self.outline.records = self.outline.records.saturating_add(batches.records);
        self.outline.record_bytes = self.outline.record_bytes.saturating_add(batches.bytes);
        self.found.first_offset = batches.offsets.map(|(first, _)| first);
        self.found.next_offset = batches.offsets.map(|(_, last)| last.saturating_add(1));
        if batches.batches > 0
            && self.message.side() == Side::Request
            && let Some(header) = wire::read(bytes, batch_header)
            && header.base_timestamp >= 0
        {
            let oldest = self.found.oldest_batch.unwrap_or(i64::MAX);
            self.found.oldest_batch = Some(oldest.min(header.base_timestamp));
        }
        let [aborts, commits, other_controls] = batches.control_batches;
        let has_whole = batches.offsets.is_some();
        let is_cut = batches.is_partial && !ends_with_padding(bytes);
        let properties = [
            (batches.is_transactional, "transactional"),
            (aborts > 0, "abort marker"),
            (commits > 0, "commit marker"),
            (other_controls > 0, "control batch"),
            (is_cut && has_whole, "last batch incomplete"),
            (is_cut && !has_whole, "only part of a batch"),
            (batches.is_damaged, "damaged batch"),
        ];
        let codecs = batches.codecs().filter(|codec| *codec != Codec::NONE).map(Codec::name);
        for word in codecs.chain(properties.into_iter().filter(|(applies, _)| *applies).map(|(_, word)| word)) {
            if !self.scratch.batch_words.contains(&word) {
                self.scratch.batch_words.push(word);
            }
        }
    }
}

/// Whether what follows the complete batches is padding. A broker that converts batches to an older format fills the
/// size that it has announced with the start of a message at offset -1.
fn ends_with_padding(records: &[u8]) -> bool {
    let mut rest = records;
    while let Some(after) = after_first_batch(rest) {
        rest = after;
    }
    rest.iter().take(size_of::<i64>()).all(|byte| *byte == u8::MAX)
}

/// `None` if the first batch is incomplete.
fn after_first_batch(records: &[u8]) -> Option<&[u8]> {
    let (_offset, rest) = records.split_first_chunk::<8>()?;
    let (length, rest) = rest.split_first_chunk::<4>()?;
    rest.get(u32::from_be_bytes(*length) as usize..)
}

//! Fills the slots of a rule, and turns them into phrases.

use std::sync::LazyLock;

use foldhash::HashMap;
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{Codec, DecodeOptions, Fault, Marks, Member, Part, RecordsOverview, Span, Value};
use kafkascope_protocol::protocol::{Catalog, Plan, Side};
use kafkascope_protocol::select::{FieldConsumer, FieldValue, PlanMap, ScopeId};
use kafkascope_protocol::wire::{self, batch::batch_header};
use kafkascope_traffic::conversation::Message;

use super::{Outline, Place, Sense, Term, Text, Watermark, count_terms, hash_of};
use crate::names::code_name;
use crate::summary::collector::Anomalies;
use crate::summary::collector::payload::PayloadSummarizer;
use crate::summary::errors::StructLabels;
use crate::summary::note::{Note, for_each_note};
use crate::summary::program::{Action, FramePlan, Op, Program, Target};
use crate::summary::rule::Format;
use crate::summary::slot::{Content, MAX_TEXTS, Names, Slot, SlotPlan};
use crate::summary::{RULES, Summarizer, rule_of, rules_in, write_text};

static OUTLINES: &str = include_str!("../../../data/outlines.tsv");
static OUTLINE_RULES: LazyLock<HashMap<&str, &str>> = LazyLock::new(|| rules_in(OUTLINES).collect());

/// Elements and errors of a message that get phrases.
const MAX_ELEMENTS: usize = 1 << 16;
/// Characters of the path of a malformed field.
const MAX_PATH: usize = 120;

/// Makes the outlines of messages on one thread.
#[derive(Debug)]
pub struct Outliner<'p> {
    catalog: &'p Catalog,
    programs: PlanMap<'p, Program<'p>>,
    payloads: PayloadSummarizer<'p>,
    /// For messages whose fields can't be trusted or shown one by one.
    summarizer: Summarizer<'p>,
    state: State,
    outline: Outline,
}

/// What was read of a message so far. Reused to avoid allocations.
#[derive(Debug, Default)]
struct State {
    /// The slots of all open frames, followed by unused ones.
    slots: Vec<FilledSlot>,
    frames: Vec<OpenFrame>,
    labels: Vec<StructLabels>,
    anomalies: Anomalies,
    draft: Draft,
    found: Found,
    codes: Vec<i64>,
    /// Codecs and other properties of batches, which get phrases of their own.
    batch_words: Vec<&'static str>,
}

#[derive(Debug, Default)]
struct Found {
    elements: usize,
    throttle_ms: i64,
    /// The first timestamp of the oldest batch.
    oldest_batch: Option<i64>,
    /// The last topic and partition that were named, and the offsets of that partition.
    topic: Text,
    partition: i64,
    high_watermark: Option<i64>,
    last_stable: Option<i64>,
    next_offset: Option<i64>,
}

#[derive(Debug, Default)]
struct FilledSlot {
    slot: Slot,
    /// A single integer, which stays a number.
    number: Option<i64>,
    /// For a block: the terms of its elements, and where each one ends.
    terms: Vec<Term>,
    ends: Vec<usize>,
}

#[derive(Debug, Clone, Copy)]
struct OpenFrame {
    plan: u16,
    /// The positions of its slots.
    base: usize,
    end: usize,
    has_failed: bool,
}

/// A phrase that is repeated for each element of its first block.
#[derive(Debug, Default)]
struct Draft {
    terms: Vec<Term>,
    block: Option<Block>,
}

#[derive(Debug, Clone, Copy)]
struct Block {
    /// Where its elements belong among the terms of the draft.
    position: usize,
    slot: usize,
}

impl<'p> Outliner<'p> {
    pub fn new(catalog: &'p Catalog) -> Self {
        Self {
            catalog,
            programs: PlanMap::default(),
            payloads: PayloadSummarizer::default(),
            summarizer: Summarizer::new(catalog).with_short_members(),
            state: State::default(),
            outline: Outline::default(),
        }
    }

    /// The result can get more phrases. Clone it to keep it.
    pub fn outline(&mut self, message: &Message<'_, 'p>) -> &mut Outline {
        self.outline.clear();
        let has_token = !message.layout.context.mechanism.is_empty();
        match message.layout.body {
            Some(plan) if !has_token => self.read(message, plan),
            _ => self.summarize(message),
        }
        &mut self.outline
    }

    fn read(&mut self, message: &Message<'_, 'p>, plan: &'p Plan) {
        let Self { catalog, programs, payloads, state, outline, .. } = self;
        let program = programs.get_or_insert_with(plan, || compile(plan));
        state.clear();
        let mut reader = Reader { program, catalog, message, payloads, state, outline };
        program.selection.read((&message.layout, message.frame), message.size(), &mut reader);
        if reader.state.anomalies.faults > 0 || reader.state.anomalies.trailing > 0 {
            self.outline.clear();
            return self.summarize(message);
        }
        reader.finish();
    }

    /// Makes each text of the summary one value.
    fn summarize(&mut self, message: &Message<'_, 'p>) {
        let summary = self.summarizer.summarize(message);
        let outline = &mut self.outline;
        outline.is_faulty = summary.is_faulty;
        if !summary.errors.is_empty() {
            outline.has_failure = true;
            outline.errors = 1;
        }
        if message.layout.body.is_none() && message.answers_earlier_request() {
            return outline.phrase().words("response not decoded").end();
        }
        for text in [summary.errors, summary.text] {
            if !text.is_empty() {
                outline.phrase().text(Sense::Plain, text).end();
            }
        }
        if !summary.is_faulty {
            return add_notes(outline, message, &self.summarizer.collected.anomalies);
        }
        let mut field = String::new();
        write_text(&mut field, self.summarizer.faulty_field.as_bytes(), MAX_PATH);
        match field.as_str() {
            "" => outline.phrase().words("malformed").end(),
            "_trailing" => outline.phrase().words("malformed by extra bytes at the end").end(),
            _ => outline.phrase().words("malformed field ").text(Sense::Plain, &field).end(),
        }
    }
}

fn add_notes(outline: &mut Outline, message: &Message<'_, '_>, anomalies: &Anomalies) {
    for_each_note(message, anomalies, |note| {
        let words = match note {
            Note::MissingBytes(_) => "partly captured",
            // The other half of the exchange shows that.
            Note::RequestNotSeen { .. } => return,
            Note::AssumedVersion(_) => "decoded as an older version",
            Note::UndecodedBytes(_) => "not decoded",
            Note::TrailingBytes(_) => "extra bytes at the end",
            Note::Other(words) => words,
        };
        outline.phrase().words(words).end();
    });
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

fn compile(plan: &Plan) -> Program<'_> {
    let rules = if OUTLINE_RULES.contains_key(&*plan.name) { &OUTLINE_RULES } else { &RULES };
    let mut rule = rule_of(rules, plan);
    rule.shorten_members();
    let mut program = Program::new(plan, &rule);
    program.select_watermarks();
    program
}

impl State {
    fn clear(&mut self) {
        self.frames.clear();
        self.labels.clear();
        self.anomalies.clear();
        self.codes.clear();
        self.batch_words.clear();
        self.found = Found::default();
    }
}

impl FilledSlot {
    fn clear(&mut self) {
        self.slot.clear();
        self.number = None;
        self.terms.clear();
        self.ends.clear();
    }

    fn is_filled(&self) -> bool {
        self.number.is_some() || !self.ends.is_empty() || self.slot.is_filled()
    }

    fn elements(&self) -> impl Iterator<Item = &[Term]> {
        let starts = std::iter::once(0).chain(self.ends.iter().copied());
        starts.zip(&self.ends).map(|(start, end)| self.terms.get(start..*end).unwrap_or_default())
    }
}

impl Draft {
    fn clear(&mut self) {
        self.terms.clear();
        self.block = None;
    }

    /// Adds the first alternative whose slots are all filled, and returns whether there is one.
    fn add_piece(&mut self, piece: &[Vec<Op>], plan: &FramePlan, slots: &[FilledSlot], outline: &mut Outline) -> bool {
        let Some(ops) = piece.iter().find(|ops| is_filled(ops, slots)) else { return false };
        if !self.terms.is_empty() || self.block.is_some() {
            self.terms.push(Term::Words(outline.store(", ")));
        }
        self.add_ops(ops, plan, slots, outline);
        true
    }

    fn add_ops(&mut self, ops: &[Op], plan: &FramePlan, slots: &[FilledSlot], outline: &mut Outline) {
        for op in ops {
            match op {
                Op::Literal(words) => self.terms.push(Term::Words(outline.store(words))),
                Op::Optional(inner) if is_filled(inner, slots) => self.add_ops(inner, plan, slots, outline),
                Op::Optional(_) => {}
                Op::Slot(candidates) => {
                    if let Some(index) = first_filled(candidates, slots)
                        && let Some((slot, plan)) = slots.get(index).zip(plan.slots.get(index))
                    {
                        self.add_slot(index, slot, plan, outline);
                    }
                }
            }
        }
    }

    fn add_slot(&mut self, index: usize, filled: &FilledSlot, plan: &SlotPlan, outline: &mut Outline) {
        if let Some(number) = filled.number {
            return self.terms.push(Term::Number(plan.sense, number));
        }
        if !filled.ends.is_empty() {
            return self.add_block(index, filled, outline);
        }
        let bytes = |bytes: u64| Term::Number(Sense::Bytes, i64::try_from(bytes).unwrap_or(i64::MAX));
        match (&plan.format, filled.slot.content()) {
            (Format::Text(words), _) => self.terms.push(Term::Words(outline.store(words))),
            (Format::Count { one, many }, Content::Total(count)) => {
                self.terms.extend(count_terms(outline, count, one, many));
            }
            (_, Content::Total(size)) => self.terms.push(bytes(size)),
            // The headers of compressed legacy messages don't have the number of their records.
            (_, Content::Records(batches)) if batches.compressed_messages > 0 => self.terms.push(bytes(batches.bytes)),
            (_, Content::Records(batches)) => {
                self.terms.extend(count_terms(outline, batches.records, "record", "records"));
                self.terms.extend([Term::Words(outline.store(", ")), bytes(batches.bytes)]);
            }
            (_, Content::Other) => {
                self.terms.push(Term::Text(plan.sense, outline.write(|out| filled.slot.write(plan, out))));
            }
        }
    }

    fn add_block(&mut self, slot: usize, filled: &FilledSlot, outline: &mut Outline) {
        if self.block.is_none() {
            self.block = Some(Block { position: self.terms.len(), slot });
            return;
        }
        // Combining the elements of two blocks would take quadratic time, so further blocks are lists.
        for (position, element) in filled.elements().take(MAX_TEXTS as usize).enumerate() {
            if position > 0 {
                self.terms.push(Term::Words(outline.store(", ")));
            }
            self.terms.extend_from_slice(element);
        }
        if filled.ends.len() > MAX_TEXTS as usize {
            self.terms.push(Term::Words(outline.store(", …")));
        }
    }

    /// Passes on the parts of each phrase.
    fn expand(&self, slots: &[FilledSlot], mut receive: impl FnMut([&[Term]; 3])) {
        let Some(block) = self.block else { return receive([&self.terms, &[], &[]]) };
        let (before, after) = self.terms.split_at_checked(block.position).unwrap_or_default();
        for element in slots.get(block.slot).into_iter().flat_map(FilledSlot::elements) {
            receive([before, element, after]);
        }
    }
}

fn is_filled(ops: &[Op], slots: &[FilledSlot]) -> bool {
    ops.iter().all(|op| match op {
        Op::Literal(_) | Op::Optional(_) => true,
        Op::Slot(candidates) => first_filled(candidates, slots).is_some(),
    })
}

fn first_filled(candidates: &[u16], slots: &[FilledSlot]) -> Option<usize> {
    let mut indices = candidates.iter().map(|index| usize::from(*index));
    indices.find(|index| slots.get(*index).is_some_and(FilledSlot::is_filled))
}

struct Reader<'s, 'm, 'p> {
    program: &'s Program<'p>,
    catalog: &'p Catalog,
    message: &'s Message<'m, 'p>,
    payloads: &'s mut PayloadSummarizer<'p>,
    state: &'s mut State,
    outline: &'s mut Outline,
}

impl<'s> Reader<'s, '_, '_> {
    fn plan(&self, frame: OpenFrame) -> Option<&'s FramePlan> {
        self.program.frames.get(usize::from(frame.plan))
    }

    fn open_frame(&mut self, plan: u16) {
        let state = &mut *self.state;
        let base = state.frames.last().map_or(0, |outer| outer.end);
        let end = base + self.program.frames.get(usize::from(plan)).map_or(0, |frame| frame.slots.len());
        if state.slots.len() < end {
            state.slots.resize_with(end, FilledSlot::default);
        }
        state.slots.get_mut(base..end).unwrap_or_default().iter_mut().for_each(FilledSlot::clear);
        state.frames.push(OpenFrame { plan, base, end, has_failed: false });
    }

    /// Counts an element, and returns whether there is room for it.
    fn has_room(&mut self) -> bool {
        self.state.found.elements += 1;
        self.outline.is_incomplete |= self.state.found.elements > MAX_ELEMENTS;
        !self.outline.is_incomplete
    }

    /// Ends the frame of an element, and passes its phrases to the slot of the block.
    fn close_frame(&mut self, target: Target) {
        let Some(own) = self.state.frames.pop() else { return };
        let found = &mut self.state.found;
        let high_watermark = found.high_watermark.take();
        let last_stable = found.last_stable.take();
        let next_offset = found.next_offset.take();
        let Some(plan) = self.plan(own) else { return };
        // An outer element is still needed for the inner ones that had room.
        let has_elements =
            self.state.slots.get(own.base..own.end).into_iter().flatten().any(|slot| !slot.ends.is_empty());
        if own.has_failed || !has_elements && !self.has_room() {
            return;
        }
        let State { slots, frames, draft, found, .. } = &mut *self.state;
        if let Some(high) = high_watermark {
            let place = Place { topic: hash_of(self.outline.text(found.topic)), partition: found.partition };
            self.outline.watermarks.push(Watermark { place, topic: found.topic, high, last_stable, next_offset });
        }
        let Some((outer_slots, own_slots)) = slots.split_at_mut_checked(own.base) else { return };
        let outer = frames.get(usize::from(target.level));
        let Some(block) = outer.and_then(|outer| outer_slots.get_mut(outer.base + usize::from(target.slot))) else {
            return;
        };
        draft.clear();
        let mut has_text = false;
        for piece in &plan.pieces {
            has_text |= draft.add_piece(piece, plan, own_slots, self.outline);
        }
        if has_text {
            draft.expand(own_slots, |parts| {
                for part in parts {
                    block.terms.extend_from_slice(part);
                }
                block.ends.push(block.terms.len());
            });
        }
    }

    fn slot(&mut self, target: Target) -> Option<(&mut FilledSlot, &'s SlotPlan)> {
        let frame = *self.state.frames.get(usize::from(target.level))?;
        let plan = self.plan(frame)?.slots.get(usize::from(target.slot))?;
        Some((self.state.slots.get_mut(frame.base + usize::from(target.slot))?, plan))
    }

    fn fill(&mut self, target: Target, value: &FieldValue<'_>) {
        let names = Names { catalog: self.catalog, topics: self.message.topics };
        let is_request = self.message.side() == Side::Request;
        let Some((filled, plan)) = self.slot(target) else { return };
        // Requests name any mix of partitions. A list in a response, such as an assignment, means something as a whole.
        if let FieldValue::Value(Value::Int(partition)) = value
            && is_request
            && plan.many
            && plan.sense == Sense::Partition
        {
            if self.has_room()
                && let Some((filled, _)) = self.slot(target)
            {
                filled.terms.push(Term::Number(Sense::Partition, *partition));
                filled.ends.push(filled.terms.len());
            }
            return;
        }
        if let Some(number) = plan.single_number(value, names) {
            let is_duration = plan.sense == Sense::Nanoseconds;
            filled.number = Some(if is_duration { number.saturating_mul(Time::MILLISECOND) } else { number });
            if plan.sense == Sense::Partition {
                self.state.found.partition = number;
            }
            return;
        }
        filled.slot.add(plan, value, false, names);
        if let (FieldValue::Value(Value::Records(Some(bytes))), Content::Records(batches)) =
            (value, filled.slot.content())
        {
            self.add_batches(bytes, &batches);
        } else if plan.sense == Sense::Topic && !plan.many && !self.outline.is_incomplete {
            self.remember_topic(target, plan);
        }
    }

    /// Keeps the name of a topic for the watermarks of its partitions.
    fn remember_topic(&mut self, target: Target, plan: &SlotPlan) {
        let state = &mut *self.state;
        let frame = state.frames.get(usize::from(target.level));
        let filled = frame.and_then(|frame| state.slots.get(frame.base + usize::from(target.slot)));
        if let Some(filled) = filled.filter(|filled| self.program.has_watermarks && filled.is_filled()) {
            state.found.topic = self.outline.write(|out| filled.slot.write(plan, out));
        }
    }

    fn add_batches(&mut self, bytes: &[u8], batches: &RecordsOverview) {
        if bytes.is_empty() {
            return;
        }
        self.outline.records = self.outline.records.saturating_add(batches.records);
        self.outline.record_bytes = self.outline.record_bytes.saturating_add(batches.bytes);
        let found = &mut self.state.found;
        found.next_offset = batches.offsets.map(|(_, last)| last.saturating_add(1));
        if batches.batches > 0
            && self.message.side() == Side::Request
            && let Some(header) = wire::read(bytes, batch_header)
            && header.base_timestamp >= 0
        {
            let oldest = found.oldest_batch.unwrap_or(i64::MAX);
            found.oldest_batch = Some(oldest.min(header.base_timestamp));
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
            if !self.state.batch_words.contains(&word) {
                self.state.batch_words.push(word);
            }
        }
    }

    /// Adds a phrase for each error of the struct that ends.
    fn add_errors(&mut self) {
        let Some(own) = self.state.labels.last().copied() else { return };
        for code in own.codes() {
            self.outline.has_failure |= own.has_failure();
            if !self.has_room() {
                return;
            }
            if !self.state.codes.contains(&code) && self.state.codes.len() < MAX_TEXTS as usize {
                self.state.codes.push(code);
                self.outline.errors ^= hash_of(code);
            }
            let name = StructLabels::name_of(&self.state.labels, self.message.frame, self.message.topics);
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
            let code_name = code_name(self.catalog, "ErrorCode", code);
            if code_name.parse::<i64>().is_ok() {
                phrase = phrase.words("error ");
            }
            phrase = phrase.words(&code_name);
            let explanation = own.message(self.message.frame);
            if !explanation.is_empty() {
                phrase = phrase.words(" (").text(Sense::Plain, explanation.trim_end_matches('.')).words(")");
            }
            phrase.end();
        }
    }

    /// Adds the phrases of the message itself, and those that every outline can have.
    fn finish(&mut self) {
        self.add_pieces();
        let Self { message, state, outline, .. } = self;
        // Without the rest, nothing shows which records a partition has.
        if state.anomalies.is_incomplete {
            outline.watermarks.clear();
        }
        for word in &state.batch_words {
            outline.phrase().words(word).end();
        }
        if let Some(oldest) = state.found.oldest_batch {
            let age = message.time.nanoseconds().saturating_sub(oldest.saturating_mul(Time::MILLISECOND));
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
        if state.found.throttle_ms > 0 {
            outline.is_throttled = true;
            let throttle = state.found.throttle_ms.saturating_mul(Time::MILLISECOND);
            outline.phrase().words("throttled for ").number(Sense::Nanoseconds, throttle).end();
        }
        let is_ok = self.program.has_errors()
            && message.side() == Side::Response
            && !state.anomalies.is_incomplete
            && !message.layout.marks.has(Marks::OTHER_SUBJECTS);
        if is_ok && outline.phrases.is_empty() {
            outline.phrase().words("ok").end();
        }
        add_notes(outline, message, &state.anomalies);
    }

    fn add_pieces(&mut self) {
        let Some(plan) = self.state.frames.first().and_then(|frame| self.plan(*frame)) else { return };
        let State { slots, draft, codes, anomalies, .. } = &mut *self.state;
        // Alternatives such as `no records` are wrong if the message reports an error instead, or is incomplete.
        let is_complete = codes.is_empty() && !anomalies.is_incomplete && !self.outline.is_incomplete;
        for piece in &plan.pieces {
            let usable = if is_complete { piece.as_slice() } else { piece.get(..1).unwrap_or_default() };
            draft.clear();
            if !draft.add_piece(usable, plan, slots, self.outline) {
                continue;
            }
            draft.expand(slots, |parts| {
                let start = self.outline.terms.len();
                for part in parts {
                    self.outline.terms.extend_from_slice(part);
                }
                if self.outline.terms.len() > start {
                    self.outline.end_phrase(start, false);
                }
            });
        }
    }
}

impl<'p> FieldConsumer<'p, Action> for Reader<'_, '_, 'p> {
    fn field(&mut self, action: &Action, member: Member<'p>, value: FieldValue<'_>, span: Span) {
        let found = &mut self.state.found;
        match (*action, value, member) {
            (Action::Fill(target), ..) => self.fill(target, &value),
            (Action::Error(role), FieldValue::Value(value), Member::Field(field)) => {
                if let Some(labels) = self.state.labels.last_mut()
                    && labels.add(role, field, value, span)
                    && labels.is_block
                    && let Some(frame) = self.state.frames.last_mut()
                {
                    frame.has_failed = true;
                }
            }
            (Action::Throttle, FieldValue::Value(Value::Int(milliseconds)), _) => found.throttle_ms = milliseconds,
            (Action::HighWatermark, FieldValue::Value(Value::Int(offset @ 0..)), _) => {
                found.high_watermark = Some(offset);
            }
            (Action::LastStable, FieldValue::Value(Value::Int(offset @ 0..)), _) => found.last_stable = Some(offset),
            _ => {}
        }
    }

    fn reset(&mut self) {
        self.state.clear();
        self.outline.clear();
    }

    fn payload(&mut self, action: &Action, member: Member<'p>, value: Value<'_>, (plan, offset): (&'p Plan, u32)) {
        let bytes = PayloadSummarizer::readable(self.message.frame, offset, member, value, plan);
        let summary = bytes.and_then(|bytes| self.payloads.summarize(self.catalog, self.message.topics, plan, bytes));
        match (summary, action) {
            (Some(text), Action::Fill(target)) => {
                if let Some((filled, _)) = self.slot(*target) {
                    filled.slot.next_text(false, |out| out.push_str(&text));
                }
            }
            _ => self.field(action, member, FieldValue::Value(value), Span { buffer: 0, start: 0, len: 0 }),
        }
    }

    fn enter(&mut self, scope: ScopeId, element: Option<u32>) {
        let plan = self.program.scope(scope);
        if plan.has_errors {
            self.state.labels.push(StructLabels::new(element, plan.block.is_some()));
        }
        if scope == ScopeId::TOP {
            self.open_frame(0);
        } else if let Some((frame, _)) = plan.block {
            self.open_frame(frame);
        }
    }

    fn leave(&mut self, scope: ScopeId) {
        let plan = self.program.scope(scope);
        if plan.has_errors {
            self.add_errors();
            self.state.labels.pop();
        }
        if let Some((_, target)) = plan.block {
            self.close_frame(target);
        }
    }

    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(DecodeOptions { internal_only: true, ..DecodeOptions::new(self.catalog) })
    }

    fn part(&mut self, part: Part<'_>, span: Span) {
        self.state.anomalies.add_part(part, span);
    }

    fn fault(&mut self, fault: &Fault) {
        self.state.anomalies.add_fault(fault);
    }
}

//! The leaves of a message as rows with a path, a byte range, bytes and a value. No tree is built, and all rows share
//! a few buffers.

mod path;
mod survey;
mod texts;
pub mod tree_paths;

use kafkascope_protocol::datum::schemaless;
use kafkascope_protocol::dissect::{
    DecodeOptions, Fault, FaultSummary, Format, Member, MessageLayout, Part, SchemaValue, Scope, Span, Tree, Value,
    Visitor, WireType, dissect,
};
use kafkascope_protocol::protocol::{Field, Plan};
use kafkascope_protocol::values::framing::{Marker, likely_id};
use kafkascope_protocol::values::schemaless::is_schemaless_plan;

use self::path::Path;
use self::survey::Survey;
use self::texts::{Buffers, Texts};
use crate::leaf::{Labels, PartTitle, value_type};

/// A leaf of a message's tree.
#[derive(Debug, Clone, Copy, Default)]
pub struct FieldRow<'r> {
    /// Where the JSON of the message has it: `body.topics[0].name`.
    pub path: &'r str,
    /// Its type on the wire.
    pub ty: &'r str,
    /// 0 for the frame, or the number of a decompressed buffer.
    pub buffer: u32,
    /// The position of its first byte in that buffer.
    pub offset: u32,
    /// The number of its bytes.
    pub length: u32,
    /// Its bytes, unless they are withheld.
    pub hex: Option<&'r str>,
    /// The number or text that trees show.
    pub value: Option<&'r str>,
    /// What the value stands for, or why it is missing or doubtful.
    pub label: Option<&'r str>,
}

/// The label of a secret.
const WITHHELD: &str = "withheld";
/// The label of a value that an earlier mistake has probably shifted.
const UNREADABLE: &str = "unreadable";
/// The label of a value that is wrong itself, such as a checksum.
const FAULT: &str = "fault";
/// The label of the last captured bytes of a message whose end is missing.
const TRUNCATED: &str = "truncated";

/// Avro's nulls and empty records have no bytes, so a small message could have billions of them. Beyond the size of the
/// largest tree, each byte pays for this many nodes.
const NODES_PER_BYTE: usize = 4;

/// Reads the rows of messages on one thread.
#[derive(Debug, Default)]
pub struct FieldReader {
    path: Path,
    texts: Texts,
    buffers: Buffers,
    /// Tags, keys and branches come before their field, so their rows wait for its name.
    prefixes: Vec<Prefix>,
}

#[derive(Debug, Clone, Copy)]
struct Prefix {
    part: Part<'static>,
    span: Span,
}

impl FieldReader {
    /// Passes the rows of a message to `add`, in wire order. If the message is malformed, `find_unreadable` is asked
    /// from which offset its values can't be trusted.
    pub fn read<'p>(
        &mut self,
        decoding: DecodeOptions<'p>,
        layout: &MessageLayout<'p>,
        frame: &[u8],
        find_unreadable: &mut dyn FnMut() -> Option<u32>,
        add: &mut dyn FnMut(&FieldRow<'_>),
    ) -> FaultSummary {
        let survey = Survey::of(decoding, layout, frame);
        self.path.clear();
        let mut visitor = FieldVisitor {
            reader: self,
            decoding,
            frame,
            add,
            plan: None,
            first_value_fault: None,
            faults: FaultSummary::default(),
            survey: &survey,
            is_truncated: layout.truncated > 0,
            unreadable_from: if survey.verdict.is_malformed() { find_unreadable() } else { None },
            frame_position: 0,
            nodes_left: Tree::MAX_NODES,
        };
        dissect::<dyn Visitor<'p>>(layout, frame, &mut visitor);
        visitor.faults
    }
}

struct FieldVisitor<'v, 'p> {
    reader: &'v mut FieldReader,
    decoding: DecodeOptions<'p>,
    frame: &'v [u8],
    add: &'v mut dyn FnMut(&FieldRow<'_>),
    /// The plan of the record's key or value that is being decoded.
    plan: Option<&'p Plan>,
    first_value_fault: Option<Fault>,
    faults: FaultSummary,
    survey: &'v Survey<'p>,
    is_truncated: bool,
    unreadable_from: Option<u32>,
    /// The end of the last row in buffer 0.
    frame_position: u32,
    nodes_left: usize,
}

impl<'p> FieldVisitor<'_, 'p> {
    /// Passes on the row that has the current path and texts.
    fn add_row(&mut self, ty: &str, span: Span, is_withheld: bool) {
        self.count_node(span.len);
        if span.buffer == 0 {
            self.frame_position = span.end();
        }
        let FieldReader { path, texts, buffers, .. } = &mut *self.reader;
        let Span { buffer, start: offset, len: length } = span;
        let place = FieldRow { path: path.as_str(), ty, buffer, offset, length, ..FieldRow::default() };
        if is_withheld {
            return (self.add)(&FieldRow { label: Some(WITHHELD), ..place });
        }
        texts.set_hex(buffers.bytes(self.frame, span));
        let is_unreadable = self.unreadable_from.is_some_and(|first| self.frame_position > first);
        let label = if is_unreadable {
            Some(UNREADABLE)
        } else if self.survey.has_mistake_in(span) {
            Some(FAULT)
        } else if self.is_truncated && buffer == 0 && span.end() as usize == self.frame.len() {
            Some(TRUNCATED)
        } else {
            texts.label()
        };
        (self.add)(&FieldRow { hex: Some(texts.hex()), value: texts.value(), label, ..place });
    }

    fn count_node(&mut self, length: u32) {
        if self.nodes_left > 0 {
            self.nodes_left = (self.nodes_left - 1).saturating_add((length as usize).saturating_mul(NODES_PER_BYTE));
        }
    }

    fn add_value(&mut self, member: Member<'p>, value: Value<'_>, format: Option<Format>, span: Span) {
        self.reader.path.enter_member(member);
        self.add_prefixes();
        let labels = Labels { catalog: self.decoding.catalog, topics: self.decoding.topics, plan: self.plan };
        self.reader.texts.set_value(labels, member, value, format);
        self.add_row(value_type(member), span, matches!(value, Value::Withheld(_)));
        self.reader.path.leave();
    }

    fn add_part(&mut self, part: Part<'_>, span: Span, is_withheld: bool) {
        let FieldReader { path, texts, buffers, .. } = &mut *self.reader;
        let bytes = buffers.bytes(self.frame, span);
        let title = PartTitle::of(part, bytes);
        path.enter_part(part, title.name);
        texts.set_part(part, bytes);
        self.add_row(title.ty, span, is_withheld);
        self.reader.path.leave();
    }

    /// Adds the rows that have waited, below the current path.
    fn add_prefixes(&mut self) {
        while !self.reader.prefixes.is_empty() {
            let Prefix { part, span } = self.reader.prefixes.remove(0);
            self.add_part(part, span, false);
        }
    }

    /// Makes a part wait if it belongs to the next field. Returns whether it does.
    fn hold_back(&mut self, part: Part<'_>, span: Span) -> bool {
        // Otherwise, a size is that of the open message or packed array.
        let is_size_of_next = !self.reader.prefixes.is_empty() && !self.reader.path.is_in_array();
        let part = match part {
            Part::Tag(tag) => Part::Tag(tag),
            Part::TagSize(size) => Part::TagSize(size),
            Part::FieldKey { number, wire } => Part::FieldKey { number, wire },
            Part::FieldSize(size) if is_size_of_next => Part::FieldSize(size),
            Part::Marker(Marker::Branch, index) => Part::Marker(Marker::Branch, index),
            _ => return false,
        };
        if !matches!(part, Part::TagSize(_) | Part::FieldSize(_)) {
            // After a fault, the field of the last prefix may never have come.
            self.add_prefixes();
        }
        self.reader.prefixes.push(Prefix { part, span });
        true
    }

    /// Adds bytes that aren't the value of a known field, after their prefixes.
    fn add_other(&mut self, part: Part<'_>, span: Span, is_withheld: bool) {
        match (part, self.plan) {
            (Part::UnknownTag(number, bytes), Some(plan)) => {
                let wire = self.waiting_wire_type();
                self.reader.path.enter_number(number);
                self.add_prefixes();
                if is_schemaless_plan(plan)
                    && let Some((ty, number, _)) = wire.and_then(|wire| schemaless::readings(wire, bytes))
                {
                    self.reader.texts.set_text(&number);
                    self.add_row(ty, span, is_withheld);
                } else {
                    self.reader.texts.set_part(part, bytes);
                    self.add_row("bytes", span, is_withheld);
                }
                self.reader.path.leave();
            }
            (Part::UnknownTag(..), None) => {
                self.reader.path.enter_unknown_tag();
                self.add_prefixes();
                self.add_part(part, span, is_withheld);
                self.reader.path.leave();
            }
            _ => {
                self.add_prefixes();
                self.add_part(part, span, is_withheld);
            }
        }
    }

    fn waiting_wire_type(&self) -> Option<WireType> {
        let Part::FieldKey { wire, .. } = self.reader.prefixes.last()?.part else { return None };
        Some(wire)
    }

    /// Counts a key or value that seems to start with a schema id, for the hint about registries.
    fn count_likely_id(&self, member: Member<'p>, bytes: &[u8]) {
        if likely_id(bytes).is_some()
            && member.field().is_some_and(Field::is_record_part)
            && let Some(decoders) = self.decoding.decoders
            && !decoders.has_registry()
        {
            decoders.likely_ids().add();
        }
    }
}

impl<'p> Visitor<'p> for FieldVisitor<'_, 'p> {
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.decoding)
    }

    fn is_full(&self) -> bool {
        self.nodes_left == 0
    }

    fn enter(&mut self, scope: Scope<'p>, _: u32) {
        self.count_node(0);
        self.reader.path.enter_scope(scope);
        self.add_prefixes();
    }

    fn leave(&mut self, scope: Scope<'p>, _: u32) {
        self.add_prefixes();
        self.reader.path.leave_scope(scope);
        if let Scope::Inflated(_) = scope {
            self.reader.buffers.close();
        }
    }

    fn inflated(&mut self, bytes: &[u8]) {
        self.reader.buffers.open(bytes);
    }

    fn value(&mut self, member: Member<'p>, value: Value<'_>, span: Span) {
        if let Value::Bytes(Some(bytes)) = value {
            self.count_likely_id(member, bytes);
        }
        self.add_value(member, value, None, span);
    }

    fn content(&mut self, member: Member<'p>, bytes: &[u8], format: Format, span: Span) {
        self.add_value(member, Value::Bytes(Some(bytes)), Some(format), span);
    }

    fn schema_value(&mut self, member: Member<'p>, value: &SchemaValue<'_, 'p>) {
        let schema = match value.reading.schema {
            Ok(schema) => schema,
            Err(failure) => {
                failure.tally.add();
                return self.add_value(member, Value::Bytes(Some(value.bytes)), None, value.span);
            }
        };
        let length = value.bytes.len() as u32;
        // In the legacy formats, the span includes the length.
        if value.span.len > length {
            self.reader.path.enter_member(member);
            self.part(Part::ByteLength { length, compact: false }, Span { len: value.span.len - length, ..value.span });
            self.reader.path.leave();
        }
        let outer_plan = self.plan.replace(&schema.plan);
        self.reader.path.enter_decoded(member, value.root());
        value.walk::<dyn Visitor<'p>>(self);
        self.add_prefixes();
        self.reader.path.leave();
        self.plan = outer_plan;
        if let Some(problem) = value.problem_with(self.first_value_fault.take()) {
            problem.tally().add();
        }
    }

    fn switch_plan(&mut self, plan: &'p Plan) {
        self.plan = Some(plan);
    }

    fn part(&mut self, part: Part<'_>, span: Span) {
        if !self.hold_back(part, span) {
            self.add_other(part, span, self.survey.has_compressed_secret && matches!(part, Part::Compressed(_)));
        }
    }

    fn withheld(&mut self, part: Part<'static>, span: Span) {
        self.add_other(part, span, span.len > 0);
    }

    fn fault(&mut self, fault: &Fault) {
        self.faults.faulty |= fault.kind.is_mistake();
        self.faults.limited |= fault.kind.is_limit();
        if self.plan.is_some() {
            self.first_value_fault.get_or_insert_with(|| fault.clone());
        }
    }
}

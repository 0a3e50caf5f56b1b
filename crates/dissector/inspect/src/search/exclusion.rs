//! Rules out ordinary messages without building their trees.
//!
//! A message has no match if neither its bytes, its decompressed bytes, nor the names and labels that it uses contain the
//! pattern's [`Literal`] or its bytes. That only holds for nodes whose lines are known here. Anything else, such as a fault, a
//! secret or a value with a schema, ends the attempt.

use std::mem::{Discriminant, discriminant};
use std::ptr;

use foldhash::HashMap;
use kafkascope_protocol::dissect::{
    BatchInfo, ContainerRow, DecodeOptions, Fault, FieldShape, Format, Framed, Member, Part, PlainRecord, Remark,
    SchemaValue, Scope, Span, TopicId, TopicNames, Tree, Value, Visitor, dissect, uuid_text,
};
use kafkascope_protocol::protocol::{EnumerationId, Field, Plan, Type};
use kafkascope_render::json::readable_bytes;
use kafkascope_render::tree_formatter::TreeFormatter;
use kafkascope_traffic::conversation::Message;
use memchr::memmem::Finder;

use super::literal::Literal;
use super::pattern::Pattern;

/// Limits the memory for sources of text. Sizes and unknown codes make any number of them.
const MAX_SOURCES: usize = 1 << 14;
/// The only record format whose lines are known here, and the name of its schema.
const MAGIC: u8 = 2;
const RECORD_BATCH: &str = "RecordBatch";

/// Rules out messages for one pattern, on one thread.
pub(super) struct Exclusion<'p> {
    decoding: DecodeOptions<'p>,
    literal: Option<Literal>,
    bytes: Option<Finder<'static>>,
    /// Whether the texts from a source may contain the literal.
    sources: HashMap<Source, bool>,
}

/// Something that gives names or labels to nodes. Plans and fields are identified by their addresses.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Source {
    Plan(usize),
    Code(EnumerationId, i64),
    Batch { attributes: i16 },
    Container { field: usize, number: u64, remark: Option<Discriminant<Remark>> },
}

impl<'p> Exclusion<'p> {
    /// `None` if nearly any message could show the pattern.
    pub(super) fn new(pattern: &Pattern, decoding: DecodeOptions<'p>) -> Option<Self> {
        let literal = match pattern {
            Pattern::Text(regex) | Pattern::TextOrBytes(regex, _) => Some(Literal::of(regex)?),
            Pattern::Bytes(_) => None,
            Pattern::Correlation(_) => return None,
        };
        let bytes = pattern.bytes().map(|bytes| Finder::new(bytes).into_owned());
        Some(Self { decoding, literal, bytes, sources: HashMap::default() })
    }

    /// Whether it is certain that no node of a message matches.
    pub(super) fn rules_out(&mut self, message: &Message<'_, 'p>) -> bool {
        if message.layout.body.is_none() || message.identity().is_none() || self.may_be_on_wire(message.frame) {
            return false;
        }
        let mut survey = Survey { exclusion: self, topics: message.topics, may_match: false };
        dissect::<dyn Visitor>(&message.layout, message.frame, &mut survey);
        !survey.may_match
    }

    fn may_be_on_wire(&self, bytes: &[u8]) -> bool {
        self.literal.as_ref().is_some_and(|literal| literal.may_be_on_wire(bytes))
            || self.bytes.as_ref().is_some_and(|finder| finder.find(bytes).is_some())
    }

    /// Whether the texts from a source may contain the literal. `look` finds that out the first time.
    fn may_be_in(&mut self, source: Source, look: &dyn Fn(&Literal) -> bool) -> bool {
        let Some(literal) = &self.literal else { return false };
        if self.sources.len() >= MAX_SOURCES {
            self.sources.clear();
        }
        *self.sources.entry(source).or_insert_with(|| look(literal))
    }
}

/// Whether a plan has a name with the literal, or a field whose line isn't known here.
fn may_be_in_plan(literal: &Literal, plan: &Plan) -> bool {
    let may_be_in_field = |field: &Field| {
        let element_of = |ty| match ty {
            Type::Array(id) | Type::CompactArray(id) => Some(plan.element(id)),
            _ => None,
        };
        let mut elements = std::iter::successors(element_of(field.ty), |element| element_of(element.ty));
        field.is_layout_time()
            || literal.may_be_in(&field.display_name())
            || elements.any(|element| literal.may_be_in(&element.name))
    };
    literal.may_be_in(&plan.name) || plan.fields().iter().any(may_be_in_field)
}

/// Looks through one message for a reason to build its tree.
struct Survey<'a, 'p> {
    exclusion: &'a mut Exclusion<'p>,
    topics: &'a TopicNames,
    may_match: bool,
}

impl Survey<'_, '_> {
    fn code(&mut self, id: EnumerationId, code: i64) {
        let catalog = self.exclusion.decoding.catalog;
        self.may_match |= self.exclusion.may_be_in(Source::Code(id, code), &|literal| {
            let tree = &Tree::default();
            let formatter = TreeFormatter {
                catalog,
                tree,
                frame: &[],
                title: ("", ""),
                sample: false,
                topics: None,
                is_brief: true,
            };
            formatter.label(id, code).is_some_and(|label| literal.may_be_in(&label))
        });
    }

    fn uuid(&mut self, member: Member<'_>, id: TopicId) {
        let Some(literal) = &self.exclusion.literal else { return };
        let is_topic = member.field().is_some_and(|field| field.topic.is_some());
        // A space separates the id from the parentheses with its name.
        self.may_match |= literal.may_be_in(&(uuid_text(id) + " "))
            || is_topic && self.topics.name(id).is_some_and(|name| literal.may_be_in(&name));
    }
}

impl<'p> Visitor<'p> for Survey<'_, 'p> {
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.exclusion.decoding)
    }

    fn is_full(&self) -> bool {
        self.may_match
    }

    fn enter(&mut self, scope: Scope<'p>, _: u32) {
        self.may_match |= match scope {
            Scope::Header(_, plan) | Scope::Body(plan) => {
                let source = Source::Plan(ptr::from_ref(plan).addr());
                self.exclusion.may_be_in(source, &|literal| may_be_in_plan(literal, plan))
            }
            Scope::Payload(..) | Scope::LegacyRecord => true,
            Scope::Message
            | Scope::Frame
            | Scope::Struct(..)
            | Scope::Array(..)
            | Scope::Records(..)
            | Scope::Batch(..)
            | Scope::Inflated(_) => false,
        };
    }

    fn value(&mut self, member: Member<'p>, value: Value<'_>, _: Span) {
        match (member.ty(), value) {
            (
                Type::Int8 | Type::Int16 | Type::Uint16 | Type::Int32 | Type::Uint32 | Type::Int64,
                Value::Int(number),
            ) => {
                if let Some(id) = member.enumeration() {
                    self.code(id, number);
                }
            }
            (Type::Bool, Value::Bool(flag)) => {
                if let Some(id) = member.enumeration() {
                    self.code(id, flag.into());
                }
            }
            (Type::Uuid, Value::Uuid(id)) => self.uuid(member, id),
            (Type::String | Type::CompactString, Value::String(_))
            | (Type::Bytes | Type::CompactBytes, Value::Bytes(_))
            | (Type::Records | Type::CompactRecords, Value::Records(_))
            | (Type::Struct(_), Value::NullStruct) => {}
            _ => self.may_match = true,
        }
    }

    fn part(&mut self, part: Part<'_>, _: Span) {
        self.may_match |= !matches!(
            part,
            Part::Size(_)
                | Part::ArrayLength { .. }
                | Part::ByteLength { .. }
                | Part::Compressed(_)
                | Part::Partial(_)
                | Part::Presence
                | Part::TaggedCount { .. }
                | Part::Tag(_)
                | Part::TagSize(_)
                | Part::UnknownTag(..)
        );
    }

    fn batch(&mut self, info: BatchInfo) {
        let catalog = self.exclusion.decoding.catalog;
        let look = |literal: &Literal| {
            // The lines of a user's own schema aren't known here.
            if catalog.is_overridden(RECORD_BATCH) {
                return true;
            }
            let plan = catalog.plan(RECORD_BATCH, MAGIC.into());
            literal.may_be_in(&info.flags()) || plan.is_none_or(|plan| may_be_in_plan(literal, plan))
        };
        self.may_match |=
            info.magic != MAGIC || self.exclusion.may_be_in(Source::Batch { attributes: info.attributes }, &look);
    }

    fn takes_plain_records(&self) -> bool {
        true
    }

    fn plain_record(&mut self, record: &PlainRecord<'_>) {
        // Kafka Connect's JSON is shown with other numbers and dates than it has.
        let is_rewritten =
            |bytes: Option<&[u8]>| bytes.is_some_and(|bytes| readable_bytes(Format::Json, bytes).is_some());
        self.may_match |= is_rewritten(record.key) || is_rewritten(record.value);
    }

    fn schema_record(&mut self, record: &PlainRecord<'_>, parts: &[Option<SchemaValue<'_, 'p>>; 2]) {
        self.may_match |= parts.iter().any(Option::is_some);
        self.plain_record(record);
    }

    fn takes_containers(&self) -> bool {
        self.exclusion.literal.is_some()
    }

    fn container_row(&mut self, row: ContainerRow, _: u8, _: Span) {
        let source = Source::Container {
            field: ptr::from_ref(row.field).addr(),
            number: if row.field.shape == FieldShape::Checksum { 0 } else { row.number },
            remark: row.remark.as_ref().map(discriminant),
        };
        let look = |literal: &Literal| literal.may_be_in(row.field.name) || literal.may_be_in(&row.label());
        self.may_match |= self.exclusion.may_be_in(source, &look);
    }

    fn inflated(&mut self, bytes: &[u8]) {
        self.may_match |= self.exclusion.may_be_on_wire(bytes);
    }

    fn content(&mut self, _: Member<'p>, _: &[u8], _: Format, _: Span) {
        self.may_match = true;
    }

    fn schema_value(&mut self, _: Member<'p>, _: &SchemaValue<'_, 'p>) {
        self.may_match = true;
    }

    fn withheld(&mut self, _: Part<'static>, _: Span) {
        self.may_match = true;
    }

    fn fault(&mut self, _: &Fault) {
        self.may_match = true;
    }
}

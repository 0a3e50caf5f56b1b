//! The filter language: selects messages by their properties and contents.
//!
//! docs/filter.md and docs/reference/filter-details.md define what a filter selects.
//! tests/cli/selection/reference.rs says the same in plain code.
//!
//! A [`Filter`] is an expression over conditions such as `latency > 100ms`. Their results are sets, so that they can be
//! evaluated in stages, and on several threads. [`Filter::matches`] decides on these sets and, where conditions have to
//! be met by the same topic, partition or record, on the [`Elements`] that meet them. Its callers only differ in what
//! they hand to it:
//!
//! | for | it gets the results for | in |
//! | --- | --- | --- |
//! | a message | the message, and what a response inherits from its request | `matcher`, `inheritance` |
//! | an exchange | both messages | `exchange::filter` |
//! | a row | the row, and the parts of its message around it | `rows` |
//! | a leaf | the leaf, and its whole message | `leaves` |

mod binding;
mod comparison;
mod connections;
mod contents;
mod cursor;
pub mod datum;
mod elements;
mod error;
mod evaluation;
mod event;
mod field;
mod group;
mod inheritance;
mod leaves;
pub mod lookup;
mod matcher;
mod meanings;
mod near;
mod omissions;
mod packets;
mod parser;
mod printed;
mod process;
pub mod record;
pub(crate) mod record_reader;
mod resource;
mod role;
mod rows;
mod set;
mod sides;
mod sieve;
mod time;
mod time_bounds;
mod topic;
mod value;
mod wireshark;
mod words;

pub use comparison::Operand;
pub use connections::ConnectionConditions;
pub use contents::Contents;
pub use cursor::Cursor;
pub use elements::{Elements, Tree};
pub use error::FilterError;
pub use event::EventNames;
pub use field::paths::is_known as is_known_path;
pub use field::wireshark::WIRESHARK_FIELDS;
pub use field::{
    BatchValue, EmptyRow, Ends, EnvelopeGetter, EnvelopeValue, ExchangeFacts, ExchangeGetter, Extent, FIELDS, Field,
    FieldInfo, FieldType, Getter, JsonPath, ReadCell, RecordGetter, RowData, RowGetter, RowKind, Source, UNKNOWN,
    Varies, WholeGetter, WholeValue, WiresharkField, entity_field, find as find_field, find_in as find_field_in,
    find_in_records as find_field_of_records, is_header_name,
};
pub use inheritance::{Inherited, Known, OfRequest, RecordSearch};
pub use leaves::LeafFilter;
pub use matcher::{Matcher, Verdict};
pub use omissions::{OmissionCounter, Omissions, Unsearched};
pub use packets::StreamFacts;
pub use parser::{SPECIAL, literal, pattern_of, quote};
pub use role::{BatchRole, Candidate, Reading, Role, Topic, sasl_user, topic_in};
pub use rows::{RowBits, RowFilter, RowValues};
pub use set::{ConditionSet, Conditions};
pub use time::TimeRange;
pub use value::{Pattern, Value};

use std::ops::Range;
use std::sync::Arc;

use kafkascope_base::dev_assert;
use kafkascope_protocol::dissect::{DecodeOptions, TopicNames};
use kafkascope_protocol::protocol::Catalog;

use self::binding::Binding;
use self::elements::Counts;
use self::value::Names;
use crate::zone::Zone;

/// A parsed filter.
#[derive(Debug, Clone)]
pub struct Filter {
    /// As typed.
    pub text: Box<str>,
    pub expression: Expression,
    pub conditions: Vec<Condition>,
    /// What it selects, which has decided what its names mean.
    pub rows: RowKind,
    /// Why it selects no message, if it only suits records. See [`Filter::parse_for_messages_or_records`].
    refusal: Option<String>,
    /// Conditions on fields in records and payloads.
    in_contents: ConditionSet,
    /// Conditions on names that the messages with records, or their partners, also have outside of them.
    beside_records: ConditionSet,
    /// Conditions on fields that no request has.
    only_in_responses: ConditionSet,
    /// Conditions on fields that no response has.
    only_in_requests: ConditionSet,
    /// Conditions on fields that the body of a request may have. Its response may inherit them.
    pub inheritable: ConditionSet,
    /// Conditions on a name that can mean several fields.
    ambiguous: ConditionSet,
    binding: Binding,
    /// Other conditions for places in the text, in case that nothing matches.
    near: Vec<(Range<usize>, String)>,
    /// Words that are searched for as text, although something else may have been meant.
    searched: Vec<String>,
    /// About fields that may not mean what was expected.
    notes: Vec<String>,
    /// Time zone of times of day.
    zone: Zone,
    omissions: Option<Arc<OmissionCounter>>,
}

/// A comparison of a field with values, such as `api == "Produce"`.
#[derive(Debug, Clone)]
pub struct Condition {
    pub field: Field,
    pub operator: Operator,
    /// One of them has to match. Empty for [`Operator::Exists`].
    pub values: Vec<Value>,
}

/// `!=` is the negation of `==`, and `in` is `==` with several values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Operator {
    Exists,
    Equal,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
    Contains,
    Matches,
}

impl Operator {
    /// Whether it compares the order of values.
    fn is_ordering(self) -> bool {
        matches!(self, Self::Less | Self::LessOrEqual | Self::Greater | Self::GreaterOrEqual)
    }
}

/// Maximum number of conditions that can be typed. [`Filter::and`] can add a few more, up to 64.
pub(crate) const MAX_CONDITIONS: usize = 60;

/// How the conditions of a filter are combined.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Expression {
    /// Position of a condition.
    Condition(u8),
    Not(Box<Self>),
    And(Vec<Self>),
    Or(Vec<Self>),
}

impl Filter {
    /// Parses a filter for messages. Times are in `zone`, unless they have an offset.
    pub fn parse(text: &str, catalog: &Catalog, zone: &Zone) -> Result<Self, FilterError> {
        Self::parse_for(RowKind::Messages, text, catalog, zone)
    }

    /// Like [`Filter::parse`], for any kind of rows. For batches and records, words are also searched for in what is
    /// shown of a record.
    pub fn parse_for(rows: RowKind, text: &str, catalog: &Catalog, zone: &Zone) -> Result<Self, FilterError> {
        parser::parse(text, Names { catalog, zone }, rows)
    }

    /// Like [`Filter::parse`], for a caller that may go on to [`Filter::for_records`]. If the text only suits records,
    /// the result selects no message, and has a [refusal](Filter::refusal).
    pub fn parse_for_messages_or_records(text: &str, catalog: &Catalog, zone: &Zone) -> Result<Self, FilterError> {
        Self::parse(text, catalog, zone).or_else(|error| {
            let Ok(for_records) = Self::parse_for(RowKind::Records, text, catalog, zone) else { return Err(error) };
            let nothing = Self { expression: Expression::Or(Vec::new()), ..Self::parse("", catalog, zone)? };
            Ok(Self { text: for_records.text, refusal: Some(error.message), ..nothing })
        })
    }

    /// Why it can't select messages.
    pub fn refusal(&self) -> Option<&str> {
        self.refusal.as_deref()
    }

    /// What its text means for records.
    pub fn for_records(&self, catalog: &Catalog) -> Result<Self, FilterError> {
        Self::parse_for(RowKind::Records, &self.text, catalog, &self.zone)
    }

    /// Combines two filters, both of which have to match. They can have at most 64 conditions in total, and `other`
    /// must not be an `or`.
    #[must_use]
    pub fn and(mut self, other: Self) -> Self {
        let is_or = matches!(self.expression, Expression::Or(_));
        self.text =
            if is_or { format!("({}) {}", self.text, other.text) } else { format!("{} {}", self.text, other.text) }
                .into();
        let first = self.conditions.len();
        dev_assert!(first + other.conditions.len() <= ConditionSet::CAPACITY);
        self.conditions.extend(other.conditions);
        self.in_contents.insert_all(other.in_contents.after(first));
        self.beside_records.insert_all(other.beside_records.after(first));
        self.only_in_responses.insert_all(other.only_in_responses.after(first));
        self.only_in_requests.insert_all(other.only_in_requests.after(first));
        self.inheritable.insert_all(other.inheritable.after(first));
        self.ambiguous.insert_all(other.ambiguous.after(first));
        // Their places have moved.
        self.near.clear();
        self.expression =
            Expression::And(vec![self.expression, other.expression.renumbered(&|number| number + first as u8)]);
        self.binding = Binding::new(&self.expression, &self.conditions);
        self
    }

    /// The fields by which a response may match, although only its request has them.
    pub fn inheritable_fields(&self) -> Vec<Field> {
        let inheritable = (0..).zip(&self.conditions).filter(|(number, _)| self.inheritable.contains(*number));
        inheritable.map(|(_, condition)| condition.field.clone()).collect()
    }

    /// Whether it searches for a text, which selects more among records than among messages.
    pub fn searches_text(&self) -> bool {
        !self.conditions_on(&Field::Line).is_empty()
    }

    /// Says what may have been meant otherwise: words that became a text search without being quoted, and fields
    /// such as `key`.
    pub fn note(&self) -> Option<String> {
        let mut notes = Vec::new();
        if !self.searched.is_empty() {
            let words: Vec<String> = self.searched.iter().map(|word| quote(word)).collect();
            let place = if self.rows.has_records() { " in records and in the summaries of their messages" } else { "" };
            notes.push(format!("searching for the text {}{place}", words.join(" and ")));
            notes.extend(self.searched.iter().filter_map(|word| near::note_on_word(word)));
        } else if self.rows.has_records() && self.searches_text() {
            notes.push("text is searched for in records and in the summaries of their messages".to_owned());
        }
        if self.rows.has_records() {
            notes.extend(self.note_on_produced_records());
        }
        notes.extend(self.notes.iter().cloned());
        notes.extend(self.note_on_midnight());
        notes.dedup();
        notes.into_iter().reduce(|all, note| format!("{all}; {note}"))
    }

    /// Whether a condition is about the keys or values of records.
    pub fn looks_into_records(&self) -> bool {
        self.has(|condition| match &condition.field {
            Field::Path(path) => record::split_path(path).is_some(),
            field => field.extent() == Extent::Row(RowKind::Records),
        })
    }

    /// Whether it asks for a topic by a name that may be that of an id.
    pub fn may_miss_topics(&self, names: &TopicNames) -> bool {
        let lacks_id = |value: &Value| match value {
            Value::Text(Pattern::Exact(name)) => {
                str::from_utf8(name).is_ok_and(|name| names.known_id(name, 0).is_none())
            }
            Value::TopicId(_) => false,
            _ => true,
        };
        let has_name = |condition: &Condition| condition.values.iter().any(lacks_id);
        self.has(|condition| condition.field == Field::Topic && has_name(condition)) && names.unnamed() > 0
    }

    /// Whether it may select other messages if the capture isn't read ahead.
    pub fn depends_on_names(&self) -> bool {
        self.conditions.iter().any(|condition| condition.field.depends_on_names())
    }

    /// Texts of filters that differ in one condition, and may have been meant. The likeliest come first. Not all are valid.
    pub fn near_filters(&self) -> Vec<String> {
        let replace = |(place, condition): &(Range<usize>, String)| {
            Some(format!("{}{condition}{}", self.text.get(..place.start)?, self.text.get(place.end..)?))
        };
        self.near.iter().filter_map(replace).collect()
    }

    /// If it asks for faults: how to decode records, so that the lines of the selected messages have all of theirs.
    pub(crate) fn record_check<'p>(&self, decoding: DecodeOptions<'p>) -> Option<DecodeOptions<'p>> {
        // Keys and values don't make a message malformed, so no registry needs to be asked.
        let is_on_faults = |field: &Field| {
            matches!(field.getter(), Getter::Faults | Getter::Whole(WholeGetter { value: WholeValue::Faults, .. }))
        };
        self.has(|condition| is_on_faults(&condition.field)).then_some(DecodeOptions { decoders: None, ..decoding })
    }

    /// Whether the filter only selects clients: it matches all of their messages or none.
    pub fn selects_clients(&self) -> bool {
        self.conditions.iter().all(|condition| condition.field.extent() == Extent::Client)
    }

    /// Whether a message is in the part of the capture that the filter selects by time or number.
    pub fn is_in_range(&self, conditions: Conditions) -> bool {
        self.evaluate(conditions.only(self.range())) != Some(false)
    }

    /// Whether it may select only a part of the capture by time or number. `topic=a or index=5` doesn't, because a
    /// message of any time and number can match it.
    pub fn has_range(&self) -> bool {
        /// More conditions count as a range without trying all of their results.
        const MAX_TRIED: usize = 8;

        let range = self.range();
        if range.numbers().count() > MAX_TRIED {
            return true;
        }
        let mut results = vec![ConditionSet::EMPTY];
        for number in range.numbers() {
            let with_it_met: Vec<_> = results.iter().map(|met| met.union(ConditionSet::one(number))).collect();
            results.extend(with_it_met);
        }
        !range.is_empty() && results.into_iter().any(|met| !self.is_in_range(Conditions { evaluated: range, met }))
    }

    /// Whether it selects by nothing else than time or number.
    pub fn is_range(&self) -> bool {
        self.range() == self.select(|_| true)
    }

    /// Whether its text may have a secret: it looks for bytes anywhere in a frame, or in a field that can hold one.
    pub fn may_search_for_secret(&self, catalog: &Catalog) -> bool {
        // The conditions of a filter that only suits records aren't known here.
        self.refusal.is_some()
            || self.has(|condition| match &condition.field {
                Field::Hex | Field::Body | Field::RequestBody | Field::ResponseBody => true,
                Field::Wireshark(field) => field.is_whole_message(),
                Field::Path(path) => field::paths::may_hold_secret(path, catalog),
                Field::Header(name) => catalog.is_sensitive(name.as_bytes()),
                _ => false,
            })
    }

    /// Whether the user decides about forwarded messages, which counts otherwise leave out.
    pub fn names_legs(&self) -> bool {
        self.has(|condition| condition.field.tells_legs_apart())
    }

    fn range(&self) -> ConditionSet {
        self.select(|condition| matches!(condition.field.own(), Field::Time | Field::Index | Field::Packet))
    }

    /// The conditions on a field.
    pub fn conditions_on(&self, field: &Field) -> ConditionSet {
        self.select(|condition| condition.field == *field)
    }

    /// The conditions whose fields come from a source.
    pub fn conditions_from(&self, source: Source) -> ConditionSet {
        self.select(|condition| condition.field.source() == source)
    }

    /// The conditions on the fields that only this kind of rows has.
    pub fn conditions_on_rows(&self, rows: RowKind) -> ConditionSet {
        self.select(|condition| condition.field.extent() == Extent::Row(rows))
    }

    /// Those of some such conditions that a row meets.
    fn met_by_row(&self, conditions: ConditionSet, row: &RowData<'_, '_>) -> ConditionSet {
        let mut met = ConditionSet::EMPTY;
        for number in conditions.numbers() {
            if let Some(condition) = self.conditions.get(usize::from(number))
                && let Getter::Row(getter) = condition.field.getter()
                && condition.accepts_cell(&(getter.get)(row))
            {
                met.insert(number);
            }
        }
        met
    }

    /// Some of its conditions.
    pub fn select(&self, is_selected: impl Fn(&Condition) -> bool) -> ConditionSet {
        ConditionSet::of(&self.conditions, is_selected)
    }

    fn has(&self, is_wanted: impl Fn(&Condition) -> bool) -> bool {
        self.conditions.iter().any(is_wanted)
    }

    /// Whether a message matches. `None` if that depends on conditions that weren't evaluated yet, or on which of its
    /// elements meet them.
    pub fn evaluate(&self, conditions: Conditions) -> Option<bool> {
        let Binding { bound, counts, .. } = self.binding;
        self.expression.evaluate(conditions.without(bound.intersection(conditions.met).union(counts)))
    }

    /// Whether a message or an exchange matches, given the results of all conditions and the elements that meet them.
    pub fn matches<'e>(&self, conditions: Conditions, elements: impl IntoIterator<Item = &'e Elements>) -> bool {
        self.evaluate(conditions).unwrap_or_else(|| {
            let tree = self.tree(conditions.met, self.binding.bound, elements);
            self.binding.matches(&self.expression, &tree)
        })
    }

    /// Like [`Filter::matches`], for a row. What is `inside` of it says where the conditions in `located` are met. The
    /// others hold for all of its parts.
    fn matches_row(
        &self,
        conditions: Conditions,
        counts: Counts,
        located: ConditionSet,
        inside: Option<&Elements>,
    ) -> bool {
        let located = located.intersection(self.binding.bound);
        self.expression.evaluate(conditions.without(located.union(self.binding.counts))).unwrap_or_else(|| {
            let mut tree = Tree::new(inside, located, self.binding.topics);
            tree.finish(conditions.met.without(self.binding.counts), counts, |_| ConditionSet::EMPTY);
            self.binding.matches(&self.expression, &tree)
        })
    }

    /// Whether all conditions were evaluated.
    pub fn is_complete(&self, conditions: Conditions) -> bool {
        conditions.evaluated.contains_all(ConditionSet::first(self.conditions.len()))
    }

    /// Merges the elements for which the conditions in `placed` were evaluated. Others in `met` apply to all of them.
    fn tree<'e>(
        &self,
        met: ConditionSet,
        placed: ConditionSet,
        elements: impl IntoIterator<Item = &'e Elements>,
    ) -> Tree {
        let Binding { counts, topics, .. } = self.binding;
        let mut tree = Tree::new(elements, placed.without(counts), topics);
        let of_message = Counts { message: met.intersection(counts), ..Counts::default() };
        tree.finish(met.without(counts), of_message, |records| {
            if counts.is_empty() {
                return counts;
            }
            self.select(|condition| condition.accepts_count(records.cast_signed())).intersection(counts)
        });
        tree
    }
}

impl Expression {
    fn operands(&self) -> &[Self] {
        match self {
            Self::Condition(_) => &[],
            Self::Not(inner) => std::slice::from_ref(inner),
            Self::And(operands) | Self::Or(operands) => operands,
        }
    }

    /// All conditions in it.
    fn conditions(&self) -> ConditionSet {
        if let Self::Condition(number) = self {
            return ConditionSet::one(*number);
        }
        self.operands().iter().fold(ConditionSet::EMPTY, |all, operand| all.union(operand.conditions()))
    }

    /// Its conditions outside of negations.
    fn plain_conditions(&self) -> ConditionSet {
        match self {
            Self::Condition(number) => ConditionSet::one(*number),
            Self::Not(_) => ConditionSet::EMPTY,
            Self::And(operands) | Self::Or(operands) => {
                operands.iter().fold(ConditionSet::EMPTY, |all, operand| all.union(operand.plain_conditions()))
            }
        }
    }

    /// Gives all conditions other numbers.
    fn renumbered(self, new: &dyn Fn(u8) -> u8) -> Self {
        let all = |operands: Vec<Self>| operands.into_iter().map(|operand| operand.renumbered(new)).collect();
        match self {
            Self::Condition(number) => Self::Condition(new(number)),
            Self::Not(inner) => Self::Not(Box::new(inner.renumbered(new))),
            Self::And(operands) => Self::And(all(operands)),
            Self::Or(operands) => Self::Or(all(operands)),
        }
    }

    fn evaluate(&self, conditions: Conditions) -> Option<bool> {
        // The result of `and` and `or` is known as soon as one operand decides it.
        let all = |operands: &[Self], decisive: bool| {
            let mut result = Some(!decisive);
            for operand in operands {
                match operand.evaluate(conditions) {
                    Some(value) if value == decisive => return Some(decisive),
                    Some(_) => {}
                    None => result = None,
                }
            }
            result
        };
        match self {
            Self::Condition(number) if conditions.evaluated.contains(*number) => Some(conditions.met.contains(*number)),
            Self::Condition(_) => None,
            Self::Not(inner) => inner.evaluate(conditions).map(|value| !value),
            Self::And(operands) => all(operands, false),
            Self::Or(operands) => all(operands, true),
        }
    }
}

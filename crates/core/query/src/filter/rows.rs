//! Applies a filter to the partitions, batches and records of a message instead of the message as a whole.
//!
//! A row is its message without the other topics, partitions, batches and records. So it meets a condition if it does so
//! itself, or if something in it or around it does.

use std::cell::Cell;

use kafkascope_protocol::dissect::{DecodeOptions, TopicId};
use kafkascope_protocol::protocol::Plan;
use kafkascope_traffic::conversation::Message;

use super::contents::Contents;
use super::elements::Surroundings;
use super::evaluation::Evaluation;
use super::field::{BatchValue, Extent};
use super::role::Topic;
use super::sieve::Sieve;
use super::topic::Topics;
use super::{Condition, ConditionSet, Conditions, Elements, Field, Filter, RowData, RowKind, Tree, Unsearched};
use crate::fetch_groups::GroupsOfFetch;

/// The conditions of a filter that differ between the rows of a message.
#[derive(Debug, Clone, Copy, Default)]
pub struct RowBits {
    /// On topics and partitions.
    pub(super) place: ConditionSet,
    /// On groups. They only differ in the fetches of a client that is in several.
    group: ConditionSet,
    /// On producer ids and codecs.
    batch: ConditionSet,
    /// The conditions on codecs that accept `none`. A transaction marker meets them, even if its message doesn't.
    of_markers: ConditionSet,
    /// On offsets. Those that name a path are in `contents` too.
    offset: ConditionSet,
    /// On errors, if the rows are records. Like its offset, a produced record gets its error from the response.
    error: ConditionSet,
    /// On keys, values, headers and other fields in batches.
    pub(super) contents: ConditionSet,
    /// Those in `contents` that have to be met by the same header.
    headers: ConditionSet,
    /// On fields outside of batches, such as errors. A row meets them if its partition, its topic or its message as a
    /// whole does. A name can be both here and in `contents`.
    pub(super) around: ConditionSet,
    /// The conditions on the number of records in a topic or partition. They are in `around` too.
    pub(super) counts: ConditionSet,
    /// On text. A record meets them if its own line has the text, or that of its message.
    words: ConditionSet,
    /// On the fields that only batches have, and on those that only records have.
    pub(super) only_of_batch: ConditionSet,
    pub(super) only_of_record: ConditionSet,
}

impl RowBits {
    pub fn new(filter: &Filter) -> Self {
        let offset = filter.select(is_on_offset);
        let headers = filter.select(is_on_any_header).intersection(filter.binding.bound);
        let on_fields = filter.select(|condition| condition.field.extent() == Extent::AnyElement);
        let only_in_batches = filter.in_contents.without(filter.beside_records);
        Self {
            place: filter.select(|condition| condition.field.own().extent().is_place()),
            group: filter.conditions_on_groups(),
            batch: filter.select(|condition| matches!(condition.field.own().extent(), Extent::Batch(_))),
            of_markers: filter.select(|condition| condition.field == Field::Codec && condition.accepts_number(0)),
            offset,
            error: ConditionSet::EMPTY,
            contents: filter.in_contents.without(filter.select(|condition| *condition.field.own() == Field::Offset)),
            headers: if headers.has_several() { headers } else { ConditionSet::EMPTY },
            around: on_fields.without(only_in_batches).union(filter.binding.counts),
            counts: filter.binding.counts,
            words: if filter.rows.has_records() { filter.conditions_on(&Field::Line) } else { ConditionSet::EMPTY },
            only_of_batch: filter.conditions_on_rows(RowKind::Batches),
            only_of_record: filter.conditions_on_rows(RowKind::Records),
        }
    }

    /// Like [`RowBits::new`], if the rows are batches or records, and the messages come with their history.
    pub fn for_records(filter: &Filter) -> Self {
        Self { error: filter.conditions_on(&Field::Error), ..Self::new(filter) }
    }

    /// For the rows of one message. If it has no batches, its partitions may have such values, or those of its request.
    #[must_use]
    pub fn of(self, message: &Message<'_, '_>) -> Self {
        if message.layout.body.is_some_and(Plan::has_records) {
            return self;
        }
        let Self { place, group, counts, only_of_batch, only_of_record, .. } = self;
        Self { place, group, around: self.located(), counts, only_of_batch, only_of_record, ..Self::default() }
    }

    /// The conditions whose elements the rows of any message may ask for.
    pub(super) fn located(self) -> ConditionSet {
        self.around.union(self.batch).union(self.offset).union(self.contents)
    }

    /// The conditions on values that each record has for itself, or from its batch.
    fn of_records(self) -> ConditionSet {
        let of_messages_too = self.batch.union(self.offset).union(self.error).union(self.contents);
        of_messages_too.union(self.only_of_batch).union(self.only_of_record)
    }

    /// Whether some records of a partition may match, and others not.
    pub fn selects_records(self) -> bool {
        !self.of_records().union(self.words).is_empty()
    }

    pub fn needs_offsets(self) -> bool {
        !self.offset.is_empty()
    }

    /// What the conditions of a message say about all of its rows. A row can't meet what its message doesn't, except for
    /// the offset and the error that the broker answers with, the codec of a marker, and words.
    pub fn loosen(self, message: Conditions) -> Conditions {
        let in_parts = self.place.union(self.group).union(self.batch).union(self.contents).union(self.around);
        let may_miss = in_parts.intersection(message.met);
        let from_broker = self.offset.union(self.error);
        let may_add = from_broker.union(self.of_markers).union(self.words.without(message.met));
        message.without(may_miss.union(may_add).union(self.counts))
    }
}

fn is_on_offset(condition: &Condition) -> bool {
    match condition.field.own() {
        Field::Path(path) => {
            matches!(&*path.keys, [.., records, offset] if &**records == "records" && &**offset == "offset")
        }
        field => *field == Field::Offset,
    }
}

/// Whether it is on `headers.key` or `headers.value`.
fn is_on_any_header(condition: &Condition) -> bool {
    let Field::Path(path) = &condition.field else { return false };
    matches!(&*path.keys, [.., headers, _] if headers.eq_ignore_ascii_case("headers"))
}

/// A batch or record.
#[derive(Debug, Clone, Copy, Default)]
pub struct RowValues<'v> {
    /// As it is shown.
    pub topic: Option<&'v [u8]>,
    /// Set if the message has it.
    pub topic_id: Option<TopicId>,
    pub partition: Option<i64>,
    pub offset: Option<i64>,
    pub codec: Option<i64>,
    pub producer: Option<i64>,
    /// The code with which the broker refused it.
    pub error: Option<i64>,
    /// The conditions on contents that it meets.
    pub contents: ConditionSet,
    /// Which of its headers meet them.
    pub headers: Option<&'v Elements>,
    /// The results of `RowFilter::words_in` and `RowFilter::met_by`.
    pub met: ConditionSet,
}

impl<'v> RowValues<'v> {
    fn topic(&self) -> Option<Topic<'v>> {
        self.topic_id.map(Topic::Id).or(self.topic.map(Topic::Name))
    }
}

/// A filter for the rows of one message. By default, it accepts all.
#[derive(Debug, Clone, Copy, Default)]
pub struct RowFilter<'f> {
    filter: Option<(&'f Filter, Topics<'f>)>,
    bits: RowBits,
    /// Conditions that aren't known count as met.
    message: Conditions,
    /// The result for all rows, if their message decides it.
    decided: Option<bool>,
    partitions: Option<&'f Tree>,
    /// Set if the filter asks for groups, and those of the partitions differ.
    groups: Option<GroupsOfFetch<'f>>,
    unsearched: Option<&'f Cell<Option<Unsearched>>>,
}

impl<'f> RowFilter<'f> {
    pub fn new(filter: &'f Filter, bits: RowBits, message: &Message<'f, '_>, known: Conditions) -> Self {
        let groups = if bits.group.is_empty() { None } else { GroupsOfFetch::if_mixed(message) };
        let bits = if groups.is_some() { bits } else { RowBits { group: ConditionSet::EMPTY, ..bits } };
        let common = bits.loosen(known);
        let decided = filter.expression.evaluate(common);
        Self {
            filter: Some((filter, Topics::of(message))),
            bits,
            message: common,
            decided,
            partitions: None,
            groups,
            unsearched: None,
        }
    }

    /// For a message of an exchange that the filter has selected. Only the values of the rows themselves decide.
    pub fn within_selected(filter: &'f Filter, message: &Message<'f, '_>) -> Self {
        let mut bits = RowBits::new(filter).of(message);
        bits.contents = bits.contents.without(bits.around);
        Self::new(filter, bits, message, Conditions::default())
    }

    /// Adds the result of [`Matcher::partitions`](super::Matcher::partitions).
    #[must_use]
    pub fn with_partitions(self, partitions: Option<&'f Tree>) -> Self {
        Self { partitions, ..self }
    }

    /// Whoever reads the records says there why some of them couldn't be searched.
    #[must_use]
    pub fn reporting_to(self, unsearched: &'f Cell<Option<Unsearched>>) -> Self {
        Self { unsearched: Some(unsearched), ..self }
    }

    /// Notes that some records couldn't be read, if the filter would have looked into them.
    pub(super) fn report(&self, reason: Unsearched) {
        if let Some(unsearched) = self.unsearched
            && self.decided.is_none()
            && (!self.bits.contents.is_empty() || self.needs_whole_records())
        {
            unsearched.set(Some(reason));
        }
    }

    pub fn bits(&self) -> RowBits {
        self.bits
    }

    pub fn has_filter(&self) -> bool {
        self.filter.is_some()
    }

    /// Whether it has a condition on a field.
    pub fn asks_for(&self, field: &Field) -> bool {
        self.filter.is_some_and(|(filter, _)| !filter.conditions_on(field).is_empty())
    }

    pub fn accepts_all(&self) -> bool {
        self.filter.is_none() || self.decided == Some(true)
    }

    pub fn may_accept(&self) -> bool {
        self.decided != Some(false)
    }

    /// The words that the line of the message doesn't have, so that each record decides.
    fn open_words(&self) -> ConditionSet {
        self.bits.words.without(self.message.met)
    }

    /// Whether the text of each record has to be searched.
    pub(crate) fn searches_records(&self) -> bool {
        !self.open_words().is_empty()
    }

    /// Whether each record has to be copied and decoded before it can be judged.
    pub(crate) fn needs_whole_records(&self) -> bool {
        self.searches_records() || !self.bits.only_of_record.is_empty()
    }

    /// Set if only their text keeps records from being judged without a copy.
    pub(super) fn sieve(&self) -> Option<Sieve<'f>> {
        let (filter, _) = self.filter?;
        if self.searches_records() && self.bits.only_of_record.is_empty() { Sieve::new(filter) } else { None }
    }

    /// Whether records can only be judged at the end of their batch. Only then are its counts known.
    pub(super) fn waits_for_batches(&self) -> bool {
        self.filter.is_some_and(|(filter, _)| filter.rows == RowKind::Batches) && !self.bits.only_of_batch.is_empty()
    }

    /// Those of some conditions on the fields of batches and records that a row meets.
    pub(super) fn met_by(&self, conditions: ConditionSet, row: &RowData<'_, '_>) -> ConditionSet {
        self.filter.map_or(ConditionSet::EMPTY, |(filter, _)| filter.met_by_row(conditions, row))
    }

    /// The conditions on text that a record meets. Its `text` is only made if it is needed.
    #[inline]
    pub(crate) fn words_in(&self, text: impl FnOnce() -> String) -> ConditionSet {
        match self.filter {
            Some((filter, _)) if self.searches_records() => {
                let text = text();
                filter.select(|condition| condition.field == Field::Line && condition.is_in(&text))
            }
            _ => ConditionSet::EMPTY,
        }
    }

    /// Whether a topic or partition matches. One with records also does if one of these matches.
    pub fn accepts_partition(&self, topic: Option<&[u8]>, topic_id: Option<TopicId>, partition: Option<i64>) -> bool {
        self.accepts(&RowValues { topic, topic_id, partition, ..RowValues::default() })
    }

    pub fn accepts(&self, row: &RowValues<'_>) -> bool {
        let Some((filter, topics)) = self.filter else { return true };
        if let Some(decided) = self.decided {
            return decided;
        }
        let mut of_row = self.own_conditions(filter, topics, row);
        let mut partition = Surroundings::default();
        if let Some(tree) = self.partitions {
            partition = tree.surroundings(row.topic().map_or_default(|topic| topics.key(topic)), row.partition);
            let met = partition.around.union(partition.inside).intersection(self.bits.around);
            of_row = of_row | Conditions { evaluated: self.bits.around, met };
        }
        let conditions = of_row | self.message.without(of_row.evaluated);
        if !filter.is_complete(conditions) {
            return filter.expression.evaluate(conditions.without(self.bits.counts)) != Some(false);
        }
        // It takes two conditions to tell the parts of a row apart.
        let in_headers = row.contents.intersection(self.bits.headers);
        if in_headers.has_several() {
            return filter.matches_row(conditions, partition.counts, in_headers, row.headers);
        }
        let in_partition = partition.inside.intersection(self.bits.around);
        match self.partitions {
            Some(tree) if in_partition.has_several() || !self.bits.counts.is_empty() => {
                tree.decide_once(partition, conditions.met, |inside| {
                    filter.matches_row(conditions, partition.counts, in_partition, Some(inside))
                })
            }
            _ => filter.expression.evaluate(conditions) == Some(true),
        }
    }

    /// Evaluates the conditions on the values that a row has itself.
    #[inline]
    fn own_conditions(&self, filter: &Filter, topics: Topics<'_>, row: &RowValues<'_>) -> Conditions {
        let number =
            |condition: &Condition, number: Option<i64>| number.is_some_and(|number| condition.accepts_number(number));
        let met = filter.select(|condition| match condition.field.own().extent() {
            // Wireshark doesn't know the names of ids.
            Extent::Topic if condition.field != Field::Topic && row.topic_id.is_some() => false,
            Extent::Topic => row.topic().is_some_and(|topic| topics.accepts(condition, topic)),
            Extent::Partition => number(condition, row.partition),
            Extent::Batch(BatchValue::Codec) => number(condition, row.codec),
            Extent::Batch(BatchValue::ProducerId) => number(condition, row.producer),
            Extent::Entity if condition.field == Field::Group => {
                let group = self.groups.and_then(|groups| groups.of_partition(row.topic, row.topic_id, row.partition));
                group.is_some_and(|group| condition.accepts_text(group))
            }
            Extent::Client | Extent::Connection | Extent::Message | Extent::Entity | Extent::Row(_) => false,
            Extent::AnyElement if condition.field == Field::Error => number(condition, row.error),
            // The other conditions on records and elements are in `row.contents` and `self.partitions`.
            Extent::Record | Extent::AnyElement => {
                *condition.field.own() == Field::Offset && number(condition, row.offset)
            }
        });
        let evaluated = self.bits.place.union(self.bits.group).union(self.bits.of_records()).union(self.open_words());
        let met = met.union(row.contents.intersection(self.bits.contents)).union(row.met);
        Conditions { evaluated, met: met.intersection(evaluated) }
    }

    /// A visitor that evaluates the conditions on contents, if there are any.
    pub fn contents<'p>(&self, decoding: DecodeOptions<'p>) -> Option<Contents<'f, 'p>> {
        let RowBits { contents, headers, .. } = self.bits;
        if contents.is_empty() {
            return None;
        }
        let (filter, topics) = self.filter?;
        Some(Contents::new(Evaluation::new(&filter.conditions, decoding, topics, contents, headers)))
    }
}

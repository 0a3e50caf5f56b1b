//! Evaluates conditions on the fields of a message.

use kafkascope_protocol::dissect::{
    BatchInfo, DecodeOptions, Member, RecordsOverview, Span, Value, producer_ids, uuid_text,
};
use kafkascope_protocol::protocol::{Field, FieldRole, Meaning, Plan};
use kafkascope_protocol::select::{FieldConsumer, FieldPath, FieldValue, ResourceReader, ScopeId, Selection};

use super::cursor::Cursor;
use super::elements::{Elements, Kind};
use super::field::Getter;
use super::meanings::Meanings;
use super::role::{BatchRole, Candidate, Reading, Role, Topic, topic_in};
use super::topic::Topics;
use super::{Condition, ConditionSet, Operand, resource};
use crate::filter;

/// The fields of a message version that conditions refer to.
#[derive(Debug)]
pub(super) struct Program<'p> {
    pub(super) selection: Selection<'p, Target<'p>>,
    /// Conditions with fields in this version.
    pub(super) selected: ConditionSet,
    /// Whether the message can contain records or payloads.
    pub(super) has_contents: bool,
    pub(super) has_payloads: bool,
}

/// A condition on a selected field.
#[derive(Debug, Clone, Copy)]
pub(super) struct Target<'p> {
    condition: u8,
    role: Role,
    /// For the values in an array, it is the array. The codes of errors are selected without it.
    field: Option<&'p Field>,
    /// The field is an array of values. These have another target, and its length isn't compared.
    is_only_for_null: bool,
}

impl<'p> Target<'p> {
    fn new(condition: u8, role: Role, field: Option<&'p Field>) -> Self {
        Self { condition, role, field, is_only_for_null: false }
    }
}

impl<'p> Program<'p> {
    /// Also selects what tells the elements apart that meet the conditions in `placed`.
    pub(super) fn new(plan: &'p Plan, conditions: &[Condition], placed: ConditionSet) -> Self {
        let has_payloads = plan.fields().iter().any(|field| field.role == FieldRole::Payload);
        let has_contents = plan.has_records() || has_payloads;
        let (mut selection, mut selected) = (Selection::new(plan), ConditionSet::EMPTY);
        FieldPath::for_each(plan, |path, field, ty| {
            for (number, condition) in (0..).zip(conditions) {
                let Some(role) = condition.field.role_of(&Candidate { plan, field, ty, keys: &path.keys }) else {
                    continue;
                };
                let target = Target::new(number, role, Some(field));
                if selection.select(ScopeId::TOP, path, target).is_some() {
                    selected.insert(number);
                }
                if path.elements && condition.accepts(Operand::Null) {
                    let array = FieldPath { elements: false, ..path.clone() };
                    selection.select(ScopeId::TOP, &array, Target { is_only_for_null: true, ..target });
                }
            }
        });
        for (number, condition) in (0..).zip(conditions) {
            if matches!(condition.field.getter(), Getter::ErrorCodes)
                && selection.select_errors(Target::new(number, Role::Error, None))
            {
                selected.insert(number);
            }
        }
        if selected.intersects(placed) {
            let on_topics = ConditionSet::of(conditions, |condition| condition.field == filter::Field::Topic);
            let needs_partitions = selected.without(on_topics).intersects(placed);
            FieldPath::for_each(plan, |path, field, _| {
                let is_needed = match field.meaning {
                    Some(Meaning::Partition) => needs_partitions,
                    meaning => matches!(meaning, Some(Meaning::Topic | Meaning::TopicId)),
                };
                if is_needed && !path.elements {
                    selection.select(ScopeId::TOP, path, Target::new(0, Role::Place, Some(field)));
                }
                if resource::is_in_field(plan, field) {
                    selection.select(ScopeId::TOP, path, Target::new(0, Role::Resource, Some(field)));
                }
            });
        }
        Self { selection, selected, has_contents, has_payloads }
    }
}

/// Evaluates conditions on a message.
#[derive(Debug)]
pub(super) struct Evaluation<'m, 'p> {
    pub(super) conditions: &'m [Condition],
    pub(super) decoding: DecodeOptions<'p>,
    pub(super) topics: Topics<'m>,
    /// Conditions to evaluate.
    pub(super) wanted: ConditionSet,
    pub(super) met: ConditionSet,
    /// The wanted conditions that are evaluated for each element, not only until one meets them.
    pub(super) placed: ConditionSet,
    pub(super) elements: Elements,
    /// Conditions on offsets that are left to the evaluation of each record from the start.
    pub(super) by_record: ConditionSet,
    /// Further conditions that are left to it, because the header of a batch doesn't say which offsets the batch has.
    deferred: ConditionSet,
    /// Conditions whose field the message has.
    pub(super) present: ConditionSet,
    /// Number of records, if there are any records fields.
    records: Option<u64>,
    /// The condition that adds them up.
    counting: Option<u8>,
    /// Name of the client library.
    software: Vec<u8>,
    pub(super) resources: ResourceReader,
    /// If this is set, no condition stays met. Instead, each field that meets one is added here.
    pub(super) meanings: Option<Meanings>,
}

impl<'m, 'p> Evaluation<'m, 'p> {
    pub(super) fn new(
        conditions: &'m [Condition],
        decoding: DecodeOptions<'p>,
        topics: Topics<'m>,
        wanted: ConditionSet,
        placed: ConditionSet,
    ) -> Self {
        Self {
            conditions,
            decoding,
            topics,
            wanted,
            met: ConditionSet::EMPTY,
            placed: placed.intersection(wanted),
            elements: Elements::default(),
            by_record: ConditionSet::EMPTY,
            deferred: ConditionSet::EMPTY,
            present: ConditionSet::EMPTY,
            records: None,
            counting: None,
            software: Vec::new(),
            resources: ResourceReader::default(),
            meanings: None,
        }
    }

    /// The conditions that still have to be evaluated.
    #[inline]
    pub(super) fn open(&self) -> ConditionSet {
        self.wanted.without(self.met).union(self.placed)
    }

    /// The conditions that the headers of batches don't decide.
    pub(super) fn left_to_records(&self) -> ConditionSet {
        self.by_record.union(self.deferred)
    }

    /// An element starts.
    #[inline]
    pub(super) fn begin(&mut self, kind: Kind) {
        if !self.placed.is_empty() {
            self.elements.enter(kind);
        }
    }

    #[inline]
    pub(super) fn end(&mut self) {
        if !self.placed.is_empty() {
            self.elements.leave();
        }
    }

    /// Evaluates conditions on a value, which may name the topic or partition of its struct. In an array of topics or
    /// partitions, each value is an element by itself.
    pub(super) fn at_place(
        &mut self,
        (member, meaning): (Member<'_>, Option<Meaning>),
        value: Value<'_>,
        evaluate: impl FnOnce(&mut Self),
    ) {
        let is_place =
            !self.placed.is_empty() && matches!(meaning, Some(Meaning::Topic | Meaning::TopicId | Meaning::Partition));
        let is_element = is_place && member.field().is_none();
        if is_element {
            self.begin(Kind::Struct);
        }
        match value {
            _ if !is_place => {}
            Value::Int(partition) => self.elements.set_partition(partition),
            _ => topic_in(value).into_iter().for_each(|topic| self.elements.set_topic(self.topics.key(topic))),
        }
        evaluate(self);
        if is_element {
            self.end();
        }
    }

    /// Evaluates conditions on a topic that the message doesn't name.
    pub(super) fn note_session_topic(&mut self, on_topics: ConditionSet, shown: &[u8]) {
        let (topics, topic) = (self.topics, Topic::Name(shown));
        self.begin(Kind::Struct);
        for number in on_topics.intersection(self.open()).numbers() {
            self.note(number, true, |condition| topics.accepts(condition, topic));
        }
        if !self.placed.is_empty() {
            self.elements.set_topic(topics.key(topic));
        }
        self.end();
    }

    /// Evaluates conditions that depend on all values of a field. `may_have_records` says that the message has none if
    /// none were found.
    pub(super) fn finish(&mut self, may_have_records: impl FnOnce() -> bool) {
        let is_wanted = || self.conditions.iter().any(|condition| condition.field == filter::Field::Records);
        if self.records.unwrap_or(0) == 0 && !(is_wanted() && may_have_records()) {
            return;
        }
        self.elements.is_counted = true;
        let records = self.records.unwrap_or(0).cast_signed();
        for (number, condition) in (0..).zip(self.conditions) {
            if condition.field == filter::Field::Records {
                self.note(number, true, |condition| condition.accepts_count(records));
            }
        }
    }

    /// Evaluates a condition on a value. Values such as -1 can mean that the field is absent.
    pub(super) fn note(&mut self, number: u8, is_present: bool, accepts: impl FnOnce(&Condition) -> bool) {
        if !is_present || !self.open().contains(number) {
            return;
        }
        self.present.insert(number);
        if self.conditions.get(usize::from(number)).is_some_and(accepts) {
            self.met.insert(number);
            if self.placed.contains(number) {
                self.elements.add_met(ConditionSet::one(number));
            }
        }
    }

    /// Evaluates a condition on a field that the filter names by its path.
    pub(super) fn note_any(&mut self, number: u8, member: Member<'_>, value: Value<'_>) {
        let enumerations = self.decoding.catalog.enumerations();
        match value {
            Value::Bool(flag) => self.note_operand(number, Operand::flag(flag)),
            Value::Int(value) => {
                let code = member.enumeration().and_then(|id| enumerations.get(id)?.code(value));
                self.note_operand(
                    number,
                    code.map_or(Operand::Integer(value), |code| Operand::Code(&code.name, value)),
                );
            }
            Value::Uint(value) => {
                self.note_operand(number, Operand::Digits(itoa::Buffer::new().format(value).as_bytes()));
            }
            Value::Float(value) => self.note_operand(number, Operand::Double(value)),
            Value::Uuid(id) => {
                self.note_operand(number, Operand::Text(uuid_text(id).as_bytes()));
                if member.field().is_some_and(|field| field.topic.is_some())
                    && self.open().contains(number)
                    && let Some(name) = self.topics.names.name(id)
                {
                    self.note_operand(number, Operand::Text(name.as_bytes()));
                }
            }
            Value::String(Some(text)) | Value::Bytes(Some(text)) => self.note_operand(number, Operand::Text(text)),
            // Otherwise, secrets could be guessed with filters. Undecoded records may contain some.
            Value::Withheld(_) | Value::Records(Some(_)) => {
                self.note(number, true, |condition| condition.operator == filter::Operator::Exists);
            }
            Value::String(None) | Value::Bytes(None) | Value::Records(None) | Value::NullStruct => {
                self.note_operand(number, Operand::Null);
            }
        }
    }

    /// Evaluates a condition on a value. A field that is null counts as absent, unless the condition asks for that.
    pub(super) fn note_operand(&mut self, number: u8, operand: Operand<'_>) {
        let accepts = |condition: &Condition| condition.accepts(operand);
        let is_absent =
            matches!(operand, Operand::Null) && !self.conditions.get(usize::from(number)).is_some_and(accepts);
        self.note(number, !is_absent, accepts);
    }

    /// If [`Evaluation::meanings`] are wanted, adds the field at the cursor if it has just met a condition.
    #[inline]
    pub(super) fn note_meaning(&mut self, number: u8, cursor: &Cursor<'_>, key: Option<&str>) {
        if let Some(meanings) = &mut self.meanings
            && self.met.contains(number)
        {
            self.met = self.met.without(ConditionSet::one(number));
            meanings.add(cursor.keys().iter().copied().chain(key));
        }
    }

    /// Evaluates a condition on a field of Wireshark.
    pub(super) fn note_plain(&mut self, number: u8, value: Value<'_>) {
        self.note(number, true, |condition| match value {
            Value::Int(value) => condition.accepts_number(value),
            Value::String(Some(bytes)) | Value::Bytes(Some(bytes)) => condition.accepts_text(bytes),
            _ => condition.operator == filter::Operator::Exists,
        });
    }

    /// Evaluates a condition on a value in a payload. For an array element, `field` is the array.
    pub(super) fn note_in_payload(
        &mut self,
        number: u8,
        (plan, field): (&Plan, &Field),
        member: Member<'p>,
        value: Value<'_>,
    ) {
        let condition = self.conditions.get(usize::from(number));
        match condition.and_then(|condition| condition.field.role_of(&Candidate::new(plan, field, member))) {
            Some(Role::Resource) => self.note_resource(field, value),
            Some(role) => self.value(number, role, member, value),
            None => {}
        }
    }

    /// Evaluates a bound condition on each batch.
    fn batches(&mut self, number: u8, role: BatchRole, records: &[u8]) {
        for (position, (_, batch)) in (0..).zip(BatchInfo::batches(records)) {
            self.begin(Kind::Batch(position));
            if role != BatchRole::Offsets {
                self.records(number, role, batch);
            } else if let Some((first, last)) = RecordsOverview::of(batch).offsets {
                self.note_offsets(number, first, last);
            }
            self.end();
        }
    }

    fn note_offsets(&mut self, number: u8, first: i64, last: i64) {
        if !self.placed.contains(number) {
            return self.note(number, true, |condition| {
                let inside = condition.numbers().filter(|named| (first..=last).contains(named));
                [first, last].into_iter().chain(inside).any(|offset| condition.accepts_number(offset))
            });
        }
        // One offset has to meet all conditions. Their results only change next to the numbers that they name.
        let on_offsets = self.conditions.iter().filter(|condition| condition.field == filter::Field::Offset);
        let named = on_offsets.flat_map(Condition::numbers);
        let changes = named.flat_map(|named| [named, named.saturating_add(1)]);
        for offset in changes.filter(|offset| first < *offset && *offset <= last).chain([first]) {
            self.begin(Kind::Offset(offset));
            self.note_number(number, offset);
            self.end();
        }
    }

    /// Evaluates a condition on the headers of the batches in `records`.
    fn records(&mut self, number: u8, role: BatchRole, records: &[u8]) {
        match role {
            BatchRole::ProducerIds | BatchRole::AllProducerIds => {
                for id in producer_ids(records) {
                    let is_present = id >= 0 || role == BatchRole::AllProducerIds;
                    self.note(number, is_present, |condition| condition.accepts_number(id));
                }
            }
            BatchRole::Codecs => {
                for codec in RecordsOverview::of(records).codecs() {
                    self.note_number(number, codec.0.into());
                }
            }
            BatchRole::Offsets => {
                if let Some((first, last)) = RecordsOverview::of(records).offsets {
                    self.note_offsets(number, first, last);
                }
            }
            BatchRole::RecordCount => {
                // Several conditions share the sum, so only the first of them adds to it.
                if *self.counting.get_or_insert(number) == number {
                    let count = RecordsOverview::counted(self.decoding.catalog, records).records;
                    self.records = Some(self.records.unwrap_or(0).saturating_add(count));
                    self.elements.add_records(count);
                }
            }
        }
    }

    /// Evaluates the condition at position `number` on a number that the message has.
    pub(super) fn note_number(&mut self, number: u8, value: i64) {
        self.note(number, true, |condition| condition.accepts_number(value));
    }

    /// Evaluates the condition at position `number` on a text. An empty text counts as absent.
    pub(super) fn note_text(&mut self, number: u8, text: &[u8]) {
        self.note(number, !text.is_empty(), |condition| condition.accepts_text(text));
    }

    fn value(&mut self, number: u8, role: Role, member: Member<'p>, value: Value<'_>) {
        let Some(reading) = role.read(value) else { return };
        match reading {
            Reading::Any => self.note_any(number, member, value),
            Reading::Plain => self.note_plain(number, value),
            Reading::Text(text) => self.note_text(number, text),
            Reading::Number(value) | Reading::Duration(value) => self.note_number(number, value),
            Reading::Topic(topic) => {
                let topics = self.topics;
                self.note(number, true, |condition| topics.accepts(condition, topic));
            }
            Reading::FetchOffset(offset) => self.note_offsets(number, offset, offset),
            Reading::SoftwareName(name) => {
                self.note_text(number, name);
                self.software = name.to_vec();
            }
            Reading::SoftwareVersion(version) => {
                let text = [&self.software, &b" "[..], version].concat();
                self.note(number, !version.is_empty(), |condition| condition.accepts_text(&text));
            }
            Reading::Batches(BatchRole::Offsets, records)
                if self.left_to_records().contains(number) || !has_each_offset(records) =>
            {
                self.deferred.insert(number);
            }
            // Records are counted per topic or partition, never per batch.
            Reading::Batches(role, records) if self.placed.contains(number) && role != BatchRole::RecordCount => {
                self.batches(number, role, records);
            }
            Reading::Batches(role, records) => self.records(number, role, records),
        }
    }
}

/// Whether the headers of batches say which offsets their records have. Compaction leaves gaps, and a compressed legacy
/// message only has its last offset.
fn has_each_offset(records: &[u8]) -> bool {
    let overview = RecordsOverview::of(records);
    let Some((first, last)) = overview.offsets else { return true };
    let markers: u64 = overview.control_batches.into_iter().map(u64::from).sum();
    overview.compressed_messages == 0 && last.abs_diff(first).checked_add(1) == overview.records.checked_add(markers)
}

impl<'p> FieldConsumer<'p, Target<'p>> for Evaluation<'_, 'p> {
    fn field(&mut self, target: &Target<'p>, member: Member<'p>, value: FieldValue<'_>, _: Span) {
        let Target { condition: number, role, field, is_only_for_null } = *target;
        if let (Role::Resource, Some(field), FieldValue::Value(value)) = (role, field, value) {
            return self.note_resource(field, value);
        }
        if !self.open().contains(number) && role != Role::Place {
            return;
        }
        let value = match value {
            FieldValue::Value(value) => value,
            FieldValue::Array(None) if role == Role::Any => Value::NullStruct,
            FieldValue::Array(_) if is_only_for_null => return,
            FieldValue::Array(count) => {
                let count = i64::from(count.unwrap_or(0));
                self.note(number, role == Role::Any, |condition| condition.accepts_count(count));
                return;
            }
        };
        // Other fields have a target for their place.
        let says_place = role == Role::Place || member.field().is_none();
        let meaning = field.filter(|_| says_place).and_then(|field| field.meaning);
        self.at_place((member, meaning), value, |evaluation| evaluation.value(number, role, member, value));
    }

    fn reset(&mut self) {
        let fresh = Self::new(self.conditions, self.decoding, self.topics, self.wanted, self.placed);
        *self = Self { by_record: self.by_record, ..fresh };
    }

    #[inline]
    fn enter(&mut self, _: ScopeId, _: Option<u32>) {
        self.begin(Kind::Struct);
    }

    #[inline]
    fn leave(&mut self, _: ScopeId) {
        self.end();
    }

    fn options(&self) -> Option<DecodeOptions<'p>> {
        // Records are needed only by conditions on their contents, which are evaluated separately.
        Some(self.decoding.ignoring_batches())
    }
}

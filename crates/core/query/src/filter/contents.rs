//! Evaluates conditions on everything that a message contains, including records and payloads.

use kafkascope_protocol::datum;
use kafkascope_protocol::dissect::{
    DecodeOptions, DecodedValue, Fault, Format, MaskedValue, Member, Nesting, PlainRecord, SchemaValue, Scope, Span,
    Value, ValueProblem, Visitor,
};
use kafkascope_protocol::protocol::{self, Plan};
use kafkascope_protocol::values::FailureKind;
use kafkascope_protocol::values::framing::{RecordPart, likely_id};

use super::cursor::Cursor;
use super::datum::{DatumMatcher, Target};
use super::elements::{Elements, Kind};
use super::evaluation::Evaluation;
use super::field::{Field, Getter, RecordGetter};
use super::record::{self, RecordHead};
use super::role::sasl_user;
use super::{Condition, ConditionSet, Operand, Operator, Unsearched};

/// What a key, value or header is compared as. `None` if it has no format or schema, so that it counts as text.
type Forms<'a> = Option<&'a [Operand<'a>]>;

/// Decodes a whole message. Stops as soon as all wanted conditions are met.
#[expect(clippy::struct_excessive_bools, reason = "independent facts about the current scope")]
pub struct Contents<'m, 'p> {
    pub(super) evaluation: Evaluation<'m, 'p>,
    cursor: Cursor<'p>,
    in_batch: bool,
    in_legacy_record: bool,
    has_named_headers: bool,
    measures_records: bool,
    /// All conditions are on the keys and values of records, so the other fields needn't be visited.
    takes_plain_records: bool,
    /// Conditions on the value of the current header of a record, by its name.
    on_header: ConditionSet,
    /// The latest payload.
    payload: Option<&'p Plan>,
    /// Conditions on keys and values.
    targets: Vec<Target>,
    /// The size of the current record so far.
    size: Option<i64>,
    /// The first reason why something was skipped.
    pub(super) unsearched: Option<Unsearched>,
}

impl<'m, 'p> Contents<'m, 'p> {
    pub(super) fn new(evaluation: Evaluation<'m, 'p>) -> Self {
        let mut has_named_headers = false;
        let mut measures_records = false;
        for condition in evaluation.conditions {
            let Getter::Record(getter) = condition.field.getter() else { continue };
            match getter {
                RecordGetter::Header => has_named_headers = true,
                RecordGetter::Size => measures_records = true,
                RecordGetter::Number(_) => {}
            }
        }
        let on_other_fields = ConditionSet::of(evaluation.conditions, |condition| !is_only_on_parts(&condition.field));
        Self {
            targets: Target::all(&evaluation),
            takes_plain_records: !evaluation.wanted.intersects(on_other_fields) && evaluation.meanings.is_none(),
            has_named_headers,
            measures_records,
            evaluation,
            cursor: Cursor::default(),
            in_batch: false,
            in_legacy_record: false,
            on_header: ConditionSet::EMPTY,
            payload: None,
            size: None,
            unsearched: None,
        }
    }

    /// The conditions that are met so far. Those of a record are found by restoring them after it.
    pub(crate) fn met(&mut self) -> &mut ConditionSet {
        &mut self.evaluation.met
    }

    /// Takes the elements that were found since the last call.
    pub(crate) fn take_elements(&mut self) -> Elements {
        std::mem::take(&mut self.evaluation.elements)
    }

    /// Like [`Visitor::record`], for a record that may have another `offset` than was sent, or none.
    pub(super) fn start_record(&mut self, head: RecordHead, offset: Option<i64>) {
        if self.measures_records {
            self.size = Some(0);
        }
        self.each(|evaluation, cursor, number, condition| {
            if let Some(value) = number_in_head(&condition.field, head, offset, cursor) {
                evaluation.note_number(number, value);
            }
        });
    }

    /// Calls a function for each wanted condition.
    fn each(&mut self, mut evaluate: impl FnMut(&mut Evaluation<'m, 'p>, &Cursor<'p>, u8, &'m Condition)) {
        each(&mut self.evaluation, |evaluation, number, condition| {
            evaluate(evaluation, &self.cursor, number, condition);
        });
    }

    /// The element that a scope is, if any. What is in a key or value belongs to its record.
    fn element(&self, scope: &Scope<'p>) -> Option<Kind> {
        match scope {
            _ if self.evaluation.placed.is_empty() => None,
            Scope::Batch(Member::Element(_, position), _, Nesting::TopLevel) => Some(Kind::Batch(*position)),
            Scope::Batch(..) | Scope::LegacyRecord => Some(Kind::Item),
            Scope::Struct(Member::Element(..), _) if self.in_batch => {
                (self.cursor.is_record(scope) || self.cursor.is_in_record_header()).then_some(Kind::Item)
            }
            Scope::Body(_) | Scope::Struct(..) | Scope::Payload(..) if !self.in_batch => Some(Kind::Struct),
            _ => None,
        }
    }

    /// Evaluates conditions such as `records.headers.trace-id = 7` on the key or value of a header.
    fn header_part(&mut self, key: &str, value: Value<'_>, forms: Forms<'_>) {
        let named = std::mem::take(&mut self.on_header);
        let conditions = self.evaluation.conditions;
        if let ("key", Value::Bytes(Some(name))) = (key, value) {
            let is_named =
                |condition: &Condition| matches!(&condition.field, Field::Header(own) if own.as_bytes() == name);
            self.on_header = ConditionSet::of(conditions, is_named);
        } else if key == "value" && !named.is_empty() {
            // They are about the record, so that several of them can be met together. Nothing follows in the header.
            self.evaluation.end();
            self.each(|evaluation, _, number, _| {
                evaluation.note(number, named.contains(number), |condition| match value {
                    _ if let Some(forms) = forms => forms.iter().any(|form| condition.accepts(*form)),
                    Value::Bytes(Some(bytes)) => condition.accepts_text(bytes),
                    Value::Bytes(None) if condition.accepts(Operand::Null) => true,
                    _ => condition.operator == Operator::Exists,
                });
            });
            self.evaluation.begin(Kind::Item);
        }
    }

    fn has_target(&self, part: RecordPart, is_wanted: impl Fn(&Target) -> bool) -> bool {
        self.targets.iter().any(|target| target.part == part && is_wanted(target))
    }

    /// Looks into a key or value that has no schema. It may be JSON.
    fn look_into_plain(&mut self, part: RecordPart, bytes: &[u8]) {
        if !self.has_target(part, Target::is_inside) {
            return;
        }
        if record::looks_like_json(bytes) {
            DatumMatcher::new(&mut self.evaluation, &self.targets, part).json(bytes);
        } else if let Some(decoders) = self.evaluation.decoding.decoders
            && !decoders.has_registry()
            && likely_id(bytes).is_some()
        {
            decoders.likely_ids().add_filtered();
        }
    }

    /// Looks into a key or value with a schema. Returns what its bytes are compared as.
    fn look_into_decoded<'v>(&mut self, part: RecordPart, value: &SchemaValue<'v, 'p>) -> Operand<'v> {
        if !self.has_target(part, |_| true) {
            return Operand::Encoded(value.bytes);
        }
        if let Some(problem) = datum::emit(value, &mut DatumMatcher::new(&mut self.evaluation, &self.targets, part)) {
            problem.tally().add_filtered();
            if matches!(problem, ValueProblem::Schema(_, failure) if failure.kind == FailureKind::Encrypted) {
                self.unsearched.get_or_insert(Unsearched::Encrypted);
            }
            return Operand::Text(value.bytes);
        }
        if let Some((remark, decoders)) = value.remark().zip(self.evaluation.decoding.decoders) {
            decoders.remarks(remark).add_filtered();
        }
        Operand::Encoded(value.bytes)
    }

    /// Evaluates conditions on the key or value of a [`PlainRecord`], and on what is in it.
    fn evaluate_part(&mut self, part: RecordPart, bytes: Option<&[u8]>, decoded: Option<&SchemaValue<'_, 'p>>) {
        let whole = match (decoded, bytes) {
            (Some(decoded), _) => self.look_into_decoded(part, decoded),
            (None, Some(bytes)) => {
                self.look_into_plain(part, bytes);
                Operand::Text(bytes)
            }
            (None, None) => Operand::Null,
        };
        if !self.has_target(part, |target| !target.is_inside()) {
            return;
        }
        self.each(|evaluation, cursor, number, condition| {
            if matches!(&condition.field, Field::Path(path) if cursor.is_at(path, Some(part.name()))) {
                evaluation.note_operand(number, whole);
            }
        });
    }

    fn measure(&mut self, member: Member<'p>, value: Value<'_>) {
        if let Some(size) = &mut self.size {
            *size += i64::from(self.cursor.record_bytes(member, value));
        }
    }

    fn note_record_size(&mut self, size: i64) {
        self.each(|evaluation, _, number, condition| {
            if let Getter::Record(RecordGetter::Size) = condition.field.getter() {
                evaluation.note_number(number, size);
            }
        });
    }

    fn any_value(&mut self, member: Member<'p>, value: Value<'_>, forms: Forms<'_>) {
        let field = member.field();
        self.measure(member, value);
        if self.in_legacy_record || field.is_none_or(|field| !field.hidden) {
            let key = field.map(protocol::Field::key);
            self.value_of(key, member, value, forms);
            if self.has_named_headers
                && let Some(key) = key
                && self.cursor.is_in_record_header()
            {
                self.header_part(key, value, forms);
            }
        }
    }

    fn value_of(&mut self, key: Option<&'p str>, member: Member<'p>, value: Value<'_>, forms: Forms<'_>) {
        let Self { ref cursor, in_batch, payload, .. } = *self;
        if cursor.is_in_message_header() {
            return;
        }
        let field = cursor.field_of(member);
        // Without a key, the value of a field is the length of its array.
        let is_length = key.is_none() && member.field().is_some();
        let meaning = if in_batch || is_length { None } else { field.and_then(|field| field.meaning) };
        let evaluate =
            |evaluation: &mut Evaluation<'m, 'p>, number, condition: &Condition| match condition.field.getter() {
                Getter::Path(path) => {
                    let is_empty = is_length && matches!(value, Value::Int(0));
                    if cursor.is_at(path, key) && !(is_empty && condition.operator == Operator::Exists) {
                        match forms {
                            Some(forms) => forms.iter().for_each(|form| evaluation.note_operand(number, *form)),
                            None => evaluation.note_any(number, member, value),
                        }
                        evaluation.note_meaning(number, cursor, key);
                    }
                }
                Getter::Wireshark(wanted) => {
                    if in_batch && key.is_some_and(|key| wanted.is_in_batch_at(cursor.keys(), key)) {
                        evaluation.note_plain(number, value);
                    }
                }
                // The body itself has been evaluated before, but payloads such as assignments name partitions too.
                Getter::Body(_) => {
                    if condition.field.is_in_payloads()
                        && let Some(place) = payload.zip(field)
                    {
                        evaluation.note_in_payload(number, place, member, value);
                    }
                }
                Getter::SaslUser => {
                    if let Some(user) = sasl_user(member, value) {
                        evaluation.note_text(number, &user);
                    }
                }
                // Records and faults have their own methods in the visitor, and the other getters need no contents.
                Getter::Record(_)
                | Getter::Faults
                | Getter::Introduction(_)
                | Getter::Envelope(_)
                | Getter::Exchange(_)
                | Getter::Whole(_)
                | Getter::Row(_)
                | Getter::ErrorCodes
                | Getter::Line
                | Getter::Summary => {}
            };
        self.evaluation.at_place((member, meaning), value, |evaluation| each(evaluation, evaluate));
    }
}

/// Calls a function for each condition that is still wanted.
fn each<'m, 'p>(
    evaluation: &mut Evaluation<'m, 'p>,
    mut evaluate: impl FnMut(&mut Evaluation<'m, 'p>, u8, &'m Condition),
) {
    for number in evaluation.open().numbers() {
        if let Some(condition) = evaluation.conditions.get(usize::from(number)) {
            evaluate(evaluation, number, condition);
        }
    }
}

/// Whether a field is the key or value of a record, or in it. `key` and `value` alone also mean those of headers.
fn is_only_on_parts(field: &Field) -> bool {
    matches!(field, Field::Path(path) if path.keys.len() > 1 && record::split_path(path).is_some())
}

/// The value that a field has at the start of a record.
fn number_in_head(field: &Field, head: RecordHead, offset: Option<i64>, cursor: &Cursor<'_>) -> Option<i64> {
    if let Getter::Record(RecordGetter::Number(number_of)) = field.getter() {
        return number_of(head);
    }
    let is_path_to = |key| matches!(field, Field::Path(path) if cursor.is_at(path, Some(key)));
    if *field.own() == Field::Offset || is_path_to("offset") {
        return offset;
    }
    is_path_to("timestamp").then_some(head.timestamp)
}

impl<'p> Visitor<'p> for Contents<'_, 'p> {
    fn enter(&mut self, scope: Scope<'p>, _: u32) {
        self.in_legacy_record |= matches!(scope, Scope::LegacyRecord);
        if let Some(kind) = self.element(&scope) {
            self.evaluation.begin(kind);
        }
        match scope {
            Scope::Body(plan) => self.targets.retain(|target| target.is_in(plan)),
            Scope::Batch(..) => self.in_batch = true,
            Scope::Payload(_, plan) => self.payload = Some(plan),
            _ => {}
        }
        self.cursor.enter(&scope);
        match scope {
            // An array of structs stands for its length, and any other for its elements.
            Scope::Array(member, element, Some(count)) if matches!(element.ty, protocol::Type::Struct(_)) => {
                self.value_of(None, member, Value::Int(count.into()), None);
            }
            Scope::Array(member, _, None) => self.value_of(None, member, Value::NullStruct, None),
            _ => {}
        }
    }

    fn leave(&mut self, scope: Scope<'p>, _: u32) {
        if let Some(size) = self.size
            && self.cursor.is_record(&scope)
        {
            self.size = None;
            self.note_record_size(size);
        }
        self.in_legacy_record &= !matches!(scope, Scope::LegacyRecord);
        self.cursor.leave(&scope);
        if self.element(&scope).is_some() {
            self.evaluation.end();
        }
        self.in_batch &= !matches!(scope, Scope::Batch(_, _, Nesting::TopLevel));
    }

    fn value(&mut self, member: Member<'p>, value: Value<'_>, _: Span) {
        self.any_value(member, value, None);
        if let (Value::Bytes(Some(bytes)), false) = (value, self.targets.is_empty())
            && let Some(part) = record::part_of(member)
        {
            self.look_into_plain(part, bytes);
        }
    }

    fn content(&mut self, member: Member<'p>, bytes: &[u8], format: Format, span: Span) {
        let value = Value::Bytes(Some(bytes));
        if matches!(format, Format::Text | Format::Json) {
            return self.value(member, value, span);
        }
        let decoded = format.decode(bytes).value;
        let encoded = Operand::Encoded(bytes);
        let forms: &[Operand<'_>] = match &decoded {
            // What is printed as hex can be searched for as hex, and by its bytes too.
            Some(DecodedValue::Text(hex)) if format == Format::Hex => &[Operand::Encoded(hex.as_bytes()), encoded],
            Some(DecodedValue::Text(text)) => &[Operand::Text(text.as_bytes()), encoded],
            Some(DecodedValue::Json(number)) => &[Operand::Digits(number.trim_matches('"').as_bytes()), encoded],
            // It doesn't fit the format, so it is printed as it is.
            None => &[Operand::Text(bytes)],
        };
        self.any_value(member, value, Some(forms));
        if (format == Format::Hex || decoded.is_none())
            && let Some(part) = record::part_of(member)
        {
            self.look_into_plain(part, bytes);
        }
    }

    fn masked_value(&mut self, member: Member<'p>, value: &MaskedValue<'_>, span: Span) {
        value.report(self, member, span);
    }

    fn schema_value(&mut self, member: Member<'p>, value: &SchemaValue<'_, 'p>) {
        let bytes = Value::Bytes(Some(value.bytes));
        self.measure(member, bytes);
        let whole = match record::part_of(member) {
            Some(part) => self.look_into_decoded(part, value),
            None => Operand::Encoded(value.bytes),
        };
        self.value_of(member.field().map(protocol::Field::key), member, bytes, Some(&[whole]));
    }

    fn takes_plain_records(&self) -> bool {
        self.takes_plain_records
    }

    fn plain_record(&mut self, record: &PlainRecord<'_>) {
        self.schema_record(record, &[None, None]);
    }

    fn schema_record(&mut self, record: &PlainRecord<'_>, [key, value]: &[Option<SchemaValue<'_, 'p>>; 2]) {
        self.evaluation.begin(Kind::Item);
        self.evaluate_part(RecordPart::Key, record.key, key.as_ref());
        self.evaluate_part(RecordPart::Value, record.value, value.as_ref());
        self.evaluation.end();
    }

    fn record(&mut self, offset: i64, timestamp: i64) {
        self.start_record(RecordHead { offset, timestamp, captured: self.evaluation.topics.time }, Some(offset));
    }

    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.evaluation.decoding)
    }

    fn payload(&mut self, member: Member<'p>, plain: Value<'_>) {
        self.each(|evaluation, cursor, number, condition| {
            if let (Field::Wireshark(field), [outer @ .., key]) = (&condition.field, cursor.keys())
                && field.is_in_batch_at(outer, key)
            {
                evaluation.note_plain(number, plain);
            }
        });
        self.measure(member, plain);
        self.value_of(None, member, plain, None);
    }

    fn is_full(&self) -> bool {
        self.evaluation.open().is_empty()
    }

    fn fault(&mut self, fault: &Fault) {
        // The decoder also reports a limit when it stops because nothing more is wanted.
        if !self.is_full() {
            self.unsearched = self.unsearched.or(Unsearched::after(fault.kind));
        }
        if fault.kind.is_mistake() {
            self.each(|evaluation, _, number, condition| {
                evaluation.note(number, matches!(condition.field.getter(), Getter::Faults), |_| true);
            });
        }
    }
}

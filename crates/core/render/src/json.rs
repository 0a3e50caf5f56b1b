//! Writes JSON while a message is decoded: without a tree, intermediate values or an allocation per field.
//!
//! The structure is that of Apache Kafka's generated `JsonConverter` classes. Members that those don't write have keys
//! that start with `_`. Every entry is written with a trailing comma, which the closing bracket replaces.

mod level;
mod log_offsets;
mod map_keys;
pub mod marks;
mod primitives;
mod records;
mod repeated;
mod schema_values;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use kafkascope_protocol::dissect::{
    BatchInfo, CodecFraming, DecodeOptions, Fault, Format, Marks, MaskedValue, Member, Nesting, Part, PlainRecord,
    SchemaValue, Scope, Span, Value, Visitor, dissect_value,
};
use kafkascope_protocol::encode::precision::{WITNESS, has_digits_of_double, is_large};
use kafkascope_protocol::protocol::{EnumerationId, Field, Plan, Struct, TopicField};
use kafkascope_protocol::values::framing::RecordPart;

use self::level::{BatchLevel, Buffers, FieldOrder, Level, TopicName};
use self::log_offsets::LogOffsets;
pub use self::log_offsets::RecordPlace;
pub use self::primitives::{
    base64, close_bracket, double_quotes, float, integer, lossy_string, member, number, string, try_string, withheld,
};
use self::records::DecodedContents;
use self::repeated::merge_repeated;
pub use self::schema_values::{readable_bytes, readable_value, schema_text, schema_value};
use crate::token_text::{TokenText, is_token_text, token_text};
use crate::tree_formatter::{ECHO_NOTE, WITHHELD_NOTE};

/// A visitor that appends the members `"header":{…},"body":{…},` and undecoded bytes to an open object.
#[derive(Debug)]
pub struct JsonWriter<'w, 'p> {
    decoding: DecodeOptions<'p>,
    out: &'w mut Vec<u8>,
    error_codes: Option<EnumerationId>,
    /// The innermost open object or array.
    level: Level,
    buffers: Buffers,
    faults: Vec<Fault>,
    /// The plan of the payload that starts next.
    payload: Option<&'p Plan>,
    /// The current batch.
    batch_info: Option<BatchInfo>,
    log_offsets: Option<LogOffsets<'w>>,
    decoded: DecodedContents,
    /// The timestamp delta of the record that starts next.
    timestamp_delta: i64,
    /// Says how to see the bytes that were withheld or masked.
    withheld_note: Option<&'static str>,
    /// An integer looks as if a tool had rounded it.
    needs_witness: bool,
    pieces: Option<Pieces<'w>>,
    /// Bytes that `pieces` has taken.
    taken: usize,
}

/// May take the output so far.
struct Pieces<'w>(&'w mut dyn FnMut(&mut Vec<u8>));

impl std::fmt::Debug for Pieces<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Pieces")
    }
}

/// Maximum length of a line in bytes. Without it, millions of tiny elements would make lines of gigabytes.
const MAX_LINE: usize = 192 << 20;

/// Flag in the field number of an entry with the base64 of an array's strings: it is merged separately from the array.
/// Field numbers of Protocol Buffers have fewer bits.
const BASE64_STRINGS: u32 = 1 << 31;

/// Buffers that one writer leaves to the next, so that messages don't cost allocations.
#[derive(Debug, Default)]
pub struct JsonScratch(Buffers);

impl<'w, 'p> JsonWriter<'w, 'p> {
    /// Creates a writer that appends to `out`, which must end inside an object, after the brace or a comma.
    pub fn new(decoding: DecodeOptions<'p>, out: &'w mut Vec<u8>) -> Self {
        Self::with_scratch(decoding, out, &mut JsonScratch::default())
    }

    /// Like [`new`](Self::new), with the buffers of a previous writer.
    pub fn with_scratch(decoding: DecodeOptions<'p>, out: &'w mut Vec<u8>, scratch: &mut JsonScratch) -> Self {
        Self {
            decoding,
            out,
            error_codes: decoding.catalog.enumerations().errors(),
            level: Level::default(),
            buffers: std::mem::take(&mut scratch.0),
            faults: Vec::new(),
            payload: None,
            batch_info: None,
            log_offsets: None,
            decoded: DecodedContents::default(),
            timestamp_delta: 0,
            withheld_note: None,
            needs_witness: false,
            pieces: None,
            taken: 0,
        }
    }

    /// Offers the output to a function after records, when it is final. That may replace it with an empty buffer.
    #[must_use]
    pub fn in_pieces(mut self, take: &'w mut dyn FnMut(&mut Vec<u8>)) -> Self {
        self.pieces = Some(Pieces(take));
        self
    }

    /// Called after an element of an array.
    fn offer_piece(&mut self) {
        let Some(Pieces(take)) = &mut self.pieces else { return };
        let is_final = |level: &Level| level.order == FieldOrder::Schema && !level.is_tagged;
        if is_final(&self.level) && self.buffers.outer.iter().all(is_final) {
            // A bracket may replace the comma.
            let (comma, length) = (self.out.pop(), self.out.len());
            take(self.out);
            self.taken += length - self.out.len();
            self.out.extend(comma);
        }
    }

    #[inline]
    fn length(&self) -> usize {
        self.taken + self.out.len() + self.buffers.deferred.len()
    }

    /// Adds a member that says how to see the bytes that were withheld or masked, if any. The message must have ended.
    #[inline]
    pub fn note_withheld_bytes(&mut self, marks: Marks) {
        if let Some(note) = self.withheld_note.or(marks.has(Marks::MASKED_ECHO).then_some(ECHO_NOTE)) {
            member(self.out, b"\"_withheld\":", note);
            self.out.push(b',');
        }
    }

    /// Adds a member by which the encoder can tell whether integers were rounded, if it couldn't otherwise. The message
    /// must have ended.
    #[inline]
    pub fn note_precision(&mut self) {
        if self.needs_witness {
            self.out.extend_from_slice(b"\"_precision\":");
            integer(self.out, WITNESS);
            self.out.push(b',');
        }
    }

    /// Writes an integer from the wire.
    #[inline]
    fn wire_integer(&mut self, number: i64) {
        if is_large(number) && !self.needs_witness {
            self.needs_witness = has_digits_of_double(number);
        }
        integer(self.out, number);
    }

    /// Returns the faults of the message, and the buffers to `scratch`.
    pub fn finish(mut self, scratch: &mut JsonScratch) -> Vec<Fault> {
        self.buffers.outer.clear();
        self.buffers.entries.clear();
        self.buffers.deferred.clear();
        scratch.0 = self.buffers;
        self.faults
    }

    /// Appends elements instead of members: `out` ends inside an array.
    #[must_use]
    pub fn in_array(mut self) -> Self {
        self.level.is_array = true;
        self
    }

    /// Takes the object of a body that has just ended and is all that was written.
    pub fn take_body(&mut self) -> Option<String> {
        let body = self.out.strip_prefix(b"\"body\":").and_then(|rest| rest.strip_suffix(b","));
        let body = body.map(|body| String::from_utf8_lossy(body).into_owned());
        self.out.clear();
        body
    }

    /// Returns the faults of the message.
    pub fn into_faults(self) -> Vec<Fault> {
        self.faults
    }

    #[inline]
    fn open(&mut self, key_start: usize, bracket: u8, of: Option<&Struct>) {
        self.push_level(Level {
            key_start,
            value_start: self.out.len(),
            order: of.map_or_default(FieldOrder::of),
            is_array: bracket == b'[',
            topic: of.map_or_default(TopicName::of),
            ..Level::default()
        });
        self.out.push(bracket);
    }

    #[inline]
    fn push_level(&mut self, level: Level) {
        let Buffers { outer, entries, deferred } = &mut self.buffers;
        outer.push(self.level);
        self.level = Level { first_entry: entries.len(), first_deferred: deferred.len(), ..level };
    }

    /// Ends the innermost level without writing anything. Returns where its key and value start.
    #[inline]
    fn pop_level(&mut self) -> (usize, usize) {
        let starts = (self.level.key_start, self.level.value_start);
        if let Some(outer) = self.buffers.outer.pop() {
            self.level = outer;
        }
        starts
    }

    /// Closes the innermost level. Returns where its key and value start.
    fn close(&mut self, bracket: u8) -> (usize, usize) {
        if self.decoded.depth == self.buffers.outer.len() {
            self.decoded.write(self.out);
        }
        if self.level.order != FieldOrder::Schema {
            if self.level.order == FieldOrder::Unordered {
                let entries = self.buffers.entries.get(self.level.first_entry..).unwrap_or_default();
                merge_repeated(self.out, self.level.value_start + 1, entries);
            }
            self.buffers.entries.truncate(self.level.first_entry);
        }
        if !self.level.is_array
            && let Some(mut fields) = self.take_deferred()
        {
            self.out.extend_from_slice(b"\"_unknownTaggedFields\":[");
            self.out.append(&mut fields);
            close_bracket(self.out, b']');
            self.out.push(b',');
        }
        close_bracket(self.out, bracket);
        self.pop_level()
    }

    /// Takes the deferred entries of the innermost level, if there are any.
    #[inline]
    fn take_deferred(&mut self) -> Option<Vec<u8>> {
        let first = self.level.first_deferred;
        (self.buffers.deferred.len() > first).then(|| self.buffers.deferred.drain(first..).collect())
    }

    /// Writes the key of a field; elements have none. Returns where it starts.
    #[expect(clippy::inline_always, reason = "a call takes as long as writing the key")]
    #[inline(always)]
    fn key(&mut self, member: Member<'_>) -> usize {
        let start = self.out.len();
        if let Member::Field(field) = member {
            self.out.extend_from_slice(field.json_key.as_bytes());
            match self.level.order {
                FieldOrder::Schema => {}
                FieldOrder::Reordered if field.tag.is_some() => {}
                FieldOrder::Reordered => self.buffers.entries.push((field.declared_index, start)),
                FieldOrder::Unordered => self.begin_entry(field.tag, start),
            }
        }
        start
    }

    /// Records the start of an entry, if the fields are unordered.
    fn begin_entry(&mut self, number: Option<u32>, start: usize) {
        if self.level.order == FieldOrder::Unordered {
            self.buffers.entries.push((number.unwrap_or(0), start));
        }
    }

    /// Ends an entry. A tagged field is removed if it has its default value, and moved if the schema declares it before
    /// other fields.
    #[inline]
    fn finish_entry(&mut self, member: Member<'_>, key_start: usize, value_start: usize) {
        let tagged = member.field().filter(|field| field.tag.is_some());
        let Some(field) = tagged else {
            self.out.push(b',');
            return;
        };
        let default = field.default_json.as_deref().map(str::as_bytes);
        if self.out.get(value_start..) == default {
            self.out.truncate(key_start);
            return;
        }
        self.out.push(b',');
        self.move_to_declared_position(field, key_start);
    }

    fn move_to_declared_position(&mut self, field: &Field, key_start: usize) {
        if self.level.order != FieldOrder::Reordered {
            return;
        }
        let own = self.buffers.entries.get_mut(self.level.first_entry..).unwrap_or_default();
        let length = self.out.len() - key_start;
        // Previously moved fields are in the list too, so it isn't sorted by offset.
        let target = own.iter().filter(|(declared, _)| *declared > field.declared_index).map(|(_, start)| *start).min();
        let target = target.unwrap_or(key_start);
        if let Some(tail) = self.out.get_mut(target..) {
            tail.rotate_right(length);
        }
        for (_, start) in own.iter_mut().filter(|(_, start)| *start >= target) {
            *start += length;
        }
        self.buffers.entries.push((field.declared_index, target));
    }

    fn string_value(&mut self, member: Member<'_>, text: &[u8]) {
        let is_valid = match member.ty() {
            ty if is_token_text(ty) => match token_text(ty, text) {
                TokenText::Text(text) => lossy_string(self.out, &text),
                TokenText::Json(json) => {
                    self.out.extend_from_slice(json.as_bytes());
                    true
                }
            },
            _ => lossy_string(self.out, text),
        };
        if is_valid {
            return;
        }
        // The string has replacement characters, so the original bytes are added.
        match member {
            Member::Field(field) => {
                self.out.push(b',');
                self.derived_key(field, "Base64");
                base64(self.out, text);
            }
            Member::Element(_, index) => {
                let deferred = &mut self.buffers.deferred;
                deferred.extend_from_slice(b"{\"index\":");
                integer(deferred, index);
                deferred.extend_from_slice(b",\"value\":");
                base64(deferred, text);
                deferred.extend_from_slice(b"},");
            }
        }
    }

    /// Closes an array. The base64 of strings that aren't UTF-8 follows as a separate entry.
    fn close_array(&mut self, member: Member<'_>, count: Option<u32>) {
        let strings = self.take_deferred();
        let (key_start, value_start) = if count.is_some() { self.close(b']') } else { self.pop_level() };
        self.finish_entry(member, key_start, value_start);
        if let Member::Field(field) = member
            && let Some(mut strings) = strings
        {
            self.begin_entry(field.tag.map(|tag| tag | BASE64_STRINGS), self.out.len());
            self.derived_key(field, "Base64");
            self.out.push(b'[');
            self.out.append(&mut strings);
            close_bracket(self.out, b']');
            self.out.push(b',');
        }
    }

    /// Writes the key of a member that is derived from a field: `_`, the field's key, and a suffix.
    fn derived_key(&mut self, field: &Field, suffix: &str) {
        self.out.extend_from_slice(b"\"_");
        self.out.extend_from_slice(field.key().as_bytes());
        self.out.extend_from_slice(suffix.as_bytes());
        self.out.extend_from_slice(b"\":");
    }

    /// Writes bytes that don't belong to a field. From the second such member of an object on, the key has a number. In
    /// an array, they are a separate object.
    fn raw_bytes(&mut self, key: &[u8], write: impl FnOnce(&mut Vec<u8>)) {
        let is_array = self.level.is_array;
        self.level.undecoded += 1;
        self.begin_entry(None, self.out.len());
        if is_array {
            self.out.push(b'{');
        }
        self.out.extend_from_slice(key);
        if self.level.undecoded > 1 && !is_array {
            integer(self.out, self.level.undecoded);
        }
        self.out.extend_from_slice(b"\":");
        write(self.out);
        self.out.extend_from_slice(if is_array { b"}," } else { b"," });
    }

    #[expect(clippy::inline_always, reason = "`value` has a version for integers")]
    #[inline(always)]
    fn write_value(&mut self, member: Member<'_>, value: Value<'_>) {
        if let Some(batch) = self.level.batch
            && let Member::Field(field) = member
        {
            self.batch_value(batch, field, value);
            return;
        }
        let key_start = self.key(member);
        let value_start = self.out.len();
        match value {
            Value::Int(number) => {
                self.wire_integer(number);
                if let Member::Field(field) = member {
                    self.error_name(field, number);
                }
            }
            Value::Uint(number) => integer(self.out, number),
            Value::Bool(flag) => self.out.extend_from_slice(if flag { b"true" } else { b"false" }),
            Value::String(None) | Value::Bytes(None) | Value::Records(None) | Value::NullStruct => {
                self.out.extend_from_slice(b"null");
            }
            Value::Withheld(length) => withheld(self.out, length),
            Value::String(Some(text)) => self.string_value(member, text),
            // The walk opens records, so they don't get here.
            Value::Bytes(Some(bytes)) | Value::Records(Some(bytes)) => base64(self.out, bytes),
            Value::Uuid(bytes) => {
                let mut text = [0; 22];
                // 16 bytes are encoded as 22 characters.
                let _ = URL_SAFE_NO_PAD.encode_slice(bytes, &mut text);
                self.out.push(b'"');
                self.out.extend_from_slice(&text);
                self.out.push(b'"');
            }
            Value::Float(number) => float(self.out, number),
        }
        if let Some(topic) = member.field().and_then(|field| field.topic) {
            self.topic_name(topic, value);
        }
        self.finish_entry(member, key_start, value_start);
    }

    /// Like [`write_value`](Self::write_value), but not inlined.
    #[inline(never)]
    fn write_any_value(&mut self, member: Member<'_>, value: Value<'_>) {
        self.write_value(member, value);
    }

    /// Writes bytes that aren't a field's value, using `write`.
    fn write_part(&mut self, part: Part<'_>, write: impl FnOnce(&mut Vec<u8>, &[u8])) {
        match part {
            Part::UnknownTag(tag, bytes) => {
                let deferred = &mut self.buffers.deferred;
                deferred.extend_from_slice(b"{\"tag\":");
                integer(deferred, tag);
                deferred.extend_from_slice(b",\"value\":");
                write(deferred, bytes);
                deferred.extend_from_slice(b"},");
            }
            Part::Undecoded(bytes) => self.raw_bytes(b"\"_undecoded", |out| write(out, bytes)),
            Part::Partial(bytes) => self.raw_bytes(b"\"_partial", |out| write(out, bytes)),
            Part::Trailing(bytes) => self.raw_bytes(b"\"_trailing", |out| write(out, bytes)),
            _ => {}
        }
    }

    /// Adds the name of a topic if the struct only has its id. Either field may come first.
    fn topic_name(&mut self, field: TopicField, value: Value<'_>) {
        let level = &mut self.level;
        let unnamed = match (field, value, level.topic) {
            (TopicField::Id, Value::Uuid(id), TopicName::Absent) => Some(id),
            (TopicField::Id, Value::Uuid(id), TopicName::Pending(_)) => {
                level.topic = TopicName::Pending(Some(id));
                None
            }
            (TopicField::Name, Value::String(None | Some([])), TopicName::Pending(id)) => {
                level.topic = TopicName::Absent;
                id
            }
            (TopicField::Name, ..) => {
                level.topic = TopicName::Present;
                None
            }
            (TopicField::Id, ..) => None,
        };
        let names = self.decoding.topics;
        if let Some(name) = unnamed.and_then(|id| names?.name(id)) {
            self.out.extend_from_slice(b",\"_topicId\":");
            string(self.out, &name);
        }
    }

    /// Adds the name of an error code other than 0.
    #[inline]
    fn error_name(&mut self, field: &Field, code: i64) {
        if code != 0 && field.enumeration.is_some() && field.enumeration == self.error_codes {
            self.nonzero_error_name(field, code);
        }
    }

    #[cold]
    fn nonzero_error_name(&mut self, field: &Field, code: i64) {
        let Some(id) = self.error_codes else { return };
        if let Some(name) = self.decoding.catalog.enumerations().get(id).and_then(|errors| errors.label(code)) {
            self.out.push(b',');
            self.derived_key(field, "");
            string(self.out, name);
        }
    }

    #[inline(never)]
    fn open_struct(&mut self, member: Member<'_>, of: &Struct) {
        let start = self.key(member);
        let is_in_batch = self.is_in_batch();
        self.open(start, b'{', Some(of));
        self.level.batch = is_in_batch.then_some(BatchLevel::Record);
        self.level.is_tagged = is_tagged(member);
    }

    fn close_struct(&mut self, member: Member<'_>) {
        let has_records = self.level.has_records;
        let (key_start, value_start) = self.close(b'}');
        self.finish_entry(member, key_start, value_start);
        if has_records && self.level.is_array {
            self.offer_piece();
        }
    }

    fn open_array(&mut self, member: Member<'_>, count: Option<u32>) {
        if is_message_set(member) {
            let start = self.out.len();
            self.out.extend_from_slice(b"\"records\":");
            self.open(start, b'[', None);
            return;
        }
        let start = self.key(member);
        self.open(start, b'[', None);
        self.level.is_tagged = is_tagged(member);
        if count.is_none() {
            // `close_array` writes no bracket.
            self.out.pop();
            self.out.extend_from_slice(b"null");
        }
    }
}

impl<'p> Visitor<'p> for JsonWriter<'_, 'p> {
    #[expect(clippy::inline_always, reason = "the type of the scope is known where this is called")]
    #[inline(always)]
    fn enter(&mut self, scope: Scope<'p>, offset: u32) {
        let start = self.out.len();
        match scope {
            Scope::Message | Scope::Frame | Scope::Inflated(_) => {}
            Scope::Header(_, plan) => {
                self.out.extend_from_slice(b"\"header\":");
                self.open(start, b'{', Some(plan.top()));
            }
            Scope::Body(plan) => {
                self.out.extend_from_slice(b"\"body\":");
                self.open(start, b'{', Some(plan.top()));
            }
            Scope::Records(member, _) => {
                let start = self.key(member);
                self.level.has_records = true;
                self.open(start, b'[', None);
                self.level.is_tagged = is_tagged(member);
            }
            Scope::Batch(_, _, Nesting::TopLevel) => {
                if let Some(log_offsets) = &mut self.log_offsets {
                    log_offsets.start_batch(offset);
                }
                self.open(start, b'{', None);
            }
            Scope::Batch(_, _, Nesting::Inner) => {
                // Only its record is written.
                let batch = Some(BatchLevel::InnerMessage);
                self.push_level(Level { key_start: start, batch, is_array: true, ..Level::default() });
            }
            // `payload` is called next and writes the key.
            Scope::Payload(_, plan) => self.payload = Some(plan),
            Scope::LegacyRecord => self.open_legacy_record(),
            Scope::Struct(member, of) => self.open_struct(member, of),
            Scope::Array(member, _, count) => self.open_array(member, count),
        }
    }

    #[expect(clippy::inline_always, reason = "as for `enter`")]
    #[inline(always)]
    fn leave(&mut self, scope: Scope<'p>, _: u32) {
        match scope {
            Scope::Message | Scope::Frame | Scope::Inflated(_) => {}
            Scope::Header(..) | Scope::Body(_) | Scope::Payload(..) | Scope::Batch(_, _, Nesting::TopLevel) => {
                self.close(b'}');
                self.out.push(b',');
            }
            Scope::Batch(_, _, Nesting::Inner) => {
                self.pop_level();
            }
            Scope::LegacyRecord => self.close_legacy_record(),
            Scope::Records(member, length) => {
                let (key_start, value_start) = self.close(b']');
                self.finish_entry(member, key_start, value_start);
                // As in the broker's request log.
                if let Member::Field(field) = member {
                    self.derived_key(field, "SizeInBytes");
                    integer(self.out, length);
                    self.out.push(b',');
                }
            }
            Scope::Struct(member, _) => self.close_struct(member),
            Scope::Array(member, _, count) => self.close_array(member, count),
        }
    }

    #[inline]
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.decoding)
    }

    #[inline]
    fn is_full(&self) -> bool {
        self.length() > MAX_LINE
    }

    fn payload(&mut self, member: Member<'p>, value: Value<'_>) {
        let Member::Field(field) = member else { return };
        let plan = self.payload.take();
        if let Value::Bytes(Some(key)) = value
            && plan.is_some_and(|plan| &*plan.name == "ControlRecordTypeSchema")
        {
            self.control_name(key);
        }
        self.write_value(member, value);
        let start = self.out.len();
        self.derived_key(field, "");
        self.open(start, b'{', None);
        if plan.is_some_and(|plan| plan.top().unordered) {
            self.level.order = FieldOrder::Unordered;
        }
    }

    fn batch(&mut self, info: BatchInfo) {
        if self.level.batch.is_none() {
            self.level.batch = Some(BatchLevel::Fields);
            self.batch_info = Some(info);
            self.timestamp_delta = 0;
        }
    }

    fn codec_framing(&mut self, framing: CodecFraming) {
        if matches!(self.level.batch, Some(BatchLevel::Fields)) {
            member(self.out, b"\"_framing\":", framing.name());
            self.out.push(b',');
        }
    }

    #[inline]
    fn takes_plain_records(&self) -> bool {
        // Close to the limit, the line may have to end between the headers of a record.
        self.length() < MAX_LINE / 2
    }

    fn plain_record(&mut self, record: &PlainRecord<'_>) {
        self.out.push(b'{');
        self.timestamp_delta = record.timestamp_delta;
        self.record(record.offset, record.timestamp);
        self.record_contents(record);
        // It may be the start of a schema id.
        if matches!(record.key, Some([0, ..])) || matches!(record.value, Some([0, ..])) {
            self.decoded_contents(record, &[None, None]);
        }
        self.out.extend_from_slice(b"},");
    }

    fn schema_record(&mut self, record: &PlainRecord<'_>, parts: &[Option<SchemaValue<'_, 'p>>; 2]) {
        self.out.push(b'{');
        self.timestamp_delta = record.timestamp_delta;
        self.record(record.offset, record.timestamp);
        self.record_contents(record);
        self.decoded_contents(record, parts);
        self.out.extend_from_slice(b"},");
    }

    fn record(&mut self, offset: i64, timestamp: i64) {
        self.out.extend_from_slice(b"\"offset\":");
        self.wire_integer(offset);
        self.write_log_offset(offset);
        self.out.extend_from_slice(b",\"timestamp\":");
        self.wire_integer(timestamp);
        if self.batch_info.is_some_and(BatchInfo::is_log_append_time) {
            self.overridden_timestamp();
        }
        self.out.push(b',');
    }

    #[expect(clippy::inline_always, reason = "the type of the value is known where this is called")]
    #[inline(always)]
    fn value(&mut self, member: Member<'p>, value: Value<'_>, _: Span) {
        match value {
            Value::Int(_) => self.write_value(member, value),
            Value::Bytes(Some(bytes @ [0, ..])) => {
                self.write_any_value(member, value);
                self.note_opaque(member, bytes);
            }
            _ => self.write_any_value(member, value),
        }
    }

    fn content(&mut self, member: Member<'p>, bytes: &[u8], format: Format, _: Span) {
        self.write_any_value(member, Value::Bytes(Some(bytes)));
        if let Member::Field(field) = member {
            self.decode_content(field, bytes, format);
        }
    }

    fn masked_value(&mut self, member: Member<'p>, value: &MaskedValue<'_>, span: Span) {
        self.withheld_note.get_or_insert(MaskedValue::NOTE);
        value.report(self, member, span);
    }

    fn schema_value(&mut self, member: Member<'p>, value: &SchemaValue<'_, 'p>) {
        self.write_any_value(member, Value::Bytes(Some(value.bytes)));
        if let Member::Field(field) = member {
            self.decode_with_schema(field.json_key.as_bytes(), value);
        }
    }

    #[expect(
        clippy::inline_always,
        reason = "the type of the part is known where this is called, and most have no output"
    )]
    #[inline(always)]
    fn part(&mut self, part: Part<'_>, _: Span) {
        if matches!(part, Part::UnknownTag(..) | Part::Undecoded(_) | Part::Partial(_) | Part::Trailing(_)) {
            self.write_part(part, base64);
        }
    }

    fn withheld(&mut self, part: Part<'static>, span: Span) {
        if matches!(part, Part::UnknownTag(..) | Part::Undecoded(_) | Part::Trailing(_)) {
            self.withheld_note = Some(WITHHELD_NOTE);
        }
        self.write_part(part, |out, _| withheld(out, span.len));
    }

    fn fault(&mut self, fault: &Fault) {
        self.faults.push(fault.clone());
    }
}

/// Appends a key or value by itself to an open object, with the members that it has in a record.
pub fn record_part(out: &mut Vec<u8>, decoding: DecodeOptions<'_>, (topic, part): (&str, RecordPart), bytes: &[u8]) {
    let mut writer = JsonWriter::new(decoding, out);
    writer.level.batch = Some(BatchLevel::Record);
    dissect_value::<dyn Visitor>(topic.as_bytes(), part, bytes, &mut writer);
    writer.decoded.write(writer.out);
}

#[inline]
fn is_tagged(member: Member<'_>) -> bool {
    member.field().is_some_and(|field| field.tag.is_some())
}

/// Returns whether an array has the messages inside a compressed message.
pub(crate) fn is_message_set(member: Member<'_>) -> bool {
    member.field().is_some_and(|field| &*field.path == "MessageSet.Messages")
}

#[cfg(test)]
mod tests;

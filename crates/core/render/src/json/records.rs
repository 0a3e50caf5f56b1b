//! JSON of record batches: absolute offsets, decoded attributes, keys and values as text or base64.

use kafkascope_protocol::dissect::{BatchInfo, DecodedValue, Format, Member, PlainRecord, SchemaValue, Value};
use kafkascope_protocol::protocol::Field;
use kafkascope_protocol::values::framing::likely_id;
use kafkascope_protocol::wire;

use super::level::BatchLevel;
use super::{
    JsonWriter, base64, close_bracket, integer, member, readable_bytes, readable_value, schema_value, string,
    try_string, withheld,
};

/// A record's key and value, decoded in the formats of `--decode`. Written at the end of the record.
#[derive(Debug, Default)]
pub(super) struct DecodedContents {
    /// Number of levels around the record.
    pub(super) depth: usize,
    /// Members of `_decoded`.
    values: Vec<u8>,
    /// Members of `_readable`.
    readable: Vec<u8>,
    /// Members of `_decodeNotes`.
    notes: Vec<u8>,
}

impl DecodedContents {
    fn add(&mut self, field: &Field, bytes: &[u8], format: Format) {
        self.add_readable(field.json_key.as_bytes(), readable_bytes(format, bytes));
        let Self { values, notes, .. } = self;
        let decoded = format.decode(bytes);
        if let Some(value) = decoded.value {
            values.extend_from_slice(field.json_key.as_bytes());
            match value {
                DecodedValue::Text(text) => string(values, &text),
                DecodedValue::Json(json) => values.extend_from_slice(json.as_bytes()),
            }
            values.push(b',');
        }
        if let Some(note) = decoded.note {
            notes.extend_from_slice(field.json_key.as_bytes());
            string(notes, &note);
            notes.push(b',');
        }
    }

    #[inline]
    fn add_readable(&mut self, json_key: &[u8], readable: Option<String>) {
        if let Some(json) = readable {
            self.readable.extend([json_key, json.as_bytes(), b","].concat());
        }
    }

    pub(super) fn write(&mut self, out: &mut Vec<u8>) {
        for (key, members) in [
            ("\"_decoded\":{", &mut self.values),
            ("\"_readable\":{", &mut self.readable),
            ("\"_decodeNotes\":{", &mut self.notes),
        ] {
            if !members.is_empty() {
                out.extend_from_slice(key.as_bytes());
                out.append(members);
                close_bracket(out, b'}');
                out.push(b',');
            }
        }
        self.depth = 0;
    }
}

impl JsonWriter<'_, '_> {
    /// Returns whether the innermost object, or the one around the innermost array, belongs to a batch.
    pub(super) fn is_in_batch(&self) -> bool {
        let object = if self.level.is_array { self.buffers.outer.last() } else { Some(&self.level) };
        object.is_some_and(|object| object.batch.is_some())
    }

    fn is_in_inner_message(&self) -> bool {
        self.level.batch == Some(BatchLevel::InnerMessage)
    }

    /// Opens the record of a message in format 0 or 1, in a `records` array unless it is in one already.
    pub(super) fn open_legacy_record(&mut self) {
        let start = self.out.len();
        if !self.is_in_inner_message() {
            self.out.extend_from_slice(b"\"records\":[");
        }
        self.open(start, b'{', None);
        self.level.batch = Some(BatchLevel::LegacyRecord);
    }

    pub(super) fn close_legacy_record(&mut self) {
        self.close(b'}');
        self.out.extend_from_slice(if self.is_in_inner_message() { b"," } else { b"]," });
    }

    /// Writes a field of a batch or record.
    pub(super) fn batch_value(&mut self, batch: BatchLevel, field: &Field, value: Value<'_>) {
        if batch == BatchLevel::InnerMessage || (field.hidden && batch != BatchLevel::LegacyRecord) {
            if let (Value::Int(delta), "TimestampDelta") = (value, &*field.name) {
                self.timestamp_delta = delta;
            }
            return;
        }
        match value {
            Value::Int(number) => {
                self.out.extend_from_slice(field.json_key.as_bytes());
                self.wire_integer(number);
                self.out.push(b',');
            }
            Value::Bytes(bytes) => text_or_base64(self.out, field.json_key.as_bytes(), bytes),
            Value::Withheld(length) => {
                self.out.extend_from_slice(field.json_key.as_bytes());
                withheld(self.out, length);
                self.out.push(b',');
            }
            _ => {}
        }
        if let (BatchLevel::Fields, Some(info)) = (batch, self.batch_info) {
            self.explain_batch(info, field);
        }
    }

    /// Writes the delta of a record whose timestamp is the broker's, because nothing else shows these bytes.
    #[inline(never)]
    pub(super) fn overridden_timestamp(&mut self) {
        if self.timestamp_delta != 0 {
            self.out.extend_from_slice(b",\"_timestampDelta\":");
            self.wire_integer(self.timestamp_delta);
        }
    }

    /// Writes the members after a record's offset and timestamp. Must agree with `schemas/layouts/RecordBatch.json`.
    pub(super) fn record_contents(&mut self, record: &PlainRecord<'_>) {
        let out = &mut *self.out;
        key_and_value(out, record.key, record.value);
        out.extend_from_slice(b"\"headers\":[");
        for (key, value) in record.headers() {
            out.push(b'{');
            key_and_value(out, Some(key), value);
            close_bracket(out, b'}');
            out.push(b',');
        }
        close_bracket(out, b']');
    }

    /// Writes what follows the [contents](Self::record_contents) of a record whose key or value may have a schema.
    #[inline(never)]
    pub(super) fn decoded_contents(
        &mut self,
        record: &PlainRecord<'_>,
        [key, value]: &[Option<SchemaValue<'_, '_>>; 2],
    ) {
        for (json_key, bytes, part) in [("\"key\":", record.key, key), ("\"value\":", record.value, value)] {
            match part {
                Some(part) => self.decode_with_schema(json_key.as_bytes(), part),
                None => self.note_likely_id(json_key.as_bytes(), bytes),
            }
        }
        if !self.decoded.values.is_empty() || !self.decoded.notes.is_empty() {
            self.out.push(b',');
            self.decoded.write(self.out);
            self.out.pop();
        }
    }

    /// Notes the likely schema id of bytes that are a key or value without a format.
    #[cold]
    pub(super) fn note_opaque(&mut self, member: Member<'_>, bytes: &[u8]) {
        if let Some(field) = member.field().filter(|field| field.is_record_part()) {
            self.note_likely_id(field.json_key.as_bytes(), Some(bytes));
        }
    }

    /// Decodes a key, value or header value in its format.
    pub(super) fn decode_content(&mut self, field: &Field, bytes: &[u8], format: Format) {
        if field.is_record_part() {
            self.decoded.depth = self.buffers.outer.len();
            self.decoded.add(field, bytes, format);
        } else {
            // The value is the last member of a header.
            let mut header = DecodedContents::default();
            header.add(field, bytes, format);
            header.write(self.out);
        }
    }

    /// Decodes a key or value with its schema.
    pub(super) fn decode_with_schema(&mut self, json_key: &[u8], value: &SchemaValue<'_, '_>) {
        self.decoded.add_readable(json_key, readable_value(value));
        let DecodedContents { depth, values, notes, .. } = &mut self.decoded;
        *depth = self.buffers.outer.len();
        let start = values.len();
        values.extend_from_slice(json_key);
        let problem = schema_value(values, value);
        if values.len() == start + json_key.len() {
            values.truncate(start);
        } else {
            values.push(b',');
        }
        if let Some(problem) = problem {
            problem.tally().add();
            member(notes, json_key, &problem.to_string());
            notes.push(b',');
        } else if let Some(remark) = value.remark() {
            self.decoding.decoders.iter().for_each(|decoders| decoders.remarks(remark).add());
            member(notes, json_key, &remark.to_string());
            notes.push(b',');
        }
    }

    /// Notes the schema id that a key or value seems to start with.
    #[inline]
    fn note_likely_id(&mut self, json_key: &[u8], bytes: Option<&[u8]>) {
        if let Some(bytes @ [0, ..]) = bytes {
            self.write_likely_id(json_key, bytes);
        }
    }

    #[inline(never)]
    fn write_likely_id(&mut self, json_key: &[u8], bytes: &[u8]) {
        let decoders = self.decoding.decoders.filter(|decoders| !decoders.has_registry());
        let Some((id, decoders)) = likely_id(bytes).zip(decoders) else { return };
        decoders.likely_ids().add();
        let DecodedContents { depth, notes, .. } = &mut self.decoded;
        *depth = self.buffers.outer.len();
        notes.extend_from_slice(json_key);
        notes.extend_from_slice(b"\"probably schema ");
        integer(notes, id);
        notes.extend_from_slice(b"\",");
    }

    /// Writes the name of a control record, whose type is in its key.
    pub(super) fn control_name(&mut self, key: &[u8]) {
        let code = wire::read(key, wire::batch::control_key);
        let names = self.decoding.catalog.enumerations().by_name("ControlRecordType");
        if let Some(name) = names.and_then(|names| names.label(code?.into())) {
            self.out.extend_from_slice(b"\"_control\":");
            string(self.out, name);
            self.out.push(b',');
        }
    }

    /// Writes whether the checksum is valid, and the meaning of the attributes, after those fields.
    fn explain_batch(&mut self, info: BatchInfo, field: &Field) {
        let flag = |out: &mut Vec<u8>, key: &[u8], flag: bool| {
            out.extend_from_slice(key);
            out.extend_from_slice(if flag { b"true," } else { b"false," });
        };
        match &*field.name {
            "Crc" => flag(self.out, b"\"_crcValid\":", info.crc_valid),
            "Attributes" => {
                let time = if info.is_log_append_time() { "LogAppendTime" } else { "CreateTime" };
                member(self.out, b"\"_compression\":", info.codec().name());
                self.out.push(b',');
                if info.magic > 0 {
                    member(self.out, b"\"_timestampType\":", time);
                    self.out.push(b',');
                }
                if info.magic >= 2 {
                    flag(self.out, b"\"_isTransactional\":", info.is_transactional());
                    flag(self.out, b"\"_isControlBatch\":", info.is_control());
                    if let Some(horizon) = info.delete_horizon() {
                        self.out.extend_from_slice(format!("\"_deleteHorizonMs\":{horizon},").as_bytes());
                    }
                }
            }
            _ => {}
        }
    }
}

fn key_and_value(out: &mut Vec<u8>, key: Option<&[u8]>, value: Option<&[u8]>) {
    text_or_base64(out, b"\"key\":", key);
    text_or_base64(out, b"\"value\":", value);
}

/// Writes a member as text if its bytes are UTF-8, otherwise as base64 with `Base64` appended to the key.
#[expect(clippy::inline_always, reason = "most keys are constants")]
#[inline(always)]
fn text_or_base64(out: &mut Vec<u8>, json_key: &[u8], bytes: Option<&[u8]>) {
    out.extend_from_slice(json_key);
    match bytes {
        None => out.extend_from_slice(b"null"),
        Some(bytes) => {
            if !try_string(out, bytes) {
                out.truncate(out.len() - b"\":".len());
                out.extend_from_slice(b"Base64\":");
                base64(out, bytes);
            }
        }
    }
    out.push(b',');
}

//! Record batches of format 2 (KIP-98).

use super::plain::headers_of;
use super::{BatchInfo, BatchLayout, PlainRecord};
use crate::dissect::array::StructArray;
use crate::dissect::container::Compression;
use crate::dissect::decoders::Formats;
use crate::dissect::header_formats::known_format;
use crate::dissect::masked::{has_mask_at_start, is_masked, is_redacted_record};
use crate::dissect::state::{Alignment, SecretPolicy, ValueSchema};
use crate::dissect::walk::{Halt, Walker};
use crate::dissect::{
    Codec, CodecFraming, DecodeOptions, FaultKind, Format, Member, Nesting, Part, SchemaValue, Scope, Span, Value,
    Visitor,
};
use crate::protocol::{Field, Plan};
use crate::values::framing::RecordPart;
use crate::values::headers::SchemaHeader;
use crate::wire::batch::{self, BatchHeader, batch_header};
use crate::wire::{self, Bytes, WireErrorKind};

/// The records of a batch, with their schema and the required fields of the batch header.
#[derive(Clone, Copy)]
struct RecordList<'p> {
    layout: &'p Plan,
    record: StructArray<'p>,
    info: BatchInfo,
    count: i32,
    last_offset_delta: i32,
    options: DecodeOptions<'p>,
    /// Record headers.
    header: StructArray<'p>,
}

/// Number of invalid records after which the rest of the batch is skipped.
const MAX_INVALID: u32 = 100;

impl<'p, V: Visitor<'p> + ?Sized> Walker<'_, 'p, V> {
    pub(super) fn batch(
        &mut self,
        input: &mut Bytes<'_>,
        member: Member<'p>,
        layout: BatchLayout<'p>,
        options: DecodeOptions<'p>,
    ) {
        let Some(info) = BatchInfo::read(input.as_slice()) else { return };
        let scope = Scope::Batch(member, layout.batch_struct, Nesting::TopLevel);
        self.visitor.enter(scope, input.offset());
        self.visitor.batch(info);
        if self.batch_members(input, layout, info, options).is_err() {
            self.emit_rest(input, Part::Undecoded);
        }
        self.visitor.leave(scope, input.offset());
    }

    fn batch_members(
        &mut self,
        input: &mut Bytes<'_>,
        layout: BatchLayout<'p>,
        info: BatchInfo,
        options: DecodeOptions<'p>,
    ) -> Result<(), Halt> {
        let Some((records, header)) = layout.fields().split_last() else { return Err(Halt) };
        let batch = input.as_slice();
        let (data, BatchHeader { last_offset_delta, records_count: count, .. }) =
            batch_header(*input).map_err(|_| Halt)?;
        let compression = Compression { records: Some(count), ..info.compression() };
        let decompressed = (info.codec() != Codec::NONE).then(|| self.decompress(data, compression, options));
        let policy = match &decompressed {
            Some(decompressed) => self.policy_for_decompressed(info, decompressed),
            None => self.policy_for_records(info, data.as_slice()),
        };
        self.protect_batch(policy);
        for field in header {
            let start = input.offset();
            self.member(input, layout.plan, Member::Field(field), false)?;
            if !info.crc_valid && &*field.name == "Crc" {
                self.checksum_fault(field, self.span(start, *input), batch, info.magic);
            }
        }
        self.secret_policy = self.secret_policy.max(policy);
        let Some(record) = StructArray::new(layout.plan, records) else { return Err(Halt) };
        let headers = record.fields.last().and_then(|headers| StructArray::new(layout.plan, headers));
        let Some(header) = headers else { return Err(Halt) };
        let list = RecordList { layout: layout.plan, record, info, count, last_offset_delta, header, options };
        let Some(decompressed) = decompressed else { return self.record_list(input, list) };
        if let Some(framing) = CodecFraming::of(info.codec(), input.as_slice()) {
            self.visitor.codec_framing(framing);
        }
        self.read_decompressed(input, decompressed, |walker, inside| {
            if walker.record_list(inside, list).is_err() {
                walker.emit_rest(inside, Part::Undecoded);
            }
        })
    }

    fn record_list(&mut self, input: &mut Bytes<'_>, list: RecordList<'p>) -> Result<(), Halt> {
        let StructArray { field, element, .. } = list.record;
        let start = input.offset();
        let expected = u32::try_from(list.count).unwrap_or(0);
        let scope = Scope::Array(Member::Field(field), element, Some(expected));
        self.visitor.enter(scope, start);
        let mut result = self.push_path(Member::Field(field), start);
        if result.is_ok() {
            let (mut found, mut invalid) = (0, 0);
            let mut last_faulty = None;
            let are_plain = self.visitor.takes_plain_records() && self.are_plain(&list);
            while result.is_ok() && found < expected && !input.is_empty() && invalid < MAX_INVALID {
                if self.visitor.is_full() {
                    break;
                }
                if are_plain
                    && self.visitor.takes_plain_records()
                    && let Some((record, size)) = PlainRecord::read(input.as_slice(), list.info, list.last_offset_delta)
                    && self.plain_record(&record)
                {
                    *input = input.split(size).1;
                } else {
                    // A sound record shows that the decoder is in step again. So a run of faulty ones has one fault.
                    if last_faulty.is_some_and(|faulty| found > faulty + 1) {
                        self.alignment = Alignment::InStep;
                    }
                    let faults = self.outcome.faults;
                    result = self.record(input, found, list).map(|is_valid| invalid += u32::from(!is_valid));
                    if self.outcome.faults > faults {
                        last_faulty = Some(found);
                    }
                }
                found += 1;
            }
            if last_faulty.is_some() {
                self.alignment = Alignment::Lost;
            }
            self.path.pop();
            if result.is_ok() && found < expected && !input.is_empty() && self.visitor.is_full() {
                result = Err(self.limit_reached(Member::Field(field), "record", found, Some(expected - found), *input));
            }
            // The decompression error has already been reported.
            let is_short = found < expected && (self.complete || !input.is_empty());
            if result.is_ok() && (is_short || !input.is_empty() || list.count < 0) {
                let kind = FaultKind::RecordCount { expected: list.count, found, extra: input.len() as u32 };
                self.member_fault(Member::Field(field), self.span(start, *input), kind);
                result = Err(Halt);
            }
        }
        self.visitor.leave(scope, input.offset());
        result
    }

    /// Passes on a whole record. Returns false instead if it has to be decoded field by field.
    #[inline]
    fn plain_record(&mut self, record: &PlainRecord<'_>) -> bool {
        if is_redacted_record(record.key, record.value)
            || record.headers().any(|(name, value)| known_format(name, value.unwrap_or_default()).is_some())
        {
            return false;
        }
        if self.schemas.is_some() {
            return self.schema_record(record);
        }
        self.visitor.plain_record(record);
        true
    }

    #[inline(never)]
    fn schema_record(&mut self, record: &PlainRecord<'_>) -> bool {
        let [key_header, value_header] = SchemaHeader::of_record(record.headers());
        let mut read = |part, header, bytes: Option<_>| {
            Some(SchemaValue::alone(self.schemas.as_mut()?.read(part, None, header, bytes?)?, bytes?))
        };
        let parts =
            [read(RecordPart::Key, key_header, record.key), read(RecordPart::Value, value_header, record.value)];
        // Decompression counts against the limit of the message.
        let is_whole = parts.iter().flatten().all(|value| value.reading.compressed(value.bytes).is_none());
        if is_whole {
            self.visitor.schema_record(record, &parts);
        }
        is_whole
    }

    /// Whether the valid records of a batch are [`PlainRecord`]s.
    fn are_plain(&self, list: &RecordList<'p>) -> bool {
        !list.info.is_control()
            && self.state.topic.is_none()
            && self.state.formats == Formats::default()
            && self.secret_policy == SecretPolicy::ShowAll
            && !list.options.catalog.is_overridden(&list.layout.name)
    }

    /// Decodes a record and returns whether it is valid. Faults don't affect the records after it.
    fn record(&mut self, input: &mut Bytes<'_>, index: u32, list: RecordList<'p>) -> Result<bool, Halt> {
        let StructArray { element, structure, fields, .. } = list.record;
        let Some((length_field, others)) = fields.split_first() else { return Err(Halt) };
        let member = Member::Element(element, index);
        let start = input.offset();
        self.push_path(member, start)?;
        self.visitor.enter(Scope::Struct(member, structure), start);
        let result = self.varint(input, length_field).and_then(|length| {
            let Some(size) = usize::try_from(length).ok().filter(|size| *size <= input.len()) else {
                if length < 0 || self.complete {
                    let kind = WireErrorKind::LengthTooLarge { length: length.into(), available: input.len() as u32 };
                    self.member_fault(Member::Field(length_field), self.span(start, *input), FaultKind::Wire(kind));
                }
                return Err(Halt);
            };
            let (mut inside, rest) = input.split(size);
            *input = rest;
            let complete = std::mem::replace(&mut self.complete, true);
            let is_valid = self.record_members(&mut inside, others, list).is_ok();
            self.complete = complete;
            if is_valid && !inside.is_empty() {
                let kind = FaultKind::RecordLength { length, extra: inside.len() as u32 };
                self.member_fault(Member::Field(length_field), self.span(start, inside), kind);
            }
            self.emit_rest(&mut inside, Part::Undecoded);
            Ok(is_valid)
        });
        self.path.pop();
        self.visitor.leave(Scope::Struct(member, structure), input.offset());
        result
    }

    fn record_members(&mut self, input: &mut Bytes<'_>, fields: &'p [Field], list: RecordList<'p>) -> Result<(), Halt> {
        let [attributes, timestamp_delta, offset_delta, key_length, key, value_length, value, headers_count, headers] =
            fields
        else {
            return Err(Halt);
        };
        // They come after the key and the value that they are about.
        let [key_header, value_header] =
            if self.schemas.is_some() { SchemaHeader::of_record(headers_of(*input)) } else { [None; 2] };
        self.state.is_redacted = has_mask_at_start(input.as_slice())
            && wire::read(input.as_slice(), batch::record)
                .is_some_and(|record| is_redacted_record(record.key, record.value));
        self.value(input, list.layout, Member::Field(attributes), false)?;
        let since = self.varlong(input, timestamp_delta)?;
        let start = input.offset();
        let delta = self.varint(input, offset_delta)?;
        if delta > list.last_offset_delta || delta < 0 {
            let kind = FaultKind::OffsetDelta { found: delta, last: list.last_offset_delta };
            self.member_fault(Member::Field(offset_delta), self.span(start, *input), kind);
        }
        let info = list.info;
        let (offset, timestamp) = info.absolute(delta, since);
        self.visitor.record(offset, timestamp);
        let mut schema = ValueSchema::Unknown;
        self.sized(input, key_length, key, |walker, bytes, at| {
            schema = walker.record_key(key, bytes, (at, key_header), info.is_control(), list.options);
        })?;
        if !info.is_control() {
            schema = self.state.value_schema(schema);
        }
        self.sized(input, value_length, value, |walker, bytes, at| {
            walker.record_value(value, bytes, (at, value_header), schema, list.options);
        })?;
        let start = input.offset();
        let count = self.varint(input, headers_count)?;
        let header = list.header;
        // Each header has at least two lengths.
        let Some(count) = u32::try_from(count).ok().filter(|count| *count as usize <= input.len() / 2) else {
            let kind = FaultKind::TooManyElements { count: count.into(), min_size: 2, available: input.len() as u32 };
            self.member_fault(Member::Field(headers_count), self.span(start, *input), kind);
            return Err(Halt);
        };
        let scope = Scope::Array(Member::Field(headers), header.element, Some(count));
        self.push_path(Member::Field(headers), input.offset())?;
        self.visitor.enter(scope, input.offset());
        let (mut result, mut index) = (Ok(()), 0);
        while result.is_ok() && index < count && !self.visitor.is_full() {
            result = self.header_of_record(input, index, header, list.options);
            index += 1;
        }
        self.path.pop();
        if result.is_ok() && index < count {
            result = Err(self.limit_reached(Member::Field(headers), "header", index, Some(count - index), *input));
        }
        self.visitor.leave(scope, input.offset());
        result
    }

    fn header_of_record(
        &mut self,
        input: &mut Bytes<'_>,
        index: u32,
        header: StructArray<'p>,
        options: DecodeOptions<'p>,
    ) -> Result<(), Halt> {
        let [key_length, key, value_length, value] = header.fields else { return Err(Halt) };
        let member = Member::Element(header.element, index);
        self.push_path(member, input.offset())?;
        self.visitor.enter(Scope::Struct(member, header.structure), input.offset());
        let mut name: &[u8] = &[];
        let result = self.sized(input, key_length, key, |walker, bytes, at| {
            name = bytes;
            walker.header_part(key, bytes, None, at);
        });
        let result = result.and_then(|()| {
            self.sized(input, value_length, value, |walker, bytes, at| {
                let given = options.decoders.and_then(|decoders| decoders.for_header(walker.state.formats, name));
                walker.header_part(value, bytes, given.or_else(|| known_format(name, bytes)), at);
            })
        });
        self.path.pop();
        self.visitor.leave(Scope::Struct(member, header.structure), input.offset());
        result
    }

    /// Reports the key or the value of a header.
    fn header_part(&mut self, field: &'p Field, bytes: &[u8], format: Option<Format>, at: Span) {
        let member = Member::Field(field);
        match format {
            _ if self.secret_policy != SecretPolicy::ShowAll => self.emit(member, Value::Bytes(Some(bytes)), at),
            _ if self.state.is_redacted && is_masked(bytes) => self.visitor.redacted(member, bytes, at),
            Some(format) => self.visitor.content(member, bytes, format, at),
            None => self.visitor.value(member, Value::Bytes(Some(bytes)), at),
        }
    }

    /// Reads a length and passes the bytes after it to `emit`. A negative length means null.
    fn sized<'b>(
        &mut self,
        input: &mut Bytes<'b>,
        length_field: &'p Field,
        field: &'p Field,
        emit: impl FnOnce(&mut Self, &'b [u8], Span),
    ) -> Result<(), Halt> {
        let length = self.varint(input, length_field)?;
        let start = input.offset();
        let member = Member::Field(field);
        let Ok(length) = usize::try_from(length) else {
            let at = self.span(start, *input);
            self.visitor.value(member, Value::Bytes(None), at);
            if !field.nullable {
                self.member_fault(member, at, FaultKind::Null);
            }
            return Ok(());
        };
        let Some(bytes) = input.as_slice().get(..length) else {
            let length = i64::try_from(length).unwrap_or(i64::MAX);
            let kind = WireErrorKind::LengthTooLarge { length, available: input.len() as u32 };
            self.member_fault(member, self.rest_span(*input), FaultKind::Wire(kind));
            return Err(Halt);
        };
        *input = input.split(length).1;
        let at = self.span(start, *input);
        emit(self, bytes, at);
        Ok(())
    }

    fn varint(&mut self, input: &mut Bytes<'_>, field: &'p Field) -> Result<i32, Halt> {
        let start = input.offset();
        let number = self.read(input, wire::varint, Member::Field(field))?;
        self.visitor.value(Member::Field(field), Value::Int(number.into()), self.span(start, *input));
        Ok(number)
    }

    fn varlong(&mut self, input: &mut Bytes<'_>, field: &'p Field) -> Result<i64, Halt> {
        let start = input.offset();
        let number = self.read(input, wire::varlong, Member::Field(field))?;
        self.visitor.value(Member::Field(field), Value::Int(number), self.span(start, *input));
        Ok(number)
    }
}

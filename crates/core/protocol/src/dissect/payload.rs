//! Payloads in fields and records. Their schema is determined by the API, the topic or the record key, never guessed.

use super::container::Compression;
use super::context::short_name;
use super::decode::dissect_payload;
use super::decoders::Formats;
use super::fit::{fit_request, fit_response};
use super::inflate::{Codec, InflateError, zlib};
use super::metadata_log::METADATA_LOG;
use super::schema_value::layout::Candidates;
use super::secrets::connect::Form;
use super::state::{DecodeState, SecretPolicy, ValueSchema};
use super::token::MAX_TOKEN;
use super::topic_schemas::TopicSchemas;
use super::walk::{Halt, Walker};
use super::{DecodeOptions, Format, Member, NullVisitor, Part, RequestHead, SchemaValue, Scope, Span, Value, Visitor};
use crate::protocol::{Catalog, Field, FieldRole, PayloadSchema, Plan, Prefix, SchemaKind, Side, TopicFormat, Type};
use crate::values::framing::{RecordPart, likely_id};
use crate::values::headers::SchemaHeader;
use crate::wire::{self, Bytes};

impl<'p, V: Visitor<'p> + ?Sized> Walker<'_, 'p, V> {
    /// Updates the state from a field with a special role, or decodes the field's payload. Returns whether the value
    /// was reported to the visitor.
    #[inline(never)]
    pub(super) fn apply_role(
        &mut self,
        field: &'p Field,
        value: Value<'_>,
        at: Span,
        options: DecodeOptions<'p>,
    ) -> bool {
        let catalog = options.catalog;
        match (field.role, value) {
            (FieldRole::Topic, Value::String(name)) => self.enter_topic(name, options),
            (FieldRole::TopicId, Value::Uuid(id)) => {
                let name = options.topics.and_then(|topics| topics.name(id));
                self.enter_topic(name.as_deref().map(str::as_bytes), options);
                self.state.topic = catalog.topic_id_format(id).or(self.state.topic);
            }
            // If the field is missing or null, use what the request contained.
            (FieldRole::ProtocolType, Value::String(name)) => {
                self.state.protocol_type = name.map_or(self.context.protocol_type, short_name);
            }
            (FieldRole::Assignor, Value::String(name)) => {
                self.state.assignor = name.map_or(self.context.protocol_name, short_name);
            }
            (FieldRole::Codec, Value::Int(code)) => self.state.codec = Codec(u8::try_from(code).unwrap_or(u8::MAX)),
            (FieldRole::Payload, Value::Bytes(Some(bytes))) if !bytes.is_empty() => {
                let Some(content) = self.find_content(field, bytes, options) else { return false };
                self.payload(Member::Field(field), bytes, at, content, options);
                return true;
            }
            _ => {}
        }
        false
    }

    /// Sets the topic of the records that follow; `None` if its name is unknown.
    pub(super) fn enter_topic(&mut self, name: Option<&[u8]>, options: DecodeOptions<'p>) {
        let name = if self.answers_metadata_log { Some(METADATA_LOG) } else { name };
        self.state.topic = name.and_then(|name| options.catalog.topic_format(name));
        self.state.formats = Formats::default();
        let (name, decoders) = (name.unwrap_or_default(), options.decoders.filter(|decoders| !decoders.is_empty()));
        if decoders.is_some() || Candidates::may_be_named(name) {
            (self.state.formats, self.schemas) = TopicSchemas::new(decoders, name);
        } else if self.schemas.is_some() {
            self.schemas = None;
        }
    }

    /// Determines the contents of a field. Of several candidates, the first one that matches all bytes wins.
    fn find_content(&self, field: &'p Field, bytes: &[u8], options: DecodeOptions<'p>) -> Option<Content<'p>> {
        let candidates = options.catalog.payloads(&field.path).iter();
        let candidates = candidates.filter(|payload| self.state.satisfies(payload.condition));
        let mut contents = candidates.filter_map(|payload| self.candidate(*payload, bytes, options.catalog));
        let first = contents.next()?;
        let Some(second) = contents.next() else { return Some(first) };
        let mut all = [first, second].into_iter().chain(contents);
        Some(all.find(|content| content.matches(bytes)).unwrap_or(first))
    }

    fn candidate(&self, payload: PayloadSchema, bytes: &[u8], catalog: &'p Catalog) -> Option<Content<'p>> {
        match payload.schema {
            // Kafka doesn't nest envelopes. Decoding nested ones would repeat the same bytes at every level in JSON.
            PayloadSchema::REQUEST | PayloadSchema::RESPONSE if self.state.in_envelope => None,
            PayloadSchema::REQUEST => {
                let head = RequestHead::read(bytes)?;
                let layout = fit_request(catalog, head.key, head.version, bytes, false, 0).layout;
                Some(Content::Message(Side::Request, layout.header?, layout.body?))
            }
            PayloadSchema::RESPONSE => {
                let (key, version) = self.context.enveloped_request?;
                let layout = fit_response(catalog, key, version, bytes, false, 0).layout;
                Some(Content::Message(Side::Response, layout.header?, layout.body?))
            }
            // Tokens have no length field, so incomplete ones can't be decoded.
            PayloadSchema::TOKEN if !self.complete || bytes.len() > MAX_TOKEN => None,
            PayloadSchema::TOKEN => {
                let plan = catalog.token_plan(&self.context.mechanism, bytes)?;
                // A Kerberos token whose names are all withheld says no more than its length.
                let is_useless = plan.is_kerberos_token() && self.secret_policy == SecretPolicy::HideAll;
                (!is_useless).then_some(Content::Payload(plan))
            }
            schema if payload.is_compressed && self.state.codec != Codec::NONE => {
                let plan = catalog.plan(schema, catalog.versions(schema).last)?;
                // Data with an unknown codec can't be decoded.
                if !self.state.codec.is_known() {
                    return None;
                }
                Some(Content::Compressed(plan, self.state.codec))
            }
            schema => payload_plan(catalog, schema, bytes).map(Content::Payload),
        }
    }

    /// Decodes a payload. `at` includes the length prefix of its field, if there is one.
    fn payload(
        &mut self,
        member: Member<'p>,
        bytes: &[u8],
        at: Span,
        content: Content<'p>,
        options: DecodeOptions<'p>,
    ) {
        let plan = content.plan();
        let length = bytes.len() as u32;
        let start = at.end() - length;
        self.visitor.enter(Scope::Payload(member, plan), at.start);
        let outer_policy = self.secret_policy;
        if let Content::Payload(plan) = content {
            self.secret_policy = outer_policy.max(SecretPolicy::for_payload(self.visitor, plan, bytes));
        }
        // If the payload contains secrets, its undecoded bytes are withheld too.
        let shown = match self.redact(member, Value::Bytes(Some(bytes)), at) {
            Value::Bytes(_) if plan.has_secrets() && self.secret_policy > SecretPolicy::ShowAll => {
                Value::Withheld(length)
            }
            shown => shown,
        };
        self.visitor.payload(member, shown);
        if start > at.start {
            let compact = matches!(member.ty(), Type::CompactBytes);
            self.visitor.part(Part::ByteLength { length, compact }, Span { len: start - at.start, ..at });
        }
        let mut inside = Bytes::at(bytes, start);
        let complete = std::mem::replace(&mut self.complete, true);
        let alignment = self.enter_sized();
        let outer = self.state;
        let in_envelope = outer.in_envelope || matches!(content, Content::Message(..));
        let is_request = self.is_request;
        // Member data is decoded with the group's assignor.
        self.state = DecodeState { in_envelope, assignor: outer.assignor, ..DecodeState::default() };
        if self.push_path(member, start).is_ok() {
            let result = match content {
                Content::Payload(plan) => self.payload_members(&mut inside, plan),
                Content::Compressed(plan, codec) => {
                    let compression = Compression { codec, magic: NEWEST_MAGIC, records: None };
                    let decompressed = self.decompress(inside, compression, options);
                    self.read_decompressed(&mut inside, decompressed, |walker, inside| {
                        if walker.payload_members(inside, plan).is_ok() {
                            walker.emit_rest(inside, Part::Trailing);
                        }
                    })
                }
                Content::Message(side, header, body) => {
                    self.is_request = side == Side::Request;
                    let result = self.header(&mut inside, side, header);
                    result.map(|()| self.body(&mut inside, body))
                }
            };
            if result.is_ok() {
                self.emit_rest(&mut inside, Part::Trailing);
            }
            self.path.pop();
        }
        self.emit_rest(&mut inside, Part::Undecoded);
        self.leave_sized(alignment);
        self.state = outer;
        self.is_request = is_request;
        self.complete = complete;
        self.secret_policy = outer_policy;
        self.visitor.leave(Scope::Payload(member, plan), inside.offset());
    }

    fn payload_members(&mut self, input: &mut Bytes<'_>, plan: &'p Plan) -> Result<(), Halt> {
        self.prefix(input, plan)?;
        let body = *input;
        self.contents(input, plan)?;
        if !input.is_empty() {
            self.judge_surplus(plan, body, *input);
        }
        Ok(())
    }

    /// Decodes the key of a record if its schema is known. Returns the schema of the value.
    pub(super) fn record_key(
        &mut self,
        field: &'p Field,
        bytes: &[u8],
        (at, header): (Span, Option<SchemaHeader<'_>>),
        is_control: bool,
        options: DecodeOptions<'p>,
    ) -> ValueSchema<'p> {
        let catalog = options.catalog;
        let opaque = |walker: &mut Self| walker.opaque(field, (RecordPart::Key, header), bytes, at, options);
        if is_control {
            let Some(plan) = catalog.plan("ControlRecordTypeSchema", 0) else { return ValueSchema::Unknown };
            self.payload(Member::Field(field), bytes, at, Content::Payload(plan), options);
            let code = wire::read(bytes, wire::batch::control_key);
            return code.and_then(|code| catalog.control_schema(code)).map_or(ValueSchema::Unknown, ValueSchema::Name);
        }
        match self.state.topic {
            Some(TopicFormat::Coordinator(module)) => {
                let record_type = wire::read(bytes, wire::int16);
                let schema = |kind| record_type.and_then(|code| catalog.record_schema(module, kind, code));
                let key =
                    schema(SchemaKind::CoordinatorKey).and_then(|schema| catalog.plan(&schema.name, schema.valid.last));
                match key {
                    Some(plan) => self.payload(Member::Field(field), bytes, at, Content::Payload(plan), options),
                    None => opaque(self),
                }
                schema(SchemaKind::CoordinatorValue)
                    .map_or(ValueSchema::Unknown, |schema| ValueSchema::Name(&schema.name))
            }
            Some(TopicFormat::Metadata(module)) => {
                opaque(self);
                ValueSchema::Metadata(module)
            }
            None => {
                opaque(self);
                if self.secret_policy != SecretPolicy::HideSecrets {
                    return ValueSchema::Unknown;
                }
                Form::of(bytes).map_or(ValueSchema::Unknown, ValueSchema::Connect)
            }
        }
    }

    /// Decodes the value of a record if its schema is known.
    pub(super) fn record_value(
        &mut self,
        field: &'p Field,
        bytes: &[u8],
        (at, header): (Span, Option<SchemaHeader<'_>>),
        schema: ValueSchema<'p>,
        options: DecodeOptions<'p>,
    ) {
        let catalog = options.catalog;
        let plan = match schema {
            ValueSchema::Connect(form) if self.emit_masked(Member::Field(field), (form, bytes), at, options) => return,
            ValueSchema::Unknown | ValueSchema::Connect(_) => None,
            ValueSchema::Name(name) => payload_plan(catalog, name, bytes),
            ValueSchema::Metadata(module) => {
                let schema =
                    metadata_type(bytes).and_then(|code| catalog.record_schema(module, SchemaKind::Metadata, code));
                schema.and_then(|schema| payload_plan(catalog, &schema.name, bytes))
            }
        };
        match plan {
            Some(plan) => self.payload(Member::Field(field), bytes, at, Content::Payload(plan), options),
            None => self.opaque(field, (RecordPart::Value, header), bytes, at, options),
        }
    }

    /// Reports a key or value that is opaque to Kafka, with the user's schema or format if there is one.
    pub(super) fn opaque(
        &mut self,
        field: &'p Field,
        (part, header): (RecordPart, Option<SchemaHeader<'_>>),
        bytes: &[u8],
        at: Span,
        options: DecodeOptions<'p>,
    ) {
        let member = Member::Field(field);
        if self.secret_policy == SecretPolicy::HideAll
            || self.secret_policy == SecretPolicy::HideSecrets && self.state.may_hold_secrets()
        {
            self.visitor.value(member, Value::Withheld(bytes.len() as u32), at);
            return;
        }
        if self.state.is_redacted && !bytes.is_empty() {
            self.visitor.redacted(member, bytes, at);
            return;
        }
        let format = if part == RecordPart::Key { self.state.formats.key } else { self.state.formats.value };
        // In Kafka's own topics, a leading zero is part of a type or version, and no sign of a schema id.
        if format.is_none() && self.state.topic.is_some() && likely_id(bytes).is_some() {
            self.visitor.content(member, bytes, Format::Hex, at);
            return;
        }
        if let Some(reading) = self.schemas.as_mut().and_then(|schemas| schemas.read(part, format, header, bytes)) {
            let inflated = reading.compressed(bytes).map(|compressed| self.inflate_value(compressed, options));
            let inflated = inflated.as_ref().map(|(bytes, result)| (self.buffers, bytes.as_slice(), *result));
            self.visitor.schema_value(member, &SchemaValue::new(reading, bytes, at, inflated));
            return;
        }
        match format {
            Some(format) => self.visitor.content(member, bytes, format, at),
            None => self.visitor.value(member, Value::Bytes(Some(bytes)), at),
        }
    }

    /// Decompresses a key or value into the next buffer, within the limit of the message.
    #[cold]
    fn inflate_value(&mut self, bytes: &[u8], options: DecodeOptions<'p>) -> (Vec<u8>, Result<(), InflateError>) {
        let mut buffer = Vec::new();
        self.compressed_bytes = self.compressed_bytes.saturating_add(bytes.len() as u32);
        let limit = options.inflate_limit(self.compressed_bytes);
        let result = zlib(bytes, limit.saturating_sub(self.inflated_bytes), &mut buffer);
        self.count_inflated(&buffer);
        self.buffers += 1;
        (
            buffer,
            result.map_err(|error| if error == InflateError::Damaged { error } else { InflateError::Limit(limit) }),
        )
    }
}

/// Compressed data outside of records uses the codecs of this record format.
const NEWEST_MAGIC: u8 = 2;

/// The contents of a payload.
#[derive(Clone, Copy)]
enum Content<'p> {
    Payload(&'p Plan),
    Compressed(&'p Plan, Codec),
    /// An enclosed request or response: header and body.
    Message(Side, &'p Plan, &'p Plan),
}

impl<'p> Content<'p> {
    /// The plan that the payload is named after.
    fn plan(self) -> &'p Plan {
        match self {
            Self::Payload(plan) | Self::Compressed(plan, _) | Self::Message(_, _, plan) => plan,
        }
    }

    /// Whether the bytes match completely. Compressed data can't be checked before decompression.
    fn matches(self, bytes: &[u8]) -> bool {
        match self {
            Self::Payload(plan) => dissect_payload(plan, bytes, &mut NullVisitor).is_exact(),
            Self::Compressed(..) | Self::Message(..) => true,
        }
    }
}

/// Reads the record type of a metadata record.
pub(crate) fn metadata_type(bytes: &[u8]) -> Option<i16> {
    let (rest, _frame_version) = wire::uvarint(Bytes::new(bytes)).ok()?;
    let (_, record_type) = wire::uvarint(rest).ok()?;
    i16::try_from(record_type).ok()
}

/// Finds the plan for a payload by the version in its prefix or first field. Payloads without a version use the newest
/// plan that matches. Returns `None` if the version is unknown.
pub fn payload_plan<'p>(catalog: &'p Catalog, name: &str, bytes: &[u8]) -> Option<&'p Plan> {
    let newest = catalog.plan(name, catalog.versions(name).last)?;
    match payload_version(newest, bytes) {
        PayloadVersion::Version(version) => catalog.plan(name, i16::try_from(version).ok()?),
        PayloadVersion::Unversioned => Some(newest_matching_plan(catalog, newest, bytes)),
        PayloadVersion::Truncated => None,
    }
}

/// Finds the newest version of a schema that matches all bytes. Falls back to the newest one.
pub fn newest_matching_plan<'p>(catalog: &'p Catalog, newest: &'p Plan, bytes: &[u8]) -> &'p Plan {
    let versions = catalog.versions(&newest.name);
    if versions.first == versions.last {
        return newest;
    }
    let plans = (versions.first..=versions.last).rev().filter_map(|version| catalog.plan(&newest.name, version));
    let mut fitting = plans.filter(|plan| dissect_payload(plan, bytes, &mut NullVisitor).is_exact());
    fitting.next().unwrap_or(newest)
}

/// Version of a payload, as stated in its first bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PayloadVersion {
    /// The stated version.
    Version(i64),
    /// Payloads of this kind don't state their version.
    Unversioned,
    /// The payload ends before its version does.
    Truncated,
}

/// Reads the version at the start of a payload. `plan` may be any version of its schema.
pub fn payload_version(plan: &Plan, bytes: &[u8]) -> PayloadVersion {
    fn stated<T: Into<i64>>(read: wire::Parsed<'_, T>) -> PayloadVersion {
        read.map_or(PayloadVersion::Truncated, |(_, version)| PayloadVersion::Version(version.into()))
    }
    let mut input = Bytes::new(bytes);
    match plan.prefix() {
        // Keys start with a record type instead of a version; their version is always 0.
        Prefix::Int16("record_type") => PayloadVersion::Version(0),
        Prefix::Int16(_) => stated(wire::int16(input)),
        Prefix::Uvarints(names) => {
            for _ in names.iter().skip(1) {
                let Ok((rest, _)) = wire::uvarint(input) else { return PayloadVersion::Truncated };
                input = rest;
            }
            stated(wire::uvarint(input))
        }
        // Payloads of Kafka Streams and Connect and KRaft control records have the version as their first field.
        Prefix::None => match plan.untagged(plan.top()).first().filter(|field| field.key() == "version") {
            Some(field) if field.ty == Type::Int32 => stated(wire::int32(input)),
            Some(field) if field.ty == Type::Int16 => stated(wire::int16(input)),
            _ => PayloadVersion::Unversioned,
        },
    }
}

//! Decodes Kafka messages in a single pass.
//!
//! [`dissect`] decodes a frame and reports its contents to a [`Visitor`]. All outputs (trees, JSON, summaries) are
//! visitors.
//!
//! The spans passed to [`Visitor::value`] and [`Visitor::part`] cover every byte of the frame exactly once and in
//! order, even if the message is damaged. Visitors can opt out of this with [`Visitor::interest`] and
//! [`Visitor::takes_plain_records`].

mod array;
mod avro;
mod container;
mod context;
pub mod cost;
mod cut;
mod decode;
mod decoders;
mod error_token;
mod fault;
mod fit;
mod format;
mod framed;
mod header_formats;
mod inflate;
mod json_text;
mod kerberos;
mod marks;
mod masked;
mod metadata_log;
mod overview;
mod payload;
mod primitive;
mod protobuf;
mod records;
mod reporting;
mod schema_value;
mod secrets;
mod skip;
mod state;
mod surplus;
mod tagged;
mod token;
mod topic_schemas;
mod topics;
mod tree;
mod validate;
mod verdict;
mod walk;

pub use container::{
    BitField, CodecFraming, ContainerFault, ContainerField, ContainerRow, FieldShape, Remark, inflate,
};
pub use context::{DecodeContext, ShortName, short_name};
pub use cut::Cut;
pub use decode::{dissect, dissect_pasted_records, dissect_payload, dissect_records, dissect_value, leading_ints};
pub use decoders::{DecoderError, Decoders};
pub use error_token::has_error_token;
pub use fault::{Excerpt, Fault, FaultKind, FaultSummary, ValueFault};
pub(crate) use fit::has_unsupported_version;
pub use fit::{
    DecodeBudget, LayoutMatch, ResponseLayouts, UNSUPPORTED_VERSION, VALUES_PER_BYTE, check_frame, fit_request,
    fit_response, is_convincing,
};
pub use format::{Decoded, DecodedValue, Format};
pub use framed::Framed;
pub use inflate::room::with_inflate_room;
pub use inflate::{Codec, InflateError};
pub use json_text::minify;
pub use marks::Marks;
pub use masked::{
    MASK, is_masked, is_masked_response, masked_end, may_be_redacted_record, may_have_masked_end, range_or_all,
};
pub use overview::{RecordsOverview, producer_ids};
pub(crate) use payload::metadata_type;
pub use payload::{PayloadVersion, newest_matching_plan, payload_plan, payload_version};
pub use primitive::{primitive, value_of};
pub use protobuf::WireType;
pub(crate) use protobuf::{MessageTypes, raw_fields};
pub use records::checksum::ChecksumMistake;
pub(crate) use records::unopened::are_intact;
pub use records::{BatchInfo, PlainRecord};
pub use reporting::{format_path, path_in_text};
pub use schema_value::{Reading, SchemaValue, ValueProblem, ValueRemark};
pub use secrets::SecretAccess;
pub use secrets::client_id::{ClientId, Withheld, is_client_id};
pub use secrets::echoes::KnownSecrets;
pub use secrets::embedded::embedded_passwords;
pub use secrets::evidence::{Circumstances, SecretEvidence};
pub(crate) use secrets::lookalike::find_token;
pub use secrets::lookalike::{find_broker_token, is_token};
pub(crate) use secrets::may_hold_secrets;
pub use secrets::records::MaskedValue;
pub(crate) use secrets::records::batches_have_secret;
pub use secrets::responses::{
    MIN_RESPONSE_WITH_SECRET, fits_response_of_log, has_token_in_place, is_response_with_secret,
    resembles_response_with_secret,
};
pub use secrets::set::SecretSet;
pub(crate) use secrets::shapes::after_client_id;
pub use secrets::shapes::{fits_exactly, is_bare_token, starts_with_header};
pub(crate) use skip::Skipper;
pub use token::{MAX_TOKEN, jwt_json, sasl_name};
pub use topics::{
    BrokerIdentity, ClusterKey, ConnectionGroups, Contradiction, Evidence, FetchGroups, GroupId, GroupsByConnection,
    Inference, Inferences, LateNames, Lifetime, LookAhead, MAX_TOPICS, NameHistory, Topic, TopicId, TopicList,
    TopicNames, ends_topic, has_topic, topic_name, uuid_of, uuid_text, write_uuid,
};
pub use tree::{Children, Node, NodeKind, Tree, TreeMemory};
pub use validate::{Carrier, Flaw, Gravity, ReadRecord, Validation, Validator, validate};
pub use verdict::Verdict;
pub use walk::{DecodeOutcome, MessageLayout};

use crate::values::framing::Marker;
pub use crate::wire::frame::RequestHead;

use crate::protocol::{Catalog, Element, EnumerationId, Field, Plan, Side, Struct, Type};

/// What precedes the number of a decompressed buffer in text for people, as in `z1:0x002a`. With `#`, it would look
/// like the number of a message.
pub const BUFFER_PREFIX: char = 'z';

/// A byte range in a buffer. Buffer 0 is the frame itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Span {
    /// Buffer number.
    pub buffer: u32,
    /// Offset of the first byte.
    pub start: u32,
    /// Number of bytes.
    pub len: u32,
}

impl Span {
    /// Offset of the first byte after the range.
    #[inline]
    pub fn end(self) -> u32 {
        self.start.saturating_add(self.len)
    }
}

/// The field or array element that a value belongs to.
#[derive(Debug, Clone, Copy)]
pub enum Member<'p> {
    /// A field of a struct.
    Field(&'p Field),
    /// An array element and its index.
    Element(&'p Element, u32),
}

impl<'p> Member<'p> {
    /// Wire type of the value.
    #[inline]
    pub fn ty(self) -> Type {
        match self {
            Self::Field(field) => field.ty,
            Self::Element(element, _) => element.ty,
        }
    }

    /// Names for the codes of the value.
    #[inline]
    pub fn enumeration(self) -> Option<EnumerationId> {
        match self {
            Self::Field(field) => field.enumeration,
            Self::Element(element, _) => element.enumeration,
        }
    }

    /// Returns the field, or `None` for an array element.
    #[inline]
    pub fn field(self) -> Option<&'p Field> {
        match self {
            Self::Field(field) => Some(field),
            Self::Element(..) => None,
        }
    }
}

/// A decoded value.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Value<'b> {
    /// Boolean. Any byte other than 0 is true.
    Bool(bool),
    /// Integer of up to 64 bits.
    Int(i64),
    /// Unsigned 64-bit integer.
    Uint(u64),
    /// Double.
    Float(f64),
    /// UUID.
    Uuid([u8; 16]),
    /// String or null. Not checked to be UTF-8.
    String(Option<&'b [u8]>),
    /// Byte array or null.
    Bytes(Option<&'b [u8]>),
    /// Encoded records or null.
    Records(Option<&'b [u8]>),
    /// Null struct.
    NullStruct,
    /// A secret value that was withheld, with its length in bytes.
    Withheld(u32),
}

impl Value<'_> {
    /// Length of a string, byte array or UUID in bytes, without its length prefix. 0 for other values.
    fn len(&self) -> u32 {
        match self {
            Self::String(Some(bytes)) | Self::Bytes(Some(bytes)) | Self::Records(Some(bytes)) => bytes.len() as u32,
            Self::Uuid(bytes) => bytes.len() as u32,
            Self::Withheld(length) => *length,
            _ => 0,
        }
    }
}

/// A part of the message that contains values and other scopes.
#[derive(Debug, Clone, Copy)]
pub enum Scope<'p> {
    /// The whole frame.
    Message,
    /// The frame size.
    Frame,
    /// The header.
    Header(Side, &'p Plan),
    /// The body.
    Body(&'p Plan),
    /// A struct.
    Struct(Member<'p>, &'p Struct),
    /// An array and its number of elements; `None` for null.
    Array(Member<'p>, &'p Element, Option<u32>),
    /// A decoded records field and its length in bytes.
    Records(Member<'p>, u32),
    /// A byte array with a separate schema.
    Payload(Member<'p>, &'p Plan),
    /// A record batch or a message of a legacy format.
    Batch(Member<'p>, &'p Struct, Nesting),
    /// Key and value of a message in a legacy format (0 or 1), which has no separate records.
    LegacyRecord,
    /// A decompressed buffer. Offsets in it start at 0.
    Inflated(Inflated),
}

/// Nesting of messages in legacy formats. Record batches are always at the top level.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Nesting {
    /// Not enclosed in another message.
    TopLevel,
    /// Enclosed in a compressed message.
    Inner,
}

/// A decompressed buffer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Inflated {
    /// Buffer number, starting at 1.
    pub buffer: u32,
    /// Compression codec.
    pub codec: Codec,
    /// Compressed size in bytes.
    pub compressed: u32,
    /// Decompressed size in bytes.
    pub size: u32,
}

/// Options for decoding records and other nested data.
#[derive(Debug, Clone, Copy)]
pub struct DecodeOptions<'p> {
    /// Schemas of record batches and payloads.
    pub catalog: &'p Catalog,
    /// Maximum decompressed size of a message's records in bytes. `None` selects a limit based on the compressed size.
    pub max_inflate: Option<u32>,
    /// Topic names by topic id.
    pub topics: Option<&'p TopicNames>,
    /// User-defined formats of record keys and values.
    pub decoders: Option<&'p Decoders>,
    /// Show passwords, tokens and other secrets.
    pub show_secrets: bool,
    /// Decode records only in Kafka's internal topics, whose keys and values have schemas.
    pub internal_only: bool,
    /// Report damage to the batches that `internal_only` leaves undecoded, such as a wrong CRC. Only a reader that has no use for
    /// faults, or verifies batches itself, turns this off.
    pub verifies_batches: bool,
}

impl<'p> DecodeOptions<'p> {
    /// Creates options with default limits that withhold secrets.
    pub fn new(catalog: &'p Catalog) -> Self {
        Self {
            catalog,
            max_inflate: None,
            topics: None,
            decoders: None,
            show_secrets: false,
            internal_only: false,
            verifies_batches: true,
        }
    }

    /// Neither decodes nor verifies batches, except in Kafka's internal topics.
    #[must_use]
    pub fn ignoring_batches(self) -> Self {
        Self { internal_only: true, verifies_batches: false, ..self }
    }

    /// Adds topic names.
    #[must_use]
    pub fn with_topics<'n>(self, topics: &'n TopicNames) -> DecodeOptions<'n>
    where
        'p: 'n,
    {
        DecodeOptions { topics: Some(topics), ..self }
    }

    /// Doesn't wait for a schema registry. What it hasn't answered yet stays bytes, with a note.
    #[must_use]
    pub fn impatient(self) -> Self {
        Self { decoders: self.decoders.map(Decoders::impatient), ..self }
    }

    /// Maximum decompressed size of a message's records.
    pub(crate) fn inflate_limit(self, compressed: u32) -> u32 {
        self.max_inflate.unwrap_or_else(|| default_inflate_limit(compressed))
    }
}

/// 100 times the compressed size, which real data rarely exceeds, but at least 16 MiB and at most 64 MiB.
fn default_inflate_limit(compressed: u32) -> u32 {
    const MIN: u32 = 16 << 20;
    const RATIO: u32 = 100;
    const MAX: u32 = 64 << 20;
    compressed.saturating_mul(RATIO).clamp(MIN, MAX)
}

/// A part of the message that isn't the value of a field.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Part<'b> {
    /// Frame size.
    Size(i32),
    /// Number of elements in an array; `None` for null.
    ArrayLength {
        /// The count.
        count: Option<u32>,
        /// Encoded as an unsigned varint of the count plus one.
        compact: bool,
    },
    /// Length of a byte array whose contents are decoded.
    ByteLength {
        /// Length in bytes.
        length: u32,
        /// Encoded as an unsigned varint of the length plus one.
        compact: bool,
    },
    /// Compressed data. The decompressed buffer follows in [`Scope::Inflated`].
    Compressed(Codec),
    /// A batch truncated by the response's size limit.
    Partial(&'b [u8]),
    /// Marker before a nullable struct: null or present.
    Presence,
    /// Number of tagged fields.
    TaggedCount {
        /// The count.
        count: u32,
        /// Whether the fields belong to a header.
        header: bool,
    },
    /// Tag of a tagged field.
    Tag(u32),
    /// Size of a tagged field.
    TagSize(u32),
    /// Key of a Protocol Buffers field.
    FieldKey {
        /// Field number.
        number: u32,
        /// Wire type.
        wire: WireType,
    },
    /// Size of a length-delimited Protocol Buffers field.
    FieldSize(u32),
    /// Tag and contents of an unknown tagged field, or of an unknown or duplicate Protocol Buffers field.
    UnknownTag(u32, &'b [u8]),
    /// Name and value of a prefix before a payload, such as its version or record type.
    Prefix(&'static str, i64),
    /// Framing or structure in a record's key or value, with its number if it is one.
    Marker(Marker, i64),
    /// Separators and attribute names in a SASL token.
    Delimiter(&'b [u8]),
    /// Consecutive tags and lengths in a Kerberos token.
    DerHeaders,
    /// Bytes after the end of the message.
    Trailing(&'b [u8]),
    /// Bytes that can't be decoded.
    Undecoded(&'b [u8]),
}

impl Part<'_> {
    /// Replaces byte slices with empty ones.
    fn without_bytes(self) -> Part<'static> {
        match self {
            Self::UnknownTag(tag, _) => Part::UnknownTag(tag, &[]),
            Self::Trailing(_) => Part::Trailing(&[]),
            Self::Undecoded(_) => Part::Undecoded(&[]),
            Self::Size(size) => Part::Size(size),
            Self::ArrayLength { count, compact } => Part::ArrayLength { count, compact },
            Self::ByteLength { length, compact } => Part::ByteLength { length, compact },
            Self::Compressed(codec) => Part::Compressed(codec),
            Self::Partial(_) => Part::Partial(&[]),
            Self::Presence => Part::Presence,
            Self::TaggedCount { count, header } => Part::TaggedCount { count, header },
            Self::Tag(tag) => Part::Tag(tag),
            Self::TagSize(size) => Part::TagSize(size),
            Self::FieldKey { number, wire } => Part::FieldKey { number, wire },
            Self::FieldSize(size) => Part::FieldSize(size),
            Self::Prefix(name, value) => Part::Prefix(name, value),
            Self::Marker(marker, value) => Part::Marker(marker, value),
            Self::Delimiter(_) => Part::Delimiter(&[]),
            Self::DerHeaders => Part::DerHeaders,
        }
    }
}

/// How much of a scope a visitor needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Interest {
    /// Nothing.
    None,
    /// Nothing, unless it contains an error code other than 0.
    Errors,
    /// All of it.
    All,
}

/// Receives the contents of a message while it is decoded. All methods default to no-ops.
pub trait Visitor<'p> {
    /// Whether only the returned [`DecodeOutcome`] matters: decoding stops at the first fault and doesn't describe it.
    #[inline]
    fn checks_only(&self) -> bool {
        false
    }

    /// A scope starts at `offset`.
    #[inline]
    fn enter(&mut self, scope: Scope<'p>, offset: u32) {
        let _ = (scope, offset);
    }

    /// A scope ends at `end`, the offset after its last byte. Only now does an Avro array have its full count.
    #[inline]
    fn leave(&mut self, scope: Scope<'p>, end: u32) {
        let _ = (scope, end);
    }

    /// How much the visitor needs of the struct, array, header or body that was just entered. Contents that it doesn't
    /// need are only reported if they have faults.
    #[inline]
    fn interest(&self) -> Interest {
        Interest::All
    }

    /// The value of a field or array element.
    #[inline]
    fn value(&mut self, member: Member<'p>, value: Value<'_>, span: Span) {
        let _ = (member, value, span);
    }

    /// A key, value or header value of a record that has a format.
    #[inline]
    fn content(&mut self, member: Member<'p>, bytes: &[u8], format: Format, span: Span) {
        let _ = format;
        self.value(member, Value::Bytes(Some(bytes)), span);
    }

    /// The value of a record that has secrets among other text. By default, all of it counts as withheld, because a visitor
    /// that reads the bytes of the span would get them unmasked.
    #[inline]
    fn masked_value(&mut self, member: Member<'p>, value: &MaskedValue<'_>, span: Span) {
        self.value(member, Value::Withheld(value.bytes.len() as u32), span);
    }

    /// The asterisks of a key, value or header in a record that a slice has redacted. They say nothing
    /// but its length, so they get no format or schema.
    #[inline]
    fn redacted(&mut self, member: Member<'p>, bytes: &[u8], span: Span) {
        self.value(member, Value::Bytes(Some(bytes)), span);
    }

    /// A record key or value that has a schema, or names one. [`SchemaValue::walk`] reports its fields.
    #[inline]
    fn schema_value(&mut self, member: Member<'p>, value: &SchemaValue<'_, 'p>) {
        self.value(member, Value::Bytes(Some(value.bytes)), value.span);
    }

    /// The next value is a branch of an Avro union. See `Plan::branch_name`.
    #[inline]
    fn branch(&mut self, plan: &'p Plan, union: u32, branch: usize) {
        let _ = (plan, union, branch);
    }

    /// What follows in a key or value has the types of this plan. The message in an `Any` may be from another schema.
    #[inline]
    fn switch_plan(&mut self, plan: &'p Plan) {
        let _ = plan;
    }

    /// Bytes that aren't the value of a field.
    #[inline]
    fn part(&mut self, part: Part<'_>, span: Span) {
        let _ = (part, span);
    }

    /// Like [`Visitor::part`], but the bytes may contain a secret and are not passed on.
    #[inline]
    fn withheld(&mut self, part: Part<'static>, span: Span) {
        self.part(part, span);
    }

    /// Whether the visitor receives secrets. By default, only if its options ask for them.
    #[inline]
    fn secret_access(&self) -> SecretAccess {
        let is_asked = self.options().is_some_and(|options| options.show_secrets);
        // This is how `--show-secrets` and the library's option reach the decoder.
        if is_asked { SecretAccess::Shown } else { SecretAccess::Withheld }
    }

    /// Options for decoding records and payloads. If `None`, they are reported as plain byte arrays, which the decoder
    /// doesn't search for secrets.
    #[inline]
    fn options(&self) -> Option<DecodeOptions<'p>> {
        None
    }

    /// The undecoded bytes of the payload that was just entered.
    #[inline]
    fn payload(&mut self, member: Member<'p>, plain: Value<'_>) {
        let _ = (member, plain);
    }

    /// Header information of the batch that was just entered.
    #[inline]
    fn batch(&mut self, info: BatchInfo) {
        let _ = info;
    }

    /// The records of the current batch follow, compressed in this way.
    #[inline]
    fn codec_framing(&mut self, framing: CodecFraming) {
        let _ = framing;
    }

    /// Absolute offset and timestamp (in milliseconds) of the record that was just entered.
    #[inline]
    fn record(&mut self, offset: i64, timestamp: i64) {
        let _ = (offset, timestamp);
    }

    /// Whether the next record may be passed to [`Visitor::plain_record`], which is much faster.
    #[inline]
    fn takes_plain_records(&self) -> bool {
        false
    }

    /// A whole record. No other method is called for it.
    #[inline]
    fn plain_record(&mut self, record: &PlainRecord<'_>) {
        let _ = record;
    }

    /// Like [`Visitor::plain_record`], with the key and the value if they have or name a schema. Their spans count from
    /// their first byte.
    #[inline]
    fn schema_record(&mut self, record: &PlainRecord<'_>, parts: &[Option<SchemaValue<'_, 'p>>; 2]) {
        let _ = parts;
        self.plain_record(record);
    }

    /// Returns true to stop decoding further array elements, tagged fields and records. They are reported as a fault
    /// for which [`FaultKind::is_limit`] is true.
    #[inline]
    fn is_full(&self) -> bool {
        false
    }

    /// Whether the visitor gets [`Visitor::container_row`].
    #[inline]
    fn takes_containers(&self) -> bool {
        false
    }

    /// A field in the [`Part::Compressed`] that was just reported, unless that is withheld. `level` is 1 directly below
    /// the part, 2 in a group of level 1, and so on.
    #[inline]
    fn container_row(&mut self, row: ContainerRow, level: u8, span: Span) {
        let _ = (row, level, span);
    }

    /// Bytes at the end of that part which are neither decompressed nor read by Kafka.
    #[inline]
    fn ignored_in_container(&mut self, span: Span) {
        let _ = span;
    }

    /// The size in bytes of the last [`Part::Compressed`] after decompression. It isn't called if damage or a limit has
    /// kept some of the data from being decompressed.
    #[inline]
    fn uncompressed_size(&mut self, size: u32) {
        let _ = size;
    }

    /// Contents of the decompressed buffer that is entered next.
    #[inline]
    fn inflated(&mut self, bytes: &[u8]) {
        let _ = bytes;
    }

    /// Whether [`Visitor::fault`] also gets the faults that may only follow from an earlier one.
    #[inline]
    fn takes_follow_up_faults(&self) -> bool {
        false
    }

    /// Bytes that don't match the layout.
    #[inline]
    fn fault(&mut self, fault: &Fault) {
        let _ = fault;
    }
}

/// Ignores everything. Used to check whether bytes match a layout.
#[derive(Debug, Default)]
pub struct NullVisitor;

impl Visitor<'_> for NullVisitor {
    fn secret_access(&self) -> SecretAccess {
        // It keeps nothing, and whether bytes match mustn't depend on the policy.
        SecretAccess::Internal
    }
}

#[cfg(test)]
mod tests;

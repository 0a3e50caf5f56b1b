//! Finds the evidence for a reading: whether it fits, and how plausible its elements are.

#![expect(clippy::cast_possible_wrap, reason = "lengths are limited before they are weighed")]

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::{Range, RangeInclusive};

use kafkascope_protocol::dissect::{
    BatchInfo, DecodeOutcome, Fault, FaultKind, Member, MessageLayout, NullVisitor, Part, Scope, SecretAccess, Span,
    Value, Visitor, cost, dissect, dissect_payload, is_convincing, payload_plan,
};
use kafkascope_protocol::protocol::{Catalog, Enumeration, Field, FieldRole, Meaning, SchemaKind, Side};
use kafkascope_protocol::wire::WireErrorKind;

use super::Finding;
use super::readings::{Form, Reading};

/// How well a reading explains the bytes.
#[derive(Debug, Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
pub(super) struct Score {
    /// The weight of its plausible elements: roughly, how rarely random bytes would look this much like the message.
    pub(super) bits: i32,
    /// Nothing contradicts the layout, except that the end may be missing.
    pub(super) is_sound: bool,
    /// All bytes match the layout.
    pub(super) is_exact: bool,
    /// Only the first values were decoded. They fit, but it is open whether the others do.
    pub(super) is_sample: bool,
    /// Number of texts, batches and payloads that have their stated length. Other data hardly ever has one in the right
    /// place.
    pub(super) names: u32,
    /// Number of known codes other than 0 and -1, such as API keys.
    codes: u32,
    /// A value is impossible, such as an error code that Kafka doesn't have, or several are doubtful.
    pub(super) is_odd: bool,
    /// It only fits if the sender has made a mistake in the size, the header or the version.
    pub(super) assumes_mistake: bool,
    /// Some bytes are read as unknown tagged fields, which any bytes can be.
    pub(super) has_unknown_tags: bool,
    /// A string has control characters or isn't UTF-8, as when it has taken in other fields.
    pub(super) has_binary_text: bool,
    /// A number is far larger than ids, offsets and times usually are.
    pub(super) has_huge_number: bool,
    /// Some records start with a batch whose checksum is right.
    pub(super) has_checksum: bool,
    /// Hash of the names and positions of all values. Equal for versions that differ only in absent parts.
    pub(super) fields: u64,
}

/// Later values of a message aren't weighed.
const MAX_VALUES: u32 = 2000;
/// Added if the message ends where the bytes do.
const EXACT_END: i32 = 30;
/// Subtracted for bytes that contradict the layout, and for an impossible value.
const CONTRADICTION: i32 = 30;
/// A number that takes more bits to describe is huge.
const HUGE_BITS: u32 = 48;
/// This many known codes are as good as a name. An ApiVersions response has nothing else.
const MIN_CODES: u32 = 6;

/// Decodes all bytes and weighs what is found.
pub(super) fn score<'p>(catalog: &'p Catalog, reading: &Reading<'p>, bytes: &[u8]) -> Score {
    let mut score = sample(catalog, reading, bytes);
    if score.is_sample {
        score.complete(reading, bytes);
    }
    score
}

/// Like [`score`], but stops after the first values of a large message.
pub(super) fn sample<'p>(catalog: &'p Catalog, reading: &Reading<'p>, input: &[u8]) -> Score {
    // The size is part of the prior.
    let start = reading.start_after_size();
    let bytes = input.get(start..).unwrap_or_default();
    let mut evidence = Evidence {
        catalog,
        bytes,
        missing: reading.missing(),
        bits: reading.prior,
        values: 0,
        names: 0,
        codes: 0,
        doubts: 0,
        faulty_fields: BTreeSet::new(),
        is_cut: false,
        has_unknown_tags: false,
        has_binary_text: false,
        has_huge_number: false,
        has_checksum: false,
        fields: DefaultHasher::new(),
    };
    start.hash(&mut evidence.fields);
    let mut spare = 0;
    let outcome = match &reading.finding {
        Finding::Message { key, fit, .. } => {
            (key.0, fit.layout.side == Side::Request).hash(&mut evidence.fields);
            let outcome =
                dissect::<dyn Visitor>(&MessageLayout { has_size: false, ..fit.layout }, bytes, &mut evidence);
            if fit.layout.side == Side::Request && fit.assumed_version.is_none() && is_convincing(*key, outcome) {
                spare = outcome.trailing;
            }
            outcome
        }
        Finding::Payload(plan) => {
            plan.name.hash(&mut evidence.fields);
            dissect_payload::<dyn Visitor>(plan, bytes, &mut evidence)
        }
        Finding::Records => {
            evidence.batches();
            DecodeOutcome::default()
        }
        Finding::Response(_) | Finding::Unknown => DecodeOutcome::default(),
    };
    let is_full = evidence.is_full();
    let trailing = (outcome.trailing - spare).min(32) as i32;
    let is_sound = evidence.faulty_fields.is_empty() && trailing == 0;
    let is_exact = is_sound && !evidence.is_cut && !is_full && outcome.undecoded == 0;
    let ending = match (is_exact, trailing) {
        (true, _) => exact_ending(reading, bytes),
        (false, 0) => 0,
        (false, _) => -CONTRADICTION / 2 - trailing,
    };
    Score {
        bits: evidence.bits - evidence.doubts + ending,
        is_sound,
        is_exact,
        is_sample: is_full && is_sound && !evidence.is_cut,
        names: evidence.names,
        codes: evidence.codes,
        is_odd: evidence.doubts >= CONTRADICTION,
        assumes_mistake: reading.assumes_mistake(catalog, input),
        has_unknown_tags: evidence.has_unknown_tags,
        has_binary_text: evidence.has_binary_text,
        has_huge_number: evidence.has_huge_number,
        has_checksum: evidence.has_checksum,
        fields: evidence.fields.finish(),
    }
}

impl Score {
    /// Whether it has a name, or as much evidence in its codes.
    pub(super) fn has_name(&self) -> bool {
        self.names > 0 || self.codes >= MIN_CODES
    }

    /// Decodes a sampled message to its end, to find out whether it fits.
    pub(super) fn complete(&mut self, reading: &Reading<'_>, input: &[u8]) {
        let bytes = input.get(reading.start_after_size()..).unwrap_or_default();
        let outcome = match reading.finding {
            Finding::Message { fit, .. } => {
                dissect::<dyn Visitor>(&MessageLayout { has_size: false, ..fit.layout }, bytes, &mut NullVisitor)
            }
            Finding::Payload(plan) => dissect_payload::<dyn Visitor>(plan, bytes, &mut NullVisitor),
            Finding::Response(_) | Finding::Records | Finding::Unknown => return,
        };
        self.is_sample = false;
        self.is_exact = outcome.is_exact();
        if self.is_exact {
            self.bits += exact_ending(reading, bytes);
        } else if outcome.trailing > 0 || reading.missing() == Some(0) {
            self.is_sound = false;
            self.bits -= CONTRADICTION;
        }
        // Versions that start alike may end differently.
        self.fields ^= u64::from(self.is_exact);
    }
}

/// The weight of a message that ends where the bytes do.
fn exact_ending(reading: &Reading<'_>, bytes: &[u8]) -> i32 {
    // More should follow according to the size.
    if matches!(reading.form, Form::Truncated(_)) {
        return -CONTRADICTION;
    }
    // A few bytes end in the right place by chance.
    EXACT_END.min(3 * bytes.len().min(32) as i32)
}

/// Whether a number without a label is valid: it is a code like 0 for no error, or only special numbers have names, as -1
/// has among producer ids.
fn allows(enumeration: &Enumeration, number: i64) -> bool {
    /// Ids, offsets and times in milliseconds are smaller.
    const ORDINARY: Range<i64> = 0..1 << 48;
    let is_special = |code: i64| code <= 0 || code >= i32::MAX.into();
    enumeration.code(number).is_some()
        || ORDINARY.contains(&number) && enumeration.codes.iter().all(|known| is_special(known.code))
}

/// Whether no client or broker puts this number into a field.
fn is_impossible(catalog: &Catalog, field: &Field, number: i64) -> bool {
    /// Up to the year 3000, in milliseconds. Negative times are special, such as -2 for the earliest offset.
    const TIMES: RangeInclusive<i64> = -16..=32_503_680_000_000;
    /// Up to an hour.
    const THROTTLE_TIMES: RangeInclusive<i64> = -1..=3_600_000;
    const PORTS: RangeInclusive<i64> = -1..=0xffff;
    const PARTITIONS: RangeInclusive<i64> = -1..=1_000_000;
    let possible = match &*field.name {
        _ if field.is_error_code => {
            let codes = field.enumeration.and_then(|id| catalog.enumerations().get(id));
            return codes.is_some_and(|codes| codes.code(number).is_none());
        }
        _ if field.meaning == Some(Meaning::Partition) => PARTITIONS,
        "ThrottleTimeMs" => THROTTLE_TIMES,
        "Port" => PORTS,
        name if ["Timestamp", "TimestampMs", "TimeMs"].iter().any(|end| name.ends_with(end)) => TIMES,
        _ => return false,
    };
    // The largest number stands for "never".
    !possible.contains(&number) && number != i64::MAX
}

/// Whether the bytes of a field are exactly one of the payloads that it may have, such as an assignment.
fn is_payload(catalog: &Catalog, field: &Field, bytes: &[u8]) -> bool {
    let plans = catalog.payloads(&field.path).iter().filter_map(|payload| payload_plan(catalog, payload.schema, bytes));
    let mut with_structure = plans.filter(|plan| plan.kind == SchemaKind::Data && plan.fields().len() > 1);
    with_structure.any(|plan| dissect_payload::<dyn Visitor>(plan, bytes, &mut NullVisitor).is_exact())
}

fn first_batch(records: &[u8]) -> Option<BatchInfo> {
    BatchInfo::batches(records).next().and_then(|(_, batch)| BatchInfo::read(batch))
}

#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
struct Evidence<'b, 'p> {
    catalog: &'p Catalog,
    bytes: &'b [u8],
    /// Number of bytes missing from the end; `None` if unknown.
    missing: Option<u32>,
    bits: i32,
    values: u32,
    names: u32,
    codes: u32,
    /// Evidence against the reading. Limited, so that a layout that fails early doesn't win by decoding less.
    doubts: i32,
    /// The names of the fields whose bytes contradict the layout.
    faulty_fields: BTreeSet<String>,
    /// The bytes end before the message does.
    is_cut: bool,
    has_unknown_tags: bool,
    has_binary_text: bool,
    has_huge_number: bool,
    has_checksum: bool,
    fields: DefaultHasher,
}

impl Evidence<'_, '_> {
    /// Weighs a string, or the start of one that is cut. `span` includes its length.
    fn text(&mut self, text: &[u8], span: Span, is_cut: bool) -> i32 {
        const CHECKED: usize = 64;
        let start = text.get(..CHECKED).unwrap_or(text);
        let valid = match str::from_utf8(start) {
            Ok(text) => text,
            // The last character may continue after the checked part.
            Err(error) if error.error_len().is_none() && (is_cut || start.len() < text.len()) => {
                str::from_utf8(start.get(..error.valid_up_to()).unwrap_or_default()).unwrap_or_default()
            }
            Err(_) => {
                self.has_binary_text = true;
                return -CONTRADICTION;
            }
        };
        let controls = valid.chars().filter(|char| char.is_control()).count() as i32;
        self.has_binary_text |= controls > 0;
        if cost::text(valid.as_bytes()).is_none() {
            return -CONTRADICTION;
        }
        // In the middle of a text, any character passes for the length of a compact string.
        let is_binary = |at: u32| self.bytes.get(at as usize).map(|byte| !(b' '..=b'~').contains(byte));
        let has_start = is_binary(span.start) == Some(true);
        let has_end = is_binary(span.end()).unwrap_or(has_start);
        let is_long_length = self.bytes.get(span.start as usize) == Some(&0);
        if controls == 0 && !has_start && !has_end {
            return 0;
        }
        self.names += u32::from(controls == 0 && valid.len() >= 3 && (is_long_length || has_end && !is_cut));
        // Random bytes are text with a probability of about one half per byte.
        (if is_cut { 0 } else { 6 }) + start.len() as i32 - 8 * controls
    }

    /// Weighs the contents of a field of bytes.
    fn bytes(&mut self, member: Member<'_>, bytes: &[u8]) -> i32 {
        let field = member.field().filter(|field| field.role == FieldRole::Payload);
        if field.is_some_and(|field| is_payload(self.catalog, field, bytes)) {
            self.names += 1;
            // The strings of another reading would get a bit for each byte.
            return 6 + bytes.len().min(64) as i32;
        }
        4
    }

    /// Weighs bytes that start like a batch.
    fn batches(&mut self) {
        /// The magic, the attributes and the length have possible values.
        const HEADER: i32 = 50;
        self.bits += HEADER;
        self.has_checksum = first_batch(self.bytes).is_some_and(|batch| batch.crc_valid);
        let whole: usize = BatchInfo::batches(self.bytes).map(|(_, batch)| batch.len()).sum();
        // Few logs have more than four billion records, but a size or a correlation id would read as such an offset.
        let has_usual_offset = self.bytes.starts_with(&[0; 4]);
        self.is_cut = whole < self.bytes.len();
        if !self.has_checksum && self.is_cut && !has_usual_offset {
            self.add(-CONTRADICTION);
        }
    }

    fn add(&mut self, bits: i32) {
        self.bits += bits.max(0);
        self.doubts = (self.doubts - bits.min(0)).min(CONTRADICTION);
    }

    /// Whether this many more bytes may follow the end of the input.
    fn may_be_missing(&self, bytes: i64) -> bool {
        /// Without a size, longer strings are unlikely to be the reason why the bytes end.
        const LONG: i64 = 1 << 12;
        bytes <= self.missing.map_or(LONG, i64::from)
    }
}

impl<'p> Visitor<'p> for Evidence<'_, 'p> {
    fn secret_access(&self) -> SecretAccess {
        // It only weighs values, and the layouts with secrets need the same chance as all others.
        SecretAccess::Internal
    }

    fn enter(&mut self, scope: Scope<'p>, _: u32) {
        // Empty arrays only differ in their names.
        if let Scope::Array(Member::Field(field), ..) = scope {
            field.name.hash(&mut self.fields);
        }
    }

    fn value(&mut self, member: Member<'p>, value: Value<'_>, span: Span) {
        self.values += 1;
        (span.start, span.len).hash(&mut self.fields);
        if let Some(field) = member.field() {
            field.name.hash(&mut self.fields);
        }
        if let (Value::Int(number), Some(field)) = (value, member.field()) {
            self.has_huge_number |= cost::number(Some(field), field.ty, number).is_some_and(|bits| bits > HUGE_BITS);
        }
        let bits = match value {
            Value::Bool(_) if self.bytes.get(span.start as usize).is_some_and(|byte| *byte > 1) => -CONTRADICTION,
            Value::Bool(_) => 5,
            Value::Int(number) if member.field().is_some_and(|field| is_impossible(self.catalog, field, number)) => {
                -CONTRADICTION
            }
            Value::Int(code) => match member.enumeration() {
                // Most bytes of a message are zeros.
                _ if span.len == 1 && code == 0 => 0,
                Some(id) if self.catalog.enumerations().label(id, code).is_some() => {
                    self.codes += u32::from(code > 0);
                    2 + span.len.min(4) as i32
                }
                Some(id) if !self.catalog.enumerations().get(id).is_some_and(|codes| allows(codes, code)) => -10,
                _ if code == 0 || code == -1 => 1,
                _ => 0,
            },
            Value::String(Some(text)) if !text.is_empty() => self.text(text, span, false),
            Value::String(_) => 2,
            Value::Bytes(Some(bytes @ [_, ..])) => self.bytes(member, bytes),
            Value::Records(Some(records @ [_, ..])) => {
                if !self.has_checksum
                    && let Some(batch) = first_batch(records)
                {
                    self.names += 1;
                    self.has_checksum = batch.crc_valid;
                }
                0
            }
            _ => 0,
        };
        self.add(bits);
    }

    fn part(&mut self, part: Part<'_>, span: Span) {
        let length = self.bytes.len() as u64 + u64::from(self.missing.unwrap_or(0));
        self.bits += match part {
            Part::ArrayLength { count: Some(count @ 1..), .. } if u64::from(count) > length => -CONTRADICTION / 2,
            Part::ArrayLength { count: Some(1..), compact } => {
                if compact {
                    2
                } else {
                    10
                }
            }
            Part::ArrayLength { .. } => 1,
            Part::TaggedCount { count: 0, .. } => 3,
            Part::TaggedCount { .. } => -2,
            Part::UnknownTag(..) => -6,
            _ => 0,
        };
        self.has_unknown_tags |= matches!(part, Part::UnknownTag(..));
        if matches!(part, Part::ArrayLength { .. }) {
            span.start.hash(&mut self.fields);
        }
    }

    fn takes_follow_up_faults(&self) -> bool {
        true
    }

    fn fault(&mut self, fault: &Fault) {
        match fault.kind {
            // Surplus bytes are scored by their number.
            FaultKind::Surplus => {}
            FaultKind::Wire(WireErrorKind::UnexpectedEnd { needed, available })
                if self.may_be_missing(i64::from(needed) - i64::from(available)) =>
            {
                self.is_cut = true;
            }
            FaultKind::Wire(WireErrorKind::LengthTooLarge { length, available })
                if self.may_be_missing(length - i64::from(available)) =>
            {
                self.is_cut = true;
                if fault.ty.contains("string") && fault.span.buffer == 0 {
                    let end = fault.span.end() as usize;
                    let text = self.bytes.get(end.saturating_sub(available as usize)..end).unwrap_or_default();
                    let bits = self.text(text, fault.span, true);
                    self.add(bits);
                }
            }
            kind if kind.is_limit() => {}
            _ => {
                // An encoder makes the same mistake in each element of an array.
                if self.faulty_fields.insert(fault.name.clone()) {
                    self.bits -= CONTRADICTION;
                }
            }
        }
    }

    fn is_full(&self) -> bool {
        self.values >= MAX_VALUES
    }
}

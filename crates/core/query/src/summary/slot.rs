//! The values of one placeholder, and how they are written.
#![expect(clippy::inline_always, reason = "these run for each value, and do little")]

use std::fmt::Write;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use kafkascope_base::dev_assert;
use kafkascope_base::text::{display_text, is_unsafe};
use kafkascope_base::units;
use kafkascope_protocol::dissect::{Codec, RecordsOverview, TopicNames, Value};
use kafkascope_protocol::protocol::{Catalog, Enumeration, EnumerationId};
use kafkascope_protocol::select::FieldValue;

use super::rule::{Condition, Format};
use super::sense::Sense;

/// Texts of a list that are shown; further ones are counted.
pub(super) const MAX_TEXTS: u32 = 4;
/// Runs of numbers that are shown of a list.
const MAX_RUNS: u32 = 6;
/// Maximum length of a text from the wire, in characters.
pub(super) const MAX_TEXT: usize = 64;

/// How the values of a placeholder are formatted, in one version of a message.
#[derive(Debug)]
pub(super) struct SlotPlan {
    pub(super) format: Format,
    pub(super) condition: Condition,
    pub(super) enumeration: Option<EnumerationId>,
    /// Whether there can be several values, so that numbers are combined into runs.
    pub(super) many: bool,
    /// Whether the value is a topic id.
    pub(super) topic: bool,
    pub(super) sense: Sense,
}

impl SlotPlan {
    /// The value, if it is the only one of its placeholder and is written as a number.
    #[inline]
    pub(super) fn single_number(&self, value: &FieldValue<'_>, names: Names<'_>) -> Option<i64> {
        let FieldValue::Value(Value::Int(number)) = value else { return None };
        let is_number = !self.many && matches!(self.format, Format::Plain | Format::Milliseconds | Format::Time);
        if !is_number || !meets(self.condition, value) {
            return None;
        }
        let enumeration = self.enumeration.and_then(|id| names.catalog.enumerations().get(id));
        match enumeration.and_then(|enumeration| enumeration.code(*number)) {
            Some(_) => None,
            None => Some(*number),
        }
    }
}

/// The values of a placeholder, as far as they aren't text.
#[derive(Debug, Clone, Copy)]
pub(super) enum Content {
    /// A number of things or bytes.
    Total(u64),
    Records(RecordsOverview),
    Other,
}

/// The values of a placeholder. Reused for each message to avoid allocations.
#[derive(Debug, Default)]
pub(super) struct Slot {
    /// Number of values.
    count: u32,
    /// Sum of the values, for numbers of things and bytes.
    total: u64,
    kind: Kind,
    text: String,
    numbers: Numbers,
    records: RecordsOverview,
}

/// Names for codes and topic ids.
#[derive(Debug, Clone, Copy)]
pub(super) struct Names<'n> {
    pub(super) catalog: &'n Catalog,
    pub(super) topics: &'n TopicNames,
}

/// How the values are combined.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
enum Kind {
    #[default]
    Texts,
    Numbers,
    Total,
    Records,
}

/// The values of a placeholder, in a summary or an outline.
pub(super) trait AnySlot: Default {
    fn clear(&mut self);

    /// Whether there is anything to write.
    fn is_filled(&self) -> bool;

    /// The values that are kept as text.
    fn texts(&mut self) -> &mut Slot;
}

impl AnySlot for Slot {
    #[inline]
    fn clear(&mut self) {
        if self.count == 0 {
            return;
        }
        self.count = 0;
        self.text.clear();
        // Texts use none of the other fields.
        if std::mem::take(&mut self.kind) != Kind::Texts {
            self.total = 0;
            self.numbers.clear();
            self.records = RecordsOverview::default();
        }
    }

    fn is_filled(&self) -> bool {
        match self.kind {
            Kind::Texts | Kind::Numbers => self.count > 0,
            Kind::Total => self.total > 0,
            Kind::Records => self.records.bytes > 0,
        }
    }

    fn texts(&mut self) -> &mut Slot {
        self
    }
}

impl Slot {
    pub(super) fn content(&self) -> Content {
        match self.kind {
            Kind::Total => Content::Total(self.total),
            Kind::Records => Content::Records(self.records),
            Kind::Texts | Kind::Numbers => Content::Other,
        }
    }

    /// Whether further texts are only counted.
    pub(super) fn is_full(&self) -> bool {
        self.count >= MAX_TEXTS
    }

    /// Adds a value. If `muted`, the text won't be shown, only whether there is one.
    #[inline]
    pub(super) fn add(&mut self, plan: &SlotPlan, value: &FieldValue<'_>, muted: bool, names: Names<'_>) {
        if !meets(plan.condition, value) {
            return;
        }
        match (&plan.format, value) {
            (Format::Text(_), _) => self.count += 1,
            (Format::Count { .. }, FieldValue::Array(count)) => self.add_number(Kind::Total, count.unwrap_or(0).into()),
            (Format::Count { .. } | Format::Size, FieldValue::Value(Value::Int(number))) => {
                self.add_number(Kind::Total, u64::try_from(*number).unwrap_or(0));
            }
            (Format::Size, FieldValue::Value(Value::Records(Some(bytes))))
            | (_, FieldValue::Value(Value::Bytes(Some(bytes)))) => self.add_number(Kind::Total, bytes.len() as u64),
            (_, FieldValue::Value(Value::Records(Some(bytes)))) => {
                self.add_number(Kind::Records, 0);
                self.records.add(&RecordsOverview::of(bytes));
            }
            (_, FieldValue::Value(Value::Withheld(length))) => self.add_number(Kind::Total, (*length).into()),
            (Format::Size, FieldValue::Value(Value::String(Some(text)))) => {
                self.add_number(Kind::Total, text.len() as u64);
            }
            (Format::Plain, FieldValue::Value(Value::Int(number))) if plan.many && plan.enumeration.is_none() => {
                self.kind = Kind::Numbers;
                self.count = self.count.saturating_add(1);
                self.numbers.add(*number);
            }
            (_, FieldValue::Value(value)) => self.add_text(plan, value, muted, names),
            (_, FieldValue::Array(_)) => {}
        }
    }

    fn add_number(&mut self, kind: Kind, number: u64) {
        self.kind = kind;
        self.count = self.count.saturating_add(1);
        self.total = self.total.saturating_add(number);
    }

    #[inline(always)]
    fn add_text(&mut self, plan: &SlotPlan, value: &Value<'_>, muted: bool, names: Names<'_>) {
        let is_empty = match value {
            Value::String(text) => text.is_none_or(<[u8]>::is_empty),
            Value::Uuid(bytes) => *bytes == [0; 16],
            Value::Bytes(_) | Value::Records(_) | Value::NullStruct | Value::Withheld(_) => true,
            Value::Bool(_) | Value::Int(_) | Value::Uint(_) | Value::Float(_) => false,
        };
        if is_empty {
            return;
        }
        self.next_text(muted, |out| write_value(out, plan, value, names));
    }

    /// Counts a text, and writes it if it will be shown.
    #[inline(always)]
    pub(super) fn next_text(&mut self, muted: bool, write: impl FnOnce(&mut String)) {
        if !muted && !self.is_full() {
            if self.count > 0 {
                self.text.push_str(", ");
            }
            write(&mut self.text);
        }
        self.count = self.count.saturating_add(1);
    }

    /// Writes the values.
    #[inline]
    pub(super) fn write(&self, plan: &SlotPlan, out: &mut String) {
        if self.kind == Kind::Texts && self.count <= MAX_TEXTS && matches!(plan.format, Format::Plain) {
            out.push_str(&self.text);
        } else {
            self.write_formatted(plan, out);
        }
    }

    #[inline(never)]
    fn write_formatted(&self, plan: &SlotPlan, out: &mut String) {
        match (&plan.format, self.kind) {
            (Format::Text(text), _) => out.push_str(text),
            (_, Kind::Records) => write_records(out, &self.records),
            (Format::Count { one, many }, Kind::Total) => {
                units::grouped(out, self.total);
                out.push(' ');
                out.push_str(if self.total == 1 { one } else { many });
            }
            (_, Kind::Total) => units::bytes(out, self.total),
            (_, Kind::Numbers) => self.numbers.write(out),
            (_, Kind::Texts) => {
                out.push_str(&self.text);
                if self.count > MAX_TEXTS {
                    // Writing into a string can't fail.
                    let _ = write!(out, ", +{}", self.count - MAX_TEXTS);
                }
            }
        }
    }
}

/// Describes one or more records fields: `1,024 records in 12 batches, lz4, 1.2 MiB`.
fn write_records(out: &mut String, survey: &RecordsOverview) {
    let start = out.len();
    let mut part = |separator: &str, number: u64, one: &str, many: &str| {
        if number > 0 {
            out.push_str(if out.len() > start { separator } else { "" });
            units::grouped(out, number);
            out.push_str(if number == 1 { one } else { many });
        }
    };
    part("", survey.compressed_messages.into(), " compressed message", " compressed messages");
    part(" and ", survey.records, " record", " records");
    if survey.batches > 1 || survey.records == 0 {
        part(" in ", survey.batches.into(), " batch", " batches");
    }
    let has_whole = survey.offsets.is_some();
    let codecs = survey.codecs().filter(|codec| *codec != Codec::NONE).map(Codec::name);
    let markers = survey.control_batches.into_iter().zip(["ABORT", "COMMIT", "control batch"]);
    let flags = [
        (survey.is_transactional, "transactional"),
        (survey.is_partial && has_whole, "last batch cut"),
        (survey.is_partial && !has_whole, "part of a batch"),
        (survey.is_damaged, "damaged"),
    ];
    let mut word = |word: &str, number: u32| {
        out.push_str(if out.len() > start { ", " } else { "" });
        if number > 1 {
            units::grouped(out, number.into());
            out.push(' ');
        }
        out.push_str(word);
    };
    codecs.for_each(|codec| word(codec, 1));
    markers.filter(|(count, _)| *count > 0).for_each(|(count, marker)| word(marker, count));
    flags.into_iter().filter(|(is_set, _)| *is_set).for_each(|(_, flag)| word(flag, 1));
    out.push_str(if out.len() > start { ", " } else { "" });
    units::bytes(out, survey.bytes);
}

/// Whether a value meets a condition.
fn meets(condition: Condition, value: &FieldValue<'_>) -> bool {
    let number = match value {
        FieldValue::Value(Value::Int(number)) => Some(*number),
        _ => None,
    };
    match condition {
        Condition::Any => true,
        Condition::Null => matches!(
            value,
            FieldValue::Array(None)
                | FieldValue::Value(
                    Value::NullStruct | Value::String(None) | Value::Bytes(None) | Value::Records(None)
                )
        ),
        Condition::Empty => matches!(value, FieldValue::Array(Some(0))),
        Condition::Bool(wanted) => matches!(value, FieldValue::Value(Value::Bool(flag)) if *flag == wanted),
        Condition::Equal(wanted) => number == Some(wanted),
        Condition::Unequal(unwanted) => number != Some(unwanted),
        Condition::Above(floor) => number.is_none_or(|number| number > floor),
    }
}

fn write_value(out: &mut String, plan: &SlotPlan, value: &Value<'_>, names: Names<'_>) {
    let name = |code: i64| {
        let enumeration = plan.enumeration.and_then(|id| names.catalog.enumerations().get(id))?;
        enumeration.code(code).map(|code| code.name.as_str()).filter(|_| !is_set(enumeration))
    };
    // Writing into a string can't fail.
    match (value, &plan.format) {
        (Value::Int(number), _) if let Some(name) = name(*number) => out.push_str(name),
        (Value::Int(number), Format::Milliseconds) => units::milliseconds(out, *number),
        (Value::Int(number), Format::Time) => units::time(out, *number),
        (Value::Int(number), _) => units::integer(out, *number),
        (Value::Uint(number), _) => units::integer(out, *number),
        (Value::Bool(flag), _) => match name(i64::from(*flag)) {
            Some(name) => out.push_str(name),
            None => out.push_str(if *flag { "true" } else { "false" }),
        },
        (Value::Float(number), _) => drop(write!(out, "{number}")),
        (Value::Uuid(id), _) if plan.topic => write_topic_id(out, *id, names.topics),
        (Value::Uuid(bytes), _) => URL_SAFE_NO_PAD.encode_string(bytes, out),
        (Value::String(Some(id)), Format::ShortMember) => write_short_member(out, id),
        (Value::String(Some(text)), _) => write_text(out, text, MAX_TEXT),
        (Value::String(None) | Value::Bytes(_) | Value::Records(_) | Value::NullStruct | Value::Withheld(_), _) => {}
    }
}

/// Member ids are a client id and a UUID, or only a UUID: `consumer-1-020eb1a9-d634-…` becomes `020eb1a9…`.
#[cold]
pub(super) fn write_short_member(out: &mut String, id: &[u8]) {
    /// These characters are random, so they distinguish the members of a group.
    const SHOWN: usize = 8;
    const HEX_UUID: usize = 36;
    const BASE64_UUID: usize = 22;
    let is_hex = |uuid: &[u8]| {
        uuid.iter().all(|byte| byte.is_ascii_hexdigit() || *byte == b'-')
            && uuid.split(|byte| *byte == b'-').count() == 5
    };
    let (text, limit) = match id.last_chunk::<HEX_UUID>() {
        Some(uuid) if is_hex(uuid) => (uuid.as_slice(), SHOWN + 1),
        _ if id.len() == BASE64_UUID && !id.contains(&b' ') => (id, SHOWN + 1),
        _ => (id, MAX_TEXT),
    };
    write_text(out, text, limit);
}

fn is_set(enumeration: &Enumeration) -> bool {
    enumeration.bits.is_some()
}

/// Writes text from the wire, escaped and truncated to `limit` characters.
pub fn write_text(out: &mut String, text: &[u8], limit: usize) {
    // Checking a padded block without an early exit takes a few vector instructions.
    let mut block = [b' '; MAX_TEXT];
    if let Some(start) = block.get_mut(..text.len()).filter(|_| text.len() <= limit) {
        start.copy_from_slice(text);
        if block.iter().fold(true, |all, byte| all & is_plain(*byte))
            && let Some(plain) = simdutf8::basic::from_utf8(&block).ok().and_then(|block| block.get(..text.len()))
        {
            out.push_str(plain);
            return;
        }
    } else if text.len() <= limit && text.iter().copied().all(is_plain) {
        out.extend(text.iter().copied().map(char::from));
        return;
    }
    // Each character has at most 4 bytes, so the rest of the text can't be shown.
    let end = text.len().min(limit.saturating_mul(4));
    let escaped = display_text(text.get(..end).unwrap_or_default());
    let inner = escaped.get(1..escaped.len() - 1).unwrap_or_default();
    let is_cut = end < text.len() || inner.chars().nth(limit).is_some();
    // Control characters are already escaped.
    dev_assert!(!inner.chars().any(is_unsafe));
    let shown = if is_cut { limit - 1 } else { limit };
    out.extend(inner.chars().take(shown));
    if is_cut {
        out.push('…');
    }
}

/// Whether a byte is printable ASCII other than a backslash.
fn is_plain(byte: u8) -> bool {
    matches!(byte, b' '..=b'[' | b']'..=b'~')
}

/// Numbers of a list, combined into runs: `0-2,5`.
#[derive(Debug, Default)]
pub(super) struct Numbers {
    text: String,
    run: Option<(i64, i64)>,
    runs: u32,
    hidden: u64,
}

impl Numbers {
    fn clear(&mut self) {
        self.text.clear();
        self.run = None;
        self.runs = 0;
        self.hidden = 0;
    }

    /// Adds a number.
    pub(super) fn add(&mut self, number: i64) {
        if let Some((_, last)) = &mut self.run
            && last.checked_add(1) == Some(number)
        {
            *last = number;
            return;
        }
        if let Some(run) = self.run.replace((number, number)) {
            if self.runs < MAX_RUNS {
                if self.runs > 0 {
                    self.text.push(',');
                }
                write_run(&mut self.text, run);
                self.runs += 1;
            } else {
                self.hidden += run.1.abs_diff(run.0) + 1;
            }
        }
    }

    /// Whether there are no numbers.
    pub(super) fn is_empty(&self) -> bool {
        self.run.is_none()
    }

    /// Writes the runs.
    pub(super) fn write(&self, out: &mut String) {
        let Some(run) = self.run else { return };
        out.push_str(&self.text);
        let mut hidden = self.hidden;
        if self.runs < MAX_RUNS {
            if self.runs > 0 {
                out.push(',');
            }
            write_run(out, run);
        } else {
            hidden += run.1.abs_diff(run.0) + 1;
        }
        if hidden > 0 {
            // Writing into a string can't fail.
            let _ = write!(out, ",+{hidden}");
        }
    }
}

fn write_run(out: &mut String, (first, last): (i64, i64)) {
    units::integer(out, first);
    if first != last {
        out.push(if last.abs_diff(first) == 1 { ',' } else { '-' });
        units::integer(out, last);
    }
}

/// Writes the name of a topic, or its id if the name is unknown.
pub(super) fn write_topic_id(out: &mut String, id: [u8; 16], names: &TopicNames) {
    match names.name(id) {
        Some(name) => write_text(out, name.as_bytes(), MAX_TEXT),
        None => URL_SAFE_NO_PAD.encode_string(id, out),
    }
}

//! What Apache Kafka makes of a malformed message, beside what its sender probably meant.

use std::ops::Range;

use kafkascope_base::units::byte_count;

use super::Repair;
use super::choice::Candidates;
use super::kafka::{Cell, ColumnKey, Columns, Read, Stop, parse};
use super::targets::is_version_refusal;
use crate::dissect::{MessageLayout, Value, path_in_text, uuid_text};
use crate::protocol::{ApiKey, Catalog, Field, Side, Type};

/// How much of a difference is described.
const MAX_FIELDS: usize = 2;
const MAX_CELLS: usize = 5;
const MAX_TEXT: usize = 60;
/// Follows the name of a field whose values can't be shown.
const UNSHOWN_VALUE: &str = " as another value";

/// How Apache Kafka's parser takes a malformed message. Brokers use it for requests, and Java's client for responses.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reception {
    /// It throws an exception.
    Refused,
    /// It reads the values that were meant, whichever plausible repair is the right one.
    Same,
    /// It reads other values. The text compares them: `partitionIndex as 0, 0 instead of 0, 1`.
    Different(String),
    /// It reads the message, but the bytes leave open what was meant.
    Undecided {
        /// The comparison with the likeliest repair, if that has other values.
        comparison: Option<String>,
        /// With one of the likeliest repairs, no value that matters is misread.
        may_be_harmless: bool,
    },
}

impl Reception {
    /// Nothing shows what was meant.
    pub(super) const UNEXPLAINED: Self = Self::Undecided { comparison: None, may_be_harmless: false };

    /// Whether the bytes give no reason to expect harm.
    pub fn seems_harmless(&self) -> bool {
        matches!(self, Self::Same | Self::Undecided { may_be_harmless: true, .. })
    }

    /// A clause about it. Safe to print.
    pub fn text(&self) -> String {
        match self {
            Self::Refused => "Apache Kafka can't parse this".to_owned(),
            Self::Same => "Apache Kafka reads the values that were probably meant".to_owned(),
            Self::Different(comparison) => format!("Apache Kafka reads {comparison}"),
            Self::Undecided { comparison: Some(comparison), .. } => format!("Apache Kafka may misread {comparison}"),
            Self::Undecided { comparison: None, .. } => "Apache Kafka can parse this".to_owned(),
        }
    }
}

/// What Kafka reads, against what was meant according to one repair.
enum Comparison {
    Same,
    Different {
        /// One for each field.
        clauses: Vec<String>,
        has_effect: bool,
    },
    /// One of the two has no value to compare with.
    Unknown,
}

impl Comparison {
    fn is_same(&self) -> bool {
        matches!(self, Self::Same)
    }

    fn has(&self, clause: &String) -> bool {
        matches!(self, Self::Different { clauses, .. } if clauses.contains(clause))
    }

    fn is_harmful(&self) -> bool {
        matches!(self, Self::Different { has_effect: true, .. })
    }

    fn is_harmless(&self) -> bool {
        matches!(self, Self::Same | Self::Different { has_effect: false, .. })
    }
}

/// A complete, malformed message.
#[derive(Clone, Copy)]
pub(super) struct Received<'r, 'p> {
    pub(super) catalog: &'p Catalog,
    pub(super) layout: &'r MessageLayout<'p>,
    pub(super) frame: &'r [u8],
    pub(super) withheld: &'r [Range<u32>],
}

impl Received<'_, '_> {
    /// Also drops the repairs that Kafka's reading speaks against. `None` if that reading is unknown.
    pub(super) fn reception(&self, candidates: &mut Candidates) -> Option<Reception> {
        if self.may_be_read_in_other_version() {
            return None;
        }
        let Read { columns: read, ignored } = match parse(self.layout, self.frame) {
            Ok(read) => read,
            Err(Stop::Refused) => return Some(Reception::Refused),
            Err(Stop::NotExamined) => return None,
        };
        let compare = |repair: &Repair| self.compare(&read, repair);
        if ignored.is_empty() && !candidates.likeliest().all(|repair| compare(repair).is_same()) {
            // Shifted values hardly ever end at the last byte. The fault is one that Kafka overlooks, like the order of tags.
            candidates.repairs.clear();
        }
        let likeliest = candidates.single_steps(self.frame);
        let may_be_harmless = ignored.is_empty() || likeliest.iter().any(|repair| compare(repair).is_harmless());
        let undecided = |comparison| Reception::Undecided { comparison, may_be_harmless };
        let Some(best) = likeliest.first() else { return Some(undecided(None)) };
        Some(match compare(best) {
            Comparison::Same if !best.discards_data_at_end(self.frame) => {
                let do_all_agree = candidates.repairs.iter().all(|repair| compare(repair).is_same());
                if do_all_agree { Reception::Same } else { undecided(None) }
            }
            Comparison::Different { mut clauses, .. } if candidates.is_supported(best) => {
                let contenders: Vec<Comparison> = candidates.contenders(best).map(compare).collect();
                if !contenders.iter().all(Comparison::is_harmful) || !candidates.rules_out_mere_surplus() {
                    return Some(undecided(Some(sentence(&clauses))));
                }
                let guess = format!("other values than were meant, possibly {}", sentence(&clauses));
                clauses.retain(|clause| contenders.iter().all(|contender| contender.has(clause)));
                Reception::Different(if clauses.is_empty() { guess } else { sentence(&clauses) })
            }
            _ => undecided(None),
        })
    }

    /// Java's client reads an ApiVersions response in the version of its request, which a refusal doesn't show, and if that
    /// fails, as v0 (`ApiVersionsResponse.parse`).
    fn may_be_read_in_other_version(&self) -> bool {
        let is_of_api_versions = self.layout.body.is_some_and(|body| body.api_key == Some(ApiKey::API_VERSIONS.0));
        if !is_of_api_versions || self.layout.side == Side::Request {
            return false;
        }
        let oldest =
            MessageLayout { body: self.catalog.api_plan(ApiKey::API_VERSIONS, Side::Response, 0), ..*self.layout };
        let can_parse = |layout| parse(layout, self.frame).is_ok();
        is_version_refusal(self.layout, self.frame) || !can_parse(self.layout) && can_parse(&oldest)
    }

    fn compare(&self, read: &Columns<'_, '_>, repair: &Repair) -> Comparison {
        let Some((layout, repaired)) = repair.apply(self.catalog, self.layout, self.frame) else {
            return Comparison::Unknown;
        };
        let Ok(Read { columns: meant, .. }) = parse(&layout, &repaired) else {
            return Comparison::Unknown;
        };
        let mut found = differences(read, &meant, self.layout);
        if found.is_empty() {
            // Nothing is misread, but a field of the other version may have a value that never arrives.
            let mut dropped =
                meant.iter().filter(|(key, _)| !read.contains_key(key)).flat_map(|(_, column)| &column.cells);
            return if dropped.all(|cell| is_blank(cell.value)) { Comparison::Same } else { Comparison::Unknown };
        }
        found.retain(|difference| !repair.invents(difference.field));
        if found.is_empty() {
            return Comparison::Unknown;
        }
        let has_effect = found.iter().any(|difference| has_effect(difference.key, read));
        // If an array has another length, all fields after it differ.
        if let Some(position) = found.iter().position(|difference| difference.key.is_length) {
            found.truncate(position + 1);
        }
        let shown = self.shown(repair, &meant);
        Comparison::Different { clauses: found.iter().map(|difference| difference.text(shown)).collect(), has_effect }
    }

    /// A misread value can consist of any later bytes, so none is shown from the first secret or record on.
    fn shown(&self, repair: &Repair, meant: &Columns<'_, '_>) -> Shown {
        let first_withheld = self.withheld.iter().map(|range| range.start).min().unwrap_or(u32::MAX);
        let cells = meant.values().flat_map(|column| &column.cells);
        let starts_of_records = cells.filter_map(|cell| match cell.value {
            Value::Records(Some(records @ [_, ..])) => Some(cell.end - records.len() as u32),
            _ => None,
        });
        let first_record = starts_of_records.min().unwrap_or(u32::MAX);
        let mut shown = Shown { read: first_record, meant: first_withheld };
        for (range, expected) in &repair.edits {
            if range.start < shown.read as usize {
                shown.read = shown.read.saturating_sub(expected.len().saturating_sub(range.len()) as u32);
            }
            if range.start < first_withheld as usize {
                shown.meant = shown.meant.saturating_sub(range.len().saturating_sub(expected.len()) as u32);
            }
        }
        Shown { read: shown.read.min(first_withheld), meant: shown.meant }
    }
}

fn sentence(clauses: &[String]) -> String {
    let (named, others) = clauses.split_at(clauses.len().min(MAX_FIELDS));
    let without_values: Option<Vec<&str>> = named.iter().map(|clause| clause.strip_suffix(UNSHOWN_VALUE)).collect();
    let differences = match without_values.as_deref() {
        Some([first, second]) => format!("other values for {first} and {second}"),
        _ => named.join(", and "),
    };
    differences + if others.is_empty() { "" } else { ", among other differences" }
}

/// The offsets up to which values may be shown, in the message and in its repaired copy.
#[derive(Clone, Copy)]
struct Shown {
    read: u32,
    meant: u32,
}

/// A field whose values differ.
pub(super) struct Difference<'d> {
    key: ColumnKey<'d>,
    field: &'d Field,
    read: &'d [Cell<'d>],
    meant: &'d [Cell<'d>],
    /// The position of the first value that differs.
    first: usize,
}

/// Compares the fields of a layout, in the order of the wire. A correct encoder would leave out those of other versions too.
pub(super) fn differences<'d>(
    read: &'d Columns<'d, 'd>,
    meant: &'d Columns<'d, 'd>,
    layout: &MessageLayout<'_>,
) -> Vec<Difference<'d>> {
    let is_in_layout = |path: &str| layout.body.is_some_and(|body| body.fields().iter().any(|own| &*own.path == path));
    let unread = meant.iter().filter(|(key, _)| !read.contains_key(key) && is_in_layout(key.path));
    let mut found = Vec::new();
    for (key, column) in read.iter().chain(unread) {
        let cells = |columns: &'d Columns<'d, 'd>| columns.get(key).map_or(&[][..], |column| &column.cells);
        let read = cells(read);
        let meant = cells(meant);
        let first = read.iter().zip(meant).take_while(|(one, other)| is_equal(one.value, other.value)).count();
        if first < read.len().max(meant.len()) {
            found.push(Difference { key: *key, field: column.field, read, meant, first });
        }
    }
    found.sort_by_key(Difference::order);
    found
}

fn is_blank(value: Value<'_>) -> bool {
    match value {
        Value::String(bytes) | Value::Bytes(bytes) | Value::Records(bytes) => bytes.is_none_or(<[u8]>::is_empty),
        Value::Int(number) => [0, -1, i32::MIN.into()].contains(&number),
        _ => matches!(value, Value::Bool(false) | Value::Uint(0) | Value::NullStruct) || value == Value::Uuid([0; 16]),
    }
}

fn is_equal(one: Value<'_>, other: Value<'_>) -> bool {
    match (one, other) {
        (Value::Float(one), Value::Float(other)) => one.to_bits() == other.to_bits(),
        _ => one == other,
    }
}

/// A request for all topics creates none, whatever its flag says (`KafkaApis.handleTopicMetadataRequest`). Brokers misread
/// that flag in each such request of librdkafka.
fn has_effect(key: ColumnKey<'_>, read: &Columns<'_, '_>) -> bool {
    let names_topics = read.contains_key(&ColumnKey { path: "MetadataRequest.Topics.Name", is_length: false });
    key.path != "MetadataRequest.AllowAutoTopicCreation" || names_topics
}

impl Difference<'_> {
    /// The order of the fields themselves, so that what identifies an element comes before its other values.
    fn order(&self) -> Option<u32> {
        self.meant.first().or(self.read.first()).map(|cell| cell.end)
    }

    fn text(&self, shown: Shown) -> String {
        let name = if self.field.is_in_header() { path_in_text(self.field.key()) } else { self.field.key() };
        let name = if self.key.is_length { format!("the length of {name}") } else { name.to_owned() };
        let read = self.list(self.read, shown.read);
        let meant = self.list(self.meant, shown.meant);
        let is_hidden = |cells: &[Cell<'_>], shown| cells.get(self.first).is_some_and(|cell| cell.end > shown);
        match (self.read, self.meant) {
            ([], _) => format!("{name} as absent instead of {meant}"),
            (_, []) => format!("{name} as {read} from the bytes of other fields"),
            _ if read == meant || is_hidden(self.read, shown.read) => format!("{name}{UNSHOWN_VALUE}"),
            _ => format!("{name} as {read} instead of {meant}"),
        }
    }

    /// The values around the first difference.
    fn list(&self, cells: &[Cell<'_>], shown: u32) -> String {
        let skipped = if self.first < MAX_CELLS { 0 } else { self.first - 1 };
        let mut items = Vec::new();
        if skipped > 0 {
            items.push("...".to_owned());
        }
        for cell in cells.iter().skip(skipped).take(MAX_CELLS) {
            items.push(if cell.end <= shown { self.value_text(cell.value) } else { "**".to_owned() });
        }
        if cells.len() > skipped + MAX_CELLS {
            items.push("...".to_owned());
        }
        items.join(", ")
    }

    fn value_text(&self, value: Value<'_>) -> String {
        match value {
            Value::Bool(_) if matches!(self.field.ty, Type::Struct(_)) => "present".to_owned(),
            Value::Bool(flag) => flag.to_string(),
            Value::Int(number) => number.to_string(),
            Value::Uint(number) => number.to_string(),
            Value::Float(number) => format!("{number:?}"),
            Value::Uuid(id) => uuid_text(id),
            Value::String(Some(text)) if text.len() <= MAX_TEXT => format!("\"{}\"", text.escape_ascii()),
            Value::String(Some(bytes)) | Value::Bytes(Some(bytes)) | Value::Records(Some(bytes)) => {
                byte_count(bytes.len() as u32)
            }
            _ => "null".to_owned(),
        }
    }
}

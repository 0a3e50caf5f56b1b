//! What batches are like: codec, format, kind of values and size. It has nothing of their contents.

use kafkascope_protocol::dissect::{BatchInfo, ReadRecord, may_be_redacted_record};
use kafkascope_protocol::values::framing::likely_id;
use kafkascope_protocol::wire::Bytes;
use kafkascope_protocol::wire::batch::batch_header;

/// Of one batch, or of several together.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Shape {
    /// Positions in [`TRAITS`], as a bit set.
    traits: u32,
    /// In bytes. Only the records of format 2 are measured.
    pub largest_record: u32,
    pub largest_batch: u32,
    /// Some records weren't measured.
    pub has_unmeasured: bool,
    /// The kind of some values wasn't looked at.
    pub has_unjudged: bool,
}

/// A way in which batches differ.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Facet {
    Codec,
    Format,
    Values,
    Compaction,
    Keys,
}

/// Codecs and formats are in the order of their numbers.
const TRAITS: [(Facet, &str); 17] = [
    (Facet::Codec, "none"),
    (Facet::Codec, "gzip"),
    (Facet::Codec, "snappy"),
    (Facet::Codec, "lz4"),
    (Facet::Codec, "zstd"),
    (Facet::Format, "0"),
    (Facet::Format, "1"),
    (Facet::Format, "2"),
    (Facet::Values, "JSON"),
    (Facet::Values, "text"),
    (Facet::Values, Shape::GUESSED_ID),
    (Facet::Values, "binary"),
    (Facet::Values, "empty"),
    (Facet::Values, "null"),
    (Facet::Compaction, "compacted"),
    (Facet::Keys, "null"),
    (Facet::Keys, "present"),
];
const FORMAT: u8 = 5;
const JSON: u8 = 8;
const TEXT: u8 = 9;
const SCHEMA_ID: u8 = 10;
const BINARY: u8 = 11;
const EMPTY: u8 = 12;
const NULL: u8 = 13;
const COMPACTED: u8 = 14;
const KEYS: u8 = 15;

/// The values of a batch whose kind is judged, and the bytes of each that are looked at.
const MAX_JUDGED: u32 = 16;
const SAMPLE: usize = 32;

impl Shape {
    /// The name of values that start like a schema id. Other binary data can too, so a text must mark it as a guess.
    pub const GUESSED_ID: &str = "schema id";

    /// The shape of a batch's header. Control batches have none.
    pub(super) fn of(info: BatchInfo, batch: &[u8]) -> Self {
        if info.is_control() {
            return Self::default();
        }
        let (codec, size) = (info.codec(), batch.len() as u32);
        let traits = u32::from(codec.0 < FORMAT) << codec.0 | 1 << (FORMAT + info.magic.min(2));
        let mut shape =
            Self { traits, largest_record: 0, largest_batch: size, has_unmeasured: true, has_unjudged: true };
        let Ok((_, header)) = batch_header(Bytes::new(batch)) else { return shape };
        shape.traits |= u32::from(header.records_count <= header.last_offset_delta) << COMPACTED;
        if header.records_count == 0 {
            shape.has_unmeasured = false;
            shape.has_unjudged = false;
        }
        shape
    }

    /// Adds the next record of a batch that has `count`.
    #[inline]
    pub(super) fn add_record(&mut self, record: &ReadRecord<'_>, count: u32) {
        self.largest_record = self.largest_record.max(record.size);
        let is_redacted = || may_be_redacted_record(record.key, record.value);
        if record.index < MAX_JUDGED {
            self.traits |= 1 << (KEYS + u8::from(record.key.is_some()));
            if record.value.is_none_or(<[u8]>::is_empty) || !is_redacted() {
                self.traits |= 1 << kind(record.value);
            }
        }
        if record.index + 1 == count {
            self.has_unmeasured = false;
            self.has_unjudged = count > MAX_JUDGED || is_redacted();
        }
    }

    #[must_use]
    pub fn and(self, other: Self) -> Self {
        Self {
            traits: self.traits | other.traits,
            largest_record: self.largest_record.max(other.largest_record),
            largest_batch: self.largest_batch.max(other.largest_batch),
            has_unmeasured: self.has_unmeasured || other.has_unmeasured,
            has_unjudged: self.has_unjudged || other.has_unjudged,
        }
    }

    /// Without the traits that another one has.
    #[must_use]
    pub fn without(self, other: Self) -> Self {
        Self { traits: self.traits & !other.traits, ..self }
    }

    pub(crate) fn has_traits(self) -> bool {
        self.traits != 0
    }

    pub fn names(self, facet: Facet) -> impl Iterator<Item = &'static str> {
        let own = TRAITS.iter().zip(0..).filter(move |((it, _), bit)| *it == facet && self.traits & 1 << bit != 0);
        own.map(|((_, name), _)| *name)
    }

    /// What it has in one respect, as the object of a sentence.
    pub fn phrase(self, facet: Facet) -> Option<String> {
        let names = self.names(facet).collect::<Vec<_>>().join(" and ");
        if names.is_empty() {
            return None;
        }
        Some(match facet {
            Facet::Codec if names == "none" => "no compression".to_owned(),
            Facet::Codec => format!("the codec {names}"),
            Facet::Format => format!("message format {names}"),
            Facet::Values if names == Self::GUESSED_ID => "values that seem to start with a schema id".to_owned(),
            Facet::Values if names.contains(Self::GUESSED_ID) => {
                let others: Vec<_> = self.names(facet).filter(|name| *name != Self::GUESSED_ID).collect();
                format!("{} values and values that seem to start with a schema id", others.join(" and "))
            }
            Facet::Values => format!("{names} values"),
            Facet::Keys => format!("{names} keys"),
            Facet::Compaction => "gaps from compaction".to_owned(),
        })
    }
}

fn kind(value: Option<&[u8]>) -> u8 {
    let Some(value) = value else { return NULL };
    let start = value.get(..SAMPLE).unwrap_or(value);
    let is_text = || {
        // The sample may end within a character.
        start.iter().all(|byte| *byte >= b' ' || byte.is_ascii_whitespace())
            && str::from_utf8(start).map_or_else(|error| error.error_len().is_none(), |_| true)
    };
    match value.trim_ascii() {
        _ if value.is_empty() => EMPTY,
        [b'{', b'"', .., b'}'] => JSON,
        _ if likely_id(value).is_some() => SCHEMA_ID,
        _ if !is_text() => BINARY,
        [b'{', .., b'}'] | [b'[', .., b']'] => JSON,
        _ => TEXT,
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::dissect::{Carrier, Validator};
    use kafkascope_protocol::encode::{Record, RecordBatch};

    use super::*;

    fn shape(values: &[Option<&[u8]>]) -> Shape {
        let records = values.iter().map(|value| Record { value: value.map(<[u8]>::to_vec), ..Record::default() });
        let bytes = RecordBatch::new(0, 0, records.collect()).encode();
        let (info, batch) = BatchInfo::batches(&bytes).next().unwrap();
        let mut shape = Shape::of(info, batch);
        Validator::new(None)
            .validate(batch, Carrier::Fetch(12), &mut |record| shape.add_record(record, values.len() as u32));
        shape
    }

    #[test]
    fn names_the_kind_of_each_value() {
        for (value, expected) in [
            (Some(&br#"{"id": 1}"#[..]), "JSON"),
            (Some(b" [1, 2]\n"), "JSON"),
            (Some(br#"{"id": 1"#), "text"),
            (Some("a€€€€€€€€€€€€".as_bytes()), "text"),
            (Some(b"\0\0\0\0\x07\x06abc"), "schema id"),
            (Some(b"\x06abc\x02"), "binary"),
            (Some(b"caf\xe9 au lait"), "binary"),
            (Some(b""), "empty"),
            (None, "null"),
        ] {
            assert_eq!(shape(&[value]).names(Facet::Values).collect::<Vec<_>>(), [expected], "{value:?}");
        }
    }

    #[test]
    fn a_schema_id_is_only_a_guess() {
        // A heartbeat of MirrorMaker, which has a version and a timestamp, but no schema id.
        let heartbeat = Some(&b"\0\0\0\0\x01\xa2\x77\x10\x20\x30"[..]);
        let phrase = |values: &[Option<&[u8]>]| shape(values).phrase(Facet::Values).unwrap();
        assert_eq!(phrase(&[heartbeat]), "values that seem to start with a schema id");
        assert_eq!(phrase(&[heartbeat, None]), "null values and values that seem to start with a schema id");
    }

    #[test]
    fn measures_all_records() {
        let mut values = vec![Some(&b"a"[..]); 40];
        values.push(Some(&[b'x'; 1000]));
        // Attributes, two deltas, a null key and no headers take a byte each, and the length of the value two.
        assert_eq!((shape(&values).largest_record, shape(&values).has_unmeasured), (1007, false));
    }
}

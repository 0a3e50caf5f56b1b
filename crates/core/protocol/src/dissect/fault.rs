//! Faults: bytes that don't match the layout.

mod value;

use std::borrow::Cow;

use arrayvec::ArrayString;
use kafkascope_base::text::escaped;

pub use self::value::ValueFault;
use super::{ChecksumMistake, Codec, ContainerFault, Cut, InflateError, Span, path_in_text};
use crate::wire::WireErrorKind;

/// Bytes that don't match the layout.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fault {
    /// The affected bytes.
    pub span: Span,
    /// JSON path of the field, as in `topics[0].name`. Empty at the top level.
    pub path: String,
    /// Name of the field or part.
    pub name: String,
    /// Type of the field or part.
    pub ty: String,
    /// The kind of fault.
    pub kind: FaultKind,
}

/// Kinds of faults.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FaultKind {
    /// A primitive value can't be parsed.
    Wire(WireErrorKind),
    /// A field is null, but not nullable in this version. Decoding continues.
    Null,
    /// An array has more elements than the remaining bytes can hold.
    TooManyElements {
        /// The decoded count. Negative only for the headers of a record.
        count: i64,
        /// Minimum size of an element in bytes.
        min_size: u32,
        /// Number of remaining bytes.
        available: u32,
    },
    /// There are more tagged fields than the remaining bytes can hold.
    TooManyTags {
        /// The decoded count.
        count: u32,
        /// Number of remaining bytes.
        available: u32,
    },
    /// A tag is not greater than the previous one. Decoding continues; a repeated field is treated as unknown.
    TagOrder {
        /// The tag.
        tag: u32,
        /// Highest previous tag of the struct.
        last: u32,
    },
    /// The value of a tagged field is shorter than the field's size. Decoding continues after the field.
    TagSize {
        /// The size before the value.
        size: u32,
        /// Number of bytes that the value occupies.
        used: u32,
    },
    /// The frame size doesn't match the number of bytes. Decoding continues with the available bytes.
    FrameSize {
        /// The decoded size.
        size: i32,
        /// Actual number of bytes, including those missing from the capture.
        available: u32,
    },
    /// The rest of the frame is missing.
    Truncated {
        /// Number of missing bytes.
        missing: u32,
        /// Why they are missing.
        cut: Cut,
    },
    /// Structs are nested deeper than supported. The limit bounds the decoder's recursion.
    TooDeep,
    /// The checksum is wrong. Decoding continues.
    Crc {
        /// The correct checksum. `None` if checksums are withheld, because they would confirm the guess of a secret.
        computed: Option<u32>,
        /// What explains the one that was sent.
        mistake: Option<ChecksumMistake>,
    },
    /// Unknown record format.
    Magic {
        /// The decoded magic.
        found: u8,
    },
    /// A batch is shorter than its own header.
    BatchLength {
        /// The decoded length.
        length: i32,
        /// Minimum length in this format.
        min: u32,
    },
    /// The number of records doesn't match the batch header.
    RecordCount {
        /// The count in the batch header.
        expected: i32,
        /// Number of decoded records.
        found: u32,
        /// Number of bytes after the last decoded record.
        extra: u32,
    },
    /// A record's fields end before its length does. Decoding continues with the next record.
    RecordLength {
        /// The decoded length.
        length: i32,
        /// Number of bytes after the last field.
        extra: u32,
    },
    /// Too many items to keep, so the rest is not decoded. See [`FaultKind::is_limit`].
    ItemLimit {
        /// Singular name of the items, such as `record`.
        item: &'static str,
        /// Number of decoded items.
        decoded: u32,
        /// Number of remaining items, if known.
        remaining: Option<u32>,
    },
    /// A record's offset is outside its batch. Decoding continues.
    OffsetDelta {
        /// The decoded delta.
        found: i32,
        /// The batch's last offset delta.
        last: i32,
    },
    /// Invalid key of a Protocol Buffers field.
    FieldKey {
        /// The decoded key.
        key: u64,
    },
    /// A singular Protocol Buffers field occurs again. Decoding continues; the duplicate is treated as unknown.
    DuplicateField {
        /// The field number.
        number: u32,
    },
    /// Too many values to keep, so the rest is not decoded. See [`FaultKind::is_limit`].
    ValueLimit,
    /// A SASL token violates its mechanism's grammar. The offending bytes may be secret, so they are not included.
    Token {
        /// Description of the expected syntax.
        expected: ArrayString<32>,
        /// Number of remaining bytes.
        available: u32,
    },
    /// Data can't be decompressed completely. Decoding continues with the decompressed part.
    Inflate {
        /// The codec.
        codec: Codec,
        /// Why decompression stopped.
        error: InflateError,
        /// Number of decompressed bytes.
        inflated: u32,
    },
    /// Kafka refuses a field in the container of compressed data. Decoding continues with what can be decompressed.
    Container {
        /// The field, and what is wrong with it.
        fault: ContainerFault,
        /// Whether all data was decompressed nevertheless.
        is_complete: bool,
    },
    /// A record's key or value doesn't fit its schema. Only trees have these faults.
    Value(ValueFault),
    /// A tag belongs to a field that only other versions have. Decoding continues; the field is treated as unknown.
    TagVersion {
        /// The tag.
        tag: u32,
        /// The version of the message.
        version: i16,
        /// The nearest version that has the tag.
        nearest: i16,
    },
    /// Bytes follow the last field, and they hold data or the values before them look shifted.
    Surplus,
    /// Pasted bytes end here, because the program that printed them left out the rest.
    NotPrinted {
        /// Number of bytes that the size or the field still needs.
        missing: u32,
    },
}

/// Pasted bytes whose end was left out by the program that printed them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Excerpt {
    /// Number of bytes that are there.
    pub printed: u32,
    /// Number of bytes that were left out, if the program says so.
    pub omitted: Option<u32>,
}

/// Summary of a message's faults, for counting.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct FaultSummary {
    /// The message is [malformed](super::Verdict::Malformed).
    pub faulty: bool,
    /// Parts of the message were not decoded because of a limit.
    pub limited: bool,
}

impl FaultSummary {
    /// Summarizes faults.
    pub fn of(faults: &[Fault]) -> Self {
        Self {
            faulty: faults.iter().any(|fault| fault.kind.is_mistake()),
            limited: faults.iter().any(|fault| fault.kind.is_limit()),
        }
    }
}

impl FaultKind {
    /// Whether decoding stopped at one of kafkascope's own limits. The message may be valid.
    pub fn is_limit(self) -> bool {
        matches!(self, Self::ItemLimit { .. } | Self::ValueLimit | Self::Inflate { error: InflateError::Limit(_), .. })
    }
}

impl Fault {
    /// The type in the one fault of a message whose body is withheld as a whole.
    pub(super) const SEALED: &str = "withheld";

    /// Whether it stands for all faults of a body that is withheld as a whole, because it may have a secret anywhere.
    pub fn is_sealed(&self) -> bool {
        self.kind == FaultKind::Wire(WireErrorKind::Other) && self.ty == Self::SEALED
    }

    /// Blames the end of a paste instead of the sender, if the bytes that weren't printed would have avoided the fault.
    pub fn excuse(&mut self, Excerpt { printed, omitted }: Excerpt) {
        let is_at_end = self.span.buffer == 0 && self.span.end() == printed;
        let missing = match self.kind {
            FaultKind::FrameSize { size, available } => i64::from(size) - i64::from(available),
            FaultKind::Wire(WireErrorKind::UnexpectedEnd { needed, available }) if is_at_end => {
                i64::from(needed) - i64::from(available)
            }
            FaultKind::Wire(WireErrorKind::LengthTooLarge { length, available }) if is_at_end => {
                length - i64::from(available)
            }
            _ => return,
        };
        if let Ok(missing @ 1..) = u32::try_from(missing)
            && omitted.is_none_or(|omitted| missing <= omitted)
        {
            self.kind = FaultKind::NotPrinted { missing };
        }
    }

    /// A clause that says what is wrong, and where. Safe to print.
    pub fn text(&self) -> String {
        self.text_in(&[])
    }

    /// Like [`Fault::text`], with what [`Fault::found_in`] says.
    pub fn text_in(&self, frame: &[u8]) -> String {
        let field = escaped(if self.path.is_empty() { &self.name } else { path_in_text(&self.path) });
        format!("expected {} at {field}, found {}", self.expected(), self.found_in(0, frame))
    }

    /// What the layout requires.
    pub fn expected(&self) -> String {
        match self.kind {
            _ if self.is_sealed() => "the fields of this API and version".to_owned(),
            FaultKind::Wire(WireErrorKind::UnexpectedEnd { needed, .. }) => count(needed.into(), "byte"),
            FaultKind::Wire(WireErrorKind::VarintTooLong { limit }) => format!("a varint of at most {limit} bytes"),
            FaultKind::Wire(WireErrorKind::LengthTooLarge { available, .. }) => {
                format!("a length of at most {available}")
            }
            FaultKind::Wire(WireErrorKind::LengthNegative { .. }) => "a length of at least -1".to_owned(),
            FaultKind::Wire(WireErrorKind::Other) => "a value".to_owned(),
            FaultKind::Null => "a non-null value".to_owned(),
            FaultKind::TooManyElements { min_size, available, .. } => {
                at_most(available / min_size.max(1), "element", available)
            }
            FaultKind::TooManyTags { available, .. } => at_most(available / 2, "tagged field", available),
            FaultKind::TagOrder { last, .. } => format!("a tag greater than {last}"),
            FaultKind::TagVersion { version, .. } => format!("a tag of version {version}"),
            FaultKind::Surplus => "no more bytes".to_owned(),
            FaultKind::TagSize { size, .. } => format!("a value of {}", count(size.into(), "byte")),
            FaultKind::FrameSize { size, .. } => format!("{} after the size", count(size.into(), "byte")),
            FaultKind::Truncated { missing, .. } | FaultKind::NotPrinted { missing } => {
                count(missing.into(), "more byte")
            }
            FaultKind::TooDeep => "fewer nested structs".to_owned(),
            FaultKind::Value(fault) => fault.expected_and_found().0,
            FaultKind::Container { fault, .. } => fault.expected(),
            FaultKind::Crc { computed: Some(computed), .. } => format!("checksum {computed:#010x}"),
            FaultKind::Crc { computed: None, .. } => "the checksum of the batch".to_owned(),
            FaultKind::Magic { .. } => "magic 0, 1 or 2".to_owned(),
            FaultKind::BatchLength { min, .. } => format!("a length of at least {min}"),
            FaultKind::RecordCount { expected, .. } => count(expected.into(), "record"),
            FaultKind::RecordLength { length, .. } => format!("a record of {}", count(length.into(), "byte")),
            FaultKind::ItemLimit { item, decoded, .. } => format!("at most {}", count(decoded.into(), item)),
            FaultKind::Token { expected, .. } => expected.to_string(),
            FaultKind::OffsetDelta { last, .. } => format!("a delta from 0 to {last}"),
            FaultKind::FieldKey { .. } => "a field key".to_owned(),
            FaultKind::DuplicateField { number } => format!("field {number} only once"),
            FaultKind::ValueLimit => "fewer values".to_owned(),
            FaultKind::Inflate { error: InflateError::UnknownCodec, .. } => "a codec from 0 to 4".to_owned(),
            FaultKind::Inflate { codec, error: InflateError::Damaged, .. } => {
                format!("a valid {} stream", codec.name())
            }
            FaultKind::Inflate { error: InflateError::Limit(limit), .. } => {
                format!("at most {} per message", count(limit.into(), "decompressed byte"))
            }
        }
    }

    /// The items that weren't decoded because of a limit. `None` for other faults.
    pub fn left_out(&self) -> Option<String> {
        match self.kind {
            FaultKind::ItemLimit { item, remaining: Some(remaining), .. } => {
                Some(format!("{} more", count(remaining.into(), item)))
            }
            FaultKind::ItemLimit { item, decoded, remaining: None } => {
                Some(format!("everything after {}", count(decoded.into(), item)))
            }
            FaultKind::ValueLimit => Some("everything from here on".to_owned()),
            _ => None,
        }
    }

    /// Like [`Fault::found`], but with the value of a wrong checksum if that is in these `bytes` of a `buffer`.
    pub fn found_in(&self, buffer: u32, bytes: &[u8]) -> String {
        let checksum = bytes.get(self.span.start as usize..).and_then(|rest| rest.first_chunk());
        match (self.kind, checksum) {
            (FaultKind::Crc { computed: Some(_), .. }, Some(checksum)) if buffer == self.span.buffer => {
                format!("{:#010x}", u32::from_be_bytes(*checksum))
            }
            _ => self.found(),
        }
    }

    /// What the bytes contain instead.
    pub fn found(&self) -> String {
        match self.kind {
            _ if self.is_sealed() => "other bytes, which may hold a secret".to_owned(),
            FaultKind::Wire(WireErrorKind::UnexpectedEnd { available: 0, .. })
            | FaultKind::Token { available: 0, .. } => "the end of the data".to_owned(),
            FaultKind::Wire(WireErrorKind::UnexpectedEnd { available, .. }) => count(available.into(), "byte"),
            FaultKind::Wire(WireErrorKind::VarintTooLong { .. }) => "a longer one".to_owned(),
            FaultKind::Wire(
                WireErrorKind::LengthTooLarge { length, .. } | WireErrorKind::LengthNegative { length },
            ) => length.to_string(),
            FaultKind::Wire(WireErrorKind::Other) => "other bytes".to_owned(),
            FaultKind::Null => "null".to_owned(),
            FaultKind::Value(fault) => fault.expected_and_found().1,
            FaultKind::Container { fault, .. } => fault.found(),
            FaultKind::TooManyElements { count, .. } => count.to_string(),
            FaultKind::TooManyTags { count, .. } => count.to_string(),
            FaultKind::TagOrder { tag, .. } => tag.to_string(),
            FaultKind::TagVersion { tag, nearest, .. } => format!("tag {tag} ({}) of version {nearest}", self.name),
            FaultKind::Surplus => count(self.span.len.into(), "byte"),
            FaultKind::TagSize { used, .. } => count(used.into(), "byte"),
            FaultKind::FrameSize { available, .. } => available.to_string(),
            FaultKind::Truncated { cut, .. } => cut.found().to_owned(),
            FaultKind::NotPrinted { .. } => "the end of the paste".to_owned(),
            FaultKind::TooDeep
            | FaultKind::ItemLimit { .. }
            | FaultKind::ValueLimit
            | FaultKind::Inflate { error: InflateError::Limit(_), .. } => "more".to_owned(),
            FaultKind::Crc { .. } => "a different one".to_owned(),
            FaultKind::Magic { found } => found.to_string(),
            FaultKind::BatchLength { length, .. } => length.to_string(),
            FaultKind::RecordCount { found, extra: 0, .. } => count(found.into(), "record"),
            FaultKind::RecordCount { found, extra, .. } => {
                format!("{} and {}", count(found.into(), "record"), count(extra.into(), "extra byte"))
            }
            FaultKind::RecordLength { extra, .. } => count(extra.into(), "extra byte"),
            FaultKind::Token { available, .. } => count(available.into(), "other byte"),
            FaultKind::OffsetDelta { found, .. } => found.to_string(),
            FaultKind::FieldKey { key } => key.to_string(),
            FaultKind::DuplicateField { .. } => "a duplicate".to_owned(),
            FaultKind::Inflate { codec, error: InflateError::UnknownCodec, .. } => codec.0.to_string(),
            FaultKind::Inflate { inflated: 0, .. } => "invalid data".to_owned(),
            FaultKind::Inflate { inflated, .. } => {
                format!("invalid data after {}", count(inflated.into(), "decompressed byte"))
            }
        }
    }

    /// Likely causes.
    pub fn cause(&self) -> Cow<'static, str> {
        Cow::Borrowed(match self.kind {
            FaultKind::Crc { mistake: Some(mistake), .. } => return format!("the checksum {mistake}").into(),
            _ if self.is_sealed() && self.name.to_lowercase().ends_with("response") => {
                "the correlation id, the API or a length is wrong; --show-secrets shows the place"
            }
            _ if self.is_sealed() => "the API key, the version or a length is wrong; --show-secrets shows the place",
            FaultKind::Wire(WireErrorKind::UnexpectedEnd { .. }) => {
                "the message is truncated, or an earlier length or the version is wrong"
            }
            FaultKind::Wire(WireErrorKind::VarintTooLong { .. }) => {
                "the data is misaligned, or this version is not flexible"
            }
            FaultKind::Wire(_) => "the length is wrong, or the preceding data is from another version",
            FaultKind::Null => "the field is not nullable in this version; the sender may have used another one",
            FaultKind::TooManyElements { .. } => "the count is wrong, or the preceding data is misaligned",
            FaultKind::TooManyTags { .. } => {
                "a preceding length is wrong, or the sender omitted the tagged fields of an inner struct"
            }
            FaultKind::TagOrder { .. } => {
                "tags must be unique and in ascending order (KIP-482); the data may be misaligned"
            }
            FaultKind::TagVersion { .. } => "Kafka refuses a tag that only other versions have",
            FaultKind::Surplus => "a count is too low or a field is surplus, so earlier values may be misread",
            FaultKind::TagSize { .. } => "the size is wrong, or the sender has a different schema for the tagged field",
            FaultKind::FrameSize { .. } => "the size is wrong, or bytes were lost or added in transit",
            FaultKind::Truncated { cut, .. } => cut.cause(),
            FaultKind::NotPrinted { .. } => "the rest was not printed",
            FaultKind::TooDeep => "the schema is recursive, or a compressed message set contains another one",
            FaultKind::Crc { .. } => {
                "the batch was modified after it was written, or the sender computed the checksum incorrectly"
            }
            FaultKind::Magic { .. } => "the data is misaligned or contains no records",
            FaultKind::BatchLength { .. } => "the length is wrong, or the data is not a batch",
            FaultKind::RecordCount { .. } => "the record count of the batch or the length of a record is wrong",
            FaultKind::RecordLength { .. } => "the length of the record is wrong, or it has unknown fields",
            FaultKind::ItemLimit { .. } | FaultKind::ValueLimit => "the complete message would take too much memory",
            FaultKind::Value(fault) => fault.cause(),
            FaultKind::Container { fault, .. } => fault.cause(),
            FaultKind::Token { .. } => "the token is truncated or belongs to another mechanism",
            FaultKind::OffsetDelta { .. } => "the last offset delta of the batch or the delta of the record is wrong",
            FaultKind::FieldKey { .. } => "the data is misaligned or not in Protocol Buffers format",
            FaultKind::DuplicateField { .. } => "two messages were concatenated, or the data is misaligned",
            FaultKind::Inflate { error: InflateError::UnknownCodec, .. } => {
                "the attributes are wrong, or the codec is newer than this version of kafkascope"
            }
            FaultKind::Inflate { error: InflateError::Limit(_), .. } => {
                "decompression stopped to save time and memory; --max-inflate raises the limit"
            }
            FaultKind::Inflate { .. } => "the compressed data is truncated, modified or from another codec",
        })
    }
}

/// `1 byte`, `2 bytes`.
fn count(number: i64, unit: &str) -> String {
    let plural = if unit.ends_with("ch") { "es" } else { "s" };
    if number == 1 { format!("1 {unit}") } else { format!("{number} {unit}{plural}") }
}

/// `at most 2 elements in the remaining 5 bytes`.
fn at_most(limit: u32, unit: &str, available: u32) -> String {
    format!("at most {} in the remaining {}", count(limit.into(), unit), count(available.into(), "byte"))
}

//! Faults in record keys and values: bytes that don't fit their schema.

use crate::wire::WireErrorKind;

use super::count;

/// Kinds of faults in a key or value. They don't make the message invalid: Kafka doesn't look at these bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum ValueFault {
    /// A primitive value can't be parsed.
    Wire(WireErrorKind),
    /// The index of a union's branch or of an enum's symbol, with the number of those.
    Index(i64, u32),
    /// An Avro `int` has more than 32 bits.
    Int(i64),
    /// An Avro `boolean` is neither 0 nor 1.
    Boolean(i64),
    /// A string isn't UTF-8.
    Utf8,
    /// The size before a block of an Avro array, and the size of its items.
    BlockSize(i64, u32),
    /// Invalid key of a Protocol Buffers field.
    FieldKey(u64),
    /// The group with this field number doesn't end.
    OpenGroup(u32),
    /// The framing selects a message that the schema doesn't have.
    NoMessage,
    /// The data was written with another schema than the one that has this fingerprint.
    Fingerprint(u64),
    /// The bytes are in this container or compression, which isn't decoded.
    OtherFormat(&'static str),
    /// Compressed data is damaged.
    Zlib,
    /// This number of bytes follows the data.
    Extra(u32),
    /// JSON is invalid.
    JsonSyntax,
    /// JSON ends too early.
    JsonEnd,
    /// An object in JSON has a key twice.
    DuplicateKey,
    /// JSON has a number or a character that common parsers can't represent.
    JsonRange,
    /// There are more of these than kafkascope decodes.
    Limit(u32, &'static str),
}

impl ValueFault {
    /// Whether applications may well read the data, although kafkascope doesn't.
    pub fn is_limit(self) -> bool {
        matches!(self, Self::Limit(..) | Self::DuplicateKey | Self::JsonRange)
    }

    /// What the schema requires, and what the bytes contain instead.
    pub(super) fn expected_and_found(self) -> (String, String) {
        let bytes = |number: u32| count(number.into(), "byte");
        let texts = |expected: &str, found: &str| (expected.to_owned(), found.to_owned());
        match self {
            Self::Wire(WireErrorKind::UnexpectedEnd { needed, available: 0 }) => texts(&bytes(needed), "the end"),
            Self::Wire(WireErrorKind::UnexpectedEnd { needed, available }) => (bytes(needed), bytes(available)),
            Self::Wire(WireErrorKind::VarintTooLong { limit }) => {
                texts(&format!("a varint of at most {limit} bytes"), "a longer one")
            }
            Self::Wire(WireErrorKind::LengthTooLarge { length, available }) => {
                (format!("a length of at most {available}"), length.to_string())
            }
            Self::Wire(WireErrorKind::LengthNegative { length }) => texts("a length", &length.to_string()),
            Self::Wire(WireErrorKind::Other) => texts("a value", "other bytes"),
            Self::Index(found, 0) => texts("no value", &found.to_string()),
            Self::Index(found, count) => (format!("an index from 0 to {}", count - 1), found.to_string()),
            Self::Int(found) => texts("a number of 32 bits", &found.to_string()),
            Self::Boolean(found) => texts("0 or 1", &found.to_string()),
            Self::Utf8 => texts("UTF-8", "other bytes"),
            Self::BlockSize(size, used) => (format!("a block of {}", count(size, "byte")), bytes(used)),
            Self::FieldKey(key) => texts("a field key", &key.to_string()),
            Self::OpenGroup(number) => texts(&format!("the end of group {number}"), "none"),
            Self::NoMessage => texts("the position of a message in the schema", "one that it doesn't have"),
            Self::Fingerprint(expected) => texts(&format!("{expected:016x}"), "another fingerprint"),
            Self::OtherFormat(name) => texts("data of the schema", name),
            Self::Zlib => texts("a valid zlib stream", "invalid data"),
            Self::Extra(extra) => texts("the end", &count(extra.into(), "more byte")),
            Self::JsonSyntax => texts("JSON", "other text"),
            Self::JsonEnd => texts("more JSON", "the end"),
            Self::DuplicateKey => texts("unique keys (a limit of kafkascope)", "a duplicate"),
            Self::JsonRange => {
                texts("numbers that fit a double, and whole surrogate pairs (a limit of kafkascope)", "others")
            }
            Self::Limit(limit, what) => texts(&format!("at most {limit} {what} (a limit of kafkascope)"), "more"),
        }
    }

    /// Likely causes.
    pub(super) fn cause(self) -> &'static str {
        match self {
            Self::Wire(WireErrorKind::UnexpectedEnd { .. } | WireErrorKind::LengthTooLarge { .. })
            | Self::OpenGroup(_) => "the data is truncated, or was written with another schema",
            Self::NoMessage => {
                "the schema differs from the producer's, or its serializer selects messages in another way"
            }
            Self::Fingerprint(_) => "the data was written with another schema",
            Self::Extra(_) => "the data was written with a schema that has more fields, or something was appended",
            Self::Zlib | Self::JsonSyntax | Self::JsonEnd => "the data is truncated, modified or in another format",
            Self::OtherFormat(_) => "the producer has packed the data in a way that isn't decoded",
            Self::DuplicateKey => "parsers differ in which value they keep",
            Self::JsonRange => "parsers differ in whether they accept this",
            Self::Limit(..) => "decoding stopped to save time and memory",
            _ => "the data was written with another schema, or modified",
        }
    }
}

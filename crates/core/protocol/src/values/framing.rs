//! What serializers put before the data, or into a header, to name its schema.

use crate::record_schemas::registry::SchemaId;
use nom::Parser;
use nom::branch::alt;
use nom::combinator::verify;
use nom::number::complete::{be_u8, be_u32, be_u64, be_u128, le_u64};
use nom::sequence::preceded;

use crate::wire::{self, Bytes, Parsed};

/// How a key or value names its schema.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Framing {
    /// Not at all.
    Bare,
    /// In a header of the record.
    Header(SchemaId),
    /// `00` and 4 bytes: Confluent, Apicurio 3.
    Id(u32),
    /// `00` and 8 bytes: Apicurio 2.
    LongId(u64),
    /// `01` and 16 bytes: Confluent.
    Guid([u8; 16]),
    /// `03`, the compression and 16 bytes: AWS Glue.
    Glue {
        /// UUID of the schema version.
        version: [u8; 16],
        /// The data is compressed with zlib.
        is_compressed: bool,
    },
    /// `C3 01` and a fingerprint: Avro's single-object encoding.
    SingleObject(u64),
    /// A length of this many bytes, as from Protobuf's `writeDelimitedTo`. Only the schema can tell that it is one.
    Delimited(u8),
}

/// Bytes in a key or value that aren't the value of a field.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Marker {
    /// The first bytes of a framing.
    Magic,
    /// Number of the schema.
    SchemaId,
    /// GUID of the schema.
    Guid,
    /// Glue's compression type.
    Compression,
    /// Fingerprint of an Avro schema.
    Fingerprint,
    /// Confluent's path to a Protobuf message.
    MessageIndexes,
    /// Glue's number of a Protobuf message.
    MessageNumber,
    /// Apicurio's name of a Protobuf message.
    MessageName,
    /// Index of the branch of an Avro union.
    Branch,
    /// Number of items in a block of an Avro array or map.
    BlockCount,
    /// Size of such a block.
    BlockSize,
    /// Number of bytes of the data that follows.
    Length,
    /// Selects a layout of Kafka Streams.
    Format,
}

impl Marker {
    /// Whether its bytes are one number.
    pub fn is_number(self) -> bool {
        !matches!(self, Self::Guid | Self::Fingerprint | Self::MessageIndexes | Self::MessageNumber | Self::MessageName)
    }
}

/// Registries count their ids from 1 or 100,001, so larger numbers are probably something else.
const MAX_LIKELY_ID: u32 = 10_000_000;

impl Framing {
    /// Reads the prefix of a key or value. Data without one can start with the same bytes.
    #[inline]
    pub fn read(bytes: &[u8]) -> Self {
        wire::read(bytes, prefix).unwrap_or(Self::Bare)
    }

    /// The name of the schema in a registry.
    #[inline]
    pub fn id(self) -> Option<SchemaId> {
        match self {
            Self::Header(id) => Some(id),
            Self::Id(id) => Some(SchemaId::Number(id.into())),
            Self::LongId(id) => Some(SchemaId::Number(id)),
            Self::Guid(guid) | Self::Glue { version: guid, .. } => Some(SchemaId::Guid(guid)),
            Self::Bare | Self::SingleObject(_) | Self::Delimited(_) => None,
        }
    }

    /// The parts of the prefix, each with its size.
    #[inline]
    pub fn markers(self) -> &'static [(Marker, usize)] {
        match self {
            Self::Bare | Self::Header(_) => &[],
            Self::Id(_) => &[(Marker::Magic, 1), (Marker::SchemaId, 4)],
            Self::LongId(_) => &[(Marker::Magic, 1), (Marker::SchemaId, 8)],
            Self::Guid(_) => &[(Marker::Magic, 1), (Marker::Guid, 16)],
            Self::Glue { .. } => &[(Marker::Magic, 1), (Marker::Compression, 1), (Marker::Guid, 16)],
            Self::SingleObject(_) => &[(Marker::Magic, 2), (Marker::Fingerprint, 8)],
            Self::Delimited(1) => &[(Marker::Length, 1)],
            Self::Delimited(2) => &[(Marker::Length, 2)],
            Self::Delimited(3) => &[(Marker::Length, 3)],
            Self::Delimited(_) => &[(Marker::Length, 4)],
        }
    }

    /// Size of the prefix.
    #[inline]
    pub fn size(self) -> usize {
        self.markers().iter().map(|(_, size)| size).sum()
    }

    /// Whether other data is unlikely to start with this prefix.
    #[inline]
    pub fn is_distinctive(self) -> bool {
        match self {
            Self::Id(id) => id <= MAX_LIKELY_ID,
            Self::LongId(id) => id <= MAX_LIKELY_ID.into(),
            Self::Header(_) | Self::Glue { .. } | Self::SingleObject(_) => true,
            Self::Bare | Self::Guid(_) | Self::Delimited(_) => false,
        }
    }
}

#[inline]
fn prefix(input: Bytes<'_>) -> Parsed<'_, Framing> {
    let (input, magic) = wire::uint8(input)?;
    match magic {
        // An id is never 0, but the first half of a long one is.
        0 => alt((verify(be_u32, |id| *id > 0).map(Framing::Id), verify(be_u64, |id| *id > 0).map(Framing::LongId)))
            .parse(input),
        1 => be_u128.map(|guid| Framing::Guid(guid.to_be_bytes())).parse(input),
        3 => (verify(be_u8, |compression| matches!(compression, 0 | 5)), be_u128)
            .map(|(compression, version)| Framing::Glue {
                version: version.to_be_bytes(),
                is_compressed: compression == 5,
            })
            .parse(input),
        0xc3 => preceded(verify(be_u8, |version| *version == 1), le_u64).map(Framing::SingleObject).parse(input),
        _ => Ok((input, Framing::Bare)),
    }
}

/// The id that a key or value probably starts with, judged without a registry. Eight bytes are more often a number.
#[inline]
pub fn likely_id(bytes: &[u8]) -> Option<u32> {
    match Framing::read(bytes) {
        framing @ Framing::Id(id) if framing.is_distinctive() && bytes.len() != size_of::<i64>() => Some(id),
        _ => None,
    }
}

/// Names a container or a compression by its magic number. Other data can start with the same bytes.
#[inline]
pub(crate) fn other_format(bytes: &[u8]) -> Option<&'static str> {
    Some(match bytes {
        [b'O', b'b', b'j', 1, ..] => "an Avro object container",
        [0x1f, 0x8b, 8, ..] => "gzip data",
        [0x78, 0x01 | 0x5e | 0x9c | 0xda, _, _, _, _, _, _, ..] => "what starts like zlib data",
        [0x28, 0xb5, 0x2f, 0xfd, ..] => "zstd data",
        [0x04, 0x22, 0x4d, 0x18, ..] => "lz4 data",
        [0x82, b'S', b'N', b'A', b'P', b'P', b'Y', ..] | [0xff, 6, 0, 0, b's', b'N', b'a', b'P', ..] => "snappy data",
        [b'B', b'Z', b'h', _, b'1', b'A', b'Y', ..] => "bzip2 data",
        [0xfd, b'7', b'z', b'X', b'Z', 0, ..] => "xz data",
        [b'P', b'K', 3, 4, ..] => "a zip archive",
        [b'P', b'A', b'R', b'1', .., b'P', b'A', b'R', b'1'] => "a Parquet file",
        [0xac, 0xed, 0, 5, ..] => "a serialized Java object",
        _ => return None,
    })
}

/// The size of the first length and the number of messages, if the bytes are messages that each follow their length.
#[inline]
pub fn delimited(bytes: &[u8]) -> Option<(u8, usize)> {
    let mut input = Bytes::new(bytes);
    let size = wire::uvarint(input).ok()?.0.offset();
    let mut count = 0;
    while !input.is_empty() {
        let (rest, length) = wire::uvarint(input).ok()?;
        input = Some(rest).filter(|rest| length as usize <= rest.len())?.split(length as usize).1;
        count += 1;
    }
    Some((u8::try_from(size).ok().filter(|size| *size <= 4)?, count))
}

/// The bytes as text, unless they have control characters other than whitespace.
pub fn as_text(bytes: &[u8]) -> Option<&str> {
    str::from_utf8(bytes).ok().filter(|text| !text.chars().any(|it| it.is_control() && !it.is_ascii_whitespace()))
}

/// The key or the value of a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names say it all")]
pub enum RecordPart {
    Key,
    Value,
}

impl RecordPart {
    /// `key` or `value`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Key => "key",
            Self::Value => "value",
        }
    }
}

/// Confluent's path to a Protobuf message: a count and that many indexes. The count 0 stands for the path `[0]`.
pub fn message_indexes(input: Bytes<'_>) -> Parsed<'_, impl Iterator<Item = i32>> {
    /// Messages aren't nested deeper.
    const MAX_PATH: i32 = 100;
    let (mut rest, count) = verify(wire::varint, |count| (0..=MAX_PATH).contains(count)).parse(input)?;
    let mut indexes = rest;
    for _ in 0..count {
        (rest, _) = wire::varint(rest)?;
    }
    let path = (0..count.max(1)).map(move |_| {
        let (after, index) = wire::varint(indexes).ok().filter(|_| count > 0).unwrap_or((indexes, 0));
        indexes = after;
        index
    });
    Ok((rest, path))
}

/// Apicurio's name of a Protobuf message: a length-delimited message that has only the name, as field 1.
pub fn message_name(input: Bytes<'_>) -> Parsed<'_, &[u8]> {
    let (rest, inner) = wire::sized(input, wire::length_varint)?;
    let inner = Bytes::new(inner.unwrap_or_default());
    let (inner, _) = verify(wire::uint8, |key| *key == 0x0a).parse(inner)?;
    let (after, name) = wire::sized(inner, wire::length_varint)?;
    let is_name = |name: &[u8]| {
        let is_plain = name.iter().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'.'));
        after.is_empty() && !name.is_empty() && is_plain
    };
    verify(nom::combinator::success(name.unwrap_or_default()), is_name).parse(rest)
}

//! The state of an open JSON object or array.

use kafkascope_protocol::protocol::Struct;

/// An open object or array.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Level {
    /// Output offset of the key.
    pub(super) key_start: usize,
    /// Output offset of the value.
    pub(super) value_start: usize,
    /// Number of entries in [`Buffers::entries`] that belong to outer levels.
    pub(super) first_entry: usize,
    /// Number of bytes in [`Buffers::deferred`] that belong to outer levels.
    pub(super) first_deferred: usize,
    pub(super) order: FieldOrder,
    /// Number of parts that could not be decoded.
    pub(super) undecoded: u32,
    pub(super) is_array: bool,
    /// It may be removed or moved when it is complete.
    pub(super) is_tagged: bool,
    /// One of its own fields has batches.
    pub(super) has_records: bool,
    /// Set inside record batches.
    pub(super) batch: Option<BatchLevel>,
    pub(super) topic: TopicName,
}

/// Data of all open levels.
#[derive(Debug, Default)]
pub(super) struct Buffers {
    /// The levels around the innermost one.
    pub(super) outer: Vec<Level>,
    /// Output offsets of fields that may have to move. They follow the declared index of the field or, if the fields
    /// are unordered, its number (0 for bytes that aren't a field).
    pub(super) entries: Vec<(u32, usize)>,
    /// Entries to write at the end of a level: `_unknownTaggedFields` of an object; base64 of those strings of an array
    /// that aren't UTF-8.
    pub(super) deferred: Vec<u8>,
}

/// How the order of fields on the wire relates to the schema.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum FieldOrder {
    /// The same order.
    #[default]
    Schema,
    /// The schema declares a tagged field before other fields, so it is moved there.
    Reordered,
    /// Any order, and elements of an array may be separated (Protocol Buffers).
    Unordered,
}

impl FieldOrder {
    pub(super) fn of(structure: &Struct) -> Self {
        match (structure.unordered, structure.reordered) {
            (true, _) => Self::Unordered,
            (false, true) => Self::Reordered,
            (false, false) => Self::Schema,
        }
    }
}

/// Whether a struct names its topic. If it only has an id, the name is added.
#[derive(Debug, Clone, Copy, Default)]
pub(super) enum TopicName {
    #[default]
    Absent,
    /// The name may follow. Holds the id, if it came first.
    Pending(Option<[u8; 16]>),
    Present,
}

impl TopicName {
    pub(super) fn of(structure: &Struct) -> Self {
        if structure.has_topic_id { Self::Pending(None) } else { Self::Absent }
    }
}

/// The part of a record batch that an object represents.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum BatchLevel {
    /// The fields of a batch, except hidden ones.
    Fields,
    /// A message (format 0 or 1) inside a compressed one. Only its record is written.
    InnerMessage,
    /// A record, except hidden fields.
    Record,
    /// The record of a message in format 0 or 1, with the fields that are hidden in the batch.
    LegacyRecord,
}

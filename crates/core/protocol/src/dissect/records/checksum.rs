//! The checksums of batches and legacy messages, and the mistakes that explain a wrong one.

use std::fmt;
use std::ops::Range;

use super::framing::{ATTRIBUTES_OFFSET, MAGIC_OFFSET};
use crate::wire::batch::{LOG_OVERHEAD, RECORD_BATCH_OVERHEAD};

/// The fields at which a checksum can start, the right one first.
const BATCH_STARTS: &[(usize, &str)] = &[
    (ATTRIBUTES_OFFSET, "Attributes"),
    (0, "BaseOffset"),
    (8, "BatchLength"),
    (12, "PartitionLeaderEpoch"),
    (MAGIC_OFFSET, "Magic"),
    (17, "Crc"),
    (23, "LastOffsetDelta"),
    (57, "RecordsCount"),
    (RECORD_BATCH_OVERHEAD, "Records"),
];
const MESSAGE_STARTS: &[(usize, &str)] =
    &[(MAGIC_OFFSET, "Magic"), (0, "Offset"), (8, "MessageSize"), (12, "Crc"), (17, "Attributes")];

#[derive(Clone, Copy)]
struct Algorithm {
    name: &'static str,
    hash: fn(&[u8]) -> u32,
}

const CRC_32: Algorithm = Algorithm { name: "CRC-32", hash: crc32fast::hash };
const CRC_32C: Algorithm = Algorithm { name: "CRC-32C", hash: crc32c::crc32c };

/// How a record format is checked.
struct Rule {
    algorithm: Algorithm,
    /// That of the other formats.
    other_algorithm: Algorithm,
    starts: &'static [(usize, &'static str)],
}

impl Rule {
    fn of(magic: u8) -> Self {
        if magic < 2 {
            Self { algorithm: CRC_32, other_algorithm: CRC_32C, starts: MESSAGE_STARTS }
        } else {
            Self { algorithm: CRC_32C, other_algorithm: CRC_32, starts: BATCH_STARTS }
        }
    }
}

/// Computes the checksum of a batch (CRC-32C, from the attributes on) or legacy message (CRC-32, from the magic on).
pub(in crate::dissect) fn checksum(bytes: &[u8], magic: u8) -> u32 {
    if magic >= 2 {
        return crc32c::crc32c(bytes.get(ATTRIBUTES_OFFSET..).unwrap_or_default());
    }
    crc32fast::hash(bytes.get(MAGIC_OFFSET..).unwrap_or_default())
}

/// Where the checksum is in a batch or legacy message.
pub(in crate::dissect) fn position(magic: u8) -> Range<usize> {
    if magic < 2 { LOG_OVERHEAD..MAGIC_OFFSET } else { MAGIC_OFFSET + 1..ATTRIBUTES_OFFSET }
}

pub(in crate::dissect) fn stored(batch: &[u8], magic: u8) -> Option<u32> {
    Some(u32::from_be_bytes(batch.get(position(magic))?.try_into().ok()?))
}

/// A mistake that gives exactly the checksum that was sent. It prints as a clause about that checksum.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ChecksumMistake {
    /// It is 0.
    NotFilledIn,
    /// Its bytes are in reverse order.
    LittleEndian,
    /// Its bits are inverted.
    NotInverted,
    /// It ends with the header of the batch.
    WithoutRecords,
    /// It has the algorithm of another format, or starts at another field, or both.
    Miscomputed {
        /// The record format.
        magic: u8,
        /// Whether the algorithm is that of the other formats.
        has_other_algorithm: bool,
        /// The offset in the batch at which it starts.
        start: u8,
    },
}

impl ChecksumMistake {
    /// Explains the wrong checksum of a batch or legacy message, if any mistake does.
    #[cold]
    pub(in crate::dissect) fn of(batch: &[u8], magic: u8) -> Option<Self> {
        let stored = stored(batch, magic)?;
        let right = checksum(batch, magic);
        let simple = [(0, Self::NotFilledIn), (right.swap_bytes(), Self::LittleEndian), (!right, Self::NotInverted)];
        if let Some((_, mistake)) = simple.into_iter().find(|(value, _)| *value == stored) {
            return Some(mistake);
        }
        let rule = Rule::of(magic);
        // A checksum that covers its own place was computed before it was filled in.
        let mut blank = batch.to_vec();
        blank.get_mut(position(magic))?.fill(0);
        if magic == 2 && (rule.algorithm.hash)(blank.get(ATTRIBUTES_OFFSET..RECORD_BATCH_OVERHEAD)?) == stored {
            return Some(Self::WithoutRecords);
        }
        let mut ways = rule.starts.iter().flat_map(|(start, _)| [(false, *start), (true, *start)]);
        let (has_other_algorithm, start) = ways.find(|(has_other_algorithm, start)| {
            let algorithm = if *has_other_algorithm { rule.other_algorithm } else { rule.algorithm };
            blank.get(*start..).is_some_and(|bytes| (algorithm.hash)(bytes) == stored)
        })?;
        Some(Self::Miscomputed { magic, has_other_algorithm, start: start as u8 })
    }
}

impl fmt::Display for ChecksumMistake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (magic, has_other_algorithm, start) = match *self {
            Self::NotFilledIn => return f.write_str("isn't filled in"),
            Self::LittleEndian => return f.write_str("is little-endian"),
            Self::NotInverted => return f.write_str("lacks the final inversion of its bits"),
            Self::WithoutRecords => return f.write_str("doesn't cover the records"),
            Self::Miscomputed { magic, has_other_algorithm, start } => (magic, has_other_algorithm, start),
        };
        let Rule { algorithm, other_algorithm, starts } = Rule::of(magic);
        let mut clauses = Vec::new();
        if has_other_algorithm {
            clauses.push(format!("is a {} where format {magic} needs {}", other_algorithm.name, algorithm.name));
        }
        if let [(_, right), others @ ..] = starts
            && let Some((_, field)) = others.iter().find(|(offset, _)| *offset == usize::from(start))
        {
            clauses.push(format!("starts at {field} instead of {right}"));
        }
        f.write_str(&clauses.join(" and "))
    }
}

//! Why the checksum of a batch is wrong. A cause is only named if it gives exactly the stored value.

use std::ops::Range;

use super::{Check, Gravity, MAGIC, length};
use crate::dissect::BatchInfo;
use crate::dissect::records::batch_info::checksum;
use crate::wire::batch::{LOG_OVERHEAD, RECORD_BATCH_OVERHEAD, offset_and_length};
use crate::wire::read;

/// By how much a length can be too large, and why.
const LENGTHS: [(i64, &str); 9] = [
    (12, ", because it counts the offset and itself"),
    (8, ", because it counts the offset"),
    (4, ", because it counts itself"),
    (1, ""),
    (-1, ""),
    (-4, ""),
    (-5, ""),
    (-9, ", because it only counts what follows the CRC"),
    (-49, ", because it only counts the records"),
];

#[derive(Clone, Copy)]
struct Algorithm {
    name: &'static str,
    hash: fn(&[u8]) -> u32,
}

const CRC_32: Algorithm = Algorithm { name: "CRC-32", hash: crc32fast::hash };
const CRC_32C: Algorithm = Algorithm { name: "CRC-32C", hash: crc32c::crc32c };

/// The fields at which a checksum can start, the right one first.
const BATCH_STARTS: &[(usize, &str)] = &[
    (21, "Attributes"),
    (0, "BaseOffset"),
    (8, "BatchLength"),
    (12, "PartitionLeaderEpoch"),
    (16, "Magic"),
    (17, "Crc"),
    (23, "LastOffsetDelta"),
    (57, "RecordsCount"),
    (RECORD_BATCH_OVERHEAD, "Records"),
];
const MESSAGE_STARTS: &[(usize, &str)] =
    &[(16, "Magic"), (0, "Offset"), (8, "MessageSize"), (12, "Crc"), (17, "Attributes")];

impl Check<'_> {
    /// Returns whether the next batch can be looked for after this one, which is at the start of `rest`.
    #[cold]
    pub(super) fn wrong_checksum(&mut self, rest: &[u8], batch: &[u8], magic: u8) -> bool {
        if self.found.corrupt > 0 {
            self.found.corrupt += 1;
            return true;
        }
        if self.wrong_length(rest) {
            return false;
        }
        let (stored, right) = (stored(batch, magic).unwrap_or(0), checksum(batch, magic));
        let cause = cause(batch, magic, stored).map(|cause| format!(", because {cause}")).unwrap_or_default();
        let text = format_args!("its CRC is {stored:#010x} instead of {right:#010x}{cause}");
        self.add(Gravity::Corrupt, "crc", ("crc", position(magic)), text);
        true
    }

    /// Looks for another length with which the checksum is right.
    #[cold]
    pub(super) fn wrong_length(&mut self, rest: &[u8]) -> bool {
        let Some(((_, stated), &magic @ 0..=2)) = read(rest, offset_and_length).zip(rest.get(MAGIC.1.start)) else {
            return false;
        };
        let whole = i64::try_from(rest.len() - LOG_OVERHEAD).unwrap_or(0);
        let near = LENGTHS.into_iter().map(|(surplus, cause)| (i64::from(stated) - surplus, cause));
        let mut lengths = near.chain([(stated.swap_bytes().into(), ", because it is little-endian"), (whole, "")]);
        let fits = |(length, _): &(i64, &str)| {
            let batch = usize::try_from(*length).ok().and_then(|length| rest.get(..LOG_OVERHEAD + length));
            batch.and_then(BatchInfo::read).is_some_and(|info| info.crc_valid && info.magic == magic)
        };
        let Some((right, cause)) = lengths.find(fits).filter(|(right, _)| *right != i64::from(stated)) else {
            return false;
        };
        let text = format_args!("its length is {stated} instead of {right}{cause}");
        self.add(Gravity::Corrupt, "length", length(rest), text);
        true
    }
}

fn position(magic: u8) -> Range<usize> {
    if magic < 2 { 12..16 } else { 17..21 }
}

fn stored(batch: &[u8], magic: u8) -> Option<u32> {
    Some(u32::from_be_bytes(batch.get(position(magic))?.try_into().ok()?))
}

fn cause(batch: &[u8], magic: u8, stored: u32) -> Option<String> {
    let right = checksum(batch, magic);
    let simple = [
        (0, "it isn't filled in"),
        (right.swap_bytes(), "it is little-endian"),
        (!right, "the final inversion of its bits is missing"),
    ];
    if let Some((_, cause)) = simple.into_iter().find(|(value, _)| *value == stored) {
        return Some(cause.to_owned());
    }
    let (own, other, starts) =
        if magic < 2 { (CRC_32, CRC_32C, MESSAGE_STARTS) } else { (CRC_32C, CRC_32, BATCH_STARTS) };
    // A checksum that covers its own place was computed before it was filled in.
    let mut blank = batch.to_vec();
    blank.get_mut(position(magic))?.fill(0);
    let &(start, field) = starts.first()?;
    if magic == 2 && (own.hash)(blank.get(start..RECORD_BATCH_OVERHEAD)?) == stored {
        return Some("it doesn't cover the records".to_owned());
    }
    let mut all = starts.iter().flat_map(|start| [(own, start), (other, start)]);
    let (used, (_, from)) =
        all.find(|(algorithm, (start, _))| blank.get(*start..).is_some_and(|bytes| (algorithm.hash)(bytes) == stored))?;
    let mut mistakes = Vec::new();
    if used.name != own.name {
        mistakes.push(format!("is a {} where format {magic} needs {}", used.name, own.name));
    }
    if *from != field {
        mistakes.push(format!("starts at {from} instead of {field}"));
    }
    Some(format!("it {}", mistakes.join(" and ")))
}

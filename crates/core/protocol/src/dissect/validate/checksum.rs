//! Why the checksum of a batch is wrong. A cause is only named if it gives exactly the stored value.

use super::{Check, Gravity, MAGIC, length};
use crate::dissect::BatchInfo;
use crate::dissect::records::checksum::{ChecksumMistake, checksum, position, stored};
use crate::wire::batch::{LOG_OVERHEAD, offset_and_length};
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
        let values = match stored(batch, magic) {
            Some(stored) if !self.withholds_checksums() => {
                format!("{stored:#010x} instead of {:#010x}", checksum(batch, magic))
            }
            _ => "wrong".to_owned(),
        };
        let cause = ChecksumMistake::of(batch, magic).map_or_default(|mistake| format!(", because it {mistake}"));
        let text = format_args!("its CRC is {values}{cause}");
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

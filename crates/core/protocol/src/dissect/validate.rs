//! The rules of record batches, and the mistake that explains a batch which breaks one.
//!
//! The headers of all batches are checked. Their records are only read on request, or to find the cause of a flaw.

mod checksum;
mod compression;
mod dialects;
mod header;
mod legacy;
mod records;
#[cfg(test)]
mod tests;

use std::fmt::Arguments;
use std::ops::Range;

use super::container::starts_right;
use super::records::framing::{NextBatch, have_count, next_batch};
use super::{BatchInfo, Codec};
use crate::wire::Bytes;
use crate::wire::batch::{LOG_OVERHEAD, batch_header};

/// The message that batches are in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Carrier {
    /// A Produce request.
    Produce {
        /// Its version.
        version: i16,
        /// It has a transactional id.
        is_transactional: bool,
    },
    /// A Fetch response of this version.
    Fetch(i16),
}

/// What a [`Flaw`] means for readers of the batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Gravity {
    /// The batch can't be read.
    Corrupt,
    /// Some readers refuse it, or get wrong data.
    Invalid,
    /// It does no harm if its reader goes on.
    Tolerable,
    /// No reader is known to mind.
    Harmless,
}

impl Gravity {
    /// Whether a reader that accepts the batch gets the records that were meant.
    pub fn keeps_records(self) -> bool {
        matches!(self, Self::Tolerable | Self::Harmless)
    }
}

/// A rule that a batch breaks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Flaw {
    /// The name of the rule.
    pub rule: &'static str,
    /// What it means for readers.
    pub gravity: Gravity,
    /// JSON path from the records field on, as in `[0].crc`.
    pub path: String,
    /// Position in the records field. In compressed records, that of all of them or of a field of their container.
    pub bytes: Range<usize>,
    /// What was found and what is required. It has no text from the wire.
    pub text: String,
}

/// A record, reduced to what can be compared.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RecordDigest {
    /// Counted from the batch's base offset.
    pub offset: i64,
    /// `None` if the broker has set it.
    pub timestamp: Option<i64>,
    /// Hashes of key, value and headers.
    pub parts: [u64; 3],
}

/// The result of [`validate`].
#[derive(Debug, Clone, Default)]
pub struct Validation {
    /// The first one for each rule, and only one that is [`Gravity::Corrupt`].
    pub flaws: Vec<Flaw>,
    /// Number of corrupt batches.
    pub corrupt: u32,
    /// The first records of format 2 that were read, without control records.
    pub records: Vec<RecordDigest>,
    /// One of those that were read has a null key.
    pub has_null_key: bool,
    /// A batch was too large to be decompressed.
    pub is_limited: bool,
}

/// Checks the batches of a records field, and the records of those that start in the first `inside` bytes.
pub fn validate(records: &[u8], carrier: Carrier, inside: usize) -> Validation {
    let mut check = Check { found: Validation::default(), carrier, index: 0, start: 0, previous: None };
    while let Some(rest) = records.get(check.start..).filter(|rest| !rest.is_empty()) {
        let Some(size) = check.batch(rest, check.start < inside) else { break };
        check.index += 1;
        check.start += size;
    }
    if records.is_empty() && matches!(carrier, Carrier::Produce { version: 3.., .. }) {
        let text = "there is no batch, but Produce v3 and later need exactly one for each partition".to_owned();
        let (gravity, path) = (Gravity::Tolerable, String::new());
        check.found.flaws.push(Flaw { rule: "no-batch", gravity, path, bytes: 0..0, text });
    }
    check.found
}

/// The JSON path and the position of a field in its batch.
type Place<'n> = (&'n str, Range<usize>);

const MAGIC: Place<'_> = ("magic", 16..17);

struct Check {
    found: Validation,
    carrier: Carrier,
    /// Number and position of the current batch.
    index: u32,
    start: usize,
    /// Format and last offset of the one before.
    previous: Option<(u8, i64)>,
}

impl Check {
    /// Checks the batch at the start of `rest`. Returns its size, unless the next one can't be found.
    fn batch(&mut self, rest: &[u8], looks_inside: bool) -> Option<usize> {
        let NextBatch::Complete { total, .. } = next_batch(rest) else {
            self.unframed(rest);
            return None;
        };
        let batch = rest.get(..total)?;
        let info = BatchInfo::read(batch)?;
        if !info.crc_valid {
            return self.wrong_checksum(rest, batch, info.magic).then_some(total);
        }
        let header = batch_header(Bytes::new(batch)).ok();
        let last = info.base_offset.saturating_add(header.map_or(0, |(_, it)| it.last_offset_delta.into()));
        self.format(info);
        self.previous = Some((info.magic, last));
        if !info.codec().is_known() {
            let text = format_args!("Attributes name codec {}, but only 0 to 4 exist", info.codec().0);
            self.add(Gravity::Corrupt, "codec", attributes(info.magic), text);
        } else if let Some((records, header)) = header {
            self.header(info, &header);
            let (records, count) = (records.as_slice(), header.records_count);
            let is_plausible = match info.codec() {
                Codec::NONE => have_count(records, count),
                _ => starts_right(info.compression(), records) && count >= 0,
            };
            if looks_inside || !is_plausible || info.is_control() {
                self.contents(info, &header, records);
            }
        } else {
            self.message(info, batch, looks_inside);
        }
        Some(total)
    }

    /// Explains why no batch starts here. Only responses may end with a part of one.
    fn unframed(&mut self, rest: &[u8]) {
        let (next, stated) = (next_batch(rest), BatchInfo::total_size(rest));
        let is_cut = next == NextBatch::Partial && !self.is_produced();
        // Most responses that reach their limit end like this, so their checksums aren't computed in vain.
        let lacks_much = stated.is_none_or(|size| (size as usize).saturating_sub(rest.len()) > LOG_OVERHEAD);
        let is_explained = !(is_cut && lacks_much) && self.wrong_length(rest);
        if is_cut || is_explained {
            return;
        }
        let (place, available) = (length(rest), rest.len().saturating_sub(LOG_OVERHEAD));
        match (next, stated) {
            (NextBatch::UnknownMagic(magic), _) => {
                let text = format_args!("Magic is {magic}, but only the formats 0 to 2 exist");
                self.add(Gravity::Corrupt, "magic", MAGIC, text);
            }
            (NextBatch::InvalidLength { length, min }, _) => {
                let text = format_args!("its length is {length}, but its format needs at least {min} bytes");
                self.add(Gravity::Corrupt, "length", place, text);
            }
            (_, Some(size)) if rest.len() > MAGIC.1.start => {
                let stated = size as usize - LOG_OVERHEAD;
                let text = format_args!("its length is {stated}, but only {available} bytes follow");
                self.add(Gravity::Corrupt, "length", place, text);
            }
            _ => {
                let text = format_args!("the records end with {} B, which is less than any header", rest.len());
                self.add(Gravity::Corrupt, "length", ("", 0..rest.len()), text);
            }
        }
    }

    fn is_produced(&self) -> bool {
        matches!(self.carrier, Carrier::Produce { .. })
    }

    #[cold]
    fn add(&mut self, gravity: Gravity, rule: &'static str, (field, bytes): Place<'_>, text: Arguments<'_>) {
        let is_corrupt = gravity == Gravity::Corrupt;
        self.found.corrupt += u32::from(is_corrupt);
        if is_corrupt && self.found.corrupt > 1 || self.found.flaws.iter().any(|it| it.rule == rule && !is_corrupt) {
            return;
        }
        let path = format!("[{}]{}{field}", self.index, if field.is_empty() { "" } else { "." });
        let bytes = self.start + bytes.start..self.start + bytes.end;
        self.found.flaws.push(Flaw { rule, gravity, path, bytes, text: text.to_string() });
    }
}

fn attributes(magic: u8) -> Place<'static> {
    ("attributes", if magic < 2 { 17..18 } else { 21..23 })
}

fn length(batch: &[u8]) -> Place<'static> {
    (if matches!(batch.get(MAGIC.1.start), Some(0 | 1)) { "messageSize" } else { "batchLength" }, 8..LOG_OVERHEAD)
}

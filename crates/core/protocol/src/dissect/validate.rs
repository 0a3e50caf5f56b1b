//! The rules of record batches, and the mistake that explains a batch which breaks one.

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

use super::BatchInfo;
use super::records::framing::{NextBatch, next_batch};
use super::secrets::records::batches_have_secret;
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

/// A record of format 2 that isn't a control record.
#[derive(Debug, Clone, Copy)]
pub struct ReadRecord<'b> {
    /// The number of its batch in the records field.
    pub batch: u32,
    /// Its number in the batch.
    pub index: u32,
    /// Counted from the batch's base offset.
    pub offset: i64,
    /// `None` if the broker has set it.
    pub timestamp: Option<i64>,
    /// Without its length.
    pub size: u32,
    /// The key, or null.
    pub key: Option<&'b [u8]>,
    /// The value, or null.
    pub value: Option<&'b [u8]>,
    /// As on the wire, without their count.
    pub headers: &'b [u8],
}

/// What is wrong with a records field.
#[derive(Debug, Clone, Default)]
pub struct Validation {
    /// The first one for each rule, and only one that is [`Gravity::Corrupt`].
    pub flaws: Vec<Flaw>,
    /// Number of corrupt batches.
    pub corrupt: u32,
    /// Number of records in batches that were too large to be decompressed. A legacy message counts as one.
    pub unread_records: u64,
}

/// Checks a records field by itself, with the default limit of decompression.
pub fn validate(records: &[u8], carrier: Carrier) -> Validation {
    Validator::new(None).validate(records, carrier, &mut |_| {})
}

/// Checks the records fields of one message. They share a limit of decompression, as in the decoder.
#[derive(Debug, Clone, Copy)]
pub struct Validator {
    max_inflate: Option<u32>,
    shows_secrets: bool,
    compressed_bytes: u32,
    inflated_bytes: u32,
}

impl Validator {
    /// See [`DecodeOptions::max_inflate`](super::DecodeOptions::max_inflate).
    pub fn new(max_inflate: Option<u32>) -> Self {
        Self { max_inflate, shows_secrets: false, compressed_bytes: 0, inflated_bytes: 0 }
    }

    /// Whether flaws may name the checksums of a batch with a secret.
    #[must_use]
    pub fn showing_secrets(self, shows_secrets: bool) -> Self {
        Self { shows_secrets, ..self }
    }

    /// Checks all batches and records of a field. `visit` gets each record when it is read, so its batch may still turn out to be
    /// corrupt.
    pub fn validate(&mut self, records: &[u8], carrier: Carrier, visit: &mut dyn FnMut(&ReadRecord<'_>)) -> Validation {
        let found = Validation::default();
        let mut check = Check { validator: self, records, visit, found, carrier, index: 0, start: 0, previous: None };
        while let Some(rest) = records.get(check.start..).filter(|rest| !rest.is_empty()) {
            let Some(size) = check.batch(rest) else { break };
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
}

/// The JSON path and the position of a field in its batch.
type Place<'n> = (&'n str, Range<usize>);

const MAGIC: Place<'_> = ("magic", 16..17);

struct Check<'v> {
    validator: &'v mut Validator,
    records: &'v [u8],
    visit: &'v mut dyn FnMut(&ReadRecord<'_>),
    found: Validation,
    carrier: Carrier,
    /// Number and position of the current batch.
    index: u32,
    start: usize,
    /// Format and last offset of the one before.
    previous: Option<(u8, i64)>,
}

impl Check<'_> {
    /// Checks the batch at the start of `rest`. Returns its size, unless the next one can't be found.
    fn batch(&mut self, rest: &[u8]) -> Option<usize> {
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
            self.contents(info, &header, records.as_slice());
        } else {
            self.message(info, batch);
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

    /// Whether the current batch has a secret, whose guess a checksum would confirm.
    #[cold]
    fn withholds_checksums(&self) -> bool {
        let rest = self.records.get(self.start..).unwrap_or(self.records);
        !self.validator.shows_secrets
            && BatchInfo::batches(rest).next().is_none_or(|(_, batch)| batches_have_secret(batch))
    }

    fn has_broken(&self, rule: &str) -> bool {
        self.found.flaws.iter().any(|flaw| flaw.rule == rule)
    }

    fn is_produced(&self) -> bool {
        matches!(self.carrier, Carrier::Produce { .. })
    }

    #[cold]
    fn add(&mut self, gravity: Gravity, rule: &'static str, (field, bytes): Place<'_>, text: Arguments<'_>) {
        let is_corrupt = gravity == Gravity::Corrupt;
        self.found.corrupt += u32::from(is_corrupt);
        if is_corrupt && self.found.corrupt > 1 || !is_corrupt && self.has_broken(rule) {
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

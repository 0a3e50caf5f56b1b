//! Recognizes a batch or a legacy message whose first bytes are missing. Its checksum doesn't cover them, so it proves the
//! rest. Tests of clients often have such bytes, because another layer writes the offset and the length.

use kafkascope_base::units::plural;
use kafkascope_protocol::dissect::BatchInfo;
use kafkascope_protocol::wire::batch::LOG_OVERHEAD;

/// The offset of the magic in all formats. The checksum of a batch follows it, and that of a legacy message precedes it.
const MAGIC_OFFSET: usize = 16;
const BATCH_MAGIC: u8 = 2;

/// Batches with a made-up start.
#[derive(Debug, Clone)]
pub struct CompletedBatch {
    /// The pasted bytes, after those that were made up.
    pub bytes: Vec<u8>,
    added: usize,
    magic: u8,
}

impl CompletedBatch {
    /// `None` unless the bytes start within a batch, before its checksum, and that checksum is right.
    pub fn find(pasted: &[u8]) -> Option<Self> {
        (1..=MAGIC_OFFSET + 1).find_map(|added| {
            let magic = MAGIC_OFFSET.checked_sub(added).map_or(Some(&BATCH_MAGIC), |at| pasted.get(at));
            let magic = *magic.filter(|magic| **magic <= BATCH_MAGIC)?;
            // If the length is missing too, the batch has to end with the bytes.
            let length = u32::try_from((added + pasted.len()).checked_sub(LOG_OVERHEAD)?).ok()?;
            [0, length].into_iter().find_map(|length| {
                let bytes = [start(length).get(..added)?, pasted].concat();
                let (_, first) = BatchInfo::batches(&bytes).next()?;
                BatchInfo::read(first)?.crc_valid.then_some(Self { bytes, added, magic })
            })
        })
    }

    /// Says what the bytes are, and which ones were made up.
    pub fn remark(&self) -> String {
        let name = if self.magic == BATCH_MAGIC { "record batch" } else { "legacy message" };
        let added = plural(self.added as u64, "byte(s)");
        format!(
            "the checksum shows that this is a {name} (magic {}) without its first {added}; they were made up to decode \
             it, so the offsets of its records may not be the real ones",
            self.magic
        )
    }
}

/// The bytes before the checksum of a batch: base offset, length, leader epoch and magic.
fn start(length: u32) -> Vec<u8> {
    [0_i64.to_be_bytes().as_slice(), &length.to_be_bytes(), &0_i32.to_be_bytes(), &[BATCH_MAGIC]].concat()
}

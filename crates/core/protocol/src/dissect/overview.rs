//! Statistics from batch headers, without decompressing or decoding records.

use super::records::framing::{self, NextBatch};
use super::{BatchInfo, Codec, DecodeOptions, Visitor, dissect_records};
use crate::protocol::Catalog;
use crate::wire::batch::{batch_header, control_type};
use crate::wire::{self, Bytes};

/// Statistics of one or more records fields.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct RecordsOverview {
    /// Total size in bytes, including partial batches.
    pub bytes: u64,
    /// Number of complete data batches (format 2).
    pub batches: u32,
    /// Size of these batches in bytes.
    pub batch_bytes: u64,
    /// Number of records in these batches, plus uncompressed legacy messages.
    pub records: u64,
    /// Number of compressed legacy messages. Their headers don't state the number of records.
    pub compressed_messages: u32,
    /// Number of control batches by type: ABORT, COMMIT, other.
    pub control_batches: [u32; 3],
    /// Bit set of the codecs used.
    codecs: u8,
    /// First and last offset.
    pub offsets: Option<(i64, i64)>,
    /// A data batch belongs to a transaction.
    pub is_transactional: bool,
    /// The last batch is incomplete.
    pub is_partial: bool,
    /// A batch header is invalid. Everything after it was ignored.
    pub is_damaged: bool,
}

/// Minimum size of a record in format 2: seven fields of one byte.
const MIN_RECORD_SIZE: u64 = 7;
/// The types of the control records that end a transaction.
const ABORT: i16 = 0;
const COMMIT: i16 = 1;

impl RecordsOverview {
    /// Reads the batch headers of a records field.
    pub fn of(records: &[u8]) -> Self {
        let mut overview = Self { bytes: records.len() as u64, ..Self::default() };
        let mut rest = records;
        while !rest.is_empty() {
            let total = match framing::next_batch(rest) {
                NextBatch::Complete { total, .. } => {
                    overview.add_batch(rest.get(..total).unwrap_or_default()).map(|()| total)
                }
                NextBatch::Partial => {
                    overview.is_partial = true;
                    break;
                }
                NextBatch::UnknownMagic(_) | NextBatch::InvalidLength { .. } => None,
            };
            let Some(total) = total else {
                overview.is_damaged = true;
                break;
            };
            rest = rest.get(total..).unwrap_or_default();
        }
        overview
    }

    /// Like [`RecordsOverview::of`], but decompresses legacy messages, whose headers don't state the number of records.
    pub fn counted(catalog: &Catalog, records: &[u8]) -> Self {
        let mut overview = Self::of(records);
        if overview.compressed_messages > 0 {
            let mut counter = RecordCounter { catalog, records: 0 };
            dissect_records::<dyn Visitor>(records, &mut counter);
            overview.records = counter.records;
        }
        overview
    }

    /// Adds the statistics of another records field.
    pub fn add(&mut self, other: &Self) {
        self.bytes = self.bytes.saturating_add(other.bytes);
        self.batches = self.batches.saturating_add(other.batches);
        self.batch_bytes = self.batch_bytes.saturating_add(other.batch_bytes);
        self.records = self.records.saturating_add(other.records);
        self.compressed_messages = self.compressed_messages.saturating_add(other.compressed_messages);
        for (own, more) in self.control_batches.iter_mut().zip(other.control_batches) {
            *own = own.saturating_add(more);
        }
        self.codecs |= other.codecs;
        self.offsets = match (self.offsets, other.offsets) {
            (Some((first, _)), Some((_, last))) => Some((first, last)),
            (own, more) => own.or(more),
        };
        self.is_transactional |= other.is_transactional;
        self.is_partial |= other.is_partial;
        self.is_damaged |= other.is_damaged;
    }

    /// Codecs of the data batches, including [`Codec::NONE`].
    pub fn codecs(self) -> impl Iterator<Item = Codec> {
        (0..8).map(Codec).filter(move |codec| self.codecs & (1 << codec.0) != 0)
    }

    /// Adds a complete batch or legacy message. Returns `None` if its header is invalid.
    fn add_batch(&mut self, batch: &[u8]) -> Option<()> {
        let Ok((records, header)) = batch_header(Bytes::new(batch)) else {
            let info = BatchInfo::peek(batch)?;
            let (codec, first) = (info.codec(), info.base_offset);
            // The offset of a compressed message is that of its last record.
            self.extend_offsets(first, first);
            self.codecs |= 1 << codec.0;
            if codec == Codec::NONE {
                self.records += 1;
            } else {
                self.compressed_messages += 1;
            }
            return Some(());
        };
        let (info, count) = (BatchInfo::from(header), u64::try_from(header.records_count).ok()?);
        let (codec, first) = (info.codec(), info.base_offset);
        if codec == Codec::NONE && count.saturating_mul(MIN_RECORD_SIZE) > records.len() as u64 {
            return None;
        }
        self.extend_offsets(first, first.saturating_add(header.last_offset_delta.into()));
        if info.is_control() {
            let control = if codec == Codec::NONE { wire::read(records.as_slice(), control_type) } else { None };
            let [aborts, commits, others] = &mut self.control_batches;
            match control {
                Some(ABORT) => *aborts += 1,
                Some(COMMIT) => *commits += 1,
                _ => *others += 1,
            }
            return Some(());
        }
        self.is_transactional |= info.is_transactional();
        self.batches += 1;
        self.batch_bytes += batch.len() as u64;
        self.records = self.records.saturating_add(count);
        self.codecs |= 1 << codec.0;
        Some(())
    }

    fn extend_offsets(&mut self, first: i64, last: i64) {
        self.offsets = Some((self.offsets.map_or(first, |(first, _)| first), last));
    }
}

struct RecordCounter<'p> {
    catalog: &'p Catalog,
    records: u64,
}

impl<'p> Visitor<'p> for RecordCounter<'p> {
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(DecodeOptions::new(self.catalog))
    }

    fn record(&mut self, _: i64, _: i64) {
        self.records += 1;
    }
}

/// The producer ids of complete record batches of format 2; -1 for batches without one.
pub fn producer_ids(records: &[u8]) -> impl Iterator<Item = i64> {
    BatchInfo::batches(records).filter_map(|(_, batch)| Some(wire::read(batch, batch_header)?.producer_id))
}

#[cfg(test)]
mod tests {
    use super::super::records::framing::MAGIC_OFFSET;
    use super::*;
    use crate::wire::batch::{LOG_OVERHEAD, RECORD_BATCH_OVERHEAD};

    const TRANSACTIONAL: i16 = 0x10;
    const CONTROL: i16 = 0x20;

    /// A batch of format 2. `records` need not be valid.
    fn batch(base: i64, attributes: i16, count: i32, records: &[u8]) -> Vec<u8> {
        let length = (RECORD_BATCH_OVERHEAD - LOG_OVERHEAD + records.len()) as u32;
        let mut bytes = [base.to_be_bytes().as_slice(), &length.to_be_bytes(), &[0; 4], &[2], &[0; 4]].concat();
        bytes.extend(attributes.to_be_bytes());
        bytes.extend((count - 1).to_be_bytes());
        bytes.extend([0; 8 + 8 + 8 + 2 + 4]);
        bytes.extend(count.to_be_bytes());
        bytes.extend(records);
        bytes
    }

    #[test]
    fn sums_batches() {
        let bytes = [batch(10, 3, 1000, &[9; 50]), batch(1010, 4, 24, &[9; 30])].concat();
        let overview = RecordsOverview::of(&bytes);
        assert_eq!((overview.batches, overview.records, overview.bytes), (2, 1024, 61 + 50 + 61 + 30));
        assert_eq!(overview.offsets, Some((10, 1033)));
        assert_eq!(overview.codecs().map(Codec::name).collect::<Vec<_>>(), ["lz4", "zstd"]);
        assert!(!overview.is_transactional && !overview.is_partial && !overview.is_damaged);
        let overview = RecordsOverview::of(&bytes[..bytes.len() - 1]);
        assert_eq!((overview.batches, overview.records, overview.is_partial), (1, 1000, true));
    }

    #[test]
    fn counts_control_batches() {
        // Key of a control record (KIP-98): version and type. Type 0 is ABORT, 1 is COMMIT.
        let record = |kind: u8| [32, 0, 0, 0, 8, 0, 0, 0, kind, 12, 0, 0, 0, 0, 0, 0, 0];
        let bytes = [
            batch(0, TRANSACTIONAL, 2, &[0; 14]),
            batch(2, TRANSACTIONAL | CONTROL, 1, &record(1)),
            batch(3, TRANSACTIONAL | CONTROL, 1, &record(0)),
            batch(4, CONTROL, 1, &record(2)),
        ];
        let overview = RecordsOverview::of(&bytes.concat());
        assert_eq!((overview.records, overview.batches, overview.control_batches), (2, 1, [1, 1, 1]));
        assert!(overview.is_transactional);
    }

    #[test]
    fn counts_legacy_messages() {
        // Offset, size, checksum, magic, attributes, timestamp (format 1), key, value.
        let format_0 = |attributes| {
            [&[0, 0, 0, 0, 0, 0, 0, 5, 0, 0, 0, 14, 1, 1, 1, 1, 0, attributes], [255; 8].as_slice()].concat()
        };
        let format_1 = [&[0, 0, 0, 0, 0, 0, 0, 6, 0, 0, 0, 22, 1, 1, 1, 1, 1, 0], [255; 16].as_slice()].concat();
        let overview = RecordsOverview::of(&[format_0(0), format_1, format_0(1)].concat());
        assert_eq!((overview.batches, overview.records, overview.compressed_messages), (0, 2, 1));
        assert_eq!(overview.offsets, Some((5, 5)));
    }

    #[test]
    fn detects_invalid_headers() {
        let mut wrong = vec![batch(0, 0, 3, &[0; 20]), batch(0, 0, -1, &[]), batch(0, 0, 0, &[])];
        wrong[2][MAGIC_OFFSET] = 3;
        let mut short = batch(0, 0, 0, &[]);
        short[8..12].copy_from_slice(&48_i32.to_be_bytes());
        wrong.push(short);
        for bytes in wrong {
            let overview = RecordsOverview::of(&bytes);
            assert!(overview.is_damaged && overview.batches == 0, "{overview:?}");
        }
        assert_eq!(RecordsOverview::of(&[]), RecordsOverview::default());
        let noise: Vec<u8> = (0..2000_u32).map(|number| (number.wrapping_mul(2_654_435_761) >> 24) as u8).collect();
        for at in 0..noise.len() {
            assert_eq!(RecordsOverview::of(&noise[at..]).bytes, (noise.len() - at) as u64);
        }
    }
}

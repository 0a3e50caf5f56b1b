//! The rules for the header of a batch. Sources: `ProduceRequest.validateRecords`, `UnifiedLog` and `LogValidator`.

use super::Gravity::{Invalid, Tolerable};
use super::{Carrier, Check, MAGIC, Place, attributes};
use crate::dissect::{BatchInfo, Codec};
use crate::wire::batch::BatchHeader;

const LAST_OFFSET_DELTA: Place<'_> = ("lastOffsetDelta", 23..27);
pub(super) const MAX_TIMESTAMP: Place<'_> = ("maxTimestamp", 35..43);
const PRODUCER_ID: Place<'_> = ("producerId", 43..51);
const PRODUCER_EPOCH: Place<'_> = ("producerEpoch", 51..53);
const BASE_SEQUENCE: Place<'_> = ("baseSequence", 53..57);
pub(super) const RECORDS_COUNT: Place<'_> = ("recordsCount", 57..61);

impl Check<'_> {
    /// What applies to all formats.
    pub(super) fn format(&mut self, info: BatchInfo) {
        let (magic, offset) = (info.magic, info.base_offset);
        if info.codec() == Codec::ZSTD && magic < 2 {
            let text = format_args!("Attributes name zstd in format {magic}, but zstd needs format 2");
            self.add(Invalid, "zstd", attributes(magic), text);
        }
        let (Carrier::Produce { version, .. } | Carrier::Fetch(version)) = self.carrier;
        if self.is_produced() {
            return self.produced_format(info, version);
        }
        let needed = [0, 2, 4].get(usize::from(magic)).copied().unwrap_or(0);
        if version < needed {
            let text = format_args!("Magic is {magic}, but that format needs Fetch v{needed} or later");
            self.add(Invalid, "format", MAGIC, text);
        }
        let (name, path) = if magic < 2 { ("Offset", "offset") } else { ("BaseOffset", "baseOffset") };
        match self.previous {
            Some((_, last)) if offset <= last => {
                let text = format_args!("{name} is {offset}, but must be above {last}, where the batch before it ends");
                self.add(Invalid, "order", (path, 0..8), text);
            }
            _ if offset < 0 => {
                self.add(Invalid, "order", (path, 0..8), format_args!("{name} is {offset}, but can't be negative"));
            }
            _ => {}
        }
    }

    fn produced_format(&mut self, info: BatchInfo, version: i16) {
        let magic = info.magic;
        if version >= 3 && magic < 2 {
            let text = format_args!("Magic is {magic}, but Produce v3 and later need format 2");
            self.add(Tolerable, "format", MAGIC, text);
        } else if version < 3 && magic == 2 {
            self.add(Tolerable, "format", MAGIC, format_args!("Magic is 2, but that format needs Produce v3 or later"));
        }
        match self.previous {
            Some((before, _)) if before != magic => {
                let text = format_args!("Magic is {magic}, but must be {before} as in the batch before it");
                self.add(Tolerable, "format", MAGIC, text);
            }
            Some((2, _)) => {
                let text = format_args!("it follows another batch, but a request has exactly one for each partition");
                self.add(Tolerable, "several-batches", ("baseOffset", 0..8), text);
            }
            _ => {}
        }
        if info.codec() == Codec::ZSTD && version < 7 {
            let text = format_args!("Attributes name zstd, which needs Produce v7 or later");
            self.add(Tolerable, "zstd", attributes(magic), text);
        }
        if info.is_log_append_time() && magic > 0 {
            let text = format_args!("Attributes say LogAppendTime, which only brokers may set");
            self.add(Tolerable, "timestamp-type", attributes(magic), text);
        }
    }

    /// What applies to format 2.
    pub(super) fn header(&mut self, info: BatchInfo, header: &BatchHeader) {
        let BatchHeader { last_offset_delta: delta, records_count: count, producer_id: id, .. } = *header;
        // Compaction removes records, even all of them, and keeps the offsets of the batch.
        let (last, is_produced) = (count.saturating_sub(1).max(0), self.is_produced());
        if count == 0 && is_produced {
            let text = format_args!("RecordsCount is 0, but a produced batch needs at least one record");
            self.add(Tolerable, "empty", RECORDS_COUNT, text);
        } else if count >= 0 && (delta < last || delta > last && is_produced) {
            let bound = if is_produced { "" } else { "at least " };
            let text = format_args!("LastOffsetDelta is {delta}, but must be {bound}{last} if RecordsCount is {count}");
            self.add(Invalid, "last-offset-delta", LAST_OFFSET_DELTA, text);
        }
        if info.is_transactional() && id < 0 {
            let text = format_args!("ProducerId is {id}, but a transactional batch needs one");
            self.add(Invalid, "producer", PRODUCER_ID, text);
        }
        if let Carrier::Produce { is_transactional, .. } = self.carrier {
            self.produced_header(info, header, is_transactional);
        }
    }

    fn produced_header(&mut self, info: BatchInfo, header: &BatchHeader, has_transactional_id: bool) {
        let BatchHeader { base_offset, producer_id: id, producer_epoch: epoch, base_sequence: sequence, .. } = *header;
        if base_offset != 0 && self.index == 0 {
            let text = format_args!("BaseOffset is {base_offset}, but must be 0 in a request");
            self.add(Tolerable, "base-offset", ("baseOffset", 0..8), text);
        }
        if info.is_control() {
            let text = format_args!("Attributes mark a control batch, which only brokers may write");
            self.add(Invalid, "control", attributes(2), text);
        } else if id >= 0 && sequence < 0 {
            let text = format_args!("BaseSequence is {sequence}, but ProducerId {id} needs one; -1 means no producer");
            self.add(Tolerable, "producer", BASE_SEQUENCE, text);
        } else if id >= 0 && epoch < 0 {
            let text = format_args!("ProducerEpoch is {epoch}, but ProducerId {id} needs one; -1 means no producer");
            self.add(Tolerable, "producer", PRODUCER_EPOCH, text);
        }
        if info.is_transactional() && !has_transactional_id {
            let text = format_args!("Attributes mark it as transactional, but the request has no TransactionalId");
            self.add(Tolerable, "transactional", attributes(2), text);
        } else if has_transactional_id && !info.is_transactional() {
            let text = format_args!(
                "Attributes don't mark it as transactional, but the request has a TransactionalId; consumers get its \
                 records even if the transaction is aborted"
            );
            self.add(Invalid, "not-transactional", attributes(2), text);
        }
    }
}

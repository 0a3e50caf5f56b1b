//! The rules for messages in the formats 0 and 1. Sources: `AbstractLegacyRecordBatch` and `LogValidator`.

use super::Check;
use super::Gravity::{Corrupt, Invalid};
use crate::dissect::records::checksum::checksum;
use crate::dissect::{BatchInfo, Codec};
use crate::wire::batch::message_header;
use crate::wire::{self, Bytes};

impl Check<'_> {
    pub(super) fn message(&mut self, info: BatchInfo, message: &[u8]) {
        let (codec, magic) = (info.codec(), info.magic);
        let Some(value) = value(message) else {
            let text = format_args!("the lengths of its key and value don't add up to its size in format {magic}");
            return self.add(Corrupt, "record", ("", 0..message.len()), text);
        };
        let at = message.len() - value.len();
        if codec == Codec::NONE {
            return;
        }
        let Some(set) = self.decompress(info.compression(), (value, at), &is_set) else { return };
        let place = || ("value", at..message.len());
        if !is_set(&set) {
            let text = format_args!("its {} B of decompressed data aren't one or more whole messages", set.len());
            return self.add(Corrupt, "record", place(), text);
        }
        let mut last = None;
        for (index, (inner, bytes)) in BatchInfo::batches(&set).enumerate() {
            let offset = inner.base_offset;
            if inner.magic != magic {
                let text = format_args!("Magic of inner message {index} is {}, but must be {magic}", inner.magic);
                return self.add(Invalid, "format", place(), text);
            }
            if BatchInfo::read(bytes).is_some_and(|it| !it.crc_valid) {
                let right = format!("{:#010x}", checksum(bytes, magic));
                let right = if self.withholds_checksums() { "right" } else { &right };
                let text = format_args!("the CRC of inner message {index} isn't {right}");
                return self.add(Corrupt, "crc", place(), text);
            }
            if inner.codec() != Codec::NONE {
                let name = inner.codec().name();
                let text = format_args!("Attributes of inner message {index} name {name}, but compression can't nest");
                return self.add(Invalid, "nested", place(), text);
            }
            // Brokers replace the offsets that producers send.
            if let Some(before) = last.replace(offset).filter(|before| *before >= offset && !self.is_produced()) {
                let text = format_args!("Offset of inner message {index} is {offset}, but must be above {before}");
                return self.add(Invalid, "offset-delta", place(), text);
            }
        }
        // The inner offsets are absolute in format 0, and relative in format 1 (KIP-31).
        let own = info.base_offset;
        if let Some(last) = last.filter(|last| !self.is_produced() && (own < *last || own > *last && magic == 0)) {
            let text = format_args!("Offset is {own}, but must be that of its last inner message, which states {last}");
            self.add(Invalid, "last-offset-delta", ("offset", 0..8), text);
        }
    }
}

/// The value of a message, if it ends the message. Null is empty.
fn value(message: &[u8]) -> Option<&[u8]> {
    fn bytes(input: Bytes<'_>) -> Option<(Bytes<'_>, &[u8])> {
        let (input, length) = wire::int32(input).ok()?;
        wire::take(input, usize::try_from(length).unwrap_or(0)).ok()
    }
    let (rest, _) = message_header(Bytes::new(message)).ok()?;
    let (rest, value) = bytes(bytes(rest)?.0)?;
    rest.is_empty().then_some(value)
}

fn is_set(data: &[u8]) -> bool {
    !data.is_empty() && BatchInfo::batches(data).map(|(_, message)| message.len()).sum::<usize>() == data.len()
}

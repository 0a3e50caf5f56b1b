//! What all readers of batches need to know about a record: its offset in the log, its age and its parts.

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{BatchInfo, Member};
use kafkascope_protocol::protocol::Side;
use kafkascope_protocol::values::framing::RecordPart;

use super::JsonPath;

/// What is known about a record before its key is read.
#[derive(Debug, Clone, Copy)]
pub struct RecordHead {
    /// The offset as it was sent. In a request, this isn't yet the offset in the log.
    pub offset: i64,
    /// Milliseconds since 1970, or a negative number if the record has no timestamp.
    pub timestamp: i64,
    /// When the message with the record was captured.
    pub captured: Time,
}

impl RecordHead {
    /// The age of a record whose timestamp is more than 292 years ahead. It can be compared, but not printed.
    pub const AGE_OUT_OF_RANGE: i64 = i64::MIN;

    /// The nanoseconds from the timestamp until the record was captured. `None` without a timestamp.
    #[inline]
    pub fn age(self) -> Option<i64> {
        if self.timestamp < 0 {
            return None;
        }
        let age = i128::from(self.captured.nanoseconds()) - i128::from(self.timestamp) * i128::from(Time::MILLISECOND);
        Some(i64::try_from(age).unwrap_or(Self::AGE_OUT_OF_RANGE))
    }

    /// The offset in the log of the record at `position` in its batch. A produced record only has one if the broker's
    /// response is known, which says at which `base_offset` the batch was written.
    #[inline]
    pub fn log_offset(
        self,
        side: Side,
        batch: Option<BatchInfo>,
        base_offset: Option<i64>,
        position: u64,
    ) -> Option<i64> {
        if side == Side::Response {
            return Some(self.offset);
        }
        Some(produced_offset(base_offset?, batch, self.offset, position))
    }
}

/// The offset in the log of the record at `position` in a produced batch, which the broker wrote at `base_offset`.
#[inline]
pub fn produced_offset(base_offset: i64, batch: Option<BatchInfo>, sent_offset: i64, position: u64) -> i64 {
    match batch {
        Some(batch @ BatchInfo { magic: 2, .. }) => {
            base_offset.wrapping_add(sent_offset.wrapping_sub(batch.base_offset))
        }
        // Producers of legacy messages may send any offsets.
        _ => base_offset.saturating_add_unsigned(position),
    }
}

/// Says whether a member is the key or the value of a record. `None` for all other members.
#[inline]
pub fn part_of(member: Member<'_>) -> Option<RecordPart> {
    let field = member.field().filter(|field| field.is_record_part())?;
    Some(if field.key() == "key" { RecordPart::Key } else { RecordPart::Value })
}

/// Whether a key or value starts like a JSON object or array, so that paths can lead into it.
#[inline]
pub fn looks_like_json(bytes: &[u8]) -> bool {
    matches!(bytes.trim_ascii_start(), [b'{' | b'[', ..])
}

/// Splits a path that leads to the key or value of a record, or into it. Returns the names after `key` or `value`.
pub fn split_path(path: &JsonPath) -> Option<(RecordPart, &[Box<str>])> {
    let part =
        |key: &str| [RecordPart::Key, RecordPart::Value].into_iter().find(|part| key.eq_ignore_ascii_case(part.name()));
    if let [key, inner @ ..] = &*path.keys
        && !path.is_from_root
        && let Some(part) = part(key)
    {
        return Some((part, inner));
    }
    (1..path.keys.len()).find_map(|at| match path.keys.split_at(at) {
        ([.., records], [key, inner @ ..]) if records.eq_ignore_ascii_case("records") => Some((part(key)?, inner)),
        _ => None,
    })
}

//! The offsets and timestamps of records: their defaults, and how they relate to those of their batch.

use super::contradicts;
use crate::encode::batch::LOG_APPEND_TIME;
use crate::encode::error::invalid;
use crate::encode::json::members::{Converted, number, objects};
use crate::encode::value::{Json, Object};

/// What the deltas of a batch's records are added to.
#[derive(Clone, Copy)]
pub(super) struct Bases {
    offset: i64,
    timestamp: Option<i64>,
}

impl Bases {
    /// Reads them from a batch. One that doesn't say where it starts gets `default_offset`.
    pub(super) fn settle(batch: &mut Object, magic: u8, default_offset: i64) -> Converted<Self> {
        let timestamp = number(batch, "baseTimestamp")?;
        if let Some(offset) = number(batch, "baseOffset")? {
            return Ok(Self { offset, timestamp });
        }
        let mut offset = default_offset;
        if let Some(Json::Array(records)) = batch.get_mut("records")
            && let Some(Json::Object(first)) = records.first_mut()
        {
            offset = number(first, "offset").map_err(|error| error.at(0).inside("records"))?.unwrap_or(offset);
            // In the formats 0 and 1, `baseOffset` may also be the offset of the last record.
            if magic < 2 && !first.contains_key("offsetDelta") {
                first.insert("offset", Json::integer(offset));
            }
        }
        if magic >= 2 {
            batch.insert("baseOffset", Json::integer(offset));
        }
        Ok(Self { offset, timestamp })
    }

    /// Replaces the deltas that trees show by the keys of `export`.
    pub(super) fn resolve_deltas(self, record: &mut Object, attributes: i16) -> Converted<()> {
        if let Some(delta) = number::<i32>(record, "offsetDelta")? {
            replace(record, "offsetDelta", "offset", self.offset.wrapping_add(delta.into()))?;
        }
        let Some(delta) = number::<i64>(record, "timestampDelta")? else { return Ok(()) };
        match self.timestamp {
            _ if attributes & LOG_APPEND_TIME != 0 => replace(record, "timestampDelta", "_timestampDelta", delta),
            Some(base) => replace(record, "timestampDelta", "timestamp", base.wrapping_add(delta)),
            // A record without a timestamp gets that of the batch.
            None if delta == 0 && !record.contains_key("timestamp") => Ok(()),
            None => Err(invalid("needs a baseTimestamp in its batch").inside("timestampDelta")),
        }
    }

    /// The offset that follows a batch.
    pub(super) fn next_offset(self, batch: &Object) -> Converted<i64> {
        if let Some(delta) = number::<i32>(batch, "lastOffsetDelta")? {
            return Ok(self.offset.wrapping_add(i64::from(delta) + 1));
        }
        let mut last = None;
        objects(batch, "records", |record| {
            let default = last.map_or(self.offset, |last: i64| last.wrapping_add(1));
            last = Some(number(record, "offset")?.unwrap_or(default));
            Ok(())
        })?;
        // A batch without records still takes up one offset.
        Ok(last.unwrap_or(self.offset).wrapping_add(1))
    }
}

fn replace(record: &mut Object, delta_key: &str, key: &str, value: i64) -> Converted<()> {
    if number::<i64>(record, key)?.is_some_and(|stated| stated != value) {
        return Err(contradicts(key).inside(delta_key));
    }
    record.remove(delta_key);
    record.insert(key, Json::integer(value));
    Ok(())
}

/// After records were added or removed, deletes what followed from the old ones, so that it is computed again.
///
/// Other batches keep these fields, because they don't always follow from the records, as after compaction.
pub(super) fn forget_old_extent(batch: &mut Object, attributes: i16, is_produced: bool) {
    if is_produced && let Some(Json::Array(records)) = batch.get_mut("records") {
        // Brokers refuse a batch with gaps in its offsets.
        for record in records.iter_mut().filter_map(Json::as_object_mut) {
            record.remove("offset");
        }
    }
    batch.remove("lastOffsetDelta");
    if attributes & LOG_APPEND_TIME == 0 {
        batch.remove("maxTimestamp");
    }
}

/// What is wrong with the first offset that is out of order or outside of its batch.
pub(super) fn misplaced_offset(batch: &Object) -> Converted<Option<&'static str>> {
    let offsets = objects(batch, "records", |record| number::<i64>(record, "offset"))?;
    let base_offset = number(batch, "baseOffset")?.unwrap_or(0);
    let last_delta = number::<i32>(batch, "lastOffsetDelta")?;
    let mut next_delta = 0;
    for offset in offsets {
        let delta = offset.map_or(next_delta, |offset| offset.wrapping_sub(base_offset));
        let problem = match last_delta {
            _ if delta < 0 => Some("is before the baseOffset of its batch"),
            Some(last) if delta > last.into() => Some("is beyond lastOffsetDelta; delete that to have it computed"),
            None if delta < next_delta => Some("doesn't follow the previous one; delete it to have it computed"),
            _ => None,
        };
        if problem.is_some() {
            return Ok(problem);
        }
        next_delta = delta.saturating_add(1);
    }
    Ok(None)
}

//! Records fields from JSON, and their batches of format 2.

use super::legacy;
use super::members::{Converted, base64, bytes, content, number, objects, wrong};
use crate::dissect::CodecFraming;
use crate::encode::batch::LOG_APPEND_TIME;
use crate::encode::error::mismatch;
use crate::encode::value::{Json, Object};
use crate::encode::{Record, RecordBatch};

/// Encodes a records field: base64 of its bytes, or an array of batches.
pub(super) fn records(json: &Json) -> Converted<Vec<u8>> {
    let Json::Array(batches) = json else { return base64(json).or_else(|_| mismatch("record batches")) };
    let mut encoded = Vec::new();
    for (index, batch) in batches.iter().enumerate() {
        encoded.extend(any_batch(batch).map_err(|error| error.at(index))?);
    }
    Ok(encoded)
}

/// Encodes a batch of any format.
pub(crate) fn any_batch(json: &Json) -> Converted<Vec<u8>> {
    let Json::Object(object) = json else { return mismatch("a record batch") };
    if let Some(partial) = bytes(object, "_partial")? {
        return Ok(partial);
    }
    if object.keys().any(|key| key.starts_with("_undecoded")) {
        return mismatch("a record batch without undecoded bytes");
    }
    let attributes: i16 = number(object, "attributes")?.unwrap_or(0);
    match number(object, "magic")?.unwrap_or(2_u8) {
        magic @ (0 | 1) => legacy::messages(object, magic, attributes),
        2 => batch(object, attributes),
        _ => wrong("magic", "0, 1 or 2"),
    }
}

fn batch(object: &Object, attributes: i16) -> Converted<Vec<u8>> {
    let base_offset = number(object, "baseOffset")?.unwrap_or(0_i64);
    let timestamps = objects(object, "records", |record| number::<i64>(record, "timestamp"))?;
    let first_time = timestamps.first().copied().flatten().unwrap_or(-1);
    let base_timestamp = number(object, "baseTimestamp")?.unwrap_or(first_time);
    let latest_time = timestamps.iter().map(|time| time.unwrap_or(base_timestamp)).max();
    let mut batch = RecordBatch {
        base_offset,
        partition_leader_epoch: number(object, "partitionLeaderEpoch")?.unwrap_or(-1),
        attributes,
        base_timestamp,
        max_timestamp: number(object, "maxTimestamp")?.or(latest_time).unwrap_or(0),
        producer_id: number(object, "producerId")?.unwrap_or(-1),
        producer_epoch: number(object, "producerEpoch")?.unwrap_or(-1),
        base_sequence: number(object, "baseSequence")?.unwrap_or(-1),
        ..RecordBatch::default()
    };
    let mut last_delta = None;
    let mut records = Vec::new();
    objects(object, "records", |json| {
        let record = record(json, &batch, last_delta)?;
        last_delta = Some(record.offset_delta);
        record.encode(&mut records);
        Ok(())
    })?;
    batch.last_offset_delta = number(object, "lastOffsetDelta")?.or(last_delta).unwrap_or(0);
    batch.encode_around(timestamps.len(), records, framing(object)?)
}

pub(crate) fn framing(batch: &Object) -> Converted<Option<CodecFraming>> {
    let Some(stated) = batch.get("_framing") else { return Ok(None) };
    let mut all = [CodecFraming::RawSnappy, CodecFraming::StreamedZstd].into_iter();
    match all.find(|framing| stated.as_str() == Some(framing.name())) {
        None => wrong("_framing", "raw (for snappy) or streamed (for zstd)"),
        found => Ok(found),
    }
}

fn record(object: &Object, batch: &RecordBatch, previous_delta: Option<i32>) -> Converted<Record> {
    let offset_delta = match number::<i64>(object, "offset")? {
        Some(offset) => offset.wrapping_sub(batch.base_offset),
        None => previous_delta.map_or(0, |delta| i64::from(delta) + 1),
    };
    let Ok(offset_delta) = i32::try_from(offset_delta) else {
        return mismatch("an offset near the batch's baseOffset");
    };
    let timestamp_delta = if batch.attributes & LOG_APPEND_TIME == 0 {
        number(object, "timestamp")?.unwrap_or(batch.base_timestamp).wrapping_sub(batch.base_timestamp)
    } else {
        // The timestamp is the broker's, but the producer's delta stays in the record.
        number(object, "_timestampDelta")?.unwrap_or(0)
    };
    let headers = objects(object, "headers", |header| {
        Ok((content(header, "key")?.unwrap_or_default(), content(header, "value")?))
    })?;
    Ok(Record {
        timestamp_delta,
        offset_delta,
        key: content(object, "key")?,
        value: content(object, "value")?,
        headers,
    })
}

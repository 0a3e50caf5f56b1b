//! The record batches and message sets that guides show. Their offsets, ids and times are made up.

use kafkascope_protocol::encode::{LegacyMessage, Record, RecordBatch};
use serde_json::json;

use super::examples::payload;

/// 2026-01-01T00:00:00Z, in milliseconds.
const TIME: i64 = 1_767_225_600_000;

/// The milliseconds between two records.
const TIME_STEP: i64 = 250;
/// The offset of the first record. `message_set.md` mentions it.
const OFFSET: i64 = 1042;
const PRODUCER_ID: i64 = 4000;

/// The bytes of the example that a placeholder names.
pub(super) fn encode(name: &str) -> Option<Vec<u8>> {
    match name {
        "header and tombstone" => Some(header_and_tombstone()),
        "gzip batch" => Some(gzip_batch()),
        "commit marker" => commit_marker(),
        "format 0" => Some(legacy_order(OFFSET, None).encode()),
        "format 1" => Some(legacy_order(OFFSET, Some(TIME)).encode()),
        "gzip wrapper" => Some(gzip_wrapper()),
        _ => None,
    }
}

fn header_and_tombstone() -> Vec<u8> {
    let with_header = Record { headers: vec![("source".into(), Some("web".into()))], ..order("order-1", Some("paid")) };
    let tombstone = Record { timestamp_delta: TIME_STEP, ..order("order-2", None) };
    let batch = RecordBatch::new(OFFSET, TIME, vec![with_header, tombstone]);
    RecordBatch { producer_id: PRODUCER_ID, producer_epoch: 0, base_sequence: 17, ..batch }.encode()
}

fn gzip_batch() -> Vec<u8> {
    let compressible = "paid ".repeat(10);
    RecordBatch::new(OFFSET, TIME, vec![order("order-1", Some(&compressible))]).encode_gzip()
}

/// A marker at the offset after the two records of [`header_and_tombstone`].
fn commit_marker() -> Option<Vec<u8>> {
    const TRANSACTIONAL_CONTROL: i16 = 0x30;
    const COMMIT: i16 = 1;
    let version = 0;
    let marker = Record {
        key: Some(payload("ControlRecordTypeSchema", version, &json!({ "type": COMMIT }))?),
        value: Some(payload("EndTxnMarker", version, &json!({ "coordinatorEpoch": 5 }))?),
        ..Record::default()
    };
    let batch = RecordBatch::new(OFFSET + 2, TIME, vec![marker]);
    let batch = RecordBatch { attributes: TRANSACTIONAL_CONTROL, producer_id: PRODUCER_ID, producer_epoch: 0, ..batch };
    Some(batch.encode())
}

/// In format 1, inner messages count from 0, and the wrapper has the offset of the last one in the log.
fn gzip_wrapper() -> Vec<u8> {
    let inner = [legacy_order(0, Some(TIME)), legacy_order(1, Some(TIME + TIME_STEP))];
    LegacyMessage::gzip(OFFSET + 1, &inner).encode()
}

fn order(key: &str, value: Option<&str>) -> Record {
    Record { key: Some(key.into()), value: value.map(Into::into), ..Record::default() }
}

/// A message has format 1 if it has a timestamp, and else format 0.
fn legacy_order(offset: i64, timestamp: Option<i64>) -> LegacyMessage {
    LegacyMessage { offset, attributes: 0, timestamp, key: Some("order-1".into()), value: Some("paid".into()) }
}

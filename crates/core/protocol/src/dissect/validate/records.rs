//! The rules for the records in a batch of format 2. Sources: `DefaultRecordBatch`, `DefaultRecord`,
//! `ControlRecordType` and `EndTransactionMarker`.

use std::ops::Range;

use super::Gravity::{Corrupt, Harmless, Invalid};
use super::dialects::{self, STANDARD, Stop};
use super::header::{MAX_TIMESTAMP, RECORDS_COUNT};
use super::{Check, Gravity, ReadRecord, attributes};
use crate::dissect::container::Compression;
use crate::dissect::records::compressed::return_buffer;
use crate::dissect::{BatchInfo, Codec};
use crate::wire::Bytes;
use crate::wire::batch::{self, BatchHeader, RECORD_BATCH_OVERHEAD, Record};

/// The records of a batch.
struct Contents<'a> {
    info: BatchInfo,
    header: &'a BatchHeader,
    /// As in the batch.
    data: &'a [u8],
    /// After decompression.
    records: &'a [u8],
}

/// The largest TimestampDelta of a batch.
#[derive(Clone, Copy)]
struct Latest {
    delta: i64,
    record: i32,
}

impl Check<'_> {
    pub(super) fn contents(&mut self, info: BatchInfo, header: &BatchHeader, data: &[u8]) {
        let count = header.records_count;
        // The cleaner keeps the header of an empty batch, without compressed data.
        if count == 0 && data.is_empty() {
            return;
        }
        if info.codec() == Codec::NONE {
            return self.records(&Contents { info, header, data, records: data });
        }
        let compression = Compression { records: Some(count), ..info.compression() };
        let fits = |records: &[u8]| dialects::fit(records, STANDARD, count);
        if let Some(records) = self.decompress(compression, (data, RECORD_BATCH_OVERHEAD), &fits) {
            self.records(&Contents { info, header, data, records: &records });
            return_buffer(records);
        }
    }

    fn records(&mut self, contents: &Contents<'_>) {
        let earlier_flaws = self.found.flaws.len();
        if self.read_records(contents).is_none() {
            // What was read of them may be anything.
            self.found.flaws.truncate(earlier_flaws);
            self.explain_unreadable(contents);
        }
    }

    /// Checks the records in one pass. Returns `None` unless the batch has exactly as many valid ones as it states.
    fn read_records(&mut self, contents: &Contents<'_>) -> Option<()> {
        let Contents { info, header, .. } = *contents;
        let mut rest = Bytes::new(contents.records);
        let mut next_delta = 0;
        let mut latest: Option<Latest> = None;
        let mut has_max_timestamp = false;
        for index in 0..header.records_count {
            let (after, bytes) = batch::record_bytes(rest).ok()?;
            let (_, record) = batch::record(bytes).ok()?;
            rest = after;

            let delta = i64::from(record.offset_delta);
            if delta != next_delta || delta > header.last_offset_delta.into() {
                self.offset_delta(contents, index, delta, next_delta);
            }
            next_delta = delta + 1;

            let timestamp = info.base_timestamp.wrapping_add(record.timestamp_delta);
            has_max_timestamp |= timestamp == info.max_timestamp;
            if latest.is_none_or(|known| known.delta < record.timestamp_delta) {
                latest = Some(Latest { delta: record.timestamp_delta, record: index });
            }

            if info.is_control() {
                self.marker(contents, index, &record);
                continue;
            }
            (self.visit)(&ReadRecord {
                batch: self.index,
                index: index.cast_unsigned(),
                offset: info.base_offset.saturating_add(delta),
                timestamp: (!info.is_log_append_time()).then_some(timestamp),
                size: bytes.len() as u32,
                key: record.key,
                value: record.value,
                headers: record.headers,
            });
        }
        if !rest.is_empty() || header.records_count < 0 {
            return None;
        }
        if !info.is_log_append_time()
            && let Some(latest) = latest
        {
            self.timestamps(contents, latest, has_max_timestamp);
        }
        Some(())
    }

    #[cold]
    fn explain_unreadable(&mut self, contents: &Contents<'_>) {
        // Only the first corrupt batch is described.
        if self.found.corrupt > 0 {
            self.found.corrupt += 1;
            return;
        }
        let Contents { info, header, data, records } = *contents;
        let (codec, count) = (info.codec(), header.records_count);
        let fits = |records: &[u8]| dialects::fit(records, STANDARD, count);
        match dialects::walk(records, STANDARD, &mut |_| {}) {
            Ok(found) => {
                let text = format_args!("RecordsCount is {count}, but the batch has {found}");
                self.add(Corrupt, "count", RECORDS_COUNT, text);
            }
            Err(_) if codec == Codec::NONE && self.other_codec((codec, 2), (data, contents.all()), &fits) => {}
            Err(stop) => {
                let Stop { rule, record, field, bytes, text } = dialects::explain(records, count).unwrap_or(stop);
                self.add_at(contents, (Corrupt, rule), (record, field, bytes), &text);
            }
        }
    }

    /// Checks an offset delta that may be wrong. `next` is the one after that of the record before.
    fn offset_delta(&mut self, contents: &Contents<'_>, index: i32, delta: i64, next: i64) {
        // Compaction leaves gaps. A LastOffsetDelta that is too low for the count has its own rule.
        let highest = if self.is_produced() { next } else { contents.header.last_offset_delta.max(index).into() };
        if (next..=highest).contains(&delta) || self.has_broken("offset-delta") {
            return;
        }
        let right = if highest > next { format!("{next} to {highest}") } else { next.to_string() };
        let text = format!("OffsetDelta of record {index} is {delta}, but must be {right}");
        self.add_in(contents, "offset-delta", (index, dialects::OFFSET), &text);
    }

    /// Compares MaxTimestamp with the latest record. Either can be the wrong one.
    fn timestamps(&mut self, contents: &Contents<'_>, Latest { delta, record }: Latest, has_max_timestamp: bool) {
        let (base, stated) = (contents.info.base_timestamp, contents.info.max_timestamp);
        let latest = base.wrapping_add(delta);
        // Producers may leave it to the broker. Compaction may remove the latest record.
        let is_wrong = if self.is_produced() { stated != latest && stated != -1 } else { stated < latest };
        if !is_wrong {
            return;
        }
        let span = stated.saturating_sub(base);
        // A broker only passes the deltas on. If another record has MaxTimestamp, the producer just took the wrong one.
        if self.is_produced()
            && !has_max_timestamp
            && let Some(meaning) = meaning_of_delta(delta, span, stated)
        {
            let text = format!(
                "TimestampDelta of record {record} is {delta}, but MaxTimestamp is only {span} ms after BaseTimestamp; \
                 the delta fits as {meaning}, and consumers add it as milliseconds"
            );
            return self.add_in(contents, "timestamp-delta", (record, dialects::TIMESTAMP), &text);
        }
        let text = format_args!("MaxTimestamp is {stated}, but the latest timestamp of its records is {latest}");
        self.add(Harmless, "max-timestamp", MAX_TIMESTAMP, text);
    }

    fn marker(&mut self, contents: &Contents<'_>, index: i32, record: &Record<'_>) {
        let mut wrong = |field: usize, part: &str, bytes: Option<&[u8]>, needs: &str| {
            let found = match bytes {
                None => "is null".to_owned(),
                Some([0x80..=0xff, _, ..]) => "has a negative version".to_owned(),
                Some(bytes) => format!("has {} B", bytes.len()),
            };
            self.add_in(contents, "marker", (index, field), &format!("the {part} {found}, but {needs}"));
        };
        match (record.key, record.value) {
            // Other types are those of KRaft, or unknown ones, which readers ignore.
            (Some([..0x80, _, 0, 0 | 1, ..]), Some([..0x80, _, _, _, _, _, ..])) => {
                if !contents.info.is_transactional() {
                    let text =
                        format_args!("Attributes don't mark it as transactional, but it has a transaction marker");
                    self.add(Invalid, "marker", attributes(2), text);
                }
            }
            (Some([..0x80, _, 0, 0 | 1, ..]), value) => {
                let needs = "needs 6 B with a version and the coordinator's epoch";
                wrong(dialects::VALUE, "value of its transaction marker", value, needs);
            }
            (Some([..0x80, _, _, _, ..]), _) => {}
            (key, _) => wrong(dialects::KEY, "key of its control record", key, "needs 4 B with a version and a type"),
        }
    }

    /// Adds a flaw in a field of a record that can be read, given the numbers of both.
    #[cold]
    fn add_in(&mut self, contents: &Contents<'_>, rule: &'static str, (record, field): (i32, usize), text: &str) {
        // Finding the field takes a pass over the batch, which mustn't happen for each record.
        if !self.has_broken(rule) {
            self.add_at(contents, (Invalid, rule), dialects::place(contents.records, record, field), text);
        }
    }

    /// Adds a flaw in a field of a record, given its position among the uncompressed records.
    #[cold]
    fn add_at(
        &mut self,
        contents: &Contents<'_>,
        (gravity, rule): (Gravity, &'static str),
        (record, field, bytes): (i32, &str, Range<usize>),
        text: &str,
    ) {
        let path = format!("records[{record}].{field}");
        let own = (&*path, RECORD_BATCH_OVERHEAD + bytes.start..RECORD_BATCH_OVERHEAD + bytes.end);
        let place = if contents.info.codec() == Codec::NONE { own } else { contents.all() };
        self.add(gravity, rule, place, format_args!("{text}"));
    }
}

/// How the largest delta of a batch agrees with its MaxTimestamp, which is `span` milliseconds after its BaseTimestamp.
fn meaning_of_delta(delta: i64, span: i64, max_timestamp: i64) -> Option<&'static str> {
    if delta == max_timestamp && delta > 0 && span >= 0 {
        return Some("a whole timestamp");
    }
    // MaxTimestamp may simply be a copy of BaseTimestamp, and nearly any delta fits a span of 1 or 2 ms.
    if span < 3 {
        return None;
    }
    // Both timestamps were rounded to milliseconds.
    let fits =
        |per_millisecond: i64| delta.abs_diff(span.saturating_mul(per_millisecond)) < per_millisecond.unsigned_abs();
    let units = [(1_000, "microseconds"), (1_000_000, "nanoseconds")];
    units.into_iter().find(|(per_millisecond, _)| fits(*per_millisecond)).map(|(_, name)| name)
}

impl Contents<'_> {
    fn all(&self) -> (&'static str, Range<usize>) {
        ("records", RECORD_BATCH_OVERHEAD..RECORD_BATCH_OVERHEAD + self.data.len())
    }
}

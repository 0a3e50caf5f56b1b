//! The rules for the records in a batch of format 2. Sources: `DefaultRecordBatch`, `DefaultRecord`,
//! `ControlRecordType` and `EndTransactionMarker`.

use std::hash::BuildHasher;
use std::ops::Range;

use foldhash::quality::FixedState;

use super::Gravity::{Corrupt, Harmless, Invalid};
use super::dialects::{self, Record, STANDARD, Stop};
use super::header::{MAX_TIMESTAMP, RECORDS_COUNT};
use super::{Check, Gravity, RecordDigest, attributes};
use crate::dissect::container::Compression;
use crate::dissect::{BatchInfo, Codec};
use crate::wire::batch::{BatchHeader, RECORD_BATCH_OVERHEAD};

/// For one records field.
const MAX_DIGESTS: usize = 64;

/// The records of a batch.
struct Contents<'a> {
    info: BatchInfo,
    header: &'a BatchHeader,
    /// As in the batch.
    data: &'a [u8],
}

/// The largest TimestampDelta of a batch.
struct Latest {
    delta: i64,
    place: (i32, &'static str, Range<usize>),
}

impl Check {
    #[inline(never)]
    pub(super) fn contents(&mut self, info: BatchInfo, header: &BatchHeader, data: &[u8]) {
        let (codec, count, contents) = (info.codec(), header.records_count, Contents { info, header, data });
        // The cleaner keeps the header of an empty batch, without compressed data.
        if count == 0 && data.is_empty() {
            return;
        }
        let fits = |records: &[u8]| dialects::fit(records, STANDARD, count);
        let inflated;
        let records = if codec == Codec::NONE {
            data
        } else {
            let compression = Compression { records: Some(count), ..info.compression() };
            let Some(records) = self.decompress(compression, (data, RECORD_BATCH_OVERHEAD), &fits) else { return };
            inflated = records;
            &inflated
        };
        match dialects::walk(records, STANDARD, &mut |_| {}) {
            Ok(found) if found == count => self.records(&contents, records),
            Ok(found) => {
                let text = format_args!("RecordsCount is {count}, but the batch has {found}");
                self.add(Corrupt, "count", RECORDS_COUNT, text);
            }
            Err(_) if codec == Codec::NONE && self.other_codec((codec, 2), (data, contents.all()), &fits) => {}
            Err(stop) => {
                let Stop { rule, record, field, bytes, text } = dialects::explain(records, count).unwrap_or(stop);
                self.add_in(&contents, (Corrupt, rule), (record, field, bytes), &text);
            }
        }
    }

    /// Checks records that can be read.
    fn records(&mut self, contents: &Contents<'_>, records: &[u8]) {
        let (info, last) = (contents.info, i64::from(contents.header.last_offset_delta));
        let (mut next, mut is_in_order) = (0, true);
        let mut latest: Option<Latest> = None;
        let mut has_max_timestamp = false;
        let walked = dialects::walk(records, STANDARD, &mut |record| {
            let (index, delta) = (record.index, record.offset_delta);
            // Compaction leaves gaps. A LastOffsetDelta that is too low for the count has its own rule.
            let highest = if self.is_produced() { next } else { last.max(index.into()) };
            if is_in_order && !(next..=highest).contains(&delta) {
                is_in_order = false;
                let right = if highest > next { format!("{next} to {highest}") } else { next.to_string() };
                let text = format!("OffsetDelta of record {index} is {delta}, but must be {right}");
                self.add_in(contents, (Invalid, "offset-delta"), record.place(dialects::OFFSET), &text);
            }
            next = delta.saturating_add(1);
            let timestamp = info.base_timestamp.wrapping_add(record.timestamp_delta);
            has_max_timestamp |= timestamp == info.max_timestamp;
            if latest.as_ref().is_none_or(|known| known.delta < record.timestamp_delta) {
                latest = Some(Latest { delta: record.timestamp_delta, place: record.place(dialects::TIMESTAMP) });
            }
            if info.is_control() {
                return self.marker(contents, record);
            }
            self.found.has_null_key |= record.key.is_none();
            if self.found.records.len() < MAX_DIGESTS {
                self.found.records.push(RecordDigest {
                    offset: info.base_offset.saturating_add(delta),
                    timestamp: if info.is_log_append_time() { None } else { Some(timestamp) },
                    parts: [record.key, record.value, Some(record.headers)]
                        .map(|it| FixedState::default().hash_one(it)),
                });
            }
        });
        if let Some(latest) = latest
            && walked.is_ok()
            && !info.is_log_append_time()
        {
            self.timestamps(contents, latest, has_max_timestamp);
        }
    }

    /// Compares MaxTimestamp with the latest record. Either can be the wrong one.
    fn timestamps(&mut self, contents: &Contents<'_>, Latest { delta, place }: Latest, has_max_timestamp: bool) {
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
            let (record, ..) = place;
            let text = format!(
                "TimestampDelta of record {record} is {delta}, but MaxTimestamp is only {span} ms after BaseTimestamp; \
                 the delta fits as {meaning}, and consumers add it as milliseconds"
            );
            return self.add_in(contents, (Invalid, "timestamp-delta"), place, &text);
        }
        let text = format_args!("MaxTimestamp is {stated}, but the latest timestamp of its records is {latest}");
        self.add(Harmless, "max-timestamp", MAX_TIMESTAMP, text);
    }

    fn marker(&mut self, contents: &Contents<'_>, record: &Record<'_>) {
        let mut wrong = |field: usize, part: &str, bytes: Option<&[u8]>, needs: &str| {
            let found = match bytes {
                None => "is null".to_owned(),
                Some([0x80..=0xff, _, ..]) => "has a negative version".to_owned(),
                Some(bytes) => format!("has {} B", bytes.len()),
            };
            self.add_in(
                contents,
                (Invalid, "marker"),
                record.place(field),
                &format!("the {part} {found}, but {needs}"),
            );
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

    /// Adds a flaw in a field of a record, given its position among the uncompressed records.
    #[cold]
    fn add_in(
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

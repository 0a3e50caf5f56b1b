//! Whether a consumer gets the records that it asks for: from its offset, within its limits, and below the watermark.

use std::net::SocketAddr;

use arrayvec::ArrayVec;
use kafkascope_base::bounded::Table;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

use super::fetched::Fetched;
use super::figures::invalid_response_value::{NullRecords, Redirected};
use super::figures::oversized_fetch::{OversizedPartition, OversizedResponse};
use super::figures::wrong_fetch_result::{Cut, Deleted, Early, LowWatermark, OtherStart, Withheld};
use super::isolation::{Aborted, Isolation};
use super::{Harm, Rule, Violations};
use crate::model::partitions::is_read_committed;
use crate::model::{Citation, Moment, Offset, Partitions};
use crate::observation::{Batch, Field, Observation, Place, Row};

const OVERSIZED: Rule = Rule { finding: "oversized-fetch", variant: "", harm: Harm::Known };
const OVERSIZED_PARTITION: Rule = Rule { variant: "partition", harm: Harm::None, ..OVERSIZED };
const SKIPPED: Rule = Rule { finding: "wrong-fetch-result", variant: "", harm: Harm::Known };
/// Compaction can do the same, though hardly ever so soon.
const SKIPPED_KEYS: Rule = Rule { variant: "keyed", harm: Harm::Unproven, ..SKIPPED };
const WITHHELD: Rule = Rule { variant: "withheld", ..SKIPPED };
const EARLY: Rule = Rule { variant: "early", harm: Harm::None, ..SKIPPED };
const STALE: Rule = Rule { variant: "stale", ..SKIPPED };
const CUT: Rule = Rule { variant: "cut", ..SKIPPED };
const DELETED: Rule = Rule { variant: "deleted", ..SKIPPED };
const WATERMARK: Rule = Rule { variant: "watermark", ..SKIPPED };
const NULL_RECORDS: Rule = Rule { finding: "invalid-response-value", variant: "null-records", harm: Harm::Known };
const REDIRECTED: Rule = Rule { variant: "redirected", ..NULL_RECORDS };

/// For older versions, brokers before Kafka 4.0 convert records, which changes their sizes and drops markers.
const FIRST_UNCONVERTED: i16 = 4;
/// A margin, not a guarantee: the cleaner only works on closed segments, and by default sleeps for 15 s when idle.
const TOO_SOON_FOR_COMPACTION: Duration = Duration::from_seconds(10);
/// Older records may be in tiered storage, from which a fetch can return nothing, and their topic may be compacted by now.
const RECENTLY: Duration = Duration::from_seconds(60);
/// Kafka may return nothing for a moment while it looks up the watermark's position.
const MIN_EMPTY_RESPONSES: u64 = 3;
const MIN_EMPTY_TIME: Duration = Duration::SECOND;
/// The magic byte of record batches, as opposed to the older message sets.
const RECORD_BATCH: u8 = 2;
/// What Kafka sends for an offset that it doesn't have.
const NO_OFFSET: i64 = -1;
/// The epochs of a fetch without a session, and of the first one after the full fetch that opens a session (KIP-227).
const SESSIONLESS_EPOCH: i64 = -1;
const FIRST_INCREMENTAL_EPOCH: i64 = 1;
const MAX_READERS: usize = 1 << 17;
const MAX_RECENT_BATCHES: usize = 16;

#[derive(Debug, Default)]
pub(super) struct Fetches {
    /// The fetch session of each connection.
    sessions: Table<u64, Session>,
    readers: Table<(u64, Place), Reader, MAX_READERS>,
    written: Table<Place, Written>,
    aborted: Aborted,
}

#[derive(Debug, Default)]
struct Session {
    /// Id and epoch of the next incremental request.
    next_id: Option<i64>,
    next_epoch: i64,
    /// The request from which on all were captured.
    start: u64,
}

/// A partition on a connection.
#[derive(Debug, Default)]
struct Reader {
    asked: Option<Asked>,
    /// The previous response.
    previous: Option<Moment>,
    ahead: Option<Ahead>,
    empty: Option<EmptyResponses>,
    isolation: Isolation,
}

/// The last request that named a partition.
#[derive(Debug, Clone, Copy)]
struct Asked {
    request: Moment,
    offset: i64,
    /// Its `PartitionMaxBytes`.
    limit: i64,
}

/// An offset that lay beyond the high watermark of its response.
#[derive(Debug, Clone, Copy)]
struct Ahead {
    /// The field that had it, or `None` for the end of the records.
    field: Option<&'static str>,
    offset: i64,
}

/// Responses in a row that have withheld the records at one offset.
#[derive(Debug)]
struct EmptyResponses {
    offset: i64,
    count: u64,
    since: Time,
}

/// What one broker has lately acknowledged for a partition.
#[derive(Debug, Default)]
struct Written {
    broker: Option<SocketAddr>,
    batches: ArrayVec<WrittenBatch, MAX_RECENT_BATCHES>,
    /// When it last accepted a record without a key, so that the topic wasn't compacted.
    keyless: Option<Time>,
}

#[derive(Debug, Clone, Copy)]
struct WrittenBatch {
    base_offset: i64,
    time: Time,
}

impl Fetches {
    pub(super) fn has_overflowed(&self) -> bool {
        self.sessions.has_overflowed() || self.readers.has_overflowed() || self.written.has_overflowed()
    }

    pub(super) fn produce(&mut self, request: &Observation<'_>, response: &Observation<'_>) {
        // A broker that leaves out aborted records does no harm.
        if request.has(Field::Transaction) {
            return;
        }
        let is_keyless = starts_without_key(request);
        for (place, offset) in Partitions::assigned_offsets(response) {
            let Some(written) = self.written.entry(place) else { continue };
            if written.broker != Some(response.broker) {
                *written = Written { broker: Some(response.broker), ..Written::default() };
            }
            if written.batches.is_full() {
                written.batches.remove(0);
            }
            written.batches.push(WrittenBatch { base_offset: offset.get(), time: response.time });
            if is_keyless {
                written.keyless = written.keyless.max(Some(response.time));
            }
        }
    }

    pub(super) fn exchange(
        &mut self,
        request: &Observation<'_>,
        response: &Observation<'_>,
        partitions: &Partitions,
        violations: &mut Violations,
    ) {
        let Some(session_start) = self.ask(request) else { return };
        let is_unconverted = request.version >= FIRST_UNCONVERTED;
        let is_read_committed = is_read_committed(request);
        let max_bytes = request.top().int(Field::MaxBytes).unwrap_or(i64::MAX);
        // A throttled response may be empty for that reason.
        let is_empty = !response.has_records() && !response.has(Field::Throttle);
        if is_unconverted && !is_empty {
            check_total_size(request, response, max_bytes, violations);
        }
        self.aborted.read(response);
        for (row, place) in response.partitions() {
            let Some(reader) = self.readers.entry((response.connection, place)) else { continue };
            let fetched = read_partition(response, row, place);
            let status = Status::of(row);
            status.check_records(fetched, violations);
            if !status.is_served(fetched) {
                *reader = Reader { asked: reader.asked, ..Reader::default() };
                continue;
            }

            // These checks compare the response with the previous one.
            let fetched = fetched.against(reader.previous.replace(Moment::of(response)));
            reader.check_watermark(fetched, violations);
            if is_read_committed && fetched.stable >= 0 {
                reader.isolation.check(fetched, &mut self.aborted, violations);
            } else {
                reader.isolation = Isolation::default();
            }

            // The other checks compare it with the request that last named the partition.
            let Some(asked) = reader.asked else { continue };
            if asked.request.message < session_start || !is_unconverted {
                continue;
            }
            let fetched = fetched.against(asked.request);
            check_partition_size(fetched, asked.limit, max_bytes, violations);
            check_start(fetched, asked.offset, &self.written, partitions, violations);
            let end = if is_read_committed { fetched.stable } else { fetched.watermark };
            let is_withheld = is_empty
                && asked.offset < end
                && self.written.get(&place).is_some_and(|written| written.is_recent(asked.offset, response.time))
                && is_acknowledged(partitions, place, asked.offset);
            if is_withheld {
                reader.withhold(fetched, asked.offset, end, violations);
            } else {
                reader.empty = None;
            }
        }
    }

    /// Notes what a request asks for. Returns the number of the first request whose offsets still apply.
    fn ask(&mut self, request: &Observation<'_>) -> Option<u64> {
        let session = self.sessions.entry(request.connection)?;
        let id = request.top().int(Field::SessionId);
        let epoch = request.top().int(Field::SessionEpoch).unwrap_or(SESSIONLESS_EPOCH);
        if !session.is_continued_by(id, epoch) {
            session.start = request.index;
        }
        session.next_id = id;
        session.next_epoch = epoch + 1;
        for (row, offset) in request.rows_with(Field::FetchOffset) {
            let reader = row.place().and_then(|place| self.readers.entry((request.connection, place)));
            if let Some((reader, limit)) = reader.zip(row.int(Field::PartitionMaxBytes)) {
                // Brokers serve one of the two if a request has a partition twice.
                let is_first = reader.asked.is_none_or(|asked| asked.request.message != request.index);
                reader.asked = is_first.then_some(Asked { request: Moment::of(request), offset: offset.int(), limit });
            }
        }
        Some(session.start)
    }
}

impl Session {
    fn is_continued_by(&self, id: Option<i64>, epoch: i64) -> bool {
        // The first incremental request has the id that the response gave.
        let has_same_id = epoch == FIRST_INCREMENTAL_EPOCH || id == self.next_id;
        epoch >= FIRST_INCREMENTAL_EPOCH && epoch == self.next_epoch && has_same_id
    }
}

/// The two ways in which a broker can decline to return the records of a partition.
#[derive(Clone, Copy)]
struct Status {
    has_error: bool,
    preferred_replica: Option<i64>,
}

impl Status {
    fn of(row: Row<'_, '_>) -> Self {
        Self {
            has_error: row.get(Field::Error).is_some(),
            preferred_replica: row.int(Field::PreferredReplica).filter(|replica| *replica >= 0),
        }
    }

    /// Records may only be null with an error, and a redirection to another replica has none.
    fn check_records(self, fetched: Fetched<'_, '_>, violations: &mut Violations) {
        let place = fetched.place;
        if !self.has_error && fetched.row.get(Field::NullRecords).is_some() {
            fetched.violates(NULL_RECORDS, Field::NullRecords, violations).describe(NullRecords { place });
        }
        if let Some(value) = self.preferred_replica
            && !fetched.batches.is_empty()
        {
            fetched.violates(REDIRECTED, Field::PreferredReplica, violations).describe(Redirected { place, value });
        }
    }

    fn is_served(self, fetched: Fetched<'_, '_>) -> bool {
        let is_redirected = self.preferred_replica.is_some() && fetched.batches.is_empty();
        !self.has_error && !is_redirected && fetched.watermark >= 0
    }
}

impl Reader {
    /// Kafka notes the watermark before it reads the rest, so only the next response shows that it was too low.
    fn check_watermark(&mut self, fetched: Fetched<'_, '_>, violations: &mut Violations) {
        let watermark = fetched.watermark;
        let end = fetched.batches.last().map_or(NO_OFFSET, Batch::end);
        let offsets = [
            Ahead { field: None, offset: end },
            Ahead { field: Some("LastStableOffset"), offset: fetched.stable },
            Ahead { field: Some("LogStartOffset"), offset: fetched.log_start },
        ];
        if let Some(Ahead { field, offset }) = self.ahead
            && offset > watermark
        {
            let offset = Offset::new(offset);
            let violation = fetched.violates(WATERMARK, Field::HighWatermark, violations);
            violation.describe(LowWatermark {
                place: fetched.place,
                watermark: Offset::new(watermark),
                field,
                offset,
                last: offset - 1,
            });
        }
        self.ahead = offsets.into_iter().find(|ahead| ahead.offset > watermark);
    }

    /// Counts an empty response to a fetch from `offset`, although there are records up to `end`.
    fn withhold(&mut self, fetched: Fetched<'_, '_>, offset: i64, end: i64, violations: &mut Violations) {
        let now = fetched.response.time;
        self.empty.take_if(|empty| empty.offset != offset);
        let empty = self.empty.get_or_insert(EmptyResponses { offset, count: 0, since: now });
        empty.count += 1;
        if empty.count >= MIN_EMPTY_RESPONSES && now - empty.since >= MIN_EMPTY_TIME {
            let violation = fetched.violates(WITHHELD, Field::Records, violations);
            violation.describe(Withheld {
                place: fetched.place,
                offset: Offset::new(offset),
                end: Offset::new(end),
                is_stable: end != fetched.watermark,
            });
        }
    }
}

impl Written {
    /// Whether an offset is in or after a batch that was acknowledged recently.
    fn is_recent(&self, offset: i64, now: Time) -> bool {
        self.batches.iter().any(|batch| batch.base_offset <= offset && now - batch.time <= RECENTLY)
    }

    /// The batches begin after an acknowledged offset. That is right if compaction has removed it.
    #[cold]
    fn check_skip(&self, fetched: Fetched<'_, '_>, first: &Batch, offset: i64, violations: &mut Violations) {
        if self.broker != Some(fetched.response.broker) {
            return;
        }
        let now = fetched.response.time;
        let is_uncompacted = self.keyless.is_some_and(|time| now - time <= RECENTLY);
        let mut neighbors = self.batches.iter().zip(self.batches.iter().skip(1));
        let skips_rest_of_new_batch = neighbors.any(|(batch, next)| {
            batch.base_offset < offset && next.base_offset == first.offset && now - batch.time < TOO_SOON_FOR_COMPACTION
        });
        if !is_uncompacted && !skips_rest_of_new_batch {
            return;
        }
        let rule = if is_uncompacted { SKIPPED } else { SKIPPED_KEYS };
        fetched.violates_at(rule, first, violations).describe(OtherStart {
            place: fetched.place,
            offset: Offset::new(offset),
            first: Offset::new(first.offset),
        });
    }
}

/// Whether a Produce request is for one partition, and the record of it that was read has no key.
fn starts_without_key(request: &Observation<'_>) -> bool {
    request.has(Field::Text)
        && !request.has(Field::Key)
        && request.carried.len() == 1
        && request.batches.first().is_some_and(|batch| batch.magic == RECORD_BATCH && batch.records > 0)
}

fn read_partition<'o, 'p>(response: &'o Observation<'p>, row: Row<'o, 'p>, place: Place) -> Fetched<'o, 'p> {
    Fetched {
        response,
        row,
        place,
        batches: row.batches(),
        watermark: row.int(Field::HighWatermark).unwrap_or(NO_OFFSET),
        stable: row.int(Field::LastStableOffset).unwrap_or(NO_OFFSET),
        log_start: row.int(Field::LogStartOffset).unwrap_or(NO_OFFSET),
        counterpart: None,
    }
}

/// Only an acknowledgment proves that an offset has a record: Redpanda also uses offsets for batches that it hides.
fn is_acknowledged(partitions: &Partitions, place: Place, offset: i64) -> bool {
    let Some(log) = partitions.writes.logs.get(&place) else { return false };
    let offset = Offset::new(offset);
    log.truncation.is_none() && !log.acknowledged.is_approximate() && log.acknowledged.count(offset..offset + 1) > 0
}

/// The fetch offset must be in the log, and the batches must begin neither after it nor before it.
fn check_start(
    fetched: Fetched<'_, '_>,
    offset: i64,
    written: &Table<Place, Written>,
    partitions: &Partitions,
    violations: &mut Violations,
) {
    let place = fetched.place;
    if (0..fetched.log_start).contains(&offset) {
        let figures = Deleted { place, offset: Offset::new(offset), start: Offset::new(fetched.log_start) };
        fetched.violates(DELETED, Field::LogStartOffset, violations).describe(figures);
        return;
    }
    let Some(first) = fetched.batches.first() else { return };
    if first.offset > offset
        && is_acknowledged(partitions, place, offset)
        && let Some(written) = written.get(&place)
    {
        written.check_skip(fetched, first, offset, violations);
    }
    check_early_batches(fetched, offset, violations);
}

/// Kafka begins with the batch that has the offset. Consumers drop earlier ones, but get stuck if there are no others.
fn check_early_batches(fetched: Fetched<'_, '_>, offset: i64, violations: &mut Violations) {
    let is_before = |batch: &Batch| batch.magic == RECORD_BATCH && batch.end() <= offset;
    let Some(batch) = fetched.batches.first().filter(|first| is_before(first)) else { return };
    let place = fetched.place;
    let offset = Offset::new(offset);
    let first = Offset::new(batch.offset);
    if fetched.batches.iter().all(is_before) {
        fetched.violates_at(STALE, batch, violations).describe(OtherStart { place, offset, first });
    } else {
        let last = Offset::new(batch.end()) - 1;
        fetched.violates_at(EARLY, batch, violations).describe(Early { place, offset, first, last });
    }
}

/// Tiered storage adds one partition to what the others have left, so the largest one doesn't count.
fn check_total_size(
    request: &Observation<'_>,
    response: &Observation<'_>,
    max_bytes: i64,
    violations: &mut Violations,
) {
    let mut total = 0;
    let mut largest = 0;
    for size in response.carried.iter().map(|carried| carried.all.bytes.cast_signed()) {
        total += size;
        largest = size.max(largest);
    }
    if total - largest > max_bytes.max(0) {
        let last = response.rows_with(Field::Records).filter(|(_, records)| records.int() > 0).last();
        let violation =
            violations.add(OVERSIZED, response, last.map(|(_, records)| records)).contradicts(Citation::of(request));
        violation.describe(OversizedResponse { bytes: total, limit: max_bytes });
    }
}

/// The first batch comes whole, even if it exceeds the limits, or not at all (KIP-74).
fn check_partition_size(fetched: Fetched<'_, '_>, limit: i64, max_bytes: i64, violations: &mut Violations) {
    let Some(records) = fetched.row.carried().map(|carried| carried.all) else { return };
    let bytes = records.bytes.cast_signed();
    match fetched.batches.first() {
        Some(first) if bytes > max_bytes.max(first.size.into()) => {
            fetched
                .violates(OVERSIZED, Field::Records, violations)
                .describe(OversizedResponse { bytes, limit: max_bytes });
        }
        Some(first) if bytes > limit.max(first.size.into()) => {
            let violation = fetched.violates(OVERSIZED_PARTITION, Field::Records, violations);
            violation.describe(OversizedPartition { place: fetched.place, bytes, limit });
        }
        None if records.is_partial && fetched.response.batches.is_empty() => {
            fetched.violates(CUT, Field::Records, violations).describe(Cut { place: fetched.place, bytes });
        }
        _ => {}
    }
}

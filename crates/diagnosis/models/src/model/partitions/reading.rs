//! The records of a partition that were fetched on one connection.

use std::ops::Range;

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_query::codes::OFFSET_OUT_OF_RANGE;
use kafkascope_query::fetch_history::{self, FetchHistory, FetchStep};

use super::aborted::AbortedTransactions;
use super::landmarks::Landmarks;
use super::position::OffsetLookup;
use super::wire::valid_offset;
use crate::model::clients::{Ages, Served};
use crate::model::common::{Age, Offset, Point, Ranges, Tally, Track, length};
use crate::observation::{Fact, Field, Observation, Place, Reference, Row};

/// A fetch that was under way during a rebalance is answered up to this much later. It is twice the default of
/// `fetch.max.wait.ms`.
pub(crate) const MAX_OVERTAKING: Duration = Duration::SECOND;
/// Records are taken to have reached the application if its consumer keeps up for this long after them. It is a margin of two
/// fetches with the default wait, and no proof: librdkafka fetches in the background.
const MAX_PREFETCH_AGE: Duration = Duration::SECOND;
/// A fetch has hardly waited if its records were this many times as old as the wait was long.
const MIN_AGE_PER_WAIT: i64 = 10;

#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
pub struct Reading {
    /// The offsets of the records for the application: without markers, and with `read_committed` without aborted
    /// records. The records of a compacted batch stand at its end.
    pub(crate) records: Ranges,
    /// The records that the consumer had to drop, because their transactions were aborted.
    pub(crate) aborted: Ranges,
    /// All offsets that it has got past.
    pub(crate) covered: Ranges,
    pub start: Option<FetchStart>,
    /// The first and the last response with records.
    pub first_response: Option<Reference>,
    pub last_response: Option<Reference>,
    /// The times of the first and the last response that had records.
    pub deliveries: Option<(Time, Time)>,
    /// The offset after the last batch.
    position: Option<Offset>,
    pub(crate) history: FetchHistory,
    /// The offset that it has asked for since its last batches. If these only repeated the ones before, their fetch offset.
    wanted: Option<Offset>,
    /// The last offset that the broker has called out of range.
    refused: Option<Offset>,
    /// The offset up to which the broker last had records for its isolation level.
    pub(crate) end: Option<Offset>,
    /// The records from this offset on were written in the time of the capture: its fetch session had none before.
    pub(crate) fresh_from: Option<Offset>,
    /// The log start offset in the first response.
    pub log_start: Option<Offset>,
    /// It may have got records that the capture doesn't have, because bytes are missing.
    pub(super) has_gap: bool,
    /// A response began after the offset that was asked for. The log may be compacted, or the broker has left out records.
    pub(crate) has_holes: bool,
    /// A request log has left out records that it got, so its responses don't show how far it has read.
    pub(crate) lacks_records: bool,
    /// A response has sent it to another broker.
    pub(crate) was_sent_away: bool,
    /// The last response had an error for the partition.
    pub(crate) is_failing: bool,
    /// In the last response, an open transaction hid records from it.
    pub(crate) is_blocked: bool,
    /// When it looked up the committed offset at which it began.
    pub(crate) resumed: Option<Time>,
    keeping_up: KeepingUp,
    pub(crate) moves: Option<Box<Moves>>,
    /// Its position over time.
    pub(crate) track: Track,
    /// The first response, and the responses in which the lag had doubled.
    pub watermarks: Tally,
    pub(crate) landmarks: Landmarks,
}

/// The first offset that a consumer asked for, unless it had to go back because that was beyond the end of the log.
#[derive(Debug, Clone, Copy)]
pub struct FetchStart {
    pub offset: Offset,
    /// The request or, if that wasn't captured, the response.
    pub message: Reference,
}

/// Fetches that didn't continue where the previous one had ended.
#[derive(Debug, Default)]
pub(crate) struct Moves {
    pub back: Tally,
    pub forward: Tally,
    /// The offsets that the consumer jumped over.
    pub jumped: Ranges,
    /// The number of records that it got again of its own accord.
    pub after_seek: u64,
    /// The number of records that it got again from the committed offset, after a new assignment.
    pub after_rebalance: u64,
    /// How many records that a rebalance took back were more than a prefetch, see `Reading::held`.
    pub held: u64,
    /// A rebalance caused the latest move back.
    is_after_rebalance: bool,
}

/// Follows a consumer for as long as it has no backlog and doesn't seek.
#[derive(Debug, Default)]
struct KeepingUp {
    /// A position that it had reached at least [`MAX_PREFETCH_AGE`] ago.
    confirmed: Option<Offset>,
    /// The position that will be confirmed next.
    pending: Option<Point>,
}

/// A Fetch response, and what applies to all its partitions.
pub(super) struct FetchExchange<'o, 'p> {
    /// `None` if it wasn't captured.
    pub request: Option<&'o Observation<'p>>,
    pub response: &'o Observation<'p>,
    pub is_read_committed: bool,
    /// The time of the previous Fetch response on the connection.
    pub previous_response: Option<Time>,
    /// When the consumer's group last assigned it partitions.
    pub last_assignment: Option<Time>,
    pub aborted: AbortedTransactions,
    /// The results for the model of the client.
    pub ages: &'o mut Ages,
    pub served: Served,
}

/// A partition in a Fetch response, and what the consumer had asked for.
pub(super) struct PartitionData<'o, 'p> {
    pub row: Row<'o, 'p>,
    pub place: Place,
    pub fetch_offset: Option<Offset>,
    pub max_bytes: Option<i64>,
    pub last_lookup: Option<OffsetLookup>,
}

/// What a consumer has learned from its group since it last got records.
#[derive(Clone, Copy)]
struct GroupNews {
    has_assignment: bool,
    /// When it looked up the offset at which it now goes on, or learned that there is none.
    lookup: Option<Time>,
}

/// The records for the application in one partition of a response.
#[derive(Default)]
struct Received {
    /// The offset after the last one.
    end: Option<Offset>,
    /// How many of them the consumer had got before.
    repeated: u64,
    /// The age of the first new batch, by its timestamp.
    age: Option<Age>,
}

impl Reading {
    /// The offset that the consumer needs next. `None` after `OFFSET_OUT_OF_RANGE`, until it has chosen another one.
    pub(crate) fn next_offset(&self) -> Option<Offset> {
        self.wanted.or(self.position).filter(|offset| Some(*offset) != self.refused)
    }

    /// Notes the fetch offset in a request.
    pub(super) fn ask(&mut self, request: &Observation<'_>, offset: Offset) {
        if self.start.is_none_or(|start| offset < start.offset && self.has_begun_beyond_log(start)) {
            self.start = Some(FetchStart { offset, message: request.reference() });
        }
        self.wanted = Some(offset);
    }

    /// Whether the log didn't have the first offset that it asked for, such as one from a deleted topic with the same name.
    fn has_begun_beyond_log(&self, start: FetchStart) -> bool {
        let is_missing = self.refused == Some(start.offset) || self.end.is_some_and(|end| end < start.offset);
        is_missing && self.position.is_none()
    }

    /// The number of offsets that the broker still had for it.
    pub fn backlog(&self) -> Option<u64> {
        if self.lacks_records {
            return None;
        }
        Some(length(&(self.next_offset()?..self.end?)))
    }

    /// The records from an offset on after which it kept up with the partition for a while. Later ones may have been a
    /// prefetch that never reached the application.
    pub(crate) fn held(&self, from: Offset) -> u64 {
        self.keeping_up.confirmed.map_or(0, |position| self.records.count(from..position))
    }

    pub(super) fn track_lag<'p>(&mut self, response: &Observation<'p>, watermark: &Fact<'p>, point: Point) {
        if self.track.add(point) {
            self.watermarks.add(response, Some(watermark));
        }
        self.watermarks.extend_to(response.time);
        self.watermarks.is_selected |= response.is_match;
    }

    /// Adds the partition of a response. Returns the offset after its last record for the application. `fetched` has
    /// the records that the consumer has got on any connection.
    pub(super) fn add<'p>(
        &mut self,
        fetch: &mut FetchExchange<'_, 'p>,
        data: &PartitionData<'_, 'p>,
        fetched: Option<&mut Ranges>,
    ) -> Option<Offset> {
        let response = fetch.response;
        let previous_end = self.end;
        self.read_log_state(fetch, data.row);
        self.refused = if data.row.int(Field::Error) == Some(OFFSET_OUT_OF_RANGE) { data.fetch_offset } else { None };
        let batches = data.row.batches();
        let first_offset = batches.first()?.offset;
        let start = data.fetch_offset.unwrap_or(Offset::new(first_offset));
        let end = Offset::new(batches.last()?.end());
        self.landmarks.add(response, batches, start);
        if end <= start {
            return None;
        }

        let step =
            self.history.add(fetch_history::Served { fetch_offset: start.get(), first_offset, time: response.time });
        self.wanted = (step == FetchStep::Repeat).then_some(start);
        let news = self.group_news(fetch, data, start);
        let is_continued = self.position == Some(start);
        match self.position.replace(end) {
            None => self.begin(fetch, data.row, start..end, news),
            Some(position) if start < position => self.move_back(response, data.row, start..position, news),
            Some(position) if start > position => self.move_forward(response, data.row, position..start, news),
            Some(_) => {}
        }
        let is_behind = self.end > Some(end);
        if is_continued && !is_behind {
            self.keeping_up.advance(response.time, end);
        } else {
            self.keeping_up = KeepingUp::default();
        }

        let received = self.add_batches(fetch, data, start, fetched);
        if received.end.is_some() {
            let (_, last) = self.deliveries.get_or_insert((response.time, response.time));
            *last = response.time;
        }
        if let Some(moves) = &mut self.moves {
            moves.count_repeated(received.repeated);
        }
        self.covered.insert(start..end);
        self.has_holes |= Offset::new(first_offset) > start;
        let previous_records = self.last_response.replace(response.reference());

        if let Some(request) = fetch.request {
            let had_backlog = previous_end > Some(start);
            fetch.served.had_backlog |= had_backlog;
            let available = if had_backlog && is_continued && !news.has_assignment {
                // The previous watermark proves that the records were there.
                previous_records.map(|previous| previous.time)
            } else {
                received.age.and_then(|age| fetch.plausible_arrival(request, age))
            };
            fetch.note_available(request, available);
            if is_behind {
                fetch.note_backlog(request, data);
            }
        }
        received.end
    }

    /// Reads what a response says about the partition even without records.
    fn read_log_state(&mut self, fetch: &FetchExchange<'_, '_>, row: Row<'_, '_>) {
        self.lacks_records |= fetch.response.lacks_records;
        let error = row.int(Field::Error);
        self.is_failing = error.is_some();
        let is_refused = error.is_some_and(|code| code != OFFSET_OUT_OF_RANGE);
        self.was_sent_away |= is_refused || row.int(Field::PreferredReplica) >= Some(0);
        if self.log_start.is_none() {
            self.log_start = valid_offset(row, Field::LogStartOffset);
        }
        let watermark = row.int(Field::HighWatermark).map(Offset::new);
        let end = if fetch.is_read_committed { row.int(Field::LastStableOffset).map(Offset::new) } else { watermark };
        self.is_blocked = end.is_some() && end < watermark;
        if end.is_some_and(Offset::is_valid) {
            self.end = end;
        }
    }

    fn group_news(&self, fetch: &FetchExchange<'_, '_>, data: &PartitionData<'_, '_>, start: Offset) -> GroupNews {
        let fitting = data.last_lookup.filter(|lookup| lookup.offset == start || !lookup.offset.is_valid());
        let lookup = fitting.map(|lookup| lookup.time);
        let Some(previous) = self.last_response else { return GroupNews { has_assignment: false, lookup } };
        let since = previous.time - MAX_OVERTAKING;
        GroupNews { has_assignment: fetch.last_assignment > Some(since), lookup: lookup.filter(|time| *time > since) }
    }

    /// Notes the first response with records.
    fn begin(&mut self, fetch: &FetchExchange<'_, '_>, row: Row<'_, '_>, offsets: Range<Offset>, news: GroupNews) {
        self.first_response = Some(fetch.response.reference());
        self.resumed = news.lookup;
        if self.start.is_some() {
            return;
        }
        // No request has named the partition, so its session is older than the capture.
        let message = fetch.request.unwrap_or(fetch.response).reference();
        self.start = Some(FetchStart { offset: offsets.start, message });
        // With `read_committed`, records come when their transaction ends, however old they are.
        let may_have_been_hidden =
            fetch.is_read_committed && row.batches().first().is_some_and(|batch| batch.transaction.is_some());
        if fetch.previous_response.is_some() && self.end == Some(offsets.end) && !may_have_been_hidden {
            self.fresh_from = Some(offsets.start);
        }
    }

    fn move_back<'p>(&mut self, response: &Observation<'p>, row: Row<'_, 'p>, over: Range<Offset>, news: GroupNews) {
        let held = self.held(over.start);
        let moves = self.moves.get_or_insert_default();
        // An assignment alone isn't enough: some libraries also drop the prefetch of the partitions that they keep.
        moves.is_after_rebalance = news.has_assignment && news.lookup.is_some();
        if moves.is_after_rebalance {
            moves.held += held;
        }
        // Some libraries ask again for a marker at the end, which repeats no record.
        if self.records.has_forgotten() || self.records.count(over) > 0 {
            moves.back.sample(response, row.get(Field::Records));
        }
    }

    fn move_forward<'p>(&mut self, response: &Observation<'p>, row: Row<'_, 'p>, over: Range<Offset>, news: GroupNews) {
        let moves = self.moves.get_or_insert_default();
        // Another member may have read the partition in between.
        if news.has_assignment || news.lookup.is_some() {
            return;
        }
        moves.forward.sample(response, row.get(Field::Records));
        moves.jumped.insert(over);
    }

    /// Adds the records from an offset on. Brokers return whole batches, so the first one can start earlier.
    fn add_batches<'p>(
        &mut self,
        fetch: &mut FetchExchange<'_, 'p>,
        data: &PartitionData<'_, 'p>,
        from: Offset,
        mut fetched: Option<&mut Ranges>,
    ) -> Received {
        let mut received = Received::default();
        for batch in data.row.batches() {
            let is_aborted = fetch.is_read_committed && fetch.aborted.pass(data.place, batch);
            if batch.control.is_some() {
                continue;
            }
            let end = Offset::new(batch.end());
            let count = data.row.records_from(batch, from.get());
            let offsets = end - i64::from(count)..end;
            if is_aborted {
                self.aborted.insert(offsets);
            } else if count > 0 && batch.records > 0 && end > from {
                let repeated = self.records.insert(offsets.clone());
                let known = fetched.as_mut().map_or(repeated, |fetched| fetched.insert(offsets));
                received.end = Some(end);
                received.repeated += repeated;
                if known < count.into() {
                    let age = fetch.ages.add(fetch.response, data.row, batch);
                    if let Some(age) = age {
                        fetch.ages.fetched.add(batch, age, u64::from(count) - known);
                    }
                    received.age = received.age.or(age);
                }
            }
        }
        received
    }
}

impl Moves {
    fn count_repeated(&mut self, records: u64) {
        if self.is_after_rebalance {
            self.after_rebalance += records;
        } else {
            self.after_seek += records;
        }
    }
}

impl KeepingUp {
    fn advance(&mut self, time: Time, position: Offset) {
        if self.pending.is_none_or(|pending| time - pending.time >= MAX_PREFETCH_AGE) {
            self.confirmed = self.pending.map(|pending| pending.offset);
            self.pending = Some(Point::new(time, position, None));
        }
    }
}

impl FetchExchange<'_, '_> {
    /// When records of this age reached the broker. Their timestamp is from another clock, so it only counts if it is after
    /// the previous response, which didn't have them, and if the fetch hardly waited for them.
    fn plausible_arrival(&self, request: &Observation<'_>, age: Age) -> Option<Time> {
        let created = age.timestamp(self.response.time);
        let waited = Duration::from_nanoseconds(self.response.answers.map_or(0, |answered| answered.timing.polled()));
        let is_plausible =
            created >= self.previous_response? && waited <= request.time.duration_since(created)? / MIN_AGE_PER_WAIT;
        is_plausible.then_some(created)
    }

    /// Keeps the earliest time before the request at which the consumer could have had any of the records.
    fn note_available(&mut self, request: &Observation<'_>, since: Option<Time>) {
        if since.is_some_and(|since| since <= self.served.available.unwrap_or(request.time)) {
            self.served.available = since;
        }
    }

    /// Notes that the broker had more records than it returned, and which limit was the reason.
    fn note_backlog(&mut self, request: &Observation<'_>, data: &PartitionData<'_, '_>) {
        self.served.has_backlog = true;
        let partition_bytes = data.row.carried().map_or(0, |carried| carried.all.bytes);
        if fills_half(partition_bytes, data.max_bytes) {
            self.served.is_cut_by_partition_limit = true;
        } else if fills_half(self.response.bytes, request.top().int(Field::MaxBytes)) {
            self.served.is_cut_by_response_limit = true;
        }
    }
}

/// Whole batches rarely fill a limit exactly. A much smaller response has another reason, such as the end of a log segment.
fn fills_half(bytes: u64, limit: Option<i64>) -> bool {
    limit.is_some_and(|limit| bytes * 2 >= limit.unsigned_abs())
}

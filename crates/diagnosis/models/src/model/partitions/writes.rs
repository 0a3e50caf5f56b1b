//! What became of the records that each producer sent to each partition.
//!
//! Each batch in a Produce request is an [`Attempt`] of a [`Stream`], and the response decides its [`Fate`]. Records are
//! counted by batch. Only when a producer has a reason to send some again are they compared one by one, because libraries
//! may put them into new batches. A refused record that is sent to another partition only counts there.

mod attempt;
mod fates;
mod fingerprint;
mod frames;
mod mishaps;
mod record;
mod refusals;
mod retries;
mod stream;

use kafkascope_base::bounded::Table;
use kafkascope_base::time::Time;
use kafkascope_query::exchange::Exchange;
use smallvec::SmallVec;

use self::attempt::{Attempt, BatchOutcome, DEFAULT_REQUEST_TIMEOUT};
pub use self::fates::{Fate, Fates};
use self::frames::Frames;
pub use self::mishaps::{LastRefusal, Mishaps, UnansweredBatch};
use self::refusals::Refusals;
pub use self::stream::Stream;
use super::log::Log;
use crate::model::{Aspect, Coverage, NewBatch, Offset};
use crate::observation::{Field, Instance, Observation, Place, Row, Symbol, Symbols};

#[derive(Debug, Default)]
pub struct Writes {
    pub streams: Table<(Instance, Place), Stream>,
    pub logs: Table<Place, Log>,
    frames: Frames,
    refusals: Refusals,
    /// The position of the stream that was last checked for expired retries.
    last_swept: u32,
}

impl Writes {
    /// For each limit, whether it was reached, and what it limits.
    pub(super) fn limits(&self) -> [(bool, &'static str); 2] {
        [
            (self.streams.has_overflowed() || self.logs.has_overflowed(), "producers of partitions"),
            (self.frames.is_limited, "records that may have been sent again"),
        ]
    }

    /// The bytes of a recent Produce request.
    pub(in crate::model) fn frame(&self, request: &Observation<'_>) -> Option<&[u8]> {
        self.frames.get(request.index)
    }

    /// Adds a Produce request with its bytes.
    pub(in crate::model) fn request<'o, 'p>(
        &mut self,
        request: &'o Observation<'p>,
        frame: Box<[u8]>,
        coverage: &Coverage,
        names: &mut Symbols,
    ) -> Vec<NewBatch<'o, 'p>> {
        self.frames.add(request.index, frame);
        self.sweep_next_stream(request.time);
        let is_captured_since = |moment| coverage.between(moment, request, Aspect::Messages).is_some();
        let mut new_batches = Vec::new();
        for (row, place @ (topic, _)) in request.partitions() {
            if request.lacks_records || !request.is_decoded && row.carried().is_none() {
                // It still shows who writes to the partition.
                self.streams.entry((request.instance(), place));
                continue;
            }
            let log_end = self.logs.get(&place).and_then(Log::end);
            let Some(attempt) = Attempt::new(request, row, log_end) else { continue };
            let Some(stream) = self.streams.entry((request.instance(), place)) else { continue };
            let records = u64::from(attempt.records);
            let previous = stream.last_sent();
            for batch in row.batches() {
                stream.shape = stream.shape.and(batch.shape);
            }
            let mut resent = stream.send(attempt, &mut self.frames, &is_captured_since);
            if self.refusals.has_recent(request) {
                // A producer also sends the records that a deleted topic has refused to the next one with its name.
                for refuser in [topic].into_iter().chain(names.add_predecessor(topic)) {
                    if self.refusals.are_recent(request, refuser) && resent < records {
                        resent += self.take_over_refused(request.instance(), place, refuser, records - resent);
                    }
                }
            }
            let Some(stream) = self.streams.find(&(request.instance(), place)) else { continue };
            let bytes = row.carried().map_or(0, |carried| carried.all.bytes);
            let resent_bytes = bytes.saturating_mul(resent).checked_div(records).unwrap_or(0);
            stream.bytes += bytes.saturating_sub(resent_bytes);
            if resent == 0 {
                new_batches.push(NewBatch { row, previous });
            } else {
                stream.mishaps.get_or_insert_default().add_resend(request, row, resent);
            }
        }
        new_batches
    }

    /// A stream frees its attempts and tracked records when it next sends, which a producer that has ended never does. So each request
    /// looks at one stream in turn.
    fn sweep_next_stream(&mut self, now: Time) {
        let count = self.streams.rows().len() as u32;
        if count == 0 {
            return;
        }
        self.last_swept = (self.last_swept + 1) % count;
        let stream = self.streams.at(self.last_swept);
        stream.release_attempts(&self.frames);
        if stream.last_sent().is_some_and(|sent| now - sent > DEFAULT_REQUEST_TIMEOUT) {
            stream.expire_retries(now, &mut self.frames);
        }
    }

    /// Looks for the records of a stream's last attempt among those that other partitions of the topic `refuser` have
    /// refused, and removes them there. Returns their number, which is at most `limit`.
    fn take_over_refused(&mut self, producer: Instance, place: Place, refuser: Symbol, limit: u64) -> u64 {
        let Some(attempt) = self.streams.get(&(producer, place)).and_then(Stream::last_attempt) else { return 0 };
        let mut moved = 0;
        for fingerprint in self.frames.fingerprints(attempt) {
            if moved == limit {
                break;
            }
            if let Some(former_place) = self.refusals.take(producer, refuser, fingerprint.contents)
                && former_place != place
                && let Some(former_stream) = self.streams.find(&(producer, former_place))
                && former_stream.give_up(fingerprint.contents)
            {
                moved += 1;
            }
        }
        moved
    }

    /// Adds a Produce response with errors as soon as it is seen. The exchange of a retry is held back until the outcome of
    /// the attempt before it is known, and the producer may have sent its records yet again by then.
    pub(in crate::model) fn expect_retries(&mut self, response: &Observation<'_>) {
        let Some(answered) = response.answers else { return };
        for place in response.rows_with(Field::Error).filter_map(|(row, _)| row.place()) {
            if let Some(stream) = self.streams.find(&(response.instance(), place)) {
                stream.expect_another_retry(answered.request, &mut self.frames);
            }
        }
    }

    /// Adds the outcome of a Produce request.
    pub(in crate::model) fn exchange(&mut self, exchange: &Exchange<Observation<'_>>) {
        let Some(request) = exchange.request() else { return };
        let mut answers: SmallVec<_, 4> = exchange.response().into_iter().flat_map(Observation::partitions).collect();
        answers.sort_by_key(|(_, place)| *place);
        for (row, place) in request.partitions() {
            self.settle(exchange, request, row, place, find_answer(&answers, place));
        }
        self.frames.settle(request.index);
    }

    /// Adds the outcome of one batch. `row` and `answer` are its partition in the request and in the response.
    fn settle<'p>(
        &mut self,
        exchange: &Exchange<Observation<'p>>,
        request: &Observation<'p>,
        row: Row<'_, 'p>,
        place: Place,
        answer: Option<Row<'_, 'p>>,
    ) {
        let Some(stream) = self.streams.find(&(request.instance(), place)) else { return };
        let Some((position, mut attempt)) = stream.take_in_flight(request.index) else { return };
        let outcome = BatchOutcome::of(exchange, request, answer);
        if outcome.fate.is_failure() {
            stream.mishaps.get_or_insert_default().add_failure(request, row, &attempt, outcome.error);
            let retries = stream.expect_retry(position, &mut attempt, &mut self.frames);
            if let Some(response) = exchange.response() {
                self.refusals.add(response, place, retries.contents(&attempt));
            }
        }
        let acknowledged_before = stream.fates.get(Fate::Acknowledged);
        let has_new_offsets = stream.settle(&mut attempt, &outcome);

        if let Some(base_offset) = outcome.base_offset
            && let Some(response) = exchange.response()
            && let Some(answer) = answer
        {
            let (_, log) = self.logs.row(place);
            let newly_acknowledged = stream.fates.get(Fate::Acknowledged).saturating_sub(acknowledged_before);
            let is_deduplicated = log.end() > Some(base_offset)
                && stream.count_deduplicated(&attempt, newly_acknowledged, &mut self.frames);
            // Offsets below the end of the log show a truncation, unless the broker has recognized a duplicate.
            let is_idempotent_retry = exchange.resends.is_some() && attempt.identity.is_some();
            let log_end =
                if has_new_offsets && !is_deduplicated && !is_idempotent_retry { attempt.log_end } else { None };
            log.append(response, answer, base_offset..base_offset + i64::from(attempt.records), log_end);
            log.start = log.start.max(answer.int(Field::LogStartOffset).map(Offset::new));
            stream.expect_after_late_answer(&mut attempt, response.time, &mut self.frames);
            stream.keep_acknowledged(position, attempt);
        }
    }

    /// Offsets that were assigned again prove no loss if the broker assigns them wrongly.
    pub(in crate::model) fn doubt_truncation(&mut self, place: Place) {
        if let Some(truncation) = self.logs.find(&place).and_then(|log| log.truncation.as_mut()) {
            truncation.is_doubtful = true;
        }
    }

    /// Adds a log start offset that another response than that to Produce has reported.
    pub(super) fn log_starts(&mut self, place: Place, offset: Offset) {
        if let Some(log) = self.logs.find(&place) {
            log.start = log.start.max(Some(offset));
        }
    }
}

fn find_answer<'o, 'p>(sorted_answers: &[(Row<'o, 'p>, Place)], wanted: Place) -> Option<Row<'o, 'p>> {
    let position = sorted_answers.binary_search_by_key(&wanted, |(_, place)| *place).ok()?;
    let (answer, _) = sorted_answers.get(position)?;
    Some(*answer)
}

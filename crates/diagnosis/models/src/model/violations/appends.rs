//! Joins each batch of a Produce request with its result, for the rules that compare it with earlier ones.

use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::exchange::Exchange;

use super::Violations;
use super::acknowledgments::Acknowledgments;
use super::append::{Append, Known};
use super::batches::{self, Batches};
use super::sequences::Sequences;
use super::transactional::Transactional;
use crate::model::Writes;
use crate::observation::{Field, Observation, Place};

#[derive(Debug, Default)]
pub(super) struct Appends {
    pub batches: Batches,
    acknowledgments: Acknowledgments,
    sequences: Sequences,
    transactional: Transactional,
    /// Buffers for the results in a response, and for the partitions in which it gives out offsets again.
    results: Vec<Outcome>,
    overlaps: Vec<Place>,
}

/// The result for one partition in a Produce response.
#[derive(Debug, Clone, Copy)]
struct Outcome {
    place: Place,
    error: Option<i64>,
    offset: Option<i64>,
    log_start: Option<i64>,
    /// A request may name a partition twice.
    is_taken: bool,
}

impl Appends {
    pub(super) fn has_overflowed(&self) -> bool {
        self.batches.has_overflowed()
            || self.acknowledgments.has_overflowed()
            || self.sequences.has_overflowed()
            || self.transactional.has_overflowed()
    }

    pub(super) fn message(
        &mut self,
        message: &Observation<'_>,
        known: &Known<'_>,
        writes: &Writes,
        violations: &mut Violations,
    ) {
        self.batches.message(message, violations);
        if message.is_request() {
            self.transactional.request(message);
        } else {
            self.acknowledgments.fetched(message, known, writes, violations);
        }
    }

    pub(super) fn exchange(
        &mut self,
        exchange: &Exchange<Observation<'_>>,
        known: &Known<'_>,
        writes: &mut Writes,
        violations: &mut Violations,
    ) {
        let (Some(request), response) = (exchange.request(), exchange.response()) else { return };
        if request.key == Some(ApiKey::INIT_PRODUCER_ID)
            && let Some(response) = response
        {
            self.sequences.issue(response);
        }
        if request.key != Some(ApiKey::PRODUCE) {
            return self.transactional.exchange(request, response, known, violations);
        }
        self.results.clear();
        for (row, place) in
            response.into_iter().filter(|response| response.fault.is_none()).flat_map(Observation::partitions)
        {
            let (error, log_start) = (row.int(Field::Error), row.int(Field::LogStartOffset));
            let offset = row.int(Field::BaseOffset).filter(|offset| *offset >= 0 && error.is_none());
            self.results.push(Outcome { place, error, offset, log_start, is_taken: false });
        }
        self.results.sort_unstable_by_key(|result| result.place);
        for (row, place) in request.partitions() {
            let without_result = Outcome { place, error: None, offset: None, log_start: None, is_taken: true };
            let Outcome { error, offset, log_start, .. } = self.take_result(place).unwrap_or(without_result);
            let records = row.carried().and_then(|carried| i64::try_from(carried.all.records).ok()).unwrap_or(0);
            // What a broker makes of a corrupt batch is anyone's guess.
            let offset = if records > 0 && !request.has_corrupt_batch { offset } else { None };
            let is_failed = error.is_some() || exchange.outcome.is_lost();
            let append = Append { request, response, row, place, records, error, offset, log_start, is_failed, writes };
            batches::check_refusal(&append, known, violations);
            if self.acknowledgments.append(&append, known, violations) {
                self.overlaps.push(place);
            }
            self.sequences.append(&append, known, violations);
            self.transactional.append(&append, known, violations);
        }
        for place in self.overlaps.drain(..) {
            writes.doubt_truncation(place);
        }
    }

    /// The result for a partition, unless an earlier batch of the request has got it.
    fn take_result(&mut self, place: Place) -> Option<Outcome> {
        let position = self.results.binary_search_by_key(&place, |result| result.place).ok()?;
        let result = self.results.get_mut(position).filter(|result| !result.is_taken)?;
        result.is_taken = true;
        Some(*result)
    }
}

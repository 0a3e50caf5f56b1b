//! The part of an analysis that runs on any thread.

use std::sync::Arc;

use foldhash::HashMap;
use kafkascope_pipeline::{Part, Renderer, Rows};
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary, Gravity, Verdict};
use kafkascope_query::filter::{Filter, RowFilter};
use kafkascope_query::records::{self, Found};
use kafkascope_traffic::conversation::{Event, Message};

use crate::model::{Observations, Observer};
use crate::observation::{Needs, Observation};
use crate::stats;

/// What is kept of consecutive messages.
#[derive(Debug, Default)]
pub struct AnalysisPart<'p> {
    pub(super) counts: stats::Part,
    pub(super) observations: Observations<'p>,
}

impl Part for AnalysisPart<'_> {
    fn size(&self) -> usize {
        self.counts.size() + self.observations.size()
    }
}

#[derive(Debug)]
pub struct AnalysisRenderer<'p> {
    pub(super) observer: Observer<'p>,
    pub(super) decoding: DecodeOptions<'p>,
    pub(super) needs: Needs,
    pub(super) filter: Option<Arc<Filter>>,
    pub(super) matches: Option<Arc<[u64]>>,
    pub(super) has_models: bool,
    pub(super) has_statistics: bool,
    /// Length of intervals in nanoseconds.
    pub(super) interval: Option<i64>,
}

impl<'p> Renderer<'p> for AnalysisRenderer<'p> {
    type Part = AnalysisPart<'p>;

    const SEARCHES_REPAIRS: bool = true;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        rows: Rows<'_>,
        part: &mut AnalysisPart<'p>,
        _: &mut dyn FnMut(&mut AnalysisPart<'p>),
    ) -> FaultSummary {
        let mut observation = self.observer.read(message, &mut part.observations);
        if !self.has_models {
            let faults = self.count(message, &observation, part);
            part.observations.discard(observation);
            return faults;
        }
        let is_listed = self.matches.as_ref().is_none_or(|matches| matches.binary_search(&message.index).is_ok());
        let mut rows = Rows { is_match: rows.is_match && is_listed, ..rows };
        observation.is_match = rows.is_match;
        let faults = if rows.is_match { self.count(message, &observation, part) } else { FaultSummary::default() };
        if !self.needs.concerns(&observation) {
            part.observations.discard(observation);
            return faults;
        }
        if !is_listed {
            observation.select_partitions(|_, _| false);
        } else if let Some(filter) = self.filter.as_deref().filter(|_| self.needs.partitions) {
            if !rows.filter.has_filter() {
                // The messages of an index were selected before.
                rows.filter = RowFilter::within_selected(filter, message);
            }
            self.select(message, rows, &mut observation, &part.observations);
        }
        Observer::add(message, observation, &mut part.observations);
        faults
    }

    fn event(&mut self, event: &Event, part: &mut AnalysisPart<'p>) {
        part.observations.add_event(event);
    }
}

impl<'p> AnalysisRenderer<'p> {
    /// Leaves out the partitions and records that the filter doesn't select.
    fn select(
        &self,
        message: &Message<'_, 'p>,
        rows: Rows<'_>,
        observation: &mut Observation<'p>,
        part: &Observations<'p>,
    ) {
        let selects_records = rows.filter.bits().selects_records();
        if selects_records {
            let mut counts = HashMap::<u32, u32>::default();
            records::read(
                message,
                (self.decoding, records::Decoding::Unwanted),
                (rows.filter, rows.history),
                &mut |found| {
                    if let Found::Record(batch, record, _) = found
                        && record.control.is_none()
                        && record.is_acquired() != Some(false)
                    {
                        *counts.entry(batch.start).or_default() += 1;
                    }
                },
            );
            observation.select_records(message.frame, |batch| counts.get(&batch.start).copied().unwrap_or(0));
        }
        observation.select_partitions(|row, (topic, partition)| {
            if let Some(carried) = row.carried().filter(|_| selects_records) {
                return carried.selected.records > 0;
            }
            let id = part.topic_id(topic, self.filter.iter().flat_map(|filter| filter.topic_ids()));
            rows.filter.accepts_partition(part.name(topic), id, Some(partition))
        });
    }

    fn count(
        &self,
        message: &Message<'_, 'p>,
        observation: &Observation<'p>,
        part: &mut AnalysisPart<'p>,
    ) -> FaultSummary {
        if self.has_statistics {
            let is_copy = message.is_forwarded() && !self.filter.as_deref().is_some_and(Filter::names_legs);
            part.counts.count(message, observation, &part.observations, self.interval, is_copy);
        }
        let faults = FaultSummary::of(observation.fault.as_deref().map_or_default(std::slice::from_ref));
        let is_malformed =
            faults.faulty || observation.has_corrupt_batch || self.has_malformed_records(message, observation);
        FaultSummary { faulty: is_malformed, ..faults }
    }

    /// Some flaws of batches that can be read also make their message malformed. The decoder says which.
    fn has_malformed_records(&self, message: &Message<'_, 'p>, observation: &Observation<'p>) -> bool {
        let mut flaws = observation.flawed().flat_map(|(_, field)| &field.found.flaws);
        let options = DecodeOptions { decoders: None, ..self.decoding };
        flaws.any(|flaw| flaw.gravity == Gravity::Invalid)
            && Verdict::of_message(options, &message.layout, message.frame).is_malformed()
    }
}

//! One pass over a capture: the models, and statistics if they are wanted. Commands and views only read the result.

mod renderer;
mod window;

use std::io;
use std::ops::RangeInclusive;
use std::sync::Arc;

use kafkascope_base::time::Time;
use kafkascope_document::Filtering;
use kafkascope_pipeline::{Input, Report, Unit};
use kafkascope_protocol::dissect::{DecodeOptions, TopicNames};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::filter::{Filter, Matcher, RowBits};
use kafkascope_traffic::capture::Notice;
use kafkascope_traffic::conversation::OpenRequests;
use kafkascope_traffic::stream::{Spans, Transport};

pub use self::renderer::{AnalysisPart, AnalysisRenderer};
pub use self::window::Window;
use crate::model::{Coverage, Follower, Models};
use crate::observation::Needs;
use crate::stats::{Intervals, Statistics};

#[derive(Debug)]
pub struct Analysis<'p> {
    decoding: DecodeOptions<'p>,
    needs: Needs,
    filter: Option<Arc<Filter>>,
    matches: Option<Arc<[u64]>>,
    follower: Follower<'p>,
    /// Of the messages that match the filter. Empty without [`Analysis::with_statistics`].
    pub statistics: Statistics<'p>,
    has_statistics: bool,
    /// They wait until the observations with earlier names are merged.
    last_topics: Option<TopicNames>,
}

impl<'p> Analysis<'p> {
    /// The models in `needs` also learn from the messages that don't match the filter.
    pub fn new(decoding: DecodeOptions<'p>, needs: Needs, filter: Option<&Filter>) -> Self {
        let selects_records = needs.partitions && filter.is_some_and(|filter| RowBits::new(filter).selects_records());
        let needs = Needs { batches: needs.batches || selects_records, ..needs };
        let mut follower = Follower::new(needs);
        follower.models.coverage = Coverage::new(Filtering::new(filter));
        let (filter, statistics) = (filter.cloned().map(Arc::new), Statistics::default());
        Self { decoding, needs, filter, matches: None, follower, statistics, has_statistics: false, last_topics: None }
    }

    /// An analysis of the messages that an input selects.
    pub fn of_input(input: &Input<'_, 'p>, decoding: DecodeOptions<'p>, needs: Needs) -> Self {
        let mut analysis = Self::new(decoding, needs, input.filter().map(Matcher::filter));
        analysis.follower.models.coverage.filtering.is_counted = input.is_counted();
        analysis
    }

    #[must_use]
    pub fn with_statistics(self, intervals: Intervals) -> Self {
        Self { statistics: Statistics { intervals, ..self.statistics }, has_statistics: true, ..self }
    }

    /// For messages from an index that has forgotten those before `start`. Their absence is then no evidence.
    #[must_use]
    pub fn starting_at(self, start: Time) -> Self {
        Self { follower: self.follower.successor(start), ..self }
    }

    /// For messages from an index, where the filter was applied before: the sorted numbers of those that match.
    pub fn use_matches(&mut self, matches: Arc<[u64]>) {
        // The models get all messages from the first match to the last, even if the filter only has numbers.
        let has_holes =
            matches.first().zip(matches.last()).is_some_and(|(first, last)| last - first >= matches.len() as u64);
        self.follower.models.coverage.filtering.within_range |= has_holes;
        self.matches = Some(matches);
    }

    pub fn matches(&self) -> Option<&[u64]> {
        self.matches.as_deref()
    }

    /// The numbers of the messages that it needs from an index, up to `last`.
    pub fn needed(&self, last: u64) -> RangeInclusive<u64> {
        let (first, end) = match self.matches().map(|matches| matches.first().zip(matches.last())) {
            Some(Some((first, end))) if self.models().coverage.has_range() => (*first, *end),
            Some(None) => (1, 0),
            _ => (1, last),
        };
        first..=end.min(last)
    }

    pub fn filter(&self) -> Option<&Filter> {
        self.filter.as_deref()
    }

    pub fn filtering(&self) -> Filtering {
        self.models().coverage.filtering
    }

    pub fn catalog(&self) -> &'p Catalog {
        self.decoding.catalog
    }

    pub fn models(&self) -> &Models {
        &self.follower.models
    }

    /// What there was too much of to keep track.
    pub fn limits(&self) -> Vec<&'static str> {
        self.follower.limits()
    }
}

impl<'p> Report<'p> for Analysis<'p> {
    type Renderer = AnalysisRenderer<'p>;

    fn unit(&self) -> Unit {
        let needs_history = self.filter.as_ref().is_some_and(|filter| RowBits::new(filter).needs_offsets());
        let has_models = self.needs.groups || self.needs.partitions || self.needs.connections;
        if has_models { Unit::Partitions { needs_history, counts_records: false } } else { Unit::Messages }
    }

    fn renderer(&self) -> AnalysisRenderer<'p> {
        let mut observer = self.follower.observer(self.decoding.catalog, self.decoding.show_secrets);
        observer.verify(self.decoding);
        AnalysisRenderer {
            observer,
            decoding: self.decoding,
            needs: self.needs,
            filter: self.filter.clone(),
            matches: self.matches.clone(),
            has_models: self.unit() != Unit::Messages,
            has_statistics: self.has_statistics,
            interval: self.statistics.intervals.resolution(),
        }
    }

    fn needs_transports(&self) -> bool {
        self.needs.connections
    }

    fn transport(&mut self, transport: Arc<Transport>) -> io::Result<()> {
        self.follower.transport(transport);
        Ok(())
    }

    fn open_requests(&mut self, open: &OpenRequests) -> io::Result<()> {
        self.follower.open_requests(open);
        Ok(())
    }

    fn spans(&mut self, spans: Arc<Spans>) {
        self.follower.models.coverage.use_spans(spans);
    }

    fn last_topics(&mut self, topics: TopicNames) {
        self.last_topics = Some(topics);
    }

    fn notice(&mut self, notice: Notice) -> io::Result<()> {
        self.follower.notice(notice);
        Ok(())
    }

    fn merge(&mut self, part: &mut AnalysisPart<'p>) -> io::Result<()> {
        self.statistics.merge(&mut part.counts, self.decoding.catalog);
        self.follower.merge(&mut part.observations, &mut ());
        Ok(())
    }

    fn finish(&mut self) -> io::Result<()> {
        if let Some(topics) = self.last_topics.take() {
            self.follower.models.names.learn(topics);
        }
        // A further name would lack the messages that the filter has left out without it.
        if !self.models().names.has_given_inferences {
            self.follower.infer_topics();
        }
        self.follower.conclude();
        Ok(())
    }
}

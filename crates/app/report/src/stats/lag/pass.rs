//! One pass over a capture for both a grouping and the models, because a pipe can't be read twice.

use std::sync::Arc;
use std::{io, mem};

use kafkascope_formats::grouping::{Grouped, GroupingPart, GroupingRenderer};
use kafkascope_models::analysis::{Analysis, AnalysisPart, AnalysisRenderer};
use kafkascope_pipeline::{Part, Renderer, Report, Rows, Unit};
use kafkascope_protocol::dissect::{FaultSummary, TopicNames};
use kafkascope_traffic::capture::Notice;
use kafkascope_traffic::conversation::{Event, Message};
use kafkascope_traffic::stream::{Spans, Transport};

pub(in crate::stats) struct GroupedWithModels<'g, 'p> {
    pub grouped: Grouped<'g, 'p>,
    pub analysis: Analysis<'p>,
}

pub(in crate::stats) struct Renderers<'g, 'p> {
    grouping: GroupingRenderer<'g, 'p>,
    analysis: AnalysisRenderer<'p>,
}

#[derive(Default)]
pub(in crate::stats) struct Parts<'p> {
    grouping: GroupingPart,
    analysis: AnalysisPart<'p>,
}

impl<'g, 'p> Report<'p> for GroupedWithModels<'g, 'p> {
    type Renderer = Renderers<'g, 'p>;

    /// A grouping gets all messages, like the models, and their history whenever the filter needs it.
    fn unit(&self) -> Unit {
        self.grouped.unit()
    }

    fn renderer(&self) -> Self::Renderer {
        Renderers { grouping: self.grouped.renderer(), analysis: self.analysis.renderer() }
    }

    fn merge(&mut self, parts: &mut Parts<'p>) -> io::Result<()> {
        self.grouped.merge(&mut parts.grouping)?;
        self.analysis.merge(&mut parts.analysis)
    }

    fn needs_transports(&self) -> bool {
        self.analysis.needs_transports()
    }

    fn transport(&mut self, transport: Arc<Transport>) -> io::Result<()> {
        self.analysis.transport(transport)
    }

    fn spans(&mut self, spans: Arc<Spans>) {
        self.analysis.spans(spans);
    }

    fn last_topics(&mut self, topics: TopicNames) {
        self.analysis.last_topics(topics);
    }

    fn notice(&mut self, notice: Notice) -> io::Result<()> {
        self.analysis.notice(notice)
    }

    fn finish(&mut self) -> io::Result<()> {
        self.analysis.finish()?;
        // The models may have inferred names, and the rows must call the topics what their lags do.
        self.grouped.last_topics(self.analysis.models().names.topics().clone());
        self.grouped.finish()
    }
}

impl<'p> Renderer<'p> for Renderers<'_, 'p> {
    type Part = Parts<'p>;

    const SEARCHES_REPAIRS: bool = true;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        rows: Rows<'_>,
        parts: &mut Parts<'p>,
        flush: &mut dyn FnMut(&mut Parts<'p>),
    ) -> FaultSummary {
        let Parts { grouping, analysis } = parts;
        let mut flush_both = |grouping: &mut GroupingPart| {
            let mut both = Parts { grouping: mem::take(grouping), analysis: mem::take(analysis) };
            flush(&mut both);
            *grouping = both.grouping;
            *analysis = both.analysis;
        };
        let of_grouping = self.grouping.message(message, rows, grouping, &mut flush_both);
        // The models keep little of a message, so they never flush within one.
        let of_models = self.analysis.message(message, rows, analysis, &mut |_| ());
        FaultSummary {
            faulty: of_grouping.faulty || of_models.faulty,
            limited: of_grouping.limited || of_models.limited,
        }
    }

    fn event(&mut self, event: &Event, parts: &mut Parts<'p>) {
        self.grouping.event(event, &mut parts.grouping);
        self.analysis.event(event, &mut parts.analysis);
    }
}

impl Part for Parts<'_> {
    fn size(&self) -> usize {
        self.grouping.size() + self.analysis.size()
    }
}

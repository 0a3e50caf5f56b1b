//! Finds the groups of fetches with the analysis that `describe` reads, so that both agree.

use kafkascope_pipeline::{self as pipeline, Inferred, Inferrer, Input, Renderer, Report, Rows};
use kafkascope_protocol::dissect::{DecodeOptions, GroupsByConnection, TopicNames};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_traffic::conversation::{Event, Message};

use crate::analysis::{Analysis, AnalysisPart, AnalysisRenderer};
use crate::observation::Needs;
use crate::scene::{Connectivity, Description};

/// Reads all of an input, which takes about as long as `check`.
pub fn infer<'p>(input: Input<'_, 'p>, catalog: &'p Catalog) -> GroupsByConnection {
    let mut analysis = new_analysis(catalog);
    // Only writing could fail.
    drop(pipeline::run_relayed(input, &mut analysis));
    groups_in(&analysis)
}

/// Creates what the pipeline needs to know which groups and topics a stream has missed.
pub fn for_stream<'p>(catalog: &'p Catalog) -> Box<dyn Inferrer<'p> + 'p> {
    let analysis = new_analysis(catalog);
    Box::new(StreamInferrer { renderer: analysis.renderer(), analysis, part: AnalysisPart::default() })
}

fn new_analysis(catalog: &Catalog) -> Analysis<'_> {
    Analysis::new(DecodeOptions::new(catalog), Needs::FINDINGS, None)
}

fn groups_in(analysis: &Analysis<'_>) -> GroupsByConnection {
    Description::new(&Connectivity::new(analysis.models())).fetch_groups()
}

/// Follows input that can be read only once, on the reading thread. An analysis writes nothing, so it can't fail.
struct StreamInferrer<'p> {
    analysis: Analysis<'p>,
    renderer: AnalysisRenderer<'p>,
    part: AnalysisPart<'p>,
}

impl<'p> Inferrer<'p> for StreamInferrer<'p> {
    fn message(&mut self, message: &Message<'_, 'p>) {
        self.renderer.message(message, Rows::of_match(), &mut self.part, &mut |_| {});
        drop(self.analysis.merge(&mut self.part));
    }

    fn event(&mut self, event: &Event) {
        self.renderer.event(event, &mut self.part);
        drop(self.analysis.merge(&mut self.part));
    }

    fn finish(mut self: Box<Self>, names: &TopicNames) -> Inferred {
        self.analysis.last_topics(names.clone());
        drop(self.analysis.finish());
        Inferred { topics: self.analysis.models().names.topics().inferred(), groups: groups_in(&self.analysis) }
    }
}

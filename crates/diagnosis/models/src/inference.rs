//! Finds the [inferred names](Inference) of topics and the [`groups`] of fetches, for the commands and filters that don't read
//! the models themselves.

pub mod groups;

use std::io;

use kafkascope_pipeline::{self as pipeline, Inferred, Inferrer, Input, Part, Renderer, Report, Rows};
use kafkascope_protocol::dissect::{FaultSummary, Inference, TopicNames};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_traffic::conversation::{Event, Message};

use crate::model::{Follower, Observations, Observer};
use crate::observation::Needs;

fn needs() -> Needs {
    Needs { partitions: true, ..Needs::default() }
}

/// Reads all of an input, which takes about as long as its statistics.
pub fn infer<'p>(input: Input<'_, 'p>, catalog: &'p Catalog) -> Vec<Inference> {
    let mut report = InferenceReport::new(catalog);
    // Only writing could fail.
    drop(pipeline::run(input, &mut report));
    report.inferences()
}

/// Gives all messages to the model of partitions.
#[derive(Debug)]
pub struct InferenceReport<'p> {
    catalog: &'p Catalog,
    follower: Follower<'p>,
}

impl<'p> InferenceReport<'p> {
    pub fn new(catalog: &'p Catalog) -> Self {
        Self { catalog, follower: Follower::new(needs()) }
    }

    /// The inferences that the messages came with, and those that they allow.
    pub fn inferences(mut self) -> Vec<Inference> {
        self.follower.infer_topics();
        self.follower.models.names.topics().inferred()
    }
}

impl<'p> Report<'p> for InferenceReport<'p> {
    type Renderer = InferenceRenderer<'p>;

    fn renderer(&self) -> InferenceRenderer<'p> {
        let show_secrets = false;
        InferenceRenderer(self.follower.observer(self.catalog, show_secrets))
    }

    fn merge(&mut self, part: &mut Observations<'p>) -> io::Result<()> {
        self.follower.merge(part, &mut ());
        Ok(())
    }
}

#[derive(Debug)]
pub struct InferenceRenderer<'p>(Observer<'p>);

impl<'p> Renderer<'p> for InferenceRenderer<'p> {
    type Part = Observations<'p>;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        _: Rows<'_>,
        part: &mut Observations<'p>,
        _: &mut dyn FnMut(&mut Observations<'p>),
    ) -> FaultSummary {
        let observation = self.0.read(message, part);
        if needs().concerns(&observation) {
            Observer::add(message, observation, part);
        } else {
            part.discard(observation);
        }
        FaultSummary::default()
    }

    fn event(&mut self, event: &Event, part: &mut Observations<'p>) {
        part.add_event(event);
    }
}

impl Part for Observations<'_> {
    fn size(&self) -> usize {
        Observations::size(self)
    }
}

/// Follows input that can be read only once, on the reading thread.
struct StreamInferrer<'p> {
    report: InferenceReport<'p>,
    renderer: InferenceRenderer<'p>,
    part: Observations<'p>,
}

/// Creates what the pipeline needs to know which topics a filter has missed in a stream.
pub fn for_stream<'p>(catalog: &'p Catalog) -> Box<dyn Inferrer<'p> + 'p> {
    let report = InferenceReport::new(catalog);
    Box::new(StreamInferrer { renderer: report.renderer(), report, part: Observations::default() })
}

impl<'p> Inferrer<'p> for StreamInferrer<'p> {
    fn message(&mut self, message: &Message<'_, 'p>) {
        self.renderer.message(message, Rows::of_match(), &mut self.part, &mut |_| {});
        self.report.follower.merge(&mut self.part, &mut ());
    }

    fn event(&mut self, event: &Event) {
        self.renderer.event(event, &mut self.part);
        self.report.follower.merge(&mut self.part, &mut ());
    }

    fn finish(mut self: Box<Self>, names: &TopicNames) -> Inferred {
        self.report.follower.models.names.learn(names.clone());
        Inferred { topics: self.report.inferences(), ..Inferred::default() }
    }
}

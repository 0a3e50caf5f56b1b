//! Infers the names of topics for a filter, before it judges the first message that needs one.

use std::sync::atomic::{AtomicBool, Ordering};

use kafkascope_index::MessageIndex;
use kafkascope_index::scan::scan;
use kafkascope_models::inference::{self, InferenceReport};
use kafkascope_pipeline::{CaptureInput, Input, LateNameCounter};
use kafkascope_protocol::dissect::{Inference, Inferences};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::filter::Filter;

/// Makes an input fit for its filter, if that asks for topics. Files get [inferred names](on_demand), and streams count what
/// the filter misses.
pub fn for_filter<'p>(mut input: CaptureInput<'p>, catalog: &'static Catalog) -> CaptureInput<'p> {
    let Some(matcher) = input.filter.as_ref().filter(|matcher| matcher.filter().asks_for_topics()) else {
        return input;
    };
    if input.captures.description().can_look_ahead() {
        return on_demand(input, catalog);
    }
    input.late_names = Some(LateNameCounter::new(matcher.for_thread(), inference::for_stream(input.catalog)));
    input
}

/// Lets the first id that nothing else names start a pass of the models over all messages. A stream stays as it is.
pub fn on_demand<'p>(mut input: CaptureInput<'p>, catalog: &'static Catalog) -> CaptureInput<'p> {
    let Some(open) = input.captures.opener() else { return input };
    let options = input.options.clone();
    let keys = input.keys.clone();
    let topics = input.topics.clone();
    let jobs = input.jobs;
    let find = move || {
        let Some(captures) = open() else { return Vec::new() };
        let all = CaptureInput { options, keys, topics, jobs, ..CaptureInput::new(captures, catalog) };
        inference::infer(Input::Captures(Box::new(all)), catalog)
    };
    input.topics = input.topics.with_inferences(Some(Inferences::on_demand(find)));
    input
}

/// Reads all messages of an index, unless each topic that they fetch has a name.
pub fn in_index(index: &MessageIndex<'_>, cancelled: &AtomicBool) -> Vec<Inference> {
    if !index.topics().lacks_names() {
        return Vec::new();
    }
    let mut report = InferenceReport::new(index.catalog());
    scan(index, index.forgotten().messages + 1..=index.len(), cancelled, &mut report, |_| {});
    report.inferences()
}

/// Whether a filter may select more messages of an index after [`prepare_index`].
pub fn is_due(index: &MessageIndex<'_>, filter: &Filter) -> bool {
    let topics = index.topics();
    // Reports don't infer on their own once the index has done so.
    (filter.asks_for_topics() || topics.may_infer()) && topics.lacks_names() && index.inferred_from() != index.len()
}

/// Gives an index the names that a filter needs.
pub fn prepare_index(index: &MessageIndex<'_>, filter: &Filter, cancelled: &AtomicBool) {
    if !is_due(index, filter) {
        return;
    }
    let messages = index.len();
    let inferences = in_index(index, cancelled);
    if !cancelled.load(Ordering::Relaxed) {
        index.use_inferences(inferences, messages);
    }
}

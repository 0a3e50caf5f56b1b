//! Lets the models infer the names of topics and the groups of fetches, before a filter or a column needs the first one.

use std::sync::atomic::{AtomicBool, Ordering};

use kafkascope_index::scan::scan;
use kafkascope_index::{MessageBuffer, MessageIndex};
use kafkascope_models::inference::{self, InferenceReport, groups};
use kafkascope_pipeline::{CaptureInput, Inferrer, Input, MessageInput};
use kafkascope_protocol::dissect::{FetchGroups, Inference, Inferences};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::filter::Filter;

/// What finds out at the end of a stream which `names` or `groups` it has lacked.
pub(crate) fn for_stream<'p>(catalog: &'p Catalog, names: bool, groups: bool) -> Option<Box<dyn Inferrer<'p> + 'p>> {
    if groups { Some(groups::for_stream(catalog)) } else { names.then(|| inference::for_stream(catalog)) }
}

/// Lets the first id that nothing else names start a pass of the models over all messages. A stream stays as it is.
pub(crate) fn topics_on_demand<'p>(mut input: CaptureInput<'p>, catalog: &'static Catalog) -> CaptureInput<'p> {
    let Some(reopen) = second_pass(&input, catalog) else { return input };
    let find = move || reopen().map_or_default(|all| inference::infer(all, catalog));
    input.topics = input.topics.with_inferences(Some(Inferences::on_demand(find)));
    input
}

/// Lets the first question for the group of a fetch start such a pass.
pub(crate) fn groups_on_demand<'p>(mut input: CaptureInput<'p>, catalog: &'static Catalog) -> CaptureInput<'p> {
    let Some(reopen) = second_pass(&input, catalog) else { return input };
    let find = move || reopen().map_or_default(|all| groups::infer(all, catalog));
    input.topics = input.topics.with_fetch_groups(Some(FetchGroups::on_demand(find)));
    input
}

/// A function that opens all messages of an input again, unless that is a stream.
fn second_pass(
    input: &CaptureInput<'_>,
    catalog: &'static Catalog,
) -> Option<impl FnOnce() -> Option<Input<'static, 'static>> + Send + use<>> {
    let open = input.captures.opener()?;
    let options = input.options.clone();
    let keys = input.keys.clone();
    let topics = input.topics.clone();
    let jobs = input.jobs;
    Some(move || {
        let all = CaptureInput { options, keys, topics, jobs, ..CaptureInput::new(open()?, catalog) };
        Some(Input::Captures(Box::new(all)))
    })
}

/// Reads all messages of an index, unless each topic that they fetch has a name.
pub fn topics_in_index(index: &MessageIndex<'_>, cancelled: &AtomicBool) -> Vec<Inference> {
    if !index.topics().lacks_names() {
        return Vec::new();
    }
    let mut report = InferenceReport::new(index.catalog());
    scan(index, index.forgotten().messages + 1..=index.len(), cancelled, &mut report, |_| {});
    report.inferences()
}

/// Whether a filter may select more messages of an index after [`prepare_index`].
pub fn is_due(index: &MessageIndex<'_>, filter: &Filter) -> bool {
    are_topics_due(index, filter) || filter.asks_for_groups() && are_groups_due(index)
}

fn are_topics_due(index: &MessageIndex<'_>, filter: &Filter) -> bool {
    let topics = index.topics();
    // Reports don't infer on their own once the index has done so.
    (filter.asks_for_topics() || topics.may_infer()) && topics.lacks_names() && index.inferred_from() != index.len()
}

/// Whether more fetches of an index may have a group after [`prepare_groups`].
pub fn are_groups_due(index: &MessageIndex<'_>) -> bool {
    index.groups_inferred_from() != index.len()
}

/// Gives an index the names and groups that a filter needs.
pub fn prepare_index(index: &MessageIndex<'_>, filter: &Filter, cancelled: &AtomicBool) {
    if filter.asks_for_groups() {
        prepare_groups(index, cancelled);
    }
    if !are_topics_due(index, filter) {
        return;
    }
    let messages = index.len();
    let inferences = topics_in_index(index, cancelled);
    if !cancelled.load(Ordering::Relaxed) {
        index.use_inferences(inferences, messages);
    }
}

/// Gives an index the groups of its fetches.
pub fn prepare_groups(index: &MessageIndex<'_>, cancelled: &AtomicBool) {
    if !are_groups_due(index) {
        return;
    }
    let last = index.len();
    // A member that has crashed only gives up its partitions with its connection.
    let (events, _) = index.events(0, last);
    let all = MessageInput {
        catalog: index.catalog(),
        start: index.status().first,
        events,
        jobs: index.jobs(),
        batch_outcomes: None,
        read: Box::new(|process| {
            let mut buffer = MessageBuffer::sequential();
            for number in index.forgotten().messages + 1..=last {
                let is_done = index.message(number, &mut buffer).is_ok_and(|message| !process(&message));
                if is_done || cancelled.load(Ordering::Relaxed) {
                    return;
                }
            }
        }),
    };
    let groups = groups::infer(Input::Messages(all), index.catalog());
    if !cancelled.load(Ordering::Relaxed) {
        index.use_fetch_groups(groups, last);
    }
}

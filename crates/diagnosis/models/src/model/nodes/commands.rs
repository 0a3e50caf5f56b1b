//! The outcome of an administrator's request, such as `CreateTopics` or `AlterConfigs`.

use crate::model::{EventKind, Subject, Timeline};
use crate::observation::{EventType, Field, Observation, Symbol, Symbols};

/// The most topics or other resources of one request that its event names.
const MAX_NAMES: usize = 64;

/// Adds the event of a request that asks for a change.
pub(super) fn record(
    request: &Observation<'_>,
    response: &Observation<'_>,
    names: &mut Symbols,
    timeline: &mut Timeline,
) {
    let Some((kind, summary)) = &request.command else { return };
    let is_dry_run = request.top().int(Field::ValidateOnly) == Some(1);
    if is_dry_run {
        return;
    }
    let mut topics = accepted_topics(request, response);
    let mut single_topic = request.single(Field::Topic);
    if *kind == EventType::TopicCreated {
        // Until the response, the name of a topic that is created again still means the deleted one.
        for topic in topics.iter_mut().chain(&mut single_topic) {
            *topic = names.add_namesake_at(*topic, response.time);
        }
    }
    let resources =
        [Field::Topic, Field::Group, Field::Resource].into_iter().flat_map(|field| names_in(request, field));
    let command = EventKind::Command {
        kind: *kind,
        resources: resources.take(MAX_NAMES).collect(),
        summary: summary.clone(),
        error: response.error(),
        is_refused: is_wholly_refused(request, response),
        topics,
        connection: request.connection,
    };
    let subject =
        Subject { group: request.single(Field::Group), topic: single_topic, ..Subject::of(request.instance()) };
    timeline.add(subject, command, request.reference());
}

/// The topics of a request that no error concerns. An error without a topic may concern any of them.
fn accepted_topics(request: &Observation<'_>, response: &Observation<'_>) -> Box<[Symbol]> {
    let failed: Option<Vec<Symbol>> = response.rows_with(Field::Error).map(|(row, _)| row.name(Field::Topic)).collect();
    let Some(failed) = failed else { return Box::default() };
    names_in(request, Field::Topic).take(MAX_NAMES).filter(|topic| !failed.contains(topic)).collect()
}

/// Whether the response has a top-level error, or as many errors as the request has parts.
fn is_wholly_refused(request: &Observation<'_>, response: &Observation<'_>) -> bool {
    if response.top().get(Field::Error).is_some() {
        return true;
    }
    let errors = response.rows_with(Field::Error).count();
    let parts = [Field::Partition, Field::Topic, Field::Resource, Field::Group];
    errors > 0 && parts.into_iter().all(|part| request.rows_with(part).count() <= errors)
}

fn names_in(message: &Observation<'_>, field: Field) -> impl Iterator<Item = Symbol> {
    message.rows_with(field).filter_map(|(_, fact)| fact.name())
}

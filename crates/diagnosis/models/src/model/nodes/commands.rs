//! The outcome of an administrator's request, such as `CreateTopics` or `AlterConfigs`.

use foldhash::{HashMap, HashSet};

use crate::model::{EventKind, MAX_RESOURCES, Subject, Timeline};
use crate::observation::{Change, EventType, Field, Observation, Resource, Symbol, Symbols};

/// Adds the events of a request that asks for changes: one for each resource of settings and for each ACL, and otherwise
/// one for the whole request.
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
    if request.changes.is_empty() {
        record_whole(*kind, summary, request, response, names, timeline);
    } else {
        record_each(*kind, request, response, names, timeline);
    }
}

fn record_each(
    kind: EventType,
    request: &Observation<'_>,
    response: &Observation<'_>,
    names: &mut Symbols,
    timeline: &mut Timeline,
) {
    let by_owner: HashMap<_, &Change> =
        response.changes.iter().filter_map(|answer| Some((answer.owner.as_ref()?, answer))).collect();
    for (position, change) in request.changes.iter().enumerate() {
        let answer = match &change.owner {
            Some(owner) => by_owner.get(owner).copied(),
            None => response.changes.get(position),
        };
        // Only the response says which ACLs a filter has deleted.
        let mentioned = change.resources.iter().chain(answer.into_iter().flat_map(|answer| &answer.resources));
        let mut resources: Vec<Resource> = mentioned.map(|name| names.add_resource(name, request.cluster)).collect();
        resources.sort_unstable();
        resources.dedup();
        resources.truncate(MAX_RESOURCES);
        let subject = match *resources {
            [resource] => Subject::of(request.instance()).resource(resource),
            _ => Subject::of(request.instance()),
        };
        let error = answer.map_or_else(|| response.error(), |answer| answer.error);
        let command = EventKind::Command {
            kind,
            resources: resources.into(),
            summary: change.text.as_str().into(),
            error,
            is_refused: error.is_some() && (answer.is_some() || request.changes.len() == 1),
            topics: Box::default(),
            connection: request.connection,
        };
        timeline.add(subject, command, request.reference());
    }
}

fn record_whole(
    kind: EventType,
    summary: &str,
    request: &Observation<'_>,
    response: &Observation<'_>,
    names: &mut Symbols,
    timeline: &mut Timeline,
) {
    let mut named_topics: Vec<Symbol> = names_in(request, Field::Topic).take(MAX_RESOURCES).collect();
    let mut topics = accepted_topics(&named_topics, response);
    let mut single_topic = request.single(Field::Topic);
    if kind == EventType::TopicCreated {
        // Until the response, the name of a topic that is created again still means the deleted one.
        for topic in named_topics.iter_mut().chain(&mut topics).chain(&mut single_topic) {
            *topic = names.add_namesake_at(*topic, response.time);
        }
    }
    let groups = names_in(request, Field::Group).map(Resource::Group);
    let command = EventKind::Command {
        kind,
        resources: groups.chain(named_topics.into_iter().map(Resource::Topic)).take(MAX_RESOURCES).collect(),
        summary: summary.into(),
        error: response.error(),
        is_refused: is_wholly_refused(request, response),
        topics,
        connection: request.connection,
    };
    let subject =
        Subject { group: request.single(Field::Group), topic: single_topic, ..Subject::of(request.instance()) };
    timeline.add(subject, command, request.reference());
}

/// Those of some topics that no error concerns. An error without a topic may concern any of them.
fn accepted_topics(topics: &[Symbol], response: &Observation<'_>) -> Box<[Symbol]> {
    let failed: Option<HashSet<Symbol>> =
        response.rows_with(Field::Error).map(|(row, _)| row.name(Field::Topic)).collect();
    let Some(failed) = failed else { return Box::default() };
    topics.iter().copied().filter(|topic| !failed.contains(topic)).collect()
}

/// Whether the response has a top-level error, or as many errors as the request has parts.
fn is_wholly_refused(request: &Observation<'_>, response: &Observation<'_>) -> bool {
    if response.top().get(Field::Error).is_some() {
        return true;
    }
    let errors = response.rows_with(Field::Error).count();
    let parts = [Field::Partition, Field::Topic, Field::Group];
    errors > 0 && parts.into_iter().all(|part| request.rows_with(part).count() <= errors)
}

fn names_in(message: &Observation<'_>, field: Field) -> impl Iterator<Item = Symbol> {
    message.rows_with(field).filter_map(|(_, fact)| fact.name())
}

//! What changed just before a problem began.

use std::cmp::Reverse;

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_models::observation::{EventType, Instance, Resource, Symbol, Symbols};
use kafkascope_models::scene::{Evidence, Folded, StoryEvent, fold};

use crate::case::Case;
use crate::context::Context;

/// A margin: most effects show by the time that a request times out.
const WINDOW: Duration = Duration::from_seconds(30);
const MAX_SHOWN: usize = 3;
/// Only this many changes are examined for each case, so that the work stays linear.
const MAX_CANDIDATES: usize = 256;

/// A change before a finding. It may be a coincidence.
#[derive(Debug, Clone)]
pub struct Precursor {
    pub time: Time,
    pub kind: &'static str,
    /// One sentence, escaped.
    pub summary: String,
    pub evidence: Evidence,
}

/// How a change is related to a case, the likeliest cause first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Relation {
    /// Somebody has changed the cluster, or something has happened to a node.
    ClusterChange,
    /// Something has happened to the case's own client, group or transaction.
    OwnTrouble,
    /// A single partition has changed, which is mostly an effect itself.
    PartitionChange,
}

struct Candidate<'c> {
    change: &'c Folded<'c>,
    relation: Relation,
}

/// The events that can be precursors, in order of time.
pub(crate) fn changes(events: &[StoryEvent]) -> Vec<Folded<'_>> {
    fold(events.iter().filter(|event| event.is_change() && event.kind != EventType::LastError))
}

/// The changes that most likely have to do with a case, in order of time.
pub(crate) fn precursors(changes: &[Folded<'_>], case: &Case, cx: &Context<'_>) -> Vec<Precursor> {
    let Some(onset) = case.tally.first() else { return Vec::new() };
    let cluster = cx.cluster_of(case);
    let mut candidates = Vec::new();
    for change in just_before(changes, onset) {
        let is_in_other_cluster = change.first.cluster.zip(cluster).is_some_and(|(one, other)| one != other);
        if !is_in_other_cluster && let Some(relation) = relation(change, case, &cx.names) {
            candidates.push(Candidate { change, relation });
        }
    }
    keep_likeliest(&mut candidates);
    candidates.sort_by_key(|candidate| candidate.change.first.time);
    let describe = |Candidate { change, .. }| Precursor {
        time: change.first.time,
        kind: change.first.kind.name(),
        summary: change.summary(&cx.names),
        evidence: change.first.evidence,
    };
    candidates.into_iter().map(describe).collect()
}

/// The changes in the window before a time, the latest first.
fn just_before<'c>(changes: &'c [Folded<'c>], onset: Time) -> impl Iterator<Item = &'c Folded<'c>> {
    let (earlier, _) = changes.split_at(changes.partition_point(|change| change.first.time < onset));
    earlier.iter().rev().take(MAX_CANDIDATES).take_while(move |change| onset - change.first.time <= WINDOW)
}

/// Keeps the latest candidate of each type, and of those the few with the closest relation. The latest must come first.
fn keep_likeliest(candidates: &mut Vec<Candidate<'_>>) {
    candidates.sort_by_key(|candidate| (candidate.relation, candidate.change.first.kind));
    candidates.dedup_by_key(|candidate| candidate.change.first.kind);
    candidates.sort_by_key(|candidate| (candidate.relation, Reverse(candidate.change.first.time)));
    candidates.truncate(MAX_SHOWN);
}

/// `None` if the change has nothing to do with the case.
fn relation(change: &Folded<'_>, case: &Case, names: &Symbols) -> Option<Relation> {
    let event = change.first;
    let topic = case.subject.topic.or(case.also.topic);
    if topic.is_some_and(|topic| !change.may_concern(|other| other == topic)) {
        return None;
    }
    let is_own_trouble = match event.kind {
        EventType::Rebalance | EventType::Offsets | EventType::Abandoned | EventType::Removed => {
            event.subject.group == case.subject.group.or(case.also.group)
        }
        EventType::Abort => event.subject.transaction == case.subject.transaction,
        EventType::Error | EventType::Dns | EventType::Icmp | EventType::Disconnected | EventType::Unreachable => {
            case.tally.peers.iter().any(|(peers, _)| may_be_of(event, peers.instance))
        }
        // Neither changes anything that was in use.
        EventType::TopicCreated | EventType::Refused => return None,
        _ => return relation_of_cluster_event(event, case, topic, names),
    };
    is_own_trouble.then_some(Relation::OwnTrouble)
}

fn relation_of_cluster_event(
    event: &StoryEvent,
    case: &Case,
    topic: Option<Symbol>,
    names: &Symbols,
) -> Option<Relation> {
    // The request of an administrator must name what the case is about.
    let is_request = event.subject.client.is_some();
    if is_request && let Some(resource) = topic.or(case.subject.group).or(case.subject.transaction) {
        let mut mentioned = event.all_resources().map(Resource::name);
        return mentioned.any(|name| names.bytes(name) == names.bytes(resource)).then_some(Relation::ClusterChange);
    }
    let only_affects_its_topic =
        matches!(event.kind, EventType::TopicDeleted | EventType::Partitions | EventType::RecordsDeleted);
    if only_affects_its_topic && topic.is_none() {
        return None;
    }
    Some(if event.subject.partition.is_some() { Relation::PartitionChange } else { Relation::ClusterChange })
}

/// Whether an event is on the host of a client, and doesn't have another client id.
fn may_be_of(event: &StoryEvent, client: Instance) -> bool {
    let has_other_id = event.subject.client_id().zip(client.id).is_some_and(|(one, other)| one != other);
    event.subject.host == Some(client.host) && !has_other_id
}

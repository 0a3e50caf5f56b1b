//! Guesses which topic name belongs to a topic id, from the offsets of their partitions.
//!
//! A topic that is written by name and fetched by id is two topics until a fetch returns a known batch. If its consumer gets
//! nothing, that never happens. Equal offsets prove nothing, so the two are only shown together, and not merged.

use std::net::SocketAddr;
use std::ops::Range;

use foldhash::{HashMap, HashSet};

use super::flow::Flow;
use crate::model::Offset;
use crate::observation::{Symbol, Symbols};
use crate::scene::Ordered;

/// The number of topics that are compared at one location, so that the work stays linear.
const MAX_CANDIDATES: usize = 64;

/// What a partition has in common with itself under another name.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Location {
    broker: SocketAddr,
    partition: i64,
}

/// The offsets through which the end of a log has moved.
struct LogEnds {
    topic: Symbol,
    location: Location,
    offsets: Range<Offset>,
}

/// Sets [`Flow::alias`] in both topics of each pair.
pub(super) fn find(topics: &mut Ordered<Symbol, Flow<'_>>, names: &Symbols) {
    let only_written = topics.values().filter(|flow| flow.readers.is_empty() && names.topic_id(flow.topic).is_none());
    let mut written = HashMap::<Location, Vec<LogEnds>>::default();
    for log in only_written.flat_map(log_ends) {
        written.entry(log.location).or_default().push(log);
    }
    let unnamed = topics.values().filter(|flow| flow.producers.is_empty() && names.generation(flow.topic).is_none());
    let pairs: Vec<_> = unnamed.filter_map(|flow| Some((flow.topic, closest_topic(flow, &written)?))).collect();
    for (id, name) in pairs {
        topics.entry(id).and_modify(|flow| flow.alias = Some(name));
        topics.entry(name).and_modify(|flow| flow.alias = Some(id));
    }
}

/// Sets [`Progress::may_be_fetched_by_id`](super::Progress::may_be_fetched_by_id).
pub(super) fn mark_commits_by_name(topics: &mut Ordered<Symbol, Flow<'_>>, names: &Symbols) {
    let unnamed = topics.values().filter(|flow| names.generation(flow.topic).is_none());
    let mut fetched_by_id = HashSet::default();
    for progress in unnamed.flat_map(Flow::progress) {
        fetched_by_id.extend(progress.reader.shares.keys().map(|client| (*client, progress.number())));
    }
    let without_id = topics.values_mut().filter(|flow| names.topic_id(flow.topic).is_none());
    for progress in without_id.flat_map(|flow| &mut flow.readers).flat_map(|reader| &mut reader.partitions) {
        let has_candidate = progress.holder.is_some_and(|holder| fetched_by_id.contains(&(holder, progress.number())));
        progress.may_be_fetched_by_id = has_candidate && progress.fetched.is_none();
    }
}

fn log_ends(flow: &Flow<'_>) -> impl Iterator<Item = LogEnds> {
    flow.partitions.iter().filter_map(|inflow| {
        let ends = &inflow.partition?.ends;
        let location = Location { broker: inflow.broker()?, partition: inflow.number() };
        Some(LogEnds { topic: flow.topic, location, offsets: ends.first()?.offset..ends.last()?.offset })
    })
}

/// The written topic with the partition whose offsets are nearest to those of a growing partition of this one.
fn closest_topic(unnamed: &Flow<'_>, written: &HashMap<Location, Vec<LogEnds>>) -> Option<Symbol> {
    let mut matches = Vec::new();
    for own in log_ends(unnamed).filter(|log| !log.offsets.is_empty()) {
        let candidates = written.get(&own.location).into_iter().flatten().take(MAX_CANDIDATES);
        let distances = candidates.filter_map(|other| Some((distance(&own.offsets, &other.offsets)?, other.topic)));
        matches.extend(distances.min());
    }
    matches.into_iter().min().map(|(_, topic)| topic)
}

/// How far the starts and the ends of two ranges are apart in total. `None` unless they overlap.
fn distance(one: &Range<Offset>, other: &Range<Offset>) -> Option<u64> {
    if other.start >= one.end || one.start >= other.end {
        return None;
    }
    Some((one.start - other.start).unsigned_abs().saturating_add((one.end - other.end).unsigned_abs()))
}

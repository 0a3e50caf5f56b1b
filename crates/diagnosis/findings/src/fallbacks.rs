//! Drops the cases of last resort that another finding is already about.

use kafkascope_models::model::Subject;

use crate::case::Case;
use crate::causes::may_be;
use crate::context::Context;
use crate::info::{Area, Severity};

/// Further fallbacks are kept without a comparison, so that the work stays linear.
const MAX_COMPARED: usize = 256;

pub(crate) fn drop_covered(cx: &Context<'_>, cases: &mut Vec<Case>) {
    let mut covered = Vec::new();
    for (position, fallback) in cases.iter().enumerate().filter(|(_, case)| case.is_fallback).take(MAX_COMPARED) {
        if cases.iter().any(|other| says_more(other, fallback) && is_about_the_same(cx, other, fallback)) {
            covered.push(position);
        }
    }
    for position in covered.into_iter().rev() {
        cases.remove(position);
    }
}

/// Whether another case is certain to be shown, and is of a kind that can stand in for a fallback.
fn says_more(other: &Case, fallback: &Case) -> bool {
    // The state of a node says more than the event that led to it.
    let is_of_node = other.node.is_some() && fallback.node.is_none();
    let is_worse = other.node.is_none() && other.severity != Severity::Note && fallback.severity == Severity::Note;
    let is_more_specific = !other.is_fallback || is_of_node || is_worse;
    let stays_marked = !other.needs_harm || other.is_prominent && other.info.severity == Severity::Note;
    other.is_marked() && stays_marked && is_more_specific
}

fn is_about_the_same(cx: &Context<'_>, other: &Case, fallback: &Case) -> bool {
    let broker = other.subject.broker.or(other.also.broker);
    if fallback.node.is_some() {
        return other.node.or_else(|| cx.nodes.key_at(broker?)) == fallback.node;
    }
    if broker.is_some() && broker == fallback.subject.broker {
        return true;
    }
    let is_of_cluster = fallback.subject == Subject::ALL;
    if is_of_cluster && other.info.area == Area::Cluster {
        return true;
    }
    // Only a warning or an error explains what merely involves the same client, group or topic.
    if other.severity == Severity::Note {
        return false;
    }
    let Subject { group, topic, .. } = fallback.also;
    let has_group = group.is_some() && other.subject.group.or(other.also.group) == group;
    let has_topic = topic.is_some() && other.subject.topic.or(other.also.topic) == topic;
    has_group || has_topic || involves(other, fallback.subject) || is_of_cluster && broker.is_some()
}

/// Whether a case counts messages of a subject's client, and with its broker if it has one.
fn involves(case: &Case, subject: Subject) -> bool {
    case.tally.peers.iter().any(|(peers, _)| {
        Some(peers.instance.host) == subject.host
            && may_be(subject.client_id(), peers.instance.id)
            && may_be(subject.broker, Some(peers.broker))
    })
}

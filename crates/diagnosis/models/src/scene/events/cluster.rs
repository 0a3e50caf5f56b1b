//! The events that follow from the final state of the nodes: truncated replicas, and topics that exist again.

use std::fmt::Write;

use foldhash::HashSet;

use super::draft::Draft;
use crate::model::Subject;
use crate::observation::EventType;
use crate::scene::replicated;

pub(super) fn add_events(draft: &mut Draft<'_>) {
    add_truncated_replicas(draft);
    add_recreated_topics(draft);
}

fn add_truncated_replicas(draft: &mut Draft<'_>) {
    for (replica, divergence) in draft.models.nodes.divergences() {
        let offsets = &divergence.offsets;
        let text = format!("replica {} was told to truncate its log", replica.node);
        let subject = Subject::ALL.place(replica.place);
        let Some(event) = draft.add_repeated(&divergence.responses, EventType::Truncated, subject, &text) else {
            continue;
        };
        // The model only keeps the largest range.
        let which = if divergence.responses.count > 1 { ", once" } else { "" };
        let _ = write!(event.text, "{which} from offset {} to {}", offsets.end, offsets.start);
    }
}

/// With `auto.create.topics.enable`, any client that asks for a deleted topic may create it again.
fn add_recreated_topics(draft: &mut Draft<'_>) {
    let models = draft.models;
    let names = &models.names;
    let mut reported = HashSet::default();
    for ((topic, _), leadership) in replicated(models) {
        // The first partition speaks for its topic.
        if !reported.insert(topic) {
            continue;
        }
        let Some(deleted) = names.predecessor(topic).and_then(|lifetime| lifetime.deleted) else { continue };
        let listing = leadership.since();
        if listing.time > deleted {
            let pause = listing.time - deleted;
            let text = format!("topic {} exists again, {pause} after it was deleted", names.quoted(topic));
            draft.add(listing, EventType::TopicRecreated, Subject::ALL.topic(topic), text).is_notable = true;
        }
    }
}

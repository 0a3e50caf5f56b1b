//! The events of groups: members that come and go, their assignments, and offsets that a tool has set.

use std::collections::BTreeMap;

use kafkascope_protocol::protocol::ApiKey;

use super::draft::{Draft, as_user};
use crate::model::{MemberState, Models, Offset, Subject};
use crate::observation::{EventType, Place, Reference};
use crate::scene::{Description, Ordered, Profile};

/// A tool sets offsets with one request, and this leaves room for a retry.
const MAX_COMMITS_OF_TOOL: u64 = 2;
/// The partitions of a topic whose new offsets an event lists.
const MAX_SHOWN_OFFSETS: usize = 32;

/// The partitions of one event, and the message that shows it.
struct PartitionList {
    message: Reference,
    places: Vec<Place>,
}

impl PartitionList {
    fn new(message: Reference) -> Self {
        Self { message, places: Vec::new() }
    }
}

pub(super) fn add_events(draft: &mut Draft<'_>, description: &Description<'_>) {
    add_offset_resets(draft, description);
    add_memberships(draft);
    add_assignments(draft);
}

/// The offsets that one request has set in a topic.
struct TopicReset {
    request: Reference,
    /// The offset of each partition.
    offsets: BTreeMap<i64, Offset>,
    follows_omitted: bool,
}

/// Adds the commits of clients that neither are members nor consume.
fn add_offset_resets(draft: &mut Draft<'_>, description: &Description<'_>) {
    let Models { names, partitions, .. } = draft.models;
    let mut resets = Ordered::<_, TopicReset>::default();
    for (&(group, (topic, partition)), committed) in partitions.commits.all.rows() {
        for committer in &committed.committers {
            let Some(client) = description.clients.get(&committer.peers.instance) else { continue };
            if client.consumer.is_some() || commits_like_consumer(client) {
                continue;
            }
            for reset in &committer.resets {
                let key = (client.instance, group, topic, reset.request.message);
                let new = TopicReset { request: reset.request, offsets: BTreeMap::new(), follows_omitted: false };
                let of_topic = resets.entry(key).or_insert(new);
                of_topic.offsets.insert(partition, reset.offset);
                of_topic.follows_omitted |= reset.follows_omitted;
            }
        }
    }
    for ((instance, group, topic, _), reset) in resets {
        let user = as_user(description.clients.get(&instance).and_then(Profile::user), names);
        let text = format!("set the offsets of group {} in {}", names.quoted(group), reset.text(&names.text(topic)));
        let omission = if reset.follows_omitted { ", after further resets that aren't listed" } else { "" };
        let subject = Subject::of(instance).group(group).topic(topic);
        draft.add(reset.request, EventType::Offsets, subject, format!("{text}{user}{omission}")).is_command = true;
    }
}

impl TopicReset {
    /// `orders[0] to 47, orders[1] to 12`.
    fn text(&self, topic: &str) -> String {
        let shown = self.offsets.iter().take(MAX_SHOWN_OFFSETS);
        let list: Vec<String> =
            shown.map(|(partition, offset)| format!("{topic}[{partition}] to {}", offset.get())).collect();
        match self.offsets.len() - list.len() {
            0 => list.join(", "),
            more => format!("{} and {more} more", list.join(", ")),
        }
    }
}

/// Whether a client keeps moving its offsets forward. A consumer that assigns partitions itself may be fetching from brokers
/// outside the capture.
fn commits_like_consumer(client: &Profile<'_>) -> bool {
    let commits = client.activity.calls(ApiKey::OFFSET_COMMIT).map_or(0, |calls| calls.requests);
    commits > MAX_COMMITS_OF_TOOL && client.advance > 0 && client.retreats == 0
}

fn add_memberships(draft: &mut Draft<'_>) {
    let models @ Models { names, groups, .. } = draft.models;
    for membership in groups.memberships() {
        let subject = Subject::of(membership.instance).group(membership.group);
        let group = format!("group {}", names.quoted(membership.group));
        if let Some(join) = &membership.joined {
            let text = format!("joined {group} in generation {}", join.generation);
            draft.add(join.response, EventType::Joined, subject, text);
        }
        match models.member_state(membership) {
            Some(MemberState::Left(leave)) => {
                let reason = leave.reason.map(|reason| format!(" with the reason {}", names.quoted(reason)));
                draft.add(
                    leave.request,
                    EventType::Left,
                    subject,
                    format!("left {group}{}", reason.unwrap_or_default()),
                );
            }
            Some(MemberState::Removed(Some(response))) => {
                draft.add(response, EventType::Removed, subject, format!("was removed from {group}")).is_notable = true;
            }
            Some(MemberState::Disconnected(close)) => {
                // This isn't notable: static members and Kafka Streams do it on purpose.
                draft.add(close, EventType::Abandoned, subject, format!("disconnected without leaving {group}"));
            }
            Some(MemberState::Active | MemberState::Removed(None)) | None => {}
        }
    }
}

/// Adds one event for all partitions that a message has assigned to a member, and one for all that it has revoked.
fn add_assignments(draft: &mut Draft<'_>) {
    let Models { names, groups, .. } = draft.models;
    let mut changes = Ordered::<_, PartitionList>::default();
    for (place, tenure) in groups.owners().all() {
        let member = Subject::of(tenure.instance).group(tenure.group);
        let mut note = |kind: EventType, message: Reference| {
            changes.entry((kind, member, message.message)).or_insert(PartitionList::new(message)).places.push(place);
        };
        note(EventType::Assigned, tenure.from);
        if let Some(until) = tenure.until {
            note(EventType::Revoked, until);
        }
    }
    for ((kind, member, _), change) in changes {
        let verb = if kind == EventType::Assigned { "was assigned" } else { "gave up" };
        draft.add(change.message, kind, member, format!("{verb} {}", names.places(change.places)));
    }
}

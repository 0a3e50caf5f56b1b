//! The getters of those fields of messages that take more than a line.

use std::sync::Arc;

use kafkascope_protocol::protocol::{Catalog, Meaning, SchemaKind, Side, Type};
use kafkascope_traffic::conversation::{Message, MessageKind};

use crate::filter::resource;
use crate::filter::role::{BatchRole, Candidate, Role};

/// What `api` is for a bare SASL token, which has no API key.
pub(in crate::filter) const SASL_TOKEN: &str = "SaslToken";

pub(super) fn api_name<'c>(message: &Message<'_, '_>, catalog: &'c Catalog) -> Option<&'c str> {
    if message.kind == MessageKind::SaslToken {
        return Some(SASL_TOKEN);
    }
    Some(&catalog.api(message.key()?)?.name)
}

pub(super) fn size(message: &Message<'_, '_>) -> Option<i64> {
    i64::try_from(message.size()).ok()
}

/// The message, if it goes in this direction.
pub(super) fn on_side<'m, 'a, 'p>(message: &'m Message<'a, 'p>, side: Side) -> Option<&'m Message<'a, 'p>> {
    (message.side() == side).then_some(message)
}

/// The name of the capture that has its last byte.
pub(super) fn source(message: &Message<'_, '_>) -> Option<Arc<[u8]>> {
    let capture = message.chunks.last().map_or(0, |chunk| chunk.place.capture);
    message.names.capture(capture).map(Arc::from)
}

pub(super) fn software(candidate: &Candidate<'_>) -> Option<Role> {
    if &*candidate.plan.name != "ApiVersionsRequest" {
        return None;
    }
    match candidate.key() {
        "clientSoftwareName" => Some(Role::SoftwareName),
        "clientSoftwareVersion" => Some(Role::SoftwareVersion),
        _ => None,
    }
}

pub(super) fn throttle(candidate: &Candidate<'_>) -> Option<Role> {
    let is_top_level = candidate.keys.len() <= 1;
    (is_top_level && candidate.key() == "throttleTimeMs").then_some(Role::Milliseconds)
}

pub(super) fn topic(candidate: &Candidate<'_>) -> Option<Role> {
    let is_topic = candidate.means(Meaning::Topic) || candidate.means(Meaning::TopicId);
    if is_topic { Some(Role::Topic) } else { in_resource(candidate) }
}

pub(super) fn partition(candidate: &Candidate<'_>) -> Option<Role> {
    candidate.means(Meaning::Partition).then_some(Role::Number)
}

pub(super) fn group(candidate: &Candidate<'_>) -> Option<Role> {
    let is_group = candidate.means(Meaning::Group) || is_coordinator_key(candidate);
    if is_group { Some(Role::Text) } else { in_resource(candidate) }
}

pub(super) fn transaction(candidate: &Candidate<'_>) -> Option<Role> {
    let is_transaction = candidate.means(Meaning::Transaction) || is_coordinator_key(candidate);
    if is_transaction { Some(Role::Text) } else { in_resource(candidate) }
}

fn in_resource(candidate: &Candidate<'_>) -> Option<Role> {
    resource::is_in_field(candidate.plan, candidate.field).then_some(Role::Resource)
}

/// Whether the candidate names the group or transaction whose coordinator is looked up.
fn is_coordinator_key(candidate: &Candidate<'_>) -> bool {
    resource::is_lookup(candidate.plan) && matches!(candidate.key(), "key" | "coordinatorKeys")
}

pub(super) fn producer_id(candidate: &Candidate<'_>) -> Option<Role> {
    if candidate.means(Meaning::Producer) {
        return Some(Role::Number);
    }
    candidate.in_batches(BatchRole::ProducerIds)
}

pub(super) fn offset(candidate: &Candidate<'_>) -> Option<Role> {
    match (candidate.ty, candidate.key()) {
        (Type::Int64, "fetchOffset") => Some(Role::FetchOffset),
        (Type::Int64, "offset" | "committedOffset" | "baseOffset") => Some(Role::Number),
        // The offsets that a producer sends are placeholders. Only the response has those in the log.
        _ if candidate.plan.kind == SchemaKind::Request => None,
        _ => candidate.in_batches(BatchRole::Offsets),
    }
}

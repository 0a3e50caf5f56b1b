//! The protocols of groups, and the APIs that belong to them.

use kafkascope_protocol::protocol::ApiKey;

use crate::observation::{Field, Observation};

/// With this epoch, a heartbeat asks to join.
pub(super) const JOIN_EPOCH: i64 = 0;

/// How the members of a group coordinate, named like the setting `group.protocol` of consumers.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum GroupProtocol {
    /// Only offsets were committed or fetched.
    #[default]
    Unknown,
    Classic,
    Consumer,
    Share,
    Streams,
}

impl GroupProtocol {
    pub fn name(self) -> Option<&'static str> {
        match self {
            Self::Unknown => None,
            Self::Classic => Some("classic"),
            Self::Consumer => Some("consumer"),
            Self::Share => Some("share"),
            Self::Streams => Some("streams"),
        }
    }

    /// The protocol that an API belongs to.
    pub(in crate::model) fn of(key: Option<ApiKey>) -> Self {
        match key {
            Some(ApiKey::JOIN_GROUP | ApiKey::SYNC_GROUP | ApiKey::HEARTBEAT | ApiKey::LEAVE_GROUP) => Self::Classic,
            Some(ApiKey::CONSUMER_GROUP_HEARTBEAT) => Self::Consumer,
            Some(ApiKey::SHARE_GROUP_HEARTBEAT | ApiKey::SHARE_FETCH | ApiKey::SHARE_ACKNOWLEDGE) => Self::Share,
            Some(ApiKey::STREAMS_GROUP_HEARTBEAT) => Self::Streams,
            _ => Self::Unknown,
        }
    }
}

/// Whether requests of an API join, keep or leave a group in the protocols without JoinGroup.
pub fn is_heartbeat(key: Option<ApiKey>) -> bool {
    matches!(
        key,
        Some(ApiKey::CONSUMER_GROUP_HEARTBEAT | ApiKey::SHARE_GROUP_HEARTBEAT | ApiKey::STREAMS_GROUP_HEARTBEAT)
    )
}

/// Whether requests of an API join, keep or leave a group in any protocol.
pub(in crate::model) fn is_about_membership(key: Option<ApiKey>) -> bool {
    is_heartbeat(key) || GroupProtocol::of(key) == GroupProtocol::Classic
}

/// Whether a request has the fields that say who sends it and what it asks for. Its end may be cut off.
pub(super) fn shows_intent(request: &Observation<'_>) -> bool {
    match request.key {
        _ if request.is_decoded => true,
        Some(ApiKey::JOIN_GROUP) => request.has(Field::ProtocolType),
        Some(ApiKey::LEAVE_GROUP) => request.has(Field::Member),
        _ => request.has(Field::Member) && request.has(Field::Generation),
    }
}

pub(super) fn is_commit(key: Option<ApiKey>) -> bool {
    matches!(key, Some(ApiKey::OFFSET_COMMIT | ApiKey::TXN_OFFSET_COMMIT))
}

pub(super) fn is_for_coordinator(key: Option<ApiKey>) -> bool {
    is_about_membership(key) || is_commit(key) || key == Some(ApiKey::OFFSET_FETCH)
}

/// The number of topics in the assignment of a response, if it has an assignment.
pub(super) fn assigned_topics(response: &Observation<'_>) -> Option<i64> {
    response.top().int(Field::Assigned).or_else(|| {
        let (_, topics) = response.rows_with(Field::Assigned).next()?;
        Some(topics.int())
    })
}

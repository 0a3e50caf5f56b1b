//! Groups and their rebalances.
//!
//! Responses don't contain the group id, so they are paired with their requests.

use foldhash::HashMap;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_traffic::conversation::Message;

use crate::bounded::{Name, NameRef, Names, Table};

const SHARE_GROUP_HEARTBEAT: ApiKey = ApiKey(76);
const SHARE_FETCH: ApiKey = ApiKey(78);
const SHARE_ACKNOWLEDGE: ApiKey = ApiKey(79);
const STREAMS_GROUP_HEARTBEAT: ApiKey = ApiKey(88);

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

    /// Learns from a request that names the group.
    pub(super) fn learn(&mut self, key: Option<ApiKey>) {
        let protocol = match key {
            Some(ApiKey::JOIN_GROUP | ApiKey::SYNC_GROUP | ApiKey::HEARTBEAT | ApiKey::LEAVE_GROUP) => Self::Classic,
            Some(ApiKey::CONSUMER_GROUP_HEARTBEAT) => Self::Consumer,
            Some(SHARE_GROUP_HEARTBEAT | SHARE_FETCH | SHARE_ACKNOWLEDGE) => Self::Share,
            Some(STREAMS_GROUP_HEARTBEAT) => Self::Streams,
            _ => Self::Unknown,
        };
        *self = protocol.max(*self);
    }
}

/// A message that can be part of a rebalance.
#[derive(Debug, Clone, Copy)]
pub(super) enum GroupEvent {
    Request { index: u64, group: u32, generation: i64 },
    Response(GroupResponse),
}

#[derive(Debug, Clone, Copy)]
pub(super) struct GroupResponse {
    request: u64,
    key: ApiKey,
    /// When the request was sent.
    start: Time,
    end: Time,
    generation: i64,
    has_failed: bool,
}

impl GroupEvent {
    pub(super) fn is_tracked(key: ApiKey) -> bool {
        matches!(
            key,
            ApiKey::JOIN_GROUP
                | ApiKey::SYNC_GROUP
                | ApiKey::CONSUMER_GROUP_HEARTBEAT
                | SHARE_GROUP_HEARTBEAT
                | STREAMS_GROUP_HEARTBEAT
        )
    }

    pub(super) fn new(
        message: &Message<'_, '_>,
        group: Option<u32>,
        generation: i64,
        has_failed: bool,
    ) -> Option<Self> {
        if message.side() == Side::Request {
            return Some(Self::Request { index: message.index, group: group?, generation });
        }
        let (request, key, end) = (message.request?, message.key()?, message.time);
        let start = end.after(request.latency.saturating_neg());
        Some(Self::Response(GroupResponse { request: request.request, key, start, end, generation, has_failed }))
    }
}

/// Statistics of a group.
#[derive(Debug, Default)]
pub struct Group {
    pub protocol: GroupProtocol,
    pub members: u64,
    /// First and last generation or epoch.
    pub generations: Option<(i64, i64)>,
    /// Generations that members joined.
    pub rebalances: u64,
    /// Longest time from the first `JoinGroup` request to the last `SyncGroup` response of a generation, in
    /// nanoseconds. Newer protocols have no such pause.
    pub longest_rebalance: Option<i64>,
    /// The latest generation that members joined.
    joined: i64,
    /// Start and end of that rebalance so far.
    times: (Time, Time),
}

impl Group {
    fn respond(&mut self, response: &GroupResponse, requested: i64) {
        let generation = if response.key == ApiKey::SYNC_GROUP { requested } else { response.generation };
        if response.has_failed || generation <= 0 {
            return;
        }
        let is_classic = matches!(response.key, ApiKey::JOIN_GROUP | ApiKey::SYNC_GROUP);
        let is_new = match response.key {
            ApiKey::JOIN_GROUP => generation != self.joined,
            ApiKey::SYNC_GROUP => false,
            // The epoch of a member changes when it has a new assignment.
            _ => generation > requested && generation > self.joined,
        };
        if is_new {
            self.rebalances += 1;
            self.joined = generation;
            self.times = (response.start, response.end);
        }
        if is_classic && generation == self.joined {
            self.times = (self.times.0.min(response.start), self.times.1.max(response.end));
            self.longest_rebalance = self.longest_rebalance.max(Some(self.times.1.since(self.times.0)));
        }
    }
}

/// Groups and generations of requests that have no response yet.
#[derive(Debug, Default)]
pub(super) struct PendingRequests(HashMap<u64, (u32, i64)>);

/// Maximum number of requests to remember. Some never get a response.
const MAX_PENDING: usize = 1 << 16;

impl PendingRequests {
    pub(super) fn add(&mut self, groups: &mut Table<Name, Group>, event: &GroupEvent, names: &Names) {
        match event {
            GroupEvent::Request { index, group, generation } if self.0.len() < MAX_PENDING => {
                let NameRef(name) = names.get(*group);
                self.0.insert(*index, (groups.named(NameRef(name)).0, *generation));
            }
            GroupEvent::Request { .. } => {}
            GroupEvent::Response(response) => {
                if let Some((group, generation)) = self.0.remove(&response.request) {
                    groups.at(group).respond(response, generation);
                }
            }
        }
    }
}

//! Members of groups that send heartbeats, but neither fetch nor make progress.

use foldhash::{HashMap, HashSet};
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;

use super::flow::Flow;
use crate::model::{Calls, Models};
use crate::observation::{Instance, Symbol};
use crate::scene::{Description, Ordered, Profile};

/// A member is only idle after this many times its longest pause between fetches. It is a margin for slow consumers.
const PAUSE_MARGIN: i64 = 2;

#[derive(Debug, Clone)]
pub struct IdleMember {
    pub instance: Instance,
    pub group: Symbol,
    /// Its last fetch, advancing commit or assignment, or its first heartbeat if that came later.
    pub since: Time,
    /// Its last heartbeat.
    pub until: Time,
    pub has_fetched: bool,
    /// An assignment or a commit shows that it has partitions.
    pub has_partitions: bool,
    /// Another member of its group, whose commits move on.
    pub sibling: Option<Instance>,
    /// Number of captured members of its group.
    pub members: u64,
    /// Number of partitions that its group is known to read.
    pub partitions: u64,
    /// Some of the group's partitions have no known owner, and may be quiet partitions of this member.
    pub has_unowned_partitions: bool,
}

/// The clients that went on sending heartbeats after their last sign of work. Rules decide how long is too long.
pub(super) fn members(topics: &Ordered<Symbol, Flow<'_>>, description: &Description<'_>) -> Vec<IdleMember> {
    let live: Vec<LiveMember<'_>> = description.clients.values().filter_map(LiveMember::of).collect();
    let census = Census::take(description.models, topics, &live);
    live.iter().filter_map(|member| member.if_idle(description.models, &census)).collect()
}

/// A client in exactly one group, whose coordinator accepts its heartbeats.
struct LiveMember<'a> {
    client: &'a Profile<'a>,
    group: Symbol,
    heartbeats: &'a Calls,
}

impl<'a> LiveMember<'a> {
    fn of(client: &'a Profile<'a>) -> Option<Self> {
        if client.groups.len() != 1 {
            return None;
        }
        let heartbeats = client.activity.calls.iter().find(|calls| {
            let is_heartbeat = matches!(calls.api, ApiKey::HEARTBEAT | ApiKey::CONSUMER_GROUP_HEARTBEAT);
            is_heartbeat && calls.requests > 1 && calls.error.is_none()
        })?;
        Some(Self { client, group: *client.groups.first()?, heartbeats })
    }

    fn if_idle(&self, models: &Models, census: &Census) -> Option<IdleMember> {
        let instance = self.client.instance;
        let protocol_type = models.groups.get(self.group)?.protocol_type;
        let may_be_consumer = protocol_type.is_none_or(|name| models.names.bytes(name) == b"consumer");
        let is_watched = models.coverage.client(instance).is_some();
        if !may_be_consumer || !is_watched || self.has_only_deleted_topics(models) {
            return None;
        }

        let group = census.groups.get(&self.group)?;
        let sibling = group.working_member.filter(|working| *working != instance);
        let has_fetched = self.last_fetch().is_some();
        let has_partitions = census.owners.contains(&instance);
        let is_conclusive = if has_fetched || has_partitions {
            // Only a capture of its host rules out that it fetches from other brokers.
            models.coverage.is_of_one_host()
        } else {
            // If no member commits offsets, they may all be workers of Kafka Connect.
            sibling.is_some()
        };
        let since = self.last_sign_of_work(models);
        let until = self.heartbeats.last.time;
        if !is_conclusive || until - since <= self.longest_pause() * PAUSE_MARGIN {
            return None;
        }
        Some(IdleMember {
            instance,
            group: self.group,
            since,
            until,
            has_fetched,
            has_partitions,
            sibling,
            members: group.members,
            partitions: group.partitions,
            has_unowned_partitions: !group.has_known_topic || group.owned_partitions < group.partitions,
        })
    }

    /// Such a member has nothing to fetch.
    fn has_only_deleted_topics(&self, models: &Models) -> bool {
        let Some(consumer) = &self.client.consumer else { return false };
        !consumer.places.is_empty() && consumer.places.iter().all(|(topic, _)| models.is_gone(*topic))
    }

    fn last_fetch(&self) -> Option<Time> {
        let fetches = self.client.activity.calls(ApiKey::FETCH)?;
        (fetches.requests > 0).then_some(fetches.last.time)
    }

    fn has_advanced_commits(&self) -> bool {
        self.client.advance > 0
    }

    fn last_advancing_commit(&self, models: &Models) -> Option<Time> {
        if !self.has_advanced_commits() {
            return None;
        }
        let places = self.client.consumer.as_ref()?.places.iter();
        let commits = places.filter_map(|place| models.partitions.commits.get(self.group, *place));
        commits.filter_map(|committed| committed.track.moved).max()
    }

    fn last_sign_of_work(&self, models: &Models) -> Time {
        let signs = [self.last_fetch(), self.last_advancing_commit(models), self.client.activity.last_assignment];
        signs.into_iter().flatten().fold(self.heartbeats.first.time, Time::max)
    }

    fn longest_pause(&self) -> Duration {
        self.client.consumer.as_ref().and_then(|consumer| consumer.pace.data.gaps.max).unwrap_or_default()
    }
}

/// What the capture shows of the members and partitions of all groups.
#[derive(Default)]
struct Census {
    groups: HashMap<Symbol, GroupCensus>,
    /// The clients that own any partition.
    owners: HashSet<Instance>,
}

#[derive(Default)]
struct GroupCensus {
    members: u64,
    /// A member whose commits move on.
    working_member: Option<Instance>,
    has_known_topic: bool,
    partitions: u64,
    owned_partitions: u64,
}

impl Census {
    fn take(models: &Models, topics: &Ordered<Symbol, Flow<'_>>, members: &[LiveMember<'_>]) -> Self {
        let mut census = Self::default();
        for flow in topics.values().filter(|flow| !models.is_gone(flow.topic)) {
            census.count_partitions(models, flow);
        }
        for member in members {
            let group = census.groups.entry(member.group).or_default();
            group.members += 1;
            if member.has_advanced_commits() {
                group.working_member = Some(member.client.instance);
            }
        }
        census
    }

    fn count_partitions(&mut self, models: &Models, flow: &Flow<'_>) {
        // A topic that is only known by its id may be one that is committed by name, and would count twice.
        let is_named = models.names.generation(flow.topic).is_some();
        for reader in &flow.readers {
            let owners = reader.partitions.iter().filter_map(|partition| partition.holder);
            self.owners.extend(owners.clone());
            if is_named && let Some(name) = reader.group {
                let group = self.groups.entry(name).or_default();
                group.has_known_topic = true;
                group.partitions += flow.size.unwrap_or(0).max(reader.partitions.len() as u64);
                group.owned_partitions += owners.count() as u64;
            }
        }
    }
}

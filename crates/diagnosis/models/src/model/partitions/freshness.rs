//! Whether the last known offsets still hold when the capture ends: the end of each log, and the commits of each group.
//!
//! They do if the capture would show a newer one. It has the next commit while the partition's owner talks to its
//! coordinator in the capture, and the next end while a client keeps asking for it. Beyond that, it takes a capture that has
//! all clients of the broker. In each case, the coverage must have lost none of these messages since the offset was seen.

use std::net::{IpAddr, SocketAddr};
use std::ops::Range;

use foldhash::{HashMap, HashSet};
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

use super::commits::Committed;
use super::cursors::Cursor;
use super::partition::Partition;
use crate::model::{Aspect, Concern, MemberState, Membership, Models, Moment, Offset, Watched, enclosing};
use crate::observation::{Instance, Place, Symbol};

/// What happens this near an end of the capture counts as being at that end. It is a margin for the wait of a fetch
/// (500 ms in Java), and for the lookups of a starting client.
pub(crate) const EDGE: Duration = Duration::from_seconds(2);

/// The offsets that hold at the end of the capture.
#[derive(Debug, Default)]
pub(super) struct Freshness {
    pub ends: HashMap<Place, Watched>,
    pub commits: HashMap<(Symbol, Place), Watched>,
    /// The groups that still have members. The offsets of any other can be reset or deleted.
    pub active_groups: HashSet<Symbol>,
    /// The topics in which each group may have offsets in partitions for which the capture has none.
    pub partly_seen_topics: HashMap<Symbol, HashSet<Symbol>>,
}

/// What the capture would show in its last moments.
struct Sight<'m> {
    models: &'m Models,
    /// The end of the capture, which can go on after its last message.
    end: Time,
    /// The brokers at which it has all clients, as far as their addresses tell.
    whole_brokers: HashSet<SocketAddr>,
    /// The consumers that still ask for each partition.
    polling: HashMap<Place, Vec<&'m Cursor>>,
    pollers: HashSet<(Instance, Place)>,
    /// The writes to topics whose name and id the capture doesn't link.
    unlinked_writes: HashMap<UnlinkedLog, UnlinkedWrites>,
    /// The member that had each partition last, unless a later assignment took it away.
    owners: HashMap<(Symbol, Place), &'m Membership>,
    /// The highest number of a partition in each topic.
    last_partitions: HashMap<Symbol, i64>,
    /// The topics whose logs grew without a captured write.
    written_unseen: HashSet<Symbol>,
}

/// What a partition that is known by name only has in common with itself under its id, and the other way round.
#[derive(PartialEq, Eq, Hash)]
struct UnlinkedLog {
    broker: SocketAddr,
    partition: i64,
    has_name: bool,
}

/// The offsets that brokers have acknowledged in such logs, and when they last did.
struct UnlinkedWrites {
    offsets: Range<Offset>,
    last: Time,
}

/// What the capture has of one group.
#[derive(Default)]
struct GroupSight {
    /// The last response of its coordinator.
    last_contact: Moment,
    topics: HashMap<Symbol, TopicSight>,
}

/// Numbers of partitions of one topic.
#[derive(Default)]
struct TopicSight {
    with_owner: i64,
    /// The group's offset is known, or that it has none.
    with_offset: i64,
    /// A captured member has owned or committed one of the partitions.
    has_members: bool,
}

impl Models {
    /// Finds out which lags are exact. It has to be repeated after further messages.
    pub(in crate::model) fn assess_lags(&mut self) {
        self.partitions.commits.mark_deleted();
        self.partitions.expire_commits(&self.coverage);
        self.partitions.freshness = Sight::new(self).freshness();
    }
}

impl<'m> Sight<'m> {
    fn new(models: &'m Models) -> Self {
        let last_packet = if models.coverage.has_range() { None } else { models.coverage.last_packet() };
        let end = models.end.max(last_packet.unwrap_or(models.end));
        let mut polling = HashMap::<Place, Vec<&Cursor>>::default();
        let mut pollers = HashSet::default();
        for ((topic, number), cursor) in models.partitions.cursors.polling_since(end - EDGE) {
            let place = (models.names.united(topic), number);
            polling.entry(place).or_default().push(cursor);
            pollers.insert((cursor.instance, place));
        }
        let mut written_unseen = HashSet::default();
        for (&(topic, _), partition) in models.partitions.partitions.rows() {
            if partition.has_grown && !partition.carried.produced && !partition.carried.replicated {
                written_unseen.insert(topic);
            }
        }
        Self {
            models,
            end,
            whole_brokers: whole_brokers(models),
            polling,
            pollers,
            unlinked_writes: unlinked_writes(models),
            owners: owners(models),
            last_partitions: last_partitions(models),
            written_unseen,
        }
    }

    fn freshness(&self) -> Freshness {
        let mut freshness = Freshness { active_groups: self.active_groups(), ..Freshness::default() };
        let partitions = &self.models.partitions;
        for (&place, partition) in partitions.partitions.rows() {
            freshness.ends.extend(self.final_end(place, partition).map(|watched| (place, watched)));
        }
        let mut whole_groups = HashSet::default();
        for (name, group) in self.groups() {
            let has_other_members = self.has_other_members(&group);
            let has_coordinator = self.is_at_whole_broker(group.last_contact);
            if has_coordinator && !has_other_members && self.is_watched_to_end(group.last_contact) {
                whole_groups.insert(name);
            }
            let has_all_commits = has_coordinator && self.has_all_commits(name);
            for (&topic, seen) in &group.topics {
                if !self.has_all_offsets(topic, seen, has_all_commits) {
                    freshness.partly_seen_topics.entry(name).or_default().insert(topic);
                }
            }
        }
        for (&(group, place), committed) in partitions.commits.all.rows() {
            let would_show = whole_groups.contains(&group) && !self.commits_elsewhere(group, place)
                || self.has_committer(group, place, committed);
            if would_show
                && let Some(last) = committed.last
                && let Some(watched) = self.models.watched_after(Concern::Commits(group), last.confirmed)
            {
                freshness.commits.insert((group, place), watched);
            }
        }
        for &(group, place @ (topic, _)) in self.owners.keys() {
            // All commits in a topic may be among the lost ones.
            if partitions.commits.get(group, place).is_none() && !self.has_all_commits(group) {
                freshness.partly_seen_topics.entry(group).or_default().insert(topic);
            }
        }
        freshness
    }

    fn has_all_commits(&self, group: Symbol) -> bool {
        self.models.watched_after(Concern::Commits(group), Time::MIN).is_some()
    }

    fn is_at_end(&self, time: Time) -> bool {
        self.end - time <= EDGE
    }

    fn is_at_whole_broker(&self, moment: Moment) -> bool {
        let connection = self.models.connections.get(moment.connection);
        connection.is_some_and(|connection| self.whole_brokers.contains(&connection.broker))
    }

    /// Whether the broker of a connection has kept its role since a message, and its requests were captured to the end.
    fn is_watched_to_end(&self, since: Moment) -> bool {
        let Models { partitions, coverage, connections, .. } = self.models;
        let resignation = partitions.resignations.get(&since.connection);
        if resignation.is_some_and(|time| *time >= since.time && !self.is_at_end(*time)) {
            return false;
        }
        coverage.since(since, connections, Aspect::Requests).is_some_and(|watched| self.is_at_end(watched.end()))
    }

    /// Whether a client still has the connection on which it would send its next commit.
    fn is_connected(&self, since: Moment) -> bool {
        let closed = self.models.partitions.closed_connections.get(&since.connection);
        closed.is_none_or(|time| self.is_at_end(*time)) && self.is_watched_to_end(since)
    }

    fn is_polling(&self, consumer: Instance, place: Place) -> bool {
        self.pollers.contains(&(consumer, place))
    }
}

/// The ends of logs.
impl Sight<'_> {
    /// The proof that the last known end of a log still holds.
    fn final_end(&self, place: Place, partition: &Partition) -> Option<Watched> {
        let reported = partition.reported;
        let fetches_on = |connection| self.models.watched_after(Concern::Fetches(connection), reported.time);
        // A fetch session only names a partition if something has changed.
        let consumers = self.polling.get(&place).into_iter().flatten().map(|cursor| cursor.connection);
        if let Some(watched) = consumers.chain(self.polling_follower(partition)).find_map(fetches_on) {
            return Some(watched);
        }
        let broker = self.models.connections.get(reported.connection).map(|connection| connection.broker);
        let writes = self.models.watched_after(Concern::Writes(broker.or(partition.broker)?), reported.time);
        if self.is_at_end(reported.time) {
            return writes.and(fetches_on(reported.connection));
        }
        if self.has_all_writes(place, partition) { writes } else { None }
    }

    /// The connection of a follower that still asks for a partition.
    fn polling_follower(&self, partition: &Partition) -> Option<u64> {
        let is_replicated = partition.carried.replicated
            && !partition.has_moved()
            && self.is_at_end(self.models.partitions.last_replication);
        if is_replicated { partition.follower_connection } else { None }
    }

    /// Whether any later write to a partition would pass the capture, and be recognized.
    fn has_all_writes(&self, place @ (topic, _): Place, partition: &Partition) -> bool {
        let reported = partition.reported;
        self.is_at_whole_broker(reported)
            && self.is_watched_to_end(reported)
            && !self.has_new_leader(place, partition)
            && !self.written_unseen.contains(&topic)
            && !partition.may_grow_unseen()
            && !self.may_be_written_unlinked(place, partition)
    }

    /// Whether later writes under a topic's id may have gone to a partition that is only known by name, or the other way round.
    fn may_be_written_unlinked(&self, place: Place, partition: &Partition) -> bool {
        let Some(own) = UnlinkedLog::of(self.models, place, partition) else { return false };
        let Some(writes) = self.unlinked_writes.get(&UnlinkedLog { has_name: !own.has_name, ..own }) else {
            return false;
        };
        writes.last > partition.reported.time && partition.end().is_some_and(|end| writes.offsets.contains(&end))
    }

    fn has_new_leader(&self, place: Place, partition: &Partition) -> bool {
        let nodes = &self.models.nodes;
        let Some(address) = partition.leader else { return partition.has_moved() };
        nodes.id_at(address).zip(nodes.leader(place)).is_some_and(|(former, current)| former != current)
    }
}

/// The commits of groups.
impl Sight<'_> {
    fn groups(&self) -> HashMap<Symbol, GroupSight> {
        let commits = &self.models.partitions.commits;
        let mut groups = HashMap::<Symbol, GroupSight>::default();
        for (&(name, (topic, _)), committed) in commits.all.rows() {
            let Some(last) = committed.last else { continue };
            let group = groups.entry(name).or_default();
            group.add_contact(last.moment());
            let topic = group.topics.entry(topic).or_default();
            topic.with_offset += 1;
            topic.has_members |= committed.member.is_some();
        }
        for (name, place @ (topic, _)) in commits.without_offset() {
            if let Some(topic) = groups.get_mut(&name).and_then(|group| group.topics.get_mut(&topic))
                && commits.get(name, place).is_none()
            {
                topic.with_offset += 1;
            }
        }
        for &(name, (topic, _)) in self.owners.keys() {
            if let Some(topic) = groups.get_mut(&name).and_then(|group| group.topics.get_mut(&topic)) {
                topic.with_owner += 1;
                topic.has_members = true;
            }
        }
        for member in self.models.groups.memberships() {
            if let Some(group) = groups.get_mut(&member.group) {
                group.add_contact(member.last_contact);
            }
        }
        for group in groups.values_mut() {
            group.topics.retain(|topic, _| !self.models.is_gone(*topic));
        }
        groups
    }

    fn active_groups(&self) -> HashSet<Symbol> {
        let present = self.models.groups.memberships().filter(|member| self.is_present(member));
        let mut active: HashSet<Symbol> = present.map(|member| member.group).collect();
        active.extend(
            self.owners.keys().filter(|(group, place)| self.commits_elsewhere(*group, *place)).map(|(group, _)| *group),
        );
        active
    }

    /// The number of partitions that a topic has at least.
    fn size(&self, topic: Symbol) -> i64 {
        self.last_partitions.get(&topic).map_or(0, |last| last.saturating_add(1))
    }

    /// A group assigns all partitions of its topics, so those that no captured member has belong to others.
    fn has_other_members(&self, group: &GroupSight) -> bool {
        group.topics.iter().any(|(topic, seen)| seen.has_members && seen.with_owner < self.size(*topic))
    }

    /// Without its size, a topic may have further partitions, which only all commits of the group would show.
    fn has_all_offsets(&self, topic: Symbol, seen: &TopicSight, has_all_commits: bool) -> bool {
        let leadership = self.models.nodes.leadership((topic, 0));
        let has_size = leadership.is_some_and(|leadership| !leadership.replicas().is_empty());
        (has_size || has_all_commits) && seen.with_offset >= self.size(topic)
    }

    /// Whether the client that would commit next is still in touch with the coordinator.
    fn has_committer(&self, group: Symbol, place: Place, committed: &Committed) -> bool {
        let Some(last) = committed.last else { return false };
        if self.is_at_end(last.time) {
            return true;
        }
        if let Some(owner) = self.owners.get(&(group, place)) {
            return self.is_present(owner);
        }
        // A consumer that chooses its own partitions has no member id. A tool that looks offsets up doesn't fetch.
        let is_consumer = committed.has_commits() || self.is_polling(last.instance, place);
        committed.member.is_none() && is_consumer && self.is_connected(last.moment())
    }

    /// Whether a member is in touch with its coordinator, or was until the last moments.
    fn is_present(&self, member: &Membership) -> bool {
        let has_stayed = match self.models.member_state(member) {
            Some(MemberState::Active) => true,
            Some(MemberState::Left(leave)) => self.is_at_end(leave.request.time),
            Some(MemberState::Disconnected(close)) => self.is_at_end(close.time),
            Some(MemberState::Removed(_)) | None => false,
        };
        has_stayed && self.is_connected(member.last_contact)
    }

    /// A member that goes on fetching without its connection to the coordinator has found another one.
    fn commits_elsewhere(&self, group: Symbol, place: Place) -> bool {
        self.owners.get(&(group, place)).is_some_and(|owner| {
            !owner.has_left() && !self.is_connected(owner.last_contact) && self.is_polling(owner.instance, place)
        })
    }
}

impl UnlinkedLog {
    fn of(models: &Models, (topic, number): Place, partition: &Partition) -> Option<Self> {
        let has_name = models.names.generation(topic).is_some();
        if has_name && models.names.topic_id(topic).is_some() {
            return None;
        }
        Some(Self { broker: partition.broker?, partition: number, has_name })
    }
}

fn unlinked_writes(models: &Models) -> HashMap<UnlinkedLog, UnlinkedWrites> {
    let mut all = HashMap::<UnlinkedLog, UnlinkedWrites>::default();
    for (&place, partition) in models.partitions.partitions.rows() {
        let Some((first, end)) = partition.first_acknowledged.zip(partition.acknowledged) else { continue };
        let Some(log) = UnlinkedLog::of(models, place, partition) else { continue };
        // Markers may lie between the end of the log and the first record.
        let offsets = if partition.carried.transactional { Offset::ZERO..end } else { first..end };
        let last = partition.reported.time;
        let writes = all.entry(log).or_insert(UnlinkedWrites { offsets: offsets.clone(), last });
        *writes = UnlinkedWrites { offsets: enclosing(&writes.offsets, &offsets), last: last.max(writes.last) };
    }
    all
}

impl GroupSight {
    fn add_contact(&mut self, contact: Moment) {
        if contact.message >= self.last_contact.message {
            self.last_contact = contact;
        }
    }
}

/// The brokers that the capture shows with several hosts, or with clients on their own host. One broker with one other host
/// may have been captured at either, and counts if the capture also has where the records come from.
fn whole_brokers(models: &Models) -> HashSet<SocketAddr> {
    let mut first_hosts = HashMap::<SocketAddr, IpAddr>::default();
    let mut brokers = HashSet::default();
    for connection in models.kafka_connections() {
        let (host, broker) = connection.path();
        if host == broker.ip() || *first_hosts.entry(broker).or_insert(host) != host {
            brokers.insert(broker);
        }
    }
    let has_producers = models.partitions.partitions.rows().any(|(_, partition)| partition.carried.produced);
    if first_hosts.len() == 1 && has_producers {
        brokers.extend(first_hosts.keys());
    }
    brokers
}

/// Finds [`Sight::owners`]. Commits show the partitions that were assigned before the capture, or by the id of their topic.
fn owners(models: &Models) -> HashMap<(Symbol, Place), &Membership> {
    let Models { groups, names, partitions, .. } = models;
    let mut owners = HashMap::default();
    let mut with_unnamed_topics = HashSet::default();
    for (owner, place @ (topic, _)) in models.last_owners() {
        owners.insert((owner.group, place), owner);
        if names.generation(topic).is_none() {
            with_unnamed_topics.insert((owner.group, owner.member));
        }
    }
    for (&(group, place), committed) in partitions.commits.all.rows() {
        if let Some(member) = committed.member.and_then(|id| groups.membership(group, id))
            && (models.assignment(member).is_none() || with_unnamed_topics.contains(&(group, member.member)))
        {
            owners.entry((group, place)).or_insert(member);
        }
    }
    owners
}

fn last_partitions(models: &Models) -> HashMap<Symbol, i64> {
    let used = models.partitions.partitions.rows().map(|(place, _)| *place);
    let listed = models.nodes.leaderships().map(|(place, _)| place);
    let mut last = HashMap::<Symbol, i64>::default();
    for (topic, number) in used.chain(listed) {
        let highest = last.entry(topic).or_insert(number);
        *highest = number.max(*highest);
    }
    last
}

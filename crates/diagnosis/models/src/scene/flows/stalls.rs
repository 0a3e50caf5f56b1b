//! Finds the partitions in which a reader stands still: it doesn't fetch available records, or doesn't commit fetched ones.
//!
//! A stall lasts until the capture ends or the client loses the partition, and is far longer than the reader's earlier pauses.
//! It claims that requests weren't sent, so most of this file rules out that the capture merely lacks them.

use std::net::IpAddr;

use foldhash::{HashMap, HashSet};
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;

use super::inflow::Inflow;
use super::progress::{Progress, Stage, Stall};
use crate::model::{Blind, Calls, Models, Offset, Partition, Point, SessionReading, is_heartbeat};
use crate::observation::{Instance, Symbol};
use crate::scene::{Description, Gap, Profile, Reader};

/// A stall is more than this many times as long as the reader's usual pause, as a margin for an irregular pace.
const MIN_TIMES_USUAL: i64 = 3;
/// The number of a partition's readers among which a successor is looked for, so that the work stays linear.
const MAX_READERS: usize = 256;
/// A reader follows a log if it is at its moving end for this long, which is two fetches with the default wait.
const MIN_FOLLOWING: Duration = Duration::SECOND;
/// A reader has a backlog if, at one of its last few points, the lag is above this fraction of what it has done.
const BACKLOG_DIVISOR: i64 = 4;
const RECENT_POINTS: usize = 3;

#[derive(Debug)]
pub(super) struct StallFinder<'a> {
    description: &'a Description<'a>,
    /// The hosts of producers that commit offsets in their transactions.
    transactional_hosts: HashSet<IpAddr>,
    /// The topics in which each group has offsets.
    topics_by_group: HashMap<Symbol, HashSet<Symbol>>,
}

/// The client that had a partition last, if the capture has all its messages.
struct Holder<'a> {
    models: &'a Models,
    client: &'a Profile<'a>,
    progress: &'a Progress<'a>,
    reader: &'a Reader<'a>,
    /// When its capture ended, or it may have lost the partition.
    until: Time,
}

impl<'a> StallFinder<'a> {
    pub(super) fn new(description: &'a Description<'a>) -> Self {
        let clients = description.clients.values();
        let transactional = clients.filter(|client| client.activity.has_called(ApiKey::TXN_OFFSET_COMMIT));
        let transactional_hosts = transactional.map(|client| client.instance.host).collect();
        let mut topics_by_group = HashMap::<Symbol, HashSet<Symbol>>::default();
        for (&(group, (topic, _)), _) in description.models.partitions.commits.all.rows() {
            topics_by_group.entry(group).or_default().insert(topic);
        }
        Self { description, transactional_hosts, topics_by_group }
    }

    /// The first stage that stands still.
    pub(super) fn find(&self, progress: &Progress<'_>, inflow: &Inflow<'_>) -> Option<Stall> {
        let holder = Holder::of(self.description, progress)?;
        if let Some(stall) = holder.fetch_stall(inflow) {
            return Some(stall);
        }
        if !self.would_recognize_commits(&holder) {
            return None;
        }
        holder.commit_stall()
    }

    /// Whether a commit of the fetched records would have been attributed to this reader and partition.
    fn would_recognize_commits(&self, holder: &Holder<'_>) -> bool {
        let Holder { models, client, progress, reader, .. } = holder;
        let Some(group) = reader.group else { return false };
        if client.groups.len() != 1 {
            return false;
        }
        if !client.activity.has_called(ApiKey::OFFSET_COMMIT) {
            // A producer may commit for it, and the end of that transaction goes to another broker.
            return !self.transactional_hosts.contains(&client.instance.host);
        }
        if reader.committed.is_some() {
            return true;
        }
        // It only commits other partitions. These may be the same under a name, if its fetches only have the topic's id. Or
        // the fetches may be those of another consumer with its client id.
        let has_name = models.names.generation(progress.topic()).is_some();
        let is_topic_of_group =
            self.topics_by_group.get(&group).is_some_and(|topics| topics.contains(&progress.topic()));
        has_name && (reader.tenure.is_some() || is_topic_of_group)
    }
}

impl<'a> Holder<'a> {
    fn of(description: &'a Description<'a>, progress: &'a Progress<'a>) -> Option<Self> {
        let reader = progress.reader;
        let may_lack_fetches = matches!(reader.gap, Some(Gap::Missing | Gap::Elsewhere | Gap::Unwatched));
        let may_lack_commits = reader.committed.is_some_and(|committed| committed.is_outdated);
        if may_lack_fetches || may_lack_commits || reader.is_topic_gone {
            return None;
        }
        let client = description.clients.get(&progress.holder?)?;
        let watched = description.models.coverage.client(client.instance)?;
        let revoked = match reader.tenure {
            Some(tenure) if tenure.is_assigned() => tenure.until.map(|until| until.time),
            // No captured assignment has the partition, so the client doesn't have it after its last one.
            _ => client.activity.last_assignment,
        };
        Some(Self { models: description.models, client, progress, reader, until: watched.until(revoked).end() })
    }

    /// Records are available after its position, but it doesn't fetch them.
    fn fetch_stall(&self, inflow: &Inflow<'_>) -> Option<Stall> {
        let partition = inflow.partition?;
        let offset = self.progress.position.or(self.committed_offset())?;
        if self.reader.held_at.is_some() || partition.available_end() <= Some(offset) {
            return None;
        }
        let available = partition.ends.points().find(|end| end.offset > offset)?.time;
        let last_records = self.reader.fetches.last_records();
        // A consumer whose commits advance is still working on what it has fetched.
        let last_work = last_records.max(self.last_commit_move());
        let due = available.max(self.client.start());
        let since = last_work.map_or(due, |time| time.max(due));
        if self.until - since <= self.usual_fetch_pause() * MIN_TIMES_USUAL {
            return None;
        }
        let should_show_fetches = match self.progress.latest() {
            Some(session) => !session.reading.is_blocked && self.is_meant_to_go_on(session),
            None => !partition.is_blocked_at(offset) && self.would_recognize_fetches(partition),
        };
        if !should_show_fetches
            || self.has_rebalanced_after(last_records.unwrap_or(since))
            || self.may_have_successor(inflow, offset)
        {
            return None;
        }
        let offsets = partition.lag(offset).map(i64::unsigned_abs);
        Some(Stall { stage: Stage::Fetched, since, until: self.until, offset: Some(offset), offsets })
    }

    /// It has fetched records after its group's offset, but doesn't commit them.
    fn commit_stall(&self) -> Option<Stall> {
        let records = &self.reader.shares.get(&self.client.instance)?.records;
        let offset = self.committed_offset();
        let waiting = records.count_from(offset.unwrap_or(Offset::ZERO));
        // Some applications commit the offset of their last record instead of the next one, so it takes a second record.
        if waiting <= 1 {
            return None;
        }
        let second_record = offset.or(records.span().map(|span| span.start))? + 1;
        let fetched =
            self.progress.points(Stage::Fetched).iter().find(|position| position.offset > second_record)?.time;
        let since = self.last_commit_move().map_or(fetched, |moved| moved.max(fetched));
        let until = self.last_coordinator_contact()?.min(self.until);
        if until - since <= self.usual_commit_pause() * MIN_TIMES_USUAL {
            return None;
        }
        Some(Stall { stage: Stage::Committed, since, until, offset, offsets: Some(waiting) })
    }

    fn committed_offset(&self) -> Option<Offset> {
        Some(self.reader.committed?.offset)
    }

    fn last_commit_move(&self) -> Option<Time> {
        self.reader.committed?.track.moved
    }

    fn longest_commit_pause(&self) -> Option<Duration> {
        Some(self.reader.committed?.track.longest_pause)
    }

    /// The longest time after which its position or its committed offset has moved again.
    fn usual_fetch_pause(&self) -> Duration {
        let pauses = self.reader.fetches.readings().map(|reading| reading.track.longest_pause);
        pauses.chain(self.longest_commit_pause()).max().unwrap_or_default()
    }

    fn usual_commit_pause(&self) -> Duration {
        let commit_interval = self.client.activity.settings.commits.median();
        self.longest_commit_pause().max(commit_interval).unwrap_or_default()
    }

    /// Commits go to the same broker as heartbeats, so the capture would have them up to this time.
    fn last_coordinator_contact(&self) -> Option<Time> {
        let reaches_coordinator = |calls: &&Calls| {
            let is_heartbeat = calls.api == ApiKey::HEARTBEAT || is_heartbeat(Some(calls.api));
            calls.api == ApiKey::OFFSET_COMMIT || (is_heartbeat && calls.error.is_none())
        };
        self.client.activity.calls.iter().filter(reaches_coordinator).map(|calls| calls.last.time).max()
    }

    /// Without a group, it may be a tool, a batch job or the restore of a changelog, which stop when they reach the end. So it
    /// must have followed the end of the log, and still be connected.
    fn is_meant_to_go_on(&self, latest: &SessionReading<'_>) -> bool {
        if self.reader.group.is_some() {
            return true;
        }
        let connection = self.models.connections.get(latest.connection);
        let is_connected = connection.is_some_and(|connection| connection.closed.is_none());
        let mut at_end = self.progress.points(Stage::Fetched).iter().filter(|position| position.lag() == Some(0));
        let Some((first, last)) = at_end.next().zip(at_end.next_back()) else { return false };
        is_connected && last.offset > first.offset && last.time - first.time >= MIN_FOLLOWING
    }

    /// For a reader without fetches: whether any would have been captured, and matched with the partition.
    fn would_recognize_fetches(&self, partition: &Partition) -> bool {
        let Models { coverage, names, .. } = self.models;
        let host = self.client.instance.host;
        let is_path_captured = partition.broker.is_some_and(|broker| coverage.has_path(host, broker));
        let may_read_follower = self.client.setting("client.rack").is_some();
        // A session from before the capture would have named the partition when it returned the records.
        let may_be_hidden =
            coverage.hidden_fetches(names, Some(host), self.progress.place).any(|blind| blind != Blind::EarlierSession);
        self.client.consumer.is_some() && is_path_captured && !may_read_follower && !may_be_hidden
    }

    fn has_rebalanced_after(&self, time: Time) -> bool {
        let rebalance = self.reader.group.and_then(|group| self.models.groups.last_rebalance(group));
        rebalance.is_some_and(|rebalance| rebalance.end > time)
    }

    /// Unless the groups of both are known, the consumer that has taken over looks like another reader.
    fn may_have_successor(&self, inflow: &Inflow<'_>, position: Offset) -> bool {
        let last_records = self.reader.fetches.last_records();
        let own_offsets = self.progress.start().map_or(position, |start| start.offset)..position;
        let has_taken_over = |other: &SessionReading<'_>| {
            let Some(start) = other.reading.start else { return false };
            match last_records {
                Some(last) => start.message.time > last,
                // An application can commit and fetch with different client ids.
                None => other.peers.instance.host == self.client.instance.host,
            }
        };
        // A predecessor that gets the partition back jumps over what this reader has fetched.
        let has_got_it_back = |other: &SessionReading<'_>| {
            let is_served_later = other.reading.last_response.map(|response| response.time) > last_records;
            is_served_later
                && other.reading.moves.as_ref().is_some_and(|moves| moves.jumped.count(own_offsets.clone()) > 0)
        };
        for other in inflow.account.readers.iter().take(MAX_READERS) {
            let are_groups_known = other.group.is_some() && self.reader.group.is_some();
            if are_groups_known || std::ptr::eq(other, self.reader) {
                continue;
            }
            if other.fetches.sessions.iter().any(|session| has_taken_over(session) || has_got_it_back(session)) {
                return true;
            }
        }
        false
    }
}

/// Removes the stalls during which their client worked off the backlog of another of these partitions. A slow consumer takes
/// its partitions in turns.
pub(super) fn forgive_turns(partitions: &mut [Progress<'_>]) {
    let mut busy_until = HashMap::<Instance, Time>::default();
    for progress in partitions.iter().filter(|progress| progress.stall.is_none()) {
        let fetching = last_work_on_backlog(progress.points(Stage::Fetched));
        let committing = last_work_on_backlog(progress.points(Stage::Committed));
        if let Some(holder) = progress.holder
            && let Some(time) = fetching.max(committing)
        {
            let latest = busy_until.entry(holder).or_insert(time);
            *latest = time.max(*latest);
        }
    }
    for progress in partitions {
        if let Some(&busy) = progress.holder.and_then(|holder| busy_until.get(&holder)) {
            progress.stall.take_if(|stall| stall.since < busy);
        }
    }
}

/// The time of the last point, if the offset has advanced and had a backlog toward the end.
fn last_work_on_backlog(points: &[Point]) -> Option<Time> {
    let last = points.last()?;
    let done = last.offset - points.first()?.offset;
    // Without the end of the log, any backlog is possible.
    let has_backlog = |point: &Point| point.lag().is_none_or(|lag| lag > done / BACKLOG_DIVISOR);
    (done > 0 && points.iter().rev().take(RECENT_POINTS).any(has_backlog)).then_some(last.time)
}

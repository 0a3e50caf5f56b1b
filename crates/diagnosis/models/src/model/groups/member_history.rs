//! What happened to a client in a group, apart from the routine of heartbeats and rebalances.

use kafkascope_base::bounded::Table;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

use super::group::Group;
use super::members::Member;
use super::protocol::GroupProtocol;
use super::rejected_commits::{REBALANCE_ERRORS, RejectedCommits};
use crate::model::common::{Subject, Tally};
use crate::model::coverage::Silence;
use crate::observation::{Fact, Field, Instance, Observation, Symbol};

/// Maximum number of events in all histories together.
const MAX_EVENTS: usize = 1 << 16;
/// This limit keeps one client in a loop from using up the events of all others.
const MAX_EVENTS_PER_CLIENT: usize = 1 << 12;

/// A client in a group. Members with the same client id on one host share a history, as they share a finding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct GroupClient {
    pub group: Symbol,
    pub instance: Instance,
}

impl GroupClient {
    pub fn subject(self) -> Subject {
        Subject::of(self.instance).group(self.group)
    }
}

#[derive(Debug, Default)]
pub struct MemberHistory {
    events: Vec<MemberEvent>,
    /// A client can have every commit rejected, so rejections are summed up instead of being events.
    rejected_commits: Option<Box<RejectedCommits>>,
    /// When the client last left, even if that was too ordinary to be an event.
    pub(super) last_departure: Option<Time>,
    /// The connection of the last event in which the client left without a reason.
    left_without_reason_on: Option<u64>,
}

impl MemberHistory {
    /// The events in capture order.
    pub fn events(&self) -> &[MemberEvent] {
        &self.events
    }

    pub fn rejected_commits(&self) -> Option<&RejectedCommits> {
        self.rejected_commits.as_deref()
    }

    /// Merges an event into the last one if it only repeats that. Returns whether it did.
    fn merge_repeat(&mut self, event: &MemberEvent) -> bool {
        match (self.events.last_mut(), event) {
            (Some(MemberEvent::Paused(last)), MemberEvent::Paused(pause)) => last.absorb(pause),
            (Some(MemberEvent::Left(last)), MemberEvent::Left(departure))
                if departure.reason.is_some() && departure.reason == last.reason =>
            {
                last.requests.append(&departure.requests);
                last.poll_interval = last.poll_interval.max(departure.poll_interval);
            }
            _ => return false,
        }
        true
    }
}

#[derive(Debug)]
pub enum MemberEvent {
    Paused(HeartbeatPause),
    Removed(MemberRemoval),
    Left(MemberDeparture),
    /// The member joined again on the connection on which it had left without a reason, so it hadn't been closed.
    Returned {
        connection: u64,
    },
}

/// A member sent nothing to its coordinator for at least half of its session timeout, once or several times in a row.
#[derive(Debug)]
pub struct HeartbeatPause {
    /// The requests that ended the silences.
    pub requests: Tally,
    pub longest: Silence,
    pub session_timeout: Duration,
    /// The longest silence ended at another coordinator.
    pub has_new_coordinator: bool,
}

impl HeartbeatPause {
    /// Clients are advised to send a heartbeat after at most a third of the timeout, so shorter silences are routine.
    pub(super) fn if_long(silence: Silence, member: &Member, group: &Group, request: &Observation<'_>) -> Option<Self> {
        let session_timeout = member.session_timeout?;
        if silence.duration() < session_timeout / 2 {
            return None;
        }
        Some(Self {
            requests: Tally::of(request, request.top().get(Field::Member)),
            longest: silence,
            session_timeout,
            has_new_coordinator: group.coordinator.is_some_and(|coordinator| coordinator != request.broker),
        })
    }

    fn absorb(&mut self, later: &Self) {
        self.requests.append(&later.requests);
        if later.longest.duration() > self.longest.duration() {
            self.longest = later.longest;
            self.session_timeout = later.session_timeout;
            self.has_new_coordinator = later.has_new_coordinator;
        }
    }
}

/// The coordinator no longer knew a member, or had fenced its epoch.
#[derive(Debug)]
pub struct MemberRemoval {
    pub response: Tally,
    pub protocol: GroupProtocol,
    /// The member's longest silence since it had joined.
    pub longest_silence: Option<Silence>,
    /// Only JoinGroup requests have this timeout.
    pub session_timeout: Option<Duration>,
    /// Only the protocols without JoinGroup have this interval in their messages.
    pub heartbeat_interval: Option<Duration>,
}

impl MemberRemoval {
    pub(super) fn new(member: &Member, group: &Group, response: &Observation<'_>) -> Self {
        Self {
            response: Tally::of(response, response.top().get(Field::Error)),
            protocol: group.protocol,
            longest_silence: member.longest_silence,
            session_timeout: member.session_timeout,
            heartbeat_interval: member.heartbeat_interval,
        }
    }
}

/// A member said that it leaves. Departures in a row with the same reason are one event, with the times of the first.
#[derive(Debug)]
pub struct MemberDeparture {
    pub requests: Tally,
    pub connection: u64,
    /// The reason that the member gave (KIP-800).
    pub reason: Option<Symbol>,
    /// The member's `max.poll.interval.ms`.
    pub poll_interval: Option<Duration>,
    /// The time since the member last joined. `None` while it is joining again.
    pub since_join: Option<Duration>,
    /// The time since the last captured Fetch request of its client.
    pub since_fetch: Option<Duration>,
}

impl MemberDeparture {
    pub(super) fn new<'p>(
        member: &Member,
        request: &Observation<'p>,
        id: &Fact<'p>,
        reason: Option<&Fact<'p>>,
        last_fetch: Option<Time>,
    ) -> Self {
        Self {
            requests: Tally::of(request, Some(reason.unwrap_or(id))),
            connection: request.connection,
            reason: reason.and_then(Fact::name),
            poll_interval: member.rebalance_timeout,
            since_join: if member.is_joining {
                None
            } else {
                member.joined.and_then(|joined| request.time.duration_since(joined))
            },
            since_fetch: last_fetch.and_then(|fetched| request.time.duration_since(fetched)),
        }
    }

    /// Whether the member gave a reason, or had been in the group for at least half of its poll interval. Some
    /// applications create a consumer for each task, and the ends of those would crowd out everything else.
    fn is_notable(&self) -> bool {
        let has_stayed = self.since_join.zip(self.poll_interval).is_some_and(|(stay, interval)| stay >= interval / 2);
        self.reason.is_some() || has_stayed
    }
}

#[derive(Debug, Default)]
pub(super) struct MemberHistories {
    by_client: Table<GroupClient, MemberHistory>,
    /// Number of events in all histories.
    events: usize,
    has_dropped_events: bool,
}

impl MemberHistories {
    pub(super) fn all(&self) -> impl Iterator<Item = (GroupClient, &MemberHistory)> {
        self.by_client.rows().map(|(client, history)| (*client, history))
    }

    pub(super) fn has_overflowed(&self) -> bool {
        self.has_dropped_events || self.by_client.has_overflowed()
    }

    pub(super) fn add(&mut self, client: GroupClient, event: MemberEvent) {
        let Some(history) = self.by_client.entry(client) else { return };
        if history.merge_repeat(&event) {
            return;
        }
        if self.events >= MAX_EVENTS || history.events.len() >= MAX_EVENTS_PER_CLIENT {
            self.has_dropped_events = true;
            return;
        }
        self.events += 1;
        if history.events.is_empty() {
            // For most clients, leaving is the only event.
            history.events.reserve_exact(1);
        }
        history.events.push(event);
    }

    pub(super) fn add_departure(&mut self, client: GroupClient, departure: MemberDeparture) {
        let Some(history) = self.by_client.entry(client) else { return };
        history.last_departure = departure.requests.last();
        if !departure.is_notable() {
            return;
        }
        if departure.reason.is_none() {
            history.left_without_reason_on = Some(departure.connection);
        }
        self.add(client, MemberEvent::Left(departure));
    }

    pub(super) fn add_return(&mut self, client: GroupClient, connection: u64) {
        if self.by_client.get(&client).is_some_and(|history| history.left_without_reason_on == Some(connection)) {
            self.add(client, MemberEvent::Returned { connection });
        }
    }

    pub(super) fn add_commit(&mut self, client: GroupClient, request: &Observation<'_>, response: &Observation<'_>) {
        if let Some(error) = response.error_among(&REBALANCE_ERRORS) {
            let Some(history) = self.by_client.entry(client) else { return };
            history.rejected_commits.get_or_insert_default().reject(request, response, error);
        } else if let Some(history) = self.by_client.find(&client)
            && let Some(rejected) = &mut history.rejected_commits
        {
            rejected.accept(response.time);
        }
    }
}

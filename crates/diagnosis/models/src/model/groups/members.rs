//! How members are told apart although their ids and connections change, and their settings and silences. Whether one is in
//! its group is for the roster to say.

use std::collections::VecDeque;
use std::net::IpAddr;

use foldhash::HashMap;
use kafkascope_base::bounded::Recent;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

use super::assignments::Assignments;
use super::group::Group;
use crate::model::coverage::{Moment, Silence};
use crate::observation::{Client, Field, Instance, Observation, Row, Symbol};

const MAX_MEMBERS: usize = 1 << 16;
/// Maximum number of members with the same client id among which a predecessor is looked for.
const MAX_NAMESAKES: usize = 64;

/// A consumer or worker in a group. It stays the same when it is started again and gets another member id.
#[derive(Debug)]
pub struct Member {
    pub group: Symbol,
    /// Its position among the members of all groups.
    pub(super) number: usize,
    pub(super) client: Client,
    /// Its latest member id.
    pub(super) id: Option<Symbol>,
    /// Its generation or member epoch.
    pub(super) generation: i64,
    /// How often it has entered the group. Taking part in a rebalance with the same member id doesn't count.
    pub(super) entries: u64,
    /// When the coordinator last granted a request to join.
    pub(super) joined: Option<Time>,
    /// It has asked to join, and that hasn't been granted yet.
    pub(super) is_joining: bool,

    pub(super) session_timeout: Option<Duration>,
    /// Consumers send `max.poll.interval.ms` as this timeout.
    pub(super) rebalance_timeout: Option<Duration>,
    /// The interval that the coordinator has set. Members of classic groups choose their own, and don't send it.
    pub(super) heartbeat_interval: Option<Duration>,
    /// Its last message to or from the coordinator.
    pub(super) last_contact: Option<Moment>,
    /// The longest time without such a message since it joined.
    pub(super) longest_silence: Option<Silence>,

    pub(super) has_empty_assignment: bool,
    /// What it was assigned over time. This is only kept together with the history.
    pub(super) assignments: Option<Box<Assignments>>,

    host: IpAddr,
    /// Its connection to the coordinator, unless that was closed.
    connection: Option<u64>,
    /// Its `group.instance.id`.
    static_id: Option<Symbol>,
}

impl Member {
    fn new(number: usize, group: Symbol, request: &Observation<'_>) -> Self {
        Self {
            group,
            number,
            client: request.sender(),
            id: None,
            generation: 0,
            entries: 0,
            joined: None,
            is_joining: false,
            session_timeout: None,
            rebalance_timeout: None,
            heartbeat_interval: None,
            last_contact: None,
            longest_silence: None,
            has_empty_assignment: false,
            assignments: None,
            host: request.client.ip(),
            connection: None,
            static_id: None,
        }
    }

    /// Its client id and its latest host.
    pub fn instance(&self) -> Instance {
        let id = match self.client {
            Client::Id(id) => Some(id),
            Client::Address(_) => None,
        };
        Instance { id, host: self.host }
    }

    /// Whether it is in the group, but has no partitions.
    pub(super) fn is_idle(&self, group: &Group) -> bool {
        self.has_empty_assignment && group.roster().is_present(self.id)
    }

    /// Reads the timeouts in a request. The protocols without JoinGroup send -1 for a value that hasn't changed.
    pub(super) fn learn_timeouts(&mut self, request: Row<'_, '_>) {
        if let Some(milliseconds @ 1..) = request.int(Field::SessionTimeout) {
            self.session_timeout = Some(Duration::from_milliseconds(milliseconds));
        }
        if let Some(milliseconds @ 1..) = request.int(Field::RebalanceTimeout) {
            self.rebalance_timeout = Some(Duration::from_milliseconds(milliseconds));
        }
    }

    /// Whether a newcomer with the same client id may be this member after a restart.
    fn may_return_as(&self, static_id: Option<Symbol>, group: &Group) -> bool {
        if self.static_id.is_some() || static_id.is_some() {
            return self.static_id == static_id;
        }
        // Only classic members send a session timeout, and only they have to join every generation.
        let is_classic = self.session_timeout.is_some();
        let has_missed_generation = is_classic && self.generation < group.generation() && !self.is_joining;
        group.roster().departure(self.id).is_some() || self.connection.is_none() || has_missed_generation
    }
}

/// The members of all groups, with indexes that lead to their numbers.
#[derive(Debug, Default)]
pub(super) struct Members {
    all: Vec<Member>,
    /// The key is a group and a member id.
    by_id: Recent<(Symbol, Symbol), usize>,
    /// The latest member on each connection.
    by_connection: Recent<u64, usize>,
    /// The members of a group with the same client id, the oldest first.
    namesakes: HashMap<(Symbol, Client), VecDeque<usize>>,
}

impl Members {
    pub(super) fn all(&self) -> &[Member] {
        &self.all
    }

    /// The number of the member with an id, or else of the group's member on a connection.
    pub(super) fn find(&self, group: Symbol, id: Option<Symbol>, connection: u64) -> Option<usize> {
        if let Some(id) = id
            && let Some(number) = self.by_id.get(&(group, id))
        {
            return Some(*number);
        }
        let member = self.all.get(*self.by_connection.get(&connection)?)?;
        (member.group == group).then_some(member.number)
    }

    pub(super) fn with_id(&mut self, group: Symbol, id: Symbol) -> Option<&mut Member> {
        self.all.get_mut(*self.by_id.get(&(group, id))?)
    }

    /// Notes the id that the coordinator has given to the member on a connection.
    pub(super) fn learn_id(&mut self, group: Symbol, id: Symbol, connection: u64) {
        if let Some(number) = self.find(group, Some(id), connection) {
            self.by_id.insert((group, id), number);
        }
    }

    /// The sender of a request: a known member, one that was restarted, or a new one. `None` if there is no room.
    pub(super) fn identify(
        &mut self,
        name: Symbol,
        group: &Group,
        row: Row<'_, '_>,
        request: &Observation<'_>,
    ) -> Option<&mut Member> {
        let id = row.name(Field::Member);
        let number = self
            .find(name, id, request.connection)
            .or_else(|| self.find_restarted(name, group, row, request))
            .or_else(|| self.add(name, request))?;
        if let Some(id) = id {
            self.by_id.insert((name, id), number);
        }
        self.by_connection.insert(request.connection, number);

        let member = self.all.get_mut(number)?;
        member.connection = Some(request.connection);
        member.host = request.client.ip();
        member.static_id = row.name(Field::Instance);
        Some(member)
    }

    fn find_restarted(
        &self,
        name: Symbol,
        group: &Group,
        row: Row<'_, '_>,
        request: &Observation<'_>,
    ) -> Option<usize> {
        // An unknown sender that already has a generation joined before the capture began.
        if row.int(Field::Generation).is_some_and(|generation| generation != 0) {
            return None;
        }
        let static_id = row.name(Field::Instance);
        let numbers = self.namesakes.get(&(name, request.sender()))?;
        let namesakes = numbers.iter().filter_map(|number| self.all.get(*number));
        let candidates = namesakes.filter(|member| member.may_return_as(static_id, group));
        // Containers come back with another address, so the same host is only preferred.
        let likeliest = candidates.min_by_key(|member| (member.host != request.client.ip(), member.entries))?;
        Some(likeliest.number)
    }

    fn add(&mut self, group: Symbol, request: &Observation<'_>) -> Option<usize> {
        let number = self.all.len();
        if number >= MAX_MEMBERS {
            return None;
        }
        let namesakes = self.namesakes.entry((group, request.sender())).or_default();
        if namesakes.len() >= MAX_NAMESAKES {
            namesakes.pop_front();
        }
        namesakes.push_back(number);
        self.all.push(Member::new(number, group, request));
        Some(number)
    }

    pub(super) fn disconnect(&mut self, connection: u64) {
        if let Some(number) = self.by_connection.remove(&connection)
            && let Some(member) = self.all.get_mut(number)
            && member.connection == Some(connection)
        {
            member.connection = None;
        }
    }
}

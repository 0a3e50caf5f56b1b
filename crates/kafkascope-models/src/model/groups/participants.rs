//! Tells the applications in a group apart, although their member ids and connections change.

use std::collections::VecDeque;
use std::net::IpAddr;

use foldhash::HashMap;
use kafkascope_base::bounded::Recent;
use kafkascope_base::time::Time;
use kafkascope_traffic::conversation::ConnectionEvent;

use crate::model::coverage::{Moment, Silence};
use crate::observation::{Client, Field, Instance, Observation, Row, Symbol};

/// An application that takes part in a group. It stays the same when it is started again. Times are in nanoseconds.
#[derive(Debug)]
pub struct Participant {
    /// Position among all participants.
    pub number: usize,
    pub group: Symbol,
    pub client: Client,
    pub address: IpAddr,
    /// Its latest member id.
    pub member: Option<Symbol>,
    /// How often it has become a member.
    pub joins: u64,
    pub generation: i64,
    pub session_timeout: Option<i64>,
    /// `max.poll.interval.ms`.
    pub rebalance_timeout: Option<i64>,
    /// As the coordinator has set it.
    pub heartbeat_interval: Option<i64>,
    pub joined: Option<Time>,
    /// The longest time without a sign of life since it joined.
    pub longest_silence: Option<Silence>,
    /// Whether its last assignment had any.
    pub has_partitions: Option<bool>,
    pub(super) presence: Presence,
    /// If it is a member with one of the newer protocols: the number of its group's restarts when it joined.
    pub(super) newer_since: Option<u64>,
    /// When the coordinator last heard from it.
    pub(super) heard: Option<Moment>,
    pub(super) is_joining: bool,
    /// Assignments that it gets are part of the last rebalance.
    pub(super) is_settling: bool,
    /// Its connection to the coordinator, unless that was closed.
    connection: Option<u64>,
    instance: Option<Symbol>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Presence {
    Unknown,
    Member,
    /// It has left, or was removed.
    Away,
}

impl Participant {
    pub fn instance(&self) -> Instance {
        Instance { id: if let Client::Id(id) = self.client { Some(id) } else { None }, host: self.address }
    }

    pub fn is_member(&self) -> bool {
        self.presence == Presence::Member
    }

    /// Whether it has left, crashed or missed a generation, so that a newcomer may be its successor.
    fn is_gone(&self, generation: i64) -> bool {
        let has_missed = self.session_timeout.is_some() && self.generation < generation && !self.is_joining;
        self.presence == Presence::Away || self.connection.is_none() || has_missed
    }
}

const MAX_PARTICIPANTS: usize = 1 << 16;
/// Participants with the same client id among which a predecessor is looked for.
const MAX_NAMESAKES: usize = 64;

#[derive(Debug, Default)]
pub(super) struct Participants {
    all: Vec<Participant>,
    /// By group and member id.
    members: Recent<(Symbol, Symbol), usize>,
    /// The latest participant of each connection.
    connections: Recent<u64, usize>,
    /// By group and client, the longest known first.
    namesakes: HashMap<(Symbol, Client), VecDeque<usize>>,
}

impl Participants {
    pub(super) fn all(&self) -> &[Participant] {
        &self.all
    }

    pub(super) fn find(&self, group: Symbol, member: Option<Symbol>, connection: u64) -> Option<usize> {
        let of_group = |number: &&usize| self.all.get(**number).is_some_and(|known| known.group == group);
        let known = member.and_then(|member| self.members.get(&(group, member)));
        known.or_else(|| self.connections.get(&connection).filter(of_group)).copied()
    }

    pub(super) fn of_member(&mut self, group: Symbol, member: Symbol) -> Option<&mut Participant> {
        self.all.get_mut(*self.members.get(&(group, member))?)
    }

    /// Notes the member id of the participant on a connection.
    pub(super) fn name(&mut self, group: Symbol, member: Option<Symbol>, connection: u64) {
        if let Some((member, number)) = member.zip(self.find(group, member, connection)) {
            self.members.insert((group, member), number);
        }
    }

    /// The sender of a request: by its member id, its connection, or as the successor of one that is gone.
    pub(super) fn identify(
        &mut self,
        group: Symbol,
        generation: i64,
        row: Row<'_, '_>,
        request: &Observation<'_>,
    ) -> Option<&mut Participant> {
        let (member, instance) = (row.name(Field::Member), row.name(Field::Instance));
        // Members that were there before the capture began have no predecessors.
        let is_newcomer = row.int(Field::Generation).is_none_or(|generation| generation == 0);
        let number = self
            .find(group, member, request.connection)
            .or_else(|| self.predecessor(group, generation, instance, request).filter(|_| is_newcomer))
            .or_else(|| self.add(group, request))?;
        if let Some(member) = member {
            self.members.insert((group, member), number);
        }
        self.connections.insert(request.connection, number);
        let participant = self.all.get_mut(number)?;
        // On a new connection, the coordinator repeats the assignment.
        participant.is_settling &= participant.connection == Some(request.connection);
        (participant.connection, participant.address) = (Some(request.connection), request.client.ip());
        participant.instance = instance;
        Some(participant)
    }

    /// Containers come back with another address, so the same one is only preferred.
    fn predecessor(
        &self,
        group: Symbol,
        generation: i64,
        instance: Option<Symbol>,
        request: &Observation<'_>,
    ) -> Option<usize> {
        let namesakes =
            self.namesakes.get(&(group, request.sender()))?.iter().filter_map(|number| self.all.get(*number));
        let gone =
            namesakes.filter(|known| known.instance == instance && (instance.is_some() || known.is_gone(generation)));
        gone.min_by_key(|known| (known.address != request.client.ip(), known.joins)).map(|known| known.number)
    }

    fn add(&mut self, group: Symbol, request: &Observation<'_>) -> Option<usize> {
        let (number, client) = (Some(self.all.len()).filter(|count| *count < MAX_PARTICIPANTS)?, request.sender());
        let namesakes = self.namesakes.entry((group, client)).or_default();
        if namesakes.len() >= MAX_NAMESAKES {
            namesakes.pop_front();
        }
        namesakes.push_back(number);
        self.all.push(Participant {
            number,
            group,
            client,
            address: request.client.ip(),
            member: None,
            joins: 0,
            generation: 0,
            session_timeout: None,
            rebalance_timeout: None,
            heartbeat_interval: None,
            joined: None,
            longest_silence: None,
            has_partitions: None,
            presence: Presence::Unknown,
            newer_since: None,
            heard: None,
            is_joining: false,
            is_settling: false,
            connection: None,
            instance: None,
        });
        Some(number)
    }

    pub(super) fn connection(&mut self, event: &ConnectionEvent) {
        let Some(connection) = event.connection.map(|connection| connection.0) else { return };
        if let Some(participant) = self.connections.remove(&connection).and_then(|number| self.all.get_mut(number)) {
            participant.connection.take_if(|current| *current == connection);
        }
    }
}

//! The assignments of all groups, seen from the partitions: which member owned a partition when.

use std::collections::VecDeque;

use foldhash::fast::RandomState;
use foldhash::{HashMap, HashSet};
use indexmap::IndexMap;
use kafkascope_base::bounded::Table;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

use super::members::Member;
use crate::observation::{Instance, Observation, Place, Reference, Symbol, Symbols};

/// Beyond either limit, a new tenure replaces the oldest one that its group has in its partition.
const MAX_TENURES_PER_PARTITION: usize = 256;
const MAX_TENURES: usize = 1 << 18;

#[derive(Debug, Default)]
pub struct Owners {
    /// For each partition and group, the tenures in the order in which they began.
    tenures: Table<Place, IndexMap<Symbol, VecDeque<Tenure>, RandomState>>,
    /// Number of all tenures.
    count: usize,
    has_forgotten: bool,
}

/// A period in which a member owned a partition.
#[derive(Debug, Clone, Copy)]
pub struct Tenure {
    pub group: Symbol,
    pub instance: Instance,
    /// The response with the assignment or, if that wasn't captured, the first commit.
    pub from: Reference,
    pub until: Option<Reference>,
    /// The owner's latest member id.
    pub member: Option<Symbol>,
    /// The connection of the last message that shows the tenure.
    pub connection: u64,
    /// The number of that message.
    pub(super) confirmed: u64,
    /// The number of the member that got the assignment. `None` if only commits show the tenure.
    assignee: Option<usize>,
}

impl Tenure {
    pub(super) fn by_assignment(member: &Member, response: &Observation<'_>) -> Self {
        Self {
            group: member.group,
            instance: member.instance(),
            from: response.reference(),
            until: None,
            member: member.id,
            connection: response.connection,
            confirmed: response.index,
            assignee: Some(member.number),
        }
    }

    pub(super) fn by_commit(group: Symbol, member_id: Symbol, request: &Observation<'_>) -> Self {
        Self {
            group,
            instance: request.instance(),
            from: request.reference(),
            until: None,
            member: Some(member_id),
            connection: request.connection,
            confirmed: request.index,
            assignee: None,
        }
    }

    /// Whether the capture has its assignment.
    pub fn is_assigned(&self) -> bool {
        self.assignee.is_some()
    }
}

impl Owners {
    pub fn of(&self, place: Place) -> impl Iterator<Item = &Tenure> {
        self.tenures.get(&place).into_iter().flat_map(IndexMap::values).flatten()
    }

    pub fn all(&self) -> impl Iterator<Item = (Place, &Tenure)> {
        self.tenures.rows().flat_map(|(place, groups)| groups.values().flatten().map(|tenure| (*place, tenure)))
    }

    /// For how much of a period a client had given up a partition, and not got it back.
    pub(crate) fn time_without(&self, instance: Instance, place: Place, (start, end): (Time, Time)) -> Duration {
        let within_period = |from: Time, to: Time| to.min(end) - from.max(start);
        let mut total = Duration::ZERO;
        let mut owned_until = None;
        let mut own: Vec<&Tenure> = self.of(place).filter(|tenure| tenure.instance == instance).collect();
        own.sort_by_key(|tenure| tenure.from.message);
        for tenure in own {
            if let Some(revoked) = owned_until {
                total += within_period(revoked, tenure.from.time);
            }
            // Tenures overlap if the client is in several groups.
            let until = tenure.until.map_or(end, |message| message.time);
            owned_until = owned_until.max(Some(until));
        }
        if let Some(revoked) = owned_until {
            total += within_period(revoked, end);
        }
        total
    }

    /// For each group and partition, the tenure that was confirmed last, whether under the topic's id or its name.
    pub(super) fn latest(&self, names: &Symbols) -> impl Iterator<Item = (Place, &Tenure)> {
        let mut latest = HashMap::<(Symbol, Place), &Tenure>::default();
        for ((topic, partition), tenure) in self.all() {
            let place = (names.united(topic), partition);
            let known = latest.entry((tenure.group, place)).or_insert(tenure);
            if tenure.confirmed >= known.confirmed {
                *known = tenure;
            }
        }
        latest.into_iter().map(|((_, place), tenure)| (place, tenure))
    }

    pub(super) fn has_overflowed(&self) -> bool {
        self.has_forgotten || self.tenures.has_overflowed()
    }

    /// Replaces the `previous` partitions of a member. Returns the `assigned` partitions for which there was room.
    pub(super) fn reassign(&mut self, tenure: Tenure, previous: &[Place], mut assigned: Vec<Place>) -> Vec<Place> {
        let kept: HashSet<Place> = assigned.iter().copied().collect();
        self.revoke(tenure, previous.iter().copied().filter(|place| !kept.contains(place)));
        assigned.retain(|place| self.add(*place, tenure));
        assigned
    }

    /// Takes partitions from a member, at the message from which `next` would begin.
    pub(super) fn revoke(&mut self, next: Tenure, places: impl Iterator<Item = Place>) {
        for place in places {
            if let Some(current) = self.current(next.group, place)
                && current.assignee == next.assignee
            {
                current.until = Some(next.from);
            }
        }
    }

    /// Takes back that a request has revoked these partitions.
    pub(super) fn resume(&mut self, group: Symbol, places: &[Place], request: u64) {
        for place in places {
            if let Some(last) = self.last(group, *place) {
                last.until.take_if(|until| until.message == request);
            }
        }
    }

    /// Starts a tenure, or confirms the current one if it has the same owner. Returns whether there was room.
    pub(super) fn add(&mut self, place: Place, tenure: Tenure) -> bool {
        if let Some(current) = self.current(tenure.group, place) {
            if current.assignee == tenure.assignee && current.instance == tenure.instance {
                *current = Tenure { from: current.from, ..tenure };
                return true;
            }
            // A member that has crashed doesn't give up its partitions, so its tenure ends with the next one.
            current.until = Some(tenure.from);
        }
        let Some(groups) = self.tenures.entry(place) else { return false };
        if self.count >= MAX_TENURES && !groups.contains_key(&tenure.group) {
            self.has_forgotten = true;
            return false;
        }
        let tenures = groups.entry(tenure.group).or_insert_with(|| VecDeque::with_capacity(1));
        if tenures.len() >= MAX_TENURES_PER_PARTITION || self.count >= MAX_TENURES {
            self.has_forgotten = true;
            tenures.pop_front();
        } else {
            self.count += 1;
        }
        tenures.push_back(tenure);
        true
    }

    fn current(&mut self, group: Symbol, place: Place) -> Option<&mut Tenure> {
        self.last(group, place).filter(|last| last.until.is_none())
    }

    fn last(&mut self, group: Symbol, place: Place) -> Option<&mut Tenure> {
        self.tenures.find(&place)?.get_mut(&group)?.back_mut()
    }
}

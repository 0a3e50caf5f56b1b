//! The part of a [roster](super::roster) that the next rebalance starts from: the members of the current generation.

use std::collections::BTreeSet;

use foldhash::HashMap;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

use super::Answer;
use crate::observation::{Client, Field, Symbol};

#[derive(Debug, Default)]
pub(super) struct Seats {
    members: HashMap<Symbol, Enrolled>,
    /// The member id of each `group.instance.id`.
    static_ids: HashMap<Symbol, Symbol>,
    by_contact: BTreeSet<(Time, Symbol)>,
    by_generation: BTreeSet<(i64, Symbol)>,
    /// The generation for which a leader was told all members.
    pub listed_in: Option<i64>,
}

/// A member. A static one stays the same when it restarts, and only gets another id.
#[derive(Debug, Clone, Copy)]
pub(super) struct Enrolled {
    pub id: Symbol,
    pub static_id: Option<Symbol>,
    /// `None` if it is only known from the leader's list.
    pub client: Option<Client>,
    /// The last generation that it was captured with, or 0.
    pub generation: i64,
    /// The generation that it was new in, if that was captured.
    pub entered: Option<i64>,
    /// The coordinator has given it an id, with which it has yet to join.
    pub is_pending: bool,
    /// It has got its generation with JoinGroup, and not yet its assignment with SyncGroup.
    pub awaits_sync: bool,
    /// It was told to give up partitions, and gets the next epoch when it has.
    pub is_revoking: bool,
    /// The time of its last request that has renewed its session.
    pub last_contact: Time,
    pub session_timeout: Option<Duration>,
    /// A hash of the topics that it has subscribed to in a heartbeat.
    pub subscription: Option<u64>,
}

impl Enrolled {
    pub(super) fn new(id: Symbol, static_id: Option<Symbol>) -> Self {
        Self {
            id,
            static_id,
            client: None,
            generation: 0,
            entered: None,
            is_pending: false,
            awaits_sync: false,
            is_revoking: false,
            last_contact: Time::default(),
            session_timeout: None,
            subscription: None,
        }
    }

    /// Notes a request of the member that the coordinator has taken as a sign of life.
    pub(super) fn renew_session(&mut self, answer: &Answer<'_, '_>) {
        self.client = Some(answer.request.sender());
        self.static_id = answer.static_id().or(self.static_id);
        self.last_contact = answer.request.time;
        if let Some(milliseconds @ 1..) = answer.request.top().int(Field::SessionTimeout) {
            self.session_timeout = Some(Duration::from_milliseconds(milliseconds));
        }
    }
}

impl Seats {
    pub(super) fn len(&self) -> usize {
        self.members.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    /// The member with an id, or else the one whose place a static member takes.
    pub(super) fn get(&self, id: Option<Symbol>, static_id: Option<Symbol>) -> Option<&Enrolled> {
        let by_id = id.and_then(|id| self.members.get(&id));
        by_id.or_else(|| self.members.get(self.static_ids.get(&static_id?)?))
    }

    /// The member that was heard from least recently.
    pub(super) fn quietest(&self) -> Option<&Enrolled> {
        let (_, id) = self.by_contact.first()?;
        self.members.get(id)
    }

    /// Whether each member has at least this generation.
    pub(super) fn have_reached(&self, generation: i64) -> bool {
        self.by_generation.first().is_none_or(|(lowest, _)| *lowest >= generation)
    }

    /// Removes a member, found as by [`Seats::get`]. To change it, insert it again.
    pub(super) fn take(&mut self, id: Option<Symbol>, static_id: Option<Symbol>) -> Option<Enrolled> {
        let id = self.get(id, static_id)?.id;
        let member = self.members.remove(&id)?;
        self.by_contact.remove(&(member.last_contact, id));
        self.by_generation.remove(&(member.generation, id));
        if let Some(static_id) = member.static_id {
            self.static_ids.remove(&static_id);
        }
        Some(member)
    }

    pub(super) fn insert(&mut self, member: Enrolled) {
        self.take(Some(member.id), None);
        self.by_contact.insert((member.last_contact, member.id));
        self.by_generation.insert((member.generation, member.id));
        if let Some(static_id) = member.static_id {
            self.static_ids.insert(static_id, member.id);
        }
        self.members.insert(member.id, member);
    }

    /// Notes the id that a response has told a new member to join with.
    pub(super) fn expect(&mut self, answer: &Answer<'_, '_>) {
        let Some(id) = answer.member_id() else { return };
        let mut member = Enrolled { is_pending: true, ..Enrolled::new(id, None) };
        member.renew_session(answer);
        self.insert(member);
    }

    /// The members that have an id, and have yet to join.
    pub(super) fn only_pending(&self) -> Self {
        let mut pending = Self::default();
        for member in self.members.values().filter(|member| member.is_pending) {
            pending.insert(*member);
        }
        pending
    }

    /// Notes the generation in which the join of a member has taken effect.
    pub(super) fn note_entry(&mut self, id: Option<Symbol>, generation: i64) {
        if let Some(member) = id.and_then(|id| self.members.get_mut(&id)) {
            member.entered = Some(generation);
        }
    }

    /// The members, starting with the one that was heard from least recently.
    pub(super) fn by_silence(&self) -> impl DoubleEndedIterator<Item = &Enrolled> {
        self.by_contact.iter().filter_map(|(_, id)| self.members.get(id))
    }
}

//! The offsets that groups commit.
//!
//! A group's offset shows in commits that the coordinator accepts, and in lookups with `OffsetFetch`. An offset that is sent
//! to a transaction only counts once that transaction is committed. `DeleteGroups` and `OffsetDelete` remove offsets.

use std::net::SocketAddr;

use foldhash::fast::RandomState;
use foldhash::{HashMap, HashSet};
use indexmap::IndexMap;
use kafkascope_base::bounded::{Recent, Table};
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::ClusterKey;
use kafkascope_protocol::protocol::ApiKey;

use crate::model::common::{Offset, Peers, Point, Ranges, Tally, Track, length};
use crate::model::coverage::Moment;
use crate::model::producers::{Ending, Sign};
use crate::observation::{Field, Instance, Observation, Place, Reference, Symbol, Symbols};

const MAX_OFFSETS: usize = 1 << 18;
const MAX_OPEN_TRANSACTIONS: usize = 1 << 9;
const MAX_OFFSETS_PER_TRANSACTION: usize = 1 << 10;
const MAX_COMMITTERS: usize = 8;
const MAX_RESETS: usize = 16;

#[derive(Debug, Default)]
pub struct Commits {
    /// The offsets by group and partition.
    pub all: Table<(Symbol, Place), Committed, MAX_OFFSETS>,
    /// The last offset of a group that may be one in another topic with the same name. No figure counts from it.
    doubtful: Table<(Symbol, Place), Option<Commit>>,
    /// When a group was last known to have no offset in a partition: it was deleted, or a lookup found none.
    absences: Table<(Symbol, Place), Time, MAX_OFFSETS>,
    /// When each group was last deleted.
    deleted_groups: Table<Symbol, Time>,
    /// The offsets in open transactions, by cluster and producer id.
    pending: Recent<(ClusterKey, i64), TransactionOffsets, MAX_OPEN_TRANSACTIONS>,
    has_dropped_pending: bool,
}

/// The latest offset that a transaction has for each group and partition.
type TransactionOffsets = IndexMap<(Symbol, Place), Commit, RandomState>;

/// How far a group has got in a partition.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
pub struct Committed {
    pub offset: Offset,
    /// The filter selects a message with one of its offsets.
    pub is_selected: bool,
    pub first: Option<FirstOffset>,
    pub(super) last: Option<Sighting>,
    /// The number of the request with the last commit.
    last_commit: u64,
    /// The offsets that the commits in the capture have moved past.
    pub passed: Ranges,
    /// The offset over time.
    pub track: Track,
    /// The first commit, and the commits at which the lag had doubled.
    pub requests: Tally,
    /// The clients that have committed. The one that began last comes first.
    pub committers: Vec<Committer>,
    /// The member id in the last commit.
    pub(super) member: Option<Symbol>,
    /// The partition was captured for longer than these commits, so no rule may claim that the next one is missing.
    pub is_outdated: bool,
    /// The group no longer has this offset, nor any other in the partition.
    pub is_deleted: bool,
    /// The offset has changed by a step that the capture doesn't have.
    pub has_unseen_step: bool,
}

/// The first offset of a group that the capture shows, with the message and the client that committed or looked it up.
#[derive(Debug, Clone, Copy)]
pub struct FirstOffset {
    pub offset: Offset,
    pub message: Reference,
    pub instance: Instance,
}

/// When and where an offset was captured.
#[derive(Debug, Clone, Copy)]
pub(super) struct Sighting {
    pub time: Time,
    /// The time of the response.
    pub confirmed: Time,
    pub message: u64,
    pub instance: Instance,
    pub client_port: u16,
    pub coordinator: SocketAddr,
    pub connection: u64,
}

impl Sighting {
    pub(super) fn moment(self) -> Moment {
        Moment { connection: self.connection, message: self.message, time: self.time }
    }
}

/// The commits of one client for a group and partition.
#[derive(Debug, Clone)]
pub struct Committer {
    pub peers: Peers,
    pub(super) last_offset: Offset,
    /// By how many offsets it has moved the group forward.
    pub advance: u64,
    /// How often it has moved the group back.
    pub retreats: u64,
    /// The most offsets that one of its commits has moved past, and that request.
    pub longest_step: u64,
    pub longest_request: Reference,
    /// It has sent a member id, unlike a tool that resets offsets.
    pub is_member: bool,
    /// Unless it is a member: its first commit, and those that have moved the group. The last one is the latest.
    pub(crate) resets: Vec<Reset>,
}

/// A commit from outside of the group. It only resets the offset if its client is no consumer.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Reset {
    pub request: Reference,
    pub offset: Offset,
    /// There was no room for some resets just before it.
    pub follows_omitted: bool,
}

/// An offset that was committed or looked up.
#[derive(Debug, Clone, Copy)]
pub(super) struct Commit {
    group: Symbol,
    pub place: Place,
    pub offset: Offset,
    pub is_selected: bool,
    member: Option<Symbol>,
    is_member: bool,
    peers: Peers,
    message: Reference,
    /// The time of the response.
    confirmed: Time,
    connection: u64,
    client_port: u16,
}

/// The offsets in an `OffsetFetch` response.
pub(super) fn looked_up(request: Option<&Observation<'_>>, response: &Observation<'_>) -> impl Iterator<Item = Commit> {
    // Before version 8, only the request names the group.
    let group = request.and_then(|request| request.top().name(Field::Group));
    offsets_in(response, group)
}

/// The offsets in a commit request for which the response has no error.
pub(super) fn accepted(
    request: &Observation<'_>,
    response: &Observation<'_>,
    names: &Symbols,
) -> impl Iterator<Item = Commit> {
    let failed: HashSet<Place> = response.rows_with(Field::Error).filter_map(|(row, _)| row.place()).collect();
    let successors = successors(request, response, names);
    let confirmed = response.time;
    offsets_in(request, None).filter_map(move |mut commit| {
        commit.confirmed = confirmed;
        let (topic, number) = commit.place;
        commit.place = (successors.get(&topic).copied().unwrap_or(topic), number);
        if failed.contains(&commit.place) { None } else { Some(commit) }
    })
}

/// For each topic of a request whose name has passed to another topic before the response: that other topic.
fn successors(request: &Observation<'_>, response: &Observation<'_>, names: &Symbols) -> HashMap<Symbol, Symbol> {
    if names.topics().turnovers() == 0 {
        return HashMap::default();
    }
    let topics_in = |message: &Observation<'_>| -> HashSet<Symbol> {
        message.rows_with(Field::Topic).filter_map(|(_, topic)| topic.name()).collect()
    };
    let asked = topics_in(request);
    let answered = topics_in(response);
    let by_name: HashMap<&[u8], Symbol> =
        answered.difference(&asked).map(|topic| (names.bytes(*topic), *topic)).collect();
    asked.difference(&answered).filter_map(|topic| Some((*topic, *by_name.get(names.bytes(*topic))?))).collect()
}

fn offsets_in(message: &Observation<'_>, default_group: Option<Symbol>) -> impl Iterator<Item = Commit> {
    let peers = Peers::of(message);
    let is_member = message.has(Field::Member);
    let member = message.top().name(Field::Member);
    message.rows_with(Field::CommittedOffset).filter_map(move |(row, offset)| {
        let offset = Offset::new(offset.int());
        if !offset.is_valid() {
            return None;
        }
        Some(Commit {
            group: row.name(Field::Group).or(default_group)?,
            place: row.place()?,
            offset,
            is_selected: row.is_selected(),
            member,
            is_member,
            peers,
            message: message.reference(),
            confirmed: message.time,
            connection: message.connection,
            client_port: message.client.port(),
        })
    })
}

fn is_lookup(message: Reference) -> bool {
    message.key == Some(ApiKey::OFFSET_FETCH)
}

impl Commit {
    pub(super) fn time(&self) -> Time {
        self.message.time
    }
}

impl Commits {
    pub fn get(&self, group: Symbol, place: Place) -> Option<&Committed> {
        self.all.get(&(group, place))
    }

    pub(super) fn has_overflowed(&self) -> bool {
        self.all.has_overflowed()
            || self.doubtful.has_overflowed()
            || self.absences.has_overflowed()
            || self.deleted_groups.has_overflowed()
            || self.pending.has_forgotten
            || self.has_dropped_pending
    }

    /// `end` is the offset up to which the group could have read.
    pub(super) fn add(&mut self, commit: &Commit, end: Option<Offset>) {
        let absence = self.last_absence(commit.group, commit.place);
        let (_, committed) = self.all.row((commit.group, commit.place));
        committed.is_deleted = committed.predates(absence);
        committed.add(commit, end);
    }

    /// Whether a group is known to have no offset in a partition.
    pub fn has_none(&self, group: Symbol, place: Place) -> bool {
        match self.get(group, place) {
            Some(committed) => committed.is_deleted,
            None => self.last_absence(group, place).is_some(),
        }
    }

    /// The groups and partitions that had no offset at some time.
    pub(super) fn without_offset(&self) -> impl Iterator<Item = (Symbol, Place)> {
        self.absences.rows().map(|(key, _)| *key)
    }

    fn last_absence(&self, group: Symbol, place: Place) -> Option<Time> {
        self.absences.get(&(group, place)).max(self.deleted_groups.get(&group)).copied()
    }

    /// Notes the partitions for which an `OffsetFetch` response has no offset. It may have been deleted, or have expired.
    pub(super) fn add_absences(&mut self, request: &Observation<'_>, response: &Observation<'_>) {
        let requested_group = request.top().name(Field::Group);
        for (row, offset) in response.rows_with(Field::CommittedOffset) {
            // A failed lookup has no offset either.
            if Offset::new(offset.int()).is_valid() || response.has(Field::Error) {
                continue;
            }
            let Some(key) = row.name(Field::Group).or(requested_group).zip(row.place()) else { continue };
            // A commit may have overtaken the response.
            let (_, absence) = self.absences.row(key);
            *absence = request.time;
        }
    }

    /// Adds a `DeleteGroups` exchange.
    pub(super) fn delete_groups(&mut self, request: &Observation<'_>, response: &Observation<'_>) {
        let refused: HashSet<Symbol> =
            response.rows_with(Field::Error).filter_map(|(row, _)| row.name(Field::Group)).collect();
        for group in request.rows_with(Field::Group).filter_map(|(_, group)| group.name()) {
            if !refused.contains(&group) {
                let (_, deleted) = self.deleted_groups.row(group);
                *deleted = response.time;
            }
        }
    }

    /// Adds an `OffsetDelete` exchange.
    pub(super) fn delete_offsets(&mut self, request: &Observation<'_>, response: &Observation<'_>) {
        let Some(group) = request.top().name(Field::Group) else { return };
        let refused: HashSet<Option<Place>> = response.rows_with(Field::Error).map(|(row, _)| row.place()).collect();
        let has_failed_as_a_whole = refused.contains(&None);
        for (_, place) in request.partitions() {
            if !has_failed_as_a_whole && !refused.contains(&Some(place)) {
                let (_, absence) = self.absences.row((group, place));
                *absence = response.time;
            }
        }
    }

    /// Updates [`Committed::is_deleted`]. Doing so with each deletion would take a search through all offsets.
    pub(super) fn mark_deleted(&mut self) {
        for (key @ (group, _), committed) in self.all.rows_mut() {
            let absence = self.absences.get(key).max(self.deleted_groups.get(group));
            committed.is_deleted = committed.predates(absence.copied());
        }
    }

    /// Merges the partitions that get the same place.
    pub(super) fn unite(&mut self, united: impl Fn(Place) -> Place) {
        self.all.rekey(|(group, place)| (group, united(place)), Committed::absorb);
        self.absences.rekey(|(group, place)| (group, united(place)), |time, other| *time = other.max(*time));
    }

    /// Whether an offset in a topic that was created again may be left over from the deleted one: it is the group's first
    /// there, and the new log isn't known to reach it. Repeating it proves nothing, even if the log has grown since.
    pub(super) fn may_be_left_over(&self, commit: &Commit, known_end: Offset) -> bool {
        let key = (commit.group, commit.place);
        if self.all.get(&key).is_some() {
            return false;
        }
        match self.doubtful.get(&key) {
            Some(Some(first)) => commit.offset == first.offset,
            _ => commit.offset > known_end,
        }
    }

    /// Only notes that a group has an offset in a partition.
    pub(super) fn set_aside(&mut self, commit: &Commit) {
        if let Some(last) = self.doubtful.entry((commit.group, commit.place)) {
            let is_selected = commit.is_selected || last.is_some_and(|earlier| earlier.is_selected);
            *last = Some(Commit { is_selected, ..*commit });
        }
    }

    /// The selected groups and partitions that only have an offset which was [set aside](Commits::set_aside).
    pub(super) fn only_doubtful(&self) -> impl Iterator<Item = (Symbol, Place)> {
        let selected = self.doubtful.rows().filter(|(_, last)| last.is_some_and(|commit| commit.is_selected));
        selected.map(|(key, _)| *key).filter(|key| self.all.get(key).is_none())
    }

    /// Keeps offsets until the producer's transaction ends.
    pub(super) fn add_to_transaction(
        &mut self,
        cluster: ClusterKey,
        producer: i64,
        commits: impl Iterator<Item = Commit>,
    ) {
        let mut offsets = self.pending.remove(&(cluster, producer)).unwrap_or_default();
        for commit in commits {
            if offsets.len() >= MAX_OFFSETS_PER_TRANSACTION {
                self.has_dropped_pending = true;
                break;
            }
            offsets.insert((commit.group, commit.place), commit);
        }
        self.pending.insert((cluster, producer), offsets);
    }

    /// Returns the offsets of a committed transaction, and drops those of an aborted one.
    pub(super) fn end_transaction(&mut self, ending: Ending) -> Option<TransactionOffsets> {
        // By the time that a marker is fetched, the pending offsets may be those of the next transaction.
        if ending.sign == Sign::FetchedMarker {
            return None;
        }
        let offsets = self.pending.remove(&(ending.cluster, ending.producer))?;
        ending.is_commit.then_some(offsets)
    }
}

impl Committed {
    /// Whether the capture has a commit, and not only lookups.
    pub fn has_commits(&self) -> bool {
        !self.committers.is_empty()
    }

    /// Whether a commit has moved the group forward from an earlier offset in the capture.
    pub fn has_advanced(&self) -> bool {
        !self.passed.is_empty()
    }

    /// The first offset, if it was looked up rather than committed.
    pub(crate) fn initial_lookup(&self) -> Option<FirstOffset> {
        self.first.filter(|first| is_lookup(first.message))
    }

    /// The time of the last commit or lookup.
    pub fn last_seen(&self) -> Option<Time> {
        self.last.map(|last| last.time)
    }

    /// The connection of the last commit or lookup.
    pub fn last_connection(&self) -> Option<u64> {
        self.last.map(|last| last.connection)
    }

    fn predates(&self, time: Option<Time>) -> bool {
        self.last_seen().is_some_and(|last| Some(last) < time)
    }

    /// Adds what was seen of the partition under another name.
    fn absorb(&mut self, mut other: Self) {
        // The first commit under the later name didn't know from which offset it moved the group.
        if let Some(first) = other.first
            && !is_lookup(first.message)
            && self.last_seen().is_some_and(|last| last <= first.message.time)
        {
            let step = self.offset..first.offset;
            if let Some(committer) = other.committers.iter_mut().find(|own| own.peers.instance == first.instance) {
                committer.advance = committer.advance.saturating_add(length(&step));
            }
            self.passed.insert(step);
        }
        self.offset = self.offset.max(other.offset);
        self.is_selected |= other.is_selected;
        self.has_unseen_step |= other.has_unseen_step;
        if self.last_seen() < other.last_seen() {
            self.last = other.last;
            self.member = other.member.or(self.member);
        }
        self.passed.absorb(&other.passed);
        self.track.absorb(&other.track);
        self.requests.append(&other.requests);
        self.committers.extend(other.committers);
    }

    fn add(&mut self, commit: &Commit, end: Option<Offset>) {
        let Commit { offset, peers, message, .. } = *commit;
        // A coordinator keeps the offset that it has got last, even if a transaction with an earlier one ends after that.
        if message.key == Some(ApiKey::TXN_OFFSET_COMMIT) && message.message < self.last_commit {
            return;
        }
        let previous = if self.first.is_some() && !self.is_deleted { self.offset } else { offset };
        self.has_unseen_step |= self.is_deleted || is_lookup(message) && offset != previous;
        self.is_deleted = false;
        self.offset = offset;
        self.is_selected |= commit.is_selected;
        self.first.get_or_insert(FirstOffset { offset, message, instance: peers.instance });
        self.last = Some(Sighting {
            time: message.time,
            confirmed: commit.confirmed,
            message: message.message,
            instance: peers.instance,
            client_port: commit.client_port,
            coordinator: peers.broker,
            connection: commit.connection,
        });
        if is_lookup(message) {
            // With its lag, a lookup between two commits would make it seem that the lag grows.
            self.track.add(Point::new(message.time, offset, None));
            return;
        }
        self.member = commit.member;
        self.last_commit = message.message;
        let is_worth_citing = self.track.add(Point::new(message.time, offset, end));
        if is_worth_citing || self.requests.count == 0 {
            self.requests.add_reference(message, peers);
        }
        self.requests.extend_to(message.time);
        self.requests.is_selected |= commit.is_selected;
        self.passed.insert(previous..offset);
        self.credit_committer(commit, previous);
    }

    fn credit_committer(&mut self, commit: &Commit, previous: Offset) {
        if let Some(known) = self.committers.iter_mut().find(|known| known.peers.instance == commit.peers.instance) {
            known.add(commit, previous);
            return;
        }
        let mut committer = Committer {
            peers: commit.peers,
            last_offset: commit.offset,
            advance: 0,
            retreats: 0,
            longest_step: 0,
            longest_request: commit.message,
            is_member: commit.is_member,
            resets: Vec::new(),
        };
        committer.add(commit, previous);
        self.committers.truncate(MAX_COMMITTERS - 1);
        // Most partitions never get a second committer.
        self.committers.reserve_exact(1);
        self.committers.insert(0, committer);
    }
}

impl Committer {
    /// `previous` is the group's offset before the commit.
    fn add(&mut self, commit: &Commit, previous: Offset) {
        let step = length(&(previous..commit.offset));
        self.last_offset = commit.offset;
        self.advance = self.advance.saturating_add(step);
        self.retreats += u64::from(commit.offset < previous);
        if step > self.longest_step {
            self.longest_step = step;
            self.longest_request = commit.message;
        }
        let is_reset = !self.is_member && commit.message.key == Some(ApiKey::OFFSET_COMMIT);
        if is_reset && (self.resets.is_empty() || commit.offset != previous) {
            let follows_omitted = self.resets.len() == MAX_RESETS;
            self.resets.truncate(MAX_RESETS - 1);
            self.resets.push(Reset { request: commit.message, offset: commit.offset, follows_omitted });
        }
    }
}

//! Who has read a partition. Fetches don't name a group, so commits and assignments decide whose they are.

use foldhash::{HashMap, HashSet};
use kafkascope_base::sort::ColdSort;
use kafkascope_protocol::protocol::{ApiKey, Side};

use super::{Ordered, Profile};
use crate::model::{Committed, Models, Ranges, SessionReading, Tally, Tenure};
use crate::observation::{Instance, Place, Reference, Symbol};

/// A group, or a client whose group isn't known.
#[derive(Debug, Default)]
pub struct Reader<'m> {
    pub group: Option<Symbol>,
    pub shares: Ordered<Instance, Share>,
    /// Distinct records. `None` if the capture has no fetch of this reader.
    pub fetched: Option<u64>,
    /// Offsets that it has committed past without fetching them. `None` if the capture may have missed fetches.
    pub skipped: Option<u64>,
    pub committed: Option<&'m Committed>,
    /// Offsets after its committed one, and those that it could have fetched with its last response.
    pub lag: Option<u64>,
    pub backlog: Option<u64>,
    /// If the capture shows where it began: how it got that offset, and the number of earlier ones in the log.
    pub began: Option<(Origin, u64)>,
    /// The counts are lower bounds.
    pub has_gap: bool,
    pub(super) is_approximate: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Origin {
    Committed,
    /// Its group had no offset.
    Reset,
}

/// The part of one client.
#[derive(Debug, Default)]
pub struct Share {
    pub again: Again,
    /// The responses with which it went back, and those with which it jumped over `jumped` offsets.
    pub rewinds: Tally,
    pub jumps: Tally,
    pub jumped: u64,
    pub records: Ranges,
}

/// Deliveries beyond the first one, by cause.
#[derive(Debug, Clone, Copy, Default)]
pub struct Again {
    pub seek: u64,
    pub rebalance: u64,
    pub restart: u64,
    /// Another client of the group reads the partition at the same time.
    pub concurrent: u64,
}

impl Again {
    pub fn causes(&self) -> [(&'static str, u64); 4] {
        [("seek", self.seek), ("rebalance", self.rebalance), ("restart", self.restart), ("concurrent", self.concurrent)]
    }

    pub fn total(&self) -> u64 {
        self.causes().iter().map(|(_, count)| count).sum()
    }

    #[must_use]
    pub fn plus(self, other: Self) -> Self {
        Self {
            seek: self.seek + other.seek,
            rebalance: self.rebalance + other.rebalance,
            restart: self.restart + other.restart,
            concurrent: self.concurrent + other.concurrent,
        }
    }
}

/// What the models have about the readers of a partition.
#[derive(Debug, Default)]
pub(super) struct Sources<'m> {
    pub sessions: Vec<SessionReading<'m>>,
    pub commits: Ordered<Symbol, &'m Committed>,
    pub tenures: Vec<&'m Tenure>,
}

pub(super) fn of<'m>(
    models: &Models,
    place: Place,
    sources: Sources<'m>,
    clients: &mut Ordered<Instance, Profile<'m>>,
) -> Vec<Reader<'m>> {
    let Sources { mut sessions, commits, tenures } = sources;
    let mut groups = HashMap::<Instance, Ordered<Symbol, Vec<&Tenure>>>::default();
    let mut readers = Ordered::<Result<Symbol, Instance>, Vec<SessionReading<'m>>>::default();
    readers.extend(commits.keys().map(|group| (Ok(*group), Vec::new())));
    let committers =
        || commits.iter().flat_map(|(group, it)| it.committers.iter().map(|committer| (*group, committer)));
    let owners = tenures.iter().map(|tenure| (tenure.group, tenure.instance, Some(*tenure)));
    for (group, instance, tenure) in committers().map(|(group, it)| (group, it.peers.instance, None)).chain(owners) {
        groups.entry(instance).or_default().entry(group).or_default().extend(tenure);
        readers.entry(Ok(group)).or_default();
        if let Some(consumer) = clients.get_mut(&instance).and_then(|client| client.consumer.as_mut()) {
            consumer.places.insert(place);
        }
    }
    for (_, committer) in committers() {
        if let Some(client) = clients.get_mut(&committer.peers.instance) {
            client.advance = client.advance.saturating_add(committer.advance);
            client.retreats += committer.retreats;
        }
    }
    sessions.cold_sort_by_key(|session| session.reading.responses.map_or(u64::MAX, |(first, _)| first.message));
    // Clients with fetches that may be those of several groups.
    let mut mixed = HashSet::default();
    for session in sessions {
        let instance = session.peers.instance;
        let Some(Profile { consumer: Some(consumer), groups: own, .. }) = clients.get_mut(&instance) else { continue };
        consumer.places.insert(place);
        consumer.brokers.extend(session.reading.responses.map(|_| session.peers.broker));
        let group = match groups.get(&instance) {
            Some(groups) => group_of(models, &session, groups),
            None => own.first().copied().filter(|_| own.len() == 1),
        };
        mixed.extend((group.is_none() && !own.is_empty()).then_some(instance));
        readers.entry(group.ok_or(instance)).or_default().push(session);
    }
    let has_strangers = readers.keys().any(Result::is_err);
    let readers = readers.into_iter().map(|(key, sessions)| {
        let (group, committed) = (key.ok(), key.ok().and_then(|group| commits.get(&group).copied()));
        let mut reader = Reader { group, committed, ..Reader::default() };
        reader.count(models, &sessions, key.is_err_and(|instance| mixed.contains(&instance)));
        reader.has_gap |= group.is_some() && reader.shares.keys().any(|instance| mixed.contains(instance));
        reader.has_gap |= reader.may_have_fetched_unwatched(models, &sessions);
        reader.began = reader.origin(models, place, &sessions);
        let partition = models.ledger.get(place);
        let latest = sessions.iter().max_by_key(|it| it.reading.responses.map(|(_, last)| last.message));
        reader.lag = committed.and_then(|committed| models.ledger.lag(place, committed)).map(i64::unsigned_abs);
        reader.backlog = latest.and_then(|session| session.reading.backlog());
        reader.skipped = reader.skipped(&sessions, partition.and_then(crate::model::Partition::end), has_strangers);
        for (instance, share) in &reader.shares {
            if let Some(client) = clients.get_mut(instance) {
                client.fetched = client.fetched.map(|known| known + share.records.len());
                client.again = client.again.plus(share.again);
            }
        }
        reader
    });
    readers.collect()
}

/// Beyond this, the groups of one client in one partition aren't told apart.
const MAX_GROUPS: usize = 256;

/// Consumers on one host often have their library's default id. Their fetches belong to the only group that had the
/// partition when they began.
fn group_of(models: &Models, session: &SessionReading<'_>, groups: &Ordered<Symbol, Vec<&Tenure>>) -> Option<Symbol> {
    let holds = |tenure: &&Tenure| {
        let closed = models.connections.get(tenure.connection).and_then(|connection| connection.closed);
        session.reading.start.is_none_or(|(_, fetch)| {
            // A member that has crashed doesn't give up its partitions.
            let is_gone = closed.is_some_and(|(time, by)| time <= fetch.time && by == Some(Side::Request));
            tenure.from.message < fetch.message && tenure.until.is_none_or(|it| fetch.message < it.message) && !is_gone
        })
    };
    let all = Some(groups).filter(|groups| groups.len() <= MAX_GROUPS)?.iter();
    let mut holders = all.filter(|(_, tenures)| groups.len() == 1 || tenures.is_empty() || tenures.iter().any(holds));
    holders.next().filter(|_| holders.next().is_none()).map(|(group, _)| *group)
}

impl Reader<'_> {
    pub fn again(&self) -> Again {
        self.shares.values().fold(Again::default(), |sum, share| sum.plus(share.again))
    }

    /// The sessions are in the order of their first records. With `are_mixed`, they may be of different groups.
    fn count(&mut self, models: &Models, sessions: &[SessionReading<'_>], are_mixed: bool) {
        let (mut all, mut previous) = (Ranges::default(), None::<&SessionReading<'_>>);
        for session in sessions {
            let (reading, share) = (session.reading, self.shares.entry(session.peers.instance).or_default());
            self.has_gap |= session.has_gap;
            share.records.absorb(&reading.records);
            if let Some(moves) = &reading.moves {
                share.again = share.again.plus(Again {
                    seek: moves.after_seek,
                    rebalance: moves.after_rebalance,
                    ..Again::default()
                });
                share.rewinds.append(&moves.back);
                if !session.has_gap {
                    share.jumps.append(&moves.forward);
                    share.jumped = share.jumped.saturating_add(moves.jumped);
                }
            }
            let overlap = all.absorb(&reading.records);
            let Some((earlier, (first, _))) =
                previous.replace(session).zip(reading.responses).filter(|_| overlap > 0 && !are_mixed)
            else {
                continue;
            };
            let closed = models.connections.get(earlier.connection).and_then(|connection| connection.closed);
            let has_members =
                self.group.and_then(|group| models.groups.groups.get(&group)).is_some_and(|it| it.members > 0);
            let has_stopped = earlier.reading.responses.is_some_and(|(_, last)| last.message < first.message);
            let is_other = earlier.peers.instance != session.peers.instance;
            *match () {
                () if closed.is_some_and(|(time, _)| time <= first.time) => &mut share.again.restart,
                () if has_members && (has_stopped || is_other) => &mut share.again.rebalance,
                () if is_other => &mut share.again.concurrent,
                // Unrelated consumers on one host often have their library's default id.
                () => continue,
            } += overlap;
            share.rewinds.add_reference(first, session.peers);
        }
        self.fetched = (!sessions.is_empty()).then_some(all.len());
        self.is_approximate = all.is_approximate;
    }

    /// Whether its commits were captured at times at which its fetches weren't, as in files of different lengths.
    fn may_have_fetched_unwatched(&self, models: &Models, sessions: &[SessionReading<'_>]) -> bool {
        let Some(Committed { first: Some((_, first, _)), last: Some((last, _)), .. }) = self.committed else {
            return false;
        };
        sessions.iter().filter_map(|it| Some((it, models.connections.get(it.connection)?))).any(
            |(session, connection)| {
                let has_resumed = session
                    .reading
                    .start
                    .is_some_and(|(asked, fetch)| self.resumed(fetch).is_some_and(|it| it < asked));
                let begins_late = has_resumed && !connection.has_start() && connection.opened() > first.time;
                begins_late || models.coverage.packets(connection).end() < *last
            },
        )
    }

    fn origin(&self, models: &Models, place: Place, sessions: &[SessionReading<'_>]) -> Option<(Origin, u64)> {
        let (session, (offset, request)) =
            sessions.iter().filter_map(|it| Some((it, it.reading.start?))).min_by_key(|(_, (_, it))| it.message)?;
        let is_reset = models
            .ledger
            .positions
            .all
            .get(&(session.peers.instance, place))
            .and_then(|it| it.first_start.as_ref())
            // Another group may have the same client id.
            .is_some_and(|it| it.group.zip(self.group).is_none_or(|(one, own)| one == own));
        let origin = if is_reset {
            Origin::Reset
        } else {
            self.resumed(request).filter(|it| *it == offset).map(|_| Origin::Committed)?
        };
        Some((origin, offset.checked_sub(session.reading.log_start?)?.try_into().ok()?))
    }

    /// The committed offset that one of its clients has looked up before the first fetch.
    fn resumed(&self, fetch: Reference) -> Option<i64> {
        let (offset, message, instance) = self.committed?.first?;
        (message.key == Some(ApiKey::OFFSET_FETCH)
            && message.message < fetch.message
            && self.shares.contains_key(&instance))
        .then_some(offset)
    }

    /// With `has_strangers`, some fetches of the partition are of unknown groups.
    fn skipped(&self, sessions: &[SessionReading<'_>], end: Option<i64>, has_strangers: bool) -> Option<u64> {
        let committed = self.committed.filter(|_| !self.has_gap)?;
        let (asked, request) = sessions.iter().filter_map(|it| it.reading.start).min_by_key(|(_, it)| it.message)?;
        let mut covered = Ranges::default();
        for session in sessions {
            covered.absorb(&session.reading.covered);
        }
        // Earlier offsets may have been fetched before the capture began, unless the consumer has only just looked them
        // up.
        let start = self.resumed(request).map_or(asked, |offset| offset.min(asked));
        let skipped = committed.passed.within(start..end.unwrap_or(i64::MAX)).map(|range| covered.missing(range)).sum();
        let is_seen = committed
            .committers
            .iter()
            .all(|it| self.shares.contains_key(&it.peers.instance) || !it.is_member && !has_strangers);
        (skipped == 0 || is_seen && !covered.has_forgotten()).then_some(skipped)
    }
}

//! How far groups and consumers are behind the ends of their partitions when the capture ends.

use std::net::SocketAddr;

use foldhash::HashMap;
use foldhash::fast::RandomState;
use indexmap::IndexMap;
use kafkascope_base::duration::Duration;
use kafkascope_base::measured::{Bound, Measured};

use super::Partitions;
use super::cursors::Cursor;
use crate::model::common::Offset;
use crate::model::{Concern, Coverage, Models, Watched};
use crate::observation::{Place, Symbol};

/// By how much the capture of a partition may outlast that of its commits, before rules stop relying on these. Files never
/// end at the same instant, and any commit can be as old as this default of `auto.commit.interval.ms`.
const MAX_COMMIT_AGE: Duration = Duration::from_seconds(5);

/// The lag of a group in the partitions of a [`LagScope`], from its commits.
#[derive(Debug, Clone, Copy)]
pub struct Lag {
    pub total: Option<Measured<u64>>,
    /// The number of partitions that have a committed offset, but no known lag.
    pub unknown: u64,
}

/// The partitions in which the lags of a group are added up.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct LagScope {
    pub group: Symbol,
    /// `None` stands for all topics.
    pub topic: Option<Symbol>,
    /// `None` stands for all numbers.
    pub partition: Option<i64>,
}

/// The lag of a group in one partition.
#[derive(Debug, Clone, Copy)]
pub struct PartitionLag {
    pub group: Symbol,
    pub place: Place,
    pub lag: Option<Measured<u64>>,
}

/// Which consumers of a partition count.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Consumers {
    /// Only consumers that still read it.
    Present,
    /// Also consumers that have stopped reading it, with the lag that they had then.
    IncludingFormer,
}

/// The sum of some lags. If one is unknown or a lower bound, it is the least that the others come to.
pub fn sum_of_lags(lags: impl IntoIterator<Item = Option<Measured<u64>>>) -> Option<Measured<u64>> {
    let lags = Vec::from_iter(lags);
    let known = || lags.iter().flatten();
    if lags.iter().any(|lag| lag.is_none_or(|lag| lag.bound == Bound::AtLeast)) {
        return known().filter_map(|lag| lag.minimum()).reduce(u64::saturating_add).map(Measured::at_least);
    }
    let sum = known().map(|lag| lag.value).reduce(u64::saturating_add)?;
    Some(if known().all(Measured::is_exact) { Measured::exact(sum) } else { Measured::at_most(sum) })
}

impl Partitions {
    /// The number of offsets after the one that a group has committed. Logs grow, so an old end makes it a lower bound.
    /// The commits of members move forward, so an old one makes it an upper bound while the group has members.
    pub fn lag(&self, group: Symbol, place: Place) -> Option<Measured<u64>> {
        let committed = self.commits.get(group, place).filter(|committed| !committed.is_deleted)?;
        let lag = self.get(place)?.lag(committed.offset)?.unsigned_abs();
        if self.has_last_commit(group, place) {
            return Some(self.up_to_end(place, lag));
        }
        let is_active = self.freshness.active_groups.contains(&group);
        // No lag is below 0, whatever has happened since.
        match (lag, self.final_end(place)) {
            (0, Some(watched)) if is_active => Some(watched.exact(0)),
            (0, _) => Some(Measured::at_least(0)),
            (_, Some(_)) if is_active => Some(Measured::at_most(lag)),
            _ => None,
        }
    }

    /// Whether the capture would show if a group had committed another offset before its end.
    pub(crate) fn has_last_commit(&self, group: Symbol, place: Place) -> bool {
        self.freshness.commits.contains_key(&(group, place))
    }

    /// The proof that the last known end of a log still holds when the capture ends.
    pub(crate) fn final_end(&self, place: Place) -> Option<Watched> {
        self.freshness.ends.get(&place).copied()
    }

    /// Marks a number of offsets that reaches to the last known end of a log.
    fn up_to_end(&self, place: Place, offsets: u64) -> Measured<u64> {
        self.final_end(place).map_or(Measured::at_least(offsets), |watched| watched.exact(offsets))
    }

    /// The lag of each group in each selected partition in which it has an offset.
    pub fn lags(&self) -> impl Iterator<Item = PartitionLag> {
        let selected = self.commits.all.rows().filter(|(_, committed)| committed.is_selected && !committed.is_deleted);
        let measured = selected.map(|(&(group, place), _)| PartitionLag { group, place, lag: self.lag(group, place) });
        measured.chain(self.commits.only_doubtful().map(|(group, place)| PartitionLag { group, place, lag: None }))
    }

    /// The lag of each group in the topics that aren't gone.
    pub fn group_lags(&self, is_gone: impl Fn(Symbol) -> bool) -> HashMap<Symbol, Lag> {
        let sums = self.summed_lags(|group, _| LagScope { group, topic: None, partition: None }, is_gone);
        sums.into_iter().map(|(scope, lag)| (scope.group, lag)).collect()
    }

    /// Adds up the lags that have the same scope, without those in topics that are gone.
    pub fn summed_lags(
        &self,
        scope_of: impl Fn(Symbol, Place) -> LagScope,
        is_gone: impl Fn(Symbol) -> bool,
    ) -> Vec<(LagScope, Lag)> {
        let mut by_scope = IndexMap::<LagScope, Vec<_>, RandomState>::default();
        for PartitionLag { group, place: place @ (topic, _), lag } in self.lags() {
            if !is_gone(topic) {
                by_scope.entry(scope_of(group, place)).or_default().push(lag);
            }
        }
        let mut sums = Vec::new();
        for (scope, mut lags) in by_scope {
            let unknown = lags.iter().filter(|lag| lag.is_none()).count() as u64;
            if self.may_lack_offsets(scope) {
                lags.push(None);
            }
            sums.push((scope, Lag { total: sum_of_lags(lags), unknown }));
        }
        sums
    }

    /// Whether a group may have an offset within a scope, in a partition for which the capture has none.
    fn may_lack_offsets(&self, LagScope { group, topic, partition }: LagScope) -> bool {
        let Some(partly_seen) = self.freshness.partly_seen_topics.get(&group) else { return false };
        let is_unseen = |place| self.commits.get(group, place).is_none() && !self.commits.has_none(group, place);
        let may_lack_in = |topic| partition.is_none_or(|number| is_unseen((topic, number)));
        match topic {
            Some(topic) => partly_seen.contains(&topic) && may_lack_in(topic),
            None => partly_seen.iter().copied().any(may_lack_in),
        }
    }

    /// Marks the commits that may have gone on unseen: their files end before those of their partitions, or the group has
    /// moved to another coordinator.
    pub(super) fn expire_commits(&mut self, coverage: &Coverage) {
        for ((_, place), committed) in self.commits.all.rows_mut() {
            let Some(last) = committed.last else { continue };
            let Some(partition) = self.partitions.get(place) else { continue };
            let end_of_file =
                coverage.early_end([SocketAddr::new(last.instance.host, last.client_port), last.coordinator]);
            let resignation = self.resignations.get(&last.connection).copied().filter(|time| *time >= last.time);
            let unseen_since = end_of_file.into_iter().chain(resignation).min();
            committed.is_outdated = unseen_since.is_some_and(|time| partition.reported.time - time > MAX_COMMIT_AGE);
        }
    }
}

impl Models {
    /// The consumer with the largest fetch lag, and that lag.
    pub fn slowest_reader(
        &self,
        place: Place,
        cursors: &[&Cursor],
        consumers: Consumers,
    ) -> Option<(Cursor, Measured<u64>)> {
        let lags = cursors.iter().filter_map(|&cursor| Some((*cursor, self.fetch_lag(place, cursor, consumers)?)));
        lags.max_by_key(|(_, lag)| lag.value)
    }

    fn fetch_lag(&self, place: Place, cursor: &Cursor, consumers: Consumers) -> Option<Measured<u64>> {
        let partitions = &self.partitions;
        let partition = partitions.get(place)?;
        let watched = self.watched_after(Concern::Fetches(cursor.connection), cursor.last_time)?;
        if cursor.is_failing {
            return None;
        }
        let closed = partitions.closed_connections.get(&cursor.connection).copied();
        let circled = cursor.history.position_in_circle(closed.unwrap_or(partitions.last_fetch)).map(Offset::new);
        let is_at_end = partition.lag(cursor.position) == Some(0);
        let has_finished = circled.is_none() && !is_at_end && cursor.has_finished(partition);
        let has_left = closed.is_some() || has_finished;
        if has_left && consumers == Consumers::Present {
            return None;
        }
        if has_left && circled.is_none() {
            return Some(watched.exact(cursor.last_lag?.unsigned_abs()));
        }
        let lag = partition.lag(circled.unwrap_or(cursor.position))?;
        Some(partitions.up_to_end(place, lag.unsigned_abs()))
    }
}

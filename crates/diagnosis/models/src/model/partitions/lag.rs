//! How far groups and consumers are behind the ends of their partitions when the capture ends.

use foldhash::HashMap;
use kafkascope_base::duration::Duration;

use super::Partitions;
use super::commits::Committed;
use super::cursors::Cursor;
use super::partition::Partition;
use crate::model::common::Offset;
use crate::model::coverage::Coverage;
use crate::observation::{Place, Symbol};

/// By how much the capture of a partition may outlast that of its commits. Files never end at the same instant, and any
/// lag can be as old as this default of `auto.commit.interval.ms`.
const MAX_COMMIT_AGE: Duration = Duration::from_seconds(5);

/// The lag of a group in all partitions, from its commits.
#[derive(Debug, Clone, Copy, Default)]
pub struct Lag {
    /// The sum over the partitions whose lag is known.
    pub records: Option<i64>,
    /// The number of partitions with a committed offset.
    pub partitions: u64,
    /// The number of these partitions whose lag isn't known.
    pub unknown: u64,
}

/// The lag of a group in one partition.
#[derive(Debug, Clone, Copy)]
pub struct PartitionLag {
    pub group: Symbol,
    pub place: Place,
    pub lag: Option<i64>,
}

/// Which consumers of a partition count.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Consumers {
    /// Only consumers that still read it.
    Present,
    /// Also consumers that have stopped reading it, with the lag that they had then.
    IncludingFormer,
}

impl Partitions {
    /// The number of offsets after a committed one, if that is known.
    pub fn lag(&self, place: Place, committed: &Committed) -> Option<i64> {
        let lag = self.get(place)?.lag(committed.offset)?;
        if lag > 0 && committed.is_outdated {
            return None;
        }
        Some(lag)
    }

    /// The lag of each group in each selected partition for which it has committed an offset.
    pub fn lags(&self) -> impl Iterator<Item = PartitionLag> {
        let selected = self.commits.all.rows().filter(|(_, committed)| committed.is_selected);
        let measured =
            selected.map(|(&(group, place), committed)| PartitionLag { group, place, lag: self.lag(place, committed) });
        measured.chain(self.commits.only_doubtful().map(|(group, place)| PartitionLag { group, place, lag: None }))
    }

    /// The lag of each group in the topics that aren't gone.
    pub fn group_lags(&self, is_gone: impl Fn(Symbol) -> bool) -> HashMap<Symbol, Lag> {
        let mut lags = HashMap::<Symbol, Lag>::default();
        for PartitionLag { group, place: (topic, _), lag } in self.lags() {
            if is_gone(topic) {
                continue;
            }
            let sum = lags.entry(group).or_default();
            sum.partitions += 1;
            match lag {
                Some(lag) => sum.records = Some(sum.records.unwrap_or(0).saturating_add(lag)),
                None => sum.unknown += 1,
            }
        }
        lags
    }

    /// The consumer with the largest fetch lag, and that lag.
    pub fn slowest_reader(
        &self,
        partition: &Partition,
        cursors: &[&Cursor],
        consumers: Consumers,
    ) -> Option<(Cursor, i64)> {
        let lags = cursors.iter().filter_map(|&cursor| Some((*cursor, self.fetch_lag(partition, cursor, consumers)?)));
        lags.max_by_key(|(_, lag)| *lag)
    }

    fn fetch_lag(&self, partition: &Partition, cursor: &Cursor, consumers: Consumers) -> Option<i64> {
        if cursor.is_failing {
            return None;
        }
        let closed = self.closed_connections.get(&cursor.connection).copied();
        let circled = cursor.history.position_in_circle(closed.unwrap_or(self.last_fetch)).map(Offset::new);
        let is_at_end = partition.lag(cursor.position) == Some(0);
        let has_finished = circled.is_none() && !is_at_end && cursor.has_finished(partition);
        let has_left = closed.is_some() || has_finished;
        if has_left && consumers == Consumers::Present {
            return None;
        }
        match circled {
            Some(offset) => partition.lag(offset),
            None if has_left => cursor.last_lag,
            None => partition.lag(cursor.position),
        }
    }

    /// Marks the commits that may have gone on unseen: their files end before those of their partitions, or the group has
    /// moved to another coordinator.
    pub(in crate::model) fn expire_commits(&mut self, coverage: &Coverage) {
        for ((_, place), committed) in self.commits.all.rows_mut() {
            let Some(last) = committed.last else { continue };
            let Some(partition) = self.partitions.get(place) else { continue };
            let end_of_file = coverage.early_end([last.client, last.coordinator]);
            let resignation = self.resignations.get(&last.connection).copied().filter(|time| *time >= last.time);
            let unseen_since = end_of_file.into_iter().chain(resignation).min();
            committed.is_outdated = unseen_since.is_some_and(|time| partition.reported - time > MAX_COMMIT_AGE);
        }
    }
}

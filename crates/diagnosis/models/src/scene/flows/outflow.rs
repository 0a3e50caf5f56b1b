//! One reader in all partitions of a topic.

use foldhash::fast::RandomState;
use indexmap::IndexSet;
use kafkascope_base::measured::Measured;
use kafkascope_base::time::Time;

use super::periods::per_second;
use super::progress::Progress;
use crate::model::{Track, length, sum_of_lags};
use crate::observation::{Instance, Symbol};
use crate::scene::Count;

/// A group has begun late or stopped if it makes no commit for this many of its usual intervals.
const MISSED_INTERVALS: i64 = 2;

/// A group or, if theirs isn't known, the clients with one id but for a number at its end.
#[derive(Debug, Default)]
pub struct Outflow<'a> {
    pub group: Option<Symbol>,
    pub clients: IndexSet<Instance, RandomState>,
    pub partitions: Vec<Progress<'a>>,
}

impl<'a> Outflow<'a> {
    pub(super) fn add(&mut self, progress: Progress<'a>) {
        self.group = progress.reader.group;
        self.clients.extend(progress.reader.shares.keys().copied().chain(progress.holder));
        self.partitions.push(progress);
    }

    /// Offsets that it got, each once. `None` if no fetch is known to be its own.
    pub fn fetched(&self) -> Option<u64> {
        self.partitions.iter().filter_map(|progress| progress.fetched).reduce(u64::saturating_add)
    }

    /// The sum of [`Progress::fetched_records`].
    pub fn fetched_records(&self) -> Option<u64> {
        self.partitions.iter().filter_map(Progress::fetched_records).reduce(u64::saturating_add)
    }

    /// Whether all of its partitions [may be fetched by id](Progress::may_be_fetched_by_id).
    pub fn may_be_fetched_by_id(&self) -> bool {
        self.partitions.iter().all(|progress| progress.may_be_fetched_by_id)
    }

    /// The partitions whose end is known, or else all. A broker coordinates the partitions that others lead, too.
    pub fn comparable(&self) -> impl Iterator<Item = &Progress<'a>> {
        let has_ends = self.partitions.iter().any(|progress| progress.end.is_some());
        self.partitions.iter().filter(move |progress| progress.end.is_some() || !has_ends)
    }

    /// The offsets per second that it commits in its comparable partitions.
    pub fn committed(&self, period: (Time, Time)) -> Option<f64> {
        commit_rate(&self.comparable().collect::<Vec<_>>(), period)
    }

    /// The sum of [`Progress::lag`].
    pub fn lag(&self) -> Option<Measured<u64>> {
        sum_of_lags(self.partitions.iter().map(Progress::lag))
    }
}

/// The offsets per second that are committed in some partitions: over the whole capture if their total is known, like the
/// other rates.
pub fn commit_rate(partitions: &[&Progress<'_>], (start, end): (Time, Time)) -> Option<f64> {
    let total = Count::sum(partitions.iter().map(|progress| progress.total_committed()));
    if let Some(total) = total.filter(|total| total.is_exact()) {
        return Some(per_second(total.at_least(), end - start));
    }
    let tracks: Vec<&Track> =
        partitions.iter().filter_map(|progress| Some(&progress.reader.committed?.track)).collect();
    rate_between_commits(&tracks, start, end)
}

/// The first commit only shows where the group was, so this is the rate between the first commit and the last. It extends to
/// an end of the capture if the group began late or has stopped.
fn rate_between_commits(tracks: &[&Track], start: Time, end: Time) -> Option<f64> {
    let first = tracks.iter().filter_map(|track| Some(track.first()?.time)).min()?;
    let last = tracks.iter().filter_map(|track| Some(track.last()?.time)).max()?;
    if last <= first {
        return None;
    }
    let advances = tracks.iter().filter_map(|track| Some(length(&(track.first()?.offset..track.last()?.offset))));
    let interval = tracks.iter().map(|track| track.longest_pause).filter(|pause| pause.is_positive()).min();
    let max_silence = interval.unwrap_or_default() * MISSED_INTERVALS;
    let from = if first - start > max_silence { start } else { first };
    let until = if end - last > max_silence { end } else { last };
    Some(per_second(advances.fold(0, u64::saturating_add), until - from))
}

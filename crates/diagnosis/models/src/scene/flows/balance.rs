//! The figures of a topic that may stand side by side, because they cover the same partitions.

use kafkascope_base::measured::Measured;

use super::flow::Flow;
use super::inflow::Inflow;
use super::outflow::Outflow;
use super::progress::{Progress, Stage};
use crate::model::{Offset, sum_of_lags};
use crate::scene::{Count, Offsets};

/// What was written, fetched and committed in the time of the capture, and the lag at its end. It can only be made from one
/// list of partitions, so no figure covers more of the topic than another.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Balance {
    /// The numbers of these partitions, in order.
    pub partitions: Vec<i64>,
    /// The number of partitions of the whole topic, if the cluster has named them.
    pub size: Option<u64>,
    /// The number of its partitions that the capture shows.
    seen: u64,
    pub written: Option<Count<Offsets>>,
    pub fetched: Option<Count<Offsets>>,
    pub committed: Option<Count<Offsets>>,
    pub lag: TotalLag,
    pub fetch_lag: TotalLag,
    /// The sum of [`Progress::lag`], which is either of the two in each partition.
    pub either_lag: TotalLag,
    needs_fetch_lag: bool,
}

/// The sum of a lag in some partitions.
#[derive(Debug, Clone, Copy, Default)]
pub struct TotalLag {
    /// `None` for a lower bound of 0, which says nothing.
    pub offsets: Option<Measured<u64>>,
    /// It was 0 in each of them when that was last seen. `offsets` is `None` if the logs may have grown since.
    pub was_zero: bool,
}

impl TotalLag {
    pub fn of<'a>(partitions: &[&Progress<'a>], stage_of: impl Fn(&Progress<'a>) -> Stage) -> Self {
        let each = || partitions.iter().map(|progress| (progress, stage_of(progress)));
        // Nothing can be committed in an empty log, so it doesn't make the sum of the others a lower bound.
        let counted = || {
            each().filter(|(progress, stage)| progress.lag_at(*stage).is_some() || progress.end != Some(Offset::ZERO))
        };
        let lags = || counted().map(|(progress, stage)| progress.lag_at(stage));
        Self {
            offsets: sum_of_lags(lags()).filter(|sum| *sum != Measured::at_least(0)),
            was_zero: lags().next().is_some() && lags().all(|lag| lag.is_some_and(|lag| lag.value == 0)),
        }
    }
}

/// Whether the lag of a reader leaves open how far it has got: the capture has none of its commits, or only its fetches show
/// that for a partition with records.
pub fn needs_fetch_lag(partitions: &[&Progress<'_>]) -> bool {
    let has_only_fetch_lag = |progress: &&Progress<'_>| {
        progress.lag_at(Stage::Committed).is_none()
            && progress.lag_at(Stage::Fetched).is_some()
            && progress.end != Some(Offset::ZERO)
    };
    partitions.iter().all(|progress| progress.reader.committers().is_empty())
        || partitions.iter().any(has_only_fetch_lag)
}

impl Balance {
    /// The balance of the writes to a topic, in the partitions whose growth is known.
    pub fn of_writes(flow: &Flow<'_>) -> Self {
        let known: Vec<_> = flow.partitions.iter().filter(|inflow| inflow.written.is_some()).collect();
        Self {
            partitions: known.iter().map(|inflow| inflow.number()).collect(),
            size: flow.size,
            seen: flow.partitions.len() as u64,
            written: Count::sum(known.iter().map(|inflow| inflow.total())),
            fetched: None,
            committed: None,
            lag: TotalLag::default(),
            fetch_lag: TotalLag::default(),
            either_lag: TotalLag::default(),
            needs_fetch_lag: false,
        }
    }

    /// The balance of a reader, in its [comparable](Outflow::comparable) partitions.
    pub fn of_reader(flow: &Flow<'_>, reader: &Outflow<'_>) -> Self {
        Self::of_partitions(flow, &reader.comparable().collect::<Vec<_>>())
    }

    /// The balance of a reader in some of its partitions.
    pub fn of_partitions(flow: &Flow<'_>, partitions: &[&Progress<'_>]) -> Self {
        let written = |progress: &Progress<'_>| flow.partition(progress.number()).and_then(Inflow::total);
        let each = || partitions.iter().copied();
        // A coordinator sees the commits of all partitions, but only the fetches of those that it leads. As a lower bound,
        // these would look like a consumer that doesn't keep up.
        let is_fetched_elsewhere = each().any(Progress::is_fetched_elsewhere);
        // Some libraries only commit the partitions from which they got records.
        let is_idle = |progress: &Progress<'_>| {
            let got_nothing = progress.total_fetched().is_some_and(|count| count.is_exact() && count.at_least() == 0);
            got_nothing && progress.total_committed().is_none()
        };
        Self {
            partitions: each().map(Progress::number).collect(),
            size: flow.size,
            seen: flow.partitions.len() as u64,
            written: Count::sum(each().map(written)),
            fetched: if is_fetched_elsewhere { None } else { Count::sum(each().map(Progress::total_fetched)) },
            committed: Count::sum(each().filter(|progress| !is_idle(progress)).map(Progress::total_committed)),
            lag: TotalLag::of(partitions, |_| Stage::Committed),
            fetch_lag: TotalLag::of(partitions, |_| Stage::Fetched),
            either_lag: TotalLag::of(partitions, Progress::lag_stage),
            needs_fetch_lag: needs_fetch_lag(partitions),
        }
    }

    /// The fetch lag, if it adds to the lag.
    pub fn notable_fetch_lag(&self) -> Option<Measured<u64>> {
        if self.needs_fetch_lag { self.fetch_lag.offsets } else { None }
    }

    /// Whether it has all partitions to which anything was written.
    pub fn has_all_writes(&self, flow: &Flow<'_>) -> bool {
        let mut grown = flow.partitions.iter().filter(|inflow| inflow.written.is_some_and(|growth| growth.offsets > 0));
        grown.all(|inflow| self.partitions.binary_search(&inflow.number()).is_ok())
    }

    /// `all 6`, `2 of 6`, or `2 seen` and `1 of 2 seen` if the size of the topic is unknown.
    pub fn extent(&self) -> String {
        let count = self.partitions.len() as u64;
        match self.size {
            _ if count == 0 => String::new(),
            Some(1) if count == 1 => "1 of 1".to_owned(),
            Some(size) if count == size => format!("all {size}"),
            Some(size) if count < size => format!("{count} of {size}"),
            _ if count < self.seen => format!("{count} of {} seen", self.seen),
            _ => format!("{count} seen"),
        }
    }
}

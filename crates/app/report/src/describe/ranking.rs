//! Which topics, partitions and readers deserve a row.

use std::cmp::Reverse;

use kafkascope_models::scene::{Flow, Outflow, Progress};

use super::facts::Facts;
use super::lag;

/// The readers of one topic or partition that fit on a screen.
pub(super) const MAX_READERS: usize = 4;

/// How records flow. The states that need attention most come first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum State {
    /// A finding is about it.
    Marked,
    /// A lag changes steadily, a stage stands still, or a consumer gets none of the records that wait for it.
    Uneven,
    /// Records are written, but the capture has no consumer.
    Unread,
    /// It has a consumer, whose lag is unknown.
    Read,
    KeepsUp,
    Idle,
    /// Nothing shows whether it gets records.
    Unseen,
}

impl State {
    pub(super) fn of_topic(facts: &Facts<'_>, flow: &Flow<'_>) -> Self {
        if facts.marks.topics.contains(&flow.topic) {
            return Self::Marked;
        }
        if flow.readers.is_empty() && has_share_consumers(flow) {
            return Self::Read;
        }
        Self::of_log(written(flow), flow.readers.iter().map(|reader| Self::of_reader(facts, flow, reader)))
    }

    /// The state of the worst reader. If none of them moves, it depends on the offsets that were `written`.
    pub(super) fn of_log(written: Option<u64>, readers: impl Iterator<Item = Self>) -> Self {
        match (readers.min(), written) {
            (Some(worst), _) if worst != Self::Idle => worst,
            (_, None) => Self::Unseen,
            (_, Some(0)) => Self::Idle,
            (Some(_), Some(_)) => Self::Read,
            (None, Some(_)) => Self::Unread,
        }
    }

    pub(super) fn of_reader(facts: &Facts<'_>, flow: &Flow<'_>, reader: &Outflow<'_>) -> Self {
        let partitions = Vec::from_iter(&reader.partitions);
        if facts.marks.has_reader(flow.topic, reader) {
            Self::Marked
        } else if lag::gets_nothing(facts, reader)
            && partitions.iter().any(|progress| lag::offsets(progress.lag()) > Some(0))
        {
            Self::Uneven
        } else {
            Self::of_progress(&partitions)
        }
    }

    pub(super) fn of_progress(partitions: &[&Progress<'_>]) -> Self {
        let has_moved = |progress: &&Progress<'_>| {
            progress.fetched > Some(0)
                || progress.reader.committed.is_some_and(|committed| committed.track.moved.is_some())
        };
        if lag::is_uneven(partitions) {
            Self::Uneven
        } else if !partitions.iter().any(has_moved) {
            Self::Idle
        } else if partitions.iter().any(|progress| progress.lag().is_some()) {
            Self::KeepsUp
        } else {
            Self::Read
        }
    }

    /// The state for sorting. All states that need no attention rank the same, so that the volume decides among them.
    pub(super) fn urgency(self) -> Self {
        self.min(Self::Read)
    }

    pub(super) fn is_quiet(self) -> bool {
        matches!(self, Self::Idle | Self::Unseen)
    }
}

#[derive(Clone, Copy)]
pub(super) struct RankedTopic<'a> {
    pub flow: &'a Flow<'a>,
    pub state: State,
}

/// The topics in the focus: first those that need attention, then the busiest.
pub(super) fn topics<'a>(facts: &Facts<'a>) -> Vec<RankedTopic<'a>> {
    let chosen = facts.flows.topics.values().filter(|flow| is_chosen_topic(facts, flow));
    let mut topics: Vec<_> = chosen.map(|flow| RankedTopic { flow, state: State::of_topic(facts, flow) }).collect();
    topics.sort_by_cached_key(|RankedTopic { flow, state }| {
        let volume = flow.readers.iter().filter_map(Outflow::fetched).chain(written(flow)).max();
        (state.urgency(), state.is_quiet(), Reverse(volume))
    });
    topics
}

fn is_chosen_topic(facts: &Facts<'_>, flow: &Flow<'_>) -> bool {
    let is_filtered = facts.models.coverage.filtering.has_filter();
    let fits_filter = flow
        .partitions
        .iter()
        .any(|inflow| !is_filtered || inflow.partition.is_some_and(|partition| partition.is_used));
    let is_in_focus = facts.focus.as_ref().is_none_or(|focus| focus.topics.contains(&flow.topic));
    fits_filter && (is_in_focus || facts.marks.topics.contains(&flow.topic))
}

pub(super) fn is_chosen_reader(facts: &Facts<'_>, reader: &Outflow<'_>) -> bool {
    let Some(focus) = &facts.focus else { return true };
    reader.group.is_some_and(|group| focus.groups.contains(&group))
        || reader.clients.iter().any(|client| focus.clients.contains(client))
}

pub(super) fn has_share_consumers(flow: &Flow<'_>) -> bool {
    flow.partitions.iter().any(|inflow| inflow.account.is_shared)
}

fn written(flow: &Flow<'_>) -> Option<u64> {
    flow.written().map(|growth| growth.offsets)
}

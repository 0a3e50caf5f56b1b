//! Whether the capture has all fetches of a reader in a partition.

use super::attribution::{Attributed, Audience};
use super::fetches::Fetches;
use crate::model::{Committed, Models, Partition, length};

/// Why a reader may have got records that aren't counted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Gap {
    Missing,
    Elsewhere,
    Mixed,
    Unwatched,
}

impl Gap {
    pub fn text(self) -> &'static str {
        match self {
            Self::Missing => "messages are missing or incomplete",
            Self::Elsewhere => "other brokers may have served more",
            Self::Mixed => "several groups share a client id",
            Self::Unwatched => "commits were captured for longer than fetches",
        }
    }

    /// The first reason that applies.
    pub(super) fn find(
        models: &Models,
        partition: Option<&Partition>,
        reader: &Attributed<'_>,
        audience: &Audience,
    ) -> Option<Self> {
        let fetches = &reader.fetches;
        if fetches.has_gap() {
            Some(Self::Missing)
        } else if may_have_fetched_elsewhere(partition, fetches, reader.committed) {
            Some(Self::Elsewhere)
        } else if reader.group.is_some() && audience.is_ambiguous(fetches) {
            Some(Self::Mixed)
        } else if reader.committed.is_some_and(|committed| may_have_fetched_unwatched(models, fetches, committed)) {
            Some(Self::Unwatched)
        } else {
            None
        }
    }
}

/// Whether another broker has served the partition, and the captured fetches leave out offsets that it may have returned.
fn may_have_fetched_elsewhere(
    partition: Option<&Partition>,
    fetches: &Fetches<'_>,
    committed: Option<&Committed>,
) -> bool {
    let Some(latest) = fetches.last_served() else { return false };
    let has_other_broker = partition.is_some_and(Partition::has_moved) || fetches.was_sent_away();
    if !has_other_broker {
        return false;
    }
    let starts = || fetches.readings().filter_map(|reading| reading.start).map(|start| start.offset);
    let Some(lowest_start) = starts().min() else { return true };
    let covered = fetches.covered();
    let span = covered.span().unwrap_or(lowest_start..lowest_start);

    let lookup = committed.and_then(Committed::initial_lookup);
    let lacks_beginning = lowest_start < span.start || lookup.is_some_and(|lookup| lookup.offset < span.start);
    let has_holes = covered.len() < length(&span);
    let has_got_further = starts().chain(committed.map(|committed| committed.offset)).any(|offset| offset > span.end);
    let has_left_early = latest.reading.was_sent_away && partition.and_then(Partition::end) != Some(span.end);
    lacks_beginning || has_holes || has_got_further || has_left_early
}

/// Whether commits were captured at times at which fetches weren't, as in files of different lengths.
fn may_have_fetched_unwatched(models: &Models, fetches: &Fetches<'_>, committed: &Committed) -> bool {
    let Some(last_commit) = committed.last_seen() else { return false };
    let own_lookup = committed.initial_lookup().filter(|lookup| fetches.has_client(lookup.instance));
    for session in &fetches.sessions {
        let Some(connection) = models.connections.get(session.connection) else { continue };
        if models.coverage.packets(connection).end() < last_commit {
            return true;
        }
        if let Some(lookup) = own_lookup
            && let Some(start) = session.reading.start
        {
            let has_advanced = lookup.message.message < start.message.message && lookup.offset < start.offset;
            let is_captured_late = !connection.has_start() && connection.opened() > lookup.message.time;
            if has_advanced && is_captured_late {
                return true;
            }
        }
    }
    false
}

//! What changed when. The other models add their events while the messages pass, up to a limit for each kind.

use crate::model::Subject;
use crate::observation::{EventType, Reference, Resource, Symbol};

/// Each kind has its own limit, so that the failover of a large cluster leaves room for the others.
const MAX_EVENTS_PER_KIND: usize = 1 << 16;

/// The most topics or other resources that one event names.
pub(crate) const MAX_RESOURCES: usize = 256;

/// A change, and the first message that shows it.
#[derive(Debug, Clone)]
pub struct TimelineEvent {
    pub subject: Subject,
    pub kind: EventKind,
    pub message: Reference,
}

/// What has changed. Texts are escaped.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum EventKind {
    /// A rebalance, by its position in the model of groups, where later messages complete it.
    Rebalance(usize),
    /// A partition has another leader, or none.
    Leader { before: Option<i64>, after: Option<i64> },
    /// A partition has other in-sync replicas.
    InSync { before: Box<[i32]>, after: Box<[i32]> },
    /// A transaction was aborted, but not by its producer.
    Abort,
    /// The request of an administrator or a part of it, with all that it names, and the topics for which it has succeeded.
    Command {
        kind: EventType,
        summary: Box<str>,
        error: Option<i64>,
        /// No part of it has succeeded.
        is_refused: bool,
        resources: Box<[Resource]>,
        topics: Box<[Symbol]>,
        connection: u64,
    },
    /// Any other change, with its type. The text leaves out the partition.
    Change(EventType, Box<str>),
}

impl EventKind {
    pub fn event_type(&self) -> EventType {
        match self {
            Self::Rebalance(_) => EventType::Rebalance,
            Self::Leader { .. } => EventType::Leader,
            Self::InSync { .. } => EventType::InSync,
            Self::Abort => EventType::Abort,
            Self::Command { is_refused: true, .. } => EventType::Refused,
            Self::Command { kind, .. } | Self::Change(kind, _) => *kind,
        }
    }
}

/// Events in the order in which the capture shows them.
#[derive(Debug, Default)]
pub struct Timeline {
    events: Vec<TimelineEvent>,
    counts: Counts,
    has_overflowed: bool,
}

/// The number of events of each kind that has its own limit.
#[derive(Debug, Default)]
struct Counts {
    rebalances: usize,
    leader_changes: usize,
    isr_changes: usize,
    other_partition_changes: usize,
    others: usize,
}

impl Timeline {
    pub fn events(&self) -> &[TimelineEvent] {
        &self.events
    }

    pub(crate) fn add(&mut self, subject: Subject, kind: EventKind, message: Reference) {
        let count = match kind {
            EventKind::Rebalance(_) => &mut self.counts.rebalances,
            EventKind::Leader { .. } => &mut self.counts.leader_changes,
            EventKind::InSync { .. } => &mut self.counts.isr_changes,
            _ if subject.partition.is_some() => &mut self.counts.other_partition_changes,
            _ => &mut self.counts.others,
        };
        if *count == MAX_EVENTS_PER_KIND {
            self.has_overflowed = true;
            return;
        }
        *count += 1;
        self.events.push(TimelineEvent { subject, kind, message });
    }

    /// Adds an [`EventKind::Change`].
    pub(crate) fn change(&mut self, kind: EventType, subject: Subject, text: String, message: Reference) {
        self.add(subject, EventKind::Change(kind, text.into()), message);
    }

    pub(crate) fn limit(&self) -> Option<&'static str> {
        self.has_overflowed.then_some("events")
    }
}

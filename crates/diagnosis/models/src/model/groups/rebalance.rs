//! One rebalance of a group: what began it, and how long it took.

use kafkascope_base::duration::Duration;
use kafkascope_base::measured::{Bound, Measured};
use kafkascope_base::time::Time;

use super::protocol::GroupProtocol;
use crate::model::{Concern, Models, Watched};
use crate::observation::{Client, Symbol};

/// A new generation of a classic group, or a new epoch in the other protocols.
#[derive(Debug, Clone, Copy)]
pub struct Rebalance {
    pub group: Symbol,
    pub protocol: GroupProtocol,
    pub generation: i64,
    /// What made the coordinator begin it, if the capture proves that.
    pub origin: Option<Origin>,
    /// The earliest request with which a captured member has asked for it. An unseen event may have come first.
    pub request: Option<Origin>,
    /// What is concluded about it rests on the messages of its group from this time on.
    pub(super) rests_on: Time,
    /// The proof that the capture has lost none of them until its end.
    pub(super) watched: Option<Watched>,
    /// The time of the first response with the generation.
    pub(super) granted: Time,
    /// The first message that shows that it is under way.
    pub first_sign: Time,
    /// The last captured response that gave a member this generation or its assignment.
    pub end: Time,
    /// All members were captured getting their assignments, so that `end` is the true end.
    pub is_complete: bool,
    /// It may have been over when the only member that was captured with its generation joined.
    pub(super) is_doubtful: bool,
    /// Number of the first response with the generation.
    pub message: u64,
    /// Members that were captured joining it.
    pub joined: u64,
    /// Number of all members, if the leader was captured.
    pub size: Option<u64>,
    /// One of its messages matches the filter.
    pub is_selected: bool,
}

/// The event that began a rebalance.
#[derive(Debug, Clone, Copy)]
pub struct Origin {
    pub cause: Cause,
    /// The member that it was about, and the reason that this one gave.
    pub client: Option<Client>,
    pub reason: Option<Symbol>,
    pub start: Start,
}

/// When the coordinator began a rebalance.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Start {
    At(Time),
    /// A session could have expired from this time on. No message shows when it did.
    NotBefore(Time),
    Unknown,
}

impl Origin {
    /// An event that the capture shows only by its effect.
    pub(super) fn unseen(cause: Cause, client: Option<Client>) -> Self {
        Self { cause, client, reason: None, start: Start::Unknown }
    }
}

impl Rebalance {
    pub fn cause(&self) -> Option<Cause> {
        Some(self.origin?.cause)
    }

    pub fn client(&self) -> Option<Client> {
        self.origin?.client
    }

    /// The time from which its [duration](Self::duration) counts.
    pub fn start(&self) -> Time {
        match self.origin.map(|origin| origin.start) {
            Some(Start::At(time)) => time,
            Some(Start::NotBefore(time)) if self.is_complete => time,
            _ => self.first_sign,
        }
    }

    /// The time from its start until the last member had its assignment. `None` if the capture has only one moment of it,
    /// or if its clock was set back meanwhile.
    pub fn duration(&self) -> Option<Measured<Duration>> {
        let value = self.end.duration_since(self.start())?;
        let watched = if self.is_complete { self.watched } else { None };
        match (self.origin.map(|origin| origin.start), watched) {
            (Some(Start::At(_)), Some(watched)) => Some(watched.exact(value)),
            (Some(Start::NotBefore(_)), Some(_)) => Some(Measured::at_most(value)),
            _ => value.is_positive().then_some(Measured::at_least(value)),
        }
    }

    /// Takes back what the messages that the capture has lost could make untrue.
    pub(super) fn as_far_as_watched(mut self, models: &Models) -> Self {
        let watched = models.watched_from(Concern::Group(self.group), self.rests_on);
        if watched.end() >= self.end {
            self.watched = Some(watched.until(self.end));
            return self;
        }
        self.is_complete = false;
        // With epochs, the end and each cause but a request follow from the partitions of all members.
        let is_classic = self.protocol == GroupProtocol::Classic;
        if !is_classic {
            self.end = self.granted;
            self.origin.take_if(|origin| matches!(origin.cause, Cause::TimedOut | Cause::TopicChanged));
        }
        if watched.end() < self.granted {
            // Its triggers may belong to a lost generation, or may have followed a lost one.
            (self.origin, self.request, self.first_sign) = (None, None, self.granted);
        }
        self
    }

    /// The least that it can have taken.
    fn min_duration(&self) -> Duration {
        self.duration().and_then(Measured::minimum).unwrap_or(self.end - self.first_sign)
    }
}

/// The durations of several rebalances, from which their sum and their maximum follow.
#[derive(Debug, Clone, Copy)]
pub struct Durations {
    sum: Interval,
    longest: Interval,
}

/// Where a duration lies.
#[derive(Debug, Clone, Copy)]
struct Interval {
    min: Duration,
    /// `None` if it may be of any length.
    max: Option<Duration>,
}

impl Interval {
    const ZERO: Self = Self { min: Duration::ZERO, max: Some(Duration::ZERO) };

    fn of(rebalance: &Rebalance) -> Self {
        let max = match rebalance.duration() {
            Some(Measured { value, bound: Bound::Exact | Bound::AtMost }) => Some(value),
            _ => None,
        };
        Self { min: rebalance.min_duration(), max }
    }

    fn combine(self, other: Self, operation: fn(Duration, Duration) -> Duration) -> Self {
        let max = self.max.zip(other.max).map(|(own, other)| operation(own, other));
        Self { min: operation(self.min, other.min), max }
    }

    fn measured(self) -> Option<Measured<Duration>> {
        let figure = match self.max {
            Some(max) if max == self.min => Measured::exact(max),
            Some(max) => Measured::at_most(max),
            None => Measured::at_least(self.min),
        };
        figure.value.is_positive().then_some(figure)
    }
}

impl Default for Durations {
    fn default() -> Self {
        Self { sum: Interval::ZERO, longest: Interval::ZERO }
    }
}

impl Durations {
    pub fn add(&mut self, rebalance: &Rebalance) {
        let interval = Interval::of(rebalance);
        self.sum = self.sum.combine(interval, |own, other| own + other);
        self.longest = self.longest.combine(interval, Duration::max);
    }

    /// Allows for rebalances that the capture doesn't have.
    pub(super) fn add_unseen(&mut self) {
        self.sum.max = None;
        self.longest.max = None;
    }

    pub fn sum(&self) -> Option<Measured<Duration>> {
        self.sum.measured()
    }

    pub fn longest(&self) -> Option<Measured<Duration>> {
        self.longest.measured()
    }
}

/// Why a group rebalanced.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    Joined,
    Left,
    /// A member is missing, and the capture doesn't show whether it has left or timed out.
    Gone,
    /// A member is missing although it didn't leave.
    TimedOut,
    /// A member asked for it: its subscription or the metadata changed, or it has revoked partitions.
    Rejoined,
    /// The coordinator found other partitions in the subscribed topics. In classic groups, a member rejoins for that.
    TopicChanged,
}

impl Cause {
    pub fn name(self) -> &'static str {
        match self {
            Self::Joined => "member joined",
            Self::Left => "member left",
            Self::Gone => "member gone",
            Self::TimedOut => "member timed out",
            Self::Rejoined => "member rejoined",
            Self::TopicChanged => "topic changed",
        }
    }
}

//! A rebalance of the protocols with epochs, while members still wait for their assignments.

use kafkascope_base::time::Time;

use super::Answer;
use super::seats::Enrolled;
use super::triggers::Trigger;
use crate::model::groups::rebalance::{Cause, Origin, Start};

#[derive(Debug)]
pub(super) struct Round {
    pub epoch: i64,
    pub position: Option<usize>,
    pub is_complete: bool,
    /// What began it, if the capture turns out to have all members.
    pub guess: Guess,
    /// When a member that was new in this epoch last got partitions in a later one.
    pub late_end: Option<Time>,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Guess {
    /// The origin is known anyway, or can't be known.
    None,
    /// The epoch before is unknown. The request of a new member began this one if that member gets partitions in it.
    FirstJoin(Option<Trigger>),
    /// No captured request began it, and this member had fallen silent.
    Timeout { silent: Enrolled, start: Start },
    /// No captured request began it. The members held so many partitions before.
    TopicChange { partitions: usize, start: Start },
    /// The coordinator has begun it to finish an earlier change: it has set up the state of a share group's new partitions,
    /// or has found the topics of a regular expression. No cause has a name for that.
    Sequel,
}

impl Round {
    pub(super) fn new(epoch: i64, position: Option<usize>, guess: Guess) -> Self {
        Self { epoch, position, is_complete: false, guess, late_end: None }
    }

    /// Notes that all members are captured and have their assignments. Together, they hold so many `partitions`.
    pub(super) fn complete(&mut self, answer: &mut Answer<'_, '_>, partitions: Option<usize>) {
        self.is_complete = true;
        let Some(rebalance) = answer.rebalance(self.position) else { return };
        rebalance.is_complete = true;
        if let Some(time) = self.late_end {
            rebalance.end = rebalance.end.max(time);
        }
        match self.guess {
            Guess::FirstJoin(Some(join)) => {
                join.add_to(rebalance);
                rebalance.origin = join.origin;
            }
            Guess::Timeout { silent, start } => {
                rebalance.origin = Some(Origin { start, ..Origin::unseen(Cause::TimedOut, silent.client) });
            }
            Guess::TopicChange { partitions: before, start } if partitions.is_some_and(|now| now != before) => {
                rebalance.origin = Some(Origin { start, ..Origin::unseen(Cause::TopicChanged, None) });
            }
            _ => {}
        }
    }
}

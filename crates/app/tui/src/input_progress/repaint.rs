//! The writer of a pipe may use the same terminal.
//!
//! For example, tcpdump prints a line when it starts and statistics when it ends. That can't be detected, so the UI is
//! drawn again when the input opens and ends, and again a second later.

use std::time::{Duration, Instant};

use kafkascope_index::Status;

use crate::clock::Clock;

/// Time for the writer to print something after a change.
const DELAY: Duration = Duration::from_secs(1);

/// Decides when to clear the terminal.
#[derive(Debug, Default)]
pub(super) struct Repaint {
    stage: Option<Stage>,
    again_at: Option<Instant>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    Waiting,
    Open,
    Finished,
}

impl Repaint {
    pub(super) fn is_due(&mut self, status: &Status, clock: &Clock) -> bool {
        if status.input.can_be_read_again {
            return false;
        }
        let stage = match (status.finished, status.opened) {
            (true, _) => Stage::Finished,
            (false, true) => Stage::Open,
            (false, false) => Stage::Waiting,
        };
        let before = self.stage.replace(stage);
        if before != Some(stage) {
            self.again_at = Some(clock.now() + DELAY);
        }
        let is_delay_over = self.again_at.take_if(|time| clock.has_reached(*time)).is_some();
        is_delay_over || before.is_some_and(|before| before != stage)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repaints_at_each_change_and_a_second_later() {
        let (start, mut repaint) = (Instant::now(), Repaint::default());
        let is_due = |second: &u64| {
            let status = Status { opened: *second >= 6, finished: *second >= 9, ..Status::default() };
            repaint.is_due(&status, &Clock::at(start + Duration::from_secs(*second)))
        };
        assert_eq!((0..20).filter(is_due).collect::<Vec<_>>(), [1, 6, 7, 9, 10]);
    }
}

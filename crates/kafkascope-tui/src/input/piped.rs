//! Input from a pipe, whose writer may use the same terminal.
//!
//! For example, tcpdump prints a line when it starts and statistics when it ends. That can't be detected, so the UI is
//! redrawn when the input opens and ends, and again a second later.

use std::time::{Duration, Instant};

/// Time for the writer to print something after a change.
const DELAY: Duration = Duration::from_secs(1);

/// State of the input.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum InputState {
    Waiting,
    Open,
    Finished,
}

/// Decides when to redraw.
#[derive(Debug, Default)]
pub(crate) struct PipedInput {
    state: Option<InputState>,
    redraw_at: Option<Instant>,
    /// The input was still open a while after it was opened.
    pub(crate) is_live: bool,
    /// The user pressed a key or used the mouse.
    pub(crate) is_user_active: bool,
}

/// What to do now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reaction {
    Nothing,
    Redraw,
    /// Redraw and follow the newest message: the input is live, and the user hasn't done anything else.
    Follow,
}

impl PipedInput {
    pub(crate) fn update(&mut self, now: Instant, state: InputState) -> Reaction {
        if self.state != Some(state) {
            self.redraw_at = Some(now + DELAY);
            return if self.state.replace(state).is_some() { Reaction::Redraw } else { Reaction::Nothing };
        }
        if self.redraw_at.take_if(|time| *time <= now).is_none() {
            return Reaction::Nothing;
        }
        self.is_live |= state == InputState::Open;
        if state == InputState::Open && !self.is_user_active { Reaction::Follow } else { Reaction::Redraw }
    }

    /// Ends the wait for a writer's output, because the input is no pipe.
    pub(crate) fn cancel_redraw(&mut self) {
        self.redraw_at = None;
    }

    /// Time until the next update is needed, unless something happens before.
    pub(crate) fn next_update(&self, now: Instant) -> Option<Duration> {
        self.redraw_at.map(|time| time.saturating_duration_since(now))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn redraws_after_each_change_and_follows_live_input() {
        let start = Instant::now();
        let mut piped = PipedInput::default();
        let mut reactions = Vec::new();
        for (second, state) in [
            (0, InputState::Waiting),
            (1, InputState::Waiting),
            (5, InputState::Waiting),
            (6, InputState::Open),
            (7, InputState::Open),
            (9, InputState::Finished),
            (99, InputState::Finished),
            (100, InputState::Finished),
        ] {
            reactions.push((second, piped.update(start + Duration::from_secs(second), state)));
        }
        reactions.retain(|(_, reaction)| *reaction != Reaction::Nothing);
        let expected = [
            (1, Reaction::Redraw),
            (6, Reaction::Redraw),
            (7, Reaction::Follow),
            (9, Reaction::Redraw),
            (99, Reaction::Redraw),
        ];
        assert_eq!(reactions, expected);
        assert_eq!(piped.next_update(start), None);
    }

    #[test]
    fn does_not_follow_after_a_key() {
        let start = Instant::now();
        let mut piped = PipedInput { is_user_active: true, ..PipedInput::default() };
        assert_eq!(piped.update(start, InputState::Open), Reaction::Nothing);
        assert_eq!(piped.update(start + DELAY, InputState::Open), Reaction::Redraw);
    }
}

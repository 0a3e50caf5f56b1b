//! Whether the newest message is selected as it arrives, as in `less +F`.

use kafkascope_config::action::{Action, Motion};
use kafkascope_traffic::capture::{Flow, InputDescription};

#[derive(Debug, Default)]
pub(crate) struct Following {
    state: State,
    /// The number of messages when it was stopped.
    seen: u64,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum State {
    /// It starts if the input turns out to be a stream.
    #[default]
    Undecided,
    On,
    Stopped,
}

impl Following {
    /// Takes what is known of the input, and the number of its messages.
    pub(crate) fn update(&mut self, input: InputDescription, total: u64) {
        if self.state == State::Undecided && input.flow == Flow::Stream {
            self.state = State::On;
        }
        if self.state != State::Stopped {
            self.seen = total;
        }
    }

    pub(crate) fn is_on(&self) -> bool {
        self.state == State::On
    }

    pub(crate) fn set(&mut self, is_on: bool) {
        self.state = if is_on { State::On } else { State::Stopped };
    }

    pub(crate) fn stop(&mut self) {
        self.set(false);
    }

    /// How many of the messages have arrived since it was stopped. `None` if it isn't stopped.
    pub(crate) fn arrived(&self, total: u64) -> Option<u64> {
        (self.state == State::Stopped).then(|| total.saturating_sub(self.seen))
    }
}

/// Whether an action is about the selected message, which therefore has to stay.
pub(crate) fn holds_message(action: Action, is_in_list: bool) -> bool {
    match action {
        // In a list, it depends on the row that is reached. Going right opens the message.
        Action::Move(motion) => !is_in_list || motion == Motion::Right,
        // These only change how things look, or lead to other actions.
        Action::Escape
        | Action::GoTo
        | Action::Zoom
        | Action::CycleLayout
        | Action::Narrower
        | Action::Wider
        | Action::Taller
        | Action::Shorter
        | Action::HexWidth
        | Action::Offsets
        | Action::Columns => false,
        _ => action.needs_message(),
    }
}

//! Input that was given before the result that it applies to exists. It waits for that, in order.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use kafkascope_config::action::Action;
use kafkascope_config::keys::{Key, Keymap};

use crate::input_progress::CatchingUp;
use crate::jobs::target::Target;
use crate::leave_request::{LeaveRequest, Typed};
use crate::saving::Save;

#[derive(Default)]
pub(crate) struct Typeahead {
    /// What was understood, but can't be done yet. It comes first.
    deferred: VecDeque<Deferred>,
    /// What was typed since. Its meaning depends on all before it.
    typed: VecDeque<Typed>,
    /// What the input is waiting for, and since when.
    obstacle: Option<(&'static str, Instant)>,
}

pub(crate) enum Deferred {
    Action(Action),
    /// An answer to "go to".
    Place {
        text: String,
        in_bytes: bool,
    },
    /// The answer to the question that the action before it asks.
    Answer(String),
    /// It waits for the previous save, and for the messages behind missing bytes.
    Save(Box<Save>, Target, Option<CatchingUp>),
    /// Whether to ask first depends on the messages behind missing bytes.
    Leave(Box<LeaveRequest>, CatchingUp),
}

/// What keys wait for if they are about messages that aren't read yet.
pub(crate) const REST_OF_FILE: &str = "the rest of the capture";
/// After this time the user has seen the wait, so keys that close something are meant to end it.
const REACTION_TIME: Duration = Duration::from_millis(500);
/// After these, letters may be text or a choice in a menu.
const ASKING: [Action; 8] = [
    Action::GoTo,
    Action::Set,
    Action::Search,
    Action::Filter,
    Action::Save,
    Action::Copy,
    Action::SetMark,
    Action::GoToMark,
];

impl Typeahead {
    pub(crate) fn is_empty(&self) -> bool {
        self.deferred.is_empty() && self.typed.is_empty()
    }

    pub(crate) fn clear(&mut self) {
        *self = Self::default();
    }

    /// Drops all input but the saves that the user has confirmed.
    pub(crate) fn keep_only_saves(&mut self) {
        self.typed.clear();
        self.deferred.retain(|deferred| matches!(deferred, Deferred::Save(..)));
    }

    pub(crate) fn extend(&mut self, typed: impl IntoIterator<Item = Typed>) {
        self.typed.extend(typed);
    }

    /// Puts a key before all that were typed.
    pub(crate) fn put_back(&mut self, key: Key) {
        self.typed.push_front(Typed::Key(key));
    }

    /// Puts something before all other input.
    pub(crate) fn defer(&mut self, deferred: Deferred) {
        self.deferred.push_front(deferred);
    }

    pub(crate) fn next_deferred(&mut self) -> Option<Deferred> {
        self.deferred.pop_front()
    }

    pub(crate) fn next_typed(&mut self) -> Option<Typed> {
        self.typed.pop_front()
    }

    /// Takes the keys for another document.
    pub(crate) fn take_typed(&mut self) -> VecDeque<Typed> {
        std::mem::take(&mut self.typed)
    }

    pub(crate) fn wait_for(&mut self, what: &'static str, now: Instant) {
        self.obstacle = Some((what, self.obstacle.map_or(now, |(_, since)| since)));
    }

    pub(crate) fn end_wait(&mut self) {
        self.obstacle = None;
    }

    /// What the keys are waiting for.
    pub(crate) fn obstacle(&self) -> Option<&'static str> {
        if self.is_empty() {
            return None;
        }
        self.obstacle.map(|(what, _)| what)
    }

    /// Whether the user has had time to see the wait.
    pub(crate) fn is_noticed(&self, now: Instant) -> bool {
        self.obstacle.is_some_and(|(_, since)| now - since > REACTION_TIME)
    }

    /// Whether a save is waiting, which quitting must not overtake.
    pub(crate) fn has_save(&self) -> bool {
        self.targets().next().is_some()
    }

    /// The files of the saves that are waiting.
    pub(crate) fn targets(&self) -> impl Iterator<Item = &Target> {
        self.deferred.iter().filter_map(|deferred| match deferred {
            Deferred::Save(_, target, _) => Some(target),
            _ => None,
        })
    }

    /// Whether the waiting input may open a prompt or a menu.
    pub(crate) fn may_be_asking(&self, keymap: &Keymap) -> bool {
        ASKING.into_iter().any(|asking| {
            self.deferred.iter().any(|deferred| matches!(deferred, Deferred::Action(action) if *action == asking))
                || self.typed.iter().any(|typed| matches!(typed, Typed::Key(key) if keymap.is_bound(*key, asking)))
        })
    }
}

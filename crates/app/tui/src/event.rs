//! All that passes between the UI and the world: events go in, and effects come out.

use std::sync::Arc;
use std::time::Instant;

use kafkascope_os::history::FilterHistory;

use crate::Index;
use crate::jobs::task::{Report, Task};
use crate::terminal::Incoming;
use crate::terminal::clipboard::Delivery;

/// Something that has happened.
pub(crate) enum Event {
    /// A key, a click, a paste, a new size or a signal.
    Terminal(Incoming),
    /// A task has results, has ended, or has panicked.
    Task(Report),
    /// An index of [`Effect::Watch`] has changed.
    Indexed,
    /// The time of [`Effect::SetTimer`] has come.
    Timer,
    /// The outcome of [`Effect::Copy`].
    Copied { what: String, delivery: Delivery },
}

/// Something that the shell has to do.
pub(crate) enum Effect {
    /// Run this in the background.
    Run(Task),
    /// Send [`Event::Indexed`] now, and whenever the notifier of this index wakes.
    Watch(Arc<Index>),
    /// Send [`Event::Timer`] at this time, unless another event comes first.
    SetTimer(Instant),
    Draw,
    /// Clear the terminal, because something else may have written to it.
    Clear,
    SetMouse(bool),
    Suspend,
    /// Put `content` on the clipboard. `what` describes it for the user.
    Copy {
        what: String,
        content: Vec<u8>,
    },
    /// Add a filter to the history, for later runs.
    KeepFilter(FilterHistory, String),
    /// Give the terminal back, and print this there. The loop goes on without keys or frames.
    ReleaseTerminal(String),
    Quit(Exit),
}

/// How the UI has ended.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Exit {
    /// `None` if the user has quit.
    pub signal: Option<i32>,
    /// The outcome of a last save, which the screen had no time to show.
    pub saved: Option<String>,
    /// What a signal has cost.
    pub lost: Option<String>,
    /// A saved file lacks packets for which the UI had no room.
    pub has_partial_save: bool,
    /// The limits that the analysis has reached.
    pub limits: Vec<String>,
    /// The first panic of a worker.
    pub internal_error: Option<String>,
}

//! What all components of a document can read, and none of them can change.

use std::sync::Arc;

use kafkascope_config::action::{Action, ViewKind};
use kafkascope_config::keys::Keymap;
use kafkascope_index::Forgotten;
use kafkascope_protocol::dissect::DecodeOptions;
use ratatui::layout::Rect;

use super::request::{Requests, fail, notify};
use crate::clock::Clock;
use crate::draw::layout::{Pane, Panes};
use crate::draw::theme::Theme;
use crate::jobs::source::Source;
use crate::{Index, Subject};

/// The messages, the options, the layout and the time.
pub(crate) struct Context {
    pub(crate) index: Arc<Index>,
    /// What the index no longer has, as far as the components have dropped it too.
    pub(crate) forgotten: Forgotten,
    /// The messages of that index, or else pasted bytes.
    pub(crate) source: Source,
    pub(crate) decoding: DecodeOptions<'static>,
    pub(crate) subject: Subject,
    pub(crate) keymap: Keymap,
    pub(crate) theme: Theme,
    pub(crate) window: Rect,
    pub(crate) panes: Panes,
    pub(crate) pasted: PastedPanes,
    /// The time of the current update.
    pub(crate) clock: Clock,
}

/// Where pasted bytes are on the screen.
#[derive(Debug, Default)]
pub(crate) struct PastedPanes {
    /// They cover something else, to which closing them returns.
    pub(crate) is_above: bool,
    /// What they cover is a live capture, which isn't affected.
    pub(crate) covers_live: bool,
    /// The list has had the focus, so that `Esc` returns to it first.
    pub(crate) was_in_list: bool,
    /// The part of the list's area that has the notes.
    pub(crate) notes: Rect,
}

impl Context {
    pub(crate) fn has_focus(&self, pane: Pane) -> bool {
        self.panes.focus == pane
    }

    /// Visible rows of the list.
    pub(crate) fn list_height(&self) -> u64 {
        self.panes.areas.list.height.saturating_sub(1).into()
    }

    pub(crate) fn tree_height(&self) -> u16 {
        self.panes.areas.tree.height
    }

    /// The window between the status bar and the bottom line.
    pub(crate) fn body_area(&self) -> Rect {
        let top = self.panes.areas.status_bar.bottom();
        Rect { y: top, height: self.panes.areas.bottom.y.saturating_sub(top), ..self.window }
    }

    /// The first key that is bound to an action.
    pub(crate) fn first_key(&self, action: Action) -> Option<String> {
        self.keymap.keys_of(action).into_iter().next()
    }

    /// The error to show if a message is forgotten.
    pub(crate) fn refuse_forgotten(&self, number: u64) -> Option<Requests> {
        let is_forgotten = (1..=self.forgotten.messages).contains(&number);
        is_forgotten.then(|| fail(format!("#{number} is forgotten; only the latest messages are kept")))
    }

    /// The notice to show if there is no capture for an action.
    pub(crate) fn refuse_without_capture(&self, action: Action) -> Option<Requests> {
        self.source.pasted()?;
        let what = needs_capture(action)?;
        Some(if self.pasted.is_above {
            notify(format!("{what} isn't for pasted bytes; go back first"))
        } else {
            notify(format!("{what} needs a capture; these are only bytes"))
        })
    }
}

/// What an action needs a capture for, as the subject of a sentence. `None` if it works without one.
pub(crate) fn needs_capture(action: Action) -> Option<&'static str> {
    Some(match action {
        Action::Show(ViewKind::Messages) => return None,
        Action::Show(_) => "this view",
        Action::Filter | Action::Include | Action::Exclude => "filtering",
        Action::Clear => "clearing the list",
        Action::Sort => "sorting",
        Action::Columns | Action::FieldColumn => "choosing columns",
        Action::Packet => "going to a packet",
        Action::NextInConnection | Action::PreviousInConnection => "following a connection",
        Action::Offsets => "counting offsets in the stream or file",
        Action::TimeFormat => "showing times",
        Action::Follow | Action::Pause | Action::Stop | Action::Start => "controlling live traffic",
        _ => return None,
    })
}

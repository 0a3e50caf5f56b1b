//! What `Esc` undoes next. The key and its hint ask the same question.

use super::App;
use crate::draw::layout::Pane;
use crate::views::ViewKind;

/// Something that `Esc` undoes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Undo {
    RunningSearch,
    Range,
    Changes,
    Zoom,
    Page,
    Focus,
    SelectedRows,
    Sort,
    Descent,
    Filter,
    Exchanges,
    Matches,
    Save,
}

impl Undo {
    pub(super) fn hint(self) -> &'static str {
        match self {
            Self::RunningSearch | Self::Save => "cancel",
            Self::Range | Self::SelectedRows => "clear",
            Self::Changes => "original",
            Self::Zoom => "all panes",
            Self::Page => "show list",
            Self::Focus => "list",
            Self::Sort => "unsort",
            Self::Descent => "back",
            Self::Filter => "clear filter",
            Self::Exchanges => "messages",
            Self::Matches => "end search",
        }
    }
}

impl App {
    /// The first thing that there is to undo. Popups, prompts and tables handle the key themselves.
    pub(super) fn next_undo(&self) -> Option<Undo> {
        let is_in_list = self.panes.focus == Pane::List;
        let is_plain_list = self.views.shown.is_list() && self.trail.is_empty();
        let candidates = [
            (Undo::RunningSearch, self.search.worker.is_busy()),
            (Undo::Range, self.message.shown().is_some_and(|view| view.hex.anchor.is_some())),
            (Undo::Changes, self.message.has_changed_copy()),
            (Undo::Zoom, self.panes.layout.zoomed),
            (Undo::Page, self.panes.layout.is_page),
            (Undo::Focus, !is_in_list && !is_plain_list),
            (Undo::SelectedRows, !self.sorting.rows.is_empty()),
            (Undo::Sort, self.sorting.by.is_some()),
            (Undo::Descent, !self.trail.is_empty()),
            (Undo::Filter, self.filter.text.is_some()),
            (Undo::Focus, !is_in_list),
            (Undo::Exchanges, self.views.shown == ViewKind::Exchanges),
            (Undo::Matches, self.search.has_count()),
            // This comes last, because going back from a message must not cost a save in the background.
            (Undo::Save, self.saves.target().is_some()),
        ];
        candidates.into_iter().find(|(_, applies)| *applies).map(|(undo, _)| undo)
    }

    pub(super) fn escape(&mut self) {
        let Some(undo) = self.next_undo() else { return };
        match undo {
            Undo::RunningSearch => _ = self.cancel(),
            Undo::Range => self.message.shown_mut().into_iter().for_each(|view| view.hex.anchor = None),
            Undo::Changes => self.message.end_changed_copy(),
            Undo::Zoom => self.panes.layout.zoomed = false,
            Undo::Page => self.panes.toggle_page(),
            Undo::Focus => self.panes.focus(Pane::List),
            Undo::SelectedRows => self.sorting.rows.clear(),
            Undo::Sort => self.sort(None),
            Undo::Descent => _ = self.ascend(),
            Undo::Filter => self.set_filter(None),
            Undo::Exchanges => self.show(ViewKind::Messages),
            Undo::Matches => _ = self.search.forget_count(),
            Undo::Save => _ = self.cancel_save(),
        }
    }
}

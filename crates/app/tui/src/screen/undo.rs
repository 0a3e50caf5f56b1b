//! What `Esc` undoes next. The key and its hint ask the same question.

use super::Screen;
use crate::draw::layout::Pane;
use crate::views::ViewKind;

/// Something that `Esc` undoes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Undo {
    RunningSearch,
    Range,
    Changes,
    Zoom,
    Page,
    Focus,
    SelectedRows,
    Sort,
    OpenedRow,
    Filter,
    Cleared,
    Exchanges,
    Matches,
    Details,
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
            Self::OpenedRow => "back",
            Self::Filter => "clear filter",
            Self::Cleared => "show cleared",
            Self::Exchanges => "messages",
            Self::Matches => "end search",
            Self::Details => "hide details",
        }
    }
}

impl Screen<'_> {
    /// The first thing that there is to undo. Popups, prompts and tables handle the key themselves.
    pub(crate) fn next_undo(&self) -> Option<Undo> {
        let is_in_list = self.context.has_focus(Pane::List);
        let can_go_back = self.tables.previous_view().is_some();
        let filter = self.list.filter();
        let candidates = [
            (Undo::RunningSearch, self.list.search().worker.is_busy()),
            (Undo::Range, self.inspector.has_range()),
            (Undo::Changes, self.inspector.panes().has_changed_copy()),
            (Undo::Zoom, self.context.panes.layout.zoomed),
            (Undo::Page, self.context.panes.layout.is_page),
            (Undo::Focus, !is_in_list),
            (Undo::SelectedRows, !self.list.selected_rows().is_empty()),
            (Undo::Sort, self.list.sort_key().is_some()),
            (Undo::OpenedRow, can_go_back),
            (Undo::Cleared, filter.cleared.is_some_and(|cleared| cleared.is_newest_change)),
            (Undo::Filter, filter.typed.is_some()),
            (Undo::Cleared, filter.cleared.is_some()),
            (Undo::Exchanges, self.tables.shown() == ViewKind::Exchanges),
            (Undo::Matches, self.list.search().has_count()),
            // The pane stays open for those who go back and forth between the list and the tree.
            (Undo::Details, self.context.panes.layout.detail),
            // This comes last, because going back from a message must not cost a save in the background.
            (Undo::Save, self.saves.target().is_some()),
        ];
        candidates.into_iter().find(|(_, applies)| *applies).map(|(undo, _)| undo)
    }
}

//! Sorting the list, and selecting several rows.

use kafkascope_base::units::counted;
use kafkascope_config::action::{Action, Motion};

use super::List;
use crate::components::context::Context;
use crate::components::request::{Requests, nothing_listed, notify};
use crate::draw::scroll::Scroll;
use crate::jobs::sort::{SortBy, SortJob};

impl List {
    /// Sorts the list, or restores the order of the capture.
    pub(super) fn sort(&mut self, by: Option<SortBy>, context: &Context) -> Requests {
        if let Some(refusal) = context.refuse_without_capture(Action::Sort) {
            return refusal;
        }
        let Some(selected) = self.selected() else { return nothing_listed() };
        self.sorter.cancel();
        self.following.stop();
        let Some(by) = by else {
            self.forget_order();
            self.scroll_to(selected, context);
            return notify("in the order of the capture");
        };
        self.sort_key = Some(by);
        self.sorter.start(SortJob { by, messages: self.messages().in_capture_order() });
        notify(format!("sorting by {}", by.name()))
    }

    pub(crate) fn unsort(&mut self, context: &Context) -> Requests {
        self.sort(None, context)
    }

    pub(super) fn forget_order(&mut self) {
        self.sort_key = None;
        self.pane.messages.order = None;
    }

    /// Sorts by the column whose header was clicked, if there is one. A second click restores the order of the capture.
    pub(crate) fn release_header(&mut self, context: &Context) -> Requests {
        let Some(column) = self.pane.columns.release() else { return Requests::none() };
        let sorted_column = self.sort_key.map(|by| by.header().0);
        self.sort(SortBy::of_column(column).filter(|by| Some(by.header().0) != sorted_column), context)
    }

    /// The order that the user has asked for, which may still be being computed.
    pub(crate) fn sort_key(&self) -> Option<SortBy> {
        self.sort_key
    }

    /// The column that the list is sorted by, once the sort is done.
    pub(crate) fn sorted_by(&self) -> Option<SortBy> {
        if self.messages().order.is_some() { self.sort_key } else { None }
    }

    pub(crate) fn is_sorting(&self) -> bool {
        self.sorter.is_busy()
    }

    pub(crate) fn take_sorted(&mut self) -> Requests {
        let Some(order) = self.sorter.replies().pop() else { return Requests::none() };
        let kept = order.into_iter().filter(|number| *number > self.pane.messages.forgotten);
        self.pane.messages.order = Some(kept.collect());
        self.pane.scroll = Scroll::default();
        notify(format!("sorted by {}", self.sort_key.map_or("", SortBy::description)))
    }

    /// Adds the message or exchange at the cursor to the selected rows, or removes it, and goes to the next one.
    pub(super) fn toggle_row(&mut self, context: &Context) -> Requests {
        let Some(number) = self.selected() else { return nothing_listed() };
        let other = if self.pane.exchanges.is_some() { context.index.counterpart(number) } else { None };
        let is_selected = self.selected_rows.contains(&number);
        for number in std::iter::once(number).chain(other) {
            if is_selected {
                self.selected_rows.remove(&number);
            } else {
                self.selected_rows.insert(number);
            }
        }
        let count = counted(self.selected_rows.len() as u64, "message", "messages");
        let notice = notify(format!("{count} selected; s saves, Esc clears the selection"));
        self.move_cursor(Motion::Down, context).and(notice)
    }

    pub(crate) fn clear_selected_rows(&mut self) {
        self.selected_rows.clear();
    }
}

//! Sorting the list, and selecting several rows.

use kafkascope_base::units::counted;
use kafkascope_config::action::Action;

use super::App;
use crate::draw::scroll::Scroll;
use crate::jobs::sort::{SortBy, SortJob};

impl App {
    /// Sorts the list, or restores the order of the capture.
    pub(super) fn sort(&mut self, by: Option<SortBy>) {
        if self.refuse_without_capture(Action::Sort) {
            return;
        }
        let Some(selected) = self.selected() else { return };
        self.sorting.worker.cancel();
        self.sorting.by = by;
        self.following.stop();
        if let Some(by) = by {
            let messages = self.list.messages.in_capture_order();
            self.sorting.worker.start(SortJob { by, messages });
            self.notify(format!("sorting by {}", by.name()));
        } else {
            self.list.messages.order = None;
            self.scroll_to(selected);
            self.notify("in the order of the capture");
        }
    }

    /// The column that the list is sorted by, once the sort is done.
    pub(super) fn sorted_by(&self) -> Option<SortBy> {
        if self.list.messages.order.is_some() { self.sorting.by } else { None }
    }

    pub(super) fn take_sorted(&mut self) {
        for order in self.sorting.worker.replies() {
            let kept = order.into_iter().filter(|number| *number > self.list.messages.forgotten);
            self.list.messages.order = Some(kept.collect());
            self.list.scroll = Scroll::default();
            self.notify(format!("sorted by {}", self.sorting.by.map_or("", SortBy::description)));
        }
    }

    /// Adds the message or exchange at the cursor to the selected rows, or removes it, and goes to the next one.
    pub(super) fn toggle_row(&mut self) {
        let Some(number) = self.selected() else { return };
        let other = if self.list.exchanges.is_some() { self.index.counterpart(number) } else { None };
        let is_selected = self.sorting.rows.contains(&number);
        for number in std::iter::once(number).chain(other) {
            if is_selected {
                self.sorting.rows.remove(&number);
            } else {
                self.sorting.rows.insert(number);
            }
        }
        self.move_in_list(kafkascope_config::action::Motion::Down);
        let count = counted(self.sorting.rows.len() as u64, "message", "messages");
        self.notify(format!("{count} selected; s saves, Esc clears the selection"));
    }
}

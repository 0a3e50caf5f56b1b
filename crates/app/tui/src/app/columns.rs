//! Choosing the columns of the list.

use super::{App, Mode};
use crate::draw::layout::Pane;
use crate::message::condition::column_of;

impl App {
    /// Handles a key in the menu of columns, which stays open.
    pub(super) fn toggle_column(&mut self, key: char) {
        if let Some(name) = self.list.fields.name_of(key) {
            self.toggle_field(&name);
        } else {
            let layout = self.list.layout();
            self.list.columns.toggle(key, layout.as_ref());
        }
        self.mode = Mode::ColumnMenu;
    }

    /// Adds the field that is selected in the tree as a column, or removes its column.
    pub(super) fn toggle_selected_field(&mut self) {
        let Some(view) = self.message.view.as_ref().filter(|_| self.panes.focus != Pane::List) else {
            return self.notify("select a field in the tree first");
        };
        match column_of(&view.message, view.tree.selected()) {
            Ok(name) => self.toggle_field(&name),
            Err(reason) => self.notify(reason),
        }
    }

    fn toggle_field(&mut self, name: &str) {
        match self.list.fields.toggle(name, self.decoding.catalog) {
            Ok(is_added) => {
                self.decoders.rows.cancel();
                self.list.forget_rows();
                self.notify(format!("{} the column {name}", if is_added { "added" } else { "removed" }));
            }
            Err(reason) => self.notify(reason),
        }
    }
}

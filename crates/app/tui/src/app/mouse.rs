//! Mouse input.

use crossterm::event::{MouseButton, MouseEvent, MouseEventKind};
use kafkascope_config::action::Action;
use ratatui::layout::Position;

use super::{App, Mode};
use crate::draw::layout::{Border, Pane};
use crate::jobs::sort::SortBy;
use crate::table::draw::Hit;
use crate::views::{View, ViewKind};

/// Rows per step of the wheel.
const WHEEL: u16 = 3;

impl App {
    pub(crate) fn mouse(&mut self, event: MouseEvent) {
        // The screen that was clicked on is about to be replaced.
        if self.awaited().is_some() {
            return;
        }
        self.filter.anchor = None;
        let at = Position::new(event.column, event.row);
        self.is_touched = true;
        self.workers.allow_retries();
        let is_click = event.kind == MouseEventKind::Down(MouseButton::Left);
        if !matches!(self.mode, Mode::Normal) {
            if is_click {
                self.mode = Mode::Normal;
            }
            return;
        }
        if is_click && let Some(action) = self.button_at(at) {
            self.notice = None;
            self.submit(action);
            return;
        }
        if self.reading.is_open() {
            match event.kind {
                MouseEventKind::ScrollDown => self.reading.scroll(true, WHEEL.into()),
                MouseEventKind::ScrollUp => self.reading.scroll(false, WHEEL.into()),
                _ => {}
            }
            return;
        }
        match event.kind {
            _ if is_click => self.click(at),
            MouseEventKind::Drag(MouseButton::Left) if self.drag_scrollbar(at) => {}
            MouseEventKind::Drag(MouseButton::Left) => {
                self.select_to(at);
                self.panes.drag_to(at);
                self.list.columns.drag(at.x);
            }
            MouseEventKind::Up(_) => {
                self.drag_scrollbar(at);
                (self.panes.dragged, self.panes.selecting, self.panes.scrolling) = (None, None, None);
                if let Some(column) = self.list.columns.release() {
                    // A second click restores the order of the capture.
                    self.sort(SortBy::of_column(column).filter(|by| self.sorting.by != Some(*by)));
                }
            }
            MouseEventKind::ScrollDown => self.wheel(at, true),
            MouseEventKind::ScrollUp => self.wheel(at, false),
            _ => {}
        }
    }

    /// Selects the clicked item. A second click opens it.
    fn click(&mut self, at: Position) {
        self.notice = None;
        let areas = self.panes.areas;
        if areas.divider.contains(at) {
            self.panes.dragged = Some(Border::RightOfTree);
        } else if !areas.list.is_empty() && areas.tree_title.union(areas.hex_title).contains(at) {
            self.panes.dragged = Some(Border::BelowList).filter(|_| at.y == areas.list.bottom());
        }
        let has_scrollbar_here = |pane: &Pane| areas.scrollbar(*pane).contains(at) && self.scrollbar(*pane).is_some();
        self.panes.scrolling = [Pane::List, Pane::Tree, Pane::Hex].into_iter().find(has_scrollbar_here);
        if self.panes.scrolling.is_some() || self.click_table(at) {
            return;
        }
        let Some((pane, inside)) = self.panes.pane_at(at) else { return };
        self.following.stop_if(pane != Pane::List);
        let selected =
            |app: &Self| (app.panes.focus, app.list.scroll.cursor, app.message.shown().map(|view| view.tree.cursor()));
        let (before, hex) = (selected(self), self.message.hex);
        let is_hit = match (pane, self.message.shown_mut()) {
            (Pane::List, _) => self.click_list(inside),
            (Pane::Tree, Some(view)) => {
                let is_hit = view.tree.click(inside.y);
                view.sync_hex();
                is_hit
            }
            (Pane::Hex, Some(view)) => {
                (view.hex.anchor, self.panes.selecting) = (None, Some(Pane::Hex));
                view.hex.point(&view.message, at, areas.hex, hex);
                view.sync_tree(areas.tree.height);
                false
            }
            (_, None) => false,
        };
        self.panes.focus(pane);
        if pane != Pane::List {
            self.message.remember_field();
        }
        if is_hit && before == selected(self) {
            self.act(Action::Open);
        }
    }

    /// Extends a range from where the button was pressed.
    fn select_to(&mut self, at: Position) {
        let (areas, hex) = (self.panes.areas, self.message.hex);
        match (self.panes.selecting, self.message.shown_mut()) {
            (Some(Pane::Hex), Some(view)) => {
                let before = view.hex.cursor;
                view.hex.point(&view.message, at, areas.hex, hex);
                view.hex.anchor = view.hex.anchor.or(Some(before).filter(|before| *before != view.hex.cursor));
                view.sync_tree(areas.tree.height);
            }
            (Some(Pane::List), _) if self.views.shown == ViewKind::Traffic => {
                self.views.traffic.set_range(true);
                self.views.traffic.table_mut().drag(at);
            }
            _ => {}
        }
    }

    /// Handles a click if a table is there. One on a title sorts by its column.
    fn click_table(&mut self, at: Position) -> bool {
        let is_inside = self.view_area().contains(at);
        let Some(view) = self.views.view_mut().filter(|_| is_inside) else { return self.is_covered() };
        self.following.stop_if(view.is_chronological());
        let hit = view.table_mut().click(at);
        self.panes.focus(Pane::List);
        match hit {
            Some(Hit::Heading(section, column)) => self.sort_table(Some((section, column))),
            Some(Hit::Row { was_selected }) => {
                let had_range = self.views.shown == ViewKind::Traffic && self.views.traffic.set_range(false);
                self.panes.selecting = Some(Pane::List);
                if was_selected && !had_range {
                    self.submit(Action::Open);
                }
            }
            None => {}
        }
        true
    }

    fn click_list(&mut self, Position { x, y: row }: Position) -> bool {
        if row == 0 {
            self.list.press_header(x);
            return false;
        }
        let row = row.checked_sub(1).map(|row| self.list.scroll.top + u64::from(row));
        let Some(row) = row.filter(|row| *row < self.list.len()) else { return false };
        self.list.scroll.cursor = row;
        self.following.stop();
        true
    }

    fn wheel(&mut self, at: Position, down: bool) {
        let is_inside = self.view_area().contains(at);
        if let Some(view) = self.views.view_mut()
            && is_inside
        {
            self.following.stop_if(view.is_chronological());
            return view.table_mut().scroll(down, WHEEL.into());
        }
        let Some((pane, _)) = self.panes.pane_at(at).filter(|_| !self.is_covered()) else { return };
        self.scroll_pane(pane, down, WHEEL.into());
    }

    /// Scrolls to where the mouse is on the dragged scrollbar. Returns false if none is dragged.
    fn drag_scrollbar(&mut self, at: Position) -> bool {
        // The tree's scrollbar is also the divider, which is meant once the mouse moves sideways.
        if self.panes.dragged.is_some() && at.x != self.panes.areas.divider.x {
            self.panes.scrolling = None;
        }
        let Some(pane) = self.panes.scrolling else { return false };
        if let Some(scrollbar) = self.scrollbar(pane) {
            let top = scrollbar.top_at(at.y, self.panes.areas.scrollbar(pane));
            self.scroll_pane(pane, top > scrollbar.top, top.abs_diff(scrollbar.top));
        }
        true
    }

    fn scroll_pane(&mut self, pane: Pane, down: bool, rows: u64) {
        let (areas, hex) = (self.panes.areas, self.message.hex);
        self.following.stop();
        match (pane, self.message.shown_mut()) {
            (Pane::List, _) => self.list.scroll.scroll(down, rows, self.list.len(), self.list_height()),
            (Pane::Tree, Some(view)) => {
                view.tree.scroll(&view.message, down, rows, areas.tree.height);
                view.sync_hex();
            }
            (Pane::Hex, Some(view)) => {
                view.hex.scroll(down, rows as u32, &view.message, areas.hex, hex);
                view.sync_tree(areas.tree.height);
            }
            (_, None) => {}
        }
    }
}

//! Gives clicks, drags and the wheel to the component under the mouse.

use crossterm::event::{MouseButton, MouseEvent, MouseEventKind};
use kafkascope_config::action::{Action, Motion, ViewKind};
use ratatui::layout::Position;

use super::App;
use crate::components::mode::Mode;
use crate::components::request::{InspectorRequest, ListRequest, Request, TablesRequest};
use crate::draw::layout::{Border, Pane};
use crate::panes::buttons::Clickable;

/// Rows per step of the wheel.
const WHEEL: u64 = 3;

impl App {
    pub(crate) fn mouse(&mut self, event: MouseEvent) {
        // The screen that was clicked on is about to be replaced.
        if self.awaited().is_some() {
            return;
        }
        self.list.drop_anchor();
        let at = Position::new(event.column, event.row);
        self.is_touched = true;
        self.workers.allow_retries();
        let is_click = event.kind == MouseEventKind::Down(MouseButton::Left);
        if !matches!(self.dialogs.mode(), Mode::Normal) {
            return self.mouse_in_dialog(event.kind, at);
        }
        if is_click && let Some(clickable) = self.screen().clickable_at(at) {
            return self.click_button(clickable);
        }
        match event.kind {
            MouseEventKind::ScrollDown => self.wheel(at, true),
            MouseEventKind::ScrollUp => self.wheel(at, false),
            _ if self.inspector.has_overlay() => {}
            _ if is_click => self.click(at),
            MouseEventKind::Drag(MouseButton::Left) => self.drag(at),
            MouseEventKind::Up(_) => self.release(at),
            _ => {}
        }
    }

    fn click_button(&mut self, button: Clickable) {
        self.notice = None;
        match button {
            Clickable::Key(action) => _ = self.submit(action),
            Clickable::Filter(filter) => {
                self.handle(InspectorRequest::CloseOverlay);
                self.handle(TablesRequest::Show(ViewKind::Messages));
                self.handle(Request::UndoableFilter(ListRequest::EnterFilter(filter.to_owned())));
            }
            Clickable::Entry(_) | Clickable::Dialog => {}
        }
    }

    /// While a dialog is open, nothing behind it gets the mouse.
    fn mouse_in_dialog(&mut self, kind: MouseEventKind, at: Position) {
        let menu = self.screen().menu();
        match kind {
            MouseEventKind::ScrollDown => self.dialogs.scroll(Motion::Down, WHEEL, menu.as_ref()),
            MouseEventKind::ScrollUp => self.dialogs.scroll(Motion::Up, WHEEL, menu.as_ref()),
            MouseEventKind::Down(MouseButton::Left) => match self.screen().clickable_at(at) {
                Some(Clickable::Entry(position)) => {
                    self.notice = None;
                    let requests = self.dialogs.click_entry(position, menu.as_ref());
                    self.handle(requests);
                }
                Some(Clickable::Dialog) => {}
                Some(Clickable::Key(_) | Clickable::Filter(_)) | None => self.dialogs.close(),
            },
            _ => {}
        }
    }

    /// Selects the clicked item. A second click opens it.
    fn click(&mut self, at: Position) {
        self.notice = None;
        let areas = self.context.panes.areas;
        if areas.divider.contains(at) {
            self.context.panes.dragged = Some(Border::RightOfTree);
        } else if !areas.list.is_empty() && areas.tree_title.union(areas.hex_title).contains(at) {
            self.context.panes.dragged = (at.y == areas.list.bottom()).then_some(Border::BelowList);
        }
        let has_scrollbar_here =
            |pane: &Pane| areas.scrollbar(*pane).contains(at) && self.screen().scrollbar(*pane).is_some();
        self.context.panes.scrolling = [Pane::List, Pane::Tree, Pane::Hex].into_iter().find(has_scrollbar_here);
        if self.context.panes.scrolling.is_some() {
            return;
        }
        if self.tables.is_at(at, &self.context) {
            let requests = self.tables.click(at, &self.context);
            return self.handle(requests);
        }
        let Some((pane, inside)) = self.uncovered_pane_at(at) else { return };
        if pane != Pane::List {
            self.list.stop_following();
        }
        let was_selected = match pane {
            Pane::List => self.list.click(inside),
            Pane::Tree => self.inspector.click_tree(inside.y),
            Pane::Hex => {
                let requests = self.inspector.click_bytes(at, &self.context);
                self.handle(requests);
                false
            }
        };
        let had_focus = self.context.has_focus(pane);
        self.context.panes.focus(pane);
        if was_selected && had_focus {
            self.act(Action::Open);
        }
    }

    fn drag(&mut self, at: Position) {
        if self.drag_scrollbar(at) {
            return;
        }
        match self.context.panes.selecting {
            Some(Pane::Hex) => self.inspector.select_bytes_to(at, &self.context),
            Some(Pane::List) => self.tables.select_rows_to(at),
            Some(Pane::Tree) | None => {}
        }
        self.context.panes.drag_to(at);
        self.list.drag_header(at.x);
    }

    fn release(&mut self, at: Position) {
        self.drag_scrollbar(at);
        self.context.panes.dragged = None;
        self.context.panes.selecting = None;
        self.context.panes.scrolling = None;
        let requests = self.list.release_header(&self.context);
        self.handle(requests);
    }

    fn wheel(&mut self, at: Position, down: bool) {
        if self.inspector.has_overlay() {
            self.inspector.scroll_overlay(down, WHEEL);
        } else if self.tables.is_at(at, &self.context) {
            let requests = self.tables.scroll(down, WHEEL);
            self.handle(requests);
        } else if let Some((pane, _)) = self.uncovered_pane_at(at) {
            self.scroll_pane(pane, down, WHEEL);
        }
    }

    /// The pane at a position and the position relative to it, unless a table covers the panes.
    fn uncovered_pane_at(&self, at: Position) -> Option<(Pane, Position)> {
        if self.tables.covers_panes() { None } else { self.context.panes.pane_at(at) }
    }

    /// Scrolls to where the mouse is on the dragged scrollbar. Returns false if none is dragged.
    fn drag_scrollbar(&mut self, at: Position) -> bool {
        let panes = &mut self.context.panes;
        // The tree's scrollbar is also the divider, which is meant once the mouse moves sideways.
        if panes.dragged.is_some() && at.x != panes.areas.divider.x {
            panes.scrolling = None;
        }
        let Some(pane) = panes.scrolling else { return false };
        if let Some(scrollbar) = self.screen().scrollbar(pane) {
            let top = scrollbar.top_at(at.y, self.context.panes.areas.scrollbar(pane));
            self.scroll_pane(pane, top > scrollbar.top, top.abs_diff(scrollbar.top));
        }
        true
    }

    fn scroll_pane(&mut self, pane: Pane, down: bool, rows: u64) {
        self.list.stop_following();
        if pane == Pane::List {
            self.list.scroll(down, rows, &self.context);
        } else {
            self.inspector.scroll(pane, down, rows, &self.context);
        }
    }
}

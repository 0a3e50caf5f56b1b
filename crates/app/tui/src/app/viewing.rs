//! Switching between views, and keeping the shown one current.

use kafkascope_config::action::Action;
use ratatui::layout::Rect;

use super::App;
use crate::draw::layout::Pane;
use crate::jobs::exchanges;
use crate::ladder::{self, LadderScope};
use crate::table::Table;
use crate::table::sheet::Line;
use crate::table::target::Target;
use crate::views::{Context, View, ViewKind};

/// What views know of the rest of an [`App`]. A method would borrow the views as well, so that they couldn't change.
macro_rules! view_context {
    ($app:ident) => {
        Context {
            size: ($app.panes.areas.status_bar.width, $app.view_area().height.saturating_sub(1)),
            is_following: $app.moves_to_newest(),
            index: &$app.index,
            list: &$app.list,
            filter: &$app.filter,
            input: &$app.input,
            status: $app.input.status(),
            forgotten: $app.forgotten,
            clock: &$app.clock,
            theme: $app.theme,
        }
    };
}

impl App {
    /// Shows a view that the user has asked for. It starts at the selected message, if it has a row for that.
    pub(super) fn show(&mut self, view: ViewKind) {
        if self.refuse_without_capture(Action::Show(view)) {
            return;
        }
        let (selected, is_other) = (self.list.selected(), self.views.shown != view);
        match view {
            ViewKind::Folded if !is_other => return self.show(ViewKind::Exchanges),
            // From the exchanges of a line, it leads back to all lines.
            ViewKind::Folded if self.trail.last().is_some_and(|stop| stop.view == view) && self.ascend() => return,
            ViewKind::Ladder => {
                let Some(scope) = self.next_ladder_scope() else { return };
                self.views.ladder.set_scope(scope);
            }
            ViewKind::Records if is_other => self.views.records.select(selected),
            ViewKind::Packets => {
                let own = self.views.packets.selected().filter(|_| !is_other);
                let packet = own.or_else(|| Some(self.index.packet_with(selected?, 0)?.0));
                self.views.packets.show(packet, false);
            }
            _ => {}
        }
        self.trail.clear();
        self.switch_to(view, 0);
        if let Some(entry) =
            selected.filter(|_| view == ViewKind::Connections && is_other).and_then(|it| self.index.entry(it))
        {
            self.views.reports.table_mut().select_where(move |target| {
                matches!(target, Target::Connection(table, row)
                    if table.keys().get(*row).is_some_and(|key| key.number == Some(entry.connection.0)))
            });
        }
    }

    /// Shows a view as it is, with some of the open descriptions.
    pub(super) fn switch_to(&mut self, view: ViewKind, descriptions: usize) {
        self.cancel_scan();
        if view != ViewKind::Records {
            self.views.records.hide();
        }
        self.views.reports.show(view, descriptions);
        (self.views.shown, self.views.opened, self.message.packet) = (view, None, None);
        self.panes.focus(Pane::List);
        if view != ViewKind::Exchanges && self.list.exchanges.is_some() {
            let selected = self.list.selected();
            self.views.exchanges.stop();
            self.list.exchanges = None;
            self.scroll_to(selected.unwrap_or(1));
        }
    }

    /// What the ladder is to show. In the ladder, the same key switches between the client of the selected message and
    /// its group.
    fn next_ladder_scope(&mut self) -> Option<LadderScope> {
        if let Some(number) = self.views.ladder.selected().filter(|_| self.views.shown == ViewKind::Ladder) {
            return Some(LadderScope { messages: vec![number], by_client: !self.views.ladder.scope.by_client });
        }
        if !self.sorting.rows.is_empty() {
            return Some(LadderScope { messages: self.sorting.rows.iter().copied().collect(), by_client: true });
        }
        let number = self.selected()?;
        let by_client = !self.index.entry(number).is_some_and(|entry| ladder::concerns_group(&entry));
        Some(LadderScope { messages: vec![number], by_client })
    }

    pub(super) fn refresh_exchanges(&mut self) {
        if self.views.shown != ViewKind::Exchanges {
            return;
        }
        for exchanges::Reply { from, exchanges, is_sorted } in self.views.exchanges.worker.replies() {
            // A list that was just sorted is shown from the top.
            let keeps_selection =
                !std::mem::take(&mut self.views.exchanges.has_new_order) || !is_sorted || self.list.exchanges.is_none();
            let selected = self.filter.anchor.or(self.list.selected()).filter(|_| keeps_selection);
            // Its row may only come with a later reply.
            self.filter.anchor = selected;
            self.list.are_exchanges_sorted = is_sorted;
            let known = self.list.exchanges.get_or_insert_default();
            known.truncate(from);
            known.extend(exchanges);
            if let Some(selected) = selected {
                self.scroll_to(selected);
            }
        }
        // After the replies: a worker that has just finished may have paired only some of the filter's matches.
        let may_lag = self.is_filtering() || self.input.is_open_ended();
        self.views.exchanges.update(self.filter.text.as_deref(), &self.list.messages, may_lag, &self.clock);
    }

    /// Whether a view takes the place of the tree and the bytes, too.
    pub(super) fn is_covered(&self) -> bool {
        !self.views.shown.is_list() && self.views.shown != ViewKind::Packets && self.views.opened.is_none()
    }

    /// The window between the status bar and the bottom line.
    pub(super) fn body_area(&self) -> Rect {
        let (areas, top) = (self.panes.areas, self.panes.areas.status_bar.bottom());
        Rect { y: top, height: areas.bottom.y.saturating_sub(top), ..self.window }
    }

    /// Where the shown view is, unless it is a list of messages.
    pub(super) fn view_area(&self) -> Rect {
        if self.is_covered() { self.body_area() } else { self.panes.areas.list }
    }

    pub(super) fn view_context(&self) -> Context<'_, 'static> {
        view_context!(self)
    }

    /// Runs an action that has a meaning of its own in the shown view, see [`View::act`].
    pub(super) fn act_in_view(&mut self, action: Action) -> Option<String> {
        let context = view_context!(self);
        self.views.view_mut()?.act(action, &context, &mut self.following)
    }

    /// Lets the shown view take what its workers have found, and shows what belongs to its selected row.
    pub(super) fn refresh_views(&mut self) {
        if self.source.pasted().is_some() {
            return;
        }
        self.lay_out_view();
        let context = view_context!(self);
        self.views.update(&context);
        // A capture without messages starts with its connections, unless the user has done something already.
        let is_untouched = !self.is_touched && self.views.shown == ViewKind::Messages;
        if self.views.reports.has_only_connections
            && self.input.status().finished
            && is_untouched
            && self.filter.text.is_none()
        {
            self.show(ViewKind::Connections);
            return self.refresh_views();
        }
        if let Some(missing) = self.views.reports.take_missing_table() {
            self.notify(format!("these messages have no table of {}s", missing.to_lowercase()));
        }
        self.take_scans();
        // The rows can change the area of the table, and another area can need other rows.
        self.views.table_mut().into_iter().for_each(Table::load);
        self.follow_selected_row();
        self.lay_out_view();
        self.views.table_mut().into_iter().for_each(Table::load);
    }

    /// The title and the lines that describe the selected row, if they are shown below the table.
    pub(super) fn row_details(&self) -> Option<(String, Vec<Line>)> {
        if !self.is_covered() {
            return None;
        }
        crate::views::details(&self.views.table()?.selected()?.target, self.view_area().width.into(), self.theme)
    }

    /// Gives the table its area. The details of the selected row have the rest.
    fn lay_out_view(&mut self) {
        let (all, details) = (self.view_area(), self.row_details());
        let Some(table) = self.views.table_mut() else { return };
        let mut area = Rect { y: all.y + all.height.min(1), height: all.height.saturating_sub(1), ..all };
        if let Some((_, lines)) = &details {
            let needed = u16::try_from(lines.len() + 1).unwrap_or(u16::MAX);
            // The height of a finding's details varies, and the table shouldn't jump while the selection moves.
            let left = match table.selected().map(|row| &row.target) {
                Some(Target::Finding(_)) => area.height * 3 / 5,
                _ => area.height.saturating_sub(needed).max(area.height / 3),
            };
            area.height = (table.height(area.width, left) + 1).min(left);
        }
        table.resize(area);
    }
}

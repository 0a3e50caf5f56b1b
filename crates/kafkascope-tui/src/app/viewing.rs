//! Switching between views, and drawing them.

use kafkascope_config::action::{
    Action, BYTES_HINTS, EVIDENCE_HINTS, LIST_HINTS, RANGE_HINTS, TABLE_HINTS, TREE_HINTS,
};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::App;
use crate::draw::layout::Pane;
use crate::draw::text::{Pen, draw_title, draw_wrapped};
use crate::jobs::exchanges;
use crate::ladder::{self, LadderScope};
use crate::panes::help;
use crate::table::Table;
use crate::table::sheet::Line;
use crate::views::target::Target;
use crate::views::{Context, Readiness, View, ViewKind, Views};

impl<'p> App<'_, 'p> {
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
            self.views.reports.table().select_where(move |target| {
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

    /// Keys for the bottom line, the most useful first.
    pub(super) fn hints(&mut self) -> Vec<(Action, &'static str)> {
        let is_evidence = matches!(self.views.opened, Some((Target::Finding(_), _)));
        let own: &[_] = match self.views.view() {
            _ if self.reading.is_open() => self.reading.hints().unwrap_or_default(),
            _ if self.panes.focus == Pane::Tree => &TREE_HINTS,
            _ if self.panes.focus == Pane::Hex => {
                if self.message.shown().is_some_and(|view| view.hex.anchor.is_some()) {
                    &RANGE_HINTS
                } else {
                    &BYTES_HINTS
                }
            }
            None => &LIST_HINTS,
            Some(view) => {
                // Two keys of its own, and then those that all views have.
                let own = if is_evidence { &EVIDENCE_HINTS } else { view.hints() };
                let (first, rest) = own.split_at(own.len().min(2));
                let (common, others) = TABLE_HINTS.split_at(3);
                return [first, common, rest, others].concat();
            }
        };
        let is_packet = self.views.shown == ViewKind::Packets;
        let clears_filter = self.filter.text.is_some() && self.views.shown.is_list() && self.trail.is_empty();
        let is_compressed = self.message.shown().is_some_and(|view| view.message.buffers() > 1);
        let own =
            own.iter().filter(|(action, _)| *action != Action::NextBuffer || is_compressed).map(|&(action, hint)| {
                match action {
                    Action::Escape if hint == "list" && clears_filter => (action, "clear filter"),
                    Action::Packet if is_packet => (action, "message"),
                    Action::NextMessage if is_packet => (action, "next packet"),
                    _ => (action, hint),
                }
            });
        self.pasted_hints(own.filter(|(action, _)| !self.is_for_messages(*action)).collect())
    }

    /// What the help starts with: the focused pane and its keys.
    pub(super) fn help_subject(&mut self) -> help::Subject {
        let (name, about) = match self.panes.focus {
            _ if self.reading.viewer.is_some() => ("value", "A long value, above its bytes."),
            _ if self.reading.is_open() => ("comparison", "Two messages, with matching fields in the same row."),
            Pane::Tree => ("tree", "Each row is a field: its name, type and value, and [offset, length] of its bytes."),
            Pane::Hex => ("bytes", "The bytes, colored as in the legend. A line marks the first byte of each field."),
            Pane::List if self.views.shown == ViewKind::Messages => {
                ("messages", "Each row is a request (→) or a response (←). ! marks faults and missing bytes.")
            }
            Pane::List => (self.views.shown.name(), Action::Show(self.views.shown).help()),
        };
        let actions = self.hints().into_iter().map(|(action, _)| action).collect();
        help::Subject::Pane { name: format!("Keys for the {name}"), about, actions }
    }

    pub(super) fn refresh_exchanges(&mut self) {
        if self.views.shown != ViewKind::Exchanges {
            return;
        }
        for exchanges::Reply { from, exchanges, is_sorted } in self.views.exchanges.worker.replies() {
            // A list that was just sorted is shown from the top.
            let keeps_selection = !is_sorted || self.list.exchanges.is_none();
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
        let is_filtering = self.is_filtering();
        self.views.exchanges.update(self.filter.text.as_deref(), &self.list.messages, is_filtering);
    }

    /// Whether a view takes the place of the tree and the bytes, too.
    pub(super) fn is_covered(&self) -> bool {
        !self.views.shown.is_list() && self.views.shown != ViewKind::Packets && self.views.opened.is_none()
    }

    /// Where the shown view is, unless it is a list of messages.
    pub(super) fn view_area(&self) -> Rect {
        let (areas, top) = (self.panes.areas, self.panes.areas.status_bar.bottom());
        let all = Rect { y: top, height: areas.bottom.y.saturating_sub(top), ..areas.status_bar };
        if self.is_covered() { all } else { areas.list }
    }

    /// The views, and what they know of the rest.
    pub(super) fn views_in_context(&mut self) -> (&mut Views, Context<'_, 'p>) {
        let size = (self.panes.areas.status_bar.width, self.view_area().height.saturating_sub(1));
        let context = Context {
            index: self.index,
            list: &self.list,
            filter: &self.filter,
            status: &self.capture.status,
            forgotten: self.capture.forgotten,
            is_paused: self.capture.paused,
            follow: &mut self.capture.follow,
            theme: self.theme,
            size,
        };
        (&mut self.views, context)
    }

    /// Calls a function with the shown view, unless it is a list of messages.
    pub(super) fn with_view<T>(
        &mut self,
        run: impl FnOnce(&mut dyn View, &mut Context<'_, 'p>) -> Option<T>,
    ) -> Option<T> {
        let (views, mut context) = self.views_in_context();
        run(views.view()?, &mut context)
    }

    /// Lets the shown view take what its workers have found, and shows what belongs to its selected row.
    pub(super) fn refresh_views(&mut self) {
        self.lay_out_view();
        let (views, mut context) = self.views_in_context();
        views.update(&mut context);
        // A capture without messages starts with its connections, unless the user has done something already.
        let is_untouched = !self.capture.piped.is_user_active && self.views.shown == ViewKind::Messages;
        if self.views.reports.has_only_connections
            && self.capture.status.finished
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
        self.load_rows();
    }

    /// Takes the rows of the table that were read, and asks for those that are missing.
    pub(super) fn load_rows(&mut self) {
        self.views.table().into_iter().for_each(Table::load);
        self.follow_selected_row();
    }

    /// Gives the table its area. Returns the details of the selected row, which have the rest.
    fn lay_out_view(&mut self) -> Option<(Rect, String, Vec<Line>)> {
        let (all, theme, is_covered) = (self.view_area(), self.theme, self.is_covered());
        let table = self.views.table()?;
        let mut area = Rect { y: all.y + all.height.min(1), height: all.height.saturating_sub(1), ..all };
        let details =
            table.selected().filter(|_| is_covered).and_then(|row| row.target.details(all.width.into(), theme));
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
        let rest = Rect { y: area.bottom(), height: all.bottom() - area.bottom(), ..all };
        details.map(|(title, lines)| (rest, title, lines))
    }

    /// Draws the shown view, unless it is a list of messages.
    pub(super) fn draw_view(&mut self, buffer: &mut Buffer) {
        let (details, all, theme) = (self.lay_out_view(), self.view_area(), self.theme);
        let (has_focus, readiness) = (self.panes.focus == Pane::List, self.readiness().1);
        let Some((titles, why_empty)) = self.with_view(|view, it| Some((view.titles(it), view.why_empty(it)))) else {
            return;
        };
        draw_title(&titles, 0, Rect { height: all.height.min(1), ..all }, buffer, theme, has_focus);
        match self.views.table() {
            Some(table) if !table.is_blank() => table.draw(buffer, theme, has_focus),
            _ => {
                let reason = match (readiness, why_empty) {
                    (Readiness::Complete, Some(reason)) if self.list.messages.total > 0 => reason,
                    (Readiness::Complete, _) => self.why_no_messages(),
                    _ if self.filter.is_filling => "filtering…".to_owned(),
                    _ => "examining messages…".to_owned(),
                };
                let area = Rect { y: all.y + all.height.min(1), height: all.height.saturating_sub(1), ..all };
                draw_wrapped(&reason, theme.faint(), area, buffer);
            }
        }
        let Some((area, title, lines)) = details else { return };
        draw_title(&[title], 0, Rect { height: area.height.min(1), ..area }, buffer, theme, false);
        for (y, line) in (area.y + 1..area.bottom()).zip(lines) {
            let mut pen = Pen::new(buffer, Rect { y, height: 1, ..area });
            for (text, style) in line {
                pen.put(&text, style);
            }
        }
    }
}

//! Switching between views, and the views that are pages.

use kafkascope_analysis::ladder::{self, LadderScope};
use kafkascope_base::units::counted;
use kafkascope_config::action::{
    Action, BYTES_HINTS, CLIENT_HINTS, CONNECTIONS_HINTS, EVENTS_HINTS, EVIDENCE_HINTS, FINDINGS_HINTS, GROUP_HINTS,
    LIST_HINTS, Motion, OVERVIEW_HINTS, RANGE_HINTS, RECORDS_HINTS, TRAFFIC_HINTS, TREE_HINTS,
};
use kafkascope_findings::Finding;
use kafkascope_traffic::stream::Mark;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::App;
use crate::draw::layout::Pane;
use crate::draw::text::{Pen, draw_title, draw_wrapped};
use crate::jobs::exchanges;
use crate::panes::view::Destination;
use crate::views::page::Target;
use crate::views::{Cited, PagePane, Readiness, ViewKind, findings};

/// Lines for the details of a connection. Most need no more, so the table keeps its height while the selection moves.
const DETAIL_LINES: usize = 9;

impl App<'_, '_> {
    pub(super) fn show(&mut self, view: ViewKind) {
        if view == ViewKind::Ladder {
            let Some(scope) = self.next_ladder_scope() else { return };
            self.views.ladder_scope = scope;
        }
        if view == ViewKind::Records && self.views.shown != view {
            self.views.records.start(self.filter.parsed.as_ref(), None);
            self.views.records.select(self.list.selected());
        }
        if view != ViewKind::Records && self.views.records.finder.is_busy() {
            // It would keep taking memory.
            self.views.records.reset();
        }
        self.views.is_check_cancelled &= view != ViewKind::Findings;
        self.views.shown = view;
        self.views.opened = None;
        self.views.cited = None;
        if self.views.description.described.take().is_some() {
            self.views.description.reset();
        }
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
        if self.views.shown == ViewKind::Ladder
            && let Some(Target::Message(number) | Target::Expand(number)) = self.views.ladder.page.target()
        {
            return Some(LadderScope { messages: vec![*number], by_client: !self.views.ladder_scope.by_client });
        }
        if !self.sorting.rows.is_empty() {
            return Some(LadderScope { messages: self.sorting.rows.iter().copied().collect(), by_client: true });
        }
        let number = self.selected()?;
        let by_client = !self.index.entry(number).is_some_and(|entry| ladder::concerns_group(&entry));
        Some(LadderScope { messages: vec![number], by_client })
    }

    /// Keys for the bottom line, the most useful first.
    pub(super) fn hints(&self) -> &'static [(Action, &'static str)] {
        let is_list = self.panes.focus == Pane::List;
        match self.views.shown {
            _ if self.reading.is_open() => self.reading.hints().unwrap_or_default(),
            ViewKind::Overview if self.views.description.described.is_some() => &CONNECTIONS_HINTS,
            ViewKind::Overview => &OVERVIEW_HINTS,
            ViewKind::Connections => &CONNECTIONS_HINTS,
            ViewKind::Findings if self.is_covered() => &FINDINGS_HINTS,
            ViewKind::Findings if is_list => &EVIDENCE_HINTS,
            ViewKind::Ladder if self.is_covered() && self.views.ladder_scope.by_client => &CLIENT_HINTS,
            ViewKind::Ladder if self.is_covered() => &GROUP_HINTS,
            ViewKind::Events if self.is_covered() => &EVENTS_HINTS,
            ViewKind::Traffic => &TRAFFIC_HINTS,
            ViewKind::Records if is_list => &RECORDS_HINTS,
            _ if is_list => &LIST_HINTS,
            _ if self.panes.focus == Pane::Tree => &TREE_HINTS,
            _ if self.message.shown().is_some_and(|view| view.hex.anchor.is_some()) => &RANGE_HINTS,
            _ => &BYTES_HINTS,
        }
    }

    /// In the list of exchanges, escape returns to the messages if it has nothing else to undo.
    fn leave_exchanges(&mut self, action: Action) -> bool {
        let leaves = action == Action::Escape
            && self.views.shown == ViewKind::Exchanges
            && self.filter.text.is_none()
            && self.sorting.by.is_none()
            && self.sorting.rows.is_empty()
            && !self.panes.layout.zoomed
            && !self.search.worker.is_busy()
            && !self.export.worker.is_busy();
        if leaves {
            self.show(ViewKind::Messages);
        }
        leaves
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

    /// Whether a page hides the messages.
    pub(super) fn is_covered(&self) -> bool {
        match self.views.shown {
            ViewKind::Messages | ViewKind::Exchanges => false,
            ViewKind::Overview | ViewKind::Connections | ViewKind::Traffic => true,
            ViewKind::Findings | ViewKind::Events | ViewKind::Ladder | ViewKind::Records => self.views.opened.is_none(),
        }
    }

    /// The shown page.
    pub(super) fn page(&mut self) -> Option<&mut PagePane> {
        self.views.page(self.filter.text.is_some())
    }

    /// Where the shown view is, unless it is a list of messages.
    pub(super) fn page_area(&self) -> Rect {
        let (areas, top) = (self.panes.areas, self.panes.areas.status_bar.bottom());
        let all = Rect { y: top, height: areas.bottom.y.saturating_sub(top), ..areas.status_bar };
        if self.is_covered() { all } else { areas.list }
    }

    /// Stops computing the shown view, and closes it.
    pub(super) fn cancel_view(&mut self) {
        match self.views.shown {
            ViewKind::Traffic => self.views.traffic.reset(),
            ViewKind::Records => self.views.records.reset(),
            shown => {
                self.views.is_check_cancelled |= shown == ViewKind::Findings && self.filter.text.is_none();
                self.page().into_iter().for_each(PagePane::reset);
            }
        }
        self.show(ViewKind::Messages);
    }

    /// Runs an action if it is for the shown view.
    pub(super) fn act_on_page(&mut self, action: Action) -> bool {
        if self.panes.focus != Pane::List {
            return false;
        }
        let shown = self.views.shown;
        match shown {
            _ if shown.is_list() => return self.leave_exchanges(action),
            ViewKind::Traffic if self.act_on_traffic(action) => return true,
            ViewKind::Records if self.act_on_records(action) => return true,
            _ => {}
        }
        match action {
            Action::Move(motion) => self.move_on_page(motion),
            Action::Open | Action::Toggle => self.open_item(),
            Action::SearchNext if self.views.shown == ViewKind::Findings => self.next_evidence(true),
            Action::SearchPrevious if self.views.shown == ViewKind::Findings => self.next_evidence(false),
            Action::Escape if self.views.opened.is_some() => self.views.opened = None,
            Action::Escape if self.views.cited.is_some() => self.show(ViewKind::Findings),
            Action::Escape if self.views.description.described.is_some() => self.show(ViewKind::Overview),
            Action::Escape => self.show(ViewKind::Messages),
            Action::GoTo => return false,
            _ if action.needs_message() && self.is_covered() => self.notify("press 1 for the messages"),
            _ => return false,
        }
        true
    }

    fn move_on_page(&mut self, motion: Motion) {
        if let Some(cited) = &mut self.views.cited {
            cited.is_settled = true;
        }
        let Some(pane) = self.page() else { return };
        let before = pane.page.position();
        pane.page.apply(motion);
        let is_folded = matches!(pane.page.target(), Some(Target::Expand(_)));
        if pane.page.position() != before && !is_folded && self.views.opened.is_some() {
            self.show_evidence(0);
        }
    }

    pub(super) fn open_item(&mut self) {
        let Some(pane) = self.page() else { return };
        match pane.page.target().cloned() {
            Some(Target::Filter(Some(filter))) => {
                self.show(ViewKind::Messages);
                self.narrow_filter(&filter);
            }
            Some(Target::Filter(None)) => self.notify("no filter can select this row"),
            Some(Target::Connection(row)) => match row.filter() {
                Some(filter) => {
                    self.show(ViewKind::Messages);
                    self.narrow_filter(&filter);
                }
                None => self.notify("no Kafka messages were found on this connection"),
            },
            Some(Target::Describe(described)) => self.views.description.described = Some(*described),
            Some(Target::Expand(part)) => pane.expand(part),
            Some(Target::Message(number)) if self.views.opened.is_some() => {
                self.panes.focus(Pane::Tree);
                self.scroll_to(number);
            }
            Some(Target::Packet(number)) => self.notify(format!("packet {number} has no Kafka message")),
            Some(Target::Message(_)) => self.show_evidence(0),
            Some(Target::Finding(_)) => self.next_evidence(true),
            None => {}
        }
    }

    fn finding(&mut self) -> Option<Finding> {
        match self.page()?.page.target() {
            Some(Target::Finding(finding)) => Some((**finding).clone()),
            _ => None,
        }
    }

    fn next_evidence(&mut self, forward: bool) {
        let Some(finding) = self.finding() else { return };
        let count = finding.evidence.len();
        if let Some(&Mark { packet, .. }) = finding.packets.first().filter(|_| count == 0) {
            self.show(ViewKind::Connections);
            self.views.cited = Some(Cited { packet, is_settled: false });
            self.notify(format!("evidence: packet {packet}; Esc returns to the findings"));
            return;
        }
        let next = match self.views.opened {
            None => 0,
            Some(at) if forward => (at + 1) % count.max(1),
            Some(at) => at.checked_sub(1).unwrap_or(count.saturating_sub(1)),
        };
        self.show_evidence(next);
    }

    /// Shows a message that proves the selected finding, and selects the field that matters.
    fn show_evidence(&mut self, at: usize) {
        if let Some(Target::Message(number)) = self.page().and_then(|pane| pane.page.target()) {
            let number = *number;
            self.views.opened = Some(0);
            self.capture.follow = false;
            self.scroll_to(number);
            return;
        }
        let Some(finding) = self.finding() else { return };
        let Some(evidence) = finding.evidence.get(at) else {
            self.notify("this finding isn't about messages");
            return;
        };
        self.views.opened = Some(at);
        let mut text = format!("evidence {} of {}: #{}", at + 1, finding.evidence.len(), evidence.message);
        if let Some(field) = &evidence.field {
            self.message.destination = Some((evidence.message, Destination::Bytes(field.offset, field.length)));
            text.extend([" ", &field.path]);
        }
        self.jump(evidence.message);
        self.message.go_to_destination(self.panes.areas.tree.height);
        self.notify(text);
    }

    /// Shows the connections if a capture has nothing else to show, unless the user has done something already.
    fn fall_back_to_connections(&mut self) {
        let is_empty = self.capture.status.finished && self.list.messages.total == 0 && self.filter.text.is_none();
        if !is_empty || self.capture.piped.is_user_active || self.views.shown != ViewKind::Messages {
            return;
        }
        let pane = &mut self.views.connections;
        pane.start(None, None, true, LadderScope::default());
        pane.take_replies();
        pane.fit(self.panes.areas.status_bar.width, self.theme);
        if pane.page.target().is_some() {
            self.show(ViewKind::Connections);
        }
    }

    /// Checks the whole capture for the status bar. That waits until a file was read, unless the findings are shown.
    pub(super) fn refresh_check(&mut self) {
        let status = &self.capture.status;
        if (status.finished || status.may_wait) && !self.views.is_check_cancelled {
            self.views.findings.start(None, None, status.finished, LadderScope::default());
        }
        // Hidden pages follow live input too, and their replies would pile up.
        self.views.pages().into_iter().for_each(PagePane::take_replies);
    }

    /// Processes updates of the shown page or histogram.
    pub(super) fn refresh_page(&mut self) {
        self.fall_back_to_connections();
        // An incomplete selection would look complete.
        if self.filter.is_filling {
            return;
        }
        let (area, theme, filter) = (self.page_area(), self.theme, self.filter.text.clone());
        if self.views.shown == ViewKind::Traffic {
            self.views.traffic.update(self.index, (&self.list, filter.as_deref()), area, self.capture.follow);
        }
        let is_finished = self.capture.status.finished;
        let scope = match self.views.shown {
            ViewKind::Ladder => self.views.ladder_scope.clone(),
            _ => LadderScope::default(),
        };
        if let Some(pane) = self.views.page(filter.is_some()) {
            pane.start(filter.as_deref(), self.list.messages.subset.as_deref(), is_finished, scope);
            pane.fit(area.width, theme);
        }
    }

    /// Draws the shown view, unless it is a list of messages.
    pub(super) fn draw_view(&mut self, buffer: &mut Buffer) {
        let (area, theme) = (self.page_area(), self.theme);
        let is_drawn = match self.views.shown {
            ViewKind::Records => return self.draw_records(buffer),
            // What there is belongs to the previous filter.
            _ if self.filter.is_filling => false,
            ViewKind::Traffic => self.views.traffic.draw(area, buffer, &self.list, theme),
            _ => self.draw_page(buffer),
        };
        if !is_drawn && !area.is_empty() {
            let reason = match self.readiness().1 {
                _ if self.filter.is_filling => "filtering…".to_owned(),
                Readiness::Complete => self.why_no_messages(),
                _ => "examining messages…".to_owned(),
            };
            let has_focus = self.panes.focus == Pane::List;
            draw_title(&[self.views.shown.name().to_owned()], 0, Rect { height: 1, ..area }, buffer, theme, has_focus);
            draw_wrapped(&reason, theme.faint(), Rect { y: area.y + 1, height: area.height - 1, ..area }, buffer);
        }
    }

    /// Draws the shown page. Returns false if it is empty.
    fn draw_page(&mut self, buffer: &mut Buffer) -> bool {
        let (all, theme, is_covered) = (self.page_area(), self.theme, self.is_covered());
        let has_focus = self.panes.focus == Pane::List;
        let total = self.list.messages.len();
        let name = self.views.shown.name();
        let is_ladder = self.views.shown == ViewKind::Ladder;
        let is_connections = self.views.shown == ViewKind::Connections;
        if let Some(cited) = self.views.cited.as_mut().filter(|cited| !cited.is_settled) {
            cited.is_settled = self.views.connections.page.select_packet(cited.packet);
        }
        let Some(pane) = self.page().filter(|pane| pane.page.height() > 0) else { return false };
        let mut area = all;
        // The title and lines of what is shown below the page.
        let about = match pane.page.target() {
            Some(Target::Finding(finding)) if is_covered => {
                area.height = (pane.page.height() as u16 + 2).min(all.height * 3 / 5);
                let lines = findings::about(finding, all.width.into(), theme);
                Some((finding.info.name.to_owned(), lines.into_iter().map(|line| vec![line]).collect()))
            }
            Some(Target::Connection(row)) => {
                let lines = row.details(all.width.into(), theme);
                let height = usize::from(all.height);
                let left = height.saturating_sub(lines.len().max(DETAIL_LINES) + 1).max(height / 3);
                area.height = left.min(pane.page.height() + 2) as u16;
                Some((row.title(), lines))
            }
            _ => None,
        };
        if area.is_empty() {
            return true;
        }
        let name = if pane.page.title().is_empty() { name } else { pane.page.title() };
        let progress = match pane.progress {
            _ if is_ladder => String::new(),
            progress if pane.worker.is_busy() && progress < total => format!("{progress} of {total} messages examined"),
            _ if is_connections => String::new(),
            progress => format!("{} examined", counted(progress, "message", "messages")),
        };
        let title = Rect { height: 1, ..area };
        let names: Vec<_> = [name.to_owned(), progress].into_iter().filter(|name| !name.is_empty()).collect();
        draw_title(&names, 0, title, buffer, theme, has_focus);
        let below = Rect { y: area.y + 1, height: area.height - 1, ..area };
        pane.page.draw(below, buffer, theme, has_focus);
        if let Some((name, lines)) = about {
            let rest = Rect { y: area.bottom(), height: all.bottom() - area.bottom(), ..all };
            let title = Rect { height: rest.height.min(1), ..rest };
            draw_title(&[name], 0, title, buffer, theme, false);
            for (y, line) in (rest.y + 1..rest.bottom()).zip(lines) {
                let mut pen = Pen::new(buffer, Rect { y, height: 1, ..rest });
                for (text, style) in line {
                    pen.put(&text, style);
                }
            }
        }
        true
    }
}

//! Switching between views, and going to a place in the shown one.

use kafkascope_base::time::Time;
use kafkascope_config::action::Action;

use super::{Around, Tables};
use crate::components::request::{InspectorRequest, ListRequest, Request, Requests, fail, nothing_listed};
use crate::draw::layout::Pane;
use crate::input::place::Place;
use crate::ladder::{self, LadderScope};
use crate::table::target::Target;
use crate::views::{View, ViewKind};

impl Tables {
    /// Shows a view that the user has asked for. It starts at the selected message, if it has a row for that.
    pub(super) fn show(&mut self, view: ViewKind, around: Around<'_>) -> Requests {
        if let Some(refusal) = around.context.refuse_without_capture(Action::Show(view)) {
            return refusal;
        }
        let index = &around.context.index;
        let selected = around.list.selected();
        let is_other = self.views.shown != view;
        match view {
            ViewKind::Folded if !is_other => return self.show(ViewKind::Exchanges, around),
            // From the exchanges of a line, it leads back to all lines.
            ViewKind::Folded if self.previous_view() == Some(view) => return self.go_back().unwrap_or_default(),
            ViewKind::Ladder => {
                let Some(scope) = self.next_ladder_scope(around) else { return nothing_listed() };
                self.views.ladder.set_scope(scope);
            }
            ViewKind::Records if is_other => self.views.records.select(selected),
            ViewKind::Packets => {
                let own = if is_other { None } else { self.views.packets.selected() };
                let packet = own.or_else(|| Some(index.packet_with(selected?, 0)?.0));
                self.views.packets.show(packet, false);
            }
            _ => {}
        }
        self.way_back.clear();
        let requests = self.switch_to(view, 0);
        if view == ViewKind::Connections
            && is_other
            && let Some(entry) = selected.and_then(|number| index.entry(number))
        {
            self.views.reports.table_mut().select_where(move |target| {
                matches!(target, Target::Connection(table, row)
                    if table.keys().get(*row).is_some_and(|key| key.number == Some(entry.connection.0)))
            });
        }
        requests
    }

    /// Shows a view as it is, with some of the open descriptions.
    pub(super) fn switch_to(&mut self, view: ViewKind, descriptions: usize) -> Requests {
        self.cancel_scan();
        self.views.reports.show(view, descriptions);
        self.views.shown = view;
        self.views.opened = None;
        let mut requests = Requests::from(InspectorRequest::ShowPacket(None)).and(Request::Focus(Pane::List));
        if view != ViewKind::Exchanges {
            requests.push(ListRequest::LeaveExchanges);
        }
        requests
    }

    /// What the ladder is to show. In the ladder, the same key switches between the client of the selected message and
    /// its group.
    fn next_ladder_scope(&self, Around { context, list, .. }: Around<'_>) -> Option<LadderScope> {
        if self.views.shown == ViewKind::Ladder
            && let Some(number) = self.views.ladder.selected()
        {
            return Some(LadderScope { messages: vec![number], by_client: !self.views.ladder.scope.by_client });
        }
        if !list.selected_rows().is_empty() {
            return Some(LadderScope { messages: list.selected_rows().iter().copied().collect(), by_client: true });
        }
        let number = list.selected()?;
        let by_client = !context.index.entry(number).is_some_and(|entry| ladder::concerns_group(&entry));
        Some(LadderScope { messages: vec![number], by_client })
    }

    /// Selects the packet whose number was typed. Returns `None` if it may be in the unread part of a file.
    pub(crate) fn go_to_packet(&mut self, place: Option<Place>, around: Around<'_>) -> Option<Requests> {
        let first = around.context.forgotten.packets + 1;
        let last = around.input.packets();
        match place {
            Some(Place::Message(number)) if number > last && around.input.is_reading_file() => None,
            Some(Place::Message(number)) if (first..=last).contains(&number) => {
                self.views.packets.go_to(number);
                Some(ListRequest::Follow(false).into())
            }
            _ => Some(fail(format!("expected a packet from {first} to {last}, or an offset (0x2a)"))),
        }
    }

    /// Whether the shown view has a row for any message. Others would hide the one that the user goes to.
    pub(crate) fn has_row_for_any_message(&self) -> bool {
        matches!(self.views.shown, ViewKind::Traffic | ViewKind::Records)
    }

    /// Selects the interval with a time and the records of a message.
    pub(crate) fn select_rows_at(&mut self, time: Time, message: u64) {
        self.views.traffic.select(time);
        self.views.records.select(Some(message));
    }
}

//! The way down from a row to what it stands for, and back.

use std::sync::Arc;

use kafkascope_config::action::Action;
use kafkascope_document::Link;
use kafkascope_query::filter::Filter;

use super::{Around, Tables};
use crate::components::list::List;
use crate::components::request::{InspectorRequest, ListRequest, Request, Requests, TablesRequest, fail, notify};
use crate::draw::layout::Pane;
use crate::input::typeahead::Deferred;
use crate::panes::view::Destination;
use crate::table::target::Target;
use crate::views::ViewKind;

/// A place that `Esc` returns to. Views keep their own state, so this is only what they don't have.
pub(crate) struct Position {
    view: ViewKind,
    descriptions: usize,
    filter: Option<Box<Filter>>,
    opened: Option<(Target, usize)>,
    focus: Pane,
    message: Option<u64>,
}

const MAX_POSITIONS: usize = 100;

impl Tables {
    pub(crate) fn position(&self, around: Around<'_>) -> Position {
        Position {
            view: self.views.shown,
            descriptions: self.views.reports.depth(),
            filter: around.list.filter().typed.clone().map(Box::new),
            opened: self.views.opened.clone(),
            focus: around.context.panes.focus,
            message: around.list.selected(),
        }
    }

    fn remember(&mut self, position: Position) {
        self.way_back.drain(..self.way_back.len().saturating_sub(MAX_POSITIONS));
        self.way_back.push(position);
    }

    /// Lets `Esc` return to a position if a table is shown, and the list has got another filter since then.
    pub(crate) fn remember_if_filtered(&mut self, before: Position, list: &List) {
        let Some(text) = list.filter().typed_text() else { return };
        if !self.shows_list() && before.filter.as_ref().is_none_or(|filter| *filter.text != *text) {
            self.remember(before);
        }
    }

    /// Remembers the current position, and goes to a view.
    fn descend(&mut self, view: ViewKind, around: Around<'_>) -> Requests {
        self.remember(self.position(around));
        self.switch_to(view, self.views.reports.depth())
    }

    /// The view that `Esc` returns to, if `Enter` has led down from one.
    pub(crate) fn previous_view(&self) -> Option<ViewKind> {
        self.way_back.last().map(|position| position.view)
    }

    /// Returns to the previous position, if there is one.
    pub(crate) fn go_back(&mut self) -> Option<Requests> {
        let Position { view, descriptions, filter, opened, focus, message } = self.way_back.pop()?;
        let requests = self.switch_to(view, descriptions);
        self.views.opened = opened;
        Some(requests.and(ListRequest::Restore { filter, message }).and(Request::Focus(focus)))
    }

    /// Opens what the selected row stands for.
    pub(super) fn open_row(&mut self, around: Around<'_>) -> Requests {
        let Some(target) = self.selected_target(around) else { return Requests::none() };
        let is_described = |link: &Link| self.views.reports.described().is_some_and(|shown| shown.name == link.name);
        match &target {
            Target::Unfold(fold) => {
                if let Some(table) = self.views.table_mut() {
                    table.unfold(*fold);
                }
                Requests::none()
            }
            Target::Subject(link) if link.scope.is_all() => self.open_partition(link, around),
            Target::Subject(link) if !is_described(link) => {
                let requests = self.descend(ViewKind::Overview, around);
                self.views.reports.describe(Arc::clone(link));
                requests
            }
            Target::Finding(finding) if !finding.evidence.is_empty() => self.next_evidence(true, around),
            Target::Message(_) if self.views.opened.is_none() => self.open_below(target, 0, around),
            Target::Record(_) => self.open_below(target, 0, around).and(Request::Focus(Pane::Hex)),
            Target::Message(_) => Request::Focus(Pane::Tree).into(),
            Target::Packet(..) if self.views.shown == ViewKind::Packets => Request::Focus(Pane::Tree).into(),
            Target::Finding(_) | Target::Packet(..) => self.switch_packet_and_message(around),
            _ => match target.filter() {
                Some(filter) => self.list_messages(filter, around),
                None if target.packet().is_some() => self.switch_packet_and_message(around),
                None => notify("no filter can select this row"),
            },
        }
    }

    fn list_messages(&mut self, filter: String, around: Around<'_>) -> Requests {
        let view = if self.views.shown == ViewKind::Folded { ViewKind::Exchanges } else { ViewKind::Messages };
        // The list starts at its top, not at the message that was selected before.
        self.descend(view, around).and(ListRequest::NarrowFilter(filter)).and(ListRequest::ScrollToTop)
    }

    /// Lists the records of a partition, from the one that its reader needs next.
    fn open_partition(&mut self, link: &Link, around: Around<'_>) -> Requests {
        let mut requests = self.descend(ViewKind::Records, around);
        // The other conditions of the filter could hide the record, as when they select the reader's messages.
        requests.push(ListRequest::ReplaceFilter(link.filter.clone()));
        self.views.records.select(None);
        self.views.records.remark = None;
        if let Some(next) = &link.next {
            self.views.records.remark = Some((link.filter.clone(), next.text.clone()));
            // This has to follow the new filter, which cancels all work on the rows.
            requests.push(TablesRequest::SeekRecord(next.offset));
        }
        requests
    }

    /// Shows a message of a row below the table, and selects the part that matters.
    fn open_below(&mut self, target: Target, at: usize, around: Around<'_>) -> Requests {
        let mut requests = Requests::none();
        let (number, destination) = match &target {
            Target::Record(run) => (run.message, Some(Destination::Record(run.batch, run.positions.start))),
            Target::Message(number) => (*number, None),
            Target::Finding(finding) if let Some(evidence) = finding.evidence.get(at) => {
                let path = evidence.field.as_ref().map_or_default(|field| format!(" {}", field.path));
                let count = finding.evidence.len();
                requests.push(notify(format!("evidence {} of {count}: #{}{path}", at + 1, evidence.message)));
                (evidence.message, evidence.field.as_ref().map(|field| Destination::Bytes(field.offset, field.length)))
            }
            // The message of another row would be misleading.
            Target::Finding(_) | Target::Packet(..) => {
                self.views.opened = None;
                return requests;
            }
            _ => return requests,
        };
        if let Some(refusal) = around.context.refuse_forgotten(number) {
            self.views.opened = None;
            return refusal;
        }
        self.views.opened = Some((target, at));
        requests
            .and(InspectorRequest::SetDestination(destination.map(|destination| (number, destination))))
            .and(Request::JumpKeepingNotice(number))
            .and(InspectorRequest::GoToDestination)
    }

    pub(super) fn next_evidence(&mut self, is_forward: bool, around: Around<'_>) -> Requests {
        let Some(Target::Finding(finding)) = self.selected_target(around) else { return Requests::none() };
        let count = finding.evidence.len();
        let next = match self.views.opened {
            _ if count == 0 => return self.switch_packet_and_message(around),
            None => 0,
            Some((_, at)) => (at + if is_forward { 1 } else { count - 1 }) % count,
        };
        self.open_below(Target::Finding(finding), next, around)
    }

    /// Keeps what is shown below the table at the selected row.
    pub(super) fn follow_selected_row(&mut self, around: Around<'_>) -> Requests {
        let mut requests = Requests::none();
        if self.views.shown == ViewKind::Packets {
            requests.push(InspectorRequest::ShowPacket(self.views.packets.selected()));
        }
        if let Some((opened, _)) = &self.views.opened
            && let Some(target) = self.selected_target(around).filter(|target| !target.is_same(opened))
        {
            requests.push(self.open_below(target, 0, around));
        }
        requests
    }

    /// Goes from the byte at the cursor to its packet, or from a packet to its message.
    pub(super) fn switch_packet_and_message(&mut self, around: Around<'_>) -> Requests {
        if self.views.shown == ViewKind::Packets {
            return self.go_to_message_of_packet(around);
        }
        if self.covers_panes()
            && let Some(target) = self.selected_target(around)
        {
            return self.go_to_packet_of_row(&target, around);
        }
        let Some((message, offset)) = around.inspector.panes().message_byte() else {
            return notify("no message is shown");
        };
        let Some((packet, offset)) = around.context.index.packet_with(message, offset) else {
            return notify("no captured packet has this byte");
        };
        let mut then = Requests::none();
        if !around.context.has_focus(Pane::List) {
            then.push(InspectorRequest::SelectPacketByte { packet, offset });
        }
        self.descend_to_packet(packet, then, around)
    }

    fn go_to_packet_of_row(&mut self, target: &Target, around: Around<'_>) -> Requests {
        let packet = match (target.packet(), target.message()) {
            (Some(packet), _) => packet,
            (None, Some(_)) => return self.with_message_of_row(Action::Packet, around),
            (None, None) => return notify("this row has no packet"),
        };
        let mut then = Requests::none();
        if let Target::Finding(finding) = target {
            let packets: Vec<String> = finding.packets.iter().map(|mark| mark.packet.to_string()).collect();
            let noun = if packets.len() == 1 { "packet" } else { "packets" };
            then.push(notify(format!("evidence: {noun} {}; Esc returns to the findings", packets.join(", "))));
        }
        self.descend_to_packet(packet, then, around)
    }

    /// Shows a packet and `then` asks for more, unless the packet is forgotten.
    fn descend_to_packet(&mut self, packet: u64, then: Requests, around: Around<'_>) -> Requests {
        if packet <= around.context.forgotten.packets {
            return fail(format!("packet {packet} is forgotten"));
        }
        let requests = self.descend(ViewKind::Packets, around);
        self.views.packets.show(Some(packet), true);
        requests.and(ListRequest::Follow(false)).and(Self::restore_focus(around)).and(then)
    }

    /// Another view asks for the focus on the list. A request after that gives it back to the pane that has it now.
    fn restore_focus(around: Around<'_>) -> Request {
        Request::Focus(around.context.panes.focus)
    }

    fn go_to_message_of_packet(&mut self, around: Around<'_>) -> Requests {
        let Some((message, offset)) = around.inspector.panes().message_byte() else {
            return notify("this packet has no bytes of a Kafka message");
        };
        // Going to and fro must not make the way back longer.
        let is_back = self.way_back.last().is_some_and(|previous| {
            previous.view.is_list() || previous.message == Some(message) && previous.opened.is_some()
        });
        let requests =
            if is_back { self.go_back().unwrap_or_default() } else { self.descend(ViewKind::Messages, around) };
        requests
            .and(ListRequest::Jump(message))
            .and(InspectorRequest::SetDestination(Some((message, Destination::Byte(offset)))))
            .and(Self::restore_focus(around))
    }

    /// Opens the message of the selected row, and then runs an action on it.
    pub(super) fn with_message_of_row(&mut self, action: Action, around: Around<'_>) -> Requests {
        let Some(target) = self.selected_target(around).filter(|target| target.message().is_some()) else {
            return notify("this key needs a message, and this row has none of its own");
        };
        let mut requests = self.open_below(target, 0, around);
        // A forgotten message can't be opened.
        if self.views.opened.is_some() {
            requests.push(Request::Defer(Deferred::Action(action)));
        }
        requests
    }
}

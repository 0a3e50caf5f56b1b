//! The way down from a row to what it stands for, and back.

use std::sync::Arc;

use kafkascope_config::action::Action;
use kafkascope_document::Link;
use kafkascope_query::filter::Filter;

use super::App;
use crate::draw::layout::Pane;
use crate::input::typeahead::Deferred;
use crate::panes::view::Destination;
use crate::table::target::Target;
use crate::views::ViewKind;

/// A place that `Esc` returns to. Views keep their own state, so this is only what they don't have.
pub(super) struct Stop {
    pub(super) view: ViewKind,
    descriptions: usize,
    filter: Option<Filter>,
    opened: Option<(Target, usize)>,
    focus: Pane,
    message: Option<u64>,
}

const MAX_TRAIL: usize = 100;

impl App {
    fn here(&self) -> Stop {
        Stop {
            view: self.views.shown,
            descriptions: self.views.reports.depth(),
            filter: self.filter.parsed.clone(),
            opened: self.views.opened.clone(),
            focus: self.panes.focus,
            message: self.list.selected(),
        }
    }

    fn remember_place(&mut self, stop: Stop) {
        self.trail.drain(..self.trail.len().saturating_sub(MAX_TRAIL));
        self.trail.push(stop);
    }

    /// Remembers the current place, and goes to a view.
    fn descend(&mut self, view: ViewKind) {
        self.remember_place(self.here());
        self.switch_to(view, self.views.reports.depth());
    }

    /// Changes the filter so that, in a table, `Esc` undoes it before it leaves the view.
    pub(super) fn filter_in_place(&mut self, change: impl FnOnce(&mut Self)) {
        let (before, text) = (self.here(), self.filter.text.clone());
        change(self);
        if !self.views.shown.is_list() && self.filter.text.is_some() && self.filter.text != text {
            self.remember_place(before);
        }
    }

    /// Returns to the previous place, if there is one.
    pub(super) fn ascend(&mut self) -> bool {
        let Some(Stop { view, descriptions, filter, opened, focus, message }) = self.trail.pop() else { return false };
        self.switch_to(view, descriptions);
        if filter.as_ref().map(|filter| &*filter.text) != self.filter.text.as_deref() {
            self.set_filter(filter);
            self.filter.anchor = message.filter(|_| self.filter.is_filling);
        }
        message.filter(|_| !self.filter.is_filling).inspect(|number| self.scroll_to(*number));
        self.views.opened = opened;
        self.panes.focus(focus);
        true
    }

    pub(super) fn selected_target(&self) -> Option<Target> {
        self.views.view()?.target(&self.view_context())
    }

    /// Opens what the selected row stands for.
    pub(super) fn drill_down(&mut self) {
        let Some(target) = self.selected_target() else { return };
        let is_described = |link: &Link| self.views.reports.described().is_some_and(|it| it.name == link.name);
        match &target {
            Target::Unfold(fold) => self.views.table_mut().into_iter().for_each(|table| table.unfold(*fold)),
            Target::Subject(link) if link.scope.is_all() => self.open_partition(link),
            Target::Subject(link) if !is_described(link) => {
                self.descend(ViewKind::Overview);
                self.views.reports.describe(Arc::clone(link));
            }
            Target::Finding(finding) if !finding.evidence.is_empty() => self.next_evidence(true),
            Target::Message(_) if self.views.opened.is_none() => self.open_below(target, 0),
            Target::Record(_) => {
                self.open_below(target, 0);
                self.panes.focus(Pane::Hex);
            }
            Target::Message(_) => self.panes.focus(Pane::Tree),
            Target::Packet(..) if self.views.shown == ViewKind::Packets => self.panes.focus(Pane::Tree),
            Target::Finding(_) | Target::Packet(..) => self.cross(),
            _ => match target.filter() {
                Some(filter) => self.list_messages(&filter),
                None if target.packet().is_some() => self.cross(),
                None => self.notify("no filter can select this row"),
            },
        }
    }

    fn list_messages(&mut self, filter: &str) {
        self.descend(if self.views.shown == ViewKind::Folded { ViewKind::Exchanges } else { ViewKind::Messages });
        self.narrow_filter(filter);
        // The list starts at its top, not at the message that was selected before.
        (self.filter.anchor, self.list.scroll) = Default::default();
    }

    /// Lists the records of a partition, from the one that its reader needs next.
    fn open_partition(&mut self, link: &Link) {
        self.descend(ViewKind::Records);
        // The other conditions of the filter could hide the record, as when they select the reader's messages.
        self.set_filter_text(&link.filter);
        self.views.records.select(None);
        self.views.records.remark = None;
        if let Some(next) = &link.next {
            self.views.records.remark = Some((link.filter.clone(), next.text.clone()));
            self.seek_record(next.offset);
        }
    }

    /// Shows a message of a row below the table, and selects the part that matters.
    pub(super) fn open_below(&mut self, target: Target, at: usize) {
        let (number, destination) = match &target {
            Target::Record(run) => (run.message, Some(Destination::Record(run.batch, run.positions.start))),
            Target::Message(number) => (*number, None),
            Target::Finding(finding) if let Some(evidence) = finding.evidence.get(at) => {
                let path = evidence.field.as_ref().map(|field| format!(" {}", field.path)).unwrap_or_default();
                self.notify(format!("evidence {} of {}: #{}{path}", at + 1, finding.evidence.len(), evidence.message));
                (evidence.message, evidence.field.as_ref().map(|field| Destination::Bytes(field.offset, field.length)))
            }
            // The message of another row would be misleading.
            Target::Finding(_) | Target::Packet(..) => return self.views.opened = None,
            _ => return,
        };
        if self.refuse_forgotten(number) {
            self.views.opened = None;
            return;
        }
        self.views.opened = Some((target, at));
        self.message.destination = destination.map(|destination| (number, destination));
        let notice = self.notice.take();
        self.jump(number);
        self.notice = notice.or(self.notice.take());
        self.message.go_to_destination(self.panes.areas.tree.height);
    }

    pub(super) fn next_evidence(&mut self, is_forward: bool) {
        let Some(Target::Finding(finding)) = self.selected_target() else { return };
        let count = finding.evidence.len();
        let next = match self.views.opened {
            _ if count == 0 => return self.cross(),
            None => 0,
            Some((_, at)) => (at + if is_forward { 1 } else { count - 1 }) % count,
        };
        self.open_below(Target::Finding(finding), next);
    }

    /// Keeps what is shown below the table at the selected row.
    pub(super) fn follow_selected_row(&mut self) {
        if self.views.shown == ViewKind::Packets {
            self.message.packet = self.views.packets.selected();
        }
        if let Some((opened, _)) = self.views.opened.clone()
            && let Some(target) = self.selected_target().filter(|target| !target.is_same(&opened))
        {
            self.open_below(target, 0);
        }
    }

    /// Goes from the byte at the cursor to its packet, or from a packet to its message.
    pub(super) fn cross(&mut self) {
        if self.views.shown == ViewKind::Packets {
            return self.cross_to_message();
        }
        let target = self.selected_target().filter(|_| self.is_covered());
        let (packet, offset) = match target.as_ref().map(|target| (target.packet(), target.message())) {
            Some((Some(packet), _)) => (packet, None),
            Some((None, None)) => return self.notify("this row has no packet"),
            Some((None, Some(_))) => return self.with_message_of_row(Action::Packet),
            None => {
                let Some((message, offset)) = self.message.message_byte() else {
                    return self.notify("no message is shown");
                };
                let Some((packet, offset)) = self.index.packet_with(message, offset) else {
                    return self.notify("no captured packet has this byte");
                };
                (packet, Some(offset).filter(|_| self.panes.focus != Pane::List))
            }
        };
        if packet <= self.forgotten.packets {
            return self.fail(format!("packet {packet} is forgotten"));
        }
        let focus = self.panes.focus;
        self.descend(ViewKind::Packets);
        self.following.stop();
        self.views.packets.show(Some(packet), true);
        self.panes.focus(focus);
        offset.inspect(|offset| self.message.select_packet_byte(packet, *offset));
        if let Some(Target::Finding(finding)) = target {
            let packets: Vec<String> = finding.packets.iter().map(|mark| mark.packet.to_string()).collect();
            let noun = if packets.len() == 1 { "packet" } else { "packets" };
            self.notify(format!("evidence: {noun} {}; Esc returns to the findings", packets.join(", ")));
        }
    }

    fn cross_to_message(&mut self) {
        let Some((message, offset)) = self.message.message_byte() else {
            return self.notify("this packet has no bytes of a Kafka message");
        };
        let focus = self.panes.focus;
        // Going to and fro leaves no trail.
        let is_back = self
            .trail
            .last()
            .is_some_and(|stop| stop.view.is_list() || stop.message == Some(message) && stop.opened.is_some());
        if !(is_back && self.ascend()) {
            self.descend(ViewKind::Messages);
        }
        self.jump(message);
        self.message.select_message_byte(message, offset);
        self.panes.focus(focus);
    }

    /// Opens the message of the selected row, and then runs an action on it.
    pub(super) fn with_message_of_row(&mut self, action: Action) {
        match self.selected_target().filter(|target| target.message().is_some()) {
            Some(target) => {
                self.open_below(target, 0);
                // A forgotten message can't be opened.
                if self.views.opened.is_some() {
                    self.typeahead.defer(Deferred::Action(action));
                }
            }
            None => self.notify("this key needs a message, and this row has none of its own"),
        }
    }
}

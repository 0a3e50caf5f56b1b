//! The selected message or packet in detail: its tree and its bytes, the viewer, comparisons, and changed copies.

mod changing;
mod copying;
mod cursor;
mod draw;
mod overlay;
mod packet;
mod searching;
mod values;

use kafkascope_base::text::sanitize;
use kafkascope_config::action::Action;
use kafkascope_index::Step;
use kafkascope_protocol::values::FailureKind;

use self::changing::Changer;
#[cfg(test)]
pub(crate) use self::copying::deliver;
pub(crate) use self::cursor::{EnterEffect, OtherBuffer};
use self::overlay::Overlay;
use super::context::Context;
use super::list::List;
use super::request::{InspectorRequest, ListRequest, Requests, fail, nothing_listed, notify};
use crate::Options;
use crate::draw::layout::Pane;
use crate::jobs::copying::{CopyJob, CopyReply, render};
use crate::jobs::decoders::{Decoded, Decoders};
use crate::jobs::freeing::Freeing;
use crate::jobs::marking::Marking;
use crate::jobs::source::Source;
use crate::jobs::worker::{Worker, Workers};
use crate::message::condition::{Condition, column_of};
use crate::panes::view::{Destination, MessagePanes};
use crate::pasted::{Flaw, Pasted};

pub(crate) struct Inspector {
    panes: MessagePanes<'static>,
    decoders: Decoders,
    marking: Marking,
    freeing: Freeing,
    overlay: Overlay,
    changer: Changer,
    copier: Worker<CopyJob, CopyReply>,
}

impl Inspector {
    pub(crate) fn new(options: &Options, source: &Source, workers: &Workers) -> Self {
        let decoding = options.decoding;
        let mut panes = MessagePanes::default();
        panes.hex.width = options.config.hex_width;
        panes.hex.offsets.is_decimal = options.config.decimal;
        Self {
            panes,
            decoders: Decoders::new(decoding, source, workers),
            marking: Marking::new(workers),
            freeing: Freeing::new(workers),
            overlay: Overlay::new(source, decoding, workers),
            changer: changing::worker(decoding, workers),
            copier: source.worker(workers, "copying", move |source, job, context| {
                render(source, decoding, job, context);
            }),
        }
    }

    pub(crate) fn act(&mut self, action: Action, context: &Context, list: &List) -> Requests {
        match action {
            Action::Move(motion) => self.move_cursor(motion, context),
            Action::Toggle => self.toggle_node(),
            Action::ToggleAll => self.toggle_all_nodes(),
            Action::Open => return self.open_selected_node(context, list),
            Action::View => return self.view_value(context, list),
            Action::SelectRange => return self.toggle_range(),
            Action::NextBuffer => return self.switch_buffer(context),
            Action::Offsets => return self.next_offsets(),
            Action::Decimal => return self.toggle_decimal(),
            Action::Origin => return self.toggle_origin(list),
            Action::SideBySide => return self.show_exchange(context, list),
            Action::Compare => return self.compare_with_mark(list),
            Action::Set => return self.ask_for_change(context, list),
            Action::Repair => return self.next_repair(context),
            Action::Copy => return self.open_copy_menu(list),
            Action::NextProblem => return self.next_problem(Step::Forward, context, list),
            Action::PreviousProblem => return self.next_problem(Step::Backward, context, list),
            Action::SearchNext => return self.search_next(true, context, list),
            Action::SearchPrevious => return self.search_next(false, context, list),
            Action::Include => return self.filter_by_selection(false, context, list),
            Action::Exclude => return self.filter_by_selection(true, context, list),
            Action::FieldColumn => return self.toggle_field_column(context),
            _ => {}
        }
        Requests::none()
    }

    pub(crate) fn handle(&mut self, request: InspectorRequest, context: &Context, list: &List) -> Requests {
        match request {
            InspectorRequest::ShowPacket(packet) => self.panes.packet = packet,
            InspectorRequest::SelectPacketByte { packet, offset } => self.panes.select_packet_byte(packet, offset),
            InspectorRequest::SetDestination(destination) => self.panes.destination = destination,
            InspectorRequest::GoToDestination => self.panes.go_to_destination(context.tree_height()),
            InspectorRequest::ShowMatch { searched, found } => {
                self.panes.show_match(&searched, found, context.tree_height());
            }
            InspectorRequest::SearchFromCursor => return self.search_from_cursor(true, context, list),
            InspectorRequest::DecodeAgain => {
                if let Some(number) = self.panes.wanted {
                    self.decoders.message.start(number);
                }
            }
            InspectorRequest::Change(text) => match self.refuse_for_run(context) {
                Some(refusal) => return refusal,
                None => self.change(text, context),
            },
            InspectorRequest::Copy(letter) => return self.copy(letter, list),
            InspectorRequest::SaveChangedCopy(letter) => return self.save_changed_copy(letter),
            InspectorRequest::CompareWith(letter) => return self.compare_with(letter, list),
            InspectorRequest::ShowExchange => return self.show_exchange(context, list),
            InspectorRequest::GoToElement(text) => return self.go_to_element(&text, context, list),
            InspectorRequest::CloseOverlay => self.overlay.close(),
        }
        Requests::none()
    }

    /// Starts to decode another message, or shows none.
    pub(crate) fn select_message(&mut self, selected: Option<u64>, context: &Context) -> Requests {
        let mut requests = Requests::none();
        if self.panes.has_changed_copy() {
            self.panes.end_changed_copy();
            requests.push(notify("the changed copy was discarded"));
        }
        self.panes.wanted = selected;
        self.panes.unreadable = None;
        let Some(number) = selected else {
            self.panes.clear();
            return requests;
        };
        // Only the match of a search matters more than the wrong byte of a paste.
        let has_match = matches!(self.panes.destination, Some((wanted, Destination::Match(_))) if wanted == number);
        if !has_match && let Some(destination) = context.source.pasted().and_then(|pasted| wrong_byte(pasted, number)) {
            self.panes.destination = Some((number, destination));
        }
        self.decoders.message.start(number);
        requests
    }

    /// Takes the versions of the message that were decoded. A schema from the registry leads to another one.
    pub(crate) fn take_decoded(&mut self) -> Vec<Decoded> {
        self.decoders.message.replies()
    }

    pub(crate) fn show_decoded(&mut self, decoded: Decoded, context: &Context) -> Requests {
        match decoded {
            Ok(message) => {
                let failure = message.tree.failure(FailureKind::Unavailable);
                let requests = failure.map_or_else(Requests::none, |failure| fail(failure.reason.to_string()));
                self.panes.show(*message, context.tree_height());
                requests
            }
            Err(error) => {
                self.panes.clear();
                let error = format!("#{}: {error}", self.panes.wanted.unwrap_or_default());
                self.panes.unreadable = Some(sanitize(&error));
                fail(error)
            }
        }
    }

    /// Lets a worker free the large messages that are no longer shown.
    pub(crate) fn free_messages(&mut self) {
        let shown = self.panes.view.iter().map(|view| &view.message);
        self.freeing.update(shown.chain(&self.panes.original).chain(self.overlay.compared()));
    }

    /// Says why an action can't use the fields of the selected message or packet, if the panes don't show them.
    fn refuse_without_fields(&self, list: &List) -> Option<Requests> {
        if self.panes.packet.is_some() {
            let is_shown = self.panes.shown().is_some() && !self.panes.is_loading();
            return (!is_shown).then(|| fail("this packet isn't decoded"));
        }
        let Some(number) = list.selected() else { return Some(nothing_listed()) };
        self.panes.decoded(number).is_none().then(|| fail("this message isn't decoded"))
    }

    /// Says that an action needs one field, if a run of them is selected. In the bytes, the cursor is on its first one.
    fn refuse_for_run(&self, context: &Context) -> Option<Requests> {
        let is_run = self.panes.shown()?.tree.cursor().is_run() && !context.has_focus(Pane::Hex);
        is_run.then(|| notify("this row has several fields; select one of them"))
    }

    /// Adds the selected field to the filter, or asks which property of the selected message to add.
    fn filter_by_selection(&self, is_excluded: bool, context: &Context, list: &List) -> Requests {
        let view = match list.selected().and_then(|number| self.panes.decoded(number)) {
            Some(view) if !context.has_focus(Pane::List) => view,
            _ => return ListRequest::AskForCondition { is_excluded }.into(),
        };
        if let Some(refusal) = self.refuse_for_run(context) {
            return refusal;
        }
        match Condition::of_node(&view.message, view.tree.selected(), context.decoding.catalog) {
            Ok(condition) => ListRequest::NarrowFilter(condition.filter(is_excluded)).into(),
            Err(reason) => notify(reason),
        }
    }

    /// Adds the field that is selected in the tree as a column of the list, or removes its column.
    fn toggle_field_column(&self, context: &Context) -> Requests {
        let view = match &self.panes.view {
            Some(view) if !context.has_focus(Pane::List) => view,
            _ => return notify("select a field in the tree first"),
        };
        if let Some(refusal) = self.refuse_for_run(context) {
            return refusal;
        }
        match column_of(&view.message, view.tree.selected()) {
            Ok(name) => ListRequest::ToggleField(name).into(),
            Err(reason) => notify(reason),
        }
    }

    /// The work that keys wait for, because it decides which dialog or message gets them.
    pub(crate) fn awaited(&self) -> Option<&'static str> {
        if self.is_copying() {
            return Some("the copy");
        }
        self.changer.is_busy().then_some("the change")
    }

    pub(crate) fn cancel_awaited(&mut self) {
        self.copier.cancel();
        self.changer.cancel();
    }

    pub(crate) fn is_decoding(&self) -> bool {
        self.decoders.message.is_busy()
    }

    pub(crate) fn panes(&self) -> &MessagePanes<'static> {
        &self.panes
    }

    #[cfg(test)]
    pub(crate) fn panes_mut(&mut self) -> &mut MessagePanes<'static> {
        &mut self.panes
    }
}

/// Where the cursor goes in pasted bytes when they are selected: to their first wrong byte.
fn wrong_byte(pasted: &Pasted<'_>, number: u64) -> Option<Destination> {
    let Some(Flaw::Malformed { offset, .. }) = &pasted.get(number)?.flaw else { return None };
    Some(offset.map_or(Destination::Problem(Step::Forward), Destination::Byte))
}

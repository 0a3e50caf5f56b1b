//! A packet in the panes below the list: loading it, and the keys that differ from those for a message.

use kafkascope_base::text::sanitize;
use kafkascope_config::action::Action;

use super::Inspector;
use crate::components::context::Context;
use crate::components::request::{Requests, TablesRequest, notify};
use crate::draw::layout::Pane;

/// What makes no sense for a packet.
const FOR_MESSAGES: &[Action] = &[
    Action::View,
    Action::Repair,
    Action::Set,
    Action::NextBuffer,
    Action::SideBySide,
    Action::Compare,
    Action::Pair,
    Action::NextInConnection,
    Action::PreviousInConnection,
    Action::SetMark,
    Action::GoToMark,
    Action::Back,
    Action::Columns,
];

impl Inspector {
    /// Starts to load the wanted packet, and shows it once it's there.
    pub(crate) fn load_packet(&mut self, context: &Context) {
        if self.panes.want_packet() {
            match self.panes.packet {
                Some(number) => self.decoders.packet.start(number),
                None => self.decoders.packet.cancel(),
            }
        }
        for packet in self.decoders.packet.replies() {
            self.panes.show_packet(packet.map_err(|error| sanitize(&error)), context.tree_height());
        }
        self.panes.go_to_destination(context.tree_height());
    }

    /// Whether the focused pane shows a packet, to which an action doesn't apply.
    pub(crate) fn is_only_for_messages(&self, action: Action, context: &Context) -> bool {
        self.panes.packet.is_some() && !context.has_focus(Pane::List) && FOR_MESSAGES.contains(&action)
    }

    /// Runs an action if a packet is shown. Returns `None` if it's the same as for a message.
    pub(crate) fn act_on_packet(&mut self, action: Action, context: &Context) -> Option<Requests> {
        self.panes.packet?;
        Some(match action {
            Action::NextProblem => self.next_fault_in_packet(true, context),
            Action::PreviousProblem => self.next_fault_in_packet(false, context),
            Action::View if self.panes.is_at_part_of_message() => TablesRequest::SwitchPacketAndMessage.into(),
            Action::FieldColumn => notify("columns are for the fields of messages, not of packets"),
            _ if FOR_MESSAGES.contains(&action) => {
                notify("this key is for messages; press z for the message in this packet")
            }
            _ => return None,
        })
    }

    fn next_fault_in_packet(&mut self, forward: bool, context: &Context) -> Requests {
        let Some(view) = self.panes.shown_mut() else { return Requests::none() };
        let Some(fault) = view.message.next_fault(view.tree.selected(), forward) else {
            return notify(format!("no {} faults in this packet", if forward { "more" } else { "earlier" }));
        };
        view.select(fault, context.tree_height());
        Requests::none()
    }
}

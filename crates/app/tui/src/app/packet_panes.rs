//! A packet in the panes below the list: loading it, and the keys that differ from those for a message.

use kafkascope_base::text::sanitize;
use kafkascope_config::action::Action;

use super::App;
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

impl App {
    /// Starts to load the wanted packet, and shows it once it's there.
    pub(super) fn load_packet(&mut self) {
        let height = self.panes.areas.tree.height;
        if self.message.want_packet() {
            match self.message.packet {
                Some(number) => self.decoders.packet.start(number),
                None => self.decoders.packet.cancel(),
            }
        }
        for packet in self.decoders.packet.replies() {
            self.message.show_packet(packet.map_err(|error| sanitize(&error)), height);
        }
        self.message.go_to_destination(height);
    }

    /// Whether the focused pane shows a packet, to which an action doesn't apply.
    pub(super) fn is_for_messages(&self, action: Action) -> bool {
        self.message.packet.is_some() && self.panes.focus != Pane::List && FOR_MESSAGES.contains(&action)
    }

    /// Runs an action if a packet is shown. Returns false if it's the same as for a message.
    pub(super) fn act_on_packet(&mut self, action: Action) -> bool {
        if self.message.packet.is_none() {
            return false;
        }
        match action {
            Action::NextProblem | Action::PreviousProblem => {
                let (forward, height) = (action == Action::NextProblem, self.panes.areas.tree.height);
                let Some(view) = self.message.shown_mut() else { return true };
                match view.message.next_fault(view.tree.selected(), forward) {
                    Some(fault) => view.select(fault, height),
                    None => {
                        self.notify(format!("no {} faults in this packet", if forward { "more" } else { "earlier" }));
                    }
                }
            }
            Action::View if self.message.is_at_part_of_message() => self.cross(),
            Action::FieldColumn => self.notify("columns are for the fields of messages, not of packets"),
            _ if FOR_MESSAGES.contains(&action) => {
                self.notify("this key is for messages; press z for the message in this packet");
            }
            _ => return false,
        }
        true
    }
}

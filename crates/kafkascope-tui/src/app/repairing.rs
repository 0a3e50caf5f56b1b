//! The mistake in a malformed message, and its repairs.

use kafkascope_config::action::Action;
use kafkascope_protocol::repair::Diagnosis;

use super::App;

impl App<'_, '_> {
    /// Says what is wrong with the message that was just shown, unless there is something else to say.
    pub(super) fn name_mistake(&mut self) {
        let is_wanted = self.notice.is_none() && self.message.packet.is_none();
        let Some(message) = self.message.original.as_ref().filter(|_| is_wanted) else { return };
        let Some(diagnosis) = message.diagnosis.as_ref().filter(|it| !it.repairs.is_empty()) else { return };
        let key = self.keymap.keys_of(Action::Repair).into_iter().next().filter(|_| !message.repaired.is_empty());
        let start = key.map_or_else(|| "mistake".to_owned(), |key| format!("{key} repairs"));
        self.fail(format!("{start}: {}", diagnosis.text()));
    }

    pub(super) fn next_repair(&mut self) {
        let Some(original) = self.message.original.clone() else { return };
        let repairs = original.diagnosis.as_ref().map(|it| it.repairs.as_slice());
        match repairs {
            Some([]) if original.diagnosis.as_ref().is_some_and(Diagnosis::is_unexplained) => {
                self.fail("no small repair was found that makes this message fit");
            }
            None | Some([]) => self.notify("there is no repair for this message"),
            Some(_) if original.repaired.is_empty() => {
                self.fail("a repair could reveal withheld bytes; use --show-secrets");
            }
            Some(repairs) => {
                let position = self.message.next_repair(self.panes.areas.tree.height);
                self.notify(match position.and_then(|position| Some((position, repairs.get(position)?))) {
                    Some((position, repair)) => {
                        format!("repair {} of {}: {}", position + 1, repairs.len(), repair.text())
                    }
                    None => "the message as it was sent".to_owned(),
                });
            }
        }
    }
}

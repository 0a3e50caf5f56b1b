//! Ends the waits of connections that have fallen silent. Otherwise, only their next bytes would.

use super::{MessageAssembler, State};
use crate::conversation::shared::MessageSink;
use crate::conversation::undecided::Decision;
use crate::stream::{ConnectionId, Silence};

impl<'p, S: MessageSink<'p> + ?Sized> MessageAssembler<'p, S> {
    /// Passes on the messages that have waited long enough for further evidence.
    pub(in crate::conversation) fn stop_waiting(&mut self, silence: Silence) {
        let is_waiting = |state: &State| match state {
            State::Kafka(connection) => connection.is_waiting(),
            State::Undecided(undecided) => undecided.held_since().is_some_and(|since| silence.has_outlasted(since)),
            State::OtherProtocol(_) | State::Ignored => false,
        };
        let waiting = self.connections.iter().filter(|(_, state)| is_waiting(state));
        let mut waiting: Vec<ConnectionId> = waiting.map(|(id, _)| *id).collect();
        waiting.sort_unstable();
        for id in waiting {
            let Some(state) = self.connections.get_mut(&id) else { continue };
            // A connection that doesn't look like Kafka yet may still turn out to be.
            if let State::Undecided(undecided) = state
                && let decision @ Decision::Kafka { .. } = undecided.decide(&self.shared, true)
            {
                state.decide(&mut self.shared, decision);
            }
            if let State::Kafka(connection) = state {
                connection.stop_waiting(&mut self.shared, silence);
            }
        }
    }
}

//! Looks at connections that have fallen silent. Otherwise, only their next bytes would end their waits.

use super::{MessageAssembler, State};
use crate::conversation::shared::MessageSink;
use crate::conversation::unanswered::OpenRequests;
use crate::conversation::undecided::Decision;
use crate::stream::{ConnectionId, End, Silence};

impl<'p, S: MessageSink<'p> + ?Sized> MessageAssembler<'p, S> {
    /// Adds the requests of a connection to `open`, and returns whether any of them is unanswered.
    pub(in crate::conversation) fn add_open_requests(
        &self,
        id: ConnectionId,
        end: End,
        open: &mut OpenRequests,
    ) -> bool {
        let Some(State::Kafka(connection)) = self.connections.get(&id) else { return false };
        let mut is_any_unanswered = false;
        for (request, reason, until) in connection.open_requests(end, open.now, &self.shared.names) {
            open.waits.extend(self.shared.order.final_number(id, request).map(|number| (number, (reason, until))));
            is_any_unanswered |= reason.is_unanswered();
        }
        is_any_unanswered
    }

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

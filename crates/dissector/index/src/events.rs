//! What happens in a capture besides messages.

use kafkascope_traffic::conversation::Event;

use super::Forgotten;
use crate::footprint::footprint;

/// Events in capture order.
#[derive(Debug, Default)]
pub(super) struct EventLog {
    /// With the number of the next message.
    events: Vec<(u64, Event)>,
    /// There were more events than could be kept.
    is_limited: bool,
}

/// Maximum number of events, which take about 100 bytes each.
const MAX_EVENTS: usize = 1 << 18;

impl EventLog {
    pub(super) fn push(&mut self, before: u64, event: Event) {
        if self.events.len() < MAX_EVENTS {
            self.events.push((before, event));
        } else {
            self.is_limited = true;
        }
    }

    /// The events from a position on, up to the first one after message `last`.
    pub(super) fn get(&self, from: usize, last: u64) -> &[(u64, Event)] {
        let rest = self.events.get(from..).unwrap_or_default();
        rest.get(..rest.partition_point(|(before, _)| *before <= last.saturating_add(1))).unwrap_or_default()
    }

    /// Drops the events of forgotten requests and packets.
    pub(super) fn forget(&mut self, forgotten: &Forgotten) {
        self.events.retain(|(_, event)| match event {
            Event::Unanswered(request, ..) => *request > forgotten.messages,
            Event::Connection(event) => Some(event.time) > forgotten.until,
        });
    }

    pub(super) fn is_limited(&self) -> bool {
        self.is_limited
    }

    pub(super) fn memory(&self) -> usize {
        footprint::<(u64, Event)>(self.events.len())
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_base::time::Time;
    use kafkascope_traffic::conversation::Unanswered;

    use super::*;

    #[test]
    fn number_of_events_is_limited() {
        let event = |request| Event::Unanswered(request, Unanswered::Skipped, Time::default());
        let mut log = EventLog::default();
        for request in 1..=MAX_EVENTS as u64 {
            log.push(request + 1, event(request));
        }
        assert!(!log.is_limited());
        assert_eq!(log.get(1, 2), [(3, event(2))]);
        assert_eq!(log.get(3, 2), []);
        log.push(u64::MAX, event(7));
        assert!(log.is_limited());
        assert_eq!(log.get(0, u64::MAX).len(), MAX_EVENTS);
    }
}

//! What the models have seen. That something is absent is only evidence within these bounds.

use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;

use crate::observation::Observation;

#[derive(Debug, Default)]
pub struct Coverage {
    /// Only what matches a filter is reported.
    pub is_filtered: bool,
    /// The models only got the messages in a range of time, but TCP and TLS of whole connections.
    pub is_cut: bool,
    /// Time of the last message.
    pub end: Option<Time>,
    /// Requests that need a response, and responses whose request is known.
    pub asked: u64,
    pub answered: u64,
    pub selected: Selected,
}

/// The messages that match the filter.
#[derive(Debug, Default)]
pub struct Selected {
    pub messages: u64,
    /// Messages with missing bytes or an unknown layout, and responses with faults outside of batches.
    pub undecoded: u64,
    /// Responses with error codes that aren't routine.
    pub errors: u64,
    /// Times of the first and the last one.
    pub times: Option<(Time, Time)>,
    /// Their API keys as a bit set. The last bit stands for all others.
    apis: u128,
}

const OTHER_API: i16 = 127;

impl Selected {
    pub fn apis(&self) -> impl Iterator<Item = ApiKey> {
        (0..=OTHER_API).filter(|key| self.apis & 1 << key != 0).map(ApiKey)
    }

    /// Whether a period overlaps with that of the messages, or with a client's reaction to the last one.
    pub fn overlaps(&self, (start, end): (Time, Time)) -> bool {
        self.times.is_some_and(|(first, last)| end >= first && start.since(last) <= 2 * Time::SECOND)
    }
}

impl Coverage {
    pub(super) fn message(&mut self, message: &Observation<'_>) {
        self.end = self.end.max(Some(message.time));
        self.asked += u64::from(message.is_request() && message.expects_response());
        self.answered += u64::from(message.answers.is_some());
        if !message.is_match {
            return;
        }
        let selected = &mut self.selected;
        selected.messages += 1;
        let is_faulty = message.fault.is_some() && !message.is_request() && !message.has_corrupt_batch;
        selected.undecoded += u64::from((!message.is_decoded && !message.is_at_edge) || is_faulty);
        selected.errors += u64::from(message.has_failure());
        selected.apis |=
            1 << message.key.map(|key| key.0).filter(|key| (0..OTHER_API).contains(key)).unwrap_or(OTHER_API);
        // Some responses are only passed on when their connection ends.
        let (first, last) = selected.times.unwrap_or((message.time, message.time));
        selected.times = Some((first.min(message.time), last.max(message.time)));
    }
}

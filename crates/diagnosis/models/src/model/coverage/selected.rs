//! Totals of the messages that match the filter.

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;

use crate::observation::Observation;

/// The last bit of the set of APIs stands for all keys that have no bit of their own.
const OTHER_API: i16 = 127;
/// A margin for what a client does because of the last selected message, such as connecting to a broker that it lists.
const REACTION_TIME: Duration = Duration::from_seconds(2);

/// The messages that match the filter.
#[derive(Debug, Default)]
pub struct Selected {
    pub messages: u64,
    /// Copies that a proxy has forwarded. They are in none of the other figures.
    pub forwarded: u64,
    /// Messages with missing bytes or an unknown layout, and responses with faults outside of batches.
    pub undecoded: u64,
    /// The times of the first and the last message.
    pub times: Option<(Time, Time)>,
    /// The API keys of the messages, as a bit set.
    apis: u128,
}

impl Selected {
    /// Whether a period overlaps with that of the messages, or with a client's reaction to the last one.
    pub fn overlaps(&self, (start, end): (Time, Time)) -> bool {
        self.times.is_some_and(|(first, last)| end >= first && start - last <= REACTION_TIME)
    }

    #[inline]
    pub(super) fn add(&mut self, message: &Observation<'_>, is_undecoded: bool) {
        self.messages += 1;
        self.undecoded += u64::from(is_undecoded);
        let bit = match message.key {
            Some(ApiKey(key @ 0..OTHER_API)) => key,
            _ => OTHER_API,
        };
        self.apis |= 1 << bit;
        // Times can be out of order, because some responses are only passed on when their connection ends.
        let (first, last) = self.times.unwrap_or((message.time, message.time));
        self.times = Some((first.min(message.time), last.max(message.time)));
    }
}

//! `--count` for readers that keep all messages, such as the index of the terminal UI.

use std::sync::Arc;

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::filter::{Filter, Matcher};
use kafkascope_traffic::conversation::Message;

use super::filtering::Tracker;

/// After how many messages to stop reading.
#[derive(Debug, Clone)]
pub struct Count<'p> {
    pub messages: u64,
    /// Only the messages that match it are counted.
    pub filter: Option<Filter>,
    pub decoding: DecodeOptions<'p>,
}

/// Counts messages as the pipeline does.
pub struct Countdown<'p> {
    left: u64,
    tracker: Option<Tracker<'p>>,
}

impl<'p> Countdown<'p> {
    /// `start` is the time of the first packet.
    pub fn new(count: Count<'p>, start: Time) -> Self {
        let tracker = count.filter.map(|mut filter| {
            filter.resolve_times(start, &|_| None);
            Tracker::new(Matcher::new(Arc::new(filter), count.decoding), false)
        });
        Self { left: count.messages, tracker }
    }

    /// Call this for every message, in order.
    pub fn add(&mut self, message: &Message<'_, 'p>) {
        let is_counted = self.tracker.as_mut().is_none_or(|tracker| {
            let known = tracker.message(message);
            tracker.matcher.matches(message, &known)
        });
        self.left = self.left.saturating_sub(is_counted.into());
    }

    /// See [`MessageSink::request_tag`](kafkascope_traffic::conversation::MessageSink::request_tag).
    pub fn request_tag(&self) -> u64 {
        self.tracker.as_ref().map_or(0, |tracker| tracker.tag)
    }

    pub fn is_done(&self) -> bool {
        self.left == 0
    }
}

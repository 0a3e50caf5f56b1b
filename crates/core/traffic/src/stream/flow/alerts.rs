//! A side that ends its TLS session has closed the connection, even if the other side's FIN comes first.
//!
//! `close_notify` is encrypted, so it shows by its type or size, and by being the last data of its sender.

use kafkascope_base::time::Time;

use super::Endpoint;
use crate::capture::Segment;
use crate::stream::tls::is_alert_record;

/// A peer that gets `close_notify` closes the connection at once. This is a margin for a busy one.
const MAX_REACTION: i64 = Time::SECOND;

/// The first alert of a connection that no data of its sender has followed.
#[derive(Debug, Clone, Copy)]
pub(super) struct LastAlert {
    sender: Endpoint,
    time: Time,
}

impl LastAlert {
    /// Adds a segment of the connection.
    #[inline]
    pub(super) fn update(last: &mut Option<Self>, sender: Endpoint, segment: &Segment<'_>) {
        if is_alert_record(segment.payload) {
            if last.is_none_or(|alert| segment.time.since(alert.time) > MAX_REACTION) {
                *last = Some(Self { sender, time: segment.time });
            }
        } else if last.is_some_and(|alert| alert.sender == sender) && segment.has_data() {
            *last = None;
        }
    }

    /// Its sender, if it has led to the FIN or RST at this time.
    pub(super) fn sender_before(self, close: Time) -> Option<Endpoint> {
        (0..=MAX_REACTION).contains(&close.since(self.time)).then_some(self.sender)
    }
}

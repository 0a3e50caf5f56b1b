//! A side that ends its TLS session has closed the connection, even if the other side's FIN comes first.
//!
//! `close_notify` is encrypted, so it shows by its type or size, and by being the last data of its sender.

use kafkascope_base::time::Time;

use super::{Endpoint, is_after};
use crate::capture::Segment;
use crate::stream::tls::is_alert_record;

/// A peer that gets `close_notify` closes the connection at once. This is a margin for a busy one.
const MAX_REACTION: i64 = Time::SECOND;

/// The first alert of a connection that no data of its sender has followed.
#[derive(Debug, Clone, Copy)]
pub(super) struct LastAlert {
    pub(super) sender: Endpoint,
    time: Time,
    sequence: u32,
    acknowledgment: Option<u32>,
}

impl LastAlert {
    /// Adds a segment of the connection. `is_skewed` says that its timestamps are in doubt.
    #[inline]
    pub(super) fn update(last: &mut Option<Self>, sender: Endpoint, segment: &Segment<'_>, is_skewed: bool) {
        if is_alert_record(segment.payload) {
            let Segment { time, sequence, acknowledgment, .. } = *segment;
            let is_reply = |alert: Self| alert.sender != sender && alert.is_acknowledged_by(acknowledgment);
            let new = Self { sender, time, sequence, acknowledgment };
            // With two clocks, the reply to an alert may be stamped long after it, or be captured first.
            let is_first = last.is_none_or(|alert| {
                alert.sender != sender && new.is_acknowledged_by(alert.acknowledgment)
                    || time.since(alert.time) > MAX_REACTION && !(is_skewed && is_reply(alert))
            });
            if is_first {
                *last = Some(new);
            }
        } else if last.is_some_and(|alert| alert.sender == sender) && segment.has_data() {
            *last = None;
        }
    }

    /// Whether it has led to the FIN or RST with this time and acknowledgment.
    pub(super) fn has_led_to(self, close: Time, acknowledgment: Option<u32>, is_skewed: bool) -> bool {
        (0..=MAX_REACTION).contains(&close.since(self.time)) || is_skewed && self.is_acknowledged_by(acknowledgment)
    }

    fn is_acknowledged_by(self, acknowledgment: Option<u32>) -> bool {
        acknowledgment.is_some_and(|next| is_after(next, self.sequence))
    }
}

//! Separates the time that a broker waits by design from the time that it needs to respond.

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{BatchInfo, Member, MessageLayout, Span, Value, Visitor, dissect};

use super::message::{Message, Wait};

/// Responses with a lower latency didn't wait.
const MIN_WAIT: i64 = 5 * Time::MILLISECOND;

/// Returns how long the broker waited for data or other group members before it responded, in nanoseconds. `None` if
/// the client didn't ask it to wait, or the request wasn't captured.
///
/// The broker doesn't wait if it already has enough data for a fetch. The timestamps of the returned batches show that,
/// so they are read if the response was slow. Producers set them before they send, so they are ignored if the previous
/// fetch has just found nothing.
pub fn waited(message: &Message<'_, '_>) -> Option<i64> {
    let request = message.request?;
    let wait = request.wait?;
    if request.latency < MIN_WAIT || !wait.is_caught_up && was_data_available(message, wait, request.latency) {
        return Some(0);
    }
    Some(request.latency.min(i64::from(wait.max_ms) * Time::MILLISECOND))
}

/// Whether a fetch waited as long as it could, and got no records.
pub(super) fn is_empty_poll(wait: Wait, latency: i64, layout: &MessageLayout<'_>, frame: &[u8]) -> bool {
    let mut available = AvailableData { requested: i64::MAX, bytes: 0 };
    wait.min_bytes > 0
        && latency >= i64::from(wait.max_ms) * Time::MILLISECOND
        && dissect::<dyn Visitor>(layout, frame, &mut available).is_exact()
        && available.bytes == 0
}

fn was_data_available(message: &Message<'_, '_>, wait: Wait, latency: i64) -> bool {
    // Batches have timestamps in milliseconds.
    let requested = (message.time.nanoseconds() - latency).div_euclid(Time::MILLISECOND);
    let mut available = AvailableData { requested, bytes: 0 };
    if wait.min_bytes > 0 && message.size() > u64::from(wait.min_bytes) {
        dissect::<dyn Visitor>(&message.layout, message.frame, &mut available);
    }
    wait.min_bytes > 0 && available.bytes >= u64::from(wait.min_bytes)
}

/// Adds up the batches that were older than the request.
struct AvailableData {
    /// Time of the request in milliseconds.
    requested: i64,
    bytes: u64,
}

impl<'p> Visitor<'p> for AvailableData {
    fn value(&mut self, _: Member<'p>, value: Value<'_>, _: Span) {
        if let Value::Records(Some(records)) = value {
            let available = BatchInfo::batches(records).filter(|(info, _)| info.max_timestamp < self.requested);
            self.bytes += available.map(|(_, batch)| batch.len() as u64).sum::<u64>();
        }
    }
}

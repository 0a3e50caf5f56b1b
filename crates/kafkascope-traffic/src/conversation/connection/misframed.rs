//! Finds messages whose size is wrong or missing. A sender writes a message at once, so it ends where the bytes do.

use kafkascope_protocol::dissect::{DecodeOutcome, RequestHead, fit_request, fit_response};
use kafkascope_protocol::protocol::Side;
use kafkascope_protocol::wire::frame::{correlation_id, frame_size};
use kafkascope_protocol::wire::{self, int32};

use super::KafkaConnection;
use crate::conversation::in_flight::Call;
use crate::conversation::search::is_close;
use crate::conversation::shared::{MessageSink, Shared};

/// Larger messages come in several segments, so their end is unknown.
const MAX_MISFRAMED: usize = 64 << 10;

/// Whether the bytes after a frame may be the start of another one. It only compares a few of them.
#[inline]
pub(super) fn may_follow(side: Side, frame: &[u8], next: &[u8]) -> bool {
    match (side, next) {
        (_, []) => true,
        (_, [1..=255, ..]) => false,
        // API keys and versions are small.
        (Side::Request, [_, _, _, _, 0, _, 0, _, ..]) => frame_size(next) >= Some(8),
        (Side::Request, _) => false,
        (Side::Response, _) => correlation_id(frame).zip(correlation_id(next)).is_some_and(|it| is_close(it.0, it.1)),
    }
}

impl KafkaConnection {
    /// Emits all the bytes as one message if they fit its layout exactly, whatever their size says.
    #[cold]
    pub(super) fn emit_misframed<'p, S: MessageSink<'p> + ?Sized>(
        &mut self,
        shared: &mut Shared<'p, S>,
        side: Side,
        (bytes, offset): (&[u8], u64),
    ) -> bool {
        let (catalog, expected) = (shared.catalog, self.in_flight.oldest().map(|request| request.call));
        let is_token = self.expects_tokens;
        let stream = self.stream(side);
        if is_token || stream.resynced || stream.guess.is_some() || !(8..=MAX_MISFRAMED).contains(&bytes.len()) {
            return false;
        }
        let fits = |start: &usize| {
            let message = bytes.get(*start..).unwrap_or_default();
            let fit = match (side, expected) {
                (Side::Request, _) => RequestHead::read(message)
                    .filter(RequestHead::has_text_client_id)
                    .map(|head| fit_request(catalog, head.key, head.version, message, false, 0)),
                (Side::Response, Some(Call::Api { key, version, correlation })) => wire::read(message, int32)
                    .filter(|id| *id == correlation)
                    .map(|_| fit_response(catalog, key, version, message, false, 0)),
                (Side::Response, _) => None,
            };
            let layout = fit.filter(|fit| fit.assumed_version.is_none() && fit.layout.body.is_some());
            layout.and_then(|it| stream.buffered.budget.check(&it.layout, message)).is_some_and(DecodeOutcome::is_exact)
        };
        let Some(start) = [4, 0].into_iter().find(fits) else { return false };
        stream.lacks_size = start == 0;
        self.emit(shared, side, bytes, offset, (bytes.len() as u64, 0));
        true
    }
}

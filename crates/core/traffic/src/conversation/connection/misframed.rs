//! Finds messages whose size is wrong or missing. A sender writes a message at once, so it ends where the bytes do.

use kafkascope_protocol::dissect::{DecodeOutcome, Marks, RequestHead, fit_request, fit_response};
use kafkascope_protocol::protocol::{Catalog, Side};
use kafkascope_protocol::wire::frame::{correlation_id, frame_size};
use kafkascope_protocol::wire::{self, int32};

use super::stray::has_impossible_size;
use super::{KafkaConnection, Position};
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
    /// Emits the message at the start of some bytes if it doesn't end after `length`, as its size says, or skips stray
    /// bytes. Returns how many bytes are done with.
    #[cold]
    pub(super) fn reframe<'p, S: MessageSink<'p> + ?Sized>(
        &mut self,
        shared: &mut Shared<'p, S>,
        side: Side,
        (bytes, offset): (&[u8], u64),
        length: usize,
    ) -> Option<usize> {
        if self.fits(shared.catalog, side, bytes.get(4..length)?) {
            return None;
        }
        if self.emit_misframed(shared, side, (bytes, offset)) {
            return Some(bytes.len());
        }
        let used = self.emit_shorter(shared, side, (bytes, offset), length);
        if let Some(used) = used.or_else(|| self.skip_stray(shared, side, (bytes, offset), length)) {
            return Some(used);
        }
        let is_before_stray_bytes = bytes.get(length..).is_some_and(has_impossible_size);
        let stream = self.stream(side);
        stream.marks = stream.marks.with(Marks::BEFORE_STRAY_BYTES, is_before_stray_bytes);
        None
    }

    /// Like [`Self::reframe`], for a frame that is unfinished when its connection ends. It may have swallowed whole messages.
    #[cold]
    pub(super) fn reframe_rest<'p, S: MessageSink<'p> + ?Sized>(&mut self, shared: &mut Shared<'p, S>, side: Side) {
        /// Each round copies the remaining bytes.
        const MAX_ROUNDS: usize = 16;
        for _ in 0..MAX_ROUNDS {
            let stream = self.stream(side);
            if stream.position != Position::FrameStart || stream.buffered.bytes.is_empty() {
                return;
            }
            let start = stream.buffered.start;
            let bytes = std::mem::take(&mut stream.buffered.bytes);
            let used = self.emit_shorter(shared, side, (&bytes, start), bytes.len());
            let Some(used) = used.or_else(|| self.skip_stray(shared, side, (&bytes, start), bytes.len())) else {
                self.stream(side).buffered.bytes = bytes;
                return;
            };
            self.split(shared, side, (bytes.get(used..).unwrap_or_default(), start + used as u64), true);
        }
    }

    /// Emits a message whose size is too high, if the next frame starts right after its last field. Returns its length.
    fn emit_shorter<'p, S: MessageSink<'p> + ?Sized>(
        &mut self,
        shared: &mut Shared<'p, S>,
        side: Side,
        (bytes, offset): (&[u8], u64),
        length: usize,
    ) -> Option<usize> {
        let examined = length.min(MAX_MISFRAMED);
        let outcome = self.decode(shared.catalog, side, bytes.get(4..examined)?)?;
        if outcome.faults > 0 || outcome.trailing == 0 {
            return None;
        }
        let (message, next) = bytes.split_at_checked(examined.checked_sub(outcome.trailing as usize)?)?;
        let is_size = frame_size(next).is_some_and(|size| (6..=MAX_MISFRAMED).contains(&(size as usize)));
        let is_start =
            if next.len() == 4 { self.stream(side).ends_with_size() } else { may_follow(side, message, next) };
        if !is_size || !is_start {
            return None;
        }
        let decision =
            format_args!("the size is taken to be too high, because another frame starts after the last field");
        self.log_at(shared.log, side, offset, decision);
        self.stream(side).marks = Marks::MISFRAMED;
        self.emit(shared, side, message, offset, (message.len() as u64, 0));
        Some(message.len())
    }

    /// Emits all the bytes as one message if they fit its layout exactly, whatever their size says.
    #[cold]
    pub(super) fn emit_misframed<'p, S: MessageSink<'p> + ?Sized>(
        &mut self,
        shared: &mut Shared<'p, S>,
        side: Side,
        (bytes, offset): (&[u8], u64),
    ) -> bool {
        let fits = |start: &usize| bytes.len() >= 8 && self.fits(shared.catalog, side, bytes.split_at(*start).1);
        let Some(start) = [4, 0].into_iter().find(fits) else { return false };
        let mistake = if start == 0 { "missing" } else { "wrong" };
        let decision = format_args!("the size is taken to be {mistake}, because the bytes are exactly one message");
        self.log_at(shared.log, side, offset, decision);
        self.stream(side).marks = Marks::MISFRAMED.with(Marks::UNSIZED, start == 0);
        self.emit(shared, side, bytes, offset, (bytes.len() as u64, 0));
        true
    }

    /// Whether bytes without a size are exactly a request, or the response that is due. Their start must be certain.
    pub(super) fn fits(&mut self, catalog: &Catalog, side: Side, message: &[u8]) -> bool {
        self.decode(catalog, side, message).is_some_and(DecodeOutcome::is_exact)
    }

    fn decode(&mut self, catalog: &Catalog, side: Side, message: &[u8]) -> Option<DecodeOutcome> {
        let (expected, is_token) = (self.in_flight.oldest().map(|request| request.call), self.expects_tokens);
        let stream = self.stream(side);
        if is_token || stream.resynced || stream.guess.is_some() || message.len() > MAX_MISFRAMED {
            return None;
        }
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
        layout.and_then(|it| stream.buffered.budget.check(&it.layout, message))
    }
}

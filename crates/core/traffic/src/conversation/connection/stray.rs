//! Finds bytes between frames, which put a stream out of step.

use kafkascope_protocol::dissect::{RequestHead, is_client_id};
use kafkascope_protocol::protocol::Side;
use kafkascope_protocol::wire::frame::{correlation_id, frame_size};

use super::{Frame, KafkaConnection, Position};
use crate::conversation::ConnectionEventKind;
use crate::conversation::client_id::StoredId;
use crate::conversation::shared::{MessageSink, Shared};
use crate::conversation::stream::Chunk;
use crate::other_protocols::{OtherProtocol, identify_protocol};
use crate::stream::Mark;

/// How far the next message is looked for after bytes that only start like a frame.
const MAX_STRAY: usize = 4096;

/// Whether bytes start with a size that has no room for a correlation id, or that brokers refuse by default
/// (`socket.request.max.bytes`). It doesn't depend on the user's limit, which is no fault of the sender.
pub(super) fn has_impossible_size(bytes: &[u8]) -> bool {
    frame_size(bytes).is_some_and(|size| !(4..=100 << 20).contains(&size))
}

/// Whether the contents of a frame are a frame again, as if two layers of the sender had each added the size.
#[inline]
pub(super) fn has_second_size(frame: &[u8]) -> bool {
    frame.get(4..).and_then(frame_size).is_some_and(|size| size as usize == frame.len().saturating_sub(8))
}

impl KafkaConnection {
    /// If a frame of this `length` has a foreign header, and a valid message starts within it, its size was stray bytes too.
    /// Returns how many there are.
    #[cold]
    pub(super) fn skip_stray<'p, S: MessageSink<'p> + ?Sized>(
        &mut self,
        shared: &mut Shared<'p, S>,
        side: Side,
        (bytes, offset): (&[u8], u64),
        length: usize,
    ) -> Option<usize> {
        if self.has_usual_header(side, bytes) {
            return None;
        }
        let is_message_at = |start: &usize| {
            let rest = bytes.get(*start..).unwrap_or_default();
            let message = frame_size(rest).and_then(|size| rest.get(4..)?.get(..size as usize));
            message.is_some_and(|message| self.has_usual_header(side, rest) && self.fits(shared.catalog, side, message))
        };
        let count = (1..length.min(MAX_STRAY)).find(is_message_at)?;
        let decision = format_args!("bytes are skipped as stray, because a valid message starts inside their frame");
        self.log_at(shared.log, side, offset, decision);
        shared.counters.invalid_lengths += 1;
        self.report_at(shared, side, offset);
        self.stream(side).position = Position::Unknown;
        Some(count)
    }

    /// Whether a frame has the connection's client id, or an awaited correlation id.
    fn has_usual_header(&mut self, side: Side, frame: &[u8]) -> bool {
        if side == Side::Response {
            return correlation_id(frame).is_some_and(|id| self.in_flight.find(id).is_some());
        }
        let Some(usual) = self.client_ids.only() else { return true };
        let head = frame.get(4..).and_then(RequestHead::read);
        head.is_some_and(|head| head.client_id == self.client_ids.get(&usual))
    }

    /// Starts the search for the next frame, because these bytes are none.
    #[cold]
    pub(super) fn lose_framing<'p, S: MessageSink<'p> + ?Sized>(
        &mut self,
        shared: &mut Shared<'p, S>,
        side: Side,
        (bytes, offset): (&[u8], u64),
    ) {
        shared.counters.invalid_lengths += 1;
        self.log_at(
            shared.log,
            side,
            offset,
            format_args!("the next frame has to be searched for, because the size is invalid"),
        );
        let stream = self.stream(side);
        stream.position = Position::Unknown;
        let is_start_guessed = stream.resynced || stream.guess.is_some();
        let is_other_protocol = offset == 0 && identify_protocol(bytes).and_then(OtherProtocol::protocol).is_some();
        if !is_start_guessed && !is_other_protocol && has_impossible_size(bytes) {
            self.report_at(shared, side, offset);
        }
    }

    fn report_at<'p, S: MessageSink<'p> + ?Sized>(&mut self, shared: &mut Shared<'p, S>, side: Side, offset: u64) {
        let chunks = &self.stream(side).buffered.chunks;
        let Some(&chunk) = chunks.get(chunks.partition_point(|chunk| chunk.end <= offset)) else { return };
        self.report_lost_framing(shared, side, chunk);
    }

    /// Stray bytes can start like a size. Then what follows has neither a known API and version nor a client id, although
    /// the client has one.
    #[cold]
    pub(super) fn check_header<'p, S: MessageSink<'p> + ?Sized>(
        &self,
        shared: &mut Shared<'p, S>,
        frame: &Frame<'_>,
        head: Option<&RequestHead<'_>>,
    ) {
        /// The size and the header up to the text of the client id.
        const FIXED_PART: usize = 14;
        let is_name = |id: &&[u8]| !id.is_empty() && is_client_id(id);
        let Some(usual_id) = self.client_ids.get(&StoredId::First).filter(is_name) else { return };
        let is_header_captured =
            frame.missing() == 0 || frame.bytes.len() >= FIXED_PART + usual_id.len() && frame.is_cut;
        let has_id = head.and_then(|head| head.client_id).as_ref().is_some_and(is_name);
        if has_id || !is_header_captured || frame.resynced || self.context.is_token_due() {
            return;
        }
        if let Some(&chunk) = shared.origins.chunks.first() {
            self.report_lost_framing(shared, Side::Request, chunk);
        }
    }

    fn report_lost_framing<'p, S: MessageSink<'p> + ?Sized>(
        &self,
        shared: &mut Shared<'p, S>,
        side: Side,
        first: Chunk,
    ) {
        let packet = Mark { packet: first.packet, time: first.time };
        shared.report(&self.connection, self.client, None, ConnectionEventKind::LostFraming { side, packet });
    }
}

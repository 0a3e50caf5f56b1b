//! Tells `shared::order` since when a connection has had data that may still become a message, and ends
//! that wait in a stream that has fallen silent.

use kafkascope_protocol::protocol::Side;

use super::{FrameStream, KafkaConnection, Position};
use crate::conversation::shared::{MessageSink, Shared};
use crate::holds::{Hold, earlier};
use crate::stream::Silence;

/// The entries of a connection among those that later messages wait for.
#[derive(Debug, Default)]
pub(super) struct Holding {
    /// Bytes that are being searched for frames, and responses without their requests.
    unresolved: Hold,
    unfinished_frame: Hold,
    /// [`KafkaConnection::segments`] at the last search that a silence has caused. It needn't be repeated.
    searched_after: u64,
}

impl KafkaConnection {
    /// Notes the earliest times of the connection's data, apart from that of one side.
    #[inline]
    pub(super) fn update_hold<S: ?Sized>(&mut self, shared: &mut Shared<'_, S>, except: Option<Side>) {
        if !shared.order.is_enabled {
            return;
        }
        let mut unresolved = self.early_since();
        let mut unfinished_frame = None;
        for (side, stream) in [(Side::Request, &self.requests), (Side::Response, &self.responses)] {
            let chunks = &stream.buffered.chunks;
            let Some((first, last)) = chunks.first().zip(chunks.last()) else { continue };
            if except == Some(side) {
                continue;
            }
            if stream.is_searching() {
                unresolved = earlier(unresolved, Some(first.time));
            } else {
                // A message has the time of its last packet.
                unfinished_frame = earlier(unfinished_frame, Some(last.time));
            }
        }
        shared.order.holds.set(&mut self.holding.unresolved, unresolved);
        shared.order.unfinished_frames.set(&mut self.holding.unfinished_frame, unfinished_frame);
    }

    /// Whether it has bytes that aren't passed on for lack of evidence.
    pub(in crate::conversation) fn is_waiting(&self) -> bool {
        let is_searching = |stream: &FrameStream| stream.is_searching() && !stream.buffered.bytes.is_empty();
        self.early_since().is_some() || is_searching(&self.requests) || is_searching(&self.responses)
    }

    /// Decides with the evidence that there is, as far as a silence has outlasted the wait for more.
    pub(in crate::conversation) fn stop_waiting<'p, S: MessageSink<'p> + ?Sized>(
        &mut self,
        shared: &mut Shared<'p, S>,
        silence: Silence,
    ) {
        let last_time = |stream: &FrameStream| stream.buffered.chunks.last().map(|chunk| chunk.time);
        let is_silent =
            last_time(&self.requests).max(last_time(&self.responses)).is_none_or(|last| silence.has_outlasted(last));
        if is_silent && self.holding.searched_after < self.segments {
            self.holding.searched_after = self.segments;
            self.search_rest(shared, Side::Request);
            self.search_rest(shared, Side::Response);
        }
        self.release_early(shared, if silence.ends_all_waits() { None } else { Some(silence.now()) });
        self.update_hold(shared, None);
    }

    pub(super) fn remove_holds<S: ?Sized>(&mut self, shared: &mut Shared<'_, S>) {
        shared.order.holds.remove(&mut self.holding.unresolved);
        shared.order.unfinished_frames.remove(&mut self.holding.unfinished_frame);
    }
}

impl FrameStream {
    /// Whether the start of its next frame isn't known.
    #[inline]
    fn is_searching(&self) -> bool {
        self.position == Position::Unknown || self.unproven
    }
}

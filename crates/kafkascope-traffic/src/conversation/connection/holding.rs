//! Tells `shared::order` since when a connection has had data that may still become a message.

use kafkascope_protocol::protocol::Side;

use super::{KafkaConnection, Position};
use crate::conversation::shared::Shared;
use crate::holds::{Hold, earlier};

/// The entries of a connection among those that later messages wait for.
#[derive(Debug, Default)]
pub(super) struct Holding {
    /// Bytes that are being searched for frames, and responses without their requests.
    unresolved: Hold,
    unfinished_frame: Hold,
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
            if stream.position == Position::Unknown || stream.unproven {
                unresolved = earlier(unresolved, Some(first.time));
            } else {
                // A message has the time of its last packet.
                unfinished_frame = earlier(unfinished_frame, Some(last.time));
            }
        }
        shared.order.holds.set(&mut self.holding.unresolved, unresolved);
        shared.order.unfinished_frames.set(&mut self.holding.unfinished_frame, unfinished_frame);
    }

    pub(super) fn remove_holds<S: ?Sized>(&mut self, shared: &mut Shared<'_, S>) {
        shared.order.holds.remove(&mut self.holding.unresolved);
        shared.order.unfinished_frames.remove(&mut self.holding.unfinished_frame);
    }
}

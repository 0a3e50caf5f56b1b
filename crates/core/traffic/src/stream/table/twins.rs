//! Tells connections apart that have the same addresses and ports in different networks.
//!
//! The network alone proves nothing: a router has one connection in two VLANs, and a tap has an interface for each
//! direction. So a segment belongs to the connection that its numbers fit. Only if they fit none, and none has been seen
//! in its network, does it start a twin.

use super::Reassembler;
use crate::capture::{Network, Packet, Segment};
use crate::decisions::Place;
use crate::stream::flow::{Endpoint, Key};

/// The number of further connections with the same addresses and ports. Beyond it, segments go to the first one.
const MAX_TWINS: u8 = 63;

impl Reassembler {
    /// The key of a segment's connection, which may be new. `key` is that of its addresses and ports.
    #[inline(never)]
    pub(super) fn key_among_twins(
        &mut self,
        key: Key,
        side: Endpoint,
        segment: &Segment<'_>,
        packet: &Packet<'_>,
    ) -> Key {
        let network = Network::of(packet);
        let keys = (0..=self.twins.get(&key).copied().unwrap_or(0)).map(|twin| key.of_twin(twin));
        let flows = keys.clone().filter_map(|key| self.flow(*self.index.get(&key)?));
        let fitting = flows.clone().filter(|flow| !flow.is_foreign(side, segment));
        let nearest = fitting.min_by_key(|flow| (flow.distance(side, segment), !flow.is_in(network)));
        if let Some(flow) = nearest.or_else(|| flows.clone().find(|flow| flow.is_in(network))) {
            return flow.key;
        }
        if !segment.syn && !segment.has_data() {
            // It starts no connection, and must not disturb one.
            return key.of_twin(MAX_TWINS + 1);
        }
        if let Some(free) = keys.clone().find(|key| !self.index.contains_key(key)) {
            return free;
        }
        let last = self.twins.entry(key).or_default();
        if *last == MAX_TWINS {
            return key;
        }
        *last += 1;
        let twin = key.of_twin(*last);
        self.log.write_at(
            Place { packet: Some(segment.packet), connection: None, ends: [segment.source, segment.destination] },
            format_args!("taken for another connection, because it has other sequence numbers in another network"),
        );
        twin
    }

    /// Call this when a connection has left the table.
    pub(super) fn forget_twin(&mut self, key: Key) {
        let first = key.of_twin(0);
        if let Some(&last) = self.twins.get(&first)
            && (1..=last).all(|twin| !self.index.contains_key(&first.of_twin(twin)))
        {
            self.twins.remove(&first);
        }
    }
}

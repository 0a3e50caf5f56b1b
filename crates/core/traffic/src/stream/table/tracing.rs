//! Looks up what has become of the last segment.

use std::net::SocketAddr;

use super::Reassembler;
use crate::capture::Segment;
use crate::stream::flow::{Endpoint, Flow, Key};
use crate::stream::{Anchor, Notes, Trace};

impl Reassembler {
    /// The anchors that are new or may have changed. They are kept from the first call on.
    pub(crate) fn anchors(&mut self) -> &mut Vec<Anchor> {
        self.anchors.get_or_insert_default()
    }

    /// Describes the segment that was pushed last.
    #[inline(never)]
    pub(crate) fn trace(&mut self, segment: &Segment<'_>) -> Trace {
        let (key, side) = Key::of(segment);
        let key = self.last_twin.filter(|(packet, _)| *packet == segment.packet).map_or(key, |(_, twin)| twin);
        let own = self.find(key).map(|slot| (slot, side));
        let stream = match own.and_then(|(slot, _)| self.flow(slot)) {
            Some(flow) if !segment.syn => flow.stream(),
            _ => self.numbering.count(key, side, segment),
        };
        let notes = self.watcher.notes.take();
        let mut trace = Trace { stream, is_from_first: side == Endpoint::Low, ..Trace::default() };
        let place = own.or_else(|| self.nat.original(key, side));
        if let Some((flow, sender)) = place.and_then(|(slot, sender)| Some((self.flow(slot)?, sender))) {
            trace.original = own.is_none().then(|| (flow.stream(), sender == Endpoint::Low));
            trace.delivered = flow.delivered(sender);
            // Nothing watches a connection after its end.
            trace.notes = notes.unwrap_or_else(|| Notes::REPEATED.when(flow.repeats(sender, segment)));
            let anchor = flow.anchor();
            self.anchors().extend(anchor);
        }
        trace
    }

    /// Wireshark's number of the latest stream between two endpoints.
    pub(crate) fn stream_between(&self, [source, destination]: [SocketAddr; 2]) -> Option<u32> {
        let (key, _) = Key::between(&source, &destination);
        let flow = self.find(key).and_then(|slot| self.flow(slot));
        flow.map(Flow::stream).or_else(|| self.numbering.get(key))
    }
}

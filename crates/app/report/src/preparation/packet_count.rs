//! Counts the selected packets while they arrive. The first match of a connection selects its earlier packets too.

use foldhash::HashMap;
use kafkascope_pipeline::Numbers;
use kafkascope_query::filter::{Filter, StreamFacts};
use kafkascope_traffic::capture::{Packet, Segment};
use kafkascope_traffic::stream::{ConnectionId, Traced};

pub(super) struct PacketCount<'f> {
    filter: Option<&'f Filter>,
    /// Empty for all packets.
    numbers: Vec<Numbers>,
    /// By Wireshark's `tcp.stream`.
    streams: HashMap<u32, Stream>,
    stream_of: HashMap<ConnectionId, u32>,
    selected: u64,
}

struct Stream {
    /// Known from its first segment.
    is_client_first: Option<bool>,
    /// The packets that a match would select. `None` after the first match.
    waiting: Option<u64>,
}

impl Default for Stream {
    fn default() -> Self {
        Self { is_client_first: None, waiting: Some(0) }
    }
}

impl<'f> PacketCount<'f> {
    pub(super) fn new(filter: Option<&'f Filter>, numbers: &[Numbers]) -> Self {
        let (streams, stream_of) = Default::default();
        Self { filter, numbers: numbers.to_vec(), streams, stream_of, selected: 0 }
    }

    pub(super) fn selected(&self) -> u64 {
        self.selected
    }

    /// Takes note of a connection with a matching message.
    pub(super) fn select(&mut self, connection: ConnectionId) {
        if let Some(stream) = self.stream_of.get(&connection) {
            self.select_stream(*stream);
        }
    }

    fn select_stream(&mut self, stream: u32) {
        self.selected += self.streams.entry(stream).or_default().waiting.take().unwrap_or(0);
    }

    pub(super) fn add(&mut self, traced: Traced<'_>) {
        match (traced, self.filter) {
            (Traced::Segment(packet, ..) | Traced::Other(packet, _), None) => {
                self.selected += u64::from(self.is_wanted(packet));
            }
            (Traced::Segment(packet, segment, trace), Some(filter)) => {
                let (stream, _) = trace.original.unwrap_or((trace.stream, trace.is_from_first));
                self.add_to(stream, packet);
                if self.matches_by_itself(filter, segment, trace.stream, trace.is_from_first) {
                    self.select_stream(stream);
                }
            }
            (Traced::Other(packet, Some(stream)), Some(_)) => self.add_to(stream, packet),
            (Traced::Anchor(anchor), Some(_)) => _ = self.stream_of.insert(anchor.connection, anchor.stream),
            _ => {}
        }
    }

    fn is_wanted(&self, packet: &Packet<'_>) -> bool {
        (self.numbers.is_empty() || self.numbers.iter().any(|range| range.contains(packet.number)))
            && self.filter.is_none_or(|filter| filter.is_in_range(filter.time_conditions(packet.time)))
    }

    fn add_to(&mut self, stream: u32, packet: &Packet<'_>) {
        if self.is_wanted(packet) {
            *self.streams.entry(stream).or_default().waiting.as_mut().unwrap_or(&mut self.selected) += 1;
        }
    }

    /// Whether the addresses and numbers of a segment meet the filter, which selects its stream without any message.
    fn matches_by_itself(&mut self, filter: &Filter, segment: &Segment<'_>, stream: u32, is_from_first: bool) -> bool {
        let Segment { source, destination, .. } = *segment;
        // Clients have higher ports than most servers.
        let is_from_client =
            if segment.syn { segment.acknowledgment.is_none() } else { source.port() > destination.port() };
        let known = self.streams.entry(stream).or_default();
        let is_client_first = *known.is_client_first.get_or_insert(is_from_client == is_from_first);
        if known.waiting.is_none() {
            return false;
        }
        let (client, broker) =
            if is_client_first == is_from_first { (source, destination) } else { (destination, source) };
        let has_packet = &|number| number == segment.packet;
        let facts = StreamFacts { stream, connection: None, ends: [source, destination], client, broker, has_packet };
        let time = filter.time_conditions(segment.time);
        filter.stream_conditions(&facts).into_iter().any(|own| filter.evaluate(own | time) == Some(true))
    }
}

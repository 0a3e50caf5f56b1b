//! Finds the packets of connections.

use std::ops::Range;
use std::sync::PoisonError;

use foldhash::{HashMap, HashMapExt};
use kafkascope_query::filter::{Conditions, Filter, StreamFacts};
use kafkascope_traffic::stream::ConnectionId;

use super::PacketSelection;
use super::read::PacketBuffer;
use super::store::Stored;
use crate::MessageIndex;

/// The connections of the last matches. While traffic arrives, most of these are asked for again and again.
#[derive(Debug, Default)]
pub(crate) struct MatchedConnections {
    matches: Vec<u64>,
    /// With the position of the first match of each.
    connections: HashMap<ConnectionId, usize>,
}

impl MatchedConnections {
    fn update(&mut self, index: &MessageIndex<'_>, matches: &[u64]) {
        let same = self.matches.iter().zip(matches).take_while(|(old, new)| old == new).count();
        if same < self.matches.len() {
            self.matches.truncate(same);
            self.connections.retain(|_, first| *first < same);
        }
        for (position, number) in matches.iter().enumerate().skip(same) {
            let Some(entry) = index.entry(*number) else { break };
            self.connections.entry(entry.connection).or_insert(position);
            self.matches.push(*number);
        }
    }
}

impl MessageIndex<'_> {
    /// The numbers of the selected packets within a range. The work depends on the length of the range.
    ///
    /// When a connection gets its first match, its packets in earlier ranges are selected too.
    pub fn select_packets(&self, selection: PacketSelection<'_>, within: Range<u64>) -> Vec<u64> {
        let within = within.start.max(self.forgotten().packets + 1)..within.end.min(self.packet_count() + 1);
        let mut buffer = PacketBuffer::default();
        let packets = within.clone().filter_map(|number| buffer.stored(self, number)).filter(Stored::is_packet);
        match selection {
            PacketSelection::All => packets.map(|packet| packet.number).collect(),
            PacketSelection::ConnectionOf(number) => {
                let stream = self.packets().get(number).and_then(|packet| packet.stream);
                let Some(stream) = stream.map(|stream| self.packets().original(stream)) else {
                    return within.contains(&number).then_some(number).into_iter().collect();
                };
                let is_selected = |other| other == stream || self.packets().original(other) == stream;
                packets.filter(|packet| packet.stream.is_some_and(is_selected)).map(|packet| packet.number).collect()
            }
            PacketSelection::Filter { filter, matches } => {
                let lock = || self.matched.lock().unwrap_or_else(PoisonError::into_inner);
                let mut matched = std::mem::take(&mut *lock());
                matched.update(self, matches);
                let numbers = self.filter_packets(packets, filter, &matched);
                *lock() = matched;
                numbers
            }
        }
    }

    fn filter_packets(
        &self,
        packets: impl Iterator<Item = Stored>,
        filter: &Filter,
        matched: &MatchedConnections,
    ) -> Vec<u64> {
        let mut filter = filter.clone();
        let first = self.state().status.first;
        let last = self.packets().last_time();
        if let (Some(first), Some(last)) = (first, last) {
            let can_look_ahead = self.state().status.input.can_look_ahead();
            filter.resolve_times(first, &|time| can_look_ahead.then_some(last >= time));
        }
        let mut streams = HashMap::new();
        let is_selected = |packet: &Stored| {
            let time = filter.time_conditions(packet.time);
            let connection = self.packets().route(packet).map(|(anchor, _)| anchor.connection);
            if connection.is_some_and(|connection| matched.connections.contains_key(&connection)) {
                return filter.is_in_range(time);
            }
            let own = streams.entry((packet.stream, connection)).or_insert_with(|| {
                packet.stream.and_then(|stream| self.stream_conditions(&filter, stream, connection)).unwrap_or_default()
            });
            own.iter().any(|own| filter.evaluate(*own | time) == Some(true))
        };
        packets.filter(is_selected).map(|packet| packet.number).collect()
    }

    fn stream_conditions(&self, filter: &Filter, stream: u32, id: Option<ConnectionId>) -> Option<[Conditions; 2]> {
        let endpoints = id.and_then(|id| self.state().connections.get(&id).copied());
        let store = self.packets();
        let found = store.stream(stream)?;
        let ends @ [first, second] = found.ends;
        let (client, broker) = match endpoints {
            Some(endpoints) => (endpoints.client, endpoints.broker),
            // Clients have higher ports than most servers.
            None if found.is_client_first.unwrap_or(first.port() > second.port()) => (first, second),
            None => (second, first),
        };
        let is_own = |other: u32| store.original(other) == store.original(stream);
        let has_packet = &|number| store.get(number).and_then(|packet| packet.stream).is_some_and(is_own);
        let connection = id.map(|id| id.0);
        Some(filter.stream_conditions(&StreamFacts { stream, connection, ends, client, broker, has_packet }))
    }
}

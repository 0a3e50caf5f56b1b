//! Chooses the packets of a slice.

use std::io;
use std::ops::Range;

use foldhash::HashSet;
use kafkascope_index::MessageIndex;
use kafkascope_index::packets::{PacketCursor, PacketEntry, PacketSelection, StreamSet};
use kafkascope_query::filter::{Field, Filter};
use kafkascope_traffic::capture::{Notice, NoticeKind};
use kafkascope_traffic::stream::ConnectionId;

use super::fragments::Fragments;
use super::read;
use crate::slice::refusal;

/// What of a capture concerns Kafka. That takes more than messages, so the programs ask the diagnosis.
#[derive(Debug, Default)]
pub struct KafkaTraffic {
    pub streams: StreamSet,
    /// The names of brokers that were looked up in DNS.
    pub host_names: HashSet<Box<str>>,
}

/// Which packets the user wants.
#[derive(Debug, Clone, Copy)]
pub enum PacketChoice<'a> {
    /// All that concern Kafka.
    All(&'a KafkaTraffic),
    /// Those of them that a filter selects: the connections of the messages that match, and those without messages that
    /// it names. Packets outside of its range of time are left out.
    Filter { traffic: &'a KafkaTraffic, filter: &'a Filter, matches: &'a [u64] },
    /// The connections of some messages, within the range of time of a filter if there is one.
    Messages { numbers: &'a [u64], period: Option<&'a Filter> },
}

/// A choice that is applied to the packets of an index so far.
pub(super) struct Chosen<'a> {
    pub(super) first: u64,
    pub(super) last: u64,
    /// No more messages are added to the index.
    pub(super) is_final: bool,
    pub(super) streams: StreamSet,
    pub(super) fragments: Fragments,
    host_names: Option<&'a HashSet<Box<str>>>,
    /// A packet must also be among these.
    selection: PacketSelection<'a>,
}

impl<'a> Chosen<'a> {
    pub(super) fn new(index: &MessageIndex<'_>, choice: &PacketChoice<'a>) -> io::Result<Self> {
        // In this order, a finished index has all of its packets.
        let is_final = index.status().finished;
        let (first, last) = (index.forgotten().packets + 1, index.packet_count());
        let (streams, host_names, selection) = match *choice {
            PacketChoice::All(traffic) => (traffic.streams.clone(), Some(&traffic.host_names), PacketSelection::All),
            PacketChoice::Filter { traffic, filter, matches } => {
                (traffic.streams.clone(), Some(&traffic.host_names), PacketSelection::Filter { filter, matches })
            }
            PacketChoice::Messages { numbers, period } => {
                let selection = period.map(|filter| PacketSelection::Filter { filter, matches: numbers });
                (streams_of(index, numbers), None, selection.unwrap_or(PacketSelection::All))
            }
        };
        let fragments = Fragments::find(index, &streams, first..last + 1)?;
        Ok(Self { first, last, is_final, streams, fragments, host_names, selection })
    }

    /// Whether it has all traffic that concerns Kafka.
    pub(super) fn is_all(&self) -> bool {
        self.host_names.is_some() && matches!(self.selection, PacketSelection::All)
    }

    /// Whether its connections may be cut to a range of time.
    pub(super) fn has_period(&self) -> bool {
        matches!(self.selection, PacketSelection::Filter { filter, .. } if !filter.conditions_on(&Field::Time).is_empty())
    }

    /// The chosen packets among some numbers. `foreign` counts the others if nothing narrows the choice.
    pub(super) fn packets(
        &self,
        index: &MessageIndex<'_>,
        cursor: &mut PacketCursor<'_, '_>,
        numbers: Range<u64>,
        foreign: &mut u64,
    ) -> io::Result<Vec<PacketEntry>> {
        let selected = match self.selection {
            PacketSelection::All => None,
            selection => Some(index.select_packets(selection, numbers.clone())),
        };
        let is_selected = |number| selected.as_ref().is_none_or(|selected| selected.binary_search(&number).is_ok());
        let mut packets = Vec::new();
        for number in numbers {
            let Some(packet) = cursor.entry(number) else {
                if number <= index.forgotten().packets {
                    return Err(refusal("the oldest packets were dropped while they were saved"));
                }
                continue;
            };
            let is_chosen = match self.fragments.datagram_of(number) {
                // Only the fragment that completes it has a connection.
                Some(last) => !index.select_packets(self.selection, last..last + 1).is_empty(),
                None => is_selected(number) && self.concerns_kafka(&packet, cursor)?,
            };
            if is_chosen {
                packets.push(packet);
            } else if self.is_all() {
                *foreign += 1;
            }
        }
        Ok(packets)
    }

    fn concerns_kafka(&self, packet: &PacketEntry, cursor: &mut PacketCursor<'_, '_>) -> io::Result<bool> {
        if self.streams.has(packet) || self.fragments.is_stray(packet.number()) {
            return Ok(true);
        }
        let Some(names) = self.host_names.filter(|names| !names.is_empty() && !packet.has_segment()) else {
            return Ok(false);
        };
        let mut bytes = Vec::new();
        read(cursor, packet, &mut bytes)?;
        let notice = Notice::of(&packet.with(&bytes)).map(|notice| notice.kind);
        Ok(matches!(notice, Some(NoticeKind::Lookup { name, .. }) if names.contains(&name)))
    }
}

fn streams_of(index: &MessageIndex<'_>, numbers: &[u64]) -> StreamSet {
    let entries = numbers.iter().filter_map(|number| index.entry(*number));
    let connections: HashSet<ConnectionId> = entries.map(|entry| entry.connection).collect();
    index.streams_where(&|connection, _| connection.is_some_and(|connection| connections.contains(&connection)))
}

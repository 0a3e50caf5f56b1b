//! Reads the packets of connections again, to copy them.

use std::net::SocketAddr;
use std::ops::Range;
use std::sync::Arc;

use foldhash::{HashMap, HashSet};
use kafkascope_base::time::Time;
use kafkascope_traffic::capture::{LinkType, Location, Packet, PacketDirection, Source};
use kafkascope_traffic::conversation::Chunk;
use kafkascope_traffic::stream::ConnectionId;

use super::finder::MessageFinder;
use super::read::PacketBuffer;
use super::store::Stored;
use crate::page::Page;
use crate::read::read_comments;
use crate::window::Window;
use crate::{Entry, IndexError, MessageIndex};

/// Some TCP streams of an index, on both sides of NAT.
#[derive(Debug, Clone, Default)]
pub struct StreamSet {
    /// By Wireshark's numbers.
    numbers: HashSet<u32>,
    /// Their connections. An attempt to connect has none.
    pub connections: HashSet<ConnectionId>,
}

/// A packet without its bytes.
#[derive(Debug, Clone, Copy)]
pub struct PacketEntry(Stored);

/// What is known of the payload of a segment. Ranges count from its start.
#[derive(Debug, Default)]
pub struct Payload {
    /// The bytes of messages, in order. Ciphertext has none.
    pub pieces: Vec<Piece>,
    /// What it has of the handshake with a proxy, without credentials.
    pub proxy_handshake: Vec<u8>,
    /// Its connection is encrypted.
    pub is_tls: bool,
    /// How many bytes continue a TLS record, if that is known.
    pub continued: Option<u32>,
}

/// Bytes of a message in a segment.
#[derive(Debug, Clone)]
pub struct Piece {
    pub message: u64,
    /// Where the first byte is in the message.
    pub offset: usize,
    pub bytes: Range<usize>,
}

/// Reads packets, fastest in ascending order.
#[derive(Debug)]
pub struct PacketCursor<'i, 'p> {
    index: &'i MessageIndex<'p>,
    sources: Arc<[Source]>,
    buffer: PacketBuffer,
    window: Window,
    finder: MessageFinder,
    /// The page of the index that has the most recently requested message.
    page: Option<Arc<Page>>,
}

impl StreamSet {
    /// Whether a packet is a segment of one of them, or an ICMP error about one.
    pub fn has(&self, packet: &PacketEntry) -> bool {
        packet.0.stream.is_some_and(|stream| self.numbers.contains(&stream))
    }

    pub fn is_empty(&self) -> bool {
        self.numbers.is_empty()
    }
}

impl PacketEntry {
    pub fn number(&self) -> u64 {
        self.0.number
    }

    pub fn time(&self) -> Time {
        self.0.time
    }

    pub fn place(&self) -> Location {
        self.0.place
    }

    pub fn link(&self) -> LinkType {
        self.0.link
    }

    pub fn direction(&self) -> Option<PacketDirection> {
        self.0.direction
    }

    pub fn original_length(&self) -> u32 {
        self.0.original_length
    }

    /// Whether it has a TCP segment, or completes one that came in fragments.
    pub fn has_segment(&self) -> bool {
        self.0.segment.is_some()
    }

    /// The packet with its bytes, for parsing them.
    pub fn with<'a>(&self, bytes: &'a [u8]) -> Packet<'a> {
        Packet::again(self.0.link, bytes, self.0.original_length)
    }
}

impl MessageIndex<'_> {
    /// The streams of which a connection is wanted. A stream without one is asked for by its endpoints alone.
    pub fn streams_where(&self, is_wanted: &dyn Fn(Option<ConnectionId>, [SocketAddr; 2]) -> bool) -> StreamSet {
        // Nothing may wait for the other lock while this one is held.
        let store = self.packets();
        let mut originals: HashMap<u32, ([SocketAddr; 2], Vec<ConnectionId>)> = HashMap::default();
        let mut copies = Vec::new();
        for (number, stream) in store.streams() {
            match stream.original {
                Some((original, _)) => copies.push((number, original)),
                None => _ = originals.insert(number, (stream.ends, stream.connections().collect())),
            }
        }
        drop(store);
        let mut set = StreamSet::default();
        for (number, (ends, connections)) in originals {
            let is_wanted = match connections.as_slice() {
                [] => is_wanted(None, ends),
                all => all.iter().any(|connection| is_wanted(Some(*connection), ends)),
            };
            if is_wanted {
                set.numbers.insert(number);
                set.connections.extend(connections);
            }
        }
        copies.retain(|(_, original)| set.numbers.contains(original));
        set.numbers.extend(copies.into_iter().map(|(number, _)| number));
        set
    }

    /// Whether the index has a message of a connection.
    pub fn has_messages(&self, connection: ConnectionId) -> bool {
        self.state().connections.contains_key(&connection)
    }

    /// Whether the messages of a connection were decrypted.
    pub fn is_decrypted(&self, connection: ConnectionId) -> bool {
        self.state().connections.get(&connection).is_some_and(|endpoints| endpoints.tls.is_some())
    }

    pub fn has_packet_comments(&self) -> bool {
        !self.state().comments.is_empty()
    }

    /// Whether all packets were generated from messages, as those of a slice are.
    pub fn has_only_generated_packets(&self) -> bool {
        self.packets().are_generated.iter().all(|is_generated| *is_generated)
    }
}

impl<'i, 'p> PacketCursor<'i, 'p> {
    /// It may miss the messages that are added to the index afterwards.
    pub fn new(index: &'i MessageIndex<'p>) -> Self {
        let sources = index.state().sources.clone();
        let (buffer, window) = (PacketBuffer::sequential(), Window::enabled());
        Self { index, sources, buffer, window, finder: MessageFinder::default(), page: None }
    }

    /// `None` if no packet has this number, or it is forgotten.
    pub fn entry(&mut self, number: u64) -> Option<PacketEntry> {
        self.buffer.stored(self.index, number).filter(Stored::is_packet).map(PacketEntry)
    }

    /// Replaces `bytes` with those of a packet.
    ///
    /// # Errors
    /// If the capture no longer contains it.
    pub fn read(&mut self, PacketEntry(packet): &PacketEntry, bytes: &mut Vec<u8>) -> Result<(), IndexError> {
        bytes.resize(packet.length as usize, 0);
        self.window.read_at(&self.sources, packet.place, bytes)
    }

    /// They can contain any characters.
    ///
    /// # Errors
    /// As [`PacketCursor::read`].
    pub fn comments(&self, packet: &PacketEntry) -> Result<Vec<String>, IndexError> {
        let state = self.index.state();
        let found = state.comments.binary_search_by_key(&packet.number(), |comments| comments.packet).ok();
        let place = found.and_then(|position| state.comments.get(position)).map(|comments| comments.place);
        drop(state);
        read_comments(&self.sources, place.as_slice())
    }

    /// Describes the payload of a segment. `bytes` are those of its packet, or of the last fragment.
    pub fn payload(&mut self, PacketEntry(packet): &PacketEntry, bytes: &[u8]) -> Payload {
        let Some(tcp) = self.index.tcp_in(packet, bytes) else { return Payload::default() };
        let cargo = self.index.cargo(packet, &tcp.header, &mut self.finder);
        let plain_parts = if cargo.is_tls { &[] } else { &cargo.parts[..] };
        let pieces = plain_parts.iter().map(|part| Piece {
            message: part.message,
            offset: part.offset as usize,
            bytes: part.bytes.start as usize..part.bytes.end as usize,
        });
        Payload {
            pieces: pieces.collect(),
            is_tls: cargo.is_tls && !cargo.is_unencrypted,
            continued: packet.segment.and_then(|segment| segment.continued),
            proxy_handshake: cargo.proxy_handshake,
        }
    }

    /// How many of some bytes of a packet are those of its piece of a message. Those after a gap in the message don't
    /// count. Nor do any if one differs, as in a retransmission with other bytes: the equal ones would tell something
    /// about the others.
    ///
    /// # Errors
    /// As [`PacketCursor::read`].
    pub fn matching_length(&mut self, packet: &PacketEntry, piece: &Piece, own: &[u8]) -> Result<usize, IndexError> {
        self.turn_to(piece.message);
        let Some((record, chunks)) = self.page.as_ref().and_then(|page| page.get(piece.message)) else { return Ok(0) };
        let start = record.stream_offset + piece.offset as u64;
        let end = (start + own.len() as u64).min(record.stream_offset + record.frame_length);
        let earlier = chunks.partition_point(|chunk| chunk.end <= start);
        let overlapping = chunks.iter().skip(earlier).take_while(|chunk| chunk.start < end);
        // A chunk from IP fragments has the number of the last one, but is stored elsewhere.
        let is_own = |chunk: &Chunk| chunk.packet == packet.number() && chunk.place.source == packet.place().source;
        let mut original = Vec::new();
        for Chunk { start: chunk_start, end: chunk_end, place, .. } in overlapping.filter(|chunk| !is_own(chunk)) {
            let (from, to) = (start.max(*chunk_start), end.min(*chunk_end));
            original.resize(to.saturating_sub(from) as usize, 0);
            crate::window::read_at(&self.sources, place.after(from - chunk_start), &mut original)?;
            if !own.get((from - start) as usize..).is_some_and(|own| own.starts_with(&original)) {
                return Ok(0);
            }
        }
        Ok(end.saturating_sub(start) as usize)
    }

    /// A message, and the origin of its first byte.
    pub fn start_of(&mut self, message: u64) -> Option<(Entry, Chunk)> {
        self.turn_to(message);
        let (record, chunks) = self.page.as_ref()?.get(message)?;
        Some((record.entry, *chunks.first()?))
    }

    fn turn_to(&mut self, message: u64) {
        if self.page.as_ref().is_none_or(|page| !page.contains(message)) {
            self.page = self.index.state().page(message);
        }
    }
}

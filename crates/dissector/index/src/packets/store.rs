//! What the index remembers of packets: where their bytes are, and what these don't show.

use foldhash::{HashMap, HashSet};
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::Side;
use kafkascope_traffic::capture::{LinkType, Location, Packet, PacketDirection, Segment};
use kafkascope_traffic::stream::{Anchor, ConnectionId, Direction, Notes, TlsTrace, Trace, Traced};

use super::log::{BLOCK, Log};
use super::segment::{Header, Placed};
use super::stream::Stream;
use super::streams::Streams;
use super::tls_records::{TlsRecord, TlsRecords};
use crate::Forgotten;
use crate::footprint::footprint;

#[derive(Debug, Default)]
pub(crate) struct PacketStore {
    packets: Log<12>,
    /// Readers see this many, as they do in the status.
    pub(crate) visible: u64,
    /// For each capture, whether `slice` has written it.
    pub(crate) are_generated: Vec<bool>,
    /// The packets up to this number can't be read any more.
    pub(super) forgotten: u64,
    streams: Streams,
    /// Segments from IP fragments: their last packet, and the columns of a [`Header`].
    reassembled: Log<5>,
    last_header: Header,
    /// For each page of messages that a stream has some in: the stream offset and the number of the first.
    marks: HashMap<(ConnectionId, Side), Log<2>>,
    /// For each connection with TLS, forward and backward: the offsets of the ciphertext and of the plaintext of each
    /// decrypted record, and its length.
    records: HashMap<ConnectionId, [Log<3>; 2]>,
    /// Those of these connections whose cipher suite doesn't encrypt.
    unencrypted: HashSet<ConnectionId>,
    /// Forward and backward, without credentials.
    proxy_handshakes: HashMap<ConnectionId, [Box<[u8]>; 2]>,
}

/// The numbers of TLS records of each connection at some time, forward and backward.
#[derive(Debug)]
pub(crate) struct RecordCounts(HashMap<ConnectionId, [u64; 2]>);

/// A packet.
#[derive(Debug, Clone, Copy)]
pub(super) struct Stored {
    pub(super) number: u64,
    pub(super) time: Time,
    pub(super) place: Location,
    pub(super) link: LinkType,
    pub(super) direction: Option<PacketDirection>,
    pub(super) length: u32,
    pub(super) original_length: u32,
    /// That of its segment, or the one that an ICMP error is about.
    pub(super) stream: Option<u32>,
    pub(super) segment: Option<Placed>,
}

impl Stored {
    /// Fills a number before this packet that another block has taken. No packet starts at offset 0 of its file.
    fn other_block(&self, number: u64) -> Self {
        let place = Location { offset: 0, ..self.place };
        Self { number, place, length: 0, original_length: 0, stream: None, segment: None, ..*self }
    }

    pub(super) fn is_packet(&self) -> bool {
        self.place.offset > 0
    }

    /// The columns that change most come first.
    fn columns(&self) -> [u64; 12] {
        let (time, segment) = (self.time.nanoseconds(), self.segment);
        [
            // Most captures count microseconds.
            time.div_euclid(1000).cast_unsigned(),
            self.place.offset,
            self.length.into(),
            self.stream.map_or(0, |stream| u64::from(stream) + 1) << 2
                | segment.map_or(0, |segment| 1 + u64::from(segment.is_from_first)),
            time.rem_euclid(1000).cast_unsigned(),
            self.place.source.into(),
            segment.map_or(0, |segment| segment.notes.0.into()),
            segment.and_then(|segment| segment.continued).map_or(0, |bytes| u64::from(bytes) + 1),
            self.original_length.saturating_sub(self.length).into(),
            segment.map_or(0, |segment| segment.lap),
            u64::from(self.link.0) | self.direction.map_or(0, |direction| direction as u64) << u16::BITS,
            self.place.interface.0.into(),
        ]
    }

    fn from_columns(number: u64, columns: [u64; 12]) -> Self {
        let [micro, offset, length, stream, nano, source, notes, continued, cut, lap, link, interface] = columns;
        let mut place = Location { capture: source as u16, ..Location::new(source as u16, offset) };
        place.interface.0 = interface as u32;
        Self {
            number,
            time: Time::from_nanoseconds(micro.wrapping_mul(1000).wrapping_add(nano).cast_signed()),
            place,
            link: LinkType(link as u16),
            direction: PacketDirection::of_flags((link >> u16::BITS) as u32),
            length: length as u32,
            original_length: (length + cut) as u32,
            stream: (stream >> 2).checked_sub(1).map(|stream| stream as u32),
            segment: (stream & 3 != 0).then(|| Placed {
                is_from_first: stream & 3 == 2,
                notes: Notes(notes as u16),
                lap,
                continued: continued.checked_sub(1).map(|bytes| bytes as u32),
            }),
        }
    }
}

impl PacketStore {
    pub(crate) fn add(&mut self, traced: Traced<'_>) {
        match traced {
            Traced::Segment(packet, segment, trace) => self.add_segment(packet, segment, trace),
            Traced::Other(packet, stream) => self.push(packet, stream, None),
            Traced::Reassembled(bytes) => {
                let Header { sequence, acknowledgment, length, .. } = self.last_header;
                let [a, b, c, d] = [sequence, acknowledgment, u32::from_be_bytes(bytes), length].map(u64::from);
                self.reassembled.push([self.packets.len(), a, b, c, d]);
            }
            Traced::Anchor(anchor) => {
                if let Some(stream) = self.streams.get_mut(anchor.stream) {
                    stream.set_anchor(anchor);
                }
            }
            Traced::ProxyHandshake(connection, bytes) => {
                self.proxy_handshakes.insert(connection, bytes.map(Box::from));
            }
            Traced::Tls(connection, TlsTrace::Unencrypted) => _ = self.unencrypted.insert(connection),
            Traced::Tls(connection, trace) => {
                let [forward, backward] = self.records.entry(connection).or_default();
                if let TlsTrace::Decrypted { direction, encrypted, plain, length } = trace {
                    let record = TlsRecord { encrypted_start: encrypted, plain_start: plain, length };
                    if direction == Direction::Forward { forward } else { backward }.push(record.row());
                }
            }
        }
    }

    fn add_segment(&mut self, packet: &Packet<'_>, segment: &Segment<'_>, trace: Trace) {
        self.last_header = Header::new(segment, [0; 4]);
        let stream = self.streams.get_or_create(trace.stream, || Stream::new(segment, trace.is_from_first));
        let placed = stream.map(|stream| stream.add(packet, segment, trace));
        self.push(packet, Some(trace.stream), placed);
    }

    fn push(&mut self, packet: &Packet<'_>, stream: Option<u32>, segment: Option<Placed>) {
        let Packet { number, time, place, link, original_length, .. } = *packet;
        let length = packet.data.len() as u32;
        let direction = packet.comments.direction();
        let stored = Stored { number, time, place, link, direction, length, original_length, stream, segment };
        for skipped in self.packets.len() + 1..number {
            self.packets.push(stored.other_block(skipped).columns());
        }
        self.packets.push(stored.columns());
    }

    /// Notes the first message of a stream in a page.
    pub(crate) fn mark(&mut self, stream: (ConnectionId, Side), offset: u64, message: u64) {
        let marks = self.marks.entry(stream).or_default();
        if marks.last().is_none_or(|[last, _]| last < offset) {
            marks.push([offset, message]);
        }
    }

    pub(crate) fn publish(&mut self) {
        self.visible = self.packets.len();
    }

    /// The time of the last visible packet.
    pub(crate) fn last_time(&self) -> Option<Time> {
        self.get(self.visible).map(|packet| packet.time)
    }

    /// What [`PacketStore::forget`] needs to forget the packets so far.
    pub(crate) fn counts(&self) -> RecordCounts {
        RecordCounts(
            self.records.iter().map(|(connection, logs)| (*connection, logs.each_ref().map(Log::len))).collect(),
        )
    }

    /// Drops what only the forgotten packets need. `has_messages` says whether the index still has a connection.
    pub(crate) fn forget(
        &mut self,
        forgotten: &Forgotten,
        RecordCounts(counts): &RecordCounts,
        has_messages: impl Fn(&ConnectionId) -> bool,
    ) {
        self.forgotten = forgotten.packets;
        self.packets.forget_first(forgotten.packets);
        self.reassembled.forget_while(|[packet, ..]| *packet <= forgotten.packets);
        self.streams.forget(forgotten.packets);
        self.marks.retain(|(connection, _), _| has_messages(connection));
        for marks in self.marks.values_mut() {
            marks.forget_while(|[_, message]| *message <= forgotten.messages);
        }
        let connections: HashSet<ConnectionId> = self.streams().flat_map(|(_, stream)| stream.connections()).collect();
        self.unencrypted.retain(|connection| connections.contains(connection));
        self.proxy_handshakes.retain(|connection, _| connections.contains(connection));
        self.records.retain(|connection, _| connections.contains(connection));
        for (connection, logs) in &mut self.records {
            for (log, count) in logs.iter_mut().zip(counts.get(connection).into_iter().flatten()) {
                log.forget_first(*count);
            }
        }
    }

    /// The visible packets of the block that has a number.
    pub(super) fn block(&self, number: u64) -> impl Iterator<Item = Stored> {
        let block = number.saturating_sub(1) / BLOCK;
        let numbers = (block * BLOCK + 1..=self.visible).take(BLOCK as usize);
        let rows = numbers.zip(self.packets.rows(block as usize)).filter(|(number, _)| *number > self.forgotten);
        rows.map(|(number, columns)| Stored::from_columns(number, columns))
    }

    pub(super) fn get(&self, number: u64) -> Option<Stored> {
        self.block(number).find(|packet| packet.number == number)
    }

    pub(super) fn stream(&self, number: u32) -> Option<&Stream> {
        self.streams.get(number)
    }

    /// All streams with their numbers, in no particular order.
    pub(super) fn streams(&self) -> impl Iterator<Item = (u32, &Stream)> {
        self.streams.iter()
    }

    /// The stream that has the connection of a stream: itself, or the one on the other side of NAT.
    pub(super) fn original(&self, number: u32) -> u32 {
        self.stream(number).and_then(|stream| stream.original).map_or(number, |(original, _)| original)
    }

    /// The connection of a packet, and the direction of its segment.
    pub(super) fn route(&self, packet: &Stored) -> Option<(Anchor, Direction)> {
        let own = self.stream(packet.stream?)?;
        let (stream, is_flipped) = match own.original {
            Some((original, is_flipped)) => (self.stream(original)?, is_flipped),
            None => (own, false),
        };
        let anchor = stream.anchor(packet.number)?;
        let is_from_first = packet.segment.is_some_and(|segment| segment.is_from_first) != is_flipped;
        Some((
            anchor,
            if is_from_first == anchor.is_initiator_first { Direction::Forward } else { Direction::Backward },
        ))
    }

    /// The header of the segment that a fragment has completed.
    pub(super) fn reassembled(&self, number: u64) -> Option<Header> {
        let row = self.reassembled.seek(|row| row[0] <= number).next().filter(|row| row[0] == number)?;
        let [_, sequence, acknowledgment, bytes, length] = row.map(|column| column as u32);
        Some(Header { sequence, acknowledgment, flags_and_window: bytes.to_be_bytes(), length })
    }

    pub(super) fn marks(&self, stream: (ConnectionId, Side)) -> Option<&Log<2>> {
        self.marks.get(&stream)
    }

    /// `None` if the connection doesn't use TLS.
    pub(super) fn records(&self, connection: ConnectionId, direction: Direction) -> Option<TlsRecords<'_>> {
        let [forward, backward] = self.records.get(&connection)?;
        Some(TlsRecords(if direction == Direction::Forward { forward } else { backward }))
    }

    pub(super) fn is_unencrypted(&self, connection: ConnectionId) -> bool {
        self.unencrypted.contains(&connection)
    }

    /// It is empty if the connection has none.
    pub(super) fn proxy_handshake(&self, connection: ConnectionId, direction: Direction) -> &[u8] {
        let Some([forward, backward]) = self.proxy_handshakes.get(&connection) else { return &[] };
        if direction == Direction::Forward { forward } else { backward }
    }

    pub(crate) fn memory(&self) -> usize {
        let logs = self.marks.values().map(Log::memory).chain(self.records.values().flatten().map(Log::memory));
        logs.sum::<usize>()
            + self.packets.memory()
            + self.reassembled.memory()
            + self.streams.memory()
            + self.proxy_handshakes.values().flatten().map(|bytes| bytes.len()).sum::<usize>()
            + footprint::<(ConnectionId, [Box<[u8]>; 2])>(self.proxy_handshakes.len())
            + footprint::<((ConnectionId, Side), Log<2>)>(self.marks.len())
            + footprint::<(ConnectionId, [Log<3>; 2])>(self.records.len())
    }
}

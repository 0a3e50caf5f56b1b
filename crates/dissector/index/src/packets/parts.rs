//! Relates the bytes of segments to those of messages, by their offsets in streams. So it doesn't matter whether
//! reassembly has used a segment or a copy of it.

use std::ops::Range;
use std::sync::Arc;

use kafkascope_protocol::protocol::Side;
use kafkascope_traffic::stream::{Direction, Notes};

use super::finder::MessageFinder;
use super::read::{PacketBuffer, Tcp};
use super::segment::{Header, LAP_BITS};
use super::store::Stored;
use super::tls_records::TlsRecord;
use super::{RST, SYN};
use crate::MessageIndex;

/// How many packets before the end of a TLS record its other bytes are searched in.
const MAX_DISTANCE: u64 = 1 << 16;

/// Bytes of a message in a segment.
#[derive(Debug, Clone)]
pub(super) struct Part {
    pub(super) message: u64,
    /// Such as `Produce request`.
    pub(super) name: Arc<str>,
    /// Size of the whole message.
    pub(super) size: u64,
    /// Where the first byte is in the message.
    pub(super) offset: u32,
    /// Where the bytes or their ciphertext are in the payload.
    pub(super) bytes: Range<u32>,
}

/// What a segment carries.
#[derive(Debug, Default)]
pub(super) struct Cargo {
    pub(super) is_tls: bool,
    /// Its cipher suite leaves the data readable.
    pub(super) is_unencrypted: bool,
    /// What its payload starts with of the handshake with a proxy, without credentials.
    pub(super) proxy_handshake: Vec<u8>,
    /// In the order of the payload.
    pub(super) parts: Vec<Part>,
}

/// Bytes of a segment that follow each other in the stream of messages too.
struct Piece {
    /// Their offsets in the stream of messages.
    plain: Range<u64>,
    /// The offset of the first one in the TCP stream.
    tcp_start: u64,
}

impl Piece {
    /// The data of a record within some offsets of the TCP stream.
    fn of_record(record: TlsRecord, segment: Range<u64>) -> Option<Self> {
        let start = segment.start.max(record.encrypted_start);
        let end = segment.end.min(record.encrypted_start + record.length);
        let plain_offset = |tcp_offset: u64| record.plain_start + (tcp_offset - record.encrypted_start);
        (start < end).then(|| Self { plain: plain_offset(start)..plain_offset(end), tcp_start: start })
    }
}

/// The stream offset of a payload. It is negative for bytes before the first that reassembly has used.
fn offset_of(packet: &Stored, header: &Header, start: u32) -> i64 {
    let near = packet.segment.map_or(0, |segment| segment.lap << LAP_BITS);
    let relative = header.sequence.wrapping_add(header.has(SYN).into()).wrapping_sub(start);
    near.cast_signed() + i64::from(relative.wrapping_sub(near as u32).cast_signed())
}

fn start_of([forward, backward]: [Option<u32>; 2], direction: Direction) -> Option<u32> {
    if direction == Direction::Forward { forward } else { backward }
}

impl MessageIndex<'_> {
    pub(super) fn cargo(&self, packet: &Stored, header: &Header, finder: &mut MessageFinder) -> Cargo {
        let Some((anchor, direction)) = self.packets().route(packet) else { return Cargo::default() };
        let broker = self.state().connections.get(&anchor.connection).map(|endpoints| endpoints.broker);
        let store = self.packets();
        let records = store.records(anchor.connection, direction);
        let mut cargo = Cargo { is_tls: records.is_some(), ..Cargo::default() };
        cargo.is_unencrypted = cargo.is_tls && store.is_unencrypted(anchor.connection);
        let start = start_of(anchor.starts, direction);
        if let Some(first) = start.and_then(|start| usize::try_from(offset_of(packet, header, start)).ok()) {
            let rest = store.proxy_handshake(anchor.connection, direction).get(first..).unwrap_or_default();
            cargo.proxy_handshake = rest.iter().take(header.length as usize).copied().collect();
        }
        // The byte of a keep-alive is arbitrary, and a RST may have an error text.
        let is_probe = packet.segment.is_some_and(|segment| segment.notes.has(Notes::KEEP_ALIVE));
        let has_data = header.length > 0 && !is_probe && !header.has(RST);
        let (Some(broker), Some(start), true) = (broker, start, has_data) else {
            return cargo;
        };
        let is_to_broker = (direction == Direction::Forward) == (broker == anchor.responder);
        let stream = (anchor.connection, if is_to_broker { Side::Request } else { Side::Response });
        let first = offset_of(packet, header, start);
        let [from, to] = [first, first + i64::from(header.length)].map(|offset| offset.max(0).cast_unsigned());
        let pieces: Vec<Piece> = match records {
            None => vec![Piece { plain: from..to, tcp_start: from }],
            Some(records) => records
                .seek(|record| record.encrypted_start <= from)
                .take_while(|record| record.encrypted_start < to)
                .filter_map(|record| Piece::of_record(record, from..to))
                .collect(),
        };
        drop(store);

        for Piece { plain: piece, tcp_start } in pieces {
            let at = |offset: u64| ((tcp_start + (offset - piece.start)).cast_signed() - first).cast_unsigned() as u32;
            for message in finder.find(self, stream, &piece) {
                let (start, end) = (piece.start.max(message.offsets.start), piece.end.min(message.offsets.end));
                if start < end {
                    cargo.parts.push(Part {
                        message: message.number,
                        name: Arc::clone(&message.name),
                        size: message.size,
                        offset: (start - message.offsets.start) as u32,
                        bytes: at(start)..at(end),
                    });
                }
            }
        }
        cargo
    }

    /// The packet that carried a byte of a message, and where the byte is in it. For a decrypted byte, that is the
    /// place of its ciphertext. For a byte of an IP fragment, it is the start of the packet that completes the datagram.
    pub fn packet_with(&self, message: u64, offset: u32) -> Option<(u64, u32)> {
        let page = self.state().page(message)?;
        let (record, chunks) = page.get(message)?;
        let wanted = record.stream_offset + u64::from(offset);
        let chunk = chunks.get(chunks.partition_point(|it| it.end <= wanted)).filter(|it| it.start <= wanted)?;
        let last = self.packets().get(chunk.packet)?;
        if chunk.tls_record > 0 {
            return self.packet_with_ciphertext(&last, wanted).or(Some((last.number, 0)));
        }
        let at = chunk.place.after(wanted - chunk.start).offset.checked_sub(last.place.offset);
        Some((last.number, at.filter(|_| chunk.place.source == last.place.source).unwrap_or(0) as u32))
    }

    /// Chunks of plaintext only have the `last` packet of their record.
    fn packet_with_ciphertext(&self, last: &Stored, wanted: u64) -> Option<(u64, u32)> {
        let route @ (anchor, direction) = self.packets().route(last)?;
        let record = {
            let store = self.packets();
            store.records(anchor.connection, direction)?.seek(|record| record.plain_start <= wanted).next()?
        };
        let wanted = (record.encrypted_start + wanted.checked_sub(record.plain_start)?).cast_signed();
        let (start, mut buffer) = (start_of(anchor.starts, direction)?, PacketBuffer::default());
        // The last bytes of a record may have overtaken others.
        let earlier = (last.number.saturating_sub(MAX_DISTANCE)..=last.number).rev();
        earlier.chain(last.number + 1..last.number + MAX_DISTANCE).find_map(|number| {
            let packet = buffer.stored(self, number).filter(|packet| packet.segment.is_some())?;
            self.packets().route(&packet).filter(|other| *other == route)?;
            let Tcp { header, payload, .. } = buffer.tcp(self, &packet).ok()??;
            let at =
                u32::try_from(wanted - offset_of(&packet, &header, start)).ok().filter(|at| *at < header.length)?;
            Some((number, payload.map_or(0, |payload| payload + at))).filter(|(_, at)| *at < packet.length)
        })
    }
}

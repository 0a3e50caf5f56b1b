//! Relates the bytes of segments to those of messages, by their offsets in streams. So it doesn't matter whether
//! reassembly has used a segment or a copy of it.

use std::ops::Range;
use std::rc::Rc;

use kafkascope_protocol::protocol::Side;
use kafkascope_traffic::stream::{Direction, Notes};

use super::finder::MessageFinder;
use super::read::{PacketBuffer, Tcp};
use super::segment::{Header, LAP_BITS};
use super::store::Stored;
use super::{RST, SYN};
use crate::MessageIndex;

/// How many packets before the end of a TLS record its other bytes are searched in.
const MAX_DISTANCE: u64 = 1 << 16;

/// Bytes of a message in a segment.
#[derive(Debug, Clone)]
pub(super) struct Part {
    pub(super) message: u64,
    /// Such as `Produce request`.
    pub(super) name: Rc<str>,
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
        // Ranges of the stream of messages, and where each starts in the TCP stream.
        let pieces: Vec<(Range<u64>, u64)> = match records {
            None => vec![(from..to, from)],
            Some(records) => {
                let records = records.seek(|record| record[0] <= from).take_while(|record| record[0] < to);
                let piece = |[encrypted, plain, length]: [u64; 3]| {
                    let (start, end) = (from.max(encrypted), to.min(encrypted + length));
                    (start < end).then(|| (plain + (start - encrypted)..plain + (end - encrypted), start))
                };
                records.filter_map(piece).collect()
            }
        };
        drop(store);

        for (piece, in_tcp) in pieces {
            let at = |offset: u64| ((in_tcp + (offset - piece.start)).cast_signed() - first).cast_unsigned() as u32;
            for message in finder.find(self, stream, &piece) {
                let (start, end) = (piece.start.max(message.offsets.start), piece.end.min(message.offsets.end));
                if start < end {
                    cargo.parts.push(Part {
                        message: message.number,
                        name: Rc::clone(&message.name),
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
        let [encrypted, plain, _] =
            self.packets().records(anchor.connection, direction)?.seek(|it| it[1] <= wanted).next()?;
        let wanted = (encrypted + wanted.checked_sub(plain)?).cast_signed();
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

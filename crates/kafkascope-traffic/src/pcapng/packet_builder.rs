//! Generates packets from messages.

use std::net::{IpAddr, SocketAddr};

use etherparse::{IpNumber, Ipv4Header, Ipv6FlowLabel, Ipv6Header, TcpHeader};
use foldhash::{HashMap, HashMapExt};
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::Side;

use super::{Resolution, WrittenPacket, interface, packet, section_header};
use crate::capture::LinkType;
use crate::conversation::{ConnectionEvent, ConnectionEventKind, Message};
use crate::stream::ConnectionId;

/// Writes selected messages to a capture file that any tool can read, as synthetic TCP packets.
///
/// - Connections start with a handshake at the time of their first packet. Their streams only have the bytes of the
///   written messages. Addresses, ports, timestamps and payloads are from the original capture, other header fields
///   aren't.
/// - Messages are segmented as in the original capture. The packets of a message are written together, so timestamps
///   may be out of order.
/// - Bytes missing from the original capture are missing here too: packets have their original length, but end after
///   the headers. Bytes captured after such a gap are written if they are passed in.
/// - If the start of a message was inferred, it follows a gap of one byte, so that other readers resynchronize too.
///   This doesn't apply to unmatched responses, where only the API was inferred.
#[derive(Debug)]
pub struct PacketBuilder {
    connections: HashMap<ConnectionId, Streams>,
    /// The last packet of the previous message, and the comments written with it.
    last: (u64, Vec<String>),
}

/// The next sequence numbers of a connection.
#[derive(Debug, Clone, Copy)]
struct Streams {
    client: u32,
    broker: u32,
}

/// Maximum payload of an IPv4 or IPv6 packet.
const MAX_PAYLOAD: u32 = u16::MAX as u32 - 40;
const WINDOW: u16 = u16::MAX;

/// The type of a segment, which determines its flags.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    Syn,
    SynAck,
    Ack,
    Data,
    Fin,
    Reset,
}

impl PacketBuilder {
    /// Creates a writer and writes the file header.
    pub fn new(out: &mut Vec<u8>) -> Self {
        let comment = "Synthetic packets generated from Kafka messages. Addresses, ports, timestamps and payloads are \
                       from the original capture, other header fields aren't.";
        section_header(out, Some(comment), Some(concat!("kafkascope ", env!("CARGO_PKG_VERSION"))));
        interface(out, LinkType::RAW, Resolution::Nanoseconds);
        Self { connections: HashMap::new(), last: (0, Vec::new()) }
    }

    /// Writes the packets of a message. `frame` replaces the one of the message; if it is shorter, the rest counts as
    /// not captured. `after_gap` has the bytes that were captured after a gap in the message, or is empty to omit them.
    /// `comments` are those of the original packets.
    pub fn message(
        &mut self,
        out: &mut Vec<u8>,
        message: &Message<'_, '_>,
        frame: &[u8],
        after_gap: &[u8],
        comments: &[String],
    ) {
        let first = message.chunks.iter().map(|chunk| chunk.time).min().unwrap_or(message.time);
        let is_request = message.side() == Side::Request;
        let is_matched_response = message.request.is_some();
        let connection = message.connection;
        let mut segments = Segments { out, endpoints: [message.client, message.broker], comments: &[] };
        let streams = self.connections.entry(connection).or_insert_with(|| {
            let mut streams = segments.handshake(connection, first);
            if !is_request && !is_matched_response {
                // The request wasn't captured.
                segments.gap(&mut streams, Side::Request, 1, first);
            }
            streams
        });
        // For unmatched responses, the API was inferred, not the start.
        if message.inferred && (is_request || is_matched_response) {
            segments.gap(streams, message.side(), 1, first);
        }
        // Comments of a packet with several messages are only written once.
        let (previous, written) = std::mem::take(&mut self.last);
        let is_shared = message.packets.contains(&previous);
        let comments: Vec<String> =
            comments.iter().filter(|comment| !is_shared || !written.contains(comment)).cloned().collect();
        segments.comments = &comments;
        let frame_chunks = message.frame_chunks();
        let mut offset = message.stream_offset;
        for (mut bytes, chunks) in
            [(frame, frame_chunks), (after_gap, message.chunks.get(frame_chunks.len()..).unwrap_or_default())]
        {
            for chunk in chunks {
                let (data, rest) = bytes.split_at_checked((chunk.end - chunk.start) as usize).unwrap_or((bytes, &[]));
                bytes = rest;
                if data.is_empty() {
                    break;
                }
                segments.gap(streams, message.side(), chunk.start.saturating_sub(offset), chunk.time);
                for data in data.chunks(MAX_PAYLOAD as usize) {
                    segments.data(streams, message.side(), data, chunk.time);
                }
                offset = chunk.start + data.len() as u64;
            }
        }
        let end = message.stream_offset + message.size();
        segments.gap(streams, message.side(), end.saturating_sub(offset), message.time);
        let last = message.packets.last().copied().unwrap_or_default();
        let written = if is_shared && last == previous { [written, comments].concat() } else { comments };
        self.last = (last, written);
    }

    /// Writes the FIN or RST that closed the original connection.
    pub fn close(&mut self, out: &mut Vec<u8>, event: &ConnectionEvent) {
        let ConnectionEventKind::Closed { by: Some(side), is_reset } = event.kind else { return };
        let Some(mut streams) = event.connection.and_then(|id| self.connections.remove(&id)) else { return };
        let mut segments = Segments { out, endpoints: [event.client, event.broker], comments: &[] };
        segments.segment(side, if is_reset { Kind::Reset } else { Kind::Fin }, streams, &[], 0, event.time);
        if !is_reset {
            streams.advance(side, 1);
            let other = if side == Side::Request { Side::Response } else { Side::Request };
            segments.segment(other, Kind::Fin, streams, &[], 0, event.time);
        }
    }
}

/// Writes the segments of a connection.
struct Segments<'o, 'c> {
    out: &'o mut Vec<u8>,
    /// Client and broker.
    endpoints: [SocketAddr; 2],
    /// Comments for the next segment with data.
    comments: &'c [String],
}

impl Segments<'_, '_> {
    fn handshake(&mut self, connection: ConnectionId, time: Time) -> Streams {
        // Far from the sequence numbers of earlier connections on the same ports.
        let start = (connection.0 as u32).wrapping_mul(0x1000_0000);
        let streams = Streams { client: start.wrapping_add(1), broker: start.wrapping_add(1) };
        let zero = Streams { client: start, broker: start };
        self.segment(Side::Request, Kind::Syn, zero, &[], 0, time);
        self.segment(Side::Response, Kind::SynAck, Streams { client: streams.client, ..zero }, &[], 0, time);
        self.segment(Side::Request, Kind::Ack, streams, &[], 0, time);
        streams
    }

    fn data(&mut self, streams: &mut Streams, side: Side, bytes: &[u8], time: Time) {
        self.segment(side, Kind::Data, *streams, bytes, 0, time);
        streams.advance(side, bytes.len() as u32);
    }

    /// Writes packets without payload for bytes that weren't captured.
    fn gap(&mut self, streams: &mut Streams, side: Side, bytes: u64, time: Time) {
        let mut left = bytes;
        while left > 0 {
            let step = left.min(MAX_PAYLOAD.into()) as u32;
            self.segment(side, Kind::Data, *streams, &[], step as u16, time);
            streams.advance(side, step);
            left -= u64::from(step);
        }
    }

    /// Writes a segment. `missing` is the number of uncaptured bytes after the data.
    fn segment(&mut self, side: Side, kind: Kind, streams: Streams, data: &[u8], missing: u16, time: Time) {
        let [client, broker] = self.endpoints;
        let (from, to) = if side == Side::Request { (client, broker) } else { (broker, client) };
        let (sequence, acknowledged) =
            if side == Side::Request { (streams.client, streams.broker) } else { (streams.broker, streams.client) };
        let mut tcp = TcpHeader::new(from.port(), to.port(), sequence, WINDOW);
        tcp.syn = matches!(kind, Kind::Syn | Kind::SynAck);
        tcp.fin = kind == Kind::Fin;
        tcp.rst = kind == Kind::Reset;
        tcp.psh = kind == Kind::Data;
        tcp.ack = kind != Kind::Syn;
        tcp.acknowledgment_number = if tcp.ack { acknowledged } else { 0 };
        let length = tcp.header_len_u16().saturating_add(data.len() as u16).saturating_add(missing);
        let mut bytes = Vec::with_capacity(64 + data.len());
        match (from.ip(), to.ip()) {
            (IpAddr::V4(from), IpAddr::V4(to)) => {
                // Segments are small enough for the length field.
                let ip = Ipv4Header::new(length, 64, IpNumber::TCP, from.octets(), to.octets());
                let mut ip = ip.unwrap_or_default();
                ip.dont_fragment = true;
                ip.header_checksum = ip.calc_header_checksum();
                bytes.extend(ip.to_bytes());
                // The checksum of a truncated segment is unknown.
                tcp.checksum = if missing == 0 { tcp.calc_checksum_ipv4(&ip, data).unwrap_or(0) } else { 0 };
            }
            (from, to) => {
                let ip = Ipv6Header {
                    traffic_class: 0,
                    flow_label: Ipv6FlowLabel::ZERO,
                    payload_length: length,
                    next_header: IpNumber::TCP,
                    hop_limit: 64,
                    source: octets(from),
                    destination: octets(to),
                };
                bytes.extend(ip.to_bytes());
                tcp.checksum = if missing == 0 { tcp.calc_checksum_ipv6(&ip, data).unwrap_or(0) } else { 0 };
            }
        }
        bytes.extend(tcp.to_bytes());
        bytes.extend_from_slice(data);
        let original_length = bytes.len() as u32 + u32::from(missing);
        let comments = if kind == Kind::Data && missing == 0 { std::mem::take(&mut self.comments) } else { &[] };
        packet(self.out, &WrittenPacket { time, data: &bytes, original_length, comments }, Resolution::Nanoseconds);
    }
}

impl Streams {
    fn advance(&mut self, side: Side, bytes: u32) {
        let next = if side == Side::Request { &mut self.client } else { &mut self.broker };
        *next = next.wrapping_add(bytes);
    }
}

fn octets(address: IpAddr) -> [u8; 16] {
    match address {
        IpAddr::V4(address) => address.to_ipv6_mapped().octets(),
        IpAddr::V6(address) => address.octets(),
    }
}

//! Generates the TCP segments of a connection.

use std::net::{IpAddr, SocketAddr};

use etherparse::{IpNumber, Ipv4Header, Ipv6FlowLabel, Ipv6Header, TcpHeader};
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::Side;

use super::{Resolution, WrittenPacket, packet};
use crate::capture::Generator;

/// Writes a connection as packets for an interface of raw IP with times in nanoseconds.
///
/// If only one of the addresses is IPv6, the other one is mapped to IPv6.
#[derive(Debug, Clone)]
pub struct GeneratedTcp {
    /// Client and broker.
    endpoints: [SocketAddr; 2],
    /// Their next sequence numbers.
    next: [u32; 2],
    mark: Option<Generator>,
    /// A packet of the broker was written.
    pub(super) is_two_way: bool,
}

/// Maximum payload of an IPv4 or IPv6 packet without options.
const MAX_PAYLOAD: usize = u16::MAX as usize - 40;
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

#[derive(Debug, Clone, Copy, Default)]
struct Payload<'a> {
    data: &'a [u8],
    /// Number of uncaptured bytes after the data.
    missing: u16,
    comments: &'a [String],
}

impl GeneratedTcp {
    /// Starts a connection. Those on the same ports need different numbers.
    pub fn new(client: SocketAddr, broker: SocketAddr, number: u64) -> Self {
        // Far from the sequence numbers of earlier connections on the same ports.
        let start = (number as u32).wrapping_mul(0x1000_0000);
        Self { endpoints: [client, broker], next: [start; 2], mark: None, is_two_way: false }
    }

    /// Marks the segments as those of a proxy.
    #[must_use]
    pub fn marked(self) -> Self {
        self.marked_as(Generator::Proxy)
    }

    /// Gives every segment a TCP option which tells readers what it was generated from.
    #[must_use]
    pub fn marked_as(self, generator: Generator) -> Self {
        Self { mark: Some(generator), ..self }
    }

    /// Writes a handshake that takes no time.
    pub fn handshake(&mut self, out: &mut Vec<u8>, time: Time) {
        self.segment(out, Side::Request, Kind::Syn, Payload::default(), time);
        self.segment(out, Side::Response, Kind::SynAck, Payload::default(), time);
        self.segment(out, Side::Request, Kind::Ack, Payload::default(), time);
    }

    /// Writes a SYN and the RST that answers it.
    pub fn refused(mut self, out: &mut Vec<u8>, time: Time) {
        self.segment(out, Side::Request, Kind::Syn, Payload::default(), time);
        self.segment(out, Side::Response, Kind::Reset, Payload::default(), time);
    }

    /// Writes a SYN without an answer.
    pub fn attempt(mut self, out: &mut Vec<u8>, time: Time) {
        self.segment(out, Side::Request, Kind::Syn, Payload::default(), time);
    }

    /// Writes bytes of a stream.
    pub fn data(&mut self, out: &mut Vec<u8>, side: Side, bytes: &[u8], time: Time) {
        self.commented_data(out, side, bytes, time, &[]);
    }

    /// As [`GeneratedTcp::data`], with comments for the first packet.
    pub fn commented_data(&mut self, out: &mut Vec<u8>, side: Side, bytes: &[u8], time: Time, mut comments: &[String]) {
        for data in bytes.chunks(self.max_payload()) {
            let payload = Payload { data, missing: 0, comments: std::mem::take(&mut comments) };
            self.segment(out, side, Kind::Data, payload, time);
        }
    }

    /// Writes packets that end after their headers, for bytes that weren't captured.
    pub fn truncated(&mut self, out: &mut Vec<u8>, side: Side, bytes: u64, time: Time) {
        let mut left = bytes;
        while left > 0 {
            let step = left.min(self.max_payload() as u64);
            self.segment(out, side, Kind::Data, Payload { missing: step as u16, ..Payload::default() }, time);
            left -= step;
        }
    }

    /// Writes a FIN or a RST.
    pub fn close(&mut self, out: &mut Vec<u8>, side: Side, is_reset: bool, time: Time) {
        self.segment(out, side, if is_reset { Kind::Reset } else { Kind::Fin }, Payload::default(), time);
    }

    fn max_payload(&self) -> usize {
        MAX_PAYLOAD - if self.mark.is_some() { Generator::OPTION_SIZE } else { 0 }
    }

    fn next(&mut self, side: Side) -> &mut u32 {
        let [client, broker] = &mut self.next;
        if side == Side::Request { client } else { broker }
    }

    fn advance(&mut self, side: Side, bytes: u32) {
        let next = self.next(side);
        *next = next.wrapping_add(bytes);
    }

    /// Writes a segment and advances its stream.
    fn segment(&mut self, out: &mut Vec<u8>, side: Side, kind: Kind, payload: Payload<'_>, time: Time) {
        let Payload { data, missing, comments } = payload;
        let [client, broker] = self.endpoints;
        self.is_two_way |= side == Side::Response;
        let (from, to) = if side == Side::Request { (client, broker) } else { (broker, client) };
        let (sequence, acknowledged) = (*self.next(side), *self.next(opposite(side)));
        let mut tcp = TcpHeader::new(from.port(), to.port(), sequence, WINDOW);
        tcp.syn = matches!(kind, Kind::Syn | Kind::SynAck);
        tcp.fin = kind == Kind::Fin;
        tcp.rst = kind == Kind::Reset;
        tcp.psh = kind == Kind::Data;
        tcp.ack = kind != Kind::Syn;
        tcp.acknowledgment_number = if tcp.ack { acknowledged } else { 0 };
        if let Some(generator) = self.mark {
            // Four bytes of options always fit.
            let _ = tcp.set_options_raw(&generator.option());
        }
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
        packet(out, &WrittenPacket { time, data: &bytes, original_length, comments }, Resolution::Nanoseconds);
        self.advance(side, data.len() as u32 + u32::from(missing) + u32::from(tcp.syn || tcp.fin));
    }
}

pub(super) fn opposite(side: Side) -> Side {
    if side == Side::Request { Side::Response } else { Side::Request }
}

fn octets(address: IpAddr) -> [u8; 16] {
    match address {
        IpAddr::V4(address) => address.to_ipv6_mapped().octets(),
        IpAddr::V6(address) => address.octets(),
    }
}

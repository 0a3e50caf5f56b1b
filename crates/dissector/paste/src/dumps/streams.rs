//! Passes dumped streams to the message assembler. They are in order already.

use std::net::{Ipv4Addr, SocketAddr};

use kafkascope_base::time::Time;
use kafkascope_base::units::plural;
use kafkascope_protocol::protocol::{ApiKey, Catalog};
use kafkascope_protocol::wire::{self};
use kafkascope_traffic::conversation::{MessageAssembler, Options};
use kafkascope_traffic::other_protocols::identify_protocol;
use kafkascope_traffic::stream::{
    Close, Connection, ConnectionId, Direction, End, Extent, Gap, GapCause, Origin, StreamSink,
};

use super::packets::Pieces;
use super::{Collector, Conversations, request_start};
use crate::notation::{Stream, Streams, Transfer};

/// Stands for the broker of a connection that is known to be Kafka.
const BROKER: SocketAddr = placeholder(1);
/// Stand for the first and second side otherwise.
const SIDES: [SocketAddr; 2] = [placeholder(2), placeholder(3)];

const fn placeholder(port: u16) -> SocketAddr {
    SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::UNSPECIFIED), port)
}

/// Finds the messages.
pub(super) fn read<'p>(catalog: &'p Catalog, dump: &Streams) -> Conversations<'p> {
    let connections = connections(catalog, dump);
    let options = Options { decode_as: vec![(BROKER.port().into(), true)], ..Options::default() };
    let mut assembler = MessageAssembler::new(catalog, options, Collector::default());
    replay(&connections, &dump.transfers, &mut assembler);
    let mut collector = std::mem::take(assembler.sink());
    let mut is_kafka = vec![collector.messages.is_empty(); connections.len()];
    for message in &mut collector.messages {
        let envelope = &mut message.envelope;
        let index = envelope.connection.0 as usize - 1;
        if let (Some(&Stream { first, second }), Some(is_kafka)) = (dump.streams.get(index), is_kafka.get_mut(index)) {
            let (client, broker) = if is_first(envelope.client) { (first, second) } else { (second, first) };
            (envelope.client, envelope.broker) = (client.unwrap_or(BROKER), broker.unwrap_or(BROKER));
            *is_kafka = true;
        }
    }
    let transfers = || dump.transfers.iter().filter(|transfer| is_kafka.get(transfer.stream) == Some(&true));
    let total = transfers().map(|transfer| transfer.bytes.len() as u64).sum();
    let gaps = transfers().filter(|transfer| transfer.missing != Some(0)).count() as u64;
    let mut notes = vec![description(dump)];
    notes.extend(collector.losses(total, gaps, dump.remedy));
    let others = is_kafka.iter().filter(|is_kafka| !**is_kafka).count() as u64;
    if others > 0 {
        notes.push(format!("skipped {} without recognized messages", plural(others, "stream(s)")));
    }
    let mut pieces = Pieces::default();
    if collector.messages.is_empty() {
        replay(&connections, &dump.transfers, &mut pieces);
        // Programs also write to terminals and pipes.
        pieces.all.retain(|piece| piece.starts_with(&[0]) || identify_protocol(piece).is_some());
    }
    Conversations { notes, messages: collector.messages, topics: assembler.topics().clone(), pieces: pieces.all }
}

/// Only joins the data of each direction.
pub(super) fn read_data<'p>(catalog: &Catalog, dump: &Streams) -> Conversations<'p> {
    let mut pieces = Pieces::default();
    replay(&connections(catalog, dump), &dump.transfers, &mut pieces);
    Conversations { notes: vec![description(dump)], pieces: pieces.all, ..Conversations::default() }
}

fn description(dump: &Streams) -> String {
    format!("read as {}: {}", dump.format, plural(dump.streams.len() as u64, "stream(s)"))
}

fn is_first(address: SocketAddr) -> bool {
    address.port() == SIDES[0].port()
}

/// The first bytes that a side sent.
#[derive(Clone, Default)]
struct Start {
    bytes: Vec<u8>,
    is_ended: bool,
}

/// Dumps have no handshake. A stream that starts with a request and its response is read from there, even if they are
/// truncated. In others, the assembler searches for messages.
fn connections(catalog: &Catalog, dump: &Streams) -> Vec<Connection> {
    const HEADER: usize = 64;
    let mut starts = vec![(Start::default(), Start::default()); dump.streams.len()];
    for Transfer { stream, is_first, bytes, missing } in &dump.transfers {
        let side = starts.get_mut(*stream).map(|(first, second)| if *is_first { first } else { second });
        if let Some(start) = side.filter(|start| !start.is_ended) {
            start.bytes.extend(bytes.iter().take(HEADER));
            start.is_ended = start.bytes.len() >= HEADER || *missing != Some(0);
        }
    }
    let connection = |(number, (first, second)): (u32, &(Start, Start))| {
        // The assembler remembers brokers by address, so each stream needs its own.
        let [one, two] = SIDES.map(|side| SocketAddr::new(Ipv4Addr::from(number).into(), side.port()));
        let (initiator, responder) = match (is_client(catalog, first, second), is_client(catalog, second, first)) {
            (true, false) => (one, BROKER),
            (false, true) => (two, BROKER),
            _ => (one, two),
        };
        let (id, handshake) = (ConnectionId(number.into()), responder == BROKER);
        Connection { id, initiator, responder, handshake, opened: Time::default(), round_trip: None, tls: None }
    };
    (1..).zip(&starts).map(connection).collect()
}

fn is_client(catalog: &Catalog, sent: &Start, received: &Start) -> bool {
    /// A trace may start while this many requests are in flight.
    const IN_FLIGHT: i32 = 16;
    let Some((key, _, request)) = request_start(catalog, &sent.bytes) else { return false };
    // A response with a small correlation id starts like a Produce request.
    let is_produce = key == ApiKey::PRODUCE;
    let Some((size, response)) =
        wire::read(&received.bytes, wire::int32).zip(wire::frame::correlation_id(&received.bytes))
    else {
        return !is_produce;
    };
    let has_size = u32::try_from(size).is_ok_and(|size| (4..=Options::default().max_frame).contains(&size));
    has_size && (0..=IN_FLIGHT).contains(&request.wrapping_sub(response))
}

fn replay(connections: &[Connection], transfers: &[Transfer], sink: &mut dyn StreamSink) {
    let mut streams: Vec<_> = connections.iter().map(|connection| (connection, 0, 0)).collect();
    for connection in connections {
        sink.open(connection);
    }
    for (packet, transfer) in (1..).zip(transfers) {
        let Some((connection, forward, backward)) = streams.get_mut(transfer.stream) else { continue };
        let is_forward = transfer.is_first == is_first(connection.initiator);
        let (direction, offset) =
            if is_forward { (Direction::Forward, forward) } else { (Direction::Backward, backward) };
        if !transfer.bytes.is_empty() {
            sink.data(connection, direction, &transfer.bytes, Origin { packet, offset: *offset, ..Origin::default() });
            *offset += transfer.bytes.len() as u64;
        }
        let (missing, extent) = transfer.missing.map_or((1, Extent::Unknown), |count| (count.into(), Extent::Exact));
        if missing > 0 {
            let (cause, time) = (GapCause::Truncated, Time::default());
            sink.gap(connection, direction, Gap { offset: *offset, missing, extent, cause, packet, time });
            *offset += missing;
        }
    }
    for (connection, _, received) in streams {
        sink.close(connection, End { is_answered: received > 0, ..Close::EndOfCapture.into() });
    }
}

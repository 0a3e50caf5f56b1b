//! Generates packets from messages.

use foldhash::{HashMap, HashMapExt};
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::Cut;
use kafkascope_protocol::protocol::Side;

use super::generated_tcp::opposite;
use super::{GeneratedTcp, Resolution, commented_section_header, interface};
use crate::capture::own_comments::{SYNTHETIC_COMMENT, UNTIMED_COMMENT};
use crate::capture::{Generator, LinkType};
use crate::conversation::{ConnectionEvent, ConnectionEventKind, Message};
use crate::stream::ConnectionId;

/// Writes selected messages to a capture file that any tool can read, as synthetic TCP packets.
///
/// - Connections start with a handshake at the time of their first packet, unless their first message shows that the
///   original capture began in their middle. Their streams only have the bytes of the written messages. Addresses,
///   ports, timestamps and payloads are from the original capture, other header fields aren't.
/// - Messages are segmented as in the original capture. The packets of a message are written together, so timestamps
///   may be out of order.
/// - Bytes missing from the original capture are missing here too: packets have their original length, but end after
///   the headers. Bytes captured after such a gap are written if they are passed in.
/// - If messages may be missing before a message, it follows a gap of one byte, so that other readers know that too.
///   A complete capture gets none.
#[derive(Debug)]
pub struct PacketBuilder {
    connections: HashMap<ConnectionId, GeneratedTcp>,
    /// The last packet of the previous message, and the comments written with it.
    last: (u64, Vec<String>),
    generators: HashMap<ConnectionId, Generator>,
}

impl PacketBuilder {
    /// The comment on each such file.
    pub const COMMENT: &str = SYNTHETIC_COMMENT;

    /// Creates a writer and writes the file header.
    pub fn new(out: &mut Vec<u8>) -> Self {
        Self::with_comments(out, &[])
    }

    /// Like [`PacketBuilder::new`], with more comments on the file.
    pub fn with_comments(out: &mut Vec<u8>, comments: &[String]) -> Self {
        let comments = std::iter::once(Self::COMMENT).chain(comments.iter().map(String::as_str));
        commented_section_header(out, comments, Some(concat!("kafkascope ", env!("CARGO_PKG_VERSION"))));
        interface(out, LinkType::RAW, Resolution::Nanoseconds);
        Self { connections: HashMap::new(), last: (0, Vec::new()), generators: HashMap::new() }
    }

    /// [Marks](GeneratedTcp::marked_as) the packets of one connection, as they were marked in the original capture.
    pub fn mark_as(&mut self, connection: ConnectionId, generator: Generator) {
        self.generators.insert(connection, generator);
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
        let is_unmatched = message.side() == Side::Response && message.request.is_none();
        let connection = message.connection;
        let tcp = self.connections.entry(connection).or_insert_with(|| {
            let mut tcp = GeneratedTcp::new(message.client, message.broker, connection.0);
            if let Some(generator) = self.generators.get(&connection) {
                tcp = tcp.marked_as(*generator);
            }
            if !is_unmatched && (!message.inferred || message.follows_gap()) {
                tcp.handshake(out, first);
            }
            tcp
        });
        if message.follows_gap() {
            tcp.truncated(out, message.side(), 1, first);
        }
        // Comments of a packet with several messages are only written once.
        let (previous, written) = std::mem::take(&mut self.last);
        let is_shared = message.packets.contains(&previous);
        let mut comments: Vec<String> =
            comments.iter().filter(|comment| !is_shared || !written.contains(comment)).cloned().collect();
        if message.request.is_some_and(|answered| answered.timing.is_untimed) {
            comments.push(UNTIMED_COMMENT.to_owned());
        }
        let mut unwritten = comments.as_slice();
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
                tcp.truncated(out, message.side(), chunk.start.saturating_sub(offset), chunk.time);
                tcp.commented_data(out, message.side(), data, chunk.time, std::mem::take(&mut unwritten));
                offset = chunk.start + data.len() as u64;
            }
        }
        let end = message.stream_offset + message.size();
        let ends_with_stream = matches!(message.cut(), Some(Cut::Close | Cut::CaptureEnd));
        if !ends_with_stream || frame.len() < message.frame.len() {
            tcp.truncated(out, message.side(), end.saturating_sub(offset), message.time);
        }
        let last = message.packets.last().copied().unwrap_or_default();
        let written = if is_shared && last == previous { [written, comments].concat() } else { comments };
        self.last = (last, written);
    }

    /// Whether it has written packets of a connection, and not its end.
    pub fn has(&self, connection: ConnectionId) -> bool {
        self.connections.contains_key(&connection)
    }

    /// Writes a gap of one byte among the responses of a connection, so that readers don't take their absence for silence.
    /// A connection without any packet of the broker already shows that.
    pub fn missing_responses(&mut self, out: &mut Vec<u8>, connection: ConnectionId, time: Time) {
        if let Some(tcp) = self.connections.get_mut(&connection).filter(|tcp| tcp.is_two_way) {
            tcp.truncated(out, Side::Response, 1, time);
        }
    }

    /// Writes the FIN or RST that closed the original connection.
    pub fn close(&mut self, out: &mut Vec<u8>, event: &ConnectionEvent) {
        let ConnectionEventKind::Closed { by: Some(side), is_reset } = event.kind else { return };
        let Some(mut tcp) = event.connection.and_then(|id| self.connections.remove(&id)) else { return };
        tcp.close(out, side, is_reset, event.time);
        if !is_reset {
            tcp.close(out, opposite(side), false, event.time);
        }
    }
}

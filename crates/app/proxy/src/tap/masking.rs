//! Generates the packets of a recording, without secrets.
//!
//! Only a whole message shows which of its bytes are secret. So the streams are split into messages, and these are
//! redacted and written at their original offsets and times. Bytes that aren't part of a message could be anything, and
//! are written as not captured.

use foldhash::HashMap;
use kafkascope_base::time::Time;
use kafkascope_formats::slice::{Level, Redactor};
use kafkascope_protocol::dissect::{DecodeOptions, KnownSecrets};
use kafkascope_protocol::protocol::{Catalog, Side};
use kafkascope_traffic::conversation::{Message, MessageAssembler, MessageSink, Options};
use kafkascope_traffic::stream::{
    Close, Connection, ConnectionId, Direction, Extent, Gap, GapCause, Origin, StreamSink,
};

use super::packets::Packets;
use super::queue::{Entry, Event};

/// Turns the events of a tap into pcapng.
pub struct Masker {
    assembler: MessageAssembler<'static, Writer>,
    /// Number and time of the last entry.
    last: (u64, Time),
}

/// Receives the messages.
struct Writer {
    redactor: Redactor<'static>,
    catalog: &'static Catalog,
    /// The secrets of all connections, because a recording is passed on. The assembler masks each connection's own.
    secrets: KnownSecrets,
    connections: HashMap<u64, Streams>,
    output: Output,
}

struct Streams {
    connection: Connection,
    requests: Stream,
    responses: Stream,
    /// FINs and RSTs that wait for the bytes before them.
    closes: Vec<Entry>,
}

/// Offsets in a stream.
#[derive(Default)]
struct Stream {
    received: u64,
    written: u64,
    /// The end of the first gap that isn't written yet, or of an earlier one.
    gap_end: u64,
}

struct Output {
    packets: Packets,
    bytes: Vec<u8>,
    /// The last data and the number of its read. It waits for more, so that messages that came together share a packet.
    pending: Option<(u64, Entry)>,
    payload: Vec<u8>,
}

impl Masker {
    /// `options` should be those of whatever shows the messages, so that the same ones are found.
    pub fn new(decoding: DecodeOptions<'static>, options: Options) -> Self {
        let mut bytes = Vec::new();
        let output = Output { packets: Packets::new(&mut bytes), bytes, pending: None, payload: Vec::new() };
        let redactor = Redactor::new(decoding, Level::Secrets);
        let writer = Writer {
            redactor,
            catalog: decoding.catalog,
            secrets: KnownSecrets::default(),
            connections: HashMap::default(),
            output,
        };
        Self { assembler: MessageAssembler::new(decoding.catalog, options, writer), last: (0, Time::default()) }
    }

    /// The blocks that are complete. The caller removes them.
    pub(super) fn output(&mut self) -> &mut Vec<u8> {
        let output = &mut self.assembler.sink().output;
        output.flush();
        &mut output.bytes
    }

    /// Adds an entry. `bytes` are those of [`Event::Data`].
    pub(super) fn add(&mut self, entry: &Entry, bytes: &[u8]) {
        let Entry { time, connection: number, ref event } = *entry;
        let packet = self.last.0 + 1;
        self.last = (packet, time);
        self.assembler.set_time(time);
        let Writer { connections, output, .. } = self.assembler.sink();
        match (event, connections.get_mut(&number)) {
            (Event::Open(ends), _) => {
                let connection = Connection {
                    id: ConnectionId(number),
                    initiator: ends.client,
                    responder: ends.broker,
                    handshake: true,
                    opened: time,
                    round_trip: None,
                    tls: None,
                };
                let (requests, responses, closes) = Default::default();
                connections.insert(number, Streams { connection, requests, responses, closes });
                output.write(entry);
                self.assembler.expect_broker(ends.broker);
                self.assembler.open(&connection);
            }
            (Event::Data { side, .. }, Some(streams)) => {
                let (connection, stream) = (streams.connection, streams.of(*side));
                let origin = Origin { packet, time, offset: stream.received, ..Origin::default() };
                stream.received += bytes.len() as u64;
                self.assembler.data(&connection, direction(*side), bytes, origin);
            }
            (&Event::Gap { side, length: missing }, Some(streams)) => {
                let (connection, stream) = (streams.connection, streams.of(side));
                let (offset, extent, cause) = (stream.received, Extent::Exact, GapCause::Truncated);
                stream.received += missing;
                if stream.gap_end <= stream.written {
                    stream.gap_end = stream.received;
                }
                self.assembler.gap(&connection, direction(side), Gap { offset, missing, extent, cause, packet, time });
                let Writer { connections, output, .. } = self.assembler.sink();
                // Otherwise the start of a message has to be written first.
                if let Some(streams) = connections.get_mut(&number)
                    && streams.of(side).written >= offset
                {
                    output.skip(streams, side, offset + missing, time);
                }
            }
            (&Event::Close { side, is_reset }, Some(streams)) => {
                let stream = streams.of(side);
                if stream.written == stream.received && streams.closes.is_empty() {
                    output.write(entry);
                } else {
                    streams.closes.push(Entry { time, connection: number, event: Event::Close { side, is_reset } });
                }
            }
            (Event::End, _) => {
                self.close(number, Close::Finished);
                self.assembler.sink().output.write(entry);
            }
            (Event::Unreachable(..), _) => output.write(entry),
            (_, None) => {}
        }
    }

    /// Writes the incomplete messages of connections that are still open.
    pub(super) fn finish(&mut self) {
        let mut open: Vec<u64> = self.assembler.sink().connections.keys().copied().collect();
        open.sort_unstable();
        for number in open {
            self.close(number, Close::EndOfCapture);
        }
        let output = &mut self.assembler.sink().output;
        output.flush();
        output.packets.finish(&mut output.bytes);
    }

    fn close(&mut self, number: u64, how: Close) {
        let connection = self.assembler.sink().connections.get(&number).map(|streams| streams.connection);
        let Some(connection) = connection else { return };
        self.assembler.close(&connection, how.into());
        let Writer { connections, output, .. } = self.assembler.sink();
        let Some(mut streams) = connections.remove(&number) else { return };
        for side in [Side::Request, Side::Response] {
            let end = streams.of(side).received;
            output.skip(&mut streams, side, end, self.last.1);
        }
        streams.closes.iter().for_each(|close| output.write(close));
    }
}

impl MessageSink<'static> for Writer {
    fn message(&mut self, message: &Message<'_, 'static>) {
        let Self { redactor, catalog, secrets, connections, output } = self;
        let Some(streams) = connections.get_mut(&message.connection.0) else { return };
        // The stream that carried it, whatever the message was taken for.
        let is_reversed = message.client != streams.connection.initiator;
        let side = if (message.side() == Side::Request) == is_reversed { Side::Response } else { Side::Request };
        if side == Side::Response && message.request.is_none() {
            // Readers have to know that its request may have been dropped.
            let end = streams.requests.gap_end;
            output.skip(streams, Side::Request, end, message.time);
        }
        let masked = secrets.conceal(catalog, &message.layout, message.frame);
        let frame = masked.as_deref().unwrap_or(message.frame);
        let frame = redactor.redact(&Message { frame, ..*message }, &mut Vec::new());
        // It would list more and more messages.
        redactor.withheld.truncated.clear();
        let mut rest = frame.as_slice();
        for chunk in message.frame_chunks() {
            let bytes = rest.split_off(..rest.len().min((chunk.end - chunk.start) as usize)).unwrap_or_default();
            output.skip(streams, side, chunk.start, chunk.time);
            let stream = streams.of(side);
            if stream.written == chunk.start && !bytes.is_empty() {
                stream.written += bytes.len() as u64;
                let event = Event::Data { side, length: 0 };
                output.data(chunk.packet, Entry { time: chunk.time, connection: message.connection.0, event }, bytes);
            }
        }
        let end = streams.of(side).received.min(message.stream_offset + message.size());
        output.skip(streams, side, end, message.time);
    }
}

impl Streams {
    fn of(&mut self, side: Side) -> &mut Stream {
        if side == Side::Request { &mut self.requests } else { &mut self.responses }
    }
}

impl Output {
    fn write(&mut self, entry: &Entry) {
        self.flush();
        self.packets.write(&mut self.bytes, entry, &[]);
    }

    fn data(&mut self, read: u64, entry: Entry, bytes: &[u8]) {
        if self.pending.as_ref().is_none_or(|(pending, _)| *pending != read) {
            self.flush();
            self.pending = Some((read, entry));
        }
        self.payload.extend_from_slice(bytes);
    }

    /// Writes the bytes of a stream up to an offset as not captured.
    fn skip(&mut self, streams: &mut Streams, side: Side, end: u64, time: Time) {
        let (connection, stream) = (streams.connection.id.0, streams.of(side));
        let length = end.saturating_sub(stream.written);
        if length > 0 {
            stream.written = end;
            self.write(&Entry { time, connection, event: Event::Gap { side, length } });
        }
    }

    fn flush(&mut self) {
        if let Some((_, entry)) = self.pending.take() {
            self.packets.write(&mut self.bytes, &entry, &self.payload);
            self.payload.clear();
        }
    }
}

fn direction(side: Side) -> Direction {
    if side == Side::Request { Direction::Forward } else { Direction::Backward }
}

//! Finds the messages in dumps of packets and streams, with the code that reads captures.

mod packets;
mod streams;

use std::collections::HashMap;

use kafkascope_base::units::plural;
use kafkascope_protocol::dissect::{LayoutMatch, Marks, MessageLayout, TopicNames, fit_request, fit_response};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use kafkascope_protocol::wire::frame::api_and_version;
use kafkascope_protocol::wire::{self, int16, int32};
use kafkascope_traffic::conversation::{Envelope, Message, MessageKind, MessageSink};
use kafkascope_traffic::decisions::DecisionLog;
use nom::Parser;

use crate::explain::Hint;
use crate::notation::Traffic;

/// The messages in a dump of traffic.
#[derive(Debug, Default)]
pub struct Conversations<'p> {
    /// How the dump was read, and what it lacks.
    pub notes: Vec<String>,
    /// The messages in the order of the dump. Empty unless one of them is a request.
    pub messages: Vec<DumpedMessage<'p>>,
    /// Topic names by id.
    pub topics: TopicNames,
    /// Without any request: the data, which has to be identified by itself.
    pub pieces: Vec<Vec<u8>>,
}

/// A request or response in a dump.
#[derive(Debug)]
pub struct DumpedMessage<'p> {
    /// What the message is. Times have no meaning, and addresses that weren't printed are unspecified.
    pub envelope: Envelope<'p>,
    /// The frame up to the first missing byte.
    pub frame: Vec<u8>,
    /// As [`Message::unmasked`].
    pub unmasked: Option<Vec<u8>>,
    /// Number of the packet or transfer that completed it.
    position: u64,
}

/// Reads a dump like a capture. If the user wants a payload, it only has pieces. `None` if it has neither streams nor TCP
/// packets.
pub fn conversations<'p>(
    catalog: &'p Catalog,
    traffic: &Traffic,
    hint: &Hint,
    log: DecisionLog,
) -> Option<Conversations<'p>> {
    let wants_payload = matches!(hint, Hint::Payload(..));
    let mut found = match traffic {
        Traffic::Packets(packets) => packets::read(catalog, packets, wants_payload, log)?,
        Traffic::Streams(streams) => {
            log.write(format_args!(
                "the input is read as streams, because its lines say which side has sent the bytes"
            ));
            if wants_payload { streams::read_data(catalog, streams) } else { streams::read(catalog, streams) }
        }
    };
    // Without times, the start of a connection and responses without a request are held back for many packets.
    found.messages.sort_by_key(|message| message.position);
    identify_rest(catalog, &mut found.messages, hint);
    if found.messages.iter().any(|message| message.envelope.layout.side == Side::Request) {
        found.pieces.clear();
    } else if !found.messages.is_empty() {
        found.pieces = found.messages.drain(..).map(|message| message.frame).collect();
    }
    Some(found)
}

/// Identifies requests that end within their client id, as in strace's default of 32 bytes, and their responses.
/// Applies the hint to responses without a request.
fn identify_rest<'p>(catalog: &'p Catalog, messages: &mut [DumpedMessage<'p>], hint: &Hint) {
    let mut requests = HashMap::new();
    for DumpedMessage { envelope, frame, unmasked, .. } in messages {
        let MessageLayout { side, truncated, context, .. } = envelope.layout;
        let (key, version, correlation) = match (side, envelope.kind) {
            (Side::Request, MessageKind::Api { key: None, .. }) if truncated > 0 => {
                let Some((key, version, correlation)) = request_start(catalog, frame) else { continue };
                requests.insert((envelope.connection, correlation), (key, version));
                (key, version, correlation)
            }
            (Side::Response, MessageKind::Api { correlation: Some(id), .. }) if envelope.request.is_none() => {
                let request = requests.remove(&(envelope.connection, id));
                let Some((key, version)) = request.or_else(|| hinted(catalog, frame, hint)) else { continue };
                envelope.inferred |= request.is_none();
                (key, version, id)
            }
            _ => continue,
        };
        let fit = if side == Side::Request { fit_request } else { fit_response };
        let LayoutMatch { layout, assumed_version } = fit(catalog, key, version, frame, true, truncated);
        envelope.kind = MessageKind::Api { key: Some(key), version: Some(version), correlation: Some(correlation) };
        let marks = layout.marks.with(Marks::MASKED_ECHO, unmasked.is_some());
        (envelope.layout, envelope.assumed_version) = (MessageLayout { context, marks, ..layout }, assumed_version);
    }
}

/// API and version of a response according to the user.
fn hinted(catalog: &Catalog, frame: &[u8], hint: &Hint) -> Option<(ApiKey, i16)> {
    let Hint::ResponseOf(..) = hint else { return None };
    match crate::explain::explain(catalog, frame, hint).ok()?.next()?.finding {
        crate::explain::Finding::Message { key, version, .. } => Some((key, version)),
        _ => None,
    }
}

/// API, version and correlation id of a frame that starts like a request, as far as its client id is there.
fn request_start(catalog: &Catalog, frame: &[u8]) -> Option<(ApiKey, i16, i32)> {
    let (size, (key, version), correlation, length) =
        wire::read(frame, |input| (int32, api_and_version, int32, int16).parse(input))?;
    catalog.api_plan(key, Side::Request, version)?;
    let mut client_id = frame.iter().skip(14).take(usize::try_from(length).unwrap_or(0));
    let fits = length >= -1 && (10 + i32::from(length)..=100 << 20).contains(&size);
    (fits && !client_id.any(u8::is_ascii_control)).then_some((key, version, correlation))
}

/// Keeps all messages.
#[derive(Debug, Default)]
struct Collector<'p> {
    messages: Vec<DumpedMessage<'p>>,
    /// Number of bytes of the dump that belong to them.
    used: u64,
}

impl<'p> MessageSink<'p> for Collector<'p> {
    fn message(&mut self, message: &Message<'_, 'p>) {
        self.used += message.size().saturating_sub(message.missing);
        let position = message.packets.iter().copied().max().unwrap_or(0);
        // A response stays after its request, whose packets may have been retransmitted.
        let request = message.request.and_then(|request| self.messages.get(request.request.checked_sub(1)? as usize));
        let position = request.map_or(position, |request| position.max(request.position));
        let (frame, unmasked) = (message.frame.to_vec(), message.unmasked.map(<[u8]>::to_vec));
        self.messages.push(DumpedMessage { envelope: message.envelope, frame, unmasked, position });
    }
}

impl Collector<'_> {
    /// Accounts for what isn't shown of streams with `total` bytes.
    fn losses(&self, total: u64, gaps: u64, remedy: Option<&str>) -> Vec<String> {
        let truncated = self.messages.iter().filter(|message| message.envelope.missing > 0).count() as u64;
        let skipped = if self.messages.is_empty() { 0 } else { total.saturating_sub(self.used) };
        let remedy = remedy.map_or_default(|remedy| format!(": {remedy}"));
        let notes = [
            (gaps > 0).then(|| format!("{} in the data{remedy}", plural(gaps, "gap(s)"))),
            (truncated > 0).then(|| plural(truncated, "truncated message(s)")),
            (skipped > 0).then(|| format!("skipped {} outside of recognized messages", plural(skipped, "byte(s)"))),
        ];
        notes.into_iter().flatten().collect()
    }
}

//! Gives pasted messages the form of captured ones, so that the same code can examine them.

use std::collections::HashMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::num::NonZeroUsize;

use kafkascope_base::time::Time;
use kafkascope_pipeline::MessageInput;
use kafkascope_protocol::dissect::{LayoutMatch, MessageLayout, RequestHead, TopicNames};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use kafkascope_protocol::wire::frame::{SIZE_LENGTH, correlation_id};
use kafkascope_traffic::capture::Names;
use kafkascope_traffic::conversation::{
    AnsweredRequest, Envelope, Event, Message, MessageKind, Standing, Timing, Unanswered,
};
use kafkascope_traffic::stream::ConnectionId;

/// Stands for both ends of pasted messages.
pub const NOWHERE: SocketAddr = SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::UNSPECIFIED), 0);
/// Later messages aren't examined.
const MAX_BYTES: usize = 64 << 20;

/// The messages that were identified with certainty.
#[derive(Debug, Default)]
pub(super) struct Conversation<'p> {
    messages: Vec<(Envelope<'p>, Vec<u8>)>,
    /// The numbers of requests without a response by their correlation ids and APIs, and the id of the latest.
    open: HashMap<(i32, ApiKey), u64>,
    latest: Option<i32>,
    bytes: usize,
}

impl<'p> Conversation<'p> {
    /// Adds a message of a dump of packets or streams.
    pub(super) fn add(&mut self, envelope: &Envelope<'p>, frame: Vec<u8>) {
        self.bytes += frame.len();
        if self.bytes <= MAX_BYTES {
            self.messages.push((*envelope, frame));
        }
    }

    /// Adds a message on its own. All are taken to be on one connection.
    pub(super) fn add_pasted(&mut self, (key, version): (ApiKey, i16), fit: &LayoutMatch<'p>, bytes: &[u8]) {
        let (envelope, frame) = framed(Some(key), Some(version), &fit.layout, bytes);
        let MessageKind::Api { correlation: Some(id), .. } = envelope.kind else { return };
        let (index, is_request) = (self.messages.len() as u64 + 1, fit.layout.side == Side::Request);
        let request = if is_request { None } else { self.open.remove(&(id, key)) };
        let latest = self.latest.take();
        let expected_correlation = if !is_request && request.is_none() { latest } else { None };
        if is_request {
            self.open.insert((id, key), index);
            self.latest = Some(id);
        }
        let stated = frame.first_chunk().map_or(0, |size| u32::from_be_bytes(*size));
        let truncated = stated.saturating_sub((frame.len() as u32).saturating_sub(SIZE_LENGTH as u32));
        let (wait, timing) = (None, Timing::NONE);
        let answered = |request| AnsweredRequest { request, latency: 0, wait, is_out_of_order: false, tag: 0, timing };
        let envelope = Envelope {
            index,
            layout: MessageLayout { truncated, ..envelope.layout },
            assumed_version: fit.assumed_version,
            missing: truncated.into(),
            request: request.map(answered),
            expected_correlation,
            ..envelope
        };
        self.add(&envelope, frame);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    /// Passes the messages to a pipeline, as if they were a capture.
    pub(super) fn into_input<'a>(mut self, catalog: &'p Catalog, topics: &'a TopicNames) -> MessageInput<'a, 'p>
    where
        'p: 'a,
    {
        self.messages.sort_by_key(|(envelope, _)| envelope.index);
        // Some rules wait for the outcome of a request.
        let end = self.messages.last().map_or(0, |(envelope, _)| envelope.index) + 1;
        let requests = self.messages.iter().filter(|(envelope, _)| envelope.layout.side == Side::Request);
        let unanswered = |request: &Envelope<'_>| {
            Event::Unanswered(request.index, Unanswered::EndOfCapture(Standing::Due), request.time)
        };
        let events = requests.map(|(request, _)| (end, unanswered(request))).collect();
        let read = Box::new(move |process: &mut dyn FnMut(&Message<'_, 'p>) -> bool| {
            let names = &Names::default();
            let mut client_ids = HashMap::new();
            for (envelope, frame) in &self.messages {
                if envelope.layout.side == Side::Request {
                    client_ids.insert(envelope.connection, head(frame).and_then(|head| head.client_id));
                }
                let client_id = client_ids.get(&envelope.connection).copied().flatten();
                process(&Message {
                    envelope: *envelope,
                    client_id,
                    frame,
                    unmasked: None,
                    packets: &[],
                    chunks: &[],
                    topics,
                    names,
                });
            }
        });
        MessageInput { catalog, start: None, events, jobs: NonZeroUsize::MIN, batch_outcomes: None, read }
    }
}

/// A message on its own in the form that those of captures have: an envelope, and a frame that starts with its size.
pub(super) fn framed<'p>(
    key: Option<ApiKey>,
    version: Option<i16>,
    layout: &MessageLayout<'p>,
    bytes: &[u8],
) -> (Envelope<'p>, Vec<u8>) {
    let size = (bytes.len() as u32).to_be_bytes();
    let frame = [if layout.has_size { &[] } else { size.as_slice() }, bytes].concat();
    let correlation = match (layout.header, layout.side) {
        (None, _) => None,
        (Some(_), Side::Request) => head(&frame).map(|head| head.correlation),
        (Some(_), Side::Response) => correlation_id(&frame),
    };
    let envelope = Envelope {
        index: 1,
        time: Time::default(),
        connection: ConnectionId(1),
        client: NOWHERE,
        broker: NOWHERE,
        kind: MessageKind::Api { key, version, correlation },
        layout: MessageLayout { has_size: true, ..*layout },
        assumed_version: None,
        inferred: false,
        missing: layout.truncated.into(),
        tls: None,
        // The start of the connection may have been left out.
        stream_offset: 1,
        request: None,
        expected_correlation: None,
    };
    (envelope, frame)
}

fn head(frame: &[u8]) -> Option<RequestHead<'_>> {
    RequestHead::read(frame.get(4..)?)
}

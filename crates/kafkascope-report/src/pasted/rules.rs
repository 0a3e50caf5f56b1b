//! Applies the rules of the protocol to pasted messages, as `check` does to captured ones.

use std::collections::HashMap;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::num::NonZeroUsize;

use kafkascope_base::time::Time;
use kafkascope_findings::{Finding, Thresholds};
use kafkascope_models::analysis::Analysis;
use kafkascope_models::observation::Needs;
use kafkascope_pipeline::{self as pipeline, Input, MessageInput};
use kafkascope_protocol::dissect::{DecodeOptions, LayoutMatch, MessageLayout, RequestHead, TopicNames};
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_protocol::wire::frame::correlation_id;
use kafkascope_traffic::capture::Names;
use kafkascope_traffic::conversation::{AnsweredRequest, Envelope, Event, Message, MessageKind, Timing, Unanswered};
use kafkascope_traffic::stream::ConnectionId;

/// Stands for both ends of pasted messages.
const NOWHERE: SocketAddr = SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::UNSPECIFIED), 0);
/// Later messages aren't examined.
const MAX_BYTES: usize = 64 << 20;

/// The messages that were identified with certainty.
#[derive(Debug, Default)]
pub(super) struct Conversation<'p> {
    messages: Vec<(Envelope<'p>, Vec<u8>)>,
    /// The numbers of requests without a response by their correlation ids, and the id of the latest.
    open: HashMap<i32, u64>,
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
        let request = if is_request { None } else { self.open.remove(&id) };
        let expected_correlation = self.latest.take().filter(|_| !is_request && request.is_none());
        if is_request {
            self.open.insert(id, index);
            self.latest = Some(id);
        }
        let stated = frame.first_chunk().map_or(0, |size| u32::from_be_bytes(*size));
        let truncated = stated.saturating_sub((frame.len() as u32).saturating_sub(4));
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

    /// A line for each violation. Mistakes in the encoding are shown with their trees instead.
    pub(super) fn violations(mut self, decoding: DecodeOptions<'p>, topics: &TopicNames) -> io::Result<Vec<String>> {
        if self.messages.is_empty() {
            return Ok(Vec::new());
        }
        self.messages.sort_by_key(|(envelope, _)| envelope.index);
        let (messages, names) = (&self.messages, &Names::default());
        let read = Box::new(move |process: &mut dyn FnMut(&Message<'_, 'p>) -> bool| {
            let mut client_ids = HashMap::new();
            for (envelope, frame) in messages {
                if envelope.layout.side == Side::Request {
                    client_ids.insert(envelope.connection, head(frame).and_then(|head| head.client_id));
                }
                let client_id = client_ids.get(&envelope.connection).copied().flatten();
                process(&Message { envelope: *envelope, client_id, frame, packets: &[], chunks: &[], topics, names });
            }
        });
        let (catalog, jobs) = (decoding.catalog, NonZeroUsize::MIN);
        let mut analysis = Analysis::new(decoding, Needs::FINDINGS, None);
        // Some rules wait for the outcome of a request.
        let end = messages.last().map_or(0, |(envelope, _)| envelope.index) + 1;
        let requests = messages.iter().filter(|(envelope, _)| envelope.layout.side == Side::Request);
        let events = requests.map(|(it, _)| (end, Event::Unanswered(it.index, Unanswered::EndOfCapture, it.time)));
        let input = MessageInput {
            catalog,
            start: None,
            events: events.collect(),
            jobs,
            historian: Some(kafkascope_models::historian::new),
            read,
        };
        pipeline::run(Input::Messages(input), &mut analysis)?;
        let findings = kafkascope_findings::check(&analysis, &Thresholds::default()).findings;
        Ok(findings.iter().filter(|finding| is_wanted(finding)).map(line).collect())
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

/// Nothing shows whether messages were left out, so what rests on all earlier traffic can't be claimed.
fn is_wanted(finding: &Finding) -> bool {
    finding.side.is_some() && finding.misfit.is_none() && !finding.info.needs_history
}

fn line(finding: &Finding) -> String {
    let summary = finding.summary.replace(&format!(" {NOWHERE}"), "").replace(&format!(" {}", NOWHERE.ip()), "");
    format!("{}: {summary} [{}]", finding.severity.name(), finding.info.name)
}

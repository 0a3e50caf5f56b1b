//! Reading messages again from the capture.

use std::borrow::Cow;
use std::ops::Range;
use std::sync::Arc;

use kafkascope_protocol::dissect::{MASK, Marks, MessageLayout, RequestHead, TopicNames, range_or_all};
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_protocol::wire;
use kafkascope_protocol::wire::frame::{correlation_id, frame_size, request_start};
use kafkascope_traffic::capture::{CommentsAt, Names, Source};
use kafkascope_traffic::conversation::{AnsweredRequest, Chunk, Envelope, Message, MessageKind, chunks_before};

use super::entry::{Endpoints, Entry, MessageType, Record};
use super::error::IndexError;
use super::window::{Window, name_of, read_at};

/// Pieces at most this far apart are read at once. Packet headers and an acknowledgment fit in between.
const MAX_DISTANCE: u64 = 256;
/// Length of the frame prefix and the fixed part of a request header.
const FIXED_HEAD: u64 = 14;
/// Enough for most client ids.
const USUAL_CLIENT_ID: u64 = 64;
const MAX_CLIENT_ID: u64 = i16::MAX as u64;

/// Holds the data of the message that was read last, and is reused for the next one.
#[derive(Debug, Default)]
pub struct MessageBuffer {
    chunks: Vec<Chunk>,
    packets: Vec<u64>,
    frame: Vec<u8>,
    /// The frame without the secrets that it repeats, if it does.
    masked: Vec<u8>,
    /// The beginning of the request that a response answers.
    request: Vec<u8>,
    topics: TopicNames,
    names: Names,
    window: Window,
}

impl MessageBuffer {
    /// A buffer for many messages in ascending order. It reads ahead, so it notices changes of the file later.
    pub fn sequential() -> Self {
        Self { window: Window::enabled(), ..Self::default() }
    }
}

/// Everything that the index stores about a message.
#[derive(Debug)]
pub(super) struct IndexedMessage<'p> {
    pub(super) record: Record,
    pub(super) chunks: Vec<Chunk>,
    /// For a response: its request, and the chunks of the request's frame.
    pub(super) request: Option<(Entry, Vec<Chunk>)>,
    pub(super) message_type: MessageType<'p>,
    pub(super) endpoints: Endpoints,
    /// That of its connection, for a bare SASL token or a response without a request.
    pub(super) client_id: Option<Arc<[u8]>>,
    /// Where it repeats secrets.
    pub(super) echoes: Vec<Range<usize>>,
    pub(super) sources: Arc<[Source]>,
    pub(super) topics: TopicNames,
    pub(super) names: Names,
}

impl<'p> IndexedMessage<'p> {
    /// Reads the message. Tests verify that the result equals what [`conversation`](kafkascope_traffic::conversation)
    /// emitted.
    pub(super) fn read<'b>(self, buffer: &'b mut MessageBuffer) -> Result<Message<'b, 'p>, IndexError> {
        let Record { entry, stream_offset, .. } = self.record;
        read_pieces(&self.sources, self.record.frame_chunks(&self.chunks), &mut buffer.frame, &mut buffer.window)?;
        let is_framed = !self.message_type.layout.marks.has(Marks::MISFRAMED);
        let length_prefix = frame_size(&buffer.frame).filter(|_| is_framed);
        if length_prefix.is_some_and(|length| u64::from(length) + 4 != entry.size) {
            return Err(self.modified(&self.chunks));
        }
        let (kind, client_id) = self.kind(&buffer.frame, &mut buffer.request, &mut buffer.window)?;
        let exchange = self.request.as_ref().map(|(request, _)| AnsweredRequest {
            request: request.index,
            latency: (entry.time - request.time).nanoseconds(),
            wait: entry.wait,
            is_out_of_order: entry.is_out_of_order,
            tag: 0,
            timing: entry.timing,
        });
        let Endpoints { client, broker, tls } = self.endpoints;
        buffer.packets.clear();
        buffer.packets.extend(self.chunks.iter().map(|chunk| chunk.packet));
        buffer.packets.sort_unstable();
        buffer.packets.dedup();
        (buffer.chunks, buffer.topics, buffer.names) = (self.chunks, self.topics, self.names);
        let has_echoes = !self.echoes.is_empty();
        if has_echoes {
            buffer.masked.clone_from(&buffer.frame);
        }
        for echo in self.echoes {
            range_or_all(&mut buffer.masked, echo).fill(MASK);
        }
        let marks = self.message_type.layout.marks.with_proxy_time(self.record.proxy_time);
        Ok(Message {
            envelope: Envelope {
                index: entry.index,
                time: entry.time,
                connection: entry.connection,
                client,
                broker,
                kind,
                layout: MessageLayout { truncated: self.record.truncated(), marks, ..self.message_type.layout },
                assumed_version: self.message_type.assumed,
                inferred: entry.inferred,
                missing: entry.missing,
                tls,
                stream_offset,
                request: exchange,
                expected_correlation: entry.expected_correlation,
            },
            client_id,
            frame: if has_echoes { &buffer.masked } else { &buffer.frame },
            unmasked: has_echoes.then_some(&buffer.frame),
            packets: &buffer.packets,
            chunks: &buffer.chunks,
            topics: &buffer.topics,
            names: &buffer.names,
        })
    }

    /// Determines kind and client id. For a response both depend on its request, whose head is read into `request`.
    fn kind<'b>(
        &self,
        frame: &'b [u8],
        request: &'b mut Vec<u8>,
        window: &mut Window,
    ) -> Result<(MessageKind, Option<&'b [u8]>), IndexError> {
        let MessageType { layout, assumed, is_token } = self.message_type;
        if is_token {
            request.clear();
            request.extend_from_slice(self.client_id.as_deref().unwrap_or_default());
            return Ok((MessageKind::SaslToken, self.client_id.as_ref().map(|_| request.as_slice())));
        }
        let is_unsized = layout.marks.has(Marks::UNSIZED);
        let own_head = || match head_of(frame) {
            _ if layout.header.is_none() => None,
            _ if is_unsized => RequestHead::read(frame),
            None if layout.body.is_some() => without_client_id(frame),
            head => head,
        };
        let (key, version, correlation, client_id) = match (layout.side, &self.request) {
            (Side::Request, _) => match own_head() {
                Some(head) if self.is_expected(&head) => {
                    (Some(head.key), Some(head.version), Some(head.correlation), head.client_id)
                }
                None if layout.body.is_none() => (None, None, None, None),
                _ => return Err(self.modified(&self.chunks)),
            },
            (Side::Response, Some((_, chunks))) => {
                let id = if is_unsized { wire::read(frame, wire::int32) } else { correlation_id(frame) };
                let mut heads = self.read_heads(chunks, request, window)?.into_iter().flatten().peekable();
                heads.peek().ok_or_else(|| self.modified(chunks))?;
                let head =
                    heads.find(|head| Some(head.correlation) == id).ok_or_else(|| self.modified(&self.chunks))?;
                // A broker responds with version 0 if it doesn't support the version of an ApiVersions request.
                let plan = layout.body.filter(|_| assumed.is_none());
                let version = plan.map_or(head.version, |plan| plan.version);
                (Some(head.key), Some(version), Some(head.correlation), head.client_id)
            }
            (Side::Response, None) => {
                let version = layout.body.map(|plan| plan.version);
                let client_id = self.client_id.as_deref().filter(|_| !layout.marks.has(Marks::UNKNOWN_CLIENT));
                request.clear();
                request.extend_from_slice(client_id.unwrap_or_default());
                (self.message_type.key(), version, correlation_id(frame), client_id.map(|_| request.as_slice()))
            }
        };
        Ok((MessageKind::Api { key, version, correlation }, client_id))
    }

    /// Reads the beginning of a request: after its size, and as if it had none.
    fn read_heads<'b>(
        &self,
        chunks: &[Chunk],
        buffer: &'b mut Vec<u8>,
        window: &mut Window,
    ) -> Result<[Option<RequestHead<'b>>; 2], IndexError> {
        for length in [FIXED_HEAD + USUAL_CLIENT_ID, FIXED_HEAD + MAX_CLIENT_ID] {
            let end = chunks.first().map_or(0, |chunk| chunk.start + length);
            let mut chunks = chunks_before(chunks, end).to_vec();
            if let Some(last) = chunks.last_mut() {
                last.end = last.end.min(end);
            }
            read_pieces(&self.sources, &chunks, buffer, window)?;
            if head_of(buffer).is_some() {
                break;
            }
        }
        let heads = [head_of(buffer).or_else(|| without_client_id(buffer)), RequestHead::read(buffer)];
        Ok(heads.map(|head| head.filter(|head| self.is_expected(head))))
    }

    /// Returns true if the head of the request matches the plan that was chosen for it, or for its response.
    fn is_expected(&self, head: &RequestHead<'_>) -> bool {
        let MessageType { layout, assumed, .. } = self.message_type;
        layout.body.is_none_or(|plan| {
            let is_fallback = plan.version == 0 && head.key == ApiKey::API_VERSIONS;
            plan.api_key == Some(head.key.0) && (assumed.is_some() || is_fallback || plan.version == head.version)
        })
    }

    /// The sources that the message and its request are read from.
    pub(super) fn own_sources(&self) -> Vec<Source> {
        let request_chunks = self.request.iter().flat_map(|(_, chunks)| chunks);
        let mut numbers: Vec<u16> = self.chunks.iter().chain(request_chunks).map(|chunk| chunk.place.source).collect();
        numbers.dedup();
        numbers.into_iter().filter_map(|number| self.sources.get(usize::from(number)).cloned()).collect()
    }

    /// Reads the chunks after the first gap.
    pub(super) fn read_after_gap(&self) -> Result<Vec<u8>, IndexError> {
        let frame_chunks = self.record.frame_chunks(&self.chunks).len();
        let mut bytes = Vec::new();
        read_pieces(
            &self.sources,
            self.chunks.get(frame_chunks..).unwrap_or_default(),
            &mut bytes,
            &mut Window::default(),
        )?;
        Ok(bytes)
    }

    fn modified(&self, chunks: &[Chunk]) -> IndexError {
        let place = chunks.first().map_or_default(|chunk| chunk.place);
        IndexError::Modified { name: name_of(&self.sources, place), offset: place.offset }
    }
}

fn head_of(frame: &[u8]) -> Option<RequestHead<'_>> {
    RequestHead::read(frame.get(4..)?)
}

fn without_client_id(frame: &[u8]) -> Option<RequestHead<'static>> {
    request_start(frame).map(|(key, version, correlation)| RequestHead { key, version, correlation, client_id: None })
}

/// Replaces the buffer with the bytes of the chunks. Adjacent chunks are read together with what is between them.
fn read_pieces(
    sources: &[Source],
    chunks: &[Chunk],
    buffer: &mut Vec<u8>,
    window: &mut Window,
) -> Result<(), IndexError> {
    buffer.clear();
    let is_near = |chunk: &Chunk, next: &Chunk| {
        let distance = next.place.offset.checked_sub(chunk.place.offset + chunk.end - chunk.start);
        next.place.source == chunk.place.source && distance.is_some_and(|distance| distance <= MAX_DISTANCE)
    };
    for run in chunks.chunk_by(is_near) {
        let ([first, ..], [.., last]) = (run, run) else { continue };
        let start = buffer.len();
        let length = last.place.offset - first.place.offset + last.end - last.start;
        buffer.resize(start + length as usize, 0);
        window.read_at(sources, first.place, buffer.get_mut(start..).unwrap_or_default())?;
        let mut end = start;
        for chunk in run {
            let from = start + (chunk.place.offset - first.place.offset) as usize;
            let length = (chunk.end - chunk.start) as usize;
            buffer.copy_within(from..from + length, end);
            end += length;
        }
        buffer.truncate(end);
    }
    Ok(())
}

/// Reads the comments of packets.
pub(super) fn read_comments(sources: &[Source], places: &[CommentsAt]) -> Result<Vec<String>, IndexError> {
    let mut comments = Vec::new();
    for at in places {
        let mut options = vec![0; at.length as usize];
        read_at(sources, at.place, &mut options)?;
        comments.extend(at.comments(&options).map(Cow::into_owned));
    }
    Ok(comments)
}

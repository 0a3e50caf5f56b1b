//! Decoded messages.

use std::net::SocketAddr;
use std::num::NonZeroI64;
use std::ops::{Deref, Range};
use std::sync::Arc;

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{
    BrokerIdentity, ClientId, ClusterKey, Cut, Framed, MASK, Marks, MessageLayout, TopicId, TopicList, TopicNames,
};
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_protocol::repair::Diagnosis;
use kafkascope_protocol::select::TopicIdReader;

use super::timing::{Timing, Wait};
use super::{Chunk, SharedBuffer};
use crate::capture::{Names, Process};
use crate::stream::{ConnectionId, Tls};

/// A request or response, borrowed from the buffers of its connection.
///
/// Derefs to its [`Envelope`], so `message.time` and `message.client` work.
#[derive(Debug, Clone, Copy)]
pub struct Message<'a, 'p> {
    /// Properties of the message that are available without decoding its body.
    pub envelope: Envelope<'p>,
    /// The bytes of the client id, for constructing a message. Read them with [`Message::client_id`].
    pub client_id: Option<&'a [u8]>,
    /// The frame up to the first missing byte, starting with the four bytes of its size. Secrets that an error message
    /// repeats are masked in it, unless the [options](super::Options::show_secrets) show them.
    pub frame: &'a [u8],
    /// The frame as it was sent, if that differs. It is for constructing a message: see [`Message::as_sent`].
    pub unmasked: Option<&'a [u8]>,
    /// The packets that carried the message, including those after a gap, by number from 1.
    pub packets: &'a [u64],
    /// Where its bytes are in the capture, in stream order, including those after a gap.
    pub chunks: &'a [Chunk],
    /// Topic names by id, as known up to and including this message.
    pub topics: &'a TopicNames,
    /// Names of hosts and interfaces, as stored in the capture.
    pub names: &'a Names,
}

/// Properties of a message that are available without decoding its body.
#[derive(Debug, Clone, Copy)]
pub struct Envelope<'p> {
    /// Number of the message, from 1, in the order of time.
    pub index: u64,
    /// Capture time of the last byte.
    pub time: Time,
    /// The connection it was sent on.
    pub connection: ConnectionId,
    /// Client address. After a PROXY protocol header, that of the original client.
    pub client: SocketAddr,
    /// Broker address.
    pub broker: SocketAddr,
    /// API, version and correlation id.
    pub kind: MessageKind,
    /// Header and body layout used for decoding.
    pub layout: MessageLayout<'p>,
    /// Schema version used because the message's own version is newer than any known one.
    pub assumed_version: Option<i16>,
    /// The frame boundary or the API was inferred. See also [`Message::is_doubtful`].
    pub inferred: bool,
    /// Number of missing bytes. [`Message::cut`] says why they are missing.
    pub missing: u64,
    /// How the connection was encrypted, if it was decrypted with a key log.
    pub tls: Option<Tls>,
    /// Offset of the frame in its stream.
    pub stream_offset: u64,
    /// For a response: the request it answers, if that was captured.
    pub request: Option<AnsweredRequest>,
    /// For a response that doesn't answer any request: the correlation id that it should have had, if that is certain.
    pub expected_correlation: Option<i32>,
}

impl<'p> Deref for Message<'_, 'p> {
    type Target = Envelope<'p>;

    fn deref(&self) -> &Envelope<'p> {
        &self.envelope
    }
}

/// The chunks before a stream offset.
pub fn chunks_before(chunks: &[Chunk], end: u64) -> &[Chunk] {
    let count = chunks.partition_point(|chunk| chunk.start < end);
    chunks.get(..count).unwrap_or(chunks)
}

/// How much of the size of a frame has crossed the wire. If its stream ends within it, that is up to its last captured byte.
#[inline]
pub fn wire_size(size: u64, marks: Marks, stream_offset: u64, chunks: &[Chunk]) -> u64 {
    match chunks.last() {
        Some(last) if marks.has(Marks::LACKS_END) => last.end.saturating_sub(stream_offset),
        _ => size,
    }
}

/// What a message was identified as.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MessageKind {
    /// A message of an API. Key and version are `None` if they are unknown.
    Api {
        /// API key.
        key: Option<ApiKey>,
        /// API version.
        version: Option<i16>,
        /// Correlation id; `None` if it is missing.
        correlation: Option<i32>,
    },
    /// A bare SASL token, without a Kafka header.
    SaslToken,
}

/// The request of a response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AnsweredRequest {
    /// Message number of the request.
    pub request: u64,
    /// Time from the request's last byte to the response's, in nanoseconds, and at least 0. Unlike
    /// [`AnsweredRequest::latency`], it may rest on a doubtful clock, or end with the last byte of an incomplete response.
    pub latency: i64,
    /// Whether the client asked the broker to wait.
    pub wait: Option<Wait>,
    /// A later request on the same connection was answered before.
    pub is_out_of_order: bool,
    /// What [`MessageSink::request_tag`](super::MessageSink::request_tag) returned for the request.
    pub tag: u64,
    /// Where the time went. Read it with the methods, which say what is known.
    pub timing: Timing,
}

impl AnsweredRequest {
    /// Time from the request's last byte to the response's, unless that never arrived or the clock is in doubt.
    #[inline]
    pub fn latency(&self) -> Option<i64> {
        self.timing.is_known().then_some(self.latency)
    }

    /// The part of the latency until the previous response on the connection.
    #[inline]
    pub fn queued(&self) -> Option<i64> {
        (self.timing.is_known() && !self.timing.follows_gap).then_some(self.timing.queued)
    }

    /// The part of the latency in which the broker waited by design: for data, for other members of a group, or for a quota.
    #[inline]
    pub fn waited(&self) -> Option<i64> {
        self.queued().map(|_| self.timing.waited)
    }

    /// The rest of the latency.
    #[inline]
    pub fn delay(&self) -> Option<i64> {
        self.timing.delay(self.latency)
    }

    /// Time from the first to the last byte, of the request plus the response.
    pub fn transfer(&self) -> Option<i64> {
        self.timing.is_known().then_some(self.timing.transfer)
    }

    /// TCP round trip from the capture point to the broker.
    pub fn round_trip(&self) -> Option<i64> {
        self.timing.round_trip.map(NonZeroI64::get)
    }
}

/// A copy of a message, without the names that it refers to.
#[derive(Debug, Clone)]
pub struct OwnedMessage<'p> {
    pub(super) envelope: Envelope<'p>,
    client_id: Option<Box<[u8]>>,
    /// Empty if the frame is in a shared buffer.
    frame: Box<[u8]>,
    unmasked: Option<Box<[u8]>>,
    shared: Option<(SharedBuffer, Range<usize>)>,
    packets: Box<[u64]>,
    chunks: Box<[Chunk]>,
}

impl<'p> From<&Message<'_, 'p>> for OwnedMessage<'p> {
    fn from(message: &Message<'_, 'p>) -> Self {
        Self::new(message, None)
    }
}

impl<'p> OwnedMessage<'p> {
    /// Copies a message, except for a frame that is in `buffer`.
    pub fn new(message: &Message<'_, 'p>, buffer: Option<&SharedBuffer>) -> Self {
        let Message { envelope, client_id, frame, unmasked, packets, chunks, .. } = *message;
        // Only the frame counts for the size of the message.
        let buffer = buffer.filter(|buffer| buffer.memory() / 2 <= frame.len());
        let shared = buffer.and_then(|buffer| buffer.range_of(frame).map(|range| (buffer.clone(), range)));
        let (client_id, frame) =
            (client_id.map(Into::into), if shared.is_some() { Box::default() } else { frame.into() });
        let unmasked = unmasked.map(Into::into);
        Self { envelope, client_id, frame, unmasked, shared, packets: packets.into(), chunks: chunks.into() }
    }

    /// The buffer that the frame is in, unless it was copied.
    pub fn buffer(&self) -> Option<&SharedBuffer> {
        self.shared.as_ref().map(|(buffer, _)| buffer)
    }

    fn frame(&self) -> &[u8] {
        self.shared.as_ref().and_then(|(buffer, range)| buffer.get(range.clone())).unwrap_or(&self.frame)
    }

    /// The message, with the names of topics and hosts.
    pub fn borrow<'a>(&'a self, topics: &'a TopicNames, names: &'a Names) -> Message<'a, 'p> {
        let (Self { envelope, client_id, packets, chunks, .. }, frame) = (self, self.frame());
        let (client_id, unmasked) = (client_id.as_deref(), self.unmasked.as_deref());
        Message { envelope: *envelope, client_id, frame, unmasked, packets, chunks, topics, names }
    }

    /// Approximate size in memory.
    pub fn size(&self) -> usize {
        let (Self { client_id, packets, chunks, .. }, frame) = (self, self.frame());
        let client_id = client_id.as_deref().map_or(0, <[u8]>::len);
        let unmasked = self.unmasked.as_deref().map_or(0, <[u8]>::len);
        size_of::<Self>() + client_id + frame.len() + unmasked + size_of_val(&**packets) + size_of_val(&**chunks)
    }
}

impl<'a> Framed<'a> for Message<'a, '_> {
    fn frame(&self) -> &'a [u8] {
        self.frame
    }

    fn topics(&self) -> &'a TopicNames {
        self.topics
    }

    fn identity(&self) -> Option<(&MessageLayout<'_>, Option<ApiKey>, Option<i16>)> {
        (self.kind != MessageKind::SaslToken).then(|| (&self.layout, self.key(), self.version()))
    }
}

impl<'a, 'p> Message<'a, 'p> {
    /// The client id; for a response, that of its request, or else that of all requests on its connection. A bare SASL
    /// token has the first one of its connection.
    #[inline]
    pub fn client_id(&self) -> Option<ClientId<'a>> {
        self.client_id.map(ClientId::new)
    }

    /// The message with the secrets that its error messages repeat. `tests/library/secret_owners.rs` lists who may ask.
    #[must_use]
    pub fn as_sent(&self) -> Self {
        let layout = MessageLayout { marks: self.layout.marks.without(Marks::MASKED_ECHO), ..self.layout };
        let frame = self.unmasked.unwrap_or(self.frame);
        Self { envelope: Envelope { layout, ..self.envelope }, frame, unmasked: None, ..*self }
    }

    /// Where its frame has asterisks instead of secrets that were repeated.
    pub fn masked_echoes(&self) -> Vec<Range<usize>> {
        let Some(unmasked) = self.unmasked else { return Vec::new() };
        let mut echoes = Vec::new();
        let mut start = 0;
        // A secret can have asterisks of its own, so differences alone wouldn't cover it.
        for run in self.frame.chunk_by(|one, next| (*one == MASK) == (*next == MASK)) {
            let range = start..start + run.len();
            start = range.end;
            if unmasked.get(range.clone()) != Some(run) {
                echoes.push(range);
            }
        }
        echoes
    }

    /// Origins of the bytes in [`Message::frame`].
    pub fn frame_chunks(&self) -> &'a [Chunk] {
        chunks_before(self.chunks, self.stream_offset + self.frame.len() as u64)
    }

    /// The topics of a Fetch request's session, unless the request names them all.
    pub fn session_topics(&self) -> Option<TopicList> {
        self.topics.list(self.layout.context.session_topics?)
    }

    /// Which of the topics with a name it means, if it belongs to this cluster.
    #[inline]
    pub fn topic_generation(&self, cluster: ClusterKey, name: &[u8]) -> u32 {
        self.topics.generation_in(cluster, name, self.time, Some(self.broker))
    }

    /// The id of the topic that it means by a name, if the messages up to it have shown that.
    pub fn topic_id(&self, name: &str) -> Option<TopicId> {
        let id_in = |cluster| self.topics.known_id_in(cluster, name, self.topic_generation(cluster, name.as_bytes()));
        // Only making sure of the cluster may take a pass over the capture.
        id_in(self.topics.known_cluster(self.broker, self.connection.0))?;
        id_in(self.topics.cluster(self.broker, self.connection.0))
    }

    /// Whether it or its fetch session has the id of a topic whose name is inferred.
    #[inline]
    pub fn has_inferred_topic(&self, reader: &mut TopicIdReader<'p>) -> bool {
        let is_inferred = |id: &TopicId| self.topics.topic(*id).is_some_and(|topic| topic.is_inferred);
        self.topics.may_infer()
            && (reader.read(&self.layout, self.frame).iter().any(is_inferred)
                || self.session_ids().iter().any(is_inferred))
    }

    /// The ids of [these topics](Message::session_topics), if its session has ids.
    pub fn session_ids(&self) -> Box<[TopicId]> {
        self.layout.context.session_topics.map_or_default(|list| self.topics.ids_of_list(list))
    }

    /// The cluster of its broker. Finding it may take a pass over the capture.
    pub fn cluster(&self) -> ClusterKey {
        self.topics.cluster(self.broker, self.connection.0)
    }

    /// The id of that cluster, if the capture has it.
    pub fn cluster_id(&self) -> Option<Arc<[u8]>> {
        self.topics.cluster_id(self.cluster())
    }

    /// The node id and advertised host of its broker. Finding them takes a pass over the capture.
    pub fn broker_identity(&self) -> BrokerIdentity {
        self.topics.broker(self.broker)
    }

    /// The process of its client. Other tools record the broker's instead, if they capture on the broker's host.
    pub fn process(&self) -> Option<Arc<Process>> {
        let stamped = |source, destination| self.names.stamps().of(source, destination, *self.packets.last()?);
        stamped(self.client, self.broker)
            .or_else(|| stamped(self.broker, self.client))
            .or_else(|| self.names.local_clients().process(self.client, self.broker, self.time))
    }

    /// Request or response.
    pub fn side(&self) -> Side {
        self.layout.side
    }

    /// API key, if known.
    pub fn key(&self) -> Option<ApiKey> {
        match self.kind {
            MessageKind::Api { key, .. } => key,
            MessageKind::SaslToken => None,
        }
    }

    /// API version, if known.
    pub fn version(&self) -> Option<i16> {
        match self.kind {
            MessageKind::Api { version, .. } => version,
            MessageKind::SaslToken => None,
        }
    }

    /// Correlation id, if known.
    pub fn correlation(&self) -> Option<i32> {
        match self.kind {
            MessageKind::Api { correlation, .. } => correlation,
            MessageKind::SaslToken => None,
        }
    }

    /// Whether other messages before it may be missing from the capture.
    pub fn follows_gap(&self) -> bool {
        self.chunks.first().is_some_and(|chunk| chunk.follows_gap)
    }

    /// Whether it is a request of a broker or controller that follows another one's log, or the response to one:
    /// `Fetch`, `FetchSnapshot`, `ListOffsets` or `OffsetForLeaderEpoch` with a replica id of 0 or more. A response
    /// without its request is judged by the other requests of its connection.
    #[inline]
    pub fn is_replication(&self) -> bool {
        self.layout.marks.has(Marks::REPLICATION)
    }

    /// Whether it is between a proxy and the broker, and the capture also has the client's connection to that proxy.
    #[inline]
    pub fn is_forwarded(&self) -> bool {
        self.layout.marks.has(Marks::FORWARDED)
    }

    /// For a response from a proxy: by how many nanoseconds its latency exceeds that of the forwarded exchange.
    #[inline]
    pub fn proxy_time(&self) -> Option<i64> {
        self.layout.marks.proxy_time()
    }

    /// Whether it refuses a login in its SASL token. That is a failure, although it has no error code.
    #[inline]
    pub fn has_error_token(&self) -> bool {
        self.layout.marks.has(Marks::ERROR_TOKEN)
    }

    /// Whether it is from a request log, which has left out its records. Their number and size are unknown.
    #[inline]
    pub fn lacks_records(&self) -> bool {
        self.layout.marks.has(Marks::RECORDS_NOT_LOGGED)
    }

    /// Whether its start or API was inferred, and nothing has confirmed that.
    #[inline]
    pub fn is_doubtful(&self) -> bool {
        self.inferred && !self.layout.marks.has(Marks::CONFIRMED)
    }

    /// Whether it is a response to a request that was sent before the capture began.
    #[inline]
    pub fn answers_earlier_request(&self) -> bool {
        self.layout.marks.has(Marks::EARLIER_REQUEST)
    }

    /// Whether it was still being sent when a capture of running connections ended.
    #[inline]
    pub fn is_in_transit_at_end(&self) -> bool {
        self.layout.marks.has(Marks::IN_TRANSIT_AT_END)
    }

    /// Why it is incomplete. `None` if it is complete.
    #[inline]
    pub fn cut(&self) -> Option<Cut> {
        self.layout.cut()
    }

    /// The message up to where its mistake makes the decoder misread it. `None` if no value is misread.
    pub fn before_misread(&self, diagnosis: &Diagnosis) -> Option<Self> {
        let (layout, frame) = diagnosis.trusted(&self.layout, self.frame)?;
        Some(Self { envelope: Envelope { layout, ..self.envelope }, frame, ..*self })
    }

    /// Whether its client id is unknown, as opposed to null: it is a response without a request, or a request whose header
    /// can't be read.
    #[inline]
    pub fn has_unknown_client(&self) -> bool {
        let lacks_header = matches!(self.kind, MessageKind::Api { key: None, .. }) && self.side() == Side::Request;
        lacks_header || self.layout.marks.has(Marks::UNKNOWN_CLIENT)
    }

    /// For a complete response: the time since its request.
    #[inline]
    pub fn latency(&self) -> Option<i64> {
        self.request?.latency()
    }

    /// Size of the whole frame, including the size field, as its sender has declared it.
    pub fn size(&self) -> u64 {
        self.frame.len() as u64 + u64::from(self.layout.truncated)
    }

    /// How much of its [size](Message::size) has crossed the wire, whether the capture has those bytes or not.
    #[inline]
    pub fn wire_size(&self) -> u64 {
        wire_size(self.size(), self.layout.marks, self.stream_offset, self.chunks)
    }
}

//! What the index stores about messages, besides the location of their bytes.

use std::net::SocketAddr;

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{Marks, MessageLayout};
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_traffic::conversation::{Chunk, Timing, Unanswered, Wait, chunks_before};
use kafkascope_traffic::stream::{ConnectionId, Tls};

/// Properties of a message that are available without reading it again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
pub struct Entry {
    /// Message number, from 1.
    pub index: u64,
    /// Capture time of the last byte.
    pub time: Time,
    /// The connection it was sent on.
    pub connection: ConnectionId,
    /// Request or response.
    pub side: Side,
    /// The API, if known well enough to decode the body.
    pub key: Option<ApiKey>,
    /// For a response, the number of its request, unless that wasn't captured.
    pub request: Option<u64>,
    /// For a response, how long the broker was allowed to wait before it answered.
    pub wait: Option<Wait>,
    /// For a response with a request, where the time went.
    pub timing: Timing,
    /// For a response, whether a later request was answered before.
    pub is_out_of_order: bool,
    /// For a response without a request, the correlation id that was expected instead.
    pub expected_correlation: Option<i32>,
    /// For a request, why it has no response. `None` as long as there may be one.
    pub unanswered: Option<Unanswered>,
    /// Size of the whole frame, including its length prefix and missing bytes.
    pub size: u64,
    /// Number of bytes missing from the capture.
    pub missing: u64,
    /// The frame boundary or the API was inferred.
    pub inferred: bool,
    /// Decoding reports errors. Compressed records aren't checked.
    pub has_faults: bool,
    /// It's a response with an error code other than 0.
    pub has_errors: bool,
}

/// What all messages of the same API, version and direction have in common.
#[derive(Debug, Clone, Copy)]
pub(super) struct MessageType<'p> {
    /// How to decode the message; `missing` is 0.
    pub(super) layout: MessageLayout<'p>,
    pub(super) assumed: Option<i16>,
    pub(super) is_token: bool,
}

impl MessageType<'_> {
    /// The same type for a response whose request precedes the messages of the index.
    pub(super) fn without_request(mut self) -> Self {
        let marks = self.layout.marks.with(Marks::EARLIER_REQUEST, true).with(Marks::UNKNOWN_CLIENT, true);
        // Only the request had a version that is newer than the schemas.
        self.layout.marks = marks.with(Marks::UNKNOWN_VERSION, self.assumed.is_some());
        self
    }

    pub(super) fn key(&self) -> Option<ApiKey> {
        self.layout.body.and_then(|plan| plan.api_key).map(ApiKey)
    }
}

/// All that is needed to read a message again, except for its chunks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Record {
    pub(super) entry: Entry,
    /// Position in the list of types.
    pub(super) message_type: u32,
    pub(super) stream_offset: u64,
    /// Number of bytes before the first missing one.
    pub(super) frame_length: u64,
    /// It differs for each message, so the marks of the type don't have it.
    pub(super) proxy_time: Option<i64>,
    /// Where its chunks end among those of the page.
    pub(super) chunks_end: u32,
    /// The index had the request of this response, but no longer does. Packed pages don't store this.
    pub(super) is_request_forgotten: bool,
}

impl Record {
    /// The chunks before the first gap.
    pub(super) fn frame_chunks<'a>(&self, chunks: &'a [Chunk]) -> &'a [Chunk] {
        chunks_before(chunks, self.stream_offset.saturating_add(self.frame_length))
    }

    /// Number of bytes after the first missing one, for [`MessageLayout::truncated`].
    pub(super) fn truncated(&self) -> u32 {
        u32::try_from(self.entry.size.saturating_sub(self.frame_length)).unwrap_or(u32::MAX)
    }
}

/// The endpoints of a connection, and its TLS version and cipher suite if it was decrypted.
#[derive(Debug, Clone, Copy)]
pub(super) struct Endpoints {
    pub(super) client: SocketAddr,
    pub(super) broker: SocketAddr,
    pub(super) tls: Option<Tls>,
}

//! Kafka messages in TCP streams: finds them, decodes their headers, and pairs requests with responses.
//!
//! [`MessageAssembler`] receives the two streams of every connection, identifies those that are Kafka, splits them into
//! frames, and passes each request and response to a [`MessageSink`].
//!
//! - **Detection** is by content, not by port: a connection is Kafka once its initiator sends a frame that decodes
//!   completely as a request. If the start of the connection was not captured, the first segment of either side that
//!   does counts. A request with a valid header but a damaged body needs a matching response, or a known broker. The
//!   user's choice ([`Options::decode_as`]) overrides all that.
//! - **Responses** arrive in the order of their requests, except through some proxies, so skipped requests are
//!   remembered for a few more responses. A response that arrives before its request, as in captures of several queues,
//!   waits for 320 data segments of its connection or 3 s; after that the request counts as not captured.
//! - **Correlation ids may repeat.** Then the acknowledgments of TCP keep a response from being paired with a later
//!   request, or with one whose response was in a gap (see `in_flight`). Times don't count, because clocks may differ.
//! - **A start in the middle** is normal. The first frame of each stream is searched for (see `search`). Responses to
//!   requests from before the capture wait for the first request of their connection, which shows their client and helps
//!   to identify their API. They don't wait if the client seems not to be captured at all.
//! - **Unanswered requests** are reported when their connection ends, or soon after a later request was answered.
//!   Whether the response may have been in a gap is known from the bytes between the neighboring responses. On live
//!   traffic, the same judgment gives the [`OpenRequests`] (see `connection::overdue`).
//! - **Gaps**: a frame with missing bytes is decoded up to the gap, once its end is reached. If its size shows where
//!   the next frame starts, decoding goes on there; otherwise the next frame is searched for and marked as inferred.
//!   If the bytes after that frame can't be the next one, the search goes on.
//! - **Masked bytes** of a slice count as missing, unless they are the text of a value (see `connection::masked`).
//! - **Skipped bytes** are the balance of the bytes of a connection and those of its messages (see `connection::balance`).
//! - **Order**: messages are passed on in the order of their times, within a window (see `shared::order`).
//! - **Proxies**: if both legs were captured, the messages of the second one are marked (see `legs`).
//! - **Cost**: all detection work is paid for by received bytes, so it is linear in the input (see `detect`).
//! - **Topic ids** get their [names](kafkascope_protocol::dissect::TopicNames) from proof (see `topics`).
//! - **Opaque bytes** are decoded with facts from earlier messages on the connection
//!   ([`DecodeContext`](kafkascope_protocol::dissect::DecodeContext)): the SASL mechanism, the request in an envelope,
//!   a group's protocol type. After a gap among the requests this is forgotten.
//! - **Bare SASL tokens** follow a SaslHandshake of version 0, up to the first frame that decodes as a request. So
//!   do frames without a request header that look like a token, or come where one is due.
//! - **Secrets**: a request with evidence of one in an unknown place is sealed (see `connection::secrets`).

mod assembler;
mod brokers;
mod buffers;
mod client_id;
mod clusters;
mod connection;
mod connection_event;
mod context;
mod detect;
mod endpoint;
mod fetch_sessions;
mod in_flight;
mod legs;
mod message;
mod picker;
mod pool;
mod proxy;
mod reason;
mod round_trip;
mod search;
mod session;
mod shared;
mod stream;
mod throttle;
mod timing;
mod topics;
mod unanswered;
mod unawaited;
mod undecided;

pub use assembler::MessageAssembler;
pub use buffers::SharedBuffer;
pub use connection_event::{ConnectionEvent, ConnectionEventKind, Event, Item, TLS, UNKNOWN_PROTOCOL};
pub use context::request_context;
pub use endpoint::{Endpoint, EndpointError};
pub use message::{AnsweredRequest, Envelope, Message, MessageKind, OwnedMessage, chunks_before, wire_size};
pub use proxy::ProxyCounters;
pub use session::MessageReader;
pub use shared::{Counters, MessageSink, Options};
pub use stream::{Chunk, is_placeholder};
pub use timing::{MIN_WAIT, Timing, Wait};
pub use topics::names_metadata_log;
pub use unanswered::{MAX_DUE, MIN_TIMEOUT, OpenRequests, Standing, Unanswered};

#[cfg(test)]
mod tests;

//! What happens to connections, besides their messages.

use std::net::SocketAddr;

use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::Side;

use super::Unanswered;
use crate::stream::{ConnectionId, Mark};

/// What a capture consists of, in any representation of its messages.
#[derive(Debug, Clone)]
pub enum Item<M> {
    /// A request or response.
    Message(M),
    /// What happened between messages.
    Event(Event),
    /// The comment of a packet.
    Comment(Box<str>),
}

/// Something that isn't a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Event {
    /// A request has no response, which became apparent at this time.
    Unanswered(u64, Unanswered, Time),
    /// The end of a connection, or a failed attempt to connect.
    Connection(ConnectionEvent),
}

/// The end of a connection, a failed attempt to connect, or bytes that aren't Kafka's frames.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ConnectionEvent {
    /// The connection, as in [`Envelope::connection`](super::Envelope::connection). `None` if it wasn't established.
    pub connection: Option<ConnectionId>,
    /// Client address. After a PROXY protocol header, that of the original client.
    pub client: SocketAddr,
    /// Broker address, or that of another server.
    pub broker: SocketAddr,
    /// Time of the first FIN or RST, or else when the event became apparent.
    pub time: Time,
    /// What happened.
    pub kind: ConnectionEventKind,
}

/// Name of the protocol of connections that weren't decrypted.
pub const TLS: &str = "TLS";

/// What happened to a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ConnectionEventKind {
    /// A Kafka connection was closed.
    Closed {
        /// The side that sent the first FIN or RST: [`Side::Request`] is the client. `None` if neither was captured,
        /// but the client's port was used again.
        by: Option<Side>,
        /// The connection was closed with a RST instead of a FIN.
        is_reset: bool,
    },
    /// The server answered a Kafka request in another protocol. The end of the connection is reported as well.
    OtherServer {
        /// Name of the protocol: [`TLS`] if the client should have used it.
        name: &'static str,
    },
    /// The client couldn't connect. It may have tried any server, not only brokers.
    Failed {
        /// A RST answered the SYN. Otherwise nothing did, for at least 2 s.
        is_refused: bool,
    },
    /// The end of a connection that isn't Kafka, or is TLS and wasn't decrypted.
    OtherProtocol {
        /// Name of the protocol, such as `HTTP` or [`TLS`], if it was recognized.
        name: Option<&'static str>,
        /// The server sent data. Brokers close connections with other protocols without an answer.
        is_answered: bool,
        /// The side that sent the first FIN or RST, if one was captured.
        closed_by: Option<Side>,
    },
    /// Where a frame had to start, there are bytes that can't be one. The connection may go on.
    LostFraming {
        /// The side that sent them.
        side: Side,
        /// The packet that has the first of them.
        packet: Mark,
    },
}

/// Name of protocols that are not recognized.
pub const UNKNOWN_PROTOCOL: &str = "unrecognized";

//! What happens to connections, besides their messages.

use std::net::SocketAddr;

use super::shared::{MessageSink, Shared};
use crate::capture::Time;
use crate::other_protocols::{OtherProtocol, identify_protocol};
use crate::protocol::Side;
use crate::stream::{Close, Connection, ConnectionId, Direction, End, FirstClose};

/// The end of a connection, a failed attempt to connect, or a sign that the server isn't a broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ConnectionEvent {
    /// The connection, as in [`Envelope::connection`](super::Envelope::connection). `None` if it wasn't established.
    pub connection: Option<ConnectionId>,
    /// Client address. After a PROXY protocol header, that of the original client.
    pub client: SocketAddr,
    /// Broker address, or that of another server.
    pub broker: SocketAddr,
    /// Time of the first packet.
    pub opened: Time,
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
}

impl<'p, S: MessageSink<'p> + ?Sized> Shared<'p, S> {
    /// Reports the end of a Kafka connection, unless it went on.
    pub(super) fn report_closed(&mut self, connection: &Connection, client: Direction, end: End) {
        if end.first.is_some() || end.how == Close::Reused {
            let is_reset = end.first.is_some_and(|first| first.is_reset);
            let kind = ConnectionEventKind::Closed { by: closed_by(end, client), is_reset };
            self.report(connection, client, end.first, kind);
        }
    }

    /// Reports the end of another connection.
    pub(super) fn report_other(&mut self, connection: &Connection, name: Option<&'static str>, end: End) {
        let is_reversed = self.is_broker(connection.initiator) && !self.is_broker(connection.responder);
        let client = if is_reversed { Direction::Backward } else { Direction::Forward };
        let kind = ConnectionEventKind::OtherProtocol {
            name,
            is_answered: end.is_answered || is_reversed,
            closed_by: closed_by(end, client),
        };
        self.report(connection, client, end.first, kind);
    }

    /// Reports what a server sent first, if it is another protocol.
    pub(super) fn check_server(&mut self, connection: &Connection, client: Direction, bytes: &[u8]) {
        let name = match identify_protocol(bytes) {
            Some(OtherProtocol::Tls { .. }) => Some(TLS),
            other => other.and_then(OtherProtocol::protocol),
        };
        if let Some(name) = name {
            self.report(connection, client, None, ConnectionEventKind::OtherServer { name });
        }
    }

    /// Reports that a client couldn't connect.
    pub(super) fn report_failed(&mut self, connection: &Connection, is_refused: bool) {
        self.report(connection, Direction::Forward, None, ConnectionEventKind::Failed { is_refused });
    }

    fn report(
        &mut self,
        connection: &Connection,
        client: Direction,
        first: Option<FirstClose>,
        kind: ConnectionEventKind,
    ) {
        let event = ConnectionEvent {
            connection: Some(connection.id).filter(|id| id.0 > 0),
            client: connection.sender(client),
            broker: connection.sender(client.opposite()),
            opened: connection.opened,
            time: first.map_or(self.now, |first| first.time),
            kind,
        };
        self.sink.connection(&event);
    }
}

fn closed_by(end: End, client: Direction) -> Option<Side> {
    end.first.map(|first| if first.by == client { Side::Request } else { Side::Response })
}

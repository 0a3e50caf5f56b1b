//! What is reported of connections, besides their messages.

use Direction::{Backward, Forward};
use kafkascope_protocol::protocol::Side;

use super::*;
use crate::stream::{End, FirstClose};

/// The end of a connection, first closed by a side at 9 s.
fn closed_by(by: Direction, is_reset: bool) -> End {
    let time = Time::from_nanoseconds(9 * Time::SECOND);
    End { first: Some(FirstClose { by, time, is_reset }), is_answered: true, ..Close::Finished.into() }
}

impl TestConnection<'_> {
    /// Ends the connection and returns its events.
    fn events(mut self, end: End) -> Vec<ConnectionEvent> {
        self.conversations.close(&self.connection, end);
        std::mem::take(&mut self.conversations.sink().1.connections)
    }
}

#[test]
fn reports_who_closed_a_kafka_connection() {
    let catalog = Catalog::builtin();
    let kind = |end| {
        let mut connection = TestConnection::new(&catalog);
        connection.send(Forward, &request(1));
        connection.events(end).first().map(|event| (event.kind, event.time.nanoseconds() / Time::SECOND))
    };
    let closed = |by, is_reset| ConnectionEventKind::Closed { by, is_reset };
    assert_eq!(kind(closed_by(Backward, false)), Some((closed(Some(Side::Response), false), 9)));
    assert_eq!(kind(closed_by(Forward, true)), Some((closed(Some(Side::Request), true), 9)));
    assert_eq!(kind(Close::Reused.into()), Some((closed(None, false), 1)));
    assert_eq!(kind(Close::EndOfCapture.into()), None);
    assert_eq!(kind(Close::Evicted.into()), None);
}

#[test]
fn the_client_is_not_always_the_initiator() {
    let catalog = Catalog::builtin();
    let mut connection = TestConnection::new(&catalog);
    let Connection { initiator, responder, .. } = connection.connection;
    connection.connection =
        Connection { initiator: responder, responder: initiator, handshake: false, ..connection.connection };
    connection.conversations.open(&connection.connection);
    connection.send(Backward, &request(1));
    connection.send(Forward, &response(1));
    let events = connection.events(closed_by(Forward, false));
    let kind = ConnectionEventKind::Closed { by: Some(Side::Response), is_reset: false };
    assert_eq!(
        events.iter().map(|event| (event.client, event.broker, event.kind)).collect::<Vec<_>>(),
        [(initiator, responder, kind)]
    );
}

#[test]
fn reports_other_protocols() {
    let catalog = Catalog::builtin();
    for (bytes, name) in
        [(&b"GET / HTTP/1.1\r\nHost: broker:9092\r\n\r\n"[..], Some("HTTP")), (b"SSH-2.0-OpenSSH_9.6\r\n", Some("SSH"))]
    {
        let mut connection = TestConnection::new(&catalog);
        connection.send(Forward, bytes);
        let end = End { is_answered: false, ..closed_by(Backward, false) };
        let kind = ConnectionEventKind::OtherProtocol { name, is_answered: false, closed_by: Some(Side::Response) };
        assert_eq!(connection.events(end).iter().map(|event| event.kind).collect::<Vec<_>>(), [kind]);
    }
}

/// Brokers answer plaintext with a TLS alert, which reads as a size of 352 MB (KAFKA-4493).
#[test]
fn reports_servers_that_are_no_brokers() {
    let catalog = Catalog::builtin();
    for (answer, name) in [(&[21, 3, 3, 0, 2, 2, 80][..], TLS), (b"HTTP/1.1 400 Bad Request\r\n\r\n", "HTTP")] {
        let mut connection = TestConnection::new(&catalog);
        connection.send(Forward, &request(1));
        connection.send(Backward, answer);
        let kinds: Vec<_> = connection.events(closed_by(Backward, false)).iter().map(|event| event.kind).collect();
        let closed = ConnectionEventKind::Closed { by: Some(Side::Response), is_reset: false };
        assert_eq!(kinds, [ConnectionEventKind::OtherServer { name }, closed]);
    }
}

#[test]
fn reports_tls_and_failed_connections() {
    let catalog = Catalog::builtin();
    let mut conversations = MessageAssembler::new(&catalog, Options::default(), Messages::default());
    let Connection { initiator: client, responder: broker, .. } = TestConnection::new(&catalog).connection;
    let connection = Connection { id: ConnectionId(0), ..TestConnection::new(&catalog).connection };
    conversations.unreachable(&connection, true);
    conversations.close_undecrypted(&Connection { id: ConnectionId(7), ..connection }, Close::EndOfCapture.into());
    let time = Time::default();
    let event = |connection, kind| ConnectionEvent { connection, client, broker, time, kind };
    let tls = ConnectionEventKind::OtherProtocol { name: Some(TLS), is_answered: false, closed_by: None };
    let expected = [event(None, ConnectionEventKind::Failed { is_refused: true }), event(Some(ConnectionId(7)), tls)];
    assert_eq!(conversations.sink().1.connections, expected);
}

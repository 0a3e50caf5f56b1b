//! Connections that were closed or failed.

use std::io::Cursor;

use kafkascope_protocol::protocol::{Catalog, Side};
use kafkascope_testing::{project_path, read};
use kafkascope_traffic::capture::{Captures, Reread};
use kafkascope_traffic::conversation::{
    ConnectionEvent, ConnectionEventKind, Message, MessageReader, MessageSink, Options, TLS,
};

#[derive(Default)]
struct Events(Vec<ConnectionEvent>);

impl MessageSink<'_> for Events {
    fn message(&mut self, _: &Message<'_, '_>) {}

    fn connection(&mut self, event: &ConnectionEvent) {
        self.0.push(*event);
    }
}

/// Returns the ports of client and broker, and what happened, in the order of the client's ports.
fn events(capture: &str) -> Vec<(u16, u16, ConnectionEventKind)> {
    let catalog = Catalog::builtin();
    let mut captures = Captures::new();
    captures.add_stream("-", Cursor::new(read(&project_path(capture))), Reread::No).unwrap();
    let mut reader = MessageReader::new(&catalog, Options::default(), Events::default());
    while let Some(packet) = captures.next().unwrap() {
        reader.packet(&packet);
    }
    reader.finish();
    let events = &reader.sink().0;
    let mut found: Vec<_> = events.iter().map(|event| (event.client.port(), event.broker.port(), event.kind)).collect();
    found.sort_by_key(|(client, ..)| *client);
    found
}

/// The flags were read with another parser.
#[test]
fn dead_broker_resets_and_refuses_connections() {
    use ConnectionEventKind::{Closed, Failed};
    let refused = |client| (client, 9093, Failed { is_refused: true });
    let reset = (37366, 9093, Closed { by: Some(Side::Response), is_reset: true });
    let expected = [reset, refused(37382), refused(37396), refused(37410), refused(37416), refused(37428)];
    assert_eq!(events("captures/44-java-failover.pcap"), expected);
}

#[test]
fn tls_without_a_key_log_is_reported() {
    let kind =
        ConnectionEventKind::OtherProtocol { name: Some(TLS), is_answered: true, closed_by: Some(Side::Request) };
    let expected = [58298, 58304, 58316, 58320, 58336].map(|client| (client, 9392, kind));
    assert_eq!(events("captures/44-java-tls13-nokeys.pcap"), expected);
}

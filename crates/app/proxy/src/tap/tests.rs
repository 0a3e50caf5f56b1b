use std::io::{Cursor, Read};
use std::sync::LazyLock;

use kafkascope_formats::ndjson::NdjsonWriter;
use kafkascope_live::Recorder;
use kafkascope_os::files::Readers;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_protocol::protocol::Side::{Request, Response};
use kafkascope_testing::frame;
use kafkascope_traffic::capture::{Captures, Reread};
use kafkascope_traffic::conversation::{
    ConnectionEvent, ConnectionEventKind, Message, MessageReader, MessageSink, Options,
};
use kafkascope_traffic::stream::{Sent, Transport};

use super::*;

static CATALOG: LazyLock<Catalog> = LazyLock::new(Catalog::builtin);

const TOKEN: &[u8] = b"\0alice\0open-sesame";

fn request(key: i16, version: i16, correlation: i32, body: &[u8]) -> Vec<u8> {
    frame(&[&key.to_be_bytes(), &version.to_be_bytes(), &correlation.to_be_bytes(), b"\0\x04shop", body])
}

/// A Metadata v1 request of about a kilobyte, and its response.
fn exchange(connection: &TappedConnection, correlation: i32) {
    connection.data(Request, &request(3, 1, correlation, &[&[0, 0, 0, 1, 4, 0][..], &[b'a'; 1024]].concat()));
    connection.data(Response, &frame(&[&correlation.to_be_bytes(), &[0; 12]]));
}

fn handshake(connection: &TappedConnection, version: i16) {
    connection.data(Request, &request(17, version, 1, b"\0\x05PLAIN"));
    connection.data(Response, &frame(&[&[0, 0, 0, 1, 0, 0, 0, 0, 0, 1], b"\0\x05PLAIN"]));
}

/// What follows a SaslHandshake of a version.
fn login(version: i16) -> [Vec<u8>; 2] {
    match version {
        0 => [frame(&[TOKEN]), frame(&[])],
        _ => [request(36, 0, 2, &frame(&[TOKEN])), frame(&[&[0, 0, 0, 2, 0, 0, 0xff, 0xff, 0, 0, 0, 0]])],
    }
}

/// A tap with a masked recording.
struct Session {
    tap: Tap,
    feed: Feed,
    live: Vec<u8>,
    folder: tempfile::TempDir,
}

impl Session {
    fn new(capacity: usize, limits: Limits) -> Self {
        let ((tap, mut feed), folder) = (Tap::with_capacity(capacity, limits), tempfile::tempdir().unwrap());
        let recorder = Recorder::create(Readers::Owner, &folder.path().join("saved"), None, false).unwrap();
        feed.record(recorder, Some(Masker::new(DecodeOptions::new(&CATALOG), Options::default()))).unwrap();
        let mut session = Self { tap, feed, live: Vec::new(), folder };
        session.read();
        session
    }

    fn connect(&self, client: &str, broker: &str) -> TappedConnection {
        self.tap.open(
            client.parse().unwrap(),
            "127.0.0.1:1".parse().unwrap(),
            broker.parse().unwrap(),
            &Address { host: "kafka-1".into(), port: 9092 },
        )
    }

    fn open(&self) -> TappedConnection {
        self.connect("127.0.0.1:50000", "10.0.0.1:19000")
    }

    /// Reads one batch.
    fn read(&mut self) {
        let mut buffer = vec![0; 1 << 20];
        let count = self.feed.read(&mut buffer).unwrap();
        self.live.extend_from_slice(&buffer[..count]);
    }

    /// Returns the live capture and the saved one.
    fn finish(mut self) -> [Capture; 2] {
        self.tap.end();
        self.feed.read_to_end(&mut self.live).unwrap();
        [self.live, std::fs::read(self.folder.path().join("saved")).unwrap()].map(Capture::read)
    }
}

#[derive(Debug, Default)]
struct Capture {
    bytes: Vec<u8>,
    json: Vec<String>,
    correlations: Vec<(Side, i32)>,
    brokers: Vec<(SocketAddr, Option<Arc<str>>)>,
    events: Vec<ConnectionEventKind>,
    transports: Vec<Transport>,
    packets: u64,
    drops: u64,
    gaps: u64,
}

impl Capture {
    fn read(bytes: Vec<u8>) -> Self {
        let mut captures = Captures::new();
        captures.add_stream("tap", Cursor::new(bytes.clone()), Reread::No).unwrap();
        captures.names().use_host_names();
        let options = Options { check_checksums: true, ..Options::default() };
        let mut reader = MessageReader::new(&CATALOG, options, Self::default());
        reader.use_names(captures.names().clone());
        reader.watch();
        while let Some(packet) = captures.next().unwrap() {
            reader.packet(&packet);
        }
        reader.finish();
        reader.transports(|capture, transport| capture.transports.push(transport));
        assert_eq!(reader.packets().packets, reader.packets().segments);
        let (packets, gaps) = (reader.packets().packets, reader.streams().gaps);
        Self { bytes, packets, gaps, drops: captures.drops(), ..std::mem::take(reader.sink()) }
    }

    fn contains(&self, text: &[u8]) -> bool {
        memchr::memmem::find(&self.bytes, text).is_some()
    }
}

impl MessageSink<'static> for Capture {
    fn message(&mut self, message: &Message<'_, 'static>) {
        let mut json = Vec::new();
        NdjsonWriter::new(DecodeOptions::new(&CATALOG)).message(&mut json, message);
        self.json.push(String::from_utf8(json).unwrap());
        self.correlations.extend(message.correlation().map(|correlation| (message.side(), correlation)));
        self.brokers.push((message.broker, message.names.host(message.broker.ip())));
    }

    fn connection(&mut self, event: &ConnectionEvent) {
        self.events.push(event.kind);
    }
}

fn session() -> Session {
    Session::new(queue::CAPACITY, Limits::default())
}

#[test]
fn keeps_the_order_across_connections_and_batches() {
    let session = session();
    let connections = [session.open(), session.connect("127.0.0.1:50001", "10.0.0.2:19000")];
    (0..600).for_each(|number| exchange(&connections[usize::from(number % 2 == 1)], number));
    let [live, saved] = session.finish();
    let expected: Vec<_> = (0..600).flat_map(|number| [(Request, number), (Response, number)]).collect();
    assert_eq!((&live.correlations, live.drops, live.gaps), (&expected, 0, 0));
    assert_eq!(live.json, saved.json);
}

#[test]
fn the_last_message_is_shown_and_saved_without_further_traffic() {
    let mut session = session();
    let connection = session.open();
    exchange(&connection, 1);
    session.read();
    assert_eq!(Capture::read(session.live.clone()).json.len(), 2);
    assert_eq!(Capture::read(std::fs::read(session.folder.path().join("saved")).unwrap()).json.len(), 2);
}

#[test]
fn a_full_queue_leaves_counted_gaps() {
    let mut session = Session::new(10_000, Limits::default());
    let connection = session.open();
    (0..1000).for_each(|number| exchange(&connection, number));
    session.read();
    (1000..1004).for_each(|number| exchange(&connection, number));
    let [live, saved] = session.finish();
    assert_eq!((live.correlations.len() as u64 + live.drops, live.gaps > 0), (2008, true));
    assert!(live.drops > 1900 && live.correlations.ends_with(&[(Request, 1003), (Response, 1003)]));
    assert_eq!((live.json, live.drops), (saved.json, saved.drops));
}

#[test]
fn connections_that_find_no_room_are_counted() {
    let session = Session::new(0, Limits::default());
    (0..20_000).for_each(|_| drop(session.open()));
    let [live, _] = session.finish();
    // Each has a handshake and two FINs.
    assert!(live.drops > 0 && live.packets / 5 + live.drops == 20_000);
}

#[test]
fn records_who_closed_a_connection_and_how() {
    for (side, is_reset) in [(Request, false), (Response, false), (Request, true), (Response, true)] {
        let session = session();
        let connection = session.open();
        exchange(&connection, 1);
        connection.data(Request, &request(3, 1, 2, &[0; 4])[..20]);
        connection.close(side, is_reset);
        drop(connection);
        for capture in session.finish() {
            assert_eq!(capture.events, [ConnectionEventKind::Closed { by: Some(side), is_reset }]);
            assert_eq!(capture.correlations, [(Request, 1), (Response, 1), (Request, 2)]);
        }
    }
}

#[test]
fn a_broker_can_answer_after_the_client_has_closed() {
    let session = session();
    let connection = session.open();
    connection.data(Request, &request(3, 1, 1, &[0; 4]));
    connection.close(Request, false);
    connection.data(Response, &frame(&[&[0, 0, 0, 1], &[0; 12]]));
    drop(connection);
    let [live, saved] = session.finish();
    assert_eq!((live.json.len(), live.json), (2, saved.json));
}

#[test]
fn records_failed_attempts() {
    let session = session();
    for (port, how) in [(1, Unreachable::Refused), (2, Unreachable::Unanswered)] {
        session.tap.unreachable(([127, 0, 0, 1], port).into(), "10.0.0.1:19000".parse().unwrap(), how);
    }
    for capture in session.finish() {
        assert_eq!(capture.events, [true, false].map(|is_refused| ConnectionEventKind::Failed { is_refused }));
        assert!(capture.transports.iter().all(|it| it.has_failed() && it.is_kafka == Some(true)));
    }
}

#[test]
fn brokers_keep_their_addresses_and_names_in_both_ip_versions() {
    for (client, broker, shown) in [
        ("[::1]:50000", "10.0.0.1:9092", "10.0.0.1:9092"),
        ("[::ffff:10.0.0.9]:50000", "10.0.0.1:9092", "10.0.0.1:9092"),
        ("127.0.0.1:50000", "[fd00::1]:9092", "[fd00::1]:9092"),
        ("[fd00::9]:50000", "10.0.0.1:9092", "[::ffff:10.0.0.1]:9092"),
    ] {
        let session = session();
        let connection = session.connect(client, broker);
        exchange(&connection, 1);
        // The largest read doesn't fit into one packet.
        connection.data(Request, &request(3, 1, 2, &vec![0; 65_536 - 18]));
        for capture in session.finish() {
            assert_eq!(capture.brokers, vec![(shown.parse().unwrap(), Some("kafka-1".into())); 3]);
        }
    }
}

#[test]
fn generated_packets_say_nothing_about_the_network() {
    let session = session();
    exchange(&session.open(), 1);
    for capture in session.finish() {
        let transport = capture.transports.last().unwrap();
        assert!(transport.is_generated());
        for peer in [&transport.client, &transport.server] {
            let Sent { packets, syns, segments, bytes, closed, .. } = peer.sent;
            assert_eq!(peer.sent, Sent { packets, syns, segments, bytes, closed, ..Sent::default() });
            assert_eq!(peer.round_trip, None);
        }
    }
}

#[test]
fn masks_passwords_wherever_reads_end() {
    for version in [0, 1] {
        let [token, answer] = login(version);
        for split in 0..token.len() {
            let session = session();
            let connection = session.open();
            handshake(&connection, version);
            connection.data(Request, &token[..split]);
            connection.data(Request, &token[split..]);
            connection.data(Response, &answer);
            exchange(&connection, 3);
            let [live, saved] = session.finish();
            assert!(live.contains(b"open") || live.contains(b"same"));
            assert!(!saved.contains(b"open") && !saved.contains(b"same"), "{version} {split}");
            assert_eq!((live.json.len(), live.json), (6, saved.json));
        }
    }
}

#[test]
fn masks_incomplete_passwords() {
    for version in [0, 1] {
        let session = session();
        let connection = session.open();
        handshake(&connection, version);
        let [token, _] = login(version);
        connection.data(Request, &token[..token.len() - 1]);
        assert!(!session.finish()[1].contains(b"open"));
    }
}

#[test]
fn masks_passwords_after_gaps() {
    for (version, is_known) in [(0, false), (0, true), (1, false), (1, true)] {
        let [token, answer] = login(version);
        // The gap has the handshake and the start of the token.
        for split in 0..token.len() {
            let mut session = Session::new(4000, Limits::default());
            let connection = session.open();
            if is_known {
                exchange(&connection, 0);
            }
            session.connect("127.0.0.1:50001", "10.0.0.1:19000").data(Request, &[0; 5000]);
            handshake(&connection, version);
            connection.data(Request, &token[..split]);
            session.read();
            connection.data(Request, &token[split..]);
            connection.data(Response, &answer);
            // The rest of the token may look like the start of a longer frame.
            for number in 3..30 {
                exchange(&connection, number);
                session.read();
            }
            let [live, saved] = session.finish();
            assert!(!saved.contains(b"open") && !saved.contains(b"same"), "{version} {is_known} {split}");
            let later = [(Request, 28), (Response, 28), (Request, 29), (Response, 29)];
            for Capture { correlations, .. } in [live, saved] {
                assert!(later.iter().all(|it| correlations.contains(it)), "{version} {is_known} {split}");
            }
        }
    }
}

#[test]
fn other_protocols_are_not_saved() {
    let session = session();
    session.open().data(Request, b"GET / HTTP/1.1\r\nAuthorization: Bearer open-sesame\r\n\r\n");
    assert!(!session.finish()[1].contains(b"open"));
}

#[test]
fn ends_at_its_limits() {
    for limits in [Limits { packets: Some(7), bytes: None }, Limits { packets: None, bytes: Some(2700) }] {
        let session = Session::new(queue::CAPACITY, limits);
        let connection = session.open();
        (0..10).for_each(|number| exchange(&connection, number));
        assert_eq!(session.finish().map(|capture| capture.json.len()), [4, 4]);
    }
}

#[test]
fn dropping_the_feed_completes_the_recording() {
    let session = session();
    exchange(&session.open(), 1);
    drop(session.feed);
    assert_eq!(Capture::read(std::fs::read(session.folder.path().join("saved")).unwrap()).json.len(), 2);
}

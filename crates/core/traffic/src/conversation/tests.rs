mod connections;
mod exchanges;
mod midstream;

use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::Catalog;

use super::assembler::State;
use super::*;
use crate::stream::{Close, Connection, ConnectionId, Direction, Extent, Gap, GapCause, Origin, StreamSink};

#[derive(Debug, PartialEq)]
/// What a test checks of a message.
struct Summary {
    correlation: Option<i32>,
    /// Captured bytes, frame size, missing bytes.
    bytes: (usize, u64, u64),
    packets: Vec<u64>,
    /// Time and latency in seconds.
    time: i64,
    latency: Option<i64>,
}

#[derive(Default)]
struct Messages(Vec<Summary>, Exchanges);

/// What is known about requests and their responses.
#[derive(Debug, Default, PartialEq)]
struct Exchanges {
    /// Message number, reason, and time in seconds.
    unanswered: Vec<(u64, Unanswered, i64)>,
    /// Correlation ids of responses that were sent after the response to a later request.
    out_of_order: Vec<i32>,
    /// Correlation id of responses without a request, and the expected one.
    unexpected: Vec<(i32, i32)>,
    /// How long brokers waited by design, in milliseconds.
    waited: Vec<i64>,
    connections: Vec<ConnectionEvent>,
    /// Correlation ids and client ids of responses to requests from before the capture.
    earlier: Vec<(i32, Option<String>)>,
}

impl<'p> MessageSink<'p> for Messages {
    fn message(&mut self, message: &Message<'_, 'p>) {
        self.0.push(Summary {
            correlation: message.correlation(),
            bytes: (message.frame.len(), message.size(), message.missing),
            packets: message.packets.to_vec(),
            time: message.time.since(Time::default()) / Time::SECOND,
            latency: message.request.map(|exchange| exchange.latency / Time::SECOND),
        });
        let is_out_of_order = message.request.is_some_and(|exchange| exchange.is_out_of_order);
        self.1.out_of_order.extend(message.correlation().filter(|_| is_out_of_order));
        self.1.unexpected.extend(message.correlation().zip(message.expected_correlation));
        let client_id = message.client_id().map(|id| id.text(true).into_owned());
        self.1
            .earlier
            .extend(message.correlation().filter(|_| message.answers_earlier_request()).map(|id| (id, client_id)));
        if let Some(request) = message.request.filter(|request| request.wait.is_some()) {
            self.1
                .waited
                .extend(request.waited().map(|waited| (waited - request.timing.throttled) / Time::MILLISECOND));
        }
    }

    fn unanswered(&mut self, request: u64, reason: Unanswered, time: Time) {
        self.1.unanswered.push((request, reason, time.since(Time::default()) / Time::SECOND));
    }

    fn connection(&mut self, event: &ConnectionEvent) {
        self.1.connections.push(*event);
    }
}

/// A connection with one packet per second.
struct TestConnection<'p> {
    connection: Connection,
    conversations: MessageAssembler<'p, Messages>,
    packets: u64,
    sent: [u64; 2],
}

impl<'p> TestConnection<'p> {
    fn new(catalog: &'p Catalog) -> Self {
        let connection = Connection::example(1, 40_000, 9092);
        let mut conversations = MessageAssembler::new(catalog, Options::default(), Messages::default());
        conversations.open(&connection);
        Self { connection, conversations, packets: 0, sent: [0; 2] }
    }

    fn time(&self) -> Time {
        Time::from_nanoseconds(self.packets.cast_signed() * Time::SECOND)
    }

    fn send(&mut self, direction: Direction, bytes: &[u8]) {
        self.packets += 1;
        let sent = self.sent[direction as usize];
        let origin = Origin { packet: self.packets, time: self.time(), offset: sent, ..Origin::default() };
        self.sent[direction as usize] += bytes.len() as u64;
        self.conversations.set_time(self.time());
        self.conversations.data(&self.connection, direction, bytes, origin);
    }

    fn lose(&mut self, direction: Direction, missing: usize) {
        self.lose_about(direction, missing, Extent::Exact);
    }

    fn lose_about(&mut self, direction: Direction, missing: usize, extent: Extent) {
        let (offset, missing) = (self.sent[direction as usize], missing as u64);
        let gap =
            Gap { offset, missing, extent, cause: GapCause::NotCaptured, packet: self.packets, time: self.time() };
        self.sent[direction as usize] += missing;
        self.conversations.gap(&self.connection, direction, gap);
    }

    fn finish(self) -> Vec<Summary> {
        self.close(Close::EndOfCapture).0
    }

    fn close(mut self, how: Close) -> Messages {
        self.conversations.close(&self.connection, how.into());
        std::mem::take(self.conversations.sink())
    }
}

/// A Metadata request v1 for one topic, whose name has 100 bytes: 121 bytes.
fn request(correlation: u8) -> Vec<u8> {
    let head = [0, 0, 0, 117, 0, 3, 0, 1, 0, 0, 0, correlation, 0, 1, b'c', 0, 0, 0, 1, 0, 100];
    [&head[..], &[b't'; 100]].concat()
}

/// A Metadata response v1: no brokers, controller 1, no topics.
fn response(correlation: u8) -> [u8; 20] {
    [0, 0, 0, 16, 0, 0, 0, correlation, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0]
}

#[test]
fn resyncs_after_gap_smaller_than_reported() {
    use Direction::{Backward, Forward};
    let catalog = Catalog::builtin();
    // 20 bytes are missing, or 5 in the response.
    for too_many in [0, 1, 10] {
        let mut connection = TestConnection::new(&catalog);
        connection.send(Forward, &request(1));
        let cut = request(2);
        connection.send(Forward, &cut[..60]);
        connection.lose_about(Forward, 20 + too_many, Extent::AtMost);
        connection.send(Forward, &cut[80..]);
        connection.send(Forward, &request(3));
        connection.send(Forward, &request(4));
        connection.send(Backward, &response(1));
        let cut = response(2);
        connection.send(Backward, &cut[..9]);
        connection.lose_about(Backward, 5 + too_many, Extent::AtMost);
        connection.send(Backward, &cut[14..]);
        connection.send(Backward, &response(3));
        connection.send(Backward, &response(4));
        let inferred = connection.conversations.counters().inferred;
        let messages = connection.finish();
        let mut whole: Vec<_> =
            messages.iter().filter(|message| message.bytes.2 == 0).map(|message| message.correlation).collect();
        let mut cut: Vec<_> =
            messages.iter().filter(|message| message.bytes.2 > 0).map(|message| message.correlation).collect();
        whole.sort_unstable();
        cut.sort_unstable();
        assert_eq!(whole, [1, 1, 3, 3, 4, 4].map(Some), "{too_many}");
        assert_eq!(cut, [2, 2].map(Some), "{too_many}");
        assert_eq!(inferred, 2, "{too_many}");
    }
}

#[test]
fn replays_undecided_data_in_packet_order() {
    use Direction::{Backward, Forward};
    let catalog = Catalog::builtin();
    let mut connection = TestConnection::new(&catalog);
    connection.connection.handshake = false;
    connection.conversations.open(&connection.connection);
    connection.send(Backward, &response(1));
    connection.send(Forward, &request(2));
    connection.send(Backward, &response(2));
    assert_eq!(connection.conversations.counters().inferred, 2);
    let messages: Vec<_> =
        connection.finish().iter().map(|message| (message.correlation, message.packets.clone())).collect();
    assert_eq!(messages, [(Some(1), vec![1]), (Some(2), vec![2]), (Some(2), vec![3])]);
}

#[test]
fn unmatched_size_after_uncertain_gap_does_not_block() {
    use Direction::{Backward, Forward};
    let catalog = Catalog::builtin();
    // Sizes of 5 MB and of 83 MB.
    for after in [&[0, 0x50, 0, 0, 0, 0, 0, 77, 0, 0][..], &[5, 0, 0, 0, 0, 0, 0, 77, 0, 0, 1]] {
        let mut connection = TestConnection::new(&catalog);
        for correlation in 1..=3 {
            connection.send(Forward, &request(correlation));
        }
        connection.send(Backward, &response(1)[..9]);
        connection.lose_about(Backward, 11, Extent::AtMost);
        connection.send(Backward, after);
        connection.send(Backward, &response(2));
        connection.send(Backward, &response(3));
        let messages = &connection.conversations.sink().0;
        let answers: Vec<_> =
            messages.iter().filter(|message| message.bytes.1 == 20).map(|message| message.correlation).collect();
        assert_eq!(answers, [1, 2, 3].map(Some), "{after:?}");
        assert_eq!(messages.len(), 6, "{after:?}");
    }
}

#[test]
fn reports_exactly_the_missing_bytes() {
    use Direction::{Backward, Forward};
    let catalog = Catalog::builtin();
    let mut connection = TestConnection::new(&catalog);
    connection.send(Forward, &request(1));
    // 60 bytes, 20 missing, 10 bytes, 11 missing, the last 20 bytes and the next request.
    let cut = request(2);
    connection.send(Forward, &cut[..60]);
    connection.lose(Forward, 20);
    connection.send(Forward, &cut[80..90]);
    connection.lose(Forward, 11);
    connection.send(Forward, &[&cut[101..], &request(3)[..]].concat());
    for correlation in 1..=3 {
        connection.send(Backward, &response(correlation));
    }
    let summary = |correlation, bytes, packets: &[u64], time, latency| Summary {
        correlation: Some(correlation),
        bytes,
        packets: packets.to_vec(),
        time,
        latency,
    };
    let expected = [
        summary(1, (121, 121, 0), &[1], 1, None),
        summary(2, (60, 121, 31), &[2, 3, 4], 4, None),
        summary(3, (121, 121, 0), &[4], 4, None),
        summary(1, (20, 20, 0), &[5], 5, Some(4)),
        summary(2, (20, 20, 0), &[6], 6, Some(2)),
        summary(3, (20, 20, 0), &[7], 7, Some(3)),
    ];
    assert_eq!(connection.finish(), expected);
}

/// Captured bytes, size of the gap, bytes after it; then the expected missing bytes, packets and time.
type Case = (usize, usize, usize, u64, &'static [u64], i64);

#[test]
fn gap_up_to_the_end_of_a_frame_or_beyond() {
    let catalog = Catalog::builtin();
    let cases: [Case; 5] = [
        (60, 61, 0, 61, &[2], 2),
        (60, 61, 5, 61, &[2], 2),
        (60, 300, 0, 61, &[2], 2),
        (60, 10, 20, 41, &[2, 3], 3),
        (60, 0, 0, 61, &[2], 2),
    ];
    for (captured, lost, after, missing, packets, time) in cases {
        let mut connection = TestConnection::new(&catalog);
        connection.send(Direction::Forward, &request(1));
        connection.send(Direction::Forward, &request(2)[..captured]);
        if lost > 0 {
            connection.lose(Direction::Forward, lost);
        }
        if after > 0 {
            connection.send(Direction::Forward, &vec![0xff; after]);
        }
        let all = connection.finish();
        let truncated = Summary {
            correlation: Some(2),
            bytes: (captured, 121, missing),
            packets: packets.to_vec(),
            time,
            latency: None,
        };
        assert_eq!(all[1..], [truncated], "{captured} {lost} {after}");
    }
}

#[test]
fn memory_is_bounded() {
    let catalog = Catalog::builtin();
    let options = Options { max_buffered: 10_000, ..Options::default() };
    let mut conversations = MessageAssembler::new(&catalog, options, Messages::default());
    // The beginning of a Produce request v3 of 1 MB.
    let head = [0, 0x10, 0, 0, 0, 0, 0, 3, 0, 0, 0, 9, 0, 1, b'c', 0xff, 0xff, 0, 1, 0, 0, 0, 9];
    let mut connections = Vec::new();
    for number in 1..=50 {
        let connection = Connection::example(number, number as u16, 9092);
        conversations.open(&connection);
        let mut offset = 0;
        for bytes in [&request(1)[..], &head, &[0x55; 1000]] {
            let origin = Origin { packet: number, offset, ..Origin::default() };
            offset += bytes.len() as u64;
            conversations.data(&connection, Direction::Forward, bytes, origin);
            let memory: usize =
                conversations.connections.values().flat_map(State::memory).map(|(bytes, _)| bytes).sum();
            // One more connection may have started since memory was last checked.
            assert!(memory <= 10_000 + 10_000 / 8 + 2500, "{memory}");
        }
        connections.push(connection);
    }
    let over_limit = conversations.counters().over_limit;
    assert!((40..50).contains(&over_limit), "{over_limit}");
    for connection in &connections {
        conversations.close(connection, Close::EndOfCapture.into());
    }
    let messages = &conversations.sink().0;
    let cut: Vec<_> =
        messages.iter().filter(|message| message.correlation == Some(9)).map(|message| message.bytes).collect();
    assert_eq!((messages.len(), cut.len()), (100, 50));
    let size = 0x0010_0000 + 4;
    assert!(cut.iter().all(|(there, whole, gap)| *whole == size && *there as u64 + gap == size && *there >= 23));
}

#[test]
fn buffer_limit_flushes_only_large_frames() {
    use Direction::{Backward, Forward};
    let catalog = Catalog::builtin();
    let mut connection = TestConnection::new(&catalog);
    connection.conversations.shared.options.max_buffered = 4000;
    connection.send(Forward, &request(1));
    connection.send(Backward, &response(1)[..3]);
    // The beginning of a Produce request v3 of 1 MB.
    let head = [0, 0x10, 0, 0, 0, 0, 0, 3, 0, 0, 0, 9, 0, 1, b'c', 0xff, 0xff, 0, 1, 0, 0, 0, 9];
    connection.send(Forward, &head);
    for _ in 0..4 {
        connection.send(Forward, &[0x55; 3000]);
    }
    // More than one flush, but one connection.
    assert_eq!(connection.conversations.counters().over_limit, 1);
    connection.send(Backward, &response(1)[3..]);
    let messages = connection.finish();
    let bytes: Vec<_> = messages.iter().map(|message| (message.correlation, message.bytes.2 > 0)).collect();
    assert_eq!(bytes, [(Some(1), false), (Some(9), true), (Some(1), false)]);
    assert_eq!(messages[2].bytes, (20, 20, 0));
}

/// Other protocols have sizes and sequence numbers as well.
#[test]
fn similar_protocols_are_not_kafka() {
    let catalog = Catalog::builtin();
    let mut rng = fastrand::Rng::with_seed(11);
    let mut conversations = MessageAssembler::new(&catalog, Options::default(), Messages::default());
    for number in 1..=600 {
        let port = 7000 + (number % 6) as u16;
        let connection = Connection { handshake: number % 2 == 0, ..Connection::example(number, 50_000, port) };
        conversations.open(&connection);
        let (mut offset, first) = (0, rng.i32(0..1000));
        for packet in 0..4 {
            // A sequence number, perhaps an error code, and a text with its length in some form.
            let text: Vec<u8> = (0..rng.usize(60..300)).map(|_| rng.u8(b' '..b'z')).collect();
            let length = text.len() as u32;
            let head = match number % 6 {
                0 => [&[0, 0][..], &(length as u16).to_be_bytes()].concat(),
                1 => length.to_be_bytes().to_vec(),
                2 => [&[0, 0][..], &length.to_be_bytes()].concat(),
                3 => [&[0; 6][..], &(length as u16).to_be_bytes()].concat(),
                4 => [&[0; 6][..], &length.to_be_bytes()].concat(),
                // ZooKeeper: transaction, error, length.
                _ => [&rng.u64(1..1 << 36).to_be_bytes()[..], &[0; 4], &length.to_be_bytes()].concat(),
            };
            let body = [&(first + packet).to_be_bytes()[..], &head, &text].concat();
            let frame = [&(body.len() as u32).to_be_bytes()[..], &body].concat();
            let origin = Origin { packet: number, offset, ..Origin::default() };
            offset += frame.len() as u64;
            conversations.data(&connection, Direction::Backward, &frame, origin);
        }
        conversations.close(&connection, Close::EndOfCapture.into());
    }
    assert_eq!(conversations.sink().0, []);
}

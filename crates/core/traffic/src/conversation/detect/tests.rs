//! Detection work must grow linearly with any input.

use kafkascope_base::time::Time;
use kafkascope_base::work;
use kafkascope_protocol::dissect::VALUES_PER_BYTE;
use kafkascope_protocol::protocol::Catalog;

use super::super::{Message, MessageAssembler, MessageSink, Options};
use crate::stream::Direction::{self, Backward, Forward};
use crate::stream::{Close, Connection, Extent, Gap, GapCause, Origin, StreamSink};

struct Ignore;

impl<'p> MessageSink<'p> for Ignore {
    fn message(&mut self, _: &Message<'_, 'p>) {}
}

/// A connection of an attacker.
struct Attack<'p> {
    conversations: MessageAssembler<'p, Ignore>,
    connection: Connection,
    /// Stream offsets, which include gaps.
    sent: [u64; 2],
    received: u64,
}

impl<'p> Attack<'p> {
    fn new(catalog: &'p Catalog, port: u16, handshake: bool) -> Self {
        let connection = Connection { handshake, ..Connection::example(1, 40_000, port) };
        let mut conversations = MessageAssembler::new(catalog, Options::default(), Ignore);
        conversations.open(&connection);
        Self { conversations, connection, sent: [0; 2], received: 0 }
    }

    fn send(&mut self, direction: Direction, bytes: &[u8], segment: usize) {
        for bytes in bytes.chunks(segment) {
            let offset = self.sent[direction as usize];
            let origin = Origin { packet: 1, offset, ..Origin::default() };
            self.sent[direction as usize] += bytes.len() as u64;
            self.received += bytes.len() as u64;
            self.conversations.data(&self.connection, direction, bytes, origin);
        }
    }

    fn lose(&mut self, direction: Direction) {
        let (offset, extent, cause) = (self.sent[direction as usize], Extent::Exact, GapCause::NotCaptured);
        self.sent[direction as usize] += 10;
        let gap = Gap { offset, missing: 10, extent, cause, packet: 1, time: Time::default() };
        self.conversations.gap(&self.connection, direction, gap);
    }
}

/// A Metadata request v1 for `topics` topics, whose frame size is `size`; the topics are still to follow.
fn request(size: usize, correlation: usize, topics: usize) -> Vec<u8> {
    let number = |number: usize| (number as u32).to_be_bytes();
    [&number(size)[..], &[0, 3, 0, 1], &number(correlation), &[0, 1, b'c'], &number(topics)].concat()
}

/// A response with a list of `count` elements that is still to follow.
fn response(size: usize, correlation: usize, count: usize) -> Vec<u8> {
    [size, correlation, count].iter().flat_map(|number| (*number as u32).to_be_bytes()).collect()
}

/// Repeats bytes that depend on how many are left.
fn nested(length: usize, part: impl Fn(usize) -> Vec<u8>) -> Vec<u8> {
    let mut bytes = Vec::new();
    while bytes.len() < length {
        bytes.extend(part(length - bytes.len()));
    }
    bytes
}

type Scenario = fn(&mut Attack<'_>, usize);

/// Name, port, whether the handshake was captured, and a function that sends a number of bytes.
const SCENARIOS: [(&str, u16, bool, Scenario); 9] = [
    ("tiny segments on another port", 7000, true, |attack, length| {
        attack.send(Forward, &request(length / 2, 1, length / 8), 60);
        attack.send(Forward, &vec![0; length], 1);
    }),
    ("requests in every segment", 7000, false, |attack, length| {
        let part = |left: usize| [request(left.max(20), 1, left / 8), vec![0; 41]].concat();
        attack.send(Forward, &nested(length, part), 60);
    }),
    ("nested requests after an invalid length", 9092, true, |attack, length| {
        attack.send(Forward, &[request(15, 1, 0), vec![0xff; 4]].concat(), 60);
        // Zeros are empty strings, so each request is a list of everything that follows.
        let part = |_: usize| [request(1 << 16, 1, 30_000), vec![0; 41]].concat();
        attack.send(Forward, &nested(length, part), 1460);
    }),
    ("invalid lengths", 9092, true, |attack, length| {
        let part = |_: usize| [request(15, 1, 0), vec![0xff; 4]].concat();
        attack.send(Forward, &nested(length, part), 1460);
    }),
    ("unmatched responses with many requests in flight", 9092, true, |attack, length| {
        for correlation in 0..4096 {
            attack.send(Forward, &request(15, correlation, 0), 60);
        }
        attack.send(Backward, &nested(length, |left| response(8, 10_000 + left, 0)), 1460);
    }),
    ("nested responses after an invalid length", 9092, true, |attack, length| {
        for correlation in 0..4096 {
            attack.send(Forward, &request(15, correlation, 0), 60);
        }
        attack.send(Backward, &[0xff; 4], 4);
        let part = |left: usize| [response(1 << 16, left % 256, 5000), vec![0; 48]].concat();
        attack.send(Backward, &nested(length, part), 1460);
    }),
    ("responses that fit many APIs", 9092, true, |attack, length| {
        attack.send(Forward, &request(15, 1, 0), 60);
        attack.send(Backward, &nested(length, |left| [response(10, 10_000 + left, 0), vec![0; 2]].concat()), 1460);
    }),
    ("responses alone", 7000, false, |attack, length| {
        let part = |left: usize| [response(1000, left, 247), vec![0; 992]].concat();
        attack.send(Backward, &nested(length, part), 1460);
    }),
    ("gaps on one side, data on the other", 7000, false, |attack, length| {
        attack.send(Backward, &nested(length / 2, |left| request(left.max(20), 1, left / 8)), 200);
        for _ in 0..length / 20 {
            attack.lose(Forward);
            attack.send(Forward, &[0, 0, 1], 3);
            attack.send(Backward, &[0], 1);
        }
    }),
];

#[test]
fn work_is_linear_in_the_input() {
    /// Positions are checked several times as the buffer grows, and again after replaying an undecided connection.
    const MAX_WORK: u64 = 2 * VALUES_PER_BYTE + 16;
    let shortest = 15_000 * kafkascope_testing::thoroughness() as usize;
    let catalog = Catalog::builtin();
    for (name, port, handshake, scenario) in SCENARIOS {
        for length in [shortest, shortest * 4] {
            let mut attack = Attack::new(&catalog, port, handshake);
            work::take();
            scenario(&mut attack, length);
            attack.conversations.close(&attack.connection, Close::EndOfCapture.into());
            let (work, bytes) = (work::take() as u64, attack.received);
            assert!(work > 0, "{name}: nothing was looked at");
            assert!(work <= MAX_WORK * bytes + 20_000, "{name}: {work} values for {bytes} bytes");
        }
    }
}

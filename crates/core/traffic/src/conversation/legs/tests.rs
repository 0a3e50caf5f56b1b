use kafkascope_protocol::protocol::Catalog;

use super::*;
use crate::capture::{Captures, LinkType, Reread};
use crate::conversation::{MessageReader, MessageSink, Options};
use crate::pcapng::{self, GeneratedTcp, Resolution};
use crate::reading::{PacketSink, Reading, Step};

type Path = [&'static str; 2];

const BALANCER: [Path; 2] = [["10.0.0.1:40000", "10.0.0.5:9092"], ["10.0.0.5:40001", "10.0.0.9:9092"]];
const DOCKER: [Path; 2] = [["127.0.0.1:40000", "127.0.0.1:9092"], ["172.17.0.1:40001", "172.17.0.2:9092"]];
const LOOPBACK: [Path; 2] = [["127.0.0.1:40000", "127.0.0.1:9092"], ["127.0.0.1:40001", "127.0.0.1:9093"]];
const SAME_BROKER: [Path; 2] = [["10.0.0.1:40000", "10.0.0.9:9092"], ["10.0.0.1:40001", "10.0.0.9:9092"]];
const UNRELATED: [Path; 2] = [["10.0.0.1:40000", "10.0.0.5:9092"], ["10.0.1.5:40001", "10.0.1.9:9092"]];

/// The key, and the bodies of a request and its response in version 0.
type Api = (u8, &'static [u8], &'static [u8]);

const METADATA: Api = (3, b"\0\0\0\x01\0\x06orders", &[0; 8]);
const FETCH: Api = (1, b"\xff\xff\xff\xff\0\0\0\x09\0\0\0\x01\0\0\0\x01\0\x01t\0\0\0\0", &[0; 4]);
const PRODUCE: Api = (0, b"\0\x01\0\0\0\x09\0\0\0\x01\0\x01t\0\0\0\0", b"\0\0\0\x01\0\x01t\0\0\0\0");
const ACKS_0: Api = (0, b"\0\0\0\0\0\x09\0\0\0\x01\0\x01t\0\0\0\0", b"");

/// Messages are a millisecond apart.
struct Traffic {
    file: Vec<u8>,
    connections: Vec<GeneratedTcp>,
    time: Time,
}

impl Traffic {
    fn running(paths: &[Path]) -> Self {
        let mut file = Vec::new();
        pcapng::section_header(&mut file, None, None);
        pcapng::interface(&mut file, LinkType::RAW, Resolution::Nanoseconds);
        let connect = |(number, [client, server]): (u64, &Path)| {
            GeneratedTcp::new(client.parse().unwrap(), server.parse().unwrap(), number)
        };
        Self { file, connections: (1..).zip(paths).map(connect).collect(), time: Time::default() }
    }

    fn new(paths: &[Path]) -> Self {
        let mut traffic = Self::running(paths);
        for connection in &mut traffic.connections {
            connection.handshake(&mut traffic.file, traffic.time);
        }
        traffic
    }

    /// `A` is the request on the first connection, and `a` its response. The message after a `-` isn't captured.
    fn play(&mut self, (key, request, response): Api, ids: std::ops::Range<u8>, script: &str) -> &mut Self {
        let mut is_lost = false;
        for (id, letter) in ids.flat_map(|id| script.bytes().map(move |letter| (id, letter))) {
            let (side, body) = match letter {
                b'-' => {
                    is_lost = true;
                    continue;
                }
                b'A'..=b'Z' => (Side::Request, [&[0, key, 0, 0, 0, 0, 0, id], &b"\0\x06client"[..], request].concat()),
                _ => (Side::Response, [&[0, 0, 0, id], response].concat()),
            };
            self.time = self.time.after(Time::MILLISECOND);
            let frame = [&(body.len() as u32).to_be_bytes()[..], &body].concat();
            let out = if std::mem::take(&mut is_lost) { &mut Vec::new() } else { &mut self.file };
            self.connections[usize::from(letter.to_ascii_lowercase() - b'a')].data(out, side, &frame, self.time);
        }
        self
    }

    fn read(&self) -> Seen {
        let (catalog, mut captures) = (Catalog::builtin(), Captures::new());
        captures.add_stream("test", std::io::Cursor::new(self.file.clone()), Reread::No).unwrap();
        let mut reading = Reading::new(captures, MessageReader::new(&catalog, Options::default(), Seen::default()));
        while !matches!(reading.step(), Step::End) {}
        assert!(reading.messages.counters().connections >= 2);
        assert_eq!(reading.messages.counters().messages, reading.messages.sink().messages);
        std::mem::take(reading.messages.sink())
    }

    fn forwarded(&self) -> [usize; 4] {
        self.read().forwarded
    }
}

#[derive(Default)]
struct Seen {
    messages: u64,
    /// By the last digit of the client's port.
    forwarded: [usize; 4],
    /// In milliseconds.
    proxy_times: Vec<i64>,
}

impl PacketSink<'_> for Seen {}

impl MessageSink<'_> for Seen {
    fn message(&mut self, message: &Message<'_, '_>) {
        self.messages += 1;
        assert_eq!(message.index, self.messages);
        assert!(message.request.is_none_or(|answered| answered.tag == answered.request));
        self.forwarded[usize::from(message.client.port() % 10)] += usize::from(message.is_forwarded());
        self.proxy_times.extend(message.proxy_time().map(|time| time / Time::MILLISECOND));
    }

    fn request_tag(&mut self) -> u64 {
        self.messages
    }
}

#[test]
fn marks_the_back_from_its_first_message() {
    for paths in [BALANCER, DOCKER, LOOPBACK, SAME_BROKER, UNRELATED] {
        let seen = Traffic::new(&paths).play(METADATA, 0..2, "ABba").play(PRODUCE, 2..50, "ABba").read();
        assert_eq!((seen.forwarded, seen.proxy_times), ([0, 100, 0, 0], vec![2; 50]), "{paths:?}");
    }
}

#[test]
fn pairs_from_the_middle() {
    for (start, expected) in [("a", 20), ("ba", 21), ("Bba", 22)] {
        let mut traffic = Traffic::running(&BALANCER);
        assert_eq!(traffic.play(PRODUCE, 7..8, start).play(PRODUCE, 8..18, "ABba").forwarded(), [0, expected, 0, 0]);
    }
}

#[test]
fn each_proxy_of_a_chain_has_its_own_time() {
    let paths = [BALANCER[0], BALANCER[1], ["10.0.0.9:40002", "10.0.0.20:9092"]];
    let seen = Traffic::new(&paths).play(FETCH, 0..10, "ABCcba").read();
    assert_eq!((seen.forwarded, seen.proxy_times), ([0, 20, 20, 0], vec![2; 20]));
}

#[test]
fn pairs_after_a_proxy_protocol_header() {
    let mut traffic = Traffic::new(&UNRELATED);
    let header = b"PROXY TCP4 10.0.0.1 10.0.0.5 40000 9092\r\n";
    traffic.connections[1].data(&mut traffic.file, Side::Request, header, traffic.time);
    assert_eq!(traffic.play(FETCH, 0..5, "ABba").forwarded(), [10, 0, 0, 0]);
}

#[test]
fn pairs_requests_that_have_no_responses() {
    assert_eq!(
        Traffic::new(&UNRELATED).play(METADATA, 0..2, "ABba").play(ACKS_0, 2..30, "AB").forwarded(),
        [0, 32, 0, 0]
    );
    assert_eq!(Traffic::new(&BALANCER).play(ACKS_0, 0..30, "AB").forwarded(), [0, 30, 0, 0]);
    assert_eq!(Traffic::new(&LOOPBACK).play(ACKS_0, 0..30, "AB").forwarded(), [0; 4]);
}

#[test]
fn stays_paired_when_packets_are_missing() {
    for (script, expected) in [("-ABba", 40), ("A-Bba", 39), ("AB-ba", 39), ("ABb-a", 40)] {
        let mut traffic = Traffic::new(&BALANCER);
        traffic.play(PRODUCE, 0..5, "ABba").play(PRODUCE, 5..6, script).play(PRODUCE, 6..20, "ABba");
        assert_eq!(traffic.forwarded(), [0, expected, 0, 0], "{script}");
    }
}

#[test]
fn counts_the_back_when_the_front_is_no_longer_captured() {
    let forwarded = Traffic::new(&BALANCER).play(FETCH, 0..5, "ABba").play(FETCH, 5..50, "Bb").forwarded();
    assert_eq!(forwarded, [0, 2 * (5 + usize::from(MAX_MISSES)), 0, 0]);
}

#[test]
fn a_retry_is_no_leg() {
    for paths in [SAME_BROKER, LOOPBACK, UNRELATED] {
        // The broker answers the abandoned requests last.
        let mut traffic = Traffic::new(&paths);
        for script in ["A", "B", "b", "a"] {
            traffic.play(PRODUCE, 0..5, script);
        }
        assert_eq!(traffic.play(PRODUCE, 5..9, "Bb").forwarded(), [0; 4], "{paths:?}");
    }
}

#[test]
fn instances_in_lockstep_are_no_legs() {
    for paths in [SAME_BROKER, UNRELATED] {
        assert_eq!(Traffic::new(&paths).play(METADATA, 0..3, "ABba").play(FETCH, 3..99, "ABba").forwarded(), [0; 4]);
    }
    assert_eq!(Traffic::new(&LOOPBACK).play(METADATA, 0..99, "ABba").forwarded(), [0; 4]);
    assert_eq!(Traffic::new(&BALANCER).play(PRODUCE, 0..99, "ABab").forwarded(), [0; 4]);
}

#[test]
fn equal_instances_behind_one_proxy_both_count() {
    let paths = [BALANCER[0], BALANCER[1], ["10.0.0.1:40002", "10.0.0.5:9092"], ["10.0.0.5:40003", "10.0.0.9:9092"]];
    for seed in 0..40 {
        let (mut random, mut traffic) = (fastrand::Rng::with_seed(seed), Traffic::new(&paths));
        for id in 0..20 {
            let (mut scripts, mut turns) = (["ABba".chars(), "CDdc".chars()], [0, 0, 0, 0, 1, 1, 1, 1]);
            random.shuffle(&mut turns);
            traffic.play(FETCH, id..id + 1, &turns.iter().filter_map(|turn| scripts[*turn].next()).collect::<String>());
        }
        traffic.play(PRODUCE, 20..40, "ABba").play(PRODUCE, 20..40, "CDdc");
        assert_eq!(traffic.forwarded(), [0, 80, 0, 80], "{seed}");
    }
}

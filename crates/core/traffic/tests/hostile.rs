//! Malicious traffic: memory is bounded, counters are right, and Kafka messages in between are found.
#![cfg(test)]

use std::io::Read;

use kafkascope_protocol::protocol::{ApiKey, Catalog};
use kafkascope_traffic::capture::{CaptureReader, PacketCounters};
use kafkascope_traffic::conversation::{Counters, Message, MessageKind, MessageReader, MessageSink, Options};
use kafkascope_traffic::stream;

const SYN: u8 = 2;
const PUSH: u8 = 0x18;

/// Creates a segment to port 9092. The source address and port depend on the number of the client.
fn segment(client: u32, sequence: u32, flags: u8, payload: &[u8]) -> Vec<u8> {
    // The address is unique.
    let [_, a, b, c] = client.to_be_bytes();
    let port = (client % 50_000 + 1024) as u16;
    let tcp = [
        &port.to_be_bytes()[..],
        &9092_u16.to_be_bytes(),
        &sequence.to_be_bytes(),
        &[0, 0, 0, 0, 0x50, flags, 0xff, 0xff, 0, 0, 0, 0],
        payload,
    ]
    .concat();
    ip([10, a, b, c], 0, 6, &tcp)
}

/// Creates an IPv4 packet. `fragment` has the flags and the fragment offset.
fn ip(source: [u8; 4], fragment: u16, protocol: u8, payload: &[u8]) -> Vec<u8> {
    let [length_0, length_1] = (20 + payload.len() as u16).to_be_bytes();
    let [fragment_0, fragment_1] = fragment.to_be_bytes();
    let header = [0x45, 0, length_0, length_1, 0, 7, fragment_0, fragment_1, 64, protocol, 0, 0];
    [&header[..], &source, &[10, 255, 0, 1], payload].concat()
}

/// Creates an ApiVersions v0 request without a client id.
fn request(correlation: u8) -> Vec<u8> {
    vec![0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, correlation, 0xff, 0xff]
}

/// A pcap file of raw IP that is generated while it's read, with one packet per millisecond.
struct Capture<I> {
    packets: I,
    count: u64,
    bytes: Vec<u8>,
    done: usize,
}

impl<I: Iterator<Item = Vec<u8>>> Capture<I> {
    fn new(packets: I) -> Self {
        let head = [&[0xd4, 0xc3, 0xb2, 0xa1, 2, 0, 4, 0][..], &[0; 8], &[0, 0, 4, 0, 101, 0, 0, 0]].concat();
        Self { packets, count: 0, bytes: head, done: 0 }
    }
}

impl<I: Iterator<Item = Vec<u8>>> Read for Capture<I> {
    fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
        while self.bytes.len() - self.done < buffer.len() {
            let Some(packet) = self.packets.next() else { break };
            let (seconds, micros) = (1_700_000_000 + self.count / 1000, self.count % 1000 * 1000);
            self.count += 1;
            for word in [seconds as u32, micros as u32, packet.len() as u32, packet.len() as u32] {
                self.bytes.extend(word.to_le_bytes());
            }
            self.bytes.extend(packet);
        }
        let length = buffer.len().min(self.bytes.len() - self.done);
        buffer[..length].copy_from_slice(&self.bytes[self.done..self.done + length]);
        self.done += length;
        if self.done == self.bytes.len() {
            self.bytes.clear();
            self.done = 0;
        }
        Ok(length)
    }
}

/// Collects the kinds of messages, and counts truncated ones.
#[derive(Default)]
struct Summary {
    kinds: Vec<MessageKind>,
    truncated: usize,
}

impl MessageSink<'_> for Summary {
    fn message(&mut self, message: &Message<'_, '_>) {
        self.truncated += usize::from(message.missing > 0);
        if self.kinds.len() < 1000 {
            self.kinds.push(message.kind);
        }
    }
}

/// Messages and counters.
struct Outcome {
    summary: Summary,
    packets: PacketCounters,
    streams: stream::Counters,
    messages: Counters,
}

fn read(packets: impl Iterator<Item = Vec<u8>>) -> Outcome {
    let catalog = Catalog::builtin();
    let mut reader = MessageReader::new(&catalog, Options::default(), Summary::default());
    let mut capture = CaptureReader::new(Capture::new(packets)).unwrap();
    while let Some(packet) = capture.next().unwrap() {
        reader.packet(&packet);
    }
    reader.finish();
    let (packets, streams, messages) = (reader.packets(), *reader.streams(), reader.counters());
    Outcome { summary: std::mem::take(reader.sink()), packets, streams, messages }
}

/// Runs a test of this module in a separate process and checks its peak memory usage.
fn run_separately(test: &str, run: fn()) {
    const MAX_KIB: u64 = 500 << 10;
    if std::env::var_os("KAFKASCOPE_ALONE").is_none() {
        let mut process = std::process::Command::new(std::env::current_exe().unwrap());
        let output = process.args([test, "--exact"]).env("KAFKASCOPE_ALONE", "1").output().unwrap();
        let printed = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success() && printed.contains("1 passed"), "{printed}");
        return;
    }
    run();
    if !cfg!(target_os = "linux") {
        // Only Linux has the peak in a file. The test above has still run.
        return;
    }
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let Some(line) = status.lines().find_map(|line| line.strip_prefix("VmHWM:")) else {
        return kafkascope_testing::skip("/proc doesn't have the peak of memory");
    };
    let peak: u64 = line.trim().trim_end_matches(" kB").parse().unwrap();
    assert!(peak < MAX_KIB, "{peak} KiB");
}

fn api_versions(correlation: i32) -> MessageKind {
    MessageKind::Api { key: Some(ApiKey::API_VERSIONS), version: Some(0), correlation: Some(correlation) }
}

/// More than the limit for connections in memory.
const MANY: u32 = 200_000;

#[test]
fn many_connections_with_one_packet() {
    run_separately("many_connections_with_one_packet", || {
        // Only the last one is Kafka.
        let packets = (0..MANY).map(|client| {
            if client + 1 == MANY {
                segment(client, 1, PUSH, &request(7))
            } else {
                segment(client, 1, PUSH, b"\x16 is not a request")
            }
        });
        let outcome = read(packets);
        assert_eq!(outcome.packets.segments, u64::from(MANY));
        assert_eq!(outcome.streams.connections, u64::from(MANY));
        // Connections above the limit are evicted.
        assert_eq!(outcome.streams.evicted, u64::from(MANY) - (1 << 17));
        assert_eq!(outcome.summary.kinds, [api_versions(7)]);
    });
}

#[test]
fn connection_during_a_syn_flood() {
    run_separately("connection_during_a_syn_flood", || {
        let conversation = |at: u32| match at {
            0 => Some(segment(0x00f0_0001, 99, SYN, &[])),
            100_000 => Some(segment(0x00f0_0001, 100, PUSH, &request(1))),
            100_001 => Some(segment(0x00f0_0001, 114, PUSH, &request(2))),
            _ => None,
        };
        let packets = (0..MANY).map(|client| conversation(client).unwrap_or_else(|| segment(client, client, SYN, &[])));
        let outcome = read(packets);
        assert_eq!(outcome.packets.segments, u64::from(MANY));
        // Connections without data aren't counted.
        assert_eq!((outcome.streams.connections, outcome.streams.gaps), (1, 0));
        assert_eq!(outcome.summary.kinds, [api_versions(1), api_versions(2)]);
    });
}

#[test]
fn invalid_and_incomplete_fragments() {
    run_separately("invalid_and_incomplete_fragments", || {
        const MORE: u16 = 0x2000;
        let segment = segment(1, 1, PUSH, &request(5));
        let (source, tcp) = ([10, 9, 9, 9], &segment[20..]);
        let invalid = (0..40_000_u32).flat_map(|number| {
            let [a, b, c, d] = number.to_be_bytes();
            let source = [a + 172, b, c, d];
            let words = (number % 7999 + 1) as u16;
            [
                // Empty fragments: the first and the last one of a datagram.
                ip(source, MORE, 6, &[]),
                ip(source, words, 6, &[]),
                // Overlapping fragments with different bytes.
                ip(source, MORE, 6, &[1; 64]),
                ip(source, MORE | 4, 6, &[2; 64]),
                ip(source, MORE | 1, 6, &[3; 8]),
                // Beyond the maximum size.
                ip(source, MORE | 0x1fff, 6, &[4; 64]),
            ]
        });
        // Two valid fragments in between.
        let valid = [ip(source, 3, 6, &tcp[24..]), ip(source, MORE, 6, &tcp[..24])];
        let packets: Box<dyn Iterator<Item = Vec<u8>>> =
            Box::new(invalid.enumerate().flat_map(move |(number, packet)| {
                let extra = if number == 120_000 { valid.to_vec() } else { Vec::new() };
                std::iter::once(packet).chain(extra)
            }));
        let outcome = read(packets);
        assert_eq!(outcome.summary.kinds, [api_versions(5)]);
        assert_eq!((outcome.packets.segments, outcome.streams.conflicting_overlaps), (1, 0));
        // The last packet of a datagram is counted as its segment.
        assert_eq!(outcome.packets.fragments + outcome.packets.segments, 240_002);
        // Fragments inside others are ignored.
        assert_eq!(outcome.packets.lost_fragments, 200_000);
    });
}

#[test]
fn sequence_numbers_wrap_and_jump() {
    run_separately("sequence_numbers_wrap_and_jump", || {
        // 8,000 requests across the wraparound, interleaved with segments half the sequence space away.
        let first = u32::MAX - 50_000;
        let packets =
            std::iter::once(segment(1, first.wrapping_sub(1), SYN, &[])).chain((0..8_000_u32).flat_map(|number| {
                let sequence = first.wrapping_add(number * 14);
                [
                    segment(1, sequence, PUSH, &request(number as u8)),
                    segment(1, sequence.wrapping_add(0x7fff_fff0), PUSH, &[0xaa; 60]),
                    segment(1, sequence.wrapping_sub(0x7fff_fff0), PUSH, &[0xbb; 60]),
                ]
            }));
        let outcome = read(packets);
        assert_eq!((outcome.messages.messages, outcome.streams.conflicting_overlaps), (8_000, 0));
        assert_eq!(outcome.streams.dropped_bytes, 8_000 * 120);
    });
}

#[test]
fn frames_with_a_size_of_two_gibibytes() {
    run_separately("frames_with_a_size_of_two_gibibytes", || {
        // 2,000 connections, each with a request and a few kilobytes of a frame with a size of 2 GiB.
        let packets = (0..2_000_u32).flat_map(|client| {
            let huge = [&[0x7f, 0xff, 0xff, 0xff, 0, 0, 0, 9, 0, 0, 0, 9][..], &[0x55; 1400]].concat();
            let mut packets = vec![segment(client, 99, SYN, &[]), segment(client, 100, PUSH, &request(1))];
            packets.push(segment(client, 114, PUSH, &huge));
            for number in 0..8 {
                packets.push(segment(client, 114 + 1412 + number * 1400, PUSH, &[0x55; 1400]));
            }
            packets
        });
        let last = [segment(90_000, 99, SYN, &[]), segment(90_000, 100, PUSH, &request(3))];
        let outcome = read(packets.chain(last));
        assert_eq!(outcome.messages.invalid_lengths, 2_000);
        let complete = outcome.summary.kinds.iter().filter(|kind| **kind == api_versions(1)).count();
        assert_eq!((complete, outcome.messages.messages), (1000, 2_001));

        // Incomplete frames with the maximum size are decoded as far as they were captured.
        let claimed = (100_u32 << 20) - 4;
        let packets = (0..500_u32).flat_map(|client| {
            let mut head = request(1);
            let mut frame = request(2);
            frame[..4].copy_from_slice(&claimed.to_be_bytes());
            head.extend(frame);
            vec![segment(client, 99, SYN, &[]), segment(client, 100, PUSH, &[head, vec![0; 1300]].concat())]
        });
        let outcome = read(packets);
        assert_eq!((outcome.messages.messages, outcome.summary.truncated), (1_000, 500));
    });
}

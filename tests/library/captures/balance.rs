//! Each captured byte of a Kafka connection is in a message, or is counted as skipped.

use std::collections::{BTreeMap, HashSet};

use fastrand::Rng;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_testing::encapsulation::{ip_packets, pcap};
use kafkascope_testing::{key_log, project_path, read, thoroughness};
use kafkascope_traffic::capture::CaptureReader;
use kafkascope_traffic::conversation::{Counters, Message, MessageReader, MessageSink, Options};

use super::simulation::{Packet, offsets, slice, split};

/// Adds up the captured bytes of all messages, by the packets that they came from.
#[derive(Default)]
struct MessageBytes(u64);

impl MessageSink<'_> for MessageBytes {
    fn message(&mut self, message: &Message<'_, '_>) {
        self.0 += message.chunks.iter().map(|chunk| chunk.end - chunk.start).sum::<u64>();
    }
}

/// Returns the counts, and the bytes in messages.
fn decode(catalog: &Catalog, packets: &[Packet], options: Options, keys: &[u8]) -> (Counters, u64) {
    let file = pcap(101, packets.iter().cloned());
    let mut capture = CaptureReader::new(file.as_slice()).unwrap();
    let mut reader = MessageReader::new(catalog, options, MessageBytes::default());
    if !keys.is_empty() {
        reader.learn(keys);
    }
    while let Some(packet) = capture.next().unwrap() {
        reader.packet(&packet);
    }
    reader.finish();
    (reader.counters(), reader.sink().0)
}

fn ports(ip: &[u8]) -> [u16; 2] {
    let (tcp, _) = offsets(ip);
    [tcp, tcp + 2].map(|at| u16::from_be_bytes([ip[at], ip[at + 1]]))
}

fn payload(ip: &[u8]) -> &[u8] {
    &ip[offsets(ip).1..]
}

/// The payload of one connection without repetitions, counted byte by byte.
fn distinct_bytes(packets: &[Packet]) -> u64 {
    let mut seen = HashSet::new();
    for (_, ip) in packets {
        let (tcp, _) = offsets(ip);
        let sequence = u32::from_be_bytes(ip[tcp + 4..tcp + 8].try_into().unwrap());
        seen.extend((0..payload(ip).len() as u32).map(|at| (ports(ip), sequence.wrapping_add(at))));
    }
    seen.len() as u64
}

/// The packets of the connection that has the most.
fn longest_connection(capture: &str) -> Vec<Packet> {
    let mut connections: BTreeMap<[u16; 2], Vec<Packet>> = BTreeMap::new();
    for (time, ip) in ip_packets(&read(&project_path("captures").join(capture))) {
        let mut ends = ports(&ip);
        ends.sort_unstable();
        connections.entry(ends).or_default().push((time, ip));
    }
    connections.into_values().max_by_key(Vec::len).unwrap()
}

/// Splits and repeats segments, cuts off both ends, and then drops, delays or overwrites some of the data.
fn damaged(packets: &[Packet], rng: &mut Rng) -> Vec<Packet> {
    let longest = [40, 300, 2000][rng.usize(..3)];
    let mut pieces = Vec::new();
    for (time, ip) in packets {
        pieces.extend(split(ip, longest, rng).into_iter().map(|piece| (*time, piece)));
    }
    // A single byte can't be told from a keep-alive.
    pieces.retain(|(_, ip)| payload(ip).len() != 1);
    if rng.bool() {
        pieces.drain(..rng.usize(..pieces.len() / 2));
    }
    if rng.bool() {
        pieces.truncate(rng.usize(pieces.len() / 2..pieces.len()));
    }
    for _ in 0..rng.usize(..12) {
        let at = rng.usize(..pieces.len());
        let length = payload(&pieces[at].1).len();
        if length == 0 {
            continue;
        }
        match rng.u8(..3) {
            0 => drop(pieces.remove(at)),
            1 => {
                let later = rng.usize(at..pieces.len());
                pieces[at].0 = pieces[later].0;
                pieces[at..=later].rotate_left(1);
            }
            _ => {
                let (_, ip) = &mut pieces[at];
                let start = ip.len() - length;
                rng.fill(&mut ip[start..]);
            }
        }
    }
    pieces
}

#[test]
fn messages_and_skipped_bytes_add_up_to_the_payload() {
    let catalog = Catalog::builtin();
    for capture in ["44-kafkajs-gzip.pcap", "44-java-ipv6.pcap", "44-java-txn.pcap", "44-mss-librdkafka.pcap"] {
        let whole = longest_connection(capture);
        let trials = 40 * thoroughness();
        let mut with_skipped_bytes = 0;
        for seed in 0..trials {
            let mut rng = Rng::with_seed(seed.into());
            let packets = damaged(&whole, &mut rng);
            // With little memory, frames are cut and their rest is dropped.
            let max_buffered = if rng.u8(..4) == 0 { 4000 } else { Options::default().max_buffered };
            let (counters, in_messages) =
                decode(&catalog, &packets, Options { max_buffered, ..Options::default() }, &[]);
            let payload = if counters.connections == 0 { 0 } else { distinct_bytes(&packets) };
            assert_eq!(in_messages + counters.skipped_bytes, payload, "{capture}, seed {seed}");
            with_skipped_bytes += u32::from(counters.skipped_bytes > 0);
        }
        assert!(with_skipped_bytes > trials / 4, "{capture}: only {with_skipped_bytes} trials skip anything");
    }
}

#[test]
fn tls_skips_only_records_that_are_not_decrypted() {
    let catalog = Catalog::builtin();
    for capture in ["44-sarama-tls12-aes256gcm-rsa.pcap", "44-kafkajs-tls13-chacha.pcap"] {
        let keys = read(&key_log(&project_path("captures").join(capture)).unwrap());
        let mut packets = longest_connection(capture);
        let (whole, _) = decode(&catalog, &packets, Options::default(), &keys);
        assert!(whole.messages > 0 && whole.skipped_bytes == 0, "{capture}: {whole:?}");

        // The capture ends 20 bytes into an encrypted record.
        let starts_record = |(_, ip): &Packet| payload(ip).starts_with(&[23, 3, 3]) && payload(ip).len() > 60;
        let last = packets.iter().rposition(starts_record).unwrap();
        packets.truncate(last + 1);
        packets[last].1 = slice(&packets[last].1, 0, 20);
        assert_eq!(decode(&catalog, &packets, Options::default(), &keys).0.skipped_bytes, 20, "{capture}");
    }
}

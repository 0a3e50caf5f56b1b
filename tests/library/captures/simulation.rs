//! Simulates networks that split, reorder, duplicate and lose segments. All captured messages must be found and
//! correct.

use std::collections::{BTreeMap, BTreeSet};

use fastrand::Rng;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_testing::compare::{Extent, difference};
use kafkascope_testing::encapsulation::{ip_packets, pcap};
use kafkascope_testing::json::Json;
use kafkascope_testing::{is_header_only, key_log, port, project_path, read, report, thoroughness};
use kafkascope_traffic::conversation::Options;

/// A timestamp and an IP packet.
pub(super) type Packet = ([u8; 8], Vec<u8>);

fn decode(catalog: &Catalog, packets: impl IntoIterator<Item = Packet>, log: &[u8]) -> Vec<Json> {
    let decoded = crate::decoded::decode(catalog, vec![pcap(101, packets)], Options::default(), log);
    assert_eq!(decoded.damages, 0);
    decoded.messages
}

/// Client port, whether it's a request, and correlation id, which are unique in these captures.
type Key = (i64, bool, i64);

fn key(message: &Json) -> Key {
    let is_request = message.at("type").text() == Some("request");
    (port(message.at("client")), is_request, message.at("correlationId").int().unwrap())
}

const PLAIN: [&str; 4] = ["44-kafkajs-gzip.pcap", "44-java-ipv6.pcap", "44-java-txn.pcap", "44-mss-librdkafka.pcap"];
const TLS: [&str; 3] =
    ["44-sarama-tls12-aes256gcm-rsa.pcap", "44-kafkajs-tls13-chacha.pcap", "44-kafkapython-tls12-cbc.pcap"];

/// An undamaged capture and its messages.
struct Base {
    name: &'static str,
    packets: Vec<Packet>,
    messages: BTreeMap<Key, Json>,
    /// The key log, if the capture contains TLS.
    log: Vec<u8>,
    /// The packet numbers of each TLS record.
    records: BTreeMap<Stream, Vec<BTreeSet<usize>>>,
}

/// Source and destination port.
type Stream = (u16, u16);

/// Finds the packets of each TLS record (RFC 8446, section 5.1). Streams must not have gaps.
fn records(packets: &[Packet]) -> BTreeMap<Stream, Vec<BTreeSet<usize>>> {
    let mut segments: BTreeMap<Stream, BTreeMap<u32, (usize, &[u8])>> = BTreeMap::new();
    let mut first: BTreeMap<Stream, u32> = BTreeMap::new();
    for (number, (_, ip)) in (1..).zip(packets) {
        let (tcp, payload) = offsets(ip);
        let port = |at: usize| u16::from_be_bytes([ip[tcp + at], ip[tcp + at + 1]]);
        let stream = (port(0), port(2));
        let sequence = u32::from_be_bytes(ip[tcp + 4..tcp + 8].try_into().unwrap());
        if ip[tcp + 13] & 2 != 0 {
            first.insert(stream, sequence.wrapping_add(1));
        }
        if payload < ip.len() {
            let offset = sequence.wrapping_sub(first[&stream]);
            segments.entry(stream).or_default().entry(offset).or_insert((number, &ip[payload..]));
        }
    }
    let of = |segments: BTreeMap<u32, (usize, &[u8])>| {
        let mut bytes: Vec<(u8, usize)> = Vec::new();
        for (offset, (number, payload)) in segments {
            assert!(offset as usize <= bytes.len());
            bytes.extend(payload.iter().skip(bytes.len() - offset as usize).map(|byte| (*byte, number)));
        }
        let mut records = Vec::new();
        let mut rest = &bytes[..];
        while rest.len() >= 5 {
            let length = 5 + usize::from(u16::from_be_bytes([rest[3].0, rest[4].0]));
            let (record, after) = rest.split_at(length);
            records.push(record.iter().map(|(_, number)| *number).collect());
            rest = after;
        }
        records
    };
    segments.into_iter().map(|(stream, segments)| (stream, of(segments))).collect()
}

impl Base {
    fn of(catalog: &Catalog, name: &'static str) -> Self {
        let path = project_path("captures").join(name);
        let packets = ip_packets(&read(&path));
        let log = key_log(&path).map_or_default(|log| read(&log));
        let records = if log.is_empty() { BTreeMap::new() } else { records(&packets) };
        let messages = decode(catalog, packets.clone(), &log);
        let count = messages.len();
        let messages: BTreeMap<Key, Json> = messages.into_iter().map(|message| (key(&message), message)).collect();
        assert!(count > 20 && messages.len() == count, "{name}: duplicate key");
        Self { name, packets, messages, log, records }
    }

    fn all(catalog: &Catalog) -> Vec<Self> {
        PLAIN.iter().map(|name| Self::of(catalog, name)).collect()
    }

    fn in_tls(catalog: &Catalog) -> Vec<Self> {
        TLS.iter().map(|name| Self::of(catalog, name)).collect()
    }

    /// The packet numbers of a message. For TLS, those of its records and of the first record in each direction, which
    /// are needed to find the keys.
    fn packets_of(&self, key: Key) -> BTreeSet<usize> {
        let Some(message) = self.messages.get(&key) else { return BTreeSet::new() };
        let numbers = |list: &Json| -> Vec<usize> {
            list.elements().iter().map(|number| usize::try_from(number.int().unwrap()).unwrap()).collect()
        };
        if self.records.is_empty() {
            return numbers(message.at("packets")).into_iter().collect();
        }
        let [client, broker] = ["client", "broker"].map(|end| u16::try_from(port(message.at(end))).unwrap());
        let streams = [(client, broker), (broker, client)].map(|stream| &self.records[&stream]);
        let records = numbers(message.at("_tls").at("records"));
        let stream = streams[usize::from(!key.1)];
        let message_packets = (records[0]..=records[records.len() - 1]).flat_map(|record| &stream[record - 1]);
        message_packets.chain(streams.into_iter().flat_map(|stream| &stream[0])).copied().collect()
    }

    /// Checks the messages that are found without some of the packets, given by number.
    fn check_without(&self, catalog: &Catalog, lost: &BTreeSet<usize>, problems: &mut Vec<String>) {
        let kept = (1..).zip(&self.packets).filter(|(number, _)| !lost.contains(number));
        let messages = decode(catalog, kept.map(|(_, packet)| packet.clone()), &self.log);
        // For consecutive packets, only print the first and last number.
        let is_consecutive = lost.last().zip(lost.first()).is_some_and(|(last, first)| last - first + 1 == lost.len());
        let missing =
            if is_consecutive { format!("{:?} to {:?}", lost.first(), lost.last()) } else { format!("{lost:?}") };
        let mut problem =
            |key: Key, name: &str| problems.push(format!("{} without {missing}: {key:?}: {name}", self.name));
        let is_affected = |key: Key| !self.packets_of(key).is_disjoint(lost);
        let mut found = BTreeSet::new();
        for message in &messages {
            let key = key(message);
            let Some(original) = self.messages.get(&key) else {
                problem(key, "not in the original capture");
                continue;
            };
            if !found.insert(key) {
                problem(key, "duplicate");
            }
            let is_truncated = *message.at("gap") != Json::Null;
            if is_truncated && !is_affected(key) {
                problem(key, "has a gap, but none of its packets is missing");
            }
            let is_faulty = |message: &Json| !message.at("faults").elements().is_empty();
            if !is_truncated && is_faulty(message) && !is_faulty(original) {
                problem(key, "has unexpected faults");
            }
            if is_header_only(message) {
                let (client, _, correlation) = key;
                if !is_affected((client, true, correlation)) {
                    problem(key, "only has a header, but its request was captured");
                }
                continue;
            }
            let extent = if is_truncated { Extent::Prefix } else { Extent::Complete };
            for part in ["header", "body"] {
                if let Some(difference) = difference(original.at(part), message.at(part), extent) {
                    problem(key, &format!("{part}{difference}"));
                }
            }
        }
        // A few short responses aren't enough to detect Kafka without a request.
        let has_request =
            |(client, ..): Key| self.messages.keys().any(|key| key.0 == client && key.1 && !is_affected(*key));
        for key in self.messages.keys().filter(|key| !is_affected(**key) && !found.contains(key) && has_request(**key))
        {
            problem(*key, "is missing, but none of its packets is");
        }
    }

    /// Checks that other packets with the same streams have the same messages.
    fn check_packets(&self, catalog: &Catalog, name: &str, packets: Vec<Packet>, problems: &mut Vec<String>) {
        let messages = decode(catalog, packets, &self.log);
        if messages.len() != self.messages.len() {
            problems.push(format!("{}, {name}: {} messages of {}", self.name, messages.len(), self.messages.len()));
        }
        for message in &messages {
            let Some(original) = self.messages.get(&key(message)) else {
                problems.push(format!("{}, {name}: unexpected message {:?}", self.name, key(message)));
                continue;
            };
            let differs = |member: &&&str| message.at(member) != original.at(member);
            let members = ["api", "apiVersion", "size", "streamOffset", "gap", "guessed", "faults", "header"];
            if let Some(member) = members.iter().find(differs) {
                problems.push(format!("{}, {name}: {:?}: different {member}", self.name, key(message)));
            }
            if let Some(difference) = difference(original.at("body"), message.at("body"), Extent::Complete) {
                problems.push(format!("{}, {name}: {:?}: body{difference}", self.name, key(message)));
            }
        }
    }
}

/// The positions of the TCP header and of the payload.
pub(super) fn offsets(ip: &[u8]) -> (usize, usize) {
    let tcp = if ip[0] >> 4 == 4 { usize::from(ip[0] & 15) * 4 } else { 40 };
    (tcp, tcp + usize::from(ip[tcp + 12] >> 4) * 4)
}

/// Creates a segment with part of another segment's payload.
pub(super) fn slice(ip: &[u8], start: usize, end: usize) -> Vec<u8> {
    let (tcp, payload) = offsets(ip);
    let mut packet = [&ip[..payload], &ip[payload + start..payload + end]].concat();
    let sequence = u32::from_be_bytes(ip[tcp + 4..tcp + 8].try_into().unwrap()).wrapping_add(start as u32);
    packet[tcp + 4..tcp + 8].copy_from_slice(&sequence.to_be_bytes());
    let is_last = payload + end == ip.len();
    if !is_last {
        // FIN and PSH belong to the last byte.
        packet[tcp + 13] &= !0x09;
    }
    let length = packet.len() as u16;
    if ip[0] >> 4 == 4 {
        packet[2..4].copy_from_slice(&length.to_be_bytes());
    } else {
        packet[4..6].copy_from_slice(&(length - 40).to_be_bytes());
    }
    packet
}

/// Splits a segment into pieces of random length. Some of them overlap or are duplicated.
pub(super) fn split(ip: &[u8], longest: usize, rng: &mut Rng) -> Vec<Vec<u8>> {
    let length = ip.len() - offsets(ip).1;
    if length == 0 {
        return vec![ip.to_vec()];
    }
    let (mut pieces, mut at) = (Vec::new(), 0);
    while at < length {
        let end = length.min(at + rng.usize(1..=longest));
        let overlap = if rng.u8(..3) == 0 { rng.usize(..=at.min(longest)) } else { 0 };
        pieces.push(slice(ip, at - overlap, end));
        if rng.u8(..8) == 0 {
            pieces.push(slice(ip, at, end));
        }
        at = end;
    }
    pieces
}

#[test]
fn split_reordered_and_duplicated_segments() {
    let catalog = Catalog::builtin();
    let mut problems = Vec::new();
    for base in Base::all(&catalog) {
        let lengths = [1, 3, 17, 100, 1000, 1000];
        for (seed, longest) in (1..).zip(lengths.into_iter().cycle()).take(lengths.len() * thoroughness() as usize) {
            let mut rng = Rng::with_seed(seed);
            let mut packets = Vec::new();
            for (time, ip) in &base.packets {
                packets.extend(split(ip, longest, &mut rng).into_iter().map(|piece| (*time, piece)));
            }
            base.check_packets(&catalog, &format!("in pieces of up to {longest}"), packets.clone(), &mut problems);
            // Delay each packet by up to eight positions, but not over pauses of seconds.
            let is_syn = |ip: &[u8]| ip[offsets(ip).0 + 13] & 2 != 0;
            let second = |place: usize| u32::from_le_bytes(packets[place].0[..4].try_into().unwrap());
            let is_pause = |place: usize| second((place + 16).min(packets.len() - 1)) > second(place) + 1;
            let delay = |(place, (_, ip)): (usize, &Packet)| {
                let delay = if is_syn(ip) { 0 } else { rng.usize(..8) };
                place + if is_pause(place) { 0 } else { delay }
            };
            let places: Vec<usize> = packets.iter().enumerate().map(delay).collect();
            let mut order: Vec<usize> = (0..packets.len()).collect();
            order.sort_by_key(|packet| places[*packet]);
            let times: Vec<[u8; 8]> = packets.iter().map(|(time, _)| *time).collect();
            let reordered =
                times.into_iter().zip(order).map(|(time, packet)| (time, packets[packet].1.clone())).collect();
            base.check_packets(&catalog, &format!("in pieces of up to {longest}, reordered"), reordered, &mut problems);
        }
    }
    report(&problems);
}

/// Checks the capture without single packets, without ranges, and without random packets.
fn check_losses(base: &Base, catalog: &Catalog, times: usize, problems: &mut Vec<String>) {
    let count = base.packets.len();
    for packet in 1..=count {
        base.check_without(catalog, &BTreeSet::from([packet]), problems);
    }
    for round in 0..thoroughness() {
        let mut rng = Rng::with_seed(7 + u64::from(round));
        for _ in 0..times {
            let rate = rng.f64() * 0.3;
            let lost = (1..=count).filter(|_| rng.f64() < rate).collect();
            base.check_without(catalog, &lost, problems);
            let start = rng.usize(1..=count);
            base.check_without(catalog, &(start..=count.min(start + rng.usize(..40))).collect(), problems);
        }
    }
}

#[test]
fn packet_loss_only_affects_messages_in_lost_packets() {
    let catalog = Catalog::builtin();
    let mut problems = Vec::new();
    for base in Base::all(&catalog) {
        check_losses(&base, &catalog, 12, &mut problems);
    }
    report(&problems);
}

/// After a gap, decryption continues with the next record.
#[test]
fn packet_loss_only_affects_lost_tls_records() {
    let catalog = Catalog::builtin();
    let mut problems = Vec::new();
    for base in Base::in_tls(&catalog) {
        check_losses(&base, &catalog, 4, &mut problems);
    }
    report(&problems);
}

#[test]
fn captures_can_start_anywhere() {
    let catalog = Catalog::builtin();
    let mut problems = Vec::new();
    for base in Base::all(&catalog) {
        for first in 1..base.packets.len() {
            base.check_without(&catalog, &(1..=first).collect(), &mut problems);
        }
    }
    report(&problems);
}

#[test]
fn single_direction() {
    let catalog = Catalog::builtin();
    let mut problems = Vec::new();
    for base in Base::all(&catalog) {
        let clients: BTreeSet<i64> = base.messages.keys().map(|key| key.0).collect();
        let is_from_client = |ip: &[u8]| {
            let (tcp, _) = offsets(ip);
            clients.contains(&i64::from(u16::from_be_bytes([ip[tcp], ip[tcp + 1]])))
        };
        for without_requests in [true, false] {
            let numbered = (1..).zip(&base.packets);
            let lost = numbered.filter(|(_, (_, ip))| is_from_client(ip) == without_requests);
            let lost: BTreeSet<usize> = lost.map(|(number, _)| number).collect();
            base.check_without(&catalog, &lost, &mut problems);
            // Starting at different packets, and without SYN.
            for first in [1, 10, 30, 60] {
                let is_lost = |(number, (_, ip)): &(usize, &Packet)| {
                    let (tcp, _) = offsets(ip);
                    *number < first || ip[tcp + 13] & 2 != 0 || lost.contains(number)
                };
                let lost = (1..).zip(&base.packets).filter(is_lost).map(|(number, _)| number).collect();
                base.check_without(&catalog, &lost, &mut problems);
            }
            // Connections that only contain responses are found as well.
            let kept = (1..).zip(&base.packets).filter(|(number, _)| !lost.contains(number));
            let messages = decode(&catalog, kept.map(|(_, packet)| packet.clone()), &[]);
            let expected = base.messages.keys().filter(|key| key.1 != without_requests).count();
            if messages.len() != expected {
                problems.push(format!("{}: {} messages of {expected}", base.name, messages.len()));
            }
        }
    }
    report(&problems);
}

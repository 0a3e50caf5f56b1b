//! Traffic that was captured twice: before and after NAT, or by two hosts with different clocks.

use std::sync::LazyLock;

use kafkascope_protocol::protocol::Catalog;
use kafkascope_testing::encapsulation::{ip_packets, pcapng_of_nanoseconds};
use kafkascope_testing::json::Json;
use kafkascope_testing::{project_path, read};
use kafkascope_traffic::conversation::Options;

use crate::decoded::Decoded;
use crate::indexing::{Input, compare};

static CATALOG: LazyLock<Catalog> = LazyLock::new(Catalog::builtin);
const MILLISECOND: i64 = 1_000_000;

/// Nanoseconds, and an IPv4 packet without options.
type Packet = (i64, Vec<u8>);

/// 32 messages in 3 connections to port 9092.
fn packets() -> Vec<Packet> {
    let timed = |(time, ip)| {
        let time = i64::from_le_bytes(time);
        ((time & 0xffff_ffff) * 1_000_000_000 + (time >> 32) * 1000, ip)
    };
    ip_packets(&read(&project_path("captures/44-kafkajs-gzip.pcap"))).into_iter().map(timed).collect()
}

fn file(packets: &[Packet]) -> Vec<u8> {
    pcapng_of_nanoseconds(0, packets.iter().map(|(time, ip)| (time.cast_unsigned(), &ip[..])))
}

fn decode(captures: &[&[Packet]]) -> Decoded {
    crate::decoded::decode(&CATALOG, captures.iter().map(|packets| file(packets)).collect(), Options::default(), &[])
}

/// All that doesn't depend on the numbers of packets, and on `ignored`.
fn content(decoded: &Decoded, ignored: &[&str]) -> Vec<Json> {
    decoded.messages.iter().map(|message| message.without(&["packets"]).without(ignored)).collect()
}

fn is_from_broker((_, ip): &Packet) -> bool {
    ip[20..22] == 9092_u16.to_be_bytes()
}

/// Changes both addresses and ports.
fn readdressed((time, ip): &Packet) -> Packet {
    let mut ip = ip.clone();
    for at in [12, 16, 21, 23] {
        ip[at] ^= 0x55;
    }
    (*time, ip)
}

fn routed(packet: &Packet) -> Packet {
    let (time, mut ip) = readdressed(packet);
    ip[8] -= 1;
    (time, ip)
}

fn without_options((time, ip): &Packet) -> Packet {
    let mut ip = ip.clone();
    let end = 20 + usize::from(ip[32] >> 4) * 4;
    ip[40..end].fill(1);
    (*time, ip)
}

/// What a router captures of a packet.
fn both_copies(packet: &Packet) -> [Packet; 2] {
    if is_from_broker(packet) { [routed(packet), packet.clone()] } else { [packet.clone(), routed(packet)] }
}

fn skewed(packets: &[Packet], skew: i64, change: fn(&Packet) -> Packet) -> Vec<Packet> {
    packets.iter().map(change).map(|(time, ip)| (time + skew, ip)).collect()
}

/// The files were captured at the same time, see `tests/corpus/README.md`. The requests are those in the broker's log.
#[test]
fn real_captures_through_nat_have_each_message_once() {
    let logged = [("ApiVersions", 1), ("Metadata", 2), ("ApiVersions", 1), ("Produce", 2), ("Produce", 3)];
    let expected = ["outside", "same-bridge", "other-bridge"].map(|client| logged.map(|(api, id)| (client, api, id)));
    for (name, translated) in [
        ("captures/44-any-nat.pcap", 6),
        ("tests/data/capture-files/any-v1.pcap.gz", 6),
        ("tests/data/capture-files/interfaces.pcapng.gz", 6),
        ("tests/data/capture-files/docker0.pcap.gz", 2),
        ("tests/data/capture-files/nflog.pcap.gz", 0),
    ] {
        let decoded = crate::decoded::decode(&CATALOG, vec![read(&project_path(name))], Options::default(), &[]);
        let (responses, requests): (Vec<_>, Vec<_>) =
            decoded.messages.iter().partition(|message| message.at("request").int().is_some());
        let requests = requests.iter().map(|request| {
            (
                request.at("clientId").text().unwrap(),
                request.at("api").text().unwrap(),
                request.at("correlationId").int().unwrap(),
            )
        });
        assert_eq!(requests.collect::<Vec<_>>(), expected.concat(), "{name}");
        assert_eq!((responses.len(), decoded.streams.translated, decoded.streams.gaps), (15, translated, 0), "{name}");
    }
}

#[test]
fn nat_is_recognized_wherever_the_capture_starts() {
    for packets in [packets(), packets().iter().map(without_options).collect()] {
        for start in 0..packets.len() {
            let twice: Vec<_> = packets[start..].iter().flat_map(both_copies).collect();
            // Copies count for the packets that a stream without SYN waits, which can change the order.
            let repeated: Vec<_> =
                packets[start..].iter().flat_map(|packet| [packet.clone(), packet.clone()]).collect();
            assert!(content(&decode(&[&twice]), &[]) == content(&decode(&[&repeated]), &[]), "{start}");
        }
    }
}

#[test]
fn copies_replace_lost_packets() {
    let (packets, ignored) = (packets(), ["client", "broker", "connection"]);
    let expected = content(&decode(&[&packets]), &ignored);
    for seed in 0..40 {
        let mut random = fastrand::Rng::with_seed(seed);
        let (mut router, mut sides) = (Vec::new(), [Vec::new(), Vec::new()]);
        for packet in &packets {
            let lost = random.usize(..12);
            for side in (0..2).filter(|side| *side != lost) {
                router.push(both_copies(packet)[side].clone());
                sides[side].push(packet.clone());
            }
        }
        assert!(content(&decode(&[&router]), &ignored) == expected, "{seed}");
        let merged = decode(&[&sides[0], &skewed(&sides[1], random.i64(-9000..9000) * MILLISECOND, routed)]);
        assert_eq!((merged.messages.len(), merged.streams.gaps), (32, 0), "{seed}");
    }
}

#[test]
fn connections_with_equal_numbers_stay_apart() {
    let count = |captures: &[&[Packet]]| {
        let decoded = decode(captures);
        (decoded.messages.len(), decoded.streams.translated, decoded.packets.overlap)
    };
    let packets = packets();
    let cloned: Vec<_> = packets.iter().flat_map(|packet| [packet.clone(), readdressed(packet)]).collect();
    assert_eq!(count(&[&cloned]), (64, 0, None));
    let replayed = [packets.clone(), skewed(&packets, 60_000 * MILLISECOND, routed)].concat();
    assert_eq!(count(&[&replayed]), (64, 0, None));
    let generated: Vec<_> = packets.iter().map(without_options).collect();
    assert_eq!(count(&[&generated, &skewed(&generated, 0, readdressed)]), (64, 0, None));
}

#[test]
fn nat_may_give_a_port_to_another_client() {
    let first: Vec<_> = packets().iter().flat_map(both_copies).collect();
    let second = packets().into_iter().flat_map(|(time, mut ip)| {
        // Other sequence numbers.
        (ip[24], ip[28]) = (ip[24] ^ 0x40, ip[28] ^ 0x40);
        let mut copies = both_copies(&(time + 60_000 * MILLISECOND, ip));
        let (copy, client_address) = if is_from_broker(&copies[1]) { (1, 19) } else { (0, 15) };
        copies[copy].1[client_address] = 77;
        copies
    });
    let decoded = decode(&[&[first, second.collect()].concat()]);
    let of_second = decoded.messages.iter().filter(|message| message.at("client").text().unwrap().contains(".77:"));
    assert_eq!((decoded.messages.len(), of_second.count(), decoded.streams.translated), (64, 32, 6));
}

#[test]
fn late_capture_with_another_clock_changes_nothing() {
    let packets = packets();
    let expected = content(&decode(&[&packets]), &[]);
    for skew in [-7_200_000, -3000, -2, 0, 2, 3000].map(|skew| skew * MILLISECOND) {
        for (start, change) in
            [(4, Packet::clone as fn(&Packet) -> Packet), (32, Packet::clone), (9, routed), (50, routed)]
        {
            let late = skewed(&packets[start..], skew, change);
            for (reference, decoded) in [(0, decode(&[&packets, &late])), (1, decode(&[&late, &packets]))] {
                assert!(content(&decoded, &[]) == expected, "{skew} {start}");
                let overlap = decoded.packets.overlap.unwrap();
                assert_eq!((overlap.reference, overlap.skew), (reference, skew.unsigned_abs()));
            }
        }
    }
}

#[test]
fn aligns_clocks_through_a_third_capture_also_in_the_index() {
    let packets = packets();
    let middle = skewed(&packets[20..45], -5000 * MILLISECOND, Packet::clone);
    let last = skewed(&packets[40..], -9000 * MILLISECOND, Packet::clone);
    let parts = [&last[..], &packets[..25], &middle];
    assert_eq!(content(&decode(&parts), &[]), content(&decode(&[&packets]), &[]));

    let folder = tempfile::tempdir().unwrap();
    let paths = ["a", "b", "c"].map(|name| folder.path().join(name));
    for (path, part) in paths.iter().zip(parts) {
        std::fs::write(path, [b"Capturing on 'eth0'\n", &file(part)[..]].concat()).unwrap();
    }
    assert_eq!(compare(&CATALOG, &Input::Files(paths.into())), 32);
}

#[test]
fn consecutive_files_keep_their_times() {
    let router: Vec<_> =
        (0..).zip(packets().iter().flat_map(both_copies)).map(|(n, (time, ip))| (time + n, ip)).collect();
    let expected = decode(&[&router]).messages;
    for cut in [1, 7, 40, 77] {
        let decoded = decode(&[&router[..cut], &router[cut..]]);
        assert!(decoded.messages == expected && decoded.packets.overlap.is_none(), "{cut}");
    }
}

#[test]
fn latencies_are_those_of_one_side() {
    let transit = 20 * MILLISECOND;
    let (mut client, mut broker) = (Vec::new(), Vec::new());
    for (number, packet) in (0..).zip(packets()) {
        let sent = packet.0 + number * transit;
        let (sender, receiver) =
            if is_from_broker(&packet) { (&mut broker, &mut client) } else { (&mut client, &mut broker) };
        sender.push((sent, packet.1.clone()));
        receiver.push((sent + transit, packet.1));
    }
    let expected = content(&decode(&[&client]), &[]);
    for (skew, corrected) in [(0, 0), (5, 0), (-700, 700), (700, 700)] {
        let merged = decode(&[&skewed(&broker, skew * MILLISECOND, Packet::clone), &client]);
        assert!(content(&merged, &[]) == expected, "{skew}");
        assert_eq!(merged.packets.overlap.unwrap().skew, corrected * 1_000_000);
    }
}

#[test]
fn counts_packets_that_another_tool_merged_too_late() {
    let packets = packets();
    // The first request and its response are the fourth and the sixth packet.
    let merged = decode(&[&[&packets[7..], &packets[3..7]].concat()]);
    assert_eq!((merged.messages.len(), merged.streams.before_start), (30, 2));
}

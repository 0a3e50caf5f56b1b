//! Which packets are one connection: the halves of a redirect are, and equal endpoints in two networks aren't.

use std::collections::BTreeSet;

use kafkascope_testing::encapsulation::{ethernet, ip_packets, ipv4, pcap};
use kafkascope_testing::{project_path, read};
use serde_json::Value;

use crate::kafkascope;

type Packet = ([u8; 8], Vec<u8>);

const BROKER_PORT: [u8; 2] = 9092_u16.to_be_bytes();

fn packets_of(name: &str) -> Vec<Packet> {
    ip_packets(&read(&project_path("captures").join(name)))
}

/// The messages, sorted and without what depends on the rest of the capture, and the closing summary.
fn export(capture: Vec<u8>, keys: &[&str]) -> (Vec<String>, Value) {
    let output = kafkascope(&["export", "-q", "--summary", "json", "-"]).write_stdin(capture).output().unwrap();
    let messages = serde_json::Deserializer::from_slice(&output.stdout).into_iter::<Value>().map(Result::unwrap);
    let keys = ["time", "type", "api", "size", "header", "body", "latencyMs"].iter().chain(keys);
    let mut lines: Vec<String> =
        messages.map(|it| keys.clone().map(|key| it[key].to_string() + " ").collect()).collect();
    lines.sort();
    (lines, serde_json::from_slice(&output.stderr).unwrap())
}

/// As `iptables -j REDIRECT` does it: only the packets of the client show the sidecar's address.
fn redirected((time, mut ip): Packet) -> Packet {
    if ip[22..24] == BROKER_PORT {
        ip[16..20].copy_from_slice(&[127, 0, 0, 6]);
        ip[22..24].copy_from_slice(&15_001_u16.to_be_bytes());
    }
    (time, ip)
}

#[test]
fn the_halves_of_a_redirect_are_one_connection_from_any_packet_on() {
    let mut random = fastrand::Rng::with_seed(1);
    for name in ["44-kafkajs-gzip.pcap", "44-java-none.pcap"] {
        let packets = packets_of(name);
        for start in (0..10).map(|_| random.usize(..packets.len() * 3 / 4)) {
            let (expected, counts) = export(pcap(101, packets[start..].to_vec()), &["client"]);
            let (found, summary) = export(pcap(101, packets[start..].iter().cloned().map(redirected)), &["client"]);
            assert_eq!(found, expected, "{name} from {start}");
            for key in ["connections", "one_direction", "gaps"] {
                assert_eq!(summary[key], counts[key], "{key} of {name} from {start}");
            }
        }
    }
}

#[test]
fn halves_with_other_numbers_stay_apart() {
    let moved = |(time, mut ip): Packet| {
        ip[24] ^= if ip[20..22] == BROKER_PORT { 0x40 } else { 0 };
        (time, ip)
    };
    let middle = packets_of("44-kafkajs-gzip.pcap").split_off(43).into_iter().map(moved).map(redirected);
    let (_, summary) = export(pcap(101, middle), &[]);
    assert_eq!((&summary["nat_connections"], &summary["one_direction"]), (&0.into(), &summary["connections"]));
}

/// Adds headers that put an IP packet into a network.
type InNetwork = fn(u8, &[u8]) -> Vec<u8>;

const NETWORKS: [(&str, u32, InNetwork); 3] = [
    ("VLAN", 1, |network, ip| [&[2; 12][..], &[0x81, 0, 0, network, 8, 0], ip].concat()),
    ("interface", 276, |network, ip| [&[8, 0, 0, 0, 0, 0, 0, network][..], &[0; 12], ip].concat()),
    ("VXLAN", 101, |network, ip| {
        ipv4(17, &[&[0xc0, 0, 0x12, 0xb5, 0, 0, 0, 0, 8, 0, 0, 0, 0, 0, network, 0], &ethernet(ip)[..]].concat())
    }),
];

/// Shifts a packet's TCP numbers, so that it belongs to another connection with the same addresses and ports.
fn twin(number: u8, (time, mut ip): Packet) -> Packet {
    let has_acknowledgment = ip[33] & 0x10 != 0;
    ip[24] = ip[24].wrapping_add(number * 40);
    ip[28] = ip[28].wrapping_add(if has_acknowledgment { number * 40 } else { 0 });
    (time, ip)
}

#[test]
fn equal_endpoints_in_several_networks_are_several_connections() {
    let all = packets_of("44-kafkajs-gzip.pcap");
    for (name, link, wrap) in NETWORKS {
        for packets in [&all[..], &all[20..], &all[44..]] {
            let (single, counts) = export(pcap(101, packets.to_vec()), &[]);
            let triple = packets.iter().flat_map(|packet| (0..3).map(|number| (number, twin(number, packet.clone()))));
            let (found, summary) =
                export(pcap(link, triple.map(|(number, (time, ip))| (time, wrap(number, &ip)))), &[]);
            let expected: Vec<_> = single.iter().flat_map(|line| [line; 3]).collect();
            assert_eq!(found.iter().collect::<Vec<_>>(), expected, "{name}");
            assert_eq!(summary["connections"], 3 * counts["connections"].as_u64().unwrap(), "{name}");
            assert_eq!(summary["gaps"], 0, "{name}");
        }
    }
}

#[test]
fn a_connection_that_is_seen_in_several_networks_stays_one() {
    let all = packets_of("44-kafkajs-gzip.pcap");
    for (name, link, wrap) in NETWORKS {
        for packets in [&all[..], &all[44..]] {
            let (expected, _) = export(pcap(101, packets.to_vec()), &["connection"]);
            let routed = packets.iter().flat_map(|(time, ip)| [1, 2].map(|network| (*time, wrap(network, ip))));
            let tapped = packets.iter().map(|(time, ip)| (*time, wrap(u8::from(ip[20..22] == BROKER_PORT), ip)));
            let found =
                BTreeSet::from([pcap(link, routed), pcap(link, tapped)].map(|it| export(it, &["connection"]).0));
            assert_eq!(found, BTreeSet::from([expected]), "{name}");
        }
    }
}

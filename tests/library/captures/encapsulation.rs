//! Messages don't depend on encapsulation: link layers, tunnels, fragments, file formats and compression.

use kafkascope_protocol::protocol::Catalog;
use kafkascope_testing::encapsulation::{
    Block, COMPRESSIONS, LINKS, TUNNELS, ethernet, fragments, ip_packets, ipv4, length_and_snap, modified_pcap, pcap,
    pcap_of, pcapng, snoop, vlan,
};
use kafkascope_testing::json::Json;
use kafkascope_testing::{project_path, read};
use kafkascope_traffic::capture::PacketCounters;
use kafkascope_traffic::conversation::Options;

/// Decodes an undamaged capture. Messages have no packet numbers.
fn decode(catalog: &Catalog, capture: Vec<u8>) -> (Vec<Json>, PacketCounters) {
    let (messages, counters, damages) = decode_merged(catalog, vec![capture], Options::default());
    assert_eq!(damages, 0);
    (messages, counters)
}

/// Decodes merged captures. Also returns the number of errors while reading.
fn decode_merged(catalog: &Catalog, files: Vec<Vec<u8>>, options: Options) -> (Vec<Json>, PacketCounters, usize) {
    let decoded = crate::decoded::decode(catalog, files, options, &[]);
    assert_eq!(decoded.streams.conflicting_overlaps, 0);
    (without(&decoded.messages, &["packets"]), decoded.packets, decoded.damages)
}

fn without(messages: &[Json], keys: &[&str]) -> Vec<Json> {
    messages.iter().map(|message| message.without(keys)).collect()
}

/// The packets and messages of a capture.
struct Base {
    packets: Vec<([u8; 8], Vec<u8>)>,
    messages: Vec<Json>,
}

/// Returns the packets that replace an IP packet with this number.
type Rewrite<'r> = &'r dyn Fn(u32, &[u8]) -> Vec<Vec<u8>>;

impl Base {
    fn all(catalog: &Catalog) -> Vec<Self> {
        let base = |name: &&str| {
            let bytes = read(&project_path("captures").join(name));
            let packets = ip_packets(&bytes);
            let messages = decode(catalog, bytes).0;
            assert!(messages.len() > 20);
            Self { packets, messages }
        };
        ["44-kafkajs-gzip.pcap", "44-java-ipv6.pcap"].iter().map(base).collect()
    }

    /// Creates a capture of rewritten packets.
    fn rewritten(&self, link: u32, rewrite: Rewrite<'_>) -> Vec<u8> {
        let packets = (1..).zip(&self.packets).flat_map(|(number, (time, ip))| {
            let rewritten = rewrite(number, ip);
            rewritten.into_iter().map(|packet| (*time, packet))
        });
        pcap(link, packets)
    }

    fn assert_same(&self, catalog: &Catalog, name: &str, capture: Vec<u8>) -> PacketCounters {
        let (messages, counters) = decode(catalog, capture);
        assert_eq!(messages.len(), self.messages.len(), "{name}: {counters:?}");
        assert!(messages == self.messages, "{name}");
        assert_eq!(counters.segments, self.packets.len() as u64, "{name}");
        counters
    }
}

#[test]
fn link_layers() {
    let catalog = Catalog::builtin();
    for base in Base::all(&catalog) {
        for (name, (link, wrap)) in LINKS {
            base.assert_same(&catalog, name, base.rewritten(link, &|_, ip| vec![wrap(ip)]));
        }
        let link = if base.packets[0].1[0] >> 4 == 4 { 228 } else { 229 };
        base.assert_same(&catalog, "a single IP version", base.rewritten(link, &|_, ip| vec![ip.to_vec()]));
    }
}

/// Shifts all sequence numbers so that each stream wraps around at 2^32.
#[test]
fn sequence_number_wraparound() {
    let catalog = Catalog::builtin();
    for base in Base::all(&catalog) {
        let tcp_at = |ip: &[u8]| if ip[0] >> 4 == 4 { usize::from(ip[0] & 15) * 4 } else { 40 };
        let word = |bytes: &[u8], at: usize| u32::from_be_bytes(bytes[at..at + 4].try_into().unwrap());
        // The first sequence number of each stream, by ports.
        let mut first = std::collections::HashMap::new();
        for (_, ip) in &base.packets {
            let at = tcp_at(ip);
            first.entry(word(ip, at)).or_insert(word(ip, at + 4));
        }
        for before in [0, 1, 100, 700] {
            let wrapping = |_: u32, ip: &[u8]| {
                let mut ip = ip.to_vec();
                let at = tcp_at(&ip);
                let ports = word(&ip, at);
                let moved = |ports: u32, number: u32| number.wrapping_sub(first[&ports]).wrapping_sub(before);
                let sequence = moved(ports, word(&ip, at + 4));
                ip[at + 4..at + 8].copy_from_slice(&sequence.to_be_bytes());
                if ip[at + 13] & 0x10 != 0 {
                    let acknowledgment = moved(ports.rotate_left(16), word(&ip, at + 8));
                    ip[at + 8..at + 12].copy_from_slice(&acknowledgment.to_be_bytes());
                }
                vec![ip]
            };
            base.assert_same(&catalog, &format!("{before} bytes before"), base.rewritten(101, &wrapping));
        }
    }
}

/// Bytes after the IP packet aren't payload: padding, a frame check sequence, or the trailer of a switch.
#[test]
fn truncated_ethernet_trailers() {
    let catalog = Catalog::builtin();
    for base in Base::all(&catalog) {
        for kept in [0, 1, 7, 20] {
            let mut file = pcap(1, []);
            for (time, ip) in &base.packets {
                let frame = [ethernet(ip), vec![0xee; kept]].concat();
                let lengths = [frame.len() as u32, frame.len() as u32 + 20 - kept as u32].map(u32::to_le_bytes);
                file.extend([&time[..], &lengths[0], &lengths[1], &frame].concat());
            }
            base.assert_same(&catalog, &format!("{kept} bytes"), file);
        }
    }
}

/// Some devices count the padding of a frame in the length of the innermost IP packet.
#[test]
fn outer_lengths_keep_padding_out() {
    let catalog = Catalog::builtin();
    let base = &Base::all(&catalog)[0];
    let (_, (_, pppoe)) = LINKS.into_iter().find(|(name, _)| *name == "PPPoE").unwrap();
    let tunneled = TUNNELS.map(|(name, tunnel)| (name, Box::new(move |ip: &[u8]| ethernet(&tunnel(ip))) as Box<Wrap>));
    let linked: [(_, Box<Wrap>); 2] = [("PPPoE", Box::new(pppoe)), ("802.3", Box::new(length_and_snap))];
    // Without a length that fits, nothing shows that the UDP on an arbitrary port is VXLAN.
    for (name, wrap) in tunneled.into_iter().chain(linked).filter(|(name, _)| *name != "VXLAN on any port") {
        let padded = |_, ip: &[u8]| {
            let mut ip = ip.to_vec();
            let length = (ip.len() as u16 + 6).to_be_bytes();
            ip[2..4].copy_from_slice(&length);
            vec![[wrap(&ip), vec![0xee; 6]].concat()]
        };
        base.assert_same(&catalog, name, base.rewritten(1, &padded));
    }
}

type Wrap = dyn Fn(&[u8]) -> Vec<u8>;

#[test]
fn joined_files_are_whole() {
    let catalog = Catalog::builtin();
    let mut random = fastrand::Rng::with_seed(1);
    for base in Base::all(&catalog) {
        for round in 0..40 {
            let mut cuts: Vec<usize> = (0..4).map(|_| random.usize(..=base.packets.len())).collect();
            cuts.extend([0, base.packets.len()]);
            cuts.sort_unstable();
            let files = cuts.array_windows().map(|&[from, to]| {
                let packets = &base.packets[from..to];
                let (_, (link, wrap)) = LINKS[random.usize(..LINKS.len())];
                let frames: Vec<_> = packets.iter().map(|(time, ip)| (*time, wrap(ip))).collect();
                match random.u8(..5) {
                    0 => snoop(packets),
                    1 => modified_pcap(packets),
                    2 if !packets.is_empty() => pcapng(packets, Block::Enhanced, random.usize(1..3), &[]),
                    _ => pcap_of(random.bool(), random.bool(), link, &frames),
                }
            });
            base.assert_same(&catalog, &format!("round {round}"), files.flatten().collect());
        }
    }
}

/// IP lengths can be 0 if packets are captured before segmentation offload.
#[test]
fn zero_ip_lengths() {
    let catalog = Catalog::builtin();
    for base in Base::all(&catalog) {
        let without = |_: u32, ip: &[u8]| {
            let mut ip = ip.to_vec();
            let length = if ip[0] >> 4 == 4 { 2..4 } else { 4..6 };
            ip[length].fill(0);
            vec![ip]
        };
        base.assert_same(&catalog, "raw", base.rewritten(101, &without));
        for (name, tunnel) in TUNNELS {
            let inside = |number, ip: &[u8]| vec![tunnel(&without(number, ip)[0])];
            base.assert_same(&catalog, name, base.rewritten(101, &inside));
        }
    }
}

/// Packets above 64 KiB, as captured on hosts with BIG TCP: IPv4 and IPv6 with a length of 0, and IPv6 with a jumbo
/// payload option (RFC 2675).
#[test]
fn packets_above_64_kib() {
    let catalog = Catalog::builtin();
    // ApiVersions requests (key 18, version 3) with a client name of 70,000 bytes, a compact string.
    let request = |correlation: u8| {
        let name = vec![b'a' + correlation; 70_000];
        let body = [&[0, 18, 0, 3, 0, 0, 0, correlation, 0xff, 0xff, 0][..], &[0xf1, 0xa2, 0x04], &name, &[2, b'1', 0]];
        let body = body.concat();
        [&(body.len() as u32).to_be_bytes()[..], &body].concat()
    };
    let stream = [request(1), request(2), request(3)].concat();
    let tcp = |sequence: u32, flags: u8, payload: &[u8]| {
        let header = [0xc3, 0x50, 0x23, 0x84];
        [&header[..], &sequence.to_be_bytes(), &[0; 4], &[0x50, flags, 0xff, 0xff, 0, 0, 0, 0], payload].concat()
    };
    let packets = |longest: usize| {
        let mut sequence = 1000_u32;
        let mut packets = vec![tcp(sequence - 1, 2, &[])];
        for piece in stream.chunks(longest) {
            packets.push(tcp(sequence, 0x18, piece));
            sequence += piece.len() as u32;
        }
        packets
    };
    let v4 = |tcp: &[u8]| {
        let length = u16::try_from(20 + tcp.len()).unwrap_or(0).to_be_bytes();
        let header = [0x45, 0, length[0], length[1], 0, 1, 0x40, 0, 64, 6, 0, 0, 10, 0, 0, 1, 10, 0, 0, 2];
        [&header[..], tcp].concat()
    };
    let v6 = |tcp: &[u8], is_jumbo: bool| {
        let options = [&[6, 0, 0xc2, 4][..], &(8 + tcp.len() as u32).to_be_bytes()].concat();
        let length = u16::try_from(tcp.len()).unwrap_or(0).to_be_bytes();
        let (next, options) = if is_jumbo { (0, &options[..]) } else { (6, &[][..]) };
        let length = if is_jumbo { [0, 0] } else { length };
        let mut header = vec![0x60, 0, 0, 0, length[0], length[1], next, 64];
        for last in [1, 2] {
            header.extend([0x20, 1, 0x0d, 0xb8, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, last]);
        }
        [&header[..], options, tcp].concat()
    };
    let file = |packets: Vec<Vec<u8>>| pcap(101, packets.into_iter().map(|packet| ([7; 8], packet)));
    let addresses = ["client", "broker"];
    let usual = decode(&catalog, file(packets(1400).iter().map(|tcp| v4(tcp)).collect())).0;
    let usual_6 = decode(&catalog, file(packets(1400).iter().map(|tcp| v6(tcp, false)).collect())).0;
    assert_eq!(usual.len(), 3);
    assert_eq!(without(&usual, &addresses), without(&usual_6, &addresses));
    for longest in [65_000, 65_515, 65_516, 100_000, 150_000, 262_000] {
        assert!(decode(&catalog, file(packets(longest).iter().map(|tcp| v4(tcp)).collect())).0 == usual, "{longest}");
        for is_jumbo in [false, true] {
            let large = packets(longest).iter().map(|tcp| v6(tcp, is_jumbo)).collect();
            assert!(decode(&catalog, file(large)).0 == usual_6, "{longest} {is_jumbo}");
        }
    }
}

#[test]
fn nested_tunnels() {
    let catalog = Catalog::builtin();
    for base in Base::all(&catalog) {
        for (outer_name, outer) in TUNNELS {
            base.assert_same(&catalog, outer_name, base.rewritten(1, &|_, ip| vec![ethernet(&outer(ip))]));
            for (inner_name, inner) in TUNNELS {
                let name = format!("{inner_name} in {outer_name}");
                base.assert_same(&catalog, &name, base.rewritten(101, &|_, ip| vec![outer(&inner(ip))]));
            }
        }
        // The limit is eight levels.
        let deep =
            |count: usize| base.rewritten(101, &|_, ip| vec![(0..count).fold(ip.to_vec(), |ip, _| TUNNELS[0].1(&ip))]);
        base.assert_same(&catalog, "eight", deep(8));
        let (messages, counters) = decode(&catalog, deep(9));
        assert_eq!((messages.len(), counters.tunnels), (0, base.packets.len() as u64));
    }
}

/// Shuffles fragments and duplicates some of them.
fn shuffled(mut fragments: Vec<Vec<u8>>, seed: u32) -> Vec<Vec<u8>> {
    let mut random = fastrand::Rng::with_seed(seed.into());
    let copies: Vec<_> = fragments.iter().filter(|_| random.u8(..4) == 0).cloned().collect();
    if fragments.len() > 1 {
        fragments.extend(copies);
    }
    random.shuffle(&mut fragments);
    fragments
}

#[test]
fn fragments_inside_and_outside_tunnels() {
    let catalog = Catalog::builtin();
    for base in Base::all(&catalog) {
        for size in [8, 24, 256, 504] {
            let name = format!("fragments of {size}");
            let frames = |number, ip: &[u8]| fragments(ip, number, size);
            let plain = |number, ip: &[u8]| frames(number, ip).iter().map(|ip| ethernet(ip)).collect();
            let counters = base.assert_same(&catalog, &name, base.rewritten(1, &plain));
            assert_eq!((counters.fragments > 0, counters.lost_fragments), (true, 0), "{name}");
            let mixed = |number, ip: &[u8]| shuffled(frames(number, ip), number);
            let counters = base.assert_same(&catalog, &name, base.rewritten(101, &mixed));
            assert_eq!(counters.lost_fragments, 0, "{name}");
        }
        // Fragments of two sizes, which overlap.
        let overlapping = |number: u32, ip: &[u8]| {
            let long = fragments(ip, number, 32);
            let short = if long.len() > 1 { fragments(ip, number, 16) } else { Vec::new() };
            let mut all: Vec<Vec<u8>> = short.into_iter().skip(1).step_by(2).chain(long).collect();
            fastrand::Rng::with_seed(number.into()).shuffle(&mut all);
            all
        };
        let counters = base.assert_same(&catalog, "overlapping", base.rewritten(101, &overlapping));
        assert_eq!(counters.lost_fragments, 0);
        for (name, tunnel) in TUNNELS {
            let inside = |number, ip: &[u8]| fragments(ip, number, 104).iter().map(|ip| tunnel(ip)).collect();
            base.assert_same(&catalog, name, base.rewritten(101, &inside));
            let outside = |number, ip: &[u8]| shuffled(fragments(&tunnel(ip), number, 64), number);
            base.assert_same(&catalog, name, base.rewritten(101, &outside));
            let both = |number, ip: &[u8]| {
                let inner = fragments(ip, number, 96);
                let outer = |(place, ip): (u32, &Vec<u8>)| fragments(&tunnel(ip), number * 1000 + place, 40);
                (0..).zip(&inner).flat_map(outer).collect()
            };
            base.assert_same(&catalog, name, base.rewritten(101, &both));
        }
    }
}

#[test]
fn compressed_captures() {
    let catalog = Catalog::builtin();
    for base in Base::all(&catalog) {
        let rewrite =
            |number, ip: &[u8]| fragments(&ipv4(47, &[&[0, 0, 0x65, 0x58][..], &ethernet(ip)].concat()), number, 504);
        let capture = base.rewritten(101, &rewrite);
        for (outer_name, outer) in COMPRESSIONS {
            base.assert_same(&catalog, outer_name, outer(&capture));
            for (inner_name, inner) in COMPRESSIONS {
                base.assert_same(&catalog, &format!("{inner_name} in {outer_name}"), outer(&inner(&capture)));
            }
        }
    }
}

#[test]
fn file_formats() {
    let catalog = Catalog::builtin();
    for base in Base::all(&catalog) {
        base.assert_same(&catalog, "snoop", snoop(&base.packets));
        base.assert_same(&catalog, "modified pcap", modified_pcap(&base.packets));
        for (is_big, is_nano) in [(false, false), (false, true), (true, false), (true, true)] {
            let name = format!("big-endian: {is_big}, nanoseconds: {is_nano}");
            base.assert_same(&catalog, &name, pcap_of(is_big, is_nano, 101, &base.packets));
        }
        for sections in [1, 2, 7] {
            for block in [Block::Enhanced, Block::Obsolete] {
                let name = format!("{block:?} in {sections} sections");
                base.assert_same(&catalog, &name, pcapng(&base.packets, block, sections, &[]));
            }
            // Simple packet blocks have no timestamps.
            let (messages, counters) = decode(&catalog, pcapng(&base.packets, Block::Simple, sections, &[]));
            let times = ["time", "latencyMs"];
            assert!(without(&messages, &times) == without(&base.messages, &times), "{sections}");
            assert_eq!(counters.segments, base.packets.len() as u64);
        }
    }
}

#[test]
fn garbage_between_records() {
    let catalog = Catalog::builtin();
    for base in Base::all(&catalog) {
        let garbage = [0xde, 0xad, 0xbe, 0xef, 0xff];
        let file = pcapng(&base.packets, Block::Enhanced, 3, &garbage);
        let (messages, counters, damages) = decode_merged(&catalog, vec![file], Options::default());
        assert_eq!(messages, base.messages);
        // Twenty errors, then one for the rest.
        assert_eq!((counters.segments, damages), (base.packets.len() as u64, 21));

        let whole = base.rewritten(1, &|_, ip| vec![ethernet(ip)]);
        let mut broken = Vec::from(&whole[..24]);
        for (number, (_, ip)) in base.packets.iter().enumerate() {
            let at = 24 + base.packets[..number].iter().map(|(_, ip)| 16 + 14 + ip.len()).sum::<usize>();
            broken.extend(&whole[at..at + 30 + ip.len()]);
            broken.extend(&garbage[..number % 2 * garbage.len()]);
        }
        let (messages, counters, damages) = decode_merged(&catalog, vec![broken], Options::default());
        assert_eq!(messages, base.messages);
        assert_eq!((counters.segments, damages), (base.packets.len() as u64, 21));
    }
}

/// Adds a delay to the timestamps of packets.
fn later(packets: &[([u8; 8], Vec<u8>)], micros: u32) -> Vec<([u8; 8], Vec<u8>)> {
    let time = |time: &[u8; 8]| {
        let (words, _) = time.as_chunks::<4>();
        let sum = u32::from_le_bytes(words[1]) + micros;
        let seconds = u32::from_le_bytes(words[0]) + sum / 1_000_000;
        [seconds.to_le_bytes(), (sum % 1_000_000).to_le_bytes()].concat().try_into().unwrap()
    };
    packets.iter().map(|(at, ip)| (time(at), ip.clone())).collect()
}

#[test]
fn duplicate_packets_dont_duplicate_messages() {
    let catalog = Catalog::builtin();
    for base in Base::all(&catalog) {
        let plain = base.rewritten(1, &|_, ip| vec![ethernet(ip)]);
        let tagged = |micros| pcap(1, later(&base.packets, micros).into_iter().map(|(time, ip)| (time, vlan(&ip))));
        let twice = base.rewritten(1, &|_, ip| vec![ethernet(ip); 2]);
        let in_and_out = base.rewritten(1, &|_, ip| vec![ethernet(ip), vlan(ip)]);
        let in_tunnel = base.rewritten(1, &|_, ip| vec![ethernet(&TUNNELS[2].1(ip)), ethernet(ip)]);
        // Like captures on the `any` interface, which contain a packet once for each interface.
        let any = {
            let packets: Vec<_> = base.packets.iter().flat_map(|packet| [packet.clone(), packet.clone()]).collect();
            pcapng(&packets, Block::Enhanced, 1, &[])
        };
        for (name, files) in [
            ("twice", vec![twice]),
            ("in and out", vec![in_and_out]),
            ("in a tunnel and out", vec![in_tunnel]),
            ("any", vec![any]),
            ("a file with itself", vec![plain.clone(), plain.clone()]),
            ("a copy 40 us later", vec![plain.clone(), tagged(40)]),
            ("a copy 3 ms later, named first", vec![tagged(3000), plain.clone()]),
            ("a copy 150 ms later", vec![plain.clone(), tagged(150_000)]),
        ] {
            let (messages, counters, _) = decode_merged(&catalog, files, Options::default());
            assert_eq!(messages.len(), base.messages.len(), "{name}");
            // Includes times and latencies, so those of the first copies are used.
            assert!(messages == base.messages, "{name}");
            assert_eq!(counters.segments, 2 * base.packets.len() as u64, "{name}");
        }
    }
}

#[test]
fn checksums_are_only_checked_on_request() {
    let catalog = Catalog::builtin();
    let options = || Options { check_checksums: true, ..Options::default() };
    for base in Base::all(&catalog) {
        // The Internet checksum (RFC 1071).
        fn checksum<'b>(parts: impl IntoIterator<Item = &'b [u8]>) -> [u8; 2] {
            let bytes = parts.into_iter().collect::<Vec<_>>().concat();
            let words = bytes.chunks(2).map(|word| u32::from(word[0]) << 8 | u32::from(*word.get(1).unwrap_or(&0)));
            let mut sum: u32 = words.sum();
            while sum > 0xffff {
                sum = (sum & 0xffff) + (sum >> 16);
            }
            (!(sum as u16)).to_be_bytes()
        }
        let valid = |ip: &[u8]| {
            let mut ip = ip.to_vec();
            let (header, addresses) = if ip[0] >> 4 == 4 { (usize::from(ip[0] & 15) * 4, 12..20) } else { (40, 8..40) };
            let length = ((ip.len() - header) as u32).to_be_bytes();
            ip[header + 16..header + 18].fill(0);
            let sum = checksum([&ip[addresses], &length, &[0, 6][..], &ip[header..]]);
            ip[header + 16..header + 18].copy_from_slice(&sum);
            if header < 40 {
                ip[10..12].fill(0);
                let sum = checksum([&ip[..header]]);
                ip[10..12].copy_from_slice(&sum);
            }
            ip
        };
        let all = base.rewritten(101, &|_, ip| vec![valid(ip)]);
        let (messages, counters, _) = decode_merged(&catalog, vec![all], options());
        assert_eq!(messages, base.messages);
        assert_eq!((counters.segments, counters.wrong_checksums), (base.packets.len() as u64, 0));

        // Before each packet, insert a corrupted copy: in the data, the TCP checksum, or the IPv4 header.
        let with_corrupted = |number: u32, ip: &[u8]| {
            let valid = valid(ip);
            let mut corrupted = valid.clone();
            let last = corrupted.len() - 1;
            let header = if ip[0] >> 4 == 4 { usize::from(ip[0] & 15) * 4 } else { 40 };
            match number % 3 {
                0 => corrupted[last] ^= 0x40,
                1 => corrupted[header + 17] ^= 1,
                _ if header < 40 => corrupted[8] ^= 1,
                _ => corrupted[header + 16] = !corrupted[header + 16],
            }
            vec![corrupted, valid]
        };
        let mixed = base.rewritten(101, &with_corrupted);
        let (messages, counters, _) = decode_merged(&catalog, vec![mixed.clone()], options());
        assert_eq!(messages, base.messages);
        let count = base.packets.len() as u64;
        assert_eq!((counters.segments, counters.wrong_checksums), (count, count));
        let (_, counters, _) = decode_merged(&catalog, vec![mixed], Options::default());
        assert_eq!((counters.segments, counters.wrong_checksums), (2 * count, 0));
    }
}

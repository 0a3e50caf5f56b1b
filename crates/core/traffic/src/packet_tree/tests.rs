//! Tests with the packets in `samples.txt`. `tests/other_tools/packet_headers.py` compares their fields with tshark.

use kafkascope_base::text::is_unsafe;

use super::{Kind, Node, PacketTree, Part};
use crate::capture::{CaptureReader, LinkType, SkipReason, segment};
use crate::stream::starts_record;

fn samples() -> impl Iterator<Item = (LinkType, &'static str, Vec<u8>)> {
    include_str!("samples.txt").lines().filter(|line| !line.starts_with('#')).map(|line| {
        let [link, protocols, hex] = line.split(' ').collect::<Vec<_>>()[..] else { panic!("{line}") };
        let bytes = (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap());
        (LinkType(link.parse().unwrap()), protocols, bytes.collect())
    })
}

/// Frames with drawn tags of all kinds, each with the names of its headers from the first tag to the last.
fn tagged_frames(random: &mut fastrand::Rng) -> Vec<(Vec<&'static str>, Vec<u8>)> {
    const ADDRESSES: [u8; 12] = [2; 12];
    let plain = sample("eth:ip:tcp", 3);
    let draw = |_| {
        // From an `EtherType` on.
        let (mut names, mut rest) = (Vec::new(), plain[12..].to_vec());
        for _ in 0..random.usize(1..5) {
            let bits: [u8; 6] = std::array::from_fn(|_| random.u8(..));
            let length = (6 + rest.len() as u16).to_be_bytes();
            let (added, header): (&[&str], _) = match random.u8(..6) {
                0 => (&["VLAN"], [&[0x81, 0x00], &bits[..2]].concat()),
                1 => (&["VN-Tag"], [&[0x89, 0x26], &bits[..4]].concat()),
                2 => (&["Cisco time tag"], [&[0x89, 0x88], &bits[..]].concat()),
                3 => (&["LLC/SNAP"], [&length[..], &[0xaa, 0xaa, 3, 0, 0, 0]].concat()),
                4 => (&["FabricPath", "Ethernet"], [&[0x89, 0x03], &bits[..2], &ADDRESSES].concat()),
                _ => (&["802.1ah", "Ethernet"], [&[0x88, 0xe7], &bits[..4], &ADDRESSES].concat()),
            };
            (names, rest) = ([added, &names].concat(), [header, rest].concat());
        }
        (names, [&ADDRESSES[..], &rest].concat())
    };
    (0..60).map(draw).collect()
}

#[test]
fn any_stack_of_tags_leads_to_the_payload() {
    let plain = sample("eth:ip:tcp", 3);
    for (names, data) in tagged_frames(&mut fastrand::Rng::with_seed(1)) {
        let tree = dissect(LinkType::ETHERNET, &data, data.len());
        let headers = tree.nodes.iter().filter(|node| node.depth == 1 && node.kind == Kind::Group);
        let headers: Vec<&str> = headers.map(|node| &*node.name).collect();
        assert_eq!(headers, [&["Ethernet"], &names[..], &["IPv4", "TCP"]].concat());
        assert_eq!(faults(&tree), [""; 0], "{names:?}");
        let payload = tree.tcp_payload().unwrap();
        assert!(plain.ends_with(&data[payload.start as usize..]) && payload.len() == 14, "{names:?}");
    }
}

fn sample(protocols: &str, index: usize) -> Vec<u8> {
    samples().filter(|sample| sample.1 == protocols).nth(index).unwrap().2
}

fn dissect(link: LinkType, data: &[u8], original_length: usize) -> PacketTree {
    let mut tree = PacketTree::new(link, data, original_length as u32);
    let payload = tree.tcp_payload().and_then(|range| data.get(range.start as usize..range.end as usize));
    if payload.is_some_and(starts_record) {
        tree.dissect_tls(data, 0);
    }
    check(&tree, data);
    tree
}

fn check(tree: &PacketTree, data: &[u8]) {
    let mut end = 0;
    for leaf in tree.leaves() {
        assert_eq!(leaf.bytes.start, end, "{tree:#?}");
        end = leaf.bytes.end;
    }
    assert_eq!(end as usize, data.len(), "{tree:#?}");
    assert_eq!(tree.nodes[0].descendants as usize, tree.nodes.len() - 1);
    for (index, node) in tree.nodes.iter().enumerate() {
        let below = tree.nodes[index + 1..].iter().take_while(|later| later.depth > node.depth);
        assert_eq!(node.descendants as usize, below.count(), "{node:?}");
    }
    for node in &tree.nodes[1..] {
        let parent = &tree.nodes[node.parent as usize];
        assert!(parent.bytes.start <= node.bytes.start && node.bytes.end <= parent.bytes.end, "{node:?} {parent:?}");
        assert!(node.depth == parent.depth + 1 && !node.value.contains(is_unsafe), "{node:?}");
        assert!(node.kind != Kind::Payload || node.value.is_empty(), "{node:?}");
    }
}

fn faults(tree: &PacketTree) -> Vec<String> {
    let faults = tree.nodes.iter().filter(|node| node.kind == Kind::Fault);
    faults.map(|node| format!("{:?} {}: {}", node.bytes, node.name, node.value)).collect()
}

#[test]
fn samples_have_no_faults_and_keep_secrets_in_payloads() {
    for (link, protocols, data) in samples() {
        let tree = dissect(link, &data, data.len());
        assert_eq!(faults(&tree), [""; 0], "{protocols}");
        let shown = |node: &Node| &data[node.bytes.start as usize..node.bytes.end as usize];
        let shown: Vec<u8> = tree.leaves().filter(|it| it.kind != Kind::Payload).flat_map(shown).copied().collect();
        assert!(!shown.windows(3).any(|bytes| bytes == b"SEC" || bytes == b"RET"), "{protocols}");
    }
}

#[test]
fn summarizes_the_innermost_protocol() {
    let suite = "TLS_AES_128_GCM_SHA256";
    for (protocols, index, expected) in [
        ("eth:ip:tcp", 0, "TCP 50003 → 4000, SYN, ECE, CWR, payload 0 bytes"),
        ("eth:ip:udp:dns", 0, "DNS Query A \"kafka.shop\""),
        ("eth:ip:udp:dns", 1, "DNS Response NOERROR for A \"kafka.shop\", CNAME \"b1.shop\", A 10.0.0.7, AAAA fd00::1"),
        ("eth:ip:udp:dns", 2, "DNS Response NXDOMAIN for A \"kafka.shop\""),
        (
            "eth:ip:icmp:ip:tcp",
            0,
            "ICMP Destination unreachable: fragmentation needed, MTU 1400, for 10.0.0.1 → 10.0.0.2, TCP 50027 → 4000",
        ),
        ("eth:ip:tcp:tls", 0, "TLS ClientHello for \"kafka.shop\" offers TLS 1.3, TLS 1.2, ALPN \"h2\", \"http/1.1\""),
        (
            "eth:ip:tcp:tls",
            1,
            &format!("TLS ServerHello chooses {suite} in TLS 1.3, ChangeCipherSpec, Application data of 24 bytes"),
        ),
        (
            "eth:ip:tcp:tls",
            2,
            "TLS ServerHello chooses TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256 in TLS 1.2, ServerHelloDone",
        ),
        ("eth:ip:tcp:tls", 3, "TLS Alert: fatal handshake_failure"),
    ] {
        let data = sample(protocols, index);
        let tree = dissect(LinkType::ETHERNET, &data, data.len());
        assert_eq!(tree.summary().map(|(protocol, text)| format!("{protocol} {text}")).unwrap(), expected);
    }
}

#[test]
fn summarizes_options() {
    for (index, expected) in [(0, "MSS 1460, window shift 7, timestamp 1, echo 2"), (1, "SACK 16 to 32, 48 to 64")] {
        let data = sample("eth:ip:tcp", index);
        assert_eq!(dissect(LinkType::ETHERNET, &data, data.len()).find("tcp.options").unwrap().value, expected);
    }
}

#[test]
fn faults_are_at_their_byte() {
    // A SYN with 20 bytes of options.
    let syn = sample("eth:ip:tcp", 0);
    for (at, byte, expected) in [
        (14, 0x55, "14..15 Version: expected 4 or 6, found 5"),
        (14, 0x44, "14..15 Version and header length: expected a header of at least 20 bytes, found 16"),
        (17, 19, "16..18 Total length: expected at least the header's 20 bytes, found 19"),
        (17, 61, "16..18 Total length: expected at most the 60 bytes that the packet has room for, found 61"),
        (46, 0x40, "46..48 Flags: expected a header of at least 20 bytes, found 16"),
        (46, 0xb0, "46..48 Flags: expected a header of at most the segment's 40 bytes, found 44"),
        (55, 1, "55..56 Length: expected 2 to 20 bytes, found 1"),
    ] {
        let mut data = syn.clone();
        data[at] = byte;
        assert_eq!(faults(&dissect(LinkType::ETHERNET, &data, data.len())), [expected]);
    }
    let cut = |end, original_length| faults(&dissect(LinkType::ETHERNET, &syn[..end], original_length));
    assert_eq!(cut(39, syn.len()), ["38..39 Sequence number: truncated: expected 4 bytes, captured 1"]);
    assert_eq!(cut(8, 8), ["6..6 Source: expected 6 bytes, found 2"]);
}

#[test]
fn cut_payload_is_no_fault() {
    // The second has an IP length of 0.
    for data in [sample("eth:ip:tcp", 3), sample("eth:ip:tcp", 4)] {
        let tree = dissect(LinkType::ETHERNET, &data[..data.len() - 5], data.len());
        assert_eq!(faults(&tree), [""; 0]);
        assert_eq!(tree.find("tcp.len").unwrap().value, "14 bytes");
        assert_eq!(tree.nodes.last().map(|node| (&*node.name, &*node.value)), Some(("Not captured", "5 bytes")));
    }
}

#[test]
fn divides_payloads_and_adds_values() {
    let data = sample("eth:ip:tcp:tls", 1);
    let mut tree = dissect(LinkType::ETHERNET, &data, data.len());
    let (end, kind) = (data.len() as u32, Kind::Message { number: 7, offset: 100 });
    // It starts in the header of the last record, which has 24 bytes of data.
    tree.divide_payload(&[Part { kind, name: "Produce".into(), value: String::new(), bytes: end - 26..end - 4 }]);
    tree.add_derived("tcp", "Stream", "tcp.stream", "3");
    tree.add_derived("frame", "Note", "", "retransmitted");
    check(&tree, &data);
    let leaves: Vec<_> = tree.leaves().map(|node| (node.kind, node.bytes.clone())).collect();
    let message = Kind::Message { number: 7, offset: 102 };
    assert!(leaves.ends_with(&[(message, end - 24..end - 4), (Kind::Payload, end - 4..end)]));
    assert_eq!(tree.nodes[tree.find("tcp.stream").unwrap().parent as usize].name, "TCP");
    assert_eq!((&*tree.nodes[1].name, tree.tcp_payload()), ("Note", Some(54..end)));
}

#[test]
fn long_packets_have_limited_trees() {
    let data = [&[0; 12][..], &[0x81, 0, 0, 1].repeat(60_000)].concat();
    assert!(dissect(LinkType::ETHERNET, &data, data.len()).nodes.len() < 10_100);
}

#[test]
fn damaged_packets_are_covered_and_agree_with_the_reader() {
    let mut random = fastrand::Rng::with_seed(62);
    let tagged = tagged_frames(&mut random).into_iter().map(|(_, data)| (LinkType::ETHERNET, "", data));
    for (link, _, sample) in samples().chain(tagged) {
        for round in 0..150 {
            let mut data = sample.clone();
            for _ in 0..round % 4 {
                data[random.usize(..sample.len())] = [random.u8(..), random.u8(..8), 0xff][random.usize(..3)];
            }
            data.truncate(random.usize(1..2 * sample.len()));
            let original_length = if random.bool() { data.len() } else { sample.len() };
            let mut tree = dissect(link, &data, original_length);

            let words = [
                0xa1b2_c3d4,
                0x0004_0002,
                0,
                0,
                65_535,
                link.0.into(),
                1,
                0,
                data.len() as u32,
                original_length as u32,
            ];
            let file = [words.map(u32::to_le_bytes).as_flattened(), &data].concat();
            let mut reader = CaptureReader::new(&file[..]).unwrap();
            match segment(&reader.next().unwrap().unwrap()) {
                Ok(segment) => {
                    let payload = tree.tcp_payload().unwrap_or_default();
                    assert_eq!(&data[payload.start as usize..payload.end as usize], segment.payload, "{tree:#?}");
                    assert_eq!(tree.find("tcp.seq_raw").unwrap().value, segment.sequence.to_string());
                }
                Err(reason) => {
                    assert_eq!(tree.tcp_payload(), None, "{tree:#?}");
                    assert!(reason != SkipReason::InvalidHeaders || !faults(&tree).is_empty());
                }
            }
            tree.dissect_tls(&data, random.u32(..20));
            check(&tree, &data);
        }
    }
}

//! Messages saved as a new capture.

use std::collections::HashMap;

use kafkascope_base::time::Time;
use kafkascope_index::MessageIndex;
use kafkascope_protocol::protocol::{ApiKey, Catalog};
use kafkascope_testing::encapsulation::ip_packets;
use kafkascope_testing::sample_path;
use kafkascope_traffic::capture::{CaptureReader, LinkType, segment};
use kafkascope_traffic::pcapng::{Resolution, WrittenPacket, interface, packet, section_header};
use serde_json::Value;

use crate::indexing::{Input, build_index};
use crate::saving::{save, to_json};

/// Bytes after a gap are saved as well.
#[test]
fn saves_bytes_after_gaps() {
    let catalog = Catalog::builtin();
    let path = sample_path("28-zk.pcap");
    let packets: Vec<_> = ip_packets(&std::fs::read(path).unwrap()).into_iter().map(|(_, packet)| packet).collect();
    let mut with_bytes_after_gap = 0;
    let long = (0..packets.len()).filter(|at| packets[*at].len() > 200);
    for truncated in long {
        // Only the headers of one packet were captured.
        let mut file = Vec::new();
        section_header(&mut file, None, None);
        interface(&mut file, LinkType::RAW, Resolution::Nanoseconds);
        for (at, data) in packets.iter().enumerate() {
            let (kept, original_length) = (if at == truncated { 52 } else { data.len() }, data.len() as u32);
            let time = Time::from_nanoseconds(i64::try_from(at).unwrap() * 1_000_000);
            let data = &data[..kept.min(data.len())];
            packet(&mut file, &WrittenPacket { time, data, original_length, comments: &[] }, Resolution::Nanoseconds);
        }
        let original = build_index(&catalog, &Input::Pipe(file));
        let numbers: Vec<u64> = (1..=original.len()).collect();
        let after_gap = |index: &MessageIndex<'_>| {
            numbers.iter().map(|number| index.bytes_after_gap(*number).unwrap()).collect::<Vec<_>>()
        };
        let expected = after_gap(&original);
        if expected.iter().all(Vec::is_empty) {
            continue;
        }
        with_bytes_after_gap += 1;
        let reread = build_index(&catalog, &Input::Pipe(save(&original, numbers.iter().copied())));
        assert_eq!(to_json(&catalog, &reread, &numbers), to_json(&catalog, &original, &numbers), "packet {truncated}");
        assert_eq!(after_gap(&reread), expected, "packet {truncated}");
    }
    assert!(with_bytes_after_gap > 0, "{with_bytes_after_gap}");
}

/// Saves each connection and each exchange separately.
#[test]
fn saves_selected_messages() {
    let catalog = Catalog::builtin();
    for name in ["tour.pcapng", "44-java-none.pcap", "44-java-ipv6.pcap", "39-sarama-sasl-v0-scram.pcap"] {
        let path = sample_path(name);
        let original = build_index(&catalog, &Input::Files(vec![path]));
        let entries: Vec<_> = (1..=original.len()).filter_map(|number| original.entry(number)).collect();
        let mut selections: HashMap<_, Vec<u64>> = HashMap::new();
        for entry in &entries {
            selections.entry((entry.connection.0, 0)).or_default().push(entry.index);
            // These are decoded with information from other messages.
            let is_independent =
                entry.key.is_some_and(|key| ![ApiKey::SASL_AUTHENTICATE, ApiKey::SYNC_GROUP].contains(&key));
            if let Some(request) = entry.request.filter(|_| is_independent) {
                selections.insert((0, entry.index), vec![request, entry.index]);
            }
        }
        assert!(selections.len() > 2);
        for numbers in selections.values() {
            let reread = build_index(&catalog, &Input::Pipe(save(&original, numbers.iter().copied())));
            let mut expected = to_json(&catalog, &original, numbers);
            let mut found = to_json(&catalog, &reread, &(1..=reread.len()).collect::<Vec<_>>());
            // Topic names may be in other messages.
            expected.iter_mut().chain(&mut found).for_each(remove_topic_names);
            assert_eq!(found, expected, "{name} {numbers:?}");
        }
    }
}

fn remove_topic_names(value: &mut Value) {
    match value {
        Value::Object(members) => {
            members.remove("_topicId");
            members.values_mut().for_each(remove_topic_names);
        }
        Value::Array(elements) => elements.iter_mut().for_each(remove_topic_names),
        _ => {}
    }
}

/// Another parser reads the same packets, and all of them are TCP segments with valid checksums.
#[test]
fn saved_file_is_valid_pcapng() {
    let catalog = Catalog::builtin();
    let path = sample_path("tour.pcapng");
    let original = build_index(&catalog, &Input::Files(vec![path]));
    let file = save(&original, 1..=original.len());

    let mut theirs = Vec::new();
    let mut rest = &file[..];
    while !rest.is_empty() {
        let (after, block) = pcap_parser::parse_block_le(rest).unwrap();
        rest = after;
        match block {
            pcap_parser::Block::EnhancedPacket(packet) => {
                let time = u64::from(packet.ts_high) << 32 | u64::from(packet.ts_low);
                theirs.push((packet.data[..packet.caplen as usize].to_vec(), packet.origlen, time));
            }
            pcap_parser::Block::InterfaceDescription(interface) => {
                assert_eq!((interface.linktype.0, interface.snaplen, interface.if_tsresol), (101, 0, 9));
            }
            pcap_parser::Block::SectionHeader(_) => {}
            other => panic!("{other:?}"),
        }
    }
    let mut reader = CaptureReader::new(&file[..]).unwrap();
    let mut packets = 0;
    while let Some(packet) = reader.next().unwrap() {
        let (data, length, time) = &theirs[packets];
        assert_eq!((packet.data, packet.original_length), (&data[..], *length));
        assert_eq!(packet.time.nanoseconds().cast_unsigned(), *time);
        let segment = segment(&packet).unwrap();
        assert_eq!(segment.truncated, packet.original_length - packet.data.len() as u32);
        if segment.truncated == 0 {
            let (ip, tcp) = packet.data.split_at(20);
            assert_eq!(sum(0, ip), 0xffff, "IPv4's checksum (RFC 791)");
            // RFC 9293, section 3.1: addresses, zero, protocol, length, followed by the segment.
            let pseudo = [&ip[12..20], &[0, 6], &(tcp.len() as u16).to_be_bytes()].concat();
            assert_eq!(sum(sum(0, &pseudo), tcp), 0xffff, "TCP's checksum");
        }
        packets += 1;
    }
    assert_eq!(packets, theirs.len());
    assert!(packets > 300, "{packets}");
}

/// The Internet checksum (RFC 1071), before the complement.
fn sum(start: u16, bytes: &[u8]) -> u16 {
    let mut sum = u32::from(start);
    for pair in bytes.chunks(2) {
        sum += u32::from(pair[0]) << 8 | pair.get(1).map_or(0, |low| u32::from(*low));
        sum = (sum & 0xffff) + (sum >> 16);
    }
    sum as u16
}

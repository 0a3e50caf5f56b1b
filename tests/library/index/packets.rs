//! The packets of an index.

use std::fs;

use kafkascope_index::packets::{PacketRow, PacketSelection};
use kafkascope_index::{MessageBuffer, MessageIndex};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_protocol::protocol::{Catalog, Side};
use kafkascope_query::filter::Filter;
use kafkascope_query::zone::Zone;
use kafkascope_testing::capture::Capture;
use kafkascope_testing::sample_path;
use kafkascope_traffic::packet_tree::Kind;
use tempfile::TempDir;

use crate::indexing::{Input, build_index};

fn rows(index: &MessageIndex<'_>) -> Vec<PacketRow> {
    let numbers: Vec<u64> = (1..=index.packet_count()).collect();
    index.packet_rows(&numbers).into_iter().map(Result::unwrap).collect()
}

/// The chunks of messages come from reassembly, and the parts of packets from sequence numbers.
#[test]
fn packets_and_messages_lead_to_each_other() {
    let catalog = Catalog::builtin();
    let decoding = DecodeOptions { show_secrets: true, ..DecodeOptions::new(&catalog) };
    for name in [
        "44-any-nat.pcap",
        "44-midstream-java.pcap",
        "44-mss-librdkafka-shuffled.pcap",
        "44-snaplen96-java.pcap",
        "44-kafkajs-tls13-chacha.pcap",
        "44-kafkapython-tls12-cbc.pcap",
    ] {
        let index = build_index(&catalog, &Input::Files(vec![sample_path(name)]));
        let (rows, mut buffer) = (rows(&index), MessageBuffer::default());
        // Rows that are read together share what was looked up.
        for row in &rows {
            assert_eq!(index.packet_rows(&[row.number])[0].as_ref().unwrap(), row, "{name}");
        }
        for number in 1..=index.len() {
            let message = index.message(number, &mut buffer).unwrap();
            for chunk in message.frame_chunks().iter().take(if number % 8 == 1 { 3 } else { 0 }) {
                let offset = (chunk.end - 1 - message.stream_offset) as u32;
                let (packet, at) = index.packet_with(number, offset).unwrap();
                let packet = index.packet(packet, decoding).unwrap();
                let leaf = packet.tree.leaves().find(|leaf| leaf.bytes.contains(&at)).unwrap();
                let kind = Kind::Message { number, offset: offset - (at - leaf.bytes.start) };
                assert_eq!(leaf.kind, kind, "{name}");
                assert!(message.tls.is_some() || packet.bytes[at as usize] == message.frame[offset as usize]);
            }
            // A record of TLS may end with a packet that has nothing but its tag.
            for packet in message.packets.iter().filter(|_| message.tls.is_none()) {
                assert!(rows[*packet as usize - 1].messages.contains(&number), "{name}: {packet}");
            }
        }
    }
}

#[test]
fn a_packet_takes_at_most_16_bytes() {
    let (catalog, folder, mut random) = (Catalog::builtin(), TempDir::new().unwrap(), fastrand::Rng::with_seed(16));
    let mut generated = Capture::new(&[]);
    for _ in 0..3000 {
        generated.push(
            if random.bool() { Side::Request } else { Side::Response },
            &vec![b'x'; random.usize(..1460)],
            &[],
        );
    }
    let path = folder.path().join("long.pcapng");
    fs::write(&path, &generated.bytes).unwrap();
    let packed = zstd::encode_all(&generated.bytes[..], 1).unwrap();
    for (input, per_connection) in [
        (Input::Files(vec![path.clone()]), 0),
        (Input::Files(vec![path.clone(), path]), 0),
        (Input::Pipe(packed), 0),
        (Input::Files(vec![sample_path("28-zk.pcap")]), 1000),
        (Input::Files(vec![sample_path("44-kafkajs-tls13-chacha.pcap")]), 1500),
    ] {
        let index = build_index(&catalog, &input);
        let (status, memory) = (index.status(), index.packet_memory() as u64);
        assert_eq!(rows(&index).len() as u64, status.packets.packets);
        let limit = 16 * status.packets.packets + per_connection * status.streams.connections;
        assert!(memory <= limit && memory <= index.memory() as u64, "{memory} bytes instead of {limit}");
    }
}

#[test]
fn selections_in_ranges_add_up() {
    let catalog = Catalog::builtin();
    let index = build_index(&catalog, &Input::Files(vec![sample_path("44-java-txn.pcap")]));
    let (rows, end) = (rows(&index), index.packet_count() + 1);
    let stream = |row: &PacketRow| row.tcp.as_ref().unwrap().stream;
    let expected: Vec<u64> = rows.iter().filter(|row| stream(row) == stream(&rows[49])).map(|row| row.number).collect();
    let select = |start| index.select_packets(PacketSelection::ConnectionOf(50), start..start + 37);
    assert_eq!((0..end + 100).step_by(37).flat_map(select).collect::<Vec<_>>(), expected);

    // Matches come and go while traffic arrives.
    let filter = &Filter::parse("Produce", &catalog, &Zone::utc()).unwrap();
    let (one, other) = (rows.iter().find_map(|row| row.messages.first()).unwrap(), &index.len());
    for matches in [&[*one][..], &[*one, *other], &[*other], &[]] {
        let has_match = |row: &&PacketRow| row.messages.iter().any(|message| matches.contains(message));
        let streams: Vec<u32> = rows.iter().filter(has_match).map(stream).collect();
        let expected = rows.iter().filter(|row| streams.contains(&stream(row))).map(|row| row.number);
        assert!(expected.eq(index.select_packets(PacketSelection::Filter { filter, matches }, 1..end)));
    }
    assert!(index.packet_rows(&[0, end]).iter().all(Result::is_err));
}

//! Messages that are read again from their locations.

use std::io::Write;

use kafkascope_index::{MessageBuffer, Step};
use kafkascope_protocol::protocol::{Catalog, Side};
use kafkascope_testing::capture::pcapng;
use kafkascope_testing::encapsulation::{COMPRESSIONS, TUNNELS, fragments, ip_packets, pcap, pcap_records};
use kafkascope_testing::{key_log, sample_path};

use crate::indexing::{Input, build_index, compare};

#[test]
fn indexes_several_captures() {
    let catalog = Catalog::builtin();
    for names in [
        &["44-java-none.pcap", "44-kafkajs-gzip.pcap", "44-franz-zstd.pcap"][..],
        // The same packets twice, with equal timestamps.
        &["44-java-txn.pcap", "44-java-txn-lost.pcap", "44-mss-librdkafka-shuffled.pcap"],
        &["44-java-none.pcap", "44-java-none.pcap"],
    ] {
        assert!(compare(&catalog, &Input::Files(names.iter().map(|name| sample_path(name)).collect())) > 10);
    }
}

#[test]
fn reading_ahead_gives_the_same_messages() {
    let catalog = Catalog::builtin();
    // Larger than the window, and with the same offsets in several files.
    for names in [&["tour.pcapng"][..], &["44-java-none.pcap", "44-mss-librdkafka-shuffled.pcap", "44-java-txn.pcap"]] {
        let index = build_index(&catalog, &Input::Files(names.iter().map(|name| sample_path(name)).collect()));
        let (mut plain, mut ahead) = (MessageBuffer::default(), MessageBuffer::sequential());
        for number in (1..=index.len()).chain((1..=index.len()).rev()).chain((1..=index.len()).step_by(7)) {
            let [expected, found] = [&mut plain, &mut ahead].map(|buffer| index.message(number, buffer).unwrap());
            assert_eq!(
                (found.frame, found.kind, found.client_id()),
                (expected.frame, expected.kind, expected.client_id())
            );
        }
    }
}

#[test]
fn rereads_piped_captures() {
    let catalog = Catalog::builtin();
    for name in ["44-java-none.pcap", "44-mss-librdkafka-ng-interfaces.pcapng", "44-snaplen96-java.pcap"] {
        assert!(compare(&catalog, &Input::Pipe(std::fs::read(sample_path(name)).unwrap())) > 10);
    }
}

/// Drops, truncates, reorders and duplicates packets of a capture.
fn damaged(pcap: &[u8], seed: u64) -> Vec<u8> {
    let mut random = fastrand::Rng::with_seed(seed);
    let (header, packets) = pcap_records(pcap);
    let mut records: Vec<Vec<u8>> = Vec::new();
    for mut record in packets {
        match random.u32(0..60) {
            0 => continue,
            1 => {
                let length_kept = random.usize(0..=record.len() - 16);
                record.truncate(16 + length_kept);
                record[8..12].copy_from_slice(&(length_kept as u32).to_le_bytes());
            }
            2 => records.push(record.clone()),
            3 => {
                let last = records.len();
                records.insert(random.usize(last.saturating_sub(8)..=last), record);
                continue;
            }
            _ => {}
        }
        records.push(record);
    }
    [header, records.concat()].concat()
}

#[test]
fn rereads_tunnels_fragments_and_compressed_captures() {
    let catalog = Catalog::builtin();
    for name in ["44-kafkajs-gzip.pcap", "44-java-ipv6.pcap"] {
        let path = sample_path(name);
        let bytes = std::fs::read(&path).unwrap();
        let packets = (1..).zip(ip_packets(&bytes)).flat_map(|(number, (time, ip))| {
            // Packets alternate: unchanged, in a tunnel, in a fragmented tunnel.
            let packets = match number % 3 {
                0 => vec![ip],
                1 => vec![TUNNELS[2].1(&ip)],
                _ => fragments(&TUNNELS[3].1(&ip), number, 64),
            };
            packets.into_iter().map(move |packet| (time, packet))
        });
        let plain = pcap(101, packets);
        for (_, compress) in COMPRESSIONS {
            assert!(compare(&catalog, &Input::Pipe(compress(&plain))) > 20);
        }
        let mut file = tempfile::NamedTempFile::new().unwrap();
        file.write_all(&COMPRESSIONS[0].1(&plain)).unwrap();
        assert!(compare(&catalog, &Input::Files(vec![file.path().to_owned()])) > 20);
        // Together with another capture.
        assert!(compare(&catalog, &Input::Files(vec![path, file.path().to_owned()])) > 20);
    }
}

#[test]
fn rereads_damaged_captures() {
    let catalog = Catalog::builtin();
    for name in ["44-java-none.pcap", "44-mss-librdkafka.pcap", "28-zk.pcap", "44-java-sasl-plain.pcap"] {
        let pcap = std::fs::read(sample_path(name)).unwrap();
        for seed in 0..4 {
            compare(&catalog, &Input::Pipe(damaged(&pcap, seed)));
        }
    }
}

#[test]
fn rereads_damaged_tls_captures() {
    let catalog = Catalog::builtin();
    for name in ["44-kafkajs-tls13-chacha.pcap", "44-kafkapython-tls12-cbc.pcap", "44-sarama-tls12-aes256gcm-rsa.pcap"]
    {
        let path = sample_path(name);
        let log = key_log(&path).unwrap();
        let pcap = std::fs::read(path).unwrap();
        assert!(compare(&catalog, &Input::WithKeys(pcap.clone(), log.clone())) > 30);
        for seed in 0..4 {
            compare(&catalog, &Input::WithKeys(damaged(&pcap, seed), log.clone()));
        }
    }
}

#[test]
fn iterates_in_both_directions() {
    let catalog = Catalog::builtin();
    let index = build_index(&catalog, &Input::Files(vec![sample_path("28-zk.pcap")]));
    assert!(index.len() > 300);
    let all: Vec<_> = (1..=index.len()).map(|number| index.entry(number).unwrap()).collect();
    let connection = all[40].connection;
    for from in (0..=index.len() + 2).step_by(7) {
        let wanted = |entry: &kafkascope_index::Entry| entry.connection == connection && entry.side == Side::Response;
        let later = all.iter().find(|entry| entry.index > from && wanted(entry)).map(|entry| entry.index);
        let earlier = all.iter().rev().find(|entry| entry.index < from && wanted(entry)).map(|entry| entry.index);
        let found = |step| index.entries(from, step).find(wanted).map(|entry| entry.index);
        assert_eq!((found(Step::Forward), found(Step::Backward)), (later, earlier));
    }
    let first = |from, step| index.entries(from, step).next().map(|entry| entry.index);
    assert_eq!(first(0, Step::Forward), Some(1));
    assert_eq!(first(u64::MAX, Step::Backward), Some(index.len()));
    assert_eq!(first(u64::MAX, Step::Forward), None);
    assert_eq!(first(1, Step::Backward), None);
    assert_eq!(index.entry(0), None);
    assert_eq!(index.entry(index.len() + 1), None);
}

#[test]
fn rereads_comments() {
    let catalog = Catalog::builtin();
    // ApiVersions v0 without a client id, and a response with an empty list of APIs.
    let request = [&10_u32.to_be_bytes()[..], &[0, 18, 0, 0, 0, 0, 0, 7, 0, 0]].concat();
    let response = [&10_u32.to_be_bytes()[..], &[0, 0, 0, 7, 0, 0, 0, 0, 0, 0]].concat();
    let frames = [(Side::Request, request), (Side::Response, response)];
    let comments: [&[u8]; 2] = ["gr\u{fc}n".as_bytes(), b"second"];
    let commented = build_index(&catalog, &Input::Pipe(pcapng(&frames, &comments)));
    assert_eq!(commented.len(), 2);
    assert_eq!(commented.packet_comments(1).unwrap(), ["gr\u{fc}n", "second"]);
    assert_eq!(commented.packet_comments(2).unwrap(), ["gr\u{fc}n", "second"]);
    assert!(commented.packet_comments(3).is_err());
    // The first message follows the two handshake packets, which have comments as well.
    assert_eq!(commented.comments_before(1).unwrap(), ["gr\u{fc}n", "second"].repeat(3));
    assert_eq!(commented.comments_before(2).unwrap(), ["gr\u{fc}n", "second"]);
    assert_eq!(commented.comments_before(3).unwrap(), [""; 0]);
    // Slices keep the comments that lists leave out.
    let stamped = build_index(&catalog, &Input::Pipe(pcapng(&frames, &[b"PID=4711", b"second"])));
    assert_eq!(stamped.comments_before(2).unwrap(), ["second"]);
    assert_eq!(stamped.packet_comments(2).unwrap(), ["PID=4711", "second"]);
    let uncommented = build_index(&catalog, &Input::Pipe(pcapng(&frames, &[])));
    assert_eq!(uncommented.packet_comments(1).unwrap(), [""; 0]);
}

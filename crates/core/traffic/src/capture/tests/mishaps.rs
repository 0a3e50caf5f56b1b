//! Captures that went through shells and terminals, and files that are mistaken for captures.

use super::*;

/// The header, and the packets. They contain line feeds and bytes that aren't UTF-8.
fn files() -> [(Vec<u8>, Vec<u8>); 2] {
    let (mut pcap, mut pcapng) = (PcapFile::new(false, 0xa1b2_c3d4, 65535, 1), PcapNgFile::new());
    pcapng.section(false).interface(1, 0, &[]);
    let headers = [std::mem::take(&mut pcap.bytes), std::mem::take(&mut pcapng.bytes)];
    for number in 0..8 {
        pcap.record(1_700_000_000, number, b"\x08\x0a\xff packet", 10);
        pcapng.enhanced(0, number.into(), b"\x08\x0a\xff packet", &[]);
    }
    let [pcap_header, pcapng_header] = headers;
    [(pcap_header, pcap.bytes), (pcapng_header, pcapng.bytes)]
}

/// As written by tcpdump 4.99 and dumpcap 4.0.
const LISTENING: &[u8] = b"tcpdump: listening on eth0, link-type EN10MB (Ethernet), snapshot length 262144 bytes\n";
const STATISTICS: &[u8] = b"8 packets captured\n8 packets received by filter\n0 packets dropped by kernel\n";
const DUMPCAP: &[u8] = b"File: -\n\rPackets: 8 \rPackets captured: 8\n";

fn first_error(bytes: &[u8]) -> String {
    read_on(bytes).1[0].to_string()
}

#[test]
fn skips_messages_around_packets() {
    for (header, packets) in files() {
        let expected = read_all(&[&header[..], &packets].concat()[..]).0;
        assert_eq!(expected.len(), 8);
        for parts in [
            [LISTENING, &header, &packets, STATISTICS],
            [&header, LISTENING, &packets, STATISTICS],
            [&header, &packets, STATISTICS, b"command terminated with exit code 130\n"],
            ["Grüße\r\n\n".as_bytes(), &header, DUMPCAP, &packets],
        ] {
            let (found, error) = read_all(Trickle(&parts.concat()));
            assert!(found == expected && error.is_none(), "{error:?}");
        }
        let other_text = [&header[..], &packets, b"GET /metrics HTTP/1.1\n", &packets].concat();
        assert!(first_error(&other_text).ends_with("skipped 22 bytes"));
    }
}

#[test]
fn names_what_changed_a_capture() {
    for (header, packets) in files() {
        for banner in [&[][..], LISTENING] {
            let file = [banner, &header, &packets].concat();
            let terminal = file.split(|byte| *byte == b'\n').collect::<Vec<_>>().join(&b"\r\n"[..]);
            assert!(first_error(&terminal).contains("converted to CRLF"));
            assert!(first_error(String::from_utf8_lossy(&file).as_bytes()).contains("saved as UTF-8"));
            let utf16: Vec<u8> = [0xff, 0xfe].into_iter().chain(file.iter().flat_map(|byte| [*byte, 0])).collect();
            assert!(first_error(&utf16).contains("saved as UTF-16"));
        }
        let mixed = [&header[..], &packets[..20], STATISTICS, &packets[20..]].concat();
        assert!(first_error(&mixed).contains("without 2>&1"));
    }
    let [(header, packets), _] = files();
    let records = packets.chunks(26).flat_map(|record| [&record[..16], &[0; 4], &record[16..]].concat());
    assert!(first_error(&[header, records.collect()].concat()).contains("longer record headers"));
}

#[test]
fn names_the_command_for_other_files() {
    for (bytes, command) in [
        (&[&b"a"[..], &[0; 256], b"ustar\0"].concat()[..], "tar -xf"),
        (b"\0\0\0\0\0\0\0\x07\0\0\x01\xe5\0\0\0\0\x02\xf6\xf5\x63\x99\0\x01", "explain --as record-batch"),
        (b"\0\0\0\x0d\0\x12\0\x02\0\0\0\0\0\x03kjs", "explain -r"),
        (b"\t0x0000:  4500 003c c11e 4000 4006 7b9b 7f00 0001  E..<..@.@.{.....\n", "explain -r"),
        (b"18:36:51.103781 IP 127.0.0.1.51512 > 127.0.0.1.9092: Flags [S], seq 1\n", "tcpdump -w"),
    ] {
        let error = read_all(Trickle(bytes)).1.unwrap();
        assert!(error.is_unreadable() && error.to_string().contains(command), "{error}");
    }
}

#[test]
fn any_banner_leaves_packets_at_their_positions() {
    let mut random = fastrand::Rng::with_seed(1);
    for (header, packets) in files().iter().cycle().take(100) {
        let banner: Vec<u8> = (0..random.usize(..4096)).map(|_| random.u8(b'\t'..=b'~')).collect();
        let file = [&banner[..], b"\n", header, packets].concat();
        let mut reader = CaptureReader::new(&file[..]).unwrap();
        let offset = reader.next().unwrap().unwrap().place.offset;
        assert!(file[offset as usize..].starts_with(b"\x08\x0a\xff packet"));
    }
}

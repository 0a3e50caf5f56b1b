//! `slice --packets`: the captured packets, without their secrets.

use std::fs;
use std::path::{Path, PathBuf};

use kafkascope::encode_request;
use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::Capture;
use kafkascope_testing::encapsulation::{LINKS, TUNNELS, fragments, ipv4, pcap, pcap_records};
use kafkascope_testing::{capture_path, key_log, read};
use pcap_parser::{Block, PcapBlockOwned, PcapNGSlice};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::slice;
use crate::{kafkascope, stdout};

const PASSWORD: &str = "open-sesame";
const RAW_IP: u32 = 101;
/// The bytes of IP and TCP in the packets of [`Capture`].
const HEADERS: usize = 40;

/// A slice of packets.
struct Saved {
    report: String,
    path: PathBuf,
    /// The captured bytes and the original length of each packet.
    packets: Vec<(Vec<u8>, u32)>,
    _folder: TempDir,
}

impl Saved {
    fn of(capture: &Path, arguments: &[&str]) -> Self {
        let folder = TempDir::new().unwrap();
        let path = folder.path().join("saved.pcapng");
        let report = slice(&[&["--packets"], arguments].concat(), capture, &path);
        Self { report, packets: packets_of(&fs::read(&path).unwrap()), path, _folder: folder }
    }

    fn of_packets(link: u32, packets: &[Vec<u8>], arguments: &[&str]) -> Self {
        let time = |number: u32| ((u64::from(number) << 32) + 1_700_000_000).to_le_bytes();
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, pcap(link, (0..).map(time).zip(packets.iter().cloned()))).unwrap();
        Self::of(file.path(), arguments)
    }

    fn bytes(&self) -> Vec<Vec<u8>> {
        self.packets.iter().map(|(bytes, _)| bytes.clone()).collect()
    }

    /// Whether the file has any four bytes in a row of this text.
    fn has_part_of(&self, text: &str) -> bool {
        fs::read(&self.path).unwrap().windows(4).any(|part| text.as_bytes().windows(4).any(|own| own == part))
    }

    fn run(&self, arguments: &[&str]) -> String {
        stdout(&[arguments, &[self.path.to_str().unwrap()]].concat())
    }
}

fn packets_of(pcapng: &[u8]) -> Vec<(Vec<u8>, u32)> {
    let packet = |block| match block {
        PcapBlockOwned::NG(Block::EnhancedPacket(it)) => Some((it.data[..it.caplen as usize].to_vec(), it.origlen)),
        _ => None,
    };
    PcapNGSlice::from_slice(pcapng).unwrap().map(Result::unwrap).filter_map(packet).collect()
}

fn captured_packets(pcap: &Path) -> Vec<(Vec<u8>, u32)> {
    let packet = |record: Vec<u8>| (record[16..].to_vec(), u32::from_le_bytes(record[12..16].try_into().unwrap()));
    pcap_records(&read(pcap)).1.into_iter().map(packet).collect()
}

fn findings(capture: &Path) -> Vec<String> {
    let output = kafkascope(&["check", "--format", "json", capture.to_str().unwrap()]).output().unwrap();
    let findings: Vec<Value> = serde_json::from_slice(&output.stdout).unwrap();
    findings.iter().map(|finding| finding["name"].as_str().unwrap().to_owned()).collect()
}

/// A request that has the password, and a value that is no secret.
fn request() -> Vec<u8> {
    let configs = json!([
        { "name": "ssl.keystore.password", "configOperation": 0, "value": PASSWORD },
        { "name": "retention.ms", "configOperation": 0, "value": "86400000" },
    ]);
    let resources = json!([{ "resourceType": 4, "resourceName": "1", "configs": configs }]);
    encode_request("IncrementalAlterConfigs", 1, &json!({ "body": { "resources": resources, "validateOnly": false } }))
        .unwrap()
}

fn position(bytes: &[u8], text: &str) -> usize {
    bytes.windows(text.len()).position(|part| part == text.as_bytes()).unwrap()
}

/// The IP packets of a handshake and these payloads.
fn connection(payloads: &[(Side, &[u8])]) -> Vec<Vec<u8>> {
    let mut capture = Capture::new(&[]);
    for (side, payload) in payloads {
        capture.push(*side, payload, &[]);
    }
    packets_of(&capture.bytes).into_iter().map(|(bytes, _)| bytes).collect()
}

/// A packet of the client with other payload, which starts `offset` bytes later in the stream.
fn resent(packet: &[u8], offset: usize, payload: &[u8]) -> Vec<u8> {
    let mut resent = [&packet[..HEADERS], payload].concat();
    let sequence = u32::from_be_bytes(packet[24..28].try_into().unwrap()) + offset as u32;
    resent[2..4].copy_from_slice(&((HEADERS + payload.len()) as u16).to_be_bytes());
    resent[24..28].copy_from_slice(&sequence.to_be_bytes());
    resent
}

/// The sum of RFC 1071 over a TCP segment and its pseudo header. It is `0xffff` if the checksum is right.
fn tcp_sum(ip: &[u8]) -> u16 {
    let covered = [&ip[12..20], &[0, 6], &(ip.len() as u16 - 20).to_be_bytes(), &ip[20..], &[0]].concat();
    let sum: u32 = covered.as_chunks().0.iter().map(|word| u32::from(u16::from_be_bytes(*word))).sum();
    ((sum - 1) % 0xffff + 1) as u16
}

fn with_checksum(mut ip: Vec<u8>) -> Vec<u8> {
    let checksum = !tcp_sum(&ip);
    ip[36..38].copy_from_slice(&checksum.to_be_bytes());
    ip
}

#[test]
fn has_the_captured_packets_and_their_findings() {
    for name in ["mtu-black-hole-java-client", "packet-loss-java-broker", "zero-window-kafkajs-broker"] {
        let capture = capture_path(name);
        let (original, expected) = (captured_packets(&capture), findings(&capture));
        assert!(!expected.is_empty(), "{name}");
        let whole = Saved::of(&capture, &["--redact", "none"]);
        assert!(whole.packets == original, "{name}");
        let times = |path: &Path| stdout(&["export", "-q", path.to_str().unwrap()]);
        assert!(times(&whole.path) == times(&capture), "{name}");

        let redacted = Saved::of(&capture, &[]);
        // Up to the checksum, after Ethernet and IPv4.
        let headers = |(bytes, length): &(Vec<u8>, u32)| (bytes[..14 + 20 + 16].to_vec(), bytes.len(), *length);
        assert!(redacted.packets.iter().map(headers).eq(original.iter().map(headers)), "{name}");
        assert_eq!(findings(&redacted.path), expected, "{name}");
    }
}

#[test]
fn has_what_check_looks_at_and_no_other_traffic() {
    let lookups = ["dns", "dns-slow", "dns-msk", "dns-same-label", "dns-cached-a", "dns-forwarded-search"];
    for name in lookups.into_iter().chain(["healthy-with-https-python-client", "unreachable-broker", "icmp-reject"]) {
        let capture = capture_path(name);
        let saved = Saved::of(&capture, &[]);
        assert_eq!(findings(&saved.path), findings(&capture), "{name}");
        let left_out = captured_packets(&capture).len() - saved.packets.len();
        assert_eq!(saved.report.contains(&format!("left out: {left_out} packets of other")), left_out > 0, "{name}");
        assert!(left_out > 0 || !name.contains("https"));
    }
}

#[test]
fn overwrites_every_copy_of_a_secret_and_mends_the_checksums() {
    let request = request();
    let (mut packets, secret) = (connection(&[(Side::Request, &request)]), position(&request, PASSWORD));
    let whole = packets.pop().unwrap();
    // Out of order, overlapping in the middle of the password, and sent again in one piece.
    let parts = [secret + 3..request.len(), 0..secret + 7, secret + 1..secret + 9, 0..request.len()];
    packets.extend(parts.iter().map(|part| with_checksum(resent(&whole, part.start, &request[part.clone()]))));
    let saved = Saved::of_packets(RAW_IP, &packets, &[]);
    assert_eq!(saved.report, "kafkascope: saved 6 packets; withheld: 1 secret\n");

    let mut masked = request.clone();
    masked[secret..secret + PASSWORD.len()].fill(b'*');
    for (packet, part) in saved.bytes()[2..].iter().zip(parts) {
        assert_eq!(&packet[HEADERS..], &masked[part]);
        assert_eq!(tcp_sum(packet), 0xffff);
    }
}

#[test]
fn overwrites_payload_that_is_in_no_message() {
    let request = request();
    let start = connection(&[(Side::Request, &request)]);
    let other = "Zq7w-Xk93-Tr5m";
    let conflicting = resent(&start[2], position(&request, "86400000") - 2, other.as_bytes());
    let after_gap = resent(&start[2], request.len() + 100, other.as_bytes());
    let too_big = ipv4(1, &[&[3, 4, 0, 0, 0, 0, 5, 0], &resent(&start[2], 0, other.as_bytes())[..]].concat());
    for extra in [conflicting, after_gap, too_big] {
        let saved = Saved::of_packets(RAW_IP, &[start.clone(), vec![extra]].concat(), &[]);
        assert!(saved.report.contains("saved 4 packets; withheld: 1 secret, 1 payload outside of"), "{}", saved.report);
        assert!(!saved.has_part_of(other) && !saved.has_part_of(PASSWORD) && saved.has_part_of("86400000"));
    }
}

#[test]
fn overwrites_secrets_in_all_links_tunnels_and_fragments() {
    let packets = connection(&[(Side::Request, &request())]);
    let wrapped = |wrap: fn(&[u8]) -> Vec<u8>| packets.iter().map(|ip| wrap(ip)).collect::<Vec<_>>();
    let split = |all: &[Vec<u8>]| (1..).zip(all).flat_map(|(id, ip)| fragments(ip, id, 24)).collect::<Vec<_>>();
    let links = LINKS.map(|(name, (link, wrap))| (name, link, wrapped(wrap)));
    let tunnels = TUNNELS.map(|(name, wrap)| (name, RAW_IP, wrapped(wrap)));
    let fragmented = [("fragments", RAW_IP, split(&packets)), ("VXLAN in fragments", RAW_IP, split(&tunnels[2].2))];
    for (name, link, packets) in links.into_iter().chain(tunnels).chain(fragmented) {
        assert_eq!(Saved::of_packets(link, &packets, &["--redact", "none"]).bytes(), packets, "{name}");
        let saved = Saved::of_packets(link, &packets, &[]);
        assert_eq!(saved.packets.len(), packets.len(), "{name}");
        let message = saved.run(&["export", "-q", "--show-secrets"]);
        assert!(message.contains(r#""***********""#) && message.contains("86400000"), "{name}: {message}");
        assert!(!saved.has_part_of(PASSWORD), "{name}");
        let headers = Saved::of_packets(link, &packets, &["--redact", "records"]);
        assert!(!headers.has_part_of(PASSWORD) && !headers.has_part_of("86400000"), "{name}");
    }
}

#[test]
fn keeps_the_handshakes_with_proxies_without_credentials() {
    let (request, credentials) = (request(), "Zq7wXk93Tr5m");
    let connect = format!("CONNECT broker:9092 HTTP/1.1\r\nProxy-Authorization: Basic {credentials}\r\n\r\n");
    let http: [&[u8]; 2] = [connect.as_bytes(), b"HTTP/1.1 200 OK\r\n\r\n"];
    let login = [b"\x01\x03bob\x0c", credentials.as_bytes()].concat();
    let socks: [&[u8]; 6] =
        [&[5, 1, 2], &[5, 2], &login, &[1, 0], b"\x05\x01\0\x03\x06broker\x23\x84", &[5, 0, 0, 1, 0, 0, 0, 0, 0, 0]];
    for handshake in [&http[..], &socks] {
        let sides = [Side::Request, Side::Response].into_iter().cycle();
        let payloads: Vec<_> = sides.zip(handshake.iter().copied().chain([&request[..]])).collect();
        let saved = Saved::of_packets(RAW_IP, &connection(&payloads), &[]);
        assert!(!saved.has_part_of(credentials) && !saved.has_part_of(PASSWORD));
        assert!(saved.run(&["export", "-q"]).contains("86400000"));
    }
}

#[test]
fn keeps_tls_records_without_their_keys() {
    let capture = capture_path("44-kafkajs-tls13-chacha");
    let keys = key_log(&capture).unwrap();
    let with_keys = ["--keylog", keys.to_str().unwrap()];
    let saved = Saved::of(&capture, &with_keys);
    assert!(saved.report.contains("TLS connections need the key log"), "{}", saved.report);
    assert_eq!(saved.packets, captured_packets(&capture));
    assert!(!fs::read(&saved.path).unwrap().windows(14).any(|part| part == b"TRAFFIC_SECRET"));
    assert_eq!(Saved::of(&capture, &[]).packets, saved.packets);
}

#[test]
fn higher_levels_end_packets_after_the_tcp_header() {
    let packets = connection(&[(Side::Request, &request())]);
    let expected: Vec<_> = packets.iter().map(|ip| (ip[..HEADERS].to_vec(), ip.len() as u32)).collect();
    for level in ["records", "all"] {
        assert_eq!(Saved::of_packets(RAW_IP, &packets, &["--redact", level]).packets, expected, "{level}");
    }
}

#[test]
fn a_selection_has_all_packets_of_its_connections_in_the_period() {
    let capture = capture_path("44-kafkajs-gzip");
    let produce = stdout(&["export", "-q", "-f", "api=Produce", capture.to_str().unwrap()]);
    let produce: Value = produce.lines().next().unwrap().parse().unwrap();
    let port: u16 = produce["client"].as_str().unwrap().rsplit_once(':').unwrap().1.parse().unwrap();
    let is_own = |(bytes, _): &(Vec<u8>, u32)| bytes[34..38].as_chunks().0.contains(&port.to_be_bytes());
    let own: Vec<_> = captured_packets(&capture).into_iter().filter(is_own).collect();
    let (filter, number) = (format!("client={}", produce["client"]), produce["index"].to_string());
    for selection in [["-f", &filter], ["-m", &number]] {
        assert!(Saved::of(&capture, &[&["--redact", "none"], &selection[..]].concat()).packets == own, "{selection:?}");
    }

    let time = produce["time"].as_str().unwrap();
    let later = Saved::of(&capture, &["--redact", "none", "-f", &filter, "--from", time]);
    assert!(own.ends_with(&later.packets) && later.packets.len() < own.len());
    assert!(later.run(&["export", "-q"]).lines().next().unwrap().contains(time));
}

#[test]
fn a_save_needs_no_folder_for_temporary_files() {
    let (folder, capture) = (TempDir::new().unwrap(), capture_path("44-kafkajs-gzip"));
    for (name, kind) in [("messages.pcapng", &[][..]), ("packets.pcapng", &["--packets"])] {
        let arguments = [&["slice", "-o", name, capture.to_str().unwrap()], kind].concat();
        kafkascope(&arguments).current_dir(&folder).env("TMPDIR", folder.path().join("missing")).output().unwrap();
        assert_eq!(stdout(&["export", folder.path().join(name).to_str().unwrap()]).lines().count(), 32, "{name}");
    }
    assert_eq!(folder.path().read_dir().unwrap().count(), 2);
}

#[test]
fn fragments_and_logged_packets_keep_their_lengths_at_higher_levels() {
    let request = request();
    let packets = connection(&[(Side::Request, &request)]);
    let (_, (nflog, log)) = LINKS.into_iter().find(|(name, _)| *name == "NFLOG").unwrap();
    let logged: Vec<_> = packets.iter().map(|ip| log(ip)).collect();
    let split: Vec<_> = (1..).zip(&packets).flat_map(|(id, ip)| fragments(ip, id, 24)).collect();
    for (link, packets) in [(nflog, logged), (RAW_IP, split)] {
        let saved = Saved::of_packets(link, &packets, &["--redact", "all"]);
        assert!(saved.bytes().iter().map(Vec::len).eq(packets.iter().map(Vec::len)));
        assert!(!saved.has_part_of(PASSWORD) && !saved.has_part_of("86400000"));
        assert_eq!(saved.run(&["packets", "-q"]).matches("PSH").count(), 1);
        assert_eq!(findings(&saved.path), [""; 0]);
    }
}

#[test]
fn the_highest_level_has_no_process_in_apples_header() {
    let fields = |length: usize, fields: &[(usize, &[u8])]| {
        let mut header = vec![0; length];
        for (offset, bytes) in fields {
            header[*offset..][..bytes.len()].copy_from_slice(bytes);
        }
        header
    };
    // The offsets are those of XNU's pktap.h.
    let (pid, name, uuid): (&[u8], &[u8], &[u8]) = (&4711_u32.to_le_bytes(), b"shop-billing", &[0xab; 16]);
    let first: [(usize, &[u8]); 3] = [(0, &[156]), (4, &[1]), (8, &[12])];
    let first_process = [(52, pid), (56, name), (84, pid), (88, name), (124, uuid), (140, uuid)];
    let second: [(usize, &[u8]); 2] = [(0, &[88, 40, 0, 0, 56, 72, 12]), (38, &[8])];
    let second_process = [(28, pid), (32, pid), (40, uuid), (56, name), (72, name)];
    for (length, fixed, process) in [(156, &first[..], &first_process[..]), (88, &second, &second_process)] {
        let header = fields(length, &[fixed, process].concat());
        let packets: Vec<_> =
            connection(&[(Side::Request, &request())]).iter().map(|ip| [&header[..], ip].concat()).collect();
        assert_eq!(Saved::of_packets(258, &packets, &[]).run(&["list", "-q", "--fields", "process"]), "shop-billing\n");
        let saved = Saved::of_packets(258, &packets, &["--redact", "all"]);
        assert!(saved.bytes().iter().all(|packet| packet[..length] == fields(length, fixed)));
    }
}

#[test]
fn signatures_are_cleared_also_in_quotes_and_if_their_end_is_missing() {
    let signature = "Zq7wXk9vRt2mYp4s";
    let start = connection(&[(Side::Request, &request())]);
    let mut signed = resent(&start[2], 0, &[b"\x01\x01\x13\x12", signature.as_bytes(), &request()].concat());
    signed[32] = 0xa0;
    for length in [HEADERS + 12, signed.len()] {
        let too_big = ipv4(1, &[&[3, 4, 0, 0, 0, 0, 5, 0], &signed[..length]].concat());
        for level in ["secrets", "all"] {
            let saved =
                Saved::of_packets(RAW_IP, &[&start[..], std::slice::from_ref(&too_big)].concat(), &["--redact", level]);
            assert_eq!(saved.packets.len(), 4);
            assert!(!saved.has_part_of(signature), "{length} {level}");
        }
    }
}

#[test]
fn warns_of_mixed_link_types() {
    let (ethernet, cooked) = (capture_path("44-kafkajs-gzip"), capture_path("44-any-sll2"));
    assert!(Saved::of(&ethernet, &[cooked.to_str().unwrap()]).report.contains("tcpdump can't read"));
    assert!(!Saved::of(&ethernet, &[]).report.contains("tcpdump"));
}
